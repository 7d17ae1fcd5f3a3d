//! What an operator wants to know of a start: the day, what was carried, what is wrong, and the line `ready`.

use super::day_name;
use crate::say;
use crate::topology::Venue;
use rialto_base::clock::Clock;
use rialto_base::types::text::grouped;
use rialto_base::types::units::SECOND;
use rialto_control::config::spoken as hours;
use rialto_control::config::{Config, Durability};
use rialto_host::doctor::size;
use rialto_host::sandbox::{Layer, Sandbox};
use rialto_store::Medium;

/// A recovery longer than this is told with its parts.
const TOLD_NS: u64 = 500_000_000;

/// What an operator wants to know of a start.
pub(super) fn tell(config: &Config, venue: &Venue, sandbox: &Sandbox) {
    let facts = &venue.facts;
    say!("day {}", facts.day.display());
    for why in &venue.path_refusals {
        match venue.path {
            rialto_net::xdp::Path::Udp => {
                tracing::warn!("network.path {}: {why}", config.network.path)
            }
            _ => tracing::info!("network.path {}: {why}", config.network.path),
        }
    }
    match venue.packets_on_huge_pages {
        Some(true) => tracing::info!("the memory for packets is on huge pages"),
        Some(false) => tracing::warn!(
            "the memory for packets is not on huge pages, so access to it is slower. Reserve huge \
             pages with `rialto configure init --stage huge-pages`, then restart the venue"
        ),
        None => {}
    }
    if let Some(from) = &facts.carried_from {
        say!("carried: cash and shares come from {}", from.display());
    }
    // The leader of a cluster has usually ended it in time.
    if facts.ended_late && venue.cluster.is_none() {
        tracing::warn!(
            "day {} should have ended while the venue was not running: it ends now",
            day_name(venue)
        );
    }
    if facts.clock_ahead_ns > SECOND {
        tracing::warn!(
            "the newest time in this day's log is {} s ahead of the trusted time: the clock was \
             wrong then, or is wrong now. Times in the log and on the feed continue from the \
             newest one; logins and market hours use the trusted time",
            grouped((facts.clock_ahead_ns + SECOND / 2) / SECOND)
        );
    }
    if facts.medium == Medium::Degraded {
        tracing::warn!(
            "degraded: the hot tier is on a disk, not in memory; orders can wait for milliseconds"
        );
    }
    if facts.hot_missing_bytes > 0 {
        tracing::warn!(
            "the file system of the hot tier is too small by {}: lower capacity.hot_segments_max \
             or segment_mib, or make /dev/shm larger",
            size(facts.hot_missing_bytes)
        );
    }
    if let Some(cut) = &facts.cut {
        let file = cut.path.display();
        tracing::warn!(
            "removed an incomplete record at the end of {file}, position {}: {}",
            cut.at,
            cut.why
        );
    }
    if let Some(crash) = &facts.halted {
        let (command, dir) = (crash.command.0, facts.day.display());
        tracing::error!(
            "halted before command {command}, which crashed the venue {} times: {}. The venue \
             accepts no new messages; it still sends reports, replays and repairs. To skip the \
             command, two operators must void it, each with their own key: rialto void {dir} \
             --seq {command} --operator NAME --key-file FILE. Then stop and start the venue. If another \
             release corrects the error, install it instead",
            crash.deaths,
            crash.why
        );
    }
    for note in facts.changes.iter().chain(&facts.ignored).chain(config.doubts()) {
        tracing::warn!("{note}");
    }
    for fault in config.shared_keys() {
        tracing::error!("{fault}");
    }
    config.unprotected().iter().for_each(|warning| tracing::warn!("{warning}"));
    let now = venue.clock().wall();
    for note in config.calendar_warnings(now) {
        tracing::warn!("{note}");
    }
    let next = hours::next_of(&facts.times, now);
    let next = next.map_or(String::new(), |next| format!("; next: {}", next.text(config)));
    if let Some(admin) = venue.admin.as_ref().map(|summary| summary.get()) {
        say!("admin: acts on {}", admin.listen);
    }
    let are_apart = config.lines().iter().any(|line| line.is_apart);
    for (name, line) in venue.lines().into_iter().filter(|_| are_apart) {
        say!("line {}: from {} ({})", name.to_uppercase(), line.interface, line.path);
    }
    let raft = venue.raft_path.map_or(String::new(), |path| format!(", Raft over {path}"));
    say!(
        "ready: orders on {} ({}), feed {} and {}, repair {}{raft}, durability {}, hot tier {:?}, {} commands recovered in {} ms ({} of a snapshot), hours: {}{next}",
        config.gateway.listen,
        venue.path,
        config.feed.a,
        config.feed.b,
        config.feed.repair,
        match config.durability {
            Durability::Memory => "memory",
            Durability::Disk => "disk",
        },
        facts.medium,
        grouped(facts.commands),
        facts.recovery_ns / 1_000_000,
        grouped(facts.snapshot.0),
        hours::hours(config, now)
    );
    if facts.recovery_ns > TOLD_NS {
        let parts = facts.recovery_parts.iter();
        let parts: Vec<_> = parts.map(|(n, ns)| format!("{n} {} ms", ns / 1_000_000)).collect();
        tracing::info!("parts of the recovery: {}", parts.join(", "));
    }
    for (name, layer) in sandbox.layers().into_iter().filter(|_| sandbox.is_wanted()) {
        if *layer != Layer::Full {
            tracing::warn!("privileges, {name}: {}", layer.text());
        }
    }
    for note in &venue.host_notes {
        tracing::warn!("{note}");
    }
}
