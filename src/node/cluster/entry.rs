//! What a Raft entry says: commands, the beginning or the end of a day, or other voters. Layouts: `cluster.md`.

use super::group::Voters;
use super::place::{DayState, Place, day_name};
use rialto_base::limits::Limit;
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::command::PLAIN_COMMAND_BYTES_MAX;
use rialto_exchange::layout;
use rialto_exchange::layout::Field;
use rialto_store::{KIND_PAD, is_day};

/// Longest entry: it fits into one datagram.
pub(super) const ENTRY_BYTES_MAX: usize = Limit::RaftEntryBytes.product();
/// Bytes before each command of a batch: its kind and its length.
const COMMAND_HEAD_BYTES: usize = 4;
const BATCH_HEAD_BYTES: usize = 1 + BatchHead::SIZE;
/// Longest payload of a record of Genesis.
pub const GENESIS_BYTES_MAX: usize = ENTRY_BYTES_MAX - BATCH_HEAD_BYTES - COMMAND_HEAD_BYTES;

const COMMANDS: u8 = b'C';
const GENESIS: u8 = b'G';
const OPEN: u8 = b'O';
const CLOSE: u8 = b'E';
const VOTERS: u8 = b'V';

layout! {
    /// The beginning of a batch.
    pub struct BatchHead: 27 {
        /// The end of the log before the batch.
        0 after: Place,
        /// Time of all its commands.
        17 time: Nanos,
        25 count: u16,
    }
}
field!(BatchHead);

layout! {
    /// What all nodes must know to make the same files for a day.
    pub struct DayHead: 53 {
        /// The end of the day before.
        0 previous: Place,
        /// See [`super::day_number`].
        17 day: u32,
        /// Id of the command log.
        21 command_log: u64,
        /// Id of the event log.
        29 event_log: u64,
        /// Size of a segment of both logs.
        37 segment_bytes: u64,
        /// The last record of Genesis.
        45 genesis: Seq,
    }
}
field!(DayHead);

impl DayHead {
    /// The end of the day's log when it has `seq` commands.
    pub fn place(&self, seq: Seq) -> Place {
        Place { day: self.day, log: self.command_log as u32, seq, state: DayState::Open }
    }

    /// True if the day is the next one of a node whose log ends at `end`. A node without any day takes the newest one.
    pub(super) fn follows(&self, end: &Place) -> bool {
        end.day == 0 || self.previous.key() == end.key()
    }

    /// Reads one that can be a day's.
    pub(super) fn checked(bytes: &[u8]) -> Option<DayHead> {
        DayHead::get(bytes).filter(|head| head.genesis.0 > 0 && is_day(&day_name(head.day)))
    }
}

layout! {
    /// What a record of the command log has beside its number and its payload.
    pub struct Stamp: 16 {
        /// When the leader sequenced it.
        0 time: Nanos,
        /// That leader's term.
        8 term: u32,
        /// Kind of the command.
        12 kind: u16,
        /// Flags of the record.
        14 flags: u16,
    }
}
field!(Stamp);

/// A day whose Genesis is committed, and not yet in a log of this node.
#[derive(Debug)]
pub struct NewDay {
    /// Its name and ids.
    pub head: DayHead,
    /// The records of its Genesis.
    pub records: Vec<(Stamp, Vec<u8>)>,
}

layout! {
    /// One voter more or less.
    pub struct VoterChange: 12 {
        /// `Group::origin`. A change that an earlier generation left in the log has no effect.
        0 origin: u64,
        /// The voter that is added or removed.
        8 id: u8,
        /// The voters after the change.
        9 ids: [u8; 3],
    }
}
field!(VoterChange);

impl VoterChange {
    /// The voters after the change, which is entry `index`.
    pub fn voters(&self, index: u64) -> Voters {
        Voters { index, ids: self.ids }
    }
}

