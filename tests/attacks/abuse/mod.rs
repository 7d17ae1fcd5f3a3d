//! `abuse`: an ended day of honest trading with a few planted cases of market abuse, to judge surveillance with.
//!
//! The exchange's core runs in simulated time, so the day has its real length. It leaves a configuration and the day's
//! logs, of which `rialto serve` makes the report. A planted order has the name of its rule as its ClOrdID.

mod market;

use std::error::Error;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use clap::Args;
use rialto_base::agent::Agent;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::closing::Closing;
use rialto_exchange::command::{Command, kind};
use rialto_exchange::event::Event;
use rialto_store::{Archiver, ArchiverOptions, CommitPolicy, Day, DaySpec, LogIndex, Writer};

use crate::venue::world::Settings;
use market::{ACCOUNTS, FIRMS, OWNERS, SYMBOLS};

const DAY: &str = "2026-03-06";
/// 14:30 UTC of that day.
const OPENING: Nanos = Nanos(1_772_807_400_000_000_000);

#[derive(Args)]
pub struct AbuseArgs {
    /// Directory to make; it gets rialto.toml and the day
    dir: PathBuf,
    /// Orders of the day, at least
    #[arg(long, default_value_t = 1_000_000, value_name = "N", value_parser = clap::value_parser!(u32).range(20_000..=20_000_000))]
    orders: u32,
    /// Seed of the random numbers
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

pub fn run(args: &AbuseArgs) -> Result<(), String> {
    write(args).map_err(|error| format!("{}: {error}", args.dir.display()))
}

fn write(args: &AbuseArgs) -> Result<(), Box<dyn Error>> {
    std::fs::create_dir(&args.dir)?;
    let path = args.dir.join("rialto.toml");
    std::fs::write(&path, settings().to_string())?;
    std::fs::set_permissions(&path, PermissionsExt::from_mode(0o600))?;
    let exchange = Exchange::new(&Config::load(&path)?.genesis(OPENING, b'A', args.seed))?;
    let spec = DaySpec { date: DAY.into(), segment_bytes: 8 << 20, ..DaySpec::small(&args.dir) };
    let day = Day::open(&spec, OPENING)?;
    let writer = |log| day.log(log).writer(&day.log(log).recover()?);
    let writers = [writer(LogIndex::Command)?, writer(LogIndex::Event)?];
    let archiver = day.archiver(ArchiverOptions::AT_ONCE)?;
    let mut venue = Venue { exchange, time: OPENING, seq: 0, day, writers, archiver };
    let orders = market::trade(&mut venue, args.orders.into(), args.seed);
    venue.archive()?;
    let Venue { exchange, seq, day, writers, archiver, .. } = venue;
    drop((writers, archiver));
    let closing = Closing::of(&exchange, Seq(seq));
    std::fs::write(day.dir().join("closing"), closing.encode())?;
    day.seal()?;
    day.note_ended(closing.state_hash)?;
    day.retire_hot()?;
    println!("day {DAY} has {orders} orders. Its report: rialto serve --config {}", path.display());
    Ok(())
}

/// Each account has a session of its own. Neighbours are at different firms.
fn settings() -> Settings {
    let mut settings = Settings::default()
        .set("venue.name", "RIALTO")
        .set("venue.data", "data")
        .set("venue.self_match", "none")
        .set("auctions.random_ms", 0)
        .set("gateway.listen", "127.0.0.1:9001")
        .set("feed.interface", "127.0.0.1")
        .set("feed.a", "239.192.0.1:9101")
        .set("feed.b", "239.192.0.2:9102")
        .set("feed.repair", "127.0.0.1:9103")
        .set("capacity.orders_max", 200_000)
        .set("capacity.price_pages_max", 64);
    for n in 0..SYMBOLS {
        settings = settings.symbol(&format!("S{n:02}"));
    }
    for n in 0..FIRMS {
        settings = settings.firm(&format!("F{n:02}"));
    }
    for n in 0..ACCOUNTS {
        let firm = format!("F{:02}", n % FIRMS);
        let account = format!("A{n:03}");
        settings = settings
            .account(&account, &firm)
            .funds(&account, "100000000000.00", 1_000_000_000)
            .session(&firm, &account, &format!("U{n:03}"), format!("{:064x}", n + 1));
    }
    for n in OWNERS.step_by(2) {
        let name = format!("owner {n}");
        let accounts = vec![format!("A{n:03}"), format!("A{:03}", n + 1)];
        settings = settings.row("serve.owner", &name, &[("name", &name), ("accounts", &accounts)]);
    }
    settings
}

/// The exchange's core and its logs.
struct Venue {
    exchange: Exchange,
    time: Nanos,
    /// Of the last command.
    seq: u64,
    day: Day,
    writers: [Writer; 2],
    archiver: Archiver,
}

impl Venue {
    /// Applies a command, and the Continue commands that it needs. Panics if the logs cannot be written.
    fn apply(&mut self, command: &Command<'_>) -> Vec<Event> {
        let (mut events, mut bytes) = (Vec::new(), [0; 256]);
        self.seq += 1;
        self.exchange.apply_dyn(Seq(self.seq), self.time, command, &mut events);
        if let Command::Genesis(genesis) = command {
            self.append(0, kind::GENESIS, genesis);
        } else {
            let (kind, length) = command.encode(&mut bytes);
            self.append(0, kind, &bytes[..length]);
        }
        for event in &events {
            event.encode(&mut bytes[..event.size()]);
            self.append(1, event.body.kind(), &bytes[..event.size()]);
        }
        while !matches!(command, Command::Continue) && self.exchange.continue_wanted() {
            events.extend(self.apply(&Command::Continue));
        }
        events
    }

    fn append(&mut self, log: usize, kind: u16, payload: &[u8]) {
        for _ in 0..100 {
            let fill = |to: &mut [u8]| to.copy_from_slice(payload);
            if self.writers[log].append(kind, 0, self.time, 0, payload.len(), fill).is_ok() {
                return;
            }
            self.archive().expect("the day is written");
        }
        panic!("the log takes no more: is the disk full?");
    }

    /// Archives what was written, and prepares the next segments.
    fn archive(&mut self) -> Result<(), Box<dyn Error>> {
        for log in LogIndex::ALL {
            CommitPolicy::Memory.advance(self.day.control(), log);
        }
        self.archiver.drain()?;
        while self.archiver.duty_cycle(self.time) > 0 {}
        Ok(())
    }
}
