//! The rows of one account in a row group of `orders.parquet`, and what they do to its orders.

use super::super::Parquet;
use crate::records::accounts::*;
use anyhow::{Context, bail};
use parquet::data_type::ByteArray;
use rialto::broker::{cancel_text, reject_text};
use rialto::config::date_days;
use rialto::exchange::act::Prevention;
use rialto::exchange::command::FLAG_POST_ONLY;
use rialto::exchange::event::{Barred, CanceledBy};
use rialto::exchange::genesis::Genesis;
use rialto::types::*;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// Whose rows are read.
#[derive(Clone, Debug)]
pub struct Owner {
    /// Account.
    pub account: AccountName,
    /// Name of its firm.
    pub firm: String,
    /// Users of the services' sessions.
    pub services: Vec<User>,
    /// Of today. An order's id has the slot of its session, which files of release 0.2.0 lack.
    pub genesis: Arc<Genesis>,
}

/// One event.
pub(super) struct Row {
    pub at: (Seq, Nanos),
    /// The same for all orders of a replace chain.
    pub chain: u64,
    step: Step,
}

enum Step {
    Entered(Order),
    Replaced(Order),
    Triggered,
    Executed(Fill),
    Busted(MatchNumber),
    Canceled { leaves: Quantity, reason: Reason, by: u8 },
}

/// Open orders by their chains.
pub(super) type Open = BTreeMap<u64, Order>;

impl Row {
    /// The match that it busts.
    pub fn busts(&self) -> Option<MatchNumber> {
        if let Step::Busted(number) = self.step { Some(number) } else { None }
    }

    /// Applies the event. `changed` gets each order that it makes or changes.
    pub fn apply(&self, open: &mut Open, mut changed: impl FnMut(&Order)) -> Option<Execution> {
        let mut execution = None;
        let mut order = match self.step {
            Step::Entered(new) => new,
            Step::Busted(_) => return None,
            _ => open.remove(&self.chain)?,
        };
        match self.step {
            Step::Entered(_) | Step::Busted(_) => {}
            Step::Triggered => order.trigger(self.at),
            Step::Replaced(new) => {
                let new = order.replace(new);
                changed(&order);
                order = new;
            }
            Step::Executed(fill) => execution = Some(order.execute(self.at, &fill)),
            Step::Canceled { leaves, reason, by } => {
                order.cancel(self.at, leaves, reason);
                order.canceled_by = by;
            }
        }
        changed(&order);
        if order.is_open() {
            open.insert(self.chain, order);
        }
        execution
    }
}

/// The file has reasons in words.
static CANCELS: LazyLock<BTreeMap<&str, u8>> =
    LazyLock::new(|| (0..=u8::MAX).rev().map(|letter| (cancel_text(letter), letter)).collect());
static REJECTS: LazyLock<BTreeMap<&str, u16>> =
    LazyLock::new(|| (0..=u16::MAX).map(|number| (reject_text(number), number)).collect());

const NUMBERS: [&str; 15] = [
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
];
const TEXTS: [&str; 19] = [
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
];

/// The rows of a group that belong to `owner`, in their order. Blocks.
pub(super) fn read(file: &Parquet, group: usize, owner: &Owner) -> anyhow::Result<Vec<Row>> {
    let own = file.find(group, "account", &owner.account.text())?;
    let numbers = NUMBERS.iter().map(|column| file.numbers(group, column, &own));
    let numbers = numbers.collect::<anyhow::Result<Vec<_>>>()?;
    let texts = TEXTS.iter().map(|column| file.texts(group, column, &own));
    let texts = texts.collect::<anyhow::Result<Vec<_>>>()?;
    let fees = file.numbers(group, "fee", &own)?;
    let rows = (0..own.len()).filter_map(|index| {
        let number = |column: usize| numbers[column][index].and_then(|n| u64::try_from(n).ok());
        let text = |column: usize| texts[column][index].as_ref().map_or("", text_of);
        row(std::array::from_fn(number), std::array::from_fn(text), fees[index].unwrap_or(0), owner)
            .transpose()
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

/// From the values of [`NUMBERS`] and [`TEXTS`]. `None` = another firm has only written the account's name.
fn row(
    numbers: [Option<u64>; NUMBERS.len()],
    texts: [&str; TEXTS.len()],
    fee: i64,
    owner: &Owner,
) -> anyhow::Result<Option<Row>> {
    let [seq, time, chain, urn, price, shares, leaves, number, minimum, post_only, ..] = numbers;
    let [.., hidden, peak, stop, expires, earlier] = numbers;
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
    ] = texts;
    let small = |number: Option<u64>| u32::try_from(number.unwrap_or(0));
    let letter = |text: &str| text.bytes().next().unwrap_or(0);
    let rejection = |text| REJECTS.get(text).copied().unwrap_or(u16::MAX);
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
        let terms = Terms {
            symbol: Symbol::new(symbol).unwrap_or_default(),
            side: Side::from_letter(letter(side).to_ascii_uppercase()),
            price,
            shares,
            lives: (event != "rejected").then(|| Lives::new(letter(tif), letter(cross), minimum)),
            kind: Kind {
                peak: Quantity(small(peak)?),
                stop: Price(small(stop)?),
                hidden: hidden.is_some(),
            },
            short: short_mark(short),
        };
        let mut order = Order::new(at, key, terms);
        (order.expires, order.earlier) = (expires.map(Nanos), earlier.map(OrderRef));
        order.last_date = date_days(last_date).and_then(|days| days.try_into().ok());
        // A service sends a digest there, which means nothing to the client.
        order.cl_ord_id = ClOrdId::new(short_id).filter(|_| !is_service).unwrap_or(ClOrdId::BLANK);
        order.client_id = LongText::new(long_id).unwrap_or_default();
        order.capacity = letter(capacity);
        let prevention = Prevention::ALL.iter().find(|known| known.text() == self_match);
        order.flags =
            prevention.map_or(0, |known| known.flags()) | post_only.map_or(0, |_| FLAG_POST_ONLY);
        order.barred = byte_of(cause, |byte| Barred::from_byte(byte).map(Barred::text));
        anyhow::Ok(order)
    };
    let step = match event {
        "accepted" => Step::Entered(order()?),
        "replaced" => Step::Replaced(order()?),
        "rejected" if !is_service && firm != owner.firm => return Ok(None),
        "rejected" => {
            let mut order = order()?;
            order.reject(rejection(reason));
            Step::Entered(order)
        }
        "triggered" => Step::Triggered,
        "executed" => {
            let (match_number, liquidity) = (MatchNumber(number.unwrap_or(0)), letter(liquidity));
            Step::Executed(Fill { match_number, price, shares, leaves, liquidity, fee })
        }
        "busted" => Step::Busted(MatchNumber(number.unwrap_or(0))),
        "canceled" => {
            let by = byte_of(by, canceled_by_text);
            let reason = match refused.is_empty() || by >= CanceledBy::Carry as u8 {
                true => Reason::Canceled(CANCELS.get(reason).copied().unwrap_or(0)),
                false => Reason::ReplaceRefused(rejection(refused)),
            };
            Step::Canceled { leaves, reason, by }
        }
        _ => bail!("the event {event:?} is not known to this release"),
    };
    Ok(Some(Row { at, chain: chain.unwrap_or(0), step }))
}
