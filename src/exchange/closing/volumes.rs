//! Each firm's volume, for its tier of fees on later days: the lines `volume` of the closing file.

use crate::Exchange;
use crate::genesis::Volume;

/// Those that Genesis has, then those of this day. None in a day without fees. O(volumes + firms x symbols + open orders).
pub(super) fn volumes(exchange: &Exchange) -> Vec<Volume> {
    let (trading, roster) = (&exchange.genesis().trading, exchange.roster());
    if trading.fees.is_none() {
        return Vec::new();
    }
    let firms = 0..roster.firms.len() as u16;
    let mut executed: Vec<u64> = firms.map(|firm| exchange.executed_by(firm)).collect();
    // That count includes open shares.
    for order in exchange.open_views() {
        let firm = roster.accounts[usize::from(order.account.0)].firm;
        executed[usize::from(firm)] -= u64::from(order.open.0);
    }
    let today = roster.firms.iter().zip(executed).filter(|(_, shares)| *shares > 0);
    let date = trading.lasting.date;
    let today = today.map(|(firm, shares)| Volume { firm: firm.name, date, shares });
    trading.volumes.iter().copied().chain(today).collect()
}
