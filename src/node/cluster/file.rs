//! The Raft file: term, vote, voters, and a ring of the newest entries. It is Raft's `Storage`.
//!
//! It lies in shared memory at level `memory`, and on disk at level `disk`. A crash between any two stores leaves a
//! valid file: entries and the two copies of the state have checksums. Layout: `cluster.md`. Must not know the network.

use super::entry::{ENTRY_BYTES_MAX, Entry};
use super::group::{Group, Voters};
use super::message::{bytes_of, to_raft};
use super::place::Place;
use super::report::Report;
use raft::eraftpb::{self, ConfState, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, StorageError};
use rialto_base::planted::{self, Bug};
use rialto_exchange::layout;
use rialto_exchange::layout::Field;
use rialto_store::{Mapping, OpenMode, Storage, StorageFile, checksum};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{Ordering, compiler_fence};

const MAGIC: [u8; 8] = *b"RIALTOR1";
/// Each copy of the state has a page of its own: a torn write damages one at most.
const STATE_BYTES: usize = 4_096;
const SLOT_BYTES: usize = 1_280;
const CHECKSUM_BYTES: usize = 4;
const MEMORY_AT: usize = CHECKSUM_BYTES + State::SIZE;
/// Where a file at level `disk` has its `Birth` beside each copy of its state. A tool that replaces the file gives it another birth.
pub const BIRTH_AT: [usize; 2] = [2_048, STATE_BYTES + 2_048];

layout! {
    /// Which file a state was saved in.
    pub struct Birth: 16 {
        /// The file's `Storage::birth`.
        0 file: u64,
        /// `State::count`. 0.4.0 moves these bytes to its new file unread, and they must not count then.
        8 count: u64,
    }
}

layout! {
    /// The state of the cluster after an entry. It is all that Raft's snapshot has: the commands are fetched.
    pub struct Point: 44 {
        /// Index of the entry.
        0 index: u64,
        /// Its term.
        8 term: u64,
        /// Where the command log ends after it.
        16 place: Place,
        /// The voters after it.
        33 voters: Voters,
    }
}
field!(Point);

impl Point {
    /// The point after the next entry, in the generation `origin`.
    pub(super) fn after(&self, term: u64, entry: &Entry<'_>, origin: u64) -> Point {
        let index = self.index + 1;
        let voters = match entry {
            Entry::Voters(change) if change.origin == origin => change.voters(index),
            _ => self.voters,
        };
        Point { index, term, place: entry.place().unwrap_or(self.place), voters }
    }

    fn conf_state(&self) -> ConfState {
        ConfState { voters: self.voters.iter().map(u64::from).collect(), ..ConfState::default() }
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        let mut bytes = vec![0; Point::SIZE];
        self.put(&mut bytes);
        let mut snapshot = Snapshot { data: bytes.into(), ..Snapshot::default() };
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (self.index, self.term);
        metadata.set_conf_state(self.conf_state());
        snapshot
    }
}

layout! {
    /// Everything in the file except the entries.
    pub struct State: 212 {
        /// `RIALTOR1`.
        0 magic: [u8; 8],
        /// Of the two copies, the one with the higher count is valid.
        8 count: u64,
        /// Id of the data directory that the file belongs to.
        16 home: u64,
        /// The machine's boot in which the file was made.
        24 boot: u64,
        /// A node that forgets its entries or its vote takes a new id.
        32 id: u64,
        /// Entries that the ring holds.
        40 slots: u32,
        /// 1 if the node takes part in Raft.
        44 joined: u8,
        /// The last leader that it knows of.
        45 leader: u8,
        /// Whom it has voted for in its term; 0 = nobody.
        46 vote: u8,
        /// Its term.
        47 term: u64,
        /// Index of the last entry that it knows to be committed.
        55 commit: u64,
        /// Index of its last entry.
        63 last: u64,
        /// The newest log that the node was told of when it joined. It may have confirmed that much before.
        71 floor_term: u64,
        /// Index of the same entry.
        79 floor_index: u64,
        /// The ring has the entries after this point.
        87 base: Point,
        /// The newest group that it knows.
        131 group: Group,
        /// The entries up to here were stored before this copy of the state. A power cut can tear the later ones.
        204 whole: u64,
    }
}
field!(State);

