//! The thread of one firm's order-entry session: sends what handlers ask for, and learns what became of it.
//!
//! It logs in first, which makes everything invalid that an earlier process sent and the exchange has not got yet.
//! Once the records are read up to that login, they say which orders exist, and the desk opens. A message is
//! concluded when the records hold everything through its number, or when the library says that the exchange will
//! never apply it.

mod cancels;
mod held;
mod setup;
mod standby;
mod timers;

use super::deadlines::Deadlines;
use super::desk::{ASKS_MAX, Ask, Desk, Login, Request, Way, is_blocked};
use crate::live::follow::Live;
use crate::live::node::{self, Turn};
use crate::live::records::Records;
use crate::live::upstream::{Admission, Rate, Upstream};
use cancels::{Done, Sweep};
use rialto_base::clock::Clock;
use rialto_base::types::*;
use rialto_base::wire::session::RefusedCode;
use rialto_client::Event;
use rialto_client::broker::{Gone, Settled, SettledBy, State, refusal_text};
use rialto_net::Port;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::Duration;

/// Pause between two looks at the network while an answer is due: the longest that the library allows for its repeats.
const POLL: Duration = Duration::from_millis(1);
/// The same while only heartbeats are due, one a second. A request ends the pause.
const IDLE: Duration = Duration::from_millis(20);
/// How long the records may need to show the end of the day that the library has told.
const END_READ_NS: u64 = 5_000_000_000;
/// Before a session that another program took over is tried again.
const TAKEN_OVER_NS: u64 = 10_000_000_000;
/// How long the host that was active before may still log in.
const OVERLAP_NS: u64 = node::STALE_NS;

/// What a message was for.
enum Message {
    Order(ClOrdId),
    /// Number of the sweep, and what to send again if the message was lost.
    Cancel(u64, (Urn, Quantity)),
    /// The mass cancel or the switch of order entry of the sweep of this number. It is never sent again.
    Request(u64),
}

/// A message that was sent.
struct Sent {
    message: Message,
    /// The library knows that it was applied.
    applied: bool,
}

/// See the module's head.
pub struct Session<P> {
    desk: Arc<Desk>,
    live: Arc<Live>,
    asks: Receiver<Request>,
    upstream: Upstream<P>,
    admission: Admission,
    /// Session name of the last login.
    name: Option<SessionName>,
    /// `None` while this host is not active.
    active: Option<Turn>,
    active_since: Nanos,
    deadlines: Arc<Deadlines>,
    timers: timers::Timers,
    /// Accounts of the firm that are watched.
    accounts: Vec<AccountName>,
    /// Requests that wait for the rate or the allowance, the oldest first. None of them is a cancel.
    held: VecDeque<Request>,
    /// A mass cancel or the end of order entry, which waits for twice the rate. No later request may pass it.
    barrier: Option<Request>,
    /// By client sequence.
    sent: BTreeMap<u64, Sent>,
    /// What the library lost sight of: known once the desk is open again, or the day's records are complete.
    unknown: Vec<Message>,
    /// The day has changed and the next login is not there yet.
    new_day: bool,
    /// When the library told the end of the day of `name`.
    ended: Option<Nanos>,
    sweeps: BTreeMap<u64, Sweep>,
    sweeps_begun: u64,
    /// Mass cancels of accounts that have one running.
    later: Vec<Request>,
    looked: Nanos,
    /// Deadlines that the exchange refused wait until then.
    again: Nanos,
    /// Threads that write down that an account's deadline was carried out.
    writing: BTreeMap<AccountName, JoinHandle<()>>,
    /// When to log in again after another program did, and whether only if that one has left.
    back: Option<(Nanos, bool)>,
    /// Why the last login was refused, as it was told.
    told: Option<&'static str>,
    /// Key and rate of the configuration; `None` until the desk has handed them over.
    configured: Option<([u8; 32], Option<Rate>)>,
    /// When the roster was looked at.
    followed: Nanos,
    /// The firm was blocked then.
    is_blocked: bool,
}

