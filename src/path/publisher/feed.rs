//! Event -> ITCH message: what the feed says of what happened.
//!
//! Consumes one event with its record's time; produces one ITCH message or nothing. A pure function
//! of the event log, so publisher and repair say the same bytes under the same number, today and
//! after a failover. Must not know packets, sockets or clocks.

use rialto_base::types::{Locate, MatchNumber, Nanos, OrderRef, Price, Quantity};
use rialto_base::wire::itch::{self, FeedMessage, Prefix};
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};

/// Liquidity flag of a shown resting order outside an auction.
const ADDED: u8 = b'A';

/// The message of an event that has a feed number; `None` for an event that says nothing on the
/// feed. `time` is the record's, `midnight` the one before the day begins (Genesis). The table
/// stands at the head of `exchange::event`.
#[inline(always)]
pub fn message(event: &Event, time: Nanos, midnight: Nanos) -> Option<FeedMessage> {
    // The reports of a hidden order look like those of any other.
    if event.head.feed == 0 {
        return None;
    }
    usual(event, time, midnight).or_else(|| rare(event, time, midnight))
}

#[inline(always)]
fn prefix(event: &Event, time: Nanos, midnight: Nanos, locate: Locate) -> Prefix {
    Prefix {
        locate,
        // Low 16 bits: readers tell one matching event from the next by it.
        tracking: event.head.command.0 as u16,
        // Behind the 78 hours that the field has, time stands still rather than going back.
        timestamp: time.since(midnight).min(itch::TIMESTAMP_LIMIT - 1),
    }
}

/// The message of an event with a feed number, if a day of plain orders has such events.
#[inline(always)]
pub(super) fn usual(event: &Event, time: Nanos, midnight: Nanos) -> Option<FeedMessage> {
    let prefix = |locate| prefix(event, time, midnight, locate);
    Some(match &event.body {
        EventBody::System(e) => {
            FeedMessage::System(itch::System { prefix: prefix(Locate(0)), code: e.code })
        }
        EventBody::Directory(e) => {
            FeedMessage::Directory(itch::Directory::common_stock(prefix(e.locate), e.symbol, e.lot))
        }
        EventBody::TradingAction(e) => FeedMessage::TradingAction(itch::TradingAction {
            prefix: prefix(e.locate),
            symbol: e.symbol,
            state: e.state,
            reason: e.reason,
        }),
        EventBody::Accepted(e) if e.on_book == 1 => FeedMessage::Add(itch::Add {
            prefix: prefix(e.locate),
            order_ref: e.order_ref,
            side: e.side,
            quantity: e.quantity,
            symbol: e.symbol,
            price: e.price,
        }),
        EventBody::Executed(e) if e.liquidity == ADDED => FeedMessage::Executed(itch::Executed {
            prefix: prefix(e.locate),
            order_ref: e.order_ref,
            quantity: e.quantity,
            match_number: e.match_number,
        }),
        EventBody::Rested(e) => FeedMessage::Add(itch::Add {
            prefix: prefix(e.locate),
            order_ref: e.order_ref,
            side: e.side,
            quantity: e.quantity,
            symbol: e.symbol,
            price: e.price,
        }),
        EventBody::Canceled(e) if e.was_resting == 1 => {
            reduced(prefix(e.locate), e.order_ref, e.decrement, e.leaves)
        }
        EventBody::Replaced(e) if e.on_book == 1 => FeedMessage::Replaced(itch::Replaced {
            prefix: prefix(e.locate),
            old_ref: e.old_ref,
            order_ref: e.order_ref,
            quantity: e.quantity,
            price: e.price,
        }),
        EventBody::Replaced(e) => {
            FeedMessage::Deleted(itch::Deleted { prefix: prefix(e.locate), order_ref: e.old_ref })
        }
        _ => return None,
    })
}

