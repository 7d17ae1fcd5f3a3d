//! CPUs and priority for everything but the threads that the configuration places.
//!
//! Consumes the configuration's threads and the CPUs that this process may use; produces the set that background
//! threads and processes are kept to. Must not know what they do.

use super::cpus;
use rialto_control::config::{Config, Idle};
use std::sync::OnceLock;

/// Below everything that has an answer to give within microseconds (nice(2)).
const NICE: i32 = 10;

/// Keeps the calling thread, and every thread and process that it makes from now on, off the CPUs of the order path:
/// the scheduler puts a thread that wakes up on any CPU that it may use, also on one where another thread never
/// sleeps, and interrupts that one. A `[[thread]]` with a CPU goes there by itself. To be called before each day: its
/// configuration may place threads elsewhere. Where no other CPU is left, or the host refuses, the thread may use all
/// that the process began with.
pub fn leave_order_path(config: &Config) {
    static BEGAN_WITH: OnceLock<Option<Vec<usize>>> = OnceLock::new();
    let Some(own) = BEGAN_WITH.get_or_init(usable) else { return };
    match beside(config, own) {
        rest if rest.is_empty() => keep_to(own),
        rest => keep_to(&rest),
    }
}

/// For a program beside the exchange: low priority, and only CPUs that are left for others, whether or not the exchange
/// runs. To be called before it makes a thread. What the host refuses is not worth an error.
pub fn step_back(config: &Config) {
    give_way();
    let Some(own) = usable() else { return };
    match left(config, &own) {
        rest if rest.is_empty() => {}
        rest => keep_to(&rest),
    }
}

/// Gives the calling thread, and those that it makes from now on, a low priority.
pub fn give_way() {
    // SAFETY: a plain system call on this process. Refused, it changes nothing that matters.
    unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, NICE) };
}

/// Of the CPUs `own`: those that the order path leaves. All of them where no thread has a CPU: the order path's threads
/// are made by this one, and would be kept there too.
fn beside(config: &Config, own: &[usize]) -> Vec<usize> {
    match config.threads.iter().any(|thread| thread.cpu.is_some()) {
        true => left(config, own),
        false => own.to_vec(),
    }
}

/// Of the CPUs `own`: those of `host.housekeeping`, else those that no thread and no card has, else those on which none spins.
fn left(config: &Config, own: &[usize]) -> Vec<usize> {
    if let Some(housekeeping) = &config.host.housekeeping {
        return cpus::common(own, housekeeping);
    }
    let named = |spins: bool| {
        let threads = config.threads.iter().filter(|thread| !spins || thread.idle == Idle::Spin);
        threads.filter_map(|thread| thread.cpu).collect::<Vec<_>>()
    };
    match cpus::without(own, &[&named(false)[..], &config.locality.card_cpus].concat()) {
        rest if rest.is_empty() => cpus::without(own, &named(true)),
        rest => rest,
    }
}

/// CPUs that the calling thread may use, ascending.
fn usable() -> Option<Vec<usize>> {
    // SAFETY: zeroes are a valid set; the kernel fills what we own, of the size that it is told.
    let set = unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        if libc::sched_getaffinity(0, size_of::<libc::cpu_set_t>(), &raw mut set) != 0 {
            return None;
        }
        set
    };
    // SAFETY: reads the set, within its size.
    Some(
        (0..libc::CPU_SETSIZE as usize)
            .filter(|&cpu| unsafe { libc::CPU_ISSET(cpu, &set) })
            .collect(),
    )
}

/// `cpus`: some of [`usable`].
fn keep_to(cpus: &[usize]) {
    // SAFETY: as above; the kernel reads the set.
    unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        cpus.iter().for_each(|&cpu| libc::CPU_SET(cpu, &mut set));
        libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &raw const set);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_path_keeps_its_cpus() {
        let config = |threads: &str, host: &str| {
            let text = format!("{}\n{threads}\n{host}", include_str!("../../rialto.toml"));
            Config::parse("rialto.toml".as_ref(), &text).unwrap()
        };
        let beside =
            |threads: &str, host: &str, own: &[usize]| super::beside(&config(threads, host), own);
        let all = "agents = [\"ingress\", \"sequencer\", \"engine\", \"publisher\", \"egress\", \"timer\", \
                   \"resender\", \"retransmitter\"]";
        let rest = "agents = [\"archiver\"]";
        let one = format!("[[thread]]\n{all}\ncpu = 1\nidle = \"spin\"\n[[thread]]\n{rest}");
        let two = format!("{one}\ncpu = 0");
        assert_eq!(beside(&one, "", &[0, 1, 2]), [0, 2]);
        assert_eq!(beside(&two, "", &[0, 1, 2]), [2]);
        assert_eq!(beside(&two, "", &[0, 1]), [0], "one that sleeps shares its CPU");
        assert_eq!(beside(&one, "", &[1]), [0; 0]);
        assert_eq!(beside(&one, "[host]\ncard_cpus = \"2\"", &[0, 1, 2]), [0]);
        let housekeeping = "[host]\nhousekeeping = \"2-3\"";
        assert_eq!(beside(&one, housekeeping, &[0, 1, 2]), [2]);
        assert_eq!(beside("", housekeeping, &[0, 1, 2]), [0, 1, 2], "orders may run on any");
        assert_eq!(left(&config("", housekeeping), &[0, 1, 2]), [2], "another program may not");
        assert_eq!(left(&config("", ""), &[0, 1]), [0, 1]);
    }
}
