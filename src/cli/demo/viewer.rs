//! The second subscriber, in a thread of the demo: a recorder that also rebuilds the books and shows them live.

use super::Arguments;
use super::expect::Observed;
use super::plan::{Plan, SUBSCRIBERS};
use crate::cli::audit::Book;
use crate::cli::witness::recorder::{Files, Recorder, Source};
use anyhow::{Context, bail};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::{grouped, money};
use rialto_base::types::{Locate, SessionName};
use rialto_client::subscriber::{
    Bbo, BookMirror, Execution, FeedCounters, FeedListener, FeedOptions, MirrorListener,
};
use rialto_load::Tally;
use rialto_net::UdpPort;
use std::io::{IsTerminal, Write};
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

/// Symbols shown live.
const SHOWN: usize = 5;

#[derive(Default)]
struct Shared {
    sent: AtomicU64,
    answered: AtomicU64,
    executions: AtomicU64,
    until: AtomicU64,
}

/// The thread and what it is told.
pub struct Viewer {
    thread: JoinHandle<std::io::Result<Viewed>>,
    shared: Arc<Shared>,
}

/// What it saw.
#[derive(Default)]
pub struct Viewed {
    /// Its books at the end.
    pub book: Book,
    /// Executions of resting orders, and their shares.
    pub matches: u64,
    pub shares: u64,
    /// Only for recorded orders.
    pub observed: Option<Observed>,
    /// A message contradicted the earlier ones.
    pub has_contradiction: bool,
}

impl MirrorListener for Viewed {
    fn on_execution(&mut self, execution: &Execution) {
        self.matches += 1;
        self.shares += u64::from(execution.quantity.0);
        if let Some(observed) = &mut self.observed {
            observed.add_execution(execution);
        }
    }

    fn on_bbo(&mut self, _locate: Locate, bbo: &Bbo, _timestamp: u64) {
        if let Some(observed) = &mut self.observed {
            observed.add_quote(bbo);
        }
    }
}

struct Listener {
    mirror: BookMirror,
    viewed: Viewed,
}

impl FeedListener for Listener {
    fn on_message(&mut self, _sequence: u64, payload: &[u8], end_of_packet: bool) {
        let applied = self.mirror.apply(payload, end_of_packet, &mut self.viewed);
        self.viewed.has_contradiction |= applied.is_err();
    }

    fn on_session(&mut self, _session: SessionName) {
        self.mirror.clear();
    }
}

impl Viewer {
    /// Joins the groups and starts the thread.
    pub fn start(a: &Arguments, plan: &Plan, clock: SystemClock) -> anyhow::Result<Viewer> {
        let source = Source {
            ports: [
                UdpPort::join(plan.site.groups[0], plan.own)?,
                UdpPort::join(plan.site.groups[1], plan.own)?,
                UdpPort::bind(SocketAddrV4::new(plan.own, 0))?,
            ],
            repair_servers: plan.site.repair_servers(),
            options: FeedOptions::default(),
            loss_ppm: a.loss,
            loss_seed: 71, // other losses than those of the first subscriber
        };
        let files = Files::create(&plan.site.dir, SUBSCRIBERS[1], a.several_days())?;
        let observed = a.data.is_some().then(Observed::default);
        let viewed = Viewed { observed, ..Viewed::default() };
        let shared = Arc::new(Shared { until: u64::MAX.into(), ..Shared::default() });
        let told = shared.clone();
        let thread = std::thread::Builder::new()
            .name("viewer".into())
            .spawn(move || follow(Recorder::new(source, files), viewed, &told, clock))?;
        Ok(Viewer { thread, shared })
    }

    /// Shows it the brokers' figures.
    pub fn tell(&self, tally: &Tally) {
        self.shared.sent.store(tally.sent, Ordering::Relaxed);
        self.shared.answered.store(tally.answered(), Ordering::Relaxed);
        self.shared.executions.store(tally.executions, Ordering::Relaxed);
    }

    /// Tells it to end when it has all messages before `next`.
    pub fn end_before(&self, next: u64) {
        self.shared.until.store(next, Ordering::Release);
    }

    /// True when [`Viewer::join`] would not wait.
    pub fn has_ended(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits for its end, and takes what it saw.
    pub fn join(self) -> anyhow::Result<Viewed> {
        match self.thread.join() {
            Ok(viewed) => viewed.context("cannot write the viewer's evidence file"),
            Err(_) => bail!("the viewer panicked; see the reason above"),
        }
    }
}

fn follow(
    mut recorder: Recorder,
    viewed: Viewed,
    shared: &Shared,
    clock: SystemClock,
) -> std::io::Result<Viewed> {
    let mut listener = Listener { mirror: BookMirror::new(1 << 16), viewed };
    let mut screen = Screen { terminal: std::io::stdout().is_terminal(), lines: 0 };
    let start = clock.now();
    let interval = if screen.terminal { 200_000_000 } else { 1_000_000_000 };
    let mut next_view = start.plus(interval);
    while !recorder.is_done(shared.until.load(Ordering::Acquire)) {
        let now = clock.now();
        if recorder.poll(now, &mut listener)? == 0 {
            std::thread::sleep(Duration::from_micros(500));
        }
        if now >= next_view {
            next_view = now.plus(interval);
            screen.show(&view(now.since(start), recorder.feed().counters(), &listener, shared));
        }
    }
    recorder.finish(clock.now())?;
    listener.mirror.end_of_command(&mut listener.viewed);
    Ok(Viewed { book: Book::of_mirror(&listener.mirror), ..listener.viewed })
}

fn view(ns: u64, feed: FeedCounters, seen: &Listener, shared: &Shared) -> Vec<String> {
    let get = |counter: &AtomicU64| grouped(counter.load(Ordering::Relaxed));
    let mut lines = vec![format!(
        "{:>3} s  sent {:>9}  answered {:>9}  executions {:>8}  |  feed {:>9}  gaps {}  repaired {}",
        ns / 1_000_000_000,
        get(&shared.sent),
        get(&shared.answered),
        get(&shared.executions),
        grouped(feed.messages),
        feed.gaps,
        feed.repaired
    )];
    for (locate, symbol) in seen.mirror.symbols().take(SHOWN) {
        let Some(bbo) = seen.mirror.bbo(locate) else { continue };
        let side = |top: Option<rialto_client::subscriber::Top>| match top {
            Some(t) => format!("{:>8} @ {:>9}", grouped(t.quantity), money(t.price.0 as u64)),
            None => format!("{:>20}", "-"),
        };
        lines.push(format!("       {:<8} {}  |  {}", symbol.symbol, side(bbo.bid), side(bbo.ask)));
    }
    lines
}

/// Redraws in place on a terminal; otherwise prints the first line of each view.
struct Screen {
    terminal: bool,
    lines: usize,
}

impl Screen {
    fn show(&mut self, view: &[String]) {
        let mut out = std::io::stdout().lock();
        // A closed pipe ends the view, not the demo.
        let _ = if self.terminal {
            let up = if self.lines > 0 { format!("\x1b[{}A", self.lines) } else { String::new() };
            self.lines = view.len();
            let text: String = view.iter().map(|l| format!("{l}\x1b[K\n")).collect();
            write!(out, "{up}{text}")
        } else {
            writeln!(out, "{}", view[0])
        };
        let _ = out.flush();
    }
}
