//! The options by which a user says what a CSV file cannot: its encoding, and its decimal sign.

use clap::Args;
use rialto_control::config::rows::{DecimalSign, Dialect};
use rialto_control::encoding::{Encoding, UTF_8};

#[derive(Args, Debug, Default)]
pub struct DialectOptions {
    /// Encoding of CSV without a byte-order mark, such as windows-1252 or shift_jis [default: UTF-8]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<&'static Encoding>,
    /// For a number that can be read in two ways: with `point` 5.000 is five, and with `comma` five thousand
    #[arg(long, value_name = "SIGN", value_parser = |name: &str| DecimalSign::parse(name).ok_or(DecimalSign::FORM))]
    pub decimal_sign: Option<DecimalSign>,
}

impl DialectOptions {
    pub fn dialect(&self) -> Dialect {
        Dialect { encoding: self.encoding.unwrap_or(UTF_8), decimal_sign: self.decimal_sign }
    }
}

fn parse_encoding(name: &str) -> Result<&'static Encoding, &'static str> {
    Encoding::for_label_no_replacement(name.as_bytes())
        .ok_or("must be an encoding such as windows-1252, shift_jis or utf-16le")
}
