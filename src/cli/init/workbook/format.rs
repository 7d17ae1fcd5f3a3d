//! A cell's value as its format shows it. Source: ECMA-376, part 1, sections 18.8.30 and 18.8.31.
//!
//! The text differs from the screen only so that a table can read it in one way: it has no thousands separators, a fourth decimal
//! after three, and a minus before each number below 0. What this module does not know is an error, and never a guess.

use rialto_control::config::clock_text;

/// Digits that a spreadsheet keeps of a number.
const DIGITS: usize = 15;
const COLOURS: [&str; 9] =
    ["black", "blue", "cyan", "green", "magenta", "red", "white", "yellow", "color"];

/// Why a cell cannot be read, as the end of a sentence about it.
pub type Unread = String;

/// The code of a format that workbooks name by its number alone. Those of dates differ by language, and one stands for all.
pub fn built_in(id: u32) -> Option<&'static str> {
    Some(match id {
        0 => "General",
        1 | 3 | 37 | 38 | 41 => "0",
        2 | 4 | 39 | 40 | 43 => "0.00",
        5 | 6 | 42 => "$0",
        7 | 8 | 44 => "$0.00",
        9 => "0%",
        10 => "0.00%",
        11 | 48 => "0.00E+00",
        12 | 13 => "# ?/?",
        18 | 20 | 32 => "h:mm",
        19 | 21 | 33 => "h:mm:ss",
        14..=17 | 22 | 27..=31 | 34..=36 | 45..=47 | 50..=58 | 71..=81 => "yyyy",
        49 => "@",
        _ => return None,
    })
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Token {
    /// `0`, `#` or `?`.
    Digit(char),
    Point,
    /// Between digits it separates thousands. After them it divides by 1,000.
    Comma,
    Percent,
    /// `General` or `@`: the value as it is.
    Value,
    Literal(String),
    /// A letter of a date or a time, in small.
    Calendar(char),
    /// A condition, an exponent, other numerals.
    Unknown,
}

/// The parts of a format: for numbers above 0, below 0, for 0, and for text.
fn sections(code: &str) -> Vec<Vec<Token>> {
    let (mut all, mut section, mut letters) = (Vec::new(), Vec::new(), code.chars());
    while let Some(letter) = letters.next() {
        let rest = letters.as_str();
        let mut until = |end| String::from_iter(letters.by_ref().take_while(|next| *next != end));
        section.push(match letter {
            ';' => {
                all.push(std::mem::take(&mut section));
                continue;
            }
            '0' | '#' | '?' => Token::Digit(letter),
            '.' => Token::Point,
            ',' => Token::Comma,
            '%' => Token::Percent,
            '@' => Token::Value,
            'G' | 'g' if rest.get(..6).is_some_and(|it| it.eq_ignore_ascii_case("eneral")) => {
                letters.nth(5);
                Token::Value
            }
            '"' => Token::Literal(until('"')),
            '[' => bracket(&until(']')),
            '\\' => Token::Literal(letters.next().into_iter().collect()),
            // These only make room: as wide as the next letter, or as the cell.
            '_' | '*' => {
                letters.next();
                Token::Literal(String::new())
            }
            'E' | 'e' if rest.starts_with(['+', '-']) => Token::Unknown,
            _ if "ydhms".contains(letter.to_ascii_lowercase()) => {
                Token::Calendar(letter.to_ascii_lowercase())
            }
            _ if letter.is_ascii_alphabetic() => Token::Unknown,
            _ => Token::Literal(letter.into()),
        });
    }
    all.push(section);
    all
}

/// What stands in brackets: a currency with a language such as `$€-407`, a colour, or hours beyond 24.
fn bracket(text: &str) -> Token {
    let small = text.to_ascii_lowercase();
    match text.strip_prefix('$') {
        Some(own) => Token::Literal(own.split('-').next().unwrap_or_default().into()),
        None if COLOURS.iter().any(|colour| small.starts_with(colour)) => {
            Token::Literal(String::new())
        }
        None if small == "h" || small == "hh" => Token::Calendar('h'),
        None => Token::Unknown,
    }
}

fn not_understood(code: &str) -> Unread {
    format!("its format {code} cannot be read. Give it a plain format of numbers, or of text")
}

/// A text in the format `code`.
pub fn text(value: &str, code: &str) -> Result<String, Unread> {
    let all = sections(code);
    let is_for_text =
        |last: &&Vec<Token>| all.len() == 4 || code.contains('@') && last.contains(&Token::Value);
    let Some(section) = all.last().filter(is_for_text) else { return Ok(value.into()) };
    let shown = section.iter().map(|token| match token {
        Token::Value => Ok(value),
        Token::Literal(text) => Ok(text.as_str()),
        _ => Err(not_understood(code)),
    });
    shown.collect()
}

/// How the text of a number differs from what its cell has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// It shows thousands or millions, or nothing.
    Divided,
    Rounded,
    /// It has a fourth decimal that the screen lacks. That is the same amount, but another name.
    Padded,
}

