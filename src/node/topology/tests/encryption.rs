//! What a node's ports put on the wire, and what a node of 0.6.0, or a recording of one, changes about that.

use super::cluster::{new_cluster, trading_cluster};
use super::*;
use crate::cluster::codecs::Keyring;
use crate::cluster::{Console, Instruction, Level, Report, Verb};
use hmac::{Hmac, KeyInit, Mac};
use rialto_base::types::units::MS;
use rialto_net::{Port, Taps};
use siphasher::sip128::SipHasher24;
use std::collections::BTreeSet;

/// Bytes of a head in clear, and its values (cluster.md).
const HEAD: usize = 20;
const CLEAR: u8 = 1;
const RAFT: u8 = 0;
const ANSWER: u8 = 2;
const REPORT: u8 = 3;
const QUERY: u8 = 4;
const INSTRUCTION: u8 = 5;

fn peer(id: u8) -> SocketAddrV4 {
    SocketAddrV4::new(host(id), PEER_PORT)
}

fn has(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

/// A datagram as 0.6.0 makes it.
fn signed([kind, from, to]: [u8; 3], number: u64, body: &[u8]) -> Vec<u8> {
    let mut bytes = [&[CLEAR, kind, from, to][..], &number.to_le_bytes(), &[0; 8], body].concat();
    let hmac = Hmac::<sha2::Sha256>::new_from_slice(&CLUSTER_KEY).unwrap();
    let key = hmac.chain_update(b"datagram").finalize().into_bytes();
    bytes.extend(SipHasher24::new_with_key(key.first_chunk().unwrap()).hash(&bytes).as_bytes());
    bytes
}

/// Takes the place of node 3. It sends reports to node 1 and answers queries, as 0.6.0 does.
struct OldNode {
    ports: [MemoryPort; 2],
    report: Report,
    number: u64,
    /// What it has sent to node 1.
    sent: Vec<Vec<u8>>,
}

impl OldNode {
    fn replace_third(cluster: &mut World) -> OldNode {
        let report = Report { core_version: 6, ..cluster.machines.pop().unwrap().report() };
        let bind = |port| cluster.network.bind(SocketAddrV4::new(host(3), port)).unwrap();
        // Its clock was set back, so node 1 has had higher numbers from it.
        OldNode { ports: [PEER_PORT, RAFT_PORT].map(bind), report, number: 1, sent: Vec::new() }
    }

    fn send_report(&mut self, (id, address): (u8, SocketAddrV4), echo: u64) {
        let mut body = [0; Report::SIZE];
        Report { echo, ..self.report }.put(&mut body);
        self.number += 1;
        let bytes = signed([REPORT, 3, id], self.number, &body);
        self.ports[0].send(address, |out| {
            out[..bytes.len()].copy_from_slice(&bytes);
            bytes.len()
        });
        self.ports[0].flush();
        self.sent.extend((address == peer(1)).then_some(bytes));
    }

    /// Returns what has come, with the senders.
    fn receive(&mut self) -> Vec<(Vec<u8>, SocketAddrV4)> {
        let mut all = Vec::new();
        for port in &mut self.ports {
            while port.receive(|bytes, from| all.push((bytes.to_vec(), from))) > 0 {}
        }
        all
    }

    /// Runs for 200 ms; returns what has come in clear.
    fn run(&mut self, cluster: &mut World) -> Vec<Vec<u8>> {
        let mut clear = Vec::new();
        for _ in 0..10 {
            self.send_report((1, peer(1)), 0);
            cluster.run(20 * MS);
            for (bytes, from) in self.receive().into_iter().filter(|(bytes, _)| bytes[0] == CLEAR) {
                let number = u64::from_le_bytes(*bytes[4..].first_chunk().unwrap());
                let head = [bytes[1], bytes[2], bytes[3]];
                if head[0] == QUERY {
                    assert_eq!(bytes.len(), signed(head, number, &[]).len());
                    self.send_report((0, from), number);
                }
                clear.push(bytes);
            }
        }
        clear
    }
}

fn kinds<'a>(datagrams: impl IntoIterator<Item = &'a Vec<u8>>) -> BTreeSet<u8> {
    datagrams.into_iter().filter(|bytes| bytes[0] == CLEAR).map(|bytes| bytes[1]).collect()
}

