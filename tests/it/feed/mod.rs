//! The feed from event log to subscriber: publisher, repair and feed handler on a network that
//! loses, at hand-moved time; and once over the kernel's multicast.

#[cfg(feature = "cli")]
mod auction;
#[cfg(feature = "cli")]
mod command;
mod late;
mod link;
mod page;
mod rig;

use rialto::agent::Agent;
use rialto::clock::{Clock, SystemClock};
use rialto::net::{LossyPort, MemoryNetwork, MemoryPort, Port, UdpPort};
use rialto::subscriber::{BookMirror, FeedAddresses, FeedHandler, FeedListener, FeedOptions};
use rialto::types::*;
use rialto::wire::mold::{self, Header, Packet};
use rialto_base::types::units::MS;
use rialto_path::publisher::{Publisher, PublisherConfig, RESENT_MESSAGES, Released};
use rialto_path::retransmitter::{Rate, Retransmitter, RetransmitterConfig, Subscribers};
use rig::*;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex};

fn repair_address() -> SocketAddrV4 {
    SocketAddrV4::new(HOST, 9200)
}

/// Publisher, repair and one subscriber on a network in memory.
struct Venue {
    rig: Rig,
    network: MemoryNetwork,
    publisher: Publisher<MemoryPort>,
    repair: Retransmitter<MemoryPort>,
}

impl Venue {
    fn new(seed: u64, config: RetransmitterConfig) -> Venue {
        let rig = Rig::new(seed);
        let network = MemoryNetwork::with_loss(seed, 0);
        let released = Released::in_memory();
        let port = network.multicast_sender(HOST).unwrap();
        let publisher =
            Publisher::new(publisher_config(), port, None, rig.log(), released.clone()).unwrap();
        let port = network.bind(repair_address()).unwrap();
        let repair = Retransmitter::new(config, port, rig.log(), released).unwrap();
        Venue { rig, network, publisher, repair }
    }

    fn subscriber(&self, options: FeedOptions) -> FeedHandler<MemoryPort> {
        FeedHandler::new(
            self.network.join(group(1), HOST).unwrap(),
            self.network.join(group(2), HOST).unwrap(),
            self.network.bind(SocketAddrV4::new(HOST, 0)).unwrap(),
            vec![repair_address()],
            options,
        )
    }

    /// Time goes on and both agents work.
    fn step(&mut self, ns: u64) {
        self.rig.now = self.rig.now.plus(ns);
        while self.publisher.duty_cycle(self.rig.now) > 0 {}
        while self.repair.duty_cycle(self.rig.now) > 0 {}
    }
}

/// Checks that messages come once, in order, with the right bytes, and builds the books.
#[derive(Default)]
struct Checked {
    messages: Vec<Vec<u8>>,
    books: BookMirror,
    ended: bool,
}

impl FeedListener for Checked {
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        self.messages.push(payload.to_vec());
        assert_eq!(sequence, self.messages.len() as u64);
        self.books.apply(payload, end_of_packet, &mut ()).expect("a correct feed");
    }
    fn on_lost(&mut self, from: u64, count: u64) {
        panic!("{count} messages from {from} on were given up");
    }
    fn on_end(&mut self, next: u64) {
        assert_eq!(next, self.messages.len() as u64 + 1);
        self.ended = true;
    }
}

/// Books built straight from what was said.
fn books_of(messages: &[Vec<u8>]) -> BookMirror {
    let mut books = BookMirror::default();
    for message in messages {
        books.apply(message, false, &mut ()).expect("a correct feed");
    }
    books
}

