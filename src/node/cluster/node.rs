//! The start of a node: finds its identity and its Raft file, follows a request of `force`, and makes its two agents.

use super::downgrade::Challenges;
use super::file::{self, RaftFile, State, Survivor};
use super::group::{Group, Voters};
use super::home::{self, Force, Identity};
use super::link::{Common, Link};
use super::mac::digest;
use super::member::Member;
use super::peer::Peer;
use super::place::{Place, day_name};
use super::quiet::{Quiet, QuietFile};
use super::report::Report;
use super::settings::Settings;
use super::shared::{Board, Shared};
use crate::timekeeper::Timekeeper;
use ipnet::Ipv4Net;
use rialto_base::limits::Limit;
use rialto_control::config::{ClusterConfig, Config, Durability, RAFT_FILE_BYTES, Roles};
use rialto_exchange::rules::CORE_VERSION;
use rialto_net::AnyPort;
use rialto_store::{Storage, StoreError, data_dir, original};
use std::path::Path;
use std::sync::Arc;

/// The two ports of a node.
pub struct Ports {
    /// Raft's messages, and the answers to this node's fetches.
    pub raft: AnyPort,
    /// Reports, the fetches of other nodes, and the console.
    pub peer: AnyPort,
}

/// What the simulator varies.
#[derive(Clone, Copy, Debug)]
pub struct Tuning {
    /// Entries that a new Raft file holds; at least 64.
    pub ring_slots: u32,
    /// All voters have the same first timeout, so that votes split.
    pub same_timeouts: bool,
}

const _: () =
    assert!(file::file_bytes(Limit::RaftSlots.product() as u32) as u64 <= RAFT_FILE_BYTES);

impl Default for Tuning {
    fn default() -> Tuning {
        Tuning { ring_slots: Limit::RaftSlots.product() as u32, same_timeouts: false }
    }
}

impl Report {
    /// The report of a node with this configuration that has not done anything yet.
    pub fn of_config(config: &Config, cluster: &ClusterConfig) -> Report {
        let short = |bytes: &[u8]| {
            u64::from_le_bytes(digest(&cluster.key, bytes)[..8].try_into().expect("8 of 32 bytes"))
        };
        // Nodes of two releases compare the digest, so it has addresses and prefixes, and not a library's text.
        let sorted = |networks: &[Ipv4Net]| {
            let mut pairs = Vec::from_iter(networks.iter().map(|it| (it.addr(), it.prefix_len())));
            pairs.sort_unstable();
            pairs
        };
        let operators = config.operators.iter().map(|o| format!("operator {} {:?}", o.name, o.key));
        let sessions = config.sessions.iter().map(|session| {
            let allow = sorted(&session.allow);
            format!("session {} {:?} {allow:?}", session.spec.user.text(), session.key)
        });
        let signers = config.admin.iter().flat_map(|admin| &admin.operators).map(|signer| {
            let allow = sorted(&signer.allow);
            // Without roles the line is that of 0.6.0, whose nodes compare the digest during an upgrade.
            let may = match signer.may == Roles::ALL {
                true => String::new(),
                false => format!(" may {}", signer.may.byte()),
            };
            format!("signer {} {:?} {:?} {allow:?}{may}", signer.name, signer.key, signer.firm)
        });
        let mut lines: Vec<String> = operators.chain(signers).chain(sessions).collect();
        lines.sort_unstable();
        lines.push(format!("gateway {:?}", config.gateway.key));
        lines.extend(config.services_key.map(|key| format!("services {key:?}")));
        lines.extend(config.audit.key.map(|key| format!("audit {key:?}")));
        let admin_key = config.admin.as_ref().and_then(|admin| admin.key);
        lines.extend(admin_key.map(|key| format!("admin {key:?}")));
        let zone = config.zone.as_ref().map(|zone| zone.name().to_string());
        let hours =
            (config.schedule, config.day.begin, config.day.end, zone, config.zone_offset_minutes);
        let next = |after: &u64| config.calendar.as_ref()?.next(after + 1);
        let days = std::iter::successors(next(&0), next);
        let calendar: Vec<_> =
            days.map(|day| config.day_times(day).map(|times| times.market)).collect();
        let rules = (config.durability, cluster.failover, cluster.election_ms, hours, calendar);
        let mut rules = format!("{} {rules:?}", config.name.text());
        if let Some(admin) = &config.admin {
            rules += &format!(" {} {}", admin.two_people, admin.request_seconds);
            if admin.two_people_keys {
                rules += " two_people_keys";
            }
        }
        let calls = [config.trading.opening_seconds, config.trading.closing_seconds];
        if calls != [0; 2] {
            rules += &format!(" calls {calls:?}");
        }
        Report {
            id: cluster.node,
            venue: short(config.name.text().as_bytes()),
            keys: short(lines.join("\n").as_bytes()),
            rules: short(rules.as_bytes()),
            core_version: CORE_VERSION,
            group: Group { voters: Voters::of(cluster.voters.iter().copied()), ..Group::default() },
            ..Report::default()
        }
    }
}

