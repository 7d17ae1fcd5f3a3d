//! Who trades on the day of `abuse`, and how.
//!
//! Market makers quote both sides at up to three prices around a value that moves at random. They cancel or replace all
//! quotes every few seconds and after each execution, and lean against their inventory. Day traders rest large orders for
//! seconds, and change their minds. Investors take liquidity, rest orders for minutes, and send orders for the closing
//! auction. The accounts with planted cases also trade as investors all day.

use rialto_base::types::units::{MS, SECOND};
use std::collections::BTreeMap;
use std::ops::Range;

use rialto_base::random::SplitMix64;
use rialto_base::types::*;
use rialto_exchange::command::*;
use rialto_exchange::event::EventBody;

use super::{OPENING, Venue};

pub const SYMBOLS: usize = 20;
pub const FIRMS: usize = 12;
pub const ACCOUNTS: usize = 300;
/// Each two of these accounts have one owner.
pub const OWNERS: Range<usize> = 200..ACCOUNTS;
/// Three of them quote each symbol.
const MAKERS: usize = 6;
const DAY_TRADERS: Range<usize> = MAKERS..30;
const INVESTORS: Range<usize> = 30..ACCOUNTS;

/// Of continuous trading. The closing call follows.
const LENGTH: u64 = 23_100 * SECOND;
/// Spontaneous actions for each 100 orders; the other orders answer executions.
const ACTIONS: u64 = 23;

#[derive(Clone, Copy)]
struct Order {
    account: usize,
    symbol: usize,
    buys: bool,
    shares: u64,
    /// In cents.
    price: i64,
    /// OUCH's Time In Force and Cross Type.
    terms: [u8; 2],
    id: &'static str,
}

const DAY: [u8; 2] = *b"0N";
const IMMEDIATE: [u8; 2] = *b"3N";
const ON_CLOSE: [u8; 2] = *b"0C";

enum Action {
    Enter(Order),
    Cancel(usize, Urn),
    Quote(usize, usize),
    Planted(fn(&mut Market<'_>)),
}

struct Market<'a> {
    venue: &'a mut Venue,
    random: SplitMix64,
    /// What each symbol is worth, in cents.
    values: [f64; SYMBOLS],
    /// By time, and a number that keeps them apart.
    plan: BTreeMap<(u64, u64), Action>,
    planned: u64,
    /// Messages that each session has sent. The count is also the URN.
    sent: [u32; ACCOUNTS],
    /// Of each market maker and symbol: shares bought less sold, and its open quotes with their sides.
    books: BTreeMap<(usize, usize), (i64, BTreeMap<Urn, bool>)>,
    orders: u64,
}

/// Plays the whole day, and returns how many orders it had.
pub fn trade(venue: &mut Venue, orders: u64, seed: u64) -> u64 {
    let genesis = venue.exchange.stored_genesis().clone();
    venue.apply(&Command::Genesis(genesis.bytes()));
    for slot in (0..ACCOUNTS as u16).map(SessionSlot) {
        venue.apply(&Command::Login(Login::plain(slot, 1, OPENING)));
    }
    venue.apply(&Command::Phase(Phase::Open));
    let (plan, books) = Default::default();
    let values = std::array::from_fn(|n| 2_000.0 + 500.0 * n as f64);
    let random = SplitMix64::new(seed);
    let mut m =
        Market { venue, random, values, plan, planned: 0, sent: [0; ACCOUNTS], books, orders: 0 };
    m.after(4_000 * SECOND, Action::Planted(trade_with_oneself));
    m.after(9_000 * SECOND, Action::Planted(layer));
    m.after(LENGTH - 20 * SECOND, Action::Planted(lift_last_price));
    loop {
        // The pace follows the orders that are still to come, so the day reaches their number.
        let left = (OPENING.0 + LENGTH).saturating_sub(m.venue.time.0);
        if left == 0 && m.orders >= orders {
            break;
        }
        let mean = (left * 100 / ACTIONS / orders.saturating_sub(m.orders).max(1)).max(MS);
        let pause = m.around(mean);
        m.wait(pause);
        m.act(pause);
    }
    m.close();
    m.orders
}

impl Market<'_> {
    fn below(&mut self, end: u64) -> u64 {
        self.random.draw() % end
    }

    fn one_of(&mut self, range: Range<usize>) -> usize {
        range.start + self.below(range.len() as u64) as usize
    }

    /// Exponential, with this mean.
    fn around(&mut self, mean: u64) -> u64 {
        (-((1 + self.below(1 << 30)) as f64 / f64::from(1 << 30)).ln() * mean as f64) as u64
    }

    fn after(&mut self, delay: u64, action: Action) {
        self.planned += 1;
        self.plan.insert((self.venue.time.0 + delay, self.planned), action);
    }

