//! EngineStatus: where the engine stands.

use super::Fills;
use rialto_base::types::*;
use rialto_exchange::closing::Closing;
use rialto_exchange::command::{Mode, Phase};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// What everybody may know of the engine, which is its only writer.
#[derive(Debug, Default)]
pub struct EngineStatus {
    applied: AtomicU64,
    time: AtomicU64,
    hashed: AtomicU64,
    state_hash: AtomicU64,
    open_orders: AtomicU64,
    continues: AtomicU64,
    modes: AtomicU64,
    wants_pace: AtomicBool,
    continue_wanted: AtomicBool,
    cancels_wait: AtomicBool,
    phase: AtomicU8,
    closed_early: AtomicBool,
    has_calls: AtomicBool,
    mode: AtomicU8,
    /// Time of EndOfDay; 0 before it.
    day_ended: AtomicU64,
    live: AtomicBool,
    halted_before: AtomicU64,
    closing: OnceLock<Closing>,
    ticks: TickHashes,
    fills: Fills,
}

/// Number and state hash of the last Tick commands: 3 s of them. The number is 0 while the hash changes.
#[derive(Debug, Default)]
struct TickHashes {
    ring: [(AtomicU64, AtomicU64); 32],
    count: AtomicU64,
    is_wanted: AtomicBool,
}

impl TickHashes {
    fn all(&self) -> impl Iterator<Item = (Seq, u64)> {
        self.ring.iter().filter_map(|(seq, hash)| {
            let (before, hash) = (seq.load(Ordering::Acquire), hash.load(Ordering::Acquire));
            (before != 0 && before == seq.load(Ordering::Acquire)).then_some((Seq(before), hash))
        })
    }
}

impl EngineStatus {
    /// Nothing applied yet.
    pub fn new() -> Arc<EngineStatus> {
        Arc::default()
    }

    /// Last command applied.
    #[inline]
    pub fn applied(&self) -> Seq {
        Seq(self.applied.load(Ordering::Acquire))
    }

    /// Time of the last command applied.
    pub fn time(&self) -> Nanos {
        Nanos(self.time.load(Ordering::Relaxed))
    }

    /// A recent command and the state hash after it: at most a housekeeping interval (10 ms) old.
    /// The two belong together only while the engine is not writing them: a reader that needs
    /// certainty asks twice.
    pub fn state_hash(&self) -> (Seq, u64) {
        (Seq(self.hashed.load(Ordering::Acquire)), self.state_hash.load(Ordering::Acquire))
    }

    /// From now on the engine notes the state hash at each Tick command. That costs O(sessions) each time.
    pub fn want_ticks(&self) {
        self.ticks.is_wanted.store(true, Ordering::Relaxed);
    }

    /// True after [`EngineStatus::want_ticks`].
    pub fn wants_ticks(&self) -> bool {
        self.ticks.is_wanted.load(Ordering::Relaxed)
    }

    /// The last Tick command and the state hash after it; zeros before the first. Nodes of a cluster compare these.
    pub fn last_tick(&self) -> (Seq, u64) {
        self.ticks.all().max().unwrap_or_default()
    }

    /// The state hash after the Tick command `seq`, if it is one of the last 32.
    pub fn hash_at_tick(&self, seq: Seq) -> Option<u64> {
        self.ticks.all().find(|(tick, _)| *tick == seq).map(|(_, hash)| hash)
    }

    /// The Tick command `seq` was applied. Engine only.
    pub fn note_tick(&self, seq: Seq, hash: u64) {
        let count = self.ticks.count.fetch_add(1, Ordering::Relaxed) as usize;
        let slot = &self.ticks.ring[count % self.ticks.ring.len()];
        slot.0.store(0, Ordering::Release);
        slot.1.store(hash, Ordering::Release);
        slot.0.store(seq.0, Ordering::Release);
    }

    /// Resting orders of the venue, as of [`EngineStatus::state_hash`].
    pub fn open_orders(&self) -> u64 {
        self.open_orders.load(Ordering::Relaxed)
    }

    /// How full the tables are that all firms share.
    pub fn fills(&self) -> &Fills {
        &self.fills
    }

    /// True when the exchange wants Continue commands for work that it does in steps: mass cancels, auctions, stops.
    #[inline]
    pub fn continue_wanted(&self) -> bool {
        self.continue_wanted.load(Ordering::Acquire)
    }

    /// True when that work includes cancels, as of the last Mode or Continue.
    pub fn cancels_wait(&self) -> bool {
        self.continue_wanted() && self.cancels_wait.load(Ordering::Acquire)
    }

    /// Continue commands applied since the engine went live.
    #[inline]
    pub fn continues(&self) -> u64 {
        self.continues.load(Ordering::Acquire)
    }

    /// Mode commands applied since the engine went live.
    #[inline]
    pub fn modes(&self) -> u64 {
        self.modes.load(Ordering::Acquire)
    }

    /// Phase that the last Phase command or an act set; PreOpen before the first.
    pub fn phase(&self) -> Phase {
        Phase::from_byte(self.phase.load(Ordering::Acquire)).unwrap_or(Phase::PreOpen)
    }

    /// True if a symbol was in a call or an auction after the last Tick, Phase command or act.
    pub fn has_calls(&self) -> bool {
        self.has_calls.load(Ordering::Acquire)
    }

