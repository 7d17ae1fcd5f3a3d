//! The orders of a past day with all that happened to them, as Parquet: one row for each event. Private data.
//!
//! Beside it stands what the day's purchases have cost (`history::costs`).

use super::columns::{Cell, Table};
use super::slots::Slots;
use crate::events::Origins;
use crate::history::costs::CostsOfDay;
use crate::records::accounts::{
    Conditions, DayCode, OrderId, OrderKey, canceled_by_text, minimum_of,
};
use parquet::data_type::ByteArray;
use rialto::broker::{cancel_text, reject_text};
use rialto::config::date_text;
use rialto::exchange::act::Prevention;
use rialto::exchange::command::FLAG_POST_ONLY;
use rialto::exchange::event::{Barred, Event, EventBody};
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::types::*;
use std::path::{Path, PathBuf};

/// Name of the file.
pub const FILE: &str = crate::history::accounts::FILE;

const ORDERS: &str = "message orders {
    REQUIRED BYTE_ARRAY day (STRING);
    REQUIRED INT64 seq;
    REQUIRED INT64 time (TIMESTAMP(NANOS,true));
    OPTIONAL INT64 received (TIMESTAMP(NANOS,true));
    REQUIRED BYTE_ARRAY event (STRING);
    OPTIONAL INT64 order_id;
    OPTIONAL INT64 reference;
    OPTIONAL BYTE_ARRAY firm (STRING);
    OPTIONAL BYTE_ARRAY session (STRING);
    REQUIRED BYTE_ARRAY account (STRING);
    REQUIRED INT64 urn;
    OPTIONAL BYTE_ARRAY client_order_id (STRING);
    REQUIRED BYTE_ARRAY symbol (STRING);
    OPTIONAL BYTE_ARRAY side (STRING);
    OPTIONAL INT64 price (DECIMAL(18,4));
    REQUIRED INT64 shares;
    OPTIONAL INT64 open_shares;
    OPTIONAL BYTE_ARRAY time_in_force (STRING);
    OPTIONAL BYTE_ARRAY capacity (STRING);
    OPTIONAL BYTE_ARRAY liquidity (STRING);
    OPTIONAL INT64 match_number;
    OPTIONAL INT64 fee (DECIMAL(18,4));
    OPTIONAL BYTE_ARRAY reason (STRING);
    OPTIONAL BYTE_ARRAY sent_client_order_id (STRING);
    REQUIRED BYTE_ARRAY api_order_id (STRING);
    OPTIONAL BYTE_ARRAY api_key (STRING);
    OPTIONAL INT64 min_shares;
    OPTIONAL BYTE_ARRAY replace_refused (STRING);
    OPTIONAL INT64 post_only;
    OPTIONAL BYTE_ARRAY self_match (STRING);
    OPTIONAL BYTE_ARRAY cause (STRING);
    OPTIONAL BYTE_ARRAY canceled_by (STRING);
    OPTIONAL INT64 hidden;
    OPTIONAL BYTE_ARRAY cross_type (STRING);
    OPTIONAL INT64 peak;
    OPTIONAL INT64 stop_price (DECIMAL(18,4));
    OPTIONAL INT64 expires (TIMESTAMP(NANOS,true));
    OPTIONAL BYTE_ARRAY last_date (STRING);
    OPTIONAL INT64 earlier_reference;
    OPTIONAL BYTE_ARRAY short (STRING);
}";

/// The file.
pub struct Orders {
    table: Table,
    day: ByteArray,
    roster: Roster,
    /// The names of the roster as cells take them.
    symbols: Vec<ByteArray>,
    accounts: Vec<ByteArray>,
    /// Firm and user of each session.
    sessions: Vec<(ByteArray, ByteArray)>,
    /// First reference of each open order, as a replace gives it a new one, and its account.
    first: Slots<(OrderRef, AccountSlot)>,
    code: DayCode,
    origins: Origins,
    costs: CostsOfDay,
    dir: PathBuf,
}

