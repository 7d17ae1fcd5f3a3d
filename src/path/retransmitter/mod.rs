//! The retransmitter: repair of the feed, one packet per request (MoldUDP64 1.00, request server).
//!
//! Consumes requests of 20 bytes on a port of its own and the event log through readers of its own;
//! produces one unicast packet per request with as many whole messages as were asked for and fit,
//! the same bytes under the same numbers as on the lines, from number 1 on, all day. Runs on a
//! thread of its own, so that whoever asks cannot slow the publisher. Must not know gateways or what messages mean.
//!
//! | module | job |
//! |---|---|
//! | `server` | whose turn it is. The services' feeds use it too |
//! | `subscribers` | who may ask |
//! | `waiting` | the requests of one host |
//! | `budget` | bytes per second of each host, and of all |
//! | `uses` | who has had how much |
//! | `stored` | messages from the event log |

#![forbid(unsafe_code)]

mod budget;
mod server;
mod stored;
mod subscribers;
mod uses;
mod waiting;

pub use budget::{Admission, Budget, Rate};
pub use server::{Answer, Messages, RepairRules, RepairServer};
pub use subscribers::Subscribers;
pub use uses::{Use, Uses};

use crate::publisher::Released;
use rialto_base::agent::Agent;
use rialto_base::counters::counters;
use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::mold::PAYLOAD_BYTES_MAX;
use rialto_exchange::event::EventHead;
use rialto_net::Port;
use rialto_replay::feed_index::FeedIndex;
use rialto_store::{Log, Reader, StoreError};
use std::ops::RangeInclusive;
use std::sync::Arc;
use stored::Stored;

/// What a retransmitter needs to know.
#[derive(Clone, Debug)]
pub struct RetransmitterConfig {
    /// Session that requests must name: `Genesis::feed_session`.
    pub session: SessionName,
    /// Midnight of the trading date: `Genesis::midnight`.
    pub midnight: Nanos,
    /// Bytes per second of one client (by IPv4 address).
    pub per_client: Rate,
    /// Bytes per second of all clients.
    pub all: Rate,
    /// Sources that may ask.
    pub allowed: Subscribers,
    /// Longest answer, 500 to 1,400 bytes.
    pub packet_bytes: usize,
    /// The venue's limits.
    pub limits: Limits,
}

impl RetransmitterConfig {
    /// The stated limits. The peak is 215,000 orders a second, 1.3 messages each, about 40 bytes
    /// with their length: 11.2 MB a second. 5 MB/s make a second lost at peak whole within 2.3 s
    /// (the promise is 5 s); eight such clients at a time fill a third of a gigabit line. Subscribers keep to
    /// the same figure (`subscriber::repair::BYTES_PER_SECOND`).
    pub fn new(session: SessionName, midnight: Nanos) -> RetransmitterConfig {
        RetransmitterConfig {
            session,
            midnight,
            per_client: Rate::of_host(5_000_000),
            all: Rate::of_all(40_000_000),
            allowed: Subscribers::anybody(),
            packet_bytes: PAYLOAD_BYTES_MAX,
            limits: Limits::PRODUCT,
        }
    }
}

counters! {
    /// What repair counts.
    pub struct RetransmitterCounters("retransmitter") {
        answered: "requests answered",
        messages: "messages in the answers",
        bytes: "bytes of the answers",
        malformed: "datagrams that are no request of this session, or cannot be answered",
        beyond: "requests for messages that do not exist yet, or cannot be read just now",
        repeated: "requests that repeat one which still waits; both get one answer",
        not_allowed: "requests of sources that are not allowed",
        over_rate: "requests dropped: too many of the same host were waiting",
        over_total: "requests dropped: they have waited too long for the rates or the link",
        table_full: "requests dropped: too many clients are being repaired",
        unreadable: "times the event log could not be read: repair is down, the exchange is not",
        last_message: "number of the last feed message that could be repaired",
        datagrams_dropped: "answers that the host did not take",
    }
}

/// The agent.
pub struct Retransmitter<P: Port> {
    server: RepairServer<P>,
    follower: Reader,
    batch: Bound,
    stored: Stored,
    released: Released,
    counters: Arc<RetransmitterCounters>,
}

