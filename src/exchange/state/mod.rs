//! What orders change: market, books, wallet and the index of live orders, as one value that the
//! parts of the exchange hand to each other.
//!
//! Built by `exchange`, and changed by the layers above. Holds no rule of its own.
//!
//! The `wallet` has what is free and what orders hold. Each `session` has its orders and numbers. Mass cancels wait in `sweep_queue`,
//! where firms take `turns`. `output` numbers each event.

pub(crate) mod due;
pub(crate) mod market;
pub(crate) mod memory;
pub(crate) mod output;
pub(crate) mod session;
pub(crate) mod sweep_queue;
mod turns;
pub(crate) mod unwinding;
pub(crate) mod wallet;

use crate::act::Journal;
use crate::book::arena::OPTION_GROUPED;
use crate::book::aside::Aside;
use crate::book::matching::Books;
use crate::book::order_book::OrderBook;
use crate::book::order_index::OrderIndex;
use crate::command::Mode;
use crate::genesis::{Timetables, Trading};
use crate::places::Sharing;
use crate::rules::Rules;
use crate::state::due::{Due, NEVER};
use crate::state::market::{Call, LAPSED, Market, Stage, Window};
use crate::state::session::Sessions;
use crate::state::sweep_queue::Sweeps;
use crate::state::unwinding::Unwinding;
use crate::state::wallet::Wallet;
use rialto_base::planted::{self, Bug};
use rialto_base::table::Table;
use rialto_base::types::*;

/// What the symbols have to do, in sums.
#[derive(Default)]
pub(crate) struct Agenda {
    /// By locate - 1: it has work for a step.
    pub(crate) busy: Vec<bool>,
    pub(crate) busy_count: u32,
    /// The index in `busy` at which the next step for all symbols begins.
    pub(crate) turn: u16,
    /// For each symbol a time that is not later than [`State::due_at`].
    pub(crate) due: Due,
    /// A symbol is due here, at time 0, while its window has a match. No other band can move.
    pub(crate) traded: Due,
    /// Symbols in a call or an auction.
    pub(crate) calls: u32,
    /// Symbols whose auction runs.
    pub(crate) running: u32,
    /// Those of them that have their price.
    pub(crate) priced: u32,
    /// No auction gets its price, because a mass cancel precedes it.
    pub(crate) auctions_are_held: bool,
    /// Time of the last Tick.
    pub(crate) ticked: Nanos,
    /// Time of the last Tick in mode Normal.
    pub(crate) served: Nanos,
    /// The timer has promised regular Ticks, so a gap between them is an outage.
    pub(crate) is_paced: bool,
    /// After an outage no timed call ends before this.
    pub(crate) usable: Nanos,
    /// The market has closed out of the phase PreOpen, so without a call that members could use.
    pub(crate) missed_close: bool,
    /// A step would do something.
    pub(crate) wanted: bool,
}

/// The state behind every order.
pub(crate) struct State {
    pub(crate) rules: Rules,
    pub(crate) market: Market,
    pub(crate) books: Books,
    pub(crate) wallet: Wallet,
    pub(crate) index: OrderIndex,
    /// Resting orders' part of the entity sum.
    pub(crate) orders_sum: u64,
    pub(crate) orders_max: u32,
    pub(crate) sharing: Sharing,
    /// [`Sharing::open_below`] of `orders_max`.
    pub(crate) orders_open_below: u32,
    pub(crate) journal: Journal,
    pub(crate) sweeps: Sweeps,
    pub(crate) unwinding: Unwinding,
    /// The day's rules of `trading.md`.
    pub(crate) trading: Trading,
    /// [`Trading::any`].
    pub(crate) has_trading: bool,
    pub(crate) seed: u64,
    /// See [`Exchange::draw_ends_as`](crate::Exchange::draw_ends_as). Empty in a venue.
    pub(crate) drawn_as: Vec<Locate>,
    pub(crate) aside: Aside,
    pub(crate) agenda: Agenda,
    /// By locate - 1.
    pub(crate) calls: Vec<Call>,
    /// By locate - 1.
    pub(crate) windows: Vec<Window>,
    /// The prices with which the symbols of the index began the day.
    pub(crate) index_references: Vec<Price>,
    /// By slot; only an order with [`OPTION_GROUPED`] has an entry. An order's own line has no room for it.
    pub(crate) groups: Table<SelfMatchGroup>,
    pub(crate) timetables: Timetables,
    /// That of Genesis.
    pub(crate) midnight: Nanos,
}

impl State {
    /// The account that the field "firm" of a session's request names; `None` = it is blank or has the firm's name.
    pub(crate) fn named_account(
        &self,
        firm: u16,
        name: AccountName,
    ) -> Result<Option<AccountSlot>, RejectReason> {
        let roster = &self.market.roster;
        match roster.account(name) {
            _ if name.is_blank() => Ok(None),
            Some(account) if self.wallet.firm(account) == firm => Ok(Some(account)),
            _ if roster.firm(name) == Some(firm) => Ok(None),
            _ => Err(RejectReason::FirmNotAuthorised),
        }
    }

