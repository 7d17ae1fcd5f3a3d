//! [`Broker`]: a [`Session`] whose methods wait for the exchange's answer.

mod queries;

use super::{Kept, Options, Polled, Unread, lock};
use crate::broker::*;
use crate::{Error, Event, Lifetime, Order, Report, Session, Update};
use queries::Queries;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::{GoodTill, Instructions};
use rialto_base::wire::session::RefusedCode;
use rialto_net::UdpPort;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::thread::{self, ThreadId};
use std::time::Duration;

/// How long dropping a [`Broker`] waits for the answer to its logoff.
const DROP_TIMEOUT: Duration = Duration::from_secs(1);
const CARRIED: &str =
    "this order was carried to a new day: find its successor among the open orders";

/// One user's session. Dropping it logs off; [`Broker::close`] also tells whether that worked.
///
/// Each method that waits can end with [`Error::Timeout`] or [`Error::Interrupted`]. Its message can then still take
/// effect. [`Broker::orders`] waits until that is known: ask it before you send the message again.
pub struct Broker(Kept<Desk>);

/// An accepted order, through all its replaces, until its day ends.
#[derive(Clone, Debug)]
pub struct Ticket(Arc<Mutex<Followed>>);

/// An order, and how much of it the program has seen.
///
/// The background thread applies executions at any moment, also between the program's look at an order and its replace.
/// They must count against the replace's quantity, or the order trades more than was meant.
#[derive(Clone, Copy, Debug)]
struct Followed {
    status: OrderStatus,
    /// Its executed shares, busted ones too: what OUCH's total counts from.
    executed: Quantity,
    /// The last [`Ticket::status`] since the order was last changed.
    look: Option<Look>,
    /// `executed` in the last of its reports that the program has read.
    reported: Option<Quantity>,
}

/// What one thread knows of an order. Reports that another thread reads tell it nothing.
#[derive(Clone, Copy, Debug)]
struct Look {
    thread: ThreadId,
    executed: Quantity,
}

impl Followed {
    /// The executed shares from which a new quantity counts.
    fn seen(&self) -> Quantity {
        self.look.map(|look| look.executed).or(self.reported).unwrap_or(self.executed)
    }

    /// This thread has read a report after which the order had `executed` shares.
    fn on_read(&mut self, executed: Quantity) {
        self.reported = Some(executed);
        if let Some(look) = self.look.as_mut().filter(|look| look.thread == thread::current().id())
        {
            look.executed = look.executed.max(executed);
        }
    }
}

/// An order as it stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct OrderStatus {
    /// Its `executed` and `notional` are without busted executions. An order that is good till canceled is `Replaced` when
    /// the next day begins: [`Broker::orders`] has the new one.
    pub order: OwnOrder,
    /// Why it is canceled, for people.
    pub cancel_reason: Option<&'static str>,
    refused_replace: Option<u16>,
    instructions: Instructions,
}

impl OrderStatus {
    /// Its kind and its controls. A stop that has entered the book has no `stop` any more.
    pub fn instructions(&self) -> Instructions {
        self.instructions
    }

    /// How long it stays open. An immediate order has [`Lifetime::Day`] too.
    pub fn lifetime(&self) -> Lifetime {
        Lifetime::of_open(&self.instructions)
    }
}

/// Two tickets are equal if they are of the same order.
impl PartialEq for Ticket {
    fn eq(&self, other: &Ticket) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl std::hash::Hash for Ticket {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.0).hash(state);
    }
}

impl Ticket {
    /// The order after the last report. Does not wait. Later executions count against the quantity of the next
    /// [`Broker::replace`] or [`Broker::cancel`].
    pub fn status(&self) -> OrderStatus {
        let followed = &mut *lock(&self.0);
        followed.look = Some(Look { thread: thread::current().id(), executed: followed.executed });
        followed.status
    }

    /// As [`Ticket::status`], for a look from which no quantity follows.
    pub fn peek(&self) -> OrderStatus {
        lock(&self.0).status
    }

    /// A copy that no report changes, and that no broker knows. A look at it has no effect on this ticket.
    pub fn frozen(&self) -> Ticket {
        Ticket(Arc::new(Mutex::new(*lock(&self.0))))
    }
}

