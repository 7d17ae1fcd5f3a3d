//! The wire as an outsider reads it: MoldUDP64 packets, OUCH reports and ITCH messages written from
//! the spec pages, field by field at their offsets.
//!
//! Consumes datagrams and events of the log; produces blocks and the bytes that must stand in them.
//! Shares no code with `wire`, egress or publisher: what these do wrong must show here.

use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};

/// Bytes of a packet's head.
const HEAD: usize = 20;

/// Letters of tag 29, in the order of their values in an order's flags.
pub const PREVENTIONS: &[u8] = b"NWOBD";

/// A packet's head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Head {
    /// Name of the stream, or a token.
    pub session: [u8; 10],
    /// Number of the first block, or of the next one.
    pub sequence: u64,
    /// Blocks; 0 heartbeat, 0xFFFF end.
    pub count: u16,
}

/// Head and blocks; `None` when the datagram is no packet. A request has a count and no blocks.
pub fn packet(datagram: &[u8]) -> Option<(Head, Vec<&[u8]>)> {
    if datagram.len() < HEAD || datagram.len() > 1_400 {
        return None;
    }
    let head = Head {
        session: datagram[..10].try_into().ok()?,
        sequence: u64::from_be_bytes(datagram[10..18].try_into().ok()?),
        count: u16::from_be_bytes(datagram[18..20].try_into().ok()?),
    };
    let mut blocks = Vec::new();
    let mut rest = &datagram[HEAD..];
    while !rest.is_empty() {
        let len = u16::from_be_bytes(rest.get(..2)?.try_into().ok()?) as usize;
        blocks.push(rest.get(2..2 + len)?);
        rest = &rest[2 + len..];
    }
    let whole = blocks.is_empty() || blocks.len() == head.count as usize && head.count != 0xFFFF;
    whole.then_some((head, blocks))
}

/// Writes fields one behind the other.
#[derive(Default)]
pub struct Bytes(pub Vec<u8>);

impl Bytes {
    fn letter(letter: u8) -> Bytes {
        Bytes(vec![letter])
    }
    fn u8(mut self, value: u8) -> Bytes {
        self.0.push(value);
        self
    }
    fn u16(mut self, value: u16) -> Bytes {
        self.0.extend(value.to_be_bytes());
        self
    }
    fn u32(mut self, value: u32) -> Bytes {
        self.0.extend(value.to_be_bytes());
        self
    }
    fn u48(mut self, value: u64) -> Bytes {
        self.0.extend(&value.to_be_bytes()[2..]);
        self
    }
    fn u64(mut self, value: u64) -> Bytes {
        self.0.extend(value.to_be_bytes());
        self
    }
    fn text<const N: usize>(mut self, value: Alpha<N>) -> Bytes {
        self.0.extend(value.0);
        self
    }
}

