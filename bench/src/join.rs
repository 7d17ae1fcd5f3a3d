//! `join`: how long a subscriber who joins late takes to have the exact books, alone and with others at once.
//!
//! Follows the feed of a running venue from message 1 as the reference. Then others join with a snapshot from
//! rialto-serve. A joiner is done when its snapshot is applied and no message is missing or waiting. Afterwards all
//! compute the digest of their books at one and the same message, while the venue trades on.

use crate::runner::Format::Time;
use crate::runner::{Record, joined, median};
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_client::subscriber::{
    BookMirror, FeedAddresses, FeedHandler, FeedListener, FeedOptions, SnapshotServer,
    SnapshotState,
};
use rialto_control::config::{Config, SnapshotsConfig};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How joining is measured.
#[derive(Args, Debug)]
#[command(after_help = "Example, in two terminals:
  rialto demo --serve --rate 43000
  rialto-bench join --config /tmp/rialto-demo-*/rialto.toml --after 20000000")]
pub struct JoinArgs {
    /// Configuration of the running venue; rialto-serve must run beside it
    #[arg(long, value_name = "FILE", default_value = "rialto.toml")]
    config: PathBuf,
    /// Join when the feed has this number of messages
    #[arg(long, value_name = "N", default_value_t = 0)]
    after: u64,
    /// Subscribers that join at once, after one that joins alone
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
    joiners: u32,
    /// Give up after this number of seconds
    #[arg(long, value_name = "N", default_value_t = 3_600)]
    seconds: u64,
}

/// Pause of a subscriber that has nothing to read: all share this host's processors.
const IDLE: Duration = Duration::from_micros(200);

/// What the subscribers of a measurement know of each other.
#[derive(Default)]
struct Meeting {
    /// All compute their digest before this message; 0 = not told yet.
    at: AtomicU64,
    /// The reference has all messages below this one.
    known: AtomicU64,
    /// The reference's digest at `at`.
    digest: Mutex<Option<u64>>,
    /// Joiners of this round that have the books of now.
    exact: AtomicU32,
    /// It is over, or somebody failed.
    stop: AtomicBool,
}

/// The books of one subscriber.
struct Follower<'a> {
    meeting: &'a Meeting,
    books: BookMirror,
    next: u64,
    digest: Option<u64>,
    fault: Option<String>,
}

impl<'a> Follower<'a> {
    fn new(meeting: &'a Meeting) -> Follower<'a> {
        Follower { meeting, books: BookMirror::default(), next: 0, digest: None, fault: None }
    }
}

impl FeedListener for Follower<'_> {
    fn on_session(&mut self, _: SessionName) {
        self.books.clear();
    }

    fn on_snapshot(&mut self, message: &[u8]) {
        if let Err(error) = self.books.load(message) {
            self.fault = Some(format!("the snapshot: {error}"));
        }
    }

    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        if let Err(error) = self.books.apply(payload, end_of_packet, &mut ()) {
            self.fault = Some(format!("message {sequence}: {error}"));
        }
        self.next = sequence + 1;
        if self.next == self.meeting.at.load(Ordering::Relaxed) {
            self.digest = Some(self.books.digest());
        }
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        self.fault = Some(format!("{count} messages from {from} on are lost"));
    }
}

/// What a joiner found.
struct Joined {
    exact_ns: u64,
    snapshot: u64,
    repaired: u64,
    orders: usize,
    digest: u64,
}

struct Place {
    addresses: FeedAddresses,
    server: SnapshotServer,
    rate: u64,
    clock: SystemClock,
    deadline: Nanos,
}

impl Place {
    fn of(args: &JoinArgs) -> Result<Place, String> {
        let config = Config::load(&args.config).map_err(|error| error.to_string())?;
        let text = std::fs::read_to_string(&args.config).map_err(|error| error.to_string())?;
        let snapshots = SnapshotsConfig::parse(&args.config, &text, &config.feed);
        let snapshots = snapshots.map_err(|error| error.to_string())?;
        let feed = &config.feed;
        let address = SocketAddr::V4(snapshots.server_address(feed));
        let server = match snapshots.users.first() {
            Some(user) => SnapshotServer::new(address).with_login(user.name, user.password),
            None => SnapshotServer::new(address),
        };
        let clock = SystemClock::new();
        let deadline = clock.now().plus(args.seconds.saturating_mul(SECOND));
        let addresses =
            FeedAddresses::new([feed.a, feed.b], feed.interface, vec![feed.repair_address()]);
        Ok(Place { addresses, server, rate: feed.repair_bytes_per_second, clock, deadline })
    }

    fn handler(&self) -> Result<FeedHandler<rialto_net::UdpPort>, String> {
        let joined = FeedHandler::join(&self.addresses, FeedOptions::default());
        let mut handler = joined.map_err(|error| error.to_string())?;
        handler.set_repair_rate(self.rate);
        Ok(handler)
    }

    /// Follows the feed from message 1 until it is told to stop.
    fn follow(&self, meeting: &Meeting) -> Result<(), String> {
        let (mut handler, mut follower) = (self.handler()?, Follower::new(meeting));
        while !meeting.stop.load(Ordering::Relaxed) {
            if handler.poll(self.clock.now(), &mut follower) == 0 {
                std::thread::sleep(IDLE);
            }
            if handler.behind() == 0 {
                meeting.known.store(follower.next, Ordering::Relaxed);
            }
            if let Some(digest) = follower.digest.take() {
                *lock(&meeting.digest) = Some(digest);
            }
            if let Some(fault) = follower.fault.take() {
                return Err(format!("the reference: {fault}"));
            }
        }
        Ok(())
    }

