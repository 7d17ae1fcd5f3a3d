//! Whether a file's split or dividend has happened on an earlier day. The venue's record of acts begins anew each day, and would
//! do it again.

use super::Row;
use rialto_base::types::Nanos;
use rialto_exchange::act::Deed;
use rialto_exchange::closing::{Closing, CorporateAction};
use rialto_store::data_dir;
use std::fs::DirEntry;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

fn is_action(row: &&Row) -> bool {
    matches!(row.deed, Deed::Split { .. } | Deed::Dividend { .. })
}

fn has_done(action: &CorporateAction, deed: Deed) -> bool {
    action.done
        && match deed {
            Deed::Split { symbol, new, old } => {
                let times = |a: u32, b: u32| u64::from(a) * u64::from(b);
                symbol == action.symbol
                    && new != old
                    && times(new, action.old) == times(old, action.new)
            }
            Deed::Dividend { symbol, per_share } => {
                (symbol, per_share) == (action.symbol, action.per_share) && per_share.0 > 0
            }
            _ => false,
        }
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|file| file.modified()).ok()
}

/// The first row of the table `file` that may repeat an earlier day's act, and why. `data` has the venue's days, if this host
/// does. `midnight` is that of the open day. Reads the closing file of each day that has ended since the table was saved.
pub fn repeated(
    rows: &[Row],
    file: &Path,
    data: Option<&Path>,
    midnight: Nanos,
) -> Option<(u64, String)> {
    let (first, saved) = (rows.iter().find(is_action)?, modified(file)?);
    let entries = data.and_then(|data| data.read_dir().ok()).into_iter().flatten().flatten();
    let is_day = |entry: &DirEntry| entry.file_name().to_str().is_some_and(rialto_store::is_day);
    let days = Vec::from_iter(entries.filter(is_day));
    if days.is_empty() {
        let is_older = saved.duration_since(UNIX_EPOCH).ok()?.as_nanos() < midnight.0.into();
        let why = "the file is older than this trading day, and this host cannot see whether an earlier day has had this act";
        return is_older.then(|| (first.line, why.into()));
    }
    days.iter().find_map(|day| {
        let path = day.path().join(data_dir::CLOSING);
        modified(&path).filter(|closed| *closed > saved)?;
        let actions = Closing::decode(&std::fs::read(path).ok()?).ok()?.actions;
        let row = rows.iter().find(|row| actions.iter().any(|it| has_done(it, row.deed)))?;
        let day = day.file_name();
        Some((
            row.line,
            format!("day {} has had this act, and the file has not changed since", day.display()),
        ))
    })
}
