//! Subscribers who join a real exchange late, with snapshots from the services.

use crate::host::{Host, order};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::SessionName;
use rialto_client::subscriber::{
    BookMirror, FeedAddresses, FeedHandler, FeedListener, FeedOptions, SnapshotServer,
    SnapshotState,
};
use rialto_net::UdpPort;
use std::net::SocketAddr;

#[derive(Default)]
struct Books {
    mirror: BookMirror,
    next: u64,
    first: Option<u64>,
}

impl FeedListener for Books {
    fn on_session(&mut self, _: SessionName) {
        self.mirror.clear();
    }
    fn on_snapshot(&mut self, message: &[u8]) {
        self.mirror.load(message).unwrap();
    }
    fn on_message(&mut self, sequence: u64, payload: &[u8], end_of_packet: bool) {
        self.mirror.apply(payload, end_of_packet, &mut ()).unwrap();
        self.first.get_or_insert(sequence);
        self.next = sequence + 1;
    }
}

struct Subscriber {
    handler: FeedHandler<UdpPort>,
    books: Books,
}

impl Subscriber {
    fn join(host: &Host, snapshots: Option<SocketAddr>) -> Subscriber {
        let feed = &host.config.exchange.feed;
        let addresses =
            FeedAddresses::new([feed.a, feed.b], feed.interface, vec![feed.repair_address()]);
        let mut handler = FeedHandler::join(&addresses, FeedOptions::default()).unwrap();
        if let Some(address) = snapshots {
            handler.take_snapshot(SnapshotServer::new(address));
        }
        Subscriber { handler, books: Books::default() }
    }

    fn poll_until(&mut self, what: &str, is_so: impl Fn(&Subscriber) -> bool) {
        let clock = SystemClock::new();
        let end = clock.now().plus(60_000_000_000);
        while !is_so(self) {
            if self.handler.poll(clock.now(), &mut self.books) == 0 {
                std::thread::yield_now();
            }
            let (state, counters) = (self.handler.snapshot(), self.handler.counters());
            assert!(clock.now() < end, "{what}: {state:?} {counters:?}");
        }
    }
}

#[test]
fn a_late_subscriber_has_the_books_of_one_who_was_there_from_the_start() {
    let host = Host::new();
    let mut whole = Subscriber::join(&host, None);
    let place = |from: u32, to: u32| {
        for n in from..to {
            // Three prices, two sides that do not meet, one that trades.
            let (side, price) =
                [("buy", "9.98"), ("sell", "10.02"), ("buy", "9.99")][n as usize % 3];
            let key = if side == "buy" { "a" } else { "b" };
            let (status, answer) =
                host.insist(key, "POST /v1/orders", &order(&format!("n{n}"), side, 1 + n, price));
            assert_eq!(status, 201, "{answer}");
        }
        let (status, answer) =
            host.insist("b", "POST /v1/orders", &order(&format!("t{to}"), "sell", 4, "9.98"));
        assert_eq!(status, 201, "{answer}");
    };
    place(0, 8);
    let mut late = Subscriber::join(&host, Some(host.snapshots()));
    late.poll_until("the snapshot", |late| {
        !matches!(late.handler.snapshot(), Some(SnapshotState::Waiting))
    });
    let Some(SnapshotState::Taken { next, .. }) = late.handler.snapshot().cloned() else {
        panic!("{:?}", late.handler.snapshot());
    };
    place(8, 14);
    whole.poll_until("the orders", |whole| {
        whole.books.mirror.open_orders() > 9 && whole.books.next > next
    });
    whole.poll_until("all of them", |whole| whole.handler.behind() == 0);
    let end = whole.books.next;
    late.poll_until("the same", |late| late.books.next >= end);
    whole.poll_until("the same", |whole| whole.books.next >= late.books.next);
    assert_eq!((whole.books.first, late.books.first), (Some(1), Some(next)));
    assert!(next > 8, "the snapshot has the first orders");
    assert_eq!(late.books.mirror.digest(), whole.books.mirror.digest());
}
