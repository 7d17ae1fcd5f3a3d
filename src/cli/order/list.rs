//! `rialto order list`: open orders and trades of a session, without a login where the day's logs can be read.
//!
//! A login would end the connection of the broker's own program. The event log has every report that the
//! session ever got, so on the exchange's host there is no need for one.

use super::details::fee_words;
use super::output::{Output, add_kind, price_text, side_text};
use rialto_base::types::text::{money, signed_money, time_of_day};
use rialto_base::types::*;
use rialto_base::wire::ouch::GoodTill;
use rialto_client::broker::{KindWords, OwnOrders};
use rialto_control::config::Config;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use rialto_path::gateway::report_of;
use rialto_replay::replay::genesis;
use rialto_store::{DayView, LogIndex, files, newest_days};
use serde_json::json;
use std::collections::BTreeMap;

/// What the logs say beyond the reports.
#[derive(Default)]
pub(super) struct Logged {
    /// Fees less rebates of each symbol, in 1/10,000.
    fees: BTreeMap<Symbol, i64>,
    /// When orders expire, ns since midnight.
    expiries: BTreeMap<Urn, u64>,
    /// Last dates of orders, days since 1970.
    dates: BTreeMap<Urn, u32>,
}

/// The logs of the day and its Genesis; `None` when the venue of this configuration does not run on this host, or its logs
/// may not be read.
pub(super) fn running_day(config: &Config) -> Option<(DayView, Genesis)> {
    let (newest, _) = newest_days(&*files(), &config.data).ok()?;
    let view = DayView::open(&newest?.dir).ok().filter(DayView::is_running)?;
    let day = genesis(&view).ok()?;
    Some((view, day))
}

/// Shows `look` each event of the day, with its time, the midnight that reports count from, and the names that exist then. Returns the names of
/// now; `None` without a [`running_day`].
fn read_day(
    config: &Config,
    mut look: impl FnMut(&Roster, &Event, Nanos, Nanos),
) -> Option<Roster> {
    let (view, day) = running_day(config)?;
    let mut roster = Roster::of(&day);
    let mut events = view.log(LogIndex::Event).reader().ok()?;
    while let Some(record) = events.next().ok()? {
        let Some(event) = Event::decode(record.kind, record.payload) else { continue };
        if let EventBody::Enacted(enacted) = &event.body {
            roster.apply(&enacted.deed.open()?);
        }
        look(&roster, &event, record.time, day.midnight);
    }
    Some(roster)
}

/// Orders and trades of `user` from the logs; `None` when they cannot be read, or the day has no such user. Cost: reads
/// the event log of the day.
pub(super) fn from_logs(config: &Config, user: User) -> Option<(OwnOrders, Logged)> {
    let (mut own, mut logged) = (OwnOrders::default(), Logged::default());
    let roster = read_day(config, |roster, event, time, midnight| {
        if let EventBody::Conditioned(m) = event.body
            && roster.session(user) == Some(m.session)
        {
            logged.expiries.extend((m.expires.0 != 0).then(|| (m.urn, m.expires.since(midnight))));
            logged.dates.extend((m.last_date != 0).then_some((m.urn, m.last_date)));
        }
        if event.head.report > 0
            && roster.session(user) == Some(event.head.session)
            && let Some(report) = report_of(event, time.since(midnight))
        {
            let fee = match event.body {
                EventBody::Executed(m) => m.fee,
                EventBody::Broken(m) => -m.fee,
                _ => 0,
            };
            if let Some(execution) = own.apply(&report).execution {
                *logged.fees.entry(execution.symbol).or_default() += fee;
            }
        }
    })?;
    roster.session(user).map(|_| (own, logged))
}

/// The account numbers with which the running day began. Cost: reads its Genesis, unless `config` has no number.
pub(super) fn first_numbers(config: &Config) -> Option<AccountNumbers> {
    config.register().numbers.all().first()?;
    Some(running_day(config)?.1.register.numbers)
}

/// The names of now. Cost: reads the event log of the day.
pub(super) fn roster(config: &Config) -> Option<Roster> {
    read_day(config, |_, _, _, _| {})
}

/// True when the logs can be read, and the day has no such symbol. Cost: reads the event log of the day.
pub(super) fn lacks_symbol(config: &Config, symbol: Symbol) -> bool {
    roster(config).is_some_and(|roster| roster.locate(symbol).is_none())
}

pub(super) fn print(own: &OwnOrders, logged: &Logged, numbers: &AccountNumbers, output: Output) {
    for o in own.live() {
        let (side, price) = (side_text(o.side), price_text(o.price));
        let shown = o.account.map(|name| numbers.shown(name));
        let account = shown.map_or(String::new(), |a| format!(", account {a}"));
        let (urn, open, executed) = (o.urn.0, o.open.0, o.executed.0);
        let mut instructions = own.instructions(o.urn);
        instructions.good_till =
            logged.dates.get(&o.urn).copied().map(GoodTill::Date).or(instructions.good_till);
        let expires = logged.expiries.get(&o.urn).copied().or(own.expires(o.urn)).map(time_of_day);
        let mut fields = json!({
            "type": "order", "order": urn, "symbol": o.symbol.text(), "side": side, "open": open, "price": price,
            "executed": executed, "account": shown.map(|account| account.text()),
        });
        add_kind(&mut fields, &instructions);
        let mut till = String::new();
        if let Some(expires) = expires {
            (instructions.good_till, till) = (None, format!(", good till {}", &expires[..8]));
            fields["expires"] = expires.into();
        }
        let (price, kind) = (price.as_deref().unwrap_or("market"), KindWords(&instructions));
        output.line(
            &format!("order {urn}: {side}s {open} {} at {price}{kind}{till}, {executed} executed{account}", o.symbol),
            fields,
        );
    }
    if own.live().len() == 0 {
        output.note("no open order");
    }
    for (symbol, p) in own.positions() {
        let (paid, received) = (money(p.paid as u64), money(p.received as u64));
        let fee = logged.fees.get(&symbol).copied();
        let more = fee_words(fee.unwrap_or(0));
        output.line(
            &format!("{symbol}: bought {} for {paid}, sold {} for {received}{more}", p.bought, p.sold),
            json!({
                "type": "position", "symbol": symbol.text(), "bought": p.bought, "paid": paid, "sold": p.sold,
                "received": received, "fee": fee.map(signed_money),
            }),
        );
    }
}
