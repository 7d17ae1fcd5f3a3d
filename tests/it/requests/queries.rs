//! The queries for a balance and about a symbol: from datagram to report, live and again.

use super::*;
use rialto::exchange::command::{Command, MessageBody};
use rialto::store::{DayView, LogIndex};

fn balance_query(account: &str, symbol: &str) -> Vec<u8> {
    let (account, symbol) = (Alpha::new(account).unwrap(), Alpha::new(symbol).unwrap());
    Request::BalanceQuery(ouch::BalanceQuery { account, symbol }).to_bytes()
}

fn symbol_query(symbol: &str, price: u64) -> Vec<u8> {
    Request::SymbolQuery(ouch::SymbolQuery { symbol: Alpha::new(symbol).unwrap(), price })
        .to_bytes()
}

#[test]
fn answers_stand_among_the_reports_and_are_sent_again() {
    let (mut venue, mut client) = logged_in(with_room);
    let day = with_room(2);
    let (account, spec) = (&day.accounts[0], day.symbols[0]);
    let messages = [
        buy(1, 1_000),
        balance_query("", "AAPL"),
        balance_query("NOPE", ""),
        symbol_query("AAPL", 1_000),
        symbol_query("NOPE", 0),
    ];
    let live = exchange(&mut venue, &mut client, &messages);
    let reports: Vec<Report> = live.iter().map(|block| Report::decode(block)).collect();
    let [
        Report::Accepted(order),
        Report::Balance(own),
        Report::Balance(foreign),
        Report::SymbolInfo(listed),
        Report::SymbolInfo(unknown),
    ] = reports[..]
    else {
        panic!("{reports:?}")
    };
    assert_eq!((own.refused, own.account, own.cash), (0, account.name, account.cash));
    assert_eq!(own.cash_held, order.price.times(order.quantity));
    assert_eq!((own.shares, own.shares_held), (account.positions[0].1, 0));
    assert_eq!((listed.price, listed.tick.0, listed.lot), (Price(1_000), spec.tick, spec.lot));
    assert_eq!((listed.price_min, listed.price_max), (spec.price_min, spec.price_max));
    assert_eq!([foreign.refused, listed.refused, unknown.refused], [0x0C, 0, 0x17]);

    venue = venue.restart(MS);
    client.request(2, 5);
    venue.run(MS);
    assert_eq!(blocks(&mut client), live);
}

#[test]
fn a_query_that_is_cut_or_has_a_tag_is_not_applied() {
    let (mut venue, mut client) = logged_in(with_room);
    let whole = balance_query("", "");
    let with = |appendage: &[u8]| [&whole, appendage].concat();
    let messages = [whole[..12].to_vec(), with(b"\0\x03\x02\x0CN"), with(b"\0\0")];
    assert_eq!(words(&exchange(&mut venue, &mut client, &messages)), "N N F");
}

/// A node of the release before may have to read that day's log.
#[test]
fn an_older_day_logs_a_query_as_a_block_that_is_no_message() {
    let (mut venue, mut client) =
        logged_in(|sessions| Genesis { core_version: 6, ..with_room(sessions) });
    let messages = [balance_query("", ""), symbol_query("AAPL", 0)];
    assert_eq!(words(&exchange(&mut venue, &mut client, &messages)), "N N");
    let view = DayView::open(&venue.day_dir()).unwrap();
    let (mut commands, mut letters) = (view.log(LogIndex::Command).reader().unwrap(), Vec::new());
    while let Some(record) = commands.next().unwrap() {
        if let Some(Command::Message(_, MessageBody::Unparsed(m))) =
            Command::decode(record.kind, record.payload)
        {
            letters.push(m.letter);
        }
    }
    assert_eq!(letters, b"FY");
}
