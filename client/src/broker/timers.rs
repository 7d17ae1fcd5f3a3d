//! What is due: logins, messages and their repeats, replay requests, heartbeats, logoff, death.
//!
//! Source: SESSION 13 (repeats), 14 (logoff), 15 (replay), 17 (dead time).

use std::ops::Range;

use super::event::{Gone, ProtocolEvent};
use super::gateways::REPEATS_PER_GATEWAY;
use super::login::{Attempt, Step};
use super::state::{Binding, Logoff, Phase, Protocol};
use super::window::Keeps;
use rialto_base::types::*;
use rialto_base::wire::mold::{
    END_OF_SESSION, HEADER_BYTES, HEARTBEAT, Header, PAYLOAD_BYTES_MAX, PacketBuilder,
};
use rialto_base::wire::session::{self, PACKET_TAG_BYTES};
use rialto_net::Port;

/// Repeats of one datagram after which each further one waits twice as long.
const PATIENT_AFTER: u32 = 2 * REPEATS_PER_GATEWAY;
/// Longest of these waits where the list has several addresses, unless round trips are longer. If a new leader's K is
/// lost, three addresses are tried in 360 ms, well within the shortest session timeout.
const SEARCH_WAIT_NS: u64 = 40_000_000;
/// Longest pause between datagrams that the exchange takes for signs of life (SESSION 17).
const HEARTBEAT_NS_MAX: u64 = 1_000_000_000;
/// Messages sent and not known to be applied, at most: the gateway drops datagrams beyond so many (SESSION 18),
/// and later ones would overtake them. The others wait in the window.
const UNDER_WAY_MAX: u64 = 1_024;
/// Messages that a new leader gets without a wait for its answer: the default burst of a session's rate (SESSION 18).
/// A gateway drops datagrams far above that, and later ones would overtake them.
const REPEAT_ALL_MAX: u64 = 500;
/// An unanswered logoff is repeated after this.
const LOGOFF_NS: u64 = 20_000_000;

impl Protocol {
    /// Everything that time brings.
    pub fn on_time(
        &mut self,
        now: Nanos,
        port: &mut impl Port,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        self.note_time(now);
        match &self.phase {
            Phase::Stopped => return,
            Phase::Waiting { until } => {
                if now < *until {
                    return;
                }
                let next_report = if self.name.is_some() { self.reports.next() } else { 0 };
                let nonce = match self.pending {
                    Some(pending) => pending.client_nonce,
                    None => self.entropy.nonce(),
                };
                let attempt = Attempt::new(&self.config, nonce, next_report).after(self.pending);
                let bit = 1 << (self.gateway % 64);
                let attempt = attempt.patient(self.far & bit != 0);
                self.unanswered &= !bit;
                let gives_way = self.renewal.map_or(self.gives_way, |own| own.gives_way(now));
                self.phase = Phase::Login(match gives_way {
                    true => attempt.giving_way(),
                    false => attempt,
                });
            }
            Phase::Login(_) | Phase::Bound(_) => {}
        }
        match self.phase {
            Phase::Login(_) => self.drive_login(now, port),
            Phase::Bound(_) => self.drive_bound(now, port, on_event),
            Phase::Stopped | Phase::Waiting { .. } => {}
        }
    }

    /// Tokens come back, and the age of new messages begins.
    #[inline]
    pub(crate) fn note_time(&mut self, now: Nanos) {
        self.window.note_time(now);
        self.pacer.iter_mut().for_each(|pacer| pacer.pass(now));
    }

    /// True if the allowance lets the message `sequence` leave now. One that has left before needs no token.
    fn lets_go(&self, sequence: u64) -> bool {
        let Some(pacer) = &self.pacer else { return true };
        sequence < self.window.cursor()
            || self.window.slot(sequence).is_some_and(|slot| pacer.lets_go(slot.kind))
            || sequence < self.excess_until && pacer.lets_excess_go()
    }

