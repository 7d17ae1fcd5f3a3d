//! A venue whose agents are wired by hand, with real logs in a temporary directory.
//!
//! The product's assembly hides each agent behind `dyn Agent`. Here a test can read the engine's exchange, append to the
//! sequencer, and choose what no configuration can: a small ring, or the Genesis of an earlier release.

use super::client::RawClient;
use super::{GATEWAY, GROUP_A, GROUP_B, MIDNIGHT, REPAIR, START, key};
use ipnet::Ipv4Net;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_exchange::command::{COMMAND_BYTES_MAX, Command};
use rialto_exchange::event::Event;
use rialto_exchange::genesis::*;
use rialto_net::capture::{Capture, CycleStart};
use rialto_net::{CapturedPort, MemoryNetwork, MemoryPort};
use rialto_node::StartError;
use rialto_node::day::{Node, RecoveredDay, StartTimes};
use rialto_node::topology::{Front, FrontOptions, FrontPorts, Switch};
use rialto_path::board::{EngineStatus, SessionBoard};
use rialto_path::engine::{Engine, EngineError};
use rialto_path::gateway::*;
use rialto_path::publisher::{Publisher, PublisherConfig};
use rialto_path::retransmitter::{Retransmitter, RetransmitterConfig};
use rialto_path::sequencer::Inbound;
use rialto_path::timer::{Schedule, Timer};
use rialto_store::*;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Port of the agents, captured when the options say so.
type Port = CapturedPort<MemoryPort>;

/// Key of the challenges.
pub const GATEWAY_KEY: [u8; 32] = [0x55; 32];

/// What a test may want otherwise.
#[derive(Clone)]
pub struct Options {
    pub rate: Rate,
    pub sessions: usize,
    pub command_slots: usize,
    pub reports_kept: usize,
    /// Bytes per second of one session's replay.
    pub replay_rate: u64,
    pub schedule: Schedule,
    pub segment_bytes: u64,
    pub hot_segments_max: usize,
    /// The day, for so many sessions.
    pub genesis: fn(usize) -> Genesis,
    /// Capture of all ports.
    pub capture: Option<Capture>,
    /// A session with a rate of its own.
    pub slow: Option<(usize, Rate)>,
    /// A session whose user is closed.
    pub closed: Option<usize>,
    /// A session with another key than [`key`] says.
    pub rekeyed: Option<(usize, [u8; 32])>,
    /// From where sessions may log in.
    pub allow: Ipv4Net,
    pub services_key: Option<[u8; 32]>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            rate: Rate::default(),
            sessions: 4,
            command_slots: 4_096,
            reports_kept: 4_096,
            replay_rate: 10_000_000,
            schedule: Schedule::OpenAtOnce,
            segment_bytes: 4 << 20,
            hot_segments_max: 8,
            genesis,
            capture: None,
            slow: None,
            closed: None,
            rekeyed: None,
            services_key: None,
            allow: "10.0.0.0/8".parse().unwrap(),
        }
    }
}

impl Options {
    /// The logs' place below `dir`.
    pub fn spec(&self, dir: &Path) -> DaySpec {
        DaySpec {
            segment_bytes: self.segment_bytes,
            hot_segments_max: self.hot_segments_max,
            ..DaySpec::small(dir)
        }
    }

    fn gateway(&self, genesis: &Genesis) -> GatewayConfig {
        let mut config = GatewayConfig::of_day(GATEWAY, GATEWAY_KEY, genesis);
        config.services_key = self.services_key;
        config.reports_kept = self.reports_kept;
        config.replay_bytes_per_second = self.replay_rate;
        config.sessions = (0..self.sessions)
            .map(|i| SessionConfig {
                user: user(i),
                name: genesis.downstream_name(SessionSlot(i as u16)).unwrap(),
                key: self.rekeyed.filter(|new| new.0 == i).map_or(key(i), |new| new.1),
                allow: vec![self.allow],
                rate: self.slow.filter(|slow| slow.0 == i).map_or(self.rate, |slow| slow.1),
                open: self.closed != Some(i),
                needs_mac: false,
            })
            .collect();
        config
    }

    fn ports(&self, network: &MemoryNetwork) -> FrontPorts<Port> {
        let tap = |name| self.capture.as_ref().map(|capture| capture.tap(name, "memory"));
        let ingress = CapturedPort::new(network.bind(GATEWAY).unwrap(), tap("gateway"));
        let feed = network.multicast_sender(*GATEWAY.ip()).unwrap();
        FrontPorts {
            egress: ingress.try_clone().unwrap(),
            resender: ingress.try_clone().unwrap(),
            ingress,
            feed: CapturedPort::new(feed, tap("feed")),
            repair: CapturedPort::new(network.bind(REPAIR).unwrap(), tap("repair")),
        }
    }
}

