//! What a program sends: orders, their changes, the controls of its session, and queries.

use super::Session;
use crate::broker::{OrderFilter, OwnOrder, Sent};
use crate::{Error, Order};
use rialto_base::types::*;
use rialto_base::wire::ouch::{BalanceQuery, Cancel, Replace, Request, SwitchEntry, SymbolQuery};
use rialto_net::Port;

impl<P: Port> Session<P> {
    /// Takes a new order. Like every message, it leaves with the next flush or poll. O(1).
    ///
    /// # Errors
    /// Those of [`Order::check`] and [`Session::ready`], and [`Error::WindowFull`].
    pub fn enter(&mut self, order: &Order) -> Result<Sent, Error> {
        order.check()?;
        self.ready()?;
        self.protocol.take(order.into())
    }

    /// Replaces an open order by one of the same kind with `open` shares, at the back of the queue. Executions that are not
    /// reported yet count against `open`. If your program has not looked at all reports of its last poll, use
    /// [`Session::replace_from`]. O(log orders).
    ///
    /// A replace that is not valid cancels the old order, and no report has the new reference. In a halt it is rejected, and
    /// the old order stays.
    ///
    /// # Errors
    /// [`Error::NotOpen`]; [`Error::NotReady`] while the order or a replace of it has no answer; otherwise as
    /// [`Session::enter`].
    pub fn replace(&mut self, urn: Urn, open: u32, price: Price) -> Result<Sent, Error> {
        self.replace_from(urn, self.open_order(urn)?.executed, open, price)
    }

    /// As [`Session::replace`], for a caller that knows of `executed` shares, as [`OwnOrder::executed`] counts them. All
    /// later executions count against `open`. If they use it up, the replace is not valid, and so cancels the order.
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn replace_from(
        &mut self,
        urn: Urn,
        executed: Quantity,
        open: u32,
        price: Price,
    ) -> Result<Sent, Error> {
        let cl_ord_id = self.open_order(urn)?.cl_ord_id;
        let total = self.orders().quantity_for(urn, executed, open);
        let replace = Replace { cl_ord_id, ..Replace::new(urn, total, price) };
        let sent = self.protocol.take(replace.with(&self.orders().instructions(urn)).into())?;
        self.positions.own.note_replace(urn, sent.urn);
        Ok(sent)
    }

    /// Moves what is left of an open order to another price, at the back of the queue. However many shares execute
    /// meanwhile, the order trades no more in all than it would have.
    ///
    /// # Errors
    /// As [`Session::replace`]. [`Error::NotReady`] also while a cancel that keeps shares has no answer: the old total
    /// would undo it.
    pub fn reprice(&mut self, urn: Urn, price: Price) -> Result<Sent, Error> {
        if self.reduction.is_some() {
            return Err(Error::NotReady(
                "a cancel of some shares has no answer yet: poll, and try again",
            ));
        }
        self.replace(urn, self.open_order(urn)?.open.0, price)
    }

    /// Cancels an order down to `keep` open shares; those keep their place. With 0, the order need not be accepted yet,
    /// and if a replace of it has no answer yet, the order is canceled under whichever reference it then has.
    ///
    /// The session sends it again until the exchange has applied it, also after a lost login.
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn cancel(&mut self, urn: Urn, keep: u32) -> Result<Sent, Error> {
        let executed = self.orders().get(urn).map_or(Quantity(0), |order| order.executed);
        self.cancel_from(urn, executed, keep)
    }

    /// As [`Session::cancel`], with `executed` as in [`Session::replace_from`].
    ///
    /// # Errors
    /// As [`Session::replace`].
    pub fn cancel_from(&mut self, urn: Urn, executed: Quantity, keep: u32) -> Result<Sent, Error> {
        self.ready()?;
        if keep > 0 || self.orders().get(urn).is_none() && !self.protocol.is_under_way(urn) {
            self.open_order(urn)?;
        }
        if let Some(new) = self.unanswered_replacement(urn) {
            self.protocol.take_cancel(Cancel::new(new, Quantity(0)).into())?;
        }
        let total =
            if keep == 0 { Quantity(0) } else { self.orders().quantity_for(urn, executed, keep) };
        let sent = self.protocol.take_cancel(Cancel::new(urn, total).into())?;
        if keep > 0 {
            self.reduction = Some(sent.sequence);
        }
        Ok(sent)
    }

