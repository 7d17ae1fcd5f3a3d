//! Python's prices, names and options of an order as the client's types, and back.

use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyDict, PyType};
use rialto_client::broker::{Decimal, OrderFilter};
use rialto_client::settings::Tuning;
use rialto_client::types::*;
use rialto_client::wire::ouch::SelfMatch;
use rialto_client::{Lifetime, Order};

/// Defines the methods of a class, with a read-only attribute for each `name: type = value`, and a `repr` that shows them.
/// With `shown by`, the `repr` is that of the copy which the named method makes.
macro_rules! attributes {
    ($class:ident |$this:ident, $py:ident| $(shown by $copy:ident)? { $($name:ident: $type:ty = $value:expr,)* } $($methods:tt)*) => {
        #[pymethods]
        #[allow(unused_variables)]
        impl $class {
            $(
                #[getter]
                fn $name(&self, $py: Python<'_>) -> PyResult<$type> {
                    let $this = self;
                    Ok($value)
                }
            )*

            fn __repr__(this: &Bound<'_, Self>) -> PyResult<String> {
                $(let this = &Bound::new(this.py(), this.get().$copy(this.py())?)?;)?
                crate::values::repr(this, stringify!($class), [$(stringify!($name)),*])
            }

            $($methods)*
        }
    };
}

/// `Class(name=value, ...)`.
pub fn repr(
    object: &Bound<'_, PyAny>,
    class: &str,
    names: impl IntoIterator<Item: AsRef<str>>,
) -> PyResult<String> {
    let field = |name: &str| Ok(format!("{name}={}", object.getattr(name)?.repr()?));
    let fields =
        names.into_iter().map(|name| field(name.as_ref())).collect::<PyResult<Vec<_>>>()?;
    Ok(format!("{class}({})", fields.join(", ")))
}

/// `date(1970, 1, 1).toordinal()`.
const ORDINAL_OF_1970: i64 = 719_163;

const LIFETIMES: [(&str, Lifetime); 6] = [
    ("day", Lifetime::Day),
    ("ioc", Lifetime::Immediate),
    ("fok", Lifetime::FillOrKill),
    ("gtc", Lifetime::TillCanceled),
    ("open", Lifetime::OnOpen),
    ("close", Lifetime::OnClose),
];
const SELF_MATCHES: [(&str, SelfMatch); 5] = [
    ("none", SelfMatch::None),
    ("newest", SelfMatch::Newest),
    ("oldest", SelfMatch::Oldest),
    ("both", SelfMatch::Both),
    ("decrement", SelfMatch::Decrement),
];
const CAPACITIES: [(&str, u8); 3] = [("agency", b'A'), ("principal", b'P'), ("riskless", b'R')];
const SHORTS: [(&str, ShortMark); 2] = [("short", ShortMark::Short), ("exempt", ShortMark::Exempt)];
pub const SIDES: [(&str, Side); 2] = [("buy", Side::Buy), ("sell", Side::Sell)];

pub fn side_word(side: Side) -> &'static str {
    SIDES[side.index()].0
}

/// The option `short` of an order whose side has this letter.
pub fn short_word(letter: u8) -> Option<&'static str> {
    let mark = ShortMark::from_letter(letter)?;
    SHORTS.iter().find(|known| known.1 == mark).map(|known| known.0)
}

pub fn word<T: Copy>(what: &str, text: &str, words: &[(&str, T)]) -> PyResult<T> {
    let all = || words.iter().map(|(word, _)| format!("'{word}'")).collect::<Vec<_>>().join(", ");
    let found = words.iter().find(|(word, _)| *word == text);
    found
        .map(|found| found.1)
        .ok_or_else(|| PyValueError::new_err(format!("{what}: must be one of {}", all())))
}

