//! Helpers for the tests of this workspace. Public because integration tests and other packages use them.

use std::io::Write;

/// Reports that a test cannot run on this host. CI searches the output for these lines.
pub fn skipped(why: &str) {
    // Not `eprintln!`: the test harness captures that, and discards it when the test passes.
    writeln!(std::io::stderr(), "SKIPPED: {why}").expect("stderr is open");
}

/// Replacements in a test's input, such as a configuration. Both methods panic if the text does not contain `from`:
/// the test would otherwise run with other input than it says.
pub trait MustReplace {
    /// Replaces every `from` by `to`.
    fn must_replace(&self, from: &str, to: &str) -> String;
    /// Replaces the first `count` occurrences of `from` by `to`.
    fn must_replacen(&self, from: &str, to: &str, count: usize) -> String;
}

impl MustReplace for str {
    #[track_caller]
    fn must_replace(&self, from: &str, to: &str) -> String {
        self.must_replacen(from, to, usize::MAX)
    }

    #[track_caller]
    fn must_replacen(&self, from: &str, to: &str, count: usize) -> String {
        assert!(self.contains(from), "nothing to replace: the text has no {from:?}");
        self.replacen(from, to, count)
    }
}
