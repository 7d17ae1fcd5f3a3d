//! The command log of a day, held against what clients sent and what they may do.
//!
//! Consumes each command once, in order, with the events that it made; produces faults: what no client sent, what
//! came too often, too early or in another order, what was dropped or refused without cause. Of what left it
//! knows only what sessions were told.

use super::{DayWatch, few};
use crate::GATEWAY;
use crate::observe::rate::SessionRate;
use crate::observe::upstream::{Challenges, PassedOver};
use crate::observe::{Deaf, Faults};
use rialto_base::limits::Limit;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::command::{
    Command, Login, Logoff, MessageBody, MessageHead, SessionDown, Verdict,
};
use rialto_exchange::event::{Event, EventBody};

/// The rule of everything that stands in the log for a client.
const UNSENT: &str = "a command that no client sent";
/// Numbers behind the first that was passed over in which one that had come is looked for.
const NEAR: u64 = 1_000;
/// The end of a silent session is said again so much later at the earliest.
const DOWN_AGAIN_NS: u64 = 150 * MS;
/// No client sequence is dropped for being so far above what was said to be applied.
const JUMP: u64 = 60_000;
/// A login's time may be off by so much.
const LOGIN_TIME_NS: u64 = 5_000 * MS;
/// Of a login that was sequenced so long ago, the gateway knows.
const LOGIN_KNOWN_NS: u64 = 200 * MS;
/// A login or logoff that is repeated within so long is under way.
const UNDER_WAY_NS: u64 = 100 * MS;
/// Nobody could be heard for so long before silence does not count.
const STALL_NS: u64 = 210 * MS;

impl DayWatch {
    /// The next command of the log, and what it made.
    pub(super) fn on_command(
        &mut self,
        seq: u64,
        time: Nanos,
        command: &Command<'_>,
        made: &[Event],
        challenges: &Challenges,
        faults: &mut Faults,
    ) {
        self.hours.on_command(seq, time, command, faults);
        if matches!(command, Command::EndOfDay) {
            self.intake.day_ends();
        }
        self.causes.push(command.message().map(|(head, _)| (head.session, head.client_seq)));
        match command {
            Command::Message(head, body) | Command::MessageFrom(head, body, _) => {
                let origin = match command {
                    Command::MessageFrom(.., origin) => Some(**origin),
                    _ => None,
                };
                // Rate and lateness go by the arrival, and all else by the time at which the gateway took the message.
                let received = head.received;
                let head =
                    &MessageHead { received: self.judge_receipt(seq, head, faults), ..*head };
                self.arrived.push((seq, *head));
                self.intake.sequenced(seq, head, faults);
                self.judge_window((seq, time), head, faults);
                self.judge_order(seq, head, made, faults);
                self.judge_late((seq, time), (head, received), body, faults);
                self.judge_passed_over(seq, head, made, faults);
                match self.upstream.check_message(head, body, origin) {
                    Err(what) => faults.add(UNSENT, format!("command {seq}: {what}")),
                    Ok(well_formed) => {
                        self.judge_verdict(seq, head, (received, well_formed), faults)
                    }
                }
            }
            Command::Login(login) => {
                self.judge_login((seq, time), login, made, challenges, faults);
            }
            Command::Logoff(m) => {
                if let Err(what) = self.upstream.check_logoff(m) {
                    faults.add(UNSENT, format!("command {seq}: {what}"));
                }
                // One that is not the next is answered with K and fills no log. While the day ends, the sessions are
                // still bound, but even a right one has no effect.
                let effective = made.iter().any(|e| matches!(e.body, EventBody::SessionEnded(_)));
                let bound = self.bound.get(m.session.0 as usize).copied().flatten();
                if bound == Some(m.generation) && !effective && self.hours.over().is_none() {
                    faults.add("a logoff with a wrong number", format!("command {seq}: {m:?}"));
                }
                self.judge_logoff(seq, m, faults);
                self.intake.logged_off(m);
            }
            Command::SessionDown(m) => {
                let effective = made.iter().any(|e| matches!(e.body, EventBody::SessionEnded(_)));
                if effective && self.clocks_agree {
                    self.judge_down(seq, time, m.session, m.generation, faults);
                }
                self.judge_down_again(seq, time, m, faults);
            }
            Command::Act(bytes) => self.acts.sequenced(seq, *bytes, faults),
            _ => {}
        }
        for event in made {
            if let EventBody::Enacted(m) = &event.body
                && let Some(deed) = m.deed.open()
            {
                self.grants.follow(deed, time);
                if matches!(deed, Deed::Close {}) {
                    self.hours.close_early();
                }
            }
            let slot = event.head.session.0 as usize;
            let (Some(bound), Some(window)) =
                (self.bound.get_mut(slot), self.windows.get_mut(slot))
            else {
                continue;
            };
            window.applied(time, event.head.applied);
            match &event.body {
                EventBody::LoggedIn(m) => {
                    *bound = Some(m.generation);
                    window.restart();
                }
                EventBody::SessionEnded(_) => *bound = None,
                EventBody::SessionMark(m) if m.code == b'E' => self.marked = Some(time),
                _ => {}
            }
        }
    }

