//! The audit chain: a hash over each day's commands, signed at the day's end, and named by the next day's Genesis.
//!
//! `seal` is the file that says so, `sealer` makes it with `hasher` while the day runs, and `keys` has the key and its public half.
//! `docs/audit.md` specifies the formats. Must not know what a command does, or configurations.

mod hasher;
mod keys;
mod seal;
mod sealer;

pub use hasher::{Hasher, Progress};
pub use keys::{Key, PUBLIC_KEYS_FILE, PublicKey, parse_public_keys};
pub use seal::{SEAL_FILE, Seal, SealState, Statement};
pub use sealer::{Sealer, SharedSealer};
