//! One request: who asks, whether that client may, the route's answer, and what every answer has.

use super::addresses::Allowance;
use super::connection::{Peer, Shared};
use super::refusals::Line;
use super::{Problem, origin, proxy, queries, upload};
use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, Method, Request, StatusCode, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use hyper::service::Service;
use rialto_base::clock::Clock;
use std::fmt::Arguments;
use std::time::Duration;

/// A route has to answer within this time. No request waits so long for the exchange.
const ANSWER_TIME: Duration = Duration::from_secs(30);

/// The answer to a request on the connection of `peer`.
pub async fn answer(shared: &Shared, peer: &Peer, mut request: Request<Body>) -> Response {
    let began = shared.clock.now();
    let id = format!("{:x}-{:x}", shared.started, shared.traffic.ask());
    let (access, method, uri) = (&shared.access, request.method().clone(), request.uri().clone());
    let site = origin::allowed(&access.origins, request.headers());
    let client = proxy::client(&access.proxies, peer.address(), request.headers());
    let address = *client.as_ref().unwrap_or(&peer.address());
    let host = proxy::ClientHost::of(&access.proxies, peer.address(), address, request.headers());
    request.extensions_mut().insert(host);
    let allowance = shared.addresses().ask(address, began);
    let answered = match (allowance.wait, client.and_then(|client| peer.for_client(client))) {
        (Some(wait), _) => Ok(too_many(&allowance, wait)),
        (None, Ok(client)) => route(shared, client, request).await,
        (None, Err(problem)) => Err(problem),
    };
    let mut response = answered.into_response();
    let problem = response.extensions_mut().remove().or_else(|| unsaid(response.status()));
    // Pages ask again and again until the first day has begun.
    if let Some(problem) = problem.as_ref().filter(|problem| problem.code != "no_day") {
        // What the holder of a key is told may have the figures of an account.
        let has_key = response.extensions().get::<Allowance>().is_some();
        let detail = if has_key { "with an API key" } else { &problem.detail };
        let request = format_args!("{id} of {}: {:.16}", address.to_canonical(), method.as_str());
        log(shared, request, &uri, problem, detail);
    }
    let mut response = complete(response, problem, &id, allowance);
    if !access.origins.is_empty() {
        origin::share(site, response.headers_mut());
    }
    shared.traffic.answer(response.status(), shared.clock.now().since(began));
    response
}

async fn route(shared: &Shared, client: Peer, request: Request<Body>) -> Result<Response, Problem> {
    let (access, address) = (&shared.access, client.address());
    let (mut head, body) = request.into_parts();
    origin::check_stream(&access.origins, &head.headers)?;
    if origin::is_preflight(&head.method, &head.headers) && !access.origins.is_empty() {
        return Ok((StatusCode::NO_CONTENT, origin::PREFLIGHT).into_response());
    }
    if let Some(prefix) = &access.prefix {
        // The page names its files relative to its own address.
        if head.uri.path() == prefix {
            let query = head.uri.query().map(|query| format!("?{query}")).unwrap_or_default();
            return Ok(Redirect::temporary(&format!("{prefix}/{query}")).into_response());
        }
        head.uri = proxy::without_prefix(prefix, &head.uri).unwrap_or(head.uri);
    }
    let _charge = shared.budget.charge(address, upload::size(&body)?)?;
    let body = upload::read(body).await?;
    let (is_query, is_get) = (head.method.is_safe(), head.method == Method::GET);
    head.extensions.insert(client.clone());
    let call = shared.router.call(Request::from_parts(head, Body::from(body)));
    let budget = shared.budget.clone();
    let answer = async move {
        let Ok(response) = call.await;
        // What was done must be told, whatever the size of the answer.
        if !is_get {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        Ok(Response::from_parts(head, budget.hold(address, body)?))
    };
    let answered = async {
        match shared.queries.as_ref().filter(|_| is_query) {
            Some(runtime) => queries::run_on(runtime, answer).await,
            None => Some(answer.await),
        }
    };
    tokio::time::timeout(ANSWER_TIME, answered).await.ok().flatten().unwrap_or_else(|| {
        let detail = "the server has not found the answer within 30 s";
        Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, "too_slow", detail))
    })
}

fn too_many(allowance: &Allowance, wait: u64) -> Response {
    let detail = format!(
        "more than {} requests at once from your address; wait {wait} s, or use the stream for updates",
        allowance.limit
    );
    let problem = Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_requests", detail);
    ([(header::RETRY_AFTER, wait)], problem).into_response()
}

/// What the client chose is cut and escaped, so that it cannot forge a line. The query stays out: it may hold a secret.
fn log(shared: &Shared, request: Arguments, uri: &Uri, problem: &Problem, detail: &str) {
    let Problem { status, code, .. } = problem;
    let more = match shared.refusals().count(*status, shared.clock.now()) {
        Line::Yes => "",
        Line::Last => ". Further answers with this status get no line for up to a minute",
        Line::No => return,
    };
    let listener = shared.name;
    let [path, detail] = [uri.path(), detail].map(|text| text.escape_debug().to_string());
    tracing::info!(
        "{listener}: request {request} {path:.120}: {status} {code}: {detail:.400}{more}"
    );
}

/// Gives a problem its body, and every answer the headers that all have.
fn complete(
    mut response: Response,
    problem: Option<Problem>,
    id: &str,
    allowance: Allowance,
) -> Response {
    // Who has an API key sees its limit.
    let allowance = response.extensions_mut().remove().unwrap_or(allowance);
    if let Some(problem) = problem {
        let headers = std::mem::take(response.headers_mut());
        response = problem.response(id);
        for name in
            [header::RETRY_AFTER, header::ALLOW, header::WWW_AUTHENTICATE, header::CONTENT_RANGE]
        {
            if let Some(value) = headers.get(&name) {
                response.headers_mut().insert(name, value.clone());
            }
        }
    }
    if response.status() == StatusCode::UNAUTHORIZED {
        // RFC 9110, 15.5.2. Browsers do not know this scheme, so they ask for no password.
        let scheme = HeaderValue::from_static("Rialto-Signature realm=\"rialto\"");
        response.headers_mut().entry(header::WWW_AUTHENTICATE).or_insert(scheme);
    }
    let headers = response.headers_mut();
    let mut put = |name, value: HeaderValue| headers.insert(HeaderName::from_static(name), value);
    if let Ok(id) = HeaderValue::from_str(id) {
        put("x-request-id", id);
    }
    put("x-ratelimit-limit", allowance.limit.into());
    put("x-ratelimit-remaining", allowance.remaining.into());
    put("x-ratelimit-reset", allowance.reset.into());
    put("x-content-type-options", HeaderValue::from_static("nosniff"));
    response
}

/// What the libraries refuse by themselves, in our words.
fn unsaid(status: StatusCode) -> Option<Problem> {
    let (code, detail) = match status {
        StatusCode::NOT_FOUND => ("not_found", "there is nothing at this path"),
        StatusCode::METHOD_NOT_ALLOWED => {
            ("method_not_allowed", "this path has other methods: see the header Allow")
        }
        status if status.is_client_error() => ("bad_request", "the request is not understood"),
        status if status.is_server_error() => ("failed", "the request failed here"),
        _ => return None,
    };
    Some(Problem::new(status, code, detail))
}
