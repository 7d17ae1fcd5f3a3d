//! The naive exchange: the rules of `apply` written down as plainly as they can be.
//!
//! Consumes the same commands and produces the same events and the same state hash as
//! [`Exchange`](rialto_exchange::Exchange); the model tests compare them after every command. Nothing here
//! is stored that can be worked out from something else: what an account holds, how much of its
//! day limit is taken and which price pages are in use are summed over the open orders each time
//! they are asked for. It is slow on purpose, and it stays: when both disagree, the rules decide.
//!
//! Shares types, command, event, deeds, genesis, views and hash functions with the fast exchange, and no
//! code; it must not know how the fast one works, except for the two things that show in its answers:
//! which arena slot an order gets (it is part of the reference) and when the price pages run out.

mod act;
mod auction;
mod band;
mod book;
mod breakers;
mod call;
mod controls;
mod judge;
mod kinds;
mod money;
mod order;
mod pending_cancel;
mod places;
mod queries;
mod range;
mod repair;
mod session;
mod short_test;
mod sweep;
mod timetable;
#[cfg(test)]
mod tests;
mod view;

use rialto_base::types::units::SECOND;
use std::collections::{BTreeMap, VecDeque};

use rialto_base::types::*;
use rialto_exchange::act::{Act, Deed, Limit, Record, Target};
use rialto_exchange::command::{Command, Mode, Phase, SymbolState};
use rialto_exchange::event::*;
use rialto_exchange::genesis::{Genesis, GenesisError};
use rialto_exchange::rules::Rules;
use rialto_exchange::state_hash;

/// Orders that one command may cancel; the rest goes on in Continue commands.
const MASS_CANCEL_MAX: usize = 256;

/// How far the day has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Day {
    /// Genesis has not been applied.
    New,
    /// Business.
    Running,
    /// EndOfDay was applied, orders are still expiring.
    Ending,
    /// Everything has been said.
    Over,
}

/// One open order. It rests in its book, unless it waits as a stop or for an auction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Order {
    session: SessionSlot,
    urn: Urn,
    account: AccountSlot,
    locate: Locate,
    side: Side,
    mark: Option<ShortMark>,
    /// Its limit; of a market order, the protection price.
    price: Price,
    open: u32,
    /// Executed so far, in this order and in those that it replaced.
    executed: u32,
    /// What `decrement` has taken from them, in a day in which that counts.
    prevented: u32,
    capacity: u8,
    cross: u8,
    /// Its flags, of which those for post-only and prevention count; 0 in a day without them.
    flags: u8,
    /// For self-match prevention.
    group: Option<SelfMatchGroup>,
    cl_ord_id: ClOrdId,
    tif: u8,
    market: bool,
    hidden: bool,
    /// Its reference on the feed, and its place in a queue.
    rank: OrderRef,
    /// Shares that the feed has of it.
    shown: u32,
    /// Open shares with which it, or its last replace, was accepted, or to which it was reduced.
    entered: u32,
    /// This and the next three are 0 where it has none.
    peak: u32,
    stop: u32,
    expires: u64,
    last_date: u32,
    /// Number of the match that has triggered the stop; 0 = none has.
    triggered: u64,
    /// The stop is triggered, and no step has queued it yet.
    unqueued: bool,
    /// It was a stop, and has entered.
    was_stop: bool,
    /// The mass cancel that goes on has passed over it.
    passed: bool,
    /// The price test forbids it.
    forbidden: bool,
    /// It is a market stop that enters now.
    enters_as_market: bool,
    /// The reason of the table that has no place for it, so that it only trades; or 0.
    lacks: u16,
    /// Orders that it has canceled on its way in, because they were pending cancel.
    contacts: u64,
}

impl Order {
    fn side_letter(&self) -> u8 {
        self.mark.map_or(self.side.letter(), ShortMark::letter)
    }

    fn mark_number(&self) -> u8 {
        self.mark.map_or(0, |mark| mark as u8)
    }
}

/// What a symbol has beside its orders.
#[derive(Clone, Default)]
struct Market {
    short_test: rialto_exchange::act::ShortTest,
    fall: Option<short_test::Fall>,
    call: Option<call::Call>,
    /// The match that has the price of record; 0 = none has.
    source: u64,
    /// Of the moving band; 0 = none yet.
    middle: u32,
    /// The matches of the window: number of the part, and price.
    window: Vec<(u64, u32)>,
    /// From `Hold` until `Uncross`.
    is_held: bool,
    stale: Option<repair::Stale>,
}

