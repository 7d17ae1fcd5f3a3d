//! The rows of one firm: the reports to its sessions, and the acts that name it. `docs/audit.md` has the columns.
//!
//! Consumes both logs of a day in step; produces CSV. It keeps the day's roster and its open orders.

use crate::cli::log::lines::message;
use crate::cli::record::{outcome_text, plain, why_text};
use anyhow::Context;
use rialto_base::types::text::{date_text, money, signed_money, utc_text};
use rialto_base::types::*;
use rialto_control::admin::Match;
use rialto_exchange::act::{Deed, FirmName, Prevention, Record, Recorder, Target};
use rialto_exchange::command::{Command, FLAG_POST_ONLY, MessageBody, MessageHead};
use rialto_exchange::event::{Event, EventBody, FLAGS_ECHO};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::OrderKey;
use rialto_exchange::layout::Value;
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{Tracker, canceled_by_text};
use rialto_store::{DayView, LogIndex, Reader};
use std::io::Write;

const HEAD: &str = "day,event,command,received,sequenced,kind,user,account,symbol,side,order,urn,\
                    client_order_id,shares,price,leaves,match,fee,details,order_id,first_order_id";

/// Fields of events that have a column, or mean nothing outside the exchange.
const IN_COLUMNS: &str = "account account_name locate symbol side order_ref urn cl_ord_id quantity \
                          decrement price leaves match_number fee received session on_book was_resting";

/// The kinds of rows whose URN is that of an order.
const OF_ORDERS: [&str; 7] =
    ["order", "replace", "cancel", "reject", "restate", "execution", "bust"];

/// The columns from `kind` on.
#[derive(Default, serde::Serialize)]
struct Row {
    kind: &'static str,
    user: String,
    account: String,
    symbol: String,
    side: String,
    order: Option<u64>,
    urn: Option<u32>,
    client_order_id: String,
    shares: Option<u32>,
    price: String,
    leaves: Option<u32>,
    number: Option<u64>,
    fee: String,
    details: String,
    order_id: String,
    first_order_id: String,
}

/// Writes the rows of one firm.
pub struct Rows<W: Write> {
    firm: FirmName,
    out: csv::Writer<W>,
    count: u64,
    /// A day has had the firm.
    is_known: bool,
}

impl<W: Write> Rows<W> {
    pub fn new(firm: FirmName, out: W) -> Rows<W> {
        let out = csv::WriterBuilder::new().has_headers(false).from_writer(out);
        Rows { firm, out, count: 0, is_known: false }
    }

    /// Writes the rows of a day that were sequenced within `times`. Cost: reads both logs up to their end.
    pub fn day(
        &mut self,
        name: &str,
        view: &DayView,
        genesis: &StoredGenesis,
        (from, to): (Nanos, Nanos),
    ) -> anyhow::Result<()> {
        let mut firm = Firm { name: self.firm, roster: Roster::of(genesis.genesis()) };
        let mut tracker = Tracker::new(name, genesis);
        let mut events = view.log(LogIndex::Event).reader()?;
        let mut cause =
            Cause { log: view.log(LogIndex::Command).reader()?, seq: Seq(0), message: None };
        // What the events before a report add to it.
        let (mut acts, mut ahead) = (Recorder::default(), Row::default());
        while let Some(record) = events.next()?.filter(|record| record.time <= to) {
            let event = Event::decode(record.kind, record.payload)
                .with_context(|| format!("event {} is of an unknown kind", record.seq.0))?;
            if event.head.index == 0 {
                ahead = Row::default();
            }
            firm.follow(&event.body, &mut ahead);
            let changed = tracker.take(record.seq, record.time, &event)?.map(|change| change.order);
            let first = changed.and_then(|order| order.first);
            if let Some(carried) =
                changed.filter(|order| order.continues.is_some() && order.created_seq == record.seq)
            {
                ahead.client_order_id = carried.client_id.as_str().into();
            }
            let act = acts.take(&event.body);
            let row = match act {
                _ if record.time < from => None,
                Some(act) => firm.act(&act),
                None => firm.report(&event),
            };
            let Some(mut row) = row else { continue };
            if let Some(urn) = row.urn.filter(|_| OF_ORDERS.contains(&row.kind)) {
                let key = OrderKey { session: event.head.session, urn: Urn(urn) };
                row.order_id = tracker.id(key).to_string();
                row.first_order_id = first.map(|first| first.to_string()).unwrap_or_default();
            }
            if let EventBody::Broken(bust) = event.body {
                let id = view.log(LogIndex::Command).options().log_id;
                let sides = Match::find(view, id, bust.match_number)?.sides.into_iter();
                row.order = sides
                    .map(|(_, side)| side)
                    .find(|side| side.side == bust.side)
                    .map(|side| side.order_ref.0);
            }
            let sent = cause.of(event.head.command)?.filter(|(head, _)| firm.has(head.session));
            if let (Some((head, body)), "message" | "not_applied") = (sent, row.kind) {
                row.details = message(head, body);
            }
            let is_contact = sent.is_some_and(|message| is_contact(message, &event));
            let Row { client_order_id, details, .. } =
                if is_contact { Row::default() } else { std::mem::take(&mut ahead) };
            row.details += &details;
            if !client_order_id.is_empty() {
                row.client_order_id = client_order_id;
            }
            let Row { user, account, symbol, side, client_order_id, details, .. } = &mut row;
            for text in [user, account, symbol, side, client_order_id, details] {
                *text = spreadsheet_text(text);
            }
            let received = sent.map(|(head, _)| head.received).filter(|time| time.0 > 0);
            self.begin()?;
            let place = (name, record.seq.0, event.head.command.0);
            self.out.serialize((place, received.map(utc_text), utc_text(record.time), row))?;
            self.count += 1;
        }
        self.is_known |= firm.roster.firm(self.firm).is_some();
        Ok(())
    }

