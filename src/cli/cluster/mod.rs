//! `rialto cluster`: shows a cluster, and changes who leads and who votes.

mod force;
mod table;

use super::today;
use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::grouped;
use rialto_control::config::{ClusterConfig, Config, VOTERS_MAX};
use rialto_net::{AnyPort, UdpPort};
use rialto_node::cluster::view::View;
use rialto_node::cluster::{Console, Instruction, Report, Role, Verb};
use rialto_node::say;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// How long a node has to answer, ms. It is asked again every `REPEAT_MS`.
const ANSWER_MS: u64 = 400;
const REPEAT_MS: u64 = 20;
/// How long an instruction may take, ms.
const INSTRUCTION_MS: u64 = 10_000;
/// How long a node may be unable to lead before a promotion is refused, ms. The death of a leader takes that long to show.
const REFUSAL_MS: u64 = 1_500;

/// Shows the nodes of a cluster, and changes who leads and who votes
///
/// Each command works with the configuration of any node. All but `force` work from any machine that
/// reaches the nodes' `peer` addresses.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto cluster status --config node1.toml
  rialto cluster promote 2                     node 2 takes over
  rialto cluster promote                       the best voter takes over")]
pub struct Arguments {
    /// Configuration file
    #[arg(long, global = true, default_value = "rialto.toml")]
    config: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Prints one row for each node, and each voter's criteria for leading
    ///
    /// Exit code 0: the cluster has a leader. Exit code 1: it has none, or two.
    Status {
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Makes a voter the leader: by an election, or by a hand-over if there is a leader
    ///
    /// Exit code 0: that node serves. Exit code 1: it does not, and the message says why.
    Promote {
        /// The node; without it, the best voter that does not lead now
        id: Option<u8>,
    },
    /// Makes a copy a voter. All voters must run, and the copy must be up to date
    AddVoter {
        /// The node
        id: u8,
    },
    /// Makes a voter a copy. It must not be the leader
    RemoveVoter {
        /// The node
        id: u8,
    },
    /// Makes this machine's node the only voter, when no majority of the voters is left
    ///
    /// Run it on the machine that must continue, with its configuration. A node that runs starts
    /// again by itself; start one that is stopped within 10 minutes. If the node is one of two
    /// voters, nothing is lost and the day continues. Otherwise the command needs --accept-loss.
    Force {
        /// Give the day up after this node's last command, and begin its next incarnation. First make
        /// sure that the old voters reach no client
        #[arg(long)]
        accept_loss: bool,
        /// After a loss, carry the orders that are good till canceled. The market then begins halted
        #[arg(long, requires = "accept_loss")]
        keep_orders: bool,
    },
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = today::load_file(&a.config)?;
    let mut cluster = Cluster::open(&config, &a.config)?;
    let done = match a.command {
        Command::Status { json } => {
            let reports = cluster.look();
            let view = cluster.view(&reports);
            match json {
                true => say!("{}", serde_json::to_string_pretty(&view.status())?),
                false => table::print(&view),
            }
            let two_leaders = view.two_leaders();
            two_leaders.iter().filter(|_| json).for_each(|fault| eprintln!("{fault}"));
            return Ok(ExitCode::from(u8::from(view.leader.is_none() || two_leaders.is_some())));
        }
        Command::Promote { id } => promote(&mut cluster, id),
        Command::AddVoter { id } => {
            change_voters(&mut cluster, Instruction { verb: Verb::AddVoter, id })
        }
        Command::RemoveVoter { id } => {
            change_voters(&mut cluster, Instruction { verb: Verb::RemoveVoter, id })
        }
        Command::Force { accept_loss, keep_orders } => {
            force::run(&config, &mut cluster, (accept_loss, keep_orders))
        }
    };
    // That matters more than any other result.
    cluster.refuse_two_leaders()?;
    done?;
    Ok(ExitCode::SUCCESS)
}

/// A console that waits for answers.
pub(super) struct Cluster<'a> {
    config: &'a ClusterConfig,
    own: Report,
    console: Console,
    clock: SystemClock,
}

