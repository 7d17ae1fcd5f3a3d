//! Replay: any past state of a day, from its command log alone.
//!
//! Consumes a day's directory, running or stopped; produces the exchange as it stood after a
//! command, and, when asked, the proof that the event log says what these commands make. Needs no
//! configuration: Genesis is the first record. Cold: allocates, reads whole logs.

use crate::applier::{Applier, Coming, NoExchange, Step, Unreadable, read_genesis};
use crate::guard::Voids;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::event::{Event, EventHead, EventSink};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_exchange::rules::Rules;
use rialto_store::{DayView, LogIndex, ReadError, Reader, Record, StoreError};

/// Where to stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// At the last committed command.
    End,
    /// After this command.
    Seq(Seq),
    /// After the last command not later than this.
    Time(Nanos),
}

/// Why a day cannot be replayed.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The directory is no day, or a file of it cannot be opened.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A record is damaged.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A file that says which commands are void, or which one killed the exchange, cannot be read.
    #[error("the files about void commands cannot be used: {0}")]
    Voids(#[source] std::io::Error),
    /// The command log has no Genesis that can be used.
    #[error(transparent)]
    NoExchange(#[from] NoExchange),
    /// A record is no command of its day.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The event log says something else than the commands make.
    #[error(
        "the logs differ at event {event} (command {command}): the event log has {found}, but the \
         replay gives {made}"
    )]
    Differs {
        /// Number of the event.
        event: u64,
        /// Command that caused it.
        command: u64,
        /// What stands in the log.
        found: String,
        /// What replay makes.
        made: String,
    },
}

/// A day replayed.
pub struct Replayed {
    /// The exchange after the last command applied.
    pub exchange: Exchange,
    /// Last command applied.
    pub seq: Seq,
    /// Its time.
    pub time: Nanos,
    /// Events made.
    pub events: u64,
    /// Events that the event log holds and that agreed byte for byte (0 without verification).
    pub verified: u64,
    /// Next number of the feed.
    pub feed_next: u64,
    /// The command that killed the exchange and is not void: replay stands before it, as a start does.
    pub halted_before: Option<Seq>,
}

/// The day's Genesis.
pub fn genesis(view: &DayView) -> Result<Genesis, ReplayError> {
    Ok(stored_genesis(view)?.genesis().clone())
}

/// The same with its bytes.
pub fn stored_genesis(view: &DayView) -> Result<StoredGenesis, ReplayError> {
    Ok(read_genesis(&mut view.log(LogIndex::Command).reader()?)?.0)
}

/// The day's void commands: whoever applies its commands applies these as void.
pub fn voids(view: &DayView) -> std::io::Result<Voids> {
    let options = view.log(LogIndex::Command).options();
    match &options.archive {
        Some(dir) => Voids::load(&*options.storage, dir, options.log_id),
        None => Ok(Voids::none()),
    }
}

/// Replays the day up to `until`, or to the command that killed the exchange; hands each event to
/// `on_event`. With `verify`, each event is compared with the record of the event log (all but the link to
/// the session's previous report, which is a position); events that the log does not hold yet are no
/// difference: recovery writes them.
pub fn replay(
    view: &DayView,
    until: Until,
    verify: bool,
    mut on_event: impl FnMut(Nanos, &Event),
    mut progress: impl FnMut(Seq),
) -> Result<Replayed, ReplayError> {
    replay_dyn(view, until, verify, &mut on_event, &mut progress)
}

/// The work of [`replay`]. It is not generic, so that all its callers share one copy of the matching code.
fn replay_dyn(
    view: &DayView,
    until: Until,
    verify: bool,
    on_event: &mut dyn FnMut(Nanos, &Event),
    progress: &mut dyn FnMut(Seq),
) -> Result<Replayed, ReplayError> {
    let log = view.log(LogIndex::Command);
    let mut commands = log.reader()?;
    let exchange = Exchange::of_day(&read_genesis(&mut commands)?.0).map_err(NoExchange::from)?;
    commands.seek(0);
    let rules = exchange.rules();
    let mut applier = Applier::beside(exchange, log).map_err(ReplayError::Voids)?;
    let mut halted_before = None;
    let (mut seq, mut time) = (Seq(0), Nanos(0));
    let log = if verify { Some(view.log(LogIndex::Event).reader()?) } else { None };
    let mut sink = Checker { log, rules, made: 0, verified: 0, feed: 0, fault: None, on_event };
    let mut commands = Coming::new(commands);
    while let Some(record) = commands.next(applier.exchange())? {
        match until {
            Until::Seq(last) if record.seq > last => break,
            Until::Time(last) if record.time > last => break,
            _ => {}
        }
        if applier.apply(&record, &mut sink)? == Step::Stands {
            halted_before = Some(record.seq);
            break;
        }
        (seq, time) = (record.seq, record.time);
        if let Some(fault) = sink.fault {
            return Err(fault);
        }
        if seq.0.is_multiple_of(1 << 20) {
            progress(seq);
        }
    }
    if until == Until::End {
        sink.finish(seq)?;
    }
    let (events, verified, feed_next) = (sink.made, sink.verified, sink.feed + 1);
    let exchange = applier.into_exchange();
    Ok(Replayed { exchange, seq, time, events, verified, feed_next, halted_before })
}

