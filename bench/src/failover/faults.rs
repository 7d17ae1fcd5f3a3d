//! What happens to the leader, and the calm time after it.

use super::Result;
use crate::launch::{Venue, check_interrupt, is_starting, until};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::MINUTE;
use rialto_control::status::Status;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

/// A fault is watched for so long: three election timeouts.
const WATCHED: Duration = Duration::from_millis(300);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// Each node is stopped and replaced in turn, the leader last.
    Upgrade,
    Kill,
    HandOver,
    /// The leader stands still while it is watched. Its return is watched too.
    Freeze,
}

impl Fault {
    pub fn name(self) -> &'static str {
        match self {
            Fault::Upgrade => "rolling upgrade",
            Fault::Kill => "kill",
            Fault::HandOver => "hand-over",
            Fault::Freeze => "frozen leader",
        }
    }
}

/// One fault: when it was watched, and an equally long time without any.
pub struct Struck {
    pub fault: Fault,
    pub during: Range<Nanos>,
    pub calm: Range<Nanos>,
}

/// Makes the faults, and mends the cluster after each.
pub struct Operator<'a> {
    pub venue: &'a mut Venue,
    /// The `rialto` of all nodes after the upgrade.
    pub program: &'a Path,
    pub clock: SystemClock,
}

impl Operator<'_> {
    /// Returns when the cluster is whole again, and has been calm for as long as the fault was watched.
    pub fn strike(&mut self, fault: Fault) -> Result<Struck> {
        let (leader, begun) = (self.await_calm()?, self.clock.now());
        let [next, other] = [1, 2].map(|step| (leader + step) % 3);
        match fault {
            Fault::Kill => self.venue.nodes[leader].kill()?,
            Fault::HandOver => self.promote(next)?,
            Fault::Freeze => self.venue.with_frozen(leader..leader + 1, watch)?,
            Fault::Upgrade => {
                self.upgrade(next)?;
                self.upgrade(other)?;
                self.promote(next)?;
                self.upgrade(leader)?;
            }
        }
        watch()?;
        let during = begun..self.clock.now();
        if fault == Fault::Kill {
            self.venue.nodes[leader].restart()?;
            self.venue.nodes[leader].wait_ready(check_interrupt)?;
        }
        self.await_calm()?;
        let (calm, length_ns) = (self.clock.now(), during.end.since(begun));
        std::thread::sleep(Duration::from_nanos(length_ns));
        Ok(Struck { fault, during, calm: calm..calm.plus(length_ns) })
    }

    fn promote(&self, index: usize) -> Result<()> {
        self.venue.output(self.program, &format!("cluster promote {}", index + 1)).map(drop)
    }

    fn upgrade(&mut self, index: usize) -> Result<()> {
        self.venue.replace_node(index, self.program)?;
        self.await_calm().map(drop)
    }

    /// Waits until every voter may lead, and the leader's shadow has started. Returns the leader's index.
    fn await_calm(&self) -> Result<usize> {
        let leads_all = |status: &Status| {
            status.cluster.as_ref().is_some_and(|own| {
                let is_whole = own.level == "full" && own.members.iter().all(|it| it.may_lead);
                own.leader == Some(own.row.id) && is_whole && status.snapshot.shadow_pid.is_some()
            })
        };
        until("the cluster to be whole", MINUTE, || {
            let all = self.venue.statuses().unwrap_or_default();
            let starts = all.iter().any(|it| it.snapshot.shadow_pid.is_some_and(is_starting));
            Ok(all.iter().position(leads_all).filter(|_| !starts))
        })
    }
}

fn watch() -> Result<()> {
    std::thread::sleep(WATCHED);
    check_interrupt()
}
