//! [`Session`]: order entry for a program that polls.
//!
//! Consumes the events of the protocol; produces [`Event`]s, own orders and positions, day after day. Has no thread and no
//! clock. Must not know a rule of the protocol.

mod event;
mod positions;
mod relay;
mod unanswered;
mod verbs;

use crate::Error;
use crate::broker::*;
use crate::owner::Owner;
pub use event::{Event, Summary, Update};
use positions::Positions;
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use rialto_net::{Port, UdpPort};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;
pub(crate) use unanswered::Unanswered;

/// One user's orders at the exchange, through losses, failovers and nights.
///
/// No method blocks. None allocates, except at a new day, for an error's text, and beyond 10,000 open orders or a million
/// executions a day.
///
/// It belongs to the process that first polls it. In a forked child it neither receives nor sends, and each verb fails.
#[derive(Debug)]
pub struct Session<P> {
    port: P,
    protocol: Protocol,
    owner: Owner,
    positions: Positions,
    intent: Intent,
    unavailable: Option<Unavailable>,
    /// [`Event::Ready`] is due when the reports have caught up.
    owes_ready: bool,
    /// Who has refused the present login, and why.
    refusal: Option<(SocketAddrV4, RefusedCode)>,
    /// The last cancel that keeps shares, until it is settled.
    reduction: Option<u64>,
}

/// What the program wants of its session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Intent {
    Trade,
    /// `had_all_reports` when the logoff began, or the logoff was answered.
    Leave {
        had_all_reports: bool,
    },
}

/// Why a session takes no orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Unavailable {
    BeforeLogin,
    Displaced,
    Night,
    NewDay,
    Closed,
}

