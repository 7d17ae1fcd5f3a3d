//! `rialto order buy` and `sell`: the options that say what kind of order it is, and how it is entered.

use super::session::Session;
use super::{OrderArguments, WRONG};
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use rialto_base::types::conflicts::{Asked, Conflict};
use rialto_base::types::text::{date_days, parse_time, time_of_day};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_client::blocking::Ticket;
use rialto_client::{Error, Lifetime, Order, Report};
use std::process::ExitCode;

const DAY_SECONDS: u64 = 86_400;

/// When an order ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum End {
    /// So many seconds after its entry.
    After(u32),
    /// At this time of the venue's day, ns since midnight.
    At(u64),
    /// With this date, days since 1970.
    On(u32),
}

#[derive(Args, Debug)]
pub(super) struct Kind {
    /// Show only so many shares at a time (an iceberg): a multiple of the lot, at least 1/50 of the order
    #[arg(long, value_name = "SHARES", value_parser = parse_peak, allow_negative_numbers = true)]
    peak: Option<Quantity>,
    /// Show no shares; the order trades after the shown orders of its price
    #[arg(long)]
    hidden: bool,
    /// Wait, unseen, until the symbol trades at this price or above it (a sell: below it)
    #[arg(long, value_name = "PRICE", value_parser = parse_stop, allow_negative_numbers = true)]
    stop: Option<Price>,
    /// End the order after a duration (90s, 15m, 2h), at a time of the venue's day (15:30), or with a
    /// last date (2027-01-29), which includes --tif gtc
    #[arg(long, value_name = "WHEN", value_parser = parse_end)]
    good_till: Option<End>,
    /// Mark a sell as a short sale. The account must hold the shares, borrowed ones too
    #[arg(long)]
    pub(super) short: bool,
    /// Mark a sell as a short sale that is exempt from the price test
    #[arg(long)]
    pub(super) exempt: bool,
}

impl OrderArguments {
    /// Why these options do not go together.
    pub(super) fn contradiction(&self) -> Option<&'static str> {
        let Kind { peak, hidden, stop, good_till, .. } = self.kind;
        let (market, tif) = (self.price == Price::MARKET, self.tif);
        let is_plain_market =
            self.is_plain_market() && peak.is_none() && !hidden && good_till.is_none();
        let asked = Asked {
            market,
            immediate: !tif.rests() || is_plain_market,
            fill_or_kill: tif == Lifetime::FillOrKill,
            good_till: good_till.is_some() || tif == Lifetime::TillCanceled,
            auction: matches!(tif, Lifetime::OnOpen | Lifetime::OnClose),
            post_only: self.post_only,
            hidden,
            iceberg: peak.is_some(),
            stop: stop.is_some(),
        };
        if tif == Lifetime::TillCanceled && matches!(good_till, Some(End::After(_) | End::At(_))) {
            return Some("with --tif gtc, --good-till takes a last date, such as 2027-01-29");
        }
        Some(match asked.conflict()? {
            Conflict::Auction => {
                "an order for an auction takes none of --peak, --hidden, --stop, --good-till and --post-only"
            }
            Conflict::PostOnly => {
                "--post-only needs an order that can rest: a limit price, and --tif day or gtc"
            }
            Conflict::Immediate => {
                "--peak, --stop and --good-till need an order that can wait: --tif day or gtc"
            }
            Conflict::TwoKinds => "an order takes only one of --peak, --hidden and --stop",
            Conflict::PostOnlyStop => "a stop cannot be --post-only",
            Conflict::Market => "--peak, --hidden, --good-till and --tif gtc need a limit price",
            _ => "these options do not go together",
        })
    }

    fn is_plain_market(&self) -> bool {
        self.tif == Lifetime::Day && self.price == Price::MARKET && self.kind.stop.is_none()
    }
}

impl Session {
    /// Enters the order, and prints what becomes of it.
    pub(super) fn enter(
        &mut self,
        side: Side,
        a: &OrderArguments,
        account: Option<AccountName>,
    ) -> anyhow::Result<ExitCode> {
        let Kind { peak, hidden, stop, good_till, short, exempt } = a.kind;
        let mut order = Order::new(side, a.symbol, a.quantity)
            .limit(a.price)
            .id(a.id)
            .hidden(hidden)
            .post_only(a.post_only);
        order = account.map_or(order, |account| order.account(account));
        order = a.prevention.map_or(order, |mode| order.self_match(mode.into()));
        order = a.self_match_group.map_or(order, |group| order.self_match_group(group));
        order = peak.map_or(order, |peak| order.peak(peak.0));
        order = stop.map_or(order, |stop| order.stop(stop));
        if short || exempt {
            order = order.short(if exempt { ShortMark::Exempt } else { ShortMark::Short });
        }
        let lifetime = match (good_till, a.tif) {
            (None, Lifetime::Day) if a.is_plain_market() => {
                let answer = self.send_market(order);
                return self.print_outcome(answer, a.follow);
            }
            (None, lifetime) => lifetime,
            (Some(End::After(seconds)), _) => Lifetime::Seconds(seconds),
            (Some(End::On(date)), _) => Lifetime::Date(date),
            (Some(End::At(time)), _) => {
                let now = self.ask_time()?;
                let Some(seconds) = seconds_until(time, now) else {
                    let now = &time_of_day(now)[..8];
                    eprintln!(
                        "rialto: --good-till: this time has passed, or is 24 hours away; the venue's time is {now}"
                    );
                    return Ok(WRONG.into());
                };
                Lifetime::Seconds(seconds)
            }
        };
        let answer = self.send(&order.lifetime(lifetime));
        self.print_outcome(answer, a.follow)
    }