#[test]
fn no_datagram_of_raft_of_a_fetch_or_of_a_console_shows_an_order() {
    const ID: &str = "UNSEEN-ORDER";
    let mut cluster = new_cluster(MemoryNetwork::simulated(1), settings());
    for (id, machine) in (1..).zip(&mut cluster.machines) {
        machine.config.cluster.as_mut().unwrap().voters = vec![1, 2];
        cluster.network.tap(host(id));
    }
    cluster.until(|cluster| cluster.firms.iter().all(|firm| firm.broker.is_bound()));
    let order = NewOrder { cl_ord_id: ClOrdId::new(ID).unwrap(), ..order(Side::Buy, 9_0000) };
    cluster.firms[0].broker.send(&order).unwrap();
    cluster.run(200 * MS);
    cluster.promote(2);

    let (mut taps, mut keyring) = (Taps::default(), Keyring::new(&CLUSTER_KEY, 0));
    let (mut all, mut with_order, mut nonces) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    cluster.network.swap_taps(&mut taps);
    taps.each(|is_sent, own, _, bytes| {
        // A console that waits for an answer also asks as 0.6.0 does, without a body.
        let is_query = !is_sent && bytes.len() == HEAD + 16 && bytes[..3] == [CLEAR, QUERY, 0];
        if [RAFT_PORT, PEER_PORT].contains(&own.port()) && !is_query {
            assert!(!has(bytes, ID.as_bytes()) && bytes.len() <= 1_350);
            let text = keyring.decrypt(bytes).expect("it is encrypted");
            assert!(!is_sent || nonces.insert(bytes[1..25].to_vec()), "salt and count repeat");
            all.insert(text[1]);
            with_order.extend(has(&text, ID.as_bytes()).then_some(text[1]));
        }
    });
    assert_eq!((all.len(), with_order), (7, [RAFT, ANSWER].into()));
}

#[test]
fn an_append_is_encrypted_once_for_both_followers_unless_one_runs_0_6_0() {
    let mut cluster = new_cluster(MemoryNetwork::simulated(1), settings());
    cluster.until(|cluster| cluster.machines[0].report().level == Level::Full);
    cluster.network.tap(host(1));
    let sent_twice = |cluster: &mut World| {
        let (mut taps, mut sent, mut twice) = (Taps::default(), BTreeSet::new(), 0);
        cluster.network.swap_taps(&mut Taps::default());
        cluster.run(500 * MS);
        cluster.network.swap_taps(&mut taps);
        taps.each(|is_sent, own, _, bytes| {
            twice += u32::from(is_sent && own.port() == RAFT_PORT && !sent.insert(bytes.to_vec()));
        });
        twice
    };
    assert!(sent_twice(&mut cluster) > 0);
    OldNode::replace_third(&mut cluster).run(&mut cluster);
    assert_eq!(sent_twice(&mut cluster), 0);
}

#[test]
fn each_port_of_each_process_has_a_salt_of_its_own() {
    let mut cluster = new_cluster(MemoryNetwork::simulated(1), settings());
    cluster.network.tap(host(1));
    for _ in 0..2 {
        cluster.machines[0].kill();
        cluster.until(|cluster| cluster.machines[0].report().level == Level::Full);
    }
    let (mut taps, mut salts) = (Taps::default(), BTreeSet::new());
    cluster.network.swap_taps(&mut taps);
    taps.each(|is_sent, own, _, bytes| {
        if is_sent && [RAFT_PORT, PEER_PORT].contains(&own.port()) {
            salts.insert(bytes[1..17].to_vec());
        }
    });
    assert_eq!(salts.len(), 4);
}