    /// A message's time of receipt is the arrival of its datagram. Returns when the gateway took that.
    fn judge_receipt(&self, seq: u64, head: &MessageHead, faults: &mut Faults) -> Nanos {
        let taken_at = self.upstream.taken_at(head, self.hours.up_since());
        if self.clocks_agree && taken_at.is_none() {
            faults.add("a time of receipt is no arrival", format!("command {seq}: {head:?}"));
        }
        taken_at.unwrap_or(head.received)
    }

    /// A login is one that its user sent now, and no repeat.
    fn judge_login(
        &mut self,
        (seq, time): (u64, Nanos),
        login: &Login,
        made: &[Event],
        challenges: &Challenges,
        faults: &mut Faults,
    ) {
        let slot = login.session.0 as usize;
        if slot >= self.grants.slots() {
            return faults.add(UNSENT, format!("command {seq}: {login:?}"));
        }
        let off = login.login_time.0.abs_diff(login.received.0);
        if self.clocks_agree && off > LOGIN_TIME_NS {
            let what = format!("command {seq}: off by {} ms: {login:?}", off / MS);
            faults.add("a login of another time", what);
        }
        let user = crate::user(slot);
        let mut key = Err(format!("its session does not exist, or is blocked: {login:?}"));
        // The newest first: a client may have sent the same nonces with a key that was refused.
        for (_, grant) in self.grants.possible(slot, login.received, faults).into_iter().rev() {
            for own in grant.keys().filter(|_| !grant.blocked) {
                key = key.or_else(|_| {
                    self.upstream.check_login(login, user, &own, GATEWAY, challenges).map(|()| own)
                });
            }
        }
        let key = match key {
            Ok(key) => key,
            Err(what) => return faults.add(UNSENT, format!("command {seq}: {what}")),
        };
        let last = std::mem::replace(&mut self.logins[slot], (login.generation, login.received));
        if last.0 == login.generation && self.is_under_way(last.1, login.received) {
            faults.add("a login was sequenced again", format!("command {seq}: {login:?}"));
        }
        if let Some(ended) = self.marked
            && ended.plus(LOGIN_KNOWN_NS) <= login.received
            && self.clocks_agree
            && faults.calm.during(ended, ended.plus(LOGIN_KNOWN_NS))
        {
            let what = format!("command {seq}: it ended at {}: {login:?}", ended.0);
            faults.add("a login after the end of the day", what);
        }
        let (last, since) = self.login_times[slot];
        if self.clocks_agree
            && login.login_time <= last
            && since.plus(LOGIN_KNOWN_NS) <= login.received
            && faults.calm.during(since, since.plus(LOGIN_KNOWN_NS))
        {
            let what = format!("command {seq}: the last is of {}: {login:?}", last.0);
            faults.add("a login no later than the last", what);
        }
        if made.iter().any(|e| matches!(e.body, EventBody::LoggedIn(_))) {
            self.login_times[slot] = (login.login_time, time);
            // One whose key was replaced on its way binds nobody.
            if self.grants.newest(slot).keys().any(|own| own == key) {
                self.upstream.bind(login, user, &key);
                self.sessions[slot].keys.insert(login.generation, key);
            }
        }
    }

