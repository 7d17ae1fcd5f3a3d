//! Ingress: datagrams in, commands out.
//!
//! Per poll at most one burst is received. A datagram that continues its session's numbers is decoded
//! where it was received; each block gets its verdict, and its fields are written into the command
//! ring or, with the sequencer on the same thread, into the log's record. One that comes before its
//! turn (or finds no room) is kept, and follows at the end of the burst in order of client sequence.
//! Order of the checks: address, token, MAC; shape of the datagram; sequence (duplicates and
//! impossible jumps); rate; overload. All that it knows of the exchange is the [`SessionBoard`]: committed
//! values. Must not know what an order is worth, and sends nothing but H and J; reports and K are
//! egress'.

mod arrival;
mod burst;
mod logins;
mod overload;
mod sequence;
mod standby;

use super::GatewayConfig;
use super::asks::{self, Ask, ReplayAsk};
use super::pending::Pending;
use super::refusals::Refusals;
use super::session_auth::Authenticator;
use super::throttle::Throttle;
use crate::board::{Binding, SessionBoard};
use crate::publisher::Released;
use crate::sequencer::Commands;
use arrival::Arrivals;
use burst::{Burst, KEPT_BYTES, KeptBytes, NO_PREVIOUS};
use logins::Reply;
use overload::Overload;
use rialto_base::agent::Agent;
use rialto_base::bucket::Bucket;
use rialto_base::counters::{Distribution, counters};
use rialto_base::limits::{Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::ring::Producer;
use rialto_base::types::*;
use rialto_base::wire::mold::{self, Header, Packet};
use rialto_base::wire::ouch::Offered;
use rialto_base::wire::session::{
    FLAG_PACKET_MAC, PACKET_TAG_BYTES, PacketKeys, RefusedCode, open_packet, packet_keys,
    same_token, token_slot,
};
use rialto_net::{Arrival, BURST, CYCLE_DATAGRAMS, Port};
use sequence::{Datagram, Turn};
use std::net::SocketAddrV4;
use std::sync::Arc;

counters! {
    /// What ingress did.
    pub struct IngressCounters("gateway_ingress") {
        datagrams: "datagrams received",
        malformed_datagrams: "dropped: blocks do not fill the datagram, too long, own block of no known kind",
        unknown_session: "dropped: neither a live token nor a downstream name nor a login",
        wrong_address: "dropped: token or name of a session that is bound to another address",
        bad_mac: "dropped: packet MAC wrong or missing",
        dead_tokens: "datagrams with the token of a dead binding",
        without_arrival: "datagrams of sessions without a time of arrival: their wait in the queue is not counted",
        zero_sequence: "dropped: OUCH blocks with sequence 0",
        messages: "blocks sequenced",
        malformed_messages: "blocks sequenced with verdict Malformed",
        throttled_messages: "blocks sequenced with verdict Throttled",
        late_messages: "new orders and replaces that were refused as late, or as beyond the allowance: gateway.wait_max_ms",
        given_up_messages: "new orders and replaces that were refused only because their sender had marked them as too old",
        duplicates: "blocks dropped: at or below what is applied or under way",
        jumps: "blocks dropped: more than 65,536 above the next, or behind a gap just after a take-over",
        floods: "datagrams dropped: second rate bucket empty, or more than 1,024 messages uncommitted",
        kept: "datagrams copied: they came before their turn, or found no room",
        reordered: "datagrams that stood behind a later one of the same burst",
        heartbeats: "client heartbeats",
        logoffs: "logoffs sequenced",
        logoffs_under_way: "logoffs dropped while the same one is being committed",
        replay_requests: "replay requests handed to egress",
        logins_received: "L received",
        logins_sequenced: "valid logins sequenced",
        challenges: "H sent",
        refusals: "J sent",
        silences: "valid-nonce L of a silenced address, or L while a login is under way",
        no_room: "cycles that left datagrams waiting for room in the command ring or log (nothing more is received before), and logins dropped for want of it",
        asks_lost: "asks to egress that found their ring full",
        halted: "blocks, logins and logoffs dropped: the exchange stands halted before a command",
        not_leader: "datagrams dropped, and logins refused with J 'E': this node does not lead",
    }
}

/// A login or logoff that was sequenced is waited for this long before another one is.
const FLIGHT_NS: u64 = 100_000_000;
/// J 'S' to a dead token at most once in this time (session.md 17).
const DEAD_TOKEN_NS: u64 = 1_000_000_000;
/// Logins of one user: each is a command, so even the owner of the key may not flood the log.
const LOGINS: (u64, u64) = (10, 20);

/// Ingress of one gateway address. Its commands go into a ring, or to the sequencer that it owns and
/// whose agent it is then too. See the module's head.
pub struct Ingress<P: Port, C: Commands = Producer> {
    port: P,
    state: IngressState<C>,
    bytes: KeptBytes,
}

/// Everything but the port, which is borrowed while it hands out datagrams, and the bytes of those that are
/// kept.
struct IngressState<C> {
    commands: C,
    asks: Producer,
    board: Arc<SessionBoard>,
    auth: Authenticator,
    /// [`GatewayConfig::tokens_in_log`].
    tokens_in_log: bool,
    /// [`GatewayConfig::long_ids`].
    long_ids: bool,
    /// Which tags and messages the day takes.
    offered: Offered,
    epoch: u32,
    sessions: Box<[Session]>,
    /// Downstream names, sorted, for replay requests; with room for those of the spare slots.
    names: Vec<(SessionName, SessionSlot)>,
    /// Slots whose user is known.
    users: usize,
    burst: Burst,
    arrivals: Arrivals,
    /// `None`: orders may wait for any time.
    overload: Option<Overload>,
    replies: Vec<Reply>,
    refusals: Arc<Refusals>,
    counters: Arc<IngressCounters>,
    limits: Limits,
}

/// What ingress knows of a session beside the board.
struct Session {
    /// Version of the board's binding that `binding` and `keys` were taken from.
    version: u64,
    binding: Binding,
    keys: Option<PacketKeys>,
    pending: Pending,
    throttle: Throttle,
    logins: Bucket,
    login_pushed: Option<(u32, Nanos)>,
    /// Generation and client's next of the logoff that was sequenced last, and when.
    logoff_pushed: Option<(u32, u64, Nanos)>,
    dead_told: Nanos,
    /// After a take-over, until when the session may catch up: see [`Ingress::take_over`].
    catches_up_until: Option<Nanos>,
    /// Index of the session's latest datagram among those that are kept of the present burst.
    last_kept: u8,
}

impl<P: Port, C: Commands> Ingress<P, C> {
    /// Ingress that receives from `port`, puts commands into `commands` and asks egress through `asks`.
    pub fn new(
        config: &GatewayConfig,
        port: P,
        commands: C,
        asks: Producer,
        board: Arc<SessionBoard>,
    ) -> Ingress<P, C> {
        let mut names = Vec::with_capacity(config.sessions.len());
        let slots = config.sessions.iter().zip((0..).map(SessionSlot));
        names.extend(slots.filter(|(s, _)| !s.user.is_blank()).map(|(s, slot)| (s.name, slot)));
        names.sort();
        let sessions = config.sessions.iter().map(|s| Session {
            version: u64::MAX,
            binding: Binding::NONE,
            keys: None,
            pending: Pending::new(),
            throttle: Throttle::new(s.rate),
            logins: Bucket::new(LOGINS.0, LOGINS.1),
            login_pushed: None,
            logoff_pushed: None,
            dead_told: Nanos(0),
            catches_up_until: None,
            last_kept: NO_PREVIOUS,
        });
        let state = IngressState {
            commands,
            asks,
            board,
            auth: Authenticator::new(config),
            tokens_in_log: config.tokens_in_log,
            long_ids: config.long_ids,
            offered: config.offered(),
            epoch: config.epoch,
            sessions: sessions.collect(),
            users: names.len(),
            names,
            burst: Burst::new(),
            arrivals: Arrivals {
                offset: 0,
                drained: Nanos(0),
                paused: None,
                waits: Distribution::new(),
            },
            overload: Overload::new(config),
            replies: Vec::with_capacity(BURST),
            refusals: Refusals::new(),
            counters: Arc::default(),
            limits: config.limits.clone(),
        };
        Ingress { port, state, bytes: Box::new([[0; KEPT_BYTES]; BURST]) }
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<IngressCounters> {
        self.state.counters.clone()
    }

    /// `clock` is that of the duty cycles. Times of arrival are turned into its times.
    pub fn follow_clock(&mut self, clock: &impl rialto_base::clock::Clock) {
        let arrivals = &mut self.state.arrivals;
        (arrivals.offset, arrivals.drained) = (clock.monotonic_offset(), clock.now());
    }

    /// `released` has the number of the last public message that has left. Overload control needs it to see a slow feed.
    pub fn watch_feed(&mut self, released: Released) {
        if let Some(overload) = &mut self.state.overload {
            overload.watch_feed(released);
        }
    }

    /// How long the sessions' datagrams waited between their arrival and the poll that took them, ns.
    pub fn waits(&self) -> Arc<Distribution> {
        self.state.arrivals.waits.clone()
    }

    /// Logins that it refused.
    pub fn refusals(&self) -> Arc<Refusals> {
        self.state.refusals.clone()
    }

    /// Descriptor to park on.
    pub fn poll_fd(&self) -> Option<std::os::fd::RawFd> {
        self.port.poll_fd()
    }

    #[inline(always)]
    fn poll(&mut self, now: Nanos) -> usize {
        let Ingress { port, state, bytes: kept } = self;
        if now >= state.board.hours_until() {
            return 0;
        }
        if !state.burst.is_done() && !state.sequence_burst(kept, now) {
            return 0; // still no room: the network is not read
        }
        state.burst.begin(now);
        let received = port.receive_timed(|bytes, from, arrival| {
            state.on_datagram(bytes, (from, arrival), now, kept)
        });
        if received == 0 {
            state.arrivals.drained = now;
        }
        state.board.listen(now);
        if !state.burst.is_done() {
            state.order_burst();
            state.sequence_burst(kept, now);
        }
        if !state.replies.is_empty() {
            self.send_replies(self.state.epoch);
        }
        received
    }

    /// A second poll during a backlog. Each datagram of reports then serves twice the orders, and sending is the larger cost.
    #[inline(never)]
    fn poll_again(&mut self, now: Nanos) -> usize {
        const { assert!(CYCLE_DATAGRAMS == 2 * BURST) };
        if self.state.burst.is_done() { self.poll(now) } else { 0 }
    }
}

impl<P: Port, C: Commands> Agent for Ingress<P, C> {
    fn name(&self) -> &'static str {
        C::NAME
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let mut received = self.poll(now);
        if received == BURST {
            received += self.poll_again(now);
        }
        received + self.state.commands.proceed(now)
    }

    fn housekeeping(&mut self, now: Nanos) {
        // Otherwise a datagram may wait in the port, for a time that is not known.
        if self.state.arrivals.drained == now {
            self.state.look_at_backlog(now);
        }
    }
}

impl<C: Commands> IngressState<C> {
    #[inline]
    fn on_datagram(
        &mut self,
        bytes: &[u8],
        (from, arrival): (SocketAddrV4, Arrival),
        now: Nanos,
        kept: &mut KeptBytes,
    ) {
        self.counters.datagrams.add(1);
        let Some(header) = Header::read(bytes) else {
            self.counters.malformed_datagrams.add(1);
            return;
        };
        if let Some(slot) = self.slot_of_token(&header.session) {
            self.on_token(slot, header, bytes, (from, arrival), now, kept);
        } else if header.session.is_blank() && header.sequence == 0 {
            self.on_own_block(&header, bytes, from, now);
        } else if let Some(slot) = self.slot_of_name(&header.session) {
            self.on_name(slot, &header, bytes, from);
        } else {
            self.counters.unknown_session.add(1);
        }
    }

    /// Slot whose latest binding, live or dead, has this token.
    #[inline(always)]
    fn slot_of_token(&mut self, token: &Token) -> Option<SessionSlot> {
        let slot = token_slot(token)?;
        if slot.0 as usize >= self.sessions.len() {
            return None;
        }
        self.refresh(slot);
        let binding = &self.sessions[slot.0 as usize].binding;
        (binding.generation != 0 && same_token(&binding.token, token)).then_some(slot)
    }

    /// Slot that has this downstream name.
    #[inline(never)]
    fn slot_of_name(&mut self, name: &SessionName) -> Option<SessionSlot> {
        self.learn_users();
        let at = self.names.binary_search_by(|(known, _)| known.cmp(name)).ok()?;
        Some(self.names[at].1)
    }

    /// Takes over the sessions that acts have added since the last call.
    fn learn_users(&mut self) {
        for slot in self.users..self.board.users().min(self.sessions.len()) {
            self.refresh(SessionSlot(slot as u16));
            self.users = slot + 1;
        }
    }

    /// Takes over a binding or a grant that changed on the board.
    #[inline]
    fn refresh(&mut self, slot: SessionSlot) {
        if self.board.version(slot) != self.sessions[slot.0 as usize].version {
            self.take_change(slot);
        }
    }

    #[cold]
    #[inline(never)]
    fn take_change(&mut self, slot: SessionSlot) {
        let session = &mut self.sessions[slot.0 as usize];
        // The binding first: the grant is then at least as new.
        let (version, binding) = self.board.binding(slot);
        let rate = self.auth.credentials.of(slot).rate();
        self.overload.iter_mut().for_each(|overload| overload.learn(slot, self.board.shares()));
        if self.auth.follow(slot, self.board.grant(slot)) {
            let terms = self.auth.credentials.of(slot);
            if terms.rate() != rate {
                session.throttle = Throttle::new(terms.rate());
            }
            if let Err(at) = self.names.binary_search(&(terms.name, slot)) {
                self.names.insert(at, (terms.name, slot));
            }
        }
        let is_new = binding.generation != session.binding.generation;
        // An overlap may have begun between the two readings of the board. The next reading then corrects the key.
        if is_new || binding.has_old_key != session.binding.has_old_key {
            let key = self.auth.credentials.of(slot).key_of(binding.has_old_key);
            session.keys = (binding.flags & FLAG_PACKET_MAC != 0)
                .then(|| packet_keys(key, &binding.client_nonce, &binding.server_nonce));
        }
        if is_new {
            session.pending.restart(self.board.applied(slot));
        }
        // After a restart the key of a login that has ended is not known, if an act has replaced it. Its token gets only J.
        let has_ended = !(binding.bound || binding.served || binding.withdrawn);
        if has_ended && self.auth.credentials.of(slot).grant.key_number != 0 {
            session.keys = None;
        }
        session.binding = binding;
        session.version = version;
    }

    /// Address and MAC of a session's datagram; the datagram without its tag.
    #[inline(always)]
    fn admit<'a>(
        &mut self,
        slot: SessionSlot,
        bytes: &'a [u8],
        from: SocketAddrV4,
    ) -> Option<&'a [u8]> {
        let session = &self.sessions[slot.0 as usize];
        if session.binding.address != from && !planted::is(Bug::SpoofedSource) {
            self.counters.wrong_address.add(1);
            return None;
        }
        let Some(keys) = &session.keys else { return Some(bytes) };
        self.open(keys, bytes)
    }

    /// The datagram without its tag, if that is right.
    #[inline(never)]
    fn open<'a>(&self, keys: &PacketKeys, bytes: &'a [u8]) -> Option<&'a [u8]> {
        if bytes.len() > mold::PAYLOAD_BYTES_MAX + PACKET_TAG_BYTES {
            self.counters.malformed_datagrams.add(1);
            return None;
        }
        let opened = open_packet(&keys.client, bytes);
        if opened.is_none() {
            self.counters.bad_mac.add(1);
        }
        opened
    }

    #[inline(always)]
    fn on_token(
        &mut self,
        slot: SessionSlot,
        header: Header,
        bytes: &[u8],
        (from, arrival): (SocketAddrV4, Arrival),
        now: Nanos,
        kept: &mut KeptBytes,
    ) {
        let Some(bytes) = self.admit(slot, bytes, from) else { return };
        let session = &mut self.sessions[slot.0 as usize];
        if !session.binding.bound {
            self.counters.dead_tokens.add(1);
            // After the end of the day egress goes on saying 0xFFFF: no J may come before it.
            let told = session.binding.served;
            if !told && now.since(session.dead_told) >= DEAD_TOKEN_NS {
                session.dead_told = now;
                let nonce = session.binding.client_nonce;
                self.refuse(from, RefusedCode::NoSession, nonce);
            }
            return;
        }
        self.board.hear(slot, now);
        match mold::parse_behind(&header, bytes) {
            Err(_) | Ok(Packet::Request) => self.counters.malformed_datagrams.add(1),
            Ok(Packet::Messages(_)) if header.sequence == 0 => self.counters.zero_sequence.add(1),
            Ok(Packet::Messages(_) | Packet::Heartbeat | Packet::EndOfSession) => {
                let received = self.arrivals.receipt(arrival, now).unwrap_or_else(|| {
                    self.counters.without_arrival.add(1);
                    now
                });
                // At once, where its session's numbers stand in order.
                let session = &self.sessions[slot.0 as usize];
                let through = session.pending.through().max(self.board.applied(slot));
                let mut datagram = Datagram { slot, header, bytes, received, taken: 0 };
                if !self.burst.full
                    && session.last_kept == NO_PREVIOUS
                    && header.sequence <= through.saturating_add(1)
                {
                    match self.sequence(datagram, now) {
                        Turn::Done => return,
                        Turn::NoRoom(taken) => datagram.taken = taken,
                    }
                    self.burst.full = true;
                }
                self.keep(datagram, kept);
            }
        }
    }

    /// A replay request comes under the downstream name, from the bound address only, also after the
    /// end of the day. It does not count as a sign of life: the name is no secret.
    fn on_name(&mut self, slot: SessionSlot, header: &Header, bytes: &[u8], from: SocketAddrV4) {
        self.refresh(slot);
        let binding = &self.sessions[slot.0 as usize].binding;
        if !binding.bound && !binding.served {
            self.counters.unknown_session.add(1);
            return;
        }
        let Some(bytes) = self.admit(slot, bytes, from) else { return };
        match mold::parse_behind(header, bytes) {
            Ok(Packet::Request) => {
                self.counters.replay_requests.add(1);
                self.ask(Ask::Replay(ReplayAsk {
                    session: slot,
                    generation: self.sessions[slot.0 as usize].binding.generation,
                    from: header.sequence,
                    count: header.count,
                    bytes_max: 0,
                }));
            }
            _ => self.counters.malformed_datagrams.add(1),
        }
    }

    #[inline]
    fn ask(&mut self, ask: Ask) {
        if !asks::push(&mut self.asks, ask) {
            self.limits.count(Limit::AskRingSlots);
            self.counters.asks_lost.add(1);
        }
    }
}

#[cfg(test)]
mod tests;
