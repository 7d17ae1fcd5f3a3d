//! Runs the engines of a backtest, one at a time and in a fixed order.
//!
//! Each engine has its own loop, so each needs a thread. An engine that waits in `poll` moves the world until some engine has a
//! datagram or its time is up, and gives that one the turn. With one engine no thread is started, and none ever sleeps.

use crate::error::{BacktestError, EngineError};
use crate::front::Inbox;
use crate::outcome::Outcome;
use crate::world::World;
use crate::{Engine, Program};
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use rialto_client::{Client, VirtualTime};
use rialto_net::AnyPort;
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// An engine that still polls so long after the end would do so for ever.
const GRACE_NS: u64 = 10 * SECOND;

/// What unwinds such an engine.
struct Overdue;

struct Turns {
    state: Mutex<State>,
    changed: Condvar,
}

struct State {
    /// `None` after the last engine has returned.
    world: Option<World>,
    /// `None` for an engine that has returned.
    waits: Vec<Option<Wait>>,
    /// The engine that may run.
    turn: Option<usize>,
    /// The first thing that went wrong.
    failure: Option<Failure>,
}

/// What an engine waits for.
struct Wait {
    inbox: Inbox,
    until: Nanos,
    /// It has had a turn since the world has ended.
    knows_end: bool,
}

enum Failure {
    Error(BacktestError),
    Panic(Box<dyn Any + Send>),
}

/// An engine's handle on the turns.
struct Handle {
    turns: Arc<Turns>,
    engine: usize,
}

pub(crate) fn run(mut world: World, engines: Vec<Engine<'_>>) -> Result<Outcome, BacktestError> {
    let (mut programs, mut waits) = (Vec::new(), Vec::new());
    for (at, Engine { program, session, .. }) in engines.into_iter().enumerate() {
        let (client, inbox) = world.connect(at, session)?;
        programs.push((program, client));
        waits.push(Some(Wait { inbox, until: world.begins(), knows_end: false }));
    }
    while !programs.is_empty() && world.clock().now() < world.begins() && world.ended().is_none() {
        world.step(world.begins())?;
    }
    let clock = world.clock().clone();
    let state = State { world: Some(world), waits, turn: Some(0), failure: None };
    let turns = Arc::new(Turns { state: Mutex::new(state), changed: Condvar::new() });
    std::thread::scope(|scope| {
        let mut runs = programs.into_iter().enumerate().map(|(engine, (program, client))| {
            let handle = || Handle { turns: turns.clone(), engine };
            let (client, handle) =
                (client.in_virtual_time(clock.clone(), Box::new(handle())), handle());
            move || handle.run(program, client)
        });
        let first = runs.next();
        runs.for_each(|other| _ = scope.spawn(other));
        first.into_iter().for_each(|first| first());
    });
    let mut state = turns.lock();
    let (world, failure) = (state.world.take().expect("only this takes it"), state.failure.take());
    drop(state);
    match failure {
        None => world.finish(),
        Some(Failure::Error(error)) => Err(error),
        Some(Failure::Panic(panic)) => resume_unwind(panic),
    }
}

impl Turns {
    fn lock(&self) -> MutexGuard<'_, State> {
        // The panic itself is kept as the failure.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn fail(&mut self, failure: Failure) {
        self.failure.get_or_insert(failure);
        self.world.iter_mut().for_each(World::abort);
    }

    /// Moves the world until an engine can go on, and gives it the turn. Of several, the first one after `last` gets it.
    fn pass_turn(&mut self, last: usize) {
        let count = self.waits.len();
        self.turn = None;
        while let Some(world) = &mut self.world
            && let Some(until) = self.waits.iter().flatten().map(|wait| wait.until).min()
        {
            let (now, has_ended) = (world.clock().now(), world.ended().is_some());
            for engine in (1..=count).map(|ahead| (last + ahead) % count) {
                if let Some(wait) = &mut self.waits[engine]
                    && (wait.until <= now || wait.inbox.is_ready() || has_ended && !wait.knows_end)
                {
                    wait.knows_end = has_ended;
                    self.turn = Some(engine);
                    return;
                }
            }
            if let Err(error) = world.step(until) {
                self.fail(Failure::Error(error));
            }
        }
    }
}

impl Handle {
    fn await_turn<'a>(&self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        if state.turn == Some(self.engine) {
            return state;
        }
        self.turns.changed.notify_all();
        let waited = self.turns.changed.wait_while(state, |state| state.turn != Some(self.engine));
        waited.unwrap_or_else(PoisonError::into_inner)
    }

    /// The whole life of an engine.
    fn run(self, program: Program<'_>, client: Client<AnyPort>) {
        drop(self.await_turn(self.turns.lock()));
        let returned = catch_unwind(AssertUnwindSafe(|| program(client)));
        let mut state = self.turns.lock();
        state.waits[self.engine] = None;
        if let Err(failure) = self.judge(&mut state, returned) {
            state.fail(failure);
        }
        // The venue may panic too, and the other engines must still end.
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| state.pass_turn(self.engine))) {
            state.fail(Failure::Panic(panic));
            state.pass_turn(self.engine);
        }
        self.turns.changed.notify_all();
    }

    fn judge(
        &self,
        state: &mut State,
        returned: std::thread::Result<Result<(), EngineError>>,
    ) -> Result<(), Failure> {
        let world = state.world.as_mut().expect("it outlasts the engines");
        match returned {
            Ok(Ok(())) => world.disconnect(self.engine).map_err(Failure::Error),
            Ok(Err(cause)) => {
                Err(Failure::Error(BacktestError::Engine { user: world.user(self.engine), cause }))
            }
            Err(panic) if panic.is::<Overdue>() => Ok(()),
            Err(panic) => Err(Failure::Panic(panic)),
        }
    }
}

impl VirtualTime for Handle {
    fn wait(&mut self, until: Nanos) {
        let mut state = self.turns.lock();
        // Python may keep a client after its engine has returned.
        let Some(wait) = &mut state.waits[self.engine] else { return };
        wait.until = until;
        state.pass_turn(self.engine);
        let state = self.await_turn(state);
        let is_overdue = |world: &World| {
            world.ended().is_some_and(|ended| world.clock().now().since(ended) > GRACE_NS)
        };
        if state.world.as_ref().is_some_and(is_overdue) {
            drop(state);
            resume_unwind(Box::new(Overdue));
        }
    }

    fn has_ended(&self) -> bool {
        let state = self.turns.lock();
        state.waits[self.engine].as_ref().is_none_or(|wait| {
            !wait.inbox.is_ready() && state.world.as_ref().and_then(World::ended).is_some()
        })
    }
}
