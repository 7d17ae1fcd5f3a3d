//! Money, counts, keys, dates and times as people and programs write them. All of rialto reads and writes them here, so that
//! each part takes and refuses the same. Knows no zone and no clock. Cold: most of it allocates.

mod dates;
mod numbers;
mod times;

pub use dates::*;
pub use numbers::*;
pub use times::*;
