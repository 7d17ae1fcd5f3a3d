//! Joining late by a snapshot: the same books at the same number as whoever followed from message 1, whatever the
//! snapshot server does. The feed is in memory; the server is a script behind loopback TCP.

use super::*;
use rialto::subscriber::{SnapshotError, SnapshotServer, SnapshotState};
use rialto::wire::glimpse::{END_BYTES, EndOfSnapshot};
use rialto::wire::itch::{Add, FeedMessage, MESSAGE_BYTES_MAX, Prefix};
use rialto::wire::soup::{NOT_AUTHORIZED, Packet as Soup};
use rialto_base::types::units::MS;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Sender, channel};
use std::thread::JoinHandle;

/// Follows the feed from a snapshot, or from message 1 without one.
#[derive(Default)]
struct Joiner {
    books: BookMirror,
    first: Option<u64>,
    next: u64,
    sessions: u32,
}

impl FeedListener for Joiner {
    fn on_session(&mut self, _: SessionName) {
        self.books.clear();
        self.sessions += 1;
        (self.first, self.next) = (None, 1);
    }
    fn on_snapshot(&mut self, message: &[u8]) {
        assert_eq!(self.first, None, "the snapshot comes first");
        self.books.load(message).expect("a correct snapshot");
    }
    fn on_snapshot_end(&mut self, next: u64) {
        self.next = next;
    }
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        assert_eq!(sequence, self.next, "no gap behind the snapshot");
        self.first.get_or_insert(sequence);
        self.next += 1;
        self.books.apply(payload, end_of_packet, &mut ()).expect("a correct feed");
    }
    fn on_lost(&mut self, from: u64, count: u64) {
        panic!("{count} messages from {from} on were given up");
    }
}

fn push(out: &mut Vec<u8>, packet: Soup<'_>) {
    let at = out.len();
    out.resize(at + packet.size(), 0);
    packet.encode(&mut out[at..]);
}

fn accepted(session: SessionName) -> Vec<u8> {
    let mut out = Vec::new();
    push(&mut out, Soup::Debug(b"hello"));
    push(&mut out, Soup::LoginAccepted { session, sequence: 1 });
    push(&mut out, Soup::ServerHeartbeat);
    out
}

/// The books behind the messages `said`, as a server tells them.
fn snapshot(said: &[Vec<u8>]) -> Vec<u8> {
    let (books, mut out) = (books_of(said), accepted(SESSION));
    for letter in *b"RH" {
        let told = said.iter().filter(|message| message[0] == letter);
        told.for_each(|message| push(&mut out, Soup::Sequenced(message)));
    }
    for (locate, symbol) in books.symbols() {
        for side in [Side::Buy, Side::Sell] {
            for level in books.levels(locate, side) {
                for order in books.queue(locate, side, level.price) {
                    let mut bytes = [0; MESSAGE_BYTES_MAX];
                    let length = FeedMessage::Add(Add {
                        prefix: Prefix { locate, ..Prefix::default() },
                        order_ref: order.order_ref,
                        side,
                        quantity: order.quantity,
                        symbol: symbol.symbol,
                        price: order.price,
                    })
                    .encode(&mut bytes);
                    push(&mut out, Soup::Sequenced(&bytes[..length]));
                }
            }
        }
    }
    let mut end = [0; END_BYTES];
    EndOfSnapshot { next: said.len() as u64 + 1 }.encode(&mut end);
    push(&mut out, Soup::Sequenced(&end));
    out
}

/// A server for one client: waits for its login, then says what it is told to.
fn serve() -> (SnapshotServer, Sender<Vec<u8>>, JoinHandle<Vec<u8>>) {
    let listener = TcpListener::bind((HOST, 0)).unwrap();
    let server = SnapshotServer::new(listener.local_addr().unwrap());
    let (sender, answers) = channel::<Vec<u8>>();
    let thread = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let mut login = vec![0; 49];
        stream.read_exact(&mut login).unwrap();
        for answer in answers {
            // In parts that end anywhere. Who was refused has gone.
            if answer.chunks(1_000).any(|part| stream.write_all(part).is_err()) {
                break;
            }
        }
        login
    });
    (server, sender, thread)
}

/// When the snapshot is made that the server gives.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Made {
    /// Before the client heard the feed: what lies between must be repaired.
    Early,
    /// Afterwards.
    Late,
}

