//! Who may see how much of the market: decided here for all routes and streams, and counted.
//!
//! [`Door`] stands before the routes of market data and finds out who asks. Handlers get a [`Viewer`] and tell it the
//! level of their answer; what is beyond the entitlement is a [`Problem`]. [`usage`] writes down who had what.

mod door;
pub mod usage;

pub use door::{Door, Signatures, admit, admit_stock};

use crate::config::{Config, DataLevel, Entitlement};
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use tokio::sync::watch;

/// Firm, empty without a key; level of the answer; whether it was delayed.
pub type Use = (Arc<str>, DataLevel, bool);

/// Answers by use.
pub type Counts = BTreeMap<Use, u64>;

/// What a key may see.
struct Grant {
    firm: Arc<str>,
    entitled: Entitlement,
    secret: Vec<u8>,
    /// Dropped with the grant, which tells its viewers.
    holds: watch::Sender<()>,
}

impl Grant {
    fn new(firm: Arc<str>, entitled: Entitlement, secret: &[u8]) -> Grant {
        Grant { firm, entitled, secret: secret.into(), holds: watch::Sender::new(()) }
    }

    fn is_same(&self, other: &Grant) -> bool {
        (&self.firm, self.entitled, &self.secret) == (&other.firm, other.entitled, &other.secret)
    }
}

/// What everybody, the feed's subscribers and each key may see. By default everything.
#[derive(Default)]
pub struct Entitlements {
    everybody: Entitlement,
    subscribers: Entitlement,
    /// By name of the key.
    keys: RwLock<BTreeMap<String, Grant>>,
    delay_seconds: u32,
    counts: Mutex<Counts>,
}

impl Entitlements {
    /// Those of a configuration.
    pub fn new(config: &Config) -> Entitlements {
        let keys = config.keys.iter().map(|key| {
            (key.id.clone(), Grant::new(key.firm.text().into(), key.entitled, &key.secret))
        });
        Entitlements {
            everybody: config.everybody,
            subscribers: config.subscribers,
            keys: RwLock::new(keys.collect()),
            delay_seconds: config.delay_seconds,
            counts: Mutex::default(),
        }
    }

    /// Takes the keys of `config`; viewers of a key that has changed are [revoked](Viewer::revoked).
    /// Returns what needs a restart.
    pub fn reload(&self, config: &Config) -> Option<String> {
        let had_delay = self.has_delay();
        let mut new =
            Entitlements::new(config).keys.into_inner().unwrap_or_else(PoisonError::into_inner);
        let mut keys = self.keys.write().unwrap_or_else(PoisonError::into_inner);
        keys.retain(|id, old| new.get(id).is_some_and(|new| new.is_same(old)));
        new.append(&mut keys);
        *keys = new;
        drop(keys);
        let lacks =
            "keys with `delayed` get market data after a restart: nobody had delayed data before";
        (self.has_delay() && !had_delay).then(|| lacks.into())
    }

    /// True when what subscribers or some key may see is so.
    fn any(&self, is: impl Fn(Entitlement) -> bool) -> bool {
        let keys = self.keys.read().unwrap_or_else(PoisonError::into_inner);
        is(self.subscribers) || keys.values().any(|grant| is(grant.entitled))
    }

    /// True when subscribers and all keys see everything.
    pub fn is_open(&self) -> bool {
        !self.any(|entitled| entitled != Entitlement::default())
    }

    /// True when somebody sees delayed data.
    pub fn has_delay(&self) -> bool {
        self.any(|entitled| entitled.delayed)
    }

    /// Age of delayed data, ns.
    pub fn delay_ns(&self) -> u64 {
        u64::from(self.delay_seconds) * 1_000_000_000
    }

    /// Somebody with the key of this name, or without one.
    pub fn viewer(self: &Arc<Entitlements>, key: Option<&str>) -> Viewer {
        let keys = self.keys.read().unwrap_or_else(PoisonError::into_inner);
        let grant = key.and_then(|key| keys.get(key));
        let (firm, entitled) =
            grant.map_or_else(|| ("".into(), self.everybody), |g| (g.firm.clone(), g.entitled));
        Viewer {
            all: self.clone(),
            grant: grant.map(|grant| grant.holds.subscribe()),
            firm,
            entitled,
            is_particular: Arc::default(),
        }
    }

    /// Somebody without a key, on a host that may have the feed.
    fn subscriber(self: &Arc<Entitlements>) -> Viewer {
        Viewer { entitled: self.subscribers, ..self.viewer(None) }
    }