    /// What came at `first` need not show its effect yet, and the same life of the gateway knows of it.
    fn is_under_way(&self, first: Nanos, at: Nanos) -> bool {
        let near = at.since(first) < UNDER_WAY_NS;
        near && self.clocks_agree && self.hours.up_since() <= first
    }

    /// Repeats of a logoff that is under way fill no log.
    fn judge_logoff(&mut self, seq: u64, m: &Logoff, faults: &mut Faults) {
        let Some(last) = self.logoffs.get_mut(m.session.0 as usize) else { return };
        if let Some(last) = last.replace(*m)
            && (last.generation, last.client_next) == (m.generation, m.client_next)
            && self.is_under_way(last.received, m.received)
        {
            faults.add("a logoff was sequenced again", format!("command {seq}: {m:?}"));
        }
    }

    /// Of one burst a session's datagrams are taken in order: what came with it is not passed over.
    fn judge_order(&mut self, seq: u64, head: &MessageHead, made: &[Event], faults: &mut Faults) {
        let Some((at, numbers)) = self.passed_over.get_mut(head.session.0 as usize) else { return };
        if self.clocks_agree && *at == head.received && numbers.contains(&head.client_seq) {
            let burst = self.bursts.iter().find(|(at, _)| *at == head.received);
            // More than one burst may bear the same time.
            if burst.is_some_and(|(_, count)| *count == 1) {
                let what = format!("command {seq}: {head:?}, passed over {numbers:?}");
                faults.add("a burst was not taken in order", what);
            }
        }
        for event in made {
            if let EventBody::NotApplied(m) = &event.body
                && m.from < head.client_seq
            {
                (*at, *numbers) = (head.received, m.from..head.client_seq);
                // The gateway does not count this limit: that would cost each order some instructions.
                if head.client_seq - m.from == Limit::Jump.product() as u64 {
                    self.limits.count(Limit::Jump);
                }
            }
        }
    }

    /// What N covers never came, came later, or came while too much did: more than a client may always
    /// send, and more than there was room for in the second bucket of the rate or beside what was under
    /// way. Or it is a new order of a limited session.
    fn judge_passed_over(
        &mut self,
        seq: u64,
        head: &MessageHead,
        made: &[Event],
        faults: &mut Faults,
    ) {
        let (few, login) = (few(&self.grants, head.session), (head.session, head.generation));
        if self.upstream.is_first_message(login) {
            return;
        }
        for event in made {
            let EventBody::NotApplied(m) = &event.body else { continue };
            let numbers = m.from..head.client_seq.min(m.from + NEAR);
            if !self.clocks_agree || numbers.is_empty() {
                continue;
            }
            let session = self.sessions.get(head.session.0 as usize);
            let was_limited = |at| session.is_some_and(|s| s.allowances.was_limited(at));
            let came = self.upstream.passed_over(login, numbers, head.received, was_limited);
            let Some(came @ PassedOver { number, at, .. }) = came else { continue };
            let may_drop = !self.had_room(head.session, &came)
                && (at == head.received || !self.upstream.sends_few(head.session, at, few));
            if session.is_some_and(|s| number < s.said_applied(at) + JUMP)
                && !may_drop
                && faults.calm.during(at, head.received)
            {
                let what = format!("command {seq}: {number} came at {}: {head:?}", at.0);
                faults.add("a message was dropped without cause", what);
            }
        }
    }

