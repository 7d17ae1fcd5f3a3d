//! Plays a file or synthetic flow: its rows become the orders of two sessions, which have no throttle and no limits.

use super::survey::{self, SurveyedSymbol};
use super::{BATCH, Plan, Source, some_of};
use crate::Flow;
use crate::error::{BacktestError, invalid};
use crate::front::Hours;
use crate::ledger::{Expected, Ledger};
use crate::logs::Logs;
use crate::members::{seat_engines, seat_flow};
use rialto_base::types::text::{counted, date_text};
use rialto_base::types::units::{DAY, HOUR, MINUTE, SECOND};
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, Login};
use rialto_exchange::genesis::{Genesis, SymbolSpec};
use rialto_load::flow::{FlowCommand, FlowFile, SymbolFlow, Synthetic, SyntheticOptions};
use rialto_load::recording::RecordingError;
use rialto_load::traders::{OrderName, Traders};
use rialto_node::day::{PlayedDay, played_genesis};
use rialto_node::topology::schedule;
use rialto_path::timer::Schedule;
use rialto_store::files;
use std::collections::BTreeSet;
use std::path::Path;

/// A file has no date. This one is a Monday: 2026-01-05.
const DATE: u64 = 20_458;
/// Synthetic flow begins at 09:30.
const SYNTHETIC_BEGINS_NS: u64 = 9 * HOUR + 30 * MINUTE;
/// Its price in a symbol without a reference: 100.00.
const SYNTHETIC_PRICE: Price = Price(1_000_000);
/// ITCH's timestamps reach 78 hours.
const TIME_MAX_NS: u64 = 3 * DAY;
/// The engines begin so long before the first row, and the day ends so long after the last one.
const MARGIN_NS: u64 = SECOND;
/// Orders that have traded in full are forgotten when at least so many are remembered.
const FORGET_FROM: usize = 1 << 16;

type Rows = Box<dyn Iterator<Item = Result<FlowCommand, BacktestError>> + Send>;

/// A flow after its survey.
struct Surveyed {
    rows: Rows,
    /// By [`FlowCommand::symbol`]. Symbols without rows may follow.
    symbols: Vec<(Symbol, Option<SurveyedSymbol>)>,
    /// Those of them that are left out.
    unwanted: Vec<Symbol>,
}

pub(super) fn plan(
    flow: &Flow,
    config: Option<&Config>,
    wanted: &[Symbol],
    users: &[Option<User>],
) -> Result<Plan, BacktestError> {
    let configured = config.map(|config| first_day(config, config.midnight(DATE))).transpose()?;
    let listed = configured
        .as_ref()
        .map(|genesis| Vec::from_iter(genesis.symbols.iter().map(|it| it.symbol)));
    if let Some(listed) = &listed
        && let Some(symbol) = wanted.iter().find(|symbol| !listed.contains(symbol))
    {
        return invalid(format!(
            "the configuration has no symbol {symbol}, but {}",
            some_of(listed.clone())
        ));
    }
    let Surveyed { rows, symbols, unwanted } = match flow {
        Flow::Recorded(path) => of_file(path, wanted, listed.as_deref())?,
        &Flow::Synthetic { seed, seconds, rate } => {
            let options =
                SyntheticOptions { seed, rate, seconds, symbols: Vec::new(), resting: None };
            synthetic(options, wanted, configured.as_ref())?
        }
    };
    let played =
        Vec::from_iter(symbols.iter().filter(|(symbol, _)| !unwanted.contains(symbol)).copied());
    let found = || played.iter().filter_map(|(_, found)| found.as_ref());
    let (first_ns, last_ns) = found().fold((u64::MAX, 0), |(first, last), found| {
        (first.min(found.first_ns), last.max(found.last_ns))
    });
    if last_ns > TIME_MAX_NS {
        return invalid(format!(
            "the flow has the time {last_ns}: times must count nanoseconds since midnight"
        ));
    }
    let mut genesis = configured.unwrap_or_else(|| survey::open_market(&played, Nanos(DATE * DAY)));
    survey::add_references(&mut genesis, &played);
    genesis.day_of_year = gregorian::day_of_year(DATE);
    genesis.capacities.orders_max =
        genesis.capacities.orders_max.max(survey::orders_needed(found()));
    let seats = seat_engines(&mut genesis, config, users)?;
    let sessions = seat_flow(&mut genesis)?;

    let engines_begin = Nanos(genesis.midnight.0 + first_ns - MARGIN_NS);
    let (begun, schedule) = hours(config, &genesis, engines_begin);
    let mut notes = Vec::new();
    if wanted.is_empty() && !unwanted.is_empty() {
        let count = counted(unwanted.len() as u64, "symbol");
        notes.push(format!(
            "the configuration lacks {count} of the file: {}",
            some_of(unwanted.clone())
        ));
    }
    let unwanted = BTreeSet::from_iter(unwanted);
    let mut source = RowSource {
        rows,
        next: None,
        symbols: symbols
            .iter()
            .map(|(symbol, _)| Some(*symbol).filter(|it| !unwanted.contains(it)))
            .collect(),
        midnight: genesis.midnight,
        sessions,
        traders: Traders::new(genesis.sessions.len()),
        forget_at: FORGET_FROM,
        played: 0,
        notes,
    };
    source.read_next()?;
    Ok(Plan {
        date: date_text(DATE),
        begun,
        engines_begin,
        hours: Some(Hours { schedule, ends: genesis.midnight.plus(last_ns + MARGIN_NS) }),
        seats,
        commands: found().map(|found| found.commands).sum(),
        source: Box::new(source),
        genesis,
    })
}

