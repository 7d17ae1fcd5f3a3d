//! The names of the files in a data directory, and in the directories of its days.
//!
//! Released versions have stored these names, so none can change. A file's format stands with the code that writes it. The
//! segments and the confirmed files of the logs have their names from [`LogIndex`](crate::LogIndex).

// In the data directory.

/// Locked by the process that has a day open.
pub const LOCK: &str = "lock";
/// The root of the hot tier, where shared memory has no room. In a day's directory: a note with the path of its hot tier.
pub const HOT: &str = "hot";
/// Tells the directory from its copies.
pub const ORIGINAL: &str = "original";
/// `rialto days adopt` has made this copy an original: a random number. Also in a day's directory.
pub const ADOPTED: &str = "adopted";
/// How often one machine has started with this directory.
pub const STARTS: &str = "starts";
/// The name of the venue's last day, which this directory lacks. An operator has accepted that.
pub const LOST_DAY: &str = "lost_day";
/// The gateway's common key, unless the configuration has one.
pub const GATEWAY_KEY: &str = "gateway.key";
/// Each public key that has signed a seal here.
pub const PUBLIC_KEYS: &str = "audit.pub";
/// The hours of the running venue, for the services.
pub const HOURS: &str = "hours.json";
/// The networks that may have the feed, for the services.
pub const SUBSCRIBERS: &str = "subscribers";
/// The days that `rialto days remove` has removed.
pub const REMOVED_DAYS: &str = "removed";
/// The directory in which `rialto restore` collects the files until it has all of them.
pub const RESTORE_STAGE: &str = "restore.partial";
/// A doubt about the host's clock, for the next process: the host's time when it began, and the trusted time, in ns.
pub const CLOCK_DOUBT: &str = "clock.doubt";
/// An operator's confirmation of the clock that the venue has not taken yet: the host's time, in ns.
pub const CLOCK_CONFIRMED: &str = "clock.confirmed";
/// The kernel has said that the host's clock is synchronised, so this host has a source of time. The file is empty.
pub const CLOCK_SYNCHRONISED: &str = "clock.synchronised";

// In the data directory of a cluster's node.

/// The node's identity. In a day's directory: the mark that the day is a cluster's.
pub const CLUSTER: &str = "cluster";
/// The Raft file. At level `memory` it lies in the root of the hot tier.
pub const RAFT: &str = "raft";
/// An operator's decision that this node continues alone.
pub const FORCE: &str = "force";
/// The node's log is of another history than the cluster's.
pub const DIVERGED: &str = "diverged";
/// The node may lack what it has acknowledged.
pub const INCOMPLETE: &str = "incomplete";

// In a day's directory.

/// The day was stopped in good order, so its disk has every record.
pub const SEALED: &str = "sealed";
/// The day has ended, with this state hash.
pub const ENDED: &str = "ended";
/// What the next day takes over.
pub const CLOSING: &str = "closing";
/// The lasting ids of the orders that the next day takes over.
pub const IDENTITIES: &str = "identities";
/// The latest `venue.incarnation` with which the day was opened and lacked nothing.
pub const INCARNATION: &str = "incarnation";
/// The day was served at level `memory`, so the disk may lack what was acknowledged.
pub const MEMORY: &str = "memory";
/// In a cluster: the disk has every binding command that this node has proposed.
pub const QUIET: &str = "quiet";
/// An operator has accepted that the day's end is lost. Three letters: the incarnation; `H` if the market begins halted, or `K`
/// if orders are kept too; `E` if the day had ended. Otherwise `-`.
pub const LOST: &str = "lost";
/// In a cluster: where the day before it ended.
pub const PREVIOUS: &str = "previous";
/// The signed seal of the audit chain.
pub const AUDIT_SEAL: &str = "audit.seal";
/// A line for each common key of the gateway so far: the time of its first use in ns, a tab, and its mark.
pub const GATEWAY_MARKS: &str = "gateway.marks";
/// Members' keys that were replaced during the day.
pub const KEY_CHANGES: &str = "key_changes";
/// Blocks of the night after the day.
pub const NIGHT: &str = "night";
/// The command that has crashed the exchange.
pub const CRASH: &str = "crash";
/// The state of the running venue.
pub const STATUS: &str = "status.json";
/// The day's load, minute by minute.
pub const MINUTES: &str = "minutes.csv";
/// Begins the name of a snapshot. Its command follows.
pub const SNAPSHOT_PREFIX: &str = "snapshot-";

// Endings of a day's name.

/// The day was taken back.
pub const TAKEN_BACK: &str = ".taken-back";
/// The day is being removed.
pub const BEING_REMOVED: &str = ".removed";
