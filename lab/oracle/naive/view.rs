//! Reading the naive exchange: the same views as the fast one, its state hash, and `check`.

use super::{Account, Day, Naive, Order};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Target};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::state_hash;
use rialto_exchange::view::*;

impl Naive {
    /// The day as it was at its start.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// Symbols, firms, accounts and sessions with those that acts have added, and the bands of now. All else, such as
    /// cash and limits, is as at the start.
    pub fn today(&self) -> &Genesis {
        &self.today
    }

    /// The limit that applies now, if there is one.
    pub fn limit(&self, target: Target, limit: Limit) -> Option<u64> {
        Some(self.controls.limit(target, limit)).filter(|&most| most != u64::MAX)
    }

    /// The deeds that would end each halt, block and restriction, and verify each account.
    pub fn lifting_deeds(&self) -> Vec<Deed> {
        let controls = &self.controls;
        let halts = controls.halts.keys().map(|&target| Deed::Resume { target });
        let blocks = controls.blocks.iter().map(|&(firm, own)| Deed::Unblock { firm, own });
        let unverified = controls.unverified.iter();
        let unverified = unverified.map(|&account| Deed::Verify { account, verified: true });
        let restrictions = controls.restrictions.iter();
        let restrictions = restrictions.map(|&(target, symbol, own)| Deed::Restrict {
            target,
            symbol,
            on: false,
            own,
        });
        halts.chain(blocks).chain(unverified).chain(restrictions).collect()
    }

    /// Best shown price and its shares, bid then offer; none for an unknown symbol.
    pub fn best(&self, locate: Locate) -> [Option<(Price, u64)>; 2] {
        [Side::Buy, Side::Sell].map(|side| {
            self.levels(locate, side).first().map(|level| (level.price, level.quantity))
        })
    }

    /// Shown levels of a side, best first; none for an unknown symbol.
    pub fn levels(&self, locate: Locate, side: Side) -> Vec<LevelView> {
        let mut levels: Vec<LevelView> = Vec::new();
        for order in self.orders(locate, side) {
            if levels.last().is_none_or(|level| level.price != order.price) {
                levels.push(LevelView { price: order.price, quantity: 0, count: 0 });
            }
            if let Some(level) = levels.last_mut() {
                level.quantity += u64::from(order.open.0);
                level.count += 1;
            }
        }
        levels
    }

    /// What the feed has of a side, in the order in which it would trade; none for an unknown symbol.
    pub fn orders(&self, locate: Locate, side: Side) -> Vec<OrderView> {
        if locate.0 == 0 || locate.0 as usize > self.books.len() {
            return Vec::new();
        }
        let levels = self.levels_of(locate, side);
        let refs: Vec<OrderRef> = match side {
            Side::Buy => levels.values().rev().flatten().copied().collect(),
            Side::Sell => levels.values().flatten().copied().collect(),
        };
        let shown = refs.iter().map(|order_ref| &self.orders[order_ref]).filter(|o| !o.hidden);
        shown.map(|o| OrderView { open: Quantity(o.shown), ..view_of(o.rank, o) }).collect()
    }

    /// Every open order with all its shares, by reference.
    pub fn open_views(&self) -> Vec<OrderView> {
        self.orders.iter().map(|(&order_ref, order)| view_of(order_ref, order)).collect()
    }

    /// The cross of a symbol's call, until its auction is complete.
    pub fn call(&self, locate: Locate) -> Option<u8> {
        Some(self.markets.get((locate.0 as usize).wrapping_sub(1))?.call?.cross)
    }

    /// Symbols in a call that can still have an auction.
    pub fn calls(&self) -> usize {
        self.markets.iter().filter(|market| market.call.is_some_and(|call| !call.lapsed)).count()
    }

    /// Shares that the accounts of a firm have executed today or have open.
    pub fn executed_by(&self, firm: u16) -> u64 {
        let firm = Target::Firm(self.today.firms[usize::from(firm)]);
        self.locates().map(|locate| self.shares_counted(firm, locate, None)).sum()
    }

    /// An account, `None` when unknown; positions without shares are left out.
    pub fn account(&self, slot: AccountSlot) -> Option<AccountView> {
        let total = self.accounts.get(slot.0 as usize)?.cash;
        let free = self.cash_free(slot, None);
        let locates = (1..=self.books.len() as u16).map(Locate);
        let positions = locates.map(|locate| {
            let total = self.accounts[slot.0 as usize].shares[locate.0 as usize - 1];
            let free = self.shares_free(slot, locate, None);
            let counted = self.day_shares(slot, locate, None);
            PositionView { locate, free, held: total - free, counted }
        });
        Some(AccountView {
            cash_free: Notional(free),
            cash_held: Notional(total - free),
            positions: positions.filter(|p| p.free + p.held > 0).collect(),
        })
    }

    /// The price of record of a symbol.
    pub fn last_price(&self, locate: Locate) -> Option<Price> {
        *self.last.get((locate.0 as usize).wrapping_sub(1))?
    }

    /// A session, `None` when unknown.
    pub fn session(&self, slot: SessionSlot) -> Option<SessionView> {
        let s = self.sessions.get(slot.0 as usize)?;
        Some(SessionView {
            bound: s.bound,
            generation: s.generation,
            next_client_seq: s.next,
            next_report: s.next_report,
            last_urn: Urn(s.last_urn),
            entry_closed: self.is_entry_closed(slot),
            open_orders: self.orders.values().filter(|o| o.session == slot).count() as u32,
        })
    }

    /// Resting orders of the whole venue.
    pub fn open_orders(&self) -> u32 {
        self.orders.len() as u32
    }

