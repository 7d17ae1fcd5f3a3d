//! Sequencing: the blocks and logoffs of bound sessions become commands.
//!
//! Consumes checked datagrams whose turn has come; produces commands, each block with its verdict, and asks for K.
//! Drops duplicates, impossible jumps, and what is beyond the rate. Must not know addresses or MACs.

use super::overload::{Admission, Block, Message};
use super::{FLIGHT_NS, IngressState};
use crate::board::SessionBoard;
use crate::gateway::asks::Ask;
use crate::gateway::translate::{body_of, unparsed};
use crate::gateway::{JUMP_MAX, UNCOMMITTED_MAX};
use crate::sequencer::Commands;
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use rialto_base::wire::mold::{self, Blocks, Header};
use rialto_base::wire::ouch::{Malformed, Request, RequestError};
use rialto_exchange::command::{Command, Logoff, MessageBody, MessageHead, Verdict};

/// Most blocks that one datagram can hold (all empty).
const BLOCKS_MAX: usize = (mold::PAYLOAD_BYTES_MAX - mold::HEADER_BYTES) / mold::LENGTH_BYTES;
const _: () = assert!(BLOCKS_MAX < UNCOMMITTED_MAX);

/// A datagram of a bound session whose shape is good.
#[derive(Clone, Copy)]
pub(super) struct Datagram<'a> {
    pub(super) slot: SessionSlot,
    pub(super) header: Header,
    /// All of it but the MAC.
    pub(super) bytes: &'a [u8],
    /// When it reached the host; if that is not known, when it was taken from the port. After a pause it can be later than
    /// the cycle's time.
    pub(super) received: Nanos,
    /// Blocks that are sequenced, or duplicates: the room ended behind them. 0 = not yet admitted.
    pub(super) taken: u16,
}

/// How a datagram's turn ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Turn {
    Done,
    /// There was room for so many blocks of it (as [`Datagram::taken`]).
    NoRoom(u16),
}

/// What the limits say of a block, whatever it contains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Timing {
    InTime,
    /// Beyond the session's rate.
    Throttled,
    /// Overload control refuses it, if it is an order or a replace.
    Late,
}

impl<C: Commands> IngressState<C> {
    /// The turn of one datagram.
    #[inline]
    pub(super) fn sequence(&mut self, datagram: Datagram<'_>, now: Nanos) -> Turn {
        let Datagram { slot, header, .. } = datagram;
        match header.count {
            mold::HEARTBEAT => {
                self.counters.heartbeats.add(1);
                self.board.count_in_vain(slot);
                if header.sequence > self.board.applied(slot).saturating_add(1) {
                    self.ask(Ask::Applied(slot));
                }
                Turn::Done
            }
            mold::END_OF_SESSION => self.sequence_logoff(slot, header.sequence, now),
            _ => self.sequence_messages(datagram, now),
        }
    }

    fn sequence_logoff(&mut self, slot: SessionSlot, client_next: u64, now: Nanos) -> Turn {
        if self.board.halted() {
            self.counters.halted.add(1);
            return Turn::Done;
        }
        let applied = self.board.applied(slot);
        let session = &mut self.sessions[slot.0 as usize];
        session.pending.settle(applied);
        if client_next != session.pending.through().saturating_add(1) {
            self.ask(Ask::Applied(slot));
            return Turn::Done;
        }
        let generation = session.binding.generation;
        let received = self.burst.polled;
        // No rate holds logoffs: repeats that come before the commit may not fill the log.
        let under_way = session.logoff_pushed.is_some_and(|(g, next, at)| {
            (g, next) == (generation, client_next) && received.since(at) < FLIGHT_NS
        });
        if under_way {
            self.counters.logoffs_under_way.add(1);
            return Turn::Done;
        }
        let logoff = Logoff { session: slot, zero: [0; 2], generation, client_next, received };
        if !self.commands.put(&Command::Logoff(logoff), now) {
            return Turn::NoRoom(0);
        }
        session.logoff_pushed = Some((generation, client_next, received));
        self.counters.logoffs.add(1);
        Turn::Done
    }

