//! Repair of one feed: one packet for each request (MoldUDP64 1.00, request server).
//!
//! Consumes requests of 20 bytes and the feed's history; produces unicast packets, and counts who used how much.
//! Whoever may not ask, or is over the rate, gets no answer: the standard has no refusal. The rates are those of the
//! exchange's own repair.

use super::history::History;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, Header, PAYLOAD_BYTES_MAX};
use rialto_control::config::LevelConfig;
use rialto_net::{BURST, Port};
use rialto_path::retransmitter::{Admission, Budget, Rate};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Of all clients of a feed.
const ALL: Rate = Rate { bytes_per_second: 40_000_000, burst_bytes: 4 << 20 };
/// Clients that can be repaired at a time.
const CLIENTS_MAX: usize = 256;
/// A client may get an eighth of its bytes per second at once, but at least this much.
const BURST_BYTES_MIN: u64 = 16 * PAYLOAD_BYTES_MAX as u64;
/// Sources whose use is counted one by one; the others share the row of 0.0.0.0.
const SOURCES_MAX: usize = 4_096;

/// What a source had repaired.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Use {
    /// Requests answered.
    pub requests: u64,
    /// Messages in the answers.
    pub messages: u64,
    /// Bytes of the answers.
    pub bytes: u64,
    /// Requests without an answer, because the source is not allowed or over its rate.
    pub refused: u64,
}

/// See the module's head.
pub struct Repair<P: Port> {
    config: LevelConfig,
    port: P,
    budget: Budget,
    requests: Vec<(SocketAddrV4, Header)>,
    uses: BTreeMap<Ipv4Addr, Use>,
}

impl<P: Port> Repair<P> {
    /// Answers on `port`.
    pub fn new(config: &LevelConfig, port: P) -> Repair<P> {
        let bytes_per_second = config.feed.repair_bytes_per_second;
        let burst_bytes = (bytes_per_second / 8).max(BURST_BYTES_MIN);
        let per_client = Rate { bytes_per_second, burst_bytes };
        Repair {
            config: config.clone(),
            port,
            budget: Budget::new(per_client, ALL, CLIENTS_MAX),
            requests: Vec::with_capacity(BURST),
            uses: BTreeMap::new(),
        }
    }

    /// What was used since the last call, by source.
    pub fn take_uses(&mut self) -> BTreeMap<Ipv4Addr, Use> {
        std::mem::take(&mut self.uses)
    }

    /// Takes a burst of requests, at most 64, and answers them with messages up to number `last`, which is what all
    /// have heard. Returns how many there were.
    pub fn answer(
        &mut self,
        session: SessionName,
        history: &History,
        last: u64,
        now: Nanos,
    ) -> usize {
        let Repair { port, requests, .. } = self;
        let own = port.local();
        requests.clear();
        let received = port.receive(|datagram, from| {
            let Some(header) = mold::parse_request(datagram) else { return };
            let ip = from.ip();
            let is_host = !(ip.is_multicast() || ip.is_broadcast() || ip.is_unspecified());
            if header.session == session && is_host && from.port() != 0 && from != own {
                requests.push((from, header));
            }
        });
        for index in 0..self.requests.len() {
            let (from, request) = self.requests[index];
            self.answer_one(from, &request, history, last, now);
        }
        self.port.flush();
        received
    }

    fn answer_one(
        &mut self,
        from: SocketAddrV4,
        request: &Header,
        history: &History,
        last: u64,
        now: Nanos,
    ) {
        let source = match self.uses.len() < SOURCES_MAX || self.uses.contains_key(from.ip()) {
            true => *from.ip(),
            false => Ipv4Addr::UNSPECIFIED,
        };
        let used = self.uses.entry(source).or_default();
        if !self.config.allows(*from.ip()) {
            used.refused += 1;
            return;
        }
        let Admission::Granted(client) = self.budget.admit(from, PAYLOAD_BYTES_MAX as u64, now)
        else {
            used.refused += 1;
            return;
        };
        let wanted = request.sequence.saturating_add(u64::from(request.count) - 1);
        let mut packet = [0; PAYLOAD_BYTES_MAX];
        let Some((length, count)) =
            history.packet(request.session, request.sequence, wanted.min(last), &mut packet)
        else {
            return;
        };
        self.port.send(from, |out| {
            out[..length].copy_from_slice(&packet[..length]);
            length
        });
        self.budget.charge(client, length as u64);
        used.requests += 1;
        used.messages += u64::from(count);
        used.bytes += length as u64;
    }
}
