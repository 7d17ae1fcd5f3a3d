//! SessionBoard: what egress learns from committed events, for ingress and timer to read.
//!
//! Per slot: binding and grant (under one sequence lock), the client sequence applied through,
//! the next report, and when the session was last heard (written by ingress). Egress is the only
//! writer of all but the last. Everything on it is committed: ingress draws the next login
//! generation, drops duplicates and checks tokens by it. Must not know datagrams or commands.

use super::Shares;
use super::grant::{self, Grant};
use rialto_base::types::*;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering, fence};

/// The committed binding of a session, or what is left of the last one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Binding {
    /// False: nobody is bound; the other fields tell the last binding (its token is dead).
    pub bound: bool,
    /// Login generation, 0 = never logged in.
    pub generation: u32,
    /// Not bound although the exchange has not ended the session yet: its key or `allow` list has changed
    /// since the login. The timer ends it.
    pub withdrawn: bool,
    /// Ended by the end of the day: what it has not got yet can still be had.
    pub served: bool,
    /// The login was made with the key that an act has replaced with an overlap.
    pub has_old_key: bool,
    /// Flags granted.
    pub flags: u8,
    /// Dead time granted, ms.
    pub dead_time_ms: u16,
    /// Token.
    pub token: Token,
    /// The client's address.
    pub address: SocketAddrV4,
    /// Client's nonce of the login.
    pub client_nonce: [u8; 16],
    /// Gateway's nonce of the login.
    pub server_nonce: [u8; 16],
    /// The client's time in L: the next login's must be later.
    pub login_time: Nanos,
}

impl Binding {
    /// Nobody ever logged in.
    pub const NONE: Binding = Binding {
        bound: false,
        generation: 0,
        withdrawn: false,
        served: false,
        has_old_key: false,
        flags: 0,
        dead_time_ms: 0,
        token: Alpha([0; 10]),
        address: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0),
        client_nonce: [0; 16],
        server_nonce: [0; 16],
        login_time: Nanos(0),
    };
}

const WORDS: usize = 8;

fn pack(b: &Binding) -> [u64; WORDS] {
    let token = &b.token.0;
    let word = |bytes: &[u8]| {
        let mut out = [0; 8];
        out[..bytes.len()].copy_from_slice(bytes);
        u64::from_le_bytes(out)
    };
    let ip = u32::from(*b.address.ip()) as u64;
    [
        b.generation as u64
            | (b.flags as u64) << 32
            | (b.bound as u64) << 40
            | (b.served as u64) << 41
            | (b.withdrawn as u64) << 42
            | (b.has_old_key as u64) << 43
            | (b.dead_time_ms as u64) << 48,
        word(&token[..8]),
        word(&token[8..]) | (b.address.port() as u64) << 16 | ip << 32,
        word(&b.client_nonce[..8]),
        word(&b.client_nonce[8..]),
        word(&b.server_nonce[..8]),
        word(&b.server_nonce[8..]),
        b.login_time.0,
    ]
}

fn unpack(w: &[u64; WORDS]) -> Binding {
    let mut token = [0; 10];
    token[..8].copy_from_slice(&w[1].to_le_bytes());
    token[8..].copy_from_slice(&w[2].to_le_bytes()[..2]);
    let nonce = |low: u64, high: u64| {
        let mut out = [0; 16];
        out[..8].copy_from_slice(&low.to_le_bytes());
        out[8..].copy_from_slice(&high.to_le_bytes());
        out
    };
    Binding {
        bound: (w[0] >> 40) & 1 == 1,
        served: (w[0] >> 41) & 1 == 1,
        withdrawn: (w[0] >> 42) & 1 == 1,
        has_old_key: (w[0] >> 43) & 1 == 1,
        generation: w[0] as u32,
        flags: (w[0] >> 32) as u8,
        dead_time_ms: (w[0] >> 48) as u16,
        token: Alpha(token),
        address: SocketAddrV4::new(Ipv4Addr::from((w[2] >> 32) as u32), (w[2] >> 16) as u16),
        client_nonce: nonce(w[3], w[4]),
        server_nonce: nonce(w[5], w[6]),
        login_time: Nanos(w[7]),
    }
}

