//! The routes of a listener put together: the API, its document, and the page.

mod problems;

use crate::web::http::Problem;
use crate::web::page::Page;
use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, Uri, header};
use axum::response::{IntoResponse, Response};
use std::sync::{Arc, OnceLock};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

#[derive(OpenApi)]
#[openapi(info(
    title = "rialto",
    description = "Market data and trading of a rialto exchange. Decimals are text, shares are integers, times \
                   are RFC 3339 in UTC. Each answer of market data names the trading day and `seq`, the event \
                   through which it holds."
))]
struct Document;

/// The document as text, known once all routes are.
type Text = Arc<OnceLock<Bytes>>;

/// This document
#[utoipa::path(get, path = "/v1/openapi.json", tag = "market data", responses(
    (status = 200, description = "All routes of this address (OpenAPI 3.1)", content_type = "application/json"),
))]
async fn document(State(text): State<Text>) -> impl IntoResponse {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-cache")];
    (headers, text.get().cloned().unwrap_or_default())
}

/// Adds `GET /v1/openapi.json` and the page to the routes of an API.
pub fn router(api: OpenApiRouter, page: Page) -> Router {
    let text = Text::default();
    let own = OpenApiRouter::new().routes(routes!(document)).with_state(text.clone());
    let (router, routes) = api.merge(own).split_for_parts();
    let mut all = Document::openapi();
    all.merge(routes);
    problems::complete(&mut all);
    // Plain data: nothing in it can fail.
    text.get_or_init(|| serde_json::to_vec(&all).unwrap_or_default().into());
    let page = Arc::new(page);
    router.fallback(move |method: Method, uri: Uri, headers: HeaderMap| async move {
        static_file(&page, &method, &uri, &headers)
    })
}

/// Adds the operator's page to its routes. It uses parts of the trader's page.
pub fn operators_router(routes: Router, page: Page) -> Router {
    routes.fallback(move |method: Method, uri: Uri, headers: HeaderMap| async move {
        let path = match uri.path() {
            "/" | "/index.html" => "operator/index.html",
            path => path,
        };
        let reads = method == Method::GET || method == Method::HEAD;
        let found = page.answer(path, headers.get(header::IF_NONE_MATCH)).filter(|_| reads);
        found.ok_or_else(|| Problem::not_found("not_found", "there is nothing at this path"))
    })
}

fn static_file(page: &Page, method: &Method, uri: &Uri, headers: &HeaderMap) -> Response {
    let reads = method == Method::GET || method == Method::HEAD;
    let known = headers.get(header::IF_NONE_MATCH);
    let is_operators = uri.path().trim_start_matches('/').starts_with("operator/");
    let found = if reads && !is_operators { page.answer(uri.path(), known) } else { None };
    found.unwrap_or_else(|| {
        let detail = "there is nothing at this path; GET /v1/openapi.json lists what there is";
        Problem::not_found("not_found", detail).into_response()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::web::market::{self, MarketData};
    use std::collections::BTreeSet;

    /// Axum lists its routes in debug output only.
    #[tokio::test]
    async fn every_route_stands_in_the_document() {
        let api = market::router(MarketData::of(Arc::default()));
        let documented = api.get_openapi().paths.paths.keys().cloned();
        let mut documented: BTreeSet<String> = documented.collect();
        documented.insert("/v1/openapi.json".into());
        let routes = format!("{:?}", router(api, Page::Embedded));
        let quoted = routes.split('"').filter(|text| text.starts_with("/v1/"));
        let served: BTreeSet<String> = quoted.map(String::from).collect();
        assert!(served.contains("/v1/symbols/{symbol}/book"), "{routes}");
        assert_eq!(served, documented);
    }
}
