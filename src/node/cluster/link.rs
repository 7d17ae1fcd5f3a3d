//! Encrypted datagrams between the nodes of a cluster, and between a node and the operator's console.
//!
//! Consumes and produces bodies; adds and checks a head and a rising number. Must not know what a body says.

use super::cipher::{self, Cipher, Envelope, TAG_BYTES};
use super::downgrade::Proofs;
use super::mac::{MAC_BYTES, Mac};
use rialto_base::counters::{Counter, counters};
use rialto_base::types::Nanos;
use rialto_exchange::layout;
use rialto_net::xdp::PORT_FRAMES;
use rialto_net::{AnyPort, BURST, Port};
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Longest datagram: it passes a tunnel such as WireGuard or IPsec in one piece.
const DATAGRAM_BYTES_MAX: usize = 1_350;
/// Longest body that fits both forms.
pub const BODY_BYTES_MAX: usize = Form::Encrypted.body_bytes_max();
/// The id of the operator's console.
pub(super) const CONSOLE: u8 = 0;

counters! {
    /// What arrived at the port `raft`.
    pub struct RaftCounters("cluster_raft") {
        received: "datagrams received",
        wrong_mac: "datagrams dropped because they were changed, or not made with cluster.key",
        old_number: "datagrams dropped because they were repeated or overtaken",
        malformed: "authentic datagrams dropped because of their form",
    }
}

counters! {
    /// What arrived at the port `peer`.
    pub struct PeerCounters("cluster_peer") {
        received: "datagrams received",
        wrong_mac: "datagrams dropped because they were changed, or not made with cluster.key",
        old_number: "datagrams dropped because they were repeated or overtaken",
        malformed: "authentic datagrams dropped because of their form",
        unencrypted: "queries and instructions in clear that were dropped because no node runs 0.6.0",
        unreadable: "fetches without an answer because a day could not be read",
    }
}

/// How a datagram is protected. The number is its first byte.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Only signed: to or from 0.6.0.
    Clear = 1,
    /// See [`Cipher`].
    Encrypted = cipher::VERSION as isize,
}
field!(Form: Clear, Encrypted);

impl Form {
    const fn head_bytes(self) -> usize {
        match self {
            Form::Clear => Head::FIRST,
            Form::Encrypted => Head::SIZE,
        }
    }

    /// The body of a datagram of the full length.
    pub(super) const fn body_bytes_max(self) -> usize {
        match self {
            Form::Clear => DATAGRAM_BYTES_MAX - Head::FIRST - MAC_BYTES,
            Form::Encrypted => DATAGRAM_BYTES_MAX - Envelope::SIZE - Head::SIZE - TAG_BYTES,
        }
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
    /// A leader has died.
    Notice,
    /// How far the feed of a leader has left that hands over.
    FeedPosition,
}
field!(Kind: Raft, Ask, Answer, Report, Query, Instruction, Notice, FeedPosition);
const KINDS: usize = Kind::FeedPosition as usize + 1;

layout! {
    /// What precedes every body. In clear it ends after `origin`.
    pub struct Head: 22, first 20 {
        0 form: Form,
        1 kind: Kind,
        2 from: u8,
        3 to: u8,
        /// Rises with each datagram of the sender, also across restarts. It is no nonce: it comes from a clock.
        4 number: u64,
        /// `Group::origin` of the sender.
        12 origin: u64,
        /// A second node that gets the same bytes; 0 = none.
        20 also_to: u8,
        /// 0. It makes a follower's answer five whole blocks of AES. A partial block costs 120 instructions more to decrypt.
        21 padding: u8,
    }
}

impl Head {
    /// Splits an authentic datagram of this form, without its envelope and tag, into head and body.
    #[inline]
    pub(super) fn split(form: Form, text: &[u8]) -> Option<(Head, &[u8])> {
        let (head, body) = text.split_at_checked(form.head_bytes())?;
        Some((Head::get(head).filter(|head| head.form == form)?, body))
    }

    fn is_for(&self, id: u8) -> bool {
        self.to == id || self.also_to == id && id != CONSOLE
    }

