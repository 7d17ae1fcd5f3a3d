//! What a session does with its protocol besides sending: polling, logging in and off, and asking for its state.

use std::net::SocketAddrV4;

use super::allowance::{Allowance, Pacer};
use super::config::BrokerConfig;
use super::event::ProtocolEvent;
use super::renewal::Renewal;
use super::state::{BrokerCounters, Logoff, Phase, Protocol, State};
use super::window::Slot;
use rialto_base::types::*;
use rialto_net::Port;

impl Protocol {
    /// Receives at most one burst of datagrams, then sends what is due. Returns the datagrams that were received and sent.
    pub(crate) fn poll(
        &mut self,
        now: Nanos,
        port: &mut impl Port,
        mut on_event: impl FnMut(ProtocolEvent),
    ) -> usize {
        let sent = self.counters.sent;
        let received =
            port.receive(|bytes, from| self.on_datagram(bytes, from, now, &mut on_event));
        self.counters.received += received as u64;
        self.on_time(now, port, &mut on_event);
        port.flush();
        received + (self.counters.sent - sent) as usize
    }

    /// Sends the messages that wait, without receiving.
    pub(crate) fn flush(&mut self, now: Nanos, port: &mut impl Port) {
        self.note_time(now);
        self.transmit(now, port);
        port.flush();
    }

    /// Logs off once everything is settled. If the binding is lost first, logs in and then off. Does nothing before the first
    /// login and while stopped.
    pub(crate) fn logoff(&mut self) {
        if self.name.is_none() || matches!(self.phase, Phase::Stopped) {
            return;
        }
        self.leaving = true;
        if let Phase::Bound(binding) = &mut self.phase
            && binding.logoff == Logoff::No
        {
            binding.logoff = Logoff::Wanted;
        }
    }

    /// A login that the program has asked for. Unlike a [`Renewal`], it ends that of another program.
    pub(crate) fn login(&mut self) {
        if !self.has_binding() {
            self.renewal = None;
        }
        self.resume();
    }

    /// Makes a login that was asked for a [`Renewal`], from its next attempt on.
    pub(crate) fn give_way_in_this_login(&mut self) {
        self.renewal.get_or_insert(Renewal::new(Protocol::dead_ns(self.config.dead_time_ms)));
    }

    /// Begins to log in, if it has stopped.
    pub(crate) fn resume(&mut self) {
        if matches!(self.phase, Phase::Stopped) {
            self.failures = 0;
            self.leaving = false;
            self.phase = Phase::Waiting { until: Nanos(0) };
        }
    }

    /// Sends nothing more, and takes no messages, until the next login.
    pub(crate) fn stop(&mut self) {
        self.phase = Phase::Stopped;
    }

    pub(crate) fn set_key(&mut self, key: [u8; 32]) {
        if let Phase::Login(attempt) = &self.phase {
            self.pending = attempt.pending().or(self.pending);
        }
        if std::mem::replace(&mut self.config.key, key) != key {
            self.pending = None;
        }
        if matches!(self.phase, Phase::Waiting { .. } | Phase::Login(_)) {
            (self.phase, self.failures) = (Phase::Waiting { until: Nanos(0) }, 0);
        }
    }

    pub(crate) fn give_way(&mut self) {
        self.gives_way = true;
    }

    pub(crate) fn assume_rate(&mut self, rate: (u32, u32)) {
        self.assumed_rate = Some(rate);
        self.pacer = self.pacer.or(self.assumed_pacer());
        self.pacer.iter_mut().for_each(|pacer| pacer.assume(rate));
    }

    /// With all tokens.
    pub(super) fn assumed_pacer(&self) -> Option<Pacer> {
        self.assumed_rate.map(|rate| Pacer::new(Pacer::assumed(rate), Nanos(0)))
    }

    /// Forgets the binding and all messages. Keeps the session's name, the counters, and what the next login's time must exceed.
    pub(crate) fn reset(&mut self) {
        let wanted = self.name.unwrap_or(self.config.wanted);
        *self = Protocol {
            assumed_rate: self.assumed_rate,
            pacer: self.assumed_pacer(),
            last_login_time: self.last_login_time,
            counters: self.counters,
            ..Protocol::new(BrokerConfig { wanted, ..self.config.clone() })
        };
    }

