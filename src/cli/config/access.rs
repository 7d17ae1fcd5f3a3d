//! What `config check` says about who gets the feed, and who may act, today. `in_force` are the acts that apply now.

use rialto_control::config::serve::is_published;
use rialto_control::config::{AdminConfig, Config, Roles, subscribers_file};
use rialto_exchange::act::{Deed, Operator, Record};
use rialto_path::gateway::networks_of;

/// Who gets repair, snapshots and the whole book.
pub fn subscribers(config: &Config, in_force: &[Record]) -> String {
    let added = in_force.iter().filter_map(|act| match &act.deed {
        Deed::AddSession { allow, .. } => Some(networks_of(allow)),
        _ => None,
    });
    let networks = subscribers_file(&config.subscribers(added.flatten()));
    let subnet = if config.link.allow.is_empty() { ", and its own subnet" } else { "" };
    format!("the feed is for {}{subnet}", Vec::from_iter(networks.lines()).join(", "))
}

/// A line for each person.
pub fn staff(admin: &AdminConfig, in_force: &[Record]) -> Vec<String> {
    let mut lines = Vec::new();
    for person in &admin.operators {
        let name = person.name;
        if is_revoked(name, in_force) {
            lines.push(format!("{name}: revoked"));
            continue;
        }
        let firm = person.firm.map_or(String::new(), |firm| format!(", risk officer of {firm}"));
        let roles = if person.may == Roles::NONE { vec!["no role"] } else { person.may.names() };
        lines.push(format!("{name}{firm}: {}", roles.join(", ")));
    }
    lines
}

/// A sentence for each secret key in the configuration, and one if nobody can be the second person.
pub fn staff_warnings(admin: &AdminConfig, in_force: &[Record]) -> Vec<String> {
    let active = || admin.operators.iter().filter(|person| !is_revoked(person.name, in_force));
    let with_secret = active().filter(|person| !person.is_public && !is_published(&person.key));
    let mut warnings = Vec::from_iter(with_secret.map(|person| {
        let name = person.name;
        format!(
            "operator {name} has a `key`, which is a secret: whoever knows that value can act as {name}. \
             Write the `public_key` that `rialto admin keygen` prints"
        )
    }));
    let can_approve =
        active().any(|person| person.firm.is_none() && person.may.has(Roles::APPROVE));
    if admin.two_people && !can_approve {
        warnings.push(
            "no operator has the role `approve`, so no act that needs two people can be done"
                .into(),
        );
    }
    warnings
}

fn is_revoked(name: Operator, in_force: &[Record]) -> bool {
    in_force.iter().any(|act| act.revoked() == Some(name))
}
