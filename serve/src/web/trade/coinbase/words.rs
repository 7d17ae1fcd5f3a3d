//! Names and numbers as these clients know them.

pub use super::products::{CURRENCY, asset, locate, product};

use crate::live::records::market::Trade;
use crate::web::market::answers::side_text;
use rialto_base::types::Side;
use rialto_base::types::text::money_text;

/// Values of `stp`, each with its word on `/v1`. Coinbase has no `none`.
pub const STP: [(&str, &str); 5] =
    [("dc", "decrement"), ("co", "oldest"), ("cn", "newest"), ("cb", "both"), ("none", "none")];

/// An amount in 1/10,000 without trailing zeros: `10`, `10.5`.
pub fn number(units: u64) -> String {
    money_text(units).trim_end_matches('0').trim_end_matches('.').into()
}

/// The side of a public trade: that of the resting order. These clients need one also where none rested, or where it was
/// hidden: always `sell`.
pub fn maker_side(trade: &Trade) -> &'static str {
    side_text(trade.aggressor.map_or(Side::Sell, Side::opposite))
}

/// [`number`] for a fee; a rebate is below 0.
pub fn fee(units: i64) -> String {
    format!("{}{}", if units < 0 { "-" } else { "" }, number(units.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_no_trailing_zeros() {
        let texts = [100_000, 105_000, 100_500, 1, 0].map(number);
        assert_eq!(texts, ["10", "10.5", "10.05", "0.0001", "0"]);
    }
}
