//! Mutants through a whole venue: ingress, sequencer, engine, egress, publisher, with sessions that
//! keep trading meanwhile.
//!
//! Each round is a day of its own, from (seed, round). After every datagram the commands sequenced
//! are held against `oracle`: at most as many as the session's page lets it cause, and when that is
//! none, nothing at all changed (command log, bindings, state hash). What is let in may change
//! state: at the end of the round the naive exchange replays the command log, and every event must
//! be the same. Two sessions that nobody mutates trade all along; each of their orders is answered
//! once and their reports have no hole.

mod draw;
mod incidents;
mod rows;

use super::oracle::{Facts, World};
use super::samples;
use super::{EXTREMES, MUTATIONS, Random, Tally, mutate_some};
use crate::venue::client::*;
use crate::venue::{GATEWAY, GATEWAY_KEY, Options, START, Venue, key, user};
use rialto_base::agent::Agent;
use rialto_base::counters::CounterSet;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Accepted, Rejected, Report};
use rialto_base::wire::session::{
    Block, FLAG_CANCEL_ON_DISCONNECT, FLAG_PACKET_MAC, PACKET_TAG_BYTES, challenge_nonce,
    packet_keys, seal_packet,
};
use rialto_exchange::command::{Command, Mode, Phase, SymbolState, kind};
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::{AccountSpec, Capacities, Genesis, Limits};
use rialto_net::{MemoryPort, Port};
use rialto_oracle::Naive;
use rialto_path::gateway::{ASK_SLOTS, Rate};
use rialto_path::timer::Schedule;
use rialto_store::{DayView, LogIndex};
use rows::*;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Sessions 0 and 1 trade and are left alone; the others are what mutants come from.
const SESSIONS: usize = 8;
const TRADERS: [usize; 2] = [0, 1];
/// Granted the packet MAC.
const SEALED: usize = 3;
/// Allowed 1,000 messages a second.
const SLOW: usize = 4;
/// Its orders are canceled when it is gone, and once it falls silent.
const MORTAL: usize = 5;
/// Nobody may log in as this user.
const CLOSED: usize = 7;
/// Mutants of one round.
pub const ROUND: u64 = 40_000;

/// The day of a round: limits, little money, small tables.
fn genesis(sessions: usize) -> Genesis {
    let mut genesis = crate::venue::genesis(sessions);
    genesis.symbols[1].symbol = Symbol::new("TSLA").unwrap_or_default();
    genesis.symbols[1].lot = 10;
    let mut quiet = genesis.symbols[0];
    quiet.symbol = Symbol::new("MSFT").unwrap_or_default();
    genesis.symbols.push(quiet);
    for account in &mut genesis.accounts {
        account.positions.push((Locate(3), 1 << 40));
    }
    genesis.capacities = Capacities { orders_max: 24, price_pages_max: 12 };
    let limited = AccountName::new("LIM").unwrap_or_default();
    for firm in 0..genesis.firms.len() as u16 {
        genesis.accounts.push(AccountSpec {
            name: if firm == 2 { limited } else { Alpha::new(&format!("L{firm:02}")).unwrap() },
            firm,
            cash: Notional(5_000_000_000),
            limits: Limits {
                order_quantity_max: 150,
                order_notional_max: Notional(140_000_000),
                day_shares_max: 600,
            },
            positions: vec![(Locate(1), 500)],
        });
    }
    // Session 6 trades on the limited account of its firm.
    genesis.sessions[6].default_account = AccountSlot(sessions as u16 + 6);
    genesis
}

fn options() -> Options {
    let at = |ms: u64| START.plus(ms * MS);
    Options {
        replay_rate: 10_000_000,
        rate: Rate { per_second: 5_000_000, burst: 500_000 },
        sessions: SESSIONS,
        command_slots: 1_024,
        reports_kept: 512,
        schedule: Schedule::Times(vec![
            (at(0), Phase::Open),
            (at(300), Phase::Closed),
            (at(350), Phase::Open),
        ]),
        segment_bytes: 24 << 20,
        hot_segments_max: 3,
        genesis,
        capture: None,
        slow: Some((SLOW, Rate { per_second: 1_000, burst: 8 })),
        closed: Some(CLOSED),
        ..Options::default()
    }
}

