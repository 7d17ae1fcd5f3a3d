//! A client's session with the exchange, for the time of one connection.
//!
//! It only sends. What became of a message is read in the event log, so a report that comes over UDP does no more than wake
//! the thread. The exchange is never asked to cancel on disconnect while the client is there, because that would act when
//! the gateway is killed. When the client goes, the uplink logs in again, asks for it, and logs off.

use super::{End, MS, SECOND, soup};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::mold::{HEADER_BYTES, LENGTH_BYTES, PAYLOAD_BYTES_MAX};
use rialto_base::wire::session::RefusedCode;
use rialto_client::broker::{
    self, BrokerConfig, FORWARD_BYTES_MAX, StartAt, State, WINDOW, is_cancel,
};
use rialto_client::{Event as SessionEvent, Session};
use rialto_exchange::event::{EndedBy, Event, EventBody, NotApplied};
use rialto_net::UdpPort;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;

/// How long the log may lack the answer to a datagram.
const ANSWER_NS: u64 = 10 * SECOND;
/// The socket is read after so long, or after so many datagrams. Reading each at once would only delay the clients.
const POLL_NS: u64 = 20 * MS;
const WAKES_MAX: u32 = 32;
/// How long after the login the first allowance is expected. It follows in a datagram of its own.
const ALLOWANCE_NS: u64 = 200 * MS;
/// How long it may lack the end of a session.
const CAUSE_NS: u64 = 2 * SECOND;
const NOT_AUTHORISED: &str = "the exchange refuses the gateway. Its operator has to check that the session has `services = true` \
                              and allows the services' host, and that both programs have the same gateway.services_key";

/// The messages of a client on their way to the exchange.
///
/// One datagram is under way at a time. So a lost one is sent again before any later message, and the exchange never sees a
/// gap, which TCP clients could not be told of.
#[derive(Default)]
pub struct Window {
    /// The next datagram.
    pub queued: Vec<Vec<u8>>,
    /// How long each of its messages had waited in the gateway, ns.
    waited: Vec<u64>,
    /// Messages that the allowance has room for, and how long an order may wait for more, ns. `None`: the venue tells none.
    pub allowance: Option<(usize, u64)>,
    /// Messages that the venue would not drop for the session's rate. `None`: it does not tell.
    free_at_once: Option<usize>,
    /// Client sequence of the last message that was sent, and of the last that the log has.
    sent: u64,
    pub applied: u64,
    /// The datagram that was sent last.
    last: Vec<Vec<u8>>,
    /// For a client that does not choose its own; 0 = they are used up.
    pub next_urn: u32,
}

impl Window {
    /// For a client without an uplink, which has nothing unanswered.
    pub fn none() -> Window {
        Window { applied: u64::MAX, ..Window::default() }
    }

    /// False for [`Window::none`].
    pub fn is_linked(&self) -> bool {
        self.applied != u64::MAX
    }

    /// True if an N names an order, a replace or a well-formed cancel. The exchange gives these none unless their datagram was
    /// lost.
    fn has_lost(&self, not_applied: &NotApplied) -> bool {
        let numbers = not_applied.from..not_applied.from + u64::from(not_applied.count);
        let mut sent = (0..=self.sent).rev().zip(self.last.iter().rev());
        sent.any(|(number, message)| {
            numbers.contains(&number) && b"OUX".contains(&message[0]) && soup::is_answered(message)
        })
    }

    /// True if one more message may be pushed now.
    pub fn has_room(&self) -> bool {
        let used: usize = self.queued.iter().map(|message| LENGTH_BYTES + message.len()).sum();
        let needed = HEADER_BYTES + used + LENGTH_BYTES + FORWARD_BYTES_MAX;
        self.applied >= self.sent && needed <= PAYLOAD_BYTES_MAX
    }

    /// True if any further message must wait for the rate. A repeat would bring it too, but the venue would then take its token later
    /// than the library has, and refuse the next order.
    pub fn is_at_rate(&self) -> bool {
        self.free_at_once.is_some_and(|free| self.queued.len() >= free)
    }

    /// True if `message` is beyond the allowance, is no cancel, and may wait longer than it has.
    pub fn holds(&self, message: &[u8], waited_ns: u64) -> bool {
        let is_beyond = |(free, hold_max_ns)| self.queued.len() >= free && waited_ns < hold_max_ns;
        !is_cancel(message[0]) && self.allowance.is_some_and(is_beyond)
    }

