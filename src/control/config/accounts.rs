//! Who trades: firms, their accounts with cash and shares, and the sessions that they log in with.
//!
//! Consumes the tables `[[firm]]`, `[[account]]` and `[[session]]`; produces what Genesis and the gateway need of them.
//! Sums are checked here, so that those of the exchange cannot overflow. Must not know other tables, except the symbols
//! that accounts have shares of.

use super::SessionConfig;
use super::controls::{deeds_of, read_bounds, read_restricted};
use super::names::Names;
use super::prevention::{PreventionConfig, PreventionKeys, read_keys};
use super::symbols::symbol_name;
use super::table::{Fault, Section, at_most, decimal, may_be_thousands, money_text, name};
use super::value::{Table, Value};
use rialto_base::types::*;
use rialto_base::wire::session::{self, Key};
use rialto_exchange::act::{Bounds, Deed, Prevention, Target};
use rialto_exchange::genesis::{
    ACCOUNTS_MAX, AccountSpec, Limits, Opening, POSITIONS_MAX, SESSIONS_MAX, SessionSpec,
    SymbolSpec, TOTAL_MAX,
};
use std::collections::{BTreeMap, BTreeSet};

type Faults = Vec<Fault>;

/// Default messages per second of a session and its burst (session.md 18).
pub(super) const RATE_DEFAULT: u64 = 5_000;
pub(super) const BURST_DEFAULT: u64 = 500;

fn locates(symbols: &[SymbolSpec]) -> BTreeMap<Symbol, Locate> {
    symbols.iter().map(|spec| spec.symbol).zip((1..).map(Locate)).collect()
}

/// What the tables `[[firm]]` say that is no deed.
#[derive(Default)]
pub(super) struct FirmTables {
    pub(super) names: Vec<Alpha<4>>,
    /// The firms whose prevention is binding.
    pub(super) binding: Vec<Alpha<4>>,
    pub(super) prevention: PreventionConfig,
    /// The weights other than 1.
    pub(super) weights: Vec<(Alpha<4>, u32)>,
}

/// Everything else that the tables say is added to `standing`.
pub(super) fn read_firms(
    tables: Vec<Table>,
    (symbols, of_venue): (&[SymbolSpec], PreventionKeys),
    standing: &mut Vec<Deed>,
    faults: &mut Faults,
) -> FirmTables {
    let locates = locates(symbols);
    let mut firms = FirmTables::default();
    firms.prevention.venue = of_venue;
    if !at_most(&tables, "firm", u16::MAX as usize, faults) {
        return firms;
    }
    let mut taken = BTreeSet::new();
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("firm[{i}]"), table);
        let firm = s.alpha("name", None, "the firm");
        let bounds = read_bounds(&mut s).unwrap_or_default();
        let restricted = read_restricted(&mut s, &locates);
        let keys = read_keys(&mut s, of_venue);
        let prevention = keys.map(|keys| keys.mode);
        let is_binding = s.flag("self_match_binding", false);
        if is_binding && prevention == Some(Prevention::None) {
            s.fault(
                "self_match_binding",
                Some("true".into()),
                "needs a self_match other than \"none\"",
            );
        }
        let weight = s.number("weight", Some(1), 1..=1_000, "parts of an overloaded venue");
        let prevention = prevention.filter(|asked| *asked != Prevention::None);
        if let Some(firm) = firm {
            firms.binding.extend(is_binding.then_some(firm));
            let has_other_scope = keys.is_some_and(|keys| keys.by_account != of_venue.by_account);
            firms.prevention.other_scope.extend(has_other_scope.then_some(firm));
            firms
                .weights
                .extend(weight.filter(|weight| *weight != 1).map(|weight| (firm, weight as u32)));
            standing.extend(deeds_of(Target::Firm(firm), bounds, restricted));
            standing.extend(prevention.map(|prevention| Deed::SetPrevention { firm, prevention }));
            if !taken.insert(firm) {
                s.fault("name", Some(firm.text()), "is already the name of an earlier firm");
            }
            firms.names.push(firm);
        }
        s.finish(faults);
    }
    firms
}

