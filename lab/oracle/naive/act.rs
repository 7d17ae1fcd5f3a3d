//! Acts: the outcome of each one, found by reading the day's records again, and what its deed does.

use super::controls::mark;
use super::judge::refuse_if;
use super::sweep::Asker;
use super::{Account, Naive, Session};
use rialto_base::types::*;
use rialto_exchange::act::*;
use rialto_exchange::command::Phase;
use rialto_exchange::event::*;
use rialto_exchange::genesis::{AccountSpec, SessionSpec, SymbolSpec};

/// Requests that wait at most.
const REQUESTS_MAX: usize = 256;

fn with_key(mut deed: Deed, number: u64) -> Deed {
    let is_for_services = matches!(deed, Deed::AddSession { key: u64::MAX, .. });
    if let Deed::NewKey { key, .. } | Deed::AddSession { key, .. } = &mut deed
        && !is_for_services
    {
        *key = number;
    }
    deed
}

fn transfer_id(deed: &Deed) -> Option<TransferId> {
    match deed {
        Deed::Deposit { id, .. } | Deed::Withdraw { id, .. } => Some(*id),
        _ => None,
    }
}

fn needs_two(deed: &Deed) -> bool {
    use Deed::*;
    let adds =
        matches!(deed, AddFirm { .. } | AddAccount { .. } | AddSession { .. } | AddSymbol { .. });
    let is_final = matches!(
        deed,
        Close {} | Split { .. } | Dividend { .. } | Bust { .. } | BustRange { .. } | Price { .. }
    );
    let asks = matches!(deed, NewKey { key, .. } | RotateKey { key, .. } if *key >= 1 << 63);
    let lists = matches!(deed, Rename { .. } | Delist { .. });
    adds || is_final || lists || asks || transfer_id(deed).is_some()
}

impl Naive {
    pub(super) fn on_act(&mut self, act: &Act, time: Nanos) {
        let (id, by, member) = (act.id, act.by, act.member);
        let looked = |refusal| Looked { id, by, refusal, zero: [0; 7] };
        let mut deed = match act
            .deed
            .open()
            .filter(|deed| self.genesis.core_version >= 4 || deed.fits_version_3())
        {
            None | Some(Deed::PriceOfRecord { .. } | Deed::NextAuction { .. }) => {
                return self.say(looked(Refusal::Unreadable as u8));
            }
            Some(Deed::Revoke { .. } | Deed::RotateKey { .. }) if self.genesis.core_version < 7 => {
                return self.say(looked(Refusal::Unreadable as u8));
            }
            Some(deed @ Deed::Show { target }) => {
                let allowed = self.check_not_revoked(by).and(self.check_allowed(member, &deed));
                let refusal = allowed.and(self.check_deed(&deed)).err();
                if refusal.is_none() {
                    self.show(target);
                }
                return self.say(looked(refusal.map_or(0, |refusal| refusal as u8)));
            }
            Some(part @ Deed::BustPart { .. }) if by.is_blank() => return self.bust_part(id, part),
            Some(Deed::Price { symbol, price, .. }) => {
                Deed::Price { symbol, price, source: MatchNumber(0) }
            }
            Some(Deed::ShortTest { symbol, test, .. }) => {
                Deed::ShortTest { symbol, test, locate: Locate(0) }
            }
            Some(Deed::BustRange { range, standing }) => {
                Deed::BustRange { range: range.unbegun(), standing }
            }
            Some(deed @ (Deed::NewKey { .. } | Deed::RotateKey { .. }))
                if self.genesis.core_version >= 4 =>
            {
                deed
            }
            Some(deed) => with_key(deed, 0),
        };
        if self.records.iter().any(|record| (record.acted.id, record.acted.by) == (id, by)) {
            return;
        }
        if let Deed::Block { own, .. }
        | Deed::Unblock { own, .. }
        | Deed::SetLimit { own, .. }
        | Deed::Restrict { own, .. } = &mut deed
        {
            *own = !member.is_blank();
        }
        let acted = Acted { number: self.seq, time, id, by, member, ..Acted::NONE };
        let mut record = Record::new(acted, deed, act.why);
        let outcome = self.decide(&mut record, act.lapse_seconds).unwrap_or_else(Outcome::Refused);
        record.acted = record.acted.with(outcome);
        for text in record.why.0 {
            if text.is_empty() {
                break;
            }
            self.say(ActReason { text });
        }
        if outcome == Outcome::Done {
            record.deed = match record.deed {
                Deed::NewKey { user, key } => Deed::NewKey { user, key: key ^ time.0 },
                Deed::RotateKey { user, key } => Deed::RotateKey { user, key: key ^ time.0 },
                deed => with_key(deed, time.0),
            };
            self.say(Enacted { deed: record.deed.pack() });
        } else {
            self.say(Proposed { deed: record.deed.pack() });
        }
        self.say(record.acted);
        if outcome != Outcome::Refused(Refusal::JournalFull) {
            self.records.push(record);
        }
        if outcome == Outcome::Refused(Refusal::Lacks) {
            self.say(self.lacking(&self.reversal(&record.deed)).expect("it was refused for this"));
        }
        if outcome == Outcome::Done {
            self.perform(record.deed, member);
            self.set(record.deed);
            self.announce(record.deed);
        }
    }