pub fn user(slot: usize) -> User {
    User::new(&format!("FIRM{slot:02}")).unwrap()
}

/// `sessions` firms with one session and one account each, two symbols, plenty of everything.
pub fn genesis(sessions: usize) -> Genesis {
    let symbol = |name| SymbolSpec {
        symbol: Symbol::new(name).unwrap(),
        tick: 100,
        lot: 1,
        price_min: Price(100),
        price_max: Price(20_000_000),
        protection: 50_000,
    };
    Genesis {
        core_version: CORE_VERSION,
        midnight: MIDNIGHT,
        day_of_year: 2,
        incarnation: b'A',
        feed_name: Alpha::new("RIALTO").unwrap(),
        hash_seed: 7,
        capacities: Capacities { orders_max: 20_000, price_pages_max: 64 },
        symbols: vec![symbol("AAPL"), symbol("MSFT")],
        firms: (0..sessions).map(|i| Alpha::new(&format!("F{i:02}")).unwrap()).collect(),
        accounts: (0..sessions)
            .map(|i| AccountSpec {
                name: AccountName::new(&format!("A{i:02}")).unwrap(),
                firm: i as u16,
                cash: Notional(1 << 50),
                limits: Limits::default(),
                positions: vec![(Locate(1), 1 << 40), (Locate(2), 1 << 40)],
            })
            .collect(),
        sessions: (0..sessions)
            .map(|i| SessionSpec {
                user: user(i),
                firm: i as u16,
                default_account: AccountSlot(i as u16),
            })
            .collect(),
        ..Genesis::empty()
    }
}

pub struct Venue {
    pub network: MemoryNetwork,
    pub clock: ManualClock,
    pub genesis: Genesis,
    pub board: Arc<SessionBoard>,
    pub status: Arc<EngineStatus>,
    pub ingress: Ingress<Port>,
    pub egress: Egress<Port, ManualClock>,
    pub resender: Resender<Port>,
    pub retransmitter: Retransmitter<Port>,
    pub inbound: Inbound,
    pub engine: Engine,
    pub publisher: Publisher<Port>,
    pub timer: Timer,
    pub archiver: Archiver,
    pub preparer: Preparer,
    /// False: the sequencer and what follows stand still; rings fill.
    pub sequencing: bool,
    /// False: the archiver stands still; no segment is prepared, logs fill.
    pub archiving: bool,
    /// False: the archiver stands still, but segments are prepared, as by the thread of its own that a
    /// real venue has.
    pub copying: bool,
    day: Day,
    options: Options,
    home: Home,
    cycles: u64,
}

/// The directory outlives the agents, and a restart takes it over.
struct Home(Option<tempfile::TempDir>);

impl Home {
    fn path(&self) -> &Path {
        self.0.as_ref().unwrap().path()
    }
}

impl Venue {
    pub fn new() -> Venue {
        Venue::with(Options::default())
    }

    /// A new day, with the market open and every agent idle.
    pub fn with(options: Options) -> Venue {
        let home = Home(Some(tempfile::tempdir().unwrap()));
        let clock = ManualClock::new(START);
        let mut venue = Venue::open(home, MemoryNetwork::new(), clock, options).unwrap();
        venue.settle();
        venue
    }

    /// The process dies between two cycles and comes up again `away_ns` later on the same logs.
    pub fn restart(self, away_ns: u64) -> Venue {
        self.try_restart(away_ns, |_| {}).unwrap()
    }

    /// As [`Venue::restart`], with another configuration.
    pub fn restart_with(mut self, change: impl FnOnce(&mut Options)) -> Venue {
        change(&mut self.options);
        self.restart(MS)
    }

    /// As [`Venue::restart`]; `meddle` may do something to the directory in between.
    pub fn try_restart(
        mut self,
        away_ns: u64,
        meddle: impl FnOnce(&Path),
    ) -> Result<Venue, EngineError> {
        let home = Home(self.home.0.take());
        let (network, clock, options) =
            (self.network.clone(), self.clock.clone(), self.options.clone());
        drop(self);
        clock.advance(away_ns);
        meddle(home.path());
        Venue::open(home, network, clock, options)
    }

