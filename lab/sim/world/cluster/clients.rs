//! Clients: brokers and a subscriber, made of the real libraries.
//!
//! They know all nodes' addresses, and never who leads. Everything that a library delivers is compared with the ledger.

use super::ledger::Ledger;
use super::{Checked, ensure};
use crate::actors::kinds::{CARRIED, RUSH_BURST, Rush, lasting, vary};
use crate::actors::{Cancels, SharedOffice, instructions};
use crate::observe::public::Public;
use crate::plan::cluster::{BROKERS, ClusterPlan, SYMBOL};
use crate::plan::keys::traded_symbols;
use crate::{Dice, Feature, GROUP_A, GROUP_B, broker_host, key, subscriber_host, user};
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_base::wire::ouch::{Instructions, Report};
use rialto_base::wire::session::RefusedCode;
use rialto_client::Order;
use rialto_client::broker::*;
use rialto_client::subscriber::{BookMirror, FeedHandler, FeedListener, FeedOptions};
use rialto_client::{Event, Session, Update};
use rialto_control::config::Config;
use rialto_exchange::genesis::SymbolSpec;
use rialto_exchange::mass::STEP_ORDERS;
use rialto_net::{MemoryNetwork, MemoryPort};
use std::collections::BTreeMap;
use std::net::SocketAddrV4;

/// A broker. The one of slot 0 has cancel on disconnect: it collects more resting orders than one command can cancel,
/// and then logs off or falls silent. The others trade with each other. The one behind the configured ones begins when
/// an act has added its session.
pub(super) struct Trader {
    slot: usize,
    broker: Session<MemoryPort>,
    dice: Dice,
    office: SharedOffice,
    key: [u8; 32],
    /// It uses mass cancels, post-only and self-match prevention.
    has_controls: bool,
    /// The symbol, if it uses the further kinds of orders.
    varies: Option<SymbolSpec>,
    rush: Rush,
    /// It leaves many orders to the next day.
    carries: bool,
    /// The longest time between two of its turns, ns.
    pause_ns_max: u64,
    pub cancels: Cancels,
    name: SessionName,
    next_report: u64,
    own: OwnOrders,
    /// Ids of the orders that are not settled, by client sequence.
    unsettled: BTreeMap<u64, ClOrdId>,
    act_at: Nanos,
    silent_until: Nanos,
    /// The newest day when its login was last refused for want of a session, until it logs in.
    shut_out_of: Option<SessionName>,
    pub entered: u64,
    /// The last order that was accepted, counted like `entered`.
    pub accepted: u64,
    /// It enters one order at a time, and only until one after this is accepted.
    pub winding_down_from: Option<u64>,
}

impl Trader {
    pub(super) fn new(
        plan: &ClusterPlan,
        slot: usize,
        venue: &Config,
        network: &MemoryNetwork,
        office: SharedOffice,
    ) -> Trader {
        let mut dice = Dice::new(plan.seed, &format!("broker {slot}"));
        let mut config = BrokerConfig::relay(user(slot), key(slot), venue.gateways());
        dice.shuffle(&mut config.gateways);
        let carries = plan.features.carries() && slot == 2;
        config.cancel_on_disconnect = slot == 0 || dice.percent(50) && !carries;
        config.dead_time_ms = if slot == 0 { 1_000 } else { dice.pick(&[0, 1_000, 2_000]) };
        config.packet_mac = dice.percent(30) || plan.requires_mac;
        config.keep_unsettled = dice.percent(70);
        config.seed = Some(dice.draw());
        let address =
            SocketAddrV4::new(broker_host(slot % BROKERS), 5_000 + (slot / BROKERS) as u16);
        let port = network.bind(address).expect("a free port");
        Trader {
            slot,
            broker: Session::new(config, port).expect("settings that are allowed"),
            dice,
            office,
            key: key(slot),
            has_controls: plan.acts,
            varies: (plan.trading && slot > 0).then(|| traded_symbols(venue)[0]),
            carries,
            pause_ns_max: if plan.features.has(Feature::Overload) { 8 * MS } else { 60 * MS },
            cancels: Cancels::default(),
            rush: if plan.trading && slot == 1 { Rush::waiting() } else { Rush::default() },
            name: SessionName::BLANK,
            next_report: 1,
            own: OwnOrders::default(),
            unsettled: BTreeMap::new(),
            act_at: Nanos(0),
            silent_until: Nanos(0),
            shut_out_of: None,
            entered: 0,
            accepted: 0,
            winding_down_from: None,
        }
    }