    pub(crate) fn note_waited(&mut self, ns: u64) {
        self.window.note_waited(ns);
    }

    /// True while the order or replace with this reference has no answer. O(unsettled messages).
    pub(crate) fn is_under_way(&self, urn: Urn) -> bool {
        self.window.find_urn(urn).is_some()
    }

    /// The messages without an answer whose reference is above `urn`, oldest first.
    pub(crate) fn under_way_after(&self, urn: Urn) -> impl Iterator<Item = &[u8]> {
        self.window.after_urn(urn).map(Slot::message)
    }

    /// True while it has a login, also during a logoff.
    pub(crate) fn has_binding(&self) -> bool {
        matches!(self.phase, Phase::Bound(_))
    }

    pub(crate) fn state(&self) -> State {
        match &self.phase {
            Phase::Stopped => State::Stopped,
            _ if self.leaving => State::LoggingOff,
            Phase::Waiting { .. } | Phase::Login(_) => State::LoggingIn,
            Phase::Bound(_) => State::Bound,
        }
    }

    pub(crate) fn is_bound(&self) -> bool {
        self.has_binding() && self.may_take(self.config.keep_unsettled)
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.has_binding() && self.reports.missing() == 0
    }

    pub(crate) fn free_for_cancels(&self) -> usize {
        self.window.free()
    }

    pub(crate) fn pacer(&self) -> Option<Pacer> {
        let mut pacer = self.pacer?;
        let unsent = self.window.cursor()..self.window.next();
        unsent.filter_map(|it| self.window.slot(it)).for_each(|slot| pacer.spend(slot.kind));
        Some(pacer)
    }

    pub(crate) fn unsent(&self) -> usize {
        (self.window.next() - self.window.cursor()) as usize
    }

    pub(crate) fn allowance(&self) -> Option<Allowance> {
        self.pacer.as_ref().and_then(Pacer::allowance)
    }

    pub(crate) fn unsettled(&self) -> usize {
        self.window.unsettled()
    }

    pub(crate) fn next_sequence(&self) -> u64 {
        self.window.next()
    }

    pub(crate) fn next_urn(&self) -> Option<Urn> {
        u32::try_from(self.next_urn).ok().map(Urn)
    }

    pub(crate) fn next_report(&self) -> u64 {
        self.reports.next()
    }

    pub(crate) fn session_name(&self) -> Option<SessionName> {
        self.name
    }

    pub(crate) fn config(&self) -> &BrokerConfig {
        &self.config
    }

    pub(crate) fn gateway(&self) -> SocketAddrV4 {
        self.address()
    }

    pub(crate) fn resend_after_ns(&self) -> u64 {
        self.round_trip.wait_ns()
    }

