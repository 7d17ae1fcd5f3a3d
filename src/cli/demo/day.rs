//! `rialto demo --day`: one trading day as a story, from the opening auction to the fees, and the checks of it.
//!
//! The exchange follows its own hours. Each scene waits for the state that the feed says, so no scene depends on how long
//! the one before took.

use super::floor::{Floor, LOCATE, LOSS_PPM};
use super::plan::{BROKERS, Plan, user};
use crate::cli::interrupt::Interrupt;
use anyhow::Context;
use rialto_base::types::text::{grouped, money};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Cross, GoodTill, Instructions};
use rialto_client::broker::NewOrder;
use rialto_client::subscriber::{Top, TradeKind};
use rialto_exchange::Exchange as State;
use rialto_exchange::event::{Event, EventBody};
use rialto_node::say;
use rialto_replay::replay::{Until, replay};
use rialto_store::DayView;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

const SYMBOL: Symbol = Alpha(*b"ALPH    ");
/// The shortest day in which all scenes have their time, s.
pub const SECONDS_MIN: u64 = 20;

/// What the day's configuration has beyond that of every demo.
fn tables(seconds: u64) -> String {
    let (call, reopening) = (seconds / 5, seconds / 8);
    format!(
        r#"
[[symbol]]
name = "{SYMBOL}"
protection = "1.00"
price_max = "1000.00"
reference = "100.00"

[[firm]]
name = "VENU"

[[account]]
name = "FEES"
firm = "VENU"

[orders]
icebergs = true
hidden = true
stops = true
lasting_max = 100

[auctions]
opening_seconds = {call}
closing_seconds = {call}
reopening_seconds = {reopening}
random_ms = 1000
pause_percent = 5

[fees]
account = "FEES"
unit = "share"

[[fees.schedule]]
name = "STANDARD"
remove = "0.003"
add = "-0.002"
add_large = "-0.0025"
large_shares = 1000
hidden = "0"
auction = "0.001"
"#
    )
}

/// Plays the day. Returns its figures and what is wrong with it.
pub fn run(plan: &Plan, interrupt: &Interrupt) -> anyhow::Result<(Value, Vec<String>)> {
    let mut file = std::fs::OpenOptions::new().append(true).open(plan.config())?;
    file.write_all(tables(plan.day_seconds).as_bytes())
        .context("cannot write the configuration")?;
    say!(
        "rialto demo: a trading day of {} s in one symbol, {SYMBOL}; it closed at 100.00 yesterday",
        plan.day_seconds
    );
    let mut floor = Floor::new(plan, interrupt)?;
    let mut exchange = plan.start_exchange(0, interrupt)?;
    play(&mut floor)?;
    exchange.stop()?;
    judge(&floor, &exchange.day)
}

fn play(floor: &mut Floor<'_>) -> anyhow::Result<()> {
    let order = |side, shares, limit: Option<&str>| match limit.and_then(parse_price) {
        Some(limit) => NewOrder::limit(side, SYMBOL, Quantity(shares), limit),
        None => NewOrder::market(side, SYMBOL, Quantity(shares)),
    };
    let (buy, sell) = (|n, at| order(Side::Buy, n, at), |n, at| order(Side::Sell, n, at));
    let plain = Instructions::default();
    let with = |change: fn(&mut Instructions)| {
        let mut instructions = plain;
        change(&mut instructions);
        instructions
    };
    let state = |floor: &mut Floor<'_>, what, letter| {
        floor.until(what, |floor| floor.screens[0].states.last() == Some(&letter))
    };

    say!(
        "\n1. The opening call. Orders are collected and nothing trades, so bids may stand above offers. At a random"
    );
    say!("   moment one auction trades as many shares as it can, all at one price.");
    floor.log_in()?;
    state(floor, "the opening call", b'Q')?;
    floor.enter(0, buy(400, Some("100.20")), plain)?;
    floor.enter(1, buy(200, Some("100.10")), plain)?;
    floor.enter(2, sell(500, Some("99.90")), plain)?;
    floor.enter(3, sell(50, None), with(|with| with.cross = Some(Cross::Open)))?;
    state(floor, "the opening auction", b'T')?;

    say!(
        "\n2. Continuous trading. An iceberg shows one peak at a time. A hidden order shows nothing, and trades after"
    );
    say!("   the shown orders of its price. A stop waits unseen until a match reaches its price.");
    floor.enter(2, sell(1_000, Some("100.50")), with(|with| with.peak = Some(Quantity(400))))?;
    floor.enter(3, sell(200, Some("100.50")), with(|with| with.hidden = true))?;
    floor.enter(1, buy(300, None), with(|with| with.stop = parse_price("100.50")))?;
    floor.enter(0, buy(900, Some("100.50")), plain)?;
    floor.enter(
        1,
        buy(100, Some("99.00")),
        with(|with| with.good_till = Some(GoodTill::Canceled)),
    )?;
    floor.enter(0, sell(150, None), with(|with| with.cross = Some(Cross::Close)))?;

    say!(
        "\n3. A jump. The next match would be more than 5% from the recent prices. The exchange pauses instead, and"
    );
    say!("   a call gives everybody the time to answer.");
    floor.enter(2, sell(200, Some("108.00")), plain)?;
    floor.enter(0, buy(200, Some("108.00")), plain)?;
    state(floor, "the pause", b'Q')?;
    floor.enter(3, sell(200, Some("103.00")), plain)?;
    state(floor, "the re-opening auction", b'T')?;

    say!(
        "\n4. The closing call. The order on close joins it, and the auction's price is the official close."
    );
    state(floor, "the closing call", b'Q')?;
    floor.enter(1, buy(100, Some("103.20")), plain)?;
    floor.enter(3, buy(100, Some("102.80")), plain)?;
    floor.until("the end of the feed", |floor| floor.screens.iter().all(|screen| screen.ended))
}

