//! The cluster: the same command log on several machines.
//!
//! Raft (tikv's `raft`) decides who leads and what is committed. A node has two agents. The [`Member`] is its inbound
//! sequencer: it runs Raft, fetches what Raft no longer has, and appends committed commands to the log. The [`Peer`] runs
//! on a background thread: it exchanges reports with the other nodes, and answers fetches and the operator's [`Console`].
//! `cluster.md` has the formats and the rules. Must not know what a command says, nor threads, sockets or calendars.

/// Makes a `layout!` structure, or an enumeration of one byte, a field of other layouts.
macro_rules! field {
    ($name:ident) => {
        impl rialto_exchange::layout::Field for $name {
            const SIZE: usize = $name::SIZE;
            fn put(self, out: &mut [u8]) {
                $name::put(&self, out);
            }
            fn get(bytes: &[u8]) -> Option<Self> {
                $name::get(bytes)
            }
            fn value(self) -> rialto_exchange::layout::Value {
                rialto_exchange::layout::Value::Text(format!("{self:?}"))
            }
        }

        impl Default for $name {
            fn default() -> Self {
                $name::get(&[0; $name::SIZE]).expect("each field has the value 0")
            }
        }
    };
    ($name:ident: $($variant:ident),*) => {
        impl rialto_exchange::layout::Field for $name {
            const SIZE: usize = 1;
            fn put(self, out: &mut [u8]) {
                out[0] = self as u8;
            }
            fn get(bytes: &[u8]) -> Option<Self> {
                [$($name::$variant),*].into_iter().find(|known| *known as u8 == bytes[0])
            }
            fn value(self) -> rialto_exchange::layout::Value {
                rialto_exchange::layout::Value::Text(format!("{self:?}"))
            }
        }
    };
}

pub mod codecs;
mod cipher;
mod clocks;
mod console;
mod downgrade;
mod entry;
mod fetch;
mod file;
mod group;
mod hashes;
pub mod home;
mod link;
mod log;
mod mac;
mod member;
mod message;
mod node;
mod notice;
mod path;
mod peer;
mod place;
mod quiet;
mod report;
mod settings;
mod shared;
#[cfg(test)]
mod tests;
pub mod view;
mod voter;

/// The decisions that need no file, clock or network. The model in `tests/model` calls them in every order of steps.
pub mod rules {
    pub use super::file::{BIRTH_AT, Memory, Point, State};
    pub use super::group::{Change, Past, review, rival};
    pub use super::node::follow_force;
}

pub use console::Console;
pub use entry::{DayHead, GENESIS_BYTES_MAX, NewDay};
pub use file::Survivor;
pub use group::{Group, Voters};
pub use member::{DayLinks, Member};
pub use node::{Ports, Tuning, open};
pub use notice::{NOTICE_BYTES, Notice, Watcher};
pub use peer::Peer;
pub use place::{DayState, Place, day_name, day_number};
pub use report::{Instruction, Level, Report, Role, Verb};
pub use settings::Edit;
pub use shared::{Noticed, Shared, Stop};
