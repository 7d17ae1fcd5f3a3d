//! What left for one session: reports, heartbeats and ends, K and A, each held against the log.
//!
//! Consumes each datagram that the exchange sent, in order; produces faults: other bytes, other numbers, to
//! strangers, before the commit, without cause. What comes too late or never is found by `pace` and `live`.

use super::SessionWatch;
use super::logins::Login;
use crate::observe::bytes::{Head, packet};
use crate::observe::pace::Owed;
use crate::observe::stream::hex;
use crate::observe::{Faults, Sent};
use rialto_base::types::*;
use rialto_base::wire::session;

/// Least time between two K, ns.
const APPLIED_NS: u64 = 1_000_000;
/// What had to wait for that leaves so much later at most.
const SCAN_NS: u64 = 50_000;

impl SessionWatch {
    /// Whether a datagram of this session brings reports that left for the first time; `None`: only
    /// such as left before. Call it once for each, in order.
    pub fn brings(&mut self, sequence: u64, count: u16) -> Option<bool> {
        if count == 0 || count == 0xFFFF {
            return Some(false);
        }
        let last = sequence.saturating_add(count as u64 - 1);
        let new = last > self.left;
        self.left = self.left.max(last);
        new.then_some(true)
    }

    /// The exchange sent something under this session's name or one of its tokens. False: it is not
    /// about this session.
    pub fn on_sent(&mut self, sent: &Sent, disk: bool, faults: &mut Faults) -> bool {
        let Some(name) = sent.bytes.get(..10) else { return false };
        let downstream = name == self.name;
        if !downstream && !self.logins.iter().any(|l| l.event.token.0 == name) {
            return false;
        }
        let who = self.slot.0;
        // With a packet MAC of the binding at this address, or without one; behind A with its own.
        let accepted = |l: &&Login| l.event.generation >= self.accepted_as;
        let mut logins = self.logins.iter().filter(|l| l.address == sent.peer).filter(accepted);
        let sealed = logins.clone().find_map(|l| {
            let (body, tag) = sent.bytes.split_last_chunk::<8>()?;
            (session::packet_tag(&l.keys.as_ref()?.server, body).to_be_bytes() == *tag)
                .then_some(body)
        });
        let body = sealed.or_else(|| logins.any(|l| l.keys.is_none()).then_some(&sent.bytes[..]));
        let plain = (!downstream).then_some(&sent.bytes[..]);
        let unsealed = plain.filter(|b| packet(b).is_some_and(|(_, b)| is_accepted(&b)));
        let Some(body) = unsealed.or(body) else {
            let what = format!("session {who}: to {}: {}", sent.peer, hex(&sent.bytes));
            faults.at("sent to a stranger, or without its MAC", what, sent.at);
            return true;
        };
        let Some((head, blocks)) = packet(body) else {
            let what = format!("session {who}: {}", hex(body));
            faults.at("sent something that is no packet", what, sent.at);
            return true;
        };
        if downstream {
            self.on_downstream(&head, sent, faults);
            for (block, number) in blocks.iter().zip(head.sequence..) {
                if let Err(what) = self.reports.see(number, block) {
                    let what = format!("session {who}: {what}");
                    faults.at("two contents under one report number", what, sent.at);
                }
                self.committed(self.command_of(number), sent, disk, "a report", faults);
            }
            if blocks.is_empty() && head.sequence > self.reports.told() + 1 {
                let (next, told) = (head.sequence, self.reports.told());
                let what = format!("session {who}: says next {next}, the log has {told} reports");
                faults.at("a heartbeat is ahead of the log", what, sent.at);
            }
        } else {
            for block in blocks {
                self.on_own_block(block, name, sent, disk, faults);
            }
        }
        true
    }

