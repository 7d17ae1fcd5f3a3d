//! `sustain`: rates that must hold for many seconds, AF_XDP at both ends; and the highest that does.
//!
//! Produces latencies from the time an order was due, what became of every order, and how idle the
//! exchange was meanwhile: whether it or the generator is the limit.

use std::net::SocketAddrV4;

use clap::Args;
use rialto_base::clock::SystemClock;
use rialto_base::types::Nanos;
use rialto_control::status::Status;
use serde_json::{Value, json};

use crate::real::Rules;
use crate::runner::Format::{Decimals, Percent, Ratio, Time};
use crate::runner::Quantile::{Max, P50, P90, P99, P999, P9999};
use crate::runner::search::Tried;
use crate::runner::{Record, Rounds, rounded};

use super::again::Again;
use super::args::{AGAINST_ROUNDS, AgainstArgs, CommonArgs};
use super::client::{Client, Outcome, SILENCE_NS};
use super::login;
use super::place::{Place, check_interrupt};
use super::rows::{
    self, Part, Plan, Row, XDP_CLIENT_PORT, as_client, gateway, setting, with_xdp_port,
};
use super::search::{Highest, Server};
use super::venue::{Setting, Venue, cpu_ns};

#[derive(Args)]
pub struct SustainArgs {
    /// Orders per second [default: 215000 for 30 s with one order per datagram, then 1000000 for 10
    /// s with several]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    rate: Option<u64>,
    /// Orders per datagram, with --rate
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=28))]
    packed: u64,
    /// Length in seconds, with --rate, and of each try of --search [default: 10; 1 for --search
    /// with --against]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    seconds: Option<u64>,
    /// Find the highest sustained rate of the venue and of a bare echo, with one and with several
    /// orders per datagram
    #[arg(long, conflicts_with = "rate")]
    search: bool,
    /// With snapshots; then kill the venue and start it again: prints what the day took, and how long
    /// the restart
    #[arg(long, conflicts_with = "search")]
    restart: bool,
    /// How often everything is measured [default: 1; with --against 5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: Option<u32>,
    /// Rules of the venue, and the orders that go with them
    #[arg(long, value_enum, default_value = "plain")]
    rules: Rules,
    #[command(flatten)]
    against: AgainstArgs,
    #[command(flatten)]
    common: CommonArgs,
}

/// A rate, and for how long.
#[derive(Clone, Copy, Debug)]
struct Goal {
    rate: u64,
    packed: usize,
    seconds: u64,
}

impl std::fmt::Display for Goal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/s, {} per datagram", self.rate, self.packed)
    }
}

/// The exchange's thread, between two looks.
#[derive(Clone, Copy, Default, Debug)]
struct Share {
    /// Part of the time that went into cycles without work. `None` for the echo.
    idle: Option<f64>,
    /// Duty cycles with work.
    busy_cycles: u64,
    /// Longest of them since the start, ns.
    longest_cycle_ns: u64,
}

/// What came of a goal.
struct Held {
    server: Server,
    goal: Goal,
    out: Outcome,
    /// Zeros for the echo.
    share: Share,
    path: String,
    /// CPU time of each thread of the exchange, ms.
    cpu_ms: Vec<(String, u64)>,
    /// What the exchange counted as lost or refused.
    faults: Vec<(String, u64)>,
    /// What a restart found, where one was asked for.
    again: Option<Again>,
}

/// Packing of the second default goal.
const PACKED: usize = 25;
/// The generator does not keep its schedule if it sends half of the datagrams later than this, ns. One that keeps it
/// is late by less than a microsecond at p50.
const BEHIND_NS: u64 = 1_000_000;
/// A try of the search that fails while the hypervisor takes so many ms of each second says little about the server. It is
/// repeated, so often at most.
const STOLEN_MS: u64 = 80;
const REPEATS_MAX: u32 = 3;

impl Held {
    fn is_held(&self) -> bool {
        self.out.sent >= self.goal.rate * self.goal.seconds && self.out.holds(self.goal.rate)
    }

    fn tried(&self) -> Tried {
        match self.is_held() {
            true => Tried::Held,
            false if P50.of(&self.out.lateness) > BEHIND_NS => Tried::GeneratorFailed,
            false => Tried::ServerFailed,
        }
    }

    fn record(&self) -> Record {
        let Held { goal, out, share, .. } = self;
        out.details("  from due to answer", &[P50, P90, P99, P999, P9999, Max])
            .count("not_applied", out.not_applied)
            .field("name", format!("sustain {goal}"))
            .field("rate", goal.rate)
            .field("packed", goal.packed)
            .field("seconds", goal.seconds)
            .field("held", self.is_held())
            .field("limited_by_generator", self.tried() == Tried::GeneratorFailed)
            .field("path", self.path.as_str())
            .field("exchange_idle", share.idle.map(|idle| rounded(idle, 3)))
            .field("exchange_busy_cycles", share.busy_cycles)
            .field("exchange_longest_cycle_ns", share.longest_cycle_ns)
            .field("exchange_cpu_ms", Value::from_iter(self.cpu_ms.clone()))
            .field("exchange_counted", Value::from_iter(self.faults.clone()))
            .field("restart", self.again.as_ref().map(Again::as_json))
    }

