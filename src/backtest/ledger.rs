//! Keeps the accounts of a backtest. Consumes its event log; produces the [`Outcome`]. Must not know what the engines were told.

use crate::outcome::{Execution, Outcome, Position};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::event::{EventHead, Executed, Rejected};
use rialto_load::traders::OrderName;
use rialto_store::{ReadError, Reader};
use std::collections::{BTreeMap, VecDeque};

/// An execution of the recording: the command that stands for it, and the resting order that it should trade with.
pub(crate) struct Expected {
    pub command: Seq,
    pub resting: OrderName,
    pub quantity: Quantity,
}

pub(crate) struct Ledger {
    events: Reader,
    accounts: Accounts,
}

struct Accounts {
    /// The slots of [`Outcome::engines`].
    sessions: Vec<SessionSlot>,
    expected: VecDeque<Expected>,
    /// By engine and symbol.
    positions: BTreeMap<(usize, Locate), Position>,
    outcome: Outcome,
}

impl Ledger {
    pub fn new(events: Reader, engines: impl Iterator<Item = (SessionSlot, User)>) -> Ledger {
        let (sessions, engines) = engines.unzip();
        let outcome = Outcome { engines, ..Outcome::default() };
        let (expected, positions) = Default::default();
        Ledger { events, accounts: Accounts { sessions, expected, positions, outcome } }
    }

    /// The recording has an execution. `None`: its resting order is gone already.
    pub fn expect(&mut self, expected: Option<Expected>) {
        self.accounts.outcome.recorded_executions += 1;
        self.accounts.expected.extend(expected);
    }

    /// Reads all events that `exchange` has made.
    pub fn read(&mut self, exchange: &Exchange) -> Result<(), ReadError> {
        while let Some(record) = self.events.next()? {
            if !matches!(record.kind, Executed::KIND | Rejected::KIND) {
                continue;
            }
            let head = EventHead::get(record.payload).expect("an event has a head");
            let body = &record.payload[EventHead::SIZE..];
            if record.kind == Executed::KIND {
                let executed = Executed::get(body).expect("an event of ours");
                self.accounts.on_executed(&head, &executed, record.time, exchange);
            } else {
                self.accounts.on_rejected(&head, &Rejected::get(body).expect("an event of ours"));
            }
        }
        Ok(())
    }

    pub fn close(self, exchange: &Exchange) -> Outcome {
        let Accounts { positions, outcome, .. } = self.accounts;
        let valued = |((_, locate), position): ((usize, Locate), Position)| Position {
            last: exchange.last_price(locate).unwrap_or(position.last),
            ..position
        };
        let positions = positions.into_iter().map(valued).collect();
        Outcome { hash: exchange.state_hash(), positions, ..outcome }
    }
}

impl Accounts {
    fn on_executed(&mut self, head: &EventHead, e: &Executed, time: Nanos, exchange: &Exchange) {
        if e.side == Side::Buy {
            self.outcome.matches += 1;
            self.outcome.shares += u64::from(e.quantity.0);
        }
        while self.expected.pop_front_if(|expected| expected.command < head.command).is_some() {}
        let order = OrderName { session: head.session, urn: e.urn };
        self.outcome.hits += u64::from(self.expected.front().is_some_and(|expected| {
            (expected.command, expected.resting, expected.quantity)
                == (head.command, order, e.quantity)
        }));
        let Some(at) = self.sessions.iter().position(|&session| session == head.session) else {
            return;
        };
        let engine = self.outcome.engines[at];
        let symbol = exchange.roster().symbols[usize::from(e.locate.0) - 1].spec.symbol;
        let position = self.positions.entry((at, e.locate));
        let position = position.or_insert(Position { engine, symbol, ..Position::default() });
        let (shares, amount) = (u64::from(e.quantity.0), i128::from(e.price.times(e.quantity).0));
        match e.side {
            Side::Buy => position.bought += shares,
            Side::Sell => position.sold += shares,
        }
        position.cash += if e.side == Side::Buy { -amount } else { amount };
        position.executions += 1;
        position.fees += i128::from(e.fee);
        position.last = e.price;
        self.outcome.executions.push(Execution {
            time_ns: time.since(exchange.genesis().midnight),
            engine,
            symbol,
            urn: e.urn,
            side: e.side,
            quantity: e.quantity,
            price: e.price,
            liquidity: e.liquidity,
            fee: e.fee,
            position: position.shares(),
            profit: position.profit(),
        });
    }

    fn on_rejected(&mut self, head: &EventHead, e: &Rejected) {
        let Outcome { engines, engine_rejections, flow_rejections, .. } = &mut self.outcome;
        *match self.sessions.iter().position(|&session| session == head.session) {
            Some(at) => engine_rejections.entry((engines[at], e.reason)).or_default(),
            None => flow_rejections.entry(e.reason).or_default(),
        } += 1;
    }
}