    /// Returns how much it did. Tells `note` when its session begins or ends.
    pub(super) fn step(
        &mut self,
        now: Nanos,
        ledger: &mut Ledger,
        note: &mut impl FnMut(String),
    ) -> Checked<usize> {
        let is_unknown =
            self.slot == BROKERS && !self.office.borrow().keys.contains_key(&user(self.slot));
        if now < self.silent_until || is_unknown {
            return Ok(0);
        }
        // A broker knows the hours. The library alone tries every 5 s, and may miss any number of trial days of 1 s.
        let has_opened = |day: &mut SessionName| ledger.feed() != Some(*day);
        if self.winding_down_from.is_some() && self.shut_out_of.take_if(has_opened).is_some() {
            self.broker.set_key(self.key);
        }
        let mut events = Vec::new();
        let done = self.broker.poll(now, |event| events.push(event));
        for event in events {
            match event {
                Event::LoggedIn(login) => {
                    note(format!("broker {} logs in at {}", self.slot, login.gateway))
                }
                Event::Disconnected(why) => {
                    note(format!("broker {} is disconnected: {why:?}", self.slot))
                }
                Event::LoginRefused(why) => {
                    note(format!("broker {} is refused: {why:?}", self.slot))
                }
                _ => {}
            }
            self.on_event(event, ledger)
                .map_err(|(rule, what)| (rule, format!("broker {}: {what}", self.slot)))?;
        }
        if now >= self.act_at {
            self.act_at = now.plus(self.dice.magnitude(MS / 2, self.pause_ns_max));
            self.act(now);
            self.broker.flush(now);
        }
        Ok(done)
    }

