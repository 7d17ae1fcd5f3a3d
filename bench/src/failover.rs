//! `rialto-bench failover`: how long brokers and subscribers wait when the leader changes.
//!
//! Three voters from `rialto init` trade on loopback, while `faults` replaces their leader again and again. `clients` notes when the
//! kernel got each answer and each packet of the feed. Each fault is compared with an equal time without one.

mod arrivals;
mod clients;
mod faults;

use crate::launch::{Setting, Venue, program_or};
use crate::runner::aim::{Verdict, at_most};
use crate::runner::{Format, JsonArgs, Record, joined, median, table};
use arrivals::Arrivals;
use clap::Args;
use clients::{Heard, SESSIONS};
use faults::{Fault, Operator, Struck};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_load::launch::Network;
use serde_json::{Value, json};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

type Result<T> = std::result::Result<T, String>;

/// What a fault may cost at p50, ms. At level `disk` an election adds three syncs.
const AIMS_MS: [(Fault, f64); 2] = [(Fault::Kill, 5.0), (Fault::HandOver, 2.0)];

#[derive(Args)]
pub struct FailoverArgs {
    /// Messages a second; open loop
    #[arg(long, default_value_t = 10_000, value_name = "N", value_parser = clap::value_parser!(u64).range(1_000..=200_000))]
    rate: u64,
    /// How often the leader gets SIGKILL
    #[arg(long, default_value_t = 100, value_name = "N")]
    kills: usize,
    /// How often `rialto cluster promote` moves the lead
    #[arg(long, default_value_t = 100, value_name = "N")]
    hand_overs: usize,
    /// How often the leader gets SIGSTOP
    #[arg(long, default_value_t = 20, value_name = "N")]
    freezes: usize,
    /// The levels of durability, each with a cluster of its own
    #[arg(long, default_value = "memory,disk", value_delimiter = ',', value_name = "LEVELS", value_parser = ["memory", "disk"])]
    durability: Vec<String>,
    /// The `rialto` to measure [default: that of this release]
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// The `rialto` with which the cluster begins, and from which it is upgraded [default: the one to measure]
    #[arg(long, value_name = "FILE")]
    upgrade_from: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
}

pub fn run(args: &FailoverArgs) -> Result<()> {
    let program = program_or(args.program.as_deref(), "rialto")?;
    let first = args.upgrade_from.as_deref().map(|file| program_or(Some(file), "rialto"));
    let first = first.transpose()?.unwrap_or(program.clone());
    let mut results = serde_json::Map::new();
    for level in &args.durability {
        println!("level {level}: three voters, {} messages a second", args.rate);
        let setting = Setting {
            durability: Some(level.clone()),
            ..Setting::founded(first.clone(), 3, SESSIONS)
        };
        let result = Venue::during(&Network::Loopback.into(), &setting, |venue| {
            let sync_ns = (level == "disk").then(|| sync_ns(&venue.site.dir)).transpose()?;
            let (struck, heard) = trade(args, venue, &program)?;
            conclude(&struck, &heard, sync_ns)
        })?;
        results.insert(level.clone(), result);
    }
    args.json.write(results)
}

