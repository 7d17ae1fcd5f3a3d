//! The promises of overload control, in a model of a venue: 100 sessions of 20 firms, a socket, a commit, an engine, and a feed.

mod feed;

use super::*;
use crate::board::SessionBoard;
use crate::gateway::SessionConfig;
use feed::Line;
use rialto_base::agent::HOUSEKEEPING_INTERVAL_NS;
use rialto_base::bucket::Bucket;
use rialto_base::random::SplitMix64;
use rialto_base::types::units::{MS, SECOND, US};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

const STEP_NS: u64 = 50 * US;
const FIRMS: usize = 20;
const WINDOW: u64 = 1_024;
const CONFIGURED: Rate = Rate { per_second: 1_000_000, burst: 100_000 };

#[derive(Clone, Copy)]
enum Commit {
    /// Each message takes so long, as with a distant follower.
    After(u64),
    /// A sync takes up to so long, and commits what was there when it began.
    Sync(u64),
}

#[derive(Clone, Copy)]
struct Shape {
    wait_max_ms: u64,
    /// Orders a second.
    capacity: f64,
    /// True: ingress is the slow stage, so the queue is in the socket. False: the engine is.
    is_slow_at_ingress: bool,
    commit: Commit,
    /// The host stops for up to so long, ten times a second.
    pause_ns: u64,
}

const PLAIN: Shape = Shape {
    wait_max_ms: 20,
    capacity: 40_000.0,
    is_slow_at_ingress: true,
    commit: Commit::After(0),
    pause_ns: 0,
};

const SHAPES: [Shape; 7] = [
    PLAIN,
    Shape { is_slow_at_ingress: false, ..PLAIN },
    Shape { capacity: 8_000.0, commit: Commit::After(MS), ..PLAIN },
    Shape { pause_ns: 8 * MS, ..PLAIN },
    Shape { wait_max_ms: 1_000, is_slow_at_ingress: false, commit: Commit::Sync(30 * MS), ..PLAIN },
    Shape { wait_max_ms: 1_000, commit: Commit::After(80 * MS), ..PLAIN },
    Shape { wait_max_ms: 1_000, ..PLAIN },
];

struct Client {
    firm: usize,
    /// Orders a second, and the part of one that is due.
    offer: f64,
    due: f64,
    /// `None`: it ignores its allowance.
    bucket: Option<Bucket>,
    sent: u64,
    applied: u64,
    /// When it gets its next K.
    hears_at: Option<u64>,
    /// The public messages of its order with this number.
    public: fn(u64) -> u64,
    /// An order that it may not send yet waits. With a full window it sends nothing until all has its answer, as the library
    /// does while it repeats.
    sends_clumps: bool,
    /// It is silent until this order is applied.
    awaited: u64,
}

#[derive(Clone, Copy)]
struct Order {
    slot: usize,
    number: u64,
    arrived: u64,
    admission: Admission,
    committed: u64,
}

#[derive(Default)]
struct Tally {
    accepted: [u64; FIRMS],
    /// By the client or by the venue.
    refused: [u64; FIRMS],
    /// By the venue.
    rejected: [u64; FIRMS],
    waits: Vec<u64>,
    was_limited: bool,
    was_free: bool,
}

impl Tally {
    fn reject(&mut self, firm: usize) {
        self.refused[firm] += 1;
        self.rejected[firm] += 1;
    }

    fn p99_ms(&mut self) -> u64 {
        self.waits.sort_unstable();
        self.waits[self.waits.len() * 99 / 100] / MS
    }

    fn total(&self) -> f64 {
        self.accepted.iter().sum::<u64>() as f64
    }
}

struct Model {
    shape: Shape,
    now: u64,
    overload: Overload,
    board: Arc<SessionBoard>,
    clients: Vec<Client>,
    socket: VecDeque<Order>,
    behind: VecDeque<Order>,
    /// `None`: the feed takes no time.
    line: Option<Line>,
    /// Work that the slow stage may do, in orders.
    budget: f64,
    sync_ends: [u64; 2],
    paused_until: u64,
    /// The orders of so long come at one moment.
    burst_ns: u64,
    random: SplitMix64,
}

