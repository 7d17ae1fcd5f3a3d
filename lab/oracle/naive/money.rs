//! Money: fees, what a match moves between accounts, and the bust that moves it back.

use super::judge::refuse_if;
use super::{Cause, Naive, Order};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Refusal, Target};
use rialto_exchange::event::{Broken, CanceledBy, Enacted, Executed, Lacking};
use rialto_exchange::fees::Schedule;

/// Open orders of a firm at most, if a bust is to cancel some of them.
const BUST_ORDERS_MAX: usize = 4_096;

/// What an account gets of a symbol, or of cash; below 0 it gives.
pub(super) type Change = (AccountSlot, Option<Locate>, i128);

impl Naive {
    /// What `quantity` shares at `price` cost an account at the rate that `choose` takes from its schedule.
    fn fee(
        &self,
        account: AccountSlot,
        price: u32,
        quantity: u32,
        choose: impl Fn(&Schedule) -> i32,
    ) -> i128 {
        let Some(fees) = &self.genesis.trading.fees else { return 0 };
        let firm = self.today.accounts[account.0 as usize].firm;
        let schedule = fees.firms.get(usize::from(firm)).copied().unwrap_or(0);
        let rate = i128::from(choose(&fees.schedules[usize::from(schedule)]));
        let each = if fees.of_amount { price } else { 10_000 };
        -(-rate * i128::from(each) * i128::from(quantity)).div_euclid(1_000_000)
    }

    /// Cash that a buy holds.
    pub(super) fn cash_held(&self, order: &Order) -> u64 {
        let highest =
            |s: &Schedule| s.remove.max(s.add).max(s.add_large).max(s.hidden).max(s.auction);
        let fee = self.fee(order.account, order.price.0, 1, highest);
        (u64::from(order.price.0) + fee as u64) * u64::from(order.open)
    }

    /// Makes a match: moves shares, cash and fees, and reports it. Each side is a reference, the order as it is
    /// afterwards, and its liquidity.
    pub(super) fn settle(
        &mut self,
        sides: [(OrderRef, Order, u8); 2],
        (price, quantity): (u32, u32),
        is_self_match: bool,
    ) {
        let amount = i128::from(price) * i128::from(quantity);
        let [one, other] = sides.map(|(_, order, liquidity)| {
            let fee = self.fee(order.account, price, quantity, |s| match liquidity {
                b'R' => s.remove,
                b'A' if s.large_shares > 0 && order.entered >= s.large_shares => s.add_large,
                b'A' => s.add,
                b'J' => s.hidden,
                _ => s.auction,
            });
            if order.side == Side::Sell { fee.min(amount) } else { fee }
        });
        // Only a resting order, which is the first side, can have a rebate.
        let fees = [one.max(-other), other];
        self.matches += 1;
        let mut changes = Vec::from_iter(self.of_venue(fees[0] + fees[1]));
        for ((order_ref, order, liquidity), fee) in sides.into_iter().zip(fees) {
            let Order { account, locate, .. } = order;
            let sign = if order.side == Side::Buy { 1 } else { -1 };
            changes.push((account, Some(locate), sign * i128::from(quantity)));
            changes.push((account, None, -sign * amount - fee));
            self.accounts[account.0 as usize].executed[locate.0 as usize - 1] +=
                u64::from(quantity);
            let executed = Executed {
                order_ref,
                match_number: MatchNumber(self.matches),
                urn: order.urn,
                quantity: Quantity(quantity),
                price: Price(price),
                leaves: Quantity(order.open),
                locate,
                account,
                side: order.side,
                liquidity,
                capacity: if self.rules.long_records() { order.capacity } else { 0 },
                marks: order.mark_number() + u8::from(is_self_match) * Executed::SELF_MATCH,
                fee: fee as i64,
            };
            self.emit(order.session, executed.into(), liquidity != b'R' && order.is_plain());
        }
        self.book_changes(summed(changes));
    }

    fn of_venue(&self, cash: i128) -> Option<Change> {
        Some((self.genesis.trading.fees.as_ref()?.account, None, cash))
    }

    fn book_changes(&mut self, changes: Vec<Change>) {
        for (account, asset, change) in changes {
            let account = &mut self.accounts[account.0 as usize];
            let owned = asset.map_or(&mut account.cash, |l| &mut account.shares[l.0 as usize - 1]);
            *owned = u64::try_from(i128::from(*owned) + change)
                .expect("nobody gives more than there is");
        }
    }

    /// What a bust changes, in the order in which it is checked.
    pub(super) fn reversal(&self, deed: &Deed) -> Vec<Change> {
        let Deed::Bust { symbol, price, quantity, buyer, seller, .. } = *deed else {
            unreachable!("only of busts")
        };
        let [bought, sold] =
            [buyer, seller].map(|p| self.account_slot(p.account).expect("it is known"));
        let (locate, shares) = (self.locate(symbol), i128::from(quantity.0));
        let amount = i128::from(price.0) * shares;
        let mut changes = vec![
            (bought, locate, -shares),
            (sold, None, i128::from(seller.fee) - amount),
            (bought, None, i128::from(buyer.fee) + amount),
        ];
        changes.extend(self.of_venue(-i128::from(buyer.fee + seller.fee)));
        changes.push((sold, locate, shares));
        summed(changes)
    }