    fn drive_login(&mut self, now: Nanos, port: &mut impl Port) {
        let gateway = self.address();
        let Phase::Login(attempt) = &mut self.phase else { return };
        let signed_at = self.last_login_time;
        let step = attempt.step(now, &self.config.key, gateway, &mut self.last_login_time);
        if self.last_login_time != signed_at {
            self.signed_logins = self.signed_logins.saturating_add(1);
        }
        match step {
            Step::Wait => {}
            Step::Send => {
                let block = *attempt.block();
                self.counters.sent += 1;
                port.send(gateway, |out| {
                    let mut packet = PacketBuilder::new(out, SessionName::BLANK, 0);
                    packet.push_bytes(&block);
                    packet.finish()
                });
            }
            Step::GiveUp => {
                // It may be committed yet: another nonce would displace it, and be displaced in turn.
                self.pending = attempt.pending().or(self.pending);
                let bit = 1 << (self.gateway % 64);
                if attempt.pending().is_none() {
                    (self.unanswered, self.far) = (self.unanswered | bit, self.far & !bit);
                }
                self.pass_over(now);
            }
        }
    }

    fn drive_bound(
        &mut self,
        now: Nanos,
        port: &mut impl Port,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        self.conclude_applied(now, on_event);
        if let Some(gone) = self.doubt(now, port) {
            self.disconnect(gone, now, on_event);
            return;
        }
        let Phase::Bound(binding) = &self.phase else { return };
        let (dead_ns, ended) = (binding.dead_ns, binding.ended);
        let quiet = now.since(binding.last_heard);
        // No report names a cancel, whatever that did: K tells whether it was applied, and comes with each end.
        let settled = self.window.unsettled() == 0 || binding.applied_told >= self.reports.next();
        let complete = self.reports.missing() == 0 && settled;
        if let Some(since) = ended
            && (complete || now.since(since) > dead_ns)
        {
            self.phase = Phase::Stopped;
            // What K settled and no report concluded shows, too, that reports are missing: then nothing
            // can be said of any message.
            if complete && self.window.all_concluded() {
                self.withdraw(Keeps::Nothing, now, on_event);
            } else {
                self.give_up_all(now, on_event);
            }
            on_event(ProtocolEvent::EndOfDay);
            return;
        }
        let has_overslept = self.renewal.as_mut().is_some_and(|renewal| renewal.has_overslept(now));
        if quiet > dead_ns || (has_overslept && ended.is_none()) {
            self.disconnect(Gone::Silence, now, on_event);
            return;
        }
        self.leave_quiet_gateway(quiet, now, port);
        self.request_replay(quiet, now, port);
        if ended.is_none() {
            self.transmit(now, port);
            self.drive_logoff(now, port);
        }
        let Phase::Bound(binding) = &self.phase else { return };
        if now.since(binding.last_sign) >= (dead_ns / 5).min(HEARTBEAT_NS_MAX) {
            self.send_head(self.window.cursor(), HEARTBEAT, now, port);
        }
    }

    /// Answers a refusal that anybody may have sent: asks for a report the exchange must have,
    /// and believes the refusal when nothing at all comes back. Returns what to believe.
    fn doubt(&mut self, now: Nanos, port: &mut impl Port) -> Option<Gone> {
        let Phase::Bound(binding) = &mut self.phase else { return None };
        let (until, gone) = binding.doubt?;
        if now >= until {
            return Some(gone);
        }
        if !binding.probed {
            binding.probed = true;
            let last = self.reports.next().saturating_sub(1).max(1);
            self.send_request(last, 1, port);
        }
        None
    }

    /// From two fifths of the dead time on, each further fifth of silence tries the next address:
    /// the exchange may live while a gateway does not.
    fn leave_quiet_gateway(&mut self, quiet: u64, now: Nanos, port: &mut impl Port) {
        let Phase::Bound(binding) = &mut self.phase else { return };
        if quiet >= binding.quiet_step * (binding.dead_ns / 5) {
            binding.quiet_step += 1;
            self.next_gateway_in_order(now);
            self.send_head(self.window.cursor(), HEARTBEAT, now, port);
        }
    }

