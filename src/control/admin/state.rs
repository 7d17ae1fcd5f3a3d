//! What the port knows of the day: roster and journal as the committed events have left them, and the lists made of these.
//!
//! Consumes events; produces pages of rows. A risk officer's pages have the own firm only. Must not know keys or sockets.

use super::calls::Trading;
use super::outstanding::Outstanding;
use super::rows::{
    AccountRow, FirmRow, MeasureRow, NumberRow, OutstandingRow, Page, SessionRow, SymbolRow,
};
use rialto_base::types::*;
use rialto_exchange::act::*;
use rialto_exchange::event::{EventBody, Looked, Shown, TradingAction};
use rialto_exchange::genesis::{Genesis, Timetables};
use rialto_exchange::roster::{Place, Roster};
use rialto_path::board::SessionBoard;
use rialto_path::gateway::Rate;
use std::collections::BTreeMap;

/// An act that the exchange has answered.
pub(super) enum Answered {
    /// With a record. The journal has it, unless it was full.
    Recorded(Record),
    /// With the limits that it asked for.
    Looked(Looked, Vec<Shown>),
}

/// See the module's head.
pub struct State {
    pub(super) roster: Roster,
    pub(super) journal: Journal,
    /// The last command before this process began to follow the events.
    pub(super) started: Seq,
    /// Orders that the finished mass cancels since then have canceled, by act.
    pub(super) swept: BTreeMap<Seq, u32>,
    pub(super) trading: Trading,
    /// The last halt of the market and of each symbol.
    halts: BTreeMap<Target, Record>,
    /// The last act that has held each symbol.
    holds: BTreeMap<Symbol, Record>,
    /// The act that has started a symbol's price test, until the test ends.
    short_tests: BTreeMap<Symbol, Seq>,
    /// Who last said whether an account is verified, and when.
    verifications: BTreeMap<AccountName, (Operator, Nanos)>,
    outstanding: Outstanding,
    recorder: Recorder,
    shown: Vec<Shown>,
}

impl State {
    /// The state of an exchange that has applied the commands through `applied`. Copies its roster, its journal and its
    /// trading states.
    pub fn of(
        genesis: &Genesis,
        roster: &Roster,
        journal: &Journal,
        states: impl Iterator<Item = (TradingAction, bool)>,
        applied: Seq,
    ) -> State {
        let mut state = State {
            roster: roster.clone(),
            journal: Journal::of(genesis),
            started: applied,
            swept: BTreeMap::new(),
            trading: Trading::of(states),
            halts: BTreeMap::new(),
            holds: BTreeMap::new(),
            short_tests: BTreeMap::new(),
            verifications: BTreeMap::new(),
            outstanding: Outstanding::of(genesis, journal.records()),
            recorder: Recorder::default(),
            shown: Vec::new(),
        };
        let standing = genesis.admin.standing.iter();
        standing.chain(journal.records()).for_each(|record| state.note(record));
        journal.records().iter().for_each(|record| state.journal.push(*record));
        state.journal.gather(journal.gathered());
        state.short_tests.retain(|&symbol, _| {
            roster
                .locate(symbol)
                .is_some_and(|at| roster.listing(at).short_test == ShortTest::Started)
        });
        state
    }

    /// The same for a day with these timetables.
    pub fn with_timetables(mut self, timetables: &Timetables) -> State {
        self.trading.timetabled =
            timetables.all().map(|(locate, _)| self.roster.listing(locate).spec.symbol).collect();
        self
    }

    fn note(&mut self, record: &Record) {
        match record.deed {
            _ if !record.is_done() => {}
            Deed::Halt { target, .. } => drop(self.halts.insert(target, *record)),
            Deed::Hold { symbol } => drop(self.holds.insert(symbol, *record)),
            Deed::ShortTest { symbol, test: ShortTest::Started, .. } => {
                self.short_tests.insert(symbol, record.acted.number);
            }
            Deed::ShortTest { symbol, .. } => drop(self.short_tests.remove(&symbol)),
            Deed::AddAccount { account, .. } | Deed::Verify { account, .. } => {
                self.verifications.insert(account, (record.acted.by, record.acted.time));
            }
            _ => {}
        }
    }

    /// Takes the next event; the act that it completes, if any.
    pub(super) fn take(&mut self, event: &EventBody) -> Option<Answered> {
        match *event {
            EventBody::Shown(shown) => self.shown.push(shown),
            EventBody::Looked(looked) => {
                self.journal.follow_part(&looked);
                return Some(Answered::Looked(looked, std::mem::take(&mut self.shown)));
            }
            EventBody::Proposed(m) if let Some(Deed::BustPart { number, .. }) = m.deed.open() => {
                self.journal.gather(number);
            }
            EventBody::Swept(swept) => drop(self.swept.insert(swept.act, swept.count)),
            EventBody::Enacted(enacted) => enacted.deed.open().iter().for_each(|d| self.enact(d)),
            _ => self.trading.take(event),
        }
        let record = self.recorder.take(event)?;
        self.note(&record);
        self.trading.note(&record);
        self.journal.push(record);
        Some(Answered::Recorded(record))
    }

