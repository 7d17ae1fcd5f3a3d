//! Own orders and positions, rebuilt from reports alone.
//!
//! Consumes the reports of one session in order (from number 1, else what was before is unknown);
//! produces the state of each own order and the shares and cash that its executions moved. Must
//! not know how reports arrive. Allocates only when one of its lists grows.

use rialto_base::types::*;
use rialto_base::wire::ouch::{self, GoodTill, Instructions, Report};

/// State of an own order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OrderState {
    /// Open shares are left.
    Live,
    /// Nothing left: everything executed.
    Filled,
    /// Nothing left, the rest was canceled.
    Canceled,
    /// A later order took its place.
    Replaced,
}

/// One own order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OwnOrder {
    /// Its reference.
    pub urn: Urn,
    /// Reference of the first order of the replace chain.
    pub first_urn: Urn,
    /// The exchange's reference, as on the feed.
    pub order_ref: OrderRef,
    /// Symbol.
    pub symbol: Symbol,
    /// Side.
    pub side: Side,
    /// Limit, or [`Price::MARKET`].
    pub price: Price,
    /// Open shares.
    pub open: Quantity,
    /// Shares executed in the whole replace chain.
    pub executed: Quantity,
    /// Cash of those executions.
    pub notional: Notional,
    /// Account as named in the order; `None` = the session's default.
    pub account: Option<AccountName>,
    /// Free text of the last enter or replace.
    pub cl_ord_id: ClOrdId,
    /// State.
    pub state: OrderState,
}

/// Executions of one symbol, all own orders of this session together. Reports have no fees, so these are without.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Position {
    /// Shares bought.
    pub bought: u64,
    /// Shares sold.
    pub sold: u64,
    /// Cash paid.
    pub paid: u128,
    /// Cash received.
    pub received: u128,
}

impl Position {
    /// Shares bought less shares sold.
    pub fn net(&self) -> i64 {
        self.bought as i64 - self.sold as i64
    }

    /// Cash received less cash paid, in 1/10,000.
    pub fn cash(&self) -> i128 {
        self.received as i128 - self.paid as i128
    }

    /// Shares and cash of one side.
    fn of(&mut self, side: Side) -> (&mut u64, &mut u128) {
        match side {
            Side::Buy => (&mut self.bought, &mut self.paid),
            Side::Sell => (&mut self.sold, &mut self.received),
        }
    }
}

/// One execution of an own order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Execution {
    /// Symbol.
    pub symbol: Symbol,
    /// Side of the order.
    pub side: Side,
    /// Shares.
    pub quantity: Quantity,
    /// Price.
    pub price: Price,
    /// The same on both sides and on the feed.
    pub match_number: MatchNumber,
    /// Reference of the order that traded.
    pub urn: Urn,
    /// Reference of the first order of its replace chain.
    pub first_urn: Urn,
}

/// What a report is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Effect {
    /// The order as it stands afterwards. `None` if that order had ended before, or was never accepted.
    pub order: Option<OwnOrder>,
    /// The execution that it makes or undoes.
    pub execution: Option<Execution>,
}

/// An order, with what its Accepted said besides.
#[derive(Clone, Copy, Debug)]
struct Entry {
    order: OwnOrder,
    instructions: Instructions,
    /// Ns since midnight.
    accepted: u64,
    /// The new reference of the last replace that was sent for it.
    replacement: Option<Urn>,
    /// Shares that self-match prevention has taken off its replace chain.
    prevented: Quantity,
}

/// Ended orders that stay in the list at least, so that a short list is not compacted at every order.
const ENDED_MIN: usize = 32;
/// Symbols for which [`OwnOrders::with_capacity`] reserves memory.
const SYMBOLS: usize = 1_024;

/// Live orders and positions of one session: see [`Session::orders`](crate::Session::orders). References and match numbers rise, so
/// the lists grow at their ends.
#[derive(Clone, Debug, Default)]
pub struct OwnOrders {
    /// By reference. Ended orders stay until they outnumber the live ones.
    orders: Vec<Entry>,
    live: usize,
    /// By symbol.
    positions: Vec<(Symbol, Position)>,
    /// Those that are not broken, by match number.
    executions: Vec<Execution>,
}

impl OwnOrders {
    /// With memory for so many live orders and executions.
    pub(crate) fn with_capacity(orders: usize, executions: usize) -> OwnOrders {
        OwnOrders {
            orders: Vec::with_capacity(2 * orders + ENDED_MIN + 1),
            live: 0,
            positions: Vec::with_capacity(SYMBOLS),
            executions: Vec::with_capacity(executions),
        }
    }

