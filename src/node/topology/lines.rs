//! How the feed's lines are.
//!
//! Consumes what the start has opened, and the kernel's word on each link; produces rows for `status.json`, and tells the publisher. Asks the kernel
//! itself, because a socket takes datagrams also while its interface has no carrier.

use crate::StartError;
use rialto_control::config::LineConfig;
use rialto_control::status;
use rialto_host::feed_link::{FeedLink, LinkHealth};
use rialto_net::xdp::{LINK_GONE, NicCounters, Path};
use rialto_path::board::FeedStatus;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// A line as the start has opened it.
pub(super) struct Line {
    pub(super) config: LineConfig,
    /// The number of its card, and the mode. `None`: a socket.
    pub(super) card: Option<(usize, Path)>,
}

/// Both lines of a running venue.
pub(super) struct Lines {
    lines: Vec<(Line, Mutex<FeedLink>)>,
    nics: Vec<Arc<NicCounters>>,
    feed: Arc<FeedStatus>,
}

impl Lines {
    /// `nics`: the counters of each card. Call it before the sandbox forbids new sockets.
    pub(super) fn watch(
        lines: Vec<Line>,
        nics: &[Arc<NicCounters>],
        feed: Arc<FeedStatus>,
    ) -> Result<Lines, StartError> {
        let watch = |line: Line| FeedLink::open(line.config.interface).map(|it| (line, it.into()));
        let lines = lines.into_iter().map(watch).collect::<Result<_, _>>().map_err(|cause| {
            StartError::Host { what: "cannot watch the links of the feed's lines", cause }
        })?;
        let lines = Lines { lines, nics: nics.to_vec(), feed };
        // The day may begin with a burst.
        lines.status();
        Ok(lines)
    }

    /// By name. The publisher learns which have a link. Some system calls, unless the lines are on loopback.
    pub(super) fn status(&self) -> BTreeMap<String, status::Line> {
        let row = |(index, (Line { config, card }, link)): (usize, &(Line, Mutex<FeedLink>))| {
            let card = card.filter(|(at, _)| self.nics[*at].link_down.get() != LINK_GONE);
            let path = card.map_or(Path::Udp, |(_, path)| path).to_string();
            let LinkHealth { is_up, queue_drops } =
                link.lock().unwrap_or_else(PoisonError::into_inner).look();
            self.feed.set_link(index, is_up);
            let queue_drops = if card.is_some() { 0 } else { queue_drops };
            let line = status::Line { interface: config.interface, path, is_up, queue_drops };
            (config.name.to_string(), line)
        };
        self.lines.iter().enumerate().map(row).collect()
    }
}
