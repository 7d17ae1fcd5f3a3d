//! Before any handler: who asks, whether that one may ask again already, and what the body says.

use super::Trading;
use super::client_ids::SignedId;
use super::keys::{Caller, Credentials};
use crate::web::http::{Allowance, BODY_BYTES_MAX, Problem};
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{FromRequest, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rialto_base::clock::Clock;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;

/// Lets signed requests pass, with their [`Caller`] and their [`SignedId`] as extensions.
pub async fn authorise(
    State(trading): State<Arc<Trading>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let Ok(body) = to_bytes(body, BODY_BYTES_MAX).await else {
        let detail = "a request has at most 65,536 bytes";
        return Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", detail).into_response();
    };
    let now = trading.clock.wall();
    let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    let signed = (parts.method.as_str(), path, &body[..]);
    let checked = Credentials::of(&parts.headers).and_then(|credentials| {
        Ok((trading.keys.check(credentials, signed, now)?, SignedId::of(credentials.signature)))
    });
    match checked {
        Ok((caller, id)) => {
            parts.extensions.insert(id);
            admit(&trading, caller, Request::from_parts(parts, Body::from(body)), next).await
        }
        Err(problem) => problem.into_response(),
    }
}

/// The same for requests that carry key and secret themselves, as those of stock clients for Alpaca do.
pub async fn authorise_secret(
    State(trading): State<Arc<Trading>>,
    request: Request,
    next: Next,
) -> Response {
    match trading.keys.check_secret(request.headers()) {
        Ok(caller) => admit(&trading, caller, request, next).await,
        Err(problem) => problem.into_response(),
    }
}

/// Counts a request of `caller`, and lets it pass. One that changes something passes on an active host only.
async fn admit(trading: &Trading, caller: Caller, mut request: Request, next: Next) -> Response {
    let allowance = trading.keys.count(&caller, trading.clock.now());
    let active = if request.method().is_safe() { Ok(()) } else { trading.must_be_active() };
    let mut response = match (allowance.wait, trading.must_be_of_firm(&caller).and(active)) {
        (Some(wait), _) => ([(header::RETRY_AFTER, wait)], too_many(wait)).into_response(),
        (None, Err(problem)) => problem.into_response(),
        (None, Ok(())) => {
            request.extensions_mut().insert(caller);
            next.run(request).await
        }
    };
    response.extensions_mut().insert::<Allowance>(allowance);
    response
}

impl Trading {
    /// Refuses a key whose `firm` is not that of its account on this day. No file can tell for an account that an operator
    /// has added. True when the day has the account.
    pub(super) fn must_be_of_firm(&self, caller: &Caller) -> Result<bool, Problem> {
        let known = self.live.read(|records| {
            let roster = records.roster();
            let account = &roster.accounts[usize::from(roster.account(caller.account)?.0)];
            Some(roster.firms[usize::from(account.firm)].name)
        });
        let Some(firm) = known.flatten() else { return Ok(false) };
        if firm == caller.firm {
            return Ok(true);
        }
        if self.keys.is_first_fault(caller) {
            tracing::warn!(
                "serve.key: a key has firm {}, and its account belongs to {firm}. Its requests are refused: correct the \
                 file and send SIGHUP",
                caller.firm
            );
        }
        let detail = "this API key is set up for another firm than that of its account: ask the operator of this service \
                      to correct `firm` in its [[serve.key]]";
        Err(Problem::new(StatusCode::FORBIDDEN, "wrong_firm", detail))
    }
}

/// 429 for a key that has to wait so many seconds.
pub fn too_many(wait: u64) -> Problem {
    let detail = format!(
        "this API key has used up its requests; nothing was sent to the exchange. Wait {wait} s, or use the stream for \
         updates"
    );
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_requests", detail)
}

/// A request's body, read from JSON whatever its content type says: the signature covers the bytes. Parameters
/// behind the `?` are refused.
#[derive(Clone, Debug)]
pub struct Input<T>(pub T);

/// No parameters or fields. A route that changes something refuses what it would not read: a cancel that ignored its
/// `symbol` would cancel everything.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

/// The fields of a body that may be left out.
#[derive(Clone, Debug)]
pub struct OptionalBody<T>(pub T);

/// Errors begin with the field's name, where one is at fault.
fn read_body<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    // A list would pass for the fields in their order.
    if bytes.trim_ascii_start().first().is_some_and(|first| *first != b'{') {
        return Err(Problem::bad_request("the body must be a JSON object"));
    }
    let mut text = serde_json::Deserializer::from_slice(bytes);
    let mut track = serde_path_to_error::Track::new();
    let found = T::deserialize(serde_path_to_error::Deserializer::new(&mut text, &mut track));
    found.and_then(|found| text.end().map(|()| found)).map_err(|error| {
        let error = serde_path_to_error::Error::new(track.path(), error);
        Problem::bad_request(format!("the body of the request is not valid: {error}"))
    })
}

async fn body_of(request: Request) -> Result<Bytes, Problem> {
    let bytes = Bytes::from_request(request, &()).await;
    bytes.map_err(|_| Problem::bad_request("the body cannot be read"))
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Input<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Input<T>, Problem> {
        if let Some(query) = request.uri().query().filter(|query| !query.is_empty()) {
            let detail =
                format!("?{query}: this request takes no parameters. Its fields are in the body");
            return Err(Problem::bad_request(detail));
        }
        read_body(&body_of(request).await?).map(Input)
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Default> FromRequest<S> for OptionalBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<OptionalBody<T>, Problem> {
        match body_of(request).await?.trim_ascii() {
            b"" | b"null" => Ok(OptionalBody(T::default())),
            bytes => read_body(bytes).map(OptionalBody),
        }
    }
}