    /// Gives the next symbol of the market what the rules of `trading.md` keep for each.
    pub(crate) fn add_symbol(&mut self) {
        let locate = Locate(self.calls.len() as u16 + 1);
        self.calls.push(Call::NONE);
        self.windows.push(Window::NONE);
        self.agenda.busy.push(false);
        self.aside.add_symbol();
        self.centre(locate, self.market.roster.listing(locate).reference);
    }

    /// Puts the moving band of a symbol of ours around `middle`. Also call it when the day's band or the reference price has
    /// changed.
    pub(crate) fn centre(&mut self, locate: Locate, middle: Price) {
        let reference = self.market.roster.listing(locate).reference;
        self.window_mut(locate).on = self.trading.pauses.has_band(locate, reference);
        self.window_mut(locate).middle = middle;
        let ((low, high), moving) = (self.day_band(locate), self.moving_band(locate));
        self.window_mut(locate).band =
            moving.map_or((low, high), |band| (low.max(band.0), high.min(band.1)));
    }

    /// Lowest and highest price of any match in a symbol of ours.
    pub(crate) fn day_band(&self, locate: Locate) -> (Price, Price) {
        let spec = &self.market.symbol(locate).spec;
        if self.rules.keeps_band() {
            (spec.price_min, spec.price_max)
        } else {
            (Price(0), Price::MAX)
        }
    }

    /// The ends of the moving band of a symbol of ours; `None` = it has none, or none yet.
    pub(crate) fn moving_band(&self, locate: Locate) -> Option<(Price, Price)> {
        let Window { on, middle, .. } = *self.window(locate);
        (on && middle.0 > 0).then(|| self.around(locate, middle))
    }

    pub(crate) fn locates(&self) -> impl Iterator<Item = Locate> + use<> {
        (1..=self.calls.len() as u16).map(Locate)
    }

    /// From when a Tick has something to do for a symbol of ours: always in a call, else when its first order expires.
    /// O(log its orders that expire).
    #[inline]
    pub(crate) fn due_at(&self, locate: Locate) -> Nanos {
        match self.call(locate).stage {
            Stage::None => self.aside.first_expiry(locate).unwrap_or(NEVER),
            _ => Nanos(0),
        }
    }

    /// The group of the order in `slot`, which has these options.
    #[inline(always)]
    pub(crate) fn group(&self, slot: u32, options: u8) -> Option<SelfMatchGroup> {
        (options & OPTION_GROUPED != 0).then(|| self.groups[slot as usize])
    }

    /// True when a symbol trades only in auctions.
    pub(crate) fn has_timetable(&self, locate: Locate) -> bool {
        !self.timetables.of(locate).is_empty()
    }

    /// True when a symbol of ours has a timetable, and no further auction today.
    #[inline]
    pub(crate) fn has_closed(&self, locate: Locate) -> bool {
        self.call(locate).ends == LAPSED && self.has_timetable(locate)
    }

    /// True while some symbol takes no cancel.
    pub(crate) fn is_frozen(&self) -> bool {
        self.market.mode == Mode::Halt || self.agenda.running > 0
    }

    /// True while mass cancels make no steps. They go on between auctions that wait for them.
    pub(crate) fn are_sweeps_paused(&self) -> bool {
        let Agenda { running, priced, auctions_are_held, .. } = self.agenda;
        self.market.mode == Mode::Halt || priced > 0 || (running > 0 && !auctions_are_held)
    }

    /// True while a mass cancel waits whose orders trade no more.
    #[inline(always)]
    pub(crate) fn has_pending_cancels(&self, sessions: &Sessions) -> bool {
        (sessions.waiting().is_some() | !self.sweeps.0.is_empty()) && self.rules.cancels_at_once()
    }

    // Of a symbol of ours.

    #[inline(always)]
    pub(crate) fn book(&self, locate: Locate) -> &OrderBook {
        self.books.book(locate).expect("locate was checked")
    }

    #[inline(always)]
    pub(crate) fn call(&self, locate: Locate) -> &Call {
        &self.calls[usize::from(locate.0).wrapping_sub(1)]
    }

    pub(crate) fn call_mut(&mut self, locate: Locate) -> &mut Call {
        &mut self.calls[usize::from(locate.0).wrapping_sub(1)]
    }

    #[inline(always)]
    pub(crate) fn window(&self, locate: Locate) -> &Window {
        &self.windows[usize::from(locate.0).wrapping_sub(1)]
    }

    #[inline(always)]
    pub(crate) fn window_mut(&mut self, locate: Locate) -> &mut Window {
        &mut self.windows[usize::from(locate.0).wrapping_sub(1)]
    }

    /// Lowest and highest price of the moving band if it lay around `middle`.
    pub(crate) fn around(&self, locate: Locate, middle: Price) -> (Price, Price) {
        self.market.roster.listing(locate).around(middle, self.trading.pauses.width_of(locate))
    }

    /// Cash that a buy of an account of ours holds for each share at this limit.
    #[inline(always)]
    pub(crate) fn held(&self, account: AccountSlot, limit: Price) -> Price {
        let fees = self.trading.fees.as_ref().filter(|_| !planted::is(Bug::FeeNotHeld));
        let Some(fees) = fees else { return limit };
        fees.held_at(self.wallet.firm_row(account).highest_rate, limit)
    }
}
