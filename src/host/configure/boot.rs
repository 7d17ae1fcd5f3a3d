//! The kernel command line that goes with a configuration: what no running host can change.
//!
//! Consumes the host's CPUs and what the configuration asks; produces the words. Each word's why stands in
//! `sysconfig/README.md`. Must not know where a boot loader keeps them.

use crate::cpus;
use crate::doctor::Host;

/// The words. Err: the configuration names no CPU for a thread, or leaves none for everything else.
pub fn boot_words(host: &Host) -> Result<Vec<String>, String> {
    let application = host.application()?;
    let rest = host.needs.housekeeping_of(&host.online);
    if rest.is_empty() {
        return Err(
            "the threads and host.card_cpus use all CPUs: leave at least one for the rest of the system"
                .into(),
        );
    }
    let (own, rest) = (cpus::list(application), cpus::list(&rest));
    let mut words = vec![
        format!("isolcpus=managed_irq,domain,{own}"),
        format!("nohz_full={own}"),
        format!("rcu_nocbs={own}"),
        format!("irqaffinity={rest}"),
    ];
    let always = [
        "idle=poll",
        "nosoftlockup",
        "nmi_watchdog=0",
        "skew_tick=1",
        "tsc=reliable",
        "transparent_hugepage=madvise",
    ];
    words.extend(always.map(String::from));
    if host.packet_pages() > 0 {
        words.push("default_hugepagesz=2M".into());
        words.push(format!("hugepages={}", host.packet_pages()));
    }
    Ok(words)
}
