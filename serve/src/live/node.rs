//! The node beside which the services run, and whether they are active: take orders and send the feeds of levels.
//!
//! Consumes `serve.active` and the `status.json` of the newest day. In a cluster, a file that is missing or is no longer
//! written means that the node does not lead. Two hosts can be active together for up to a second. That is safe: the
//! exchange accepts orders from the last login of a session only, and both hosts send the same messages.

use super::renames::Renames;
use super::subscribers::PublishedSubscribers;
use crate::config::{Active, Config};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::status::cluster::{Protocols, Pulse};
use rialto_control::status::{State, Status, cluster};
use rialto_path::retransmitter::Subscribers;
use rialto_store::{data_dir, day_names, files};
use std::net::{Ipv4Addr, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime};
use tokio::sync::Notify;

/// Longest time between two looks at the file, which the node writes every 200 ms and when the leader changes.
const LOOK: Duration = Duration::from_millis(100);
/// A file that has not changed for so long is of a node that is dead or frozen.
pub const STALE_NS: u64 = 1_000_000_000;

/// One period in which the services are active. In the next one, another host may have been active before.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Turn {
    generation: u32,
    term: u64,
}

impl Turn {
    /// `None` unless `node` leads.
    fn of_leader(node: &cluster::Node) -> Option<Turn> {
        (node.leader == Some(node.row.id))
            .then_some(Turn { generation: node.generation, term: node.term })
    }

    /// True if no term lies between `earlier` and this one. A term has one leader at most.
    fn adjoins(self, earlier: Turn) -> bool {
        self.generation == earlier.generation
            && matches!(self.term.checked_sub(earlier.term), Some(0 | 1))
    }
}

/// See the module's head. The default is a venue of one machine.
#[derive(Default)]
pub struct Node {
    /// Who may have its feed.
    pub subscribers: Subscribers,
    active: Active,
    /// The configuration has `[cluster]`.
    is_configured: bool,
    clock: SystemClock,
    seen: RwLock<Seen>,
    /// Notified of each new content of the file.
    has_news: Notify,
    /// See [`Node::set_api_keys`]; 0 in a process that takes no orders over HTTP.
    api_keys: AtomicU64,
    /// See [`Node::offer`].
    offered: AtomicU8,
    /// The best of the [`Logins`] so far.
    logins: AtomicU8,
}

/// What has become of logins. A later one outweighs an earlier one.
enum Logins {
    Untried,
    Refused,
    Accepted,
}

#[derive(Default)]
struct Seen {
    is_cluster: bool,
    /// What the running node has written last, and until when that counts.
    cluster: Option<(cluster::Node, Nanos)>,
    /// The last turn in which the node has led, and [`Node::alone_since`] then.
    led: Option<(Turn, Nanos)>,
}

impl Seen {
    fn current(&self, now: Nanos) -> Option<&cluster::Node> {
        self.cluster.as_ref().filter(|(_, until)| now < *until).map(|(node, _)| node)
    }
}

impl Node {
    /// Before the first look at the file. `is_cluster`: the configuration has `[cluster]`.
    pub fn new(active: Active, is_cluster: bool) -> Node {
        let seen = RwLock::new(Seen { is_cluster, ..Seen::default() });
        Node {
            subscribers: Subscribers::default(),
            active,
            is_configured: is_cluster,
            clock: SystemClock::new(),
            seen,
            has_news: Notify::new(),
            api_keys: 0.into(),
            offered: 0.into(),
            logins: (Logins::Untried as u8).into(),
        }
    }

    /// From now on the node is told that this process runs, and a digest of the API keys of `config`.
    pub fn set_api_keys(&self, config: &Config) {
        let keys =
            config.keys.iter().map(|k| format!("{:?}", (&k.id, &k.secret, k.account, k.role)));
        let digest = keys.fold(1, |sum, key| sum ^ cluster::digest_of(&key));
        self.api_keys.store(digest, Ordering::Relaxed);
    }

    /// From now on the node is told that this process takes orders over `protocols` if the node leads. That does not hold for a
    /// host that is active whichever node leads, or never.
    pub fn offer(&self, protocols: Protocols) {
        if matches!(self.active, Active::Leader) {
            self.offered.fetch_or(protocols.0, Ordering::Relaxed);
        }
    }

    /// The exchange has accepted the login of a session for orders over HTTP, or has refused its key or address. If it
    /// has only refused, this host takes no such orders.
    pub fn note_login(&self, is_accepted: bool) {
        let logins = if is_accepted { Logins::Accepted } else { Logins::Refused };
        self.logins.fetch_max(logins as u8, Ordering::Relaxed);
    }

