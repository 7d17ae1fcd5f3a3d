//! The connection of `rialto order`: logs in, sends one message, prints reports until what it caused is
//! there, logs off.

use super::REFUSED;
use super::cancel_all::Fate;
use super::details::{Details, Tail};
use super::output::Output;
use super::requests::Answer;
use anyhow::bail;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Instructions, Notice, Outbound, Response};
use rialto_base::wire::session::RefusedCode;
use rialto_client::Order;
use rialto_client::broker::*;
use rialto_net::UdpPort;
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::process::ExitCode;
use std::time::Duration;

/// After a message is settled, reports are still printed for this long.
const AFTER_NS: u64 = 20_000_000;

pub(super) struct Session {
    refused_by: Option<SocketAddrV4>,
    pub(super) broker: Broker<UdpPort>,
    pub(super) clock: SystemClock,
    pub(super) own: OwnOrders,
    pub(super) silent_after_ns: u64,
    /// Reports of before are not printed.
    quiet: bool,
    /// Orders that this command is about, the open one first.
    watched: [Urn; 2],
    /// Orders that `cancel all` is about, and what became of each.
    pub(super) fates: BTreeMap<Urn, Fate>,
    /// The mass cancel or the switch of order entry that was sent, and its answer.
    pub(super) request: Option<(Urn, Option<Answer>)>,
    pub(super) output: Output,
    /// `None` where the day's logs cannot be read.
    tail: Option<Tail>,
    /// Those of the order that was sent.
    asked: Instructions,
    /// A Rejected with this reason is not printed, and makes this `None`.
    pub(super) unsaid: Option<u16>,
    /// Timestamp of the answer to a query, which is not printed.
    venue_time: Option<u64>,
}

/// What one poll brought, as far as a verb waits for it.
#[derive(Default)]
pub(super) struct Progress {
    settled: Option<Settled>,
    pub(super) refused: Option<RefusedCode>,
    pub(super) gone: Option<Gone>,
    /// The exchange refused a watched order, or to cancel one.
    rejected: bool,
    /// A watched order changed; with `canceled`, it lost shares.
    changed: bool,
    canceled: bool,
    /// A node of a cluster refused the login, because it does not lead.
    not_leader: bool,
    pub(super) any: bool,
}

impl Progress {
    /// Takes over what a report changed about the `watched` orders.
    fn note(&mut self, change: &Change, watched: &[Urn]) {
        match change {
            Change::Rejected { urn, .. } | Change::CancelRefused { urn } => {
                self.rejected |= watched.contains(urn);
            }
            Change::Canceled { order, .. } if watched.contains(&order.urn) => {
                self.changed = true;
                self.canceled = true;
            }
            Change::Replaced { old, .. } if watched.contains(&old.urn) => self.changed = true,
            _ => {}
        }
    }
}

impl Session {
    pub(super) fn new(
        broker: Broker<UdpPort>,
        timeout_ms: u64,
        output: Output,
        tail: Option<Tail>,
    ) -> Session {
        Session {
            broker,
            clock: SystemClock::new(),
            own: OwnOrders::new(),
            silent_after_ns: timeout_ms.saturating_mul(1_000_000),
            quiet: true,
            watched: [Urn(0); 2],
            fates: BTreeMap::new(),
            request: None,
            output,
            tail,
            asked: Instructions::default(),
            unsaid: None,
            refused_by: None,
            venue_time: None,
        }
    }

    /// The address that has refused a login, or else the one in use.
    pub(super) fn gateway(&self) -> SocketAddrV4 {
        self.refused_by.unwrap_or(self.broker.gateway())
    }

    /// Own orders, whole once [`Session::log_in`] is done.
    pub(super) fn own(&self) -> &OwnOrders {
        &self.own
    }