/// What became of a message: how it was settled, and the report that named it.
type Answer = (SettledBy, Option<Report>, Option<Ticket>);

struct Desk {
    session: Session<UdpPort>,
    clock: SystemClock,
    records: Records,
}

struct Records {
    /// Reports, and what happens to the session, each with its `day`.
    unread: Unread<(u32, Event)>,
    /// How many have been put there.
    events: u64,
    /// New sessions so far. Each numbers its orders from 1.
    day: u32,
    /// By the first reference of each order. Those that nobody holds are removed when the map reaches `tickets_max`.
    tickets: BTreeMap<Urn, Weak<Mutex<Followed>>>,
    tickets_max: usize,
    /// Of the unsettled messages, by client sequence. A caller that stops waiting drops its clone.
    answers: BTreeMap<u64, Arc<OnceLock<Answer>>>,
    last: Option<Update>,
    /// The last request that is done.
    done: Urn,
    refusal: Option<RefusedCode>,
    queries: Queries,
}

impl Polled for Desk {
    fn poll(&mut self) -> usize {
        let work = self.session.poll(self.clock.now(), |event| self.records.take(event));
        if self.records.refusal == Some(RefusedCode::Time) {
            self.clock.catch_up();
        }
        work
    }

    fn cancels_after_ns(&self) -> Option<u64> {
        self.session.cancels_after_ns()
    }

    fn has_orders_at_stake(&self) -> bool {
        let own = self.session.orders();
        let outlasts_the_session = |order: &OwnOrder| {
            matches!(
                own.instructions(order.urn).good_till,
                Some(GoodTill::Canceled | GoodTill::Date(_))
            )
        };
        self.session.unsettled() > 0 || !own.live().all(outlasts_the_session)
    }
}

impl Records {
    fn take(&mut self, event: Event) {
        if matches!(&event, Event::Report(update) if self.queries.take(&update.report)) {
            self.events += 1;
            return;
        }
        // A blocked firm's login is refused again and again.
        let is_repeat = matches!(event, Event::LoginRefused(why) if self.refusal == Some(why));
        if !is_repeat && !matches!(event, Event::Settled(_) | Event::LoggedIn(_)) {
            self.unread.push((self.day, event));
            self.events += 1;
        }
        match event {
            Event::Report(update) => {
                self.follow(&update);
                self.last = Some(update);
            }
            Event::Settled(Settled { sequence, by, .. }) => {
                let Some(answer) = self.answers.remove(&sequence) else { return };
                let named = self.last.filter(|_| by == SettledBy::Report);
                let ticket = named.and_then(|update| match update.report {
                    Report::Accepted(m) => {
                        let order = update.order?;
                        Some(self.ticket(order, order.executed, m.instructions()))
                    }
                    _ => None,
                });
                answer.get_or_init(|| (by, named.map(|update| update.report), ticket));
            }
            Event::NewSession { .. } => {
                for ticket in std::mem::take(&mut self.tickets).values().filter_map(Weak::upgrade) {
                    let OrderStatus { order, instructions, .. } = &mut lock(&ticket).status;
                    let is_lasting = matches!(
                        instructions.good_till,
                        Some(GoodTill::Canceled | GoodTill::Date(_))
                    );
                    if order.state == OrderState::Live {
                        order.open = Quantity(0);
                        order.state =
                            if is_lasting { OrderState::Replaced } else { OrderState::Canceled };
                    }
                }
                self.queries.on_new_session();
                self.done = Urn(0);
                self.day += 1;
            }
            Event::LoginRefused(why) => self.refusal = Some(why),
            Event::Ready => self.refusal = None,
            _ => {}
        }
    }

    /// The ticket that somebody holds of the order with this first reference.
    fn held(&self, first_urn: Urn) -> Option<Ticket> {
        self.tickets.get(&first_urn)?.upgrade().map(Ticket)
    }

    /// The ticket of an open order; a new one if nobody holds one. `order` is without busts, and `executed` with them.
    fn ticket(
        &mut self,
        order: OwnOrder,
        executed: Quantity,
        instructions: Instructions,
    ) -> Ticket {
        if let Some(known) = self.held(order.first_urn) {
            return known;
        }
        if self.tickets.len() >= self.tickets_max {
            self.tickets.retain(|_, ticket| ticket.strong_count() > 0);
            self.tickets_max = 2 * self.tickets.len() + 64;
        }

        let status =
            OrderStatus { order, cancel_reason: None, refused_replace: None, instructions };
        let followed =
            Arc::new(Mutex::new(Followed { status, executed, look: None, reported: None }));
        self.tickets.insert(order.first_urn, Arc::downgrade(&followed));
        Ticket(followed)
    }

