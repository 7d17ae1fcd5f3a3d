//! The symbols that trade only in auctions, and the times of those auctions on one day.

use super::GenesisError;
use super::codec::Reader;
use bytes::BufMut;
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// The first byte of this part of Genesis.
const MARK: u8 = 0xF7;

/// The timetable of each symbol that has one. The default has none. From core version 6 on.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Timetables(BTreeMap<Locate, Vec<Nanos>>);

impl Timetables {
    /// Auctions of one symbol on one day at most: one every five minutes.
    pub const AUCTIONS_MAX: usize = 288;

    /// Gives a symbol auctions at these times, in any order. A time that comes twice counts once. Without any, the symbol
    /// trades continuously.
    pub fn set(&mut self, locate: Locate, times: impl IntoIterator<Item = Nanos>) {
        match Vec::from_iter(BTreeSet::from_iter(times)) {
            times if times.is_empty() => self.0.remove(&locate),
            times => self.0.insert(locate, times),
        };
    }

    /// The times of a symbol's auctions, rising. Empty for one that trades continuously. O(log symbols with a timetable).
    pub fn of(&self, locate: Locate) -> &[Nanos] {
        self.0.get(&locate).map_or(&[], Vec::as_slice)
    }

    /// Each symbol that has a timetable, with its times, by locate.
    pub fn all(&self) -> impl Iterator<Item = (Locate, &[Nanos])> {
        self.0.iter().map(|(&locate, times)| (locate, times.as_slice()))
    }

    /// True when every symbol trades continuously.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// With `midnight` in the place of each earlier time. A trial day that begins again after midnight counts its times from
    /// that midnight, and earlier auctions are over in any case.
    pub fn not_before(&self, midnight: Nanos) -> Timetables {
        let mut moved = Timetables::default();
        for (locate, times) in self.all() {
            moved.set(locate, times.iter().map(|time| midnight.max(*time)));
        }
        moved
    }

    /// Whether they fit a day with these values.
    pub(crate) fn check(&self, genesis: &super::Genesis) -> Result<(), GenesisError> {
        let day = genesis.midnight..Nanos(1 << 62);
        for (locate, times) in self.all() {
            let fault = match () {
                _ if genesis.core_version < 6 => "a timetable before core version 6",
                _ if genesis.trading.auctions.is_none() => "a timetable in a day without auctions",
                _ if !(1..=genesis.symbols.len()).contains(&locate.0.into()) => {
                    "the timetable of an unknown symbol"
                }
                _ if times.len() > Timetables::AUCTIONS_MAX => "more than 288 auctions of a symbol",
                _ if !times.iter().all(|time| day.contains(time)) => "an auction outside its day",
                _ => continue,
            };
            return Err(GenesisError::Inconsistent(fault));
        }
        Ok(())
    }

    /// Without any, the part is left out.
    pub(super) fn encode(&self, w: &mut Vec<u8>) {
        if self.is_empty() {
            return;
        }
        w.put_u8(MARK);
        w.put_u16_le(self.0.len() as u16);
        for (locate, times) in self.all() {
            w.put_u16_le(locate.0);
            w.put_u16_le(times.len() as u16);
            times.iter().for_each(|time| w.put_u64_le(time.0));
        }
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Result<Timetables, GenesisError> {
        let mut timetables = Timetables::default();
        let symbols = if r.take_mark(MARK) { r.u16()? } else { 0 };
        for _ in 0..symbols {
            let locate = r.field()?;
            timetables
                .set(locate, (0..r.u16()?).map(|_| r.field()).collect::<Result<Vec<_>, _>>()?);
        }
        Ok(timetables)
    }
}