    /// Forgets everything: in a new session, before the reports from 1 follow.
    pub(crate) fn clear(&mut self) {
        self.orders.clear();
        self.live = 0;
        self.positions.clear();
        self.executions.clear();
    }

    /// Notes that a replace with the reference `new` was sent for the live order `old`.
    pub(crate) fn note_replace(&mut self, old: Urn, new: Urn) {
        if let Some(entry) = self.entry_mut(old) {
            entry.replacement = Some(new);
        }
    }

    /// The new reference of the last replace that was sent for a live order, answered or not.
    pub(crate) fn replacement(&self, urn: Urn) -> Option<Urn> {
        self.orders[self.find(urn)?].replacement
    }

    /// The quantity of a replace or a cancel that leaves `open` shares of a live order, if `executed` shares have traded.
    pub(crate) fn quantity_for(&self, urn: Urn, executed: Quantity, open: u32) -> Quantity {
        let prevented = self.find(urn).map_or(0, |at| self.orders[at].prevented.0);
        Quantity(executed.0.saturating_add(prevented).saturating_add(open))
    }

    /// Applies the next report. A session does that itself: this is for reports from a log. Every execution of the day is kept
    /// for a bust, in 40 bytes. Amortised O(log orders).
    pub fn apply(&mut self, report: &Report) -> Effect {
        let order = match report {
            Report::Accepted(m) => Some(self.on_accepted(m)),
            Report::Replaced(m) => self.on_replaced(m),
            Report::Executed(m) => return self.on_executed(m).unwrap_or_default(),
            Report::Canceled(m) => self.on_canceled(m),
            Report::Broken(m) => {
                return Effect { order: self.get(m.urn).copied(), execution: self.on_broken(m) };
            }
            Report::Restated(m) if m.reason == b'T' => self.entry_mut(m.urn).map(|entry| {
                entry.instructions.stop = None;
                entry.order
            }),
            _ => self.get(report.head().2).copied(),
        };
        Effect { order, execution: None }
    }

    fn on_accepted(&mut self, m: &ouch::Accepted) -> OwnOrder {
        let order = OwnOrder {
            urn: m.urn,
            first_urn: m.urn,
            order_ref: m.order_ref,
            symbol: m.symbol,
            side: m.side,
            price: m.price,
            open: m.quantity,
            executed: Quantity(0),
            notional: Notional(0),
            account: m.appendage.account,
            cl_ord_id: m.cl_ord_id,
            state: OrderState::Live,
        };
        let instructions = m.instructions();
        let (accepted, prevented) = (m.timestamp, Quantity(0));
        self.insert(Entry { order, instructions, accepted, replacement: None, prevented });
        order
    }

    fn on_canceled(&mut self, m: &ouch::Canceled) -> Option<OwnOrder> {
        if m.reason == CancelCode::SELF_MATCH.0
            && let Some(entry) = self.entry_mut(m.urn)
        {
            entry.prevented.0 = entry.prevented.0.saturating_add(m.decrement.0);
        }
        self.reduce(m.urn, m.decrement, OrderState::Canceled).copied()
    }

    fn on_replaced(&mut self, m: &ouch::Replaced) -> Option<OwnOrder> {
        let old = self.entry_mut(m.old_urn)?;
        let order = OwnOrder {
            urn: m.urn,
            order_ref: m.order_ref,
            price: m.price,
            open: m.quantity,
            cl_ord_id: m.cl_ord_id,
            ..old.order
        };
        let new = Entry { order, replacement: None, ..*old };
        (old.order.open, old.order.state) = (Quantity(0), OrderState::Replaced);
        self.live -= 1;
        self.insert(new);
        Some(order)
    }

    fn on_executed(&mut self, m: &ouch::Executed) -> Option<Effect> {
        let ouch::Executed { urn, quantity, price, match_number, .. } = *m;
        let cash = price.times(quantity);
        let order = self.reduce(urn, quantity, OrderState::Filled)?;
        order.executed.0 = order.executed.0.saturating_add(quantity.0);
        order.notional.0 = order.notional.0.saturating_add(cash.0);
        let order @ OwnOrder { symbol, side, first_urn, .. } = *order;
        let (shares, sum) = self.position_mut(symbol).of(side);
        *shares += u64::from(quantity.0);
        *sum += u128::from(cash.0);
        let execution = Execution { symbol, side, quantity, price, match_number, urn, first_urn };
        let at = self.executions.partition_point(|known| known.match_number <= match_number);
        self.executions.insert(at, execution);
        Some(Effect { order: Some(order), execution: Some(execution) })
    }

    fn on_broken(&mut self, m: &ouch::Broken) -> Option<Execution> {
        let undone = self.executions.remove(self.find_execution(m.match_number, m.urn)?);
        let (shares, cash) = self.position_mut(undone.symbol).of(undone.side);
        *shares -= u64::from(undone.quantity.0);
        *cash -= u128::from(undone.price.times(undone.quantity).0);
        Some(undone)
    }

