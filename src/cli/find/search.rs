//! The first reading of a day: which orders and acts have an id.

use super::ids::{ApiId, Wanted};
use super::{Day, Found, Logged, SHOWN_MAX};
use crate::cli::record::act_text;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Record, Recorder};
use rialto_exchange::command::{Command, MessageBody};
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::identity::{DayCode, OrderKey};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{Step, Steps};
use std::collections::{BTreeMap, BTreeSet};

/// An order that has the id.
#[derive(Clone, Copy)]
pub(super) struct Hit {
    pub session: SessionSlot,
    /// The first URN of its chain of replaces.
    pub first: Urn,
    /// The URN that has the id.
    pub urn: Urn,
    pub found_by: &'static str,
}

#[derive(Default)]
pub(super) struct Hits {
    pub orders: Vec<Hit>,
    pub acts: Vec<Found>,
    /// Uses of the id beyond [`SHOWN_MAX`] orders and acts.
    pub more: u64,
}

pub(super) fn search(day: &Day, wanted: &Wanted) -> anyhow::Result<Hits> {
    let digests = day.genesis.accounts.iter().map(|account| wanted.digest(account.name));
    let mut search = Search {
        day,
        wanted,
        of_day: wanted.of_day.filter(|_| wanted.day.as_ref() == Some(&day.name)),
        client_ids: digests.chain(ClOrdId::new(&wanted.text)).collect(),
        roster: Roster::of(&day.genesis),
        recorder: Recorder::default(),
        steps: Steps::new(DayCode::of_name(&day.name), day.genesis.identities.clone()),
        firsts: BTreeMap::new(),
        genesis: Seq(0),
        hits: Hits::default(),
    };
    day.read(|logged| match logged {
        Logged::Command(seq, _, Command::Genesis(_)) => search.genesis = seq,
        Logged::Command(_, _, command) => search.command(command),
        Logged::Event(seq, time, event) => search.event((seq, time), event),
    })?;
    Ok(search.hits)
}

struct Search<'a> {
    day: &'a Day,
    wanted: &'a Wanted,
    of_day: Option<ApiId>,
    client_ids: BTreeSet<ClOrdId>,
    roster: Roster,
    recorder: Recorder,
    steps: Steps,
    /// The first URN of each open order that has replaced another.
    firsts: BTreeMap<(SessionSlot, Urn), Urn>,
    /// The last command of Genesis.
    genesis: Seq,
    hits: Hits,
}

