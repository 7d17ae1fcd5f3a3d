//! The venue of a day, as its operator has it: the nodes, and the services beside the last one. All share the host's CPUs.

use super::Result;
use super::cpu::Role;
use crate::http;
use crate::launch::{Setting, Venue, check_interrupt, until};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::{MS, SECOND};
use rialto_client::subscriber::FeedAddresses;
use rialto_control::status::Status;
use rialto_load::launch::{Network, Process};
use rialto_store::{FileStorage, Form, PlainFile};
use std::net::SocketAddrV4;
use std::path::PathBuf;

/// One for each firm.
pub const SESSIONS: u32 = 20;
/// Bytes a second.
pub const REPAIR_RATE: u64 = 100_000_000;
/// The day must not end by itself, also not at a start after midnight.
const DAY_SECONDS: u64 = 86_400;
/// The highest limit that a venue accepts. With the second that `rialto init` writes, it would refuse the orders that wait for a restart.
const WAIT_MAX_MS: u64 = 60_000;

/// Where the brokers find the venue.
pub struct Addresses {
    pub gateways: Vec<SocketAddrV4>,
    pub feed: FeedAddresses,
}

/// The running venue. Dropping it ends all processes.
pub struct Nodes {
    pub venue: Venue,
    setting: Setting,
    has_records: bool,
    clock: SystemClock,
    begun: Nanos,
}

/// What a day of so many seconds has beyond the real venue of `rialto init`.
fn tables(day_seconds: u64) -> String {
    format!(
        "venue = {{ trial_day_seconds = {day_seconds}, linger_seconds = 1 }}\n\
         gateway.wait_max_ms = {WAIT_MAX_MS}\n\
         feed.repair_bytes_per_second = {REPAIR_RATE}\n\
         auctions = {{ opening_seconds = 12, random_ms = 1000 }}\n\
         [serve]\n"
    )
}

impl Nodes {
    /// Starts `rialto` and `rialto-serve` of one release, and returns when all serve. `has_records`: the services also make the
    /// report and the day's files.
    pub fn start(
        [program, serve]: [PathBuf; 2],
        voters: usize,
        has_records: bool,
    ) -> Result<Nodes> {
        let clock = SystemClock::new();
        let begun = clock.now();
        let setting =
            Setting { tables: tables(DAY_SECONDS), ..Setting::founded(program, voters, SESSIONS) };
        let mut venue = Venue::start(&Network::Loopback.into(), &setting)?;
        let only = if has_records { "public,feeds,store,report" } else { "public,feeds" };
        venue.with_log(|venue| venue.start_services(&serve, only))?;
        Ok(Nodes { venue, setting, has_records, clock, begun })
    }

    pub fn is_cluster(&self) -> bool {
        self.setting.voters > 0
    }

    pub fn addresses(&self) -> Addresses {
        let site = &self.venue.site;
        let feed = FeedAddresses::new(site.groups, site.network.client_ip(), site.repair_servers());
        Addresses { gateways: site.gateways(), feed }
    }

    /// Own memory of the venues, their shadows and the services, bytes.
    pub fn memory(&self, statuses: &[Status]) -> u64 {
        let pids =
            statuses.iter().flat_map(|status| [Some(status.pid), status.snapshot.shadow_pid]);
        pids.chain([self.venue.services.as_ref().map(Process::pid)])
            .filter_map(|pid| crate::host::own_memory(pid?))
            .sum()
    }

    /// The processes that were started, with their roles by `statuses`.
    pub fn roots(&self, statuses: &[Status]) -> Vec<(u32, Role)> {
        let role = |status: &Status| match &status.cluster {
            Some(own) if own.leader != Some(own.row.id) => Role::Follower,
            _ => Role::Leader,
        };
        let nodes =
            self.venue.nodes.iter().zip(statuses).map(|(node, status)| (node.pid(), role(status)));
        nodes
            .chain(self.venue.services.iter().map(|services| (services.pid(), Role::Services)))
            .collect()
    }

    /// Kills the node that serves, once the cluster can bear its loss, and starts it again. Returns how long that took, ms.
    pub fn kill_leader(&mut self) -> Result<u64> {
        let leader = self.venue.await_leader()?;
        let (node, begun) = (&mut self.venue.nodes[leader], self.clock.now());
        node.kill()?;
        node.restart()?;
        node.wait_ready(check_interrupt)?;
        Ok(self.clock.now().since(begun) / MS)
    }

