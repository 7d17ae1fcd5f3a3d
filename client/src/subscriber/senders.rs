//! Which packets are the followed venue's, where another venue sends to the same groups.
//!
//! Consumes the sender of each packet and what its messages prove; says whether to take it, and counts what others
//! sent. A session name proves nothing: venues with copied configurations have the same one. A restarted venue
//! sends from another port, and it first sends its last messages again: equal bytes under a number that was
//! delivered before prove that it is the same venue. The nodes of a cluster need no proof: they are known by the IP
//! addresses of the repair servers. Must not know sockets or what messages mean.

use super::arbiter::Line;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::Blocks;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Another venue that sends to the groups of the followed one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct OtherVenue {
    /// Sender of its last packet.
    pub from: SocketAddrV4,
    /// Session of that packet. May be the followed one's name.
    pub session: SessionName,
    /// Packets of all other venues so far; none of them was used.
    pub packets: u64,
}

/// Delivered messages that are remembered: as many as a restarted venue sends again.
const REMEMBERED: usize = 1_024;

/// Checksums of the last messages delivered.
pub(super) struct Delivered {
    checksums: Box<[u32; REMEMBERED]>,
    from: u64,
    next: u64,
    /// For each line, a message of an unknown sender that came before its turn: sender, number and checksum.
    early: [Option<(SocketAddrV4, u64, u32)>; 2],
}

impl Delivered {
    pub(super) fn new() -> Delivered {
        Delivered { checksums: Box::new([0; REMEMBERED]), from: 0, next: 0, early: [None; 2] }
    }

    /// Numbers start again.
    pub(super) fn clear(&mut self) {
        (self.from, self.next, self.early) = (0, 0, [None; 2]);
    }

    /// Message `sequence` was delivered. Some 10 ns.
    #[inline]
    pub(super) fn note(&mut self, sequence: u64, message: &[u8]) {
        if sequence != self.next {
            self.from = sequence;
        }
        self.next = sequence + 1;
        self.checksums[sequence as usize % REMEMBERED] = crc32c::crc32c(message);
    }

    /// True when nothing was delivered yet: then there is nothing that another venue's messages could be mixed with.
    pub(super) fn is_empty(&self) -> bool {
        self.next == 0
    }

    /// Of message `number`, while it is remembered.
    fn checksum(&self, number: u64) -> Option<u32> {
        let from = self.from.max(self.next.saturating_sub(REMEMBERED as u64));
        (from..self.next).contains(&number).then(|| self.checksums[number as usize % REMEMBERED])
    }

    /// For a packet that proves nothing, with its first message if it has one. The sender of the faster line never repeats a
    /// message. Its proof is that an earlier message of it has been delivered from the other line since.
    pub(super) fn recall(
        &mut self,
        line: Line,
        from: SocketAddrV4,
        (number, message): (u64, Option<&[u8]>),
    ) -> Proof {
        let Some(at) = index(line) else { return Proof::None };
        match self.early[at].filter(|(sender, ..)| *sender == from) {
            Some((_, early, sum)) if self.checksum(early) == Some(sum) => return Proof::SameVenue,
            Some((_, early, _)) if early >= self.next => {}
            _ => self.early[at] = message.map(|message| (from, number, crc32c::crc32c(message))),
        }
        Proof::None
    }

    /// What the messages from number `first` on prove about their sender.
    pub(super) fn compare(&self, first: u64, blocks: Blocks<'_>) -> Proof {
        let known = (first..).zip(blocks).find(|(number, _)| self.checksum(*number).is_some());
        match known {
            None => Proof::None,
            Some((number, message)) => {
                match self.checksum(number) == Some(crc32c::crc32c(message)) {
                    true => Proof::SameVenue,
                    false => Proof::OtherVenue,
                }
            }
        }
    }
}

/// What a packet proves about its sender.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Proof {
    /// It repeats a message that was delivered.
    SameVenue,
    /// It says something else under the number of a delivered message, or ends the session before one.
    OtherVenue,
    /// Nothing: new messages, or a heartbeat.
    None,
    /// Nothing, and nothing was delivered so far.
    First,
    /// A heartbeat that knows of fewer messages than were delivered: late, or another venue's.
    Behind,
}

/// What to do with a packet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Take,
    Drop,
    /// The packets so far were another venue's: begin the session again, with this one.
    BeginAgain,
}

/// Senders that are remembered, of either kind: two lines of three voters, and of one restart.
const SENDERS: usize = 8;

/// Who sends the followed session.
#[derive(Default)]
pub(super) struct Senders {
    /// Addresses of the repair servers: the venue that is meant.
    servers: Vec<Ipv4Addr>,
    /// Senders of the followed venue, and when each was heard last: one for both lines or one for each, and those from
    /// before a restart. None gives way while it is heard, so that nobody can displace the venue with copies of its
    /// packets.
    own: [Option<(SocketAddrV4, Nanos)>; SENDERS],
    lines: [LineState; 2],
    others: [Option<SocketAddrV4>; SENDERS],
    seen: Option<OtherVenue>,
}

#[derive(Clone, Copy, Default)]
struct LineState {
    /// The followed venue was heard on this line.
    is_used: bool,
    /// Packets of another sender since then. Whether that is another venue, or the same one after a restart, shows when
    /// the one before is heard again, or not.
    undecided: Option<OtherVenue>,
}