impl<P: Port> Session<P> {
    /// `accounts`: those of the firm that are watched.
    pub fn new(
        (desk, asks): (Arc<Desk>, Receiver<Request>),
        live: Arc<Live>,
        upstream: Upstream<P>,
        deadlines: Arc<Deadlines>,
        accounts: Vec<AccountName>,
    ) -> Session<P> {
        Session {
            desk,
            live,
            asks,
            upstream,
            admission: Admission::default(),
            name: None,
            active: None,
            active_since: Nanos(0),
            deadlines,
            timers: timers::Timers::default(),
            accounts,
            held: VecDeque::new(),
            barrier: None,
            sent: BTreeMap::new(),
            unknown: Vec::new(),
            new_day: false,
            ended: None,
            sweeps: BTreeMap::new(),
            sweeps_begun: 0,
            later: Vec::new(),
            looked: Nanos(0),
            again: Nanos(0),
            writing: BTreeMap::new(),
            back: None,
            told: None,
            configured: None,
            followed: Nanos(0),
            is_blocked: false,
        }
    }

    /// Runs until `stop` is set, or the desk is retired. Orders stay in the market, and the session stays logged in until its dead time.
    pub fn run(mut self, stop: &AtomicBool) {
        let mut idle = false;
        while !stop.load(Ordering::Acquire) && !self.desk.state().is_retired {
            if self.may_receive() {
                match self.asks.recv_timeout(if idle { self.pause() } else { Duration::ZERO }) {
                    Ok(request) => self.offer(request),
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => break,
                }
                for _ in 0..ASKS_MAX {
                    let Some(Ok(request)) = self.may_receive().then(|| self.asks.try_recv()) else {
                        break;
                    };
                    self.offer(request);
                }
            } else if idle {
                std::thread::sleep(POLL);
            }
            idle = !self.turn();
        }
        self.close();
        for thread in self.writing.into_values() {
            // A panic was told when it happened.
            let _ = thread.join();
        }
    }

    /// How long to wait for a request when there was nothing to do.
    fn pause(&self) -> Duration {
        // After a start, reading the day can take minutes.
        let awaits_day = self.upstream.state() == State::Bound && self.live.read(|_| ()).is_none();
        let is_opening = self.active.is_some()
            && !awaits_day
            && self.upstream.state() != State::Stopped
            && !self.desk.state().open
            && !self.is_between_days(self.upstream.clock().now());
        if self.waits_for_unblock() || self.desk.state().is_unauthorised {
            return IDLE;
        }
        let is_busy = self.barrier.is_some()
            || !self.sent.is_empty()
            || !self.sweeps.is_empty()
            || !self.held.is_empty();
        if is_opening || is_busy { POLL } else { IDLE }
    }

    /// True from the end of a day until the records show the next one. The exchange would refuse a login, and warn its
    /// operator.
    fn is_between_days(&self, now: Nanos) -> bool {
        let has_just_ended = self.ended.is_some_and(|ended| now.since(ended) < END_READ_NS);
        let is_over = |records: &Records| {
            let name = || Some(records.genesis().downstream_name_of(self.desk.user));
            records.is_over() || has_just_ended && name() == self.name
        };
        self.upstream.state() != State::Bound && self.live.read(is_over) == Some(true)
    }

    /// Everything but new requests; false when there was nothing to do.
    fn turn(&mut self) -> bool {
        let now = self.upstream.clock().now();
        self.follow_setup(now);
        if !self.follow_node(now) {
            self.send_due();
            self.conclude();
            return false;
        }
        let mut events = Vec::new();
        let work = match self.is_between_days(now) || self.waits_for_unblock() {
            true => 0,
            false => self.upstream.poll(|event| events.push(event)),
        };
        for event in events {
            self.on_event(event, now);
        }
        self.conclude();
        self.note_timers(now);
        self.look_at_deadlines(now);
        self.begin_later();
        self.send_due();
        if let Some((_, gives_way)) = self.back.take_if(|(back, _)| *back <= now) {
            if gives_way {
                self.upstream.give_way();
            }
            self.upstream.login();
        }
        work > 0
    }