#[test]
fn everything_arrives_in_order_over_lines_that_lose() {
    for (seed, drop_per_million) in [(1, 0), (2, 50_000), (3, 100_000), (4, 200_000), (5, 200_000)]
    {
        println!("seed {seed}, loss {drop_per_million} ppm on A, B, requests and answers");
        let mut venue = Venue::new(seed, repair_config());
        let mut subscriber = venue.subscriber(FeedOptions::default());
        let mut heard = Checked::default();
        let mut dice = Dice::new(seed);
        venue.network.set_loss(drop_per_million);
        venue.rig.open(3);
        for _ in 0..crate::length(1_000, 3_000) {
            for _ in 0..dice.below(4) {
                venue.rig.trade();
            }
            venue.step(20_000 + dice.below(50_000));
            subscriber.poll(venue.rig.now, &mut heard);
        }
        venue.rig.close();
        let mut waited = 0;
        while !heard.ended {
            venue.step(100_000);
            subscriber.poll(venue.rig.now, &mut heard);
            waited += 1;
            assert!(waited < 100_000, "not done 10 s after the end: {:?}", subscriber.counters());
        }
        assert!(heard.messages == venue.rig.said, "same messages, same bytes");
        let books = books_of(&venue.rig.said);
        assert!(books.open_orders() > 0);
        assert_eq!(heard.books.digest(), books.digest());
        let counters = subscriber.counters();
        assert_eq!(counters.messages, venue.rig.said.len() as u64);
        assert_eq!((counters.lost, counters.malformed, counters.foreign), (0, 0, 0));
        assert_eq!(counters.gaps > 0, drop_per_million > 0, "{counters:?}");
        if drop_per_million == 0 {
            assert_eq!(counters.duplicates, counters.messages);
            assert_eq!((counters.packets_a, counters.requests), (counters.packets_b, 0));
        }
    }
}

#[test]
fn a_late_joiner_gets_the_whole_day() {
    let mut venue = Venue::new(7, repair_config());
    venue.rig.open(3);
    for _ in 0..4_000 {
        venue.rig.trade();
    }
    venue.step(MS);
    let mut subscriber = venue.subscriber(FeedOptions::default());
    let mut heard = Checked::default();
    let began = venue.rig.now;
    while heard.messages.len() < venue.rig.said.len() {
        venue.step(100_000);
        subscriber.poll(venue.rig.now, &mut heard);
        assert!(venue.rig.now.since(began) < 3_000 * MS, "{:?}", subscriber.counters());
    }
    assert!(heard.messages == venue.rig.said);
    assert_eq!(subscriber.counters().repaired, venue.rig.said.len() as u64);
    assert_eq!(venue.repair.counters().unreadable.get(), 0);
}

/// The stated budget at a tenth of the stated peak: a second that both lines lost is whole again
/// within 5 s while the peak goes on.
#[test]
fn a_second_lost_at_peak_is_whole_within_five() {
    let full = repair_config();
    let tenth = |rate: Rate| Rate {
        bytes_per_second: rate.bytes_per_second / 10,
        burst_bytes: rate.burst_bytes / 10,
    };
    let config = RetransmitterConfig { per_client: tenth(full.per_client), ..full };
    let mut venue = Venue::new(8, config);
    let mut subscriber = venue.subscriber(FeedOptions::default());
    let mut heard = Checked::default();
    venue.rig.open(3);
    let mut run = |venue: &mut Venue, ms: u64, until_whole: bool| {
        for elapsed in 0..ms {
            // 28,000 messages a second of 38 bytes: a tenth of 10.6 MB/s.
            venue.rig.adds(28);
            venue.step(MS);
            subscriber.poll(venue.rig.now, &mut heard);
            if until_whole && subscriber.missing() == 0 {
                return elapsed;
            }
        }
        ms
    };
    run(&mut venue, 100, false);
    let cut = |venue: &Venue, cut| [1, 2].map(|line| venue.network.set_cut(group(line), cut));
    cut(&venue, true);
    run(&mut venue, 1_000, false);
    cut(&venue, false);
    run(&mut venue, 2, false);
    let took = run(&mut venue, 10_000, true);
    println!("whole after {took} ms");
    assert!((1_000..5_000).contains(&took), "{took} ms");
    assert!(heard.messages == venue.rig.said);
}

