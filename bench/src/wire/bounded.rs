//! `bounded`: what other firms notice of the two largest pieces of work: a mass cancel, and an order with many matches.
//!
//! Runs a venue on loopback. One firm fills a book, an operator cancels it, and two other firms trade on a schedule
//! meanwhile. `longest` then times single commands. See the README beside this crate.

mod longest;

use rialto_client::Event;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_client::broker::{BrokerConfig, NewOrder, StartAt};
use rialto_control::admin::{self, Sweep};
use rialto_exchange::act::{Deed, Limit, Outcome as Acted, Target, Why};
use rialto_net::UdpPort;

use super::client::Outcome;
use super::cluster::free_ports;
use super::flow::symbol;
use super::login::{key, user};
use super::place::{Cpus, Place, check_interrupt, take_cpu};
use super::subscribers::Broker as Others;
use super::venue::{Setting, Venue, configure_with};
use super::venue_program;
use crate::runner::Format::Time;
use crate::runner::Quantile::{Max, P50, P99};
use crate::runner::{JsonArgs, Record, joined, median, table};

/// Sessions 0 and 1 are the other firms. These two have the second symbol.
const MAKER: u32 = 2;
const TAKER: u32 = 3;
/// Prices at which the maker's orders rest, from 10.00 up.
const LEVELS: u32 = 100;
/// Orders that reach the limit of matches.
const ROUNDS: u32 = 10;
/// Shares of an order at most.
const QUANTITY_MAX: u32 = 999_999;
const OPERATOR_KEY: [u8; 32] = [0xAD; 32];
const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Args)]
pub struct BoundedArgs {
    /// Resting orders that are canceled, and that one order meets
    #[arg(long, default_value_t = 1_000_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1_000..=2_000_000))]
    orders: u32,
    /// The operator's limit of matches
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    matches_max: u32,
    /// Orders per second of the other firms
    #[arg(long, default_value_t = 10_000, value_name = "N", value_parser = clap::value_parser!(u64).range(10..=100_000))]
    rate: u64,
    /// CPU of the server's thread
    #[arg(long, default_value_t = 0, value_name = "N")]
    server_cpu: usize,
    /// CPU of the clients
    #[arg(long, default_value_t = 1, value_name = "N")]
    client_cpu: usize,
    /// The venue's binary [default: the one in the directory of this program]
    #[arg(long, value_name = "FILE")]
    venue: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
}

/// Err: an order was not answered, or the venue canceled or matched another number of orders than it must.
pub fn run(args: &BoundedArgs) -> Result<(), String> {
    let place = Place::around(())?;
    let first_port = free_ports(3)?;
    let [gateway, admin] = [0, 2].map(|n| SocketAddrV4::new(Ipv4Addr::LOCALHOST, first_port + n));
    let program = args.venue.clone().map_or_else(venue_program, Ok)?;
    let cpus = Cpus { server: args.server_cpu, client: args.client_cpu, fifo: None };
    let setting = Setting::plain(program, cpus, 4, gateway);
    let tables = format!(
        "\n[admin]\nlisten = \"{admin}\"\ntwo_people = false\n\n[[operator]]\nname = \"BENCH\"\nkey = \"{}\"\n",
        "ad".repeat(32)
    );
    let orders_max = args.orders + ROUNDS * args.matches_max + 10_000;
    configure_with(&place.dir, &place.hot, Ipv4Addr::LOCALHOST, &setting, orders_max, &tables)?;
    let mut venue = Venue::spawn(&place.dir, None, &setting, Stdio::inherit())?;
    venue.wait_ready()?;
    let conditions = crate::host::conditions(Some(args.client_cpu), 1);
    take_cpu(args.client_cpu, None)?;
    let operator = admin::Client::new(vec![admin], name("BENCH"), OPERATOR_KEY).map_err(text)?;
    let mut site =
        Site { status: venue.status.clone(), gateway, operator: operator.with_timeout(TIMEOUT) };
    let (cancel, matches) = (site.cancel(args)?, site.matches(args)?);
    venue.stop()?;
    let longest = longest::run(args.orders, args.matches_max)?;
    args.json.write(
        Record::default()
            .field("cancel", cancel)
            .field("matches", matches)
            .field("longest", longest)
            .field("conditions", conditions),
    )
}

