//! Genesis as bytes: the payloads of the day's first records.
//!
//! Consumes the values or the bytes of a day; produces the other. The bytes of a day are kept as they are
//! ([`StoredGenesis`]): a later release would write others. Layout: `exchange.md`, Genesis.

use super::*;
use crate::orders::identity::Identities;
use bytes::{Buf, BufMut, TryGetError};
use std::sync::Arc;

/// Bytes before the values of a Genesis from core version 2 on: version 2, length of all of it 4, release
/// that wrote it 10. Every later release begins with them, so that an older one can name it.
const PREFIX_BYTES: usize = 16;

/// The first byte of the list of firms whose prevention is binding. It follows the register and the history, whose marks are higher.
const BINDING_MARK: u8 = 0xFD;
/// The byte of a day with fair use. It follows that list.
const FAIR_USE_MARK: u8 = 0xFC;
/// The first byte of the list of firms whose prevention holds by account. It follows that byte, and the timetables follow it.
const BY_ACCOUNT_MARK: u8 = 0xF8;

/// The day before, in the audit chain (`docs/audit.md`). `apply` does not read it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Link {
    /// Name of that day's directory; blank if there was none.
    pub day: Alpha<12>,
    /// The digest of its seal; zeros if it had none.
    pub digest: [u8; 32],
}

impl Link {
    /// Of a venue's first day.
    pub const NONE: Link = Link { day: Alpha::BLANK, digest: [0; 32] };

    /// True if the day before had a seal.
    pub fn is_sealed(&self) -> bool {
        self.digest != [0; 32]
    }
}

/// The format of a day's seal (`docs/audit.md`). Genesis has it, so that all nodes of a cluster sign the same statement.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum SealFormat {
    /// One hash for each command.
    #[default]
    One = 1,
    /// One hash for each piece of many commands. From core version 5 on.
    Two = 2,
}

