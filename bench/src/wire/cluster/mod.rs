//! `cluster`: what replication costs. The same orders go to a venue without a cluster, to one voter and to three.
//!
//! Produces for each the round trip at a low rate, the highest rate that it sustains, and the CPU time of its nodes for
//! one order. See the README beside this crate.

mod melin;
mod nodes;
mod peer;

use clap::Args;
use rialto_host::wire::Bridge;

use super::args::{AgainstArgs, CommonArgs};
use super::client::{PATIENCE_NS, SILENCE_NS};
use super::place::Place;
use super::rows::Plan;
use crate::real::Rules;
use crate::runner::Format::{Time, Whole};
use crate::runner::Quantile::{P50, P99};
use crate::runner::aim::{at_least, at_most};
use crate::runner::search::{self, Search, Tried};
use crate::runner::{Record, Rounds, Series, ratio, table, time};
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
    /// Length of each measurement, in seconds [default: 1; with --peer 10]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: Option<u64>,
    /// Rules of the venue, and the orders that go with them
    #[arg(long, value_enum, default_value = "plain")]
    rules: Rules,
    /// Measure only the rows with so many voters; 0 is the venue without a cluster
    #[arg(long, value_name = "N,...", value_delimiter = ',', default_value = "0,1,3", value_parser = ["0", "1", "3"], conflicts_with = "catch_up")]
    voters: Vec<String>,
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
    /// orders a second, and the highest rate. rialto runs the real venue
    #[arg(long, value_name = "DIR", conflicts_with_all = ["catch_up", "against", "rate", "packed", "rules", "voters"])]
    peer: Option<std::path::PathBuf>,
    #[command(flatten)]
    against: AgainstArgs,
    #[command(flatten)]
    common: CommonArgs,
}

impl ClusterArgs {
    /// The length of each measurement, ms.
    fn ms(&self) -> u64 {
        let usual = if self.peer.is_some() { 10 } else { 1 };
        if self.quick { 500 } else { 1_000 * self.seconds.unwrap_or(usual) }
    }
}

/// What a row runs.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Setup {
    name: &'static str,
    voters: usize,
}

const NO_CLUSTER: Setup = Setup { name: "no cluster", voters: 0 };
const ONE: Setup = Setup { name: "1 voter", voters: 1 };
const THREE: Setup = Setup { name: "3 voters", voters: 3 };
/// With the program of `--against`.
const AGAINST: Setup = Setup { name: "3, against", voters: 3 };

/// What three voters may add to the median round trip of one, us.
const ADDED_AIM_US: f64 = 45.0;
/// The peak of a day with a billion orders, a second.
const RATE_AIM: u64 = 215_000;
/// A thread that works for more than this share of the time is the limit.
const BUSY: f64 = 0.85;

/// What was measured with one number of voters.
struct Row {
    setup: Setup,
    /// At the low rate.
    rounds: Series<Trial>,
    /// The highest rate that held, and its trial.
    highest: Option<(u64, Trial)>,
}

impl Row {
    /// What the median round trip is longer than that of `other`, ns.
    fn added_to(&self, other: &Row) -> f64 {
        self.rounds.added_to(&other.rounds, |trial| trial.out.ns(P50))
    }

    fn rate(&self) -> Option<u64> {
        self.highest.as_ref().map(|(rate, _)| *rate)
    }

    /// `base` is the row without a cluster.
    fn record(&self, base: Option<&Row>) -> Record {
        let cpu_ns = |trial: &Trial, node: usize| {
            trial.costs.get(node).map_or(f64::NAN, |cost| cost.path.round())
        };
        let low = |node| self.rounds.median(|trial| cpu_ns(trial, node));
        let high = |node| self.highest.as_ref().map(|(_, trial)| cpu_ns(trial, node));
        Record::new(self.setup.name)
            .quantiles(&[P50, P99], Time, |q| self.rounds.median(|trial| trial.out.ns(q)))
            .figure("added_p50", "added p50", Time, base.map(|base| self.added_to(base)))
            .figure("leader_cpu_ns", "leader", Time, low(0))
            .figure("follower_cpu_ns", "follower", Time, low(1))
            .figure("highest_rate", "highest orders/s", Whole, self.rate())
            .figure("leader_cpu_ns_at_highest", "leader at highest", Time, high(0))
            .figure("follower_cpu_ns_at_highest", "follower at highest", Time, high(1))
            .field("name", self.setup.name)
            .field("voters", self.setup.voters)
            .field("path", self.rounds[0].path.as_str())
    }
}

