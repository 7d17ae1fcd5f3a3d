//! Session authentication: what a login gets, before any table of the exchange is touched.
//!
//! Consumes an L, its source and the committed binding of its user; produces a verdict. The checks
//! and their order are session.md, Login 1-4. Must not know sockets or rings. All comparisons of
//! secrets are constant-time (in `wire::session`).

use super::credentials::Credentials;
use super::{GatewayConfig, Why};
use crate::board::{Binding, Grant};
use rialto_base::limits::{Limit, Limits};
use rialto_base::random::SplitMix64;
use rialto_base::types::units::{MINUTE, SECOND};
use rialto_base::types::*;
use rialto_base::wire::session::{
    FLAG_CANCEL_ON_DISCONNECT, FLAG_GIVE_WAY, FLAG_PACKET_MAC, LOGIN_BYTES, Login, Nonce, VERSION,
    challenge_nonce, verify_challenge, verify_login,
};
use std::net::SocketAddrV4;

/// L's time may differ from ours by this much (session.md, Login 2).
const TIME_WINDOW_NS: u64 = 5_000_000_000;
/// 'A' failures in a second from one address that silence it (session.md, Login 2).
const FAILURES_MAX: usize = Limit::LoginFailures.product();

/// What an L gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LoginVerdict {
    /// The stored A of the live login again.
    Again(SessionSlot),
    /// H with this nonce.
    Challenge(Nonce),
    /// J with the code of this.
    Refuse(Why),
    /// Nothing.
    Silence,
    /// Valid: to be sequenced.
    Valid(SessionSlot),
    /// The same, with the old key of an overlap.
    OldKey(SessionSlot),
}

/// Users, keys and the memory of failures.
pub struct Authenticator {
    public: SocketAddrV4,
    /// Sorted by name.
    users: Vec<(User, SessionSlot)>,
    pub(super) credentials: Credentials,
    failures: Failures,
    /// [`SessionBoard::wall_ahead`](crate::board::SessionBoard::wall_ahead) at the last look.
    pub(super) wall_ahead: i64,
    /// The same for the host's clock, which differs while it is in doubt.
    pub(super) host_ahead: i64,
}

impl Authenticator {
    /// From the configuration.
    pub fn new(config: &GatewayConfig) -> Authenticator {
        let slots = (0..).map(SessionSlot).zip(&config.sessions);
        let mut users: Vec<_> = slots.map(|(slot, session)| (session.user, slot)).collect();
        // What the spare slots leave is the room for their users.
        users.retain(|(user, _)| !user.is_blank());
        users.sort();
        Authenticator {
            public: config.public,
            users,
            credentials: Credentials::new(config),
            failures: Failures::new(&config.limits),
            wall_ahead: 0,
            host_ahead: 0,
        }
    }

    /// Takes what acts have set for a slot that exists. False: that is nothing new. O(users) for a new user.
    pub(super) fn follow(&mut self, slot: SessionSlot, grant: Grant) -> bool {
        let is_new = self.credentials.follow(slot, grant);
        if let (true, Err(at)) = (is_new, self.users.binary_search(&(grant.user, slot))) {
            self.users.insert(at, (grant.user, slot));
        }
        is_new
    }

    /// A login's time on the venue's own clock, which nobody sets: later logins have later ones. Clients sign
    /// with the time of day; a program that has run since before the clock was set may still have the old one.
    /// `None`: it is neither, by more than 5 s, or not later than `last`, the time of the login before.
    pub(super) fn time_of(&self, login: &Login, now: Nanos, last: Nanos) -> Option<Nanos> {
        [self.wall_ahead, 0, self.host_ahead].into_iter().find_map(|ahead| {
            let time = Nanos(login.time.0.checked_add_signed(ahead.checked_neg()?)?);
            let is_near = now.since(time).max(time.since(now)) <= TIME_WINDOW_NS;
            (is_near && time > last).then_some(time)
        })
    }

    /// Slot of a user. O(log users).
    pub fn slot_of(&self, user: &User) -> Option<SessionSlot> {
        let at = self.users.binary_search_by(|(name, _)| name.cmp(user)).ok()?;
        Some(self.users[at].1)
    }