impl Model {
    /// Session `n` is of firm `firms[n]`.
    fn with(shape: Shape, firms: &[usize], weights: &[(usize, u32)]) -> Model {
        let name = |firm: usize| Alpha::new(&format!("F{firm}")).unwrap();
        let mut config =
            GatewayConfig::new(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1), [0; 32], Nanos(0));
        config.wait_max_ns = Some(shape.wait_max_ms * MS);
        config.weights = weights.iter().map(|&(firm, weight)| (name(firm), weight)).collect();
        let (user, allow, key) = (User::BLANK, Vec::new(), [0; 32]);
        let session = SessionConfig {
            user,
            name: SessionName::BLANK,
            key,
            allow,
            rate: CONFIGURED,
            open: true,
            needs_mac: false,
        };
        config.sessions = vec![session; firms.len()];
        let (mut overload, board) =
            (Overload::new(&config).unwrap(), SessionBoard::new(firms.len()));
        for (slot, &firm) in (0..).map(SessionSlot).zip(firms) {
            let first = firms.iter().position(|other| *other == firm).unwrap();
            board.shares().set_firm(slot, SessionSlot(first as u16), name(firm));
            overload.learn(slot, board.shares());
        }
        let bucket = Some(Bucket::new(CONFIGURED.per_second.into(), CONFIGURED.burst.into()));
        let mut random = SplitMix64::new(1);
        let client = |&firm: &usize| {
            let due = (random.draw() % 1_000) as f64 / 1_000.0;
            Client {
                firm,
                offer: 0.0,
                due,
                bucket,
                sent: 0,
                applied: 0,
                hears_at: None,
                public: |_| 1,
                sends_clumps: false,
                awaited: 0,
            }
        };
        let clients = firms.iter().map(client).collect();
        let (socket, behind) = Default::default();
        let (now, sync_ends) = (100 * SECOND, [0; 2]);
        Model {
            shape,
            now,
            overload,
            board,
            clients,
            socket,
            behind,
            line: None,
            budget: 0.0,
            sync_ends,
            paused_until: 0,
            burst_ns: STEP_NS,
            random,
        }
    }

    fn new(shape: Shape) -> Model {
        Model::with(shape, &Vec::from_iter((0..100).map(|slot| slot % FIRMS)), &[])
    }

    /// Each firm offers this part of the capacity, evenly from its sessions.
    fn offer(&mut self, part: impl Fn(usize) -> f64) {
        let mut sessions = [0.0; FIRMS];
        self.clients.iter().for_each(|client| sessions[client.firm] += 1.0);
        for client in &mut self.clients {
            client.offer = part(client.firm) * self.shape.capacity / sessions[client.firm];
        }
    }

    fn run(&mut self, ms: u64) -> Tally {
        let mut tally = Tally::default();
        for _ in 0..ms * MS / STEP_NS {
            self.now += STEP_NS;
            self.send(&mut tally);
            if self.shape.pause_ns > 0 && self.random.draw().is_multiple_of(100 * MS / STEP_NS) {
                self.paused_until = self.now + self.random.draw() % self.shape.pause_ns;
            }
            if self.now >= self.paused_until {
                self.budget =
                    self.budget.min(0.0) + self.shape.capacity * STEP_NS as f64 / SECOND as f64;
                self.sequence(&mut tally);
                let is_drained = self.socket.is_empty();
                self.apply(&mut tally);
                if is_drained && self.now.is_multiple_of(HOUSEKEEPING_INTERVAL_NS) {
                    let (now, clients) = (Nanos(self.now), &self.clients);
                    self.overload.look((now, now), self.board.shares(), |it| is_done(clients, it));
                }
            }
            tally.was_free |= !self.overload.control.is_limiting();
            tally.was_limited |= self.overload.control.is_limiting();
        }
        tally
    }

    fn send(&mut self, tally: &mut Tally) {
        let now = Nanos(self.now);
        for (slot, client) in self.clients.iter_mut().enumerate() {
            if client.hears_at.take_if(|at| *at <= self.now).is_some()
                && let Some(bucket) = &mut client.bucket
            {
                let limit = self.board.shares().session_rate(SessionSlot(slot as u16), now);
                let told = self.overload.times.allowance(CONFIGURED, limit);
                bucket.pass(now);
                bucket.set_rate(told.per_second.into(), told.burst.into());
            }
            if self.now.is_multiple_of(self.burst_ns) {
                client.due += client.offer * self.burst_ns as f64 / SECOND as f64;
            }
            while client.due >= 1.0 && client.applied >= client.awaited {
                let has_token = client.bucket.as_mut().is_none_or(|bucket| {
                    bucket.pass(now);
                    bucket.take(1)
                });
                if !has_token && client.sends_clumps {
                    break;
                }
                client.due -= 1.0;
                if has_token && client.sent - client.applied < WINDOW {
                    client.sent += 1;
                    if client.sends_clumps && client.sent - client.applied == WINDOW {
                        client.awaited = client.sent;
                    }
                    let number = client.sent;
                    self.socket.push_back(Order {
                        slot,
                        number,
                        arrived: self.now,
                        admission: Admission::Admitted,
                        committed: 0,
                    });
                } else {
                    tally.refused[client.firm] += 1;
                }
            }
        }
    }

    fn sequence(&mut self, tally: &mut Tally) {
        let Model { overload, board, clients, shape, now, .. } = self;
        if let Commit::Sync(most) = shape.commit
            && *now >= self.sync_ends[0]
        {
            self.sync_ends = [
                self.sync_ends[1].max(*now),
                self.sync_ends[1].max(*now) + self.random.draw() % most,
            ];
        }
        while (self.budget > 0.0 || !shape.is_slow_at_ingress)
            && let Some(mut order) = self.socket.pop_front()
        {
            let slot = SessionSlot(order.slot as u16);
            let last = Message { slot, generation: 1, client_seq: order.number };
            let times = (Nanos(order.arrived), Nanos(*now));
            let is_done = |message| is_done(clients, message);
            let is_screened = !overload.passes(last, 1, times.0, times.1)
                && overload.screen((last, 1), times, CONFIGURED, board.shares(), is_done);
            if is_screened {
                let block = Block { message: last, letter: b'O', is_last: true };
                order.admission = overload.admit(block, board.shares());
            }
            order.committed = match shape.commit {
                Commit::After(ns) => *now + ns,
                Commit::Sync(_) => self.sync_ends[1],
            };
            self.budget -= if shape.is_slow_at_ingress { order.cost() } else { 0.0 };
            match order.admission {
                Admission::LeftOut => tally.reject(clients[order.slot].firm),
                _ => self.behind.push_back(order),
            }
        }
    }

    fn apply(&mut self, tally: &mut Tally) {
        while (self.budget > 0.0 || self.shape.is_slow_at_ingress)
            && self.behind.front().is_some_and(|order| order.committed <= self.now)
            && let Some(order) = self.behind.pop_front()
        {
            self.budget -= if self.shape.is_slow_at_ingress { 0.0 } else { order.cost() };
            let public = (self.clients[order.slot].public)(order.number);
            match &mut self.line {
                Some(line) => line.queue(order, public, Nanos(self.now), self.board.shares()),
                None => self.answer(order, tally),
            }
        }
        self.line.iter_mut().for_each(Line::send);
        while let Some(order) = self.line.as_mut().and_then(Line::pop_published) {
            self.answer(order, tally);
        }
    }

    fn answer(&mut self, order: Order, tally: &mut Tally) {
        let client = &mut self.clients[order.slot];
        client.applied = order.number;
        client.hears_at.get_or_insert(self.now + MS);
        if order.admission == Admission::Refused {
            tally.reject(client.firm);
        } else {
            tally.accepted[client.firm] += 1;
            tally.waits.push(self.now - order.arrived);
        }
    }
}