/// An entry, decoded.
#[derive(Clone, Copy, Debug)]
pub(super) enum Entry<'a> {
    /// The first entry of a leader.
    Empty,
    Commands(Batch<'a>),
    /// A record of the next day's Genesis. It counts only when [`Entry::Open`] follows.
    Genesis(Batch<'a>),
    /// The day begins with the records of Genesis before this entry.
    Open(DayHead),
    /// The day's log ends here.
    Close(Place),
    Voters(VoterChange),
}

impl<'a> Entry<'a> {
    /// `None` if the bytes are no entry. O(commands).
    pub fn decode(bytes: &'a [u8]) -> Option<Entry<'a>> {
        Entry::decode_head(bytes).filter(|entry| match entry {
            Entry::Commands(batch) | Entry::Genesis(batch) => batch.is_whole(),
            _ => true,
        })
    }

    /// The same for bytes that [`Entry::decode`] has taken before. It does not look at their commands. O(1).
    pub fn decode_head(bytes: &'a [u8]) -> Option<Entry<'a>> {
        let Some((&kind, body)) = bytes.split_first() else { return Some(Entry::Empty) };
        match kind {
            _ if bytes.len() > ENTRY_BYTES_MAX => None,
            COMMANDS => Batch::of(body).map(Entry::Commands),
            GENESIS => Batch::of(body).map(Entry::Genesis),
            OPEN => DayHead::checked(body).map(Entry::Open),
            CLOSE => Place::get(body).filter(|end| !end.is_open()).map(Entry::Close),
            VOTERS => {
                VoterChange::get(body).filter(|c| c.id != 0 && c.ids[0] != 0).map(Entry::Voters)
            }
            _ => None,
        }
    }

    /// True if the entry is of use only with the records of Genesis before it.
    pub fn continues_genesis(&self) -> bool {
        match self {
            Entry::Genesis(batch) => batch.head.after.seq > Seq(0),
            entry => matches!(entry, Entry::Open(_)),
        }
    }

    /// The end of the log after this entry; `None` if the entry does not move it.
    pub fn place(&self) -> Option<Place> {
        match self {
            Entry::Commands(Batch { head, .. }) => {
                Some(Place { seq: Seq(head.after.seq.0 + u64::from(head.count)), ..head.after })
            }
            Entry::Open(head) => Some(head.place(head.genesis)),
            Entry::Close(end) => Some(*end),
            Entry::Empty | Entry::Genesis(_) | Entry::Voters(_) => None,
        }
    }
}

/// Commands with consecutive numbers and one time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Batch<'a> {
    pub head: BatchHead,
    commands: &'a [u8],
}

impl<'a> Batch<'a> {
    fn of(bytes: &'a [u8]) -> Option<Batch<'a>> {
        let head = BatchHead::get(bytes).filter(|head| head.after.seq.0 < 1 << 62)?;
        Some(Batch { head, commands: &bytes[BatchHead::SIZE..] })
    }

    /// True if it has as many commands as its head says, and nothing else.
    fn is_whole(&self) -> bool {
        let mut rest = self.commands;
        (0..self.head.count).all(|_| next_command(&mut rest).is_some()) && rest.is_empty()
    }

    /// Number, stamp and payload of each command. `term` is that of the entry.
    pub fn commands(&self, term: u64) -> impl Iterator<Item = (Seq, Stamp, &'a [u8])> {
        let (BatchHead { after, time, .. }, mut rest) = (self.head, self.commands);
        (after.seq.0 + 1..).map_while(move |seq| {
            let (kind, payload) = next_command(&mut rest)?;
            Some((Seq(seq), Stamp { time, term: term as u32, kind, flags: 0 }, payload))
        })
    }
}

fn next_command<'a>(rest: &mut &'a [u8]) -> Option<(u16, &'a [u8])> {
    let (head, after) = rest.split_first_chunk::<COMMAND_HEAD_BYTES>()?;
    let (kind, len) = (u16::get(&head[..2])?, u16::get(&head[2..])?);
    let (payload, after) = after.split_at_checked(usize::from(len))?;
    *rest = after;
    (kind != KIND_PAD).then_some((kind, payload))
}

/// The commands that a leader collects for its next entry.
pub(super) struct Draft {
    head: BatchHead,
    bytes: Vec<u8>,
}

impl Draft {
    /// For the commands after `after`, whose last one has the time `time`.
    pub fn new(after: Place, time: Nanos) -> Draft {
        let mut bytes = Vec::with_capacity(ENTRY_BYTES_MAX);
        bytes.resize(BATCH_HEAD_BYTES, COMMANDS);
        Draft { head: BatchHead { after, time, count: 0 }, bytes }
    }

    /// True if any command without origin and conditions fits.
    pub fn has_room(&self) -> bool {
        self.fits(PLAIN_COMMAND_BYTES_MAX)
    }

    /// True if a command of `len` bytes fits.
    pub fn fits(&self, len: usize) -> bool {
        self.bytes.len() + COMMAND_HEAD_BYTES + len <= ENTRY_BYTES_MAX
    }

    /// The end of the log with all commands so far.
    pub fn end(&self) -> Place {
        Place { seq: Seq(self.head.after.seq.0 + u64::from(self.head.count)), ..self.head.after }
    }

    /// Adds a command of `len` bytes, which `fill` writes, and returns its number. Time never goes back.
    pub fn push(
        &mut self,
        (kind, len): (u16, usize),
        now: Nanos,
        fill: impl FnOnce(&mut [u8]),
    ) -> Seq {
        self.bytes.extend(kind.to_le_bytes());
        self.bytes.extend((len as u16).to_le_bytes());
        let start = self.bytes.len();
        self.bytes.resize(start + len, 0);
        fill(&mut self.bytes[start..]);
        self.head.time = self.head.time.max(now);
        self.head.count += 1;
        self.end().seq
    }

    /// Gives `take` the entry with the commands so far; `None` if there is none. The draft continues after them.
    pub fn take<T>(&mut self, take: impl FnOnce(&[u8]) -> T) -> Option<T> {
        if self.head.count == 0 {
            return None;
        }
        self.head.put(&mut self.bytes[1..]);
        let taken = take(&self.bytes);
        self.head = BatchHead { after: self.end(), count: 0, ..self.head };
        self.bytes.truncate(BATCH_HEAD_BYTES);
        Some(taken)
    }
}

/// The entries that begin a day at `time`. `genesis`: payloads of at most [`GENESIS_BYTES_MAX`] bytes.
pub(super) fn opening(head: DayHead, genesis: &[&[u8]], time: Nanos) -> Vec<Vec<u8>> {
    let mut draft = Draft::new(head.place(Seq(0)), time);
    draft.bytes[0] = GENESIS;
    let record = |payload: &&[u8]| {
        let size = (rialto_exchange::command::kind::GENESIS, payload.len());
        draft.push(size, time, |out| out.copy_from_slice(payload));
        draft.take(<[u8]>::to_vec)
    };
    genesis.iter().filter_map(record).chain([encode(OPEN, head)]).collect()
}

/// The entry that ends a day whose log ends at `end`.
pub(super) fn closing(end: Place) -> Vec<u8> {
    encode(CLOSE, Place { state: DayState::Ended, ..end })
}

/// The entry that changes the voters.
pub(super) fn changing(change: VoterChange) -> Vec<u8> {
    encode(VOTERS, change)
}

fn encode<T: Field>(kind: u8, body: T) -> Vec<u8> {
    let mut bytes = vec![kind; 1 + T::SIZE];
    body.put(&mut bytes[1..]);
    bytes
}

/// True for the bytes of [`Entry::Voters`].
pub(super) fn changes_voters(bytes: &[u8]) -> bool {
    bytes.first() == Some(&VOTERS)
}
