//! How much repair each source had of each feed on a day: `repair-DAY.csv`.

use super::repair::Use;
use crate::disk::usage::DaySums;
use rialto_control::config::FeedLevel;
use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;

const HEAD: &str = "day,feed,source,requests,messages,bytes,refused";
/// Rows at most; later sources share the row of 0.0.0.0 of their feed.
const ROWS_MAX: usize = 3 * 4_096;

/// The sums of one day.
pub struct Usage(DaySums<4>);

impl Usage {
    /// Those of `day`, with what earlier runs wrote into `directory`.
    pub fn open(directory: &Path, day: &str) -> Usage {
        Usage(DaySums::open(directory, "repair", HEAD, day))
    }

    /// Adds what was used since the last call.
    pub fn add(&mut self, level: FeedLevel, uses: BTreeMap<Ipv4Addr, Use>) {
        let key = |source: Ipv4Addr| format!("{},{source}", level.key());
        for (source, used) in uses {
            let own = key(source);
            let has_room = self.0.has(&own) || self.0.len() < ROWS_MAX;
            let Use { requests, messages, bytes, refused } = used;
            let place = if has_room { own } else { key(Ipv4Addr::UNSPECIFIED) };
            self.0.add(place, [requests, messages, bytes, refused]);
        }
    }

    /// Writes the file when something changed.
    pub fn save(&mut self) -> io::Result<()> {
        self.0.save()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_go_on_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let one = Use { requests: 1, messages: 30, bytes: 1_000, refused: 2 };
        for _ in 0..2 {
            let mut usage = Usage::open(dir.path(), "2026-03-06");
            usage.add(FeedLevel::Two, BTreeMap::from([(Ipv4Addr::new(10, 0, 0, 1), one)]));
            usage.save().unwrap();
        }
        let text = std::fs::read_to_string(dir.path().join("repair-2026-03-06.csv")).unwrap();
        assert_eq!(text, format!("{HEAD}\n2026-03-06,level2,10.0.0.1,2,60,2000,4\n"));
    }

    #[test]
    fn too_many_sources_share_a_row() {
        let dir = tempfile::tempdir().unwrap();
        let mut usage = Usage::open(dir.path(), "2026-03-06");
        let one = Use { requests: 1, ..Use::default() };
        let sources = (0..ROWS_MAX as u32 + 7).map(|n| (Ipv4Addr::from(0x0A00_0000 + n), one));
        usage.add(FeedLevel::One, sources.collect());
        usage.save().unwrap();
        let text = std::fs::read_to_string(dir.path().join("repair-2026-03-06.csv")).unwrap();
        assert_eq!(text.lines().count(), 1 + ROWS_MAX + 1);
        assert!(text.contains("\n2026-03-06,level1,0.0.0.0,7,0,0,0\n"));
    }
}