fn is_done(clients: &[Client], message: Message) -> bool {
    clients[usize::from(message.slot.0)].applied >= message.client_seq
}

impl Order {
    fn cost(&self) -> f64 {
        match self.admission {
            Admission::Admitted => 1.0,
            Admission::Refused => 0.35,
            Admission::LeftOut => 0.05,
        }
    }
}

/// The time that a shape needs to find its limit, and a time to measure it.
fn settle_ms(shape: &Shape) -> u64 {
    if shape.wait_max_ms == 20 { 600 } else { 9_000 }
}
const MEASURE_MS: u64 = 1_500;

/// The part of the capacity that was used for accepted orders in [`MEASURE_MS`].
fn used(tally: &Tally, shape: &Shape) -> f64 {
    tally.total() / (shape.capacity * MEASURE_MS as f64 / 1_000.0)
}

#[test]
fn an_overloaded_venue_trades_near_its_capacity_answers_in_time_and_treats_equal_firms_equally() {
    for (index, shape) in SHAPES.iter().enumerate() {
        for load in [1.2, 2.0, 10.0] {
            let mut model = Model::new(*shape);
            model.offer(|_| load / FIRMS as f64);
            model.run(settle_ms(shape));
            let mut tally = model.run(MEASURE_MS);
            let (least, most) =
                (tally.accepted.iter().min().unwrap(), tally.accepted.iter().max().unwrap());
            let figures = (used(&tally, shape), *least as f64 / *most as f64, tally.p99_ms());
            // A slow venue gives each firm so few orders that a single burst shows.
            let evenness = if shape.capacity < 10_000.0 { 0.85 } else { 0.9 };
            let p99_max_ms = if shape.wait_max_ms == 20 { 19 } else { 150 };
            assert!(
                figures.0 >= 0.9 && figures.1 >= evenness && figures.2 <= p99_max_ms,
                "shape {index} at {load}: {figures:?}"
            );
        }
    }
}

