//! The venue of a backtest with its flow and its clock.
//!
//! The clock jumps from one thing that happens to the next: a command of the flow, a deadline of the timer, the arrival of a
//! datagram. The venue itself takes no time. At one instant the timer comes first, then the flow, then the engines' orders.

use crate::Backtest;
use crate::error::{BacktestError, invalid};
use crate::front::{Front, Inbox};
use crate::ledger::Ledger;
use crate::logs::Logs;
use crate::members::Seat;
use crate::outcome::Outcome;
use crate::progress::Progress;
use crate::source::{self, Plan, Source};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::limits::Limits;
use rialto_base::types::{Nanos, User};
use rialto_client::Client;
use rialto_client::broker::BrokerConfig;
use rialto_control::config::Config;
use rialto_exchange::command::{Command, SessionDown};
use rialto_net::AnyPort;
use rialto_path::board::SessionBoard;
use rialto_path::timer::Timer;
use std::time::Duration;

/// A round trip must be shorter than the session timeout of 1 s.
const LATENCY_MAX: Duration = Duration::from_millis(400);
/// Steps between two looks at the host's clock and at interruptions.
const STEPS_PER_LOOK: u64 = 1_024;

const NEVER: Nanos = Nanos(u64::MAX);

pub(crate) struct World {
    clock: ManualClock,
    source: Box<dyn Source>,
    /// `None` if the flow keeps the time itself.
    timer: Option<Timer>,
    /// `None` without engines.
    front: Option<Front>,
    ledger: Ledger,
    logs: Logs,
    seats: Vec<Seat>,
    latency_ns: u64,
    /// When the engines begin.
    begins: Nanos,
    /// Once the flow is over: when its last datagram has arrived.
    ends: Option<Nanos>,
    steps: u64,
    progress: Progress,
    is_interrupted: fn() -> bool,
}

impl World {
    /// `users`: of each engine, if it has one of its own.
    pub fn open(backtest: &Backtest, users: &[Option<User>]) -> Result<World, BacktestError> {
        if backtest.latency > LATENCY_MAX {
            return invalid(format!(
                "the latency is {:?}, and must be at most {LATENCY_MAX:?}",
                backtest.latency
            ));
        }
        let config = backtest.config.as_deref().map(Config::load).transpose()?;
        let Plan { genesis, date, begun, engines_begin, hours, seats, commands, source } =
            source::plan(backtest, config.as_ref(), users)?;
        let (clock, latency_ns) = (ManualClock::new(begun), backtest.latency.as_nanos() as u64);
        let (logs, links) = Logs::open(&genesis, &date, backtest.keep.as_deref(), &clock)?;
        let (front, timer) = if seats.is_empty() {
            let timer = hours.map(|hours| {
                let (board, status) = (SessionBoard::new(0), logs.status().clone());
                Timer::new(links.timer_sequencer, board, status, hours.schedule, &Limits::PRODUCT)
                    .ends(Some(hours.ends))
            });
            (None, timer)
        } else {
            let (front, timer) = Front::open(&genesis, links, &seats, hours, latency_ns, &clock)?;
            (Some(front), timer)
        };
        Ok(World {
            clock,
            source,
            timer,
            front,
            ledger: Ledger::new(logs.events()?, seats.iter().map(|seat| (seat.slot, seat.user))),
            logs,
            seats,
            latency_ns,
            begins: engines_begin,
            ends: None,
            steps: 0,
            progress: Progress::new(backtest.shows_progress, commands),
            is_interrupted: backtest.is_interrupted,
        })
    }

    pub fn clock(&self) -> &ManualClock {
        &self.clock
    }

    /// When the engines begin.
    pub fn begins(&self) -> Nanos {
        self.begins
    }

    pub fn user(&self, engine: usize) -> User {
        self.seats[engine].user
    }

    /// The client of an engine. All engines connect before the first step.
    pub fn connect(
        &self,
        engine: usize,
        settings: BrokerConfig,
    ) -> Result<(Client<AnyPort>, Inbox), BacktestError> {
        let (front, user) = (self.front.as_ref().expect("engines have a front"), self.user(engine));
        let connected = front.connect(engine, user, settings);
        connected.map_err(|cause| BacktestError::Engine { user, cause: cause.into() })
    }

