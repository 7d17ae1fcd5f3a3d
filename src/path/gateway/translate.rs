//! Translation: OUCH blocks into command bodies, events into OUCH reports.
//!
//! Pure functions; field by field, nothing is checked that the exchange checks.

use rialto_base::types::*;
use rialto_base::wire::mold;
use rialto_base::wire::ouch::{
    self, Appendage, Defaults, GoodTill, Inbound, Instructions, Notice, Outbound, Request,
    Response, SelfMatch,
};
use rialto_exchange::act::Prevention;
use rialto_exchange::command::{self, Conditions, MessageBody, Unparsed, Verdict};
use rialto_exchange::event::{CanceledBy, Event, EventBody, FLAGS_ECHO};

/// More than an order with every tag that is allowed, but its origin.
const ORDER_BYTES_MAX: usize = 128;
/// The bits of the flags of Accepted that need tags of [`Instructions`].
const INSTRUCTIONS: u8 = command::FLAG_POST_ONLY | command::FLAGS_PREVENTION | FLAGS_ECHO;

/// Which tags of [`Instructions`] a day takes, besides those that every day from core version 3 on does. See `GatewayConfig`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offered {
    pub conditions: bool,
    pub groups: bool,
}

/// Calls `then` with what a well-formed O, U, X or Q says (session.md 8, 10); `None` for any other block, and for one with an
/// origin, instructions or tag 204. Each kind of message has its own call of `then`.
#[inline(always)]
pub(super) fn with_body<R>(
    block: &[u8],
    defaults: Defaults,
    then: impl FnOnce(MessageBody) -> R,
) -> Option<R> {
    ouch::decode_with(
        block,
        defaults,
        #[inline(always)]
        |message| match message {
            Inbound::Enter(m) => then(MessageBody::Enter(enter(&m))),
            Inbound::Replace(m) => then(MessageBody::Replace(command::Replace {
                old_urn: m.old_urn,
                urn: m.urn,
                quantity: m.quantity,
                tif: m.tif,
                display: m.display,
                iso: m.iso,
                keep_old: 0,
                price: m.price,
                cl_ord_id: m.cl_ord_id,
                zero_tail: [0; 2],
            })),
            Inbound::Cancel(m) => {
                then(MessageBody::Cancel(command::Cancel { urn: m.urn, quantity: m.quantity }))
            }
            Inbound::Query => then(MessageBody::Query),
        },
    )
    .ok()
}

/// What any block says, and whether it is well-formed.
pub(super) fn body_of(
    block: &[u8],
    defaults: Defaults,
    offered: Offered,
) -> (Verdict, MessageBody) {
    let later = || (defaults == Defaults::OfFirm).then(|| later_body(block, offered)).flatten();
    match with_body(block, defaults, |body| body).or_else(later) {
        Some(body) => (Verdict::Ok, body),
        None => {
            let fields = ouch::malformed_fields(block);
            let unparsed = Unparsed {
                letter: fields.letter,
                has_urn: fields.urn.is_some() as u8,
                urn: fields.urn.unwrap_or_default(),
                cl_ord_id: fields.cl_ord_id,
            };
            (Verdict::Malformed, MessageBody::Unparsed(unparsed))
        }
    }
}

/// What a block says that only days from core version 3 on take: a request, an order with instructions, or a replace that
/// keeps the old order.
fn later_body(block: &[u8], offered: Offered) -> Option<MessageBody> {
    let mut bytes = [0; ORDER_BYTES_MAX];
    if let Some((instructions, plain)) = ouch::split_instructions(block, &mut bytes) {
        let Ok(Inbound::Enter(m)) = ouch::decode_inbound(plain) else { return None };
        if instructions.group.is_some() && !offered.groups {
            return None;
        }
        let order = enter(&m).with_group(instructions.group);
        let order = command::Enter { flags: order.flags | flags_of(instructions), ..order };
        let conditions = Conditions {
            peak: instructions.peak.unwrap_or(Quantity(0)),
            stop: instructions.stop.unwrap_or(Price(0)),
            until: instructions.good_till.map_or(0, GoodTill::value),
        };
        if conditions == Conditions::NONE {
            return Some(MessageBody::Enter(order));
        }
        return offered.conditions.then_some(MessageBody::EnterWith(order, conditions));
    }
    if let Some(plain) = ouch::split_keep(block, &mut bytes) {
        let body = with_body(plain, Defaults::OfFirm, |body| body)?;
        let MessageBody::Replace(m) = body else { return None };
        return Some(MessageBody::Replace(command::Replace { keep_old: command::KEEP_OLD, ..m }));
    }
    let zero = [0; 3];
    Some(match Request::decode(block).ok()? {
        Request::MassCancel(ouch::MassCancel { urn, firm, symbol, side }) => {
            // In a command 0 means both sides: a letter 0 must stay one that the exchange refuses.
            let side = side.map_or(0, |letter| if letter == 0 { b'?' } else { letter });
            MessageBody::MassCancel(command::MassCancel { urn, firm, symbol, side, zero })
        }
        Request::SwitchEntry(ouch::SwitchEntry { urn, firm, enable }) => {
            MessageBody::SwitchEntry(command::SwitchEntry {
                urn,
                firm,
                enable: enable.into(),
                zero,
            })
        }
        _ => return None,
    })
}

