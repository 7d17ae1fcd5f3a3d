//! Orders that last several days: how many a day takes, and those that it gets from the day before.

use crate::command::{Conditions, Enter};
use rialto_base::types::*;

/// Orders that outlive a day, at most: the command that begins the next day enters all of them.
pub const LASTING_MAX: u32 = 100_000;

/// Orders that last several days.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LastingOrders {
    /// How many the venue takes, at most [`LASTING_MAX`]; 0 = none.
    pub orders_max: u32,
    /// Their last date is at most this many days after [`LastingOrders::date`].
    pub days: u32,
    /// The trading date, days since 1970. A day with fees has it too.
    pub date: u32,
    /// Those of the day before, in the order in which they enter.
    pub carried: Vec<Carried>,
}

/// An order that a day leaves to the next one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Carried {
    /// Its session.
    pub session: SessionSlot,
    /// As a new order for its open shares, with its account. The URN is not read.
    pub order: Enter,
    /// Peak, stop price and last date.
    pub conditions: Conditions,
    /// Its reference on the day before.
    pub earlier: OrderRef,
    /// It is only reported as canceled: its price means something else now.
    pub void: bool,
}
