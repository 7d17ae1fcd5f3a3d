//! Events of a day as rows: one for each order, one for each side of a match or of a bust.
//!
//! Consumes the events in order; writes into the tables of [`super::schema`], within a transaction of the caller. Keeps
//! nothing but the first side of a match until the second comes, and the origin of an order until its answer comes. So
//! memory does not grow with the day.

use super::acts::{Acts, firm_of};
use crate::events::Origins;
use crate::records::accounts::{
    Conditions, DayCode, OrderId, OrderKey, canceled_by_text, liquidity_text, minimum_of,
};
use rialto::broker::{cancel_text, reject_text};
use rialto::config::date_text;
use rialto::exchange::act::Prevention;
use rialto::exchange::command::{FLAG_POST_ONLY, GOOD_TILL_CANCELED, GOOD_TILL_TIME};
use rialto::exchange::event::{
    Accepted, Barred, Broken, Canceled, Event, EventBody, Executed, Rejected, Replaced,
};
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::types::*;
use rusqlite::{Connection, OptionalExtension, Result, params};
use std::collections::BTreeMap;

/// Makes the rows of one day.
pub struct Rows {
    day: String,
    genesis: Genesis,
    acts: Acts,
    code: DayCode,
    first_side: Option<(Seq, Nanos, Event)>,
    origins: Origins,
    /// The first event of an origin whose order has no row yet.
    origin_from: Option<Seq>,
}

/// When an order came, and from whom.
#[derive(Clone, Copy)]
struct Arrival<'a> {
    seq: Seq,
    time: Nanos,
    session: SessionSlot,
    origin: &'a Origin,
}

/// An order's row, as far as its executions repeat it.
struct OrderRow {
    received_ns: Option<i64>,
    session: Option<String>,
    capacity: Option<String>,
    client_order: Option<String>,
    client_order_id: Option<String>,
    order_id: Option<String>,
    api_key: Option<String>,
}

impl Rows {
    /// Of the day of this name, behind the rows that `db` has.
    pub fn new(db: &Connection, day: &str, genesis: Genesis) -> Result<Rows> {
        let acts = Acts::new(db, &genesis)?;
        let (code, origins) = (DayCode::new(day, genesis.incarnation), Origins::default());
        Ok(Rows {
            day: day.into(),
            genesis,
            acts,
            code,
            first_side: None,
            origins,
            origin_from: None,
        })
    }

    /// Gives their `order_id` to rows that release 0.2.0 wrote, in a transaction of its own. O(1) if there are none.
    pub fn fill_order_ids(&self, db: &Connection) -> Result<()> {
        let sql = "SELECT order_id IS NULL FROM orders ORDER BY day, seq LIMIT 1";
        if db.query_row(sql, [], |row| row.get(0)).optional()? != Some(true) {
            return Ok(());
        }
        let users = self.genesis.sessions.iter().map(|session| session.user.text());
        let slots: BTreeMap<_, _> = users.zip((0..=u16::MAX).map(SessionSlot)).collect();
        let transaction = db.unchecked_transaction()?;
        for table in ["orders", "executions"] {
            let mut select = db.prepare(&format!("SELECT seq, session, urn FROM {table}"))?;
            let sql = format!("UPDATE {table} SET order_id = ?3 WHERE day = ?1 AND seq = ?2");
            let (mut update, mut rows) = (db.prepare(&sql)?, select.query([])?);
            while let Some(row) = rows.next()? {
                let slot = slots.get(&row.get::<_, String>(1)?);
                // Without the session the tables are not those of this log.
                let slot = slot.ok_or(rusqlite::Error::QueryReturnedNoRows)?;
                let id = self.order_id(*slot, Urn(row.get(2)?));
                update.execute(params![self.day, row.get::<_, i64>(0)?, id])?;
            }
        }
        transaction.commit()
    }

    /// What the day began with.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// The day's names after the last event.
    pub fn roster(&self) -> &Roster {
        &self.acts.roster
    }

    /// Through which event the tables are complete, when `last` was applied: the first side of a match waits for the
    /// second, an origin for its order, and an act for its outcome.
    pub fn complete(&self, last: Seq) -> Seq {
        let waits = self.first_side.as_ref().map(|(first, ..)| *first).or(self.origin_from);
        waits.or(self.acts.waits_from).map_or(last, |first| Seq(first.0 - 1))
    }