    /// Whether the journal's reserve takes this deed of an operator.
    fn is_reserved(&self, deed: &Deed) -> bool {
        let (room, controls) = (usize::from(self.genesis.admin.room.acts), &self.controls);
        let stoppable = self.genesis.symbols_max() + self.genesis.firms_max() + 1;
        let reserve = (2 * stoppable).min(65_535 - room);
        let part = match *deed {
            Deed::Resume { .. } | Deed::Unblock { .. } => reserve / 2,
            Deed::Halt { target, .. } if controls.halts.contains_key(&target) => return false,
            Deed::Block { firm, .. } if controls.blocks.contains(&(firm, false)) => return false,
            Deed::Halt { .. } | Deed::Block { .. } if self.check_deed(deed).is_ok() => reserve,
            _ => return false,
        };
        self.rules.reserves_stops() && room > 0 && self.records.len() < room + part
    }

    /// Rows 4 to 15. Writes into `record` which request it decides or repeats.
    fn decide(&self, record: &mut Record, lapse_seconds: u32) -> Result<Outcome, Refusal> {
        use Deed::*;
        let Acted { by, member, time, .. } = record.acted;
        let sent = record.deed;
        let stops = matches!(
            sent,
            Halt { .. }
                | Block { .. }
                | Cancel { .. }
                | NewKey { .. }
                | Disconnect { .. }
                | Breaker { .. }
                | Hold { .. }
        );
        let sixteenths = match (member.is_blank(), stops) {
            (true, _) if matches!(sent, Resume { .. } | Unblock { .. } | Uncross { .. }) => 16,
            (true, _) if matches!(sent, Revoke { .. }) => 16,
            (true, true) => 15,
            (true, false) | (false, true) => 14,
            (false, false) => 12,
        };
        let room = usize::from(self.genesis.admin.room.acts);
        let fits = self.records.len() < room * sixteenths / 16;
        refuse_if(!(fits || member.is_blank() && self.is_reserved(&sent)), Refusal::JournalFull)?;
        let of_member = self.records.iter().filter(|record| record.acted.member == member).count();
        let share = (room / 16).max(32) * if stops { 4 } else { 3 } / 4;
        refuse_if(!member.is_blank() && of_member >= share, Refusal::JournalFull)?;
        self.check_not_revoked(by)?;
        self.check_allowed(member, &sent)?;
        let ends_prevention = matches!(sent, SetPrevention { prevention: Prevention::None, .. });
        refuse_if(ends_prevention && self.has_binding_prevention(member), Refusal::NotAllowed)?;
        let approves = matches!(sent, Approve { .. });
        if let Approve { request, .. } | Decline { request } = sent {
            let asked = self.waiting(time).find(|asked| asked.acted.number == request);
            let asked = asked.ok_or(Refusal::NoRequest)?;
            refuse_if(approves && asked.acted.by == by, Refusal::SamePerson)?;
            record.acted = Acted { asked_by: asked.acted.by, request, ..record.acted };
            record.deed = asked.deed;
            match (sent, &mut record.deed) {
                (Approve { standing: Standing::NONE, .. }, _) => {}
                (
                    Approve { standing: newer, .. },
                    Bust { standing, .. } | BustRange { standing, .. },
                ) => *standing = newer,
                _ => {}
            }
            record.why = if record.why.is_empty() { asked.why } else { record.why };
            if !approves {
                return Ok(Outcome::Declined);
            }
        }
        let deed = record.deed;
        self.check_deed(&deed)?;
        if let Some((same, number)) = self.earlier_transfer(&deed) {
            refuse_if(!same || approves, Refusal::IdUsed)?;
            record.acted.request = number;
            return Ok(Outcome::Repeated);
        }
        self.check_possible(member, &deed)?;
        if approves || !needs_two(&deed) || lapse_seconds == 0 {
            return Ok(Outcome::Done);
        }
        if let Some(same) = self.waiting(time).find(|asked| asked.deed == deed) {
            record.acted.request = same.acted.number;
            return Ok(Outcome::Repeated);
        }
        let mut ids = self.waiting(time).filter_map(|asked| transfer_id(&asked.deed));
        refuse_if(ids.any(|id| Some(id) == transfer_id(&deed)), Refusal::IdUsed)?;
        refuse_if(self.waiting(time).count() == REQUESTS_MAX, Refusal::TooManyRequests)?;
        record.acted.lapses = time.plus(u64::from(lapse_seconds) * 1_000_000_000);
        Ok(Outcome::Requested)
    }

