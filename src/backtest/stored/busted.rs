//! The matches that a stored day's busts name, as another exchange has made them.
//!
//! A bust carries the accounts and the fees of its match, and both may be other ones there. The commands are read once ahead, so
//! that only these matches are remembered.

use super::StoredDay;
use crate::error::BacktestError;
use rialto_base::types::{AccountSlot, MatchNumber, Side};
use rialto_exchange::Exchange;
use rialto_exchange::act::{Act, Deed};
use rialto_exchange::command::{Command, kind};
use rialto_exchange::event::Executed;
use std::collections::BTreeMap;

/// The account and the fee of each match's buyer, and of its seller.
#[derive(Default)]
pub(crate) struct Busted(BTreeMap<MatchNumber, [Option<(AccountSlot, i64)>; 2]>);

impl Busted {
    pub fn of(day: &StoredDay) -> Result<Busted, BacktestError> {
        let (mut busted, mut commands) = (Busted::default(), day.commands()?);
        while let Some(stored) = commands.peek() {
            if stored.kind == kind::ACT
                && let Some(Command::Act(bytes)) = Command::decode(stored.kind, stored.payload())
                && let Some(Deed::Bust { number, .. } | Deed::BustPart { number, .. }) =
                    Act::get(bytes).and_then(|act| act.deed.open())
            {
                busted.0.insert(number, [None; 2]);
            }
            commands.advance()?;
        }
        Ok(busted)
    }

    /// Takes an execution of the other exchange.
    #[inline]
    pub fn note(&mut self, executed: &Executed) {
        if let Some(sides) = self.0.get_mut(&executed.match_number) {
            sides[usize::from(executed.side != Side::Buy)] = Some((executed.account, executed.fee));
        }
    }

    /// Gives a bust the accounts and the fees that its match has in `exchange`.
    pub fn adapt(&self, deed: &mut Deed, exchange: &Exchange) {
        let (Deed::Bust { number, buyer, seller, .. }
        | Deed::BustPart { number, buyer, seller, .. }) = deed
        else {
            return;
        };
        for (party, side) in
            [buyer, seller].into_iter().zip(self.0.get(number).into_iter().flatten())
        {
            if let &Some((account, fee)) = side {
                party.account = exchange.roster().accounts[usize::from(account.0)].name;
                party.fee = fee;
            }
        }
    }
}
