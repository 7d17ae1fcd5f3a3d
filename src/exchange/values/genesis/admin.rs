//! The part of Genesis that concerns acts: room for what they add, and what they have left on earlier days.
//!
//! It stands behind the lists of Genesis, unless it and all that follows is empty. Layout: `acts.md`.

use super::codec::Reader;
use super::*;
use crate::act::record::Record;
use bytes::BufMut;

/// Acts of a day at most.
pub const ACTS_MAX: u16 = 50_000;
/// Deposits and withdrawals of earlier days whose ids a day still knows, at most.
pub const TRANSFERS_KEPT: usize = 10_000;
/// Price pages of a symbol on the day on which it is added, at most: its memory is taken before anybody knows its band.
pub const SPARE_PAGES_MAX: u32 = 64;

/// Places for what is added during the day.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Room {
    /// Symbols.
    pub symbols: u16,
    /// Accounts, and as many firms.
    pub accounts: u16,
    /// Sessions.
    pub sessions: u16,
    /// Acts of all kinds, at most [`ACTS_MAX`].
    pub acts: u16,
}

impl Room {
    /// As much of it as fits beside these [`Genesis::counts`].
    pub fn beside(self, [symbols, firms, accounts, sessions]: [usize; 4]) -> Room {
        let at_most = |spare: u16, free: usize| usize::from(spare).min(free) as u16;
        let free_firms = (usize::from(u16::MAX) - 1).saturating_sub(firms);
        let mut room = Room {
            symbols: at_most(self.symbols, SYMBOLS_MAX.saturating_sub(symbols)),
            accounts: at_most(self.accounts, ACCOUNTS_MAX.saturating_sub(accounts).min(free_firms)),
            sessions: at_most(self.sessions, SESSIONS_MAX.saturating_sub(sessions)),
            ..self
        };
        while (symbols + usize::from(room.symbols)) * (accounts + usize::from(room.accounts))
            > POSITIONS_MAX
        {
            match (room.symbols, room.accounts) {
                (0, 0) => break,
                (symbols, accounts) if symbols > accounts => room.symbols -= 1,
                _ => room.accounts -= 1,
            }
        }
        room
    }
}

/// What the configuration said about a session beyond its [`SessionSpec`]. It changes nothing in the exchange: the next
/// day sees by it which values somebody has edited.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionMarks {
    /// Messages per second.
    pub rate: u32,
    /// Messages at once.
    pub burst: u32,
    /// 32 bits of a SHA-256 over user and key; not 0. The key cannot be calculated from them.
    pub key: u32,
}

/// How the band of a symbol was made, so that an act can make another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Band {
    /// The symbol.
    pub locate: Locate,
    /// Distance from its [`Reference`], in 1/10,000 %.
    pub percent: u32,
    /// Lowest price of any band: the book begins here.
    pub price_min: Price,
    /// Highest price of any band.
    pub price_max: Price,
}

/// What a day begins with for the sake of acts: room for what they add, and what earlier ones have left.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Administration {
    /// Spare places.
    pub room: Room,
    /// By locate. The book of a symbol without one has the prices of its [`SymbolSpec`].
    pub bands: Vec<Band>,
    /// Deeds that apply from the start, in this order: what the configuration says beyond the other lists of Genesis, and
    /// acts of earlier days. They add nothing and move nothing.
    pub standing: Vec<Record>,
    /// `transfer_marks` of the newest transfers of earlier days, oldest first; at most [`TRANSFERS_KEPT`].
    pub transfers: Vec<[u64; 2]>,
    /// By slot, for the configured sessions; may be empty.
    pub sessions: Vec<SessionMarks>,
}

impl Genesis {
    /// Symbols, firms, accounts and sessions with which the day begins.
    pub fn counts(&self) -> [usize; 4] {
        [self.symbols.len(), self.firms.len(), self.accounts.len(), self.sessions.len()]
    }

    /// Symbols that the day may come to have.
    pub fn symbols_max(&self) -> usize {
        self.symbols.len() + usize::from(self.admin.room.symbols)
    }

    /// Firms that the day may come to have.
    pub fn firms_max(&self) -> usize {
        self.firms.len() + usize::from(self.admin.room.accounts)
    }

    /// Accounts that the day may come to have.
    pub fn accounts_max(&self) -> usize {
        self.accounts.len() + usize::from(self.admin.room.accounts)
    }

    /// Sessions that the day may come to have.
    pub fn sessions_max(&self) -> usize {
        self.sessions.len() + usize::from(self.admin.room.sessions)
    }
}

impl Administration {
    pub(super) fn encode(&self, w: &mut Vec<u8>) {
        let Room { symbols, accounts, sessions, acts } = self.room;
        [symbols, accounts, sessions, acts].into_iter().for_each(|count| w.put_u16_le(count));
        w.put_u16_le(self.bands.len() as u16);
        for band in &self.bands {
            w.put_u16_le(band.locate.0);
            w.put_u32_le(band.percent);
            w.put_u32_le(band.price_min.0);
            w.put_u32_le(band.price_max.0);
        }
        w.put_u32_le(self.standing.len() as u32);
        self.standing.iter().for_each(|record| w.put_slice(&record.bytes()));
        w.put_u16_le(self.transfers.len() as u16);
        self.transfers.as_flattened().iter().for_each(|&mark| w.put_u64_le(mark));
        w.put_u16_le(self.sessions.len() as u16);
        let marks = self.sessions.iter().flat_map(|marks| [marks.rate, marks.burst, marks.key]);
        marks.for_each(|mark| w.put_u32_le(mark));
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Result<Administration, GenesisError> {
        let room =
            Room { symbols: r.u16()?, accounts: r.u16()?, sessions: r.u16()?, acts: r.u16()? };
        let mut admin = Administration { room, ..Administration::default() };
        for _ in 0..r.u16()? {
            let (locate, percent) = (Locate(r.u16()?), r.u32()?);
            let (price_min, price_max) = (Price(r.u32()?), Price(r.u32()?));
            admin.bands.push(Band { locate, percent, price_min, price_max });
        }
        for _ in 0..r.u32()? {
            let record = Record::read(&r.take()?).filter(Record::can_last);
            admin.standing.push(record.ok_or(GenesisError::Inconsistent("an unknown deed"))?);
        }
        for _ in 0..r.u16()? {
            admin.transfers.push([r.u64()?, r.u64()?]);
        }
        for _ in 0..r.u16()? {
            admin.sessions.push(SessionMarks { rate: r.u32()?, burst: r.u32()?, key: r.u32()? });
        }
        Ok(admin)
    }
}