    /// The next event that the program has not read.
    fn pop(&mut self) -> Option<Result<Event, Error>> {
        let next = self.unread.pop()?;
        if let Ok((day, Event::Report(Update { order: Some(order), .. }))) = next
            && day == self.day
            && let Some(ticket) = self.held(order.first_urn)
        {
            lock(&ticket.0).on_read(order.executed);
        }
        Some(next.map(|(_, event)| event))
    }

    fn follow(&mut self, update: &Update) {
        if let Report::Done(m) = update.report {
            self.done = m.urn;
        }
        let first = update.execution.map(|it| it.first_urn).or(update.order.map(|it| it.first_urn));
        let Some(ticket) = first.and_then(|first| self.held(first)) else { return };
        let followed = &mut *lock(&ticket.0);
        followed.executed = update.order.map_or(followed.executed, |order| order.executed);
        let status = &mut followed.status;
        let OwnOrder { mut executed, mut notional, .. } = status.order;
        match (update.report, update.execution) {
            (Report::Executed(_), Some(made)) => {
                executed.0 += made.quantity.0;
                notional.0 += made.price.times(made.quantity).0;
            }
            (Report::Broken(_), Some(undone)) => {
                executed.0 -= undone.quantity.0;
                notional.0 -= undone.price.times(undone.quantity).0;
            }
            (Report::Restated(m), _) if m.reason == b'T' => status.instructions.stop = None,
            (Report::Canceled(m), _) if update.order.is_some_and(|order| order.open.0 == 0) => {
                let cause = cancel_cause(m.reason, &status.instructions);
                status.cancel_reason =
                    Some(if m.refused.is_some() { "its replace was refused" } else { cause });
                status.refused_replace = m.refused;
            }
            _ => {}
        }
        status.order = OwnOrder { executed, notional, ..update.order.unwrap_or(status.order) };
    }
}

impl Broker {
    /// Logs in, and waits until all earlier reports of the day have come. Its orders stay when it ends. The arguments are
    /// those of [`settings::session`](crate::settings::session).
    ///
    /// # Errors
    /// [`Error::Invalid`], [`Error::Host`], [`Error::LoginRefused`].
    pub fn connect(gateways: &str, user: &str, key: &str) -> Result<Broker, Error> {
        let config = crate::settings::session(gateways, user, key)?;
        Broker::connect_with(
            BrokerConfig { cancel_on_disconnect: false, ..config },
            Options::default(),
        )
    }

    /// As [`Broker::connect`], but `config` says whether the orders stay: by default they do not. At night it tries until the
    /// timeout has passed. `keep_unsettled` is always off: after a lost login nobody waits for an old message any more.
    pub fn connect_with(config: BrokerConfig, options: Options) -> Result<Broker, Error> {
        let session = Session::open(BrokerConfig { keep_unsettled: false, ..config })?;
        let broker = Broker::start(session, options)?;
        broker.await_login().map(|()| broker)
    }

    /// Takes over a new session with all its settings, and does not wait for the login. [`Broker::next_event`] tells how
    /// that goes: send after [`Event::Ready`].
    ///
    /// # Errors
    /// [`Error::Host`] without a thread.
    pub fn start(session: Session<UdpPort>, options: Options) -> Result<Broker, Error> {
        let (fds, tickets, answers) =
            (session.poll_fd().into_iter().collect(), BTreeMap::new(), BTreeMap::new());
        let records = Records {
            unread: Unread::new(options.unread_max),
            events: 0,
            day: 0,
            tickets,
            tickets_max: 0,
            answers,
            last: None,
            done: Urn(0),
            refusal: None,
            queries: Queries::default(),
        };
        Kept::new(Desk { session, clock: SystemClock::new(), records }, fds, options).map(Broker)
    }

