//! The past of `rialto demo --serve`: some trading days and this morning, traded in a few seconds.
//!
//! The agents of a real venue run on this thread, with a clock that is moved by hand and a network in memory. Brokers
//! log in and trade as on any day. The result is the exchange's own logs, under past dates. Today's day is left open:
//! `rialto run` continues it.

use super::plan::{BROKERS, key, user};
use crate::cli::interrupt::Interrupt;
use anyhow::{Context, ensure};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock, SystemClock};
use rialto_base::random::SplitMix64;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_client::Session;
use rialto_client::broker::{BrokerConfig, NewOrder};
use rialto_control::config::{AgentName, Config, DayEnd, Durability};
use rialto_load::flow::{SymbolFlow, SyntheticOptions};
use rialto_net::{AnyPort, MemoryNetwork, MemoryPort};
use rialto_node::day::close_sealed_day;
use rialto_node::topology::{Assembly, Ports, Surroundings, assemble, hot_place};
use rialto_path::gateway::Entropy;
use rialto_store::files;
use std::net::SocketAddrV4;

/// Ended days before today.
pub const DAYS: u64 = 5;

/// Local time at which each day begins, 09:30, and the length of an ended one, seconds.
const OPENS: u64 = 34_200;
const LASTS: u64 = 23_400;
/// Longest jump of the clock, seconds: well within the session timeout below.
const JUMP_MAX: u64 = 10;
const SESSION_TIMEOUT_MS: u16 = 15_000;
/// Trades at each jump, over all symbols: the work does not grow with their number.
const TRADES: u64 = 2;
/// Shares that the live flow trades for each of its orders, roughly: past and new candles have similar volumes.
const SHARES_PER_ORDER: u64 = 4;
/// A trade moves the price by at most this part of it. With ten symbols that is about 1% a day.
const MOVE_PART: u32 = 1_600;
/// Logins and the end of a day take far fewer steps of 10 ms.
const WAIT_STEPS: u32 = 1_000;

/// Trades the past days and today until now, and moves each symbol of `flow` to its last price.
///
/// `config`: of a venue without any day, whose market opens at once, and where it is later than 09:30.
pub fn make(
    config: &Config,
    flow: &mut SyntheticOptions,
    interrupt: &Interrupt,
) -> anyhow::Result<()> {
    let now = SystemClock::new().now();
    let (today, _) = config.trading_day(now);
    let mut config = config.clone();
    // No order waits for a disk, and no day prepares the large segments of a busy one.
    config.durability = Durability::Memory;
    config.audit.seals = true;
    let (end, segment_bytes) = (config.day.end, config.segment_bytes);
    let mut market = Market { random: SplitMix64::new(flow.seed), flow };
    for date in today - DAYS..=today {
        let begins = config.midnight(date).plus(OPENS * SECOND);
        let is_past = date < today;
        (config.day.end, config.segment_bytes) =
            if is_past { (DayEnd::After(LASTS), 2 << 20) } else { (end, segment_bytes) };
        let ends = now.min(begins.plus(LASTS * SECOND));
        let mut day = Day::begin(&config, begins)?;
        while day.clock.now().plus((JUMP_MAX + 1) * SECOND) < ends {
            interrupt.check()?;
            day.pass(1 + market.below(JUMP_MAX * SECOND));
            (0..TRADES).try_for_each(|_| market.trade(&config, &mut day))?;
        }
        day.leave(is_past.then_some(ends))?;
    }
    Ok(())
}

/// Prices that walk at random.
struct Market<'a> {
    random: SplitMix64,
    /// `start` of each symbol is its last price.
    flow: &'a mut SyntheticOptions,
}

impl Market<'_> {
    fn below(&mut self, count: u64) -> u64 {
        self.random.draw() % count
    }

    /// One broker places an order near the last price, and another one takes all of it.
    fn trade(&mut self, config: &Config, day: &mut Day) -> anyhow::Result<()> {
        let index = self.below(self.flow.symbols.len() as u64) as usize;
        let SymbolFlow { start, tick, weight, .. } = self.flow.symbols[index];
        let ticks = (start.0 / MOVE_PART / tick.0).max(1);
        let step = self.below(u64::from(2 * ticks + 1)) as u32;
        let price = Price(start.0 + step * tick.0 - ticks * tick.0);
        self.flow.symbols[index] = SymbolFlow { weight, ..SymbolFlow::about(price) };
        // As much volume as the live flow will have; weights are 50 on average.
        let usual =
            self.flow.rate * SHARES_PER_ORDER * JUMP_MAX / 2 / TRADES * u64::from(weight) / 50;
        let shares = Quantity(100 * (1 + self.below(usual.min(100_000) / 50 + 1)) as u32);
        let side = if price > start { Side::Buy } else { Side::Sell };
        let maker = self.below(BROKERS as u64) as usize;
        let taker = (maker + 1 + self.below(BROKERS as u64 - 1) as usize) % BROKERS;
        let symbol = config.symbols[index].symbol;
        day.send(maker, &NewOrder::limit(side.opposite(), symbol, shares, price))?;
        day.send(taker, &NewOrder::limit(side, symbol, shares, price))
    }
}

