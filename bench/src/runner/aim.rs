//! Aims, and whether a run met them. A missed aim is reported, and does not change the exit code.

use std::fmt;

/// One aim and the figure that was measured. It is displayed as one line.
#[derive(Clone, Debug)]
pub struct Verdict {
    /// The figure meets the aim.
    pub held: bool,
    /// The figure and the aim in words.
    pub text: String,
}

/// Held if `value` is known, and is `limit` or more.
pub fn at_least(what: &str, value: f64, limit: f64) -> Verdict {
    let text = format!("{what} {} of at least {}", short(value), short(limit));
    Verdict { held: value >= limit, text }
}

/// Held if `value` is known, and is `limit` or less. The text ends with `unit`.
pub fn at_most(what: &str, value: f64, limit: f64, unit: &str) -> Verdict {
    let text = format!("{what} {} of at most {}{unit}", short(value), short(limit));
    Verdict { held: value <= limit, text }
}

fn short(value: f64) -> String {
    let digits = if value.abs() < 100.0 { 2 } else { 0 };
    format!("{value:.digits$}")
}

impl Verdict {
    /// The result without the figure.
    pub fn word(&self) -> &'static str {
        if self.held { "held" } else { "MISSED" }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<10} {}", self.word(), self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_itself_holds_and_an_unknown_figure_does_not() {
        let values = [1.29, 1.3, 1.31, f64::NAN];
        assert_eq!(
            values.map(|x| at_most("x", x, 1.3, "").word()),
            ["held", "held", "MISSED", "MISSED"]
        );
        assert_eq!(
            values.map(|x| at_least("x", x, 1.3).word()),
            ["MISSED", "held", "held", "MISSED"]
        );
    }
}
