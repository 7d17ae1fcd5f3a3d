//! The day and its availability, how far the services are behind, and what their listeners and feeds did.

use super::family::Family;
use super::sessions;
use crate::common::values::Time;
use crate::disk::database::Health;
use crate::live::follow::{ExchangeState, Live, Standing};
use crate::live::records::Records;
use crate::protocols::feeds::Counts;
use crate::web::http::Traffic;
use rialto_base::types::Nanos;
use rialto_base::types::text::date_text;
use rialto_control::config::Config;
use std::sync::Arc;

fn truth(is: bool) -> Option<f64> {
    Some(if is { 1.0 } else { 0.0 })
}

/// Whether a trading day has to be served at `now`: one that has begun and is not over, or one that should have begun
/// by the configuration. `day`: the newest day, and whether it is over.
pub fn should_serve(config: &Config, day: Option<(&str, bool)>, now: Nanos) -> bool {
    if let Some((_, false)) = day {
        return true;
    }
    let is_over = |date: u64| day.is_some_and(|(name, _)| *name >= *date_text(date));
    let (today, _) = config.trading_day(now);
    // A day may begin on the evening before.
    [today, today + 1].into_iter().filter(|date| !is_over(*date)).any(|date| {
        let times = config.day_times(date);
        times.is_some_and(|t| t.begins <= now && t.ends.is_none_or(|ends| now < ends))
    })
}

/// What the records and the follower know.
pub fn families(live: &Live, now: Nanos) -> Vec<Family> {
    let standing = live.standing();
    let day = live.read(|records| (records.day().clone(), records.is_over()));
    let day = day.as_ref().map(|(name, over)| (&**name, *over));
    let gauge = |name, help, value| Family::gauge(name, help).value(value);
    let mut all = vec![
        gauge(
            "rialto_serving",
            "1 while the exchange serves a trading day",
            truth(standing.exchange == ExchangeState::Running),
        ),
        gauge(
            "rialto_should_serve",
            "1 from the hour at which a trading day begins until it is over",
            truth(should_serve(&live.hours(), day, now)),
        ),
        gauge(
            "rialto_services_behind_records",
            "Events that the services have not read yet",
            Some(standing.behind_records as f64),
        ),
        gauge(
            "rialto_services_behind_seconds",
            "Age of the newest event that the services have read; 0 when none waits",
            Some(standing.behind_ms as f64 / 1_000.0),
        ),
        gauge(
            "rialto_services_log_unreadable",
            "1 while the services cannot read the exchange's log",
            truth(standing.fault.is_some()),
        ),
    ];
    all.extend(live.read(|records| of_records(records, &standing, now)).into_iter().flatten());
    all
}

fn of_records(records: &Records, standing: &Standing, now: Nanos) -> [Family; 9] {
    let (tally, totals) = (&records.tally, records.tally.totals());
    let mut orders =
        Family::counter("rialto_orders", "What happened to orders today, by the event log");
    for (what, count) in sessions::outcomes(totals) {
        orders.put(&[("what", what)], Some(count as f64));
    }
    // Who is behind does not know what has happened since. A dead exchange owes nothing once its day would be over.
    let ends = standing.hours.as_ref().and_then(|hours| Time::of(hours.ends.as_deref()?));
    let until = match standing.behind_records {
        0 => ends.map_or(now, |end| now.min(end.0)),
        _ => records.time(),
    };
    let unserved = tally.knows_outages().then(|| tally.unserved_ns(until) as f64 / 1e9);
    let halted = records.market.symbols().iter().filter(|symbol| symbol.halt.is_some()).count();
    let symbols = || records.market.symbols().iter();
    let calls = symbols().filter(|symbol| symbol.auctions.call.is_some()).count();
    [
        orders,
        Family::gauge("rialto_symbols_in_call", "Symbols that collect orders for an auction")
            .value(Some(calls as f64)),
        Family::gauge("rialto_breaker_level", "Highest level of the circuit breakers today; 0 = none")
            .value(Some(records.market.breaker_level.into())),
        Family::gauge("rialto_day_busts", "Matches that operators have busted today")
            .value(Some(symbols().map(|symbol| symbol.busts.len()).sum::<usize>() as f64)),
        Family::gauge("rialto_day_fees", "Fees less rebates of today, in the currency")
            .value(Some(tally.fees as f64 / 1e4)),
        Family::gauge("rialto_market_halted", "1 while an operator or a breaker has halted the whole market")
            .value(truth(records.market.halt.is_some())),
        Family::gauge("rialto_symbols_halted", "Symbols that an operator has halted, also with the market")
            .value(Some(halted as f64)),
        Family::gauge("rialto_sessions", "Sessions of brokers that are logged in")
            .value(Some(tally.sessions() as f64)),
        Family::gauge(
            "rialto_day_unserved_seconds",
            "Time of this day in which the exchange was silent or had halted itself, by the event log",
        )
        .value(unserved),
    ]
}

