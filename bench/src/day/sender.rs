//! The brokers of a day: one session for each firm, and the synthetic flow with the real venue's unusual orders.

use super::nodes::{Addresses, REPAIR_RATE, SESSIONS};
use super::{DayArgs, PLAIN_BYTES, Result};
use crate::launch::{check_interrupt, key, user};
use crate::real::{self, FLOW, Mix, Unusual};
use rialto_base::clock::SystemClock;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Cross, GoodTill, Instructions, Report};
use rialto_client::broker::{BrokerConfig, NewOrder, TimeInForce};
use rialto_client::subscriber::{FeedHandler, FeedOptions};
use rialto_client::{Event, Update};
use rialto_load::flow::{FlowCommand, FlowOp, Synthetic, SyntheticOptions};
use rialto_load::{Driver, Figures, Observer, Pace, day_shape};
use rialto_net::{AnyPort, UdpPort};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

/// Longest wait for an answer, a login or an auction.
const PATIENCE_NS: u64 = 120 * SECOND;
/// The mean rate of a billion messages in 6.5 hours.
const RATE: u64 = 43_000;
/// Messages that wait for their answers when there is no `--rate`: some full datagrams of each session.
const WAITING: u64 = 4_000;
/// Messages in each of the two calls.
const CALL: usize = 20_000;
/// The end of an order that has one.
const LIFETIME: GoodTill = GoodTill::Seconds(2);

/// What sender and operator tell each other.
#[derive(Default)]
pub struct Progress {
    /// Messages since the market opened.
    pub sent: AtomicU64,
    /// The sender waits at this number of them.
    pub allowed: AtomicU64,
    /// It also waits while the packers are too far behind.
    pub must_wait: AtomicBool,
    /// The most that a node has still to pack.
    pub unpacked_bytes: AtomicU64,
    pub is_open: AtomicBool,
    /// The symbol that the operator wants to put into a call, counted from 1; 0 = none. A call takes no immediate orders.
    pub call_wanted: AtomicU64,
    /// The same number, once no immediate order for that symbol is on its way.
    pub call_prepared: AtomicU64,
    /// The orders for the closing auction are in the book.
    pub wants_close: AtomicBool,
    pub is_given_up: AtomicBool,
}

/// What the brokers have seen.
pub struct Sent {
    pub figures: Figures,
    /// When the market opened, and when each tenth of the messages was sent and packed.
    pub tenths: Vec<Nanos>,
    /// Executions in the opening and in the closing auction.
    pub auctions: [u64; 2],
    /// The sender's own processor time, ns.
    pub cpu_ns: u64,
}

/// The progress of a day. A message counts when it is packed: a rate that leaves the packer behind cannot last.
struct Tenths {
    messages: u64,
    /// When the market opened, and when each tenth so far ended.
    ends: Vec<Nanos>,
}

impl Tenths {
    fn are_complete(&self) -> bool {
        self.ends.len() > 10
    }

    /// Notes and prints the end of a tenth.
    fn look(&mut self, sent: u64, unpacked_bytes: u64, now: Nanos) {
        let (packed, tenth) = (sent.saturating_sub(unpacked_bytes / PLAIN_BYTES), self.ends.len());
        if self.are_complete() || packed < self.messages * tenth as u64 / 10 {
            return;
        }
        println!(
            "{tenth:>4}0% after {} s, at {} a second; {} MB more are not packed",
            now.since(self.ends[0]) / SECOND,
            self.messages * (SECOND / 10) / now.since(self.ends[tenth - 1]).max(1),
            unpacked_bytes / 1_000_000
        );
        self.ends.push(now);
    }
}

/// Gives each order an account and its kind.
struct Members {
    /// By session.
    accounts: Vec<Vec<AccountName>>,
    mix: Mix,
    /// By symbol: the limits of its last immediate orders, the newest last. Sessions overtake each other, so any of them
    /// may be near the last match.
    prices: Vec<[u32; 16]>,
    /// In a call: the auction for which the aggressive orders are.
    call: Option<Cross>,
    /// As [`Progress::call_wanted`].
    called_symbol: u64,
    auctions: [u64; 2],
}

