//! The blocking client as `rialto order` uses it: prints its reports, and turns its errors into messages and exit codes.

use super::REFUSED;
use super::cancel_all::Fate;
use super::details::{Details, Tail};
use super::output::Output;
use anyhow::{anyhow, bail};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::Instructions;
use rialto_base::wire::session::RefusedCode;
use rialto_client::blocking::{Broker, Options};
use rialto_client::broker::{Gone, OrderState, refusal_text};
use rialto_client::{Error, Event, Report, Update};
use rialto_net::UdpPort;
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::process::ExitCode;
use std::time::Duration;

/// How often a wait looks at its condition while no report comes.
const LOOK_EVERY: Duration = Duration::from_millis(1);
/// Longest wait for the answer to the logoff. An exchange ends a silent login by itself.
const LOGOFF_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) struct Session {
    pub(super) broker: Broker,
    pub(super) output: Output,
    timeout: Duration,
    /// `None` where the day's logs cannot be read.
    tail: Option<Tail>,
    /// Those of the order that was sent. Its Accepted repeats only some.
    pub(super) asked: Instructions,
    /// Those of the open orders, by their first reference. They explain a Canceled.
    instructions: BTreeMap<Urn, Instructions>,
    /// The orders that are to be canceled or replaced, and what became of each.
    pub(super) fates: BTreeMap<Urn, Fate>,
    /// The last mass cancel or switch of order entry that is done.
    pub(super) done: Urn,
    /// Timestamp of the answer to a query, ns since midnight.
    pub(super) venue_time: Option<u64>,
    /// Set when no more reports can come.
    end: Option<Stop>,
}

/// Why a wait has ended before its condition held.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stop {
    /// Nothing came for the time of `--timeout-ms`.
    Silence,
    /// The day is over, or this program has logged off.
    Closed,
    /// Another program has logged in as this user.
    Displaced,
    /// The venue has ended the login, and refuses a new one.
    Refused(RefusedCode),
}

impl Session {
    /// Begins to log in. A wait ends when the exchange has been silent for `timeout`.
    pub(super) fn start(
        session: rialto_client::Session<UdpPort>,
        timeout: Duration,
        output: Output,
        tail: Option<Tail>,
    ) -> Result<Session, Error> {
        let mut options = Options::default();
        options.timeout = timeout;
        options.waits_while_served = true;
        // The reports of a mass cancel come faster than they are printed, and none may be left out. While the output blocks,
        // nothing is sent. So the queue gets at most the reports that the session's open orders can still have.
        options.unread_max = usize::MAX;
        Ok(Session {
            broker: Broker::start(session, options)?,
            output,
            timeout,
            tail,
            asked: Instructions::default(),
            instructions: BTreeMap::new(),
            fates: BTreeMap::new(),
            done: Urn(0),
            venue_time: None,
            end: None,
        })
    }

    /// Waits for the login, and does not print the earlier reports of the day. Returns the gateway that has refused the
    /// login, and why. An error if none of `gateways` serves.
    pub(super) fn log_in(
        &mut self,
        gateways: &[SocketAddrV4],
    ) -> anyhow::Result<Option<(SocketAddrV4, RefusedCode)>> {
        while let Some(event) = self.broker.next_event(self.timeout)? {
            match event {
                Event::Ready => return Ok(None),
                Event::Report(update) => self.note(&update),
                Event::LoginRefused(why) => {
                    // There is none if a later attempt has succeeded meanwhile.
                    if let Some((gateway, _)) = self.broker.session(|session| session.refusal()) {
                        return Ok(Some((gateway, why)));
                    }
                }
                _ => {}
            }
        }
        let gateways = gateways.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let ms = self.timeout.as_millis();
        match self.broker.session(|session| session.refusal()) {
            Some((_, RefusedCode::NotLeader)) => bail!(
                "no answer from a leader at {gateways} within {ms} ms: the nodes that answered do not \
                 lead. `rialto cluster status` shows which node can"
            ),
            _ => bail!(
                "no answer from {gateways} within {ms} ms. Check that the exchange is running there \
                 (`rialto run`) and that no firewall blocks UDP; --gateway names another address"
            ),
        }
    }

    /// Logs off, and prints the reports that come before the answer. Orders stay.
    pub(super) fn log_off(mut self) {
        let _ = self.broker.close_within(LOGOFF_TIMEOUT); // the exit code is that of the order
        self.print_unread(|_| true);
    }