fn find(rows: &[Row], setup: Setup) -> Option<&Row> {
    rows.iter().find(|row| row.setup == setup)
}

pub fn run(args: &ClusterArgs) -> Result<(), String> {
    let plan = Plan { rules: args.rules, ..args.common.plan(Vec::new())? };
    if let Some(dir) = &args.peer {
        return peer::run(args, dir, plan);
    }
    let against = args.against.plan(&plan)?;
    if against.is_some() && !args.voters.iter().any(|voters| voters == "3") {
        return Err("--against compares three voters: add 3 to --voters".into());
    }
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
        all.extend(report(args, &site, &rows));
    }
    let mut conditions = crate::host::conditions(Some(plan.cpus.client), args.rounds as usize);
    conditions["followers_share_cpu"] = (cpus == Cpu::WithClient).into();
    (conditions["rate"], conditions["packed"]) = (args.rate.into(), args.packed.into());
    conditions["real_venue"] = (plan.rules == Rules::Venue).into();
    conditions["seconds"] = (args.ms() as f64 / 1e3).into();
    args.common.json.write(Record::default().field("rows", all).field("conditions", conditions))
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
    let rounds = if args.quick { 1 } else { args.rounds };
    let ms = args.ms();
    let mut setups = Vec::from([NO_CLUSTER, ONE, THREE].map(|setup| (setup, *site)));
    setups.extend(against.map(|plan| (AGAINST, Site { plan, ..*site })));
    setups.retain(|(setup, _)| args.voters.contains(&setup.voters.to_string()));
    let series = Rounds::new(rounds as usize).run(&setups, |(setup, site), _| {
        let load = Load { rate: args.rate, packed: 1, ms, patience_ns: PATIENCE_NS };
        let trial = site.trial(setup.voters, load)?;
        let (lost, sent) = (trial.out.lost(), trial.out.sent);
        let fault = format!("{}: {lost} of {sent} orders were not accepted", setup.name);
        match lost {
            0 => {}
            _ if args.quick || lost > sent / 2 => return Err(fault),
            // The client repeats nothing, and a small socket buffer is full after a pause of some 20 ms.
            _ => eprintln!("{fault}"),
        }
        Ok(trial)
    })?;
    let rows = setups.iter().zip(series);
    let mut rows =
        Vec::from_iter(rows.map(|(&(setup, _), rounds)| Row { setup, rounds, highest: None }));
    if !args.quick {
        search::highest(vec![Search::from_guess(RATE_AIM); rows.len()], |index, rate| {
            let (setup, site) = setups[index];
            let load = Load { rate, packed: args.packed as usize, ms, patience_ns: SILENCE_NS };
            let trial = site.trial(setup.voters, load)?;
            let tried = Tried::held_if(trial.out.holds(rate));
            let name = format!("{}, {rate} orders/s, {}", setup.name, tried.words());
            eprintln!("{}", trial.out.details(name, &[P50]));
            if tried == Tried::Held {
                rows[index].highest = Some((rate, trial));
            }
            Ok(tried)
        })?;
    }
    Ok(rows)
}

/// Prints the figures of one site, and returns them.
fn report(args: &ClusterArgs, site: &Site, rows: &[Row]) -> Vec<Record> {
    let records = Vec::from_iter(rows.iter().map(|row| row.record(find(rows, NO_CLUSTER))));
    println!("\n{} over {}", rows[0].rounds[0].path, site.network());
    print!("{}", table(&format!("at {}/s", args.rate), &records));
    println!("leader, follower: CPU time of that node's order path for one order, without polling");
    if args.quick {
        println!("every order was answered; there are too few to judge the times");
    } else if let Some(three) = find(rows, THREE) {
        print_aims(three, rows);
        println!("{}", limits(site, three));
    }
    records
}

fn print_aims(three: &Row, rows: &[Row]) {
    let rate = |row: &Row| row.rate().unwrap_or(0) as f64;
    if let Some(one) = find(rows, ONE) {
        let added_us = three.added_to(one) / 1e3;
        println!("{}", at_most("p50 of 3 voters less that of 1:", added_us, ADDED_AIM_US, " us"));
    }
    println!("{}", at_least("highest rate of 3 voters:", rate(three), RATE_AIM as f64));
    if let Some(other) = find(rows, AGAINST) {
        let times = ratio(rate(three), rate(other));
        println!("{}", at_least("highest rate, rialto / against:", times, 2.0));
        println!("This program takes {} more at p50.", time(three.added_to(other)));
    }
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
