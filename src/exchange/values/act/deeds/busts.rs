//! What a bust says beside its match: the price that stands without it, and a range of matches.

use super::values::Refusal;
use rialto_base::types::*;

layout! {
    /// What a symbol's price of record is without a match and all later ones. The exchange keeps no past matches, so the
    /// sender finds it in the event log.
    pub struct Standing: 8 {
        /// How many match numbers earlier the last match that stands is. 0 = an operator has set the price since.
        0 back: u32,
        /// Its price; 0 = there is none.
        4 price: Price,
    }
}

nested!(Standing);

impl Standing {
    /// Nothing stands, or the sender does not know.
    pub const NONE: Standing = Standing { back: 0, price: Price(0) };

    /// For the match `number`: the price of the earlier match `source`, or with a source of 0 that of an operator.
    pub fn before(number: MatchNumber, (source, price): (MatchNumber, Price)) -> Standing {
        let back = u32::try_from(number.0.saturating_sub(source.0)).ok().filter(|_| source.0 != 0);
        Standing { back: back.unwrap_or(0), price }
    }

    /// The source and the price that [`Standing::before`] got for the match `number`.
    pub fn of(self, number: MatchNumber) -> (MatchNumber, Price) {
        let source = number.0.checked_sub(self.back.into()).filter(|_| self.back != 0);
        (MatchNumber(source.unwrap_or(0)), self.price)
    }
}

layout! {
    /// The matches of one symbol between two numbers, with the progress of their bust.
    pub struct MatchRange: 49 {
        /// The symbol.
        0 symbol: Symbol,
        /// Number of the first match.
        8 first: MatchNumber,
        /// Number of the last match.
        16 last: MatchNumber,
        /// Only matches below this price, or above `above`. Both 0 = all.
        24 below: Price,
        /// See `below`; 0 = no upper limit.
        28 above: Price,
        /// The matches that stood when it was asked for.
        32 count: u32,
        /// Of these, how many this bust has taken back. The exchange sets this field and the next two.
        36 done: u32,
        /// Up to this number all its matches are busted.
        40 through: MatchNumber,
        /// The `Refusal` of the match at which it has stopped, or 0.
        48 refusal: u8,
    }
}

nested!(MatchRange);

impl MatchRange {
    /// The same range before its first match is taken back.
    pub fn unbegun(self) -> MatchRange {
        MatchRange {
            done: 0,
            through: MatchNumber(self.first.0.saturating_sub(1)),
            refusal: 0,
            ..self
        }
    }

    /// True when a match of its symbol and its numbers belongs to it by this price.
    pub fn has_price(&self, price: Price) -> bool {
        let (below, above) = (self.below.0, self.above.0);
        (below, above) == (0, 0) || price.0 < below || (above != 0 && price.0 > above)
    }

    /// True until its last match is taken back, or one is refused.
    pub fn is_under_way(&self) -> bool {
        self.through.0 < self.last.0 && self.refusal == 0
    }

    /// Follows the exchange's answer to the part with this number. A match that is busted already is passed over.
    pub(crate) fn advance(&mut self, number: MatchNumber, refusal: u8) {
        self.done = self.done.saturating_add((refusal == 0).into());
        if refusal == 0 || refusal == Refusal::Busted as u8 {
            self.through = number;
        } else {
            self.refusal = refusal;
        }
    }
}