impl<'a> Cluster<'a> {
    pub(super) fn open(whole: &'a Config, path: &Path) -> anyhow::Result<Cluster<'a>> {
        let config = whole.cluster.as_ref().with_context(|| {
            format!(
                "{} has no [cluster]. `rialto config example --cluster 3 --node 1` prints one",
                path.display()
            )
        })?;
        let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))
            .context("cannot open a socket")?;
        let mut random = [0; 16];
        getrandom::fill(&mut random).context("cannot get random numbers")?;
        let console = Console::new(config, AnyPort::Udp(port), u128::from_le_bytes(random))
            .with_second_key(whole);
        Ok(Cluster {
            config,
            own: Report::of_config(whole, config),
            console,
            clock: SystemClock::new(),
        })
    }

    fn ms(&self) -> u64 {
        self.clock.now().0 / 1_000_000
    }

    /// New reports of all nodes that answer. Takes [`ANSWER_MS`] at most.
    pub(super) fn look(&mut self) -> Vec<Report> {
        self.look_until(|_| false)
    }

    /// The same, but returns as soon as the reports so far are `enough`.
    fn look_until(&mut self, enough: impl Fn(&View<'_>) -> bool) -> Vec<Report> {
        let (begun, mut asked) = (self.ms(), 0);
        self.console.forget();
        loop {
            let waited = self.ms() - begun;
            if waited >= asked * REPEAT_MS {
                self.console.ask();
                asked += 1;
            }
            std::thread::sleep(Duration::from_millis(1));
            self.console.poll();
            let reports = self.console.reports();
            // Nodes that are as near get the time to answer too.
            let is_enough = waited >= REPEAT_MS / 2 && enough(&self.view(&reports));
            if is_enough || reports.len() == self.config.members.len() || waited >= ANSWER_MS {
                return reports;
            }
        }
    }

    pub(super) fn view<'v>(&self, reports: &'v [Report]) -> View<'v>
    where
        'a: 'v,
    {
        View::new(self.config, &self.own, reports)
    }

    /// Err if two leaders serve. One that hears the other gives way, and gets [`REFUSAL_MS`] for that.
    fn refuse_two_leaders(&mut self) -> anyhow::Result<()> {
        let begun = self.ms();
        loop {
            let reports = self.look();
            match self.view(&reports).two_leaders() {
                None => return Ok(()),
                Some(fault) if self.ms() - begun >= REFUSAL_MS => bail!(fault),
                Some(_) => std::thread::sleep(Duration::from_millis(REPEAT_MS)),
            }
        }
    }

    fn check_member(&self, id: u8) -> anyhow::Result<()> {
        let ids: Vec<String> =
            self.config.members.iter().map(|member| member.id.to_string()).collect();
        self.config
            .member(id)
            .map(drop)
            .with_context(|| format!("there is no node {id}: the members are {}", ids.join(", ")))
    }
}

fn promote(cluster: &mut Cluster<'_>, wanted: Option<u8>) -> anyhow::Result<()> {
    wanted.map(|id| cluster.check_member(id)).transpose()?;
    let (begun, mut chosen, mut has_instructed) = (cluster.ms(), wanted, false);
    let mut instructed = begun;
    loop {
        // A leader that is lost must not delay its successor. A choice that can no longer lead is made again.
        let next =
            chosen.filter(|_| has_instructed && cluster.ms() - instructed < REFUSAL_MS).or(wanted);
        let reports = cluster.look_until(|view| {
            let node = next.or_else(|| view.best()).and_then(|id| view.report(id));
            node.is_some_and(|node| {
                (node.leader == 0 || view.report(node.leader).is_some())
                    && view.row(node.id).may_lead
            })
        });
        let view = cluster.view(&reports);
        let has_won =
            |id: &u8| has_instructed && view.leader.is_some_and(|leader| leader.id == *id);
        chosen = next.or(chosen.filter(has_won)).or_else(|| view.best());
        if let Some(leader) = view.leader.filter(|leader| Some(leader.id) == chosen) {
            let what = if leader.place.is_open() { "serves" } else { "waits for the next day" };
            let (id, last) = (leader.id, grouped(leader.place.seq.0));
            say!("node {id} leads in term {} and {what}; its last command is {last}", leader.term);
            return Ok(());
        }
        let (row, waited) = (chosen.map(|id| view.row(id)), cluster.ms() - begun);
        match row.as_ref().filter(|row| row.may_lead) {
            Some(row) if waited < INSTRUCTION_MS => {
                cluster
                    .console
                    .instruct(Instruction { verb: Verb::Promote, id: row.id }, view.group.origin);
                (has_instructed, instructed) = (true, cluster.ms());
            }
            None if waited < if has_instructed { INSTRUCTION_MS } else { REFUSAL_MS } => {}
            _ => bail!("{}", refusal(&view, chosen)),
        }
        std::thread::sleep(Duration::from_millis(REPEAT_MS / 2));
    }
}

