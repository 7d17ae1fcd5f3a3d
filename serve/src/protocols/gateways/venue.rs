//! What all logins share of a day: its names, and the state of the market and of each symbol. Made from events alone.

use super::fix::Date;
use crate::live::states::{DayPhase, States};
use rialto_base::types::*;
use rialto_exchange::act::Packed;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_exchange::identity::{DayCode, OrderKey};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::Steps;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The part of a [`Venue`] that Genesis does not say.
#[derive(Default, Serialize, Deserialize)]
pub struct Changes {
    /// The deeds that took effect, packed.
    deeds: Vec<u8>,
    /// Of the market and of each symbol.
    pub states: States,
    /// The time of the day's first event.
    pub began: Nanos,
    /// Counts the changes of `states`.
    pub count: u64,
}

/// See the module's head.
pub struct Venue {
    /// The day's name without hyphens. Ids begin with it.
    pub day: String,
    /// How the day began.
    pub genesis: Genesis,
    /// Symbols, firms, accounts and sessions.
    pub roster: Roster,
    /// The symbols that had another ticker on the day before: that one, and today's.
    pub renamed: BTreeMap<Symbol, Symbol>,
    /// Has noted the last event. A state is saved between two commands, where this keeps nothing.
    pub steps: Steps,
    /// The order that the last event makes or changes.
    pub changed: Option<OrderKey>,
    /// What a saved state keeps.
    pub changes: Changes,
    /// No further report will come.
    pub is_over: bool,
}

impl Venue {
    /// The day of this name after `changes`; `None` if these are damaged.
    pub fn new(day: &str, stored: &StoredGenesis, changes: Changes) -> Option<Venue> {
        let genesis = stored.genesis().clone();
        let steps = Steps::new(DayCode::new(day, genesis.incarnation), genesis.identities.clone());
        let mut roster = Roster::of(&genesis);
        for deed in changes.deeds.as_chunks().0 {
            roster.apply(&Packed(*deed).open()?);
        }
        let is_over = changes.states.phase() == DayPhase::Over;
        let renamed = genesis.register.history.renamed_today().into_iter();
        let renamed = renamed.map(|(_, [old, new])| (old, new)).collect();
        Some(Venue {
            day: day.replace('-', ""),
            genesis,
            roster,
            renamed,
            steps,
            changed: None,
            changes,
            is_over,
        })
    }

    /// Takes the next event, of any kind.
    pub fn take(&mut self, time: Nanos, event: &Event) {
        self.changed = self.steps.note(event);
        let changes = &mut self.changes;
        match &event.body {
            EventBody::Enacted(m) => {
                let Some(deed) = m.deed.open() else { return };
                self.roster.apply(&deed);
                changes.deeds.extend(m.deed.0);
            }
            EventBody::System(m) => {
                if m.code == b'O' {
                    changes.began = time;
                }
                self.is_over = m.code == b'C';
            }
            _ => {}
        }
        changes.count += u64::from(changes.states.apply(event, &self.roster).is_some());
    }

    /// A number that grows from day to day: 32 times the days since 1970, and the incarnation.
    pub fn number(&self) -> u32 {
        let date = self.day.get(..8).and_then(Date::of).unwrap_or(0) as u32;
        32 * date + u32::from(self.genesis.incarnation % 32)
    }

    /// The user of a session that exists.
    pub fn user(&self, session: SessionSlot) -> User {
        self.roster.sessions[usize::from(session.0)].spec.user
    }

    /// A time as OUCH writes it: ns since the day's midnight.
    pub fn timestamp(&self, time: Nanos) -> u64 {
        time.since(self.genesis.midnight)
    }
}

/// Counts the weeks, which begin on Sunday. `day`: a [`Venue::number`].
pub fn week_of(day: u32) -> u32 {
    // 1970 began on a Thursday.
    (day / 32 + 4) / 7
}
