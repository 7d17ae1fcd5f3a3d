//! Datagrams of one size to one address pass the kernel as one *bundle* (`UDP_SEGMENT` and `UDP_GRO`, udp(7)).
//!
//! The wire has ordinary datagrams, so the other end needs to know nothing of this. A bundle costs the kernel about as much
//! as one datagram. Must not know what datagrams mean.

use super::messages::{from_kernel, to_kernel};
use crate::port::DATAGRAM_BYTES_MAX;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsRawFd, BorrowedFd};

/// Datagrams in a bundle that is sent. Together they stay below the 64 KiB of one IP packet.
const SENT_MAX: usize = 32;
/// The longest bundle that a kernel delivers.
const RECEIVED_BYTES_MAX: usize = 1 << 16;

/// The one control message of a bundle: the size of its datagrams, as u16 when sent and as int when received.
#[repr(C)]
struct Control {
    head: libc::cmsghdr,
    value: [u8; 8],
}

/// The bundle that is being filled, and room for one that arrives.
pub(super) struct Bundles {
    to: SocketAddrV4,
    /// Bytes of each datagram. The last one may be shorter.
    size: usize,
    outgoing: Vec<u8>,
    incoming: Box<[u8]>,
    /// Where the next datagram is made.
    pub made: [u8; DATAGRAM_BYTES_MAX],
}

impl Bundles {
    /// Asks the kernel to deliver bundles to `socket` whole. One that cannot (before Linux 5.0) delivers datagrams.
    pub fn new(socket: BorrowedFd<'_>) -> Bundles {
        super::open::set_option(socket, (libc::SOL_UDP, libc::UDP_GRO), 1);
        Bundles {
            to: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0),
            size: 1,
            outgoing: Vec::with_capacity(SENT_MAX * DATAGRAM_BYTES_MAX),
            incoming: vec![0; RECEIVED_BYTES_MAX].into(),
            made: [0; DATAGRAM_BYTES_MAX],
        }
    }

    /// Datagrams that wait.
    pub fn count(&self) -> usize {
        self.outgoing.len().div_ceil(self.size)
    }

    /// Adds the first `len` bytes of `made`. False: they do not fit this bundle, so [`Bundles::take`] it first.
    pub fn add(&mut self, to: SocketAddrV4, len: usize) -> bool {
        if self.outgoing.is_empty() {
            (self.to, self.size) = (to, len);
        }
        let is_open = self.outgoing.len().is_multiple_of(self.size) && self.count() < SENT_MAX;
        let fits = is_open && to == self.to && len <= self.size;
        if fits {
            self.outgoing.extend(&self.made[..len]);
        }
        fits
    }

    /// Gives each waiting datagram to `on`, and begins a new bundle.
    pub fn take(&mut self, mut on: impl FnMut(SocketAddrV4, &[u8])) {
        self.outgoing.chunks(self.size).for_each(|datagram| on(self.to, datagram));
        self.outgoing.clear();
    }

    /// Sends the waiting datagrams. They stay if the kernel refuses: it has no room, the path's MTU is too small, or the
    /// device cannot do it.
    pub fn send(&mut self, socket: BorrowedFd<'_>) {
        let mut control = control();
        (control.head.cmsg_level, control.head.cmsg_type) = (libc::SOL_UDP, libc::UDP_SEGMENT);
        control.head.cmsg_len = (size_of::<libc::cmsghdr>() + size_of::<u16>()) as _;
        control.value[..2].copy_from_slice(&(self.size as u16).to_ne_bytes());
        let (mut address, mut vector) = (to_kernel(self.to), vector(&mut self.outgoing));
        let header = header(&mut address, &mut vector, &mut control);
        // SAFETY: the header points at the three locals and at `outgoing`, with their lengths.
        if unsafe {
            libc::sendmsg(socket.as_raw_fd(), &header, libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL)
        } >= 0
        {
            self.outgoing.clear();
        }
    }

    /// The datagrams of the next bundle, or the next single one, and their sender. Err: the `errno`.
    pub fn receive(
        &mut self,
        socket: BorrowedFd<'_>,
    ) -> Result<(std::slice::Chunks<'_, u8>, SocketAddrV4), i32> {
        let (mut address, mut vector, mut control) =
            (to_kernel(self.to), vector(&mut self.incoming), control());
        let mut header = header(&mut address, &mut vector, &mut control);
        // SAFETY: as in `send`; the kernel writes within those lengths.
        let len = unsafe { libc::recvmsg(socket.as_raw_fd(), &mut header, libc::MSG_DONTWAIT) };
        let len = usize::try_from(len).map_err(|_| super::messages::errno())?;
        let size = match (control.head.cmsg_level, control.head.cmsg_type, control.value) {
            (libc::SOL_UDP, libc::UDP_GRO, [a, b, c, d, ..]) => {
                u32::from_ne_bytes([a, b, c, d]) as usize
            }
            _ => len,
        };
        Ok((self.incoming[..len].chunks(size.max(1)), from_kernel(&address)))
    }
}

fn control() -> Control {
    // SAFETY: zero is a valid value of this C structure.
    unsafe { std::mem::zeroed() }
}

fn vector(bytes: &mut [u8]) -> libc::iovec {
    libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() }
}

fn header(
    address: &mut libc::sockaddr_in,
    vector: &mut libc::iovec,
    control: &mut Control,
) -> libc::msghdr {
    // SAFETY: zero is a valid value of this C structure.
    let mut header: libc::msghdr = unsafe { std::mem::zeroed() };
    (header.msg_name, header.msg_namelen) = ((&raw mut *address).cast(), size_of_val(address) as _);
    (header.msg_iov, header.msg_iovlen) = (vector, 1);
    (header.msg_control, header.msg_controllen) =
        ((&raw mut *control).cast(), size_of_val(control) as _);
    header
}