fn first_day(config: &Config, begun: Nanos) -> Result<Genesis, BacktestError> {
    Ok(played_genesis(config, &files(), None, PlayedDay { days: DATE, begun, seed: 0 })?.0)
}

/// When the day begins, and its phases. It begins before its opening call, or that call would take place late.
fn hours(config: Option<&Config>, genesis: &Genesis, engines_begin: Nanos) -> (Nanos, Schedule) {
    let Some(config) = config else { return (engines_begin, Schedule::OpenAtOnce) };
    let times = config.open_day_times(DATE);
    let call_ns = u64::from(config.trading.opening_seconds) * SECOND;
    let opens = times.market.map_or(engines_begin, |(opens, _)| opens);
    let begun = engines_begin.min(Nanos(opens.0 - call_ns));
    (begun, schedule(config, genesis, times, begun))
}

/// `listed`: the symbols of the configuration, if there is one.
fn of_file(
    path: &Path,
    wanted: &[Symbol],
    listed: Option<&[Symbol]>,
) -> Result<Surveyed, BacktestError> {
    if path.exists() && !path.is_file() {
        return Err(RecordingError::unfit(
            path,
            "is no file. A pipe will not do, as it is read twice",
        )
        .into());
    }
    let mut file = FlowFile::open(path)?;
    let found = survey::survey(file.by_ref().map(|row| Ok(row?)))?;
    if found.is_empty() {
        return Err(RecordingError::unfit(path, "has no orders").into());
    }
    let rows = Box::new(FlowFile::open(path)?.map(|row| Ok(row?)));
    let names = file.symbols();
    if names.is_empty() {
        let names = names_or_default(wanted, listed, &["ALPH"]);
        let symbols =
            names.into_iter().zip(found.into_iter().chain(std::iter::repeat(None))).collect();
        return Ok(Surveyed { rows, symbols, unwanted: Vec::new() });
    }
    let has = || some_of(names.iter().copied());
    if let Some(symbol) = wanted.iter().find(|symbol| !names.contains(symbol)) {
        return Err(RecordingError::unfit(
            path,
            format!("has no orders in {symbol}, but in {}", has()),
        )
        .into());
    }
    let allowed =
        BTreeSet::from_iter(if wanted.is_empty() { listed.unwrap_or(names) } else { wanted });
    let unwanted = Vec::from_iter(names.iter().copied().filter(|name| !allowed.contains(name)));
    if unwanted.len() == names.len() {
        let what = format!("has orders in {}, and the configuration lists none of them", has());
        return Err(RecordingError::unfit(path, what).into());
    }
    Ok(Surveyed { rows, symbols: names.iter().copied().zip(found).collect(), unwanted })
}

fn names_or_default(wanted: &[Symbol], listed: Option<&[Symbol]>, default: &[&str]) -> Vec<Symbol> {
    match (wanted, listed) {
        ([], None) => default.iter().filter_map(|name| Symbol::new(name)).collect(),
        ([], Some(listed)) => listed.to_vec(),
        (wanted, _) => wanted.to_vec(),
    }
}

