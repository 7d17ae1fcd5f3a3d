//! What a thousand subscribers need of this host: open files, and a CPU that copies each packet to their sockets.

use rialto_host::wire::{INTERFACE, Side};
use std::process::Command;

/// Files that a program has open beside the subscribers' sockets.
const OTHER_FILES: u32 = 200;

/// Raises this process's limit of open files, if `sockets` need it. Err says what to do where that is not allowed.
pub fn allow_files(sockets: u32) -> Result<(), String> {
    let needed = libc::rlim_t::from(sockets + OTHER_FILES);
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: writes one structure, which outlives the call.
    let known = unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) } == 0;
    if known && limit.rlim_cur >= needed {
        return Ok(());
    }
    // Beyond the hard limit this needs CAP_SYS_RESOURCE.
    let wanted = libc::rlimit { rlim_cur: needed, rlim_max: limit.rlim_max.max(needed) };
    // SAFETY: reads one structure, which outlives the call.
    match unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const wanted) } {
        0 => Ok(()),
        _ => Err(format!(
            "{needed} open files are needed, {} are allowed, and the limit cannot be raised: {}. Raise it with \
             ulimit -n, or use fewer --subscribers",
            limit.rlim_cur,
            std::io::Error::last_os_error()
        )),
    }
}

/// Has `cpu` copy to its sockets what arrives at `side` (RPS). Else the CPU of the sender does: on a veth pair the
/// exchange would copy each packet to a thousand sockets, which no exchange does behind a cable.
pub fn receive_on(side: &Side, cpu: usize) -> Result<(), String> {
    // A mount of its own, as /sys shows the interfaces of the host that mounted it.
    let script = format!(
        "mount -t sysfs sysfs /sys && echo {} >/sys/class/net/{INTERFACE}/queues/rx-0/rps_cpus",
        mask(cpu)
    );
    let run = || Command::new("unshare").args(["--mount", "sh", "-c", &script]).output();
    let output = side.run(run).and_then(|output| output);
    let output = output.map_err(|error| format!("unshare (util-linux): {error}"))?;
    match output.status.success() {
        true => Ok(()),
        false => Err(format!(
            "cannot choose the CPU that receives for the subscribers: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )),
    }
}

/// One CPU as the kernel writes a set of them: 32 in each group, the highest group first.
fn mask(cpu: usize) -> String {
    format!("{:x}{}", 1u32 << (cpu % 32), ",00000000".repeat(cpu / 32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_of_cpus() {
        assert_eq!(
            [0, 1, 31, 32, 70].map(mask),
            ["1", "2", "80000000", "1,00000000", "40,00000000,00000000"]
        );
    }

    #[test]
    fn files_that_are_allowed_already_need_nothing() {
        assert_eq!(allow_files(0), Ok(()));
        let error = allow_files(u32::MAX - OTHER_FILES).unwrap_err();
        assert!(error.contains("ulimit -n"), "{error}");
    }
}
