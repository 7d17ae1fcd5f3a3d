//! The feed and its repair on links that are slower than the venue.

use super::rig::*;
use super::{by_number, request};
use rialto::agent::Agent;
use rialto::net::{MemoryNetwork, MemoryPort, Port};
use rialto::wire::mold::Header;
use rialto_base::types::units::MS;
use rialto_net::memory::Line;
use rialto_net::pacing::Pace;
use rialto_path::publisher::{Publisher, Released};
use rialto_path::retransmitter::{Rate, Retransmitter, RetransmitterConfig};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The interfaces of lines A and B. Repair has the first.
const INTERFACES: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 1, 1)];
const REPAIR: SocketAddrV4 = SocketAddrV4::new(INTERFACES[0], 9200);
/// A megabyte a second.
const SLOW_NS: u64 = 1_000;

struct Venue {
    rig: Rig,
    network: MemoryNetwork,
    released: Released,
    publisher: Publisher<MemoryPort>,
    repair: Retransmitter<MemoryPort>,
    lines: [MemoryPort; 2],
    /// The packets that each line has carried.
    heard: [Vec<Vec<u8>>; 2],
    ms: u64,
}

impl Venue {
    /// `byte_ns`: what a byte takes on each link. With one link, both lines have it.
    fn new(byte_ns: &[u64], repair: RetransmitterConfig) -> Venue {
        let (mut rig, network) = (Rig::new(1), MemoryNetwork::simulated(1));
        network.advance(rig.now.0);
        for (interface, &byte_ns) in INTERFACES.iter().zip(byte_ns) {
            network.set_uplink(*interface, Some(Line { byte_ns, ..Line::GOOD }));
        }
        let released = Released::in_memory();
        let publisher = publisher(&rig, &network, byte_ns.len(), &released);
        let port = network.bind(REPAIR).unwrap();
        let repair = Retransmitter::new(repair, port, rig.log(), released.clone()).unwrap();
        let lines =
            [1, 2].map(|line| network.join(group(line), Ipv4Addr::new(10, 2, 0, 1)).unwrap());
        rig.open(3);
        Venue { rig, network, released, publisher, repair, lines, heard: Default::default(), ms: 0 }
    }

    /// A command with so many messages of 38 bytes.
    fn burst(&mut self, messages: usize) {
        self.rig.adds(messages);
    }

    fn run(&mut self, ms: u64) {
        for _ in 0..ms {
            for _ in 0..2 {
                self.rig.now = self.rig.now.plus(MS / 2);
                self.network.advance(self.rig.now.0);
                while self.publisher.duty_cycle(self.rig.now) + self.repair.duty_cycle(self.rig.now)
                    > 0
                {}
            }
            self.ms += 1;
            if self.ms.is_multiple_of(10) {
                self.publisher.housekeeping(self.rig.now);
            }
            for (line, heard) in self.lines.iter_mut().zip(&mut self.heard) {
                while line.receive(|bytes, _| heard.push(bytes.to_vec())) > 0 {}
            }
        }
    }

    /// Whether line A and line B have each carried every message.
    fn are_complete(&self) -> [bool; 2] {
        [0, 1].map(|line| {
            by_number(&self.heard[line]).into_values().eq(self.rig.said.iter().cloned())
        })
    }

    fn host(&self, number: u16) -> Host {
        let address = SocketAddrV4::new(Ipv4Addr::from(0x0A03_0001 + u32::from(number)), 700);
        Host { port: self.network.bind(address).unwrap(), next: 1, bytes: 0, is_asking: false }
    }
}

fn publisher(
    rig: &Rig,
    network: &MemoryNetwork,
    ports: usize,
    released: &Released,
) -> Publisher<MemoryPort> {
    let port = |line: usize| network.multicast_sender(INTERFACES[line]).unwrap();
    Publisher::new(
        publisher_config(),
        port(0),
        (ports == 2).then(|| port(1)),
        rig.log(),
        released.clone(),
    )
    .unwrap()
}

/// A standard client: one request at a time. It never repeats one, so a dropped request stops it.
struct Host {
    port: MemoryPort,
    next: u64,
    bytes: usize,
    is_asking: bool,
}