impl Observer for Members {
    fn choose(&mut self, seat: usize, row: &FlowCommand, order: &mut NewOrder) -> Instructions {
        let (accounts, prices) = (&self.accounts[seat], &mut self.prices[usize::from(row.symbol)]);
        order.account =
            Some(accounts[(row.order_id / u64::from(SESSIONS)) as usize % accounts.len()]);
        let mut with = Instructions::default();
        if row.op == FlowOp::Immediate {
            prices[0] = row.price.0;
            prices.rotate_left(1);
            with.cross = self.call;
            if self.call.is_some() || self.called_symbol == u64::from(row.symbol) + 1 {
                order.tif = TimeInForce::Day;
            }
        }
        let fits = |kind| {
            row.op == FlowOp::New
                && self.call.is_none()
                && (kind != Unusual::Iceberg || real::ICEBERG_SHARES.contains(&row.quantity.0))
        };
        match self.mix.next(fits) {
            Some(Unusual::Iceberg) => with.peak = Some(real::PEAK),
            Some(Unusual::Hidden) => with.hidden = true,
            // The flow believes that some stops have traded, and never cancels those. Without an end they would pile up, until one
            // match triggers more than its command can enter. The symbol then refuses orders for a moment.
            Some(Unusual::Stop) => {
                with.stop = stop_beyond(prices, row.side);
                with.good_till = Some(LIFETIME);
            }
            Some(Unusual::GoodTill) => with.good_till = Some(LIFETIME),
            None => {}
        }
        with
    }

    fn on_event(&mut self, _: usize, event: &Event, _: Nanos) {
        if let Event::Report(Update { report: Report::Executed(m), .. }) = event {
            self.auctions[0] += u64::from(m.liquidity == b'O');
            self.auctions[1] += u64::from(m.liquidity == b'C');
        }
    }
}

/// A stop price 30 ticks beyond all of `prices`. The venue rejects one that the last match has reached.
fn stop_beyond(prices: &[u32], side: Side) -> Option<Price> {
    let distance = 30 * FLOW.tick.0;
    match side {
        Side::Buy => prices.iter().max().map(|highest| Price(highest + distance)),
        Side::Sell => prices.iter().min().map(|lowest| Price(lowest - distance)),
    }
}

fn connect(addresses: &Addresses) -> Result<Driver<Members>> {
    let session = |index| {
        let port =
            UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).map_err(|e| e.to_string())?;
        let name = User::new(&user(index)).expect("a short name");
        Ok((
            BrokerConfig::relay(name, key(&user(index)), addresses.gateways.clone()),
            AnyPort::Udp(port),
        ))
    };
    let accounts = |session| {
        let own =
            (0..real::ACCOUNTS).filter(move |&account| real::firm(account) == real::firm(session));
        own.filter_map(|account| AccountName::new(&real::account(account))).collect()
    };
    let members = Members {
        accounts: (0..SESSIONS).map(accounts).collect(),
        mix: Mix::new(1),
        prices: vec![[FLOW.start.0; 16]; real::SYMBOLS as usize],
        call: Some(Cross::Open),
        called_symbol: 0,
        auctions: [0; 2],
    };
    let symbols =
        (0..real::SYMBOLS).filter_map(|index| Symbol::new(&real::symbol(index))).collect();
    let sessions = (0..SESSIONS).map(session).collect::<Result<_>>()?;
    let mut driver = Driver::new(sessions, symbols, SystemClock::new(), members)?;
    let mut feed =
        FeedHandler::join(&addresses.feed, FeedOptions::default()).map_err(|e| e.to_string())?;
    feed.set_repair_rate(REPAIR_RATE);
    driver.listen(feed);
    driver.shares_cpu = true;
    Ok(driver)
}

/// Learns of a call that the operator wants. False while orders that were sent before that have no answer.
fn is_prepared_for_call(driver: &mut Driver<Members>, progress: &Progress) -> bool {
    let wanted = progress.call_wanted.load(Relaxed);
    driver.observer.called_symbol = wanted;
    if wanted == 0 || driver.unsettled() == 0 {
        progress.call_prepared.store(wanted, Relaxed);
    }
    progress.call_prepared.load(Relaxed) == wanted
}

