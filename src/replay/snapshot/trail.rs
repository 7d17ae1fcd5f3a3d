//! The trail: where in the event log things stand that readers want again.
//!
//! Consumes events in order with their positions; keeps, per session, its numbers, its last login and
//! end, its last report and every 256th, and the feed's index. What it knows is what a
//! reader of the whole log would know. Must not know files.

use crate::feed_index::FeedIndex;
use rialto_base::limits::{Limit, Limits};
use rialto_exchange::event::{Event, EventBody, NO_SESSION};

/// Every so many reports of a session have their position noted; the resender goes back from there.
pub const REPORT_STRIDE: u64 = Limit::ReportStride.product() as u64;

/// One session.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SessionTrail {
    /// Client sequence applied through.
    pub applied: u64,
    /// Last report, 0 = none.
    pub report: u64,
    /// Position of the last report.
    pub position: u64,
    /// Position of the last LoggedIn, 0 = none.
    pub login: u64,
    /// Position of the SessionEnded behind it, 0 = none.
    pub ended: u64,
    /// Positions of reports 256, 512, ...
    pub noted: Vec<u64>,
}

/// All sessions, and the feed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trail {
    /// By slot, also the spare ones.
    pub sessions: Vec<SessionTrail>,
    /// Where the messages of the feed stand.
    pub feed: FeedIndex,
    /// The day's last words were said to the sessions.
    pub day_ended: bool,
    /// Reports of a session between two of [`SessionTrail::noted`].
    pub(super) report_stride: u64,
}

impl Default for Trail {
    fn default() -> Trail {
        Trail::new(0, &Limits::PRODUCT)
    }
}

impl Trail {
    /// Of an empty log.
    pub fn new(sessions: usize, limits: &Limits) -> Trail {
        Trail {
            sessions: vec![SessionTrail::default(); sessions],
            feed: FeedIndex::new(limits),
            day_ended: false,
            report_stride: limits.get(Limit::ReportStride) as u64,
        }
    }

    /// Takes the next event, which stands at `position`.
    pub fn note(&mut self, event: &Event, position: u64) {
        let head = &event.head;
        if head.feed > 0 {
            self.feed.push(head.feed, position);
        }
        if head.session == NO_SESSION {
            return;
        }
        let Some(session) = self.sessions.get_mut(head.session.0 as usize) else { return };
        session.applied = session.applied.max(head.applied);
        if head.report > 0 {
            (session.report, session.position) = (head.report, position);
            if head.report.is_multiple_of(self.report_stride) {
                session.noted.push(position);
            }
        }
        match &event.body {
            EventBody::LoggedIn(_) => (session.login, session.ended) = (position, 0),
            EventBody::SessionEnded(_) => session.ended = position,
            EventBody::SessionMark(mark) => self.day_ended |= mark.code == b'E',
            _ => {}
        }
    }

    /// True when counts fit numbers and positions ascend below `end`: what the file's checks can see
    /// without the log.
    pub(super) fn fits(&self, end: u64) -> bool {
        let ascending =
            |noted: &[u64]| noted.windows(2).all(|w| w[0] < w[1]) && noted.iter().all(|&p| p < end);
        let sessions = self.sessions.iter().all(|s| {
            let last = s.noted.last().copied().unwrap_or(0);
            s.noted.len() as u64 == s.report / self.report_stride
                && ascending(&s.noted)
                && (s.report > 0) == (s.position > 0)
                && s.position < end
                && last <= s.position
                && s.login < end
                && s.ended < end
                && (s.ended == 0 || s.login < s.ended)
        });
        sessions && self.feed.is_whole() && ascending(&self.feed.noted)
    }
}
