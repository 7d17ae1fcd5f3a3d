//! Engine: applies committed commands, in order, and nothing else.
//!
//! Consumes the command log up to its commit mark; produces events through the outbound sequencer
//! and a shared status. At start it does the whole log again from Genesis, or from a snapshot on. A
//! command that kills it is noted by the guard before the panic goes on; a start may stand halted before
//! it, or apply it as void. The only agent that may name the exchange; it must not know sockets, sessions
//! or files.

use crate::board::EngineStatus;
use crate::sequencer::outbound::{Outbound, OutboundError};
use rialto_base::agent::{Agent, HOUSEKEEPING_INTERVAL_NS};
use rialto_base::counters::counters;
use rialto_base::limits::{Bound, Limit};
use rialto_base::types::*;
use rialto_exchange::closing::Closing;
use rialto_exchange::command::kind;
use rialto_exchange::{Census, Exchange};
use rialto_replay::applier::{Applier, Coming, NoExchange, Step, Unreadable, read_genesis};
use rialto_replay::guard::{Guard, command_checksum};
use rialto_store::{ReadError, Reader, Record};
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

counters! {
    /// What the engine did.
    pub struct EngineCounters("engine") {
        commands: "commands applied since start",
        waits: "cycles in which the event log had no room",
        apply_batch_max: "most commands applied in one cycle",
    }
}

/// Most commands applied in one duty cycle.
pub const BATCH: usize = Limit::EngineBatch.product();

/// Time between two state hashes, for each session: every housekeeping up to 400 sessions, 0.2 s with 3,844. The hash
/// takes up to 10 ns for each, so it holds up at most one order in 2,500. The status' count of open orders is as old.
const HASH_SESSION_NS: u64 = 50_000;

/// Time between two counts of the shared tables. One takes some tens of ns for each firm and each symbol.
const CENSUS_NS: u64 = 1_000_000_000;

/// Why the engine cannot start.
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    /// The command log does not begin with a Genesis that can be used: topology appends it first.
    #[error(transparent)]
    NoExchange(#[from] NoExchange),
    /// A record is no command of its day.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The command log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The event log is not what the commands give.
    #[error(transparent)]
    Outbound(#[from] OutboundError),
    /// The note of an earlier death cannot be taken away, and would be taken for a new one.
    #[error("the crash file cannot be removed: {0}")]
    Guard(#[source] std::io::Error),
    /// The event log has no room and recovery cannot go on.
    #[error(
        "the event log has no room for the events of command {seq}; hot_segments_max is too small"
    )]
    NoRoom {
        /// Command whose events did not fit.
        seq: u64,
    },
}

/// The engine. See the module's head.
pub struct Engine {
    applier: Applier,
    commands: Coming,
    batch: Bound,
    outbound: Outbound,
    status: Arc<EngineStatus>,
    counters: Arc<EngineCounters>,
    guard: Guard,
    /// Command that is inside `apply`, 0 = none.
    applying: u64,
    /// Housekeeping shows no new state hash before this.
    next_hash: Nanos,
    census: Census,
    /// When it was taken last.
    counted_at: Nanos,
}

impl Engine {
    /// Reads Genesis and does the whole committed log again, comparing events with those that are
    /// there; live afterwards. `make_room` is called while the event log has no room (the archiver's
    /// duty cycle, or nothing when the archiver has a thread of its own); when it says that waiting
    /// longer is in vain the start fails. Cost: the whole day's commands.
    pub fn start(
        commands: Reader,
        outbound: Outbound,
        status: Arc<EngineStatus>,
        make_room: impl FnMut() -> bool,
    ) -> Result<Engine, EngineError> {
        Engine::start_guarded(commands, outbound, status, Guard::none(), make_room)
    }

    /// As [`Engine::start`], with what earlier runs have left of a command that killed them. When that
    /// command holds this run up, the engine has applied everything before it and applies no more.
    pub fn start_guarded(
        mut commands: Reader,
        outbound: Outbound,
        status: Arc<EngineStatus>,
        guard: Guard,
        mut make_room: impl FnMut() -> bool,
    ) -> Result<Engine, EngineError> {
        let (genesis, _) = read_genesis(&mut commands)?;
        commands.seek(0);
        let exchange = Exchange::of_day(&genesis).map_err(NoExchange::from)?;
        Engine::recovered(exchange, commands, outbound, status, guard, Seq(0), &mut make_room)
    }