impl Genesis {
    /// Bytes for the log, as this release writes them. Those of a stored day are kept, not made again.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_with(&Annex::default())
    }

    /// True when its bytes have a list of identities.
    fn has_identities(core_version: u16, trading: &Trading) -> bool {
        core_version > 3 && !trading.lasting.carried.is_empty()
    }

    fn encode_with(&self, annex: &Annex) -> Vec<u8> {
        let Annex {
            identities,
            register,
            binding,
            has_fair_use,
            by_account,
            timetables,
            link,
            seal,
        } = annex;
        let mut w = Vec::new();
        w.put_u16_le(self.core_version);
        let long = self.core_version > 1;
        if long {
            w.put_u32_le(0); // length, below
            w.put_slice(&Alpha::<10>::new(env!("CARGO_PKG_VERSION")).unwrap_or_default().0);
        }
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
        if long {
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
            let has_register = **register != Register::default();
            let has_marks =
                has_register || !binding.is_empty() || *has_fair_use || !by_account.is_empty();
            let has_trading = self.trading.any() || has_marks || link.is_some();
            if has_trading || self.admin != Administration::default() {
                self.admin.encode(&mut w);
            }
            if has_trading {
                self.trading.encode(&mut w, self.core_version);
            }
            if Genesis::has_identities(self.core_version, &self.trading) {
                identities.encode(&mut w);
            }
            if has_register {
                register.encode(&mut w);
            }
            put_firms(&mut w, BINDING_MARK, binding);
            if *has_fair_use {
                w.put_u8(FAIR_USE_MARK);
            }
            put_firms(&mut w, BY_ACCOUNT_MARK, by_account);
            if !timetables.is_empty() {
                timetables.encode(&mut w);
            }
            if let Some(link) = link {
                w.put_slice(&link.day.0);
                w.put_slice(&link.digest);
            }
            if *seal != SealFormat::One {
                w.put_u8(*seal as u8);
            }
            let length = w.len() as u32; // 60,000 accounts with 10,000 positions are 6 GB: refused before
            w[2..6].copy_from_slice(&length.to_le_bytes());
        }
        w
    }

    /// Reads the bytes and checks that the values fit each other.
    pub fn decode(bytes: &[u8]) -> Result<Genesis, GenesisError> {
        Ok(Genesis::decode_all(bytes)?.0)
    }

    fn decode_all(bytes: &[u8]) -> Result<(Genesis, Annex), GenesisError> {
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
        let day_of_year = r.u16()?;
        let midnight = Nanos(r.u64()?);
        let hash_seed = r.u64()?;
        let incarnation = r.take::<1>()?[0];
        let feed_name = Alpha(r.take()?);
        let capacities = Capacities { orders_max: r.u32()?, price_pages_max: r.u32()? };
        let mut symbols = Vec::new();
        for _ in 0..r.u16()? {
            symbols.push(SymbolSpec {
                symbol: Alpha(r.take()?),
                tick: r.u32()?,
                lot: r.u32()?,
                price_min: Price(r.u32()?),
                price_max: Price(r.u32()?),
                protection: r.u32()?,
            });
        }
        let mut firms = Vec::new();
        for _ in 0..r.u16()? {
            firms.push(Alpha(r.take()?));
        }
        let mut accounts = Vec::new();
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
            accounts.push(AccountSpec { name, firm, cash, limits, positions });
        }
        let mut sessions = Vec::new();
        for _ in 0..r.u16()? {
            sessions.push(SessionSpec {
                user: Alpha(r.take()?),
                firm: r.u16()?,
                default_account: AccountSlot(r.u16()?),
            });
        }
        let (mut tick_ranges, mut references, mut openings) = (vec![], vec![], vec![]);
        if core_version > 1 {
            for _ in 0..r.u32()? {
                let (locate, from) = (Locate(r.u16()?), Price(r.u32()?));
                tick_ranges.push(TickRange { locate, from, tick: r.u32()? });
            }
            for _ in 0..r.u16()? {
                let (locate, price) = (Locate(r.u16()?), Price(r.u32()?));
                references.push(Reference { locate, price, configured: Price(r.u32()?) });
            }
            for _ in 0..r.u16()? {
                openings.push(Opening { cash: Notional(r.u64()?), shares: r.u32()? });
            }
        }
        let admin = match core_version > 2 && r.0.has_remaining() {
            true => Administration::decode(&mut r)?,
            false => Administration::default(),
        };
        let trading = match core_version > 2 && r.0.has_remaining() {
            true => Trading::decode(&mut r, core_version)?,
            false => Trading::default(),
        };
        let identities = match Genesis::has_identities(core_version, &trading) {
            true => Identities::decode(&mut r.0).ok_or(GenesisError::Length)?,
            false => Identities::default(),
        };
        let mut register = match core_version > 3 && r.0.first() == Some(&register::MARK) {
            true => Register::decode(&mut r)?,
            false => Register::default(),
        };
        if core_version > 4 && r.0.first() == Some(&history::MARK) {
            register.history = NameHistory::decode(&mut r)?;
        }
        if core_version > 5 && r.0.first() == Some(&register::WAITING_MARK) {
            register.decode_waiting(&mut r)?;
        }
        if core_version > 5 {
            register.decode_sets(&mut r)?;
        }
        let binding = if core_version > 4 { r.firms(BINDING_MARK)? } else { Vec::new() };
        if binding.iter().any(|&firm| usize::from(firm) >= firms.len()) {
            return Err(GenesisError::Inconsistent("a binding prevention of an unknown firm"));
        }
        let has_fair_use = core_version > 5 && r.take_mark(FAIR_USE_MARK);
        let by_account = if core_version > 5 { r.firms(BY_ACCOUNT_MARK)? } else { Vec::new() };
        let timetables = match core_version > 5 && r.0.first() == Some(&timetables::MARK) {
            true => Timetables::decode(&mut r)?,
            false => Timetables::default(),
        };
        let link = match core_version > 2 && r.0.has_remaining() {
            true => Some(Link { day: Alpha(r.take()?), digest: r.take()? }),
            false => None,
        };
        let seal = match core_version > 4 && r.0.has_remaining() {
            true if r.take()? == [SealFormat::Two as u8] => SealFormat::Two,
            true => {
                return Err(GenesisError::Inconsistent("a format of the seal that does not exist"));
            }
            false => SealFormat::One,
        };
        if r.0.has_remaining() {
            return Err(GenesisError::Length);
        }
        let genesis = Genesis {
            core_version,
            midnight,
            day_of_year,
            incarnation,
            feed_name,
            hash_seed,
            capacities,
            symbols,
            firms,
            accounts,
            sessions,
            tick_ranges,
            references,
            openings,
            admin,
            trading,
        };
        genesis.check()?;
        timetables.check(&genesis)?;
        if by_account.iter().any(|&firm| usize::from(firm) >= genesis.firms_max()) {
            return Err(GenesisError::Inconsistent("a prevention by account of an unknown firm"));
        }
        if !register.held.is_empty() && genesis.trading.auctions.is_none() {
            return Err(GenesisError::Inconsistent("a hold in a day without auctions"));
        }
        let (register, timetables) = (Arc::new(register), Arc::new(timetables));
        let annex = Annex {
            identities,
            register,
            binding,
            has_fair_use,
            by_account,
            timetables,
            link,
            seal,
        };
        Ok((genesis, annex))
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