    /// Gives the library a request.
    fn take(&mut self, request: Request) {
        let (account, id) = (request.account, request.id);
        let (letter, waited_ns) = (request.ask.letter(), held::waited_ns(&request));
        let sent = match request.ask {
            Ask::Enter(order) => self.upstream.send(&order, waited_ns),
            Ask::Replace(replace) => self.upstream.send(replace, waited_ns),
            Ask::Cancel(urn, total, done) => {
                return self.begin_sweep(vec![(urn, total)], Done::One(done));
            }
            Ask::Release => return,
            // Each looks at all open orders: who asks again and again must not keep the thread from others.
            Ask::CancelAll(..) if self.cancels_all(account) => return self.later.push(request),
            Ask::CancelAll(filter, done) => {
                return self.cancel_all(account, filter, Done::All(account, done));
            }
            Ask::Switch(enable, done) => return self.switch_entry(account, enable, done),
        };
        // Not logged in any more, or the day's references are used up: it never left.
        let Ok(sent) = sent else { return self.never(Message::Order(id)) };
        self.admission.spend(letter);
        if let Some(under_way) = self.desk.state().under_way.get_mut(&id) {
            under_way.way = Way::Sent(sent.urn);
            self.sent.insert(sent.sequence, Sent { message: Message::Order(id), applied: false });
        }
    }

    fn on_event(&mut self, event: Event, now: Nanos) {
        match event {
            Event::LoggedIn(login) => {
                tracing::info!("session {}: logged in", self.desk.user);
                self.live.node.note_login(true);
                (self.told, self.new_day, self.name) = (None, false, Some(login.name));
                self.ended = None;
                let mut state = self.desk.state();
                let (name, generation) = (login.name, login.generation);
                state.login = Some(Login { name, generation });
                (state.open, state.applied, state.is_unauthorised) = (false, login.applied, false);
            }
            Event::NewSession { .. } => {
                // References begin anew: a cancel of yesterday's must not meet an order of today.
                self.new_day = true;
                self.sweeps.clear();
                self.later.clear();
                self.desk.state().begin_day();
                let old = std::mem::take(&mut self.sent);
                let (settled, open) = old.into_iter().partition(|(_, sent)| sent.applied);
                self.sent = open;
                BTreeMap::into_values(settled).for_each(|sent| self.lost(sent.message));
                let unknown = std::mem::take(&mut self.unknown);
                unknown.into_iter().for_each(|message| self.lost(message));
            }
            Event::Settled(settled) => self.settled(settled),
            Event::LoginRefused(why) => {
                self.desk.state().is_unauthorised = why == RefusedCode::NotAuthorised;
                if why == RefusedCode::NotAuthorised {
                    self.live.node.note_login(false);
                }
                let why = refusal_text(why);
                if self.told.replace(why) != Some(why) {
                    tracing::warn!("session {}: login refused: {why}", self.desk.user);
                }
            }
            Event::Disconnected(gone) => {
                self.close();
                if gone == Gone::Displaced {
                    self.displaced(now);
                }
            }
            Event::EndOfDay | Event::LoggedOff => {
                self.ended = (event == Event::EndOfDay).then_some(now);
                self.close();
                self.upstream.login();
            }
            _ => {}
        }
    }

    fn displaced(&mut self, now: Nanos) {
        let user = self.desk.user;
        self.back = Some((now.plus(TAKEN_OVER_NS), true));
        if self.live.node.is_cluster() {
            // A late login of the host before, which will not try again.
            if now.since(self.active_since) < 2 * OVERLAP_NS {
                self.back = Some((now.plus(OVERLAP_NS), false));
            }
            tracing::warn!(
                "session {user}: another host or program logged in as this user. That is normal when the leader \
                 changes. Otherwise compare serve.active of all hosts"
            );
        } else {
            tracing::error!(
                "session {user}: another program logged in as this user, so no orders are taken here. Give \
                 that program another user, or end it"
            );
        }
    }

