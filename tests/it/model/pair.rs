//! Both exchanges side by side: the same command to each, and every answer compared.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Write};

use rialto::broker::{RejectWords, reject_text};
use rialto::exchange::Exchange;
use rialto::exchange::act::{Act, Deed, MatchRange, Party, Standing};
use rialto::exchange::closing::Closing;
use rialto::exchange::command::{COMMAND_BYTES_MAX, Command, MessageBody, Phase};
use rialto::exchange::event::{Barred, CanceledBy, Event, EventBody, Executed};
use rialto::exchange::genesis::{Genesis, Register, Timetables};
use rialto::types::*;
use rialto_oracle::Naive;
use rialto_oracle::oversight::Oversight;

use super::source::{Source, Xorshift};

/// Among what was seen: a message has canceled an order for a mass cancel that waited.
pub const CONTACT: &str = "a contact";
/// The same: a mass cancel has made a step although an auction was due.
pub const AUCTION_AFTER_CANCELS: &str = "an auction waits for a mass cancel";

/// The fast exchange and its model.
pub struct Pair {
    fast: Exchange,
    /// The model; flows look at it to choose what to do next.
    pub naive: Naive,
    /// Commands so far.
    pub seq: u64,
    /// State hashes and invariants are compared after every so many commands; events always.
    pub checks_every: u64,
    /// Time of the last command.
    pub time: u64,
    /// Time of the last command that has set the end of an order, a call or a halt.
    pub timed: u64,
    /// The bust of each match so far.
    pub matches: Vec<Deed>,
    /// Time in force and display of the orders whose replace must not have `0` and `Y`.
    pub letters: BTreeMap<OrderRef, [u8; 2]>,
    oversight: Oversight,
    note: String,
    /// Events by what they say.
    seen: BTreeMap<String, u64>,
    fast_events: Vec<Event>,
    naive_events: Vec<Event>,
    /// Restarted from a snapshot now and then, `None` when nobody asked.
    restarted: Option<Restarted>,
}

/// An exchange that was saved and restored, and goes on beside the one that was not.
struct Restarted {
    exchange: Exchange,
    events: Vec<Event>,
    bytes: Vec<u8>,
    /// Commands from one restart to the next.
    every: u64,
    count: u64,
}

impl Pair {
    /// Both after Genesis.
    pub fn new(genesis: &Genesis) -> Pair {
        Pair::with_rules(genesis, false, String::new())
    }

    /// The same, with a line that a failure prints: how to see it again. Half of these days have fair use.
    pub fn with_note(genesis: &Genesis, note: String) -> Pair {
        Pair::with_rules(genesis, genesis.hash_seed % 2 == 1, note)
    }

    /// The same with or without fair use, which needs core version 6.
    pub fn with_rules(genesis: &Genesis, has_fair_use: bool, note: String) -> Pair {
        let mut day =
            Genesis { has_fair_use: has_fair_use && genesis.core_version >= 6, ..genesis.clone() };
        // On a third of the days the first firm's prevention is binding.
        if day.core_version >= 5 && day.hash_seed % 3 == 1 {
            day.binding_prevention = vec![0];
        }
        if !note.is_empty() {
            (day.register, day.timetables) = calls(genesis);
            if day.core_version >= 6 && day.hash_seed % 5 < 2 {
                day.prevention_by_account = (0..day.firms_max() as u16).collect();
            }
        }
        let mut pair = Pair {
            fast: Exchange::new(&day).expect("a consistent genesis"),
            naive: Naive::new(&day).expect("a consistent genesis"),
            seq: 0,
            checks_every: 1,
            time: genesis.midnight.0,
            timed: 0,
            matches: Vec::new(),
            letters: BTreeMap::new(),
            oversight: Oversight::new(&day),
            note,
            seen: BTreeMap::new(),
            fast_events: Vec::new(),
            naive_events: Vec::new(),
            restarted: None,
        };
        pair.apply(&Command::Genesis(&day.encode()));
        pair.compare_views();
        pair
    }

    /// From now on a third exchange runs along, which is saved and restored after every `every`
    /// commands, and after every command while a mass action goes on.
    pub fn restart_often(&mut self, every: u64) {
        let mut bytes = Vec::new();
        self.fast.save(&mut bytes);
        let exchange = Exchange::restore(self.fast.stored_genesis(), &bytes).expect("just saved");
        self.restarted = Some(Restarted { exchange, events: Vec::new(), bytes, every, count: 0 });
    }