    /// True for the answer of 0.6.0 to a console's query. At a node's port, that query was a challenge.
    pub(super) fn is_clear_answer(&self) -> bool {
        (self.form, self.kind, self.to) == (Form::Clear, Kind::Report, CONSOLE)
    }
}

/// Why an authentic datagram is dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Refusal {
    OldNumber,
    Malformed,
}

/// The counters of one port: `received`, `wrong_mac`, `old_number`, `malformed`.
pub(super) type Counts<'a> = [&'a Counter; 4];

/// What the two ports of a node share.
#[derive(Default)]
pub(super) struct Common {
    /// The next number.
    pub numbers: AtomicU64,
    pub proofs: Proofs,
}

/// One port of a node or of the console.
pub(super) struct Link {
    pub port: AnyPort,
    /// Goes into each head.
    pub origin: u64,
    /// The time of the agent's cycle. Proofs end by it.
    pub now: Nanos,
    pub common: Arc<Common>,
    /// Senders of the datagrams that were not authentic in the last [`Link::receive`].
    pub unsigned: Vec<SocketAddrV4>,
    /// Nodes of which that call had a report in clear, with any number.
    pub clear_reports: Vec<u8>,
    cipher: Cipher,
    mac: Mac,
    /// A received datagram is decrypted here, as a port lends its bytes only for reading. One for two nodes is encrypted here.
    buffer: Box<[u8; DATAGRAM_BYTES_MAX]>,
    own: u8,
    /// The highest number received, by sender and kind. Each kind comes from one thread, so it is sent in order.
    highest: Vec<[u64; KINDS]>,
}

impl Link {
    /// It sends with the first of the `keys`, and accepts both. `salt`: see [`Cipher::new`].
    pub fn new(
        port: AnyPort,
        keys: &[[u8; 32]; 2],
        salt: u128,
        own: u8,
        common: Arc<Common>,
    ) -> Link {
        Link {
            port,
            origin: 0,
            now: Nanos(0),
            common,
            unsigned: Vec::with_capacity(BURST),
            clear_reports: Vec::with_capacity(BURST),
            cipher: Cipher::new(keys, salt),
            mac: Mac::new(keys),
            buffer: Box::new([0; _]),
            own,
            highest: vec![[0; KINDS]; 256],
        }
    }

    pub fn set_keys(&mut self, keys: &[[u8; 32]; 2]) {
        self.cipher.set_keys(keys);
        self.mac = Mac::new(keys);
    }

