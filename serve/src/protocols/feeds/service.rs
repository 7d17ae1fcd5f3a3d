//! The thread of the feeds: makes messages of each command, and gives each feed its turn.
//!
//! One process of a host sends a feed: the one that has its repair address. Another one waits for it, and goes on where
//! that one ended. In a cluster the hosts that are not active make the same messages, for repair and snapshots. Must not know what messages mean.

mod days;
mod ports;
mod restart;

use super::channel::Channel;
use super::content::{Content, ends_day};
use super::counts::Counts;
use super::joining::Joining;
use super::links::Link;
use super::marks::Marks;
use super::usage::Usage;
use crate::live::driver::{self, Leave, Progress, Service};
use crate::live::events::Entry;
use crate::live::node::Node;
use crate::protocols::snapshots::LevelDesk;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_control::config::{FeedLevel, LevelConfig, LinkConfig};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_net::Port;
use rialto_store::Bookmark;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;
use std::time::Duration;

/// How often the use of repair is written.
const SAVE_NS: u64 = 60 * SECOND;

/// Starts the thread. It ends soon after `stop` is set. `data`: the exchange's directory; `own`: that of the services;
/// `desks`: where subscribers who join late ask for snapshots.
pub fn start(
    levels: &[LevelConfig],
    link: LinkConfig,
    (data, own): (PathBuf, PathBuf),
    node: Arc<Node>,
    desks: Vec<LevelDesk>,
    stop: Arc<AtomicBool>,
) -> io::Result<(Arc<Counts>, JoinHandle<()>)> {
    let levels: Vec<LevelConfig> = levels.iter().filter(|level| level.on).cloned().collect();
    let counts = Arc::new(Counts::default());
    let written = counts.clone();
    let thread = driver::spawn("feeds", data.clone(), own.clone(), stop.clone(), move || {
        let channels = ports::open(&levels, &link, &node.subscribers, &stop)
            .filter(|channels| !channels.is_empty())?;
        let (node, counts) = (node.clone(), written.clone());
        let links = channels.iter().map(|channel| Link::watch(channel.config())).collect();
        Some(Feeds { links, node, counts, ..Feeds::new(channels, &data, &own, &desks) })
    });
    Ok((counts, thread?))
}

/// Session of a feed: that of the exchange's own feed with another sixth character.
pub fn session_name(genesis: &Genesis, level: FeedLevel) -> SessionName {
    let mut name = genesis.feed_session();
    name.0[5] = level.session_character();
    name
}

/// All feeds of an exchange.
pub(super) struct Feeds<P: Port> {
    channels: Vec<Channel<P>>,
    /// One for each channel; none on a network in memory.
    links: Vec<Link>,
    pub(super) node: Arc<Node>,
    data: PathBuf,
    content: Option<Content>,
    joining: Joining,
    /// Directory of the services.
    own: PathBuf,
    marks: Marks,
    /// Event after which this run began to read its day; 0 = at the start.
    pub(super) resumed: Seq,
    usage: Option<Usage>,
    counts: Arc<Counts>,
    /// Everything in the log was read: nobody has sent anything of the day that begins next.
    awaits_day: bool,
    clock: SystemClock,
    renewed: Nanos,
    saved: Nanos,
}

impl<P: Port> Feeds<P> {
    pub(super) fn new(
        channels: Vec<Channel<P>>,
        data: &Path,
        own: &Path,
        desks: &[LevelDesk],
    ) -> Feeds<P> {
        let clock = SystemClock::new();
        Feeds {
            channels,
            links: Vec::new(),
            node: Arc::default(),
            data: data.into(),
            content: None,
            joining: Joining::new(desks),
            own: own.into(),
            marks: Marks::new(own),
            resumed: Seq(0),
            usage: None,
            counts: Arc::default(),
            awaits_day: false,
            saved: clock.now(),
            clock,
            renewed: Nanos(0),
        }
    }

    /// Those who join late get what the feeds have said so far.
    pub(super) fn issue_snapshots(&mut self) {
        if let Some(content) = &self.content {
            self.joining.issue(content, &self.channels);
        }
    }

    /// Takes the numbers of each feed, for the metrics and for the day's file.
    fn count(&mut self) {
        let Some(usage) = &mut self.usage else { return };
        let mut counts = self.counts.lock();
        for channel in &mut self.channels {
            let (level, uses) = (channel.config().level, channel.take_uses());
            let counts = counts.entry(level.key()).or_default();
            counts.sent = channel.sent().map_or(counts.sent, |(_, sent)| sent);
            counts.waiting = channel.waiting();
            uses.values().for_each(|used| counts.add(used));
            usage.add(level, uses);
        }
    }