/// Trades from the opening call to the closing auction.
pub fn run(args: &DayArgs, addresses: &Addresses, progress: &Progress) -> Result<Sent> {
    let goes_on = |driver: &Driver<Members>| match (
        progress.is_given_up.load(Relaxed),
        driver.timing().silent_ns() > PATIENCE_NS,
    ) {
        (false, false) => Ok(true),
        (true, _) => Err("the day is given up".to_string()),
        (_, true) => Err("the venue has not answered for two minutes".to_string()),
    };
    let mut driver = connect(addresses)?;
    driver.log_in(PATIENCE_NS, check_interrupt)?;
    // One more in a hundred, in place of the cancels that are skipped.
    let rate = args.rate.unwrap_or(RATE);
    let seconds = (args.messages / 100 * 101 + 2 * CALL as u64).div_ceil(rate);
    let mut options = SyntheticOptions {
        seed: 1,
        rate,
        seconds,
        symbols: vec![FLOW; real::SYMBOLS as usize],
        resting: None,
    };
    options.randomise_weights();
    let mut flow = Synthetic::new(&options).map_err(|e| e.to_string())?;

    driver.send_all(flow.by_ref().take(CALL), Pace::Waiting(WAITING), |driver| goes_on(driver))?;
    // The auctions of the symbols end at random times within a second after that.
    driver.wait(PATIENCE_NS, |driver| goes_on(driver).map(|_| progress.is_open.load(Relaxed)))?;
    driver.until(SECOND * 3 / 2, |_| false);
    driver.observer.call = None;

    let (before, mut first) = (driver.tally().sent, None);
    let mut tenths = Tenths { messages: args.messages, ends: vec![driver.now()] };
    let length_ns = args.messages / rate * SECOND + SECOND;
    let shaped = |row: FlowCommand| FlowCommand {
        at_ns: day_shape(row.at_ns - *first.get_or_insert(row.at_ns), length_ns),
        ..row
    };
    let pace = args.rate.map_or(Pace::Waiting(WAITING), |_| Pace::Timed);
    driver.send_all(flow.by_ref().map(shaped), pace, |driver| {
        let sent = driver.tally().sent - before;
        progress.sent.store(sent, Relaxed);
        driver.wait(u64::MAX, |driver| {
            tenths.look(sent, progress.unpacked_bytes.load(Relaxed), driver.now());
            let is_allowed = sent < progress.allowed.load(Relaxed).min(args.messages);
            let is_prepared = is_prepared_for_call(driver, progress);
            let may_send = is_allowed && is_prepared && !progress.must_wait.load(Relaxed);
            goes_on(driver).map(|_| may_send || tenths.are_complete())
        })?;
        Ok::<_, String>(!tenths.are_complete())
    })?;
    if !tenths.are_complete() {
        return Err(format!(
            "the flow ended early: {} cancels were skipped",
            driver.tally().skipped
        ));
    }

    driver.observer.call = Some(Cross::Close);
    driver.send_all(flow.take(CALL), Pace::Waiting(WAITING), |driver| goes_on(driver))?;
    driver.wait(PATIENCE_NS, |driver| goes_on(driver).map(|_| driver.unsettled() == 0))?;
    progress.wants_close.store(true, Relaxed);
    driver.wait(PATIENCE_NS, |driver| goes_on(driver).map(|_| driver.observer.auctions[1] > 0))?;
    driver.until(2 * SECOND, |_| false);
    let (figures, auctions) = (driver.finish(0, PATIENCE_NS), driver.observer.auctions);
    Ok(Sent { figures, tenths: tenths.ends, auctions, cpu_ns: crate::host::Usage::now().cpu_ns })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenth_ends_when_its_messages_are_packed() {
        let mut tenths = Tenths { messages: 1_000, ends: vec![Nanos(0)] };
        tenths.look(150, 51 * PLAIN_BYTES, Nanos(1));
        tenths.look(150, 50 * PLAIN_BYTES, Nanos(2));
        tenths.look(150, 0, Nanos(3));
        assert_eq!(tenths.ends, [Nanos(0), Nanos(2)]);
    }
}
