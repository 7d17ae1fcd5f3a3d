//! The memory of a listener: a fixed amount for each connection, and one budget for all large bodies and answers.
//!
//! docs/serve.md states the sum. Must not know what the bytes mean.

use super::Problem;
use crate::common::guesses::counted_as;
use axum::body::{Body, Bytes};
use axum::http::StatusCode;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

/// What a connection takes at most: hyper's buffers for a head of 16 KiB and for an answer's head, its task, and a body
/// or an answer of [`SMALL_BYTES`].
const CONNECTION_BYTES: u64 = 64 << 10;
/// What TLS adds: a handshake message of up to 64 KiB, and a record each way.
const TLS_BYTES: u64 = 96 << 10;
/// A body or an answer up to this size is part of its connection's memory, and never refused: orders are far smaller.
const SMALL_BYTES: usize = 8 << 10;
/// All larger ones of a listener together.
const LARGE_BYTES: u64 = 128 << 20;
/// One address gets this part of them, so that a few slow readers do not keep the others out.
const ADDRESS_PARTS: usize = 8;
/// What an answer counts that is sent in parts, such as a file.
const STREAMED_BYTES: usize = 256 << 10;

/// What a listener may hold at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Capacity {
    /// Open connections.
    pub connections: u32,
    large_bytes: u64,
    connection_bytes: u64,
}

impl Capacity {
    /// For so many connections.
    pub fn new(connections: u32, has_tls: bool) -> Capacity {
        let connection_bytes = CONNECTION_BYTES + if has_tls { TLS_BYTES } else { 0 };
        Capacity { connections, large_bytes: LARGE_BYTES, connection_bytes }
    }

    /// The memory that it needs.
    pub fn bytes(&self) -> u64 {
        u64::from(self.connections) * self.connection_bytes + self.large_bytes
    }

    /// Lowered to what fits into so much memory and so many open files; at least one connection.
    pub fn within(self, bytes: u64, files: u64) -> Capacity {
        let large_bytes =
            if self.bytes() > bytes { LARGE_BYTES.min(bytes / 4) } else { LARGE_BYTES };
        let most = ((bytes - large_bytes) / self.connection_bytes).min(files).max(1);
        let connections = self.connections.min(most.try_into().unwrap_or(u32::MAX));
        Capacity { connections, large_bytes, ..self }
    }
}

/// Counts the large bodies and answers that a listener holds.
pub struct Budget {
    bytes_max: usize,
    held: Mutex<Held>,
}

#[derive(Default)]
struct Held {
    all: usize,
    by_address: BTreeMap<IpAddr, usize>,
}

/// Bytes that count until this is dropped.
pub struct Charge {
    budget: Arc<Budget>,
    address: IpAddr,
    bytes: usize,
}

impl Budget {
    pub fn new(capacity: Capacity) -> Arc<Budget> {
        let bytes_max = capacity.large_bytes.try_into().unwrap_or(usize::MAX);
        Arc::new(Budget { bytes_max, held: Mutex::default() })
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts `bytes` for `address`; `None` for a small amount. 503 while the budget, or the address's part of it, is used
    /// up. The last charge may pass the budget, so that no answer is too large for ever.
    pub fn charge(
        self: &Arc<Budget>,
        address: IpAddr,
        bytes: usize,
    ) -> Result<Option<Charge>, Problem> {
        if bytes <= SMALL_BYTES {
            return Ok(None);
        }
        let (address, mut held) = (counted_as(address), self.held());
        let own = held.by_address.get(&address).copied().unwrap_or(0);
        if held.all >= self.bytes_max || own >= self.bytes_max / ADDRESS_PARTS {
            let detail = "too many large requests and answers are under way; nothing was done. Try again in a second";
            return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "busy", detail));
        }
        held.all += bytes;
        held.by_address.insert(address, own + bytes);
        Ok(Some(Charge { budget: self.clone(), address, bytes }))
    }

    /// The same body, counted until its last byte was sent. Errors as of [`Budget::charge`].
    pub fn hold(self: &Arc<Budget>, address: IpAddr, body: Body) -> Result<Body, Problem> {
        let size = body.size_hint().exact().and_then(|size| size.try_into().ok());
        Ok(match self.charge(address, size.unwrap_or(STREAMED_BYTES))? {
            Some(charge) => Body::new(Charged(body, Arc::new(charge))),
            None => body,
        })
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut held = self.budget.held();
        held.all -= self.bytes;
        if let Some(own) = held.by_address.remove(&self.address).filter(|own| *own > self.bytes) {
            held.by_address.insert(self.address, own - self.bytes);
        }
    }
}

/// A body, or a part of it: hyper drops the body while its parts still wait for the client.
struct Charged<T>(T, Arc<Charge>);

impl AsRef<[u8]> for Charged<Bytes> {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl HttpBody for Charged<Body> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.0).poll_frame(cx);
        frame
            .map_ok(|frame| frame.map_data(|part| Bytes::from_owner(Charged(part, self.1.clone()))))
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    #[test]
    fn a_capacity_shrinks_to_the_limits_of_the_process() {
        let full = Capacity::new(12_000, false);
        assert_eq!(full.bytes(), 878 << 20);
        assert_eq!(full.within(878 << 20, 12_000), full);
        assert_eq!(full.within(u64::MAX, 768).connections, 768);
        let small = full.within(128 << 20, u64::MAX);
        assert_eq!((small.connections, small.bytes()), (1_536, 128 << 20));
        assert_eq!(full.within(0, 0).connections, 1);
    }

    #[tokio::test]
    async fn an_answer_counts_until_its_last_part_is_gone() {
        let budget = Budget::new(Capacity::new(1, false));
        let address = |n| IpAddr::from([10, 0, 0, n]);
        let body = budget.hold(address(0), Body::from(vec![0; 16 * MIB])).unwrap();
        let unsent = axum::body::to_bytes(body, usize::MAX).await.unwrap();
        assert_eq!(budget.charge(address(0), MIB).err().unwrap().code, "busy");
        let others: Vec<_> = (1..8).map(|n| budget.charge(address(n), 16 * MIB).unwrap()).collect();
        assert!(budget.charge(address(8), MIB).is_err(), "all of it is used");
        assert!(budget.charge(address(0), SMALL_BYTES).is_ok(), "an order");
        drop((unsent, others));
        assert!(budget.held().all == 0 && budget.held().by_address.is_empty());
    }
}