/// The running venue.
struct Site {
    status: PathBuf,
    gateway: SocketAddrV4,
    operator: admin::Client,
}

impl Site {
    /// The other firms' orders while the maker's are canceled, and for as long without that.
    fn cancel(&mut self, args: &BoundedArgs) -> Result<Record, String> {
        self.fill(args.orders)?;
        let mut others =
            Others::log_in(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0), self.gateway, 2)?;
        others.trade(args.rate, 1, args.rate / 5)?;
        let (mut during, mut without, mut seconds) = (Outcome::new(), Outcome::new(), 0);
        let (sweep, took_ns) = std::thread::scope(|scope| {
            let operator = scope.spawn(|| {
                // The schedule must have begun.
                std::thread::sleep(Duration::from_millis(100));
                let clock = SystemClock::new();
                let begun = clock.now();
                let sweep = self.act(Deed::Cancel { target: maker() })?;
                Ok::<_, String>((sweep, clock.now().since(begun)))
            });
            while !operator.is_finished() {
                during.add(&others.trade(args.rate, 1, args.rate)?);
                seconds += 1;
            }
            joined(operator)
        })?;
        if !matches!(sweep, Sweep::Canceled(count) if count == args.orders) || self.resting()? != 0
        {
            return Err(format!("not all {} orders were canceled: {sweep:?}", args.orders));
        }
        for _ in 0..seconds {
            without.add(&others.trade(args.rate, 1, args.rate)?);
        }
        let cancel = Record::new("mass cancel of one firm")
            .count("orders", args.orders)
            .figure("took_ns", "took", Time, took_ns);
        eprintln!("{cancel}");
        let row = |name: &str, out: &Outcome| match out.lost() {
            0 => Ok(Record::new(name)
                .count("orders", out.sent)
                .figure("p50_ns", "p50", Time, P50.of(&out.latency))
                .figure("p99_ns", "p99", Time, P99.of(&out.latency))
                .figure("max_ns", "longest", Time, Max.of(&out.latency))
                .figure("late_max_ns", "sent late by", Time, Max.of(&out.lateness))),
            lost => Err(format!("{name}: {lost} of {} orders were not accepted", out.sent)),
        };
        let during = row("during the cancel", &during)?;
        let without = row("without a cancel", &without)?;
        eprintln!("{}", table("wait of other firms' orders", [&during, &without]));
        Ok(cancel.field("during", during).field("without", without))
    }

    /// The time of an order that could meet all resting ones: with the limit, then without.
    fn matches(&mut self, args: &BoundedArgs) -> Result<Record, String> {
        let quantity = args.orders.min(QUANTITY_MAX);
        let limited = args.matches_max.min(quantity);
        self.fill(args.orders + ROUNDS * limited)?;
        self.set_limit(Target::Account(name(&format!("A{TAKER:03}"))), Limit::OrderQuantity, 0)?;
        self.set_limit(Target::Market, Limit::Matches, limited)?;
        let times =
            (0..ROUNDS).map(|_| self.take(quantity, limited)).collect::<Result<Vec<_>, _>>()?;
        let limited = Record::new(format!("with matches_max, median of {ROUNDS}"))
            .count("matches", limited)
            .figure("p50_ns", "took", Time, median(times.iter().map(|ns| *ns as f64)) as u64)
            .figure("max_ns", "longest", Time, Max.among(&times));
        self.set_limit(Target::Market, Limit::Matches, 0)?;
        let took_ns = self.take(quantity, quantity)?;
        let unlimited = Record::new("without the limit")
            .count("matches", quantity)
            .figure("took_ns", "took", Time, took_ns);
        eprintln!("{}", table(&format!("an order for {quantity} shares"), [&limited, &unlimited]));
        Ok(Record::default().field("limited", limited).field("unlimited", unlimited))
    }

    /// The maker enters so many orders to sell one share. Returns when the archiver has them.
    fn fill(&mut self, orders: u32) -> Result<(), String> {
        let (mut maker, mut left) = (Session::log_in(MAKER, self.gateway)?, orders);
        maker.until(|broker, _| {
            let order = |n| {
                NewOrder::limit(Side::Sell, name(&symbol(MAKER)), Quantity(1), price(n % LEVELS))
            };
            while left > 0 && broker.send(&order(left)).is_ok() {
                left -= 1;
            }
            left == 0 && broker.unsettled() == 0
        })?;
        let resting = self.resting()?;
        if resting != u64::from(orders) {
            return Err(format!("only {resting} of {orders} orders rest"));
        }
        let events = || crate::status::anew(&self.status).map(|status| status.event_log);
        let written = events()?.written;
        while events()?.archived < written {
            check_interrupt()?;
        }
        Ok(())
    }

    /// The taker buys `quantity` at once, which must meet `matches` orders. Returns the time until its first report, ns.
    fn take(&mut self, quantity: u32, matches: u32) -> Result<u64, String> {
        let (before, mut taker) = (self.resting()?, Session::log_in(TAKER, self.gateway)?);
        let order =
            NewOrder::immediate(Side::Buy, name(&symbol(TAKER)), Quantity(quantity), price(LEVELS));
        taker.broker.send(&order).map_err(text)?;
        let begun = taker.clock.now();
        taker.until(|_, reported| reported)?;
        let took_ns = taker.clock.now().since(begun);
        match before - self.resting()? {
            met if met == u64::from(matches) => Ok(took_ns),
            met => Err(format!("an order met {met} orders, not {matches}")),
        }
    }

    /// Open orders of the maker.
    fn resting(&mut self) -> Result<u64, String> {
        let shown = self.operator.show(maker()).map_err(text)?;
        let open = shown.iter().find(|row| row.limit == Limit::OpenOrders as u8);
        open.map(|row| row.used).ok_or_else(|| "the venue does not show open orders".into())
    }

    fn set_limit(&mut self, target: Target, limit: Limit, value: u32) -> Result<(), String> {
        self.act(Deed::SetLimit { target, limit, value: value.into(), own: false }).map(drop)
    }

    fn act(&mut self, deed: Deed) -> Result<Sweep, String> {
        let answer =
            self.operator.act(admin::new_id().map_err(text)?, deed, Why::NONE).map_err(text)?;
        match answer.record.acted.outcome() {
            Acted::Done => Ok(answer.sweep),
            outcome => Err(format!("{deed}: {outcome:?}")),
        }
    }
}