/// Trades, joins in the middle, trades on; `answer` makes the server's words out of the right ones. Returns the state
/// of the snapshot, the joiner, and how many messages were repaired.
fn join(
    seed: u64,
    made: Made,
    loss: u32,
    answer: impl Fn(Vec<u8>) -> Vec<u8>,
) -> (SnapshotState, Joiner, u64) {
    let mut venue = Venue::new(seed, repair_config());
    venue.rig.open(3);
    (0..3_000).for_each(|_| venue.rig.trade());
    let early = answer(snapshot(&venue.rig.said));
    (0..100).for_each(|_| venue.rig.trade());
    venue.step(MS);
    venue.network.set_loss(loss);
    let (server, sender, thread) = serve();
    let mut sender = Some(sender);
    let mut subscriber = venue.subscriber(FeedOptions::default());
    subscriber.take_snapshot(server);
    let mut joiner = Joiner::default();
    let clock = SystemClock::new();
    let began = clock.now();
    // The server has a thread and the time of the host: the feed's passes slowly meanwhile.
    while subscriber.snapshot() == Some(&SnapshotState::Waiting) {
        venue.rig.trade();
        venue.step(1_000);
        subscriber.poll(venue.rig.now, &mut joiner);
        if subscriber.behind() > 200
            && let Some(sender) = sender.take()
        {
            let words = match made {
                Made::Early => early.clone(),
                Made::Late => answer(snapshot(&venue.rig.said)),
            };
            sender.send(words).unwrap();
        }
        if sender.is_none() {
            std::thread::yield_now();
        }
        assert!(clock.now().since(began) < 60_000 * MS, "{:?}", subscriber.counters());
    }
    let state = subscriber.snapshot().unwrap().clone();
    (0..200).for_each(|_| venue.rig.trade());
    while joiner.next <= venue.rig.said.len() as u64 {
        venue.step(100_000);
        subscriber.poll(venue.rig.now, &mut joiner);
        assert!(clock.now().since(began) < 60_000 * MS, "{:?}", subscriber.counters());
    }
    assert_eq!(joiner.books.digest(), books_of(&venue.rig.said).digest(), "seed {seed}, {state:?}");
    let repaired = subscriber.counters().repaired;
    drop(subscriber);
    let login = thread.join().unwrap();
    assert_eq!(&login[19..29], &SESSION.0, "it asks for the feed that it hears");
    (state, joiner, repaired)
}

#[test]
fn a_late_joiner_has_the_books_of_whoever_followed_from_message_1() {
    for (seed, made, loss) in [
        (1, Made::Early, 0),
        (2, Made::Late, 0),
        (3, Made::Early, 100_000),
        (4, Made::Late, 100_000),
    ] {
        let (state, joiner, repaired) = join(seed, made, loss, |words| words);
        let SnapshotState::Taken { next, .. } = state else { panic!("{made:?}: {state:?}") };
        assert_eq!((joiner.first, joiner.sessions), (Some(next), 1), "{made:?}");
        // The hundred commands between, and nothing of the thousands before.
        assert!(
            loss > 0 || (repaired > 0) == (made == Made::Early) && repaired < 1_000,
            "{repaired}"
        );
    }
}

#[test]
fn without_a_snapshot_the_whole_day_comes_by_repair() {
    let refused = |_| {
        let mut out = Vec::new();
        push(&mut out, Soup::Debug(b"not today"));
        push(&mut out, Soup::LoginRejected(NOT_AUTHORIZED));
        out
    };
    let other = |_| accepted(SessionName { 0: *b"RIALTOB001" });
    let half = |mut words: Vec<u8>| {
        words.truncate(words.len() / 2);
        words
    };
    let far = |mut words: Vec<u8>| {
        let mut end = [0; END_BYTES];
        EndOfSnapshot { next: 1 << 40 }.encode(&mut end);
        words.truncate(words.len() - END_BYTES);
        words.extend(end);
        words
    };
    type Answer<'a> = &'a dyn Fn(Vec<u8>) -> Vec<u8>;
    let cases: [(Answer<'_>, SnapshotError, u32); 5] = [
        (&refused, SnapshotError::Refused("not today".into()), 1),
        (&other, SnapshotError::OtherFeed, 1),
        (&|_| b"HTTP/1.1 400 Bad Request\r\n".repeat(1_000), SnapshotError::Malformed, 1),
        (&half, SnapshotError::Closed, 2),
        (&far, SnapshotError::OtherFeed, 2),
    ];
    for (answer, error, sessions) in cases {
        let (state, joiner, _) = join(5, Made::Late, 0, answer);
        assert_eq!(state, SnapshotState::Failed(error));
        assert_eq!((joiner.first, joiner.sessions), (Some(1), sessions), "{state:?}");
    }
}

#[test]
fn nobody_listens_at_the_snapshot_servers_address() {
    let address = TcpListener::bind((HOST, 0)).unwrap().local_addr().unwrap();
    let mut venue = Venue::new(6, repair_config());
    venue.rig.open(3);
    let mut subscriber = venue.subscriber(FeedOptions::default());
    subscriber.take_snapshot(SnapshotServer::new(address));
    let mut heard = Checked::default();
    while heard.messages.len() < venue.rig.said.len() {
        venue.step(MS);
        subscriber.poll(venue.rig.now, &mut heard);
    }
    assert!(heard.messages == venue.rig.said);
    let state = subscriber.snapshot();
    assert!(
        matches!(state, Some(SnapshotState::Failed(SnapshotError::Connection(_)))),
        "{state:?}"
    );
}
