//! The journal: the records of a day's acts, the requests that wait, the ids that are used, and who is revoked.
//!
//! The exchange keeps one. A reader of the event log has the same one, if it pushes what a [`Recorder`] gives it, and
//! passes on each Looked. Nothing
//! allocates after [`Journal::of`]. Must not know what a deed does.

use super::deeds::*;
use super::record::{Outcome, Record};
use crate::event::{EventBody, Looked};
use crate::genesis::Genesis;
use crate::names::Names;
use crate::rules::Rules;
use crate::state_hash::fold;
use rialto_base::types::*;

/// Requests that wait at most.
pub const WAITING_MAX: usize = 256;

/// Acts that the risk officers of one firm may have, however small the journal is.
const MEMBER_SHARE_MIN: usize = 32;

fn member_key(member: FirmName) -> u64 {
    u32::from_le_bytes(member.0).into()
}

impl Deed {
    /// Sums over the id of a deposit or a withdrawal, and over the whole deed; `None` for other deeds. Genesis has these
    /// of earlier days.
    pub fn transfer_marks(&self) -> Option<[u64; 2]> {
        Some([fold(&transfer_id(self)?.0), fold(&self.pack().0)])
    }
}

fn transfer_id(deed: &Deed) -> Option<&TransferId> {
    let (Deed::Deposit { id, .. } | Deed::Withdraw { id, .. }) = deed else { return None };
    Some(id)
}

/// The acts of one day.
pub struct Journal {
    records: Vec<Record>,
    /// `acts_max`.
    room: usize,
    /// With the reserve.
    places: usize,
    seed: u64,
    /// Operator and id -> index of the record.
    ids: Names,
    /// A firm whose risk officers have acted -> index in `of_members`, which counts their records.
    members: Names,
    of_members: Vec<usize>,
    /// Indexes of the requests that nobody has decided, oldest first.
    waiting: Vec<u16>,
    /// Sum over a transfer's id -> index in `transfers`.
    transfer_ids: Names,
    /// Sum over the deed, and number of the act; 0 for an earlier day.
    transfers: Vec<(u64, Seq)>,
    /// Index of the last `BustRange` that took effect.
    range: Option<u16>,
    /// The last match of that range that the exchange has gathered; 0 = none.
    gathered: MatchNumber,
    /// The people whom this day or an earlier one has revoked, oldest first.
    revoked: Vec<Operator>,
}

impl Journal {
    /// The records that a journal with `acts_max` can have. Its reserve has two for each symbol and firm, and for the market.
    pub fn places(acts_max: u16, symbols_and_firms: usize) -> usize {
        let reserve = if acts_max > 0 { 2 * (symbols_and_firms + 1) } else { 0 };
        (usize::from(acts_max) + reserve).min(u16::MAX.into())
    }

    /// The empty journal of a day. Allocates room for all its acts.
    pub fn of(genesis: &Genesis) -> Journal {
        let (room, earlier) = (usize::from(genesis.admin.room.acts), &genesis.admin.transfers);
        let places = match genesis.rules().is_ok_and(Rules::reserves_stops) {
            true => Journal::places(
                genesis.admin.room.acts,
                genesis.symbols_max() + genesis.firms_max(),
            ),
            false => room,
        };
        let mut revoked = Vec::from_iter(genesis.admin.standing.iter().filter_map(Record::revoked));
        revoked.reserve_exact(room);
        let mut journal = Journal {
            records: Vec::with_capacity(places),
            room,
            places,
            seed: genesis.hash_seed,
            ids: Names::new(places, genesis.hash_seed),
            members: Names::new(room, genesis.hash_seed),
            of_members: Vec::with_capacity(room),
            waiting: Vec::with_capacity(WAITING_MAX),
            transfer_ids: Names::new(room + earlier.len(), genesis.hash_seed),
            transfers: Vec::with_capacity(room + earlier.len()),
            range: None,
            gathered: MatchNumber(0),
            revoked,
        };
        earlier.iter().for_each(|&marks| journal.note_transfer(marks, Seq(0)));
        journal
    }

