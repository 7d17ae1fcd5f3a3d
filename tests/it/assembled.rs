//! A venue as its configuration makes it: days, snapshots, repair and all, on one thread, with a network in
//! memory and a clock that is moved by hand. For tests of what [`crate::venue::Venue`] leaves out; its agents are
//! reached through [`Assembly`] only.
#![allow(clippy::disallowed_types)] // it uses released views, as older programs do

use rialto::agent::Agent;
use rialto::clock::{Clock, ManualClock};
use rialto::config::Config;
use rialto::gateway::Entropy;
use rialto::net::{AnyPort, MemoryNetwork};
use rialto::store::Storage;
use rialto::topology::{Assembly, Ports, StartError, Surroundings, Switch, assemble_behind};
use rialto::types::*;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A host, and the process of a venue on it, dead or alive.
pub struct Assembled {
    pub network: MemoryNetwork,
    pub clock: ManualClock,
    pub config: Config,
    pub files: Arc<dyn Storage>,
    /// Where the hot tier of a new day lies.
    pub hot: PathBuf,
    pub process: Option<Assembly>,
}

impl Assembled {
    /// A host without a process.
    pub fn new(config: Config, files: Arc<dyn Storage>, hot: &Path, now: Nanos) -> Assembled {
        let (network, clock) = (MemoryNetwork::new(), ManualClock::new(now));
        Assembled { network, clock, config, files, hot: hot.to_path_buf(), process: None }
    }

    pub fn now(&self) -> Nanos {
        self.clock.now()
    }

    /// The running process.
    pub fn venue(&self) -> &Assembly {
        self.process.as_ref().expect("the venue is up")
    }

    /// The process starts.
    pub fn start(&mut self) -> Result<(), StartError> {
        self.start_behind(&Switch::on())
    }

    /// The process starts with a front that is silent until `switch` is turned on.
    pub fn start_behind(&mut self, switch: &Switch) -> Result<(), StartError> {
        assert!(self.process.is_none());
        let (network, feed) = (&self.network, &self.config.feed);
        let surroundings = Surroundings {
            clock: self.clock.clone(),
            storage: self.files.clone(),
            hot: self.hot.clone(),
            ports: Ports {
                gateway: AnyPort::Memory(network.bind(self.config.gateway.listen).unwrap()),
                feed: AnyPort::Memory(network.multicast_sender(feed.interface).unwrap()),
                repair: AnyPort::Memory(network.bind(feed.repair).unwrap()),
            },
            entropy: Entropy::seeded(self.now().0),
        };
        self.process = Some(assemble_behind(&self.config, surroundings, switch)?);
        Ok(())
    }

    /// One duty cycle of every agent that runs, in flow order; what they did.
    pub fn cycle(&mut self) -> usize {
        let now = self.now();
        let Some(venue) = &mut self.process else { return 0 };
        let mut done = 0;
        for placed in &mut venue.agents {
            done += placed.agent.duty_cycle(now);
        }
        done + venue.preparer.as_mut().map_or(0, |preparer| preparer.duty_cycle(now))
    }

    /// The agents' rare work.
    pub fn housekeeping(&mut self) {
        let now = self.now();
        for placed in self.process.iter_mut().flat_map(|venue| &mut venue.agents) {
            placed.agent.housekeeping(now);
        }
    }
}
