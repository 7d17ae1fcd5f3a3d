//! Do the stored days match their seals, and does each follow the one before it?
//!
//! Needs no configuration and no secret. `docs/audit.md` has the rules.

use super::found::{FoundDay, State};
use anyhow::{Context, anyhow, bail, ensure};
use rialto_base::types::text::grouped;
use rialto_base::types::{hex, parse_hex};
use rialto_exchange::genesis::Link;
use rialto_replay::applier::read_genesis;
use rialto_replay::chain::{
    Hasher, PUBLIC_KEYS_FILE, Progress, PublicKey, SEAL_FILE, Seal, SealState, Statement,
    parse_public_keys,
};
use rialto_replay::replay::voids;
use rialto_store::{DayView, LogIndex, files};
use std::collections::BTreeSet;
use std::path::Path;

/// Checks days of one data directory.
pub struct Checker<'a> {
    /// All days there, the oldest first.
    days: &'a [FoundDay],
    /// The keys that may have signed, and who says so. `None`: nobody does.
    trusted: Option<(Vec<PublicKey>, String)>,
    /// The keys that have signed the days that were checked.
    used: BTreeSet<PublicKey>,
}

impl<'a> Checker<'a> {
    /// `given`: public keys, or files of them. Without any, the list in `data` counts, if there is one.
    pub fn new(data: &Path, days: &'a [FoundDay], given: &[String]) -> anyhow::Result<Checker<'a>> {
        let mut keys = Vec::new();
        for key in given {
            keys.extend(match parse_hex(key.trim()) {
                Some(key) => vec![key],
                None => read_keys(Path::new(key))
                    .context("--key must be 64 hexadecimal digits, or a file of such lines")?,
            });
        }
        let list = data.join(PUBLIC_KEYS_FILE);
        let trusted = match given {
            [] if list.exists() => Some((read_keys(&list)?, list.display().to_string())),
            [] => None,
            _ => Some((keys, "--key".into())),
        };
        Ok(Checker { days, trusted, used: BTreeSet::new() })
    }

    /// Says what the seal of `day` proves, or what is wrong. Cost: reads its command log.
    pub fn check(&mut self, day: &FoundDay) -> anyhow::Result<String> {
        let at = self.days.partition_point(|other| other.name < day.name);
        let before = at.checked_sub(1).map(|at| &self.days[at]);
        let link = link_of(day)?;
        let Some(seal) = Seal::read(&*files(), &day.dir)? else {
            if !day.state.is_over() {
                // A start writes the first seal after Genesis, and before it takes or fetches any command.
                let is_due = link.is_some() && day.state == State::Open && has_commands(day)?;
                ensure!(
                    !is_due || has_seal(day),
                    "it has commands, but its file {SEAL_FILE} is missing"
                );
                let note = link.map(|link| follows(&link, before)).transpose()?;
                return Ok(format!("no seal yet{}", note.unwrap_or_default()));
            }
            let next = self.days.get(at + 1).and_then(|next| link_of(next).ok()?);
            let is_named = next.is_some_and(|next| next.is_sealed() && next.day.text() == day.name);
            ensure!(
                link.is_none() && !is_named && !before.is_some_and(has_seal),
                "it is part of the audit chain, but its file {SEAL_FILE} is missing"
            );
            return Ok("note: not sealed, as it is older than the audit chain".into());
        };
        if let Some((keys, source)) = &self.trusted {
            let key = hex(&seal.key);
            ensure!(keys.contains(&seal.key), "its seal has the key {key}, which {source} lacks");
        }
        self.used.insert(seal.key);
        let said = &seal.statement;
        ensure!(
            said.day == day.name,
            "its seal is that of {}: days were renamed, or are in the wrong order",
            said.day
        );
        let covered = matches_log(day, said)?;
        ensure!(
            said.previous == link.unwrap_or(Link::NONE),
            "its seal and its first command name different days before it"
        );
        Ok(covered + &follows(&said.previous, before)?)
    }

    /// Which keys have signed, and why they were accepted.
    pub fn summary(&self) -> Vec<String> {
        let line = |key: &PublicKey| match &self.trusted {
            Some((_, source)) => format!("signed with key {} of {source}", hex(key)),
            None => format!(
                "note: signed with key {}. Anybody can make a key: name the venue's with --key",
                hex(key)
            ),
        };
        self.used.iter().map(line).collect()
    }
}

fn read_keys(path: &Path) -> anyhow::Result<Vec<PublicKey>> {
    let name = path.display();
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {name}"))?;
    let keys = parse_public_keys(&text)
        .map_err(|line| anyhow!("line {line} of {name} is no key of 64 hexadecimal digits"))?;
    ensure!(!keys.is_empty(), "{name} has no key");
    Ok(keys)
}

fn link_of(day: &FoundDay) -> anyhow::Result<Option<Link>> {
    let view = DayView::open(&day.dir)?;
    Ok(read_genesis(&mut view.log(LogIndex::Command).reader()?)?.0.genesis().link)
}

/// True if a command follows Genesis.
fn has_commands(day: &FoundDay) -> anyhow::Result<bool> {
    let mut commands = DayView::open(&day.dir)?.log(LogIndex::Command).reader()?;
    read_genesis(&mut commands)?;
    Ok(commands.next()?.is_some())
}

/// `day`, but over if nobody writes it and it has its last seal. Anybody can remove the file `ended`.
pub fn as_sealed(mut day: FoundDay) -> FoundDay {
    if day.state == State::Open
        && let Ok(Some(seal)) = Seal::read(&*files(), &day.dir)
    {
        day.state = match seal.statement.state {
            SealState::Open => State::Open,
            SealState::Ended => State::Ended,
            SealState::GivenUp => State::GivenUp,
        };
    }
    day
}

/// True if the day has the file of a seal, whatever that says.
pub fn has_seal(day: &FoundDay) -> bool {
    day.dir.join(SEAL_FILE).exists()
}

/// Err unless the day has exactly the commands that were sealed. A day that is not over may have more.
fn matches_log(day: &FoundDay, said: &Statement) -> anyhow::Result<String> {
    let view = DayView::open(&day.dir)?;
    let (is_over, sealed) = (day.state.is_over(), said.progress.commands);
    let mut commands = view.log(LogIndex::Command).reader()?;
    let mut hasher = Hasher::behind(Progress::none(said.progress.format));
    while (is_over || hasher.commands() < sealed)
        && let Some(record) = commands.next()?
    {
        hasher.add(&record);
    }
    let found = hasher.progress();
    let fits = match said.state {
        SealState::Open => !is_over,
        SealState::Ended => day.state != State::GivenUp,
        SealState::GivenUp => day.state != State::Ended,
    };
    ensure!(fits, "its state is `{}`, but its seal says `{}`", day.state.text(), said.state.text());
    let (has, wanted) = (grouped(found.commands), grouped(sealed));
    if said.state == SealState::Open && found.commands < sealed {
        return Ok(format!("note: copied while it ran, with {has} of {wanted} sealed commands"));
    }
    ensure!(found.commands == sealed, "it has {has} commands, but {wanted} were sealed");
    ensure!(found == said.progress, "its commands do not match its seal: a command was changed");
    if !is_over {
        return Ok(format!("the first {wanted} commands are sealed"));
    }
    ensure!(voids(&view)?.commands() == said.voids, "it has other void commands than were sealed");
    Ok(format!("sealed, digest {}", hex(&said.digest())))
}

/// Err unless a day with this link can follow the stored day `before`. Else a note, or nothing.
fn follows(link: &Link, before: Option<&FoundDay>) -> anyhow::Result<String> {
    let named = link.day.text();
    match before {
        Some(before) if has_seal(before) || link.is_sealed() => {
            let stored = &before.name;
            if *stored < named {
                bail!("day {named} is missing between {stored} and this day");
            }
            ensure!(*stored == named, "{stored} is stored before it, but is not the day before it");
            ensure!(link.is_sealed(), "day {named} had no seal when this day began");
            let seal = Seal::read(&*files(), &before.dir).ok().flatten();
            ensure!(
                seal.is_some_and(|seal| seal.statement.digest() == link.digest),
                "day {named} no longer has the seal that it had when this day began"
            );
            Ok(String::new())
        }
        None if link.is_sealed() => {
            Ok(format!("; note: {named} and older days were removed or never fetched"))
        }
        _ => Ok("; the audit chain begins here".into()),
    }
}
