//! The part of Genesis that says which rules of `trading.md` a day has.

use super::codec::Reader;
use super::*;
use crate::act::deeds::WHOLE;
use crate::fees::{Fees, RATE_MAX, Schedule};
use crate::layout::put;
use bytes::BufMut;

layout! {
    /// What a firm has executed on one day.
    pub struct Volume: 16 {
        /// The firm.
        0 firm: Alpha<4>,
        /// The trading date, days since 1970.
        4 date: u32,
        /// Shares bought and sold.
        8 shares: u64,
    }
}

nested!(Volume);

/// The rules that a day has beyond continuous trading of ordinary orders. The default has none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trading {
    /// Orders with a peak are offered.
    pub icebergs: bool,
    /// Hidden orders are offered.
    pub hidden: bool,
    /// Stops are offered.
    pub stops: bool,
    /// Orders with seconds to live are offered.
    pub good_till: bool,
    /// Calls, and orders for their auctions.
    pub auctions: Option<Auctions>,
    /// Fees and rebates.
    pub fees: Option<Fees>,
    /// Moving bands. Before core version 7 they need `auctions` with `reopening_seconds`.
    pub pauses: Pauses,
    /// Halts of the whole market.
    pub breakers: Option<Breakers>,
    /// Of the symbols of the breakers' index that were split since their weight was configured, by locate.
    pub splits: Vec<(Locate, SplitRatio)>,
    /// Orders that last several days.
    pub lasting: LastingOrders,
    /// Of earlier days, as far as tiers of fees need them, oldest first. The exchange only passes them on to the closing
    /// file, so that this depends on the command log alone.
    pub volumes: Vec<Volume>,
}

fn put_by_locate(w: &mut Vec<u8>, list: &[(Locate, u32)]) {
    w.put_u16_le(list.len() as u16);
    for &(locate, value) in list {
        w.put_u16_le(locate.0);
        w.put_u32_le(value);
    }
}

fn by_locate(r: &mut Reader<'_>) -> Result<Vec<(Locate, u32)>, GenesisError> {
    (0..r.u16()?).map(|_| Ok((Locate(r.u16()?), r.u32()?))).collect()
}

fn has_splits(core_version: u16) -> bool {
    Rules::of(core_version).is_some_and(Rules::index_follows_splits)
}

impl Trading {
    /// True when the day has any of these rules.
    pub fn any(&self) -> bool {
        *self != Trading::default()
    }

    /// The rules of its calls; `None` = no symbol can be in one. Without `auctions`, only a pause begins a call.
    pub fn calls(&self) -> Option<Auctions> {
        self.auctions.or_else(|| self.pauses.any().then_some(Auctions::DEFAULT))
    }

    pub(super) fn encode(&self, w: &mut Vec<u8>, core_version: u16) {
        let parts = [self.auctions.is_some(), self.fees.is_some(), self.breakers.is_some()];
        w.extend([self.icebergs, self.hidden, self.stops, self.good_till].map(u8::from));
        w.extend(parts.map(u8::from));
        self.auctions.iter().for_each(|&auctions| put(w, auctions));
        if let Some(fees) = &self.fees {
            w.put_u16_le(fees.account.0);
            w.put_u8(fees.of_amount.into());
            w.put_u16_le(fees.schedules.len() as u16);
            fees.schedules.iter().for_each(|&schedule| put(w, schedule));
            w.put_u16_le(fees.firms.len() as u16);
            fees.firms.iter().for_each(|&index| w.put_u16_le(index));
        }
        if let Some(breakers) = &self.breakers {
            breakers.percents.iter().for_each(|&percent| w.put_u32_le(percent));
            w.put_u32_le(breakers.halt_seconds);
            w.put_u64_le(breakers.until.0);
            put_by_locate(w, &breakers.weights);
            if has_splits(core_version) {
                w.put_u16_le(self.splits.len() as u16);
                for &(locate, SplitRatio { new, old }) in &self.splits {
                    w.put_u16_le(locate.0);
                    w.put_u32_le(new);
                    w.put_u32_le(old);
                }
            }
        }
        w.put_u32_le(self.pauses.percent);
        put_by_locate(w, &self.pauses.symbols);
        w.put_u32_le(self.pauses.window_seconds);
        let LastingOrders { orders_max, days, date, carried } = &self.lasting;
        [*orders_max, *days, *date, carried.len() as u32].into_iter().for_each(|n| w.put_u32_le(n));
        for &Carried { session, order, conditions, earlier, void } in carried {
            w.put_u16_le(session.0);
            put(w, order);
            put(w, conditions);
            w.put_u64_le(earlier.0);
            w.put_u8(void.into());
        }
        w.put_u32_le(self.volumes.len() as u32);
        self.volumes.iter().for_each(|&volume| put(w, volume));
    }

