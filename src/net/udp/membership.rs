//! A socket's membership in a multicast group: for any source, or for named ones (RFC 4607, ip(7)). Cold.

use socket2::Socket;
use std::io::{Error, ErrorKind, Result};
use std::net::Ipv4Addr;

/// Sources of one membership. The kernel allows 10, unless `net.ipv4.igmp_max_msf` is raised.
const SOURCES_MAX: usize = 32;

/// True for a group in 232.0.0.0/8. Networks forward it only to members that name its sources.
pub fn is_source_specific(group: Ipv4Addr) -> bool {
    group.octets()[0] == 232
}

/// A group, the address of the interface on which it is joined, and its sources. No source means any.
#[derive(Clone, Copy)]
pub(super) struct Membership {
    group: Ipv4Addr,
    interface: Ipv4Addr,
    sources: [Ipv4Addr; SOURCES_MAX],
    source_count: usize,
}

impl Membership {
    /// A source that is named twice counts once. Err `InvalidInput`: one is no host's address, or they are too many.
    pub(super) fn new(group: Ipv4Addr, interface: Ipv4Addr, named: &[Ipv4Addr]) -> Result<Self> {
        let invalid =
            |why| Error::new(ErrorKind::InvalidInput, format!("cannot join {group}: {why}"));
        let (mut sources, mut source_count) = ([Ipv4Addr::UNSPECIFIED; SOURCES_MAX], 0);
        for &source in named {
            if source.is_unspecified() || source.is_multicast() || source.is_broadcast() {
                return Err(invalid(format!("source {source} is not the address of a host")));
            }
            if sources[..source_count].contains(&source) {
                continue;
            }
            if source_count == SOURCES_MAX {
                return Err(invalid(format!("more than {SOURCES_MAX} sources")));
            }
            sources[source_count] = source;
            source_count += 1;
        }
        Ok(Membership { group, interface, sources, source_count })
    }

    /// Makes `socket` a member.
    pub(super) fn join(&self, socket: &Socket) -> Result<()> {
        let Membership { group, interface, sources, source_count } = self;
        if *source_count == 0 {
            return socket.join_multicast_v4(group, interface);
        }
        for (joined, source) in sources[..*source_count].iter().enumerate() {
            match socket.join_ssm_v4(source, group, interface) {
                Err(error) if joined > 0 && error.raw_os_error() == Some(libc::ENOBUFS) => {
                    let why = format!(
                        "{source_count} sources, but this host allows {joined}: name fewer, or raise net.ipv4.igmp_max_msf"
                    );
                    return Err(Error::new(ErrorKind::InvalidInput, why));
                }
                result => result?,
            }
        }
        Ok(())
    }

    /// Leaves the group with all its sources, and joins again.
    pub(super) fn renew(&self, socket: &Socket) -> Result<()> {
        // It fails if the membership has ended with its interface.
        let _ = socket.leave_multicast_v4(&self.group, &self.interface);
        self.join(socket)
    }
}