/// One session's place. Egress' words and ingress' word are on lines of their own.
#[derive(Debug, Default)]
#[repr(align(64))]
struct Place {
    /// Odd while the words are being written.
    version: AtomicU64,
    words: [AtomicU64; WORDS],
    applied: AtomicU64,
    next_report: AtomicU64,
    heard: Heard,
}

impl Place {
    /// Its version, and `shared`, which that version guards. Retries while egress writes.
    #[inline]
    fn read<const N: usize>(&self, shared: &[AtomicU64; N]) -> (u64, [u64; N]) {
        loop {
            let before = self.version.load(Ordering::Acquire);
            if before & 1 == 0 {
                let words = shared.each_ref().map(|word| word.load(Ordering::Relaxed));
                // The loads above may not sink below the second look at the version.
                fence(Ordering::Acquire);
                if self.version.load(Ordering::Relaxed) == before {
                    return (before, words);
                }
            }
            std::hint::spin_loop();
        }
    }

    fn write<const N: usize>(&self, shared: &[AtomicU64; N], words: [u64; N]) {
        let version = self.version.load(Ordering::Relaxed);
        self.version.store(version + 1, Ordering::Relaxed);
        // The odd version is seen before any of the new words.
        fence(Ordering::Release);
        for (shared, word) in shared.iter().zip(words) {
            shared.store(word, Ordering::Relaxed);
        }
        self.version.store(version + 2, Ordering::Release);
    }
}

#[derive(Debug, Default)]
#[repr(align(64))]
struct Heard(AtomicU64);

/// The table. See the module's head.
#[derive(Debug)]
pub struct SessionBoard {
    places: Box<[Place]>,
    /// By slot, under the version of its place; apart from that, because they are seldom read.
    grants: Box<[[AtomicU64; grant::WORDS]]>,
    /// By slot: see [`SessionBoard::in_vain`].
    in_vain: Box<[AtomicU64]>,
    shares: Shares,
    users: AtomicUsize,
    day_over: AtomicBool,
    /// When each session that the end of the day unbound had been told so; 0 = not yet.
    end_told: AtomicU64,
    /// Nothing new is taken: see [`SessionBoard::halt`].
    halted: AtomicBool,
    /// When an ingress last read the network.
    listened: Heard,
    /// See [`SessionBoard::is_link_down`].
    link_down: AtomicBool,
    /// See [`SessionBoard::hours_until`].
    hours_until: AtomicU64,
    /// See [`SessionBoard::wall_ahead`].
    wall_ahead: AtomicI64,
    /// See [`SessionBoard::clock_doubt`].
    clock_doubt: AtomicI64,
}

impl SessionBoard {
    /// A board of `sessions` slots; allocates and touches everything.
    pub fn new(sessions: usize) -> Arc<SessionBoard> {
        let places: Box<[Place]> = (0..sessions).map(|_| Place::default()).collect();
        for place in &places {
            place.next_report.store(1, Ordering::Relaxed);
        }
        let spare = Grant::configured(User::BLANK).pack();
        Arc::new(SessionBoard {
            places,
            grants: (0..sessions).map(|_| spare.map(AtomicU64::new)).collect(),
            in_vain: (0..sessions).map(|_| AtomicU64::new(0)).collect(),
            shares: Shares::new(sessions),
            users: AtomicUsize::new(0),
            day_over: AtomicBool::new(false),
            end_told: AtomicU64::new(0),
            halted: AtomicBool::new(false),
            listened: Heard::default(),
            link_down: AtomicBool::new(false),
            hours_until: AtomicU64::new(u64::MAX),
            wall_ahead: AtomicI64::new(0),
            clock_doubt: AtomicI64::new(0),
        })
    }

    /// Until this time the log has the phase that the market's hours ask for. From then on ingress reads nothing, so no order
    /// is sequenced before the timer has said the next phase.
    #[inline]
    pub(crate) fn hours_until(&self) -> Nanos {
        Nanos(self.hours_until.load(Ordering::Acquire))
    }

    /// See [`SessionBoard::hours_until`]. The timer moves it on; a start and a take-over set it to 0.
    pub(crate) fn set_hours_until(&self, until: Nanos) {
        self.hours_until.store(until.0, Ordering::Release);
    }