    pub(super) fn decode(r: &mut Reader<'_>, core_version: u16) -> Result<Trading, GenesisError> {
        let [icebergs, hidden, stops, good_till, auctions, fees, breakers] =
            r.take()?.map(|byte| byte != 0);
        let mut trading = Trading { icebergs, hidden, stops, good_till, ..Trading::default() };
        if auctions {
            trading.auctions = Some(r.field()?);
        }
        if fees {
            trading.fees = Some(Fees {
                account: r.field()?,
                of_amount: r.field()?,
                schedules: (0..r.u16()?).map(|_| r.field()).collect::<Result<_, _>>()?,
                firms: (0..r.u16()?).map(|_| r.u16()).collect::<Result<_, _>>()?,
            });
        }
        if breakers {
            trading.breakers = Some(Breakers {
                percents: [r.u32()?, r.u32()?, r.u32()?],
                halt_seconds: r.u32()?,
                until: r.field()?,
                weights: by_locate(r)?,
            });
            for _ in 0..if has_splits(core_version) { r.u16()? } else { 0 } {
                trading.splits.push((r.field()?, SplitRatio { new: r.u32()?, old: r.u32()? }));
            }
        }
        trading.pauses =
            Pauses { percent: r.u32()?, symbols: by_locate(r)?, window_seconds: r.u32()? };
        let lasting = &mut trading.lasting;
        (lasting.orders_max, lasting.days, lasting.date) = (r.u32()?, r.u32()?, r.u32()?);
        for _ in 0..r.u32()? {
            lasting.carried.push(Carried {
                session: r.field()?,
                order: r.field()?,
                conditions: r.field()?,
                earlier: r.field()?,
                void: r.field()?,
            });
        }
        trading.volumes = (0..r.u32()?).map(|_| r.field()).collect::<Result<_, _>>()?;
        Ok(trading)
    }
}

impl Genesis {
    /// The first contradiction in [`Genesis::trading`], as a text for people.
    pub(crate) fn trading_fault(&self, rules: Rules) -> Option<&'static str> {
        let Trading { auctions, fees, pauses, breakers, splits, lasting, .. } = &self.trading;
        let by_locate = |list: &[(Locate, u32)]| {
            let known = |locate: Locate| (1..=self.symbols.len()).contains(&locate.0.into());
            list.is_sorted_by(|a, b| a.0 < b.0) && list.iter().all(|entry| known(entry.0))
        };
        let narrow = |percent: u32| percent < WHOLE;
        let by_default = pauses.percent == Pauses::BY_DEFAULT && rules.has_default_guards();
        let reopens = rules.has_default_guards()
            || auctions.is_some_and(|auctions| auctions.reopening_seconds > 0);
        let is_of_index = |&(locate, split): &(Locate, SplitRatio)| {
            let mut weights = breakers.iter().flat_map(|breakers| &breakers.weights);
            weights.any(|weight| weight.0 == locate) && split.new > 0 && split.old > 0
        };
        let sessions = lasting.carried.iter().map(|carried| usize::from(carried.session.0));
        let mut checks = vec![
            (by_locate(&pauses.symbols), "moving bands by symbol"),
            (
                (by_default || narrow(pauses.percent))
                    && pauses.symbols.iter().all(|entry| narrow(entry.1)),
                "a moving band of 100% or more",
            ),
            (!pauses.any() || reopens, "a moving band without a re-opening call"),
            (!pauses.any() || pauses.window_seconds > 0, "a moving band without a window"),
            (splits.is_empty() || rules.index_follows_splits(), "splits before core version 7"),
            (
                splits.is_sorted_by(|a, b| a.0 < b.0) && splits.iter().all(is_of_index),
                "splits of the index by symbol",
            ),
            (lasting.orders_max <= LASTING_MAX, "more than 100000 orders that last several days"),
            (lasting.carried.len() <= LASTING_MAX as usize, "more than 100000 carried orders"),
            (lasting.date.checked_add(lasting.days).is_some(), "the last date of orders"),
            (sessions.max() < Some(self.sessions.len()), "a carried order of an unknown session"),
        ];
        if let Some(Fees { account, schedules, firms, .. }) = fees {
            let lowest = |rate: fn(&Schedule) -> i32| schedules.iter().map(rate).min().unwrap_or(0);
            let (remove, add) =
                (lowest(|s| s.remove), lowest(|s| s.add.min(s.add_large).min(s.hidden)));
            let mut rates = schedules.iter().flat_map(Schedule::rates);
            let indexes = firms.iter().copied().chain([0]);
            checks.extend([
                (usize::from(account.0) < self.accounts.len(), "fees without an account"),
                (indexes.map(usize::from).max() < Some(schedules.len()), "an unknown schedule"),
                (rates.all(|rate| rate.unsigned_abs() <= RATE_MAX), "a rate above 100000"),
                (
                    lowest(|s| s.remove.min(s.auction)) >= 0,
                    "a rebate for removing or in an auction",
                ),
                (remove.saturating_add(add) >= 0, "a rebate above the smallest fee for removing"),
            ]);
        }
        if let Some(Breakers { percents, weights, .. }) = breakers {
            let rising =
                percents[0] > 0 && percents.is_sorted_by(|a, b| a < b) && narrow(percents[2]);
            let priced =
                |locate| self.references.iter().any(|r| r.locate == locate && r.price.0 > 0);
            checks.extend([
                (rising, "the levels of the breakers do not rise from above 0 to below 100%"),
                (by_locate(weights), "weights of the index by symbol"),
                (
                    weights.iter().all(|w| priced(w.0)),
                    "a symbol of the index has no reference price",
                ),
            ]);
        }
        checks.into_iter().find(|check| !check.0).map(|check| check.1)
    }
}
