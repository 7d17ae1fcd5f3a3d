//! Translation: OUCH requests into command bodies, events into OUCH reports.
//!
//! Pure functions; field by field, nothing is checked that the exchange checks.

use rialto_base::types::*;
use rialto_base::wire::ouch::{
    self, Appendage, Control, Expiry, GoodTill, Malformed, Report, Request, SelfMatch,
};
use rialto_exchange::act::Prevention;
use rialto_exchange::command::{self, Conditions, MessageBody, Unparsed};
use rialto_exchange::event::{self, CanceledBy, Event, EventBody, FLAGS_ECHO};

/// The bits of the flags of Accepted that need more tags than account and minimum quantity.
const INSTRUCTIONS: u8 = command::FLAG_POST_ONLY | command::FLAGS_PREVENTION | FLAGS_ECHO;

/// What a request says (session.md 8).
#[inline(always)]
pub(super) fn body_of(request: &Request) -> MessageBody {
    match request {
        Request::Enter(m) => match conditions(&m.appendage) {
            Conditions::NONE => MessageBody::Enter(enter(m)),
            conditions => MessageBody::EnterWith(enter(m), conditions),
        },
        Request::Replace(m) => MessageBody::Replace(command::Replace {
            old_urn: m.old_urn,
            urn: m.urn,
            quantity: m.quantity,
            tif: m.tif,
            display: m.display,
            iso: m.iso,
            keep_old: flag(m.keeps_old, command::KEEP_OLD),
            price: m.price,
            cl_ord_id: m.cl_ord_id,
            zero_tail: [0; 2],
        }),
        Request::Cancel(m) => {
            MessageBody::Cancel(command::Cancel { urn: m.urn, quantity: m.quantity })
        }
        Request::MassCancel(m) => MessageBody::MassCancel(command::MassCancel {
            urn: m.urn,
            firm: m.firm,
            symbol: m.symbol,
            // In a command 0 means both sides: a letter 0 must stay one that the exchange refuses.
            side: m.side.map_or(0, |letter| if letter == 0 { b'?' } else { letter }),
            zero: [0; 3],
        }),
        Request::SwitchEntry(m) => MessageBody::SwitchEntry(command::SwitchEntry {
            urn: m.urn,
            firm: m.firm,
            enable: m.enable.into(),
            zero: [0; 3],
        }),
        Request::Query => MessageBody::Query,
        Request::BalanceQuery(m) => MessageBody::BalanceQuery(command::BalanceQuery {
            account: m.account,
            symbol: m.symbol,
        }),
        Request::SymbolQuery(m) => {
            MessageBody::SymbolQuery(command::SymbolQuery { symbol: m.symbol, price: m.price })
        }
    }
}

/// What the log keeps of a block that is no request (session.md 10).
pub(super) fn unparsed(fields: &Malformed) -> MessageBody {
    MessageBody::Unparsed(Unparsed {
        letter: fields.letter,
        has_urn: fields.urn.is_some().into(),
        urn: fields.urn.unwrap_or_default(),
        cl_ord_id: fields.cl_ord_id,
    })
}

#[inline(always)]
fn flag(is_set: bool, flag: u8) -> u8 {
    if is_set { flag } else { 0 }
}

#[inline(always)]
fn enter(m: &ouch::Enter) -> command::Enter {
    let Appendage { account, min_quantity, post_only, self_match, group, .. } = m.appendage;
    let order = command::Enter {
        urn: m.urn,
        quantity: m.quantity,
        price: m.price,
        symbol: m.symbol,
        account: account.unwrap_or_default(),
        min_quantity: Quantity(min_quantity.unwrap_or(0)),
        cl_ord_id: m.cl_ord_id,
        side: m.side,
        tif: m.tif,
        display: m.display,
        capacity: m.capacity,
        iso: m.iso,
        cross: m.cross,
        flags: flag(account.is_some(), command::FLAG_ACCOUNT)
            | flag(min_quantity.is_some(), command::FLAG_MIN_QUANTITY)
            | flag(post_only, command::FLAG_POST_ONLY)
            | self_match.map_or(0, |mode| prevention(mode).flags()),
        group: [0; 2],
        zero: 0,
    };
    order.with_group(group)
}

#[inline(always)]
fn conditions(tags: &Appendage) -> Conditions {
    Conditions {
        peak: tags.peak.unwrap_or(Quantity(0)),
        stop: tags.stop.unwrap_or(Price(0)),
        until: tags.expiry.map_or(0, Expiry::value),
    }
}

fn prevention(mode: SelfMatch) -> Prevention {
    match mode {
        SelfMatch::None => Prevention::None,
        SelfMatch::Newest => Prevention::Newest,
        SelfMatch::Oldest => Prevention::Oldest,
        SelfMatch::Both => Prevention::Both,
        SelfMatch::Decrement => Prevention::Decrement,
        _ => unreachable!("the decoder of this release makes no other mode"),
    }
}