/// What [`AccountSpec`] has no field for is added to `standing` and `names`.
pub(super) fn read_accounts(
    tables: Vec<Table>,
    symbols: &[SymbolSpec],
    firms: &Firms,
    standing: &mut Vec<Deed>,
    names: &mut Names,
    doubts: &mut Vec<String>,
    faults: &mut Faults,
) -> (Vec<AccountSpec>, Vec<Opening>) {
    let (mut accounts, mut openings): (Vec<AccountSpec>, Vec<Opening>) = Default::default();
    if tables.is_empty() {
        let allowed = "is missing: at least one table [[account]]".into();
        faults.push(Fault { key: "account".into(), value: None, allowed });
    }
    if !at_most(&tables, "account", ACCOUNTS_MAX, faults) {
        return (accounts, openings);
    }
    if tables.len() * symbols.len() > POSITIONS_MAX {
        let value = Some(format!("{} tables, with {} of [[symbol]]", tables.len(), symbols.len()));
        let allowed = format!("accounts x symbols must be at most {POSITIONS_MAX}");
        faults.push(Fault { key: "account".into(), value, allowed });
        return (accounts, openings);
    }
    let locates = locates(symbols);
    let mut taken = BTreeSet::new();
    let mut totals = Totals { cash: 0, shares: vec![0; symbols.len()] };
    // OUCH takes a firm's name for "no account".
    let given = tables.iter().filter_map(|table| name(table.get("name")?.as_str()?));
    let mut used: BTreeSet<AccountName> = given.chain(firms.indexes.keys().copied()).collect();
    let mut numbers = BTreeMap::new();
    doubts.extend(dotted_shares(&tables));
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("account[{i}]"), table);
        let is_made = s.has("number") && !s.has("name");
        let allowed = format_args!("must be {}", AccountNumbers::FORM);
        let number = s.optional("number", allowed, AccountNumbers::parse);
        let account = match is_made {
            true => number
                .and_then(|number| AccountNumbers::free_name(number, |name| used.contains(&name))),
            false => s.alpha("name", None, "the account"),
        };
        used.extend(account);
        names.made.extend(account.filter(|_| is_made));
        if let Some((number, account)) = number.zip(account)
            && numbers.insert(number, account).is_some()
        {
            s.fault("number", Some(number.text()), "is already the number of an earlier account");
        }
        let firm = firms.read(&mut s);
        let cash = s.money("cash", Some(0), 0..=1 << 62);
        let every = s.number("shares", Some(0), 0..=1 << 40, "shares of every symbol");
        let bounds = read_bounds(&mut s);
        let restricted = read_restricted(&mut s, &locates);
        let verified = s.flag("verified", true);
        let (positions, shares) = read_positions(&mut s, &locates, every);
        if let (Some(account), Some(Bounds([.., open, collar]))) = (account, bounds) {
            let others = Bounds([0, 0, 0, open, collar]);
            standing.extend(deeds_of(Target::Account(account), others, restricted));
            standing.extend((!verified).then_some(Deed::Verify { account, verified }));
        }
        let read = || {
            let Bounds([quantity, notional, day, ..]) = bounds?;
            Some(AccountSpec {
                name: account?,
                firm: firm?,
                cash: Notional(cash?),
                limits: Limits {
                    order_quantity_max: quantity as u32,
                    order_notional_max: Notional(notional),
                    day_shares_max: day,
                },
                positions,
            })
        };
        if let Some(spec) = read() {
            if !taken.insert(spec.name) {
                s.fault(
                    "name",
                    Some(spec.name.text()),
                    "is already the name of an earlier account",
                );
            }
            totals.add(&spec, symbols, &mut s);
            openings.push(Opening { cash: spec.cash, shares });
            accounts.push(spec);
        }
        s.finish(faults);
    }
    names.register.numbers = numbers.into_iter().map(|(number, name)| (name, number)).collect();
    (accounts, openings)
}

