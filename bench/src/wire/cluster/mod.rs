//! `cluster`: what replication costs. The same orders go to a venue without a cluster, to one voter and to three.
//!
//! Produces for each the round trip at a low rate, the highest rate that it sustains, and the CPU time of its nodes for
//! one order. See the README beside this crate.

mod melin;
mod nodes;
mod peer;

use clap::Args;
use rialto_control::host::wire::Bridge;
use serde_json::{Value, json};

use super::args::{AgainstArgs, CommonArgs};
use super::client::{PATIENCE_NS, SILENCE_NS};
use super::place::Place;
use super::rows::Plan;
use super::{search, sustain, write_json};
use nodes::{Cpu, Load, Site, Trial};
pub(crate) use nodes::{Yielding, free_ports};

#[derive(Args)]
pub struct ClusterArgs {
    /// Rounds for the round trip or for `--catch-up`; each measures every row
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Orders per second while the round trip is measured
    #[arg(long, default_value_t = 10_000, value_name = "N", value_parser = clap::value_parser!(u64).range(100..=RATE_AIM))]
    rate: u64,
    /// Length of each measurement, in seconds
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Orders per datagram while the highest rate is searched
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=28))]
    packed: u64,
    /// Only check in one short round that every order is answered
    #[arg(long)]
    quick: bool,
    /// Measure instead how fast a new copy fetches and applies a day of so many orders
    #[arg(long, value_name = "ORDERS", conflicts_with_all = ["quick", "json", "against"], value_parser = clap::value_parser!(u64).range(100_000..=30_000_000))]
    catch_up: Option<u64>,
    /// Measure instead three voters in turn with the exchange Melin 0.15.0, whose programs are in DIR: the round trip at 43,000
    /// orders a second, and the highest rate held for 10 s
    #[arg(long, value_name = "DIR", conflicts_with_all = ["catch_up", "against", "rate", "seconds", "packed"])]
    peer: Option<std::path::PathBuf>,
    #[command(flatten)]
    against: AgainstArgs,
    #[command(flatten)]
    common: CommonArgs,
}

/// Voters of each row, and its name. The last row is that of `--against`.
const ROWS: [(usize, &str); 4] =
    [(0, "no cluster"), (1, "1 voter"), (3, "3 voters"), (3, "3, against")];
/// What three voters may add to the median round trip of one, ns.
const ADDED_AIM_NS: f64 = 45_000.0;
/// The peak of a day with a billion orders, a second.
const RATE_AIM: u64 = 215_000;
/// A thread that works for more than this share of the time is the limit.
const BUSY: f64 = 0.85;

/// What was measured with one number of voters.
#[derive(Default)]
struct Row {
    /// One for each round.
    rounds: Vec<Trial>,
    /// The highest rate that held, and its trial.
    highest: Option<(u64, Trial)>,
}

impl Row {
    /// The median over the rounds, ns.
    fn round_trip(&self, quantile: f64) -> f64 {
        median(self.rounds.iter().map(|trial| trial.out.latency.value_at_quantile(quantile) as f64))
    }

    /// What the median round trip is longer than that of `other` in the same round; the median over the rounds, ns.
    fn added_to(&self, other: &Row) -> f64 {
        let p50 = |trial: &Trial| trial.out.latency.value_at_quantile(0.5) as f64;
        median(self.rounds.iter().zip(&other.rounds).map(|(own, other)| p50(own) - p50(other)))
    }

    /// CPU time of the order path for one order, ns: of the leader and of a follower at the low rate, then at the highest.
    fn costs(&self) -> [Option<f64>; 4] {
        let of = |trial: &Trial, node: usize| Some(trial.costs.get(node)?.path.round());
        let low = |node| {
            let rounds: Option<Vec<_>> = self.rounds.iter().map(|trial| of(trial, node)).collect();
            rounds.map(|costs| median(costs.into_iter()))
        };
        let high = |node| of(&self.highest.as_ref()?.1, node);
        [low(0), low(1), high(0), high(1)]
    }

