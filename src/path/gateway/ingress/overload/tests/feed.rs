//! The model's feed, and the promises of overload control while the feed is the limit.

use super::*;
use crate::gateway::meter::{Meter, Role};
use rialto_exchange::event::EventHead;

/// The messages of a full packet.
const PACKET: u64 = 37;
/// The venue's default, with an engine that is far faster than the feed.
const DEFAULT: Shape = Shape { wait_max_ms: 1_000, capacity: 400_000.0, ..PLAIN };

/// A slow line. An order gets its answer when its public messages and all earlier ones have left.
pub(super) struct Line {
    /// Messages a second, and those that it may send now.
    rate: f64,
    budget: f64,
    meter: Meter,
    committed: u64,
    released: Released,
    /// Each with the number of the last public message up to it.
    orders: VecDeque<(Order, u64)>,
}

impl Line {
    pub(super) fn queue(&mut self, order: Order, public: u64, now: Nanos, shares: &Shares) {
        if order.admission == Admission::Admitted {
            let session = SessionSlot(order.slot as u16);
            let mut head = EventHead { session, ..EventHead::get(&[0; EventHead::SIZE]).unwrap() };
            self.meter.count(&head, Role::Incoming, now, shares);
            for _ in 0..public {
                self.committed += 1;
                head = EventHead { index: head.index + 1, feed: self.committed, ..head };
                self.meter.count(&head, Role::Other, now, shares);
            }
            self.meter.publish(shares);
        }
        self.orders.push_back((order, self.committed));
    }

    pub(super) fn send(&mut self) {
        self.budget = self.budget.min(0.0) + self.rate * STEP_NS as f64 / SECOND as f64;
        while self.budget > 0.0 && self.released.get() < self.committed {
            let messages = PACKET.min(self.committed - self.released.get());
            self.released.follow(self.released.get() + messages);
            self.budget -= messages as f64;
        }
    }

    pub(super) fn pop_published(&mut self) -> Option<Order> {
        self.orders.pop_front_if(|(_, last)| *last <= self.released.get()).map(|(order, _)| order)
    }
}

impl Model {
    /// The feed carries `rate` messages a second. Session `n` is of firm `firms[n]`.
    fn with_feed(shape: Shape, rate: f64, firms: &[usize]) -> Model {
        let (mut model, released) = (Model::with(shape, firms, &[]), Released::in_memory());
        model.overload.watch_feed(released.clone());
        let (meter, orders) = (Meter::new(firms.len()), VecDeque::new());
        model.line = Some(Line { rate, budget: 0.0, meter, committed: 0, released, orders });
        model
    }

    /// Runs for `seconds`. Also returns the part of the feed's rate that was used.
    fn run_feed(&mut self, seconds: u64) -> (Tally, f64) {
        let sent = |model: &Model| model.line.as_ref().unwrap().released.get();
        let (before, tally) = (sent(self), self.run(1_000 * seconds));
        let most = self.line.as_ref().unwrap().rate * seconds as f64;
        (tally, (sent(self) - before) as f64 / most)
    }
}

/// 20 icebergs of 50 peaks, then one order that takes them all.
fn icebergs(number: u64) -> u64 {
    if number.is_multiple_of(21) { 2_000 } else { 1 }
}

fn longest_ms(tally: &Tally) -> u64 {
    tally.waits.iter().max().unwrap() / MS
}

/// Firm 0 has so many sessions, and offers orders with these `public` messages. Firm 1 sends ten orders a second that cause none.
fn beside_a_small_firm(rate: f64, sessions: usize, offer: f64, public: fn(u64) -> u64) -> Model {
    let mut model = Model::with_feed(DEFAULT, rate, &[vec![1], vec![0; sessions]].concat());
    model.clients[0].offer = 10.0;
    model.clients[0].public = |_| 0;
    for client in &mut model.clients[1..] {
        client.offer = offer / sessions as f64;
        client.public = public;
    }
    model
}

#[test]
fn a_firm_that_fills_the_feed_is_limited_for_as_long_as_it_does_and_another_one_loses_nothing() {
    let rarely = |number: u64| if number.is_multiple_of(500) { 2_000 } else { 1 };
    let models = [
        beside_a_small_firm(7_000.0, 1, 400.0, icebergs),
        beside_a_small_firm(7_000.0, 1, 110.0, icebergs),
        beside_a_small_firm(35_000.0, 5, 1_800.0, icebergs),
        beside_a_small_firm(7_000.0, 1, 100.0, |_| 300),
        beside_a_small_firm(7_000.0, 1, 5_000.0, |_| 5),
        beside_a_small_firm(7_000.0, 1, 4_000.0, rarely),
        beside_a_small_firm(1_400.0, 1, 3_000.0, |_| 1),
    ];
    for (index, mut model) in models.into_iter().enumerate() {
        assert_eq!(model.run(8_000).refused[1], 0, "model {index}");
        let (tally, used) = model.run_feed(8);
        assert!(!tally.was_free && used > 0.85, "model {index}: {used}");
        assert!(longest_ms(&tally) < 500, "model {index}: {} ms", longest_ms(&tally));
        // Two costly orders in a row can fill the feed for half the limit.
        assert!(100 * tally.rejected[0] < tally.accepted[0], "model {index}");
        assert_eq!(tally.refused[1], 0, "model {index}");

        model.clients[1..].iter_mut().for_each(|client| client.offer = 0.0);
        model.run(5_000);
        assert!(!model.run(100).was_limited, "model {index}");
    }
}

