//! Whether a day fits on the disk that it is written to, beside what the exchange needs there.

use anyhow::{Context, bail};
use rialto_host::doctor::size;
use rialto_store::spare_bytes;
use std::path::Path;

/// Err when the disk of `to` has no room for `bytes` more. `to` may not be there yet.
pub fn check(to: &Path, bytes: u64) -> anyhow::Result<()> {
    let there = to.ancestors().find(|dir| dir.exists());
    // The last ancestor of a relative path is empty.
    let there = there.unwrap_or(Path::new("."));
    let spare = spare_bytes(there)
        .with_context(|| format!("cannot ask the disk of {}", there.display()))?;
    match spare {
        Some(spare) if spare < bytes => bail!(
            "{} has no room for it: {} are needed, and {} are free. The last 2% of a disk (1 GiB at most) are left to the \
             exchange. Make room, or name another directory",
            to.display(),
            size(bytes),
            size(spare)
        ),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_does_not_fit_is_refused_with_both_numbers() {
        let home = tempfile::tempdir().unwrap();
        let to = home.path().join("not/there/yet");
        check(&to, 0).unwrap();
        let error = check(&to, u64::MAX).unwrap_err().to_string();
        assert!(error.contains("are needed, and") && error.contains("not/there/yet"), "{error}");
        assert!(!home.path().join("not").exists());
        check(Path::new("not-there-yet"), 0).unwrap();
    }
}
