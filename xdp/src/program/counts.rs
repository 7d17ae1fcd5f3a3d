//! What the program counts, in a page that it shares with this process.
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
}

/// Offsets in the value, bytes.
pub(super) const REDIRECTED_AT: i16 = std::mem::offset_of!(Value, redirected) as i16;
pub(super) const WITHOUT_SOCKET_AT: i16 = std::mem::offset_of!(Value, without_socket) as i16;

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
        Ok(ProgramCounts(Arc::new(Page { array, mapping })))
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

    /// Both counts begin again at 0.
    pub(crate) fn reset_redirected(&self) {
        self.value().redirected.store(0, Ordering::Release);
    }

    /// For the moment at which every socket is in the map: frames before it say nothing about the queues.
    pub(crate) fn reset_without_socket(&self) {
        self.value().without_socket.store(0, Ordering::Release);
    }

    fn value(&self) -> &Value {
        // SAFETY: the mapping is a whole page, which begins with the value and lives as long as `self`. The program
        // changes both words only with atomic additions.
        unsafe { self.0.mapping.start().cast().as_ref() }
    }
}
