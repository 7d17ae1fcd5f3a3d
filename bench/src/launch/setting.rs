//! What a benchmark chooses of its venue, and the configuration that follows from it.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use rialto_base::types::hex;
use rialto_base::wire::session::hmac_sha256;
use rialto_load::launch::Site;
use rialto_net::xdp::PathWish;

use super::Cpus;
use super::founded;
use crate::real::{self, ACCOUNT_KEYS, Rules};
use crate::wire::flow::{REFERENCE, symbol};

/// The one person who may act, in a venue with [`operator_tables`].
pub const OPERATOR: &str = "OP-1";
/// Messages a second that a session may send, and at once: beyond what any benchmark sends.
const RATE: u64 = 10_000_000;
/// A venue that is not from `init` is the bare path: each benchmark turns on what it measures.
const BARE: &str = r#"
[capacity]
fair_use = false
segment_mib = 32
hot_segments_max = 16

[gateway]
wait_max_ms = 0

[storage]
pack = false
"#;

/// One venue.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its `rialto`.
    pub program: PathBuf,
    /// It has the settings of `rialto init`, among them snapshots, packed logs, seals and an admin port.
    pub is_founded: bool,
    /// 0: one machine without a cluster.
    pub voters: usize,
    /// `venue.durability`. `None`: the default.
    pub durability: Option<String>,
    /// Way of its datagrams.
    pub path: PathWish,
    /// By node: where its order path runs. A node without one has the threads of a venue that is told nothing about its CPUs.
    pub pins: Vec<Pin>,
    /// With the real venue's, the market is that venue's too.
    pub rules: Rules,
    /// Each symbol's price before its first match, in the real venue.
    pub reference: &'static str,
    /// Sessions, each with an account of its own.
    pub sessions: u32,
    /// The sessions from this one on are those of the services.
    pub services_from: Option<u32>,
    /// False: a venue that is not from `init` writes no snapshots, and so has no shadow.
    pub has_snapshots: bool,
    /// Further TOML. Its values replace all others.
    pub tables: String,
}

/// The one thread of a node's order path.
#[derive(Clone, Copy, Debug)]
pub struct Pin {
    pub cpu: usize,
    /// Its SCHED_FIFO priority.
    pub fifo: Option<u8>,
    /// It shares the CPU with other threads that never sleep, and gives way to them when it has no work.
    pub yields: bool,
}

impl Pin {
    /// On the server's CPU, which it has alone.
    pub fn server(cpus: Cpus) -> Pin {
        Pin { cpu: cpus.server, fifo: cpus.fifo, yields: false }
    }
}

/// User name of a session.
pub fn user(session: u32) -> String {
    format!("W{session:05}")
}

/// The key of a user or an operator. It is the same in each run, and a venue accepts it between two namespaces.
pub fn key(name: &str) -> [u8; 32] {
    hmac_sha256(&[0; 32], &[b"rialto-bench", name.as_bytes()])
}

/// An admin port at which [`OPERATOR`] acts alone.
pub fn operator_tables() -> String {
    let key = hex(&key(OPERATOR));
    format!("[admin]\ntwo_people = false\n[[operator]]\nname = \"{OPERATOR}\"\nkey = \"{key}\"\n")
}

impl Setting {
    /// One machine at level `memory` without rules or snapshots, on the kernel's sockets, with the order path on one spinning thread.
    pub fn plain(program: PathBuf, pin: Pin, sessions: u32) -> Setting {
        Setting {
            program,
            is_founded: false,
            voters: 0,
            durability: Some("memory".into()),
            path: PathWish::Udp,
            pins: vec![pin],
            rules: Rules::Plain,
            reference: REFERENCE,
            sessions,
            services_from: None,
            has_snapshots: false,
            tables: String::new(),
        }
    }

    /// The real venue with the settings of `rialto init` for so many nodes, on the kernel's sockets. Its symbols begin at 200.00.
    pub fn founded(program: PathBuf, nodes: usize, sessions: u32) -> Setting {
        let pin = Pin { cpu: 0, fifo: None, yields: false };
        Setting {
            is_founded: true,
            voters: if nodes > 1 { nodes } else { 0 },
            reference: "200.00",
            pins: Vec::new(),
            rules: Rules::Venue,
            ..Setting::plain(program, pin, sessions)
        }
    }