    /// `Revoked` if an act of any day has revoked this person.
    pub(super) fn check_not_revoked(&self, operator: Operator) -> Result<(), Refusal> {
        let mut all = self.genesis.admin.standing.iter().chain(&self.records);
        let revokes =
            |record: &Record| record.deed == Deed::Revoke { operator } && record.is_done();
        refuse_if(all.any(revokes), Refusal::Revoked)
    }

    /// True when the last act that gave `user` a key today left it the old one too.
    pub(super) fn has_two_keys(&self, user: User) -> bool {
        let done = self.records.iter().rev().filter(|record| record.is_done());
        let mut keys = done.filter_map(|record| match record.deed {
            Deed::NewKey { user: of, .. } if of == user => Some(false),
            Deed::RotateKey { user: of, .. } if of == user => Some(true),
            _ => None,
        });
        keys.next() == Some(true)
    }

    /// The day's acts, oldest first.
    pub fn acts(&self) -> &[Record] {
        &self.records
    }

    /// The requests that have not lapsed at `now`, and that no later act has decided.
    pub fn waiting(&self, now: Nanos) -> impl Iterator<Item = &Record> {
        let is_open = move |at: usize, request: &Acted| {
            let decides = |later: &Record| {
                later.acted.request == request.number && later.acted.outcome() != Outcome::Repeated
            };
            request.outcome() == Outcome::Requested
                && now < request.lapses
                && self.check_not_revoked(request.by).is_ok()
                && !self.records[at..].iter().any(decides)
        };
        let all = self.records.iter().enumerate();
        all.filter(move |(at, record)| is_open(*at, &record.acted)).map(|(_, record)| record)
    }

    /// For a transfer whose id is used: whether it was the same deed, and the number of its act.
    fn earlier_transfer(&self, deed: &Deed) -> Option<(bool, Seq)> {
        let (id, [of_id, of_deed]) = (transfer_id(deed)?, deed.transfer_marks()?);
        let mut done = self.records.iter().filter(|record| record.is_done());
        let today = done.find(|record| transfer_id(&record.deed) == Some(id));
        let before = self.genesis.admin.transfers.iter().find(|marks| marks[0] == of_id);
        let today = today.map(|record| (record.deed == *deed, record.acted.number));
        today.or(before.map(|marks| (marks[1] == of_deed, Seq(0))))
    }