/// Both budgets together: a subscriber that asks for more than the server grants waits for timeouts, not for answers.
#[test]
fn a_subscriber_asks_for_no_more_than_the_venue_grants() {
    let granted = rialto::subscriber::repair::BYTES_PER_SECOND;
    assert_eq!(repair_config().per_client.bytes_per_second, granted);
    #[cfg(feature = "cli")]
    {
        let text = include_str!("../../../rialto.toml");
        let config = rialto_control::config::Config::parse("rialto.toml".as_ref(), text).unwrap();
        assert_eq!(config.feed.repair_bytes_per_second, granted, "what a venue grants by default");
    }
    for bytes_per_second in [granted, granted / 10] {
        let per_client = Rate { bytes_per_second, burst_bytes: bytes_per_second / 8 };
        let mut venue = Venue::new(21, RetransmitterConfig { per_client, ..repair_config() });
        venue.rig.open(3);
        // 1.5 MB: several times what is had at once.
        for _ in 0..1_100 {
            venue.rig.adds(36);
        }
        venue.step(MS);
        let mut subscriber = venue.subscriber(FeedOptions::default());
        if bytes_per_second != granted {
            subscriber.set_repair_rate(bytes_per_second);
        }
        let (mut heard, began) = (Checked::default(), venue.rig.now);
        while heard.messages.len() < venue.rig.said.len() {
            venue.step(100_000);
            subscriber.poll(venue.rig.now, &mut heard);
            assert!(venue.rig.now.since(began) < 10_000 * MS, "{:?}", subscriber.counters());
        }
        let counters = venue.repair.counters();
        assert_eq!((counters.over_rate.get(), subscriber.counters().timeouts), (0, 0));
        // And hardly less: the budget is used.
        let bytes = counters.bytes.get() * 1_000_000_000;
        let took = venue.rig.now.since(began);
        assert!(
            bytes / took > bytes_per_second * 9 / 10,
            "{} B in {took} ns",
            bytes / 1_000_000_000
        );
    }
}

/// Takes what is sent, with where to.
#[derive(Clone, Default)]
struct Tap(Arc<Mutex<Vec<Sent>>>);

/// Where to, and what.
type Sent = (SocketAddrV4, Vec<u8>);

impl Tap {
    fn take(&self) -> Vec<Sent> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl Port for Tap {
    fn receive(&mut self, _: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        0
    }
    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        let mut bytes = vec![0; 1472];
        let len = fill(&mut bytes);
        bytes.truncate(len);
        self.0.lock().unwrap().push((to, bytes));
    }
    fn flush(&mut self) {}
    fn local(&self) -> SocketAddrV4 {
        SocketAddrV4::new(HOST, 1)
    }
    fn poll_fd(&self) -> Option<RawFd> {
        None
    }
    fn dropped(&self) -> u64 {
        0
    }
}

fn tapped(rig: &Rig, two_ports: bool) -> (Publisher<Tap>, Tap, Released) {
    let (tap, released) = (Tap::default(), Released::in_memory());
    let second = two_ports.then(|| tap.clone());
    let publisher =
        Publisher::new(publisher_config(), tap.clone(), second, rig.log(), released.clone());
    (publisher.unwrap(), tap, released)
}

/// Packets of line A, after checking that B says the same and that the first line alternates.
fn both_lines(sent: Vec<Sent>, mut b_first: bool) -> Vec<Vec<u8>> {
    let mut packets = Vec::new();
    for pair in sent.chunks(2) {
        let [(first, bytes), (second, copy)] = pair else { panic!("two lines") };
        let order = if b_first { [group(2), group(1)] } else { [group(1), group(2)] };
        assert_eq!([*first, *second], order, "which line goes first alternates");
        assert_eq!(bytes, copy, "the same bytes on both lines");
        packets.push(bytes.clone());
        b_first = !b_first;
    }
    packets
}