    fn on_event(&mut self, event: Event, ledger: &mut Ledger) -> Checked {
        match event {
            Event::LoggedIn(login) => (self.name, self.shut_out_of) = (login.name, None),
            Event::NewSession { .. } => {
                let new = self.broker.session_name().expect("it has logged in");
                (self.name, self.next_report, self.own) = (new, 1, OwnOrders::default());
            }
            Event::Report(Update { number, report, .. }) => {
                self.on_report(number, &report.to_bytes(), ledger)?;
                self.own.apply(&report);
                self.rush.on_report(&mut self.dice, &report);
                if let Report::Accepted(order) = report {
                    // An order of the day before is accepted again.
                    let count = order.cl_ord_id.text()[2..].parse().unwrap_or(0);
                    self.accepted = self.accepted.max(count);
                }
            }
            Event::LoginRefused(why) => {
                if why == RefusedCode::NoSession {
                    self.shut_out_of = ledger.feed();
                }
                if let Some(key) =
                    self.office.borrow_mut().on_refused(user(self.slot), self.key, why)
                {
                    self.key = key;
                    self.broker.set_key(key);
                }
            }
            Event::Settled(Settled { sequence, by, .. }) => {
                self.cancels.settle(sequence, by);
                match (by, self.unsettled.remove(&sequence)) {
                    (SettledBy::Report | SettledBy::Applied, _) => {
                        ledger.check_applied(self.name, sequence)?;
                    }
                    (SettledBy::NotApplied | SettledBy::Withdrawn, Some(order)) => {
                        ledger.on_not_applied(order)?;
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn on_report(&mut self, number: u64, block: &[u8], ledger: &Ledger) -> Checked {
        let next = std::mem::replace(&mut self.next_report, number + 1);
        ensure!(number == next, "numbers leave a gap", "report {number}, not {next}");
        ledger.check_content(self.name, number, block)
    }

    fn act(&mut self, now: Nanos) {
        if self.broker.state() == State::Stopped {
            return self.broker.login();
        }
        if !self.broker.is_bound() {
            return;
        }
        let resting = self.own.live().len();
        if self.slot == 0 && resting > STEP_ORDERS as usize && self.dice.percent(10) {
            match self.dice.percent(70) {
                true if self.has_controls && self.dice.percent(50) => {
                    // Not taken when the window is full: the next try follows.
                    let _ = self.broker.send(&OrderFilter::default());
                }
                true => self.broker.logoff(),
                false => self.silent_until = now.plus(self.dice.between(500, 1_500) * MS),
            }
        } else if let Some(last) = self.winding_down_from {
            if self.accepted <= last && self.broker.unsettled() == 0 {
                self.enter(now);
            }
        } else if self.rush.is_on() {
            for _ in 0..RUSH_BURST {
                let Some((order, how)) = self.rush.order(&mut self.dice, self.varies.as_slice())
                else {
                    break;
                };
                if self.send(order, how, "R") {
                    self.rush.sent();
                }
            }
            self.act_at = now.plus(MS);
        } else if self.carries && resting < CARRIED && self.broker.unsettled() < 100 {
            let symbol = Symbol::new(SYMBOL).expect("a short name");
            for _ in 0..self.dice.between(1, 16) {
                let price = Price(self.dice.between(800, 890) as u32 * 100);
                self.send(NewOrder::limit(Side::Buy, symbol, Quantity(1), price), lasting(), "L");
            }
        } else if self.broker.unsettled() < 100 {
            (0..self.dice.between(1, if self.slot == 0 { 12 } else { 3 }))
                .for_each(|_| self.enter(now));
            let oldest = self.own.live().map(|order| order.urn).min();
            if let Some(urn) = oldest.filter(|_| self.slot > 0 && resting > 20) {
                // Not taken when the window is full: the order rests longer.
                self.cancels.sent(self.broker.send(ouch::Cancel::new(urn, Quantity(0))).ok());
            }
        }
    }

    fn enter(&mut self, now: Nanos) {
        let (side, cents) = match self.slot {
            0 => (Side::Buy, self.dice.between(900, 910)),
            _ => (self.dice.pick(&[Side::Buy, Side::Sell]), self.dice.between(995, 1_005)),
        };
        let symbol = Symbol::new(SYMBOL).expect("a short name");
        let quantity = Quantity(self.dice.between(1, 100) as u32);
        let mut order = NewOrder::limit(side, symbol, quantity, Price(cents as u32 * 100));
        let mut how =
            if self.has_controls { instructions(&mut self.dice) } else { Instructions::default() };
        if let Some(spec) = &self.varies {
            vary(&mut self.dice, spec, now, (&mut order, &mut how));
        }
        self.send(order, how, &self.slot.to_string());
    }

    /// Sends an order under a new id, which begins with the letter `mark`. False when the window is full.
    fn send(&mut self, order: NewOrder, how: Instructions, mark: &str) -> bool {
        let id = ClOrdId::new(&format!("{mark}-{}", self.entered + 1)).expect("a short id");
        let order = Order::of_parts(order, how).id(id);
        let sent = self.broker.send(&origin_of(&id).map_or(order, |origin| order.origin(origin)));
        if let Ok(sent) = sent {
            self.entered += 1;
            self.unsettled.insert(sent.sequence, id);
        }
        sent.is_ok()
    }

    /// What it still waits for, when it winds down.
    pub(super) fn unfinished(&self, ledger: &Ledger) -> Option<String> {
        // Its session may never have been added, or was lost with a day.
        if self.slot == BROKERS {
            return None;
        }
        let (state, unsettled) = (self.broker.state(), self.broker.unsettled());
        let missing = ledger.count(self.name) + 1 - self.next_report;
        let answered = self.winding_down_from.is_some_and(|last| self.accepted > last);
        (!answered || unsettled > 0 || missing > 0).then(|| {
            format!(
                "broker {} is {state:?}: order answered {answered}, {unsettled} unsettled, \
                 {missing} reports missing",
                self.slot
            )
        })
    }
}

/// A subscriber that listens from the start.
pub(super) struct Subscriber {
    handler: FeedHandler<MemoryPort>,
    heard: Heard,
    mirror: BookMirror,
}

#[derive(Default)]
struct Heard {
    session: SessionName,
    last: u64,
    /// Messages of this session were given up.
    lost: bool,
}

struct Listener<'a> {
    heard: &'a mut Heard,
    mirror: &'a mut BookMirror,
    ledger: &'a Ledger,
    result: Checked,
}

impl Listener<'_> {
    fn check(&mut self, holds: bool, rule: &'static str, number: u64) {
        if !holds && self.result.is_ok() {
            let Heard { session, last, .. } = self.heard;
            self.result = Err((rule, format!("subscriber: {session} {number} after {last}")));
        }
    }
}

impl FeedListener for Listener<'_> {
    fn on_message(&mut self, number: u64, payload: &[u8], end_of_packet: bool) {
        self.check(number == self.heard.last + 1 || self.heard.lost, "numbers leave a gap", number);
        self.heard.last = number;
        if self.result.is_ok() {
            self.result = self.ledger.check_content(self.heard.session, number, payload);
        }
        let follows = self.heard.lost || self.mirror.apply(payload, end_of_packet, &mut ()).is_ok();
        self.check(follows, "a mirror cannot follow", number);
    }

    fn on_session(&mut self, session: SessionName) {
        self.check(session != self.heard.session, "a node is taken for another venue", 0);
        *self.heard = Heard { session, ..Heard::default() };
        self.mirror.clear();
    }

    fn on_lost(&mut self, from: u64, _: u64) {
        // Nobody repairs a day that is closed.
        self.check(self.ledger.feed() != Some(self.heard.session), "messages are given up", from);
        self.heard.lost = true;
    }

    fn on_end(&mut self, next: u64) {
        self.check(next == self.ledger.count(self.heard.session) + 1, "the feed ends early", next);
    }
}

impl Subscriber {
    pub(super) fn new(venue: &Config, network: &MemoryNetwork) -> Subscriber {
        let host = subscriber_host(0);
        let [a, b] = [GROUP_A, GROUP_B].map(|group| network.join(group, host).expect("a group"));
        let request = network.bind(SocketAddrV4::new(host, 6_000)).expect("a free port");
        let give_up_ns = 3_600 * SECOND;
        let options =
            FeedOptions { window_messages: 1 << 14, give_up_ns, ..FeedOptions::default() };
        let handler = FeedHandler::new(a, b, request, venue.repair_servers(), options);
        Subscriber { handler, heard: Heard::default(), mirror: BookMirror::new(0) }
    }

    /// Returns how much it did.
    pub(super) fn step(&mut self, now: Nanos, ledger: &Ledger) -> Checked<usize> {
        let (heard, mirror) = (&mut self.heard, &mut self.mirror);
        let mut listener = Listener { heard, mirror, ledger, result: Ok(()) };
        let done = self.handler.poll(now, &mut listener);
        listener.result.map(|()| done)
    }

    /// It has heard everything: its books are those of the ledger.
    pub(super) fn check_books(&self, ledger: &Ledger) -> Checked {
        let (own, logged) = (self.mirror.digest(), ledger.public().map(Public::digest));
        let rule = "a mirror is not the exchange's book";
        ensure!(self.heard.lost || Some(own) == logged, rule, "{own:x}, expected {logged:x?}");
        Ok(())
    }

    /// What it still waits for.
    pub(super) fn unfinished(&self, ledger: &Ledger) -> Option<String> {
        let Heard { session, last, .. } = self.heard;
        let all = ledger.feed().map(|feed| (feed, ledger.count(feed)));
        (all != Some((session, last)))
            .then(|| format!("the subscriber has {session} {last} of {all:?}"))
    }
}

/// The origin of the order with this id: every fifth order has one, as long as one can be.
pub(super) fn origin_of(id: &ClOrdId) -> Option<Origin> {
    let text = LongText::new(&format!("{id:*>64}")).expect("64 characters");
    id.text().ends_with(['0', '5']).then_some(Origin { client_id: text, key: text })
}
