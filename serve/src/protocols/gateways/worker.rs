//! A thread that follows the event log for some logins, and serves their clients in turns.
//!
//! Everything that touches one login is on this thread, so nothing is locked. It sleeps in the kernel until a client writes or
//! the exchange sends a report, unless it is told to spin. It never waits for one peer.

use super::connection::Connection;
use super::fix::Before;
use super::orders::Files;
use super::reports::Reports;
use super::seat::{Context, NEVER, Saved, Seat};
use super::venue::{Changes, Venue};
use super::{Arrival, Refusal, Shared, days};
use crate::config::Login;
use crate::disk::saved::{decode, encode};
use crate::live::driver::{Driver, Leave, Service};
use crate::live::events::Entry;
use mio::{Events, Poll, Token, Waker};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_exchange::event::EventBody;
use rialto_exchange::genesis::StoredGenesis;
use rialto_store::Bookmark;
use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

/// How long clients may still fetch a day's last reports when the next day has begun.
const LAST_REPORTS_NS: u64 = 5 * SECOND;
/// The token of a [`Handle`].
const ARRIVALS: Token = Token(usize::MAX);

/// Gives clients to a thread.
#[derive(Clone)]
pub struct Handle {
    arrivals: mpsc::Sender<Arrival>,
    waker: Arc<Waker>,
}

impl Handle {
    /// A thread that has ended closes the connection.
    pub fn send(&self, arrival: Arrival) {
        if self.arrivals.send(arrival).is_ok() {
            // The thread also looks every 50 ms.
            let _ = self.waker.wake();
        }
    }
}

/// Starts the thread `name` for `logins`. With `saves`, it keeps a state of that name for the next start. It ends soon after
/// [`Shared::stop`] is set.
pub fn start(
    name: &'static str,
    saves: bool,
    logins: Vec<Login>,
    shared: Arc<Shared>,
) -> io::Result<(Handle, JoinHandle<()>)> {
    let mut poll = Poll::new()?;
    let (sender, arrivals) = mpsc::channel();
    let handle = Handle { arrivals: sender, waker: Waker::new(poll.registry(), ARRIVALS)?.into() };
    let thread = std::thread::Builder::new().name(name.into()).spawn(move || {
        let mut trusts_state = saves;
        let mut run = || {
            let worker = Worker::new(logins.clone(), saves, shared.clone());
            let mut driver = Driver::new(name, worker, &shared.exchange_data, &shared.own_data);
            if std::mem::take(&mut trusts_state) {
                driver.resume();
            }
            if let Some(day) = days::first(&shared, &logins) {
                driver.begin_with(day);
            }
            serve(&mut driver, &mut poll, &arrivals)
        };
        loop {
            match catch_unwind(AssertUnwindSafe(&mut run)) {
                Ok(Ok(())) => break,
                Ok(Err(error)) => tracing::error!("{name}: {error}; reading the day again"),
                Err(_) => tracing::error!("{name}: stopped (error above); reading the day again"),
            }
            std::thread::sleep(Duration::from_secs(1));
        }
    })?;
    Ok((handle, thread))
}

/// Until the services stop. After an error all connections are closed, and the reports are made again.
fn serve(
    driver: &mut Driver<Worker>,
    poll: &mut Poll,
    arrivals: &mpsc::Receiver<Arrival>,
) -> io::Result<()> {
    let (clock, mut events) = (SystemClock::new(), Events::with_capacity(1_024));
    let shared = driver.service.shared.clone();
    while !shared.stop.load(Ordering::Acquire) {
        let has_events = driver.poll(clock.now());
        let (worker, now) = (&mut driver.service, clock.now());
        worker.fault.take().map_or(Ok(()), Err)?;
        arrivals.try_iter().for_each(|arrival| worker.arrive(arrival, now));
        let standby = worker.why_not_active();
        let has_more = worker.turn(&clock, poll, standby) || has_events;
        let mut pause = if has_more { Duration::ZERO } else { worker.pause() };
        if let Some(short) = driver.feed_pause().filter(|short| *short < pause) {
            // Nothing wakes the thread when the feed has left, and epoll sleeps for whole milliseconds.
            std::thread::sleep(short);
            pause = Duration::ZERO;
        }
        let worker = &mut driver.service;
        match poll.poll(&mut events, Some(pause)) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        for event in &events {
            let (token, index) = (event.token().0, event.token().0 / 2);
            if let Some(day) = worker.day.as_mut().filter(|day| index < day.seats.len()) {
                day.seats[index].wake(token, event.is_read_closed() || event.is_error());
                day.due[index] = Nanos(0);
            }
        }
    }
    driver.service.turn(&clock, poll, Some("the gateway stops"));
    driver.save_last();
    Ok(())
}

struct Day {
    venue: Venue,
    seats: Vec<Seat>,
    /// By seat: when it needs a turn. A list of its own, so that a look at all seats reads little memory.
    due: Vec<Nanos>,
    /// By session: the seats that get its events.
    routes: Vec<Vec<usize>>,
}