/// What differs from event to event; the rest is null.
struct Row<'a> {
    event: &'static str,
    received: Nanos,
    reference: Option<OrderRef>,
    account: Cell,
    urn: Urn,
    client_order_id: Option<&'a ClOrdId>,
    symbol: Cell,
    side: Option<Side>,
    price: Option<Price>,
    shares: Quantity,
    open_shares: Option<Quantity>,
    time_in_force: u8,
    capacity: u8,
    liquidity: u8,
    match_number: Option<MatchNumber>,
    fee: Option<i64>,
    reason: Option<&'static str>,
    origin: Origin,
    min_shares: Option<Quantity>,
    replace_refused: Option<&'static str>,
    flags: u8,
    barred: u8,
    canceled_by: u8,
    display: u8,
    cross: u8,
    conditions: Conditions,
    short: Option<ShortMark>,
}

impl Default for Row<'_> {
    fn default() -> Self {
        Row {
            event: "",
            received: Nanos(0),
            reference: None,
            account: "".into(),
            urn: Urn(0),
            client_order_id: None,
            symbol: "".into(),
            side: None,
            price: None,
            shares: Quantity(0),
            open_shares: None,
            time_in_force: 0,
            capacity: 0,
            liquidity: 0,
            match_number: None,
            fee: None,
            reason: None,
            origin: Origin::default(),
            min_shares: None,
            replace_refused: None,
            flags: 0,
            barred: 0,
            canceled_by: 0,
            display: 0,
            cross: 0,
            conditions: Conditions::default(),
            short: None,
        }
    }
}

impl Orders {
    /// Makes the file in `dir`.
    pub fn create(dir: &Path, day: &str, genesis: &Genesis) -> anyhow::Result<Orders> {
        let mut orders = Orders {
            table: Table::create(&dir.join(FILE), ORDERS)?,
            day: day.into(),
            roster: Roster::of(genesis),
            symbols: Vec::new(),
            accounts: Vec::new(),
            sessions: Vec::new(),
            first: Slots::new(genesis.capacities.orders_max),
            code: DayCode::new(day, genesis.incarnation),
            origins: Origins::default(),
            costs: CostsOfDay::new(genesis),
            dir: dir.into(),
        };
        orders.take_names();
        Ok(orders)
    }

    /// Takes the names that are new in the roster.
    fn take_names(&mut self) {
        let Orders { roster, symbols, accounts, sessions, .. } = self;
        let text = |name: String| ByteArray::from(name.as_str());
        symbols
            .extend(roster.symbols[symbols.len()..].iter().map(|new| text(new.spec.symbol.text())));
        accounts.extend(roster.accounts[accounts.len()..].iter().map(|new| text(new.name.text())));
        sessions.extend(roster.sessions[sessions.len()..].iter().map(|new| {
            let firm = roster.firms.get(usize::from(new.spec.firm)).map(|firm| firm.name.text());
            (text(firm.unwrap_or_default()), text(new.spec.user.text()))
        }));
    }

    fn symbol(&self, locate: Locate) -> Cell {
        let index = usize::from(locate.0).checked_sub(1);
        index.and_then(|index| self.symbols.get(index)).map_or("".into(), Cell::from)
    }

    fn account(&self, slot: AccountSlot) -> Cell {
        self.accounts.get(usize::from(slot.0)).map_or("".into(), Cell::from)
    }

    fn first_of(&self, reference: OrderRef) -> OrderRef {
        self.first.get(reference).map_or(reference, |(first, _)| first)
    }

    fn conditions(&self, reference: OrderRef) -> Conditions {
        self.origins.conditioned(reference).map(Conditions::from).unwrap_or_default()
    }

