//! The scenes of operators: many accounts, many symbols, a long file of acts.

use super::founded::{FIRMS, FIRST_ACCOUNT, Founded};
use super::timing::thrice;
use super::{Result, Stage};
use std::fmt::Write;

pub fn accounts(stage: &mut Stage, count: u64) -> Result<()> {
    founding(stage, 100, count)
}

pub fn symbols(stage: &mut Stage, count: u64) -> Result<()> {
    founding(stage, count, FIRMS)
}

/// The floor of each row is the same command on the smallest venue, and a bare reading of the tables.
fn founding(stage: &mut Stage, symbols: u64, accounts: u64) -> Result<()> {
    let [smallest, venue] =
        [Founded::new(stage, 1, FIRMS)?, Founded::new(stage, symbols, accounts)?];
    let measure = |venue: &Founded| {
        let check = thrice(|| venue.timed("config check"))?;
        let (mut run, first_start) = venue.run()?;
        let act = format!("admin limit {FIRST_ACCOUNT} --operator OP-1");
        let act = thrice(|| venue.timed(&act))?;
        run.stop()?;
        let (mut run, restart) = venue.run()?;
        run.stop()?;
        Result::Ok([
            ("founding, init", venue.init),
            ("tables, config check", check),
            ("first start, run", first_start),
            ("restart, run", restart),
            ("one account's limits, admin", act),
        ])
    };
    let reading = venue.table_reading()?;
    for ((name, cost), (_, floor)) in measure(&venue)?.into_iter().zip(measure(&smallest)?) {
        stage.samples.note(name, cost, floor.ns + reading);
    }
    Ok(())
}

/// The floor is a file of one act, and a millisecond for each other one: the venue takes no more than that.
pub fn acts(stage: &mut Stage, count: u64) -> Result<()> {
    let venue = Founded::new(stage, 1, FIRMS)?;
    let (mut run, _) = venue.run()?;
    let mut apply = |count| {
        let mut table = String::from("act,account,limit,value\n");
        for number in 0..count {
            let (account, value) = (FIRST_ACCOUNT + stage.draw(FIRMS), 100 * count + number);
            writeln!(table, "limit,{account},order_quantity_max,{value}")?;
        }
        std::fs::write(venue.dir.join("acts.csv"), table)?;
        venue.timed("admin apply acts.csv --operator OP-1")
    };
    let (one, all) = (apply(1)?, apply(count)?);
    stage.samples.note("a file of acts, admin apply", all, one.ns + (count - 1) as f64 * 1e6);
    Ok(run.stop()?)
}
