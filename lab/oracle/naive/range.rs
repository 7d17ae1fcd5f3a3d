//! Ranges of busts: their matches are gathered, judged by their sum, and told in steps.

use super::Naive;
use super::judge::refuse_if;
use super::money::{Change, summed};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, MatchRange, Refusal};
use rialto_exchange::event::{Lacking, Looked, Proposed};

/// Matches that are judged together at most, unless `orders_max` is lower.
const TOGETHER_MAX: u32 = 65_536;
/// Busts that one command tells.
const TOLD_MAX: usize = 64;

/// A match of the range that is under way.
#[derive(Clone, Copy)]
pub(super) struct Part {
    pub number: MatchNumber,
    /// `None` = it was busted before.
    bust: Option<Deed>,
}

impl Naive {
    /// Index of the record whose range is not taken back yet.
    pub(super) fn range_under_way(&self) -> Option<usize> {
        let is_under_way =
            |deed| matches!(deed, Deed::BustRange { range, .. } if range.is_under_way());
        self.records.iter().position(|record| record.is_done() && is_under_way(record.deed))
    }

    fn range_mut(&mut self, at: usize) -> &mut MatchRange {
        let Deed::BustRange { range, .. } = &mut self.records[at].deed else {
            unreachable!("only of ranges")
        };
        range
    }

    /// A part of a range, whose act has the id `after`.
    pub(super) fn bust_part(&mut self, after: u64, part: Deed) {
        let Some(at) = self.range_under_way().filter(|_| !self.is_booked) else { return };
        let (range, Deed::BustPart { number, price, quantity, buyer, seller, standing }) =
            (*self.range_mut(at), part)
        else {
            unreachable!("only of parts")
        };
        let taken = self.parts.back().map_or(range.through, |part| part.number);
        if after != taken.0 || number.0 <= after || number.0 > range.last.0 {
            return;
        }
        let deed =
            Deed::Bust { number, symbol: range.symbol, price, quantity, buyer, seller, standing };
        let busts = |naive: &Naive| Vec::from_iter(naive.parts.iter().filter_map(|part| part.bust));
        let is_beyond =
            !range.has_price(price) || range.done + busts(self).len() as u32 == range.count;
        let verdict = self.check_deed(&deed).and_then(|()| self.check_match(&deed));
        if !self.rules.sums_ranges() {
            let verdict = verdict.and_then(|()| self.check_bust(&deed));
            let verdict = verdict.and(refuse_if(is_beyond, Refusal::BadValue));
            return self.answer_part(at, number, verdict, |naive| match verdict {
                Ok(()) => naive.bust(&deed),
                Err(Refusal::Lacks) => naive.say_lacking(at, &naive.reversal(&deed)),
                Err(_) => {}
            });
        }
        let bust = match verdict.and(refuse_if(is_beyond, Refusal::BadValue)) {
            Ok(()) => Some(deed),
            Err(Refusal::Busted) => None,
            refused => {
                self.parts.clear();
                return self.answer_part(at, number, refused, |_| {});
            }
        };
        self.parts.push_back(Part { number, bust });
        self.say(Proposed { deed: part.pack() });
        let most = self.genesis.capacities.orders_max.min(TOGETHER_MAX);
        if number != range.last && self.parts.len() < most as usize {
            return;
        }
        let changes = summed(busts(self).iter().flat_map(|bust| self.reversal(bust)).collect());
        let verdict = self.check_changes(&changes);
        if verdict.is_err() {
            self.parts.clear();
            return self.answer_part(at, number, verdict, |naive| naive.say_lacking(at, &changes));
        }
        self.give_all_back(changes);
        self.is_booked = true;
        self.tell_busts();
    }

    /// One step of a range whose cash and shares have gone back.
    pub(super) fn tell_busts(&mut self) {
        let count = if self.is_booked { self.parts.len().min(TOLD_MAX) } else { 0 };
        for Part { number, bust } in Vec::from_iter(self.parts.drain(..count)) {
            let at = self.range_under_way().expect("it has matches to tell");
            let verdict = refuse_if(bust.is_none(), Refusal::Busted);
            self.answer_part(at, number, verdict, |naive| {
                bust.iter().for_each(|it| naive.tell_bust(it))
            });
        }
        self.is_booked &= !self.parts.is_empty();
    }

    /// Notes the verdict in the record with the index `at`, makes its `effects`, and says it.
    fn answer_part(
        &mut self,
        at: usize,
        number: MatchNumber,
        verdict: Result<(), Refusal>,
        effects: impl FnOnce(&mut Naive),
    ) {
        let range = self.range_mut(at);
        match verdict {
            Ok(()) => (range.through, range.done) = (number, range.done + 1),
            Err(Refusal::Busted) => range.through = number,
            Err(refusal) => range.refusal = refusal as u8,
        }
        effects(self);
        let refusal = verdict.err().map_or(0, |refusal| refusal as u8);
        self.say(Looked { id: number.0, by: Alpha::BLANK, refusal, zero: [0; 7] });
    }

    fn say_lacking(&mut self, at: usize, changes: &[Change]) {
        if let Some(lacking) = self.lacking(changes) {
            self.say(Lacking { act: self.records[at].acted.number, ..lacking });
        }
    }
}
