//! Members' controls, and what the library does when an operator ends its session.

use super::*;
use crate::venue::{GATEWAY_KEY, genesis};
use rialto::client::{Event as SessionEvent, Update};
use rialto::exchange::act::{Act, Deed, Outcome, Why};
use rialto::exchange::command::Command;
use rialto::exchange::genesis::Genesis;
use rialto::wire::ouch::{Instructions, SelfMatch};
use rialto::wire::session::RefusedCode;

/// A venue with room for acts, and one broker that is logged in.
fn begin() -> (Venue, [Firm; 1]) {
    let with_room = |sessions| {
        let mut day = genesis(sessions);
        day.admin.room.acts = 64;
        day
    };
    begin_with(with_room)
}

fn begin_with(genesis: fn(usize) -> Genesis) -> (Venue, [Firm; 1]) {
    let mut venue = Venue::with(Options { genesis, ..Options::default() });
    let mut firms = [firm_of(&venue, 0, |_| {})];
    run_until(&mut venue, &mut firms, all_caught_up);
    (venue, firms)
}

/// Returns the deed as it took effect.
fn act(venue: &mut Venue, deed: Deed) -> Deed {
    let (id, by) = (venue.events().len() as u64, Alpha::new("OP").unwrap());
    let act =
        Act { id, by, member: Alpha::BLANK, lapse_seconds: 0, deed: deed.pack(), why: Why::NONE };
    venue.command(&Command::Act(&act.bytes()));
    let record = *venue.engine.exchange().acts().records().last().unwrap();
    assert_eq!((record.acted.id, record.acted.outcome()), (id, Outcome::Done));
    record.deed
}

/// The words of the reports that come now.
fn heard(venue: &mut Venue, firm: &mut Firm) -> Vec<String> {
    let mut lines = Vec::new();
    for _ in 0..20 {
        firm.broker.poll(venue.now(), |event| match event {
            SessionEvent::Report(Update { report, .. }) => {
                firm.own.apply(&report);
                lines.push(report.to_string());
            }
            SessionEvent::Settled(settled) => firm.settled.push(settled),
            _ => {}
        });
        venue.run(MS / 10);
    }
    lines
}

fn open(firm: &Firm) -> Vec<(u32, u32)> {
    firm.own.live().map(|order| (order.urn.0, order.open.0)).collect()
}

#[test]
fn a_session_asks_for_its_balance_and_about_a_symbol() {
    let (mut venue, [mut firm]) = begin();
    let symbol = Symbol::new("AAPL").unwrap();
    firm.broker.query_balance(None, Some(symbol)).unwrap();
    firm.broker.query_symbol(symbol, Price(10_000)).unwrap();
    let expected = [
        "balance of account A00: cash 112589990684.2624 (0.00 held), 1099511627776 AAPL (0 held)",
        "symbol AAPL: lot 1, tick 0.01 at 1.00, limits 0.01 to 2000.00, trades 0.01 to 2000.00",
    ];
    assert_eq!(heard(&mut venue, &mut firm), expected);
}

#[test]
fn an_order_that_meets_one_of_its_firm_does_what_it_asked_for() {
    let (mut venue, mut firms) = begin();
    // Open shares of the resting sell of 100 and of the buy of 30; the reason of the cancels.
    for (post_only, mode, left, reason) in [
        (false, SelfMatch::None, [70, 0], None),
        (false, SelfMatch::Newest, [100, 0], Some(b'Q')),
        (false, SelfMatch::Oldest, [0, 30], Some(b'Q')),
        (false, SelfMatch::Both, [0, 0], Some(b'Q')),
        (false, SelfMatch::Decrement, [70, 0], Some(b'Q')),
        (true, SelfMatch::Oldest, [100, 0], Some(b'G')),
    ] {
        let firm = &mut firms[0];
        let sell = firm.broker.send(&limit(Side::Sell, 100, 1_000_000)).unwrap();
        // The longest message that there is.
        let text = LongText::new(&"x".repeat(64)).unwrap();
        let (account, min_quantity) = (AccountName::new("A00"), Some(Quantity(0)));
        let buy = NewOrder { account, min_quantity, ..limit(Side::Buy, 30, 1_000_000) };
        let (instructions, origin) =
            (Instructions::new(post_only, Some(mode)), Origin { client_id: text, key: text });
        let buy = firm
            .broker
            .send(&rialto::client::Order::of_parts(buy, instructions).origin(origin))
            .unwrap();
        let lines = heard(&mut venue, firm);
        let found = [sell, buy].map(|sent| firm.own.get(sent.urn).map_or(0, |order| order.open.0));
        assert_eq!(found, left, "{mode:?}: {lines:?}");
        assert!(lines[2].contains(reason.map_or("executed", cancel_text)), "{mode:?}: {lines:?}");
        firm.broker.send(&OrderFilter::default()).unwrap();
        heard(&mut venue, firm);
    }
}

