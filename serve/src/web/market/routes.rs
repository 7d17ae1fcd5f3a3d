//! The handlers of market data: copy under the lock, answer outside of it.

use super::MarketData;
use super::answers::*;
use super::figures::{Figures, SymbolState};
use super::fresh::Fresh;
use crate::common::values::Time;
use crate::config::DataLevel;
use crate::live::follow::ExchangeState;
use crate::live::records::companies::Company;
use crate::live::records::market::{RESOLUTIONS, Resolution, SymbolRecords};
use crate::live::records::{Records, TradingState};
use crate::web::entitlements::Viewer;
use crate::web::http::{NoParams, Problem, Strict};
use axum::extract::{Extension, Path, State};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Locate, Seq, Side};
use rialto_exchange::genesis::SymbolSpec;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;

/// Levels of each side where nobody says how many.
const DEPTH_DEFAULT: usize = 20;

impl MarketData {
    /// Where exchange and market stand, now.
    pub fn status(&self) -> Status {
        let standing = self.live.standing();
        let day = self.live.read(|records| {
            let state = (records.state(), records.state_since());
            let market = &records.market;
            let lists = (market.listed, records.tally.announced);
            let acts = (market.halt.clone(), market.breaker_level, records.takes_cancels(), lists);
            (records.day().to_string(), records.seq().0, records.time(), state, acts)
        });
        let (day, seq, time, (state, since), (halt, level, cancels, lists)) = match day {
            Some((day, seq, time, state, acts)) => (Some(day), seq, Some(Time(time)), state, acts),
            None => (None, 0, None, (TradingState::Closed, None), Default::default()),
        };
        let (listed, announced) = lists;
        // A day that was given up ends without an event that closes the market.
        let state =
            if standing.exchange == ExchangeState::Ended { TradingState::Closed } else { state };
        let serves = standing.exchange == ExchangeState::Running;
        let is_interrupted = !serves && state != TradingState::Closed;
        Status {
            exchange: standing.exchange.text(),
            market: if is_interrupted { "interrupted" } else { state_text(state) },
            since: since.filter(|_| serves).map(Time),
            halt: halt.map(HaltInfo::from),
            breaker_level: (level > 0).then_some(level),
            cancels: (serves && state == TradingState::Halted).then_some(cancels),
            symbols_seq: listed.0,
            next_day_seq: announced.0,
            day,
            seq,
            time,
            behind_records: standing.behind_records,
            behind_ms: standing.behind_ms,
            trading: self.trading,
            version: env!("CARGO_PKG_VERSION"),
            venue: self.live.read(|records| records.genesis().feed_name.text()),
            level: None,
            delay_seconds: None,
            cluster: self.live.node.is_cluster().then(|| self.cluster()),
        }
    }

    fn cluster(&self) -> Cluster {
        let seen = self.live.node.cluster();
        Cluster {
            active: self.live.node.turn().is_some(),
            node: seen.as_ref().map(|seen| seen.row.id),
            leader: seen.as_ref().and_then(|seen| seen.leader),
            level: seen.map(|seen| seen.level),
        }
    }

    pub(super) fn read<T>(&self, look: impl FnOnce(&Records) -> T) -> Result<T, Problem> {
        self.live.read(look).ok_or_else(Problem::no_day)
    }

    /// Looks at a symbol, or says that there is none.
    pub fn read_symbol<T>(
        &self,
        name: &str,
        look: impl FnOnce(&Records, &SymbolRecords) -> T,
    ) -> Result<T, Problem> {
        let found = self.read(|records| {
            let market = &records.market;
            let symbol = market.locate(name).and_then(|locate| market.symbol(locate));
            symbol.map(|symbol| look(records, symbol))
        })?;
        found.ok_or_else(|| unknown_symbol(name))
    }

    /// Looks at a company, also by a former ticker or its id. `look` also gets the event of its last trade today.
    pub fn read_company<T>(
        &self,
        name: &str,
        look: impl FnOnce(&Records, &Arc<Company>, Seq) -> T,
    ) -> Result<T, Problem> {
        let found = self.read(|records| {
            let company = records.companies().find(name)?;
            let changed = records.listing_of(company).map(|symbol| symbol.statistics.changed);
            Some(look(records, company, changed.unwrap_or_default()))
        })?;
        found.ok_or_else(|| unknown_symbol(name))
    }
}

