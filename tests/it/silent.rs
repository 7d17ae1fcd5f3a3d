//! A front that is switched on and off, as on a node of a cluster. Silent, it refuses logins and repairs the feed;
//! switched on, the same agents serve.

use crate::roll::market::*;
use crate::venue::client::{RawClient, Received, buy};
use crate::venue::world::*;
use rialto::client::Event;
use rialto::config::AgentName;
use rialto::exchange::mass::STEP_ORDERS;
use rialto::net::{MemoryPort, Port};
use rialto::store::LogIndex;
use rialto::types::*;
use rialto::wire::mold::{END_OF_SESSION, HEADER_BYTES, Header};
use rialto::wire::ouch::Report;
use rialto::wire::session::*;
use rialto_base::types::units::{HOUR, MS, SECOND};
use rialto_node::topology::Switch;
use rialto_path::publisher::RESENT_MESSAGES;
use std::net::{Ipv4Addr, SocketAddrV4};

const STRANGER: Ipv4Addr = Ipv4Addr::new(10, 0, 3, 1);

/// Asks repair for one message of the feed.
fn ask_repair(world: &World, port: &mut MemoryPort, sequence: u64) {
    let session = world.venue().genesis.feed_session();
    port.send(world.config.feed.repair, |out| {
        Header { session, sequence, count: 1 }.write(out);
        HEADER_BYTES
    });
    port.flush();
}

fn commands(world: &World) -> Seq {
    world.venue().day.control().written(LogIndex::Command).seq
}

/// Executions that each firm was told.
fn executions(world: &World) -> [usize; 2] {
    let is_one = |(_, report): &&(u64, Report)| matches!(report, Report::Executed(_));
    [0, 1].map(|firm| world.firms[firm].reports.iter().filter(is_one).count())
}

/// An open market behind a switch, in term 3, and a client that has not logged in.
fn serving(flags: u8) -> (World, Switch, RawClient) {
    let mut world = world_at(&settings(), MIDNIGHT.plus(9 * HOUR));
    let switch = Switch::silent();
    world.start_behind(&switch).unwrap();
    switch.serve(3);
    world.run(100 * MS);
    let port = world.network.bind(SocketAddrV4::new(STRANGER, 5_000)).unwrap();
    (world, switch, RawClient { flags, dead_time_ms: 1_000, ..RawClient::new(port, 0) })
}

/// Fetches a challenge and signs a new login with it.
fn signed_login(world: &mut World, client: &mut RawClient) -> ([u8; LOGIN_BYTES], Nonce) {
    world.run(MS);
    client.take();
    client.nonce += 1;
    let first = client.login_block(world.now(), [0; 16]);
    client.send_own(&first.bytes());
    world.settle();
    let [Received::Own(Block::Challenge(challenge))] = client.take()[..] else { panic!("no H") };
    let second = client.login_block(world.now(), challenge.server_nonce);
    (client.signed(&second), challenge.server_nonce)
}

/// Sends a signed login; A or J.
fn answer(world: &mut World, client: &mut RawClient, login: &([u8; LOGIN_BYTES], Nonce)) -> Block {
    client.send_own(&login.0);
    world.settle();
    client.receive_login(login.1).expect("A or J")
}

fn log_in(world: &mut World, client: &mut RawClient) -> Block {
    let login = signed_login(world, client);
    answer(world, client, &login)
}

/// Code and epoch of a J.
fn refusal(block: Block) -> (RefusedCode, u32) {
    let Block::Refused(refused) = block else { panic!("{block:?}") };
    (refused.code, refused.epoch)
}

/// The epoch of each K that has arrived.
fn epochs(client: &mut RawClient) -> Vec<u32> {
    let epoch = |received| match received {
        Received::Own(Block::Applied(applied)) => Some(applied.epoch),
        _ => None,
    };
    client.take().into_iter().filter_map(epoch).collect()
}

/// Enters `count` orders that rest: one feed message each.
fn rest_orders(world: &mut World, client: &mut RawClient, count: u32) {
    for _ in 0..count {
        client.send(&[&buy(client.next as u32, 1_0000)]);
        world.settle();
    }
    client.take();
}

/// The heads of the packets that have arrived on a line.
fn heads(line: &mut MemoryPort) -> Vec<Header> {
    let mut heads = Vec::new();
    while line.receive(|bytes, _| heads.push(Header::read(bytes).unwrap())) > 0 {}
    heads
}

/// The numbers of the messages that have arrived on a line.
fn numbers(line: &mut MemoryPort) -> Vec<u64> {
    let with_messages = heads(line).into_iter().filter(|head| head.count != END_OF_SESSION);
    with_messages.flat_map(|head| head.sequence..head.sequence + u64::from(head.count)).collect()
}

