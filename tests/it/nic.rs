//! What waits beside a NIC's queues: whoever does not read costs nobody else a CPU or a frame, and what
//! comes through the kernel is read even where the NIC's errand has no CPU.

use rialto::agent::Agent;
use rialto::clock::{Clock, SystemClock};
use rialto::net::xdp::{Duties, Nic, NicConfig};
use rialto::net::{BURST, DATAGRAM_BYTES_MAX, Port, UdpPort, XdpPort};
use rialto::types::Nanos;
use rialto_base::testing::skipped;
use rialto_host::wire::{INTERFACE, Side, Wire};
use std::net::{SocketAddrV4, UdpSocket};
use std::os::fd::RawFd;
use std::time::Duration;

/// Nothing takes so long.
const PATIENCE: Duration = Duration::from_secs(60);

/// Two ports on one NIC. The first one's thread has the receiving duty.
struct Host {
    wire: Wire,
    first: XdpPort,
    second: XdpPort,
    duties: Duties,
}

fn wire() -> Option<Wire> {
    Wire::new().map_err(|why| skipped(&format!("needs root and ip (iproute2): {why}"))).ok()
}

fn host() -> Option<Host> {
    wire().map(host_on)
}

fn host_on(wire: Wire) -> Host {
    host_with(wire, |nic, address| nic.bind(address).unwrap())
}

type Bind = fn(&mut Nic, SocketAddrV4) -> XdpPort;

fn host_with(wire: Wire, second: Bind) -> Host {
    host_of(wire, |nic, address| nic.bind(address).unwrap(), second)
}

fn host_of(wire: Wire, first: Bind, second: Bind) -> Host {
    let at = |port| SocketAddrV4::new(wire.exchange.ip, port);
    let open = || {
        let mut nic = Nic::open(&NicConfig {
            interface: INTERFACE.into(),
            queues: vec![0],
            modes: af_xdp::Mode::LADDER.to_vec(),
            destinations: vec![at(9_001), at(9_103)],
            busy_poll: false,
        })
        .unwrap();
        (first(&mut nic, at(9_001)), second(&mut nic, at(9_103)), nic.start().unwrap())
    };
    let (first, second, duties) = wire.exchange.run(open).unwrap();
    Host { wire, first, second, duties }
}

impl Host {
    /// A socket of the exchange's own host: what it sends there comes through the kernel.
    fn neighbour(&self) -> UdpSocket {
        let (side, ip) = (&self.wire.exchange, self.wire.exchange.ip);
        side.run(|| UdpSocket::bind((ip, 0))).unwrap().unwrap()
    }

    /// A socket of the clients' host that waits for what it is sent.
    fn client(&self) -> (UdpSocket, SocketAddrV4) {
        let at = SocketAddrV4::new(self.wire.clients.ip, 7_100);
        let client = self.wire.clients.run(|| UdpSocket::bind(at)).unwrap().unwrap();
        client.set_read_timeout(Some(PATIENCE)).unwrap();
        (client, at)
    }

    /// Sends so many bytes, then looks for Ethernet addresses. Returns how many frames have left by the
    /// queue so far.
    fn send(&mut self, to: SocketAddrV4, length: usize, now: Nanos) -> u64 {
        self.first.send(to, |out| {
            out[..length].fill(7);
            length
        });
        self.first.flush();
        self.duties.transmit.duty_cycle(now);
        self.duties.errand.duty_cycle(now);
        self.duties.counters.frames_sent.get()
    }
}

/// Has `ip` do this on one of both hosts.
fn ip(side: &Side, words: &[&str]) {
    let ip = || std::process::Command::new("ip").args(words).status();
    assert!(side.run(ip).unwrap().unwrap().success(), "ip {words:?}");
}

fn is_readable(fd: RawFd, wait: Duration) -> bool {
    let mut poll = libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
    // SAFETY: one entry, which lives through the call.
    unsafe { libc::poll(&raw mut poll, 1, wait.as_millis() as libc::c_int) == 1 }
}

