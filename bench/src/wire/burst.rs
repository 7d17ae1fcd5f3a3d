//! `burst`: how fast the venue empties a full receive queue, beside the bare echo of row c.
//!
//! The server is [held](Hold) while single orders arrive, so its queue has all of them when it may read. Produces the time from
//! then until the kernel's stamp of the last answer. See the README beside this crate.

use std::time::Duration;

use clap::Args;
use rialto_base::types::Nanos;
use rialto_net::{BURST, CYCLE_DATAGRAMS};

use super::args::CommonArgs;
use super::client::PATIENCE_NS;
use super::hold::Hold;
use super::place::{Place, check_interrupt};
use super::rows::{self, Book, Plan, Row};
use super::stamps::Answer;
use super::venue::Venue;
use crate::founded::Founded;
use crate::real::{self, Rules};
use crate::runner::Format::{Ratio, Time};
use crate::runner::Quantile::{self, P50, P90};
use crate::runner::aim::at_most;
use crate::runner::{Record, Rounds, Series, table};

/// Orders in a burst. The largest is one millisecond at 20 times the average rate of a day.
const SIZES: [usize; 3] = [10, 100, 860];
/// The most that the venue may take for the largest burst, as a multiple of the echo's time.
const AIM: f64 = 1.5;
/// The kernel may put a frame into the server's queue a moment after the call that sent it.
const ARRIVAL: Duration = Duration::from_micros(200);
/// The client leaves its socket alone for so long after a burst: reading it would slow the server down.
const QUIET: Duration = Duration::from_millis(5);

#[derive(Args)]
#[command(mut_arg("sessions", |arg| arg.default_value("20")))]
pub struct BurstArgs {
    /// Rounds; each has all servers
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Bursts of each size in a round
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=2_000))]
    bursts: u32,
    /// One round of 10 bursts: checks that no order is dropped or overtaken, judges no time
    #[arg(long, conflicts_with_all = ["rounds", "bursts"])]
    quick: bool,
    /// Rules of the venue, and the orders that go with them
    #[arg(long, value_enum, default_value = "venue")]
    rules: Rules,
    #[command(flatten)]
    common: CommonArgs,
}

/// Who answers.
#[derive(Clone, Copy)]
enum Server {
    /// It answers after so many frames at most. With those of a venue's cycle it sends as few frames as the venue.
    Echo(usize),
    Venue,
}

/// By size: the time of each burst of one server in one round, ns.
type Times = [Vec<u64>; SIZES.len()];

pub fn run(args: &BurstArgs) -> Result<(), String> {
    let (rounds, bursts) = if args.quick { (1, 10) } else { (args.rounds, args.bursts as usize) };
    let plan = args.common.plan(Vec::new())?;
    if plan.cpus.server == plan.cpus.client {
        return Err("--server-cpu and --client-cpu must differ".into());
    }
    let plan = Plan { rules: args.rules, founded: Some(Founded::by(&plan.program, 1)?), ..plan };
    let place = Place::make()?;
    let servers = [Server::Echo(BURST), Server::Echo(CYCLE_DATAGRAMS), Server::Venue];
    let [echo, floor, venue] = Rounds::new(rounds as usize)
        .run_each(servers, |server, _| served(&place, &plan, *server, bursts))?;

    let records =
        Vec::from_iter((0..SIZES.len()).map(|size| record(size, [&echo, &floor, &venue])));
    let firms = plan.sessions.min(real::FIRMS);
    println!("single orders of {firms} firms; from the first read until the last answer");
    print!("{}", table("medians over the rounds", &records));
    let largest = SIZES.len() - 1;
    let what = format!("p50 of {} orders, rialto / echo:", SIZES[largest]);
    let ratio = venue.ratio_to(&echo, |times| P50.among(&times[largest]) as f64);
    let verdict = at_most(&what, ratio, AIM, "");
    let verdict = if args.quick { verdict.unjudged() } else { verdict };
    println!("{verdict}\nno order was dropped or overtaken");

    let mut conditions = crate::host::conditions(Some(plan.cpus.client), rounds as usize);
    conditions["real_venue"] = (plan.rules == Rules::Venue).into();
    conditions["bursts"] = bursts.into();
    let results = Record::default().field("rows", records).field("within_targets", verdict.held);
    args.common.json.write(results.field("conditions", conditions))
}