    /// The range of matches whose bust is under way. Its `through` is the last match that the exchange has taken.
    pub fn range(&self) -> Option<MatchRange> {
        let through = self.fast.acts().gathered();
        self.fast.acts().range_under_way().map(|(_, range, _)| MatchRange { through, ..range })
    }

    /// Times that the third exchange was restored.
    pub fn restarts(&self) -> u64 {
        self.restarted.as_ref().map_or(0, |r| r.count)
    }

    /// The restarted exchange does the same command; then, when it is time, it is saved and restored.
    fn run_along(&mut self, seq: Seq, time: Nanos, command: &Command<'_>, void: bool) {
        let Some(r) = &mut self.restarted else { return };
        let place = || format!("\n{}\ncommand {seq:?} = {command:?}", self.note);
        r.events.clear();
        match void {
            false => r.exchange.apply(seq, time, command, &mut r.events),
            true => r.exchange.apply_void(seq, time, command, &mut r.events),
        }
        assert_eq!(r.events, self.fast_events, "events after a restart{}", place());
        assert_eq!(r.exchange.state_hash(), self.fast.state_hash(), "state hash{}", place());
        if !seq.0.is_multiple_of(r.every) && !self.fast.continue_wanted() {
            return;
        }
        r.exchange.check();
        let mut of_fast = Vec::new();
        self.fast.save(&mut of_fast);
        r.bytes.clear();
        r.exchange.save(&mut r.bytes);
        assert!(r.bytes == of_fast, "bytes saved{}", place());
        r.exchange = Exchange::restore(self.fast.stored_genesis(), &r.bytes)
            .unwrap_or_else(|e| panic!("{e}{}", place()));
        r.exchange.check();
        r.count += 1;
        if self.naive.is_any_uncrossing() {
            *self.seen.entry("a restart in an auction".to_string()).or_default() += 1;
        }
    }

    /// Events so far by what they say: kind, and the reason where there is one.
    pub fn seen(&self) -> &BTreeMap<String, u64> {
        &self.seen
    }

    /// Applies one command, as it comes out of its record, and compares everything cheap.
    pub fn apply(&mut self, command: &Command<'_>) {
        self.apply_as(command, false);
    }

