//! `rialto replay`: any past state of a day, and the proof that its two logs agree.

use super::record::plain;
use anyhow::{Context, bail};
use clap::Args;
use rialto_base::types::text::{counted, grouped, money, parse_time, time_of_day};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::event::{Event, EventBody};
use rialto_node::say;
use rialto_replay::replay::{Replayed, Until, genesis, replay};
use rialto_store::DayView;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;

/// Rebuilds a day's state from its command log and shows it
///
/// Needs only the day's directory; the exchange can be running.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto replay data/2026-01-31                         state at the end of the log
  rialto replay data/2026-01-31 --verify                compares with the event log
  rialto replay data/2026-01-31 --at 120000 --book ALPH the book after command 120,000
  rialto replay data/2026-01-31 --at 10:15:00.25 --account A001
  rialto replay data/2026-01-31 --order 8589934594      everything that happened to one order")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// Compare every event with the event log; exit code 1 if one differs
    #[arg(long)]
    verify: bool,
    /// Stop after this command number, or at this time as `rialto log` prints it:
    /// HH:MM:SS[.fraction] since the midnight of the trading day, so 26:00 is 02:00 on the next
    /// date
    #[arg(long, value_name = "SEQ|TIME")]
    at: Option<String>,
    /// Show this symbol's book, as the feed has it
    #[arg(long, value_name = "SYMBOL", conflicts_with_all = ["order", "account"])]
    book: Option<String>,
    /// Show the history and the state of the order with this reference
    #[arg(long, value_name = "REFERENCE", conflicts_with = "account")]
    order: Option<u64>,
    /// Show this account's cash, shares and open orders
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// Print one JSON object instead of text (state only)
    #[arg(long, conflicts_with_all = ["book", "order", "account"])]
    json: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let view = DayView::open(&a.dir).with_context(|| {
        format!("{} cannot be read as a day's directory, such as data/2026-01-31", a.dir.display())
    })?;
    let until = match &a.at {
        None => Until::End,
        Some(text) if text.contains(':') => {
            let of_day = parse_time(text).with_context(|| {
                format!("--at {text}: must be a time HH:MM:SS[.fraction] or a command number")
            })?;
            Until::Time(genesis(&view)?.midnight.plus(of_day))
        }
        Some(text) => Until::Seq(Seq(text.parse().with_context(|| {
            format!("--at {text}: must be a command number or a time HH:MM:SS")
        })?)),
    };
    let mut history = a.order.map(|reference| History::new(OrderRef(reference)));
    let on_event = |time: Nanos, event: &Event| {
        if let Some(history) = &mut history {
            history.take(time, event);
        }
    };
    let done = replay(&view, until, a.verify, on_event, |seq| {
        eprintln!("replayed {} commands", grouped(seq.0));
    })?;
    let x = &done.exchange;
    if a.json {
        say!("{:#}", state_json(&done));
    } else {
        print_state(&done, a.verify);
        if let Some(symbol) = &a.book {
            print_book(x, symbol)?;
        }
        if let Some((reference, history)) = a.order.zip(history.as_ref()) {
            print_order(x, reference, history)?;
        }
        if let Some(account) = &a.account {
            print_account(x, account)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn state_json(done: &Replayed) -> serde_json::Value {
    serde_json::json!({
        "commands": done.seq.0,
        "time_ns": done.time.0,
        "events": done.events,
        "verified": done.verified,
        "feed_next": done.feed_next,
        "halted_before": done.halted_before.map(|seq| seq.0),
        "resting": done.exchange.open_orders(),
        "acts": done.exchange.acts().records().len(),
        "state_hash": format!("{:016x}", done.exchange.state_hash()),
    })
}

fn print_state(done: &Replayed, verify: bool) {
    let x = &done.exchange;
    let at = time_of_day(done.time.since(x.genesis().midnight));
    say!("after command {} at {at}:", grouped(done.seq.0));
    if let Some(seq) = done.halted_before {
        say!("  command {} crashed the exchange and is not void: not applied", grouped(seq.0));
    }
    say!("  events made    {:>15}", grouped(done.events));
    if verify {
        say!("  agreed         {:>15}  with the event log, byte for byte", grouped(done.verified));
        if done.verified < done.events {
            let missing = done.events - done.verified;
            say!("  not there yet  {:>15}  the next start writes these events", grouped(missing));
        }
    }
    say!("  resting orders {:>15}", grouped(x.open_orders() as u64));
    if let acts @ 1.. = x.acts().records().len() {
        say!("  acts           {:>15}", grouped(acts as u64));
    }
    say!("  next on feed   {:>15}", grouped(done.feed_next));
    say!("  state hash    {:016x}", x.state_hash());
}

fn locate_of(x: &Exchange, symbol: &str) -> anyhow::Result<Locate> {
    let symbols = &x.roster().symbols;
    match symbols.iter().position(|s| s.spec.symbol.text() == symbol) {
        Some(i) => Ok(Locate(i as u16 + 1)),
        None => {
            let known: Vec<String> = symbols.iter().map(|s| s.spec.symbol.text()).collect();
            bail!("symbol {symbol} is not traded on this day; there are: {}", known.join(", "))
        }
    }
}

fn print_book(x: &Exchange, symbol: &str) -> anyhow::Result<()> {
    let locate = locate_of(x, symbol)?;
    if x.call(locate).is_some() {
        say!("  {symbol} is in a call: its book may be crossed");
    }
    for (side, name) in [(Side::Sell, "offers"), (Side::Buy, "bids")] {
        say!("  {symbol} {name}, best first:");
        for level in x.levels(locate, side) {
            say!(
                "    {:>12}  {:>12} shares in {}",
                money(level.price.0 as u64),
                grouped(level.quantity),
                counted(level.count as u64, "order")
            );
        }
    }
    Ok(())
}

/// The events of one order. The feed has a new reference for each peak of an iceberg and for a triggered stop.
struct History {
    /// The wanted one, and those that the order has besides.
    references: BTreeSet<OrderRef>,
    matches: BTreeSet<(MatchNumber, usize)>,
    events: Vec<(Nanos, Event)>,
}

impl History {
    fn new(reference: OrderRef) -> History {
        History { references: [reference].into(), matches: BTreeSet::new(), events: Vec::new() }
    }

    /// Keeps the event if it is about this order.
    fn take(&mut self, time: Nanos, event: &Event) {
        let is_own = |reference| self.references.contains(&reference);
        match event.body {
            EventBody::Conditioned(b) if is_own(b.order_ref) => {}
            EventBody::Accepted(b) if is_own(b.order_ref) => {}
            EventBody::Rested(b) if is_own(b.order_ref) => {}
            EventBody::Canceled(b) if is_own(b.order_ref) => {}
            EventBody::Replaced(b) if is_own(b.order_ref) || is_own(b.old_ref) => {}
            EventBody::Executed(b) if is_own(b.order_ref) => {
                self.matches.insert((b.match_number, b.side.index()));
            }
            EventBody::Restated(b) if is_own(b.order_ref) || is_own(b.shown_ref) => {
                self.references.extend([b.order_ref, b.shown_ref]);
            }
            EventBody::Broken(b) if self.matches.contains(&(b.match_number, b.side.index())) => {}
            _ => return,
        }
        self.events.push((time, *event));
    }
}

fn print_order(x: &Exchange, reference: u64, history: &History) -> anyhow::Result<()> {
    if history.events.is_empty() {
        bail!(
            "no order has reference {reference} up to this command; `rialto log` lists the orders"
        );
    }
    let midnight = x.genesis().midnight;
    for (time, event) in &history.events {
        let at = time_of_day(time.since(midnight));
        let what = plain(event.body.fields());
        say!("  {at}  command {:>9}  {what}", event.head.command.0);
    }
    match x.open_views().iter().find(|o| history.references.contains(&o.order_ref)) {
        Some(o) => say!("  rests: {} open at {}", o.open.0, money(o.price.0 as u64)),
        None => say!("  does not rest"),
    }
    Ok(())
}

fn print_account(x: &Exchange, name: &str) -> anyhow::Result<()> {
    let roster = x.roster();
    let Some(slot) = roster
        .numbers
        .find(name)
        .and_then(|name| roster.account(name))
        .map(|slot| usize::from(slot.0))
    else {
        let known: Vec<String> =
            roster.accounts.iter().map(|a| roster.numbers.shown(a.name).text()).collect();
        bail!("account {name} does not exist on this day; there are: {}", known.join(", "))
    };
    let Some(account) = x.account(AccountSlot(slot as u16)) else { return Ok(()) };
    say!("  account {name}");
    say!("    cash free {:>18}", money(account.cash_free.0));
    say!("    cash held {:>18}", money(account.cash_held.0));
    for p in &account.positions {
        let symbol = roster.listing(p.locate).spec.symbol;
        say!("    {symbol:<8}  {:>12} free {:>12} held", grouped(p.free), grouped(p.held));
    }
    // Also those that the book does not show. By symbol, buys first, the best price first.
    let mut orders = x.open_views();
    orders.retain(|o| o.account.0 as usize == slot);
    orders.sort_by_key(|o| {
        (o.locate, o.side.index(), if o.side == Side::Buy { !o.price.0 } else { o.price.0 })
    });
    for o in orders {
        say!(
            "    order {} {} {} {} at {}",
            o.order_ref.0,
            if o.side == Side::Buy { "buy" } else { "sell" },
            o.open.0,
            roster.listing(o.locate).spec.symbol.text(),
            money(o.price.0 as u64)
        );
    }
    Ok(())
}
