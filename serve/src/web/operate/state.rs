//! `GET /v1/state`: the venue as the page shows it, from the records, `status.json` and the trends. What is not known is
//! null or missing, never 0.

use super::preview;
use super::trends::Trends;
use crate::common::values::{Money, Time};
use crate::live::follow::{ExchangeState, Live};
use crate::live::records::market::Call;
use crate::live::records::{Records, TradingState};
use rialto_base::types::*;
use rialto_client::broker::reject_text;
use rialto_control::admin::{Outstanding, ShareTransfer, short_test_text};
use rialto_control::config::Config;
use rialto_control::status::Status;
use rialto_exchange::act::{Deed, Limit, Outcome, Record, Target};
use rialto_exchange::closing::CorporateAction;
use rialto_exchange::event::Barred;
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::{Place, Roster};
use rialto_path::timer::end_wait_ns;
use rialto_store::data_dir;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

/// A status file that is older says nothing about now, ms.
const STATUS_OLD_MS: u64 = 1_000;
/// Records that are further behind are old, ms. A quiet market has an event about once a second.
const RECORDS_OLD_MS: u64 = 2_500;

/// The status file of the day that the records have, and its age in ms.
pub fn status(live: &Live, data: &Path) -> Option<(Status, u64)> {
    let path = data.join(&*live.read(|records| records.day().clone())?).join(data_dir::STATUS);
    let age = path.metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default();
    Some((Status::read(&path).ok()?, age.as_millis() as u64))
}

/// One act. Texts are plain: the page never makes markup of them.
pub fn record(Record { acted, deed, why, .. }: &Record, numbers: &AccountNumbers) -> Value {
    let (outcome, refusal) = match acted.outcome() {
        Outcome::Done => ("done", None),
        Outcome::Requested => ("requested", None),
        Outcome::Declined => ("declined", None),
        Outcome::Repeated => ("repeated", None),
        Outcome::Refused(refusal) => ("refused", Some(refusal.text())),
    };
    json!({
        "number": acted.number.0,
        "time": Time(acted.time),
        "by": acted.by.text(),
        "asked_by": named(acted.asked_by),
        "member": named(acted.member),
        "deed": numbers.in_text(&deed.to_string()),
        "why": why.to_string(),
        "outcome": outcome,
        "refusal": refusal,
        "request": (acted.request.0 != 0).then_some(acted.request.0),
        "lapses": (acted.lapses.0 != 0).then_some(Time(acted.lapses)),
    })
}

/// `None` for a blank name.
pub fn named<const N: usize>(name: Alpha<N>) -> Option<String> {
    (!name.is_blank()).then(|| name.text())
}

/// The long lists. Each is complete unless the query says otherwise.
#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wanted {
    /// So many of the newest acts.
    acts: Option<usize>,
    /// False leaves out the accounts: there may be 60,000.
    accounts: Option<bool>,
}

/// O(names + acts).
pub fn all(live: &Live, config: &Config, trends: &Trends, wanted: Wanted, now: Nanos) -> Value {
    let (standing, (status, age)) = (live.standing(), status(live, &config.data).unzip());
    let node = status.as_ref().and_then(|status| status.cluster.as_ref());
    // The other nodes may go on without this one.
    let is_apart = config.cluster.is_some()
        && match standing.exchange {
            ExchangeState::Ended => false,
            ExchangeState::Running => {
                age > Some(STATUS_OLD_MS) || node.is_none_or(|it| it.leader.is_none())
            }
            _ => true,
        };
    // Who is behind does not know what has happened since.
    let is_current = standing.behind_records == 0 && !is_apart;
    let day = live
        .read(|records| Day::of(records, wanted, if is_current { now } else { records.time() }));
    let is_old = is_apart || standing.behind_ms > RECORDS_OLD_MS || standing.fault.is_some();
    let as_of = day.as_ref().filter(|_| is_old).map(|day| day.time.0 / 1_000_000);
    let mut state = day.map_or(json!({}), |day| day.json(trends, wanted));
    let reason = |(count, (code, barred))| {
        let reason = Barred::from_byte(barred).map_or(reject_text(code), Barred::text);
        json!({"reason": reason, "code": code, "count": count})
    };
    for (key, value) in [
        ("now", json!(now.0 / 1_000_000)),
        ("exchange", json!(standing.exchange.text())),
        ("as_of", json!(as_of)),
        ("node", json!(config.cluster.as_ref().map(|cluster| cluster.node))),
        ("two_people_keys", json!(config.admin.as_ref().is_some_and(|it| it.two_people_keys))),
        ("fault", json!(standing.fault)),
        ("status", json!(status)),
        ("status_age_ms", json!(age)),
        ("latency", json!(trends.latency)),
        ("recent_seconds", json!(trends.seconds())),
        (
            "rejects",
            json!(trends.reasons().map(|all| all.into_iter().map(reason).collect::<Vec<_>>())),
        ),
    ] {
        state[key] = value;
    }
    state
}

