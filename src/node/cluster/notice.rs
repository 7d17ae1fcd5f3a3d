//! What a leader leaves for its successor: the notice of its own death, and the position of its feed.
//!
//! A leader encrypts its notice in advance, so whoever sends it needs no key. Safety rests on neither datagram. Must not know who
//! watches the process.

use super::cipher::{Envelope, TAG_BYTES};
use super::link::Head;
use super::place::Place;
use rialto_exchange::layout;
use std::net::SocketAddrV4;

layout! {
    /// The body of a notice. A term has one leader, and a process that starts again leads only in a later one. So term and
    /// generation name the run that has ended.
    pub struct Death: 8 {
        0 term: u64,
    }
}
field!(Death);

layout! {
    /// Precedes a hand-over.
    pub struct FeedPosition: 25 {
        /// A place in the sender's day.
        0 place: Place,
        /// The last message that its lines have sent.
        17 released: u64,
    }
}
field!(FeedPosition);

/// The length of a notice on the wire.
pub const NOTICE_BYTES: usize = Envelope::SIZE + Head::SIZE + Death::SIZE + TAG_BYTES;

/// The datagram that makes a leader's successor ask for votes at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Notice {
    /// The leader's term.
    pub term: u64,
    /// The successor's port `raft`.
    pub to: SocketAddrV4,
    /// Ready to be sent, from any address.
    pub datagram: [u8; NOTICE_BYTES],
}

/// Gets the notice that is to be sent if the run ends now. The sequencer's thread calls it at each tick of an open day, and drops
/// it when the node stops or the thread ends.
pub type Watcher = Box<dyn FnMut(Option<&Notice>) + Send>;