/// Runs `count` mutants in rounds of [`ROUND`]. Panics at the first violation; returns what came.
pub fn run(seed: u64, count: u64, mut told: impl FnMut(u64, &Tally)) -> Tally {
    let mut all = Tally::default();
    expect_everything(&mut all);
    let mut round = 0;
    while all.mutants < count {
        let wanted = ROUND.min(count - all.mutants).max(12_000);
        let scene = Scene { seed, round, wanted };
        let mut venue = Round::new(seed.wrapping_mul(1_000_003).wrapping_add(round));
        venue.play(wanted);
        all.merge(&venue.finish());
        std::mem::forget(scene);
        round += 1;
        told(round, &all);
    }
    all
}

/// Says which round a panic came from.
struct Scene {
    seed: u64,
    round: u64,
    wanted: u64,
}

impl Drop for Scene {
    fn drop(&mut self) {
        let Scene { seed, round, wanted } = self;
        eprintln!("gateway: seed {seed}, round {round} of {wanted} mutants");
    }
}

/// State that a refused datagram may not change.
#[derive(PartialEq, Debug)]
struct Mark {
    next_seq: Seq,
    hash: u64,
    versions: [u64; SESSIONS],
    reports: [u64; SESSIONS],
}

struct Round {
    venue: Venue,
    random: Random,
    /// By slot; those of [`TRADERS`] are driven by hand below.
    clients: Vec<RawClient>,
    /// Next reference of each.
    urns: Vec<u32>,
    stranger: MemoryPort,
    facts: Vec<Facts>,
    /// Versions of the board that `facts` were taken from.
    versions: [u64; SESSIONS],
    made: [u64; MUTATIONS.len()],
    tally: Tally,
    /// Orders of the traders, and their reports so far.
    sent: [u32; 2],
    answered: [u32; 2],
    next_report: [u64; 2],
    /// References of resting orders by session, as of a moment ago.
    live: [Vec<u32>; SESSIONS],
    /// An old signed login and order, to be replayed.
    kept: Vec<(usize, Vec<u8>)>,
    bytes: Vec<u8>,
    day_over: bool,
}

impl Round {
    fn new(seed: u64) -> Round {
        let mut venue = Venue::with(options());
        venue.archiving = false;
        let mut clients: Vec<RawClient> = (0..SESSIONS).map(|slot| venue.client(slot)).collect();
        clients[SEALED].flags = FLAG_PACKET_MAC;
        clients[MORTAL].flags = FLAG_CANCEL_ON_DISCONNECT;
        for client in &mut clients {
            client.dead_time_ms = 15_000;
        }
        let stranger = SocketAddrV4::new(Ipv4Addr::new(10, 9, 9, 9), 4_000);
        let stranger = venue.network.bind(stranger).unwrap();
        let facts = (0..SESSIONS).map(|slot| Facts {
            user: user(slot),
            key: key(slot),
            binding: venue.board.binding(SessionSlot(slot as u16)).1,
            applied: 0,
        });
        let facts = facts.collect();
        let mut round = Round {
            venue,
            random: Random::new(seed),
            clients,
            urns: vec![1; SESSIONS],
            stranger,
            facts,
            versions: [u64::MAX; SESSIONS],
            made: [0; MUTATIONS.len()],
            tally: Tally::default(),
            sent: [0; 2],
            answered: [0; 2],
            next_report: [2; 2],
            live: Default::default(),
            kept: Vec::new(),
            bytes: Vec::with_capacity(2_048),
            day_over: false,
        };
        for slot in 0..SESSIONS {
            round.log_in(slot);
        }
        round
    }

    /// Logs a session in where nobody is bound, or a mutant of somebody else is. What it is answered
    /// is read from the board: the inbox of a mutated session is full of anything.
    fn log_in(&mut self, slot: usize) {
        let at = SessionSlot(slot as u16);
        let binding = self.venue.board.binding(at).1;
        if binding.bound && binding.token == self.clients[slot].token {
            return;
        }
        self.read_refusals(slot);
        self.venue.clock.advance(MS);
        let now = self.venue.now();
        let client = &mut self.clients[slot];
        client.nonce = client.nonce % 200 + 1;
        let from = client.port.local();
        let minute = (now.0 / 60_000_000_000) as u32;
        let (ip, port) = (from.ip().octets(), from.port());
        let nonce = challenge_nonce(&GATEWAY_KEY, ip, port, &user(slot), minute);
        let login = client.login_block(now, nonce);
        let block = client.signed(&login);
        client.send_own(&block);
        self.venue.settle();
        self.read_refusals(slot);
        let binding = self.venue.board.binding(at).1;
        if binding.bound && binding.address == from {
            let view = self.venue.engine.exchange().session(at).expect("one of the sessions");
            let client = &mut self.clients[slot];
            client.token = binding.token;
            client.next = view.next_client_seq;
            client.keys = (binding.flags & FLAG_PACKET_MAC != 0)
                .then(|| packet_keys(&key(slot), &binding.client_nonce, &binding.server_nonce));
            self.urns[slot] = view.last_urn.0.saturating_add(1);
        }
    }

