//! Whether this process can get the memory that a configuration needs. Without this check it would abort, or the kernel would
//! kill it, while it builds its tables.

use crate::StartError;
use rialto_control::config::Config;
use rialto_host::doctor::size;
use rialto_host::needs::hot_bytes_min;
use rialto_store::memory_free_bytes;
use rustix::process::{Resource, getrlimit};
use std::path::{Path, PathBuf};

/// Address space beside tables and logs: the program, its threads' stacks, and the allocator's arenas.
const PROGRAM_BYTES: u64 = 256 << 20;

/// Refuses a venue that needs more than the host's memory and swap, or than a limit of this process. A limit that cannot be
/// read is not judged.
pub(super) fn check(config: &Config) -> Result<(), StartError> {
    let sizing = config.sizing();
    let tables = sizing.tables.saturating_add(sizing.accounts);
    let mapped = tables.saturating_add(sizing.hot_tier + PROGRAM_BYTES);
    let resident = resident_bytes(config, tables, memory_free_bytes(&nearest(config)).is_some());
    let meminfo = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let bytes = |name: &str| {
        let rest = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
        rest.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib << 10)
    };
    let with_swap = |memory: u64| memory.saturating_add(bytes("SwapTotal:").unwrap_or(0));
    let limits = [
        (resident, bytes("MemTotal:").map(with_swap), ""),
        (resident, group_limit().map(with_swap), " for this process's control group (MemoryMax)"),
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

/// What even a quiet day takes of a host or a control group: the `tables`, those of the shadow, and the first segments of the logs.
fn resident_bytes(config: &Config, tables: u64, is_hot_tier_in_memory: bool) -> u64 {
    let shadow = if config.snapshot_every_seconds > 0 { tables } else { 0 };
    let hot = if is_hot_tier_in_memory { hot_bytes_min(config) } else { 0 };
    tables.saturating_add(shadow).saturating_add(hot)
}

/// The directory of the hot tier, or the nearest one above it that exists.
fn nearest(config: &Config) -> PathBuf {
    let is_on_disk = super::host::lacks_room(config);
    let place = if is_on_disk { config.data.clone() } else { super::hot_place(config) };
    place.ancestors().find(|dir| dir.exists()).unwrap_or(&place).into()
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

#[test]
fn small_tables_with_large_segments_need_the_memory_of_the_segments_and_the_shadow() {
    use rialto_base::testing::MustReplace;
    let text =
        include_str!("../../../rialto.toml").must_replace("segment_mib = 4", "segment_mib = 64");
    let mut config = Config::parse(Path::new("x.toml"), &text).unwrap();
    assert_eq!(resident_bytes(&config, 10 << 20, true), (2 * 10 + 8 * 64) << 20);
    config.snapshot_every_seconds = 0;
    assert_eq!(resident_bytes(&config, 10 << 20, false), 10 << 20);
}
