//! Room that is lacking at one moment and there at the next, and a venue that falls behind.

use super::*;
use crate::gateway::{Rate, SessionConfig, UNCOMMITTED_MAX};
use rialto_base::ring::{Consumer, ring};
use rialto_base::types::units::MS;
use rialto_base::wire::mold::PacketBuilder;
use rialto_base::wire::session::make_token;
use rialto_exchange::command::{Command, Verdict};
use rialto_net::{MemoryNetwork, MemoryPort};
use std::cell::Cell;
use std::net::Ipv4Addr;

const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_000);
const NOW: Nanos = Nanos(1_735_810_200_000_000_000);
const SESSIONS: u16 = 2;

/// Takes commands as the test says.
struct Room {
    left: usize,
    /// So many questions are answered before the one to which the answer is no.
    until_no: Cell<Option<usize>>,
    /// Session and client sequence of each message.
    put: Vec<(u16, u64)>,
    verdicts: Vec<u8>,
}

impl Room {
    fn new(left: usize) -> Room {
        Room { left, until_no: Cell::new(None), put: Vec::new(), verdicts: Vec::new() }
    }
}

impl Commands for Room {
    const NAME: &'static str = "room";

    fn has_room(&self) -> bool {
        let until = self.until_no.get();
        self.until_no.set(until.and_then(|n| n.checked_sub(1)));
        self.left > 0 && until != Some(0)
    }

    fn put(&mut self, command: &Command<'_>, now: Nanos) -> bool {
        let Command::Message(head, _) = command else { panic!("{command:?}") };
        assert!(head.received <= now, "{head:?} at {now:?}");
        self.put.push((head.session.0, head.client_seq));
        self.verdicts.push(head.verdict);
        self.left -= 1;
        true
    }
}

/// An ingress with two bound sessions, and their clients.
struct Gate {
    ingress: Ingress<MemoryPort, Room>,
    clients: Vec<MemoryPort>,
    asks: Consumer,
    config: GatewayConfig,
}

impl Gate {
    fn new(left: usize) -> Gate {
        Gate::with_rate(left, Rate { per_second: 1_000_000, burst: 100_000 })
    }

    fn with_rate(left: usize, rate: Rate) -> Gate {
        let network = MemoryNetwork::new();
        let board = SessionBoard::new(usize::from(SESSIONS));
        let mut config = GatewayConfig::new(GATEWAY, [0x55; 32], Nanos(0));
        let mut clients = Vec::new();
        for slot in 0..SESSIONS {
            let address = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 1), 5_000 + slot);
            let token = token(slot);
            let bound = Binding { bound: true, generation: 1, token, address, ..Binding::NONE };
            board.bind(SessionSlot(slot), &bound);
            clients.push(network.bind(address).unwrap());
            config.sessions.push(SessionConfig {
                user: User::new(&format!("FIRM{slot}")).unwrap(),
                name: SessionName::new(&format!("DOWN{slot}")).unwrap(),
                key: [1; 32],
                allow: Vec::new(),
                rate,
                open: true,
                needs_mac: false,
            });
        }
        let room = Room::new(left);
        let (asks, taken) = ring(1_024);
        let port = network.bind(GATEWAY).unwrap();
        let ingress = Ingress::new(&config, port, room, asks, board);
        Gate { ingress, clients, asks: taken, config }
    }

    /// One datagram of session `slot` with the messages `first` and following.
    fn send(&mut self, slot: u16, first: u64, count: usize) {
        self.send_blocks(slot, first, &vec![&b"Q"[..]; count]);
    }

    fn send_blocks(&mut self, slot: u16, first: u64, blocks: &[&[u8]]) {
        let port = &mut self.clients[usize::from(slot)];
        port.send(GATEWAY, |out| {
            let mut packet = PacketBuilder::new(out, token(slot), first);
            for bytes in blocks {
                assert!(packet.push(bytes.len(), |block| block.copy_from_slice(bytes)));
            }
            packet.finish()
        });
        port.flush();
    }

    fn cycle(&mut self) -> &[(u16, u64)] {
        self.ingress.duty_cycle(NOW);
        &self.ingress.state.commands.put
    }
}

fn token(slot: u16) -> Token {
    make_token(SessionSlot(slot), 7).unwrap()
}

#[test]
fn a_cycle_takes_two_polls_of_a_backlog_in_their_order() {
    let mut gate = Gate::new(1_000);
    let sent =
        Vec::from_iter((0..200).map(|index| (index % SESSIONS, u64::from(index / SESSIONS) + 1)));
    sent.iter().for_each(|&(slot, sequence)| gate.send(slot, sequence, 1));
    assert_eq!(gate.cycle(), &sent[..2 * BURST]);
    assert_eq!(gate.cycle(), sent);
}

