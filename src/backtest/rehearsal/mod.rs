//! A rehearsal: a stored day's commands under another configuration, and what differs.
//!
//! Two exchanges apply each command in step: the day's own, and one with the Genesis that the configuration would have given it.
//! Both get the day's seed, command numbers, Ticks, phases and verdicts. So only the configuration makes a difference.

mod carry;
mod tally;

use crate::error::BacktestError;
use crate::progress::Progress;
use crate::stored::{Adapter, Busted, KEEPS_HOURS, StoredDay};
use crate::table::{Cell, Table};
use rialto_base::types::text::time_of_day;
use rialto_base::types::*;
use rialto_client::broker::RejectWords;
use rialto_control::config::Config;
use rialto_exchange::command::Command;
use rialto_exchange::genesis::{CORE_VERSION, StoredGenesis};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use tally::{Figures, Market};

/// A value of the stored day, and the same in the rehearsal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Pair<T> {
    /// As it was.
    pub day: T,
    /// As it would have been.
    pub rehearsal: T,
}

/// The trades of one symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Trades {
    /// Without those that were busted.
    pub matches: u64,
    /// Their shares.
    pub shares: u64,
}

/// What a rehearsal has found. Each table has only the rows that differ. `Display` shows all of it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Differences {
    /// The day's commands.
    pub commands: u64,
    /// The first command with other executions, rejections or cancels, and its time in ns since midnight.
    pub first: Option<(Seq, u64)>,
    /// Rejected orders, by OUCH's reason.
    pub rejections: BTreeMap<u16, Pair<u64>>,
    /// By symbol.
    pub trades: BTreeMap<Symbol, Pair<Trades>>,
    /// The last price of each symbol.
    pub closes: BTreeMap<Symbol, Pair<Option<Price>>>,
    /// Fees less rebates of each firm, in 1/10,000 of the currency.
    pub fees: BTreeMap<Alpha<4>, Pair<i128>>,
    /// The messages of each user whom the configuration lacks.
    pub lacking_users: BTreeMap<User, u64>,
    /// The orders that the day left open and that the configuration would end over night, or why the next day would not begin.
    pub not_carried: Vec<String>,
    /// What the rehearsal could not compare, a sentence each.
    pub notes: Vec<String>,
}

/// Plays the day in `dir` under `config`. It needs the day before in the same directory, and the memory of two exchanges.
pub fn rehearse(
    dir: &Path,
    config: &Config,
    shows_progress: bool,
) -> Result<Differences, BacktestError> {
    let day = StoredDay::open(dir)?;
    let (mut commands, mut adapter) = (day.commands()?, Adapter::new(&day, Vec::new())?);
    let other = StoredGenesis::new(day.genesis_under(config)?)?;
    let mut markets = Pair {
        day: Market::open(
            day.stored_genesis(),
            commands.genesis(),
            day.begun(),
            Busted::default(),
        )?,
        rehearsal: Market::open(&other, commands.genesis(), day.begun(), Busted::of(&day)?)?,
    };
    markets.rehearsal.draw_ends_of(day.genesis());
    let (midnight, mut progress) =
        (day.genesis().midnight, Progress::new(shows_progress, commands.count()));
    let mut first = markets.differ().then(|| (commands.genesis(), day.begun().since(midnight)));
    let mut have_trades_changed = false;
    while let Some(stored) = commands.peek() {
        let (seq, time) = (stored.seq, stored.time);
        markets.day.apply(seq, time, &adapter.decode(stored)?);
        let busted = (!have_trades_changed).then(|| markets.rehearsal.busted());
        if let Some(adapted) = adapter.adapt(stored, markets.rehearsal.exchange(), busted)? {
            markets.rehearsal.apply(seq, time, &adapted.command());
        }
        // The day has no steps for work that only the rehearsal has.
        while markets.rehearsal.exchange().continue_wanted()
            && !markets.day.exchange().continue_wanted()
        {
            markets.rehearsal.apply(seq, time, &Command::Continue);
        }
        have_trades_changed |= markets.day.trades_chain() != markets.rehearsal.trades_chain();
        if first.is_none() && markets.differ() {
            first = Some((seq, time.since(midnight)));
        }
        if seq.0.is_multiple_of(1 << 16) {
            progress.note(commands.read(), time.since(midnight));
        }
        commands.advance()?;
    }
    let is_over = markets.day.exchange().day_over();
    let [own, other]: [Figures; 2] = [markets.day, markets.rehearsal].map(Market::close);
    let mut notes = commands.notes();
    notes.extend(adapter.corrections_note());
    if day.genesis().core_version < CORE_VERSION {
        notes.push(
            "an earlier release began this day. The rehearsal has the rules of this one".into(),
        );
    }
    notes.push(KEEPS_HOURS.into());
    if !is_over {
        notes.push("the day has not ended, so it leaves no orders to the next one yet".into());
    }
    Ok(Differences {
        commands: commands.count(),
        first,
        rejections: differing(own.rejections, other.rejections),
        trades: differing(own.trades, other.trades),
        closes: differing(own.closes, other.closes),
        fees: differing(own.fees, other.fees),
        lacking_users: adapter.homeless().clone(),
        not_carried: if is_over { carry::not_carried(&day, config)? } else { Vec::new() },
        notes,
    })
}

