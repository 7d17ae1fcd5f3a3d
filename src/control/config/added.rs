//! What an operator adds or limits while the market runs, with the keys, defaults and checks of the configuration.
//!
//! Consumes the keys of one table, or one value; produces a deed, or every fault. Must not know which names exist: the
//! exchange checks that.

use super::accounts::{BURST_DEFAULT, RATE_DEFAULT};
use super::controls::read_bounds;
use super::prevention::{PreventionKeys, read_mode};
use super::symbols::{SymbolTable, read_symbol};
use super::table::{Fault, Section, may_be_thousands};
use super::value::Table;
use rialto_base::types::*;
use rialto_exchange::act::{Allow, Deed, Limit, Prevention, SERVICES_KEY_NUMBER, WHOLE};

/// What can be added: the tables `[[firm]]`, `[[account]]`, `[[session]]` and `[[symbol]]`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Addition {
    /// Keys: the limits of members, `self_match`.
    Firm,
    /// Keys: `firm`, the limits of members, `verified`.
    Account,
    /// Keys: `firm`, `account`, `allow`, `rate`, `burst`, `services`.
    Session,
    /// Keys: all of a symbol except `ticks`.
    Symbol,
}

/// Keys of the configuration that no deed has, and what to do instead.
const ELSEWHERE: [(&str, &str); 10] = [
    (
        "require_mac",
        "an added session follows gateway.require_mac. To differ, add a [[session]] to the configuration for the next day",
    ),
    (
        "company",
        "cannot be set here. Add the symbol, then put it into the configuration for the next day",
    ),
    (
        "cash",
        "an added account begins without cash. Add it, then use `rialto admin deposit ACCOUNT --cash AMOUNT`",
    ),
    ("shares", NO_SHARES),
    ("positions", NO_SHARES),
    (
        "restricted",
        "cannot be set here. Add the name, then use `rialto admin limit NAME --restrict SYMBOL`",
    ),
    (
        "key",
        "the exchange makes the key of an added session, and shows it once. To use a key of your own, add a [[session]] to the configuration for the next day",
    ),
    (
        "auctions",
        "an added symbol has no timetable. For one, put it into the configuration for the next day",
    ),
    (
        "self_match_scope",
        "an added firm has venue.self_match_scope. To differ, put it into the configuration for the next day",
    ),
    (
        "ticks",
        "an added symbol has one tick for all prices: give `tick`. For several, add a [[symbol]] to the configuration for the next day",
    ),
];
const NO_SHARES: &str = "an added account begins without shares. Add it, then use `rialto admin deposit ACCOUNT --shares N --symbol SYMBOL`";

/// The deed that adds `name`. `keys` are the other keys of its table; numbers may be texts. Err: every fault.
pub fn added(kind: Addition, name: &str, mut keys: Table) -> Result<Deed, Vec<Fault>> {
    let refused = ELSEWHERE.iter().filter(|(key, _)| keys.remove(*key).is_some());
    let fault = |&(key, instead): &(&str, &str)| Fault {
        key: key.into(),
        value: None,
        allowed: instead.into(),
    };
    let mut faults: Vec<Fault> = refused.map(fault).collect();
    faults.extend(Limit::OF_MEMBERS.into_iter().filter_map(|limit| {
        let text = keys.get(limit.text())?.as_str()?;
        (parse_decimal(text, 4) == Some(0)).then(|| zero(limit, text, "leave it out"))
    }));
    keys.insert(if kind == Addition::Session { "user" } else { "name" }.into(), name.into());
    let mut s = Section::new("", keys);
    let deed = match kind {
        Addition::Firm => firm(&mut s),
        Addition::Account => account(&mut s),
        Addition::Session => session(&mut s),
        Addition::Symbol => symbol(&mut s),
    };
    s.finish(&mut faults);
    deed.filter(|_| faults.is_empty()).ok_or(faults)
}

fn firm(s: &mut Section) -> Option<Deed> {
    let (firm, bounds) = (s.alpha("name", None, "the firm"), read_bounds(s));
    let prevention = read_mode(s, PreventionKeys::default().mode);
    Some(Deed::AddFirm { firm: firm?, bounds: bounds?, prevention: prevention? })
}

fn account(s: &mut Section) -> Option<Deed> {
    let (account, firm) = (s.alpha("name", None, "the account"), s.alpha("firm", None, "its firm"));
    let (bounds, verified) = (read_bounds(s), s.flag("verified", true));
    Some(Deed::AddAccount {
        account: account?,
        firm: firm?,
        bounds: bounds?,
        verified,
        number: Alpha::NONE,
    })
}

fn session(s: &mut Section) -> Option<Deed> {
    let (user, firm) = (s.alpha("user", None, "the user name"), s.alpha("firm", None, "its firm"));
    let account = s.alpha("account", None, "its default account");
    let allow =
        Allow::new(s.networks("allow").into_iter().map(|it| (it.addr().octets(), it.prefix_len())));
    if allow.is_none() {
        s.fault(
            "allow",
            None,
            format!("an added session has at most {} networks", Allow::NETWORKS_MAX),
        );
    }
    let rate = s.number("rate", Some(RATE_DEFAULT), 1..=RATE_MAX, "messages per second");
    let burst = s.number("burst", Some(BURST_DEFAULT), 1..=RATE_MAX, "messages");
    let key = if s.flag("services", false) { SERVICES_KEY_NUMBER } else { 0 };
    let (rate, burst) = (rate? as u32, burst? as u32);
    Some(Deed::AddSession {
        user: user?,
        firm: firm?,
        account: account?,
        rate,
        burst,
        allow: allow?,
        key,
    })
}

