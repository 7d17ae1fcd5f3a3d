//! The three promises, without sockets: an engine trades with a real exchange through three hosts, which are killed, lose
//! power or all their files, and hand over by day and by night. `RIALTO_LONG` tries 50 times as many seeds, and `SEED` is the first.

mod engine;
mod repeats;

use super::{Before, History, Host, Logon, Note, Session};
use crate::config::Login;
use crate::live::events::Entry;
use crate::live::notes;
use crate::protocols::gateways::Io;
use crate::protocols::gateways::orders::Files;
use crate::protocols::gateways::uplink::Window;
use crate::protocols::gateways::venue::{Changes, Venue};
use engine::{Engine, Habit};
use rialto_base::random::SplitMix64;
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_base::wire::ouch::Request;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::{self, Command, MessageBody, MessageHead, Phase, Verdict, body};
use rialto_exchange::event::{Event, EventBody};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const OWN: SessionSlot = SessionSlot(0);
const OTHER: SessionSlot = SessionSlot(1);
const DAYS: usize = 4;

/// A day of the exchange.
struct Day {
    name: String,
    exchange: Exchange,
    log: Vec<Entry>,
    commands: u64,
    /// By session: its login's generation, and its last client sequence.
    sessions: [(u32, u64); 2],
}

impl Day {
    /// Monday is 0.
    fn begin(index: usize, now: Nanos) -> Day {
        let text = include_str!("../../../../../rialto.toml");
        // Both sessions have one account.
        let text = text.replacen("[venue]\n", "[venue]\nself_match = \"none\"\n", 1);
        let genesis = Config::parse(Path::new("rialto.toml"), &text).unwrap().genesis(now, b'A', 1);
        let (name, exchange) =
            (format!("2026-03-{:02}", 2 + index), Exchange::new(&genesis).unwrap());
        let mut day = Day { name, exchange, log: Vec::new(), commands: 0, sessions: [(0, 0); 2] };
        day.apply(&Command::Genesis(day.exchange.stored_genesis().clone().bytes()), now);
        day.apply(&Command::Phase(Phase::Open), now);
        day.log_in(OTHER, now);
        day
    }

    fn apply(&mut self, command: &Command<'_>, time: Nanos) {
        let mut events: Vec<Event> = Vec::new();
        self.commands += 1;
        self.exchange.apply(Seq(self.commands), time, command, &mut events);
        for event in events {
            self.log.push(Entry { seq: Seq(self.log.len() as u64 + 1), time, event: Some(event) });
        }
    }

    /// Returns the next URN.
    fn log_in(&mut self, session: SessionSlot, now: Nanos) -> u32 {
        self.sessions[usize::from(session.0)].0 += 1;
        let generation = self.sessions[usize::from(session.0)].0;
        self.apply(&Command::Login(command::Login::plain(session, generation, now)), now);
        let Some(EventBody::LoggedIn(m)) = self.events().last().map(|event| event.body) else {
            panic!()
        };
        m.next_urn
    }

    fn send(&mut self, session: SessionSlot, body: MessageBody, origin: &Origin, now: Nanos) {
        let (generation, sequence) = &mut self.sessions[usize::from(session.0)];
        *sequence += 1;
        let letter = if matches!(body, MessageBody::Enter(_)) { body::ENTER } else { body::CANCEL };
        let (generation, client_seq, verdict) = (*generation, *sequence, Verdict::Ok as u8);
        let head =
            MessageHead { session, verdict, body: letter, generation, client_seq, received: now };
        self.apply(&Command::MessageFrom(head, body, origin), now);
    }

    /// Takes a message of the gateway.
    fn take(&mut self, message: &[u8], now: Nanos) {
        let request = Request::decode(message).unwrap();
        let body = match request {
            Request::Enter(m) => order(m.urn, m.side, m.quantity.0, m.tif),
            Request::Cancel(m) => {
                MessageBody::Cancel(command::Cancel { urn: m.urn, quantity: m.quantity })
            }
            other => panic!("{other:?}"),
        };
        self.send(OWN, body, request.origin().unwrap(), now);
    }

    fn events(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.log.iter().flat_map(|entry| &entry.event)
    }
}

