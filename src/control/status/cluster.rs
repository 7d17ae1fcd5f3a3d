//! The state of a cluster: what `rialto cluster status --json` prints, and a node's part of it in `status.json`.
//!
//! docs/cluster.md explains the keys to operators.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The whole cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// `None` unless a leader serves, or waits for the next day.
    pub leader: Option<u8>,
    /// The nodes that serve. Two mean that the venue has two histories.
    pub serving: Vec<u8>,
    pub term: u64,
    pub generation: u32,
    /// `full`, `no-spare`, `cancels-only`, `halted` or `no-leader`.
    pub level: String,
    /// The newest day of any node.
    pub day: Option<String>,
    pub members: Vec<Member>,
}

/// One node. A value is `None` if the node did not answer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Member {
    pub id: u8,
    /// `leader`, `follower`, `candidate`, `recovering`, `copy` or `unreachable`.
    pub role: String,
    pub voter: bool,
    /// The day that the three command numbers belong to.
    pub day: Option<String>,
    pub committed: Option<u64>,
    pub applied: Option<u64>,
    pub archived: Option<u64>,
    /// How much older its last applied command is than the newest one of any node.
    pub lag_ms: Option<u64>,
    /// The largest difference between its clock and that of another node.
    pub clock_offset_ms: Option<u64>,
    /// Its longest round trip to a voter.
    pub round_trip_ms: Option<u64>,
    pub may_lead: bool,
    /// Sentences; empty if it may lead.
    pub why_not: Vec<String>,
    /// Other things that an operator should know, as sentences.
    pub notes: Vec<String>,
    /// Of a voter.
    pub criteria: Vec<Criterion>,
}

/// A condition for leading. It is met if the value is at most the threshold.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Criterion {
    pub name: String,
    pub value: u64,
    pub threshold: u64,
    pub met: bool,
}

/// A node's own row, and the cluster as that node sees it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Node {
    #[serde(flatten)]
    pub row: Member,
    pub leader: Option<u8>,
    pub term: u64,
    pub generation: u32,
    pub level: String,
    /// All members, this node included.
    #[serde(default)]
    pub members: Vec<Member>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pulse: Option<Pulse>,
    /// The process that announces this node's death; `None` if it does not run.
    #[serde(default)]
    pub watcher_pid: Option<u32>,
}

/// How the services of this host tell the node that they run: a datagram with the token, a blank, and a digest of their API keys.
/// A second one has [`Protocols::text`] in place of the digest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Pulse {
    pub to: std::net::SocketAddr,
    pub token: String,
}

/// A set of the protocols over which a host's services take orders: one bit for each.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Protocols(pub u8);

impl Protocols {
    pub const HTTP: Protocols = Protocols(1);
    pub const FIX: Protocols = Protocols(2);
    /// OUCH over SoupBinTCP.
    pub const OUCH: Protocols = Protocols(4);
    pub const EACH: [Protocols; 3] = [Protocols::HTTP, Protocols::FIX, Protocols::OUCH];

    /// True if it has all of `others`.
    pub fn has(self, others: Protocols) -> bool {
        self.0 & others.0 == others.0
    }

    /// As a [`Pulse`] has it, such as `serves 3`.
    pub fn text(self) -> String {
        format!("serves {}", self.0)
    }

    /// The reverse of [`Protocols::text`].
    pub fn of_text(text: &str) -> Option<Protocols> {
        text.strip_prefix("serves ")?.parse().ok().map(Protocols)
    }
}

impl FromIterator<Protocols> for Protocols {
    fn from_iter<I: IntoIterator<Item = Protocols>>(sets: I) -> Protocols {
        Protocols(sets.into_iter().fold(0, |all, set| all | set.0))
    }
}

/// A digest by which nodes compare `text`; never 0.
pub fn digest_of(text: &str) -> u64 {
    u64::from_le_bytes(Sha256::digest(text)[..8].try_into().expect("8 of 32 bytes")).max(1)
}
