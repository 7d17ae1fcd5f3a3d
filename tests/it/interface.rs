//! The venue's network interface is removed and made again while it runs, and two venues meet on one feed group: on
//! hosts of the test's own (network namespaces).

use crate::host::noon;
use crate::program::{Program, rialto};
use rialto::clock::{Clock, SystemClock};
use rialto::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
use rialto_base::testing::{MustReplace, skipped};
use rialto_host::wire::{Side, Wire, place};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Nothing takes so long.
const PATIENCE_NS: u64 = 120_000_000_000;

/// The address that comes and goes.
const FEED: Ipv4Addr = Ipv4Addr::new(10, 78, 0, 1);

fn wire() -> Option<Wire> {
    Wire::new().map_err(|why| skipped(&format!("needs root and ip (iproute2): {why}"))).ok()
}

fn ip(side: &Side, words: &str) {
    let run = || Command::new("ip").args(words.split_whitespace()).status();
    assert!(side.run(run).unwrap().unwrap().success(), "ip {words}");
}

/// A pair of its own, as its removal must not cut the wire between the hosts.
fn make_interface(side: &Side) {
    ip(side, "link add feed0 type veth peer name feed1");
    ip(side, &format!("address add {FEED}/24 dev feed0"));
    ip(side, "link set feed0 up");
    ip(side, "link set feed1 up");
}

/// A directory with a configuration at `address`, hot tier and all.
fn venue(address: Ipv4Addr, path: &str) -> tempfile::TempDir {
    let shm = Path::new("/dev/shm");
    let dir = if shm.is_dir() { tempfile::tempdir_in(shm) } else { tempfile::tempdir() }.unwrap();
    let text = include_str!("../../rialto.toml")
        .must_replace("127.0.0.1", &address.to_string())
        // Published keys do not work outside loopback.
        .must_replace("key = \"0", "key = \"f")
        .must_replace("[venue]\n", &format!("[venue]\nzone_offset_minutes = {}\n", noon()))
        .must_replace("hot = \"auto\"", "hot = \"hot\"")
        .must_replace("degraded = false", "degraded = true")
        .must_replace("segment_mib = 4", "segment_mib = 1")
        .must_replace("hot_segments_max = 64", "hot_segments_max = 4")
        + &format!("\n[network]\npath = \"{path}\"\n");
    std::fs::write(dir.path().join("rialto.toml"), text).unwrap();
    dir
}

/// `rialto` on that host.
fn on(side: &Side, dir: &Path, arguments: &[&str]) -> Command {
    let mut command = rialto(dir, arguments);
    place(&mut command, side.fd());
    command
}

fn order(side: &Side, dir: &Path, price: &str) {
    let output = on(side, dir, &["order", "buy", "ALPH", "100", price]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn orders_and_feed_go_on_when_the_interface_was_made_anew() {
    let Some(wire) = wire() else { return };
    let side = &wire.exchange;
    make_interface(side);
    let dir = venue(FEED, "udp");
    let (venue, _) = Program::start(&mut on(side, dir.path(), &["run"]), "ready");
    let group = |last, port| SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, last), port);
    let addresses = FeedAddresses::new(
        [group(1, 9_101), group(2, 9_102)],
        FEED,
        vec![SocketAddrV4::new(FEED, 9_103)],
    );
    let mut feed =
        side.run(|| FeedHandler::join(&addresses, FeedOptions::default())).unwrap().unwrap();
    let clock = SystemClock::new();
    let mut until = |what: &str, done: &dyn Fn(&FeedHandler<rialto::net::UdpPort>) -> bool| {
        let began = clock.now();
        while !done(&feed) {
            feed.poll(clock.now(), &mut |_: u64, _: &[u8], _: bool| {});
            std::thread::sleep(Duration::from_millis(1));
            assert!(clock.now().since(began) < PATIENCE_NS, "{what}: {:?}", feed.counters());
        }
        (feed.next(), clock.now())
    };
    order(side, dir.path(), "10.00");
    let (before, _) = until("the first order", &|feed| feed.next() > 1 && feed.behind() == 0);

    ip(side, "link delete feed0");
    make_interface(side);
    let made = clock.now();
    order(side, dir.path(), "10.01");
    let again = |feed: &FeedHandler<_>| feed.next() > before && feed.last_heard() > Some(made);
    until("the feed after the interface was made anew", &again);
    assert_eq!(feed.counters().lost, 0);
    venue.terminate();
}

#[test]
fn over_af_xdp_the_venue_ends_with_its_interface_and_the_next_start_goes_on() {
    let Some(wire) = wire() else { return };
    let side = &wire.exchange;
    make_interface(side);
    let dir = venue(FEED, "af_xdp");
    let (mut venue, _) = Program::start(&mut on(side, dir.path(), &["run"]), "ready");
    let mut days = std::fs::read_dir(dir.path().join("data")).unwrap();
    let status = |day: std::fs::DirEntry| std::fs::read_to_string(day.path().join("status.json"));
    let status = days.find_map(|day| status(day.unwrap()).ok()).unwrap();
    let says = |what: &str| status.contains(&format!("\"packets_on_huge_pages\": {what}"));
    assert!(says("true") || says("false"), "{status}");
    order(side, dir.path(), "10.00");
    ip(side, "link delete feed0");
    assert_eq!(venue.child.wait().unwrap().code(), Some(1), "a service manager starts it again");
    make_interface(side);
    let (_venue, ready) = Program::start(&mut on(side, dir.path(), &["run"]), "ready");
    assert!(!ready.contains(" 0 commands recovered"), "{ready}");
    order(side, dir.path(), "10.01");
}

#[test]
fn a_second_venue_on_the_groups_is_refused_on_this_host_and_on_another() {
    let Some(wire) = wire() else { return };
    let first = venue(wire.exchange.ip, "udp");
    let _first = Program::start(&mut on(&wire.exchange, first.path(), &["run"]), "ready");
    for side in [&wire.clients, &wire.exchange] {
        let second = venue(side.ip, "udp");
        let file = second.path().join("rialto.toml");
        // Everything is its own but the groups.
        let text = std::fs::read_to_string(&file).unwrap();
        let text = text.must_replace(":9001\"", ":9011\"").must_replace(":9103\"", ":9113\"");
        std::fs::write(&file, text).unwrap();
        let output = on(side, second.path(), &["run"]).stdin(Stdio::null()).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains("feed.a 239.192.0.1:9101"), "{said}");
        assert!(!second.path().join("data").exists(), "a refused start leaves nothing");
    }
}
