//! The feeds that have snapshots, and who may have them.
//!
//! A login names the session of its feed. So one server is enough for all of them.

use super::desk::Desk;
use crate::common::guesses::Guesses;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::wire::soup::{LoginRequest, NOT_AUTHORIZED, SESSION_NOT_AVAILABLE};
use rialto_control::config::{LevelConfig, SnapshotsConfig};
use rialto_path::retransmitter::Subscribers;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

/// Where snapshots of best prices or price levels are asked for. The thread that sends the feed makes them.
#[derive(Clone)]
pub struct LevelDesk {
    /// Of the feed.
    pub config: LevelConfig,
    /// Where joiners ask.
    pub desk: Arc<Desk>,
}

impl LevelDesk {
    /// One for each feed that is sent and has books.
    pub fn of(levels: &[LevelConfig]) -> Vec<LevelDesk> {
        let levels = levels.iter().filter(|level| level.has_snapshots());
        let desk =
            |config: &LevelConfig| LevelDesk { config: config.clone(), desk: Arc::default() };
        levels.map(desk).collect()
    }

    /// A feed that names no networks is for `subscribers`, who get the snapshots of all orders.
    fn admits(&self, address: IpAddr, subscribers: &Subscribers) -> bool {
        subscribers.unless(&self.config.allow).has(address)
    }
}

/// All of them.
pub struct Desks {
    /// Of the feed of all orders.
    pub orders: Arc<Desk>,
    /// Of the feeds with less.
    pub levels: Vec<LevelDesk>,
    /// Who may have snapshots of all orders.
    subscribers: Subscribers,
    wrong_passwords: Mutex<Guesses>,
    clock: SystemClock,
}

impl Desks {
    /// No password was wrong yet.
    pub fn new(orders: Arc<Desk>, levels: Vec<LevelDesk>, subscribers: Subscribers) -> Desks {
        Desks {
            orders,
            levels,
            subscribers,
            wrong_passwords: Mutex::default(),
            clock: SystemClock::new(),
        }
    }

    /// True when `address` may have snapshots of some feed.
    pub fn admit(&self, address: IpAddr) -> bool {
        self.subscribers.has(address)
            || self.levels.iter().any(|level| level.admits(address, &self.subscribers))
    }

    /// Where a login from `address` gets its snapshot; else the reason for the client and for people.
    pub fn find(
        &self,
        login: &LoginRequest,
        address: IpAddr,
        config: &SnapshotsConfig,
    ) -> Result<Arc<Desk>, (u8, String)> {
        let is_known = config.knows(&login.user, &login.password);
        let mut guesses = self.wrong_passwords.lock().unwrap_or_else(PoisonError::into_inner);
        if guesses.judge(address, is_known, self.clock.now()).is_err() {
            return Err((NOT_AUTHORIZED, "user or password are wrong".into()));
        }
        let orders = self.orders.session();
        let wanted = login.session;
        if let Some(level) = self.levels.iter().find(|l| l.desk.session() == Some(wanted)) {
            return match level.admits(address, &self.subscribers) {
                true => Ok(level.desk.clone()),
                false => Err(not_admitted(address)),
            };
        }
        match orders {
            None => Err((SESSION_NOT_AVAILABLE, "no day has been read yet: try again soon".into())),
            Some(_) if !wanted.is_blank() && orders != Some(wanted) => {
                let mut text = format!("{wanted} has no snapshots now");
                let known = self.sessions(address).join(", ");
                if !known.is_empty() {
                    text += &format!("; sessions that have them: {known}");
                }
                Err((SESSION_NOT_AVAILABLE, text))
            }
            Some(_) if !self.subscribers.has(address) => Err(not_admitted(address)),
            Some(_) => Ok(self.orders.clone()),
        }
    }