    /// Heartbeats and ends, reports of now and those that are sent again.
    fn on_downstream(&mut self, head: &Head, sent: &Sent, faults: &mut Faults) {
        if matches!(head.count, 0 | 0xFFFF) && head.sequence <= self.highest {
            let (who, next, left) = (self.slot.0, head.sequence, self.highest);
            let what = format!("session {who}: says next {next}, report {left} had left");
            faults.at("a heartbeat is behind what left", what, sent.at);
        }
        self.judge_end(head, sent, faults);
        if head.count == 0xFFFF && self.pace.owes_last(sent.at) && self.on_time {
            let what = format!("session {}: since the logoff", self.slot.0);
            faults.at("the end came before K", what, sent.at);
        }
        match head.count {
            0xFFFF => {
                self.end_left = self.end_left.max(head.sequence);
                // Those before, of a logoff, are another thing.
                if self.on_time && self.served_since.is_some_and(|since| since <= sent.at) {
                    let who = format!("session {}", self.slot.0);
                    if !self.pace.said_within(APPLIED_NS, sent.at) {
                        faults.at("the end of a day came without K", who.clone(), sent.at);
                    }
                    self.ends.on(sent.at, &who, faults);
                }
                if self.served_since.is_some_and(|since| since <= sent.at || !self.on_time) {
                    self.end_told.get_or_insert(sent.at);
                }
                return self.pace.told(Owed::End, sent.at);
            }
            _ => self.pace.told(Owed::Heartbeat, sent.at),
        }
        let is_accepted = |login: &Login| login.event.generation == self.accepted_as;
        if head.count == 0 && self.on_time && self.bound(sent.at).is_some_and(is_accepted) {
            self.pace.owe(Owed::Answer, sent.at);
        }
        let last = (head.sequence + head.count as u64).saturating_sub(1);
        if head.count > 0 {
            self.live.left(head.sequence, last);
            self.replays.left(sent.peer, head, sent.at);
        }
        if head.count > 0 && (last <= self.highest || self.is_before_login(last, sent)) {
            self.replays.sent(sent.peer, head, sent.at, self.slot.0, faults);
        }
        if head.count > 0 {
            self.highest = self.highest.max(last);
        }
    }

    /// True for reports up to `last` that the client who was accepted there last has to ask for: they are
    /// older than his login, whose A said which is the first that comes live (session.md, A).
    fn is_before_login(&self, last: u64, sent: &Sent) -> bool {
        let login = self.logins.iter().rev().find(|login| login.from <= sent.at);
        login.is_some_and(|login| {
            let accepted = login.event.generation == self.accepted_as;
            accepted && login.address == sent.peer && last < login.event.next_report
        })
    }

    /// Nobody who was accepted is told an end before his binding has one, and nothing comes behind
    /// the end that answers a logoff.
    fn judge_end(&mut self, head: &Head, sent: &Sent, faults: &mut Faults) {
        let (who, at, Head { sequence, count, .. }) = (self.slot.0, sent.at, *head);
        let login = self.logins.iter().rev().find(|login| login.from <= at);
        let Some(login) = login.filter(|_| self.on_time) else { return };
        let over = self.over.filter(|&over| login.from <= over);
        if count != 0xFFFF {
            if let Some(over) = over {
                let what = format!("session {who}: {count} from {sequence}, over since {}", over.0);
                faults.at("something left behind the end", what, at);
            }
        } else if login.until <= at {
            self.over = over.or(login.dead.then_some(at));
        } else if self.accepted_as == login.event.generation {
            let what = format!("session {who}: at {}", login.address);
            faults.at("an end was told to who is bound", what, at);
        }
    }

