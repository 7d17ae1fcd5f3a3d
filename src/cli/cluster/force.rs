//! `rialto cluster force`: checks that this node is the best one left, and leaves it the request to become the only voter.

use super::{Cluster, INSTRUCTION_MS, REPEAT_MS};
use anyhow::{Context, bail};
use rialto_base::clock::Clock;
use rialto_base::types::text::grouped;
use rialto_control::config::Config;
use rialto_control::config::spoken as hours;
use rialto_node::cluster::home::{self, Force, Identity};
use rialto_node::cluster::view::NoForce;
use rialto_node::cluster::{Group, Place, day_name};
use rialto_node::day::{AfterLoss, Loss, last_time};
use rialto_node::say;
use rialto_node::topology::{Joining, hot_place};
use rialto_store::{data_dir, files, newest_days};
use std::time::Duration;

pub(super) fn run(
    config: &Config,
    cluster: &mut Cluster<'_>,
    (accepts_loss, keeps_orders): (bool, bool),
) -> anyhow::Result<()> {
    if let Some(why) = AfterLoss::HaltedWithOrders.refusal(config).filter(|_| keeps_orders) {
        bail!(why);
    }
    let (storage, data, id) = (files(), &config.data, cluster.config.node);
    let identity = Identity::read(&*storage, data)?.with_context(|| {
        format!("{} was never part of a cluster. Run `force` on the machine of node {id}, with its configuration", data.display())
    })?;
    if !Joining::applies(config, &*storage)? {
        bail!(
            "the open day in {} is not a cluster's: this machine serves it alone",
            data.display()
        );
    }
    let reports = cluster.look();
    let view = cluster.view(&reports);
    let is_unsigned = |voter: &u8| view.members.iter().any(|node| node.unsigned.contains(voter));
    if let Some(voter) = view.group.voters.iter().find(is_unsigned) {
        bail!("voter {voter} runs, with another cluster.key. Correct the key, or stop that node");
    }
    let place = home::place(&storage, data)?;
    let survivor = match identity.survivor(&*storage, data, &hot_place(config))? {
        None => identity.survivor(&*storage, data, &data.join(data_dir::HOT))?,
        found => found,
    };
    let force = match view.force(id, (&identity, survivor, place), cluster.clock.wall()) {
        Ok(force) => force,
        Err(NoForce::Leads(leader)) => bail!(
            "node {leader} leads, so the cluster needs no `force`. Use `rialto cluster promote`, or `remove-voter`"
        ),
        Err(NoForce::Longer(other, end)) => bail!(
            "node {other} has a longer log: {}, against {} here. Run `force` on that node",
            describe(&end),
            describe(&place)
        ),
        Err(NoForce::Electable(best)) => bail!(
            "node {best} can be elected, so the cluster needs no `force`: `rialto cluster promote {best}`"
        ),
    };

    match last_time(&storage, &data.join(day_name(place.day))) {
        Some(time) => say!(
            "the log of node {id} ends with {}, at {}",
            describe(&place),
            hours::exactly(config, time)
        ),
        None => say!("node {id} has {}", describe(&place)),
    }
    let orders = if keeps_orders { "day orders end" } else { "all open orders end" };
    if force.with_loss == 0 {
        say!(
            "nothing is missing, unless the other voter was forced before: no command was committed without this node. The day continues"
        );
    } else if !accepts_loss {
        bail!(
            "later commands may be missing, although brokers were told of them. If the other voters can come back, start \
             them. Otherwise make sure that they reach no client, and run `rialto cluster force --accept-loss`"
        );
    } else if place.is_open() {
        say!(
            "later commands may be missing. The day is given up: its trades stand, {orders}, and its next incarnation begins"
        );
    } else {
        say!(
            "later commands may be missing. The next day begins as a new incarnation, and {orders}"
        );
    }
    if let Some(day) = newest_days(&*storage, data)?.0.filter(|_| force.with_loss != 0) {
        // A restore has left its halt there.
        let market = match Loss::read(&*storage, &day.dir, day.ended.is_some())? {
            _ if keeps_orders => AfterLoss::HaltedWithOrders,
            Some(earlier) if earlier.market != AfterLoss::Open => AfterLoss::Halted,
            _ => AfterLoss::Open,
        };
        Loss { incarnation: 0, market }.declare(&*storage, &day)?;
        if keeps_orders {
            say!("orders that are good till canceled are kept");
        }
        if market != AfterLoss::Open {
            say!("the market is halted until `rialto admin resume --market`");
        }
    }
    force.write(&*storage, data)?;
    if view.report(id).is_none() {
        say!(
            "start node {id} within {} minutes: it then is the only voter, in generation {}",
            Force::MINUTES,
            Group { generation: force.after, ..identity.group }.number() + 1
        );
        return Ok(());
    }
    await_leader(cluster, force.after)
}

/// Waits until this node leads a forced generation that is later than `after`.
fn await_leader(cluster: &mut Cluster<'_>, after: u32) -> anyhow::Result<()> {
    let (id, begun) = (cluster.config.node, cluster.ms());
    // The node applies its day again, from the last snapshot on.
    while cluster.ms() - begun < 6 * INSTRUCTION_MS {
        let reports = cluster.look_until(|view| view.report(id).is_some());
        let is_new = |node: &&rialto_node::cluster::Report| {
            node.id == id && node.group.generation > after && node.group.is_forced()
        };
        // A leader without a day may be about to begin one.
        if let Some(node) = reports.iter().filter(is_new).find(|node| node.serves())
            && (node.place.is_open() || cluster.ms() - begun > INSTRUCTION_MS / 2)
        {
            say!("node {id} leads as the only voter, in generation {}", node.group.number());
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(REPEAT_MS));
    }
    bail!(
        "node {id} has the request, but does not lead yet. Read its log; if its process has ended, start it"
    )
}

fn describe(place: &Place) -> String {
    match place.day {
        0 => "no day".into(),
        day => format!("command {} of day {}", grouped(place.seq.0), day_name(day)),
    }
}
