//! Raft's messages in a layout of our own, so that no protobuf from the network is parsed (RUSTSEC-2024-0437).
//!
//! Only what voters send to each other has a layout: a proposal has none. Must not know who sends.

use super::entry::{self, ENTRY_BYTES_MAX};
use super::file::Point;
use super::link::{BODY_BYTES_MAX, put};
use bytes::{Bytes, BytesMut};
use raft::CAMPAIGN_TRANSFER;
use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use rialto_exchange::layout;

/// A message's type is its place in this list.
pub(super) const TYPES: [MessageType; 10] = [
    MessageType::MsgAppend,
    MessageType::MsgAppendResponse,
    MessageType::MsgHeartbeat,
    MessageType::MsgHeartbeatResponse,
    MessageType::MsgRequestPreVote,
    MessageType::MsgRequestPreVoteResponse,
    MessageType::MsgRequestVote,
    MessageType::MsgRequestVoteResponse,
    MessageType::MsgSnapshot,
    MessageType::MsgTimeoutNow,
];

const REJECT: u8 = 1;
/// A request for a vote after a hand-over: the leader's lease does not count.
const TRANSFER: u8 = 2;
/// No term or index comes near this, and Raft can add to what is below it.
const NUMBER_MAX: u64 = 1 << 62;

layout! {
    /// The fields of Raft's message. Entries follow, or the [`Point`] of a snapshot.
    pub struct MessageHead: 58 {
        0 kind: u8,
        1 flags: u8,
        /// Id of the sender's Raft file.
        2 file: u64,
        10 term: u64,
        18 log_term: u64,
        26 index: u64,
        34 commit: u64,
        42 commit_term: u64,
        50 reject_hint: u64,
    }
}
field!(MessageHead);

layout! {
    /// The beginning of each entry. Its index follows from the message's.
    pub struct EntryHead: 10 {
        0 term: u64,
        8 len: u16,
    }
}
field!(EntryHead);

/// An append with the longest entry.
const FULL_BYTES: usize = MessageHead::SIZE + EntryHead::SIZE + ENTRY_BYTES_MAX;
const _: () = assert!(FULL_BYTES <= BODY_BYTES_MAX);
/// An entry that has no room for another order is shorter than the longest one by less than this.
const PADDING_MAX: usize = 128;

/// Memory for the bytes of entries. Raft holds an entry only until it is stored, so one block serves again and again.
pub(super) struct EntryPool(BytesMut);

impl Default for EntryPool {
    fn default() -> EntryPool {
        EntryPool(BytesMut::with_capacity(64 << 10))
    }
}

impl EntryPool {
    /// As [`to_raft`]. Allocates only if a full block still has an entry in use.
    pub fn entry(&mut self, index: u64, term: u64, bytes: &[u8]) -> Entry {
        self.0.extend_from_slice(bytes);
        holding(index, term, self.0.split().freeze())
    }
}

/// Raft's form of an entry of ours.
pub(super) fn to_raft(index: u64, term: u64, bytes: &[u8]) -> Entry {
    holding(index, term, Bytes::copy_from_slice(bytes))
}

/// Raft parses the `data` of a change of voters, so our bytes are its `context`.
#[inline]
fn holding(index: u64, term: u64, bytes: Bytes) -> Entry {
    let (entry_type, data, context) = match entry::changes_voters(&bytes) {
        true => (EntryType::EntryConfChange, Bytes::new(), bytes),
        false => (EntryType::EntryNormal, bytes, Bytes::new()),
    };
    let (sync_log, unknown_fields, cached_size) = Default::default();
    Entry { entry_type, term, index, data, context, sync_log, unknown_fields, cached_size }
}

/// The reverse of [`to_raft`].
pub(super) fn bytes_of(entry: &Entry) -> &[u8] {
    if entry.entry_type == EntryType::EntryNormal { &entry.data } else { &entry.context }
}