/// The Genesis of a day with its bytes as they stand in the log. Whoever compares compares these. A copy
/// shares both: with 60,000 accounts they are hundreds of MB.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredGenesis(Arc<Stored>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Stored {
    bytes: Vec<u8>,
    genesis: Genesis,
    annex: Annex,
}

/// The parts of the bytes for which the released [`Genesis`] has no field.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Annex {
    identities: Identities,
    register: Arc<Register>,
    /// Indexes of firms.
    binding: Vec<u16>,
    has_fair_use: bool,
    /// Indexes of firms, also of the spare places.
    by_account: Vec<u16>,
    timetables: Arc<Timetables>,
    link: Option<Link>,
    seal: SealFormat,
}

impl StoredGenesis {
    /// Of a day that begins now. Errors when its values do not fit each other.
    pub fn new(genesis: &Genesis) -> Result<StoredGenesis, GenesisError> {
        StoredGenesis::linked(genesis, None)
    }

    /// The same with a link, which needs core version 3.
    pub fn linked(genesis: &Genesis, link: Option<Link>) -> Result<StoredGenesis, GenesisError> {
        StoredGenesis::continuing(genesis, Identities::default(), Register::default(), link)
    }

    /// The same with the identities of its carried orders and its register, which need core version 4.
    pub fn continuing(
        genesis: &Genesis,
        identities: Identities,
        register: Register,
        link: Option<Link>,
    ) -> Result<StoredGenesis, GenesisError> {
        StoredGenesis::sealed_as(genesis, identities, register, link, SealFormat::One)
    }

    /// The same with the format of its seal. A day without a link, or before core version 5, has the first one.
    pub fn sealed_as(
        genesis: &Genesis,
        identities: Identities,
        mut register: Register,
        link: Option<Link>,
        seal: SealFormat,
    ) -> Result<StoredGenesis, GenesisError> {
        genesis.check()?;
        if genesis.core_version < 5 {
            register.history = NameHistory::default();
        }
        if genesis.core_version < 6 {
            register.waiting.clear();
            register.repriced.clear();
            register.history.renamed_firms.clear();
        }
        if genesis.core_version < 6 || genesis.trading.auctions.is_none() {
            register.held.clear();
        }
        let seal = if link.is_some() && genesis.core_version > 4 { seal } else { SealFormat::One };
        let annex =
            Annex { identities, register: Arc::new(register), link, seal, ..Annex::default() };
        let bytes = genesis.encode_with(&annex);
        Ok(StoredGenesis(Arc::new(Stored { bytes, genesis: genesis.clone(), annex })))
    }

    /// The same day, in which no order and no risk officer of these firms can turn their self-match prevention off. Unknown
    /// firms are left out, and so are all before core version 5. O(bytes of Genesis).
    pub fn with_binding_prevention(self, firms: &[Alpha<4>]) -> StoredGenesis {
        let genesis = self.genesis();
        let is_binding = |firm| genesis.core_version > 4 && firms.contains(firm);
        let all = (0..).zip(&genesis.firms);
        let binding = Vec::from_iter(all.filter_map(|(at, firm)| is_binding(firm).then_some(at)));
        if binding == self.0.annex.binding {
            return self;
        }
        self.with_annex(|annex| annex.binding = binding)
    }

    /// The same day, in which no firm can take a shared table alone (`exchange.md`, Fair use). It has no effect before core
    /// version 6. O(bytes of Genesis).
    pub fn with_fair_use(self, is_on: bool) -> StoredGenesis {
        let is_on = is_on && self.genesis().core_version > 5;
        if is_on == self.has_fair_use() {
            return self;
        }
        self.with_annex(|annex| annex.has_fair_use = is_on)
    }

    /// True after [`StoredGenesis::with_fair_use`].
    pub fn has_fair_use(&self) -> bool {
        self.0.annex.has_fair_use
    }

