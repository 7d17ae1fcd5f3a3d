//! Keeps the cards' settings through the start of a venue.
//!
//! A driver may rebuild its rings when it gets its first XDP program, or loses its last one. i40e then turns adaptive interrupt
//! moderation on again (`i40e_alloc_rings`), which delays a frame by up to 126 us. A start tunes no card by itself: it only sets
//! again what was right before it, or what `configure` has set since the boot.

use super::plan::Setting;
use super::{Record, STAGES, boot, set};
use crate::doctor::Host;
use crate::machine::Machine;
use crate::needs::{HostOptions, Needs};
use crate::surface::{Key, Live};
use rialto_control::config::Config;
use std::path::Path;

/// The cards before a start attaches its XDP programs.
pub struct BeforeAttach {
    surface: Live,
    machine: Machine,
    needs: Needs,
    /// What was not as wanted, and nobody has asked for.
    untuned: Vec<Key>,
}

/// What `configure` would change on the cards now, in its order.
fn faults(host: &Host) -> Vec<Setting> {
    let stages = STAGES.iter().filter(|stage| stage.is_of_cards());
    stages.flat_map(|stage| stage.plan(host).settings).collect()
}

impl BeforeAttach {
    /// Reads the cards of this host, with some dozen ioctls for each.
    pub fn here(config: &Config) -> BeforeAttach {
        let needs = Needs::of(config, Default::default(), &HostOptions::default());
        let machine = Machine::here(&needs.hot, &needs.data);
        BeforeAttach::new(Live::host(), machine, needs, &config.host.state)
    }

    /// `record`: the file of `configure`. Only its keys count, so it need not be trusted.
    pub(crate) fn new(
        surface: Live,
        machine: Machine,
        needs: Needs,
        record: &Path,
    ) -> BeforeAttach {
        let record = std::fs::read(record).ok();
        let record = record.and_then(|bytes| serde_json::from_slice::<Record>(&bytes).ok());
        let configured = record.filter(|it| it.boot == boot(&surface)).map(|it| it.entries);
        let is_untuned = |key: &Key| configured.iter().flatten().all(|entry| entry.key != *key);
        let faults = faults(&Host::new(&surface, &machine, &needs));
        let untuned = faults.into_iter().map(|setting| setting.key).filter(is_untuned).collect();
        BeforeAttach { surface, machine, needs, untuned }
    }

    /// Sets again what was undone, and returns a sentence for each such setting. Call it before the privileges go.
    pub fn restore(self) -> Vec<String> {
        let host = Host::new(&self.surface, &self.machine, &self.needs);
        let undone = faults(&host).into_iter().filter(|it| !self.untuned.contains(&it.key));
        let restore = |Setting { key, kind, current, wanted }| {
            let outcome = match set(&self.surface, &key, kind, &wanted) {
                Ok(()) => format!("It is {wanted} again"),
                Err(refusal) => format!(
                    "It cannot be set to {wanted} again, so orders may be slower: {}",
                    refusal.text()
                ),
            };
            format!("{key} was {current} after the XDP program was attached. {outcome}")
        };
        undone.map(restore).collect()
    }
}
