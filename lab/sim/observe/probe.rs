//! Probe: what both exchanges make of commands that the log does not have, tried on copies.
//!
//! Consumes copies of the naive and of the fast exchange and the last messages of the log; produces
//! the first difference. Behind the gateway many rules of the exchange are a second line (a logoff
//! with a wrong number, a message of another login, a number too far ahead), halts and void commands
//! are rare, and few sessions have more orders than one command cancels: here
//! each is met with the books that the day has made.

mod commands;
mod crowd;

use crate::{Dice, deeds};
use commands::command;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::act::{Act, Deed};
use rialto_exchange::command::{Command, MessageBody, Phase};
use rialto_exchange::event::Event;
use rialto_oracle::Naive;
use std::collections::VecDeque;

/// Commands of one probe.
const COMMANDS: u64 = 24;
/// Continues that follow an end of day at most.
const CONTINUES: usize = 6;

/// Applies commands of its own choice, the same from the same state, to both; they must agree after
/// each. `recent`: bodies that clients sent lately, not empty. `busts`: those of the last matches.
/// Panics as the models' own checks do.
pub fn probe(
    naive: Naive,
    fast: Exchange,
    (recent, busts): (&[MessageBody], &VecDeque<Deed>),
    (seq, time): (u64, Nanos),
) -> Result<(), String> {
    let mut dice = Dice::new(naive.state_hash(), "probe");
    let login_at = time.plus(5_000_000_000);
    let (made, got) = Default::default();
    let mut pair = Pair { naive, fast, number: seq, time, login_at, made, got };
    // A share of the probes is about sessions and halts more than about orders, and of one session.
    let sessions = pair.naive.today().sessions.len() as u64;
    let mut focus = dice.percent(35).then(|| SessionSlot(dice.below(sessions) as u16));
    // Far prices are rare: a venue that has them is asked for more.
    let wide = dice.percent(10) && pair.wide_symbols().next().is_some();
    if dice.percent(5) || wide {
        let mut slots = pair.some_sessions(&mut dice);
        pair.crowd(&mut dice, &slots)?;
        // Again, the same in another order or others: what the one before has left behind.
        while dice.percent(50) {
            match dice.percent(70) {
                true => dice.shuffle(&mut slots),
                false => slots = pair.some_sessions(&mut dice),
            }
            pair.crowd(&mut dice, &slots)?;
        }
        focus = Some(dice.pick(&slots));
    }
    if pair.has_acts() && dice.percent(5) {
        pair.long_sweep(&mut dice)?;
    }
    let orders = pair.naive.open_views();
    let has_trading = pair.naive.genesis().trading.any();
    let snapshot_at = dice.below(2 * COMMANDS);
    for at in 0..COMMANDS {
        if at == snapshot_at {
            pair.go_through_a_snapshot()?;
        }
        if pair.has_acts() && dice.percent(30) {
            pair.apply(
                &Command::Act(&deeds::act(&mut dice, &pair.naive, pair.time).bytes()),
                false,
            )?;
        }
        if has_trading && dice.percent(25) {
            pair.move_the_day_on(&mut dice, busts)?;
        }
        let command = command(&mut dice, &pair.naive, &orders, recent, pair.time, focus);
        pair.apply(&command, dice.percent(3))?;
    }
    if dice.percent(30) {
        pair.apply(&Command::EndOfDay, false)?;
        for _ in 0..CONTINUES {
            pair.apply(&Command::Continue, false)?;
        }
    }
    pair.same_views()?;
    pair.naive.check();
    pair.fast.check();
    Ok(())
}

/// Both exchanges, and what they made of the last command.
struct Pair {
    naive: Naive,
    fast: Exchange,
    number: u64,
    time: Nanos,
    /// Last login of a crowd.
    login_at: Nanos,
    made: Vec<Event>,
    got: Vec<Event>,
}

impl Pair {
    fn has_acts(&self) -> bool {
        self.naive.genesis().admin.room.acts > 0
    }

