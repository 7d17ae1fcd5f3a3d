//! Backtests: trading engines against recorded order flow, on rialto's own exchange and a virtual clock.
//!
//! A backtest runs the venue's real agents on one thread, with a network in memory. An engine gets the [`Client`] that it has live.
//! So its orders stand in the real queues, pay the real fees and meet the real throttle. The same input always gives the same
//! hash. docs/backtest.md is the manual.
//!
//! ```
//! use rialto_backtest::{Backtest, Engine, Flow};
//! use rialto_client::{ClientEvent, FeedEvent, Order};
//! use std::time::Duration;
//!
//! let buyer = Engine::new(|mut client| {
//!     while let Some(event) = client.poll(Duration::MAX) {
//!         if let ClientEvent::Feed(FeedEvent::Message(update)) = event
//!             && update.trade.is_some()
//!             && client.is_settled()
//!             && client.position(update.symbol)?.shares() == 0
//!         {
//!             client.enter(&Order::buy(update.symbol, 1))?;
//!         }
//!     }
//!     Ok(())
//! });
//! let outcome = Backtest::new(Flow::Synthetic { seed: 1, seconds: 60, rate: 50 }).run(vec![buyer])?;
//! assert_eq!(outcome.executions.len(), 2);
//! # Ok::<(), rialto_backtest::BacktestError>(())
//! ```
//!
//! | module | job |
//! |---|---|
//! | `source` | the recorded flow as commands, each with its time |
//! | `members` | the firms, accounts and sessions that a backtest adds |
//! | `logs`, `front` | the venue's agents, and the network between them and the engines |
//! | `world` | moves the clock from one thing that happens to the next |
//! | `turns` | runs the engines, one at a time |
//! | `ledger`, `outcome`, `table` | events -> executions, positions and profit |
//! | `stored` | a stored day's commands for another Genesis |
//! | [`rehearsal`] | a stored day under another configuration, and what differs |

mod error;
mod front;
mod ledger;
mod logs;
mod members;
mod outcome;
mod progress;
pub mod rehearsal;
mod source;
mod stored;
mod table;
#[cfg(test)]
mod tests;
mod turns;
mod world;

pub use error::{BacktestError, EngineError};
pub use outcome::{Execution, Outcome, Position};
pub use table::{Cell, Table};

use rialto_base::types::{Symbol, User};
use rialto_client::Client;
use rialto_client::broker::BrokerConfig;
use rialto_net::AnyPort;
use std::path::PathBuf;
use std::time::Duration;

/// The orders of everybody else.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Flow {
    /// A stored day's directory, or a file: ITCH 5.0, a pcap of MoldUDP64, or the command CSV. A file may be gzipped.
    Recorded(PathBuf),
    /// Random orders with the shape of a real hour, from 09:30 on.
    Synthetic {
        /// The same seed gives the same orders.
        seed: u64,
        /// How long it lasts.
        seconds: u64,
        /// Messages a second in all symbols, on average.
        rate: u64,
    },
}

/// What a backtest plays. Change the fields that you need, and [`run`](Backtest::run) it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Backtest {
    /// The orders of everybody else.
    pub flow: Flow,
    /// How long a datagram takes from an engine to the venue, and as long again on the way back. At most 400 ms. The default is 50 us.
    pub latency: Duration,
    /// A venue's `rialto.toml`, for its symbols, rules, fees and limits. `None`: a stored day keeps its own, and other flow gets a
    /// market with all order types, and without fees or bands.
    pub config: Option<PathBuf>,
    /// Of an ITCH file, only these symbols are played; empty = all. The command CSV is played in the first one, or else in ALPH.
    pub symbols: Vec<Symbol>,
    /// Stores the backtest as a day in this new directory, for `rialto replay`, `rialto log` and the exports.
    pub keep: Option<PathBuf>,
    /// Prints a line to standard error every 5 s. The default is true.
    pub shows_progress: bool,
    /// Is called many times a second. True ends the run with [`BacktestError::Interrupted`].
    pub is_interrupted: fn() -> bool,
}

type Program<'a> = Box<dyn FnOnce(Client<AnyPort>) -> Result<(), EngineError> + Send + 'a>;

/// A program that trades in a backtest.
pub struct Engine<'a> {
    program: Program<'a>,
    session: BrokerConfig,
    user: Option<User>,
}

impl<'a> Engine<'a> {
    /// `program` gets a client with a session and the feed. It trades for a new firm that has cash and shares enough.
    ///
    /// Virtual time passes only inside [`Client::poll`]. The program should return when [`Client::has_ended`]. One that still polls
    /// 10 s of virtual time later is unwound. An error ends the whole backtest.
    pub fn new(
        program: impl FnOnce(Client<AnyPort>) -> Result<(), EngineError> + Send + 'a,
    ) -> Engine<'a> {
        let session = BrokerConfig::new(User::BLANK, [0; 32], Vec::new());
        Engine { program: Box::new(program), session, user: None }
    }

    /// The session has these settings, except for user, key and gateways.
    pub fn with_session(self, session: BrokerConfig) -> Engine<'a> {
        Engine { session, ..self }
    }

    /// It trades as a user of the stored day or of the configuration, with that user's account, limits and fees. What the user sent
    /// on the stored day is left out.
    pub fn as_user(self, user: User) -> Engine<'a> {
        Engine { user: Some(user), ..self }
    }
}

impl Backtest {
    /// A backtest of `flow` with the defaults.
    pub fn new(flow: Flow) -> Backtest {
        Backtest {
            flow,
            latency: Duration::from_micros(50),
            config: None,
            symbols: Vec::new(),
            keep: None,
            shows_progress: true,
            is_interrupted: || false,
        }
    }

    /// Plays the flow to its end. The first engine runs on this thread, and each other one on its own, but only one at a time.
    ///
    /// # Panics
    /// If an engine does.
    pub fn run(&self, engines: Vec<Engine<'_>>) -> Result<Outcome, BacktestError> {
        let users = Vec::from_iter(engines.iter().map(|engine| engine.user));
        turns::run(world::World::open(self, &users)?, engines)
    }
}
