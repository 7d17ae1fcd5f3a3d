//! Acts of a day before core version 7, whose default `price_max` was 2,000.00 and whose default `protection` was 5.00.
//!
//! Its closing file has these numbers, and does not say whether somebody wrote them. They count as defaults.

use rialto_base::types::Price;
use rialto_exchange::act::{Deed, Limit, Record, Target};
use rialto_exchange::closing::{Closing, Lasting};
use rialto_exchange::genesis::SymbolSpec;
use rialto_exchange::roster::Roster;
use rialto_exchange::rules::Rules;
use rialto_exchange::ticks::Ladder;

fn has_fixed_defaults(closing: &Closing) -> bool {
    Rules::of(closing.core_version).is_some_and(|rules| !rules.has_default_guards())
}

fn fixed_price_max(ladder: &Ladder) -> Price {
    ladder.price(ladder.floor(Price(20_000_000)))
}

/// The record of an act of `closing`. A symbol that it added with those defaults gets the present ones.
pub(super) fn record(closing: &Closing, act: &Lasting) -> Record {
    let mut record = act.record;
    if let Deed::AddSymbol { tick, price_max, protection, .. } = &mut record.deed
        && has_fixed_defaults(closing)
    {
        let ladder = Ladder::new((*tick).max(1), &[]);
        if *price_max == fixed_price_max(&ladder) {
            *price_max = ladder.top();
        }
        if *protection == SymbolSpec::DEFAULT_PROTECTION_MAX {
            *protection = SymbolSpec::DEFAULT_PROTECTION;
        }
    }
    record
}

/// True for an act that has lowered the default `price_max` of a symbol which has the present default in `roster`. The
/// configured value differs, but nobody has edited it, so the act goes on.
pub(super) fn has_only_new_default(closing: &Closing, act: &Lasting, roster: &Roster) -> bool {
    let Deed::SetLimit { target: Target::Symbol(symbol), limit: Limit::PriceMax, .. } =
        act.record.deed
    else {
        return false;
    };
    let mut listing = roster.locate(symbol).map(|locate| roster.listing(locate)).into_iter();
    has_fixed_defaults(closing)
        && listing.any(|listing| {
            act.configured == u64::from(fixed_price_max(listing.ladder()).0)
                && listing.book.1 == listing.ladder().top()
        })
}