/// Opens the node of `config`, whose `[cluster]` is `cluster`. `hot` is the root of the hot tier. `force` is the request that
/// waits; a day that it gives up must have its mark already. Err: a file cannot be read or written, or `force` would now lose commands.
pub fn open(
    (config, cluster): (&Config, &ClusterConfig),
    (storage, hot): (&Arc<dyn Storage>, &Path),
    ports: Ports,
    tuning: Tuning,
    (force, keeper): (Option<Force>, Timekeeper),
) -> Result<(Member, Peer), StoreError> {
    let (files, data) = (&**storage, config.data.as_path());
    let random = || files.random().map_err(|e| StoreError::io("make an id for", data, e));
    for dir in [data, hot] {
        rialto_store::make_dir(files, dir)?;
    }
    let mut report = Report::of_config(config, cluster);
    home::refuse_diverged(files, data)?;
    let stored = Identity::read(files, data)?;
    let mut identity = match stored {
        Some(identity) => identity,
        None => Identity { home: random()?, group: report.group, hot: 0 },
    };
    let fresh = State { home: identity.home, slots: tuning.ring_slots, ..State::default() };
    let mut content =
        identity.survivor(files, data, hot)?.ok_or(fresh.emptied(identity.group, random()?));
    let place = home::place(storage, data)?;
    let is_copy = original::copy_id(files, data).is_some()
        || content.as_ref().is_ok_and(|found| found.is_copy);
    let mut is_incomplete = home::is_incomplete(files, data);
    if !is_incomplete && (is_copy || stored.is_none()) {
        home::set_incomplete(files, data, true)?;
        is_incomplete = true;
    }
    let state = content.as_mut().map_or_else(|state| state, |found| &mut found.state);
    if state.group.generation == 0 {
        state.group = report.group;
    }
    if is_copy {
        (report.copied, state.id) = (1, random()?);
    }
    report.kept = content.as_ref().map(Survivor::end).unwrap_or_default();
    if let Some(force) = force
        && !follow_force(force, &mut content, cluster.node, place, random()?)
    {
        Force::remove(files, data)?;
        let why = "since `rialto cluster force` the node has lost its Raft file, or has joined another node that was \
                   forced. Run that command again";
        return Err(StoreError::NotALog { path: data.into(), why: why.into() });
    }
    let quiet = Arc::new(QuietFile::new(storage.clone(), data.join(day_name(place.day))));
    if force.is_some() && quiet.exists() {
        // The node now answers for the commands that a lost leader has proposed.
        Quiet::of(quiet).end().map_err(|error| StoreError::io("change", data, error))?;
    }
    identity.group = content.as_ref().map_or_else(|state| state.group, Survivor::group);
    identity.hot = home::root_checksum(files, hot);
    // A node whose disk is full must still start. The peer stores a newer group when it can.
    if stored.is_none_or(|stored| stored.hot != identity.hot) {
        // A file that the new root has from earlier must not count.
        home::remove(files, hot, data_dir::RAFT)?;
        identity.write(files, data)?;
    }
    let kept = stored.filter(|stored| stored.hot == identity.hot).unwrap_or(identity);

    let syncs = config.durability == Durability::Disk;
    let (dir, other) = if syncs { (data, hot) } else { (hot, data) };
    let path = dir.join(data_dir::RAFT);
    let file = RaftFile::create(files, &path, content, syncs);
    let file = file.map_err(|error| StoreError::io("create", &path, error))?;
    // The other file is out of date as soon as this node confirms anything.
    home::remove(files, other, data_dir::RAFT)?;
    Force::remove(files, data)?;
    // Only now does no file say any more that the node has forgotten nothing.
    original::renew(files, data);
    let settings = Settings::new(config, cluster);

    (report.group, report.place, report.clock_unchecked) = (identity.group, place, 1);
    let now = keeper.read().steady;
    let shared = Arc::new(Shared {
        board: Board { is_incomplete, ..Board::default() }.into(),
        leader_changed: Default::default(),
        has_news: false.into(),
        peer_bell: Default::default(),
        settings: settings.clone().into(),
        stop: Default::default(),
        closed: Default::default(),
        turn: 0.into(),
        term: 0.into(),
        closing_turn: 0.into(),
        leaves: false.into(),
        released: Default::default(),
        storage: storage.clone(),
        data: data.into(),
        quiet: Default::default(),
        in_memory: (!syncs).then(|| file.handle()),
    });
    let common = Arc::new(Common { numbers: now.0.into(), ..Common::default() });
    let link = |port| {
        let salt = u128::from(random()?) << 64 | u128::from(random()?);
        Ok::<_, StoreError>(Link::new(port, &settings.keys, salt, cluster.node, common.clone()))
    };
    let member = Member::new(
        cluster,
        link(ports.raft)?,
        file,
        report,
        shared.clone(),
        (tuning, random()?),
        now,
    );
    let challenges = Challenges::new(random()?);
    Ok((member, Peer::new(settings.clone(), link(ports.peer)?, challenges, kept, shared, keeper)))
}

