//! `rialto log`: the records of a day in readable form, secrets left out; with `--follow` those of the days
//! behind it too.

pub(super) mod lines;
mod trades;

use anyhow::Context;
use clap::{Args, ValueEnum};
use lines::{print_command, print_event};
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::command::kind;
use rialto_exchange::event::Event;
use rialto_exchange::genesis::Genesis;
use rialto_replay::replay::{genesis, stored_genesis};
use rialto_store::{DayView, Followed, Follower, LogIndex, Record, UpTo, files};
use std::collections::VecDeque;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use trades::Trades;

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Which {
    /// What the exchange received
    Command,
    /// What the exchange did with it
    Event,
    /// Each command followed by its events
    Both,
}

/// Prints the records of a day's logs, without login tokens and nonces
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto log data/2026-01-31 --from 1000 --count 20
  rialto log data/2026-01-31 --log event --follow
  rialto log data/2026-01-31 --follow --no-ticks
  rialto log data/2026-01-31 --trades
  rialto log data/2026-01-31 --trades --csv > trades.csv
  rialto log data/2026-01-31 | grep Executed")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// Which log to print
    #[arg(long, value_enum, default_value = "both")]
    log: Which,
    /// First command to print (with --log event or --trades: first event)
    #[arg(long, default_value_t = 1, value_name = "SEQ")]
    from: u64,
    /// Stop after this number of commands (with --log event: events; with --trades: trades)
    #[arg(long, value_name = "N")]
    count: Option<u64>,
    /// Leave out Tick commands (ten per second)
    #[arg(long)]
    no_ticks: bool,
    /// Wait for new records, and continue with the next day when this one is over
    #[arg(long)]
    follow: bool,
    /// Print one line for each match: time, symbol, shares, price, buyer, seller and fees. A bust
    /// is a line with shares and fees below 0
    #[arg(long, conflicts_with_all = ["log", "no_ticks"])]
    trades: bool,
    /// Print the trades as CSV with a header line; times are UTC
    #[arg(long, requires = "trades", conflicts_with_all = ["log", "no_ticks"])]
    csv: bool,
}

/// How long to wait for more.
const PAUSE: Duration = Duration::from_millis(50);

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let what = || {
        format!("{} cannot be read as a day's directory, such as data/2026-01-31", a.dir.display())
    };
    let view = DayView::open(&a.dir).with_context(what)?;
    if !a.follow {
        genesis(&view)?;
    }
    let dir = a.dir.canonicalize().with_context(what)?;
    let follower = |log| match a.follow {
        true => Follower::since_day(files(), &dir, log, UpTo::Committed),
        false => Follower::of_day(files(), &dir, log, UpTo::Committed),
    };
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let mut printer =
        Printer { a: &a, out: &mut out, day: None, printed: 0, trades: None, from: a.from };
    let printed = match a.trades || a.log == Which::Event {
        true => printer.events(follower(LogIndex::Event)),
        false => {
            let events = (a.log == Which::Both).then(|| Events::new(follower(LogIndex::Event)));
            printer.commands(follower(LogIndex::Command), events)
        }
    };
    match printed.and_then(|()| Ok(out.flush()?)) {
        // `rialto log | head` closes the pipe: that is a way to end, not an error.
        Err(e) if is_broken_pipe(&e) => Ok(ExitCode::SUCCESS),
        other => other.map(|()| ExitCode::SUCCESS),
    }
}

fn is_broken_pipe(e: &anyhow::Error) -> bool {
    e.downcast_ref::<std::io::Error>().is_some_and(|e| e.kind() == std::io::ErrorKind::BrokenPipe)
}

struct Printer<'a, W: Write> {
    a: &'a Arguments,
    out: &'a mut W,
    day: Option<Genesis>,
    printed: u64,
    trades: Option<Trades>,
    /// First record of the day that is printed: all of the days behind the first.
    from: u64,
}

