//! The roster: the symbols, firms, accounts and sessions of a day, as acts have left them.
//!
//! Begins as Genesis says, and follows the deeds that took effect. The exchange keeps one; a reader of the event log
//! that applies each `Enacted` event has the same one. Nothing allocates after [`Roster::of`]. Must not know orders or
//! money.

mod history;
mod judge;

use crate::act::*;
use crate::genesis::{BandWidth, Genesis, SessionSpec, SymbolSpec, ladders};
use crate::names::Names;
use crate::rules::Rules;
use crate::ticks::Ladder;
use rialto_base::types::*;

/// One symbol.
#[derive(Clone, Debug)]
pub struct Listing {
    /// Its rules, with the band that applies now.
    pub spec: SymbolSpec,
    /// Lowest and highest price that its book has room for.
    pub book: (Price, Price),
    /// Lowest and highest price of any band, inside `book`.
    pub outermost: (Price, Price),
    /// [`Limit::Band`].
    pub band: u32,
    /// [`Limit::Reference`].
    pub reference: Price,
    /// The ITCH reason, while it is halted itself.
    pub halt: Option<Alpha<4>>,
    /// New and old shares from the next day on.
    pub split: (u32, u32),
    /// Cash for each share on the next day.
    pub dividend: Price,
    /// Whether short sales must be above the bid.
    pub short_test: ShortTest,
    /// Its name on the next day; blank if it is delisted then.
    pub next_name: Symbol,
    /// Cash for each share when it is delisted.
    pub payout: Price,
    /// From [`Deed::Hold`], or from the listing in a day with auctions, until [`Deed::Uncross`].
    pub(crate) held: bool,
    ladder: Ladder,
}

impl Listing {
    fn new(spec: SymbolSpec, ladder: Ladder) -> Listing {
        let book = (spec.price_min, spec.price_max);
        let (reference, dividend) = (Price(0), Price(0));
        let (outermost, split) = (book, (1, 1));
        let (halt, short_test) = (None, ShortTest::Off);
        Listing {
            spec,
            book,
            outermost,
            band: 0,
            reference,
            halt,
            split,
            dividend,
            short_test,
            next_name: spec.symbol,
            payout: Price(0),
            held: false,
            ladder,
        }
    }

    /// The prices of its book that lie `width` around `middle`.
    pub fn around(&self, middle: Price, width: BandWidth) -> (Price, Price) {
        width.around(&self.ladder, self.book, middle)
    }

    /// The admitted prices of its ticks.
    pub fn ladder(&self) -> &Ladder {
        &self.ladder
    }

    /// True while an operator holds it in a call. `state`: that of its last `TradingAction`, because in a day of core
    /// version 4 the act `Close` also ends a held call.
    pub fn is_held(&self, state: u8) -> bool {
        self.held && state != b'T'
    }

    fn set_band(&mut self) {
        (self.spec.price_min, self.spec.price_max) = match self.band {
            0 => self.outermost,
            band => self.ladder.band(self.outermost, self.reference, band),
        };
    }
}

/// The limits of a firm or an account.
#[derive(Clone, Copy, Default, Debug)]
pub struct Controls {
    /// Those that the venue has set.
    pub venue: Bounds,
    /// Those that the member has set.
    pub own: Bounds,
}

impl Controls {
    /// Those that apply.
    pub fn bounds(&self) -> Bounds {
        self.venue.lower(self.own)
    }
}

/// One firm.
#[derive(Clone, Copy, Debug)]
pub struct Firm {
    /// Name.
    pub name: FirmName,
    /// Limits, for all its accounts together.
    pub controls: Controls,
    /// For its orders that ask for none.
    pub prevention: Prevention,
    /// Blocked by the venue, and by itself.
    pub blocks: [bool; 2],
}

impl Firm {
    /// True when its sessions may not log in.
    pub fn blocked(&self) -> bool {
        self.blocks != [false; 2]
    }
}

/// One account.
#[derive(Clone, Copy, Debug)]
pub struct Account {
    /// Name.
    pub name: AccountName,
    /// Index of its firm.
    pub firm: u16,
    /// Limits.
    pub controls: Controls,
    /// False: it cannot trade.
    pub verified: bool,
}

/// One session. What no act has set is as the gateway's configuration says.
#[derive(Clone, Copy, Debug)]
pub struct Access {
    /// User, firm and default account.
    pub spec: SessionSpec,
    /// The number from which its key is derived; 0 = it has the configured key; `SERVICES_KEY_NUMBER` = it was added for the
    /// services.
    pub key: u64,
    /// The same of the key that a `RotateKey` has replaced today, and that still works.
    pub old_key: Option<u64>,
    /// Sources that may log in, if an act has added it.
    pub allow: Option<Allow>,
    /// [`Limit::Rate`].
    pub rate: u32,
    /// [`Limit::Burst`].
    pub burst: u32,
}