/// `options` have no symbols yet. `configured`: the day of the configuration, if there is one.
fn synthetic(
    mut options: SyntheticOptions,
    wanted: &[Symbol],
    configured: Option<&Genesis>,
) -> Result<Surveyed, BacktestError> {
    let listed = configured.map(|day| Vec::from_iter(day.symbols.iter().map(|spec| spec.symbol)));
    let names = names_or_default(wanted, listed.as_deref(), &["ALPH", "BETA"]);
    let flow_of = |symbol: &Symbol| {
        let of_day = configured.and_then(|day| {
            let at = day.symbols.iter().position(|spec| spec.symbol == *symbol)?;
            let reference = day.references.iter().find(|it| usize::from(it.locate.0) == at + 1);
            let price = reference.map(|it| it.price).filter(|price| price.0 > 0);
            let SymbolSpec { tick, lot, price_min, price_max, .. } = day.symbols[at];
            Some(SymbolFlow::near(
                price.unwrap_or(SYNTHETIC_PRICE),
                tick,
                lot,
                [price_min, price_max],
            ))
        });
        of_day.unwrap_or(SymbolFlow::near(SYNTHETIC_PRICE, 100, 1, [Price(0), Price::MAX]))
    };
    options.symbols = names.iter().map(flow_of).collect();
    let rows = || -> Result<Rows, BacktestError> {
        let flow = Synthetic::new(&options).or_else(|error| invalid(error.to_string()))?;
        Ok(Box::new(flow.map(|row| {
            Ok(FlowCommand { at_ns: SYNTHETIC_BEGINS_NS + row.at_ns, expect_resting: None, ..row })
        })))
    };
    let found = survey::survey(rows()?)?.into_iter().chain(std::iter::repeat(None));
    Ok(Surveyed {
        rows: rows()?,
        symbols: names.into_iter().zip(found).collect(),
        unwanted: Vec::new(),
    })
}

struct RowSource {
    rows: Rows,
    next: Option<(FlowCommand, Symbol)>,
    /// By [`FlowCommand::symbol`]; `None` for one that is left out.
    symbols: Vec<Option<Symbol>>,
    midnight: Nanos,
    /// For buys and for sells.
    sessions: [SessionSlot; 2],
    traders: Traders,
    /// With so many remembered orders, those that are gone are forgotten.
    forget_at: usize,
    played: u64,
    notes: Vec<String>,
}

impl RowSource {
    #[inline]
    fn read_next(&mut self) -> Result<(), BacktestError> {
        self.next = None;
        for row in &mut self.rows {
            let row = row?;
            if let Some(&Some(symbol)) = self.symbols.get(usize::from(row.symbol)) {
                self.next = Some((row, symbol));
                break;
            }
        }
        Ok(())
    }

    /// O(`orders_max`), so it waits until about as many orders are remembered.
    fn forget_gone_orders(&mut self, exchange: &Exchange) {
        let open = exchange.open_views().into_iter();
        let open =
            BTreeSet::from_iter(open.map(|it| OrderName { session: it.session, urn: it.urn }));
        self.traders.retain(|order| open.contains(&order));
        self.forget_at = FORGET_FROM.max(2 * self.traders.remembered());
    }
}

impl Source for RowSource {
    fn next_time(&self) -> Option<Nanos> {
        self.next.map(|(row, _)| self.midnight.plus(row.at_ns))
    }

    fn play(
        &mut self,
        last: Nanos,
        logs: &mut Logs,
        ledger: &mut Ledger,
    ) -> Result<Nanos, BacktestError> {
        let mut time = self.next_time().expect("a command is due");
        if self.played == 0 {
            for session in self.sessions {
                logs.put(&Command::Login(Login::plain(session, 1, time)), time)?;
            }
        }
        if self.traders.remembered() >= self.forget_at {
            self.forget_gone_orders(logs.exchange());
        }
        for _ in 0..BATCH {
            let Some(due) = self.next_time().filter(|&due| due <= last) else { break };
            let Some((row, symbol)) = self.next else { break };
            time = due;
            let session = self.sessions[row.side.index()];
            if let Some(command) = self.traders.command(&row, session, symbol, time) {
                let command = logs.put(&command, time)?;
                if let Some(id) = row.expect_resting {
                    let resting = self.traders.find(id);
                    ledger.expect(resting.map(|resting| Expected {
                        command,
                        resting,
                        quantity: row.quantity,
                    }));
                }
            }
            self.played += 1;
            self.read_next()?;
        }
        Ok(time)
    }

    fn sessions(&self) -> &[SessionSlot] {
        &self.sessions
    }

    fn played(&self) -> u64 {
        self.played
    }

    fn notes(&self) -> Vec<String> {
        self.notes.clone()
    }
}
