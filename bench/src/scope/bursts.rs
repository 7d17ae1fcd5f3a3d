//! What the look-ahead gains on the real venue when it is fed as an engine is: from a command log, in bursts.
//!
//! Each pass writes the stream to a log in memory. Then it moves the commit mark by one burst, and applies what waits. Passes
//! with the engine's reader, which looks ahead, take turns with passes that read the log plainly.

use std::path::Path;
use std::sync::Arc;

use rialto_base::agent::Agent;
use rialto_base::types::*;
use rialto_exchange::command::Command;
use rialto_replay::applier::Coming;
use rialto_store::{
    AppendError, ArchiverOptions, Day, DaySpec, LogIndex, Mark, MemoryStorage, Record,
};

use super::core::Core;
use super::venue::{Venue, stamp};
use crate::host::Usage;
use crate::measure::Engine;
use crate::runner::Format::{Decimals, Ratio};
use crate::runner::{self, Rounds, rounded};
use crate::stream::reference::Plan;

/// Commands that an engine finds waiting at once.
const BURST: usize = 16;
const LOG: LogIndex = LogIndex::Command;

/// The log of a stream. Its numbers begin at 1; the exchange's continue behind its first commands.
struct Written {
    day: Day,
    /// Behind the prefill, and then behind each burst.
    marks: Vec<Mark>,
}

/// Processor time for each command; medians over the rounds. `plan` has the outcome on the real venue.
/// Err: a pass gives another one.
pub fn measure(plan: &Plan, rounds: usize) -> Result<runner::Record, String> {
    let commands = Venue::<true>::translate(plan);
    let [plain, ahead] = Rounds::new(rounds).run_each([false, true], |&mut looks_ahead, _| {
        // A commit mark never goes back, so no log serves twice.
        let written =
            write(plan, &commands).map_err(|error| format!("the log of the bursts: {error}"))?;
        pass(plan, &written, looks_ahead)
    })?;
    let ns = |ns: &f64| *ns;
    Ok(runner::Record::new(format!("ns/op from a log, in bursts of {BURST}"))
        .figure("ns_per_op", "with look-ahead", Decimals(1), rounded(ahead.median(ns), 1))
        .figure("ns_per_op_without", "without", Decimals(1), rounded(plain.median(ns), 1))
        .figure("to_without", "with / without", Ratio, rounded(ahead.ratio_to(&plain, ns), 2)))
}

fn write(plan: &Plan, commands: &[Command<'_>]) -> Result<Written, Box<dyn std::error::Error>> {
    let spec = DaySpec {
        storage: Arc::new(MemoryStorage::new(1, Path::new("/memory"))),
        hot: "/memory/hot".into(),
        archive: false,
        segment_bytes: 16 << 20,
        hot_segments_max: 4_096,
        ..DaySpec::small(Path::new("/disk"))
    };
    let day = Day::open(&spec, Nanos(1))?;
    let mut writer = day.log(LOG).writer(&day.log(LOG).recover()?)?;
    let mut preparer = day.archiver(ArchiverOptions::AT_ONCE)?;
    let (mut seq, mut marks) = (Venue::<true>::fresh(plan).0.seq, Vec::new());
    let (prefill, timed) = commands.split_at(plan.stream.prefill);
    for burst in [prefill].into_iter().chain(timed.chunks(BURST)) {
        for command in burst {
            stamp(&mut seq, command, |_, time, command| {
                let (kind, len) = command.size();
                while let Err(error) =
                    writer.append(kind, 0, time, 1, len, |out| command.write(out))
                {
                    assert!(error == AppendError::Full && preparer.duty_cycle(time) > 0, "{error}");
                }
            });
        }
        marks.push(writer.mark());
    }
    Ok(Written { day, marks })
}

/// Nanoseconds for each timed command.
fn pass(plan: &Plan, Written { day, marks }: &Written, looks_ahead: bool) -> Result<f64, String> {
    let Venue(mut core) = Venue::<true>::fresh(plan);
    let reader = || day.log(LOG).reader().map(|reader| reader.trusted()).map_err(|e| e.to_string());
    let (mut coming, mut plain) = (Coming::new(reader()?), reader()?);
    let mut burst = |core: &mut Core, mark: Mark| {
        day.control().set_committed(LOG, mark);
        if looks_ahead {
            // As the engine's duty cycle begins.
            let mut waits = !coming.is_caught_up();
            while waits {
                waits = coming
                    .next(&core.exchange)
                    .ok()
                    .flatten()
                    .map(|record| apply(core, &record))
                    .is_some();
            }
        } else {
            while let Ok(Some(record)) = plain.next() {
                apply(core, &record);
            }
        }
    };
    burst(&mut core, marks[0]);
    core.start_timed();
    let before = Usage::now();
    marks[1..].iter().for_each(|mark| burst(&mut core, *mark));
    let used_ns = Usage::now().cpu_ns - before.cpu_ns;
    if core.outcome(plan) != plan.expected {
        return Err("in bursts the stream has another outcome".into());
    }
    Ok(used_ns as f64 / (plan.stream.steps.len() - plan.stream.prefill) as f64)
}

#[inline(always)]
fn apply(Core { exchange, tape, seq, .. }: &mut Core, record: &Record<'_>) {
    let command = Command::decode(record.kind, record.payload).expect("it was written as one");
    *seq += 1;
    exchange.apply(Seq(*seq), record.time, &command, tape);
}
