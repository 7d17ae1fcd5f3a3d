//! A market maker: quotes both sides of one symbol around a middle that follows the trades, leans
//! against its own position, and takes its quotes with it when it goes.
//!
//!     cargo run --release --example market_maker -- --user BRVO01 --key 03*32 --symbol ALPH --mid 10.00
//!
//! What to look at: quotes move by replace, one message at a time, and never to a price at which
//! the two would trade with each other; the position is bounded by not quoting the side that would
//! enlarge it; cancel on disconnect is asked for, so that a crash leaves no quotes behind; while the
//! feed is silent or reports are missing there are no quotes, and in a halt no new ones.

mod common;

use common::*;
use rialto::broker::*;
use rialto::clock::{Clock, SystemClock};
use rialto::net::UdpPort;
use rialto::types::*;
use rialto::wire::ouch::refused_replace;
use std::time::Duration;

const USAGE: &str = "\
market_maker --user BRVO01 --key 03*32 --symbol ALPH --mid 10.00
  --mid PRICE        mid price at the start                  [10.00]
  --spread PRICE     between this program's bid and offer    [0.04]
  --tick PRICE       the symbol's tick                       [0.01]
  --size SHARES      of each quote                           [500]
  --position SHARES  maximum, long or short                  [5000]
  --for TIME         run for this time, such as 60s          [forever]
  --user U --key K --gateway IP:PORT                         [BRVO01 03*32 127.0.0.1:9001]
  --feed-a --feed-b --repair IP:PORT --interface IP          [those of rialto.toml]";

struct Settings {
    symbol: Symbol,
    spread: u32,
    tick: u32,
    size: u32,
    position_max: i64,
}

/// One side of the quote.
struct Quote {
    side: Side,
    /// Message under way: nothing else is sent for this side until it is settled.
    pending: Option<u64>,
    /// After a refusal: nothing before this.
    pause_until: Nanos,
}

fn main() {
    let mut options = Options::read(USAGE);
    let mut config = session(&mut options, "BRVO01", "03*32");
    config.cancel_on_disconnect = true;
    config.dead_time_ms = 1_000;
    config.keep_unsettled = false; // a quote that waited for a reconnect is worth nothing
    let settings = Settings {
        symbol: options.get("symbol", "ALPH", Symbol::new),
        spread: options.get("spread", "0.04", price).0,
        tick: options.get("tick", "0.01", price).0.max(1),
        size: options.get("size", "500", number) as u32,
        position_max: options.get("position", "5000", number) as i64,
    };
    let mut middle = options.get("mid", "10.00", price);
    let until = options.find("for", duration);
    let mut market = Market::join(&mut options, settings.symbol);
    options.done();

    let clock = SystemClock::new();
    let end = until.map(|ns| clock.now().plus(ns));
    let (mut waits_since, mut leaves_since) = (Some(clock.now()), None);
    let mut broker = connect(config);
    broker.give_way_after_loss();
    let mut own = OwnOrders::new();
    let mut quotes =
        [Side::Buy, Side::Sell].map(|side| Quote { side, pending: None, pause_until: Nanos(0) });
    let mut refused = None;
    let mut traded = 0;
    let mut has_news = false;
    // When the session last had all its reports. `None` if it has canceled its quotes since.
    let mut caught_up = None;
    loop {
        let now = clock.now();
        market.poll(now);
        let trades = market.trades();
        if let (Some(last), true) = (trades.last, trades.shares != traded) {
            // A little towards each trade: following at once would let one large order push the
            // quotes in front of itself.
            traded = trades.shares;
            middle = Price((7 * middle.0 as u64 + last.0 as u64).div_euclid(8) as u32);
        }
        let work = broker.poll_with_bytes(now, |event, block| {
            tell(&event);
            has_news = true;
            match event {
                BrokerEvent::Report { report, .. } => match own.apply_block(block) {
                    Some(Change::Executed { .. }) => {
                        let position = own.position(settings.symbol);
                        say!("{}; position {}", Words(&report), position.net());
                    }
                    // The second: the venue is halted, and the quote stays. Asking again at once changes nothing.
                    Some(Change::Rejected { urn, .. } | Change::CancelRefused { urn }) => {
                        say!("{}", Words(&report));
                        refused = Some(urn);
                    }
                    // The quote is gone; why, only the report's bytes say.
                    Some(Change::Canceled { .. }) if refused_replace(block).is_some() => {
                        say!("{}", FullWords(&report, block));
                    }
                    _ => {}
                },
                // Such as a bust, which changes the position.
                BrokerEvent::UnknownReport { .. } => _ = own.apply_block(block),
                BrokerEvent::Settled(settled) => {
                    for quote in &mut quotes {
                        if quote.pending == Some(settled.sequence) {
                            quote.pending = None;
                            if refused.take().is_some() {
                                quote.pause_until = now.plus(1_000_000_000);
                            }
                        }
                    }
                }
                BrokerEvent::SessionChanged { .. } => own.clear(),
                BrokerEvent::LoggedOff => std::process::exit(0),
                _ => {}
            }
        });
        tell_silence(&broker, &mut waits_since, now);
        if broker.is_caught_up() {
            caught_up = Some(now);
            if std::mem::take(&mut has_news) {
                state(&own, settings.symbol);
            }
        } else if caught_up.is_some_and(|then| now.since(then) >= 3_000_000_000)
            && broker.mass_cancel(&OrderFilter::default()).is_ok()
        {
            caught_up = None;
        }
        if end.is_some_and(|end| now >= end) {
            broker.logoff(); // and the exchange cancels the quotes, also without an answer
            wait_for_logoff(&mut leaves_since, now);
        } else if broker.is_bound() && broker.is_caught_up() {
            for quote in &mut quotes {
                // Nothing until the last message is settled: both prices must be known.
                let middle = (!market.is_stale(now)).then_some(middle);
                if broker.unsettled() == 0 && !(middle.is_some() && market.is_halted()) {
                    keep_quoted(quote, &settings, middle, &own, &mut broker, now);
                }
            }
            broker.flush(now);
        }
        if work == 0 {
            std::thread::sleep(Duration::from_micros(100));
        }
    }
}

