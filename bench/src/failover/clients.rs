//! The brokers and the subscriber: they send the synthetic flow at even intervals, and compare their reports with the feed.

use super::Result;
use super::arrivals::{Arrivals, NotingPort};
use crate::launch::{check_interrupt, key, user};
use crate::real;
use rialto_base::clock::SystemClock;
use rialto_base::types::units::{MINUTE, SECOND};
use rialto_base::types::{Symbol, User};
use rialto_client::broker::BrokerConfig;
use rialto_client::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
use rialto_load::flow::{FlowCommand, Synthetic, SyntheticOptions};
use rialto_load::launch::Site;
use rialto_load::{Driver, Figures, Pace};
use rialto_net::{Port, UdpPort};
use std::cell::RefCell;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// Each is of another firm.
pub const SESSIONS: u32 = 4;
/// Longer than any run.
const FLOW_SECONDS: u64 = 5 * 3_600;

/// Where the clients find the venue.
pub struct Addresses {
    gateways: Vec<SocketAddrV4>,
    line_a: SocketAddrV4,
    feed: FeedAddresses,
}

impl Addresses {
    pub fn of(site: &Site) -> Addresses {
        let feed = FeedAddresses::new(site.groups, Ipv4Addr::LOCALHOST, site.repair_servers());
        Addresses { gateways: site.gateways(), line_a: site.groups[0], feed }
    }
}

/// What the clients have got.
pub struct Heard {
    pub figures: Figures,
    /// The reports of all sessions.
    pub answers: Arrivals,
    /// Line A.
    pub feed: Arrivals,
}

/// Trades until `is_done`. Sets `has_begun` at the first answer.
pub fn run(
    addresses: &Addresses,
    rate: u64,
    clock: SystemClock,
    has_begun: &AtomicBool,
    is_done: &AtomicBool,
) -> Result<Heard> {
    let [answers, feed]: [Rc<RefCell<Arrivals>>; 2] = Default::default();
    let session = |index| {
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0));
        let port = NotingPort::new(port.map_err(|e| e.to_string())?, &clock, answers.clone());
        let name = User::new(&user(index)).expect("a short name");
        Ok((BrokerConfig::relay(name, key(&user(index)), addresses.gateways.clone()), port))
    };
    let sessions = (0..SESSIONS).map(session).collect::<Result<_>>()?;
    let symbols = (0..real::SYMBOLS).filter_map(|index| Symbol::new(&real::symbol(index)));
    let mut driver = Driver::new(sessions, symbols.collect(), clock, ())?;
    let subscriber = FeedHandler::join(&addresses.feed, FeedOptions::default());
    driver.listen(subscriber.map_err(|e| e.to_string())?);
    driver.shares_cpu = true;
    let line = UdpPort::join(addresses.line_a, Ipv4Addr::LOCALHOST).map_err(|e| e.to_string())?;
    let mut line = NotingPort::new(line, &clock, feed.clone());
    driver.log_in(MINUTE, check_interrupt)?;

    let symbols = vec![real::FLOW; real::SYMBOLS as usize];
    let options = SyntheticOptions { seed: 1, rate, seconds: FLOW_SECONDS, symbols, resting: None };
    let flow = Synthetic::new(&options).map_err(|e| e.to_string())?;
    // The flow's own pauses would be the longest gaps.
    let evenly = |(row, n)| FlowCommand { at_ns: n * SECOND / rate, ..row };
    driver.send_all(flow.zip(0..).map(evenly), Pace::Timed, |driver| {
        line.receive(|_, _| {});
        has_begun.store(driver.tally().answered() > 0, Relaxed);
        match driver.timing().silent_ns() > MINUTE {
            true => Err("the venue has not answered for a minute".to_string()),
            false => Ok(!is_done.load(Relaxed)),
        }
    })?;
    let figures = driver.finish(0, 10 * SECOND);
    Ok(Heard { figures, answers: answers.take().sorted(), feed: feed.take() })
}
