//! Egress: committed events in, datagrams out.
//!
//! Follows the event log; keeps each session's place (binding, numbers, recent reports), sends live
//! reports, A, J 'B', heartbeats, K, the end of a session, and recent reports again. It is the only
//! writer of the [`SessionBoard`]. Order in a poll: reports, heartbeat, W, K, end; then replays. Must
//! not know how an event came about, and counts nothing itself: all numbers are the exchange's.

mod acts;
mod allowances;
mod deadlines;
mod outflow;
mod replays;
mod standby;
mod table;

use super::GatewayConfig;
use super::asks::{self, Ask};
use super::packets;
use crate::board::SessionBoard;
use crate::feed_wait::{Clearance, FeedWait, Mark};
use crate::publisher::Released;
use outflow::{Outflow, SESSION_DATAGRAMS};
use rialto_base::agent::Agent;
use rialto_base::clock::Clock;
use rialto_base::counters::{Distribution, ReceiptBoard, counters};
use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::planted::{self, Bug};
use rialto_base::ring::{Consumer, Producer};
use rialto_base::types::*;
use rialto_base::wire::mold::{END_OF_SESSION, HEARTBEAT};
use rialto_base::wire::session::RefusedCode;
use rialto_exchange::event::{EndedBy, Event, EventBody};
use rialto_net::Port;
use rialto_store::{ReadError, Reader};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use table::Table;

counters! {
    /// What egress did.
    pub struct EgressCounters("gateway_egress") {
        events: "events read from the event log",
        reports: "reports sent live",
        report_packets: "datagrams with live reports",
        heartbeats: "heartbeats sent",
        applied_sent: "K sent",
        allowances_sent: "W sent",
        accepted_sent: "A sent",
        displaced: "J 'B' sent to an address that another login displaced",
        expelled: "J sent to a client whose login an act has ended",
        ends: "datagrams with count 0xFFFF sent",
        replayed_reports: "reports sent again from memory",
        replay_packets: "datagrams of replays from memory",
        replay_refused: "replay requests beyond what exists, the rate or 16 waiting, or of another login",
        replay_handed_on: "replay requests for older reports, handed to the replayer",
        replay_lost: "replay requests that found the resender's ring full",
        undecodable: "event records that are none of ours, passed over",
        ahead_of_feed: "reports that were sent while the feed stood still before their events",
        datagrams_dropped: "datagrams that the host did not take",
    }
}

/// The ends of a session that its client cannot foresee.
const BY_ACTS: [u8; 3] = [EndedBy::Operator as u8, EndedBy::Block as u8, EndedBy::NewKey as u8];

/// After a recovery, egress is silent for at most so long while it waits for the feed: a fifth of the shortest dead time.
const SILENCE_NS_MAX: u64 = 200_000_000;

/// Egress of one gateway address. See the module's head.
pub struct Egress<P: Port, C: Clock> {
    port: P,
    clock: C,
    events: Reader,
    batch: Bound,
    /// Requests of ingress, sessions with a deadline, and packets of replays in one cycle.
    asks_max: Bound,
    timed_max: Bound,
    replay_packets: Bound,
    limits: Limits,
    outflow: Outflow,
    /// Last event read.
    read: Seq,
    /// The same at the end of the last duty cycle, for the timer.
    progress: Arc<AtomicU64>,
    /// The publisher's mark: the last event that may be read.
    published: Arc<AtomicU64>,
    /// Shows that the feed moves while `published` does not.
    released: Released,
    feed_wait: FeedWait,
    /// A recovery has read beyond the mark. Heartbeats, K and replays would tell of those events.
    is_beyond_mark: bool,
    /// When that recovery was.
    recovered: Nanos,
    asks: Consumer,
    replays: Producer,
    table: Table,
    counters: Arc<EgressCounters>,
    latency: Arc<Distribution>,
    receipts: Arc<ReceiptBoard>,
}

/// What egress is wired to.
pub struct EgressLinks {
    /// Reader of the event log, at its first record.
    pub events: Reader,
    /// Asks of ingress.
    pub asks: Consumer,
    /// Requests for old reports, to the resender.
    pub replays: Producer,
    /// Written by egress alone.
    pub board: Arc<SessionBoard>,
    /// Times of receipt, from the inbound sequencer.
    pub receipts: Arc<ReceiptBoard>,
}

