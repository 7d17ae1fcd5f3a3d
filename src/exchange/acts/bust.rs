//! Busts: a match of the day is taken back, with its cash, shares and fees.
//!
//! Consumes the deed, which has both sides; changes the wallet and the price of record, and cancels orders that hold what must go back. The rules
//! stand in `trading.md`. O(acts of the day), and O(open orders of a firm) up to [`FIRM_ORDERS_MAX`].

use super::repair;
use crate::act::{Deed, Party, Record, Refusal, Standing};
use crate::event::*;
use crate::orders::order_manager::{Cause, cancel_all};
use crate::roster::Place;
use crate::state::State;
use crate::state::output::Output;
use crate::state::unwinding::Change;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Open orders of a firm up to which a bust cancels those of one of its accounts itself.
const FIRM_ORDERS_MAX: u32 = 4_096;
/// Open orders that one command walks for that, over all changes. One bust has five changes, so only a range can reach it.
const WALKED_ORDERS_MAX: u64 = 5 * FIRM_ORDERS_MAX as u64;

const IN_THE_WAY: Cause =
    Cause { reason: CancelCode::SUPERVISORY, by: CanceledBy::Operator, refused: None };

/// What one or several busts move, in the order in which it is checked. Each account and asset has its whole change in one of them.
#[derive(Clone, Copy)]
pub(crate) struct Reversal<'a>(pub(crate) &'a [Change]);

impl Reversal<'_> {
    /// The changes for which `has` is too little, each with what is missing.
    fn short(self, has: impl Fn(&Change) -> u64) -> impl Iterator<Item = (Change, u128)> {
        let missing = move |c: &Change| (*c, (c.amount + i128::from(has(c))).min(0).unsigned_abs());
        self.0.iter().map(missing).filter(|&(_, missing)| missing > 0)
    }

    /// What the first account that has too little lacks. `act` is left 0.
    pub(crate) fn lacking(self, state: &State) -> Option<Lacking> {
        let (change, amount) = self.short(|c| state.wallet.all_of(c.account, c.asset)).next()?;
        let symbol = change.asset.map_or(Symbol::BLANK, |at| state.market.symbol(at).spec.symbol);
        let account = state.market.account_name(change.account);
        Some(Lacking {
            act: Seq(0),
            amount: amount.try_into().unwrap_or(u64::MAX),
            symbol,
            account,
        })
    }

    /// Whether every account can bear its change now.
    pub(crate) fn judge(self, state: &State) -> Result<(), Refusal> {
        let mut walked = 0;
        let mut is_large = |account| {
            let orders = state.wallet.open_orders(Place::Firm(state.wallet.firm(account)));
            walked += u64::from(orders);
            orders > FIRM_ORDERS_MAX || walked > WALKED_ORDERS_MAX
        };
        let mut held = self.short(|c| state.wallet.free_of(c.account, c.asset));
        if self.lacking(state).is_some() {
            Err(Refusal::Lacks)
        } else if held.any(|(change, _)| state.is_frozen() || is_large(change.account)) {
            Err(Refusal::OrdersHold)
        } else {
            Ok(())
        }
    }

    /// Moves what [`Reversal::judge`] has passed.
    pub(crate) fn book<S: EventSink>(self, state: &mut State, out: &mut Output<'_, S>) {
        for &Change { account, asset, amount } in self.0 {
            if i128::from(state.wallet.free_of(account, asset)) + amount < 0 {
                cancel_orders(state, out, account);
            }
        }
        for &Change { account, asset, amount } in self.0 {
            let amount = amount.try_into().expect("nobody gets more than the others have");
            state.wallet.transfer(account, asset, amount);
        }
    }
}

/// A bust whose names `Roster::judge` has passed.
pub(crate) struct Bust {
    /// For the buyer and the seller.
    sides: [(SessionSlot, Broken); 2],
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
        .map(|(account, asset, amount)| Change { account, asset, amount: amount.into() });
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

    /// What it moves.
    pub(crate) fn reversal(&self) -> Reversal<'_> {
        Reversal(&self.changes)
    }

    /// Whether its match can be taken back, whatever the accounts have. `matches`: the last match number.
    pub(crate) fn judge_match(&self, state: &State, matches: u64) -> Result<(), Refusal> {
        let Broken { match_number: number, price, .. } = self.sides[0].1;
        let has_fees = self.sides.iter().any(|(_, broken)| broken.fee != 0);
        if !(1..=matches).contains(&number.0) {
            Err(Refusal::NoMatch)
        } else if self.bust_of(state, (number, price)).is_some() {
            Err(Refusal::Busted)
        } else if state.unwinding.has(number) {
            Err(Refusal::TooManyCancels)
        } else if has_fees && state.trading.fees.is_none() {
            Err(Refusal::BadValue)
        } else {
            Ok(())
        }
    }

    /// Whether it can be done now, by itself.
    pub(crate) fn judge(&self, state: &State, matches: u64) -> Result<(), Refusal> {
        self.judge_match(state, matches).and_then(|()| self.reversal().judge(state))
    }

    /// The act that has taken this match back.
    fn bust_of<'a>(&self, state: &'a State, of_match: (MatchNumber, Price)) -> Option<&'a Record> {
        state.journal.records().iter().find(|record| record.has_busted(self.symbol, of_match))
    }

    /// The price that the deed carries, unless other busts have come since its sender looked. Each of those leads to an earlier match.
    fn standing(&self, state: &State) -> (MatchNumber, Price) {
        let Broken { match_number, locate, .. } = self.sides[0].1;
        let (mut standing, (low, high)) =
            (self.standing.of(match_number), state.market.roster.listing(locate).book);
        while let Some(other) = self.bust_of(state, standing) {
            standing = other.left_standing();
        }
        if (low..=high).contains(&standing.1) { standing } else { Default::default() }
    }

    /// Tells both sides and the feed of a bust that is booked, and takes its price out of the market.
    pub(crate) fn tell<S: EventSink>(&self, state: &mut State, out: &mut Output<'_, S>) {
        for (session, broken) in self.sides {
            out.report(session, broken.side == Side::Buy, broken);
        }
        if !out.rules.price_of_record() {
            return;
        }
        let Broken { match_number, locate, price, .. } = self.sides[0].1;
        let (standing, before) = (self.standing(state), state.market.symbol(locate).last);
        if state.market.symbol(locate).source == match_number && !planted::is(Bug::BustKeepsPrice) {
            state.market.note_price(locate, standing);
        }
        let row = state.market.symbol(locate);
        let deed = Deed::Price { symbol: self.symbol, price: row.last, source: row.source };
        out.note(Enacted { deed: deed.pack() });
        repair::follow_bust(state, out, locate, ((match_number, price), standing), before);
    }

    /// Does what [`Bust::judge`] has passed.
    pub(crate) fn perform<S: EventSink>(&self, state: &mut State, out: &mut Output<'_, S>) {
        self.reversal().book(state, out);
        self.tell(state, out);
    }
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