#[test]
fn nobody_overtakes_whoever_waits_for_room() {
    let mut gate = Gate::new(100);
    gate.send(0, 1, 2);
    gate.send(1, 1, 1);
    // Asked before the datagram, before its first and before its second block; then there is room
    // again, as when another thread empties the ring.
    gate.ingress.state.commands.until_no.set(Some(2));
    assert_eq!(gate.cycle(), [(0, 1), (0, 2), (1, 1)]);
}

#[test]
fn repeats_of_what_is_under_way_take_neither_room_nor_tokens() {
    // A datagram takes tokens of the second bucket: 8.
    let mut gate = Gate::with_rate(100, Rate { per_second: 1, burst: 4 });
    for _ in 0..5 {
        gate.send(0, 1, 4);
    }
    gate.send(0, 3, 4);
    gate.send(0, 7, 2);
    assert_eq!(gate.cycle(), (1..=8).map(|sequence| (0, sequence)).collect::<Vec<_>>());
    // Their answer comes with the commit: nobody asks for K.
    assert!(gate.asks.pop(|_, _| ()).is_none());
}

#[test]
fn what_waits_for_room_counts_as_under_way() {
    let mut gate = Gate::new(512);
    gate.send(0, 1, 300);
    assert_eq!(gate.cycle().len(), 300);
    // The second finds room for a part; the first comes once more, before anything is applied.
    gate.send(0, 301, 450);
    gate.send(0, 1, 300);
    assert_eq!(gate.cycle().len(), 512);
    gate.ingress.state.commands.left = 10_000;
    let put = gate.cycle();
    assert!(put.len() <= UNCOMMITTED_MAX, "{}", put.len());
    assert_eq!(put, (1..=750).map(|sequence| (0, sequence)).collect::<Vec<_>>());
}

#[test]
fn a_new_turn_takes_again_what_the_last_one_lost_and_drops_what_it_held() {
    // A datagram takes tokens of the second bucket: 8.
    let mut gate = Gate::with_rate(6, Rate { per_second: 1, burst: 4 });
    gate.send(0, 1, 8);
    gate.send(1, 1, 1);
    assert_eq!(gate.cycle().len(), 6, "the rest waits for room");
    // Two were committed.
    gate.ingress.state.board.advance(SessionSlot(0), 2, 1);
    gate.ingress.state.commands = Room::new(100);
    gate.ingress.take_over(2, NOW);
    assert_eq!(gate.cycle(), []);
    gate.send(0, 1, 8);
    assert_eq!(gate.cycle(), (3..=8).map(|sequence| (0, sequence)).collect::<Vec<_>>());
}

#[test]
fn for_a_second_after_a_take_over_a_client_catches_up_in_order_and_above_its_burst() {
    let mut gate = Gate::with_rate(10_000, Rate { per_second: 1, burst: 4 });
    gate.ingress.take_over(2, NOW);
    gate.send(0, 301, 1);
    assert_eq!(gate.cycle(), []);
    assert_eq!(asks::pop(&mut gate.asks), Some(Ask::Applied(SessionSlot(0))));
    gate.send(0, 1, 301);
    gate.ingress.duty_cycle(NOW.plus(999_000_000));
    let counters = gate.ingress.counters();
    assert_eq!((counters.messages.get(), counters.throttled_messages.get()), (301, 0));

    gate.send(0, 400, 6);
    gate.ingress.duty_cycle(NOW.plus(1_000_000_000));
    assert_eq!((counters.messages.get(), counters.throttled_messages.get()), (307, 2));
}

/// Of a pause that began at `NOW`.
const PAUSE_END: Nanos = Nanos(NOW.0 + 500 * MS);

