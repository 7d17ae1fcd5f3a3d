//! [`Session`]: order entry for a program that polls.
//!
//! Consumes the events of a [`Broker`]; produces [`Event`]s, own orders and positions, day after day. Has no thread and no
//! clock. Must not know a rule of the protocol.

mod event;

use crate::broker::*;
use crate::owner::Owner;
use crate::{Error, Order, Report};
pub use event::{Event, Summary, Update};
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use rialto_net::{Port, UdpPort};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

/// Open orders for which memory is reserved: 3 MB of addresses, which cost nothing until they are used.
const ORDERS: usize = 10_000;
/// The same for the executions of a day: 40 MB.
const EXECUTIONS: usize = 1_000_000;
/// A gap in the reports is told when it has not moved for this long: as long as a feed may have one.
const GAP_NS: u64 = 3_000_000_000;
const REPORTS_MISSING: &str = "reports are missing, and have not come again yet";
const EARLIER_REPORTS_MISSING: &str = "the last reports of an earlier day are missing: call set_opening with the shares of your statement";

/// One user's orders at the exchange, through losses, failovers and nights.
///
/// No method blocks. None allocates, except at a new day, for an error's text, and beyond 10,000 open orders or a million
/// executions a day.
///
/// It belongs to the process that first polls it. In a forked child it neither receives nor sends, and each verb fails.
#[derive(Debug)]
pub struct Session<P> {
    broker: Broker<P>,
    owner: Owner,
    state: Standing,
}

/// Everything but the broker, so that both can be borrowed at once.
#[derive(Debug)]
struct Standing {
    own: OwnOrders,
    /// Shares before today's first execution.
    opening: BTreeMap<Symbol, i64>,
    /// The symbols whose opening shares the program has set, on any day.
    openings_set: BTreeSet<Symbol>,
    /// Why it takes no messages.
    not_ready: Option<&'static str>,
    /// [`Event::Ready`] is due when the reports have caught up.
    owes_ready: bool,
    /// Another program has the login, or had it last.
    is_displaced: bool,
    was_logged_in: bool,
    /// Who has refused the present login, and why.
    refusal: Option<(SocketAddrV4, RefusedCode)>,
    /// Reports may have been missing when the logoff began, and it was not answered.
    left_in_doubt: bool,
    /// The last cancel that keeps shares, until it is settled.
    reduction: Option<u64>,
    has_last_report: bool,
    /// Set when a day has ended without its last reports: the symbols whose opening shares were set since.
    set_after_gap: Option<BTreeSet<Symbol>>,
    logs_in: bool,
    /// The first missing report, and since when it is that one.
    gap: Option<(u64, Nanos)>,
    /// Between [`Event::ReportsMissing`] and [`Event::ReportsComplete`].
    is_blind: bool,
    /// A day has ended between them.
    has_ended_blind: bool,
}

impl Session<UdpPort> {
    /// A session over a UDP socket of its own. The first poll begins the login.
    ///
    /// # Errors
    /// [`Error::Invalid`] for wrong settings, [`Error::Host`] without a socket.
    pub fn open(config: BrokerConfig) -> Result<Session<UdpPort>, Error> {
        Session::new(config, UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?)
    }
}

impl<P: Port> Session<P> {
    /// As [`Session::open`], over any port. With another `start_at` than the default, orders and positions lack the earlier
    /// part of the day.
    pub fn new(config: BrokerConfig, port: P) -> Result<Session<P>, Error> {
        let mut broker = Broker::new(config, port)?;
        broker.withdraw_after_refusal();
        broker.give_way_after_loss();
        let state = Standing {
            own: OwnOrders::with_capacity(ORDERS, EXECUTIONS),
            opening: BTreeMap::new(),
            openings_set: BTreeSet::new(),
            not_ready: Some("the session is not logged in yet"),
            owes_ready: false,
            is_displaced: false,
            was_logged_in: false,
            refusal: None,
            left_in_doubt: false,
            reduction: None,
            has_last_report: false,
            set_after_gap: None,
            logs_in: true,
            gap: None,
            is_blind: false,
            has_ended_blind: false,
        };
        Ok(Session { broker, owner: Owner::default(), state })
    }

