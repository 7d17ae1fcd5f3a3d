//! API keys, and the order-entry sessions that carry their orders to the exchange.
//!
//! Consumes the tables `[[serve.key]]` and `[[serve.firm]]`, and the exchange's accounts and sessions that they name;
//! produces [`KeyConfig`]s and [`FirmConfig`]s. Must not know requests.

use super::entitlement::{self, Entitlement};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rialto_base::types::{AccountName, AccountNumber, AccountNumbers, Alpha, User};
use rialto_control::config::Config as ExchangeConfig;
use rialto_control::config::serve::Section;
use rialto_exchange::act::FirmName;
use std::collections::{BTreeMap, BTreeSet};

/// What a key may do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    /// Market data.
    Market,
    /// And its account's orders, executions, positions and balances.
    Read,
    /// And orders.
    Trade,
}

impl Role {
    /// Its word in the configuration and in answers.
    pub fn text(self) -> &'static str {
        match self {
            Role::Market => "market",
            Role::Read => "read",
            Role::Trade => "trade",
        }
    }

    fn of(text: &str) -> Option<Role> {
        [Role::Market, Role::Read, Role::Trade].into_iter().find(|role| role.text() == text)
    }
}

/// For whom a firm trades with an order. The exchange only records it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[repr(u8)]
pub enum Capacity {
    /// For a customer.
    Agency = b'A',
    /// For itself.
    #[default]
    Principal = b'P',
    /// For itself, to fill a customer's order at the same price.
    Riskless = b'R',
}

impl Capacity {
    const ALL: [Capacity; 3] = [Capacity::Agency, Capacity::Principal, Capacity::Riskless];
    /// What is said of any other word.
    pub const ALLOWED: &str = "must be \"agency\", \"principal\" or \"riskless\"";

    /// Its word in the configuration, in requests and in answers.
    pub fn text(self) -> &'static str {
        match self {
            Capacity::Agency => "agency",
            Capacity::Principal => "principal",
            Capacity::Riskless => "riskless",
        }
    }

    /// The capacity of a word.
    pub fn of(text: &str) -> Option<Capacity> {
        Capacity::ALL.into_iter().find(|capacity| capacity.text() == text)
    }

    /// The capacity of a letter of OUCH 5.0.
    pub fn of_letter(letter: u8) -> Option<Capacity> {
        Capacity::ALL.into_iter().find(|capacity| *capacity as u8 == letter)
    }
}

/// The order-entry session that the services use for a firm.
#[derive(Clone, PartialEq, Eq)]
pub struct FirmConfig {
    /// User name of the session.
    pub user: User,
    /// Its firm.
    pub firm: FirmName,
    /// Its login key.
    pub key: [u8; 32],
}

/// An API key.
#[derive(Clone)]
pub struct KeyConfig {
    /// Its public name.
    pub id: String,
    /// What requests are signed with.
    pub secret: Vec<u8>,
    /// The account that it acts for. For a `number` these letters are a guess until `Config::follow`.
    pub account: AccountName,
    /// The account's number, if the file names it so. After `Config::follow` it is today's.
    pub number: Option<AccountNumber>,
    /// The firm of that account.
    pub firm: FirmName,
    /// What it may do.
    pub role: Role,
    /// What it may see of the market.
    pub entitled: Entitlement,
    /// Of its orders that name none.
    pub capacity: Capacity,
    /// It may fetch the statements of its firm, with all accounts.
    pub firm_statements: bool,
    /// `gtc` of its stock clients makes an order that lasts several days, or is refused. Else it means "for the day".
    pub gtc_lasts: bool,
}