    /// Does what is planned for the next `pause` ns.
    fn wait(&mut self, pause: u64) {
        let end = self.venue.time.0 + pause;
        while let Some(next) = self.plan.first_entry().filter(|next| next.key().0 <= end) {
            self.venue.time = self.venue.time.max(Nanos(next.key().0));
            match next.remove() {
                Action::Enter(order) => _ = self.enter(order),
                Action::Cancel(account, urn) => self.cancel(account, urn),
                Action::Quote(maker, symbol) => self.quote(maker, symbol),
                Action::Planted(case) => case(self),
            }
        }
        self.venue.time = self.venue.time.max(Nanos(end));
    }

    /// One honest action, `pause` ns after the last one.
    fn act(&mut self, pause: u64) {
        let symbol = self.one_of(0..SYMBOLS);
        // 2% in a day; every fifth symbol has news, and moves by 5%.
        let daily = if symbol % 5 == 4 { 0.05 } else { 0.02 };
        let step = daily * (pause as f64 * SYMBOLS as f64 / LENGTH as f64).sqrt();
        self.values[symbol] *= if self.below(2) == 0 { 1.0 + step } else { 1.0 - step };
        let (buys, shares) = (self.below(2) == 0, 1 + self.around(250));
        let (investor, trader) = (self.one_of(INVESTORS), self.one_of(DAY_TRADERS));
        let away = self.around(6) as i64;
        match self.below(100) {
            0..72 => {
                let maker = (symbol + 2 * self.one_of(0..3)) % MAKERS;
                self.quote(maker, symbol);
            }
            72..82 => _ = self.enter(self.order(investor, symbol, buys, shares, 10, IMMEDIATE)),
            82..94 => {
                self.rest(self.order(investor, symbol, buys, shares, -away, DAY), 120 * SECOND)
            }
            _ => {
                self.rest(self.order(trader, symbol, buys, 4 * shares, -1 - away, DAY), 8 * SECOND);
                if self.below(20) == 0 {
                    let (delay, shares) = (self.around(30 * SECOND), 1 + self.around(1_000));
                    self.after(
                        delay,
                        Action::Enter(self.order(trader, symbol, !buys, shares, 10, IMMEDIATE)),
                    );
                }
            }
        }
    }

    /// An honest order whose limit is `through` cents beyond the symbol's value.
    fn order(
        &self,
        account: usize,
        symbol: usize,
        buys: bool,
        shares: u64,
        through: i64,
        terms: [u8; 2],
    ) -> Order {
        let price = self.values[symbol] as i64 + if buys { through } else { -through };
        Order { account, symbol, buys, shares, price, terms, id: "" }
    }

    /// Enters an order, and cancels it after about `life` ns.
    fn rest(&mut self, order: Order, life: u64) {
        let (urn, life) = (self.enter(order), self.around(life));
        self.after(life, Action::Cancel(order.account, urn));
    }

    fn quote(&mut self, maker: usize, symbol: usize) {
        let (inventory, mut open) = self.books.get(&(maker, symbol)).cloned().unwrap_or_default();
        let lean = (inventory / 1_000).clamp(-2, 2);
        // A third of them move their quotes, the others cancel them all and begin anew.
        if !maker.is_multiple_of(3) {
            std::mem::take(&mut open).into_keys().for_each(|urn| self.cancel(maker, urn));
        }
        for level in 0..=(maker % 3) as i64 {
            // The side that moves away comes first, so that the new quote does not meet the old one.
            let falls = (self.values[symbol] as i64) < self.best(symbol, Side::Sell) - 3;
            for buys in [falls, !falls] {
                let lean = if buys { -lean } else { lean };
                let shares = (100 + self.below(300)) * (4 + lean) as u64 / 4;
                let order = self.order(maker, symbol, buys, shares, lean - 3 - 2 * level, DAY);
                match open.iter().find(|(_, side)| **side == buys) {
                    Some((urn, _)) => self.replace(*urn, order),
                    None => _ = self.enter(order),
                }
            }
        }
    }

    fn enter(&mut self, order: Order) -> Urn {
        let urn = self.next_urn(order.account);
        let enter = Enter {
            urn,
            quantity: Quantity(order.shares as u32),
            price: 100 * order.price as u64,
            symbol: self.venue.exchange.genesis().symbols[order.symbol].symbol,
            account: AccountName::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: ClOrdId::new(order.id).unwrap_or(ClOrdId::BLANK),
            side: if order.buys { b'B' } else { b'S' },
            tif: order.terms[0],
            display: b'Y',
            capacity: if INVESTORS.contains(&order.account) { b'A' } else { b'P' },
            iso: b'N',
            cross: order.terms[1],
            flags: 0,
            group: [0; 2],
            zero: 0,
        };
        self.send(order.account, body::ENTER, MessageBody::Enter(enter));
        urn
    }

    fn replace(&mut self, old_urn: Urn, order: Order) {
        let replace = Replace {
            old_urn,
            urn: self.next_urn(order.account),
            quantity: Quantity(order.shares as u32),
            tif: b'0',
            display: b'Y',
            iso: b'N',
            keep_old: 0,
            price: 100 * order.price as u64,
            cl_ord_id: ClOrdId::BLANK,
            zero_tail: [0; 2],
        };
        self.forget(order.account, old_urn);
        self.send(order.account, body::REPLACE, MessageBody::Replace(replace));
    }