    /// The same day, in which the self-match prevention of the `chosen` firms holds only within an account or a named group.
    /// `chosen` gets `None` for a firm that an act may add. It has no effect before core version 6. O(bytes of Genesis).
    pub fn with_prevention_by_account(
        self,
        chosen: impl Fn(Option<Alpha<4>>) -> bool,
    ) -> StoredGenesis {
        let genesis = self.genesis();
        let is_chosen = |&firm: &u16| chosen(genesis.firms.get(usize::from(firm)).copied());
        let firms = if genesis.core_version > 5 { genesis.firms_max() as u16 } else { 0 };
        let by_account = Vec::from_iter((0..firms).filter(is_chosen));
        if by_account == self.0.annex.by_account {
            return self;
        }
        self.with_annex(|annex| annex.by_account = by_account)
    }

    /// The indexes of the firms that [`StoredGenesis::with_prevention_by_account`] has chosen, rising.
    pub fn prevention_by_account(&self) -> &[u16] {
        &self.0.annex.by_account
    }

    /// The same day, in which these symbols trade only in auctions. Errors if there are any, and the day has no auctions, is
    /// older than core version 6, or lacks one of them. O(bytes of Genesis).
    pub fn with_timetables(self, timetables: Timetables) -> Result<StoredGenesis, GenesisError> {
        timetables.check(self.genesis())?;
        if timetables == **self.timetables() {
            return Ok(self);
        }
        Ok(self.with_annex(|annex| annex.timetables = Arc::new(timetables)))
    }

    /// Those of [`StoredGenesis::with_timetables`].
    pub fn timetables(&self) -> &Arc<Timetables> {
        &self.0.annex.timetables
    }

    /// Copies the values only if another owner shares them.
    fn with_annex(self, change: impl FnOnce(&mut Annex)) -> StoredGenesis {
        let Stored { genesis, mut annex, .. } = Arc::unwrap_or_clone(self.0);
        change(&mut annex);
        StoredGenesis(Arc::new(Stored { bytes: genesis.encode_with(&annex), genesis, annex }))
    }

    /// The indexes of the firms whose self-match prevention is binding, rising.
    pub fn binding_prevention(&self) -> &[u16] {
        &self.0.annex.binding
    }

    /// Becomes the Genesis in `payload`, if that has the same values and account numbers. A program that was written before the
    /// history of names makes its exchange of the values alone, and then applies the log's first record. Allocates only then.
    #[cold]
    pub(crate) fn take_history_of(&mut self, payload: &[u8]) {
        if !self.bytes().starts_with(payload)
            && let Ok(Some(whole)) = GenesisReader::default().push(payload)
            && whole.genesis() == self.genesis()
            && whole.register().numbers == self.register().numbers
        {
            *self = whole;
        }
    }

    /// Those of its carried orders.
    pub fn identities(&self) -> &Identities {
        &self.0.annex.identities
    }

    /// The day's account numbers and companies.
    pub fn register(&self) -> &Arc<Register> {
        &self.0.annex.register
    }

    /// `None` for a day that began outside the audit chain.
    pub fn link(&self) -> Option<Link> {
        self.0.annex.link
    }

    /// How the day is sealed.
    pub fn seal_format(&self) -> SealFormat {
        self.0.annex.seal
    }

    /// What it says.
    pub fn genesis(&self) -> &Genesis {
        &self.0.genesis
    }

    /// Its bytes, in one piece.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Its bytes as payloads of records of at most `max` bytes. A day of core version 1 has one record.
    pub fn payloads(&self, max: usize) -> impl Iterator<Item = &[u8]> {
        let max = if self.genesis().core_version > 1 { max } else { self.bytes().len() };
        self.bytes().chunks(max.max(PREFIX_BYTES))
    }
}

/// Puts a Genesis together from the records at the beginning of a command log.
#[derive(Default, Debug)]
pub struct GenesisReader {
    bytes: Vec<u8>,
}

impl GenesisReader {
    /// Takes the payload of the next record; the Genesis when that was its last one.
    pub fn push(&mut self, payload: &[u8]) -> Result<Option<StoredGenesis>, GenesisError> {
        self.bytes.extend_from_slice(payload);
        let mut prefix = Reader(&self.bytes);
        let length = match prefix.u16()? {
            0 | 1 => self.bytes.len(),
            _ => prefix.u32()? as usize,
        };
        // Of a newer release only the prefix is known: `decode` names it.
        let newer = Reader(&self.bytes).u16()? > CORE_VERSION;
        if self.bytes.len() < length && !newer {
            return Ok(None);
        }
        let (genesis, annex) = Genesis::decode_all(&self.bytes)?;
        let bytes = std::mem::take(&mut self.bytes);
        Ok(Some(StoredGenesis(Arc::new(Stored { bytes, genesis, annex }))))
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

pub(super) struct Reader<'a>(&'a [u8]);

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::act::{Deed, Record};

