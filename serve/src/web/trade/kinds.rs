//! The kinds of orders that a day may offer beyond limit and market orders, and how the exchange is asked for them.

use crate::live::records::Records;
use crate::live::records::accounts::{Kind, Lifetime, Terms};
use crate::live::records::market::Cross as Auction;
use crate::web::http::Problem;
use rialto_base::wire::ouch::Instructions;

/// Which of them a day offers.
#[derive(Clone, Copy, Debug)]
pub struct Offers {
    pub iceberg: bool,
    pub hidden: bool,
    pub stop: bool,
    pub gtt: bool,
    pub gtc: bool,
    /// Orders on open and on close.
    pub auction: bool,
}

impl Offers {
    /// While no day is read. Nothing can be sent then, and the client is to hear that it may ask again.
    pub const ALL: Offers =
        Offers { iceberg: true, hidden: true, stop: true, gtt: true, gtc: true, auction: true };

    /// Those of the records' day.
    pub fn of(records: &Records) -> Offers {
        let day = &records.genesis().trading;
        Offers {
            iceberg: day.icebergs,
            hidden: day.hidden,
            stop: day.stops,
            gtt: day.good_till,
            gtc: day.lasting.orders_max > 0,
            auction: day.auctions.is_some(),
        }
    }

    /// For `order_kinds` of `/v1/limits`.
    pub fn words(self) -> Vec<&'static str> {
        let all = [
            (self.iceberg, "iceberg"),
            (self.hidden, "hidden"),
            (self.stop, "stop"),
            (self.gtt, "gtt"),
            (self.gtc, "gtc"),
            (self.auction, "on_open"),
            (self.auction, "on_close"),
        ];
        all.into_iter().filter_map(|(is_offered, word)| is_offered.then_some(word)).collect()
    }

    /// 400 for an order that asks for more. The exchange would reject it without naming the field.
    pub fn admit(self, terms: &Terms) -> Result<(), Problem> {
        let Kind { peak, stop, hidden } = terms.kind;
        let lifetime = terms.lifetime.unwrap_or(Lifetime::Day);
        let all = [
            (peak.0 != 0, self.iceberg, "peak"),
            (hidden, self.hidden, "hidden"),
            (stop.0 != 0, self.stop, "stop_price"),
            (matches!(lifetime, Lifetime::Seconds(_)), self.gtt, "time_in_force gtt"),
            (lifetime.spans_days(), self.gtc, "time_in_force gtc"),
            (lifetime == Lifetime::OnOpen, self.auction, "time_in_force on_open"),
            (lifetime == Lifetime::OnClose, self.auction, "time_in_force on_close"),
        ];
        let lacking = all.into_iter().filter(|(is_asked, is_offered, _)| *is_asked && !is_offered);
        refuse_by_name(&lacking.map(|(.., name)| name).collect::<Vec<_>>())
    }
}

/// 400 unless there is no name.
pub fn refuse_by_name(names: &[&str]) -> Result<(), Problem> {
    if names.is_empty() {
        return Ok(());
    }
    let names = names.join(", ");
    Err(Problem::bad_request(format!(
        "{names}: not offered here. Nothing was sent to the exchange"
    )))
}

/// True when the day takes the marks of short sales. An older one rejects such an order for its side.
pub fn has_short_sales(records: &Records) -> bool {
    records.genesis().core_version >= 4
}

/// True when the day takes groups for self-match prevention. An older one rejects such an order as malformed.
pub fn has_groups(records: &Records) -> bool {
    records.genesis().core_version >= 6
}

/// The time in force of an order for the auction of the symbol's call; `None` = the symbol is in no call.
pub fn lifetime_in_call(records: &Records, terms: &Terms) -> Option<Lifetime> {
    let symbol = records.market.symbol(records.accounts.locate(terms.symbol)?)?;
    let cross = symbol.auctions.call.as_ref()?.cross;
    Some(if cross == Some(Auction::Closing) { Lifetime::OnClose } else { Lifetime::OnOpen })
}

/// Adds what `terms` ask for.
pub fn instruct(mut instructions: Instructions, terms: &Terms) -> Instructions {
    let Kind { peak, stop, hidden } = terms.kind;
    instructions.hidden = hidden;
    instructions.short = terms.short;
    instructions.peak = (peak.0 != 0).then_some(peak);
    instructions.stop = (stop.0 != 0).then_some(stop);
    terms.lifetime.unwrap_or(Lifetime::Day).instruct(&mut instructions);
    instructions
}