/// Why `chosen`, or any voter, does not lead, and what the operator can do.
fn refusal(view: &View<'_>, chosen: Option<u8>) -> String {
    let why = |id: u8| match view.row(id) {
        row if row.may_lead => {
            format!("node {id} does not serve after {} s", INSTRUCTION_MS / 1_000)
        }
        row => format!("node {id} cannot lead: {}", row.why_not.join("; ")),
    };
    let others =
        view.group.voters.iter().filter(|id| view.leader.is_none_or(|leader| leader.id != *id));
    let mut lines: Vec<String> =
        chosen.map_or_else(|| others.map(why).collect(), |id| vec![why(id)]);
    lines.push(match (view.best().filter(|best| Some(*best) != chosen), view.leader) {
        (Some(best), _) => format!("Node {best} could lead: `rialto cluster promote {best}`"),
        (None, Some(leader)) => {
            format!("No other voter could lead, so node {} still does", leader.id)
        }
        (None, None) => table::advice(view),
    });
    lines.join(". ")
}

fn change_voters(cluster: &mut Cluster<'_>, instruction: Instruction) -> anyhow::Result<()> {
    let (id, adds) = (instruction.id, instruction.verb == Verb::AddVoter);
    if adds {
        cluster.check_member(id)?;
    }
    let (begun, mut has_instructed) = (cluster.ms(), false);
    loop {
        let reports = cluster.look();
        let view = cluster.view(&reports);
        let is_changed = view.leader.is_some() && view.group.voters.has(id) == adds;
        let votes =
            view.report(id).is_some_and(|node| matches!(node.role, Role::Follower | Role::Leader));
        if is_changed && (votes || !adds) {
            if !adds && !has_instructed {
                cluster.check_member(id)?;
            }
            let voters: Vec<String> = view.group.voters.iter().map(|id| id.to_string()).collect();
            say!(
                "node {id} is {}; the voters are {}",
                if adds { "a voter" } else { "no voter" },
                voters.join(", ")
            );
            return Ok(());
        }
        let (obstacle, waited) = (obstacle(&view, id, adds), cluster.ms() - begun);
        let is_full = adds && view.group.voters.count() == VOTERS_MAX;
        let is_certain = view.leader.is_some_and(|leader| leader.id == id || is_full);
        match obstacle {
            _ if is_changed && waited >= INSTRUCTION_MS => {
                bail!(
                    "node {id} was added, but does not follow yet: {}",
                    view.row(id).why_not.join("; ")
                )
            }
            _ if is_changed => {}
            None if waited < INSTRUCTION_MS => {
                cluster.console.instruct(instruction, view.group.origin);
                has_instructed = true;
            }
            Some(_) if has_instructed && waited < INSTRUCTION_MS => {}
            // A node that has just started needs a moment. Waiting changes nothing for the other obstacles.
            Some(_) if !has_instructed && waited < 3 * REFUSAL_MS && !is_certain => {}
            Some(why) if !has_instructed => bail!("the voters were not changed: {why}"),
            _ => bail!(
                "the change is not committed after {} s, and may still be: see `rialto cluster status`",
                INSTRUCTION_MS / 1_000
            ),
        }
        std::thread::sleep(Duration::from_millis(REPEAT_MS));
    }
}

/// Why node `id` cannot be added or removed now without stopping the market.
fn obstacle(view: &View<'_>, id: u8, adds: bool) -> Option<String> {
    let Some(leader) = view.leader else {
        return Some(format!("the cluster has no leader. {}", table::advice(view)));
    };
    let is_away = |voter: &u8| {
        view.report(*voter).is_none_or(|r| r.leader != leader.id || r.role == Role::Recovering)
    };
    if let Some(away) = view.group.voters.iter().filter(|voter| *voter != id).find(is_away) {
        return Some(format!(
            "voter {away} does not follow the leader. Repair it, or remove it first"
        ));
    }
    match view.report(id) {
        _ if id == leader.id => Some(format!("node {id} leads. Promote another voter first")),
        _ if !adds => None,
        _ if view.group.voters.count() == VOTERS_MAX => {
            Some(format!("a cluster has {VOTERS_MAX} voters at most. Remove one first"))
        }
        None => Some(format!(
            "node {id} is not part of the cluster: {}",
            view.row(id).why_not.join("; ")
        )),
        Some(copy) if copy.keys != leader.keys => Some(format!(
            "gateway.key, audit.key, operators or sessions of node {id} differ from the leader's"
        )),
        Some(copy) if copy.group.origin != leader.group.origin => {
            Some(format!("node {id} does not hear the leader"))
        }
        Some(copy) => {
            let unmet = copy.criteria().into_iter().find(|c| !c.is_strict && !c.is_met());
            unmet.map(|c| {
                format!("node {id} is not ready: {}", c.why.replace("{}", &c.value.to_string()))
            })
        }
    }
}
