//! Places orders and finds them again.

use super::Trading;
use super::answers::OrderAnswer;
use super::client_ids::inner_id;
use super::desk::{Ask, Outcome};
use super::entry::has_controls;
use super::keys::Caller;
use super::kinds::{has_groups, has_short_sales, instruct, lifetime_in_call};
use super::lasting::Marks;
use super::past_ids::PastIds;
use super::reasons::{self, Wish};
use super::refusals::{
    OUTCOME_UNKNOWN, Refusal, conflict_with, do_not_repeat, never, not_today, past_day, unknown,
};
use super::requests::NewOrderRequest;
use crate::common::values::Time;
use crate::config::{Capacity, Role};
use crate::live::hours::next_opening;
use crate::live::records::Records;
use crate::live::records::accounts::*;
use crate::web::http::Problem;
use rialto_base::clock::Clock;
use rialto_base::types::*;
use rialto_base::wire::ouch::Instructions;
use rialto_client as client;
use rialto_client::broker::{NewOrder, TimeInForce};
use std::time::Duration;
use tokio::time::Instant;

/// How long a request waits for the exchange's answer.
pub const PATIENCE: Duration = Duration::from_secs(1);

/// The order as the exchange is sent it.
fn new_order(caller: &Caller, id: ClOrdId, terms: &Terms, capacity: Capacity) -> NewOrder {
    let (tif, min_quantity) = match terms.lifetime {
        Some(Lifetime::Immediate) => (TimeInForce::Immediate, None),
        Some(Lifetime::FillOrKill) => (TimeInForce::Immediate, Some(terms.shares)),
        _ => (TimeInForce::Day, None),
    };
    let side = terms.side.unwrap_or(Side::Buy);
    NewOrder {
        tif,
        min_quantity,
        account: Some(caller.account),
        cl_ord_id: id,
        capacity: capacity as u8,
        ..NewOrder::limit(side, terms.symbol, terms.shares, terms.price)
    }
}

/// The answer to a request for a new order.
pub struct Placed {
    /// False = the same request had placed it before.
    pub is_new: bool,
    /// As it stands. A change may have replaced it since.
    pub order: Order,
    /// The same in words.
    pub answer: OrderAnswer,
}

impl Trading {
    /// Places an order, or finds the one that the same request placed before.
    pub(super) async fn place(
        &self,
        caller: &Caller,
        request: &NewOrderRequest,
    ) -> Result<Placed, Refusal> {
        caller.needs(Role::Trade)?;
        let (terms, capacity) = (request.terms()?, request.capacity()?);
        let instructions = request.instructions(&terms)?;
        self.offers().admit(&terms)?;
        let desk = self.desk(caller)?;
        if instructions != Instructions::default() && self.live.read(has_controls) == Some(false) {
            return Err(not_today("post_only and self-match prevention", "0.3").into());
        }
        if instructions.group.is_some() && self.live.read(has_groups) == Some(false) {
            return Err(not_today("self_match_group", "0.6").into());
        }
        if terms.short.is_some() && self.live.read(has_short_sales) == Some(false) {
            return Err(not_today("short", "0.4").into());
        }
        let (account, client_id) = (caller.account, &request.client_order_id);
        let id = match request.is_id_made {
            true => self.inner_id(account, client_id),
            false => self.lasting_inner_id(caller, client_id).await?,
        };
        // A repeat that comes later must still find its order.
        if let Err(problem) = self.must_expire_in_its_day(&terms)
            && desk.look_up(account, id) == Some(Outcome::Never)
        {
            return Err(problem.into());
        }
        let past = self.past_ids().await;
        // Only what is sent depends on the call: a copy of the request that comes after its end is the same request.
        let in_call = |records: &Records| lifetime_in_call(records, &terms);
        let joins = request.may_join_auction().then(|| self.live.read(in_call)?).flatten();
        let sent = Terms { lifetime: joins.or(terms.lifetime), ..terms };
        let order = new_order(caller, id, &sent, capacity.unwrap_or(caller.capacity));
        let order = client::Order::of_parts(order, instruct(instructions, &sent));
        let origin = self.origin(caller, client_id);
        let order = origin.map_or(order, |origin| order.origin(origin));
        let known = desk.begin(account, id, terms, Ask::Enter(order), Some(past))?;
        // Also of a known order, which another host may have placed.
        self.note_id(id, client_id, origin);
        if known.is_none() && terms.lifetime.is_some_and(Lifetime::spans_days) {
            self.tidy_lasting();
        }
        let is_same = |order: &Order| {
            let is_for_auction =
                matches!(order.terms.lifetime, Some(Lifetime::OnOpen | Lifetime::OnClose));
            let has_joined = is_for_auction && request.may_join_auction();
            let both = capacity.zip(Capacity::of_letter(order.capacity));
            order.may_be_placed_with(&Terms {
                lifetime: terms.lifetime.filter(|_| !has_joined),
                ..terms
            }) && request.may_have_instructed(order)
                && both.is_none_or(|(asked, known)| asked == known)
        };
        let outcome = match known {
            Some(order) => Outcome::Known(order),
            None => desk.outcome(account, id, Instant::now() + PATIENCE).await,
        };
        let placed = match outcome {
            Outcome::Known(order) if is_same(&order) => {
                self.placed(account, order, known.is_none())
            }
            Outcome::Known(order) => Err(conflict_with(&order)),
            Outcome::Never => return Err(never(desk.state().cause_of(id))),
            Outcome::Unknown => Err(unknown("the exchange has not answered within a second")),
        };
        placed.map_err(|problem| match problem.status {
            503 if request.is_id_made => do_not_repeat(client_id).into(),
            _ => problem.into(),
        })
    }