impl Day {
    /// Sessions are only ever added.
    fn route_new_sessions(&mut self) {
        let roster = &self.venue.roster;
        for session in &roster.sessions[self.routes.len()..] {
            let firm = roster.firms[usize::from(session.spec.firm)].name;
            let gets = |index: &usize| match &self.seats[*index].login {
                login if login.is_drop_copy => login.firm == firm,
                login => login.user == session.spec.user,
            };
            self.routes.push((0..self.seats.len()).filter(gets).collect());
        }
    }

    fn is_used(&self) -> bool {
        self.due.iter().any(|due| *due != NEVER)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.seats.iter_mut().map(|seat| seat.reports.flush()).fold(Ok(()), Result::and)
    }
}

/// The saved state: that of the venue, and of each login by its name.
type State<C> = (C, BTreeMap<String, Saved>);

struct Worker {
    logins: Vec<Login>,
    saves: bool,
    shared: Arc<Shared>,
    day: Option<Day>,
    /// The day before while its clients get their last reports, and since when.
    past: Option<(Day, Option<Nanos>)>,
    /// What the FIX logins take from the day that was left into the next one, by name.
    nights: BTreeMap<String, Before>,
    closing: Vec<Connection>,
    turned_at: Nanos,
    awake_since: Nanos,
    closed_at: Nanos,
    flushed_at: Nanos,
    cannot_write: bool,
    is_caught_up: bool,
    /// The log was read to its end since the last turn.
    has_read_all: bool,
    /// A report is missing.
    fault: Option<io::Error>,
}

impl Worker {
    fn new(logins: Vec<Login>, saves: bool, shared: Arc<Shared>) -> Worker {
        Worker {
            logins,
            saves,
            shared,
            day: None,
            past: None,
            nights: BTreeMap::new(),
            closing: Vec::new(),
            turned_at: Nanos(0),
            awake_since: Nanos(0),
            closed_at: Nanos(0),
            flushed_at: Nanos(0),
            cannot_write: false,
            is_caught_up: false,
            has_read_all: false,
            fault: None,
        }
    }

    fn arrive(&mut self, arrival: Arrival, now: Nanos) {
        let name = arrival.pass.login.name();
        let mut seats = self.day.iter_mut().flat_map(|day| day.seats.iter_mut().zip(&mut day.due));
        let (refused, why) = match seats.find(|(seat, _)| seat.login.name() == name) {
            Some((seat, due)) => {
                *due = now;
                (seat.arrive(arrival, now), "the user is logging in already")
            }
            None => (Some(arrival), "the exchange has no day yet"),
        };
        let refuse = |arrival: Arrival| arrival.refuse(&Refusal::unavailable(why), &self.shared);
        self.closing.extend(refused.map(refuse));
    }

