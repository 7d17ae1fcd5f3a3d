//! The checks of an order's kind and conditions: those that no ordinary order can fail.
//!
//! The numbers are those of `exchange.md` and `trading.md`. Changes nothing. O(1).

use super::*;
use crate::command::{GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use rialto_base::types::conflicts::{Asked, Conflict};
use rialto_base::types::units::SECOND;

/// Peaks of an iceberg at most.
const PEAKS_MAX: u64 = 50;
/// Seconds to live must be fewer. Source: OUCH 5.0, tag 15.
const SECONDS_END: u32 = 86_400;

/// Checks 5 to 8: the day offers what the order asks for, and a replace keeps the kind of `old`. Returns its bits of [`kind`].
pub(super) fn check_offered(
    state: &State,
    m: &Enter,
    &Conditions { peak, stop, until }: &Conditions,
    old: Option<&Order>,
    rules: Rules,
) -> Result<u16, RejectCode> {
    let (trading, lasting) = (&state.trading, &state.trading.lasting);
    let post_only = is_post_only(m, rules);
    let kinds = [
        (kind::HIDDEN, m.display == b'N' && trading.hidden),
        (kind::ICEBERG, peak.0 != 0 && trading.icebergs),
        (kind::STOP, stop.0 != 0 && trading.stops),
        (kind::AUCTION, matches!(m.cross, b'O' | b'H' | b'C') && trading.auctions.is_some()),
        (kind::TIMED, m.tif == GOOD_TILL_TIME && trading.good_till),
        (kind::LASTING, m.tif == GOOD_TILL_CANCELED && lasting.orders_max > 0),
        (kind::POSTED, post_only && trading.calls().is_some()),
    ];
    let kind = kinds.into_iter().fold(0, |all, (bit, has)| if has { all | bit } else { all });
    let is = |kinds: u16| kind & kinds != 0;
    let keeps = |kinds: u16| old.is_none_or(|old| old.kind & kinds == kind & kinds);

    // Days of core version 1 take an order that asks not to be shown, and show it.
    let shown = m.display == b'Y' || (m.display == b'N' && !rules.refuse_hidden_orders());
    ensure((shown || is(kind::HIDDEN)) && keeps(kind::HIDDEN), R::Display)?;
    ensure(matches!(m.capacity, b'A' | b'P' | b'R' | b'O'), R::Other)?;
    let code = |code| not_offered(code, rules);
    ensure(m.iso == b'N', code(RejectCode::ISO))?;
    ensure(m.cross == b'N' || is(kind::AUCTION), code(RejectCode::CROSS))?;
    let expires = is(kind::TIMED | kind::LASTING);
    let tif = (matches!(m.tif, DAY | IOC) || expires) && keeps(kind::TIMED | kind::LASTING);
    ensure(tif, code(R::Other.into()))?;
    let asked = [(peak.0, is(kind::ICEBERG)), (stop.0, is(kind::STOP)), (until, expires)];
    ensure(asked.iter().all(|&(value, offered)| value == 0 || offered), R::Other)?;
    Ok(kind)
}

/// Checks 9b and 9c: the bits of `kind` go together, and an order for an auction has one to wait for.
pub(super) fn check_combination(
    state: &State,
    locate: Locate,
    m: &Enter,
    kind: u16,
    is_new: bool,
    rules: Rules,
) -> Result<(), RejectCode> {
    let is = |kinds: u16| kind & kinds != 0;
    let asked = Asked {
        market: false, // the check of the price has its own reason
        immediate: m.tif == IOC,
        fill_or_kill: is_fill_or_kill(m),
        good_till: is(kind::TIMED | kind::LASTING),
        auction: is(kind::AUCTION),
        post_only: is_post_only(m, rules),
        hidden: is(kind::HIDDEN),
        iceberg: is(kind::ICEBERG),
        stop: is(kind::STOP),
    };
    // An immediate post-only order is accepted, and canceled.
    let excluded =
        [Conflict::Auction, Conflict::Immediate, Conflict::TwoKinds, Conflict::PostOnlyStop];
    let excluded = excluded.into_iter().any(|conflict| asked.has(conflict));
    ensure(!excluded, barred(R::OrderType, Barred::Combination))?;
    let call = state.call(locate);
    // With a timetable these letters mean the next auction, also if that is the last one.
    let reopens =
        || call.stage != Stage::None && (call.cross != b'C' || state.has_timetable(locate));
    let has_call = !is(kind::AUCTION) || m.cross == b'C' || reopens();
    ensure(has_call || !is_new, barred(RejectCode::CROSS, Barred::NoCall))
}

/// Checks 9e and 9f: peak and expiry. Returns the conditions as the order keeps them.
pub(super) fn check_conditions(
    lasting: &LastingOrders,
    spec: &SymbolSpec,
    (m, &Conditions { peak, stop, until }): (&Enter, &Conditions),
    kind: u16,
    arrival: Arrival<'_>,
) -> Result<Extra, RejectCode> {
    let is = |kinds: u16| kind & kinds != 0;
    let large = u64::from(peak.0) * PEAKS_MAX >= m.quantity.0.into();
    let good_peak = peak.0 == 0 || (large && peak.0.is_multiple_of(spec.lot));
    ensure(good_peak, barred(R::Quantity, Barred::Peak))?;

    let mut extra = Extra { peak, stop, cl_ord_id: m.cl_ord_id, ..Extra::NONE };
    let in_range = match arrival {
        Arrival::Replace(_, old) => {
            extra = Extra { cl_ord_id: m.cl_ord_id, ..*old };
            true
        }
        _ if is(kind::LASTING) => {
            let last = lasting.date + lasting.days;
            extra.last_date = if until == 0 { last } else { until };
            (lasting.date..=last).contains(&extra.last_date)
        }
        Arrival::New(now) if is(kind::TIMED) => {
            extra.expires = now.plus(u64::from(until) * SECOND);
            (1..SECONDS_END).contains(&until)
        }
        _ => !is(kind::TIMED),
    };
    ensure(in_range, barred(R::Other, Barred::Expiry))?;
    Ok(extra)
}
