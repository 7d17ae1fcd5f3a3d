//! A slicer: works one large order in small pieces, evenly over time or as a share of the volume
//! that the market trades, and tells how the price compares.
//!
//!     cargo run --release --example slicer -- --symbol ALPH --buy 1000 --over 30s
//!     cargo run --release --example slicer -- --symbol ALPH --sell 1000 --share 10 --over 5m
//!     cargo run --release --example slicer -- --backtest examples/sample_commands.csv --buy 1000 --over 30s
//!
//! Each piece is immediate or cancel, so nothing of the parent order is ever left in the book, and
//! only one piece is under way at a time: what is not done is known before more is sent.

mod common;

use common::*;
use rialto_client::broker::{BrokerConfig, Decimal, Position, StartAt};
use rialto_client::net::Port;
use rialto_client::types::*;
use rialto_client::{Client, ClientEvent, Error, Event, FeedEvent, Lifetime, Order, Report};
use std::time::Duration;

const USAGE: &str = "\
slicer --symbol ALPH --buy 1000 --over 30s
  --buy SHARES | --sell SHARES   the whole order
  --over TIME        time for the whole order; with --share the time limit     [30s]
  --share PERCENT    trade this share of the market's volume, not equal pieces
  --limit PRICE      worst price that is accepted                              [none: market]
  --piece SHARES     maximum of one piece                                      [1000]
  --every TIME       time between two pieces                                   [500ms]
  --user U --key K --gateway IP:PORT            [ALFA01 01*32 127.0.0.1:9001]
  --feed-a --feed-b --repair IP:PORT --interface IP   [those of rialto.toml]
  --backtest FILE                trade against a stored day, an ITCH file or a command CSV instead, with:
  --latency TIME --config FILE --executions FILE   [50us]";

struct Parent {
    side: Side,
    symbol: Symbol,
    quantity: u64,
    over_ns: u64,
    share: Option<u64>,
    limit: Price,
    piece_max: u64,
    every_ns: u64,
}

impl Parent {
    /// Shares that should be executed by now.
    fn scheduled(&self, elapsed_ns: u64, others_volume: u64) -> u64 {
        let due = match self.share {
            None => {
                (self.quantity as u128 * elapsed_ns.min(self.over_ns) as u128
                    / self.over_ns as u128) as u64
            }
            // Own trades are volume too: share = own / (own + others').
            Some(share) => others_volume.saturating_mul(share) / (100 - share),
        };
        due.min(self.quantity)
    }
}

/// What has happened since the order began.
struct Run {
    began: Nanos,
    next_piece: Nanos,
    /// Between the best bid and the best offer.
    mid_at_start: Option<u64>,
    /// Of all trades in the symbol.
    market_shares: u64,
    market_cash: u128,
}

fn main() -> Result<(), Error> {
    let mut options = Options::read(USAGE);
    let config = BrokerConfig {
        start_at: StartAt::Live, // this program is about its own pieces only
        ..session(&mut options, "ALFA01", "01*32")
    };
    let (buy, sell) = (options.find("buy", number), options.find("sell", number));
    let (side, quantity) = match (buy, sell) {
        (Some(quantity), None) if quantity > 0 => (Side::Buy, quantity),
        (None, Some(quantity)) if quantity > 0 => (Side::Sell, quantity),
        _ => fail(USAGE),
    };
    let parent = Parent {
        side,
        symbol: options.get("symbol", "ALPH", Symbol::new),
        quantity,
        over_ns: options.get("over", "30s", duration).max(1),
        share: options.find("share", |t| number(t).filter(|share| (1..=90).contains(share))),
        limit: options.find("limit", price).unwrap_or(Price::MARKET),
        piece_max: options.get("piece", "1000", number).clamp(1, 999_999),
        every_ns: options.get("every", "500ms", duration),
    };
    match options.find("backtest", path) {
        Some(file) => {
            backtest(options, file, config, vec![parent.symbol], |client| trade(client, parent))
        }
        None => trade(open(options, config)?, parent),
    }
}