/// A [`Target`] that exists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Place {
    /// The whole venue.
    Market,
    /// A symbol.
    Symbol(Locate),
    /// A firm, by its index.
    Firm(u16),
    /// An account.
    Account(AccountSlot),
    /// A session.
    Session(SessionSlot),
}

/// The symbols, firms, accounts and sessions of a day, with their limits. What is added comes behind what exists, so locates and slots never change.
#[derive(Clone)]
pub struct Roster {
    /// By locate - 1.
    pub symbols: Vec<Listing>,
    /// By index.
    pub firms: Vec<Firm>,
    /// By slot.
    pub accounts: Vec<Account>,
    /// By slot.
    pub sessions: Vec<Access>,
    /// The ITCH reason, while the whole market is halted.
    pub halt: Option<Alpha<4>>,
    /// An operator has closed the market for the day.
    pub closed: bool,
    /// [`Limit::Matches`].
    pub matches_max: u32,
    /// A match so far below the reference price starts the price test, in 1/10,000 %. 0 = none does.
    pub short_test_percent: u32,
    /// The accounts' numbers: those of Genesis, and those that acts have added.
    pub numbers: AccountNumbers,
    /// [`Rules::has_default_guards`].
    has_default_guards: bool,
    /// A symbol that an act adds is held.
    holds_new_listings: bool,
    /// Firm or account, symbol, and whether it is the member's own restriction; sorted.
    restrictions: Vec<(Place, Locate, bool)>,
    /// Symbols, firms, accounts, sessions: names and how many there may be.
    names: [Names; 4],
    room: [usize; 4],
}

const SYMBOLS: usize = 0;
const FIRMS: usize = 1;
const ACCOUNTS: usize = 2;
const SESSIONS: usize = 3;

#[inline(always)]
fn key<const N: usize>(name: Alpha<N>) -> u64 {
    let mut bytes = [0; 8];
    bytes[..N].copy_from_slice(&name.0);
    u64::from_le_bytes(bytes)
}

impl Roster {
    /// As a day begins: the values of Genesis, then its standing deeds. Allocates room for what may be added.
    pub fn of(genesis: &Genesis) -> Roster {
        let admin = &genesis.admin;
        let room = [
            genesis.symbols_max(),
            genesis.firms_max(),
            genesis.accounts_max(),
            genesis.sessions_max(),
        ];
        let mut roster = Roster {
            symbols: Vec::with_capacity(room[SYMBOLS]),
            firms: Vec::with_capacity(room[FIRMS]),
            accounts: Vec::with_capacity(room[ACCOUNTS]),
            sessions: Vec::with_capacity(room[SESSIONS]),
            halt: None,
            closed: false,
            matches_max: 0,
            short_test_percent: 0,
            numbers: AccountNumbers::default(),
            has_default_guards: genesis.rules().is_ok_and(Rules::has_default_guards),
            holds_new_listings: genesis.rules().is_ok_and(Rules::holds_new_listings)
                && genesis.trading.auctions.is_some(),
            restrictions: Vec::with_capacity(admin.standing.len() + usize::from(admin.room.acts)),
            names: room.map(|count| Names::new(count, genesis.hash_seed)),
            room,
        };
        for (ladder, &spec) in ladders(&genesis.symbols, &genesis.tick_ranges).zip(&genesis.symbols)
        {
            roster.add_symbol(Listing::new(spec, ladder));
        }
        for reference in &genesis.references {
            roster.listing_mut(reference.locate).reference = reference.price;
        }
        for band in &admin.bands {
            let listing = roster.listing_mut(band.locate);
            listing.book = (band.price_min, band.price_max);
            (listing.outermost, listing.band) = (listing.book, band.percent);
        }
        genesis.firms.iter().for_each(|&name| roster.add_firm(name));
        for account in &genesis.accounts {
            roster.add_account(account.name, account.firm).controls.venue = account.limits.into();
        }
        genesis.sessions.iter().for_each(|&spec| roster.add_session(spec));
        admin.standing.iter().for_each(|record| roster.apply(&record.deed));
        roster.numbers = genesis.register.numbers.clone();
        roster.numbers.reserve(roster.room[ACCOUNTS] - roster.accounts.len());
        genesis.register.inherited_deeds().for_each(|deed| roster.apply(&deed));
        roster
    }

