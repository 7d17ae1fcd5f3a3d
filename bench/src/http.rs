//! Asks a server of a benchmark over HTTP.

use std::time::Duration;

/// The body of the answer to a GET, whatever its status. Err: none comes within ten seconds.
pub fn get(url: &str) -> Result<String, String> {
    let request = ureq::get(url).config().http_status_as_error(false).proxy(None);
    let answer = request.timeout_global(Some(Duration::from_secs(10))).build().call();
    answer
        .and_then(|mut answer| answer.body_mut().read_to_string())
        .map_err(|e| format!("{url}: {e}"))
}