/// How far the long work of a service is. It has no rows while there is none.
pub fn working(health: &Health) -> [Family; 2] {
    let help = "Share of its present long work that this service has done, from 0 to 1";
    let mut done = Family::gauge("rialto_work_done_ratio", help);
    let help = "Time that this work still takes, at its speed so far";
    let mut left = Family::gauge("rialto_work_left_seconds", help);
    let (labels, now) = ([("service", health.service())], health.progress().now());
    done.put(&labels, now.map(|now| now.done));
    left.put(&labels, now.and_then(|now| now.left_seconds));
    [done, left]
}

/// Which service cannot write its database or its files.
pub fn writing(services: &[Arc<Health>]) -> Family {
    let help = "1 while this service cannot write its database or its files; the log says why";
    let mut failed = Family::gauge("rialto_service_failed", help);
    for health in services {
        failed.put(&[("service", health.service())], truth(health.fault().is_some()));
    }
    failed
}

/// What the listener of this name did.
pub fn traffic(listener: &str, traffic: &Traffic) -> [Family; 4] {
    let mut connections = Family::gauge("rialto_http_connections", "Open connections of the API");
    let mut refused =
        Family::counter("rialto_http_connections_refused", "Connections that were closed at once");
    let mut requests =
        Family::counter("rialto_http_requests", "Requests answered, by status; 1xx are streams");
    let listener = ("listener", listener);
    connections.put(&[listener], Some(traffic.connections() as f64));
    refused.put(&[listener], Some(traffic.refused() as f64));
    for (status, count) in traffic.answers() {
        requests.put(&[listener, ("status", status)], Some(count as f64));
    }
    let help = "Time from the head of a request until its answer is ready";
    let times = Family::histogram("rialto_http_answer_seconds", help, &[listener], traffic.times());
    [connections, refused, requests, times]
}

/// What each feed of best prices, price levels and candles did.
pub fn feeds(counts: &Counts) -> [Family; 5] {
    let mut sent = Family::counter("rialto_level_feed_messages", "Messages of each feed today");
    let mut waiting = Family::gauge("rialto_level_feed_waiting", "Messages that wait to be sent");
    let mut repair =
        Family::counter("rialto_level_feed_repair", "Repair of each feed, since the start");
    let mut up = Family::gauge("rialto_level_feed_up", "1 while this feed has a link");
    let help = "Datagrams of this feed that the host refused, and packets that its queue dropped";
    let mut dropped = Family::counter("rialto_level_feed_dropped", help);
    let counts = counts.lock().clone();
    for (feed, counts) in counts {
        let (feed, used) = (("feed", feed), counts.repair);
        sent.put(&[feed], Some(counts.sent as f64));
        waiting.put(&[feed], Some(counts.waiting as f64));
        up.put(&[feed], Some(f64::from(!counts.lacks_link)));
        dropped.put(&[feed], Some(counts.dropped as f64));
        for (what, count) in
            [("requests", used.requests), ("messages", used.messages), ("refused", used.refused)]
        {
            repair.put(&[feed, ("what", what)], Some(count as f64));
        }
    }
    [sent, waiting, repair, up, dropped]
}
