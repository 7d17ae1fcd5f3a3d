//! Trades and candles of any day, for the routes: from memory, from `market.db`, and from the files of past days.
//!
//! A route copies what memory has of a symbol ([`Recent`]) and gives it to [`History`], which adds what is older. Only
//! reads what `store` has written, also in another process. Must not know the form of an answer.
//!
//! [`accounts`] and [`costs`] read the private files: an account's orders, executions and average prices.

pub mod accounts;
pub mod actions;
mod candles;
pub mod closes;
pub mod costs;
mod database;
mod files;
mod footer;
pub mod index;
pub mod lacking;
mod parquet;
mod span;
mod trades;

pub use self::parquet::Parquet;
pub use candles::{CandleQuery, Length};
pub use span::Span;
pub use trades::{Key, Place, TradeQuery};

use crate::common::values::Day;
use crate::config::Config;
use crate::live::records::Records;
use crate::live::records::companies::Company;
use crate::live::records::market::{Candle, Cross, Resolution, Trade};
use crate::web::http::Problem;
use axum::http::StatusCode;
use database::Database;
use files::Files;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_store::{day_names, files as disk};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use trades::Filter;

/// Name of the database in the public directory.
pub const DATABASE: &str = "market.db";
/// Requests of one [`History`] that read files at once. The others wait, and requests that memory answers do not.
const READERS: usize = 2;
/// A request waits so often and so long for a day that is not ready. `market.db` is written every 200 ms.
const WAITS: (u32, Duration) = (10, Duration::from_millis(200));
const NOT_READY: &str = "day_not_ready";

/// How long a request reads days or makes their indexes. The next one continues.
const READING_NS: u64 = 3_000_000_000;

/// When a request stops reading.
struct Deadline {
    clock: SystemClock,
    at: Nanos,
}

impl Deadline {
    fn new() -> Deadline {
        let clock = SystemClock::new();
        Deadline { at: clock.now().plus(READING_NS), clock }
    }

    fn has_passed(&self) -> bool {
        self.clock.now() >= self.at
    }
}

/// What memory has of a company for a query.
#[derive(Clone, Debug)]
pub struct Recent<T> {
    day: Day,
    company: Arc<Company>,
    /// As Genesis has it.
    midnight: Nanos,
    /// Oldest first.
    rows: Vec<T>,
    /// The oldest row in memory, if the day has older ones.
    oldest: Option<T>,
}

impl<T> Recent<T> {
    /// Without rows: the company is not listed today.
    fn empty(records: &Records, company: &Arc<Company>) -> Recent<T> {
        let (day, midnight) = (records.today(), records.genesis().midnight);
        Recent { day, company: company.clone(), midnight, rows: Vec::new(), oldest: None }
    }

    /// The company's ticker on a day that [`History::parts`] has given.
    fn symbol_on(&self, day: Day) -> Symbol {
        self.company.ticker_on(day).unwrap_or_default()
    }
}

/// One page of a list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found<T> {
    /// In the order that was asked for, each with its day.
    pub rows: Vec<(Day, T)>,
    /// There are more rows behind the last one.
    pub more: bool,
    /// Older rows may be missing. Memory has dropped some of today and the store is off, or this host lacks their days.
    pub truncated: bool,
}

impl<T> Found<T> {
    /// The last row, if the list goes on behind it.
    pub fn last_of_more(&self) -> Option<&(Day, T)> {
        self.rows.last().filter(|_| self.more)
    }
}

/// The stored days of a venue. The default has none, as with `store = false`.
#[derive(Debug)]
pub struct History {
    /// The exchange's data directory and the services' own.
    directories: Option<(PathBuf, PathBuf)>,
    readers: Arc<Semaphore>,
    /// Orders and executions of past days.
    pub accounts: accounts::PastAccounts,
    /// What shares have cost.
    pub costs: costs::Costs,
    lacking: lacking::Known,
}

impl Default for History {
    fn default() -> History {
        History {
            directories: None,
            readers: Arc::new(Semaphore::new(READERS)),
            accounts: accounts::PastAccounts::default(),
            costs: costs::Costs::default(),
            lacking: lacking::Known::default(),
        }
    }
}

/// What a stored day has of one symbol.
#[derive(Clone, Debug)]
struct Summary {
    /// Of the whole day; `start` is 0.
    candle: Candle,
    /// All its trades are within these times.
    times: Range<u64>,
    /// Bit `n % 64` is set if row group `n` of `trades.parquet` has one of them.
    groups: u64,
}