    /// The same, perhaps as void.
    pub fn apply_as(&mut self, command: &Command<'_>, void: bool) {
        let mut record = vec![0; command.size().1.max(COMMAND_BYTES_MAX)];
        let (kind, len) = command.encode(&mut record);
        let command = Command::decode(kind, &record[..len]).expect("what was encoded decodes");
        self.seq += 1;
        self.time += 1_000;
        let (seq, time) = (Seq(self.seq), Nanos(self.time));

        let checks = self.seq.is_multiple_of(self.checks_every);
        self.fast_events.clear();
        self.naive_events.clear();
        let fast_events = &mut self.fast_events;
        let fast = &mut self.fast;
        let survived = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            match void {
                false => fast.apply(seq, time, &command, fast_events),
                true => fast.apply_void(seq, time, &command, fast_events),
            }
            if checks {
                fast.check();
            }
        }));
        // The model asserts what an auction must not leave.
        let model_survived =
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| match void {
                false => self.naive.apply(seq, time, &command, &mut self.naive_events),
                true => self.naive.apply_void(seq, time, &command, &mut self.naive_events),
            }));

        let place = || format!("\n{}\ncommand {} = {command:?}", self.note, self.seq);
        assert!(survived.is_ok(), "the exchange panicked{}", place());
        assert!(model_survived.is_ok(), "the model panicked{}", place());
        if self.fast_events != self.naive_events {
            let same = self.fast_events.iter().zip(&self.naive_events).take_while(|(a, b)| a == b);
            let at = same.count();
            panic!(
                "event {at} differs{}\nfast  {:?}\nnaive {:?}",
                place(),
                self.fast_events.get(at),
                self.naive_events.get(at)
            );
        }
        if checks {
            self.naive.check();
            assert_eq!(self.fast.state_hash(), self.naive.state_hash(), "state hash{}", place());
        }
        let wanted = [self.fast.continue_wanted(), self.naive.continue_wanted()];
        assert_eq!(wanted[0], wanted[1], "continue wanted{}", place());
        if wanted[1] {
            *self.seen.entry("a mass action goes on".to_string()).or_default() += 1;
        }
        let is_mass_cancel = |event: &Event| {
            let by = [CanceledBy::Operator, CanceledBy::Officer, CanceledBy::Disconnect];
            matches!(event.body, EventBody::Canceled(m) if by.iter().any(|&by| by as u8 == m.by))
        };
        let met = match command {
            Command::Continue if self.naive.is_any_uncrossing() => Some(AUCTION_AFTER_CANCELS),
            _ => command.message().map(|_| CONTACT),
        };
        if let Some(met) = met.filter(|_| self.naive_events.iter().any(is_mass_cancel)) {
            *self.seen.entry(met.to_string()).or_default() += 1;
        }
        for event in &self.naive_events {
            for what in says(&event.body, &command) {
                *self.seen.entry(what).or_default() += 1;
            }
            let mut bytes = vec![0; event.size()];
            event.encode(&mut bytes);
            assert_eq!(Event::decode(event.body.kind(), &bytes).as_ref(), Some(event));
        }
        if matches!(command, Command::Phase(phase) if phase != Phase::Closed) {
            self.oversight.reopen();
        }
        if self.naive.genesis().core_version >= 4 {
            self.oversight.on_command(&command);
            let watch = |event| self.oversight.on_event(event, time);
            let found = self.fast_events.iter().try_for_each(watch);
            assert_eq!(found.and(self.oversight.end_command()), Ok(()), "{}", place());
        }
        if command == Command::EndOfDay {
            let closes = Closing::of(&self.fast, seq).symbols;
            let check = |(symbol, close)| self.oversight.check_close(symbol, close);
            assert_eq!(closes.into_iter().try_for_each(check), Ok(()), "{}", place());
        }
        self.remember();
        self.run_along(seq, time, &command, void);
    }

    /// Keeps what a flow wants to know of the last command's events.
    fn remember(&mut self) {
        let today = self.naive.today();
        let mut first = None;
        for event in &self.naive_events {
            match event.body {
                EventBody::Accepted(e) if today.trading.any() => {
                    _ = self.letters.insert(e.order_ref, [e.tif, e.display])
                }
                EventBody::Replaced(e) if today.trading.any() => {
                    _ = self.letters.insert(e.order_ref, [e.tif, e.display])
                }
                EventBody::Conditioned(e) if e.expires.0 != 0 => self.timed = self.time,
                EventBody::TradingAction(_) | EventBody::Collars(_) => self.timed = self.time,
                EventBody::Executed(Executed {
                    match_number: number,
                    locate,
                    side,
                    price,
                    quantity,
                    fee,
                    urn,
                    account,
                    ..
                }) => {
                    let (account, session) = (account.0 as usize, event.head.session.0 as usize);
                    let (account, user) =
                        (today.accounts[account].name, today.sessions[session].user);
                    let party = Party { fee, urn, account, user };
                    let Some(other) = first.take() else {
                        first = Some(party);
                        continue;
                    };
                    let (buyer, seller) =
                        if side == Side::Buy { (party, other) } else { (other, party) };
                    let symbol = today.symbols[locate.0 as usize - 1].symbol;
                    self.matches.push(Deed::Bust {
                        number,
                        symbol,
                        price,
                        quantity,
                        buyer,
                        seller,
                        standing: Standing::NONE,
                    });
                }
                _ => {}
            }
        }
    }

    /// Compares all that can be read of both.
    pub fn compare_views(&self) {
        let (fast, naive) = (&self.fast, &self.naive);
        let (genesis, now) = (naive.today(), Nanos(self.time));
        assert_eq!(fast.genesis(), naive.genesis());
        let listed = fast.roster().symbols.iter().map(|listing| listing.spec);
        assert_eq!(Vec::from_iter(listed), genesis.symbols, "symbols\n{}", self.note);
        assert_eq!(fast.acts().records(), naive.acts(), "acts\n{}", self.note);
        assert!(fast.acts().waiting(now).eq(naive.waiting(now)), "requests\n{}", self.note);
        assert_eq!(fast.open_orders(), naive.open_orders(), "open orders\n{}", self.note);
        assert_eq!(fast.open_views(), naive.open_views(), "open views\n{}", self.note);
        assert_eq!(fast.lasting(), naive.lasting(), "lasting orders\n{}", self.note);
        assert_eq!(fast.calls(), naive.calls(), "calls\n{}", self.note);
        for firm in 0..genesis.firms.len() as u16 {
            assert_eq!(fast.executed_by(firm), naive.executed_by(firm), "shares\n{}", self.note);
        }
        for locate in (1..=genesis.symbols.len() as u16).map(Locate) {
            assert_eq!(fast.call(locate), naive.call(locate), "call\n{}", self.note);
            assert_eq!(fast.best(locate), naive.best(locate), "best\n{}", self.note);
            let last = naive.last_price(locate);
            assert_eq!(fast.last_price(locate), last, "last price\n{}", self.note);
            // A snapshot of core version 1 has none: a restart forgets it until the next match.
            let restarted = self.restarted.as_ref().map(|r| &r.exchange);
            if let Some(other) = restarted
                && (other.prices_known() || other.last_price(locate).is_some())
            {
                assert_eq!(other.last_price(locate), last, "restarted: last price\n{}", self.note);
            }
            for side in [Side::Buy, Side::Sell] {
                let levels: Vec<_> = fast.levels(locate, side).collect();
                assert_eq!(levels, naive.levels(locate, side), "levels\n{}", self.note);
                let orders: Vec<_> = fast.orders(locate, side).collect();
                assert_eq!(orders, naive.orders(locate, side), "orders\n{}", self.note);
            }
        }
        for slot in (0..=genesis.accounts.len() as u16).map(AccountSlot) {
            assert_eq!(fast.account(slot), naive.account(slot), "account\n{}", self.note);
        }
        for slot in (0..=genesis.sessions.len() as u16).map(SessionSlot) {
            assert_eq!(fast.session(slot), naive.session(slot), "session\n{}", self.note);
        }
    }
}