#[test]
fn at_half_the_capacity_neither_a_burst_nor_a_pause_nor_a_sync_limits_anybody() {
    for (index, shape) in SHAPES.iter().enumerate() {
        for burst_ns in [STEP_NS, shape.wait_max_ms * MS / 2] {
            let mut model = Model::new(*shape);
            model.burst_ns = burst_ns;
            // No real venue has the same speed in each burst.
            model.offer(|_| 0.6 / FIRMS as f64);
            let tally = model.run(4_000);
            assert!(!tally.was_limited, "shape {index}, bursts of {burst_ns} ns");
        }
    }
    let mut model = Model::new(Shape { wait_max_ms: 1_000, ..PLAIN });
    model.offer(|_| 0.5 / FIRMS as f64);
    model.run(100);
    model.paused_until = model.now + 900 * MS;
    let tally = model.run(3_000);
    assert!(!tally.was_limited && tally.refused == [0; FIRMS]);
}

#[test]
fn a_firm_that_ignores_its_allowance_gets_what_the_others_leave_and_they_lose_nothing() {
    for (index, shape) in SHAPES.iter().enumerate() {
        let mut model = Model::new(*shape);
        model
            .clients
            .iter_mut()
            .filter(|client| client.firm == 0)
            .for_each(|client| client.bucket = None);
        model.offer(|firm| if firm == 0 { 2.0 } else { 0.5 / (FIRMS - 1) as f64 });
        model.run(settle_ms(shape));
        let tally = model.run(MEASURE_MS);
        assert!(tally.refused[1..] == [0; FIRMS - 1], "shape {index}");
        assert!(used(&tally, shape) > 0.8, "shape {index}: {}", used(&tally, shape));
        let limited = model.board.shares().firms(Nanos(model.now)).filter(|firm| firm.refused > 0);
        assert_eq!(Vec::from_iter(limited.map(|it| it.firm.text())), ["F0"], "shape {index}");
    }
}

#[test]
fn beside_a_flood_pauses_of_more_than_half_the_limit_make_no_other_firm_late() {
    let shape =
        Shape { is_slow_at_ingress: false, commit: Commit::After(MS), pause_ns: 12 * MS, ..PLAIN };
    let mut model = Model::new(shape);
    model.clients.iter_mut().filter(|it| it.firm == 0).for_each(|client| client.bucket = None);
    model.offer(|firm| if firm == 0 { 2.0 } else { 0.5 / (FIRMS - 1) as f64 });
    model.run(settle_ms(&shape));
    for _ in 0..4 {
        let tally = model.run(MEASURE_MS);
        assert!(tally.refused[1..] == [0; FIRMS - 1] && used(&tally, &shape) > 0.9);
    }
}

#[test]
fn if_all_ignore_their_allowances_the_venue_still_makes_most_of_its_trades() {
    for (index, shape) in SHAPES.iter().enumerate() {
        let mut model = Model::new(*shape);
        model.clients.iter_mut().for_each(|client| client.bucket = None);
        model.offer(|_| 2.0 / FIRMS as f64);
        model.run(settle_ms(shape));
        let used = used(&model.run(MEASURE_MS), shape);
        // On the slow venue the first Rejected of 100 sessions take much of the measured time.
        assert!(used > if shape.capacity < 10_000.0 { 0.7 } else { 0.8 }, "shape {index}: {used}");
    }
}

#[test]
fn firms_share_by_weight_and_further_sessions_buy_nothing() {
    let firms = [[0].as_slice(), &[1; 60], &[2; 3], &[3]].concat();
    let mut model = Model::with(PLAIN, &firms, &[(2, 3)]);
    model.offer(|firm| if firm == 3 { 0.1 } else { 2.0 });
    model.run(600);
    let tally = model.run(MEASURE_MS);
    let parts = tally.accepted.map(|count| count as f64 / tally.total());
    for (part, fair) in parts.into_iter().zip([0.18, 0.18, 0.54, 0.1]) {
        assert!((part / fair - 1.0).abs() < 0.06, "{parts:?}");
    }
    assert_eq!(tally.refused[3], 0);
}

