//! The further kinds of orders, for the brokers of both worlds: icebergs, hidden orders, stops, good till, for auctions, short sales.
//!
//! Consumes a plain order and dice; produces its instructions, some of which exclude each other. Must not know how an order
//! is sent.

use crate::Dice;
use crate::deeds::CENTRE;
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Cross, GoodTill, Instructions, Report};
use rialto_client::broker::{NewOrder, TimeInForce};
use rialto_exchange::genesis::SymbolSpec;

/// Orders of a rush that are sent together.
pub(crate) const RUSH_BURST: u64 = 32;
/// Lasting orders that a broker enters with the feature `carry`: more than one command can cancel.
pub(crate) const CARRIED: usize = 400;
/// Reason of Rejected: the symbol is in no call.
const NO_CALL: u16 = 0x0014;

/// The instructions of an order that is good till canceled.
pub(crate) fn lasting() -> Instructions {
    let mut how = Instructions::default();
    how.good_till = Some(GoodTill::Canceled);
    how
}

/// Makes a third of the orders of another kind, and a few of two kinds. A third of the sells are short sales.
pub(crate) fn vary(
    dice: &mut Dice,
    spec: &SymbolSpec,
    now: Nanos,
    (order, how): (&mut NewOrder, &mut Instructions),
) {
    if order.side == Side::Sell && dice.percent(33) {
        how.short = Some(dice.pick(&[ShortMark::Short, ShortMark::Short, ShortMark::Exempt]));
    }
    let mut percent = 35;
    while dice.percent(percent) {
        percent = 15;
        match dice.below(16) {
            0..4 => how.peak = Some(Quantity(dice.magnitude(1, 8) as u32 * spec.lot)),
            4..6 => how.hidden = true,
            6..10 => {
                // Near each other, so that one triggers the next.
                let away = dice.between(0, 5) as u32 * spec.tick;
                let stop = if order.side == Side::Buy { CENTRE + away } else { CENTRE - away };
                how.stop = Some(Price(stop));
                order.price = dice.pick(&[order.price, Price::MARKET]);
                if order.price == Price::MARKET {
                    order.tif = TimeInForce::Day;
                }
            }
            10 => how.good_till = Some(GoodTill::Seconds(dice.pick(&[1, 1, 1, 2, 3, 86_400]))),
            11 | 12 => {
                // Each trial day has the next date.
                let date = GoodTill::Date((now.0 / DAY + dice.below(5)) as u32 - 1);
                how.good_till = Some(dice.pick(&[date, GoodTill::Canceled]));
                // Half of them stand away from the others, so they are still open when the day ends.
                if dice.percent(50) {
                    let away = dice.between(6, 40) as u32 * spec.tick;
                    order.price.0 =
                        if order.side == Side::Buy { CENTRE - away } else { CENTRE + away };
                    percent = 50;
                }
            }
            _ => {
                how.cross = Some(dice.pick(&[Cross::Open, Cross::Reopen, Cross::Close]));
                order.price = dice.pick(&[order.price, order.price, Price::MARKET]);
                order.tif = dice.pick(&[TimeInForce::Day, TimeInForce::Immediate]);
            }
        }
    }
}

/// Once in a run a broker enters so many orders into a call that its auction needs several commands.
#[derive(Default)]
pub(crate) struct Rush {
    /// A rush that the end of its call cuts short is tried again.
    tries: u32,
    symbol: Symbol,
    left: u64,
}

impl Rush {
    /// One that waits for a call. The default never begins.
    pub(crate) fn waiting() -> Rush {
        Rush { tries: 3, ..Rush::default() }
    }

    /// True while it has orders to send.
    pub(crate) fn is_on(&self) -> bool {
        self.left > 0
    }

    /// An accepted order for the running call says that there is one.
    pub(crate) fn on_report(&mut self, dice: &mut Dice, report: &Report) {
        match report {
            Report::Accepted(m) if b"OH".contains(&m.cross) && self.tries > 0 && !self.is_on() => {
                (self.symbol, self.left) = (m.symbol, dice.between(300, 560));
                self.tries -= 1;
            }
            Report::Rejected(m) if m.reason == NO_CALL && m.cl_ord_id.0[0] == b'R' => self.left = 0,
            _ => {}
        }
    }

    /// Its next order: a buy of one lot, seldom a sell of many. Most are for the auction, the others are on the feed. The
    /// id begins with `R`.
    pub(crate) fn order(
        &mut self,
        dice: &mut Dice,
        symbols: &[SymbolSpec],
    ) -> Option<(NewOrder, Instructions)> {
        let Some(spec) = symbols.iter().find(|spec| spec.symbol == self.symbol && self.is_on())
        else {
            // It is over, or an act has added its symbol.
            self.left = 0;
            return None;
        };
        let (side, lots, price) = match dice.percent(3) {
            true => (Side::Sell, 30, CENTRE - 2 * spec.tick),
            false => (Side::Buy, 1, CENTRE + 2 * spec.tick),
        };
        let order = NewOrder::limit(side, spec.symbol, Quantity(lots * spec.lot), Price(price));
        let mut how = Instructions::default();
        how.cross = dice.percent(80).then_some(Cross::Reopen);
        Some((NewOrder { cl_ord_id: ClOrdId::new("R")?, ..order }, how))
    }

    /// That order was sent.
    pub(crate) fn sent(&mut self) {
        self.left -= 1;
        if self.left == 0 {
            self.tries = 0;
        }
    }
}
