//! The orders: what each session says, message by message, the same in every row.
//!
//! Sessions come in pairs, and a pair has a symbol of its own. Of seven messages of a session three
//! are limit orders that rest, three take the last one back, and the seventh meets its twin of the
//! other session: the first one's rests at the touch, the second one's, immediate or cancel, trades
//! with it. Sides change from round to round, so that neither runs out of cash or shares, and nothing
//! is left in the book but what was put there before. Must not know sockets or time.
//!
//! On the [real venue](crate::real) the script is the same, but a pair takes another symbol in each round, each order
//! names an account of the session's firm, and 5% of the new orders are unusual.

use rialto_base::types::{AccountName, ClOrdId, Price, Quantity, Symbol, Urn};
use rialto_base::wire::mold::PacketBuilder;
use rialto_base::wire::ouch::REQUEST_BYTES_MAX;
use rialto_base::wire::ouch::{Appendage, Cancel, Enter, GoodTill, Instructions, Request};

use crate::real::{self, Mix, Rules, Unusual};

/// Messages until a session's script begins anew.
pub const PERIOD: u32 = 7;
/// Middle of the market: pairs trade one tick above or below.
const MIDDLE: u32 = 100_000;
/// The same as a configuration has it.
pub const REFERENCE: &str = "10.00";
/// Distance between two prices.
const TICK: u32 = 100;
/// Prices on each side of the touch at which orders rest.
const LEVELS: u32 = 16;
/// Further prices behind those, for the orders that are put there before.
const DEEP_LEVELS: u32 = 64;
const QUANTITY: Quantity = Quantity(100);
/// Immediate or cancel; also what tells a server without a book that this order trades.
pub const IMMEDIATE: u8 = b'3';
const DAY: u8 = b'0';
/// Longer than any pause of a client: the cancel of an order that has expired gets no answer.
const GOOD_TILL: GoodTill = GoodTill::Seconds(3_600);

/// One message and how its answer is found.
#[derive(Clone, Copy, Debug)]
pub struct Message {
    /// As it is encoded.
    inbound: Request,
    unusual: Option<Unusual>,
    /// Reference of the order that the answer names.
    pub urn: u32,
    /// The answer is a Canceled, else an Accepted.
    pub cancels: bool,
}

impl Message {
    /// Adds it to `packet`, which must have room.
    #[inline]
    pub fn push(&self, packet: &mut PacketBuilder<&mut [u8]>) {
        let mut block = [0; REQUEST_BYTES_MAX];
        let len = match (self.unusual, &self.inbound) {
            (Some(kind), Request::Enter(order)) => {
                Request::Enter(kind.of(*order)).encode(&mut block)
            }
            (_, request) => request.encode(&mut block),
        };
        packet.push_bytes(&block[..len]);
    }
}

impl Unusual {
    /// `order` as one of this kind.
    fn of(self, order: Enter) -> Enter {
        // Beyond the prices at which pairs trade: the exchange rejects a stop that the last match has reached.
        let stop = if order.side == b'B' { MIDDLE + 2 * TICK } else { MIDDLE - 2 * TICK };
        let mut instructions = Instructions::default();
        match self {
            Unusual::Iceberg => instructions.peak = Some(real::PEAK),
            Unusual::Hidden => instructions.hidden = true,
            Unusual::Stop => instructions.stop = Some(Price(stop)),
            Unusual::GoodTill => instructions.good_till = Some(GOOD_TILL),
        }
        order.with(&instructions)
    }
}

/// One session's place in the script.
#[derive(Clone, Debug)]
pub struct Flow {
    session: u32,
    symbol: Symbol,
    next_urn: u32,
    step: u32,
    resting: u32,
    real: Option<Real>,
}

/// What a session of the real venue chooses from.
#[derive(Clone, Debug)]
struct Real {
    symbols: Vec<Symbol>,
    accounts: Vec<AccountName>,
    mix: Mix,
}

/// Symbol of the pair that `session` is one of.
pub fn symbol(session: u32) -> String {
    format!("W{:03}", session / 2)
}

impl Flow {
    /// A session at the beginning of its script; `next_urn` from 1.
    pub fn new(session: u32, next_urn: u32) -> Flow {
        let symbol = Symbol::new(&symbol(session)).unwrap_or_default();
        Flow { session, symbol, next_urn, step: 0, resting: 0, real: None }
    }

    /// Makes its orders those for a venue with `rules`.
    pub fn follow(&mut self, rules: Rules) {
        let symbol = |index| Symbol::new(&real::symbol(index)).unwrap_or_default();
        let account = |index| AccountName::new(&real::account(index)).unwrap_or_default();
        self.real = (rules == Rules::Venue).then(|| {
            let mut symbols: Vec<_> = (0..real::SYMBOLS).map(symbol).collect();
            // 13 has no common factor with the number of symbols, so the pairs begin at different ones.
            symbols.rotate_left((13 * (self.session / 2) % real::SYMBOLS) as usize);
            let accounts = real::accounts_beside(self.session).map(account).collect();
            Real { symbols, accounts, mix: Mix::new(self.session.into()) }
        });
    }

