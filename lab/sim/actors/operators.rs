//! The operators at the admin port: two of the venue, the risk officer of a firm, and in some seeds a clerk who is dismissed.
//!
//! Consume answers; produce random acts, one at a time, each repeated until it has its answer. They decide requests, end what
//! they have stopped, and help a member who is locked out. Now and then they send what the port must not take. Both worlds
//! have them.

use super::channels::{Keys, opened};
use crate::Plan;
use crate::deeds::{self, Names};
use crate::plan::keys::traded_symbols;
use crate::plan::settings::CLERK_KEY;
use crate::{Actor, Dice, Tally, user};
use rialto_base::limits;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use rialto_control::admin::Venue;
use rialto_control::admin::wire::*;
use rialto_control::config::{AdminConfig, Config};
use rialto_exchange::act::*;
use rialto_exchange::genesis::SymbolSpec;
use rialto_net::{MemoryPort, Port};
use rialto_replay::guard::signature::SecretKey;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddrV4;
use std::rc::Rc;

/// Random acts of a run at most: with all that follows from them they fit into a day's journal.
const ACTS_MAX: u64 = 400;
/// Time between two questions for the day while there is nothing to do.
const LOOK_NS: u64 = 200 * MS;
/// Members and subscribers have heard of an act after so long: longer than the time between two heartbeats.
const HEARD_NS: u64 = 1_200 * MS;
/// After the faults, an `Uncross` that came too early is repeated after so long.
const UNCROSS_AGAIN_NS: u64 = 1_000 * MS;
/// Place of the risk officer among the operators of the configuration.
const OFFICER: usize = 2;
/// Place of the clerk, who has only the role `cash`, and of whom the venue has only the public key.
const CLERK: usize = 3;

/// What operators and members tell each other outside the venue.
#[derive(Default)]
pub struct Office {
    /// The last key that an act has given out, by user.
    pub keys: BTreeMap<User, [u8; 32]>,
    /// Users whose last key was refused.
    without_key: BTreeSet<User>,
    /// Users who were told that they have no session.
    without_session: BTreeSet<User>,
    /// The last symbol that was added.
    pub listed: Option<Symbol>,
    /// The deeds that would bust the last matches of the log.
    pub busts: VecDeque<Deed>,
}

impl Office {
    /// The login of `user` with `key` was refused. Returns a newer key if there is one; else the operators are asked.
    pub fn on_refused(&mut self, user: User, key: [u8; 32], why: RefusedCode) -> Option<[u8; 32]> {
        let newer = self.keys.get(&user).copied().filter(|newest| *newest != key);
        match why {
            RefusedCode::NotAuthorised if newer.is_some() => return newer,
            RefusedCode::NotAuthorised => self.without_key.insert(user),
            RefusedCode::NoSession => self.without_session.insert(user),
            _ => false,
        };
        None
    }
}

/// The office, for all who share it.
pub type SharedOffice = Rc<RefCell<Office>>;

/// An act that is to be sent from `due` on.
#[derive(Clone, Copy)]
struct Errand {
    due: Nanos,
    operator: usize,
    wish: Wish,
}

/// See the module's head.
pub struct Operators {
    admin: AdminConfig,
    /// Of each of its operators.
    keys: Vec<Keys>,
    addresses: Vec<SocketAddrV4>,
    port: MemoryPort,
    office: SharedOffice,
    dice: Dice,
    names: Names,
    /// The firm of each configured session, and the only user that acts add.
    firms: BTreeMap<User, FirmName>,
    guest: User,
    /// The market opens again on another day.
    may_close: bool,
    /// A day must end after the faults, as in a cluster with trial days. One machine heals within a long day.
    day_must_end: bool,
    /// The venue has calls, breakers and busts.
    has_trading: bool,
    /// Answers that the admin port keeps for each operator.
    answers_kept: usize,
    day: Option<u64>,
    /// The act that is under way, and those that follow.
    current: Option<Errand>,
    agenda: Vec<Errand>,
    /// The deeds that end all that was ever stopped, each with who may ask for it.
    remedies: Vec<(usize, Deed)>,
    /// Of the request that is under way.
    nonce: u64,
    send_at: Nanos,
    next_act: Nanos,
    answered_at: Nanos,
    stepped: Nanos,
    drawn: u64,
    quiet: bool,
    tally: Tally,
}