/// What an account owns; how much of it is held follows from its open orders.
#[derive(Clone, Debug)]
struct Account {
    cash: u64,
    /// By locate - 1.
    shares: Vec<u64>,
    /// Shares executed today, bought and sold, by locate - 1.
    executed: Vec<u64>,
}

/// What canceled an order.
#[derive(Clone, Copy)]
struct Cause {
    /// Letter on the wire.
    reason: u8,
    by: CanceledBy,
    /// Reason of the replace that was refused, 0 without one.
    refused: u16,
}

impl Cause {
    fn by_terms(reason: u8) -> Cause {
        Cause { reason, by: CanceledBy::Terms, refused: 0 }
    }
}

/// One session's day.
#[derive(Clone, Debug)]
struct Session {
    bound: bool,
    cancel_on_disconnect: bool,
    generation: u32,
    login_time: Option<Nanos>,
    /// Next client sequence.
    next: u64,
    /// Next report number.
    next_report: u64,
    last_urn: u32,
}

impl Session {
    const NEW: Session = Session {
        bound: false,
        cancel_on_disconnect: false,
        generation: 0,
        login_time: None,
        next: 1,
        next_report: 1,
        last_urn: 0,
    };
}

/// Shown and hidden orders of a side by price, in the order in which they trade.
type Levels = BTreeMap<u32, VecDeque<OrderRef>>;

/// The naive exchange.
#[derive(Clone)]
pub struct Naive {
    genesis: Genesis,
    /// The same with what acts have added, and with the bands of now.
    today: Genesis,
    controls: controls::Controls,
    records: Vec<Record>,
    /// Those that wait, the next one first.
    sweeps: Vec<sweep::Sweep>,
    day: Day,
    phase: Phase,
    mode: Mode,
    said_open: bool,
    said_close: bool,
    /// Lowest and highest price of each book, by locate - 1.
    book_prices: Vec<(u32, u32)>,
    /// The price of record, by locate - 1.
    last: Vec<Option<Price>>,
    /// The last second that was said.
    second: u64,
    rules: Rules,
    /// Bytes of Genesis still to come.
    genesis_left: usize,
    /// When the message being applied was received; 0 = none is.
    received: Nanos,
    /// By locate - 1, then by side.
    books: Vec<[Levels; 2]>,
    /// By locate - 1.
    markets: Vec<Market>,
    breaker: breakers::Breaker,
    /// The matches of the range of busts that is under way, and whether their cash and shares have gone back.
    parts: VecDeque<range::Part>,
    is_booked: bool,
    /// The symbol at which the last step for all has ended with work left; 0 = none.
    turn: u16,
    /// Renames and delistings of an earlier incarnation.
    waiting: Vec<Deed>,
    /// Times of the command being applied, and of the last Tick, ns.
    now: u64,
    ticked: u64,
    /// Time of the last Tick in mode Normal, and the earliest end of a call after an outage, ns.
    served: u64,
    /// Mode Normal was said in mode Normal.
    is_paced: bool,
    usable: u64,
    /// The last change of the phase by a Phase command: from, to.
    changed: (Phase, Phase),
    accounts: Vec<Account>,
    sessions: Vec<Session>,
    /// Every open order, oldest first: references count up.
    orders: BTreeMap<OrderRef, Order>,
    /// Slots given back, the last one on top; below them stand those never used.
    free_slots: Vec<u32>,
    slots_used: u32,
    refs_issued: u32,
    matches: u64,
    feed: u64,
    /// Sessions whose mass cancel is not done yet, first come first.
    closing: VecDeque<SessionSlot>,
    /// Those of them that an auction waits for.
    closing_first: Vec<SessionSlot>,
    /// Events of the command being applied.
    out: Vec<Event>,
    seq: Seq,
    chain: u64,
}

impl Naive {
    /// True when the firm cannot turn its self-match prevention off.
    fn has_binding_prevention(&self, firm: Alpha<4>) -> bool {
        self.genesis
            .binding_prevention
            .iter()
            .any(|&at| self.genesis.firms[usize::from(at)] == firm)
    }

    /// The renames and delistings with which the day has begun.
    pub fn waiting_deeds(&self) -> &[Deed] {
        &self.waiting
    }

