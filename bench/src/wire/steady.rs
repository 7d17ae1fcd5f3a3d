//! `steady`: the tail of an order's way at the average rate of a day, beside the bare echo of row c.
//!
//! Both servers get the same orders on the same schedule, in turns, round by round, with rests and without. Produces latencies at the wire, and from
//! the time an order was due: of all orders and of the undisturbed ones, the venue's share of them within each round, and
//! who occupied the order path's CPU meanwhile, and for how long. See the README beside this crate.

use clap::Args;
use hdrhistogram::Histogram;
use serde_json::{Value, json};

use super::args::CommonArgs;
use super::client::Pacing;
use super::occupied::{Occupied, TURN_NS};
use super::place::{Place, check_interrupt};
use super::rows::{self, Part, Plan, Row, Run};
use super::switches::{Runtime, Switches};
use super::undisturbed::{Cause, Classified, Evidence};
use crate::founded::Founded;
use crate::real::Rules;
use crate::runner::Format::{Percent, Ratio, Time};
use crate::runner::Quantile::{self, Max, P50, P99, P999};
use crate::runner::aim::{self, Verdict, at_most};
use crate::runner::{Record, Rounds, Series, table, time};

/// Orders a second, one in each datagram: a billion orders in a trading day of 6.5 hours.
pub const STEADY_RATE: u64 = 43_000;
const QUANTILES: [Quantile; 4] = [P50, P99, P999, Max];
/// The venue's background works only in the rests, so it cannot delay the client or use the caches while orders flow.
const WITH_RESTS: Way = Way { title: "with rests", pacing: Pacing::Rests, aim: 1.5 };
/// The background works all the time, as on a real host. It can delay the client's wake-ups.
const WITHOUT_RESTS: Way = Way { title: "without rests", pacing: Pacing::Sleeps, aim: 2.5 };
/// Fewer orders than this have no p99.9.
const ORDERS_MIN: u64 = 1_000;

/// How the client shares its CPU with the venue's background threads.
#[derive(Clone, Copy)]
struct Way {
    title: &'static str,
    pacing: Pacing,
    /// The most that the venue's p99 at the wire may be, as a multiple of the echo's.
    aim: f64,
}

/// Which orders a figure is of.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Orders {
    /// All, by the kernel's stamps. The other figures count from the time that an order was due.
    AtTheWire,
    All,
    Undisturbed,
}

impl Orders {
    const ALL: [Orders; 3] = [Orders::AtTheWire, Orders::All, Orders::Undisturbed];

    fn title(self) -> &'static str {
        ["all orders at the wire", "all orders from their due time", "undisturbed orders"]
            [self as usize]
    }
}

