//! Events -> messages of the three feeds.
//!
//! Consumes the events of a day in order; produces, after each whole command, the price levels that it changed, the
//! best prices that it changed, and the candles that are due. A pure function of the event log: no clock, no memory of
//! who listens. Must not know numbers, packets or sockets.

mod state;

use super::bars::{Bars, Due};
use crate::live::events::Entry;
use crate::live::records::market::{Book, CloseCorrections, Orders, Trade};
use rialto_base::types::*;
use rialto_base::wire::levels::{TradingState, aggregated, bbo, candle};
use rialto_base::wire::{itch, levels};
use rialto_control::config::FeedLevel;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use serde::{Deserialize, Serialize};

/// Price and shares, as BBO has them: 0 and 0 = none.
type Best = (Price, Quantity);

/// A price level that the command touched, with its shares before and after.
#[derive(Clone, Copy)]
struct Touched {
    locate: Locate,
    side: Side,
    price: Price,
    before: Quantity,
    after: Quantity,
}

impl Touched {
    /// By symbol, bids before offers, best price first.
    fn place(&self) -> (Locate, usize, u32) {
        let price = if self.side == Side::Buy { !self.price.0 } else { self.price.0 };
        (self.locate, self.side.index(), price)
    }
}

/// What the feeds said last of a symbol.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct Stated {
    directory: Option<itch::Directory>,
    state: Option<TradingState>,
}

/// The state of a day that the messages need.
#[derive(Serialize, Deserialize)]
pub struct Content {
    midnight: Nanos,
    names: Vec<Symbol>,
    orders: Orders,
    books: Vec<Book>,
    /// Best bid and offer as they were said last, by symbol.
    said: Vec<[Best; 2]>,
    /// The newest system event.
    system: Option<itch::System>,
    /// By symbol.
    stated: Vec<Stated>,
    bars: Bars,
    corrections: CloseCorrections,
    /// The last command, and its time.
    command: Seq,
    time: Nanos,
    /// What the command has changed; empty between commands.
    #[serde(skip)]
    touched: Vec<Touched>,
}

/// Takes each message: its feed and its bytes.
pub trait Say: FnMut(FeedLevel, &[u8]) {}
impl<F: FnMut(FeedLevel, &[u8])> Say for F {}

impl Content {
    /// The day of `genesis` before its first event.
    pub fn new(genesis: &Genesis) -> Content {
        let symbols = genesis.symbols.len();
        Content {
            midnight: genesis.midnight,
            names: genesis.symbols.iter().map(|symbol| symbol.symbol).collect(),
            orders: Orders::new(genesis.capacities.orders_max),
            // What changed is noted here, by command.
            books: (0..symbols).map(|_| Book::new(1)).collect(),
            said: vec![Default::default(); symbols],
            system: None,
            stated: vec![Stated::default(); symbols],
            bars: Bars::new(symbols, genesis.midnight),
            corrections: CloseCorrections::new(genesis),
            command: Seq(0),
            time: Nanos(0),
            touched: Vec::new(),
        }
    }

    /// True when the day's last message was told.
    pub fn has_ended(&self) -> bool {
        self.system.is_some_and(|system| system.code == END_OF_MESSAGES)
    }

    /// Takes the events of the next command, and tells what it changed. O(log levels) for each event.
    pub fn command(&mut self, events: &[Entry], say: &mut impl Say) {
        let known = || events.iter().filter_map(|entry| Some((entry, entry.event.as_ref()?)));
        let Some((first, event)) = known().next() else { return };
        (self.command, self.time) = (event.head.command, first.time);
        let Content { bars, names, midnight, .. } = self;
        bars.advance(first.time, |due| say_candle(&due, names, *midnight, say));
        known().for_each(|(entry, event)| self.apply(entry.seq, entry.time, event));
        let prefix = self.prefix();
        self.say_levels(prefix, first.seq, say);
        // The day's last message is a notice.
        known().for_each(|(_, event)| self.say_notice(prefix, event, say));
    }

    fn apply(&mut self, seq: Seq, time: Nanos, event: &Event) {
        let Content { orders, books, bars, corrections, touched, .. } = self;
        orders.apply(event, |change| {
            let index = usize::from(change.locate.0).checked_sub(1);
            let Some(book) = index.and_then(|index| books.get_mut(index)) else { return };
            let (locate, side, price) = (change.locate, change.side, change.price);
            let [before, after] = book.change(seq, &change).map(shares);
            touched.push(Touched { locate, side, price, before, after });
        });
        if let Some((locate, trade)) = Trade::of(seq, time, event) {
            bars.add(locate, &trade);
        } else if let EventBody::Broken(broken) = &event.body
            && event.head.feed != 0
        {
            bars.bust(broken);
        } else if let Some((locate, close)) = corrections.of(event) {
            bars.correct_close(seq, locate, close);
        }
    }

    /// Of the command that was read last.
    fn prefix(&self) -> itch::Prefix {
        itch::Prefix {
            locate: Locate(0),
            // Low 16 bits: readers tell one command from the next by it.
            tracking: self.command.0 as u16,
            timestamp: self.time.since(self.midnight).min(itch::TIMESTAMP_LIMIT - 1),
        }
    }

