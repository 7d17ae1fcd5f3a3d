//! The orders behind a feed. Its memory grows with the open orders, and not with the length of the file.
//!
//! | message | command |
//! |---|---|
//! | A, F | a new order |
//! | E | an immediate order of the other side, at the resting order's price |
//! | X, C | a reduction. C is a trade in an auction, or at a price that the book did not show |
//! | D | a cancel |
//! | U | a cancel and a new order |
//!
//! Other messages change no book. One about an order that was added before the file began is passed over.

use super::{FlowCommand, FlowOp};
use crate::Map;
use crate::recording::{Recording, RecordingError};
use rialto_base::types::*;
use rialto_base::wire::itch::{FeedMessage, ItchError};
use rialto_client::subscriber::FeedListener;
use std::collections::VecDeque;

/// The numbers of immediate orders begin here, above those of any feed's orders.
const FIRST_IMMEDIATE: u64 = 1 << 63;

pub(super) struct FeedFlow {
    /// `None` after the end.
    recording: Option<Recording>,
    orders: Orders,
}

#[derive(Clone, Copy)]
struct Resting {
    symbol: u16,
    side: Side,
    price: Price,
    open: Quantity,
}

#[derive(Default)]
struct Orders {
    resting: Map<Resting>,
    symbols: Vec<Symbol>,
    /// Index into `symbols`, by the symbol's bytes.
    indexes: Map<u16>,
    immediates: u64,
    at_ns: u64,
    commands: VecDeque<FlowCommand>,
    fault: Option<String>,
}

impl FeedFlow {
    pub(super) fn new(recording: Recording) -> FeedFlow {
        FeedFlow { recording: Some(recording), orders: Orders::default() }
    }

    pub(super) fn symbols(&self) -> &[Symbol] {
        &self.orders.symbols
    }

    #[inline]
    pub(super) fn next(&mut self) -> Option<Result<FlowCommand, RecordingError>> {
        while self.orders.commands.is_empty() {
            let recording = self.recording.as_mut()?;
            let read = match (recording.read(&mut self.orders), self.orders.fault.take()) {
                (Ok(_), Some(what)) => Err(recording.fault(what)),
                (read, _) => read,
            };
            if !matches!(read, Ok(true)) {
                self.recording = None;
            }
            if let Err(error) = read {
                self.orders.commands.clear();
                return Some(Err(error));
            }
        }
        self.orders.commands.pop_front().map(Ok)
    }
}

impl FeedListener for Orders {
    #[inline]
    fn on_message(&mut self, number: u64, payload: &[u8], _end_of_packet: bool) {
        match FeedMessage::decode(payload) {
            Ok(message) => _ = self.take(&message),
            Err(ItchError::UnknownType(_)) => {}
            Err(_) => {
                _ = self.fault.get_or_insert(format!("message {number} is not valid ITCH 5.0"))
            }
        }
    }

    /// Without them, orders would rest that were canceled.
    fn on_lost(&mut self, from: u64, count: u64) {
        let last = from + count - 1;
        self.fault.get_or_insert(format!("the capture lacks messages {from} to {last}"));
    }
}

impl Orders {
    /// `None` if the message gives no command.
    fn take(&mut self, message: &FeedMessage) -> Option<()> {
        self.at_ns = self.at_ns.max(message.prefix().timestamp);
        match *message {
            FeedMessage::Add(m) => {
                let symbol = self.index_of(m.symbol)?;
                self.add(
                    m.order_ref,
                    Resting { symbol, side: m.side, price: m.price, open: m.quantity },
                );
            }
            FeedMessage::Executed(m) => {
                let order = self.reduce(m.order_ref, m.quantity)?;
                self.immediates += 1;
                let taker = Resting { side: order.side.opposite(), open: m.quantity, ..order };
                let id = OrderRef(FIRST_IMMEDIATE + self.immediates);
                self.push(FlowOp::Immediate, id, taker, Some(m.order_ref));
            }
            FeedMessage::ExecutedAt(m) => self.cancel(m.order_ref, m.quantity)?,
            FeedMessage::Canceled(m) => self.cancel(m.order_ref, m.quantity)?,
            FeedMessage::Deleted(m) => self.cancel(m.order_ref, Quantity(u32::MAX))?,
            FeedMessage::Replaced(m) => {
                let old = self.resting.remove(&m.old_ref.0)?;
                self.push(FlowOp::Cancel, m.old_ref, old, None);
                self.add(m.order_ref, Resting { price: m.price, open: m.quantity, ..old });
            }
            _ => return None,
        }
        Some(())
    }

    fn index_of(&mut self, symbol: Symbol) -> Option<u16> {
        let Ok(next) = u16::try_from(self.symbols.len()) else {
            self.fault.get_or_insert("the file has more than 65,535 symbols".into());
            return None;
        };
        let index = *self.indexes.entry(u64::from_le_bytes(symbol.0)).or_insert(next);
        if index == next {
            self.symbols.push(symbol);
        }
        Some(index)
    }

    fn add(&mut self, id: OrderRef, order: Resting) {
        self.resting.insert(id.0, order);
        self.push(FlowOp::New, id, order, None);
    }

    fn cancel(&mut self, id: OrderRef, shares: Quantity) -> Option<()> {
        let order = self.reduce(id, shares)?;
        match shares < order.open {
            true => self.push(FlowOp::Reduce, id, Resting { open: shares, ..order }, None),
            false => self.push(FlowOp::Cancel, id, order, None),
        }
        Some(())
    }

    /// Takes `shares` off an order, and returns it as it was.
    fn reduce(&mut self, id: OrderRef, shares: Quantity) -> Option<Resting> {
        let order = self.resting.get_mut(&id.0)?;
        let before = *order;
        order.open.0 = order.open.0.saturating_sub(shares.0);
        if order.open.0 == 0 {
            self.resting.remove(&id.0);
        }
        Some(before)
    }

    fn push(&mut self, op: FlowOp, id: OrderRef, order: Resting, expected: Option<OrderRef>) {
        self.commands.push_back(FlowCommand {
            at_ns: self.at_ns,
            symbol: order.symbol,
            op,
            order_id: id.0,
            side: order.side,
            price: order.price,
            quantity: order.open,
            expect_resting: expected.map(|id| id.0),
        });
    }
}
