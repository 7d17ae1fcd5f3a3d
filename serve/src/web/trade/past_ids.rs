//! The client order ids that the last trading days have used, so that a request which is repeated after a night makes no second order.
//!
//! The event log has the inner id of every order that the services have sent, from any host. A thread reads the log of each day once,
//! as soon as the day is over, and keeps its ids in a file for later starts. An order then costs one binary search for each day.
//! The files of past days would not do: they may be off or hours late, and an order would have to open five of them.

use super::client_ids::inner_id;
use super::desk::NotSent;
use crate::common::values::Day;
use crate::common::whole_file::{self, Readers, Survives};
use crate::disk::database::private_directory;
use crate::live::follow::Live;
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::DayCode;
use rialto_exchange::roster::Roster;
use rialto_replay::replay::stored_genesis;
use rialto_replay::tracker::{Step, Steps};
use rialto_store::{DayView, LogIndex, day_names, files};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::watch;

/// A client order id stays used, and `GET` finds its order, on so many later trading days.
pub const CLIENT_ID_DAYS: usize = 5;
/// In `private` of `serve.data`. It has a file for each day: the ids in ascending order, then their CRC-32C.
const DIRECTORY: &str = "client-ids";
/// Pause between two looks at the day of the records.
const POLL: Duration = Duration::from_millis(100);
/// A log that fails so often, [`POLL`] apart, is damaged. It must not stop trading for five days.
const ATTEMPTS: usize = 10;

/// The ids of one day, ascending.
type Ids = Arc<[ClOrdId]>;

/// What is used when `today` begins.
struct Used {
    today: Day,
    days: BTreeMap<Day, Ids>,
}

/// See the module's head. Dropping it ends its thread.
#[derive(Default)]
pub struct PastIds {
    used: watch::Sender<Option<Used>>,
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl PastIds {
    /// Follows the day of `live`. `exchange`: the exchange's data directory. `own`: that of the services.
    pub fn start(live: Arc<Live>, exchange: PathBuf, own: PathBuf) -> std::io::Result<PastIds> {
        let (used, stop) = (watch::Sender::default(), Arc::<AtomicBool>::default());
        let loader = Loader { live, exchange, own, days: BTreeMap::new(), stop: stop.clone() };
        let sender = used.clone();
        let thread = std::thread::Builder::new().name("client ids".into());
        Ok(PastIds { used, stop, thread: Some(thread.spawn(move || loader.run(&sender))?) })
    }

    /// Waits until the days before `today` are read, but no longer than `timeout`.
    pub async fn wait_for(&self, today: Day, timeout: Duration) {
        let mut used = self.used.subscribe();
        let is_read = used.wait_for(|used| used.as_ref().is_some_and(|used| used.today >= today));
        // `check` refuses the request if they are not.
        let _ = tokio::time::timeout(timeout, is_read).await;
    }

    /// Err unless it is certain that none of the days before `today` has used `id`.
    pub fn check(&self, today: Day, id: ClOrdId) -> Result<(), NotSent> {
        let used = self.used.borrow();
        let used = used.as_ref().filter(|used| used.today == today).ok_or(NotSent::PastUnread)?;
        let found = used.days.iter().rfind(|(_, ids)| ids.binary_search(&id).is_ok());
        found.map_or(Ok(()), |(day, _)| Err(NotSent::UsedOn(*day)))
    }
}

impl Drop for PastIds {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Release);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // A panic was told when it happened.
            let _ = thread.join();
        }
    }
}

struct Loader {
    live: Arc<Live>,
    exchange: PathBuf,
    own: PathBuf,
    /// What is read already.
    days: BTreeMap<Day, Ids>,
    stop: Arc<AtomicBool>,
}

