//! Requests about many orders: a mass cancel, and `rialto order disable` and `enable`.

use super::REFUSED;
use super::session::Session;
use anyhow::bail;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Outbound, Response};
use rialto_client::broker::{BrokerEvent, Sent, SettledBy, reject_text};
use serde_json::json;
use std::process::ExitCode;

/// What became of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    Done,
    /// Applied, and not finished: a long mass cancel, or one that waits for the end of a halt.
    Running,
    /// With the reason's number.
    Rejected(u16),
    /// The day began before release 0.3, or the message was lost.
    NotApplied,
    Unknown,
}

impl Answer {
    /// What `event` says of the request `urn`. `block`: its bytes.
    pub(super) fn of(urn: Urn, event: &BrokerEvent, block: &[u8]) -> Option<Answer> {
        match event {
            BrokerEvent::UnknownReport { .. } => {
                (Response::decode(block).ok()?.request.urn() == urn).then_some(Answer::Done)
            }
            BrokerEvent::Report { report: Outbound::Rejected(m), .. } if m.urn == urn => {
                Some(Answer::Rejected(m.reason))
            }
            BrokerEvent::Settled(settled) if settled.urn == urn => match settled.by {
                SettledBy::NotApplied | SettledBy::Withdrawn => Some(Answer::NotApplied),
                SettledBy::Unknown => Some(Answer::Unknown),
                SettledBy::Applied => Some(Answer::Running),
                SettledBy::Report => None,
            },
            _ => None,
        }
    }
}

impl Session {
    /// Prints reports until the request has its answer.
    pub(super) fn answer(&mut self, sent: Sent) -> anyhow::Result<Answer> {
        self.request = Some((sent.urn, None));
        self.settle(|session| matches!(session.request, Some((_, Some(_)))))?;
        // The exchange has it. If no more comes, that is the answer.
        let _ = self.settle(|session| !matches!(session.request, Some((_, Some(Answer::Running)))));
        Ok(self.request.take().and_then(|(_, answer)| answer).unwrap_or(Answer::Unknown))
    }

    /// Says why a request changed nothing; the exit code.
    pub(super) fn conclude(&self, answer: Answer) -> anyhow::Result<ExitCode> {
        match answer {
            Answer::Done => return Ok(ExitCode::SUCCESS),
            Answer::Rejected(reason) => self.output.line(
                &format!("rejected: {reason:#06X}, {}", reject_text(reason)),
                json!({ "type": "rejected", "reason": reason }),
            ),
            Answer::Running => self.output.note(
                "not finished: the exchange has the request. While the venue is halted, a mass cancel waits for the \
                 end of the halt; it also waits for an auction that is making its matches",
            ),
            Answer::NotApplied => self.output.note(
                "not applied: a day that began before release 0.3 does not offer this. On any other day the message \
                 was lost: send it again",
            ),
            Answer::Unknown => bail!("it is not known whether the request was applied: send it again"),
        }
        Ok(REFUSED.into())
    }

    /// Enables or disables order entry of an account, or of this session.
    pub(super) fn switch_entry(
        &mut self,
        account: Option<AccountName>,
        enable: bool,
    ) -> anyhow::Result<ExitCode> {
        let sent = match enable {
            true => self.broker.enable_entry(account)?,
            false => self.broker.disable_entry(account)?,
        };
        let answer = self.answer(sent)?;
        self.conclude(answer)
    }
}
