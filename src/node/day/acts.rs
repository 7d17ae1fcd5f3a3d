//! Acts of earlier days in the next Genesis.
//!
//! Consumes the closing file and the Genesis that the configuration makes. An act counts before the configuration, and
//! ends when somebody edits the configured value that it replaced. Produces the lists and standing deeds of the Genesis,
//! and a sentence for each difference. Must not know where a day lies.

mod defaults;

use rialto_base::planted::{self, Bug};
use rialto_base::types::text::{date_text, minutes_text};
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Limit, Prevention, Record, Refusal, Target};
use rialto_exchange::closing::{Closing, Configured, Lasting, Setting};
use rialto_exchange::genesis::*;
use rialto_exchange::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};

/// A sentence about each act that differs from the configuration.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ActNotes {
    /// Acts that apply on the next day.
    pub kept: Vec<String>,
    /// Acts that do not, with the cause.
    pub ended: Vec<String>,
    /// Orders of the day before that end without a report, with the cause.
    pub orders: Vec<String>,
    /// Splits, dividends and delistings that fail or after which a symbol cannot trade at its price, and sessions whose keys do not work.
    pub warnings: Vec<String>,
}

impl ActNotes {
    fn end(&mut self, record: &Record, cause: &str) {
        self.ended.push(format!("{}: {cause}", sentence(record)));
    }
}

/// The deed, who did it, when and why.
fn sentence(Record { acted, deed, why, .. }: &Record) -> String {
    let minutes = acted.time.0 / 60_000_000_000;
    let (date, time) = (date_text(minutes / 1_440), minutes_text(minutes % 1_440));
    let why = if why.is_empty() { String::new() } else { format!(", {:?}", why.to_string()) };
    format!("{deed} ({}, {date} {time} UTC{why})", acted.by)
}

/// Lists what acts have added behind what the configuration has, without cash and shares. Returns these names.
pub(super) fn list_added(
    closing: &Closing,
    genesis: &mut Genesis,
    notes: &mut ActNotes,
) -> BTreeSet<Target> {
    let mut firms: BTreeMap<_, u16> = genesis.firms.iter().copied().zip(0..=u16::MAX).collect();
    let accounts = genesis.accounts.iter().map(|account| account.name);
    let mut accounts: BTreeMap<_, u16> = accounts.zip(0..=u16::MAX).collect();
    let mut configured: BTreeSet<Target> = firms.keys().copied().map(Target::Firm).collect();
    configured.extend(accounts.keys().copied().map(Target::Account));
    configured.extend(genesis.symbols.iter().map(|spec| Target::Symbol(spec.symbol)));
    configured.extend(genesis.sessions.iter().map(|spec| Target::Session(spec.user)));
    let mut added = BTreeSet::new();
    for record in closing.acts.iter().map(|act| defaults::record(closing, act)) {
        let Some((Setting::Added(target), _)) = Setting::set_by(&record.deed) else { continue };
        match record.deed {
            _ if configured.contains(&target) => {
                notes.end(&record, "the configuration has this name now");
                continue;
            }
            Deed::AddFirm { firm, .. } => {
                firms.insert(firm, genesis.firms.len() as u16);
                genesis.firms.push(firm);
            }
            Deed::AddSymbol { symbol, tick, lot, price_min, price_max, protection, .. } => {
                let spec = SymbolSpec { symbol, tick, lot, price_min, price_max, protection };
                genesis.symbols.push(spec);
            }
            Deed::AddAccount { account: name, firm, .. } => {
                let Some(&firm) = firms.get(&firm) else {
                    notes.end(&record, "its firm is not in the configuration");
                    continue;
                };
                if genesis.openings.len() == genesis.accounts.len() {
                    genesis.openings.push(Opening::nothing());
                }
                accounts.insert(name, genesis.accounts.len() as u16);
                let (cash, limits, positions) = (Notional(0), Limits::default(), Vec::new());
                genesis.accounts.push(AccountSpec { name, firm, cash, limits, positions });
            }
            Deed::AddSession { user, firm, account, .. } => {
                let place = firms.get(&firm).zip(accounts.get(&account));
                let own = |&(&firm, &slot): &(&u16, &u16)| {
                    genesis.accounts[usize::from(slot)].firm == firm
                };
                let Some((&firm, &slot)) = place.filter(own) else {
                    notes.end(&record, "its firm does not have this account any more");
                    continue;
                };
                let default_account = AccountSlot(slot);
                genesis.sessions.push(SessionSpec { user, firm, default_account });
            }
            _ => continue,
        }
        added.insert(target);
    }
    genesis.admin.room = genesis.admin.room.beside(genesis.counts());
    added
}

/// Gives the symbols that have no reference price in the configuration the one that they bring from the day before.
pub(super) fn add_references(closing: &Closing, genesis: &mut Genesis) {
    let configured: BTreeSet<Locate> = genesis.references.iter().map(|r| r.locate).collect();
    for (locate, spec) in (1u16..).map(Locate).zip(&genesis.symbols) {
        if !configured.contains(&locate)
            && let Some(price) = closing.next_price(spec.symbol)
            && !planted::is(Bug::TestWithoutReference)
        {
            genesis.references.push(Reference { locate, price, configured: Price(0) });
        }
    }
    genesis.references.sort_by_key(|reference| reference.locate);
}

