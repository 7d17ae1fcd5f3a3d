//! `subscribers`: a thousand subscribers of the feed on sockets of their own, and what orders notice of them.
//!
//! Rounds with and without the subscribers alternate at one venue, with the same orders. In each round with them, some
//! lose the same messages on both lines, and ask the repair server for them at the same moment, while orders are
//! measured. One subscriber never reads. Produces the orders' round trips with and without, the time until each
//! repair was complete, and what the others missed. See the README beside this crate.

mod crowd;
mod host;
mod repair;
mod told;

use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_load::launch::Site;
use std::net::SocketAddrV4;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use super::client::{Client, Pacing, Schedule};
use super::outcome::Figures;
use super::presets::{LinkArgs, veth};
use super::stamps::Stamped;
use super::trial::Testbed;
use crate::launch::{Cpus, Venue, check_interrupt, take_cpu};
use crate::real::Rules;
use crate::runner::{Rounds, Series, joined, on_thread};
use crowd::Heard;
use repair::{Outage, Repaired};

/// Longest time until a subscriber has all that it lost.
const REPAIR_MAX_NS: u64 = 5_000_000_000;
/// Waited for a repair that takes longer, so that its time can be printed.
const REPAIR_PATIENCE_NS: u64 = 30_000_000_000;
/// Longest wait for subscribers to join, and to read what was sent.
const CROWD_PATIENCE_NS: u64 = 20_000_000_000;
/// The messages to lose are made at this rate, orders a second, so many in a datagram. At 20,000, two CPUs cannot
/// deliver them to a thousand sockets, and the others miss up to a sixth.
const LOST_RATE: u64 = 5_000;
const LOST_PACKED: usize = 25;
/// Threads of the subscribers that only listen.
const THREADS: u32 = 4;
/// Between two looks at what other threads did.
const LOOK: Duration = Duration::from_millis(1);

#[derive(Args)]
pub struct SubscribersArgs {
    /// Subscribers, each with sockets of its own
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(10..=10_000))]
    subscribers: u32,
    /// Of these, subscribers that lose messages and request their repair at the same moment
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=500))]
    repairing: u32,
    /// Messages that each of them loses
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    messages: u64,
    /// Orders a second, on a schedule that does not wait for answers
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    rate: u64,
    /// Rounds; each measures orders without and with the subscribers
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Seconds of orders, without and with them
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Two rounds of 3 seconds, without a limit on the time of a repair
    #[arg(long, conflicts_with_all = ["rounds", "seconds"])]
    quick: bool,
    #[command(flatten)]
    link: LinkArgs,
}

/// What the subscribers of a round did.
struct Crowd {
    repaired: Vec<Repaired>,
    heard: Heard,
}

/// All rounds.
struct Measured {
    without: Series<Figures>,
    with: Series<Figures>,
    crowds: Vec<Crowd>,
}

/// What the threads of a round know of each other.
#[derive(Default)]
struct Meeting {
    /// Subscribers that have joined, and heard the feed where they need to.
    ready: AtomicU32,
    /// All messages below this one were sent.
    known: AtomicU64,
    /// Threads whose subscribers have heard of all messages below `known`, once `is_quiet`.
    caught_up: AtomicU32,
    /// No more orders come.
    is_quiet: AtomicBool,
    /// Subscribers that have what they lost.
    repaired: AtomicU32,
    /// It is over, or somebody failed.
    stop: AtomicBool,
}

