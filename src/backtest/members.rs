//! The members that a backtest adds to a Genesis: one firm for each engine, and two for the flow of a file.

use crate::error::{BacktestError, invalid};
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Prevention, Record};
use rialto_exchange::genesis::{AccountSpec, Genesis, Limits, Opening, SessionSpec};
use rialto_path::gateway::Rate;

/// Engines of one backtest at most: their users have two digits.
const ENGINES_MAX: usize = 99;

/// What a new account opens with.
#[derive(Clone, Copy)]
struct Means {
    cash: Notional,
    /// Of each symbol.
    shares: u64,
}

/// About 100 billion in cash.
const OF_ENGINE: Means = Means { cash: Notional(1 << 50), shares: 1 << 40 };
/// Enough for every trade of the busiest day. All accounts together may have 2^62.
const OF_FLOW: Means = Means { cash: Notional(1 << 60), shares: 1 << 50 };

/// The session of an engine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seat {
    pub slot: SessionSlot,
    pub user: User,
    pub rate: Rate,
}

/// Gives each engine its session: that of its user, or else a new one.
pub(crate) fn seat_engines(
    genesis: &mut Genesis,
    config: Option<&Config>,
    users: &[Option<User>],
) -> Result<Vec<Seat>, BacktestError> {
    if users.len() > ENGINES_MAX {
        return invalid(format!("a backtest takes at most {ENGINES_MAX} engines"));
    }
    let mut seats = Vec::<Seat>::new();
    for user in users {
        let slot = match *user {
            None => add_engine(genesis)?,
            Some(user) if seats.iter().any(|seat| seat.user == user) => {
                return invalid(format!("two engines are user {user}"));
            }
            Some(user) => match genesis.sessions.iter().position(|spec| spec.user == user) {
                Some(at) => SessionSlot(at as u16),
                None => return invalid(format!("the day does not begin with a user {user}")),
            },
        };
        let user = genesis.sessions[usize::from(slot.0)].user;
        let configured =
            config.and_then(|config| config.sessions.iter().find(|it| it.spec.user == user));
        let rate = match (configured, genesis.admin.sessions.get(usize::from(slot.0))) {
            (Some(session), _) => Rate { per_second: session.rate, burst: session.burst },
            (None, Some(marks)) => Rate { per_second: marks.rate, burst: marks.burst },
            (None, None) => Rate::default(),
        };
        seats.push(Seat { slot, user, rate });
    }
    Ok(seats)
}

/// A firm that does not trade with itself, as a configuration has it by default.
fn add_engine(genesis: &mut Genesis) -> Result<SessionSlot, BacktestError> {
    let slot = add(genesis, "TEST", OF_ENGINE)?;
    if genesis.rules()?.acts() {
        let firm = genesis.firms[genesis.firms.len() - 1];
        let deed = Deed::SetPrevention { firm, prevention: Prevention::Newest };
        genesis.admin.standing.push(Record::configured(deed));
    }
    Ok(slot)
}

/// The sessions of a file's buys and of its sells. With a firm each, no match is a self-match.
pub(crate) fn seat_flow(genesis: &mut Genesis) -> Result<[SessionSlot; 2], BacktestError> {
    Ok([add(genesis, "FLOW", OF_FLOW)?, add(genesis, "FLOW", OF_FLOW)?])
}

/// Adds a user such as TEST01, whose firm and account are T01.
fn add(genesis: &mut Genesis, prefix: &str, means: Means) -> Result<SessionSlot, BacktestError> {
    let names = (1..=ENGINES_MAX).filter_map(|number| {
        let short = Alpha::new(&format!("{prefix:.1}{number:02}"))?;
        Some((User::new(&format!("{prefix}{number:02}"))?, short))
    });
    let mut free = names.filter(|(user, short)| {
        genesis.sessions.iter().all(|spec| spec.user != *user)
            && genesis.accounts.iter().all(|spec| spec.name != *short)
            && !genesis.firms.contains(short)
    });
    let Some((user, name)) = free.next() else {
        return invalid(format!(
            "the venue has all users from {prefix}01 to {prefix}{ENGINES_MAX}"
        ));
    };
    let (firm, slot) = (genesis.firms.len() as u16, SessionSlot(genesis.sessions.len() as u16));
    let default_account = AccountSlot(genesis.accounts.len() as u16);
    let locates = (1..=genesis.symbols.len() as u16).map(Locate);
    let positions = locates.map(|locate| (locate, means.shares)).collect();
    genesis.firms.push(name);
    genesis.accounts.push(AccountSpec {
        name,
        firm,
        cash: means.cash,
        limits: Limits::default(),
        positions,
    });
    genesis.sessions.push(SessionSpec { user, firm, default_account });
    if !genesis.openings.is_empty() {
        genesis.openings.push(Opening::nothing());
    }
    genesis.admin.room = genesis.admin.room.beside(genesis.counts());
    Ok(slot)
}
