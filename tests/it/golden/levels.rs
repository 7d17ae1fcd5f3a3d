//! TotalView-Aggregated 2.0, BBO 2.1, and the venue's own candles.

use super::*;
use rialto::wire::levels::{self, TradingState, aggregated, bbo, candle};

const AGGREGATED_PAGE: &str = include_str!("../../../src/base/wire/levels/aggregated.md");
const BBO_PAGE: &str = include_str!("../../../src/base/wire/levels/bbo.md");
const CANDLE_PAGE: &str = include_str!("../../../src/base/wire/levels/candle.md");

/// These standards have no locate.
const PREFIX: itch::Prefix =
    itch::Prefix { locate: Locate(0), tracking: 0x0304, timestamp: TWO_PM };

const STAMP: Fields =
    &[(0, "type", "55"), (1, "tracking", "0304"), (3, "timestamp", "2dd6aa18c000")];

const DIRECTORY: Fields = &[
    (0, "stamp", "52 0304 2dd6aa18c000"),
    (9, "symbol", "4141504c20202020"),
    (17, "market category", "20"),
    (18, "financial status", "4e"),
    (19, "round lot", "00000064"),
    (23, "round lots only", "59"),
    (24, "issue class", "43"),
    (25, "issue sub-type", "5a20"),
    (27, "authenticity", "50"),
    (28, "short sale threshold", "4e"),
    (29, "ipo", "4e"),
    (30, "luld tier", "20"),
    (31, "etp", "4e"),
    (32, "etp leverage", "00000000"),
    (36, "inverse", "4e"),
];

fn system() -> itch::System {
    itch::System { prefix: PREFIX, code: b'Q' }
}

fn directory() -> itch::Directory {
    itch::Directory::common_stock(PREFIX, alpha("AAPL"), 100)
}

fn halted() -> TradingState {
    TradingState { prefix: PREFIX, symbol: alpha("AAPL"), state: b'H', reason: alpha("T1") }
}

/// The bytes, both ways; no other length is accepted.
#[track_caller]
fn check<M: PartialEq + std::fmt::Debug>(
    (page, heading): (&str, &str),
    fields: Fields,
    message: M,
    encode: impl Fn(&M, &mut [u8]) -> usize,
    decode: impl Fn(&[u8]) -> Result<M, itch::ItchError>,
) {
    let bytes = join(fields);
    let mut out = [0xEE; 64];
    let len = encode(&message, &mut out);
    assert_eq!(text_hex(&out[..len]), text_hex(&bytes), "{heading}: encoded");
    assert!(out[len..].iter().all(|&b| b == 0xEE), "{heading}: wrote beyond its size");
    assert_eq!(decode(&bytes), Ok(message), "{heading}: decoded");
    assert_eq!(decode(&bytes[..len - 1]), Err(itch::ItchError::Length), "{heading}: shorter");
    assert_eq!(decode(&[&bytes[..], &[0]].concat()), Err(itch::ItchError::Length), "{heading}");
    check_page(page, heading, fields);
}

#[test]
fn price_levels() {
    let check = |heading, fields: Fields, message: aggregated::Message| {
        assert_eq!(message.size(), join(fields).len());
        assert!(message.size() <= levels::MESSAGE_BYTES_MAX);
        let encode = aggregated::Message::encode;
        check((AGGREGATED_PAGE, heading), fields, message, encode, aggregated::Message::decode);
    };
    check_page(AGGREGATED_PAGE, "### Stamp", STAMP);
    check(
        "### S: system event",
        &[(0, "stamp", "53 0304 2dd6aa18c000"), (9, "code", "51")],
        aggregated::Message::System(system()),
    );
    check("### R: stock directory", DIRECTORY, aggregated::Message::Directory(directory()));
    check(
        "### H: trading state",
        &[
            (0, "stamp", "48 0304 2dd6aa18c000"),
            (9, "symbol", "4141504c20202020"),
            (17, "state", "48"),
            (18, "reason", "54312020"),
        ],
        aggregated::Message::TradingState(halted()),
    );
    check(
        "### U: price level",
        &[
            (0, "stamp", "55 0304 2dd6aa18c000"),
            (9, "side", "42"),
            (10, "participant shares", "00000000"),
            (14, "shares", "000003e8"),
            (18, "symbol", "4141504c20202020"),
            (26, "price", "00018704"),
            (30, "participant", "20202020"),
        ],
        aggregated::Message::PriceLevel(aggregated::PriceLevel {
            prefix: PREFIX,
            side: Side::Buy,
            participant_shares: Quantity(0),
            shares: Quantity(1_000),
            symbol: alpha("AAPL"),
            price: Price(100_100),
            participant: Alpha::BLANK,
        }),
    );
}

