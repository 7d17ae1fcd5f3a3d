//! Check 14: whether the shared tables have a place for an order. `places` has the rule.
//!
//! Changes nothing. O(1); O(pages of the pool) for a new price page in a book that has used more than half of them.

use crate::book::arena::kind;
use crate::places::{STOPS_MAX, SharedTable, Sharing};
use crate::state::State;
use rialto_base::types::*;

/// Stops that a firm may have in a symbol even if others have taken all of [`STOPS_MAX`].
const STOPS_OF_FIRM: u32 = 100;

/// What an order has held before.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tenure {
    /// Nothing.
    New,
    /// The places of the order that it replaces. It may need another price page.
    Replace,
    /// Its places of the day before.
    Carried,
}

/// The first table that has no place for an order which is to rest. `kinds`: its bits of [`kind`]. `level`: its price in the
/// shown book, if it goes there.
#[cold]
#[inline(never)]
pub(crate) fn lacking(
    state: &State,
    (account, locate): (AccountSlot, Locate),
    (kinds, level): (u16, Option<u32>),
    tenure: Tenure,
) -> Option<SharedTable> {
    let (sharing, firm) = (state.sharing, state.wallet.firm_row(account));
    let orders = state.books.open_orders();
    if tenure == Tenure::Carried && sharing.is_fair() {
        // Only a table that was made smaller over night can lack its place.
        if orders >= state.orders_max {
            return Some(SharedTable::Orders);
        }
        let lacks_page = level.is_some_and(|level| !state.book(locate).has_page(level));
        return lacks_page.then_some(SharedTable::Pages);
    }
    if tenure != Tenure::Replace {
        if !sharing.grants(orders, state.orders_max, || firm.open_orders) {
            return Some(SharedTable::Orders);
        }
        let (lasting, lasting_max) = (state.aside.lasting, state.trading.lasting.orders_max);
        if kinds & kind::LASTING != 0 && !sharing.grants(lasting, lasting_max, || firm.lasting) {
            return Some(SharedTable::Lasting);
        }
        if kinds & kind::STOP != 0 && !has_stop(state, account, locate) {
            return Some(SharedTable::Stops);
        }
    }
    level.filter(|&level| !has_page(state, (account, locate), level)).map(|_| SharedTable::Pages)
}

fn has_stop(state: &State, account: AccountSlot, locate: Locate) -> bool {
    let held = state.wallet.stops_of_firm(state.wallet.firm(account), locate);
    (state.rules.stops_protect() && held < STOPS_OF_FIRM)
        || state.sharing.grants(state.aside.of(locate).stops, STOPS_MAX, || held)
}

/// True when an order of `account` at `level`, which is inside the book's prices, has a price page or gets one.
pub(crate) fn has_page(
    state: &State,
    (account, locate): (AccountSlot, Locate),
    level: u32,
) -> bool {
    let book = state.book(locate);
    if state.sharing == Sharing::FirstCome {
        return book.has_room(level);
    }
    if book.uses_page(level) || book.has_all_pages() {
        return true;
    }
    let (used, places) = book.pages_used();
    let price = state.market.price(locate);
    if price.0 > 0 && book.is_near(level, price) {
        return used < places;
    }
    // Without a price, the reserve is for the pages near the best prices.
    let is_left = if price.0 > 0 { book.has_page_beside_reserve() } else { book.has_room(level) };
    let firm = state.wallet.firm(account);
    let held = || page_holders(state, locate).filter(|&holder| holder == firm).count() as u32;
    is_left && state.sharing.grants(used, places, held)
}

/// For each price page that a symbol uses, the firm whose order stands first in it.
pub(crate) fn page_holders(state: &State, locate: Locate) -> impl Iterator<Item = u16> + '_ {
    let firm = |slot| state.wallet.firm(state.books.arena.order(slot).account);
    state.book(locate).firsts_of_pages().map(firm)
}
