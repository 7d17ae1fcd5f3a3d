//! The rows of one account in a row group of `orders.parquet`, and what they do to its orders.

use super::super::Parquet;
use super::index::{Holder, Writer};
use super::owner::{Called, Owner};
use crate::live::records::accounts::*;
use anyhow::{Context, bail};
use parquet::data_type::ByteArray;
use rialto_base::types::text::date_days;
use rialto_base::types::*;
use rialto_client::broker::{cancel_text, reject_text};
use rialto_exchange::act::Prevention;
use rialto_exchange::command::FLAG_POST_ONLY;
use rialto_exchange::event::Barred;
use rialto_replay::tracker::{Conditions, Fill, Step, canceled_by_text, short_mark};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// One event.
pub(super) struct Row {
    at: (Seq, Nanos),
    /// The same for all orders of a replace chain.
    chain: u64,
    /// `Err` = it busts this match.
    step: Result<Step, MatchNumber>,
}

/// Open orders by their chains.
pub(super) type Open = BTreeMap<u64, Order>;

impl Row {
    /// Applies the event, and gives `index` its execution or bust, and the order that it ends.
    pub fn apply(
        &self,
        open: &mut Open,
        holder: Holder,
        index: &mut Writer<Vec<u8>>,
    ) -> anyhow::Result<()> {
        let step = match &self.step {
            Ok(step) => step,
            Err(number) => {
                index.bust(holder, *number);
                return Ok(());
            }
        };
        let order =
            if let Step::Entered(new) = step { Some(*new) } else { open.remove(&self.chain) };
        let Some(mut order) = order else { return Ok(()) };
        if let Some(new) = order.apply(self.at, step) {
            index.order(holder, &std::mem::replace(&mut order, new))?;
        }
        if let Step::Executed(fill) = step {
            index.execution(holder, &Execution::new(&order, fill))?;
        }
        if !order.is_open() {
            return index.order(holder, &order);
        }
        open.insert(self.chain, order);
        Ok(())
    }
}

/// Files before release 0.4.0 have reasons only in words. Those that have changed since stand here as they were.
static CANCELS: LazyLock<BTreeMap<&str, u8>> = LazyLock::new(|| {
    let old = ("by the exchange (session ended, or replace above the rate)", b'Z');
    (0..=u8::MAX).rev().map(|letter| (cancel_text(letter), letter)).chain([old]).collect()
});
static REJECTS: LazyLock<BTreeMap<&str, u16>> =
    LazyLock::new(|| (0..=u16::MAX).map(|number| (reject_text(number), number)).collect());
const OLD_CAUSE: (&str, Barred) =
    ("the symbol's auction is making its matches", Barred::Uncrossing);

const NUMBERS: [&str; 20] = [
    "seq",
    "time",
    "order_id",
    "urn",
    "price",
    "shares",
    "open_shares",
    "match_number",
    "min_shares",
    "post_only",
    "hidden",
    "peak",
    "stop_price",
    "expires",
    "earlier_reference",
    "reference",
    "executed_before",
    "cause_code",
    "busted_before",
    "amount_before",
];
const TEXTS: [&str; 25] = [
    "event",
    "firm",
    "session",
    "client_order_id",
    "symbol",
    "side",
    "time_in_force",
    "capacity",
    "liquidity",
    "reason",
    "sent_client_order_id",
    "api_order_id",
    "replace_refused",
    "self_match",
    "cause",
    "canceled_by",
    "cross_type",
    "last_date",
    "short",
    "day",
    "first_order_id",
    "earlier_order_id",
    "reason_code",
    "replace_refused_code",
    "self_match_group",
];

/// The rows of a group that belong to `owner`, in their order. Blocks.
pub(super) fn read(
    file: &Parquet,
    group: usize,
    (owner, called): (&Owner, Called),
) -> anyhow::Result<Vec<Row>> {
    let (name, firm) = (called.account, called.firm.text());
    let mut own = file.find(group, "account", &name.text())?;
    // It may have got its number on a day that is not known.
    if own.is_empty() && name.text() != owner.account.text() {
        own = file.find(group, "account", &owner.account.text())?;
    }
    let numbers = NUMBERS.iter().map(|column| file.numbers(group, column, &own));
    let numbers = numbers.collect::<anyhow::Result<Vec<_>>>()?;
    let texts = TEXTS.iter().map(|column| file.texts(group, column, &own));
    let texts = texts.collect::<anyhow::Result<Vec<_>>>()?;
    let fees = file.numbers(group, "fee", &own)?;
    let rows = (0..own.len()).filter_map(|index| {
        let number = |column: usize| numbers[column][index].and_then(|n| u64::try_from(n).ok());
        let text = |column: usize| texts[column][index].as_ref().map_or("", text_of);
        let fee = fees[index].unwrap_or(0);
        row(std::array::from_fn(number), std::array::from_fn(text), fee, (owner, &firm)).transpose()
    });
    rows.collect()
}

fn text_of(bytes: &ByteArray) -> &str {
    bytes.as_utf8().unwrap_or_default()
}

/// The byte that has this text, or 0. Bytes count from 1, without gaps.
fn byte_of(text: &str, text_of: impl Fn(u8) -> Option<&'static str>) -> u8 {
    let mut known = (1..=u8::MAX).map_while(|byte| Some((byte, text_of(byte)?)));
    known.find(|(_, known)| *known == text).map_or(0, |(byte, _)| byte)
}