#[test]
fn best_prices() {
    let check = |heading, fields: Fields, message: bbo::Message| {
        assert_eq!(message.size(), join(fields).len());
        assert!(message.size() <= levels::MESSAGE_BYTES_MAX);
        check((BBO_PAGE, heading), fields, message, bbo::Message::encode, bbo::Message::decode);
    };
    check_page(BBO_PAGE, "### Stamp", STAMP);
    check(
        "### S: system event",
        &[(0, "stamp", "53 0304 2dd6aa18c000"), (9, "code", "51")],
        bbo::Message::System(system()),
    );
    check("### R: stock directory", DIRECTORY, bbo::Message::Directory(directory()));
    check(
        "### H: trading state",
        &[
            (0, "stamp", "48 0304 2dd6aa18c000"),
            (9, "symbol", "4141504c20202020"),
            (17, "class", "20"),
            (18, "state", "48"),
            (19, "reason", "54312020"),
        ],
        bbo::Message::TradingState(halted()),
    );
    check(
        "### Q: quotation",
        &[
            (0, "stamp", "51 0304 2dd6aa18c000"),
            (9, "symbol", "4141504c20202020"),
            (17, "class", "20"),
            (18, "bid price", "00018704"),
            (22, "bid shares", "000003e8"),
            (26, "offer price", "00018768"),
            (30, "offer shares", "00000001"),
        ],
        bbo::Message::Quotation(bbo::Quotation {
            prefix: PREFIX,
            symbol: alpha("AAPL"),
            bid: (Price(100_100), Quantity(1_000)),
            offer: (Price(100_200), Quantity(1)),
        }),
    );
}

#[test]
fn candles() {
    check(
        (CANDLE_PAGE, "### c: candle"),
        &[
            (0, "type", "63"),
            (1, "locate", "0102"),
            (3, "seconds", "003c"),
            (5, "start", "2dd6aa18c000"),
            (11, "flags", "01"),
            (12, "symbol", "4141504c20202020"),
            (20, "open", "00018704"),
            (24, "high", "00018768"),
            (28, "low", "000186a0"),
            (32, "close", "00018705"),
            (36, "volume", "0000000100000002"),
            (44, "trades", "00000003"),
            (48, "turnover", "0000000000030e08"),
            (56, "reserved", "00000000"),
        ],
        candle::Message::Candle(candle::Candle {
            locate: Locate(0x0102),
            seconds: 60,
            start: TWO_PM,
            is_final: true,
            symbol: alpha("AAPL"),
            open: Price(100_100),
            high: Price(100_200),
            low: Price(100_000),
            close: Price(100_101),
            volume: (1 << 32) + 2,
            trades: 3,
            turnover: Notional(200_200),
        }),
        candle::Message::encode,
        candle::Message::decode,
    );
    let system = candle::Message::System(system());
    let mut out = [0; candle::MESSAGE_BYTES_MAX];
    let len = system.encode(&mut out);
    assert_eq!(text_hex(&out[..len]), "53000003042dd6aa18c00051");
    assert_eq!(candle::Message::decode(&out[..len]), Ok(system));
}

#[test]
fn letters_of_other_feeds_are_not_read() {
    let unknown = Err(itch::ItchError::UnknownType(b'A'));
    assert_eq!(aggregated::Message::decode(b"A"), unknown.map(aggregated::Message::System));
    assert_eq!(bbo::Message::decode(b"A"), unknown.map(bbo::Message::System));
    assert_eq!(candle::Message::decode(b"A"), unknown.map(candle::Message::System));
    assert_eq!(aggregated::Message::decode(b""), Err(itch::ItchError::Empty));
}