    /// How far the trusted time is ahead of the venue's own, ns; 0 unless the host's clock was set since the venue's
    /// clock started. Logins and market hours go by the trusted time.
    #[inline]
    pub fn wall_ahead(&self) -> i64 {
        self.wall_ahead.load(Ordering::Relaxed)
    }

    /// Somebody has set the wall clock. Cold threads only.
    pub fn set_wall_ahead(&self, ns: i64) {
        self.wall_ahead.store(ns, Ordering::Relaxed);
    }

    /// How far the host's clock is ahead of the trusted time, ns; 0 unless it is in doubt. Logins and acts may have either.
    #[inline]
    pub fn clock_doubt(&self) -> i64 {
        self.clock_doubt.load(Ordering::Relaxed)
    }

    /// Sets [`SessionBoard::clock_doubt`]. Cold threads only.
    pub fn set_clock_doubt(&self, ns: i64) {
        // A store would take the cache line from the order path.
        if ns != self.clock_doubt() {
            self.clock_doubt.store(ns, Ordering::Relaxed);
        }
    }

    /// By slot, the session's datagrams of which nothing was sequenced: heartbeats, repeats, and those beyond twice its rate.
    pub fn in_vain(&self) -> impl Iterator<Item = u64> + '_ {
        self.in_vain.iter().map(|count| count.load(Ordering::Relaxed))
    }

    /// Counts one more of these for a slot that exists. Ingress only.
    #[cold]
    pub(crate) fn count_in_vain(&self, slot: SessionSlot) {
        self.in_vain[slot.0 as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// What each firm may send while the venue is overloaded.
    pub fn shares(&self) -> &Shares {
        &self.shares
    }

    /// Number of slots, also the spare ones.
    pub fn sessions(&self) -> usize {
        self.places.len()
    }

    /// Version of the slot's binding and grant: changes with every write of either; even when stable.
    /// A slot outside the table reads 0.
    #[inline]
    pub fn version(&self, slot: SessionSlot) -> u64 {
        self.places.get(slot.0 as usize).map_or(0, |p| p.version.load(Ordering::Acquire))
    }

    /// The binding, never a mixture of two. [`Binding::NONE`] for a slot outside the table. Retries
    /// while egress writes (eight stores).
    #[inline]
    pub fn binding(&self, slot: SessionSlot) -> (u64, Binding) {
        let Some(place) = self.places.get(slot.0 as usize) else { return (0, Binding::NONE) };
        let (version, words) = place.read(&place.words);
        (version, unpack(&words))
    }

    /// Replaces the binding. Egress only.
    pub fn bind(&self, slot: SessionSlot, binding: &Binding) {
        if let Some(place) = self.places.get(slot.0 as usize) {
            place.write(&place.words, pack(binding));
        }
    }

    /// Who the session is, and what acts have set for it; a blank user for a spare slot or one outside the table.
    pub fn grant(&self, slot: SessionSlot) -> Grant {
        let index = usize::from(slot.0);
        let read = |place: &Place| Grant::unpack(&place.read(&self.grants[index]).1);
        self.places.get(index).map_or(Grant::configured(User::BLANK), read)
    }

    /// Replaces the grant. Egress only; it fills the slots in their order.
    pub fn set_grant(&self, slot: SessionSlot, grant: &Grant) {
        let index = usize::from(slot.0);
        if let Some(place) = self.places.get(index) {
            place.write(&self.grants[index], grant.pack());
            self.users.fetch_max(index + 1, Ordering::Release);
        }
    }

    /// Slots that have a user: the first ones. The others are spare.
    pub fn users(&self) -> usize {
        self.users.load(Ordering::Acquire)
    }

    /// Client sequence applied through, committed.
    #[inline]
    pub fn applied(&self, slot: SessionSlot) -> u64 {
        self.places.get(slot.0 as usize).map_or(0, |p| p.applied.load(Ordering::Acquire))
    }

    /// Next report number, committed.
    #[inline]
    pub fn next_report(&self, slot: SessionSlot) -> u64 {
        self.places.get(slot.0 as usize).map_or(0, |p| p.next_report.load(Ordering::Acquire))
    }

    /// Sets applied-through and next report. Egress only.
    #[inline]
    pub fn advance(&self, slot: SessionSlot, applied: u64, next_report: u64) {
        if let Some(place) = self.places.get(slot.0 as usize) {
            place.applied.store(applied, Ordering::Release);
            place.next_report.store(next_report, Ordering::Release);
        }
    }

    /// Notes a valid datagram of the bound client at `now`. Any gateway's ingress.
    #[inline]
    pub fn hear(&self, slot: SessionSlot, now: Nanos) {
        if let Some(place) = self.places.get(slot.0 as usize) {
            place.heard.0.store(now.0, Ordering::Relaxed);
        }
    }

    /// When a valid datagram of the session was last received; 0 = never.
    #[inline]
    pub fn last_heard(&self, slot: SessionSlot) -> Nanos {
        Nanos(self.places.get(slot.0 as usize).map_or(0, |p| p.heard.0.load(Ordering::Relaxed)))
    }

    /// Notes that the network is being read at `now`: who is not heard then is silent. Any gateway's
    /// ingress.
    #[inline]
    pub fn listen(&self, now: Nanos) {
        self.listened.0.store(now.0, Ordering::Relaxed);
    }

    /// When the network was last read; 0 = never.
    #[inline]
    pub fn last_listened(&self) -> Nanos {
        Nanos(self.listened.0.load(Ordering::Relaxed))
    }

    /// True while a node of a cluster knows that its gateway has no link. No client can be heard then.
    pub fn is_link_down(&self) -> bool {
        self.link_down.load(Ordering::Relaxed)
    }

    /// See [`SessionBoard::is_link_down`]. Topology only.
    pub fn set_link_down(&self, is_down: bool) {
        self.link_down.store(is_down, Ordering::Relaxed);
    }

    /// The exchange stands halted before a command: nothing new is taken. Topology only, before ingress
    /// runs.
    pub fn halt(&self) {
        self.halted.store(true, Ordering::Release);
    }

    /// True when nothing new is taken.
    #[inline]
    pub fn halted(&self) -> bool {
        self.halted.load(Ordering::Relaxed)
    }

    /// The day is over: logins get J 'S'. Egress only.
    pub fn end_day(&self) {
        self.day_over.store(true, Ordering::Release);
    }

    /// Every session that the end of the day unbound has been told so in this run. Egress only.
    pub fn tell_end(&self, now: Nanos) {
        self.end_told.store(now.0.max(1), Ordering::Release);
    }

    /// A new turn has to tell the end again. Egress only.
    pub fn forget_end_told(&self) {
        self.end_told.store(0, Ordering::Release);
    }

    /// When the end was told; at once where there is no session.
    pub fn end_told(&self) -> Option<Nanos> {
        let at = self.end_told.load(Ordering::Acquire);
        (at != 0 || self.users() == 0).then_some(Nanos(at))
    }

    /// True after end of day.
    #[inline]
    pub fn day_over(&self) -> bool {
        self.day_over.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(n: u8) -> Binding {
        Binding {
            bound: n % 2 == 1,
            generation: n as u32,
            withdrawn: n % 5 == 1,
            served: n % 3 == 1,
            has_old_key: n % 7 == 1,
            flags: n % 4,
            dead_time_ms: 1_000 + n as u16,
            token: Alpha([n; 10]),
            address: SocketAddrV4::new(Ipv4Addr::new(10, n, 2, 3), 4_000 + n as u16),
            client_nonce: [n; 16],
            server_nonce: [n; 16],
            login_time: Nanos(n as u64),
        }
    }

    #[test]
    fn binding_round_trips() {
        let board = SessionBoard::new(2);
        assert_eq!(board.binding(SessionSlot(1)), (0, unpack(&[0; 8])));
        board.bind(SessionSlot(1), &sample(7));
        assert_eq!(board.binding(SessionSlot(1)), (2, sample(7)));
        assert_eq!(board.version(SessionSlot(1)), 2);
        assert_eq!(board.binding(SessionSlot(9)).1, Binding::NONE);
    }

    #[test]
    fn readers_never_see_two_bindings_mixed() {
        let board = SessionBoard::new(1);
        let slot = SessionSlot(0);
        board.bind(slot, &sample(0));
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                for n in 0..20_000u32 {
                    board.bind(slot, &sample((n % 200) as u8));
                }
            });
            while !writer.is_finished() {
                let (_, seen) = board.binding(slot);
                assert_eq!(seen, sample(seen.generation as u8));
            }
        });
    }
}
