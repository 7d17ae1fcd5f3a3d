//! The files of a day's fees, its busts, and the orders that it leaves to the next day.

use super::acts::export;
use super::balances::{Balances, Side, decimal};
use super::files::{Draft, FilesError, plain, side};
use super::rows::Rows;
use rusqlite::Connection;
use std::collections::BTreeMap;
use std::path::Path;

/// The files, each with its header line.
pub const FILES: [(&str, &str); 3] = [
    ("fees.csv", "day,firm,account,schedule,liquidity,executions,shares,amount,fees,rebates,net"),
    (
        "busts.csv",
        "day,seq,time,match_number,firm,account,session,symbol,side,quantity,price,fee,order_id",
    ),
    (
        "carried.csv",
        "day,firm,account,session,symbol,side,leaves,price,stop_price,peak,hidden,last_date,reference,urn,\
         client_order,client_order_id,order_id",
    ),
];

/// By account and liquidity: executions, shares, amount, fees, rebates. Cash is in 1/10,000.
#[derive(Debug, Default)]
pub struct FeeSums(BTreeMap<(String, String), [i128; 5]>);

impl FeeSums {
    /// Adds one side of a match.
    pub fn add(&mut self, liquidity: &str, side: &Side) {
        self.count(liquidity, side, 1);
    }

    /// `sign`: -1 for a bust.
    fn count(&mut self, liquidity: &str, side: &Side, sign: i128) {
        let sums = self.0.entry((side.account.clone(), liquidity.into())).or_default();
        let (shares, fee) = (i128::from(side.quantity), i128::from(side.fee));
        let more = [1, shares, shares * i128::from(side.price), fee.max(0), -fee.min(0)];
        sums.iter_mut().zip(more).for_each(|(sum, more)| *sum += sign * more);
    }
}

/// Writes the files into `dir`. `fees` and `balances` have all executions; the busts are taken out of them, and the venue's
/// account gets the fees.
pub fn write(
    db: &Connection,
    dir: &Path,
    day: &str,
    rows: &Rows,
    (mut fees, balances): (FeeSums, &mut Balances),
) -> Result<(), FilesError> {
    export(db, dir, "busts ORDER BY seq", FILES[1], |row| {
        let busted = side(row)?;
        fees.count("busted", &busted, -1);
        balances.execute(Side { quantity: -busted.quantity, fee: -busted.fee, ..busted });
        Ok(())
    })?;
    let lasting = "orders WHERE state = 'open' AND last_date IS NOT NULL ORDER BY seq";
    export(db, dir, lasting, FILES[2], |_| Ok(()))?;

    let mut out = Draft::new(dir, FILES[0].0, FILES[0].1)?;
    if let Some(rates) = &rows.genesis().trading.fees {
        let roster = rows.roster();
        let name = |account: &rialto::exchange::roster::Account| account.name.text();
        let schedules = roster.accounts.iter().map(|of| (name(of), rates.of_firm(of.firm).name));
        let schedules: BTreeMap<_, _> = schedules.collect();
        let mut collected = 0;
        for ((account, liquidity), [count, shares, amount, paid, rebates]) in fees.0 {
            let firm = balances.firms.get(&account).cloned().unwrap_or_default();
            let schedule = schedules.get(&account).map(|name| plain(&name.text()));
            let names = [day.into(), firm, account, schedule.unwrap_or_default(), liquidity];
            let cash = [amount, paid, rebates, paid - rebates].map(decimal);
            out.line(&[&names[..], &[count, shares].map(|n| n.to_string()), &cash].concat())?;
            collected += paid - rebates;
        }
        if let Some(venue) = roster.accounts.get(usize::from(rates.account.0)) {
            balances.cash.entry(name(venue)).or_default().fees -= collected;
        }
    }
    Ok(out.finish()?)
}
