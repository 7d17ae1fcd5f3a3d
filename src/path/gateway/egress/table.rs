//! Table: what egress knows of every session, and which of them have something to do.
//!
//! Consumes committed events; produces reports in memory, the [`SessionBoard`], and lists of the sessions that are to
//! be served. Sends nothing.

use super::deadlines::Deadlines;
use crate::board::{Binding, Grant, SessionBoard};
use crate::gateway::GatewayConfig;
use crate::gateway::allowance::Times;
use crate::gateway::client::{Client, address_of};
use crate::gateway::credentials::Credentials;
use crate::gateway::reports::ReportMemory;
use crate::gateway::translate::{accepted, has_instructions, report_of};
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use rialto_exchange::event::{Accepted, Event, EventBody, EventHead, LoggedIn};
use rialto_exchange::roster::Roster;
use rialto_store::Record;
use std::collections::VecDeque;
use std::sync::Arc;

/// The sessions, and who of them has something to do.
pub(super) struct Table {
    pub(super) board: Arc<SessionBoard>,
    pub(super) credentials: Credentials,
    /// `None`: acts change no session.
    pub(super) roster: Option<Roster>,
    pub(super) clients: Box<[Client]>,
    pub(super) memory: ReportMemory,
    pub(super) deadlines: Deadlines,
    /// Sessions with reports to send in this cycle, in the order of their first ones: whose message came first
    /// is answered first.
    pub(super) dirty: VecDeque<SessionSlot>,
    /// Sessions with a deadline that is due in this very cycle, in the same order.
    pub(super) urgent: VecDeque<SessionSlot>,
    /// Sessions with a replay under way.
    pub(super) replaying: VecDeque<SessionSlot>,
    /// Commands whose reports go out in this cycle, for the latency.
    pub(super) measured: Vec<Seq>,
    /// `None`: the venue tells no allowances.
    pub(super) times: Option<Times>,
    /// Sessions whose firm is on the board: the first ones.
    pub(super) with_firm: usize,
    midnight: Nanos,
    pub(super) epoch: u32,
    pub(super) replay_packets_max: u16,
    /// The day is over, and not all have been told so yet.
    pub(super) ending: bool,
}

impl Table {
    /// Nothing read yet.
    pub(super) fn new(config: &GatewayConfig, board: Arc<SessionBoard>) -> Table {
        let sessions = config.sessions.len();
        let kept = config.reports_kept.max(2 * Limit::EgressBatch.product());
        let clients = config.sessions.iter().map(|s| Client::new(s, config));
        let users = config.sessions.iter().map(|s| s.user).take_while(|user| !user.is_blank());
        for (slot, user) in (0..).map(SessionSlot).zip(users) {
            board.set_grant(slot, &Grant::configured(user));
        }
        Table {
            board,
            roster: None,
            credentials: Credentials::new(config),
            clients: clients.collect(),
            memory: ReportMemory::new(sessions, kept),
            deadlines: Deadlines::new(sessions, &config.limits),
            dirty: VecDeque::with_capacity(sessions),
            urgent: VecDeque::with_capacity(sessions),
            replaying: VecDeque::with_capacity(sessions),
            measured: Vec::with_capacity(Limit::EgressBatch.product()),
            times: config.wait_max_ns.map(|ns| Times::new(ns, &config.limits)),
            with_firm: 0,
            midnight: config.midnight,
            epoch: config.epoch,
            replay_packets_max: config.replay_packets_max.min(u16::MAX as usize) as u16,
            ending: false,
        }
    }

    /// Takes the event of `record` into the tables, if it is an ordinary one: of ours, no rare report, and not about a
    /// session itself. False: nothing was done, and it is for [`Table::note`]. `live` as there.
    #[inline(always)]
    pub(super) fn note_ordinary(&mut self, record: &Record<'_>, live: Option<Nanos>) -> bool {
        let Some(head) = EventHead::get(record.payload) else { return false };
        let kept = match record.kind {
            Accepted::KIND => self.keep_accepted(&head, record),
            _ => self.keep_ordinary(record),
        };
        let Some(is_kept) = kept else { return false };
        self.advance(&head, is_kept, live, None);
        true
    }

    /// Takes any event into the tables. `live`: the time of this cycle, or `None` in recovery.
    #[inline(never)]
    pub(super) fn note(&mut self, event: &Event, time: Nanos, live: Option<Nanos>) {
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(deed) = enacted.deed.open()
        {
            self.enact(&deed);
        }
        let is_kept = self.keep_any(event, time);
        self.advance(&event.head, is_kept, live, Some(event));
    }

    /// Puts the report that `event` is into memory; false if it is none.
    #[inline(always)]
    fn keep_report(&mut self, event: &Event, time: Nanos) -> bool {
        let Some(report) = report_of(event, time.since(self.midnight)) else { return false };
        self.keep(
            &event.head,
            #[inline(always)]
            |out| report.encode(out),
        )
    }

    /// [`Table::keep_report`] for the event of `record`; `None` if it is no ordinary one.
    #[inline(always)]
    fn keep_ordinary(&mut self, record: &Record<'_>) -> Option<bool> {
        Event::decode_with(
            record.kind,
            record.payload,
            #[cfg_attr(not(debug_assertions), inline(always))]
            |event| {
                use EventBody::{Applied, Enacted, EntrySwitched, LoggedIn, MassCanceled};
                use EventBody::{Broken, Restated, SessionEnded, SessionMark};
                match event.body {
                    LoggedIn(_) | SessionEnded(_) | SessionMark(_) | Applied(_) => None,
                    Enacted(_) | MassCanceled(_) | EntrySwitched(_) => None,
                    Restated(_) | Broken(_) => None,
                    _ => Some(self.keep_report(event, record.time)),
                }
            },
        )?
    }

