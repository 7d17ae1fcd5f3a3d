//! The one error of [`Session`](crate::Session), [`blocking`](crate::blocking), and of reading names and prices.

use crate::broker::{ConfigErrors, RejectWords, refusal_text};
use rialto_base::types::conflicts::Conflict;
use rialto_base::types::{TextError, Urn};
use rialto_base::wire::session::RefusedCode;

/// Why a call failed. Its text names the cause.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A wrong setting or argument. Nothing was sent.
    #[error("{0}")]
    Invalid(String),
    /// The order's instructions do not go together. Nothing was sent.
    #[error(transparent)]
    Conflict(#[from] Conflict),
    /// The host refused a socket or a thread.
    #[error(transparent)]
    Host(#[from] std::io::Error),
    /// The session takes no message now, or the books are not current. Nothing was sent.
    #[error("{0}")]
    NotReady(&'static str),
    /// Too many messages wait for an answer, or an order is beyond the session's [`Allowance`](crate::broker::Allowance). Nothing
    /// was sent: poll, and try again.
    #[error(
        "too many messages wait for an answer, or the session's allowance is used up: poll, and try again"
    )]
    WindowFull,
    /// The session has no open order with this reference.
    #[error("order {} is not open", .0.0)]
    NotOpen(Urn),
    /// The exchange refused the login.
    #[error("login refused: {}", refusal_text(*.0))]
    LoginRefused(RefusedCode),
    /// The exchange rejected an order or a request, with this reason of OUCH.
    #[error("rejected: {:#06X}, {}", .0, RejectWords(*.0))]
    Rejected(u16),
    /// The exchange refused a replace with this reason of OUCH, and has canceled the old order.
    #[error("the replace was refused, and the old order is canceled: {:#06X}, {}", .0, RejectWords(*.0))]
    ReplaceRefused(u16),
    /// The message had no effect, and never will. It can be sent again.
    #[error("{0}")]
    NotApplied(&'static str),
    /// A wait has ended without its answer. A message that was sent can still take effect.
    #[error("{0}")]
    Timeout(String),
    /// [`Options::is_interrupted`](crate::blocking::Options::is_interrupted) ended a wait. A message that was sent can
    /// still take effect.
    #[error("interrupted")]
    Interrupted,
    /// So many reports or feed messages were dropped before they were read. Orders, positions and books have them all.
    #[error("{0} messages were dropped, because they were not read in time")]
    Overrun(u64),
}

/// The text, because `main` prints its error in this form.
impl std::fmt::Debug for Error {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(self, f)
    }
}

impl From<TextError> for Error {
    fn from(error: TextError) -> Error {
        Error::Invalid(error.to_string())
    }
}

impl From<ConfigErrors> for Error {
    fn from(errors: ConfigErrors) -> Error {
        Error::Invalid(errors.to_string())
    }
}