    fn print(&self) {
        let Held { server, goal, out, share, path, .. } = self;
        println!(
            "{}, {goal}, {} s over {path}: {}",
            server.name(),
            goal.seconds,
            self.tried().words()
        );
        println!("{}", self.record());
        let late = Record::new("  the generator sent late by");
        println!("{}", late.quantiles(&[P50, P99, Max], Time, |q| q.of(&out.lateness)));
        if *server == Server::Echo {
            return;
        }
        let per_cycle = out.sent as f64 / share.busy_cycles.max(1) as f64;
        let exchange = Record::new("  exchange")
            .column("idle", Percent, share.idle)
            .column("orders per busy cycle", Decimals(1), per_cycle)
            .column("longest cycle", Time, share.longest_cycle_ns)
            .count("executions", out.executed)
            .notes(self.faults.iter().map(|(name, count)| format!("{name} = {count}")));
        println!("{exchange}");
        let cpu = Record::new("  its threads' CPU time, ms");
        println!("{}", self.cpu_ms.iter().fold(cpu, |cpu, (name, ms)| cpu.count(name, *ms)));
        if let Some(again) = &self.again {
            again.tell(out.sent);
        }
    }
}

pub fn run(args: &SustainArgs) -> Result<(), String> {
    let plan = Plan { rules: args.rules, ..args.common.plan(Vec::new())? };
    let against = args.against.plan(&plan)?;
    let rounds = args.rounds.unwrap_or(if against.is_some() { AGAINST_ROUNDS } else { 1 });
    let seconds = args.seconds.unwrap_or(if args.search && against.is_some() { 1 } else { 10 });
    let place = Place::make()?;
    let try_on = |server, goal| {
        let held = match (server, &against) {
            (Server::Echo, _) => try_echo(&place, &plan, goal),
            (Server::Against, Some(against)) => try_goal(&place, against, goal, args.restart),
            _ => try_goal(&place, &plan, goal, args.restart),
        };
        held.map(|held| Held { server, ..held }).inspect(Held::print)
    };
    let mut whole =
        json!({ "against": against.as_ref().map(|plan| plan.program.display().to_string()) });
    let mut all = Vec::new();
    if args.search {
        let highest = Highest::search(rounds, against.is_some(), |server, packed, rate| {
            let mut repeats = 0..REPEATS_MAX;
            loop {
                let held = try_on(server, Goal { rate, packed, seconds })?;
                let (tried, stolen_ms) = (held.tried(), held.out.stolen_ms);
                all.push(held);
                if tried == Tried::Held
                    || stolen_ms < STOLEN_MS * seconds
                    || repeats.next().is_none()
                {
                    return Ok(tried);
                }
                println!("  the hypervisor took {stolen_ms} ms: trying again");
            }
        })?;
        highest.tell();
        whole["search"] = highest.as_json();
    } else {
        let goals = match args.rate {
            Some(rate) => vec![Goal { rate, packed: args.packed as usize, seconds }],
            None => vec![
                Goal { rate: 215_000, packed: 1, seconds: 30 },
                Goal { rate: 1_000_000, packed: PACKED, seconds: 10 },
            ],
        };
        let mut servers = vec![Server::Venue];
        servers.extend(against.as_ref().map(|_| Server::Against));
        let mut ratios = Vec::new();
        for goal in goals {
            let series =
                Rounds::new(rounds as usize).run(&servers, |server, _| try_on(**server, goal))?;
            if let [own, other] = &series[..] {
                let record = Record::new(format!("{goal}, rialto / against"))
                    .quantiles(&[P50, P99], Ratio, |q| own.ratio_to(other, |held| held.out.ns(q)))
                    .field("rate", goal.rate)
                    .field("packed", goal.packed);
                println!("{record}");
                ratios.push(record);
            }
            all.extend(series.into_iter().flatten());
        }
        whole["ratios"] = ratios.into();
    }
    let of = |server| all.iter().filter(move |held| held.server == server);
    whole["goals"] = of(Server::Venue).map(Held::record).collect();
    whole["goals_against"] = of(Server::Against).map(Held::record).collect();
    whole["goals_echo"] = of(Server::Echo).map(Held::record).collect();
    whole["conditions"] = crate::host::conditions(Some(plan.cpus.client), rounds as usize);
    whole["conditions"]["real_venue"] = (plan.rules == Rules::Venue).into();
    args.common.json.write(whole)?;
    let missed = of(Server::Venue).filter(|held| !held.is_held()).count();
    match args.search || missed == 0 {
        true => Ok(()),
        false => Err(format!("{missed} of {} rates did not hold", of(Server::Venue).count())),
    }
}

