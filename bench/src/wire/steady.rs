//! `steady`: the tail of an order's way at the average rate of a day, beside the bare echo of row c.
//!
//! Both servers get the same orders on the same schedule, in turns, round by round. Produces latencies at the wire, and from
//! the time an order was due: of all orders and of the undisturbed ones, the venue's share of them within each round, and
//! who occupied the order path's CPU meanwhile, and for how long. See the README beside this crate.

use clap::Args;
use hdrhistogram::Histogram;
use serde_json::{Value, json};

use super::args::CommonArgs;
use super::occupied::{Occupied, TURN_NS};
use super::place::{Place, check_interrupt};
use super::results::median;
use super::rows::{self, Part, Plan, Row, Run};
use super::switches::{Runtime, Switches};
use super::undisturbed::{Cause, Classified, Evidence};
use super::{chart, write_json};

/// Orders a second, one in each datagram: a billion orders in a trading day of 6.5 hours.
pub const STEADY_RATE: u64 = 43_000;
/// Quantiles that are told, with their names.
const QUANTILES: [(&str, f64); 4] = [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)];
/// Most that the venue may take of the echo's: of which orders, and at which quantile.
const AIMS: [(Orders, usize, f64); 3] =
    [(Orders::AtTheWire, 1, 2.0), (Orders::Undisturbed, 1, 1.5), (Orders::Undisturbed, 2, 2.0)];
/// Fewer orders than this have no p99.9.
const ORDERS_MIN: u64 = 1_000;

/// Which orders a figure is of.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Orders {
    /// All, by the kernel's stamps. The other figures count from the time that an order was due.
    AtTheWire,
    All,
    Undisturbed,
    /// Also those for which the venue's background threads held the client up.
    WithBackground,
}

impl Orders {
    const ALL: [Orders; 4] =
        [Orders::AtTheWire, Orders::All, Orders::Undisturbed, Orders::WithBackground];

    fn title(self) -> &'static str {
        [
            "all orders at the wire",
            "all orders from their due time",
            "undisturbed orders",
            "undisturbed or server_on_client_cpu",
        ][self as usize]
    }
}

#[derive(Args)]
pub struct SteadyArgs {
    /// Rounds; each has both servers
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Seconds that each server is asked in a round
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Three rounds of 3 seconds: checks that every order is answered, judges no time
    #[arg(long, conflicts_with_all = ["rounds", "seconds"])]
    quick: bool,
    #[command(flatten)]
    common: CommonArgs,
}

/// One server in one round.
struct Served {
    run: Run,
    /// Err: what is missing to tell.
    occupied: Result<Occupied, String>,
    /// The same.
    classified: Result<Classified, String>,
}

impl Served {
    fn latencies(&self, orders: Orders) -> Option<&Histogram<u64>> {
        match orders {
            Orders::AtTheWire => Some(&self.run.wire.as_ref()?.latency),
            Orders::All => Some(&self.run.outcomes[0].latency),
            Orders::Undisturbed => Some(&self.classified.as_ref().ok()?.undisturbed),
            Orders::WithBackground => Some(&self.classified.as_ref().ok()?.with_background),
        }
    }

    /// By [`QUANTILES`], ns; `None` of too few orders.
    fn quantiles(&self, orders: Orders) -> Option<[f64; 4]> {
        let latencies = self.latencies(orders).filter(|all| all.len() >= ORDERS_MIN)?;
        Some(QUANTILES.map(|(_, q)| latencies.value_at_quantile(q) as f64))
    }

    /// What these orders are of all, 0 to 1.
    fn share(&self, orders: Orders) -> Option<f64> {
        Some(self.classified.as_ref().ok()?.share(self.latencies(orders)?.len()))
    }
}

pub fn run(args: &SteadyArgs) -> Result<(), String> {
    let (rounds, seconds) = if args.quick { (3, 3) } else { (args.rounds, args.seconds) };
    let plan =
        args.common.plan(vec![Part { rate: STEADY_RATE, packed: 1, ms: seconds * 1_000 }])?;
    let plan = Plan { keeps_timeline: true, ..plan };
    let place = Place::make()?;
    println!("{STEADY_RATE} orders/s, one per datagram, {rounds} rounds of {seconds} s each");
    let mut all: Vec<[Served; 2]> = Vec::new();
    for round in 0..rounds {
        // Another one begins in each round.
        let mut pair =
            if round % 2 == 0 { [Row::Floor, Row::VenueXdp] } else { [Row::VenueXdp, Row::Floor] };
        let [first, second] = pair.map(|row| served(&place, &plan, row));
        pair.sort_by_key(|row| row.index());
        let (first, second) = (first?, second?);
        let both = if first.run.row == pair[0] { [first, second] } else { [second, first] };
        tell_round(round + 1, &both);
        all.push(both);
    }
    tell_medians(&all);
    let verdicts = verdicts(&all);
    for (text, held) in &verdicts {
        let word = if *held { "held" } else { "MISSED" };
        println!("{text}: {}", if args.quick { "not judged" } else { word });
    }
    tell_occupied(&all);
    write_json(args.common.json.as_deref(), &as_json(&plan, &all, &verdicts, args.quick))?;
    let lost: u64 = all.iter().flatten().map(|served| lacking(&served.run)).sum();
    match lost {
        0 => Ok(()),
        lost => Err(format!("{lost} orders have no answer, or were refused")),
    }
}

