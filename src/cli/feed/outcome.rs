//! How following a feed went: the summary at the end, for people and for programs.

use super::standing::Standing;
use rialto_base::types::SessionName;
use rialto_base::types::text::grouped;
use rialto_client::subscriber::{FeedCounters, OtherVenue, PathLimit, SnapshotError};
use std::fmt::Write as _;
use std::io;

const NO_ANSWER: &str =
    "no repair server has answered: ask the operator whether this host is in feed.allow";

/// How it went.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) counters: FeedCounters,
    pub(super) session: Option<SessionName>,
    /// First message wanted; 0 = from now on.
    pub(super) from: u64,
    pub(super) next: u64,
    pub(super) missing: u64,
    pub(super) ended: bool,
    pub(super) open_orders: usize,
    pub(super) digest: Option<u64>,
    pub(super) contradiction: Option<String>,
    /// Why this is not the feed that was asked for.
    pub(super) other_feed: Option<String>,
    /// The session does not have the symbol whose book was asked for; the book's place says so.
    pub(super) no_such_symbol: bool,
    /// `rialto serve` sends this feed, not the exchange.
    pub(super) is_served: bool,
    pub(super) failure: Option<io::Error>,
    pub(super) standing: Standing,
    pub(super) other: Option<OtherVenue>,
    /// Messages of types that this release does not know.
    pub(super) unknown: u64,
    /// Shares on the tape and busts, since the first message or the snapshot; `None` without books.
    pub(super) traded: Option<(u64, u64)>,
    /// Packets that this host threw away because its receive buffer was full.
    pub(super) overflowed: u64,
    pub(super) path_limit: Option<PathLimit>,
    /// Why a feed over TCP has no connection.
    pub(super) tcp_error: Option<SnapshotError>,
    /// Messages of the snapshot that it began with, and the feed's first one behind it.
    pub(super) snapshot: Option<(u64, u64)>,
}

impl Outcome {
    fn session(&self) -> String {
        self.session.map_or_else(|| "-".into(), |s| s.text())
    }

    pub(super) fn is_good(&self) -> bool {
        let whole =
            self.counters.lost == 0 && self.contradiction.is_none() && self.other_feed.is_none();
        self.session.is_some() && whole && self.other.is_none() && !self.no_such_symbol
    }

    pub(super) fn json(&self) -> String {
        let c = &self.counters;
        serde_json::json!({
            "session": self.session.map(|s| s.text()),
            "next": self.next,
            "ended": self.ended,
            "messages": c.messages,
            "packets_a": c.packets_a,
            "packets_b": c.packets_b,
            "packets_repair": c.packets_repair,
            "heartbeats": c.heartbeats,
            "gaps": c.gaps,
            "repaired": c.repaired,
            "lost": c.lost,
            "missing": self.missing,
            "duplicates": c.duplicates,
            "refused": c.refused,
            "malformed": c.malformed,
            "foreign": c.foreign,
            "requests": c.requests,
            "timeouts": c.timeouts,
            "open_orders": self.open_orders,
            "digest": self.digest.map(|d| format!("{d:016x}")),
            "contradiction": self.contradiction.as_ref().or(self.other_feed.as_ref()),
            "current": self.standing.is_current(),
            "unknown_types": self.unknown,
            "traded_shares": self.traded.map(|(shares, _)| shares),
            "busts": self.traded.map(|(_, busts)| busts),
            "receive_buffer_drops": self.overflowed,
            "path_packet_bytes": self.path_limit.map(|limit| limit.packet_bytes),
            "snapshot": self.snapshot.map(|(messages, next)| serde_json::json!({
                "messages": messages,
                "next": next,
            })),
            "other_venue": self.other.map(|other| serde_json::json!({
                "from": other.from.to_string(),
                "session": other.session.text(),
                "packets": other.packets,
            })),
        })
        .to_string()
    }

    /// Why no message came, where that is known.
    pub(super) fn why_none(&self) -> Option<String> {
        let c = &self.counters;
        Some(match self.session {
            _ if self.other_feed.is_some() => return None,
            _ if c.messages > 0 || self.snapshot.is_some() => return None,
            _ if let Some(error) = &self.tcp_error => no_connection(error),
            None if c.foreign > 0 => {
                "only packets of other sessions arrived: without --session, the first session \
                 received is followed"
                    .into()
            }
            None => format!(
                "no packet arrived: check that {} is running and that its groups reach this \
                 interface",
                if self.is_served { "the venue's `rialto serve`" } else { "the venue" }
            ),
            Some(_) if c.lost > 0 && c.requests == 0 => {
                "messages were lost, and no repair server is known: name one with --request".into()
            }
            Some(_) if self.missing + c.lost > 0 && c.packets_repair == 0 => NO_ANSWER.into(),
            Some(_) if self.missing == 0 && self.next <= self.from => {
                format!("the feed has not reached message {} yet", grouped(self.from))
            }
            Some(_) => return None,
        })
    }