    /// Whether all of the datagram could be taken when it came. Call it before the message that told is
    /// counted: of one burst a lower number is looked at first.
    fn had_room(&self, slot: SessionSlot, came: &PassedOver) -> bool {
        let slot = slot.0 as usize;
        let (Some(counted), Some(window), Some(session)) =
            (self.rates.get(slot), self.windows.get(slot), self.sessions.get(slot))
        else {
            return false;
        };
        let burst = self.bursts.iter().rev().find(|(at, _)| *at == came.at);
        // More than one burst may bear the same time.
        if burst.is_some_and(|(_, count)| *count > 1) {
            return false;
        }
        let rate = self.grants.newest(slot).rate;
        self.grants.of(slot).all(|grant| grant.rate == rate)
            && counted.as_ref().is_none_or(|counted| counted.had_room(came.arrived, came.blocks))
            && window.had_room(session.said_applied(came.at), came.blocks)
    }

    /// A client that does not wait is dropped before it is sequenced.
    fn judge_window(&mut self, (seq, time): (u64, Nanos), head: &MessageHead, faults: &mut Faults) {
        let slot = head.session.0 as usize;
        if !self.clocks_agree || self.bound.get(slot) != Some(&Some(head.generation)) {
            return;
        }
        if let Some(count) = self.windows[slot].message(time, head.client_seq) {
            let what = format!("command {seq}: {count} under way: {head:?}");
            faults.add("too much is under way", what);
        }
    }

    /// What was said to be applied is not sequenced again: a replay flood fills no log.
    pub(super) fn judge_duplicates(&mut self, faults: &mut Faults) {
        for (seq, head) in std::mem::take(&mut self.arrived) {
            let Some(session) = self.sessions.get(head.session.0 as usize) else { continue };
            let applied = session.said_applied(head.received);
            if self.clocks_agree && head.client_seq <= applied {
                let what = format!("command {seq}: {head:?}, K had said {applied}");
                faults.add("a duplicate reached the log", what);
            }
        }
    }

    /// Only new orders and replaces are refused as late: those that their client has marked, those of a limited session, and
    /// any by a venue that was behind. One that came only with the mark is never executed, nor one that waited in the port for too long.
    fn judge_late(
        &self,
        (seq, time): (u64, Nanos),
        (head, arrived): (&MessageHead, Nanos),
        body: &MessageBody,
        faults: &mut Faults,
    ) {
        if head.verdict == Verdict::Ok as u8 && self.upstream.late_marks(head).min() == Some(true) {
            faults.add(
                "an order that its client gave up was executed",
                format!("command {seq}: {head:?}"),
            );
        }
        let adds_risk = matches!(
            body,
            MessageBody::Enter(_) | MessageBody::EnterWith(..) | MessageBody::Replace(_)
        );
        let is_too_old = self.wait_max_ns.is_some_and(|ns| head.received.since(arrived) > ns);
        if head.verdict == Verdict::Ok as u8 && adds_risk && is_too_old {
            faults.add(
                "an order that waited too long was executed",
                format!("command {seq}: {head:?}"),
            );
        }
        if head.verdict != Verdict::LATE {
            return;
        }
        let was_behind = |wait_ns| {
            !self.clocks_agree
                || !faults.calm.during(Nanos(arrived.0.saturating_sub(wait_ns)), time)
        };
        let session = self.sessions.get(usize::from(head.session.0));
        let has_cause = self.upstream.late_marks(head).any(|is_marked| is_marked)
            || session.is_some_and(|session| session.allowances.was_limited(time))
            || self.wait_max_ns.is_some_and(was_behind);
        if !adds_risk || !has_cause {
            faults.add(
                "a message was called late without cause",
                format!("command {seq}: {head:?} {body:?}"),
            );
        }
    }

