//! Errors as every route tells them: `application/problem+json` (RFC 9457).

use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use std::borrow::Cow;
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// Why a request was refused. The listener makes the body of it, which has the name of the request too.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    /// HTTP status.
    pub status: u16,
    /// Which problem it is, for programs: a word that stays the same.
    pub code: &'static str,
    /// What is wrong and what to do, for people.
    pub detail: String,
    /// The same, for clients that look for it here.
    pub message: String,
    /// Id of the cluster's leader, when another host has to be asked.
    pub leader: Option<u8>,
    /// For clients that expect a number in `code`: it is sent there, and the word as `reason`.
    pub number: Option<u32>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Code {
    Word(&'static str),
    Number(u32),
}

/// A problem as it is sent.
#[derive(Serialize, ToSchema)]
pub struct Body<'a> {
    /// Always `about:blank`: `code` says which problem it is.
    #[serde(rename = "type")]
    kind: &'static str,
    /// The status in words.
    title: &'a str,
    /// HTTP status.
    status: u16,
    /// What is wrong and what to do, for people.
    detail: &'a str,
    /// Which problem it is, for programs: a word that stays the same.
    #[schema(value_type = String)]
    code: Code,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    reason: Option<&'static str>,
    /// The same as `detail`, for clients that look for it here.
    message: &'a str,
    /// Name of the request, to ask about it; also in the header `X-Request-Id`.
    request_id: &'a str,
    /// Id of the cluster's leader: only when another host has to be asked, and the leader is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<u8>,
}

impl PartialSchema for Problem {
    fn schema() -> RefOr<Schema> {
        Body::schema()
    }
}

impl ToSchema for Problem {
    fn name() -> Cow<'static, str> {
        "Problem".into()
    }
}

impl Problem {
    /// A problem with a stable word and a sentence for people.
    pub fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Problem {
        let detail = detail.into();
        Problem {
            status: status.as_u16(),
            code,
            message: detail.clone(),
            detail,
            leader: None,
            number: None,
        }
    }

    /// 503: the records of a trading day are not there yet.
    pub fn no_day() -> Problem {
        let detail = "no trading day has been read yet; GET /v1/status tells when one has";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "no_day", detail)
    }

    /// 400: a value of the request is not what it must be.
    pub fn bad_request(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "bad_request", detail)
    }

    /// 404.
    pub fn not_found(code: &'static str, detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::NOT_FOUND, code, detail)
    }

    /// The answer. Called by the listener, which knows the request's name.
    pub(super) fn response(&self, request_id: &str) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::BAD_REQUEST);
        let body = Body {
            kind: "about:blank",
            title: status.canonical_reason().unwrap_or("Error"),
            status: self.status,
            detail: &self.detail,
            code: self.number.map_or(Code::Word(self.code), Code::Number),
            reason: self.number.map(|_| self.code),
            message: &self.message,
            request_id,
            leader: self.leader,
        };
        let mut response = (status, Json(body)).into_response();
        let kind = HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        if self.status == 503 && self.code != "outcome_unknown" {
            // Nothing was done, and the same request helps later. Who knows a better time overwrites this one.
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

impl IntoResponse for Problem {
    /// The listener completes it.
    fn into_response(self) -> Response {
        let mut response = Response::default();
        *response.status_mut() = StatusCode::from_u16(self.status).unwrap_or_default();
        response.extensions_mut().insert(self);
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_can_repeat_a_request_is_told_when() {
        let after = |problem: Problem| {
            problem.response("1").headers().get(header::RETRY_AFTER).map(HeaderValue::len)
        };
        assert_eq!(after(Problem::no_day()), Some(1));
        let unknown = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "outcome_unknown", "");
        assert_eq!(after(unknown), None);
        assert_eq!(after(Problem::bad_request("")), None);
    }
}
