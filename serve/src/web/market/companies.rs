//! The list of all companies with their ids and tickers, also of those that are not listed any more.

use super::MarketData;
use super::fresh::Fresh;
use super::routes::stand;
use crate::common::values::Day;
use crate::live::records::companies::Company;
use crate::web::http::{NoParams, Problem, Strict};
use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;

/// All companies that the venue has had.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CompanyList {
    /// Name of the trading day.
    pub day: String,
    /// In no particular order.
    pub companies: Vec<CompanyInfo>,
}

/// A company and its tickers.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CompanyInfo {
    /// Its lasting id. Null if it was delisted before release 0.5.0, or such a release has begun the day.
    pub company_id: Option<u32>,
    /// Its ticker today; null if it is not listed.
    pub symbol: Option<String>,
    /// All its tickers, the oldest first.
    pub tickers: Vec<TickerInfo>,
}

/// A ticker, and when the company had it.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TickerInfo {
    /// The ticker.
    pub symbol: String,
    /// The first trading day with it; null = from the oldest day on.
    pub from: Option<Day>,
    /// The first trading day without it; null = the company still has it.
    pub until: Option<Day>,
}

impl CompanyInfo {
    fn new(company: &Company) -> CompanyInfo {
        let ends = company.tickers.iter().skip(1).map(|(day, _)| Some(*day)).chain([None]);
        let tickers =
            company.tickers.iter().zip(ends).filter(|((_, symbol), _)| !symbol.is_blank());
        let tickers = tickers.map(|(&(from, symbol), until)| TickerInfo {
            symbol: symbol.text(),
            from: Some(from).filter(|from| *from != Day::FIRST),
            until,
        });
        CompanyInfo {
            company_id: company.id.map(|id| id.0),
            symbol: company.ticker_on(Day::LAST).map(|symbol| symbol.text()),
            tickers: tickers.collect(),
        }
    }
}

/// All companies with their ids and former tickers
#[utoipa::path(get, path = "/v1/companies", tag = "market data", responses(
    (status = 200, body = CompanyList),
    (status = 503, description = "No trading day has begun yet", body = Problem),
))]
pub async fn companies(
    State(data): State<MarketData>,
    _: Strict<NoParams>,
) -> Result<Fresh<CompanyList>, Problem> {
    let (all, changed, (day, _)) =
        data.read(|records| (records.companies().clone(), records.market.listed, stand(records)))?;
    let companies = all.all().iter().map(|company| CompanyInfo::new(company)).collect();
    Ok(Fresh::since(changed, &day.clone(), CompanyList { day, companies }))
}
