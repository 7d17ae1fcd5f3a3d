//! Changes orders.

use super::Trading;
use super::client_ids::{change_id, is_client_id};
use super::desk::{Ask, Outcome};
use super::keys::Caller;
use super::kinds::instruct;
use super::place::PATIENCE;
use super::reasons::{self, Wish};
use super::refusals::{Refusal, conflict, conflict_with, never, unknown};
use super::requests::{ChangeRequest, limit_price};
use crate::config::Role;
use crate::live::records::accounts::*;
use crate::live::upstream::Cause;
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::types::*;
use rialto_base::wire::ouch::Replace;
use rialto_base::wire::ouch::{GoodTill, Instructions};
use tokio::time::Instant;

impl Trading {
    /// Changes price, shares or both.
    pub(super) async fn change_order(
        &self,
        caller: &Caller,
        old: Order,
        request: &ChangeRequest,
    ) -> Result<Order, Refusal> {
        caller.needs(Role::Trade)?;
        let account = caller.account;
        let price = request.price.as_deref().map_or(Ok(old.terms.price), limit_price)?;
        if old.is_open() && old.terms.price == Price::MARKET && request.price.is_some() {
            let detail = "price: a market order has none. Cancel it, and place a limit order";
            return Err(Problem::bad_request(detail).into());
        }
        let total = request.shares.map_or(old.shares, Quantity);
        let terms = Terms { price, shares: total, ..old.terms };
        let id = match &request.client_order_id {
            Some(client) if is_client_id(client) => self.lasting_inner_id(caller, client).await?,
            Some(_) => {
                let detail = "client_order_id must have 1 to 64 characters";
                return Err(Problem::bad_request(detail).into());
            }
            None => self.free_change_id(account, &old, price, total)?,
        };
        let known = self.read(|records| records.accounts.order_of_client(account, id).copied())?;
        if let Some(known) = known {
            return Ok(self.changed_before(account, old, known, request)?);
        }
        if !old.is_open() {
            return Err(self.done(&old).into());
        }
        // Fewer shares keep the place in the queue. Only a new order can get a new id.
        if price == old.terms.price && total <= old.shares && request.client_order_id.is_none() {
            let order =
                if total < old.shares { self.reduce(caller, old, total).await? } else { old };
            // Another change may have come first.
            return if order.status == Status::Replaced {
                Err(self.done(&order).into())
            } else {
                Ok(order)
            };
        }
        let desk = self.own_desk(caller, &old)?;
        let client_id =
            request.client_order_id.clone().or(self.order_answer(&old)?.client_order_id);
        let origin = self.origin(caller, client_id.as_deref().unwrap_or_default());
        let mut instructions = instruct(Instructions::default(), &terms);
        // A replace repeats the time in force, without its seconds or its date.
        instructions.good_till =
            instructions.good_till.and_then(|till| GoodTill::new(till.letter(), 0));
        // The id of a change without one of the client's is made of a reference, which other orders had on earlier days.
        let past = match request.client_order_id {
            Some(_) => Some(self.past_ids().await),
            None => None,
        };
        let quantity = self.quantity_for(&old, total)?;
        let replace = Replace {
            cl_ord_id: id,
            origin,
            keeps_old: origin.is_some(),
            ..Replace::new(old.key.urn, quantity, price)
        };
        let ask = Ask::Replace(replace.with(&instructions));
        let known = desk.begin(account, id, terms, ask, past)?;
        if let Some(client) = &client_id {
            self.note_id(id, client, origin);
        }
        let order = match known {
            Some(order) => order,
            None => match desk.outcome(account, id, Instant::now() + PATIENCE).await {
                Outcome::Known(order) => order,
                Outcome::Never => {
                    let cause = desk.state().cause_of(id);
                    return Err(self.not_replaced(account, old, cause)?);
                }
                Outcome::Unknown => {
                    return Err(unknown("the exchange has not answered within a second").into());
                }
            },
        };
        self.refuse_change(account, &old, &order)?;
        // Prevention may have taken shares while the change was under way.
        let same = order.terms.price == price
            && (total.0.saturating_sub(order.prevented.0.saturating_sub(old.prevented.0))
                ..=total.0)
                .contains(&order.terms.shares.0);
        if order.replaces != Some(old.key.urn) || !same {
            return Err(conflict().into());
        }
        Ok(order)
    }

