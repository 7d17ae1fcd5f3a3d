//! The queries that rialto adds to OUCH, and their answers.

use super::*;
use rialto::wire::ouch::{Report, Request};

#[test]
fn balance() {
    let (account, symbol) = (alpha("ACC1"), alpha("MSFT"));
    check_inbound(
        "### F: balance query",
        &[(0, "type", "46"), (1, "account", "41434331"), (5, "symbol", "4d53465420202020")],
        Request::BalanceQuery(ouch::BalanceQuery { account, symbol }),
    );
    let fields: Fields = &[
        (0, "type", "46"),
        (1, "timestamp", "00002dd6aa18c006"),
        (9, "refused", "0000"),
        (11, "account", "41434331"),
        (15, "symbol", "4d53465420202020"),
        (23, "cash", "00000002540be400"),
        (31, "cash held", "00000000000186a0"),
        (39, "shares", "0000000100000000"),
        (47, "shares held", "0000000000000007"),
    ];
    let balance = ouch::Balance {
        timestamp: TWO_PM + 6,
        refused: 0,
        account,
        symbol,
        cash: Notional(10_000_000_000),
        cash_held: Notional(100_000),
        shares: 1 << 32,
        shares_held: 7,
    };
    check_outbound("### F: balance, 55 bytes", fields, Report::Balance(balance));
    assert_eq!(
        Report::Balance(balance).to_string(),
        "balance of account ACC1: cash 1000000.00 (10.00 held), 4294967296 MSFT (7 held)"
    );
}

#[test]
fn symbol_information() {
    let symbol = alpha("MSFT");
    check_inbound(
        "### Y: symbol query",
        &[(0, "type", "59"), (1, "symbol", "4d53465420202020"), (9, "price", "00000000000186a0")],
        Request::SymbolQuery(ouch::SymbolQuery { symbol, price: 100_000 }),
    );
    let fields: Fields = &[
        (0, "type", "59"),
        (1, "timestamp", "00002dd6aa18c006"),
        (9, "refused", "0000"),
        (11, "symbol", "4d53465420202020"),
        (19, "lot", "0000000a"),
        (23, "price", "00000000000186a0"),
        (31, "tick", "0000000000000064"),
        (39, "tick from", "0000000000002710"),
        (47, "tick to", "000000007735939c"),
        (55, "price min", "000000000000c350"),
        (63, "price max", "00000000000249f0"),
        (71, "trade min", "0000000000017318"),
        (79, "trade max", "0000000000019a28"),
    ];
    let info = ouch::SymbolInfo {
        timestamp: TWO_PM + 6,
        refused: 0,
        symbol,
        lot: 10,
        price: Price(100_000),
        tick: Price(100),
        tick_from: Price(10_000),
        tick_to: Price::MAX,
        price_min: Price(50_000),
        price_max: Price(150_000),
        trade_min: Price(95_000),
        trade_max: Price(105_000),
    };
    check_outbound("### Y: symbol information", fields, Report::SymbolInfo(info));
    assert_eq!(
        Report::SymbolInfo(info).to_string(),
        "symbol MSFT: lot 10, tick 0.01 at 10.00, limits 5.00 to 15.00, trades 9.50 to 10.50"
    );
}