    pub(super) fn poll(&mut self) -> Progress {
        let mut progress = Progress::default();
        let (own, quiet, watched) = (&mut self.own, self.quiet, self.watched);
        let (fates, request, output) = (&mut self.fates, &mut self.request, self.output);
        let work = self.broker.poll_with_bytes(self.clock.now(), |event, block| {
            // Nodes that do not lead can say so for ever: that is no answer of the exchange.
            if matches!(event, BrokerEvent::Refused { why: RefusedCode::NotLeader, .. }) {
                progress.not_leader = true;
                return;
            }
            progress.any = true;
            if let Some((urn, answer @ (None | Some(Answer::Running)))) = request {
                *answer = Answer::of(*urn, &event, block).or(*answer);
            }
            match event {
                BrokerEvent::Report { number, report } => {
                    let mut details = Details { instructions: self.asked, event: None };
                    let is_said = match report {
                        // Who sent a request says what these two mean for it.
                        Outbound::NotApplied(_) | Outbound::Rejected(_) if request.is_some() => {
                            false
                        }
                        _ if quiet => false,
                        Outbound::Rejected(m) => {
                            self.unsaid.take_if(|reason| *reason == m.reason).is_none()
                        }
                        Outbound::Canceled(m) => {
                            details.instructions = own.instructions(m.urn);
                            true
                        }
                        Outbound::QueryResponse(m) => {
                            self.venue_time = Some(m.timestamp);
                            false
                        }
                        _ => true,
                    };
                    if is_said {
                        details.event =
                            self.tail.as_mut().and_then(|tail| tail.event(number, block));
                        output.report(&report, block, &details);
                    }
                    if let Some(change) = own.apply_block(block) {
                        Fate::note(fates, &change);
                        progress.note(&change, &watched);
                    }
                }
                BrokerEvent::Settled(settled) => progress.settled = Some(settled),
                BrokerEvent::Refused { why, gateway, .. } => {
                    (progress.refused, self.refused_by) = (Some(why), Some(gateway))
                }
                BrokerEvent::Disconnected(gone) => progress.gone = Some(gone),
                BrokerEvent::SessionChanged { .. } => own.clear(),
                BrokerEvent::UnknownReport { .. } => {
                    if !quiet && let Ok(response) = Response::decode(block) {
                        output.response(&response);
                    }
                    if !quiet && let Ok(notice) = Notice::decode(block) {
                        output.notice(&notice);
                    }
                    own.apply_block(block);
                }
                BrokerEvent::LoggedIn(_) | BrokerEvent::LoggedOff | BrokerEvent::EndOfDay => {}
            }
        });
        if work == 0 {
            std::thread::sleep(Duration::from_micros(100));
        }
        progress
    }

    /// Returns why the exchange refused. Err: none of the broker's `gateways` serves.
    pub(super) fn log_in(
        &mut self,
        gateways: &[SocketAddrV4],
    ) -> anyhow::Result<Option<RefusedCode>> {
        let (mut heard, mut has_follower) = (self.clock.now(), false);
        while !self.broker.is_caught_up() {
            let progress = self.poll();
            if progress.refused.is_some() {
                return Ok(progress.refused);
            }
            has_follower |= progress.not_leader;
            if progress.any {
                heard = self.clock.now();
            }
            if self.clock.now().since(heard) > self.silent_after_ns {
                let gateways: Vec<String> = gateways.iter().map(|g| g.to_string()).collect();
                let (gateways, ms) = (gateways.join(", "), self.silent_after_ns / 1_000_000);
                if has_follower {
                    bail!(
                        "no answer from a leader at {gateways} within {ms} ms: the nodes that \
                         answered do not lead. `rialto cluster status` shows which node can"
                    );
                }
                bail!(
                    "no answer from {gateways} within {ms} ms. Check that the exchange is running \
                     there (`rialto run`) and that no firewall blocks UDP; --gateway names \
                     another address"
                );
            }
        }
        self.quiet = false;
        Ok(None)
    }

    /// Asks the venue for its time, ns since midnight.
    pub(super) fn venue_time(&mut self) -> anyhow::Result<u64> {
        self.broker.query()?;
        self.settle(|session| session.venue_time.is_some())?;
        Ok(self.venue_time.unwrap_or_default())
    }

    pub(super) fn send_order(&mut self, order: &Order, follow: bool) -> anyhow::Result<ExitCode> {
        let sent = self.broker.send(order)?;
        (self.watched, self.asked) = ([sent.urn; 2], order.instructions());
        self.wait(sent, sent.urn, follow)
    }

    /// The order, or else what is open, told.
    fn open_order(&self, urn: Urn) -> Option<OwnOrder> {
        let order = self.own.get(urn).copied();
        if order.is_none() {
            let open: Vec<String> = self.own.live().map(|o| o.urn.0.to_string()).collect();
            match open.as_slice() {
                [] => {
                    eprintln!("rialto: order {} is not open; this session has no open order", urn.0)
                }
                _ => eprintln!(
                    "rialto: order {} is not open; the open orders are {}",
                    urn.0,
                    open.join(", ")
                ),
            }
        }
        order
    }

    pub(super) fn cancel(&mut self, urn: Urn, keep: u32) -> anyhow::Result<ExitCode> {
        let Some(order) = self.open_order(urn) else { return Ok(REFUSED.into()) };
        if keep >= order.open.0 {
            bail!("--keep {keep}: order {} has only {} shares open", urn.0, order.open.0);
        }
        let total = if keep == 0 { 0 } else { order.executed.0.saturating_add(keep) };
        let sent = self.broker.cancel(urn, Quantity(total))?;
        self.watched = [urn; 2];
        self.wait(sent, urn, false)
    }

