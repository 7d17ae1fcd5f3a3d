//! Genesis as bytes, in the layout of its core version. Layout: `exchange.md`, Genesis.
//!
//! Each version has added parts at the end, and an empty part is left out where a reader can tell that it is missing. Must not
//! know records.

use super::*;
use bytes::{Buf, BufMut, TryGetError};
use std::ops::Range;

/// Bytes before the values of a Genesis from core version 2 on: version 2, length of all of it 4, release
/// that wrote it 10. Every later release begins with them, so that an older one can name it.
pub(super) const PREFIX_BYTES: usize = 16;
/// Where the prefix has the length.
const LENGTH: Range<usize> = 2..6;

/// The first byte of [`Genesis::binding_prevention`]. It follows the register.
const BINDING_MARK: u8 = 0xFD;
/// The byte of a day with fair use. It follows that list.
const FAIR_USE_MARK: u8 = 0xFC;
/// The first byte of [`Genesis::prevention_by_account`]. It follows that byte, and the timetables follow it.
const BY_ACCOUNT_MARK: u8 = 0xF8;

impl Genesis {
    /// Bytes for the log, with the name of this release. Only values that pass [`Genesis::check`] can be read again.
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Vec::new();
        w.put_u16_le(self.core_version);
        if self.core_version == 1 {
            self.put_market(&mut w);
            return w;
        }
        w.put_bytes(0, LENGTH.len());
        w.put_slice(&Alpha::<10>::new(env!("CARGO_PKG_VERSION")).unwrap_or_default().0);
        self.put_market(&mut w);
        self.put_prices_and_openings(&mut w);
        self.put_optional_parts(&mut w);
        let length = w.len() as u32; // 60,000 accounts with 10,000 positions are 6 GB: refused before
        w[LENGTH].copy_from_slice(&length.to_le_bytes());
        w
    }

    /// Reads the bytes and checks that the values fit each other.
    pub fn decode(bytes: &[u8]) -> Result<Genesis, GenesisError> {
        let mut r = Reader(bytes);
        let core_version = r.u16()?;
        if core_version > 1 {
            let length = r.u32()?;
            let release = Alpha(r.take()?);
            if core_version > CORE_VERSION {
                return Err(GenesisError::Newer { version: core_version, release });
            }
            if length as usize != bytes.len() {
                return Err(GenesisError::Length);
            }
        }
        let mut genesis = Genesis { core_version, ..Genesis::empty() };
        genesis.take_market(&mut r)?;
        if core_version > 1 {
            genesis.take_prices_and_openings(&mut r)?;
        }
        if core_version > 2 {
            genesis.take_optional_parts(&mut r)?;
        }
        if r.0.has_remaining() {
            return Err(GenesisError::Length);
        }
        genesis.check()?;
        Ok(genesis)
    }

    /// What every version has.
    fn put_market(&self, w: &mut Vec<u8>) {
        w.put_u16_le(self.day_of_year);
        w.put_u64_le(self.midnight.0);
        w.put_u64_le(self.hash_seed);
        w.put_slice(&[self.incarnation]);
        w.put_slice(&self.feed_name.0);
        w.put_u32_le(self.capacities.orders_max);
        w.put_u32_le(self.capacities.price_pages_max);
        w.put_u16_le(self.symbols.len() as u16);
        for s in &self.symbols {
            w.put_slice(&s.symbol.0);
            w.put_u32_le(s.tick);
            w.put_u32_le(s.lot);
            w.put_u32_le(s.price_min.0);
            w.put_u32_le(s.price_max.0);
            w.put_u32_le(s.protection);
        }
        w.put_u16_le(self.firms.len() as u16);
        for f in &self.firms {
            w.put_slice(&f.0);
        }
        w.put_u16_le(self.accounts.len() as u16);
        for a in &self.accounts {
            w.put_slice(&a.name.0);
            w.put_u16_le(a.firm);
            w.put_u64_le(a.cash.0);
            w.put_u32_le(a.limits.order_quantity_max);
            w.put_u64_le(a.limits.order_notional_max.0);
            w.put_u64_le(a.limits.day_shares_max);
            w.put_u16_le(a.positions.len() as u16);
            for &(locate, shares) in &a.positions {
                w.put_u16_le(locate.0);
                w.put_u64_le(shares);
            }
        }
        w.put_u16_le(self.sessions.len() as u16);
        for s in &self.sessions {
            w.put_slice(&s.user.0);
            w.put_u16_le(s.firm);
            w.put_u16_le(s.default_account.0);
        }
    }

    fn take_market(&mut self, r: &mut Reader<'_>) -> Result<(), GenesisError> {
        self.day_of_year = r.u16()?;
        self.midnight = Nanos(r.u64()?);
        self.hash_seed = r.u64()?;
        self.incarnation = r.take::<1>()?[0];
        self.feed_name = Alpha(r.take()?);
        self.capacities = Capacities { orders_max: r.u32()?, price_pages_max: r.u32()? };
        for _ in 0..r.u16()? {
            self.symbols.push(SymbolSpec {
                symbol: Alpha(r.take()?),
                tick: r.u32()?,
                lot: r.u32()?,
                price_min: Price(r.u32()?),
                price_max: Price(r.u32()?),
                protection: r.u32()?,
            });
        }
        for _ in 0..r.u16()? {
            self.firms.push(Alpha(r.take()?));
        }
        for _ in 0..r.u16()? {
            let name = Alpha(r.take()?);
            let firm = r.u16()?;
            let cash = Notional(r.u64()?);
            let limits = Limits {
                order_quantity_max: r.u32()?,
                order_notional_max: Notional(r.u64()?),
                day_shares_max: r.u64()?,
            };
            let mut positions = Vec::new();
            for _ in 0..r.u16()? {
                positions.push((Locate(r.u16()?), r.u64()?));
            }
            self.accounts.push(AccountSpec { name, firm, cash, limits, positions });
        }
        for _ in 0..r.u16()? {
            self.sessions.push(SessionSpec {
                user: Alpha(r.take()?),
                firm: r.u16()?,
                default_account: AccountSlot(r.u16()?),
            });
        }
        Ok(())
    }

    /// What every day has from core version 2 on.
    fn put_prices_and_openings(&self, w: &mut Vec<u8>) {
        w.put_u32_le(self.tick_ranges.len() as u32);
        for range in &self.tick_ranges {
            w.put_u16_le(range.locate.0);
            w.put_u32_le(range.from.0);
            w.put_u32_le(range.tick);
        }
        w.put_u16_le(self.references.len() as u16);
        for reference in &self.references {
            w.put_u16_le(reference.locate.0);
            w.put_u32_le(reference.price.0);
            w.put_u32_le(reference.configured.0);
        }
        w.put_u16_le(self.openings.len() as u16);
        for opening in &self.openings {
            w.put_u64_le(opening.cash.0);
            w.put_u32_le(opening.shares);
        }
    }

    fn take_prices_and_openings(&mut self, r: &mut Reader<'_>) -> Result<(), GenesisError> {
        for _ in 0..r.u32()? {
            let (locate, from) = (Locate(r.u16()?), Price(r.u32()?));
            self.tick_ranges.push(TickRange { locate, from, tick: r.u32()? });
        }
        for _ in 0..r.u16()? {
            let (locate, price) = (Locate(r.u16()?), Price(r.u32()?));
            self.references.push(Reference { locate, price, configured: Price(r.u32()?) });
        }
        for _ in 0..r.u16()? {
            self.openings.push(Opening { cash: Notional(r.u64()?), shares: r.u32()? });
        }
        Ok(())
    }

    /// What a day may have from core version 3 on. `admin` and `trading` begin with no mark, so they are written whenever
    /// something follows them.
    fn put_optional_parts(&self, w: &mut Vec<u8>) {
        let mut rest = Vec::new();
        if self.has_identities() {
            self.identities.encode(&mut rest);
        }
        self.register.encode(&mut rest);
        put_firms(&mut rest, BINDING_MARK, &self.binding_prevention);
        if self.has_fair_use {
            rest.put_u8(FAIR_USE_MARK);
        }
        put_firms(&mut rest, BY_ACCOUNT_MARK, &self.prevention_by_account);
        self.timetables.encode(&mut rest);
        if let Some(link) = self.link {
            rest.put_slice(&link.day.0);
            rest.put_slice(&link.digest);
        }
        if self.seal_format != SealFormat::One {
            rest.put_u8(self.seal_format as u8);
        }

        let has_trading = self.trading.any() || !rest.is_empty();
        if has_trading || self.admin != Administration::default() {
            self.admin.encode(w);
        }
        if has_trading {
            self.trading.encode(w, self.core_version);
        }
        w.put_slice(&rest);
    }

    fn take_optional_parts(&mut self, r: &mut Reader<'_>) -> Result<(), GenesisError> {
        let core_version = self.core_version;
        if r.0.has_remaining() {
            self.admin = Administration::decode(r)?;
        }
        if r.0.has_remaining() {
            self.trading = Trading::decode(r, core_version)?;
        }
        if self.has_identities() {
            self.identities = Identities::decode(&mut r.0).ok_or(GenesisError::Length)?;
        }
        if core_version > 3 {
            self.register = Register::decode(r, core_version)?;
        }
        if core_version > 4 {
            self.binding_prevention = r.firms(BINDING_MARK)?;
        }
        if core_version > 5 {
            self.has_fair_use = r.take_mark(FAIR_USE_MARK);
            self.prevention_by_account = r.firms(BY_ACCOUNT_MARK)?;
            self.timetables = Timetables::decode(r)?;
        }
        if r.0.has_remaining() {
            self.link = Some(Link { day: Alpha(r.take()?), digest: r.take()? });
        }
        if core_version > 4 && r.0.has_remaining() {
            if !r.take_mark(SealFormat::Two as u8) {
                return Err(GenesisError::Inconsistent("a format of the seal that does not exist"));
            }
            self.seal_format = SealFormat::Two;
        }
        Ok(())
    }

    /// True when its bytes have a list of identities.
    pub(crate) fn has_identities(&self) -> bool {
        self.core_version > 3 && !self.trading.lasting.carried.is_empty()
    }
}