/// The deed that lets trading go on as before this one.
fn remedy(deed: Deed) -> Option<Deed> {
    Some(match deed {
        Deed::Halt { target, .. } => Deed::Resume { target },
        Deed::Breaker { .. } => Deed::Resume { target: Target::Market },
        Deed::Call { symbol } | Deed::Hold { symbol } | Deed::AddSymbol { symbol, .. } => {
            Deed::Uncross { symbol }
        }
        Deed::Block { firm, own, .. } => Deed::Unblock { firm, own },
        Deed::Verify { account, verified: false } => Deed::Verify { account, verified: true },
        Deed::Restrict { target, symbol, on: true, own } => {
            Deed::Restrict { target, symbol, on: false, own }
        }
        Deed::SetLimit { target, limit, value: 1.., own } => {
            Deed::SetLimit { target, limit, value: 0, own }
        }
        _ => return None,
    })
}

impl Operators {
    /// Those of `config`, which has `[admin]`. They send from `port`.
    pub fn new(plan: &Plan, config: &Config, port: MemoryPort, office: SharedOffice) -> Operators {
        let firm = |index: u16| config.firms[usize::from(index)];
        let sessions = config.sessions.iter().map(|session| session.spec);
        let mut dice = Dice::new(plan.seed, "operators");
        let has_trial_days = matches!(config.day.end, rialto_control::config::DayEnd::After(_));
        let admin = config.admin.clone().expect("a plan with acts has an admin port");
        let keys = admin
            .operators
            .iter()
            .map(|it| Keys::new(config, it.name, if it.is_public { CLERK_KEY } else { it.key }));
        Operators {
            keys: keys.collect(),
            admin,
            addresses: config.admin_addresses(),
            port,
            office,
            names: Names {
                symbols: traded_symbols(config),
                firms: config.firms.clone(),
                accounts: config.accounts.iter().map(|a| (a.name, firm(a.firm))).collect(),
                users: sessions.clone().map(|spec| spec.user).collect(),
            },
            firms: sessions.map(|spec| (spec.user, firm(spec.firm))).collect(),
            guest: user(config.sessions.len()),
            may_close: has_trial_days,
            day_must_end: has_trial_days && config.cluster.is_some(),
            has_trading: config.trading.rules.auctions.is_some(),
            answers_kept: plan.limits.get(limits::Limit::AdminAnswersKept),
            day: None,
            current: None,
            agenda: Vec::new(),
            remedies: Vec::new(),
            nonce: dice.draw(),
            dice,
            send_at: Nanos(0),
            next_act: Nanos(0),
            answered_at: Nanos(0),
            stepped: Nanos(0),
            drawn: 0,
            quiet: false,
            tally: Tally::default(),
        }
    }

    fn plan(&mut self, after_ns: u64, operator: usize, deed: Deed) {
        let wish =
            Wish { id: self.dice.draw(), deed: deed.pack(), why: deeds::why(&mut self.dice) };
        let due = self.stepped.plus(if self.quiet { 0 } else { after_ns });
        self.agenda.push(Errand { due, operator, wish });
    }

    /// Plans a deed for now, unless it is planned.
    fn plan_once(&mut self, operator: usize, deed: Deed) {
        let is_same =
            |errand: &Errand| (errand.operator, errand.wish.deed) == (operator, deed.pack());
        if !self.agenda.iter().any(is_same) {
            self.plan(0, operator, deed);
        }
    }

    /// The act that has waited for its answer since before `time`, if there is one.
    pub fn waits_since(&self, time: Nanos) -> Option<Deed> {
        self.current.filter(|_| self.answered_at < time)?.wish.deed.open()
    }

    /// A random act.
    fn draw(&mut self) {
        self.drawn += 1;
        let mut deed = match self.has_trading && self.dice.percent(25) {
            true => self.names.trading_deed(&mut self.dice, &self.office.borrow().busts),
            false if self.dice.percent(12) => self.names.rare_deed(&mut self.dice),
            false => self.names.deed(&mut self.dice),
        };
        let mut operator = self.dice.pick(&[0, 0, 0, 1, 1, 1, OFFICER]);
        if let Some(clerk) = self.admin.operators.get(CLERK) {
            match (deed, self.dice.below(12)) {
                (_, 0) if self.drawn > 6 => deed = Deed::Revoke { operator: clerk.name },
                (_, 1) => {
                    deed = Deed::RotateKey { user: self.dice.pick(&self.names.users), key: 0 }
                }
                (Deed::Deposit { .. } | Deed::Withdraw { .. }, _) | (_, 2) => operator = CLERK,
                _ => {}
            }
        }
        match &mut deed {
            Deed::Close {} if !self.may_close => return,
            Deed::AddSession { user, .. } => *user = self.guest,
            // Most transfers have an id of their own.
            Deed::Deposit { id, .. } | Deed::Withdraw { id, .. } if self.dice.percent(80) => {
                *id = Alpha::new(&format!("D{}", self.drawn)).expect("a short id");
            }
            Deed::Block { firm, own: true, .. } => {
                (operator, *firm) = (OFFICER, self.admin.operators[OFFICER].firm.unwrap_or(*firm));
            }
            // The admin port keeps each operator's newest answers to `Show`, and must drop the oldest when that list is full. An
            // operator rarely draws two in a day, so where the port keeps only one, the same operator asks a second time.
            Deed::Show { .. } if self.answers_kept == 1 => {
                self.plan(0, operator, deed);
            }
            _ => {}
        }
        self.plan(0, operator, deed);
    }