    /// Logs in again after another program has logged in as this user, or after [`Broker::close`]. That ends the other
    /// program's login. Waits until all reports of the time between have come.
    ///
    /// # Errors
    /// [`Error::LoginRefused`]. After an error the broker goes on trying, but gives way to another program.
    pub fn login(&self) -> Result<(), Error> {
        self.with(|desk| {
            desk.records.refusal = None;
            desk.session.login();
        })?;
        self.await_login().inspect_err(|_| {
            // Nobody waits for it any more, so it must not throw out a program that logs in later.
            _ = self.with(|desk| desk.session.give_way_in_this_login());
        })
    }

    fn await_login(&self) -> Result<(), Error> {
        let ready = self.0.wait_while_it_moves(
            self.0.options.timeout,
            |desk| desk.session.next_report(),
            |desk| match desk.records.refusal {
                Some(why @ (RefusedCode::NotAuthorised | RefusedCode::Time)) => {
                    Some(Err(Error::LoginRefused(why)))
                }
                _ => desk.is_up_to_date().then_some(Ok(())),
            },
        )?;
        let desk = self.0.lock()?;
        match (ready, desk.records.refusal) {
            (Some(()), _) => Ok(()),
            _ if desk.session.is_bound() => {
                Err(Error::Timeout("the earlier reports of the day have stopped coming".into()))
            }
            (_, Some(why)) => Err(Error::LoginRefused(why)),
            _ => {
                let gateways = desk.session.config().gateways.iter().map(ToString::to_string);
                let gateways = gateways.collect::<Vec<_>>().join(", ");
                Err(Error::Timeout(match desk.session.refusal() {
                    Some(_) => format!(
                        "no answer from a leader at {gateways}: the nodes that answered do not lead"
                    ),
                    None => format!("no answer from {gateways}: is the exchange running there?"),
                }))
            }
        }
    }