    /// The header line comes with the first row, so that an unknown firm leaves no file that looks complete.
    fn begin(&mut self) -> csv::Result<()> {
        if self.count == 0 { self.out.write_record(HEAD.split(',')) } else { Ok(()) }
    }

    /// The number of rows; `None` if there is none, and no day had the firm.
    pub fn end(mut self) -> csv::Result<Option<u64>> {
        if !self.is_known && self.count == 0 {
            return Ok(None);
        }
        self.begin()?;
        self.out.flush()?;
        Ok(Some(self.count))
    }
}

/// True if `event` cancels another order than the one that this order or replace is about. That can come before its own report.
fn is_contact((head, body): &(MessageHead, MessageBody), event: &Event) -> bool {
    let EventBody::Canceled(canceled) = event.body else { return false };
    let own = match body {
        MessageBody::Enter(m) | MessageBody::EnterWith(m, _) => m.urn,
        MessageBody::Replace(m) => m.old_urn,
        _ => return false,
    };
    (event.head.session, canceled.urn) != (head.session, own)
}

/// The command log, read up to the command of the present event. Events of core version 1 have no time of receipt.
struct Cause {
    log: Reader,
    seq: Seq,
    message: Option<(MessageHead, MessageBody)>,
}

impl Cause {
    /// The message of a broker that command `seq` is, if it is one.
    fn of(&mut self, seq: Seq) -> anyhow::Result<Option<&(MessageHead, MessageBody)>> {
        while self.seq < seq {
            let record =
                self.log.next()?.with_context(|| format!("command {} is missing", seq.0))?;
            self.seq = record.seq;
            if record.seq == seq {
                let command = Command::decode(record.kind, record.payload);
                let message = command.as_ref().and_then(Command::message);
                self.message = message.map(|(head, body)| (*head, *body));
            }
        }
        Ok(self.message.as_ref())
    }
}

/// The firm on one day.
struct Firm {
    name: FirmName,
    roster: Roster,
}

impl Firm {
    fn user(&self, session: SessionSlot) -> Option<User> {
        let spec = self.roster.sessions.get(usize::from(session.0))?.spec;
        (self.roster.firms.get(usize::from(spec.firm))?.name == self.name).then_some(spec.user)
    }

    fn has(&self, session: SessionSlot) -> bool {
        self.user(session).is_some()
    }

    /// Takes names that an act adds. Notes in `ahead` what an event says about the firm's next report.
    fn follow(&mut self, event: &EventBody, ahead: &mut Row) {
        match event {
            EventBody::Enacted(e) => e.deed.open().iter().for_each(|deed| self.roster.apply(deed)),
            EventBody::ClientId(e) if self.has(e.session) => {
                ahead.client_order_id = e.text.as_str().into()
            }
            EventBody::KeyName(e) if self.has(e.session) => {
                ahead.details += &format!(" key {:?}", e.text.as_str())
            }
            EventBody::Conditioned(e) if self.has(e.session) => {
                ahead.details += &format!(" {}", details(event))
            }
            _ => {}
        }
    }

    /// The row of an event that is addressed to a session of the firm. No such event names a counterparty.
    /// The account that a refused order has named. Only one of the firm's own is shown by its number.
    fn as_sent(&self, account: AccountName) -> String {
        let owner =
            self.roster.place(Target::Account(account)).ok().and_then(|of| self.roster.firm_of(of));
        match owner.is_some() && owner == self.roster.firm(self.name) {
            true => self.roster.numbers.shown(account).text(),
            false => AccountNumbers::default().shown(account).text(),
        }
    }