/// Makes all faults while the clients trade.
fn trade(args: &FailoverArgs, venue: &mut Venue, program: &Path) -> Result<(Vec<Struck>, Heard)> {
    let (clock, [has_begun, is_done]) = (SystemClock::new(), <[AtomicBool; 2]>::default());
    let addresses = clients::Addresses::of(&venue.site);
    // A process is told to end when the thread that started it does. So this thread starts them all.
    std::thread::scope(|scope| {
        let clients =
            scope.spawn(|| clients::run(&addresses, args.rate, clock, &has_begun, &is_done));
        let mut operator = Operator { venue, program, clock };
        let counts = [
            (Fault::Upgrade, 1),
            (Fault::Kill, args.kills),
            (Fault::HandOver, args.hand_overs),
            (Fault::Freeze, args.freezes),
        ];
        while !has_begun.load(Relaxed) && !clients.is_finished() {
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
        let struck = counts
            .into_iter()
            .flat_map(|(fault, count)| std::iter::repeat_n(fault, count))
            .take_while(|_| !clients.is_finished())
            .map(|fault| operator.strike(fault))
            .collect::<Result<Vec<_>>>();
        is_done.store(true, Relaxed);
        let heard = joined(clients);
        Ok((struck?, heard?))
    })
}

/// The median time to write and sync a page in `dir`, ns.
fn sync_ns(dir: &Path) -> Result<f64> {
    let (clock, path) = (SystemClock::new(), dir.join("sync"));
    let timed = |file: &File| {
        let begun = clock.now();
        file.write_all_at(&[1; 4_096], 0).and_then(|()| file.sync_data())?;
        Ok(clock.now().since(begun) as f64)
    };
    let times: std::io::Result<Vec<f64>> =
        File::create(&path).and_then(|file| (0..200).map(|_| timed(&file)).collect());
    times.map(median).map_err(|error| format!("{}: {error}", path.display()))
}

/// The longest gaps in the times of one kind of fault, and in equal times without one, ns.
struct Gaps {
    p50: f64,
    max: f64,
    calm_p50: f64,
}

impl Gaps {
    fn of(arrivals: &Arrivals, struck: &[&Struck]) -> Gaps {
        let gap = |time: &Range<Nanos>| arrivals.longest_gap_ns(time) as f64;
        let during = || struck.iter().map(|it| gap(&it.during));
        Gaps {
            p50: median(during()),
            max: during().fold(f64::NAN, f64::max),
            calm_p50: median(struck.iter().map(|it| gap(&it.calm))),
        }
    }

    fn add_to(&self, record: Record, name: &str) -> Record {
        let figures = [
            ("p50", "p50", self.p50),
            ("max", "max", self.max),
            ("calm_p50", "calm", self.calm_p50),
        ];
        figures.into_iter().fold(record, |record, (key, heading, ns)| {
            record.figure(
                &format!("{name}_{key}_ns"),
                &format!("{name} {heading}"),
                Format::Time,
                ns,
            )
        })
    }
}

/// Prints the result. Err: something was lost or doubled. A missed aim is only printed.
fn conclude(struck: &[Struck], heard: &Heard, sync_ns: Option<f64>) -> Result<Value> {
    let (mut records, mut verdicts) = (Vec::new(), Vec::<Verdict>::new());
    for same in struck.chunk_by(|one, next| one.fault == next.fault) {
        let (fault, same) = (same[0].fault, Vec::from_iter(same));
        let answers = Gaps::of(&heard.answers, &same);
        let repeated = median(same.iter().map(|it| heard.feed.repeated(&it.during) as f64));
        let changes = same.iter().filter_map(|it| heard.answers.change_ns(&it.during));
        let change_ns = median(changes.map(|ns| ns as f64));
        let record =
            Record::new(fault.name()).field("fault", fault.name()).count("times", same.len());
        let record = answers.add_to(record, "answers").figure(
            "change_p50_ns",
            "at the change",
            Format::Time,
            change_ns,
        );
        let record = Gaps::of(&heard.feed, &same).add_to(record, "feed");
        records.push(record.figure("feed_repeats_p50", "feed repeats", Format::Whole, repeated));
        if let Some((_, aim_ms)) = AIMS_MS.iter().find(|(aimed, _)| *aimed == fault) {
            let (what, cost_ns) =
                (format!("a {} costs", fault.name()), answers.p50 - answers.calm_p50);
            let limit_ms = aim_ms + 3.0 * sync_ns.unwrap_or(0.0) / 1e6;
            verdicts.push(at_most(&what, cost_ns / 1e6, limit_ms, " ms"));
        }
    }
    print!("{}", table("longest gap", &records));
    sync_ns.iter().for_each(|ns| println!("a sync takes {:.2} ms", ns / 1e6));
    verdicts.iter().for_each(|verdict| println!("{verdict}"));
    let (figures, tally) = (&heard.figures, heard.figures.tally);
    println!(
        "sent {}, answered {}, rejected {}, not applied {}, lost {}, doubled {}\n",
        tally.sent,
        tally.answered(),
        tally.rejects,
        tally.not_applied,
        figures.lost,
        figures.doubled
    );
    match figures.faults.is_empty() {
        true => Ok(
            json!({ "faults": Value::from(records), "sync_ns": sync_ns, "orders": figures.json() }),
        ),
        false => Err(figures.faults.join("; ")),
    }
}
