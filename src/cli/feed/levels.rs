//! The feeds with less depth than every order, as people read them: best prices, price levels, candles.

use super::picture::{SYSTEM_LOST, state_text, unknown_symbol};
use clap::ValueEnum;
use rialto_base::types::text::{grouped, money, time_of_day};
use rialto_base::types::*;
use rialto_base::wire::itch::{self, ItchError};
use rialto_base::wire::levels::{TradingState, aggregated, bbo, candle};
use rialto_control::config::FeedLevel;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// Which feed to follow.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(super) enum Level {
    /// Best bid and offer
    #[value(name = "1")]
    One,
    /// Shares at each price
    #[value(name = "2")]
    Two,
    /// Every order
    #[value(name = "3")]
    Three,
    /// Candles of 1 s to 1 day
    Candles,
}

impl Level {
    /// The feed beside that of all orders; `None` for that one.
    pub(super) fn beside(self) -> Option<FeedLevel> {
        match self {
            Level::One => Some(FeedLevel::One),
            Level::Two => Some(FeedLevel::Two),
            Level::Three => None,
            Level::Candles => Some(FeedLevel::Candles),
        }
    }
}

/// The feed that a session belongs to by its sixth character; `None`: that of all orders. A venue's name may end in
/// the same character.
fn of_session(session: SessionName) -> Option<FeedLevel> {
    FeedLevel::ALL.into_iter().find(|level| level.session_character() == session.0[5])
}

/// Why a session is not of the feed that is wanted. `None` also where only the messages can tell.
pub(super) fn other_session(wanted: Option<FeedLevel>, session: SessionName) -> Option<String> {
    let found = of_session(session);
    (wanted.is_some() && found != wanted).then(|| other_feed(wanted, found, session))
}

/// The same for a message that is none of the feed of all orders.
pub(super) fn other_message(session: SessionName, payload: &[u8]) -> Option<String> {
    let level = of_session(session)?;
    let is_its = !matches!(decode(level, payload), Err(_) | Ok(Message::Other));
    is_its.then(|| other_feed(None, Some(level), session))
}

fn other_feed(wanted: Option<FeedLevel>, found: Option<FeedLevel>, session: SessionName) -> String {
    let option = |level| match level {
        Some(FeedLevel::One) => "--level 1",
        Some(FeedLevel::Two) => "--level 2",
        Some(FeedLevel::Candles) => "--level candles",
        None => "--level 3",
    };
    format!(
        "{} is the feed of {}, not of {}: change the option or the groups",
        session.text(),
        option(found),
        option(wanted)
    )
}

/// A message of one of these feeds.
enum Message {
    System(itch::System),
    Directory(itch::Directory),
    State(TradingState),
    Level(aggregated::PriceLevel),
    Quotation(bbo::Quotation),
    Candle(candle::Candle),
    /// Of a later release.
    Other,
}

fn decode(level: FeedLevel, payload: &[u8]) -> Result<Message, ItchError> {
    Ok(match level {
        FeedLevel::One => match bbo::Message::decode(payload)? {
            bbo::Message::System(m) => Message::System(m),
            bbo::Message::Directory(m) => Message::Directory(m),
            bbo::Message::TradingState(m) => Message::State(m),
            bbo::Message::Quotation(m) => Message::Quotation(m),
            _ => Message::Other,
        },
        FeedLevel::Two => match aggregated::Message::decode(payload)? {
            aggregated::Message::System(m) => Message::System(m),
            aggregated::Message::Directory(m) => Message::Directory(m),
            aggregated::Message::TradingState(m) => Message::State(m),
            aggregated::Message::PriceLevel(m) => Message::Level(m),
            _ => Message::Other,
        },
        FeedLevel::Candles => match candle::Message::decode(payload)? {
            candle::Message::System(m) => Message::System(m),
            candle::Message::Candle(m) => Message::Candle(m),
            _ => Message::Other,
        },
    })
}

/// True for a message of a type that this release does not know.
pub(super) fn is_unknown(level: FeedLevel, payload: &[u8]) -> bool {
    matches!(decode(level, payload), Err(ItchError::UnknownType(_)) | Ok(Message::Other))
}

/// True for what is no message of this feed, in any release.
pub(super) fn is_malformed(level: FeedLevel, payload: &[u8]) -> bool {
    matches!(decode(level, payload), Err(error) if !matches!(error, ItchError::UnknownType(_)))
}

