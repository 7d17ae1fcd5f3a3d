//! Coverage: how often the seeds have reached each limit, set each key and done each kind of act.
//!
//! A check says nothing about code that no seed reaches. So each of these has a count, and the fixed seeds must make none 0.

use crate::{Plan, Traded};
use rialto_base::limits::Limit;
use rialto_exchange::act::Packed;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The keys that both worlds must set: those that `rialto init` writes, the protections, `require_mac` and `auctions`.
const KEYS: &str = "venue.name venue.durability venue.zone venue.open venue.close venue.end venue.matches_max \
    venue.self_match venue.self_match_scope symbol.auctions \
    capacity.orders_max capacity.fair_use capacity.acts_max capacity.segment_mib capacity.hot_segments_max \
    storage.pack audit.key audit.seal gateway.listen gateway.key gateway.services_key gateway.wait_max_ms gateway.require_mac \
    feed.interface feed.a feed.b feed.repair feed.allow admin.listen admin.key admin.two_people admin.two_people_keys \
    orders.icebergs orders.hidden orders.stops orders.good_till orders.lasting_max \
    auctions.opening_seconds auctions.closing_seconds auctions.reopening_seconds operator.name operator.key \
    operator.public_key operator.may \
    session.user session.firm session.account session.allow session.key session.services";

/// Those that only a cluster has.
const CLUSTER_KEYS: &str =
    "snapshot.shadow cluster.node cluster.key cluster.voters cluster.failover cluster.member";

/// The tables of `rialto init` that are about files, the host and the services. No simulated agent reads them.
const NOT_SIMULATED: [&str; 4] = ["tables", "network", "host", "serve"];

/// True if the world of a cluster, or else that of one machine, must reach `limit`.
fn must_reach(limit: Limit, is_cluster: bool) -> bool {
    use Limit::*;
    match limit {
        SnapshotterBatch | RaftSlots | RaftEntryBytes | RaftInFlight | RaftApplyBatch => is_cluster,
        FetchChunks | FetchGaps | FetchWaiting | FetchAppendBatch | QueriesKept => is_cluster,
        // A cluster's Genesis has the records that fit into Raft's entries.
        GenesisRecordBytes => !is_cluster,
        // A cluster has no programs that follow the logs, and no clients without the library.
        FollowerLooks | LoginFailures | Uncommitted | Jump | ReplayRequests => !is_cluster,
        // The libraries keep to their allowances.
        Rejections => !is_cluster,
        RepairClients | RepairPorts | RepairRequests => !is_cluster,
        // No seed of a cluster lowers it.
        FeedLagMs => !is_cluster,
        _ => true,
    }
}

/// The keys of a configuration's text as `table.key`, and its tables.
fn keys_of(text: &str) -> BTreeSet<String> {
    let (mut keys, mut table) = (BTreeSet::new(), "");
    for line in text.lines().map(str::trim) {
        if let Some(header) = line.strip_prefix('[') {
            table = header.trim_matches(['[', ']']);
            keys.insert(table.into());
        } else if let Some((key, _)) =
            line.split_once(" = ").filter(|_| !line.starts_with(['#', '{']))
        {
            keys.insert(if table.is_empty() { key.into() } else { format!("{table}.{key}") });
        }
    }
    keys
}

/// `AddFirm` -> `act.add-firm`.
fn act_name(kind: &str) -> String {
    let words = kind.chars().flat_map(|c| c.is_uppercase().then_some('-').into_iter().chain([c]));
    format!("act.{}", &words.collect::<String>().to_lowercase()[1..])
}

/// A count for each name that a world must reach, of one seed or of many. It prints a line `NAME COUNT` for each.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Coverage(BTreeMap<String, u64>);

impl Coverage {
    /// Of the run of `plan` that has just ended, whose logs have `traded`. A key counts once for each seed that sets it.
    pub(crate) fn of_run(plan: &Plan, traded: &Traded) -> Coverage {
        let is_cluster = plan.cluster.is_some();
        let limits = Limit::ALL.into_iter().filter(|limit| must_reach(*limit, is_cluster));
        let limits = limits
            .map(|limit| (format!("limit.{}", limit.name()), plan.limits.times_reached(limit)));
        let set = keys_of(&plan.config_text());
        let keys = KEYS.split_whitespace().chain(CLUSTER_KEYS.split(' ').filter(|_| is_cluster));
        let keys = keys.map(|key| (format!("key.{key}"), set.contains(key).into()));
        let acts = Packed::KINDS.iter().map(|(kind, name)| (act_name(name), traded.acts(*kind)));
        Coverage(limits.chain(keys).chain(acts).collect())
    }

    /// Adds the counts of other seeds.
    pub fn merge(&mut self, other: &Coverage) {
        other.0.iter().for_each(|(name, count)| *self.0.entry(name.clone()).or_default() += count);
    }

    /// The names whose count is 0.
    pub fn missed(&self) -> Vec<&str> {
        self.0.iter().filter(|(_, count)| **count == 0).map(|(name, _)| name.as_str()).collect()
    }

    /// The keys of the configuration `text` that the simulator should set, and has no count for.
    pub fn unknown_keys(text: &str) -> Vec<String> {
        let is_known = |key: &String| {
            let Some((table, _)) = key.split_once('.') else { return true };
            let mut known = KEYS.split_whitespace().chain(CLUSTER_KEYS.split(' '));
            NOT_SIMULATED.contains(&table) || known.any(|known| known == key)
        };
        keys_of(text).into_iter().filter(|key| !is_known(key)).collect()
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(name, count)| writeln!(f, "{name} {count}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Reduction;

    #[test]
    fn what_a_run_has_not_reached_is_missed_until_another_one_has() {
        let plan = Plan::draw(1, Reduction::default());
        let mut sum = Coverage::of_run(&plan, &Traded::default());
        let is_missed = |sum: &Coverage, name| sum.missed().contains(&name);
        assert!(is_missed(&sum, "limit.engine-batch") && is_missed(&sum, "act.add-firm"));
        assert!(!is_missed(&sum, "key.venue.name") && !is_missed(&sum, "limit.raft-slots"));
        plan.limits.count(Limit::EngineBatch);
        sum.merge(&Coverage::of_run(&plan, &Traded::default()));
        assert!(!is_missed(&sum, "limit.engine-batch"));
        assert!(sum.to_string().contains("\nkey.venue.name 2\n"));
    }

    #[test]
    fn a_key_without_a_count_is_named() {
        let text = "include = []\n[feed]\na = 1\nrate = 2\n# b = 3\n[[serve.key]]\nid = 4\n";
        assert_eq!(Coverage::unknown_keys(text), ["feed.rate"]);
    }
}