    fn report(&self, event: &Event) -> Option<Row> {
        let user = self.user(event.head.session)?.text();
        let symbol = |locate: Locate| {
            let listing = self.roster.symbols.get(usize::from(locate.0).wrapping_sub(1));
            listing.map(|listing| listing.spec.symbol.text()).unwrap_or_default()
        };
        let price = |price: u64| {
            if price == u64::from(Price::MARKET.0) { "market".into() } else { money(price) }
        };
        let only =
            |kind, urn: Option<Urn>| Row { kind, urn: urn.map(|urn| urn.0), ..Row::default() };
        let about = |kind, urn, slot: AccountSlot, locate, side: Side, shares: Quantity| Row {
            account: self.roster.shown_account(slot).map(|shown| shown.text()).unwrap_or_default(),
            symbol: symbol(locate),
            side: letter(side.letter()),
            shares: Some(shares.0),
            ..only(kind, Some(urn))
        };
        let row = match &event.body {
            EventBody::Accepted(e) => Row {
                order: Some(e.order_ref.0),
                client_order_id: e.cl_ord_id.text(),
                price: price(e.price.0.into()),
                ..about("order", e.urn, e.account, e.locate, e.side, e.quantity)
            },
            EventBody::Replaced(e) => Row {
                order: Some(e.order_ref.0),
                client_order_id: e.cl_ord_id.text(),
                price: price(e.price.0.into()),
                ..about("replace", e.urn, e.account, e.locate, e.side, e.quantity)
            },
            EventBody::Canceled(e) => Row {
                order: Some(e.order_ref.0),
                leaves: Some(e.leaves.0),
                ..about("cancel", e.urn, e.account, e.locate, e.side, e.decrement)
            },
            EventBody::Executed(e) => Row {
                order: Some(e.order_ref.0),
                price: money(e.price.0.into()),
                leaves: Some(e.leaves.0),
                number: Some(e.match_number.0),
                fee: signed_money(e.fee),
                ..about("execution", e.urn, e.account, e.locate, e.side, e.quantity)
            },
            EventBody::Broken(e) => Row {
                price: money(e.price.0.into()),
                number: Some(e.match_number.0),
                fee: signed_money(e.fee.saturating_neg()),
                ..about("bust", e.urn, e.account, e.locate, e.side, e.quantity)
            },
            EventBody::Rejected(e) => Row {
                account: self.as_sent(e.account),
                symbol: e.symbol.text(),
                side: letter(e.side),
                client_order_id: e.cl_ord_id.text(),
                shares: Some(e.quantity.0),
                price: price(e.price),
                ..only("reject", Some(e.urn))
            },
            EventBody::Restated(e) => Row {
                symbol: symbol(e.locate),
                order: Some(e.order_ref.0),
                shares: Some(e.quantity.0),
                ..only("restate", Some(e.urn))
            },
            EventBody::MassCanceled(e) => Row {
                symbol: e.symbol.text(),
                side: letter(e.side),
                ..only("mass_cancel", Some(e.urn))
            },
            EventBody::CancelRefused(e) => only("cancel_refused", Some(e.urn)),
            EventBody::EntrySwitched(e) => only("entry_switch", Some(e.urn)),
            EventBody::Applied(_) => only("message", None),
            EventBody::NotApplied(_) => only("not_applied", None),
            EventBody::SessionEnded(_) => only("logout", None),
            // Its other fields are secrets.
            EventBody::LoggedIn(e) => {
                let details = format!("from {}:{}", std::net::Ipv4Addr::from(e.ip), e.port);
                return Some(Row { user, details, ..only("login", None) });
            }
            _ => return None,
        };
        Some(Row { user, details: details(&event.body), ..row })
    }

    /// The row of an act of the firm's risk officer, or of the venue about the firm. It names no other firm.
    fn act(&self, Record { acted, deed, why, .. }: &Record) -> Option<Row> {
        let owner = |target| match target {
            Target::Firm(name) => Some(name),
            _ => {
                let firm = self.roster.firm_of(self.roster.place(target).ok()?)?;
                Some(self.roster.firms[usize::from(firm)].name)
            }
        };
        let firms: Vec<FirmName> = targets(deed).into_iter().filter_map(owner).collect();
        if acted.member != self.name && !(acted.member.is_blank() && firms.contains(&self.name)) {
            return None;
        }
        // The reason of such an act may name the other firm, too.
        let text = match deed {
            _ if firms.iter().all(|firm| *firm == self.name) => {
                self.roster.numbers.in_text(&deed.to_string()) + &why_text(*why)
            }
            Deed::Bust { number, .. } => format!("Bust match {}", number.0),
            _ => "An act that names another firm".into(),
        };
        Some(Row {
            kind: "act",
            details: format!("{text}, {}", outcome_text(acted)),
            ..Row::default()
        })
    }
}