/// From the values of [`NUMBERS`] and [`TEXTS`]. `None` = the row is of another firm: that one has only written the
/// account's name, or it had the account or its number on that day.
fn row(
    numbers: [Option<u64>; NUMBERS.len()],
    texts: [&str; TEXTS.len()],
    fee: i64,
    (owner, own_firm): (&Owner, &str),
) -> anyhow::Result<Option<Row>> {
    let [seq, time, chain, urn, price, shares, leaves, number, minimum, post_only, ..] = numbers;
    let [.., hidden, peak, stop, expires, earlier, reference, before, cause_code, busted, amount] =
        numbers;
    let [
        event,
        firm,
        user,
        short_id,
        symbol,
        side,
        tif,
        capacity,
        liquidity,
        reason,
        long_id,
        id,
        refused,
        self_match,
        cause,
        by,
        cross,
        last_date,
        short,
        day,
        first,
        continues,
        reason_code,
        refused_code,
        group,
    ] = texts;
    if firm != own_firm {
        return Ok(None);
    }
    let small = |number: Option<u64>| u32::try_from(number.unwrap_or(0));
    let letter = |text: &str| text.bytes().next().unwrap_or(0);
    let rejection = |code: &str, words| match code.strip_prefix("0x") {
        Some(digits) => u16::from_str_radix(digits, 16).unwrap_or(u16::MAX),
        None => REJECTS.get(words).copied().unwrap_or(u16::MAX),
    };
    let at = (Seq(seq.context("a row has no seq")?), Nanos(time.context("a row has no time")?));
    let price = if price.is_some() { Price(small(price)?) } else { Price::MARKET };
    let (shares, leaves) = (Quantity(small(shares)?), Quantity(small(leaves)?));
    let user = User::new(user).unwrap_or_default();
    let is_service = owner.services.contains(&user);
    let order = || {
        let key = match id.parse::<OrderId>() {
            Ok(id) => id.key,
            Err(NoOrderId) => {
                let slot = owner.genesis.sessions.iter().position(|spec| spec.user == user);
                let slot = slot.and_then(|slot| u16::try_from(slot).ok()).unwrap_or(u16::MAX);
                OrderKey { session: SessionSlot(slot), urn: Urn(small(urn)?) }
            }
        };
        let minimum = Quantity(small(minimum)?);
        let conditions = Conditions {
            expires: expires.map(Nanos),
            last_date: date_days(last_date).and_then(|days| days.try_into().ok()),
            ..Conditions::default()
        };
        let terms = Terms {
            symbol: Symbol::new(symbol).unwrap_or_default(),
            side: Side::from_letter(letter(side).to_ascii_uppercase()),
            price,
            shares,
            lifetime: (event != "rejected")
                .then(|| conditions.lifetime((letter(tif), letter(cross)), minimum, at.1)),
            kind: Kind {
                peak: Quantity(small(peak)?),
                stop: Price(small(stop)?),
                hidden: hidden.is_some(),
            },
            short: short_mark(short),
        };
        let mut order = Order::new(at, OrderId { day: DayCode::of_name(day), key }, terms);
        order.first = first.parse().ok().or(order.first.filter(|_| earlier.is_none()));
        (order.continues, order.executed_before) =
            (continues.parse().ok(), Quantity(small(before)?));
        order.busted_before = Quantity(small(busted)?);
        if before.is_some() {
            order.notional_before = amount.map(Notional);
        }
        (order.reference, order.chain) =
            (OrderRef(reference.unwrap_or(0)), OrderRef(chain.unwrap_or(0)));
        (order.expires, order.earlier) = (conditions.expires, earlier.map(OrderRef));
        order.last_date = conditions.last_date;
        // A service sends a digest there, which means nothing to the client.
        order.cl_ord_id = ClOrdId::new(short_id).filter(|_| !is_service).unwrap_or(ClOrdId::BLANK);
        order.client_id = LongText::new(long_id).unwrap_or_default();
        order.capacity = letter(capacity);
        let prevention = Prevention::ALL.iter().find(|known| known.text() == self_match);
        order.flags =
            prevention.map_or(0, |known| known.flags()) | post_only.map_or(0, |_| FLAG_POST_ONLY);
        order.group = SelfMatchGroup::named(group);
        order.barred = match cause_code {
            Some(code) => code.try_into()?,
            None if cause == OLD_CAUSE.0 => OLD_CAUSE.1 as u8,
            None => byte_of(cause, |byte| Barred::from_byte(byte).map(Barred::text)),
        };
        anyhow::Ok(order)
    };
    let step = match event {
        "accepted" => Step::Entered(order()?),
        "replaced" => Step::Replaced(order()?),
        "rejected" => {
            let mut order = order()?;
            order.reject(rejection(reason_code, reason));
            Step::Entered(order)
        }
        "triggered" => Step::Triggered,
        "executed" => {
            let (match_number, liquidity) = (MatchNumber(number.unwrap_or(0)), letter(liquidity));
            Step::Executed(Fill { match_number, price, shares, leaves, liquidity, fee })
        }
        "busted" => {
            return Ok(Some(Row { at, chain: 0, step: Err(MatchNumber(number.unwrap_or(0))) }));
        }
        "canceled" => Step::Canceled {
            leaves,
            reason: reason_code
                .bytes()
                .next()
                .or_else(|| CANCELS.get(reason).copied())
                .unwrap_or(0),
            by: byte_of(by, canceled_by_text),
            refused: if refused.is_empty() { 0 } else { rejection(refused_code, refused) },
        },
        _ => bail!("the event {event:?} is not known to this release"),
    };
    Ok(Some(Row { at, chain: chain.unwrap_or(0), step: Ok(step) }))
}
