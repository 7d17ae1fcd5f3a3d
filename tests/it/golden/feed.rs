//! ITCH 5.0.

use super::*;

pub(super) const PREFIX: itch::Prefix =
    itch::Prefix { locate: Locate(0x0102), tracking: 0x0304, timestamp: TWO_PM };

#[test]
fn itch_prefix() {
    let fields: Fields = &[
        (0, "type", "53"),
        (1, "locate", "0102"),
        (3, "tracking", "0304"),
        (5, "timestamp", "2dd6aa18c000"),
    ];
    check_page(ITCH_PAGE, "### Prefix", fields);
    let bytes = [join(fields), hex("4f")].concat();
    let message = itch::FeedMessage::decode(&bytes).unwrap();
    assert_eq!(*message.prefix(), PREFIX);
}

#[test]
fn itch_system() {
    check_itch(
        "### S: system event",
        &[(0, "prefix", "53 0102 0304 2dd6aa18c000"), (11, "code", "51")],
        itch::FeedMessage::System(itch::System { prefix: PREFIX, code: b'Q' }),
    );
}

#[test]
fn itch_directory() {
    let fields: Fields = &[
        (0, "prefix", "52 0102 0304 2dd6aa18c000"),
        (11, "symbol", "4141504c20202020"),
        (19, "market category", "20"),
        (20, "financial status", "4e"),
        (21, "round lot", "00000064"),
        (25, "round lots only", "59"),
        (26, "issue class", "43"),
        (27, "issue sub-type", "5a20"),
        (29, "authenticity", "50"),
        (30, "short sale threshold", "4e"),
        (31, "ipo", "4e"),
        (32, "luld tier", "20"),
        (33, "etp", "4e"),
        (34, "etp leverage", "00000000"),
        (38, "inverse", "4e"),
    ];
    check_itch(
        "### R: stock directory",
        fields,
        itch::FeedMessage::Directory(itch::Directory::common_stock(PREFIX, alpha("AAPL"), 100)),
    );
}

#[test]
fn itch_trading_action() {
    check_itch(
        "### H: trading action",
        &[
            (0, "prefix", "48 0102 0304 2dd6aa18c000"),
            (11, "symbol", "4141504c20202020"),
            (19, "state", "48"),
            (20, "reserved", "20"),
            (21, "reason", "54312020"),
        ],
        itch::FeedMessage::TradingAction(itch::TradingAction {
            prefix: PREFIX,
            symbol: alpha("AAPL"),
            state: b'H',
            reason: alpha("T1"),
        }),
    );
}

#[test]
fn itch_add() {
    check_itch(
        "### A: add order",
        &[
            (0, "prefix", "41 0102 0304 2dd6aa18c000"),
            (11, "order reference", "0000000200000001"),
            (19, "side", "53"),
            (20, "quantity", "00000064"),
            (24, "symbol", "4141504c20202020"),
            (32, "price", "0016ed24"),
        ],
        itch::FeedMessage::Add(itch::Add {
            prefix: PREFIX,
            order_ref: OrderRef(0x2_0000_0001),
            side: Side::Sell,
            quantity: Quantity(100),
            symbol: alpha("AAPL"),
            price: Price(1_502_500),
        }),
    );
}

#[test]
fn itch_executed_canceled_deleted() {
    check_itch(
        "### E: order executed",
        &[
            (0, "prefix", "45 0102 0304 2dd6aa18c000"),
            (11, "order reference", "0000000200000001"),
            (19, "quantity", "00000064"),
            (23, "match number", "0000000000000102"),
        ],
        itch::FeedMessage::Executed(itch::Executed {
            prefix: PREFIX,
            order_ref: OrderRef(0x2_0000_0001),
            quantity: Quantity(100),
            match_number: MatchNumber(0x102),
        }),
    );
    check_itch(
        "### C: order executed with price",
        &[
            (0, "prefix", "43 0102 0304 2dd6aa18c000"),
            (11, "order reference", "0000000200000001"),
            (19, "quantity", "00000064"),
            (23, "match number", "0000000000000102"),
            (31, "printable", "59"),
            (32, "price", "000186a0"),
        ],
        itch::FeedMessage::ExecutedAt(itch::ExecutedAt {
            prefix: PREFIX,
            order_ref: OrderRef(0x2_0000_0001),
            quantity: Quantity(100),
            match_number: MatchNumber(0x102),
            printable: b'Y',
            price: Price(100_000),
        }),
    );
    check_itch(
        "### X: order cancel",
        &[
            (0, "prefix", "58 0102 0304 2dd6aa18c000"),
            (11, "order reference", "0000000200000001"),
            (19, "quantity", "0000000a"),
        ],
        itch::FeedMessage::Canceled(itch::Canceled {
            prefix: PREFIX,
            order_ref: OrderRef(0x2_0000_0001),
            quantity: Quantity(10),
        }),
    );
    check_itch(
        "### D: order delete",
        &[(0, "prefix", "44 0102 0304 2dd6aa18c000"), (11, "order reference", "0000000200000001")],
        itch::FeedMessage::Deleted(itch::Deleted {
            prefix: PREFIX,
            order_ref: OrderRef(0x2_0000_0001),
        }),
    );
}

