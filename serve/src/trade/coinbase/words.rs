//! Names and numbers as these clients know them.

pub use super::super::refusals::Refusal as Fault;
use crate::records::Records;
use rialto::types::*;

/// The currency of all prices.
pub const CURRENCY: &str = "USD";

/// `BRK/B` -> `BRK-B-USD`.
pub fn product(symbol: Symbol) -> String {
    format!("{}-{CURRENCY}", symbol.text().replace('/', "-"))
}

/// The symbol of a product, also as `ALPH/USD`. O(symbols), does not allocate: it runs under the records' lock.
pub fn locate(records: &Records, product: &str) -> Option<Locate> {
    let wanted = symbol_bytes(product)?;
    let mut all = records.market.symbols().iter().zip(1u16..);
    all.find(|(known, _)| known.spec.symbol.0.map(minus) == wanted).map(|(_, n)| Locate(n))
}

/// A slash in a symbol is a minus here.
fn minus(byte: u8) -> u8 {
    if byte == b'/' { b'-' } else { byte }
}

/// `BRK-B-USD`, `BRK/B/USD` -> `BRK-B`, with the blanks that a [`Symbol`] has.
fn symbol_bytes(product: &str) -> Option<[u8; 8]> {
    let symbol = product.strip_suffix(CURRENCY)?.strip_suffix(['-', '/'])?;
    Some(Symbol::new(symbol)?.0.map(minus))
}

/// An amount in 1/10,000 without trailing zeros: `10`, `10.5`.
pub fn number(units: u64) -> String {
    let text = format!("{}.{:04}", units / 10_000, units % 10_000);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_no_trailing_zeros() {
        let texts = [100_000, 105_000, 100_500, 1, 0].map(number);
        assert_eq!(texts, ["10", "10.5", "10.05", "0.0001", "0"]);
        assert_eq!(product(Symbol::new("BRK/B").unwrap()), "BRK-B-USD");
    }

    #[test]
    fn products_are_symbols_and_the_currency() {
        assert_eq!(symbol_bytes("BRK-B-USD"), Some(*b"BRK-B   "));
        assert_eq!(symbol_bytes("BRK/B/USD"), Some(*b"BRK-B   "));
        for bad in ["", "ALPH", "USD", "ALPHUSD", "ALPH-EUR", "ABCDEFGHI-USD", "é-USD"] {
            assert_eq!(symbol_bytes(bad), None, "{bad}");
        }
    }
}
