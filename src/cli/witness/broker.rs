//! Brokers that trade at a steady rate and write down all that they send and are told.
//!
//! Orders, cancels and reductions are those of the synthetic flow; some cancels become replaces, now
//! and then a session asks a query. While the exchange is silent a session fills its window and then
//! passes rows over: nobody queues quotes for an exchange that does not answer.
//!
//! They do not use the driver of `rialto load`. It measures a rate, so it waits at a full window and sends the rows late. It
//! also sends no replaces or queries, and does not show the copies of a report that the library drops.

use super::evidence::{EvidenceWriter, Witness};
use super::tap::{SharedCopies, TapPort};
use super::{PATIENCE_NS, QUIET_NS, records};
use crate::cli::interrupt::Interrupt;
use anyhow::ensure;
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_client::Error;
use rialto_client::broker::*;
use rialto_client::{Event, Update};
use rialto_control::config::Config;
use rialto_load::flow::{FlowCommand, FlowOp, SymbolFlow, Synthetic, SyntheticOptions};
use rialto_net::UdpPort;
use rialto_node::say;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

#[derive(Args, Debug)]
pub struct Arguments {
    /// Configuration file with the gateways' addresses and the keys
    #[arg(long, default_value = "rialto.toml", value_name = "FILE")]
    config: PathBuf,
    /// Directory for the evidence, one file for each session
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Users to log in as [default: all in the configuration, but those for the services]
    #[arg(long, value_name = "USER,...", value_delimiter = ',')]
    users: Vec<String>,
    /// Messages per second, over all sessions of this process
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    rate: u64,
    /// Seed of the flow
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Maximum of messages without an answer in each session: a power of two
    #[arg(long, default_value_t = 1_024)]
    window: usize,
    /// Request only reports from the login on, as the day began without this broker
    #[arg(long)]
    live: bool,
    /// Do without the packet MAC
    #[arg(long)]
    no_mac: bool,
    /// Ask for cancel on disconnect, with this session timeout
    #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u16).range(1_000..=15_000))]
    cancel_on_disconnect: Option<u16>,
    /// Send N messages, print `idle` when all are settled, and stay logged in
    #[arg(long, value_name = "N")]
    messages: Option<u64>,
}

/// An order as its broker knows it.
#[derive(Clone, Copy)]
struct Order {
    session: usize,
    urn: Urn,
    /// Shares entered less those taken off: what X and U state.
    total: u32,
}

struct Session {
    user: String,
    broker: rialto_client::Session<TapPort<UdpPort>>,
    copies: SharedCopies,
    file: EvidenceWriter,
    /// Messages sent.
    sent: u64,
    /// Something waits for a flush.
    entered: bool,
    /// Next report when last looked at.
    heard: u64,
    day_ended: bool,
}

/// Seed of the symbols' prices: the same for all brokers, so that they meet.
const MARKET_SEED: u64 = 1;
/// Every so many messages of a session are followed by a query.
const QUERY_EVERY: u64 = 1_000;
/// Every so many canceled orders are replaced instead.
const REPLACE_EVERY: u64 = 8;
/// Longest flow, seconds.
const SECONDS: u64 = 7_200;

