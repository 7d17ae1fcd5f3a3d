//! The acts that outlast their day: for each value the last act that set it, if the configuration says something else.
//!
//! Consumes the standing deeds and the journal of a day; produces the lines `act` of its closing file. So the file grows
//! with the number of changed values, not with the number of days. Must not know the next configuration.

use super::codec::{read_short_hex, short_hex};
use crate::Exchange;
use crate::act::*;
use crate::event::Acted;
use crate::genesis::Genesis;
use crate::roster::{Place, Roster};
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};

/// One value that a deed sets. The flags are true for a member's own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Setting {
    /// That the name exists.
    Added(Target),
    /// 1 while it is halted.
    Halt(Target),
    /// 1 from the act that holds it. The register says whether it is held; the act says by whom and why.
    Hold(Symbol),
    /// 1 while it is blocked.
    Block(FirmName, bool),
    /// The limit's value.
    Limit(Target, Limit, bool),
    /// 1 while the symbol is restricted.
    Restriction(Target, Symbol, bool),
    /// The number of a [`Prevention`].
    Prevention(FirmName),
    /// 1 while it may trade.
    Verified(AccountName),
    /// The number of a derived key; of a configured key, its mark.
    Key(User),
    /// 1 while a split waits.
    Split(Symbol),
    /// Cash for each share.
    Dividend(Symbol),
    /// That the person has no rights.
    Revoked(Operator),
}

impl Setting {
    /// What `deed` sets, and to which value; `None` for a deed that leaves nothing for the next day.
    pub fn set_by(deed: &Deed) -> Option<(Setting, u64)> {
        Some(match *deed {
            Deed::AddFirm { firm, .. } => (Setting::Added(Target::Firm(firm)), 1),
            Deed::AddAccount { account, .. } => (Setting::Added(Target::Account(account)), 1),
            Deed::AddSession { user, .. } => (Setting::Added(Target::Session(user)), 1),
            Deed::AddSymbol { symbol, .. } => (Setting::Added(Target::Symbol(symbol)), 1),
            Deed::Halt { target, .. } => (Setting::Halt(target), 1),
            Deed::Resume { target } => (Setting::Halt(target), 0),
            Deed::Hold { symbol } => (Setting::Hold(symbol), 1),
            Deed::Uncross { symbol } => (Setting::Hold(symbol), 0),
            Deed::Block { firm, own, .. } => (Setting::Block(firm, own), 1),
            Deed::Unblock { firm, own } => (Setting::Block(firm, own), 0),
            Deed::SetLimit { target, limit, value, own } => {
                (Setting::Limit(target, limit, own), value)
            }
            Deed::Restrict { target, symbol, on, own } => {
                (Setting::Restriction(target, symbol, own), on.into())
            }
            Deed::SetPrevention { firm, prevention } => {
                (Setting::Prevention(firm), prevention as u64)
            }
            Deed::Verify { account, verified } => (Setting::Verified(account), verified.into()),
            Deed::NewKey { user, key } | Deed::RotateKey { user, key } => (Setting::Key(user), key),
            Deed::Revoke { operator } => (Setting::Revoked(operator), 1),
            Deed::Split { symbol, new, old } => (Setting::Split(symbol), (new != old).into()),
            Deed::Dividend { symbol, per_share } => (Setting::Dividend(symbol), per_share.0.into()),
            Deed::Close {}
            | Deed::Deposit { .. }
            | Deed::Withdraw { .. }
            | Deed::Cancel { .. }
            | Deed::Disconnect { .. }
            | Deed::Approve { .. }
            | Deed::Decline { .. }
            | Deed::Call { .. }
            | Deed::Breaker { .. }
            | Deed::Bust { .. }
            | Deed::BustRange { .. }
            | Deed::BustPart { .. }
            | Deed::PriceOfRecord { .. }
            | Deed::NextAuction { .. }
            // The closing file has these in other lines.
            | Deed::Price { .. }
            | Deed::ShortTest { .. }
            | Deed::Rename { .. }
            | Deed::Delist { .. }
            | Deed::Show { .. } => return None,
        })
    }
}

/// What the configuration said when a Genesis was made of it.
pub struct Configured<'a> {
    genesis: &'a Genesis,
    standing: BTreeMap<Setting, u64>,
}

