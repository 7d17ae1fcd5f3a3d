//! Whole venues as `assemble` makes them, on one thread, on a simulated host: a command that kills the
//! exchange, disks that fill up, slow down and fail, threads that stand still when the day ends.

mod accepted;
mod admin;
mod cluster;
mod disks;
mod ending;
mod joined;
mod loan;
#[cfg(debug_assertions)] // it needs the poisoned order
mod void;

use super::{Assembly, Ports, Surroundings, assemble};
use crate::StartError;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::Outbound;
use rialto_client::broker::{Broker, BrokerConfig, NewOrder, OwnOrders, Settled};
use rialto_client::broker::{BrokerEvent, SettledBy};
use rialto_control::config::{AgentName, Config};
use rialto_exchange::command::Mode;
use rialto_exchange::event::Event;
use rialto_net::{AnyPort, MemoryNetwork, MemoryPort};
use rialto_path::gateway::Entropy;
use rialto_store::{DayView, LogIndex, MemoryStorage};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

const MS: u64 = 1_000_000;
const S: u64 = 1_000 * MS;
const GATEWAY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_001);
const REPAIR: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 9_103);
/// 2025-01-02 09:30 UTC.
const START: Nanos = Nanos(1_735_810_200_000_000_000);
const DAY: &str = "/disk/data/2025-01-02";

/// Two firms with one session each; `more` is added to the venue's table.
fn config(more: &str, hot: &str) -> Config {
    Config::parse(Path::new("/disk/rialto.toml"), &config_text(more, hot))
        .unwrap_or_else(|e| panic!("{e}"))
}

fn config_text(more: &str, hot: &str) -> String {
    let mut text = format!(
        "[venue]\nname = \"GUARD\"\ndata = \"/disk/data\"\nhot = \"{hot}\"\ntest_keys = true\n{more}\n\
         [capacity]\norders_max = 100000\nprice_pages_max = 16\nsegment_mib = 1\nhot_segments_max = 6\n\
         [gateway]\nlisten = \"{GATEWAY}\"\n\
         [feed]\ninterface = \"10.0.0.1\"\na = \"239.192.0.1:9101\"\nb = \"239.192.0.2:9102\"\n\
         repair = \"{REPAIR}\"\n[[symbol]]\nname = \"ALPH\"\n"
    );
    for (name, account, key) in [("ALFA", "A001", "01"), ("BRVO", "B001", "02")] {
        text += &format!(
            "[[firm]]\nname = \"{name}\"\n[[account]]\nname = \"{account}\"\nfirm = \"{name}\"\n\
             cash = \"100000000.00\"\nshares = 100000000\n\
             [[session]]\nuser = \"{name}01\"\nfirm = \"{name}\"\naccount = \"{account}\"\n\
             allow = [\"10.0.0.0/8\"]\nrate = 1000000\nburst = 100000\nkey = \"{}\"\n",
            key.repeat(32)
        );
    }
    for (name, key) in [("ANNA", "0a"), ("BERT", "0b"), ("CARL", "0c")] {
        text += &format!("[[operator]]\nname = \"{name}\"\nkey = \"{}\"\n", key.repeat(32));
    }
    text
}

/// A simulated host, the venue on it, and its brokers elsewhere.
struct World {
    storage: Arc<MemoryStorage>,
    network: MemoryNetwork,
    clock: ManualClock,
    config: Config,
    venue: Option<Assembly>,
    firms: Vec<Firm>,
    /// The archiver's thread stands in a sync until then.
    archiver_back: Nanos,
    /// False: the archiver's thread does not run.
    archiving: bool,
    /// The thread of this agent stands still.
    still: Option<AgentName>,
    /// What the last panic said.
    died: Option<String>,
    lives: u64,
}

impl World {
    fn new(config: Config) -> World {
        World::on(MemoryNetwork::new(), config)
    }

    fn on(network: MemoryNetwork, config: Config) -> World {
        let firms = ["ALFA", "BRVO"].iter().zip(1..).map(|(name, n)| Firm::new(&network, name, n));
        World {
            storage: Arc::new(MemoryStorage::new(7, Path::new("/memory"))),
            clock: ManualClock::new(START),
            config,
            venue: None,
            firms: firms.collect(),
            network,
            archiver_back: Nanos(0),
            archiving: true,
            still: None,
            died: None,
            lives: 0,
        }
    }

    fn started(config: Config) -> World {
        let mut world = World::new(config);
        world.start().unwrap();
        world.run_until(2 * S, |world| world.firms.iter().all(|f| f.broker.is_bound()));
        world
    }

    /// Starts the venue; a panic of recovery kills it.
    fn start(&mut self) -> Result<(), StartError> {
        self.lives += 1;
        let surroundings = Surroundings {
            clock: self.clock.clone(),
            storage: self.storage.clone(),
            hot: self.config_hot(),
            ports: Ports {
                gateway: AnyPort::Memory(self.network.bind(GATEWAY).unwrap()),
                feed: AnyPort::Memory(self.network.multicast_sender(*GATEWAY.ip()).unwrap()),
                repair: AnyPort::Memory(self.network.bind(REPAIR).unwrap()),
            },
            entropy: Entropy::seeded(self.lives),
        };
        let config = &self.config;
        match catch_unwind(AssertUnwindSafe(|| assemble(config, surroundings))) {
            Ok(assembled) => self.venue = Some(assembled?),
            Err(panic) => self.die(panic),
        }
        Ok(())
    }

    /// The venue is away for a day, and then ends the open one.
    fn end_day(&mut self) {
        self.kill();
        self.clock.advance(86_400 * S);
        self.start().unwrap();
        self.run_until(S, |world| world.venue().status.day_over().is_some());
        let Assembly { agents, preparer, sealer, day, status, .. } = self.venue.take().unwrap();
        drop((agents, preparer));
        assert!(crate::day::close_sealed_day(day, Some(&status), sealer).unwrap());
    }

