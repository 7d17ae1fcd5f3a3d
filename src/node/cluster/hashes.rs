//! Compares this node's state hash with those of the others, at Tick commands.
//!
//! A node that differs from two others stops. Of two that differ, the one that does not lead stops.

use super::report::{Report, Role};
use super::shared::Stop;
use rialto_base::types::{Nanos, Seq};
use rialto_path::board::EngineStatus;
use std::collections::BTreeMap;

/// A node that differs from the leader waits so long for a third one, which may show that the leader is wrong.
const THIRD_NS: u64 = 2_000_000_000;

/// What is known of one other node.
#[derive(Default)]
struct Comparison {
    /// A Tick and its hash that this node has not reached yet.
    ahead: Option<(Seq, u64)>,
    /// The last Tick with equal hashes.
    equal: Seq,
    /// The first Tick after that with different hashes, and when that was seen.
    differs: Option<(Seq, Nanos)>,
}

/// The comparisons with all other nodes that have this node's history.
#[derive(Default)]
pub(super) struct Hashes {
    /// The history that `nodes` are about. A command's number means nothing in another one.
    history: History,
    nodes: BTreeMap<u8, Comparison>,
}

/// Day, log and count of void commands. Nodes with different void commands differ until one has started again.
type History = (u32, u32, u32);

fn history(report: &Report) -> History {
    (report.place.day, report.place.log, report.voids)
}

impl Hashes {
    /// Compares what `others` report with what `engine` has noted. Returns why this node must stop.
    pub fn compare(
        &mut self,
        engine: &EngineStatus,
        own: &Report,
        others: &[Report],
        now: Nanos,
    ) -> Option<Stop> {
        if self.history != history(own) {
            *self = Hashes { history: history(own), ..Hashes::default() };
        }
        let is_comparable = |other: &&Report| history(other) == history(own);
        self.nodes.retain(|id, _| others.iter().filter(is_comparable).any(|other| other.id == *id));
        for other in others.iter().filter(is_comparable).filter(|other| other.tick.0 != 0) {
            let known = self.nodes.entry(other.id).or_default();
            let (tick, hash) = *known.ahead.get_or_insert((other.tick, other.tick_hash));
            if tick > own.tick {
                continue;
            }
            known.ahead = None;
            match engine.hash_at_tick(tick) {
                Some(ours) if ours == hash => (known.equal, known.differs) = (tick, None),
                Some(_) => _ = known.differs.get_or_insert((tick, now)),
                None => {}
            }
        }
        let mut different = self.nodes.iter().filter_map(|(id, known)| Some((*id, known.differs?)));
        let (from, (command, since)) = different.next()?;
        let leads = others.iter().any(|other| other.id == from && other.role == Role::Leader);
        let is_confirmed = self.nodes.values().any(|known| known.equal >= command);
        let loses = different.next().is_some() || leads && now.since(since) >= THIRD_NS;
        (loses && !is_confirmed).then_some(Stop::Diverged { command, from })
    }
}