/// One message as people read it.
pub(super) fn line(level: FeedLevel, sequence: u64, payload: &[u8]) -> String {
    let price = |price: Price| money(u64::from(price.0));
    let best = |(at, shares): (Price, Quantity)| match shares.0 {
        0 => "none".to_string(),
        _ => format!("{} at {}", shares.0, price(at)),
    };
    let (prefix, text) = match decode(level, payload) {
        Ok(Message::System(m)) => (m.prefix, format!("S system {}", m.code as char)),
        Ok(Message::Directory(m)) => (m.prefix, format!("R {}, lot {}", m.symbol, m.round_lot)),
        Ok(Message::State(m)) => {
            let text = format!("H {} {} {}", m.symbol, m.state as char, m.reason);
            (m.prefix, text.trim_end().to_string())
        }
        Ok(Message::Level(m)) => {
            let side = if m.side == Side::Buy { "bid" } else { "offer" };
            (m.prefix, format!("U {} {side} {} at {}", m.symbol, m.shares.0, price(m.price)))
        }
        Ok(Message::Quotation(m)) => {
            (m.prefix, format!("Q {} bid {}, offer {}", m.symbol, best(m.bid), best(m.offer)))
        }
        Ok(Message::Candle(m)) => {
            return format!(
                "{sequence:>9} {} c {} {} open {} high {} low {} close {} shares {} trades {}{}",
                time_of_day(m.start),
                m.symbol,
                length(m.seconds),
                price(m.open),
                price(m.high),
                price(m.low),
                price(m.close),
                m.volume,
                m.trades,
                if m.is_final { " final" } else { "" }
            );
        }
        Ok(Message::Other) | Err(_) => {
            let bytes = hex(&payload[..payload.len().min(40)]);
            return format!("{sequence:>9} of a type that this release does not know: {bytes}");
        }
    };
    format!("{sequence:>9} {} {:>5} {text}", time_of_day(prefix.timestamp), prefix.tracking)
}

fn length(seconds: u16) -> String {
    match seconds {
        0 => "day".into(),
        s if s % 3_600 == 0 => format!("{}h", s / 3_600),
        s if s % 60 == 0 => format!("{}m", s / 60),
        s => format!("{s}s"),
    }
}

/// What a feed of best prices or price levels says of one symbol.
pub(super) struct Depth {
    level: FeedLevel,
    symbol: Symbol,
    state: Option<u8>,
    /// Code of the last system event: 0 before the first, and `SYSTEM_LOST` after a loss.
    system: u8,
    /// Symbols of the session, as far as its directory was received.
    directory: Vec<Symbol>,
    /// Shares by price, bids and offers.
    sides: [BTreeMap<Price, Quantity>; 2],
    /// Earlier messages are missing.
    is_partial: bool,
}

impl Depth {
    pub(super) fn new(level: FeedLevel, symbol: Symbol) -> Depth {
        let (directory, sides) = Default::default();
        Depth { level, symbol, state: None, system: 0, directory, sides, is_partial: false }
    }

    /// A session begins.
    pub(super) fn clear(&mut self) {
        *self = Depth::new(self.level, self.symbol);
    }

    /// Messages are lost: any price may have changed, and so may the state. Neither is shown until it changes again.
    pub(super) fn lose(&mut self) {
        self.sides = Default::default();
        (self.state, self.system) = (None, SYSTEM_LOST);
        self.is_partial = true;
    }

    /// Takes the next message.
    pub(super) fn apply(&mut self, payload: &[u8]) {
        match decode(self.level, payload) {
            Ok(Message::System(m)) => self.system = m.code,
            Ok(Message::Directory(m)) => {
                if m.symbol == self.symbol {
                    self.state.get_or_insert(b'T');
                }
                self.directory.push(m.symbol);
            }
            Ok(Message::State(m)) if m.symbol == self.symbol => self.state = Some(m.state),
            Ok(Message::Level(m)) if m.symbol == self.symbol => {
                let side = &mut self.sides[m.side.index()];
                match m.shares.0 {
                    0 => side.remove(&m.price),
                    _ => side.insert(m.price, m.shares),
                };
            }
            Ok(Message::Quotation(m)) if m.symbol == self.symbol => {
                // It has all that this feed says of a symbol.
                self.is_partial = false;
                self.sides = [m.bid, m.offer]
                    .map(|best| Some(best).filter(|best| best.1.0 > 0).into_iter().collect());
            }
            _ => {}
        }
    }