impl Host {
    fn poll(&mut self, last: u64) {
        self.port.receive(|bytes, _| {
            let header = Header::read(bytes).unwrap();
            assert_eq!(header.sequence, self.next);
            self.next += u64::from(header.count);
            self.bytes += bytes.len();
            self.is_asking = false;
        });
        if !self.is_asking && self.next <= last {
            self.is_asking = true;
            self.port.send(REPAIR, |out| {
                out[..20].copy_from_slice(&request(SESSION, self.next, 1_000));
                20
            });
        }
        self.port.flush();
    }
}

#[test]
fn a_burst_takes_the_time_of_its_link_and_each_line_is_complete() {
    // 760 kB on each line.
    for (links, ms) in
        [(&[SLOW_NS][..], 1_600), (&[SLOW_NS; 2], 800), (&[SLOW_NS / 10, SLOW_NS], 800)]
    {
        let mut venue = Venue::new(links, repair_config());
        venue.burst(20_000);
        venue.run(ms * 9 / 10);
        assert!(!venue.are_complete()[1] && venue.released.get() < 20_000, "{links:?}");
        assert!(venue.publisher.counters().lag_b_ms.get() >= ms * 3 / 4, "{links:?}");
        venue.run(ms / 10 + 20);
        assert_eq!(venue.are_complete(), [true; 2], "{links:?}");
        let counters = venue.publisher.counters();
        assert_eq!((counters.datagrams_dropped.get(), counters.lag_b_ms.get()), (0, 0));
    }
}

#[test]
fn a_line_that_is_a_second_behind_skips_and_two_slow_lines_do_not() {
    for (links, are_complete) in
        [([SLOW_NS / 10, 4 * SLOW_NS], [true, false]), ([4 * SLOW_NS; 2], [true; 2])]
    {
        let mut venue = Venue::new(&links, repair_config());
        venue.burst(20_000);
        venue.run(3_300);
        assert_eq!(venue.are_complete(), are_complete);
        let counters = venue.publisher.counters();
        let packets = |line: usize| venue.heard[line].len() as u64;
        assert_eq!(
            (counters.skipped_a.get(), counters.skipped_b.get()),
            (0, packets(0) - packets(1))
        );
        assert_eq!(counters.datagrams_dropped.get(), counters.skipped_b.get());
        assert_eq!(venue.released.get(), venue.rig.said.len() as u64);
    }
}

#[test]
fn a_socket_that_takes_everything_because_it_has_no_link_does_not_make_the_other_line_skip() {
    let mut venue = Venue::new(&[1, 4 * SLOW_NS], repair_config());
    venue.burst(20_000);
    for (ms, has_link) in [(200, false), (2_500, true), (600, true)] {
        venue.run(ms);
        venue.publisher.status().set_link(0, has_link);
    }
    assert_eq!(venue.are_complete(), [true; 2]);
}

#[test]
fn a_restart_sends_what_the_slower_line_lacks() {
    let mut venue = Venue::new(&[SLOW_NS / 10, SLOW_NS], repair_config());
    venue.burst(20_000);
    venue.run(300);
    assert_eq!(venue.are_complete(), [true, false]);
    venue.publisher = publisher(&venue.rig, &venue.network, 2, &venue.released);
    venue.publisher.resume().unwrap();
    venue.run(600);
    assert_eq!(venue.are_complete(), [true; 2]);
}

#[test]
fn a_rate_and_a_size_bound_each_line_and_a_long_lag_lasts_until_it_has_caught_up() {
    let mut venue = Venue::new(&[1], repair_config());
    venue.publisher.set_line_pace(Pace::new(50_000));
    venue.publisher.set_packet_bytes(600);
    let status = venue.publisher.status();
    venue.run(20);
    venue.burst(7_000);
    let mut lagging = Vec::new();
    for second in 1..=7 {
        venue.run(1_000);
        let wire_bytes: usize = venue.heard[0].iter().map(|packet| packet.len() + 66).sum();
        assert!(wire_bytes <= 50_000 * second + 2_000, "{wire_bytes} bytes in {second} s");
        lagging.push(status.is_lagging().unwrap());
        venue.run(if second == 4 { 15 } else { 0 });
    }
    assert_eq!(lagging, [false, false, false, false, true, true, false]);
    assert_eq!(venue.are_complete(), [true; 2]);
    assert!(venue.heard[1].iter().all(|packet| packet.len() <= 600));
}

