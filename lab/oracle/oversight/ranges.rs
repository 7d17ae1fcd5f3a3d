//! Oversight of ranges of busts: one is refused only if an account cannot bear its sum, and then nothing of it goes back.

use super::{Breach, Match, ensure};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, MatchRange, Refusal};
use rialto_exchange::event::{Broken, Event, EventBody, Executed, Lacking};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use std::collections::BTreeMap;

/// An account's cash, or with a locate its shares.
type Holding = (AccountSlot, Option<Locate>);

/// The range that is under way.
struct UnderWay {
    /// The number of its act.
    act: Seq,
    range: MatchRange,
    /// Its matches that have gone back.
    taken: u32,
    /// Its parts that the exchange has named.
    named: u32,
    /// One of these is not as its match was. Tests send such parts.
    is_made_up: bool,
}

/// Keeps each match of the day. A range that is refused costs O(matches between its numbers).
pub(super) struct Ranges {
    /// The account that gets the fees.
    venue: Option<AccountSlot>,
    /// Longer ranges are judged piece by piece.
    together_max: u32,
    owned: BTreeMap<Holding, i128>,
    /// Those that stand, by number.
    matches: BTreeMap<u64, [Fill; 2]>,
    under_way: Option<UnderWay>,
}

/// One side of a match.
#[derive(Clone, Copy)]
struct Fill {
    account: AccountSlot,
    locate: Locate,
    side: Side,
    quantity: Quantity,
    price: Price,
    fee: i64,
}

impl From<Executed> for Fill {
    fn from(Executed { account, locate, side, quantity, price, fee, .. }: Executed) -> Fill {
        Fill { account, locate, side, quantity, price, fee }
    }
}

/// What one side of a match has gained. `venue`: the account that gets the fees.
fn gains(m: &Fill, venue: Option<AccountSlot>) -> impl Iterator<Item = (Holding, i128)> + use<> {
    let shares = i128::from(m.quantity.0) * if m.side == Side::Buy { 1 } else { -1 };
    let (cash, fee) = (-shares * i128::from(m.price.0), i128::from(m.fee));
    let own = [((m.account, Some(m.locate)), shares), ((m.account, None), cash - fee)];
    own.into_iter().chain(venue.map(|venue| ((venue, None), fee)))
}

impl Ranges {
    pub(super) fn new(genesis: &Genesis) -> Ranges {
        let mut owned = BTreeMap::new();
        for (slot, account) in (0..).map(AccountSlot).zip(&genesis.accounts) {
            owned.insert((slot, None), account.cash.0.into());
            owned.extend(
                account
                    .positions
                    .iter()
                    .map(|&(at, shares)| ((slot, Some(at)), i128::from(shares))),
            );
        }
        Ranges {
            venue: genesis.trading.fees.as_ref().map(|fees| fees.account),
            together_max: genesis.capacities.orders_max.min(65_536),
            owned,
            matches: BTreeMap::new(),
            under_way: None,
        }
    }

    /// True from the act of a range until its last match has gone back, or one is refused.
    pub(super) fn is_under_way(&self) -> bool {
        self.under_way.is_some()
    }

    fn book(&mut self, m: &Fill, sign: i128) {
        for (holding, gain) in gains(m, self.venue) {
            *self.owned.entry(holding).or_default() += sign * gain;
        }
    }

    /// The next event, and the match that it completes. `roster` has followed it.
    pub(super) fn on_event(
        &mut self,
        event: &Event,
        matched: Option<Match>,
        roster: &Roster,
    ) -> Result<(), Breach> {
        self.matches
            .extend(matched.map(|it| (it.sides[0].match_number.0, it.sides.map(Fill::from))));
        match event.body {
            EventBody::Executed(m) => self.book(&m.into(), 1),
            EventBody::Broken(Broken {
                match_number,
                account,
                locate,
                side,
                quantity,
                price,
                fee,
                ..
            }) => {
                self.matches.remove(&match_number.0);
                self.book(&Fill { account, locate, side, quantity, price, fee }, -1);
            }
            EventBody::Enacted(m) => m
                .deed
                .open()
                .into_iter()
                .for_each(|deed| self.on_deed(event.head.command, deed, roster)),
            EventBody::Proposed(m) => {
                if let Some(Deed::BustPart { number, price, quantity, .. }) = m.deed.open()
                    && let Some(under_way) = &mut self.under_way
                {
                    let is_other =
                        |[it, _]: &[Fill; 2]| (it.price, it.quantity) != (price, quantity);
                    under_way.is_made_up |= self.matches.get(&number.0).is_some_and(is_other);
                    under_way.named += 1;
                }
            }
            EventBody::Lacking(m) => return ensure(!self.can_bear(&m, roster), Breach::RangeSum),
            EventBody::Looked(m) if m.by.is_blank() => {
                let Some(under_way) = &mut self.under_way else { return Ok(()) };
                under_way.taken += u32::from(m.refusal == 0);
                let is_refused = m.refusal != 0 && m.refusal != Refusal::Busted as u8;
                let is_whole = under_way.taken == 0 || under_way.named >= self.together_max;
                ensure(!is_refused || is_whole, Breach::RangeSum)?;
                self.under_way.take_if(|it| is_refused || m.id == it.range.last.0);
            }
            _ => {}
        }
        Ok(())
    }

    fn on_deed(&mut self, act: Seq, deed: Deed, roster: &Roster) {
        match deed {
            Deed::BustRange { range, .. } => {
                self.under_way =
                    Some(UnderWay { act, range, taken: 0, named: 0, is_made_up: false });
            }
            Deed::Deposit { account, symbol, amount, .. }
            | Deed::Withdraw { account, symbol, amount, .. } => {
                let sign = if matches!(deed, Deed::Deposit { .. }) { 1 } else { -1 };
                if let Some(account) = roster.account(account) {
                    *self.owned.entry((account, roster.locate(symbol))).or_default() +=
                        sign * i128::from(amount);
                }
            }
            _ => {}
        }
    }

    /// True when the account that is said to lack something has all that the range takes from it.
    fn can_bear(&self, lacking: &Lacking, roster: &Roster) -> bool {
        let is_plain = |it: &&UnderWay| {
            it.act == lacking.act && !it.is_made_up && it.named < self.together_max
        };
        let Some(UnderWay { range, .. }) = self.under_way.as_ref().filter(is_plain) else {
            return false;
        };
        let Some(account) = roster.account(lacking.account) else { return false };
        let (holding, locate) =
            ((account, roster.locate(lacking.symbol)), roster.locate(range.symbol));
        let sides = self.matches.range(range.first.0..=range.last.0).flat_map(|(_, sides)| sides);
        let sides = sides.filter(|m| Some(m.locate) == locate && range.has_price(m.price));
        let gained = sides.flat_map(|m| gains(m, self.venue)).filter(|gain| gain.0 == holding);
        self.owned.get(&holding).copied().unwrap_or(0) >= gained.map(|gain| gain.1).sum()
    }
}