/// A day in the database or in its files. All methods block.
trait Stored {
    /// `None` = the symbol did not trade.
    fn summary(&self, symbol: Symbol) -> anyhow::Result<Option<Summary>>;

    /// The day's candle of each symbol that traded.
    fn summaries(&self) -> anyhow::Result<Vec<(Symbol, Candle)>>;

    /// The first `limit` trades that pass `filter`, from the newest or the oldest one on.
    fn trades(
        &self,
        symbol: Symbol,
        filter: &Filter,
        newest_first: bool,
        limit: usize,
    ) -> anyhow::Result<Vec<Trade>>;

    /// Candles that start within `times`, oldest first. Those that release 0.2 has stored have a turnover of 0.
    fn candles(
        &self,
        symbol: Symbol,
        resolution: Resolution,
        times: &Range<u64>,
    ) -> anyhow::Result<Vec<Candle>>;
}

/// Where rows of a list come from.
#[derive(Clone, Copy, Debug)]
enum Part {
    /// A day before today on which the company was listed, and whether it has its files.
    Past(Day, bool),
    /// Today's rows that memory has dropped.
    Dropped,
    /// [`Recent`].
    Memory,
}

impl History {
    /// Reads nothing yet.
    pub fn new(config: &Config) -> Arc<History> {
        if config.store { History::of(&config.exchange.data, &config.data) } else { Arc::default() }
    }

    /// Of the exchange's data directory and the services' own.
    pub fn of(exchange: &Path, own: &Path) -> Arc<History> {
        Arc::new(History {
            directories: Some((exchange.into(), own.into())),
            accounts: accounts::PastAccounts::new(exchange, own),
            costs: costs::Costs::new(own),
            ..History::default()
        })
    }

    /// Runs `work`, which reads files, on a thread that serves nobody else. Repeats it for 2 s while it says
    /// [`not_ready`].
    pub async fn aside<T: Send + 'static>(
        self: &Arc<History>,
        work: impl Fn(&History) -> Result<T, Problem> + Send + Sync + 'static,
    ) -> Result<T, Problem> {
        let (work, (mut waits, pause)) = (Arc::new(work), WAITS);
        loop {
            // The thread holds it: a client that hangs up does not end the work.
            let permit = self.readers.clone().acquire_owned().await;
            let (history, work) = (self.clone(), work.clone());
            let done = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                work(&history)
            });
            match done.await.map_err(|_| fault("a fault in this program; its log has more"))? {
                Err(problem) if problem.code == NOT_READY && waits > 0 => waits -= 1,
                done => return done,
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// The days before `today`, oldest first, each with whether it has its files. Those without will get them. Lists two
    /// directories.
    pub fn past(&self, today: Day) -> Result<Vec<(Day, bool)>, Problem> {
        let Some((exchange, own)) = &self.directories else { return Ok(Vec::new()) };
        let days = |dir: &Path| match day_names(&*disk(), dir) {
            Ok(names) => Ok(names.into_iter().filter_map(|name| Day::of(&name))),
            Err(error) => {
                tracing::warn!("{error}");
                Err(fault("the past days cannot be listed; the log of this program has more"))
            }
        };
        // The store has finished this day and all before it. Those of them without files had no events.
        let finished = std::fs::read_to_string(own.join("read/store")).unwrap_or_default();
        let finished = Day::of(finished.trim());
        let waiting = days(exchange)?.filter(|day| Some(*day) > finished);
        let mut all: BTreeMap<Day, bool> = waiting.map(|day| (day, false)).collect();
        all.extend(days(&own.join("public/days"))?.map(|day| (day, true)));
        Ok(all.into_iter().filter(|(day, _)| *day < today).collect())
    }

    /// The day's candle of each symbol that traded on a day of [`History::past`]. Blocks.
    pub fn summaries(&self, day: Day, has_files: bool) -> Result<Vec<(Symbol, Candle)>, Problem> {
        self.open(day, has_files)?.summaries().map_err(unreadable(day))
    }

    /// What can have rows of `span`, in the order of the list.
    fn parts<T>(
        &self,
        span: &Span,
        recent: &Recent<T>,
        newest_first: bool,
    ) -> Result<Vec<Part>, Problem> {
        let mut parts = Vec::new();
        if *span.days.start() < recent.day {
            let past = self.past(recent.day)?.into_iter();
            // A day without files is waited for, unless it was surely over before the span.
            let past = past.filter(|(day, has_files)| {
                span.days.contains(day)
                    && recent.company.ticker_on(*day).is_some()
                    && (*has_files || !span.begins_long_after(*day))
            });
            parts.extend(past.map(|(day, has_files)| Part::Past(day, has_files)));
        }
        if span.days.contains(&recent.day) {
            parts.extend(recent.oldest.as_ref().map(|_| Part::Dropped));
            parts.push(Part::Memory);
        }
        if newest_first {
            parts.reverse();
        }
        Ok(parts)
    }

    /// Marks a page of `span` as truncated if it reaches into days that this host lacks. Blocks.
    fn marked<T>(
        &self,
        found: Found<T>,
        (span, newest_first): (&Span, bool),
        today: Day,
    ) -> Result<Found<T>, Problem> {
        let oldest = found.last_of_more().filter(|_| newest_first).map(|(day, _)| *day);
        let is_reached = |lacking: lacking::Lacking| {
            lacking.meets(span) && oldest.is_none_or(|day| day < lacking.first)
        };
        Ok(Found {
            truncated: found.truncated || self.lacking(today)?.is_some_and(is_reached),
            ..found
        })
    }

    /// A day that is over.
    fn open(&self, day: Day, has_files: bool) -> Result<Box<dyn Stored>, Problem> {
        let (_, own) = self.directories.as_ref().ok_or_else(|| not_ready(day))?;
        Ok(match has_files {
            true => Box::new(Files(own.join("public/days").join(day.to_string()))),
            false => Box::new(Database::open(own, day, Nanos(u64::MAX))?),
        })
    }

    /// Today, with all trades up to `time`; `None` = the store is off.
    fn open_today(&self, day: Day, time: Nanos) -> Result<Option<Database>, Problem> {
        self.directories.as_ref().map(|(_, own)| Database::open(own, day, time)).transpose()
    }
}

