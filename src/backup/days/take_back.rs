//! Undoes a day that a wrong clock has begun.

use super::sync;
use anyhow::{Context, bail, ensure};
use rialto_base::types::text::counted;
use rialto_control::admin::night;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Record, Recorder};
use rialto_exchange::event::{Event, EventBody};
use rialto_node::cluster::home;
use rialto_node::day::taken_back;
use rialto_node::say;
use rialto_node::topology::hot_place;
use rialto_store::{DayView, FileStorage, LogIndex, OpenMode, Storage, data_dir, newest_days};
use std::path::{Path, PathBuf};

/// Where the files of the day `name` go when it is taken back: to the first of these that is free. A node may have fetched the day
/// again from one that still had it. The list has no end.
pub fn places_aside(data: &Path, name: &str) -> impl Iterator<Item = PathBuf> + use<> {
    let first = taken_back(data, name);
    let further = move |count| first.with_extension(format!("taken-back-{count}"));
    [taken_back(data, name)].into_iter().chain((2..).map(further))
}

/// Err if a process of this venue has a day open, or is a node of its cluster.
pub fn refuse_running(config: &Config) -> anyhow::Result<()> {
    let is_locked = FileStorage
        .open(&config.data.join(data_dir::LOCK), OpenMode::Read)
        .is_ok_and(|file| matches!(file.try_lock(), Ok(false)));
    let port = config
        .cluster
        .as_ref()
        .and_then(|cluster| std::net::UdpSocket::bind(cluster.own().peer).err());
    let is_bound = port.is_some_and(|error| error.kind() == std::io::ErrorKind::AddrInUse);
    ensure!(!is_locked && !is_bound, "the venue of {} runs: stop it first", config.data.display());
    Ok(())
}

/// Sets the newest day, `name`, aside. Err: the venue runs, or cash or shares have moved in that day. Cost: reads its events.
pub fn run(config: &Config, name: &str) -> anyhow::Result<()> {
    refuse_running(config)?;
    let day = newest_days(&FileStorage, &config.data)?.0.context("there is no day")?;
    ensure!(day.date == name, "only the newest day can be taken back, and that is {}", day.date);
    // Otherwise a match may be in the command log, or in memory, and in no archived event.
    ensure!(
        day.dir.join(data_dir::SEALED).exists(),
        "day {name} was not stopped in good order. Start the venue, and stop it"
    );
    let (mut events, mut orders) = (DayView::open(&day.dir)?.log(LogIndex::Event).reader()?, 0);
    let (mut recorder, mut acts) = (Recorder::default(), Vec::new());
    while let Some(record) = events.next()? {
        let Some(event) = Event::decode(record.kind, record.payload) else { continue };
        acts.extend(recorder.take(&event.body).filter(Record::is_done));
        match event.body {
            EventBody::Executed(_) => bail!("day {name} has a match, so it stands"),
            EventBody::Accepted(order) => orders += u64::from(order.received.0 != 0),
            _ => {}
        }
    }
    let moves = |act: &&Record| matches!(act.deed, Deed::Deposit { .. } | Deed::Withdraw { .. });
    if let Some(act) = acts.iter().find(moves) {
        bail!("day {name} has an act that moved cash or shares, so it stands: {}", act.deed);
    }
    acts.retain(|act| !matches!(act.deed, Deed::Show { .. }));
    acts.extend(night::blocks(&FileStorage, &day.dir)?);
    let hot = hot_place(config);
    let aside = places_aside(&config.data, name).find(|path| !path.exists()).unwrap_or_default();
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
    for act in acts {
        say!("warning: this act no longer holds. Repeat it if you need it: {}", act.deed);
    }
    if config.cluster.is_some() {
        say!("do the same on every node before you start any of them");
    }
    Ok(())
}