/// The message of an event with a feed number for which [`usual`] has none.
#[cold]
#[inline(never)]
pub(super) fn rare(event: &Event, time: Nanos, midnight: Nanos) -> Option<FeedMessage> {
    let prefix = |locate| prefix(event, time, midnight, locate);
    // Not printable: Q has the shares of all matches.
    let in_auction = |locate, order_ref, quantity, match_number, price| {
        let (prefix, printable) = (prefix(locate), b'N');
        FeedMessage::ExecutedAt(itch::ExecutedAt {
            prefix,
            order_ref,
            quantity,
            match_number,
            printable,
            price,
        })
    };
    Some(match event.body {
        EventBody::Executed(e) if e.in_auction() => {
            in_auction(e.locate, e.order_ref, e.quantity, e.match_number, e.price)
        }
        EventBody::Traded(e) if e.order_ref.0 == 0 => FeedMessage::HiddenTrade(itch::HiddenTrade {
            prefix: prefix(e.locate),
            order_ref: e.order_ref,
            side: e.side,
            quantity: e.quantity,
            symbol: e.symbol,
            price: e.price,
            match_number: e.match_number,
        }),
        EventBody::Traded(e) if e.liquidity == ADDED => FeedMessage::Executed(itch::Executed {
            prefix: prefix(e.locate),
            order_ref: e.order_ref,
            quantity: e.quantity,
            match_number: e.match_number,
        }),
        EventBody::Traded(e) => {
            in_auction(e.locate, e.order_ref, e.quantity, e.match_number, e.price)
        }
        EventBody::Withdrawn(e) => reduced(prefix(e.locate), e.order_ref, e.decrement, e.leaves),
        EventBody::Crossed(e) => FeedMessage::CrossTrade(itch::CrossTrade {
            prefix: prefix(e.locate),
            shares: e.volume,
            symbol: e.symbol,
            price: e.price,
            match_number: e.match_number,
            cross: e.cross,
        }),
        EventBody::Broken(e) => FeedMessage::BrokenTrade(itch::BrokenTrade {
            prefix: prefix(e.locate),
            match_number: e.match_number,
        }),
        EventBody::Imbalance(e) => FeedMessage::Imbalance(itch::Imbalance {
            prefix: prefix(e.locate),
            paired: e.paired,
            surplus: e.surplus,
            direction: e.direction,
            symbol: e.symbol,
            far_price: e.price,
            near_price: e.price,
            reference_price: e.price,
            cross: e.cross,
            variation: if e.price.0 == 0 { b' ' } else { b'L' },
        }),
        EventBody::Collars(e) => FeedMessage::Collars(itch::Collars {
            prefix: prefix(e.locate),
            symbol: e.symbol,
            reference: e.reference,
            upper: e.upper,
            lower: e.lower,
            extension: e.extension.into(),
        }),
        EventBody::BreakerLevels(e) => FeedMessage::BreakerLevels(itch::BreakerLevels {
            prefix: prefix(Locate(0)),
            levels: [e.first, e.second, e.third],
        }),
        EventBody::BreakerReached(e) => FeedMessage::BreakerReached(itch::BreakerReached {
            prefix: prefix(Locate(0)),
            level: b'0'.wrapping_add(e.level),
        }),
        EventBody::Enacted(e) => match e.deed.open()? {
            Deed::ShortTest { symbol, test, locate } => FeedMessage::ShortTest(itch::ShortTest {
                prefix: prefix(locate),
                symbol,
                action: b'0' + test as u8,
            }),
            Deed::PriceOfRecord { symbol, price, locate, is_standard } => {
                FeedMessage::CrossTrade(itch::CrossTrade {
                    prefix: prefix(locate),
                    shares: 0,
                    symbol,
                    price,
                    match_number: MatchNumber(0),
                    cross: match is_standard {
                        true => itch::CrossTrade::PRICE_OF_RECORD,
                        false => itch::CrossTrade::PRICE_OF_RECORD_BEFORE_7,
                    },
                })
            }
            Deed::NextAuction { symbol, at, seconds, locate } => {
                FeedMessage::NextAuction(itch::NextAuction {
                    prefix: prefix(locate),
                    symbol,
                    seconds,
                    qualifier: if at.0 == 0 { b'C' } else { b'A' },
                    price: Price(0),
                })
            }
            _ => return None,
        },
        _ => return None,
    })
}