    /// A session is throttled when it is above its rate, and only then.
    fn judge_verdict(
        &mut self,
        seq: u64,
        head: &MessageHead,
        (arrived, well_formed): (Nanos, bool),
        faults: &mut Faults,
    ) {
        let slot = head.session.0 as usize;
        let Some(counted) = self.rates.get_mut(slot) else { return };
        let is_throttled = head.verdict == Verdict::Throttled as u8;
        let in_force = self.grants.rate(slot, head.received, faults);
        counted.take_if(|counted| Some(counted.in_force) != in_force);
        if let Some(in_force) = in_force {
            let counted = counted.get_or_insert_with(|| SessionRate::new(in_force, arrived));
            if let Err(rule) = counted.count(arrived, is_throttled) {
                faults.add(rule, format!("command {seq}: {head:?}"));
            }
        }
        let expected = if well_formed { Verdict::Ok } else { Verdict::Malformed };
        let is_late = head.verdict == Verdict::LATE && well_formed;
        if head.verdict != expected as u8 && !is_late && !is_throttled {
            let what = format!("command {seq}: expected {expected:?}, got {head:?}");
            faults.add("a block has the wrong verdict", what);
        }
    }

    /// The end of a session that has not taken effect is said again, but not at every look.
    fn judge_down_again(&mut self, seq: u64, time: Nanos, m: &SessionDown, faults: &mut Faults) {
        let Some(last) = self.downs.get_mut(m.session.0 as usize) else { return };
        let before = last.replace((m.generation, time));
        if let Some((generation, at)) = before
            && generation == m.generation
            && self.clocks_agree
            && self.hours.up_since() <= at
            && time.since(at) < DOWN_AGAIN_NS
            && faults.calm.during(at, time)
        {
            let what =
                format!("command {seq}: {m:?}, {} us after the last", time.since(at) / 1_000);
            faults.add("the end of a session is said again too soon", what);
        }
    }

    /// A session ends only after its dead time.
    fn judge_down(
        &self,
        seq: u64,
        time: Nanos,
        slot: SessionSlot,
        generation: u32,
        faults: &mut Faults,
    ) {
        let Some(session) = self.sessions.get(slot.0 as usize) else { return };
        let Some((bound, dead_ns, since)) = session.binding(time) else { return };
        // What was heard while the command was under way is another matter.
        let until = Nanos(time.0.saturating_sub(50 * MS));
        let heard = self.upstream.heard(slot, generation, until).unwrap_or(Nanos(0));
        let heard = heard.max(self.hours.up_since()).max(since);
        // While nobody could hear him he was not silent; had he been for long enough before, the command
        // may have been on its way.
        let was_dead = |by: Nanos| {
            let heard = self.upstream.heard(slot, generation, by).unwrap_or(Nanos(0));
            heard.max(self.hours.up_since()).max(since).plus(dead_ns) <= by
        };
        let too_soon = |deaf: &&Deaf| {
            let heard_again = time.since(deaf.until) + 5 * MS < dead_ns;
            let before = if deaf.others { deaf.from.plus(STALL_NS) } else { deaf.from };
            heard_again && self.hours.up_since() < deaf.from && !was_dead(before)
        };
        let deaf = faults.deaf_before(time).find(too_soon);
        if let Some(deaf) = deaf
            && bound == generation
            && !self.hours.is_healing()
        {
            let (back, dead) = (time.since(deaf.until) / MS, dead_ns / MS);
            let what =
                format!("command {seq}: session {} could be heard for {back} of {dead} ms", slot.0);
            faults.add("a session was ended too early", what);
            return;
        }
        // Nor does it count that it was heard while the sequencer stood still with it in its ring.
        // Nobody is dead before the exchange could hear him for that long.
        let away = time.since(self.hours.up_since()) + MS < dead_ns;
        let early = time.since(heard) + MS < dead_ns && (away || faults.calm.during(heard, time));
        if bound == generation && early {
            let (silent, dead) = (time.since(heard) / MS, dead_ns / MS);
            let what =
                format!("command {seq}: session {} was silent for {silent} of {dead} ms", slot.0);
            faults.add("a session was ended too early", what);
        }
    }
}
