//! What a connection knows: its phase, its binding, its numbers and its counts.
//!
//! The gateways' datagrams (`receive`), the time (`timers`) and the application's messages (`messages`) change it.
//! Must not know ports.

use super::allowance::Pacer;
use super::config::{BrokerConfig, DEAD_TIME_MS_DEFAULT};
use super::event::{BrokerEvent, Gone};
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
    /// Nothing, until [`Broker::login`](super::Broker::login): displaced, logged off, or the day is over.
    Stopped,
    /// Logging in, or waiting to try again.
    LoggingIn,
    /// Logged in. Messages go out at once until the day ends: see [`Broker::is_bound`](super::Broker::is_bound).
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
pub(super) struct Core {
    pub config: BrokerConfig,
    pub entropy: Entropy,
    pub phase: Phase,
    /// Index of the gateway in use.
    pub gateway: usize,
    /// `None` before the first login.
    pub leader: Option<Leader>,
    /// The address in use is the leader's again: all unsettled messages are due.
    pub repeat_all: bool,
    /// Gateways that did not answer in a row, and refusals: the back-off grows with it.
    pub failures: u32,
    /// A bit for each gateway, modulo 64: the last login there got no H in time; that H came later.
    pub unanswered: u64,
    pub far: u64,
    pub last_login_time: Nanos,
    /// A signed login that was given up, neither accepted nor refused: it may be committed yet.
    pub pending: Option<Pending>,
    /// Name of the last binding.
    pub name: Option<SessionName>,
    /// Its login generation, 0 = none.
    pub generation: u32,
    /// Logins signed since its A: as many generations may be our own.
    pub signed_logins: u32,
    /// A logoff was asked for: the next binding is to be left, too.
    pub leaving: bool,
    /// See [`Broker::give_way`](super::Broker::give_way).
    pub gives_way: bool,
    /// See [`Broker::give_way_after_loss`](super::Broker::give_way_after_loss).
    pub gives_way_after_loss: bool,
    /// With that setting, from an accepted login until the program asks for another one.
    pub renewal: Option<Renewal>,
    /// See [`Broker::withdraw_after_refusal`](super::Broker::withdraw_after_refusal).
    pub withdraws_after_refusal: bool,
    /// The venue has refused the user or the key since the last binding.
    pub locked_out: bool,
    /// `None`: the venue tells no allowance.
    pub pacer: Option<Pacer>,
    /// See [`Broker::ignore_allowance`](super::Broker::ignore_allowance).
    pub ignores_allowance: bool,
    pub window: Window,
    pub reports: Reports,
    /// Next reference; above `u32::MAX` = used up.
    pub next_urn: u64,
    pub horizons: Horizons,
    pub round_trip: RoundTrip,
    /// Careful repetition: one datagram at a time until this number is settled.
    pub recover_until: u64,
    /// End (exclusive) and time of the last datagram of a careful repetition.
    pub chunk: (u64, Nanos),
    /// Wait before each repeat of it.
    pub chunk_wait_ns: u64,
    /// Times that it was repeated.
    pub chunk_repeats: u32,
    /// Repeats in a row without progress.
    pub repeats: u32,
    pub counters: BrokerCounters,
}

impl Core {
    /// Nothing sent or heard yet; the first login is due at once. Allocates everything. The settings were checked.
    pub fn new(config: BrokerConfig) -> Core {
        Core {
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
            gives_way_after_loss: false,
            renewal: None,
            withdraws_after_refusal: false,
            locked_out: false,
            pacer: None,
            ignores_allowance: false,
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

    /// Whether a message that the application enters now is taken.
    pub fn may_take(&self) -> bool {
        match &self.phase {
            Phase::Stopped => false,
            Phase::Bound(binding) => !self.leaving && binding.ended.is_none(),
            Phase::Waiting { .. } | Phase::Login(_) => {
                self.name.is_some() && self.keeps_unsettled() && !self.leaving
            }
        }
    }

    /// Whether messages wait for the next login.
    pub fn keeps_unsettled(&self) -> bool {
        self.config.keep_unsettled && !(self.locked_out && self.withdraws_after_refusal)
    }

    /// Dead time in ns as granted; an exchange that grants less than a second is not believed.
    pub fn dead_ns(granted_ms: u16) -> u64 {
        let ms = if granted_ms == 0 { DEAD_TIME_MS_DEFAULT } else { granted_ms.max(1_000) };
        ms as u64 * 1_000_000
    }

    /// The binding is gone and the next login begins at once, at the next gateway.
    pub fn disconnect(
        &mut self,
        gone: Gone,
        now: Nanos,
        on_event: &mut impl FnMut(BrokerEvent, &[u8]),
    ) {
        self.phase = match gone {
            Gone::Displaced => Phase::Stopped,
            Gone::Silence | Gone::TokenDead => Phase::Waiting { until: now },
        };
        if gone == Gone::Silence {
            self.next_gateway();
        }
        on_event(BrokerEvent::Disconnected(gone), &[]);
    }
}
