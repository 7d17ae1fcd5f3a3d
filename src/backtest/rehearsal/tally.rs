//! One of the two exchanges of a rehearsal, with the figures of its events.

use super::Trades;
use crate::stored::Busted;
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::command::Command;
use rialto_exchange::event::{CanceledBy, Event, EventBody, EventSink};
use rialto_exchange::genesis::{Genesis, GenesisError, StoredGenesis};
use std::collections::BTreeMap;

pub(super) struct Market {
    exchange: Exchange,
    tally: Tally,
}

/// The figures of a day, by names.
pub(super) struct Figures {
    pub rejections: BTreeMap<u16, u64>,
    pub trades: BTreeMap<Symbol, Trades>,
    pub closes: BTreeMap<Symbol, Option<Price>>,
    pub fees: BTreeMap<Alpha<4>, i128>,
}

#[derive(Default)]
struct Tally {
    rejections: BTreeMap<u16, u64>,
    trades: BTreeMap<Locate, Trades>,
    fees: BTreeMap<AccountSlot, i128>,
    busted: Busted,
    /// A hash of all executions, in their order. It has no slots and no locates, which differ between configurations.
    trades_chain: u64,
    /// A sum of hashes of all executions, busts, rejections and cancels.
    orders_chain: u64,
}

fn hash(words: [u64; 3]) -> u64 {
    words
        .into_iter()
        .fold(0, |hash, word| (hash.rotate_left(23) ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15))
}

impl EventSink for Tally {
    fn emit(&mut self, _time: Nanos, event: &Event) {
        let pair = |urn: Urn, shares: Quantity| u64::from(urn.0) << 32 | u64::from(shares.0);
        let words = match event.body {
            EventBody::Executed(e) => {
                *self.fees.entry(e.account).or_default() += i128::from(e.fee);
                self.busted.note(&e);
                if e.side == Side::Buy {
                    let trades = self.trades.entry(e.locate).or_default();
                    trades.matches += 1;
                    trades.shares += u64::from(e.quantity.0);
                }
                self.trades_chain =
                    hash([self.trades_chain, pair(e.urn, e.quantity), e.price.0.into()]);
                [1, pair(e.urn, e.quantity), e.price.0.into()]
            }
            EventBody::Broken(e) => {
                *self.fees.entry(e.account).or_default() -= i128::from(e.fee);
                if e.side == Side::Buy {
                    let trades = self.trades.entry(e.locate).or_default();
                    trades.matches = trades.matches.saturating_sub(1);
                    trades.shares = trades.shares.saturating_sub(e.quantity.0.into());
                }
                [2, pair(e.urn, e.quantity), e.price.0.into()]
            }
            EventBody::Rejected(e) => {
                *self.rejections.entry(e.reason).or_default() += 1;
                [3, e.urn.0.into(), e.reason.into()]
            }
            // What is left at the day's end follows from all that came before.
            EventBody::Canceled(e) if e.by != CanceledBy::EndOfDay as u8 => {
                [4, pair(e.urn, e.decrement), e.reason.into()]
            }
            _ => return,
        };
        self.orders_chain = self.orders_chain.wrapping_add(hash(words));
    }
}

impl Market {
    /// Applies `genesis` as command `seq` at `time`. It remembers the matches of `busted`.
    pub fn open(
        genesis: &StoredGenesis,
        seq: Seq,
        time: Nanos,
        busted: Busted,
    ) -> Result<Market, GenesisError> {
        let mut market = Market {
            exchange: Exchange::of_day(genesis)?,
            tally: Tally { busted, ..Tally::default() },
        };
        market.apply(seq, time, &Command::Genesis(genesis.bytes()));
        Ok(market)
    }

    /// Lets each symbol's calls end as they did on `day`. Their random part follows the locate, which a new listing moves.
    pub fn draw_ends_of(&mut self, day: &Genesis) {
        let of_day = BTreeMap::from_iter(day.symbols.iter().map(|spec| spec.symbol).zip(1..));
        let own = self.exchange.genesis().symbols.iter().zip(1..);
        // Those that acts add follow.
        let added = (day.symbols.len() + 1..=day.symbols_max()).map(|locate| locate as u16);
        let locates = own.map(|(spec, own)| *of_day.get(&spec.symbol).unwrap_or(&own)).chain(added);
        self.exchange.draw_ends_as(locates.map(Locate).collect());
    }

    pub fn apply(&mut self, seq: Seq, time: Nanos, command: &Command<'_>) {
        self.exchange.apply_dyn(seq, time, command, &mut self.tally);
    }

    pub fn exchange(&self) -> &Exchange {
        &self.exchange
    }

    pub fn busted(&self) -> &Busted {
        &self.tally.busted
    }

    pub fn trades_chain(&self) -> u64 {
        self.tally.trades_chain
    }

    pub fn orders_chain(&self) -> u64 {
        self.tally.orders_chain
    }

    pub fn close(self) -> Figures {
        let (roster, Tally { rejections, trades, fees: by_account, .. }) =
            (self.exchange.roster(), self.tally);
        let symbol = |locate: Locate| roster.symbols[usize::from(locate.0) - 1].spec.symbol;
        let mut fees = BTreeMap::new();
        for (account, fee) in by_account {
            let firm = roster.accounts[usize::from(account.0)].firm;
            *fees.entry(roster.firms[usize::from(firm)].name).or_default() += fee;
        }
        let locates = (1..=roster.symbols.len() as u16).map(Locate);
        Figures {
            rejections,
            trades: trades.into_iter().map(|(locate, trades)| (symbol(locate), trades)).collect(),
            closes: locates
                .map(|locate| (symbol(locate), self.exchange.last_price(locate)))
                .collect(),
            fees,
        }
    }
}