/// A venue and its brokers, on one day.
struct Day {
    clock: ManualClock,
    venue: Assembly,
    brokers: Vec<Session<MemoryPort>>,
}

impl Day {
    /// Opens the day of `begins`; returns when all brokers are logged in and the market is open.
    fn begin(config: &Config, begins: Nanos) -> anyhow::Result<Day> {
        let (clock, network) = (ManualClock::new(begins), MemoryNetwork::new());
        let gateway = config.gateway.listen;
        let ports = Ports {
            gateway: AnyPort::Memory(network.bind(gateway)?),
            feed: AnyPort::Memory(network.multicast_sender(*gateway.ip())?),
            repair: AnyPort::Memory(network.bind(config.feed.repair)?),
        };
        let (storage, hot, entropy) = (files(), hot_place(config), Entropy::system()?);
        let venue =
            assemble(config, Surroundings { clock: clock.clone(), storage, hot, ports, entropy })?;
        let broker = |index: usize| {
            let name = User::new(&user(index)).context("user name")?;
            let mut options = BrokerConfig::relay(name, key(index), vec![gateway]);
            options.dead_time_ms = SESSION_TIMEOUT_MS;
            let port = network.bind(SocketAddrV4::new(*gateway.ip(), 1 + index as u16))?;
            Ok(Session::new(options, port)?)
        };
        let brokers = (0..BROKERS).map(broker).collect::<anyhow::Result<_>>()?;
        let mut day = Day { clock, venue, brokers };
        day.wait("the logins", |day| day.brokers.iter().all(Session::is_caught_up))?;
        Ok(day)
    }

    /// Sends an order at once. The venue sees the orders in the order of these calls, at the next [`Day::pass`].
    fn send(&mut self, broker: usize, order: &NewOrder) -> anyhow::Result<()> {
        self.brokers[broker].send(order).context("a broker cannot send")?;
        self.brokers[broker].flush(self.clock.now());
        Ok(())
    }

    /// Lets everybody do what is due, then moves the clock by `ns`.
    fn pass(&mut self, ns: u64) {
        let now = self.clock.now();
        // The archiver would sync its files at each jump of the clock. The hot tier holds the whole day, and
        // `close_sealed_day` archives it.
        let agents = &mut self.venue.agents;
        loop {
            let running = agents.iter_mut().filter(|placed| placed.name != AgentName::Archiver);
            let mut done: usize = running.map(|placed| placed.agent.duty_cycle(now)).sum();
            done += self.venue.preparer.as_mut().map_or(0, |preparer| preparer.duty_cycle(now));
            if done == 0 {
                break;
            }
        }
        for broker in &mut self.brokers {
            while broker.poll(now, |_| {}) > 0 {}
        }
        self.clock.advance(ns);
    }

    fn wait(&mut self, what: &str, done: impl Fn(&Day) -> bool) -> anyhow::Result<()> {
        for _ in 0..WAIT_STEPS {
            if done(self) {
                return Ok(());
            }
            self.pass(SECOND / 100);
        }
        anyhow::bail!("a past day of the demo waits in vain for {what}")
    }

    /// Logs the brokers off and stops the venue. With `ends` the day ends at that time; without, it stays open.
    fn leave(mut self, ends: Option<Nanos>) -> anyhow::Result<()> {
        self.wait("the last answers", |day| day.brokers.iter().all(|b| b.unsettled() == 0))?;
        self.brokers.iter_mut().for_each(Session::logoff);
        self.wait("the logoffs", |day| !day.brokers.iter().any(Session::is_bound))?;
        if let Some(ends) = ends {
            self.pass(ends.since(self.clock.now()));
            self.wait("its end", |day| day.venue.status.day_over().is_some())?;
        }
        let Assembly { agents, preparer, sealer, day, status, .. } = self.venue;
        drop((agents, preparer));
        let is_archived = close_sealed_day(day, ends.map(|_| &*status), sealer)?;
        ensure!(is_archived, "a past day of the demo cannot be archived: is the disk full?");
        Ok(())
    }
}