    /// Number, rate and verdict of the blocks of one datagram; `bytes` were parsed before.
    #[inline]
    fn sequence_messages(&mut self, datagram: Datagram<'_>, now: Nanos) -> Turn {
        let Datagram { slot, header, bytes, received, taken } = datagram;
        let count = header.count as u64;
        if self.board.halted() {
            self.counters.halted.add(count - u64::from(taken));
            self.ask(Ask::Applied(slot));
            return Turn::Done;
        }
        if !self.commands.has_room() {
            return Turn::NoRoom(taken);
        }
        let skip = match taken {
            0 => match self.admit_messages(slot, header, received) {
                Some(duplicates) => duplicates,
                None => {
                    self.board.count_in_vain(slot);
                    return Turn::Done;
                }
            },
            taken => taken,
        };
        if self.overload.is_some() && self.is_screened(slot, header, received, now) {
            return self.sequence_screened(Datagram { taken: skip, ..datagram }, now);
        }
        let mut blocks = Blocks::of_parsed(bytes, header.count);
        if skip > 0 {
            blocks.nth(usize::from(skip) - 1);
        }
        for (at, block) in (skip..header.count).zip(blocks) {
            if !self.commands.has_room() {
                return Turn::NoRoom(at);
            }
            let client_seq = header.sequence.saturating_add(u64::from(at));
            let put = match self.begin_message(slot, client_seq, received, now) {
                (head, Timing::InTime) => self.put_block(head, block, now),
                (head, timing) => self.put_any_block(head, block, timing, now),
            };
            debug_assert!(put, "there was room");
        }
        Turn::Done
    }

    /// Counts a block as sequenced. Returns its head, and whether it is within the session's rate.
    #[inline(always)]
    fn begin_message(
        &mut self,
        slot: SessionSlot,
        client_seq: u64,
        received: Nanos,
        now: Nanos,
    ) -> (MessageHead, Timing) {
        let session = &mut self.sessions[slot.0 as usize];
        let timing =
            if session.throttle.admit_block() { Timing::InTime } else { Timing::Throttled };
        session.pending.push(client_seq);
        let head = MessageHead {
            session: slot,
            verdict: Verdict::Ok as u8,
            body: 0, // written with the body
            generation: session.binding.generation,
            client_seq,
            received: received.min(now), // the log has no receipt after the time of its command
        };
        self.counters.messages.add(1);
        (head, timing)
    }

    /// The blocks from `taken` on, while overload control must see each of them.
    #[inline(never)]
    fn sequence_screened(&mut self, datagram: Datagram<'_>, now: Nanos) -> Turn {
        let Datagram { slot, header, bytes, received, taken } = datagram;
        let generation = self.sessions[slot.0 as usize].binding.generation;
        let blocks = (0..header.count).zip(Blocks::of_parsed(bytes, header.count));
        for (at, bytes) in blocks.skip(taken.into()) {
            if !self.commands.has_room() {
                return Turn::NoRoom(at);
            }
            let client_seq = header.sequence.saturating_add(u64::from(at));
            let block = Block {
                message: Message { slot, generation, client_seq },
                letter: bytes.first().copied().unwrap_or(0),
                is_last: at + 1 == header.count,
            };
            let admission = self.overload.as_mut().map(|it| it.admit(block, self.board.shares()));
            if admission == Some(Admission::LeftOut) {
                self.counters.late_messages.add(1);
                continue;
            }
            let (head, timing) = self.begin_message(slot, client_seq, received, now);
            let is_late = timing == Timing::InTime && admission == Some(Admission::Refused);
            let timing = if is_late { Timing::Late } else { timing };
            let put = self.put_any_block(head, bytes, timing, now);
            debug_assert!(put, "there was room");
        }
        Turn::Done
    }

    /// True if overload control must see each block of a datagram that is sequenced now.
    #[inline(never)]
    fn is_screened(
        &mut self,
        slot: SessionSlot,
        header: Header,
        received: Nanos,
        now: Nanos,
    ) -> bool {
        let IngressState { overload: Some(overload), board, sessions, arrivals, auth, .. } = self
        else {
            return false;
        };
        let last = Message {
            slot,
            generation: sessions[usize::from(slot.0)].binding.generation,
            client_seq: header.sequence.saturating_add(u64::from(header.count) - 1),
        };
        let now = arrivals.present(now);
        let blocks = u64::from(header.count);
        if overload.passes(last, blocks, received, now) {
            return false;
        }
        let configured = auth.credentials.of(slot).rate();
        overload.screen((last, blocks), (received, now), configured, board.shares(), |it| {
            is_done(board, it)
        })
    }

    /// Lets overload control look at the backlog, although no datagram waits.
    pub(super) fn look_at_backlog(&mut self, now: Nanos) {
        let IngressState { overload: Some(overload), board, .. } = self else { return };
        overload.look((now, now), board.shares(), |message| is_done(board, message));
    }

    /// Sequences a block that is in time. Each common kind of request gets code of its own. False = no room.
    #[inline(always)]
    fn put_block(&mut self, head: MessageHead, block: &[u8], now: Nanos) -> bool {
        Request::decode_with(
            block,
            self.offered,
            #[cfg_attr(not(debug_assertions), inline(always))]
            move |request| self.put_request(head, block, request, Timing::InTime, now),
        )
    }

    /// Sequences any block. False = no room.
    #[inline(never)]
    fn put_any_block(
        &mut self,
        head: MessageHead,
        block: &[u8],
        timing: Timing,
        now: Nanos,
    ) -> bool {
        let request = Request::decode_for(block, self.offered);
        self.put_request(head, block, request.as_ref().map_err(|fault| *fault), timing, now)
    }

