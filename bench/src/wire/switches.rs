//! Who had a CPU, and for how long: every change of threads on it, as the kernel tells it.
//!
//! Consumes the number of a CPU; produces the turns that threads had there, and what a hypervisor
//! took of them. Uses perf_event_open(2) and no
//! other program; needs root, or kernel.perf_event_paranoid at most 0. Writes nothing and wakes nobody while it
//! watches: the kernel fills a ring in memory, which is read at the end. Must not know what the threads do.

use std::fs::File;
use std::io::Error;
use std::os::fd::{AsRawFd, FromRawFd};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU64, Ordering};

/// Room for 524,288 changes of 64 bytes, a power of two: 60 s at 8,700 a second.
const RING_BYTES: usize = 32 << 20;
/// The kernel writes no record that does not fit: behind this the ring counts as full.
const FULL_BYTES: usize = RING_BYTES - 4096;
/// The kernel's page in front of the ring: `perf_event_mmap_page` of linux/perf_event.h.
const HEAD_BYTES: usize = 4096;
/// Offset of `data_head` there.
const DATA_HEAD: usize = 1024;

/// `perf_event_attr` of linux/perf_event.h as of PERF_ATTR_SIZE_VER5.
#[repr(C)]
#[derive(Default)]
struct Attributes {
    kind: u32,
    size: u32,
    config: u64,
    sample_period: u64,
    sample_type: u64,
    read_format: u64,
    flags: u64,
    wakeup_events: u32,
    bp_type: u32,
    config1: u64,
    config2: u64,
    branch_sample_type: u64,
    sample_regs_user: u64,
    sample_stack_user: u32,
    clock: i32,
    sample_regs_intr: u64,
    aux_watermark: u32,
    sample_max_stack: u16,
    reserved: u16,
}

const _: () = assert!(size_of::<Attributes>() == 112);

const FULL: &str = "there were more changes of threads than the ring holds";

const PERF_TYPE_SOFTWARE: u32 = 1;
const PERF_TYPE_TRACEPOINT: u32 = 2;
const PERF_COUNT_SW_DUMMY: u64 = 9;
/// PERF_SAMPLE_TID | PERF_SAMPLE_TIME: what stands behind each record.
const SAMPLE_TYPE: u64 = 1 << 1 | 1 << 2;
/// The tracepoint's fields follow in a sample.
const PERF_SAMPLE_RAW: u64 = 1 << 10;
/// sample_id_all | use_clockid | context_switch.
const FLAGS: u64 = 1 << 18 | 1 << 25 | 1 << 26;
const PERF_RECORD_LOST: u32 = 2;
const PERF_RECORD_SAMPLE: u32 = 9;
const PERF_RECORD_SWITCH_CPU_WIDE: u32 = 15;
/// In `misc` of a record: the thread leaves the CPU.
const SWITCH_OUT: u16 = 1 << 13;
/// And it could have gone on.
const SWITCH_OUT_PREEMPT: u16 = 1 << 14;
/// A tracepoint that counts ns would give a sample for each of them, unless a sample has the count.
const PERF_SAMPLE_PERIOD: u64 = 1 << 8;
/// Offset of the tracepoint's fields in a sample: header 8, process and thread 8, time 8, period 8, size 4.
const RAW_AT: usize = 36;

/// At each timer tick the kernel tells here how long a thread has run since the last one. With
/// CONFIG_PARAVIRT_TIME_ACCOUNTING that leaves out what the hypervisor took. Source: kernel/sched/core.c,
/// update_rq_clock_task.
const RUNTIME_FORMAT: &str = "/sys/kernel/tracing/events/sched/sched_stat_runtime/format";
/// Less than this between two ticks does not count as stolen, ns: a sample's time is some us later than the tick's.
const STOLEN_NS_MIN: u64 = 20_000;

/// One thread's time on the CPU, without a break.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Turn {
    /// Number of the thread; 0 = the CPU was idle.
    pub thread: u32,
    /// CLOCK_MONOTONIC, ns.
    pub from: u64,
    /// Until the next thread came.
    pub until: u64,
    /// It could have gone on; else it went to sleep.
    pub is_preempted: bool,
}