    fn save_usage(&mut self) {
        self.count();
        let Some(usage) = &mut self.usage else { return };
        if let Err(error) = usage.save() {
            tracing::warn!(
                "the use of repair cannot be written to {}: {error}",
                self.own.display()
            );
        }
    }

    /// Each feed has its turn. False when there was nothing to do.
    pub(super) fn send(&mut self, now: Nanos) -> bool {
        let (mut worked, is_active) = (false, self.node.turn().is_some());
        for channel in &mut self.channels {
            worked |= if is_active { channel.work(now) } else { channel.stand_by(now) };
            if let Some((session, sent)) = channel.sent() {
                self.marks.write(channel.config().level, session, sent, now);
            }
        }
        if now.since(self.renewed) >= SECOND {
            self.renewed = now;
            self.channels.iter_mut().for_each(Channel::renew);
            self.look_at_links();
            self.count();
        }
        worked
    }

    fn look_at_links(&mut self) {
        for (link, channel) in self.links.iter_mut().zip(&self.channels) {
            let feed = channel.config().level.key();
            // A copy: the kernel may take its time, and the metrics must not wait for that.
            let mut counts = *self.counts.lock().entry(feed).or_default();
            link.look(channel.dropped(), &mut counts);
            self.counts.lock().insert(feed, counts);
        }
    }
}

impl<P: Port> Service for Feeds<P> {
    /// In a busy market a message may come this much later than on the exchange's own feed.
    const IDLE: Duration = Duration::from_micros(250);

    fn begin_day(
        &mut self,
        place: &Bookmark,
        stored: &StoredGenesis,
        saved: Option<&[u8]>,
    ) -> bool {
        self.save_usage();
        self.usage = Some(Usage::open(&self.own, &place.day));
        self.resumed = place.seq;
        let is_over = self.is_over(&place.day);
        let Some(state) = saved else {
            self.begin_sessions(stored.genesis(), is_over);
            return true;
        };
        self.restore(state, stored.genesis(), is_over).is_some()
    }

    fn command(&mut self, events: &[Entry]) {
        let Feeds { channels, content: Some(content), .. } = self else { return };
        content.command(events, &mut say(channels));
        channels.iter_mut().for_each(Channel::end_command);
        if content.has_ended() {
            channels.iter_mut().for_each(Channel::end);
        }
    }

    /// The day's last public message ends the feeds, also where the log does not say that its command is whole.
    fn is_whole(&self, pending: &[Entry]) -> bool {
        pending.iter().any(ends_day)
    }

    fn caught_up(&mut self, is_whole: bool) {
        self.channels.iter_mut().for_each(|channel| channel.on_drained(is_whole));
        self.awaits_day = true;
        self.joining.on_drained();
    }

    fn end_day(&mut self) {
        self.caught_up(true);
        self.channels.iter_mut().for_each(Channel::end);
    }

    fn leave_day(&mut self, why: Leave) {
        match why {
            // Subscribers can have repair and snapshots of the day until the next one begins.
            Leave::NextDay => return,
            Leave::Reread => self.channels.iter_mut().for_each(Channel::forget),
            Leave::Lost | Leave::Gone => self.channels.iter_mut().for_each(Channel::end),
        }
        // Except after a loss, the day that begins next may be one that was sent.
        self.awaits_day &= why == Leave::Lost;
        self.content = None;
        self.joining.close();
    }

    fn save(&mut self, is_last: bool) -> Option<Vec<u8>> {
        self.state(is_last)
    }

    /// What this run has sent cannot be taken back: then the sessions end. A saved state can be dropped.
    fn can_take_back(&self, from: Seq) -> bool {
        from <= self.resumed
    }

    fn has_room(&self) -> bool {
        self.channels.iter().all(Channel::has_room)
    }

    fn work(&mut self, now: Nanos, _: &Progress<'_>) -> bool {
        let sent = self.send(now);
        self.issue_snapshots();
        if now.since(self.saved) >= SAVE_NS {
            self.saved = now;
            self.save_usage();
        }
        sent
    }

    fn stop(&mut self) {
        self.joining.close();
        self.save_usage();
    }
}

fn say<P: Port>(channels: &mut [Channel<P>]) -> impl FnMut(FeedLevel, &[u8]) {
    move |level, message| {
        if let Some(channel) = channels.iter_mut().find(|channel| channel.config().level == level) {
            channel.push(message);
        }
    }
}