layout! {
    /// What a node remembers of the voters. It follows each copy of the state, with a checksum of its own.
    pub struct Memory: 43 {
        /// The generation that it is about.
        0 origin: u64,
        /// See `Report::resumed`.
        8 resumed: u64,
        /// The voters; 0 = none.
        16 ids: [u8; 3],
        /// The highest `Report::saves` of each.
        19 saves: [u8; 24],
    }
}
field!(Memory);

impl Memory {
    /// The highest count of saves that voter `id` has reported; 0 = none.
    pub fn saves_of(&self, id: u8) -> u64 {
        let at = self.ids.iter().position(|known| *known == id);
        at.and_then(|at| u64::get(&self.saves[8 * at..])).unwrap_or(0)
    }

    /// Takes the counts of the voters of `group` from recent `reports`.
    pub fn learn(&mut self, group: &Group, reports: &[Report]) {
        let old = if self.origin == group.origin { *self } else { Memory::default() };
        *self = Memory { origin: group.origin, ids: group.voters.ids, ..old };
        for (id, out) in self.ids.into_iter().zip(self.saves.as_chunks_mut::<8>().0) {
            let heard = reports.iter().find(|r| r.id == id && r.group.origin == group.origin);
            heard.map_or(0, |report| report.saves).max(old.saves_of(id)).put(out);
        }
    }
}

layout! {
    /// The beginning of a slot, after its checksum.
    pub struct SlotHead: 26 {
        0 index: u64,
        8 term: u64,
        /// Term of the entry before. It shows where the entries of a replaced log begin.
        16 previous: u64,
        24 len: u16,
    }
}

const _: () = assert!(CHECKSUM_BYTES + SlotHead::SIZE + ENTRY_BYTES_MAX <= SLOT_BYTES);

pub(super) const fn file_bytes(slots: u32) -> usize {
    2 * STATE_BYTES + slots as usize * SLOT_BYTES
}

fn slot_offset(slots: u32, index: u64) -> usize {
    file_bytes((index % u64::from(slots)) as u32)
}

/// Writes the checksum of the `len` bytes after it.
pub(super) fn seal(bytes: &mut [u8], len: usize) {
    checksum(&bytes[CHECKSUM_BYTES..][..len]).put(bytes);
}

/// The `len` bytes after a checksum, if it is theirs.
pub(super) fn unseal(bytes: &[u8], len: usize) -> Option<&[u8]> {
    let body = bytes.get(CHECKSUM_BYTES..CHECKSUM_BYTES + len)?;
    (u32::get(bytes)? == checksum(body)).then_some(body)
}

/// The content of a Raft file that an earlier process has left.
pub struct Survivor {
    /// Its newest valid state.
    pub state: State,
    pub(super) bytes: Vec<u8>,
    /// The point after each entry.
    points: Vec<Point>,
    /// The file lacks the beginning of the next day's Genesis.
    begins_within_genesis: bool,
    /// It is not the file that the process wrote, but a copy of it.
    pub(super) is_copy: bool,
}