    fn close(&mut self) {
        self.drop_held();
        let mut state = self.desk.state();
        (state.login, state.open) = (None, false);
    }

    fn settled(&mut self, settled: Settled) {
        let Some(sent) = self.sent.get_mut(&settled.sequence) else { return };
        match settled.by {
            SettledBy::Report | SettledBy::Applied => sent.applied = true,
            SettledBy::NotApplied | SettledBy::Withdrawn => {
                if let Some(sent) = self.sent.remove(&settled.sequence) {
                    self.never(sent.message);
                }
            }
            SettledBy::Unknown => {
                let message = self.sent.remove(&settled.sequence).map(|sent| sent.message);
                match message {
                    Some(message) if self.new_day => self.lost(message),
                    Some(message) => self.unknown.push(message),
                    None => {}
                }
            }
        }
    }

    /// Its day has ended, and the records are those of another one.
    fn lost(&mut self, message: Message) {
        if let Message::Order(id) = message
            && let Some(under_way) = self.desk.state().under_way.get_mut(&id)
        {
            under_way.way = Way::Lost;
        }
    }

    /// The exchange has not applied it and never will.
    fn never(&mut self, message: Message) {
        match message {
            Message::Order(id) => {
                self.desk.state().give_up(id, None);
                self.desk.tell();
            }
            Message::Cancel(sweep, cancel) => {
                if let Some(sweep) = self.sweeps.get_mut(&sweep) {
                    sweep.under_way -= 1;
                    sweep.left.push(cancel);
                }
            }
            Message::Request(sweep) => self.concluded(sweep),
        }
    }

    /// The records have all that was applied before the login, or in a day that is `over`: also each order that the
    /// broker lost sight of, if it arrived. Cancels leave no such trace. While the day runs they are sent again, which
    /// changes nothing if they had arrived. Runs under the desk's lock.
    fn conclude_unknown(&mut self, over: bool) -> Vec<Message> {
        let is_sent_again = |message: &Message| !over && matches!(message, Message::Cancel(..));
        let unknown = std::mem::take(&mut self.unknown);
        let (again, concluded): (Vec<Message>, Vec<Message>) =
            unknown.into_iter().partition(is_sent_again);
        again.into_iter().for_each(|cancel| self.never(cancel));
        concluded
    }