fn symbol(s: &mut Section) -> Option<Deed> {
    let SymbolTable { spec, band, .. } = read_symbol(s, Locate(1))?;
    let (band, reference) = band.map_or((0, Price(0)), |band| (band.percent, band.reference));
    if band > WHOLE {
        s.fault("band_percent", None, "must be at most 100 for an added symbol");
    }
    Some(Deed::AddSymbol {
        symbol: spec.symbol,
        tick: spec.tick,
        lot: spec.lot,
        price_min: spec.price_min,
        price_max: spec.price_max,
        protection: spec.protection,
        band,
        reference,
    })
}

const RATE_MAX: u64 = 10_000_000;

/// A value of `self_match`.
pub fn prevention(text: &str) -> Result<Prevention, Fault> {
    let (mut s, mut faults) =
        (Section::new("", [("self_match".into(), text.into())].into()), Vec::new());
    let read = read_mode(&mut s, Prevention::None);
    s.finish(&mut faults);
    // A value that is not read has its fault.
    read.ok_or_else(|| faults.remove(0))
}

/// The value of `Deed::SetLimit` for a text such as `5000`, `12.50`, `2.5%` or `none`: all that [`Limit::value_text`] makes.
/// Err also for `0`.
pub fn limit_value(limit: Limit, text: &str) -> Result<u64, Fault> {
    use Limit::*;
    let (what, decimals, most) = match limit {
        OrderQuantity => ("a whole number of shares", 0, 999_999),
        OrderNotional => ("an amount with at most 4 decimals", 4, 1 << 62),
        DayShares => ("a whole number of shares", 0, 1 << 40),
        OpenOrders | Restricted => ("a whole number of orders", 0, 1 << 28),
        Matches => ("a whole number of orders", 0, 999_999),
        Collar | Band => ("a percentage such as 10 or 7.5", 4, WHOLE.into()),
        Rate | Burst => ("a whole number of messages", 0, RATE_MAX),
        Reference | PriceMin | PriceMax => {
            ("a price with at most 4 decimals", 4, Price::MAX.0.into())
        }
    };
    let digits = text.strip_suffix('%').filter(|_| matches!(limit, Collar | Band)).unwrap_or(text);
    let read = match parse_decimal(digits, decimals) {
        _ if decimals == 0 && may_be_thousands(digits) => None,
        Some(0) => return Err(zero(limit, text, "write none")),
        read => read.or((text == "none").then_some(0)),
    };
    read.filter(|&number| number <= most).ok_or_else(|| Fault {
        key: limit.text().into(),
        value: Some(format!("{text:?}")),
        allowed: format!("must be {what}, at most {}; or none", limit.value_text(most)),
    })
}

/// In a deed 0 means no limit, but who types it wants to allow nothing.
fn zero(limit: Limit, text: &str, instead: &str) -> Fault {
    let allowed = format!(
        "must be above 0. For no limit, {instead}. To stop trading, use halt, block, or mark the account as not verified"
    );
    Fault { key: limit.text().into(), value: Some(format!("{text:?}")), allowed }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The deed in words, or the keys that have faults.
    fn told(kind: Addition, name: &str, keys: &str) -> String {
        let value = |key, text: &str| {
            if key == "allow" { text.split(',').collect::<Vec<_>>().into() } else { text.into() }
        };
        let pairs = keys.split_whitespace().filter_map(|pair| pair.split_once('='));
        match added(kind, name, pairs.map(|(key, text)| (key.into(), value(key, text))).collect()) {
            Ok(deed) => deed.to_string(),
            Err(faults) => faults.into_iter().map(|fault| fault.key).collect::<Vec<_>>().join(" "),
        }
    }

    #[test]
    fn additions_have_the_defaults_and_checks_of_the_configuration() {
        use Addition::*;
        let nine = format!("firm=F account=A allow={}", ["10.0.0.1"; 9].join(","));
        for (kind, name, keys, expected) in [
            (Symbol, "BRK.B", "", "Add symbol BRK.B, tick 0.01, lot 1, prices 0.01 to 199999.99"),
            (Symbol, "newc", "ticks=1 price_min=0.015", "ticks name price_min"),
            (Symbol, "NEWC", "band_percent=10", "reference"),
            (Symbol, "NEWC", "band_percent=200 reference=1", "band_percent"),
            (
                Firm,
                "NEWF",
                "collar_percent=2.5 self_match=both",
                "Add firm NEWF, collar_percent 2.5%, self_match both",
            ),
            (Firm, "NEWF", "open_orders_max=0", "open_orders_max"),
            (Firm, "NEWFIRM", "self_match=all lot=1", "name self_match lot"),
            (
                Account,
                "N1",
                "firm=F order_notional_max=9.5",
                "Add account N1 of F, order_notional_max 9.50",
            ),
            (Account, "N1", "cash=1 order_quantity_max=1000000", "cash firm order_quantity_max"),
            (
                Session,
                "U1",
                "firm=F account=A allow=10.1.0.0/16",
                "Add session U1 of F, account A, rate 5000, burst 500, from 10.1.0.0/16",
            ),
            (Session, "U1", "key=00 firm=F account=A rate=0", "key allow rate"),
            (Session, "U1", &nine, "allow"),
        ] {
            assert_eq!(told(kind, name, keys), expected);
        }
    }

    #[test]
    fn limits_are_read_as_they_are_shown() {
        for &limit in Limit::ALL {
            for value in [0, 1, 25_000] {
                assert_eq!(limit_value(limit, &limit.value_text(value)), Ok(value));
            }
            for bad in ["", "0", "0.00", "0%", "-1", "0.00001", "ten", "99999999999999999999"] {
                assert!(limit_value(limit, bad).is_err(), "{limit:?} {bad}");
            }
        }
    }
}