impl Survivor {
    /// Reads the file at `path`; `None` if there is none, or if it has no valid state.
    pub(super) fn read(storage: &dyn Storage, path: &Path) -> io::Result<Option<Survivor>> {
        let found = match storage.read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            read => Survivor::of(read?),
        };
        let Some(found) = found else { return Ok(None) };
        let (count, birth) = (found.state.count, storage.birth(path)?);
        let noted = unseal(&found.bytes[BIRTH_AT[count as usize % 2]..], Birth::SIZE);
        let noted = noted.and_then(Birth::get).filter(|noted| noted.count == count);
        let is_copy =
            noted.is_some_and(|noted| noted.file != birth) && !planted::is(Bug::TrustsDisk);
        Ok(Some(Survivor { is_copy, ..found }))
    }

    /// A file with this state and these entries, without their bytes: enough for the decisions of `force`.
    pub fn without_bytes(state: State, points: Vec<Point>) -> Survivor {
        Survivor { state, bytes: Vec::new(), points, begins_within_genesis: false, is_copy: false }
    }

    fn of(bytes: Vec<u8>) -> Option<Survivor> {
        let copy = |at: usize| State::get(unseal(bytes.get(at..)?, State::SIZE)?);
        let copies = [0, STATE_BYTES].into_iter().filter_map(copy);
        let mut state = copies.filter(|s| s.magic == MAGIC).max_by_key(|s| s.count)?;
        if state.slots == 0 || bytes.len() < file_bytes(state.slots) {
            return None;
        }
        let (mut points, mut point) = (Vec::new(), state.base);
        let mut begins_within_genesis = false;
        while point.index < state.last {
            let slot = &bytes[slot_offset(state.slots, point.index + 1)..][..SLOT_BYTES];
            let head = SlotHead::get(&slot[CHECKSUM_BYTES..])?;
            let body = unseal(slot, SlotHead::SIZE + usize::from(head.len));
            let entry = body.and_then(|body| Entry::decode(&body[SlotHead::SIZE..]));
            let follows = head.index == point.index + 1 && head.previous == point.term;
            let Some(entry) = entry.filter(|_| follows) else { break };
            if entry.continues_genesis() {
                begins_within_genesis |= points.is_empty();
            } else if matches!(entry, Entry::Genesis(_)) && point.place == state.base.place {
                // A later leader has begun the day again.
                begins_within_genesis = false;
            }
            point = point.after(head.term, &entry, state.group.origin);
            points.push(point);
        }
        // A crash can cut only entries that were being written, or that a leader was replacing.
        if point.index < state.commit.min(state.whole) {
            return None;
        }
        (state.last, state.commit) = (point.index, state.commit.min(point.index));
        if point.term > state.term {
            (state.term, state.vote) = (point.term, 0);
        }
        Some(Survivor { state, bytes, points, begins_within_genesis, is_copy: false })
    }

    /// The newest group that the node knew.
    pub fn group(&self) -> Group {
        self.state.group
    }

    /// Empty in a file of 0.3.0.
    pub fn memory(&self) -> Memory {
        let at = self.state.count as usize % 2 * STATE_BYTES + MEMORY_AT;
        unseal(&self.bytes[at..], Memory::SIZE).and_then(Memory::get).unwrap_or_default()
    }

    /// The id of the file, if the node takes part in Raft with it.
    pub fn voting_id(&self) -> Option<u64> {
        (self.state.joined != 0).then_some(self.state.id)
    }

    /// How often the file was saved.
    pub fn saves(&self) -> u64 {
        self.state.count
    }

    /// The end of the log after the file's last entry.
    pub(super) fn end(&self) -> Place {
        self.points.last().unwrap_or(&self.state.base).place
    }

    /// The voters after the file's last entry, which need not be committed.
    pub fn last_voters(&self) -> Voters {
        self.points.last().unwrap_or(&self.state.base).voters
    }

    /// True if node `own`, whose command log ends at `place`, has every committed command: no entry was committed
    /// without it.
    pub fn has_everything(&self, own: u8, place: &Place) -> bool {
        let State { joined, base, commit, floor_term, floor_index, .. } = self.state;
        let last = self.points.last().unwrap_or(&base);
        let is_needed = |point: &Point| point.voters.has(own) && point.voters.count() <= 2;
        let mut since_commit =
            [&base].into_iter().chain(&self.points).filter(|p| p.index >= commit);
        let needs_next_day = self.begins_within_genesis && last.place.day > base.place.day;
        joined != 0
            && (last.term, last.index) >= (floor_term, floor_index)
            && place.has_commands_of(&base.place)
            && (!needs_next_day || place.day > base.place.day)
            && since_commit.all(is_needed)
    }
}

