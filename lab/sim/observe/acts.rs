//! The admin port, seen from outside: acts of the log against what operators sent, and answers against the log.
//!
//! Consumes the port's datagrams and the acts of the log; produces what contradicts. What an act does is the naive
//! exchange's matter.

use super::{Faults, Sent};
use crate::actors::{FORGED, opened, outcome_of};
use rialto_control::admin::wire::{ANSWER, Datagram, REQUEST, Wish};
use rialto_control::config::{AdminConfig, Roles};
use rialto_exchange::act::{Act, Deed, Record};
use rialto_oracle::Naive;

/// One day's.
#[derive(Default)]
pub struct Acts {
    /// The commands that the port may make of what it has received.
    allowed: Vec<Act>,
}

impl Acts {
    /// The port received a datagram.
    pub fn received(&mut self, admin: &AdminConfig, bytes: &[u8]) -> Option<()> {
        let (head, content) = opened(bytes, REQUEST)?;
        let Wish { id, deed, why } = Wish::get(&content)?;
        let operator = admin.operators.iter().find(|o| o.name == head.operator)?;
        // The only operator with fewer roles has `cash`.
        let is_permitted = operator.may == Roles::ALL
            || matches!(
                deed.open()?,
                Deed::Deposit { .. }
                    | Deed::Withdraw { .. }
                    | Deed::Dividend { .. }
                    | Deed::Show { .. }
                    | Deed::Decline { .. }
            );
        let lapse_seconds = if admin.two_people { admin.request_seconds } else { 0 };
        let (by, member) = (operator.name, operator.firm.unwrap_or_default());
        let act = Act { id, by, member, lapse_seconds, deed, why };
        if id != FORGED && is_permitted && self.allowed.last() != Some(&act) {
            self.allowed.push(act);
        }
        Some(())
    }

    /// Command `seq` is this act.
    pub fn sequenced(&self, seq: u64, bytes: &[u8], faults: &mut Faults) {
        // The port says which keys a new one replaces.
        let act = Act::get(bytes).map(without_marks);
        // It also sends the matches of a range by itself.
        let is_part =
            |act: Act| act.by.is_blank() && matches!(act.deed.open(), Some(Deed::BustPart { .. }));
        let is_allowed = |allowed: &Act| Some(without_marks(*allowed)) == act;
        if !act.is_some_and(is_part) && !self.allowed.iter().rev().any(is_allowed) {
            faults.add("an act that no operator sent", format!("command {seq}: {act:?}"));
        }
    }
}

/// With `admin.two_people_keys` the port makes two acts of a NewKey. One has the complement of its id.
fn without_marks(act: Act) -> Act {
    let Some(deed) = act.deed.open().filter(|deed| deed.new_key().is_some()) else { return act };
    Act { id: act.id.min(!act.id), deed: deed.as_asked().pack(), ..act }
}

/// The port sent this. A record in it is one of the log, and at level disk of its archive.
pub fn judge_answer(sent: &Sent, naive: &Naive, disk: bool, faults: &mut Faults) {
    if Datagram::read(&sent.bytes, ANSWER).is_none() {
        return faults.at("sent something that is no packet", format!("{:?}", sent.bytes), sent.at);
    }
    let Some((_, record)) = outcome_of(&sent.bytes) else { return };
    if !naive.acts().iter().rev().any(|logged| unbegun(logged) == unbegun(&record)) {
        faults.at("an operator is told what the log does not say", format!("{record:?}"), sent.at);
    }
    if disk && record.acted.number.0 > sent.archived {
        let what = format!("{record:?}, archived {}", sent.archived);
        faults.at("something left before its commit", what, sent.at);
    }
}

/// `record` without the progress of a range of busts, which goes on after its act and its answer.
pub(crate) fn unbegun(record: &Record) -> Record {
    match record.deed {
        deed @ Deed::BustRange { .. } => Record::new(record.acted, deed.as_asked(), record.why),
        _ => *record,
    }
}
