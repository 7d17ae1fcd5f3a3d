//! Signed datagrams between the nodes of a cluster, and between a node and the operator's console.
//!
//! Consumes and produces bodies; adds and checks a head, a rising number and a MAC. Must not know what a body says.

use hmac::{Hmac, Mac};
use rialto_base::counters::{Counter, counters};
use rialto_exchange::layout;
use rialto_net::xdp::PORT_FRAMES;
use rialto_net::{AnyPort, Port};
use sha2::Sha256;
use siphasher::sip128::SipHasher24;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use subtle::ConstantTimeEq;

/// Longest datagram: it passes a tunnel such as WireGuard or IPsec in one piece.
const DATAGRAM_BYTES_MAX: usize = 1_350;
/// Bytes of the MAC, which ends each datagram.
pub const MAC_BYTES: usize = 16;
/// Longest body.
pub(super) const BODY_BYTES_MAX: usize = DATAGRAM_BYTES_MAX - Head::SIZE - MAC_BYTES;
const VERSION: u8 = 1;
/// The id of the operator's console.
pub(super) const CONSOLE: u8 = 0;

counters! {
    /// What arrived at the port `raft`.
    pub struct RaftCounters("cluster_raft") {
        received: "datagrams received",
        wrong_mac: "datagrams dropped because they are not signed with cluster.key",
        old_number: "datagrams dropped because they were repeated or overtaken",
        malformed: "signed datagrams dropped because of their form",
    }
}

counters! {
    /// What arrived at the port `peer`.
    pub struct PeerCounters("cluster_peer") {
        received: "datagrams received",
        wrong_mac: "datagrams dropped because they are not signed with cluster.key",
        old_number: "datagrams dropped because they were repeated or overtaken",
        malformed: "signed datagrams dropped because of their form",
        unreadable: "fetches without an answer because a day could not be read",
    }
}

/// What a body is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A message of Raft.
    Raft,
    /// A request for a part of the log.
    Ask,
    /// A part of the answer.
    Answer,
    /// The state of a node.
    Report,
    /// The console asks for a report.
    Query,
    /// The console gives an instruction.
    Instruction,
}
field!(Kind: Raft, Ask, Answer, Report, Query, Instruction);
const KINDS: usize = Kind::Instruction as usize + 1;

layout! {
    /// The beginning of every datagram.
    pub struct Head: 20 {
        0 version: u8,
        1 kind: Kind,
        2 from: u8,
        3 to: u8,
        /// Rises with each datagram of the sender, also across restarts.
        4 number: u64,
        /// `Group::origin` of the sender.
        12 origin: u64,
    }
}

/// Why a signed datagram is dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Refusal {
    OldNumber,
    Malformed,
}

/// The counters of one port: `received`, `wrong_mac`, `old_number`, `malformed`.
pub(super) type Counts<'a> = [&'a Counter; 4];

/// One port of a node or of the console.
pub(super) struct Link {
    pub port: AnyPort,
    /// Goes into each head.
    pub origin: u64,
    /// Senders of the datagrams with a wrong MAC in the last [`Link::receive`].
    pub unsigned: Vec<SocketAddrV4>,
    /// The first one signs, and both are accepted.
    keys: [[u8; 16]; 2],
    own: u8,
    /// The next number. Both ports of a node share it.
    numbers: Arc<AtomicU64>,
    /// The highest number received, by sender and kind. Each kind comes from one thread, so it is sent in order.
    highest: Vec<[u64; KINDS]>,
}

impl Link {
    pub fn new(port: AnyPort, keys: &[[u8; 32]; 2], own: u8, numbers: Arc<AtomicU64>) -> Link {
        let keys = keys.each_ref().map(datagram_key);
        let unsigned = Vec::with_capacity(rialto_net::BURST);
        Link { port, origin: 0, unsigned, keys, own, numbers, highest: vec![[0; KINDS]; 256] }
    }

    pub fn set_keys(&mut self, keys: &[[u8; 32]; 2]) {
        self.keys = keys.each_ref().map(datagram_key);
    }

    /// Short digests of the two keys, by which an operator can tell them apart.
    pub fn key_digests(&self) -> [u16; 2] {
        self.keys.map(|key| u128::from_le_bytes(mac(&key, &[])) as u16)
    }

    /// Full datagrams that the port holds while nobody reads it; 0 = not known. Costs a system call.
    pub fn window(&self) -> u16 {
        match &self.port {
            // The kernel charges each with up to a page.
            AnyPort::Udp(port) => (port.receive_buffer_bytes() / 4_096).min(u16::MAX.into()) as u16,
            // A leader's two followers share the frames of one cycle. Some are left for other datagrams.
            AnyPort::Xdp(_) => (PORT_FRAMES / 2 - 16) as u16,
            _ => 0,
        }
    }

