//! A number in a cell -> its text: the stored value, with the unit and the leading zeros of its format.
//!
//! A format never rounds or divides a value here. What it adds to the number, such as a currency, is kept, so that the reader of
//! tables can check it. Source: ECMA-376, part 1, section 18.8.31.

/// Digits that a spreadsheet keeps of a number.
const DIGITS: usize = 15;

/// Signs that several currencies share. In a format such as `[$$-1009]` the language says which one is meant.
const SHARED_SIGNS: [&str; 5] = ["$", "kr", "kr.", "¥", "￥"];
/// The currency of a language, by its number in Windows or by its country.
const LANGUAGES: [(&str, &str); 16] = [
    ("USD", "409 540A US"),
    ("CAD", "1009 C0C CA"),
    ("AUD", "C09 AU"),
    ("NZD", "1409 481 NZ"),
    ("SGD", "4809 1004 SG"),
    ("HKD", "3C09 C04 HK"),
    ("MXN", "80A MX"),
    ("ARS", "2C0A AR"),
    ("CLP", "340A CL"),
    ("COP", "240A CO"),
    ("SEK", "41D SE"),
    ("NOK", "414 814 NO"),
    ("DKK", "406 DK"),
    ("ISK", "40F IS"),
    ("JPY", "411 JP"),
    ("CNY", "804 CN"),
];

/// What the first section of a format, that of numbers above 0, adds to a number.
#[derive(Default)]
struct Additions {
    before: String,
    after: String,
    /// Digits before the point at least.
    width: usize,
    is_percent: bool,
}

impl Additions {
    /// `None`: the format puts text among the digits, or has a currency that is not known.
    fn of(code: &str) -> Option<Additions> {
        let code = code.replace("General", "#").replace("GENERAL", "#");
        let (mut found, mut letters) = (Additions::default(), code.chars().peekable());
        let (mut has_digits, mut is_whole_part) = (false, true);
        while let Some(letter) = letters.next().filter(|letter| *letter != ';') {
            let text = match letter {
                '0' | '#' | '?' | '@' => {
                    // India's formats write their commas out, and fractions have a slash.
                    let among = std::mem::take(&mut found.after);
                    let is_separator = letter != '0' && among == " " || matches!(&*among, "" | ",");
                    if !is_separator && (letter != '?' || among.contains(char::is_alphanumeric)) {
                        return None;
                    }
                    found.width += usize::from(letter == '0' && is_whole_part);
                    has_digits = true;
                    continue;
                }
                '.' | ',' if has_digits && found.after.is_empty() => {
                    is_whole_part &= letter == ',';
                    continue;
                }
                '.' if matches!(letters.peek(), Some('0' | '#')) && found.before.is_empty() => {
                    is_whole_part = false;
                    continue;
                }
                'E' | 'e' if letters.next_if(|next| matches!(next, '+' | '-')).is_some() => {
                    is_whole_part = false;
                    continue;
                }
                // These only make room: as wide as the next letter, or as the cell.
                '_' | '*' => {
                    letters.next();
                    continue;
                }
                '%' => {
                    found.is_percent = true;
                    letter.into()
                }
                '"' => until(&mut letters, '"'),
                '[' => currency(&until(&mut letters, ']'))?,
                '\\' => letters.next().into_iter().collect(),
                _ => letter.into(),
            };
            *(if has_digits { &mut found.after } else { &mut found.before }) += &text;
        }
        Some(found)
    }
}

fn until(letters: &mut impl Iterator<Item = char>, end: char) -> String {
    letters.take_while(|next| *next != end).collect()
}

