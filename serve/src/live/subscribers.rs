//! Who may have the feed, from the file that the exchange leaves in its data directory.
//!
//! Until there is one, the services' own configuration counts.

use rialto_control::config::{Config, subscribers_of_file};
use rialto_path::retransmitter::Subscribers;
use rialto_store::data_dir;
use std::io::ErrorKind;
use std::path::PathBuf;

/// Keeps a list equal to the file.
pub struct PublishedSubscribers {
    /// The list.
    pub list: Subscribers,
    path: PathBuf,
    /// What the last look found: the file, or why it cannot be read.
    seen: Result<String, ErrorKind>,
}

impl PublishedSubscribers {
    /// Reads the file of the exchange that `config` names.
    pub fn new(config: &Config) -> PublishedSubscribers {
        let mut published = PublishedSubscribers {
            list: Subscribers::new(config.subscribers([])),
            path: config.data.join(data_dir::SUBSCRIBERS),
            seen: Err(ErrorKind::NotFound),
        };
        published.look();
        published
    }

    /// Reads the file again. If it cannot be used, the list stays, and the log says so once.
    pub fn look(&mut self) {
        let found = std::fs::read_to_string(&self.path).map_err(|error| error.kind());
        if self.seen == found {
            return;
        }
        self.seen = found;
        let text = self.seen.as_ref().map_err(ErrorKind::to_string);
        match text.and_then(|text| subscribers_of_file(text).ok_or_else(|| "is damaged".into())) {
            Ok(networks) => self.list.set(networks),
            Err(why) => tracing::warn!(
                "{}: {why}. The feed goes to the hosts that were known before",
                self.path.display()
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_follows_the_exchange_and_a_damaged_file_opens_nothing() {
        let home = tempfile::tempdir().unwrap();
        let text = include_str!("../../../rialto.toml");
        let config = Config::parse(&home.path().join("rialto.toml"), text).unwrap();
        let mut published = PublishedSubscribers::new(&config);
        let list = published.list.clone();
        let has = || [[127, 0, 0, 1], [10, 1, 0, 1], [10, 2, 0, 1]].map(|host| list.has(host));
        assert_eq!(has(), [true, false, false]);
        std::fs::create_dir(&config.data).unwrap();
        for (text, expected) in [
            ("10.1.0.0/16\n127.0.0.0/8\n", [true, true, false]),
            ("10.2.0.0/1", [true, true, false]),
            ("10.2.0.0/16\n127.0.0.0/8\n", [true, false, true]),
        ] {
            std::fs::write(&published.path, text).unwrap();
            published.look();
            assert_eq!(has(), expected, "{text}");
        }
    }
}
