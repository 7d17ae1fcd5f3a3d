//! Stands before the routes of a listener: who asks, and who else may keep the answer.

use super::{Entitlements, Viewer};
use crate::config::{DataLevel, Entitlement};
use crate::web::http::{ClientHost, Problem};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rialto_path::retransmitter::Subscribers;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Knows who signed a request.
pub trait Signatures: Send + Sync {
    /// Name of the key of a request without a body; `None` = it is not signed.
    fn key(
        &self,
        method: &str,
        path: &str,
        headers: &HeaderMap,
    ) -> Result<Option<Arc<str>>, Problem>;
}

/// What the middleware of a listener needs. By default everybody sees everything.
#[derive(Clone, Default)]
pub struct Door {
    entitlements: Arc<Entitlements>,
    subscribers: Subscribers,
    signatures: Option<Arc<dyn Signatures>>,
}

impl Door {
    /// Without `signatures` nobody has a key here.
    pub fn new(
        entitlements: Arc<Entitlements>,
        subscribers: Subscribers,
        signatures: Option<Arc<dyn Signatures>>,
    ) -> Door {
        Door { entitlements, subscribers, signatures }
    }

    /// Somebody who has proved to have the key of this name, or has none.
    pub fn viewer(&self, key: Option<&str>) -> Viewer {
        self.entitlements.viewer(key)
    }

    fn viewer_of(&self, request: &Request) -> Result<Viewer, Problem> {
        let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
        let signed = match &self.signatures {
            Some(signatures) => signatures.key(request.method().as_str(), path, request.headers()),
            None => Ok(None),
        };
        let host = request.extensions().get().and_then(|host: &ClientHost| host.0);
        let without_key = match host.is_some_and(|host| self.subscribers.has(host)) {
            true => self.entitlements.subscriber(),
            false => self.viewer(None),
        };
        match signed {
            Ok(Some(key)) => Ok(self.viewer(Some(&key))),
            Ok(None) => Ok(without_key),
            // The key makes no difference.
            Err(_)
                if self.entitlements.is_open()
                    && without_key.entitled == Entitlement::default() =>
            {
                Ok(without_key)
            }
            Err(problem) => Err(problem),
        }
    }
}

/// Gives requests for market data their [`Viewer`] as an extension.
pub async fn admit(State(door): State<Door>, mut request: Request, next: Next) -> Response {
    let viewer = match door.viewer_of(&request) {
        Ok(viewer) => viewer,
        Err(problem) => return problem.into_response(),
    };
    let is_particular = viewer.is_particular.clone();
    request.extensions_mut().insert(viewer);
    let mut response = next.run(request).await;
    let keys_differ = door.signatures.is_some() && !door.entitlements.is_open();
    if keys_differ || is_particular.load(Ordering::Relaxed) {
        keep_from_others(&mut response);
    }
    response
}

/// A proxy must not give one client's answer to another one.
fn keep_from_others(response: &mut Response) {
    let control = response.headers().get(header::CACHE_CONTROL);
    let rest = control.and_then(|control| control.to_str().ok()?.strip_prefix("public"));
    let private = rest.and_then(|rest| HeaderValue::try_from(format!("private{rest}")).ok());
    if let Some(private) = private {
        response.headers_mut().insert(header::CACHE_CONTROL, private);
    }
}

/// Refuses market data in the form of stock clients to those who may not see it; other requests pass.
pub async fn admit_stock(State(door): State<Door>, request: Request, next: Next) -> Response {
    if let Some(level) = stock_level(request.uri().path()) {
        let taken = door.viewer_of(&request).and_then(|viewer| viewer.take_at_once(level));
        if let Err(problem) = taken {
            return problem.into_response();
        }
    }
    next.run(request).await
}

/// What a path of stock clients for Coinbase and Alpaca shows; `None` = no market data.
fn stock_level(path: &str) -> Option<DataLevel> {
    let product = path.strip_prefix("/products/");
    if path == "/feed" || product.is_some_and(|rest| rest.ends_with("/book")) {
        return Some(DataLevel::Levels);
    }
    (product.is_some() || path.starts_with("/v2/stocks/")).then_some(DataLevel::Best)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stock_clients_see_their_market_data_by_level() {
        for (path, level) in [
            ("/products/ALPH-USD/book", Some(DataLevel::Levels)),
            ("/feed", Some(DataLevel::Levels)),
            ("/products/ALPH-USD/trades", Some(DataLevel::Best)),
            ("/v2/stocks/quotes/latest", Some(DataLevel::Best)),
            ("/products", None),
            ("/v2/orders", None),
            ("/v1/orders", None),
        ] {
            assert_eq!(stock_level(path), level, "{path}");
        }
    }

    #[test]
    fn a_proxy_keeps_no_answer_for_one_client() {
        let control = |text: &'static str| {
            let mut response = [(header::CACHE_CONTROL, text)].into_response();
            keep_from_others(&mut response);
            response.headers()[header::CACHE_CONTROL].to_str().unwrap().to_string()
        };
        assert_eq!(control("public, max-age=1"), "private, max-age=1");
        assert_eq!(control("no-store"), "no-store");
    }
}
