//! What arrives: every byte of it may be forged, doubled, late or broken.
//!
//! A datagram counts only when it comes from a listed gateway, is well-formed to the last byte,
//! carries this binding's name or token, and, if agreed, the right MAC. Anything else changes a
//! counter. Source: SESSION, Frames, Own blocks, items 5, 12, 16.

use std::net::SocketAddrV4;

use super::allowance::Pacer;
use super::config::StartAt;
use super::event::{Gone, LoggedIn, ProtocolEvent};
use super::renewal::Renewal;
use super::reports::{EARLY_BYTES, Place};
use super::state::{Binding, Logoff, Phase, Protocol};
use super::window::Keeps;
use rialto_base::types::*;
use rialto_base::wire::mold::{self, HEADER_BYTES, Header, LENGTH_BYTES, Packet};
use rialto_base::wire::ouch::Report;
use rialto_base::wire::session::{self, Block, RefusedCode};

/// A refusal that carries no nonce of ours is believed when nothing else is heard for this long:
/// several round trips, far below the dead time.
const DOUBT_NS: u64 = 50_000_000;
/// Wait after a refusal, doubled with each in a row.
const REFUSED_NS: u64 = 200_000_000;
/// Longest wait after a refusal. Ten failures a second from one address silence it (SESSION 2).
const REFUSED_NS_MAX: u64 = 5_000_000_000;

impl Protocol {
    /// Handles one datagram.
    pub fn on_datagram(
        &mut self,
        bytes: &[u8],
        from: SocketAddrV4,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        let Some(from) = self.config.gateways.iter().position(|gateway| *gateway == from) else {
            self.counters.foreign += 1;
            return;
        };
        let Some(header) = Header::read(bytes) else {
            self.counters.malformed += 1;
            return;
        };
        if header.sequence == 0 {
            self.on_own(bytes, from, now, on_event);
        } else {
            self.on_downstream(bytes, header.session, now, on_event);
        }
    }

    /// Sequence 0: exactly one own block. `from` is an index in the list of gateways, here and below.
    fn on_own(
        &mut self,
        bytes: &[u8],
        from: usize,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        // Only K and W carry the packet MAC. The letter stands behind head and length.
        let is_sealed = matches!(bytes.get(HEADER_BYTES + LENGTH_BYTES), Some(b'K' | b'W'));
        let bytes = if is_sealed {
            match self.open(bytes) {
                Some(bytes) => bytes,
                None => return,
            }
        } else {
            bytes
        };
        let Some((header, block)) = one_block(bytes) else {
            self.counters.malformed += 1;
            return;
        };
        match Block::read(block) {
            Some(Block::Challenge(challenge)) => {
                self.far |= self.unanswered & 1 << (from % 64);
                if let Phase::Login(attempt) = &mut self.phase {
                    attempt.on_challenge(challenge.server_nonce);
                }
            }
            Some(Block::Accepted(accepted)) => {
                // Long enough: it was read.
                let Some(block) = block.first_chunk() else { return };
                if session::verify_accepted(&self.config.key, block)
                    && header.session == accepted.token
                    && accepted.version == session::VERSION
                {
                    self.on_accepted(&accepted, from, now, on_event);
                } else {
                    self.counters.malformed += 1;
                }
            }
            Some(Block::Refused(refused)) => self.on_refused(&refused, from, now, on_event),
            Some(Block::Applied(applied)) => {
                self.on_applied(&applied, header.session, now);
                self.on_epoch(from, header.session, applied.epoch, now);
            }
            Some(Block::Login(_)) | None => match session::Allowance::read(block) {
                Some(allowance) => self.on_allowance(allowance, header.session, now),
                None => self.counters.malformed += 1,
            },
        }
    }

    fn on_allowance(&mut self, told: session::Allowance, token: Token, now: Nanos) {
        if !matches!(&self.phase, Phase::Bound(binding) if session::same_token(&binding.token, &token))
        {
            self.counters.wrong_session += 1;
            return;
        }
        match &mut self.pacer {
            Some(pacer) => pacer.tell(told, now),
            None => {
                // What has left between A and W has used tokens of the venue too.
                let pacer = self.pacer.insert(Pacer::new(told, now));
                let sent = self.window.settled()..self.window.cursor();
                sent.filter_map(|sent| self.window.slot(sent)).for_each(|it| pacer.spend(it.kind));
            }
        }
    }