fn self_match(prevention: Prevention) -> SelfMatch {
    match prevention {
        Prevention::None => SelfMatch::None,
        Prevention::Newest => SelfMatch::Newest,
        Prevention::Oldest => SelfMatch::Oldest,
        Prevention::Both => SelfMatch::Both,
        Prevention::Decrement => SelfMatch::Decrement,
    }
}

/// The report that an event is to its session; `timestamp` in ns since midnight. `None` for an event that is no report (the
/// table in `event.rs`).
#[inline(always)]
pub fn report_of(event: &Event, timestamp: u64) -> Option<Report> {
    Some(match &event.body {
        EventBody::SessionMark(m) => Report::System(ouch::SystemEvent { timestamp, code: m.code }),
        EventBody::Accepted(m) if !has_instructions(m) => Report::Accepted(accepted(m, timestamp)),
        EventBody::Accepted(m) => {
            Report::Accepted(with_instructions(accepted(m, timestamp), m, event))
        }
        EventBody::Executed(m) => Report::Executed(ouch::Executed {
            timestamp,
            urn: m.urn,
            quantity: m.quantity,
            price: m.price,
            liquidity: m.liquidity,
            match_number: m.match_number,
        }),
        EventBody::Canceled(m) => Report::Canceled(ouch::Canceled {
            timestamp,
            urn: m.urn,
            decrement: m.decrement,
            reason: m.reason,
            // A trade correction's cancel has a reason too, but clients would take it for that of a replace.
            refused: (m.refused != 0 && m.by != CanceledBy::Operator as u8).then_some(m.refused),
        }),
        EventBody::Replaced(m) => Report::Replaced(replaced(m, timestamp)),
        EventBody::Rejected(m) => Report::Rejected(ouch::Rejected {
            timestamp,
            urn: m.urn,
            reason: m.reason,
            cl_ord_id: m.cl_ord_id,
        }),
        EventBody::NotApplied(m) => {
            Report::NotApplied(ouch::NotApplied { timestamp, from: m.from, count: m.count })
        }
        EventBody::CancelRefused(m) => {
            Report::CancelRefused(ouch::CancelRefused { timestamp, urn: m.urn })
        }
        EventBody::QueryResponse(m) => {
            Report::Query(ouch::QueryResponse { timestamp, next_urn: m.next_urn })
        }
        EventBody::Balance(m) => Report::Balance(balance(m, timestamp)),
        EventBody::SymbolInfo(m) => Report::SymbolInfo(symbol_info(m, timestamp)),
        EventBody::Restated(m) => Report::Restated(ouch::Restated {
            timestamp,
            urn: m.urn,
            reason: m.reason,
            shown_ref: m.shown_ref,
            quantity: m.quantity,
        }),
        EventBody::Broken(m) => Report::Broken(ouch::Broken {
            timestamp,
            urn: m.urn,
            match_number: m.match_number,
            reason: b'S',
        }),
        EventBody::MassCanceled(m) => {
            let side = (m.side != 0).then_some(m.side);
            let control = Control::MassCancel { symbol: m.symbol, side };
            Report::Done(ouch::Done { timestamp, urn: m.urn, firm: m.firm, control })
        }
        EventBody::EntrySwitched(m) => {
            let control = if m.enable != 0 { Control::EnableEntry } else { Control::DisableEntry };
            Report::Done(ouch::Done { timestamp, urn: m.urn, firm: m.firm, control })
        }
        EventBody::System(_)
        | EventBody::Directory(_)
        | EventBody::TradingAction(_)
        | EventBody::LoggedIn(_)
        | EventBody::SessionEnded(_)
        | EventBody::Applied(_)
        | EventBody::Rested(_)
        | EventBody::Clock(_)
        | EventBody::ClientId(_)
        | EventBody::KeyName(_)
        | EventBody::ActReason(_)
        | EventBody::Proposed(_)
        | EventBody::Enacted(_)
        | EventBody::Acted(_)
        | EventBody::Shown(_)
        | EventBody::Looked(_)
        | EventBody::Swept(_)
        | EventBody::Conditioned(_)
        | EventBody::Withdrawn(_)
        | EventBody::Traded(_)
        | EventBody::Crossed(_)
        | EventBody::Imbalance(_)
        | EventBody::Collars(_)
        | EventBody::BreakerLevels(_)
        | EventBody::BreakerReached(_)
        | EventBody::Lacking(_) => return None,
    })
}

/// Writes [`report_of`] the event, and returns its length: at most `REPORT_BYTES_MAX`, which `out` must have.
pub fn write_report(event: &Event, timestamp: u64, out: &mut [u8]) -> Option<usize> {
    report_of(event, timestamp).map(|report| report.encode(out))
}

/// True if its report has a mark, or more tags than account and minimum quantity.
#[inline(always)]
pub(super) fn has_instructions(m: &event::Accepted) -> bool {
    m.flags & INSTRUCTIONS | m.marks != 0
}