/// 503: the store has not written this part of `day` yet.
pub fn not_ready(day: Day) -> Problem {
    let detail = format!(
        "day {day} is still being stored: ask again later, or for other days. If this lasts, the operator finds \
         the reason in the log"
    );
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, NOT_READY, detail)
}

/// 500 for an error in reading `day`, 503 for a damaged file. The error names paths, so only the log gets it.
pub fn unreadable(day: Day) -> impl Fn(anyhow::Error) -> Problem {
    move |error| {
        tracing::warn!("day {day} cannot be read: {error:#}");
        if error.chain().any(|cause| cause.to_string().contains(crate::common::digests::MADE_AGAIN))
        {
            let detail =
                format!("a file of day {day} is damaged. {}", crate::common::digests::MADE_AGAIN);
            return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "day_damaged", detail);
        }
        fault(&format!("day {day} cannot be read; the log of this program has more"))
    }
}

fn fault(detail: &str) -> Problem {
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "fault", detail)
}

/// The numbers that are in both ranges.
fn common(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}

/// The columns of a stored trade that have numbers.
const TRADE: [&str; 6] = ["seq", "time", "match_number", "price", "shares", "busted"];

/// From the values of [`TRADE`], and the columns `aggressor` and `auction`. `None` = a number is out of range.
fn trade_of(
    [seq, time, match_number, price, shares, busted]: [u64; 6],
    [aggressor, auction]: [&[u8]; 2],
) -> Option<Trade> {
    Some(Trade {
        match_number: MatchNumber(match_number),
        seq: Seq(seq),
        time: Nanos(time),
        price: Price(price.try_into().ok()?),
        quantity: Quantity(shares.try_into().ok()?),
        aggressor: match aggressor {
            b"buy" => Some(Side::Buy),
            b"sell" => Some(Side::Sell),
            _ => None,
        },
        auction: Cross::of_text(auction),
        busted: busted != 0,
    })
}

/// The columns of a stored candle.
const CANDLE: [&str; 8] = ["start", "open", "high", "low", "close", "shares", "trades", "turnover"];

/// From the values of [`CANDLE`]. `None` = a price is out of range.
fn candle_of(
    [start, open, high, low, close, volume, trades, turnover]: [u64; 8],
) -> Option<Candle> {
    let price = |units: u64| units.try_into().ok().map(Price);
    Some(Candle {
        start: Nanos(start),
        open: price(open)?,
        high: price(high)?,
        low: price(low)?,
        close: price(close)?,
        trades: trades.try_into().unwrap_or(u32::MAX),
        volume,
        turnover: Notional(turnover),
        changed: Seq(0),
    })
}