    fn sample() -> Genesis {
        Genesis {
            core_version: CORE_VERSION,
            midnight: Nanos(1_700_000_000_000_000_000),
            day_of_year: 7,
            incarnation: b'A',
            feed_name: Alpha::new("RIALTO").unwrap(),
            hash_seed: 42,
            capacities: Capacities { orders_max: 1000, price_pages_max: 16 },
            symbols: vec![SymbolSpec {
                symbol: Symbol::new("AAPL").unwrap(),
                tick: 10,
                lot: 1,
                price_min: Price(100),
                price_max: Price(10_000_000),
                protection: 50_000,
            }],
            firms: vec![Alpha::new("ALFA").unwrap()],
            accounts: vec![AccountSpec {
                name: Alpha::new("A1").unwrap(),
                firm: 0,
                cash: Notional(1_000_000),
                limits: Limits::default(),
                positions: vec![(Locate(1), 500)],
            }],
            sessions: vec![SessionSpec {
                user: Alpha::new("ALFA01").unwrap(),
                firm: 0,
                default_account: AccountSlot(0),
            }],
            tick_ranges: [(1, 10), (5_000, 100)]
                .map(|(from, tick)| TickRange { locate: Locate(1), from: Price(from * 10), tick })
                .to_vec(),
            references: vec![Reference {
                locate: Locate(1),
                price: Price(12_300),
                configured: Price(12_000),
            }],
            openings: vec![Opening { cash: Notional(5), shares: 6 }],
            trading: Trading::default(),
            admin: Administration {
                room: Room { symbols: 1, accounts: 2, sessions: 3, acts: 4 },
                bands: vec![Band {
                    locate: Locate(1),
                    percent: 50_000,
                    price_min: Price(100),
                    price_max: Price(20_000_000),
                }],
                standing: vec![Record::configured(Deed::Close {})],
                transfers: vec![[7, 8]],
                sessions: vec![SessionMarks { rate: 9, burst: 10, key: 11 }],
            },
        }
    }

    /// As days of core version 1 are.
    fn first_version() -> Genesis {
        let (tick_ranges, references, openings) = (vec![], vec![], vec![]);
        let admin = Administration::default();
        Genesis { core_version: 1, tick_ranges, references, openings, admin, ..sample() }
    }

    #[test]
    fn round_trip_and_names() {
        let g = sample();
        let bytes = g.encode();
        assert_eq!(Genesis::decode(&bytes).unwrap(), g);
        assert_eq!(g.feed_session().0, *b"RIALTOA007");
        assert_eq!(g.downstream_name(SessionSlot(0)).unwrap().0, *b"ALFA01A007");
        for cut in 0..bytes.len() {
            assert!(Genesis::decode(&bytes[..cut]).is_err());
        }
        assert_eq!(&bytes[6..16], Alpha::<10>::new(env!("CARGO_PKG_VERSION")).unwrap().0);
    }

    #[test]
    fn a_long_one_takes_several_records() {
        let stored = StoredGenesis::new(&sample()).unwrap();
        for max in [1, 16, 17, 100, 1 << 20] {
            let mut reader = GenesisReader::default();
            let mut found = None;
            for payload in stored.payloads(max) {
                assert!(found.is_none() && payload.len() <= max.max(16));
                found = reader.push(payload).unwrap();
            }
            assert_eq!(found.as_ref(), Some(&stored), "records of {max} bytes");
        }
    }