    /// What a deed adds, moves or ends. A standing deed does none of this.
    fn perform(&mut self, deed: Deed, member: FirmName) {
        let firm_index = |name| self.today.firms.iter().position(|firm| *firm == name);
        match deed {
            Deed::AddFirm { firm, .. } => self.today.firms.push(firm),
            Deed::AddAccount { account: name, firm, .. } => {
                let firm = firm_index(firm).expect("it is known") as u16;
                let (cash, limits, positions) = Default::default();
                self.today.accounts.push(AccountSpec { name, firm, cash, limits, positions });
                let none = vec![0; self.books.len()];
                self.accounts.push(Account { cash: 0, shares: none.clone(), executed: none });
            }
            Deed::AddSession { user, firm, account, .. } => {
                let firm = firm_index(firm).expect("it is known") as u16;
                let default_account = self.account_slot(account).expect("it is known");
                self.today.sessions.push(SessionSpec { user, firm, default_account });
                self.sessions.push(Session::NEW);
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
                let spec = SymbolSpec { symbol, tick, lot, price_min, price_max, protection };
                self.today.symbols.push(spec);
                self.book_prices.push((price_min.0, price_max.0));
                self.books.push(Default::default());
                self.markets.push(Default::default());
                self.last.push(None);
                for account in &mut self.accounts {
                    account.shares.push(0);
                    account.executed.push(0);
                }
                for (limit, value) in [(Limit::Reference, reference.0), (Limit::Band, band)] {
                    let (target, value) = (Target::Symbol(symbol), value.into());
                    self.set(Deed::SetLimit { target, limit, value, own: false });
                }
            }
            Deed::Deposit { account, symbol, amount, .. } => {
                *self.holding(account, symbol) += amount
            }
            Deed::Withdraw { account, symbol, amount, .. } => {
                *self.holding(account, symbol) -= amount
            }
            Deed::Block { firm, cancel, .. } => {
                for slot in self.slots() {
                    if self.firm_of_session(slot) == firm {
                        self.throw_out(slot, EndedBy::Block);
                    }
                }
                if cancel {
                    self.sweep_for_act(Asker::of(member), Target::Firm(firm));
                }
            }
            Deed::Cancel { target } => self.sweep_for_act(Asker::of(member), target),
            Deed::NewKey { user, .. } => {
                self.throw_out(self.session_slot(user).expect("it is known"), EndedBy::NewKey);
            }
            Deed::Disconnect { user } => {
                self.throw_out(self.session_slot(user).expect("it is known"), EndedBy::Operator);
            }
            Deed::Call { symbol } => self.call_by_act(self.locate(symbol).expect("it is known")),
            Deed::Uncross { symbol } => {
                self.uncross_by_act(self.locate(symbol).expect("it is known"))
            }
            Deed::Hold { symbol } => self.hold_by_act(self.locate(symbol).expect("it is known")),
            Deed::Price { symbol, price, .. } => {
                self.price_by_act(self.locate(symbol).expect("it is known"), price.0);
            }
            Deed::ShortTest { symbol, test, .. } => {
                let locate = self.locate(symbol).expect("it is known");
                self.market_mut(locate).fall = None;
                self.set_short_test(locate, test);
                if self.rules.steps_count_work() {
                    self.step_one(locate);
                }
            }
            Deed::Breaker { level } => self.reach_level(level, None),
            Deed::Bust { .. } => self.bust(&deed),
            _ => {}
        }
    }

    /// An account's shares of a symbol, or its cash for a blank one.
    fn holding(&mut self, account: AccountName, symbol: Symbol) -> &mut u64 {
        let (slot, locate) =
            (self.account_slot(account).expect("it is known"), self.locate(symbol));
        let account = &mut self.accounts[slot.0 as usize];
        match locate {
            None => &mut account.cash,
            Some(locate) => &mut account.shares[locate.0 as usize - 1],
        }
    }

