//! The state of a cluster as text.

use rialto_base::types::text::grouped;
use rialto_node::cluster::view::View;
use rialto_node::say;

/// Prints the cluster, its nodes, the criteria of its voters, and what is wrong.
pub(super) fn print(view: &View<'_>) {
    let cluster = view.status();
    let leader = match cluster.leader {
        _ if cluster.serving.len() > 1 => "TWO LEADERS".into(),
        Some(id) => format!("leader {id}"),
        None => "no leader".into(),
    };
    let day = cluster.day.as_deref().unwrap_or("none");
    say!(
        "{leader}, level {}, term {}, generation {}, day {day}\n",
        cluster.level,
        cluster.term,
        cluster.generation
    );
    let line = |cells: [&str; 8]| {
        let [id, role, voter, committed, applied, archived, lag, may_lead] = cells;
        say!(
            "{id:<5} {role:<12} {voter:<6} {committed:>13} {applied:>13} {archived:>13} {lag:>9}  {may_lead}"
        );
    };
    line(["node", "role", "voter", "committed", "applied", "archived", "lag ms", "may lead"]);
    let yes = |is: bool| if is { "yes" } else { "no" };
    for m in &cluster.members {
        let [committed, applied, archived, lag] =
            [m.committed, m.applied, m.archived, m.lag_ms].map(|n| n.map_or("-".into(), grouped));
        line([
            &m.id.to_string(),
            &m.role,
            yes(m.voter),
            &committed,
            &applied,
            &archived,
            &lag,
            yes(m.may_lead),
        ]);
    }

    let voters: Vec<_> =
        cluster.members.iter().filter(|member| !member.criteria.is_empty()).collect();
    if let Some(first) = voters.first() {
        let heads: String =
            voters.iter().map(|voter| format!("{:>13} ", format!("node {}", voter.id))).collect();
        say!("\n{:<20} {:>8} {}", "criterion", "at most", heads.trim_end());
        for (at, criterion) in first.criteria.iter().enumerate() {
            let cell = |c: &rialto_control::status::cluster::Criterion| {
                format!("{:>13}{}", grouped(c.value), if c.met { ' ' } else { '!' })
            };
            let values: String = voters.iter().map(|voter| cell(&voter.criteria[at])).collect();
            say!(
                "{:<20} {:>8} {}",
                criterion.name,
                grouped(criterion.threshold),
                values.trim_end()
            );
        }
    }

    let mut lines = Vec::new();
    for member in &cluster.members {
        let why_not = member.why_not.iter().filter(|_| member.role != "copy");
        lines
            .extend(why_not.chain(&member.notes).map(|text| format!("node {}: {text}", member.id)));
        if let Some(behind) = member.day.as_deref().filter(|its| *its != day) {
            lines.push(format!("node {}: its numbers are of day {behind}", member.id));
        }
    }
    if view.leader.is_some_and(|leader| !leader.place.is_open()) {
        lines.push("No day is open, so orders get no answer. The leader's log says when the next day begins".into());
    }
    lines.extend(view.two_leaders().or_else(|| cluster.leader.is_none().then(|| advice(view))));
    if !lines.is_empty() {
        say!("\n{}", lines.join("\n"));
    }
}

/// What an operator can do about a cluster without a leader.
pub(super) fn advice(view: &View<'_>) -> String {
    match view.best() {
        Some(best) => format!("Node {best} could lead: `rialto cluster promote {best}`"),
        None if view.members.is_empty() => "No node answers: check that they run, that this machine reaches their peer \
             addresses, and that cluster.key is theirs".into(),
        None if view.group.generation == 0 => "The first start needs all voters. One that still serves a day alone does not answer, and joins when that day has ended".into(),
        None if view.needs_force() => "Too many voters have lost their Raft file: see `rialto cluster force --help`".into(),
        None => "No node could lead now. A voter does not answer while it opens a day, so look again. Then start the \
             voters that are down; if they are lost for good, see `rialto cluster force --help`".into(),
    }
}
