//! `cluster --peer`: three voters of rialto in turn with three nodes of another exchange, on this host's CPUs.
//!
//! Nothing is pinned. Produces the round trip of both at the average rate of a day, and the highest rate that each holds. The
//! README beside this crate says what is not equal.

use std::path::Path;

use super::melin::Melin;
use super::nodes::{Cpu, Load, Site};
use super::{ClusterArgs, RATE_AIM};
use crate::real::Rules;
use crate::runner::Format::{Ratio, Time, Whole};
use crate::runner::Quantile::{P50, P99};
use crate::runner::search::{self, Search, Tried};
use crate::runner::{Record, Rounds, Series, table};
use crate::wire::client::{PATIENCE_NS, REACHED};
use crate::wire::place::Place;
use crate::wire::rows::Plan;
use crate::wire::steady::STEADY_RATE;

const NAMES: [&str; 2] = ["rialto", "Melin"];
/// Orders in a datagram while the highest rate is searched. The peer's client also writes all that is due at once.
const PACKED: usize = 25;
/// How long rialto's client waits for its last answers in that search.
const LAST_ANSWERS_NS: u64 = 1_000_000_000;

/// What came of one measurement.
#[derive(Clone, Copy)]
pub struct Answered {
    /// Answers a second.
    pub rate: f64,
    /// Orders without an answer, or refused for the load.
    pub lost: u64,
    /// From the time that an order was due, ns.
    pub p50: f64,
    pub p99: f64,
}

/// Err: a program does not run, or rialto has lost orders at the average rate. Times are not judged.
pub fn run(args: &ClusterArgs, dir: &Path, plan: Plan) -> Result<(), String> {
    let melin = Melin::find(dir)?;
    isolate().map_err(|e| {
        format!("--peer needs a network namespace of its own, and this user gets none: {e}")
    })?;
    let (place, plan) = (Place::around(None)?, Plan { rules: Rules::Venue, ..plan });
    let site = Site { place: &place, plan: &plan, cpus: Cpu::Shared };
    let rounds = if args.quick { 1 } else { args.rounds };
    let ms = args.ms();
    let offer = |who: usize, rate: u64, (packed, patience_ns): (usize, u64)| {
        if who == 1 {
            return place.clear().and_then(|()| melin.trial(&place.dir, rate, ms));
        }
        let out = site.trial(3, Load { rate, packed, ms, patience_ns })?.out;
        Ok(Answered { rate: out.rate(), lost: out.lost(), p50: out.ns(P50), p99: out.ns(P99) })
    };
    let steady = Rounds::new(rounds as usize).run_each([0, 1], |&mut who, _| {
        offer(who, STEADY_RATE, (1, PATIENCE_NS)).inspect(|answered| answered.print(NAMES[who]))
    })?;
    let mut highest = [None, None];
    if !args.quick {
        let found = search::highest([Search::from_guess(RATE_AIM); 2], |who, rate| {
            let answered = offer(who, rate, (PACKED, LAST_ANSWERS_NS))?;
            let tried =
                Tried::held_if(answered.lost == 0 && answered.rate >= REACHED * rate as f64);
            answered.print(&format!("{}, {rate} orders/s, {}", NAMES[who], tried.words()));
            Ok(tried)
        })?;
        highest = [found[0].rate(), found[1].rate()];
    }
    let mut conditions = crate::host::conditions(None, rounds as usize);
    conditions["seconds"] = (ms as f64 / 1e3).into();
    args.common.json.write(report(&steady, highest, ms).field("conditions", conditions))?;
    match steady[0].iter().map(|answered| answered.lost).sum() {
        0 => Ok(()),
        lost => Err(format!("at {STEADY_RATE} a second, rialto has not accepted {lost} orders")),
    }
}

impl Answered {
    /// Of a measurement that was given up. It holds no rate.
    pub const UNKNOWN: Answered =
        Answered { rate: f64::NAN, lost: 0, p50: f64::NAN, p99: f64::NAN };

    fn print(&self, name: &str) {
        let record = Record::new(name)
            .column("answered/s", Whole, self.rate)
            .column("p50", Time, self.p50)
            .column("p99", Time, self.p99)
            .column("not accepted", Whole, self.lost);
        eprintln!("{record}");
    }
}

/// Prints the figures of measurements that took `ms` each, and returns them.
fn report(steady: &[Series<Answered>; 2], highest: [Option<u64>; 2], ms: u64) -> Record {
    let held = format!("highest rate held for {} s", ms as f64 / 1e3);
    let rows = [0, 1].map(|who| {
        Record::new(NAMES[who])
            .field("name", NAMES[who])
            .figure("p50", "p50", Time, steady[who].median(|one| one.p50))
            .figure("p99", "p99", Time, steady[who].median(|one| one.p99))
            .figure("highest_rate", &held, Whole, highest[who])
    });
    let rate = highest[0].zip(highest[1]).map(|(own, peer)| own as f64 / peer as f64);
    let ratios = Record::new("rialto / peer")
        .figure("p50_to_peer", "p50", Ratio, steady[0].ratio_to(&steady[1], |one| one.p50))
        .figure("rate_to_peer", &held, Ratio, rate);
    println!("\nthree nodes on loopback; round trips at {STEADY_RATE} a second");
    print!("{}", table("", rows.iter().chain([&ratios])));
    ratios.field("rows", rows)
}

/// Moves this process, which has one thread, into a network namespace with only loopback. Without root it also needs a user
/// namespace.
fn isolate() -> std::io::Result<()> {
    let done = |result: libc::c_int| {
        if result < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
    };
    // SAFETY: these calls take and return plain integers.
    let (user, group, is_alone) =
        unsafe { (libc::geteuid(), libc::getegid(), libc::unshare(libc::CLONE_NEWNET) == 0) };
    if !is_alone {
        // SAFETY: as above.
        done(unsafe { libc::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWNET) })?;
        std::fs::write("/proc/self/setgroups", "deny")?;
        std::fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
        std::fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    }
    let socket = std::net::UdpSocket::bind("0.0.0.0:0")?;
    // SAFETY: zero is a valid value of this C structure.
    let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
    request.ifr_name[..2].copy_from_slice(&b"lo".map(|letter| letter as libc::c_char));
    request.ifr_ifru.ifru_flags = libc::IFF_UP as libc::c_short;
    // SAFETY: the kernel reads the request, which outlives the call.
    done(unsafe {
        libc::ioctl(
            std::os::fd::AsRawFd::as_raw_fd(&socket),
            libc::SIOCSIFFLAGS as _,
            &raw const request,
        )
    })
}
