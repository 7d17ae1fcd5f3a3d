//! `bounded`: what other firms notice of the two largest pieces of work: a mass cancel, and an order with many matches.
//!
//! Runs a venue on loopback. One firm fills a book, an operator cancels it, and two other firms trade on a schedule
//! meanwhile. `longest` then times single commands. See the README beside this crate.

mod longest;

use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_client::broker::{BrokerConfig, StartAt};
use rialto_control::admin::{self, Sweep};
use rialto_exchange::act::{Deed, Limit, Outcome as Acted, Target, Why};
use rialto_load::flow::{FlowCommand, FlowOp};
use rialto_load::launch::{Network, fresh_status};
use rialto_load::{Driver, Pace};
use rialto_net::{AnyPort, UdpPort};

use super::client::{Client, Pacing, Schedule};
use super::flow::symbol;
use super::outcome::Outcome;
use super::stamps::Stamped;
use crate::launch::{Cpus, OPERATOR, Pin, Setting, Venue, check_interrupt, key, operator_tables};
use crate::launch::{program_or, take_cpu, user};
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
const TIMEOUT_NS: u64 = 120 * units::SECOND;
const ANY_PORT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0);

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
    #[command(flatten)]
    cpus: Cpus,
    /// The venue's binary [default: the one in the directory of this program]
    #[arg(long, value_name = "FILE")]
    venue: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
}

/// Err: an order was not answered, or the venue canceled or matched another number of orders than it must.
pub fn run(args: &BoundedArgs) -> Result<(), String> {
    let orders_max = args.orders + ROUNDS * args.matches_max + 10_000;
    let tables = format!("capacity.orders_max = {orders_max}\n{}", operator_tables());
    let program = program_or(args.venue.as_deref(), "rialto")?;
    let setting = Setting { tables, ..Setting::plain(program, Pin::server(args.cpus), 4) };
    let conditions = crate::host::conditions(Some(args.cpus.client), 1);
    let (cancel, matches) = Venue::during(&Network::Loopback.into(), &setting, |venue| {
        take_cpu(args.cpus.client, args.cpus.fifo)?;
        let node = &venue.site.nodes[0];
        let operator = admin::Client::new(vec![node.admin], name(OPERATOR), key(OPERATOR));
        let mut site = Site {
            status: venue.nodes[0].status_file(),
            gateway: node.gateway,
            operator: operator.map_err(text)?.with_timeout(Duration::from_nanos(TIMEOUT_NS)),
        };
        Ok((site.cancel(args)?, site.matches(args)?))
    })?;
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
        let port = Stamped::connect(ANY_PORT, self.gateway, 10 * args.rate as usize)?;
        let mut others = Client::log_in(port, self.gateway, 2, || {})?.paced(Pacing::Sleeps);
        others.open_loop(Schedule::single(args.rate, args.rate / 5))?;
        let mut second = || others.open_loop_at_the_wire(Schedule::single(args.rate, args.rate));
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
                during.add(&second()?);
                seconds += 1;
            }
            joined(operator)
        })?;
        if !matches!(sweep, Sweep::Canceled(count) if count == args.orders) || self.resting()? != 0
        {
            return Err(format!("not all {} orders were canceled: {sweep:?}", args.orders));
        }
        for _ in 0..seconds {
            without.add(&second()?);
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
        let sell = |number: u32| row(FlowOp::New, number, Side::Sell, price(number % LEVELS), 1);
        self.send(MAKER, (1..=orders).map(sell))?;
        let resting = self.resting()?;
        if resting != u64::from(orders) {
            return Err(format!("only {resting} of {orders} orders rest"));
        }
        let events = || fresh_status(&self.status).map(|status| status.event_log);
        let written = events()?.written;
        while events()?.archived < written {
            check_interrupt()?;
        }
        Ok(())
    }

    /// The taker buys `quantity` at once, which must meet `matches` orders. Returns the time until its first report, ns.
    fn take(&mut self, quantity: u32, matches: u32) -> Result<u64, String> {
        let before = self.resting()?;
        let took_ns =
            self.send(TAKER, [row(FlowOp::Immediate, 1, Side::Buy, price(LEVELS), quantity)])?;
        match before - self.resting()? {
            met if met == u64::from(matches) => Ok(took_ns),
            met => Err(format!("an order met {met} orders, not {matches}")),
        }
    }

    /// Logs `session` in with the library, which repeats what is lost, and sends `flow`. Returns the longest wait for an answer, ns.
    fn send(
        &self,
        session: u32,
        flow: impl IntoIterator<Item = FlowCommand>,
    ) -> Result<u64, String> {
        let user = user(session);
        let config = BrokerConfig::relay(name(&user), key(&user), vec![self.gateway]);
        let port = AnyPort::Udp(UdpPort::bind(ANY_PORT).map_err(text)?);
        let sessions = vec![(BrokerConfig { start_at: StartAt::Live, ..config }, port)];
        let mut driver =
            Driver::new(sessions, vec![name(&symbol(session))], SystemClock::new(), ())?;
        driver.log_in(TIMEOUT_NS, check_interrupt)?;
        let goes_on = |driver: &mut Driver<()>| match driver.timing().silent_ns() > TIMEOUT_NS {
            true => Err("the venue does not answer".to_string()),
            false => check_interrupt().map(|()| true),
        };
        driver.send_all(flow.into_iter(), Pace::Waiting(u64::MAX), goes_on)?;
        // A sleep would count as a wait for the answer.
        while driver.unsettled() > 0 && goes_on(&mut driver)? {
            driver.poll();
        }
        Ok(driver.timing().latency.max())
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

fn row(op: FlowOp, number: u32, side: Side, price: Price, shares: u32) -> FlowCommand {
    let (order_id, quantity) = (number.into(), Quantity(shares));
    FlowCommand { at_ns: 0, symbol: 0, op, order_id, side, price, quantity, expect_resting: None }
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