    /// The next message of the script.
    #[inline]
    pub fn next(&mut self) -> Message {
        let (step, round) = (self.step % PERIOD, self.step / PERIOD);
        self.step += 1;
        let mut message = match step {
            6 => {
                let tif = if self.session.is_multiple_of(2) { DAY } else { IMMEDIATE };
                // Whole rounds of both may stand in one datagram each: odd and even must not meet.
                let (maker, taker, price) = match round % 2 {
                    0 => (b'S', b'B', MIDDLE + TICK),
                    _ => (b'B', b'S', MIDDLE - TICK),
                };
                self.enter(if tif == DAY { maker } else { taker }, price, tif, round)
            }
            1 | 3 | 5 => {
                let urn = self.resting;
                let cancel = Cancel { urn: Urn(urn), quantity: Quantity(0), origin: None };
                Message { inbound: Request::Cancel(cancel), unusual: None, urn, cancels: true }
            }
            _ => {
                let away = TICK * (2 + self.next_urn % LEVELS);
                let message = match step {
                    2 => self.enter(b'S', MIDDLE + away, DAY, round),
                    _ => self.enter(b'B', MIDDLE - away, DAY, round),
                };
                self.resting = message.urn;
                message
            }
        };
        if let (Some(real), Request::Enter(order)) = (&mut self.real, &message.inbound) {
            // The order at the touch must be there for its twin, and nobody cancels it.
            let fits = |kind| order.tif == DAY && (step != 6 || kind != Unusual::Stop);
            message.unusual = real.mix.next(fits);
        }
        message
    }

    /// An order that is put into the book before and stays: half of them among the script's prices.
    pub fn deep(&mut self) -> Message {
        let away = TICK * (2 + self.next_urn * 7 % (LEVELS + DEEP_LEVELS));
        match self.next_urn % 2 {
            0 => self.enter(b'B', MIDDLE - away, DAY, self.next_urn / 2),
            _ => self.enter(b'S', MIDDLE + away, DAY, self.next_urn / 2),
        }
    }

    #[inline]
    fn enter(&mut self, side: u8, price: u32, tif: u8, round: u32) -> Message {
        let urn = self.next_urn;
        self.next_urn += 1;
        let (mut symbol, mut appendage) = (self.symbol, Appendage::default());
        if let Some(Real { symbols, accounts, .. }) = &self.real {
            symbol = symbols[round as usize % symbols.len()];
            appendage.account = Some(accounts[urn as usize % accounts.len()]);
        }
        let enter = Enter {
            urn: Urn(urn),
            side,
            quantity: QUANTITY,
            symbol,
            price: u64::from(Price(price).0),
            tif,
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            cl_ord_id: ClOrdId::BLANK,
            appendage,
            origin: None,
            is_late: false,
        };
        Message { inbound: Request::Enter(enter), unusual: None, urn, cancels: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// A book of prices and quantities is enough to see that nothing stays and everything answers.
    fn trade(packed: usize) {
        let mut flows = [Flow::new(4, 1), Flow::new(5, 1)];
        let mut open: BTreeMap<(usize, u32), (u8, u64)> = BTreeMap::new();
        let mut bought = [0u32; 2];
        for i in 0..2 * PERIOD as usize * packed * 2 {
            let who = i / packed % 2;
            let message = flows[who].next();
            match message.inbound {
                Request::Enter(e) if e.tif == IMMEDIATE => {
                    let maker = open.iter().find(|(_, o)| o.0 != e.side && o.1 == e.price);
                    let (&key, _) = maker.expect("its twin rests");
                    assert_eq!((who, key.0), (1, 0));
                    open.remove(&key);
                    bought[usize::from(e.side == b'B')] += 1;
                }
                Request::Enter(e) => {
                    let meets = |o: &(u8, u64)| match e.side {
                        b'B' => o.0 == b'S' && o.1 <= e.price,
                        _ => o.0 == b'B' && o.1 >= e.price,
                    };
                    assert!(!open.values().any(meets), "what rests does not trade");
                    open.insert((who, message.urn), (e.side, e.price));
                }
                Request::Cancel(_) => {
                    open.remove(&(who, message.urn)).expect("it is open");
                }
                _ => unreachable!("the script has no other message"),
            }
        }
        assert_eq!(bought[0], bought[1]);
        assert!(bought[0] > 0 && open.is_empty());
    }

    #[test]
    fn pairs_leave_nothing_behind_and_trade_both_ways() {
        trade(1);
        trade(25);
    }

    #[test]
    fn orders_put_there_before_do_not_trade() {
        let mut flow = Flow::new(0, 1);
        for _ in 0..1_000 {
            let Request::Enter(e) = flow.deep().inbound else { unreachable!("an order") };
            let touch = u64::from(MIDDLE);
            assert!(if e.side == b'B' { e.price < touch - 100 } else { e.price > touch + 100 });
        }
    }
}
