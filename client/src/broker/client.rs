//! The connection: verbs for the application, one `poll` that does everything else.
//!
//! Consumes datagrams of the gateways and the application's orders; produces datagrams and
//! [`BrokerEvent`]s. Has no thread and no clock: the caller polls with the time. Must not know
//! anything of the exchange's inside. Nothing is allocated per message.

use std::net::SocketAddrV4;
use std::os::fd::RawFd;

use super::allowance::{Allowance, Pacer};
use super::builder::{Order, encode_with};
use super::config::{BrokerConfig, ConfigErrors};
use super::event::BrokerEvent;
use super::order::{NewOrder, OrderFilter, ReplaceOrder, SendError, Sent, TimeInForce};
use super::renewal::Renewal;
use super::state::{BrokerCounters, Core, Logoff, Phase, State};
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Instructions};
use rialto_net::Port;

/// A broker's session with the exchange over one port.
#[derive(Debug)]
pub struct Broker<P> {
    port: P,
    core: Core,
}

impl<P: Port> Broker<P> {
    /// Checks the settings and allocates everything. Logging in begins with the first poll.
    pub fn new(config: BrokerConfig, port: P) -> Result<Broker<P>, ConfigErrors> {
        config.check()?;
        Ok(Broker { port, core: Core::new(config) })
    }

    /// Receives at most one burst of datagrams, tells `on_event` what happened, then sends what is
    /// due: login, messages, repeats, replay requests, heartbeats. Call it all the time, at the
    /// latest every millisecond; `now` must not run backwards and must be wall time within 5 s
    /// (logins carry it). `SystemClock` reads the wall clock only when it is made: after that was set
    /// forward, go on with `clock.ahead_by(..)`; after it was set back, with a new process. Returns
    /// datagrams received and sent, 0 = idle.
    pub fn poll(&mut self, now: Nanos, mut on_event: impl FnMut(BrokerEvent)) -> usize {
        self.poll_with_bytes(now, |event, _| on_event(event))
    }

    /// As [`Broker::poll`], and with each report comes its block as it was received; with every other
    /// event come no bytes. The block may say more than the report: `ouch::refused_replace` reads why the
    /// exchange refused a replace. The answers to a mass cancel and to a switch of order entry come as `UnknownReport`:
    /// `ouch::Response::decode` reads them. So do restated and broken: `ouch::Notice::decode`.
    pub fn poll_with_bytes(
        &mut self,
        now: Nanos,
        mut on_event: impl FnMut(BrokerEvent, &[u8]),
    ) -> usize {
        let core = &mut self.core;
        let sent = core.counters.sent;
        let received =
            self.port.receive(|bytes, from| core.on_datagram(bytes, from, now, &mut on_event));
        core.counters.received += received as u64;
        core.on_time(now, &mut self.port, &mut on_event);
        self.port.flush();
        received + (core.counters.sent - sent) as usize
    }

    /// Sends what was entered since the last poll or flush, packed into as few datagrams as it
    /// fits. `poll` does it too; this is for sending without receiving first.
    pub fn flush(&mut self, now: Nanos) {
        self.core.note_time(now);
        self.core.transmit(now, &mut self.port);
        self.port.flush();
    }

    /// Takes a new order of any kind; it leaves with the next `flush` or `poll`. Only the exchange checks it. O(1).
    #[inline]
    pub fn send(&mut self, order: &Order) -> Result<Sent, SendError> {
        self.core.take_with_urn(b'O', |urn, out| order.encode(urn, out))
    }

    /// As [`Broker::send`], for an order without instructions.
    pub fn enter(&mut self, order: &NewOrder) -> Result<Sent, SendError> {
        self.enter_with(order, Instructions::default(), None)
    }

    /// Takes a replace; it leaves with the next `flush` or `poll`. O(1).
    pub fn replace(&mut self, replace: &ReplaceOrder) -> Result<Sent, SendError> {
        self.replace_with(replace, Instructions::default(), None)
    }

    /// As [`Broker::enter`], for a program that sends orders for others: the exchange's logs and reports keep `origin`
    /// with the order. No report repeats it. A day that began before release 0.3 takes the order and drops its origin.
    pub fn enter_from(&mut self, order: &NewOrder, origin: &Origin) -> Result<Sent, SendError> {
        self.enter_with(order, Instructions::default(), Some(origin))
    }

