//! FIX 4.2 and 4.4 for an acceptor, as `docs/fix.md` specifies them.
//!
//! Consumes bytes, a login's orders and the time; produces bytes and OUCH messages. Must not know sockets.

mod descriptions;
mod dictionary;
mod history;
mod logon;
mod message;
mod numbers;
mod repeat;
mod reports;
mod requests;
mod session;
mod start;
mod status;
mod terms;
#[cfg(test)]
mod tests;

pub use history::{Before, DAYS_KEPT, History, Noted};
pub use logon::Logon;
pub use message::{Date, framing};
pub use numbers::Note;
pub use session::Session;

use rialto_base::types::Nanos;

/// What a session knows of the host that serves it.
#[derive(Clone)]
pub struct Host {
    /// Other hosts may serve the same login.
    pub is_cluster: bool,
    /// The time of day since which none of them has served; `None` = not known.
    pub alone_since: Option<Nanos>,
    /// Differs after each start of the host. Files that were written before may lack their end.
    pub boot: u32,
    /// Of all prices.
    pub currency: String,
    /// When the market of the next trading day opens, if that is known and soon.
    pub next_opening: Option<Nanos>,
}

/// The two versions differ only in what the venue sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Version {
    Fix42,
    Fix44,
}

impl Version {
    const ALL: [Version; 2] = [Version::Fix42, Version::Fix44];

    fn begin_string(self) -> &'static str {
        self.pick("FIX.4.2", "FIX.4.4")
    }

    fn pick<T>(self, fix42: T, fix44: T) -> T {
        if self == Version::Fix42 { fix42 } else { fix44 }
    }
}