    /// Receives, tells `on_event` what has happened, and sends what is due. Call it at least every millisecond, with a
    /// time as for [`Broker::poll`]. Returns the datagrams that were received and sent.
    pub fn poll(&mut self, now: Nanos, mut on_event: impl FnMut(Event)) -> usize {
        let Session { broker, owner, state } = self;
        if !owner.claim() {
            return 0;
        }
        let mut has_ended = false;
        let work = broker.poll_with_bytes(now, |event, block| {
            has_ended |= matches!(event, BrokerEvent::EndOfDay);
            state.take(event, block).into_iter().for_each(&mut on_event);
        });
        if has_ended && state.logs_in {
            broker.login_by_itself();
        }
        if broker.is_caught_up() {
            state.gap = None;
            if std::mem::take(&mut state.is_blind) {
                on_event(Event::ReportsComplete);
            }
        } else if state.has_lasting_gap(broker, now)
            && !std::mem::replace(&mut state.is_blind, true)
        {
            on_event(Event::ReportsMissing);
        }
        if state.owes_ready && broker.is_caught_up() && broker.is_bound() {
            (state.owes_ready, state.not_ready) = (false, None);
            on_event(Event::Ready);
        }
        work
    }

    /// Sends the messages that were taken since the last poll or flush, in as few datagrams as possible.
    pub fn flush(&mut self, now: Nanos) {
        if self.owned().is_ok() {
            self.broker.flush(now);
        }
    }

