//! A request's body, read whole before any route sees it. So no order leaves of a request that is answered as too slow.

use super::{BODY_BYTES_MAX, Problem};
use axum::body::Body;
use axum::http::StatusCode;
use futures_util::StreamExt;
use hyper::body::Body as _;
use std::time::Duration;

/// The body has to come within this time.
const BODY_TIME: Duration = Duration::from_secs(20);

/// Bytes that [`read`] allocates for this body. 413 if it announces more than a request may have.
pub fn size(body: &Body) -> Result<usize, Problem> {
    match body.size_hint().exact() {
        Some(size) if size > BODY_BYTES_MAX as u64 => Err(too_large()),
        Some(size) => Ok(size as usize),
        None => Ok(BODY_BYTES_MAX),
    }
}

/// All of the body. Its parts are copied, because each one would keep a whole read buffer, however short it is.
pub async fn read(body: Body) -> Result<Vec<u8>, Problem> {
    let mut bytes = Vec::with_capacity(size(&body)?);
    let mut parts = body.into_data_stream();
    let all = async {
        while let Some(part) = parts.next().await {
            let part = part.map_err(|_| Problem::bad_request("the body cannot be read"))?;
            if bytes.len() + part.len() > BODY_BYTES_MAX {
                return Err(too_large());
            }
            bytes.extend_from_slice(&part);
        }
        Ok(bytes)
    };
    tokio::time::timeout(BODY_TIME, all).await.unwrap_or_else(|_| {
        let detail = "the request's body did not come in time";
        Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "too_slow", detail))
    })
}

fn too_large() -> Problem {
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", "a request has at most 65,536 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::stream::once;
    use std::io;

    /// Time is the runtime's: nobody waits.
    #[tokio::test(start_paused = true)]
    async fn a_late_or_long_body_is_refused() {
        for (seconds, size, expected) in
            [(19, 65_536, Ok(65_536)), (21, 2, Err(408)), (0, 65_537, Err(413))]
        {
            let part = async move {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                Ok::<_, io::Error>(vec![b' '; size])
            };
            let read = read(Body::from_stream(once(part))).await;
            assert_eq!(read.map(|bytes| bytes.len()).map_err(|problem| problem.status), expected);
        }
    }
}