    /// Answers a status of the node. A datagram may be lost: the next status is answered again.
    fn answer(&self, pulse: &Pulse) {
        let [keys, offered] =
            [self.api_keys.load(Ordering::Relaxed), self.offered.load(Ordering::Relaxed).into()];
        let is_refused = self.logins.load(Ordering::Relaxed) == Logins::Refused as u8;
        let refused = if is_refused { Protocols::HTTP } else { Protocols::default() };
        let protocols = Protocols(offered as u8 & !refused.0);
        let texts = [
            (keys != 0).then(|| keys.to_string()),
            (keys | offered != 0).then(|| protocols.text()),
        ];
        for text in texts.into_iter().flatten() {
            let _ = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|socket| {
                socket.send_to(format!("{} {text}", pulse.token).as_bytes(), pulse.to)
            });
        }
    }

    fn seen(&self) -> RwLockReadGuard<'_, Seen> {
        self.seen.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// `serve.active`.
    pub fn setting(&self) -> Active {
        self.active
    }

    /// True beside a node of a cluster. A file for the services only need not have `[cluster]` for that.
    pub fn is_cluster(&self) -> bool {
        self.seen().is_cluster
    }

    /// The cluster as the node sees it; `None` unless the node runs a day now. Allocates.
    pub fn cluster(&self) -> Option<cluster::Node> {
        self.seen().current(self.clock.now()).cloned()
    }

    /// The leader's id, if the node runs and knows one.
    pub fn leader(&self) -> Option<u8> {
        self.seen().current(self.clock.now())?.leader
    }

    /// True if the node runs and knows that another one leads.
    pub fn follows(&self) -> bool {
        self.seen()
            .current(self.clock.now())
            .is_some_and(|node| node.leader.is_some_and(|id| id != node.row.id))
    }

    /// `None` while the services are not active. Takes a lock for reading, and does not allocate.
    pub fn turn(&self) -> Option<Turn> {
        let seen = self.seen();
        match self.active {
            Active::Never => None,
            Active::Leader if seen.is_cluster => {
                seen.current(self.clock.now()).and_then(Turn::of_leader)
            }
            Active::Leader | Active::Always => Some(Turn::default()),
        }
    }

    /// Returns when the services are active, or when they are not.
    pub async fn until_active_is(&self, wanted: bool) {
        loop {
            let news = self.has_news.notified();
            if self.turn().is_some() == wanted {
                return;
            }
            // A file becomes stale without news.
            let _ = tokio::time::timeout(LOOK, news).await;
        }
    }

    /// The time of day since which no other host of the cluster has been active; `None` if that is not known, or if this one is
    /// not active. An election does not change it if this node wins at once, as it normally does when a day begins.
    pub fn alone_since(&self) -> Option<Nanos> {
        let now = self.turn().filter(|_| matches!(self.active, Active::Leader))?;
        self.seen().led.filter(|(turn, _)| *turn == now).map(|(_, since)| since)
    }

    /// Takes a new content of the file, which was not written before `written` by this node's clock.
    pub fn take(&self, state: State, cluster: Option<cluster::Node>, written: Nanos) {
        let runs = matches!(state, State::Running | State::Over);
        // A day that began before the configuration got `[cluster]` is one machine's.
        let is_cluster = cluster.is_some() || self.is_configured && !runs;
        let cluster = cluster.filter(|_| runs).map(|node| (node, written.plus(STALE_NS)));
        let mut seen = self.seen.write().unwrap_or_else(PoisonError::into_inner);
        let mut led = seen.led;
        if let Some(turn) = cluster.as_ref().and_then(|(node, _)| Turn::of_leader(node)) {
            let since = led.filter(|(last, _)| turn.adjoins(*last)).map(|(_, since)| since);
            // The services of the leader before may stay active until their node's file is stale.
            led = Some((turn, since.unwrap_or_else(|| self.clock.wall().plus(STALE_NS))));
        }
        *seen = Seen { is_cluster, cluster, led };
        self.has_news.notify_waiters();
    }
}

/// Looks at the file once, and starts the thread that continues to do so. It ends soon after `stop` is set.
pub fn start(
    config: &Config,
    stop: Arc<AtomicBool>,
) -> std::io::Result<(Arc<Node>, JoinHandle<()>)> {
    let mut published = PublishedSubscribers::new(&config.exchange);
    let node = Node::new(config.active, config.exchange.cluster.is_some());
    let node = Arc::new(Node { subscribers: published.list.clone(), ..node });
    let mut watcher = Watcher::new(node.clone(), &config.exchange.data);
    let thread = std::thread::Builder::new().name("node".into()).spawn(move || {
        let (mut was_active, mut renames) = (watcher.node.turn().is_some(), Renames::new());
        while !stop.load(Ordering::Acquire) {
            renames.wait(watcher.file.as_ref().and_then(|(path, _)| path.parent()), LOOK);
            watcher.look();
            published.look();
            match (was_active, watcher.node.turn().is_some()) {
                (false, true) => {
                    tracing::info!("active: this host takes orders and sends the feeds")
                }
                (true, false) => tracing::info!("not active: this host's node does not lead"),
                _ => continue,
            }
            was_active = !was_active;
        }
    })?;
    Ok((node, thread))
}

/// Finds out when the file changes. It does not compare the file's time with the clock, which somebody may set.
struct Watcher {
    node: Arc<Node>,
    data: PathBuf,
    /// The file of the last look, and its time.
    file: Option<(PathBuf, SystemTime)>,
    looked: Nanos,
    /// Of the node's last pulse. Each of its processes has another one.
    token: String,
}