    /// `Ok` unless this process is a forked child of the one that polls the session.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn owned(&self) -> Result<(), Error> {
        self.owner.check()
    }

    /// `Ok` if it takes messages. While it logs in again it does, unless `keep_unsettled` is off.
    ///
    /// # Errors
    /// [`Error::NotReady`] with the reason.
    pub fn ready(&self) -> Result<(), Error> {
        self.owned()?;
        self.state.not_ready.map_or(Ok(()), |why| Err(Error::NotReady(why)))
    }

    /// The gateway that has last refused the login, and why; `None` once a login is accepted. It is
    /// [`RefusedCode::NotLeader`] only if no gateway has given another reason.
    pub fn refusal(&self) -> Option<(SocketAddrV4, RefusedCode)> {
        self.state.refusal
    }

    /// Takes a new order. Like every message, it leaves with the next flush or poll. O(1).
    ///
    /// # Errors
    /// Those of [`Order::check`] and [`Session::ready`], and [`Error::WindowFull`].
    pub fn enter(&mut self, order: &Order) -> Result<Sent, Error> {
        order.check()?;
        self.ready()?;
        Ok(self.broker.send(order)?)
    }

    /// Replaces an open order by one of the same kind with `open` shares, at the back of the queue. Executions that are not
    /// reported yet count against `open`. If your program has not looked at all reports of its last poll, use
    /// [`Session::replace_from`]. O(log orders).
    ///
    /// A replace that is not valid cancels the old order, and no report has the new reference. In a halt it is rejected, and
    /// the old order stays.
    ///
    /// # Errors
    /// [`Error::NotOpen`], also before the order's Accepted; otherwise as [`Session::enter`].
    pub fn replace(&mut self, urn: Urn, open: u32, price: Price) -> Result<Sent, Error> {
        self.replace_from(urn, self.open_order(urn)?.executed, open, price)
    }

    /// As [`Session::replace`], for a caller that knows of `executed` shares, as [`OwnOrder::executed`] counts them. All
    /// later executions count against `open`. If they use it up, the replace is not valid, and so cancels the order.
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn replace_from(
        &mut self,
        urn: Urn,
        executed: Quantity,
        open: u32,
        price: Price,
    ) -> Result<Sent, Error> {
        let cl_ord_id = self.open_order(urn)?.cl_ord_id;
        let total = Quantity(executed.0.saturating_add(open));
        let replace = ReplaceOrder { cl_ord_id, ..ReplaceOrder::new(urn, total, price) };
        Ok(self.broker.replace_with(&replace, self.state.own.instructions(urn), None)?)
    }

    /// Moves what is left of an open order to another price, at the back of the queue. However many shares execute
    /// meanwhile, the order trades no more in all than it would have.
    ///
    /// # Errors
    /// As [`Session::replace`]. [`Error::NotReady`] also while a cancel that keeps shares has no answer: the old total
    /// would undo it.
    pub fn reprice(&mut self, urn: Urn, price: Price) -> Result<Sent, Error> {
        if self.state.reduction.is_some() {
            return Err(Error::NotReady(
                "a cancel of some shares has no answer yet: poll, and try again",
            ));
        }
        self.replace(urn, self.open_order(urn)?.open.0, price)
    }

    /// Cancels an order down to `keep` open shares; those keep their place. With 0, the order need not be accepted yet.
    /// If a replace of it is under way, cancel the new reference: the old one no longer names it.
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn cancel(&mut self, urn: Urn, keep: u32) -> Result<Sent, Error> {
        let executed = self.state.own.get(urn).map_or(Quantity(0), |order| order.executed);
        self.cancel_from(urn, executed, keep)
    }

    /// As [`Session::cancel`], with `executed` as in [`Session::replace_from`].
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn cancel_from(&mut self, urn: Urn, executed: Quantity, keep: u32) -> Result<Sent, Error> {
        self.ready()?;
        let is_open = self.state.own.get(urn).is_some();
        if !is_open && (keep > 0 || !self.broker.is_under_way(urn)) {
            return Err(Error::NotOpen(urn));
        }
        let total = if keep == 0 { 0 } else { executed.0.saturating_add(keep) };
        let sent = self.broker.cancel(urn, Quantity(total))?;
        if keep > 0 {
            self.state.reduction = Some(sent.sequence);
        }
        Ok(sent)
    }

    /// Cancels the open orders that `filter` admits. [`Report::Done`] follows the last Canceled. It works as soon as the
    /// session is logged in, also while the earlier reports of the day still come. O(1).
    ///
    /// # Errors
    /// Those of [`Session::ready`], and [`Error::WindowFull`].
    pub fn cancel_all(&mut self, filter: &OrderFilter) -> Result<Sent, Error> {
        if self.broker.is_bound() { self.owned() } else { self.ready() }?;
        Ok(self.broker.mass_cancel(filter)?)
    }

    /// An order that can be changed now.
    fn open_order(&self, urn: Urn) -> Result<&OwnOrder, Error> {
        self.ready()?;
        self.state.own.get(urn).ok_or(Error::NotOpen(urn))
    }

    /// Logs in again after [`Gone::Displaced`] or a logoff, and ends the login of any other program of this user.
    /// [`Event::Ready`] follows. Does nothing while the session is logged in.
    pub fn login(&mut self) {
        if self.broker.state() == State::Stopped {
            self.state.not_ready = Some("the session is not logged in yet");
            self.state.logs_in = true;
        }
        self.broker.login();
    }

    /// Logs off when all messages are settled. Poll until [`Session::is_logged_off`]. Open orders stay, unless
    /// `cancel_on_disconnect` is on.
    pub fn logoff(&mut self) {
        if self.state.logs_in {
            self.state.left_in_doubt = !self.has_all_reports();
        }
        (self.state.logs_in, self.state.not_ready) = (false, Some("the session is closed"));
        self.broker.logoff();
    }

    /// True when a logoff has nothing more to wait for: it is answered, or there is no login and no unsettled message.
    pub fn is_logged_off(&self) -> bool {
        let has_login = self.broker.has_binding() || self.broker.unsettled() > 0;
        let is_over = !has_login || self.broker.state() == State::Stopped || self.owned().is_err();
        !self.state.logs_in && is_over
    }

    /// Open orders, and today's executions by symbol. Busts are taken out of the latter.
    pub fn orders(&self) -> &OwnOrders {
        &self.state.own
    }

    /// The position in a symbol: its opening shares, plus what this user has bought today, minus what it has sold.
    pub fn shares(&self, symbol: Symbol) -> i64 {
        let opening = self.state.opening.get(&symbol).copied().unwrap_or(0);
        opening.saturating_add(self.state.own.position(symbol).net())
    }

    /// True if [`Session::shares`] counts from a [`Session::set_opening`], and not from 0.
    pub fn is_opening_set(&self, symbol: Symbol) -> bool {
        self.state.openings_set.contains(&symbol)
    }

    /// `Ok` if [`Session::shares`] is the exchange's figure, but for reports that are on their way. After
    /// [`Session::logoff`] it is the figure of that moment. After a day's end it is that day's, until the next login.
    /// O(log symbols).
    ///
    /// # Errors
    /// [`Error::NotReady`] with the reason why it may be wrong.
    pub fn check_position(&self, symbol: Symbol) -> Result<(), Error> {
        self.owned()?;
        let Session { broker, state, .. } = self;
        Err(Error::NotReady(match () {
            _ if state.needs_opening(symbol) => EARLIER_REPORTS_MISSING,
            _ if state.is_displaced => "another program has logged in as this user",
            _ if self.has_all_reports() || !(state.logs_in || state.left_in_doubt) => return Ok(()),
            _ if broker.has_binding() => REPORTS_MISSING,
            _ => "the session is not logged in, so reports may be missing",
        }))
    }

    /// `Ok` unless the session knows of reports that the position in `symbol` lacks: between [`Event::ReportsMissing`] and
    /// [`Event::ReportsComplete`], and until [`Session::set_opening`] if a day has ended in between. Unlike
    /// [`Session::check_position`], it does not fail for a mere doubt. O(log symbols).
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn check_reports(&self, symbol: Symbol) -> Result<(), Error> {
        match &self.state {
            state if state.has_ended_blind && state.needs_opening(symbol) => {
                Err(Error::NotReady(EARLIER_REPORTS_MISSING))
            }
            state if state.is_blind => Err(Error::NotReady(REPORTS_MISSING)),
            _ => Ok(()),
        }
    }

    /// True while it is logged in and has caught up, and at night.
    fn has_all_reports(&self) -> bool {
        let is_night = self.state.has_last_report && !self.broker.has_binding();
        is_night || self.broker.is_caught_up()
    }

    /// Sets the shares before today's first execution. No report has them, so they are 0 in a new process. Each night
    /// carries [`Session::shares`] over. Set them again after a split or a deposit. Allocates.
    pub fn set_opening(&mut self, symbol: Symbol, shares: i64) {
        self.state.opening.insert(symbol, shares);
        self.state.openings_set.insert(symbol);
        self.state.set_after_gap.iter_mut().for_each(|set| _ = set.insert(symbol));
    }

    /// The connection, for its counters and its descriptor.
    pub fn broker(&self) -> &Broker<P> {
        &self.broker
    }

    /// The same for its rarer verbs, such as `disable_entry` and `set_key`. Do not poll it.
    pub fn broker_mut(&mut self) -> &mut Broker<P> {
        &mut self.broker
    }
}