fn flags_of(instructions: Instructions) -> u8 {
    let prevention = instructions.self_match.map(|self_match| match self_match {
        SelfMatch::None => Prevention::None,
        SelfMatch::Newest => Prevention::Newest,
        SelfMatch::Oldest => Prevention::Oldest,
        SelfMatch::Both => Prevention::Both,
        SelfMatch::Decrement => Prevention::Decrement,
        _ => unreachable!("the decoder of this release makes no other mode"),
    });
    let post_only = if instructions.post_only { command::FLAG_POST_ONLY } else { 0 };
    post_only | prevention.map_or(0, Prevention::flags)
}

/// Adds an order's instructions, its mark and the condition that it echoes to its Accepted in `out[..len]`; returns the new
/// length. It takes values: a reference to the event would make the caller store every event.
#[cold]
#[inline(never)]
fn put_instructions(
    [flags, tif]: [u8; 2],
    (mark, group): (Option<ShortMark>, Option<SelfMatchGroup>),
    echoed: Conditions,
    out: &mut [u8],
    len: usize,
) -> usize {
    let self_match = Prevention::of_flags(flags).map(|prevention| match prevention {
        Prevention::None => SelfMatch::None,
        Prevention::Newest => SelfMatch::Newest,
        Prevention::Oldest => SelfMatch::Oldest,
        Prevention::Both => SelfMatch::Both,
        Prevention::Decrement => SelfMatch::Decrement,
    });
    let mut instructions = Instructions::new(flags & command::FLAG_POST_ONLY != 0, self_match);
    instructions.peak = (echoed.peak.0 != 0).then_some(echoed.peak);
    instructions.stop = (echoed.stop.0 != 0).then_some(echoed.stop);
    instructions.good_till = GoodTill::new(tif, echoed.until);
    (instructions.short, instructions.group) = (mark, group);
    instructions.put(out, len)
}

/// For a block that [`body_of`] found malformed, if it has the tag of an origin: what it says without that tag, and the
/// origin.
#[cold]
pub(super) fn body_and_origin_of(
    block: &[u8],
    defaults: Defaults,
    offered: Offered,
) -> Option<(Verdict, MessageBody, Origin)> {
    let mut bytes = [0; mold::BLOCK_BYTES_MAX];
    let (origin, plain) = ouch::split_origin(block, &mut bytes)?;
    let (verdict, body) = body_of(plain, defaults, offered);
    Some((verdict, body, origin))
}

#[inline(always)]
fn enter(m: &ouch::Enter) -> command::Enter {
    let Appendage { account, min_quantity } = m.appendage;
    let flag = |present: bool, flag: u8| if present { flag } else { 0 };
    command::Enter {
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
            | flag(min_quantity.is_some(), command::FLAG_MIN_QUANTITY),
        group: [0; 2],
        zero: 0,
    }
}