/// Messages of packets by number; a number said twice must be said the same.
fn by_number(packets: &[Vec<u8>]) -> BTreeMap<u64, Vec<u8>> {
    let mut messages = BTreeMap::new();
    for packet in packets {
        let header = Header::read(packet).unwrap();
        assert_eq!(header.session, SESSION);
        for (number, block) in (header.sequence..).zip(mold::blocks(packet).unwrap()) {
            let before = messages.insert(number, block.to_vec());
            assert!(before.is_none_or(|b| b == block), "message {number} changed");
        }
    }
    messages
}

#[test]
fn packets_hold_whole_commands_on_both_lines() {
    for two_ports in [false, true] {
        let mut rig = Rig::new(9);
        let (mut publisher, tap, released) = tapped(&rig, two_ports);
        rig.open(3);
        let mut sizes = Dice::new(9);
        for _ in 0..300 {
            rig.trade();
            rig.adds(1 + sizes.below(36) as usize);
        }
        rig.adds(100);
        rig.trade();
        // Bounded cycles end in the middle of commands; that must not show.
        while publisher.duty_cycle(rig.now) > 0 {}
        let packets = both_lines(tap.take(), false);
        let messages = by_number(&packets);
        assert!(messages.into_values().eq(rig.said.iter().cloned()));
        assert_eq!(released.get(), rig.said.len() as u64);

        let mut bytes_of = BTreeMap::new();
        for message in &rig.said {
            *bytes_of.entry(message[3..5].to_vec()).or_insert(0) += message.len() + 2;
        }
        let mut last: Option<Vec<u8>> = None;
        let (mut full, mut split) = (0, 0);
        for packet in packets.iter().filter(|p| p.len() > 20) {
            assert!(packet.len() <= 1400);
            full += usize::from(packet.len() > 800);
            let commands: Vec<_> =
                mold::blocks(packet).unwrap().map(|b| b[3..5].to_vec()).collect();
            if last.as_ref() == commands.first() {
                assert!(bytes_of[&commands[0]] > 1380, "only a larger one is split");
                split += 1;
            }
            last = commands.last().cloned();
        }
        assert_eq!(split, 2, "100 messages of 38 bytes take three packets");
        assert!(full > 100, "packets are filled while the log is not drained: {full}");
    }
}

#[test]
fn heartbeats_at_1_10_100_ms_then_every_second_then_the_end_for_30_s() {
    let mut rig = Rig::new(10);
    let (mut publisher, tap, _) = tapped(&rig, false);
    let mut b_first = false;
    let mut spoken = |publisher: &mut Publisher<Tap>, rig: &mut Rig, ms: u64| {
        let mut heard = Vec::new();
        for at in 0..ms {
            publisher.duty_cycle(rig.now);
            let sent = tap.take();
            let lines = sent.len() / 2;
            for packet in both_lines(sent, b_first) {
                let header = Header::read(&packet).unwrap();
                heard.push((at, header.sequence, header.count));
            }
            b_first ^= lines % 2 == 1;
            rig.now = rig.now.plus(MS);
        }
        heard
    };
    // Nothing was said yet: the next number is 1.
    assert_eq!(spoken(&mut publisher, &mut rig, 1_500), [(0, 1, 0), (1_000, 1, 0)]);
    rig.open(3);
    let next = rig.said.len() as u64 + 1;
    let expected: Vec<_> = std::iter::once((0, 1, 8))
        .chain([1, 10, 100, 1_100, 2_100].map(|at| (at, next, mold::HEARTBEAT)))
        .collect();
    assert_eq!(spoken(&mut publisher, &mut rig, 3_000), expected);
    rig.close();
    let next = rig.said.len() as u64 + 1;
    let ends = spoken(&mut publisher, &mut rig, 60_000);
    assert_eq!(ends[0], (0, next - 3, 3));
    assert_eq!(ends[1], (0, next, mold::END_OF_SESSION));
    assert!(ends[1..].iter().all(|&(_, n, count)| n == next && count == mold::END_OF_SESSION));
    let last = ends.last().unwrap().0;
    assert!((29_000..=31_000).contains(&last), "repeated for 30 s, until {last} ms");
    assert!(ends.windows(2).all(|w| w[1].0 - w[0].0 <= 1_000), "every second");
}