    fn request_replay(&mut self, quiet: u64, now: Nanos, port: &mut impl Port) {
        if let Some((first, count)) = self.reports.request(now) {
            let tries = self.reports.tries();
            // A gateway that answers orders meanwhile is the right one: old reports can take long.
            if tries > 1 && tries % REPEATS_PER_GATEWAY == 1 && quiet >= self.round_trip.wait_ns() {
                self.next_gateway_in_order(now);
            }
            self.send_request(first, count, port);
        }
    }

    /// A request shows the downstream name, not the token: the exchange takes it for no sign of life, so
    /// heartbeats go on beside it.
    fn send_request(&mut self, first: u64, count: u16, port: &mut impl Port) {
        self.counters.replay_requests += 1;
        let Phase::Bound(binding) = &self.phase else { return };
        let header = Header { session: binding.name, sequence: first, count };
        self.send_sealed(port, |out| header.write(out));
    }

    /// Heartbeat or logoff.
    fn send_head(&mut self, sequence: u64, count: u16, now: Nanos, port: &mut impl Port) {
        let Phase::Bound(binding) = &mut self.phase else { return };
        binding.last_sign = now;
        let header = Header { session: binding.token, sequence, count };
        self.send_sealed(port, |out| header.write(out));
    }

    /// Sends one datagram of the binding, with its MAC if one was agreed.
    fn send_sealed(&mut self, port: &mut impl Port, fill: impl FnOnce(&mut [u8]) -> usize) {
        let gateway = self.address();
        let Phase::Bound(binding) = &self.phase else { return };
        self.counters.sent += 1;
        port.send(gateway, |out| {
            let len = fill(out);
            seal(binding, out, len)
        });
    }

    fn drive_logoff(&mut self, now: Nanos, port: &mut impl Port) {
        let Phase::Bound(binding) = &mut self.phase else { return };
        let due = match binding.logoff {
            Logoff::No => false,
            Logoff::Wanted => self.window.unsettled() == 0 && self.reports.missing() == 0,
            Logoff::Sent(at) => now.since(at) >= LOGOFF_NS,
        };
        if due {
            if std::mem::replace(&mut binding.logoff, Logoff::Sent(now)) != Logoff::Wanted {
                self.count_unanswered();
            }
            self.send_head(self.window.next(), END_OF_SESSION, now, port);
        }
    }

    /// Sends new messages, and repeats unsettled ones whose time has come.
    ///
    /// New messages go out in order, as many to a datagram as fit. When the oldest one stays
    /// unsettled for too long, new ones wait and one datagram at a time is repeated from the
    /// oldest on: the exchange never applies a number below one it has applied, so whatever
    /// overtakes an unsettled message kills it.
    pub fn transmit(&mut self, now: Nanos, port: &mut impl Port) {
        let Phase::Bound(binding) = &self.phase else { return };
        if binding.ended.is_some() {
            return;
        }
        if self.repeat_all {
            self.send_unsettled(now, port);
        }
        let settled = self.window.settled();
        if settled < self.recover_until {
            let timed_out = now.since(self.chunk.1) >= self.chunk_wait_ns;
            if !self.lets_go(settled) {
                // It waits for a token, and not for an answer.
            } else if settled >= self.chunk.0 {
                self.chunk_wait_ns = self.round_trip.wait_ns();
                self.chunk_repeats = 0;
                self.send_chunk(now, port);
            } else if timed_out {
                self.chunk_repeats += 1;
                if self.chunk_repeats > PATIENT_AFTER {
                    // Answers take longer than ever before (a slow disk): ask less and less often.
                    let mut most = self.config.resend_max_ns.max(self.config.resend_after_ns);
                    if self.config.gateways.len() > 1 {
                        most = most.min(SEARCH_WAIT_NS.max(self.round_trip.wait_ns()));
                    }
                    self.chunk_wait_ns = (2 * self.chunk_wait_ns).min(most);
                }
                self.count_repeat();
                self.send_chunk(now, port);
            }
            return;
        }
        let cursor = self.window.cursor();
        let wait_ns = self.round_trip.wait_ns();
        if settled < cursor
            && let Some(oldest) = self.window.slot(settled)
            && now.since(oldest.last_sent) >= wait_ns
        {
            self.recover_until = cursor;
            self.chunk_wait_ns = wait_ns;
            self.chunk_repeats = 0;
            self.round_trip.ran_out();
            self.count_repeat();
            self.send_chunk(now, port);
            return;
        }
        while self.window.cursor() < self.window.next().min(settled + UNDER_WAY_MAX)
            && self.lets_go(self.window.cursor())
        {
            let room = PAYLOAD_BYTES_MAX - HEADER_BYTES;
            let first = self.window.first_with_cursor(self.config.repeat_previous, room);
            self.send_messages(first..settled + UNDER_WAY_MAX, false, now, port);
        }
    }

