//! Pages of other sites: which of them may read market data (CORS, in the Fetch standard) and open streams.
//!
//! They get `GET` without the headers of a key, so a browser sends no signed request for them.

use super::Problem;
use axum::http::header::*;
use axum::http::{Method, StatusCode};

/// Headers of an answer that a page may read, besides those that it always may.
const EXPOSED: &str = "ETag, Retry-After, Content-Range, X-Request-Id, X-RateLimit-Limit, X-RateLimit-Remaining, \
                       X-RateLimit-Reset";

/// The request's `Origin`, if `origins` (`serve.origins`) has it or `*`.
pub fn allowed(origins: &[String], request: &HeaderMap) -> Option<HeaderValue> {
    let origin = request.get(ORIGIN)?;
    let fits = |own: &String| own == "*" || own.as_bytes().eq_ignore_ascii_case(origin.as_bytes());
    origins.iter().any(fits).then(|| origin.clone())
}

/// True for the request with which a browser asks what a page may send.
pub fn is_preflight(method: &Method, request: &HeaderMap) -> bool {
    method == Method::OPTIONS && request.contains_key(ACCESS_CONTROL_REQUEST_METHOD)
}

/// Lets a page of `origin` read an answer. Caches keep the answers for different origins apart.
pub fn share(origin: Option<HeaderValue>, answer: &mut HeaderMap) {
    answer.append(VARY, HeaderValue::from_static("Origin"));
    if let Some(origin) = origin {
        answer.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        answer.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(EXPOSED));
    }
}

/// The further headers of the answer to a preflight.
pub const PREFLIGHT: [(HeaderName, &str); 3] = [
    (ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD"),
    (ACCESS_CONTROL_ALLOW_HEADERS, "If-None-Match, If-Range, Range"),
    (ACCESS_CONTROL_MAX_AGE, "600"),
];

/// 403 if a page of another site asks for a WebSocket. Browsers let every page do that, and only say whose page it is.
/// Programs say nothing.
pub fn check_stream(origins: &[String], request: &HeaderMap) -> Result<(), Problem> {
    let text = |name| request.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
    let Some(origin) = text(ORIGIN).filter(|_| request.contains_key(UPGRADE)) else {
        return Ok(());
    };
    let host = text(HOST).unwrap_or_default();
    let is_own = origin.split_once("://").is_some_and(|(_, site)| site.eq_ignore_ascii_case(&host));
    if is_own || allowed(origins, request).is_some() {
        return Ok(());
    }
    let detail = format!(
        "a page of {origin:.80} may not open a stream: the header Host is {host:.80}. A proxy has to pass on Host with \
         its port; other sites have to be in serve.origins"
    );
    Err(Problem::new(StatusCode::FORBIDDEN, "foreign_origin", detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_pages_named_sites_and_programs_open_streams() {
        let opens = |origins: &[&str], origin: Option<&'static str>| {
            let lines = [
                (HOST, Some("Market.example:8080")),
                (UPGRADE, Some("websocket")),
                (ORIGIN, origin),
            ];
            let lines =
                lines.into_iter().filter_map(|(name, value)| Some((name, value?.parse().ok()?)));
            let origins: Vec<String> = origins.iter().map(|origin| origin.to_string()).collect();
            check_stream(&origins, &lines.collect()).is_ok()
        };
        assert!(opens(&[], None) && opens(&[], Some("http://market.example:8080")));
        for other in ["http://news.example", "null", "http://market.example", ""] {
            assert!(!opens(&["https://news.example"], Some(other)), "{other}");
            assert!(opens(&["*"], Some(other)), "{other}");
        }
        assert!(opens(&["https://News.example"], Some("https://news.example")));
    }
}
