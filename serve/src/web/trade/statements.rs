//! Statements: a firm's own executions, positions and cash of a day that has ended.
//!
//! Consumes the reports' files, on a thread aside and one piece at a time; produces CSV. Needs neither the exchange nor
//! the day's records, except for an account that an operator has added: only they say whose it is. They also have the
//! former names of a firm.

use super::Trading;
use super::keys::Caller;
use super::refusals::no_account;
use crate::config::Config;
use crate::past::report::statement::{self, FILES, Statement};
use crate::web::http::{NoParams, Problem, Strict};
use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use futures_util::stream;
use rialto_base::types::AccountName;
use rialto_exchange::act::FirmName;
use rialto_exchange::identity::DayCode;
use serde::Serialize;
use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::Mutex;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// Where the statements are, and whose they are.
#[derive(Default)]
pub struct Statements {
    /// `serve.data`.
    data: PathBuf,
    /// Accounts whose firm the configuration had at the start.
    listed: BTreeSet<AccountName>,
    /// Held while a file is read: all downloads together take one CPU at most, and take turns.
    turn: Mutex<()>,
}

impl Statements {
    /// Reads no file yet.
    pub fn new(config: &Config) -> Statements {
        let listed = config.exchange.accounts.iter().map(|account| account.name).collect();
        Statements { data: config.data.clone(), listed, turn: Mutex::default() }
    }

    async fn aside<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let _turn = self.turn.lock().await;
        let read = tokio::task::spawn_blocking(read).await?;
        read.inspect_err(|error| tracing::warn!("a firm's statement cannot be read: {error}"))
    }
}

impl Trading {
    /// The firm whose statements the caller may have.
    fn firm_of(&self, caller: &Caller) -> Result<FirmName, Problem> {
        if !caller.firm_statements {
            let detail = "a statement has all accounts of a firm, and this API key is for one: ask the operator of \
                          this service for a key with firm_statements = true";
            return Err(Problem::new(StatusCode::FORBIDDEN, "no_firm_statements", detail));
        }
        if !self.must_be_of_firm(caller)? && !self.statements.listed.contains(&caller.account) {
            return Err(self.read(|records| no_account(records, caller.account))?);
        }
        Ok(caller.firm)
    }

    /// What the report of `day` calls `firm`. On the first day with a new name, `changes.csv` has both names.
    fn names_on(&self, firm: FirmName, day: &str) -> Vec<String> {
        let names = self.live.read(|records| {
            let (history, day) = (&records.register().history, DayCode::of_name(day));
            let name = history.firm_on(firm, day);
            let renamed = history.renamed_firms.iter();
            let own = renamed.filter(|it| it.from == day && Some(it.new) == name);
            name.into_iter().chain(own.map(|it| it.old)).map(|name| name.text()).collect()
        });
        names.unwrap_or_else(|| vec![firm.text()])
    }
}

/// The routes of this file.
pub fn statement_routes() -> OpenApiRouter<Arc<Trading>> {
    OpenApiRouter::new().routes(routes!(statement_days)).routes(routes!(statement_file))
}

/// The statements of a firm.
#[derive(Serialize, ToSchema)]
struct StatementDays {
    /// The firm of the key's account.
    firm: String,
    /// All days that have a statement, the oldest first.
    days: Vec<String>,
    /// The files of each day.
    files: Vec<&'static str>,
    /// Only if true: the venue has had earlier days that this host lacks. It may have no statements of them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    truncated: bool,
}

fn unreadable(_: io::Error) -> Problem {
    let detail = "the reports cannot be read now; tell the operator of this service";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "reports_unreadable", detail)
}

/// The days that have a statement
#[utoipa::path(get, path = "/v1/statements", tag = "trading", responses(
    (status = 200, body = StatementDays),
    (status = "4XX", description = "Refused", body = Problem),
    (status = 503, description = "The reports cannot be read", body = Problem),
))]
async fn statement_days(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    _: Strict<NoParams>,
) -> Result<Json<StatementDays>, Problem> {
    let statements = &trading.statements;
    let (firm, data) = (trading.firm_of(&caller)?, statements.data.clone());
    let days = statements.aside(move || statement::days(&data)).await.map_err(unreadable)?;
    let today = trading.live.read(|records| records.today());
    let truncated = trading.history.aside(move |history| history.lacks_days(today)).await?;
    Ok(Json(StatementDays { firm: firm.text(), days, files: FILES.into(), truncated }))
}

/// One file of the firm's statement of a day
#[utoipa::path(get, path = "/v1/statements/{day}/{file}", tag = "trading",
    params(
        ("day" = String, Path, description = "Name of the day", example = "2026-12-23"),
        ("file" = String, Path, description = "One of the `files` of `/v1/statements`", example = "cash.csv"),
    ),
    responses(
        (status = 200, description = "The firm's rows", content_type = "text/csv", body = String),
        (status = "4XX", description = "Refused", body = Problem),
        (status = 503, description = "The reports cannot be read", body = Problem),
    ),
)]
async fn statement_file(
    State(trading): State<Arc<Trading>>,
    Extension(caller): Extension<Caller>,
    path: Result<Path<(String, String)>, PathRejection>,
    _: Strict<NoParams>,
) -> Result<Response, Problem> {
    let statements = &trading.statements;
    let (firm, data) = (trading.firm_of(&caller)?, statements.data.clone());
    // A path that is no text names no statement.
    let (day, file) = path.map(|path| path.0).unwrap_or_default();
    let names = trading.names_on(firm, &day);
    let opened = statements.aside(move || Statement::open(&data, &day, &file, &names)).await;
    let opened = opened.map_err(unreadable)?.ok_or_else(|| {
        let detail = "there is no such statement. A day has one soon after its end; GET /v1/statements lists days and \
                      files. Reports of release 0.2.0 have no settlement.csv";
        Problem::not_found("no_statement", detail)
    })?;
    // An error ends the connection before the last chunk, so no client takes a part for the whole.
    let pieces = stream::try_unfold((trading, opened), |(trading, mut file)| async move {
        let read = move || Ok(file.next_piece()?.map(|piece| (piece, file)));
        let piece = trading.statements.aside(read).await?;
        Ok::<_, io::Error>(piece.map(|(piece, file)| (piece, (trading, file))))
    });
    let headers =
        [(header::CONTENT_TYPE, "text/csv; charset=utf-8"), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, Body::from_stream(pieces)).into_response())
}