    /// Gives the leader the unsettled messages, from the oldest on. If they are too many for that, the others follow as
    /// a careful repetition.
    #[cold]
    fn send_unsettled(&mut self, now: Nanos, port: &mut impl Port) {
        self.repeat_all = false;
        let (mut first, next) = (self.window.settled(), self.window.next());
        let limit = next.min(first + REPEAT_ALL_MAX);
        while first < limit {
            self.counters.repeats += u64::from(first < self.window.cursor());
            match self.send_messages(first..limit, true, now, port) {
                end if end > first => first = end,
                _ => break, // the port has no room, or the allowance
            }
        }
        self.repeat_carefully(if first < next { next } else { 0 }, now);
        self.chunk.0 = first;
    }

    /// Messages below `until` leave one datagram at a time, the first one at once.
    pub fn repeat_carefully(&mut self, until: u64, now: Nanos) {
        self.recover_until = until;
        self.chunk = (self.window.settled(), now);
        self.chunk_wait_ns = self.round_trip.wait_ns();
        self.chunk_repeats = 0;
    }

    /// One datagram of a careful repetition, from the oldest unsettled message on.
    fn send_chunk(&mut self, now: Nanos, port: &mut impl Port) {
        let settled = self.window.settled();
        let end = self.send_messages(settled..settled + UNDER_WAY_MAX, true, now, port);
        self.chunk = (end, now);
    }

    fn count_repeat(&mut self) {
        self.counters.repeats += 1;
        self.count_unanswered();
    }

    /// One datagram with as many messages of `numbers` as fit; returns the number after them.
    /// `repeat`: what was sent before was waited for in vain.
    fn send_messages(
        &mut self,
        numbers: Range<u64>,
        repeat: bool,
        now: Nanos,
        port: &mut impl Port,
    ) -> u64 {
        let Range { start: first, end: most } = numbers;
        let gateway = self.address();
        let Phase::Bound(binding) = &mut self.phase else { return first };
        let (window, pacer, excess_until) = (&mut self.window, &mut self.pacer, &self.excess_until);
        let mut end = first;
        port.send(gateway, |out| {
            let mut packet = PacketBuilder::new(&mut *out, binding.token, first);
            while end < most.min(window.next()) {
                if let Some(pacer) = pacer {
                    window.mark_if_older(end, Nanos(now.0.saturating_sub(pacer.age_max_ns())));
                }
                let Some(slot) = window.slot(end) else { break };
                let pacer = pacer.as_mut().filter(|_| end >= window.cursor());
                let waits = pacer.as_ref().is_some_and(|pacer| {
                    !(pacer.lets_go(slot.kind) || end < *excess_until && pacer.lets_excess_go())
                });
                if waits || !packet.push_bytes(slot.message()) {
                    break;
                }
                pacer.into_iter().for_each(|pacer| pacer.spend(slot.kind));
                end += 1;
            }
            let len = if packet.is_empty() { 0 } else { packet.finish() };
            if len == 0 { 0 } else { seal(binding, out, len) }
        });
        if end > first {
            binding.last_sign = now;
            self.counters.sent += 1;
            for sequence in first..end {
                self.window.transmitted(sequence, repeat, now);
            }
        }
        end
    }
}

/// Appends the packet MAC, if one was agreed.
fn seal(binding: &Binding, out: &mut [u8], len: usize) -> usize {
    debug_assert!(len <= PAYLOAD_BYTES_MAX && len + PACKET_TAG_BYTES <= out.len());
    match &binding.keys {
        Some(keys) => session::seal_packet(&keys.client, out, len),
        None => len,
    }
}