/// Time that a hypervisor took from a thread, somewhere between two timer ticks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stolen {
    /// Number of the thread.
    pub thread: u32,
    /// The tick before, or the beginning of the turn; CLOCK_MONOTONIC, ns.
    pub from: u64,
    /// The tick after, or the end of the turn.
    pub until: u64,
    /// How much.
    pub ns: u64,
}

/// What happened on a CPU, in the order of time.
#[derive(Default, PartialEq, Eq, Debug)]
pub struct Recorded {
    /// All turns that began and ended.
    pub turns: Vec<Turn>,
    /// Empty without a [`Runtime`].
    pub stolen: Vec<Stolen>,
}

/// The tracepoint that shows stolen time, as this kernel has it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Runtime {
    id: u64,
    /// Offsets of its fields.
    thread_at: usize,
    runtime_at: usize,
}

impl Runtime {
    /// Err says what is missing.
    pub fn find() -> Result<Runtime, String> {
        let text = std::fs::read_to_string(RUNTIME_FORMAT).map_err(|e| {
            format!("read {RUNTIME_FORMAT}: {e} (mount -t tracefs none /sys/kernel/tracing)")
        })?;
        Runtime::parse(&text).ok_or(format!("{RUNTIME_FORMAT} has an unknown form"))
    }

    fn parse(format: &str) -> Option<Runtime> {
        let behind = |word: &str| -> Option<usize> {
            format.split_once(word)?.1.split([';', '\n']).next()?.parse().ok()
        };
        let (thread_at, runtime_at) = (behind(" pid;\toffset:")?, behind(" runtime;\toffset:")?);
        Some(Runtime { id: behind("ID: ")? as u64, thread_at, runtime_at })
    }
}

/// Now, by the clock of [`Turn`].
pub fn monotonic_ns() -> u64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: writes one structure, which outlives the call.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &mut time) };
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

/// Time that a hypervisor has kept from this machine's CPUs so far, all together, ms: whatever ran there stood still.
/// Source: proc(5), /proc/stat, steal.
pub fn stolen_ms() -> u64 {
    let text = std::fs::read_to_string("/proc/stat").unwrap_or_default(); // not told: nothing stolen
    let ticks =
        text.lines().next().and_then(|all| all.split_whitespace().nth(8)?.parse::<u64>().ok());
    // SAFETY: takes a constant and returns a number.
    let per_second = unsafe { libc::sysconf(libc::_SC_CLK_TCK) }.max(1) as u64;
    ticks.unwrap_or(0) * 1_000 / per_second
}

/// Number and name of each thread of a process, as far as it lives.
pub fn threads(process: u32) -> Vec<(u32, String)> {
    let Ok(tasks) = std::fs::read_dir(format!("/proc/{process}/task")) else { return Vec::new() };
    let named = |task: std::fs::DirEntry| {
        let name = std::fs::read_to_string(task.path().join("comm")).ok()?;
        Some((task.file_name().to_str()?.parse().ok()?, name.trim().to_string()))
    };
    tasks.flatten().filter_map(named).collect()
}

/// A CPU that is watched until this is dropped.
pub struct Switches {
    _event: File,
    base: NonNull<u8>,
    runtime: Option<Runtime>,
}

