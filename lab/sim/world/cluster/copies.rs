//! Backups of a node's data directory, and the ways in which they come back.

use super::{Cluster, Machine, World};
use rialto_node::cluster::Survivor;
use rialto_node::cluster::home::{self, Identity};
use rialto_node::cluster::rules::BIRTH_AT;
use rialto_node::day::{AfterLoss, Loss};
use rialto_store::original::{self, RENEW_NS};
use rialto_store::{Storage, day_names, make_dir, newest_days};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const NO_FAULTS: &str = "a simulated disk without faults";

/// The files of a data directory at the time `taken_at`.
pub(super) struct Backup {
    files: BTreeMap<PathBuf, Vec<u8>>,
    taken_at: u64,
}

/// How a backup comes back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    /// Into an emptied directory.
    Copied,
    /// Over the directory, into the files that are there: `rsync --inplace --delete`.
    WrittenOver,
    /// As `rialto restore` does it: without the files of the process, and with a declared loss.
    Restored,
    /// The whole disk goes back, so no file shows it.
    Snapshot,
}

impl World<'_, Cluster> {
    /// Copies the data directory of the machine `index`, whether its node runs or not.
    pub(super) fn back_up(&mut self, index: usize) {
        // A node of an earlier set of voters would wait for voters that are gone.
        if !self.cast.plan.changes_voters {
            let files = self.machines[index].data_files();
            self.cast.members[index].backup = Some(Backup { files, taken_at: self.now });
        }
    }

    /// Puts its backup on the machine `index`, which is down.
    pub(super) fn put_back(&mut self, index: usize) {
        let Some(backup) = self.cast.members[index].backup.take() else { return };
        let machine = &self.machines[index];
        let (files, data) = (machine.host.outside(), &machine.config.data);
        let mut way =
            self.cast.dice.pick(&[Way::Copied, Way::WrittenOver, Way::Restored, Way::Snapshot]);
        let has_new_mark = machine.marked_at >= backup.taken_at.max(machine.troubled_at) + RENEW_NS;
        if way == Way::WrittenOver && !has_new_mark {
            way = Way::Copied;
        }
        machine.replace_data(backup, way);
        // A snapshot keeps the mark, so only voters that remember more can find it.
        let (id, saves) = (index as u8 + 1, machine.survivor().map(|file| file.saves()));
        let remembers = |voter: u8| {
            let file = self.machines[usize::from(voter) - 1].survivor();
            voter == id || file.map(|file| file.memory().saves_of(id).saturating_sub(10)) > saves
        };
        let has_mark = files.exists(&data.join("original"));
        match way {
            Way::Snapshot if self.cast.group.voters.iter().all(remembers) => {
                original::renew(files, data);
                for at in BIRTH_AT {
                    files.damage(&data.join("raft"), at as u64, 1);
                }
                self.cast.members[index].stale_file =
                    machine.survivor().and_then(|file| file.voting_id());
                self.cast.counts.add("disks from a snapshot", 1);
            }
            Way::Restored => {
                if let Some(day) = newest_days(files, data).expect(NO_FAULTS).0 {
                    Loss { incarnation: 0, market: AfterLoss::Open }
                        .declare(files, &day)
                        .expect(NO_FAULTS);
                    home::set_incomplete(files, data, true).expect(NO_FAULTS);
                }
                self.cast.counts.add("disks from a restore", 1);
            }
            _ if has_mark && original::copy_id(files, data).is_none() => {
                machine.violate("a copy is not recognised", format!("{way:?}"));
            }
            _ => self.cast.counts.add("disks from a backup", 1),
        }
        machine.note(|_| format!("its data come back: {way:?}"));
    }
}

impl Machine<'_> {
    /// The files of its data directory and of its days.
    fn data_files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let (files, data) = (self.host.outside(), &self.config.data);
        let days = day_names(files, data).expect(NO_FAULTS).into_iter().map(|day| data.join(day));
        let of_dir = |dir: PathBuf| {
            files.look_at_all(&dir).into_iter().map(move |(name, bytes)| (dir.join(name), bytes))
        };
        days.chain([data.clone()]).flat_map(of_dir).collect()
    }

    fn replace_data(&self, mut backup: Backup, way: Way) {
        let (files, data) = (self.host.outside(), &self.config.data);
        if way == Way::WrittenOver {
            for day in day_names(files, data).expect(NO_FAULTS) {
                self.remove(&data.join(day));
            }
            for path in self.data_files().keys().filter(|path| !backup.files.contains_key(*path)) {
                files.unlink(path).expect(NO_FAULTS);
            }
        } else {
            self.remove(data);
        }
        if way == Way::Restored {
            let is_local =
                |path: &Path| ["raft", "original", "hot"].iter().any(|name| path.ends_with(name));
            backup.files.retain(|path, _| !is_local(path));
        }
        for (path, bytes) in backup.files {
            make_dir(files, path.parent().expect("a file")).expect(NO_FAULTS);
            files.put(&path, &bytes).expect(NO_FAULTS);
        }
    }

    /// Removes a directory, if it is there.
    pub(super) fn remove(&self, dir: &Path) {
        if self.host.outside().exists(dir) {
            self.host.outside().remove_all(dir).expect(NO_FAULTS);
        }
    }

    /// The node's Raft file, as its next start would find it.
    pub(super) fn survivor(&self) -> Option<Survivor> {
        let (files, data) = (self.host.outside(), &self.config.data);
        Identity::read(files, data).ok()??.survivor(files, data, &self.host.hot()).ok()?
    }
}