    /// With the day's seed, which members do not know: nobody can choose an id that stands for another one's act.
    fn id_key(&self, by: Operator, id: u64) -> u64 {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&self.seed.to_le_bytes());
        bytes[8..24].copy_from_slice(&by.0);
        bytes[24..].copy_from_slice(&id.to_le_bytes());
        fold(&bytes)
    }

    /// All records, oldest first. Those that [`Record::is_done`] are the changes of the day, in their order.
    pub fn records(&self) -> &[Record] {
        &self.records
    }

    /// The record of the act with this id. O(1).
    pub fn by_id(&self, by: Operator, id: u64) -> Option<&Record> {
        self.ids.get(self.id_key(by, id)).map(|at| &self.records[usize::from(at)])
    }

    /// The requests that can be approved at `now`, oldest first.
    pub fn waiting(&self, now: Nanos) -> impl Iterator<Item = &Record> {
        let all = self.waiting.iter().map(|&at| &self.records[usize::from(at)]);
        all.filter(move |request| now < request.acted.lapses)
    }

    /// True when an act of this day or an earlier one has revoked this person. O(revoked people).
    pub fn is_revoked(&self, operator: Operator) -> bool {
        self.revoked.contains(&operator)
    }

    /// For a transfer whose id is used: whether that was the same deed, and the number of its act. O(1).
    pub fn earlier_transfer(&self, deed: &Deed) -> Option<(bool, Seq)> {
        let [id, whole] = deed.transfer_marks()?;
        let (earlier, number) = self.transfers[usize::from(self.transfer_ids.get(id)?)];
        Some((earlier == whole, number))
    }

    /// True when a request that waits at `now` is a transfer with the id of `deed`. O([`WAITING_MAX`]).
    pub fn awaits_id(&self, deed: &Deed, now: Nanos) -> bool {
        let id = transfer_id(deed);
        id.is_some() && self.waiting(now).any(|request| transfer_id(&request.deed) == id)
    }

    /// True when one more act fits; `member` as in the act. Each firm has a share, and the last places are kept for what
    /// stops trading and what lets it go on. O(1).
    pub fn has_room(&self, member: FirmName, deed: &Deed) -> bool {
        let is_below = |sixteenths| self.records.len() < self.room * sixteenths / 16;
        if member.is_blank() {
            use Deed::*;
            let is_remedy =
                matches!(deed, Resume { .. } | Unblock { .. } | Uncross { .. } | Revoke { .. });
            return is_below(if is_remedy { 16 } else { 14 + usize::from(deed.stops()) });
        }
        let used =
            self.members.get(member_key(member)).map_or(0, |at| self.of_members[usize::from(at)]);
        let share = (self.room / 16).max(MEMBER_SHARE_MIN);
        match deed.stops() {
            true => is_below(14) && used < share,
            false => is_below(12) && used < share * 3 / 4,
        }
    }

    /// True when the reserve has a place for an act that `stops` something, or else lets it go on. The latter gets only the first
    /// half, so the second half can stop everything once. O(1).
    pub fn has_reserve(&self, stops: bool) -> bool {
        let end = if stops { self.places } else { self.room.midpoint(self.places) };
        self.room < self.places && self.records.len() < end
    }

    /// Adds a record, except one that found the journal full. O([`WAITING_MAX`]).
    pub fn push(&mut self, record: Record) {
        let Record { acted, deed, .. } = record;
        let outcome = acted.outcome();
        let unrecorded = outcome == Outcome::Refused(Refusal::JournalFull);
        let at = self.records.len() as u16;
        if unrecorded
            || self.records.len() == self.places
            || !self.ids.insert(self.id_key(acted.by, acted.id), at)
        {
            return;
        }
        let member = member_key(acted.member);
        if self.members.insert(member, self.of_members.len() as u16) {
            self.of_members.push(0);
        }
        self.of_members[usize::from(self.members.get(member).expect("it was inserted"))] += 1;
        let (records, revoked) = (&self.records, record.revoked());
        self.revoked.extend(revoked);
        self.waiting.retain(|&at| {
            let request = &records[usize::from(at)].acted;
            let decided = request.number == acted.request && outcome != Outcome::Repeated;
            !decided && acted.time < request.lapses && Some(request.by) != revoked
        });
        match (outcome, deed.transfer_marks()) {
            (Outcome::Requested, _) => self.waiting.push(at),
            (Outcome::Done, Some(marks)) => self.note_transfer(marks, acted.number),
            (Outcome::Done, None) if matches!(deed, Deed::BustRange { .. }) => {
                (self.range, self.gathered) = (Some(at), MatchNumber(0));
            }
            _ => {}
        }
        self.records.push(record);
    }

    /// The `BustRange` that is under way: the number of its act, and its fields. O(1).
    pub fn range_under_way(&self) -> Option<(Seq, MatchRange, Standing)> {
        let Record { acted, deed, .. } = self.records[usize::from(self.range?)];
        let Deed::BustRange { range, standing } = deed else { return None };
        range.is_under_way().then_some((acted.number, range, standing))
    }

    /// The last match that the exchange has taken for the range that is under way. The next `BustPart` has its number as id. O(1).
    pub fn gathered(&self) -> MatchNumber {
        let through = self.range_under_way().map_or(0, |(_, range, _)| range.through.0);
        MatchNumber(self.gathered.0.max(through))
    }

    /// Notes that the exchange has gathered this match of the range that is under way. It says so with a Proposed of the `BustPart`.
    pub fn gather(&mut self, number: MatchNumber) {
        self.gathered = number;
    }

    /// Notes the answer to a `BustPart` in the record of its range. Any other Looked changes nothing. O(1).
    pub fn follow_part(&mut self, looked: &Looked) {
        let record = self
            .range
            .filter(|_| looked.by.is_blank())
            .map(|at| &mut self.records[usize::from(at)]);
        if let Some(Record { deed: Deed::BustRange { range, .. }, .. }) = record
            && range.is_under_way()
        {
            range.advance(MatchNumber(looked.id), looked.refusal);
        }
    }

    fn note_transfer(&mut self, [id, whole]: [u64; 2], number: Seq) {
        if self.transfer_ids.insert(id, self.transfers.len() as u16) {
            self.transfers.push((whole, number));
        }
    }
}