impl Search<'_> {
    fn command(&mut self, command: &Command<'_>) {
        let Some((head, body)) = command.message() else { return };
        let (known, urn, cl_ord_id) = match *body {
            MessageBody::Enter(m) | MessageBody::EnterWith(m, _) => (m.urn, m.urn, m.cl_ord_id),
            MessageBody::Replace(m) => (m.old_urn, m.urn, m.cl_ord_id),
            MessageBody::Unparsed(m) if m.has_urn == 1 => (m.urn, m.urn, m.cl_ord_id),
            MessageBody::MassCancel(m) => (m.urn, m.urn, ClOrdId::BLANK),
            MessageBody::SwitchEntry(m) => (m.urn, m.urn, ClOrdId::BLANK),
            _ => return,
        };
        let text = &self.wanted.text;
        let long =
            matches!(command, Command::MessageFrom(.., from) if from.client_id.as_str() == text);
        self.order(head.session, (known, urn), cl_ord_id, long);
    }

    /// A message, or an order of the day before. `long`: its whole client order id is the wanted one.
    fn order(&mut self, session: SessionSlot, urns: (Urn, Urn), cl_ord_id: ClOrdId, long: bool) {
        let (of_user, urn) = (self.wanted.of_user, urns.1);
        let is_user = |user| self.roster.session(user) == Some(session);
        let found_by = if long || self.client_ids.contains(&cl_ord_id) {
            "client order id"
        } else if of_user.is_some_and(|(user, wanted)| wanted == urn && is_user(user)) {
            "user and URN"
        } else if matches!(self.of_day, Some(ApiId::Order(id)) if id.key == OrderKey { session, urn })
        {
            "order id"
        } else {
            return;
        };
        self.hit(session, urns, found_by);
    }

    /// An event of Genesis, which enters the orders of the day before.
    fn carried(&mut self, at: (Seq, Nanos), event: &Event) {
        let Some(Step::Entered(order)) = self.steps.step(at, event) else { return };
        let OrderKey { session, urn } = order.key;
        let is_long = order.client_id.as_str() == self.wanted.text;
        self.order(session, (urn, urn), order.cl_ord_id, is_long);
        let known = self.wanted.of_day.zip(self.steps.identity(&order));
        if known.is_some_and(|(id, identity)| id.names(identity)) {
            self.hit(session, (urn, urn), "order id of an earlier day");
        }
    }

    fn event(&mut self, (seq, time): (Seq, Nanos), event: &Event) {
        let (session, number) = (event.head.session, self.wanted.number);
        let changed = self.steps.note(event);
        self.fix_ids(seq, event, changed);
        if event.head.command == self.genesis {
            self.carried((seq, time), event);
        }
        match event.body {
            EventBody::Accepted(m) if number == Some(m.order_ref.0) => {
                self.hit(session, (m.urn, m.urn), "order reference");
            }
            EventBody::Restated(m) if number == Some(m.shown_ref.0) => {
                self.hit(session, (m.urn, m.urn), "reference on the feed");
            }
            EventBody::Replaced(m) => {
                let first = self.firsts.remove(&(session, m.old_urn)).unwrap_or(m.old_urn);
                self.firsts.insert((session, m.urn), first);
                if number == Some(m.order_ref.0) {
                    self.hit(session, (m.urn, m.urn), "order reference");
                }
            }
            EventBody::Executed(m) => {
                if number == Some(m.match_number.0) {
                    self.hit(session, (m.urn, m.urn), "match number");
                } else if self.of_day == Some(ApiId::Trade(m.match_number)) {
                    self.hit(session, (m.urn, m.urn), "trade id");
                } else if self.of_day == Some(ApiId::Execution(seq)) {
                    self.hit(session, (m.urn, m.urn), "execution id");
                }
                if m.leaves.0 == 0 {
                    self.firsts.remove(&(session, m.urn));
                }
            }
            EventBody::Canceled(m) if m.leaves.0 == 0 => {
                self.firsts.remove(&(session, m.urn));
            }
            _ => {}
        }
        if let Some(record) = self.recorder.take(&event.body) {
            self.act(&record);
        }
    }

    /// `changed`: the order that the event makes or changes.
    fn fix_ids(&mut self, seq: Seq, event: &Event, changed: Option<OrderKey>) {
        let session = event.head.session;
        let (urn, found_by) = match (self.of_day, &event.body) {
            (Some(ApiId::FixOrder(_, wanted)), EventBody::Accepted(m)) if wanted == m.order_ref => {
                (m.urn, "FIX OrderID")
            }
            (Some(id), EventBody::Executed(m))
                if id == ApiId::FixExecution(m.match_number, m.side) =>
            {
                (m.urn, "FIX ExecID")
            }
            (Some(ApiId::FixReport(wanted)), body) if wanted == seq => match body {
                EventBody::Broken(m) => (m.urn, "FIX ExecID"),
                EventBody::MassCanceled(m) => (m.urn, "FIX OrderID"),
                _ => {
                    // A replace that changes only the ClOrdID has a report too.
                    let asked = self.steps.request(session).map(|request| request.about);
                    let Some(key) = changed.or(asked) else { return };
                    (key.urn, "FIX ExecID")
                }
            },
            _ => return,
        };
        self.hit(session, (urn, urn), found_by);
    }

    /// `known`: an URN under which the exchange has the order now.
    fn hit(&mut self, session: SessionSlot, (known, urn): (Urn, Urn), found_by: &'static str) {
        let first = self.firsts.get(&(session, known)).copied().unwrap_or(known);
        let is_known =
            self.hits.orders.iter().any(|hit| (hit.session, hit.first) == (session, first));
        if !is_known && self.has_room() {
            self.hits.orders.push(Hit { session, first, urn, found_by });
        }
    }

    fn act(&mut self, record: &Record) {
        let Record { acted, deed, .. } = record;
        if record.is_done() {
            self.roster.apply(deed);
        }
        let found_by = match (deed, self.wanted.number) {
            (Deed::Deposit { id, .. } | Deed::Withdraw { id, .. }, _)
                if id.text() == self.wanted.text =>
            {
                "transfer id"
            }
            (Deed::Bust { number: busted, .. }, Some(number)) if number == busted.0 => {
                "match number"
            }
            (_, Some(number)) if number == acted.number.0 => "number",
            (_, Some(number @ 1..)) if number == acted.request.0 => "request",
            _ => return,
        };
        if self.has_room() {
            let steps = vec![self.day.step(acted.time, acted.number, "act", act_text(record))];
            let (day, name) = (self.day.name.clone(), acted.number.0.to_string());
            self.hits.acts.push(Found { day, kind: "act", name, found_by, steps });
        }
    }

    /// Counts what has no room.
    fn has_room(&mut self) -> bool {
        let has_room = self.hits.orders.len() + self.hits.acts.len() < SHOWN_MAX;
        self.hits.more += u64::from(!has_room);
        has_room
    }
}
