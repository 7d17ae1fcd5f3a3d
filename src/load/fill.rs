//! A long day in a short time, for measurements: the flow of `flow::synthetic` through ring, inbound
//! sequencer, engine and archiver, the very agents of a venue, without a network.
//!
//! Consumes a configuration and a number of commands; leaves a day begun, as a venue leaves it that
//! was killed. Accounts get more than they can spend and no limits: what is measured is a day on which
//! orders rest and trade. Not for days that anybody needs.

use crate::flow::{FlowCommand, FlowOp, SymbolFlow, Synthetic, SyntheticOptions};
use crate::traders::Traders;
use rialto_base::agent::{Agent, AgentPanic, Runner, RunnerOptions, join_all};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::ring::Producer;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::command::*;
use rialto_exchange::genesis::{Genesis, Limits, SymbolSpec, TOTAL_MAX};
use rialto_node::StartError;
use rialto_node::day::{GATEWAY_RING_SLOTS, Node, StartTimes, close_day, open_day};
use rialto_node::topology::hot_tier;
use rialto_path::board::EngineStatus;
use rialto_path::engine::Engine;
use rialto_path::sequencer::Inbound;
use rialto_store::{Day, Storage, files};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The measured hour's busiest second. Only the flow's own clock goes by it.
const FLOW_RATE: u64 = 215_000;
/// Opening cash and shares of an account; less where there are more than 4,096, which may have 2^62 together.
const PLENTY: u64 = 1 << 50;

/// A day that is being filled.
pub struct Filler {
    day: Day,
    inbound: Inbound,
    engine: Engine,
    status: Arc<EngineStatus>,
    ring: Producer,
    messages: Messages,
    clock: SystemClock,
    stop: Arc<AtomicBool>,
    runners: Vec<rialto_base::agent::RunnerHandle>,
}

impl Filler {
    /// Opens the day, which must be new; every session logs in and the market opens.
    pub fn open(config: &Config, clock: SystemClock, seed: u64) -> Result<Filler, StartError> {
        Filler::open_in(files(), &hot_tier(config), config, clock, seed)
    }

    fn open_in(
        storage: Arc<dyn Storage>,
        hot: &Path,
        config: &Config,
        clock: SystemClock,
        seed: u64,
    ) -> Result<Filler, StartError> {
        let mut config = config.clone();
        // The made flow has one tick, and trades where it likes.
        config.tick_ranges.clear();
        config.bands.clear();
        (config.trading.rules.pauses, config.trading.rules.breakers) = Default::default();
        let plenty = PLENTY.min(TOTAL_MAX / config.accounts.len().max(1) as u64);
        for account in &mut config.accounts {
            account.cash = Notional(plenty);
            account.limits = Limits::default();
            account.positions =
                (1..=config.symbols.len() as u16).map(|l| (Locate(l), plenty)).collect();
        }
        let now = clock.now();
        let mut opened = open_day(&config, storage, hot, clock, false, &mut || Ok(()))?;
        if opened.found > 0 {
            return Err(StartError::NotNew { day: opened.recovered.day.dir().to_path_buf() });
        }
        opened.begin(&config, now, seed)?;
        let mut times = StartTimes::new(clock);
        let (node, links) = Node::start(opened.recovered, Some(GATEWAY_RING_SLOTS), &mut times)?;
        let Node { day, genesis, inbound, engine, archiver, preparer, status } = node;
        let Some(ring) = links.gateway_sequencer else { unreachable!("asked for") };

        let stop = Arc::new(AtomicBool::new(false));
        let mut agents: Vec<(&str, Box<dyn Agent + Send>)> = Vec::new();
        if let Some(preparer) = preparer {
            agents.push(("fill-preparer", Box::new(preparer)));
        }
        agents.push(("fill-archiver", Box::new(archiver)));
        let mut runners = Vec::new();
        for (name, agent) in agents {
            let options = RunnerOptions::new(clock, stop.clone());
            let handle = Runner::spawn(name, vec![agent], options)
                .map_err(|cause| StartError::Host { what: "cannot start a thread", cause })?;
            runners.push(handle);
        }
        let messages = Messages::new(&genesis, seed);
        let mut filler =
            Filler { day, inbound, engine, status, ring, messages, clock, stop, runners };
        for slot in 0..genesis.sessions.len() as u16 {
            filler.put(&login(SessionSlot(slot), now));
        }
        filler.put(&Command::Phase(Phase::Open));
        Ok(filler)
    }

    /// From now on nearly every order trades: 10 commands make 8 matches. In the usual flow most orders are canceled.
    pub fn trade_heavily(&mut self) {
        self.messages.heavy = Some(0);
    }