    /// `Ok` unless this process is a forked child of the one that opened the broker. Its tickets do not change there.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn owned(&self) -> Result<(), Error> {
        self.0.note_call()
    }

    fn with<R>(&self, work: impl FnOnce(&mut Desk) -> R) -> Result<R, Error> {
        Ok(work(&mut *self.0.lock()?))
    }

    /// Sends the message that `verb` makes, and waits until it is settled. An `Err` also if it was not applied, or rejected.
    fn ask(
        &self,
        verb: impl FnOnce(&mut Session<UdpPort>) -> Result<Sent, Error>,
    ) -> Result<(Sent, Answer), Error> {
        // A login that is lost, and being renewed, is waited for.
        let is_renewing =
            |session: &Session<UdpPort>| session.ready().is_ok() && !session.has_binding();
        self.0
            .wait(self.0.options.timeout, |desk| (!is_renewing(&desk.session)).then_some(Ok(())))?;
        let place = Arc::new(OnceLock::new());
        let sent = self.with(|desk| {
            let sent = verb(&mut desk.session)?;
            desk.session.flush(desk.clock.now());
            desk.records.answers.insert(sent.sequence, place.clone());
            Ok::<_, Error>(sent)
        })??;
        let answer = self.await_answer(&place);
        match answer?.ok_or_else(|| unknown("the exchange has not answered in time"))? {
            (_, Some(Report::Rejected(m)), _) => Err(Error::Rejected(m.reason)),
            (SettledBy::NotApplied | SettledBy::Withdrawn, ..) => {
                Err(Error::NotApplied("the message was lost, or its day has ended"))
            }
            (SettledBy::Unknown, ..) => Err(unknown("the session has changed meanwhile")),
            answer => Ok((sent, answer)),
        }
    }

    /// Waits until the allowance has room for an order, but no longer than an order may be kept back.
    fn await_allowance(&self) -> Result<(), Error> {
        let Some(allowance) = self.with(|desk| desk.session.allowance())? else {
            return Ok(());
        };
        let most = Duration::from_nanos(allowance.hold_max_ns()).min(self.0.options.timeout);
        self.0.wait(most, |desk| (desk.session.free() > 0).then_some(Ok(()))).map(drop)
    }

    /// `None` when the timeout has passed.
    fn await_answer(&self, place: &OnceLock<Answer>) -> Result<Option<Answer>, Error> {
        let find = |desk: &mut Desk| match place.get() {
            Some(answer) => Some(Ok(answer.clone())),
            None => desk.session.ready().err().map(|why| Err(unknown(&why.to_string()))),
        };
        if !self.0.options.waits_while_served {
            return self.0.wait(self.0.options.timeout, find);
        }
        let locked_out = |desk: &Desk| match desk.session.refusal()? {
            (_, why @ (RefusedCode::NoSession | RefusedCode::NotAuthorised)) => {
                Some(Err(unknown(&Error::LoginRefused(why).to_string())))
            }
            _ => None,
        };
        self.0.wait_while_it_moves(
            self.0.options.timeout,
            |desk| desk.records.events,
            |desk| find(desk).or_else(|| locked_out(desk)),
        )
    }

    /// [`Broker::ask`] with the order's present reference; again if another thread's replace has come first. A reference of
    /// an earlier day can be that of another order today, so only that of an open order is used. `verb` also gets the
    /// executed shares that the program has seen.
    fn ask_about(
        &self,
        ticket: &Ticket,
        verb: impl Fn(&mut Session<UdpPort>, Urn, Quantity) -> Result<Sent, Error>,
    ) -> Result<SettledBy, Error> {
        self.owned()?;
        let seen = lock(&ticket.0).seen();
        loop {
            let mut used = Urn(0);
            let (_, (by, ..)) = self.ask(|session| match ticket.peek().order {
                OwnOrder { state: OrderState::Live, urn, .. } => {
                    used = urn;
                    verb(session, urn, seen)
                }
                OwnOrder { state: OrderState::Replaced, .. } => Err(Error::Invalid(CARRIED.into())),
                OwnOrder { urn, .. } => Err(Error::NotOpen(urn)),
            })?;
            let followed = &mut *lock(&ticket.0);
            let order = followed.status.order;
            if by == SettledBy::Report || order.urn == used || order.state != OrderState::Live {
                followed.look = None;
                return Ok(by);
            }
        }
    }

    /// Sends the message that `verb` gives to the session, and waits until the exchange has applied it: for the rarer
    /// verbs, such as `disable_entry`. `verb` must not wait.
    ///
    /// # Errors
    /// Those of `verb`; [`Error::Rejected`], [`Error::NotApplied`].
    pub fn request(
        &self,
        verb: impl FnOnce(&mut Session<UdpPort>) -> Result<Sent, Error>,
    ) -> Result<Sent, Error> {
        self.ask(verb).map(|(sent, _)| sent)
    }

    /// Sends an order, and waits until it is accepted. Executions can follow: see [`Broker::wait`]. Beyond the session's
    /// [`Allowance`] it first waits for room, for [`Allowance::hold_max_ns`] at most. So do replaces.
    ///
    /// # Errors
    /// Those of [`Session::enter`]; [`Error::Rejected`], [`Error::NotApplied`].
    pub fn enter(&self, order: &Order) -> Result<Ticket, Error> {
        self.await_allowance()?;
        let (_, (.., ticket)) = self.ask(|session| session.enter(order))?;
        ticket.ok_or(Error::NotApplied("the exchange has ignored the order"))
    }

    /// Waits until the order has no open shares, for `timeout` at most. [`Duration::MAX`] is no limit.
    ///
    /// # Errors
    /// [`Error::Timeout`] if it stays open; [`Error::NotReady`] if no more reports can come.
    pub fn wait(&self, ticket: &Ticket, timeout: Duration) -> Result<OrderStatus, Error> {
        let ended = self.0.wait(timeout, |desk| match ticket.peek() {
            status if status.order.state != OrderState::Live => Some(Ok(status)),
            _ => desk.stopped(),
        })?;
        let OwnOrder { urn, open, .. } = ticket.peek().order;
        ended.ok_or_else(|| {
            Error::Timeout(format!("order {} still has {} open shares", urn.0, open.0))
        })
    }

    /// As [`Session::replace`], and waits for the answer. The ticket then has the new order.
    ///
    /// `open` counts from what you have seen of the order: from the last of its reports that you have read, or from a
    /// [`Ticket::status`] since its last change. Later executions count against it. If you have seen neither, it counts from now.
    ///
    /// # Errors
    /// Those of [`Session::replace`]; [`Error::ReplaceRefused`]; [`Error::Rejected`], after which the old order stays.
    pub fn replace(&self, ticket: &Ticket, open: u32, price: Price) -> Result<OrderStatus, Error> {
        self.replace_by(ticket, |session, urn, seen| session.replace_from(urn, seen, open, price))
    }

    /// As [`Session::reprice`], and waits for the answer.
    ///
    /// # Errors
    /// As [`Broker::replace`].
    pub fn reprice(&self, ticket: &Ticket, price: Price) -> Result<OrderStatus, Error> {
        self.replace_by(ticket, |session, urn, _| session.reprice(urn, price))
    }

    fn replace_by(
        &self,
        ticket: &Ticket,
        verb: impl Fn(&mut Session<UdpPort>, Urn, Quantity) -> Result<Sent, Error>,
    ) -> Result<OrderStatus, Error> {
        self.await_allowance()?;
        match (self.ask_about(ticket, verb)?, ticket.peek()) {
            (SettledBy::Report, status) => Ok(status),
            (_, status) => Err(status
                .refused_replace
                .map_or(Error::NotOpen(status.order.urn), Error::ReplaceRefused)),
        }
    }

    /// As [`Session::cancel`], and waits for the answer. An order that is filled or canceled already is no error. `keep`
    /// counts as `open` does in [`Broker::replace`].
    ///
    /// # Errors
    /// Those of [`Session::cancel`]; [`Error::NotApplied`] if the exchange takes no cancels now.
    pub fn cancel(&self, ticket: &Ticket, keep: u32) -> Result<OrderStatus, Error> {
        self.owned()?;
        let result =
            self.ask_about(ticket, |session, urn, seen| session.cancel_from(urn, seen, keep));
        let status = ticket.peek();
        match result {
            Err(Error::NotOpen(_)) => Ok(status),
            Ok(_) if status.order.open.0 > keep => {
                Err(Error::NotApplied("the cancel was refused: a halt or an auction is under way"))
            }
            result => result.map(|_| status),
        }
    }

    /// Cancels the open orders that `filter` admits, and waits until all are canceled.
    ///
    /// # Errors
    /// Those of [`Session::cancel_all`]; [`Error::Rejected`], [`Error::NotApplied`].
    pub fn cancel_all(&self, filter: &OrderFilter) -> Result<(), Error> {
        let sent = self.request(|session| session.cancel_all(filter))?;
        let done = self.0.wait(self.0.options.timeout, |desk| {
            (desk.records.done >= sent.urn).then_some(Ok(()))
        })?;
        done.ok_or_else(|| unknown("the mass cancel is not finished"))
    }

    /// The open orders, oldest first. Also those that an earlier process, or an earlier day, has entered. O(orders), and
    /// O(executions) for each that has traded and has no ticket yet.
    ///
    /// # Errors
    /// [`Error::Timeout`] while an earlier call's message has no answer, or reports are missing; [`Error::NotReady`] if no
    /// more reports can come.
    pub fn orders(&self) -> Result<Vec<Ticket>, Error> {
        self.tickets_of(|_| true)
    }

    /// The open order with this reference. O(orders).
    ///
    /// # Errors
    /// [`Error::NotOpen`], and those of [`Broker::orders`].
    pub fn order(&self, urn: Urn) -> Result<Ticket, Error> {
        self.tickets_of(|order| order.urn == urn)?.pop().ok_or(Error::NotOpen(urn))
    }

    fn tickets_of(&self, is_wanted: impl Fn(&OwnOrder) -> bool) -> Result<Vec<Ticket>, Error> {
        let found = self.0.wait(self.0.options.timeout, |desk| {
            if let Some(stopped) = desk.stopped() {
                return Some(stopped);
            }
            let Desk { session, records, .. } = desk;
            let own = session.orders();
            let is_night = !session.has_binding() && session.ready().is_err();
            let is_in_doubt = records.answers.values().any(|place| Arc::strong_count(place) == 1);
            let is_known = !is_in_doubt && (session.is_caught_up() || is_night);
            let ticket = |order: &OwnOrder| {
                records.ticket(
                    own.without_busts(order),
                    order.executed,
                    own.instructions(order.urn),
                )
            };
            is_known.then(|| Ok(own.live().filter(|order| is_wanted(order)).map(ticket).collect()))
        })?;
        found.ok_or_else(|| {
            Error::Timeout("the open orders are not known: the exchange has not answered".into())
        })
    }

    /// [`Session::shares`] and today's executions in a symbol. While the session logs in again, or reports are missing, it
    /// waits for them.
    ///
    /// # Errors
    /// [`Error::NotReady`] or [`Error::Timeout`], with the reason of [`Session::check_position`]. [`Error::Invalid`] for a
    /// symbol that the venue does not know.
    pub fn position(&self, symbol: Symbol) -> Result<(i64, Position), Error> {
        self.with(Desk::poll)?;
        let mut why = String::new();
        let found = self.0.wait(self.0.options.timeout, |desk| {
            let session = &desk.session;
            match session.check_position(symbol) {
                Ok(()) => Some(Ok((session.shares(symbol), session.orders().position(symbol)))),
                Err(lasting) if desk.is_up_to_date() || desk.stopped::<()>().is_some() => {
                    Some(Err(lasting))
                }
                Err(passing) => {
                    why = passing.to_string();
                    None
                }
            }
        })?;
        let found = found.ok_or(Error::Timeout(why))?;
        self.check_symbol(symbol).map(|()| found)
    }

    /// Calls `work` with the session, after one poll: for the rarer verbs. `work` must not wait.
    ///
    /// # Panics
    /// In a forked child: see [`Broker::owned`].
    pub fn session<R>(&self, work: impl FnOnce(&mut Session<UdpPort>) -> R) -> R {
        let mut desk = self.0.lock().unwrap_or_else(|error| panic!("{error}"));
        desk.poll();
        work(&mut desk.session)
    }

    /// The next report, from the first one of the day on; `None` if none comes within `timeout`.
    ///
    /// # Errors
    /// [`Error::Overrun`], once, if more than [`Options::unread_max`] reports were waiting; [`Error::NotReady`] if no more can come.
    pub fn next_report(&self, timeout: Duration) -> Result<Option<Update>, Error> {
        self.0.wait(timeout, |desk| {
            let report = std::iter::from_fn(|| desk.records.pop()).find_map(|next| match next {
                Ok(Event::Report(update)) => Some(Ok(update)),
                Ok(_) => None,
                Err(overrun) => Some(Err(overrun)),
            });
            report.or_else(|| desk.stopped())
        })
    }

    /// As [`Broker::next_report`], and from the same queue, but also what happens to the session: a login, its loss, the
    /// first refusal of a row, the end of a day and a new one. There is no [`Event::Settled`] and no [`Event::LoggedIn`].
    ///
    /// # Errors
    /// As [`Broker::next_report`].
    pub fn next_event(&self, timeout: Duration) -> Result<Option<Event>, Error> {
        self.0.wait(timeout, |desk| desk.records.pop().or_else(|| desk.stopped()))
    }

    /// Logs off, and waits for the answer. Open orders stay, unless `cancel_on_disconnect` is on. A second call does no harm,
    /// and one in a forked child has no effect.
    pub fn close(&self) -> Result<(), Error> {
        self.close_within(self.0.options.timeout)
    }

    /// As [`Broker::close`], but waits for `timeout` at most.
    ///
    /// # Errors
    /// [`Error::Timeout`]. The broker is closed then too.
    pub fn close_within(&self, timeout: Duration) -> Result<(), Error> {
        if self.owned().is_err() {
            return Ok(());
        }
        self.with(|desk| desk.session.logoff())?;
        let off = self.0.wait(timeout, |desk| desk.session.is_logged_off().then_some(Ok(())));
        // Or else the background thread would go on to log in and off.
        self.with(|desk| desk.session.stop())?;
        off?.ok_or_else(|| Error::Timeout("the exchange has not answered the logoff".into()))
    }
}

impl Desk {
    /// True while it is logged in, and has all reports.
    fn is_up_to_date(&self) -> bool {
        self.session.ready().is_ok() && self.session.is_caught_up()
    }

    /// An error if the session is closed or displaced.
    fn stopped<R>(&self) -> Option<Result<R, Error>> {
        self.session.ready().err().filter(|_| self.session.state() == State::Stopped).map(Err)
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.0.options.is_interrupted = || false;
        let _ = self.close_within(DROP_TIMEOUT); // the exchange ends a silent session by itself
    }
}

fn unknown(why: &str) -> Error {
    Error::Timeout(format!(
        "{why}. The message can still take effect. Do not repeat it before orders() has answered"
    ))
}