#[test]
fn a_mass_cancel_takes_what_it_names_and_a_switch_stops_new_orders() {
    let (mut venue, [mut firm]) = begin();
    let other = Symbol::new("MSFT").unwrap();
    let (buy, sell) = (limit(Side::Buy, 1, 900_000), limit(Side::Sell, 2, 1_100_000));
    for order in [buy, sell, NewOrder { symbol: other, ..buy }] {
        firm.broker.send(&order).unwrap();
    }
    heard(&mut venue, &mut firm);
    let filter = OrderFilter { account: None, symbol: Some(buy.symbol), side: Some(Side::Buy) };
    assert_eq!(firm.broker.send(&filter).unwrap().urn, Urn(4));
    firm.broker.send(&OrderFilter { account: AccountName::new("A01"), ..filter }).unwrap();
    firm.broker.disable_entry(None).unwrap();
    firm.broker.send(&buy).unwrap();
    firm.broker.enable_entry(None).unwrap();
    firm.broker.send(&buy).unwrap();
    let lines = heard(&mut venue, &mut firm);
    let expected = [
        "canceled: order 1",
        "mass cancel done: buy orders of this session in AAPL",
        "rejected: order 5: 0x000C",
        "order entry is disabled for this session",
        "rejected: order 7: 0x000C",
        "order entry is enabled for this session",
        "accepted: order 9",
    ];
    assert!(
        lines.len() == 7 && lines.iter().zip(expected).all(|(line, head)| line.starts_with(head)),
        "{lines:#?}"
    );
    assert_eq!(open(&firm), [(2, 2), (3, 1), (9, 1)]);
    let settled: Vec<(u8, SettledBy)> = firm.settled[3..].iter().map(|s| (s.kind, s.by)).collect();
    assert_eq!(settled, b"CCDOEO".map(|kind| (kind, SettledBy::Report)));
}

#[test]
fn an_older_day_refuses_the_controls_and_the_session_goes_on() {
    let (mut venue, [mut firm]) =
        begin_with(|sessions| Genesis { core_version: 2, ..genesis(sessions) });
    let buy = limit(Side::Buy, 1, 900_000);
    firm.broker.send(&rialto::client::Order::of_parts(buy, Instructions::default())).unwrap();
    firm.broker.send(&OrderFilter::default()).unwrap();
    firm.broker.disable_entry(None).unwrap();
    firm.broker.send(&rialto::client::Order::of_parts(buy, Instructions::new(true, None))).unwrap();
    firm.broker.send(&buy).unwrap();
    let lines = heard(&mut venue, &mut firm);
    use SettledBy::*;
    let by: Vec<SettledBy> = firm.settled.iter().map(|s| s.by).collect();
    assert_eq!(by, [Report, NotApplied, NotApplied, Report, Report], "{lines:#?}");
    assert_eq!(open(&firm), [(1, 1), (5, 1)]);
}

#[test]
fn no_order_waits_for_the_end_of_a_block_or_for_a_new_key() {
    let (mut venue, mut firms) = begin();
    let (firm, user, buy) = (Alpha::new("F00").unwrap(), user(0), limit(Side::Buy, 1, 900_000));
    for (deed, refusal) in [
        (Deed::Disconnect { user }, None),
        (Deed::Block { firm, cancel: false, own: false }, Some(RefusedCode::NoSession)),
        (Deed::NewKey { user, key: 0 }, Some(RefusedCode::NotAuthorised)),
    ] {
        firms[0].events.clear();
        let deed = act(&mut venue, deed);
        // The broker has not heard of it yet.
        let late = firms[0].broker.send(&buy).unwrap();
        if let Some(code) = refusal {
            let is_refusal = |event: &SessionEvent| matches!(event, SessionEvent::LoginRefused(why) if *why == code);
            run_until(&mut venue, &mut firms, |firms| firms[0].events.iter().any(is_refusal));
            assert!(matches!(firms[0].broker.send(&buy), Err(rialto::client::Error::NotReady(_))));
        }
        match deed {
            Deed::Block { .. } => _ = act(&mut venue, Deed::Unblock { firm, own: false }),
            Deed::NewKey { key, .. } => {
                firms[0].broker.set_key(rialto_path::gateway::derived_key(&GATEWAY_KEY, &user, key))
            }
            _ => {}
        }
        run_until(&mut venue, &mut firms, all_caught_up);
        assert_eq!(
            firms[0].session_events()[0],
            SessionEvent::Disconnected(Gone::TokenDead),
            "{deed}"
        );
        let last = firms[0].settled.last().unwrap();
        let by = if refusal.is_some() { SettledBy::Withdrawn } else { SettledBy::Report };
        assert_eq!((last.urn, last.by), (late.urn, by), "{deed}");
        assert_eq!(open(&firms[0]), [(1, 1)], "{deed}");
    }
}

#[test]
fn forwarded_messages_keep_their_references_and_each_is_settled_once() {
    use crate::venue::client::{buy, cancel};
    let (mut venue, mut firms) = begin();
    // A repeated reference gets no report, and must not be taken for the message that got one.
    let longest = [b'?'; FORWARD_BYTES_MAX].to_vec();
    for message in [buy(40, 1_000), buy(40, 1_000), buy(7, 1_000), cancel(40), longest] {
        firms[0].broker.forward(&message).unwrap();
    }
    assert_eq!(firms[0].broker.send(&limit(Side::Buy, 1, 1_000)).unwrap().urn, Urn(41));
    run_until(&mut venue, &mut firms, all_caught_up);
    assert_eq!(firms[0].letters(), "SACNA");
    let settled: Vec<_> = firms[0].settled.iter().map(|s| (s.sequence, s.kind, s.by)).collect();
    let (applied, not_applied) = (SettledBy::Applied, SettledBy::NotApplied);
    let expected = [(1, b'O', applied), (2, b'O', applied), (3, b'O', applied), (4, b'X', applied)];
    assert_eq!(settled[..4], expected);
    assert_eq!(settled[4..], [(5, b'?', not_applied), (6, b'O', SettledBy::Report)]);
}