/// The entries from index `from` to the last one have this `term`. Raft asks for their term nine times for each entry.
#[derive(Clone, Copy)]
struct NewestTerm {
    from: u64,
    term: u64,
}

impl NewestTerm {
    const UNKNOWN: NewestTerm = NewestTerm { from: u64::MAX, term: 0 };
}

/// The open file.
pub(super) struct RaftFile {
    /// [`RaftFile::save`] stores it.
    pub state: State,
    /// It is stored with the state.
    pub memory: Memory,
    /// The last entry whose commands are in the log. After a start the entries are applied again.
    pub applied: Point,
    map: Mapping,
    file: Arc<dyn StorageFile>,
    /// Its `Storage::birth`, at level `disk`.
    birth: Option<u64>,
    /// Each save waits for the disk.
    pub syncs: bool,
    newest: NewestTerm,
}

impl RaftFile {
    /// Makes a file at `path` with the entries of `content`, or an empty one with the state `Err`. `syncs`: each save is
    /// synced. The file has its name only when it is complete.
    pub fn create(
        storage: &dyn Storage,
        path: &Path,
        content: Result<Survivor, State>,
        syncs: bool,
    ) -> io::Result<RaftFile> {
        let (dir, draft) = (path.parent().unwrap_or(path), path.with_extension("tmp"));
        let state = content.as_ref().map_or_else(|state| *state, |found| found.state);
        let bytes = file_bytes(state.slots);
        let whole = (bytes as u64).next_multiple_of(storage.file_system(dir)?.block_bytes);
        let file: Arc<dyn StorageFile> = storage.open(&draft, OpenMode::Secret)?.into();
        file.allocate(0, whole)?;
        let map = file.map(whole as usize, true)?;
        map.use_single_pages();
        map.touch(0, bytes)?;
        let state = State { magic: MAGIC, boot: storage.boot(), ..state };
        let memory = content.as_ref().map(Survivor::memory).unwrap_or_default();
        // A file in memory is copied to the disk at each stop, so it has no birth.
        let birth = syncs.then(|| storage.birth(&draft)).transpose()?;
        let (applied, newest) = (state.base, NewestTerm::UNKNOWN);
        let mut made = RaftFile { state, memory, applied, map, file, birth, syncs, newest };
        if let Ok(found) = content {
            made.bytes_mut()[..bytes].copy_from_slice(&found.bytes[..bytes]);
        }
        made.save()?;
        made.file.sync_all()?;
        storage.rename(&draft, path)?;
        storage.sync_dir(dir)?;
        Ok(made)
    }

    /// The file, and the number of its bytes that count.
    pub fn handle(&self) -> (Arc<dyn StorageFile>, usize) {
        (self.file.clone(), file_bytes(self.state.slots))
    }

    fn bytes(&self) -> &[u8] {
        // SAFETY: this value owns the mapping. No other mapping of the file exists: each process makes a new file.
        unsafe { std::slice::from_raw_parts(self.map.base(), self.map.len()) }
    }

