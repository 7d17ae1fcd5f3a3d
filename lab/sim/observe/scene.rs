//! What observers of a day must know beforehand: the configuration, as far as it says what must hold.

use rialto_base::limits::Limits;
use rialto_base::types::*;
use rialto_control::config::AdminConfig;

/// Lengths in a day with auctions, ns.
#[derive(Clone, Copy, Default)]
pub struct Calls {
    /// Of the opening call; 0 = it has none.
    pub opening_ns: u64,
    /// Of the closing call; 0 = it has none.
    pub closing_ns: u64,
    /// The end of the day waits so long for calls, at most.
    pub wait_ns: u64,
}

/// What a day's watch must know beforehand.
#[derive(Clone)]
pub struct Scene {
    /// Level disk.
    pub disk: bool,
    /// Login keys by slot.
    pub keys: Vec<[u8; 32]>,
    /// The admin port, if there is one.
    pub admin: Option<AdminConfig>,
    /// Messages per second and burst.
    pub rate: (u32, u32),
    /// No clock is ever stepped.
    pub clocks_agree: bool,
    /// The market opens then; 0 = at once.
    pub open_at: Nanos,
    /// It closes then; 0 = with the day.
    pub close_at: Nanos,
    /// A day ends by itself so long after its first command, ns.
    pub length_ns: Option<u64>,
    /// Or it ends at this time; 0 = it does not.
    pub end_at: Nanos,
    /// The times of its calls, if it has auctions.
    pub calls: Option<Calls>,
    /// Bytes per second that a client may have repaired.
    pub repair_rate: u64,
    /// Reports of a session that the gateway has in memory.
    pub reports_kept: u64,
    /// A new order that would wait for longer is refused, ns.
    pub wait_max_ns: Option<u64>,
    /// The venue's limits.
    pub limits: Limits,
}