/// A value as the owner of its cell sees it.
#[derive(Debug)]
pub struct Shown {
    pub text: String,
    /// With the number that the cell has.
    pub change: Option<(Change, String)>,
}

/// The `stored` number in the format `code`.
pub fn number(stored: &str, code: &str) -> Result<Shown, Unread> {
    let value = stored.parse::<f64>().ok().filter(|value| value.is_finite());
    let value = value.ok_or("it is no number")?;
    let all = sections(code);
    let own = if value < 0.0 { 1 } else { 2 * usize::from(value == 0.0) };
    let section = all.get(own).unwrap_or(&all[0]);
    let exact = |text| Ok(Shown { text, change: None });
    if section.iter().any(|token| matches!(token, Token::Calendar(_))) {
        return time(value, section)
            .map_or(Err("it is a date, or a time in an unknown form".into()), exact);
    }
    let is_fraction = section.contains(&Token::Literal("/".into())) && code.contains(['?', '#']);
    if is_fraction || all.iter().flatten().any(|token| *token == Token::Unknown) {
        return Err(not_understood(code));
    }
    if value.abs() >= 1e15 {
        // Its last digits are lost. The reader of tables knows this form, and says so.
        return exact(format!("{value:.5E}").replace('E', "E+"));
    }
    let plain = Decimal::of(value.abs()).text();
    let (text, change) = match section.contains(&Token::Value) {
        true => {
            let number = unambiguous(plain.clone());
            (with_value(section, &number), (number != plain).then_some(Change::Padded))
        }
        false => with_digits(section, Decimal::of(value.abs())),
    };
    let is_zero = !text.contains(|digit| ('1'..='9').contains(&digit));
    let sign = if value < 0.0 && !is_zero && !text.contains('-') { "-" } else { "" };
    Ok(Shown { text: format!("{sign}{}", text.trim()), change: change.map(|how| (how, plain)) })
}

/// A time of day, if the format shows its hour and no date.
fn time(days: f64, section: &[Token]) -> Option<String> {
    let has = |letter| section.contains(&Token::Calendar(letter));
    let seconds = (days * 86_400.0).round() as u32;
    let shown = if has('s') { seconds } else { seconds - seconds % 60 };
    ((0.0..1.0).contains(&days) && has('h') && !has('y') && !has('d')).then(|| clock_text(shown))
}

/// `digits` times ten to the `power`.
#[derive(Clone, Copy)]
struct Decimal {
    digits: u128,
    power: i32,
}

impl Decimal {
    /// With the digits that a spreadsheet keeps. `value` is 0 or more.
    fn of(value: f64) -> Decimal {
        let text = format!("{value:.*e}", DIGITS - 1).replace('.', "");
        let (digits, power) = text.split_once('e').expect("the form has an exponent");
        let power = power.parse::<i32>().expect("an exponent") + 1 - DIGITS as i32;
        Decimal { digits: digits.parse().expect("digits"), power }
    }

    /// Rounded half up to so many decimals, and whether that changes it.
    fn rounded(self, decimals: usize) -> (Decimal, bool) {
        let power = -(decimals as i32);
        if power <= self.power {
            return (self, false);
        }
        let unit = 10u128.pow(((power - self.power) as u32).min(2 * DIGITS as u32));
        (
            Decimal { digits: (self.digits + unit / 2) / unit, power },
            !self.digits.is_multiple_of(unit),
        )
    }

    /// The digits before and after the point, without zeros at the outer ends.
    fn parts(self) -> (String, String) {
        let (zeros, decimals) = (self.power.max(0) as usize, (-self.power).max(0) as usize);
        let all = format!("{:0decimals$}{}", self.digits, "0".repeat(zeros));
        let (whole, fraction) = all.split_at(all.len() - decimals);
        (whole.trim_start_matches('0').into(), fraction.trim_end_matches('0').into())
    }

    fn text(self) -> String {
        let (whole, fraction) = self.parts();
        format!("{whole:0>1}{}{fraction}", if fraction.is_empty() { "" } else { "." })
    }
}

/// Three decimals could be read as thousands.
fn unambiguous(number: String) -> String {
    let has_three = number.split_once('.').is_some_and(|(_, decimals)| decimals.len() == 3);
    if has_three { number + "0" } else { number }
}

fn literal(token: &Token) -> &str {
    match token {
        Token::Literal(text) => text,
        Token::Percent => "%",
        _ => "",
    }
}

fn with_value(section: &[Token], value: &str) -> String {
    section
        .iter()
        .map(|token| if *token == Token::Value { value } else { literal(token) })
        .collect()
}

