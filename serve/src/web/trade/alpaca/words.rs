//! Ids and numbers as these clients know them.

use crate::live::records::Records;
use crate::live::records::companies::{Companies, Company};
use rialto_base::types::{Locate, Symbol, hex, parse_decimal};
use rialto_client::broker::Decimal;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::value::RawValue;
use std::sync::Arc;

/// What a UUID names.
#[derive(Clone, Copy)]
pub enum Named {
    /// A symbol.
    Asset = 1,
    /// An account.
    Account = 2,
}

/// The UUID (version 8) of a name of up to 12 characters, which stand in it: no table is needed.
pub fn uuid(what: Named, name: &str) -> String {
    let digits = hex(&Vec::from_iter(name.bytes().chain([0; 12]).take(12)));
    let (head, tail) = digits.split_at(12);
    format!("{}-{}-8{:03x}-8000-{tail}", &head[..8], &head[8..], what as u16)
}

/// A company's UUID, which holds its [`Company::origin`]. So it stays over a rename, and no later company gets it.
pub fn asset_id(company: &Company) -> String {
    let (ticker, earlier) = company.origin;
    format!("{}{earlier:08x}", &uuid(Named::Asset, &ticker.text())[..28])
}

/// True when `wanted` is the present ticker of `company`, or its UUID.
pub fn is_asset(company: &Company, wanted: &str) -> bool {
    company.last_ticker().text() == wanted || asset_id(company).eq_ignore_ascii_case(wanted)
}

/// A company by its UUID, or as [`Companies::find`] knows it. O(log symbols).
pub fn company<'a>(companies: &'a Companies, wanted: &str) -> Option<&'a Arc<Company>> {
    companies.find(wanted).or_else(|| of_uuid(companies, wanted))
}

fn of_uuid<'a>(companies: &'a Companies, wanted: &str) -> Option<&'a Arc<Company>> {
    let hex = [wanted.get(..8)?, wanted.get(9..13)?, wanted.get(24..28)?].concat();
    let bytes = u64::from_str_radix(&hex, 16).ok()?.to_be_bytes();
    let ticker = Symbol::new(str::from_utf8(&bytes).ok()?.trim_end_matches('\0'))?;
    let origin = (ticker, u32::from_str_radix(wanted.get(28..)?, 16).ok()?);
    companies.of_origin(origin).filter(|company| is_asset(company, wanted))
}

/// A listed symbol by its present name or its UUID. O(log symbols).
pub fn locate(records: &Records, wanted: &str) -> Option<Locate> {
    records.market.locate(wanted).or_else(|| {
        records.roster().locate(of_uuid(records.companies(), wanted)?.ticker_on(records.today())?)
    })
}

/// A decimal of a request, a JSON number or a text, as it stands there: it never becomes a floating point number.
#[derive(Clone, Debug)]
pub struct Digits(pub String);

impl Digits {
    /// Whole shares; `100.0` is 100.
    pub fn shares(&self) -> Option<u32> {
        parse_decimal(&self.0, 0).and_then(|shares| u32::try_from(shares).ok())
    }
}

impl<'de> Deserialize<'de> for Digits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Digits, D::Error> {
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        let text = raw.get().trim_matches('"');
        match text.starts_with(|first: char| first.is_ascii_digit()) {
            true => Ok(Digits(text.into())),
            false => Err(de::Error::custom(format!("{text} is no amount: it must be above 0"))),
        }
    }
}

/// An amount in 1/10,000 as a JSON number, written digit by digit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Number(pub u64);

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let raw = RawValue::from_string(Decimal(self.0).to_string()).map_err(ser::Error::custom)?;
        raw.serialize(serializer)
    }
}

/// `one` less `other`, with its sign.
pub fn difference(one: u64, other: u64) -> String {
    let sign = if one < other { "-" } else { "" };
    format!("{sign}{}", Decimal(one.abs_diff(other)))
}

/// By which part `now` is above `then`, rounded down to 1/10,000: `0.05` = 5 %. `None` = there is nothing to compare with.
pub fn change(now: u64, then: u64) -> Option<String> {
    let ratio = (u128::from(now) * 10_000).checked_div(then.into())?;
    Some(difference(u64::try_from(ratio).ok()?, 10_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_uuids_that_hold_the_name() {
        assert_eq!(uuid(Named::Asset, "ALPH"), "414c5048-0000-8001-8000-000000000000");
        assert_eq!(uuid(Named::Asset, "ABCDEFGH"), "41424344-4546-8001-8000-474800000000");
        let first = Company::unlinked(Symbol::new("ALPH").unwrap());
        let second = Company { origin: (first.origin.0, 1), ..(*first).clone() };
        assert_eq!(asset_id(&first), uuid(Named::Asset, "ALPH"), "as release 0.4.0 has given it");
        assert_eq!(asset_id(&second), "414c5048-0000-8001-8000-000000000001");
        assert_ne!(uuid(Named::Asset, "A001"), uuid(Named::Account, "A001"));
    }

    #[test]
    fn amounts_stay_digits() {
        let read = |text| serde_json::from_str::<Digits>(text);
        assert_eq!(read("10.1000").unwrap().0, "10.1000");
        assert_eq!(read("\"10.1\"").unwrap().0, "10.1");
        assert_eq!(read("100.0").unwrap().shares(), Some(100));
        assert_eq!(read("0.5").unwrap().shares(), None);
        assert_eq!(read("4294967296").unwrap().shares(), None);
        for bad in ["-1", "\"-1\"", "null", "true", "[1]", "{}", "\"\"", "\"ten\""] {
            assert!(read(bad).is_err(), "{bad}");
        }
        // A float would print 0.30000000000000004 for the sum of these.
        let sum = serde_json::to_string(&[Number(1_000 + 2_000), Number(100_500)]).unwrap();
        assert_eq!(sum, "[0.30,10.05]");
        assert_eq!([difference(1, 20_000), difference(20_000, 1)], ["-1.9999", "1.9999"]);
        assert_eq!(change(105, 100).as_deref(), Some("0.05"));
        assert_eq!(change(1, 3).as_deref(), Some("-0.6667"));
        assert_eq!(change(1, 0), None);
    }
}