#[test]
fn a_limit_of_packets_fills_them_and_loses_nothing() {
    let mut venue = Venue::new(&[1], repair_config());
    venue.publisher.set_line_pace(Pace::of(None, Some(100)));
    for _ in 0..1_000 {
        venue.burst(2);
        venue.run(1);
    }
    assert!(
        venue.heard.iter().all(|line| (95..=102).contains(&line.len())),
        "{}",
        venue.heard[0].len()
    );
    venue.run(20);
    assert_eq!(venue.are_complete(), [true; 2]);
}

#[test]
fn hosts_get_equal_parts_of_what_the_live_feed_leaves_and_at_least_a_tenth() {
    let mut venue = Venue::new(&[SLOW_NS], repair_config());
    venue.burst(3_000);
    venue.run(300);
    let mut hosts = Vec::from_iter((0..50).map(|number| venue.host(number)));
    let mut repaired = |venue: &mut Venue, ms| {
        hosts.iter_mut().for_each(|host| host.bytes = 0);
        for _ in 0..ms {
            hosts.iter_mut().for_each(|host| host.poll(3_000));
            venue.run(1);
            assert!(venue.network.uplink_wait_ns(INTERFACES[0]) < 60 * MS);
        }
        let bytes = || hosts.iter().map(|host| host.bytes);
        assert!(bytes().max().unwrap() - bytes().min().unwrap() <= 1_400, "hosts take turns");
        bytes().sum::<usize>()
    };
    assert!(repaired(&mut venue, 1_000) > 950_000, "a free link is all theirs");
    assert!(
        venue.network.uplink_wait_ns(INTERFACES[0]) <= 4 * 1_400 * SLOW_NS,
        "a live packet waits for four"
    );
    venue.burst(30_000);
    let beside_the_feed = repaired(&mut venue, 2_000);
    assert!((200_000..260_000).contains(&beside_the_feed), "{beside_the_feed} of 2,000,000 bytes");
    repaired(&mut venue, 6_000);
    assert!(hosts.iter().all(|host| host.next > 3_000));
    assert_eq!(venue.are_complete(), [true; 2]);
    let uses = venue.repair.uses().rows();
    assert!(
        uses.len() == 50 && uses.values().all(|used| used.messages >= 3_000 && used.refused == 0)
    );
}

#[test]
fn a_standard_client_gets_its_whole_budget_and_all_hosts_their_total() {
    let (own, all) = (Rate::of_host(56_000), Rate::of_all(100_000));
    for (count, bytes_per_second) in [(1, 56_000), (4, 100_000)] {
        let mut venue =
            Venue::new(&[1], RetransmitterConfig { per_client: own, all, ..repair_config() });
        venue.burst(10_000);
        venue.run(20);
        let mut hosts = Vec::from_iter((0..count).map(|number| venue.host(number)));
        for _ in 0..3_000 {
            hosts.iter_mut().for_each(|host| host.poll(10_000));
            venue.run(1);
        }
        let bytes: usize = hosts.iter().map(|host| host.bytes).sum();
        assert!((3 * bytes_per_second..3 * bytes_per_second + 25_000).contains(&bytes), "{bytes}");
    }
}

#[test]
fn a_host_with_many_requests_does_not_make_another_one_wait() {
    let mut venue = Venue::new(&[SLOW_NS], repair_config());
    venue.burst(3_000);
    venue.run(300);
    let (mut greedy, mut modest) = (venue.host(0), venue.host(1));
    for first in 1..=250 {
        (greedy.next, greedy.is_asking) = (first, false);
        greedy.poll(3_000);
    }
    venue.run(2);
    modest.poll(3_000);
    venue.run(12);
    modest.poll(3_000);
    assert!(modest.next > 1 && venue.repair.counters().answered.get() < 20);
}
