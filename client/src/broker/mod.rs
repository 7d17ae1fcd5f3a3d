//! The broker's side of order entry over UDP: what a firm's trading engine links against.
//!
//! Consumes orders, replaces, cancels and other requests; produces every report of the session in order,
//! exactly once, whatever the network does to datagrams, and tells of each message what became of
//! it. Polled by its owner; no thread, no clock, no allocation per message. Must not know
//! anything of the exchange's inside: it sees [`rialto_base::wire`] and [`rialto_net`] only. The session
//! is specified in `wire/session.md`. [`Session`](crate::Session) adds own orders and positions, and is simpler to use.

mod allowance;
pub(crate) mod builder;
mod client;
mod config;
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

pub use allowance::{Allowance, is_cancel};
pub use client::Broker;
pub use config::{
    BrokerConfig, ConfigError, ConfigErrors, DEAD_TIME_MS_DEFAULT, RESEND_AFTER_NS, StartAt,
    WINDOW, WINDOW_MAX,
};
pub use event::{BrokerEvent, Gone, LoggedIn, Settled, SettledBy, refusal_text};
pub use order::{NewOrder, OrderFilter, ReplaceOrder, SendError, Sent, TimeInForce};
pub use orders::{Change, Execution, OrderState, OwnOrder, OwnOrders, Position};
#[doc(inline)]
pub use rialto_base::wire::ouch::words::{
    Decimal, FullWords, KindWords, NoticeWords, RejectWords, ResponseWords, Words, cancel_cause,
    cancel_text, reject_text,
};
pub use state::{BrokerCounters, State};
pub use window::FORWARD_BYTES_MAX;
