//! Answers that a browser or a proxy may keep, and how long.
//!
//! An answer may be kept for a second: many readers of one address then cost one request a second. Its ETag is
//! the trading day and the last event that changed it, so `304 Not Modified` says that what the client has
//! still holds.

use crate::web::http::has_tag;
use axum::Json;
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rialto_base::types::Seq;
use serde::Serialize;

/// An answer with how fresh it is.
pub struct Fresh<T> {
    answer: T,
    etag: Option<String>,
}

impl<T> Fresh<T> {
    /// Of this very moment: never kept.
    pub fn always(answer: T) -> Fresh<T> {
        Fresh { answer, etag: None }
    }

    /// The same since event `changed` of `day`.
    pub fn since(changed: Seq, day: &str, answer: T) -> Fresh<T> {
        // Weak: the answer's own `seq` goes on.
        Fresh { answer, etag: Some(format!("W/\"{day}.{}\"", changed.0)) }
    }
}

impl<T: Serialize> IntoResponse for Fresh<T> {
    fn into_response(self) -> Response {
        let etag = self.etag.and_then(|etag| HeaderValue::try_from(etag).ok());
        let control = if etag.is_some() { "public, max-age=1" } else { "no-store" };
        let etag = etag.map(|etag| [(header::ETAG, etag)]);
        ([(header::CACHE_CONTROL, control)], etag, Json(self.answer)).into_response()
    }
}

/// Leaves out the body when the client has the answer already.
pub async fn not_modified(request: Request, next: Next) -> Response {
    let known: Vec<_> = request.headers().get_all(header::IF_NONE_MATCH).iter().cloned().collect();
    let response = next.run(request).await;
    let etag = response.headers().get(header::ETAG);
    if !etag.is_some_and(|etag| has_tag(&known, etag)) || response.status() != StatusCode::OK {
        return response;
    }
    let (mut parts, _) = response.into_parts();
    parts.status = StatusCode::NOT_MODIFIED;
    parts.headers.remove(header::CONTENT_TYPE);
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, axum::body::Body::empty())
}