fn unknown_symbol(name: &str) -> Problem {
    let detail = format!("there is no symbol {name:?}; GET /v1/symbols lists them");
    Problem::not_found("unknown_symbol", detail)
}

/// Exchange and market, and how far behind them the answers are
#[utoipa::path(get, path = "/v1/status", tag = "market data", responses((status = 200, body = Status)))]
pub async fn status(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
) -> Fresh<Status> {
    let (level, delay_seconds) = (Some(viewer.level().text()), Some(viewer.delay_seconds()));
    Fresh::always(Status { level, delay_seconds, ..data.seen_by(&viewer).status() })
}

/// The venue's hours today
#[utoipa::path(get, path = "/v1/hours", tag = "market data", responses((status = 200, body = Hours)))]
pub async fn hours(State(data): State<MarketData>, _: Strict<NoParams>) -> Fresh<Hours> {
    let hours = data.live.standing().hours;
    let hours = hours.as_ref();
    // After an operator has closed the market, it neither opens nor closes by its hours.
    let is_closed = data.live.read(|records| records.roster().closed && !records.is_over());
    let next = hours.and_then(|hours| hours.next.clone());
    let next = next.filter(|next| is_closed != Some(true) || !next.what.starts_with("the market"));
    Fresh::always(Hours {
        zone: hours.map(|hours| hours.zone.clone()),
        now: Time(SystemClock::new().wall()),
        state: data.status().market,
        opens: hours.and_then(|hours| hours.opens.clone()),
        closes: hours.and_then(|hours| hours.closes.clone()),
        ends: hours.and_then(|hours| hours.ends.clone()),
        next: next.map(|next| Next { at: next.at, what: next.what }),
        desk: data.desk.as_deref().map(String::from),
    })
}

/// All symbols with their rules
#[utoipa::path(get, path = "/v1/symbols", tag = "market data", responses(
    (status = 200, body = Symbols),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn symbols(
    State(data): State<MarketData>,
    _: Strict<NoParams>,
) -> Result<Fresh<Symbols>, Problem> {
    let (genesis, states, changed, (day, seq)) = data.read(|records| {
        let all = records.market.symbols();
        let states: Vec<_> = (all.iter().zip(&records.roster().symbols))
            .map(|(of, listing)| {
                (
                    of.spec,
                    records.company(of.spec.symbol).id,
                    SymbolState::from(of),
                    NextDay::of(listing),
                )
            })
            .collect();
        let changed =
            all.iter().map(|symbol| symbol.stated).fold(records.tally.announced, Seq::max);
        (records.genesis().clone(), states, changed, stand(records))
    })?;
    let mut rest = genesis.tick_ranges.as_slice();
    let symbols = states.into_iter().zip(1u16..).map(|((spec, id, state, next_day), locate)| {
        let own = rest.iter().take_while(|range| range.locate == Locate(locate)).count();
        let (ranges, others) = rest.split_at(own);
        rest = others;
        let tick = |range: &rialto_exchange::ticks::TickRange| Tick {
            from: range.from.into(),
            tick: crate::common::values::Money(range.tick.into()),
        };
        let company = genesis.register.companies.get(&spec.symbol).cloned();
        let width = genesis.trading.pauses.width_of(Locate(locate));
        let protection_percent = (spec.protection == SymbolSpec::DEFAULT_PROTECTION)
            .then(|| (f64::from(width.percent) / 10_000.0).to_string());
        SymbolInfo {
            company,
            protection_percent,
            company_id: id.map(|id| id.0),
            next_day,
            ..SymbolInfo::new(&spec, state, ranges.iter().map(tick).collect())
        }
    });
    let symbols = symbols.collect();
    Ok(Fresh::since(changed, &day.clone(), Symbols { day, seq, symbols }))
}

