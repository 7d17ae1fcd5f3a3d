//! API keys: who may ask what, and how often.
//!
//! Consumes the configuration's keys and signed requests; produces a [`Caller`], or the problem to answer with. Secrets
//! stay here. Must not know orders.

use super::refusals::not_yet_an_account;
use super::signature::{Signed, is_secret};
use crate::config::{Capacity, KeyConfig, Role};
use crate::live::follow::Live;
use crate::web::http::{Allowance, Problem};
use axum::http::{HeaderMap, StatusCode};
use rialto_base::bucket::Bucket;
use rialto_base::types::{AccountName, AccountNumber, Nanos};
use rialto_exchange::act::FirmName;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;

/// Requests of a key a second.
pub const REQUESTS_PER_SECOND: u64 = 100;
/// Requests of a key at once.
pub const BURST: u64 = 500;

/// Who asks: a key whose signature was right.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The key's name.
    pub key: Arc<str>,
    /// The account that it acts for, and no other.
    pub account: AccountName,
    /// The number of that account, if the key's table names it so.
    pub number: Option<AccountNumber>,
    /// The firm of that account, as the configuration says.
    pub firm: FirmName,
    /// What it may do.
    pub role: Role,
    /// Of its orders that name none.
    pub capacity: Capacity,
    /// It may fetch the statements of its firm.
    pub firm_statements: bool,
    /// `gtc` of its stock clients makes an order that lasts several days, or is refused. Else it means "for the day".
    pub gtc_lasts: bool,
    /// Nothing is sent: it is closed when the key is dropped.
    valid: watch::Receiver<()>,
}

impl Caller {
    /// Its account as people call it.
    pub fn shown_account(&self) -> String {
        self.number.map_or(self.account.text(), |number| number.text())
    }

    /// Refuses who may not do what `role` may.
    pub fn needs(&self, role: Role) -> Result<(), Problem> {
        if self.role >= role {
            return Ok(());
        }
        let detail = format!(
            "this API key has the role \"{}\"; the request needs \"{}\"",
            self.role.text(),
            role.text()
        );
        Err(Problem::new(StatusCode::FORBIDDEN, "role", detail))
    }
}

/// Waits until the caller's key is removed, or gets another secret, account or role; for ever without a caller. What the
/// key has opened must end then.
pub fn revoked(caller: Option<&Caller>) -> impl Future<Output = ()> + use<> {
    let valid = caller.map(|caller| caller.valid.clone());
    async move {
        let Some(mut valid) = valid else { return std::future::pending().await };
        while valid.changed().await.is_ok() {}
    }
}

#[cfg(test)]
impl Caller {
    /// Somebody with a key that is revoked already.
    pub fn of(account: AccountName, role: Role) -> Caller {
        let (capacity, valid) = (Capacity::default(), watch::channel(()).1);
        Caller {
            key: "a".into(),
            account,
            number: None,
            firm: FirmName::BLANK,
            role,
            capacity,
            firm_statements: false,
            gtc_lasts: false,
            valid,
        }
    }
}

struct Key {
    secret: Vec<u8>,
    caller: Caller,
    pace: Bucket,
    /// See [`Keys::is_first_fault`].
    is_told: bool,
    /// See [`revoked`].
    _valid: watch::Sender<()>,
}

impl Key {
    fn new(key: &KeyConfig) -> Key {
        let (sender, valid) = watch::channel(());
        let KeyConfig { account, number, firm, role, capacity, firm_statements, gtc_lasts, .. } =
            *key;
        Key {
            secret: key.secret.clone(),
            caller: Caller {
                key: key.id.as_str().into(),
                account,
                number,
                firm,
                role,
                capacity,
                firm_statements,
                gtc_lasts,
                valid,
            },
            pace: Bucket::new(REQUESTS_PER_SECOND, BURST),
            is_told: false,
            _valid: sender,
        }
    }