    fn send(&mut self, order: &Order) -> Result<Ticket, Error> {
        self.asked = order.instructions();
        self.broker.enter(order)
    }

    /// A call takes a market order only for its auction, and no report says which call runs. So the exchange's refusals
    /// show the way; each uses a reference. An order on close would be taken at any time, so it is sent only right after the
    /// exchange has said that there is a call, and before that, that it is not an opening one.
    fn send_market(&mut self, order: Order) -> Result<Ticket, Error> {
        let in_call = (Lifetime::Immediate, RejectReason::OrderType as u16);
        for (lifetime, refusal) in [in_call, (Lifetime::OnOpen, RejectCode::CROSS.0), in_call] {
            match self.send(&order.lifetime(lifetime)) {
                Err(Error::Rejected(reason)) if reason == refusal => {
                    self.print_unread(|report| !matches!(report, Report::Rejected(_)))
                }
                answer => return answer,
            }
        }
        self.send(&order.lifetime(Lifetime::OnClose))
    }
}

/// Whole seconds from `now` to `time`, both ns since midnight; `None` unless an order can live that long. In a day that has
/// gone on behind midnight, a time below 24:00 is one of the present date.
fn seconds_until(time: u64, now: u64) -> Option<u32> {
    let day = DAY_SECONDS * SECOND;
    let time = if time < day { time + now / day * day } else { time };
    let seconds = time.checked_sub(now)?.div_ceil(SECOND);
    (1..DAY_SECONDS).contains(&seconds).then_some(seconds as u32)
}

/// Reads the words of `--tif`, and lists them in the help.
pub(super) fn tif_parser() -> impl TypedValueParser<Value = Lifetime> {
    let word = |name: &'static str, help: &'static str| PossibleValue::new(name).help(help);
    let words = [
        (Lifetime::Day, word("day", "Stays open until it is filled or canceled, or the day ends")),
        (Lifetime::Immediate, word("ioc", "Trades what it can at once; the rest is canceled")),
        (Lifetime::FillOrKill, word("fok", "Trades all shares at once, or none")),
        (
            Lifetime::TillCanceled,
            word(
                "gtc",
                "Stays open for as many days as the venue allows, or to the date of --good-till",
            ),
        ),
        (
            Lifetime::OnOpen,
            word("open", "Only for the auction of the opening or re-opening call that runs now")
                .alias("opg"),
        ),
        (Lifetime::OnClose, word("close", "Only for the closing auction").alias("cls")),
    ];
    PossibleValuesParser::new(words.clone().map(|(_, word)| word)).map(move |text: String| {
        let found = words.iter().find(|(_, word)| word.matches(&text, false));
        found.expect("clap takes only these words").0
    })
}

fn parse_end(text: &str) -> Result<End, String> {
    let duration = [("s", 1), ("m", 60), ("h", 3_600)].into_iter().find_map(|(unit, seconds)| {
        Some(u64::from(text.strip_suffix(unit)?.parse::<u32>().ok()?) * seconds)
    });
    match duration {
        Some(seconds @ 1..DAY_SECONDS) => Ok(End::After(seconds as u32)),
        Some(_) => Err("a duration must be from 1s to below 24h; for longer, give a last date".into()),
        None => parse_time(text)
            .map(End::At)
            .or_else(|| date_days(text).map(|days| End::On(days as u32)))
            .ok_or_else(|| {
                "must be a duration such as 90s, 15m or 2h, a time such as 15:30, or a date such as 2027-01-29".into()
            }),
    }
}

fn parse_peak(text: &str) -> Result<Quantity, String> {
    let shares = text.parse().ok().filter(|&shares| shares > 0);
    shares.map(Quantity).ok_or_else(|| "must be a whole number above 0, such as 100".into())
}

fn parse_stop(text: &str) -> Result<Price, String> {
    let price = parse_price(text).filter(|price| price.0 > 0);
    price.ok_or_else(|| "must be a price above 0, such as 10.05".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_day_becomes_seconds_to_live() {
        for (time, now, seconds) in [
            ("15:30", "15:29:00.5", Some(60)),
            ("15:30", "15:30", None),
            ("09:00", "15:30", None),
            ("26:00", "22:00", Some(4 * 3_600)),
            ("10:00", "33:00", Some(3_600)),
            ("34:00", "33:00", Some(3_600)),
            ("46:00", "22:00", None),
        ] {
            let found = seconds_until(parse_time(time).unwrap(), parse_time(now).unwrap());
            assert_eq!(found, seconds, "{time} at {now}");
        }
    }
}