#[test]
fn if_few_orders_of_a_firm_fill_the_feed_for_half_the_limit_only_that_firm_is_refused() {
    for (rate, sessions, offer) in [(3_500.0, 1, 150.0), (7_000.0, 5, 400.0)] {
        let mut model = beside_a_small_firm(rate, sessions, offer, icebergs);
        model.run(8_000);
        let (tally, used) = model.run_feed(12);
        assert!(!tally.was_free && used > 0.6 && longest_ms(&tally) < 1_000, "{rate}: {used}");
        assert!(tally.rejected[0] > 0 && tally.refused[1] == 0, "{rate}");
    }
}

#[test]
fn a_firm_that_begins_at_once_with_ten_times_the_feeds_rate_makes_no_other_firm_late() {
    for public in [icebergs, |_| 100] {
        let mut model = beside_a_small_firm(30_000.0, 5, 3_000.0, public);
        model.clients[0].offer = 1_000.0;
        assert_eq!(model.run(5_000).refused[1], 0);
    }
}

#[test]
fn a_limit_for_the_feed_ends_if_plain_orders_use_half_of_it_in_bursts() {
    let firms = Vec::from_iter((0..100).map(|session| session % FIRMS));
    let mut model = Model::with_feed(DEFAULT, 20_000.0, &firms);
    let mut is_limited = |offer, ms| {
        model.clients.iter_mut().for_each(|client| client.offer = offer);
        model.run(ms).was_limited
    };
    assert!(is_limited(600.0, 2_000));
    let bursts = [(); 8].map(|()| is_limited(500.0, 100) | is_limited(0.0, 400));
    assert_eq!(bursts[5..], [false; 3]);
}

#[test]
fn firms_get_equal_parts_of_the_feed_whatever_their_orders_cause() {
    let mut model = Model::with_feed(DEFAULT, 20_000.0, &[0, 1, 2]);
    let causes: [fn(u64) -> u64; 3] = [|_| 1, |_| 10, |_| 100];
    for (client, public) in model.clients.iter_mut().zip(causes) {
        client.offer = 15_000.0 / public(0) as f64;
        client.public = public;
    }
    model.run(6_000);
    let accepted = model.run(6_000).accepted;
    let parts = [0, 1, 2].map(|firm| (accepted[firm] * causes[firm](0)) as f64 / (6.0 * 20_000.0));
    assert!(parts.iter().all(|part| (0.29..0.38).contains(part)), "{parts:?}");
}

#[test]
fn public_messages_cost_nothing_while_the_engine_is_the_limit() {
    let mut model = Model::with_feed(PLAIN, 10_000_000.0, &[0, 1]);
    model.clients[0].public = |_| 5;
    model.offer(|_| 1.0);
    model.run(600);
    let [costly, plain, ..] = model.run(MEASURE_MS).accepted;
    assert!(costly.abs_diff(plain) < plain / 10, "{costly} and {plain}");
}

#[test]
fn orders_that_fill_the_feed_for_a_third_of_the_time_limit_nobody() {
    let mut model = beside_a_small_firm(7_000.0, 1, 25.0, icebergs);
    assert!(!model.run(10_000).was_limited);
}

#[test]
fn senders_with_full_windows_are_limited_although_they_send_in_clumps() {
    // The rate of the feed or of the engine, the firms, and what they offer as a multiple of it.
    let rows = [(1_700.0, 4, 1.6), (1_700.0, 4, 1_000.0), (6_000.0, 8, 1_000.0)];
    for is_feed in [true, false] {
        for (rate, firms, load) in rows {
            let firms = Vec::from_iter(0..firms);
            let slow = Shape { capacity: rate, is_slow_at_ingress: false, ..DEFAULT };
            let mut model = match is_feed {
                true => Model::with_feed(DEFAULT, rate, &firms),
                false => Model::with(slow, &firms, &[]),
            };
            for client in &mut model.clients {
                client.offer = load * rate / firms.len() as f64;
                client.sends_clumps = true;
            }
            model.run(6_000);
            let tally = model.run(4_000);
            let figures = (longest_ms(&tally), tally.total() / rate / 4.0, tally.rejected);
            assert!(
                !tally.was_free && figures.0 < 250 && figures.1 > 0.9 && figures.2 == [0; FIRMS],
                "feed: {is_feed}, {rate} a second at {load}: {figures:?}"
            );
        }
    }
}