#[test]
fn a_restart_goes_on_where_it_was_with_the_same_bytes() {
    let mut rig = Rig::new(11);
    let mut sent = Vec::new();
    let (mut publisher, tap, released) = tapped(&rig, false);
    assert_eq!(publisher.resume().unwrap(), 1, "a new day");
    rig.open(3);
    for _ in 0..3_000 {
        rig.trade();
    }
    while publisher.duty_cycle(rig.now) > 0 {}
    sent.extend(both_lines(tap.take(), false));
    let told = rig.said.len() as u64;
    drop(publisher);

    // Nothing is known of what left: the last 1,024 are said again.
    let (mut publisher, tap, fresh) = tapped(&rig, false);
    assert_eq!(publisher.resume().unwrap(), told - RESENT_MESSAGES + 1);
    for _ in 0..50 {
        rig.trade();
    }
    while publisher.duty_cycle(rig.now) > 0 {}
    let again = both_lines(tap.take(), false);
    assert_eq!(Header::read(&again[0]).unwrap().sequence, told - RESENT_MESSAGES + 1);
    sent.extend(again);
    assert_eq!(fresh.get(), rig.said.len() as u64);
    drop(publisher);

    // It is known that the publisher was far behind when it died, in a log with long stretches
    // that say nothing on the feed.
    assert_eq!(released.get(), told);
    let silent = rialto::exchange::event::Applied { next_report: 1 };
    for _ in 0..20_000 {
        rig.command(&[silent.into()]);
    }
    let tap = Tap::default();
    let mut behind =
        Publisher::new(publisher_config(), tap.clone(), None, rig.log(), released.clone()).unwrap();
    for _ in 0..2_000 {
        rig.trade();
    }
    assert_eq!(behind.resume().unwrap(), told + 1, "more than 1,024 back");
    assert_eq!(released.get(), told);
    while behind.duty_cycle(rig.now) > 0 {}
    sent.extend(both_lines(tap.take(), false));

    let messages = by_number(&sent);
    assert!(
        messages.into_values().eq(rig.said.iter().cloned()),
        "nothing changed, nothing missing"
    );
}

/// Starts a publisher on the note in the rig's control page, alone or as a node of a cluster.
fn started(rig: &Rig, is_silent: bool) -> (Publisher<Tap>, Tap, Released) {
    let page = rig.log().control().unwrap().clone();
    let (tap, released) = (Tap::default(), Released::in_page(page, 0));
    let mut publisher =
        Publisher::new(publisher_config(), tap.clone(), None, rig.log(), released.clone()).unwrap();
    if is_silent {
        publisher.start_silent().unwrap();
        while publisher.follow_silently().unwrap() > 0 {}
    } else {
        publisher.resume().unwrap();
    }
    (publisher, tap, released)
}

/// The publisher needs several cycles to read past the messages that it does not repeat.
#[test]
fn after_a_power_cut_repair_gets_no_message_before_the_lines_have_a_packet() {
    let mut rig = Rig::new(12);
    rig.open(3_000);
    let (mut publisher, tap, released) = started(&rig, false);
    let mut cycles = 0;
    while tap.take().is_empty() {
        assert_eq!(released.get(), 0, "after {cycles} cycles");
        publisher.duty_cycle(rig.now);
        cycles += 1;
    }
    assert!(cycles > 1 && released.get() > rig.said.len() as u64 - RESENT_MESSAGES);
}

