//! Opening a day: waits for its hour and for the host's addresses, and reads the configuration anew for each day.

use super::link::KeptLink;
use super::waiting::{
    LOOK, RETRY, Reader, not_as_it_is, not_now, open_night, publish_hours, time_left,
};
use super::watcher::WatcherProcess;
use super::{Options, Run, STATUS_INTERVAL, load, node, room};
use crate::StartError;
use crate::day::{Next, admission, last_day, next_day, rehearse, timekeeper};
use crate::say;
use crate::topology::{Joining, Venue, missing_address};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::config::Config;
use rialto_control::config::spoken as hours;
use rialto_host::aside::leave_order_path;
use rialto_store::{FileStorage, files};
use std::sync::atomic::{AtomicBool, Ordering};

/// Waits for the next trading day and starts it; `None` when told to stop. Each day after the first
/// has a clock of its own, anchored anew, and the configuration of its time. What is wrong with that
/// ends a process that was just started; one that has waited or served tells it, and tries again
/// until it is mended.
pub(super) fn open(
    options: &Options,
    config: &mut Config,
    first: bool,
    run: &mut Run,
    link: &mut KeptLink,
    stop: &AtomicBool,
) -> anyhow::Result<Option<Venue>> {
    // The last two lines: one fault of the file can give two, in turn.
    let mut told = [String::new(), String::new()];
    let mut tell = |text: String| {
        if !told.contains(&text) {
            tracing::error!("{text}");
            told = [std::mem::take(&mut told[1]), text];
        }
    };
    let (mut waiting, mut announced, mut looked) = (!first, String::new(), Nanos(0));
    let (mut keeper, mut night) = (None, None);
    let mut has_mark = false;
    // `is_unwatched`: the files may have changed while `reader` did not look.
    let (mut reader, mut is_unwatched) = (Reader::new(options), !first);
    while !stop.load(Ordering::Acquire) {
        let mut clock = SystemClock::new();
        let now = clock.now();
        // Hours and calendar may change while nobody trades, and the host's clock may be set back.
        if waiting && (now < looked || now.since(looked) >= LOOK.as_nanos() as u64) {
            looked = now;
            if std::mem::take(&mut is_unwatched) || reader.is_due(config) {
                reader.read(config, &mut tell);
            }
        }
        refuse_partial(config)?;
        let joins = Joining::applies(config, &FileStorage)?;
        // At each look, because the disk may go away at night.
        if !joins {
            admission::check(config, &FileStorage)?;
        }
        if !std::mem::replace(&mut has_mark, true) {
            last_day::create(config, &FileStorage);
        }
        // A node of a cluster has a timekeeper of its own.
        if !joins {
            let reading = keeper.get_or_insert_with(|| timekeeper(config, &files(), clock)).read();
            if reading.waits {
                std::thread::sleep(STATUS_INTERVAL);
                continue;
            }
            clock = SystemClock::near(reading.time);
        }
        let next = match next_day(config, &FileStorage, clock.now()) {
            // Only the leader reads the calendar.
            _ if joins => None,
            Ok(next) => Some(next),
            // Somebody may add rows to the calendar.
            Err(error @ StartError::CalendarOver { .. }) if waiting => {
                tell(not_now(&error.into()));
                std::thread::sleep(RETRY);
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        if let Some(Next::Wait { until, plan }) = next {
            let next = format!("day {}, which begins {}", plan.name(), hours::at(config, until));
            if next != announced {
                (waiting, looked) = (true, now);
                say!("waiting for {next}, in {}", time_left(until, &clock));
                announced = next;
                let said = load(options).map_err(anyhow::Error::from);
                if let Err(error) = said.and_then(|c| Ok(rehearse(&c, &files(), clock.now())?)) {
                    tell(not_as_it_is(&error));
                }
            }
            publish_hours(config, &mut tell);
            if looked == now {
                open_night(&mut night, config);
            }
            night.iter_mut().for_each(|night| night.serve(clock.now(), Some(until)));
            std::thread::sleep(STATUS_INTERVAL);
            continue;
        }
        night = None;
        if await_address(config, stop) {
            continue; // that took a while: the day may be another one
        }
        if waiting && !joins {
            match load(options) {
                Ok(read) => *config = read,
                Err(error) => {
                    tell(not_now(&error.into()));
                    std::thread::sleep(RETRY);
                    continue;
                }
            }
            // The file may name another data directory.
            admission::check(config, &FileStorage)?;
        }
        leave_order_path(config);
        is_unwatched = joins;
        let mut joined = match joins
            .then(|| node::join(options, config, stop, &mut tell))
            .transpose()
        {
            Ok(Some(None)) => continue,
            Ok(joined) => joined.flatten(),
            Err(error) if room::is_the_cause(&error, config) => {
                tell(room::start_waits(&error));
                std::thread::sleep(RETRY);
                continue;
            }
            Err(error) if waiting && matches!(error.downcast_ref(), Some(StartError::Store(_))) => {
                tell(not_now(&error));
                std::thread::sleep(RETRY);
                continue;
            }
            Err(error) => return Err(error),
        };
        if config.cluster.is_some() && !joins {
            tracing::warn!(
                "[cluster] applies from the next day on: this machine serves the open day alone"
            );
        }
        let clock =
            joined.as_ref().map_or(clock, |node| SystemClock::near(node.keeper.read().time));
        if let Some(node) = &mut joined {
            run.watcher = WatcherProcess::start(config, node);
        }
        let started = Venue::start_joined(config, clock, &mut run.sandbox, &mut link.links, joined);
        link.save();
        match started {
            Ok(venue) => {
                publish_hours(config, &mut tell);
                return Ok(Some(venue));
            }
            // The hours were changed: look again.
            Err(StartError::BetweenDays { .. } | StartError::NotJoined) => {}
            // What somebody can mend before members notice.
            Err(
                error @ (StartError::Carry { .. }
                | StartError::Store(_)
                | StartError::NoRoom { .. }
                | StartError::GroupTaken { .. }),
            ) if waiting => {
                tell(not_now(&error.into()));
                std::thread::sleep(RETRY);
            }
            Err(error) => {
                let error = error.into();
                if !room::is_the_cause(&error, config) {
                    return Err(error);
                }
                tell(room::start_waits(&error));
                std::thread::sleep(RETRY);
            }
        }
    }
    Ok(None)
}

/// Err after a restore that has failed. A start would begin a new venue with the balances of the configuration.
fn refuse_partial(config: &Config) -> anyhow::Result<()> {
    let stage = config.data.join(crate::day::RESTORE_STAGE);
    anyhow::ensure!(
        !stage.exists(),
        "a restore is not complete. Run `rialto restore` again, or remove {} to do without it",
        stage.display()
    );
    Ok(())
}

/// So long a start waits for an address: bonds, VLANs and DHCP may take that at boot. Then it fails, and a service
/// manager starts it again.
const ADDRESS_WAIT_NS: u64 = 60_000_000_000;

/// Waits while the host lacks an address of the venue; true = it came.
fn await_address(config: &Config, stop: &AtomicBool) -> bool {
    let Some((key, ip)) = missing_address(config) else { return false };
    say!(
        "waiting up to {} s for {key} {ip}: no interface of this host has this address (`ip -br \
         address` lists them)",
        ADDRESS_WAIT_NS / 1_000_000_000
    );
    let clock = SystemClock::new();
    let begun = clock.now();
    while clock.now().since(begun) < ADDRESS_WAIT_NS && !stop.load(Ordering::Acquire) {
        std::thread::sleep(STATUS_INTERVAL);
        if missing_address(config).is_none() {
            return true;
        }
    }
    false
}
