//! What a text can mean as an id. The forms of the APIs are those that `docs/trading-api.md` and `docs/fix.md` describe.

use rialto_base::types::text::{date_days, date_text};
use rialto_base::types::*;
use rialto_exchange::identity::{DayCode, Identity, OrderId};
use sha2::{Digest, Sha256};

/// The last ten digits of a public trade id are the match number. The digits before them count days and incarnations.
const MATCHES: u64 = 10_000_000_000;
const INCARNATIONS: u64 = 26;

/// Every meaning of one text.
#[derive(PartialEq, Debug, Default)]
pub struct Wanted {
    /// A client order id or a transfer id.
    pub text: String,
    /// An order's reference, a match number or an act's number.
    pub number: Option<u64>,
    /// `ALFA01:17`.
    pub of_user: Option<(User, Urn)>,
    /// Name of the day to which `of_day` belongs.
    pub day: Option<String>,
    pub of_day: Option<ApiId>,
}

/// An id that `rialto serve` makes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum ApiId {
    Order(OrderId),
    /// The number of its event.
    Execution(Seq),
    Trade(MatchNumber),
    /// FIX's OrderID: the day and the reference with which the order was entered.
    FixOrder(DayCode, OrderRef),
    /// FIX's ExecID of an execution.
    FixExecution(MatchNumber, Side),
    /// FIX's ExecID of any other report: the number of its event.
    FixReport(Seq),
    /// FIX's ExecID of a refusal by the gateway. No log has that request.
    FixRefusal,
}

impl ApiId {
    /// True if it names this order of an earlier day.
    pub fn names(self, carried: &Identity) -> bool {
        match self {
            ApiId::Order(id) => [carried.first, carried.last].contains(&id),
            _ => self == ApiId::FixOrder(carried.first.day, carried.first_reference),
        }
    }
}

impl Wanted {
    /// True if it may be an id of any day although it names one: a number, or a client order id such as `20261223-1`.
    pub fn is_ambiguous(&self) -> bool {
        !matches!(self.of_day, Some(ApiId::Order(_) | ApiId::Execution(_)))
    }

    pub fn of(text: &str) -> Wanted {
        let number = text.parse().ok();
        let of_user = text.split_once([':', '/', ' ']).and_then(|(user, urn)| {
            Some((User::new(&user.to_uppercase())?, Urn(urn.trim().parse().ok()?)))
        });
        let api = number.and_then(trade).or_else(|| uuid(text)).or_else(|| execution(text));
        let (day, of_day) = api.or_else(|| fix(text)).unzip();
        Wanted { text: text.into(), number, of_user, day, of_day }
    }

    /// The ClOrdID of the order that an API client of `account` has given this id: 84 bits of a hash, in base64url. The
    /// logs of core version 2 have nothing else of it.
    pub fn digest(&self, account: AccountName) -> ClOrdId {
        const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        let hash = Sha256::digest(format!("{account}\0{}", self.text));
        let bits = hash[..16].iter().fold(0u128, |bits, &byte| (bits << 8) | u128::from(byte));
        Alpha(std::array::from_fn(|at| DIGITS[(bits >> (122 - 6 * at)) as usize % 64]))
    }
}

fn day_name(date: String, letter: u8) -> String {
    if letter == b'A' { date } else { format!("{date}-{}", char::from(letter)) }
}

fn trade(id: u64) -> Option<(String, ApiId)> {
    let (date, letter) = (id / MATCHES / INCARNATIONS, (id / MATCHES % INCARNATIONS) as u8);
    let trade = ApiId::Trade(MatchNumber(id % MATCHES));
    (id >= MATCHES).then(|| (day_name(date_text(date), b'A' + letter), trade))
}

/// `20261223-0041-8000-8000-000100000007`: date, incarnation, kind, and the numbers. An activity has a time before it.
fn uuid(text: &str) -> Option<(String, ApiId)> {
    let parts: Vec<&str> = text.rsplit("::").next()?.split('-').collect();
    let [date, letter, kind, "8000", numbers] = parts[..] else { return None };
    let date = format!("{}-{}-{}", date.get(..4)?, date.get(4..6)?, date.get(6..)?);
    let letter = u8::from_str_radix(letter, 16).ok().filter(u8::is_ascii_uppercase)?;
    let numbers = u64::from_str_radix(numbers, 16).ok()?;
    let id = match kind {
        "8000" => ApiId::Order(text.parse().ok()?),
        "8003" => ApiId::Execution(Seq(numbers)),
        _ => return None,
    };
    Some((day_name(date_text(date_days(&date)?), letter), id))
}