    /// Queues a datagram for node `to`. `fill` gets [`BODY_BYTES_MAX`] bytes and returns the length of the body.
    pub fn send(
        &mut self,
        (to, address): (u8, SocketAddrV4),
        kind: Kind,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        self.send_numbered((to, address), kind, self.numbers.fetch_add(1, Relaxed), fill);
    }

    /// The same with a number of the caller's.
    pub fn send_numbered(
        &mut self,
        (to, address): (u8, SocketAddrV4),
        kind: Kind,
        number: u64,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let head = Head { version: VERSION, kind, from: self.own, to, number, origin: self.origin };
        self.port.send(address, |out| {
            head.put(out);
            let len = Head::SIZE + fill(&mut out[Head::SIZE..][..BODY_BYTES_MAX]);
            let mac = mac(&self.keys[0], &out[..len]);
            out[len..][..MAC_BYTES].copy_from_slice(&mac);
            len + MAC_BYTES
        });
    }

    /// Receives one burst, and calls `on` for each datagram that is signed, new and for this node. The numbers of the
    /// console are for `on` to check: there are many consoles.
    pub fn receive(
        &mut self,
        [received, wrong_mac, old_number, malformed]: Counts<'_>,
        mut on: impl FnMut(&Head, &[u8], SocketAddrV4) -> Result<(), Refusal>,
    ) -> usize {
        let Link { port, unsigned, keys, own, highest, .. } = self;
        let keys = &keys[..1 + usize::from(keys[0] != keys[1])];
        unsigned.clear();
        port.receive(|datagram, source| {
            received.add(1);
            let parts = datagram.split_last_chunk::<MAC_BYTES>();
            let Some((signed, _)) =
                parts.filter(|(s, tag)| keys.iter().any(|key| is_same(&mac(key, s), tag)))
            else {
                unsigned.push(source);
                return wrong_mac.add(1);
            };
            let head = Head::get(signed).filter(|head| head.version == VERSION && head.to == *own);
            let Some(head) = head else { return malformed.add(1) };
            let highest = &mut highest[usize::from(head.from)][head.kind as usize];
            if head.from != CONSOLE && head.number <= *highest {
                return old_number.add(1);
            }
            *highest = head.number;
            match on(&head, &signed[Head::SIZE..], source) {
                Ok(()) => {}
                Err(Refusal::OldNumber) => old_number.add(1),
                Err(Refusal::Malformed) => malformed.add(1),
            }
        })
    }

    /// Forgets which numbers were received.
    pub fn forget(&mut self) {
        self.highest.fill([0; KINDS]);
    }

    /// The highest number that has come from node `id`.
    pub fn highest_of(&self, id: u8) -> u64 {
        self.highest[usize::from(id)].into_iter().max().unwrap_or(0)
    }

    /// Another node has received `number` from this one. Numbers begin at the clock's time, so after a restart with a
    /// clock that was set back they are too low. They then jump past all that the earlier process can have sent.
    pub fn pass(&self, number: u64) {
        if number >= self.numbers.load(Relaxed) {
            self.numbers.fetch_max(number.saturating_add(1 << 32), Relaxed);
        }
    }
}

pub(super) fn datagram_key(key: &[u8; 32]) -> [u8; 16] {
    digest(key, b"datagram")[..16].try_into().expect("16 of 32 bytes")
}

pub(super) fn mac(key: &[u8; 16], bytes: &[u8]) -> [u8; MAC_BYTES] {
    SipHasher24::new_with_key(key).hash(bytes).as_bytes()
}

/// Compares in constant time.
fn is_same(one: &[u8; MAC_BYTES], other: &[u8; MAC_BYTES]) -> bool {
    let difference = u128::from_ne_bytes(*one) ^ u128::from_ne_bytes(*other);
    (difference as u64 | (difference >> 64) as u64).ct_eq(&0).into()
}

/// HMAC-SHA256.
pub(super) fn digest(key: &[u8; 32], bytes: &[u8]) -> [u8; 32] {
    let hmac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    hmac.chain_update(bytes).finalize().into_bytes().into()
}

/// Writes a layout at the start of `out`, and returns its size.
pub(super) fn put<T: rialto_exchange::layout::Field>(value: T, out: &mut [u8]) -> usize {
    value.put(out);
    T::SIZE
}
