//! The file `closing` of a day: what it leaves to the next one (`exchange::closing` has its lines).
//!
//! Written when a day ends, before it is noted as ended, and when a day is given up. A day of a release
//! that wrote none gets it once, by doing its commands again under its own rules. Must not know
//! configurations.

use crate::StartError;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::closing::{Close, Closing};
use rialto_exchange::event::{Event, EventSink};
use rialto_replay::applier::{Applier, NoExchange, Step, read_genesis};
use rialto_replay::replay::ReplayError;
use rialto_replay::snapshot::{self, Loaded};
use rialto_store::{DayView, FoundDay, Log, LogIndex, Reader, Storage, StoreError, data_dir};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

/// Writes the file. On return it is on the disk.
pub(crate) fn write(
    storage: &dyn Storage,
    dir: &Path,
    closing: &Closing,
) -> Result<(), StoreError> {
    let path = dir.join(data_dir::CLOSING);
    storage
        .write_durably(&path, &closing.encode())
        .map_err(|error| StoreError::io("write", &path, error))
}

/// True when the day in `dir` has the file: it is over, or was given up.
pub(crate) fn is_written(storage: &dyn Storage, dir: &Path) -> bool {
    storage.exists(&dir.join(data_dir::CLOSING))
}

/// What the file says; `None` without one, or when it is damaged: the log says the same.
pub(crate) fn read(storage: &dyn Storage, dir: &Path) -> Result<Option<Closing>, StoreError> {
    let path = dir.join(data_dir::CLOSING);
    let bytes = match storage.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(StoreError::io("read", &path, error)),
    };
    match Closing::decode(&bytes) {
        Ok(closing) => Ok(Some(closing)),
        Err(error) => {
            tracing::warn!("{}: {error}. The day's commands are replayed instead", path.display());
            Ok(None)
        }
    }
}

/// What `day` left. `keep`: a file that is made is written, which only the process may do that has the
/// data directory's lock. Cost: reads the file, or does the day's commands again behind its last snapshot.
pub(crate) fn of_day(
    storage: &Arc<dyn Storage>,
    day: &FoundDay,
    keep: bool,
) -> Result<Closing, StartError> {
    if let Some(closing) = read(&**storage, &day.dir)? {
        return Ok(closing);
    }
    let (applier, last) = applied(storage, day)?;
    let closing = Closing::of(applier.exchange(), last);
    if keep && closing.close == Close::Over {
        write(&**storage, &day.dir, &closing)?;
    }
    Ok(closing)
}

/// The state in which `day` closed, and its last command. Cost: does its commands again behind its last snapshot.
pub(super) fn applied(
    storage: &Arc<dyn Storage>,
    day: &FoundDay,
) -> Result<(Applier, Seq), StartError> {
    let applied = (|| {
        let view = DayView::open_in(storage.clone(), &day.dir)?;
        let logs = LogIndex::ALL.map(|log| view.log(log));
        let genesis = read_genesis(&mut logs[0].reader()?)?.0;
        // Snapshots of core version 1 have no last prices.
        let loaded = snapshot::load(logs, &genesis).0.filter(|l| l.exchange.prices_known());
        replayed(logs[0], logs[0].reader()?, loaded)
    })();
    applied.map_err(|cause| StartError::EndedDay { day: day.dir.clone(), cause })
}

/// The state after the command that ends the day, or else after the last one that `reader` gives. It reads
/// `commands` from its beginning; what `loaded` covers is not done again.
pub(crate) fn replayed(
    commands: &Log,
    mut reader: Reader,
    loaded: Option<Loaded>,
) -> Result<(Applier, Seq), ReplayError> {
    let (exchange, mut last) = match loaded {
        Some(loaded) => {
            let reach = *loaded.commands();
            reader.seek_record(reach.end, Seq(reach.seq.0 + 1));
            (loaded.exchange, reach.seq)
        }
        None => {
            let genesis = read_genesis(&mut reader)?.0;
            reader.seek(0);
            (Exchange::of_day(&genesis).map_err(NoExchange::from)?, Seq(0))
        }
    };
    let mut applier = Applier::beside(exchange, commands).map_err(ReplayError::Voids)?;
    // With this type of sink, the matching code is that of `Exchange::apply_dyn`.
    let mut sink: &mut dyn EventSink = &mut Nobody;
    while let Some(record) = reader.next()? {
        if applier.exchange().day_over() || applier.apply(&record, &mut sink)? == Step::Stands {
            break;
        }
        last = record.seq;
    }
    Ok((applier, last))
}

/// Takes events that nobody wants.
struct Nobody;

impl EventSink for Nobody {
    #[inline]
    fn emit(&mut self, _time: Nanos, _event: &Event) {}
}