#[test]
fn a_silent_front_sequences_nothing_and_serves_once_it_is_switched_on() {
    let mut world = world_at(&settings(), MIDNIGHT.plus(9 * HOUR));
    let switch = Switch::silent();
    world.start_behind(&switch).unwrap();
    world.add_firms();
    let mut line = world.network.join(world.config.feed.a, STRANGER).unwrap();
    let mut asker = world.network.bind(SocketAddrV4::new(STRANGER, 7_000)).unwrap();

    ask_repair(&world, &mut asker, 1);
    world.run(3 * SECOND);
    assert_eq!(asker.receive(|_, _| {}), 0, "nothing was released");
    assert_eq!(line.receive(|_, _| {}), 0, "not even a heartbeat");
    assert!(world.firms.iter().all(|firm| !firm.broker.is_caught_up()));
    assert_eq!(commands(&world), Seq(1), "nothing but Genesis: no order, no tick");

    // The same agents log brokers in, open the market, execute, report and publish.
    switch.turn_on();
    world.until(|w| w.firms.iter().all(|firm| firm.broker.is_caught_up()));
    world.run(100 * MS);
    world.firms[0].broker.send(&order(Side::Sell, "AAPL", 300, 50_0000)).unwrap();
    world.settle();
    world.firms[1].broker.send(&order(Side::Buy, "AAPL", 100, 50_0000)).unwrap();
    world.run(10 * MS);
    assert_eq!(executions(&world), [1, 1]);
    let heard = world.heard.sessions[0].1;
    assert!(heard > 5, "{heard} feed messages");
    assert_eq!(asker.receive(|_, _| {}), 1, "the request has waited until its message left");
    ask_repair(&world, &mut asker, 1);
    world.run(MS);
    assert_eq!(asker.receive(|_, _| {}), 1);
}

#[test]
fn a_silent_front_follows_a_day_that_others_have_traded_in() {
    let mut world = open_market(&settings());
    world.firms[0].broker.send(&order(Side::Sell, "AAPL", 300, 50_0000)).unwrap();
    world.run(10 * MS);
    let heard = world.heard.sessions[0].1;
    world.kill();
    let switch = Switch::silent();
    world.start_behind(&switch).unwrap();
    let before = commands(&world);
    world.firms[1].broker.send(&order(Side::Buy, "AAPL", 100, 50_0000)).unwrap();
    world.run(300 * MS);
    assert_eq!(commands(&world), before);
    assert_eq!(world.firms[1].broker.unsettled(), 1, "no answer");
    assert_eq!(world.heard.sessions[0].1, heard);

    // Nobody has to log in again, and the order is executed once.
    switch.turn_on();
    world.until(|w| w.firms.iter().all(|f| f.broker.is_caught_up() && f.broker.unsettled() == 0));
    world.run(10 * MS);
    for firm in &world.firms {
        let logins = firm.events.iter().filter(|event| matches!(event, Event::LoggedIn(_)));
        assert_eq!(logins.count(), 1);
    }
    assert_eq!(executions(&world), [1, 1]);
    assert_eq!(world.heard.sessions[0].1, heard + 1);
}

#[test]
fn a_silent_front_tells_each_login_that_it_does_not_lead() {
    let (mut world, switch, mut client) = serving(0);
    let live = signed_login(&mut world, &mut client);
    assert!(matches!(answer(&mut world, &mut client, &live), Block::Accepted(_)));
    switch.silence();
    let before = commands(&world);
    assert_eq!(refusal(answer(&mut world, &mut client, &live)), (RefusedCode::NotLeader, 0));
    assert_eq!(refusal(log_in(&mut world, &mut client)), (RefusedCode::NotLeader, 0));
    client.key = [9; 32];
    assert_eq!(refusal(log_in(&mut world, &mut client)), (RefusedCode::NotLeader, 0));

    client.send(&[&buy(1, 1_0000)]);
    client.request(1, 1);
    world.run(2 * SECOND);
    assert_eq!(client.take(), []);
    assert_eq!(commands(&world), before);
}

#[test]
fn each_turn_tells_bound_clients_its_epoch() {
    let (mut world, switch, mut client) = serving(FLAG_PACKET_MAC);
    let login = signed_login(&mut world, &mut client);
    assert!(matches!(answer(&mut world, &mut client, &login), Block::Accepted(a) if a.epoch == 3));
    // This process knows the login from the log only, as another node does.
    world.kill();
    switch.silence();
    world.start_behind(&switch).unwrap();
    // The last two turns follow the one before without a silent cycle.
    for (term, silent_ns) in [(5, SECOND), (8, 10 * MS), (9, 0), (9, 0)] {
        switch.silence();
        client.take();
        world.run(silent_ns);
        assert_eq!(client.take(), []);
        switch.serve(term);
        world.settle();
        assert_eq!(epochs(&mut client), [term], "at once");
        world.run(150 * MS);
        assert_eq!(epochs(&mut client), [term, term], "with the heartbeats");
        // As for a client whose A never left.
        let again = answer(&mut world, &mut client, &login);
        assert!(matches!(again, Block::Accepted(a) if (a.epoch, a.generation) == (term, 1)));
    }
    client.send(&[&buy(1, 1_0000)]);
    world.settle();
    assert_eq!(client.letters(), "A");
    // The time of a login must still be later than that of the last one.
    let later = signed_login(&mut world, &mut client);
    assert!(matches!(answer(&mut world, &mut client, &later), Block::Accepted(_)));
    switch.serve(10);
    assert_eq!(refusal(answer(&mut world, &mut client, &login)), (RefusedCode::Time, 10));
}

