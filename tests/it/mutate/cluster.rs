//! Mutants of the datagrams that a cluster really sends, on the ports `raft` and `peer`.
//!
//! A running node counts each one for the right reason, answers none, and goes on as before. No decoder panics, and what
//! one accepts is encoded again as it was read. A datagram that is authentic, new and well-formed goes to no node: Raft trusts
//! whoever has the key.

use super::nodes::{COPY, Heard, Nodes};
use super::{MUTATIONS, Random, Tally, mutate_some};
use crate::venue::world::{CLUSTER_KEY, host};
use rialto_net::{BURST, DATAGRAM_BYTES_MAX, Taps};
use rialto_node::cluster::codecs::{BODY_BYTES_MAX, Keyring, recode};
use rialto_node::cluster::{Report, Role, Verb};
use std::collections::BTreeMap;

/// Offsets in a datagram's head (cluster.md).
const KIND: usize = 1;
const FROM: usize = 2;
const NUMBER: usize = 4;
const BODY: usize = 22;
/// Ten messages of Raft, six entries, six answers, and ask, report, query, instruction, notice and feed position.
const KINDS: usize = 28;
/// Mutants for the node between two moments in which time passes.
const ROUND: u64 = 2_048;
const REASONS: [&str; 3] = ["wrong_mac", "old_number", "malformed"];

/// Datagrams by the names of their parts. Some kinds are rare, and must be drawn as often as the others.
fn by_kind<'a>(heard: impl Iterator<Item = &'a Heard>) -> BTreeMap<&'static str, Vec<&'a Heard>> {
    let mut kinds: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for one in heard {
        let note = |name| kinds.entry(name).or_default().push(one);
        recode(&one.text, &mut [0; DATAGRAM_BYTES_MAX], note).expect("a node sent it");
    }
    kinds
}

/// Runs `count` mutants through the decoders, and a quarter as many through a node. Panics at the first violation.
pub fn run(seed: u64, count: u64) -> Tally {
    let (mut random, mut tally) = (Random::new(seed), Tally::default());
    let mut nodes = eventful_day();
    let mut heard = std::mem::take(&mut nodes.heard);
    through_node(&mut nodes, &heard, &mut random, count / 8, &mut tally);
    nodes.instruct(Verb::Promote, 1, |all| all.is_led_by(1));
    through_node(&mut nodes, &heard, &mut random, count / 8, &mut tally);

    let leader = nodes.world.machines[0].shared().unwrap().clone();
    leader.close_day(leader.serving_turn().expect("node 1 serves"));
    nodes.run_until("the day ends", |_| leader.closed().is_some());
    heard.append(&mut nodes.heard);
    // The answers about other days and voids begin with a place, as the one about the next day does.
    let day = by_kind(heard.iter())["answer: day"][0];
    let others = b"EVFU".map(|letter| {
        let mut text = day.text.clone();
        text[BODY] = letter;
        Heard { text, bytes: Vec::new(), ..*day }
    });
    // Only a watcher sends a notice. Its kind is the one before, and its body is shorter.
    let position = by_kind(heard.iter())["feed position"][0];
    let mut text = position.text.clone();
    text[KIND] -= 1;
    let notice = Heard { text, bytes: Vec::new(), ..*position };
    heard.extend(others.into_iter().chain([notice]));
    through_decoders(&heard, &mut random, count, &mut tally);
    tally
}

/// Node 1 leads, hands over, falls behind and returns; the voters change; a copy fetches from it. Node 2 leads at the end.
fn eventful_day() -> Nodes {
    let mut nodes = Nodes::start();
    nodes.instruct(Verb::Promote, 2, |all| all.is_led_by(2));
    nodes.cut(1, true);
    let missed = nodes.report(2).last_index + 80;
    nodes.run_until("the Raft file drops entries", |all| all.report(2).last_index > missed);
    nodes.cut(1, false);
    nodes.run_until("node 1 is back", |all| all.report(1).last_index > missed);
    nodes.instruct(Verb::RemoveVoter, 3, |all| all.report(3).role == Role::Copy);
    nodes.add();
    nodes.run_until("the copy has the day", |all| all.report(COPY).place.is_open());
    // From now on the copy's id is free for datagrams that are encrypted here.
    nodes.world.machines.pop();
    nodes.instruct(Verb::AddVoter, 3, |all| {
        all.is_led_by(2) && all.report(3).role == Role::Follower
    });
    nodes
}

