//! Keeps the XDP program on each card from one process of a venue to the next.
//!
//! Many drivers reset the card when the program comes and when it goes, which takes the link down for seconds. The
//! program stays while some process has a descriptor of its BPF link. So the venue gives one to the process that will
//! start its successor: systemd, or the venue's own parent. The successor gets it back and replaces the program in
//! place. Source of the protocol: sd_notify(3), FDSTORE; sd_listen_fds(3).
//!
//! Between two processes no queue has a socket, so the program passes every frame to the kernel.

use af_xdp::Link;
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use std::env;
use std::io::IoSlice;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, FromRawFd, OwnedFd, RawFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// Name of the descriptors in the service manager's store.
const NAME: &str = "xdp";
/// The first descriptor that a service manager passes.
const FIRST_FD: RawFd = 3;
/// One for each card: of the orders, the two lines and Raft.
const LINKS_MAX: usize = 4;

/// The links of the XDP programs, and the process that holds them when this one has ended.
pub(super) struct KeptLink {
    /// None before the first start, with sockets, and with the generic hook.
    pub links: Vec<Link>,
    holder: Option<UnixDatagram>,
}

impl KeptLink {
    /// What the service manager has passed, if there is one. Call it once, before any file is kept open.
    pub fn inherit() -> KeptLink {
        KeptLink {
            links: passed().into_iter().map(Link::native).collect(),
            holder: service_manager(),
        }
    }

    /// From now on the links go to the other end of `socket`.
    pub fn report_to(&mut self, socket: UnixDatagram) {
        self.holder = Some(socket);
    }

    /// Gives the links to the holder. Never waits. If that fails, the cards are reset once more, and nothing else.
    pub fn save(&self) {
        let Some(holder) = self.holder.as_ref().filter(|_| !self.links.is_empty()) else { return };
        let send = |text: String, control: &mut SendAncillaryBuffer| {
            sendmsg(holder, &[IoSlice::new(text.as_bytes())], control, SendFlags::DONTWAIT)
        };
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LINKS_MAX))];
        let fds: Vec<_> = self.links.iter().take(LINKS_MAX).map(AsFd::as_fd).collect();
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&fds));
        let sent = send(format!("FDSTOREREMOVE=1\nFDNAME={NAME}"), &mut Default::default())
            .and_then(|_| send(format!("FDSTORE=1\nFDNAME={NAME}\nFDPOLL=0"), &mut control));
        if let Err(error) = sent {
            tracing::warn!(
                "the XDP program cannot be kept for the next process ({error}): the card may lose its link at the \
                 next start"
            );
        }
    }

    /// Takes the newest links that a child has sent to `socket`.
    pub fn take_from(&mut self, socket: &UnixDatagram) {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LINKS_MAX))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let flags = RecvFlags::DONTWAIT | RecvFlags::CMSG_CLOEXEC;
        while recvmsg(socket, &mut [], &mut control, flags).is_ok() {
            if let Some(RecvAncillaryMessage::ScmRights(fds)) = control.drain().next() {
                self.links = fds.map(Link::native).collect();
            }
        }
        self.save();
    }
}

/// The descriptors that an earlier process of this service has stored.
fn passed() -> Vec<OwnedFd> {
    let is_ours = env::var("LISTEN_PID").is_ok_and(|pid| pid == std::process::id().to_string());
    let names = env::var("LISTEN_FDNAMES").unwrap_or_default();
    let stored = names.split(':').zip(FIRST_FD..).filter(|(name, _)| is_ours && *name == NAME);
    // SAFETY: the service manager has opened them for this very process, and nothing else here knows them.
    let fds = stored.map(|(_, fd)| unsafe { OwnedFd::from_raw_fd(fd) });
    // The keeper and the shadow must not inherit them.
    fds.filter(|fd| fcntl_setfd(fd, FdFlags::CLOEXEC).is_ok()).collect()
}

fn service_manager() -> Option<UnixDatagram> {
    let path = env::var("NOTIFY_SOCKET").ok()?;
    let address = match path.strip_prefix('@') {
        Some(name) => SocketAddr::from_abstract_name(name),
        None => SocketAddr::from_pathname(&path),
    };
    let socket = UnixDatagram::unbound().ok()?;
    socket.connect_addr(&address.ok()?).ok()?;
    Some(socket)
}
