//! The feed of price levels of a real exchange, while the services end and start again.

use crate::host::{Host, order};
use rialto_base::clock::{Clock, SystemClock};
use rialto_client::subscriber::{FeedAddresses, FeedHandler, FeedOptions};

#[test]
fn subscribers_hear_every_message_once_while_the_services_restart() {
    let mut host = Host::new();
    let feed = host.config.feeds[1].feed;
    let addresses = FeedAddresses::new([feed.a, feed.b], feed.interface, vec![feed.repair]);
    let mut subscriber = FeedHandler::join(&addresses, FeedOptions::default()).unwrap();
    let (clock, mut last) = (SystemClock::new(), 0);
    for run in 0..3 {
        for n in 0..5 {
            let order = order(&format!("n{run}{n}"), "buy", 1, &format!("9.{run}{n}"));
            let (status, answer) = host.insist("a", "POST /v1/orders", &order);
            assert_eq!(status, 201, "{answer}");
        }
        // Each order is a new price level.
        let (wanted, end) = (last + 5, clock.now().plus(60_000_000_000));
        while last < wanted {
            assert!(clock.now() < end, "{last} of {wanted}: {:?}", subscriber.counters());
            let heard = subscriber.poll(clock.now(), &mut |number: u64, _: &[u8], _: bool| {
                assert_eq!(number, last + 1);
                last = number;
            });
            if heard == 0 {
                std::thread::yield_now();
            }
        }
        host.stop_services();
        assert!(host.config.data.join("private/feeds.state").exists());
        host.start_services();
    }
    assert_eq!(subscriber.counters().lost, 0);
}
