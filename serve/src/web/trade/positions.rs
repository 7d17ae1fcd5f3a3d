//! What the shares of an account have cost, and what they are worth.

use super::Trading;
use super::keys::Caller;
use crate::live::records::Records;
use crate::live::records::accounts::{Account, Average, Position};
use crate::live::records::companies::Company;
use crate::live::records::market::SymbolRecords;
use crate::past::history::costs::Averages;
use crate::past::history::not_ready;
use crate::web::http::Problem;
use rialto_base::types::*;
use std::sync::Arc;

/// A position with its prices.
pub struct Valued {
    pub symbol: Symbol,
    pub company: Arc<Company>,
    pub position: Position,
    /// Of the shares that are held. `None` = not known: the symbol has had no price, or past days cannot be read.
    pub average: Option<Average>,
    /// See [`worth`].
    pub price: Option<Price>,
    pub previous_close: Option<Price>,
}

impl Valued {
    /// In 1/10,000.
    pub fn cost(&self) -> Option<u64> {
        self.average.map(|average| average.times(self.position.shares()))
    }

    /// In 1/10,000.
    pub fn value(&self) -> Option<u64> {
        self.price.map(|price| value(price, self.position.shares()))
    }
}

/// Price x shares, in 1/10,000.
pub fn value(price: Price, shares: u64) -> u64 {
    u64::from(price.0).saturating_mul(shares)
}

/// What a share is worth now: the last price, or else the one with which the day began.
pub fn worth(symbol: &SymbolRecords) -> Option<Price> {
    symbol.statistics.last.or(symbol.statistics.reference())
}

impl Trading {
    /// The caller's positions with shares, or with trades today. With the reason, if past days are lacking or cannot be read now: then
    /// only averages that do not depend on them are known.
    pub(super) async fn positions(
        &self,
        caller: &Caller,
    ) -> Result<(Vec<Valued>, Option<Problem>), Problem> {
        let (today, companies) =
            self.read(|records| (records.today(), records.companies().clone()))?;
        let owner = self.owner(caller)?;
        let morning = self.history.aside(move |history| {
            let days = history.past(today)?.into_iter();
            let days = days.map(|(day, has_files)| has_files.then_some(day).ok_or(day));
            let days = days.collect::<Result<Vec<_>, _>>().map_err(not_ready)?;
            let lacking = owner.lacking(history, today)?.filter(|lacking| !lacking.were_removed);
            let gap = lacking.map(|lacking| lacking.first);
            Ok((history.costs.after((days, gap), (today, &companies), owner.account)?, lacking))
        });
        let morning = morning.await;
        self.read_account(caller, |records, account| {
            let morning = if records.today() == today { morning } else { Err(not_ready(today)) };
            match morning {
                Ok((morning, lacking)) => (
                    valued(records, account, Some(&morning)),
                    lacking.map(|lacking| lacking.refusal()),
                ),
                Err(problem) => (valued(records, account, None), Some(problem)),
            }
        })
    }
}

fn valued(records: &Records, account: &Account, morning: Option<&Averages>) -> Vec<Valued> {
    let references = &records.genesis().references;
    let all = account.ledger.positions.iter().filter(|(_, p)| p.shares() + p.bought + p.sold > 0);
    let all = all.filter_map(|(locate, position)| {
        let symbol = records.market.symbol(*locate)?;
        let previous_close = symbol.statistics.previous_close;
        let morning = morning.and_then(|averages| {
            averages.known.get(&symbol.spec.symbol.text()).copied().or_else(|| {
                // As today's file of costs will have it.
                let reference = references.binary_search_by_key(locate, |known| known.locate);
                let reference = reference.ok().map(|index| references[index].price);
                let first = reference.or(symbol.statistics.reference()).or(symbol.statistics.open);
                first.filter(|_| !averages.has_gap).map(Average::from)
            })
        });
        Some(Valued {
            symbol: symbol.spec.symbol,
            company: records.company(symbol.spec.symbol),
            position: *position,
            average: position.basis().average(morning).filter(|_| position.shares() > 0),
            price: worth(symbol),
            previous_close,
        })
    });
    all.collect()
}