    pub(super) fn text(&self) -> String {
        let c = &self.counters;
        let mut text = format!(
            "session {}: {} messages, next {}{}\n\
             packets A {}, B {}, repair {}; gaps {}, repaired {}, lost {}",
            self.session(),
            grouped(c.messages),
            grouped(self.next),
            if self.ended { ", ended" } else { "" },
            grouped(c.packets_a),
            grouped(c.packets_b),
            grouped(c.packets_repair),
            grouped(c.gaps),
            grouped(c.repaired),
            grouped(c.lost),
        );
        if self.missing > 0 {
            let _ = write!(text, ", still missing {}", grouped(self.missing));
        }
        if c.malformed + c.foreign > 0 {
            let _ = write!(text, "; dropped: malformed {}, foreign {}", c.malformed, c.foreign);
        }
        if self.unknown > 0 {
            let _ = write!(text, "; skipped: {} of unknown types", grouped(self.unknown));
        }
        if let Some((messages, next)) = self.snapshot {
            let (messages, next) = (grouped(messages), grouped(next));
            let _ = write!(text, "\nbegan with a snapshot of {messages} messages, next {next}");
        }
        if let Some(why) = self.why_none() {
            let _ = write!(text, "\n{why}");
        }
        let c = &self.counters;
        if c.messages > 0 && c.lost > 0 && c.requests > 0 && c.packets_repair == 0 {
            let _ = write!(text, "\n{NO_ANSWER}");
        }
        if self.session.is_some() && !self.standing.is_current() {
            let _ = write!(text, "\n{}", self.standing);
        }
        if let Some(other) = &self.other {
            let _ = write!(text, "\n{}", two_venues(other));
        }
        if self.overflowed > 0 {
            let _ = write!(text, "\n{}", overflow(self.overflowed));
        }
        if let Some(limit) = self.path_limit {
            let _ = write!(text, "\n{limit}");
        }
        if let Some(digest) = self.digest {
            let orders = grouped(self.open_orders as u64);
            let _ = write!(text, "\nbooks: {orders} open orders, digest {digest:016x}");
        }
        if let Some(why) = &self.other_feed {
            let _ = write!(text, "\n{why}");
        }
        if let Some(contradiction) = &self.contradiction {
            let _ = write!(text, "\nthe books are wrong: {contradiction}");
        }
        text
    }
}

/// For the user who has to separate them.
pub(super) fn two_venues(other: &OtherVenue) -> String {
    format!(
        "ANOTHER VENUE sends to the same groups, from {} (session {}, {} packets so far, \
         ignored). Configure other groups for one of the two venues ([feed] a and b)",
        other.from,
        other.session.text(),
        grouped(other.packets)
    )
}

pub(super) fn no_connection(error: &SnapshotError) -> String {
    let hint = match error {
        SnapshotError::Closed => {
            ". It does that when it stops, and to hosts that are not on the feed's list"
        }
        _ => "",
    };
    format!("no connection to the feed's server: {error}{hint}")
}

pub(super) fn overflow(packets: u64) -> String {
    format!(
        "this host dropped {} packets because its receive buffer was full: raise \
         net.core.rmem_max to 8388608",
        grouped(packets)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_sees_no_message_is_told_why() {
        let session = SessionName::new("RIALTOA318");
        let none = FeedCounters::default();
        let foreign = FeedCounters { foreign: 4, ..none };
        let lost = FeedCounters { lost: 24, ..none };
        let asked = FeedCounters { requests: 3, ..none };
        let answered = FeedCounters { packets_repair: 1, ..asked };
        for (session, counters, from, next, missing, why) in [
            (None, none, 0, 0, 0, Some("no packet arrived")),
            (None, foreign, 0, 0, 0, Some("only packets of other sessions")),
            (session, none, 900, 900, 0, Some("not reached message 900")),
            (session, lost, 1, 25, 0, Some("no repair server is known")),
            (session, asked, 900, 900, 5, Some("no repair server has answered")),
            (session, answered, 900, 900, 5, None),
            (session, none, 0, 25, 0, None),
        ] {
            let found = Outcome { session, counters, from, next, missing, ..Outcome::default() };
            let text = found.text();
            assert_eq!(found.why_none().is_some(), why.is_some(), "{text}");
            assert!(text.contains(why.unwrap_or("")), "{text}");
            assert_eq!(found.is_good(), session.is_some() && counters.lost == 0, "{text}");
        }
        let known = Outcome { session, ..Outcome::default() };
        assert!(known.is_good() && !Outcome { no_such_symbol: true, ..known }.is_good());
        let served = Outcome { is_served: true, ..Outcome::default() }.text();
        assert!(served.contains("check that the venue's `rialto serve` is running"), "{served}");
    }
}
