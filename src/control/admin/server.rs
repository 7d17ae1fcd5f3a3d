//! The agent at the admin port.
//!
//! Consumes datagrams and the committed event log; produces `Act` commands and answers. It follows the log on every node,
//! and takes requests only while the front serves. It repeats no command by itself: the client repeats its request, and
//! the exchange ignores an id that it has. Must not know why the front serves or not.

use super::access::{Access, AdminCounters, Request, Stopped};
use super::channel::Channel;
use super::keys::Keys;
use super::night;
use super::rows::{Denied, Page, Row, Venue};
use super::state::{Answered, State, from};
use super::unwind::Unwinder;
use super::wire::*;
use crate::config::{Config, Roles, Staff, key_mark};
use crate::status;
use crate::status::health::Health;
use rialto_base::agent::Agent;
use rialto_base::limits;
use rialto_base::ring::Producer;
use rialto_base::types::*;
use rialto_exchange::act::OldKeys;
use rialto_exchange::act::{Act, Deed, Operator, Outcome, Record, Refusal, Why};
use rialto_exchange::command::Command;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::rules::Rules;
use rialto_net::Port;
use rialto_path::board::{EngineStatus, SessionBoard};
use rialto_path::gateway::{Rate, derived_key};
use rialto_path::sequencer::inbound::submit;
use rialto_store::{Log, ReadError, Reader};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Slots of the ring to the sequencer: more than one operator's burst.
pub const RING_SLOTS: usize = 256;
/// A repeated act whose record has not come for so long goes to the sequencer again: a change of leader may have lost it.
const RESEND_NS: u64 = 150_000_000;
/// An act is waited for so long after its last datagram.
const PENDING_NS: u64 = 2_000_000_000;
/// A session's new key is told for so long after its act: time to repeat an act whose answer was lost.
const KEY_TOLD_NS: u64 = 300_000_000_000;

/// Who declines the request of an operator whose rights an edit of the file has ended. No operator can have this name.
const CONFIGURATION: Operator = Alpha(*b"(configuration) ");

/// Time between two summaries: half of that between two status files.
const SUMMARY_NS: u64 = 100_000_000;

/// What connects the port to the rest of the venue.
pub struct Links {
    /// To the sequencer.
    pub commands: Producer,
    /// The committed event log, not behind the first event that the [`State`] lacks.
    pub events: Reader,
    /// The same log, for the matches of a range.
    pub log: Log,
    /// Bindings of the sessions, and the wall clock.
    pub board: Arc<SessionBoard>,
    /// Where the engine stands.
    pub engine: Arc<EngineStatus>,
    /// True while the front serves.
    pub serves: Box<dyn Fn() -> bool + Send>,
    /// Id of the day's command log.
    pub day: u64,
    /// Keys of sessions are derived from it.
    pub gateway_key: [u8; 32],
}

