//! The feed of a stored day. The publisher's own function makes it of the event log, so it has the bytes that were sent.

use super::{RecordingError, is_last};
use rialto_base::types::{Nanos, Seq, SessionName};
use rialto_base::wire::itch::MESSAGE_BYTES_MAX;
use rialto_client::subscriber::FeedListener;
use rialto_exchange::event::{Event, EventHead};
use rialto_path::publisher::feed;
use rialto_replay::replay::{ReplayError, stored_genesis};
use rialto_store::{DayView, LogIndex, Reader};
use std::path::{Path, PathBuf};

pub(super) struct StoredFeed {
    dir: PathBuf,
    events: Reader,
    /// The last event when it was opened: a day that still runs has no other end.
    last: Seq,
    /// Until the listener has it.
    session: Option<SessionName>,
    midnight: Nanos,
}

impl StoredFeed {
    pub(super) fn open(dir: &Path) -> Result<StoredFeed, RecordingError> {
        let opened = || -> Result<StoredFeed, ReplayError> {
            let view = DayView::open(dir)?;
            let genesis = stored_genesis(&view)?;
            Ok(StoredFeed {
                dir: dir.into(),
                events: view.log(LogIndex::Event).reader()?,
                last: view.last(LogIndex::Event)?,
                session: Some(genesis.genesis().feed_session()),
                midnight: genesis.genesis().midnight,
            })
        };
        opened().map_err(|cause| RecordingError::of_day(dir, cause))
    }

    pub(super) fn read(
        &mut self,
        listener: &mut impl FeedListener,
    ) -> Result<bool, RecordingError> {
        if let Some(session) = self.session.take() {
            listener.on_session(session);
        }
        let seq = self.events.next_seq();
        if seq > self.last {
            return Ok(false);
        }
        let record =
            self.events.next().map_err(|cause| RecordingError::of_day(&self.dir, cause))?;
        let Some(record) = record else {
            return Err(self.fault(format!("event {} of {} is missing", seq.0, self.last.0)));
        };
        if EventHead::get(record.payload).is_some_and(|head| head.feed == 0) {
            return Ok(true);
        }
        let said = Event::decode(record.kind, record.payload).and_then(|event| {
            Some((event.head.feed, feed::message(&event, record.time, self.midnight)?))
        });
        let Some((number, message)) = said else {
            return Err(self.fault(format!("event {} is unknown to this release", seq.0)));
        };
        let mut bytes = [0; MESSAGE_BYTES_MAX];
        let length = message.encode(&mut bytes);
        listener.on_message(number, &bytes[..length], false);
        if is_last(&bytes[..length]) {
            listener.on_end(number + 1);
        }
        Ok(true)
    }

    pub(super) fn fault(&self, what: String) -> RecordingError {
        let file = format!("the event log of {}", self.dir.display());
        RecordingError::Damaged { file, offset: self.events.position(), what }
    }
}