/// What a snapshot says of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ResumedSession {
    /// Client sequence applied through.
    pub applied: u64,
    /// Next report number.
    pub next_report: u64,
    /// Position of its last LoggedIn, 0 = none.
    pub login: u64,
    /// Position of the SessionEnded behind that, 0 = none.
    pub ended: u64,
}

impl<P: Port, C: Clock> Egress<P, C> {
    /// Egress that sends from `port` (a second handle on ingress' socket). Call [`Egress::recover`]
    /// before the first duty cycle.
    pub fn new(config: &GatewayConfig, port: P, clock: C, links: EgressLinks) -> Egress<P, C> {
        let EgressLinks { events, asks, replays, board, receipts } = links;
        let table = Table::new(config, board);
        Egress {
            port,
            clock,
            events,
            batch: config.limits.bound(Limit::EgressBatch),
            asks_max: config.limits.bound(Limit::EgressAsks),
            timed_max: config.limits.bound(Limit::EgressTimed),
            replay_packets: config.limits.bound(Limit::ReplayPackets),
            limits: config.limits.clone(),
            outflow: Outflow::new(),
            read: Seq(0),
            progress: Arc::default(),
            published: Arc::new(AtomicU64::new(u64::MAX)),
            released: Released::in_memory(),
            feed_wait: FeedWait::default(),
            is_beyond_mark: false,
            recovered: Nanos(0),
            asks,
            replays,
            table,
            counters: Arc::default(),
            latency: Distribution::new(),
            receipts,
        }
    }

    /// From now on no event is read, and so nothing of it told, before its public messages have left: `published` is
    /// the number of the last event of which they have.
    pub fn stay_behind(&mut self, published: Arc<AtomicU64>) {
        self.published = published;
    }

    /// `released` has the number of the last public message that has left. While it grows, the feed does not stand still, so
    /// the reports of a long command keep waiting.
    pub fn watch_feed(&mut self, released: Released) {
        self.released = released;
    }

    #[inline(always)]
    fn published(&self) -> Seq {
        // Acquire: the public messages were queued or sent before this number was stored.
        Seq(self.published.load(Ordering::Acquire))
    }

    fn mark(&self, event: Seq) -> Mark {
        Mark { event, message: self.released.get(), pulse: self.released.sending_at().0 }
    }