#[test]
fn itch_replaced() {
    check_itch(
        "### U: order replace",
        &[
            (0, "prefix", "55 0102 0304 2dd6aa18c000"),
            (11, "old reference", "0000000200000001"),
            (19, "order reference", "0000000300000000"),
            (27, "quantity", "00000190"),
            (31, "price", "0016ed24"),
        ],
        itch::FeedMessage::Replaced(itch::Replaced {
            prefix: PREFIX,
            old_ref: OrderRef(0x2_0000_0001),
            order_ref: OrderRef(0x3_0000_0000),
            quantity: Quantity(400),
            price: Price(1_502_500),
        }),
    );
}

#[test]
fn itch_trades_and_busts() {
    let (prefix, symbol) = (PREFIX, alpha("AAPL"));
    let (price, match_number) = (Price(1_502_500), MatchNumber(0x1_0000_0002));
    check_itch(
        "### P: trade of a hidden order",
        &[
            (0, "prefix", "50 0102 0304 2dd6aa18c000"),
            (11, "order reference", "0000000000000000"),
            (19, "side", "42"),
            (20, "quantity", "00000190"),
            (24, "symbol", "4141504c20202020"),
            (32, "price", "0016ed24"),
            (36, "match number", "0000000100000002"),
        ],
        itch::FeedMessage::HiddenTrade(itch::HiddenTrade {
            prefix,
            order_ref: OrderRef(0),
            side: Side::Buy,
            quantity: Quantity(400),
            symbol,
            price,
            match_number,
        }),
    );
    let (shares, cross) = (0x3_0000_0190, b'C');
    check_itch(
        "### Q: cross trade",
        &[
            (0, "prefix", "51 0102 0304 2dd6aa18c000"),
            (11, "shares", "0000000300000190"),
            (19, "symbol", "4141504c20202020"),
            (27, "price", "0016ed24"),
            (31, "match number", "0000000100000002"),
            (39, "cross", "43"),
        ],
        itch::FeedMessage::CrossTrade(itch::CrossTrade {
            prefix,
            shares,
            symbol,
            price,
            match_number,
            cross,
        }),
    );
    check_itch(
        "### B: broken trade",
        &[(0, "prefix", "42 0102 0304 2dd6aa18c000"), (11, "match number", "0000000100000002")],
        itch::FeedMessage::BrokenTrade(itch::BrokenTrade { prefix, match_number }),
    );
}

#[test]
fn itch_calls_and_breakers() {
    let (prefix, symbol) = (PREFIX, alpha("AAPL"));
    let [first, second, third] = [1_502_500, 1_502_600, 1_502_400].map(Price);
    check_itch(
        "### I: imbalance",
        &[
            (0, "prefix", "49 0102 0304 2dd6aa18c000"),
            (11, "paired", "0000000000000190"),
            (19, "surplus", "0000000000000064"),
            (27, "direction", "53"),
            (28, "symbol", "4141504c20202020"),
            (36, "far price", "0016ed24"),
            (40, "near price", "0016ed88"),
            (44, "reference price", "0016ecc0"),
            (48, "cross", "4f"),
            (49, "variation", "4c"),
        ],
        itch::FeedMessage::Imbalance(itch::Imbalance {
            prefix,
            paired: 400,
            surplus: 100,
            direction: b'S',
            symbol,
            far_price: first,
            near_price: second,
            reference_price: third,
            cross: b'O',
            variation: b'L',
        }),
    );
    let (reference, upper, lower) = (first, second, third);
    check_itch(
        "### J: auction collars",
        &[
            (0, "prefix", "4a 0102 0304 2dd6aa18c000"),
            (11, "symbol", "4141504c20202020"),
            (19, "reference", "0016ed24"),
            (23, "upper", "0016ed88"),
            (27, "lower", "0016ecc0"),
            (31, "extension", "00000002"),
        ],
        itch::FeedMessage::Collars(itch::Collars {
            prefix,
            symbol,
            reference,
            upper,
            lower,
            extension: 2,
        }),
    );
    let levels = [930, 870, 800].map(|level| level * 100_000_000);
    check_itch(
        "### V: breaker levels",
        &[
            (0, "prefix", "56 0102 0304 2dd6aa18c000"),
            (11, "level 1", "00000015a73b6200"),
            (19, "level 2", "00000014419aa600"),
            (27, "level 3", "00000012a05f2000"),
        ],
        itch::FeedMessage::BreakerLevels(itch::BreakerLevels { prefix, levels }),
    );
    check_itch(
        "### W: breaker reached",
        &[(0, "prefix", "57 0102 0304 2dd6aa18c000"), (11, "level", "32")],
        itch::FeedMessage::BreakerReached(itch::BreakerReached { prefix, level: b'2' }),
    );
}

#[test]
fn itch_price_test() {
    check_itch(
        "### Y: price test for short sales",
        &[
            (0, "prefix", "59 0102 0304 2dd6aa18c000"),
            (11, "symbol", "4141504c20202020"),
            (19, "action", "31"),
        ],
        itch::FeedMessage::ShortTest(itch::ShortTest {
            prefix: PREFIX,
            symbol: alpha("AAPL"),
            action: b'1',
        }),
    );
}

#[test]
fn itch_next_auction() {
    check_itch(
        "### K: next auction",
        &[
            (0, "prefix", "4b 0102 0304 2dd6aa18c000"),
            (11, "symbol", "4141504c20202020"),
            (19, "seconds", "0000a8c0"),
            (23, "qualifier", "41"),
            (24, "price", "00000000"),
        ],
        itch::FeedMessage::NextAuction(itch::NextAuction {
            prefix: PREFIX,
            symbol: alpha("AAPL"),
            seconds: 12 * 3_600,
            qualifier: b'A',
            price: Price(0),
        }),
    );
}
