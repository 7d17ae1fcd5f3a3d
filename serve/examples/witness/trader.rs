//! The brokers: synthetic orders at a given rate, and how long each waited for its answer.

use anyhow::{Context, bail};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_client::Error;
use rialto_client::broker::{BrokerConfig, NewOrder, SettledBy, TimeInForce};
use rialto_client::{Event, Session};
use rialto_control::config::Config;
use rialto_load::flow::{FlowCommand, FlowOp, Synthetic, SyntheticOptions};
use rialto_net::UdpPort;
use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::LazyLock;
use std::time::Duration;

/// Orders that rest in each symbol once the books are built.
const RESTING: u64 = 300;
/// Orders that are sent before a look at the answers.
const BURST: u64 = 256;
/// Longest wait for logins, and for the last answers, ns.
const PATIENCE: u64 = 10_000_000_000;

/// Now, ns; never goes back, whatever somebody does to the host's clock.
pub fn now() -> u64 {
    static CLOCK: LazyLock<SystemClock> = LazyLock::new(SystemClock::new);
    CLOCK.now().0
}

/// What was sent, and the answers to new orders.
pub struct Traded {
    /// Messages of all kinds.
    pub sent: u64,
    /// From the moment at which an order was due to its answer, ns, sorted.
    waits: Vec<u64>,
}

impl Traded {
    /// The wait that so many of a thousand orders do not exceed, us; 0 when none was answered.
    pub fn wait_us(&self, thousandths: usize) -> u64 {
        self.waits.get(self.waits.len() * thousandths / 1_000).map_or(0, |ns| ns / 1_000)
    }
}

struct Desk {
    broker: Session<UdpPort>,
    /// Number and due time of orders without an answer.
    waiting: VecDeque<(u64, u64)>,
}

/// All sessions of a configuration, and the orders of the flow that are open.
pub struct Trader {
    desks: Vec<Desk>,
    symbols: Vec<Symbol>,
    /// Desk, client's reference and shares, by the flow's number.
    orders: BTreeMap<u64, (usize, Urn, u32)>,
    waits: Vec<u64>,
    seed: u64,
}

impl Trader {
    /// Binds the sockets. Sessions log in with the first poll.
    pub fn new(config: &Config) -> anyhow::Result<Trader> {
        let desk = |session: &rialto_control::config::SessionConfig| -> anyhow::Result<Desk> {
            let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0))?;
            let gateway = config.gateways();
            let broker = BrokerConfig::relay(session.spec.user, session.key, gateway);
            Ok(Desk { broker: Session::new(broker, port)?, waiting: VecDeque::new() })
        };
        let own = config.sessions.iter().filter(|session| !session.services);
        let desks = own.map(desk).collect::<anyhow::Result<Vec<_>>>()?;
        if desks.is_empty() {
            bail!("the venue has no session");
        }
        let symbols = config.symbols.iter().map(|spec| spec.symbol).collect();
        Ok(Trader { desks, symbols, orders: BTreeMap::new(), waits: Vec::new(), seed: 0 })
    }

    /// Logs in, sends `rate` messages a second for `seconds`, then waits for the answers. While the exchange is away,
    /// orders are left out.
    pub fn trade(&mut self, rate: u64, seconds: u64) -> anyhow::Result<Traded> {
        self.seed += 1;
        self.waits.clear();
        let symbols = u16::try_from(self.symbols.len()).context("too many symbols")?;
        let mut options = SyntheticOptions::random_symbols(1, symbols, rate, seconds);
        // The symbols' prices stay, the orders are others each time.
        options.seed = self.seed;
        options.resting = Some(RESTING);
        let asked = now();
        while self.desks.iter().any(|desk| !desk.broker.is_bound()) && now() - asked < PATIENCE {
            self.poll();
        }
        let (mut sent, begin) = (0, now());
        let mut flow = Synthetic::new(&options)?.peekable();
        while flow.peek().is_some() {
            let before = sent;
            while let Some(row) = flow.next_if(|row| begin + row.at_ns <= now()) {
                self.send(&row, begin + row.at_ns)?;
                sent += 1;
                if sent - before == BURST {
                    break;
                }
            }
            if self.poll() == 0 && sent == before {
                std::thread::yield_now();
            }
        }
        let end = now();
        while self.desks.iter().any(|desk| !desk.waiting.is_empty()) && now() - end < PATIENCE {
            self.poll();
        }
        self.orders.clear();
        let mut waits = std::mem::take(&mut self.waits);
        waits.sort_unstable();
        Ok(Traded { sent, waits })
    }

    /// Keeps the sessions until `done`.
    pub fn wait(&mut self, done: impl Fn() -> bool) {
        while !done() {
            self.poll();
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Sends what waits and takes what has come; returns how much it was.
    fn poll(&mut self) -> usize {
        let Trader { desks, waits, .. } = self;
        let mut work = 0;
        for Desk { broker, waiting } in desks {
            broker.flush(Nanos(now()));
            work += broker.poll(Nanos(now()), |event| {
                let Event::Settled(settled) = event else { return };
                while let Some((sequence, due)) = waiting.front().copied()
                    && sequence <= settled.sequence
                {
                    waiting.pop_front();
                    if sequence == settled.sequence && settled.by == SettledBy::Report {
                        waits.push(now().saturating_sub(due));
                    }
                }
            });
        }
        work
    }

    fn send(&mut self, row: &FlowCommand, due: u64) -> anyhow::Result<()> {
        let result = match row.op {
            FlowOp::New | FlowOp::Immediate => {
                let index = (row.order_id % self.desks.len() as u64) as usize;
                let symbol = self.symbols[usize::from(row.symbol)];
                let mut order = NewOrder::limit(row.side, symbol, row.quantity, row.price);
                if row.op == FlowOp::Immediate {
                    order.tif = TimeInForce::Immediate;
                }
                let desk = &mut self.desks[index];
                desk.broker.send(&order).map(|sent| {
                    desk.waiting.push_back((sent.sequence, due));
                    if row.op == FlowOp::New {
                        self.orders.insert(row.order_id, (index, sent.urn, row.quantity.0));
                    }
                })
            }
            FlowOp::Cancel | FlowOp::Reduce => {
                let Some((index, urn, total)) = self.orders.get_mut(&row.order_id) else {
                    return Ok(());
                };
                *total = match row.op {
                    FlowOp::Cancel => 0,
                    _ => total.saturating_sub(row.quantity.0),
                };
                let (index, urn, total) = (*index, *urn, *total);
                if total == 0 {
                    self.orders.remove(&row.order_id);
                }
                self.desks[index].broker.send(ouch::Cancel::new(urn, Quantity(total))).map(|_| ())
            }
        };
        match result {
            Ok(()) | Err(Error::WindowFull | Error::NotReady(_)) => Ok(()),
            Err(error) => bail!("a broker cannot send: {error}"),
        }
    }
}
