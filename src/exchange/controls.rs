//! Controls on firms, accounts and sessions: the checks that only some orders need, and the present use of limits.
//!
//! Each account that has such a control is marked, and each session of a firm that has one. So other orders pay for one test of the marks.
//! Consumes the roster; the checks change nothing. They stand in `acts.md`.

use super::act::{Bounds, Limit, Prevention, WHOLE};
use super::arena::Order;
use super::command::SwitchEntry;
use super::event::*;
use super::genesis::Limits;
use super::output::Output;
use super::risk::{self, Terms};
use super::roster::Place;
use super::session::Sessions;
use super::state::State;
use crate::types::*;

/// A reason for the wire, with the cause in its upper byte until it becomes an event.
pub(super) fn barred(reason: impl Into<RejectCode>, cause: Barred) -> RejectCode {
    RejectCode(reason.into().0 | (cause as u16) << 8)
}

/// Copies what the roster says of `place` into the tables that orders read.
pub(super) fn refresh(state: &mut State, sessions: &mut Sessions, place: Place) {
    let roster = &state.market.roster;
    let restricted = roster.restrictions(place).next().is_some();
    match place {
        Place::Market => {
            (1..=roster.symbols.len() as u16)
                .for_each(|locate| state.market.refresh(Locate(locate)));
        }
        Place::Symbol(locate) => state.market.refresh(locate),
        Place::Firm(index) => {
            let firm = &roster.firms[usize::from(index)];
            state.wallet.firm_mut(index).prevents = firm.prevention != Prevention::None;
            let guarded = restricted || firm.controls.bounds() != Bounds::default();
            for slot in (0..sessions.count()).map(SessionSlot) {
                let session = sessions.row_mut(slot);
                if session.firm == index {
                    session.guarded = guarded;
                }
            }
        }
        Place::Account(slot) => {
            let account = &roster.accounts[usize::from(slot.0)];
            let Bounds([quantity, notional, day_shares_max, others @ ..]) =
                account.controls.bounds();
            let order_quantity_max = u32::try_from(quantity).unwrap_or(u32::MAX);
            let limits = Limits {
                order_quantity_max,
                order_notional_max: Notional(notional),
                day_shares_max,
            };
            state.wallet.control(slot, limits, restricted || !account.verified || others != [0; 2]);
        }
        Place::Session(_) => {}
    }
}

/// The checks of an order whose session, account or firm is marked. A replace frees what `old` counted. A collar may
/// change how far a market order trades; `round` then gives its final price.
#[inline(never)]
pub(super) fn check(
    state: &State,
    session_disabled: bool,
    mut terms: Terms,
    old: Option<&Order>,
    round: impl FnOnce(Terms) -> Terms,
) -> Result<Terms, RejectCode> {
    use RejectReason as R;
    let (roster, wallet) = (&state.market.roster, &state.wallet);
    let Terms { locate, account: slot, quantity, .. } = terms;
    let account = &roster.accounts[usize::from(slot.0)];
    let of_firm = roster.firms[usize::from(account.firm)].controls.bounds();
    let both =
        [(Place::Account(slot), account.controls.bounds()), (Place::Firm(account.firm), of_firm)];
    let above = |bounds: Bounds, limit, value| bounds.of(limit) != 0 && value > bounds.of(limit);
    if session_disabled || wallet.is_disabled(slot) {
        return Err(barred(R::FirmNotAuthorised, Barred::Disabled));
    }
    if !account.verified {
        return Err(barred(R::FirmNotAuthorised, Barred::NotVerified));
    }
    if both.iter().any(|&(place, _)| roster.restricts(place, locate)) {
        return Err(barred(R::CancelsOnly, Barred::Restricted));
    }
    collar(state, &mut terms, both[0].1.lower(of_firm).of(Limit::Collar))?;
    let terms = round(terms);
    let open = |place| u64::from(wallet.open_orders(place)) + u64::from(old.is_none());
    if terms.day
        && both.iter().any(|&(place, bounds)| above(bounds, Limit::OpenOrders, open(place)))
    {
        return Err(barred(R::AggregateExposure, Barred::OpenOrders));
    }
    let counted =
        wallet.shares_counted(both[1].0, locate) - old.map_or(0, |old| u64::from(old.shares().0));
    let asked = [
        (Limit::OrderQuantity, quantity.0.into(), R::SharesThreshold),
        (Limit::OrderNotional, terms.limit.price().times(quantity).0, R::MaxNotional),
        (Limit::DayShares, counted + u64::from(quantity.0), R::VolumeLimit),
    ];
    match asked.into_iter().find(|&(limit, value, _)| above(of_firm, limit, value)) {
        Some((_, _, reason)) => Err(barred(reason, Barred::FirmLimit)),
        None => Ok(terms),
    }
}