    /// An exchange before its first command. Fails as [`Genesis::check`] does.
    pub fn new(genesis: &Genesis) -> Result<Naive, GenesisError> {
        genesis.check()?;
        let symbols = genesis.symbols.len();
        let accounts = genesis.accounts.iter().map(|spec| {
            let mut shares = vec![0; symbols];
            for &(locate, count) in &spec.positions {
                shares[locate.0 as usize - 1] += count;
            }
            Account { cash: spec.cash.0, shares, executed: vec![0; symbols] }
        });
        let prices = genesis.symbols.iter().map(|spec| (spec.price_min.0, spec.price_max.0));
        let mut naive = Naive {
            today: genesis.clone(),
            controls: controls::Controls::default(),
            records: Vec::new(),
            sweeps: Vec::new(),
            day: Day::New,
            phase: Phase::PreOpen,
            mode: Mode::Normal,
            said_open: false,
            said_close: false,
            book_prices: prices.collect(),
            last: vec![None; symbols],
            second: 0,
            rules: genesis.rules()?,
            genesis_left: genesis.encode().len(),
            received: Nanos(0),
            books: vec![Default::default(); symbols],
            markets: vec![Market::default(); symbols],
            breaker: breakers::Breaker::default(),
            parts: VecDeque::new(),
            is_booked: false,
            turn: 0,
            waiting: genesis.register.waiting_deeds().collect(),
            now: 0,
            ticked: 0,
            served: 0,
            is_paced: false,
            usable: 0,
            changed: (Phase::PreOpen, Phase::PreOpen),
            accounts: accounts.collect(),
            sessions: vec![Session::NEW; genesis.sessions.len()],
            orders: BTreeMap::new(),
            free_slots: Vec::new(),
            slots_used: 0,
            refs_issued: 0,
            matches: 0,
            feed: 0,
            closing: VecDeque::new(),
            closing_first: Vec::new(),
            out: Vec::new(),
            seq: Seq(0),
            chain: state_hash::CHAIN_START,
            genesis: genesis.clone(),
        };
        for account in &genesis.accounts {
            naive.controls.set_bounds(Target::Account(account.name), account.limits.into());
        }
        for reference in &genesis.references {
            let key = (Target::Symbol(naive.symbol(reference.locate)), Limit::Reference, false);
            naive.controls.set_limit(key, reference.price.0.into());
            naive.center(reference.locate, reference.price.0);
        }
        for band in &genesis.admin.bands {
            let key = (Target::Symbol(naive.symbol(band.locate)), Limit::Band, false);
            naive.controls.set_limit(key, band.percent.into());
            naive.book_prices[band.locate.0 as usize - 1] = (band.price_min.0, band.price_max.0);
        }
        genesis.admin.standing.iter().for_each(|record| naive.set(record.deed));
        for (market, spec) in naive.markets.iter_mut().zip(&genesis.symbols) {
            market.is_held = genesis.register.held.contains(&spec.symbol);
        }
        Ok(naive)
    }

    /// Applies one command; its events go to `sink` in order. The first command is Genesis.
    pub fn apply(
        &mut self,
        seq: Seq,
        time: Nanos,
        command: &Command<'_>,
        sink: &mut impl EventSink,
    ) {
        self.seq = seq;
        (self.now, self.received) = (time.0, Nanos(0));
        let can_end_call = matches!(command, Command::Tick | Command::Phase(_) | Command::Continue);
        if can_end_call && self.is_paced && (self.day, self.mode) == (Day::Running, Mode::Normal) {
            self.come_back();
        }
        match (self.day, command) {
            (Day::New, Command::Genesis(bytes)) => {
                // The record may have a history of names beside the values.
                self.genesis_left = self.genesis_left.saturating_sub(bytes.len());
                if self.genesis_left == 0 {
                    self.second = time.0 / SECOND;
                    self.on_genesis();
                }
            }
            (Day::Running, Command::Message(head, body)) => {
                self.received = head.received;
                self.on_message(head, body, &Origin::default());
            }
            (Day::Running, Command::MessageFrom(head, body, origin)) => {
                self.received = head.received;
                self.on_message(head, body, origin);
            }
            (Day::Running, Command::Tick) => self.on_tick(),
            (Day::Running, Command::Login(login)) => self.on_login(login),
            (Day::Running, Command::Logoff(logoff)) => self.on_logoff(logoff),
            (Day::Running, Command::SessionDown(down)) => self.on_session_down(down),
            (Day::Running, Command::Phase(phase)) => self.on_phase(*phase),
            (Day::Running, Command::SymbolState(state)) => self.on_symbol_state(state),
            (Day::Running, Command::Mode(mode)) => self.on_mode(*mode),
            (Day::Running, Command::Act(bytes)) if self.rules.acts() => {
                self.on_act(&Act::get(*bytes).expect("any bytes are an act"), time);
                self.halt_at_once();
            }
            (Day::Running | Day::Ending, Command::Continue) => self.on_continue(),
            (Day::Running, Command::EndOfDay) => self.on_end_of_day(),
            // After EndOfDay nothing but Continue does anything.
            _ => {}
        }
        self.hand_out(time, sink);
    }

