//! The brokers and subscribers of `demo --day`: they enter the orders of a scene, and say what they hear.

use super::desks;
use super::plan::{BROKERS, Plan, user};
use crate::cli::interrupt::Interrupt;
use anyhow::bail;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::money;
use rialto_base::types::*;
use rialto_base::wire::itch::FeedMessage;
use rialto_base::wire::ouch::{Instructions, Report};
use rialto_client::broker::*;
use rialto_client::subscriber::*;
use rialto_client::{Event, Session, Update};
use rialto_load::{Driver, Observer};
use rialto_net::{AnyPort, LossyPort, UdpPort};
use rialto_node::say;
use std::net::SocketAddrV4;

/// The only symbol.
pub const LOCATE: Locate = Locate(1);
/// What the second subscriber loses of each line, in millionths.
pub const LOSS_PPM: u32 = 100_000;

/// A subscriber's view.
#[derive(Default)]
pub struct Screen {
    pub mirror: BookMirror,
    pub tape: Tape,
    /// Number of its last message.
    pub sequence: u64,
    /// Each state that the symbol has had.
    pub states: Vec<u8>,
    pub ended: bool,
    /// Bids and offers after each command, by the number of its last message.
    pub books: Vec<(u64, [Vec<Top>; 2])>,
    error: Option<String>,
    speaks: bool,
}

/// The trades that a subscriber has heard of.
#[derive(Default)]
pub struct Tape(pub Vec<Trade>);

impl MirrorListener for Tape {
    fn on_trade(&mut self, trade: &Trade) {
        self.0.push(*trade);
    }
}

impl FeedListener for Screen {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        // The next day's feed follows at once.
        if self.ended {
            return;
        }
        if let Err(error) = self.mirror.apply(payload, end_of_packet, &mut self.tape) {
            self.error.get_or_insert(format!("message {sequence}: {error}"));
        }
        let sides = [Side::Buy, Side::Sell].map(|side| self.mirror.levels(LOCATE, side).collect());
        self.sequence = sequence;
        self.books.push((sequence, sides));
        let Ok(message) = FeedMessage::decode(payload) else { return };
        if let FeedMessage::TradingAction(action) = message {
            self.states.push(action.state);
        }
        if let Some(line) = words(&message).filter(|_| self.speaks) {
            say!("    feed: {line}");
        }
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        self.error.get_or_insert(format!("{count} messages from {from} on are lost"));
    }

    fn on_end(&mut self, _next: u64) {
        self.ended = true;
    }
}

fn price(price: Price) -> String {
    money(price.0.into())
}

/// The messages that the story is about.
fn words(message: &FeedMessage) -> Option<String> {
    Some(match message {
        FeedMessage::Add(m) => {
            let side = if m.side == Side::Buy { "bid" } else { "offer" };
            format!("{side} of {} at {}", m.quantity.0, price(m.price))
        }
        FeedMessage::TradingAction(m) => match m.state {
            b'Q' => "a call begins".into(),
            b'P' => "trading pauses".into(),
            _ => return None,
        },
        FeedMessage::Imbalance(m) if m.paired > 0 => {
            format!("the auction would now trade {} at {}", m.paired, price(m.near_price))
        }
        FeedMessage::CrossTrade(m) if m.is_auction() => {
            format!("the auction has traded {} at {}", m.shares, price(m.price))
        }
        FeedMessage::HiddenTrade(m) => {
            format!("{} hidden shares have traded at {}", m.quantity.0, price(m.price))
        }
        FeedMessage::Collars(m) => {
            format!(
                "the call is extended unless the price is {} to {}",
                price(m.lower),
                price(m.upper)
            )
        }
        _ => return None,
    })
}

/// What the brokers' reports have said.
#[derive(Default)]
pub struct Reports {
    /// By broker.
    pub own: [OwnOrders; BROKERS],
    /// The reasons of Restated that brokers have got.
    pub restated: Vec<u8>,
    /// A rejection, in words.
    refused: Option<String>,
}