/// The report that an event is to its session (ouch.md); `None` when it is none. `since` = ns since
/// midnight.
pub fn report(event: &Event, since: u64) -> Option<Vec<u8>> {
    let start = |letter| Bytes::letter(letter).u64(since);
    let bytes = match &event.body {
        EventBody::SessionMark(m) => start(b'S').u8(m.code),
        EventBody::Accepted(m) => {
            let mut tags = Bytes::default();
            if m.flags & 1 != 0 {
                tags = tags.u8(5).u8(2).text(m.account_name);
            }
            // The two highest bits say which condition stands in the place of the minimum.
            let (echo, value) = (m.flags >> 6, m.min_quantity.0);
            if m.flags & 2 != 0 && echo == 0 {
                tags = tags.u8(5).u8(3).u32(m.min_quantity.0);
            }
            if m.flags & 4 != 0 {
                tags = tags.u8(2).u8(12).u8(b'P');
            }
            if let Some(at) = usize::from(m.flags >> 3 & 7).checked_sub(1) {
                tags = tags.u8(2).u8(29).u8(PREVENTIONS[at]);
            }
            // The head has the group, or else a second condition.
            let has_group = m.marks & 64 != 0;
            let group = if has_group { event.head.echo } else { m.group };
            if group != [0; 2] {
                tags = tags.u8(3).u8(30).text(Alpha(group));
            }
            tags = match echo {
                1 => tags.u8(5).u8(5).u32(value),
                2 => tags.u8(9).u8(202).u64(value.into()),
                _ => tags,
            };
            let second =
                u32::from(u16::from_le_bytes(event.head.echo)) + u32::from(m.marks / 128) * 65_536;
            let second = if has_group { 0 } else { second };
            tags = match (if echo == 3 { value } else { second }, m.tif) {
                (0, _) => tags,
                (seconds, b'6') => tags.u8(5).u8(15).u32(seconds),
                (days, _) => {
                    let (year, month, day) = gregorian::date_of(days.into());
                    tags.u8(5).u8(203).u32((year * 10_000 + month * 100 + day) as u32)
                }
            };
            let mut out = start(b'A')
                .u32(m.urn.0)
                .u8([m.side as u8, b'T', b'E'][usize::from(m.marks % 64)])
                .u32(m.quantity.0)
                .text(m.symbol)
                .u64(m.price.0 as u64)
                .u8(m.tif)
                .u8(m.display)
                .u64(m.order_ref.0)
                .u8(m.capacity)
                .u8(m.iso)
                .u8(m.cross)
                .u8(b'L')
                .text(m.cl_ord_id)
                .u16(tags.0.len() as u16);
            out.0.extend(tags.0);
            out
        }
        EventBody::Replaced(m) => start(b'U')
            .u32(m.old_urn.0)
            .u32(m.urn.0)
            .u8([m.side as u8, b'T', b'E'][usize::from(m.mark)])
            .u32(m.quantity.0)
            .text(m.symbol)
            .u64(m.price.0 as u64)
            .u8(m.tif)
            .u8(m.display)
            .u64(m.order_ref.0)
            .u8(m.capacity)
            .u8(m.iso)
            .u8(m.cross)
            .u8(b'L')
            .text(m.cl_ord_id)
            .u16(0),
        EventBody::Canceled(m) => {
            let out = start(b'C').u32(m.urn.0).u32(m.decrement.0).u8(m.reason);
            match m.refused {
                0 => out,
                _ if m.reason == b'S' => out,
                reason => out.u16(4).u8(3).u8(200).u16(reason),
            }
        }
        EventBody::Executed(m) => start(b'E')
            .u32(m.urn.0)
            .u32(m.quantity.0)
            .u64(m.price.0 as u64)
            .u8(m.liquidity)
            .u64(m.match_number.0)
            .u16(0),
        EventBody::Rejected(m) => start(b'J').u32(m.urn.0).u16(m.reason).text(m.cl_ord_id),
        EventBody::QueryResponse(m) => start(b'Q').u32(m.next_urn),
        EventBody::Balance(m) => start(b'F')
            .u16(m.refused)
            .text(m.account)
            .text(m.symbol)
            .u64(m.cash.0)
            .u64(m.cash_held.0)
            .u64(m.shares)
            .u64(m.shares_held),
        EventBody::SymbolInfo(m) => {
            let prices = [
                m.price,
                m.tick,
                m.tick_from,
                m.tick_to,
                m.price_min,
                m.price_max,
                m.trade_min,
                m.trade_max,
            ];
            let out = start(b'Y').u16(m.refused).text(m.symbol).u32(m.lot);
            prices.into_iter().fold(out, |out, price| out.u64(price.0.into()))
        }
        EventBody::CancelRefused(m) => start(b'I').u32(m.urn.0),
        EventBody::NotApplied(m) => start(b'N').u64(m.from).u32(m.count),
        EventBody::MassCanceled(m) => {
            let out = start(b'X').u32(m.urn.0).text(m.firm).text(m.symbol);
            if m.side == 0 { out.u16(0) } else { out.u16(3).u8(2).u8(27).u8(m.side) }
        }
        EventBody::EntrySwitched(m) => {
            start(if m.enable == 0 { b'G' } else { b'K' }).u32(m.urn.0).text(m.firm).u16(0)
        }
        EventBody::Restated(m) => {
            let out = start(b'R').u32(m.urn.0).u8(m.reason).u16(16);
            out.u8(9).u8(1).u64(m.shown_ref.0).u8(5).u8(22).u32(m.quantity.0)
        }
        EventBody::Broken(m) => {
            start(b'B').u32(m.urn.0).u64(m.match_number.0).u8(b'S').text(ClOrdId::BLANK)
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
        | EventBody::Conditioned(_)
        | EventBody::Withdrawn(_)
        | EventBody::Traded(_)
        | EventBody::Crossed(_)
        | EventBody::Imbalance(_)
        | EventBody::Collars(_)
        | EventBody::BreakerLevels(_)
        | EventBody::BreakerReached(_)
        | EventBody::Lacking(_)
        | EventBody::Swept(_) => return None,
    };
    Some(bytes.0)
}

/// What an event says on the feed (itch.md); `None` when it says nothing. `since` as above.
pub fn message(event: &Event, since: u64) -> Option<Vec<u8>> {
    let tracking = (event.head.command.0 & 0xFFFF) as u16;
    let start = |letter, locate: Locate| {
        Bytes::letter(letter).u16(locate.0).u16(tracking).u48(since & 0xFFFF_FFFF_FFFF)
    };
    let executed = |locate,
                    order: OrderRef,
                    shares: Quantity,
                    number: MatchNumber,
                    (liquidity, price): (u8, Price)| {
        let body = |letter| start(letter, locate).u64(order.0).u32(shares.0).u64(number.0);
        match liquidity {
            b'A' => Some(body(b'E')),
            b'O' | b'K' | b'C' => Some(body(b'C').u8(b'N').u32(price.0)),
            _ => None,
        }
    };
    let bytes = match &event.body {
        EventBody::System(m) => start(b'S', Locate(0)).u8(m.code),
        EventBody::Directory(m) => {
            let mut out = start(b'R', m.locate).text(m.symbol).u8(b' ').u8(b'N').u32(m.lot);
            out.0.extend(b"YCZ PNN N");
            out.u32(0).u8(b'N')
        }
        EventBody::TradingAction(m) => {
            start(b'H', m.locate).text(m.symbol).u8(m.state).u8(b' ').text(m.reason)
        }
        EventBody::Accepted(m) if m.on_book == 1 => start(b'A', m.locate)
            .u64(m.order_ref.0)
            .u8(m.side as u8)
            .u32(m.quantity.0)
            .text(m.symbol)
            .u32(m.price.0),
        EventBody::Rested(m) => start(b'A', m.locate)
            .u64(m.order_ref.0)
            .u8(m.side as u8)
            .u32(m.quantity.0)
            .text(m.symbol)
            .u32(m.price.0),
        // Whether the order is plain on the feed is not in these events. `public` knows it.
        EventBody::Executed(_) | EventBody::Replaced(_) if event.head.feed == 0 => return None,
        EventBody::Executed(m) => {
            executed(m.locate, m.order_ref, m.quantity, m.match_number, (m.liquidity, m.price))?
        }
        EventBody::Traded(m) if m.liquidity == b'J' => start(b'P', m.locate)
            .u64(m.order_ref.0)
            .u8(m.side as u8)
            .u32(m.quantity.0)
            .text(m.symbol)
            .u32(m.price.0)
            .u64(m.match_number.0),
        EventBody::Traded(m) => {
            executed(m.locate, m.order_ref, m.quantity, m.match_number, (m.liquidity, m.price))?
        }
        EventBody::Withdrawn(m) if m.leaves.0 > 0 => {
            start(b'X', m.locate).u64(m.order_ref.0).u32(m.decrement.0)
        }
        EventBody::Withdrawn(m) => start(b'D', m.locate).u64(m.order_ref.0),
        EventBody::Crossed(m) => start(b'Q', m.locate)
            .u64(m.volume)
            .text(m.symbol)
            .u32(m.price.0)
            .u64(m.match_number.0)
            .u8(m.cross),
        EventBody::Imbalance(m) => {
            let out = start(b'I', m.locate).u64(m.paired).u64(m.surplus).u8(m.direction);
            let out = out.text(m.symbol).u32(m.price.0).u32(m.price.0).u32(m.price.0);
            out.u8(m.cross).u8(if m.price.0 == 0 { b' ' } else { b'L' })
        }
        EventBody::Collars(m) => start(b'J', m.locate)
            .text(m.symbol)
            .u32(m.reference.0)
            .u32(m.upper.0)
            .u32(m.lower.0)
            .u32(m.extension.into()),
        EventBody::BreakerLevels(m) => {
            start(b'V', Locate(0)).u64(m.first).u64(m.second).u64(m.third)
        }
        EventBody::BreakerReached(m) if event.head.feed != 0 => {
            start(b'W', Locate(0)).u8(b'0' + m.level)
        }
        EventBody::Enacted(m) if event.head.feed != 0 => match m.deed.open()? {
            Deed::ShortTest { symbol, test, locate } => {
                start(b'Y', locate).text(symbol).u8(b'0' + test as u8)
            }
            Deed::PriceOfRecord { symbol, price, locate, is_standard } => {
                let cross = if is_standard { b'A' } else { b'P' };
                start(b'Q', locate).u64(0).text(symbol).u32(price.0).u64(0).u8(cross)
            }
            Deed::NextAuction { symbol, seconds, locate, .. } => {
                let qualifier = if seconds == 0 { b'C' } else { b'A' };
                start(b'K', locate).text(symbol).u32(seconds).u8(qualifier).u32(0)
            }
            _ => return None,
        },
        EventBody::Broken(m) if m.side == Side::Buy => start(b'B', m.locate).u64(m.match_number.0),
        EventBody::Canceled(m) if m.was_resting == 1 && m.leaves.0 > 0 => {
            start(b'X', m.locate).u64(m.order_ref.0).u32(m.decrement.0)
        }
        EventBody::Canceled(m) if m.was_resting == 1 => start(b'D', m.locate).u64(m.order_ref.0),
        EventBody::Replaced(m) if m.on_book == 1 => start(b'U', m.locate)
            .u64(m.old_ref.0)
            .u64(m.order_ref.0)
            .u32(m.quantity.0)
            .u32(m.price.0),
        EventBody::Replaced(m) => start(b'D', m.locate).u64(m.old_ref.0),
        _ => return None,
    };
    Some(bytes.0)
}