    /// True when `key` gives the same access.
    fn is(&self, key: &KeyConfig) -> bool {
        self.secret == key.secret
            && self.caller.number == key.number
            && (self.caller.account, self.caller.firm, self.caller.role)
                == (key.account, key.firm, key.role)
    }
}

/// All keys by name, and the day that has the letters of their accounts.
#[derive(Default)]
pub struct Keys(Mutex<BTreeMap<String, Key>>, Arc<Live>);

/// The headers of a signed request; the second names are those of stock clients for Coinbase Exchange.
const HEADERS: [[&str; 3]; 2] = [
    ["x-rialto-key", "x-rialto-timestamp", "x-rialto-signature"],
    ["cb-access-key", "cb-access-timestamp", "cb-access-sign"],
];

/// Name of the key and its secret, of stock clients for Alpaca.
const SECRET_HEADERS: [&str; 2] = ["apca-api-key-id", "apca-api-secret-key"];

/// Name of the key, timestamp and signature, as they stand in a request.
#[derive(Clone, Copy, Debug)]
pub struct Credentials<'a> {
    /// Name of the key.
    pub key: &'a str,
    /// Seconds since 1970.
    pub timestamp: &'a str,
    /// In base64.
    pub signature: &'a str,
}

impl<'a> Credentials<'a> {
    /// From a request's headers.
    pub fn of(headers: &'a HeaderMap) -> Result<Credentials<'a>, Problem> {
        let read = |names: &[&str; 3]| {
            let [key, timestamp, signature] =
                names.map(|name| headers.get(name).and_then(|value| value.to_str().ok()));
            Some(Credentials { key: key?, timestamp: timestamp?, signature: signature? })
        };
        HEADERS.iter().find_map(read).ok_or_else(|| {
            unauthorised(
                "not_signed",
                "sign the request: headers X-Rialto-Key, X-Rialto-Timestamp and X-Rialto-Signature, as \
                 docs/trading-api.md shows",
            )
        })
    }
}

/// The timestamp of a message as it was signed: clients send it as a text or as a number.
pub fn timestamp_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), String::from)
}

fn unauthorised(code: &'static str, detail: &str) -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, code, detail)
}

impl Keys {
    /// Takes the configuration's keys.
    pub fn new(keys: &[KeyConfig]) -> Keys {
        let new = Keys::default();
        new.replace(keys);
        new
    }

    /// The same, where `live` says which account has a number.
    pub fn following(self, live: Arc<Live>) -> Keys {
        Keys(self.0, live)
    }

