//! What the exchange remembers of sessions: numbers, binding, and each one's orders in order of
//! entry.
//!
//! Consumes logins and message heads; produces the numbers that stand in event heads. Must not know
//! addresses' meaning, keys or time-outs: the gateway and the timer decide those.

use super::turns;
use crate::book::arena::{Arena, NONE, Order};
use crate::genesis::SessionSpec;
use crate::state_hash::{self, SessionState};
use crate::view::SessionView;
use rialto_base::planted::{self, Bug};
use rialto_base::table::soon;
use rialto_base::types::*;
use std::collections::VecDeque;

/// Flag of a login: cancel on disconnect.
pub(crate) const CANCEL_ON_DISCONNECT: u8 = 1;

/// One session.
#[repr(C, align(64))]
pub(crate) struct Session {
    /// Next client sequence, from 1.
    pub(crate) next_client_seq: u64,
    /// Next report number, from 1.
    pub(crate) next_report: u64,
    /// The client's time in its last login.
    pub(crate) login_time: Nanos,
    /// Login generation, 0 before the first.
    pub(crate) generation: u32,
    /// Highest reference consumed, 0 = none.
    pub(crate) last_urn: Urn,
    /// Its oldest resting order, [`NONE`] without.
    pub(crate) oldest: u32,
    youngest: u32,
    pub(crate) open_orders: u32,
    /// Slot of the order that a sweep looks at next, [`NONE`] at the end of the list. It counts only while a sweep that
    /// has kept its place stands at this session.
    pub(crate) swept: u32,
    /// Slot of the last order that its waiting cancel on disconnect, or the day's end, has left open; or [`NONE`].
    pub(crate) passed: u32,
    pub(crate) firm: u16,
    pub(crate) default_account: AccountSlot,
    pub(crate) bound: bool,
    pub(crate) cancel_on_disconnect: bool,
    /// A mass cancel goes on: Enter and Replace are refused.
    pub(crate) entry_closed: bool,
    /// An auction has become due since that mass cancel began.
    pub(crate) precedes_auction: bool,
    /// It has disabled its order entry.
    pub(crate) disabled: bool,
    /// Its firm has a control, so its orders need the checks of `risk::members`.
    pub(crate) guarded: bool,
}

const _: () = assert!(size_of::<Session>() == 64);

impl Session {
    /// Next reference above the last; 0 = used up.
    pub(crate) fn next_urn(&self) -> u32 {
        self.last_urn.0.checked_add(1).unwrap_or(0)
    }

    /// Client sequence applied through.
    #[inline(always)]
    pub(crate) fn applied(&self) -> u64 {
        self.next_client_seq.wrapping_sub(1)
    }

    fn state(&self) -> SessionState {
        SessionState {
            bound: self.bound,
            generation: self.generation,
            next_client_seq: self.next_client_seq,
            next_report: self.next_report,
            last_urn: self.last_urn,
        }
    }
}

/// All sessions of the day, and those whose mass cancel waits for a Continue.
pub(crate) struct Sessions {
    rows: Vec<Session>,
    /// The next one first.
    waiting: VecDeque<SessionSlot>,
}

impl Sessions {
    /// Unbound sessions at the start of the day, with room for `most`. Allocates.
    pub(crate) fn new(specs: &[SessionSpec], most: usize) -> Sessions {
        let (rows, waiting) = (Vec::with_capacity(most), VecDeque::with_capacity(2 * most));
        let mut sessions = Sessions { rows, waiting };
        specs.iter().for_each(|spec| sessions.add(spec));
        sessions
    }

    /// An unbound session in the next slot.
    pub(crate) fn add(&mut self, spec: &SessionSpec) {
        self.rows.push(Session {
            next_client_seq: 1,
            next_report: 1,
            login_time: Nanos(0),
            generation: 0,
            last_urn: Urn(0),
            oldest: NONE,
            youngest: NONE,
            open_orders: 0,
            swept: NONE,
            passed: NONE,
            firm: spec.firm,
            default_account: spec.default_account,
            bound: false,
            cancel_on_disconnect: false,
            entry_closed: false,
            precedes_auction: false,
            disabled: false,
            guarded: false,
        });
    }

    pub(crate) fn count(&self) -> u16 {
        self.rows.len() as u16
    }

    /// A session that a command named.
    #[inline(always)]
    pub(crate) fn get(&self, slot: SessionSlot) -> Option<&Session> {
        self.rows.get(slot.0 as usize)
    }

    /// A session that a command named, if it is bound under this generation.
    #[inline(always)]
    pub(crate) fn bound(&mut self, slot: SessionSlot, generation: u32) -> Option<&mut Session> {
        let session = self.rows.get_mut(slot.0 as usize)?;
        let current = session.generation == generation || planted::is(Bug::StaleGeneration);
        (session.bound && current).then_some(session)
    }

    /// A session of ours.
    #[inline(always)]
    pub(crate) fn row(&self, slot: SessionSlot) -> &Session {
        &self.rows[slot.0 as usize]
    }

    /// A session of ours, to change it.
    #[inline(always)]
    pub(crate) fn row_mut(&mut self, slot: SessionSlot) -> &mut Session {
        &mut self.rows[slot.0 as usize]
    }