    /// As [`Broker::enter`] or [`Broker::enter_from`], with instructions: post-only, self-match prevention, and the kinds of
    /// orders of `docs/rules.md`. A day that began before release 0.3, or that does not offer what is asked for, rejects
    /// the order. A stop at [`Price::MARKET`] waits for the day, although [`NewOrder::market`] says `Immediate`.
    pub fn enter_with(
        &mut self,
        order: &NewOrder,
        instructions: Instructions,
        origin: Option<&Origin>,
    ) -> Result<Sent, SendError> {
        let waits = instructions.stop.is_some() && order.price == Price::MARKET;
        let tif = if waits { TimeInForce::Day } else { order.tif };
        let order = Order::of_parts(NewOrder { tif, ..*order }, instructions);
        self.send(&origin.map_or(order, |origin| order.origin(*origin)))
    }

    /// As [`Broker::replace`] or [`Broker::replace_from`], for an order that was entered with `instructions`
    /// ([`OwnOrders::instructions`](super::OwnOrders::instructions) knows them). The new order keeps them all, and none can
    /// be changed. A hidden order, and one with `good_till`, need this verb: the others name another display or time in
    /// force, which makes the exchange cancel the order.
    pub fn replace_with(
        &mut self,
        replace: &ReplaceOrder,
        instructions: Instructions,
        origin: Option<&Origin>,
    ) -> Result<Sent, SendError> {
        self.core.take_with_urn(b'U', |urn, out| {
            encode_with(&replace.message(urn), instructions, origin, out)
        })
    }

    /// As [`Broker::replace_with`], but a replace that is refused leaves the old order as it is, and the answer is Rejected.
    /// A day that began before release 0.3 rejects every such replace.
    pub fn replace_or_keep(
        &mut self,
        replace: &ReplaceOrder,
        instructions: Instructions,
        origin: Option<&Origin>,
    ) -> Result<Sent, SendError> {
        self.core.take_with_urn(b'U', |urn, out| {
            let len = encode_with(&replace.message(urn), instructions, origin, out);
            ouch::put_keep(out, len)
        })
    }

    /// As [`Broker::replace`], with an origin as for [`Broker::enter_from`].
    pub fn replace_from(
        &mut self,
        replace: &ReplaceOrder,
        origin: &Origin,
    ) -> Result<Sent, SendError> {
        self.replace_with(replace, Instructions::default(), Some(origin))
    }

    /// Takes a cancel: afterwards at most `total` shares, all executed ones of the replace chain
    /// included, are or will be executed; 0 = cancel what is open. O(1).
    pub fn cancel(&mut self, urn: Urn, total: Quantity) -> Result<Sent, SendError> {
        let message = ouch::Inbound::Cancel(ouch::Cancel { urn, quantity: total });
        self.core.take(b'X', Urn(0), &message)
    }

    /// Takes a mass cancel of this session's resting orders. It uses a URN. The answer is a Canceled for each order and
    /// then an `ouch::Response`, or a Rejected. The exchange cancels many orders in steps, so `Settled` can come before the
    /// answer. On a day that began before release 0.3 it is settled as `NotApplied`. O(1).
    pub fn mass_cancel(&mut self, filter: &OrderFilter) -> Result<Sent, SendError> {
        self.core.take_with_urn(b'C', |urn, out| filter.message(urn).encode(out))
    }

    /// Makes the exchange reject new orders and replaces until [`Broker::enable_entry`] or the end of the day: those of
    /// `account` from all sessions, or with `None` all of this session. Resting orders stay, and cancels work. URN, answer
    /// and older days are as for [`Broker::mass_cancel`]. O(1).
    pub fn disable_entry(&mut self, account: Option<AccountName>) -> Result<Sent, SendError> {
        self.switch_entry(account, false)
    }

    /// Undoes [`Broker::disable_entry`] of the same `account`. O(1).
    pub fn enable_entry(&mut self, account: Option<AccountName>) -> Result<Sent, SendError> {
        self.switch_entry(account, true)
    }

    fn switch_entry(
        &mut self,
        account: Option<AccountName>,
        enable: bool,
    ) -> Result<Sent, SendError> {
        let firm = account.unwrap_or(AccountName::BLANK);
        self.core.take_with_urn(if enable { b'E' } else { b'D' }, |urn, out| {
            ouch::Request::SwitchEntry(ouch::SwitchEntry { urn, firm, enable }).encode(out)
        })
    }

