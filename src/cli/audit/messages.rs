//! The brokers' messages in the command log, by the rules of the session (session.md 9), not by the exchange.
//!
//! Consumes commands, and what each broker's evidence says of its messages; tells which commands may have an effect, and
//! notes a fault for each message that is not what its broker sent, was applied twice, or ended in another way than its
//! broker was told. Must not know reports or the feed.

use super::Faults;
use super::broker_file::BrokerFile;
use super::day::Told;
use rialto_base::wire::ouch::Request;
use rialto_exchange::command::{MessageBody, MessageHead, Verdict};
use rialto_exchange::event::EventBody;
use std::collections::BTreeMap;

/// Generation of a session that nobody is bound to.
const NOT_BOUND: u32 = u32::MAX;
/// Furthest jump ahead that is not dropped (session.md 9).
const AHEAD_MAX: u64 = 65_536;

/// Who may send in a session, and which message is next.
#[derive(Default)]
pub(super) struct Binding {
    generation: u32,
    /// Client sequence of the next message that is applied.
    next: u64,
}

impl Binding {
    /// An event of the session: a login binds it, its end leaves it to nobody.
    pub(super) fn follow(&mut self, event: &EventBody) {
        match event {
            EventBody::LoggedIn(login) => self.generation = login.generation,
            EventBody::SessionEnded(_) => self.end(),
            _ => {}
        }
    }

    /// No block is applied until the next login.
    pub(super) fn end(&mut self) {
        self.generation = NOT_BOUND;
    }

    /// Whether a block is applied: of the live generation, and not below the next number.
    pub(super) fn applies(&mut self, head: &MessageHead) -> bool {
        let next = self.next.max(1);
        let applies = head.generation == self.generation
            && head.client_seq >= next
            && head.client_seq - next <= AHEAD_MAX;
        if applies {
            self.next = head.client_seq + 1;
        }
        applies
    }
}

/// The log applies a message of a broker whose evidence is here: it is what the broker sent.
pub(super) fn applied(
    file: &mut BrokerFile,
    name: &str,
    head: &MessageHead,
    body: &MessageBody,
    told: &mut Told,
    faults: &mut Faults,
) {
    let sequence = head.client_seq;
    let Some(message) = file.sent(sequence) else {
        faults.add(|| format!("the log applied message {sequence} of {name}, who never sent it"));
        return;
    };
    message.applied = message.applied.saturating_add(1);
    message.is_throttled_query = head.verdict == Verdict::Throttled as u8 && body.is_query();
    if message.applied > 1 {
        told.doubled += 1;
        faults.add(|| format!("the log applied message {sequence} of {name} twice"));
    }
    if head.verdict == Verdict::Ok as u8 && !same(&message.inbound, body) {
        faults.add(|| {
            format!("message {sequence} of {name}: sent {:?}, logged {body:?}", message.inbound)
        });
    }
}

/// The fields that say what is wanted.
fn same(sent: &Request, logged: &MessageBody) -> bool {
    match (sent, logged) {
        (Request::Enter(s), MessageBody::Enter(l) | MessageBody::EnterWith(l, _)) => {
            (s.urn, s.side, s.quantity, s.symbol, s.price, s.tif)
                == (l.urn, l.side, l.quantity, l.symbol, l.price, l.tif)
        }
        (Request::Replace(s), MessageBody::Replace(l)) => {
            (s.old_urn, s.urn, s.quantity, s.price) == (l.old_urn, l.urn, l.quantity, l.price)
        }
        (Request::Cancel(s), MessageBody::Cancel(l)) => (s.urn, s.quantity) == (l.urn, l.quantity),
        (Request::Query, MessageBody::Query) => true,
        (Request::BalanceQuery(s), MessageBody::BalanceQuery(l)) => {
            (s.account, s.symbol) == (l.account, l.symbol)
        }
        (Request::SymbolQuery(s), MessageBody::SymbolQuery(l)) => {
            (s.symbol, s.price) == (l.symbol, l.price)
        }
        _ => false,
    }
}

/// What each broker was told of its messages, against what the log applied.
pub(super) fn conclusions(
    brokers: &BTreeMap<String, BrokerFile>,
    told: &mut Told,
    faults: &mut Faults,
) {
    for (name, file) in brokers {
        for (index, message) in file.messages.iter().enumerate() {
            let sequence = file.first_sequence + index as u64;
            match message.conclusion {
                b'R' | b'K' if message.applied == 0 => {
                    told.missing += 1;
                    faults.add(|| {
                        format!(
                            "message {sequence} of {name} was acknowledged, but is not in the log"
                        )
                    });
                }
                b'N' if message.is_throttled_query => {}
                // W: the day ended before the message.
                how @ (b'N' | b'W') if message.applied > 0 => {
                    faults.add(|| {
                        format!(
                            "message {sequence} of {name} was reported as not applied ({}), but \
                             the log applied it",
                            char::from(how)
                        )
                    });
                }
                _ => {}
            }
        }
    }
}
