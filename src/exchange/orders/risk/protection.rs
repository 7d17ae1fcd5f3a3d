//! The protection of market orders: the limit that an order without one gets.
//!
//! Consumes the price from which the protection counts; produces a limit inside the day's band. The rules stand in `trading.md`.
//! O(log tick ranges).

use super::Limit;
use crate::genesis::SymbolSpec;
use crate::state::State;
use rialto_base::types::*;

/// Without a day's band, a market order for an auction goes this part of the price of record beyond it: a fifth.
const AUCTION_REACH: u32 = 5;
/// The limit of a market buy for an auction in a symbol that has neither a price nor a ceiling: 2,000.00. The order holds the cash
/// for its limit, and hardly an account has that for the highest price of a book.
const UNPRICED_LIMIT: Price = Price(20_000_000);

/// The limit of a market order that meets the best price `from`, or whose stop price that is.
#[inline(never)]
pub(super) fn limit(state: &State, locate: Locate, side: Side, from: Price) -> Limit {
    inside_band(state, locate, side, reach(state, locate, side, from))
}

/// The limit of a market order for an auction, if the symbol's price is `last`.
#[inline(never)]
pub(super) fn for_auction(state: &State, locate: Locate, side: Side, last: Price) -> Limit {
    let listing = state.market.roster.listing(locate);
    let (lowest, highest) = (listing.spec.price_min, listing.spec.price_max);
    let is_near = last.0 > 0 && follows_price(state, locate, side);
    let is_unbounded = listing.band == 0 && highest == listing.ladder().top();
    let fifth = last.0 / AUCTION_REACH;
    let price = match side {
        Side::Buy if is_near => reach(state, locate, side, last).max(Price(last.0 + fifth)),
        Side::Sell if is_near => reach(state, locate, side, last).min(Price(last.0 - fifth)),
        Side::Buy if is_unbounded && state.rules.has_default_guards() => UNPRICED_LIMIT,
        Side::Buy => highest,
        Side::Sell => lowest,
    };
    inside_band(state, locate, side, price)
}

/// True when the market orders of `side` for an auction take their limit from the price of record.
pub(crate) fn follows_price(state: &State, locate: Locate, side: Side) -> bool {
    let by_rules = match side {
        Side::Buy => state.rules.market_orders_in_calls(),
        Side::Sell => state.rules.protects_auction_sells(),
    };
    by_rules && state.market.roster.listing(locate).band == 0
}

/// [`for_auction`] as a price of the book.
pub(crate) fn auction_limit(state: &State, locate: Locate, side: Side, last: Price) -> Price {
    let (book, limit) = (state.book(locate), for_auction(state, locate, side, last));
    book.price(book.nearest(limit.level().expect("it has a protection price")))
}

/// The price that lies the symbol's protection beyond `from`.
fn reach(state: &State, locate: Locate, side: Side, from: Price) -> Price {
    let spec = &state.market.symbol(locate).spec;
    let most = spec.protection_max();
    let (mut low, mut high) = (from.0.saturating_sub(most), from.0.saturating_add(most));
    if spec.protection == SymbolSpec::DEFAULT_PROTECTION {
        let band = state.around(locate, from);
        (low, high) = (low.max(band.0.0), high.min(band.1.0));
    }
    Price(if side == Side::Buy { high } else { low })
}

fn inside_band(state: &State, locate: Locate, side: Side, price: Price) -> Limit {
    let (spec, ladder) = (&state.market.symbol(locate).spec, state.book(locate).ladder());
    match side {
        Side::Buy => {
            let price = price.min(spec.price_max);
            Limit::Protected(price, ladder.floor(price))
        }
        Side::Sell => {
            let price = price.max(spec.price_min);
            Limit::Protected(price, ladder.ceil(price))
        }
    }
}
