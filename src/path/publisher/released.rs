//! How far the feed has left: shared between publisher and repair.
//!
//! Consumes the publisher's progress, or on a silent node the leader's; produces the highest number that repair may tell, so that
//! nobody hears a message privately before all hear it. In the control page it also names the event up to which the services
//! may tell, and it outlives the process: a restart then knows what may not have left. When this run said the end, and when repair
//! had all of it, is for whoever ends the day. It also shows that a slow feed is still sending, and when it fills its link.
//! Must not know messages.

use super::progress::Place;
use crate::feed_wait::PULSE_COUNTER;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use rialto_store::Control;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The feed counts as filling its link for so long after it did last: two packets at 500 kbit/s.
const FILLS_LINK_NS: u64 = 50_000_000;

/// Number of the last message handed to the host on both lines, and the times at which this run said the
/// end of the feed and could repair all of it. Cheap to clone.
#[derive(Clone)]
pub struct Released {
    left: Inner,
    end: Arc<End>,
    wait: Arc<Wait>,
    /// See [`Released::follow_to_hand_over`].
    handed_over: Arc<AtomicU64>,
}

/// What a start knows of how far the feed has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Note {
    /// The message with this number has left.
    Sent(u64),
    /// No packet has left since the day began, or since a start found the note lost. The lines must begin with `first`.
    NothingSent { first: u64 },
    /// The note was lost with the machine's memory.
    Lost,
}

/// Times of this run and turn, 0 = not yet.
#[derive(Default)]
struct End {
    said: AtomicU64,
    repairable: AtomicU64,
}

/// Of a feed whose packets wait. Times are 0 before the first.
#[derive(Default)]
struct Wait {
    sending_at: AtomicU64,
    link_full_at: AtomicU64,
    /// Bytes of both lines until `link_full_at`.
    bytes: AtomicU64,
}

#[derive(Clone)]
enum Inner {
    Memory(Arc<AtomicU64>),
    Page(Arc<Control>, usize),
}

impl Released {
    /// Shared within this process only.
    pub fn in_memory() -> Released {
        Released::new(Inner::Memory(Arc::default()))
    }

    /// Counter `index` of the control page: also seen by other processes, and kept over a restart
    /// as long as the page is.
    pub fn in_page(control: Arc<Control>, index: usize) -> Released {
        Released::new(Inner::Page(control, index))
    }

    fn new(left: Inner) -> Released {
        Released { left, end: Arc::default(), wait: Arc::default(), handed_over: Arc::default() }
    }

    #[inline]
    fn cell(&self) -> &AtomicU64 {
        match &self.left {
            Inner::Memory(cell) => cell,
            Inner::Page(control, index) => control.counter(*index),
        }
    }

    /// Last message that left, 0 = none, or not known.
    #[inline]
    pub fn get(&self) -> u64 {
        self.cell().load(Ordering::Acquire)
    }

    /// What earlier runs, or the leader, have noted.
    pub(super) fn note(&self) -> Note {
        let first = self.page().and_then(Control::first_message);
        match (self.get(), first) {
            (0, Some(first)) if !planted::is(Bug::LongGenesisUnsent) => Note::NothingSent { first },
            (0, _) => Note::Lost,
            (last, _) => Note::Sent(last),
        }
    }

    /// Replaces a lost note: nothing is sent, and the lines must begin with `first`. Only during a start.
    pub(super) fn begin_with(&self, first: u64) {
        if let Some(control) = self.page() {
            control.set_first_message(first);
        }
        self.set(0);
    }

    fn page(&self) -> Option<&Control> {
        if let Inner::Page(control, _) = &self.left { Some(control) } else { None }
    }

    /// When this run said the end of session first: every message of the day had left by then.
    #[inline]
    pub fn end_said(&self) -> Option<Nanos> {
        time(&self.end.said)
    }

    /// When repair could answer for every message of the day, not before the end was said.
    #[inline]
    pub fn end_repairable(&self) -> Option<Nanos> {
        time(&self.end.repairable)
    }