/// Orders that were not accepted or not answered.
fn lacking(run: &Run) -> u64 {
    run.outcomes.iter().map(|out| out.unanswered + out.rejected + out.not_applied).sum()
}

/// One server's part of a round, and who had its CPU meanwhile.
fn served(place: &Place, plan: &Plan, row: Row) -> Result<Served, String> {
    check_interrupt()?;
    let runtime = Runtime::find();
    let server_cpu = Switches::watch(plan.cpus.server, runtime.clone().ok());
    let client_cpu = Switches::watch(plan.cpus.client, None);
    let mut run = rows::round(place, plan, &[row])?.pop().ok_or("no run")?;
    let [server_cpu, client_cpu] = [server_cpu, client_cpu].map(|cpu| cpu?.recorded());
    let window = run.windows.first().copied().unwrap_or_default();
    let occupied = server_cpu.as_ref().map(|cpu| Occupied::of(&cpu.turns, window, &run.threads));
    let occupied = occupied.map_err(String::clone);
    let timeline = run.outcomes[0].timeline.take().ok_or("no timeline")?;
    let classified = runtime.and_then(|_| {
        let evidence = Evidence {
            server_cpu: &server_cpu?,
            client_cpu: &client_cpu?.turns,
            serving: occupied.as_ref()?.serves,
            client: run.client_thread,
            own: &Vec::from_iter(run.threads.iter().map(|(thread, _)| *thread)),
        };
        Ok(Classified::of(&timeline, &evidence))
    });
    Ok(Served { run, occupied, classified })
}

/// By [`QUANTILES`]: the venue's to the echo's in the same round, the median over the rounds that have both.
fn ratios(all: &[[Served; 2]], orders: Orders) -> [f64; 4] {
    let rounds =
        all.iter().filter_map(|[echo, venue]| venue.quantiles(orders).zip(echo.quantiles(orders)));
    let rounds: Vec<_> = rounds.collect();
    std::array::from_fn(|at| {
        median(rounds.iter().map(|(venue, echo)| venue[at] / echo[at]).collect())
    })
}

/// A ratio that is not known holds no aim.
fn verdicts(all: &[[Served; 2]]) -> Vec<(String, bool)> {
    let aim = |(orders, quantile, limit): (Orders, usize, f64)| {
        let (ratio, name) = (ratios(all, orders)[quantile], QUANTILES[quantile].0);
        let text =
            format!("{name} of {}, rialto / echo: {ratio:.2} of at most {limit}", orders.title());
        (text, ratio <= limit)
    };
    let mut verdicts: Vec<(String, bool)> = AIMS.map(aim).into();
    let known: Vec<&Occupied> =
        all.iter().filter_map(|[_, venue]| venue.occupied.as_ref().ok()).collect();
    if !known.is_empty() {
        verdicts.push(background(&Occupied::together(&known)));
    }
    verdicts
}

/// How long the venue's background threads had the order path's CPU.
fn background(together: &Occupied) -> (String, bool) {
    let what = "longest turn of a background thread on the order path's CPU";
    let Some((ns, name)) = together.longest_background() else {
        return (format!("{what}: none ran there"), true);
    };
    let (turns, long) = together.background();
    let (longest, limit) = (chart::time(ns as f64), chart::time(TURN_NS as f64));
    let text =
        format!("{what}: {longest} ({name}) of at most {limit}; {long} of {turns} were longer");
    (text, ns <= TURN_NS)
}

/// A figure for each of [`QUANTILES`], in a row.
fn figures(values: [f64; 4], text: fn(f64) -> String) -> String {
    let named = QUANTILES.iter().zip(values).map(|((name, _), x)| format!("{name} {:>7}", text(x)));
    named.collect::<Vec<_>>().join("  ")
}

fn multiple(ratio: f64) -> String {
    format!("{ratio:.2}")
}