/// Makes standing deeds of the acts that still count. `added`: from [`list_added`].
pub(super) fn keep(
    config: &Config,
    closing: &Closing,
    added: &BTreeSet<Target>,
    genesis: &mut Genesis,
    notes: &mut ActNotes,
) {
    genesis.admin.transfers.clone_from(&closing.transfers);
    notes.warnings.extend(closing.actions.iter().filter(|action| !action.done).map(|action| {
        let (symbol, cause) = (action.symbol, Refusal::TooMuch.text());
        format!("{symbol} is not split or delisted, and its holders are not paid: {cause}")
    }));
    if closing.acts.is_empty() {
        return;
    }
    // Also without an admin port: removing the port must not undo a block or bring back a key.
    config.prepare_for_acts(&mut genesis.admin);
    let (mut roster, values) = (Roster::of(genesis), Configured::of(genesis));
    let is_of_nobody = |deed: Deed| deed.is_revocation() || deed.as_short_test().is_some();
    let (of_nobody, acts): (Vec<Lasting>, Vec<_>) =
        closing.acts.iter().partition(|act| is_of_nobody(act.record.deed));
    let mut kept: Vec<Record> = of_nobody.iter().map(|act| act.record).collect();
    if closing.core_version < 4 {
        // Such a day has revoked nothing, but its acts name the configured keys that they replaced.
        let keys = acts.iter().filter(|act| act.record.replaced().is_some() && act.configured != 0);
        kept.extend(keys.map(|act| Record::configured(Deed::revocation(act.configured as u32))));
    }
    let revoked = crate::day::keys::revoked_sessions(config, &kept);
    for act in acts {
        let (record, configured) = (defaults::record(closing, &act), act.configured);
        let Some((setting, value)) = Setting::set_by(&record.deed) else { continue };
        let now = values.value(&roster, setting);
        let action = |symbol| closing.actions.iter().find(|action| action.symbol == symbol);
        let stands = match (setting, roster.judge(&record.deed)) {
            (Setting::Added(target), _) if !added.contains(&target) => continue,
            (Setting::Added(_), _) => true,
            (Setting::Hold(_), _) if genesis.trading.auctions.is_none() => continue,
            // A member's own limit applies again when the venue raises its limit.
            (_, Err(refusal))
                if refusal != Refusal::AboveVenue && refusal != Refusal::OutsideBook =>
            {
                notes.end(&record, refusal.text());
                continue;
            }
            _ if turns_off_binding(config, &record) => {
                notes.end(&record, "the firm now has self_match_binding");
                continue;
            }
            // Who verified the account stays on record when the configuration follows.
            (Setting::Verified(_), _) if now == value => true,
            (Setting::Key(user), _) if revoked.contains(&user) => true,
            _ if now != configured && !defaults::has_only_new_default(closing, &act, &roster) => {
                let now =
                    value_text(setting, now).map_or(String::new(), |now| format!(" to {now}"));
                notes.end(&record, &format!("the configuration was changed{now}"));
                continue;
            }
            // `Genesis::references` has the price.
            (Setting::Limit(_, Limit::Reference, _), _) => false,
            (_, Err(Refusal::OutsideBook)) => {
                notes.end(&record, Refusal::OutsideBook.text());
                continue;
            }
            (Setting::Split(symbol) | Setting::Dividend(symbol), _) => match action(symbol) {
                Some(action) if !action.done => {
                    notes.end(&record, Refusal::TooMuch.text());
                    continue;
                }
                action => action.is_none(),
            },
            _ => true,
        };
        if stands {
            roster.apply(&record.deed);
            kept.push(record);
        }
        let instead = value_text(setting, now).map(|now| format!(": the configuration says {now}"));
        if value != now {
            let instead = instead.filter(|_| !owner(setting).is_some_and(|it| added.contains(&it)));
            notes.kept.push(sentence(&record) + &instead.unwrap_or_default());
        }
    }
    genesis.admin.standing.extend(kept);
    notes.warnings.extend(closing.actions.iter().filter_map(|action| {
        let listing = roster.listing(roster.locate(action.symbol)?);
        action.warning(listing.reference, listing.outermost)
    }));
}

/// True for a member's act that turns off a prevention which the configuration makes binding.
fn turns_off_binding(config: &Config, record: &Record) -> bool {
    let Deed::SetPrevention { firm, prevention: Prevention::None } = record.deed else {
        return false;
    };
    record.acted.member != Alpha::BLANK && config.binding_prevention.contains(&firm)
}

/// The name whose table in the configuration has the value.
fn owner(setting: Setting) -> Option<Target> {
    match setting {
        Setting::Limit(target, ..) | Setting::Restriction(target, ..) => Some(target),
        Setting::Prevention(firm) => Some(Target::Firm(firm)),
        Setting::Verified(account) => Some(Target::Account(account)),
        _ => None,
    }
}

/// A configured value as people write it; `None` where the configuration has no key for it, or a secret one.
fn value_text(setting: Setting, value: u64) -> Option<String> {
    match setting {
        Setting::Limit(Target::Session(_), ..) if value == 0 => None,
        Setting::Limit(_, limit, false) => Some(limit.value_text(value)),
        Setting::Restriction(.., false) => {
            Some(["allowed", "restricted"][value.min(1) as usize].into())
        }
        Setting::Prevention(_) => Some(Prevention::from_byte(value as u8)?.text().into()),
        Setting::Verified(_) => Some(format!("verified = {}", value == 1)),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
