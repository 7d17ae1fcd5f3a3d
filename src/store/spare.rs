//! Room on a disk for everybody but the exchange.
//!
//! Consumes what a file system says of itself; produces the bytes that a program beside the exchange may write. The
//! archive of the exchange may lie there too, and with a full disk trading stops.

use std::io;
use std::path::Path;

/// The exchange's share is 1/50 of a disk, but not more than this: it has room for 4 million messages.
const SHARE_BYTES_MAX: u64 = 1 << 30;

/// Bytes that others may still write to the disk of `path`, which exists: what is free, less the exchange's share. `None` =
/// the file system tells no size. To be called again and again while a large file is written.
pub fn spare_bytes(path: &Path) -> io::Result<Option<u64>> {
    let disk = rustix::fs::statvfs(path)?;
    Ok(spare(disk.f_blocks, disk.f_bavail, disk.f_frsize))
}

fn spare(blocks: u64, available: u64, block_bytes: u64) -> Option<u64> {
    let share = (blocks / 50).saturating_mul(block_bytes).min(SHARE_BYTES_MAX);
    let free = available.saturating_mul(block_bytes);
    (blocks > 0).then(|| free.saturating_sub(share))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exchange_has_its_share() {
        for (blocks, available, left) in [
            (100, 100, Some(98 << 12)),
            (100, 2, Some(0)),
            (100, 1, Some(0)),
            (1 << 30, 1 << 20, Some(3 << 30)),
            (0, 0, None),
        ] {
            assert_eq!(spare(blocks, available, 4096), left, "{available} of {blocks}");
        }
        assert!(spare_bytes(Path::new("/")).is_ok());
        assert!(spare_bytes(Path::new("/there/is/nothing")).is_err());
    }
}
