//! The order path: the agents that an order passes, in that order.
//!
//! ```text
//! gateway::ingress -> sequencer::inbound -> [command log] -> engine -> sequencer::outbound -> [event log]
//!                                                 [event log] -> gateway::egress, publisher, retransmitter
//! ```
//!
//! The [`timer`] turns time into commands. On the [`board`], agents show their state to other threads. [`feed_wait`] keeps
//! reports behind their public messages, here and in the services.
//!
//! Agents meet in the logs and in rings. `rialto-node` connects them, and gives them threads. Between a frame and its answer
//! they do not allocate, lock or print.

pub mod gateway;
pub mod sequencer;
pub mod engine;
pub mod publisher;
pub mod retransmitter;
pub mod timer;
pub mod board;
pub mod feed_wait;
