//! `[fees]` -> the schedules of a day, and the tier that each firm gets by its volume.
//!
//! Consumes the table, the firms and the accounts; produces [`Fees`] with one [`Schedule`] for each tier. Must not know where
//! volumes come from.

use super::table::{Fault, Section, at_most, name};
use super::value::Table;
use rialto_base::types::*;
use rialto_exchange::act::FirmName;
use rialto_exchange::fees::{Fees, RATE_MAX, Schedule};
use rialto_exchange::genesis::{AccountSpec, Trading};
use std::collections::{BTreeMap, BTreeSet};

/// Schedules, and further tiers of each: together they fit the 16 bits of [`Fees::firms`].
const SCHEDULES_MAX: usize = 1_000;
const TIERS_MAX: usize = 50;

/// How the rates of a firm are chosen.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tiers {
    /// Executions of so many dates before a day count.
    period_days: u32,
    /// For each schedule: the volume from which each of its tiers applies, rising from 0, and its index in [`Fees::schedules`].
    schedules: Vec<Vec<(u64, u16)>>,
    /// The schedule of each firm that one names. The others have the first.
    firms: BTreeMap<FirmName, usize>,
}

impl Tiers {
    /// Gives each of `firms` its tier by the volumes of `rules`, and drops the volumes that are too old for that.
    /// O(volumes + firms) with lookups by name.
    pub fn assign(&self, firms: &[FirmName], rules: &mut Trading) {
        let Some(fees) = &mut rules.fees else { return rules.volumes.clear() };
        let today = rules.lasting.date;
        rules.volumes.retain(|volume| volume.date >= today.saturating_sub(self.period_days));
        let mut sums = BTreeMap::<FirmName, u64>::new();
        // A day that was given up may have today's date.
        for volume in rules.volumes.iter().filter(|volume| volume.date < today) {
            let sum = sums.entry(volume.firm).or_default();
            *sum = sum.saturating_add(volume.shares);
        }
        let tier = |firm: &FirmName| {
            let tiers = self.schedules.get(self.firms.get(firm).copied().unwrap_or(0))?;
            let shares = sums.get(firm).copied().unwrap_or(0);
            tiers.iter().rfind(|(from, _)| *from <= shares).map(|&(_, index)| index)
        };
        fees.firms = firms.iter().map(|firm| tier(firm).unwrap_or(0)).collect();
    }
}

/// The rates that decide whether the venue's account can fall below 0, each with its key.
#[derive(Default)]
struct Lowest {
    remove: Option<(i32, String)>,
    /// Every rebate that the file says.
    rebates: Vec<(i32, String)>,
}

pub(super) fn read_fees(
    table: Table,
    (firms, accounts): (&[FirmName], &[AccountSpec]),
    numbers: &AccountNumbers,
    faults: &mut Vec<Fault>,
) -> Option<(Fees, Tiers)> {
    let mut s = Section::new("fees", table);
    let allowed = "must be the name of an [[account]] of this file, which gets the fees";
    let account = s.text_with("account", None, allowed, |text| {
        let wanted = numbers.find(text)?;
        accounts.iter().position(|account| account.name == wanted)
    });
    let allowed =
        "must be \"share\" (a rate is money for each share) or \"amount\" (a part of the amount)";
    let of_amount = s.text_with("unit", Some(false), allowed, |text| {
        ["share", "amount"].contains(&text).then_some(text == "amount")
    });
    let period_days = s.number_or("period_days", 30, 1..=366, "days");
    let mut tables = s.tables("schedule");
    if tables.is_empty() {
        s.fault("schedule", None, "is missing: at least one table [[fees.schedule]]");
    }
    s.finish(faults);
    if !at_most(&tables, "fees.schedule", SCHEDULES_MAX, faults) {
        tables.clear();
    }
    let known: BTreeSet<FirmName> = firms.iter().copied().collect();
    let (mut tiers, mut lowest) = (Tiers { period_days, ..Tiers::default() }, Lowest::default());
    let (mut schedules, mut names) = (Vec::new(), BTreeSet::new());
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("fees.schedule[{i}]"), table);
        let own: Option<Alpha<12>> = s.alpha("name", None, "the schedule");
        if let Some(own) = own.filter(|&own| !names.insert(own)) {
            s.fault("name", Some(own.text()), "is already the name of an earlier schedule");
        }
        let allowed = "must be a list of firms of this file, such as [\"ALFA\"]";
        for firm in s.list("firms", allowed, |text| name(text).filter(|f| known.contains(f))) {
            if tiers.firms.insert(firm, i).is_some() {
                s.fault("firms", Some(firm.text()), "is named twice: a firm has one schedule");
            }
        }
        let read = read_tiers(&mut s, &own.unwrap_or_default().text(), &mut lowest);
        let indexes = schedules.len() as u16..;
        tiers.schedules.push(read.iter().map(|(from, _)| *from).zip(indexes).collect());
        schedules.extend(read.into_iter().map(|(_, schedule)| schedule));
        s.finish(faults);
    }
    if let Some((remove, its_key)) = lowest.remove {
        let too_large = lowest.rebates.into_iter().filter(|(rate, _)| rate + remove < 0);
        faults.extend(too_large.map(|(rate, key)| Fault {
            key,
            value: Some(rate_text(rate)),
            allowed: format!(
                "a rebate must not exceed the smallest fee for removing, which pays for it: {its_key} = {}",
                rate_text(remove)
            ),
        }));
    }
    let account = AccountSlot(account? as u16);
    Some((Fees { account, of_amount: of_amount?, schedules, firms: Vec::new() }, tiers))
}