#[derive(Args)]
pub struct SteadyArgs {
    /// Rounds; each has both servers
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Seconds that each server is asked in a round, once with rests and once without
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Three rounds of 3 seconds: checks that every order is answered, judges no time
    #[arg(long, conflicts_with_all = ["rounds", "seconds"])]
    quick: bool,
    /// Rules of the venue, and the orders that go with them
    #[arg(long, value_enum, default_value = "plain")]
    rules: Rules,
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
        }
    }

    /// A quantile of these orders, ns; NaN if they are too few.
    fn ns(&self, orders: Orders, quantile: Quantile) -> f64 {
        let latencies = self.latencies(orders).filter(|all| all.len() >= ORDERS_MIN);
        latencies.map_or(f64::NAN, |all| quantile.of(all) as f64)
    }

    /// What these orders are of all, 0 to 1; NaN if that is not known.
    fn share(&self, orders: Orders) -> f64 {
        let known = self.classified.as_ref().ok().zip(self.latencies(orders));
        known.map_or(f64::NAN, |(all, latencies)| all.share(latencies.len()))
    }

    /// The figures of these orders.
    fn record(&self, orders: Orders) -> Record {
        let name = format!("  {}", orders.title());
        let times = |record: Record| record.quantiles(&QUANTILES, Time, |q| self.ns(orders, q));
        match orders {
            Orders::AtTheWire => times(Record::new(name))
                .count("stamps_missing", self.run.wire.as_ref().map(|wire| wire.unstamped)),
            Orders::All => {
                times(self.run.outcomes[0].summary(name)).count("stolen_ms", self.run.stolen_ms)
            }
            Orders::Undisturbed => {
                times(Record::new(name)).figure("share", "share", Percent, self.share(orders))
            }
        }
    }

    /// The disturbed orders by cause. Err: why they are not known.
    fn disturbed(&self) -> Result<Record, &str> {
        let all = self.classified.as_ref().map_err(String::as_str)?;
        let causes = Cause::ALL.into_iter().zip(all.disturbed);
        Ok(causes.fold(Record::new("  disturbed"), |record, (cause, orders)| {
            record.column(cause.name(), Percent, all.share(orders)).field(cause.name(), orders)
        }))
    }

    fn print(&self, title: &str) {
        print!("{}", table(title, &Orders::ALL.map(|orders| self.record(orders))));
        match self.disturbed() {
            Ok(causes) => println!("{causes}"),
            Err(why) => println!("  which orders were undisturbed is not known: {why}"),
        }
    }

    fn as_json(&self) -> Value {
        let occupied = self.occupied.as_ref().map_err(String::as_str);
        self.record(Orders::All)
            .field("wire", self.record(Orders::AtTheWire))
            .field("undisturbed", self.record(Orders::Undisturbed))
            .field("disturbed", self.disturbed().map_or_else(Value::from, Value::from))
            .field("occupied", occupied.map_or_else(Value::from, Occupied::as_json))
            .field("path", self.run.path.as_str())
            .into()
    }
}

/// Both servers' rounds in one way.
struct Compared {
    way: Way,
    echo: Series<Served>,
    venue: Series<Served>,
}

impl Compared {
    fn ratio(&self, orders: Orders, quantile: Quantile) -> f64 {
        self.venue.ratio_to(&self.echo, |one| one.ns(orders, quantile))
    }

    fn ratios(&self, orders: Orders) -> Record {
        Record::new("ratio").quantiles(&QUANTILES, Ratio, |q| self.ratio(orders, q))
    }

    fn print(&self) {
        println!("\n{}: medians over the rounds", self.way.title);
        for orders in Orders::ALL {
            let (echo, venue) =
                (medians("echo", &self.echo, orders), medians("rialto", &self.venue, orders));
            println!("{}", table(orders.title(), &[echo, venue, self.ratios(orders)]));
        }
        print_occupied("echo", &self.echo);
        print_occupied("rialto", &self.venue);
    }

    fn verdict(&self) -> Verdict {
        let what = format!("p99 at the wire {}, rialto / echo:", self.way.title);
        at_most(&what, self.ratio(Orders::AtTheWire, P99), self.way.aim, "")
    }

    fn record(&self) -> Record {
        let rounds = self.echo.iter().zip(self.venue.iter());
        let rounds = rounds
            .map(|(echo, venue)| json!({ "echo": echo.as_json(), "rialto": venue.as_json() }));
        Record::default()
            .field("rounds", Value::from_iter(rounds))
            .field("ratios_at_the_wire", self.ratios(Orders::AtTheWire))
            .field("ratios", self.ratios(Orders::All))
            .field("ratios_undisturbed", self.ratios(Orders::Undisturbed))
    }

    fn lost(&self) -> u64 {
        self.echo.iter().chain(self.venue.iter()).map(|one| one.run.outcomes[0].lost()).sum()
    }
}

