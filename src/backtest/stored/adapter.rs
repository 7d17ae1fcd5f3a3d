//! Adapts a stored day's commands to an exchange with another Genesis.
//!
//! Commands name sessions by their slots, and acts name requests by their numbers. Both may be other ones there. A bust names a
//! match by its number, so it cannot be played once the trades differ.

use super::commands::unreadable;
use super::{Busted, StoredCommand, StoredDay};
use crate::error::BacktestError;
use rialto_base::types::text::counted;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::act::{Act, Deed};
use rialto_exchange::command::{Command, kind};
use rialto_exchange::event::{Enacted, EventHead};
use rialto_load::recording::RecordingError;
use rialto_store::{LogIndex, Reader};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// A command for the other exchange.
pub(crate) enum Adapted<'a> {
    Command(Command<'a>),
    Act([u8; Act::SIZE]),
}

impl Adapted<'_> {
    #[inline]
    pub fn command(&self) -> Command<'_> {
        match self {
            Adapted::Command(command) => *command,
            Adapted::Act(bytes) => Command::Act(bytes),
        }
    }
}

pub(crate) struct Adapter {
    dir: PathBuf,
    /// By the day's slot: the user, and its slot in the other exchange once that is known.
    sessions: Vec<(User, Option<SessionSlot>)>,
    /// The day's events. They say which sessions acts have added.
    events: Reader,
    /// The symbols with which the day began.
    symbols: Vec<Symbol>,
    /// Users whose commands are left out, because engines take their place.
    replaced: Vec<User>,
    /// The numbers that acts have in the other exchange, where they differ.
    numbers: BTreeMap<Seq, Seq>,
    /// The day's acts that bust matches or correct prices.
    corrections: BTreeSet<Seq>,
    corrections_left_out: u64,
    /// The messages of each user that the other exchange lacks.
    homeless: BTreeMap<User, u64>,
}

impl Adapter {
    pub fn new(day: &StoredDay, replaced: Vec<User>) -> Result<Adapter, BacktestError> {
        let genesis = day.genesis();
        Ok(Adapter {
            dir: day.dir.clone(),
            sessions: genesis.sessions.iter().map(|spec| (spec.user, None)).collect(),
            events: day.view.log(LogIndex::Event).reader()?,
            symbols: genesis.symbols.iter().map(|spec| spec.symbol).collect(),
            replaced,
            numbers: BTreeMap::new(),
            corrections: BTreeSet::new(),
            corrections_left_out: 0,
            homeless: BTreeMap::new(),
        })
    }

