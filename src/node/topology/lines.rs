//! How the feed's lines are, where they have ways of their own.
//!
//! Consumes what the start has opened, and the kernel's word on each link; produces rows for `status.json`, and tells the publisher. Asks the kernel
//! itself, because a socket takes datagrams also while its interface has no carrier.

use crate::StartError;
use af_xdp::LinkWatch;
use rialto_control::config::LineConfig;
use rialto_control::status;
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
    lines: Vec<Line>,
    nics: Vec<Arc<NicCounters>>,
    watch: Mutex<LinkWatch>,
    feed: Arc<FeedStatus>,
}

impl Lines {
    /// `None` without lines. `nics`: the counters of each card. Call it before the sandbox forbids new sockets.
    pub(super) fn watch(
        lines: Vec<Line>,
        nics: &[Arc<NicCounters>],
        feed: Arc<FeedStatus>,
    ) -> Result<Option<Lines>, StartError> {
        let watch = (!lines.is_empty()).then(LinkWatch::open).transpose();
        let watch = watch.map_err(|cause| StartError::Host {
            what: "cannot watch the links of the feed's lines",
            cause: std::io::Error::other(cause),
        })?;
        let lines =
            watch.map(|watch| Lines { lines, nics: nics.to_vec(), watch: Mutex::new(watch), feed });
        // The day may begin with a burst.
        Ok(lines.inspect(|lines| drop(lines.status())))
    }

    /// By name. The publisher learns which have a link. Eight system calls.
    pub(super) fn status(&self) -> BTreeMap<String, status::Line> {
        let mut watch = self.watch.lock().unwrap_or_else(PoisonError::into_inner);
        let row = |(index, Line { config, card }): (usize, &Line)| {
            let card = card.filter(|(at, _)| self.nics[*at].link_down.get() != LINK_GONE);
            let path = card.map_or(Path::Udp, |(_, path)| path).to_string();
            let (interface, is_up) = (config.interface, watch.is_up(config.interface));
            self.feed.set_link(index, is_up);
            (config.name.to_string(), status::Line { interface, path, is_up })
        };
        self.lines.iter().enumerate().map(row).collect()
    }
}