/// Writes a list of firms' indexes behind its mark. An empty one is left out.
fn put_firms(w: &mut Vec<u8>, mark: u8, firms: &[u16]) {
    if !firms.is_empty() {
        w.put_u8(mark);
        w.put_u16_le(firms.len() as u16);
        firms.iter().for_each(|&firm| w.put_u16_le(firm));
    }
}

/// Core version of a day and, from version 2 on, the release that began it, by the payload of the day's first record.
/// Also for days of later releases, which this one cannot read.
pub fn begun_by(payload: &[u8]) -> Option<(u16, Option<Alpha<10>>)> {
    let mut r = Reader(payload);
    let core_version = r.u16().ok()?;
    if core_version < 2 {
        return Some((core_version, None));
    }
    r.u32().ok()?;
    Some((core_version, Some(Alpha(r.take().ok()?))))
}

/// The bytes that are not read yet.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl Reader<'_> {
    pub(super) fn take<const N: usize>(&mut self) -> Result<[u8; N], GenesisError> {
        let mut bytes = [0; N];
        self.0.try_copy_to_slice(&mut bytes)?;
        Ok(bytes)
    }
    pub(super) fn field<T: crate::layout::Field>(&mut self) -> Result<T, GenesisError> {
        let (bytes, rest) = self.0.split_at_checked(T::SIZE).ok_or(GenesisError::Length)?;
        self.0 = rest;
        T::get(bytes).ok_or(GenesisError::Inconsistent("a value that does not exist"))
    }
    /// Takes the next byte if it is `mark`.
    pub(super) fn take_mark(&mut self, mark: u8) -> bool {
        self.0.strip_prefix(&[mark]).map(|rest| self.0 = rest).is_some()
    }
    /// What [`put_firms`] has written with this mark.
    fn firms(&mut self, mark: u8) -> Result<Vec<u16>, GenesisError> {
        let count = if self.take_mark(mark) { self.u16()? } else { 0 };
        (0..count).map(|_| self.u16()).collect()
    }
    pub(super) fn u16(&mut self) -> Result<u16, GenesisError> {
        Ok(self.0.try_get_u16_le()?)
    }
    pub(super) fn u32(&mut self) -> Result<u32, GenesisError> {
        Ok(self.0.try_get_u32_le()?)
    }
    pub(super) fn u64(&mut self) -> Result<u64, GenesisError> {
        Ok(self.0.try_get_u64_le()?)
    }
}

impl From<TryGetError> for GenesisError {
    fn from(_: TryGetError) -> GenesisError {
        GenesisError::Length
    }
}