/// The supervisor's end of the port. Clones belong to the same port.
#[derive(Clone)]
pub struct Summary {
    status: Arc<Mutex<status::Admin>>,
    /// What the port has not taken yet.
    staff: Arc<Mutex<Option<Staff>>>,
    health: Arc<Mutex<Health>>,
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Summary {
    /// What `status.json` says of the port, as of the agent's last cycle.
    pub fn get(&self) -> status::Admin {
        locked(&self.status).clone()
    }

    /// These are the operators from the port's next cycle on.
    pub fn set_staff(&self, staff: Staff) {
        *locked(&self.staff) = Some(staff);
    }

    /// The port says this of its node from now on.
    pub fn set_health(&self, health: Health) {
        *locked(&self.health) = health;
    }
}

/// An act that went to the sequencer, with the last request for it.
struct Pending {
    request: Head,
    channel: Channel,
    from: SocketAddrV4,
    asked: Nanos,
    sequenced: Nanos,
}

/// A [`Server`] that has no port yet.
pub struct Service {
    links: Links,
    state: State,
    access: Access,
    /// What is the same in every answer about the venue.
    venue: Venue,
    /// Why the day takes no acts.
    no_acts: Option<Denial>,
    /// Of the day; `None` if this release does not know them.
    rules: Option<Rules>,
    rates: BTreeMap<User, Rate>,
    has_services_key: bool,
    /// `None` in a day of core version 3.
    keys: Option<Keys>,
    unwinder: Unwinder,
    health: Arc<Mutex<Health>>,
    /// By operator and id.
    pending: BTreeMap<(Operator, u64), Pending>,
    /// By operator: ids and their answers, oldest first.
    unrecorded: BTreeMap<Operator, VecDeque<(u64, Answered)>>,
    /// Datagrams that this cycle sends.
    outgoing: Vec<(SocketAddrV4, Vec<u8>)>,
    counters: Arc<AdminCounters>,
}

impl Service {
    /// The service of a day that stands at `state`. Panics if `config` has no `[admin]`.
    pub fn new(config: &Config, genesis: &Genesis, state: State, links: Links) -> Service {
        let admin = config.admin.as_ref().expect("a configuration with [admin]");
        let no_acts = match genesis.rules().is_ok_and(|rules| rules.acts()) {
            true => (genesis.admin.room.acts == 0).then_some(Denial::NoRoom),
            false => Some(Denial::OldDay),
        };
        let carried = genesis.admin.standing.iter().map(|record| record.acted.time);
        let venue = Venue {
            name: config.name,
            member: Alpha::BLANK,
            two_people: admin.two_people,
            closed: false,
            market_halted: false,
            no_acts: 0,
            acts_max: genesis.admin.room.acts,
            acts: 0,
            request_seconds: admin.request_seconds,
            midnight: genesis.midnight,
            time: Nanos(0),
            day: links.day,
            carried_until: carried.max().unwrap_or(Nanos(0)),
        };
        let rates = config.sessions.iter();
        let revokes = genesis.rules().is_ok_and(|rules| rules.revokes_keys());
        let options = links.log.options();
        let tonight = options.archive.iter().flat_map(|dir| night::revoked(&*options.storage, dir));
        let acts = genesis.admin.standing.iter().chain(state.journal.records());
        let access = Access::new(&admin.staff(), acts.filter_map(Record::revoked).chain(tonight));
        Service {
            keys: revokes.then(|| Keys::new(config, links.gateway_key)),
            links,
            state,
            access,
            venue,
            no_acts,
            rules: genesis.rules().ok(),
            rates: rates
                .map(|s| (s.spec.user, Rate { per_second: s.rate, burst: s.burst }))
                .collect(),
            has_services_key: config.services_key.is_some(),
            unwinder: Unwinder::default(),
            health: Arc::default(),
            pending: BTreeMap::new(),
            unrecorded: BTreeMap::new(),
            outgoing: Vec::new(),
            counters: Arc::default(),
        }
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<AdminCounters> {
        self.counters.clone()
    }

    /// The agent that serves at `port`.
    pub fn at<P: Port>(self, port: P) -> Server<P> {
        let summary = self.summary(port.local(), self.links.engine.time());
        let (status, health) = (Arc::new(Mutex::new(summary)), self.health.clone());
        let summary = Summary { status, staff: Arc::default(), health };
        Server { service: self, port, summary, told: Nanos(0) }
    }

    fn summary(&self, listen: SocketAddrV4, now: Nanos) -> status::Admin {
        let State { roster, journal, .. } = &self.state;
        let halted = roster.symbols.iter().filter(|listing| listing.halt.is_some());
        let blocked = roster.firms.iter().filter(|firm| firm.blocked());
        status::Admin {
            listen,
            day: format!("{:016x}", self.links.day),
            operators: self.access.in_office().fold(0, |sum, (operator, _)| {
                sum ^ key_mark(Alpha([operator.may.byte(); 6]), &operator.key)
            }),
            venue_keys: self
                .access
                .in_office()
                .map(|(it, key)| (it.name.text(), hex(&key)))
                .collect(),
            market_halted: roster.halt.is_some(),
            symbols_halted: halted.map(|listing| listing.spec.symbol.text()).collect(),
            firms_blocked: blocked.map(|firm| firm.name.text()).collect(),
            closed: roster.closed,
            requests_waiting: journal.waiting(now).count() as u64,
            acts: journal.records().len() as u64,
            acts_max: self.venue.acts_max.into(),
        }
    }

    /// The trusted time, or that of a host's clock in doubt if it is nearer to `other`.
    fn wall(&self, now: Nanos, other: Nanos) -> Nanos {
        let trusted = now.0.saturating_add_signed(self.links.board.wall_ahead());
        let host = trusted.saturating_add_signed(self.links.board.clock_doubt());
        Nanos(std::cmp::min_by_key(trusted, host, |time| time.abs_diff(other.0)))
    }

    fn no_acts(&self) -> Option<Denial> {
        let engine = &self.links.engine;
        let halted = engine.halted_before().map(|_| Denial::Halted);
        self.no_acts.or(halted).or(engine.day_ended().then_some(Denial::DayEnded))
    }

    /// Reads on in the event log; false if more is waiting.
    fn follow(&mut self, now: Nanos) -> Result<bool, ReadError> {
        for _ in 0..self.links.log.limits().get(limits::Limit::AdminBatch) {
            let Some(record) = self.links.events.next()? else {
                return Ok(!self.links.events.is_held_up());
            };
            let event = Event::decode_with(record.kind, record.payload, |event| {
                use EventBody::*;
                let is_of_act = matches!(
                    event.body,
                    ActReason(_)
                        | Proposed(_)
                        | Enacted(_)
                        | Acted(_)
                        | Shown(_)
                        | Looked(_)
                        | Swept(_)
                );
                let is_of_trading =
                    matches!(event.body, TradingAction(_) | Imbalance(_) | Crossed(_) | Lacking(_));
                ((is_of_act || is_of_trading) && event.head.command > self.state.started)
                    .then_some(event.body)
            });
            if let Some(answered) = event.flatten().and_then(|event| self.state.take(&event)) {
                self.on_answered(answered, now);
            }
        }
        self.links.log.limits().count(limits::Limit::AdminBatch);
        Ok(false)
    }

    fn on_answered(&mut self, answered: Answered, now: Nanos) {
        let (by, id, refusal) = match &answered {
            Answered::Recorded(Record { acted, .. }) => (acted.by, acted.id, acted.refusal),
            Answered::Looked(looked, _) => (looked.by, looked.id, looked.refusal),
        };
        let is_unknown_name = Refusal::from_byte(refusal).is_some_and(|refusal| {
            use Refusal::*;
            matches!(refusal, UnknownSymbol | UnknownFirm | UnknownAccount | UnknownUser)
        });
        self.counters.acts.add(matches!(answered, Answered::Recorded(_)).into());
        self.counters.refused.add((refusal != 0).into());
        self.counters.unknown_name.add(is_unknown_name.into());

        if let Answered::Recorded(record) = &answered {
            record.revoked().into_iter().for_each(|name| self.access.revoke(name));
        }

        let Some(Pending { request, channel, from, .. }) = self.pending.remove(&(by, id)) else {
            return;
        };
        if self.state.journal.by_id(by, id).is_none() {
            let kept = self.unrecorded.entry(by).or_default();
            if self.links.log.limits().is_reached(limits::Limit::AdminAnswersKept, kept.len()) {
                kept.pop_front();
            }
            kept.push_back((id, answered));
        }
        if let Some(page) = self.outcome(by, id, request.cursor, now) {
            self.send(&request, from, Ok(page), Some(&channel), now);
        }
    }

    fn on_datagram(&mut self, bytes: &[u8], from: SocketAddrV4, now: Nanos) {
        self.counters.received.add(1);
        let Some(request) = Datagram::read(bytes, REQUEST) else {
            return self.counters.malformed.add(1);
        };
        let is_of_today =
            request.head.day == self.links.day || request.head.topic == Topic::Venue as u8;
        let other = match (self.links.serves)() {
            _ if request.head.topic == Topic::NextDay as u8 => {
                (!self.links.engine.day_ended()).then_some(Denial::OtherDay)
            }
            _ if request.head.topic == Topic::Health as u8 => None,
            true => (!is_of_today).then_some(Denial::OtherDay),
            false => Some(Denial::NotLeader),
        };
        let times = (now, self.wall(now, request.head.time));
        let request = match self.access.check((&request, from), other, times, &self.counters) {
            Ok(request) => request,
            Err(Stopped::Dropped) => return,
            Err(Stopped::Denied(denial, channel)) => {
                return self.send(&request.head, from, Err(denial.into()), channel.as_deref(), now);
            }
        };
        let Some(answer) = self.answer(&request, from, now).transpose() else { return };
        let denial = answer.as_ref().err().map(|denied| denied.denial);
        self.counters.malformed.add((denial == Some(Denial::Unreadable)).into());
        self.counters.not_permitted.add((denial == Some(Denial::Role)).into());
        self.send(&request.head, from, answer, Some(&request.channel), now);
    }

    /// `None`: the answer follows when the exchange has applied the act.
    fn answer(
        &mut self,
        request: &Request,
        from: SocketAddrV4,
        now: Nanos,
    ) -> Result<Option<Page>, Denied> {
        let (state, cursor, member) = (&self.state, request.head.cursor, request.operator.firm);
        Denied::unless(request.operator.may, Roles::VIEW)?;
        Ok(Some(match Topic::from_byte(request.head.topic).ok_or(Denial::Unreadable)? {
            Topic::Act => return self.act(request, from, now),
            Topic::NextDay => {
                let options = self.links.log.options();
                let place =
                    (&*options.storage, options.archive.as_deref().ok_or(Denial::NotStored)?);
                night::take(place, (request, &mut self.access), self.rules, |firm| {
                    state.roster.firm(firm).is_some()
                })?
            }
            _ if !request.body.is_empty() => return Err(Denial::Unreadable.into()),
            Topic::Venue => {
                let venue = Venue {
                    member: member.unwrap_or_default(),
                    closed: state.roster.closed,
                    market_halted: state.roster.halt.is_some(),
                    no_acts: self.no_acts().map_or(0, |denial| denial as u8),
                    acts: state.journal.records().len() as u32,
                    time: now,
                    ..self.venue
                };
                let mut page = Page::of([(0, venue)]);
                page.body.push(request.operator.may.byte());
                page
            }
            Topic::Health if member.is_some() => return Err(Denial::Role.into()),
            Topic::Health => {
                Page { body: locked(&self.health).clone().json(BODY_BYTES_MAX), ..Page::default() }
            }
            Topic::History => state.history(member, cursor),
            Topic::Requests => state.requests(member, cursor, now),
            Topic::Halts => state.halts(member, cursor),
            Topic::Symbols => state.symbols(cursor),
            Topic::Measures => state.measures(cursor),
            Topic::Outstanding => state.outstanding(member, cursor),
            Topic::Firms => state.firms(member, cursor),
            Topic::Accounts => state.accounts(member, cursor),
            Topic::Numbers => state.numbers(member, cursor),
            Topic::Sessions => state.sessions(member, cursor, &self.links.board, &self.rates),
        }))
    }

    fn act(
        &mut self,
        request: &Request,
        from: SocketAddrV4,
        now: Nanos,
    ) -> Result<Option<Page>, Denied> {
        let (Wish { id, deed, why }, asked) =
            Wish::read(&request.body).ok_or(Denial::Unreadable)?;
        let (by, member) = (request.operator.name, request.operator.firm.unwrap_or_default());
        // Also for a repeat, whose answer may have a session's key.
        Denied::unless(request.operator.may, self.roles_for(by, asked))?;
        if let Some(page) = self.outcome(by, id, request.head.cursor, now) {
            return Ok(Some(page));
        }
        if let Some(denial) = self.no_acts().or(self.denial_of(asked).filter(|_| member.is_blank()))
        {
            return Err(denial.into());
        }
        if !self.rules.is_some_and(|rules| asked.fits(rules)) {
            return Err(Denial::OldDay.into());
        }
        let earlier = self.pending.get(&(by, id)).map(|pending| pending.sequenced);
        let recently = earlier.filter(|&sequenced| now.since(sequenced) < RESEND_NS);
        if recently.is_none() {
            if !self.access.take_act(request, now) {
                self.counters.too_fast.add(1);
                return Err(Denial::TooFast.into());
            }
            let lapse_seconds = if self.venue.two_people { self.venue.request_seconds } else { 0 };
            self.sequence(&self.commands_of(Act { id, by, member, lapse_seconds, deed, why }, now));
        }
        let (channel, sequenced) = (request.channel.clone(), recently.unwrap_or(now));
        self.pending.insert(
            (by, id),
            Pending { request: request.head, channel, from, asked: now, sequenced },
        );
        Ok(None)
    }

    fn sequence(&mut self, acts: &[Act]) {
        let put = |act: &Act| submit(&mut self.links.commands, &Command::Act(&act.bytes()));
        match acts.iter().try_for_each(put) {
            Ok(()) => self.counters.sequenced.add(1),
            Err(_) => self.counters.ring_full.add(1),
        }
    }

    /// The roles that `by` needs for `deed`. Everybody may withdraw an own request, and give up the own rights.
    fn roles_for(&self, by: Operator, deed: Deed) -> Roles {
        let is_own = match deed {
            Deed::Decline { request } => self
                .state
                .journal
                .records()
                .iter()
                .rev()
                .any(|it| (it.acted.number, it.acted.by) == (request, by)),
            Deed::Revoke { operator } => operator == by,
            _ => false,
        };
        if is_own { Roles::VIEW } else { Roles::needed_for(&deed) }
    }

    /// Why this venue cannot do `deed`, where only the port knows that.
    fn denial_of(&self, deed: Deed) -> Option<Denial> {
        // Who was removed from the file today can still be revoked for good.
        let has_acted = |name| self.state.journal.records().iter().any(|it| it.acted.by == name);
        match deed {
            Deed::Revoke { operator: name }
                if name == CONFIGURATION
                    || self.access.operator(name).is_none() && !has_acted(name) =>
            {
                Some(Denial::NoSuchOperator)
            }
            _ => (!self.has_services_key && deed.adds_services_session())
                .then_some(Denial::NoServicesKey),
        }
    }

    /// The act that ends `request`, if the configuration no longer lets its operator ask for it. Its id is the request's number, so
    /// the exchange ignores a repeat.
    fn end_of_orphan(&self, request: &Record) -> Option<Act> {
        let (name, number) = (request.acted.by, request.acted.number);
        let why = match self.access.operator(name).filter(|operator| operator.firm.is_none()) {
            Some(operator) if operator.may.has(Roles::needed_for(&request.deed)) => return None,
            Some(_) => format!("{name} no longer has the role for it"),
            None => format!("{name} is no longer an operator"),
        };
        let (deed, why) =
            (Deed::Decline { request: number }.pack(), Why::new(&why).unwrap_or_default());
        Some(Act {
            id: number.0,
            by: CONFIGURATION,
            member: Alpha::BLANK,
            lapse_seconds: 0,
            deed,
            why,
        })
    }

    fn decline_orphans(&mut self, now: Nanos) {
        let journal = &self.state.journal;
        let has_room = journal.has_room(Alpha::BLANK, &Deed::Decline { request: Seq(0) });
        let acts =
            Vec::from_iter(journal.waiting(now).filter_map(|request| self.end_of_orphan(request)));
        if !acts.is_empty() && has_room && (self.links.serves)() && self.no_acts().is_none() {
            self.sequence(&acts);
        }
    }

    /// What the exchange gets for `act`, with what only the port knows: the keys, who is an operator, and the day's rules.
    fn commands_of(&self, act: Act, now: Nanos) -> Vec<Act> {
        match (act.deed.open(), &self.keys) {
            (Some(Deed::NewKey { user, .. }), Some(keys)) => {
                let with = |id, replaced: OldKeys| Act {
                    id,
                    deed: Deed::NewKey { user, key: replaced.key() }.pack(),
                    ..act
                };
                let replaced = keys.replaced(user, &self.state.roster);
                let request = OldKeys { in_force: 0, needs_second: true, ..replaced };
                match keys.need_two {
                    // The first act ends the old key at once. Nobody is told the key that it makes.
                    true => vec![with(!act.id, replaced), with(act.id, request)],
                    false => vec![with(act.id, replaced)],
                }
            }
            (Some(Deed::RotateKey { user, .. }), Some(keys)) => {
                let replaced = OldKeys {
                    needs_second: keys.need_two,
                    ..keys.replaced(user, &self.state.roster)
                };
                vec![Act { deed: Deed::RotateKey { user, key: replaced.key() }.pack(), ..act }]
            }
            (Some(Deed::Approve { request, .. }), _) => {
                // The request ends first, so the approval finds none.
                let asked = self.state.journal.waiting(now).find(|r| r.acted.number == request);
                asked.and_then(|asked| self.end_of_orphan(asked)).into_iter().chain([act]).collect()
            }
            (Some(deed @ Deed::AddSymbol { .. }), _) if let Some(rules) = self.rules => {
                vec![Act { deed: deed.under(rules).pack(), ..act }]
            }
            _ => vec![act],
        }
    }

    /// The answer to act `id` of the operator `by`, once the exchange has applied it.
    fn outcome(&self, by: Operator, id: u64, cursor: u64, now: Nanos) -> Option<Page> {
        let record = match self.state.journal.by_id(by, id) {
            Some(record) => record,
            None => match &self.unrecorded.get(&by)?.iter().find(|kept| kept.0 == id)?.1 {
                Answered::Recorded(record) => record,
                Answered::Looked(looked, rows) => {
                    let page = Page::of(from(cursor, rows).map(|(at, row)| (at, *row)));
                    return Some(Page { refusal: looked.refusal, ..page });
                }
            },
        };
        let cancels = matches!(record.deed, Deed::Cancel { .. } | Deed::Block { cancel: true, .. });
        let (sweep, canceled) = match self.state.swept.get(&record.acted.number) {
            Some(&count) => (b'F', count),
            None if !cancels || record.acted.outcome() != Outcome::Done => (0, 0),
            None if record.acted.number <= self.state.started => (b'U', 0),
            None if self.links.engine.day_ended() => (b'U', 0),
            None => (b'R', 0),
        };
        let needs_two = self.keys.as_ref().is_some_and(|keys| keys.need_two);
        let is_told = now.since(record.acted.time) <= KEY_TOLD_NS
            && !(needs_two && record.acted.asked_by.is_blank());
        let key = self.state.key_of(record).filter(|_| is_told);
        let key = key.map(|(user, number)| derived_key(&self.links.gateway_key, &user, number));
        let rest = Settled::after(self.state.trading.sequel(record));
        let settled = Settled {
            sweep,
            has_key: key.is_some(),
            canceled,
            key: key.unwrap_or_default(),
            ..rest
        };
        let mut page = Page::of([(0, settled)]);
        record.append(&mut page.body);
        Some(page)
    }

    /// Queues an answer.
    fn send(
        &mut self,
        request: &Head,
        to: SocketAddrV4,
        answer: Result<Page, Denied>,
        channel: Option<&Channel>,
        now: Nanos,
    ) {
        self.outgoing.push((to, request.answered(answer, channel, self.wall(now, request.time))));
    }
}

pub(super) fn send(port: &mut impl Port, to: SocketAddrV4, bytes: &[u8]) {
    port.send(to, |out| {
        out[..bytes.len()].copy_from_slice(bytes);
        bytes.len()
    });
}

/// The agent. See the module's head.
pub struct Server<P> {
    service: Service,
    port: P,
    summary: Summary,
    /// When the summary was made.
    told: Nanos,
}

impl<P> Server<P> {
    /// What `status.json` says of it.
    pub fn summary(&self) -> Summary {
        self.summary.clone()
    }
}

impl<P: Port> Agent for Server<P> {
    fn name(&self) -> &'static str {
        "admin"
    }