/// How a symbol trades.
struct Trading {
    state: TradingState,
    held: bool,
    last: Option<Price>,
    previous_close: Option<Price>,
    volume: u64,
    call: Option<Call>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stop {
    Halt,
    Hold,
}

/// [`Day::stops`]. O(acts) while something is stopped.
fn stops(records: &Records) -> BTreeMap<(Target, Stop), Record> {
    let roster = records.roster();
    let is_halted = roster.halt.is_some() || roster.symbols.iter().any(|it| it.halt.is_some());
    if !is_halted && !records.market.symbols().iter().any(|it| it.held) {
        return BTreeMap::new();
    }
    let acts = records.genesis().admin.standing.iter().chain(records.journal().records());
    let stop = |act: &Record| match act.deed {
        Deed::Halt { target, .. } => Some(((target, Stop::Halt), *act)),
        Deed::Hold { symbol } => Some(((Target::Symbol(symbol), Stop::Hold), *act)),
        _ => None,
    };
    acts.filter(|act| act.is_done()).filter_map(stop).collect()
}

/// What is copied under the lock of the records.
struct Day {
    name: Arc<str>,
    /// Until when the records know the day.
    time: Nanos,
    /// The last act that has halted each target, and that has held it; empty if nothing is halted or held.
    stops: BTreeMap<(Target, Stop), Record>,
    market: TradingState,
    unserved_ns: Option<u64>,
    roster: Arc<Roster>,
    /// By locate - 1.
    symbols: Vec<Trading>,
    /// The level of the breaker that halts the market, unless an operator has halted it too.
    breaker: Option<u8>,
    /// By slot.
    logged_in: Vec<bool>,
    open_orders: Vec<u32>,
    /// By slot of the account; empty if the accounts are not wanted.
    cash: Vec<i64>,
    acts_total: usize,
    acts: Vec<Record>,
    requests: Vec<Record>,
    genesis: Arc<Genesis>,
    /// The day's acts that move shares, if such a request waits.
    share_transfers: Option<Vec<Record>>,
}

impl Day {
    fn of(records: &Records, wanted: Wanted, now: Nanos) -> Day {
        let (tally, journal, symbols) =
            (&records.tally, records.journal(), records.market.symbols());
        let mut cash = if wanted.accounts == Some(false) { Vec::new() } else { tally.cash.clone() };
        if let Some(venue) = records
            .genesis()
            .trading
            .fees
            .as_ref()
            .and_then(|fees| cash.get_mut(usize::from(fees.account.0)))
        {
            *venue += tally.fees;
        }
        let moves_shares = |act: &&Record| ShareTransfer::of(act.deed).is_some();
        let is_asked = journal.waiting(now).any(|act| moves_shares(&act));
        Day {
            genesis: records.genesis().clone(),
            share_transfers: is_asked
                .then(|| journal.records().iter().filter(moves_shares).copied().collect()),
            cash,
            name: records.day().clone(),
            time: now,
            stops: stops(records),
            market: records.state(),
            unserved_ns: tally.knows_outages().then(|| tally.unserved_ns(now)),
            roster: records.roster().clone(),
            symbols: symbols
                .iter()
                .map(|s| Trading {
                    state: s.state,
                    held: s.held,
                    last: s.statistics.last,
                    previous_close: s.statistics.reference(),
                    volume: s.statistics.volume,
                    call: s.auctions.call,
                })
                .collect(),
            breaker: (records.market.halt.is_some() && records.roster().halt.is_none())
                .then_some(records.market.breaker_level),
            logged_in: tally.logged_in().to_vec(),
            open_orders: records.market.open_orders().to_vec(),
            acts_total: journal.records().len(),
            acts: journal
                .records()
                .iter()
                .rev()
                .take(wanted.acts.unwrap_or(usize::MAX))
                .copied()
                .collect(),
            requests: journal.waiting(now).copied().collect(),
        }
    }

