//! What a connection knows: its phase, its binding, its numbers and its counts.
//!
//! The gateways' datagrams (`receive`), the time (`timers`) and the application's messages (`messages`) change it.
//! Must not know ports.

use super::allowance::Pacer;
use super::config::{BrokerConfig, DEAD_TIME_MS_DEFAULT};
use super::event::{Gone, ProtocolEvent};
use super::gateways::Leader;
use super::horizons::Horizons;
use super::login::{Attempt, Entropy, Pending};
use super::renewal::Renewal;
use super::reports::Reports;
use super::round_trip::RoundTrip;
use super::window::Window;
use rialto_base::types::*;
use rialto_base::wire::session::{Nonce, PacketKeys};

/// What the connection is doing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// Nothing, until [`Session::login`](crate::Session::login): displaced or logged off. A relay also stops at the end of a day.
    Stopped,
    /// Logging in, or waiting to try again.
    LoggingIn,
    /// Logged in. Messages go out at once until the day ends: see [`Session::is_bound`](crate::Session::is_bound).
    Bound,
    /// A logoff was asked for. A binding that is lost before it is answered is renewed first.
    LoggingOff,
}

/// Counts since construction.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct BrokerCounters {
    /// Datagrams received.
    pub received: u64,
    /// Datagrams sent.
    pub sent: u64,
    /// Dropped: from an address that is no listed gateway.
    pub foreign: u64,
    /// Dropped: no packet, no block of ours, or an A with a wrong HMAC.
    pub malformed: u64,
    /// Dropped: packet MAC wrong or missing.
    pub bad_mac: u64,
    /// Dropped: another session's name or token, or no binding to take it.
    pub wrong_session: u64,
    /// Refusals that were not about this login or binding, or not believed.
    pub hints_ignored: u64,
    /// Reports that were delivered or kept already.
    pub duplicates: u64,
    /// Reports that came before their turn.
    pub early: u64,
    /// Replay requests sent.
    pub replay_requests: u64,
    /// Datagrams repeated because nothing settled their messages in time.
    pub repeats: u64,
    /// Logins accepted.
    pub logins: u64,
}

/// What a login gave.
#[derive(Debug)]
pub(super) struct Binding {
    pub name: SessionName,
    pub token: Token,
    pub keys: Option<PacketKeys>,
    pub client_nonce: Nonce,
    /// The exchange's next report at the login.
    pub next_report: u64,
    pub dead_ns: u64,
    pub last_heard: Nanos,
    /// Time of the last datagram that carried the token: what the exchange takes for a sign of life.
    pub last_sign: Nanos,
    /// When silence next moves traffic to another gateway address.
    pub quiet_step: u64,
    /// A refusal that anybody could have sent: believed unless something is heard before this.
    pub doubt: Option<(Nanos, Gone)>,
    /// The probe that answers the doubt has been sent.
    pub probed: bool,
    pub logoff: Logoff,
    /// End of session was seen: then, or when the last report came since.
    pub ended: Option<Nanos>,
    /// Highest next report that a K told: one that is behind the day's last report told of every message.
    pub applied_told: u64,
}

/// How far a logoff is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Logoff {
    No,
    /// Waits for everything unsettled.
    Wanted,
    /// Sent at this time, repeated until answered.
    Sent(Nanos),
}

#[derive(Debug)]
pub(super) enum Phase {
    Stopped,
    /// Back-off.
    Waiting {
        until: Nanos,
    },
    Login(Attempt),
    Bound(Binding),
}