impl<P: Port> Retransmitter<P> {
    /// Answers on `port`. The index is built by following `log` from the start; until it is as far,
    /// requests for what it has not seen go unanswered and are asked again.
    pub fn new(
        config: RetransmitterConfig,
        port: P,
        log: &Log,
        released: Released,
    ) -> Result<Retransmitter<P>, StoreError> {
        let RetransmitterConfig {
            session,
            midnight,
            per_client,
            all,
            allowed,
            packet_bytes,
            limits,
        } = config;
        let batch = limits.bound(Limit::RepairBatch);
        let rules = RepairRules { per_host: per_client, all, allowed, packet_bytes, limits };
        let server = RepairServer::new(rules, port);
        Ok(Retransmitter {
            counters: server.counters().clone(),
            server,
            follower: log.reader()?.trusted(),
            batch,
            stored: Stored::new(log, session, midnight)?,
            released,
        })
    }

    /// From a snapshot: `index` has the messages up to the event `(seq, position)`, and what comes behind it is followed.
    pub fn resume(&mut self, index: FeedIndex, (seq, position): (Seq, u64)) {
        self.stored.index = index;
        self.follower.seek_record(position, Seq(seq.0 + 1));
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<RetransmitterCounters> {
        self.counters.clone()
    }

    /// Who has had how much since the start.
    pub fn uses(&self) -> Arc<Uses> {
        self.server.uses().clone()
    }

    /// Who may ask.
    pub fn subscribers(&self) -> Subscribers {
        self.server.subscribers().clone()
    }

    /// Messages that could be repaired now: those indexed that have also left on the lines.
    pub fn available(&self) -> u64 {
        self.stored.index.last().min(self.released.get())
    }

    /// The port: to park on, and for what it counts.
    pub fn port(&self) -> &P {
        self.server.port()
    }

    /// Notes where the next messages stand.
    fn follow(&mut self) -> usize {
        for read in 0..self.batch.get() {
            match self.follower.next() {
                Ok(Some(record)) => {
                    if let Some(head) = EventHead::get(record.payload)
                        && head.feed > 0
                    {
                        self.stored.index.push(head.feed, record.position);
                    }
                }
                Ok(None) => return read,
                // Repair ends here; the exchange goes on. Counted again each cycle: an alarm.
                Err(_) => {
                    self.counters.unreadable.add(1);
                    return read;
                }
            }
        }
        self.batch.count();
        self.batch.get()
    }
}

/// The exchange's feed during one cycle.
struct Feed<'a> {
    stored: &'a mut Stored,
    last_sent: u64,
    bytes_on_full_link: Option<u64>,
    counters: &'a RetransmitterCounters,
}

impl Messages for Feed<'_> {
    fn session(&self) -> SessionName {
        self.stored.session()
    }

    fn last_sent(&self) -> u64 {
        self.last_sent
    }

    fn last_known(&self) -> u64 {
        self.stored.index.last()
    }

    fn bytes_on_full_link(&self) -> Option<u64> {
        self.bytes_on_full_link
    }

    fn write(&mut self, numbers: RangeInclusive<u64>, out: &mut [u8]) -> Option<Answer> {
        self.stored.write(numbers, out).inspect_err(|_| self.counters.unreadable.add(1)).ok()?
    }
}

impl<P: Port> Agent for Retransmitter<P> {
    fn name(&self) -> &'static str {
        "retransmitter"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let followed = self.follow();
        if self.released.end_said().is_some() && self.stored.index.last() >= self.released.get() {
            self.released.can_repair_end(now);
        }
        let mut feed = Feed {
            last_sent: self.available(),
            bytes_on_full_link: self.released.bytes_on_full_link(now),
            stored: &mut self.stored,
            counters: &self.counters,
        };
        followed + self.server.serve(&mut feed, now)
    }

    fn housekeeping(&mut self, _now: Nanos) {
        self.counters.last_message.set(self.available());
        self.counters.datagrams_dropped.set(self.port().dropped());
    }

    fn is_held_up(&self) -> bool {
        self.server.has_waiting()
    }
}