    /// `first`: the command's first event.
    fn say_levels(&mut self, prefix: itch::Prefix, first: Seq, say: &mut impl Say) {
        let Content { touched, books, names, said, .. } = self;
        // Stable: of several changes the first one knows the shares before the command, and the last one those after it.
        touched.sort_by_key(Touched::place);
        touched.dedup_by(|later, kept| {
            let is_same = later.place() == kept.place();
            kept.after = if is_same { later.after } else { kept.after };
            is_same
        });
        let mut bytes = [0; levels::MESSAGE_BYTES_MAX];
        for of_symbol in touched.chunk_by(|one, next| one.locate == next.locate) {
            let index = usize::from(of_symbol[0].locate.0) - 1;
            let (book, symbol) = (&books[index], names[index]);
            for &Touched { side, price, before, after, .. } in of_symbol {
                if after != before {
                    let message = price_level(prefix, symbol, side, price, after);
                    let length = message.encode(&mut bytes);
                    say(FeedLevel::Two, &bytes[..length]);
                }
            }
            if book.top_changed() < first {
                continue;
            }
            let best = [Side::Buy, Side::Sell].map(|side| {
                book.best(side)
                    .map_or(Best::default(), |(price, level)| (price, shares(level.shares)))
            });
            if best != said[index] {
                said[index] = best;
                let [bid, offer] = best;
                let quotation = bbo::Quotation { prefix, symbol, bid, offer };
                let length = bbo::Message::Quotation(quotation).encode(&mut bytes);
                say(FeedLevel::One, &bytes[..length]);
            }
        }
        touched.clear();
    }

    fn say_notice(&mut self, prefix: itch::Prefix, event: &Event, say: &mut impl Say) {
        let (one, two) = match &event.body {
            EventBody::System(e) => {
                let Content { bars, names, midnight, .. } = self;
                if e.code == END_OF_MESSAGES {
                    bars.finish(|due| say_candle(&due, names, *midnight, say));
                }
                let system = itch::System { prefix, code: e.code };
                self.system = Some(system);
                let mut bytes = [0; candle::MESSAGE_BYTES_MAX];
                let length = candle::Message::System(system).encode(&mut bytes);
                say(FeedLevel::Candles, &bytes[..length]);
                (bbo::Message::System(system), aggregated::Message::System(system))
            }
            EventBody::Directory(e) => {
                let directory = itch::Directory::common_stock(prefix, e.symbol, e.lot);
                if usize::from(e.locate.0) == self.names.len() + 1 {
                    self.add_symbol(e.symbol);
                }
                if let Some(stated) = self.stated_mut(e.locate) {
                    *stated = Stated { directory: Some(directory), state: None };
                }
                (bbo::Message::Directory(directory), aggregated::Message::Directory(directory))
            }
            EventBody::TradingAction(e) => {
                let (symbol, state, reason) = (e.symbol, e.state, e.reason);
                let state = TradingState { prefix, symbol, state, reason };
                if let Some(stated) = self.stated_mut(e.locate) {
                    stated.state = Some(state);
                }
                (bbo::Message::TradingState(state), aggregated::Message::TradingState(state))
            }
            _ => return,
        };
        let mut bytes = [0; levels::MESSAGE_BYTES_MAX];
        let length = one.encode(&mut bytes);
        say(FeedLevel::One, &bytes[..length]);
        let length = two.encode(&mut bytes);
        say(FeedLevel::Two, &bytes[..length]);
    }

    /// An act has added the symbol with the next locate.
    fn add_symbol(&mut self, symbol: Symbol) {
        self.names.push(symbol);
        self.books.push(Book::new(1));
        self.said.push(Default::default());
        self.stated.push(Stated::default());
        self.bars.add_symbol(self.midnight);
    }

    fn stated_mut(&mut self, locate: Locate) -> Option<&mut Stated> {
        self.stated.get_mut(usize::from(locate.0).checked_sub(1)?)
    }
}

fn price_level(
    prefix: itch::Prefix,
    symbol: Symbol,
    side: Side,
    price: Price,
    shares: Quantity,
) -> aggregated::Message {
    aggregated::Message::PriceLevel(aggregated::PriceLevel {
        prefix,
        side,
        participant_shares: Quantity(0),
        shares,
        symbol,
        price,
        participant: Alpha::BLANK,
    })
}

/// ITCH system event that ends the messages of a day.
const END_OF_MESSAGES: u8 = b'C';

/// True for the event that is the day's last public message.
pub(super) fn ends_day(entry: &Entry) -> bool {
    let body = entry.event.as_ref().map(|event| &event.body);
    matches!(body, Some(EventBody::System(system)) if system.code == END_OF_MESSAGES)
}

/// The field has 32 bits: more is said as its largest value.
fn shares(of_level: u64) -> Quantity {
    Quantity(u32::try_from(of_level).unwrap_or(u32::MAX))
}

fn say_candle(due: &Due<'_>, names: &[Symbol], midnight: Nanos, say: &mut impl Say) {
    let Due { locate, seconds, candle, is_final } = *due;
    let candle = candle.around_close();
    let message = candle::Message::Candle(candle::Candle {
        locate,
        seconds,
        start: if seconds == 0 { 0 } else { candle.start.since(midnight) },
        is_final,
        symbol: names[usize::from(locate.0) - 1],
        open: candle.open,
        high: candle.high,
        low: candle.low,
        close: candle.close,
        volume: candle.volume,
        trades: candle.trades,
        turnover: candle.turnover,
    });
    let mut bytes = [0; candle::MESSAGE_BYTES_MAX];
    let length = message.encode(&mut bytes);
    say(FeedLevel::Candles, &bytes[..length]);
}