fn order(urn: Urn, side: u8, shares: u32, tif: u8) -> MessageBody {
    MessageBody::Enter(command::Enter {
        urn,
        quantity: Quantity(shares),
        price: 100_000,
        symbol: Symbol::new("ALPH").unwrap(),
        account: Alpha::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: Alpha::BLANK,
        side,
        tif,
        display: b'Y',
        capacity: b'P',
        iso: b'N',
        cross: b'N',
        flags: 0,
        group: [0; 2],
        zero: 0,
    })
}

/// The process that serves, as far as it has read the logs.
struct Gateway {
    day: usize,
    read: usize,
    venue: Venue,
    history: History,
}

impl Gateway {
    fn open(of: &Day, day: usize, today: PathBuf, night: Before, is_drop_copy: bool) -> Gateway {
        let venue = Venue::new(&of.name, of.exchange.stored_genesis(), Changes::default()).unwrap();
        let history = History::open(
            (Files { today, before: None }, night),
            is_drop_copy,
            Default::default(),
            &venue,
        );
        Gateway { day, read: 0, venue, history: history.unwrap() }
    }

    fn read(&mut self, day: &Day) {
        for entry in &day.log[std::mem::replace(&mut self.read, day.log.len())..] {
            let event = entry.event.as_ref().unwrap();
            self.venue.take(entry.time, event);
            match notes::read(event) {
                Some((OWN, words)) => self.history.take_note(entry.time, Note::of(words).unwrap()),
                _ if event.head.session == OWN => {
                    self.history.today.take(entry, event, &self.venue).unwrap()
                }
                _ => {}
            }
        }
    }
}

struct Connection {
    /// `None` until the Logon has come.
    session: Option<Session>,
    window: Window,
    input: Vec<u8>,
    output: Vec<u8>,
    /// On its way to the exchange.
    datagram: Vec<Vec<u8>>,
}

struct World {
    random: SplitMix64,
    now: Nanos,
    days: Vec<Day>,
    dir: tempfile::TempDir,
    login: Login,
    /// The one that serves, and how often each has started.
    host: usize,
    boots: [u32; 3],
    serves_since: Nanos,
    gateway: Option<Gateway>,
    connection: Option<Connection>,
    engine: Engine,
}

impl World {
    fn one_in(&mut self, count: u64) -> bool {
        self.random.draw().is_multiple_of(count)
    }

    fn files(&self, host: usize, day: usize) -> PathBuf {
        self.dir.path().join(format!("{host}/{day}/login"))
    }

    fn open(&self, host: usize, day: usize, night: Before) -> Gateway {
        Gateway::open(&self.days[day], day, self.files(host, day), night, self.login.is_drop_copy)
    }

    /// Starts the gateway of a host, unless it runs, and lets it read all logs.
    fn follow(&self, host: usize, gateway: Option<Gateway>) -> Gateway {
        let mut gateway = gateway.unwrap_or_else(|| {
            let begun =
                (0..self.days.len()).rfind(|day| Before::read(&self.files(host, *day)).is_some());
            let day = begun.unwrap_or(self.days.len().saturating_sub(2));
            self.open(host, day, Before::unknown(day == 0))
        });
        loop {
            gateway.read(&self.days[gateway.day]);
            let Gateway { day, venue, history, .. } = &mut gateway;
            if *day + 1 == self.days.len() {
                return gateway;
            }
            gateway = self.open(host, *day + 1, history.night(venue));
        }
    }

    /// The engine gets a part of what was sent, and the exchange perhaps the last datagram.
    fn disconnect(&mut self) {
        let Some(connection) = self.connection.take() else { return };
        let part = self.random.draw() as usize % (2 * connection.output.len() + 1);
        self.engine.receive(&connection.output[..part.min(connection.output.len())], self.now);
        self.engine.disconnect();
        if self.one_in(2) {
            let day = self.days.last_mut().unwrap();
            connection.datagram.iter().for_each(|message| day.take(message, self.now));
        }
    }

    fn fail(&mut self, loses_files: bool) {
        self.disconnect();
        let kind = self.random.draw() % 6;
        if kind > 0 {
            self.gateway = None;
            self.serves_since = self.now;
        }
        let numbers = self.files(self.host, self.days.len() - 1).with_extension("sent");
        match kind {
            2 => {
                self.boots[self.host] += 1;
                if let Ok(bytes) = std::fs::read(&numbers) {
                    std::fs::write(
                        numbers,
                        &bytes[..self.random.draw() as usize % (bytes.len() + 1)],
                    )
                    .unwrap();
                }
            }
            3 if loses_files => {
                _ = std::fs::remove_dir_all(self.dir.path().join(self.host.to_string()))
            }
            3.. => self.host = (self.host + 1 + self.random.draw() as usize % 2) % 3,
            _ => {}
        }
    }