impl Observer for Reports {
    fn on_event(&mut self, seat: usize, event: &Event, _now: Nanos) {
        let Event::Report(Update { report, .. }) = event else { return };
        self.own[seat].apply(report);
        match report {
            Report::Rejected(_) => self.refused = Some(report.to_string()),
            Report::Executed(m) => {
                say!("    {}: {} executed at {}", user(seat), m.quantity.0, price(m.price))
            }
            Report::Restated(m) => {
                self.restated.push(m.reason);
                say!("    {}: {report}", user(seat));
            }
            _ => {}
        }
    }
}

/// The brokers and both subscribers, on the caller's thread.
pub struct Floor<'a> {
    driver: Driver<Reports>,
    feeds: Vec<FeedHandler<AnyPort>>,
    /// The second one loses [`LOSS_PPM`].
    pub screens: [Screen; 2],
    clock: SystemClock,
    /// Nothing is waited for beyond this time.
    deadline: Nanos,
    interrupt: &'a Interrupt,
}

impl<'a> Floor<'a> {
    /// Joins the feed and binds the brokers' sockets; nothing is sent yet.
    pub fn new(plan: &Plan, interrupt: &'a Interrupt) -> anyhow::Result<Floor<'a>> {
        let socket = || UdpPort::bind(SocketAddrV4::new(plan.own, 0));
        let feed = |loss_ppm| {
            let [a, b] = [0, 1].map(|line| {
                let port = UdpPort::join(plan.site.groups[line], plan.own);
                port.map(|port| AnyPort::Lossy(LossyPort::new(port, line as u64, loss_ppm)))
            });
            let (repair, servers) = (AnyPort::Udp(socket()?), vec![plan.site.nodes[0].repair]);
            anyhow::Ok(FeedHandler::new(a?, b?, repair, servers, FeedOptions::default()))
        };
        let clock = SystemClock::new();
        Ok(Floor {
            driver: desks::driver(plan, clock, 0, Reports::default())?,
            feeds: vec![feed(0)?, feed(LOSS_PPM)?],
            screens: [Screen { speaks: true, ..Screen::default() }, Screen::default()],
            deadline: clock.now().plus(plan.day_seconds * 1_000_000_000 + super::PATIENCE_NS),
            clock,
            interrupt,
        })
    }

    /// What the brokers know so far.
    pub fn reports(&self) -> &Reports {
        &self.driver.observer
    }

    /// Waits until every broker is logged in.
    pub fn log_in(&mut self) -> anyhow::Result<()> {
        self.until("the logins", |floor| floor.driver.brokers().iter().all(Session::is_caught_up))
    }

    /// Enters an order, and waits for its reports.
    pub fn enter(
        &mut self,
        broker: usize,
        order: NewOrder,
        with: Instructions,
    ) -> anyhow::Result<()> {
        let side = if order.side == Side::Buy { "buys" } else { "sells" };
        let limit =
            if order.price == Price::MARKET { "any price".into() } else { price(order.price) };
        say!("  {} {side} {} at {limit}{}", user(broker), order.quantity.0, KindWords(&with));
        let tif = if with.stop.is_some() { TimeInForce::Day } else { order.tif };
        self.driver.brokers()[broker]
            .send(&rialto_client::Order::of_parts(NewOrder { tif, ..order }, with))?;
        self.until("the answer to an order", |floor| {
            floor.driver.brokers()[broker].unsettled() == 0
        })?;
        // The story is easier to follow, and what the order has caused is told before the next one.
        let then = self.clock.now().plus(100_000_000);
        self.until("a pause", |floor| floor.clock.now() >= then)
    }

    /// Lets brokers and subscribers work until `done`. Errors: an order is rejected, the feed is broken, the day is long over.
    pub fn until(
        &mut self,
        what: &str,
        done: impl Fn(&mut Floor<'_>) -> bool,
    ) -> anyhow::Result<()> {
        while !done(self) {
            let now = self.clock.now();
            for (feed, screen) in self.feeds.iter_mut().zip(&mut self.screens) {
                feed.poll(now, screen);
                if let Some(error) = &screen.error {
                    bail!("a subscriber's books are wrong: {error}");
                }
            }
            self.driver.poll();
            if let Some(refused) = &self.reports().refused {
                bail!("{refused}; on a busy host give the day more --seconds");
            }
            if now > self.deadline {
                bail!("the day is over, and {what} did not come");
            }
            self.interrupt.check()?;
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        Ok(())
    }
}
