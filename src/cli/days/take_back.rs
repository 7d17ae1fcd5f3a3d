//! `rialto days take-back`: undoes a day that a wrong clock has begun.

use super::sync;
use anyhow::{Context, bail, ensure};
use rialto_control::config::Config;
use rialto_exchange::event::{Event, EventBody};
use rialto_node::cluster::home;
use rialto_node::day::taken_back;
use rialto_node::say;
use rialto_node::text::counted;
use rialto_node::topology::hot_place;
use rialto_store::{DayView, FileStorage, LogIndex, OpenMode, Storage, newest_days};
use std::process::ExitCode;

/// Err if a process of this venue has a day open, or is a node of its cluster.
pub fn refuse_running(config: &Config) -> anyhow::Result<()> {
    let is_locked = FileStorage
        .open(&config.data.join("lock"), OpenMode::Read)
        .is_ok_and(|file| matches!(file.try_lock(), Ok(false)));
    let port = config
        .cluster
        .as_ref()
        .and_then(|cluster| std::net::UdpSocket::bind(cluster.own().peer).err());
    let is_bound = port.is_some_and(|error| error.kind() == std::io::ErrorKind::AddrInUse);
    ensure!(!is_locked && !is_bound, "the venue of {} runs: stop it first", config.data.display());
    Ok(())
}

pub fn run(config: &Config, name: &str) -> anyhow::Result<ExitCode> {
    refuse_running(config)?;
    let day = newest_days(&FileStorage, &config.data)?.0.context("there is no day")?;
    ensure!(day.date == name, "only the newest day can be taken back, and that is {}", day.date);
    // Otherwise a match may be in the command log, or in memory, and in no archived event.
    ensure!(
        day.dir.join("sealed").exists(),
        "day {name} was not stopped in good order. Start the venue, and stop it"
    );
    let (mut events, mut orders) = (DayView::open(&day.dir)?.log(LogIndex::Event).reader()?, 0);
    while let Some(record) = events.next()? {
        match Event::decode(record.kind, record.payload).map(|event| event.body) {
            Some(EventBody::Executed(_)) => bail!("day {name} has a match, so it stands"),
            Some(EventBody::Enacted(_)) => bail!("day {name} has an act, so it stands"),
            Some(EventBody::Accepted(order)) => orders += u64::from(order.received.0 != 0),
            _ => {}
        }
    }
    let (hot, aside) = (hot_place(config), taken_back(&config.data, name));
    // The node may have fetched the day again from one that still had it.
    let again = (2..).map(|count| aside.with_extension(format!("taken-back-{count}")));
    let aside =
        [aside.clone()].into_iter().chain(again).find(|path| !path.exists()).unwrap_or_default();
    home::forget(&FileStorage, &config.data, &hot)?;
    home::remove_unserved(&FileStorage, &hot.join(format!("{}-{name}", config.name)))?;
    std::fs::rename(&day.dir, &aside)
        .with_context(|| format!("cannot rename {}", day.dir.display()))?;
    sync(&config.data)?;
    say!(
        "day {name} is taken back. That drops {} entered in it; its files are in {}",
        counted(orders, "order"),
        aside.display()
    );
    say!("the next day begins with the balances and the open orders of the day before it");
    if config.cluster.is_some() {
        say!("do the same on every node before you start any of them");
    }
    Ok(ExitCode::SUCCESS)
}