/// A page without a first message is new after a power cut, or is one of 0.5.0.
#[test]
fn a_crash_before_the_first_packet_keeps_no_message_off_the_lines() {
    for (is_new_day, is_silent) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut rig = Rig::new(12);
        rig.open(3_000);
        let mut skipped = rig.said.len() - RESENT_MESSAGES as usize;
        if is_new_day {
            rig.log().control().unwrap().set_first_message(1);
            skipped = 0;
        }
        drop(started(&rig, is_silent));
        rig.adds(2 * RESENT_MESSAGES as usize);

        let (mut publisher, tap, released) = started(&rig, is_silent);
        assert_eq!(released.get(), 0, "repair must wait for the lines");
        if is_silent {
            publisher.take_over(rig.now);
        }
        while publisher.duty_cycle(rig.now) > 0 {}
        let sent = by_number(&both_lines(tap.take(), false));
        let case = format!("new day: {is_new_day}, silent: {is_silent}");
        assert_eq!(sent.keys().next(), Some(&(skipped as u64 + 1)), "{case}");
        assert!(sent.into_values().eq(rig.said[skipped..].iter().cloned()), "{case}");
    }
}

/// A request sent by hand, and what came back.
fn ask(venue: &mut Venue, client: &mut MemoryPort, bytes: &[u8]) -> Vec<Vec<u8>> {
    client.send(repair_address(), |out| {
        out[..bytes.len()].copy_from_slice(bytes);
        bytes.len()
    });
    client.flush();
    venue.step(40_000);
    let mut answers = Vec::new();
    client.receive(|datagram, from| {
        assert_eq!(from, repair_address());
        answers.push(datagram.to_vec());
    });
    answers
}

fn request(session: SessionName, sequence: u64, count: u16) -> Vec<u8> {
    let mut bytes = vec![0; 20];
    Header { session, sequence, count }.write(&mut bytes);
    bytes
}

#[test]
fn a_request_is_answered_by_one_packet_and_anything_else_by_none() {
    let mut venue = Venue::new(12, repair_config());
    let mut client = venue.network.bind(SocketAddrV4::new(HOST, 0)).unwrap();
    venue.rig.open(3);
    for _ in 0..2_000 {
        venue.rig.trade();
    }
    venue.step(MS);
    let last = venue.rig.said.len() as u64;
    let mut dice = Dice::new(12);
    for round in 0..500 {
        let first = 1 + dice.below(last);
        let count = 1 + dice.below(60) as u16;
        let answers = ask(&mut venue, &mut client, &request(SESSION, first, count));
        assert_eq!(answers.len(), 1, "round {round}");
        let (header, Packet::Messages(blocks)) = mold::parse(&answers[0]).unwrap() else {
            panic!("messages");
        };
        assert_eq!((header.session, header.sequence), (SESSION, first));
        let said = &venue.rig.said[first as usize - 1..];
        let got: Vec<&[u8]> = blocks.collect();
        assert!(got.iter().zip(said).all(|(a, b)| a == b));
        let wanted = said.len().min(count as usize);
        let next_fits = got.len() < wanted && answers[0].len() + 2 + said[got.len()].len() <= 1400;
        assert!(got.len() <= wanted && !next_fits, "as many as asked for and fit");
    }
    let garbage = [
        vec![0; 19],
        request(SESSION, 0, 5),
        request(SESSION, last + 1, 5),
        request(SESSION, u64::MAX, 5),
        request(SESSION, 1, 0),
        request(Alpha(*b"RIALTOA002"), 1, 5),
        [request(SESSION, 1, 5), vec![0]].concat(),
        [request(SESSION, 1, 1), vec![0, 1, b'S']].concat(),
        vec![0xFF; 1400],
    ];
    for bytes in &garbage {
        assert!(ask(&mut venue, &mut client, bytes).is_empty(), "{bytes:?}");
    }
    let counters = venue.repair.counters();
    assert_eq!(counters.answered.get(), 500);
    assert_eq!((counters.beyond.get(), counters.unreadable.get()), (2, 0));
    assert_eq!(counters.malformed.get(), garbage.len() as u64 - 2);
    // Many more than there are, across the last one.
    for count in [0xFFFE, 0xFFFF] {
        let answers = ask(&mut venue, &mut client, &request(SESSION, last, count));
        assert_eq!(answers.len(), 1, "{count} messages");
        assert_eq!(mold::blocks(&answers[0]).unwrap().count(), 1);
    }
}

