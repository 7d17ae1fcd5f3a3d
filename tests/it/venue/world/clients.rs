//! A broker and a subscriber of the client library, which keep what they receive.

use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::ouch::Report;
use rialto_client::broker::{BrokerConfig, OwnOrders, Settled, SettledBy};
use rialto_client::subscriber::{BookMirror, FeedListener};
use rialto_client::{Event, Session, Update};
use rialto_net::{MemoryNetwork, MemoryPort};
use std::net::{Ipv4Addr, SocketAddrV4};

/// A member's program.
pub struct Firm {
    pub broker: Session<MemoryPort>,
    /// All that the broker has passed on, in order.
    pub events: Vec<Event>,
    /// The reports among the events, with their numbers.
    pub reports: Vec<(u64, Report)>,
    /// The outcomes of sent messages among the events.
    pub settled: Vec<Settled>,
    /// Its orders according to the reports.
    pub own: OwnOrders,
}

impl Firm {
    /// A program at 10.0.1.`host`, port 5000. It logs in when it is polled.
    pub fn new(network: &MemoryNetwork, host: u8, config: BrokerConfig) -> Firm {
        let port = network.bind(SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, host), 5_000)).unwrap();
        Firm {
            broker: Session::new(config, port).unwrap(),
            events: Vec::new(),
            reports: Vec::new(),
            settled: Vec::new(),
            own: OwnOrders::default(),
        }
    }

    /// Sends and receives; returns the work done.
    pub fn poll(&mut self, now: Nanos) -> usize {
        self.broker.poll(now, |event| {
            match event {
                Event::Report(Update { number, report, .. }) => {
                    self.own.apply(&report);
                    self.reports.push((number, report));
                }
                Event::Settled(settled) => self.settled.push(settled),
                _ => {}
            }
            self.events.push(event);
        })
    }

    pub fn has(&self, wanted: Event) -> bool {
        self.events.contains(&wanted)
    }

    /// The events about the session itself, such as logins and disconnects.
    pub fn session_events(&self) -> Vec<Event> {
        let events = self.events.iter().copied();
        events
            .filter(|event| !matches!(event, Event::Report(_) | Event::Settled(_) | Event::Ready))
            .collect()
    }

    pub fn disconnects(&self) -> usize {
        self.events.iter().filter(|event| matches!(event, Event::Disconnected(_))).count()
    }

    /// How many of its messages the venue has declared not applied.
    pub fn not_applied(&self) -> usize {
        self.settled.iter().filter(|settled| settled.by == SettledBy::NotApplied).count()
    }

    /// Asserts that the reports are numbered from 1 without a gap.
    pub fn check(&self) {
        for ((number, _), wanted) in self.reports.iter().zip(1..) {
            assert_eq!(*number, wanted);
        }
    }
}

/// What a subscriber has received. It panics at a gap, a repeat, or a message that does not fit its books.
#[derive(Default)]
pub struct Heard {
    /// Each session of the feed, with the number of its last message.
    pub sessions: Vec<(SessionName, u64)>,
    /// For each session that has ended, the number after its last message.
    pub ends: Vec<u64>,
    pub books: BookMirror,
}

impl FeedListener for Heard {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        let (_, last) = self.sessions.last_mut().expect("a session first");
        *last += 1;
        assert_eq!(sequence, *last, "each message once, in order, from 1");
        self.books.apply(payload, end_of_packet, &mut ()).expect("a correct feed");
    }
    fn on_session(&mut self, session: SessionName) {
        self.sessions.push((session, 0));
        self.books.clear();
    }
    fn on_lost(&mut self, from: u64, count: u64) {
        panic!("{count} messages from {from} on were given up");
    }
    fn on_end(&mut self, next: u64) {
        self.ends.push(next);
    }
}