/// Prints the position and the open orders, as the certification reads them.
fn state(own: &OwnOrders, symbol: Symbol) {
    let orders = own.live().filter(|order| order.symbol == symbol);
    let open: String = orders.map(|order| format!(" {}:{}", order.urn.0, order.open.0)).collect();
    say!("state {} position {} open{open}", symbol.text(), own.position(symbol).net());
}

/// Sends what brings one side's order to where it should be, if anything is missing. Without a `middle` there should be none.
fn keep_quoted(
    quote: &mut Quote,
    settings: &Settings,
    middle: Option<Price>,
    own: &OwnOrders,
    broker: &mut Broker<UdpPort>,
    now: Nanos,
) {
    if quote.pending.is_some() || now < quote.pause_until {
        return;
    }
    let mut live = own.live().filter(|o| o.symbol == settings.symbol && o.side == quote.side);
    let order = live.next().copied();
    if let Some(stray) = live.next() {
        // From an earlier life of this program.
        quote.pending = broker.cancel(stray.urn, Quantity(0)).ok().map(|sent| sent.sequence);
        return;
    }
    let Some(middle) = middle else {
        let sent = order.and_then(|order| broker.cancel(order.urn, Quantity(0)).ok());
        quote.pending = sent.map(|sent| sent.sequence);
        return;
    };
    let position = own.position(settings.symbol).net();
    let room = match quote.side {
        Side::Buy => settings.position_max - position,
        Side::Sell => settings.position_max + position,
    };
    let wanted = room.clamp(0, settings.size as i64) as u32;
    let target = price_of(quote.side, settings, middle, position);
    let opposite = |o: &&OwnOrder| o.symbol == settings.symbol && o.side != quote.side;
    let target = match (quote.side, own.live().find(opposite)) {
        (Side::Buy, Some(o)) => Price(target.0.min(o.price.0.saturating_sub(settings.tick))),
        (Side::Sell, Some(o)) => Price(target.0.max(o.price.0 + settings.tick)),
        (_, None) => target,
    };
    let sent = match order {
        None if wanted > 0 => {
            let order = NewOrder::limit(quote.side, settings.symbol, Quantity(wanted), target);
            broker.enter(&order)
        }
        Some(order) if wanted == 0 => broker.cancel(order.urn, Quantity(0)),
        Some(order) if order.price != target || order.open.0 < wanted / 2 => {
            let total = Quantity(order.executed.0.saturating_add(wanted));
            broker.replace(&ReplaceOrder::new(order.urn, total, target))
        }
        _ => return,
    };
    // Full window or no session: the next turn tries again.
    quote.pending = sent.ok().map(|sent| sent.sequence);
}

/// Half the spread from the middle, moved by up to the whole spread against the position.
fn price_of(side: Side, settings: &Settings, middle: Price, position: i64) -> Price {
    let middle = middle.0 as i64;
    let spread = settings.spread as i64;
    let lean = spread * position / settings.position_max.max(1);
    let half = match side {
        Side::Buy => -spread / 2,
        Side::Sell => spread / 2,
    };
    let tick = settings.tick as i64;
    let raw = middle - lean + half;
    let ticks = match side {
        Side::Buy => raw.div_euclid(tick),
        Side::Sell => (raw + tick - 1).div_euclid(tick),
    };
    Price((ticks * tick).clamp(tick, Price::MAX.0 as i64) as u32)
}