    /// Checks and takes off the packet MAC, if one was agreed.
    fn open<'a>(&mut self, bytes: &'a [u8]) -> Option<&'a [u8]> {
        let keys = match &self.phase {
            Phase::Bound(binding) => binding.keys.as_ref(),
            _ => self.leader.as_ref().and_then(|leader| leader.keys.as_ref()),
        };
        let Some(keys) = keys else { return Some(bytes) };
        let opened = session::open_packet(&keys.server, bytes);
        if opened.is_none() {
            self.counters.bad_mac += 1;
        }
        opened
    }

    fn on_accepted(
        &mut self,
        accepted: &session::Accepted,
        from: usize,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        // A login that was given up may be committed after all, in the pause before the next attempt too:
        // its A comes late, or in answer to the first L under the same nonce.
        let (signed, took) = match &self.phase {
            // The same A again, perhaps from the next leader.
            Phase::Bound(_) | Phase::Stopped => {
                return self.on_epoch(from, accepted.token, accepted.epoch, now);
            }
            Phase::Waiting { .. } => (self.pending, None),
            Phase::Login(attempt) => (attempt.pending().or(self.pending), attempt.round_trip(now)),
        };
        let Some(signed) = signed.filter(|s| s.client_nonce == accepted.client_nonce) else {
            self.counters.wrong_session += 1;
            return;
        };
        let keys = (accepted.flags & session::FLAG_PACKET_MAC != 0).then(|| {
            session::packet_keys(&self.config.key, &signed.client_nonce, &signed.server_nonce)
        });
        self.pending = None;
        if let Some(ns) = took {
            self.round_trip.measured(ns);
        }
        let binding = Binding {
            name: accepted.downstream,
            token: accepted.token,
            keys,
            client_nonce: accepted.client_nonce,
            next_report: accepted.next_report,
            dead_ns: Protocol::dead_ns(accepted.dead_time_ms),
            last_heard: now,
            last_sign: now,
            quiet_step: 2,
            doubt: None,
            probed: false,
            logoff: if self.leaving { Logoff::Wanted } else { Logoff::No },
            ended: None,
            applied_told: 0,
        };
        self.renewal = Some(Renewal::new(binding.dead_ns));
        self.phase = Phase::Bound(binding);
        self.pacer.iter_mut().for_each(|pacer| pacer.note_login(accepted.epoch));
        self.excess_until = 0;
        self.failures = 0;
        self.repeats = 0;
        self.counters.logins += 1;
        self.on_login_at(from, accepted, keys);
        self.join_session(accepted, now, on_event);
        self.locked_out = false;
        self.reports.confirm(accepted.next_report);
        self.horizons.add(accepted.applied, accepted.next_report);
        // What is left is repeated with care: nothing of it may fall behind a later number.
        self.repeat_carefully(self.window.next(), now);
        let logged_in = LoggedIn {
            gateway: self.address(),
            name: accepted.downstream,
            next_report: accepted.next_report,
            applied: accepted.applied,
            next_urn: accepted.next_urn,
            dead_time_ms: accepted.dead_time_ms,
            cancel_on_disconnect: accepted.flags & session::FLAG_CANCEL_ON_DISCONNECT != 0,
            packet_mac: accepted.flags & session::FLAG_PACKET_MAC != 0,
            epoch: accepted.epoch,
            generation: accepted.generation,
        };
        on_event(ProtocolEvent::LoggedIn(logged_in));
        self.conclude_applied(now, on_event);
    }

    /// Fits own numbers to those of the session that was logged in to: the same as before, the
    /// first one of this process, or one that numbers anew.
    fn join_session(
        &mut self,
        accepted: &session::Accepted,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        let new = accepted.downstream;
        let old = self.name.unwrap_or(self.config.wanted);
        let first = self.name.is_none();
        let resume = match self.config.start_at {
            StartAt::Rebuild => 1,
            StartAt::Report(number) => number,
            StartAt::Live => accepted.next_report,
        };
        // A number that this session has not reached is another one's, also where no name says so.
        let lost = first && resume > accepted.next_report;
        let changed = lost || !old.is_blank() && old != new;
        self.name = Some(new);
        // The exchange numbers the logins it applies without a gap. Up to as many as were signed may be
        // our own, though their A was lost.
        let logins = accepted.generation.saturating_sub(self.generation);
        let signed = std::mem::take(&mut self.signed_logins);
        let (sure, maybe) = (logins == 1, (2..=signed).contains(&logins));
        self.generation = accepted.generation;
        let next_urn = match accepted.next_urn {
            0 => u32::MAX as u64 + 1,
            next => next as u64,
        };
        if changed {
            on_event(ProtocolEvent::SessionChanged);
            self.give_up_all(now, on_event);
            self.window.restart(accepted.applied);
            self.reports.restart(1);
            self.next_urn = next_urn;
            return;
        }
        if first {
            self.reports.restart(resume);
        } else {
            self.reports.rebind();
        }
        let used = accepted.applied >= self.window.settled();
        let above_is_ours = self.window.brings_from(accepted.applied, next_urn);
        if accepted.applied < self.window.next() && (sure || maybe && above_is_ours) {
            // Nothing is sent under a token whose A was lost, so that what is above `applied` was never
            // applied. But what `applied` is news of may be another process's under our numbers.
            if maybe && used {
                self.give_up(accepted.applied, now, on_event);
            }
            self.window.rebind(accepted.applied);
        } else {
            // Another process of this user was here. It may have put messages of its own under our
            // numbers and URNs: neither `applied` nor a report by name says anything of ours.
            self.give_up_all(now, on_event);
            self.window.restart(accepted.applied);
        }
        if !self.config.keep_unsettled || self.locked_out {
            self.withdraw(Keeps::Cancels, now, on_event);
        }
        self.next_urn = self.next_urn.max(next_urn);
    }

    fn on_refused(
        &mut self,
        refused: &session::Refused,
        from: usize,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        let ours = refused.client_nonce;
        match &mut self.phase {
            Phase::Login(attempt) if ours == *attempt.client_nonce() => {
                // A repeat of an accepted login may be told that its time is not later.
                let repeat = refused.code == RefusedCode::Time && attempt.is_repeated();
                // The address before this one may answer late, and the nonce can be the same.
                let follower = refused.code == RefusedCode::NotLeader;
                if repeat || follower && from != self.gateway {
                    self.counters.hints_ignored += 1;
                    return;
                }
                if !follower {
                    self.pending = None;
                } else if attempt.is_repeated() {
                    // It may have taken the first L while it led: the next leader may commit that one.
                    self.pending = attempt.pending();
                } else if attempt.pending().is_some() {
                    self.signed_logins = self.signed_logins.saturating_sub(1);
                }
                self.login_refused(refused.code, self.config.gateways[from], now, on_event);
            }
            Phase::Bound(binding) => {
                let gone = match refused.code {
                    RefusedCode::NoSession => Gone::TokenDead,
                    RefusedCode::BoundElsewhere => Gone::Displaced,
                    _ => {
                        self.counters.hints_ignored += 1;
                        return;
                    }
                };
                let blank = ours == [0; 16];
                if gone == Gone::TokenDead && matches!(binding.logoff, Logoff::Sent(_)) {
                    self.phase = Phase::Stopped;
                    on_event(ProtocolEvent::LoggedOff);
                } else if ours == binding.client_nonce {
                    self.disconnect(gone, now, on_event);
                } else if blank && binding.doubt.is_none() {
                    binding.doubt = Some((now.plus(DOUBT_NS), gone));
                    binding.probed = false;
                } else {
                    self.counters.hints_ignored += 1;
                }
            }
            _ => self.counters.hints_ignored += 1,
        }
    }

    fn login_refused(
        &mut self,
        code: RefusedCode,
        gateway: SocketAddrV4,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        if let Some(renewal) = self.renewal.as_mut().filter(|_| code == RefusedCode::BoundElsewhere)
        {
            if renewal.on_refusal(now) {
                self.disconnect(Gone::Displaced, now, on_event);
            } else {
                self.phase = Phase::Waiting { until: now.plus(REFUSED_NS) };
            }
            return;
        }
        self.locked_out |= matches!(code, RefusedCode::NoSession | RefusedCode::NotAuthorised);
        if code == RefusedCode::NotLeader {
            self.pass_over(now);
        } else {
            self.failures = self.failures.saturating_add(1);
            let rounds = self.failures as usize / self.config.gateways.len();
            let mut wait = REFUSED_NS << rounds.min(8);
            if wait > REFUSED_NS_MAX {
                // The end of a day refuses all brokers at once. Without jitter they would stay in step until the next one.
                wait = REFUSED_NS_MAX - self.entropy.next() % (REFUSED_NS_MAX / 4);
            }
            self.next_gateway();
            self.phase = Phase::Waiting { until: now.plus(wait) };
        }
        on_event(ProtocolEvent::Refused { gateway, why: code });
    }

    fn on_applied(&mut self, applied: &session::Applied, token: Token, now: Nanos) {
        let Phase::Bound(binding) = &mut self.phase else {
            self.counters.wrong_session += 1;
            return;
        };
        if !session::same_token(&binding.token, &token) {
            self.counters.wrong_session += 1;
            return;
        }
        binding.heard(now);
        // The venue is there and has stopped telling allowances: it has another release or configuration now.
        if self.pacer.as_ref().is_some_and(|pacer| pacer.has_lapsed(now)) {
            self.pacer = self.assumed_rate.map(|rate| Pacer::new(Pacer::assumed(rate), now));
        }
        binding.applied_told = binding.applied_told.max(applied.next_report);
        self.reports.learn(applied.next_report, binding.keys.is_some());
        self.horizons.add(applied.applied.min(self.window.next() - 1), applied.next_report);
        self.settle(applied.applied, now);
    }

    /// Numbered reports, heartbeats, end of session.
    fn on_downstream(
        &mut self,
        bytes: &[u8],
        name: SessionName,
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        // Reports may overtake A. Without a binding nothing tells them from forged ones; they are
        // dropped and asked for after A.
        if !matches!(&self.phase, Phase::Bound(binding) if binding.name == name) {
            self.counters.wrong_session += 1;
            return;
        }
        let Some(bytes) = self.open(bytes) else { return };
        let Ok((header, packet)) = mold::parse(bytes) else {
            self.counters.malformed += 1;
            return;
        };
        let Phase::Bound(binding) = &mut self.phase else { return };
        let sealed = binding.keys.is_some();
        match packet {
            Packet::Request => {
                self.counters.malformed += 1;
                return;
            }
            Packet::Heartbeat => self.reports.learn(header.sequence, sealed),
            Packet::EndOfSession => {
                self.reports.confirm(header.sequence);
                if matches!(binding.logoff, Logoff::Sent(_)) {
                    self.phase = Phase::Stopped;
                    on_event(ProtocolEvent::LoggedOff);
                    return;
                }
                // The day's last report comes after every login. Without a report since this one, the end
                // answers a logoff of before it, and came late.
                if header.sequence > binding.next_report {
                    binding.ended.get_or_insert(now);
                }
            }
            Packet::Messages(blocks) => {
                let mut number = header.sequence;
                for block in blocks {
                    self.on_report(number, block, now, on_event);
                    number = number.saturating_add(1);
                }
                if sealed {
                    self.reports.confirm(number);
                }
            }
        }
        if let Phase::Bound(binding) = &mut self.phase {
            binding.heard(now);
        }
    }

    fn on_report(
        &mut self,
        number: u64,
        block: &[u8],
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        match self.reports.place(number, block) {
            Place::Old => self.counters.duplicates += 1,
            Place::Early => self.counters.early += 1,
            Place::Now => {
                self.deliver(number, block, now, on_event);
                let mut kept = EARLY_BYTES;
                while let Some(len) = self.reports.early(&mut kept) {
                    self.deliver(self.reports.next(), &kept[..len], now, on_event);
                }
            }
        }
    }

    /// Hands out the report whose turn it is and draws its conclusions.
    fn deliver(
        &mut self,
        number: u64,
        block: &[u8],
        now: Nanos,
        on_event: &mut impl FnMut(ProtocolEvent),
    ) {
        self.reports.advance();
        if let Phase::Bound(Binding { ended: Some(since), .. }) = &mut self.phase {
            *since = now;
        }
        let report = Report::decode(block);
        on_event(ProtocolEvent::Report { number, report });
        if let Some(named) = report.answered().and_then(|urn| self.window.find_urn(urn)) {
            self.settle(named, now);
            self.conclude(named, Some(named), now, on_event);
        } else if let Report::NotApplied(m) = report {
            self.window.mark_not_applied(m.from, m.count);
            let Some(end) = m.from.checked_add(m.count.into()) else { return };
            if self.window.settle_through(end.saturating_sub(1)) {
                self.repeats = 0;
            }
            self.conclude(end.saturating_sub(1), None, now, on_event);
        }
    }
}

impl Binding {
    fn heard(&mut self, now: Nanos) {
        self.last_heard = now;
        self.quiet_step = 2;
        self.doubt = None;
    }
}

/// The only block of a packet with sequence 0.
fn one_block(bytes: &[u8]) -> Option<(Header, &[u8])> {
    match mold::parse(bytes).ok()? {
        (header, Packet::Messages(mut blocks)) if header.count == 1 => {
            Some((header, blocks.next()?))
        }
        _ => None,
    }
}
