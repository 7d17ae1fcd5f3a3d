//! API keys, and the order-entry sessions that carry their orders to the exchange.
//!
//! Consumes the tables `[[serve.key]]` and `[[serve.firm]]`, and the exchange's accounts and sessions that they name;
//! produces [`KeyConfig`]s and [`FirmConfig`]s. Must not know requests.

use super::entitlement::{self, Entitlement};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rialto::config::Config as ExchangeConfig;
use rialto::config::serve::Section;
use rialto::types::{AccountName, User};
use std::collections::BTreeSet;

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
    /// The account that it acts for.
    pub account: AccountName,
    /// What it may do.
    pub role: Role,
    /// What it may see of the market.
    pub entitled: Entitlement,
    /// Of its orders that name none.
    pub capacity: Capacity,
    /// It may fetch the statements of its firm, with all accounts.
    pub firm_statements: bool,
}

/// The tables `[[serve.firm]]`.
pub(super) fn read_firms(serve: &mut Section, exchange: &ExchangeConfig) -> Vec<FirmConfig> {
    let mut firms = Vec::new();
    let mut seen = BTreeSet::new();
    for (index, table) in serve.tables("firm").into_iter().enumerate() {
        let mut s = serve.inner("firm", index, table);
        let allowed = "must be the user of a [[session]] of this file";
        let session = s.text_with("user", None, allowed, |text| {
            let user = User::new(text)?;
            exchange.sessions.iter().find(|session| session.spec.user == user)
        });
        let key = s.secret("key", false);
        if let Some(session) = session {
            if !seen.insert(session.spec.firm) {
                let user = Some(format!("{:?}", session.spec.user.text()));
                s.fault("user", user, "is a second session of its firm: one is enough");
            }
            let key = key.unwrap_or(session.key);
            firms.push(FirmConfig { user: session.spec.user, key });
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
        let account = s.text_with("account", None, "must be an [[account]] of this file", |text| {
            let name = AccountName::new(text)?;
            exchange.accounts.iter().any(|account| account.name == name).then_some(name)
        });
        let allowed = "must be \"market\", \"read\" or \"trade\"";
        let role = s.text_with("role", None, allowed, Role::of);
        let capacity = s.optional("capacity", Capacity::ALLOWED, Capacity::of).unwrap_or_default();
        let firm_statements = s.flag("firm_statements", false);
        if firm_statements && role == Some(Role::Market) {
            s.fault("firm_statements", Some("true".into()), "needs the role \"read\" or \"trade\"");
        }
        let entitled = entitlement::read(&mut s, "level", "delayed", everybody);
        serve.end_inner(s);
        if let (Some(id), Some(secret), Some(account), Some(role)) = (id, secret, account, role) {
            keys.push(KeyConfig { id, secret, account, role, entitled, capacity, firm_statements });
        }
    }
    keys
}

/// A key that may trade needs a session of its account's firm.
pub(super) fn check_sessions(
    s: &mut Section,
    exchange: &ExchangeConfig,
    firms: &[FirmConfig],
    keys: &[KeyConfig],
) {
    for key in keys.iter().filter(|key| key.role == Role::Trade) {
        let account = exchange.accounts.iter().find(|account| account.name == key.account);
        let serves = |firm: &FirmConfig| {
            let session = exchange.sessions.iter().find(|session| session.spec.user == firm.user);
            session.map(|session| session.spec.firm) == account.map(|account| account.firm)
        };
        if !firms.iter().any(serves) {
            let allowed = format!(
                "is missing for the firm of account {}: key {:?} may trade, and its orders need a session",
                key.account, key.id
            );
            s.fault("firm", None, allowed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;
    use rialto::testing::MustReplace;

    #[test]
    fn a_key_that_trades_needs_a_session_of_its_firm() {
        let key = "[[serve.key]]\nid = \"b\"\naccount = \"B001\"\nrole = \"trade\"\n\
                   secret = \"MDEyMzQ1Njc4OWFiY2RlZg==\"";
        let faults = parse(&format!("[[serve.firm]]\nuser = \"ALFA02\"\n{key}")).err().unwrap();
        assert!(faults.contains("serve.firm") && faults.contains("B001"), "{faults}");
        assert!(parse(&format!("[[serve.firm]]\nuser = \"BRVO02\"\n{key}")).is_ok());
        assert!(parse(&key.must_replace("trade", "read")).is_ok());
    }
}
