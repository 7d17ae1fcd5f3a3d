//! The checks of the controls on firms, accounts and sessions. They stand in `acts.md`.
//!
//! Limits and collars are read from the wallet's rows, which the order touches anyway. Only restrictions, verification and
//! an account's limit of open orders are read from the roster. Changes nothing. O(1); with restrictions O(log of them).

use super::*;
use crate::act::deeds::{Limit as Bound, WHOLE};
use crate::roster::Place;

/// The session and the account may enter orders in this symbol.
#[inline(always)]
pub(super) fn check_admitted(
    state: &State,
    session: &Session,
    account: AccountSlot,
    locate: Locate,
) -> Result<(), RejectCode> {
    let (roster, wallet) = (&state.market.roster, &state.wallet);
    if !(session.disabled | wallet.is_marked(account) | wallet.firm_row(account).restricted) {
        return Ok(());
    }
    seldom();
    let disabled = session.disabled || wallet.is_disabled(account);
    ensure(!disabled, barred(R::FirmNotAuthorised, Barred::Disabled))?;
    let verified = roster.accounts[usize::from(account.0)].verified;
    ensure(verified, barred(R::FirmNotAuthorised, Barred::NotVerified))?;
    let restricted = roster.restricts(Place::Account(account), locate)
        || roster.restricts(Place::Firm(wallet.firm(account)), locate);
    ensure(!restricted, barred(R::CancelsOnly, Barred::Restricted))
}

/// Refuses a limit price outside the collar of the account or its firm around `middle`, and keeps a market order inside it.
#[inline(always)]
pub(crate) fn collar(
    state: &State,
    (account, locate, side): (AccountSlot, Locate, Side),
    middle: Price,
    limit: Limit,
) -> Result<Limit, RejectCode> {
    let percent = state.wallet.caps(account).collar.min(state.wallet.firm_row(account).caps.collar);
    if percent > WHOLE {
        return Ok(limit);
    }
    let distance = (u64::from(middle.0) * u64::from(percent) / u64::from(WHOLE)) as u32;
    if limit.price().0.abs_diff(middle.0) <= distance || middle.0 == 0 {
        return Ok(limit);
    }
    seldom();
    let (low, high) = (Price(middle.0 - distance), Price(middle.0.saturating_add(distance)));
    let ladder = state.book(locate).ladder();
    Ok(match (limit, side) {
        (Limit::Price(..), _) => return Err(barred(R::FatFinger, Barred::Collar)),
        (Limit::Protected(price, _), Side::Buy) if price > high => {
            Limit::Protected(high, ladder.floor(high))
        }
        (Limit::Protected(price, _), Side::Sell) if price < low => {
            Limit::Protected(low, ladder.ceil(low))
        }
        _ => limit,
    })
}

/// The limits of open orders, and the other limits of the firm. A replace frees what `old` counted.
#[inline(always)]
pub(super) fn check_limits(
    state: &State,
    terms: &Terms,
    old: Option<&Order>,
) -> Result<(), RejectCode> {
    let Terms { locate, account, quantity, limit, day, .. } = *terms;
    let (wallet, firm) = (&state.wallet, state.wallet.firm_row(account));
    let open = |orders: u32| u64::from(orders) + u64::from(old.is_none());
    let too_many = barred(R::AggregateExposure, Barred::OpenOrders);
    ensure(open(firm.open_orders) <= firm.open_orders_max || !day, too_many)?;
    if wallet.is_marked(account) && day {
        seldom();
        let bounds = state.market.roster.accounts[usize::from(account.0)].controls.bounds();
        let (most, own) = (bounds.of(Bound::OpenOrders), Place::Account(account));
        ensure(most == 0 || open(wallet.open_orders(own)) <= most, too_many)?;
    }
    let of_firm = |reason: RejectReason| barred(reason, Barred::FirmLimit);
    ensure(quantity.0 <= firm.caps.order_quantity, of_firm(R::SharesThreshold))?;
    ensure(limit.price().times(quantity).0 <= firm.caps.order_notional, of_firm(R::MaxNotional))?;
    let before = wallet.shares_counted(Place::Firm(wallet.firm(account)), locate);
    ensure(counted(before, quantity, old) <= firm.caps.day_shares, of_firm(R::VolumeLimit))
}