/// A symbol, an account or an id. A blank one would mean "all" or "none" on the wire.
pub fn name<const N: usize>(what: &str, text: &str) -> PyResult<Alpha<N>> {
    let found = Alpha::new(text).filter(|name| !name.is_blank());
    found.ok_or_else(|| {
        PyValueError::new_err(format!(
            "{what}: {text:?} must have 1 to {N} printable ASCII characters"
        ))
    })
}

/// The account with this name, or with this number in the member's sheet.
pub fn account(text: &str, accounts: &AccountNumbers) -> PyResult<AccountName> {
    accounts.find(text).ok_or_else(|| {
        PyValueError::new_err(format!(
            "account: {text:?} must have 1 to 4 printable ASCII characters, or be a number in the member's sheet"
        ))
    })
}

/// One text with commas, from that or from a list.
pub fn addresses(value: &Bound<'_, PyAny>) -> PyResult<String> {
    value.extract().or_else(|_| value.extract::<Vec<String>>().map(|all| all.join(",")))
}

/// By its text. That of a float is the shortest one that gives the same float, so it has at most four decimals exactly if
/// the float is the nearest one to a valid price.
pub fn price(value: &Bound<'_, PyAny>) -> PyResult<Price> {
    value
        .str()?
        .to_str()?
        .parse()
        .map_err(|error: TextError| PyValueError::new_err(error.to_string()))
}

pub fn shares(value: &Bound<'_, PyAny>) -> PyResult<u32> {
    let found = value.extract::<i64>()?.try_into();
    found.map_err(|_| PyValueError::new_err(format!("{value} is no number of shares")))
}

/// A `Decimal` from 1/10,000.
pub fn decimal(py: Python<'_>, units: impl Into<i128>) -> PyResult<Py<PyAny>> {
    static DECIMAL: PyOnceLock<Py<PyType>> = PyOnceLock::new();
    let units = units.into();
    let text = format!(
        "{}{}",
        if units < 0 { "-" } else { "" },
        Decimal(units.unsigned_abs().try_into()?)
    );
    Ok(DECIMAL.import(py, "decimal", "Decimal")?.call1((text,))?.unbind())
}

/// `None` for a market order, and where there is no price.
pub fn limit(py: Python<'_>, price: Price) -> PyResult<Option<Py<PyAny>>> {
    (price != Price::MARKET && price.0 != 0).then(|| decimal(py, price.0)).transpose()
}

/// The option `tif` of an order with this lifetime.
pub fn tif_word(lifetime: Lifetime) -> &'static str {
    let lifetime = if let Lifetime::Date(_) = lifetime { Lifetime::TillCanceled } else { lifetime };
    LIFETIMES.iter().find(|known| known.1 == lifetime).map_or("day", |known| known.0)
}

/// Its option `good_till`: seconds from its entry, or a `date`.
pub fn end_of(py: Python<'_>, lifetime: Lifetime) -> PyResult<Option<Py<PyAny>>> {
    let end = match lifetime {
        Lifetime::Seconds(seconds) => seconds.into_pyobject(py)?.into_any(),
        Lifetime::Date(days) => {
            let date = py.import("datetime")?.getattr("date")?;
            date.call_method1("fromordinal", (ORDINAL_OF_1970 + i64::from(days),))?
        }
        _ => return Ok(None),
    };
    Ok(Some(end.unbind()))
}

fn good_till(value: &Bound<'_, PyAny>) -> PyResult<Lifetime> {
    let wrong =
        || PyValueError::new_err("good_till: must be 1 to 86399 seconds, or a date without a time");
    if !value.hasattr("toordinal")? {
        return value
            .extract()
            .ok()
            .filter(|seconds| (1..86_400).contains(seconds))
            .map(Lifetime::Seconds)
            .ok_or_else(wrong);
    }
    let days = value.call_method0("toordinal")?.extract::<i64>()? - ORDINAL_OF_1970;
    let has_time = value.hasattr("hour")?;
    days.try_into().ok().filter(|_| !has_time).map(Lifetime::Date).ok_or_else(wrong)
}