/// A sentence if accounts open with shares such as `5.000`.
fn dotted_shares(tables: &[Table]) -> Option<String> {
    let mut all = tables.iter().enumerate().flat_map(|(i, table)| {
        let held =
            if let Some(Value::Table(held)) = table.get("positions") { Some(held) } else { None };
        let values =
            table.get("shares").into_iter().chain(held.into_iter().flat_map(Table::values));
        values.filter_map(move |value| match value {
            Value::String(text) | Value::Other(text) if may_be_thousands(text) => Some((i, text)),
            _ => None,
        })
    });
    let (i, text) = all.next()?;
    Some(format!(
        "account[{i}] opens with {text} shares, which is read as {}. Write thousands without a separator (such values: {})",
        text.trim_end_matches(".000"),
        1 + all.count()
    ))
}

/// Shares by locate: `every` of each symbol, but what `positions` says of some. And a checksum of both, which a new
/// symbol does not change.
fn read_positions(
    s: &mut Section,
    locates: &BTreeMap<Symbol, Locate>,
    every: Option<u64>,
) -> (Vec<(Locate, u64)>, u32) {
    let mut written = Vec::new();
    let mut positions: BTreeMap<Locate, u64> = match every {
        Some(n) if n > 0 => locates.values().map(|&locate| (locate, n)).collect(),
        _ => BTreeMap::new(),
    };
    for (text, value) in s.pairs("positions") {
        let locate = symbol_name(&text).and_then(|symbol| locates.get(&symbol));
        match (locate, decimal(&value, 0)) {
            (Some(&locate), Some(shares)) => {
                positions.insert(locate, shares);
                written.push((text, shares));
            }
            _ => s.fault(
                "positions",
                Some(format!("{text} = {value}")),
                "must be { SYMBOL = shares } with symbols of this file",
            ),
        }
    }
    (positions.into_iter().collect(), Opening::checksum(every.unwrap_or(0), written))
}

/// What the accounts so far have together: the exchange's sums must not overflow.
struct Totals {
    cash: u64,
    shares: Vec<u64>,
}

impl Totals {
    /// Adds an account, or tells that it has more than there may be.
    fn add(&mut self, spec: &AccountSpec, symbols: &[SymbolSpec], s: &mut Section) {
        let sum = |total: u64, more: u64| total.checked_add(more).filter(|&sum| sum <= TOTAL_MAX);
        match sum(self.cash, spec.cash.0) {
            Some(cash) => self.cash = cash,
            None => {
                let allowed = format!(
                    "and that of all earlier accounts together must be at most {}",
                    money_text(TOTAL_MAX)
                );
                s.fault("cash", Some(money_text(spec.cash.0)), allowed);
            }
        }
        for &(locate, shares) in &spec.positions {
            let at = locate.0 as usize - 1;
            match sum(self.shares[at], shares) {
                Some(shares) => self.shares[at] = shares,
                None => s.fault(
                    "positions",
                    Some(format!("{} = {shares}", symbols[at].symbol.text())),
                    "shares of a symbol in all accounts together must be at most 2^62",
                ),
            }
        }
    }
}

/// Names that a fault lists at most: thousands of faults may list them.
const LISTED_MAX: usize = 50;

/// Names, or that there are none.
fn listed(mut names: impl Iterator<Item = String>) -> String {
    let mut first: Vec<String> = names.by_ref().take(LISTED_MAX).collect();
    match names.count() {
        0 if first.is_empty() => return "there is none".into(),
        0 => {}
        more => first.push(format!("and {more} more")),
    }
    first.join(", ")
}

/// The firms of the file, to be found by name.
pub(super) struct Firms {
    indexes: BTreeMap<Alpha<4>, u16>,
    allowed: String,
}

impl Firms {
    pub(super) fn new(firms: &[Alpha<4>]) -> Firms {
        let known = listed(firms.iter().map(|f| f.text()));
        Firms {
            indexes: firms.iter().copied().zip(0..).collect(),
            allowed: format!("must be one of the firms: {known}"),
        }
    }

    fn read(&self, s: &mut Section) -> Option<u16> {
        s.text_with("firm", None, &self.allowed, |t| self.indexes.get(&name(t)?).copied())
    }
}