/// Writes `message` and returns its length. Entries that do not fit are left out: Raft sends them again.
pub(super) fn encode(message: &Message, file: u64, out: &mut [u8]) -> usize {
    let kind = TYPES.iter().position(|kind| *kind == message.msg_type);
    let Message { term, log_term, index, commit, commit_term, reject_hint, .. } = *message;
    let transfer = if message.context == CAMPAIGN_TRANSFER { TRANSFER } else { 0 };
    let head = MessageHead {
        kind: kind.expect("only a leader proposes, and nobody reads by Raft") as u8,
        flags: u8::from(message.reject) | transfer,
        file,
        term,
        log_term,
        index,
        commit,
        commit_term,
        reject_hint,
    };
    let mut len = put(head, out);
    if let Some(point) = message.snapshot.as_ref().and_then(|snapshot| Point::get(&snapshot.data)) {
        return len + put(point, &mut out[len..]);
    }
    for entry in &message.entries {
        let bytes = bytes_of(entry);
        if len + EntryHead::SIZE + bytes.len() > out.len() {
            break;
        }
        len += put(EntryHead { term: entry.term, len: bytes.len() as u16 }, &mut out[len..]);
        out[len..][..bytes.len()].copy_from_slice(bytes);
        len += bytes.len();
    }
    len
}

/// Fills a nearly full append of `len` bytes up with zeros, and returns its length. Those of a burst then have one size, and
/// can pass the kernel as a bundle.
pub(super) fn pad(out: &mut [u8], len: usize) -> usize {
    if !(FULL_BYTES - PADDING_MAX..FULL_BYTES).contains(&len) {
        return len;
    }
    out[len..FULL_BYTES].fill(0);
    FULL_BYTES
}

/// The message without `from` and `to`, and the id of the sender's Raft file. `None` if no voter can have sent it.
#[inline]
pub(super) fn decode(bytes: &[u8], pool: &mut EntryPool) -> Option<(Message, u64)> {
    let head = MessageHead::get(bytes)?;
    let MessageHead { term, log_term, index, commit, commit_term, reject_hint, .. } = head;
    // Raft takes term 0 for a message of its own node.
    let numbers = [term, log_term, index, commit, commit_term, reject_hint];
    if term == 0 || head.flags > REJECT | TRANSFER || numbers.iter().any(|n| *n > NUMBER_MAX) {
        return None;
    }
    let mut message = Message {
        msg_type: *TYPES.get(usize::from(head.kind))?,
        reject: head.flags & REJECT != 0,
        term,
        log_term,
        index,
        commit,
        commit_term,
        reject_hint,
        ..Message::default()
    };
    if head.flags & TRANSFER != 0 {
        message.context = CAMPAIGN_TRANSFER.into();
    }
    let mut rest = &bytes[MessageHead::SIZE..];
    if message.msg_type == MessageType::MsgSnapshot {
        let is_valid = |point: &Point| (1..NUMBER_MAX).contains(&point.index) && point.term <= term;
        message.set_snapshot(Point::get(rest).filter(is_valid)?.snapshot());
        rest = &rest[Point::SIZE..];
    }
    let mut previous = log_term.max(1);
    while message.msg_type == MessageType::MsgAppend && !rest.is_empty() {
        if bytes.len() == FULL_BYTES && rest.iter().all(|byte| *byte == 0) {
            return Some((message, head.file));
        }
        let entry = EntryHead::get(rest).filter(|entry| (previous..=term).contains(&entry.term))?;
        let (bytes, after) = rest[EntryHead::SIZE..].split_at_checked(usize::from(entry.len))?;
        entry::Entry::decode(bytes)?;
        message.entries.push(pool.entry(
            index + 1 + message.entries.len() as u64,
            entry.term,
            bytes,
        ));
        (previous, rest) = (entry.term, after);
    }
    rest.is_empty().then_some((message, head.file))
}
