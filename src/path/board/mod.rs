//! What agents show each other beside the logs: small tables of atomics with one writer each.
//!
//! The logs carry everything that happened; these tables carry where things stand, so that an agent
//! need not follow a whole log for one number. Egress writes [`SessionBoard`], the engine writes
//! [`EngineStatus`], the publisher [`FeedStatus`]; ingress and timer read. Must not know the agents.

mod costs;
mod feed;
mod fills;
mod grant;
mod sessions;
mod shares;
mod status;

pub(crate) use costs::PublicMessages;
pub use feed::FeedStatus;
pub use fills::Fills;
pub use grant::Grant;
pub use sessions::{Binding, SessionBoard};
pub use shares::{FirmShare, Shares};
pub use status::EngineStatus;
