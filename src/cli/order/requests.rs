//! Messages that are not about one order: a mass cancel, `rialto order disable` and `enable`, and the query for the time.

use super::REFUSED;
use super::session::Session;
use rialto_base::types::*;
use rialto_client::broker::{Sent, reject_text};
use rialto_client::{Error, Report};
use serde_json::json;
use std::process::ExitCode;

/// How far the exchange is with a request that it has applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Progress {
    Done,
    /// A long mass cancel, or one that waits for the end of a halt.
    Running,
}

impl Session {
    /// Prints reports until the request is done, or no more come. A refusal is not printed, but returned.
    pub(super) fn await_done(&mut self, applied: Result<Sent, Error>) -> Result<Progress, Error> {
        self.print_unread(|report| !matches!(report, Report::Rejected(_) | Report::NotApplied(_)));
        let urn = applied?.urn;
        Ok(match self.print_until(|this| this.done == urn) {
            Ok(()) => Progress::Done,
            Err(_) => Progress::Running,
        })
    }

    /// Says why a request is not done; the exit code.
    pub(super) fn conclude(&mut self, answer: Result<Progress, Error>) -> anyhow::Result<ExitCode> {
        match answer {
            Ok(Progress::Done) => return Ok(ExitCode::SUCCESS),
            Ok(Progress::Running) => self.output.note(
                "not finished: the exchange has the request. While the venue is halted, a mass cancel waits for the \
                 end of the halt; it also waits for an auction that is making its matches",
            ),
            Err(Error::Rejected(reason)) => self.output.line(
                &format!("rejected: {reason:#06X}, {}", reject_text(reason)),
                json!({ "type": "rejected", "reason": reason }),
            ),
            Err(Error::NotApplied(_)) => self.output.note(
                "not applied: a day that began before release 0.3 does not offer this. On any other day the message \
                 was lost: send it again",
            ),
            Err(error) => return self.explain(error),
        }
        Ok(REFUSED.into())
    }

    /// Enables or disables order entry of an account, or of this session.
    pub(super) fn switch_entry(
        &mut self,
        account: Option<AccountName>,
        enable: bool,
    ) -> anyhow::Result<ExitCode> {
        let applied = self.broker.request(|session| match enable {
            true => session.enable_entry(account),
            false => session.disable_entry(account),
        });
        let answer = self.await_done(applied);
        self.conclude(answer)
    }

    /// Asks the venue for its time, ns since midnight.
    pub(super) fn ask_time(&mut self) -> anyhow::Result<u64> {
        self.broker.session(|session| session.send(rialto_base::wire::ouch::Request::Query))?;
        self.print_until(|this| this.venue_time.is_some())
            .map_err(|stop| anyhow::anyhow!("{}. The order was not sent", self.words(stop)))?;
        Ok(self.venue_time.unwrap_or_default())
    }
}