    #[test]
    fn a_register_comes_back_with_and_without_a_link() {
        let [old, new] = ["AAPL", "APPL"].map(|name| Symbol::new(name).unwrap());
        let mut register = Register {
            history: NameHistory::default(),
            numbers: [(Alpha(*b"QXRT"), Alpha::new("0012345").unwrap())].into_iter().collect(),
            companies: [(new, "Société A".into())].into(),
            renamed: [(old, new)].into(),
            waiting: [(new, (Symbol::BLANK, Price(7)))].into(),
            held: [old].into(),
            repriced: [old, new].into(),
        };
        let history = &mut register.history;
        history.day = crate::orders::identity::DayCode::of_name("2026-12-23-B");
        history.list_new([old]);
        history.set_ticker(CompanyId(1), new);
        history.rows.insert(ListingRow { symbol: old, mark: 7 }, CompanyId(1));
        for firm in [*b"ALFA", *b"BRVO"] {
            history.set_account(Alpha(*b"QXRT"), Alpha(firm), [Alpha::new("0012345").unwrap(); 2]);
        }
        let (old, new, from) = (Alpha(*b"BRVO"), Alpha(*b"CHLO"), history.day);
        history.renamed_firms.push(crate::genesis::RenamedFirm { old, new, from });
        for link in [None, Some(Link::NONE)] {
            let mut genesis = sample();
            genesis.trading.auctions =
                Some(Auctions { reopening_seconds: 1, spread_ms: 0, extensions_max: 0 });
            let mut timetables = Timetables::default();
            timetables.set(Locate(1), [9, 5, 9].map(|ns| genesis.midnight.plus(ns)));
            let stored =
                StoredGenesis::continuing(&genesis, Identities::default(), register.clone(), link);
            let stored = stored.unwrap().with_prevention_by_account(|firm| firm.is_none());
            let stored = stored.with_timetables(timetables).unwrap();
            assert_eq!(
                (&**stored.register(), stored.prevention_by_account()),
                (&register, &[1, 2][..])
            );
            assert_eq!(stored.timetables().of(Locate(1)).len(), 2);
            assert_eq!(GenesisReader::default().push(stored.bytes()), Ok(Some(stored)));
        }
    }

    #[test]
    fn an_exchange_of_the_values_alone_takes_a_first_record_with_a_history() {
        let (genesis, mut register) = (crate::fixture::genesis(), Register::default());
        register.history.list_new(genesis.symbols.iter().map(|spec| spec.symbol));
        let stored =
            StoredGenesis::continuing(&genesis, Identities::default(), register, None).unwrap();
        let events = |exchange: Result<crate::Exchange, _>| {
            let mut events = Vec::<crate::event::Event>::new();
            let first = crate::command::Command::Genesis(stored.bytes());
            exchange.unwrap().apply(Seq(1), Nanos(1), &first, &mut events);
            events
        };
        let expected = events(crate::Exchange::of_day(&stored));
        assert!(!expected.is_empty() && events(crate::Exchange::new(&genesis)) == expected);
    }

    #[test]
    fn only_a_linked_day_of_version_5_has_the_second_seal() {
        use SealFormat::*;
        let link = Some(Link::NONE);
        for (core_version, link, format) in [(5, link, Two), (5, None, One), (4, link, One)] {
            let genesis = Genesis { core_version, ..sample() };
            let stored = StoredGenesis::sealed_as(
                &genesis,
                Identities::default(),
                Register::default(),
                link,
                Two,
            );
            let read = GenesisReader::default().push(stored.unwrap().bytes()).unwrap().unwrap();
            assert_eq!((read.link(), read.seal_format()), (link, format));
        }
    }

    #[test]
    fn fair_use_comes_back_beside_each_other_mark_from_version_6_on() {
        for (core_version, link) in [(5, None), (6, None), (6, Some(Link::NONE))] {
            for binding in [&[][..], &sample().firms] {
                let stored = StoredGenesis::linked(&Genesis { core_version, ..sample() }, link);
                let stored = stored.unwrap().with_fair_use(true).with_binding_prevention(binding);
                let read = GenesisReader::default().push(stored.bytes()).unwrap().unwrap();
                assert_eq!((read.has_fair_use(), &read), (core_version == 6, &stored));
            }
        }
    }

    #[test]
    fn the_first_version_has_one_record_without_a_prefix() {
        let stored = StoredGenesis::new(&first_version()).unwrap();
        assert_eq!(stored.payloads(10).count(), 1);
        assert_eq!(stored.bytes()[..4], [1, 0, 7, 0]);
        assert_eq!(GenesisReader::default().push(stored.bytes()), Ok(Some(stored)));
    }

    #[test]
    fn a_newer_release_is_named() {
        let mut bytes = sample().encode();
        bytes[0] = 9;
        bytes[6..16].copy_from_slice(b"1.7.0     ");
        let error = GenesisReader::default().push(&bytes[..40]).unwrap_err();
        assert_eq!(Genesis::decode(&bytes), Err(error));
        assert!(error.to_string().contains("Use rialto 1.7.0 or a later release"), "{error}");
    }
}