    /// Members ask for help. A day that began anew may have lost a remedy or a key.
    fn help_members(&mut self) {
        let office = self.office.clone();
        let mut office = office.borrow_mut();
        if let Some(user) = office.without_key.pop_first().filter(|user| *user != self.guest) {
            self.plan_once(0, Deed::NewKey { user, key: 0 });
        }
        let user = office.without_session.pop_first();
        if let Some(&firm) = user.and_then(|user| self.firms.get(&user)) {
            self.plan_once(0, Deed::Unblock { firm, own: false });
        }
    }

    fn repeat_remedies(&mut self) {
        for (operator, deed) in self.remedies.clone() {
            self.plan_once(operator, deed);
        }
    }

    /// The act that is under way, or else the question for the day.
    fn send(&mut self, now: Nanos) {
        let errand = self.current.filter(|_| self.day.is_some());
        let index = errand.map_or(0, |errand| errand.operator);
        let (operator, Keys { channel, secret }) =
            (&self.admin.operators[index], &self.keys[index]);
        let signed = |head, body: &[u8], key: &SecretKey| {
            channel.request(&head, body, |message| key.sign(message))
        };
        let topic = if errand.is_some() { Topic::Act } else { Topic::Venue };
        let head = Head::request(topic, operator.name, self.day.unwrap_or(0), self.nonce);
        let head = Head { time: now, ..head };
        let body = errand.map_or(Vec::new(), |errand| errand.wish.bytes());
        let mut datagrams = vec![signed(head, &body, secret)];
        if let Some(errand) = errand.filter(|_| self.dice.percent(5)) {
            // Another act, whose id says that it must not be taken.
            let body = Wish { id: FORGED, ..errand.wish }.bytes();
            let head = Head { nonce: 0, ..head };
            datagrams.push(match self.dice.below(3) {
                0 => signed(head, &body, &SecretKey::new(&[0xEE; 32])),
                1 => signed(Head { day: !head.day, ..head }, &body, secret),
                _ => signed(Head { time: Nanos(now.0 - OLD_NS), ..head }, &body, secret),
            });
        }
        for (&to, bytes) in
            self.addresses.iter().flat_map(|to| datagrams.iter().map(move |d| (to, d)))
        {
            self.port.send(to, |out| {
                out[..bytes.len()].copy_from_slice(bytes);
                bytes.len()
            });
        }
        self.port.flush();
        let is_idle = self.current.is_none() && self.day.is_some();
        self.send_at =
            now.plus(if is_idle { LOOK_NS } else { self.dice.magnitude(5 * MS, 200 * MS) });
    }

    /// The next request is another one, and leaves at once.
    fn go_on(&mut self) {
        (self.nonce, self.send_at) = (self.dice.draw(), Nanos(0));
    }

    fn on_answer(&mut self, bytes: &[u8]) -> Option<()> {
        let (head, body) = opened(bytes, ANSWER).filter(|(head, _)| head.nonce == self.nonce)?;
        match Denial::from_byte(head.denial) {
            Some(Denial::OtherDay) if self.day == Some(head.day) => self.day = None,
            Some(Denial::Revoked | Denial::Role) if self.current?.operator == CLERK => {
                (self.current, self.answered_at) = (None, self.stepped);
                self.go_on();
            }
            Some(_) => {}
            None if head.topic == Topic::Venue as u8 => {
                let day = Some(Venue::get(&body)?.day);
                if std::mem::replace(&mut self.day, day) != day {
                    self.go_on();
                    if self.quiet {
                        self.repeat_remedies();
                    }
                }
            }
            None => {
                let errand = self.current.take()?;
                self.answered_at = self.stepped;
                self.go_on();
                self.on_outcome(errand, outcome_of(bytes));
            }
        }
        Some(())
    }