    fn play(&mut self, mutants: u64) {
        self.tally.mutants = mutants;
        for mutant in 0..mutants {
            if mutant % 64 == 0 {
                self.venue.clock.advance(MS);
                self.venue.settle();
                self.look_at_the_books();
            }
            if mutant % 256 == 0 && !self.day_over {
                self.trade();
            }
            if mutant % 512 == 0 {
                for slot in TRADERS.len()..SESSIONS {
                    self.read_refusals(slot);
                    self.log_in(slot);
                }
            }
            // Things that happen once a round, spread over it.
            match mutant * 16 / mutants.max(1) {
                at if mutant != 0 && (mutant - 1) * 16 / mutants == at => {}
                1 => self.venue.command(&Command::Mode(Mode::CancelOnly)),
                2 => self.venue.command(&Command::Mode(Mode::Normal)),
                3 => self.close_and_halt(),
                4 => self.halt(b'T'),
                5 => self.fill_the_book(),
                6 => self.stall(),
                8 => self.takeover(),
                9 => self.replay_flood(),
                11 => self.fall_silent(),
                15 => self.end_day(),
                _ => {}
            }
            if self.random.one_in(64) {
                self.burst();
            } else {
                self.one();
            }
        }
    }

    fn look_at_the_books(&mut self) {
        self.live.iter_mut().for_each(Vec::clear);
        for locate in [Locate(1), Locate(2)] {
            for side in [Side::Buy, Side::Sell] {
                for order in self.venue.engine.exchange().orders(locate, side).take(100) {
                    self.live[order.session.0 as usize].push(order.urn.0);
                }
            }
        }
    }

    // ----- one mutant -----

    fn one(&mut self) {
        let (slot, strange) = self.draw();
        let from = if strange { self.stranger.local() } else { self.clients[slot].port.local() };
        let may = self.commands_max(from, true);
        let before = self.mark();
        let pushed = self.timer_pushed();
        self.send(slot, strange);
        self.venue.settle();
        let pushed = self.timer_pushed() - pushed;
        let after = self.mark();
        let sequenced = after.next_seq.0 - before.next_seq.0 - pushed;
        assert!(
            sequenced <= may,
            "{sequenced} commands of a datagram that may cause {may}, from {from}: {:02x?}",
            self.bytes
        );
        if may == 0 && pushed == 0 {
            assert_eq!(before, after, "refused, but changed: from {from}: {:02x?}", self.bytes);
            self.tally.add("datagrams refused", 1);
        } else if sequenced > 0 {
            self.tally.add("datagrams let in", 1);
        }
    }

    /// Several datagrams in one poll.
    fn burst(&mut self) {
        let before = self.mark();
        let pushed = self.timer_pushed();
        let mut may = 0;
        for _ in 0..2 + self.random.below(20) {
            let (slot, strange) = self.draw();
            let from =
                if strange { self.stranger.local() } else { self.clients[slot].port.local() };
            may += self.commands_max(from, false);
            self.send(slot, strange);
        }
        self.venue.settle();
        let after = self.mark();
        let sequenced = after.next_seq.0 - before.next_seq.0;
        let pushed = self.timer_pushed() - pushed;
        assert!(sequenced <= may + pushed, "{sequenced} commands of a burst that may cause {may}");
        self.tally.add("datagrams burst", 1);
    }

    fn mark(&self) -> Mark {
        let slots = std::array::from_fn(|slot| SessionSlot(slot as u16));
        Mark {
            next_seq: self.venue.inbound.next_seq(),
            hash: self.venue.engine.exchange().state_hash(),
            versions: slots.map(|slot| self.venue.board.version(slot)),
            reports: slots.map(|slot| self.venue.board.next_report(slot)),
        }
    }

    /// Commands that the timer has pushed so far: they may fall into any settling.
    fn timer_pushed(&self) -> u64 {
        let counters = self.venue.timer.counters();
        counters.ticks.get()
            + counters.phases.get()
            + counters.sessions_down.get()
            + counters.continues.get()
    }