fn received(port: &mut XdpPort) -> usize {
    port.receive(|_, _| ())
}

#[test]
fn nobody_stays_awake_for_a_port_that_does_not_read() {
    let Some(mut host) = host() else { return };
    let neighbour = host.neighbour();
    let parks_on = host.duties.park_fds.clone();
    let errand_is_woken = |wait| parks_on.iter().any(|fd| is_readable(*fd, wait));
    for round in 1..=2 {
        for port in [&mut host.first, &mut host.second] {
            neighbour.send_to(b"order", port.local()).unwrap();
            assert!(errand_is_woken(PATIENCE), "asleep in round {round}");
            let sleeps_on = port.poll_fd().unwrap();
            assert!(!is_readable(sleeps_on, Duration::ZERO), "awake before it may look");
            host.duties.errand.duty_cycle(Nanos(round));
            assert!(!errand_is_woken(Duration::ZERO), "awake until somebody reads");
            assert!(is_readable(sleeps_on, Duration::ZERO), "told, and asleep");
            assert_eq!((received(port), received(port)), (1, 0));
            assert!(!is_readable(sleeps_on, Duration::ZERO), "awake after all was read");
        }
    }
}

#[test]
fn what_is_told_once_is_read_to_its_end() {
    let Some(mut host) = host() else { return };
    let neighbour = host.neighbour();
    let (to, too_long) = (host.second.local(), [0; DATAGRAM_BYTES_MAX + 1]);
    // More than one look takes; those that no port delivers count for nothing there.
    for _ in 0..100 {
        neighbour.send_to(&too_long, to).unwrap();
    }
    for _ in 0..100 {
        neighbour.send_to(b"order", to).unwrap();
    }
    host.duties.errand.duty_cycle(Nanos(1));
    let looks: Vec<usize> = (0..10).map(|_| received(&mut host.second)).collect();
    assert_eq!(looks.iter().sum::<usize>(), 100, "{looks:?}");
}

#[test]
fn frames_and_what_comes_through_the_kernel_are_one_burst_a_look_together() {
    let Some(mut host) = host() else { return };
    let (side, ip) = (&host.wire.clients, host.wire.clients.ip);
    let client = side.run(|| UdpSocket::bind((ip, 0))).unwrap().unwrap();
    let (neighbour, to) = (host.neighbour(), host.first.local());
    for sender in [&client, &neighbour] {
        for _ in 0..100 {
            sender.send_to(b"order", to).unwrap();
        }
    }
    let clock = SystemClock::new();
    let until = clock.now().plus(PATIENCE.as_nanos() as u64);
    while host.duties.counters.frames_received.get() < 100 {
        host.duties.receive.duty_cycle(Nanos(1));
        assert!(clock.now() < until, "{}", host.duties.counters.frames_received.get());
    }
    host.duties.errand.duty_cycle(Nanos(1));
    let looks: Vec<usize> = (0..10).map(|_| received(&mut host.first)).collect();
    assert_eq!(looks.iter().sum::<usize>(), 200, "{looks:?}");
    assert!(looks.iter().all(|count| *count <= BURST), "{looks:?}");
}

#[test]
fn an_idle_nic_without_a_link_says_so() {
    let Some(mut host) = host() else { return };
    let set = |to: &str| {
        let words = ["link", "set", INTERFACE, to];
        let ip = || std::process::Command::new("ip").args(words).status();
        assert!(host.wire.clients.run(ip).unwrap().unwrap().success());
    };
    let (errand, down) = (&mut host.duties.errand, host.duties.counters.clone());
    let mut now = Nanos(1);
    for (to, expected) in [("up", 0), ("down", 1), ("up", 0)] {
        set(to);
        now = now.plus(1_000_000_000);
        errand.duty_cycle(now);
        assert_eq!(down.link_down.get(), expected, "{to}");
    }
}