#[test]
fn a_node_of_0_6_0_gets_datagrams_in_clear_while_it_runs_and_its_recording_gets_none() {
    let mut cluster = trading_cluster(settings());
    let mut old = OldNode::replace_third(&mut cluster);
    let clear = old.run(&mut cluster);
    assert_eq!(kinds(&clear), [RAFT, REPORT, QUERY].into());
    assert!(clear.iter().all(|bytes| bytes[2] != 2), "it has proven nothing to node 2");
    assert_eq!(clear.iter().map(Vec::len).max(), Some(1_350), "0.6.0 checks the path by that");

    cluster.run(3 * S);
    old.receive();
    for restarts in [false, true] {
        if restarts {
            cluster.machines[0].kill();
            cluster.until(|cluster| cluster.machines[0].report().serves());
        }
        for bytes in &old.sent {
            cluster.network.inject(peer(3), peer(1), bytes);
            cluster.run(20 * MS);
        }
        let (got, _): (Vec<_>, Vec<_>) = old.receive().into_iter().unzip();
        assert_eq!(kinds(&got), [QUERY].into(), "after a restart: {restarts}");
    }
    assert_eq!(kinds(&old.run(&mut cluster)), [RAFT, REPORT, QUERY].into(), "it runs again");
}

#[test]
fn the_first_report_of_an_upgraded_node_begins_the_encryption() {
    let mut cluster = trading_cluster(settings());
    let mut old = OldNode::replace_third(&mut cluster);
    assert!(kinds(&old.run(&mut cluster)).contains(&RAFT));

    let mut text = signed([REPORT, 3, 1], cluster.now().0, &[0; 2 + Report::SIZE]);
    text[0] = 2;
    Report { core_version: 7, ..old.report }.put(&mut text[HEAD + 2..]);
    let upgraded = Keyring::new(&CLUSTER_KEY, 1).encrypt(&text);
    cluster.network.inject(peer(3), peer(1), &upgraded);
    cluster.run(MS);
    old.receive();
    old.sent.iter().for_each(|bytes| cluster.network.inject(peer(3), peer(1), bytes));
    cluster.run(100 * MS);
    let (got, _): (Vec<_>, Vec<_>) = old.receive().into_iter().unzip();
    assert!(got.len() > 10 && kinds(&got) == [QUERY].into());
}

#[test]
fn consoles_of_both_releases_work_while_a_node_of_0_6_0_runs() {
    let mut cluster = trading_cluster(settings());
    let [new, former] = [1, 2].map(|port| SocketAddrV4::new(host(9), port));
    let mut former_port = cluster.network.bind(former).unwrap();
    let mut is_answered = |cluster: &mut World, number| {
        cluster.network.inject(former, peer(1), &signed([QUERY, 0, 1], number, &[]));
        cluster.run(MS);
        former_port.receive(|bytes, _| assert_eq!(bytes[..4], [CLEAR, REPORT, 1, 0])) == 1
    };
    assert!(!is_answered(&mut cluster, 1));
    assert_eq!(cluster.machines[0].counter("cluster_peer", "unencrypted"), 1);
    let mut old = OldNode::replace_third(&mut cluster);
    old.run(&mut cluster);
    assert!(is_answered(&mut cluster, 2));

    let port = AnyPort::Memory(cluster.network.bind(new).unwrap());
    let mut console = Console::new(cluster.machines[0].config.cluster.as_ref().unwrap(), port, 1);
    for answers in [2, 3] {
        console.ask();
        old.run(&mut cluster);
        console.poll();
        assert_eq!(console.reports().len(), answers);
    }
    console.instruct(Instruction { verb: Verb::Promote, id: 1 }, old.report.group.origin);
    assert!(kinds(&old.run(&mut cluster)).contains(&INSTRUCTION));
    assert_eq!(cluster.machines[1].counter("cluster_peer", "unencrypted"), 0);
}