    /// Runs `rialto WORDS` on the first node, and returns what it prints.
    fn command(&self, words: &str) -> Result<String> {
        self.venue.output(&self.setting.program, words)
    }

    pub fn admin(&self, act: &str) -> Result<()> {
        self.command(&format!("admin {act} --why benchmark --timeout-ms 60000")).map(drop)
    }

    /// The name of the day that the first node serves.
    pub fn day(&self) -> String {
        self.venue.nodes[0].day_name()
    }

    /// Starts all nodes again with a day so short that it has just ended. Each first seals the commands that its sealer has
    /// not reached, so the wait grows with the day.
    pub fn begin_next_day(&mut self, limit_ns: u64) -> Result<String> {
        let (day, seconds) = (self.day(), self.clock.now().since(self.begun) / SECOND);
        self.venue.await_leader()?;
        self.venue.stop_nodes()?;
        self.setting.tables = tables(seconds.min(DAY_SECONDS));
        self.venue.start_nodes(&self.setting)?;
        for node in &mut self.venue.nodes {
            while node.day_name() == day {
                node.wait_ready_for(limit_ns, check_interrupt)?;
            }
        }
        let files = self.venue.site.nodes.iter().map(|node| node.data.join(&day).join("ended"));
        let ended = |file: PathBuf| {
            std::fs::read_to_string(&file).map_err(|e| format!("{}: {e}", file.display()))
        };
        let hashes = files.map(ended).collect::<Result<Vec<_>>>()?;
        match hashes.iter().all(|hash| *hash == hashes[0]) {
            true => Ok(format!(
                "{} has begun; every node ended {day} with state hash {}",
                self.day(),
                hashes[0].trim()
            )),
            false => Err(format!("the nodes have different state hashes: {hashes:?}")),
        }
    }

    /// Waits until the services have read all of `day`, and have made its records.
    pub fn await_services(&self, day: &str, limit_ns: u64) -> Result<String> {
        let site = &self.venue.site;
        let url = format!("http://{}/v1/status", site.nodes[site.nodes.len() - 1].public);
        until("the services to read the day", limit_ns, || {
            let status: serde_json::Value =
                serde_json::from_str(&http::get(&url)?).unwrap_or_default();
            Ok(status["day"]
                .as_str()
                .is_some_and(|shown| shown.get(..10) > day.get(..10))
                .then_some(()))
        })?;
        if !self.has_records {
            return Ok("have read the day".into());
        }
        let text = |path: &str| {
            std::fs::read_to_string(site.dir.join("serve").join(path)).unwrap_or_default()
        };
        until("the report and the day's files", limit_ns, || {
            Ok(["read/report", "read/store"]
                .iter()
                .all(|note| text(note).trim() >= day)
                .then_some(()))
        })?;
        let summary = text(&format!("private/reports/{day}/summary.csv"));
        if summary.contains(",reconciled,over,") {
            Ok("have made the day's files and a reconciled report".into())
        } else {
            Err(summary)
        }
    }

    /// Waits until the first node has packed all of `day`. Returns the bytes of its logs.
    pub fn await_packed(&self, day: &str, limit_ns: u64) -> Result<u64> {
        let look = || {
            let mut bytes = 0;
            for entry in std::fs::read_dir(self.venue.site.nodes[0].data.join(day))? {
                let path = entry?.path();
                match path.extension().is_some_and(|extension| extension == "seg") {
                    true if PlainFile::open(&FileStorage, &path)?.form() == Form::Plain => {
                        return Ok(None);
                    }
                    true => bytes += path.metadata()?.len(),
                    false => {}
                }
            }
            std::io::Result::Ok(Some(bytes))
        };
        until("the packer", limit_ns, || look().map_err(|e| e.to_string()))
    }

    /// Stops all processes, and executes `day` again.
    pub fn verify(&mut self, day: &str) -> Result<String> {
        self.venue.stop()?;
        Ok(self.command(&format!("days verify {day}"))?.lines().next().unwrap_or_default().into())
    }
}