    /// Judges an L. `binding` is the committed binding of its user, `NONE` for an unknown one.
    /// Cost: up to three HMACs, about 1.5 us.
    pub fn judge(
        &mut self,
        block: &[u8; LOGIN_BYTES],
        login: &Login,
        from: SocketAddrV4,
        binding: &Binding,
        day_over: bool,
        now: Nanos,
    ) -> LoginVerdict {
        let found = self.slot_of(&login.user).map(|slot| (slot, *binding));
        self.judge_of(block, login, from, found, day_over, now)
    }

    /// As [`Authenticator::judge`], for a user who was looked up before: his slot and its committed binding.
    pub(super) fn judge_of(
        &mut self,
        block: &[u8; LOGIN_BYTES],
        login: &Login,
        from: SocketAddrV4,
        found: Option<(SessionSlot, Binding)>,
        day_over: bool,
        now: Nanos,
    ) -> LoginVerdict {
        let (slot, binding) = found.unzip();
        let binding = binding.unwrap_or(Binding::NONE);
        let same_login =
            binding.bound && binding.client_nonce == login.client_nonce && binding.address == from;
        if let (Some(slot), true) = (slot, same_login) {
            return LoginVerdict::Again(slot);
        }
        let (ip, port) = (from.ip().octets(), from.port());
        let minute = (now.0 / MINUTE) as u32;
        // A nonce that this source cannot have got from us proves nothing about the source: H,
        // whatever else is wrong, so that a spoofed L learns and costs nothing.
        let (key, user, nonce) = (&self.credentials.gateway_key, &login.user, &login.server_nonce);
        if *nonce == [0; 16] || !verify_challenge(key, ip, port, user, minute, nonce) {
            return LoginVerdict::Challenge(challenge_nonce(key, ip, port, user, minute));
        }
        if self.failures.silenced(from, now) {
            return LoginVerdict::Silence;
        }
        let (slot, is_old_key) = match self.authorised(slot, block, login, from) {
            Ok(found) => found,
            Err(why) => {
                self.failures.note(from, now);
                return LoginVerdict::Refuse(why);
            }
        };
        if self.time_of(login, now, binding.login_time).is_none() {
            return LoginVerdict::Refuse(Why::Time);
        }
        if day_over {
            return LoginVerdict::Refuse(Why::DayOver);
        }
        let terms = self.credentials.of(slot);
        if !terms.is_open() {
            return LoginVerdict::Refuse(Why::Closed);
        }
        if terms.grant.blocked {
            return LoginVerdict::Refuse(Why::Blocked);
        }
        if terms.lacks_mac(login.flags) {
            return LoginVerdict::Refuse(Why::Mac);
        }
        if binding.bound && login.flags & FLAG_GIVE_WAY != 0 {
            return LoginVerdict::Refuse(Why::Bound);
        }
        if is_old_key { LoginVerdict::OldKey(slot) } else { LoginVerdict::Valid(slot) }
    }

    /// The session, and whether the login has the old key of an overlap.
    fn authorised(
        &self,
        slot: Option<SessionSlot>,
        block: &[u8; LOGIN_BYTES],
        login: &Login,
        from: SocketAddrV4,
    ) -> Result<(SessionSlot, bool), Why> {
        let known_flags = FLAG_CANCEL_ON_DISCONNECT | FLAG_PACKET_MAC | FLAG_GIVE_WAY;
        let well_formed = login.version == VERSION && login.flags & !known_flags == 0;
        let terms = slot.map(|slot| self.credentials.of(slot));
        let allowed = terms.is_some_and(|terms| self.credentials.allows(terms, *from.ip()));
        // An unknown user costs the same HMAC as a known one: the answer's time tells nothing.
        let nobody = [0; 32];
        let key = terms.map_or(&nobody, |terms| &terms.key);
        let verify = |key| verify_login(key, block, self.public.ip().octets(), self.public.port());
        let is_old_key =
            terms.and_then(|terms| terms.old.as_ref()).is_some_and(|(old, _)| verify(old));
        let signed = verify(key) || is_old_key;
        match slot {
            None => Err(Why::User),
            Some(_) if !allowed => Err(Why::Source),
            Some(_) if !well_formed => Err(Why::Form),
            Some(_) if !signed => Err(Why::Key),
            Some(slot) => Ok((slot, is_old_key)),
        }
    }
}