#[test]
fn the_allowance_follows_the_capacity_and_ends_with_the_overload() {
    let mut model = Model::new(PLAIN);
    model.offer(|_| 4.0 / FIRMS as f64);
    for capacity in [40_000.0, 10_000.0, 80_000.0] {
        model.shape.capacity = capacity;
        model.run(600);
        let tally = model.run(MEASURE_MS);
        assert!(used(&tally, &model.shape) > 0.9, "{capacity}: {}", used(&tally, &model.shape));
    }
    model.offer(|_| 0.5 / FIRMS as f64);
    assert!(model.run(1_100).was_limited);
    assert!(!model.run(100).was_limited);
    assert!(model.board.shares().firms(Nanos(model.now)).all(|firm| firm.share.is_none()));
}

#[test]
fn the_limit_ends_at_half_the_capacity_also_if_that_comes_in_bursts() {
    for (index, shape) in SHAPES.iter().enumerate() {
        let mut model = Model::new(*shape);
        model.offer(|_| 4.0 / FIRMS as f64);
        assert!(model.run(settle_ms(shape)).was_limited);
        model.burst_ns = shape.wait_max_ms * MS / 2;
        model.offer(|_| 0.5 / FIRMS as f64);
        model.run(2_500);
        assert!(!model.run(2_000).was_limited, "shape {index}");
    }
}

#[test]
fn a_burst_after_a_silence_does_not_meet_the_limit_of_an_earlier_overload() {
    let mut model = Model::new(Shape { wait_max_ms: 1_000, ..PLAIN });
    model.offer(|_| 4.0 / FIRMS as f64);
    assert!(model.run(2_000).was_limited);
    model.offer(|_| 0.0);
    model.run(3_000);
    model.clients.iter_mut().for_each(|client| client.hears_at = Some(0));
    model.run(10);
    model.paused_until = model.now + 50 * MS;
    model.offer(|_| 4.0 / FIRMS as f64);
    let burst = model.run(60);
    model.offer(|_| 0.0);
    assert_eq!([burst.refused, model.run(100).refused], [[0; FIRMS]; 2]);
    assert!(!model.overload.control.is_limiting());
}

#[test]
fn commits_that_become_slower_during_an_overload_do_not_stop_the_trading() {
    let mut model = Model::new(Shape { wait_max_ms: 1_000, ..PLAIN });
    model.offer(|_| 2.0 / FIRMS as f64);
    model.run(3_000);
    model.shape.commit = Commit::After(40 * MS);
    model.run(6_000);
    let used = used(&model.run(MEASURE_MS), &model.shape);
    assert!(used > 0.9, "{used}");
}

#[test]
fn a_steady_lag_makes_all_orders_late_or_none() {
    for (lag_ms, is_late) in [(1, false), (17, false), (22, true), (500, true)] {
        let mut model = Model::new(Shape { commit: Commit::After(lag_ms * MS), ..PLAIN });
        model.offer(|_| 0.1 / FIRMS as f64);
        model.run(600);
        let tally = model.run(300);
        assert_eq!(
            (tally.total() == 0.0, tally.refused != [0; FIRMS]),
            (is_late, is_late),
            "{lag_ms}"
        );
        model.shape.commit = Commit::After(0);
        model.run(600);
        assert_eq!(model.run(100).refused, [0; FIRMS], "it ends with the lag");
    }
}

#[test]
fn a_flood_is_left_out_but_no_cancel_or_replace_and_a_repeat_ends_its_run_without_trading() {
    use Admission::*;
    let mut model = Model::new(PLAIN);
    model.clients.iter_mut().for_each(|client| client.bucket = None);
    model.offer(|_| 2.0 / FIRMS as f64);
    model.run(300);
    let (first, now) = (model.clients[0].sent + 1, Nanos(model.now));
    let mut admit = |generation, client_seq, letter, is_last| {
        let message = Message { slot: SessionSlot(0), generation, client_seq };
        let shares = model.board.shares();
        assert!(model.overload.screen((message, 1), (now, now), CONFIGURED, shares, |_| true));
        model.overload.admit(Block { message, letter, is_last }, shares)
    };
    let flood = Vec::from_iter((first..first + 300).map(|number| admit(1, number, b'O', true)));
    assert_eq!(flood[200..], [LeftOut; 100]);
    assert_eq!([298, 299].map(|at| admit(1, first + at, b'O', at == 299)), [LeftOut, Refused]);
    assert_eq!(admit(1, first + 300, b'X', true), Admitted);
    assert_eq!(admit(1, first + 301, b'U', false), Refused);
    assert_eq!(admit(2, first, b'O', true), LeftOut, "another login's order is no repeat");
}