/// Reads the name under `key`, and its firm. `listed`: the firm's index for a name that this file has. A name that an
/// operator has added stands in no table of the file, so the key `firm` says whose it is.
pub(super) fn name_and_firm<const N: usize>(
    s: &mut Section,
    exchange: &ExchangeConfig,
    (key, allowed): (&'static str, &str),
    listed: impl Fn(Alpha<N>) -> Option<u16>,
) -> Option<(Alpha<N>, FirmName)> {
    let said = s.optional("firm", "must be the name of a firm, 1 to 4 characters", |text| {
        FirmName::new(text).filter(|firm| !firm.is_blank())
    });
    let allowed = format!("{allowed}; for one that an operator has added, also set `firm`");
    let (name, firm) = s.text_with(key, None, &allowed, |text| {
        let name = Alpha::new(text).filter(|name| !name.is_blank())?;
        let firm = listed(name).and_then(|index| exchange.firms.get(usize::from(index)));
        Some((name, firm.copied().or(said)?))
    })?;
    if let Some(said) = said.filter(|said| *said != firm) {
        s.fault(
            "firm",
            Some(format!("{:?}", said.text())),
            format!("must be {firm}, the firm of {name}"),
        );
    }
    Some((name, firm))
}

/// The tables `[[serve.firm]]`.
pub(super) fn read_firms(serve: &mut Section, exchange: &ExchangeConfig) -> Vec<FirmConfig> {
    let mut firms = Vec::new();
    let mut seen = BTreeSet::new();
    for (index, table) in serve.tables("firm").into_iter().enumerate() {
        let mut s = serve.inner("firm", index, table);
        let allowed = "must be the user of a [[session]] of this file";
        let session = |user| exchange.sessions.iter().find(|session| session.spec.user == user);
        let named = name_and_firm(&mut s, exchange, ("user", allowed), |user| {
            Some(session(user)?.spec.firm)
        });
        let listed = named.and_then(|(user, _)| session(user));
        let key = s.secret("key", named.is_some() && listed.is_none());
        if let Some((user, firm)) = named {
            if !seen.insert(firm) || firms.iter().any(|known: &FirmConfig| known.user == user) {
                let user = Some(format!("{:?}", user.text()));
                s.fault("user", user, "is a second session of its firm: one is enough");
            }
            let key = key.or(listed.map(|session| session.key));
            firms.extend(key.map(|key| FirmConfig { user, firm, key }));
        }
        serve.end_inner(s);
    }
    firms
}

/// The tables `[[serve.key]]`. `everybody`: what a key may see of the market where its table does not say it.
pub(super) fn read_keys(
    serve: &mut Section,
    exchange: &ExchangeConfig,
    everybody: Entitlement,
) -> Vec<KeyConfig> {
    let mut keys = Vec::new();
    let firms =
        BTreeMap::from_iter(exchange.accounts.iter().map(|account| (account.name, account.firm)));
    let mut seen = BTreeSet::new();
    for (index, table) in serve.tables("key").into_iter().enumerate() {
        let mut s = serve.inner("key", index, table);
        let plain = |b: u8| b.is_ascii_alphanumeric() || b"._-".contains(&b);
        let allowed = "must have 1 to 64 of A-Z, a-z, 0-9, `.`, `_`, `-`";
        let id = s.text_with("id", None, allowed, |text| {
            let good = (1..=64).contains(&text.len()) && text.bytes().all(plain);
            good.then(|| text.to_string())
        });
        if let Some(id) = &id
            && !seen.insert(id.clone())
        {
            s.fault("id", Some(format!("{id:?}")), "is there twice");
        }
        let allowed = "must be at least 16 bytes in base64; make one with: openssl rand -base64 32";
        let secret = s.password("secret", allowed, |text| {
            STANDARD.decode(text).ok().filter(|secret| secret.len() >= 16)
        });
        let allowed = "must be an [[account]] of this file";
        let letters = |given: AccountNumber| {
            let unlisted = || {
                AccountNumbers::free_name(AccountNumbers::parse(&given.text())?, |name| {
                    firms.contains_key(&name)
                })
            };
            exchange.register().numbers.find(&given.text()).or_else(unlisted)
        };
        let given = name_and_firm(&mut s, exchange, ("account", allowed), |given| {
            firms.get(&letters(given)?).copied()
        });
        let account = given.and_then(|(given, firm)| Some((letters(given)?, firm)));
        let number = given.and_then(|(given, _)| AccountNumbers::parse(&given.text()));
        if let (Some((given, _)), None) = (given, account) {
            s.fault(
                "account",
                Some(format!("{given:?}")),
                format!("must be 1 to 4 characters, or {}", AccountNumbers::FORM),
            );
        }
        let allowed = "must be \"market\", \"read\" or \"trade\"";
        let role = s.text_with("role", None, allowed, Role::of);
        let capacity = s.optional("capacity", Capacity::ALLOWED, Capacity::of).unwrap_or_default();
        let firm_statements = s.flag("firm_statements", false);
        if firm_statements && role == Some(Role::Market) {
            s.fault("firm_statements", Some("true".into()), "needs the role \"read\" or \"trade\"");
        }
        let gtc_lasts = s.flag("gtc_lasts", true);
        let entitled = entitlement::read(&mut s, "level", "delayed", everybody);
        serve.end_inner(s);
        if let (Some(id), Some(secret), Some((account, firm)), Some(role)) =
            (id, secret, account, role)
        {
            keys.push(KeyConfig {
                id,
                secret,
                account,
                number,
                firm,
                role,
                entitled,
                capacity,
                firm_statements,
                gtc_lasts,
            });
        }
    }
    keys
}

/// A key that may trade needs a session of its account's firm.
pub(super) fn check_sessions(s: &mut Section, firms: &[FirmConfig], keys: &[KeyConfig]) {
    for key in keys.iter().filter(|key| key.role == Role::Trade) {
        if !firms.iter().any(|firm| firm.firm == key.firm) {
            let allowed = format!(
                "is missing for the firm of account {}: key {:?} may trade, and its orders need a session",
                key.number.map_or(key.account.text(), |number| number.text()),
                key.id
            );
            s.fault("firm", None, allowed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;
    use rialto_base::testing::MustReplace;

    #[test]
    fn a_key_that_trades_needs_a_session_of_its_firm() {
        let key = "[[serve.key]]\nid = \"b\"\naccount = \"B001\"\nrole = \"trade\"\n\
                   secret = \"MDEyMzQ1Njc4OWFiY2RlZg==\"";
        let faults = parse(&format!("[[serve.firm]]\nuser = \"ALFA02\"\n{key}")).err().unwrap();
        assert!(faults.contains("serve.firm") && faults.contains("B001"), "{faults}");
        assert!(parse(&format!("[[serve.firm]]\nuser = \"BRVO02\"\n{key}")).is_ok());
        assert!(parse(&key.must_replace("trade", "read")).is_ok());
    }

    #[test]
    fn a_name_that_an_operator_has_added_needs_its_firm() {
        let secret = "secret = \"MDEyMzQ1Njc4OWFiY2RlZg==\"";
        let key =
            |lines: &str| format!("[[serve.key]]\nid = \"c\"\nrole = \"read\"\n{secret}\n{lines}");
        for (text, fault) in [
            (key("account = \"C001\""), "also set `firm`"),
            (key("account = \"A001\"\nfirm = \"BRVO\""), "must be ALFA"),
            ("[[serve.firm]]\nuser = \"CHLO01\"\nfirm = \"CHLO\"".into(), "64 hex digits"),
        ] {
            let faults = parse(&text).err().unwrap();
            assert!(faults.contains(fault), "{faults}");
        }
        assert_eq!(
            parse(&key("account = \"C001\"\nfirm = \"CHLO\"")).unwrap().keys[0].firm.text(),
            "CHLO"
        );
    }
}
