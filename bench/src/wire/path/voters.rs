//! Three voters for the rig. They join over a network in memory and then move Raft to their cards, as `rialto run` does.
//!
//! Their clock is made up too, so elections and heartbeats come at the same orders in each run.

use rialto_base::clock::{Clock, ManualClock};
use rialto_net::{AnyPort, MemoryNetwork};
use rialto_node::cluster::{Ports, Tuning};
use rialto_node::topology::{Joined, Joining};
use rialto_store::files;

use super::node::{Home, Node, Shape, Stage, gateway, mac, of_card};

const STEP_NS: u64 = 1_000_000;
/// The first day begins within so many steps.
const STEPS_MAX: usize = 30_000;

/// The voters with their first day, in the order of their ids. The first one is elected. Each agent of their order paths passes
/// through `wrap`.
pub fn start(
    shape: Shape,
    clock: &ManualClock,
    wrap: &mut dyn FnMut(Stage) -> Stage,
) -> Result<Vec<Node>, String> {
    let network = MemoryNetwork::new();
    let bind = |address| network.bind(address).map(AnyPort::Memory).map_err(|e| e.to_string());
    let mut voters = Vec::new();
    for home in Home::all(shape)? {
        let ports = Ports { raft: bind(home.node().raft)?, peer: bind(home.node().peer)? };
        let files = (files(), home.node().hot.as_path());
        let joining = Joining::open(&home.config, clock.clone(), files, ports, Tuning::default());
        voters.push((home, joining.map_err(|e| e.to_string())?));
    }
    begin_day(&mut voters, clock)?;

    let assemble = |(home, mut joining): (Home, Joining)| {
        let raft = home.node().raft;
        let (mut nic, card, surroundings) = home.plug_in(Some(raft), clock.clone())?;
        (1..=3).for_each(|other| nic.know(*gateway(other).ip(), mac(other)));
        let port = nic.bind_as_adopted(raft).map_err(of_card)?;
        *joining.raft_port() = AnyPort::Xdp(Box::new(port));
        let assembly = joining.assemble(&home.config, surroundings).map_err(|e| e.to_string())?;
        Node::start(home, (nic, card), assembly, clock.monotonic_offset(), wrap)
    };
    voters.into_iter().map(assemble).collect()
}

/// Lets time pass until each voter has written the first day.
fn begin_day(voters: &mut [(Home, Joining)], clock: &ManualClock) -> Result<(), String> {
    let mut ready = 0;
    for _ in 0..STEPS_MAX {
        clock.advance(STEP_NS);
        ready = 0;
        for (home, joining) in &mut *voters {
            let joined = joining.step(&home.config, clock).map_err(|e| e.to_string())?;
            ready += usize::from(joined == Joined::Ready);
        }
        if ready == voters.len() {
            return Ok(());
        }
    }
    Err(format!("only {ready} voters have begun a day"))
}
