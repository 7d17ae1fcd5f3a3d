//! A venue's currency, and the marks by which people write one: `EUR`, `€`, `euros`.
//!
//! Nothing is converted, so the only question is whether a mark can mean a currency. Must not know tables.

use std::fmt;

/// ISO 4217, without funds and metals, and the codes that exchanges use for pence, South African cents and agorot.
const CODES: &str = "AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD CAD CDF \
    CHF CLP CNH CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR \
    ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR \
    MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB RWF SAR SBD SCR SDG SEK SGD SHP SLE \
    SOS SRD SSP STN SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH UGX USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW \
    ZWG GBX ZAC ILA";

/// The other marks, and the currencies that each can mean. Letter case counts only in a mark that has a capital here.
const MARKS: [(&str, &str); 41] = [
    (
        "$ dollar dollars",
        "USD CAD AUD NZD SGD HKD TWD MXN ARS CLP COP UYU JMD TTD BBD BSD BMD KYD FJD NAD XCD",
    ),
    ("us$", "USD"),
    ("c$ ca$", "CAD"),
    ("a$ au$", "AUD"),
    ("nz$", "NZD"),
    ("hk$", "HKD"),
    ("s$", "SGD"),
    ("nt$", "TWD"),
    ("mx$", "MXN"),
    ("r$", "BRL"),
    ("€ euro euros", "EUR"),
    ("£ pound pounds", "GBP EGP GIP"),
    ("p GBp pence", "GBX"),
    ("¥ ￥", "JPY CNY CNH"),
    ("円 yen", "JPY"),
    ("元 rmb yuan", "CNY CNH"),
    ("kr kroner kronor", "SEK NOK DKK ISK"),
    ("fr sfr", "CHF"),
    ("₹", "INR"),
    ("rs ₨ rupees", "INR PKR LKR NPR MUR SCR"),
    ("R rand", "ZAR"),
    ("ZAc", "ZAC"),
    ("RM", "MYR"),
    ("Rp", "IDR"),
    ("ksh kshs", "KES"),
    ("tsh", "TZS"),
    ("ush", "UGX"),
    ("Ft", "HUF"),
    ("zł", "PLN"),
    ("kč", "CZK"),
    ("lei", "RON"),
    ("₺ TL", "TRY"),
    ("₽ руб", "RUB"),
    ("₴ грн", "UAH"),
    ("₪", "ILS"),
    ("₩", "KRW"),
    ("₦", "NGN"),
    ("₱", "PHP"),
    ("฿", "THB"),
    ("₫", "VND"),
    ("৳", "BDT"),
];

/// What `$`, `£` and `Rs` mean in the tables of a new venue, if nothing else is said.
const USUAL: [Currency; 3] = [Currency::USD, Currency(*b"GBP"), Currency(*b"INR")];

/// Three capital letters, as a rule a code of ISO 4217.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Currency([u8; 3]);

impl Currency {
    /// That of a venue whose configuration names none.
    pub const USD: Currency = Currency(*b"USD");

    /// What [`Currency::parse`] takes, as the end of a fault.
    pub const FORM: &str = "must be three capital letters such as \"EUR\"";

    /// The currency with this code.
    pub fn parse(code: &str) -> Option<Currency> {
        let letters = <[u8; 3]>::try_from(code.as_bytes()).ok()?;
        letters.iter().all(u8::is_ascii_uppercase).then_some(Currency(letters))
    }

    /// The currencies that `mark` can mean; none if it is not known.
    pub fn meant_by(mark: &str) -> Vec<Currency> {
        let mark = mark.trim_end_matches('.');
        let (small, large) = (mark.to_lowercase(), mark.to_uppercase());
        let has_mark = |marks: &str| marks.split(' ').any(|one| one == mark || one == small);
        let codes = match MARKS.iter().find(|(marks, _)| has_mark(marks)) {
            Some((_, codes)) => codes,
            None => CODES.split(' ').find(|code| *code == large).unwrap_or_default(),
        };
        codes.split(' ').filter_map(Currency::parse).collect()
    }

    /// True if `mark` can mean this currency.
    pub fn is_meant_by(self, mark: &str) -> bool {
        mark.as_bytes() == self.0 || Currency::meant_by(mark).contains(&self)
    }

    /// The one of `candidates` that needs no further word: the only one, or the usual meaning of their sign.
    pub fn choose(candidates: &[Currency]) -> Option<Currency> {
        match candidates {
            [only] => Some(*only),
            _ => candidates.iter().copied().find(|one| USUAL.contains(one)),
        }
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_means_its_currencies_and_no_other() {
        for (code, marks, others) in [
            ("USD", "$ US$ USD usd Dollars", "C$ CAD ¥ € MIO"),
            ("CAD", "$ C$ CAD", "US$ USD"),
            ("GBP", "£ GBP gbp", "GBp GBX p pence"),
            ("GBX", "GBp GBX p", "£ GBP"),
            ("ZAR", "R ZAR", "ZAc R$ RM"),
            ("NOK", "kr kr. NOK", "SEK"),
            ("BTC", "BTC", "$"),
        ] {
            let currency = Currency::parse(code).unwrap();
            assert!(marks.split(' ').all(|mark| currency.is_meant_by(mark)), "{code}");
            assert!(!others.split(' ').any(|mark| currency.is_meant_by(mark)), "{code}");
        }
    }

    #[test]
    fn a_shared_sign_chooses_only_where_one_meaning_is_usual() {
        let chosen = ["$", "£", "Rs.", "Ft", "kr", "¥", "MIO"].map(|mark| {
            Currency::choose(&Currency::meant_by(mark)).map_or("-".into(), |it| it.to_string())
        });
        assert_eq!(chosen, ["USD", "GBP", "INR", "HUF", "-", "-", "-"]);
    }
}
