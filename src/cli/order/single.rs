//! Messages about one order: its cancel, its replace, and the reports that follow the answer.

use super::REFUSED;
use super::cancel_all::Fate;
use super::session::{Session, Stop};
use anyhow::bail;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::Cancel;
use rialto_client::Error;
use rialto_client::blocking::Ticket;
use rialto_client::broker::{OrderState, OwnOrder};
use std::process::ExitCode;

/// After the answer, reports are still printed for this long: the executions of a new order follow its Accepted.
const AFTER_NS: u64 = 20_000_000;

impl Session {
    /// Cancels all of an order, without the day's reports. `None`: that had no effect, and [`Session::cancel`] can say why.
    pub(super) fn cancel_at_once(&mut self, urn: Urn) -> anyhow::Result<Option<ExitCode>> {
        match self.broker.request(|session| session.send(Cancel::new(urn, Quantity(0)))) {
            Ok(_) => self.await_window(|window| window.is_caught_up())?,
            Err(Error::NotApplied(_)) => return Ok(None),
            Err(error) => return self.explain(error).map(Some),
        }
        Ok(match self.fates.get(&urn) {
            Some(Fate::Canceled) => Some(ExitCode::SUCCESS),
            Some(Fate::Refused) => Some(REFUSED.into()),
            _ => None,
        })
    }

    /// Cancels an order down to `keep` open shares.
    pub(super) fn cancel(&mut self, urn: Urn, keep: u32) -> anyhow::Result<ExitCode> {
        let Some(ticket) = self.open_order(urn)? else { return Ok(REFUSED.into()) };
        let OwnOrder { open: Quantity(open), executed, .. } = ticket.status().order;
        if keep >= open {
            bail!("--keep {keep}: order {} has only {open} shares open", urn.0);
        }
        let answer = match self.broker.cancel(&ticket, keep) {
            // All its shares have traded, so the cancel came too late.
            Ok(status) if status.order.executed.0 >= executed.0 + open => Err(Error::NotOpen(urn)),
            answer => answer.map(|_| ticket),
        };
        self.print_outcome(answer, false)
    }

    /// Replaces an order by one with `open` shares.
    pub(super) fn replace(
        &mut self,
        urn: Urn,
        open: u32,
        price: Price,
        follow: bool,
    ) -> anyhow::Result<ExitCode> {
        let Some(ticket) = self.open_order(urn)? else { return Ok(REFUSED.into()) };
        let answer = self.broker.replace(&ticket, open, price);
        self.print_outcome(answer.map(|_| ticket), follow)
    }

    /// If the order is not open, says which ones are.
    fn open_order(&mut self, urn: Urn) -> anyhow::Result<Option<Ticket>> {
        match self.broker.order(urn) {
            Err(Error::NotOpen(_)) => {
                let open: Vec<String> = self.broker.session(|session| {
                    session.orders().live().map(|order| order.urn.0.to_string()).collect()
                });
                let others = match open.is_empty() {
                    true => "this session has no open order".into(),
                    false => format!("the open orders are {}", open.join(", ")),
                };
                eprintln!("rialto: order {} is not open; {others}", urn.0);
                Ok(None)
            }
            ticket => {
                self.fates.insert(urn, Fate::Open);
                Ok(Some(ticket?))
            }
        }
    }

    /// Prints what a message has caused; the exit code. With `follow` it goes on until the order has ended.
    pub(super) fn print_outcome(
        &mut self,
        answer: Result<Ticket, Error>,
        follow: bool,
    ) -> anyhow::Result<ExitCode> {
        let ticket = match answer {
            Ok(ticket) => ticket,
            Err(error) => return self.explain(error),
        };
        let clock = SystemClock::new();
        let answered = clock.now();
        let is_followed = || follow && ticket.peek().order.state == OrderState::Live;
        let is_done = |this: &Session| {
            clock.now().since(answered) > AFTER_NS
                && !is_followed()
                && this.broker.session(|session| session.is_caught_up())
        };
        loop {
            match self.print_until(is_done) {
                Err(Stop::Silence) if is_followed() => {}
                // The answer stands, also if the exchange has died since.
                Ok(()) | Err(Stop::Silence | Stop::Closed) => return Ok(ExitCode::SUCCESS),
                Err(stop @ Stop::Displaced) => bail!(self.words(stop)),
                Err(stop @ Stop::Refused(_)) => {
                    eprintln!("rialto: {}", self.words(stop));
                    return Ok(REFUSED.into());
                }
            }
        }
    }
}