    /// The command as the day has it.
    #[inline]
    pub fn decode<'a>(&self, stored: &'a StoredCommand) -> Result<Command<'a>, BacktestError> {
        Command::decode(stored.kind, stored.payload())
            .ok_or_else(|| unreadable(&self.dir, stored.seq))
    }

    /// The command for `exchange`; `None` if it is left out. `busted`: `None` if its matches may be other ones than the day's.
    #[inline]
    pub fn adapt<'a>(
        &mut self,
        stored: &'a StoredCommand,
        exchange: &Exchange,
        busted: Option<&Busted>,
    ) -> Result<Option<Adapted<'a>>, BacktestError> {
        let mut command = self.decode(stored)?;
        let session = match &mut command {
            Command::Message(head, _) | Command::MessageFrom(head, ..) => &mut head.session,
            Command::Login(login) => &mut login.session,
            Command::Logoff(logoff) => &mut logoff.session,
            Command::SessionDown(down) => &mut down.session,
            Command::Act(bytes) => return Ok(self.act(stored.seq, bytes, exchange, busted)),
            Command::SymbolState(state) => {
                let symbol = self.symbols.get(usize::from(state.locate.0).wrapping_sub(1));
                let mut listings = exchange.roster().symbols.iter();
                let at = listings.position(|listing| Some(&listing.spec.symbol) == symbol);
                let Some(at) = at else { return Ok(None) };
                state.locate = Locate(at as u16 + 1);
                return Ok(Some(Adapted::Command(command)));
            }
            _ => return Ok(Some(Adapted::Command(command))),
        };
        let slot = match self.sessions.get(usize::from(session.0)) {
            Some(&(_, Some(slot))) => Some(slot),
            _ => self.find_session(*session, stored.kind == kind::MESSAGE, exchange)?,
        };
        let Some(slot) = slot else { return Ok(None) };
        *session = slot;
        Ok(Some(Adapted::Command(command)))
    }

    /// `stored` has got the number `seq` in the other exchange.
    #[inline]
    pub fn note_number(&mut self, stored: &StoredCommand, seq: Seq) {
        if stored.kind == kind::ACT {
            self.numbers.insert(stored.seq, seq);
        }
    }

    #[cold]
    fn find_session(
        &mut self,
        slot: SessionSlot,
        is_message: bool,
        exchange: &Exchange,
    ) -> Result<Option<SessionSlot>, BacktestError> {
        while self.sessions.len() <= usize::from(slot.0) {
            let record =
                self.events.next().map_err(|cause| RecordingError::of_day(&self.dir, cause))?;
            // The day's own exchange has ignored such a command too.
            let Some(record) = record else { return Ok(None) };
            let body =
                record.payload.get(EventHead::SIZE..).filter(|_| record.kind == Enacted::KIND);
            if let Some(Deed::AddSession { user, .. }) =
                body.and_then(Enacted::get).and_then(|it| it.deed.open())
            {
                self.sessions.push((user, None));
            }
        }
        let (user, found) = &mut self.sessions[usize::from(slot.0)];
        if !self.replaced.contains(user) {
            let at = exchange.roster().sessions.iter().position(|access| access.spec.user == *user);
            *found = at.map(|at| SessionSlot(at as u16));
            if found.is_none() && is_message {
                *self.homeless.entry(*user).or_default() += 1;
            }
        }
        Ok(*found)
    }

    #[cold]
    fn act(
        &mut self,
        seq: Seq,
        bytes: &[u8; Act::SIZE],
        exchange: &Exchange,
        busted: Option<&Busted>,
    ) -> Option<Adapted<'static>> {
        let mut act = Act::get(bytes)?;
        let Some(mut deed) = act.deed.open() else { return Some(Adapted::Act(*bytes)) };
        let is_correction = match deed {
            Deed::Bust { .. } | Deed::BustRange { .. } | Deed::Price { .. } => {
                self.corrections.insert(seq);
                self.corrections_left_out += u64::from(busted.is_none());
                true
            }
            Deed::BustPart { .. } => true,
            Deed::Approve { request, .. } => self.corrections.contains(&request),
            _ => false,
        };
        if is_correction {
            busted?.adapt(&mut deed, exchange);
        }
        if let Deed::Approve { request, .. } | Deed::Decline { request } = &mut deed {
            *request = self.numbers.get(request).copied().unwrap_or(*request);
        }
        act.deed = deed.pack();
        Some(Adapted::Act(act.bytes()))
    }

    /// The messages of each user that the other exchange lacks.
    pub fn homeless(&self) -> &BTreeMap<User, u64> {
        &self.homeless
    }

    /// A sentence if busts or corrections of prices were left out.
    pub fn corrections_note(&self) -> Option<String> {
        let count = self.corrections_left_out;
        (count > 0).then(|| {
            format!(
                "busts and price corrections that were left out, because the trades differ: {count}"
            )
        })
    }

    /// All that was left out, a sentence each.
    pub fn notes(&self) -> Vec<String> {
        let homeless = self.homeless.iter().map(|(user, &messages)| {
            format!(
                "left out: {} of {user}, whom the configuration lacks",
                counted(messages, "message")
            )
        });
        self.corrections_note().into_iter().chain(homeless).collect()
    }
}
