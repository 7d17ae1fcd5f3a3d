//! Keeps a server from reading, by taking its CPU with a thread of the highest priority.
//!
//! The server is not told, and continues with warm caches, as it does when a burst arrives faster than it reads. Must not know
//! what serves.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::thread::Thread;

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;

use crate::launch::take_cpu;
use crate::runner::joined;

/// Above all that `--fifo` can give a server.
const PRIORITY: u8 = 99;

/// What the two threads tell each other.
const FREE: u8 = 0;
const WANTED: u8 = 1;
const HELD: u8 = 2;
const RELEASING: u8 = 3;
const ENDED: u8 = 4;

#[derive(Default)]
struct Shared {
    state: AtomicU8,
    /// When the CPU was last given back, by the wall clock.
    released: AtomicU64,
}

/// The handle of the thread that takes the CPU. Its user runs on another CPU.
pub struct Hold<'a> {
    shared: &'a Shared,
    holder: Thread,
}

impl Hold<'_> {
    /// Calls `job` with a hold on `cpu`. Err: that of the job, or the host refuses the CPU or the priority.
    pub fn on<T>(
        cpu: usize,
        job: impl FnOnce(&Hold<'_>) -> Result<T, String>,
    ) -> Result<T, String> {
        let shared = &Shared::default();
        std::thread::scope(|scope| {
            let (tell, told) = std::sync::mpsc::channel();
            let holder = scope.spawn(move || {
                take_cpu(cpu, Some(PRIORITY))?;
                tell.send(()).map_err(|e| e.to_string())?;
                shared.serve();
                Ok(())
            });
            let hold = Hold { shared, holder: holder.thread().clone() };
            let result = told.recv().map_err(|e| e.to_string()).and_then(|()| job(&hold));
            drop(hold);
            joined(holder).and(result)
        })
    }

    /// Nobody else runs on the CPU during `job`. Returns when that ended, by the wall clock.
    pub fn during(&self, job: impl FnOnce()) -> Nanos {
        self.tell(WANTED);
        self.shared.wait_while(WANTED);
        job();
        self.shared.state.store(RELEASING, Ordering::Release);
        self.shared.wait_while(RELEASING);
        Nanos(self.shared.released.load(Ordering::Relaxed))
    }

    fn tell(&self, state: u8) {
        self.shared.state.store(state, Ordering::Release);
        self.holder.unpark();
    }
}

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        self.tell(ENDED);
    }
}

impl Shared {
    /// The life of the thread that holds. It sleeps while the CPU is free.
    fn serve(&self) {
        let clock = SystemClock::new();
        let change = |from, to| {
            self.state.compare_exchange(from, to, Ordering::AcqRel, Ordering::Acquire).is_ok()
        };
        while self.state.load(Ordering::Acquire) != ENDED {
            if change(WANTED, HELD) {
                self.wait_while(HELD);
                self.released.store(clock.wall().0, Ordering::Relaxed);
                change(RELEASING, FREE);
            }
            std::thread::park();
        }
    }

    fn wait_while(&self, state: u8) {
        while self.state.load(Ordering::Acquire) == state {
            std::hint::spin_loop();
        }
    }
}
