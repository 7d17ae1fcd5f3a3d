//! Where a feed number stands in the event log: the position of every 64th message, and of every 1,024th old one.
//!
//! Consumes feed numbers with positions in order; produces the position from which to read on. A billion messages take
//! 9 MB. Repair keeps one index, and each snapshot stores one. Must not know events or packets.

use rialto_base::limits::{Bound, Limit, Limits};
use rialto_base::planted::{self, Bug};

/// Messages between two noted positions: at most 63 messages (and the events between them that say
/// nothing on the feed) are read past, some 5 us.
pub const STRIDE: u64 = 64;
/// The same for old messages. They are read from the disk, which takes longer than reading past so many.
const OLD_STRIDE: u64 = 1_024;

/// Messages become old in spans, when a whole further span has followed.
struct Span {
    messages: u64,
    /// Messages between two positions of an old span.
    stride: u64,
    /// Positions that a span loses when it becomes old.
    dropped: u64,
}

impl Span {
    #[inline]
    fn of(messages: &Bound) -> Span {
        let messages = messages.get() as u64;
        let stride = OLD_STRIDE.min(messages);
        Span { messages, stride, dropped: messages / STRIDE - messages / stride }
    }
}

/// The index. The length of `noted` tells how many spans are old, so the full list of 0.3.0 is valid too.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FeedIndex {
    /// Last message noted, 0 = none.
    pub(crate) last: u64,
    /// Positions of messages 1, 1025, ... of the old spans, then of every 64th message.
    pub(crate) noted: Vec<u64>,
    span_messages: Bound,
}

impl FeedIndex {
    /// Of a feed without messages.
    pub fn new(limits: &Limits) -> FeedIndex {
        FeedIndex::of(0, Vec::new(), limits)
    }

    /// As it was stored by a venue with `limits`.
    pub(crate) fn of(last: u64, noted: Vec<u64>, limits: &Limits) -> FeedIndex {
        FeedIndex { last, noted, span_messages: limits.bound(Limit::FeedIndexSpan) }
    }

    /// Last message noted, 0 = none.
    #[inline]
    pub fn last(&self) -> u64 {
        self.last
    }

    fn old_spans(&self, span: &Span) -> u64 {
        self.last.div_ceil(STRIDE).saturating_sub(self.noted.len() as u64) / span.dropped
    }

    /// True if it has as many positions as an index of its last message can have.
    pub fn is_whole(&self) -> bool {
        let span = Span::of(&self.span_messages);
        let old = self.old_spans(&span);
        self.noted.len() as u64 + old * span.dropped == self.last.div_ceil(STRIDE)
            && (old == 0 || old * span.messages < self.last)
    }

    /// Message `feed` stands at `position`. Called for every message, in order, from 1. Moves 0.5 MB once in a span.
    #[inline]
    pub fn push(&mut self, feed: u64, position: u64) {
        assert_eq!(feed, self.last + 1, "feed numbers leave no gap");
        self.last = feed;
        if (feed - 1).is_multiple_of(STRIDE) {
            self.note(position);
        }
    }

    fn note(&mut self, position: u64) {
        if self.noted.len() == self.noted.capacity() {
            self.noted.reserve(8_192);
        }
        self.noted.push(position);
        let span = Span::of(&self.span_messages);
        let old = self.old_spans(&span);
        if self.last > (old + 2) * span.messages {
            self.span_messages.count();
            let kept = (span.messages / span.stride) as usize;
            let (first, step) = (old as usize * kept, (span.stride / STRIDE) as usize);
            let from = first + usize::from(planted::is(Bug::OldIndexShifted));
            (0..kept).for_each(|n| self.noted[first + n] = self.noted[from + n * step]);
            self.noted.drain(first + kept..first + kept * step);
        }
    }

    /// Number and position of the last noted message at or below `feed`; `None` for 0 and for what
    /// was not seen yet. O(1).
    #[inline]
    pub fn at_or_below(&self, feed: u64) -> Option<(u64, u64)> {
        let before = feed.checked_sub(1).filter(|_| feed <= self.last)?;
        let span = Span::of(&self.span_messages);
        let old = self.old_spans(&span);
        let is_old = before < old * span.messages;
        let (stride, dropped) =
            if is_old { (span.stride, 0) } else { (STRIDE, old * span.dropped) };
        Some((before / stride * stride + 1, *self.noted.get((before / stride - dropped) as usize)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPAN: u64 = Limit::FeedIndexSpan.product() as u64;
    const DROPPED: u64 = SPAN / STRIDE - SPAN / OLD_STRIDE;

    /// Each message stands at 100 times its number. Those after `old` must be found within [`STRIDE`].
    fn check(index: &FeedIndex, old: u64) {
        assert!(index.is_whole());
        let edges = (0..=index.last / SPAN)
            .flat_map(|span| [0, 1, 2, 65, 1_024, 1_025, SPAN - 1].map(|n| span * SPAN + n));
        for feed in edges.chain([index.last]).filter(|feed| (1..=index.last).contains(feed)) {
            let (noted, position) = index.at_or_below(feed).expect("was seen");
            assert!(feed - noted < if feed > old { STRIDE } else { OLD_STRIDE }, "{feed}: {noted}");
            assert_eq!(position, noted * 100);
        }
        assert_eq!([0, index.last + 1, u64::MAX].map(|feed| index.at_or_below(feed)), [None; 3]);
    }

    #[test]
    fn every_message_is_found_and_old_ones_take_little_memory() {
        let mut index = FeedIndex::new(&Limits::PRODUCT);
        for (last, old) in
            [(0, 0), (1, 0), (64, 0), (65, 0), (2 * SPAN, 0), (2 * SPAN + 1, 1), (3 * SPAN + 70, 2)]
        {
            (index.last + 1..=last).for_each(|feed| index.push(feed, feed * 100));
            check(&index, old * SPAN);
            assert_eq!(index.noted.len() as u64, last.div_ceil(STRIDE) - old * DROPPED);
        }
        index.noted.pop();
        assert!(!index.is_whole());
    }

    #[test]
    fn a_list_of_every_64th_message_continues() {
        let last = 5 * SPAN + 7;
        let noted = (1..=last).step_by(64).map(|feed| feed * 100).collect();
        let mut index = FeedIndex::of(last, noted, &Limits::PRODUCT);
        check(&index, 0);
        (last + 1..last + 500).for_each(|feed| index.push(feed, feed * 100));
        check(&index, 4 * SPAN);
        assert_eq!(index.old_spans(&Span::of(&index.span_messages)), 4);
    }
}