impl Pair<Market> {
    fn differ(&self) -> bool {
        self.day.orders_chain() != self.rehearsal.orders_chain()
    }
}

/// A missing entry counts as the default.
fn differing<K: Ord + Copy, T: Copy + Default + PartialEq>(
    day: BTreeMap<K, T>,
    rehearsal: BTreeMap<K, T>,
) -> BTreeMap<K, Pair<T>> {
    let value = |of: &BTreeMap<K, T>, key| of.get(key).copied().unwrap_or_default();
    let keys = BTreeSet::from_iter(day.keys().chain(rehearsal.keys()));
    let pairs = keys
        .into_iter()
        .map(|key| (*key, Pair { day: value(&day, key), rehearsal: value(&rehearsal, key) }));
    pairs.filter(|(_, pair)| pair.day != pair.rehearsal).collect()
}

impl Differences {
    /// True if nothing differs.
    pub fn is_empty(&self) -> bool {
        self.first.is_none()
            && self.not_carried.is_empty()
            && self.tables().iter().all(|(_, table)| table.rows.is_empty())
    }

    /// All tables, each with its name.
    pub fn tables(&self) -> [(&'static str, Table); 5] {
        let count = |number: u64| Cell::Number(number.cast_signed());
        let price = |price: Option<Price>| {
            price.map_or(Cell::Text(String::new()), |it| Cell::Money(it.0.into()))
        };
        let rejections = self.rejections.iter().map(|(&reason, it)| {
            vec![
                count(it.day),
                count(it.rehearsal),
                count(reason.into()),
                Cell::Text(RejectWords(reason).to_string()),
            ]
        });
        let trades = self.trades.iter().map(|(symbol, Pair { day, rehearsal })| {
            let counts = [day.matches, rehearsal.matches, day.shares, rehearsal.shares].map(count);
            std::iter::once(Cell::Text(symbol.text())).chain(counts).collect()
        });
        let closes = self.closes.iter().map(|(symbol, it)| {
            vec![Cell::Text(symbol.text()), price(it.day), price(it.rehearsal)]
        });
        let fees = self.fees.iter().map(|(firm, it)| {
            let amounts = [it.day, it.rehearsal, it.rehearsal - it.day].map(Cell::Money);
            std::iter::once(Cell::Text(firm.text())).chain(amounts).collect()
        });
        let users = self
            .lacking_users
            .iter()
            .map(|(user, &messages)| vec![Cell::Text(user.text()), count(messages)]);
        let of_trades =
            &["symbol", "day_matches", "rehearsal_matches", "day_shares", "rehearsal_shares"];
        [
            (
                "rejections",
                Table {
                    columns: &["day", "rehearsal", "code", "reason"],
                    rows: rejections.collect(),
                },
            ),
            ("trades", Table { columns: of_trades, rows: trades.collect() }),
            ("closes", Table { columns: &["symbol", "day", "rehearsal"], rows: closes.collect() }),
            (
                "fees",
                Table { columns: &["firm", "day", "rehearsal", "change"], rows: fees.collect() },
            ),
            ("lacking_users", Table { columns: &["user", "messages"], rows: users.collect() }),
        ]
    }
}

impl fmt::Display for Differences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let commands = text::counted(self.commands, "command");
        match self.first {
            _ if self.is_empty() => write!(f, "no difference in {commands}")?,
            None => write!(f, "all orders of {commands} end as they did")?,
            Some((seq, ns)) => write!(
                f,
                "of {commands}, the first with another result is {} at {}",
                seq.0,
                time_of_day(ns)
            )?,
        }
        for (name, table) in self.tables().iter().filter(|(_, table)| !table.rows.is_empty()) {
            write!(f, "\n\n{}:\n{}", name.replace('_', " "), table.to_string().trim_end())?;
        }
        if !self.not_carried.is_empty() {
            write!(f, "\n\nnot carried to the next day:\n{}", self.not_carried.join("\n"))?;
        }
        self.notes.iter().try_for_each(|note| write!(f, "\nnote: {note}"))
    }
}
