//! A place in the logs of a data directory that stays valid: what a follower's user keeps.

use rialto_base::types::Seq;
use std::fmt;
use std::str::FromStr;

/// Behind which record of which day a reader stands. Its text, `2026-01-31 00c0ffee00c0ffee 42`, is for files
/// and databases.
#[derive(Clone, PartialEq, Eq, Debug, Hash)]
pub struct Bookmark {
    /// Name of the day's directory.
    pub day: String,
    /// Random number of the log, the same in every copy of the day.
    pub log_id: u64,
    /// Number of the last record taken; 0 = none of this day.
    pub seq: Seq,
}

impl fmt::Display for Bookmark {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{} {:016x} {}", self.day, self.log_id, self.seq.0)
    }
}

/// A text that is no bookmark.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("\"{0}\" is not a position in a log, such as \"2026-01-31 00c0ffee00c0ffee 42\"")]
pub struct NoBookmark(String);

impl FromStr for Bookmark {
    type Err = NoBookmark;

    fn from_str(text: &str) -> Result<Bookmark, NoBookmark> {
        let parts: Vec<&str> = text.split_whitespace().collect();
        let parsed = match parts[..] {
            [day, log_id, seq] => u64::from_str_radix(log_id, 16)
                .ok()
                .zip(seq.parse().ok())
                .map(|(log_id, seq)| Bookmark { day: day.to_string(), log_id, seq: Seq(seq) }),
            _ => None,
        };
        parsed.ok_or_else(|| NoBookmark(text.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_text_leads_back() {
        let mark = Bookmark { day: "2026-01-31-B".into(), log_id: 0xC0FFEE, seq: Seq(42) };
        assert_eq!(mark.to_string(), "2026-01-31-B 0000000000c0ffee 42");
        assert_eq!(mark.to_string().parse(), Ok(mark));
        for bad in ["", "2026-01-31", "2026-01-31 xyz 1", "2026-01-31 1 -1", "a 1 2 3"] {
            assert!(
                bad.parse::<Bookmark>().unwrap_err().to_string().contains("not a position"),
                "{bad}"
            );
        }
    }
}
