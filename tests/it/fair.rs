//! No report before its public message, whatever threads publisher and egress have: agents are called one by one,
//! the publisher last, and what arrives is looked at after each.

use crate::roll::market::*;
use crate::venue::world::*;
use rialto::config::AgentName;
use rialto::net::{MemoryPort, Port};
use rialto::types::*;
use rialto::wire::mold::{self, Packet};
use rialto_base::types::units::MS;
use rialto_node::topology::PlacedAgent;

/// Publisher and egress on threads of their own.
fn apart() -> Settings {
    use AgentName::*;
    settings()
        .thread(&[Ingress, Sequencer, Engine, Timer])
        .thread(&[Publisher])
        .thread(&[Egress])
        .thread(&[Resender, Retransmitter])
        .thread(&[Archiver])
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Heard {
    Feed,
    Report,
}

struct Scene {
    world: World,
    line: MemoryPort,
}

impl Scene {
    /// An open market whose publisher has its turn behind everybody else.
    fn new(settings: &Settings) -> Scene {
        let mut world = open_market(settings);
        let line = world.network.join(world.config.feed.a, "10.0.3.1".parse().unwrap()).unwrap();
        let venue = world.venue.as_mut().unwrap();
        venue.agents.sort_by_key(|placed| placed.name == AgentName::Publisher);
        Scene { world, line }
    }

    fn enter(&mut self) {
        self.world.firms[0].broker.send(&order(Side::Sell, "AAPL", 100, 50_0000)).unwrap();
        self.listen();
    }

    /// What has arrived since the last look.
    fn listen(&mut self) -> Vec<Heard> {
        let (now, mut heard) = (self.world.now(), Vec::new());
        self.line.receive(|bytes, _| {
            if matches!(mold::parse(bytes), Ok((_, Packet::Messages(_)))) {
                heard.push(Heard::Feed);
            }
        });
        let firm = &mut self.world.firms[0];
        let before = firm.reports.len();
        firm.poll(now);
        heard.extend((before..firm.reports.len()).map(|_| Heard::Report));
        heard
    }

    /// What arrives in `cycles`, in its order.
    fn cycles(&mut self, cycles: usize) -> Vec<Heard> {
        let mut heard = Vec::new();
        for turn in 0..cycles * self.world.venue().agents.len() {
            let now = self.world.now();
            let agents = &mut self.world.venue.as_mut().unwrap().agents;
            let at = turn % agents.len();
            agents[at].agent.duty_cycle(now);
            heard.extend(self.listen());
        }
        heard
    }

    /// The publisher's thread stands still.
    fn take_publisher(&mut self) -> PlacedAgent {
        self.world.venue.as_mut().unwrap().take(&[AgentName::Publisher]).remove(0)
    }

    fn ahead_of_feed(&self) -> u64 {
        self.world.counter("gateway_egress", "ahead_of_feed")
    }
}

#[test]
fn a_report_leaves_after_its_public_message_however_the_agents_are_placed() {
    // An engine on another thread may commit between the turns of publisher and egress.
    for settings in [apart(), settings()] {
        let mut scene = Scene::new(&settings);
        for _ in 0..3 {
            scene.enter();
            assert_eq!(scene.cycles(4), [Heard::Feed, Heard::Report]);
        }
    }
}

#[test]
fn the_services_see_the_mark_only_when_the_message_has_left() {
    let mut scene = Scene::new(&settings());
    let publisher = scene.take_publisher();
    let page = scene.world.venue().day.control().clone();
    let committed = || page.committed(rialto::store::LogIndex::Event).seq;
    let before = page.published().unwrap();
    scene.enter();
    scene.cycles(2);
    assert!(committed() > before && page.published() == Some(before));
    scene.world.venue.as_mut().unwrap().agents.push(publisher);
    assert_eq!(scene.cycles(1), [Heard::Feed]);
    assert_eq!(page.published(), Some(committed()));
}

#[test]
fn a_feed_that_stands_still_holds_no_report_for_ever() {
    let mut scene = Scene::new(&apart());
    let publisher = scene.take_publisher();
    scene.enter();
    for _ in 0..100 {
        assert_eq!(scene.cycles(2), []);
        scene.world.clock.advance(MS);
    }
    assert_eq!(scene.ahead_of_feed(), 0);
    assert_eq!(scene.cycles(2), [Heard::Report]);
    // From here on none waits, until the feed has caught up.
    scene.enter();
    assert_eq!(scene.cycles(3), [Heard::Report]);
    assert_eq!(scene.ahead_of_feed(), 2);
    scene.world.venue.as_mut().unwrap().agents.push(publisher);
    assert!(scene.cycles(2).contains(&Heard::Feed));
    scene.enter();
    assert_eq!(scene.cycles(4), [Heard::Feed, Heard::Report]);
    assert_eq!(scene.ahead_of_feed(), 2);
}

#[test]
fn reports_wait_for_a_long_command_while_its_public_messages_leave() {
    const MATCHES: u32 = 600;
    let mut scene = Scene::new(&apart());
    for _ in 0..MATCHES {
        scene.world.firms[0].broker.send(&order(Side::Sell, "AAPL", 1, 50_0000)).unwrap();
        scene.world.run(MS);
        scene.listen();
    }
    let mut publisher = scene.take_publisher();
    scene.world.firms[1].broker.send(&order(Side::Buy, "AAPL", MATCHES, 50_0000)).unwrap();
    let before = scene.world.firms[0].reports.len();
    let mut turns = 0;
    while scene.world.firms[0].reports.len() == before {
        publisher.agent.duty_cycle(scene.world.now());
        scene.world.run(60 * MS);
        turns += 1;
        assert!(turns < 50, "no report has come");
    }
    assert_eq!(scene.ahead_of_feed(), 0);
    assert!(turns > 3, "the command is too short for this test");
}

#[test]
fn after_a_restart_sessions_stay_alive_while_their_reports_wait_for_a_slow_feed() {
    const MATCHES: u32 = 300;
    let mut world = open_market(&settings().set("feed.line_bytes_per_second", 10_000));
    for _ in 0..MATCHES {
        world.firms[0].broker.send(&order(Side::Sell, "AAPL", 1, 50_0000)).unwrap();
        world.run(15 * MS);
    }
    world.until(|world| world.firms[0].reports.len() > MATCHES as usize);
    let before = world.firms[0].reports.len();
    world.firms[1].broker.send(&order(Side::Buy, "AAPL", MATCHES, 50_0000)).unwrap();
    world.run(10 * MS);
    world.kill();
    world.start().unwrap();
    // The lines need more than 2 s for 600 messages.
    world.run(1_500 * MS);
    assert!(world.counter("gateway_egress", "heartbeats") >= 4);
    assert_eq!(world.firms[0].reports.len(), before);
    world.until(|world| world.firms[0].reports.len() == before + MATCHES as usize);
    assert_eq!(
        ["ahead_of_feed", "accepted_sent"].map(|name| world.counter("gateway_egress", name)),
        [0, 0]
    );
}