    fn count(&self, key: Use) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry(key).or_default() += 1;
    }

    /// Hands over what was counted since the last call.
    pub fn take_counts(&self) -> Counts {
        std::mem::take(&mut *self.counts.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Somebody who asks for market data.
#[derive(Clone)]
pub struct Viewer {
    all: Arc<Entitlements>,
    /// `None` without a key.
    grant: Option<watch::Receiver<()>>,
    firm: Arc<str>,
    entitled: Entitlement,
    /// Another host could get another answer to the same request.
    is_particular: Arc<AtomicBool>,
}

impl Viewer {
    /// What this one may see.
    pub fn entitled(&self) -> Entitlement {
        self.entitled
    }

    /// How deep this one may look, for an answer that depends on it.
    pub fn level(&self) -> DataLevel {
        self.note_level(self.all.subscribers.level);
        self.entitled.level
    }

    fn note_level(&self, level: DataLevel) {
        self.is_particular.fetch_or(level > self.all.everybody.level, Ordering::Relaxed);
    }

    /// How old the data is that this one sees; 0 = live.
    pub fn delay_seconds(&self) -> u32 {
        if self.entitled.delayed { self.all.delay_seconds } else { 0 }
    }

    /// Returns when its key was removed, or got another secret or level. Never without a key.
    pub async fn revoked(mut self) {
        match &mut self.grant {
            // Nothing is ever sent: it ends with the sender.
            Some(grant) => drop(grant.changed().await),
            None => std::future::pending().await,
        }
    }

    /// Takes an answer of `level`: counts it, or says why there is none.
    pub fn take(&self, level: DataLevel) -> Result<(), Problem> {
        if level > self.entitled.level {
            let what = format!("this is data of level {}", level.text());
            return Err(self.refused(&what, self.entitled.level.text()));
        }
        self.note_level(level);
        self.all.count((self.firm.clone(), level, self.entitled.delayed));
        Ok(())
    }

    /// The same where data is never delayed.
    pub fn take_at_once(&self, level: DataLevel) -> Result<(), Problem> {
        if self.entitled.delayed {
            let what = "this path has no delayed data, those below /v1 have";
            return Err(self.refused(what, "delayed data"));
        }
        self.take(level)
    }

    /// The same for a file that was made at `made`, after all that it tells.
    pub fn take_file(&self, level: DataLevel, made: Nanos) -> Result<(), Problem> {
        let age_ns = SystemClock::new().wall().since(made);
        let wait_ns = self.all.delay_ns().saturating_sub(age_ns);
        if self.entitled.delayed && wait_ns > 0 {
            let wait = wait_ns.div_ceil(1_000_000_000);
            let what = format!("this file is too new, ask again in {wait} s");
            return Err(self.refused(&what, "delayed data"));
        }
        self.take(level)
    }

    /// `what` is wrong with the request; `seen`: what this one may see instead.
    fn refused(&self, what: &str, seen: &str) -> Problem {
        let key = match self.grant {
            Some(_) => "with this API key",
            None if self.entitled == self.all.subscribers => "without an API key",
            None => "without an API key, from a host that is not in feed.allow,",
        };
        let detail = format!("{what}; {key} you see {seen} (docs/api.md, \"Who may see what\")");
        Problem::new(StatusCode::FORBIDDEN, "entitlement", detail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entitlements() -> Arc<Entitlements> {
        let entitled = |level, delayed| Entitlement { level, delayed };
        Arc::new(Entitlements {
            everybody: entitled(DataLevel::Best, true),
            subscribers: entitled(DataLevel::Best, true),
            keys: BTreeMap::from([(
                "a".into(),
                Grant::new("ALFA".into(), entitled(DataLevel::Ten, false), b""),
            )])
            .into(),
            delay_seconds: 900,
            counts: Mutex::default(),
        })
    }

    #[test]
    fn each_sees_its_own_level_and_is_counted() {
        let all = entitlements();
        let (nobody, firm) = (all.viewer(None), all.viewer(Some("a")));
        assert!(nobody.take(DataLevel::Best).is_ok());
        assert!(firm.take(DataLevel::Ten).is_ok() && firm.take(DataLevel::Ten).is_ok());
        for (viewer, level, words) in [
            (&nobody, DataLevel::Five, "without an API key you see L1"),
            (&firm, DataLevel::Levels, "with this API key you see L2-10"),
        ] {
            let problem = viewer.take(level).unwrap_err();
            assert_eq!((problem.status, problem.code), (403, "entitlement"));
            assert!(problem.detail.contains(words), "{}", problem.detail);
        }
        assert!(nobody.take_at_once(DataLevel::Best).is_err());
        let counted: Vec<(Use, u64)> = all.take_counts().into_iter().collect();
        let row = |firm: &str, level: DataLevel, delayed: bool, count: u64| {
            ((Arc::<str>::from(firm), level, delayed), count)
        };
        let expected = [row("", DataLevel::Best, true, 1), row("ALFA", DataLevel::Ten, false, 2)];
        assert_eq!(counted, expected);
        assert!(all.take_counts().is_empty());
    }

    #[test]
    fn a_new_file_waits_for_delayed_viewers_alone() {
        let all = entitlements();
        let now = SystemClock::new().wall();
        let old = Nanos(now.0 - all.delay_ns());
        assert!(all.viewer(None).take_file(DataLevel::Best, now).is_err());
        assert!(all.viewer(None).take_file(DataLevel::Best, old).is_ok());
        assert!(all.viewer(Some("a")).take_file(DataLevel::Best, now).is_ok());
    }

    #[test]
    fn by_default_everybody_sees_everything() {
        let all = Arc::new(Entitlements::default());
        assert!(all.is_open() && !all.has_delay());
        assert!(all.viewer(None).take_at_once(DataLevel::Orders).is_ok());
        let some = entitlements();
        assert!(!some.is_open() && some.has_delay());
    }
}