/// A byte of a client as text; empty unless it can be printed.
fn letter(byte: u8) -> String {
    if byte.is_ascii_graphic() { char::from(byte).into() } else { String::new() }
}

/// The fields of an event that have no column, as `rialto log` prints them, but with dates and words for codes.
fn details(event: &EventBody) -> String {
    let mut fields = event.fields();
    fields.values.retain(|(name, _)| !IN_COLUMNS.split(' ').any(|column| column == *name));
    // That field then repeats a condition, which the row has under its own name.
    if matches!(event, EventBody::Accepted(e) if e.flags & FLAGS_ECHO != 0) {
        fields.values.retain(|(name, _)| *name != "min_quantity");
    }
    fields.values = fields.values.into_iter().flat_map(in_words).collect();
    plain(fields)
}

/// A field as people read it: none, one or several.
fn in_words((name, value): (&'static str, Value)) -> Vec<(&'static str, Value)> {
    let text = |name, text: &str| (name, Value::Text(text.into()));
    let Value::Number(number) = value else { return vec![(name, value)] };
    match (name, number as u64) {
        ("last_date" | "expires" | "earlier" | "refused" | "by", 0) => Vec::new(),
        ("last_date", days) => vec![text(name, &date_text(days))],
        ("expires", ns) => vec![text(name, &utc_text(Nanos(ns)))],
        ("refused", code) => vec![text(name, rialto_client::broker::reject_text(code as u16))],
        ("by", by) => vec![canceled_by_text(by as u8).map_or((name, value), |by| text(name, by))],
        ("flags", flags) => {
            let post_only = (flags as u8 & FLAG_POST_ONLY != 0).then(|| text("post_only", "yes"));
            let prevention =
                Prevention::of_flags(flags as u8).map(|of| text("self_match", of.text()));
            post_only.into_iter().chain(prevention).collect()
        }
        _ => vec![(name, value)],
    }
}

/// The firms, accounts and sessions that a deed names.
fn targets(deed: &Deed) -> Vec<Target> {
    use Deed::*;
    match *deed {
        Halt { target, .. } | Resume { target } | Cancel { target } | Show { target } => {
            vec![target]
        }
        SetLimit { target, .. } | Restrict { target, .. } => vec![target],
        AddFirm { firm, .. }
        | Block { firm, .. }
        | Unblock { firm, .. }
        | SetPrevention { firm, .. } => vec![Target::Firm(firm)],
        AddAccount { account, firm, .. } => vec![Target::Firm(firm), Target::Account(account)],
        AddSession { user, firm, account, .. } => {
            vec![Target::Firm(firm), Target::Account(account), Target::Session(user)]
        }
        Verify { account, .. } | Deposit { account, .. } | Withdraw { account, .. } => {
            vec![Target::Account(account)]
        }
        NewKey { user, .. } | RotateKey { user, .. } | Disconnect { user } => {
            vec![Target::Session(user)]
        }
        Bust { buyer, seller, .. } => [buyer, seller]
            .into_iter()
            .flat_map(|party| [Target::Account(party.account), Target::Session(party.user)])
            .collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::command::{Cancel, Enter, Replace};
    use rialto_exchange::event::{Canceled, EventHead};

    const ZEROS: &[u8] = &[0; 128];

    #[test]
    fn a_cancel_of_another_order_is_not_the_report_of_the_order_that_met_it() {
        let enter = MessageBody::Enter(Enter { urn: Urn(7), ..Enter::get(ZEROS).unwrap() });
        let replace =
            MessageBody::Replace(Replace { old_urn: Urn(7), ..Replace::get(ZEROS).unwrap() });
        let cancel = MessageBody::Cancel(Cancel { urn: Urn(7), ..Cancel::get(ZEROS).unwrap() });
        for (body, expected) in [(enter, true), (replace, true), (cancel, false)] {
            let found = [(0, 7), (0, 6), (1, 7)].map(|(session, urn)| {
                let head =
                    EventHead { session: SessionSlot(session), ..EventHead::get(ZEROS).unwrap() };
                let canceled = EventBody::Canceled(Canceled {
                    urn: Urn(urn),
                    ..Canceled::get(&[b'B'; 128]).unwrap()
                });
                is_contact(
                    &(MessageHead::get(ZEROS).unwrap(), body),
                    &Event { head, body: canceled },
                )
            });
            assert_eq!(found, [false, expected, expected]);
        }
    }
}
