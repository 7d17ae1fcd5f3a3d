//! `fairness`: who hears of an order when. Many subscribers of line A on sockets of their own, and the broker.
//!
//! Sends one order at a time and looks at all sockets at once until everybody has its datagram. Produces the time
//! from the first subscriber's packet to the last one's, and how far the broker's report is behind the first public
//! message. One host tells nothing of cards, cables and switches: see the README beside this crate.

use clap::Args;
use hdrhistogram::Histogram;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::PacketBuilder;
use rialto_net::{Port, UdpPort};
use std::net::SocketAddrV4;

use super::args::CommonArgs;
use super::client::{Seat, answer, reports};
use super::flow::Message;
use super::login;
use super::place::{Place, check_interrupt};
use super::rows::{GROUPS, as_client, gateway, setting};
use super::venue::Venue;
use crate::runner::Format::Time;
use crate::runner::Quantile::{Max, P50, P99, P999};
use crate::runner::{Record, histogram, table};

/// Where the broker sends from.
const BROKER_PORT: u16 = 7_100;
/// Longest wait for one order's datagrams.
const PATIENCE_NS: u64 = 1_000_000_000;

#[derive(Args)]
pub struct FairnessArgs {
    /// Subscribers of line A
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(2..=500))]
    subscribers: u32,
    /// Orders, one after the other, for each placement of the threads
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(1..))]
    orders: u32,
    #[command(flatten)]
    common: CommonArgs,
}

/// What was seen with one placement of the venue's threads.
struct Seen {
    /// Last minus first subscriber, ns.
    spread: Histogram<u64>,
    /// Report minus first public message, ns; 0 = found by the same look.
    behind: Histogram<u64>,
    /// Reports that were there when no subscriber had the public message.
    ahead: u64,
    /// Time between two looks at all sockets, ns: nothing shorter can be told apart.
    look: Histogram<u64>,
    /// Orders of which something did not come.
    missing: u64,
}

pub fn run(args: &FairnessArgs) -> Result<(), String> {
    let plan = args.common.plan(Vec::new())?;
    let place = Place::make()?;
    let (mut ahead, mut missing, mut all) = (0, 0, Vec::new());
    for (apart, name) in [(false, "on one thread"), (true, "on threads of their own")] {
        let mut setting = setting(&place, &plan, plan.path);
        setting.apart = apart;
        let venue = Venue::start(&place, &setting)?;
        let seen = as_client(&place, plan.cpus, || watch(&place, args))?;
        let path = venue.path.clone();
        venue.stop()?;
        all.push(report(args, &format!("publisher and egress {name}"), &path, &seen));
        (ahead, missing) = (ahead + seen.ahead, missing + seen.missing);
    }
    let conditions = crate::host::conditions(Some(plan.cpus.client), 1);
    args.common
        .json
        .write(Record::default().field("placements", all).field("conditions", conditions))?;
    match (ahead, missing) {
        (0, 0) => Ok(()),
        _ => Err(format!(
            "{ahead} reports came before their public message, {missing} orders lack a datagram"
        )),
    }
}

/// Joins the subscribers, logs a pair of sessions in, sends the orders.
fn watch(place: &Place, args: &FairnessArgs) -> Result<Seen, String> {
    let (clock, server) = (SystemClock::new(), gateway(place));
    let joined = (0..args.subscribers).map(|_| UdpPort::join(GROUPS[0], place.client()));
    let mut lines: Vec<UdpPort> = joined.collect::<Result<_, _>>().map_err(|e| e.to_string())?;
    let mut broker =
        UdpPort::bind(SocketAddrV4::new(place.client(), BROKER_PORT)).map_err(|e| e.to_string())?;
    let mut seats = login::seats(&mut broker, server, &clock, 2, || {})?;
    let mut looks = Looks::new(&broker, &lines);
    let mut seen =
        Seen { spread: histogram(), behind: histogram(), ahead: 0, look: histogram(), missing: 0 };
    for order in 0..args.orders as usize {
        check_interrupt()?;
        // Nothing of the order before, and no heartbeat.
        lines.iter_mut().for_each(|line| while line.receive(|_, _| {}) > 0 {});
        while broker.receive(|_, _| {}) > 0 {}
        let message = send(&mut broker, server, &mut seats[order % 2]);
        looks.watch(&clock, &mut broker, (&seats, order % 2, &message), &mut seen);
    }
    Ok(seen)
}