fn tell_round(round: u32, both: &[Served; 2]) {
    for (name, served) in ["echo", "rialto"].iter().zip(both) {
        let times = |orders| {
            served.quantiles(orders).map_or("too few".into(), |ns| figures(ns, chart::time))
        };
        let out = &served.run.outcomes[0];
        println!(
            "round {round:>2} {name:<6} {}   {} orders, {} without an answer, {} stamps missing; hypervisor took {} ms",
            times(Orders::AtTheWire),
            out.sent,
            out.unanswered,
            served.run.wire.as_ref().map_or(0, |wire| wire.unstamped),
            served.run.stolen_ms
        );
        println!("    from due    {}", times(Orders::All));
        match &served.classified {
            Err(why) => println!("    which orders were undisturbed is not known: {why}"),
            Ok(all) => {
                let percent = |orders| format!("{:.1}%", 100.0 * all.share(orders));
                let cause =
                    |c: Cause| format!("{} {}", c.name(), percent(all.disturbed[c as usize]));
                let (share, causes) = (percent(all.undisturbed.len()), Cause::ALL.map(cause));
                let times = times(Orders::Undisturbed);
                println!("    undisturbed {times}   {share}; {}", causes.join(", "));
            }
        }
    }
    let ratios = ratios(std::slice::from_ref(both), Orders::AtTheWire);
    println!("round {round:>2} ratio  {}", figures(ratios, multiple));
}

fn tell_medians(all: &[[Served; 2]]) {
    for orders in Orders::ALL {
        println!("{}, medians over the rounds:", orders.title());
        for (at, name) in ["echo", "rialto"].iter().enumerate() {
            let rounds = || all.iter().map(|both| &both[at]);
            let known: Vec<_> = rounds().filter_map(|served| served.quantiles(orders)).collect();
            if known.is_empty() {
                println!("  {name:<6} not known");
                continue;
            }
            let times = std::array::from_fn(|q| median(known.iter().map(|ns| ns[q]).collect()));
            print!("  {name:<6} {}", figures(times, chart::time));
            if !matches!(orders, Orders::AtTheWire | Orders::All) {
                let share = median(rounds().filter_map(|served| served.share(orders)).collect());
                print!("   {:.1}% of the orders", 100.0 * share);
            }
            println!();
        }
        println!("  ratio  {}", figures(ratios(all, orders), multiple));
    }
}

/// An object with a field for each of [`QUANTILES`]; they are null where nothing is known.
fn by_quantile(values: Option<[f64; 4]>) -> Value {
    let names = QUANTILES.iter().map(|(name, _)| name.replace('.', ""));
    names.zip(values.unwrap_or([f64::NAN; 4])).collect()
}

fn tell_occupied(all: &[[Served; 2]]) {
    for (at, name) in ["echo", "rialto"].iter().enumerate() {
        let told: Result<Vec<&Occupied>, &String> =
            all.iter().map(|both| both[at].occupied.as_ref()).collect();
        match told {
            Err(why) => println!("who occupied the order path's CPU is not known: {why}"),
            Ok(rounds) => {
                println!("on the CPU of {name}, beside its own thread:");
                Occupied::together(&rounds).tell();
            }
        }
    }
}

fn as_json(plan: &Plan, all: &[[Served; 2]], verdicts: &[(String, bool)], quick: bool) -> Value {
    let server = |served: &Served| {
        let mut value = json!({
            "orders": served.run.outcomes[0].sent,
            "unanswered": served.run.outcomes[0].unanswered,
            "path": served.run.path,
            "stolen_ms": served.run.stolen_ms,
            "sent_late_p99": served.run.outcomes[0].lateness.value_at_quantile(0.99),
            "occupied": served.occupied.as_ref().map_or_else(|why| why.as_str().into(), Occupied::as_json),
        });
        for ((name, _), ns) in
            QUANTILES.iter().zip(served.quantiles(Orders::All).unwrap_or([f64::NAN; 4]))
        {
            value[name.replace('.', "")] = ns.into();
        }
        for (key, orders) in
            [("undisturbed", Orders::Undisturbed), ("with_background", Orders::WithBackground)]
        {
            value[key] = by_quantile(served.quantiles(orders));
            value[key]["share"] = served.share(orders).into();
        }
        value["wire"] = by_quantile(served.quantiles(Orders::AtTheWire));
        value["wire"]["stamps_missing"] =
            served.run.wire.as_ref().map(|wire| wire.unstamped).into();
        value["disturbed"] = match &served.classified {
            Ok(all) => Cause::ALL.iter().map(|cause| cause.name()).zip(all.disturbed).collect(),
            Err(why) => why.as_str().into(),
        };
        value
    };
    let rounds: Vec<Value> = all
        .iter()
        .map(|[echo, venue]| json!({ "echo": server(echo), "rialto": server(venue) }))
        .collect();
    let missed = verdicts.iter().filter(|(_, held)| !held).map(|(text, _)| text.as_str());
    json!({
        "rate": STEADY_RATE,
        "rounds": rounds,
        "ratios_at_the_wire": by_quantile(Some(ratios(all, Orders::AtTheWire))),
        "ratios": by_quantile(Some(ratios(all, Orders::All))),
        "ratios_undisturbed": by_quantile(Some(ratios(all, Orders::Undisturbed))),
        "ratios_with_background": by_quantile(Some(ratios(all, Orders::WithBackground))),
        "within_targets": (!quick).then(|| verdicts.iter().all(|(_, held)| *held)),
        "missed_targets": missed.collect::<Vec<_>>(),
        "conditions": crate::host::conditions(Some(plan.cpus.client), all.len()),
    })
}