/// Refuses a limit price outside the collar, and keeps a market order inside it. `percent` is in 1/10,000 %.
fn collar(state: &State, terms: &mut Terms, percent: u64) -> Result<(), RejectCode> {
    let last = state.market.symbol(terms.locate).last;
    let middle =
        if last.0 > 0 { last } else { state.market.roster.listing(terms.locate).reference };
    if percent == 0 || middle.0 == 0 {
        return Ok(());
    }
    let distance = (u64::from(middle.0) * percent.min(WHOLE.into()) / u64::from(WHOLE)) as u32;
    let (low, high) = (Price(middle.0 - distance), Price(middle.0.saturating_add(distance)));
    let book = state.books.book(terms.locate).expect("locate was checked");
    terms.limit = match (terms.limit, terms.side) {
        (risk::Limit::Price(price, _), _) if !(low..=high).contains(&price) => {
            return Err(barred(RejectReason::FatFinger, Barred::Collar));
        }
        (risk::Limit::Protected(price, _), Side::Buy) if price > high => {
            risk::Limit::Protected(high, book.ladder().floor(high))
        }
        (risk::Limit::Protected(price, _), Side::Sell) if price < low => {
            risk::Limit::Protected(low, book.ladder().ceil(low))
        }
        (limit, _) => limit,
    };
    Ok(())
}

/// The account that the field "firm" of a session's request names; `None` = it is blank or has the firm's name.
pub(super) fn named_account(
    state: &State,
    firm: u16,
    name: AccountName,
) -> Result<Option<AccountSlot>, RejectReason> {
    let roster = &state.market.roster;
    match roster.account(name) {
        _ if name.is_blank() => Ok(None),
        Some(account) if state.wallet.firm(account) == firm => Ok(Some(account)),
        _ if roster.firm(name) == Some(firm) => Ok(None),
        _ => Err(RejectReason::FirmNotAuthorised),
    }
}

/// Disables or enables order entry of a session or an account.
pub(super) fn switch_entry<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &SwitchEntry,
) -> Result<(), RejectReason> {
    let row = out.sessions.row_mut(session);
    let disabled = m.enable == 0;
    match named_account(state, row.firm, m.firm)? {
        Some(account) => state.wallet.disable(account, disabled),
        None => row.disabled = disabled,
    }
    let enable = u8::from(!disabled);
    out.report(session, false, EntrySwitched { urn: m.urn, firm: m.firm, enable, zero: [0; 3] });
    Ok(())
}

/// Says each limit of `place` with its present use. O(symbols).
pub(super) fn show<S: EventSink>(state: &State, out: &mut Output<'_, S>, place: Place) {
    let roster = &state.market.roster;
    let mut say = |limit: Limit, [venue, own, used]: [u64; 3], locate: Option<Locate>| {
        let symbol = locate.map_or(Symbol::BLANK, |locate| roster.listing(locate).spec.symbol);
        out.note(Shown { venue, own, used, symbol, limit: limit as u8, zero: [0; 7] });
    };
    let mut plain =
        |limit, value: u32, used: Price| say(limit, [value.into(), 0, used.0.into()], None);
    match place {
        Place::Market => plain(Limit::Matches, roster.matches_max, Price(0)),
        Place::Symbol(locate) => {
            let listing = roster.listing(locate);
            plain(Limit::Band, listing.band, Price(0));
            plain(Limit::Reference, listing.reference.0, state.market.symbol(locate).last);
            plain(Limit::PriceMin, listing.outermost.0.0, listing.spec.price_min);
            plain(Limit::PriceMax, listing.outermost.1.0, listing.spec.price_max);
        }
        Place::Session(slot) => {
            let access = &roster.sessions[usize::from(slot.0)];
            plain(Limit::Rate, access.rate, Price(0));
            plain(Limit::Burst, access.burst, Price(0));
        }
        Place::Firm(_) | Place::Account(_) => {
            let controls = roster.controls(place).expect("a firm or an account");
            let counted = |locate: &Locate| state.wallet.shares_counted(place, *locate);
            // Backwards, so that the first of several equal ones wins.
            let all = (1..=roster.symbols.len() as u16).rev().map(Locate);
            let busiest = all.max_by_key(counted).filter(|locate| counted(locate) > 0);
            for limit in Limit::OF_MEMBERS {
                let (used, locate) = match limit {
                    Limit::DayShares => (busiest.as_ref().map_or(0, counted), busiest),
                    Limit::OpenOrders => (state.wallet.open_orders(place).into(), None),
                    _ => (0, None),
                };
                say(limit, [controls.venue.of(limit), controls.own.of(limit), used], locate);
            }
            for (locate, own) in roster.restrictions(place) {
                say(Limit::Restricted, [(!own).into(), own.into(), 0], Some(locate));
            }
        }
    }
    let Place::Account(account) = place else { return };
    for asset in [None].into_iter().chain(state.locates().map(Some)) {
        let (venue, all) =
            (state.wallet.free_of(account, asset), state.wallet.all_of(account, asset));
        if asset.is_none() || all > 0 {
            let symbol = asset.map_or(Symbol::BLANK, |locate| roster.listing(locate).spec.symbol);
            let (used, limit) = (all - venue, Shown::BALANCE);
            out.note(Shown { venue, own: 0, used, symbol, limit, zero: [0; 7] });
        }
    }
}