    /// `request` is what `block` says.
    #[inline(always)]
    fn put_request(
        &mut self,
        head: MessageHead,
        block: &[u8],
        request: Result<&Request, RequestError>,
        timing: Timing,
        now: Nanos,
    ) -> bool {
        let Ok(request) = request else { return self.put_malformed(head, block, timing, now) };
        let head = MessageHead { verdict: self.verdict_of(request, timing), ..head };
        self.put_message(head, body_of(request), request.origin(), now)
    }

    /// The verdict of a well-formed request. Counts it if it is a refusal.
    #[inline(always)]
    fn verdict_of(&self, request: &Request, timing: Timing) -> u8 {
        let adds_risk = matches!(request, Request::Enter(_) | Request::Replace(_));
        let (counter, verdict) = match timing {
            Timing::Throttled => (&self.counters.throttled_messages, Verdict::Throttled as u8),
            Timing::Late if adds_risk || planted::is(Bug::LateCancel) => {
                (&self.counters.late_messages, Verdict::LATE)
            }
            // An order can grow old behind its own session's rate, or during an outage. That is no overload.
            _ if request.is_late() => (&self.counters.given_up_messages, Verdict::LATE),
            _ => return Verdict::Ok as u8,
        };
        counter.add(1);
        verdict
    }

    #[cold]
    #[inline(never)]
    fn put_malformed(
        &mut self,
        head: MessageHead,
        block: &[u8],
        timing: Timing,
        now: Nanos,
    ) -> bool {
        let (counter, verdict) = match timing {
            Timing::Throttled => (&self.counters.throttled_messages, Verdict::Throttled),
            _ => (&self.counters.malformed_messages, Verdict::Malformed),
        };
        counter.add(1);
        let (head, fields) = (MessageHead { verdict: verdict as u8, ..head }, Malformed::of(block));
        self.put_message(head, unparsed(&fields), fields.origin.as_ref(), now)
    }

    #[inline(always)]
    fn put_message(
        &mut self,
        head: MessageHead,
        body: MessageBody,
        origin: Option<&Origin>,
        now: Nanos,
    ) -> bool {
        // The logs of an older day have no place for an origin. The order is the same without it.
        let command = match origin.filter(|_| self.long_ids) {
            None => Command::Message(head, body),
            Some(origin) => Command::MessageFrom(head, body, origin),
        };
        self.commands.put(&command, now)
    }

    /// Whether blocks of this datagram are sequenced, and how many duplicates stand before them;
    /// `None` = none are. The rate goes by when it was `received`, so a pause of the venue makes no burst of it.
    #[inline]
    fn admit_messages(
        &mut self,
        slot: SessionSlot,
        header: Header,
        received: Nanos,
    ) -> Option<u16> {
        let count = u64::from(header.count);
        let applied = self.board.applied(slot);
        let session = &mut self.sessions[slot.0 as usize];
        session.pending.settle(applied);
        if session.catches_up_until.is_some_and(|until| received >= until) {
            session.catches_up_until = None;
            session.throttle.drop_extra();
        }
        let gap_max = if session.catches_up_until.is_some() { 0 } else { JUMP_MAX };

        // Numbers first .. first + count; those at or below one that is under way are duplicates, too:
        // sequenced again they would do nothing, and take tokens and room from what is new.
        let through = session.pending.through();
        let duplicates = through.saturating_add(1).saturating_sub(header.sequence).min(count);
        let fresh = count - duplicates;
        let first_fresh = header.sequence.saturating_add(duplicates);
        let jump = fresh > 0 && first_fresh - 1 > through.saturating_add(gap_max);
        self.counters.duplicates.add(duplicates);
        self.counters.jumps.add(if jump { fresh } else { 0 });
        // What is under way is answered when it is committed.
        if header.sequence <= applied || jump {
            self.ask(Ask::Applied(slot));
        }
        if fresh == 0 || jump {
            return None;
        }
        let session = &mut self.sessions[slot.0 as usize];
        if !session.pending.admits(fresh) || !session.throttle.admit_datagram(received, fresh) {
            self.count_flood(slot);
            return None;
        }
        Some(duplicates as u16)
    }

    /// A datagram is beyond the rate, or beyond what may be under way.
    #[cold]
    #[inline(never)]
    fn count_flood(&self, slot: SessionSlot) {
        self.counters.floods.add(1);
        if !self.sessions[slot.0 as usize].pending.admits(1) {
            self.limits.count(Limit::Uncommitted);
        }
    }
}

/// True if `message` is applied, or never will be: the exchange ignores the messages of a login that has ended.
fn is_done(board: &SessionBoard, message: Message) -> bool {
    let has_ended = || {
        let (_, binding) = board.binding(message.slot);
        !binding.bound || binding.generation != message.generation
    };
    board.applied(message.slot) >= message.client_seq || has_ended()
}
