//! What all benchmarks share: rounds, statistics, the search for a highest rate, aims, tables and JSON.
//!
//! A command names its rows, and says how one row is measured once. [`Rounds`] returns a [`Series`] for each row. The
//! command turns each series into a [`Record`], which is both a line of a [`table()`] and an object of the JSON.
//!
//! A figure that is not known is NaN. Medians leave it out, a table shows `-`, JSON has `null`, and it meets no aim.
//! Must not know what is measured.

pub mod aim;
mod format;
mod output;
mod record;
mod rounds;
pub mod search;
mod stats;
mod table;
mod thread;

pub use format::Format;
pub use output::{JsonArgs, write_file};
pub use record::Record;
pub use rounds::{Rounds, Series};
pub use stats::{Quantile, fastest, histogram, median, ratio, rounded};
pub use table::table;
pub use thread::{joined, on_thread};
