//! What the feed shows of orders and matches, held against what their owners were told.
//!
//! Consumes the events of a day in order; reads the feed as the bytes of `bytes::message`. Produces what contradicts: a
//! hidden order, a reserve, a stop that waits or an order for an auction on the feed; a shown order that is missing there; a
//! volume on the tape that is not that of the matches. It also runs [`Oversight`]. Uses no model of the exchange,
//! so both worlds have it.

use super::bytes;
use crate::Traded;
use rialto_base::types::*;
use rialto_client::subscriber::BookDigest;
use rialto_exchange::act::{Deed, Party, Standing};
use rialto_exchange::command::{Command, Phase};
use rialto_exchange::event::{Conditioned, Event, EventBody, Executed};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_oracle::oversight::Oversight;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// Err: the rule that is broken, and the case.
type Checked = Result<(), (&'static str, String)>;

const HIDDEN: &str = "the feed shows what is hidden";
const WRONG: &str = "the feed does not show an order as it is";
/// Matches that are kept for the operators.
const MATCHES_KEPT: usize = 16;

/// An open order, as its reports describe it.
#[derive(Clone, Copy, Debug)]
struct Order {
    locate: Locate,
    side: Side,
    /// Its limit, which can change when a stop enters.
    price: Price,
    /// As its Accepted or Replaced said it. No report tells its broker of a change.
    entered_price: Price,
    /// On the feed, while it is there. That of a market stop is its limit, which no report says.
    shown_price: Price,
    open: u32,
    /// 0 = it shows all its shares.
    peak: u32,
    /// Hidden, for an auction, or a stop that has not entered.
    is_secret: bool,
    /// Its reference on the feed.
    rank: OrderRef,
}

/// One day's.
#[derive(Default)]
pub struct Public {
    orders: BTreeMap<OrderRef, Order>,
    /// By reference on the feed: the order, and the shares that the feed has of it.
    shown: BTreeMap<OrderRef, (OrderRef, u32)>,
    /// The command that is being read, and the orders that it has changed.
    command: u64,
    changed: Vec<OrderRef>,
    conditioned: Option<Conditioned>,
    /// Shares of the matches less the shares on the tape, by symbol.
    unprinted: BTreeMap<Locate, i64>,
    /// Auctions that run: their first command, and whether Crossed was said.
    running: BTreeMap<Locate, (u64, bool)>,
    /// Commands after which an auction, which is over now, was half done.
    halfway: Vec<Range<u64>>,
    first_side: Option<(Executed, SessionSlot)>,
    /// From the first event on, in days of core version 4 or later.
    oversight: Option<Oversight>,
    /// Commands that begin a phase of trading, whose events were not read yet.
    openings: VecDeque<u64>,
    /// The last match of each symbol that has set a price, busted or not.
    prices: BTreeMap<Locate, (MatchNumber, Price)>,
    /// The deeds that would bust the last matches.
    pub busts: VecDeque<Deed>,
    /// What has happened.
    pub traded: Traded,
}

impl Public {
    /// Command `seq`, before its events.
    pub fn on_command(&mut self, seq: u64, command: &Command<'_>) {
        self.traded.count_command(command);
        self.oversight.iter_mut().for_each(|oversight| oversight.on_command(command));
        if matches!(command, Command::Phase(phase) if *phase != Phase::Closed) {
            self.openings.push_back(seq);
        }
    }

    /// The next event of the day that began with `genesis`, and the time of its command.
    pub fn on_event(&mut self, event: &Event, time: Nanos, stored: &StoredGenesis) -> Checked {
        let genesis = stored.genesis();
        if self.command == 0 && genesis.core_version >= 4 {
            self.oversight = Some(Oversight::new(stored.genesis()));
        }
        if self.command != event.head.command.0 {
            self.end_command()?;
            self.command = event.head.command.0;
        }
        while self.openings.front().is_some_and(|&seq| seq <= self.command) {
            self.openings.pop_front();
            self.oversight.iter_mut().for_each(Oversight::reopen);
        }
        let watched = self.oversight.as_mut().map_or(Ok(()), |it| it.on_event(event, time));
        watched.map_err(|breach| (breach.text(), format!("{event:?}")))?;
        self.on_report(event, genesis);
        self.on_auction(&event.body);
        self.traded.count(&event.body);
        let message = (event.head.feed != 0).then(|| bytes::message(event, 0)).flatten();
        let checked = message.map_or(Ok(()), |message| self.on_message(&message));
        checked.map_err(|(rule, what)| (rule, format!("{what}: {event:?}")))
    }

    fn on_report(&mut self, event: &Event, genesis: &Genesis) {
        match event.body {
            EventBody::Conditioned(m) => {
                // A stop that enters may get another limit.
                self.orders.entry(m.order_ref).and_modify(|stop| stop.price = m.limit);
                self.conditioned = Some(m);
            }
            EventBody::Accepted(m) => {
                let is_secret = m.display == b'N' || m.cross != b'N';
                self.open(m.order_ref, (m.locate, m.side, m.price), m.quantity, is_secret);
            }
            EventBody::Replaced(m) => {
                self.change(m.old_ref, |old| old.open = 0);
                let is_secret = m.display == b'N' || m.cross != b'N';
                self.open(m.order_ref, (m.locate, m.side, m.price), m.quantity, is_secret);
            }
            EventBody::Restated(m) => self.change(m.order_ref, |order| {
                order.is_secret &= m.reason != b'T';
                order.rank = m.shown_ref;
            }),
            EventBody::Canceled(m) => self.change(m.order_ref, |order| order.open = m.leaves.0),
            EventBody::Executed(m) => {
                self.change(m.order_ref, |order| order.open = m.leaves.0);
                match self.first_side.take() {
                    Some(first) => self.on_match([first, (m, event.head.session)], genesis),
                    None => self.first_side = Some((m, event.head.session)),
                }
            }
            _ => {}
        }
    }

    fn open(
        &mut self,
        rank: OrderRef,
        (locate, side, price): (Locate, Side, Price),
        Quantity(open): Quantity,
        is_secret: bool,
    ) {
        let terms = self.conditioned.take().filter(|terms| terms.order_ref == rank);
        let peak = terms.map_or(0, |terms| terms.peak.0);
        let is_secret = is_secret || terms.is_some_and(|terms| terms.stop.0 != 0);
        self.orders.insert(
            rank,
            Order {
                locate,
                side,
                price,
                entered_price: price,
                shown_price: price,
                open,
                peak,
                is_secret,
                rank,
            },
        );
        self.changed.push(rank);
    }

    fn change(&mut self, order: OrderRef, how: impl FnOnce(&mut Order)) {
        self.orders.get_mut(&order).map(how);
        self.changed.push(order);
    }

    fn on_match(&mut self, mut sides: [(Executed, SessionSlot); 2], genesis: &Genesis) {
        sides.sort_by_key(|(side, _)| side.side != Side::Buy);
        let Executed { match_number: number, locate, price, quantity, .. } = sides[0].0;
        *self.unprinted.entry(locate).or_default() += i64::from(quantity.0);
        let standing =
            self.prices.get(&locate).map_or(Standing::NONE, |&it| Standing::before(number, it));
        self.prices.extend((!sides[0].0.is_self_match()).then_some((locate, (number, price))));
        // Names that acts have added are not known here.
        let [buyer, seller] = sides.map(|(Executed { fee, urn, account, .. }, session)| {
            let account = genesis.accounts.get(usize::from(account.0))?.name;
            let user = genesis.sessions.get(usize::from(session.0))?.user;
            Some(Party { fee, urn, account, user })
        });
        let symbol = genesis.symbols.get(usize::from(locate.0) - 1).map(|spec| spec.symbol);
        if let (Some(symbol), Some(buyer), Some(seller)) = (symbol, buyer, seller) {
            self.busts.truncate(MATCHES_KEPT - 1);
            self.busts.push_front(Deed::Bust {
                number,
                symbol,
                price,
                quantity,
                buyer,
                seller,
                standing,
            });
        }
    }

    fn on_auction(&mut self, body: &EventBody) {
        match body {
            EventBody::Executed(m) if m.in_auction() => {
                self.running.entry(m.locate).or_insert((self.command, false));
            }
            EventBody::Crossed(m) => {
                self.running.entry(m.locate).or_insert((self.command, false)).1 = true;
            }
            EventBody::TradingAction(m) => {
                if let Some(&(first, true)) = self.running.get(&m.locate) {
                    self.running.remove(&m.locate);
                    self.halfway.extend(Some(first..self.command).filter(|all| !all.is_empty()));
                }
            }
            _ => {}
        }
    }

    /// A message by its offsets in itch.md.
    fn on_message(&mut self, message: &[u8]) -> Checked {
        let number = |at: usize, bytes: usize| {
            message[at..at + bytes].iter().fold(0, |number, &byte| number << 8 | u64::from(byte))
        };
        let (rank, shares) = (|at| OrderRef(number(at, 8)), |at| number(at, 4) as u32);
        let printed = match message[0] {
            b'E' => number(19, 4),
            b'C' if message[31] == b'Y' => number(19, 4),
            b'P' => number(20, 4),
            b'Q' => number(11, 8),
            _ => 0,
        };
        if printed > 0 {
            *self.unprinted.entry(Locate(number(1, 2) as u16)).or_default() -= printed as i64;
        }
        match message[0] {
            b'A' => self.show(rank(11), shares(20), Price(shares(32))),
            b'E' | b'C' | b'X' => self.take_off(rank(11), Some(shares(19))),
            b'D' => self.take_off(rank(11), None),
            b'U' => {
                self.take_off(rank(11), None)?;
                self.show(rank(19), shares(27), Price(shares(31)))
            }
            b'P' if (rank(11).0, message[19]) != (0, b'B') => Err((HIDDEN, "its side".into())),
            _ => Ok(()),
        }
    }

    fn show(&mut self, rank: OrderRef, shares: u32, price: Price) -> Checked {
        let mut changed = self.changed.iter().rev().filter_map(|at| self.orders.get_key_value(at));
        let Some((&reference, order)) = changed.find(|(_, order)| order.rank == rank) else {
            return Err((WRONG, "no order has this rank".into()));
        };
        if order.is_secret || order.peak != 0 && shares > order.peak {
            return Err((HIDDEN, format!("{order:?}")));
        }
        if (price != order.price && order.price != Price::MARKET)
            || self.shown.insert(rank, (reference, shares)).is_some()
        {
            return Err((WRONG, format!("{order:?}")));
        }
        self.orders.entry(reference).and_modify(|order| order.shown_price = price);
        Ok(())
    }

    /// `None` = all its shares.
    fn take_off(&mut self, rank: OrderRef, shares: Option<u32>) -> Checked {
        let Some((order, shown)) = self.shown.remove(&rank) else {
            return Err((HIDDEN, "an order that it has not added".into()));
        };
        self.changed.push(order);
        match shown.checked_sub(shares.unwrap_or(shown)) {
            None => return Err((HIDDEN, format!("more than the {shown} shares that it has"))),
            Some(0) => {}
            Some(left) => drop(self.shown.insert(rank, (order, left))),
        }
        Ok(())
    }

    /// All events of a command were read: the feed has what it must have.
    pub fn end_command(&mut self) -> Checked {
        let command = self.command;
        let checked = self.oversight.as_mut().map_or(Ok(()), Oversight::end_command);
        checked.map_err(|breach| (breach.text(), format!("after command {command}")))?;
        for reference in std::mem::take(&mut self.changed) {
            let Some(&order) = self.orders.get(&reference) else { continue };
            let shown = self.shown.get(&order.rank).map_or(0, |shown| shown.1);
            let allowed = match order {
                Order { is_secret: true, .. } | Order { open: 0, .. } => 0..=0,
                Order { peak: 0, open, .. } => open..=open,
                Order { peak, open, .. } => 1..=peak.min(open),
            };
            if !allowed.contains(&shown) {
                return Err((WRONG, format!("after command {command}: {shown} of {order:?}")));
            }
            if order.open == 0 {
                self.orders.remove(&reference);
            }
        }
        // The volume of an auction is printed after its last match.
        let is_due = |locate| self.running.get(locate).is_none_or(|running| running.1);
        match self.unprinted.iter().find(|&(locate, shares)| *shares != 0 && is_due(locate)) {
            Some(unprinted) => {
                let what = format!("after command {command}: not printed {unprinted:?}");
                Err(("the tape has not the volume of the matches", what))
            }
            None => Ok(()),
        }
    }

    /// What this day must have taken over from the day `before`.
    pub fn follows(&self, before: &Public) -> Checked {
        let both = self.oversight.as_ref().zip(before.oversight.as_ref());
        let checked = both.map_or(Ok(()), |(today, before)| today.follows(before));
        checked.map_err(|breach| {
            (breach.text(), "the day has not taken that over from the one before".into())
        })
    }

    /// The price of an open order as it was entered: of a market order not its limit.
    pub fn price(&self, order: OrderRef) -> Option<Price> {
        self.orders.get(&order).map(|order| order.entered_price)
    }

    /// True while an auction has begun and is not complete.
    pub fn auction_runs(&self) -> bool {
        !self.running.is_empty()
    }

    /// True if an auction was half done after this command, and was completed later.
    pub fn was_halfway(&self, command: u64) -> bool {
        self.halfway.iter().any(|commands| commands.contains(&command))
    }

    /// What a subscriber's books must be. Sorts all shown orders.
    pub fn digest(&self) -> u64 {
        let with_order = |(&rank, &(order, shares)): (&OrderRef, &(OrderRef, u32))| {
            Some((*self.orders.get(&order)?, rank, Quantity(shares)))
        };
        let mut all = Vec::from_iter(self.shown.iter().filter_map(with_order));
        all.sort_by_key(|&(Order { locate, side, shown_price: price, .. }, rank, _)| {
            (locate, side.index(), if side == Side::Buy { !price.0 } else { price.0 }, rank)
        });
        let mut digest = BookDigest::default();
        for (order, rank, shares) in all {
            digest.order(order.locate, order.side, order.shown_price, rank, shares);
        }
        digest.finish()
    }
}
