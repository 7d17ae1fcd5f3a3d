//! How one connection uses its [`Upstream`] session.
//!
//! It only sends. What became of a message is read in the event log, so a report that comes over UDP does no more than wake
//! the thread. The exchange is never asked to cancel on disconnect while the client is there, because that would act when
//! the gateway is killed. When the client goes, the uplink logs in again, asks for it, and logs off.

use super::{End, soup};
use crate::live::upstream::{self, Admission, Rate, Upstream};
use rialto_base::clock::Clock;
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_base::wire::mold::{HEADER_BYTES, LENGTH_BYTES, PAYLOAD_BYTES_MAX};
use rialto_base::wire::session::RefusedCode;
use rialto_client::Event as SessionEvent;
use rialto_client::broker::{self, BrokerConfig, FORWARD_BYTES_MAX, State, WINDOW};
use rialto_exchange::event::{EndedBy, Event, EventBody, NotApplied};
use rialto_exchange::roster::Access;
use std::net::SocketAddrV4;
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
/// Why a connection ends after [`Window::has_lost`].
pub const LOST: &str = "a message was lost on its way to the exchange";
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
    /// For each of its messages: how long it had waited in the gateway, ns, and whether the exchange is to refuse it.
    terms: Vec<(u64, bool)>,
    /// What may be added to it. It leaves in one piece only if all of it is within these limits.
    pub admission: Admission,
    /// The exchange has left out an order or a cancel, and the client gets no answer to it.
    pub has_lost: bool,
    /// Client sequence of the last message that was sent, and of the last that the log has.
    sent: u64,
    pub applied: u64,
    /// The datagram that was sent last.
    last: Vec<Vec<u8>>,
    /// Above the references of all orders that were pushed; 0 = they are used up.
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
    fn is_loss(&self, not_applied: &NotApplied) -> bool {
        let numbers = not_applied.from..not_applied.from + u64::from(not_applied.count);
        let mut sent = (0..=self.sent).rev().zip(self.last.iter().rev());
        sent.any(|(number, message)| {
            numbers.contains(&number) && b"OUX".contains(&message[0]) && soup::is_answered(message)
        })
    }

    /// True if the next datagram may be filled now, and has space for one more message.
    pub fn has_space(&self) -> bool {
        let used: usize = self.queued.iter().map(|message| LENGTH_BYTES + message.len()).sum();
        let needed = HEADER_BYTES + used + LENGTH_BYTES + FORWARD_BYTES_MAX;
        self.applied >= self.sent && self.admission.is_open() && needed <= PAYLOAD_BYTES_MAX
    }

    /// True if a cancel, a note or a message for the exchange to refuse may be pushed now.
    pub fn has_room(&self) -> bool {
        self.has_space() && self.admission.has_room()
    }

    /// Takes an OUCH message of at most [`FORWARD_BYTES_MAX`], which has waited for `waited_ns`. It is answered when `applied`
    /// reaches the result.
    pub fn push(&mut self, message: &[u8], waited_ns: u64, is_excess: bool) -> u64 {
        self.admission.spend(message[0]);
        self.queued.push(message.into());
        self.terms.push((waited_ns, is_excess));
        self.sent + self.queued.len() as u64
    }

    /// The queued messages, as the next datagram, each with what was pushed with it.
    pub fn send(&mut self) -> impl Iterator<Item = (&[u8], (u64, bool))> {
        self.last.clear();
        std::mem::swap(&mut self.last, &mut self.queued);
        self.sent += self.last.len() as u64;
        self.last.iter().map(Vec::as_slice).zip(self.terms.drain(..))
    }

    /// True when the log has the answers to all messages.
    pub fn is_idle(&self) -> bool {
        self.queued.is_empty() && self.applied >= self.sent
    }
}

/// See the module's head.
pub struct Uplink {
    upstream: Upstream,
    /// The session's rate in the configuration.
    rate: Option<Rate>,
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
        rate: Option<Rate>,
        cancels: bool,
    ) -> anyhow::Result<Uplink> {
        let config =
            BrokerConfig { cancel_on_disconnect: cancels, ..upstream::config(user, key, gateways) };
        Ok(Uplink {
            upstream: Upstream::open(config)?,
            rate,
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
        self.upstream.give_way();
    }

    /// The socket to wait on.
    pub fn fd(&self) -> Option<RawFd> {
        self.upstream.poll_fd()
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
        self.upstream.state() != State::Bound || self.upstream.unsettled() > 0
    }

    /// Takes the next event of its session.
    pub fn take(&mut self, event: &Event) {
        if event.head.applied > self.window.applied {
            self.window.applied = event.head.applied;
            // Else it could repeat these messages, and split the next ones over two datagrams.
            self.upstream.note_applied(event.head.applied);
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
            EventBody::NotApplied(m) => {
                self.window.has_lost |= self.window.is_loss(&m);
                None
            }
            _ => None,
        };
        self.end = self.end.take().or(end);
    }

    /// Tells the window what may leave now. `access`: the session in the day's roster.
    pub fn begin_turn(&mut self, access: Option<&Access>) {
        access.inspect(|access| self.upstream.follow_rate(self.rate, access));
        self.upstream.refresh(&mut self.window.admission);
    }

    /// Sends the messages of this turn, in one datagram.
    pub fn send(&mut self) {
        if self.window.queued.is_empty() {
            return;
        }
        let taken = self.window.send().try_for_each(|(message, (waited_ns, is_excess))| {
            self.upstream.forward(message, waited_ns, is_excess).map(drop)
        });
        if let Err(error) = taken {
            self.end.get_or_insert(End::gateway(format!("{LOST}: {error}")));
        }
        self.sent_at = self.upstream.flush();
    }

    /// Receives, and sends what is due, unless that can wait. True if more may wait in the socket.
    pub fn poll(&mut self) -> bool {
        let now = self.upstream.clock().now();
        let is_overdue = self.upstream.unsettled() > 0 && now.since(self.sent_at) >= 2 * MS;
        let is_urgent = self.upstream.state() != State::Bound
            || is_overdue
            || now.since(self.logged_in_at) < ALLOWANCE_NS && self.upstream.allowance().is_none()
            || self.upstream.free_for_cancels() < WINDOW / 2;
        let (pause, wakes) = if is_urgent { (MS, 1) } else { (POLL_NS, WAKES_MAX) };
        if now.since(self.polled_at) < pause && self.wakes < wakes {
            return false;
        }
        (self.polled_at, self.wakes) = (now, 0);
        if let Some(lost_at) = self.lost_at {
            // The session is not polled, because it would log in again.
            if now.since(lost_at) > CAUSE_NS {
                self.end.get_or_insert(End::gateway(
                    "the gateway has lost its session with the exchange",
                ));
            }
            return false;
        }
        let mut why = None;
        self.upstream.poll(|event| match event {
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
        if !self.upstream.port().is_drained() {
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
        if self.generation.is_some() {
            self.upstream.logoff();
        }
        self.end.is_some() || self.lost_at.is_some() || self.upstream.state() == State::Stopped
    }
}
