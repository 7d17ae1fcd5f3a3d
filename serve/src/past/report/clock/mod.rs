//! The error of this host's clock (RTS 25 of MiFID II, and Regulation (EU) 2025/1155).
//!
//! The logs do not have it. So `recorder` asks the kernel each second, `store` keeps the readings by date, and `minutes` makes
//! a day's file of them. The venue cannot do this: its sandbox refuses the system call.

mod minutes;
mod recorder;
mod store;
#[cfg(test)]
mod tests;

pub use minutes::{FILE, write};
pub use recorder::{Recent, Recorder};

use rialto_host::clock_sample::Sample;
