use super::*;
use crate::recording::tests::{Heard, add, adds, itch_file, packet, pcap, saved};
use rialto_base::types::Alpha;
use rialto_base::types::units::{MS, SECOND};
use rialto_client::subscriber::{FeedHandler, FeedOptions};
use rialto_net::MemoryNetwork;

const START: Nanos = Nanos(1_000 * SECOND);

struct Result {
    heard: Heard,
    played: Played,
    /// When the last message was sent, after the start.
    over_ns: u64,
}

/// Plays a file to a subscriber that wants all messages, until that has the end of session.
fn play(content: &[u8], change: impl FnOnce(&mut PlayerOptions)) -> Result {
    let (dir, network) = (tempfile::tempdir().unwrap(), MemoryNetwork::new());
    let [a, b, server, own] = ["239.1.1.1:1", "239.1.1.2:2", "10.0.0.1:3", "10.0.0.2:4"]
        .map(|address| address.parse::<SocketAddrV4>().unwrap());
    let mut options = PlayerOptions {
        session: Alpha(*b"PLAY000001"),
        groups: [a, b],
        start: Start::Message(1),
        not_before: START,
        speed: 1.0,
        loss_per_million: 0,
        seed: 1,
        allowed: Subscribers::anybody(),
        spool: dir.path().into(),
    };
    change(&mut options);
    let recording = Recording::open(&saved(&dir, content), None).unwrap();
    let (lines, repair) = (network.multicast_sender(*server.ip()), network.bind(server));
    let mut player = Player::new(recording, options, lines.unwrap(), repair.unwrap()).unwrap();
    let [line_a, line_b] = [a, b].map(|group| network.join(group, *own.ip()).unwrap());
    let request = network.bind(own).unwrap();
    let mut handler =
        FeedHandler::new(line_a, line_b, request, vec![server], FeedOptions::default());
    let (mut heard, mut over_ns) = (Heard::default(), None);
    for ns in (0..60 * SECOND).step_by(MS as usize) {
        while player.poll(START.plus(ns)).unwrap() + handler.poll(START.plus(ns), &mut heard) > 0 {}
        over_ns = over_ns.or(player.is_over().then_some(ns));
        if handler.finished() {
            return Result { heard, played: player.played(), over_ns: over_ns.unwrap() };
        }
    }
    panic!("the subscriber is at message {}", handler.next());
}

/// 2,000 messages over 2 s, each with its number.
fn messages() -> Vec<(u64, Vec<u8>)> {
    (1..=2_000).map(|number| (number, add(number * MS))).collect()
}

fn file() -> Vec<u8> {
    itch_file(&Vec::from_iter(messages().into_iter().map(|(_, message)| message)))
}

#[test]
fn it_keeps_to_the_speed() {
    for (speed, over_ms) in [(1.0, 1_999), (10.0, 200), (0.5, 3_998)] {
        let result = play(&file(), |options| options.speed = speed);
        assert_eq!((result.heard.messages, result.heard.end), (messages(), Some(2_001)));
        assert_eq!((result.over_ns / MS, result.played.retransmitted), (over_ms, 0));
    }
}

#[test]
fn what_both_lines_lose_is_retransmitted() {
    let Result { heard, played, .. } = play(&file(), |options| options.loss_per_million = 300_000);
    assert_eq!((heard.messages, heard.lost), (messages(), vec![]));
    assert!(played.left_out.iter().all(|count| (500..700).contains(count)), "{played:?}");
    assert!(played.retransmitted > 100, "{played:?}");
}

#[test]
fn messages_before_the_start_come_only_on_request() {
    for start in [Start::Message(1_501), Start::Time(1_501 * MS)] {
        let Result { heard, played, over_ns } = play(&file(), |options| options.start = start);
        assert_eq!(heard.messages, messages());
        assert_eq!((played.messages, over_ns / MS), (500, 499));
    }
}

#[test]
fn the_gaps_of_a_capture_stay_gaps() {
    let session = Alpha(*b"RIALTOA005");
    let file =
        pcap(&[1..30, 33..40, 41..60].map(|numbers| ("239.1.1.1:1", packet(session, numbers))));
    let Result { heard, .. } = play(&file, |options| options.start = Start::Message(50));
    assert_eq!(heard.messages[..29], adds(1..30));
    assert_eq!(heard.lost[0].0, 30);
    assert!(heard.messages.iter().all(|(number, message)| *message == add(*number)));
    assert_eq!(heard.end, Some(60));
}
