//! Past days over HTTP: what there is, the files themselves, and the prices of 52 weeks.

use super::dbn::MBO;
use super::download::{self, Download};
use super::ids::COMPANIES;
use super::summary::{Year, add, is_in_year};
use crate::common::values::{Day, Money};
use crate::config::{Config, DataLevel};
use crate::live::follow::Live;
use crate::past::history::index::SUMMARY;
use crate::past::history::{History, unreadable};
use crate::web::entitlements::{Door, Viewer, admit};
use crate::web::http::{NoParams, Problem, Strict};
use axum::Json;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use rialto_store::{day_names, files as disk, is_day};
use serde::Serialize;
use std::path::PathBuf;
use std::sync::Arc;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// Public files of a day.
pub const FILES: [(&str, &str); 5] = [
    ("trades.parquet", "application/vnd.apache.parquet"),
    ("candles.parquet", "application/vnd.apache.parquet"),
    (MBO, "application/zstd"),
    (SUMMARY, "application/json"),
    (COMPANIES, "application/vnd.apache.parquet"),
];

/// What the handlers share.
pub struct PastDays {
    days: PathBuf,
    history: Arc<History>,
    year: Year,
    live: Arc<Live>,
    delayed: Arc<Live>,
}

impl PastDays {
    /// `delayed`: the records for delayed data.
    pub fn new(config: &Config, live: Arc<Live>, delayed: Arc<Live>) -> PastDays {
        let days = config.data.join("public/days");
        PastDays { history: History::new(config), year: Year::default(), days, live, delayed }
    }
}

/// The routes, with what the OpenAPI document says of them. `door`: who may see what.
pub fn router(past: Arc<PastDays>, door: Door) -> OpenApiRouter {
    OpenApiRouter::new()
        .routes(routes!(days))
        .routes(routes!(file))
        .routes(routes!(year))
        .with_state(past)
        .route_layer(from_fn_with_state(door, admit))
}

/// Past days that have files.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DayList {
    /// Newest first.
    pub days: Vec<DayFiles>,
    /// Only if true: the venue has had earlier days, which this host lacks.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub truncated: bool,
}

/// A past day.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DayFiles {
    /// Its name, such as `2026-12-23`.
    pub day: String,
    /// Its files.
    pub files: Vec<DayFile>,
}

/// A file of a past day.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DayFile {
    /// `GET` of this path gives the file.
    pub path: String,
    /// Its length.
    pub bytes: u64,
}

/// Highest and lowest prices of 52 weeks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct YearStatistics {
    /// Name of the newest trading day, which is counted too.
    pub day: String,
    /// Symbols that traded, by name.
    pub statistics: Vec<SymbolYear>,
    /// Only if true: this host lacks some days of these weeks.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub truncated: bool,
}

/// Highest and lowest price of a symbol in 52 weeks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SymbolYear {
    /// The company's present ticker, or its last one.
    pub symbol: String,
    /// Highest price.
    pub high: Money,
    /// The first day that had it.
    pub high_day: String,
    /// Lowest price.
    pub low: Money,
    /// The first day that had it.
    pub low_day: String,
}

/// Does what reads files on a thread that serves nobody else.
async fn aside<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    tokio::task::spawn_blocking(work).await.map_err(|_| {
        let detail = "a fault in this program; its log has more";
        Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "fault", detail)
    })
}

/// Past days and their files
#[utoipa::path(get, path = "/v1/days", tag = "past days", responses((status = 200, body = DayList)))]
pub async fn days(
    State(past): State<Arc<PastDays>>,
    _: Strict<NoParams>,
) -> Result<Json<DayList>, Problem> {
    let today = past.live.read(|records| records.today());
    let list = move || {
        let files = |day: String| {
            let file = |(name, _): &(&str, _)| {
                let bytes = past.days.join(&day).join(name).metadata().ok()?.len();
                Some(DayFile { path: format!("/v1/days/{day}/{name}"), bytes })
            };
            DayFiles { files: FILES.iter().filter_map(file).collect(), day }
        };
        let days = day_names(&*disk(), &past.days).unwrap_or_default();
        let truncated = past.history.lacks_days(today)?;
        Ok(DayList { days: days.into_iter().rev().map(files).collect(), truncated })
    };
    aside(list).await?.map(Json)
}

