//! A broker: the real library, an order flow, and a journal that survives its process.
//!
//! Consumes reports; produces orders, and writes down every report and conclusion that the library
//! gave it. At times a second process of the same user takes the session over, it logs off, falls
//! silent for longer than its dead time, or hoards resting orders.

use super::flow::{Flow, Wish, instructions};
use super::kinds::{CARRIED, RUSH_BURST, Rush, lasting, vary};
use super::{Cancels, SharedOffice};
use crate::observe::Shared;
use crate::observe::seen::{Believed, Concluded, Delivered};
use crate::plan::keys::has_fair_use;
use crate::plan::{Feature, Plan};
use crate::{Actor, Dice, GATEWAY, Stage, Tally, broker_host, key, user};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_base::wire::ouch::{Instructions, Report};
use rialto_client::Order;
use rialto_client::broker::*;
use rialto_client::{Event, Session, Update};
use rialto_net::{MemoryNetwork, MemoryPort};
use std::net::SocketAddrV4;

/// Resting orders that a hoarder wants: more than one command may cancel.
const HOARD: usize = 320;
/// Lasting orders that are sent together: the lowest rate of a session lets so many pass.
const LASTING_BURST: usize = 12;

/// What survives a crash: written with every report.
#[derive(Clone, Default)]
struct Journal {
    name: Option<SessionName>,
    next_report: u64,
    own: OwnOrders,
}

/// One process of the user.
struct Desk {
    broker: Session<MemoryPort>,
    /// As far as reports were handled.
    journal: Journal,
    /// Logs in again then, when it stopped.
    login_at: Nanos,
    /// What it signs logins with.
    key: [u8; 32],
    events: Vec<Event>,
}

/// See the module's head.
pub struct BrokerActor {
    slot: usize,
    user: User,
    office: SharedOffice,
    /// No table of the configuration has its session: it begins when an act has added that.
    is_guest: bool,
    plan: Plan,
    network: MemoryNetwork,
    flow: Flow,
    dice: Dice,
    seen: Shared,
    cancel_on_disconnect: bool,
    packet_mac: bool,
    hoards: bool,
    /// It enters far orders until the end, however often a full table refuses them.
    is_greedy: bool,
    /// It leaves many orders to the next day.
    carries: bool,
    /// Such orders that it still enters.
    lasting_left: usize,
    cancels: Cancels,
    rush: Rush,
    journal: Journal,
    desk: Option<Box<Desk>>,
    rival: Option<(Box<Desk>, Nanos)>,
    lives: u64,
    quiet: bool,
    stepped: Nanos,
    next_trade: Nanos,
    asleep_until: Nanos,
    believed_at: u64,
    /// Reports counted, by the highest number of the current name.
    counted: (Option<SessionName>, u64),
    tally: Tally,
}

impl BrokerActor {
    /// The broker of session `slot`.
    pub fn new(stage: &Stage<'_>, slot: usize, seen: Shared, office: SharedOffice) -> BrokerActor {
        let Stage { plan, config, network } = *stage;
        let mut dice = Dice::new(plan.seed, &format!("broker {slot}"));
        let carries = plan.features.carries() && slot == 1 && !plan.has(Feature::SmallTables);
        let cancel_on_disconnect =
            dice.percent(60) && plan.has(Feature::CancelOnDisconnect) && !carries;
        BrokerActor {
            slot,
            user: user(slot),
            office,
            is_guest: slot == plan.brokers,
            plan: plan.clone(),
            network: network.clone(),
            flow: Flow::new(plan, config, slot),
            seen,
            cancel_on_disconnect,
            // All or none: without it damaged datagrams must not get through to brokers.
            packet_mac: plan.has(Feature::PacketMac),
            hoards: dice.percent(50) && cancel_on_disconnect && !plan.has(Feature::SmallTables),
            is_greedy: slot == 1 && plan.has(Feature::SmallTables) && has_fair_use(plan.seed),
            carries,
            lasting_left: if carries { CARRIED } else { 0 },
            cancels: Cancels::default(),
            rush: if slot == 0 && plan.has(Feature::Trading) {
                Rush::waiting()
            } else {
                Rush::default()
            },
            dice,
            journal: Journal { next_report: 1, ..Journal::default() },
            desk: None,
            rival: None,
            lives: 0,
            quiet: false,
            stepped: Nanos(0),
            next_trade: Nanos(0),
            asleep_until: Nanos(0),
            believed_at: 0,
            counted: (None, 0),
            tally: Tally::default(),
        }
    }

