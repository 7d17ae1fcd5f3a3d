//! The second reading of a day: everything that happened to some orders, in words.

use super::search::Hit;
use super::{Day, Found, Logged};
use crate::cli::record::act_text;
use rialto_base::types::text::{date_text, money, signed_money, time_of_day};
use rialto_base::types::*;
use rialto_client::broker::{cancel_text, reject_text};
use rialto_exchange::act::{Prevention, Record, Recorder};
use rialto_exchange::command::{Command, FLAG_POST_ONLY, MessageBody};
use rialto_exchange::event::*;
use rialto_exchange::roster::Roster;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Steps of one order that are shown at most. A program can replace one quote all day.
const STEPS_MAX: usize = 300;
/// Of a longer way so many of the first and of the last steps stay, and between them those of the URN that has the id.
const ENDS_KEPT: usize = STEPS_MAX / 3;

/// One thing that happened.
#[derive(Serialize, Debug, Default)]
pub(super) struct Step {
    /// Since the midnight of the trading day.
    pub time: String,
    pub time_ns: u64,
    pub stage: &'static str,
    pub text: String,
    pub command: u64,
    pub event: Option<u64>,
    /// Number of the report to the order's session.
    pub report: Option<u64>,
    pub feed: Option<u64>,
    /// Steps before this one that are not shown.
    pub omitted_before: u64,
    #[serde(skip)]
    pub has_id: bool,
}

/// An order and its replaces so far.
struct Way {
    hit: Hit,
    /// URN and reference of the newest order of the chain.
    urn: Urn,
    reference: Option<OrderRef>,
    /// Its reference on the feed since its last new peak or its trigger.
    shown: Option<OrderRef>,
    /// Its matches.
    matches: BTreeSet<(MatchNumber, usize)>,
    /// The last command that named it.
    command: Seq,
    /// The last command of Genesis, which enters the orders of the day before.
    genesis: Seq,
    /// A mass cancel of an act has canceled it: the command, and whether a risk officer asked.
    swept: Option<(Seq, bool)>,
    steps: Vec<Step>,
}

pub(super) fn follow(day: &Day, hits: &[Hit]) -> anyhow::Result<Vec<Found>> {
    if hits.is_empty() {
        return Ok(Vec::new());
    }
    let way = |&hit: &Hit| Way {
        hit,
        urn: hit.first,
        reference: None,
        shown: None,
        matches: BTreeSet::new(),
        command: Seq(0),
        genesis: Seq(0),
        swept: None,
        steps: Vec::new(),
    };
    let mut ways: Vec<Way> = hits.iter().map(way).collect();
    let (mut roster, mut recorder) = (Roster::of(&day.genesis), Recorder::default());
    let mut acts: BTreeMap<Seq, Record> = BTreeMap::new();
    day.read(|logged| match logged {
        Logged::Command(seq, _, Command::Genesis(_)) => {
            ways.iter_mut().for_each(|way| way.genesis = seq);
        }
        Logged::Command(seq, time, command) => {
            ways.iter_mut().for_each(|way| way.command(day, seq, time, command));
        }
        Logged::Event(seq, time, event) => {
            if let Some(record) = recorder.take(&event.body).filter(Record::is_done) {
                roster.apply(&record.deed);
                acts.insert(record.acted.number, record);
            }
            for way in &mut ways {
                if let EventBody::Swept(swept) = event.body
                    && let Some(act) = acts.get(&swept.act)
                    && way.was_canceled_by(act, event.head.command, &acts)
                {
                    way.swept = None;
                    way.push(day.step(time, swept.act, "act", act_text(act)));
                }
                if let Some((stage, text)) = way.event(day, &roster, event) {
                    let [report, feed] =
                        [event.head.report, event.head.feed].map(|n| (n > 0).then_some(n));
                    let step = day.step(time, event.head.command, stage, text);
                    way.push(Step { event: Some(seq.0), report, feed, ..step });
                }
            }
        }
    })?;
    let found = |Way { hit, steps, .. }| {
        let session = roster.sessions.get(usize::from(hit.session.0));
        let user = session.map_or("?".into(), |session| session.spec.user.text());
        let name = format!("{user}:{}", hit.first.0);
        Found { day: day.name.clone(), kind: "order", name, found_by: hit.found_by, steps }
    };
    Ok(ways.into_iter().map(found).collect())
}