    /// Follows a deed that took effect. It may have no record: the exchange starts and ends price tests by itself, too.
    fn enact(&mut self, deed: &Deed) {
        self.roster.apply(deed);
        self.outstanding.apply(*deed);
        if let Deed::ShortTest { symbol, test, .. } = deed
            && *test != ShortTest::Started
        {
            self.short_tests.remove(symbol);
        }
    }

    /// True if `member`, a risk officer's firm or `None`, may see what belongs to the firm with this index.
    fn shows(&self, member: Option<FirmName>, firm: u16) -> bool {
        member.is_none_or(|member| self.firm_name(firm) == member)
    }

    fn firm_name(&self, firm: u16) -> FirmName {
        self.roster.firms[usize::from(firm)].name
    }

    /// A risk officer sees the acts of the firm's officers, and those that have changed something of the firm.
    fn shows_record(&self, member: Option<FirmName>, record: &Record) -> bool {
        use Deed::*;
        let target = match record.deed {
            _ if member.is_none_or(|member| member == record.acted.member) => return true,
            _ if !record.is_done() => return false,
            AddFirm { firm, .. }
            | Block { firm, .. }
            | Unblock { firm, .. }
            | SetPrevention { firm, .. } => Target::Firm(firm),
            AddAccount { account, .. }
            | Verify { account, .. }
            | Deposit { account, .. }
            | Withdraw { account, .. } => Target::Account(account),
            AddSession { user, .. }
            | NewKey { user, .. }
            | RotateKey { user, .. }
            | Disconnect { user } => Target::Session(user),
            Cancel { target } | SetLimit { target, .. } | Restrict { target, .. } => target,
            // Also a bust: it names the other side, whom a member must not know.
            _ => return false,
        };
        let firm = self.roster.place(target).ok().and_then(|place| self.roster.firm_of(place));
        firm.is_some_and(|firm| self.shows(member, firm))
    }

    /// The records from number `cursor` down; from the newest one if it is 0.
    pub(super) fn history(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let records = self.journal.records();
        let end = records.partition_point(|record| cursor == 0 || record.acted.number.0 <= cursor);
        let shown = records[..end].iter().rev().filter(|record| self.shows_record(member, record));
        Page::of(shown.map(|record| (record.acted.number.0, *record)))
    }

    /// The requests that wait at `now`, from number `cursor` on.
    pub(super) fn requests(&self, member: Option<FirmName>, cursor: u64, now: Nanos) -> Page {
        let shown = self.journal.waiting(now).filter(|record| self.shows_record(member, record));
        Page::of(shown.map(|record| (record.acted.number.0, *record)).filter(|row| row.0 >= cursor))
    }

    /// The acts of the halts and holds in force, from `cursor` on: the market's halt, then two places for each symbol. That of a
    /// halt is public, and that of a hold is not for a `member`.
    pub(super) fn halts(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let halt = |target, code: Option<_>| code.and(self.halts.get(&target));
        let symbols = self.roster.symbols.iter().flat_map(|listing| {
            let symbol = listing.spec.symbol;
            let is_told = member.is_none() && listing.is_held(self.trading.itch_state(symbol));
            [
                halt(Target::Symbol(symbol), listing.halt),
                self.holds.get(&symbol).filter(|_| is_told),
            ]
        });
        let all = (0..).zip([halt(Target::Market, self.roster.halt)].into_iter().chain(symbols));
        Page::of(all.skip(cursor as usize).filter_map(|(at, record)| Some((at, *record?))))
    }

    pub(super) fn symbols(&self, cursor: u64) -> Page {
        Page::of(from(cursor, &self.roster.symbols).map(|(at, listing)| {
            let (spec, halt) = (&listing.spec, listing.halt.or(self.roster.halt));
            let (call, breaker) = self.trading.state(spec.symbol);
            // An operator's halt may have any reason, and comes first.
            let breaker = breaker.filter(|_| halt.is_none());
            let row = SymbolRow {
                symbol: spec.symbol,
                price_min: spec.price_min,
                price_max: spec.price_max,
                reference: listing.reference,
                lot: spec.lot,
                halt_code: halt.or(breaker).unwrap_or_default(),
                halted: halt.or(breaker).is_some(),
                call,
                breaker: breaker.map_or(0, |reason| reason.0[3].saturating_sub(b'0')),
                change: match listing.next_name {
                    Symbol::BLANK => b'D',
                    name if name == spec.symbol => 0,
                    _ => b'R',
                },
                split_new: listing.split.0,
                split_old: listing.split.1,
                dividend: listing.dividend,
            };
            (at, row)
        }))
    }