    /// Prints reports until `is_done` holds, and all that came before are printed.
    pub(super) fn print_until(&mut self, is_done: impl Fn(&Session) -> bool) -> Result<(), Stop> {
        let clock = SystemClock::new();
        let mut heard = clock.now();
        while !is_done(self) {
            if let Some(end) = self.end {
                return Err(end);
            } else if self.print_next(LOOK_EVERY, |_| true) {
                heard = clock.now();
            } else if Duration::from_nanos(clock.now().since(heard)) > self.timeout {
                return Err(Stop::Silence);
            }
        }
        self.print_unread(|_| true);
        Ok(())
    }

    /// Reads the reports that have come, and prints those that are `wanted`. Does not wait.
    pub(super) fn print_unread(&mut self, wanted: fn(&Report) -> bool) {
        while self.print_next(Duration::ZERO, wanted) {}
    }

    /// False if nothing came within `timeout`.
    fn print_next(&mut self, timeout: Duration, wanted: fn(&Report) -> bool) -> bool {
        if self.end.is_some() {
            return false;
        }
        match self.broker.next_event(timeout) {
            Ok(None) => return false,
            Ok(Some(Event::Report(update))) => {
                if wanted(&update.report) {
                    self.print(&update);
                }
                self.note(&update);
            }
            Ok(Some(Event::Disconnected(Gone::Displaced))) => self.end = Some(Stop::Displaced),
            Ok(Some(Event::Disconnected(_))) => eprintln!("rialto: reconnecting"),
            Ok(Some(Event::LoginRefused(
                why @ (RefusedCode::NoSession | RefusedCode::NotAuthorised),
            ))) => self.end = Some(Stop::Refused(why)),
            Ok(Some(Event::EndOfDay)) | Err(_) => self.end = Some(Stop::Closed),
            Ok(Some(_)) => {}
        }
        true
    }

    fn print(&mut self, &Update { number, report, order, .. }: &Update) {
        let instructions = match (report, order) {
            (Report::Query(_) | Report::Unknown(_), _) => return,
            (Report::Canceled(..), Some(order)) => {
                self.instructions.get(&order.first_urn).copied().unwrap_or_default()
            }
            (Report::Canceled(..), None) => Instructions::default(),
            _ => self.asked,
        };
        let event = self.tail.as_mut().and_then(|tail| tail.event(number, &report));
        self.output.report(&report, &Details { instructions, event });
    }

    fn note(&mut self, &Update { report, order, .. }: &Update) {
        match report {
            Report::Accepted(m) => _ = self.instructions.insert(m.urn, m.instructions()),
            Report::Done(m) => self.done = m.urn,
            Report::Query(m) => self.venue_time = Some(m.timestamp),
            _ => {}
        }
        if let Some(ended) = order.filter(|order| order.state != OrderState::Live) {
            self.instructions.remove(&ended.first_urn);
        }
        Fate::note(&mut self.fates, &report, order);
    }

    /// Prints the reports that have come, and says what `error` of a message means; the exit code.
    pub(super) fn explain(&mut self, error: Error) -> anyhow::Result<ExitCode> {
        self.print_unread(|_| true);
        match error {
            Error::Timeout(_) => return Err(self.in_doubt(self.end.unwrap_or(Stop::Silence))),
            // In these two cases the report has said why.
            Error::Rejected(_) => {}
            _ if self.fates.values().any(|fate| *fate == Fate::Refused) => {}
            Error::ReplaceRefused(_) => {
                self.output.note("the replace was not valid: the exchange canceled the old order")
            }
            Error::NotOpen(urn) => {
                self.output.note(&format!("nothing changed: order {} was no longer open", urn.0))
            }
            Error::NotApplied(why) => {
                self.output.note(&format!("not applied: {why}; send it again"))
            }
            other => return Err(other.into()),
        }
        Ok(REFUSED.into())
    }

    /// The error for a message whose answer did not come.
    pub(super) fn in_doubt(&self, stop: Stop) -> anyhow::Error {
        anyhow!(
            "{}: it is not known whether the message was applied. Check with `rialto order list` \
             before you send it again",
            self.words(stop)
        )
    }

    /// `stop` for people.
    pub(super) fn words(&self, stop: Stop) -> String {
        match stop {
            Stop::Silence => format!("no answer within {} ms", self.timeout.as_millis()),
            Stop::Closed => "the day has ended".into(),
            Stop::Displaced => {
                "another program logged in as this user, which ended this login".into()
            }
            Stop::Refused(why) => {
                format!("the venue ended the login, and refuses a new one: {}", refusal_text(why))
            }
        }
    }
}