    /// Each party acts, perhaps late. `is_there`: the engine runs.
    fn step(&mut self, is_there: bool) {
        self.now = self.now.plus(50 * MS);
        let [engine_reads, gateway_reads, exchange_reads] = [(); 3].map(|()| !self.one_in(3));
        let (now, day) = (self.now, self.days.last_mut().unwrap());
        let is_linked = self.login.session.is_some() && !day.exchange.day_over();
        if self.connection.is_none() && is_there {
            let mut window = if is_linked { Window::default() } else { Window::none() };
            if is_linked {
                window.next_urn = day.log_in(OWN, now);
            }
            let (input, output, datagram) = Default::default();
            self.connection = Some(Connection { session: None, window, input, output, datagram });
            self.engine.connect(now);
        }
        if let Some(connection) = self.connection.as_mut().filter(|_| exchange_reads && is_linked) {
            connection.window.applied += connection.datagram.len() as u64;
            connection.datagram.drain(..).for_each(|message| day.take(&message, now));
        }
        let gateway = self.gateway.take();
        let Gateway { venue, history, .. } = self.gateway.insert(self.follow(self.host, gateway));
        let Some(Connection { session, window, input, output, datagram }) = &mut self.connection
        else {
            return;
        };
        if engine_reads {
            self.engine.receive(&std::mem::take(output), now);
        }
        if gateway_reads {
            input.append(&mut self.engine.output);
        }
        if session.is_none() {
            let Some((logon, size)) = Logon::first(input, now).unwrap() else { return };
            input.drain(..size);
            // The second host refuses what the others take.
            let currency = ["USD", "EUR", "USD"][self.host].into();
            let host = Host {
                is_cluster: true,
                alone_since: Some(self.serves_since),
                boot: 1 + self.boots[self.host],
                currency,
                next_opening: None,
            };
            *session = Some(Session::new(logon, &self.login, host, now));
        }
        let session = session.as_mut().unwrap();
        let mut io = Io {
            now,
            wall: now,
            awake_since: Nanos(0),
            venue,
            input,
            arrivals: &Default::default(),
            bytes_after_exit: None,
            is_limited: false,
            is_closed: false,
            output,
            window,
        };
        let done = session.turn(history, &mut io);
        *input = io.input.into();
        if !window.queued.is_empty() {
            *datagram = window.send().map(|(message, _)| message.into()).collect();
        }
        if let Err(end) = done {
            assert!(end.why.contains("has logged out"), "{}", end.why);
            session.log_out(&end.why, history, now, output);
            self.disconnect();
        }
    }

    fn trade(&mut self, is_there: bool) {
        let (shares, choice) = (1 + self.random.draw() as u32 % 9, self.random.draw() % 8);
        let (now, day) = (self.now, self.days.last_mut().unwrap());
        let urn = Urn(day.commands as u32);
        match choice {
            0 | 1 => day.send(OTHER, order(urn, b'S', shares, b'3'), &Origin::default(), now),
            2 | 3 if self.login.is_drop_copy => {
                if day.sessions[0].0 == 0 {
                    day.log_in(OWN, now);
                }
                day.send(OWN, order(urn, b'B', shares, b'0'), &Origin::default(), now);
            }
            _ if self.login.is_drop_copy || !is_there => {}
            2 | 3 => self.engine.order(shares, choice == 3, now),
            4 => self.engine.cancel(now),
            _ => {}
        }
    }

    /// Without faults, until the engine has confirmed everything.
    fn settle(&mut self) {
        (0..150).for_each(|_| self.step(true));
    }

    fn run(&mut self, loses_files: bool) {
        for day in 0..DAYS {
            self.disconnect();
            self.now = self.now.plus(86_400 * SECOND);
            self.days.push(Day::begin(day, self.now));
            self.engine.begin_day();
            // The other hosts follow too. One that has lost its files knows only yesterday.
            (1..3).for_each(|other| _ = self.follow((self.host + other) % 3, None));
            let is_there = loses_files || day == 0 || day == DAYS - 1 || !self.one_in(3);
            for step in 0..250 {
                if step == 125 && loses_files {
                    self.settle();
                }
                if self.one_in(if step / 50 % 2 == 0 { 80 } else { 12 }) {
                    self.fail(loses_files);
                }
                if step < 220 {
                    self.trade(is_there && (step < 210 || self.connection.is_some()));
                } else if step == 220 && day < DAYS - 1 {
                    self.disconnect();
                    self.days[day].apply(&Command::EndOfDay, self.now);
                }
                self.step(is_there && (step < 210 || day % 2 == 1));
            }
            // Until the first night, each host has left a note.
            assert!(
                day > 0 || self.login.is_drop_copy || !self.engine.seen.contains_key("too low")
            );
        }
        self.settle();
    }