    /// `caller` with the letters that its account's number has today. Those of the configuration may be another account's.
    /// A number that another firm has is like one that nobody has.
    fn identified(&self, caller: Caller) -> Result<Caller, Problem> {
        let Some(number) = caller.number.filter(|_| caller.role > Role::Market) else {
            return Ok(caller);
        };
        let own = |records: &crate::live::records::Records| {
            let roster = records.roster();
            let name = roster.numbers.name(number)?;
            let firm = roster.account(name).map(|slot| roster.accounts[usize::from(slot.0)].firm);
            (firm.is_none() || firm == roster.firm(caller.firm)).then_some(name)
        };
        let known = self.1.read(own).ok_or_else(Problem::no_day)?;
        Ok(Caller { account: known.ok_or_else(not_yet_an_account)?, ..caller })
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<String, Key>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// From now on these are all keys. One that gives the same access as before keeps its streams and its count.
    pub fn replace(&self, keys: &[KeyConfig]) {
        let mut all = self.all();
        let mut old = std::mem::take(&mut *all);
        for key in keys {
            let kept = old.remove(&key.id).filter(|old| old.is(key));
            let mut new = kept.unwrap_or_else(|| Key::new(key));
            (new.caller.capacity, new.caller.firm_statements) = (key.capacity, key.firm_statements);
            new.caller.gtc_lasts = key.gtc_lasts;
            all.insert(key.id.clone(), new);
        }
    }

    /// The secret of a key and who has it. An unknown key has zeros, so that its check takes the same work.
    fn find(&self, name: &str) -> (Vec<u8>, Option<Caller>) {
        match self.all().get(name) {
            Some(key) => (key.secret.clone(), Some(key.caller.clone())),
            None => (vec![0; 32], None),
        }
    }

    /// Who signed the request. An unknown key and a wrong signature get the same answer after the same work.
    pub fn check(
        &self,
        credentials: Credentials<'_>,
        (method, path, body): (&str, &str, &[u8]),
        now: Nanos,
    ) -> Result<Caller, Problem> {
        let Credentials { key, timestamp, signature } = credentials;
        let signed = Signed { timestamp, method, path, body };
        let (secret, found) = self.find(key);
        let right = signed.is_signed(&secret, signature);
        let Some(caller) = found.filter(|_| right) else {
            return Err(unauthorised(
                "bad_signature",
                "the key is unknown, or the signature is not that of this request: sign timestamp + METHOD + path \
                 with query + body with the base64-decoded secret",
            ));
        };
        signed.check_time(now).map_err(|detail| unauthorised("bad_timestamp", &detail))?;
        self.identified(caller)
    }

    /// Who sent a key and its secret in the headers of stock clients for Alpaca. An unknown key and a wrong secret get
    /// the same answer after the same work.
    pub fn check_secret(&self, headers: &HeaderMap) -> Result<Caller, Problem> {
        let [key, secret] = SECRET_HEADERS.map(|name| {
            headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
        });
        self.check_secret_text(key, secret)
    }

    /// The same for a key and its secret in a message.
    pub fn check_secret_text(&self, key: &str, secret: &str) -> Result<Caller, Problem> {
        let (known, found) = self.find(key);
        let right = is_secret(&known, secret);
        found.filter(|_| right).ok_or_else(|| {
            let detail = "the key is unknown, or the secret is not its own: send both in the headers APCA-API-KEY-ID and \
                          APCA-API-SECRET-KEY";
            unauthorised("bad_secret", detail)
        }).and_then(|caller| self.identified(caller))
    }

    /// True once for each key: a fault of its table is told once, however often its client asks.
    pub fn is_first_fault(&self, caller: &Caller) -> bool {
        self.all()
            .get_mut(&*caller.key)
            .is_some_and(|key| !std::mem::replace(&mut key.is_told, true))
    }

    /// Counts a request of `caller`. `wait` of the answer: it is one too many.
    pub fn count(&self, caller: &Caller, now: Nanos) -> Allowance {
        let mut keys = self.all();
        let Some(Key { pace, .. }) = keys.get_mut(&*caller.key) else {
            return Allowance { limit: BURST, remaining: 0, reset: 0, wait: None };
        };
        Allowance::after_request(pace, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Nanos = Nanos(1_797_704_440_000_000_000);

    fn key(id: &str, account: &str, role: Role) -> KeyConfig {
        KeyConfig {
            id: id.into(),
            secret: id.repeat(16).into_bytes(),
            account: AccountName::new(account).unwrap(),
            number: None,
            firm: FirmName::BLANK,
            role,
            entitled: Default::default(),
            capacity: Default::default(),
            firm_statements: false,
            gtc_lasts: false,
        }
    }

    fn keys() -> Keys {
        Keys::new(&[key("a", "A001", Role::Trade), key("b", "B001", Role::Read)])
    }

    fn ask(keys: &Keys, id: &str, secret: &str, timestamp: &str) -> Result<Caller, &'static str> {
        let request = ("GET", "/v1/account", &b""[..]);
        let signed = Signed { timestamp, method: request.0, path: request.1, body: request.2 };
        let signature = signed.signature(secret.repeat(16).as_bytes());
        let credentials = Credentials { key: id, timestamp, signature: &signature };
        keys.check(credentials, request, NOW).map_err(|problem| problem.code)
    }

    #[test]
    fn a_key_acts_for_its_own_account() {
        let keys = keys();
        let now = "1797704440";
        let caller = ask(&keys, "b", "b", now).unwrap();
        assert_eq!((caller.account.text().as_str(), caller.role), ("B001", Role::Read));
        assert!(caller.needs(Role::Market).is_ok() && caller.needs(Role::Read).is_ok());
        assert_eq!(caller.needs(Role::Trade).unwrap_err().status, 403);
        assert_eq!(ask(&keys, "a", "b", now).err(), Some("bad_signature"));
        assert_eq!(ask(&keys, "c", "a", now).err(), Some("bad_signature"));
        assert_eq!(ask(&keys, "c", "\0", now).err(), Some("bad_signature"));
        assert_eq!(ask(&keys, "a", "a", "1797704400").err(), Some("bad_timestamp"));
    }

    #[test]
    fn a_secret_itself_is_taken_too() {
        use base64::Engine;
        let keys = keys();
        let ask = |id: &str, secret: &str| {
            let mut headers = HeaderMap::new();
            let secret = base64::engine::general_purpose::STANDARD.encode(secret.repeat(16));
            for (name, value) in SECRET_HEADERS.into_iter().zip([id, &secret]) {
                headers.insert(name, value.parse().unwrap());
            }
            keys.check_secret(&headers).map(|caller| caller.account.text()).map_err(|p| p.code)
        };
        assert_eq!(ask("b", "b"), Ok("B001".into()));
        for (id, secret) in [("b", "a"), ("b", ""), ("c", "b"), ("", ""), ("c", "\0")] {
            assert_eq!(ask(id, secret), Err("bad_secret"), "{id} {secret:?}");
        }
        assert_eq!(keys.check_secret(&HeaderMap::new()).unwrap_err().status, 401);
    }

    #[test]
    fn a_key_has_a_rate_of_its_own() {
        let keys = keys();
        let caller = |id| ask(&keys, id, id, "1797704440").unwrap();
        let (one, other) = (caller("a"), caller("b"));
        for left in (0..BURST).rev() {
            let allowance = keys.count(&one, NOW);
            assert_eq!((allowance.remaining, allowance.wait), (left, None));
        }
        let refused = keys.count(&one, NOW);
        assert_eq!((refused.remaining, refused.reset, refused.wait), (0, 5, Some(1)));
        assert_eq!(keys.count(&other, NOW).wait, None);
        assert_eq!(keys.count(&one, NOW.plus(1_000_000_000)).remaining, 99);
    }

    #[test]
    fn a_replaced_key_is_revoked_and_the_others_stay() {
        use futures_util::FutureExt;
        let old = key("a", "A001", Role::Trade);
        for (new, is_revoked) in [
            (KeyConfig { capacity: Capacity::Agency, ..old.clone() }, false),
            (KeyConfig { secret: vec![1; 16], ..old.clone() }, true),
            (key("a", "A002", Role::Trade), true),
            (key("a", "A001", Role::Read), true),
            (key("c", "A001", Role::Trade), true),
        ] {
            let keys = keys();
            let [a, b] = ["a", "b"].map(|id| ask(&keys, id, id, "1797704440").unwrap());
            keys.count(&b, NOW);
            keys.replace(&[new, key("b", "B001", Role::Read)]);
            assert_eq!(revoked(Some(&a)).now_or_never().is_some(), is_revoked);
            assert!(revoked(Some(&b)).now_or_never().is_none());
            assert_eq!(keys.count(&b, NOW).remaining, BURST - 2);
        }
    }

    #[test]
    fn both_names_of_the_headers_are_read() {
        let mut headers = HeaderMap::new();
        assert_eq!(Credentials::of(&headers).unwrap_err().code, "not_signed");
        for (name, value) in HEADERS[1].into_iter().zip(["k", "1", "s"]) {
            headers.insert(name, value.parse().unwrap());
        }
        let found = Credentials::of(&headers).unwrap();
        assert_eq!((found.key, found.timestamp, found.signature), ("k", "1", "s"));
    }
}