#[test]
fn repair_tells_nothing_that_has_not_left_on_the_lines() {
    let mut rig = Rig::new(13);
    let network = MemoryNetwork::new();
    let (mut publisher, _tap, released) = tapped(&rig, false);
    let port = network.bind(repair_address()).unwrap();
    let mut repair = Retransmitter::new(repair_config(), port, rig.log(), released).unwrap();
    let mut client = network.bind(SocketAddrV4::new(HOST, 0)).unwrap();
    let mut asked = |repair: &mut Retransmitter<MemoryPort>, now| {
        let bytes = request(SESSION, 1, 5);
        client.send(repair_address(), |out| {
            out[..20].copy_from_slice(&bytes);
            20
        });
        client.flush();
        while repair.duty_cycle(now) > 0 {}
        client.receive(|_, _| ())
    };
    rig.open(3);
    assert_eq!(asked(&mut repair, rig.now), 0);
    publisher.duty_cycle(rig.now);
    assert_eq!(asked(&mut repair, rig.now), 1);
    assert_eq!(repair.available(), rig.said.len() as u64);
}

#[test]
fn budgets_and_sources_are_limits() {
    let base = repair_config();
    let rate = Rate { bytes_per_second: 100_000, burst_bytes: 10_000 };
    let config = RetransmitterConfig { per_client: rate, ..base.clone() };
    let mut venue = Venue::new(14, config);
    venue.rig.open(3);
    for _ in 0..100 {
        venue.rig.adds(36);
    }
    venue.step(MS);
    let mut client = venue.network.bind(SocketAddrV4::new(HOST, 0)).unwrap();
    let began = venue.rig.now;
    let mut bytes = 0;
    while venue.rig.now.since(began) < 2_000 * MS {
        let answers = ask(&mut venue, &mut client, &request(SESSION, 20, 36));
        bytes += answers.iter().map(Vec::len).sum::<usize>();
        venue.step(MS / 10);
    }
    assert!((190_000..=210_000).contains(&bytes), "burst and two seconds of the rate: {bytes}");

    let strangers = "10.1.0.0/16".parse().unwrap();
    let neighbours = "127.0.0.9/24".parse().unwrap();
    for (allowed, answered) in
        [(vec![strangers], false), (vec![strangers, neighbours], true), (vec![], false)]
    {
        let allowed = Subscribers::new(allowed);
        let mut venue = Venue::new(15, RetransmitterConfig { allowed, ..base.clone() });
        venue.rig.open(3);
        venue.step(MS);
        let mut client = venue.network.bind(SocketAddrV4::new(HOST, 0)).unwrap();
        let answers = ask(&mut venue, &mut client, &request(SESSION, 1, 3));
        assert_eq!(answers.len() == 1, answered);
        assert_eq!(venue.repair.counters().not_allowed.get(), u64::from(!answered));
    }
}

#[test]
fn without_repair_the_stream_goes_on_and_says_what_is_lost() {
    #[derive(Default)]
    struct Losses(u64, u64);
    impl FeedListener for Losses {
        fn on_message(&mut self, sequence: u64, _: &[u8], _: bool) {
            self.0 += 1;
            assert_eq!(sequence, self.0 + self.1);
        }
        fn on_lost(&mut self, _: u64, count: u64) {
            self.1 += count;
        }
    }
    let mut venue = Venue::new(16, repair_config());
    let mut subscriber = FeedHandler::new(
        venue.network.join(group(1), HOST).unwrap(),
        venue.network.join(group(2), HOST).unwrap(),
        venue.network.bind(SocketAddrV4::new(HOST, 0)).unwrap(),
        vec![],
        FeedOptions::default(),
    );
    venue.network.set_loss(300_000);
    venue.rig.open(3);
    let mut losses = Losses::default();
    for _ in 0..2_000 {
        venue.rig.trade();
        venue.step(MS);
        subscriber.poll(venue.rig.now, &mut losses);
    }
    venue.network.set_loss(0);
    for _ in 0..200 {
        venue.step(MS);
        subscriber.poll(venue.rig.now, &mut losses);
    }
    assert_eq!(losses.0 + losses.1, venue.rig.said.len() as u64);
    assert!(losses.1 > 0 && subscriber.counters().lost == losses.1);
    assert_eq!(subscriber.counters().requests, 0);
}