/// The holds and timetables with which a drawn day begins. They follow from its seed.
fn calls(genesis: &Genesis) -> (Register, Timetables) {
    let (mut register, mut timetables) = (Register::default(), Timetables::default());
    let mut source = Xorshift::new(genesis.hash_seed);
    let may_have = genesis.core_version >= 6 && genesis.trading.auctions.is_some();
    for (locate, spec) in (1..).map(Locate).zip(&genesis.symbols).filter(|_| may_have) {
        register.held.extend(source.once_in(8).then_some(spec.symbol));
        if source.once_in(3) {
            let (count, gap_ms) =
                (source.pick(&[40, 1, 3, 200]), source.pick(&[3_000, 400, 20_000]));
            timetables
                .set(locate, (1..=count).map(|n| genesis.midnight.plus(n * gap_ms * 1_000_000)));
        }
    }
    (register, timetables)
}

/// The name of an enum's variant.
fn variant(value: &impl Debug) -> String {
    /// Takes the first word, and spares the time for the fields.
    struct Word(String);
    impl Write for Word {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0 += text;
            Err(fmt::Error)
        }
    }
    let mut word = Word(String::new());
    let _ = write!(word, "{value:?}"); // it always ends early
    word.0
}

/// Kind of an event, with its reason; and what else is worth counting about it.
fn says(body: &EventBody, command: &Command<'_>) -> impl Iterator<Item = String> {
    let kind = match body {
        EventBody::Rejected(e) => format!("Rejected {:04x}", e.reason),
        EventBody::Canceled(e) => {
            format!("Canceled {} {}", e.reason as char, ["new", "resting"][e.was_resting as usize])
        }
        EventBody::Balance(e) => format!("Balance {:04x}", e.refused),
        EventBody::SymbolInfo(e) => format!("SymbolInfo {:04x}", e.refused),
        EventBody::SessionEnded(e) => format!("SessionEnded {}", e.by),
        EventBody::System(e) => format!("System {}", e.code as char),
        other => variant(other),
    };
    let is_later = matches!(command, Command::Continue);
    let more = match body {
        EventBody::Rejected(e) => match command.message() {
            Some((_, MessageBody::MassCancel(_) | MessageBody::SwitchEntry(_))) => {
                Some(format!("request {kind}"))
            }
            _ => Barred::from_byte(e.barred).map(|cause| {
                // OUCH has only the number, so its words must name more than the usual cause.
                assert_ne!(RejectWords(e.reason).to_string(), reject_text(e.reason), "{cause:?}");
                format!("{cause:?} {:04x}", e.reason)
            }),
        },
        EventBody::Canceled(e) if e.reason == b'Q' && e.leaves.0 > 0 => {
            Some(format!("{kind}, in part"))
        }
        EventBody::Canceled(e) if e.by == CanceledBy::Capacity as u8 && e.refused > 0xA0 => {
            Some(format!("no place {:04x}", e.refused))
        }
        EventBody::Canceled(e) => Some(format!("Canceled by {}", e.by)),
        EventBody::Swept(_) | EventBody::MassCanceled(_) if is_later => {
            Some(format!("{kind} later"))
        }
        EventBody::Acted(e) if e.asked_by.is_blank() => Some(format!("{:?}", e.outcome())),
        EventBody::Acted(e) => Some(format!("second person: {}", variant(&e.outcome()))),
        EventBody::Looked(e) => Some(format!("Looked {}", e.refusal)),
        EventBody::Enacted(e) => e.deed.open().map(|deed| match deed {
            Deed::SetLimit { limit, .. } => format!("SetLimit {limit:?}"),
            deed => variant(&deed),
        }),
        _ => None,
    };
    [kind].into_iter().chain(more).chain(says_of_trading(body, command))
}

