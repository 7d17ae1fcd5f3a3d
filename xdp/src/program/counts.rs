//! What the program counts, and its limits, in a page that it shares with this process.
//!
//! The kernel drops a redirected frame without a trace if the socket belongs to another device or queue. So only the
//! difference between this count and the sockets' own shows such a loss. Reading needs no system call and no privilege.

use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::denied;
use crate::abi;
use crate::error::{Error, Result};
use crate::sys::{self, Mapping};

/// The array's one value.
#[repr(C)]
struct Value {
    redirected: AtomicU64,
    without_socket: AtomicU64,
    overflowed: AtomicU64,
    /// The words above change with each frame. A poll reads those below, so they have another cache line.
    _apart: [u64; 13],
    first_limit: AtomicU64,
    others_limit: AtomicU64,
    is_overflowing: AtomicU64,
}

/// Offsets in the value, bytes.
pub(super) const REDIRECTED_AT: i16 = std::mem::offset_of!(Value, redirected) as i16;
pub(super) const WITHOUT_SOCKET_AT: i16 = std::mem::offset_of!(Value, without_socket) as i16;
pub(super) const OVERFLOWED_AT: i16 = std::mem::offset_of!(Value, overflowed) as i16;
pub(super) const FIRST_LIMIT_AT: i16 = std::mem::offset_of!(Value, first_limit) as i16;
pub(super) const OTHERS_LIMIT_AT: i16 = std::mem::offset_of!(Value, others_limit) as i16;
pub(super) const IS_OVERFLOWING_AT: i16 = std::mem::offset_of!(Value, is_overflowing) as i16;

/// The counts of a program with a [counted](crate::Filter::counted) filter, since its sockets were opened. Clones show the
/// same counts, and may outlive the program.
#[derive(Clone, Debug)]
pub struct ProgramCounts(Arc<Page>);

#[derive(Debug)]
struct Page {
    array: OwnedFd,
    mapping: Mapping,
}

impl ProgramCounts {
    pub(super) fn new() -> Result<ProgramCounts> {
        let mut attributes = abi::MapCreate {
            map_type: abi::BPF_MAP_TYPE_ARRAY,
            key_size: 4,
            value_size: size_of::<Value>() as u32,
            max_entries: 1,
            map_flags: abi::BPF_F_MMAPABLE,
            map_name: *b"af_xdp_counts\0\0\0",
            ..Default::default()
        };
        // SAFETY: no addresses in these attributes.
        let array = unsafe { sys::bpf_fd(abi::BPF_MAP_CREATE, &mut attributes) }
            .map_err(|error| denied(error, "making a map of counts"))?;
        let mapping = Mapping::array(array.as_fd())
            .map_err(|error| Error::os("mapping", "the counts of the XDP program", error))?;
        let counts = ProgramCounts(Arc::new(Page { array, mapping }));
        counts.set_limits(u64::MAX, u64::MAX);
        Ok(counts)
    }

    pub(super) fn fd(&self) -> RawFd {
        self.0.array.as_raw_fd()
    }

    /// Frames that the program has redirected to a socket. One load.
    pub fn redirected(&self) -> u64 {
        self.value().redirected.load(Ordering::Acquire)
    }

    /// Frames that match the filter, and went to the kernel because their queue has no socket. One load.
    pub fn without_socket(&self) -> u64 {
        self.value().without_socket.load(Ordering::Acquire)
    }

    /// Frames that went to the kernel because of a [limit](ProgramCounts::set_limits). One load.
    pub fn overflowed(&self) -> u64 {
        self.value().overflowed.load(Ordering::Acquire)
    }

    /// Once [`ProgramCounts::redirected`] has reached `first`, the program leaves the frames for the filter's first destination to
    /// the kernel. `others` is the same for all further ones. A new program has no limits.
    ///
    /// The first destination keeps its order: after one such frame all later ones follow it, until
    /// [`ProgramCounts::end_overflow`].
    pub fn set_limits(&self, first: u64, others: u64) {
        self.value().first_limit.store(first, Ordering::Release);
        self.value().others_limit.store(others, Ordering::Release);
    }

    /// True while all frames for the first destination go to the kernel. One load.
    #[inline]
    pub fn is_overflowing(&self) -> bool {
        self.value().is_overflowing.load(Ordering::Acquire) != 0
    }

    /// Frames for the first destination are redirected again, as far as its limit allows.
    pub fn end_overflow(&self) {
        self.value().is_overflowing.store(0, Ordering::Release);
    }

    /// Both counts begin again at 0.
    pub(crate) fn reset_redirected(&self) {
        self.value().redirected.store(0, Ordering::Release);
    }

    /// For the moment at which every socket is in the map: frames before it say nothing about the queues.
    pub(crate) fn reset_without_socket(&self) {
        self.value().without_socket.store(0, Ordering::Release);
    }

    #[inline]
    fn value(&self) -> &Value {
        // SAFETY: the mapping is a whole page, which begins with the value and lives as long as `self`. The program
        // changes its words only with atomic additions and aligned stores.
        unsafe { self.0.mapping.start().cast().as_ref() }
    }
}