/// Figures of all symbols since the day's begin
#[utoipa::path(get, path = "/v1/statistics", tag = "market data", responses(
    (status = 200, body = AllStatistics),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn all_statistics(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
    _: Strict<NoParams>,
) -> Result<Fresh<AllStatistics>, Problem> {
    viewer.take(DataLevel::Best)?;
    let data = data.seen_by(&viewer);
    let (figures, changed, (day, seq)) = data.read(|records| {
        let all = records.market.symbols();
        let figures: Vec<Figures> = all.iter().map(Figures::from).collect();
        let changed = all.iter().map(SymbolRecords::changed).max().unwrap_or_default();
        (figures, changed, stand(records))
    })?;
    let statistics = figures.into_iter().map(SymbolStatistics::from).collect();
    Ok(Fresh::since(changed, &day.clone(), AllStatistics { day, seq, statistics }))
}

/// Figures of a symbol since the day's begin
#[utoipa::path(get, path = "/v1/symbols/{symbol}/statistics", tag = "market data",
    params(("symbol" = String, Path, description = "Name, such as `ALPH`")), responses(
    (status = 200, body = OneStatistics),
    (status = 404, description = "Unknown symbol", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn statistics(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
    Path(symbol): Path<String>,
    _: Strict<NoParams>,
) -> Result<Fresh<OneStatistics>, Problem> {
    viewer.take(DataLevel::Best)?;
    let data = data.seen_by(&viewer);
    let (figures, changed, (day, seq)) = data.read_symbol(&symbol, |records, symbol| {
        (Figures::from(symbol), symbol.changed(), stand(records))
    })?;
    let statistics = figures.into();
    Ok(Fresh::since(changed, &day.clone(), OneStatistics { day, seq, statistics }))
}

/// How much of a book.
#[derive(Clone, Copy, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Depth {
    /// Levels of each side, best first, up to 1,000; 0 = all.
    #[param(default = 20, maximum = 1000)]
    depth: Option<usize>,
}

/// A symbol's book by price
#[utoipa::path(get, path = "/v1/symbols/{symbol}/book", tag = "market data",
    params(("symbol" = String, Path, description = "Name, such as `ALPH`"), Depth), responses(
    (status = 200, body = BookAnswer),
    (status = 400, description = "Bad parameter", body = Problem),
    (status = 403, description = "Beyond the entitlement", body = Problem),
    (status = 404, description = "Unknown symbol", body = Problem),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn book(
    State(data): State<MarketData>,
    Extension(viewer): Extension<Viewer>,
    Path(symbol): Path<String>,
    Strict(Depth { depth }): Strict<Depth>,
) -> Result<Fresh<BookAnswer>, Problem> {
    let seen = viewer.level().depth();
    let depth = match depth {
        None => DEPTH_DEFAULT.min(seen),
        Some(0) => usize::MAX,
        Some(depth @ 1..=1_000) => depth,
        _ => return Err(Problem::bad_request("depth must be 1 to 1000, or 0 for all levels")),
    };
    viewer.take(DataLevel::of_depth(depth))?;
    let data = data.seen_by(&viewer);
    data.read_symbol(&symbol, |records, symbol| {
        let (day, seq) = stand(records);
        let answer = BookAnswer {
            symbol: symbol.spec.symbol.text(),
            day: day.clone(),
            seq,
            time: Time(records.time()),
            bids: rows(&symbol.book, Side::Buy, depth),
            asks: rows(&symbol.book, Side::Sell, depth),
        };
        // The same address may show more to somebody else.
        let tag = if seen < DEPTH_DEFAULT { format!("{day}-{seen}") } else { day };
        Fresh::since(symbol.book.changed(), &tag, answer)
    })
}

/// A resolution by its name, or what there is.
pub fn resolution(name: &str) -> Result<Resolution, Problem> {
    Resolution::of(name).ok_or_else(|| {
        let known: Vec<&str> = RESOLUTIONS.iter().map(|(name, ..)| *name).collect();
        Problem::bad_request(format!("resolution must be one of {}", known.join(", ")))
    })
}

/// Day and event through which the records hold.
pub(super) fn stand(records: &Records) -> (String, u64) {
    let Seq(seq) = records.seq();
    (records.day().to_string(), seq)
}