    /// The ids of the last days, after a short wait if they are still being read.
    pub(super) async fn past_ids(&self) -> &PastIds {
        if let Some(today) = self.live.read(Records::today) {
            self.past_ids.wait_for(today, PATIENCE).await;
        }
        &self.past_ids
    }

    /// The exchange ends an order that is good till time with its day. So one that asks to trade on the next day too is refused.
    fn must_expire_in_its_day(&self, terms: &Terms) -> Result<(), Problem> {
        let Some(Lifetime::Seconds(seconds)) = terms.lifetime else { return Ok(()) };
        let now = self.clock.wall();
        match next_opening(&self.live.hours(), now) {
            Some(opens) if now.plus(u64::from(seconds) * 1_000_000_000) > opens => {
                Err(Problem::bad_request(format!(
                    "time_in_force gtt: the order would end with this trading day, but its time reaches into the next one, \
                     which opens at {}. Give it a shorter time, or use gtc. Nothing was sent to the exchange",
                    Time(opens)
                )))
            }
            _ => Ok(()),
        }
    }

    /// [`Trading::inner_id`], also if a change of an earlier day has given the order another client order id. Only the files of
    /// that day know `text` then. They are read only for an account that has such an order.
    pub(super) async fn lasting_inner_id(
        &self,
        caller: &Caller,
        text: &str,
    ) -> Result<ClOrdId, Problem> {
        let (account, id) = (caller.account, self.inner_id(caller.account, text));
        let may_be_former = |records: &Records| {
            records.accounts.account(account).is_some_and(|it| it.has_former_ids)
                && records.accounts.order_of_client(account, id).is_none()
        };
        if self.live.read(may_be_former) != Some(true) {
            return Ok(id);
        }
        match self.find_any(caller, &format!("client:{text}")).await {
            Ok(order) => Ok(order.cl_ord_id),
            Err(problem) if problem.status == 404 || problem.code == OUTCOME_UNKNOWN => Ok(id),
            Err(problem) => Err(problem),
        }
    }

    /// What the exchange calls the order that its client calls `text`. One that was changed on an earlier day has the id of
    /// that change.
    pub(super) fn inner_id(&self, account: AccountName, text: &str) -> ClOrdId {
        let logged =
            |records: &Records| records.accounts.continuation_of_client(account, text).copied();
        let carried = self.live.read(logged).flatten();
        carried
            .or_else(|| self.carried(account, &self.lasting.of_text(text)))
            .map_or_else(|| inner_id(account, text), |order| order.cl_ord_id)
    }

    fn carried(&self, account: AccountName, marks: &Marks) -> Option<Order> {
        self.live.read(|records| marks.order(&records.accounts, account))?
    }

    /// Forgets the ids of orders that have not come into this day. The records are read up to the session's login.
    fn tidy_lasting(&self) {
        let Some(today) = self.live.read(|records| records.accounts.day()) else { return };
        let watch = self.live.watch();
        self.lasting.tidy(today, |marks| {
            let has_ended = |records: &Records| {
                let mut found =
                    watch.accounts.iter().map(|name| marks.order(&records.accounts, *name));
                records.seq().0 > 0 && found.all(|order| order.is_none())
            };
            self.live.read(has_ended) != Some(true)
        });
    }

