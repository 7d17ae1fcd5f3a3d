//! The audit chain of a machine, as an auditor checks it at the end of a run.
//!
//! Each day that is over has a last seal of the venue's key. That seal is about all commands of the day, however often the sealer
//! was interrupted, and it names the last seal of the day before.

use super::Machine;
use crate::plan::keys::AUDIT_KEY;
use rialto_exchange::genesis::{Link, SealFormat};
use rialto_replay::chain::{Hasher, Key, Progress, Seal, SealState};
use rialto_store::{FoundDay, LogIndex, all_days};
use std::error::Error;

impl Machine<'_> {
    /// Reads the command log of each day that is over.
    pub(super) fn check_seals(&self) {
        let days = all_days(self.host.outside(), &self.config.data).unwrap_or_default();
        let mut before: Option<Link> = None;
        for day in &days {
            let checked = match day.ended {
                Some(_) => self.check_seal(day, before).map(Some),
                None => Ok(None),
            };
            match checked {
                Ok(link) => before = link,
                Err(what) => {
                    return self.violate("a day has a wrong seal", format!("{}: {what}", day.date));
                }
            }
        }
    }

    /// `before`: the link to the day before, if this machine has that day and it has ended. Returns the link to `day`.
    fn check_seal(&self, day: &FoundDay, before: Option<Link>) -> Result<Link, Box<dyn Error>> {
        let seal = Seal::read(self.host.outside(), &day.dir)?.ok_or("it has none")?;
        let statement = &seal.statement;
        let mut commands = self.host.view(&day.dir)?.log(LogIndex::Command).reader()?;
        let mut hasher = Hasher::behind(Progress::none(SealFormat::Two));
        while let Some(command) = commands.next()? {
            hasher.add(&command);
        }
        let is_right = seal.key == Key::new(&AUDIT_KEY).public()
            && statement.state == SealState::Ended
            && statement.progress == hasher.progress()
            && before.is_none_or(|link| link == statement.previous);
        if !is_right {
            return Err(format!(
                "{statement:?}, expected {:?} after {before:?}",
                hasher.progress()
            )
            .into());
        }
        let name = rialto_base::types::Alpha::new(&day.date).ok_or("its name is too long")?;
        Ok(Link { day: name, digest: statement.digest() })
    }
}