    pub(crate) fn counters(&self) -> BrokerCounters {
        self.counters
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Error;
    use crate::broker::login::Pending;
    use crate::broker::state::Binding;
    use crate::broker::{NewOrder, SettledBy, StartAt};
    use rialto_base::wire::mold::{END_OF_SESSION, Header, PacketBuilder};
    use rialto_base::wire::ouch::{Cancel, Request};
    use rialto_base::wire::session::{APPLIED_BYTES, Accepted, Applied, VERSION};
    use rialto_net::{MemoryNetwork, MemoryPort};
    use std::net::Ipv4Addr;

    const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_001);
    const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 1), 5_000);
    const NOW: Nanos = Nanos(1_735_810_200_000_000_000);

    fn name() -> SessionName {
        SessionName::new("ALFA01A001").unwrap()
    }

    /// A client that is logged in, its port, and the gateway's.
    fn bound(set: impl FnOnce(&mut BrokerConfig)) -> (Protocol, MemoryPort, MemoryPort) {
        let network = MemoryNetwork::new();
        let mut config = BrokerConfig::new(User::new("ALFA01").unwrap(), [1; 32], vec![GATEWAY]);
        set(&mut config);
        let gateway = network.bind(GATEWAY).unwrap();
        let mut client = Protocol::new(config);
        client.phase = Phase::Bound(Binding {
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
        (client, network.bind(CLIENT).unwrap(), gateway)
    }

    #[test]
    fn each_datagram_has_a_new_message_however_many_are_to_be_repeated() {
        let (mut client, mut port, mut gateway) = bound(|config| config.repeat_previous = u16::MAX);
        let symbol = Symbol::new("ALPH").unwrap();
        let order = NewOrder::limit(Side::Buy, symbol, Quantity(100), Price(10_0000));
        for _ in 0..40 {
            client.take(Request::from(&order)).unwrap();
            client.flush(NOW, &mut port);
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
        let (mut client, ..) = bound(|_| {});
        client.name = Some(name());
        client.take(Request::Query).unwrap();
        client.give_way();
        client.reset();
        assert_eq!((client.state(), client.unsettled()), (State::LoggingIn, 0));
        assert_eq!((client.config.wanted, client.gives_way), (name(), false));
    }

    #[test]
    fn no_more_is_under_way_than_the_gateway_takes() {
        let (mut client, mut port, _gateway) = bound(|config| config.window = 4_096);
        for _ in 0..3_000 {
            client.take(Request::Query).unwrap();
        }
        client.flush(NOW, &mut port);
        assert_eq!(client.window.cursor(), 1_025);
        client.settle(1_000, NOW);
        client.flush(NOW, &mut port);
        assert_eq!(client.window.cursor(), 2_025);
    }

    #[test]
    fn the_end_of_an_earlier_login_that_comes_late_does_not_end_the_day() {
        let (mut client, mut port, mut gateway) = bound(|_| {});
        for (sequence, is_over) in [(2, false), (3, true)] {
            let end = Header { session: name(), sequence, count: END_OF_SESSION };
            gateway.send(CLIENT, |out| end.write(out));
            gateway.flush();
            assert!(client.poll(NOW, &mut port, |_| {}) > 0);
            let Phase::Bound(binding) = &client.phase else { panic!("still bound") };
            assert_eq!(binding.ended.is_some(), is_over, "next report {sequence}");
        }
    }

    /// The first cancel took effect, and its report names the order alone.
    #[test]
    fn the_end_of_a_day_takes_no_message_back_before_k_tells_what_was_applied() {
        let (mut client, mut port, mut gateway) = bound(|_| {});
        client.reports.restart(3);
        for urn in [1, 2] {
            client.take_cancel(Cancel::new(Urn(urn), Quantity(0)).into()).unwrap();
        }
        client.flush(NOW, &mut port);
        let mut events = Vec::new();
        let end = Header { session: name(), sequence: 3, count: END_OF_SESSION };
        gateway.send(CLIENT, |out| end.write(out));
        gateway.flush();
        assert!(client.is_bound());
        client.poll(NOW, &mut port, |event| events.push(event));
        assert!(events.is_empty(), "{events:?}");
        assert!(!client.is_bound() && client.state() == State::Bound);
        assert!(
            matches!(client.take(Request::Query), Err(Error::NotReady(_))),
            "as `is_bound` says"
        );
        gateway.send(CLIENT, |out| {
            let mut packet = PacketBuilder::new(out, Token::new("00abcdefgh").unwrap(), 0);
            packet.push(APPLIED_BYTES, |block| {
                Applied { applied: 1, next_report: 3, epoch: 1 }.write(block);
            });
            packet.finish()
        });
        gateway.flush();
        client.poll(NOW.plus(1_000_000), &mut port, |event| events.push(event));
        let settled = events.iter().filter_map(|event| match event {
            ProtocolEvent::Settled(settled) => Some((settled.sequence, settled.by)),
            _ => None,
        });
        let expected = [(1, SettledBy::Applied), (2, SettledBy::Withdrawn)];
        assert_eq!(settled.collect::<Vec<_>>(), expected);
        assert_eq!(events.last(), Some(&ProtocolEvent::EndOfDay));
    }

    /// Yesterday's number without yesterday's name: today's first reports must not be passed over.
    #[test]
    fn a_stored_number_that_the_session_has_not_reached_starts_it_anew() {
        let (mut client, mut port, mut gateway) =
            bound(|config| config.start_at = StartAt::Report(500));
        let client_nonce = [5; 16];
        client.phase = Phase::Waiting { until: NOW.plus(1_000_000_000) };
        client.pending = Some(Pending { client_nonce, server_nonce: [6; 16], signed_at: NOW });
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
        client.poll(NOW, &mut port, |event| events.push(event));
        assert_eq!(events.first(), Some(&ProtocolEvent::SessionChanged));
        assert_eq!(client.next_report(), 1);
    }
}