    /// See [`Mac::key_digests`].
    pub fn key_digests(&self) -> [u16; 2] {
        self.mac.key_digests()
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

    /// True while node `id` has proven that it runs 0.6.0.
    #[inline]
    pub fn is_clear_to(&self, id: u8) -> bool {
        self.common.proofs.has(id, self.now)
    }

    /// Queues a datagram for node `to`. `fill` gets the room for a body, which is at least [`BODY_BYTES_MAX`], and returns the
    /// length of the body.
    pub fn send(
        &mut self,
        (to, address): (u8, SocketAddrV4),
        kind: Kind,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let form = if self.is_clear_to(to) { Form::Clear } else { Form::Encrypted };
        self.queue(self.next_head(form, to, kind), address, fill);
    }

    /// Queues the same datagram for two nodes, and encrypts it once. Neither may get datagrams in clear.
    pub fn send_to_both(
        &mut self,
        [first, second]: [(u8, SocketAddrV4); 2],
        kind: Kind,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let head = Head { also_to: second.0, ..self.next_head(Form::Encrypted, first.0, kind) };
        let len = self.seal_in_buffer(head, fill);
        for (_, address) in [first, second] {
            self.port.send(address, |out| {
                out[..len].copy_from_slice(&self.buffer[..len]);
                len
            });
        }
    }

    /// Encrypts a datagram for node `to`, and leaves it to somebody else to send it.
    pub fn seal_for_later(
        &mut self,
        to: u8,
        kind: Kind,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) -> &[u8] {
        let len = self.seal_in_buffer(self.next_head(Form::Encrypted, to, kind), fill);
        &self.buffer[..len]
    }

    #[inline]
    fn seal_in_buffer(&mut self, head: Head, fill: impl FnOnce(&mut [u8]) -> usize) -> usize {
        let len = write(head, &mut self.buffer[Envelope::SIZE..], fill);
        self.cipher.seal(&mut self.buffer[..], len)
    }

    /// Queues the report for a console, in the form of its query.
    pub fn answer_console(
        &mut self,
        form: Form,
        address: SocketAddrV4,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        self.queue(self.next_head(form, CONSOLE, Kind::Report), address, fill);
    }

    /// Queues a query or an instruction, with a number of the caller's.
    pub fn send_as_console(
        &mut self,
        form: Form,
        (to, address): (u8, SocketAddrV4),
        kind: Kind,
        number: u64,
        fill: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let head = Head { from: CONSOLE, ..self.head(form, to, kind, number) };
        self.queue(head, address, fill);
    }

    #[inline]
    fn next_head(&self, form: Form, to: u8, kind: Kind) -> Head {
        self.head(form, to, kind, self.common.numbers.fetch_add(1, Relaxed))
    }

    #[inline]
    fn head(&self, form: Form, to: u8, kind: Kind, number: u64) -> Head {
        Head { form, kind, from: self.own, to, number, origin: self.origin, also_to: 0, padding: 0 }
    }

    /// The body is written once, into the port's buffer, and encrypted there.
    #[inline]
    fn queue(&mut self, head: Head, address: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        self.port.send(address, |out| {
            let text =
                if head.form == Form::Clear { &mut *out } else { &mut out[Envelope::SIZE..] };
            let len = write(head, text, fill);
            match head.form {
                Form::Clear => self.mac.sign(out, len),
                Form::Encrypted => self.cipher.seal(out, len),
            }
        });
    }

    /// Receives one burst, and calls `on` for each datagram that is authentic, new and for this node. The numbers of the
    /// console are for `on` to check: there are many consoles. So is a [clear answer](Head::is_clear_answer).
    pub fn receive(
        &mut self,
        [received, wrong_mac, old_number, malformed]: Counts<'_>,
        mut on: impl FnMut(&Head, &[u8], SocketAddrV4) -> Result<(), Refusal>,
    ) -> usize {
        let Link { port, unsigned, clear_reports, cipher, mac, buffer, own, highest, .. } = self;
        unsigned.clear();
        clear_reports.clear();
        port.receive(|datagram, source| {
            received.add(1);
            let (form, text) = match datagram.first() == Some(&cipher::VERSION) {
                true => (Form::Encrypted, cipher.open(datagram, &mut buffer[Envelope::SIZE..])),
                false => (Form::Clear, mac.verify(datagram)),
            };
            let Some(text) = text else {
                unsigned.push(source);
                return wrong_mac.add(1);
            };
            let parts = Head::split(form, text);
            let Some((head, body)) =
                parts.filter(|(head, _)| head.is_for(*own) || head.is_clear_answer())
            else {
                return malformed.add(1);
            };
            // A node of 0.6.0 whose clock was set back needs a report in clear to correct its numbers. So they prevent
            // neither the challenge nor the proof.
            if head.from != CONSOLE && head.is_for(*own) {
                if (form, head.kind) == (Form::Clear, Kind::Report) {
                    clear_reports.push(head.from);
                }
                let highest = &mut highest[usize::from(head.from)][head.kind as usize];
                if head.number <= *highest {
                    return old_number.add(1);
                }
                *highest = head.number;
            }
            match on(&head, body, source) {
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
        if number >= self.common.numbers.load(Relaxed) {
            self.common.numbers.fetch_max(number.saturating_add(1 << 32), Relaxed);
        }
    }
}

/// Writes head and body, and returns their length.
#[inline]
fn write(head: Head, out: &mut [u8], fill: impl FnOnce(&mut [u8]) -> usize) -> usize {
    head.put(out);
    let at = head.form.head_bytes();
    at + fill(&mut out[at..][..head.form.body_bytes_max()])
}

/// Writes a layout at the start of `out`, and returns its size.
pub(super) fn put<T: rialto_exchange::layout::Field>(value: T, out: &mut [u8]) -> usize {
    value.put(out);
    T::SIZE
}