    /// Names of the sessions of which `address` may have snapshots now.
    fn sessions(&self, address: IpAddr) -> Vec<String> {
        let orders = self.orders.session().filter(|_| self.subscribers.has(address));
        let levels = self.levels.iter().filter(|level| level.admits(address, &self.subscribers));
        let levels = levels.filter_map(|level| level.desk.session());
        orders.into_iter().chain(levels).map(|session| session.to_string()).collect()
    }
}

fn not_admitted(address: IpAddr) -> (u8, String) {
    (NOT_AUTHORIZED, format!("{address} may not have snapshots of this feed"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Alpha, SessionName, User};
    use rialto_control::config::Config;
    use std::path::Path;

    #[test]
    fn a_login_gets_the_books_of_the_feed_that_it_names() {
        let path = Path::new("x.toml");
        let feed = Config::parse(path, include_str!("../../../../rialto.toml")).unwrap().feed;
        let text = "[serve.snapshots]\nallow = [\"10.1.0.0/16\"]\n\
                    [serve.feeds.level2]\nallow = [\"10.2.0.0/16\"]";
        let config = SnapshotsConfig::parse(path, text, &feed).unwrap();
        let levels = LevelDesk::of(&LevelConfig::parse(path, text, &feed).unwrap());
        let desks = Desks::new(Arc::default(), levels, Subscribers::new(config.allow.clone()));
        assert_eq!(desks.levels.len(), 2, "candles have no books");
        desks.orders.set_session(SessionName::new("RIALTOA326"));
        desks.levels[0].desk.set_session(SessionName::new("RIALT1A326"));
        desks.levels[1].desk.set_session(SessionName::new("RIALT2A326"));
        let (orders, one, two) = (&desks.orders, &desks.levels[0].desk, &desks.levels[1].desk);
        for (from, session, found) in [
            ("10.1.0.7", "", Ok(orders)),
            ("10.1.0.7", "RIALTOA326", Ok(orders)),
            ("10.1.0.7", "RIALT1A326", Ok(one)),
            ("10.1.0.7", "RIALT2A326", Err(NOT_AUTHORIZED)),
            ("10.1.0.7", "RIALT2A325", Err(SESSION_NOT_AVAILABLE)),
            ("10.2.0.7", "", Err(NOT_AUTHORIZED)),
            ("10.2.0.7", "RIALT1A326", Err(NOT_AUTHORIZED)),
            ("10.2.0.7", "RIALT2A326", Ok(two)),
        ] {
            let (user, password) = (User::BLANK, Alpha::BLANK);
            let session = SessionName::new(session).unwrap();
            let login = LoginRequest { user, password, session, sequence: 1 };
            match (desks.find(&login, from.parse().unwrap(), &config), found) {
                (Ok(desk), Ok(expected)) => assert!(Arc::ptr_eq(&desk, expected), "{login:?}"),
                (Err((reason, _)), Err(expected)) => assert_eq!(reason, expected, "{login:?}"),
                (found, _) => panic!("{from} {login:?}: {:?}", found.err()),
            }
        }
        let refusal = |address: &str, session: &str| {
            let (user, password) = (User::BLANK, Alpha::BLANK);
            let session = SessionName::new(session).unwrap();
            let login = LoginRequest { user, password, session, sequence: 1 };
            desks.find(&login, address.parse().unwrap(), &config).err().unwrap()
        };
        let known = |address| refusal(address, "RIALTCA326").1;
        assert!(known("10.1.0.7").ends_with("sessions that have them: RIALTOA326, RIALT1A326"));
        assert!(known("10.2.0.7").ends_with("sessions that have them: RIALT2A326"));
        // A feed that has not begun: its clients try again.
        two.set_session(None);
        let soon = (SESSION_NOT_AVAILABLE, "RIALT2A326 has no snapshots now".into());
        assert_eq!(refusal("10.2.0.7", "RIALT2A326"), soon);
        let admit = |address: &str| desks.admit(address.parse().unwrap());
        assert!(admit("10.1.0.7") && admit("10.2.0.7") && !admit("10.3.0.7"));
    }
}