impl Unavailable {
    fn text(self) -> &'static str {
        match self {
            Unavailable::BeforeLogin => "the session is not logged in yet",
            Unavailable::Displaced => "another program has logged in as this user",
            Unavailable::Night => "the day is over, and the next one has not begun",
            Unavailable::NewDay => "the reports of the new day are still being read",
            Unavailable::Closed => "the session is closed",
        }
    }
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
        config.check()?;
        Ok(Session {
            port,
            positions: Positions::new(!config.is_relay),
            protocol: Protocol::new(config),
            owner: Owner::default(),
            intent: Intent::Trade,
            unavailable: Some(Unavailable::BeforeLogin),
            owes_ready: false,
            refusal: None,
            reduction: None,
        })
    }

    /// Receives at most one burst of datagrams, tells `on_event` what has happened, and sends what is due. Returns the datagrams that
    /// were received and sent. Call it at least every millisecond.
    ///
    /// `now` must not run backwards, and must be the wall time within 5 s, as logins carry it. `SystemClock` reads the wall clock only
    /// when it is made. After that was set forward, call its `catch_up`; after it was set back, start a new process.
    pub fn poll(&mut self, now: Nanos, mut on_event: impl FnMut(Event)) -> usize {
        let Session {
            port,
            protocol,
            owner,
            positions,
            intent,
            unavailable,
            owes_ready,
            refusal,
            reduction,
        } = self;
        if !owner.claim() {
            return 0;
        }
        let mut has_ended = false;
        let work = protocol.poll(now, port, |event| {
            on_event(match event {
                ProtocolEvent::Report { number, report } => {
                    Event::Report(positions.on_report(number, report))
                }
                ProtocolEvent::Settled(settled) => {
                    reduction.take_if(|sequence| *sequence == settled.sequence);
                    Event::Settled(settled)
                }
                ProtocolEvent::LoggedIn(login) => {
                    positions.on_login();
                    (*owes_ready, *refusal) = (true, None);
                    Event::LoggedIn(login)
                }
                ProtocolEvent::Refused { gateway, why: why @ RefusedCode::NotLeader } => {
                    refusal.get_or_insert((gateway, why));
                    return;
                }
                ProtocolEvent::Refused { gateway, why } => {
                    *refusal = Some((gateway, why));
                    Event::LoginRefused(why)
                }
                ProtocolEvent::Disconnected(gone) => {
                    if gone == Gone::Displaced {
                        positions.on_displaced();
                        *unavailable = Some(Unavailable::Displaced);
                    }
                    Event::Disconnected(gone)
                }
                ProtocolEvent::EndOfDay => {
                    (*unavailable, has_ended) = (Some(Unavailable::Night), true);
                    Event::EndOfDay
                }
                ProtocolEvent::SessionChanged => {
                    *unavailable = Some(Unavailable::NewDay);
                    Event::NewSession { is_complete: positions.on_new_session() }
                }
                ProtocolEvent::LoggedOff => {
                    *intent = Intent::Leave { had_all_reports: true };
                    Event::LoggedOff
                }
            })
        });
        if has_ended && *intent == Intent::Trade && !protocol.config().is_relay {
            protocol.resume();
        }
        positions.watch_gap(protocol, now).into_iter().for_each(&mut on_event);
        if *owes_ready && protocol.is_caught_up() && protocol.is_bound() {
            (*owes_ready, *unavailable) = (false, None);
            on_event(Event::Ready);
        }
        work
    }

    /// Sends the messages that were taken since the last poll or flush, in as few datagrams as possible.
    pub fn flush(&mut self, now: Nanos) {
        if self.owned().is_ok() {
            self.protocol.flush(now, &mut self.port);
        }
    }

    /// Logs in again after [`Gone::Displaced`] or a logoff, and ends the login of any other program of this user.
    /// [`Event::Ready`] follows. Does nothing while the session is logged in.
    pub fn login(&mut self) {
        if self.state() == State::Stopped {
            (self.unavailable, self.intent) = (Some(Unavailable::BeforeLogin), Intent::Trade);
        }
        self.protocol.login();
    }

    /// From the next login on: while another program is logged in as this user, the exchange refuses with `BoundElsewhere`, instead
    /// of ending that program's login. A lost login of this program counts as another's until the session timeout, unless the
    /// exchange has just sent a heartbeat for it.
    pub fn give_way(&mut self) {
        self.protocol.give_way();
    }

    /// Lets a [`Session::login`] that nobody waits for any more give way to another program.
    pub(crate) fn give_way_in_this_login(&mut self) {
        self.protocol.give_way_in_this_login();
    }

    /// Signs logins with `key` from now on: call it when an operator has replaced the key. A login that is under way, or waits after
    /// a refusal, begins again at the next poll. One that was accepted stays.
    pub fn set_key(&mut self, key: [u8; 32]) {
        self.protocol.set_key(key);
    }

    /// Logs off when all messages are settled. Poll until [`Session::is_logged_off`]. With `cancel_on_disconnect` the exchange cancels
    /// the open orders.
    pub fn logoff(&mut self) {
        if self.intent == Intent::Trade {
            self.intent = Intent::Leave { had_all_reports: self.has_all_reports() };
        }
        self.unavailable = Some(Unavailable::Closed);
        self.protocol.logoff();
    }

    /// Gives a logoff up: nothing more is sent until [`Session::login`].
    pub(crate) fn stop(&mut self) {
        self.protocol.stop();
    }

    /// True when a logoff has nothing more to wait for: it is answered, or there is no login and no unsettled message.
    pub fn is_logged_off(&self) -> bool {
        let has_login = self.protocol.has_binding() || self.unsettled() > 0;
        let is_over = !has_login || self.state() == State::Stopped || self.owned().is_err();
        self.intent != Intent::Trade && is_over
    }

    /// `Ok` unless this process is a forked child of the one that polls the session.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    #[inline]
    pub fn owned(&self) -> Result<(), Error> {
        self.owner.check()
    }

    /// `Ok` from [`Event::Ready`] until the day or the session ends. While a lost login is renewed, it takes only cancels, unless
    /// `keep_unsettled` is on.
    ///
    /// # Errors
    /// [`Error::NotReady`] with the reason.
    pub fn ready(&self) -> Result<(), Error> {
        self.owned()?;
        self.unavailable.map_or(Ok(()), |why| Err(Error::NotReady(why.text())))
    }

    /// The gateway that has last refused the login, and why; `None` once a login is accepted. It is
    /// [`RefusedCode::NotLeader`] only if no gateway has given another reason.
    pub fn refusal(&self) -> Option<(SocketAddrV4, RefusedCode)> {
        self.refusal
    }

    /// What it is doing about its login.
    pub fn state(&self) -> State {
        self.protocol.state()
    }

    /// True while it is logged in, and messages leave at once. False from a logoff or the end of the day on.
    pub fn is_bound(&self) -> bool {
        self.protocol.is_bound()
    }

    /// True while it has a login, also during a logoff.
    pub(crate) fn has_binding(&self) -> bool {
        self.protocol.has_binding()
    }

    /// True while it is logged in, and has delivered every report that it knows of.
    pub fn is_caught_up(&self) -> bool {
        self.protocol.is_caught_up()
    }

    /// Messages of any kind that are taken before [`Error::WindowFull`]: what window and allowance leave, as of the last poll, flush or
    /// [`Session::note_time`].
    pub fn free(&self) -> usize {
        self.protocol.free_for_orders()
    }

    /// The same for messages other than new orders and replaces. Beyond twice the session's rate they wait in the window.
    pub fn free_for_cancels(&self) -> usize {
        self.protocol.free_for_cancels()
    }

    /// What the venue lets this session send; `None` if it has no `gateway.wait_max_ms`.
    pub fn allowance(&self) -> Option<Allowance> {
        self.protocol.allowance()
    }

    /// Brings [`Session::free`] up to `now`, without receiving or sending.
    pub fn note_time(&mut self, now: Nanos) {
        self.protocol.note_time(now);
    }

    /// Messages that are not known to be applied.
    pub fn unsettled(&self) -> usize {
        self.protocol.unsettled()
    }

    /// Number of the next report: what to store for [`StartAt::Report`].
    pub fn next_report(&self) -> u64 {
        self.protocol.next_report()
    }

    /// The name of the last login's session, which has its day: what to store for [`BrokerConfig::wanted`].
    pub fn session_name(&self) -> Option<SessionName> {
        self.protocol.session_name()
    }

    /// The session timeout, if the exchange cancels the open orders after it.
    pub(crate) fn cancels_after_ns(&self) -> Option<u64> {
        let config = self.config();
        config.cancel_on_disconnect.then(|| Protocol::dead_ns(config.dead_time_ms.min(15_000)))
    }

    /// Its settings.
    pub fn config(&self) -> &BrokerConfig {
        self.protocol.config()
    }

    /// The gateway in use: in a cluster the leader, unless the session is looking for it.
    pub fn gateway(&self) -> SocketAddrV4 {
        self.protocol.gateway()
    }

    /// How long an unsettled message is waited for before it is repeated, ns. See [`BrokerConfig::resend_after_ns`].
    pub fn resend_after_ns(&self) -> u64 {
        self.protocol.resend_after_ns()
    }

    /// Counts since it was opened.
    pub fn counters(&self) -> BrokerCounters {
        self.protocol.counters()
    }

    /// The port, for its own counters.
    pub fn port(&self) -> &P {
        &self.port
    }

    /// The descriptor to wait on between polls.
    pub fn poll_fd(&self) -> Option<RawFd> {
        self.port.poll_fd()
    }
}