    fn bytes_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `bytes`, and the mapping is writable.
        unsafe { std::slice::from_raw_parts_mut(self.map.base(), self.map.len()) }
    }

    /// Stores the state, and with it the entries that were appended. At level `disk` it waits for the disk.
    pub fn save(&mut self) -> io::Result<()> {
        self.state.count += 1;
        let (state, memory) = (self.state, self.memory);
        if let Some(file) = self.birth {
            let birth = &mut self.bytes_mut()[BIRTH_AT[state.count as usize % 2]..];
            Birth { file, count: state.count }.put(&mut birth[CHECKSUM_BYTES..]);
            seal(birth, Birth::SIZE);
        }
        // A process that is killed has made its stores in the order of its instructions.
        compiler_fence(Ordering::SeqCst);
        let copy = &mut self.bytes_mut()[state.count as usize % 2 * STATE_BYTES..];
        memory.put(&mut copy[MEMORY_AT + CHECKSUM_BYTES..]);
        seal(&mut copy[MEMORY_AT..], Memory::SIZE);
        state.put(&mut copy[CHECKSUM_BYTES..]);
        seal(copy, State::SIZE);
        compiler_fence(Ordering::SeqCst);
        self.state.whole = state.last;
        let syncs = self.syncs && !planted::is(Bug::ConfirmBeforeSync);
        if syncs { self.file.sync_data() } else { Ok(()) }
    }

    /// Forgets all entries: the log continues after `base`.
    pub fn restart_at(&mut self, base: Point) {
        (self.state.base, self.applied) = (base, base);
        self.newest = NewestTerm::UNKNOWN;
        (self.state.commit, self.state.last) = (base.index, base.index);
    }

    /// How many entries fit after the index `last`.
    pub fn room_after(&self, last: u64) -> u64 {
        (self.state.base.index + u64::from(self.state.slots)).saturating_sub(last)
    }

    /// Writes `entry`, and drops the entries from its index on.
    pub fn append(&mut self, entry: &eraftpb::Entry) {
        assert!(self.room_after(entry.index - 1) > 0, "room is checked before Raft gets an entry");
        assert!(
            entry.index > self.applied.index,
            "rule 1: an entry in the command log is never replaced"
        );
        let bytes = bytes_of(entry);
        let previous = self.term_of(entry.index - 1);
        let head =
            SlotHead { index: entry.index, term: entry.term, previous, len: bytes.len() as u16 };
        let at = slot_offset(self.state.slots, entry.index);
        let slot = &mut self.bytes_mut()[at..][..SLOT_BYTES];
        head.put(&mut slot[CHECKSUM_BYTES..]);
        slot[CHECKSUM_BYTES + SlotHead::SIZE..][..bytes.len()].copy_from_slice(bytes);
        seal(slot, SlotHead::SIZE + bytes.len());
        if entry.term != self.newest.term || entry.index < self.newest.from {
            self.newest = NewestTerm { from: entry.index, term: entry.term };
        }
        (self.state.last, self.state.whole) = (entry.index, self.state.whole.min(entry.index - 1));
    }

    /// Term and bytes of an entry in the ring.
    #[inline(always)]
    fn slot(&self, index: u64) -> (u64, &[u8]) {
        let slot = &self.bytes()[slot_offset(self.state.slots, index) + CHECKSUM_BYTES..];
        let head = SlotHead::get(slot).filter(|head| head.index == index);
        let head = head.expect("the ring has each entry between base and last");
        (head.term, &slot[SlotHead::SIZE..][..usize::from(head.len)])
    }

    #[inline]
    fn term_of(&self, index: u64) -> u64 {
        if index >= self.newest.from { self.newest.term } else { self.stored_term_of(index) }
    }

    #[inline(never)]
    fn stored_term_of(&self, index: u64) -> u64 {
        if index == self.state.base.index { self.state.base.term } else { self.slot(index).0 }
    }

    /// The entry after `point`, and the point after that entry.
    #[inline(always)]
    pub fn entry_after(&self, point: &Point) -> (Entry<'_>, Point) {
        let (term, bytes) = self.slot(point.index + 1);
        let entry = Entry::decode_head(bytes).expect("entries are checked when they arrive");
        (entry, point.after(term, &entry, self.state.group.origin))
    }

    /// Where the command log ends after the last entry. O(entries not applied).
    pub fn end(&self) -> Place {
        let mut point = self.applied;
        while point.index < self.state.last {
            point = self.entry_after(&point).1;
        }
        point.place
    }

    /// True if reports have named newer voters than its entries do. O(1), and O(entries not applied) during a change.
    pub fn lacks_change_of_voters(&self) -> bool {
        let (voters, mut point) = (self.state.group.voters, self.applied);
        while point.voters.index < voters.index && point.index < self.state.last {
            point = self.entry_after(&point).1;
        }
        voters.is_missing_after(point.voters)
    }

    /// True if the ring begins between two days, and a log that ends at `written` does not have the second.
    fn awaits_day(&self, written: &Place) -> bool {
        let base = self.state.base.place;
        !base.is_open() && written.day <= base.day
    }

    /// True if an entry of the ring opens a day, and is committed. O(entries not applied).
    fn opens_day(&self) -> bool {
        let (mut point, day) = (self.applied, self.state.base.place.day);
        while point.place.day == day && point.index < self.state.commit {
            point = self.entry_after(&point).1;
        }
        point.place.day != day
    }

    /// How many of a leader's `entries` the node may confirm, if its days' files end at `written`. Commands are of no use
    /// without their day's Genesis and the day before, so they wait until files and ring have both. O(1) within a day.
    pub fn confirmable(&self, entries: &[eraftpb::Entry], written: &Place) -> usize {
        let State { base, commit, .. } = &self.state;
        // A first entry that is not committed may yet be replaced by the rest of a Genesis.
        let has_genesis = || base.index < *commit && !self.entry_after(base).0.continues_genesis();
        if !self.awaits_day(written) || written.has_commands_of(&base.place) && has_genesis() {
            return entries.len();
        }
        let decoded = entries.iter().map(|entry| Entry::decode(bytes_of(entry)));
        decoded.take_while(|entry| !matches!(entry, Some(Entry::Commands(_)))).count()
    }

    /// Drops applied entries until a quarter of the ring is free; true if it dropped any. At level `disk` an entry stays
    /// until `archived` reaches it. At both levels the Genesis of a day that has begun stays until `archived` has that day.
    /// Save the file before the next append.
    pub fn compact(&mut self, archived: &Place) -> bool {
        let before = self.state.base.index;
        let mut opens_day = None;
        while self.room_after(self.state.last) < u64::from(self.state.slots / 4)
            && self.state.base.index < self.applied.index
        {
            let (entry, next) = self.entry_after(&self.state.base);
            let is_unwritten_genesis = matches!(entry, Entry::Genesis(_) | Entry::Open(_))
                && self.awaits_day(archived)
                && *opens_day.get_or_insert_with(|| self.opens_day());
            if is_unwritten_genesis || self.syncs && !archived.reaches(&next.place) {
                break;
            }
            self.state.base = next;
        }
        self.state.commit = self.state.commit.max(self.state.base.index);
        self.state.base.index > before
    }
}

impl raft::Storage for RaftFile {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let State { term, vote, commit, .. } = self.state;
        let hard_state = HardState { term, vote: vote.into(), commit, ..HardState::default() };
        Ok(RaftState { hard_state, conf_state: self.applied.conf_state() })
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> raft::Result<Vec<eraftpb::Entry>> {
        if low <= self.state.base.index {
            return Err(StorageError::Compacted.into());
        }
        let (max_size, mut size) = (max_size.into().unwrap_or(u64::MAX), 0);
        let entry = |index| {
            let (term, bytes) = self.slot(index);
            size += (super::message::EntryHead::SIZE + bytes.len()) as u64;
            (index == low || size <= max_size).then(|| to_raft(index, term, bytes))
        };
        Ok((low..high).map_while(entry).collect())
    }

    #[inline]
    fn term(&self, index: u64) -> raft::Result<u64> {
        match index {
            _ if index < self.state.base.index => Err(StorageError::Compacted.into()),
            _ if index > self.state.last => Err(StorageError::Unavailable.into()),
            _ => Ok(self.term_of(index)),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.state.base.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.state.last)
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(self.applied.snapshot())
    }
}