    /// Takes the next event. O(log orders).
    pub fn apply(&mut self, db: &Connection, seq: Seq, time: Nanos, event: &Event) -> Result<()> {
        self.acts.apply(db, &self.day, seq, &event.body)?;
        let origin = &self.origins.follow(event);
        self.origin_from = self.origin_from.or(Some(seq)).filter(|_| self.origins.is_waiting());
        let arrival = Arrival { seq, time, session: event.head.session, origin };
        match &event.body {
            EventBody::Accepted(m) => self.accepted(db, arrival, m),
            EventBody::Replaced(m) => self.replaced(db, arrival, m),
            EventBody::Rejected(m) if m.is_order() => self.rejected(db, arrival, m),
            EventBody::Canceled(m) => canceled(db, time, m),
            EventBody::Restated(m) if m.reason == b'T' => {
                let sql =
                    "UPDATE orders SET triggered_ns = ?2, changed_ns = ?2 WHERE reference = ?1";
                db.prepare_cached(sql)?.execute([m.order_ref.0, time.0].map(number)).map(drop)
            }
            EventBody::Broken(m) => self.busted(db, arrival, m),
            EventBody::Executed(m) => match self.first_side.take() {
                Some((first_seq, _, Event { body: EventBody::Executed(first), .. }))
                    if first.match_number == m.match_number =>
                {
                    self.executed(db, time, (first_seq, &first), (seq, m))?;
                    self.executed(db, time, (seq, m), (first_seq, &first))
                }
                _ => {
                    self.first_side = Some((seq, time, *event));
                    Ok(())
                }
            },
            _ => Ok(()),
        }
    }

    fn accepted(&self, db: &Connection, arrival: Arrival<'_>, m: &Accepted) -> Result<()> {
        let Arrival { seq, time, session, origin } = arrival;
        let (firm, account) = self.account(m.account);
        insert(db)?.execute(params![
            self.day,
            number(seq.0),
            number(m.order_ref.0),
            None::<i64>,
            known(m.received),
            number(time.0),
            firm,
            account,
            self.session(session),
            m.symbol.text(),
            side(m.side),
            m.quantity.0,
            limit(m.price),
            time_in_force(m.tif, m.cross),
            Some(minimum_of(m).0).filter(|shares| *shares > 0),
            letter(m.capacity),
            m.urn.0,
            text(&m.cl_ord_id),
            "open",
            m.quantity.0,
            None::<String>,
            None::<String>,
            long_text(&origin.client_id),
            self.order_id(session, m.urn),
            long_text(&origin.key),
            (m.flags & FLAG_POST_ONLY != 0).then_some(1),
            Prevention::of_flags(m.flags).map(Prevention::text),
        ])?;
        self.add_conditions(db, m.order_ref, m.display)
    }

    /// Completes the row of a new order that is no ordinary one.
    fn add_conditions(&self, db: &Connection, reference: OrderRef, display: u8) -> Result<()> {
        let Some(of) = self.origins.conditioned(reference).map(Conditions::from) else {
            return Ok(());
        };
        let sql = "UPDATE orders SET hidden = ?2, peak = ?3, stop_price = ?4, expires_ns = ?5, last_date = ?6, \
                   earlier_reference = ?7 WHERE reference = ?1";
        db.prepare_cached(sql)?.execute(params![
            number(reference.0),
            (display == b'N').then_some(1),
            of.peak.map(|peak| peak.0),
            of.stop.map(|stop| stop.0),
            of.expires.and_then(known),
            of.last_date.map(|date| date_text(date.into())),
            of.earlier.map(|earlier| number(earlier.0)),
        ])?;
        Ok(())
    }

    /// The new order has a row of its own: its reference and its numbers are new.
    fn replaced(&self, db: &Connection, arrival: Arrival<'_>, m: &Replaced) -> Result<()> {
        let Arrival { seq, time, session, origin } = arrival;
        let sql = "UPDATE orders SET state = 'replaced', leaves = 0, changed_ns = ?2 WHERE reference = ?1 \
                   RETURNING post_only, self_match";
        let old = params![number(m.old_ref.0), number(time.0)];
        let kept = db.prepare_cached(sql)?.query_row(old, |row| row.try_into()).optional()?;
        let (post_only, self_match): (Option<i64>, Option<String>) = kept.unwrap_or_default();
        let (firm, account) = self.account(m.account);
        insert(db)?.execute(params![
            self.day,
            number(seq.0),
            number(m.order_ref.0),
            number(m.old_ref.0),
            known(m.received),
            number(time.0),
            firm,
            account,
            self.session(session),
            m.symbol.text(),
            side(m.side),
            m.quantity.0,
            limit(m.price),
            time_in_force(m.tif, m.cross),
            None::<u32>,
            letter(m.capacity),
            m.urn.0,
            text(&m.cl_ord_id),
            "open",
            m.quantity.0,
            None::<String>,
            None::<String>,
            long_text(&origin.client_id),
            self.order_id(session, m.urn),
            long_text(&origin.key),
            post_only,
            self_match,
        ])?;
        self.add_conditions(db, m.order_ref, m.display)
    }