/// The shown book of an exchange, as a subscriber has it.
fn book(state: &State) -> [Vec<Top>; 2] {
    let levels = |side| state.levels(LOCATE, side);
    let top =
        |side| levels(side).map(|l| Top { price: l.price, quantity: l.quantity, orders: l.count });
    [Side::Buy, Side::Sell].map(|side| top(side).collect())
}

/// Holds what subscribers and brokers know against a replay of the day's log.
fn judge(floor: &Floor<'_>, day: &Path) -> anyhow::Result<(Value, Vec<String>)> {
    let view = DayView::open(day)?;
    // By command, the number of its last message on the feed.
    let (mut ends, mut fees, mut volume) = (BTreeMap::new(), [0; BROKERS], 0);
    let each = |_, event: &Event| {
        ends.extend((event.head.feed != 0).then_some((event.head.command, event.head.feed)));
        if let EventBody::Executed(executed) = event.body {
            fees[usize::from(executed.account.0)] += executed.fee;
            volume += if executed.is_first() { u64::from(executed.quantity.0) } else { 0 };
        }
    };
    let done = replay(&view, Until::End, true, each, |_| {})?;
    let mut books_equal = true;
    for (&command, &feed) in &ends {
        let then =
            (feed, book(&replay(&view, Until::Seq(command), false, |_, _| {}, |_| {})?.exchange));
        books_equal &= floor.screens.iter().all(|screen| screen.books.contains(&then));
    }
    let state = &done.exchange;
    let cash = |slot: usize| {
        let view = state.account(AccountSlot(slot as u16));
        view.map_or(0, |view| i128::from(view.cash_free.0 + view.cash_held.0))
    };
    let opening = |slot: usize| i128::from(state.genesis().accounts[slot].cash.0);
    let signed = |units: i128| {
        format!("{}{}", if units < 0 { "-" } else { "" }, money(units.unsigned_abs() as u64))
    };

    say!(
        "\n5. Fees. Who takes shares pays 0.003 for each, who offers shown ones gets 0.002 or for a large order 0.0025,"
    );
    say!("   and in an auction both sides pay 0.001.");
    let mut cash_equal = true;
    for (slot, (own, &fee)) in floor.reports().own.iter().zip(&fees).enumerate() {
        let traded = own.position(SYMBOL).cash();
        cash_equal &= cash(slot) == opening(slot) + traded - i128::from(fee);
        say!(
            "  {}: cash from trades {}, fees less rebates {}",
            user(slot),
            signed(traded),
            signed(fee.into())
        );
    }
    let earned = cash(BROKERS) - opening(BROKERS);
    say!(
        "  the venue has earned {}; {} order lasts until tomorrow",
        signed(earned),
        state.lasting().len()
    );

    let on_tape =
        floor.screens.each_ref().map(|s| s.tape.0.iter().map(|trade| trade.shares).sum::<u64>());
    let bought: u64 = floor.reports().own.iter().map(|own| own.position(SYMBOL).bought).sum();
    let kinds: Vec<_> = floor.screens[0].tape.0.iter().map(|trade| trade.kind).collect();
    let auctions = b"OHC".map(TradeKind::Auction).into_iter().chain([TradeKind::Hidden]);
    let happened = auctions.into_iter().all(|kind| kinds.contains(&kind))
        && b"RT".iter().all(|reason| floor.reports().restated.contains(reason))
        && floor.screens[0].states.contains(&b'P');
    let (shares, commands, loss) = (grouped(volume), ends.len(), LOSS_PPM / 10_000);
    let checks = [
        (
            "happened",
            happened,
            "three auctions, a pause, a new peak, a triggered stop and a hidden trade happened"
                .into(),
        ),
        (
            "books_equal",
            books_equal,
            format!(
                "after each of {commands} commands both subscribers had the exchange's book; one lost {loss}% of its packets"
            ),
        ),
        (
            "volume_equal",
            on_tape == [volume; 2] && bought == volume,
            format!(
                "{shares} shares traded: the same on both tapes, in the brokers' reports and in the log"
            ),
        ),
        ("cash_equal", cash_equal, "each broker's cash is what its reports and fees say".into()),
        (
            "cash_conserved",
            (0..=BROKERS).map(|slot| cash(slot) - opening(slot)).sum::<i128>() == 0,
            "the sum of all cash is the same as in the morning".into(),
        ),
        (
            "verified",
            done.verified == done.events && state.day_over(),
            "a replay of the day gives the same events".into(),
        ),
    ];
    say!("\nChecks");
    let close = state.last_price(LOCATE).map(|price| money(price.0.into()));
    let mut json =
        json!({ "shares_traded": volume, "closing_price": close, "venue_earned": signed(earned) });
    let mut faults = Vec::new();
    for (key, is_right, words) in checks {
        say!("  {} {words}", if is_right { "ok   " } else { "WRONG" });
        json[key] = is_right.into();
        faults.extend((!is_right).then(|| format!("it is not true that {words}")));
    }
    Ok((json, faults))
}