    /// Takes the next event; those that are about no order leave no row.
    pub fn take(&mut self, seq: Seq, time: Nanos, event: &Event) -> anyhow::Result<()> {
        let origin = self.origins.follow(event);
        self.costs.take(event, &self.roster);
        let row = match &event.body {
            EventBody::Enacted(e) => {
                if let Some(deed) = e.deed.deed() {
                    self.roster.apply(&deed);
                }
                self.take_names();
                return Ok(());
            }
            EventBody::Accepted(e) => {
                self.first.put(e.order_ref, (e.order_ref, e.account));
                Row {
                    event: "accepted",
                    received: e.received,
                    reference: Some(e.order_ref),
                    account: self.account(e.account),
                    urn: e.urn,
                    client_order_id: Some(&e.cl_ord_id),
                    origin,
                    symbol: self.symbol(e.locate),
                    side: Some(e.side),
                    price: limit(e.price),
                    shares: e.quantity,
                    open_shares: Some(e.quantity),
                    flags: e.flags,
                    min_shares: Some(minimum_of(e)).filter(|shares| shares.0 > 0),
                    display: e.display,
                    cross: e.cross,
                    conditions: self.conditions(e.order_ref),
                    short: e.short_mark(),
                    time_in_force: e.tif,
                    capacity: e.capacity,
                    ..Row::default()
                }
            }
            EventBody::Executed(e) => Row {
                event: "executed",
                reference: Some(e.order_ref),
                account: self.account(e.account),
                urn: e.urn,
                symbol: self.symbol(e.locate),
                side: Some(e.side),
                price: Some(e.price),
                shares: e.quantity,
                open_shares: Some(e.leaves),
                capacity: e.capacity,
                short: e.short_mark(),
                liquidity: e.liquidity,
                match_number: Some(e.match_number),
                fee: Some(e.fee),
                ..Row::default()
            },
            EventBody::Restated(e) if e.reason == b'T' => Row {
                event: "triggered",
                reference: Some(e.order_ref),
                account: self.first.get(e.order_ref).map_or("".into(), |of| self.account(of.1)),
                urn: e.urn,
                symbol: self.symbol(e.locate),
                shares: e.quantity,
                open_shares: Some(e.quantity),
                ..Row::default()
            },
            EventBody::Broken(e) => Row {
                event: "busted",
                account: self.account(e.account),
                urn: e.urn,
                symbol: self.symbol(e.locate),
                side: Some(e.side),
                price: Some(e.price),
                shares: e.quantity,
                match_number: Some(e.match_number),
                fee: Some(e.fee),
                ..Row::default()
            },
            EventBody::Canceled(e) => Row {
                event: "canceled",
                received: e.received,
                reference: Some(e.order_ref),
                account: self.account(e.account),
                urn: e.urn,
                symbol: self.symbol(e.locate),
                side: Some(e.side),
                shares: e.decrement,
                open_shares: Some(e.leaves),
                capacity: e.capacity,
                reason: Some(cancel_text(e.reason)),
                canceled_by: e.by,
                replace_refused: (e.refused != 0).then(|| reject_text(e.refused)),
                ..Row::default()
            },
            EventBody::Replaced(e) => {
                let first = self.first_of(e.old_ref);
                self.first.put(e.order_ref, (first, e.account));
                Row {
                    event: "replaced",
                    received: e.received,
                    reference: Some(e.order_ref),
                    account: self.account(e.account),
                    urn: e.urn,
                    client_order_id: Some(&e.cl_ord_id),
                    origin,
                    symbol: self.symbol(e.locate),
                    side: Some(e.side),
                    price: limit(e.price),
                    shares: e.quantity,
                    open_shares: Some(e.quantity),
                    display: e.display,
                    cross: e.cross,
                    conditions: self.conditions(e.order_ref),
                    short: e.short_mark(),
                    time_in_force: e.tif,
                    capacity: e.capacity,
                    ..Row::default()
                }
            }
            EventBody::Rejected(e) if e.is_order() => Row {
                event: "rejected",
                received: e.received,
                account: text(&e.account),
                urn: e.urn,
                client_order_id: Some(&e.cl_ord_id),
                origin,
                symbol: text(&e.symbol),
                side: Side::of_order(e.side),
                price: u32::try_from(e.price).ok().map(Price).filter(|p| p.0 > 0).and_then(limit),
                shares: e.quantity,
                capacity: e.capacity,
                reason: Some(reject_text(e.reason)),
                barred: e.barred,
                short: ShortMark::from_letter(e.side),
                ..Row::default()
            },
            _ => return Ok(()),
        };
        self.push(seq, time, event.head.session, row)
    }