/// A file of a past day
///
/// One part of it for a request with `Range: bytes=...`.
#[utoipa::path(get, path = "/v1/days/{day}/{file}", tag = "past days",
    params(
        ("day" = String, Path, description = "Name, such as `2026-12-23`"),
        ("file" = String, Path, description = "`trades.parquet`, `candles.parquet`, `mbo.dbn.zst`, `statistics.json` or `companies.parquet`"),
    ),
    responses(
        (status = 200, description = "The file", content_type = "application/octet-stream"),
        (status = 206, description = "A part of it", content_type = "application/octet-stream"),
        (status = 304, description = "The client has this file (`If-None-Match`)"),
        (status = 403, description = "Beyond the entitlement", body = Problem),
        (status = 404, description = "Unknown day or file", body = Problem),
        (status = 416, description = "The file is shorter", body = Problem),
))]
pub async fn file(
    State(past): State<Arc<PastDays>>,
    Extension(viewer): Extension<Viewer>,
    Path((day, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let unknown = || {
        let detail = format!("there is no file {name:?} of day {day:?}; GET /v1/days lists them");
        Problem::not_found("unknown_file", detail)
    };
    let (name, kind) = FILES.iter().find(|(known, _)| *known == name).ok_or_else(unknown)?;
    if !is_day(&day) {
        return Err(unknown());
    }
    let path = past.days.join(&day).join(name);
    let opened = aside(move || Download::open(&path)).await?;
    let download = opened.map_err(|error| match Day::of(&day) {
        Some(day) if crate::common::digests::is_damage(&error) => unreadable(day)(error.into()),
        _ => unknown(),
    })?;
    let level = if *name == MBO { DataLevel::Orders } else { DataLevel::Best };
    viewer.take_file(level, download.made())?;
    Ok(download::answer(download, kind, &headers))
}

/// Highest and lowest prices of 52 weeks
#[utoipa::path(get, path = "/v1/statistics/year", tag = "past days", responses(
    (status = 200, body = YearStatistics),
    (status = 503, description = "No trading day has begun yet, or a day is still being stored", body = Problem),
))]
pub async fn year(
    State(past): State<Arc<PastDays>>,
    Extension(viewer): Extension<Viewer>,
    _: Strict<NoParams>,
) -> Result<Json<YearStatistics>, Problem> {
    viewer.take(DataLevel::Best)?;
    let live = if viewer.entitled().delayed { &past.delayed } else { &past.live };
    let today = live.read(|records| {
        let symbols = records.market.symbols().iter().filter_map(|symbol| {
            let prices = symbol.statistics.high.zip(symbol.statistics.low)?;
            Some((symbol.spec.symbol, prices))
        });
        (records.today(), records.companies().clone(), symbols.collect::<Vec<_>>())
    });
    let (day, companies, today) = today.ok_or_else(Problem::no_day)?;
    let history = past.history.clone();
    let answer = move |history: &History| {
        let mut ranges = past.year.before(history, (day, &companies))?.as_ref().clone();
        for (symbol, prices) in &today {
            add(&mut ranges, &symbol.text(), *prices, day);
        }
        let statistics = ranges.into_iter().map(|(symbol, range)| SymbolYear {
            symbol,
            high: range.high.0.into(),
            high_day: range.high.1.to_string(),
            low: range.low.0.into(),
            low_day: range.low.1.to_string(),
        });
        let truncated = history.lacking(day)?.is_some_and(|lacking| is_in_year(lacking.first, day));
        Ok(YearStatistics { day: day.to_string(), statistics: statistics.collect(), truncated })
    };
    history.aside(answer).await.map(Json)
}