/// `2026-12-23.4711`.
fn execution(text: &str) -> Option<(String, ApiId)> {
    let (day, seq) = text.rsplit_once('.')?;
    let (date, letter) = day.split_at_checked(10)?;
    let letter = match letter.as_bytes() {
        [] => b'A',
        [b'-', letter @ b'B'..=b'Z'] => *letter,
        _ => return None,
    };
    Some((day_name(date_text(date_days(date)?), letter), ApiId::Execution(Seq(seq.parse().ok()?))))
}

/// `20261223-8589934594`, `20261223-17B` or `20261223-E255`. The letter of a later incarnation follows the date.
fn fix(text: &str) -> Option<(String, ApiId)> {
    let (day, rest) = text.split_once('-')?;
    let (date, letter) = day.split_at_checked(8)?;
    let incarnation = match letter.as_bytes() {
        [] => b'A',
        [letter @ b'B'..=b'Z'] => *letter,
        _ => return None,
    };
    let day = DayCode { date: date.parse().ok()?, incarnation };
    date_days(&day.name()[..10])?;
    let id = match rest.as_bytes() {
        [b'E', ..] => ApiId::FixReport(Seq(rest[1..].parse().ok()?)),
        [b'G', b'0'..=b'9', ..] if rest.contains('.') => ApiId::FixRefusal,
        [number @ .., side @ b'A'..=b'Z'] => {
            let number = MatchNumber(rest[..number.len()].parse().ok()?);
            ApiId::FixExecution(number, Side::of_order(*side)?)
        }
        _ => ApiId::FixOrder(day, OrderRef(rest.parse().ok()?)),
    };
    Some((day.name(), id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_the_apis_name_their_day() {
        let trade = ((date_days("2026-12-23").unwrap() * 26 + 1) * MATCHES + 7).to_string();
        let (order, execution) = (
            ApiId::Order("20261223-0041-8000-8000-00010000001a".parse().unwrap()),
            ApiId::Execution(Seq(255)),
        );
        for (text, day, id) in [
            ("20261223-0041-8000-8000-00010000001A", "2026-12-23", order),
            ("20261223-0042-8003-8000-0000000000ff", "2026-12-23-B", execution),
            ("20261223093000123::20261223-0041-8003-8000-0000000000ff", "2026-12-23", execution),
            ("2026-12-23-C.255", "2026-12-23-C", execution),
            (&trade, "2026-12-23-B", ApiId::Trade(MatchNumber(7))),
            (
                "20261223-9",
                "2026-12-23",
                ApiId::FixOrder(DayCode::of_name("2026-12-23"), OrderRef(9)),
            ),
            ("20261223B-17E", "2026-12-23-B", ApiId::FixExecution(MatchNumber(17), Side::Sell)),
            ("20261223-E17", "2026-12-23", ApiId::FixReport(Seq(17))),
            ("20261223-G3420.5", "2026-12-23", ApiId::FixRefusal),
        ] {
            let wanted = Wanted::of(text);
            assert_eq!((wanted.day.as_deref(), wanted.of_day), (Some(day), Some(id)), "{text}");
        }
        for text in [
            "7",
            "20261323-9",
            "20261223-9X",
            "20261223-",
            "../../../x.1",
            "2026-12-2é.1",
            "20261323-0041-8000-8000-000100000007",
        ] {
            assert_eq!(Wanted::of(text).day, None, "{text}");
        }
        assert_eq!(Wanted::of("alfa01:17").of_user, Some((User::new("ALFA01").unwrap(), Urn(17))));
    }

    /// `rialto-serve` tests its `inner_id` with the same values.
    #[test]
    fn the_digest_is_that_of_the_services() {
        let digest = Wanted::of("c-1").digest(AccountName::new("K").unwrap());
        assert_eq!(digest.text(), "679YxxEprj71AH");
    }
}