    /// The same for the record of an Accepted. Without instructions it passes through neither `Event` nor `Report`: the
    /// compiler cuts an enum at the fields of all its variants, and would move the order's id byte by byte.
    #[inline(always)]
    fn keep_accepted(&mut self, head: &EventHead, record: &Record<'_>) -> Option<bool> {
        let order = Accepted::get(record.payload.get(EventHead::SIZE..)?)?;
        if has_instructions(&order) {
            return Some(self.keep_any(&Event::decode(record.kind, record.payload)?, record.time));
        }
        let report = accepted(&order, record.time.since(self.midnight));
        Some(self.keep(
            head,
            #[inline(always)]
            |out| report.encode(out),
        ))
    }

    /// Lets `write` put the report into memory, if `head` gives it a session and a number.
    #[inline(always)]
    fn keep(&mut self, head: &EventHead, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let is_report = head.report != 0 && usize::from(head.session.0) < self.clients.len();
        if is_report {
            self.memory.put(head.session, head.report, write);
        }
        is_report
    }

    /// One copy of [`Table::keep_report`] for the rarer reports.
    #[inline(never)]
    fn keep_any(&mut self, event: &Event, time: Nanos) -> bool {
        self.keep_report(event, time)
    }

    /// Moves the numbers of the event's session, and then its deadlines. `is_kept`: the event is a report in memory.
    /// `rare`: the event, if it may be about the session itself.
    #[inline(always)]
    fn advance(
        &mut self,
        head: &EventHead,
        is_kept: bool,
        live: Option<Nanos>,
        rare: Option<&Event>,
    ) {
        let slot = head.session;
        // `NO_SESSION` is beyond every table.
        let Some(mut client) = self.clients.get_mut(slot.0 as usize) else { return };
        let moved = head.applied > client.applied;
        client.applied = client.applied.max(head.applied);
        if is_kept {
            client.next_report = head.report + 1;
            if client.bound && live.is_some() && !client.dirty {
                client.dirty = true;
                self.dirty.push_back(slot);
            }
        }
        // Numbers before bindings: whoever sees a binding sees at least its numbers.
        self.board.advance(slot, client.applied, client.next_report);
        if let Some(event) = rare {
            self.note_session(event, live);
            client = &mut self.clients[slot.0 as usize];
        }
        let Some(now) = live else { return };
        if moved {
            client.applied_moved(now);
        }
        if head.report != 0
            && client.bound
            && self.measured.last() != Some(&head.command)
            && self.measured.len() < Limit::EgressBatch.product()
        {
            self.measured.push(head.command);
        }
        self.deadlines.note(slot.0 as usize, client.deadline());
    }

    /// What an event says about its session itself, which exists.
    fn note_session(&mut self, event: &Event, live: Option<Nanos>) {
        let slot = event.head.session;
        let client = &mut self.clients[slot.0 as usize];
        match &event.body {
            EventBody::LoggedIn(login) => {
                let login = self.credentials.complete(slot, login);
                // Its key was withdrawn by a restart, or by an act that overtook the login: nothing more goes there,
                // and the timer ends the session.
                let withdrawn = self.credentials.withdrawn(slot, &login);
                let terms = self.credentials.of(slot);
                let has_old_key = terms.is_old(&login);
                client.key = *terms.key_of(has_old_key);
                client.log_in(&login, event.head.applied, live.filter(|_| !withdrawn));
                client.bound = !withdrawn;
                // Heard before it is bound: the timer may run on another thread, and ends who is bound and was
                // last heard long ago.
                if let Some(now) = live {
                    self.board.hear(slot, now);
                }
                let binding = binding_of(&login);
                self.board
                    .bind(slot, &Binding { bound: !withdrawn, withdrawn, has_old_key, ..binding });
            }
            EventBody::SessionEnded(ended) => {
                let (_, binding) = self.board.binding(slot);
                client.end(ended, live);
                // Who logged in with a key that was withdrawn gets no reports any more.
                client.served &= !binding.withdrawn;
                let served = client.served;
                self.board
                    .bind(slot, &Binding { bound: false, withdrawn: false, served, ..binding });
            }
            EventBody::SessionMark(mark) if mark.code == b'E' => {
                self.ending = true;
                self.board.end_day();
            }
            EventBody::Applied(_) => {
                if let Some(now) = live.filter(|_| !planted::is(Bug::AnsweredLater)) {
                    client.want_applied(now);
                }
            }
            _ => {}
        }
    }

    /// Notes it when nobody is left whom the end has to be told. Cost: O(sessions).
    #[cold]
    pub(super) fn end_told(&mut self, now: Nanos) {
        if !self.clients.iter().any(Client::owes_end) {
            self.ending = false;
            self.board.tell_end(now);
        }
    }

    /// The session's deadline may have come nearer, perhaps to this cycle.
    pub(super) fn schedule(&mut self, slot: SessionSlot, now: Nanos) {
        if let Some(client) = self.clients.get_mut(slot.0 as usize) {
            let deadline = client.deadline();
            self.deadlines.note(slot.0 as usize, deadline);
            if deadline <= now && !client.urgent {
                client.urgent = true;
                self.urgent.push_back(slot);
            }
        }
    }
}

fn binding_of(login: &LoggedIn) -> Binding {
    Binding {
        bound: true,
        withdrawn: false,
        served: false,
        has_old_key: false,
        generation: login.generation,
        flags: login.flags,
        dead_time_ms: login.dead_time_ms,
        token: login.token,
        address: address_of(login),
        client_nonce: login.client_nonce,
        server_nonce: login.server_nonce,
        login_time: login.login_time,
    }
}
