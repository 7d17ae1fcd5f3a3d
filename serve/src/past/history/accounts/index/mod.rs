//! The index of a past day: each account's orders as they ended, and its executions, so that a page reads little but its own rows.
//!
//! The writer collects rows of all accounts until its memory is full. It then sorts them, and writes a `Section` for each
//! account, whose rows lie in [`Part`]s. An order is written when it ends, and listed by its begin. So the parts of one section
//! follow each other, but those of different sections overlap.
//!
//! All values are in postcard's format. The file ends with the `Head`, the place where that begins, and `MAGIC`.

mod read;
#[cfg(test)]
mod tests;
mod write;

pub use read::{Index, Source, Stored};
pub use write::Writer;

use rialto_base::types::*;
use rialto_exchange::act::FirmName;
use rialto_exchange::identity::OrderKey;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

/// Name of the file, among a day's private ones.
pub const FILE: &str = "orders.index";
/// Raise the number when the layout of a value changes, also that of an order or an execution. A file with another number is not
/// used: the day is then read from its Parquet file.
const MAGIC: [u8; 8] = *b"orders 2";

/// Bytes of the file.
type Place = Range<u64>;

/// Whose rows they are. A firm that names the account of another one gets the rejection itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Holder {
    /// Its letters.
    pub account: AccountName,
    /// The firm of the order's session, as that day calls it.
    pub firm: FirmName,
}

#[derive(Default, Serialize, Deserialize)]
struct Head {
    /// Of all rows; `None` = there are none.
    times: Option<RangeInclusive<Nanos>>,
    /// Of each session, by its slot.
    users: Vec<User>,
    /// The last section of each holder, sorted by holder.
    sections: Vec<(Holder, Place)>,
}

#[derive(Default, Serialize, Deserialize)]
struct Section {
    /// That of the same holder.
    previous: Option<Place>,
    orders: Vec<(Part, Lookup)>,
    /// Each with its lowest and highest match.
    executions: Vec<(Part, RangeInclusive<MatchNumber>)>,
    /// Their executions may be in earlier sections.
    busted: Vec<MatchNumber>,
}

/// Some orders or some executions of one holder, oldest first.
#[derive(Debug, Serialize, Deserialize)]
pub struct Part {
    /// Of one frame of zstd.
    rows: Place,
    /// Of the events by which they are listed.
    pub seqs: RangeInclusive<Seq>,
    /// The same.
    pub times: RangeInclusive<Nanos>,
    /// Has the [`bit`] of each row's symbol.
    symbols: u128,
}

impl Part {
    /// False when it has no row of this symbol.
    pub fn may_have(&self, symbol: Symbol) -> bool {
        self.symbols & bit(symbol) != 0
    }
}

fn bit(symbol: Symbol) -> u128 {
    1 << (crc32c::crc32c(&symbol.0) % u128::BITS)
}

/// How to find single orders of a part.
#[derive(Serialize, Deserialize)]
struct Lookup {
    /// Lowest and highest reference of each session.
    urns: BTreeMap<SessionSlot, RangeInclusive<Urn>>,
    /// Of its [`Names`], which are too long to be read with each page; `None` = there are none.
    names: Option<Place>,
}

impl Lookup {
    fn may_have(&self, key: OrderKey) -> bool {
        self.urns.get(&key.session).is_some_and(|urns| urns.contains(&key.urn))
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Names {
    /// The [`checksum`] of each whole client order id.
    clients: Vec<u32>,
    /// For the last order of each chain that was carried into the day: the chain's reference of the day before, and that order.
    continued: Vec<(OrderRef, Seq)>,
}

fn checksum(id: &LongText) -> u32 {
    crc32c::crc32c(id.as_str().as_bytes())
}
