//! How much market data each firm had of each level on a day: `market-data-DAY.csv`, written every minute.

use super::{Counts, Entitlements};
use crate::disk::usage::DaySums;
use crate::live::follow::Live;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

const HEAD: &str = "day,firm,level,delayed,answers";
/// How often it looks whether the program ends.
const PAUSE: Duration = Duration::from_millis(50);
/// Pauses between two files: a minute.
const PAUSES: u32 = 1_200;

/// The sums of one day.
type Usage = DaySums<1>;

fn open(directory: &Path, name: &str, day: &str) -> Usage {
    Usage::open(directory, name, HEAD, day)
}

fn add(usage: &mut Usage, counts: Counts) {
    for ((firm, level, delayed), answers) in counts {
        usage.add(format!("{firm},{},{delayed}", level.text()), [answers]);
    }
}

/// Starts the thread that writes the files `NAME-DAY.csv` into `data`, the services' own directory. `live` tells the day. It ends soon
/// after `stop` is set, with a last file.
pub fn start(
    name: &'static str,
    entitlements: Arc<Entitlements>,
    live: Arc<Live>,
    data: PathBuf,
    stop: Arc<AtomicBool>,
) -> io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name("usage".into()).spawn(move || {
        let mut usage = None;
        loop {
            for _ in 0..PAUSES {
                if !stop.load(Ordering::Acquire) {
                    std::thread::sleep(PAUSE);
                }
            }
            let ends = stop.load(Ordering::Acquire);
            if let Err(error) = save(&entitlements, &live, (&data, name), &mut usage) {
                let place = data.display();
                tracing::warn!("the use of market data cannot be written to {place}: {error}");
            }
            if ends {
                return;
            }
        }
    })
}

/// Until the first day, counts wait.
fn save(
    entitlements: &Entitlements,
    live: &Live,
    files: (&Path, &str),
    usage: &mut Option<Usage>,
) -> io::Result<()> {
    let Some(day) = live.read(|records| records.day().to_string()) else { return Ok(()) };
    let usage = sums_of(&day, files, usage)?;
    add(usage, entitlements.take_counts());
    usage.save()
}

/// The sums of `day`. Those of the day before may wait for a full disk: they are written first.
fn sums_of<'a>(
    day: &str,
    (data, name): (&Path, &str),
    usage: &'a mut Option<Usage>,
) -> io::Result<&'a mut Usage> {
    if let Some(before) = usage
        && before.day() != day
    {
        before.save()?;
        *usage = None;
    }
    Ok(usage.get_or_insert_with(|| open(data, name, day)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::DataLevel;

    #[test]
    fn sums_go_on_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        for _ in 0..2 {
            let mut usage = open(dir.path(), "market-data", "2026-03-06");
            let firm = (Arc::<str>::from("ALFA"), DataLevel::Ten, false);
            let nobody = (Arc::<str>::from(""), DataLevel::Best, true);
            add(&mut usage, Counts::from([(firm, 3), (nobody, 1)]));
            usage.save().unwrap();
        }
        let text = std::fs::read_to_string(dir.path().join("market-data-2026-03-06.csv")).unwrap();
        let rows = "2026-03-06,,L1,true,2\n2026-03-06,ALFA,L2-10,false,6\n";
        assert_eq!(text, format!("{HEAD}\n{rows}"));
    }

    #[test]
    fn a_new_day_waits_until_the_last_one_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("market-data-2026-03-06.csv");
        // Nobody can write it, whoever runs the test.
        std::fs::create_dir(&path).unwrap();
        let mut usage = None;
        let today = sums_of("2026-03-06", (dir.path(), "market-data"), &mut usage).unwrap();
        add(today, Counts::from([((Arc::<str>::from("ALFA"), DataLevel::Ten, false), 3)]));
        assert!(sums_of("2026-03-07", (dir.path(), "market-data"), &mut usage).is_err());
        std::fs::remove_dir(&path).unwrap();
        let next = sums_of("2026-03-07", (dir.path(), "market-data"), &mut usage).unwrap();
        assert_eq!((next.day(), next.is_empty()), ("2026-03-07", true));
        let text = std::fs::read_to_string(&path).unwrap();
        assert_eq!(text, format!("{HEAD}\n2026-03-06,ALFA,L2-10,false,3\n"));
    }
}