fn through_decoders(heard: &[Heard], random: &mut Random, count: u64, tally: &mut Tally) {
    let kinds = by_kind(heard.iter());
    assert_eq!(kinds.len(), KINDS, "samples of {:?}", kinds.keys());
    let mut rows: BTreeMap<_, u64> = kinds.keys().chain(&["refused"]).map(|k| (*k, 0)).collect();
    let kinds: Vec<_> = kinds.into_values().collect();
    let (mut made, mut bytes, mut again) = ([0; MUTATIONS.len()], Vec::new(), [0; 2_048]);
    for _ in 0..count {
        let [sample, other] = [(); 2].map(|()| &draw(random, &kinds).text[..]);
        sample.clone_into(&mut bytes);
        mutate_some(random, &mut bytes, other, &mut made);
        let mut last = "";
        let mut note = |name| *rows.entry(name).or_default() += 1;
        let recoded = recode(&bytes, &mut again, |name| {
            last = name;
            note(name);
        });
        let Some(len) = recoded else {
            note("refused");
            continue;
        };
        // An earlier release's report lacks the later fields, which read as 0.
        if last == "report" && (BODY + Report::FIRST..len).contains(&bytes.len()) {
            bytes.resize(len, 0);
        }
        // A later release may add fields at the end.
        assert!(bytes.starts_with(&again[..len]), "not as read: {bytes:02x?}");
    }
    rows.iter().for_each(|(name, count)| tally.add(&format!("decoder {name}"), *count));
    for (name, made) in MUTATIONS.iter().zip(made) {
        tally.add(&format!("made: {name}"), made);
    }
    tally.mutants += count;
}

fn draw<'a>(random: &mut Random, kinds: &[Vec<&'a Heard>]) -> &'a Heard {
    let kind = random.pick(kinds);
    random.pick::<&Heard>(kind)
}

/// Sends node 1 mutants of what it has received before.
fn through_node(
    nodes: &mut Nodes,
    heard: &[Heard],
    random: &mut Random,
    count: u64,
    tally: &mut Tally,
) {
    let own = *nodes.world.machines[0].config.cluster.as_ref().unwrap().own();
    let kinds = by_kind(heard.iter().filter(|one| *one.to.ip() == host(1)));
    let kinds: Vec<_> = kinds.into_values().collect();
    let mut keyring = Keyring::new(&CLUSTER_KEY, random.draw().into());
    let (mut made, mut again) = ([0; MUTATIONS.len()], [0; 2_048]);
    let (before, mut number) = (nodes.report(1), (1 << 62) + tally.mutants);
    let (first, mut taps) = (counted(nodes), Taps::default());
    let mut expected = first;
    for mutant in 1..=count {
        let (sample, other) = (draw(random, &kinds), draw(random, &kinds));
        let mut bytes = sample.bytes.clone();
        mutate_some(random, &mut bytes, &other.bytes, &mut made);
        bytes.truncate(DATAGRAM_BYTES_MAX);
        let repeated = [sample, other].into_iter().find(|one| one.bytes == bytes);
        let (mut to, mut reason) =
            repeated.map_or((sample.to, "wrong_mac"), |one| (one.to, "old_number"));
        if random.one_in(2) {
            // What a member with a faulty encoder sends.
            let mut mutant = sample.text.clone();
            mutate_some(random, &mut mutant, &other.text, &mut made);
            let mut text = sample.text[..BODY].to_vec();
            text.extend(mutant.get(BODY..).unwrap_or_default());
            number += 1;
            text[FROM] = if text[FROM] == 0 { 0 } else { COPY };
            text[NUMBER..][..8].copy_from_slice(&number.to_le_bytes());
            text.truncate(mutant.len().min(BODY + BODY_BYTES_MAX));
            if recode(&text, &mut again, |_| {}).is_none() {
                (bytes, to, reason) = (keyring.encrypt(&text), sample.to, "malformed");
            }
        }
        nodes.world.network.inject(sample.from, to, &bytes);
        let at = REASONS.iter().position(|known| *known == reason).unwrap();
        expected[usize::from(to == own.peer)][at] += 1;
        if mutant.is_multiple_of(BURST as u64) || mutant == count {
            nodes.settle_first();
            assert_eq!(counted(nodes), expected, "{REASONS:?} at both ports, mutant {mutant}");
            nodes.world.network.swap_taps(&mut taps);
            taps.each(|is_sent, _, to, _| assert!(!is_sent, "answered to {to}"));
        }
        if mutant.is_multiple_of(ROUND) || mutant == count {
            let applied = nodes.report(1).applied;
            nodes.run_until("the next command", |all| all.report(1).applied > applied);
            let now = nodes.report(1);
            assert!(nodes.is_led_by(before.leader));
            assert_eq!((now.term, now.group), (before.term, before.group));
            nodes.heard.clear();
        }
    }
    for (port, (after, first)) in ["raft", "peer"].iter().zip(expected.iter().zip(first)) {
        for (at, reason) in REASONS.iter().enumerate() {
            tally.add(&format!("node, port {port}: {reason}"), after[at] - first[at]);
        }
    }
    tally.mutants += count;
}

/// Node 1's counters for [`REASONS`], at the ports `raft` and `peer`.
fn counted(nodes: &Nodes) -> [[u64; 3]; 2] {
    ["cluster_raft", "cluster_peer"]
        .map(|agent| REASONS.map(|reason| nodes.world.counter(agent, reason)))
}