    /// An engine has returned. If it has not logged off, its session ends as after a timeout.
    pub fn disconnect(&mut self, engine: usize) -> Result<(), BacktestError> {
        let session = self.seats[engine].slot;
        let view = self.logs.exchange().session(session);
        if let Some(view) = view.filter(|view| view.bound && self.ends.is_none()) {
            let down = SessionDown { session, zero: [0; 2], generation: view.generation };
            self.logs.put(&Command::SessionDown(down), self.clock.now())?;
            self.settle()?;
        }
        Ok(())
    }

    /// Since when nothing more reaches the engines.
    pub fn ended(&self) -> Option<Nanos> {
        self.ends.filter(|&ends| ends <= self.clock.now())
    }

    /// Ends it now, in the middle of the flow.
    pub fn abort(&mut self) {
        self.ends = Some(self.ended().unwrap_or(self.clock.now()));
    }

    /// Goes to the next instant at which something happens, at most to `until`, and does all that happens then. Without engines it
    /// takes many commands at once.
    pub fn step(&mut self, until: Nanos) -> Result<(), BacktestError> {
        let now = self.clock.now();
        if let Some(ends) = self.ends {
            // The venue reads no more, so a datagram that waits for it must not hold the clock.
            let arrival = self.front.as_ref().and_then(|front| front.advance(now)).unwrap_or(NEVER);
            self.set_time(if now < ends { until.min(arrival).min(ends) } else { until });
            return Ok(());
        }
        let deadline = self.timer.as_ref().and_then(Timer::deadline).unwrap_or(NEVER);
        let other = until.min(deadline).min(self.next_arrival());
        match self.source.next_time() {
            Some(due) if due <= other && due < deadline => {
                let last = if self.front.is_some() { due } else { Nanos(other.0 - 1).max(due) };
                let time = self.source.play(last, &mut self.logs, &mut self.ledger)?;
                self.set_time(time);
            }
            None if self.timer.is_none() => self.source.finish(&mut self.logs, now)?,
            _ => self.set_time(other),
        }
        self.settle()?;
        if self.source.is_over(self.logs.exchange()) {
            self.ends = Some(self.clock.now().plus(self.latency_ns));
        }
        self.steps += 1;
        if self.steps.is_multiple_of(STEPS_PER_LOOK) {
            self.look()?;
        }
        Ok(())
    }

    fn next_arrival(&self) -> Nanos {
        let next = self.front.as_ref().and_then(|front| front.next_arrival(self.clock.now()));
        next.unwrap_or(NEVER)
    }

    fn set_time(&mut self, time: Nanos) {
        let now = time.max(self.clock.now());
        self.clock.set(now);
        if let Some(front) = &self.front {
            front.advance(now);
            self.source.sessions().iter().for_each(|&session| front.hear(session, now));
        }
    }

    /// Runs all agents until none has anything left to do.
    fn settle(&mut self) -> Result<(), BacktestError> {
        let World { clock, source, timer, front, ledger, logs, latency_ns, .. } = self;
        let now = clock.now();
        loop {
            let mut done = timer.as_mut().map_or(0, |timer| timer.duty_cycle(now));
            done += front.as_mut().map_or(0, |front| front.receive(now));
            done += logs.cycle(now);
            done += front.as_mut().map_or(0, |front| front.send(now));
            if done > 0 && !logs.needs_room() {
                continue;
            }
            ledger.read(logs.exchange())?;
            if done > 0 || !logs.is_applied() {
                front.iter_mut().for_each(|front| front.catch_up(now));
                if !logs.make_room(now)? && done == 0 {
                    return Err(BacktestError::NoRoom(logs.status().applied().0));
                }
            } else if source.needs_continues() && logs.exchange().continue_wanted() {
                logs.put(&Command::Continue, now)?;
            } else {
                break;
            }
        }
        if *latency_ns == 0 {
            front.iter().for_each(|front| _ = front.advance(now));
        }
        Ok(())
    }

    fn look(&mut self) -> Result<(), BacktestError> {
        let since_midnight = self.clock.now().since(self.logs.exchange().genesis().midnight);
        self.progress.note(self.source.played(), since_midnight);
        if (self.is_interrupted)() { Err(BacktestError::Interrupted) } else { Ok(()) }
    }

    /// Plays the rest of the flow, and closes the day.
    pub fn finish(mut self) -> Result<Outcome, BacktestError> {
        while self.ends.is_none() {
            self.step(NEVER)?;
        }
        let World { source, timer, front, ledger, logs, .. } = self;
        drop((timer, front));
        let (outcome, commands) = (ledger.close(logs.exchange()), logs.status().applied().0);
        Ok(Outcome { commands, notes: source.notes(), day: logs.close()?, ..outcome })
    }
}