struct Checker<'a> {
    log: Option<Reader>,
    rules: Rules,
    made: u64,
    verified: u64,
    feed: u64,
    fault: Option<ReplayError>,
    on_event: &'a mut dyn FnMut(Nanos, &Event),
}

impl Checker<'_> {
    /// The log has no more events of the commands up to `last` than these made. Those of later ones may be
    /// there: the day goes on, or the exchange died at the next command.
    fn finish(&mut self, last: Seq) -> Result<(), ReplayError> {
        let Some(log) = self.log.as_mut() else { return Ok(()) };
        let Some(record) = log.next()? else { return Ok(()) };
        match EventHead::get(record.payload) {
            Some(head) if head.command <= last => Err(ReplayError::Differs {
                event: record.seq.0,
                command: head.command.0,
                found: found(&record),
                made: "no further event".into(),
            }),
            _ => Ok(()),
        }
    }
}

/// A record of the event log as text.
fn found(record: &Record<'_>) -> String {
    match Event::decode(record.kind, record.payload) {
        Some(event) => format!("{event:?} at {}", record.time.0),
        None => format!("a record of kind {}", record.kind),
    }
}

impl EventSink for Checker<'_> {
    #[inline(always)]
    fn emit(&mut self, time: Nanos, event: &Event) {
        self.made += 1;
        self.feed = self.feed.max(event.head.feed);
        (self.on_event)(time, event);
        if self.log.is_some() {
            self.compare(time, event);
        }
    }
}

impl Checker<'_> {
    /// Compares `event` with the log's next record, up to the first difference.
    #[inline(never)]
    fn compare(&mut self, time: Nanos, event: &Event) {
        let (Some(log), None) = (&mut self.log, &self.fault) else { return };
        match log.next() {
            Err(e) => self.fault = Some(e.into()),
            Ok(None) => self.log = None,
            Ok(Some(record)) => {
                // Positions are the log's own.
                let mut event = *event;
                event.head.previous = EventHead::get(record.payload).map_or(0, |h| h.previous);
                let same =
                    record.time == time && event.is_record(self.rules, record.kind, record.payload);
                if same {
                    self.verified += 1;
                } else {
                    self.fault = Some(ReplayError::Differs {
                        event: record.seq.0,
                        command: event.head.command.0,
                        found: found(&record),
                        made: format!("{event:?} at {}", time.0),
                    });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::command::{Command, kind};
    use rialto_exchange::fixture;
    use rialto_store::{CommitPolicy, Day, DaySpec};

    /// A day of Genesis alone, with one event more in its event log than that makes, of command `surplus`.
    #[track_caller]
    fn check(surplus: u64, agrees: bool) {
        let dir = tempfile::tempdir().unwrap();
        let day = Day::open(&DaySpec::small(dir.path()), Nanos(1)).unwrap();
        let [mut commands, mut events] = LogIndex::ALL.map(|log| {
            let log = day.log(log);
            log.writer(&log.recover().unwrap()).unwrap()
        });
        let genesis = fixture::genesis();
        let bytes = genesis.encode();
        let fill = |out: &mut [u8]| out.copy_from_slice(&bytes);
        commands.append(kind::GENESIS, 0, Nanos(5), 1, bytes.len(), fill).unwrap();
        let mut made: Vec<Event> = Vec::new();
        let mut exchange = Exchange::new(&genesis).unwrap();
        exchange.apply(Seq(1), Nanos(5), &Command::Genesis(&bytes), &mut made);
        let count = made.len() as u64;
        let mut one_more = made[0];
        one_more.head.command = Seq(surplus);
        made.push(one_more);
        for event in &made {
            let fill = |out: &mut [u8]| event.encode(out);
            events.append(event.body.kind(), 0, Nanos(5), 1, event.size(), fill).unwrap();
        }
        for log in LogIndex::ALL {
            CommitPolicy::Memory.advance(day.control(), log);
        }
        let view = DayView::open(day.dir()).unwrap();
        match replay(&view, Until::End, true, |_, _| {}, |_| {}) {
            Ok(done) => assert!(agrees && done.verified == count, "{} agree", done.verified),
            Err(ReplayError::Differs { event, command, .. }) => {
                assert_eq!((agrees, event, command), (false, count + 1, surplus));
            }
            Err(error) => panic!("{error}"),
        }
    }

    #[test]
    fn an_event_that_no_command_makes_is_a_difference() {
        check(1, false);
        check(2, true); // its command may be on its way
    }
}