    fn placed(&self, account: AccountName, order: Order, is_new: bool) -> Result<Placed, Problem> {
        self.refuse_rejected(account, &order)?;
        Ok(Placed { is_new, answer: self.order_answer(&order)?, order })
    }

    /// What the exchange is to keep with an order; `None` on a day of core version 2 or older, whose exchange may reject
    /// an order that has it. An id of more than 64 bytes is left out.
    pub(super) fn origin(&self, caller: &Caller, client_id: &str) -> Option<Origin> {
        let is_kept = self
            .live
            .read(|records| records.genesis().rules().is_ok_and(|rules| rules.long_ids()))?;
        let text = |text| LongText::new(text).unwrap_or_default();
        is_kept.then(|| Origin { client_id: text(client_id), key: text(&caller.key) })
    }

    /// Keeps the text of an id for lists, unless the log has it from `origin`. Without the file they show null: no reason
    /// to refuse an order. Not under the desk's lock, which the session's thread takes: the file may be slow.
    pub(super) fn note_id(&self, id: ClOrdId, text: &str, origin: Option<Origin>) {
        if origin.is_some_and(|origin| !origin.client_id.is_empty()) {
            return;
        }
        let day = self.live.read(|records| records.day().clone());
        if let Some(Err(error)) = day.map(|day| self.ids.note(&day, id, text)) {
            tracing::warn!("client order ids: their file cannot be written: {error}");
        }
    }

    /// 422 with the exchange's reason when the order was rejected.
    fn refuse_rejected(&self, account: AccountName, order: &Order) -> Result<(), Problem> {
        let Some(Reason::Rejected(reason)) = order.reason else { return Ok(()) };
        let wish = Wish::of(account, order);
        Err(self.read(|records| reasons::problem(records, &wish, reason, order.barred()))?)
    }

    /// An order of the caller by its id, or as `client:` and its client order id. That names the newest order that
    /// changes have made of it. The first id of an earlier day's order, and its last one of yesterday, name today's order
    /// that has come of it.
    pub(super) fn find(&self, caller: &Caller, text: &str) -> Result<Order, Problem> {
        caller.needs(Role::Read)?;
        let account = caller.account;
        let not_found = || {
            let detail = "order not found: you have none of this id today";
            Problem::not_found("order_not_found", detail)
        };
        // Before the look at the records: what was not read by then may be missing there.
        let knows_all = self.must_know_all(account);
        if let Some(client) = text.strip_prefix("client:") {
            let id = self.inner_id(account, client);
            let found = match self.firms.desk(account) {
                Some(desk) => desk.look_up(account, id).ok_or_else(Problem::no_day)?,
                None => {
                    let known =
                        |records: &Records| records.accounts.order_of_client(account, id).copied();
                    self.read(known)?.map_or(Outcome::Never, Outcome::Known)
                }
            };
            return match found {
                Outcome::Known(order) => {
                    self.note_id(id, client, self.origin(caller, client));
                    self.newest_of(account, order)
                }
                Outcome::Never => knows_all.and(Err(not_found())),
                Outcome::Unknown => {
                    knows_all.and(Err(unknown("the exchange has not answered yet")))
                }
            };
        }
        let id: OrderId = text.parse().map_err(|NoOrderId| not_found())?;
        let (today, order) = self.read(|records| {
            (records.accounts.day(), records.accounts.order(account, id.key).copied())
        })?;
        if (id.day.date, id.day.incarnation) < (today.date, today.incarnation) {
            return self.continuation(account, id)?.ok_or_else(past_day);
        }
        order.filter(|_| id.day == today).ok_or_else(|| knows_all.err().unwrap_or_else(not_found))
    }

    /// Today's newest order of the chain that had `id` on an earlier day, as far as no file of that day is needed for it.
    pub(super) fn continuation(
        &self,
        account: AccountName,
        id: OrderId,
    ) -> Result<Option<Order>, Problem> {
        let logged = self.read(|records| records.accounts.continuation(account, id).copied())?;
        let carried = logged.or_else(|| self.carried(account, &self.lasting.of_id(id)));
        carried.map(|order| self.newest_of(account, order)).transpose()
    }

    /// The order as it stands by now.
    pub(super) fn again(&self, account: AccountName, order: Order) -> Result<Order, Problem> {
        let now = self.read(|records| records.accounts.order(account, order.key).copied())?;
        Ok(now.unwrap_or(order))
    }

    pub(super) fn order_answer(&self, order: &Order) -> Result<OrderAnswer, Problem> {
        let names = self.read(|records| self.names(records))?;
        Ok(OrderAnswer::new(&names, order))
    }
}