/// A session of the library's broker, which repeats what is lost.
struct Session {
    broker: rialto_client::Session<UdpPort>,
    clock: SystemClock,
}

impl Session {
    fn log_in(session: u32, gateway: SocketAddrV4) -> Result<Session, String> {
        let config = BrokerConfig::relay(name(&user(session)), key(session), vec![gateway]);
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).map_err(text)?;
        let broker =
            rialto_client::Session::new(BrokerConfig { start_at: StartAt::Live, ..config }, port)
                .map_err(text)?;
        let mut session = Session { broker, clock: SystemClock::new() };
        session.until(|broker, _| broker.is_bound())?;
        Ok(session)
    }

    /// Polls until `step` returns true. Its second argument says whether a report has just come.
    fn until(
        &mut self,
        mut step: impl FnMut(&mut rialto_client::Session<UdpPort>, bool) -> bool,
    ) -> Result<(), String> {
        let (begun, mut reported) = (self.clock.now(), false);
        while !step(&mut self.broker, std::mem::take(&mut reported)) {
            let now = self.clock.now();
            self.broker.flush(now);
            self.broker.poll(now, |event| reported |= matches!(event, Event::Report(_)));
            check_interrupt()?;
            if Duration::from_nanos(now.since(begun)) > TIMEOUT {
                return Err("the venue does not answer".into());
            }
        }
        Ok(())
    }
}

fn maker() -> Target {
    Target::Firm(name(&format!("F{MAKER:03}")))
}

fn price(level: u32) -> Price {
    Price(100_000 + 100 * level)
}

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).expect("the names of this benchmark fit")
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
