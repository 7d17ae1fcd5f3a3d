//! Why a venue cannot start: what is missing, and what mends it.

use rialto_exchange::genesis::GenesisError;
use rialto_path::engine::EngineError;
use rialto_replay::applier::NoExchange;
use rialto_replay::replay::ReplayError;
use rialto_store::{ReadError, StoreError};
use std::net::SocketAddrV4;
use std::path::PathBuf;

/// Why nothing can be carried.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CarryError {
    /// The day has not ended, or not to its end.
    #[error("the day is not over")]
    NotOver,
    /// The configuration has no place for what is to be carried.
    #[error("{}", .0.join("\n"))]
    NoPlace(Vec<String>),
}

/// Why a venue cannot start. Each names what is missing and what mends it.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An address cannot be bound, a group not be sent to.
    #[error("{what}: {cause}; {}", address_hint(cause))]
    Address {
        /// Which key of the configuration.
        what: &'static str,
        /// Its value.
        address: SocketAddrV4,
        /// The host's answer.
        cause: std::io::Error,
    },
    /// Another venue sends to a group of the feed.
    #[error(
        "{key} {group} is used by {who}: subscribers would mix the messages of both venues. Give \
         this venue other groups (feed.a and feed.b)"
    )]
    GroupTaken {
        /// Which key of the configuration.
        key: &'static str,
        /// Its value.
        group: SocketAddrV4,
        /// The other venue.
        who: String,
    },
    /// The way that datagrams shall take is not to be had.
    #[error("network.{key} is {path:?}: {cause}")]
    Path {
        /// `path`, `path_a`, `path_b` or `path_raft`.
        key: &'static str,
        /// Value of the key.
        path: &'static str,
        /// What the host lacks, and what mends it.
        cause: rialto_net::xdp::XdpError,
    },
    /// Privileges cannot be given away as the configuration demands.
    #[error(transparent)]
    Sandbox(#[from] rialto_host::sandbox::SandboxError),
    /// The logs cannot be opened or recovered.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The values of the configuration cannot be a day.
    #[error("the configuration does not make a valid day: {0}")]
    Genesis(#[from] GenesisError),
    /// The day's command log does not begin with a Genesis that this release can use.
    #[error(transparent)]
    NoExchange(#[from] NoExchange),
    /// No day is open at this hour.
    #[error("no trading day is open now: the next one is {date}")]
    BetweenDays {
        /// When the next one begins.
        until: rialto_base::types::Nanos,
        /// Its date.
        date: String,
    },
    /// The calendar has no further trading day.
    #[error(
        "no trading day can begin: the last one in venue.calendar is {last}. Add the rows of the \
         next year"
    )]
    CalendarOver {
        /// Its last date.
        last: String,
    },
    /// The end of the open day lies long before its last command.
    #[error(
        "the last command of {day} came {minutes} minutes after the end that the configuration \
         now sets, so the day would end at once and its open orders would expire. If you have \
         changed the hours or the zone, restore them or set a later end, and change them when this \
         day is over"
    )]
    EndPassed {
        /// The day's directory.
        day: PathBuf,
        /// How long after its end.
        minutes: u64,
    },
    /// The open day is a cluster's, and the configuration has none.
    #[error(
        "{day} was begun by a cluster, and the other nodes may still serve it. Put [cluster] back \
         until this day has ended. To continue on this machine alone, see `rialto cluster force`"
    )]
    ClusterDay {
        /// The day's directory.
        day: PathBuf,
    },
    /// A majority of the voters could not apply a day of this release.
    #[error(
        "a majority of the voters run an older release, which does not know the rules of this one. \
         Upgrade them, or promote one of them"
    )]
    OlderVoters,
    /// The configuration has a cluster, and the caller has not joined it.
    #[error("a node of a cluster must join it before it opens a day: start it with `rialto run`")]
    NotJoined,
    /// The last ended day cannot be read.
    #[error("cash and shares cannot be carried from {day}: {cause}")]
    EndedDay {
        /// The ended day's directory.
        day: PathBuf,
        /// Why.
        cause: ReplayError,
    },
    /// The configuration is [partial](rialto_control::config::Config::is_partial).
    #[error("the configuration has errors, which `rialto config check` lists")]
    Partial,
    /// The last ended day left what the configuration has no place for.
    #[error("cash and shares cannot be carried from {day}: {cause}")]
    Carry {
        /// The ended day's directory.
        day: PathBuf,
        /// Why.
        cause: CarryError,
    },
    /// Replay of the ended day does not end where the exchange stood.
    #[error(
        "cash and shares are not carried from {day}: a replay of its log gives state \
         {replayed:016x}, but the exchange ended with state {noted:016x} (file `ended`). `rialto \
         replay {day} --verify` compares both logs"
    )]
    EndedElsewhere {
        /// The ended day's directory.
        day: PathBuf,
        /// State hash of the replay.
        replayed: u64,
        /// State hash noted at the end.
        noted: u64,
    },
    /// Replaying the day failed.
    #[error("the recovery of the day failed: {0}")]
    Engine(#[from] EngineError),
    /// The hot tier is not memory, and the configuration does not allow that.
    #[error(
        "the hot tier {path} is on a disk, so orders would wait for the disk. Set venue.hot to a \
         directory in memory (tmpfs, such as /dev/shm), or set venue.degraded = true"
    )]
    Degraded {
        /// Directory.
        path: PathBuf,
    },
    /// `venue.hot` is "auto", and there is no memory for it.
    #[error(
        "venue.hot = \"auto\" needs {mib} MiB free in /dev/shm for the first segments of each \
         log. Make /dev/shm larger, or lower capacity.segment_mib, or set venue.degraded = true \
         (orders then wait for a disk)"
    )]
    NoRoom {
        /// What must be free.
        mib: u64,
    },
    /// The kernel would kill the process while it builds its tables.
    #[error(
        "the venue needs at least {needed} of memory, but this host has {there}: lower capacity.segment_mib, \
         capacity.orders_max or capacity.price_pages_max, or the number of symbols times accounts. `rialto config \
         check` shows the parts"
    )]
    Memory {
        /// What counts against the limit: the tables, and for most limits the shadow and the first segments of the logs.
        needed: String,
        /// Memory and swap of the host.
        there: String,
    },
    /// The hot tier of a day that was served at level `memory` is gone or came back from a power cut, and the
    /// run before did not end well.
    #[error(
        "{day} ran with durability \"memory\", and its hot tier is lost or incomplete, for \
         example after a reboot. The venue cannot know which messages were already sent, so it \
         does not start. `rialto replay {day}` shows what is on the disk. {}",
        agreement(*wanted)
    )]
    MemoryLost {
        /// The day's directory.
        day: PathBuf,
        /// The letter that agrees to it, or a later one. Behind `Z` there is none.
        wanted: char,
    },
    /// The venue has had days, and the data directory has none.
    #[error(
        "{data} has no day, but this venue has had days, up to {last} (file {mark}). A start would \
         give all accounts their opening balances again. Mount the data disk, correct venue.data, \
         or run `rialto restore`. To found the venue again without its past, stop it and run \
         `rialto days new`"
    )]
    NoDays {
        /// The data directory.
        data: PathBuf,
        /// The day that the venue opened last.
        last: String,
        /// The file that says so.
        mark: PathBuf,
    },
    /// The data directory has only days before the venue's last one.
    #[error(
        "{data} is an old copy or snapshot: it lacks day {last}, which this venue has served. Mount \
         the right disk, or correct venue.data. If that day was only a trial, run `rialto days \
         adopt`. If it is lost, so are its trades and acts. {}",
        agreement(*wanted)
    )]
    DayMissing {
        /// The data directory.
        data: PathBuf,
        /// The day that the venue opened last.
        last: String,
        /// The letter that declares the loss, or a later one.
        wanted: char,
    },
    /// The data directory is a copy, and no operator has said whether it is the newest state.
    #[error(
        "the data directory {data} is a copy or a snapshot. If the venue has not run since, as \
         after a move, run `rialto days adopt`. Otherwise its later trades and acts are lost. {}",
        agreement(*wanted)
    )]
    Copy {
        /// The data directory.
        data: PathBuf,
        /// The letter that declares the loss, or a later one.
        wanted: char,
    },
    /// At level `disk`, commands of the run before cannot be committed.
    #[error(
        "the records of the last run cannot be written to the archive: {0}. Free space on its \
         disk, then start again"
    )]
    Archive(std::io::Error),
    /// A file about a command that killed the exchange cannot be read or written.
    #[error("a command crashed an earlier run, and the file about it cannot be used: {0}")]
    Guard(#[source] std::io::Error),
    /// The log could not take the first record.
    #[error("cannot write the first record of the command log: {0}")]
    FirstRecord(rialto_store::AppendError),
    /// A day to be filled has commands already.
    #[error("{day} has commands already; use another data directory")]
    NotNew {
        /// The day's directory.
        day: PathBuf,
    },
    /// The host gives no thread, or no random numbers.
    #[error("{what}: {cause}")]
    Host {
        /// What was asked for.
        what: &'static str,
        /// The host's answer.
        cause: std::io::Error,
    },
}