    /// Cash that no open order holds, were the order `without` not there.
    pub(super) fn cash_free(&self, slot: AccountSlot, without: Option<OrderRef>) -> u64 {
        let buys = self
            .orders
            .iter()
            .filter(|(r, o)| o.account == slot && o.side == Side::Buy && Some(**r) != without);
        let held: u64 = buys.map(|(_, o)| self.cash_held(o)).sum();
        self.accounts[slot.0 as usize].cash - held
    }

    /// Shares that no open order holds, were the order `without` not there.
    pub(super) fn shares_free(
        &self,
        slot: AccountSlot,
        locate: Locate,
        without: Option<OrderRef>,
    ) -> u64 {
        let sells = self.orders.iter().filter(|(r, o)| {
            o.account == slot && o.locate == locate && o.side == Side::Sell && Some(**r) != without
        });
        let held: u64 = sells.map(|(_, o)| u64::from(o.open)).sum();
        self.accounts[slot.0 as usize].shares[locate.0 as usize - 1] - held
    }

    /// The same number as the fast exchange's after the same commands.
    pub fn state_hash(&self) -> u64 {
        let mut sum = 0u64;
        let mut count = |what: u64| sum = sum.wrapping_add(what);
        count(state_hash::mode(self.mode));
        for (&order_ref, order) in &self.orders {
            count(state_hash::order(order_ref, Quantity(order.open)));
        }
        for slot in (0..self.accounts.len() as u16).map(AccountSlot) {
            let Some(account) = self.account(slot) else { continue };
            count(state_hash::account(slot, account.cash_free, account.cash_held));
            for p in account.positions {
                count(state_hash::position(slot, p.locate, p.free, p.held));
            }
        }
        for slot in self.slots() {
            let s = self.state_of(slot);
            let state = state_hash::SessionState {
                bound: s.bound,
                generation: s.generation,
                next_client_seq: s.next,
                next_report: s.next_report,
                last_urn: Urn(s.last_urn),
            };
            count(state_hash::session(slot, &state));
        }
        state_hash::finish(self.chain, sum)
    }

    /// Checks what must hold after every command; panics with what does not. Tests only.
    pub fn check(&self) {
        let capacities = self.genesis.capacities;
        assert!(self.orders.len() <= capacities.orders_max as usize, "too many open orders");
        let in_use = self.slots_used as usize - self.free_slots.len();
        assert_eq!(in_use, self.orders.len(), "a slot leaked");

        let queued: usize =
            self.books.iter().flatten().flat_map(|l| l.values()).map(|q| q.len()).sum();
        assert_eq!(queued, self.refs_where(Order::is_in_book).len(), "orders outside the books");
        for (i, book) in self.books.iter().enumerate() {
            let locate = Locate(i as u16 + 1);
            for side in [Side::Buy, Side::Sell] {
                for (&price, queue) in &book[side.index()] {
                    assert!(!queue.is_empty(), "an empty level");
                    let (lowest, highest) = self.book_prices[i];
                    assert!(
                        price.is_multiple_of(self.tick_at(locate, price)),
                        "a level off the tick"
                    );
                    assert!((lowest..=highest).contains(&price), "outside the book");
                    for order_ref in queue {
                        let o = &self.orders[order_ref];
                        assert_eq!((o.locate, o.side, o.price.0), (locate, side, price));
                        assert!(o.open > 0, "an order without shares");
                        assert!(o.shown <= o.open && (o.shown == 0) == o.hidden, "shown shares");
                    }
                }
            }
            assert!(self.call(locate).is_some() || !self.is_crossed(locate), "a crossed book");
        }
        self.check_conserved();
        if self.day == Day::Over {
            assert_eq!(self.orders.len(), self.lasting().len(), "orders after the end of the day");
            assert!(self.sessions.iter().all(|s| !s.bound), "a session after the end of the day");
        }
    }

    /// True when a bid, shown or hidden, is not below an offer.
    pub(super) fn is_crossed(&self, locate: Locate) -> bool {
        let best = self.best_price(locate, Side::Buy).zip(self.best_price(locate, Side::Sell));
        best.is_some_and(|(bid, offer)| bid >= offer)
    }

    /// What all accounts together own of a symbol, or of cash.
    pub(super) fn total(&self, asset: Option<Locate>) -> u64 {
        let owned = |a: &Account| asset.map_or(a.cash, |locate| a.shares[locate.0 as usize - 1]);
        self.accounts.iter().map(owned).sum()
    }

    /// Cash and shares only change hands, or come and go by acts. (That held is at most owned, the subtractions in
    /// `cash_free` and `shares_free` check: overflow panics.)
    fn check_conserved(&self) {
        for asset in self.locates().map(Some).chain([None]) {
            let accounts = self.genesis.accounts.iter();
            let mut expected: u64 = match asset {
                None => accounts.map(|a| a.cash.0).sum(),
                Some(locate) => {
                    accounts.flat_map(|a| &a.positions).filter(|p| p.0 == locate).map(|p| p.1).sum()
                }
            };
            let name = asset.map_or(Symbol::BLANK, |locate| self.symbol(locate));
            for record in self.records.iter().filter(|record| record.is_done()) {
                match record.deed {
                    Deed::Deposit { symbol, amount, .. } if symbol == name => expected += amount,
                    Deed::Withdraw { symbol, amount, .. } if symbol == name => expected -= amount,
                    _ => {}
                }
            }
            assert_eq!(self.total(asset), expected, "cash or shares: {asset:?}");
        }
    }
}

fn view_of(order_ref: OrderRef, o: &Order) -> OrderView {
    OrderView {
        order_ref,
        session: o.session,
        urn: o.urn,
        account: o.account,
        locate: o.locate,
        side: o.side,
        price: o.price,
        open: Quantity(o.open),
        used: Quantity(o.executed + o.prevented),
    }
}
