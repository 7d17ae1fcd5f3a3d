//! Sessions: sequence numbers of blocks, logins, and the two actions that run over many orders.

use super::order::No;
use super::sweep::STEP;
use super::{Cause, Day, MASS_CANCEL_MAX, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::command::*;
use rialto_exchange::event;

/// Blocks further above the expected one than this are dropped (session.md 9).
const JUMP_MAX: u64 = 65_536;

/// Flag of a login: cancel on disconnect.
const CANCEL_ON_DISCONNECT: u8 = 1;

impl Naive {
    pub(super) fn on_message(&mut self, head: &MessageHead, body: &MessageBody, origin: &Origin) {
        let slot = head.session;
        if !self.is_current(slot, head.generation) {
            return;
        }
        let next = self.state_of(slot).next;
        let seq = head.client_seq;
        if seq < next || seq - next > JUMP_MAX {
            return;
        }
        if self.rules.long_ids() {
            self.say_origin(slot, body, origin);
        }
        if seq > next {
            // Said before the block counts: this event's applied-through is seq - 1.
            self.session_mut(slot).next = seq;
            self.not_applied(slot, next, seq - next);
        }
        self.session_mut(slot).next = seq + 1;

        let said_before = self.out.len();
        self.on_block(slot, head, body);
        if self.out[said_before..].iter().all(|e| e.head.session != slot) {
            let next_report = self.state_of(slot).next_report;
            self.report(slot, event::Applied { next_report });
        }
    }

    fn say_origin(&mut self, session: SessionSlot, body: &MessageBody, origin: &Origin) {
        let urn = match *body {
            MessageBody::Enter(Enter { urn, .. })
            | MessageBody::EnterWith(Enter { urn, .. }, _)
            | MessageBody::Replace(Replace { urn, .. })
            | MessageBody::MassCancel(MassCancel { urn, .. })
            | MessageBody::Unparsed(Unparsed { urn, .. }) => urn,
            MessageBody::Cancel(_) => Urn(0),
            MessageBody::Query
            | MessageBody::BalanceQuery(_)
            | MessageBody::SymbolQuery(_)
            | MessageBody::SwitchEntry(_) => return,
        };
        if !origin.client_id.is_empty() {
            let (text, old_urn, quantity) = (origin.client_id, Urn(0), Quantity(0));
            let mut id =
                event::ClientId { urn, session, letter: b'O', zero: 0, text, old_urn, quantity };
            match body {
                MessageBody::Replace(m) => (id.letter, id.old_urn) = (b'U', m.old_urn),
                MessageBody::Cancel(m) => {
                    (id.letter, id.old_urn, id.quantity) = (b'X', m.urn, m.quantity)
                }
                MessageBody::MassCancel(_) => id.letter = b'C',
                MessageBody::Unparsed(m) => id.letter = m.letter,
                _ => {}
            }
            self.say(id);
        }
        if !origin.key.is_empty() {
            self.say(event::KeyName { urn, session, zero: [0; 2], text: origin.key });
        }
    }

    pub(super) fn on_void(&mut self, head: &MessageHead) {
        let (slot, seq) = (head.session, head.client_seq);
        if !self.is_current(slot, head.generation) {
            return;
        }
        let next = self.state_of(slot).next;
        if seq < next || seq - next > JUMP_MAX {
            return;
        }
        if seq > next {
            self.session_mut(slot).next = seq;
            self.not_applied(slot, next, seq - next);
        }
        self.session_mut(slot).next = seq + 1;
        self.not_applied(slot, seq, 1);
    }

    fn on_block(&mut self, slot: SessionSlot, head: &MessageHead, body: &MessageBody) {
        let ok = head.verdict == Verdict::Ok as u8;
        let late = head.verdict == Verdict::LATE && self.rules.refuses_late_orders();
        let throttled = late || head.verdict == Verdict::Throttled as u8;
        let reason = if late { RejectCode::OVERLOADED } else { RejectReason::PortRate.into() };
        match body {
            MessageBody::Enter(m) if ok => self.on_enter(slot, m, Conditions::NONE),
            MessageBody::EnterWith(..) if !self.rules.acts() => {
                self.not_applied(slot, head.client_seq, 1)
            }
            MessageBody::EnterWith(m, with) if ok => self.on_enter(slot, m, *with),
            MessageBody::Replace(m) if ok => self.on_replace(slot, m),
            MessageBody::Cancel(m) if ok || throttled => self.on_cancel(slot, m),
            MessageBody::Query if ok => {
                let next_urn = self.next_urn(slot);
                self.report(slot, event::QueryResponse { next_urn });
            }
            MessageBody::BalanceQuery(m) if ok && self.rules.answers_queries() => {
                self.report(slot, self.balance_for(slot, m));
            }
            MessageBody::SymbolQuery(m) if ok && self.rules.answers_queries() => {
                self.report(slot, self.symbol_info(m));
            }
            MessageBody::Enter(m) | MessageBody::EnterWith(m, _) if throttled => {
                if self.consume(slot, m.urn) {
                    self.reject_enter(slot, m, reason.0, None);
                }
            }
            MessageBody::Replace(m) if throttled && self.keeps_old(m) => {
                match self.find(slot, m.old_urn) {
                    _ if m.urn.0 <= self.state_of(slot).last_urn => {}
                    Some(old) => {
                        let old = self.orders[&old];
                        self.reject_replace(slot, m, &old, No { reason: reason.0, barred: None });
                    }
                    None => self.reject_late_replace(slot, m),
                }
            }
            MessageBody::Replace(m) if throttled => {
                if let Some(old) = self.find(slot, m.old_urn) {
                    if self.refuses_cancels(self.orders[&old].locate) {
                        self.report(slot, event::CancelRefused { urn: m.old_urn });
                    } else {
                        let by = event::CanceledBy::Throttle;
                        let refused = if late { reason.0 } else { 0 };
                        let cause = Cause { reason: CancelReason::System as u8, by, refused };
                        self.cancel_resting(old, cause);
                    }
                }
            }
            MessageBody::MassCancel(MassCancel { urn, .. })
            | MessageBody::SwitchEntry(SwitchEntry { urn, .. })
                if (ok || throttled) && self.rules.acts() =>
            {
                if !self.consume(slot, *urn) {
                    return;
                }
                let done = match body {
                    MessageBody::MassCancel(m) => self.on_mass_cancel(slot, m),
                    MessageBody::SwitchEntry(m) if ok || m.enable == 0 => {
                        self.on_switch(slot, m).map_err(RejectCode::from)
                    }
                    _ => Err(RejectReason::PortRate.into()),
                };
                if let Err(reason) = done {
                    let blank = self.rejected(*urn, ClOrdId::BLANK, reason.0);
                    self.report(slot, event::Rejected { request: 1, ..blank });
                }
            }
            MessageBody::Unparsed(m)
                if !throttled && matches!(m.letter, b'O' | b'U') && m.has_urn == 1 =>
            {
                if self.consume(slot, m.urn) {
                    let blank = self.rejected(m.urn, m.cl_ord_id, RejectReason::Other as u16);
                    self.report(slot, blank);
                }
            }
            _ => self.not_applied(slot, head.client_seq, 1),
        }
    }

    /// Uses a client reference up; false when it is not above the last.
    pub(super) fn consume(&mut self, slot: SessionSlot, urn: Urn) -> bool {
        let s = self.session_mut(slot);
        let above = urn.0 > s.last_urn;
        if above {
            s.last_urn = urn.0;
        }
        above
    }

    /// Lowest reference that is still free, 0 when they are used up.
    fn next_urn(&self, slot: SessionSlot) -> u32 {
        self.state_of(slot).last_urn.checked_add(1).unwrap_or(0)
    }

    fn not_applied(&mut self, slot: SessionSlot, from: u64, count: u64) {
        self.report(slot, event::NotApplied { from, count: count as u32 });
    }

    /// A refusal that says nothing yet of what was asked for.
    fn rejected(&self, urn: Urn, cl_ord_id: ClOrdId, why: u16) -> event::Rejected {
        event::Rejected {
            urn,
            reason: why,
            cl_ord_id,
            price: 0,
            quantity: Quantity(0),
            symbol: Symbol::BLANK,
            account: AccountName::BLANK,
            side: 0,
            capacity: 0,
            barred: 0,
            request: 0,
            received: self.received,
        }
    }

    pub(super) fn reject_enter(
        &mut self,
        slot: SessionSlot,
        m: &Enter,
        why: u16,
        barred: Option<event::Barred>,
    ) {
        let default = self.today.sessions[slot.0 as usize].default_account;
        let default = self.today.accounts[default.0 as usize].name;
        let rejected = event::Rejected {
            price: m.price,
            quantity: m.quantity,
            symbol: m.symbol,
            account: if m.flags & FLAG_ACCOUNT == 0 { default } else { m.account },
            side: m.side,
            capacity: m.capacity,
            barred: barred.map_or(0, |cause| cause as u8),
            ..self.rejected(m.urn, m.cl_ord_id, why)
        };
        self.report(slot, rejected);
    }

    /// Refuses a replace, which uses its reference up; the order stays.
    pub(super) fn reject_replace(&mut self, slot: SessionSlot, m: &Replace, order: &Order, no: No) {
        self.consume(slot, m.urn);
        let rejected = event::Rejected {
            price: m.price,
            quantity: m.quantity,
            symbol: self.today.symbols[order.locate.0 as usize - 1].symbol,
            account: self.today.accounts[order.account.0 as usize].name,
            side: order.side_letter(),
            capacity: order.capacity,
            barred: no.barred.map_or(0, |cause| cause as u8),
            ..self.rejected(m.urn, m.cl_ord_id, no.reason)
        };
        self.report(slot, rejected);
    }

    pub(super) fn keeps_old(&self, m: &Replace) -> bool {
        m.keep_old == KEEP_OLD && self.rules.acts()
    }

    /// The order that `m` names is not live.
    pub(super) fn reject_late_replace(&mut self, slot: SessionSlot, m: &Replace) {
        self.consume(slot, m.urn);
        let blank = self.rejected(m.urn, m.cl_ord_id, RejectReason::ReplaceNotAllowed as u16);
        self.report(slot, blank);
    }

    /// True when the session exists and is bound under this generation.
    fn is_current(&self, slot: SessionSlot, generation: u32) -> bool {
        self.sessions.get(slot.0 as usize).is_some_and(|s| s.bound && s.generation == generation)
    }

    pub(super) fn on_login(&mut self, m: &Login) {
        let known = (m.session.0 as usize) < self.sessions.len();
        if !known || self.controls.is_blocked(self.firm_of_session(m.session)) {
            return;
        }
        let s = self.session_mut(m.session);
        let next_generation = s.generation.checked_add(1) == Some(m.generation);
        let later = s.login_time.is_none_or(|last| m.login_time > last);
        if !next_generation || !later {
            return;
        }
        s.bound = true;
        s.cancel_on_disconnect = m.flags & CANCEL_ON_DISCONNECT != 0;
        s.generation = m.generation;
        s.login_time = Some(m.login_time);
        let next_report = s.next_report;
        let next_urn = self.next_urn(m.session);
        self.report(
            m.session,
            event::LoggedIn {
                generation: m.generation,
                flags: m.flags,
                version: m.version,
                dead_time_ms: m.dead_time_ms,
                token: m.token,
                port: m.port,
                ip: m.ip,
                client_nonce: m.client_nonce,
                server_nonce: m.server_nonce,
                next_report,
                login_time: m.login_time,
                next_urn,
                credentials: m.credentials,
            },
        );
    }

    pub(super) fn on_logoff(&mut self, m: &Logoff) {
        let current = self.is_current(m.session, m.generation);
        if current && self.state_of(m.session).next == m.client_next {
            self.unbind(m.session, event::EndedBy::Logoff);
        }
    }

    pub(super) fn on_session_down(&mut self, m: &SessionDown) {
        if self.is_current(m.session, m.generation) {
            self.unbind(m.session, event::EndedBy::Silence);
        }
    }

    fn unbind(&mut self, slot: SessionSlot, by: event::EndedBy) {
        self.end_binding(slot, by);
        if self.state_of(slot).cancel_on_disconnect && !self.closing.contains(&slot) {
            self.closing.push_back(slot);
            self.cancel_some(Some(slot), MASS_CANCEL_MAX);
            self.start_over(slot);
        }
    }

    pub(super) fn end_binding(&mut self, slot: SessionSlot, by: event::EndedBy) {
        let s = self.session_mut(slot);
        s.bound = false;
        let generation = s.generation;
        self.report(slot, event::SessionEnded { generation, by: by as u8, zero: [0; 3] });
    }

    /// Cancels up to `left` orders, of `only` that session or else of those that wait,
    /// first come first; a session without orders waits no longer.
    /// In a halt and in an auction nothing is canceled.
    fn cancel_some(&mut self, only: Option<SessionSlot>, mut left: usize) {
        if self.are_sweeps_paused() {
            if let Some(slot) = only
                && self.orders_of(slot).is_empty()
            {
                self.closing.retain(|&s| s != slot);
            }
            return;
        }
        let waiting: Vec<SessionSlot> = match only {
            Some(slot) => vec![slot],
            None => self.closing.iter().copied().collect(),
        };
        for slot in waiting {
            for order in self.not_passed(slot).into_iter().take(left) {
                let by = event::CanceledBy::Disconnect;
                let cause = Cause { reason: CancelReason::System as u8, by, refused: 0 };
                self.cancel_or_pass(order, cause, |order| order.tif == GOOD_TILL_CANCELED);
                left -= 1;
            }
            if !self.not_passed(slot).is_empty() {
                return;
            }
            self.closing.retain(|&s| s != slot);
            self.closing_first.retain(|&s| s != slot);
            self.start_over(slot);
        }
    }

    /// Forgets which orders of a session were passed over.
    fn start_over(&mut self, slot: SessionSlot) {
        self.orders.values_mut().for_each(|order| order.passed &= order.session != slot);
    }

    fn cancel_or_pass(
        &mut self,
        order_ref: OrderRef,
        cause: Cause,
        stays: impl Fn(&Order) -> bool,
    ) {
        match self.orders.get_mut(&order_ref) {
            Some(order) if stays(order) => order.passed = true,
            _ => self.cancel_resting(order_ref, cause),
        }
    }

    /// Open orders of a session that its mass cancel has not come to, oldest first.
    fn not_passed(&self, slot: SessionSlot) -> Vec<OrderRef> {
        self.refs_where(|order| order.session == slot && !order.passed)
    }

    /// True while the session's mass cancel is not done.
    pub(super) fn is_entry_closed(&self, slot: SessionSlot) -> bool {
        self.closing.contains(&slot)
    }

    /// True while a mass cancel, or the cancel of an ended session's orders, is not complete.
    pub fn cancels_wait(&self) -> bool {
        !self.closing.is_empty() || !self.sweeps.is_empty()
    }

    /// True when the engine has to issue Continue.
    pub fn continue_wanted(&self) -> bool {
        let waits = self.cancels_wait() || (self.day == Day::Running && self.has_steps());
        self.day == Day::Ending || self.is_booked || (waits && self.mode != Mode::Halt)
    }

    pub(super) fn on_continue(&mut self) {
        self.tell_busts();
        self.halt_at_once();
        if self.day == Day::Ending {
            if self.is_any_uncrossing() {
                self.step_all();
            } else if !self.is_booked {
                self.expire_some();
            }
            return;
        }
        self.step_all();
        if self.are_sweeps_paused() {
            return;
        }
        let Some(&first) = self.closing.front() else { return self.sweep_on(STEP) };
        if !self.genesis.has_fair_use {
            return self.cancel_some(None, MASS_CANCEL_MAX);
        }
        let is_shared = !self.sweeps.is_empty();
        self.cancel_some(None, if is_shared { MASS_CANCEL_MAX / 2 } else { MASS_CANCEL_MAX });
        let mut closing = Vec::from(std::mem::take(&mut self.closing));
        closing.sort_by_key(|&slot| self.firm_of_session(slot) == self.firm_of_session(first));
        self.closing = closing.into();
        self.sweep_on(STEP / 2);
    }

    pub(super) fn on_end_of_day(&mut self) {
        self.day = Day::Ending;
        self.drop_waiting_auctions();
        // What a disconnected session still had open expires with all the rest.
        self.closing.clear();
        self.slots().for_each(|slot| self.start_over(slot));
        self.phase = Phase::Closed;
        if !self.is_any_uncrossing() && !self.is_booked {
            self.expire_some();
        }
    }

    /// Expires up to [`MASS_CANCEL_MAX`] orders, by session and age; with none left, ends the day.
    fn expire_some(&mut self) {
        let all: Vec<OrderRef> = self.slots().flat_map(|slot| self.not_passed(slot)).collect();
        let date = self.genesis.trading.lasting.date;
        for &order in all.iter().take(MASS_CANCEL_MAX) {
            let by = event::CanceledBy::EndOfDay;
            let reason = if self.rules.standard_codes() { b'T' } else { b'E' };
            let is_swept = self.sweeps.iter().any(|sweep| self.would_sweep(sweep, order));
            let stays = |order: &Order| order.last_date > date && !is_swept;
            self.cancel_or_pass(order, Cause { reason, by, refused: 0 }, stays);
        }
        if all.len() > MASS_CANCEL_MAX {
            return;
        }
        self.day = Day::Over;
        self.sweeps.clear();
        self.say_close();
        self.say(event::System { code: b'E', zero: [0; 7] });
        self.say(event::System { code: b'C', zero: [0; 7] });
        for slot in self.slots() {
            self.report(slot, event::SessionMark { code: b'E', zero: [0; 7] });
        }
        for slot in self.slots() {
            if self.state_of(slot).bound {
                self.end_binding(slot, event::EndedBy::EndOfDay);
            }
        }
    }

    /// Open orders of a session, oldest first.
    pub(super) fn orders_of(&self, slot: SessionSlot) -> Vec<OrderRef> {
        self.refs_where(|order| order.session == slot)
    }

    /// The open orders of which something is true, oldest first.
    pub(super) fn refs_where(&self, is_true: impl Fn(&Order) -> bool) -> Vec<OrderRef> {
        self.orders.iter().filter(|(_, order)| is_true(order)).map(|(r, _)| *r).collect()
    }
}