    fn on_outcome(&mut self, errand: Errand, outcome: Option<(Settled, Record)>) -> Option<()> {
        self.tally.acts += 1;
        let (settled, Record { acted, deed, .. }) = outcome?;
        let later = self.dice.magnitude(5 * MS, 800 * MS);
        if !self.quiet && self.dice.percent(10) {
            // The same again: under its id, as after a lost answer, or under a new one, as by somebody who did not look.
            let id = self.dice.pick(&[errand.wish.id, !errand.wish.id]);
            let due = self.stepped.plus(later / 2);
            self.agenda.push(Errand { due, wish: Wish { id, ..errand.wish }, ..errand });
        }
        if acted.outcome() == Outcome::Requested {
            let (request, other) = (acted.number, usize::from(errand.operator == 0));
            let (approve, decline) =
                (Deed::Approve { request, standing: Standing::NONE }, Deed::Decline { request });
            if self.dice.percent(20) {
                self.plan(later / 2, errand.operator, approve);
            }
            let decision = if self.dice.percent(85) { approve } else { decline };
            let lapses = self.dice.percent(10);
            self.plan(if lapses { 4 * later } else { later }, other, decision);
        }
        // A hold lasts over night, and no `Uncross` ends it before the opening. A day's end would wait minutes for it.
        let is_early =
            matches!(acted.outcome(), Outcome::Refused(Refusal::NotOpen | Refusal::Halted));
        if self.quiet && self.day_must_end && is_early && matches!(deed, Deed::Uncross { .. }) {
            let wish = Wish { id: self.dice.draw(), ..errand.wish };
            self.agenda.push(Errand { due: self.stepped.plus(UNCROSS_AGAIN_NS), wish, ..errand });
        }
        if acted.outcome() != Outcome::Done {
            return None;
        }
        if let Some(remedy) = remedy(deed) {
            self.plan(later, errand.operator, remedy);
            if !self.remedies.contains(&(errand.operator, remedy)) {
                self.remedies.push((errand.operator, remedy));
            }
        }
        let (names, mut office) = (&mut self.names, self.office.borrow_mut());
        match deed {
            Deed::AddFirm { firm, .. } => names.firms.push(firm),
            Deed::AddAccount { account, firm, .. } => names.accounts.push((account, firm)),
            Deed::AddSymbol { symbol, tick, lot, price_min, price_max, protection, .. } => {
                names.symbols.push(SymbolSpec {
                    symbol,
                    tick,
                    lot,
                    price_min,
                    price_max,
                    protection,
                });
                office.listed = Some(symbol);
            }
            Deed::AddSession { user, .. }
            | Deed::NewKey { user, .. }
            | Deed::RotateKey { user, .. }
                if settled.has_key =>
            {
                office.keys.insert(user, settled.key);
                office.without_key.remove(&user);
                if !names.users.contains(&user) {
                    names.users.push(user);
                }
            }
            _ => {}
        }
        Some(())
    }
}

/// The id of every act that is sent with a wrong key, day or time.
pub const FORGED: u64 = 0;
/// Such a time is so old. The port also takes the time of a doubtful clock, which is wrong by whole hours or by less than one.
const OLD_NS: u64 = 150 * 60_000 * MS;

/// The record in the answer to an act; `None` for any other answer, and for that to Show.
pub fn outcome_of(answer: &[u8]) -> Option<(Settled, Record)> {
    let (head, body) = opened(answer, ANSWER)?;
    let is_of_act = head.topic == Topic::Act as u8 && head.denial == 0;
    let record = body.get(Settled::SIZE..).filter(|_| is_of_act)?;
    // No number of the rows of Show has this length.
    let record = Record::read(record.try_into().ok()?)?;
    Some((Settled::get(&body)?, record))
}

impl Actor for Operators {
    fn name(&self) -> String {
        "operators".into()
    }

    fn step(&mut self, now: Nanos) -> usize {
        self.stepped = now;
        let mut answers = Vec::new();
        let mut done = self.port.receive(|bytes, _| answers.push(bytes.to_vec()));
        for answer in answers {
            self.on_answer(&answer);
        }
        if self.current.is_none() {
            self.help_members();
            if now >= self.next_act && !self.quiet && self.drawn < ACTS_MAX {
                self.next_act = now.plus(self.dice.magnitude(2 * MS, 200 * MS));
                self.draw();
            }
            if let Some(at) = self.agenda.iter().position(|errand| errand.due <= now) {
                self.current = Some(self.agenda.remove(at));
                self.go_on();
            }
        }
        if now >= self.send_at {
            self.send(now);
            done += 1;
        }
        done
    }

    fn crash(&mut self) {}

    fn restart(&mut self, _: Nanos) {}

    fn quiesce(&mut self) {
        self.quiet = true;
        self.agenda.iter_mut().for_each(|errand| errand.due = Nanos(0));
        // So all remedies are sent again, to whichever day there is now.
        self.day = None;
        self.go_on();
    }

    fn unfinished(&self) -> Option<String> {
        match self.current.as_ref().or(self.agenda.first()) {
            Some(errand) => Some(format!("{:?} has no answer", errand.wish.deed.open())),
            None => (self.stepped.since(self.answered_at) < HEARD_NS).then(|| "still act".into()),
        }
    }

    fn tally(&self, tally: &mut Tally) {
        tally.add(&self.tally);
    }
}
