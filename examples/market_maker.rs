//! A market maker. It quotes both sides of each symbol around a mid that follows the trades, and leans against its position.
//!
//!     cargo run --release --example market_maker -- --user BRVO01 --key 03*32 --symbol ALPH,BETA --mid 10.00
//!     cargo run --release --example market_maker -- --backtest examples/sample_commands.csv
//!
//! It sends only when all its messages have their answers, so the library's list of open orders is all that it must know. It has no
//! quotes while its books or its position may be wrong, and sends none in a halt. If it ends or hangs, the exchange cancels its quotes.

mod common;

use common::*;
use rialto_client::broker::{OrderFilter, OwnOrder};
use rialto_client::net::Port;
use rialto_client::types::*;
use rialto_client::wire::ouch::SelfMatch;
use rialto_client::{Client, ClientEvent, Error, Event, FeedEvent, Order, Report};
use std::time::Duration;

const USAGE: &str = "\
market_maker --user BRVO01 --key 03*32 --symbol ALPH,BETA --mid 10.00
  --symbol LIST      the symbols, with commas between them   [ALPH,BETA]
  --mid PRICE        mid price at the start                  [the venue's price, or 10.00]
  --spread PRICE     between this program's bid and offer    [0.04]
  --tick PRICE       the symbols' tick                       [0.01]
  --size SHARES      of each quote                           [500]
  --position SHARES  maximum, long or short                  [5000]
  --for TIME         run for this time, such as 60s          [forever]
  --user U --key K --gateway IP:PORT                         [BRVO01 03*32 127.0.0.1:9001]
  --feed-a --feed-b --repair IP:PORT --interface IP          [those of rialto.toml]
  --backtest FILE    trade against a stored day, an ITCH file or a command CSV instead, with:
  --latency TIME --config FILE --executions FILE             [50us]";

/// 10.00, for a symbol that has no price yet.
const FIRST_MID: Price = Price(100_000);
/// After a refusal, so that the same message does not flood the exchange.
const PAUSE_NS: u64 = 1_000_000_000;

/// What the engine knows of one symbol.
struct Market {
    symbol: Symbol,
    mid: i64,
    /// The venue has not said its price yet.
    asks_price: bool,
    has_changed: bool,
    paused_until: Nanos,
    stated: String,
}

/// The command line's values.
struct Settings {
    symbols: Vec<Symbol>,
    mid: Option<Price>,
    spread: i64,
    tick: i64,
    size: u32,
    position_max: i64,
    for_ns: u64,
}

struct Engine<P: Port> {
    client: Client<P>,
    settings: Settings,
    has_feed: bool,
}

fn main() -> Result<(), Error> {
    let mut options = Options::read(USAGE);
    let mut config = session(&mut options, "BRVO01", "03*32");
    config.dead_time_ms = 1_000;
    let settings = Settings {
        symbols: options
            .get("symbol", "ALPH,BETA", |list| list.split(',').map(Symbol::new).collect()),
        mid: options.find("mid", price),
        spread: options.get("spread", "0.04", price).0.into(),
        tick: options.get("tick", "0.01", price).0.max(1).into(),
        size: options.get("size", "500", |text| number(text)?.try_into().ok()),
        position_max: options.get("position", "5000", |text| number(text)?.max(1).try_into().ok()),
        for_ns: options.find("for", duration).unwrap_or(u64::MAX),
    };
    match options.find("backtest", path) {
        Some(file) => backtest(options, file, config, settings.symbols.clone(), |client| {
            trade(client, settings)
        }),
        None => trade(open(options, config)?, settings),
    }
}

/// The engine's loop, live and in a backtest.
fn trade(client: Client<impl Port>, settings: Settings) -> Result<(), Error> {
    let market = |&symbol| Market {
        symbol,
        mid: settings.mid.unwrap_or(FIRST_MID).0.into(),
        asks_price: settings.mid.is_none(),
        has_changed: true,
        paused_until: Nanos(0),
        stated: String::new(),
    };
    let mut markets: Vec<_> = settings.symbols.iter().map(market).collect();
    let (end, mut waits_since) = (client.now().plus(settings.for_ns), Some(client.now()));
    let mut engine = Engine { client, settings, has_feed: false };
    while engine.client.now() < end && !engine.client.has_ended() {
        let mut timeout = Duration::from_millis(1); // on a CPU of its own, an engine does not wait
        while let Some(event) = engine.client.poll(std::mem::take(&mut timeout)) {
            engine.on_event(event, &mut markets);
        }
        tell_silence(&engine.client, &mut waits_since);
        if !engine.client.is_settled() {
            continue;
        }
        let now = engine.client.now();
        for market in markets.iter_mut().filter(|it| it.has_changed && now >= it.paused_until) {
            match engine.quote(market) {
                Ok(()) => market.has_changed = false,
                Err(Error::WindowFull | Error::NotReady(_)) => {} // the next round tries again
                Err(error) => return Err(error),
            }
        }
    }
    engine.client.close()
}

impl<P: Port> Engine<P> {
    fn on_event(&mut self, event: ClientEvent, markets: &mut [Market]) {
        let (mut symbol, mut trade, mut is_refusal) = (Symbol::BLANK, None, false);
        match event {
            ClientEvent::Feed(FeedEvent::Message(update)) => {
                (symbol, trade) = (update.symbol, update.trade)
            }
            ClientEvent::Feed(FeedEvent::Current) => self.has_feed = true,
            ClientEvent::Feed(FeedEvent::Stale) => self.has_feed = false,
            ClientEvent::Session(Event::Report(update)) => {
                let summary = update.summary();
                symbol = summary.symbol;
                if let Report::SymbolInfo(info) = update.report
                    && let Some(market) = markets.iter_mut().find(|it| it.symbol == info.symbol)
                {
                    market.mid = if info.price.0 > 0 { info.price.0.into() } else { market.mid };
                    (market.asks_price, market.has_changed) = (false, true);
                }
                is_refusal =
                    summary.reject_reason != 0 || matches!(update.report, Report::CancelRefused(_));
                if is_refusal || update.execution.is_some() {
                    say!("{}", update.report);
                }
            }
            // Without a login this fails, and the exchange cancels by itself.
            ClientEvent::Session(Event::ReportsMissing) => {
                _ = self.client.cancel_all(&OrderFilter::default())
            }
            ClientEvent::Session(event) => tell(&event),
            ClientEvent::Feed(_) => {}
        }
        // An event without a symbol, such as a Rejected, may concern any.
        for market in markets.iter_mut().filter(|it| symbol.is_blank() || it.symbol == symbol) {
            market.has_changed = true;
            // A little towards each trade, or one large order would push the quotes in front of itself.
            market.mid =
                trade.map_or(market.mid, |trade| (7 * market.mid + i64::from(trade.price.0)) / 8);
            if is_refusal {
                market.paused_until = self.client.now().plus(PAUSE_NS);
            }
        }
    }

    fn quote(&mut self, market: &mut Market) -> Result<(), Error> {
        let symbol = market.symbol;
        if market.asks_price {
            return self.client.session_mut()?.query_symbol(symbol, Price(0)).map(drop);
        }
        let Settings { spread, tick, size, position_max, .. } = self.settings;
        let position = self.client.session()?.shares(symbol);
        let orders: Vec<_> =
            self.client.orders()?.live().filter(|it| it.symbol == symbol).copied().collect();
        // The certification reads this line.
        let open: String = orders.iter().map(|it| format!(" {}:{}", it.urn.0, it.open.0)).collect();
        let state = format!("state {symbol} position {position} open{open}");
        if state != market.stated {
            say!("{state}");
            market.stated = state;
        }
        if self.has_feed
            && matches!(self.client.feed()?.symbol(self.client.now(), symbol)?.state, b'H' | b'P')
        {
            return Ok(());
        }
        let centre = market.mid - spread * position / position_max;
        let bid = (centre - spread / 2).div_euclid(tick).max(1);
        let offer = (centre + spread / 2 + tick - 1).div_euclid(tick).max(bid + 1);
        for (side, ticks, room) in [
            (Side::Buy, bid, position_max - position),
            (Side::Sell, offer, position_max + position),
        ] {
            let shares = if self.has_feed { room.clamp(0, size.into()) as u32 } else { 0 };
            let price = Price((ticks * tick).min(Price::MAX.0.into()) as u32);
            let own = orders.iter().filter(|order| order.side == side);
            self.keep(Order::new(side, symbol, shares), shares, price, own)?;
        }
        Ok(())
    }

    /// Sends what leaves one side with one order of so many `shares` at `price`, or with none.
    fn keep<'a>(
        &mut self,
        order: Order,
        shares: u32,
        price: Price,
        mut own: impl Iterator<Item = &'a OwnOrder>,
    ) -> Result<(), Error> {
        let kept = if shares > 0 { own.next() } else { None };
        for other in own {
            self.client.cancel(other.urn, 0)?;
        }
        match kept {
            None if shares > 0 => {
                _ = self.client.enter(&order.limit(price).self_match(SelfMatch::Oldest))?
            }
            Some(kept) if (kept.price, kept.open.0) != (price, shares) => {
                _ = self.client.replace(kept.urn, shares, price)?
            }
            _ => {}
        }
        Ok(())
    }
}