    /// What the exchange must be told so that `order` has `shares`.
    pub(super) fn quantity_for(
        &self,
        order: &Order,
        shares: Quantity,
    ) -> Result<Quantity, Problem> {
        self.read(|records| order.quantity_for(shares, records.genesis().core_version))
    }

    /// The answer to a request whose id belongs to `known` already. If the same change made that one, `old` is an order
    /// of its chain: the newest, when the request names it by a client order id.
    fn changed_before(
        &self,
        account: AccountName,
        old: Order,
        known: Order,
        request: &ChangeRequest,
    ) -> Result<Order, Problem> {
        let price = request.price.as_deref().map(limit_price).transpose()?;
        let has_terms = price.is_none_or(|price| price == known.terms.price)
            && request.shares.is_none_or(|shares| shares == known.terms.shares.0);
        // The rejection of a change of an order that had ended has no terms.
        if has_terms || known.terms.side.is_none() {
            self.refuse_change(account, &old, &known)?;
        }
        let newest = self.newest_of(account, known)?;
        // After a further change only the id of an earlier order shows that this is a late copy, and no new wish.
        let is_same = known.replaces.is_some()
            && (known.key == newest.key || old.created_seq < known.created_seq)
            && has_terms
            && self.newest_of(account, old)?.key == newest.key;
        if is_same { Ok(newest) } else { Err(conflict_with(&known)) }
    }

    /// The id of a change without one of the client's: that of the same change before, unless that was rejected.
    fn free_change_id(
        &self,
        account: AccountName,
        old: &Order,
        price: Price,
        total: Quantity,
    ) -> Result<ClOrdId, Problem> {
        self.read(|records| {
            let urn = old.key.urn.0;
            // An order that lasts takes this id into days on which its reference is another order's.
            let day = old.last_date.map_or("", |_| &**records.day());
            let id = |attempt: u32| {
                change_id(account, &format!("{day}{urn} {} {} {attempt}", price.0, total.0))
            };
            let was_rejected = |id: &ClOrdId| {
                let order = records.accounts.order_of_client(account, *id);
                order.is_some_and(|order| order.status == Status::Rejected)
            };
            // Attempts are used in their order, and a day has fewer than 2^20 of them.
            let rejected = (0..20).rev().fold(0, |rejected, bit| match rejected + (1 << bit) {
                more if was_rejected(&id(more - 1)) => more,
                _ => rejected,
            });
            id(rejected)
        })
    }

    /// Err if the exchange has rejected `new`, which was to replace `old`.
    fn refuse_change(&self, account: AccountName, old: &Order, new: &Order) -> Result<(), Problem> {
        let Some(Reason::Rejected(reason)) = new.reason else { return Ok(()) };
        let old = self.again(account, *old)?;
        // It has ended while the change was under way.
        if !old.is_open() && new.terms.side.is_none() {
            return Err(self.done(&old));
        }
        let used = self.quantity_for(&old, old.shares)?.0 - old.shares.0 + old.executed.0;
        let open = Quantity(new.terms.shares.0.saturating_sub(used));
        let wish = Wish { open, ..Wish::of(account, new) };
        Err(self.read(|records| reasons::problem(records, &wish, reason, new.barred()))?)
    }

    /// A replace made no new order: why? A day that began before release 0.3 cancels the order of one that it refuses.
    fn not_replaced(
        &self,
        account: AccountName,
        old: Order,
        cause: Option<Cause>,
    ) -> Result<Refusal, Problem> {
        let old = self.again(account, old)?;
        let Some(Reason::ReplaceRefused(reason)) = old.reason else {
            return Ok(if old.is_open() { never(cause) } else { self.done(&old).into() });
        };
        let detail = format!(
            "{}. The exchange also canceled the old order",
            rialto_client::broker::RejectWords(reason)
        );
        let status = StatusCode::UNPROCESSABLE_ENTITY;
        Ok(Problem::new(status, reasons::code(reason), detail).into())
    }
}
