//! Events of the session and of the feed as C's one structure.

use crate::*;
use ::rialto_client::broker::{Gone, OwnOrder, SettledBy};
use ::rialto_client::subscriber::{MirrorSymbol, Top};
use ::rialto_client::wire::ouch::{Balance, Instructions, SymbolInfo};
use ::rialto_client::{ClientEvent, Event, FeedEvent, FeedMessage, FeedUpdate, Lifetime, Update};

pub(crate) fn event(event: &ClientEvent) -> rialto_event {
    let bare = |kind, code: u8| rialto_event { kind, code: code as c_char, ..Default::default() };
    match event {
        ClientEvent::Session(Event::Report(update)) => report(update),
        ClientEvent::Session(Event::Ready) => bare(RIALTO_READY, 0),
        ClientEvent::Session(Event::Settled(it)) => {
            let kind =
                if it.by == SettledBy::Unknown { RIALTO_IN_DOUBT } else { RIALTO_NOT_APPLIED };
            rialto_event {
                number: it.sequence,
                urn: it.urn.0,
                letter: it.kind as c_char,
                ..bare(kind, 0)
            }
        }
        ClientEvent::Session(Event::LoginRefused(why)) => bare(RIALTO_LOGIN_REFUSED, *why as u8),
        ClientEvent::Session(Event::Disconnected(Gone::Displaced)) => bare(RIALTO_DISPLACED, 0),
        ClientEvent::Session(Event::Disconnected(_)) => bare(RIALTO_DISCONNECTED, 0),
        ClientEvent::Session(Event::EndOfDay) => bare(RIALTO_END_OF_DAY, 0),
        ClientEvent::Session(Event::NewSession { is_complete }) => {
            bare(RIALTO_NEW_SESSION, if *is_complete { 0 } else { b'?' })
        }
        ClientEvent::Session(Event::ReportsMissing) => bare(RIALTO_REPORTS_MISSING, 0),
        ClientEvent::Session(Event::ReportsComplete) => bare(RIALTO_REPORTS_COMPLETE, 0),
        ClientEvent::Feed(FeedEvent::Message(update)) => message(update),
        ClientEvent::Feed(FeedEvent::NewSession) => bare(RIALTO_FEED_NEW_SESSION, 0),
        ClientEvent::Feed(FeedEvent::Damaged) => bare(RIALTO_FEED_DAMAGED, 0),
        ClientEvent::Feed(FeedEvent::EndOfDay) => bare(RIALTO_FEED_END_OF_DAY, 0),
        ClientEvent::Feed(FeedEvent::Current) => bare(RIALTO_FEED_CURRENT, 0),
        ClientEvent::Feed(FeedEvent::Stale) => bare(RIALTO_FEED_STALE, 0),
        _ => bare(0, 0),
    }
}

/// The text without its blanks, and with NUL behind it. `M` is above `N`.
fn c_text<const N: usize, const M: usize>(text: Alpha<N>) -> [c_char; M] {
    let bytes = text.0.trim_ascii_end();
    std::array::from_fn(|at| bytes.get(at).map_or(0, |&byte| byte as c_char))
}

pub(crate) fn open_order(order: &OwnOrder, asked: Instructions) -> rialto_open_order {
    let (lifetime, until) = match Lifetime::of_open(&asked) {
        Lifetime::Seconds(seconds) => (RIALTO_SECONDS, seconds),
        Lifetime::TillCanceled => (RIALTO_TILL_CANCELED, 0),
        Lifetime::Date(days) => (RIALTO_TILL_CANCELED, gregorian::number_of(days.into()) as u32),
        Lifetime::OnOpen => (RIALTO_ON_OPEN, 0),
        Lifetime::OnClose => (RIALTO_ON_CLOSE, 0),
        _ => (RIALTO_DAY, 0),
    };
    let flag = |is_set: bool, flag: u32| if is_set { flag } else { 0 };
    rialto_open_order {
        urn: order.urn.0,
        price: order.price.0,
        open: order.open.0,
        side: order.side.letter() as c_char,
        symbol: c_text(order.symbol),
        id: c_text(order.cl_ord_id),
        account: c_text(order.account.unwrap_or(AccountName::BLANK)),
        lifetime,
        until,
        peak: asked.peak.map_or(0, |peak| peak.0),
        stop: asked.stop.map_or(0, |stop| stop.0),
        flags: flag(asked.hidden, RIALTO_HIDDEN) | flag(asked.post_only, RIALTO_POST_ONLY),
    }
}

