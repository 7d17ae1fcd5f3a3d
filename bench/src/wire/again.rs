//! What a day took, and what its restart does: a venue is killed where it stands and started again.
//!
//! Consumes a running venue; produces its memory and disk, and the time until it serves again. Must not know which
//! orders it had.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rialto_base::clock::{Clock, SystemClock};
use serde_json::{Value, json};

use super::place::Place;
use super::venue::{Setting, Venue};
use crate::host::own_memory;
use crate::runner::time;

/// Figures of a day and its restart.
pub struct Again {
    /// Memory of its own that each process of the venue held, bytes: the exchange first.
    memory: Vec<u64>,
    /// Everything that the venue has on the disk, bytes.
    disk: u64,
    /// From the kill until it served, ns.
    restart_ns: u64,
    /// What it found, in its own words.
    ready: String,
}

impl Again {
    /// Looks at `venue`, kills it, and starts it again as `setting` says.
    pub fn measure(
        venue: Venue,
        place: &Place,
        setting: &Setting,
    ) -> Result<(Venue, Again), String> {
        let memory = family(venue.pid()).into_iter().filter_map(own_memory).collect();
        let clock = SystemClock::new();
        let killed = clock.now();
        let venue = venue.restart(place, setting)?;
        let restart_ns = clock.now().since(killed);
        let disk = disk(&place.dir)?;
        let ready = venue.ready.clone();
        Ok((venue, Again { memory, disk, restart_ns, ready }))
    }

    /// For people, after a day of `orders`.
    pub fn tell(&self, orders: u64) {
        let mib = |bytes: u64| bytes >> 20;
        let memory: Vec<String> = self.memory.iter().map(|&bytes| mib(bytes).to_string()).collect();
        println!(
            "  disk {} MiB, {} bytes an order; memory of its processes, MiB: {}",
            mib(self.disk),
            self.disk / orders.max(1),
            memory.join(", ")
        );
        println!("  killed; served again after {}", time(self.restart_ns as f64));
        println!("  {}", self.ready);
    }

    /// For the file of results.
    pub fn as_json(&self) -> Value {
        json!({
            "memory_bytes": self.memory,
            "disk_bytes": self.disk,
            "restart_ns": self.restart_ns,
            "ready": self.ready,
        })
    }
}

/// A process and all below it.
fn family(pid: u32) -> Vec<u32> {
    let mut all = vec![pid];
    let threads = std::fs::read_dir(format!("/proc/{pid}/task"));
    for thread in threads.into_iter().flatten().flatten() {
        // Not there: the thread has ended, or this kernel does not list children.
        let children = std::fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        let children = children.split_whitespace().filter_map(|child| child.parse().ok());
        all.extend(children.flat_map(family));
    }
    all
}

/// Bytes allocated below a directory.
fn disk(dir: &Path) -> Result<u64, String> {
    let told = |e| format!("read {}: {e}", dir.display());
    let mut bytes = 0;
    for entry in std::fs::read_dir(dir).map_err(told)?.flatten() {
        match entry.metadata() {
            Ok(meta) if meta.is_dir() => bytes += disk(&entry.path())?,
            Ok(meta) => bytes += meta.blocks() * 512,
            Err(_) => {} // The venue has removed it meanwhile.
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_memory_and_a_child_of_its_own() {
        let id = std::process::id();
        assert!(own_memory(id).unwrap() > 1 << 16);
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let family = family(id);
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(family[0], id);
        assert!(family.contains(&child.id()));
    }
}
