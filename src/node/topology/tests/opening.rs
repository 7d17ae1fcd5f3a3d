//! The first messages of a day.

use super::*;
use rialto_base::types::units::MS;
use rialto_path::publisher::RESENT_MESSAGES;

#[test]
fn a_subscriber_needs_no_repair_for_a_long_directory() {
    let settings = (0..600).fold(settings(), |settings, n| settings.symbol(&format!("S{n}")));
    let mut machine = World::new(&settings);
    machine.subscribe();
    machine.start().unwrap();
    let mut cluster = cluster::new_cluster(MemoryNetwork::new(), settings);
    cluster.subscribe();

    for mut world in [machine, cluster] {
        world.until(|world| world.heard.books.symbols().count() == 601);
        world.run(10 * MS);
        assert!(world.heard.sessions[0].1 > RESENT_MESSAGES);
        assert_eq!(world.feed.unwrap().counters().gaps, 0);
    }
}

#[test]
fn a_subscriber_needs_no_repair_after_a_crash_before_the_first_packet() {
    let orders = 2 * RESENT_MESSAGES;
    let mut machine = World::new(&settings());
    machine.start().unwrap();
    machine.add_firms();
    let cluster = cluster::new_cluster(MemoryNetwork::new(), settings());

    for mut world in [machine, cluster] {
        world.subscribe();
        world.machines.iter_mut().for_each(|machine| machine.still = Some(AgentName::Publisher));
        world.until(|world| world.firms[0].broker.is_caught_up());
        world.rest_orders(orders as usize);
        world.until(|world| world.firms[0].reports.len() as u64 >= orders);
        world.machines.iter_mut().for_each(Machine::kill);
        match world.machines.len() {
            1 => world.start().unwrap(),
            _ => {
                world.until(|world| world.machines.iter().all(|node| node.venue.is_some()));
                world.promote(2);
            }
        }
        assert_eq!(world.heard.sessions, []);

        world.machines.iter_mut().for_each(|machine| machine.still = None);
        world.until(|world| world.heard.sessions.first().is_some_and(|heard| heard.1 > orders));
        assert_eq!(world.feed.unwrap().counters().gaps, 0);
    }
}

#[test]
fn a_start_after_a_power_cut_does_not_repeat_the_whole_day() {
    let mut world = World::started(&at_level("disk"));
    world.rest_orders(2 * RESENT_MESSAGES as usize);
    world.run(100 * MS);
    world.lose_power();
    world.start().unwrap();
    world.run(10 * MS);
    assert_eq!(world.counter("publisher", "messages"), RESENT_MESSAGES);
}
