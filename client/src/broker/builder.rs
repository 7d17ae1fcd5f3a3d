//! [`Order`]: a new order of any kind, and the OUCH message that it becomes.

use super::order::{NewOrder, TimeInForce};
use crate::Error;
use rialto_base::types::conflicts::Asked;
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Instructions, Lifetime, SelfMatch};

/// A new order. It begins as a market order of the session's account, as principal.
///
/// ```
/// use rialto_client::{Lifetime, Order};
///
/// let iceberg = Order::buy("ALPH".parse()?, 1_000).limit("10.05".parse()?).peak(100);
/// assert!(iceberg.lifetime(Lifetime::TillCanceled).check().is_ok());
/// assert!(iceberg.hidden(true).check().is_err());
/// # Ok::<(), rialto_client::Error>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use]
pub struct Order {
    terms: NewOrder,
    instructions: Instructions,
    origin: Option<Origin>,
    /// False: it is immediate if it can neither rest nor wait, and otherwise for the day.
    has_lifetime: bool,
}

impl Order {
    /// A market order. It trades at once as far as the symbol's protection price, and the rest is canceled.
    #[inline]
    pub fn new(side: Side, symbol: Symbol, quantity: u32) -> Order {
        let terms = NewOrder::limit(side, symbol, Quantity(quantity), Price::MARKET);
        Order { has_lifetime: false, ..Order::of_parts(terms, Instructions::default()) }
    }

    /// [`Order::new`] for a buy.
    #[inline]
    pub fn buy(symbol: Symbol, quantity: u32) -> Order {
        Order::new(Side::Buy, symbol, quantity)
    }

    /// [`Order::new`] for a sell.
    #[inline]
    pub fn sell(symbol: Symbol, quantity: u32) -> Order {
        Order::new(Side::Sell, symbol, quantity)
    }

    /// From the two types that describe an order on the wire, as they are.
    #[inline]
    pub fn of_parts(terms: NewOrder, instructions: Instructions) -> Order {
        Order { terms, instructions, origin: None, has_lifetime: true }
    }

    /// Trades at this price or a better one. Without a [`Lifetime`] the rest stays for the day.
    #[inline]
    pub fn limit(mut self, price: Price) -> Order {
        self.terms.price = price;
        self
    }

    /// Replaces the default: [`Lifetime::Immediate`] for a market order that is no stop, otherwise [`Lifetime::Day`].
    #[inline]
    pub fn lifetime(mut self, lifetime: Lifetime) -> Order {
        self.terms.tif = if lifetime.rests() { TimeInForce::Day } else { TimeInForce::Immediate };
        self.terms.min_quantity = (lifetime == Lifetime::FillOrKill).then_some(self.terms.quantity);
        lifetime.instruct(&mut self.instructions);
        Order { has_lifetime: true, ..self }
    }

    /// Shows only so many shares at a time (an iceberg): a multiple of the lot, and at least 1/50 of the order.
    pub fn peak(mut self, shares: u32) -> Order {
        self.instructions.peak = Some(Quantity(shares));
        self
    }

    /// Waits, unseen, for a match at this price or beyond.
    pub fn stop(mut self, price: Price) -> Order {
        self.instructions.stop = Some(price);
        self
    }

    /// If true, no feed shows the order. It trades after the shown orders of its price.
    pub fn hidden(mut self, is_hidden: bool) -> Order {
        self.instructions.hidden = is_hidden;
        self
    }

    /// If true, the order is canceled when it would trade on entry.
    pub fn post_only(mut self, is_post_only: bool) -> Order {
        self.instructions.post_only = is_post_only;
        self
    }

    /// What happens when it meets a resting order of its own group. Without this, the firm's default applies.
    pub fn self_match(mut self, mode: SelfMatch) -> Order {
        self.instructions.self_match = Some(mode);
        self
    }

    /// Names its group for self-match prevention, which then also holds against the firm's other accounts' orders of that name. A
    /// blank name is no group.
    pub fn self_match_group(mut self, group: SelfMatchGroup) -> Order {
        self.instructions.group = (!group.is_blank()).then_some(group);
        self
    }

    /// Marks a sell as a short sale. The account must hold the shares.
    pub fn short(mut self, mark: ShortMark) -> Order {
        self.instructions.short = Some(mark);
        self
    }

    /// Another account of the firm than the session's.
    pub fn account(mut self, account: AccountName) -> Order {
        self.terms.account = Some(account);
        self
    }

    /// Your own name for the order. Reports repeat it, also after a restart or a night. It need not be unique.
    pub fn id(mut self, id: ClOrdId) -> Order {
        self.terms.cl_ord_id = id;
        self
    }

    /// For whom the firm trades: `A` agent, `P` principal, `R` riskless, `O` other.
    pub fn capacity(mut self, letter: u8) -> Order {
        self.terms.capacity = letter;
        self
    }

    /// For a program that sends orders for others: the exchange's logs keep it with the order. No report repeats it.
    pub fn origin(self, origin: Origin) -> Order {
        Order { origin: Some(origin), ..self }
    }

    /// Its kind and its controls.
    pub fn instructions(&self) -> Instructions {
        self.instructions
    }

    #[inline]
    fn terms(&self) -> NewOrder {
        let cannot_wait = self.terms.price == Price::MARKET && self.instructions.stop.is_none();
        let tif =
            if cannot_wait && !self.has_lifetime { TimeInForce::Immediate } else { self.terms.tif };
        NewOrder { tif, ..self.terms }
    }

    /// Finds what is wrong with it on any venue. Prices, quantities and funds are left to the exchange. O(1).
    ///
    /// # Errors
    /// [`Error::Conflict`], or [`Error::Invalid`] for a buy that is marked short, and for a value out of its range.
    #[inline]
    pub fn check(&self) -> Result<(), Error> {
        let (terms, asked) = (self.terms(), &self.instructions);
        if asked.short.is_some() && terms.side == Side::Buy {
            return Err(Error::Invalid("only a sell can be a short sale".into()));
        } else if asked.peak == Some(Quantity(0)) || asked.stop == Some(Price(0)) {
            return Err(Error::Invalid("a peak and a stop price must be above 0".into()));
        } else if terms.price > Price::MAX && terms.price != Price::MARKET {
            return Err(Error::Invalid("a price must be at most 199999.99".into()));
        } else if !b"APRO".contains(&terms.capacity) {
            return Err(Error::Invalid("the capacity must be A, P, R or O".into()));
        }
        let asked = Asked {
            market: terms.price == Price::MARKET,
            immediate: terms.tif == TimeInForce::Immediate && asked.good_till.is_none(),
            fill_or_kill: terms.min_quantity.is_some_and(|least| least.0 > 0),
            good_till: asked.good_till.is_some(),
            auction: asked.cross.is_some(),
            post_only: asked.post_only,
            hidden: asked.hidden,
            iceberg: asked.peak.is_some(),
            stop: asked.stop.is_some(),
        };
        asked.conflict().map_or(Ok(()), |conflict| Err(conflict.into()))
    }

    /// It as OUCH's Enter, with this reference.
    #[inline]
    pub fn request(&self, urn: Urn) -> ouch::Request {
        let message = ouch::Enter { origin: self.origin, ..self.terms().message(urn) };
        ouch::Request::Enter(message.with(&self.instructions))
    }
}

impl From<&Order> for ouch::Request {
    #[inline]
    fn from(order: &Order) -> ouch::Request {
        order.request(Urn(0))
    }
}