/// A hundred datagrams arrive `apart_ms` from each other while the venue pauses. A cycle then takes them at `now`.
fn counted_after_a_pause(
    now: Nanos,
    wait_max_ns: Option<u64>,
    apart_ms: u64,
) -> Arc<IngressCounters> {
    let mut gate = Gate::with_rate(10_000, Rate { per_second: 1_000, burst: 4 });
    gate.config.wait_max_ns = wait_max_ns;
    gate.ingress.state.overload = Overload::new(&gate.config);
    let from = gate.clients[0].local();
    let Ingress { state, bytes, .. } = &mut gate.ingress;
    let offset = PAUSE_END.0 - rialto_base::clock::monotonic_ns();
    state.arrivals.offset = offset;
    for number in 1..=100 {
        let mut datagram = [0; 64];
        let mut packet = PacketBuilder::new(&mut datagram, token(0), number);
        assert!(packet.push(1, |block| block[0] = b'Q'));
        let arrival = Arrival((NOW.0 + number * apart_ms * MS).wrapping_sub(offset));
        let length = packet.finish();
        state.on_datagram(&datagram[..length], (from, arrival), now, bytes);
        // A datagram behind a dropped one waits for the end of its burst.
        state.order_burst();
        state.sequence_burst(bytes, now);
        state.burst.begin(now);
    }
    gate.ingress.counters()
}

#[track_caller]
fn check_judged_by_arrival(now: Nanos, wait_max_ns: Option<u64>) {
    let paced = counted_after_a_pause(now, wait_max_ns, 2);
    assert_eq!((paced.throttled_messages.get(), paced.floods.get()), (0, 0));
    let at_once = counted_after_a_pause(now, wait_max_ns, 0);
    assert_eq!((at_once.throttled_messages.get(), at_once.floods.get()), (4, 92));
}

#[test]
fn what_arrives_during_a_pause_is_judged_by_the_pace_of_its_arrival() {
    // The cycle has read the clock after the pause, or before it.
    check_judged_by_arrival(PAUSE_END, None);
    check_judged_by_arrival(NOW, None);
    check_judged_by_arrival(NOW, Some(10 * MS));
}

const ENTER: &[u8] = b"O\0\0\0\x01B\0\0\0\x0aALPH    \0\0\0\0\0\0\x27\x100YPNNone           \0\0";
const CANCEL: &[u8] = b"X\0\0\0\x01\0\0\0\0";

impl Gate {
    fn with_wait_max(ms: u64) -> Gate {
        let mut gate = Gate::new(10_000);
        gate.config.wait_max_ns = Some(ms * MS);
        gate.ingress.state.overload = Overload::new(&gate.config);
        gate
    }

    /// Sends an order and a cancel at `ms`. Returns whether the order is late; the cancel never is.
    fn is_late(&mut self, ms: u64, slot: u16, first: u64) -> bool {
        self.send_blocks(slot, first, &[ENTER, CANCEL]);
        self.ingress.duty_cycle(NOW.plus(ms * MS));
        match std::mem::take(&mut self.ingress.state.commands.verdicts)[..] {
            [0, 0] => false,
            [Verdict::LATE, 0] => true,
            ref verdicts => panic!("{verdicts:?}"),
        }
    }
}

#[test]
fn orders_are_late_while_an_older_message_of_any_session_waits_too_long() {
    let mut gate = Gate::with_wait_max(20);
    assert_eq!([gate.is_late(0, 0, 1), gate.is_late(20, 1, 1)], [false, false]);
    assert!(gate.is_late(21, 1, 3));
    // Now the oldest one is that of 20 ms.
    gate.ingress.state.board.advance(SessionSlot(0), 2, 1);
    assert_eq!([gate.is_late(40, 0, 3), gate.is_late(45, 0, 5)], [false, true]);
    gate.ingress.state.board.advance(SessionSlot(0), 6, 1);
    gate.ingress.state.board.advance(SessionSlot(1), 4, 1);
    assert!(!gate.is_late(900, 0, 7));
    assert_eq!(gate.ingress.counters().late_messages.get(), 2);
}

#[test]
fn a_message_that_will_never_be_applied_makes_no_order_late() {
    let mut gate = Gate::with_wait_max(20);
    assert!(!gate.is_late(0, 0, 1));
    gate.ingress.state.board.bind(SessionSlot(0), &Binding::NONE);
    assert!(!gate.is_late(100, 1, 1), "its session has ended");
    gate.ingress.take_over(2, NOW.plus(200 * MS));
    assert!(!gate.is_late(200, 1, 1), "it was lost with the last leader");
}

#[test]
fn an_order_that_its_client_has_marked_is_late_on_any_venue() {
    let mut gate = Gate::new(10);
    gate.send_blocks(0, 1, &[&[b"o", &ENTER[1..]].concat(), ENTER, b"o", b"x\0\0\0\x01\0\0\0\0"]);
    gate.cycle();
    assert_eq!(gate.ingress.state.commands.verdicts, [Verdict::LATE, 0, 1, 1]);
    let counters = gate.ingress.counters();
    assert_eq!((counters.given_up_messages.get(), counters.late_messages.get()), (1, 0));
}