    /// What it asked for stands as it was sent: it may name no symbol or account that exists.
    fn rejected(&self, db: &Connection, arrival: Arrival<'_>, m: &Rejected) -> Result<()> {
        let Arrival { seq, time, session, origin } = arrival;
        let user = self.roster().sessions.get(usize::from(session.0));
        let firm = user.and_then(|user| self.roster().firms.get(usize::from(user.spec.firm)));
        let price = i64::try_from(m.price).ok();
        let price = price.filter(|price| *price > 0 && *price != i64::from(Price::MARKET.0));
        insert(db)?.execute(params![
            self.day,
            number(seq.0),
            None::<i64>,
            None::<i64>,
            known(m.received),
            number(time.0),
            firm.map(|firm| firm.name.text()),
            text(&m.account),
            self.session(session),
            text(&m.symbol),
            Side::from_letter(m.side).map(side),
            m.quantity.0,
            price,
            None::<String>,
            None::<u32>,
            letter(m.capacity),
            m.urn.0,
            text(&m.cl_ord_id),
            "rejected",
            0,
            format!("0x{:04X}", m.reason),
            Barred::from_byte(m.barred).map_or(reject_text(m.reason), Barred::text),
            long_text(&origin.client_id),
            self.order_id(session, m.urn),
            long_text(&origin.key),
            None::<i64>,
            None::<String>,
        ])?;
        Ok(())
    }

    /// One side of a match; `other` is the one that it traded with.
    fn executed(
        &self,
        db: &Connection,
        time: Nanos,
        (seq, m): (Seq, &Executed),
        (other_seq, other): (Seq, &Executed),
    ) -> Result<()> {
        let sql = "UPDATE orders SET executed = executed + ?2, leaves = ?3, changed_ns = ?4, \
                   state = CASE ?3 WHEN 0 THEN 'filled' ELSE state END WHERE reference = ?1 \
                   RETURNING received_ns, session, capacity, client_order, client_order_id, order_id, api_key";
        let reference = number(m.order_ref.0);
        let order = db
            .prepare_cached(sql)?
            .query_row(params![reference, m.quantity.0, m.leaves.0, number(time.0)], |row| {
                Ok(OrderRow {
                    received_ns: row.get(0)?,
                    session: row.get(1)?,
                    capacity: row.get(2)?,
                    client_order: row.get(3)?,
                    client_order_id: row.get(4)?,
                    order_id: row.get(5)?,
                    api_key: row.get(6)?,
                })
            })
            .optional()?;
        // Without the order the tables are not those of this log.
        let order = order.ok_or(rusqlite::Error::QueryReturnedNoRows)?;
        let (firm, account) = self.account(m.account);
        let sql = "INSERT INTO executions VALUES \
                   (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
        db.prepare_cached(sql)?.execute(params![
            self.day,
            number(seq.0),
            number(m.match_number.0),
            number(other_seq.0),
            self.account(other.account).0,
            order.received_ns,
            number(time.0),
            firm,
            account,
            order.session,
            self.symbol(m.locate),
            side(m.side),
            m.quantity.0,
            m.price.0,
            m.fee,
            letter(m.capacity).or(order.capacity),
            liquidity_text(m.liquidity),
            m.leaves.0,
            reference,
            m.urn.0,
            order.client_order,
            order.client_order_id,
            order.order_id,
            order.api_key,
        ])?;
        Ok(())
    }