/// Groups and a venue on the kernel's loopback multicast, with names of their own.
struct KernelVenue {
    rig: Rig,
    addresses: FeedAddresses,
    publisher: Publisher<UdpPort>,
    repair: Retransmitter<UdpPort>,
}

impl KernelVenue {
    fn new(seed: u64) -> KernelVenue {
        let process = std::process::id();
        let group = |line: u8| {
            let low = (process << 1) as u8 & 0xFE;
            SocketAddrV4::new(
                Ipv4Addr::new(239, 255, (process >> 7) as u8, low + line),
                crate::host::free_port(),
            )
        };
        let (group_a, group_b) = (group(0), group(1));
        let rig = Rig::new(seed);
        let released = Released::in_memory();
        let config = PublisherConfig { group_a, group_b, ..publisher_config() };
        let sender = UdpPort::multicast_sender(HOST, 1).unwrap();
        let publisher = Publisher::new(config, sender, None, rig.log(), released.clone()).unwrap();
        let port = UdpPort::bind(SocketAddrV4::new(HOST, 0)).unwrap();
        let addresses = FeedAddresses::new([group_a, group_b], HOST, vec![port.local()]);
        let repair = Retransmitter::new(repair_config(), port, rig.log(), released).unwrap();
        KernelVenue { rig, addresses, publisher, repair }
    }

    fn step(&mut self, now: Nanos) {
        self.publisher.duty_cycle(now);
        self.repair.duty_cycle(now);
    }
}

/// The kernel's own multicast on the loopback interface, with a tenth of everything thrown away.
#[test]
fn over_kernel_multicast() {
    if !crate::host::loopback() {
        return;
    }
    let mut venue = KernelVenue::new(17);
    let FeedAddresses { group_a, group_b, repair, .. } = venue.addresses.clone();
    let mut plain = FeedHandler::join(&venue.addresses, FeedOptions::default()).unwrap();
    let lossy = |port: UdpPort, seed| LossyPort::new(port, seed, 100_000);
    let mut poor = FeedHandler::new(
        lossy(UdpPort::join(group_a, HOST).unwrap(), 1),
        lossy(UdpPort::join(group_b, HOST).unwrap(), 2),
        lossy(UdpPort::bind(SocketAddrV4::new(HOST, 0)).unwrap(), 3),
        repair,
        FeedOptions::default(),
    );
    let (mut heard, mut pieced) = (Checked::default(), Checked::default());
    venue.rig.open(3);
    let clock = SystemClock::new();
    let began = clock.now();
    let mut cycles = 0;
    while !(heard.ended && pieced.ended) {
        cycles += 1;
        match cycles {
            0..2_000 => venue.rig.trade(),
            2_000 => venue.rig.close(),
            _ => {}
        }
        let now = clock.now();
        venue.step(now);
        plain.poll(now, &mut heard);
        poor.poll(now, &mut pieced);
        assert!(now.since(began) < 300_000 * MS, "{:?} {:?}", plain.counters(), poor.counters());
    }
    assert!(heard.messages == venue.rig.said && pieced.messages == venue.rig.said);
    assert!(poor.counters().repaired > 0);
    assert_eq!(heard.books.digest(), pieced.books.digest());
}