    /// The number of the last event that it had read at the end of its last duty cycle.
    pub fn progress(&self) -> Arc<AtomicU64> {
        self.progress.clone()
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<EgressCounters> {
        self.counters.clone()
    }

    /// Distribution of datagram arrived -> report handed to the socket, ns.
    pub fn latency(&self) -> Arc<Distribution> {
        self.latency.clone()
    }

    /// From a snapshot: the place of session `slot` is told by its numbers and by where its last login
    /// and end stand in the event log. Older reports than `from.next_report` are not in memory: the
    /// resender has them. Before [`Egress::recover`].
    pub fn resume(&mut self, slot: SessionSlot, from: &ResumedSession) -> Result<(), ReadError> {
        for position in [from.login, from.ended] {
            if position == 0 {
                continue;
            }
            self.events.seek(position);
            if let Some(record) = self.events.next()?
                && let Some(event) = Event::decode(record.kind, record.payload)
                && event.head.session == slot
            {
                let time = record.time;
                self.table.note(&event, time, None);
            }
        }
        if let Some(client) = self.table.clients.get_mut(slot.0 as usize) {
            client.applied = from.applied;
            client.next_report = from.next_report;
            client.remembered_from = from.next_report;
            self.table.board.advance(slot, from.applied, from.next_report);
        }
        Ok(())
    }

    /// From a snapshot, after every session's [`Egress::resume`]: [`Egress::recover`] reads behind
    /// event `seq` only, which ends at `position`. `day_ended`: the sessions were told so.
    pub fn resume_behind(&mut self, seq: Seq, position: u64, day_ended: bool) {
        self.events.seek_record(position, Seq(seq.0 + 1));
        self.read = seq;
        if day_ended {
            self.table.ending = true;
            self.table.board.end_day();
        }
    }

    /// Rebuilds every session's place from the event log up to its commit mark, sending nothing;
    /// then every bound client is due a heartbeat and K at `now`. Call after the engine's recovery.
    /// Returns the events read. Cost: the whole day's events.
    pub fn recover(&mut self, now: Nanos) -> Result<u64, ReadError> {
        let mut count = 0;
        loop {
            match self.follow_silently()? {
                0 => break,
                read => count += read as u64,
            }
        }
        for client in self.table.clients.iter_mut() {
            client.announce(now);
        }
        self.table.dirty.clear();
        self.table.urgent.clear();
        self.table.measured.clear();
        self.table.deadlines.note_all(now);
        (self.is_beyond_mark, self.recovered) = (true, now);
        self.feed_wait.reset();
        Ok(count)
    }

    /// Takes some events into the tables and sends nothing: a cycle of an egress that does not serve.
    pub fn follow_silently(&mut self) -> Result<usize, ReadError> {
        let mut done = 0;
        while !self.batch.is_reached(done)
            && let Some(record) = self.events.next()?
        {
            done += 1;
            self.read = record.seq;
            if self.table.note_ordinary(&record, None) {
                continue;
            }
            match Event::decode(record.kind, record.payload) {
                Some(event) => self.table.note(&event, record.time, None),
                None => self.counters.undecodable.add(1),
            }
        }
        self.counters.events.add(done as u64);
        Ok(done)
    }

    /// Takes some events whose public messages have left into the tables, and sends their reports.
    #[inline(always)]
    fn follow_published(&mut self, now: Nanos) -> usize {
        let published = self.published();
        if published <= self.read {
            return self.wait_for_feed(published, now);
        }
        self.feed_wait.reset();
        self.follow_events(published, now)
    }

    /// The next event is beyond the mark `published`. Reads on only when the wait has timed out.
    #[inline(never)]
    fn wait_for_feed(&mut self, published: Seq, now: Nanos) -> usize {
        let mark = self.mark(published);
        let clearance = self.feed_wait.clear(Seq(self.read.0 + 1), mark, now);
        if clearance == Clearance::Wait {
            return 0;
        }
        let before = self.counters.reports.get();
        let done = self.follow_events(Seq(u64::MAX), now);
        if clearance == Clearance::AheadOfFeed {
            self.counters.ahead_of_feed.add(self.counters.reports.get() - before);
        }
        done
    }

    /// After a recovery: true while the mark has not reached the last event that was read.
    #[cold]
    fn waits_for_mark(&mut self, now: Nanos) -> bool {
        let mark = self.mark(self.published());
        self.is_beyond_mark = self.feed_wait.clear(self.read, mark, now) == Clearance::Wait;
        self.is_beyond_mark
    }

    /// While a slow feed catches up with a recovery. Clients would take a long silence for an outage, and could not log in again.
    /// Heartbeats and K show them that they lack reports, but they get none yet.
    #[cold]
    fn keep_sessions_alive(&mut self, now: Nanos) -> usize {
        if now.since(self.recovered) < SILENCE_NS_MAX {
            return 0;
        }
        let done = self.take_asks(now) + self.send_due(now);
        self.port.flush();
        done
    }

    /// Takes some events up to `last` into the tables, and sends their reports. It takes no more than the port has room for.
    #[inline(never)]
    fn follow_events(&mut self, last: Seq, now: Nanos) -> usize {
        let mut done = 0;
        let mut room_up_to =
            self.read.0.saturating_add(self.outflow.room(&mut self.port, now) as u64);
        let mut last = last.min(Seq(room_up_to));
        while self.read < last && !self.batch.is_reached(done) {
            let record = match self.events.next() {
                Ok(Some(record)) => record,
                Ok(None) => break,
                Err(error) => unreadable(&error),
            };
            done += 1;
            self.read = record.seq;
            if !self.table.note_ordinary(&record, Some(now)) {
                let (event, time) = (Event::decode(record.kind, record.payload), record.time);
                self.follow_any(event.as_ref(), time, now);
                room_up_to = room_up_to.saturating_sub(SESSION_DATAGRAMS as u64 - 1);
                last = last.min(Seq(room_up_to));
            }
        }
        self.outflow.note(done);
        self.counters.events.add(done as u64);
        self.send_dirty(now);
        done
    }

    /// Takes any event, also one that changes a session; `None` = a record that is none of ours.
    #[cold]
    fn follow_any(&mut self, event: Option<&Event>, time: Nanos, now: Nanos) {
        let Some(event) = event else { return self.counters.undecodable.add(1) };
        // What a binding has still to get goes out before the binding changes.
        let changes = matches!(event.body, EventBody::LoggedIn(_) | EventBody::SessionEnded(_));
        if changes && !planted::is(Bug::HeldBack) {
            self.send_live(event.head.session, now);
        }
        let client = self.table.clients.get(event.head.session.0 as usize);
        let was_bound = client.is_some_and(|client| client.bound);
        self.table.note(event, time, Some(now));
        match event.body {
            EventBody::LoggedIn(_) => self.send_login(event.head.session, now),
            EventBody::SessionEnded(ended) if was_bound && BY_ACTS.contains(&ended.by) => {
                self.send_expulsion(event.head.session, now);
            }
            EventBody::SessionEnded(_) | EventBody::Applied(_) => {
                self.table.schedule(event.head.session, now)
            }
            _ => {}
        }
    }

    /// K with the final numbers, then J 'S'. If they are lost, ingress answers the client's next datagram with J 'S'.
    fn send_expulsion(&mut self, slot: SessionSlot, now: Nanos) {
        let (client, epoch) = (&mut self.table.clients[slot.0 as usize], self.table.epoch);
        // The client may log in again within the millisecond that the next K has to wait.
        client.applied_sent = now;
        packets::send_applied(&mut self.port, client, epoch);
        let code = RefusedCode::NoSession;
        packets::send_refused(&mut self.port, client.address, code, epoch, client.client_nonce);
        self.counters.applied_sent.add(1);
        self.counters.expelled.add(1);
    }

    /// A to the new address, J 'B' to the one it displaced. J 'A' to a login whose key was replaced on its way.
    fn send_login(&mut self, slot: SessionSlot, now: Nanos) {
        let epoch = self.table.epoch;
        let Some(client) = self.table.clients.get_mut(slot.0 as usize) else { return };
        if !client.bound {
            let code = RefusedCode::NotAuthorised;
            packets::send_refused(&mut self.port, client.address, code, epoch, client.client_nonce);
            return self.counters.expelled.add(1);
        }
        if let Some((address, nonce)) = client.displaced.take() {
            let code = RefusedCode::BoundElsewhere;
            packets::send_refused(&mut self.port, address, code, epoch, nonce);
            self.counters.displaced.add(1);
        }
        packets::send_accepted(&mut self.port, client, epoch);
        self.counters.accepted_sent.add(1);
        self.tell_allowance(slot, now);
        self.table.schedule(slot, now);
    }

    #[inline(always)]
    fn has_spare_room(&mut self, now: Nanos) -> bool {
        self.outflow.has_spare_room(&mut self.port, now)
    }

    #[inline(never)]
    fn take_asks(&mut self, now: Nanos) -> usize {
        let mut done = 0;
        while !self.asks_max.is_reached(done) && self.has_spare_room(now) {
            let Some(ask) = asks::pop(&mut self.asks) else { break };
            done += 1;
            match ask {
                Ask::Applied(slot) => {
                    if let Some(client) = self.table.clients.get_mut(slot.0 as usize)
                        && client.bound
                    {
                        client.want_applied(now);
                        self.table.schedule(slot, now);
                    }
                }
                Ask::Accepted(slot) => {
                    if let Some(client) = self.table.clients.get_mut(slot.0 as usize)
                        && client.bound
                    {
                        packets::send_accepted(&mut self.port, client, self.table.epoch);
                        self.counters.accepted_sent.add(1);
                    }
                }
                Ask::Replay(replay) => self.begin_replay(replay, now),
            }
        }
        done
    }

    /// Reports of one session that were not sent yet, to who is bound.
    #[inline(never)]
    fn send_live(&mut self, slot: SessionSlot, now: Nanos) {
        let Table { clients, memory, deadlines, .. } = &mut self.table;
        let Some(client) = clients.get_mut(slot.0 as usize) else { return };
        if !client.bound || client.next_live >= client.next_report {
            return;
        }
        while client.next_live < client.next_report {
            let (from, end) = (client.next_live, client.next_report);
            client.next_live =
                packets::send_reports(&mut self.port, client, memory, slot, from, end);
            self.counters.reports.add(client.next_live - from);
            self.counters.report_packets.add(1);
        }
        client.reports_sent(now);
        deadlines.note(slot.0 as usize, client.deadline());
    }

    #[inline(always)]
    fn send_dirty(&mut self, now: Nanos) {
        while let Some(slot) = self.table.dirty.pop_front() {
            self.table.clients[slot.0 as usize].dirty = false;
            self.send_live(slot, now);
        }
    }

    /// Heartbeat, K and end of the sessions whose time has come.
    #[inline(never)]
    fn send_due(&mut self, now: Nanos) -> usize {
        let mut sent = 0;
        while let Some(&slot) = self.table.urgent.front()
            && self.has_spare_room(now)
        {
            self.table.urgent.pop_front();
            self.table.clients[slot.0 as usize].urgent = false;
            sent += self.send_timed(slot.0 as usize, now);
        }
        if self.table.deadlines.is_scanning(now) {
            sent += self.scan(now);
        }
        sent
    }

    /// Serves sessions that are due, from where the last cycle stopped.
    #[inline]
    fn scan(&mut self, now: Nanos) -> usize {
        let (mut sent, mut served) = (0, 0);
        let most = self.timed_max.get() + self.table.clients.len() / 32;
        loop {
            let Table { clients, deadlines, .. } = &mut self.table;
            let Some(index) = deadlines.next_due(now, |at| clients[at].deadline()) else { break };
            if served == most {
                self.timed_max.count();
                deadlines.postpone(index);
                break;
            }
            if !self.has_spare_room(now) {
                self.table.deadlines.postpone(index);
                break;
            }
            served += 1;
            sent += self.send_timed(index, now);
        }
        sent
    }

    #[inline(never)]
    fn send_timed(&mut self, index: usize, now: Nanos) -> usize {
        let client = &mut self.table.clients[index];
        let due = client.take_due(now);
        if due.heartbeat {
            packets::send_head(&mut self.port, client, client.next_report, HEARTBEAT);
            self.counters.heartbeats.add(1);
        }
        if due.applied && self.table.times.is_some() {
            self.tell_allowance(SessionSlot(index as u16), now);
        }
        let client = &self.table.clients[index];
        if due.applied {
            packets::send_applied(&mut self.port, client, self.table.epoch);
            self.counters.applied_sent.add(1);
        }
        if due.end {
            packets::send_head(&mut self.port, client, client.end_number, END_OF_SESSION);
            self.counters.ends.add(1);
        }
        due.heartbeat as usize + due.applied as usize + due.end as usize
    }

    /// True if no event waits for room in the port.
    #[cold]
    fn has_read_all(&mut self) -> bool {
        self.read >= self.published() || self.events.is_caught_up()
    }

    #[inline(never)]
    fn measure(&mut self) {
        if self.table.measured.is_empty() {
            return;
        }
        let sent = self.clock.now();
        for &seq in &self.table.measured {
            if let Some(received) = self.receipts.received(seq) {
                self.latency.record(sent.since(received));
            }
        }
        self.table.measured.clear();
    }
}

impl<P: Port, C: Clock> Agent for Egress<P, C> {
    fn name(&self) -> &'static str {
        "gateway_egress"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.is_beyond_mark && self.waits_for_mark(now) {
            return self.keep_sessions_alive(now);
        }
        let read = if self.events.is_caught_up() { 0 } else { self.follow_published(now) };
        let mut done = read;
        if !self.asks.is_empty() {
            done += self.take_asks(now);
        }
        if !self.table.urgent.is_empty() || self.table.deadlines.is_scanning(now) {
            done += self.send_due(now);
        }
        if !self.table.replaying.is_empty() {
            done += self.replay(now);
        }
        // Also without work: what the host had no room for goes now.
        self.port.flush();
        self.progress.store(self.read.0, Ordering::Relaxed);
        if done > 0 {
            self.measure();
        }
        // The commit mark moves by whole commands: all that the end is was read.
        if self.table.ending && read == 0 && self.has_read_all() {
            self.table.end_told(now);
        }
        done
    }