    /// Takes an OUCH message of at most [`FORWARD_BYTES_MAX`], which has waited for `waited_ns`. It is answered when `applied`
    /// reaches the result.
    pub fn push(&mut self, message: &[u8], waited_ns: u64) -> u64 {
        self.queued.push(message.into());
        self.waited.push(waited_ns);
        self.sent + self.queued.len() as u64
    }

    /// The queued messages, as the next datagram, each with the time that it has waited.
    pub fn send(&mut self) -> impl Iterator<Item = (&[u8], u64)> {
        self.last.clear();
        std::mem::swap(&mut self.last, &mut self.queued);
        self.sent += self.last.len() as u64;
        self.last.iter().map(Vec::as_slice).zip(self.waited.drain(..))
    }

    /// True when the log has the answers to all messages.
    pub fn is_idle(&self) -> bool {
        self.queued.is_empty() && self.applied >= self.sent
    }
}

/// See the module's head.
pub struct Uplink {
    broker: Session<UdpPort>,
    /// Its own: a login needs the time of day as it is set now.
    clock: SystemClock,
    /// Of our login, as the exchange has answered it, and of the last login in the log.
    generation: Option<u32>,
    logged: u32,
    logged_in_at: Nanos,
    sent_at: Nanos,
    polled_at: Nanos,
    /// How often the kernel has told of datagrams since then.
    pub wakes: u32,
    /// When the exchange's datagrams said that the session has ended. Only the log says why.
    lost_at: Option<Nanos>,
    cancels: bool,
    /// The day that the log is in.
    name: SessionName,
    pub window: Window,
    /// Why it can send no more.
    pub end: Option<End>,
}

impl Uplink {
    /// Begins to log in as `user`. With `cancels`, the session's orders are canceled when it ends. An error if there is no
    /// socket for it.
    pub fn new(
        (user, name): (User, SessionName),
        key: [u8; 32],
        gateways: &[SocketAddrV4],
        cancels: bool,
    ) -> anyhow::Result<Uplink> {
        let config = BrokerConfig {
            cancel_on_disconnect: cancels,
            start_at: StartAt::Live,
            ..BrokerConfig::relay(user, key, gateways.into())
        };
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
        let mut broker = Session::new(config, port)?;
        // The window keeps to it. The library would split a datagram.
        broker.ignore_allowance();
        Ok(Uplink {
            broker,
            clock: SystemClock::new(),
            generation: None,
            logged: 0,
            logged_in_at: Nanos(0),
            sent_at: Nanos(0),
            polled_at: Nanos(0),
            wakes: 1,
            lost_at: None,
            cancels,
            name,
            window: Window::default(),
            end: None,
        })
    }

    /// Its login is refused if the session is in use. Call it before the first poll.
    pub fn give_way(&mut self) {
        self.broker.give_way();
    }

    /// The socket to wait on.
    pub fn fd(&self) -> Option<RawFd> {
        self.broker.poll_fd()
    }

    /// True once the log has our login. It then has all that will ever become of earlier messages of this session.
    pub fn is_ready(&self) -> bool {
        self.generation == Some(self.logged) && self.end.is_none()
    }

    /// True if it was to cancel the session's orders, and has not logged in. After a login the exchange does that in any case.
    pub fn has_missed_cancel(&self) -> bool {
        self.cancels && self.generation.is_none()
    }

    /// True when the log has a later login than ours.
    pub fn is_displaced(&self) -> bool {
        self.generation.is_some_and(|own| own < self.logged)
    }

    /// True while it should be polled every few ms.
    pub fn is_busy(&self) -> bool {
        self.broker.state() != State::Bound || self.broker.unsettled() > 0
    }