#[test]
fn a_removed_interface_is_told_apart_from_one_without_a_link() {
    let Some(mut host) = host() else { return };
    let remove = || std::process::Command::new("ip").args(["link", "delete", INTERFACE]).status();
    assert!(host.wire.exchange.run(remove).unwrap().unwrap().success());
    host.duties.errand.duty_cycle(Nanos(1_000_000_000));
    assert_eq!(host.duties.counters.link_down.get(), rialto::net::xdp::LINK_GONE);
}

#[test]
fn an_interface_that_gets_another_ethernet_address_goes_on_receiving() {
    let Some(mut host) = host() else { return };
    let (mac, own) = ("02:00:0a:4d:00:77", host.wire.exchange.ip.to_string());
    ip(&host.wire.exchange, &["link", "set", INTERFACE, "address", mac]);
    ip(&host.wire.clients, &["neighbour", "replace", &own, "lladdr", mac, "dev", INTERFACE]);
    host.duties.errand.duty_cycle(Nanos(1_000_000_000));
    let (client, _) = host.client();
    client.send_to(b"order", host.first.local()).unwrap();
    let clock = SystemClock::new();
    let until = clock.now().plus(PATIENCE.as_nanos() as u64);
    while host.duties.counters.frames_received.get() == 0 {
        host.duties.receive.duty_cycle(Nanos(1));
        assert!(clock.now() < until, "the order has not come");
    }
    assert_eq!(host.duties.counters.frames_for_other_hosts.get(), 0);
    assert_eq!(received(&mut host.first), 1);
}

#[test]
fn without_its_errand_a_nic_hears_the_kernel_too() {
    let Some(mut host) = host() else { return };
    let neighbour = host.neighbour();
    let mut now = Nanos(1_000_000_000);
    host.duties.errand.duty_cycle(now);
    for port in [&mut host.first, &mut host.second] {
        neighbour.send_to(b"order", port.local()).unwrap();
        // The errand was here just now.
        host.duties.receive.housekeeping(now.plus(1_000_000));
        assert_eq!(received(port), 0);
        now = now.plus(1_000_000_000);
        host.duties.receive.housekeeping(now);
        assert!(is_readable(port.poll_fd().unwrap(), Duration::ZERO), "told, and asleep");
        assert_eq!((received(port), received(port)), (1, 0));
        host.duties.errand.duty_cycle(now);
    }
}

#[test]
fn a_port_that_does_not_read_leaves_frames_to_the_others() {
    let Some(host) = host() else { return };
    flood_second_and_hear_first(host);
}

/// The gateway reads nothing while Raft has no room, and Raft gets room only by the datagrams of its own port.
#[test]
fn an_adopted_port_receives_while_the_first_one_does_not_read() {
    let Some(wire) = wire() else { return };
    let host = host_with(wire, |nic, at| nic.adopt(UdpPort::bind(at).unwrap(), false).unwrap());
    flood_second_and_hear_first(Host { first: host.second, second: host.first, ..host });
}

