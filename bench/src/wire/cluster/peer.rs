//! `cluster --peer`: three voters of rialto in turn with three nodes of another exchange, on this host's CPUs.
//!
//! Nothing is pinned. Produces the round trip of both at the average rate of a day, and the highest rate that each holds. The
//! README beside this crate says what is not equal.

use std::path::Path;

use serde_json::{Value, json};

use super::melin::Melin;
use super::nodes::{Cpu, Load, Site};
use super::{ClusterArgs, RATE_AIM, median};
use crate::real::Rules;
use crate::wire::client::PATIENCE_NS;
use crate::wire::place::Place;
use crate::wire::rows::Plan;
use crate::wire::steady::STEADY_RATE;
use crate::wire::sustain::REACHED;
use crate::wire::{search, write_json};

const NAMES: [&str; 2] = ["rialto", "Melin"];
/// Length of each measurement.
const MS: u64 = 10_000;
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
    let (rounds, ms) = if args.quick { (1, 500) } else { (args.rounds, MS) };
    let offer = |who: usize, rate: u64, (packed, patience_ns): (usize, u64)| {
        if who == 1 {
            return place.clear().and_then(|()| melin.trial(&place.dir, rate, ms));
        }
        let out = site.trial(3, Load { rate, packed, ms, patience_ns })?.out;
        let [p50, p99] = [0.5, 0.99].map(|quantile| out.latency.value_at_quantile(quantile) as f64);
        Ok(Answered {
            rate: out.rate(),
            lost: out.unanswered + out.rejected + out.not_applied,
            p50,
            p99,
        })
    };
    let mut steady = [Vec::new(), Vec::new()];
    for round in 0..rounds as usize {
        for who in [round % 2, 1 - round % 2] {
            let answered = offer(who, STEADY_RATE, (1, PATIENCE_NS))?;
            eprintln!("round {}, {}: {}", round + 1, NAMES[who], answered.text());
            steady[who].push(answered);
        }
    }
    let mut highest = [None, None];
    if !args.quick {
        search::highest((NAMES.len(), RATE_AIM), |who, rate| {
            let answered = offer(who, rate, (PACKED, LAST_ANSWERS_NS))?;
            let is_held = answered.lost == 0 && answered.rate >= REACHED * rate as f64;
            eprintln!(
                "{}, {rate} orders/s: {}held; {}",
                NAMES[who],
                if is_held { "" } else { "not " },
                answered.text()
            );
            highest[who] = if is_held { Some(rate) } else { highest[who] };
            Ok(is_held)
        })?;
    }
    let mut results = tell(&steady, highest);
    results["conditions"] = crate::host::conditions(None, rounds as usize);
    write_json(args.common.json.as_deref(), &results)?;
    match steady[0].iter().map(|answered| answered.lost).sum() {
        0 => Ok(()),
        lost => Err(format!("at {STEADY_RATE} a second, rialto has not accepted {lost} orders")),
    }
}

impl Answered {
    fn text(&self) -> String {
        let Answered { rate, lost, p50, p99 } = self;
        format!(
            "answered {rate:.0}/s, p50 {:.2} ms, p99 {:.2} ms, {lost} not accepted",
            p50 / 1e6,
            p99 / 1e6
        )
    }
}

/// Prints the table, and returns the same as JSON.
fn tell(steady: &[Vec<Answered>; 2], highest: [Option<u64>; 2]) -> Value {
    println!("\nthree nodes on loopback; round trips at {STEADY_RATE} a second");
    println!("{:<8}{:>10}{:>10}{:>28}", "", "p50 ms", "p99 ms", "highest rate held for 10 s");
    let rows = [0, 1].map(|who| {
        let of = |figure: fn(&Answered) -> f64| median(steady[who].iter().map(figure));
        let (p50, p99, rate) = (of(|one| one.p50), of(|one| one.p99), highest[who]);
        let rate_text = rate.map_or("-".into(), |rate| rate.to_string());
        println!("{:<8}{:>10.2}{:>10.2}{rate_text:>28}", NAMES[who], p50 / 1e6, p99 / 1e6);
        json!({ "name": NAMES[who], "p50": p50, "p99": p99, "highest_rate": rate })
    });
    let p50 = median(steady[0].iter().zip(&steady[1]).map(|(own, peer)| own.p50 / peer.p50));
    let rate = highest[0].zip(highest[1]).map(|(own, peer)| own as f64 / peer as f64);
    let rate_text = rate.map_or("not known".into(), |rate| format!("{rate:.2}"));
    println!("rialto / peer: p50 {p50:.2}, highest rate {rate_text}");
    json!({ "rows": rows, "p50_to_peer": p50, "rate_to_peer": rate })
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