impl Way {
    fn command(&mut self, day: &Day, seq: Seq, time: Nanos, command: &Command<'_>) {
        let Some((head, body)) = command.message() else { return };
        if head.session != self.hit.session {
            return;
        }
        let (mut text, cl_ord_id) = match *body {
            MessageBody::Enter(m) | MessageBody::EnterWith(m, _) if m.urn == self.urn => {
                let (urn, shares, price) = (m.urn.0, m.quantity.0, price_text(m.price));
                let mut text =
                    format!("order {urn}: {} {shares} {} at {price}", verb(m.side), m.symbol);
                if m.display == b'N' {
                    text += ", hidden";
                }
                text += match m.cross {
                    b'O' | b'H' => ", on open",
                    b'C' => ", on close",
                    _ => "",
                };
                if m.flags & FLAG_POST_ONLY != 0 {
                    text += ", post-only";
                }
                if let Some(prevention) = Prevention::of_flags(m.flags) {
                    text += &format!(", self-match {}", prevention.text());
                }
                (text, m.cl_ord_id)
            }
            MessageBody::Replace(m) if m.old_urn == self.urn => {
                let (old, new, shares, price) =
                    (m.old_urn.0, m.urn.0, m.quantity.0, price_text(m.price));
                (format!("replace order {old} by {new}: {shares} in all at {price}"), m.cl_ord_id)
            }
            MessageBody::Cancel(m) if m.urn == self.urn => {
                let keep = if m.quantity.0 > 0 {
                    format!(" down to {}", m.quantity.0)
                } else {
                    String::new()
                };
                (format!("cancel order {}{keep}", m.urn.0), ClOrdId::BLANK)
            }
            MessageBody::Unparsed(m) if m.has_urn == 1 && m.urn == self.urn => {
                (format!("a message with URN {} that could not be read", m.urn.0), m.cl_ord_id)
            }
            MessageBody::MassCancel(m) if m.urn == self.urn => {
                ("mass cancel".into(), ClOrdId::BLANK)
            }
            MessageBody::SwitchEntry(m) if m.urn == self.urn => {
                let verb = if m.enable == 1 { "enable" } else { "disable" };
                (format!("{verb} order entry"), ClOrdId::BLANK)
            }
            _ => return,
        };
        match command {
            Command::MessageFrom(.., Origin { client_id, key }) => {
                text += &format!(", client order id {client_id:?}, API key {key:?}");
            }
            _ if !cl_ord_id.is_blank() => text += &format!(", client order id {cl_ord_id:?}"),
            _ => {}
        }
        self.command = seq;
        self.push(day.step(head.received, seq, "received", text));
        let text = format!("command {}, the session's message {}", seq.0, head.client_seq);
        self.push(day.step(time, seq, "sequenced", text));
    }

    /// Stage and words, if the event is about this order.
    fn event(
        &mut self,
        day: &Day,
        roster: &Roster,
        event: &Event,
    ) -> Option<(&'static str, String)> {
        let answers = event.head.command == self.command;
        let is_own = |reference| [self.reference, self.shown].contains(&Some(reference));
        let is_carried = |urn| {
            (event.head.command, event.head.session, urn)
                == (self.genesis, self.hit.session, self.urn)
        };
        Some(match event.body {
            EventBody::Conditioned(m)
                if answers || (m.session, m.urn) == (self.hit.session, self.urn) =>
            {
                ("terms", conditions_text(&m, day.genesis.midnight))
            }
            EventBody::Restated(m) if is_own(m.order_ref) => {
                self.shown = Some(m.shown_ref);
                let stage = if m.reason == b'T' { "triggered" } else { "new peak" };
                (stage, format!("{} shares, reference {} on the feed", m.quantity.0, m.shown_ref.0))
            }
            EventBody::Broken(m) if self.matches.contains(&(m.match_number, m.side.index())) => {
                let (shares, price, number) =
                    (m.quantity.0, money(m.price.0.into()), m.match_number.0);
                let fee = fee_text(m.fee);
                ("busted", format!("match {number} is reversed: {shares} at {price}{fee}"))
            }
            EventBody::Accepted(m) if answers || is_carried(m.urn) => {
                self.reference = Some(m.order_ref);
                let account =
                    roster.shown_account(m.account).map_or("?".into(), |account| account.text());
                let rests = if m.on_book == 1 { ", rests in the book" } else { "" };
                ("accepted", format!("reference {}, account {account}{rests}", m.order_ref.0))
            }
            // The second case: the id is that of a later message about an order that had ended.
            EventBody::Replaced(m)
                if answers || (event.head.session, m.urn) == (self.hit.session, self.urn) =>
            {
                (self.urn, self.reference) = (m.urn, Some(m.order_ref));
                let (urn, reference, price) = (m.urn.0, m.order_ref.0, money(m.price.0.into()));
                let open = m.quantity.0;
                (
                    "replaced",
                    format!("by order {urn}, reference {reference}: {open} open at {price}"),
                )
            }
            EventBody::Rested(m) if is_own(m.order_ref) => {
                ("rests", format!("{} at {}", m.quantity.0, money(m.price.0.into())))
            }
            EventBody::Executed(m) if is_own(m.order_ref) => {
                let (shares, price, number) =
                    (m.quantity.0, money(m.price.0.into()), m.match_number.0);
                let role = match m.liquidity {
                    b'A' => "as the resting order",
                    b'J' => "as the hidden resting order",
                    b'O' => "in the opening auction",
                    b'K' => "in the re-opening auction",
                    b'C' => "in the closing auction",
                    _ => "as the incoming order",
                };
                self.matches.insert((m.match_number, m.side.index()));
                let (open, fee) = (m.leaves.0, fee_text(m.fee));
                (
                    "executed",
                    format!("{shares} at {price}, match {number}, {role}{fee}; {open} open"),
                )
            }
            EventBody::Canceled(m) if is_own(m.order_ref) => {
                let officer = m.by == CanceledBy::Officer as u8;
                let by_act = officer || m.by == CanceledBy::Operator as u8;
                self.swept = by_act.then_some((event.head.command, officer));
                ("canceled", format!("{} shares {}; {} open", m.decrement.0, cause(&m), m.leaves.0))
            }
            EventBody::Rejected(m) if answers || is_carried(m.urn) => {
                let why = Barred::from_byte(m.barred).map_or(reject_text(m.reason), Barred::text);
                ("rejected", format!("{:#06X}: {why}", m.reason))
            }
            EventBody::CancelRefused(_) if answers => {
                ("rejected", "the venue is halted, or the symbol's auction runs".into())
            }
            EventBody::MassCanceled(m)
                if (event.head.session, m.urn) == (self.hit.session, self.urn) =>
            {
                ("done", format!("{} orders are canceled", m.count))
            }
            EventBody::EntrySwitched(_) if answers => ("done", "order entry is switched".into()),
            EventBody::Applied(_) if answers => (
                "ignored",
                "it changed nothing: no such order was open, or the URN was used".into(),
            ),
            _ => return None,
        })
    }