fn flood_second_and_hear_first(mut host: Host) {
    let (side, ip) = (&host.wire.clients, host.wire.clients.ip);
    let client = side.run(|| UdpSocket::bind((ip, 0))).unwrap().unwrap();
    let (flooded, wanted) = (host.second.local(), host.first.local());
    let counters = host.duties.counters.clone();
    let clock = SystemClock::new();
    let until = clock.now().plus(PATIENCE.as_nanos() as u64);
    // As many as the queue has frames, and more.
    let goal = u64::from(rialto::net::xdp::RECEIVE_FRAMES) + 500;
    while counters.frames_received.get() < goal && counters.kernel_lost.get() < 100 {
        for _ in 0..16 {
            client.send_to(b"flood", flooded).unwrap();
        }
        host.duties.receive.duty_cycle(Nanos(1));
        host.duties.errand.housekeeping(Nanos(1));
        assert!(clock.now() < until, "{} of {goal}", counters.frames_received.get());
    }
    let mut heard = 0;
    for _ in 0..1_000 {
        client.send_to(b"order", wanted).unwrap();
        host.duties.receive.duty_cycle(Nanos(1));
        heard += received(&mut host.first);
        if heard > 0 {
            break;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    assert!(heard > 0, "the flood of one port has taken all frames of the other");
    assert!(counters.frames_crowded_out.get() > 0);
}

/// The first port overflows, on a wire whose client sends numbered datagrams.
struct Overflowing {
    host: Host,
    client: UdpSocket,
    sent: u32,
    heard: Vec<u32>,
}

impl Overflowing {
    fn new() -> Option<Overflowing> {
        let first = |nic: &mut Nic, _| nic.bind_with_overflow(64 << 20).unwrap();
        let second = |nic: &mut Nic, at| nic.adopt(UdpPort::bind(at).unwrap(), false).unwrap();
        let host = host_of(wire()?, first, second);
        let (client, _) = host.client();
        // A veth pair delivers on the sender's CPU. On two CPUs a datagram could pass another one.
        // SAFETY: zeroes are an empty set, which lives through the calls.
        unsafe {
            let mut cpus: libc::cpu_set_t = std::mem::zeroed();
            libc::CPU_SET(libc::sched_getcpu() as usize, &mut cpus);
            assert_eq!(libc::sched_setaffinity(0, size_of_val(&cpus), &raw const cpus), 0);
        }
        Some(Overflowing { host, client, sent: 0, heard: Vec::new() })
    }

    fn send(&mut self, count: u32) {
        for _ in 0..count {
            self.client.send_to(&self.sent.to_be_bytes(), self.host.first.local()).unwrap();
            self.sent += 1;
            if self.sent.is_multiple_of(64) {
                std::thread::yield_now(); // the pair's own ring is short
            }
        }
    }

    fn read(&mut self) {
        let number = |bytes: &[u8]| u32::from_be_bytes(bytes.try_into().unwrap());
        self.host.first.receive(|bytes, _| self.heard.push(number(bytes)));
    }

    /// Reads until it has all, while so many `more` come. Nothing is lost, and nothing has passed anything.
    fn catch_up(&mut self, more: u32) {
        let (clock, total) = (SystemClock::new(), self.sent + more);
        let until = clock.now().plus(PATIENCE.as_nanos() as u64);
        while self.heard.len() < total as usize && clock.now() < until {
            self.send((total - self.sent).min(8));
            self.host.duties.receive.duty_cycle(Nanos(1));
            self.read();
        }
        assert_eq!(self.heard.iter().zip(0..).position(|(heard, sent)| *heard != sent), None);
        assert_eq!(self.heard.len(), total as usize);
    }
}

#[test]
fn what_finds_the_queue_full_waits_in_the_socket_and_keeps_its_order() {
    let Some(mut it) = Overflowing::new() else { return };
    let bypass = it.host.duties.errand.bypass_counters();
    for round in 1..=2 {
        // The thread stands still between the receiving duty and the port, and the errand runs first.
        it.send(12_000);
        it.host.duties.errand.duty_cycle(Nanos(round * 1_000_000_000));
        it.read();
        it.catch_up(4_000);
        let before = it.host.duties.counters.frames_received.get();
        it.catch_up(5_000);
        assert!(
            it.host.duties.counters.frames_received.get() > before + 4_900,
            "back on the queue"
        );
    }
    assert!(bypass.frames_overflowed.get() >= 18_000);
    assert_eq!(bypass.received_by_kernel.get(), 0, "that one raises an alarm");
}

/// The gateway reads nothing while Raft has no room. No errand runs here.
#[test]
fn a_port_that_does_not_read_overflows_and_the_next_one_keeps_its_queue() {
    let Some(mut it) = Overflowing::new() else { return };
    for _ in 0..100 {
        it.send(100);
        it.host.duties.receive.duty_cycle(Nanos(1));
    }
    it.client.send_to(b"vote", it.host.second.local()).unwrap();
    let is_heard = |_| {
        std::thread::yield_now();
        it.host.duties.receive.duty_cycle(Nanos(1));
        received(&mut it.host.second) == 1
    };
    assert!((0..1_000_000).any(is_heard));
    it.catch_up(1_000);
}

/// Networks in clouds take less than 1,500 bytes, and full packets of the feed are as long.
#[test]
fn what_is_longer_than_the_mtu_arrives() {
    let Some(wire) = wire() else { return };
    for side in [&wire.exchange, &wire.clients] {
        ip(side, &["link", "set", INTERFACE, "mtu", "1400"]);
    }
    let mut host = host_on(wire);
    let (client, at) = host.client();
    // Until its Ethernet address is known, everything to it goes through the kernel.
    let by_queue = (1..1_000).any(|i| host.send(at, 1, Nanos(i * 1_000_000_000)) > 0);
    assert!(by_queue, "nothing leaves by the queue");
    host.send(at, DATAGRAM_BYTES_MAX, Nanos(1));
    let mut buffer = [0; 2_048];
    let mut lengths = std::iter::repeat_with(|| client.recv(&mut buffer).unwrap());
    assert_eq!(lengths.find(|length| *length > 1), Some(DATAGRAM_BYTES_MAX));
}

/// A host behind a tunnel that takes packets of so many bytes.
fn host_behind_tunnel(mtu: &str) -> Option<Host> {
    let wire = wire()?;
    let client = format!("{}/32", wire.clients.ip);
    ip(&wire.exchange, &["route", "add", &client, "dev", INTERFACE, "mtu", mtu]);
    Some(host_on(wire))
}

#[test]
fn the_kernel_sends_where_the_way_takes_shorter_packets() {
    let Some(mut host) = host_behind_tunnel("1300") else { return };
    let (client, at) = host.client();
    for i in 1..20 {
        let by_queue = host.send(at, DATAGRAM_BYTES_MAX, Nanos(i * 1_000_000_000));
        assert_eq!(by_queue, 0, "round {i}");
    }
    assert_eq!(client.recv(&mut [0; 2_048]).unwrap(), DATAGRAM_BYTES_MAX);
}

/// VXLAN leaves 1,450 bytes. The venue's longest packets have 1,436.
#[test]
fn a_tunnel_that_takes_all_packets_of_the_venue_has_the_queue() {
    let Some(mut host) = host_behind_tunnel("1450") else { return };
    let (_client, at) = host.client();
    let by_queue = (1..1_000).any(|i| host.send(at, 1_408, Nanos(i * 1_000_000_000)) > 0);
    assert!(by_queue, "each report costs a system call");
}

/// As systemd-networkd does it: the address goes with the link, and comes back after it.
#[test]
fn a_port_waits_for_an_address_that_went_away_when_the_card_was_opened() {
    let Some(wire) = wire() else { return };
    let own = wire.exchange.ip;
    let (at, group) = (SocketAddrV4::new(own, 9_001), "239.192.0.1:9101".parse().unwrap());
    let address = |verb| {
        let words = ["address", verb, &format!("{own}/24"), "dev", INTERFACE];
        assert!(std::process::Command::new("ip").args(words).status().unwrap().success());
    };
    let open = || {
        let mut nic = Nic::open(&NicConfig {
            interface: INTERFACE.into(),
            queues: vec![0],
            modes: af_xdp::Mode::LADDER.to_vec(),
            destinations: vec![at, group],
            busy_poll: false,
        })
        .unwrap();
        for port in 0..3 {
            address("del");
            std::thread::scope(|scope| {
                scope.spawn(|| address("add"));
                match port {
                    0 => nic.bind(at),
                    1 => nic.join(group, own),
                    _ => nic.multicast_sender(own, 1),
                }
                .unwrap();
            });
        }
        assert!(nic.multicast_sender([192, 0, 2, 77].into(), 1).is_err(), "never the card's");
    };
    wire.exchange.run(open).unwrap();
}