    /// Where the day lies.
    pub fn dir(&self) -> &Path {
        self.day.dir()
    }

    /// Commands applied, and resting orders.
    pub fn progress(&self) -> (u64, u32) {
        (self.status.applied().0, self.engine.exchange().open_orders())
    }

    /// State hash after the last command.
    pub fn state_hash(&self) -> u64 {
        self.engine.exchange().state_hash()
    }

    /// Goes on until the command log has `commands` commands and all are applied; false when a thread
    /// ended. An error when the archive cannot be written and nothing goes on without it.
    pub fn fill_to(&mut self, commands: u64) -> Result<bool, StartError> {
        let mut pushed = self.inbound.next_seq().0 - 1;
        while self.status.applied().0 < commands {
            while pushed < commands && self.ring.free() > 0 {
                let command = self.messages.next();
                if !self.push(&command) {
                    break;
                }
                pushed += 1;
            }
            if self.turn() == 0 {
                if self.runners.iter().any(|runner| runner.is_finished()) {
                    return Ok(false);
                }
                let control = self.day.control();
                if let Some(code) = control.archive_failed().or(control.archive_waits()) {
                    return Err(StartError::Archive(io::Error::from_raw_os_error(code)));
                }
                // Both logs wait for the archiver's disk.
                std::thread::yield_now();
            }
        }
        Ok(true)
    }

    /// Ends the threads. The day is left as it is: not sealed, like one that was killed.
    pub fn end(self) -> Result<(), AgentPanic> {
        self.stop.store(true, Ordering::Release);
        join_all(self.runners)
    }

    /// Ends the day as a venue does: open orders expire, and the closing balances are noted. False when the archive lacks
    /// something, or a thread had a panic.
    pub fn close(mut self) -> Result<bool, StartError> {
        self.put(&Command::EndOfDay);
        while self.status.day_over().is_none() {
            self.put(&Command::Continue);
        }
        let Filler { day, inbound, engine, status, stop, runners, .. } = self;
        drop((inbound, engine));
        stop.store(true, Ordering::Release);
        Ok(join_all(runners).is_ok() && close_day(day, Some(&status))?)
    }

    fn turn(&mut self) -> usize {
        let now = self.clock.now();
        self.inbound.duty_cycle(now) + self.engine.duty_cycle(now)
    }

    fn push(&mut self, command: &Command<'_>) -> bool {
        let mut bytes = [0; 256];
        let (kind, len) = command.encode(&mut bytes);
        let fill = |out: &mut [u8]| out[..len].copy_from_slice(&bytes[..len]);
        self.ring.try_push(kind, len, fill).is_ok()
    }

    fn put(&mut self, command: &Command<'_>) {
        while !self.push(command) {
            self.turn();
        }
        while self.turn() > 0 {}
    }
}

fn login(session: SessionSlot, now: Nanos) -> Command<'static> {
    Command::Login(Login { dead_time_ms: 15_000, ..Login::plain(session, 1, now) })
}

/// The flow as messages of sessions, without an end.
struct Messages {
    flow: Synthetic,
    options: SyntheticOptions,
    symbols: Vec<SymbolSpec>,
    sessions: u64,
    traders: Traders,
    /// Commands since [`Filler::trade_heavily`].
    heavy: Option<u64>,
}

impl Messages {
    fn new(genesis: &Genesis, seed: u64) -> Messages {
        let symbols = genesis.symbols.clone();
        let resting = genesis.capacities.orders_max as u64 / 2 / symbols.len() as u64;
        let options = SyntheticOptions {
            seed,
            rate: FLOW_RATE,
            seconds: 86_400,
            symbols: symbols.iter().map(flow_of).collect(),
            resting: Some(resting.clamp(10, 100_000)),
        };
        let flow = Synthetic::new(&options).expect("made for these symbols");
        let sessions = genesis.sessions.len();
        let traders = Traders::new(sessions);
        Messages { flow, options, symbols, sessions: sessions as u64, traders, heavy: None }
    }