/// Failures per IPv4 address: a fixed table of 4 places for each of 256 hash values. Only a source
/// that received an H can fail, so the table cannot be flooded with spoofed addresses.
struct Failures {
    places: Box<[[Failure; 4]; 256]>,
    limits: Limits,
}

/// The last failures of one address: any ten of them within a second silence it.
#[derive(Clone, Copy, Default)]
struct Failure {
    ip: u32,
    /// Failures ever; the n-th stands in `times[n % FAILURES_MAX]`.
    count: usize,
    times: [Nanos; FAILURES_MAX],
    last: Nanos,
    silent_until: Nanos,
}

impl Failures {
    fn new(limits: &Limits) -> Failures {
        Failures { places: Box::new([[Failure::default(); 4]; 256]), limits: limits.clone() }
    }

    fn row(&mut self, ip: u32) -> &mut [Failure; 4] {
        // Fibonacci hashing: neighbours in one network spread over the rows.
        &mut self.places[(ip.wrapping_mul(0x9E37_79B9) >> 24) as usize]
    }

    fn silenced(&mut self, from: SocketAddrV4, now: Nanos) -> bool {
        let ip = u32::from(*from.ip());
        self.row(ip).iter().any(|f| f.ip == ip && f.count > 0 && now < f.silent_until)
    }

    fn note(&mut self, from: SocketAddrV4, now: Nanos) {
        let ip = u32::from(*from.ip());
        let row = self.row(ip);
        let at = match row.iter().position(|f| f.ip == ip && f.count > 0) {
            Some(at) => at,
            None => {
                // The place that was used longest ago.
                let oldest = (0..4).min_by_key(|&i| row[i].last.max(row[i].silent_until));
                let at = oldest.unwrap_or(0);
                row[at] = Failure { ip, ..Failure::default() };
                at
            }
        };
        let failure = &mut row[at];
        failure.times[failure.count % FAILURES_MAX] = now;
        failure.last = now;
        failure.count += 1;
        // The place that the next one takes holds the tenth last.
        let tenth_last = failure.times[failure.count % FAILURES_MAX];
        if failure.count >= FAILURES_MAX && now.since(tenth_last) < SECOND {
            failure.silent_until = now.plus(SECOND);
            self.limits.count(Limit::LoginFailures);
        }
    }
}

/// Dead time granted for the one wanted: 0 = 5,000 ms, else clamped to 1,000 ..= 15,000
/// (session.md 17).
pub fn dead_time_granted(wanted_ms: u16) -> u16 {
    if wanted_ms == 0 { 5_000 } else { wanted_ms.clamp(1_000, 15_000) }
}

/// Random numbers for seeds and keys: a pool that one system call fills.
pub struct Entropy {
    source: Source,
}

enum Source {
    System { pool: Box<[u64; 128]>, left: usize },
    Seeded(SplitMix64),
}

impl Entropy {
    /// From the operating system. Errors when it has none.
    pub fn system() -> std::io::Result<Entropy> {
        let mut entropy = Entropy { source: Source::System { pool: Box::new([0; 128]), left: 0 } };
        if entropy.refill() { Ok(entropy) } else { Err(std::io::Error::other("getrandom failed")) }
    }

    /// The same numbers for the same seed: tests and simulation only.
    pub fn seeded(seed: u64) -> Entropy {
        Entropy { source: Source::Seeded(SplitMix64::new(seed)) }
    }

