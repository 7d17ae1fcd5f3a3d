//! Closing a day's logs after its agents are gone.
//!
//! Consumes the day and where its engine stood; leaves the archive complete and, when the day is over, its
//! balances and its end noted. Must not know agents or configurations.

use super::closing;
use crate::StartError;
use rialto_path::board::EngineStatus;
use rialto_replay::chain::{Seal, SealState, Sealer};
use rialto_store::{Day, Storage, StoreError, newest_days};
use std::path::Path;
use std::sync::Arc;

/// Ends work on a day after its agents are gone: archives what is left and says so; when the day is
/// over (`over`: where its engine stood), notes its balances and that it ended, and gives its hot tier
/// back. False: the archive lacks something, and an ended day will be opened once more.
pub fn close_day(day: Day, over: Option<&EngineStatus>) -> Result<bool, StoreError> {
    close_sealed_day(day, over, None)
}

/// The same for a day with a sealer. The last seal is written before the day is noted as ended. So every ended day has
/// had its seal, and none is ever sealed later.
pub fn close_sealed_day(
    day: Day,
    over: Option<&EngineStatus>,
    sealer: Option<Sealer>,
) -> Result<bool, StoreError> {
    if !day.seal()? {
        return Ok(false);
    }
    if let Some(mut sealer) = sealer {
        sealer.finish(if over.is_some() { SealState::Ended } else { SealState::Open })?;
    }
    let Some(status) = over else { return Ok(true) };
    if let Some(left) = status.closing() {
        closing::write(day.storage(), day.dir(), left)?;
    }
    day.note_ended(status.state_hash().1)?;
    if let Err(error) = day.retire_hot() {
        // The next start gives it back.
        tracing::warn!("the hot tier of an ended day cannot be removed: {error}");
    }
    Ok(true)
}

/// Notes the newest day in `data` as ended if it has its last seal. A start must not open that day: it would add commands.
pub fn finish_sealed(storage: &Arc<dyn Storage>, data: &Path) -> Result<(), StartError> {
    if let Some(day) = newest_days(&**storage, data)?.0.filter(|day| day.ended.is_none())
        && let Ok(Some(Seal { statement, .. })) = Seal::read(&**storage, &day.dir)
        && (statement.state, &statement.day) == (SealState::Ended, &day.date)
    {
        let left = closing::of_day(storage, &day, true)?;
        if left.close == rialto_exchange::closing::Close::Over {
            tracing::warn!(
                "day {} has its last seal, and lacked the file `ended`. Check it with `rialto days verify`",
                day.date
            );
            Day::note_ended_in(&**storage, &day.dir, left.state_hash)?;
        }
    }
    Ok(())
}
