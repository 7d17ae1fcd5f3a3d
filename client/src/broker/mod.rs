//! The settings, values and protocol of order entry over UDP. [`Session`](crate::Session) is the client.
//!
//! The protocol consumes requests; it produces every report of the session in order, exactly once, whatever the network does to
//! datagrams, and tells of each message what became of it. It has no thread and no clock, and allocates nothing for a message. Must
//! not know anything of the exchange's inside. `wire/session.md` specifies it.

mod allowance;
pub(crate) mod builder;
mod config;
mod control;
mod event;
mod gateways;
mod horizons;
mod login;
mod messages;
mod order;
mod orders;
mod receive;
mod renewal;
mod replay_size;
mod reports;
mod round_trip;
mod state;
mod timers;
mod window;

pub use allowance::{Allowance, Excess, Limit, Pacer, is_cancel};
pub use config::{
    BrokerConfig, ConfigError, ConfigErrors, DEAD_TIME_MS_DEFAULT, RESEND_AFTER_NS, StartAt,
    WINDOW, WINDOW_MAX,
};
pub(crate) use event::ProtocolEvent;
pub use event::{Gone, LoggedIn, Settled, SettledBy, refusal_text};
pub use order::{NewOrder, OrderFilter, Sent, TimeInForce};
pub use orders::{Effect, Execution, OrderState, OwnOrder, OwnOrders, Position};
#[doc(inline)]
pub use rialto_base::types::text::Decimal;
pub use rialto_base::wire::ouch::words::{
    KindWords, RejectWords, cancel_cause, cancel_text, reject_text,
};
pub(crate) use state::Protocol;
pub use state::{BrokerCounters, State};
pub use window::FORWARD_BYTES_MAX;