    /// Fills the pool when it is half empty: one system call. False when the system has none.
    pub fn refill(&mut self) -> bool {
        let Source::System { pool, left } = &mut self.source else { return true };
        if *left > pool.len() / 2 {
            return true;
        }
        let mut bytes = [0; 1024];
        if getrandom::fill(&mut bytes).is_err() {
            return false;
        }
        for (number, &chunk) in pool.iter_mut().zip(bytes.as_chunks().0) {
            *number = u64::from_le_bytes(chunk);
        }
        *left = pool.len();
        true
    }

    /// The next number; `None` when the pool is empty and the system gives nothing.
    pub fn draw(&mut self) -> Option<u64> {
        if let Source::System { left: 0, .. } = self.source {
            self.refill();
        }
        match &mut self.source {
            Source::System { pool, left } => {
                *left = left.checked_sub(1)?;
                Some(std::mem::take(&mut pool[*left]))
            }
            Source::Seeded(random) => Some(random.draw()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::{Rate, SessionConfig};
    use std::net::Ipv4Addr;

    const PUBLIC: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9000);
    const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 1), 5000);
    const NOW: Nanos = Nanos(1_700_000_000_000_000_000);

    fn authenticator() -> Authenticator {
        Authenticator::new(&config())
    }

    fn config() -> GatewayConfig {
        let mut config = GatewayConfig::new(PUBLIC, [9; 32], Nanos(0));
        for (user, key) in [("ZULU01", 1), ("ALFA01", 2)] {
            config.sessions.push(SessionConfig {
                user: User::new(user).unwrap(),
                name: SessionName::BLANK,
                key: [key; 32],
                allow: vec!["10.0.1.0/24".parse().unwrap()],
                rate: Rate::default(),
                open: true,
                needs_mac: false,
            });
        }
        config
    }

    fn login(auth: &Authenticator, from: SocketAddrV4) -> Login {
        login_as(auth, "ALFA01", from)
    }

    fn login_as(auth: &Authenticator, user: &str, from: SocketAddrV4) -> Login {
        let user = User::new(user).unwrap();
        let minute = (NOW.0 / MINUTE) as u32;
        let nonce = challenge_nonce(
            &auth.credentials.gateway_key,
            from.ip().octets(),
            from.port(),
            &user,
            minute,
        );
        Login {
            version: 1,
            flags: 0,
            user,
            wanted: SessionName::BLANK,
            next_report: 0,
            dead_time_ms: 0,
            time: NOW,
            client_nonce: [5; 16],
            server_nonce: nonce,
            hmac: [0; 32],
        }
    }

    fn judge(auth: &mut Authenticator, l: &Login, from: SocketAddrV4, key: u8) -> LoginVerdict {
        let block = l.signed(&[key; 32], PUBLIC.ip().octets(), PUBLIC.port());
        let signed = Login::read(&block).unwrap();
        auth.judge(&block, &signed, from, &Binding::NONE, false, NOW)
    }

    #[test]
    fn each_check_has_its_answer() {
        let mut auth = authenticator();
        let good = login(&auth, CLIENT);
        let refuse = LoginVerdict::Refuse;
        assert_eq!(judge(&mut auth, &good, CLIENT, 2), LoginVerdict::Valid(SessionSlot(1)));
        let first = Login { server_nonce: [0; 16], ..good };
        let challenge = LoginVerdict::Challenge(good.server_nonce);
        assert_eq!(judge(&mut auth, &first, CLIENT, 2), challenge);
        // Another source cannot use this nonce: it gets its own H.
        let other = SocketAddrV4::new(*CLIENT.ip(), 5001);
        assert!(matches!(judge(&mut auth, &good, other, 2), LoginVerdict::Challenge(_)));
        assert_eq!(judge(&mut auth, &good, CLIENT, 1), refuse(Why::Key));
        assert_eq!(judge(&mut auth, &Login { version: 2, ..good }, CLIENT, 2), refuse(Why::Form));
        assert_eq!(judge(&mut auth, &Login { flags: 8, ..good }, CLIENT, 2), refuse(Why::Form));
        let stranger = login_as(&auth, "ALFA02", CLIENT);
        assert_eq!(judge(&mut auth, &stranger, CLIENT, 2), refuse(Why::User));
        let foreign = SocketAddrV4::new(Ipv4Addr::new(10, 0, 2, 1), 5000);
        let l = login(&auth, foreign);
        assert_eq!(judge(&mut auth, &l, foreign, 2), refuse(Why::Source));
        for time in [NOW.0 - 5_000_000_001, NOW.0 + 5_000_000_001] {
            let l = Login { time: Nanos(time), ..good };
            assert_eq!(judge(&mut auth, &l, CLIENT, 2), refuse(Why::Time));
        }
        auth.follow(SessionSlot(1), Grant { blocked: true, ..Grant::configured(good.user) });
        assert_eq!(judge(&mut auth, &good, CLIENT, 2), refuse(Why::Blocked));
        let mut closed = config();
        closed.sessions[1].open = false;
        let mut auth = Authenticator::new(&closed);
        assert_eq!(judge(&mut auth, &good, CLIENT, 2), refuse(Why::Closed));
    }