    /// A Tick up to 3 s later, any phase, or an operator's call, breaker or bust.
    fn move_the_day_on(&mut self, dice: &mut Dice, busts: &VecDeque<Deed>) -> Result<(), String> {
        match dice.below(10) {
            0..3 if self.has_acts() => {
                let deed = deeds::Names::of(self.naive.today()).trading_deed(dice, busts).pack();
                let act =
                    Act { deed, lapse_seconds: 0, ..deeds::act(dice, &self.naive, self.time) };
                self.apply(&Command::Act(&act.bytes()), false)
            }
            3..5 => {
                let phase = dice.pick(&[Phase::OpeningCall, Phase::Open, Phase::ClosingCall]);
                self.apply(&Command::Phase(phase), false)
            }
            _ => {
                self.time = self.time.plus(dice.between(0, 3_000_000_000));
                self.apply(&Command::Tick, false)
            }
        }
    }

    /// Both do the next command, perhaps as one that was voided.
    fn apply(&mut self, command: &Command<'_>, void: bool) -> Result<(), String> {
        self.number += 1;
        let (seq, time) = (Seq(self.number), self.time);
        self.made.clear();
        self.got.clear();
        if void {
            self.naive.apply_void(seq, time, command, &mut self.made);
            self.fast.apply_void(seq, time, command, &mut self.got);
        } else {
            self.naive.apply(seq, time, command, &mut self.made);
            self.fast.apply_dyn(seq, time, command, &mut self.got);
        }
        let hashes = (self.naive.state_hash(), self.fast.state_hash());
        let wanted = (self.naive.continue_wanted(), self.fast.continue_wanted());
        if self.made == self.got && hashes.0 == hashes.1 && wanted.0 == wanted.1 {
            return Ok(());
        }
        let at = self.made.iter().zip(&self.got).position(|(a, b)| a != b);
        let at = at.unwrap_or(self.made.len().min(self.got.len()));
        let (expected, got) = (self.made.get(at), self.got.get(at));
        Err(format!(
            "{command:?} (void {void}) tried after command {}: event {at}: expected {expected:?}, \
             got {got:?}, hashes {hashes:x?}, continue wanted {wanted:?}",
            self.number - 1
        ))
    }

    /// The fast exchange goes on from its snapshot: what was halted, closed or waits stays so.
    fn go_through_a_snapshot(&mut self) -> Result<(), String> {
        let mut bytes = Vec::new();
        self.fast.save(&mut bytes);
        let restored = Exchange::restore(self.fast.stored_genesis(), &bytes);
        self.fast = restored.map_err(|error| format!("after {}: {error}", self.number))?;
        Ok(())
    }

    /// What the state hash does not cover is the same in both.
    fn same_views(&self) -> Result<(), String> {
        let genesis = self.naive.today();
        for locate in (1..=genesis.symbols.len() as u16).map(Locate) {
            let (expected, got) = (self.naive.last_price(locate), self.fast.last_price(locate));
            // A snapshot of core version 1 has no last prices: they are known again from the next match on.
            if expected != got && (self.fast.prices_known() || got.is_some()) {
                return Err(format!(
                    "after {}: last price of {locate:?} {expected:?}, got {got:?}",
                    self.number
                ));
            }
        }
        if self.naive.open_views() != self.fast.open_views() {
            return Err(format!("after {}: other open orders", self.number));
        }
        for slot in (0..genesis.sessions.len() as u16).map(SessionSlot) {
            let (expected, got) = (self.naive.session(slot), self.fast.session(slot));
            if expected != got {
                return Err(format!("after {}: {expected:?}, got {got:?}", self.number));
            }
        }
        for slot in (0..genesis.accounts.len() as u16).map(AccountSlot) {
            let (expected, got) = (self.naive.account(slot), self.fast.account(slot));
            if expected != got {
                return Err(format!("after {}: {expected:?}, got {got:?}", self.number));
            }
        }
        Ok(())
    }
}