pub(crate) fn symbol(it: MirrorSymbol) -> rialto_symbol {
    rialto_symbol { lot: it.round_lot, state: it.state as c_char, symbol: c_text(it.symbol) }
}

pub(crate) fn level(top: Top) -> rialto_level {
    rialto_level { shares: top.quantity, price: top.price.0, orders: top.orders }
}

pub(crate) fn balance(size: usize, m: &Balance) -> rialto_balance {
    rialto_balance {
        size,
        cash: m.cash.0,
        cash_held: m.cash_held.0,
        shares: m.shares,
        shares_held: m.shares_held,
        account: c_text(m.account),
    }
}

pub(crate) fn symbol_info(size: usize, m: &SymbolInfo) -> rialto_symbol_info {
    rialto_symbol_info {
        size,
        lot: m.lot,
        price: m.price.0,
        tick: m.tick.0,
        tick_from: m.tick_from.0,
        tick_to: m.tick_to.0,
        price_min: m.price_min.0,
        price_max: m.price_max.0,
        trade_min: m.trade_min.0,
        trade_max: m.trade_max.0,
        reserved: 0,
    }
}

fn report(update: &Update) -> rialto_event {
    let it = update.summary();
    rialto_event {
        kind: RIALTO_REPORT,
        number: update.number,
        timestamp: it.timestamp,
        order_ref: it.order_ref.0,
        match_number: it.match_number.0,
        quantity: it.quantity.0.into(),
        urn: it.urn.0,
        old_urn: it.old_urn.0,
        price: it.price.0,
        open: update.order.map_or(0, |order| order.open.0),
        reason: it.reject_reason.into(),
        letter: it.letter as c_char,
        side: it.side.map_or(0, Side::letter) as c_char,
        code: it.code as c_char,
        symbol: c_text(it.symbol),
        id: c_text(it.id),
        ..Default::default()
    }
}

fn message(update: &FeedUpdate) -> rialto_event {
    let (timestamp, symbol) = (update.message.prefix().timestamp, c_text(update.symbol));
    let mut it = rialto_event {
        kind: RIALTO_FEED_MESSAGE,
        number: update.number,
        timestamp,
        symbol,
        ..Default::default()
    };
    it.length = update.message.encode(&mut it.message.bytes) as u8;
    it.letter = it.message.bytes[0] as c_char;
    match update.message {
        FeedMessage::System(m) => it.code = m.code as c_char,
        FeedMessage::TradingAction(m) => it.code = m.state as c_char,
        FeedMessage::Add(m) => {
            (it.order_ref, it.quantity, it.price, it.side) =
                (m.order_ref.0, m.quantity.0.into(), m.price.0, m.side.letter() as c_char)
        }
        FeedMessage::Executed(m) => {
            (it.order_ref, it.quantity, it.match_number) =
                (m.order_ref.0, m.quantity.0.into(), m.match_number.0)
        }
        FeedMessage::ExecutedAt(m) => {
            (it.order_ref, it.quantity, it.price, it.match_number) =
                (m.order_ref.0, m.quantity.0.into(), m.price.0, m.match_number.0)
        }
        FeedMessage::Canceled(m) => {
            (it.order_ref, it.quantity) = (m.order_ref.0, m.quantity.0.into())
        }
        FeedMessage::Deleted(m) => it.order_ref = m.order_ref.0,
        FeedMessage::Replaced(m) => {
            (it.order_ref, it.quantity, it.price, it.old_order_ref) =
                (m.order_ref.0, m.quantity.0.into(), m.price.0, m.old_ref.0)
        }
        FeedMessage::BrokenTrade(m) => it.match_number = m.match_number.0,
        _ => {}
    }
    if let Some(trade) = update.trade {
        (it.quantity, it.price, it.match_number) =
            (trade.shares, trade.price.0, trade.match_number.0);
    }
    it
}