    #[test]
    fn a_session_that_requires_the_mac_takes_no_login_without_it() {
        use rialto_base::wire::session::FLAG_PACKET_MAC;
        let mut config = config();
        config.sessions[1].needs_mac = true;
        let mut auth = Authenticator::new(&config);
        let plain = login(&auth, CLIENT);
        assert_eq!(judge(&mut auth, &plain, CLIENT, 2), LoginVerdict::Refuse(Why::Mac));
        assert_eq!(judge(&mut auth, &plain, CLIENT, 1), LoginVerdict::Refuse(Why::Key));
        let with_mac = Login { flags: FLAG_PACKET_MAC, ..plain };
        assert_eq!(judge(&mut auth, &with_mac, CLIENT, 2), LoginVerdict::Valid(SessionSlot(1)));
        let other = login_as(&auth, "ZULU01", CLIENT);
        assert_eq!(judge(&mut auth, &other, CLIENT, 1), LoginVerdict::Valid(SessionSlot(0)));
    }

    #[test]
    fn live_login_again_and_replayed_login() {
        let mut auth = authenticator();
        let good = login(&auth, CLIENT);
        let block = good.signed(&[2; 32], PUBLIC.ip().octets(), PUBLIC.port());
        let binding = Binding {
            bound: true,
            client_nonce: good.client_nonce,
            address: CLIENT,
            login_time: good.time,
            ..Binding::NONE
        };
        let verdict = auth.judge(&block, &good, CLIENT, &binding, false, NOW);
        assert_eq!(verdict, LoginVerdict::Again(SessionSlot(1)));
        // One that gives way is refused while somebody else is bound, and let in after that.
        let nonce = [8; 16];
        let time = Nanos(good.time.0 + 1);
        let polite = Login { client_nonce: nonce, time, flags: FLAG_GIVE_WAY, ..good };
        let bytes = polite.signed(&[2; 32], PUBLIC.ip().octets(), PUBLIC.port());
        let verdict = auth.judge(&bytes, &polite, CLIENT, &binding, false, NOW);
        assert_eq!(verdict, LoginVerdict::Refuse(Why::Bound));
        let over = Binding { bound: false, ..binding };
        let verdict = auth.judge(&bytes, &polite, CLIENT, &over, false, NOW);
        assert_eq!(verdict, LoginVerdict::Valid(SessionSlot(1)));
        // The same bytes after another login took over: time is not later.
        let later = Binding { client_nonce: [6; 16], ..binding };
        let verdict = auth.judge(&block, &good, CLIENT, &later, false, NOW);
        assert_eq!(verdict, LoginVerdict::Refuse(Why::Time));
    }