    fn push(&mut self, seq: Seq, time: Nanos, by: SessionSlot, row: Row<'_>) -> anyhow::Result<()> {
        let session = self.sessions.get(usize::from(by.0));
        let order = row.reference.map(|reference| self.first_of(reference));
        let client = row.client_order_id.filter(|id| **id != ClOrdId::BLANK);
        let id = OrderId { day: self.code, key: OrderKey { session: by, urn: row.urn } };
        self.table.push([
            (&self.day).into(),
            seq.0.into(),
            time.into(),
            Some(row.received).filter(|time| time.0 > 0).into(),
            row.event.into(),
            order.map(|order| order.0).into(),
            row.reference.map(|reference| reference.0).into(),
            session.map(|(firm, _)| firm).into(),
            session.map(|(_, user)| user).into(),
            row.account,
            row.urn.0.into(),
            client.map_or(Cell::Null, text),
            row.symbol,
            row.side.map(|side| if side == Side::Buy { "buy" } else { "sell" }).into(),
            row.price.into(),
            row.shares.into(),
            row.open_shares.into(),
            letter(row.time_in_force),
            letter(row.capacity),
            letter(row.liquidity),
            row.match_number.map(|number| number.0).into(),
            row.fee.map_or(Cell::Null, Cell::Number),
            row.reason.into(),
            long(&row.origin.client_id),
            Cell::Text(id.text().as_str().into()),
            long(&row.origin.key),
            row.min_shares.into(),
            row.replace_refused.into(),
            (row.flags & FLAG_POST_ONLY != 0).then_some(1_u64).into(),
            Prevention::of_flags(row.flags).map(Prevention::text).into(),
            Barred::from_byte(row.barred).map(Barred::text).into(),
            canceled_by_text(row.canceled_by).into(),
            row.conditions.kind(row.display).hidden.then_some(1_u64).into(),
            if row.cross == b'N' { Cell::Null } else { letter(row.cross) },
            row.conditions.peak.into(),
            row.conditions.stop.into(),
            row.conditions.expires.into(),
            row.conditions
                .last_date
                .map_or(Cell::Null, |date| Cell::Text(date_text(date.into()).as_str().into())),
            row.conditions.earlier.map(|reference| reference.0).into(),
            row.short.map(ShortMark::word).into(),
        ])
    }

    /// Completes the files.
    pub fn finish(self) -> anyhow::Result<()> {
        self.costs.write(&self.dir, &self.roster)?;
        self.table.finish()
    }
}

/// A market order has none.
fn limit(price: Price) -> Option<Price> {
    (price != Price::MARKET).then_some(price)
}

/// Days of core version 1 have zeros where a name is not known.
fn text<const N: usize>(name: &Alpha<N>) -> Cell {
    match name.0 == [0; N] {
        true => "".into(),
        false => Cell::Text(name.text().as_str().into()),
    }
}

fn long(text: &LongText) -> Cell {
    if text.is_empty() { Cell::Null } else { Cell::Text(text.as_str().into()) }
}

/// A letter of OUCH; 0 = not known.
fn letter(letter: u8) -> Cell {
    const ALL: &str = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    let at = match letter {
        b'0'..=b'9' => usize::from(letter - b'0'),
        b'A'..=b'Z' => usize::from(letter - b'A') + 10,
        _ => return Cell::Null,
    };
    ALL[at..=at].into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_an_old_day_does_not_say_is_empty() {
        for (name, expected) in [([0; 4], ""), (*b"A1  ", "A1"), (*b"    ", "")] {
            let Cell::Text(written) = text(&Alpha(name)) else { panic!("a text") };
            assert_eq!(written.data(), expected.as_bytes());
        }
    }
}