fn send(broker: &mut UdpPort, server: SocketAddrV4, seat: &mut Seat) -> Message {
    let message = seat.flow.next();
    broker.send(server, |buffer| {
        let mut packet = PacketBuilder::new(&mut *buffer, seat.token, seat.sequence);
        message.push(&mut packet);
        let len = packet.finish();
        seat.seal(buffer, len)
    });
    seat.sequence += 1;
    broker.flush();
    message
}

/// All sockets, the broker's first, as poll(2) takes them.
struct Looks(Vec<libc::pollfd>);

impl Looks {
    fn new(broker: &UdpPort, lines: &[UdpPort]) -> Looks {
        let fds = std::iter::once(broker).chain(lines).map(|port| port.poll_fd().unwrap_or(-1));
        Looks(fds.map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 }).collect())
    }

    /// Subscribers that have something, and whether the broker has.
    fn look(&mut self) -> (usize, bool) {
        // SAFETY: an exclusively borrowed array of exactly that many pollfd; 0 = do not wait.
        unsafe { libc::poll(self.0.as_mut_ptr(), self.0.len() as libc::nfds_t, 0) };
        let ready = |polled: &libc::pollfd| polled.revents & libc::POLLIN != 0;
        (self.0[1..].iter().filter(|polled| ready(polled)).count(), ready(&self.0[0]))
    }

    /// Looks until everybody has heard of one order, a message of a session.
    fn watch(
        &mut self,
        clock: &SystemClock,
        broker: &mut UdpPort,
        order: (&[Seat], usize, &Message),
        seen: &mut Seen,
    ) {
        let subscribers = self.0.len() - 1;
        let begun = clock.now();
        let (mut first, mut last, mut report): (Option<Nanos>, Option<Nanos>, Option<Nanos>) =
            (None, None, None);
        let mut before = begun;
        while last.is_none() || report.is_none() {
            let (heard, broker_has) = self.look();
            let now = clock.now();
            seen.look.saturating_record(now.since(before));
            before = now;
            if heard > 0 {
                first.get_or_insert(now);
            }
            if heard == subscribers {
                last.get_or_insert(now);
            }
            if broker_has && report.is_none() && has_answer(broker, order) {
                report = Some(now);
                // The answer may have come behind this look, and the public message with it: look again.
                if first.is_none() && self.look().0 == 0 {
                    seen.ahead += 1;
                }
                first.get_or_insert(now);
            }
            if now.since(begun) > PATIENCE_NS {
                seen.missing += 1;
                return;
            }
        }
        if let (Some(first), Some(last), Some(report)) = (first, last, report) {
            seen.spread.saturating_record(last.since(first));
            seen.behind.saturating_record(report.since(first));
        }
    }
}

/// Takes what the broker has; true when the answer to this order is among it. What else comes are blocks of the
/// session, and executions of orders before.
fn has_answer(broker: &mut UdpPort, (seats, session, message): (&[Seat], usize, &Message)) -> bool {
    let mut found = false;
    broker.receive(|bytes, _| {
        if let Some((whose, blocks)) = reports(seats, bytes)
            && whose == session
        {
            let wanted = Some((message.urn, usize::from(message.cancels)));
            found |= blocks.into_iter().any(|block| answer(block) == wanted);
        }
    });
    found
}

/// Prints the figures of one placement of the threads, and returns them.
fn report(args: &FairnessArgs, threads: &str, path: &str, seen: &Seen) -> Record {
    let times = |name: &str, times| {
        Record::new(name).quantiles(&[P50, P99, P999, Max], Time, |q| q.of(times))
    };
    let spread =
        times(&format!("last minus first of {} subscribers", args.subscribers), &seen.spread);
    let behind = times("report behind the first public message", &seen.behind);
    let look = times("one look at all sockets", &seen.look);
    let record = Record::new(format!("{threads}, {path}, {} orders", args.orders))
        .count("reports_before_feed", seen.ahead)
        .count("missing", seen.missing);
    println!("{record}\n{}", table("", [&spread, &behind, &look]));
    record
        .field("threads", threads)
        .field("path", path)
        .field("spread_ns", spread)
        .field("report_behind_feed_ns", behind)
        .field("look_ns", look)
}