    #[test]
    fn logins_go_by_the_wall_clock_when_somebody_has_set_it() {
        const HOUR_NS: i64 = 3_600_000_000_000;
        let mut auth = authenticator();
        let good = login(&auth, CLIENT);
        let at = |ns: i64| Login { time: Nanos(NOW.0.saturating_add_signed(ns)), ..good };
        let valid = LoginVerdict::Valid(SessionSlot(1));
        let refused = LoginVerdict::Refuse(Why::Time);
        for ahead in [HOUR_NS, -HOUR_NS] {
            auth.wall_ahead = 0;
            assert_eq!(judge(&mut auth, &at(ahead), CLIENT, 2), refused);
            auth.wall_ahead = ahead;
            assert_eq!(judge(&mut auth, &at(ahead), CLIENT, 2), valid);
            assert_eq!(auth.time_of(&at(ahead), NOW, Nanos(0)), Some(NOW));
            // A program that kept the old time, and one that has neither.
            assert_eq!(judge(&mut auth, &at(0), CLIENT, 2), valid);
            assert_eq!(judge(&mut auth, &at(ahead / 2), CLIENT, 2), refused);
        }
        for time in [0, u64::MAX] {
            assert_eq!(auth.time_of(&Login { time: Nanos(time), ..good }, NOW, Nanos(0)), None);
        }
        // A login of an hour ago by the old clock is no later one by the new clock.
        auth.wall_ahead = -HOUR_NS;
        let block = at(-HOUR_NS).signed(&[2; 32], PUBLIC.ip().octets(), PUBLIC.port());
        let signed = Login::read(&block).unwrap();
        let binding = Binding { login_time: NOW, generation: 1, ..Binding::NONE };
        assert_eq!(auth.judge(&block, &signed, CLIENT, &binding, false, NOW), refused);
    }

    #[test]
    fn ten_failures_silence_an_address_for_a_second() {
        let mut auth = authenticator();
        let good = login(&auth, CLIENT);
        for _ in 0..10 {
            let verdict = judge(&mut auth, &good, CLIENT, 1);
            assert_eq!(verdict, LoginVerdict::Refuse(Why::Key));
        }
        assert_eq!(judge(&mut auth, &good, CLIENT, 2), LoginVerdict::Silence);
        // H is never silenced, nor is another address.
        let first = Login { server_nonce: [0; 16], ..good };
        assert!(matches!(judge(&mut auth, &first, CLIENT, 2), LoginVerdict::Challenge(_)));
        let other = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 2), 5000);
        let l = login(&auth, other);
        assert!(matches!(judge(&mut auth, &l, other, 2), LoginVerdict::Valid(_)));
        let block = good.signed(&[2; 32], PUBLIC.ip().octets(), PUBLIC.port());
        let signed = Login::read(&block).unwrap();
        let later = NOW.plus(SECOND);
        let verdict = auth.judge(&block, &signed, CLIENT, &Binding::NONE, false, later);
        assert_eq!(verdict, LoginVerdict::Valid(SessionSlot(1)));
    }

    #[test]
    fn any_ten_failures_within_a_second_silence_not_only_those_of_one_count() {
        let mut failures = Failures::new(&Limits::PRODUCT);
        let at = |ms: u64| NOW.plus(ms * 1_000_000);
        // One that would start a fixed second, nine at its end, nine more in the next.
        failures.note(CLIENT, at(0));
        for ms in 900..908 {
            failures.note(CLIENT, at(ms));
        }
        failures.note(CLIENT, at(1_001));
        assert!(!failures.silenced(CLIENT, at(1_002)), "nine within the last second");
        failures.note(CLIENT, at(1_100));
        assert!(failures.silenced(CLIENT, at(1_101)));
        assert!(!failures.silenced(CLIENT, at(2_100)));
        // Nine a second go on for ever.
        for ms in 0..50 {
            failures.note(CLIENT, at(5_000 + 112 * ms));
            assert!(!failures.silenced(CLIENT, at(5_000 + 112 * ms)));
        }
    }

    #[test]
    fn dead_times_are_clamped() {
        let granted: Vec<u16> = [0, 1, 1_000, 7_000, 60_000].map(dead_time_granted).into();
        assert_eq!(granted, [5_000, 1_000, 1_000, 7_000, 15_000]);
    }

    #[test]
    fn entropy_does_not_repeat() {
        let mut entropy = Entropy::system().unwrap();
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..300 {
            assert!(seen.insert(entropy.draw().unwrap()));
        }
        assert_eq!(Entropy::seeded(1).draw(), Entropy::seeded(1).draw());
    }
}