/// X, or D if no shares are left.
#[inline(always)]
fn reduced(
    prefix: Prefix,
    order_ref: OrderRef,
    quantity: Quantity,
    leaves: Quantity,
) -> FeedMessage {
    if leaves.0 > 0 {
        FeedMessage::Canceled(itch::Canceled { prefix, order_ref, quantity })
    } else {
        FeedMessage::Deleted(itch::Deleted { prefix, order_ref })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::*;
    use rialto_exchange::event::*;

    fn event(body: impl Into<EventBody>) -> Event {
        let head = EventHead {
            command: Seq(0x12345),
            session: NO_SESSION,
            echo: [0; 2],
            index: 0,
            report: 0,
            feed: 1,
            applied: 0,
            previous: 0,
        };
        Event { head, body: body.into() }
    }

    fn said(body: impl Into<EventBody>) -> Option<String> {
        let message = message(&event(body), Nanos(1_000_000_000_777), Nanos(1_000_000_000_000))?;
        let mut bytes = [0; 64];
        let len = message.encode(&mut bytes);
        Some(bytes[..len].iter().map(|b| format!("{b:02x}")).collect())
    }

    #[test]
    fn times_never_go_back_however_long_the_day_is() {
        let event = event(System { code: b'Q', zero: [0; 7] });
        let timestamp = |ns| match message(&event, Nanos(1_000 + ns), Nanos(1_000)) {
            Some(FeedMessage::System(system)) => system.prefix.timestamp,
            other => panic!("{other:?}"),
        };
        let last = itch::TIMESTAMP_LIMIT - 1;
        assert_eq!(
            [last - 1, last, last + 1, 2 * last].map(timestamp),
            [last - 1, last, last, last]
        );
    }

    fn executed(liquidity: u8) -> Executed {
        Executed {
            order_ref: OrderRef(0x0102030405060708),
            match_number: MatchNumber(0x99),
            urn: Urn(5),
            quantity: Quantity(0x64),
            price: Price(100),
            leaves: Quantity(0),
            locate: Locate(0x0A0B),
            account: AccountSlot(0),
            side: Side::Buy,
            liquidity,
            capacity: b'A',
            marks: 0,
            fee: 0,
        }
    }

    fn canceled(leaves: u32, was_resting: u8) -> Canceled {
        Canceled {
            order_ref: OrderRef(7),
            urn: Urn(5),
            decrement: Quantity(3),
            leaves: Quantity(leaves),
            locate: Locate(1),
            account: AccountSlot(0),
            side: Side::Buy,
            reason: b'U',
            was_resting,
            zero: 0,
            by: 1,
            capacity: b'A',
            refused: 0,
            received: Nanos(0),
        }
    }

    fn replaced(on_book: u8) -> Replaced {
        Replaced {
            old_ref: OrderRef(7),
            order_ref: OrderRef(8),
            old_urn: Urn(1),
            urn: Urn(2),
            quantity: Quantity(9),
            price: Price(0x0A),
            locate: Locate(1),
            account: AccountSlot(0),
            symbol: Alpha(*b"AAPL    "),
            cl_ord_id: ClOrdId::BLANK,
            side: Side::Sell,
            tif: b'0',
            display: b'Y',
            capacity: b'A',
            iso: b'N',
            cross: b'N',
            state: b'L',
            on_book,
            mark: 0,
            zero: 0,
            received: Nanos(0),
        }
    }

    fn accepted(on_book: u8) -> Accepted {
        Accepted {
            order_ref: OrderRef(7),
            urn: Urn(1),
            quantity: Quantity(9),
            price: Price(0x0A),
            locate: Locate(1),
            account: AccountSlot(0),
            symbol: Alpha(*b"AAPL    "),
            cl_ord_id: ClOrdId::BLANK,
            side: Side::Sell,
            tif: b'0',
            display: b'Y',
            capacity: b'A',
            iso: b'N',
            cross: b'N',
            state: b'L',
            on_book,
            flags: 0,
            marks: 0,
            group: [0; 2],
            zero: [0; 2],
            account_name: AccountName::BLANK,
            min_quantity: Quantity(0),
            received: Nanos(0),
        }
    }

    /// Bytes by hand from ITCH 5.0: letter, locate, tracking 0x2345, 777 ns, body.
    #[test]
    fn every_event_says_what_the_table_says() {
        let bytes = |letter: &str, locate: &str, body: &str| {
            Some(format!("{letter}{locate}2345000000000309{body}"))
        };
        let symbol = "4141504c20202020";
        let system = System { code: b'Q', zero: [0; 7] };
        assert_eq!(said(system), bytes("53", "0000", "51"));
        let aapl = Alpha(*b"AAPL    ");
        let directory = Directory { locate: Locate(1), zero: [0; 2], lot: 100, symbol: aapl };
        let rest = "204e0000006459435a20504e4e204e000000004e";
        assert_eq!(said(directory), bytes("52", "0001", &format!("{symbol}{rest}")));
        let halt = TradingAction {
            locate: Locate(1),
            state: b'H',
            zero: 0,
            reason: Alpha(*b"T1  "),
            symbol: aapl,
        };
        assert_eq!(said(halt), bytes("48", "0001", &format!("{symbol}482054312020")));
        let add = format!("00000000000000075300000009{symbol}0000000a");
        assert_eq!(said(accepted(1)), bytes("41", "0001", &add));
        assert_eq!(said(accepted(0)), None);
        let rested = Rested {
            order_ref: OrderRef(7),
            price: Price(0x0A),
            quantity: Quantity(9),
            symbol: aapl,
            locate: Locate(1),
            side: Side::Sell,
            zero: 0,
        };
        assert_eq!(said(rested), bytes("41", "0001", &add));
        let trade = "0102030405060708000000640000000000000099";
        assert_eq!(said(executed(b'A')), bytes("45", "0a0b", trade));
        assert_eq!(said(executed(b'R')), None);
        let cancel = "000000000000000700000003";
        assert_eq!(said(canceled(1, 1)), bytes("58", "0001", cancel));
        assert_eq!(said(canceled(0, 1)), bytes("44", "0001", "0000000000000007"));
        assert_eq!(said(canceled(0, 0)), None);
        let replace = "00000000000000070000000000000008000000090000000a";
        assert_eq!(said(replaced(1)), bytes("55", "0001", replace));
        assert_eq!(said(replaced(0)), bytes("44", "0001", "0000000000000007"));
        assert_eq!(said(SessionMark { code: b'S', zero: [0; 7] }), None);
        assert_eq!(said(Applied { next_report: 1 }), None);
        assert_eq!(said(QueryResponse { next_urn: 1 }), None);
        assert_eq!(said(NotApplied { from: 1, count: 1 }), None);

        // Auctions, and orders that the feed does not show as they are.
        let unprinted = format!("{trade}4e00000064");
        for liquidity in *b"OKC" {
            assert_eq!(said(executed(liquidity)), bytes("43", "0a0b", &unprinted));
        }
        let traded = |order_ref, liquidity| Traded {
            order_ref: OrderRef(order_ref),
            match_number: MatchNumber(0x99),
            symbol: aapl,
            quantity: Quantity(0x64),
            price: Price(100),
            leaves: Quantity(0),
            locate: Locate(1),
            side: Side::Buy,
            liquidity,
        };
        assert_eq!(said(traded(0x0102030405060708, b'A')), bytes("45", "0001", trade));
        assert_eq!(said(traded(0x0102030405060708, b'K')), bytes("43", "0001", &unprinted));
        let hidden = format!("00000000000000004200000064{symbol}000000640000000000000099");
        assert_eq!(said(traded(0, b'J')), bytes("50", "0001", &hidden));
        let withdrawn = |leaves| Withdrawn {
            order_ref: OrderRef(7),
            decrement: Quantity(3),
            leaves: Quantity(leaves),
            locate: Locate(1),
            side: Side::Buy,
            zero: 0,
        };
        assert_eq!(said(withdrawn(1)), bytes("58", "0001", cancel));
        assert_eq!(said(withdrawn(0)), bytes("44", "0001", "0000000000000007"));
        let (price, locate, cross) = (Price(10), Locate(1), b'H');
        let imbalance = Imbalance {
            paired: 5,
            surplus: 6,
            symbol: aapl,
            price,
            locate,
            direction: b'S',
            cross,
        };
        let body = format!("{:016x}{:016x}53{symbol}{}484c", 5, 6, "0000000a".repeat(3));
        assert_eq!(said(imbalance), bytes("49", "0001", &body));
        let (reference, upper, lower) = (price, Price(11), Price(9));
        let collars =
            Collars { symbol: aapl, reference, upper, lower, locate, extension: 2, zero: 0 };
        let body = format!("{symbol}0000000a0000000b0000000900000002");
        assert_eq!(said(collars), bytes("4a", "0001", &body));
        let levels = BreakerLevels { first: 3, second: 2, third: 1 };
        assert_eq!(said(levels), bytes("56", "0000", &format!("{:016x}{:016x}{:016x}", 3, 2, 1)));
        assert_eq!(said(BreakerReached { level: 2, zero: [0; 7] }), bytes("57", "0000", "32"));
        for (is_standard, cross) in [(true, "41"), (false, "50")] {
            let deed = Deed::PriceOfRecord { symbol: aapl, price, locate, is_standard }.pack();
            let body = format!("{:016x}{symbol}0000000a{:016x}{cross}", 0, 0);
            assert_eq!(said(Enacted { deed }), bytes("51", "0001", &body));
        }
    }

    #[test]
    fn a_report_without_a_feed_number_says_nothing() {
        for body in [executed(b'A').into(), executed(b'C').into(), EventBody::from(replaced(0))] {
            let mut report = event(body);
            report.head.feed = 0;
            assert_eq!(message(&report, Nanos(0), Nanos(0)), None);
        }
    }
}