impl Meeting {
    fn is_over(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Waits until it is so; false after `patience_ns`. Err: somebody failed, or Ctrl-C.
    fn wait(&self, patience_ns: u64, is_so: impl Fn() -> bool) -> Result<bool, String> {
        let clock = SystemClock::new();
        let begun = clock.now();
        while !is_so() {
            check_interrupt()?;
            if self.is_over() {
                return Err("a subscriber failed".into());
            }
            if clock.now().since(begun) > patience_ns {
                return Ok(false);
            }
            std::thread::sleep(LOOK);
        }
        Ok(true)
    }
}

pub fn run(args: &SubscribersArgs) -> Result<(), String> {
    if args.repairing + 2 > args.subscribers {
        return Err(
            "--repairing: at least two of the subscribers must have nothing to repair".into()
        );
    }
    let (rounds, seconds) = if args.quick { (2, 3) } else { (args.rounds, args.seconds) };
    host::allow_files(args.subscribers + repair::FILES_EACH * (args.repairing + 1))?;
    let (testbed, cpus) = (args.link.testbed(veth(1)?, Rules::Plain), args.link.cpus);
    let setting = args.link.setting(&testbed)?;
    // The subscribers' threads get the client's CPU, and no priority.
    let testbed = Testbed { cpus: Some(Cpus { fifo: None, ..cpus }), ..testbed };
    host::receive_on(testbed.network.client_host().expect("it is no loopback"), cpus.client)?;
    let rounds = Venue::during(&testbed.network, &setting, |venue| {
        println!(
            "{} orders/s over {}; {} subscribers, {} of them lose {} messages; {rounds} rounds of twice {seconds} s",
            args.rate,
            venue.path(),
            args.subscribers,
            args.repairing,
            args.messages
        );
        let site = &venue.site;
        let trade = || trade(site, testbed.sessions, args, seconds);
        testbed.as_client(|| measure(site, args, Rounds::new(rounds as usize), trade))
    })?;
    args.link.json.write(told::report(args, cpus.client, &rounds))?;
    check(&rounds, if args.quick { u64::MAX } else { REPAIR_MAX_NS })
}

/// Has `trade` done without the subscribers and among them, in turns.
fn measure(
    site: &Site,
    args: &SubscribersArgs,
    rounds: Rounds,
    trade: impl Fn() -> Result<Figures, String>,
) -> Result<Measured, String> {
    let mut crowds = Vec::new();
    let [without, with] = rounds.run_each([false, true], |has_crowd, _| {
        if !*has_crowd {
            return trade().inspect(|figures| println!("{}", told::orders("without", *figures)));
        }
        let (figures, crowd) = among_subscribers(site, args, &trade)?;
        println!("{}", told::orders("with", figures));
        println!("{}\n{}", told::repairs(&crowd.repaired), told::others(&crowd.heard));
        crowds.push(crowd);
        Ok(figures)
    })?;
    Ok(Measured { without, with, crowds })
}

/// Err: an order has no answer or was refused, or a repair was wrong, not done, or took more than `repair_max_ns`.
fn check(rounds: &Measured, repair_max_ns: u64) -> Result<(), String> {
    let lost: u64 = rounds.without.iter().chain(rounds.with.iter()).map(|round| round.lost).sum();
    let repaired = || rounds.crowds.iter().flat_map(|crowd| &crowd.repaired);
    let late = repaired().filter(|one| one.after_ns.is_none_or(|ns| ns > repair_max_ns)).count();
    let wrong = repaired().filter(|one| one.after_ns.is_some() && !one.is_right).count();
    match (lost, late, wrong) {
        (0, 0, 0) => Ok(()),
        _ => Err(format!(
            "{lost} orders have no answer or were refused; {late} subscribers were not complete in time; \
             {wrong} have other messages than were sent"
        )),
    }
}

/// The orders of half a round: those whose messages some subscribers lose, then those that are measured. A broker would have a host of
/// its own, so the times are the kernel's: the subscribers' threads are not in them.
fn trade(
    site: &Site,
    sessions: u32,
    args: &SubscribersArgs,
    seconds: u64,
) -> Result<Figures, String> {
    on_thread(|| {
        // It sleeps between two orders, so a high priority takes nothing from anybody for long. Without the
        // permission, the subscribers' threads delay it.
        let _ = take_cpu(args.link.cpus.client, Some(1));
        let (local, gateway) =
            (SocketAddrV4::new(site.network.client_ip(), 0), site.nodes[0].gateway);
        let orders = args.rate * seconds;
        let port = Stamped::connect(local, gateway, (args.messages + orders) as usize)?;
        // Anew each time: sessions end while nobody sends.
        let mut client = Client::log_in(port, gateway, sessions, || {})?.paced(Pacing::Sleeps);
        // Each order makes one message, or is half of a pair that makes two.
        let to_lose =
            Schedule { packed: LOST_PACKED, ..Schedule::single(LOST_RATE, args.messages) };
        let before = client.open_loop(to_lose)?;
        let measured = client.open_loop_at_the_wire(Schedule::single(args.rate, orders))?;
        Ok(Figures { lost: before.lost() + measured.lost(), ..measured.figures() })
    })
}

/// Joins all subscribers, has `trade` done, and waits until they have what they can get.
fn among_subscribers(
    site: &Site,
    args: &SubscribersArgs,
    trade: impl FnOnce() -> Result<Figures, String>,
) -> Result<(Figures, Crowd), String> {
    let (meeting, outage) = (Meeting::default(), Outage::new(args.messages));
    let listening = args.subscribers - args.repairing - 1;
    std::thread::scope(|scope| {
        let repairing = scope.spawn(|| {
            stop_after_error(&meeting, repair::follow(site, args.repairing, &outage, &meeting))
        });
        let mut threads = Vec::new();
        for thread in 0..THREADS {
            let count = listening / THREADS + u32::from(thread < listening % THREADS);
            let meeting = &meeting;
            threads.push(scope.spawn(move || {
                stop_after_error(meeting, crowd::listen(site, count, thread == 0, meeting))
            }));
        }
        let traded: Result<Figures, String> = (|| {
            let ready = || meeting.ready.load(Ordering::Relaxed) == args.subscribers;
            if !meeting.wait(CROWD_PATIENCE_NS, ready)? {
                return Err("subscribers have joined, and do not hear the feed".into());
            }
            outage.begin(meeting.known.load(Ordering::Relaxed));
            let out = trade()?;
            let repaired = || meeting.repaired.load(Ordering::Relaxed) == args.repairing;
            meeting.wait(REPAIR_PATIENCE_NS, repaired)?;
            meeting.is_quiet.store(true, Ordering::Relaxed);
            let caught_up = || meeting.caught_up.load(Ordering::Relaxed) == THREADS;
            meeting.wait(CROWD_PATIENCE_NS, caught_up)?;
            Ok(out)
        })();
        meeting.stop.store(true, Ordering::Relaxed);
        // A subscriber's own fault is the cause of the others'.
        let repaired = joined(repairing)?;
        let mut heard = Heard::default();
        for thread in threads {
            heard.add(&joined(thread)?);
        }
        Ok((traded?, Crowd { repaired, heard }))
    })
}

/// The others have nothing to wait for.
fn stop_after_error<T>(meeting: &Meeting, result: Result<T, String>) -> Result<T, String> {
    result.inspect_err(|_| meeting.stop.store(true, Ordering::Relaxed))
}

/// Time from one to the other, for what may not have happened.
fn between(from: Nanos, to: Option<Nanos>) -> Option<u64> {
    to.map(|to| to.since(from))
}
