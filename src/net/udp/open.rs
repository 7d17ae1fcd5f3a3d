//! Opening UDP sockets: buffers, binding, multicast. Cold; errors name the address.

use std::io::{Error, Result};
use std::mem::size_of;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};

use socket2::{Domain, Protocol, Socket, Type};

use super::membership::Membership;

/// Socket buffers asked for: 8 MiB hold about 4,000 datagrams of 1,472 bytes (the kernel charges
/// about 2 KiB each), a burst of 20 ms at 200,000/s.
pub const BUFFER_BYTES_WANTED: usize = 8 << 20;

/// Unicast socket at `address`. The port must be free: no SO_REUSEADDR, so that a second server
/// on the same port is refused instead of stealing datagrams.
pub(super) fn unicast(address: SocketAddrV4) -> Result<Socket> {
    let at = |error| named(error, format_args!("cannot open a UDP socket on {address}"));
    let socket = new_socket().map_err(at)?;
    socket.bind(&address.into()).map_err(at)?;
    Ok(socket)
}

/// Socket that sends to groups through the interface that has address `interface`; local
/// receivers hear it too (IP_MULTICAST_LOOP). `is_line`: see [`super::UdpPort::line`].
pub(super) fn multicast_sender(interface: Ipv4Addr, ttl: u32, is_line: bool) -> Result<Socket> {
    let at = |error| named(error, format_args!("cannot send multicast on interface {interface}"));
    let socket = new_socket().map_err(at)?;
    if is_line {
        // Bound to an address that is missing, it sends nothing. Unbound, it would send by the default route.
        set_option(socket.as_fd(), (libc::IPPROTO_IP, libc::IP_FREEBIND), 1);
    }
    socket
        .set_multicast_if_v4(&interface)
        .or_else(|e| if is_line { Ok(()) } else { Err(at(e)) })?;
    socket.set_multicast_loop_v4(true).map_err(at)?;
    socket.set_multicast_ttl_v4(ttl).map_err(at)?;
    socket.bind(&SocketAddrV4::new(interface, 0).into()).map_err(at)?;
    Ok(socket)
}

/// Socket that receives what is sent to `group` and arrives on the interface that has address
/// `interface`. Bound to the group's address, so that nothing else on the same port is heard;
/// SO_REUSEADDR, so that several receivers of one host can join; without IP_MULTICAST_ALL, as else the
/// same group on other interfaces is heard, too, once anybody on the host joins it there.
pub(super) fn join(
    group: SocketAddrV4,
    interface: Ipv4Addr,
    membership: &Membership,
) -> Result<Socket> {
    let at = |error| named(error, format_args!("cannot join {group} on interface {interface}"));
    if !group.ip().is_multicast() {
        return Err(Error::new(
            std::io::ErrorKind::InvalidInput,
            format!("cannot join {group}: not a multicast address (224.0.0.0/4)"),
        ));
    }
    let socket = new_socket().map_err(at)?;
    socket.set_reuse_address(true).map_err(at)?;
    socket.set_multicast_all_v4(false).map_err(at)?;
    socket.bind(&group.into()).map_err(at)?;
    membership.join(&socket).map_err(at)?;
    Ok(socket)
}

/// This host's address on the way to `peer`. Nothing is sent. An error if the host has no route there.
pub fn facing(peer: SocketAddrV4) -> Result<Ipv4Addr> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
    socket
        .connect(&peer.into())
        .map_err(|error| named(error, format_args!("this host has no route to {peer}")))?;
    Ok(*local_address(&socket)?.ip())
}

/// The socket's own address; an error when it is not IPv4 cannot happen for sockets of this file.
pub(super) fn local_address(socket: &Socket) -> Result<SocketAddrV4> {
    socket
        .local_addr()?
        .as_socket_ipv4()
        .ok_or_else(|| Error::other("local address of a UDP socket is not IPv4"))
}

fn new_socket() -> Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_nonblocking(true)?;
    grow_receive_buffer(&socket, BUFFER_BYTES_WANTED);
    force_buffer(&socket, libc::SO_SNDBUFFORCE, BUFFER_BYTES_WANTED);
    if socket.send_buffer_size()? < BUFFER_BYTES_WANTED {
        let _ = socket.set_send_buffer_size(BUFFER_BYTES_WANTED);
    }
    Ok(socket)
}

/// Without the privilege, the socket gets what net.core.rmem_max allows. The kernel cuts the wish silently, and the owner can read
/// what was granted.
pub(super) fn grow_receive_buffer(socket: &Socket, bytes: usize) {
    force_buffer(socket, libc::SO_RCVBUFFORCE, bytes);
    if socket.recv_buffer_size().is_ok_and(|granted| granted < bytes) {
        let _ = socket.set_recv_buffer_size(bytes);
    }
}

/// SO_RCVBUFFORCE or SO_SNDBUFFORCE (socket(7)): beyond the limits, with CAP_NET_ADMIN; without
/// it a refusal that does no harm.
fn force_buffer(socket: &Socket, option: libc::c_int, bytes: usize) {
    let bytes = bytes.min(libc::c_int::MAX as usize) as libc::c_int;
    set_option(socket.as_fd(), (libc::SOL_SOCKET, option), bytes);
}

/// Sets an option that the socket works without. A refusal is ignored.
pub(super) fn set_option(
    socket: BorrowedFd<'_>,
    (level, option): (libc::c_int, libc::c_int),
    value: libc::c_int,
) {
    // SAFETY: the option takes one int, which lives through the call.
    unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            option,
            (&raw const value).cast(),
            size_of::<libc::c_int>() as libc::socklen_t,
        );
    }
}

/// Datagrams that the kernel threw away at this socket since it was opened (receive buffer full,
/// bad checksum); 0 when it does not say.
pub(crate) fn kernel_receive_drops(socket: BorrowedFd<'_>) -> u64 {
    /// SK_MEMINFO_DROPS.
    const DROPS: usize = 8;
    memory_info(socket, DROPS).into()
}

/// Bytes of the kernel's memory that the socket's unsent datagrams take; 0 when it does not say.
pub(super) fn charged_send_bytes(socket: BorrowedFd<'_>) -> usize {
    /// SK_MEMINFO_WMEM_ALLOC.
    const CHARGED: usize = 2;
    memory_info(socket, CHARGED) as usize
}

/// One value of SO_MEMINFO. Source: linux/sock_diag.h.
fn memory_info(socket: BorrowedFd<'_>, index: usize) -> u32 {
    /// SK_MEMINFO_VARS.
    const VALUES: usize = 9;
    let mut values = [0u32; VALUES];
    let mut bytes = size_of::<[u32; VALUES]>() as libc::socklen_t;
    // SAFETY: the kernel writes at most `bytes` bytes to `values` and the written length to
    // `bytes`; both live through the call.
    let result = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_MEMINFO,
            values.as_mut_ptr().cast(),
            &mut bytes,
        )
    };
    if result == 0 { values[index] } else { 0 }
}

fn named(error: Error, what: std::fmt::Arguments<'_>) -> Error {
    Error::new(error.kind(), format!("{what}: {error}"))
}