    /// For a program that reads the event log: the exchange has applied all messages up to `sequence`. They are not
    /// repeated any more, as after a K. Their `Settled` still comes with the next K. O(1).
    pub fn note_applied(&mut self, sequence: u64, now: Nanos) {
        self.core.settle(sequence, now);
    }

    /// Asks for the next URN; answered by a `QueryResponse` report. O(1).
    pub fn query(&mut self) -> Result<Sent, SendError> {
        self.core.take(b'Q', Urn(0), &ouch::Inbound::Query)
    }

    /// Takes an OUCH message as it is, of 1 to [`FORWARD_BYTES_MAX`](super::FORWARD_BYTES_MAX) bytes: for a gateway. Only the
    /// exchange checks it. The caller chooses the URN; [`Broker::next_urn`] moves above it. `Sent` and `Settled` have URN 0,
    /// and the message is settled like a cancel: when the exchange says that it has applied it. O(length).
    ///
    /// # Panics
    /// When `message` is empty or too long.
    pub fn forward(&mut self, message: &[u8]) -> Result<Sent, SendError> {
        self.core.forward(message)
    }

    /// Logs off once everything sent is settled; `LoggedOff` follows. Orders stay in the book
    /// unless cancel on disconnect was granted. When the binding is lost first, logs in and then off.
    /// Does nothing before the first login and while stopped.
    pub fn logoff(&mut self) {
        if self.core.name.is_none() || matches!(self.core.phase, Phase::Stopped) {
            return;
        }
        self.core.leaving = true;
        if let Phase::Bound(binding) = &mut self.core.phase
            && binding.logoff == Logoff::No
        {
            binding.logoff = Logoff::Wanted;
        }
    }

    /// Starts logging in again after `Displaced`, `LoggedOff` or `EndOfDay`. Does nothing while bound. A login that is under
    /// way goes on, and [`Broker::give_way_after_loss`] no longer applies to it.
    pub fn login(&mut self) {
        if !self.has_binding() {
            self.core.renewal = None;
        }
        self.login_by_itself();
    }

    /// Lets [`Broker::give_way_after_loss`] apply to a login that was asked for, from its next attempt on.
    pub(crate) fn give_way_in_this_login(&mut self) {
        let dead_ns = Core::dead_ns(self.core.config.dead_time_ms);
        self.core.renewal.get_or_insert(Renewal::new(dead_ns));
    }

    /// [`Broker::login`] that no program has asked for, so [`Broker::give_way_after_loss`] applies to it.
    pub(crate) fn login_by_itself(&mut self) {
        if matches!(self.core.phase, Phase::Stopped) {
            self.core.failures = 0;
            self.core.leaving = false;
            self.core.phase = Phase::Waiting { until: Nanos(0) };
        }
    }

    /// Signs logins with `key` from now on: call it when an operator has replaced the key. A login that is under way, or
    /// waits after a refusal, begins again at the next poll. A binding stays, and so do all numbers.
    pub fn set_key(&mut self, key: [u8; 32]) {
        let core = &mut self.core;
        if let Phase::Login(attempt) = &core.phase {
            core.pending = attempt.pending().or(core.pending);
        }
        if std::mem::replace(&mut core.config.key, key) != key {
            core.pending = None;
        }
        if matches!(core.phase, Phase::Waiting { .. } | Phase::Login(_)) {
            (core.phase, core.failures) = (Phase::Waiting { until: Nanos(0) }, 0);
        }
    }

    /// From the next login on: while another program is logged in as this user, the exchange refuses with
    /// `BoundElsewhere` instead of ending that program's connection. For who only looks; a program that trades
    /// would wait for its own lost connection, too, until that is dead.
    pub fn give_way(&mut self) {
        self.core.gives_way = true;
    }

    /// From the next login on: when the connection is lost, the login that renews it does not end that of another program.
    /// If it finds one, `Disconnected(Displaced)` follows a second after the session timeout. Without this call, an engine
    /// that wakes from a long pause throws its standby out. [`Broker::reset`] keeps the setting.
    pub fn give_way_after_loss(&mut self) {
        self.core.gives_way_after_loss = true;
    }

    /// From now on, a login that is refused with `NoSession` or `NotAuthorised` has the effect of
    /// `keep_unsettled = false`, up to and including the next login that is accepted. The venue refuses a blocked firm and
    /// a replaced key in this way, perhaps for hours. Without this call, orders that waited meanwhile enter the market
    /// afterwards. [`Broker::reset`] keeps the setting.
    pub fn withdraw_after_refusal(&mut self) {
        self.core.withdraws_after_refusal = true;
    }

