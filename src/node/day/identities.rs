//! The file `identities` of a day: what clients know of the orders that it leaves open.
//!
//! Consumes the event log. A thread of low priority follows the open day, and writes the file at its end. The file only
//! saves time: without it, whoever begins the next day reads the whole log. Must not know configurations.

use rialto_base::agent::Agent;
use rialto_base::limits::Limit;
use rialto_base::types::Nanos;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::Identities;
use rialto_replay::applier::{NoExchange, read_genesis};
use rialto_replay::replay::{ReplayError, stored_genesis};
use rialto_replay::tracker::Carryover;
use rialto_store::{Day, DayView, FoundDay, Log, LogIndex, Reader, Storage, data_dir};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Name of the file.
pub const IDENTITIES_FILE: &str = data_dir::IDENTITIES;

/// The bytes of the file: the list as Genesis has it, and its CRC-32C.
pub fn identities_bytes(identities: &Identities) -> Vec<u8> {
    let mut bytes = Vec::new();
    identities.encode(&mut bytes);
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

/// What the closed `day` leaves. If its event log cannot be read, its orders go on without identities. Cost: reads the
/// file, or else that log.
pub(super) fn of_day(storage: &Arc<dyn Storage>, day: &FoundDay) -> Identities {
    // A day that was given up may have lost its end after the file was written.
    let bytes = day.ended.and_then(|_| storage.read(&day.dir.join(IDENTITIES_FILE)).ok());
    let noted = bytes.and_then(|bytes| {
        Identities::decode(&mut &bytes[..]).filter(|noted| identities_bytes(noted) == bytes)
    });
    let read = || {
        let mut follower = Follower::open(storage, &day.dir)?;
        while follower.read()? > 0 {}
        Ok::<_, ReplayError>(follower.carryover.identities())
    };
    noted.map_or_else(read, Ok).unwrap_or_else(|error| {
        tracing::error!(
            "day {}: {error}. Its open orders go on, but the services lack their first ids and executed shares",
            day.date
        );
        Identities::default()
    })
}

struct Follower {
    events: Reader,
    carryover: Carryover,
    is_over: bool,
}

impl Follower {
    fn open(storage: &Arc<dyn Storage>, dir: &Path) -> Result<Follower, ReplayError> {
        let view = DayView::open_in(storage.clone(), dir)?;
        Ok(Follower::new(dir, &stored_genesis(&view)?, view.log(LogIndex::Event).reader()?))
    }

    fn new(dir: &Path, genesis: &StoredGenesis, events: Reader) -> Follower {
        let name = dir.file_name().unwrap_or_default().to_string_lossy();
        Follower { events, carryover: Carryover::new(&name, genesis), is_over: false }
    }

    /// Takes up to [`Limit::IdentitiesBatch`] events, and returns how many.
    fn read(&mut self) -> Result<usize, ReplayError> {
        let batch = self.events.limits().bound(Limit::IdentitiesBatch);
        for done in 0..batch.get() {
            let Some(record) = self.events.next()? else { return Ok(done) };
            if let Some(event) = Event::decode(record.kind, record.payload) {
                self.carryover.take(&event);
                self.is_over |= matches!(event.body, EventBody::System(m) if m.code == b'C');
            }
        }
        batch.count();
        Ok(batch.get())
    }
}

/// The agent that writes the file. After a restart it begins at the day's first event; nobody waits for it.
pub struct Carrier {
    logs: [Log; 2],
    dir: PathBuf,
    /// Called in the first duty cycle, to lower the thread's priority.
    begin: Option<fn()>,
    /// `None` before that, and when its work is done.
    follower: Option<Follower>,
}

impl Carrier {
    /// For `day`, whose start is complete.
    pub fn new(day: &Day, begin: fn()) -> Carrier {
        let logs = LogIndex::ALL.map(|log| day.log(log).clone());
        Carrier { logs, dir: day.dir().into(), begin: Some(begin), follower: None }
    }

    fn step(&mut self) -> Result<usize, Box<dyn std::error::Error>> {
        let [commands, events] = &self.logs;
        if self.follower.is_none() && self.begin.is_some() {
            let genesis = match read_genesis(&mut commands.reader()?) {
                // It is not committed yet.
                Err(NoExchange::NotBegun) => return Ok(0),
                read => read?.0,
            };
            self.begin.take().into_iter().for_each(|begin| begin());
            self.follower = Some(Follower::new(&self.dir, &genesis, events.reader()?));
        }
        let done = self.follower.as_mut().map_or(Ok(0), Follower::read)?;
        if let Some(Follower { carryover, .. }) = self.follower.take_if(|of| of.is_over) {
            let bytes = identities_bytes(&carryover.identities());
            events.options().storage.write_durably(&self.dir.join(IDENTITIES_FILE), &bytes)?;
        }
        Ok(done)
    }
}

impl Agent for Carrier {
    fn name(&self) -> &'static str {
        "carrier"
    }

    fn duty_cycle(&mut self, _: Nanos) -> usize {
        self.step().unwrap_or_else(|error| {
            tracing::warn!("carrier: {error}. The next day's start will read this day's events");
            (self.begin, self.follower) = (None, None);
            0
        })
    }
}
