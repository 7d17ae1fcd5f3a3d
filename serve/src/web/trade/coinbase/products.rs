//! Symbols as these clients name them.
//!
//! ccxt cuts a product's id at each hyphen, puts it into paths without escaping it, and renames some assets. So an asset's
//! name has no `-`, `/`, `#` or `%`, and is none of those that ccxt knows. What stands in their place is in no symbol, so
//! two symbols never get one name.

use crate::live::records::Records;
use crate::live::records::companies::Company;
use rialto_base::types::*;
use std::sync::Arc;

/// The currency of all prices.
pub const CURRENCY: &str = "USD";
/// The currency, and `commonCurrencies` of ccxt 4.5.
const TAKEN: [&str; 4] = [CURRENCY, "XBT", "BCHSV", "CGLD"];
/// Behind a symbol that is [`TAKEN`].
const STOCK: &str = "(STOCK)";
/// Signs and their long forms. `-` and `/` have short forms too, `_` and `__`.
const SIGNS: [(char, &str); 4] =
    [('-', "(DASH)"), ('/', "(SLASH)"), ('#', "(HASH)"), ('%', "(PERCENT)")];

/// `BAC-L` -> `BAC_L`, `BF/B` -> `BF__B`, `USD` -> `USD(STOCK)`. Most symbols stay as they are.
pub fn asset(symbol: Symbol) -> String {
    let text = symbol.text();
    if TAKEN.contains(&text.as_str()) {
        return text + STOCK;
    }
    let mut asset = String::new();
    for char in text.chars() {
        match (char, SIGNS.iter().find(|(sign, _)| *sign == char)) {
            // Two short forms in a row could not be told apart.
            ('-', _) if !asset.ends_with('_') => asset.push('_'),
            ('/', _) if !asset.ends_with('_') => asset.push_str("__"),
            (_, Some((_, long))) => asset.push_str(long),
            (_, None) => asset.push(char),
        }
    }
    asset
}

/// `ALPH` -> `ALPH-USD`.
pub fn product(symbol: Symbol) -> String {
    format!("{}-{CURRENCY}", asset(symbol))
}

/// The symbol of a product. Also takes the symbol as it is (`BAC-L-USD`, `BF/B/USD`), and the ids of release 0.2, in which a
/// slash was a hyphen. O(log symbols); O(symbols) for such an id.
pub fn locate(records: &Records, product: &str) -> Option<Locate> {
    let name = symbol_of(product)?;
    records.market.locate(&name).or_else(|| {
        // Only a name without an escape can be an old id.
        let wanted = Symbol::new(&name).filter(|_| !product.contains(['_', '(']))?;
        let hyphen = |byte| if byte == b'/' { b'-' } else { byte };
        let mut all = records.market.symbols().iter().zip(1u16..);
        let found = all.find(|(known, _)| known.spec.symbol.0.map(hyphen) == wanted.0.map(hyphen));
        found.map(|(_, locate)| Locate(locate))
    })
}

/// The company of a product, also of one that is renamed or delisted.
pub fn company(records: &Records, product: &str) -> Option<Arc<Company>> {
    match locate(records, product).and_then(|locate| records.market.symbol(locate)) {
        Some(symbol) => Some(records.company(symbol.spec.symbol)),
        None => records.companies().find(&symbol_of(product)?).cloned(),
    }
}

/// The reverse of [`product`].
fn symbol_of(product: &str) -> Option<String> {
    let asset = product.strip_suffix(CURRENCY)?.strip_suffix(['-', '/'])?;
    let short = asset.strip_suffix(STOCK).unwrap_or(asset).replace("__", "/").replace('_', "-");
    Some(SIGNS.iter().fold(short, |text, (sign, long)| text.replace(long, &sign.to_string())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_symbols_have_readable_ids() {
        let symbols = ["ALPH", "BRK.A", "BAC-L", "BF/B", "USD", "XBT", "AB#"];
        let ids = symbols.map(|name| asset(Symbol::new(name).unwrap()));
        assert_eq!(
            ids,
            ["ALPH", "BRK.A", "BAC_L", "BF__B", "USD(STOCK)", "XBT(STOCK)", "AB(HASH)"]
        );
        assert_eq!(symbol_of("BRK/B/USD").as_deref(), Some("BRK/B"));
        for bad in ["", "ALPH", "USD", "ALPHUSD", "ALPH-EUR"] {
            assert_eq!(symbol_of(bad), None, "{bad}");
        }
    }

    #[test]
    fn every_symbol_has_an_id_of_its_own() {
        let mut names = vec!["A".to_string(), "USD".into()];
        for length in 0..3 {
            let shorter = names.clone();
            let signs = if length == 0 { "B./-+=^#*$@%!~" } else { "B/-#%" };
            names
                .extend(signs.chars().flat_map(|c| shorter.iter().map(move |n| format!("{n}{c}"))));
        }
        for name in names {
            let id = product(Symbol::new(&name).unwrap());
            assert_eq!(symbol_of(&id), Some(name));
            assert!(id.matches('-').count() == 1 && !id.contains(['/', '#', '%']), "{id}");
        }
    }
}
