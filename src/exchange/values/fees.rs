//! Fees and rebates: the rates of a day, and what one execution costs.
//!
//! Pure arithmetic, for the exchange and for readers of its log. The rules stand in `trading.md`. All of it is O(1).

use rialto_base::types::*;

/// A rate at most, as a fee or as a rebate: 0.10 for each share, or 10% of the amount.
pub const RATE_MAX: u32 = 100_000;

layout! {
    /// The rates of a firm, in millionths. Below 0 is a rebate.
    pub struct Schedule: 40 {
        /// For people: the name of schedule and tier.
        0 name: Alpha<16>,
        /// For an incoming order.
        16 remove: i32,
        /// For shown shares of a resting order.
        20 add: i32,
        /// The same, if it was entered with at least `large_shares`.
        24 add_large: i32,
        /// Shares; 0 = no order is large.
        28 large_shares: u32,
        /// For a hidden resting order.
        32 hidden: i32,
        /// For each side of a match in an auction.
        36 auction: i32,
    }
}

nested!(Schedule);

impl Schedule {
    /// Of a day without fees.
    pub(crate) const FREE: Schedule = Schedule {
        name: Alpha::BLANK,
        remove: 0,
        add: 0,
        add_large: 0,
        large_shares: 0,
        hidden: 0,
        auction: 0,
    };

    /// The highest of its rates, or 0 if all are rebates.
    pub(crate) fn highest(&self) -> i32 {
        self.rates().into_iter().fold(0, i32::max)
    }

    /// All its rates.
    pub fn rates(&self) -> [i32; 5] {
        [self.remove, self.add, self.add_large, self.hidden, self.auction]
    }
}

/// The fees of a day.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fees {
    /// The venue's account, which gets the fees and pays the rebates.
    pub account: AccountSlot,
    /// Rates are millionths of the amount. Else they are millionths of the currency for each share.
    pub of_amount: bool,
    /// At least one.
    pub schedules: Vec<Schedule>,
    /// Index of each firm's schedule. A firm behind the end, such as one that an act adds, has the first.
    pub firms: Vec<u16>,
}

impl Fees {
    /// The schedule of a firm.
    pub fn of_firm(&self, firm: u16) -> &Schedule {
        &self.schedules[self.firms.get(usize::from(firm)).map_or(0, |&index| index.into())]
    }

    /// What `rate` costs for these shares, in 1/10,000, rounded up.
    #[inline(always)]
    pub fn charge(&self, rate: i32, price: Price, quantity: Quantity) -> i64 {
        let rate = i64::from(rate);
        if !self.of_amount {
            return (i64::from(quantity.0) * rate + 99).div_euclid(100);
        }
        // In two parts, because the whole product may need more than 64 bits.
        const MILLION: i64 = 1_000_000;
        let amount = price.times(quantity).0 as i64;
        amount / MILLION * rate + (amount % MILLION * rate + MILLION - 1).div_euclid(MILLION)
    }

    /// Cash that a buy of this firm holds for each share: its limit, and the highest fee that a share can cost.
    pub fn held(&self, firm: u16, limit: Price) -> Price {
        self.held_at(self.of_firm(firm).highest(), limit)
    }

    /// [`Fees::held`] for a firm with this highest rate.
    #[inline(always)]
    pub(crate) fn held_at(&self, highest: i32, limit: Price) -> Price {
        Price(limit.0 + self.charge(highest, limit, Quantity(1)) as u32)
    }
}