fn is_repair(command: &Command<'_>) -> bool {
    let Command::Act(bytes) = command else { return false };
    let deed = Act::get(*bytes).and_then(|act| act.deed.open());
    matches!(deed, Some(Deed::Bust { .. } | Deed::BustPart { .. } | Deed::Price { .. }))
}

/// What is worth counting about the rules of `trading.md`. *Later* is in a Continue: it took more than one step.
fn says_of_trading(body: &EventBody, command: &Command<'_>) -> Option<String> {
    let later = if matches!(command, Command::Continue) { " later" } else { "" };
    Some(match body {
        EventBody::Executed(e) if e.is_self_match() => {
            format!("self-match {}", e.liquidity as char)
        }
        EventBody::Enacted(e) => match e.deed.open()? {
            Deed::ShortTest { test, locate: Locate(1..), .. } if is_repair(command) => {
                format!("a repair makes the test {test:?}")
            }
            _ => return None,
        },
        EventBody::Collars(_) if is_repair(command) => "a repair moves collars".into(),
        EventBody::BreakerReached(e) if is_repair(command) => {
            format!("a repair leaves level {}", e.level)
        }
        EventBody::Looked(e) if e.by.is_blank() => format!("part {}", e.refusal),
        EventBody::Executed(e) => {
            let fee = ["rebate", "no fee", "fee"][(e.fee.signum() + 1) as usize];
            if later.is_empty() {
                format!("{} with {fee}", e.liquidity as char)
            } else {
                "Executed later".into()
            }
        }
        EventBody::Canceled(e) if e.by == CanceledBy::Terms as u8 => {
            let is_step = matches!(command, Command::Tick | Command::Continue | Command::Act(_));
            is_step.then(|| format!("{} in a step{later}", e.reason as char))?
        }
        EventBody::Canceled(e) if e.by == CanceledBy::Carry as u8 => {
            format!("not carried: {}", if e.refused == 0 { "void" } else { "refused" })
        }
        EventBody::Rejected(_) if matches!(command, Command::Genesis(_)) => {
            "not carried: unknown".into()
        }
        EventBody::Conditioned(e) if e.earlier.0 != 0 => "carried".into(),
        EventBody::Conditioned(e) if e.group().is_some() => "a group".into(),
        EventBody::Conditioned(_) if command.message().is_none() => "a new limit".into(),
        EventBody::Restated(e) => format!("Restated {}{later}", e.reason as char),
        EventBody::Traded(e) => format!("Traded {}", e.liquidity as char),
        EventBody::Crossed(e) if e.volume == 0 => "Crossed without volume".into(),
        EventBody::Crossed(e) => format!("Crossed {}{later}", e.cross as char),
        EventBody::Imbalance(e) => format!("Imbalance {}", e.direction as char),
        EventBody::Collars(e) => format!("extension {}", e.extension),
        EventBody::BreakerReached(e) if !matches!(command, Command::Act(_)) => {
            format!("index at level {}", e.level)
        }
        EventBody::Lacking(e) => {
            format!("Lacking {}", if e.symbol.is_blank() { "cash" } else { "shares" })
        }
        EventBody::TradingAction(e)
            if e.state == b'Q' && matches!(command, Command::Genesis(_)) =>
        {
            "a call for a carried order".into()
        }
        _ => return None,
    })
}
