//! Turns a flow into the commands that a gateway would make of its orders: for venues without a network.
//!
//! Consumes [`FlowCommand`]s, each with its session and symbol. Remembers the orders that may rest. Must not know the exchange.

use crate::Map;
use crate::flow::{FlowCommand, FlowOp};
use rialto_base::types::*;
use rialto_exchange::command::{Cancel, Command, Enter, MessageBody, MessageHead, Verdict};

/// An order of the flow, as the exchange knows it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct OrderName {
    /// Its session.
    pub session: SessionSlot,
    /// Its number there.
    pub urn: Urn,
}

#[derive(Clone, Copy)]
struct Numbers {
    client_seq: u64,
    urn: Urn,
}

/// The sessions of a flow. Each has logged in once.
pub struct Traders {
    /// The last ones that were used, by slot.
    numbers: Vec<Numbers>,
    /// By the flow's number: the order, and its shares less those taken off, as a cancel states them.
    orders: Map<(OrderName, u32)>,
}

impl Traders {
    /// For a venue with so many sessions.
    pub fn new(sessions: usize) -> Traders {
        let numbers = vec![Numbers { client_seq: 0, urn: Urn(0) }; sessions];
        Traders { numbers, orders: Map::default() }
    }

    /// The command for `row`, which is received at `now`. A new order goes through `session`. `None`: it cancels an order that is
    /// not known. O(1).
    #[inline]
    pub fn command(
        &mut self,
        row: &FlowCommand,
        session: SessionSlot,
        symbol: Symbol,
        now: Nanos,
    ) -> Option<Command<'static>> {
        let (session, body) = match row.op {
            FlowOp::New | FlowOp::Immediate => (session, self.enter(row, session, symbol)),
            FlowOp::Cancel => {
                let (OrderName { session, urn }, _) = self.orders.remove(&row.order_id)?;
                (session, MessageBody::Cancel(Cancel { urn, quantity: Quantity(0) }))
            }
            FlowOp::Reduce => {
                let (order, total) = self.orders.get_mut(&row.order_id)?;
                *total = total.saturating_sub(row.quantity.0);
                let cancel = Cancel { urn: order.urn, quantity: Quantity(*total) };
                (order.session, MessageBody::Cancel(cancel))
            }
        };
        let numbers = &mut self.numbers[usize::from(session.0)];
        numbers.client_seq += 1;
        let head = MessageHead {
            session,
            verdict: Verdict::Ok as u8,
            body: 0,
            generation: 1,
            client_seq: numbers.client_seq,
            received: now,
        };
        Some(Command::Message(head, body))
    }

    #[inline]
    fn enter(&mut self, row: &FlowCommand, session: SessionSlot, symbol: Symbol) -> MessageBody {
        let urn = &mut self.numbers[usize::from(session.0)].urn;
        urn.0 += 1;
        let rests = row.op == FlowOp::New;
        if rests {
            self.orders.insert(row.order_id, (OrderName { session, urn: *urn }, row.quantity.0));
        }
        MessageBody::Enter(Enter {
            urn: *urn,
            quantity: row.quantity,
            price: u64::from(row.price.0),
            symbol,
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side: row.side.letter(),
            tif: if rests { b'0' } else { b'3' },
            display: b'Y',
            capacity: b'A',
            iso: b'N',
            cross: b'N',
            flags: 0,
            group: [0; 2],
            zero: 0,
        })
    }

    /// The order with this number in the flow, unless it was canceled or forgotten.
    pub fn find(&self, order_id: u64) -> Option<OrderName> {
        self.orders.get(&order_id).map(|&(order, _)| order)
    }

    /// How many orders it remembers. That includes those that have traded in full.
    pub fn remembered(&self) -> usize {
        self.orders.len()
    }

    /// Forgets the orders that are not open any more.
    pub fn retain(&mut self, is_open: impl Fn(OrderName) -> bool) {
        self.orders.retain(|_, (order, _)| is_open(*order));
    }
}