    /// Writes the configuration of each node of `site`. The sessions may log in from `client`.
    pub fn configure(&self, site: &Site, client: Ipv4Addr) -> Result<(), String> {
        let base = match self.is_founded {
            true => founded::tables(&self.program, self.voters)? + &operator_tables(),
            false => self.bare(),
        };
        let (keys, market) = (self.keys(), self.market(client));
        (0..site.nodes.len()).try_for_each(|index| {
            let threads = self.pins.get(index).map(|pin| self.threads(*pin)).unwrap_or_default();
            Ok(site.configure(index, &[&base, &keys, &market, &threads, &self.tables])?)
        })
    }

    fn bare(&self) -> String {
        let snapshots = if self.has_snapshots { "" } else { "[snapshot]\nevery_seconds = 0\n" };
        format!("[venue]\n{}{BARE}{snapshots}", real::venue_keys(self.rules))
    }

    fn keys(&self) -> String {
        let mut lines = vec![
            "venue.name = 'RIALTO'".to_string(),
            "capacity.orders_max = 400000".to_string(),
            format!("network.path = '{}'", self.path),
        ];
        lines.extend(self.durability.as_ref().map(|level| format!("venue.durability = '{level}'")));
        let services_key = format!("gateway.services_key = '{}'", hex(&key("services")));
        lines.extend(self.services_from.map(|_| services_key));
        let voters = format!("cluster.voters = {:?}", Vec::from_iter(1..=self.voters));
        lines.extend((self.voters > 0).then_some(voters));
        lines.join("\n")
    }

    /// Symbols, firms, accounts and sessions.
    fn market(&self, client: Ipv4Addr) -> String {
        let mut text = match self.rules {
            Rules::Venue => real::tables(Rules::Venue, self.reference),
            Rules::Plain => (0..self.sessions)
                .step_by(2)
                .map(|first| {
                    format!("[[symbol]]\nname = '{}'\nprotection = '5.00'\n", symbol(first))
                })
                .collect(),
        };
        for session in 0..self.sessions {
            let (firm, account) = match self.rules {
                Rules::Venue => (real::firm(session), real::account(session)),
                Rules::Plain => (format!("F{session:03}"), format!("A{session:03}")),
            };
            if self.rules == Rules::Plain {
                text += &format!(
                    "[[firm]]\nname = '{firm}'\n[[account]]\nname = '{account}'\nfirm = '{firm}'\n{ACCOUNT_KEYS}"
                );
            }
            let user = user(session);
            let login = match self.services_from.is_some_and(|first| session >= first) {
                true => "services = true".to_string(),
                false => format!("key = '{}'", hex(&key(&user))),
            };
            text += &format!(
                "[[session]]\nuser = '{user}'\nfirm = '{firm}'\naccount = '{account}'\n{login}\n\
                 allow = ['{client}']\nrate = {RATE}\nburst = {RATE}\n"
            );
        }
        text
    }

    /// All that orders pass is on one spinning thread.
    fn threads(&self, Pin { cpu, fifo, yields }: Pin) -> String {
        let stages = if self.is_founded { "" } else { "observe.stages = true\n" };
        // The CPUs need not be isolated: whoever asks for the priority here has been told.
        let realtime = fifo.map_or("", |_| "host.realtime = 'anywhere'\n");
        let priority = fifo.map(|priority| format!("priority = {priority}\n")).unwrap_or_default();
        let idle = if yields { "yield" } else { "spin" };
        format!(
            "{stages}{realtime}\
             [[thread]]\nagents = ['ingress', 'sequencer', 'engine', 'publisher', 'egress', 'timer']\n\
             cpu = {cpu}\nidle = '{idle}'\n{priority}\
             [[thread]]\nagents = ['resender', 'retransmitter']\n\
             [[thread]]\nagents = ['archiver']\n"
        )
    }
}