    /// The end of session left. Only the publisher calls it.
    pub(super) fn say_end(&self, now: Nanos) {
        set_once(&self.end.said, now);
    }

    /// A new turn has to say the end again. Only the publisher calls it.
    pub(super) fn forget_end(&self) {
        self.end.said.store(0, Ordering::Release);
        self.end.repairable.store(0, Ordering::Release);
    }

    /// Repair knows every message of the day. Only the retransmitter calls it.
    pub fn can_repair_end(&self, now: Nanos) {
        set_once(&self.end.repairable, now);
    }

    /// When packets waited last for a link or a rate, and the feed was moving; 0 = never.
    #[inline]
    pub fn sending_at(&self) -> Nanos {
        Nanos(self.wait.sending_at.load(Ordering::Relaxed))
    }

    /// Packets wait, and the feed moves. Only the publisher calls it.
    pub(super) fn keep_sending(&self, now: Nanos) {
        self.wait.sending_at.store(now.0, Ordering::Relaxed);
        self.pulse();
    }

    /// Shows the services that the publisher moves. Only the publisher calls it.
    pub(super) fn pulse(&self) {
        if let Some(pulse) = self.page().map(|page| page.counter(PULSE_COUNTER)) {
            pulse.store(pulse.load(Ordering::Relaxed).wrapping_add(1), Ordering::Relaxed);
        }
    }

    /// While the feed fills its link: the bytes that both lines have had in this run.
    pub fn bytes_on_full_link(&self, now: Nanos) -> Option<u64> {
        let is_full = time(&self.wait.link_full_at).is_some_and(|at| now.since(at) < FILLS_LINK_NS);
        is_full.then(|| self.wait.bytes.load(Ordering::Relaxed))
    }

    /// The feed fills its link, and its lines have had `bytes` in this run. Only the publisher calls it.
    pub(super) fn fill_link(&self, bytes: u64, now: Nanos) {
        self.wait.bytes.store(bytes, Ordering::Relaxed);
        self.wait.link_full_at.store(now.0, Ordering::Release);
    }

    /// The leader's feed has left up to `feed_number`. For a node whose front is silent, from any thread. The number
    /// may be ahead of this node's event log. A lower number than before changes nothing.
    pub fn follow(&self, feed_number: u64) {
        self.cell().fetch_max(feed_number, Ordering::AcqRel);
    }

    /// The same from a leader that hands over. Its host lives on and sends what it has taken, so a take-over does not repeat that.
    pub fn follow_to_hand_over(&self, feed_number: u64) {
        self.follow(feed_number);
        self.handed_over.fetch_max(feed_number, Ordering::AcqRel);
    }

    /// The last message that no take-over needs to repeat; 0 = none.
    pub(super) fn handed_over(&self) -> u64 {
        self.handed_over.load(Ordering::Acquire)
    }

    /// The feed has left up to `place`; an earlier place than before (sent again) changes nothing.
    /// Only the publisher calls it.
    #[inline(always)]
    pub(super) fn advance(&self, place: Place) {
        if place.message > self.get() {
            self.set(place.message);
        }
        self.advance_event(place.event);
    }

    /// All public messages up to `event` have left, here or on the leader. Only the publisher calls it.
    #[inline(always)]
    pub(super) fn advance_event(&self, event: Seq) {
        if let Inner::Page(control, _) = &self.left {
            control.set_published(event);
        }
    }

    /// Messages up to `feed`, and no more, have left.
    #[inline]
    fn set(&self, feed: u64) {
        // Release: repair that sees the number also sees the event log as far.
        self.cell().store(feed, Ordering::Release);
    }
}

fn time(cell: &AtomicU64) -> Option<Nanos> {
    Some(Nanos(cell.load(Ordering::Acquire))).filter(|at| at.0 != 0)
}

/// Only the first time counts.
fn set_once(cell: &AtomicU64, now: Nanos) {
    if cell.load(Ordering::Relaxed) == 0 {
        cell.store(now.0.max(1), Ordering::Release);
    }
}