    /// Applies one command as void: a block only takes its number.
    pub fn apply_void(
        &mut self,
        seq: Seq,
        time: Nanos,
        command: &Command<'_>,
        sink: &mut impl EventSink,
    ) {
        self.seq = seq;
        if let (Day::Running, Some((head, _))) = (self.day, command.message()) {
            self.on_void(head);
        }
        self.hand_out(time, sink);
    }

    fn hand_out(&mut self, time: Nanos, sink: &mut impl EventSink) {
        for event in std::mem::take(&mut self.out) {
            self.chain = state_hash::chain_event(self.rules, self.chain, &event);
            sink.emit(time, &event);
        }
    }

    /// Opening events of the day.
    fn on_genesis(&mut self) {
        self.day = Day::Running;
        self.say(System { code: b'O', zero: [0; 7] });
        for (i, spec) in self.today.symbols.clone().iter().enumerate() {
            let locate = Locate(i as u16 + 1);
            self.say(Directory { locate, zero: [0; 2], lot: spec.lot, symbol: spec.symbol });
        }
        self.locates().for_each(|locate| self.begin_first_call(locate));
        self.locates().for_each(|locate| self.say_state(locate));
        self.say(System { code: b'S', zero: [0; 7] });
        self.say_breaker_levels();
        for locate in self.locates() {
            if self.market(locate).is_held {
                self.say(Enacted { deed: Deed::Hold { symbol: self.symbol(locate) }.pack() });
            }
            self.say_next_auction(locate);
        }
        self.say_short_tests();
        for slot in self.slots() {
            self.report(slot, SessionMark { code: b'S', zero: [0; 7] });
        }
        self.genesis.trading.lasting.carried.clone().iter().for_each(|order| self.carry(order));
    }

    fn on_tick(&mut self) {
        let second = self.now / SECOND;
        let is_first = self.rules.clock_events() && second > self.second;
        if is_first {
            self.second = second;
            self.say(Clock { second: Nanos(second * SECOND) });
        }
        self.move_bands();
        self.ticked = self.now;
        if self.mode == Mode::Normal {
            self.served = self.now;
        }
        self.watch_index();
        self.watch_calls(is_first);
        self.step_all();
    }

    fn on_phase(&mut self, phase: Phase) {
        let is_call = matches!(phase, Phase::OpeningCall | Phase::ClosingCall);
        if self.controls.closed || (is_call && self.genesis.trading.auctions.is_none()) {
            return;
        }
        let before = std::mem::replace(&mut self.phase, phase);
        if phase == Phase::Open && !self.said_open {
            self.said_open = true;
            self.say(System { code: b'Q', zero: [0; 7] });
        }
        if phase == Phase::Closed {
            self.say_close();
        }
        if phase != before {
            self.changed = (before, phase);
            self.follow_phase();
            self.halt_at_once();
        }
    }

    fn say_close(&mut self) {
        if !self.said_close {
            self.said_close = true;
            self.say(System { code: b'M', zero: [0; 7] });
        }
    }

    fn on_symbol_state(&mut self, m: &SymbolState) {
        let known = m.locate.0 >= 1 && m.locate.0 as usize <= self.books.len();
        if !known || !matches!(m.state, b'H' | b'T') {
            return;
        }
        let (locate, symbol) = (m.locate, self.symbol(m.locate));
        let was_halted = self.halt_of(locate).is_some();
        if m.state == b'H' {
            self.controls.halts.insert(Target::Symbol(symbol), m.reason);
        } else {
            self.controls.halts.remove(&Target::Symbol(symbol));
        }
        if was_halted || m.state == b'H' {
            self.follow_halt(locate);
        }
        if self.feed_state(locate).0 == b'T' {
            self.say(TradingAction { locate, state: b'T', zero: 0, reason: m.reason, symbol });
        } else {
            self.say_state(locate);
        }
    }