/// The arguments of `cancel_all`.
pub fn filter(
    symbol: Option<&str>,
    side: Option<&str>,
    account: Option<&str>,
    accounts: &AccountNumbers,
) -> PyResult<OrderFilter> {
    Ok(OrderFilter {
        symbol: symbol.map(|text| name("symbol", text)).transpose()?,
        side: side.map(|text| word("side", text, &SIDES)).transpose()?,
        account: account.map(|text| self::account(text, accounts)).transpose()?,
    })
}

/// The arguments of `enter`, `buy` and `sell`.
pub fn order<'py>(
    side: Side,
    symbol: &str,
    quantity: &Bound<'_, PyAny>,
    limit: Option<&Bound<'_, PyAny>>,
    options: impl Iterator<Item = (impl AsRef<str>, Bound<'py, PyAny>)>,
    accounts: &AccountNumbers,
) -> PyResult<Order> {
    let order = Order::new(side, name("symbol", symbol)?, shares(quantity)?);
    let mut order = limit.map(price).transpose()?.map_or(order, |price| order.limit(price));
    let (mut tif, mut end) = (None, None);
    for (key, value) in options {
        let key = key.as_ref();
        let wrong = |kind| PyTypeError::new_err(format!("{key}: must be {kind}"));
        let text = || value.extract::<&str>().map_err(|_| wrong("a str"));
        let flag = || value.extract::<bool>().map_err(|_| wrong("True or False"));
        match (key, value.is_none()) {
            (
                "tif" | "good_till" | "peak" | "stop" | "self_match" | "short" | "account" | "id"
                | "capacity" | "self_match_group",
                true,
            ) => {}
            ("tif", _) => tif = Some(word(key, text()?, &LIFETIMES)?),
            ("good_till", _) => end = Some(good_till(&value)?),
            ("peak", _) => order = order.peak(shares(&value)?),
            ("stop", _) => order = order.stop(price(&value)?),
            ("hidden", _) => order = order.hidden(flag()?),
            ("post_only", _) => order = order.post_only(flag()?),
            ("self_match", _) => order = order.self_match(word(key, text()?, &SELF_MATCHES)?),
            ("self_match_group", _) => order = order.self_match_group(name(key, text()?)?),
            ("short", _) => order = order.short(word(key, text()?, &SHORTS)?),
            ("account", _) => order = order.account(account(text()?, accounts)?),
            ("id", _) => order = order.id(name(key, text()?)?),
            ("capacity", _) => order = order.capacity(word(key, text()?, &CAPACITIES)?),
            _ => return Err(PyTypeError::new_err(format!("an order has no option '{key}'"))),
        }
    }
    match (tif, end) {
        (None, None) => Ok(order),
        (Some(it), None)
        | (None, Some(it))
        | (Some(Lifetime::TillCanceled), Some(it @ Lifetime::Date(_))) => Ok(order.lifetime(it)),
        _ => Err(PyValueError::new_err("good_till: leave out tif")),
    }
}

/// The keywords that are numbers of a session.
pub fn tuning(given: Option<&Bound<'_, PyDict>>) -> PyResult<Tuning> {
    let mut it = Tuning::default();
    for (key, value) in given.into_iter().flatten() {
        let key = key.extract::<String>()?;
        let place = match key.as_str() {
            "resend_after_ns" => &mut it.resend_after_ns,
            "resend_max_ns" => &mut it.resend_max_ns,
            "window" => &mut it.window,
            "repeat_previous" => &mut it.repeat_previous,
            "dead_time_ms" => &mut it.dead_time_ms,
            _ => return Err(PyTypeError::new_err(format!("a session has no option '{key}'"))),
        };
        let wrong = |_| PyValueError::new_err(format!("{key}: must be a whole number, 0 or more"));
        *place = value.extract().map_err(wrong)?;
    }
    Ok(it)
}