    /// The same from a snapshot: `exchange` is the one after command `last` of time `time`;
    /// `commands` reads on behind it, and `outbound` compares and goes on behind its last event.
    /// Cost: the commands behind it.
    pub fn resume(
        commands: Reader,
        outbound: Outbound,
        status: Arc<EngineStatus>,
        exchange: Exchange,
        (last, time): (Seq, Nanos),
        guard: Guard,
        mut make_room: impl FnMut() -> bool,
    ) -> Result<Engine, EngineError> {
        note_phase(&exchange, &status);
        status.set_cancels_wait(exchange.cancels_wait());
        status.set_mode(exchange.mode());
        status.set_state_hash(last, exchange.state_hash(), exchange.open_orders() as u64);
        status.set_continue_wanted(exchange.continue_wanted());
        if exchange.day_ended() {
            status.set_day_ended(LONG_AGO);
        }
        status.set_applied(last, time);
        note_closing(&exchange, last, &status);
        Engine::recovered(exchange, commands, outbound, status, guard, last, &mut make_room)
    }

    /// Goes on with `exchange`, which has applied everything through `last`, to the end of the log.
    fn recovered(
        exchange: Exchange,
        commands: Reader,
        mut outbound: Outbound,
        status: Arc<EngineStatus>,
        guard: Guard,
        last: Seq,
        make_room: &mut dyn FnMut() -> bool,
    ) -> Result<Engine, EngineError> {
        outbound.set_rules(exchange.rules());
        status.set_wants_pace(exchange.wants_pace());
        let stands_before = guard.halted_before().and(guard.crash().cloned());
        let census = Census::new(&exchange);
        let applier = Applier::new(exchange, guard.voids().clone(), stands_before);
        let batch = commands.limits().bound(Limit::EngineBatch);
        let (commands, counters) = (Coming::new(commands), Arc::default());
        let (applying, next_hash) = (0, Nanos(0));
        let mut engine = Engine {
            applier,
            commands,
            batch,
            outbound,
            status,
            counters,
            guard,
            applying,
            next_hash,
            census,
            counted_at: Nanos(0),
        };
        engine.recover_or_die(last, make_room)?;
        Ok(engine)
    }

    fn recover_or_die(
        &mut self,
        last: Seq,
        make_room: &mut dyn FnMut() -> bool,
    ) -> Result<(), EngineError> {
        match catch_unwind(AssertUnwindSafe(|| self.recover(last, make_room))) {
            Ok(recovered) => recovered,
            Err(panic) => self.die(panic),
        }
    }

    /// The exchange panicked: what it was at is noted, then the panic goes on.
    #[cold]
    fn die(&mut self, panic: Box<dyn Any + Send>) -> ! {
        let command = Seq(std::mem::take(&mut self.applying));
        if command.0 != 0
            && let Ok(Some(record)) = self.commands.again(command)
        {
            let checksum = command_checksum(record.seq, record.kind, record.payload);
            let why = match (panic.downcast_ref::<&str>(), panic.downcast_ref::<String>()) {
                (Some(text), _) => text,
                (_, Some(text)) => text.as_str(),
                _ => "a panic without a message",
            };
            self.guard.died(command, checksum, why);
        }
        resume_unwind(panic)
    }

    fn recover(
        &mut self,
        mut last: Seq,
        make_room: &mut dyn FnMut() -> bool,
    ) -> Result<(), EngineError> {
        loop {
            if let Some(fault) = self.outbound.fault() {
                return Err(fault.into());
            }
            while !self.outbound.ready() {
                if !make_room() {
                    return Err(EngineError::NoRoom { seq: last.0 });
                }
            }
            let Engine { applier, commands, outbound, status, applying, .. } = self;
            let Some(record) = commands.next(applier.exchange())? else { break };
            *applying = record.seq.0;
            let step = apply(applier, outbound, status, &record, LONG_AGO)?;
            *applying = 0;
            if step == Step::Stands {
                status.set_halted_before(record.seq);
                break;
            }
            last = record.seq;
        }
        self.outbound.go_live(last)?;
        if self.status.halted_before().is_none() {
            self.guard.passed().map_err(EngineError::Guard)?;
        }
        self.status.set_mode(self.exchange().mode());
        self.publish_hash();
        self.status.set_live();
        Ok(())
    }

    /// Shows the state hash. O(sessions): not per command.
    fn publish_hash(&self) {
        let exchange = self.exchange();
        let open_orders = exchange.open_orders() as u64;
        self.status.set_state_hash(self.status.applied(), exchange.state_hash(), open_orders);
    }

    /// What everybody may know.
    pub fn status(&self) -> Arc<EngineStatus> {
        self.status.clone()
    }

    /// Its counters.
    pub fn counters(&self) -> Arc<EngineCounters> {
        self.counters.clone()
    }

    /// The outbound sequencer's counters.
    pub fn outbound_counters(&self) -> Arc<crate::sequencer::OutboundCounters> {
        self.outbound.counters()
    }

    /// False while events wait in memory for room in the event log.
    pub fn has_written_all(&self) -> bool {
        !self.outbound.has_spilled()
    }

    /// The exchange, to look at.
    pub fn exchange(&self) -> &Exchange {
        self.applier.exchange()
    }
}

/// What an earlier run applied was applied before this one could look at its clock.
const LONG_AGO: Nanos = Nanos(1);

