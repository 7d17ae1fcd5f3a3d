//! Whether this process can get the memory that a configuration needs. Without this check it would abort, or the kernel would
//! kill it, while it builds its tables.

use crate::StartError;
use rialto_control::config::Config;
use rialto_host::doctor::size;
use rustix::process::{Resource, getrlimit};
use std::path::Path;

/// Address space beside tables and logs: the program, its threads' stacks, and the allocator's arenas.
const PROGRAM_BYTES: u64 = 256 << 20;

/// Refuses tables that are larger than the host's memory and swap, or than a limit of this process. A limit that cannot be
/// read is not judged.
pub(super) fn check(config: &Config) -> Result<(), StartError> {
    let sizing = config.sizing();
    let tables = sizing.tables.saturating_add(sizing.accounts);
    let mapped = tables.saturating_add(sizing.hot_tier + PROGRAM_BYTES);
    let meminfo = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let bytes = |name: &str| {
        let rest = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
        rest.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib << 10)
    };
    let with_swap = |memory: u64| memory.saturating_add(bytes("SwapTotal:").unwrap_or(0));
    let limits = [
        (tables, bytes("MemTotal:").map(with_swap), ""),
        (tables, group_limit().map(with_swap), " for this process's control group (MemoryMax)"),
        (tables, getrlimit(Resource::Data).current, " for this process (ulimit -d)"),
        (mapped, getrlimit(Resource::As).current, " of address space for this process (ulimit -v)"),
    ];
    for (needed, limit, whose) in limits {
        if let Some(limit) = limit.filter(|limit| *limit < needed) {
            return Err(StartError::Memory { needed: size(needed), there: size(limit) + whose });
        }
    }
    Ok(())
}

/// The lowest `memory.max` of this process's control group and those above it. Source: the kernel's cgroup-v2.rst.
fn group_limit() -> Option<u64> {
    let groups = std::fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let limit = |group: &Path| {
        let file = Path::new("/sys/fs/cgroup").join(group).join("memory.max");
        std::fs::read_to_string(file).ok()?.trim().parse().ok()
    };
    Path::new(own).ancestors().filter_map(limit).min()
}