    fn next_day(&mut self) {
        self.end_day();
        self.start().unwrap();
    }

    fn config_hot(&self) -> std::path::PathBuf {
        match &self.config.hot {
            rialto_control::config::HotTier::Directory(path) => path.clone(),
            rialto_control::config::HotTier::Auto => unreachable!("these tests name it"),
        }
    }

    fn die(&mut self, panic: Box<dyn std::any::Any + Send>) {
        let text = panic.downcast_ref::<String>().cloned();
        self.died = Some(text.unwrap_or_else(|| "?".into()));
        self.kill();
    }

    /// The process dies, as by SIGKILL.
    fn kill(&mut self) {
        self.storage.crash();
        self.venue = None;
        self.archiver_back = Nanos(0);
    }

    /// One cycle of everybody. A venue whose agent panics is dead.
    fn step(&mut self) -> usize {
        let now = self.clock.now();
        let mut done = 0;
        for firm in &mut self.firms {
            done += firm.poll(now);
        }
        let archives = self.archiving && now >= self.archiver_back;
        let still = self.still;
        let Some(venue) = &mut self.venue else { return done };
        let cycle = catch_unwind(AssertUnwindSafe(|| {
            for placed in &mut venue.agents {
                if still == Some(placed.name) {
                    continue;
                }
                if placed.name != AgentName::Archiver {
                    done += placed.agent.duty_cycle(now);
                } else if archives {
                    placed.agent.duty_cycle(now);
                }
            }
            if let Some(preparer) = &mut venue.preparer {
                preparer.duty_cycle(now);
            }
        }));
        match cycle {
            Ok(()) => {
                let stall = self.storage.take_stall_ns();
                if stall > 0 {
                    self.archiver_back = now.plus(stall);
                }
            }
            Err(panic) => self.die(panic),
        }
        done
    }

    /// Lets `ns` pass in steps of half a millisecond.
    fn run(&mut self, ns: u64) {
        let end = self.clock.now().plus(ns);
        while self.clock.now() < end {
            self.clock.advance(MS / 2);
            for _ in 0..64 {
                if self.step() == 0 {
                    break;
                }
            }
        }
        if let Some(venue) = &mut self.venue {
            for placed in &mut venue.agents {
                placed.agent.housekeeping(end);
            }
        }
    }

    fn run_until(&mut self, ns: u64, done: impl Fn(&World) -> bool) {
        let end = self.clock.now().plus(ns);
        while !done(self) {
            assert!(self.clock.now() < end, "never");
            self.run(MS);
        }
    }

    fn venue(&self) -> &Assembly {
        self.venue.as_ref().expect("the venue runs")
    }

    fn mode(&self) -> Mode {
        self.venue().status.mode()
    }

    fn percent(&self) -> u64 {
        let control = self.venue().day.control();
        LogIndex::ALL.map(|log| control.backlog(log).percent()).into_iter().max().unwrap()
    }

    fn view(&self) -> DayView {
        DayView::open_in(self.storage.clone(), Path::new(DAY)).unwrap()
    }

    /// Every event that may be seen, by a reader of its own.
    fn events(&self) -> Vec<Event> {
        let mut reader = self.view().log(LogIndex::Event).reader().unwrap();
        let mut events = Vec::new();
        while let Some(record) = reader.next().unwrap() {
            events.push(Event::decode(record.kind, record.payload).expect("an event"));
        }
        events
    }

    /// Sends `count` orders that rest, of firm 0, in `ns`.
    fn rest_orders(&mut self, count: usize) {
        for _ in 0..count {
            while self.firms[0].broker.free() == 0 {
                self.run(MS);
            }
            self.firms[0].broker.enter(&order(Side::Sell, 11_0000)).unwrap();
        }
        self.run(MS);
    }
}

fn order(side: Side, price: u32) -> NewOrder {
    NewOrder::limit(side, Symbol::new("ALPH").unwrap(), Quantity(10), Price(price))
}

/// A broker's program: what its connection told it.
struct Firm {
    broker: Broker<MemoryPort>,
    own: OwnOrders,
    reports: Vec<(u64, Outbound)>,
    settled: Vec<Settled>,
    disconnects: usize,
}

impl Firm {
    fn new(network: &MemoryNetwork, name: &str, n: u8) -> Firm {
        let address = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, n), 5_000);
        let user = User::new(&format!("{name}01")).unwrap();
        let mut config = BrokerConfig::new(user, [n; 32], vec![GATEWAY]);
        config.seed = Some(n.into());
        let broker = Broker::new(config, network.bind(address).unwrap()).unwrap();
        Firm {
            broker,
            own: OwnOrders::new(),
            reports: Vec::new(),
            settled: Vec::new(),
            disconnects: 0,
        }
    }

    fn poll(&mut self, now: Nanos) -> usize {
        let Firm { broker, own, reports, settled, disconnects } = self;
        broker.poll(now, |event| match event {
            BrokerEvent::Report { number, report } => {
                own.apply(&report);
                reports.push((number, report));
            }
            BrokerEvent::Settled(s) => settled.push(s),
            BrokerEvent::Disconnected(_) => *disconnects += 1,
            _ => {}
        })
    }

    /// Reports are numbered from 1 without a gap.
    fn check(&self) {
        for ((number, _), wanted) in self.reports.iter().zip(1..) {
            assert_eq!(*number, wanted);
        }
    }

    fn not_applied(&self) -> usize {
        self.settled.iter().filter(|s| s.by == SettledBy::NotApplied).count()
    }
}
