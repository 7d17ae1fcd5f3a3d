//! What a blocking [`Broker`] asks the venue: an account's balance, and a symbol's tick and bands.

use super::{Broker, lock};
use crate::broker::Sent;
use crate::{Error, Report, Session};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Balance, SymbolInfo};
use rialto_net::UdpPort;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

#[derive(Default)]
pub(super) struct Queries {
    /// Held from a query until its answer is taken, because no answer names its query.
    turn: Arc<Mutex<()>>,
    last_answer: Option<Report>,
    /// The symbols that today's venue was asked about, and has not called unknown.
    checked: BTreeSet<Symbol>,
}

impl Queries {
    /// True if `report` answers a query. A call returns it, so it does not go into the queue of reports.
    pub fn take(&mut self, report: &Report) -> bool {
        let is_answer = matches!(report, Report::Balance(_) | Report::SymbolInfo(_));
        if is_answer {
            self.last_answer = Some(*report);
        }
        is_answer
    }

    pub fn on_new_session(&mut self) {
        self.checked.clear();
    }
}

impl Broker {
    /// The cash of `account`, or with `None` of the session's default one, and its shares of `symbol`. They count all sessions of the
    /// firm.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an account or a symbol that the venue does not know; [`Error::NotApplied`] on a day that began before
    /// release 0.7; those of [`Session::send`].
    pub fn balance(
        &self,
        account: Option<AccountName>,
        symbol: Option<Symbol>,
    ) -> Result<Balance, Error> {
        match self.query(|session| session.query_balance(account, symbol))? {
            Some(Report::Balance(m)) if m.refused == 0 => Ok(m),
            Some(Report::Balance(m)) if m.refused == RejectReason::Symbol as u16 => {
                Err(unknown_symbol(m.symbol))
            }
            Some(Report::Balance(m)) => {
                Err(Error::Invalid(format!("the firm has no account {}", m.account)))
            }
            _ => Err(NO_ANSWER),
        }
    }

    /// The lot and the bands of `symbol`, and its tick at `price`, or with `None` at its present price.
    ///
    /// # Errors
    /// As [`Broker::balance`].
    pub fn symbol(&self, symbol: Symbol, price: Option<Price>) -> Result<SymbolInfo, Error> {
        match self.query(|session| session.query_symbol(symbol, price.unwrap_or_default()))? {
            Some(Report::SymbolInfo(m)) if m.refused == 0 => Ok(m),
            Some(Report::SymbolInfo(_)) => Err(unknown_symbol(symbol)),
            _ => Err(NO_ANSWER),
        }
    }

    /// Fails if the venue says that it has no such symbol. It is asked once a day, and only about a symbol of which the session has
    /// neither executions nor opening shares. Without a login nobody can be asked.
    pub(super) fn check_symbol(&self, symbol: Symbol) -> Result<(), Error> {
        let is_in_doubt = self.with(|desk| {
            let session = &desk.session;
            let is_known = session.shares(symbol) != 0
                || session.is_opening_set(symbol)
                || session.orders().position(symbol) != Default::default()
                || desk.records.queries.checked.contains(&symbol);
            !is_known && session.is_bound() && desk.is_up_to_date()
        })?;
        if !is_in_doubt {
            return Ok(());
        }
        match self.symbol(symbol, None) {
            // An older day cannot tell.
            Ok(_) | Err(Error::NotApplied(_)) => {
                self.with(|desk| _ = desk.records.queries.checked.insert(symbol))
            }
            Err(error) => Err(error),
        }
    }

    /// A query is settled after its answer, and answers come in order. So the last one is that of this query.
    fn query(
        &self,
        verb: impl FnOnce(&mut Session<UdpPort>) -> Result<Sent, Error>,
    ) -> Result<Option<Report>, Error> {
        let turn = self.with(|desk| desk.records.queries.turn.clone())?;
        let _turn = lock(&turn);
        self.request(verb)?;
        self.with(|desk| desk.records.queries.last_answer.take())
    }
}

const NO_ANSWER: Error = Error::NotApplied("the exchange has ignored the query");

fn unknown_symbol(symbol: Symbol) -> Error {
    Error::Invalid(format!("the day has no symbol {symbol}"))
}