    /// The oracle's word on `self.bytes`.
    fn commands_max(&mut self, from: SocketAddrV4, alone: bool) -> u64 {
        for slot in 0..SESSIONS {
            let at = SessionSlot(slot as u16);
            let version = self.venue.board.version(at);
            if version != self.versions[slot] {
                self.versions[slot] = version;
                self.facts[slot].binding = self.venue.board.binding(at).1;
            }
            let view = self.venue.engine.exchange().session(at).expect("one of the sessions");
            self.facts[slot].applied = view.next_client_seq - 1;
        }
        let world = World {
            sessions: &self.facts,
            gateway: GATEWAY,
            gateway_key: GATEWAY_KEY,
            now: self.venue.now(),
            day_over: self.day_over,
            alone,
        };
        world.commands_max(&self.bytes, from)
    }

    fn send(&mut self, slot: usize, strange: bool) {
        let port = if strange { &mut self.stranger } else { &mut self.clients[slot].port };
        let bytes = &self.bytes;
        port.send(GATEWAY, |out| {
            let len = bytes.len().min(out.len());
            out[..len].copy_from_slice(&bytes[..len]);
            len
        });
        port.flush();
        self.bytes.truncate(rialto_net::DATAGRAM_BYTES_MAX);
    }

    // ----- the sessions that nobody mutates -----

    /// One sells, one buys; both read what they were told.
    fn trade(&mut self) {
        let price = 500_000 + 100 * self.random.below(50) as u32;
        let quiet = |order: &mut rialto_base::wire::ouch::Enter| {
            order.symbol = Symbol::new("MSFT").unwrap_or_default();
            order.tif = b'3';
        };
        for (trader, side) in TRADERS.into_iter().zip(*b"SB") {
            self.log_in(trader);
            self.sent[trader] += 1;
            let order = enter(self.sent[trader], side, price, quiet);
            self.clients[trader].send(&[&order]);
            self.clients[trader].heartbeat();
        }
        self.venue.settle();
        for trader in TRADERS {
            for (number, report) in self.clients[trader].reports() {
                assert_eq!(number, self.next_report[trader], "reports of a trader have a hole");
                self.next_report[trader] += 1;
                match report {
                    Report::Accepted(Accepted { urn, .. })
                    | Report::Rejected(Rejected { urn, .. }) => {
                        self.answered[trader] += 1;
                        assert_eq!(urn.0, self.answered[trader], "answered once, in order");
                    }
                    Report::NotApplied(n) => panic!("a trader lost {n:?}"),
                    _ => {}
                }
            }
            assert_eq!(self.answered[trader], self.sent[trader], "an order without an answer");
        }
    }

    // ----- the end -----

    /// The model says the same, event for event; everything fits together.
    fn finish(mut self) -> Tally {
        self.venue.engine.exchange().check();
        let hash = self.venue.engine.exchange().state_hash();
        let view = DayView::open(&self.venue.day_dir()).unwrap();
        let mut commands = view.log(LogIndex::Command).reader().unwrap();
        let mut events = view.log(LogIndex::Event).reader().unwrap();
        let mut naive = Naive::new(&self.venue.genesis).expect("the genesis of the round");
        let (mut expected, mut count) = (Vec::<Event>::new(), 0u64);
        while let Some(record) = commands.next().unwrap() {
            let command = Command::decode(record.kind, record.payload).expect("a command");
            assert!(record.kind != kind::GENESIS || record.seq == Seq(1));
            expected.clear();
            naive.apply(record.seq, record.time, &command, &mut expected);
            for event in &expected {
                let logged = events.next().unwrap().expect("as many events as the model");
                let mut logged = Event::decode(logged.kind, logged.payload);
                // The link between a session's reports is the outbound sequencer's.
                if let Some(logged) = &mut logged {
                    logged.head.previous = 0;
                }
                assert_eq!(logged.as_ref(), Some(event), "command {:?}: {command:?}", record.seq);
                match &event.body {
                    EventBody::Rejected(e) => {
                        let name = reasons()
                            .into_iter()
                            .find(|name| name.starts_with(&format!("{:04X}", e.reason)));
                        self.tally.add(&format!("Rejected {}", name.expect("of the list")), 1);
                    }
                    EventBody::Canceled(e) => {
                        self.tally.add(&format!("Canceled {}", e.reason as char), 1);
                    }
                    _ => {}
                }
            }
            count += 1;
        }
        assert!(events.next().unwrap().is_none(), "more events than the model's");
        naive.check();
        assert_eq!(naive.state_hash(), hash, "state after {count} commands");
        let mut tally = self.tally;
        tally.add("commands, each held against the model", count);
        counters(&self.venue, &mut |name, value| tally.add(&name, value));
        for (name, made) in MUTATIONS.iter().zip(self.made) {
            tally.add(&format!("made: {name}"), made);
        }
        tally
    }
}

fn drain(port: &mut MemoryPort) {
    while port.receive(|_, _| {}) > 0 {}
}
