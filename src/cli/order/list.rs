//! `rialto order list`: open orders and trades of a session, without a login where the day's logs can be read.
//!
//! A login would end the connection of the broker's own program. The event log has every report that the
//! session ever got, so on the exchange's host there is no need for one.

use super::output::{Output, side_text};
use crate::cli::text::money;
use rialto::broker::OwnOrders;
use rialto::config::Config;
use rialto::exchange::event::{Event, EventBody};
use rialto::exchange::roster::Roster;
use rialto::gateway::report_of;
use rialto::replay::genesis;
use rialto::store::{DayView, LogIndex, files, newest_days};
use rialto::types::*;
use serde_json::json;

/// Shows `look` each event of the day, with its time since midnight and the names that exist then. Returns the names of
/// now; `None` when the venue of this configuration does not run on this host, or its logs may not be read.
fn read_day(config: &Config, mut look: impl FnMut(&Roster, &Event, u64)) -> Option<Roster> {
    let (newest, _) = newest_days(&*files(), &config.data).ok()?;
    let view = DayView::open(&newest?.dir).ok()?;
    if !view.is_running() {
        return None;
    }
    let day = genesis(&view).ok()?;
    let mut roster = Roster::of(&day);
    let mut events = view.log(LogIndex::Event).reader().ok()?;
    while let Some(record) = events.next().ok()? {
        let Some(event) = Event::decode(record.kind, record.payload) else { continue };
        if let EventBody::Enacted(enacted) = &event.body {
            roster.apply(&enacted.deed.deed()?);
        }
        look(&roster, &event, record.time.since(day.midnight));
    }
    Some(roster)
}

/// Orders and trades of `user` from the logs; `None` when they cannot be read, or the day has no such user. Cost: reads
/// the event log of the day.
pub(super) fn from_logs(config: &Config, user: User) -> Option<OwnOrders> {
    let mut own = OwnOrders::new();
    let roster = read_day(config, |roster, event, time| {
        if event.head.report > 0
            && roster.session(user) == Some(event.head.session)
            && let Some(report) = report_of(event, time)
        {
            own.apply(&report);
        }
    })?;
    roster.session(user).map(|_| own)
}

/// True when the logs can be read, and the day has no such symbol. Cost: reads the event log of the day.
pub(super) fn lacks_symbol(config: &Config, symbol: Symbol) -> bool {
    read_day(config, |_, _, _| {}).is_some_and(|roster| roster.locate(symbol).is_none())
}

pub(super) fn print(own: &OwnOrders, output: Output) {
    for o in own.live() {
        let (side, price) = (side_text(o.side), money(o.price.0.into()));
        let account = o.account.map_or(String::new(), |a| format!(", account {a}"));
        let (urn, open, executed) = (o.urn.0, o.open.0, o.executed.0);
        output.line(
            &format!("order {urn}: {side}s {open} {} at {price}, {executed} executed{account}", o.symbol),
            json!({
                "type": "order", "order": urn, "symbol": o.symbol.text(), "side": side, "open": open, "price": price,
                "executed": executed, "account": o.account.map(|account| account.text()),
            }),
        );
    }
    if own.live().len() == 0 {
        output.note("no open order");
    }
    for (symbol, p) in own.positions() {
        let (paid, received) = (money(p.paid as u64), money(p.received as u64));
        output.line(
            &format!("{symbol}: bought {} for {paid}, sold {} for {received}", p.bought, p.sold),
            json!({
                "type": "position", "symbol": symbol.text(), "bought": p.bought, "paid": paid, "sold": p.sold,
                "received": received,
            }),
        );
    }
}