    fn housekeeping(&mut self, _now: Nanos) {
        self.counters.datagrams_dropped.set(self.port.dropped());
    }

    fn is_held_up(&self) -> bool {
        self.outflow.is_held_up()
    }
}

/// Our own memory is damaged: a broker must not be told less than was done.
#[cold]
fn unreadable(error: &ReadError) -> ! {
    panic!("egress cannot read the event log: {error}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::{Rate, SessionConfig};
    use rialto_base::clock::ManualClock;
    use rialto_base::ring::ring;
    use rialto_base::wire::mold::Header;
    use rialto_exchange::event::{EventHead, LoggedIn, QueryResponse};
    use rialto_net::MemoryNetwork;
    use rialto_store::{Day, DaySpec, LogIndex, MemoryStorage};
    use std::net::{Ipv4Addr, SocketAddrV4};
    use std::path::Path;

    const NOW: Nanos = Nanos(1_735_810_200_000_000_000);
    const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_000);
    const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 1), 5_000);
    const SESSIONS: u16 = 3;

    fn name(slot: u16) -> SessionName {
        SessionName::new(&format!("DOWN{slot}")).unwrap()
    }

    fn config() -> GatewayConfig {
        let mut config = GatewayConfig::new(GATEWAY, [0x55; 32], Nanos(0));
        config.sessions.extend((0..SESSIONS).map(|slot| SessionConfig {
            user: User::new(&format!("FIRM{slot}")).unwrap(),
            name: name(slot),
            key: [1; 32],
            allow: Vec::new(),
            rate: Rate::default(),
            open: true,
            needs_mac: false,
        }));
        config
    }

    /// A login from [`CLIENT`].
    fn logged_in() -> EventBody {
        EventBody::LoggedIn(LoggedIn {
            generation: 1,
            flags: 0,
            version: 1,
            dead_time_ms: 5_000,
            token: Token::new("00abcdefgh").unwrap(),
            port: CLIENT.port(),
            ip: CLIENT.ip().octets(),
            client_nonce: [1; 16],
            server_nonce: [2; 16],
            next_report: 1,
            login_time: NOW,
            next_urn: 1,
            credentials: [0; 4],
        })
    }

    #[test]
    fn whose_message_came_first_is_answered_first() {
        let storage = Arc::new(MemoryStorage::new(7, Path::new("/memory")));
        let small = DaySpec::small(Path::new("/disk"));
        let spec = DaySpec { storage, hot: "/memory/hot".into(), ..small };
        let day = Day::open(&spec, NOW).unwrap();
        let log = day.log(LogIndex::Event);
        let recovered = log.recover().unwrap();
        let mut writer = log.writer(&recovered).unwrap();
        let mut append = |slot: u16, report: u64, body: EventBody| {
            let head = EventHead {
                command: Seq(1),
                session: SessionSlot(slot),
                echo: [0; 2],
                index: 0,
                report,
                feed: 0,
                applied: 0,
                previous: 0,
            };
            let event = Event { head, body };
            let fill = |out: &mut [u8]| event.encode(out);
            writer.append(event.body.kind(), 0, NOW, 1, event.size(), fill).unwrap();
            day.control().set_committed(LogIndex::Event, writer.mark());
        };

        let network = MemoryNetwork::new();
        let mut client = network.bind(CLIENT).unwrap();
        let links = EgressLinks {
            events: log.reader().unwrap(),
            asks: ring(4).1,
            replays: ring(4).0,
            board: SessionBoard::new(usize::from(SESSIONS)),
            receipts: ReceiptBoard::new(4),
        };
        let port = network.bind(GATEWAY).unwrap();
        let mut egress = Egress::new(&config(), port, ManualClock::new(NOW), links);
        (0..SESSIONS).for_each(|slot| append(slot, 0, logged_in()));
        egress.recover(NOW).unwrap();

        let answer = EventBody::QueryResponse(QueryResponse { next_urn: 1 });
        (0..SESSIONS).for_each(|slot| append(slot, 1, answer));
        egress.duty_cycle(NOW);
        let mut reports = Vec::new();
        client.receive(|bytes, _| {
            let header = Header::read(bytes).unwrap();
            // Neither K nor a heartbeat.
            if header.sequence > 0 && header.count > 0 {
                reports.push(header.session);
            }
        });
        assert_eq!(reports, [name(0), name(1), name(2)]);
    }
}
