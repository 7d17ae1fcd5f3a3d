//! How many reports a replay request asks for. The exchange fills its packets, and a path with a small MTU drops those.
//!
//! Consumes each request that is due; produces its count. After several silences the requests are short for a while, and
//! then a long one is tried again. A wrong guess costs a few round trips. Must not know sockets or reports.

/// Unanswered requests after which they get short: 75 ms.
const TRIES: u32 = 4;
/// Reports of a short request, about 700 bytes. Each two further silences halve it.
const SHORT_COUNT: u64 = 8;
/// Short requests before a long one is tried. Each long one that fails doubles it, up to 64 times as many.
const RUN: u32 = 16;
const DOUBLINGS_MAX: u32 = 6;

/// The size of the replay requests of one binding.
#[derive(Debug, Default)]
pub(super) struct ReplaySize {
    /// Most reports of a request, while `short_left` is not 0.
    short_count: u64,
    short_left: u32,
    doublings: u32,
    last: Last,
}

/// The last request, with the number after it.
#[derive(Clone, Copy, Debug, Default)]
enum Last {
    /// It needed no more than a short request has.
    #[default]
    Small,
    /// It asked for less than was missing.
    Cut(u64),
    Long(u64),
}

impl ReplaySize {
    /// The count of a request for `wanted` reports from `first` on, after `tries` requests without progress.
    pub fn of_request(&mut self, first: u64, wanted: u64, tries: u32) -> u64 {
        match self.last {
            // More came than was requested: the answer to a long request was only late.
            Last::Cut(end) if first > end => *self = ReplaySize::default(),
            Last::Long(end) if first >= end => *self = ReplaySize::default(),
            _ => {}
        }
        if tries == 0 {
            self.short_left = self.short_left.saturating_sub(1);
        } else if tries >= TRIES && tries.is_multiple_of(2) {
            self.shorten();
        }
        let count = if self.short_left > 0 { wanted.min(self.short_count) } else { wanted };
        self.last = match count {
            _ if count < wanted => Last::Cut(first + count),
            0..=SHORT_COUNT => Last::Small,
            _ => Last::Long(first + count),
        };
        count
    }

    fn shorten(&mut self) {
        if self.short_left > 0 {
            self.short_count = self.short_count.div_ceil(2);
            return;
        }
        self.short_count = SHORT_COUNT;
        self.short_left = RUN << self.doublings;
        self.doublings = (self.doublings + 1).min(DOUBLINGS_MAX);
    }
}