    /// The first thing that an account does not own and would have to give for these changes.
    pub(super) fn lacking(&self, changes: &[Change]) -> Option<Lacking> {
        changes.iter().find_map(|&(slot, asset, change)| {
            let account = &self.accounts[slot.0 as usize];
            let left = i128::from(asset.map_or(account.cash, |l| account.shares[l.0 as usize - 1]))
                + change;
            let symbol = asset.map_or(Symbol::BLANK, |locate| self.symbol(locate));
            let account = self.today.accounts[slot.0 as usize].name;
            let amount = u64::try_from(-left).unwrap_or(u64::MAX);
            (left < 0).then_some(Lacking { act: self.seq, amount, symbol, account })
        })
    }

    /// True when an account cannot make a change from what is free.
    fn is_held(&self, (account, asset, change): Change) -> bool {
        let free = match asset {
            None => self.cash_free(account, None),
            Some(locate) => self.shares_free(account, locate, None),
        };
        i128::from(free) + change < 0
    }

    pub(super) fn check_bust(&self, deed: &Deed) -> Result<(), Refusal> {
        self.check_match(deed)?;
        self.check_changes(&self.reversal(deed))
    }

    /// The checks of a bust that do not look at the accounts.
    pub(super) fn check_match(&self, deed: &Deed) -> Result<(), Refusal> {
        let Deed::Bust { number, symbol, price, buyer, seller, .. } = *deed else {
            unreachable!("only of busts")
        };
        refuse_if(number.0 == 0 || number.0 > self.matches, Refusal::NoMatch)?;
        refuse_if(
            self.records.iter().any(|act| act.has_busted(symbol, (number, price))),
            Refusal::Busted,
        )?;
        refuse_if(self.parts.iter().any(|part| part.number == number), Refusal::TooManyCancels)?;
        let has_fees = buyer.fee != 0 || seller.fee != 0;
        refuse_if(has_fees && self.genesis.trading.fees.is_none(), Refusal::BadValue)
    }

    pub(super) fn check_changes(&self, changes: &[Change]) -> Result<(), Refusal> {
        refuse_if(self.lacking(changes).is_some(), Refusal::Lacks)?;
        let mut walked = 0;
        for change in changes.iter().filter(|&&change| self.is_held(change)) {
            let firm = Target::Firm(self.firm_of_account(change.0));
            let orders = self.refs_where(|order| self.is_of(order, firm)).len();
            walked += orders;
            let is_large = orders > BUST_ORDERS_MAX || walked > 5 * BUST_ORDERS_MAX;
            refuse_if(is_large || self.is_frozen(), Refusal::OrdersHold)?;
        }
        Ok(())
    }

    pub(super) fn bust(&mut self, deed: &Deed) {
        self.give_all_back(self.reversal(deed));
        self.tell_bust(deed);
    }

    /// Books the changes of busts, after canceling the orders that are in their way.
    pub(super) fn give_all_back(&mut self, changes: Vec<Change>) {
        for &change in &changes {
            if self.is_held(change) {
                let mut orders = self.refs_where(|order| order.account == change.0);
                orders.sort_by_key(|order_ref| self.orders[order_ref].session);
                let cause = Cause { reason: b'S', by: CanceledBy::Operator, refused: 0 };
                orders.into_iter().for_each(|order_ref| self.cancel_resting(order_ref, cause));
            }
        }
        self.book_changes(changes);
    }

    pub(super) fn tell_bust(&mut self, deed: &Deed) {
        let Deed::Bust { number, symbol, price, quantity, buyer, seller, standing } = *deed else {
            unreachable!("only of busts")
        };
        for (party, side) in [(buyer, Side::Buy), (seller, Side::Sell)] {
            let broken = Broken {
                match_number: number,
                fee: party.fee,
                urn: party.urn,
                quantity,
                price,
                locate: self.locate(symbol).expect("it is known"),
                account: self.account_slot(party.account).expect("it is known"),
                side,
                zero: [0; 3],
            };
            let session = self.session_slot(party.user).expect("it is known");
            self.emit(session, broken.into(), side == Side::Buy);
        }
        if !self.rules.price_of_record() {
            return;
        }
        let locate = self.locate(symbol).expect("it is known");
        let (mut earlier, (lowest, highest)) =
            (standing.of(number), self.book_prices[locate.0 as usize - 1]);
        while let Some(act) = self.records.iter().find(|act| act.has_busted(symbol, earlier)) {
            earlier = act.left_standing();
        }
        let stands = lowest <= earlier.1.0 && earlier.1.0 <= highest;
        let (standing, before) =
            (if stands { (earlier.0.0, earlier.1.0) } else { (0, 0) }, self.priced(locate));
        if before.0 == number.0 && !planted::is(Bug::BustKeepsPrice) {
            self.set_price(locate, standing.0, standing.1);
        }
        let (source, last) = self.priced(locate);
        let deed = Deed::Price { symbol, price: Price(last), source: MatchNumber(source) };
        self.say(Enacted { deed: deed.pack() });
        self.repair_bust(locate, ((number.0, price.0), standing), before.1);
    }
}

/// One change for each account and asset, in the place of its first.
pub(super) fn summed(changes: Vec<Change>) -> Vec<Change> {
    let mut sums: Vec<Change> = Vec::new();
    for change in changes {
        match sums.iter_mut().find(|sum| (sum.0, sum.1) == (change.0, change.1)) {
            Some(sum) => sum.2 += change.2,
            None => sums.push(change),
        }
    }
    sums
}