impl Loader {
    fn run(mut self, used: &watch::Sender<Option<Used>>) {
        let mut read_for = None;
        while !self.is_stopped() {
            let seen = self.live.read(|records| (records.today(), records.is_over()));
            if let Some((today, is_over)) = seen {
                if read_for != Some(today)
                    && let Some(days) = self.before(today)
                {
                    used.send_replace(Some(Used { today, days }));
                    read_for = Some(today);
                }
                // In the night, so that the first order of the morning need not wait.
                if is_over && !self.days.contains_key(&today) {
                    self.load(today);
                }
            }
            std::thread::park_timeout(POLL);
        }
    }

    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Acquire)
    }

    fn directory(&self) -> PathBuf {
        self.own.join("private").join(DIRECTORY)
    }

    /// The last days before `today`. Removes the files of older ones. `None` if the days cannot be listed now, or the thread is to end.
    fn before(&mut self, today: Day) -> Option<BTreeMap<Day, Ids>> {
        let [logs, kept] =
            [&self.exchange, &self.directory()].map(|dir| day_names(&*files(), dir).ok());
        let all = logs?.into_iter().chain(kept.unwrap_or_default());
        let all: BTreeSet<Day> = all.filter_map(|name| Day::of(&name)).collect();
        for old in all.range(..today).rev().skip(CLIENT_ID_DAYS) {
            // Most have none.
            let _ = std::fs::remove_file(self.directory().join(old.to_string()));
        }
        let last = all.range(..today).rev().take(CLIENT_ID_DAYS);
        self.days = last.map(|day| Some((*day, self.load(*day)?))).collect::<Option<_>>()?;
        Some(self.days.clone())
    }

    /// The ids of a day that is over: from memory, from their file, or from the log. `None` if the thread is to end.
    fn load(&mut self, day: Day) -> Option<Ids> {
        let stored = || decode(&std::fs::read(self.directory().join(day.to_string())).ok()?);
        let ids = self.days.get(&day).cloned().or_else(stored).or_else(|| self.make(day))?;
        self.days.insert(day, ids.clone());
        Some(ids)
    }

    /// Reads the log, and writes the file. Of a damaged log it gives what can be read, and writes nothing.
    fn make(&self, day: Day) -> Option<Ids> {
        let mut found = BTreeSet::new();
        for attempt in 1..=ATTEMPTS {
            match self.read_log(day, &mut found) {
                _ if self.is_stopped() => return None,
                Ok(()) => {
                    if let Err(error) = self.write(day, &found) {
                        tracing::warn!("the client order ids of {day} are not saved: {error:#}");
                    }
                    break;
                }
                Err(error) if attempt == ATTEMPTS => tracing::error!(
                    "the log of {day} cannot be read, so a request of that day that is repeated may make a second order: {error:#}"
                ),
                Err(_) => std::thread::park_timeout(POLL),
            }
        }
        Some(found.into_iter().collect())
    }

    fn read_log(&self, day: Day, found: &mut BTreeSet<ClOrdId>) -> anyhow::Result<()> {
        let view = DayView::open(&self.exchange.join(day.to_string()))?;
        let services = self.live.watch().services.clone();
        let mut scan = Scan::new(day, &stored_genesis(&view)?, services);
        let mut events = view.log(LogIndex::Event).reader()?;
        while !self.is_stopped()
            && let Some(record) = events.next()?
        {
            if let Some(event) = Event::decode(record.kind, record.payload) {
                scan.take((record.seq, record.time), &event, found);
            }
        }
        Ok(())
    }

    fn write(&self, day: Day, ids: &BTreeSet<ClOrdId>) -> anyhow::Result<()> {
        let directory = private_directory(&self.own)?.join(DIRECTORY);
        std::fs::create_dir_all(&directory)?;
        let path = directory.join(day.to_string());
        Ok(whole_file::write(&path, &encode(ids), Readers::Owner, Survives::Kill)?)
    }
}

/// Finds the ids in the events of a day.
struct Scan {
    roster: Roster,
    steps: Steps,
    /// Only the ids of these sessions count: any other program could send an id of another firm's account.
    services: Vec<User>,
}

impl Scan {
    fn new(day: Day, stored: &StoredGenesis, services: Vec<User>) -> Scan {
        let code = DayCode::new(&day.to_string(), stored.genesis().incarnation);
        let steps = Steps::new(code, stored.genesis().identities.clone());
        Scan { roster: Roster::of(stored.genesis()), steps, services }
    }

    fn take(&mut self, at: (Seq, Nanos), event: &Event, found: &mut BTreeSet<ClOrdId>) {
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(deed) = enacted.deed.open()
        {
            self.roster.apply(&deed);
        }
        let Some(key) = self.steps.note(event) else { return };
        let session = self.roster.sessions.get(usize::from(key.session.0));
        if session.is_some_and(|session| self.services.contains(&session.spec.user))
            && let Some(Step::Entered(order) | Step::Replaced(order)) = self.steps.step(at, event)
        {
            found.insert(order.cl_ord_id);
            // A carried order that was changed has the inner id of that change, and its client still calls it by the first one.
            if let (Some(_), EventBody::Accepted(accepted)) = (order.earlier, &event.body)
                && let Some(account) = self.roster.accounts.get(usize::from(accepted.account.0))
            {
                found.insert(inner_id(account.name, order.client_id.as_str()));
            }
        }
    }
}

fn encode(ids: &BTreeSet<ClOrdId>) -> Vec<u8> {
    let mut bytes: Vec<u8> = ids.iter().flat_map(|id| id.0).collect();
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

/// `None` if the file is damaged, as after a power cut.
fn decode(bytes: &[u8]) -> Option<Ids> {
    let (ids, checksum) = bytes.split_last_chunk()?;
    (crc32c::crc32c(ids) == u32::from_le_bytes(*checksum))
        .then(|| ids.as_chunks().0.iter().map(|id| Alpha(*id)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_used_for_five_days_also_without_their_logs() {
        let (exchange, own) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let mut loader = Loader {
            live: Arc::default(),
            exchange: exchange.path().into(),
            own: own.path().into(),
            days: BTreeMap::new(),
            stop: Arc::default(),
        };
        let day = |number: u64| Day::first_of(20_000 + number);
        let id = |number: u64| ClOrdId::new(&number.to_string()).unwrap();
        (1..=6).for_each(|number| loader.write(day(number), &[id(number)].into()).unwrap());
        let past = PastIds::default();
        assert_eq!(past.check(day(7), id(7)), Err(NotSent::PastUnread));

        past.used.send_replace(Some(Used { today: day(7), days: loader.before(day(7)).unwrap() }));
        for number in 2..=6 {
            assert_eq!(past.check(day(7), id(number)), Err(NotSent::UsedOn(day(number))));
        }
        assert_eq!([1, 7].map(|number| past.check(day(7), id(number))), [Ok(()); 2]);
        assert_eq!(past.check(day(8), id(7)), Err(NotSent::PastUnread), "day 7 may have used it");
        assert_eq!(std::fs::read_dir(loader.directory()).unwrap().count(), CLIENT_ID_DAYS);
    }

    #[test]
    fn a_cut_file_is_not_believed() {
        let ids = ["a", "b"].map(|id| ClOrdId::new(id).unwrap());
        let bytes = encode(&ids.into());
        assert_eq!(decode(&bytes).as_deref(), Some(&ids[..]));
        assert!((0..bytes.len()).all(|length| decode(&bytes[..length]).is_none()));
    }
}