    /// Joins with a snapshot, and stays until the message at which all meet.
    fn join(&self, meeting: &Meeting) -> Result<Joined, String> {
        let began = self.clock.now();
        let (mut handler, mut follower) = (self.handler()?, Follower::new(meeting));
        handler.take_snapshot(self.server);
        let (mut exact_ns, mut orders) = (0, 0);
        loop {
            let now = self.clock.now();
            if handler.poll(now, &mut follower) == 0 {
                std::thread::sleep(IDLE);
            }
            match handler.snapshot() {
                Some(SnapshotState::Taken { .. }) if exact_ns == 0 && handler.behind() == 0 => {
                    exact_ns = self.clock.now().since(began);
                    orders = follower.books.open_orders();
                    meeting.exact.fetch_add(1, Ordering::Relaxed);
                }
                Some(SnapshotState::Failed(error)) => return Err(format!("no snapshot: {error}")),
                _ => {}
            }
            if let Some(fault) = follower.fault.take() {
                return Err(fault);
            }
            if let Some(digest) = follower.digest {
                let snapshot = match handler.snapshot() {
                    Some(SnapshotState::Taken { messages, .. }) => *messages,
                    _ => 0,
                };
                let repaired = handler.counters().repaired;
                return Ok(Joined { exact_ns, snapshot, repaired, orders, digest });
            }
            self.check(meeting)?;
        }
    }

    fn check(&self, meeting: &Meeting) -> Result<(), String> {
        if meeting.stop.load(Ordering::Relaxed) {
            return Err("another subscriber failed".into());
        }
        match self.clock.now() < self.deadline {
            true => Ok(()),
            false => Err("the time given by --seconds is over".into()),
        }
    }

    fn wait(&self, meeting: &Meeting, is_so: impl Fn() -> bool) -> Result<(), String> {
        while !is_so() {
            self.check(meeting)?;
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    /// So many join at once; an error when their books differ from the reference's.
    fn round(&self, meeting: &Meeting, joiners: u32) -> Result<Vec<Joined>, String> {
        meeting.at.store(0, Ordering::Relaxed);
        meeting.exact.store(0, Ordering::Relaxed);
        *lock(&meeting.digest) = None;
        let joined = std::thread::scope(|threads| {
            let join = || threads.spawn(|| stop_after_error(meeting, self.join(meeting)));
            let all: Vec<_> = (0..joiners).map(|_| join()).collect();
            let is_exact = || meeting.exact.load(Ordering::Relaxed) == joiners;
            let met = self.wait(meeting, is_exact).map(|()| {
                // A second of the feed ahead, so that nobody is there already.
                let before = meeting.known.load(Ordering::Relaxed);
                std::thread::sleep(Duration::from_secs(1));
                let now = meeting.known.load(Ordering::Relaxed);
                meeting.at.store(now + (now - before).max(10), Ordering::Relaxed);
            });
            let met = stop_after_error(meeting, met);
            let joined: Result<Vec<Joined>, String> = all.into_iter().map(joined).collect();
            joined.and_then(|joined| met.map(|()| joined))
        })?;
        self.wait(meeting, || lock(&meeting.digest).is_some())?;
        let reference = *lock(&meeting.digest);
        match joined.iter().all(|one| Some(one.digest) == reference) {
            true => Ok(joined),
            false => Err("the books of a joiner differ from those of the whole feed".into()),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The others have nothing to wait for.
fn stop_after_error<T>(meeting: &Meeting, result: Result<T, String>) -> Result<T, String> {
    result.inspect_err(|_| meeting.stop.store(true, Ordering::Relaxed))
}

/// Runs the command.
pub fn run(args: &JoinArgs) -> Result<(), String> {
    let (place, meeting) = (Place::of(args)?, Meeting::default());
    std::thread::scope(|threads| {
        let reference = threads.spawn(|| stop_after_error(&meeting, place.follow(&meeting)));
        let is_there = || meeting.known.load(Ordering::Relaxed) > args.after.max(1);
        let measured = place.wait(&meeting, is_there).and_then(|()| {
            for joiners in [1, args.joiners] {
                println!("{}", record(&place.round(&meeting, joiners)?));
            }
            Ok(())
        });
        meeting.stop.store(true, Ordering::Relaxed);
        // Its own fault is the cause of the others'.
        joined(reference).and(measured)
    })
}

fn record(joined: &[Joined]) -> Record {
    let each = |figure: fn(&Joined) -> u64| joined.iter().map(figure);
    let times = || each(|one| one.exact_ns);
    Record::new(format!("exact books, {} at once", joined.len()))
        .column("first", Time, times().min())
        .column("median", Time, median(times().map(|ns| ns as f64)))
        .column("last", Time, times().max())
        .count("open_orders", each(|one| one.orders as u64).max())
        .count("snapshot_messages", each(|one| one.snapshot).max())
        .count("repaired_at_most", each(|one| one.repaired).max())
        .notes(["digests equal".to_string()])
}