pub fn run(args: &SteadyArgs) -> Result<(), String> {
    let (rounds, seconds) = if args.quick { (3, 3) } else { (args.rounds, args.seconds) };
    let plan =
        args.common.plan(vec![Part { rate: STEADY_RATE, packed: 1, ms: seconds * 1_000 }])?;
    let plan = Plan { rules: args.rules, founded: Some(Founded::by(&plan.program, 1)?), ..plan };
    let place = Place::make()?;
    println!("{STEADY_RATE} orders/s, one per datagram, {rounds} rounds of {seconds} s each");
    let compare = |way: Way| -> Result<Compared, String> {
        let plan = Plan { tail: Some(way.pacing), ..plan.clone() };
        let rows = [("echo", Row::Floor), ("rialto", Row::VenueXdp)];
        let [echo, venue] = Rounds::new(rounds as usize).run_each(rows, |(name, row), round| {
            let title = format!("{}, round {}, {name}", way.title, round + 1);
            served(&place, &plan, *row).inspect(|one| one.print(&title))
        })?;
        Ok(Compared { way, echo, venue })
    };
    let (with, without) = (compare(WITH_RESTS)?, compare(WITHOUT_RESTS)?);
    with.print();
    without.print();

    let mut verdicts = vec![with.verdict(), without.verdict()];
    verdicts.extend(background(with.venue.iter().chain(without.venue.iter())));
    let missed = aim::missed(&verdicts);
    println!();
    for verdict in verdicts {
        println!("{}", if args.quick { verdict.unjudged() } else { verdict });
    }
    let mut conditions = crate::host::conditions(Some(plan.cpus.client), rounds as usize);
    conditions["real_venue"] = (plan.rules == Rules::Venue).into();
    conditions["seconds"] = seconds.into();
    let results = with
        .record()
        .field("without_rests", without.record())
        .field("rate", STEADY_RATE)
        .field("within_targets", (!args.quick).then_some(missed.is_empty()))
        .field("missed_targets", missed)
        .field("conditions", conditions);
    args.common.json.write(results)?;
    match with.lost() + without.lost() {
        0 => Ok(()),
        lost => Err(format!("{lost} orders have no answer, or were refused")),
    }
}

/// One server's part of a round, and who had its CPU meanwhile.
fn served(place: &Place, plan: &Plan, row: Row) -> Result<Served, String> {
    check_interrupt()?;
    let runtime = Runtime::find();
    let server_cpu = Switches::watch(plan.cpus.server, runtime.clone().ok());
    let mut run = rows::round(place, plan, &[row])?.pop().ok_or("no run")?;
    let server_cpu = server_cpu.and_then(|cpu| cpu.recorded());
    let window = run.windows.first().copied().unwrap_or_default();
    let occupied = server_cpu.as_ref().map(|cpu| Occupied::of(&cpu.turns, window, &run.threads));
    let occupied = occupied.map_err(String::clone);
    let timeline = run.outcomes[0].timeline.take().ok_or("no timeline")?;
    let classified = runtime.and_then(|_| {
        let evidence = Evidence {
            server_cpu: &server_cpu?,
            serving: occupied.as_ref()?.serves,
            own: &Vec::from_iter(run.threads.iter().map(|(thread, _)| *thread)),
        };
        Ok(Classified::of(&timeline, &evidence))
    });
    Ok(Served { run, occupied, classified })
}

fn medians(name: &str, rounds: &Series<Served>, orders: Orders) -> Record {
    Record::new(name)
        .quantiles(&QUANTILES, Time, |q| rounds.median(|one| one.ns(orders, q)))
        .column("share", Percent, rounds.median(|one| one.share(orders)))
}

/// How long the venue's background threads had the order path's CPU; `None` if that is known of no round.
fn background<'a>(rounds: impl Iterator<Item = &'a Served>) -> Option<Verdict> {
    let known = Vec::from_iter(rounds.filter_map(|one| one.occupied.as_ref().ok()));
    let together = (!known.is_empty()).then(|| Occupied::together(&known))?;
    let what = "longest turn of a background thread on the order path's CPU";
    let Some((ns, name)) = together.longest_background() else {
        return Some(Verdict { held: Some(true), text: format!("{what}: none ran there") });
    };
    let (turns, long) = together.background();
    let (longest, limit) = (time(ns as f64), time(TURN_NS as f64));
    let text =
        format!("{what}: {longest} ({name}) of at most {limit}; {long} of {turns} were longer");
    Some(Verdict { held: Some(ns <= TURN_NS), text })
}

fn print_occupied(server: &str, rounds: &[Served]) {
    match rounds.iter().map(|one| one.occupied.as_ref()).collect::<Result<Vec<_>, _>>() {
        Ok(rounds) => Occupied::together(&rounds).print(server),
        Err(why) => println!("who occupied the CPU of {server} is not known: {why}"),
    }
}
