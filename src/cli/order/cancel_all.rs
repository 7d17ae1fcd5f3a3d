//! `rialto order cancel all`: a mass cancel, and what became of each order. Where the exchange does not take one, each
//! order gets a cancel of its own.

use super::REFUSED;
use super::output::side_text;
use super::requests::Progress;
use super::session::Session;
use anyhow::bail;
use rialto_base::types::text::counted;
use rialto_base::types::*;
use rialto_client::broker::{OrderFilter, OrderState, OwnOrder};
use rialto_client::{Error, Report};
use rialto_net::UdpPort;
use serde_json::json;
use std::collections::BTreeMap;
use std::process::ExitCode;

/// A cancel that was lost on its way is sent again in the next round.
const ROUNDS: usize = 3;

/// What became of an order that was to be canceled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    /// Nothing yet.
    Open,
    /// By the cancel.
    Canceled,
    /// It traded before the cancel came, or its connection's end canceled it.
    Gone,
    /// It stays: the venue is halted, or the symbol's auction runs.
    Refused,
}

impl Fate {
    /// Takes over what a report changed; `order` is its order afterwards. A known order that is not among `fates` was not
    /// asked for. A login that has not read the day's reports knows no order.
    pub(super) fn note(fates: &mut BTreeMap<Urn, Fate>, report: &Report, order: Option<OwnOrder>) {
        let (urn, fate) = match (report, order.map(|order| order.state)) {
            (Report::Canceled(m), Some(OrderState::Canceled) | None)
                if m.reason == CancelReason::User as u8 =>
            {
                (m.urn, Fate::Canceled)
            }
            (Report::Canceled(m), Some(OrderState::Canceled)) => (m.urn, Fate::Gone),
            (Report::Executed(m), Some(OrderState::Filled)) => (m.urn, Fate::Gone),
            (Report::CancelRefused(m), _) => (m.urn, Fate::Refused),
            _ => return,
        };
        if order.is_none() || fates.contains_key(&urn) {
            fates.insert(urn, fate);
        }
    }
}

impl Session {
    /// Cancels the open orders that `filter` names, and says how many were canceled. `None`: the exchange has not taken the
    /// request, and [`Session::cancel_each`] can do its work.
    pub(super) fn mass_cancel(&mut self, filter: OrderFilter) -> anyhow::Result<Option<ExitCode>> {
        let applied = self.broker.request(|session| session.cancel_all(&filter));
        match self.await_done(applied) {
            Ok(Progress::Done) => Ok(Some(self.sum_up(filter))),
            // Only the exchange knows the account of an order that names none.
            Err(Error::Rejected(_) | Error::NotApplied(_)) if filter.account.is_none() => Ok(None),
            answer => self.conclude(answer).map(Some),
        }
    }

    /// The same with a cancel for each order. It needs the day's reports.
    pub(super) fn cancel_each(&mut self, filter: OrderFilter) -> anyhow::Result<ExitCode> {
        let wanted = |order: &&OwnOrder| filter.admits(order.symbol, Some(order.side));
        self.fates = self.broker.session(|session| {
            session.orders().live().filter(wanted).map(|order| (order.urn, Fate::Open)).collect()
        });
        for _ in 0..ROUNDS {
            let open: Vec<Urn> = self.with(Fate::Open).collect();
            if open.is_empty() {
                break;
            }
            for urn in open {
                self.await_window(|window| window.free_for_cancels() > 0)?;
                match self.broker.session(|session| session.cancel(urn, 0)) {
                    Ok(_) | Err(Error::NotOpen(_)) => {}
                    Err(error) => bail!("cannot cancel order {}: {error}", urn.0),
                }
            }
            self.await_window(|window| window.unsettled() == 0 && window.is_caught_up())?;
        }
        Ok(self.sum_up(filter))
    }

