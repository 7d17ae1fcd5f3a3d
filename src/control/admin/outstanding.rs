//! Shares outstanding: what all accounts together hold of a symbol. Whoever approves a transfer of shares is shown this figure.
//!
//! Within a day only deposits and withdrawals change it.

use rialto_base::types::Symbol;
use rialto_exchange::act::{Deed, Record};
use rialto_exchange::genesis::Genesis;
use std::collections::BTreeMap;

/// A deposit or a withdrawal of shares.
#[derive(Clone, Copy, Debug)]
pub struct ShareTransfer {
    /// Their symbol.
    pub symbol: Symbol,
    /// Below 0 for a withdrawal.
    change: i128,
}

impl ShareTransfer {
    /// `None` for any other deed.
    pub fn of(deed: Deed) -> Option<ShareTransfer> {
        let (symbol, change) = match deed {
            Deed::Deposit { symbol, amount, .. } => (symbol, i128::from(amount)),
            Deed::Withdraw { symbol, amount, .. } => (symbol, -i128::from(amount)),
            _ => return None,
        };
        (!symbol.is_blank()).then_some(ShareTransfer { symbol, change })
    }

    /// The shares outstanding after it, if they are `before` now.
    pub fn after(self, before: u64) -> u64 {
        clamped(i128::from(before) + self.change)
    }

    /// The reverse of [`ShareTransfer::after`].
    pub fn before(self, after: u64) -> u64 {
        clamped(i128::from(after) - self.change)
    }
}

fn clamped(shares: i128) -> u64 {
    u64::try_from(shares.max(0)).unwrap_or(u64::MAX)
}

/// The shares outstanding of all symbols of a day.
#[derive(Clone, Debug, Default)]
pub struct Outstanding(BTreeMap<Symbol, u64>);

impl Outstanding {
    /// After `acts`, the day's records so far. O(positions + acts).
    pub fn of(genesis: &Genesis, acts: &[Record]) -> Outstanding {
        let mut by_locate = vec![0_u64; genesis.symbols.len() + 1];
        for (locate, shares) in genesis.accounts.iter().flat_map(|account| &account.positions) {
            let sum = &mut by_locate[usize::from(locate.0)];
            *sum = sum.saturating_add(*shares);
        }
        let symbols = genesis.symbols.iter().map(|spec| spec.symbol);
        let mut all = Outstanding(symbols.zip(by_locate.into_iter().skip(1)).collect());
        acts.iter().filter(|act| act.is_done()).for_each(|act| all.apply(act.deed));
        all
    }

    /// Follows a deed that took effect.
    pub fn apply(&mut self, deed: Deed) {
        if let Some(transfer) = ShareTransfer::of(deed) {
            let shares = self.0.entry(transfer.symbol).or_default();
            *shares = transfer.after(*shares);
        }
    }

    /// 0 for a symbol of which nobody has shares.
    pub fn get(&self, symbol: Symbol) -> u64 {
        self.0.get(&symbol).copied().unwrap_or(0)
    }
}