/// The report that an event is to its session; `timestamp` in ns since midnight. `None` for events
/// that are no report (the table in `event.rs`), and for those that only [`write_report`] writes.
#[inline(always)]
pub fn report_of(event: &Event, timestamp: u64) -> Option<Outbound> {
    Some(match &event.body {
        EventBody::SessionMark(m) => {
            Outbound::SystemEvent(ouch::SystemEvent { timestamp, code: m.code })
        }
        EventBody::Accepted(m) => Outbound::Accepted(ouch::Accepted {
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
            appendage: Appendage {
                account: (m.flags & command::FLAG_ACCOUNT != 0).then_some(m.account_name),
                min_quantity: (m.flags & (command::FLAG_MIN_QUANTITY | FLAGS_ECHO)
                    == command::FLAG_MIN_QUANTITY)
                    .then_some(m.min_quantity.0),
            },
        }),
        EventBody::Executed(m) => Outbound::Executed(ouch::Executed {
            timestamp,
            urn: m.urn,
            quantity: m.quantity,
            price: m.price,
            liquidity: m.liquidity,
            match_number: m.match_number,
        }),
        EventBody::Canceled(m) => Outbound::Canceled(ouch::Canceled {
            timestamp,
            urn: m.urn,
            decrement: m.decrement,
            reason: m.reason,
        }),
        EventBody::Replaced(m) => Outbound::Replaced(ouch::Replaced {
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
        }),
        EventBody::Rejected(m) => Outbound::Rejected(ouch::Rejected {
            timestamp,
            urn: m.urn,
            reason: m.reason,
            cl_ord_id: m.cl_ord_id,
        }),
        EventBody::NotApplied(m) => {
            Outbound::NotApplied(ouch::NotApplied { timestamp, from: m.from, count: m.count })
        }
        EventBody::CancelRefused(m) => {
            Outbound::CancelRefused(ouch::CancelRefused { timestamp, urn: m.urn })
        }
        EventBody::QueryResponse(m) => {
            Outbound::QueryResponse(ouch::QueryResponse { timestamp, next_urn: m.next_urn })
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
        | EventBody::MassCanceled(_)
        | EventBody::Conditioned(_)
        | EventBody::Restated(_)
        | EventBody::Withdrawn(_)
        | EventBody::Traded(_)
        | EventBody::Crossed(_)
        | EventBody::Imbalance(_)
        | EventBody::Collars(_)
        | EventBody::BreakerLevels(_)
        | EventBody::BreakerReached(_)
        | EventBody::Broken(_)
        | EventBody::Lacking(_)
        | EventBody::EntrySwitched(_) => return None,
    })
}

/// Writes `report`, which [`report_of`] made of `event`, as it goes to its session: with an order's
/// instructions or why a replace was refused, which [`Outbound`] has no place for.
///
/// Returns the length, at most `REPORT_BYTES_MAX`, which
/// `out` must have.
#[inline(always)]
pub fn encode_report(event: &Event, report: &Outbound, out: &mut [u8]) -> usize {
    let len = report.encode(out);
    match &event.body {
        // A repair's cancel has a reason too, but clients would take it for that of a replace.
        EventBody::Canceled(m) if m.refused != 0 && m.by != CanceledBy::Operator as u8 => {
            ouch::put_refused_replace(out, len, m.refused)
        }
        EventBody::Accepted(m) if m.flags & INSTRUCTIONS | m.marks != 0 => {
            let names = (m.short_mark(), event.echoed_group());
            put_instructions([m.flags, m.tif], names, event.echoed(), out, len)
        }
        EventBody::Replaced(m) if m.mark != 0 => {
            let mark = ShortMark::from_number(m.mark);
            mark.into_iter().for_each(|mark| ouch::put_short_mark(out, mark));
            len
        }
        _ => len,
    }
}

/// The report X, G or K that an event is to its session; `None` for every other event.
pub fn response_of(event: &Event, timestamp: u64) -> Option<Response> {
    let request = match event.body {
        EventBody::MassCanceled(m) => {
            let side = (m.side != 0).then_some(m.side);
            Request::MassCancel(ouch::MassCancel {
                urn: m.urn,
                firm: m.firm,
                symbol: m.symbol,
                side,
            })
        }
        EventBody::EntrySwitched(m) => Request::SwitchEntry(ouch::SwitchEntry {
            urn: m.urn,
            firm: m.firm,
            enable: m.enable != 0,
        }),
        _ => return None,
    };
    Some(Response::new(timestamp, request))
}

/// The report R or B that an event is to its session; `None` for every other event.
fn notice_of(event: &Event, timestamp: u64) -> Option<Notice> {
    Some(match event.body {
        EventBody::Restated(m) => Notice::Restated(ouch::Restated {
            timestamp,
            urn: m.urn,
            reason: m.reason,
            shown_ref: m.shown_ref,
            quantity: m.quantity,
        }),
        EventBody::Broken(m) => Notice::Broken(ouch::Broken {
            timestamp,
            urn: m.urn,
            match_number: m.match_number,
            reason: b'S',
        }),
        _ => return None,
    })
}

/// Writes the report of any kind that `event` is, as it goes to its session; `None` if it is none. Returns the length,
/// at most `REPORT_BYTES_MAX`, which `out` must have.
pub fn write_report(event: &Event, timestamp: u64, out: &mut [u8]) -> Option<usize> {
    match report_of(event, timestamp) {
        Some(report) => Some(encode_report(event, &report, out)),
        None => match notice_of(event, timestamp) {
            Some(notice) => Some(notice.encode(out)),
            None => response_of(event, timestamp).map(|response| response.encode(out)),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Offered = Offered { conditions: true, groups: true };

    /// Earlier days refuse what they always refused.
    #[test]
    fn an_option_that_states_the_default_is_refused_on_old_days() {
        let order = ouch::Enter {
            urn: Urn(1),
            side: b'B',
            quantity: Quantity(100),
            symbol: Alpha(*b"ALPH    "),
            price: 10_0000,
            tif: b'0',
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            cl_ord_id: Alpha::BLANK,
            appendage: Appendage::default(),
        };
        let mut bytes = [0; ouch::INBOUND_BYTES_MAX];
        let length = Inbound::Enter(order).encode(&mut bytes);
        let post_only = [&bytes[..length - 2], &[0, 3, 2, 12, b'N']].concat();
        assert_eq!(body_of(&post_only, Defaults::Ignored, ALL).0, Verdict::Ok);
        assert_ne!(body_of(&post_only, Defaults::Refused, ALL).0, Verdict::Ok);

        // A day that cannot keep to a group must not take the order without it.
        let before_groups = Offered { groups: false, ..ALL };
        let group = |name: &[u8; 2], offered| {
            let block = [&bytes[..length - 2], &[0, 4, 3, 30], name].concat();
            match body_of(&block, Defaults::OfFirm, offered) {
                (Verdict::Ok, MessageBody::Enter(order)) => Some(order.group()),
                _ => None,
            }
        };
        assert_eq!(group(b"A ", ALL), Some(SelfMatchGroup::new("A")));
        assert_eq!(group(b"A ", before_groups), None);
        assert_eq!(group(b"  ", before_groups), Some(None));
        assert_eq!([b" A", b"\0\0", b"A\xff"].map(|name| group(name, ALL)), [None; 3]);
    }

    #[test]
    fn enter_keeps_every_field_and_notes_the_tags() {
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
            appendage: Appendage { account: AccountName::new("ACC1"), min_quantity: Some(5) },
        };
        let mut block = [0; ouch::INBOUND_BYTES_MAX];
        let len = Inbound::Enter(sent).encode(&mut block);
        let (verdict, body) = body_of(&block[..len], Defaults::OfFirm, ALL);
        assert_eq!(verdict, Verdict::Ok);
        let MessageBody::Enter(got) = body else { panic!("{body:?}") };
        assert_eq!((got.urn, got.price, got.quantity), (Urn(7), 0x1_0000_0001, Quantity(100)));
        assert_eq!((got.side, got.tif, got.display), (b'B', b'3', b'N'));
        assert_eq!((got.capacity, got.iso, got.cross), (b'P', b'Y', b'O'));
        assert_eq!(got.flags, command::FLAG_ACCOUNT | command::FLAG_MIN_QUANTITY);
        assert_eq!((got.account.text().as_str(), got.min_quantity.0), ("ACC1", 5));
    }

    #[test]
    fn malformed_blocks_keep_what_can_be_read() {
        let cases: [(&[u8], u8, Option<u32>); 5] = [
            (b"", 0, None),
            (b"Z123", b'Z', None),
            (b"O\0\0\0", b'O', None),
            (b"O\0\0\0\x09", b'O', Some(9)),
            (b"U\0\0\0\x01\0\0\0\x02", b'U', Some(2)),
        ];
        for (block, letter, urn) in cases {
            let (verdict, body) = body_of(block, Defaults::OfFirm, ALL);
            assert_eq!(verdict, Verdict::Malformed);
            let MessageBody::Unparsed(unparsed) = body else { panic!("{body:?}") };
            assert_eq!(unparsed.letter, letter, "{block:?}");
            assert_eq!((unparsed.has_urn == 1).then_some(unparsed.urn.0), urn, "{block:?}");
        }
    }
}
