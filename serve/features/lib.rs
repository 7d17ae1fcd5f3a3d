//! This crate has no code. Its manifest makes `rialto`, `rialto-serve` and `rialto-bench` ask for the same features of the
//! crates that they share.
//!
//! Cargo compiles a crate, and all crates above it, once for each set of features. Without this list, a build that adds the
//! services would compile the whole exchange again. `tests/suites/test_build.py` fails if an entry is missing.
