//! The cluster as this host's node sees it. All is absent while that node runs no day, and on one machine.

use super::family::Family;
use rialto_control::status::cluster::{Member, Node};

const LEVELS: [&str; 5] = ["full", "no-spare", "cancels-only", "halted", "no-leader"];
const ROLES: [&str; 5] = ["leader", "follower", "candidate", "recovering", "copy"];

/// The service level, the node's role, and a row for each member.
pub fn families(node: &Node) -> Vec<Family> {
    let gauge = |name, help, value: u64| Family::gauge(name, help).value(Some(value as f64));
    let one_of = |name, help, label, values: [&str; 5], current: &str| {
        let mut family = Family::gauge(name, help);
        for value in values {
            family.put(&[(label, value)], flag(value == current));
        }
        family
    };
    let by_member = |name, help, value: fn(&Member) -> Option<f64>| {
        let mut family = Family::gauge(name, help);
        for member in &node.members {
            let kind = if member.voter { "voter" } else { "copy" };
            family.put(&[("node", &member.id.to_string()), ("kind", kind)], value(member));
        }
        family
    };
    vec![
        one_of("rialto_cluster_level", "1 for the service level", "level", LEVELS, &node.level),
        one_of("rialto_cluster_role", "1 for this node's role", "role", ROLES, &node.row.role),
        gauge("rialto_cluster_node", "Id of this node", node.row.id.into()),
        gauge(
            "rialto_cluster_leader",
            "Id of the leader; 0 = none",
            node.leader.unwrap_or(0).into(),
        ),
        gauge("rialto_cluster_term", "Raft's term; it rises with each election", node.term),
        gauge("rialto_cluster_generation", "It rises with each force", node.generation.into()),
        gauge(
            "rialto_cluster_watcher_up",
            "1 while the process runs that announces this node's death",
            node.watcher_pid.is_some().into(),
        ),
        by_member("rialto_cluster_member_up", "1 while this node hears the member", |member| {
            flag(member.role != "unreachable")
        }),
        by_member("rialto_cluster_member_may_lead", "1 while the member may lead", |member| {
            flag(member.may_lead)
        }),
        by_member(
            "rialto_cluster_member_applied",
            "Number of the last command that the member has applied in its day",
            |member| member.applied.map(|command| command as f64),
        ),
        by_member(
            "rialto_cluster_member_lag_seconds",
            "How much older the member's last applied command is than the newest one",
            |member| seconds(member.lag_ms),
        ),
        by_member(
            "rialto_cluster_member_clock_offset_seconds",
            "Largest difference between the member's clock and that of another node",
            |member| seconds(member.clock_offset_ms),
        ),
    ]
}

fn flag(on: bool) -> Option<f64> {
    Some(u8::from(on).into())
}

fn seconds(ms: Option<u64>) -> Option<f64> {
    ms.map(|ms| ms as f64 / 1_000.0)
}
