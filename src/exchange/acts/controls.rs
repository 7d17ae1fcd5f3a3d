//! Controls on firms, accounts and sessions: their copies in the tables that orders read, and the present use of limits.
//!
//! Each account that has a control beyond its own limits is marked, and each session of a firm that has one. So other orders
//! pay for one test of the marks. Consumes the roster. The checks are those of `risk::members`.

use crate::act::deeds::{Bounds, Limit};
use crate::command::SwitchEntry;
use crate::event::*;
use crate::roster::Place;
use crate::state::State;
use crate::state::output::Output;
use crate::state::session::Sessions;
use rialto_base::types::*;

/// Copies what the roster says of `place` into the tables that orders read.
pub(crate) fn refresh(state: &mut State, sessions: &mut Sessions, place: Place) {
    let roster = &state.market.roster;
    let restricted = roster.restrictions(place).next().is_some();
    match place {
        Place::Market => {
            (1..=roster.symbols.len() as u16)
                .for_each(|locate| state.market.refresh(Locate(locate)));
        }
        Place::Symbol(locate) => {
            state.market.refresh(locate);
            state.centre(locate, state.window(locate).middle);
        }
        Place::Firm(index) => {
            let firm = &roster.firms[usize::from(index)];
            let bounds = firm.controls.bounds();
            state.wallet.control_firm(index, bounds, firm.prevention, restricted);
            let guarded = restricted || bounds != Bounds::default();
            for slot in (0..sessions.count()).map(SessionSlot) {
                let session = sessions.row_mut(slot);
                if session.firm == index {
                    session.guarded = guarded;
                }
            }
        }
        Place::Account(slot) => {
            let account = &roster.accounts[usize::from(slot.0)];
            let bounds = account.controls.bounds();
            let in_roster = restricted || !account.verified || bounds.of(Limit::OpenOrders) != 0;
            state.wallet.control(slot, bounds, in_roster);
        }
        Place::Session(_) => {}
    }
}

/// Disables or enables order entry of a session or an account.
pub(crate) fn switch_entry<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    session: SessionSlot,
    m: &SwitchEntry,
) -> Result<(), RejectReason> {
    let row = out.sessions.row_mut(session);
    let disabled = m.enable == 0;
    match state.named_account(row.firm, m.firm)? {
        Some(account) => state.wallet.disable(account, disabled),
        None => row.disabled = disabled,
    }
    let enable = u8::from(!disabled);
    out.report(session, false, EntrySwitched { urn: m.urn, firm: m.firm, enable, zero: [0; 3] });
    Ok(())
}

/// Says each limit of `place` with its present use. O(symbols).
pub(crate) fn show<S: EventSink>(state: &State, out: &mut Output<'_, S>, place: Place) {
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
