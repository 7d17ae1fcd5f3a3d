//! Busts: a match of the day is taken back, with its cash, shares and fees.
//!
//! Consumes the deed, which has both sides; changes the wallet and the price of record, and cancels orders that hold what must go back. The rules
//! stand in `trading.md`. O(acts of the day), and O(open orders of a firm) up to [`FIRM_ORDERS_MAX`].

use super::roster::Place;
use super::{Deed, Party, Record, Refusal, Standing};
use crate::auction::bands;
use crate::event::*;
use crate::orders::order_manager::{Cause, cancel_all};
use crate::state::State;
use crate::state::output::Output;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Open orders of a firm up to which a bust cancels those of one of its accounts itself.
const FIRM_ORDERS_MAX: u32 = 4_096;

const IN_THE_WAY: Cause =
    Cause { reason: CancelCode::SUPERVISORY, by: CanceledBy::Operator, refused: None };

/// What one account gains of its cash, or with a locate of its shares.
#[derive(Clone, Copy)]
struct Change {
    account: AccountSlot,
    asset: Option<Locate>,
    amount: i64,
}

/// A bust whose names `Roster::judge` has passed.
pub(crate) struct Bust {
    /// For the buyer and the seller.
    sides: [(SessionSlot, Broken); 2],
    /// In the order in which they are checked. Each account and asset has its whole change in one of them.
    changes: [Change; 5],
    symbol: Symbol,
    standing: Standing,
}

impl Bust {
    /// `None` for another deed.
    pub(crate) fn of(state: &State, deed: &Deed) -> Option<Bust> {
        let Deed::Bust { number, symbol, price, quantity, buyer, seller, standing } = *deed else {
            return None;
        };
        let roster = &state.market.roster;
        let locate = roster.locate(symbol)?;
        let side = |side, Party { fee, urn, account, user }| {
            let (account, match_number, zero) = (roster.account(account)?, number, [0; 3]);
            let broken =
                Broken { match_number, fee, urn, quantity, price, locate, account, side, zero };
            Some((roster.session(user)?, broken))
        };
        let sides = [side(Side::Buy, buyer)?, side(Side::Sell, seller)?];
        let [bought, sold] = sides.map(|(_, broken)| broken.account);
        let venue = state.trading.fees.as_ref().map_or(sold, |fees| fees.account);
        let (shares, cash) = (i64::from(quantity.0), price.times(quantity).0 as i64);
        let mut changes = [
            (bought, Some(locate), -shares),
            (sold, None, seller.fee - cash),
            (bought, None, buyer.fee + cash),
            (venue, None, -buyer.fee - seller.fee),
            (sold, Some(locate), shares),
        ]
        .map(|(account, asset, amount)| Change { account, asset, amount });
        for later in 1..changes.len() {
            let Change { account, asset, amount } = changes[later];
            let same = |change: &&mut Change| (change.account, change.asset) == (account, asset);
            if let Some(first) = changes[..later].iter_mut().find(same) {
                first.amount += amount;
                changes[later].amount = 0;
            }
        }
        Some(Bust { sides, changes, symbol, standing })
    }

    /// The changes for which `has` is too little, each with what is missing.
    fn short(&self, has: impl Fn(&Change) -> u64) -> impl Iterator<Item = (Change, u64)> {
        let missing = move |c: Change| (c, c.amount.min(0).unsigned_abs().saturating_sub(has(&c)));
        self.changes.into_iter().map(missing).filter(|&(_, missing)| missing > 0)
    }

    /// What the first account that has too little lacks. `act` is left 0.
    pub(crate) fn lacking(&self, state: &State) -> Option<Lacking> {
        let (change, amount) = self.short(|c| state.wallet.all_of(c.account, c.asset)).next()?;
        let symbol = change.asset.map_or(Symbol::BLANK, |at| state.market.symbol(at).spec.symbol);
        let account = state.market.account_name(change.account);
        Some(Lacking { act: Seq(0), amount, symbol, account })
    }