/// The rates of a schedule's own table, then those of its `tiers`, each with the volume from which they apply.
fn read_tiers(s: &mut Section, name: &str, lowest: &mut Lowest) -> Vec<(u64, Schedule)> {
    let name_of = |text: &str| Alpha::new(text).expect("12 characters and a number up to 51");
    let mut before = Schedule {
        name: name_of(name),
        remove: 0,
        add: 0,
        add_large: 0,
        large_shares: 0,
        hidden: 0,
        auction: 0,
    };
    if !s.has("remove") {
        s.fault("remove", None, "is missing; the fee of an incoming order, such as \"0.003\"");
    }
    before = read_rates(s, before, lowest);
    let mut tiers = vec![(0, before)];
    let tables = s.tables("tiers");
    if tables.len() > TIERS_MAX {
        s.fault("tiers", Some(format!("{} tiers", tables.len())), "must be at most 50 tiers");
        return tiers;
    }
    for (i, table) in tables.into_iter().enumerate() {
        let mut own = s.inner("tiers", i, table);
        let least = tiers[i].0 + 1;
        let from = own.number("from_shares", None, least..=1 << 62, "shares above the tier before");
        let name = name_of(&format!("{name}/{}", i + 2));
        before = read_rates(&mut own, Schedule { name, ..before }, lowest);
        tiers.push((from.unwrap_or(least), before));
        s.end_inner(own);
    }
    tiers
}

/// `before` with the rates that the table has.
fn read_rates(s: &mut Section, before: Schedule, lowest: &mut Lowest) -> Schedule {
    let (says_large, says_shares) = (s.has("add_large"), s.has("large_shares"));
    let [remove, auction] = ["remove", "auction"].map(|key| read_rate(s, key, 0));
    let [add, add_large, hidden] = ["add", "add_large", "hidden"].map(|key| {
        let rate = read_rate(s, key, -(RATE_MAX as i32));
        lowest.rebates.extend(rate.filter(|&rate| rate < 0).map(|rate| (rate, s.key(key))));
        rate
    });
    let removing = remove.map(|rate| (rate, s.key("remove")));
    lowest.remove = lowest.remove.take().into_iter().chain(removing).min();
    let large_shares = s.number_or("large_shares", before.large_shares, 1..=999_999, "shares");
    if before.large_shares == 0 && says_large != says_shares {
        let missing = if says_large { "large_shares" } else { "add_large" };
        s.fault(missing, None, "is missing: add_large and large_shares need each other");
    }
    let add = add.unwrap_or(before.add);
    // A tier that only improves `add` must not leave large orders worse off than small ones.
    let kept_large = if before.large_shares == 0 { add } else { before.add_large.min(add) };
    Schedule {
        name: before.name,
        remove: remove.unwrap_or(before.remove),
        add,
        add_large: add_large.unwrap_or(kept_large),
        large_shares,
        hidden: hidden.unwrap_or(before.hidden),
        auction: auction.unwrap_or(before.auction),
    }
}

/// A rate in millionths; `None` when it is absent or has a fault.
fn read_rate(s: &mut Section, key: &'static str, least: i32) -> Option<i32> {
    let value = s.take(key)?;
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
    let (sign, digits) = text.strip_prefix('-').map_or((1, &text[..]), |digits| (-1, digits));
    let rate = parse_decimal(digits, 6).filter(|&rate| rate <= RATE_MAX.into());
    let rate = rate.map(|rate| sign * rate as i32).filter(|&rate| rate >= least);
    if rate.is_none() {
        let range = if least < 0 { "-0.1 to 0.1; below 0 is a rebate" } else { "0 to 0.1" };
        let allowed = format!("must be a rate with at most 6 decimals, {range}");
        s.fault(key, Some(value.to_string()), allowed);
    }
    rate
}

/// As it stands in a file.
fn rate_text(rate: i32) -> String {
    let sign = if rate < 0 { "-" } else { "" };
    let digits = format!("0.{:06}", rate.unsigned_abs());
    format!("\"{sign}{}\"", digits.trim_end_matches('0').trim_end_matches('.'))
}