/// Fills the places of `section`.
fn with_digits(section: &[Token], mut value: Decimal) -> (String, Option<Change>) {
    let is_digit = |token: &&Token| matches!(token, Token::Digit(_));
    let point = section.iter().position(|token| *token == Token::Point).unwrap_or(section.len());
    let (before, after) = section.split_at(point);
    let dividing = |part: &[Token]| {
        let last = part.iter().rposition(|token| is_digit(&token));
        last.map_or(0, |last| part[last + 1..].iter().take_while(|it| **it == Token::Comma).count())
    };
    let thousands = (dividing(before) + dividing(after)) as i32;
    let percents = section.iter().filter(|token| **token == Token::Percent).count() as i32;
    value.power += 2 * percents - 3 * thousands;
    let (shown, is_rounded) = value.rounded(after.iter().filter(is_digit).count());
    let (whole, fraction) = shown.parts();

    // From the right. The first place takes all digits that are left.
    let (mut pieces, mut digits) = (Vec::new(), whole.as_str());
    let first = before.iter().position(|token| is_digit(&token));
    for (at, token) in before.iter().enumerate().rev() {
        let Token::Digit(place) = token else {
            pieces.push(literal(token));
            continue;
        };
        let kept = if Some(at) == first { 0 } else { digits.len().saturating_sub(1) };
        let own;
        (digits, own) = digits.split_at(kept);
        pieces.push(if own.is_empty() && *place == '0' { "0" } else { own });
    }
    let mut text = String::from_iter(pieces.into_iter().rev());
    if first.is_none() && !after.is_empty() {
        text += &whole;
    }

    let zeros = after.iter().filter(|token| **token == Token::Digit('0')).count();
    let fraction = format!("{fraction:0<zeros$}");
    if !fraction.is_empty() {
        text += if text.ends_with(|last: char| last.is_ascii_digit()) { "" } else { "0" };
        text += &unambiguous(format!(".{fraction}"));
    }
    text.extend(after.iter().map(literal));
    let is_hidden = !section.iter().any(|token| is_digit(&token));
    let change = match () {
        () if value.digits != 0 && (thousands > 0 || is_hidden) => Some(Change::Divided),
        () if is_rounded => Some(Change::Rounded),
        () => (fraction.len() == 3).then_some(Change::Padded),
    };
    (text, change)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACCOUNTING: &str = r#"_("$"* #,##0.00_);_("$"* \(#,##0.00\);_("$"* "-"??_);_(@_)"#;

    #[test]
    fn a_number_is_written_as_its_owner_sees_it() {
        for (stored, code, text) in [
            ("123456", "00000000", "00123456"),
            ("123456", "0000\\ 0000", "0012 3456"),
            ("123456", "\"AC-\"0000000", "AC-0123456"),
            ("0.30000000000000004", "General", "0.3"),
            ("0", "General", "0"),
            ("682147.54000000004", "#,##0.00", "682147.54"),
            ("10.125", "General", "10.1250"),
            ("7.0000000000000007E-2", "0%", "7%"),
            ("1.23456789012346E+17", "0", "1.23457E+17"),
            ("10000001", "@", "10000001"),
            ("123", "000\\-00000", "000-00123"),
            ("1234", "00", "1234"),
            ("0.5", "#.##", "0.5"),
            ("12.5", ".00", "12.50"),
            ("100", ACCOUNTING, "$100.00"),
            ("0", ACCOUNTING, "$-"),
            ("-5", "0;[Red]0", "-5"),
            ("0.125", "#,##0.000\\ [$€-407]", "0.1250 €"),
            ("2000000", "#,##0.00\\ [$JPY]", "2000000.00 JPY"),
            ("7", "0 \"million\"", "7 million"),
            ("0.66666666666666663", "h:mm AM/PM", "16:00"),
        ] {
            let shown = number(stored, code).unwrap();
            let change = shown.change.filter(|(how, _)| *how != Change::Padded);
            assert_eq!((shown.text.as_str(), change), (text, None), "{code}");
        }
    }

    #[test]
    fn what_a_format_rounds_divides_or_hides_is_told() {
        for (stored, code, text) in [
            ("1.005", "0.00", "1.01"),
            ("0.4", "0", "0"),
            ("-0.001", "0.00", "0.00"),
            ("100.2", "000.000", "100.2000"),
            ("1e-300", "0.00", "0.00"),
            ("2500000", "#,##0,", "2500"),
            ("2500000", "0.0,,\" M\"", "2.5 M"),
            ("5", ";;;", ""),
        ] {
            let shown = number(stored, code).unwrap();
            assert!(shown.text == text && shown.change.is_some(), "{code}: {shown:?}");
        }
    }

    #[test]
    fn dates_fractions_exponents_and_conditions_are_not_read() {
        let dates = ["[$-409]d\\-mmm", "yyyy\"年\"m\"月\"", "[$-411]ge.m.d", "h:mm", "mm:ss"];
        let others = ["# ?/?", "0.00E+00", "[>100]0,\"k\";0", "[DBNum1]0", "e"];
        for code in dates.into_iter().chain(others).chain([31, 57].map(|id| built_in(id).unwrap()))
        {
            assert!(number("46519", code).is_err(), "{code}");
        }
    }

    #[test]
    fn a_text_has_its_own_part_of_a_format() {
        for (code, shown) in [("0.00", "A"), (ACCOUNTING, "A"), ("@\" Inc\"", "A Inc"), (";;;", "")]
        {
            assert_eq!(text("A", code).as_deref(), Ok(shown), "{code}");
        }
    }
}