    fn open(&mut self, rival: bool) -> Box<Desk> {
        self.lives += 1;
        let stored = self.plan.has(Feature::StoredReport) && !rival && self.dice.percent(60);
        let journal = match (stored, self.journal.name) {
            (true, Some(_)) => self.journal.clone(),
            _ => Journal { next_report: 1, ..Journal::default() },
        };
        let key = self.office.borrow().keys.get(&self.user).copied().unwrap_or(key(self.slot));
        let mut config = BrokerConfig::relay(self.user, key, vec![GATEWAY]);
        config.cancel_on_disconnect = self.cancel_on_disconnect;
        config.packet_mac = self.packet_mac;
        config.dead_time_ms = self.dice.pick(&[0, 1_000, 1_000, 2_000, 20_000]);
        config.window = self.dice.pick(&[16, 128, 1_024]);
        config.keep_unsettled = !self.plan.has(Feature::Withdraw);
        if self.plan.has(Feature::RepeatPrevious) {
            config.repeat_previous = self.dice.between(1, 8) as u16;
        }
        if let Some(name) = journal.name {
            config.wanted = name;
            config.start_at = StartAt::Report(journal.next_report);
        }
        config.seed = Some(self.dice.draw());
        let port = 5_000 + (self.lives % 20_000) as u16;
        let address = SocketAddrV4::new(broker_host(self.slot), port);
        let port = self.network.bind(address).expect("each life has a port of its own");
        let broker = Session::new(config, port).expect("settings that are allowed");
        Box::new(Desk { broker, journal, login_at: Nanos(0), key, events: Vec::new() })
    }

    /// One process polls and handles what it is told.
    fn run(&mut self, desk: &mut Desk, now: Nanos) -> usize {
        let mut events = std::mem::take(&mut desk.events);
        let mut done = desk.broker.poll(now, |event| events.push(event));
        for event in events.drain(..) {
            self.on_event(desk, &event, now);
        }
        desk.events = events;
        if desk.broker.state() == State::Stopped && now >= desk.login_at {
            desk.broker.login();
            desk.login_at = now.plus(500 * MS);
            done += 1;
        }
        done
    }

    fn on_event(&mut self, desk: &mut Desk, event: &Event, now: Nanos) {
        let slot = SessionSlot(self.slot as u16);
        match event {
            Event::LoggedIn(m) => {
                self.tally.logins += 1;
                desk.journal.name = Some(m.name);
            }
            Event::NewSession { .. } => {
                desk.journal = Journal {
                    name: desk.broker.session_name(),
                    next_report: 1,
                    ..Journal::default()
                };
            }
            Event::Report(Update { number, report: Report::Unknown(letter), .. }) => {
                let what = format!("{}: report {number}, letter {letter}", self.name());
                self.seen.borrow_mut().fault("a report cannot be read", what, now);
            }
            Event::Report(Update { number, report, .. }) => {
                desk.journal.own.apply(report);
                if desk.broker.is_caught_up() {
                    self.rush.on_report(&mut self.dice, report);
                }
                // Written again, so that the observers also check what the library has read.
                self.deliver(desk, *number, &report.to_bytes(), now);
                if let Some(name) = desk.journal.name {
                    self.count(name, *number, report);
                }
            }
            Event::Settled(m) => {
                self.cancels.settle(m.sequence, m.by);
                let Some(name) = desk.journal.name else { return };
                let concluded = Concluded { slot, name, sequence: m.sequence, by: m.by };
                self.seen.borrow_mut().concluded.push(concluded);
            }
            Event::Disconnected(_) | Event::LoggedOff | Event::EndOfDay => {
                desk.login_at = now.plus(self.dice.between(50, 800) * MS);
            }
            Event::LoginRefused(why) => {
                if let Some(key) = self.office.borrow_mut().on_refused(self.user, desk.key, *why) {
                    desk.key = key;
                    desk.broker.set_key(key);
                }
            }
            _ => {}
        }
    }

    /// Writes the next report down for the observers.
    fn deliver(&self, desk: &mut Desk, number: u64, bytes: &[u8], now: Nanos) {
        let expected = std::mem::replace(&mut desk.journal.next_report, number + 1);
        let mut seen = self.seen.borrow_mut();
        if number != expected {
            let what = format!("{}: expected report {expected}, got {number}", self.name());
            seen.fault("a broker's reports leave a gap", what, now);
        }
        let (slot, bytes) = (SessionSlot(self.slot as u16), bytes.to_vec());
        seen.delivered.extend(desk.journal.name.map(|name| Delivered {
            slot,
            name,
            number,
            bytes,
        }));
    }

