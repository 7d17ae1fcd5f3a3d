//! Tests of `[cluster]`.

use super::*;
use crate::config::{LevelConfig, SnapshotsConfig, serve};
use rialto_base::testing::MustReplace;
use std::path::Path;

const KEY: &str = "0606060606060606060606060606060606060606060606060606060606060606";

/// Node 2 of these members, of which 1 to 3 vote.
fn file(ids: impl IntoIterator<Item = u8>) -> String {
    let mut text = format!(
        r#"
[venue]
durability = "memory"
[gateway]
listen = "10.0.0.2:9001"
key = "{}"
[feed]
interface = "10.0.0.2"
a = "239.192.0.1:9201"
b = "239.192.0.2:9202"
repair = "10.0.0.2:9002"
[[symbol]]
name = "ALPH"
[[firm]]
name = "ALFA"
[[account]]
name = "A001"
firm = "ALFA"
[cluster]
node = 2
key = "{KEY}"
voters = [3, 1, 2]
"#,
        "05".repeat(32)
    );
    for id in ids {
        let host = format!("10.0.0.{id}");
        text += &format!(
            "[[cluster.member]]\nid = {id}\nraft = \"{host}:9100\"\npeer = \"{host}:9101\"\n\
             gateway = \"{host}:9001\" # public\nrepair = \"{host}:9002\" # repair\n"
        );
    }
    text
}

fn good() -> String {
    file([1, 2, 4, 3])
}

fn parse(text: &str) -> Config {
    Config::parse(Path::new("x.toml"), text).unwrap()
}

fn faults(text: &str) -> Vec<String> {
    let error = Config::parse(Path::new("x.toml"), text).err();
    error.iter().flat_map(|error| &error.faults).map(Fault::to_string).collect()
}

/// With `old` replaced by `new`, the good file has one fault, which begins with `expected`.
#[track_caller]
fn assert_fault(old: &str, new: &str, expected: &str) {
    let told = faults(&good().must_replacen(old, new, 1));
    assert!(told.len() == 1 && told[0].starts_with(expected), "{new}: {told:#?}");
}

fn texts(addresses: Vec<SocketAddrV4>) -> Vec<String> {
    addresses.iter().map(SocketAddrV4::to_string).collect()
}

#[test]
fn members_are_sorted_and_clients_try_the_voters_first() {
    let config = parse(&good());
    let cluster = config.cluster.as_ref().unwrap();
    assert_eq!((cluster.node, cluster.key, &cluster.voters[..]), (2, [6; 32], &[3, 1, 2][..]));
    assert_eq!((cluster.failover, cluster.election_ms), (Failover::Auto, 100));
    assert_eq!(Vec::from_iter(cluster.members.iter().map(|member| member.id)), [1, 2, 3, 4]);
    assert_eq!(cluster.own().peer.to_string(), "10.0.0.2:9101");
    assert_eq!(cluster.member(5), None);
    assert_eq!(texts(config.gateways()), [3, 1, 2, 4].map(|id| format!("10.0.0.{id}:9001")));
    assert_eq!(texts(config.repair_servers()), [3, 1, 2, 4].map(|id| format!("10.0.0.{id}:9002")));
}

#[test]
fn without_a_cluster_clients_have_one_address() {
    let config = parse(good().split_once("[cluster]").unwrap().0);
    assert!(config.cluster.is_none());
    assert_eq!(texts(config.gateways()), ["10.0.0.2:9001"]);
    assert_eq!(texts(config.repair_servers()), ["10.0.0.2:9002"]);
}

#[test]
fn an_empty_table_is_not_one_machine() {
    let text = format!("{}[cluster]", good().split_once("[cluster]").unwrap().0);
    let keys: Vec<_> =
        faults(&text).iter().map(|f| f.split(':').next().unwrap().to_owned()).collect();
    assert_eq!(keys, ["cluster.node", "cluster.key", "cluster.voters", "cluster.member"]);
}

#[test]
fn ids_name_members_once() {
    let no_member = "is no member; the ids in [[cluster.member]] are [1, 2, 4, 3]";
    assert_fault("node = 2", "node = 7", &format!("cluster.node = 7: {no_member}"));
    assert_fault("[3, 1, 2]", "[3, 9]", &format!("cluster.voters = [3, 9]: 9 {no_member}"));
    assert_fault(
        "id = 4",
        "id = 1",
        "cluster.member[2].id = 1: is also the id of cluster.member[0]",
    );
    for id in ["0", "256", "-1", "\"one\""] {
        assert_fault("node = 2", &format!("node = {id}"), &format!("cluster.node = {id}: must be"));
        assert_fault(
            "id = 1",
            &format!("id = {id}"),
            &format!("cluster.member[0].id = {id}: must"),
        );
    }
    for voters in ["[]", "[1, 2, 3, 4]", "[1, 2, 1]", "[1, 0]", "[1, 258]", "3"] {
        let expected = format!("cluster.voters = {voters}: must be a list of 1 to 3 different ids");
        assert_fault("[3, 1, 2]", voters, &expected);
    }
    assert!(faults(&file(1..=16)).is_empty());
    assert!(faults(&file(1..=17))[0].starts_with("cluster.member = 17 tables: must be 1 to 16"));
}