/// The figures of the bursts of one size, which is an index of [`SIZES`].
fn record(size: usize, [echo, floor, venue]: [&Series<Times>; 3]) -> Record {
    let ns = |quantile: Quantile| move |times: &Times| quantile.among(&times[size]) as f64;
    Record::new(format!("{} orders", SIZES[size]))
        .field("orders", SIZES[size])
        .quantiles(&[P50, P90], Time, |quantile| venue.median(ns(quantile)))
        .figure("echo_p50", "echo p50", Time, echo.median(ns(P50)))
        .figure("to_echo", "x echo", Ratio, venue.ratio_to(echo, ns(P50)))
        .figure("long_poll_p50", "echo with long polls", Time, floor.median(ns(P50)))
        .figure("to_long_poll", "x that", Ratio, venue.ratio_to(floor, ns(P50)))
}

/// One server's part of a round.
fn served(place: &Place, plan: &Plan, server: Server, bursts: usize) -> Result<Times, String> {
    place.settle()?;
    match server {
        Server::Echo(echo_poll_frames) => {
            let plan = &Plan { echo_poll_frames, ..plan.clone() };
            rows::with_echo(place, plan, Row::Floor, |_| send(place, plan, Book::None, bursts))
        }
        Server::Venue => {
            let venue = Venue::start(place, &rows::setting(place, plan, plan.path))?;
            let times = send(place, plan, Book::Empty, bursts)?;
            venue.stop().map(|()| times)
        }
    }
}

/// Sends so many bursts of each size to the server that runs, with the sizes in turn.
fn send(place: &Place, plan: &Plan, book: Book, bursts: usize) -> Result<Times, String> {
    let orders = bursts * SIZES.iter().sum::<usize>();
    rows::as_client(place, plan.cpus, || {
        let mut port = rows::stamped_port(place, orders)?;
        let mut client = rows::warm_client(place, plan, &mut port, &mut || {}, book)?;
        let releases = Hold::on(plan.cpus.server, |hold| {
            let burst = |size: usize| {
                check_interrupt()?;
                let released = hold.during(|| {
                    client.send_singly(size);
                    std::thread::sleep(ARRIVAL);
                });
                std::thread::sleep(QUIET);
                match client.await_answers(PATIENCE_NS).lost() {
                    0 => Ok(released),
                    lost => Err(format!("{lost} of {size} orders were dropped or refused")),
                }
            };
            SIZES.repeat(bursts).into_iter().map(burst).collect::<Result<Vec<_>, _>>()
        })?;
        drop(client);
        let (mut answers, mut times) = (port.answers(orders), Times::default());
        for (size, released) in (0..SIZES.len()).cycle().zip(releases) {
            let burst: Option<Vec<_>> = answers.by_ref().take(SIZES[size]).collect();
            let burst = burst.ok_or("an order has no answer")?;
            if book != Book::None && !is_in_order(&burst) {
                return Err(format!("in a burst of {}, an order was overtaken", burst.len()));
            }
            times[size].push(drain_ns(&burst, released)?);
        }
        Ok(times)
    })
}

/// True if the venue has sequenced the orders of `answers` in this order.
fn is_in_order(answers: &[Answer]) -> bool {
    // The orders of one poll have one time. Among them, only new orders show their place.
    let references = answers.iter().map(|answer| answer.order_ref).filter(|number| *number != 0);
    answers.is_sorted_by_key(|answer| answer.sequenced) && references.is_sorted()
}

/// The time from `released` until the last of `answers`. Err: the server was not held.
fn drain_ns(answers: &[Answer], released: Nanos) -> Result<u64, String> {
    if answers.iter().any(|answer| answer.came < released) {
        return Err("the server answered while it was held: it does not run on its CPU".into());
    }
    Ok(answers.iter().map(|answer| answer.came.since(released)).max().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each answer as its arrival, the venue's time, and the order's number.
    fn answers<const N: usize>(answers: [[u64; 3]; N]) -> [Answer; N] {
        answers.map(|[came, sequenced, order_ref]| Answer {
            came: Nanos(came),
            is_stamped: true,
            sequenced,
            order_ref,
        })
    }

    #[test]
    fn the_last_answer_counts_and_an_overtaken_order_is_found() {
        let burst = answers([[130, 7, 1], [150, 7, 0], [140, 8, 2]]);
        assert!(is_in_order(&burst));
        assert_eq!(drain_ns(&burst, Nanos(100)), Ok(50));
        assert!(drain_ns(&burst, Nanos(131)).unwrap_err().contains("held"));
        assert!(!is_in_order(&answers([[130, 7, 2], [130, 7, 1]])));
        assert!(!is_in_order(&answers([[130, 8, 0], [130, 7, 1]])));
    }
}