    /// Each report once, however often it is replayed.
    fn count(&mut self, name: SessionName, number: u64, report: &Report) {
        if self.counted.0 != Some(name) {
            self.counted = (Some(name), 0);
        }
        if number <= self.counted.1 {
            return;
        }
        self.counted.1 = number;
        self.tally.reports += 1;
        self.tally.executions += matches!(report, Report::Executed(_)) as u64;
        self.tally.rejects += matches!(report, Report::Rejected(_)) as u64;
    }

    fn trade(&mut self, now: Nanos) {
        let Some(desk) = &mut self.desk else { return };
        if !desk.broker.is_bound() {
            return;
        }
        if self.rush.is_on() {
            for _ in 0..RUSH_BURST {
                let Some((order, how)) = self.rush.order(&mut self.dice, &self.flow.symbols) else {
                    break;
                };
                if desk.broker.send(&Order::of_parts(order, how)).is_err() {
                    break;
                }
                self.rush.sent();
            }
            desk.broker.flush(now);
            self.next_trade = now.plus(MS);
            return;
        }
        for _ in 0..self.lasting_left.min(LASTING_BURST) {
            if desk
                .broker
                .send(&Order::of_parts(self.flow.passive(&mut self.dice), lasting()))
                .is_ok()
            {
                self.lasting_left -= 1;
                self.tally.orders += 1;
            }
        }
        let own: Vec<OwnOrder> = desk.journal.own.live().copied().collect();
        let hoarding = self.hoards && own.len() < HOARD;
        let burst = self.plan.has(Feature::Burst) && self.dice.percent(3);
        let messages = match (burst, hoarding) {
            (true, _) => self.dice.between(30, 160),
            (_, true) => 16,
            _ => self.dice.between(1, 6),
        };
        let (controls, listed) = (self.plan.has(Feature::Controls), self.office.borrow().listed);
        let trading = self.plan.has(Feature::Trading);
        for index in 0..messages {
            let far = (hoarding || self.is_greedy) && index % 2 == 0;
            let wish = match far {
                true => Wish::Enter(self.flow.far(&mut self.dice)),
                false if controls && self.dice.percent(4) => self.flow.request(&mut self.dice),
                false => self.flow.wish(&mut self.dice, &own),
            };
            let origin = origin_of(desk.broker.next_sequence());
            let sent = match wish {
                Wish::Enter(mut order) => {
                    order.symbol = listed.filter(|_| self.dice.percent(10)).unwrap_or(order.symbol);
                    let mut how = if controls {
                        instructions(&mut self.dice)
                    } else {
                        Instructions::default()
                    };
                    if trading && !far {
                        let spec = self.flow.spec(order.symbol);
                        vary(&mut self.dice, &spec, now, (&mut order, &mut how));
                    }
                    let order = Order::of_parts(order, how);
                    desk.broker
                        .send(&origin.map_or(order, |origin| order.origin(origin)))
                        .map(|_| (1, 0))
                }
                Wish::MassCancel(filter) => desk.broker.send(&filter).map(|_| (0, 1)),
                Wish::Switch(account, true) => desk.broker.enable_entry(account).map(|_| (0, 0)),
                Wish::Switch(account, false) => desk.broker.disable_entry(account).map(|_| (0, 0)),
                Wish::Replace(replace) => {
                    // Else its letters are those of a plain order.
                    let how = match (trading || self.carries) && self.dice.percent(90) {
                        true => desk.journal.own.instructions(replace.old_urn),
                        false => Instructions::default(),
                    };
                    desk.broker.send(ouch::Replace { origin, ..replace }.with(&how)).map(|_| (0, 1))
                }
                Wish::Cancel(urn, total) => {
                    let sent = desk.broker.send(ouch::Cancel::new(urn, total));
                    self.cancels.sent(sent.as_ref().ok().copied());
                    sent.map(|_| (0, 1))
                }
                Wish::Query => desk.broker.send(ouch::Request::Query).map(|_| (0, 0)),
            };
            let Ok((orders, changes)) = sent else { break };
            self.tally.orders += orders;
            self.tally.changes += changes;
            // Some go alone, most together.
            if self.dice.percent(20) {
                desk.broker.flush(now);
            }
        }
        desk.broker.flush(now);
        if self.hoards && own.len() >= HOARD {
            // Enough: the session dies, and its orders with it.
            self.hoards = false;
            self.asleep_until = now.plus(self.dice.between(1_300, 2_500) * MS);
        }
        // Half of the time is kept for when the exchange is away.
        let all = self.plan.run_ns / self.plan.orders.max(500) * self.plan.brokers as u64;
        let gap = all.max(MS) * 2;
        self.next_trade = now.plus(self.dice.between(gap / 4, gap * 7 / 4));
        self.whim(now);
    }

