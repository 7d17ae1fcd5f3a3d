//! The services by name, which of them a process runs (`--only`), and the locks that keep two processes from running the
//! same one.

use crate::config::{Config, Reports};
use crate::disk::database::private_directory;
use anyhow::{Context, bail};
use rustix::fs::{FlockOperation, flock};
use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;
use std::str::FromStr;

/// What can run in a process of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Service {
    /// The listener `serve.public`.
    Public,
    /// The listener `serve.trade`, and the firms' sessions.
    Trade,
    /// The multicast feeds, and the snapshot server: only a feed's thread can make its snapshots.
    Feeds,
    /// Trades for SQL, and the files of past days.
    Store,
    /// Reports for settlement.
    Report,
    /// The reports in PostgreSQL.
    Postgres,
    /// The listener `serve.metrics`.
    Metrics,
    /// The listener `serve.operate`.
    Operate,
    /// FIX, SoupBinTCP and drop copies.
    Gateways,
}

impl Service {
    /// All of them.
    pub const ALL: [Service; 9] = {
        use Service::*;
        [Public, Trade, Feeds, Store, Report, Postgres, Metrics, Operate, Gateways]
    };

    /// Its name in `--only`, in files and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Service::Public => "public",
            Service::Trade => "trade",
            Service::Feeds => "feeds",
            Service::Store => "store",
            Service::Report => "report",
            Service::Postgres => "postgres",
            Service::Metrics => "metrics",
            Service::Operate => "operate",
            Service::Gateways => "gateways",
        }
    }

    /// Why the configuration leaves it nothing to do; `None` = it is switched on.
    pub fn why_off(self, config: &Config) -> Option<&'static str> {
        match self {
            Service::Trade if config.keys.is_empty() => Some("there is no [[serve.key]]"),
            Service::Store if !config.store => Some("serve.store is false"),
            Service::Report if config.reports == Reports::Off => Some("serve.reports is \"off\""),
            Service::Postgres if config.postgres.is_none() => Some("there is no [serve.postgres]"),
            Service::Metrics if config.metrics.is_none() => Some("serve.metrics is not set"),
            Service::Operate if config.operate.is_none() => Some("serve.operate is not set"),
            Service::Gateways if config.tcp.listen.is_empty() => {
                Some("there is no [[serve.login]]")
            }
            _ => None,
        }
    }
}

/// The services of one process. By default all.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Selection(Option<BTreeSet<Service>>);

impl FromStr for Selection {
    type Err = String;

    /// Names with commas between them.
    fn from_str(text: &str) -> Result<Selection, String> {
        let mut services = BTreeSet::new();
        for name in text.split(',').map(str::trim) {
            match Service::ALL.into_iter().find(|service| service.name() == name) {
                Some(service) => services.extend([service]),
                None if name == "api" => services.extend([Service::Public, Service::Trade]),
                None => {
                    let names = Service::ALL.map(Service::name).join(", ");
                    return Err(format!(
                        "there is no service {name:?}; there are {names}, and api for public and trade"
                    ));
                }
            }
        }
        Ok(Selection(Some(services)))
    }
}

impl Selection {
    /// True without `--only`.
    pub fn is_all(&self) -> bool {
        self.0.is_none()
    }

    /// True when the service belongs to this process, whether it is switched on or not.
    pub fn has(&self, service: Service) -> bool {
        self.0.as_ref().is_none_or(|services| services.contains(&service))
    }

    /// True when it runs in this process.
    pub fn runs(&self, service: Service, config: &Config) -> bool {
        self.has(service) && service.why_off(config).is_none()
    }

    /// An error when the process would do nothing.
    pub fn check(&self, config: &Config) -> anyhow::Result<()> {
        let reasons: Option<Vec<_>> =
            self.services().map(|service| service.why_off(config)).collect();
        match reasons {
            Some(reasons) => bail!("--only: nothing to run, because {}", reasons.join(" and ")),
            None => Ok(()),
        }
    }

    fn services(&self) -> impl Iterator<Item = Service> {
        Service::ALL.into_iter().filter(|service| self.has(*service))
    }

    /// Names of the saved states of the records and of the delayed records; `None` = the process needs no records. Each
    /// pair belongs to one service, so two processes never have the same. Trading has the names of a process that runs
    /// everything, and so restarts fast when the services are split or joined.
    pub fn states(&self) -> Option<[&'static str; 2]> {
        let states = [
            (Service::Trade, ["records", "delayed"]),
            (Service::Public, ["public-records", "public-delayed"]),
            (Service::Metrics, ["metrics-records", "metrics-delayed"]),
            (Service::Operate, ["operate-records", "operate-delayed"]),
        ];
        states.into_iter().find(|(service, _)| self.has(*service)).map(|(_, names)| names)
    }

    /// Locks the services in `data` (`serve.data`) while the files are open. An error names a service that another process
    /// has.
    ///
    /// Processes without `--only` share their locks: the second one waits for the feeds and the databases, as a standby.
    /// Such a process also shows market data when `data` cannot be written.
    pub fn lock(&self, data: &Path) -> anyhow::Result<Vec<File>> {
        let how = match self.is_all() {
            true => FlockOperation::NonBlockingLockShared,
            false => FlockOperation::NonBlockingLockExclusive,
        };
        let mut locks = Vec::new();
        for name in self.services().map(Service::name) {
            let file = match open_lock(data, name) {
                Err(_) if self.is_all() => continue,
                opened => opened?,
            };
            match flock(&file, how) {
                Err(rustix::io::Errno::WOULDBLOCK) => bail!(
                    "the service {name} runs already: another rialto-serve has it in {} (serve.data). Give each \
                     process other services with --only",
                    data.display()
                ),
                Err(_) if self.is_all() => {}
                locked => {
                    locked.with_context(|| format!("{}: cannot lock a file", data.display()))?
                }
            }
            locks.push(file);
        }
        Ok(locks)
    }
}

fn open_lock(data: &Path, name: &str) -> anyhow::Result<File> {
    let path = private_directory(data)?.join(format!("service-{name}.lock"));
    let file = File::options().create(true).read(true).append(true).open(&path);
    file.with_context(|| format!("{}: cannot be opened", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(names: &str) -> Selection {
        names.parse().unwrap()
    }

    #[test]
    fn no_service_runs_twice() {
        let dir = tempfile::tempdir().unwrap();
        let lock = |selection: Selection| selection.lock(dir.path()).map_err(|e| e.to_string());
        let held = (lock(only("api")).unwrap(), lock(only("store, feeds")).unwrap());
        assert!(lock(only("report,trade")).unwrap_err().contains("service trade runs already"));
        assert!(lock(Selection::default()).is_err() && lock(only("report")).is_ok());
        drop(held);
        let _all = (lock(Selection::default()).unwrap(), lock(Selection::default()).unwrap());
        assert!(lock(only("report")).is_err());
    }

    #[test]
    fn each_process_saves_states_of_its_own() {
        let names = Service::ALL.iter().filter_map(|service| only(service.name()).states());
        assert_eq!(names.flatten().collect::<BTreeSet<_>>().len(), 8);
        assert_eq!(only("api").states(), Selection::default().states());
        assert!("feeds,".parse::<Selection>().unwrap_err().contains("public, trade, feeds"));
    }
}