/// One goal on the bare echo.
fn try_echo(place: &Place, plan: &Plan, goal: Goal) -> Result<Held, String> {
    check_interrupt()?;
    let parts = vec![Part { rate: goal.rate, packed: goal.packed, ms: goal.seconds * 1_000 }];
    let run = rows::round(place, &Plan { parts, ..plan.clone() }, &[Row::Floor])?.pop();
    let (out, path) =
        run.and_then(|mut run| Some((run.outcomes.pop()?, run.path))).ok_or("no run")?;
    let (share, cpu_ms, faults) = Default::default();
    Ok(Held { server: Server::Echo, goal, out, share, path, cpu_ms, faults, again: None })
}

/// One goal on a fresh venue, which is killed and started `again` if asked.
fn try_goal(place: &Place, plan: &Plan, goal: Goal, again: bool) -> Result<Held, String> {
    check_interrupt()?;
    place.settle()?;
    let setting = Setting { snapshots: again, ..setting(place, plan, plan.path) };
    let mut venue = Venue::start(place, &setting)?;
    let mut held = as_client(place, plan.cpus, || {
        let local = SocketAddrV4::new(place.client(), XDP_CLIENT_PORT);
        with_xdp_port(local, plan, |port, errand| load(place, plan, goal, port, errand, &mut venue))
    })?;
    held.path = venue.path.clone();
    if again {
        (venue, held.again) = Again::measure(venue, place, &setting).map(|(v, a)| (v, Some(a)))?;
    }
    venue.stop()?;
    Ok(held)
}

fn load(
    place: &Place,
    plan: &Plan,
    goal: Goal,
    mut port: rialto_net::XdpPort,
    errand: &mut dyn FnMut(),
    venue: &mut Venue,
) -> Result<Held, String> {
    let clock = SystemClock::new();
    let server = gateway(place);
    let mut seats = login::seats(&mut port, server, &clock, plan.sessions, &mut *errand)?;
    seats.iter_mut().for_each(|seat| seat.flow.follow(plan.rules));
    let mut client = Client::new(port, server, clock, seats);
    for _ in 0..10 {
        errand();
        client.one_in_flight(15_000_000, SILENCE_NS);
    }
    let quiet = venue.status()?;
    let before = cpu_ns(quiet.1.pid);
    let out = client.open_loop(goal.rate, goal.packed, goal.rate * goal.seconds, SILENCE_NS)?;
    let after = cpu_ns(quiet.1.pid);
    let last = venue.status()?;
    let cpu_ms = after
        .into_iter()
        .map(|(name, ns)| {
            let was = before.iter().find(|(known, _)| *known == name).map_or(0, |(_, ns)| *ns);
            (name, ns.saturating_sub(was) / 1_000_000)
        })
        .collect();
    let (share, faults) = (Share::between(&quiet, &last), faults(&last.1));
    let (server, path) = (Server::Venue, String::new());
    Ok(Held { server, goal, out, share, path, cpu_ms, faults, again: None })
}

/// The thread that orders pass.
pub const THREAD: &str = "rialto-ingress";

impl Share {
    fn between((from, first): &(Nanos, Status), (to, last): &(Nanos, Status)) -> Share {
        let get =
            |status: &Status, name: &str| status.threads.get(THREAD)?.counters.get(name).copied();
        let more = |name: &str| Some(get(last, name)? - get(first, name)?);
        Share {
            // The times are those of the reading, some ms after the counts.
            idle: more("busy_ns")
                .map(|ns| (1.0 - ns as f64 / to.since(*from).max(1) as f64).max(0.0)),
            busy_cycles: more("busy_cycles").unwrap_or(0),
            longest_cycle_ns: get(last, "longest_cycle_ns").unwrap_or(0),
        }
    }
}

/// Counters of the exchange that tell of something lost, refused or dropped, where they are not 0.
fn faults(status: &Status) -> Vec<(String, u64)> {
    const NAMES: [(&str, &[&str]); 4] = [
        ("nic", &["frames_crowded_out", "kick_refusals", "kernel_lost", "frames_refused"]),
        ("gateway_ingress", &["floods", "no_room", "throttled_messages", "jumps"]),
        ("publisher", &["datagrams_dropped"]),
        ("gateway_egress", &["undecodable"]),
    ];
    let mut all = Vec::new();
    for (agent, names) in NAMES {
        for name in names {
            let count = status.counter(agent, name);
            if count > 0 {
                all.push((format!("{agent}.{name}"), count));
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    #[test]
    fn a_rate_or_a_length_of_0_is_refused() {
        let is_taken = |words: [&str; 4]| {
            let words = ["rialto-bench", "sustain"].into_iter().chain(words);
            crate::Cli::try_parse_from(words).is_ok()
        };
        assert!(is_taken(["--rate", "215000", "--seconds", "30"]));
        assert!(!is_taken(["--rate", "0", "--seconds", "30"]));
        assert!(!is_taken(["--rate", "215000", "--seconds", "0"]));
    }
}