impl Switches {
    /// Begins to watch `cpu`, with `runtime` also for stolen time. Err says what is missing.
    pub fn watch(cpu: usize, runtime: Option<Runtime>) -> Result<Switches, String> {
        let mut attributes = Attributes {
            kind: PERF_TYPE_SOFTWARE,
            size: size_of::<Attributes>() as u32,
            config: PERF_COUNT_SW_DUMMY,
            sample_type: SAMPLE_TYPE,
            flags: FLAGS,
            clock: libc::CLOCK_MONOTONIC,
            ..Attributes::default()
        };
        if let Some(runtime) = runtime {
            (attributes.kind, attributes.config) = (PERF_TYPE_TRACEPOINT, runtime.id);
            attributes.sample_period = 1;
            attributes.sample_type |= PERF_SAMPLE_PERIOD | PERF_SAMPLE_RAW;
        }
        let missing = |what: &str| {
            format!(
                "{what}: {} (needs root and a kernel with CONFIG_PERF_EVENTS)",
                Error::last_os_error()
            )
        };
        // SAFETY: the structure has the size that it says and outlives the call; -1 = every thread, no group;
        // 8 = close on exec.
        let event =
            unsafe { libc::syscall(libc::SYS_perf_event_open, &attributes, -1, cpu as i32, -1, 8) };
        if event < 0 {
            return Err(missing("perf_event_open"));
        }
        // SAFETY: a new descriptor that nobody else has.
        let event = unsafe { File::from_raw_fd(event as i32) };
        let (bytes, access) = (HEAD_BYTES + RING_BYTES, libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: a mapping of its own, of the size that the kernel asks for: a page and a power of two of them.
        let base = unsafe {
            libc::mmap(std::ptr::null_mut(), bytes, access, libc::MAP_SHARED, event.as_raw_fd(), 0)
        };
        match NonNull::new(base.cast::<u8>()) {
            Some(base) if base.as_ptr().cast::<libc::c_void>() != libc::MAP_FAILED => {
                Ok(Switches { _event: event, base, runtime })
            }
            _ => Err(missing("map the ring of perf_event_open")),
        }
    }

    /// What happened since. Err: it was more than the ring holds.
    pub fn recorded(&self) -> Result<Recorded, String> {
        // SAFETY: inside the first page, aligned, and only ever accessed as an atomic on this side. Acquire: the
        // records before it are whole.
        let head = unsafe {
            AtomicU64::from_ptr(self.base.as_ptr().add(DATA_HEAD).cast()).load(Ordering::Acquire)
        } as usize;
        if head > FULL_BYTES {
            return Err(FULL.into());
        }
        // SAFETY: `data_tail` never moves, so the kernel stops at a full ring and never writes over these bytes.
        let ring = unsafe { std::slice::from_raw_parts(self.base.as_ptr().add(HEAD_BYTES), head) };
        read(ring, self.runtime)
    }
}

impl Drop for Switches {
    fn drop(&mut self) {
        // SAFETY: the mapping of `watch`, which nobody else knows.
        unsafe { libc::munmap(self.base.as_ptr().cast(), HEAD_BYTES + RING_BYTES) };
    }
}

/// Reads the kernel's records, native byte order.
fn read(mut ring: &[u8], runtime: Option<Runtime>) -> Result<Recorded, String> {
    let (mut turns, mut stolen) = (Vec::<Turn>::new(), Vec::new());
    // Until when the running thread's time is accounted for.
    let mut accounted = None;
    let u32_at = |bytes: &[u8], at: usize| {
        bytes.get(at..at + 4)?.first_chunk().map(|b| u32::from_ne_bytes(*b))
    };
    let u64_at = |bytes: &[u8], at: usize| {
        bytes.get(at..at + 8)?.first_chunk().map(|b| u64::from_ne_bytes(*b))
    };
    // Header: type 4, misc 2, size 2. Of a change: the other thread's process and number, 4 each; then what
    // SAMPLE_TYPE asks for: process 4, thread 4, time 8.
    while let (Some(kind), Some(sizes)) = (u32_at(ring, 0), u32_at(ring, 4)) {
        let (misc, size) = (sizes as u16, (sizes >> 16) as usize);
        if size < 8 || size > ring.len() {
            break;
        }
        if kind == PERF_RECORD_LOST {
            return Err(FULL.into());
        }
        let (thread, time) = (u32_at(ring, 20), u64_at(ring, 24));
        if kind == PERF_RECORD_SWITCH_CPU_WIDE
            && let (Some(thread), Some(time)) = (thread, time)
        {
            if let Some(last) = turns.last_mut() {
                last.until = time;
                last.is_preempted |= misc & SWITCH_OUT_PREEMPT != 0;
            }
            if misc & SWITCH_OUT == 0 {
                turns.push(Turn { thread, from: time, until: time, is_preempted: false });
                accounted = Some(time);
            }
        }
        // A sample has the running thread and the time first. It may tell of a thread of another CPU.
        if kind == PERF_RECORD_SAMPLE
            && let Some(Runtime { thread_at, runtime_at, .. }) = runtime
            && let (Some(thread), Some(until)) = (u32_at(ring, 12), u64_at(ring, 16))
            && u32_at(ring, RAW_AT + thread_at) == Some(thread)
            && let Some(ran_ns) = u64_at(ring, RAW_AT + runtime_at)
            && let Some(from) = accounted.replace(until)
        {
            let ns = until.saturating_sub(from).saturating_sub(ran_ns);
            stolen.extend((ns >= STOLEN_NS_MIN).then_some(Stolen { thread, from, until, ns }));
        }
        ring = &ring[size..];
    }
    // The last one has not ended.
    turns.pop();
    Ok(Recorded { turns, stolen })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(kind: u32, misc: u16, thread: u32, time: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        bytes.extend(kind.to_ne_bytes());
        bytes.extend((u32::from(misc) | 32 << 16).to_ne_bytes());
        bytes.extend([0; 8]);
        bytes.extend(7u32.to_ne_bytes());
        bytes.extend(thread.to_ne_bytes());
        bytes.extend(time.to_ne_bytes());
        bytes
    }

    #[test]
    fn a_turn_ends_where_the_next_begins() {
        let ring = [
            record(PERF_RECORD_SWITCH_CPU_WIDE, 0, 5, 100),
            record(PERF_RECORD_SWITCH_CPU_WIDE, SWITCH_OUT | SWITCH_OUT_PREEMPT, 5, 149),
            record(PERF_RECORD_SWITCH_CPU_WIDE, 0, 6, 150),
            record(99, 0, 8, 160),
            record(PERF_RECORD_SWITCH_CPU_WIDE, 0, 5, 170),
        ]
        .concat();
        let turn = |thread, from, until, is_preempted| Turn { thread, from, until, is_preempted };
        let told = read(&ring, None).unwrap().turns;
        assert_eq!(told, [turn(5, 100, 150, true), turn(6, 150, 170, false)]);
        assert!(read(&[ring, record(PERF_RECORD_LOST, 0, 0, 0)].concat(), None).is_err());
        assert_eq!(read(&[], None).unwrap(), Recorded::default());
    }

    #[test]
    fn time_between_ticks_in_which_a_thread_did_not_run_is_stolen() {
        let format = "name: sched_stat_runtime\nID: 370\nformat:\n\
            \tfield:int common_pid;\toffset:4;\tsize:4;\tsigned:1;\n\n\
            \tfield:pid_t pid;\toffset:12;\tsize:4;\tsigned:1;\n\
            \tfield:u64 runtime;\toffset:16;\tsize:8;\tsigned:0;\n";
        let runtime = Runtime::parse(format);
        assert_eq!(runtime, Some(Runtime { id: 370, thread_at: 12, runtime_at: 16 }));
        // Thread 5 runs.
        let tick = |us: u64, of: u32, ran_us: u64| {
            let head = [PERF_RECORD_SAMPLE, 64 << 16, 7, 5].map(u32::to_ne_bytes).concat();
            let (time, ran) = ((us * 1_000).to_ne_bytes(), (ran_us * 1_000).to_ne_bytes());
            [&head[..], &time, &ran, &[0; 16], &of.to_ne_bytes(), &ran, &[0; 4]].concat()
        };
        let ring = [
            record(PERF_RECORD_SWITCH_CPU_WIDE, 0, 5, 1_000_000),
            tick(4_000, 5, 2_995),
            tick(6_000, 8, 10),
            tick(8_000, 5, 3_000),
            tick(12_000, 5, 4_003),
            // It has slept meanwhile.
            record(PERF_RECORD_SWITCH_CPU_WIDE, 0, 5, 15_000_000),
            tick(16_000, 5, 1_000),
        ];
        let stolen = Stolen { thread: 5, from: 4_000_000, until: 8_000_000, ns: 1_000_000 };
        assert_eq!(read(&ring.concat(), runtime).unwrap().stolen, [stolen]);
    }
}