#[test]
fn addresses_belong_to_one_host_and_are_used_once() {
    for address in ["0.0.0.0:9100", "239.1.1.1:9100", "255.255.255.255:9100", "10.0.0.1:0", "a:1"] {
        let expected = format!("cluster.member[0].raft = \"{address}\": ");
        assert_fault("10.0.0.1:9100", address, &expected);
    }
    let twice = "cluster.member[3].peer = \"10.0.0.1:9100\": is also cluster.member[0].raft";
    assert_fault("10.0.0.3:9101", "10.0.0.1:9100", twice);
    let twice = "cluster.member[1].peer = \"10.0.0.2:9100\": is also cluster.member[1].raft";
    assert_fault("10.0.0.2:9101", "10.0.0.2:9100", twice);
    let listen = "listen = \"0.0.0.0:9100\"\npublic = \"10.0.0.2:9001\"";
    let taken =
        "cluster.member[1].raft = \"10.0.0.2:9100\": needs another port than gateway.listen";
    assert_fault("listen = \"10.0.0.2:9001\"", listen, taken);
    let level = "[serve.feeds.level1]\nrepair = \"10.0.0.2:9101\"\n[cluster]";
    let taken = "cluster.member[1].peer = \"10.0.0.2:9101\": needs another port than serve.feeds.";
    assert_fault("[cluster]", level, taken);
}

#[test]
fn the_own_member_describes_this_node() {
    let gateway = "cluster.member[1].gateway = \"10.0.0.2:9005\": must be gateway.public";
    assert_fault("10.0.0.2:9001\" # public", "10.0.0.2:9005\"", gateway);
    let repair = "cluster.member[1].repair = \"10.0.0.2:9005\": must be feed.repair";
    assert_fault("10.0.0.2:9002\" # repair", "10.0.0.2:9005\"", repair);
    for interface in ["10.1.0.2", "0.0.0.0"] {
        let expected = format!("feed.interface = \"{interface}\": must be \"10.0.0.2\"");
        assert_fault("\"10.0.0.2\"", &format!("\"{interface}\""), &expected);
    }
    // Repair on all addresses is asked at that of the feed.
    assert!(faults(&good().must_replacen("10.0.0.2:9002", "0.0.0.0:9002", 1)).is_empty());
}

#[test]
fn keys_are_required_and_never_shown() {
    let gateway_key = format!("key = \"{}\"", "05".repeat(32));
    assert_fault(&gateway_key, "", "gateway.key: is missing; with [cluster]");
    assert_fault(&gateway_key, "key = \"05\"", "gateway.key: must be 64 hex digits");
    assert_fault(&format!("key = \"{KEY}\""), "", "cluster.key: is missing");
    let key = format!("key = \"{KEY}\"");
    for wrong in
        [format!("key = \"{KEY}0\""), format!("key = [\"{KEY}\"]"), format!("kye = \"{KEY}\"")]
    {
        let told = faults(&good().must_replace(&key, &wrong)).join("\n");
        assert!(told.contains("cluster.key") && !told.contains("0606"), "{told}");
    }
}

#[test]
fn settings_have_limits() {
    let with = |line: &str| format!("node = 2\n{line}");
    assert_fault("node = 2", &with("election_ms = 19"), "cluster.election_ms = 19: must be");
    assert_fault("node = 2", &with("failover = \"yes\""), "cluster.failover = \"yes\": must be");
    assert_fault("node = 2", &with("leader = 1"), "cluster.leader: is not a key here");
    assert_fault("id = 4", "id = 4\nvoter = true", "cluster.member[2].voter: is not a key here");
}

#[test]
fn automatic_failover_and_level_disk_are_accepted() {
    let text = good().must_replace("\"memory\"", "\"disk\"");
    assert!(faults(&text.must_replace("node = 2", "node = 2\nfailover = \"auto\"")).is_empty());
}

#[test]
fn the_services_leave_the_members_their_ports() {
    let text = good().must_replace("10.0.0.2:9100", "10.0.0.2:9012");
    let text = text.must_replace("10.0.0.2:9101", "10.0.0.2:9003");
    let (path, feed) = (Path::new("x.toml"), parse(&text).feed);
    assert_eq!(LevelConfig::parse(path, &text, &feed).unwrap()[0].feed.repair.port(), 9_013);
    assert_eq!(SnapshotsConfig::parse(path, &text, &feed).unwrap().listen.port(), 9_004);
}

#[test]
fn a_file_for_the_services_needs_no_gateway_or_feed() {
    let (path, text) = (Path::new("x.toml"), good());
    let values = serve::values_of(path, &text[text.find("[cluster]").unwrap()..]).unwrap();
    assert_eq!(serve::exchange_part(path, values).unwrap().gateways().len(), 4);
}