    fn rate(&self) -> Option<u64> {
        self.highest.as_ref().map(|(rate, _)| *rate)
    }
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

pub fn run(args: &ClusterArgs) -> Result<(), String> {
    let plan = args.common.plan(Vec::new())?;
    if let Some(dir) = &args.peer {
        return peer::run(args, dir, plan);
    }
    let against = args.against.plan(&plan)?;
    let cpus = core_affinity::get_core_ids().unwrap_or_default().into_iter().map(|core| core.id);
    let spare =
        Vec::from_iter(cpus.filter(|id| ![plan.cpus.server, plan.cpus.client].contains(id)));
    let cpus = spare.first_chunk().copied().map_or(Cpu::WithClient, Cpu::Own);
    let bridge = Bridge::new(4).inspect_err(|why| eprintln!("AF_XDP is not measured: {why}"));
    let mut all = Vec::new();
    for hosts in [None].into_iter().chain(bridge.ok().map(Some)) {
        let site = Site { place: &Place::around(hosts)?, plan: &plan, cpus };
        if let Some(orders) = args.catch_up {
            catch_up(orders, args.rounds, &site)?;
            continue;
        }
        let rows = measure(args, &site, against.as_ref())?;
        tell(args, &site, &rows);
        all.extend(ROWS.iter().zip(&rows).map(|(name, row)| as_json(*name, row, &rows)));
    }
    let mut conditions = crate::host::conditions(Some(plan.cpus.client), args.rounds as usize);
    conditions["followers_share_cpu"] = (cpus == Cpu::WithClient).into();
    (conditions["rate"], conditions["packed"]) = (args.rate.into(), args.packed.into());
    write_json(args.common.json.as_deref(), &json!({ "rows": all, "conditions": conditions }))
}

/// Prints the commands a second of a copy that begins `orders` behind one voter, in each round.
fn catch_up(orders: u64, rounds: u32, site: &Site) -> Result<(), String> {
    let ms = orders * 1_000 / RATE_AIM;
    let load = Load { rate: RATE_AIM, packed: 25, ms, patience_ns: PATIENCE_NS };
    for _ in 0..rounds {
        let (commands, ns) = site.catch_up(load)?;
        println!(
            "over {}: a copy fetched and applied {commands} commands in {:.2} s, {:.2} M commands/s",
            site.network(),
            ns as f64 / 1e9,
            commands as f64 * 1e3 / ns as f64
        );
    }
    Ok(())
}

/// Err: most orders at the low rate were not accepted, or with `--quick` any.
fn measure(args: &ClusterArgs, site: &Site, against: Option<&Plan>) -> Result<Vec<Row>, String> {
    let (rounds, ms) = if args.quick { (1, 500) } else { (args.rounds, args.seconds * 1_000) };
    let sites =
        Vec::from_iter([*site; 3].into_iter().chain(against.map(|plan| Site { plan, ..*site })));
    let mut rows = Vec::from_iter(sites.iter().map(|_| Row::default()));
    for round in 1..=rounds {
        for (((voters, name), row), site) in ROWS.into_iter().zip(&mut rows).zip(&sites) {
            let load = Load { rate: args.rate, packed: 1, ms, patience_ns: PATIENCE_NS };
            let trial = site.trial(voters, load)?;
            let lost = trial.out.unanswered + trial.out.rejected + trial.out.not_applied;
            let fault = format!("{name}: {lost} of {} orders were not accepted", trial.out.sent);
            match lost {
                0 => {}
                _ if args.quick || lost > trial.out.sent / 2 => return Err(fault),
                // The client repeats nothing, and a small socket buffer is full after a pause of some 20 ms.
                _ => eprintln!("{fault}"),
            }
            row.rounds.push(trial);
        }
        eprintln!("round {round} of {rounds}");
    }
    if !args.quick {
        search::highest((rows.len(), RATE_AIM), |index, rate| {
            let (voters, name) = ROWS[index];
            let load = Load { rate, packed: args.packed as usize, ms, patience_ns: SILENCE_NS };
            let trial = sites[index].trial(voters, load)?;
            let is_held = sustain::holds(&trial.out, rate);
            eprintln!(
                "{name}, {rate} orders/s: {}; answered {:.0}/s, {} unanswered",
                if is_held { "held" } else { "not held" },
                trial.out.rate(),
                trial.out.unanswered
            );
            if is_held {
                rows[index].highest = Some((rate, trial));
            }
            Ok(is_held)
        })?;
    }
    Ok(rows)
}

fn tell(args: &ClusterArgs, site: &Site, rows: &[Row]) {
    let us = |ns: f64| format!("{:.1}", ns / 1_000.0);
    let network = site.network();
    let line = |name: &str, cells: [&str; 8]| {
        println!("{name:<10}{}", String::from_iter(cells.map(|cell| format!("{cell:>11}"))));
    };
    println!("\n{} over {network}; times in us", rows[2].rounds[0].path);
    println!(
        "{:18}{:<50}at the highest rate",
        "",
        format!("round trip and CPU time at {}/s", args.rate)
    );
    line("", ["p50", "p99", "added p50", "leader", "follower", "orders/s", "leader", "follower"]);
    for ((_, name), row) in ROWS.iter().zip(rows) {
        let [p50, p99, added] =
            [row.round_trip(0.5), row.round_trip(0.99), row.added_to(&rows[0])].map(us);
        let rate = row.rate().map_or("-".into(), |rate| rate.to_string());
        let cpu = row.costs().map(|ns| ns.map_or("-".into(), us));
        line(name, [&p50, &p99, &added, &cpu[0], &cpu[1], &rate, &cpu[2], &cpu[3]]);
    }
    println!("leader, follower: CPU time of that node's order path for one order, without polling");
    if args.quick {
        return println!("every order was answered; there are too few to judge the times");
    }
    let word = |is_met| if is_met { "met" } else { "MISSED" };
    let (added, rate) = (rows[2].added_to(&rows[1]), rows[2].rate().unwrap_or(0));
    println!(
        "3 voters add {} us to the median round trip of 1 voter (aim {}: {}), and sustain {rate} \
         orders/s (aim {RATE_AIM}: {}).",
        us(added),
        us(ADDED_AIM_NS),
        word(added <= ADDED_AIM_NS),
        word(rate >= RATE_AIM)
    );
    if let Some(other) = rows.get(3) {
        let times = match other.rate().map(|other| rate as f64 / other as f64) {
            Some(times) => format!(
                "That is {times:.2} times the rate of the other program (aim 2: {})",
                word(times >= 2.0)
            ),
            None => "The other program held no rate".into(),
        };
        println!("{times}. This one takes {} us more at p50.", us(rows[2].added_to(other)));
    }
    println!("{}", limits(site, &rows[2]));
}

/// What limits three voters on this host, in sentences.
fn limits(site: &Site, row: &Row) -> String {
    let mut text = String::from(match site.cpus {
        Cpu::WithClient | Cpu::Shared => {
            "Both followers and the client take turns on one CPU, so an order also waits for their turns."
        }
        Cpu::Own(_) => "Each node's order path and the client have a CPU of their own.",
    });
    text += " The sender's CPU also does the receiver's work in the kernel, and all nodes write to one disk.\n";
    let Some((rate, trial)) = &row.highest else { return text + "No rate held." };
    let share = |ns: f64| ns * *rate as f64 / 1e9;
    let (leader, all) = (trial.costs[0].path, trial.costs.iter().map(|c| c.path + c.others).sum());
    text += &format!(
        "At {rate} orders/s the leader's order path works {:.0}% of the time, and all threads of \
         the three nodes take {:.1} CPUs. ",
        100.0 * share(leader),
        share(all)
    );
    text + match share(leader) > BUSY {
        true => "The leader's order path is the limit.",
        false => {
            "The leader's order path is not the limit: the CPUs that it shares with the other \
             threads are, or orders are lost while a thread waits for one (without root, \
             net.core.rmem_max limits the sockets' buffers)."
        }
    }
}

fn as_json((voters, name): (usize, &str), row: &Row, rows: &[Row]) -> Value {
    let [leader, follower, leader_at_highest, follower_at_highest] = row.costs();
    json!({
        "name": name,
        "voters": voters,
        "path": row.rounds[0].path,
        "p50": row.round_trip(0.5),
        "p99": row.round_trip(0.99),
        "added_p50": row.added_to(&rows[0]),
        "highest_rate": row.rate(),
        "leader_cpu_ns": leader,
        "follower_cpu_ns": follower,
        "leader_cpu_ns_at_highest": leader_at_highest,
        "follower_cpu_ns_at_highest": follower_at_highest,
    })
}
