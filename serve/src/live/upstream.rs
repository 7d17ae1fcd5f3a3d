//! A service's order-entry session with the exchange. FIX, SoupBinTCP and HTTP send through it.
//!
//! The client library paces it. A message is given to the library only when it can leave at once, because it then has a number, and
//! no cancel could pass it. Until then it waits with its sender, for as long as [`Admission`] says. What became of a message is read in
//! the event log. Must not know the protocol of a client.

mod admission;

pub use admission::{Admission, Cause, Decision};

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::Request;
use rialto_client::broker::{BrokerConfig, Sent, StartAt};
use rialto_client::{Error, Event, Session};
use rialto_exchange::roster::Access;
use rialto_net::{Port, UdpPort};
use std::net::SocketAddrV4;
use std::ops::Deref;

/// Messages a second, and at once.
pub type Rate = (u32, u32);

/// How a service logs in. Its orders stay when the session ends.
pub fn config(user: User, key: [u8; 32], gateways: &[SocketAddrV4]) -> BrokerConfig {
    BrokerConfig { start_at: StartAt::Live, ..BrokerConfig::relay(user, key, gateways.into()) }
}

/// See the module's head. The library's session can be read through it.
pub struct Upstream<P = UdpPort> {
    session: Session<P>,
    /// Its own: a login needs the time of day as it is set now.
    clock: SystemClock,
}

impl<P> Deref for Upstream<P> {
    type Target = Session<P>;

    fn deref(&self) -> &Session<P> {
        &self.session
    }
}

impl Upstream {
    /// Over a socket of its own. The first poll begins the login.
    pub fn open(config: BrokerConfig) -> Result<Upstream, Error> {
        Session::open(config).map(Upstream::new)
    }
}

impl<P: Port> Upstream<P> {
    /// `session` has the settings of [`config`].
    pub fn new(session: Session<P>) -> Upstream<P> {
        Upstream { session, clock: SystemClock::new() }
    }

    /// The session's time.
    pub fn clock(&self) -> &SystemClock {
        &self.clock
    }

    /// Keeps to the session's rate also while the venue tells no allowance. That of an operator counts before the `configured` one.
    pub fn follow_rate(&mut self, configured: Option<Rate>, access: &Access) {
        let or = |set: u32, configured| if set == 0 { configured } else { Some(set) };
        let (rate, burst) = configured.unzip();
        if let Some((rate, burst)) = or(access.rate, rate).zip(or(access.burst, burst)) {
            self.session.assume_rate(rate, burst);
        }
    }

    /// Tells `admission` what may leave now. All that it has let through before was given to this session.
    pub fn refresh(&mut self, admission: &mut Admission) {
        let now = self.clock.now();
        self.session.note_time(now);
        admission.refresh(&self.session, now);
    }

    /// Takes a request that has waited for `waited_ns`, under the session's next reference.
    pub fn send(&mut self, request: impl Into<Request>, waited_ns: u64) -> Result<Sent, Error> {
        self.session.send(request).inspect(|_| self.session.note_waited(waited_ns))
    }

    /// The same for the bytes of a message. `is_excess`: it is refused, and only the exchange can tell its client.
    pub fn forward(
        &mut self,
        message: &[u8],
        waited_ns: u64,
        is_excess: bool,
    ) -> Result<Sent, Error> {
        let sent = match is_excess {
            true => self.session.forward_excess(message),
            false => self.session.forward(message),
        };
        sent.inspect(|_| self.session.note_waited(waited_ns))
    }

    /// Enables or disables order entry of an account.
    pub fn switch_entry(&mut self, account: AccountName, enable: bool) -> Result<Sent, Error> {
        match enable {
            true => self.session.enable_entry(Some(account)),
            false => self.session.disable_entry(Some(account)),
        }
    }

    /// Sends what was taken, and returns the time.
    pub fn flush(&mut self) -> Nanos {
        let now = self.clock.now();
        self.session.flush(now);
        now
    }

    /// [`Session::poll`].
    pub fn poll(&mut self, mut on_event: impl FnMut(Event)) -> usize {
        let mut is_refused = false;
        let work = self.session.poll(self.clock.now(), |event| {
            is_refused |= matches!(event, Event::LoginRefused(_));
            on_event(event);
        });
        if is_refused {
            // A login carries the time: somebody may have set the host's clock.
            self.clock = self.clock.ahead_by(u64::try_from(self.clock.wall_step_ns()).unwrap_or(0));
        }
        work
    }

    /// The event log has all messages through `sequence`, so they are not repeated.
    pub fn note_applied(&mut self, sequence: u64) {
        self.session.note_applied(sequence, self.clock.now());
    }

    /// [`Session::login`].
    pub fn login(&mut self) {
        self.session.login();
    }

    /// [`Session::give_way`].
    pub fn give_way(&mut self) {
        self.session.give_way();
    }

    /// [`Session::set_key`].
    pub fn set_key(&mut self, key: [u8; 32]) {
        self.session.set_key(key);
    }

    /// [`Session::logoff`].
    pub fn logoff(&mut self) {
        self.session.logoff();
    }

    /// [`Session::reset`].
    pub fn reset(&mut self) {
        self.session.reset();
    }
}