    /// One side of a bust. Its execution and its order stay as they are.
    fn busted(&self, db: &Connection, arrival: Arrival<'_>, m: &Broken) -> Result<()> {
        let (firm, account) = self.account(m.account);
        let sql = "INSERT INTO busts VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
        db.prepare_cached(sql)?.execute(params![
            self.day,
            number(arrival.seq.0),
            number(arrival.time.0),
            number(m.match_number.0),
            firm,
            account,
            self.session(arrival.session),
            self.symbol(m.locate),
            side(m.side),
            m.quantity.0,
            m.price.0,
            m.fee,
            self.order_id(arrival.session, m.urn),
        ])?;
        Ok(())
    }

    fn symbol(&self, locate: Locate) -> String {
        let listing = self.roster().symbols.get(usize::from(locate.0).wrapping_sub(1));
        listing.map_or("?".into(), |listing| listing.spec.symbol.text())
    }

    /// The id under which the trading API knows an order.
    fn order_id(&self, session: SessionSlot, urn: Urn) -> String {
        OrderId { day: self.code, key: OrderKey { session, urn } }.to_string()
    }

    /// Names of an account's firm and of the account.
    fn account(&self, slot: AccountSlot) -> (String, String) {
        let account = self.roster().accounts.get(usize::from(slot.0));
        (firm_of(self.roster(), slot), account.map_or("?".into(), |account| account.name.text()))
    }

    fn session(&self, slot: SessionSlot) -> Option<String> {
        self.roster().sessions.get(usize::from(slot.0)).map(|session| session.spec.user.text())
    }
}

fn insert(db: &Connection) -> Result<rusqlite::CachedStatement<'_>> {
    db.prepare_cached(
        "INSERT INTO orders (day, seq, reference, replaces, received_ns, time_ns, firm, account, session, symbol, \
         side, quantity, price, time_in_force, min_quantity, capacity, urn, client_order, state, leaves, reason_code, \
         reason, changed_ns, client_order_id, order_id, api_key, post_only, self_match) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22, \
         ?6, ?23, ?24, ?25, ?26, ?27)",
    )
}

fn canceled(db: &Connection, time: Nanos, m: &Canceled) -> Result<()> {
    let by = canceled_by_text(m.by);
    // A replace that was refused says more than the cancel that came of it.
    let (code, reason) = match m.refused {
        0 => (char::from(m.reason).to_string(), cancel_text(m.reason)),
        refused => (format!("0x{refused:04X}"), reject_text(refused)),
    };
    let sql = "UPDATE orders SET canceled = canceled + ?2, leaves = ?3, changed_ns = ?4, canceled_by = ?5, \
               reason_code = ?6, reason = ?7, state = CASE ?3 WHEN 0 THEN 'canceled' ELSE state END \
               WHERE reference = ?1";
    let (reference, time) = (number(m.order_ref.0), number(time.0));
    let values = params![reference, m.decrement.0, m.leaves.0, time, by, code, reason];
    match db.prepare_cached(sql)?.execute(values)? {
        0 => Err(rusqlite::Error::QueryReturnedNoRows),
        _ => Ok(()),
    }
}

/// SQLite's integers have a sign; none of the exchange's numbers reaches it.
pub(super) fn number(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn known(time: Nanos) -> Option<i64> {
    Some(number(time.0)).filter(|ns| *ns > 0)
}

fn limit(price: Price) -> Option<u32> {
    Some(price.0).filter(|_| price != Price::MARKET)
}

fn side(side: Side) -> &'static str {
    match side {
        Side::Buy => "buy",
        Side::Sell => "sell",
    }
}

/// Source: Ouch.v5.0, Enter Order, Time In Force and Cross Type.
fn time_in_force(tif: u8, cross: u8) -> String {
    match tif {
        _ if matches!(cross, b'O' | b'H') => "on open".into(),
        _ if cross == b'C' => "on close".into(),
        GOOD_TILL_TIME => "good till time".into(),
        GOOD_TILL_CANCELED => "good till canceled".into(),
        b'0' => "day".into(),
        b'3' => "immediate or cancel".into(),
        other => char::from(other).to_string(),
    }
}

fn letter(letter: u8) -> Option<String> {
    letter.is_ascii_graphic().then(|| char::from(letter).to_string())
}

fn long_text(text: &LongText) -> Option<&str> {
    Some(text.as_str()).filter(|text| !text.is_empty())
}

/// Days of core version 1 have zeros where the field is not known.
pub(super) fn text<const N: usize>(name: &Alpha<N>) -> Option<String> {
    Some(name.text()).filter(|text| !text.is_empty() && name.0 != [0; N])
}