impl<'a> Configured<'a> {
    /// O(standing deeds).
    pub fn of(genesis: &'a Genesis) -> Configured<'a> {
        let standing = genesis.admin.standing.iter().filter(|record| record.is_configured());
        let standing = standing.filter_map(|record| Setting::set_by(&record.deed)).collect();
        Configured { genesis, standing }
    }

    /// The configured value, or the default where the configuration has none. `roster` is one of this Genesis.
    pub fn value(&self, roster: &Roster, setting: Setting) -> u64 {
        let listed = || match setting {
            Setting::Limit(target, limit, false) => self.limit(roster, target, limit),
            Setting::Key(user) => Some(
                self.genesis.admin.sessions.get(usize::from(roster.session(user)?.0))?.key.into(),
            ),
            Setting::Prevention(_) => Some(Prevention::None as u64),
            Setting::Verified(_) => Some(1),
            _ => None,
        };
        self.standing.get(&setting).copied().or_else(listed).unwrap_or(0)
    }

    fn limit(&self, roster: &Roster, target: Target, limit: Limit) -> Option<u64> {
        let Genesis { accounts, references, admin, .. } = self.genesis;
        let small = match (roster.place(target).ok()?, limit) {
            (Place::Account(slot), _) if Limit::OF_MEMBERS.contains(&limit) => {
                return Some(Bounds::from(accounts.get(usize::from(slot.0))?.limits).of(limit));
            }
            (Place::Session(slot), Limit::Rate) => admin.sessions.get(usize::from(slot.0))?.rate,
            (Place::Session(slot), Limit::Burst) => admin.sessions.get(usize::from(slot.0))?.burst,
            (Place::Symbol(locate), Limit::PriceMin) => roster.listing(locate).book.0.0,
            (Place::Symbol(locate), Limit::PriceMax) => roster.listing(locate).book.1.0,
            (Place::Symbol(locate), Limit::Band) => {
                admin.bands.iter().find(|band| band.locate == locate)?.percent
            }
            (Place::Symbol(locate), Limit::Reference) => {
                references.iter().find(|reference| reference.locate == locate)?.configured.0
            }
            _ => return None,
        };
        Some(small.into())
    }
}

/// An act that is in force when its day closes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lasting {
    /// Who, when, what and why. It has no id and names no request.
    pub record: Record,
    /// What the configuration said about its [`Setting`]. Another value means that somebody has edited it.
    pub configured: u64,
}

/// The acts in force, oldest first. O(acts x log acts).
pub(super) fn lasting(exchange: &Exchange) -> Vec<Lasting> {
    let (genesis, roster) = (exchange.genesis(), exchange.roster());
    let configured = Configured::of(genesis);
    let earlier = genesis.admin.standing.iter().copied().filter(|record| !record.is_configured());
    let today = exchange.acts().records().iter().filter(|record| record.is_done());
    let today = today.map(|record| match record.deed {
        // The price of record is the next reference, whatever an operator has set before.
        Deed::Price { symbol, .. } => {
            let (target, limit) = (Target::Symbol(symbol), Limit::Reference);
            Record::configured(Deed::SetLimit { target, limit, value: 0, own: false })
        }
        // The overlap ends with the day.
        Deed::RotateKey { user, key } => Record { deed: Deed::NewKey { user, key }, ..*record },
        _ => *record,
    });
    let carried = earlier.clone().count();
    let all: Vec<Record> = earlier.chain(today.flat_map(|record| single_values(&record))).collect();
    let mut seen = BTreeSet::new();
    let newest = all.iter().enumerate().rev().filter_map(|(at, &record)| {
        let (setting, value) = Setting::set_by(&record.deed)?;
        // A start during the day may have brought another key than Genesis knows.
        let replaced = record.replaced().filter(|keys| keys.configured != 0 && at >= carried);
        let configured =
            replaced.map_or(configured.value(roster, setting), |keys| keys.configured.into());
        let lasts = seen.insert(setting) && matters(exchange, setting, value, configured)?;
        lasts.then_some(Lasting { record, configured })
    });
    let mut lasting: Vec<Lasting> = newest.collect();
    lasting.reverse();
    if genesis.rules().is_ok_and(|rules| rules.revokes_keys()) {
        let marks = all[carried..].iter().filter_map(|record| {
            let (keys, (setting, _)) = (record.replaced()?, Setting::set_by(&record.deed)?);
            Some([keys.in_force, keys.configured, configured.value(roster, setting) as u32])
        });
        let new = marks.flatten().filter(|mark| *mark != 0).map(Deed::revocation);
        let old = genesis.admin.standing.iter().map(|r| r.deed).filter(Deed::is_revocation);
        let mut seen = BTreeSet::new();
        let revoked = old.chain(new).filter(|deed| seen.insert(Setting::set_by(deed)));
        lasting.extend(
            revoked.map(|deed| Lasting { record: Record::configured(deed), configured: 0 }),
        );
    }
    for listing in &roster.symbols {
        let test = match listing.short_test {
            // The day may go on in its next incarnation.
            test if !exchange.day_over() => test,
            ShortTest::Started => ShortTest::Continues,
            _ => ShortTest::Off,
        };
        let record = Record::configured(Deed::standing_short_test(listing.spec.symbol, test));
        lasting.extend((test != ShortTest::Off).then_some(Lasting { record, configured: 0 }));
    }
    lasting
}

