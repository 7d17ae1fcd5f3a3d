//! Keeps the list of who may have the feed current: for the repair server, and in the data directory for the services.

use crate::topology::Venue;
use rialto_base::types::SessionSlot;
use rialto_control::config::{Config, subscribers_file};
use rialto_exchange::act::Allow;
use rialto_path::gateway::networks_of;
use rialto_store::{FileStorage, Storage, data_dir};

/// What was published last.
#[derive(Default)]
pub(super) struct Publisher {
    /// The sources of the sessions that acts had added; `None` = the file is not up to date.
    added: Option<Vec<Allow>>,
    has_failed: bool,
}

impl Publisher {
    /// Follows the sessions that acts add. A file that cannot be written is tried again at the next look. O(sessions).
    pub(super) fn look(&mut self, config: &Config, venue: &Venue) {
        let slots = (0..venue.board.sessions()).map(|slot| SessionSlot(slot as u16));
        let added = Vec::from_iter(slots.filter_map(|slot| venue.board.grant(slot).allow));
        if self.added.as_ref() == Some(&added) {
            return;
        }
        let of_acts = added.iter().flat_map(networks_of);
        let networks = config.subscribers(of_acts.chain(venue.feed_subnets.iter().copied()));
        let (path, text) = (config.data.join(data_dir::SUBSCRIBERS), subscribers_file(&networks));
        venue.subscribers.set(networks);
        let written = match FileStorage.read(&path) {
            Ok(known) if known == text.as_bytes() => Ok(()),
            _ => FileStorage.write_durably(&path, text.as_bytes()),
        };
        if let (Err(error), false) = (&written, self.has_failed) {
            tracing::warn!(
                "{} cannot be written: {error}. The services give the feed to the hosts of an earlier list",
                path.display()
            );
        }
        self.has_failed = written.is_err();
        self.added = written.ok().map(|()| added);
    }
}