    /// True once an operator has closed the market for the day: Phase commands have no effect then.
    pub fn closed_early(&self) -> bool {
        self.closed_early.load(Ordering::Acquire)
    }

    /// Mode that the last Mode command set; Normal before the first.
    pub fn mode(&self) -> Mode {
        Mode::from_byte(self.mode.load(Ordering::Acquire)).unwrap_or_default()
    }

    /// True while the exchange waits for the timer's promise of regular Ticks.
    pub(crate) fn wants_pace(&self) -> bool {
        self.wants_pace.load(Ordering::Acquire)
    }

    /// Engine only, before it counts the Mode command.
    pub(crate) fn set_wants_pace(&self, wants: bool) {
        self.wants_pace.store(wants, Ordering::Release);
    }

    /// True once EndOfDay was applied: orders expire, nothing else happens any more.
    pub fn day_ended(&self) -> bool {
        self.day_ended.load(Ordering::Acquire) != 0
    }

    /// When EndOfDay was sequenced, by this run's clock (earlier than its start when an earlier run
    /// did it), once the last order has expired and everything was said.
    pub fn day_over(&self) -> Option<Nanos> {
        // Whoever sees the end sees also whether it has work left: it was set first.
        let at = self.day_ended.load(Ordering::Acquire);
        (at != 0 && !self.continue_wanted()).then_some(Nanos(at))
    }

    /// What the day leaves to the next one, once it is over and the engine knows all of it.
    pub fn closing(&self) -> Option<&Closing> {
        self.closing.get()
    }

    /// Command before which the engine stands, because it killed earlier runs; nothing is applied.
    #[inline]
    pub fn halted_before(&self) -> Option<Seq> {
        Some(Seq(self.halted_before.load(Ordering::Acquire))).filter(|seq| seq.0 != 0)
    }

    /// True once recovery is over.
    pub fn live(&self) -> bool {
        self.live.load(Ordering::Acquire)
    }

    /// One command was applied. Engine only.
    #[inline]
    pub fn set_applied(&self, seq: Seq, time: Nanos) {
        self.time.store(time.0, Ordering::Relaxed);
        self.applied.store(seq.0, Ordering::Release);
    }

    /// Whether work in steps is left. Engine only.
    #[inline]
    pub fn set_continue_wanted(&self, wanted: bool) {
        if self.continue_wanted.load(Ordering::Relaxed) != wanted {
            self.continue_wanted.store(wanted, Ordering::Release);
        }
    }

    /// Whether cancels are part of that work. Engine only: at its start, and before it tells of a Mode or a Continue.
    pub fn set_cancels_wait(&self, wait: bool) {
        self.cancels_wait.store(wait, Ordering::Release);
    }

    /// A Continue was applied. Engine only; after [`EngineStatus::set_continue_wanted`], so that
    /// whoever sees the count also sees whether another one is wanted.
    pub fn count_continue(&self) {
        let count = self.continues.load(Ordering::Relaxed);
        self.continues.store(count + 1, Ordering::Release);
    }

    /// The phase changed. Engine only.
    pub fn set_phase(&self, phase: Phase) {
        self.phase.store(phase as u8, Ordering::Release);
    }

    /// Whether a symbol is in a call or an auction. Engine only; before [`EngineStatus::set_phase`].
    pub fn set_calls(&self, has_calls: bool) {
        self.has_calls.store(has_calls, Ordering::Release);
    }

    /// An operator has closed the market. Engine only; before [`EngineStatus::set_phase`].
    pub fn set_closed_early(&self) {
        self.closed_early.store(true, Ordering::Release);
    }

    /// The mode changed. Engine only.
    pub fn set_mode(&self, mode: Mode) {
        self.mode.store(mode as u8, Ordering::Release);
    }

    /// A Mode was applied. Engine only; after [`EngineStatus::set_mode`] and
    /// [`EngineStatus::set_continue_wanted`], so that whoever sees the count also sees both.
    pub fn count_mode(&self) {
        let count = self.modes.load(Ordering::Relaxed);
        self.modes.store(count + 1, Ordering::Release);
    }

    /// EndOfDay was applied; only the first one counts. Engine only, after
    /// [`EngineStatus::set_continue_wanted`].
    pub fn set_day_ended(&self, time: Nanos) {
        if self.day_ended.load(Ordering::Relaxed) == 0 {
            self.day_ended.store(time.0.max(1), Ordering::Release);
        }
    }

    /// The day is over and leaves this; once. Engine only, before [`EngineStatus::set_day_ended`].
    pub fn set_closing(&self, closing: Closing) {
        let _ = self.closing.set(closing); // a second one would say the same
    }

    /// The engine stands before this command. Engine only.
    pub fn set_halted_before(&self, seq: Seq) {
        self.halted_before.store(seq.0, Ordering::Release);
    }

    /// State hash after command `seq`. Engine only.
    pub fn set_state_hash(&self, seq: Seq, hash: u64, open_orders: u64) {
        self.state_hash.store(hash, Ordering::Release);
        self.hashed.store(seq.0, Ordering::Release);
        self.open_orders.store(open_orders, Ordering::Relaxed);
    }

    /// Recovery is over; Continues and Modes count from here. Engine only.
    pub fn set_live(&self) {
        self.continues.store(0, Ordering::Release);
        self.modes.store(0, Ordering::Release);
        self.live.store(true, Ordering::Release);
    }
}