/// With account and minimum quantity as its only tags.
#[inline(always)]
pub(super) fn accepted(m: &event::Accepted, timestamp: u64) -> ouch::Accepted {
    let has_min_quantity =
        m.flags & (command::FLAG_MIN_QUANTITY | FLAGS_ECHO) == command::FLAG_MIN_QUANTITY;
    ouch::Accepted {
        timestamp,
        urn: m.urn,
        side: m.side,
        quantity: m.quantity,
        symbol: m.symbol,
        price: m.price,
        tif: m.tif,
        display: m.display,
        order_ref: m.order_ref,
        capacity: m.capacity,
        iso: m.iso,
        cross: m.cross,
        state: m.state,
        cl_ord_id: m.cl_ord_id,
        short: None,
        appendage: Appendage {
            account: (m.flags & command::FLAG_ACCOUNT != 0).then_some(m.account_name),
            min_quantity: has_min_quantity.then_some(m.min_quantity.0),
            ..Appendage::default()
        },
    }
}

/// Adds the mark and the instructions of `m`, which is the body of `event`.
#[inline(always)]
fn with_instructions(report: ouch::Accepted, m: &event::Accepted, event: &Event) -> ouch::Accepted {
    let Conditions { peak, stop, until } = event.echoed();
    let appendage = Appendage {
        post_only: m.flags & command::FLAG_POST_ONLY != 0,
        self_match: Prevention::of_flags(m.flags).map(self_match),
        group: event.echoed_group(),
        peak: (peak.0 != 0).then_some(peak),
        stop: (stop.0 != 0).then_some(stop),
        expiry: GoodTill::new(m.tif, until).and_then(GoodTill::expiry),
        ..report.appendage
    };
    ouch::Accepted { short: m.short_mark(), appendage, ..report }
}

#[inline(always)]
fn replaced(m: &event::Replaced, timestamp: u64) -> ouch::Replaced {
    ouch::Replaced {
        timestamp,
        old_urn: m.old_urn,
        urn: m.urn,
        side: m.side,
        quantity: m.quantity,
        symbol: m.symbol,
        price: m.price,
        tif: m.tif,
        display: m.display,
        order_ref: m.order_ref,
        capacity: m.capacity,
        iso: m.iso,
        cross: m.cross,
        state: m.state,
        cl_ord_id: m.cl_ord_id,
        short: m.short_mark(),
    }
}

#[inline(always)]
fn balance(m: &event::Balance, timestamp: u64) -> ouch::Balance {
    let event::Balance { refused, account, symbol, cash, cash_held, shares, shares_held, .. } = *m;
    ouch::Balance { timestamp, refused, account, symbol, cash, cash_held, shares, shares_held }
}

#[inline(always)]
fn symbol_info(m: &event::SymbolInfo, timestamp: u64) -> ouch::SymbolInfo {
    ouch::SymbolInfo {
        timestamp,
        refused: m.refused,
        symbol: m.symbol,
        lot: m.lot,
        price: m.price,
        tick: m.tick,
        tick_from: m.tick_from,
        tick_to: m.tick_to,
        price_min: m.price_min,
        price_max: m.price_max,
        trade_min: m.trade_min,
        trade_max: m.trade_max,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enter_keeps_every_field_and_notes_the_tags() {
        let (account, min_quantity) = (AccountName::new("ACC1"), Some(5));
        let sent = ouch::Enter {
            urn: Urn(7),
            side: b'B',
            quantity: Quantity(100),
            symbol: Symbol::new("AAPL").unwrap(),
            price: 0x1_0000_0001,
            tif: b'3',
            display: b'N',
            capacity: b'P',
            iso: b'Y',
            cross: b'O',
            cl_ord_id: ClOrdId::new("ID-1").unwrap(),
            appendage: Appendage { account, min_quantity, ..Appendage::default() },
            origin: None,
            is_late: false,
        };
        let body = body_of(&Request::Enter(sent));
        let MessageBody::Enter(got) = body else { panic!("{body:?}") };
        assert_eq!((got.urn, got.price, got.quantity), (Urn(7), 0x1_0000_0001, Quantity(100)));
        assert_eq!((got.side, got.tif, got.display), (b'B', b'3', b'N'));
        assert_eq!((got.capacity, got.iso, got.cross), (b'P', b'Y', b'O'));
        assert_eq!(got.flags, command::FLAG_ACCOUNT | command::FLAG_MIN_QUANTITY);
        assert_eq!((got.account.text().as_str(), got.min_quantity.0), ("ACC1", 5));
    }

    #[test]
    fn malformed_blocks_keep_what_can_be_read() {
        let cases: [(&[u8], u8, Option<u32>); 6] = [
            (b"", 0, None),
            (b"Z123", b'Z', None),
            (b"O\0\0\0", b'O', None),
            (b"O\0\0\0\x09", b'O', Some(9)),
            (b"o\0\0\0\x09", b'O', Some(9)),
            (b"U\0\0\0\x01\0\0\0\x02", b'U', Some(2)),
        ];
        for (block, letter, urn) in cases {
            assert!(Request::decode(block).is_err());
            let body = unparsed(&Malformed::of(block));
            let MessageBody::Unparsed(unparsed) = body else { panic!("{body:?}") };
            assert_eq!(unparsed.letter, letter, "{block:?}");
            assert_eq!((unparsed.has_urn == 1).then_some(unparsed.urn.0), urn, "{block:?}");
        }
    }
}