    fn on_mode(&mut self, mode: Mode) {
        if mode == Mode::Normal {
            self.is_paced |= self.mode == mode;
            self.come_back();
        }
        if mode == self.mode {
            return;
        }
        self.mode = mode;
        for locate in self.locates() {
            if self.halt_of(locate).is_none() {
                self.say_state(locate);
            }
        }
    }

    /// The state of a symbol and its reason: by its halt, or else by the exchange's mode, or else by its call.
    fn feed_state(&self, locate: Locate) -> (u8, Alpha<4>) {
        match (self.halt_of(locate), self.mode) {
            (Some(code), _) => (b'H', code),
            (None, Mode::Normal) if self.call(locate).is_some() => (b'Q', Alpha::BLANK),
            (None, Mode::Normal) => (b'T', Alpha::BLANK),
            (None, Mode::CancelOnly) => (b'P', Alpha(*b"O1  ")),
            (None, Mode::Halt) => (b'H', Alpha(*b"O1  ")),
        }
    }

    fn say_state(&mut self, locate: Locate) {
        let (state, reason) = self.feed_state(locate);
        self.say(TradingAction { locate, state, zero: 0, reason, symbol: self.symbol(locate) });
    }

    fn slots(&self) -> impl Iterator<Item = SessionSlot> + use<> {
        (0..self.sessions.len() as u16).map(SessionSlot)
    }

    fn market(&self, locate: Locate) -> &Market {
        &self.markets[locate.0 as usize - 1]
    }

    fn market_mut(&mut self, locate: Locate) -> &mut Market {
        &mut self.markets[locate.0 as usize - 1]
    }

    fn state_of(&self, slot: SessionSlot) -> &Session {
        &self.sessions[slot.0 as usize]
    }

    fn session_mut(&mut self, slot: SessionSlot) -> &mut Session {
        &mut self.sessions[slot.0 as usize]
    }

    /// An event addressed to nobody.
    fn say(&mut self, body: impl Into<EventBody>) {
        self.emit(NO_SESSION, body.into(), false);
    }

    /// An event addressed to a session.
    fn report(&mut self, slot: SessionSlot, body: impl Into<EventBody>) {
        self.emit(slot, body.into(), false);
    }

    /// Numbers an event by the table in event.rs. `public` decides where the event does not tell if it is on the feed.
    fn emit(&mut self, session: SessionSlot, body: EventBody, public: bool) {
        use EventBody as E;
        let (is_report, on_feed) = match &body {
            E::System(_)
            | E::Directory(_)
            | E::TradingAction(_)
            | E::Rested(_)
            | E::Withdrawn(_)
            | E::Traded(_)
            | E::Crossed(_)
            | E::Imbalance(_)
            | E::Collars(_)
            | E::BreakerLevels(_) => (false, true),
            E::BreakerReached(e) => (false, e.level > 0 || !self.rules.has_standard_letters()),
            E::Enacted(_) => (false, public),
            E::Accepted(e) => (true, e.on_book == 1),
            E::Canceled(e) => (true, e.was_resting == 1),
            E::Executed(_) | E::Replaced(_) | E::Broken(_) => (true, public),
            E::SessionMark(_)
            | E::Rejected(_)
            | E::NotApplied(_)
            | E::QueryResponse(_)
            | E::Balance(_)
            | E::SymbolInfo(_)
            | E::CancelRefused(_)
            | E::MassCanceled(_)
            | E::EntrySwitched(_)
            | E::Restated(_) => (true, false),
            E::LoggedIn(_)
            | E::SessionEnded(_)
            | E::Applied(_)
            | E::Clock(_)
            | E::ClientId(_)
            | E::KeyName(_)
            | E::ActReason(_)
            | E::Proposed(_)
            | E::Acted(_)
            | E::Shown(_)
            | E::Looked(_)
            | E::Swept(_)
            | E::Conditioned(_)
            | E::Lacking(_) => (false, false),
        };
        let mut head = EventHead {
            command: self.seq,
            session,
            echo: [0; 2],
            index: self.out.len() as u32,
            report: 0,
            feed: 0,
            applied: 0,
            previous: 0,
        };
        if session != NO_SESSION {
            let s = self.session_mut(session);
            head.applied = s.next - 1;
            if is_report {
                head.report = s.next_report;
                s.next_report += 1;
            }
        }
        if on_feed {
            self.feed += 1;
            head.feed = self.feed;
        }
        self.out.push(Event { head, body });
    }
}