/// Applies one record and notes what the status shows of it. `now` by this run's clock: the stamps of
/// the log are ahead of it while it makes up for a clock that ran fast in an earlier run.
#[inline(always)]
fn apply(
    applier: &mut Applier,
    outbound: &mut Outbound,
    status: &EngineStatus,
    record: &Record<'_>,
    now: Nanos,
) -> Result<Step, Unreadable> {
    let step = applier.apply(record, outbound)?;
    if step == Step::Stands {
        return Ok(step);
    }
    outbound.end_of_command();
    let exchange = applier.exchange();
    if matches!(record.kind, kind::END_OF_DAY | kind::CONTINUE) && exchange.day_over() {
        // The last state of the day, before anybody can see that it is over.
        let open_orders = exchange.open_orders() as u64;
        status.set_state_hash(record.seq, exchange.state_hash(), open_orders);
        note_closing(exchange, record.seq, status);
    }
    status.set_continue_wanted(exchange.continue_wanted());
    if step == Step::Applied {
        match record.kind {
            kind::PHASE | kind::ACT => note_phase(exchange, status),
            kind::MODE => {
                status.set_cancels_wait(exchange.cancels_wait());
                status.set_mode(exchange.mode());
                status.set_wants_pace(exchange.wants_pace());
                status.count_mode();
            }
            kind::END_OF_DAY => status.set_day_ended(record.time.min(now)),
            kind::CONTINUE => {
                status.set_cancels_wait(exchange.cancels_wait());
                status.count_continue();
            }
            kind::TICK => note_tick(exchange, record.seq, status),
            _ => {}
        }
    }
    status.set_applied(record.seq, record.time);
    Ok(step)
}

#[cold]
fn note_phase(exchange: &Exchange, status: &EngineStatus) {
    if exchange.roster().closed {
        status.set_closed_early();
    }
    status.set_calls(exchange.calls() > 0);
    status.set_phase(exchange.phase());
}

#[cold]
fn note_tick(exchange: &Exchange, seq: Seq, status: &EngineStatus) {
    status.set_calls(exchange.calls() > 0);
    status.set_wants_pace(exchange.wants_pace());
    if status.wants_ticks() {
        status.note_tick(seq, exchange.state_hash());
    }
}

/// The balances of a day that is over. Without every last price whoever needs them replays the day.
#[cold]
fn note_closing(exchange: &Exchange, last: Seq, status: &EngineStatus) {
    if exchange.day_over() && exchange.prices_known() {
        status.set_closing(Closing::of(exchange, last));
    }
}

impl Agent for Engine {
    fn name(&self) -> &'static str {
        "engine"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if !self.outbound.has_spilled() && self.commands.is_caught_up() {
            return 0;
        }
        self.apply_or_die(now)
    }

    fn housekeeping(&mut self, now: Nanos) {
        // The hash of a day that is over is stored with it: that one does not wait.
        let is_due = now >= self.next_hash || self.status.day_over().is_some();
        if is_due && self.status.state_hash().0 != self.status.applied() {
            self.publish_hash();
            let interval_ns = self.exchange().genesis().sessions.len() as u64 * HASH_SESSION_NS;
            self.next_hash = now.plus(interval_ns.saturating_sub(HOUSEKEEPING_INTERVAL_NS));
        }
        if now.since(self.counted_at) >= CENSUS_NS {
            self.counted_at = now;
            self.status.fills().set(self.census.take(self.applier.exchange()));
        }
    }
}

impl Engine {
    #[inline(never)]
    fn apply_or_die(&mut self, now: Nanos) -> usize {
        match catch_unwind(AssertUnwindSafe(|| self.apply_committed(now))) {
            Ok(done) => done,
            Err(panic) => self.die(panic),
        }
    }

    /// Applies what is committed, at most [`BATCH`] commands.
    #[inline(always)]
    fn apply_committed(&mut self, now: Nanos) -> usize {
        if self.status.halted_before().is_some() {
            return 0;
        }
        let mut done = 0;
        while !self.batch.is_reached(done) {
            if !self.outbound.ready() {
                self.counters.waits.add(1);
                break;
            }
            let Engine { applier, commands, outbound, status, applying, .. } = self;
            let record = match commands.next(applier.exchange()) {
                Ok(Some(record)) => record,
                Ok(None) => break,
                // Our own memory is damaged: a wrong book is worse than a venue that stops.
                Err(error) => panic!("engine cannot read the command log: {error}"),
            };
            *applying = record.seq.0;
            if let Err(error) = apply(applier, outbound, status, &record, now) {
                *applying = 0; // it is no command: no start would get past it
                panic!("{error}");
            }
            *applying = 0;
            done += 1;
        }
        if done > 0 {
            self.counters.commands.add(done as u64);
            self.counters.apply_batch_max.raise(done as u64);
        }
        done
    }
}