    /// Prints the fates of the orders that `filter` has named; the exit code.
    fn sum_up(&self, filter: OrderFilter) -> ExitCode {
        let [canceled, gone, refused, open] =
            [Fate::Canceled, Fate::Gone, Fate::Refused, Fate::Open]
                .map(|fate| self.with(fate).count() as u64);
        let text = if self.fates.is_empty() {
            let side = filter.side.map_or(String::new(), |side| format!(" {}", side_text(side)));
            let place = filter.symbol.map_or(String::new(), |symbol| format!(" in {symbol}"));
            let owner = filter.account.map_or(String::new(), |name| format!(" of account {name}"));
            format!("no open{side} order{place}{owner}")
        } else {
            format!("{} canceled, {gone} already gone", counted(canceled, "order"))
        };
        let fields = json!({ "type": "cancel_all", "canceled": canceled, "gone": gone, "still_open": refused + open });
        self.output.line(&text, fields);
        for (count, why) in [
            (refused, "the venue is halted, or an auction is running"),
            (open, "the cancels were lost; try again"),
        ] {
            if count > 0 {
                self.output.note(&format!("{} not canceled: {why}", counted(count, "order")));
            }
        }
        if refused + open > 0 { REFUSED.into() } else { ExitCode::SUCCESS }
    }

    fn with(&self, fate: Fate) -> impl Iterator<Item = Urn> + '_ {
        self.fates.iter().filter(move |(_, known)| **known == fate).map(|(urn, _)| *urn)
    }

    /// Prints reports until the connection's messages are as `is_done` wants them.
    pub(super) fn await_window(
        &mut self,
        is_done: fn(&rialto_client::Session<UdpPort>) -> bool,
    ) -> anyhow::Result<()> {
        self.print_until(|this| this.broker.session(|session| is_done(&*session)))
            .map_err(|stop| self.in_doubt(stop))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::wire::ouch::{self, Report};
    use rialto_client::broker::OwnOrders;

    fn accepted(urn: u32) -> Report {
        Report::Accepted(ouch::Accepted {
            timestamp: 0,
            urn: Urn(urn),
            side: Side::Buy,
            quantity: Quantity(10),
            symbol: Symbol::BLANK,
            price: Price(10_0000),
            tif: b'0',
            display: b'Y',
            order_ref: OrderRef(1),
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            state: b'L',
            cl_ord_id: ClOrdId::BLANK,
            appendage: ouch::Appendage::default(),
            short: None,
        })
    }

    fn canceled(urn: u32, shares: u32, reason: u8) -> Report {
        let (urn, decrement) = (Urn(urn), Quantity(shares));
        Report::Canceled(ouch::Canceled { timestamp: 0, urn, decrement, reason, refused: None })
    }

    fn executed(urn: u32, shares: u32) -> Report {
        Report::Executed(ouch::Executed {
            timestamp: 0,
            urn: Urn(urn),
            quantity: Quantity(shares),
            price: Price(10_0000),
            liquidity: b'A',
            match_number: MatchNumber(1),
        })
    }

    #[test]
    fn each_order_has_the_fate_that_its_reports_tell() {
        let mut own = OwnOrders::default();
        (1..=6).for_each(|urn| _ = own.apply(&accepted(urn)));
        let mut fates: BTreeMap<Urn, Fate> = (1..=5).map(|urn| (Urn(urn), Fate::Open)).collect();
        let refused = ouch::CancelRefused { timestamp: 0, urn: Urn(4) };
        let reports = [
            executed(1, 4), // in part, then canceled
            canceled(1, 6, b'U'),
            executed(2, 10),
            canceled(3, 10, b'Z'),
            Report::CancelRefused(refused),
            canceled(6, 10, b'U'), // not asked for
            canceled(7, 10, b'U'), // from before the login
            canceled(8, 4, b'Q'),  // the same, and it may still be open
        ];
        for report in &reports {
            let order = own.apply(report).order;
            Fate::note(&mut fates, report, order);
        }
        let found: Vec<Fate> = fates.into_values().collect();
        assert_eq!(
            found,
            [Fate::Canceled, Fate::Gone, Fate::Gone, Fate::Refused, Fate::Open, Fate::Canceled]
        );
    }
}