    /// Whether it can be done now. `matches`: the last match number.
    pub(crate) fn judge(&self, state: &State, matches: u64) -> Result<(), Refusal> {
        let Broken { match_number: number, price, .. } = self.sides[0].1;
        let has_fees = self.sides.iter().any(|(_, broken)| broken.fee != 0);
        let is_large = |account| {
            state.wallet.open_orders(Place::Firm(state.wallet.firm(account))) > FIRM_ORDERS_MAX
        };
        let mut held = self.short(|c| state.wallet.free_of(c.account, c.asset));
        if !(1..=matches).contains(&number.0) {
            Err(Refusal::NoMatch)
        } else if self.bust_of(state, (number, price)).is_some() {
            Err(Refusal::Busted)
        } else if has_fees && state.trading.fees.is_none() {
            Err(Refusal::BadValue)
        } else if self.lacking(state).is_some() {
            Err(Refusal::Lacks)
        } else if held.any(|(change, _)| state.is_frozen() || is_large(change.account)) {
            Err(Refusal::OrdersHold)
        } else {
            Ok(())
        }
    }

    /// The act that has taken this match back.
    fn bust_of<'a>(&self, state: &'a State, of_match: (MatchNumber, Price)) -> Option<&'a Record> {
        state.journal.records().iter().find(|record| record.has_busted(self.symbol, of_match))
    }

    /// If the match has the price of record, the one that stands takes its place. The moving band forgets it in any case.
    fn restore_price<S: EventSink>(&self, state: &mut State, out: &mut Output<'_, S>) {
        let Broken { match_number, locate, .. } = self.sides[0].1;
        if state.market.symbol(locate).source == match_number && !planted::is(Bug::BustKeepsPrice) {
            let (mut standing, (low, high)) =
                (self.standing.of(match_number), state.market.roster.listing(locate).book);
            // Other busts may have come since the sender looked. Each leads to an earlier match.
            while let Some(other) = self.bust_of(state, standing) {
                standing = other.left_standing();
            }
            let stands = (low..=high).contains(&standing.1);
            state.market.note_price(locate, if stands { standing } else { Default::default() });
        }
        bands::restart(state, locate, state.market.price(locate));
        let row = state.market.symbol(locate);
        let deed = Deed::Price { symbol: self.symbol, price: row.last, source: row.source };
        out.note(Enacted { deed: deed.pack() });
    }

    /// Does what [`Bust::judge`] has passed.
    pub(crate) fn perform<S: EventSink>(&self, state: &mut State, out: &mut Output<'_, S>) {
        for Change { account, asset, amount } in self.changes {
            if state.wallet.free_of(account, asset).checked_add_signed(amount).is_none() {
                cancel_orders(state, out, account);
            }
        }
        for Change { account, asset, amount } in self.changes {
            state.wallet.transfer(account, asset, amount);
        }
        for (session, broken) in self.sides {
            out.report(session, broken.side == Side::Buy, broken);
        }
        if out.rules.price_of_record() {
            self.restore_price(state, out);
        }
    }
}

/// Takes back the next match of the range that is under way, or stops the range there. `after`: the id of the part's act.
pub(crate) fn part<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    after: u64,
    part: Deed,
) {
    let Deed::BustPart { number, price, quantity, buyer, seller, standing } = part else { return };
    let Some((act, range, _)) = state.journal.range_under_way() else { return };
    if after != range.through.0 || !(after + 1..=range.last.0).contains(&number.0) {
        return;
    }
    let deed =
        Deed::Bust { number, symbol: range.symbol, price, quantity, buyer, seller, standing };
    let is_approved = range.has_price(price) && range.done < range.count;
    let bust =
        state.market.roster.judge(&deed).map(|()| Bust::of(state, &deed).expect("it was judged"));
    let verdict = bust.as_ref().map_err(|refusal| *refusal).and_then(|bust| {
        bust.judge(state, out.numbers.matches)?;
        if is_approved { Ok(bust) } else { Err(Refusal::BadValue) }
    });
    let refusal = verdict.err().map_or(0, |refusal| refusal as u8);
    let looked = Looked { id: number.0, by: Alpha::BLANK, refusal, zero: [0; 7] };
    state.journal.follow_part(&looked);
    match (verdict, &bust) {
        (Ok(bust), _) => bust.perform(state, out),
        (Err(Refusal::Lacks), Ok(bust)) => {
            out.note(Lacking { act, ..bust.lacking(state).expect("it was refused for this") })
        }
        _ => {}
    }
    out.note(looked);
}

fn cancel_orders<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, account: AccountSlot) {
    for session in (0..out.sessions.count()).map(SessionSlot) {
        let row = out.sessions.row(session);
        let mut next = (row.firm == state.wallet.firm(account)).then_some(row.oldest);
        while let Some(slot) = next
            && let Some(&order) = state.books.arena.get(slot)
        {
            next = Some(order.session_next);
            if order.account == account {
                cancel_all(state, out, slot, IN_THE_WAY);
            }
        }
    }
}