    fn json(&self, trends: &Trends, wanted: Wanted) -> Value {
        let (sessions, firms, all) = self.members(trends);
        json!({
            "day": &*self.name,
            "market": match self.market {
                TradingState::Closed => "closed",
                TradingState::Open => "open",
                TradingState::CancelsOnly => "cancels only",
                TradingState::Halted => "halted",
                TradingState::Call => "call",
            },
            "breaker": self.breaker,
            "halt": self.stop(self.roster.halt.is_some(), Target::Market, Stop::Halt),
            "auctions": self.genesis.trading.auctions.map(|auctions| json!({
                "reopening_seconds": auctions.reopening_seconds,
                "end_wait_seconds": end_wait_ns(auctions) / 1_000_000_000,
            })),
            "unserved_ms": self.unserved_ns.map(|ns| ns / 1_000_000),
            "orders_per_second": all.map(|[orders, _]| orders),
            "rejected": all.map(|[_, rejects]| rejects),
            "sessions": sessions,
            "firms": firms,
            "accounts_total": self.roster.accounts.len(),
            "accounts": (wanted.accounts != Some(false)).then(|| self.accounts()),
            "symbols": self.symbols(),
            "acts_total": self.acts_total,
            "acts": self.acts.iter().map(|act| record(act, &self.roster.numbers)).collect::<Value>(),
            "requests": self.requests(),
        })
    }

    /// The act of a stop that `holds` now.
    fn stop(&self, holds: bool, target: Target, stop: Stop) -> Option<Value> {
        let act = self.stops.get(&(target, stop)).filter(|_| holds)?;
        Some(record(act, &self.roster.numbers))
    }

    /// The records that wait, each with its terms.
    fn requests(&self) -> Value {
        let outstanding =
            self.share_transfers.as_ref().map(|acts| Outstanding::of(&self.genesis, acts));
        let outstanding = outstanding.unwrap_or_default();
        let price_of = |locate: Locate| {
            let trading = self.symbols.get(usize::from(locate.0) - 1)?;
            trading.last.or(trading.previous_close)
        };
        let with_terms = |act: &Record| {
            let mut row = record(act, &self.roster.numbers);
            row["terms"] = preview::terms(act.deed, &self.roster, &outstanding, price_of);
            row
        };
        self.requests.iter().map(with_terms).collect()
    }