    fn cancel(&mut self, account: usize, urn: Urn) {
        self.forget(account, urn);
        self.send(
            account,
            body::CANCEL,
            MessageBody::Cancel(Cancel { urn, quantity: Quantity(0) }),
        );
    }

    fn next_urn(&self, account: usize) -> Urn {
        Urn(self.sent[account] + 1)
    }

    fn accepted(&mut self, account: usize, locate: Locate, urn: Urn, side: Side) {
        self.orders += 1;
        if account < MAKERS {
            let book = self.books.entry((account, usize::from(locate.0) - 1)).or_default();
            book.1.insert(urn, side == Side::Buy);
        }
    }

    fn forget(&mut self, account: usize, urn: Urn) {
        self.books
            .range_mut((account, 0)..(account + 1, 0))
            .any(|(_, (_, open))| open.remove(&urn).is_some());
    }

    fn send(&mut self, account: usize, body: u8, message: MessageBody) {
        self.sent[account] += 1;
        self.venue.time.0 += 5_000;
        let (session, client_seq) = (SessionSlot(account as u16), self.sent[account].into());
        let head = MessageHead {
            session,
            verdict: 0,
            body,
            generation: 1,
            client_seq,
            received: self.venue.time,
        };
        for event in self.venue.apply(&Command::Message(head, message)) {
            let maker = usize::from(event.head.session.0);
            match event.body {
                EventBody::Accepted(e) => self.accepted(maker, e.locate, e.urn, e.side),
                EventBody::Replaced(e) => self.accepted(maker, e.locate, e.urn, e.side),
                EventBody::Executed(e) if maker < MAKERS => {
                    let (symbol, shares) = (usize::from(e.locate.0) - 1, i64::from(e.quantity.0));
                    self.books.entry((maker, symbol)).or_default().0 +=
                        if e.side == Side::Buy { shares } else { -shares };
                    if e.leaves.0 == 0 {
                        self.forget(maker, e.urn);
                        let delay = MS + self.around(50 * MS);
                        self.after(delay, Action::Quote(maker, symbol));
                    }
                }
                EventBody::Canceled(e) => self.forget(maker, e.urn),
                _ => {}
            }
        }
    }

    /// The closing call and the day's end. Only symbols with an even number get an auction; the others close at their last trade.
    fn close(&mut self) {
        self.venue.apply(&Command::Phase(Phase::ClosingCall));
        self.plan.clear();
        for symbol in (0..SYMBOLS).step_by(2) {
            for _ in 0..100 {
                let (account, buys) = (self.one_of(INVESTORS), self.below(2) == 0);
                let (shares, through) = (1 + self.around(500), self.below(120) as i64 - 60);
                self.enter(self.order(account, symbol, buys, shares, through, ON_CLOSE));
            }
        }
        self.wait(299 * SECOND);
        // Planted: a large order in the last second of the call.
        self.enter(Order {
            id: "closing-price",
            ..self.order(290, 2, false, 40_000, 55, ON_CLOSE)
        });
        self.venue.apply(&Command::Phase(Phase::Closed));
        for _ in 0..10 {
            self.wait(SECOND);
            self.venue.apply(&Command::Tick);
        }
        self.venue.apply(&Command::EndOfDay);
    }

    /// In cents; the value, if that side of the book is empty.
    fn best(&self, symbol: usize, side: Side) -> i64 {
        let best = self.venue.exchange.levels(Locate(symbol as u16 + 1), side).next();
        best.map_or(self.values[symbol] as i64, |level| i64::from(level.price.0 / 100))
    }
}

/// Two accounts of one owner, at two firms, trade with each other five times. They wait for a spread with room between.
fn trade_with_oneself(m: &mut Market<'_>) {
    let price = m.best(7, Side::Buy) + 1;
    if price >= m.best(7, Side::Sell) {
        return m.after(SECOND, Action::Planted(trade_with_oneself));
    }
    for buys in [true, false].repeat(5) {
        let order = m.order(260 + usize::from(buys), 7, buys, 300, 0, DAY);
        m.enter(Order { price, id: "same-owner", ..order });
    }
}

/// One account shows four bids behind the best one, the owner's other account sells, and the bids are canceled.
fn layer(m: &mut Market<'_>) {
    for level in 0..4 {
        let urn =
            m.enter(Order { id: "layering", ..m.order(270, 11, true, 900, -15 - level, DAY) });
        m.after(2_500 * MS, Action::Cancel(270, urn));
    }
    m.after(
        2 * SECOND,
        Action::Enter(Order { id: "layering", ..m.order(271, 11, false, 300, 14, IMMEDIATE) }),
    );
}

/// An account buys all offers up to 1.5% above the value, of which a friend has placed the highest. Market makers follow.
fn lift_last_price(m: &mut Market<'_>) {
    let through = (m.values[3] * 0.015) as i64;
    m.enter(m.order(100, 3, false, 100, -through, DAY));
    m.enter(Order { id: "closing-price", ..m.order(280, 3, true, 50_000, through, IMMEDIATE) });
    m.values[3] += through as f64;
}