    /// Forgets the binding, all messages and [`Broker::give_way`], as a restart of the program does, and sends nothing.
    /// No event follows for these messages: they may still be applied, until any program logs in as this user. The next
    /// poll begins a login, which gives `SessionChanged` if the session's name has changed. Allocates.
    pub fn reset(&mut self) {
        let wanted = self.core.name.unwrap_or(self.core.config.wanted);
        let (last_login_time, counters) = (self.core.last_login_time, self.core.counters);
        let withdraws_after_refusal = self.core.withdraws_after_refusal;
        let gives_way_after_loss = self.core.gives_way_after_loss;
        let ignores_allowance = self.core.ignores_allowance;
        self.core = Core::new(BrokerConfig { wanted, ..self.core.config.clone() });
        self.core.ignores_allowance = ignores_allowance;
        self.core.gives_way_after_loss = gives_way_after_loss;
        self.core.withdraws_after_refusal = withdraws_after_refusal;
        (self.core.last_login_time, self.core.counters) = (last_login_time, counters);
    }

    /// Sends nothing more, and takes no messages, until [`Broker::login`].
    pub(crate) fn stop(&mut self) {
        self.core.phase = Phase::Stopped;
    }

    /// True while the order or replace with this reference has no answer. O(unsettled messages).
    pub(crate) fn is_under_way(&self, urn: Urn) -> bool {
        self.core.window.find_urn(urn).is_some()
    }

    /// True while it has a login, also during a logoff.
    pub(crate) fn has_binding(&self) -> bool {
        matches!(self.core.phase, Phase::Bound(_))
    }

    /// What the connection is doing.
    pub fn state(&self) -> State {
        match &self.core.phase {
            Phase::Stopped => State::Stopped,
            _ if self.core.leaving => State::LoggingOff,
            Phase::Waiting { .. } | Phase::Login(_) => State::LoggingIn,
            Phase::Bound(_) => State::Bound,
        }
    }

    /// True while messages are taken and go out at once: not any more from the end of the day on, while its last
    /// reports still come ([`State::Bound`] until `EndOfDay`).
    pub fn is_bound(&self) -> bool {
        matches!(self.core.phase, Phase::Bound(_)) && self.core.may_take()
    }

    /// True when every report known to exist was delivered, at least all of before the login: after a
    /// start with `Rebuild`, own orders are whole.
    pub fn is_caught_up(&self) -> bool {
        matches!(self.core.phase, Phase::Bound(_)) && self.core.reports.missing() == 0
    }

    /// Messages of any kind that may be taken before `WindowFull`: what window and allowance leave, as of the last poll or flush.
    pub fn free(&self) -> usize {
        self.core.free_for_orders()
    }

    /// The same for messages other than new orders and replaces. Beyond twice the session's rate they wait in the window.
    pub fn free_for_cancels(&self) -> usize {
        self.core.window.free()
    }

    /// Messages of any kind that may leave at once, for a program that has called [`Broker::ignore_allowance`]. The venue would drop
    /// further ones. `None` without an allowance. O(1).
    pub fn free_at_once(&self) -> Option<usize> {
        let free = self.core.pacer.as_ref()?.messages_at_once();
        Some(usize::try_from(free).unwrap_or(usize::MAX))
    }

    /// What the venue lets this session send. `None`: it does not tell, because it has no `gateway.wait_max_ms` or is older than 0.6.
    pub fn allowance(&self) -> Option<Allowance> {
        self.core.pacer.as_ref().map(Pacer::allowance)
    }

    /// From now on no message is refused or delayed for the allowance: for a gateway that asks [`Broker::free`] itself. The venue
    /// rejects orders beyond it, and those that are too old. [`Broker::reset`] keeps the setting.
    pub fn ignore_allowance(&mut self) {
        self.core.ignores_allowance = true;
    }

    /// For a gateway: the message that was just taken had waited for `ns` before. Call it before the next poll or flush. O(1).
    pub fn note_waited(&mut self, ns: u64) {
        self.core.window.note_waited(ns);
    }

    /// Brings [`Broker::free`] up to `now`, without receiving or sending.
    pub fn note_time(&mut self, now: Nanos) {
        self.core.note_time(now);
    }

    /// Messages not known to be applied.
    pub fn unsettled(&self) -> usize {
        self.core.window.unsettled()
    }

    /// Client sequence of the next message.
    pub fn next_sequence(&self) -> u64 {
        self.core.window.next()
    }