/// The engine's loop, live and in a backtest.
fn trade(mut client: Client<impl Port>, parent: Parent) -> Result<(), Error> {
    let mut waits_since = Some(client.now());
    let mut run: Option<Run> = None;
    // `None` until the feed is current or stale. Without a feed, equal pieces are still possible.
    let mut has_feed = None;
    let mut own = Position::default();
    let mut timeout = Duration::ZERO;
    loop {
        match client.poll(std::mem::take(&mut timeout)) {
            Some(ClientEvent::Feed(FeedEvent::Message(update))) => {
                if let (Some(run), Some(trade), true) =
                    (&mut run, update.trade, update.symbol == parent.symbol)
                {
                    run.market_shares += trade.shares;
                    run.market_cash += u128::from(trade.price.0) * u128::from(trade.shares);
                }
            }
            Some(ClientEvent::Feed(FeedEvent::Current)) => has_feed = Some(true),
            Some(ClientEvent::Feed(FeedEvent::Stale)) => has_feed = Some(false),
            Some(ClientEvent::Feed(_)) => {}
            Some(ClientEvent::Session(Event::Report(update))) => {
                own = client.session()?.orders().position(parent.symbol);
                match update.report {
                    Report::Executed(_) => say!("{}", update.report),
                    Report::Rejected(_) => break say!("{}", update.report),
                    _ => {}
                }
            }
            Some(ClientEvent::Session(Event::EndOfDay)) => break say!("the day is over"),
            Some(ClientEvent::Session(Event::NewSession { .. })) => {
                break say!(
                    "the venue has begun a new session: check how much of the order is done before you continue"
                );
            }
            Some(ClientEvent::Session(event)) => tell(&event),
            // All events are read, however busy the feed is.
            None => {
                timeout = Duration::from_millis(1);
                tell_silence(&client, &mut waits_since);
                if has_feed == Some(false) && parent.share.is_some() && run.is_none() {
                    fail(
                        "--share needs market data: give --feed-a, --feed-b, --repair and --interface",
                    );
                }
                // The last piece is over, and all its executions are known.
                if has_feed.is_some() && client.is_settled() && client.orders()?.live().len() == 0 {
                    let run = run.get_or_insert_with(|| Run::begin(&client, &parent));
                    if !run.send_piece(&mut client, &parent, own.bought + own.sold)? {
                        break;
                    }
                }
            }
        }
    }
    report(&own, &parent, run.as_ref());
    client.close()
}

impl Run {
    fn begin(client: &Client<impl Port>, parent: &Parent) -> Run {
        let now = client.now();
        let best = |side| {
            Some(u64::from(
                client.feed().ok()?.levels(now, parent.symbol, side).ok()?.next()?.price.0,
            ))
        };
        Run {
            began: now,
            next_piece: now.plus(parent.every_ns),
            mid_at_start: best(Side::Buy).zip(best(Side::Sell)).map(|(bid, ask)| bid.midpoint(ask)),
            market_shares: 0,
            market_cash: 0,
        }
    }

    /// Sends the piece that is due when so many shares are `done`. False when the order is over.
    fn send_piece(
        &mut self,
        client: &mut Client<impl Port>,
        parent: &Parent,
        done: u64,
    ) -> Result<bool, Error> {
        let now = client.now();
        let elapsed = now.since(self.began);
        if done >= parent.quantity || elapsed > parent.over_ns.saturating_add(parent.every_ns) {
            return Ok(false);
        }
        let others = self.market_shares.saturating_sub(done);
        let due = parent.scheduled(elapsed, others).saturating_sub(done).min(parent.piece_max);
        if due > 0 && now >= self.next_piece {
            let piece = Order::new(parent.side, parent.symbol, due as u32).limit(parent.limit);
            match client.enter(&piece.lifetime(Lifetime::Immediate)) {
                Ok(_) => self.next_piece = now.plus(parent.every_ns),
                Err(Error::WindowFull | Error::NotReady(_)) => {} // the next round tries again
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

/// Average cash per share in 1/10,000.
fn average(cash: u128, shares: u64) -> Decimal {
    Decimal((cash / u128::from(shares)) as u64)
}

fn report(own: &Position, parent: &Parent, run: Option<&Run>) {
    let done = own.bought + own.sold;
    say!("{done} of {} {} done", parent.quantity, parent.symbol);
    if done > 0 {
        say!("average price        {}", average(own.paid + own.received, done));
    }
    let Some(run) = run else { return };
    if let Some(mid) = run.mid_at_start {
        say!("mid price at start   {}", Decimal(mid));
    }
    if run.market_shares > 0 {
        say!("market's average     {}", average(run.market_cash, run.market_shares));
        say!("share of its volume  {} %", done * 100 / run.market_shares.max(done));
    }
}