    /// Now and then something else than trading.
    fn whim(&mut self, now: Nanos) {
        let roll = self.dice.below(1_000);
        if roll < 6 && self.plan.has(Feature::Logoff) {
            if let Some(desk) = &mut self.desk {
                desk.broker.logoff();
            }
        } else if roll < 12 && self.plan.has(Feature::Takeover) && self.rival.is_none() {
            let until = now.plus(self.dice.between(20, 900) * MS);
            self.rival = Some((self.open(true), until));
        } else if roll < 16 && self.plan.has(Feature::CancelOnDisconnect) {
            self.asleep_until = now.plus(self.dice.between(300, 2_500) * MS);
        }
    }

    fn believe(&mut self) {
        let Some(desk) = &self.desk else { return };
        let journal = &desk.journal;
        let (Some(name), true) = (journal.name, desk.broker.is_caught_up()) else { return };
        if self.believed_at == journal.next_report || desk.broker.unsettled() > 0 {
            return;
        }
        self.believed_at = journal.next_report;
        let live = journal.own.live();
        let mut orders: Vec<_> = live.map(|o| (o.urn, o.order_ref, o.open, o.price)).collect();
        orders.sort();
        let slot = SessionSlot(self.slot as u16);
        let believed = Believed { slot, name, next_report: journal.next_report, orders };
        self.seen.borrow_mut().believed.push(believed);
    }
}

impl Actor for BrokerActor {
    fn name(&self) -> String {
        format!("broker {}", self.slot)
    }

    fn step(&mut self, now: Nanos) -> usize {
        self.stepped = now;
        let is_unknown = self.is_guest && !self.office.borrow().keys.contains_key(&self.user);
        if now < self.asleep_until || is_unknown {
            return 0;
        }
        let mut done = 0;
        if let Some((mut rival, until)) = self.rival.take() {
            done += self.run(&mut rival, now);
            if now < until && !self.quiet {
                self.rival = Some((rival, until));
            }
        }
        let Some(mut desk) = self.desk.take() else { return done };
        done += self.run(&mut desk, now);
        self.desk = Some(desk);
        if self.quiet {
            self.believe();
        } else if now >= self.next_trade {
            self.trade(now);
            done += 1;
        }
        done
    }

    fn wake(&self) -> Nanos {
        let trade = if self.quiet { Nanos(u64::MAX) } else { self.next_trade };
        // Not bound yet, it looks again with the next ordinary step.
        trade.max(self.asleep_until).max(self.stepped.plus(MS))
    }

    fn crash(&mut self) {
        if let Some(desk) = self.desk.take() {
            self.journal = desk.journal; // written with every report
        }
        self.rival = None;
    }

    fn restart(&mut self, now: Nanos) {
        self.crash();
        self.asleep_until = Nanos(0);
        self.next_trade = now.plus(self.dice.between(1, 50) * MS);
        self.believed_at = 0;
        self.desk = Some(self.open(false));
    }

    fn quiesce(&mut self) {
        self.quiet = true;
        self.rival = None;
        self.asleep_until = Nanos(0);
        self.believed_at = 0;
    }

    fn unfinished(&self) -> Option<String> {
        let Some(desk) = &self.desk else { return Some("is down".into()) };
        let broker = &desk.broker;
        match broker.state() {
            // Its session may never have been added, or was lost with a day.
            _ if self.is_guest && !broker.is_bound() => None,
            State::Bound if broker.unsettled() > 0 => {
                Some(format!("{} messages are not settled", broker.unsettled()))
            }
            State::Bound if !broker.is_caught_up() => Some("misses reports".into()),
            State::Bound => None,
            state => Some(format!("is not bound: {state:?}")),
        }
    }

    fn tally(&self, tally: &mut Tally) {
        tally.orders += self.tally.orders;
        tally.changes += self.tally.changes;
        tally.reports += self.tally.reports;
        tally.executions += self.tally.executions;
        tally.rejects += self.tally.rejects;
        tally.logins += self.tally.logins;
        tally.cancels_lost += self.cancels.lost;
    }
}

/// The origin of the message with this client sequence: every eleventh has one, with texts of all lengths.
fn origin_of(sequence: u64) -> Option<Origin> {
    let text = |bytes: u64| LongText::new(&"o".repeat((bytes % 65) as usize)).expect("64 at most");
    sequence
        .is_multiple_of(11)
        .then(|| Origin { client_id: text(sequence), key: text(sequence / 7) })
}
