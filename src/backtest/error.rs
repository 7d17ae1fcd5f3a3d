//! Why a backtest or a rehearsal has no result.

use rialto_base::types::User;
use rialto_control::config::ConfigError;
use rialto_exchange::genesis::GenesisError;
use rialto_load::recording::RecordingError;
use rialto_node::StartError;
use rialto_store::{ReadError, StoreError};

/// What an engine ends with when it fails.
pub type EngineError = Box<dyn std::error::Error + Send + Sync>;

/// Why a backtest or a rehearsal has no result.
#[derive(thiserror::Error, Debug)]
#[non_exhaustive]
pub enum BacktestError {
    /// The settings do not fit each other, or the flow.
    #[error("{0}")]
    Invalid(String),
    /// The flow cannot be read.
    #[error(transparent)]
    Flow(#[from] RecordingError),
    /// The configuration has errors.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// No day can begin with this market.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// The venue does not start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The backtest's own logs cannot be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// They cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// They have no room.
    #[error("the backtest's logs have no room for the events of command {0}")]
    NoRoom(u64),
    /// An engine has failed.
    #[error("engine {user}: {cause}")]
    Engine {
        /// Its user.
        user: User,
        /// What it returned.
        cause: EngineError,
    },
    /// [`Backtest::is_interrupted`](crate::Backtest::is_interrupted) said so.
    #[error("interrupted")]
    Interrupted,
}

pub(crate) fn invalid<T>(what: String) -> Result<T, BacktestError> {
    Err(BacktestError::Invalid(what))
}
