//! Orders as a broker thinks of them, and the OUCH messages they become.

use rialto_base::types::*;
use rialto_base::wire::ouch;

/// How long an order lives.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum TimeInForce {
    /// Rests until filled, canceled, or the day ends.
    #[default]
    Day,
    /// Trades at once as far as it can; the rest is canceled.
    Immediate,
}

impl TimeInForce {
    fn letter(self) -> u8 {
        match self {
            TimeInForce::Day => b'0',
            TimeInForce::Immediate => b'3',
        }
    }
}

/// The terms that every [`Order`](crate::Order) has. The exchange checks everything; nothing is checked here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NewOrder {
    /// Side.
    pub side: Side,
    /// Symbol.
    pub symbol: Symbol,
    /// Shares, 1..1,000,000, a multiple of the symbol's lot.
    pub quantity: Quantity,
    /// Limit, or [`Price::MARKET`] (with [`TimeInForce::Immediate`]).
    pub price: Price,
    /// How long it lives.
    pub tif: TimeInForce,
    /// Account; `None` = the session's default account.
    pub account: Option<AccountName>,
    /// Only if at least this many trade at once; `Some(quantity)` with IOC is fill or kill.
    pub min_quantity: Option<Quantity>,
    /// `A` agent, `P` principal, `R` riskless, `O` other.
    pub capacity: u8,
    /// Free text, echoed in reports.
    pub cl_ord_id: ClOrdId,
}

impl NewOrder {
    /// A limit order for the day, as principal, on the default account.
    pub fn limit(side: Side, symbol: Symbol, quantity: Quantity, price: Price) -> NewOrder {
        NewOrder {
            side,
            symbol,
            quantity,
            price,
            tif: TimeInForce::Day,
            account: None,
            min_quantity: None,
            capacity: b'P',
            cl_ord_id: ClOrdId::BLANK,
        }
    }

    /// A limit order that trades at once or is canceled.
    pub fn immediate(side: Side, symbol: Symbol, quantity: Quantity, price: Price) -> NewOrder {
        NewOrder { tif: TimeInForce::Immediate, ..NewOrder::limit(side, symbol, quantity, price) }
    }

    /// A market order: trades as far as the protection price, the rest is canceled.
    pub fn market(side: Side, symbol: Symbol, quantity: Quantity) -> NewOrder {
        NewOrder::immediate(side, symbol, quantity, Price::MARKET)
    }

    /// All of it at once or nothing.
    pub fn fill_or_kill(side: Side, symbol: Symbol, quantity: Quantity, price: Price) -> NewOrder {
        NewOrder {
            min_quantity: Some(quantity),
            ..NewOrder::immediate(side, symbol, quantity, price)
        }
    }

    #[inline]
    pub(super) fn message(&self, urn: Urn) -> ouch::Enter {
        ouch::Enter {
            urn,
            side: self.side.letter(),
            quantity: self.quantity,
            symbol: self.symbol,
            price: self.price.0 as u64,
            tif: self.tif.letter(),
            display: b'Y',
            capacity: self.capacity,
            iso: b'N',
            cross: b'N',
            cl_ord_id: self.cl_ord_id,
            appendage: ouch::Appendage {
                account: self.account,
                min_quantity: self.min_quantity.map(|q| q.0),
                ..ouch::Appendage::default()
            },
            origin: None,
            is_late: false,
        }
    }
}

impl From<&NewOrder> for ouch::Request {
    #[inline]
    fn from(order: &NewOrder) -> ouch::Request {
        ouch::Request::Enter(order.message(Urn(0)))
    }
}

/// Which orders of the session a mass cancel is for. The default is all of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OrderFilter {
    /// Only those of this account.
    pub account: Option<AccountName>,
    /// Only those in this symbol.
    pub symbol: Option<Symbol>,
    /// Only those of this side.
    pub side: Option<Side>,
}

impl OrderFilter {
    /// True when symbol and side of an order fit. The account is not compared.
    pub fn admits(&self, symbol: Symbol, side: Option<Side>) -> bool {
        self.symbol.is_none_or(|wanted| wanted == symbol)
            && (self.side.is_none() || self.side == side)
    }
}

impl From<&OrderFilter> for ouch::Request {
    fn from(filter: &OrderFilter) -> ouch::Request {
        ouch::Request::MassCancel(ouch::MassCancel {
            urn: Urn(0),
            firm: filter.account.unwrap_or(AccountName::BLANK),
            symbol: filter.symbol.unwrap_or(Symbol::BLANK),
            side: filter.side.map(Side::letter),
            origin: None,
        })
    }
}

/// What a verb returns: the numbers under which its message will be known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sent {
    /// Client sequence.
    pub sequence: u64,
    /// URN; 0 for cancel and query.
    pub urn: Urn,
}