    fn next(&mut self) -> Command<'static> {
        loop {
            let Some(command) = self.next_heavy().or_else(|| self.flow.next()) else {
                self.options.seed += 1;
                self.flow = Synthetic::new(&self.options).expect("as before");
                continue;
            };
            let session = SessionSlot((command.order_id % self.sessions) as u16);
            let symbol = self.symbols[usize::from(command.symbol)].symbol;
            if let Some(command) = self.traders.command(&command, session, symbol, Nanos(0)) {
                return command;
            }
        }
    }

    /// In each round an order rests, eight others take 1 to 8 lots of it, and its last lot is canceled.
    fn next_heavy(&mut self) -> Option<FlowCommand> {
        let count = self.heavy?;
        self.heavy = Some(count + 1);
        let (round, step) = (count / 10, count % 10);
        let symbol = (round % self.symbols.len() as u64) as u16;
        let of = self.options.symbols[usize::from(symbol)];
        let sides = if round % 7 < 3 { [Side::Buy, Side::Sell] } else { [Side::Sell, Side::Buy] };
        let (op, step, side, lots) = match step {
            0 => (FlowOp::New, 0, sides[0], 37),
            9 => (FlowOp::Cancel, 0, sides[0], 1),
            _ => (FlowOp::Immediate, step, sides[1], step as u32),
        };
        Some(FlowCommand {
            at_ns: 0,
            symbol,
            op,
            order_id: round * 9 + step,
            side,
            price: Price(of.start.0 + (round % 53) as u32 * of.tick.0).min(of.highest),
            quantity: Quantity(lots * of.lot.0),
            expect_resting: None,
        })
    }
}

/// A market about 100.00, or in the middle of a band that is elsewhere.
fn flow_of(spec: &SymbolSpec) -> SymbolFlow {
    let cut = |price: u32| Price(price / spec.tick * spec.tick);
    let (min, max) = (spec.price_min.0, spec.price_max.0);
    let start = if (min * 2..max / 2).contains(&1_000_000) { 1_000_000 } else { min / 2 + max / 2 };
    SymbolFlow {
        start: cut(start),
        tick: Price(spec.tick),
        lowest: cut((start - start / 5).max(min)),
        highest: cut(start.saturating_add(start / 5).min(max)),
        lot: Quantity(spec.lot),
        weight: 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::genesis::AccountSpec;
    use rialto_store::{Faults, MemoryStorage, Tier};

    fn config(durability: &str) -> Config {
        let text = format!(
            "[venue]\nname = \"FILL\"\ndata = \"/disk/data\"\nhot = \"/memory/hot\"\ntest_keys = true\n\
             durability = \"{durability}\"\n\
             [capacity]\norders_max = 1000\nprice_pages_max = 16\nsegment_mib = 1\nhot_segments_max = 3\n\
             [gateway]\nlisten = \"10.0.0.1:9001\"\n\
             [feed]\ninterface = \"10.0.0.1\"\na = \"239.192.0.1:9101\"\nb = \"239.192.0.2:9102\"\n\
             repair = \"10.0.0.1:9103\"\n[[symbol]]\nname = \"ALPH\"\n\
             [[firm]]\nname = \"ALFA\"\n[[account]]\nname = \"A001\"\nfirm = \"ALFA\"\n\
             [[session]]\nuser = \"ALFA01\"\nfirm = \"ALFA\"\naccount = \"A001\"\n\
             allow = [\"10.0.0.0/8\"]\nkey = \"{}\"\n",
            "01".repeat(32)
        );
        Config::parse(Path::new("/disk/rialto.toml"), &text).unwrap_or_else(|e| panic!("{e}"))
    }

    #[test]
    fn a_day_of_many_accounts_begins() {
        let mut config = config("memory");
        let first = config.accounts[0].clone();
        config.accounts.extend((0..5_000).map(|number| AccountSpec {
            name: AccountName::new(&format!("{number:04}")).unwrap(),
            ..first.clone()
        }));
        let storage = Arc::new(MemoryStorage::new(1, Path::new("/memory")));
        let clock = SystemClock::new();
        let filler = Filler::open_in(storage, Path::new("/memory/hot"), &config, clock, 1).unwrap();
        filler.end().unwrap();
    }

    #[test]
    fn an_archive_that_cannot_be_written_ends_it() {
        for durability in ["disk", "memory"] {
            let storage = Arc::new(MemoryStorage::new(1, Path::new("/memory")));
            // Room for small files only.
            let full = Faults { limit_bytes: 500 << 10, ..Faults::default() };
            storage.set_faults(Tier::Disk, full);
            let clock = SystemClock::new();
            let hot = Path::new("/memory/hot");
            let opened = Filler::open_in(storage, hot, &config(durability), clock, 1);
            let error = match opened {
                Err(error) => error,
                Ok(mut filler) => {
                    assert_eq!(durability, "memory", "no first record");
                    let error = filler.fill_to(u64::MAX).expect_err("the log fills up");
                    filler.end().unwrap();
                    error
                }
            };
            let full = error.to_string().contains("No space left on device");
            assert!(full, "{durability}: {error}");
        }
    }
}