    /// Sessions, firms, and the orders a second and rejects of all.
    fn members(&self, trends: &Trends) -> (Value, Value, Option<[u64; 2]>) {
        let Roster { sessions, firms, .. } = &*self.roster;
        let known = |count: u64| trends.seconds().map(|_| count);
        let (mut sums, mut all) = (vec![[0; 5]; firms.len()], [0; 2]);
        let sessions = sessions.iter().enumerate().map(|(slot, session)| {
            let logged_in = self.logged_in.get(slot) == Some(&true);
            let open = self.open_orders.get(slot).copied().unwrap_or(0);
            let [orders, rejects] = trends.of_session(slot).unwrap_or_default();
            let firm = usize::from(session.spec.firm);
            let own = [1, logged_in.into(), open.into(), orders, rejects];
            sums[firm].iter_mut().zip(own).for_each(|(sum, own)| *sum += own);
            all = [all[0] + orders, all[1] + rejects];
            json!({
                "name": session.spec.user.text(),
                "firm": firms[firm].name.text(),
                "logged_in": logged_in,
                "open_orders": open,
                "orders_per_second": known(orders),
                "rejects": known(rejects),
            })
        });
        let sessions = sessions.collect();
        let firms = firms.iter().zip(sums).map(|(firm, [sessions, logged_in, open, orders, rejects])| {
            json!({
                "name": firm.name.text(),
                "blocked": firm.blocked().then_some(if firm.blocks[0] { "the venue" } else { "itself" }),
                "sessions": sessions,
                "logged_in": logged_in,
                "open_orders": open,
                "open_percent": (open * 100).checked_div(firm.controls.bounds().of(Limit::OpenOrders)),
                "orders_per_second": known(orders),
                "rejects": known(rejects),
            })
        });
        (sessions, firms.collect(), trends.seconds().map(|_| all))
    }

    fn accounts(&self) -> Value {
        let roster = &self.roster;
        let rows = roster.accounts.iter().zip(0..=u16::MAX).map(|(account, slot)| {
            let mut limits = account.controls.bounds().to_string();
            for (locate, _) in roster.restrictions(Place::Account(AccountSlot(slot))) {
                limits += &format!(", no {}", roster.listing(locate).spec.symbol);
            }
            json!({
                "name": roster.numbers.shown(account.name).text(),
                "letters": account.name.text(),
                "cash": self.cash.get(usize::from(slot)).map(|cash| Money(cash.cast_unsigned())),
                "firm": roster.firms[usize::from(account.firm)].name.text(),
                "verified": account.verified,
                "limits": limits.trim_start_matches(", "),
            })
        });
        rows.collect()
    }

    fn symbols(&self) -> Value {
        let timetabled = self.genesis.timetables.all();
        let timetabled =
            BTreeSet::from_iter(timetabled.map(|(at, _)| self.roster.listing(at).spec.symbol));
        let rows = self.roster.symbols.iter().zip(&self.symbols).map(
            |(listing, &Trading { state, held, last, previous_close, volume, call })| {
                let next_day =
                    CorporateAction::waiting(listing.spec.symbol, listing.split, listing.dividend);
                let price = last.or(Some(listing.reference)).filter(|price| price.0 > 0);
                let target = Target::Symbol(listing.spec.symbol);
                json!({
                    "name": listing.spec.symbol.text(),
                    "company": self.genesis.register.companies.get(&listing.spec.symbol),
                    "state": match state {
                        TradingState::Halted => "halted",
                        TradingState::CancelsOnly => "cancels only",
                        TradingState::Call if call.is_some_and(|call| call.collars.is_some()) => "pause",
                        TradingState::Call => "call",
                        TradingState::Closed => "closed",
                        TradingState::Open => "trading",
                    },
                    "halted": listing.halt.is_some(),
                    "halt": self.stop(listing.halt.is_some(), target, Stop::Halt),
                    "held": held,
                    "hold": self.stop(held, target, Stop::Hold),
                    "has_timetable": timetabled.contains(&listing.spec.symbol),
                    "short_test": short_test_text(listing.short_test),
                    "last": last.map(Money::from),
                    "previous_close": previous_close.map(Money::from),
                    "volume": volume,
                    "call": call.map(|call| json!({"price": call.price.map(Money::from), "volume": call.paired})),
                    "price_min": Money::from(listing.spec.price_min),
                    "price_max": Money::from(listing.spec.price_max),
                    "next_day": listing.next_day_text().unwrap_or_default(),
                    "warning": price.and_then(|price| next_day.warning(next_day.adjusted(price), listing.outermost)),
                })
            },
        );
        rows.collect()
    }
}