    /// URN of the next order or replace; `None` when used up.
    pub fn next_urn(&self) -> Option<Urn> {
        u32::try_from(self.core.next_urn).ok().map(Urn)
    }

    /// Number of the next report to be delivered: what to persist for `StartAt::Report`.
    pub fn next_report(&self) -> u64 {
        self.core.reports.next()
    }

    /// Downstream name of the last login, to be persisted with it.
    pub fn session_name(&self) -> Option<SessionName> {
        self.core.name
    }

    /// The session timeout, if the exchange cancels the open orders after it.
    pub(crate) fn cancels_after_ns(&self) -> Option<u64> {
        let config = &self.core.config;
        config.cancel_on_disconnect.then(|| Core::dead_ns(config.dead_time_ms.min(15_000)))
    }

    /// The gateways of its settings.
    pub(crate) fn gateways(&self) -> &[SocketAddrV4] {
        &self.core.config.gateways
    }

    /// Gateway in use: in a cluster the leader, unless the library is looking for it.
    pub fn gateway(&self) -> SocketAddrV4 {
        self.core.address()
    }

    /// How long an unsettled message is waited for before it is repeated, ns: follows the round trips
    /// (see [`BrokerConfig::resend_after_ns`]).
    pub fn resend_after_ns(&self) -> u64 {
        self.core.round_trip.wait_ns()
    }

    /// Counts since construction.
    pub fn counters(&self) -> BrokerCounters {
        self.core.counters
    }

    /// The port, for its own counters.
    pub fn port(&self) -> &P {
        &self.port
    }