    /// What a deed leaves in force. A standing deed about an unknown name leaves nothing.
    pub(super) fn set(&mut self, deed: Deed) {
        let targets = match deed {
            Deed::Halt { target, .. } | Deed::SetLimit { target, .. } => [target; 2],
            Deed::Restrict { target, symbol, .. } => [target, Target::Symbol(symbol)],
            Deed::Verify { account, .. } => [Target::Account(account); 2],
            Deed::Block { firm, .. } | Deed::SetPrevention { firm, .. } => [Target::Firm(firm); 2],
            _ => [Target::Market; 2],
        };
        if targets.into_iter().any(|target| self.check_known(target).is_err()) {
            return;
        }
        let controls = &mut self.controls;
        match deed {
            Deed::Halt { target, code } => _ = controls.halts.insert(target, code),
            Deed::Resume { target } => {
                controls.halts.remove(&target);
                self.breaker.halts &= target != Target::Market;
            }
            Deed::Close {} => controls.closed = true,
            Deed::AddFirm { firm, bounds, prevention } => {
                controls.set_bounds(Target::Firm(firm), bounds);
                controls.preventions.insert(firm, prevention);
            }
            Deed::AddAccount { account, bounds, verified, .. } => {
                controls.set_bounds(Target::Account(account), bounds);
                mark(&mut controls.unverified, account, !verified);
            }
            Deed::AddSession { user, rate, burst, .. } => {
                for (limit, value) in [(Limit::Rate, rate), (Limit::Burst, burst)] {
                    controls.set_limit((Target::Session(user), limit, false), value.into());
                }
            }
            Deed::Verify { account, verified } => {
                mark(&mut controls.unverified, account, !verified)
            }
            Deed::Block { firm, own, .. } => mark(&mut controls.blocks, (firm, own), true),
            Deed::Unblock { firm, own } => {
                controls.blocks.retain(|block| block.0 != firm || (own && !block.1));
            }
            Deed::SetLimit { target, limit, value, own } => {
                controls.set_limit((target, limit, own), value);
                if let Target::Symbol(symbol) = target {
                    let locate = self.locate(symbol).expect("it is known");
                    self.make_band(locate);
                    if limit == Limit::Reference {
                        self.repair_reference(locate, value as u32);
                    }
                }
            }
            Deed::Restrict { target: Target::Market, symbol, own, .. } => {
                let locate = self.locate(symbol).expect("it is known");
                self.market_mut(locate).short_test =
                    if own { ShortTest::Started } else { ShortTest::Continues };
            }
            Deed::Restrict { target, symbol, on, own } => {
                mark(&mut controls.restrictions, (target, symbol, own), on);
            }
            Deed::SetPrevention { firm, prevention } => {
                controls.preventions.insert(firm, prevention);
            }
            _ => {}
        }
    }

    /// What the feed and a new session hear of a deed.
    fn announce(&mut self, deed: Deed) {
        match deed {
            Deed::Halt { target, .. } | Deed::Resume { target } => self.announce_halt(target),
            Deed::Close {} => {
                self.phase = Phase::Closed;
                self.say_close();
                self.follow_phase();
            }
            Deed::AddSymbol { symbol, lot, .. } => {
                let locate = Locate(self.books.len() as u16);
                self.say(Directory { locate, zero: [0; 2], lot, symbol });
                self.begin_listing(locate);
                self.say_state(locate);
            }
            Deed::AddSession { .. } => {
                let slot = SessionSlot(self.sessions.len() as u16 - 1);
                self.report(slot, SessionMark { code: b'S', zero: [0; 7] });
            }
            _ => {}
        }
    }

    /// Says that the halt of a symbol or of the market has begun or ended.
    pub(super) fn announce_halt(&mut self, target: Target) {
        for locate in self.locates() {
            let own = Target::Symbol(self.symbol(locate));
            let follows_market = !self.controls.halts.contains_key(&own);
            if target == own || (target == Target::Market && follows_market) {
                self.follow_halt(locate);
                self.say_state(locate);
            }
        }
    }

    fn throw_out(&mut self, slot: SessionSlot, by: EndedBy) {
        if !self.state_of(slot).bound {
            return;
        }
        self.end_binding(slot, by);
        let has_orders = !self.orders_of(slot).is_empty();
        if self.state_of(slot).cancel_on_disconnect && has_orders && !self.closing.contains(&slot) {
            self.closing.push_back(slot);
        }
    }
}
