//! The weights of the breakers' index in the closing file, so that they can follow splits. Must not know the next configuration.

use super::Closing;
use crate::Exchange;
use crate::genesis::SplitRatio;
use rialto_base::types::*;
use std::collections::BTreeMap;

/// What a symbol has counted for in the index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IndexWeight {
    /// What the configuration said. Another value means that somebody has edited it.
    pub configured: u32,
    /// The splits since it says so, without those of the coming night.
    pub splits: SplitRatio,
}

impl IndexWeight {
    pub(super) fn line(&self) -> String {
        format!("{}\t{}\t{}", self.configured, self.splits.new, self.splits.old)
    }

    pub(super) fn read<'a>(mut fields: impl Iterator<Item = &'a str>) -> Option<IndexWeight> {
        let mut next = || fields.next()?.parse().ok().filter(|&shares: &u32| shares > 0);
        Some(IndexWeight { configured: next()?, splits: SplitRatio { new: next()?, old: next()? } })
    }
}

/// Of each symbol of the day's index.
pub(super) fn weights(exchange: &Exchange) -> BTreeMap<Symbol, IndexWeight> {
    let trading = &exchange.genesis().trading;
    let breakers = trading.breakers.iter().filter(|_| exchange.rules().index_follows_splits());
    let entry = |&(locate, configured): &(Locate, u32)| {
        let weight = IndexWeight { configured, splits: trading.split_of(locate) };
        (exchange.roster().listing(locate).spec.symbol, weight)
    };
    breakers.flat_map(|breakers| &breakers.weights).map(entry).collect()
}

impl Closing {
    /// The splits that apply to a symbol's weight on the next day, if the configuration then says `configured`. A weight that is
    /// new or edited counts the shares of that day, so none applies.
    pub fn next_splits(&self, symbol: Symbol, configured: u32) -> SplitRatio {
        let kept = self.weights.get(&symbol).filter(|weight| weight.configured == configured);
        let Some(IndexWeight { splits, .. }) = kept else { return SplitRatio::NONE };
        let action = self.actions.iter().find(|action| action.symbol == symbol && action.done);
        action.map_or(*splits, |it| splits.then(SplitRatio { new: it.new, old: it.old }))
    }
}