    /// Takes the next event of its session.
    pub fn take(&mut self, event: &Event) {
        if event.head.applied > self.window.applied {
            self.window.applied = event.head.applied;
            // Else it could repeat these messages, and split the next ones over two datagrams.
            self.broker.note_applied(event.head.applied, self.clock.now());
        }
        let end = match event.body {
            EventBody::LoggedIn(m) => {
                self.logged = m.generation;
                self.is_displaced()
                    .then(|| End::gateway("the session has logged in on another host"))
            }
            EventBody::SessionEnded(m) if Some(m.generation) == self.generation => {
                Some(match m.by {
                    by if by == EndedBy::Operator as u8 => {
                        End::client("an operator has ended the session")
                    }
                    by if by == EndedBy::Block as u8 => End::gateway("the firm is blocked"),
                    _ => End::gateway("the exchange has ended the session"),
                })
            }
            EventBody::NotApplied(m) if self.window.has_lost(&m) => {
                Some(End::gateway("a message was lost on its way to the exchange"))
            }
            _ => None,
        };
        self.end = self.end.take().or(end);
    }

    /// Tells the window what the allowance has room for now.
    pub fn look_at_allowance(&mut self) {
        self.window.allowance = self.broker.allowance().map(|allowance| {
            self.broker.note_time(self.clock.now());
            (self.broker.free(), allowance.hold_max_ns())
        });
        self.window.free_at_once = self.broker.free_at_once();
    }

    /// Sends the queued messages, in one datagram.
    pub fn send(&mut self) {
        let count = self.window.queued.len();
        if count == 0 || !self.broker.is_bound() || self.broker.free_for_cancels() < count {
            return;
        }
        self.sent_at = self.clock.now();
        for (message, waited_ns) in self.window.send() {
            self.broker.forward(message).expect("it is bound, and has room");
            self.broker.note_waited(waited_ns);
        }
        self.broker.flush(self.sent_at);
    }

    /// Receives, and sends what is due, unless that can wait. True if more may wait in the socket.
    pub fn poll(&mut self) -> bool {
        let now = self.clock.now();
        let is_overdue = self.broker.unsettled() > 0 && now.since(self.sent_at) >= 2 * MS;
        let is_urgent = self.broker.state() != State::Bound
            || is_overdue
            || now.since(self.logged_in_at) < ALLOWANCE_NS && self.broker.allowance().is_none()
            || self.broker.free_for_cancels() < WINDOW / 2;
        let (pause, wakes) = if is_urgent { (MS, 1) } else { (POLL_NS, WAKES_MAX) };
        if now.since(self.polled_at) < pause && self.wakes < wakes {
            return false;
        }
        (self.polled_at, self.wakes) = (now, 0);
        if let Some(lost_at) = self.lost_at {
            // The broker is not polled, because it would log in again.
            if now.since(lost_at) > CAUSE_NS {
                self.end.get_or_insert(End::gateway(
                    "the gateway has lost its session with the exchange",
                ));
            }
            return false;
        }
        let mut why = None;
        self.broker.poll(now, |event| match event {
            SessionEvent::LoggedIn(login)
                if login.name == self.name && self.generation.is_none() =>
            {
                self.generation = Some(login.generation);
                self.logged_in_at = now;
                (self.window.sent, self.window.next_urn) = (login.applied, login.next_urn);
            }
            SessionEvent::LoggedIn(_) => {
                why = Some("the exchange is in another day than this host".into())
            }
            SessionEvent::LoginRefused(RefusedCode::NotAuthorised) => {
                why = Some(NOT_AUTHORISED.into())
            }
            SessionEvent::LoginRefused(code) => {
                why = Some(format!(
                    "the exchange refuses the gateway: {}",
                    broker::refusal_text(code)
                ));
            }
            SessionEvent::Disconnected(_) => self.lost_at = Some(now),
            _ => {}
        });
        if self.window.applied < self.window.sent
            && self.sent_at.0 > 0
            && now.since(self.sent_at) > ANSWER_NS
        {
            why = Some("the exchange does not answer".into());
        }
        self.end = self.end.take().or(why.map(End::gateway));
        if !self.broker.port().is_drained() {
            self.wakes = WAKES_MAX;
        }
        self.wakes > 0
    }

    /// Logs off, once it is logged in and all is sent. True when nothing is left to do.
    pub fn log_off(&mut self) -> bool {
        // A login that came through later would displace the client, which may be on another host by then.
        if self.generation.is_none() && !self.cancels {
            return true;
        }
        self.send();
        if self.generation.is_some() && self.window.queued.is_empty() {
            self.broker.logoff();
        }
        self.end.is_some() || self.lost_at.is_some() || self.broker.state() == State::Stopped
    }
}