impl Record {
    /// The person whom this act has revoked.
    pub fn revoked(&self) -> Option<Operator> {
        let Deed::Revoke { operator } = self.deed else { return None };
        self.is_done().then_some(operator)
    }

    /// For a bust: the last match before its own that stood then, and its price. Zeros where that is not known: a range by price
    /// may have left matches between its own.
    pub fn left_standing(&self) -> (MatchNumber, Price) {
        match self.deed {
            Deed::Bust { number, standing, .. } => standing.of(number),
            Deed::BustRange { range, standing } if range.below.0 == 0 && range.above.0 == 0 => {
                standing.of(range.first)
            }
            _ => Default::default(),
        }
    }

    /// True when this act has taken back the match of `symbol` with this number and price.
    pub fn has_busted(&self, symbol: Symbol, (number, price): (MatchNumber, Price)) -> bool {
        self.is_done()
            && match self.deed {
                Deed::Bust { number: busted, .. } => busted == number,
                Deed::BustRange { range, .. } => {
                    range.symbol == symbol
                        && (range.first.0..=range.through.0).contains(&number.0)
                        && range.has_price(price)
                }
                _ => false,
            }
    }
}

/// Puts the events of an act together again. It holds nothing between two commands.
#[derive(Default)]
pub struct Recorder {
    why: Why,
    parts: usize,
    deed: Option<Deed>,
}

impl Recorder {
    /// Takes the next event, of any kind; the record when it is complete.
    pub fn take(&mut self, event: &EventBody) -> Option<Record> {
        match event {
            EventBody::ActReason(part) => {
                *self.why.0.get_mut(self.parts)? = part.text;
                self.parts += 1;
            }
            EventBody::Proposed(m) => self.deed = m.deed.open(),
            EventBody::Enacted(m) => self.deed = m.deed.open(),
            EventBody::Acted(acted) => {
                let Recorder { why, deed, .. } = std::mem::take(self);
                return Some(Record { acted: *acted, deed: deed?, why });
            }
            _ => {}
        }
        None
    }
}