#[test]
fn cancel_on_disconnect_counts_from_the_take_over_and_finishes_in_a_later_turn() {
    let (mut world, switch, mut client) = serving(FLAG_CANCEL_ON_DISCONNECT);
    log_in(&mut world, &mut client);
    let orders = 4 * STEP_ORDERS;
    rest_orders(&mut world, &mut client, orders);
    let open = |world: &World| world.venue().status.open_orders();
    for silent_ns in [50 * MS, 3 * SECOND, 50 * MS] {
        world.run(900 * MS);
        switch.silence();
        world.run(silent_ns);
        switch.serve(4);
    }
    world.run(990 * MS);
    assert_eq!(open(&world), u64::from(orders));

    world.clock.advance(50 * MS);
    while !world.venue().status.continue_wanted() {
        assert!(world.cycle() > 0, "the session has timed out");
    }
    switch.silence();
    world.run(100 * MS);
    assert!((1..u64::from(orders)).contains(&open(&world)), "{}", open(&world));
    switch.serve(5);
    world.run(100 * MS);
    assert_eq!(open(&world), 0);
}

#[test]
fn a_silent_node_repairs_up_to_the_leaders_number_and_takes_over_from_there() {
    let (mut world, switch, mut client) = serving(0);
    log_in(&mut world, &mut client);
    rest_orders(&mut world, &mut client, 10);
    let early = world.venue().released.get();
    // Orders are applied and not published, as on a follower.
    world.still = Some(AgentName::Publisher);
    rest_orders(&mut world, &mut client, 1);
    world.run(150 * MS); // egress gives up on the feed
    rest_orders(&mut world, &mut client, 2_999);
    switch.silence();
    world.still = None;
    let (leaders, last) = (early + 2_500, early + 3_000);
    let mut line = world.network.join(world.config.feed.a, STRANGER).unwrap();
    let mut asker = world.network.bind(SocketAddrV4::new(STRANGER, 7_000)).unwrap();

    world.venue().released.follow(leaders);
    world.venue().released.follow(early);
    ask_repair(&world, &mut asker, leaders);
    ask_repair(&world, &mut asker, leaders + 1);
    world.run(10 * MS);
    assert_eq!(numbers(&mut asker), [leaders]);
    assert_eq!(heads(&mut line), []);
    switch.serve(4);
    world.run(10 * MS);
    assert_eq!(numbers(&mut line), Vec::from_iter(leaders + 1 - RESENT_MESSAGES..=last));

    // What it has published itself, and a number that is ahead of its log.
    let recent = Vec::from_iter(last + 1 - RESENT_MESSAGES..=last);
    switch.serve(5);
    world.cycle();
    assert_eq!(numbers(&mut line), recent, "in the first cycle");
    switch.silence();
    world.venue().released.follow(last + 100);
    world.kill();
    world.start_behind(&switch).unwrap();
    world.run(10 * MS);
    switch.serve(6);
    world.cycle();
    assert_eq!(numbers(&mut line), recent, "after a restart");
    world.run(10 * MS);
    assert_eq!(world.heard.sessions[0].1, last);
}

#[test]
fn each_turn_tells_the_end_of_a_day_that_is_over() {
    let (mut world, switch, mut client) = serving(0);
    log_in(&mut world, &mut client);
    rest_orders(&mut world, &mut client, 2 * STEP_ORDERS);
    let mut line = world.network.join(world.config.feed.a, STRANGER).unwrap();
    switch.silence();
    world.skip_to(MIDNIGHT.plus(17 * HOUR + SECOND));
    assert!(!world.over());
    let linger_ns = world.config.day.linger_ns;
    for term in [4, 5] {
        client.take();
        heads(&mut line);
        switch.serve(term);
        world.run(10 * MS);
        let (ending, now) = (&world.venue().ending, world.now());
        assert!(client.take().iter().any(|received| matches!(received, Received::End(_))));
        assert!(heads(&mut line).iter().any(|head| head.count == END_OF_SESSION));
        assert_eq!(ending.untold(), [""; 0]);
        let ready = world.venue().facts.ready;
        assert!(ending.is_served(ready, linger_ns, now.plus(linger_ns - 20 * MS)));
        assert!(!ending.is_served(ready, linger_ns, now.plus(linger_ns)));
        switch.silence();
        world.skip_to(now.plus(100 * SECOND));
    }
}