impl<W: Write> Printer<'_, W> {
    fn is_enough(&self) -> bool {
        self.a.count.is_some_and(|n| self.printed >= n)
    }

    /// False = there will be no more.
    fn wait(&mut self) -> anyhow::Result<bool> {
        if self.a.follow {
            self.out.flush()?;
            std::thread::sleep(PAUSE);
        }
        Ok(self.a.follow)
    }

    /// A day begins: its names are those of its Genesis.
    fn begin(&mut self, name: &str, view: Option<&DayView>) -> anyhow::Result<()> {
        let genesis = stored_genesis(view.context("the new day cannot be read")?)?;
        if self.day.is_some() {
            self.from = 1;
            if !self.a.csv {
                writeln!(self.out, "day {name} begins")?;
            }
        }
        if self.a.trades {
            self.trades = Some(match self.trades.take() {
                Some(trades) => trades.next_day(&genesis),
                None => Trades::new(&genesis, self.a.csv, self.out)?,
            });
        }
        self.day = Some(genesis.genesis().clone());
        Ok(())
    }

    /// The event log alone, or the trades in it.
    fn events(&mut self, mut follower: Follower) -> anyhow::Result<()> {
        while !self.is_enough() {
            match follower.next()? {
                None => {
                    if !self.wait()? {
                        break;
                    }
                }
                Some(Followed::Record(record)) if record.seq.0 < self.from => {
                    self.trades.iter_mut().for_each(|trades| trades.pass(&record));
                }
                Some(Followed::Record(record)) => {
                    if let Some(trades) = &mut self.trades {
                        self.printed += u64::from(trades.take(&record, self.out)?);
                        continue;
                    }
                    self.printed += 1;
                    match Event::decode(record.kind, record.payload) {
                        Some(event) => self.event((record.seq, record.time, &event))?,
                        None => {
                            writeln!(
                                self.out,
                                "            unreadable event of kind {}",
                                record.kind
                            )?;
                        }
                    }
                }
                Some(Followed::Begins { day, .. }) => {
                    let day = day.to_string();
                    self.begin(&day, follower.day())?;
                    // Trades need the earlier events too, because an act may add a name.
                    if !self.a.trades {
                        follower.skip(|record| record.seq.0 < self.from)?;
                    }
                }
                Some(other) => tell(other),
            }
        }
        Ok(())
    }

    /// The command log; with `events` each command is followed by what it made.
    fn commands(
        &mut self,
        mut follower: Follower,
        mut events: Option<Events>,
    ) -> anyhow::Result<()> {
        while !self.is_enough() {
            match follower.next()? {
                None => {
                    if let Some(events) = &mut events {
                        events.print(self, false)?;
                    }
                    if !self.wait()? {
                        break;
                    }
                }
                Some(Followed::Record(record)) => {
                    let tick = record.kind == kind::TICK;
                    if record.seq.0 >= self.from && !(tick && self.a.no_ticks) {
                        self.command(&record)?;
                        if let Some(events) = &mut events {
                            events.of.push_back(record.seq.0);
                            events.print(self, false)?;
                        }
                    }
                }
                Some(Followed::Begins { day, .. }) => {
                    let day = day.to_string();
                    self.begin(&day, follower.day())?;
                    follower.skip(|record| record.seq.0 < self.from)?;
                    events.iter_mut().for_each(|events| events.has_ended = false);
                }
                Some(Followed::Ends { .. }) => {
                    // The last ones may be told a moment later.
                    while let Some(events) = &mut events
                        && !events.print(self, true)?
                        && self.wait()?
                    {}
                }
                Some(other) => tell(other),
            }
        }
        Ok(())
    }

    fn command(&mut self, record: &Record<'_>) -> anyhow::Result<()> {
        let day = self.day.as_ref().context("a record came before its day began")?;
        print_command(self.out, day, record)?;
        self.printed += 1;
        Ok(())
    }

    fn event(&mut self, event: (Seq, Nanos, &Event)) -> anyhow::Result<()> {
        let midnight = self.day.as_ref().map_or(Nanos(0), |day| day.midnight);
        Ok(print_event(self.out, midnight, event)?)
    }
}

/// What was printed and is lost, and a day that is gone, are told apart from the records.
fn tell(what: Followed<'_>) {
    match what {
        Followed::Lost { from } => eprintln!(
            "record {} and all later ones were lost with the machine's memory: the day ends \
             before them",
            from.0
        ),
        Followed::Gone { day } => {
            eprintln!("the rest of {day} cannot be read: its directory was removed")
        }
        _ => {}
    }
}

/// The event log beside the command log.
struct Events {
    follower: Follower,
    /// Read, and of a later command.
    next: Option<(Seq, Nanos, Event)>,
    /// Commands that were printed and whose events may come.
    of: VecDeque<u64>,
    /// The day of the commands has no more events. Its last commands may have made none, and the next events are the next day's.
    has_ended: bool,
}

impl Events {
    fn new(follower: Follower) -> Events {
        Events { follower, next: None, of: VecDeque::new(), has_ended: false }
    }

    /// Prints the events of the commands printed, as far as they are there. `over`: nothing will come behind
    /// these commands, and the day's end is looked for; true when it was found.
    fn print<W: Write>(
        &mut self,
        printer: &mut Printer<'_, W>,
        over: bool,
    ) -> anyhow::Result<bool> {
        while over || !self.of.is_empty() {
            if self.has_ended {
                self.of.clear();
                return Ok(true);
            }
            let last = self.of.back().filter(|_| !over).copied().unwrap_or(u64::MAX);
            let (seq, time, event) = match self.next.take() {
                Some(next) => next,
                None => match self.follower.next()? {
                    None => return Ok(false),
                    Some(Followed::Record(record)) => {
                        let event = Event::decode(record.kind, record.payload);
                        let Some(event) = event else { continue };
                        (record.seq, record.time, event)
                    }
                    Some(Followed::Begins { .. }) => {
                        let first = self.of.front().copied().unwrap_or(u64::MAX);
                        self.follower.skip(|record| {
                            let event = Event::decode(record.kind, record.payload);
                            event.is_some_and(|event| event.head.command.0 < first)
                        })?;
                        continue;
                    }
                    Some(Followed::Ends { .. }) => {
                        self.has_ended = true;
                        continue;
                    }
                    Some(_) => continue,
                },
            };
            let command = event.head.command.0;
            if command > last {
                self.next = Some((seq, time, event));
                return Ok(false);
            }
            while self.of.front().is_some_and(|&of| of < command) {
                self.of.pop_front();
            }
            if self.of.front() == Some(&command) {
                printer.event((seq, time, &event))?;
            }
        }
        Ok(false)
    }
}