/// Whether the next day needs the act that has set `value`.
fn matters(exchange: &Exchange, setting: Setting, value: u64, configured: u64) -> Option<bool> {
    use Limit::*;
    let roster = exchange.roster();
    Some(match setting {
        // Who verified the account stays on record.
        Setting::Verified(_) | Setting::Key(_) => true,
        Setting::Hold(_) => value == 1 && exchange.rules().carries_hold_acts(),
        // An operator's `Unblock` also ends the firm's own block.
        Setting::Block(firm, own) => {
            roster.firms[usize::from(roster.firm(firm)?)].blocks[usize::from(own)]
        }
        Setting::Limit(_, Rate | Burst | PriceMin | PriceMax, _) if value == 0 => false,
        // The last price is the next reference, unless the operator has moved the band away from it.
        Setting::Limit(Target::Symbol(symbol), Reference, _) => {
            let locate = roster.locate(symbol)?;
            let listing = roster.listing(locate);
            let band = listing.spec.price_min..=listing.spec.price_max;
            let traded = |last| listing.band == 0 || band.contains(&last);
            value > 0 && !exchange.last_price(locate).is_some_and(traded)
        }
        _ => value != configured,
    })
}

/// One record for each value that `record` sets, so that each can end by itself when the configuration gets the name.
fn single_values(record: &Record) -> Vec<Record> {
    let mut first = record.deed;
    let mut deeds: Vec<Deed> = Vec::new();
    match &mut first {
        Deed::AddFirm { firm, bounds, prevention } => {
            deeds.extend(std::mem::take(bounds).set_limits(Target::Firm(*firm)));
            let prevention = std::mem::replace(prevention, Prevention::None);
            deeds.push(Deed::SetPrevention { firm: *firm, prevention });
        }
        Deed::AddAccount { account, number, bounds, verified, .. } => {
            *number = AccountNumber::NONE; // the register has it
            deeds.extend(std::mem::take(bounds).set_limits(Target::Account(*account)));
            let verified = std::mem::replace(verified, true);
            deeds.push(Deed::Verify { account: *account, verified });
        }
        Deed::AddSymbol { symbol, band, reference, .. } => {
            let target = Target::Symbol(*symbol);
            for (limit, value) in [(Limit::Reference, &mut reference.0), (Limit::Band, band)] {
                let value = std::mem::take(value).into();
                deeds.push(Deed::SetLimit { target, limit, value, own: false });
            }
        }
        Deed::Block { cancel, .. } => *cancel = false,
        _ => {}
    }
    // As the line of the file gives it back.
    let Acted { number, time, by, asked_by, member, .. } = record.acted;
    let [by, asked_by] = [by, asked_by].map(|name| Alpha::new(&name.text()).unwrap_or_default());
    let acted = Acted { number, time, by, asked_by, member, ..Acted::NONE };
    let why = Why::new(&record.why.to_string()).unwrap_or_default();
    [first].into_iter().chain(deeds).map(|deed| Record { acted, deed, why }).collect()
}

impl Lasting {
    /// The fields of its line. The first one is for people; programs read the deed's bytes.
    pub(super) fn line(&self) -> String {
        let Record { acted, deed, why } = self.record;
        let Acted { number, time, by, asked_by, member, .. } = acted;
        let (time, number, configured, hex) =
            (time.0, number.0, self.configured, short_hex(&deed.pack().0));
        format!("{deed}\t{why}\t{by}\t{asked_by}\t{member}\t{time}\t{number}\t{configured}\t{hex}")
    }

    pub(super) fn read<'a>(mut fields: impl Iterator<Item = &'a str>) -> Option<Lasting> {
        let why = Why::new(fields.nth(1)?)?;
        let (by, asked_by) = (Alpha::new(fields.next()?)?, Alpha::new(fields.next()?)?);
        let member = Alpha::new(fields.next()?)?;
        let mut next = || fields.next()?.parse::<u64>().ok();
        let (time, number, configured) = (Nanos(next()?), Seq(next()?), next()?);
        let bytes = read_short_hex(fields.next()?)?;
        let acted = Acted { number, time, by, asked_by, member, ..Acted::NONE };
        let record = Record { acted, deed: Packed(bytes).open()?, why };
        record.can_last().then_some(Lasting { record, configured })
    }
}
