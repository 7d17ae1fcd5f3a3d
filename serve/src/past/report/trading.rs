//! The files of a day's fees, its busts, and the orders that it leaves to the next day.

use super::balances::{Balances, Sums, Totals, decimal};
use super::form::{Draft, plain};
use super::reading::Reading;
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
         client_order,client_order_id,order_id,short,first_order_id",
    ),
];

/// Writes the statement of fees into `dir`. It has no rows at a venue without fees.
pub fn write_fees(
    dir: &Path,
    day: &str,
    reading: &Reading,
    totals: &Totals,
    balances: &Balances,
) -> std::io::Result<()> {
    let mut out = Draft::new(dir, FILES[0].0, FILES[0].1)?;
    if let Some(rates) = &reading.genesis().trading.fees {
        let accounts = reading.roster().accounts.iter();
        let schedules = accounts.map(|of| {
            (reading.roster().numbers.shown(of.name).text(), rates.of_firm(of.firm).name)
        });
        let schedules: BTreeMap<_, _> = schedules.collect();
        let mut fees = BTreeMap::<_, Sums>::new();
        for (of, sums) in &totals.traded {
            fees.entry((of.account.as_str(), of.liquidity)).or_default().add(sums);
        }
        for ((account, liquidity), Sums { sides, shares, amount, fees, rebates }) in fees {
            let firm = balances.firms.get(account).cloned().unwrap_or_default();
            let schedule = schedules.get(account).map(|name| plain(&name.text()));
            let names =
                [day.into(), firm, account.into(), schedule.unwrap_or_default(), liquidity.into()];
            let cash = [amount, fees, rebates, fees - rebates].map(decimal);
            out.line(&[&names[..], &[sides, shares].map(|n| n.to_string()), &cash].concat())?;
        }
    }
    out.finish()
}
