//! `status.json`: the state of a venue, as `rialto run` writes it and other programs read it.
//!
//! The field names are the keys of the file; docs/monitor.md explains them to operators. Readers must accept the files
//! of the last release and of later ones. So a new field is an `Option` or has a default, and unknown keys are ignored. Must not know where
//! the values come from.

#![allow(missing_docs)] // a field has a comment only where its name does not say enough

pub mod cluster;
pub mod health;

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;

/// The whole file. Counters and distributions begin with the process; errors are `errno` values.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Status {
    pub state: State,
    /// What needs an operator now, as sentences; the worst first.
    #[serde(default)]
    pub alarms: Vec<String>,
    pub hours: Option<Hours>,
    /// `pre_open`, `opening_call`, `open`, `closing_call` or `closed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// The command that crashed the exchange, while the venue waits for operators.
    pub halted_before: Option<u64>,
    pub mode: Mode,
    pub pid: u32,
    /// How datagrams travel.
    pub path: String,
    /// How Raft's datagrams travel. Only on a node of a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raft_path: Option<String>,
    /// The feed's lines `a` and `b`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lines: BTreeMap<String, Line>,
    /// Repair of the feed since the start, by the address that asked. 0.0.0.0 has the sums of those without a row.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub repair_hosts: BTreeMap<Ipv4Addr, RepairUse>,
    /// `None` with sockets.
    pub packets_on_huge_pages: Option<bool>,
    pub scheduling: String,
    pub commands_applied: u64,
    pub open_orders: u64,
    /// The tables that all firms share and that can run out, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tables: BTreeMap<String, TableUse>,
    /// By name: every firm while the venue limits the load, and otherwise those that have had an order refused for their
    /// allowance.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub allowances: BTreeMap<String, FirmAllowance>,
    pub state_hash: StateHash,
    pub snapshot: Snapshot,
    /// `None` if the file system reports no size.
    pub disk: Option<Disk>,
    /// The state of each layer, `full` if it is complete. `None` without a sandbox.
    pub sandbox: Option<BTreeMap<String, String>>,
    /// `None` if the venue was started without capture.
    pub capture: Option<Capture>,
    /// Number of the next message on the feed.
    pub feed_next: u64,
    pub command_log: Log,
    pub event_log: Log,
    /// Why the archiver has stopped.
    pub archive_error: Option<i32>,
    /// Why the archiver is trying again.
    pub archive_waits: Option<i32>,
    /// Why the next segment cannot be prepared.
    pub hot_tier_waits: Option<i32>,
    /// From a datagram's arrival to handing over its report.
    pub inside_ns: Percentiles,
    /// The same of the last 5 s that are complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inside_recent_ns: Option<Recent>,
    /// From a datagram's arrival until the gateway takes it. `None` while no datagram had a time of arrival.
    pub queue_wait_ns: Option<Percentiles>,
    /// The same of the last 5 s that are complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_wait_recent_ns: Option<Recent>,
    /// By stage; empty unless stages are measured.
    pub stages_ns: BTreeMap<String, Percentiles>,
    /// By agent.
    pub duty_cycles_ns: BTreeMap<String, DutyCycles>,
    pub memory_locked: String,
    /// Counters by agent and name.
    pub agents: BTreeMap<String, BTreeMap<String, u64>>,
    pub threads: BTreeMap<String, Thread>,
    /// Only while the host's clock is in doubt: how far it is ahead of the trusted time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_doubt_s: Option<i64>,
    /// Only on a node of a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<cluster::Node>,
    /// Only with an admin port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<Admin>,
}

/// A firm's part of an overloaded venue. Rates are in messages a second.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct FirmAllowance {
    /// What all its sessions together may send; `None` while the venue limits nobody.
    pub share: Option<u32>,
    /// What it has lately sent of that.
    pub used: u32,
    /// It uses nearly all of its share.
    pub is_limited: bool,
    /// Its orders and replaces that were beyond the allowance, since this process began the day.
    pub refused: u64,
}

/// How full a shared table is, and whose it is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TableUse {
    /// Places that all firms hold.
    pub used: u32,
    pub places: u32,
    /// The firm that holds the most; `None` while the table is empty.
    pub firm: Option<String>,
    /// Places of that firm.
    pub held: u32,
    /// Where each symbol has its own table: the one whose table is fullest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symbol: Option<String>,
    /// How near that firm is to being refused: 100 = it gets no place.
    pub limit_percent: u8,
}

/// What one address has had repaired.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct RepairUse {
    /// Requests answered.
    pub requests: u64,
    /// Messages in the answers.
    pub messages: u64,
    /// Bytes of the answers.
    pub bytes: u64,
    /// Requests without an answer, because the address is not allowed, or because they could not wait any longer.
    pub refused: u64,
}

/// A line of the feed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Line {
    /// The address that it is sent from.
    pub interface: std::net::Ipv4Addr,
    /// How its datagrams travel.
    pub path: String,
    /// An interface has the address, is up, and has a carrier. What it loses all the same, the publisher counts.
    pub is_up: bool,
    /// Packets that the interface's queue has dropped without telling their sender, of any program. 0 with AF_XDP.
    #[serde(default)]
    pub queue_drops: u64,
}

impl Status {
    /// Reads the file at `path`. Errors: those of the file system, and `InvalidData` or `UnexpectedEof` for other content.
    pub fn read(path: &Path) -> std::io::Result<Status> {
        Ok(serde_json::from_slice(&std::fs::read(path)?)?)
    }