    /// Takes open shares off a live order. Without any it gets the state `ended`.
    fn reduce(&mut self, urn: Urn, shares: Quantity, ended: OrderState) -> Option<&mut OwnOrder> {
        let at = self.find(urn)?;
        let order = &mut self.orders[at].order;
        order.open.0 = order.open.0.saturating_sub(shares.0);
        if order.open.0 == 0 {
            order.state = ended;
            self.live -= 1;
        }
        Some(order)
    }

    fn insert(&mut self, entry: Entry) {
        if self.orders.len() > 2 * self.live + ENDED_MIN {
            self.orders.retain(|entry| entry.order.state == OrderState::Live);
        }
        // A reference comes twice only if the caller has not cleared the orders of another day.
        self.live += usize::from(self.find(entry.order.urn).is_none());
        match self.orders.binary_search_by_key(&entry.order.urn, |known| known.order.urn) {
            Ok(at) => self.orders[at] = entry,
            Err(at) => self.orders.insert(at, entry),
        }
    }

    /// The index of a live order.
    fn find(&self, urn: Urn) -> Option<usize> {
        let at = self.orders.binary_search_by_key(&urn, |entry| entry.order.urn).ok();
        at.filter(|&at| self.orders[at].order.state == OrderState::Live)
    }

    fn entry_mut(&mut self, urn: Urn) -> Option<&mut Entry> {
        self.find(urn).map(|at| &mut self.orders[at])
    }

    fn find_execution(&self, match_number: MatchNumber, urn: Urn) -> Option<usize> {
        let first = self.executions.partition_point(|known| known.match_number < match_number);
        let mut sides =
            self.executions[first..].iter().take_while(|known| known.match_number == match_number);
        sides.position(|known| known.urn == urn).map(|at| first + at)
    }

    fn position_mut(&mut self, symbol: Symbol) -> &mut Position {
        let at =
            self.positions.binary_search_by_key(&symbol, |known| known.0).unwrap_or_else(|at| {
                self.positions.insert(at, (symbol, Position::default()));
                at
            });
        &mut self.positions[at].1
    }

    /// A live order.
    pub fn get(&self, urn: Urn) -> Option<&OwnOrder> {
        self.find(urn).map(|at| &self.orders[at].order)
    }

    /// `order`, with only those executions in `executed` and `notional` that are not broken. O(executions) if it has any.
    pub(crate) fn without_busts(&self, order: &OwnOrder) -> OwnOrder {
        let mut found = OwnOrder { executed: Quantity(0), notional: Notional(0), ..*order };
        let all = if order.executed.0 == 0 { &[][..] } else { &self.executions };
        for made in all.iter().filter(|made| made.first_urn == order.first_urn) {
            found.executed.0 += made.quantity.0;
            found.notional.0 += made.price.times(made.quantity).0;
        }
        found
    }

    /// What a live order's Accepted repeated of its instructions; a stop that has entered is none any more.
    pub fn instructions(&self, urn: Urn) -> Instructions {
        self.find(urn).map(|at| self.orders[at].instructions).unwrap_or_default()
    }

    /// When a live order with [`GoodTill::Seconds`] expires, ns since midnight.
    pub fn expires(&self, urn: Urn) -> Option<u64> {
        let Entry { instructions, accepted, .. } = self.orders[self.find(urn)?];
        let Some(GoodTill::Seconds(seconds)) = instructions.good_till else { return None };
        Some(accepted.saturating_add(u64::from(seconds) * 1_000_000_000))
    }

    /// An execution of today that is not busted.
    pub fn execution(&self, match_number: MatchNumber, urn: Urn) -> Option<Execution> {
        self.find_execution(match_number, urn).map(|at| self.executions[at])
    }

    /// Live orders, oldest reference first.
    pub fn live(&self) -> impl ExactSizeIterator<Item = &OwnOrder> {
        let mut orders = self.orders.iter().map(|entry| &entry.order);
        (0..self.live).map(move |_| {
            orders.find(|order| order.state == OrderState::Live).expect("live orders are counted")
        })
    }

    /// Executions of a symbol since the first report applied.
    pub fn position(&self, symbol: Symbol) -> Position {
        let at = self.positions.binary_search_by_key(&symbol, |known| known.0);
        at.map(|at| self.positions[at].1).unwrap_or_default()
    }

    /// All symbols traded, by name.
    pub fn positions(&self) -> impl ExactSizeIterator<Item = (Symbol, Position)> + '_ {
        self.positions.iter().copied()
    }
}