impl Standing {
    fn needs_opening(&self, symbol: Symbol) -> bool {
        self.set_after_gap.as_ref().is_some_and(|set| !set.contains(&symbol))
    }

    /// For a broker that has not caught up. Time without a login does not count: another event tells of that.
    fn has_lasting_gap<P: Port>(&mut self, broker: &Broker<P>, now: Nanos) -> bool {
        let first = broker.next_report();
        self.gap.take_if(|gap| gap.0 != first || !broker.has_binding());
        now.since(self.gap.get_or_insert((first, now)).1) >= GAP_NS
    }

    fn take(&mut self, event: BrokerEvent, block: &[u8]) -> Option<Event> {
        Some(match event {
            BrokerEvent::Report { number, report } => {
                self.update(number, Report::of(report, block))
            }
            BrokerEvent::UnknownReport { number, .. } => self.update(number, Report::decode(block)),
            BrokerEvent::Settled(settled) => {
                self.reduction.take_if(|sequence| *sequence == settled.sequence);
                Event::Settled(settled)
            }
            BrokerEvent::LoggedIn(_) => {
                self.owes_ready = true;
                self.is_displaced = false;
                self.was_logged_in = true;
                self.refusal = None;
                return None;
            }
            BrokerEvent::Refused { gateway, why: why @ RefusedCode::NotLeader, .. } => {
                self.refusal.get_or_insert((gateway, why));
                return None;
            }
            BrokerEvent::Refused { gateway, why, .. } => {
                self.refusal = Some((gateway, why));
                Event::LoginRefused(why)
            }
            BrokerEvent::Disconnected(gone) => {
                if gone == Gone::Displaced {
                    self.is_displaced = true;
                    // The other program may trade for days.
                    self.has_last_report = false;
                    self.not_ready = Some("another program has logged in as this user");
                }
                Event::Disconnected(gone)
            }
            BrokerEvent::EndOfDay => {
                self.not_ready = Some("the day is over, and the next one has not begun");
                Event::EndOfDay
            }
            BrokerEvent::SessionChanged { .. } => {
                for (symbol, today) in self.own.positions() {
                    let shares = self.opening.entry(symbol).or_default();
                    *shares = shares.saturating_add(today.net());
                }
                self.own.clear();
                self.not_ready = Some("the reports of the new day are still being read");
                let is_complete = std::mem::take(&mut self.has_last_report);
                if !is_complete && self.was_logged_in {
                    self.set_after_gap = Some(BTreeSet::new());
                    self.has_ended_blind |= self.is_blind;
                }
                Event::NewSession { is_complete }
            }
            BrokerEvent::LoggedOff => {
                self.left_in_doubt = false;
                Event::LoggedOff
            }
        })
    }

    fn update(&mut self, number: u64, report: Report) -> Event {
        let undone = match report {
            Report::Broken(m) => self.own.execution(m.match_number, m.urn),
            _ => None,
        };
        let order = match self.own.apply_report(&report) {
            Some(Change::Accepted(order) | Change::Replaced { new: order, .. }) => Some(order),
            Some(Change::Executed { order, .. } | Change::Canceled { order, .. }) => Some(order),
            _ => self.own.get(report.head().2).copied(),
        };
        let execution = match report {
            Report::Executed(m) => self.own.execution(m.match_number, m.urn),
            _ => undone,
        };
        self.has_last_report = matches!(report, Report::System(m) if m.code == b'E');
        Event::Report(Update { number, report, order, execution })
    }
}