/// The currency in a bracket such as `$€-407`; empty for a colour or a condition.
fn currency(bracket: &str) -> Option<String> {
    let Some(text) = bracket.strip_prefix('$') else { return Some(String::new()) };
    match text.split_once('-') {
        Some((sign, language)) if SHARED_SIGNS.contains(&sign) => {
            let language = language.rsplit('-').next()?.trim_start_matches('0');
            let is_it =
                |names: &str| names.split(' ').any(|name| name.eq_ignore_ascii_case(language));
            LANGUAGES.iter().find(|(_, names)| is_it(names)).map(|(code, _)| code.to_string())
        }
        Some((sign, _)) => Some(sign.into()),
        None => Some(text.into()),
    }
}

/// The text of `value` in the format `code`. Err: why it cannot be read.
pub fn number(value: f64, code: &str) -> Result<String, String> {
    let Additions { before, after, width, is_percent } = Additions::of(code).ok_or_else(|| {
        format!("its format {code} cannot be read. Give it a plain format, or enter it as text")
    })?;
    let value = if is_percent { 100.0 * value } else { value };
    if value.abs() >= 10f64.powi(DIGITS as i32) {
        // Its last digits are lost. The reader of tables knows this form, and says so.
        return Ok(format!("{value:.5E}").replace('E', "E+"));
    }
    let kept: f64 =
        format!("{:.*e}", DIGITS - 1, value.abs()).parse().map_err(|_| "it is no number")?;
    let (sign, digits) = (if value < 0.0 { "-" } else { "" }, kept.to_string());
    let (whole, fraction) = digits.split_at(digits.find('.').unwrap_or(digits.len()));
    // Three decimals could be read as thousands.
    let zero = if fraction.len() == ".000".len() { "0" } else { "" };
    Ok(format!("{sign}{before}{whole:0>width$}{fraction}{zero}{after}").trim().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACCOUNTING: &str = r#"_("$"* #,##0.00_);_("$"* \(#,##0.00\);_("$"* "-"??_);_(@_)"#;
    const INDIAN: &str = r"[>=10000000]##\,##\,##\,##0;[>=100000]##\,##\,##0;##,##0";

    #[test]
    fn no_format_changes_a_value() {
        for (value, code, text) in [
            (1_234_567.0, "#,##0,", "1234567"),
            (0.005, "0.00", "0.0050"),
            (0.1 + 0.2, "General", "0.3"),
            (682_147.54, "0", "682147.54"),
            (2_500_000.0, "0.00E+00", "2500000"),
            (1.5, "# ?/?", "1.5"),
            (12.5, ".00", "12.5"),
            (5.0, ";;;", "5"),
            (-5.0, "[Blue]0;[Red]0", "-5"),
            (100_000.0, INDIAN, "100000"),
            (1234.0, "# ##0", "1234"),
            (10_000_001.0, "@", "10000001"),
        ] {
            assert_eq!(number(value, code).as_deref(), Ok(text), "{code}");
        }
    }

    #[test]
    fn units_and_leading_zeros_are_kept() {
        for (value, code, text) in [
            (123_456.0, "00000000", "00123456"),
            (123_456.0, "\"AC-\"0000000", "AC-0123456"),
            (0.07, "0%", "7%"),
            (100.0, ACCOUNTING, "$100"),
            (0.125, "#,##0.000\\ [$€-407]", "0.1250 €"),
            (2_000_000.0, "#,##0.00\\ [$JPY]", "2000000 JPY"),
            (5.0, "[$$-409]0", "USD5"),
            (5.0, "[$$-en-CA]0", "CAD5"),
            (5.0, "[$R-1C09]\\ #,##0.00", "R 5"),
            (5.0, "\"Rs.\"#,##0", "Rs.5"),
            (2_500_000.0, "0.0,,\" M\"", "2500000 M"),
            (1.234_567_890_123_46e17, "0", "1.23457E+17"),
        ] {
            assert_eq!(number(value, code).as_deref(), Ok(text), "{code}");
        }
    }

    #[test]
    fn text_among_the_digits_and_an_unknown_dollar_are_refused() {
        for code in ["000\\-00000", "0000\\ 0000", "[$$-2009]0"] {
            assert!(number(123_456.0, code).is_err(), "{code}");
        }
    }
}