    fn check(&self) {
        let (mut executions, mut entered) = (BTreeSet::new(), BTreeSet::new());
        for day in &self.days {
            let mut id = String::new();
            for event in day.events() {
                match event.body {
                    EventBody::ClientId(m) => id = m.text.as_str().into(),
                    EventBody::Accepted(_)
                        if event.head.session == OWN && !self.login.is_drop_copy =>
                    {
                        assert!(entered.insert(id.clone()), "{id} was entered twice");
                    }
                    EventBody::Executed(m) if event.head.session == OWN => {
                        executions.insert(format!(
                            "{}-{}B",
                            day.name.replace('-', ""),
                            m.match_number.0
                        ));
                    }
                    _ => {}
                }
            }
        }
        let engine = &self.engine;
        assert!(executions.len() > 10, "the run has shown too little");
        assert_eq!(engine.executions, executions);
        assert_eq!(
            engine.refused.intersection(&entered).next(),
            None,
            "it was refused, and entered"
        );
        assert_eq!(engine.unanswered.keys().next(), None, "it has no answer");
    }
}

#[test]
fn the_three_promises_hold_through_every_fault() {
    let is_long = std::env::var_os("RIALTO_LONG").is_some_and(|long| !long.is_empty());
    let mut seen = BTreeMap::new();
    let first = std::env::var("SEED").map_or(0, |seed| seed.parse().unwrap());
    // 170: an order comes again on the next day, and has the ClOrdID of its cancel by then.
    for seed in (first..first + if is_long { 800 } else { 16 }).chain([170]) {
        println!("seed {seed}");
        let habit =
            [Habit::Keeps, Habit::SaysNextExpected, Habit::Resets, Habit::Daily][seed as usize % 4];
        let is_drop_copy = seed / 4 % 4 == 3;
        let mut login = crate::protocols::gateways::tests::login();
        (login.is_drop_copy, login.session) =
            (is_drop_copy, login.session.filter(|_| !is_drop_copy));
        login.is_weekly = habit != Habit::Daily && seed % 3 == 1;
        login.replay_on_reset = seed / 4 % 4 != 1;
        let mut world = World {
            random: SplitMix64::new(seed),
            now: Nanos(1_772_377_200 * SECOND),
            days: Vec::new(),
            dir: tempfile::tempdir().unwrap(),
            login,
            host: 0,
            boots: [0; 3],
            serves_since: Nanos(0),
            gateway: None,
            connection: None,
            engine: Engine::new(habit),
        };
        world.run((seed + seed / 4 + seed / 16) % 2 == 1);
        world.check();
        for (what, count) in world.engine.seen {
            *seen.entry(what).or_insert(0) += count;
        }
    }
    println!("{seen:?}");
    for what in ["repeat", "stale", "too low", "of an earlier day"] {
        assert!(seen.contains_key(what), "never seen: {what}");
    }
}

#[test]
fn a_day_begins_with_what_is_left_of_the_days_before() {
    let dir = tempfile::tempdir().unwrap();
    let files = |day: usize| dir.path().join(format!("{day}/login"));
    let mut night = Before::unknown(true);
    for index in 0..4 {
        let mut day = Day::begin(index, Nanos(1_772_463_600 * SECOND));
        day.log_in(OWN, Nanos(1_772_463_601 * SECOND));
        day.send(
            OWN,
            order(Urn(1), b'B', 1, b'0'),
            &Origin::default(),
            Nanos(1_772_463_601 * SECOND),
        );
        let mut gateway = Gateway::open(&day, index, files(index), night, false);
        gateway.read(&day);
        night = gateway.history.night(&gateway.venue);
    }
    for (day, is_usable) in [(0, true), (2, false)] {
        std::fs::remove_dir_all(dir.path().join(day.to_string())).unwrap();
        assert_eq!(Before::read(&files(3)).is_some(), is_usable, "without day {day}");
    }
}
