//! The admin port: where acts of operators and risk officers come in, and where they ask what the venue has.
//!
//! ```text
//!   Client, Relay --signed, encrypted-> Server --ring--> inbound sequencer
//!                 <------answers------- Server <-------- event log
//! ```
//!
//! The [`Server`] checks who sent a datagram and whether that person may ask for it, and makes a command of an act. It answers from committed events only. It has
//! a thread of its own, so it may allocate. `admin.md` specifies the datagrams. It also sends
//! the matches of an approved range (`unwind`). Must not know what another deed does.

mod access;
mod bust;
mod channel;
mod client;
mod key_file;
mod last_release;
pub mod form;
mod keys;
mod line;
pub mod night;
mod outstanding;
mod relay;
mod rows;
mod server;
mod standing;
mod state;
mod tape;
mod unwind;
mod calls;
pub mod wire;

pub use access::AdminCounters;
pub use bust::{Match, NoMatch};
pub use channel::{Channel, VenueKey};
pub use client::{Answer, Client, Sweep, is_recorded_as, new_id};
pub use key_file::KeyFile;
pub use line::{Error, Socket, Transport, running};
pub use outstanding::{Outstanding, ShareTransfer};
pub use relay::{Prepared, Relay};
pub use rows::{AccountRow, FirmRow, MeasureRow, SessionRow, SymbolRow, Venue, short_test_text};
pub use server::{Links, RING_SLOTS, Server, Service, Summary};
pub use state::State;
pub use tape::{Selection, Tape};
pub use wire::{Denial, Sequel};