    /// Asks for a session's row.
    #[inline(always)]
    pub(crate) fn soon(&self, slot: SessionSlot) {
        soon(&self.rows, slot.0 as usize);
    }

    /// Slot of a session's youngest resting order, [`NONE`] without.
    #[inline(always)]
    pub(crate) fn youngest(&self, slot: SessionSlot) -> u32 {
        self.get(slot).map_or(NONE, |session| session.youngest)
    }

    /// Makes `order` the youngest of its session. The caller then writes it into `slot`. O(1).
    #[inline(always)]
    pub(crate) fn link(&mut self, arena: &mut Arena, slot: u32, order: &mut Order) {
        let session = &mut self.rows[order.session.0 as usize];
        let youngest = std::mem::replace(&mut session.youngest, slot);
        session.open_orders = session.open_orders.wrapping_add(1); // at most the arena's slots
        (order.session_previous, order.session_next) = (youngest, NONE);
        *arena.link_mut(youngest, |order| &mut order.session_next, &mut session.oldest) = slot;
    }

    /// Takes the order in `slot` out of its session's list; `order` is a copy of it. O(1).
    #[inline(always)]
    pub(crate) fn unlink(&mut self, arena: &mut Arena, slot: u32, order: &Order) {
        let (previous, next) = (order.session_previous, order.session_next);
        let session = &mut self.rows[order.session.0 as usize];
        if session.swept == slot {
            session.swept = next;
        }
        session.open_orders -= 1;
        *arena.link_mut(previous, |order| &mut order.session_next, &mut session.oldest) = next;
        *arena.link_mut(next, |order| &mut order.session_previous, &mut session.youngest) =
            previous;
    }

    /// Closes a session's entry until its mass cancel is done; it waits behind those before it.
    pub(crate) fn wait(&mut self, slot: SessionSlot) {
        let session = self.row_mut(slot);
        assert!(!session.entry_closed, "session waits already");
        session.entry_closed = true;
        self.waiting.push_back(slot);
    }

    /// All mass cancels that wait now come before the next auction's price. O(waiting sessions).
    pub(crate) fn precede_auction(&mut self) {
        self.waiting.iter().for_each(|slot| self.rows[slot.0 as usize].precedes_auction = true);
    }

    /// The session whose mass cancel is next.
    #[inline(always)]
    pub(crate) fn waiting(&self) -> Option<SessionSlot> {
        self.waiting.front().copied()
    }

    /// Opens the entry of the first waiting session again.
    pub(crate) fn waited(&mut self) {
        if let Some(slot) = self.waiting.pop_front() {
            let session = self.row_mut(slot);
            (session.entry_closed, session.precedes_auction) = (false, false);
            session.passed = NONE;
        }
    }

    /// The waiting sessions of `firm` go behind those of all other firms. O(waiting sessions).
    pub(crate) fn give_way(&mut self, firm: u16) {
        turns::give_way(&mut self.waiting, |slot| self.rows[slot.0 as usize].firm == firm);
    }

    /// Sessions whose mass cancel waits, the next first. For snapshots.
    pub(crate) fn all_waiting(&self) -> impl Iterator<Item = SessionSlot> + '_ {
        self.waiting.iter().copied()
    }

    /// Wrapping sum of all sessions for the state hash. O(sessions).
    pub(crate) fn hash(&self) -> u64 {
        (0u16..)
            .zip(&self.rows)
            .map(|(slot, session)| state_hash::session(SessionSlot(slot), &session.state()))
            .fold(0, u64::wrapping_add)
    }

    pub(crate) fn view(&self, slot: SessionSlot) -> Option<SessionView> {
        self.get(slot).map(|session| SessionView {
            bound: session.bound,
            generation: session.generation,
            next_client_seq: session.next_client_seq,
            next_report: session.next_report,
            last_urn: session.last_urn,
            entry_closed: session.entry_closed,
            open_orders: session.open_orders,
        })
    }

    /// Panics when a list is broken; returns the orders in all lists. For tests.
    pub(crate) fn check(&self, arena: &Arena) -> u32 {
        let mut all = 0;
        for (slot, session) in (0u16..).zip(&self.rows) {
            let mut count = 0;
            let mut previous = NONE;
            let mut at = session.oldest;
            while at != NONE {
                let order = arena.get(at).expect("a listed order rests");
                assert_eq!(order.session.0, slot, "order in another session's list");
                assert_eq!(order.session_previous, previous, "session list link");
                assert!(order.urn <= session.last_urn, "resting order above the last reference");
                if previous != NONE {
                    assert!(arena.order(previous).reference < order.reference, "order of entry");
                }
                count += 1;
                assert!(count <= session.open_orders, "session list is too long");
                previous = at;
                at = order.session_next;
            }
            assert_eq!(session.youngest, previous, "end of the session list");
            assert_eq!(session.open_orders, count, "orders of a session");
            all += count;
        }
        let is_closed = |slot| self.row(slot).entry_closed;
        assert!(self.all_waiting().all(is_closed), "waiting session with open entry");
        let closed = self.rows.iter().filter(|session| session.entry_closed).count();
        assert_eq!(closed, self.waiting.len(), "closed entry without a waiting mass cancel");
        all
    }
}