    /// True when there is a directory, and it does not have the symbol.
    pub(super) fn lacks_symbol(&self) -> bool {
        let is_known = self.state.is_some() || self.directory.contains(&self.symbol);
        !is_known && !self.directory.is_empty() && !self.is_partial
    }

    /// The ladder: bids left, offers right, best in the first line.
    pub(super) fn picture(&self, levels: usize) -> String {
        if self.lacks_symbol() {
            return unknown_symbol(self.symbol, self.directory.iter().copied());
        }
        let state = state_text(self.state.unwrap_or(0), self.system);
        let mut text = format!("{}  {state}\n", self.symbol.text());
        if self.is_partial {
            text += "NOT COMPLETE: messages are missing. Prices that did not change since then are not shown\n";
        }
        let _ = writeln!(text, "{:>11} {:>12} | {:<12} {:>11}", "shares", "bid", "offer", "shares");
        let [bids, offers] = &self.sides;
        let (mut bids, mut offers) = (bids.iter().rev(), offers.iter());
        for _ in 0..levels {
            let (bid, offer) = (bids.next(), offers.next());
            if bid.is_none() && offer.is_none() {
                break;
            }
            let shares = |shares: &Quantity| grouped(u64::from(shares.0));
            let price = |price: &Price| money(u64::from(price.0));
            let bid = bid.map_or(format!("{:24}", ""), |(at, open)| {
                format!("{:>11} {:>12}", shares(open), price(at))
            });
            let offer = offer.map_or(String::new(), |(at, open)| {
                format!("{:<12} {:>11}", price(at), shares(open))
            });
            let _ = writeln!(text, "{}", format!("{bid} | {offer}").trim_end());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREFIX: itch::Prefix =
        itch::Prefix { locate: Locate(0), tracking: 7, timestamp: 50_400_000_000_000 };

    fn level(side: Side, price: u32, shares: u32) -> Vec<u8> {
        let message = aggregated::Message::PriceLevel(aggregated::PriceLevel {
            prefix: PREFIX,
            side,
            participant_shares: Quantity(0),
            shares: Quantity(shares),
            symbol: Alpha(*b"ALPH    "),
            price: Price(price),
            participant: Alpha::BLANK,
        });
        let mut bytes = vec![0; message.size()];
        message.encode(&mut bytes);
        bytes
    }

    #[test]
    fn levels_make_a_book() {
        let mut depth = Depth::new(FeedLevel::Two, Alpha(*b"ALPH    "));
        for (side, price, shares) in [
            (Side::Buy, 100_000, 5),
            (Side::Buy, 100_100, 1_200),
            (Side::Sell, 100_300, 7),
            (Side::Buy, 100_000, 0),
        ] {
            depth.apply(&level(side, price, shares));
        }
        let picture = depth.picture(10);
        let rows: Vec<&str> = picture.lines().skip(2).collect();
        assert_eq!(rows, ["      1,200        10.01 | 10.03                  7"]);
        depth.lose();
        depth.apply(&level(Side::Sell, 100_400, 8));
        let picture = depth.picture(10);
        assert!(picture.contains("NOT COMPLETE"));
        assert!(picture.contains("10.04") && !picture.contains("10.03"), "{picture}");
        depth.clear();
        assert_eq!(depth.picture(10).lines().count(), 2);
    }

    #[test]
    fn a_book_is_trading_only_while_the_market_is_open() {
        let symbol = Alpha(*b"ALPH    ");
        let mut depth = Depth::new(FeedLevel::Two, symbol);
        let mut heading_after = |message: aggregated::Message| {
            let mut bytes = vec![0; message.size()];
            message.encode(&mut bytes);
            depth.apply(&bytes);
            depth.picture(10).lines().next().unwrap().to_owned()
        };
        let system = |code| aggregated::Message::System(itch::System { prefix: PREFIX, code });
        let directory = itch::Directory::common_stock(PREFIX, symbol, 1);
        heading_after(aggregated::Message::Directory(directory));
        assert_eq!(heading_after(system(b'S')), "ALPH  not open yet");
        assert_eq!(heading_after(system(b'Q')), "ALPH  trading");
        for code in *b"MEC" {
            assert_eq!(heading_after(system(code)), "ALPH  closed");
        }
    }

    #[test]
    fn after_a_loss_the_heading_says_only_what_has_arrived_since() {
        let symbol = Alpha(*b"ALPH    ");
        let mut depth = Depth::new(FeedLevel::One, symbol);
        let heading_after = |depth: &mut Depth, message: bbo::Message| {
            let mut bytes = vec![0; message.size()];
            message.encode(&mut bytes);
            depth.apply(&bytes);
            depth.picture(1).lines().next().unwrap().to_owned()
        };
        let directory = itch::Directory::common_stock(PREFIX, symbol, 1);
        heading_after(&mut depth, bbo::Message::Directory(directory));
        let start = bbo::Message::System(itch::System { prefix: PREFIX, code: b'S' });
        assert_eq!(heading_after(&mut depth, start), "ALPH  not open yet");
        depth.lose();
        let best = (Price(100_100), Quantity(5));
        let none = (Price(0), Quantity(0));
        let quotation = bbo::Quotation { prefix: PREFIX, symbol, bid: best, offer: none };
        let heading = heading_after(&mut depth, bbo::Message::Quotation(quotation));
        assert_eq!(heading, "ALPH  state unknown");
        let resume = TradingState { prefix: PREFIX, symbol, state: b'T', reason: Alpha::BLANK };
        let heading = heading_after(&mut depth, bbo::Message::TradingState(resume));
        assert_eq!(heading, "ALPH  not halted");
        let open = bbo::Message::System(itch::System { prefix: PREFIX, code: b'Q' });
        assert_eq!(heading_after(&mut depth, open), "ALPH  trading");
    }

    #[test]
    fn a_symbol_that_the_venue_does_not_have_is_named() {
        let mut depth = Depth::new(FeedLevel::Two, Alpha(*b"ALHP    "));
        let message = aggregated::Message::Directory(itch::Directory::common_stock(
            PREFIX,
            Alpha(*b"ALPH    "),
            1,
        ));
        let mut bytes = vec![0; message.size()];
        message.encode(&mut bytes);
        depth.apply(&bytes);
        let text = "ALHP: not in the directory of this session, which has ALPH\n";
        assert_eq!(depth.picture(10), text);
        assert!(depth.lacks_symbol());
    }

    #[test]
    fn the_feed_of_another_level_is_recognised() {
        let [orders, best, levels] =
            ["RIALTOA318", "RIALT1A318", "RIALT2A318"].map(|name| SessionName::new(name).unwrap());
        assert_eq!(other_session(Some(FeedLevel::Two), levels), None);
        let text = other_session(Some(FeedLevel::One), levels).unwrap();
        assert!(
            text.starts_with("RIALT2A318 is the feed of --level 2, not of --level 1"),
            "{text}"
        );
        assert!(other_session(Some(FeedLevel::Two), orders).unwrap().contains("--level 3, not"));
        // The name of a venue may end in 2: only the messages tell.
        assert_eq!(other_session(None, levels), None);
        let message = level(Side::Buy, 100_000, 5);
        assert!(other_message(levels, &message).unwrap().contains("--level 2, not of --level 3"));
        assert_eq!(other_message(levels, b"U"), None);
        assert_eq!(other_message(best, &message), None);
        assert_eq!(other_message(orders, &message), None);
    }

    #[test]
    fn a_quotation_makes_the_best_prices_complete_again() {
        let symbol = Alpha(*b"ALPH    ");
        let mut depth = Depth::new(FeedLevel::One, symbol);
        depth.lose();
        assert!(depth.picture(1).contains("NOT COMPLETE"));
        let bid = (Price(100_100), Quantity(5));
        let offer = (Price(0), Quantity(0));
        let message =
            bbo::Message::Quotation(bbo::Quotation { prefix: PREFIX, symbol, bid, offer });
        let mut bytes = vec![0; message.size()];
        message.encode(&mut bytes);
        depth.apply(&bytes);
        let picture = depth.picture(1);
        assert!(picture.contains("10.01") && !picture.contains("NOT COMPLETE"), "{picture}");
    }

    #[test]
    fn messages_are_lines() {
        let text = line(FeedLevel::Two, 12, &level(Side::Sell, 100_300, 7));
        assert_eq!(text, "       12 14:00:00.000000000     7 U ALPH offer 7 at 10.03");
        assert!(is_unknown(FeedLevel::One, b"Z") && !is_unknown(FeedLevel::One, b"Q"));
        assert!(is_malformed(FeedLevel::One, b"Q") && !is_malformed(FeedLevel::One, b"Z"));
    }
}