    fn open(
        home: Home,
        network: MemoryNetwork,
        clock: ManualClock,
        options: Options,
    ) -> Result<Venue, EngineError> {
        let day = Day::open(&options.spec(home.path()), clock.now()).unwrap();
        let mut recovered =
            RecoveredDay::open(day, CommitPolicy::Memory, &[], clock.now()).unwrap();
        let genesis = (options.genesis)(options.sessions);
        recovered.genesis_or(&genesis).unwrap();
        let mut times = StartTimes::new(clock.clone());
        let (node, mut links) =
            match Node::start(recovered, Some(options.command_slots), &mut times) {
                Err(StartError::Engine(error)) => return Err(error),
                started => started.unwrap(),
            };
        let commands = links.gateway_sequencer.take().expect("a ring was asked for");
        let front = FrontOptions {
            gateway: options.gateway(&genesis),
            feed: PublisherConfig {
                group_a: GROUP_A,
                group_b: GROUP_B,
                session: genesis.feed_session(),
                midnight: MIDNIGHT,
                limits: Default::default(),
            },
            line_pace: None,
            repair: RetransmitterConfig::new(genesis.feed_session(), MIDNIGHT),
            schedule: options.schedule.clone(),
            ends: None,
        };
        let ports = options.ports(&network);
        let front = Front::open(front, ports, commands, links, &Switch::on(), &mut times).unwrap();
        let Node { day, inbound, engine, archiver, preparer, status, .. } = node;
        let Front { ingress, publisher, egress, timer, resender, retransmitter, board, .. } = front;
        Ok(Venue {
            network,
            clock,
            genesis,
            board,
            status,
            ingress,
            egress,
            resender,
            retransmitter,
            inbound,
            engine,
            publisher,
            timer,
            archiver,
            preparer: preparer.expect("segments to prepare"),
            sequencing: true,
            archiving: true,
            copying: true,
            day,
            options,
            home,
            cycles: 0,
        })
    }

    pub fn now(&self) -> Nanos {
        self.clock.now()
    }

    /// One duty cycle of every agent of the order path, in flow order, at the present time.
    pub fn cycle(&mut self) -> usize {
        let now = self.now();
        CycleStart.duty_cycle(now);
        let mut done = self.ingress.duty_cycle(now);
        if self.sequencing {
            done += self.timer.duty_cycle(now);
            done += self.inbound.duty_cycle(now);
            done += self.engine.duty_cycle(now);
            done += self.publisher.duty_cycle(now);
        }
        done + self.egress.duty_cycle(now)
    }

    /// One duty cycle of every agent, helpers' threads included.
    pub fn step(&mut self) -> usize {
        let now = self.now();
        let mut done = self.cycle();
        done += self.resender.duty_cycle(now) + self.retransmitter.duty_cycle(now);
        if self.archiving && self.cycles.is_multiple_of(16) {
            self.preparer.duty_cycle(now);
            if self.copying {
                self.archiver.duty_cycle(now);
            }
        }
        self.cycles += 1;
        done
    }

    /// Steps until nobody has anything to do at the present time.
    pub fn settle(&mut self) {
        for _ in 0..10_000 {
            if self.step() == 0 {
                return;
            }
        }
        panic!("the venue does not come to rest");
    }

    /// Lets `ns` pass in steps of 100 us.
    pub fn run(&mut self, ns: u64) {
        let end = self.now().plus(ns);
        while self.now() < end {
            self.clock.advance(100_000.min(end.since(self.now())));
            self.settle();
        }
        self.publisher.housekeeping(end);
        self.engine.housekeeping(end);
        self.ingress.housekeeping(end);
    }

    /// Sequences a command from outside the rings (EndOfDay, SymbolState).
    pub fn command(&mut self, command: &Command) {
        self.append(command);
        self.settle();
    }

    /// The same, but no agent runs yet.
    pub fn append(&mut self, command: &Command) {
        let mut bytes = [0; COMMAND_BYTES_MAX];
        let (kind, len) = command.encode(&mut bytes);
        self.inbound.append_now(kind, &bytes[..len], self.clock.now()).unwrap();
    }

    /// A client of session `slot` at 10.0.1.(slot + 1), port 5000.
    pub fn client(&self, slot: usize) -> RawClient {
        self.client_at(slot, SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, slot as u8 + 1), 5_000))
    }

    pub fn client_at(&self, slot: usize, address: SocketAddrV4) -> RawClient {
        RawClient::new(self.network.bind(address).unwrap(), slot)
    }

    /// Every event of the day so far, with the log position of its record, by a reader of its own
    /// that goes through the files as another process would.
    pub fn events(&self) -> Vec<(u64, Event)> {
        let view = DayView::open(self.day.dir()).unwrap();
        let mut reader = view.log(LogIndex::Event).reader().unwrap();
        let mut events = Vec::new();
        while let Some(record) = reader.next().unwrap() {
            events.push((
                record.position,
                Event::decode(record.kind, record.payload).expect("an event"),
            ));
        }
        events
    }

    pub fn control(&self) -> Arc<Control> {
        self.day.control().clone()
    }

    pub fn day_dir(&self) -> PathBuf {
        self.day.dir().to_path_buf()
    }
}