pub fn run(a: Arguments, interrupt: &Interrupt) -> anyhow::Result<ExitCode> {
    let config = Config::load(&a.config)?;
    let clock = SystemClock::new();
    let mut sessions = sessions(&a, &config)?;
    let symbols: Vec<Symbol> = config.symbols.iter().map(|s| s.symbol).collect();
    let mut options =
        SyntheticOptions::random_symbols(MARKET_SEED, symbols.len() as u16, a.rate, SECONDS);
    for flow in &mut options.symbols {
        let near =
            SymbolFlow::near(flow.start, flow.tick.0, flow.lot.0, [flow.lowest, flow.highest]);
        *flow = SymbolFlow { weight: flow.weight, ..near };
    }
    let mut flow = Synthetic::new(&SyntheticOptions { seed: a.seed, ..options })?.peekable();
    let mut orders: BTreeMap<u64, Order> = BTreeMap::new();
    say!("trading as {} sessions", sessions.len());

    let (mut skipped, mut start) = (0u64, None);
    let is_done = |sessions: &[Session]| {
        a.messages.is_some_and(|most| sessions.iter().map(|s| s.sent).sum::<u64>() >= most)
    };
    let mut is_idle = false;
    while interrupt.signal().is_none() {
        let now = clock.now();
        if start.is_none() && sessions.iter().all(|s| s.broker.is_bound()) {
            start = Some(now);
        }
        let mut work = 0;
        while let (Some(start), Some(row)) = (start, flow.peek())
            && start.plus(row.at_ns) <= now
            && !is_done(&sessions)
        {
            skipped += u64::from(!send(row, &symbols, &mut orders, &mut sessions, now)?);
            flow.next();
            work += 1;
        }
        for session in &mut sessions {
            if std::mem::take(&mut session.entered) {
                session.broker.flush(now);
            }
            work += session.poll(clock.now())?;
        }
        if !is_idle && is_done(&sessions) && sessions.iter().all(Session::is_settled) {
            is_idle = true;
            say!("idle");
        }
        if work == 0 {
            std::thread::sleep(Duration::from_micros(200));
        }
    }

    let stopped = clock.now();
    let mut heard = stopped;
    let mut settled = false;
    while !settled && clock.now().since(stopped) < PATIENCE_NS {
        let mut work = 0;
        for session in &mut sessions {
            work += session.poll(clock.now())?;
            if session.moved() {
                heard = clock.now();
            }
        }
        let quiet = clock.now().since(heard) > QUIET_NS;
        settled = quiet && sessions.iter().all(Session::is_settled);
        if work == 0 {
            std::thread::sleep(Duration::from_micros(200));
        }
    }
    let sent: u64 = sessions.iter().map(|s| s.sent).sum();
    let open: usize = sessions.iter().map(|s| s.broker.unsettled()).sum();
    for session in sessions {
        session.finish(clock.now())?;
    }
    say!("sent {sent}, skipped {skipped}, without an answer {open}");
    Ok(if settled { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

fn sessions(a: &Arguments, config: &Config) -> anyhow::Result<Vec<Session>> {
    let mut sessions = Vec::new();
    for session in &config.sessions {
        let user = session.spec.user;
        // A login would displace the gateway that has a session for the services.
        let wanted =
            if a.users.is_empty() { !session.services } else { a.users.contains(&user.text()) };
        if !wanted {
            continue;
        }
        let mut settings = BrokerConfig::relay(user, session.key, config.gateways());
        settings.keep_unsettled = true;
        settings.window = a.window;
        settings.packet_mac = !a.no_mac;
        settings.cancel_on_disconnect = a.cancel_on_disconnect.is_some();
        settings.dead_time_ms = a.cancel_on_disconnect.unwrap_or(0);
        settings.start_at = if a.live { StartAt::Live } else { StartAt::Rebuild };
        let copies = SharedCopies::default();
        copies.borrow_mut().with_mac(settings.packet_mac);
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
        sessions.push(Session {
            user: user.text(),
            broker: rialto_client::Session::new(settings, TapPort::new(port, copies.clone()))?,
            copies,
            file: EvidenceWriter::create(&a.out, Witness::Broker, &user.text())?,
            sent: 0,
            entered: false,
            heard: 0,
            day_ended: false,
        });
    }
    ensure!(!sessions.is_empty(), "{} has none of the users in --users", a.config.display());
    Ok(sessions)
}

/// Sends a row. False: its session's window is full, or it never was logged in.
fn send(
    row: &FlowCommand,
    symbols: &[Symbol],
    orders: &mut BTreeMap<u64, Order>,
    sessions: &mut [Session],
    now: Nanos,
) -> anyhow::Result<bool> {
    let symbol = symbols[row.symbol as usize];
    match row.op {
        FlowOp::New | FlowOp::Immediate => {
            let index = (row.order_id % sessions.len() as u64) as usize;
            let order = match row.op {
                FlowOp::New => NewOrder::limit(row.side, symbol, row.quantity, row.price),
                _ => NewOrder::immediate(row.side, symbol, row.quantity, row.price),
            };
            let Some(sent) = sessions[index].enter(&order, now)? else { return Ok(false) };
            if row.op == FlowOp::New {
                let order = Order { session: index, urn: sent.urn, total: row.quantity.0 };
                orders.insert(row.order_id, order);
            }
        }
        FlowOp::Cancel if row.order_id.is_multiple_of(REPLACE_EVERY) => {
            let Some(order) = orders.get_mut(&row.order_id) else { return Ok(true) };
            let price = Price(row.price.0 + 100);
            let replace = ouch::Replace::new(order.urn, Quantity(order.total), price);
            let Some(sent) = sessions[order.session].send(replace.into(), now)? else {
                return Ok(false);
            };
            order.urn = sent.urn;
        }
        FlowOp::Cancel => {
            let Some(order) = orders.get(&row.order_id).copied() else { return Ok(true) };
            if !sessions[order.session].cancel(order.urn, Quantity(0), now)? {
                return Ok(false);
            }
            orders.remove(&row.order_id);
        }
        FlowOp::Reduce => {
            let Some(order) = orders.get_mut(&row.order_id) else { return Ok(true) };
            let left = order.total.saturating_sub(row.quantity.0);
            if !sessions[order.session].cancel(order.urn, Quantity(left), now)? {
                return Ok(false);
            }
            order.total = left;
        }
    }
    Ok(true)
}

impl Session {
    fn enter(&mut self, order: &NewOrder, now: Nanos) -> anyhow::Result<Option<Sent>> {
        if self.sent % QUERY_EVERY == QUERY_EVERY - 1 {
            self.send(ouch::Request::Query, now)?;
        }
        self.send(records::enter(order, Urn(0)), now)
    }

    fn cancel(&mut self, urn: Urn, total: Quantity, now: Nanos) -> anyhow::Result<bool> {
        Ok(self.send(ouch::Cancel::new(urn, total).into(), now)?.is_some())
    }

    /// Writes the message down, as this process meant it, if the session takes it.
    fn send(&mut self, mut request: ouch::Request, now: Nanos) -> anyhow::Result<Option<Sent>> {
        let sent = match self.broker.send(request) {
            Ok(sent) => sent,
            Err(Error::WindowFull | Error::NotReady(_)) if self.broker.next_urn().is_some() => {
                return Ok(None);
            }
            Err(e) => anyhow::bail!("{} cannot send: {e}", self.user),
        };
        request.set_urn(sent.urn);
        records::message(&mut self.file, sent, &request, now)?;
        self.sent += 1;
        self.entered = true;
        Ok(Some(sent))
    }

    fn poll(&mut self, now: Nanos) -> anyhow::Result<usize> {
        let Session { broker, copies, file, day_ended, .. } = self;
        let mut fault = Ok(());
        let work = broker.poll(now, |event| {
            *day_ended |= matches!(event, Event::EndOfDay);
            let kept = keep(&event, now, file, copies);
            if fault.is_ok() {
                fault = kept;
            }
        });
        fault?;
        for number in std::mem::take(&mut copies.borrow_mut().conflicts) {
            file.append(b'X', now, &[&number.to_le_bytes()])?;
        }
        Ok(work)
    }

    /// True when every message has its conclusion, and every report has come.
    fn is_settled(&self) -> bool {
        self.broker.unsettled() == 0 && (self.day_ended || self.broker.is_caught_up())
    }

    /// True when a report came since the last call.
    fn moved(&mut self) -> bool {
        let next = self.broker.next_report();
        std::mem::replace(&mut self.heard, next) != next
    }

    fn finish(self, now: Nanos) -> std::io::Result<()> {
        records::finish(self.file, &self.broker, self.copies.borrow().repeated, now)
    }
}

fn keep(
    event: &Event,
    now: Nanos,
    file: &mut EvidenceWriter,
    copies: &SharedCopies,
) -> std::io::Result<()> {
    match event {
        Event::Report(Update { number, report, .. }) => {
            // What the library read must be what the wire said, byte for byte.
            if !copies.borrow().holds(*number, &report.to_bytes()) {
                file.append(b'X', now, &[&number.to_le_bytes()])?;
            }
        }
        Event::LoggedIn(login) => copies.borrow_mut().follow(login.name),
        _ => {}
    }
    records::event(file, event, now)
}
