//! Numbers as text.

use serde_json::Value;

/// How a number is written.
#[derive(Clone, Copy)]
pub enum Format {
    /// Nanoseconds, in the unit that fits.
    Time,
    /// Without decimals.
    Whole,
    /// With so many decimals.
    Decimals(usize),
    /// A multiple of another figure.
    Ratio,
    /// A share, of which 1 is 100%.
    Percent,
}

impl Format {
    /// The text of a number; `-` for any other value.
    pub(super) fn text(self, value: &Value) -> String {
        let Some(number) = value.as_f64() else { return "-".into() };
        match self {
            Format::Time => time(number),
            Format::Whole => format!("{number:.0}"),
            Format::Decimals(decimals) => format!("{number:.decimals$}"),
            Format::Ratio => format!("{number:.2}"),
            Format::Percent => format!("{:.2}%", 100.0 * number),
        }
    }
}

/// "850 ns", "7.32 µs", "12 ms": three digits, none of them a trailing zero behind the point.
fn time(ns: f64) -> String {
    if ns < 0.0 {
        return format!("-{}", time(-ns));
    }
    let (value, unit) = match ns {
        ns if ns < 999.5 => (ns, "ns"),
        ns if ns < 999.5e3 => (ns / 1e3, "µs"),
        ns if ns < 999.5e6 => (ns / 1e6, "ms"),
        ns => (ns / 1e9, "s"),
    };
    let digits = match value {
        _ if unit == "ns" => 0,
        value if value < 9.995 => 2,
        value if value < 99.95 => 1,
        _ => 0,
    };
    let text = format!("{value:.digits$}");
    let text = match text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.'),
        false => &text,
    };
    format!("{text} {unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_three_digits_at_most() {
        let texts = [7.0, 999.6, 1e3, 7_322.0, 12_340.0, 1e5, 4.5e7, 2e9].map(time);
        assert_eq!(texts, ["7 ns", "1 µs", "1 µs", "7.32 µs", "12.3 µs", "100 µs", "45 ms", "2 s"]);
        assert_eq!(time(-7_322.0), "-7.32 µs");
    }
}