impl Senders {
    pub(super) fn set_servers(&mut self, servers: impl Iterator<Item = Ipv4Addr>) {
        self.servers = servers.collect();
    }

    /// Another session begins: its sender is the first one heard.
    pub(super) fn clear(&mut self) {
        self.own = [None; SENDERS];
        self.lines = [LineState::default(); 2];
        self.others = [None; SENDERS];
    }

    pub(super) fn other_venue(&self) -> Option<OtherVenue> {
        self.seen
    }

    /// A packet of the followed session. `proof` is computed for unknown senders only. After `silence_ns` without
    /// a packet of the venue another sender may go on, unless it was heard beside it.
    #[inline]
    pub(super) fn judge(
        &mut self,
        line: Line,
        (from, session): (SocketAddrV4, SessionName),
        (now, silence_ns): (Nanos, u64),
        proof: impl FnOnce() -> Proof,
    ) -> Verdict {
        let Some(at) = index(line) else { return Verdict::Take };
        if let Some((_, heard)) = self.own.iter_mut().flatten().find(|(own, _)| *own == from) {
            *heard = now;
            self.lines[at].is_used = true;
            if let Some(other) = self.lines[at].undecided.take() {
                self.decide(other);
            }
            return Verdict::Take;
        }
        self.judge_unknown(at, (from, session), (now, silence_ns), proof())
    }

    #[cold]
    fn judge_unknown(
        &mut self,
        at: usize,
        (from, session): (SocketAddrV4, SessionName),
        (now, silence_ns): (Nanos, u64),
        proof: Proof,
    ) -> Verdict {
        let one = OtherVenue { from, session, packets: 1 };
        let is_silent = |heard: Nanos| now.since(heard) >= silence_ns;
        let is_followed = self.own.iter().flatten().any(|(_, heard)| !is_silent(*heard));
        let is_other = proof == Proof::OtherVenue || self.others.contains(&Some(from));
        let is_meant = |from: &SocketAddrV4| self.servers.contains(from.ip());
        // Any node of a cluster may send next, and the one before may be heard again. A subscriber that has followed
        // other hosts so far needs proof, because their messages may be another venue's.
        let mut own = self.own.iter().flatten().peekable();
        let is_node = is_meant(&from) && (own.peek().is_none() || own.any(|own| is_meant(&own.0)));
        if is_node && !is_other && proof == Proof::Behind {
            return Verdict::Take; // it changes nothing, and the sender's next packet is checked again
        }
        let goes_on = !is_followed && proof != Proof::Behind;
        if !is_other && (is_node || goes_on || matches!(proof, Proof::SameVenue | Proof::First)) {
            let place = self.own.iter_mut().min_by_key(|own| own.map(|(_, heard)| heard));
            if let Some(place) = place.filter(|own| own.is_none_or(|(_, heard)| is_silent(heard))) {
                *place = Some((from, now));
                self.lines[at] = LineState { is_used: true, undecided: None };
            }
            return Verdict::Take;
        }
        if !is_other {
            self.wait(at, one);
            return Verdict::Drop;
        }
        // The repair server is on the host of the one that was not followed so far: that one is meant.
        let mut own = self.own.iter().flatten().map(|(own, _)| *own);
        if is_meant(&from)
            && let Some(wrong) = own.next()
            && !is_meant(&wrong)
            && !own.any(|own| is_meant(&own))
        {
            self.clear();
            self.is_other(OtherVenue { from: wrong, ..one });
            self.own[0] = Some((from, now));
            self.lines[at].is_used = true;
            return Verdict::BeginAgain;
        }
        self.is_other(one);
        Verdict::Drop
    }

    /// Of a sender whose packet was not taken. False where it may be the venue's own on a line that has no sender yet.
    pub(super) fn is_foreign(&self, line: Line, from: SocketAddrV4) -> bool {
        index(line).is_some_and(|at| self.lines[at].is_used) || self.others.contains(&Some(from))
    }

    /// A packet of another session on a line that the followed one uses.
    #[cold]
    pub(super) fn on_other_session(
        &mut self,
        line: Line,
        from: SocketAddrV4,
        session: SessionName,
    ) {
        if let Some(at) = index(line) {
            self.wait(at, OtherVenue { from, session, packets: 1 });
        }
    }

    fn wait(&mut self, at: usize, one: OtherVenue) {
        let line = &mut self.lines[at];
        if line.is_used {
            let packets = line.undecided.map_or(0, |other| other.packets) + 1;
            line.undecided = Some(OtherVenue { packets, ..one });
        }
    }

    /// The venue is heard again after `other`: they are two, unless that sender has proven to be the same.
    #[cold]
    fn decide(&mut self, other: OtherVenue) {
        if !self.own.iter().flatten().any(|(own, _)| *own == other.from) {
            self.is_other(other);
        }
    }

    #[cold]
    fn is_other(&mut self, other: OtherVenue) {
        if !self.others.contains(&Some(other.from)) {
            self.others.rotate_right(1);
            self.others[0] = Some(other.from);
        }
        let before = self.seen.map_or(0, |seen| seen.packets);
        self.seen = Some(OtherVenue { packets: before + other.packets, ..other });
    }
}

fn index(line: Line) -> Option<usize> {
    match line {
        Line::A => Some(0),
        Line::B => Some(1),
        Line::Repair => None,
    }
}
