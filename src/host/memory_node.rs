//! Memory on the node of the engine's CPU: `host.local_memory`.
//!
//! The kernel puts a page on the node of the thread that first touches it. That is the main thread, which recovers the day on
//! any housekeeping CPU. Consumes the configuration; produces a memory policy for the calling thread. Must not know what the
//! memory is for.

use super::cpus;
use super::surface::{Live, Surface};
use rialto_control::config::{AgentName, Config};
use std::io;

/// One bit for each node, as set_mempolicy(2) takes them. No kernel has more than 1,024.
type Nodes = [u64; 16];
/// What both system calls take as the size of [`Nodes`]: its bits, and one more.
const NODES_SIZE: usize = size_of::<Nodes>() * 8 + 1;

/// The memory node of a CPU; `None` if the kernel does not say.
pub(crate) fn node_of(surface: &dyn Surface, cpu: usize) -> Option<usize> {
    let names = surface.names(format!("/sys/devices/system/cpu/cpu{cpu}").as_ref());
    names.iter().find_map(|name| name.strip_prefix("node")?.parse().ok())
}

/// Whether the host has memory on more than one node.
pub(crate) fn has_several_nodes(surface: &dyn Surface) -> bool {
    let nodes = surface.text("/sys/devices/system/node/has_memory").unwrap_or_default();
    cpus::parse_list(&nodes).is_some_and(|nodes| nodes.len() > 1)
}

/// The CPU whose node gets the memory: the engine's, else that of the first pinned thread. `None` without `host.local_memory`.
pub(crate) fn memory_cpu(config: &Config) -> Option<usize> {
    let engine = config.threads.iter().filter(|thread| thread.agents.contains(&AgentName::Engine));
    let cpu = engine.chain(&config.threads).find_map(|thread| thread.cpu);
    cpu.filter(|_| config.locality.has_local_memory)
}

/// The node for the memory that `cpu` uses; `None` on a host where that makes no difference.
pub(crate) fn preferred_node(surface: &dyn Surface, cpu: usize) -> Option<usize> {
    node_of(surface, cpu).filter(|_| has_several_nodes(surface))
}

/// While it lives, the calling thread takes new pages from the engine's node, and from another one only when that is full.
/// Threads that it makes meanwhile do so for good.
#[must_use]
#[derive(Debug, Default)]
pub struct NearMemory {
    node: Option<usize>,
    /// The policy to go back to.
    before: Option<Policy>,
    refusal: Option<String>,
}

impl NearMemory {
    /// Changes nothing without `host.local_memory`, a pinned thread and a second node. Reads two files of /sys.
    pub fn prefer(config: &Config) -> NearMemory {
        let node = memory_cpu(config).and_then(|cpu| preferred_node(&Live::host(), cpu));
        node.map_or_else(NearMemory::default, NearMemory::on)
    }

    /// The node that it prefers, for [`NearMemory::on`] when the sandbox has hidden /sys.
    pub fn node(&self) -> Option<usize> {
        self.node
    }

    /// Prefers the memory node with this number.
    pub fn on(node: usize) -> NearMemory {
        let before =
            Policy::now().and_then(|before| Policy::preferring(node)?.set().map(|()| before));
        let refusal = before.as_ref().err().map(|error| {
            format!(
                "host.local_memory has no effect: the kernel refuses memory node {node}: {error}"
            )
        });
        NearMemory { node: Some(node), before: before.ok(), refusal }
    }

    /// A sentence for the log, if the kernel has refused.
    pub fn refusal(&self) -> Option<String> {
        self.refusal.clone()
    }
}

impl Drop for NearMemory {
    fn drop(&mut self) {
        // If this is refused, the thread goes on to prefer the node, which harms nothing.
        let _ = self.before.as_ref().map(Policy::set);
    }
}

/// A thread's memory policy.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Policy {
    mode: libc::c_int,
    nodes: Nodes,
}

impl Policy {
    fn preferring(node: usize) -> io::Result<Policy> {
        let mut nodes = Nodes::default();
        *nodes.get_mut(node / 64).ok_or(io::ErrorKind::InvalidInput)? = 1 << (node % 64);
        Ok(Policy { mode: libc::MPOL_PREFERRED, nodes })
    }

    fn now() -> io::Result<Policy> {
        let mut policy = Policy { mode: 0, nodes: Nodes::default() };
        let (mode, nodes) = (&raw mut policy.mode, policy.nodes.as_mut_ptr());
        // SAFETY: the kernel fills one int and a mask of the size that it is told.
        let result = unsafe {
            libc::syscall(libc::SYS_get_mempolicy, mode, nodes, NODES_SIZE, 0_usize, 0_usize)
        };
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(policy) }
    }

    fn set(&self) -> io::Result<()> {
        // SAFETY: the kernel reads a mask of the size that it is told.
        let result = unsafe {
            libc::syscall(libc::SYS_set_mempolicy, self.mode, self.nodes.as_ptr(), NODES_SIZE)
        };
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_ends_with_its_guard_but_not_in_threads_made_meanwhile() {
        let near = NearMemory::on(0);
        let Some(before) = near.before.clone() else {
            // A kernel without NUMA, or a container that filters the call.
            return assert!(near.refusal().unwrap().contains("has no effect"));
        };
        let inherited = std::thread::spawn(Policy::now).join().unwrap().unwrap();
        assert_eq!(inherited, Policy::preferring(0).unwrap());
        drop(near);
        assert_eq!(Policy::now().unwrap(), before);
        assert!(NearMemory::on(1_000).refusal().unwrap().contains("memory node 1000"));
    }
}
