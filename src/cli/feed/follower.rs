//! The agent of `rialto feed`: polls the feed, tells the user how current it is, and decides when to stop.
//!
//! Consumes a [`FeedHandler`] and the [`View`] that takes its messages; produces the [`Outcome`]. Must not know what
//! the messages say.

use super::notices::Notices;
use super::outcome::Outcome;
use super::standing::{Standing, Watch};
use super::view::View;
use super::{Arguments, TestPort, late};
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use rialto_client::subscriber::{FeedCounters, FeedHandler, SnapshotState};
use rialto_node::voice::complain;
use std::io;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// Polls, draws, knows when to stop.
pub(super) struct Follower {
    handler: FeedHandler<TestPort>,
    view: View,
    from: u64,
    /// The user named the snapshot server.
    names_snapshot: bool,
    told_snapshot: bool,
    watch: Watch,
    /// When the standing was looked at last.
    looked: Nanos,
    notices: Notices,
    /// Since when the directory is there without the wanted symbol, off a terminal.
    lacking: Option<Nanos>,
    started: Option<Nanos>,
    drawn: Nanos,
    run_ns: u64,
    stop: Arc<AtomicBool>,
    outcome: Arc<Mutex<Outcome>>,
}

/// Pictures of a book per second: more cannot be read.
const DRAW_INTERVAL_NS: u64 = 200_000_000;
/// A directory has come completely after this time, also in the first moment of a day.
const DIRECTORY_NS: u64 = 2_000_000_000;

impl Agent for Follower {
    fn name(&self) -> &'static str {
        "feed"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let started = *self.started.get_or_insert(now);
        let taken = self.handler.poll(now, &mut self.view);
        if now.since(self.looked) >= DRAW_INTERVAL_NS {
            self.looked = now;
            self.look(now);
        }
        let view = &mut self.view;
        if view.changed && view.live && now.since(self.drawn) >= DRAW_INTERVAL_NS {
            self.drawn = now;
            view.draw(&self.handler.counters());
        }
        if taken == 0 {
            view.flush();
        }
        let no_such_symbol = self.lacking.is_some_and(|since| now.since(since) >= DIRECTORY_NS)
            && self.handler.behind() == 0;
        let done = self.handler.finished()
            || no_such_symbol
            || view.told >= view.told_max
            || view.failure.is_some()
            || view.contradiction.is_some()
            || view.other_feed.is_some()
            || now.since(started) >= self.run_ns;
        if done {
            self.stop.store(true, Ordering::Relaxed);
        }
        taken
    }

    fn housekeeping(&mut self, _now: Nanos) {
        // Else only the next message would find out, and on a quiet line there is none for hours.
        if !self.view.quiet && reader_gone() {
            self.view.failure.get_or_insert(io::ErrorKind::BrokenPipe.into());
        }
    }
}

impl Follower {
    /// `from`: first message wanted. Sets `stop` at the end; `outcome` is complete when the follower is dropped.
    pub(super) fn new(
        a: &Arguments,
        handler: FeedHandler<TestPort>,
        view: View,
        from: u64,
        stop: Arc<AtomicBool>,
        outcome: Arc<Mutex<Outcome>>,
    ) -> Follower {
        Follower {
            handler,
            view,
            from,
            names_snapshot: a.snapshot.is_some(),
            told_snapshot: false,
            watch: Watch::default(),
            looked: Nanos(0),
            notices: Notices::default(),
            lacking: None,
            started: None,
            drawn: Nanos(0),
            run_ns: a.seconds.map_or(u64::MAX, |s| s.saturating_mul(1_000_000_000)),
            stop,
            outcome,
        }
    }

    /// How current the feed is, and whose packets come.
    fn look(&mut self, now: Nanos) {
        let Follower { handler, view, watch, notices, .. } = self;
        let standing = match handler.finished() {
            true => Standing::Ended,
            false => watch.look(now, handler.last_heard(), handler.behind()),
        };
        // The figures of one that is not current go on.
        view.changed |= view.symbol.is_some() && view.standing != standing;
        view.standing = standing;
        view.other = handler.other_venue();
        // A terminal shows it at once. Elsewhere the book comes at the end, which may be hours away.
        self.lacking = match !view.live && view.lacks_symbol() {
            true => self.lacking.or(Some(now)),
            false => None,
        };
        if !self.told_snapshot
            && let Some(line) = late::notice(handler.snapshot(), self.names_snapshot)
        {
            self.told_snapshot = true;
            view.flush();
            complain(&line);
        }
        if let Some(line) = notices.of_tcp(handler.tcp_error()) {
            view.flush();
            complain(&line);
        }
        // A book that is drawn over and over says it itself, and over TCP the line above has the cause.
        if !(view.live && view.symbol.is_some()) && handler.tcp_error().is_none() {
            let lines = notices.due(now, standing, view.other.as_ref(), overflowed(handler));
            for line in lines.into_iter().chain(notices.of_path(handler.path_limit())) {
                view.flush();
                complain(&line);
            }
        }
    }
}

/// Packets of both lines that the kernel threw away as the receive buffer was full. Two system calls.
fn overflowed(handler: &FeedHandler<TestPort>) -> u64 {
    handler.ports().iter().take(2).map(|line| line.inner().kernel_receive_drops()).sum()
}

/// True when nobody can read standard output any more: a pipe without a reader, a terminal that is
/// closed. One system call.
fn reader_gone() -> bool {
    let mut polled = libc::pollfd { fd: io::stdout().as_raw_fd(), events: 0, revents: 0 };
    // SAFETY: `polled` is one pollfd, exclusively borrowed; a timeout of 0 returns at once (poll(2)).
    let found = unsafe { libc::poll(&mut polled, 1, 0) };
    found > 0 && polled.revents & (libc::POLLERR | libc::POLLHUP) != 0
}

impl Drop for Follower {
    /// The runner drops its agents when it stops: the last word.
    fn drop(&mut self) {
        self.look(self.looked);
        let view = &mut self.view;
        if view.symbol.is_some() {
            view.draw(&self.handler.counters());
        }
        view.flush();
        let followed = view.whole && view.contradiction.is_none();
        let mut outcome = self.outcome.lock().unwrap_or_else(|e| e.into_inner());
        *outcome = Outcome {
            counters: FeedCounters { messages: view.told, ..self.handler.counters() },
            session: self.handler.session(),
            from: self.from,
            next: self.handler.next(),
            missing: self.handler.missing(),
            ended: self.handler.finished(),
            open_orders: view.mirror.open_orders(),
            digest: followed.then(|| view.mirror.digest()),
            contradiction: view.contradiction.take(),
            other_feed: view.other_feed.take(),
            no_such_symbol: view.lacks_symbol() && self.handler.behind() == 0,
            is_served: view.beside.is_some(),
            failure: view.failure.take(),
            standing: view.standing,
            other: view.other,
            unknown: view.unknown,
            traded: view.whole.then_some((view.tape.shares, view.tape.busts)),
            overflowed: overflowed(&self.handler),
            path_limit: self.handler.path_limit(),
            tcp_error: self.handler.tcp_error().cloned(),
            snapshot: match self.handler.snapshot() {
                Some(SnapshotState::Taken { messages, next }) => Some((*messages, *next)),
                _ => None,
            },
        };
    }
}