    /// What people call the account in this slot: its number, or else its name. O(log accounts).
    pub fn shown_account(&self, slot: AccountSlot) -> Option<AccountNumber> {
        self.accounts.get(usize::from(slot.0)).map(|account| self.numbers.shown(account.name))
    }

    /// The name of the firm that has the session in this slot.
    #[inline]
    pub fn firm_name_of(&self, slot: SessionSlot) -> Option<FirmName> {
        let session = self.sessions.get(usize::from(slot.0))?;
        self.firms.get(usize::from(session.spec.firm)).map(|firm| firm.name)
    }

    /// The locate of a symbol. O(1), like the other names.
    #[inline(always)]
    pub fn locate(&self, symbol: Symbol) -> Option<Locate> {
        self.names[SYMBOLS].get(key(symbol)).map(Locate)
    }

    /// The index of a firm.
    pub fn firm(&self, name: FirmName) -> Option<u16> {
        self.names[FIRMS].get(key(name))
    }

    /// The slot of an account.
    #[inline(always)]
    pub fn account(&self, name: AccountName) -> Option<AccountSlot> {
        self.names[ACCOUNTS].get(key(name)).map(AccountSlot)
    }

    /// The slot of a session.
    pub fn session(&self, user: User) -> Option<SessionSlot> {
        self.names[SESSIONS].get(key(user)).map(SessionSlot)
    }

    /// A symbol; panics for a locate that does not exist.
    pub fn listing(&self, locate: Locate) -> &Listing {
        &self.symbols[usize::from(locate.0) - 1]
    }

    pub(crate) fn listing_mut(&mut self, locate: Locate) -> &mut Listing {
        &mut self.symbols[usize::from(locate.0) - 1]
    }

    /// The ITCH reason while a symbol is halted, by itself or with the market.
    pub fn halt_of(&self, locate: Locate) -> Option<Alpha<4>> {
        self.listing(locate).halt.or(self.halt)
    }

    /// Where a name stands, or which name is unknown.
    pub fn place(&self, target: Target) -> Result<Place, Refusal> {
        match target {
            Target::Market => Ok(Place::Market),
            Target::Symbol(name) => {
                self.locate(name).map(Place::Symbol).ok_or(Refusal::UnknownSymbol)
            }
            Target::Firm(name) => self.firm(name).map(Place::Firm).ok_or(Refusal::UnknownFirm),
            Target::Account(name) => {
                self.account(name).map(Place::Account).ok_or(Refusal::UnknownAccount)
            }
            Target::Session(name) => {
                self.session(name).map(Place::Session).ok_or(Refusal::UnknownUser)
            }
        }
    }

    /// The firm that a firm, an account or a session is or belongs to.
    pub fn firm_of(&self, place: Place) -> Option<u16> {
        match place {
            Place::Market | Place::Symbol(_) => None,
            Place::Firm(firm) => Some(firm),
            Place::Account(slot) => Some(self.accounts[usize::from(slot.0)].firm),
            Place::Session(slot) => Some(self.sessions[usize::from(slot.0)].spec.firm),
        }
    }

    /// The limits of a firm or an account.
    pub fn controls(&self, place: Place) -> Option<&Controls> {
        match place {
            Place::Firm(firm) => Some(&self.firms[usize::from(firm)].controls),
            Place::Account(slot) => Some(&self.accounts[usize::from(slot.0)].controls),
            _ => None,
        }
    }

