//! Joins for named sources, over sockets on loopback.

use super::*;
use rialto_base::clock::monotonic_ns;
use std::net::Ipv4Addr;

/// A feed on ports of its own, so that parallel runs do not hear each other. The port keeps them.
fn on_loopback() -> (FeedAddresses, UdpPort) {
    let repair = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).unwrap();
    let [group_a, group_b] = [1, 2]
        .map(|last| SocketAddrV4::new(Ipv4Addr::new(232, 193, 7, last), repair.local().port()));
    let interface = Ipv4Addr::LOCALHOST;
    (FeedAddresses::new([group_a, group_b], interface, vec![repair.local()]), repair)
}

#[test]
fn only_named_sources_are_heard_also_after_joining_again() {
    let [first, second, other] = [1, 2, 3].map(|last| Ipv4Addr::new(127, 0, 0, last));
    for (named, heard) in [(vec![first, second, first], vec![second, first]), (vec![], vec![first])]
    {
        let (mut addresses, _repair) = on_loopback();
        addresses.sources = named;
        let mut feed = FeedHandler::join(&addresses, FeedOptions::default()).unwrap();
        // With it the host takes all sources' datagrams, so only the socket's own filter drops them.
        let _of_any = UdpPort::join(addresses.group_a, first).unwrap();
        for round in 0..3 {
            feed.poll(Nanos(1 + round * JOIN_AGAIN_NS), &mut |_: u64, _: &[u8], _: bool| {});
            for source in [other, second, first] {
                let mut sender = UdpPort::multicast_sender(source, 1).unwrap();
                sender.send(addresses.group_a, |_| 1);
                sender.flush();
            }
            let crate::subscriber::Way::Lines(Lines { ports: [line_a, ..], .. }) = &mut feed.way
            else {
                panic!("it has joined")
            };
            let (mut senders, began) = (Vec::new(), monotonic_ns());
            while senders.len() < heard.len() && monotonic_ns() - began < 10_000 * MS {
                line_a.receive(|_, from| senders.push(*from.ip()));
            }
            senders.sort_unstable_by(|a, b| b.cmp(a));
            assert_eq!(senders, heard, "round {round}");
        }
    }
}

#[test]
fn wrong_sources_are_refused_with_the_reason() {
    let (addresses, _repair) = on_loopback();
    let join = |sources: &[Ipv4Addr]| {
        let addresses = FeedAddresses { sources: sources.to_vec(), ..addresses.clone() };
        FeedHandler::join(&addresses, FeedOptions::default())
    };
    let told = |sources: &[Ipv4Addr]| join(sources).err().expect("refused").to_string();
    for source in [Ipv4Addr::UNSPECIFIED, Ipv4Addr::BROADCAST, *addresses.group_a.ip()] {
        assert!(told(&[source]).ends_with(&format!("{source} is not the address of a host")));
    }
    let many = Vec::from_iter((1..=33).map(|last| Ipv4Addr::new(127, 0, 0, last)));
    assert!(told(&many).ends_with("more than 32 sources"));
    let allowed = std::fs::read_to_string("/proc/sys/net/ipv4/igmp_max_msf");
    if allowed.is_ok_and(|text| text.trim() == "10") {
        assert!(join(&many[..10]).is_ok());
        let told = told(&many[..11]);
        assert!(told.contains("11 sources, but this host allows 10"), "{told}");
    }
}

#[test]
fn a_group_that_needs_sources_gets_those_of_the_repair_servers() {
    let [one, two, named, own] = [1, 2, 3, 4].map(|last| Ipv4Addr::new(10, 0, 0, last));
    let addresses = FeedAddresses::new(
        ["232.1.1.1:1".parse().unwrap(), "239.1.1.1:2".parse().unwrap()],
        own,
        vec![SocketAddrV4::new(one, 3), SocketAddrV4::new(two, 3)],
    );
    let sources = |line_interfaces, named: &[_]| {
        FeedAddresses { line_interfaces, sources: named.to_vec(), ..addresses.clone() }
            .line_sources()
    };
    assert_eq!(sources([None; 2], &[]), [vec![one, two], vec![]]);
    assert_eq!(sources([Some(own); 2], &[]), [vec![one, two], vec![]]);
    assert_eq!(sources([None; 2], &[named]), [vec![named], vec![named]]);
    let apart = [Some(Ipv4Addr::new(10, 5, 0, 4)), None];
    assert!(sources(apart, &[]).iter().all(Vec::is_empty));
}