    pub(super) fn replace(
        &mut self,
        old: Urn,
        quantity: u32,
        price: Price,
        follow: bool,
    ) -> anyhow::Result<ExitCode> {
        let Some(order) = self.open_order(old) else { return Ok(REFUSED.into()) };
        let total = Quantity(order.executed.0.saturating_add(quantity));
        let mut replace = ReplaceOrder::new(old, total, price);
        replace.cl_ord_id = order.cl_ord_id;
        let sent = self.broker.replace_with(&replace, self.own.instructions(old), None)?;
        self.watched = [old, sent.urn];
        self.wait(sent, sent.urn, follow)
    }

    /// Prints reports until the message is settled, and what it caused is there.
    fn wait(&mut self, sent: Sent, urn: Urn, follow: bool) -> anyhow::Result<ExitCode> {
        let mut settled: Option<Settled> = None;
        let (mut rejected, mut changed, mut canceled) = (false, false, false);
        let (mut heard, has_unsaid) = (self.clock.now(), self.unsaid.is_some());
        loop {
            let progress = self.poll();
            if has_unsaid && self.unsaid.is_none() {
                return Ok(REFUSED.into());
            }
            rejected |= progress.rejected;
            changed |= progress.changed;
            canceled |= progress.canceled;
            if let Some(s) = progress.settled.filter(|s| s.sequence == sent.sequence) {
                settled = Some(s);
            }
            if progress.any {
                heard = self.clock.now();
            }
            match progress.gone {
                Some(Gone::Displaced) => {
                    bail!("another program logged in as this user, which ended this login")
                }
                Some(Gone::Silence | Gone::TokenDead) => eprintln!("rialto: reconnecting"),
                None => {}
            }
            if let Some(why @ (RefusedCode::NoSession | RefusedCode::NotAuthorised)) =
                progress.refused
            {
                let why = refusal_text(why);
                if settled.is_none() {
                    bail!(
                        "it is not known whether the message was applied: the venue ended the login, and refuses a new one: {why}"
                    );
                }
                eprintln!("rialto: the venue ended the login, and refuses a new one: {why}");
                return Ok(REFUSED.into());
            }
            let now = self.clock.now();
            let silent = now.since(heard) > self.silent_after_ns;
            match settled {
                Some(s) => {
                    let open = self.own.get(urn).is_some();
                    // The answer is here. An exchange that has died since sends no later report.
                    let waits = (follow && open) || !(silent || self.broker.is_caught_up());
                    // The day's end ends the login, and orders with it.
                    if now.since(s.at) > AFTER_NS && (!waits || self.is_over()) {
                        break;
                    }
                }
                None if silent => bail!(
                    "no answer within {} ms: it is not known whether the message was applied. \
                     Check with `rialto order list`",
                    self.silent_after_ns / 1_000_000
                ),
                None => {}
            }
        }
        match settled.map(|s| s.by) {
            Some(SettledBy::Report | SettledBy::Applied) if rejected => Ok(REFUSED.into()),
            Some(SettledBy::Report) => Ok(ExitCode::SUCCESS),
            Some(SettledBy::Applied) if canceled && sent.urn != Urn(0) => {
                self.output.note("the replace was not valid: the exchange canceled the old order");
                Ok(REFUSED.into())
            }
            Some(SettledBy::Applied) if changed => Ok(ExitCode::SUCCESS),
            Some(SettledBy::Applied) => {
                let urn = self.watched[0].0;
                self.output.note(&format!("nothing changed: order {urn} was no longer open"));
                Ok(REFUSED.into())
            }
            Some(SettledBy::Unknown) => bail!(
                "it is not known whether the message was applied. Check with `rialto order list` \
                 before you send it again"
            ),
            Some(SettledBy::NotApplied | SettledBy::Withdrawn) | None => {
                self.output.note("not applied: the message was lost on the network; send it again");
                Ok(REFUSED.into())
            }
        }
    }

    fn is_over(&self) -> bool {
        self.broker.state() == State::Stopped
    }

    /// Says goodbye; orders stay. An exchange that does not answer finds out by itself.
    pub(super) fn log_off(&mut self) {
        self.broker.logoff();
        let from = self.clock.now();
        while !self.is_over() && self.clock.now().since(from) < 500_000_000 {
            self.poll();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_that_cannot_be_canceled_now_is_refused_and_not_gone() {
        let mut progress = Progress::default();
        progress.note(&Change::CancelRefused { urn: Urn(8) }, &[Urn(7); 2]);
        assert!(!progress.rejected, "another order");
        progress.note(&Change::CancelRefused { urn: Urn(7) }, &[Urn(7); 2]);
        assert!(progress.rejected && !progress.changed);
    }
}