    /// Descriptor to wait on between polls.
    pub fn poll_fd(&self) -> Option<RawFd> {
        self.port.poll_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::login::Pending;
    use crate::broker::state::Binding;
    use crate::broker::{SettledBy, StartAt};
    use rialto_base::wire::mold::{END_OF_SESSION, Header, PacketBuilder};
    use rialto_base::wire::session::{APPLIED_BYTES, Accepted, Applied, VERSION};
    use rialto_net::{MemoryNetwork, MemoryPort};
    use std::net::Ipv4Addr;

    const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_001);
    const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 1), 5_000);
    const NOW: Nanos = Nanos(1_735_810_200_000_000_000);

    fn name() -> SessionName {
        SessionName::new("ALFA01A001").unwrap()
    }

    /// A broker that is logged in, and the gateway's port.
    fn bound(set: impl FnOnce(&mut BrokerConfig)) -> (Broker<MemoryPort>, MemoryPort) {
        let network = MemoryNetwork::new();
        let mut config = BrokerConfig::new(User::new("ALFA01").unwrap(), [1; 32], vec![GATEWAY]);
        set(&mut config);
        let gateway = network.bind(GATEWAY).unwrap();
        let mut broker = Broker::new(config, network.bind(CLIENT).unwrap()).unwrap();
        broker.core.phase = Phase::Bound(Binding {
            name: name(),
            token: Token::new("00abcdefgh").unwrap(),
            keys: None,
            client_nonce: [5; 16],
            next_report: 2,
            dead_ns: 5_000_000_000,
            last_heard: NOW,
            last_sign: NOW,
            quiet_step: 2,
            doubt: None,
            probed: false,
            logoff: Logoff::No,
            ended: None,
            applied_told: 0,
        });
        (broker, gateway)
    }

    #[test]
    fn each_datagram_has_a_new_message_however_many_are_to_be_repeated() {
        let (mut broker, mut gateway) = bound(|config| config.repeat_previous = u16::MAX);
        let symbol = Symbol::new("ALPH").unwrap();
        let order = NewOrder::limit(Side::Buy, symbol, Quantity(100), Price(10_0000));
        for _ in 0..40 {
            broker.enter(&order).unwrap();
            broker.flush(NOW);
        }
        let mut last = Vec::new();
        gateway.receive(|bytes, _| {
            let header = Header::read(bytes).unwrap();
            last.push(header.sequence + u64::from(header.count) - 1);
        });
        assert_eq!(last, (1..=40).collect::<Vec<u64>>());
    }

    #[test]
    fn a_reset_keeps_only_the_name_of_the_session() {
        let (mut broker, _gateway) = bound(|_| {});
        broker.core.name = Some(name());
        broker.query().unwrap();
        broker.give_way();
        broker.withdraw_after_refusal();
        broker.reset();
        assert!(broker.core.withdraws_after_refusal);
        assert_eq!((broker.state(), broker.unsettled()), (State::LoggingIn, 0));
        assert_eq!((broker.core.config.wanted, broker.core.gives_way), (name(), false));
    }

    #[test]
    fn no_more_is_under_way_than_the_gateway_takes() {
        let (mut broker, _gateway) = bound(|config| config.window = 4_096);
        for _ in 0..3_000 {
            broker.query().unwrap();
        }
        broker.flush(NOW);
        assert_eq!(broker.core.window.cursor(), 1_025);
        broker.core.settle(1_000, NOW);
        broker.flush(NOW);
        assert_eq!(broker.core.window.cursor(), 2_025);
    }

    #[test]
    fn the_end_of_an_earlier_login_that_comes_late_does_not_end_the_day() {
        let (mut broker, mut gateway) = bound(|_| {});
        for (sequence, is_over) in [(2, false), (3, true)] {
            let end = Header { session: name(), sequence, count: END_OF_SESSION };
            gateway.send(CLIENT, |out| end.write(out));
            gateway.flush();
            assert!(broker.poll(NOW, |_| {}) > 0);
            let Phase::Bound(binding) = &broker.core.phase else { panic!("still bound") };
            assert_eq!(binding.ended.is_some(), is_over, "next report {sequence}");
        }
    }

    /// The first cancel took effect, and its report names the order alone.
    #[test]
    fn the_end_of_a_day_takes_no_message_back_before_k_tells_what_was_applied() {
        let (mut broker, mut gateway) = bound(|_| {});
        broker.core.reports.restart(3);
        for urn in [1, 2] {
            broker.cancel(Urn(urn), Quantity(0)).unwrap();
        }
        broker.flush(NOW);
        let mut events = Vec::new();
        let end = Header { session: name(), sequence: 3, count: END_OF_SESSION };
        gateway.send(CLIENT, |out| end.write(out));
        gateway.flush();
        assert!(broker.is_bound());
        broker.poll(NOW, |event| events.push(event));
        assert!(events.is_empty(), "{events:?}");
        assert!(!broker.is_bound() && broker.state() == State::Bound);
        assert_eq!(broker.query(), Err(SendError::NotLoggedIn), "as `is_bound` says");
        gateway.send(CLIENT, |out| {
            let mut packet = PacketBuilder::new(out, Token::new("00abcdefgh").unwrap(), 0);
            packet.push(APPLIED_BYTES, |block| {
                Applied { applied: 1, next_report: 3, epoch: 1 }.write(block);
            });
            packet.finish()
        });
        gateway.flush();
        broker.poll(NOW.plus(1_000_000), |event| events.push(event));
        let settled = events.iter().filter_map(|event| match event {
            BrokerEvent::Settled(settled) => Some((settled.sequence, settled.by)),
            _ => None,
        });
        let expected = [(1, SettledBy::Applied), (2, SettledBy::Withdrawn)];
        assert_eq!(settled.collect::<Vec<_>>(), expected);
        assert_eq!(events.last(), Some(&BrokerEvent::EndOfDay));
    }

    /// Yesterday's number without yesterday's name: today's first reports must not be passed over.
    #[test]
    fn a_stored_number_that_the_session_has_not_reached_starts_it_anew() {
        let (mut broker, mut gateway) = bound(|config| config.start_at = StartAt::Report(500));
        let client_nonce = [5; 16];
        broker.core.phase = Phase::Waiting { until: NOW.plus(1_000_000_000) };
        broker.core.pending = Some(Pending { client_nonce, server_nonce: [6; 16], signed_at: NOW });
        let token = Token::new("00abcdefgh").unwrap();
        let accepted = Accepted {
            version: VERSION,
            flags: 0,
            token,
            downstream: name(),
            next_report: 9,
            applied: 0,
            next_urn: 1,
            dead_time_ms: 5_000,
            epoch: 1,
            generation: 1,
            client_nonce,
            hmac: [0; 32],
        };
        gateway.send(CLIENT, |out| {
            let mut packet = PacketBuilder::new(out, token, 0);
            packet.push_bytes(&accepted.signed(&[1; 32]));
            packet.finish()
        });
        gateway.flush();
        let mut events = Vec::new();
        broker.poll(NOW, |event| events.push(event));
        let changed = BrokerEvent::SessionChanged { old: SessionName::BLANK, new: name() };
        assert_eq!(events.first(), Some(&changed));
        assert_eq!(broker.next_report(), 1);
    }
}