    fn on_own_block(
        &mut self,
        block: &[u8],
        token: &[u8],
        sent: &Sent,
        disk: bool,
        faults: &mut Faults,
    ) {
        let who = self.slot.0;
        let u64_at = |at: usize| {
            block.get(at..at + 8).map_or(0, |b| u64::from_be_bytes(b.try_into().expect("eight")))
        };
        match block {
            [b'K', ..] if block.len() == 21 => {
                let place = (u64_at(1), u64_at(9));
                if block[17..] != [0, 0, 0, 1] {
                    let what = format!("session {who}: epoch of one node is 1: {}", hex(block));
                    faults.at("K says what the log does not", what, sent.at);
                }
                self.said.push((sent.at, place.0));
                let before = self.pace.said(sent.at, place.0, who, faults);
                while let Some(&(command, applied)) = self.alone.front()
                    && applied <= place.0
                {
                    self.alone.pop_front();
                    self.answered.push((command, sent.at, before));
                }
                self.on_place(place, sent.at, faults);
                match self.places.get(&place) {
                    Some(&command) => self.committed(command, sent, disk, "K", faults),
                    None => {
                        let what = format!(
                            "session {who}: applied {} next report {}; the log is at {:?}",
                            place.0, place.1, self.place
                        );
                        faults.at("K says what the log does not", what, sent.at);
                    }
                }
            }
            [b'W', ..] if block.len() == 25 => {
                self.allowances.on_sent(block, sent.at, self.on_time, faults)
            }
            [b'A', ..] if block.len() == 104 => {
                let login = self.logins.iter().find(|l| l.event.token.0 == token);
                let Some(login) = login else { return };
                let expected = self.accepted(login);
                let signed: &[u8; 104] = block.try_into().expect("its length was looked at");
                let key = self.keys.get(&login.event.generation);
                let is_signed = key.is_some_and(|key| session::verify_accepted(key, signed));
                if block[..72] != expected[..] || !is_signed {
                    let (expected, got) = (hex(&expected), hex(block));
                    let what = format!("session {who}: expected {expected}, got {got}");
                    faults.at("A says what the log does not", what, sent.at);
                }
                let (command, generation) = (login.command, login.event.generation);
                // What the binding before has still to get leaves before it ends.
                if let Some(number) = self.live.owes_below(login.event.next_report) {
                    let what = format!("session {who}: report {number} had not left");
                    faults.at("A overtakes reports", what, sent.at);
                }
                self.committed(command, sent, disk, "A", faults);
                self.accepted_as = generation;
                self.pace.told(Owed::Accepted, sent.at);
            }
            _ => {
                let what = format!("session {who}: {}", hex(block));
                faults.at("sent an own block that is none", what, sent.at);
            }
        }
    }

    /// K goes forth, and behind the reports that it speaks of.
    fn on_place(&mut self, place: (u64, u64), at: Nanos, faults: &mut Faults) {
        let (who, last) = (self.slot.0, std::mem::replace(&mut self.last_said, place));
        if place.0 < last.0 || place.1 < last.1 {
            let what = format!("session {who}: {place:?} after {last:?}");
            faults.at("K goes back", what, at);
        }
        if place.1 > self.left + 1 && self.on_time && self.bound(at).is_some() {
            let (next, left) = (place.1, self.left);
            let what = format!("session {who}: next report {next}, {left} left");
            faults.at("K overtakes its reports", what, at);
        }
    }

    /// A block that makes no report is answered with K in the same poll, once a millisecond: before
    /// anything leaves that a later command made. `left_after`: when the first such thing left, unless
    /// that poll served another session.
    pub fn judge_answers(
        &mut self,
        left_after: impl Fn(u64) -> Option<Nanos>,
        faults: &mut Faults,
    ) {
        for (command, at, before) in std::mem::take(&mut self.answered) {
            let Some(left) = left_after(command).filter(|left| *left < at) else { continue };
            if before.is_none_or(|before| before.plus(APPLIED_NS + SCAN_NS) <= left) {
                let (who, late) = (self.slot.0, at.since(left) / 1_000);
                let what = format!("session {who}: {late} us after what command {command} led to");
                faults.at("K came in a later poll", what, at);
            }
        }
    }

    /// A by its table in session.md, without the HMAC.
    fn accepted(&self, login: &Login) -> Vec<u8> {
        let m = &login.event;
        let mut out = vec![b'A', m.version, m.flags, 0];
        out.extend(m.token.0);
        out.extend(self.name);
        out.extend(m.next_report.to_be_bytes());
        out.extend(login.applied.to_be_bytes());
        out.extend(m.next_urn.to_be_bytes());
        out.extend(m.dead_time_ms.to_be_bytes());
        out.extend([0, 0, 0, 0, 0, 1]); // zero, epoch of one node
        out.extend(m.generation.to_be_bytes());
        out.extend(m.client_nonce);
        out
    }

    /// At level disk nothing leaves above the archived mark.
    fn committed(&self, command: u64, sent: &Sent, disk: bool, what: &str, faults: &mut Faults) {
        if disk && command > sent.archived {
            let (who, archived) = (self.slot.0, sent.archived);
            let what = format!("session {who}: {what} of command {command}, archived {archived}");
            faults.at("something left before its commit", what, sent.at);
        }
    }
}

fn is_accepted(blocks: &[&[u8]]) -> bool {
    matches!(blocks, [block] if block.len() == 104 && block[0] == b'A')
}