/// Everything but the port, so that both can be borrowed at once.
#[derive(Debug)]
pub(crate) struct Protocol {
    pub(super) config: BrokerConfig,
    pub(super) entropy: Entropy,
    pub(super) phase: Phase,
    /// Index of the gateway in use.
    pub(super) gateway: usize,
    /// `None` before the first login.
    pub(super) leader: Option<Leader>,
    /// The address in use is the leader's again: all unsettled messages are due.
    pub(super) repeat_all: bool,
    /// Gateways that did not answer in a row, and refusals: the back-off grows with it.
    pub(super) failures: u32,
    /// A bit for each gateway, modulo 64: the last login there got no H in time; that H came later.
    pub(super) unanswered: u64,
    pub(super) far: u64,
    pub(super) last_login_time: Nanos,
    /// A signed login that was given up, neither accepted nor refused: it may be committed yet.
    pub(super) pending: Option<Pending>,
    /// Name of the last binding.
    pub(super) name: Option<SessionName>,
    /// Its login generation, 0 = none.
    pub(super) generation: u32,
    /// Logins signed since its A: as many generations may be our own.
    pub(super) signed_logins: u32,
    /// A logoff was asked for: the next binding is to be left, too.
    pub(super) leaving: bool,
    /// No login ends that of another program.
    pub(super) gives_way: bool,
    /// From an accepted login until the program asks for another one.
    pub(super) renewal: Option<Renewal>,
    /// The venue has refused the user or the key since the last binding. That may last for hours, so no order waits for its end.
    pub(super) locked_out: bool,
    /// `None`: the venue tells no allowance, and no rate is assumed.
    pub(super) pacer: Option<Pacer>,
    /// Rate and burst while the venue tells none.
    pub(super) assumed_rate: Option<(u32, u32)>,
    /// Messages below this number wait only as cancels do: the last of them is for the venue to refuse.
    pub(super) excess_until: u64,
    pub(super) window: Window,
    pub(super) reports: Reports,
    /// Next reference; above `u32::MAX` = used up.
    pub(super) next_urn: u64,
    pub(super) horizons: Horizons,
    pub(super) round_trip: RoundTrip,
    /// Careful repetition: one datagram at a time until this number is settled.
    pub(super) recover_until: u64,
    /// End (exclusive) and time of the last datagram of a careful repetition.
    pub(super) chunk: (u64, Nanos),
    /// Wait before each repeat of it.
    pub(super) chunk_wait_ns: u64,
    /// Times that it was repeated.
    pub(super) chunk_repeats: u32,
    /// Repeats in a row without progress.
    pub(super) repeats: u32,
    pub(super) counters: BrokerCounters,
}

impl Protocol {
    /// Nothing sent or heard yet; the first login is due at once. Allocates everything. The settings were checked.
    pub fn new(config: BrokerConfig) -> Protocol {
        Protocol {
            entropy: Entropy::new(config.seed),
            phase: Phase::Waiting { until: Nanos(0) },
            gateway: 0,
            leader: None,
            repeat_all: false,
            failures: 0,
            unanswered: 0,
            far: 0,
            last_login_time: Nanos(0),
            pending: None,
            name: None,
            generation: 0,
            signed_logins: 0,
            leaving: false,
            gives_way: false,
            renewal: None,
            locked_out: false,
            pacer: None,
            assumed_rate: None,
            excess_until: 0,
            window: Window::new(config.window),
            reports: Reports::new(),
            next_urn: 1,
            horizons: Horizons::default(),
            round_trip: RoundTrip::new(config.resend_after_ns, config.resend_max_ns),
            recover_until: 0,
            chunk: (0, Nanos(0)),
            chunk_wait_ns: config.resend_after_ns,
            chunk_repeats: 0,
            repeats: 0,
            counters: BrokerCounters::default(),
            config,
        }
    }

    /// Whether a message is taken now. `may_wait`: it may wait for a login that is being renewed.
    pub fn may_take(&self, may_wait: bool) -> bool {
        match &self.phase {
            Phase::Stopped => false,
            Phase::Bound(binding) => !self.leaving && binding.ended.is_none(),
            Phase::Waiting { .. } | Phase::Login(_) => {
                may_wait && self.name.is_some() && !self.locked_out && !self.leaving
            }
        }
    }

    /// Dead time in ns as granted; an exchange that grants less than a second is not believed.
    pub fn dead_ns(granted_ms: u16) -> u64 {
        let ms = if granted_ms == 0 { DEAD_TIME_MS_DEFAULT } else { granted_ms.max(1_000) };
        ms as u64 * 1_000_000
    }

    /// The binding is gone and the next login begins at once, at the next gateway.
    pub fn disconnect(&mut self, gone: Gone, now: Nanos, on_event: &mut impl FnMut(ProtocolEvent)) {
        self.phase = match gone {
            Gone::Displaced => Phase::Stopped,
            Gone::Silence | Gone::TokenDead => Phase::Waiting { until: now },
        };
        if gone == Gone::Silence {
            self.next_gateway();
        }
        on_event(ProtocolEvent::Disconnected(gone));
    }
}