impl Watcher {
    fn new(node: Arc<Node>, data: &Path) -> Watcher {
        let looked = node.clock.now();
        let file = newest_file(data);
        // Nobody knows how old it is, but it says whether this is a cluster.
        if let Some(status) = file.as_ref().and_then(|(path, _)| Status::read(path).ok()) {
            node.take(State::Unknown, status.cluster, looked);
        }
        Watcher { node, data: data.into(), file, looked, token: String::new() }
    }

    fn look(&mut self) {
        let before = std::mem::replace(&mut self.looked, self.node.clock.now());
        let Some(file) = newest_file(&self.data) else { return };
        if self.file.as_ref() != Some(&file)
            && let Ok(status) = Status::read(&file.0)
        {
            if let Some(pulse) = status.cluster.as_ref().and_then(|node| node.pulse.as_ref()) {
                // The new process may have other keys. Sessions that are logged in stay so.
                if std::mem::replace(&mut self.token, pulse.token.clone()) != pulse.token {
                    let [refused, untried] = [Logins::Refused as u8, Logins::Untried as u8];
                    let _ = self.node.logins.compare_exchange(
                        refused,
                        untried,
                        Ordering::Relaxed,
                        Ordering::Relaxed,
                    );
                }
                self.node.answer(pulse);
            }
            self.node.take(status.state, status.cluster, before);
            self.file = Some(file);
        }
    }
}

fn newest_file(data: &Path) -> Option<(PathBuf, SystemTime)> {
    let path = data.join(day_names(&*files(), data).ok()?.pop()?).join(data_dir::STATUS);
    let modified = path.metadata().ok()?.modified().ok()?;
    Some((path, modified))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// A file of this time is not stale, however slowly a test runs.
    pub const FRESH: Nanos = Nanos(u64::MAX / 2);

    /// What node 1 says while `leader` leads.
    pub fn view(leader: Option<u8>, term: u64) -> cluster::Node {
        let view =
            json!({"id": 1, "leader": leader, "term": term, "generation": 1, "level": "full"});
        serde_json::from_value(view).unwrap()
    }

    #[test]
    fn the_setting_says_where_the_services_are_active() {
        let (now, old) = (FRESH, Nanos(0));
        for (state, leader, written, leads) in [
            (State::Running, Some(1), now, true),
            (State::Over, Some(1), now, true),
            (State::Running, Some(2), now, false),
            (State::Running, None, now, false),
            (State::Running, Some(1), old, false),
            (State::Ended, Some(1), now, false),
            (State::Stopped, Some(1), now, false),
        ] {
            let turns = [Active::Leader, Active::Always, Active::Never].map(|active| {
                let node = Node::new(active, false);
                node.take(state, Some(view(leader, 5)), written);
                node.turn().is_some()
            });
            assert_eq!(turns, [leads, true, false], "{state} {leader:?}");
        }
    }

    #[test]
    fn a_host_is_alone_while_it_leads_every_term() {
        for (term, is_same) in [(5, true), (6, true), (7, false), (4, false)] {
            let node = Node::new(Active::Leader, true);
            node.seen.write().unwrap().led = Some((Turn { generation: 1, term: 5 }, Nanos(1)));
            node.take(State::Ended, Some(view(Some(1), 5)), FRESH);
            assert_eq!(node.alone_since(), None);
            node.take(State::Running, Some(view(Some(1), term)), FRESH);
            assert_eq!(node.alone_since().unwrap() == Nanos(1), is_same, "term {term}");
        }
        let node = Node::new(Active::Always, true);
        node.take(State::Running, Some(view(Some(1), 5)), FRESH);
        assert_eq!(node.alone_since(), None);
    }

    #[test]
    fn one_machine_is_active_without_a_file_and_a_cluster_is_not() {
        assert!(Node::default().turn().is_some());
        let node = Node::new(Active::Leader, true);
        assert!(node.turn().is_none());
        node.take(State::Running, None, FRESH);
        assert!(node.turn().is_some(), "this day began before the cluster");
        node.take(State::Ended, None, FRESH);
        assert!(node.turn().is_none());
    }

    #[test]
    fn a_file_counts_only_after_it_has_changed() {
        let data = tempfile::tempdir().unwrap();
        let write = |day: &str| {
            let mut status: Value =
                serde_json::from_str(include_str!("../../../src/control/status/last_release.json"))
                    .unwrap();
            (status["state"], status["cluster"]) = (json!("running"), json!(view(Some(1), 5)));
            std::fs::create_dir(data.path().join(day)).unwrap();
            std::fs::write(data.path().join(day).join(data_dir::STATUS), status.to_string())
                .unwrap();
        };
        write("2026-03-06");
        let mut watcher = Watcher::new(Arc::default(), data.path());
        watcher.look();
        assert!(watcher.node.is_cluster() && watcher.node.turn().is_none(), "a dead leader's");
        write("2026-03-06-B");
        watcher.looked = FRESH;
        watcher.look();
        assert_eq!(watcher.node.turn(), Some(Turn { generation: 1, term: 5 }));
    }
}