impl Force {
    /// True if node `own`, which now knows `group`, has since joined another node that was forced.
    pub fn is_overtaken(&self, group: &Group, own: u8) -> bool {
        group.generation > self.after && group.is_forced() && !group.voters.iter().eq([own])
    }
}

/// Makes node `own` the only voter of a new generation with the id `origin`. `content` is its Raft file, or the state of a new one,
/// and its log ends at `place`. False: the request no longer fits, as commands may be missing that the operator has not given up.
pub fn follow_force(
    force: Force,
    content: &mut Result<Survivor, State>,
    own: u8,
    place: Place,
    origin: u64,
) -> bool {
    let state = content.as_ref().map_or_else(|state| *state, |found| found.state);
    let known = state.group;
    if force.is_overtaken(&known, own) {
        return false;
    } else if known.generation > force.after && known.is_forced() && state.joined != 0 {
        return true; // an earlier start did it
    }
    // Voters that have returned may have begun a generation since the request.
    let generation = force.after.max(known.generation);
    let mut group =
        Group { cluster: force.cluster, generation, ..known }.forced(origin, own, place);
    group.after_loss = group.after_loss.max(force.with_loss);
    match content {
        _ if force.with_loss != 0 => *content = Err(state.founding(group)),
        // The entries stay, and so does the term: the day continues.
        Ok(found) if found.has_everything(own, &place) => {
            let base = file::Point { voters: group.voters, ..state.base };
            found.state = State { group, base, leader: own, ..state };
        }
        _ => return false,
    }
    true
}
