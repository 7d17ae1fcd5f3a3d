//! What `config check` says about who gets the feed, and who may act. `standing` are the acts in force.

use rialto_control::config::serve::is_published;
use rialto_control::config::{AdminConfig, Config, Roles, subscribers_file};
use rialto_exchange::act::{Deed, Record};

/// Who gets repair, snapshots and the whole book.
pub fn subscribers(config: &Config, standing: &[Record]) -> String {
    let added = standing.iter().filter_map(|act| match &act.deed {
        Deed::AddSession { allow, .. } => Some(allow.networks()),
        _ => None,
    });
    let added = added.flatten().map(|(address, prefix)| (address.into(), prefix));
    let networks = subscribers_file(&config.subscribers(added));
    let subnet = if config.link.allow.is_empty() { ", and its own subnet" } else { "" };
    format!("the feed is for {}{subnet}", Vec::from_iter(networks.lines()).join(", "))
}

/// The admin port, a line for each person, and warnings.
pub fn staff(admin: &AdminConfig, standing: &[Record]) -> Vec<String> {
    let mut lines = vec![format!("acts on {}, two_people {}", admin.listen, admin.two_people)];
    let (mut warnings, mut can_approve) = (Vec::new(), false);
    for person in &admin.operators {
        let name = person.name;
        if standing.iter().any(|act| act.revoked() == Some(name)) {
            lines.push(format!("  {name}: revoked"));
            continue;
        }
        let firm = person.firm.map_or(String::new(), |firm| format!(", risk officer of {firm}"));
        let roles = if person.may == Roles::NONE { vec!["no role"] } else { person.may.names() };
        lines.push(format!("  {name}{firm}: {}", roles.join(", ")));
        can_approve |= person.firm.is_none() && person.may.has(Roles::APPROVE);
        if !person.is_public && !is_published(&person.key) {
            warnings.push(format!(
                "warning: operator {name} has a `key`, which is a secret: whoever knows that value can act as {name}. \
                 Write the `public_key` that `rialto admin keygen` prints"
            ));
        }
    }
    if admin.two_people && !can_approve {
        warnings.push(
            "warning: no operator has the role `approve`, so no act that needs two people can be done".into(),
        );
    }
    [lines, warnings].concat()
}