    /// The symbols that are held or under the price test, from index `cursor` on.
    pub(super) fn measures(&self, cursor: u64) -> Page {
        Page::of(from(cursor, &self.roster.symbols).filter_map(|(at, listing)| {
            let symbol = listing.spec.symbol;
            let held = listing.is_held(self.trading.itch_state(symbol));
            let row = MeasureRow {
                symbol,
                reserved: 0,
                short_test_act: self.short_tests.get(&symbol).copied().unwrap_or(Seq(0)),
                held,
                short_test: listing.short_test,
                zero: [0; 6],
            };
            (held || row.short_test != ShortTest::Off).then_some((at, row))
        }))
    }

    pub(super) fn firms(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let shown =
            from(cursor, &self.roster.firms).filter(|(at, _)| self.shows(member, *at as u16));
        Page::of(shown.map(|(at, firm)| {
            let ([blocked_by_venue, blocked_by_itself], prevention) =
                (firm.blocks, firm.prevention);
            (
                at,
                FirmRow {
                    firm: firm.name,
                    blocked_by_venue,
                    blocked_by_itself,
                    prevention,
                    zero: 0,
                },
            )
        }))
    }

    pub(super) fn accounts(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let shown = from(cursor, &self.roster.accounts).filter(|(_, a)| self.shows(member, a.firm));
        Page::of(shown.map(|(at, account)| {
            let (verified_by, verified_at) = self
                .verifications
                .get(&account.name)
                .copied()
                .filter(|_| account.verified)
                .unwrap_or((Operator::BLANK, Nanos(0)));
            let (firm, verified) = (self.firm_name(account.firm), account.verified);
            (
                at,
                AccountRow {
                    account: account.name,
                    firm,
                    verified_by,
                    verified_at,
                    verified,
                    zero: [0; 7],
                },
            )
        }))
    }

    /// An operator of the venue also gets those of removed accounts, whose letters stay taken.
    pub(super) fn numbers(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let firm_of =
            |account| self.roster.firm_of(self.roster.place(Target::Account(account)).ok()?);
        let is_shown = |account| {
            member.is_none() || firm_of(account).is_some_and(|firm| self.shows(member, firm))
        };
        let shown = from(cursor, self.roster.numbers.all()).filter(|(_, row)| is_shown(row.0));
        Page::of(shown.map(|(at, &(account, number))| (at, NumberRow { account, number })))
    }

    /// Empty for a risk officer: its changes would tell of other firms' transfers.
    pub(super) fn outstanding(&self, member: Option<FirmName>, cursor: u64) -> Page {
        let shown = from(cursor, &self.roster.symbols).filter(|_| member.is_none());
        Page::of(shown.map(|(at, listing)| {
            let symbol = listing.spec.symbol;
            (at, OutstandingRow { symbol, shares: self.outstanding.get(symbol) })
        }))
    }

    /// `rates`: those of the configuration.
    pub(super) fn sessions(
        &self,
        member: Option<FirmName>,
        cursor: u64,
        board: &SessionBoard,
        rates: &BTreeMap<User, Rate>,
    ) -> Page {
        let shown =
            from(cursor, &self.roster.sessions).filter(|(_, s)| self.shows(member, s.spec.firm));
        Page::of(shown.map(|(at, access)| {
            let (slot, spec) = (SessionSlot(at as u16), &access.spec);
            let ((_, binding), firm) =
                (board.binding(slot), &self.roster.firms[usize::from(spec.firm)]);
            let configured = rates.get(&spec.user).copied().unwrap_or_default();
            let or = |set: u32, configured| if set == 0 { configured } else { set };
            let row = SessionRow {
                user: spec.user,
                firm: firm.name,
                account: self.roster.accounts[usize::from(spec.default_account.0)].name,
                logged_in: binding.bound,
                blocked: firm.blocked(),
                since: binding.login_time,
                heard: board.last_heard(slot),
                rate: or(access.rate, configured.per_second),
                burst: or(access.burst, configured.burst),
                ip: binding.address.ip().octets(),
                port: binding.address.port(),
                has_derived_key: ![0, SERVICES_KEY_NUMBER].contains(&access.key),
                zero: 0,
            };
            (at, row)
        }))
    }

    /// The user and the number of the key that `record` has made, while that key is in use.
    pub(super) fn key_of(&self, record: &Record) -> Option<(User, u64)> {
        let (Deed::NewKey { user, key }
        | Deed::RotateKey { user, key }
        | Deed::AddSession { user, key, .. }) = record.deed
        else {
            return None;
        };
        let Ok(Place::Session(slot)) = self.roster.place(Target::Session(user)) else {
            return None;
        };
        let is_in_use = record.is_done() && self.roster.sessions[usize::from(slot.0)].key == key;
        (is_in_use && key != SERVICES_KEY_NUMBER).then_some((user, key))
    }
}

/// The items from index `cursor` on, each with its index.
pub(super) fn from<T>(cursor: u64, items: &[T]) -> impl Iterator<Item = (u64, &T)> {
    let rest = usize::try_from(cursor).ok().and_then(|at| items.get(at..)).unwrap_or_default();
    rest.iter().enumerate().map(move |(at, item)| (cursor + at as u64, item))
}
