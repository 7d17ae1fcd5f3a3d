//! [`Owner`]: the process to which a client belongs.
//!
//! A forked child has copies of its parent's sockets, token and numbers. If it polls, it takes the parent's reports. If it
//! sends, two orders get one reference. If it logs off, the parent's session ends. So a child may do none of this.

use crate::Error;
use std::sync::Once;
use std::sync::atomic::{AtomicU32, Ordering};

/// Forks between the first [`Owner`] and this process. Reading it needs no system call, unlike `getpid`.
static FORKS: AtomicU32 = AtomicU32::new(0);

extern "C" fn count_fork() {
    FORKS.fetch_add(1, Ordering::Relaxed);
}

/// No process at first, and after [`Owner::claim`] one.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Owner {
    forks: Option<u32>,
}

impl Owner {
    /// This process.
    pub fn here() -> Owner {
        static COUNTING: Once = Once::new();
        COUNTING.call_once(|| {
            // SAFETY: the handler only adds to an atomic, which a child may do before `exec`.
            let failed = unsafe { libc::pthread_atfork(None, None, Some(count_fork)) };
            assert_eq!(failed, 0, "pthread_atfork has no memory");
        });
        Owner { forks: Some(FORKS.load(Ordering::Relaxed)) }
    }

    /// Makes this process the owner if there is none. Returns whether it is the owner.
    #[inline]
    pub fn claim(&mut self) -> bool {
        if self.forks.is_none() {
            *self = Owner::here();
        }
        self.check().is_ok()
    }

    /// [`Error::NotReady`] in a child of the owner.
    #[inline]
    pub fn check(self) -> Result<(), Error> {
        match self.forks {
            Some(forks) if forks != FORKS.load(Ordering::Relaxed) => Err(Error::NotReady(
                "this client belongs to the parent process: a forked child must open its own, as another user",
            )),
            _ => Ok(()),
        }
    }
}
