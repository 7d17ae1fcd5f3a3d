//! With which numbers a Logon is answered: they continue, begin at 1, or are taken over.
//!
//! They continue only if this host's file has all that the client was sent. Otherwise the host takes over: it begins above every
//! number that may have been used, sends the reports that the client has not confirmed as repeats, and asks for the client's
//! messages since that confirmation. The promises rest on the confirmation alone. A first number that is too low costs a Logon.

use super::history::History;
use super::numbers::{Counts, Mark, Standing};
use super::{Host, Logon};
use crate::config::Login;
use crate::gateways::{Io, SECOND};
use rialto_base::types::Nanos;

/// A host that takes over leaves room for so many messages that are no reports. The log gets a note after half as many.
pub const SPARE: u64 = 1_000;
/// Engines keep numbers in 32 bits.
pub const NUMBER_MAX: u64 = i32::MAX as u64;

/// Sets the numbers of `history` for the answer to `logon`.
pub fn begin(logon: &Logon, (login, host): (&Login, &Host), history: &mut History, io: &Io<'_>) {
    history.carry_numbers();
    let (today, began) = (io.venue.number(), io.venue.changes.began);
    let own = history.numbers.time.map(|time| (time, history.numbers.counts));
    let noted = history.noted.map(|noted| (noted.time, noted.standing));
    let is_foreign = noted.is_some_and(|(_, noted)| {
        own.is_none_or(|(_, own)| ![own.standing.run, own.parent].contains(&noted.run))
    });
    // Without a session, as after the close, a host leaves no note.
    let is_blind =
        host.is_cluster && !(io.window.is_linked() && noted.is_some_and(|(time, _)| time >= began));
    let sources = [own.map(|(time, own)| (time, own.standing)), noted];
    let newest = if is_foreign { noted } else { sources[0] };
    let heard = match (own, newest) {
        (Some((_, own)), _) if !is_foreign => own.received.max(own.doubtful),
        (_, newest) => newest.map_or(0, |(_, newest)| newest.confirmed.received),
    };
    let period = |day: u32| if login.is_weekly { (day / 32 + 4) / 7 } else { day };
    let may_begin = newest.is_some_and(|(_, newest)| period(newest.day) != period(today));
    let is_used = newest.is_some_and(|(time, _)| time >= began);
    let resets = logon.resets || login.reset_on_logon;
    let is_at_one = resets
        || logon.number == 1 && heard <= u64::from(is_foreign)
        || may_begin && (logon.number <= heard || !is_used && logon.next_expected == Some(1))
        || newest.is_none()
            && logon.next_expected <= Some(1)
            && (io.window.is_linked() || !host.is_cluster);

    let confirmed = sources.iter().flatten().map(|(_, source)| source.confirmed.reported);
    let confirmed = confirmed.fold(history.first(), i64::max);
    let parent = noted.map_or(0, |(_, noted)| noted.run);
    // It has at most eight digits, and differs from the runs that other hosts still have except by chance.
    let run = (crc32c::crc32c_append(parent ^ host.boot, &io.wall.0.to_le_bytes()) >> 8) + 1;
    let fresh = Counts {
        standing: Standing {
            run,
            day: today,
            last: 0,
            reported: confirmed,
            confirmed: Mark { reported: confirmed, received: 0 },
        },
        // A host without a session may not have read yet what another one has sent.
        old: (
            history.last(),
            if host.is_cluster && !io.window.is_linked() { io.wall } else { Nanos(0) },
        ),
        parent,
        boot: host.boot,
        ..Counts::default()
    };
    if is_at_one {
        let mut counts = Counts { fills_only: Some(0), ..fresh };
        counts.standing.reported = if login.replay_on_reset { confirmed.min(0) } else { confirmed };
        counts.standing.confirmed.received = u64::from(logon.number == 1);
        counts.doubtful = if is_used && !resets { logon.number - 1 } else { 0 };
        history.numbers.begin(io.wall, counts);
        return;
    }

    let is_whole = own.is_some_and(|(_, own)| {
        let is_cut = noted.is_some_and(|(_, noted)| {
            noted.run == own.standing.run && noted.last > own.standing.last
        });
        let is_behind =
            is_cut || own.is_unproven || logon.next_expected > Some(own.standing.last + 1);
        let was_elsewhere = is_foreign || is_blind && logon.number != heard + 1 && logon.number > 1;
        !is_behind && !was_elsewhere && [0, host.boot].contains(&own.boot)
    });
    if is_whole {
        let (first, counts) = (history.first(), &mut history.numbers.counts);
        counts.standing.reported = counts.standing.reported.max(first);
        counts.boot = host.boot;
        // A client that has reset elsewhere may have come to this number by chance.
        counts.old.1 = counts.old.1.max(fresh.old.1);
    } else {
        let (own, mut counts) = (own.map(|(_, own)| own).unwrap_or_default(), fresh);
        // Both sides send a heartbeat in each interval at most, also where nobody notes it.
        let above = |(time, source): (Nanos, Standing)| {
            let heartbeats = 2 * io.wall.since(time) / (logon.interval * SECOND);
            source.last + (history.last() - source.reported).max(0) as u64 + heartbeats + SPARE
        };
        let nothing = (
            history.began().unwrap_or(began),
            Standing { reported: history.first(), ..Standing::default() },
        );
        let last = sources.into_iter().flatten().map(above).max().unwrap_or(above(nothing))
            + own.shortfall.0;
        counts.standing.last = logon.next_expected.map_or(last, |next| next - 1);
        counts.standing.day = newest.map_or(today, |(_, newest)| newest.day);
        let received = newest.map_or(0, |(_, newest)| newest.confirmed.received);
        // A lower number was reset where it left no note.
        counts.received =
            if is_blind && (2..=received).contains(&logon.number) { 0 } else { received };
        counts.standing.confirmed.received = counts.received;
        (counts.doubtful, counts.fills_only) =
            (logon.number - 1, own.fills_only.filter(|_| !is_foreign));
        counts.is_presumed = own.is_presumed && !is_foreign;
        tracing::info!("{}: taking over the numbers after {}", login.name(), counts.standing.last);
        (counts.is_unproven, counts.shortfall) = (true, (0, own.shortfall.1));
        history.numbers.begin(io.wall, counts);
    }
    history.numbers.counts.is_presumed |= may_begin && !is_used;
}

/// Takes the Text of a client's Logout. True if that says that our number is too low. The next Logon then gets a higher one: the
/// one that the text names, or else each time twice as far ahead.
pub fn take_complaint(text: &str, counts: &mut Counts) -> bool {
    let text = text.to_ascii_lowercase();
    if !text.contains("too low") && !text.contains("lower than") {
        return false;
    }
    let numbers =
        text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    let tries = counts.shortfall.1;
    counts.is_unproven = true;
    counts.shortfall = match numbers.filter(|number| *number <= NUMBER_MAX).max() {
        Some(expected) if expected > counts.standing.last => {
            (expected - counts.standing.last, tries)
        }
        _ => (SPARE << tries, (tries + 1).min(16)),
    };
    true
}