/// What mends an address that cannot be had.
fn address_hint(cause: &std::io::Error) -> &'static str {
    match cause.kind() {
        std::io::ErrorKind::AddrInUse => {
            "another process uses this address, perhaps another venue; `ss -ulpn` lists them"
        }
        std::io::ErrorKind::AddrNotAvailable => {
            "no interface of this host has this address; `ip -br address` lists them"
        }
        std::io::ErrorKind::PermissionDenied => "only root can use ports below 1024",
        _ => "check that this host has the address and that no other venue uses it",
    }
}

/// How to continue after a loss of data.
fn agreement(wanted: char) -> String {
    match wanted {
        'A'..='Z' => format!(
            "To continue trading, set `incarnation = \"{wanted}\"` in [venue]: the day then begins \
             again with new session names"
        ),
        _ => "All letters for venue.incarnation are used up. To continue trading, set venue.data \
              to a new directory, write the accounts' cash and shares into the configuration, and \
              run `rialto days new`"
            .into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_letter_is_asked_for_that_the_configuration_refuses() {
        let told = |wanted| StartError::MemoryLost { day: "day".into(), wanted }.to_string();
        assert!(told('Z').contains("on the disk. To continue trading, set `incarnation = \"Z\"`"));
        let none = told(char::from(b'Z' + 1));
        assert!(none.contains("are used up") && !none.contains("`incarnation"), "{none}");
    }
}