    /// A counter of an agent; 0 if this venue does not have it.
    pub fn counter(&self, agent: &str, name: &str) -> u64 {
        self.agents.get(agent).and_then(|counters| counters.get(name)).copied().unwrap_or(0)
    }
}

/// What the process was doing when it wrote the file. One that was killed leaves `Running` or `Over`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Running,
    /// The day has ended; replay and repair requests are still answered.
    Over,
    /// The day is closed.
    Ended,
    /// The process stopped before the end of the day.
    Stopped,
    /// The process stopped because of a fault of its own.
    Died,
    /// A state of a later release.
    #[serde(other)]
    Unknown,
}

impl std::fmt::Display for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

/// Which orders the exchange accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    Normal,
    CancelOnly,
    Halt,
    /// A mode of a later release.
    #[serde(other)]
    Unknown,
}

/// The admin port, and what acts have left in force.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Admin {
    /// Where it listens, with the real port if the configuration says 0.
    pub listen: std::net::SocketAddrV4,
    /// The id of the day in requests, as 16 hexadecimal digits.
    pub day: String,
    /// A digest of the operators' keys and roles, without those who are revoked.
    pub operators: u32,
    /// For each of these operators, the public key of the port to which requests are encrypted.
    #[serde(default)]
    pub venue_keys: std::collections::BTreeMap<String, String>,
    pub market_halted: bool,
    /// Those that are halted themselves.
    pub symbols_halted: Vec<String>,
    pub firms_blocked: Vec<String>,
    /// An operator has closed the market for the day.
    pub closed: bool,
    /// Requests that wait for a second person.
    pub requests_waiting: u64,
    /// Acts of the day, and how many it has room for.
    pub acts: u64,
    pub acts_max: u64,
}

/// The hours of the day, each in local time as in RFC 3339; `None` if the configuration has no such hour.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Hours {
    pub zone: String,
    pub begins: String,
    pub opens: Option<String>,
    pub closes: Option<String>,
    pub ends: Option<String>,
    pub next: Option<Change>,
}

/// The next change of the market's state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    pub what: String,
    pub at: String,
}

/// The hash of the exchange's state after `command`, as 16 hexadecimal digits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StateHash {
    pub command: u64,
    pub hash: String,
}

/// The newest snapshot, and the shadow that writes snapshots.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    pub command: Option<u64>,
    pub age_s: Option<u64>,
    pub shadow_pid: Option<u32>,
    /// This node needs no shadow now: it follows, and writes its snapshots from its own engine.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_engine: bool,
    /// The shadow computed other events than the venue, or the event log is not what the engine has made.
    pub diverged: bool,
}

/// The disk of the data directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Disk {
    pub free_bytes: u64,
    pub bytes_per_day: u64,
    /// `None` if nothing was written yet.
    pub full_in_hours: Option<u64>,
    /// At the rate of the last minutes; only if that is within an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub full_in_minutes: Option<u64>,
}

/// The packet capture.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Capture {
    pub on: bool,
    pub error: Option<i32>,
}

/// The last record of a log at each mark, and the part of the hot tier that is not archived.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Log {
    pub written: u64,
    pub committed: u64,
    pub archived: u64,
    pub backlog_percent: u64,
}

/// A distribution of times, in ns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Percentiles {
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p999: u64,
    pub max: u64,
    pub samples: u64,
}

/// A distribution of the times in one period.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Recent {
    #[serde(flatten)]
    pub took: Percentiles,
    /// End of the period, ms since 1970.
    pub until_ms: u64,
}

/// The duty cycles of one agent that had work.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DutyCycles {
    #[serde(flatten)]
    pub took: Percentiles,
    pub budget_us: u64,
    pub overruns: u64,
}

/// One thread of agents.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Thread {
    /// `None` if it is not pinned.
    pub cpu: Option<usize>,
    pub scheduling: String,
    /// All other keys. So a new key of a thread must be a number.
    #[serde(flatten)]
    pub counters: BTreeMap<String, u64>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, from_str, from_value, json, to_value};

    #[test]
    fn the_keys_of_the_last_release_are_read_and_written_again() {
        let released: Value = from_str(include_str!("last_release.json")).unwrap();
        let mut full = released.clone();
        full["capture"] = json!({ "on": true, "error": 28 });
        full["hours"]["next"] = json!({ "what": "the day ends", "at": "2026-12-21T17:00:00Z" });
        full["mode"] = json!("cancel_only");
        for file in [released, full] {
            let written = to_value(from_value::<Status>(file.clone()).unwrap()).unwrap();
            assert_has_all(&written, &file, "");
        }
    }

    /// Each object of `written` may have further keys.
    fn assert_has_all(written: &Value, file: &Value, path: &str) {
        let Value::Object(keys) = file else { return assert_eq!(written, file, "{path}") };
        for (key, value) in keys {
            let path = format!("{path}/{key}");
            assert_has_all(written.get(key).expect(&path), value, &path);
        }
    }

    #[test]
    fn the_file_of_a_later_release_is_read() {
        let mut file: Value = from_str(include_str!("last_release.json")).unwrap();
        for key in ["state", "mode", "new_key"] {
            file[key] = json!("new");
        }
        let status: Status = from_value(file).unwrap();
        assert_eq!((status.state, status.mode), (State::Unknown, Mode::Unknown));
        assert_eq!(State::Over.to_string(), "over");
    }
}