    /// What clients are told while this host does not serve. Each node starts again for the next day, so no host leads for a moment.
    fn why_not_active(&self) -> Option<&'static str> {
        if self.shared.node.turn().is_some() {
            None
        } else if self.shared.node.follows() {
            Some("this host does not lead: use another one")
        } else if self.past.is_some() || self.day.as_ref().is_some_and(|day| day.venue.is_over) {
            Some("the trading day has ended: log on again for the next one")
        } else {
            Some("this host knows no leader now: try each host")
        }
    }

    /// Gives each seat a turn. With a `dismissal`, all clients have to go. True if there is more to do at once.
    fn turn(&mut self, clock: &SystemClock, poll: &Poll, dismissal: Option<&str>) -> bool {
        let (now, wall, mut has_more) = (clock.now(), clock.wall(), false);
        if now.since(std::mem::replace(&mut self.turned_at, now)) > SECOND / 2 {
            self.awake_since = now;
        }
        let has_read_all = std::mem::take(&mut self.has_read_all);
        let yesterday = self.past.as_ref().map(|(day, _)| day.due.clone()).unwrap_or_default();
        let date = |day: &Day| day.venue.number() / 32;
        let next_day =
            match self.day.as_ref().map(date) == self.past.as_ref().map(|(day, _)| date(day)) {
                true => "the trading day has begun again after a loss",
                false => "the next trading day has begun",
            };
        let past = self.past.as_mut().map(|(day, since)| (day, Some(*since.get_or_insert(now))));
        for (day, since) in self.day.iter_mut().map(|day| (day, None)).chain(past) {
            let mut context = Context {
                now,
                wall,
                awake_since: self.awake_since,
                venue: &day.venue,
                shared: &self.shared,
                registry: poll.registry(),
                is_caught_up: self.is_caught_up,
                has_read_all,
                dismissal,
                closing: &mut self.closing,
            };
            for (index, (seat, due)) in day.seats.iter_mut().zip(&mut day.due).enumerate() {
                if *due > now && dismissal.is_none() {
                    continue;
                }
                // FIX numbers continue from where the client of the day before leaves them.
                context.is_caught_up =
                    self.is_caught_up && yesterday.get(index).is_none_or(|due| *due == NEVER);
                let is_done = |since| seat.is_delivered() || now.since(since) > LAST_REPORTS_NS;
                context.dismissal = dismissal.or(since.is_some_and(is_done).then_some(next_day));
                *due = seat.turn(&mut context);
                has_more |= *due == now;
            }
        }
        self.past.take_if(|(day, _)| !day.is_used());
        if now.since(self.closed_at) >= MS || dismissal.is_some() {
            self.closed_at = now;
            self.closing.retain_mut(|connection| !connection.close(now));
        }
        if now.since(self.flushed_at) >= SECOND {
            self.flushed_at = now;
            self.flush();
            let mut seats = self.day.iter().flat_map(|day| &day.seats);
            if seats
                .any(|seat| matches!(&seat.reports, Reports::Fix(history) if history.is_damaged))
            {
                self.fault = Some(io::Error::other("the reports of an earlier day are damaged"));
            }
        }
        has_more
    }

    /// How long the thread may sleep. Nothing wakes it for the events of a drop copy.
    fn pause(&self) -> Duration {
        let spins =
            self.shared.spins && self.logins.first().is_some_and(|login| !login.is_drop_copy);
        Duration::from_millis(match &self.day {
            Some(day) if spins && day.is_used() && !day.venue.is_over => 0,
            _ if self.past.is_some() || !self.closing.is_empty() => 1,
            Some(day) if day.is_used() && !day.venue.is_over => 1,
            _ => 50,
        })
    }

    /// False if a file lacks something.
    fn flush(&mut self) -> bool {
        let written = self.day.as_mut().map_or(Ok(()), Day::flush);
        if let (Err(error), false) = (&written, self.cannot_write) {
            tracing::warn!("gateways: reports wait in memory: {error}");
        }
        self.cannot_write = written.is_err();
        written.is_ok()
    }

    fn open(
        &mut self,
        place: &Bookmark,
        genesis: &StoredGenesis,
        saved: Option<&[u8]>,
    ) -> Option<Day> {
        let (changes, mut states) = saved.map_or(Some(State::<Changes>::default()), decode)?;
        let venue = Venue::new(&place.day, genesis, changes)?;
        let today = days::directory(&self.shared, place);
        let before = days::keep_earlier(&self.shared, &place.day);
        let is_first = days::of_exchange(&self.shared).first() == Some(&place.day);
        let mut seats = Vec::new();
        for (index, login) in self.logins.iter().enumerate() {
            let name = login.name();
            let state = states.remove(&name).or(saved.is_none().then(Saved::default))?;
            let files = Files {
                today: today.join(&name),
                before: before.as_ref().map(|dir| dir.join(&name)),
            };
            let night = self.nights.get(&name).filter(|night| night.precedes(&venue));
            let night = night.cloned().unwrap_or_else(|| Before::unknown(is_first));
            seats.push(Seat::open(index, login.clone(), (files, night), state, &venue)?);
        }
        let due = vec![Nanos(0); seats.len()];
        let mut day = Day { venue, seats, due, routes: Vec::new() };
        day.route_new_sessions();
        Some(day)
    }
}

impl Service for Worker {
    /// So no order pays for that system call.
    const QUIET_NS: u64 = 20 * MS;

    fn begin_day(
        &mut self,
        place: &Bookmark,
        genesis: &StoredGenesis,
        saved: Option<&[u8]>,
    ) -> bool {
        (self.day, self.is_caught_up) = (self.open(place, genesis, saved), false);
        self.day.is_some()
    }

    fn command(&mut self, events: &[Entry]) {
        let Some(day) = self.day.as_mut().filter(|_| self.fault.is_none()) else { return };
        for (entry, event) in events.iter().filter_map(|entry| Some((entry, entry.event.as_ref()?)))
        {
            day.venue.take(entry.time, event);
            let session = match &event.body {
                EventBody::ClientId(m) => m.session,
                EventBody::KeyName(m) => m.session,
                _ => event.head.session,
            };
            day.route_new_sessions();
            for &index in day.routes.get(usize::from(session.0)).into_iter().flatten() {
                day.due[index] = Nanos(0);
                let taken = day.seats[index].take(session, entry, event, &day.venue);
                self.fault = self.fault.take().or(taken.err());
            }
        }
    }

    fn caught_up(&mut self, _is_whole: bool) {
        self.is_caught_up = true;
        self.has_read_all = true;
    }

    fn end_day(&mut self) {
        self.day.iter_mut().for_each(|day| day.venue.is_over = true);
        self.flush();
    }

    fn leave_day(&mut self, why: Leave) {
        self.end_day();
        // In any other case its reports may be wrong: its connections just close.
        if let Some(mut day) = self.day.take().filter(|_| why == Leave::NextDay) {
            let nights = day.seats.iter_mut().filter_map(|seat| match &mut seat.reports {
                Reports::Fix(history) => Some((seat.login.name(), history.night(&day.venue))),
                _ => None,
            });
            self.nights = nights.collect();
            self.past = Some((day, None));
        }
    }

    fn save(&mut self, _is_last: bool) -> Option<Vec<u8>> {
        let is_whole = self.saves && self.fault.is_none() && self.flush();
        let day = self.day.as_ref().filter(|_| is_whole)?;
        let states = day.seats.iter().map(|seat| (seat.login.name(), seat.saved()));
        let state: State<&Changes> = (&day.venue.changes, states.collect());
        Some(encode(&state))
    }
}