    /// `act` has finished its mass cancel in command `finished`. The first step of a mass cancel belongs to the act's own
    /// command. The later ones are made in the order of the acts, for operators and for risk officers.
    fn was_canceled_by(&self, act: &Record, finished: Seq, acts: &BTreeMap<Seq, Record>) -> bool {
        self.swept.is_some_and(|(command, officer)| match acts.contains_key(&command) {
            true => act.acted.number == command,
            false => act.acted.number != finished && officer != act.acted.member.is_blank(),
        })
    }

    fn push(&mut self, step: Step) {
        self.steps.push(Step { has_id: self.urn == self.hit.urn, ..step });
        if self.steps.len() > STEPS_MAX {
            let middle = &self.steps[ENDS_KEPT..=STEPS_MAX - ENDS_KEPT];
            let at = ENDS_KEPT + middle.iter().position(|step| !step.has_id).unwrap_or(0);
            let omitted = self.steps.remove(at).omitted_before + 1;
            self.steps[at].omitted_before += omitted;
        }
    }
}

/// Who took shares off the order, and why.
fn cause(canceled: &Canceled) -> String {
    use CanceledBy::*;
    let known = [
        (Client, "by the client"),
        (Throttle, "by the gateway: a replace was above the session's rate"),
        (Disconnect, "by cancel on disconnect"),
        (EndOfDay, "at the end of the day"),
        (Operator, "by an operator"),
        (Officer, "by the firm's risk officer"),
        (Prevention, "by self-match prevention"),
        (MatchLimit, "because the order reached matches_max"),
        (
            Carry,
            "because its symbol has had a rename, a split, a dividend or a new reference price",
        ),
        (Capacity, "because the venue had no reference or price level left"),
    ];
    match known.iter().find(|(by, _)| *by as u8 == canceled.by) {
        Some((Carry, _)) if canceled.refused != 0 => {
            format!("because the order does not fit this day: {}", reject_text(canceled.refused))
        }
        Some((Operator, _)) if canceled.refused != 0 => {
            format!(
                "because an operator's repair of a price has raised its limit: {}",
                reject_text(canceled.refused)
            )
        }
        Some((Capacity, _)) if canceled.refused > RejectReason::ProcessingError as u16 => {
            format!("because there was {}", reject_text(canceled.refused))
        }
        Some((Capacity, text)) => text.to_string(),
        _ if canceled.refused != 0 => {
            format!("because its replace was refused: {}", reject_text(canceled.refused))
        }
        Some((_, text)) => text.to_string(),
        None => format!("({})", cancel_text(canceled.reason)),
    }
}

fn conditions_text(m: &Conditioned, midnight: Nanos) -> String {
    let price = |price: Price| money(price.0.into());
    let parts = [
        (m.earlier.0 != 0)
            .then(|| format!("carried over, with reference {} on the day before", m.earlier.0)),
        Some(format!("limit {}", price(m.limit))),
        (m.peak.0 != 0).then(|| format!("peak {}", m.peak.0)),
        (m.stop.0 != 0).then(|| format!("stop {}", price(m.stop))),
        (m.expires.0 != 0)
            .then(|| format!("expires at {}", time_of_day(m.expires.since(midnight)))),
        (m.last_date != 0).then(|| format!("last date {}", date_text(m.last_date.into()))),
        m.group().map(|group| format!("group {group}")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn fee_text(fee: i64) -> String {
    if fee == 0 { String::new() } else { format!(", fee {}", signed_money(fee)) }
}

fn verb(side: u8) -> String {
    match Side::of_order(side) {
        Some(Side::Buy) => "buy".into(),
        Some(Side::Sell) => ShortMark::from_letter(side)
            .map_or("sell".into(), |mark| format!("sell {}", mark.word())),
        None => format!("side {:?}", char::from(side)),
    }
}

fn price_text(price: u64) -> String {
    if price == u64::from(Price::MARKET.0) { "market".into() } else { money(price) }
}
