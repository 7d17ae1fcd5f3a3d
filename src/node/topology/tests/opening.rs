//! The first messages of a day.

use super::*;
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
