//! A program on an interface, held by a descriptor.

use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use super::{Program, denied};
use crate::abi;
use crate::device::Interface;
use crate::error::{Error, Result};
use crate::sys;

/// Which hook of the interface runs the program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Attach {
    /// The driver's, before the kernel has made an skb.
    Native,
    /// The generic one: any interface, after the skb is made.
    Generic,
}

/// An attached program. It is detached when the last descriptor of the link is closed: by dropping it, or by the
/// end of the process in any way.
#[derive(Debug)]
pub struct Link {
    fd: OwnedFd,
    attach: Attach,
}

impl Link {
    /// Which hook runs the program.
    pub fn attach(&self) -> Attach {
        self.attach
    }

    /// The link of a native hook from a descriptor that another process has passed on, for [`crate::open_keeping`].
    /// That function closes a descriptor that is something else.
    pub fn native(fd: OwnedFd) -> Link {
        Link { fd, attach: Attach::Native }
    }

    /// A second descriptor of the same link. Err: the process has no descriptor left.
    pub fn try_clone(&self) -> Result<Link> {
        let fd = self.fd.try_clone().map_err(|e| Error::os("duplicating", "an XDP link", e))?;
        Ok(Link { fd, attach: self.attach })
    }

    /// Takes the program off its interface now, whoever else has a descriptor of the link.
    pub fn detach(self) {
        let mut attributes = abi::LinkUpdate { link_fd: self.raw(), new_prog_fd: 0 };
        // SAFETY: no addresses in these attributes. It fails only for what is not an attached link.
        let _ = unsafe { sys::bpf(abi::BPF_LINK_DETACH, &mut attributes) };
    }

    /// Whether the program is attached to `interface`. One system call.
    pub fn is_on(&self, interface: &Interface) -> bool {
        self.interface_index().is_ok_and(|index| index == interface.index)
    }

    /// Index of the link's interface; 0 when it was detached or the interface is gone.
    fn interface_index(&self) -> std::io::Result<u32> {
        let mut info = abi::LinkInfo::default();
        let mut attributes = abi::GetInfo {
            bpf_fd: self.raw(),
            info_len: size_of_val(&info) as u32,
            info: std::ptr::from_mut(&mut info) as u64,
        };
        // SAFETY: the kernel writes at most `info_len` bytes of integers, and `info` lives through the call.
        unsafe { sys::bpf(abi::BPF_OBJ_GET_INFO_BY_FD, &mut attributes) }?;
        Ok(info.ifindex)
    }

    fn raw(&self) -> u32 {
        self.fd.as_raw_fd() as u32
    }
}

impl AsFd for Link {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.fd.as_fd()
    }
}

impl Program {
    /// As [`Program::attach`], but takes the place of the program of `kept` if that is on the same hook of the same
    /// interface. Any other `kept` is detached. Afterwards `kept` is the link of a native hook, or None.
    pub(crate) fn attach_keeping(
        &self,
        interface: &Interface,
        attach: Attach,
        kept: &mut Option<Link>,
    ) -> Result<Link> {
        let link = match kept.take() {
            Some(link) if link.attach == attach && self.replace(&link, interface) => link,
            other => {
                other.into_iter().for_each(Link::detach);
                self.attach(interface, attach)?
            }
        };
        // The generic hook resets no card.
        if attach == Attach::Native {
            *kept = Some(link.try_clone()?);
        }
        Ok(link)
    }

    /// True when this program now runs in the place of the link's, on `interface`.
    fn replace(&self, link: &Link, interface: &Interface) -> bool {
        let new_prog_fd = self.program.as_raw_fd() as u32;
        let mut attributes = abi::LinkUpdate { link_fd: link.raw(), new_prog_fd };
        link.is_on(interface)
            // SAFETY: no addresses in these attributes.
            && unsafe { sys::bpf(abi::BPF_LINK_UPDATE, &mut attributes) }.is_ok()
    }

    /// Attaches the program to `interface` (of the calling thread's network namespace). Needs
    /// `CAP_NET_ADMIN` and Linux 5.9. A program that is being detached elsewhere is waited for,
    /// ten seconds.
    pub fn attach(&self, interface: &Interface, attach: Attach) -> Result<Link> {
        let mut attributes = abi::LinkCreate {
            prog_fd: self.program.as_raw_fd() as u32,
            target_ifindex: interface.index,
            attach_type: abi::BPF_ATTACH_TYPE_XDP,
            flags: match attach {
                Attach::Native => abi::XDP_FLAGS_DRV_MODE,
                Attach::Generic => abi::XDP_FLAGS_SKB_MODE,
            },
        };
        let result = sys::retry_busy(|| {
            // SAFETY: no addresses in these attributes.
            unsafe { sys::bpf_fd(abi::BPF_LINK_CREATE, &mut attributes) }
        });
        let fd = result.map_err(|error| {
            let name = interface.name.clone();
            match error.raw_os_error() {
                Some(libc::EPERM) => denied(error, "attaching an XDP program"),
                Some(libc::EBUSY | libc::EEXIST) => Error::ProgramBusy { interface: name },
                Some(libc::ENODEV) => Error::NoSuchInterface { interface: name },
                Some(libc::ERANGE) => {
                    Error::MtuTooLarge { interface: name, mtu: interface.mtu, max: None }
                }
                Some(libc::EOPNOTSUPP | libc::EINVAL) if attach == Attach::Native => {
                    Error::NativeUnsupported { interface: name, driver: interface.driver.clone() }
                }
                _ => Error::os("attaching an XDP program to", name, error),
            }
        })?;
        Ok(Link { fd, attach })
    }
}