    /// Cancels the open orders that `filter` admits. [`Report::Done`](crate::Report::Done) follows the last Canceled. It works as soon as the
    /// session is logged in, also while the earlier reports of the day still come. O(1).
    ///
    /// It is sent again as a cancel is, but not if a later order has overtaken it: it would cancel that one too.
    ///
    /// # Errors
    /// Those of [`Session::ready`], and [`Error::WindowFull`].
    pub fn cancel_all(&mut self, filter: &OrderFilter) -> Result<Sent, Error> {
        if self.protocol.is_bound() { self.owned() } else { self.ready() }?;
        self.protocol.take_cancel(filter.into())
    }

    /// Makes the exchange reject new orders and replaces until [`Session::enable_entry`] or the end of the day: those of `account`
    /// from all sessions, or with `None` all of this session. Resting orders stay, and cancels work. [`Report::Done`](crate::Report::Done)
    /// follows.
    ///
    /// # Errors
    /// Those of [`Session::send`].
    pub fn disable_entry(&mut self, account: Option<AccountName>) -> Result<Sent, Error> {
        self.switch_entry(account, false)
    }

    /// Undoes [`Session::disable_entry`] of the same `account`.
    ///
    /// # Errors
    /// Those of [`Session::send`].
    pub fn enable_entry(&mut self, account: Option<AccountName>) -> Result<Sent, Error> {
        self.switch_entry(account, true)
    }

    /// Asks for the cash of `account`, or with `None` of the session's default one, and for its shares of `symbol`.
    /// [`Report::Balance`](crate::Report::Balance) follows, and counts all reports before it. A day that began before release
    /// 0.7 answers with NotApplied.
    ///
    /// # Errors
    /// Those of [`Session::send`].
    pub fn query_balance(
        &mut self,
        account: Option<AccountName>,
        symbol: Option<Symbol>,
    ) -> Result<Sent, Error> {
        let (account, symbol) = (account.unwrap_or_default(), symbol.unwrap_or_default());
        self.send(Request::BalanceQuery(BalanceQuery { account, symbol }))
    }

    /// Asks for the lot and the bands of `symbol`, and for its tick at `price`. `Price(0)` means its present price.
    /// [`Report::SymbolInfo`](crate::Report::SymbolInfo) follows. A day that began before release 0.7 answers with NotApplied.
    ///
    /// # Errors
    /// Those of [`Session::send`].
    pub fn query_symbol(&mut self, symbol: Symbol, price: Price) -> Result<Sent, Error> {
        self.send(Request::SymbolQuery(SymbolQuery { symbol, price: price.0.into() }))
    }

    fn switch_entry(&mut self, account: Option<AccountName>, enable: bool) -> Result<Sent, Error> {
        let firm = account.unwrap_or(AccountName::BLANK);
        self.send(Request::SwitchEntry(SwitchEntry { urn: Urn(0), firm, enable }))
    }

    /// An order that can be changed now.
    fn open_order(&self, urn: Urn) -> Result<&OwnOrder, Error> {
        self.ready()?;
        match self.orders().get(urn) {
            Some(order) if self.unanswered_replacement(urn).is_none() => Ok(order),
            None if !self.protocol.is_under_way(urn) => Err(Error::NotOpen(urn)),
            _ => Err(Error::NotReady(
                "the order or a replace of it has no answer yet: poll, and try again",
            )),
        }
    }

    /// The new reference of a replace of this open order that has no answer yet.
    fn unanswered_replacement(&self, urn: Urn) -> Option<Urn> {
        self.orders().replacement(urn).filter(|&new| self.protocol.is_under_way(new))
    }
}