/// `services_key`: `None` = the file has none; `Some(None)` = its fault is told. A session's firm that is not in `firms` is a
/// fault, but is added there: an open day may have that firm, and then admits the session.
pub(super) fn read_sessions(
    tables: Vec<Table>,
    firms: &mut Vec<Alpha<4>>,
    accounts: &[AccountSpec],
    numbers: &AccountNumbers,
    services_key: Option<Option<Key>>,
    macs: &mut super::RequiredMacs,
    faults: &mut Faults,
) -> Vec<SessionConfig> {
    let mut sessions: Vec<SessionConfig> = Vec::new();
    if tables.len() > SESSIONS_MAX {
        let value = Some(tables.len().to_string());
        let allowed = "must be at most 3,844 sessions (two base62 characters)".to_string();
        faults.push(Fault { key: "session".into(), value, allowed });
        return sessions;
    }
    let mut slots: BTreeMap<(u16, AccountName), AccountSlot> = BTreeMap::new();
    let mut names_of: BTreeMap<u16, Vec<AccountName>> = BTreeMap::new();
    for (account, slot) in accounts.iter().zip((0..).map(AccountSlot)) {
        slots.entry((account.firm, account.name)).or_insert(slot);
        names_of.entry(account.firm).or_default().push(account.name);
    }
    let (by_name, mut taken) = (Firms::new(firms), BTreeSet::new());
    for (i, table) in tables.into_iter().enumerate() {
        let named = table.get("firm").and_then(Value::as_str).and_then(name);
        let mut s = Section::new(format!("session[{i}]"), table);
        let user: Option<User> = s.alpha("user", None, "the user name");
        let firm = by_name.read(&mut s).or_else(|| {
            let named = named?;
            if !firms.contains(&named) {
                firms.push(named);
            }
            u16::try_from(firms.iter().position(|firm| *firm == named)?).ok()
        });
        let own = firm.and_then(|firm| names_of.get(&firm)).map_or(&[][..], |names| names);
        let known = match own {
            [] => "it has none, or only accounts with errors".to_string(),
            own => listed(own.iter().map(|a| numbers.shown(*a).text())),
        };
        let allowed = format!("must be an account of the firm: {known}");
        let account = s.text_with("account", None, &allowed, |t| {
            slots.get(&(firm?, numbers.find(t)?)).copied()
        });
        let services = s.flag("services", false);
        let mut key = s.secret("key", !services);
        if services {
            if key.is_some() {
                s.fault("key", None, "cannot be combined with services = true: remove one of them");
            }
            if services_key.is_none() {
                let allowed = "needs gateway.services_key: 64 hex digits (32 bytes)";
                s.fault("services", Some("true".into()), allowed);
            }
            key = services_key
                .flatten()
                .zip(user)
                .map(|(key, user)| session::services_key(&key, &user));
        } else if key.is_some() && key == services_key.flatten() {
            s.fault("key", None, "must differ from gateway.services_key");
        }
        let allow = s.networks("allow");
        let rate = s.number("rate", Some(RATE_DEFAULT), 1..=10_000_000, "messages per second");
        let burst = s.number("burst", Some(BURST_DEFAULT), 1..=10_000_000, "messages");
        let needs_mac = s.flag("require_mac", macs.by_default);
        if let Some(user) = user.filter(|_| needs_mac != macs.by_default) {
            macs.exceptions.insert(user, needs_mac);
        }
        // An open day has the account in its Genesis, and needs only the key.
        let default_account = account.unwrap_or(AccountSlot(u16::MAX));
        let read = || {
            Some(SessionConfig {
                spec: SessionSpec { user: user?, firm: firm?, default_account },
                key: key?,
                services,
                allow,
                rate: rate? as u32,
                burst: burst? as u32,
            })
        };
        if let Some(session) = read() {
            if !taken.insert(session.spec.user) {
                s.fault(
                    "user",
                    Some(session.spec.user.text()),
                    "is already the user of an earlier session",
                );
            }
            sessions.push(session);
        }
        s.finish(faults);
    }
    sessions
}
