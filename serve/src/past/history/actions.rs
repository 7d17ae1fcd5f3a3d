//! The splits and dividends that follow a day, as a small file that stays when the exchange's day is removed.
//!
//! Previous closes and average prices need them. A day without any has no file. They take effect with a new date: a
//! second day of the same date has them again, in its own file.

use rialto_base::types::{Price, Symbol};
use rialto_exchange::closing::{Closing, CorporateAction};
use rialto_store::data_dir;
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::Path;

/// Name of the file, among a day's private ones.
pub const FILE: &str = "actions.json";

#[derive(Serialize, Deserialize)]
struct Written {
    symbol: String,
    new: u32,
    old: u32,
    /// In 1/10,000.
    per_share: u32,
}

/// What the exchange has noted in a day's directory; `None` where it has not, or the file is damaged.
pub fn closing(dir: &Path) -> Option<Closing> {
    Closing::decode(&std::fs::read(dir.join(data_dir::CLOSING)).ok()?).ok()
}

/// Writes the file into `dir` if any of `actions` takes effect, and returns when the disk has it.
pub fn write(dir: &Path, actions: &[CorporateAction]) -> anyhow::Result<()> {
    let written = actions.iter().filter(|action| action.done).map(|action| Written {
        symbol: action.symbol.text(),
        new: action.new,
        old: action.old,
        per_share: action.per_share.0,
    });
    let written: Vec<Written> = written.collect();
    if !written.is_empty() {
        let mut file = std::fs::File::create(dir.join(FILE))?;
        file.write_all(&serde_json::to_vec(&written)?)?;
        file.sync_all()?;
    }
    Ok(())
}

/// Those after `day`, without their price. `data`: the services' directory.
pub fn read(data: &Path, day: &str) -> anyhow::Result<Vec<CorporateAction>> {
    let path = data.join("private/days").join(day).join(FILE);
    let written: Vec<Written> = super::costs::read(&path)?.unwrap_or_default();
    let actions = written.into_iter().map(|Written { symbol, new, old, per_share }| {
        let symbol = Symbol::new(&symbol).filter(|_| new > 0 && old > 0)?;
        Some(CorporateAction {
            symbol,
            new,
            old,
            per_share: Price(per_share),
            price: None,
            done: true,
        })
    });
    actions.collect::<Option<_>>().ok_or_else(|| anyhow::anyhow!("{} is damaged", path.display()))
}
