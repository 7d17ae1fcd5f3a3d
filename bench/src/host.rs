//! Under which conditions the numbers came about. Without them no number is worth anything.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::utc_seconds_text;
use serde_json::{Value, json};

fn line(path: &str) -> Option<String> {
    Some(std::fs::read_to_string(path).ok()?.trim().to_string())
}

/// Value of the first line of `text` that starts with `key`.
fn field(text: &str, key: &str) -> Option<String> {
    let line = text.lines().find(|line| line.starts_with(key))?;
    Some(line.split_once(':')?.1.trim().to_string())
}

/// Pins the calling thread to `core`, or to the last one there is (interrupts prefer the first). Returns
/// the core, `None` when the host does not let us.
pub fn pin(core: Option<usize>) -> Option<usize> {
    let cores = core_affinity::get_core_ids()?;
    let chosen = match core {
        Some(wanted) => *cores.iter().find(|id| id.id == wanted)?,
        None => *cores.last()?,
    };
    core_affinity::set_for_current(chosen).then_some(chosen.id)
}

/// Scheduling class of the calling thread.
fn scheduling() -> &'static str {
    // SAFETY: 0 is the calling thread; the call only returns a number.
    match unsafe { libc::sched_getscheduler(0) } {
        libc::SCHED_OTHER => "SCHED_OTHER",
        libc::SCHED_FIFO => "SCHED_FIFO",
        libc::SCHED_RR => "SCHED_RR",
        libc::SCHED_BATCH => "SCHED_BATCH",
        _ => "other",
    }
}

/// What the calling thread has used so far.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// Time it had a core.
    pub cpu_ns: u64,
    /// Times it lost its core to somebody else.
    pub preempted: u64,
}

impl Usage {
    /// As of now; zeros where the host does not say.
    pub fn now() -> Usage {
        let mut cpu = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: an all-zero rusage is a valid value of the plain C structure.
        let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
        // SAFETY: both calls write one structure each, which outlives them.
        unsafe {
            libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut cpu);
            libc::getrusage(libc::RUSAGE_THREAD, &mut usage);
        }
        Usage {
            cpu_ns: cpu.tv_sec as u64 * 1_000_000_000 + cpu.tv_nsec as u64,
            preempted: usage.ru_nivcsw as u64,
        }
    }
}

/// Cores that are on line, whatever this process is pinned to.
fn cores() -> i64 {
    // SAFETY: the call takes a constant and returns a number.
    unsafe { libc::sysconf(libc::_SC_NPROCESSORS_ONLN) }
}

/// What the host is and how it is set, for the report.
pub fn conditions(pinned: Option<usize>, reps: usize) -> Value {
    let cpuinfo = line("/proc/cpuinfo").unwrap_or_default();
    let core = pinned.unwrap_or(0);
    let governor = format!("/sys/devices/system/cpu/cpu{core}/cpufreq/scaling_governor");
    let isolated = line("/sys/devices/system/cpu/isolated").filter(|list| !list.is_empty());
    let flags = field(&cpuinfo, "flags").unwrap_or_default();
    json!({
        "cpu": field(&cpuinfo, "model name"),
        "cores": cores(),
        "virtual_machine": flags.split(' ').any(|flag| flag == "hypervisor"),
        "governor": line(&governor),
        "isolated_cores": isolated,
        "transparent_huge_pages": line("/sys/kernel/mm/transparent_hugepage/enabled"),
        "kernel": line("/proc/sys/kernel/osrelease"),
        "load": line("/proc/loadavg"),
        "pinned_core": pinned,
        "scheduling": scheduling(),
        "reps": reps,
        "target": format!("{}-{}", std::env::consts::ARCH, std::env::consts::OS),
        "date": utc_seconds_text(SystemClock::new().now()),
    })
}

/// Memory of process `pid` without mapped files, bytes; `None` if it has ended.
pub fn own_memory(pid: u32) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let own = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
    own.trim_end_matches("kB").trim().parse::<u64>().ok().map(|kib| kib << 10)
}

/// What the scheduler has counted for one thread since it began.
#[derive(Clone, Default, Debug)]
pub struct ThreadTime {
    pub id: u32,
    /// At most 15 bytes of it.
    pub name: String,
    pub ran_ns: u64,
    /// It could have run, and had no CPU.
    pub waited_ns: u64,
}

/// The threads of process `pid`; none if it has ended.
pub fn thread_times(pid: u32) -> Vec<ThreadTime> {
    let read = |task: std::fs::DirEntry| {
        let text = |file| std::fs::read_to_string(task.path().join(file)).ok();
        let times = text("schedstat")?;
        let mut times = times.split(' ').map(|word| word.parse().ok());
        Some(ThreadTime {
            id: task.file_name().to_str()?.parse().ok()?,
            name: text("comm")?.trim_end().to_string(),
            ran_ns: times.next()??,
            waited_ns: times.next()??,
        })
    };
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task"));
    tasks.into_iter().flatten().flatten().filter_map(read).collect()
}

/// setsockopt(2).
pub fn set_option<T>(
    socket: &impl std::os::fd::AsRawFd,
    level: i32,
    name: i32,
    value: &T,
) -> std::io::Result<()> {
    let length = size_of::<T>() as libc::socklen_t;
    // SAFETY: the kernel reads `length` bytes of a value that lives through the call.
    let result = unsafe {
        libc::setsockopt(socket.as_raw_fd(), level, name, std::ptr::from_ref(value).cast(), length)
    };
    if result < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
}