    /// Concludes what the records have, and opens the desk when they have been read up to the login.
    fn conclude(&mut self) {
        let desk = self.desk.clone();
        let mut state = desk.state();
        if self.sent.is_empty() && self.unknown.is_empty() && state.open {
            return;
        }
        let user = self.desk.user;
        let seen = self.live.read(|records| {
            let accounts = &records.accounts;
            let slot = accounts.session_slot(user)?;
            let same = Some(records.genesis().downstream_name_of(user)) == self.name;
            let service = accounts.service(slot).filter(|_| same)?;
            Some((
                service,
                state.is_whole(records, user),
                records.is_over(),
                is_blocked(records, user),
            ))
        });
        let Some((service, whole, over, blocked)) = seen.flatten() else { return };
        let ours = state.login.is_some_and(|login| login.generation == service.generation);
        let mut concluded = Vec::new();
        while let Some(first) = self.sent.first_entry()
            && *first.key() <= service.applied
            && (ours || first.get().applied)
        {
            state.applied = state.applied.max(*first.key());
            concluded.push(first.remove().message);
        }
        // The block has ended the login, and the records have all that was applied before it.
        let is_cut_off = blocked && state.login.is_none();
        if is_cut_off {
            self.unknown
                .extend(std::mem::take(&mut self.sent).into_values().map(|sent| sent.message));
        }
        if whole || over || is_cut_off {
            concluded.extend(self.conclude_unknown(over));
        }
        if whole && !state.open {
            self.adopt_timers(self.upstream.clock().now(), true);
            // First of all: what passed while nobody was here.
            let passed = |account: &&AccountName| self.deadlines.passed(**account).is_some();
            state.closing.extend(self.accounts.iter().filter(passed));
            state.open = true;
            self.looked = Nanos(0);
        }
        for message in &concluded {
            if let Message::Order(id) = message {
                state.under_way.remove(id);
            }
        }
        drop(state);
        for message in &concluded {
            if let Message::Cancel(sweep, _) | Message::Request(sweep) = message {
                self.concluded(*sweep);
            }
        }
        if !concluded.is_empty() {
            self.desk.tell();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::tests::Day;
    use crate::live::upstream;
    use rialto_exchange::command::Command;
    use rialto_net::MemoryNetwork;
    use std::net::{Ipv4Addr, SocketAddrV4};
    use std::path::Path;
    use tokio::sync::oneshot;

    /// A session, and the port of its gateway.
    fn session(
        live: Arc<Live>,
        user: User,
        dir: &Path,
    ) -> (Session<impl Port + use<>>, impl Port + use<>) {
        let (desk, asks) = Desk::new(user, live.clone());
        let address = |port| SocketAddrV4::new(Ipv4Addr::LOCALHOST, port);
        let network = MemoryNetwork::new();
        let [gateway, port] = [1, 2].map(|port| network.bind(address(port)).unwrap());
        let config = upstream::config(user, [1; 32], &[address(1)]);
        let link = Upstream::new(rialto_client::Session::new(config, port).unwrap());
        let deadlines = Arc::new(Deadlines::open(dir).unwrap());
        (Session::new((Arc::new(desk), asks), live, link, deadlines, Vec::new()), gateway)
    }

    #[test]
    fn nobody_logs_in_between_two_days() {
        let mut day = Day::new(1);
        let genesis = day.exchange.genesis().clone();
        let records = |day: &Day| {
            let mut records = Records::new("2026-03-06", genesis.clone(), &BTreeMap::new());
            day.log.iter().for_each(|(seq, time, event)| records.apply(*seq, *time, event));
            records
        };
        let (live, dir) = (Arc::new(Live::default()), tempfile::tempdir().unwrap());
        let (mut session, mut gateway) =
            session(live.clone(), genesis.sessions[0].user, dir.path());

        // The library knows of the end before the records do.
        live.set(records(&day));
        session.name = genesis.downstream_name(SessionSlot(0));
        session.on_event(Event::EndOfDay, Nanos(1));
        assert!(session.is_between_days(Nanos(2)));
        assert!(!session.is_between_days(Nanos(1 + END_READ_NS)), "the day may go on after all");
        day.apply(&Command::EndOfDay);
        live.set(records(&day));
        session.turn();
        assert_eq!((gateway.receive(|_, _| {}), session.pause()), (0, IDLE));

        live.set(records(&Day::new(1)));
        session.turn();
        assert_eq!((gateway.receive(|_, _| {}), session.pause()), (1, POLL), "a login");
    }

    #[test]
    fn a_cancel_that_may_never_have_arrived_is_sent_again() {
        let dir = tempfile::tempdir().unwrap();
        let (mut session, _gateway) =
            session(Arc::default(), User::new("ALFA").unwrap(), dir.path());
        let cancel = (Urn(7), Quantity(0));
        let (done, mut concluded) = oneshot::channel();
        session.begin_sweep(vec![cancel], Done::One(done));
        for over in [false, true] {
            let sweep = session.sweeps.get_mut(&1).unwrap();
            assert_eq!((sweep.left.pop(), sweep.under_way), (Some(cancel), 0));
            sweep.under_way = 1;
            let message = Message::Cancel(1, cancel);
            session.sent.insert(1, Sent { message, applied: false });
            session.settled(Settled {
                sequence: 1,
                urn: Urn(0),
                kind: b'X',
                first_sent: Nanos(0),
                at: Nanos(0),
                transmissions: 1,
                by: SettledBy::Unknown,
            });
            // When the day is over, the records say all that there is to know.
            assert_eq!(session.conclude_unknown(over).len(), usize::from(over));
            session.send_due();
            assert!(concluded.try_recv().is_err(), "nobody is told that it had its answer");
        }
    }
}