    /// Events that it has caught up with count as no work: under load its thread would never sleep.
    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let Server { service, port, summary, .. } = self;
        if let Some(staff) = locked(&summary.staff).take() {
            service.access.set_staff(&staff);
        }
        // An answer must not be older than what the engine has committed.
        let done = match service.follow(now) {
            Ok(true) => port.receive(|bytes, from| service.on_datagram(bytes, from, now)),
            Ok(false) => 1,
            // Trading goes on. The supervisor raises an alarm.
            Err(_) => {
                service.counters.read_errors.add(1);
                port.receive(|_, _| {})
            }
        };
        let unwound = match (service.links.serves)() && service.no_acts().is_none() {
            true => service.unwinder.cycle(&service.state, &mut service.links, now),
            false => 0,
        };
        service.outgoing.drain(..).for_each(|(to, bytes)| send(port, to, &bytes));
        port.flush();
        done + unwound
    }

    /// A request wakes its thread, but the event of an act does not.
    fn is_held_up(&self) -> bool {
        let Service { pending, state, links, .. } = &self.service;
        !pending.is_empty() || state.journal.range_under_way().is_some() && (links.serves)()
    }

    fn housekeeping(&mut self, now: Nanos) {
        if now.since(self.told) < SUMMARY_NS {
            return;
        }
        self.told = now;
        let service = &mut self.service;
        service.access.forget(service.wall(now, Nanos(0)));
        service.pending.retain(|_, pending| now.since(pending.asked) < PENDING_NS);
        service.decline_orphans(now);
        *locked(&self.summary.status) = service.summary(self.port.local(), now);
    }
}