    /// The symbols that are restricted for this very firm or account, each with whether the member did it.
    /// O(log restrictions) to begin.
    pub fn restrictions(&self, place: Place) -> impl Iterator<Item = (Locate, bool)> + '_ {
        let from = self.restrictions.partition_point(|entry| entry.0 < place);
        let own = self.restrictions[from..].iter().take_while(move |entry| entry.0 == place);
        own.map(|&(_, locate, own)| (locate, own))
    }

    /// True when the symbol is restricted for this very firm or account. O(log restrictions).
    pub fn restricts(&self, place: Place, locate: Locate) -> bool {
        self.restrictions.binary_search_by_key(&(place, locate), |entry| (entry.0, entry.1)).is_ok()
    }

    /// Follows a deed that took effect. One that names something unknown changes nothing. Adding what exists sets its
    /// limits and access, and nothing else: Genesis says so what its own lists cannot hold.
    pub fn apply(&mut self, deed: &(impl Copy + Into<Deed>)) {
        self.try_apply(&(*deed).into());
    }

    fn set_next_name(&mut self, symbol: Symbol, name: Symbol, payout: Price) -> Option<()> {
        let listing = self.listing_mut(self.locate(symbol)?);
        (listing.next_name, listing.payout) = (name, payout);
        Some(())
    }

    fn set_short_test(&mut self, symbol: Symbol, test: ShortTest) -> Option<()> {
        self.listing_mut(self.locate(symbol)?).short_test = test;
        Some(())
    }

    fn try_apply(&mut self, deed: &Deed) -> Option<()> {
        match *deed {
            Deed::Halt { target, code } => *self.halt_mut(target)? = Some(code),
            Deed::Resume { target } => *self.halt_mut(target)? = None,
            Deed::Close {} => self.closed = true,
            Deed::AddFirm { firm, bounds, prevention } => {
                if self.firm(firm).is_none() && self.has_room(FIRMS) {
                    self.add_firm(firm);
                }
                let firm = self.firm_mut(firm)?;
                (firm.controls.venue, firm.prevention) = (bounds, prevention);
            }
            Deed::AddAccount { account, firm, bounds, verified, number } => {
                if number != Alpha::NONE {
                    self.numbers.insert(account, number);
                }
                if self.account(account).is_none() && self.has_room(ACCOUNTS) {
                    self.add_account(account, self.firm(firm)?);
                }
                let account = self.account_mut(account)?;
                (account.controls.venue, account.verified) = (bounds, verified);
            }
            Deed::AddSession { user, firm, account, rate, burst, allow, key } => {
                let (firm, default_account) = (self.firm(firm)?, self.account(account)?);
                if self.session(user).is_none() && self.has_room(SESSIONS) {
                    self.add_session(SessionSpec { user, firm, default_account });
                }
                let access = self.access_mut(user)?;
                *access = Access {
                    spec: access.spec,
                    key,
                    old_key: None,
                    allow: Some(allow),
                    rate,
                    burst,
                };
            }
            Deed::AddSymbol {
                symbol,
                tick,
                lot,
                price_min,
                price_max,
                protection,
                band,
                reference,
            } => {
                let sound = tick > 0 && price_min <= price_max && price_max <= Price::MAX;
                if sound && self.locate(symbol).is_none() && self.has_room(SYMBOLS) {
                    let spec = SymbolSpec { symbol, tick, lot, price_min, price_max, protection };
                    let mut listing =
                        Listing { band, reference, ..Listing::new(spec, Ladder::new(tick, &[])) };
                    listing.held = self.holds_new_listings;
                    listing.set_band();
                    self.add_symbol(listing);
                }
            }
            Deed::Verify { account, verified } => self.account_mut(account)?.verified = verified,
            Deed::Block { firm, own, .. } => self.firm_mut(firm)?.blocks[usize::from(own)] = true,
            Deed::Unblock { firm, own } => {
                let blocks = &mut self.firm_mut(firm)?.blocks;
                *blocks = [blocks[0] && own, false];
            }
            Deed::NewKey { user, key } => {
                let access = self.access_mut(user)?;
                (access.key, access.old_key) = (key, None);
            }
            Deed::RotateKey { user, key } => {
                let access = self.access_mut(user)?;
                access.old_key = Some(std::mem::replace(&mut access.key, key));
            }
            Deed::SetLimit { target, limit, value, own } => {
                self.set_limit(self.place(target).ok()?, limit, value, own)?;
            }
            Deed::Restrict { target: Target::Market, .. } => {
                let (symbol, test) = deed.as_short_test()?;
                self.set_short_test(symbol, test)?;
            }
            Deed::Restrict { target, symbol, on, own } => {
                let entry = (self.place(target).ok()?, self.locate(symbol)?, own);
                match self.restrictions.binary_search(&entry) {
                    Err(at) if on => self.restrictions.insert(at, entry),
                    Ok(at) if !on => drop(self.restrictions.remove(at)),
                    _ => {}
                }
            }
            Deed::SetPrevention { firm, prevention } => {
                self.firm_mut(firm)?.prevention = prevention
            }
            Deed::Split { symbol, new, old } => {
                self.listing_mut(self.locate(symbol)?).split = (new, old)
            }
            Deed::Dividend { symbol, per_share } => {
                self.listing_mut(self.locate(symbol)?).dividend = per_share;
            }
            Deed::Rename { symbol, to } => self.set_next_name(symbol, to, Price(0))?,
            Deed::Delist { symbol, per_share } => {
                self.set_next_name(symbol, Symbol::BLANK, per_share)?
            }
            Deed::ShortTest { symbol, test, .. } => self.set_short_test(symbol, test)?,
            Deed::Hold { symbol } => self.listing_mut(self.locate(symbol)?).held = true,
            Deed::Uncross { symbol } => self.listing_mut(self.locate(symbol)?).held = false,
            Deed::Deposit { .. }
            | Deed::Price { .. }
            | Deed::BustRange { .. }
            | Deed::BustPart { .. }
            | Deed::PriceOfRecord { .. }
            | Deed::NextAuction { .. }
            | Deed::Withdraw { .. }
            | Deed::Cancel { .. }
            | Deed::Disconnect { .. }
            | Deed::Call { .. }
            | Deed::Breaker { .. }
            | Deed::Bust { .. }
            | Deed::Approve { .. }
            | Deed::Decline { .. }
            | Deed::Revoke { .. }
            | Deed::Show { .. } => {}
        }
        Some(())
    }

    fn set_limit(&mut self, place: Place, limit: Limit, value: u64, own: bool) -> Option<()> {
        let small = u32::try_from(value).ok();
        let controls = match (place, limit) {
            (Place::Firm(firm), _) => &mut self.firms[usize::from(firm)].controls,
            (Place::Account(slot), _) => &mut self.accounts[usize::from(slot.0)].controls,
            (Place::Market, Limit::Matches) => return small.map(|most| self.matches_max = most),
            (Place::Market, Limit::Band) => {
                return small.map(|by| self.short_test_percent = by.min(WHOLE));
            }
            (Place::Session(slot), Limit::Rate | Limit::Burst) => {
                let Access { rate, burst, .. } = &mut self.sessions[usize::from(slot.0)];
                *(if limit == Limit::Rate { rate } else { burst }) = small?;
                return Some(());
            }
            (Place::Symbol(locate), _) => {
                let (listing, small) = (self.listing_mut(locate), small?);
                let or = |configured| if small == 0 { configured } else { Price(small) };
                let (lowest, highest) = listing.book;
                match limit {
                    Limit::Band => listing.band = small,
                    Limit::Reference => listing.reference = Price(small),
                    Limit::PriceMin => {
                        listing.outermost.0 = or(lowest).clamp(lowest, listing.outermost.1)
                    }
                    Limit::PriceMax => {
                        listing.outermost.1 = or(highest).clamp(listing.outermost.0, highest)
                    }
                    _ => return None,
                }
                listing.set_band();
                return Some(());
            }
            _ => return None,
        };
        let bounds = if own { &mut controls.own } else { &mut controls.venue };
        *bounds.0.get_mut(limit as usize - 1)? = value;
        Some(())
    }

    fn halt_mut(&mut self, target: Target) -> Option<&mut Option<Alpha<4>>> {
        match self.place(target).ok()? {
            Place::Market => Some(&mut self.halt),
            Place::Symbol(locate) => Some(&mut self.listing_mut(locate).halt),
            _ => None,
        }
    }

    fn firm_mut(&mut self, name: FirmName) -> Option<&mut Firm> {
        self.firm(name).map(|at| &mut self.firms[usize::from(at)])
    }

    fn account_mut(&mut self, name: AccountName) -> Option<&mut Account> {
        self.account(name).map(|slot| &mut self.accounts[usize::from(slot.0)])
    }

    fn access_mut(&mut self, user: User) -> Option<&mut Access> {
        self.session(user).map(|slot| &mut self.sessions[usize::from(slot.0)])
    }

    fn has_room(&self, list: usize) -> bool {
        let counts =
            [self.symbols.len(), self.firms.len(), self.accounts.len(), self.sessions.len()];
        counts[list] < self.room[list]
    }

    fn add_symbol(&mut self, listing: Listing) {
        self.names[SYMBOLS].insert(key(listing.spec.symbol), self.symbols.len() as u16 + 1);
        self.symbols.push(listing);
    }

    fn add_firm(&mut self, name: FirmName) {
        self.names[FIRMS].insert(key(name), self.firms.len() as u16);
        let controls = Controls::default();
        self.firms.push(Firm { name, controls, prevention: Prevention::None, blocks: [false; 2] });
    }

    fn add_account(&mut self, name: AccountName, firm: u16) -> &mut Account {
        let slot = self.accounts.len();
        self.names[ACCOUNTS].insert(key(name), slot as u16);
        self.accounts.push(Account { name, firm, controls: Controls::default(), verified: true });
        &mut self.accounts[slot]
    }

    fn add_session(&mut self, spec: SessionSpec) {
        self.names[SESSIONS].insert(key(spec.user), self.sessions.len() as u16);
        self.sessions.push(Access { spec, key: 0, old_key: None, allow: None, rate: 0, burst: 0 });
    }
}
