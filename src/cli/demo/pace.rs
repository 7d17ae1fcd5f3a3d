//! When each order of a flow is sent.
//!
//! Consumes a flow; the brokers ([`Desks`]) send it. `between` is called all the time: it may end the exchange, and its
//! error ends the flow. Must not know what comes of the orders.

use super::PATIENCE_NS;
use super::desks::Desks;
use super::viewer::Viewer;
use anyhow::bail;
use rialto::clock::{Clock, SystemClock};
use rialto::flow::{CommandReader, FlowCommand};

/// Sends each row when the one before it has its answer: recorded orders arrive in the recorded order.
pub(super) fn one_in_flight(
    rows: CommandReader,
    limit: u64,
    desks: &mut Desks,
    clock: &SystemClock,
    viewer: &Viewer,
    between: &mut dyn FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    for (i, row) in rows.enumerate() {
        if i as u64 >= limit {
            break;
        }
        let row: FlowCommand = row?;
        while !desks.send(&row, clock.now())? {
            desks.poll();
        }
        desks.flush();
        let since = clock.now();
        while !desks.idle() {
            if desks.poll() == 0 {
                desks.rest();
            }
            if clock.now().since(since) > PATIENCE_NS {
                bail!("row {} has no answer after {} s", i + 1, PATIENCE_NS / 1_000_000_000);
            }
            between()?;
        }
        viewer.tell(&desks.tally);
        between()?;
    }
    Ok(())
}

/// Sends each order at its time, whether or not earlier ones have answers.
pub(super) fn open_loop(
    flow: impl Iterator<Item = FlowCommand>,
    desks: &mut Desks,
    clock: &SystemClock,
    viewer: &Viewer,
    between: &mut dyn FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let start = clock.now();
    let mut flow = flow.peekable();
    while let Some(row) = flow.peek() {
        let mut sent = false;
        let now = clock.now();
        let mut due = start.plus(row.at_ns);
        while due <= now {
            let Some(row) = flow.peek() else { break };
            due = start.plus(row.at_ns);
            if due > now || !desks.send(row, due)? {
                break;
            }
            sent = true;
            flow.next();
        }
        if sent {
            desks.flush();
        }
        if desks.poll() == 0 && !sent {
            desks.rest();
        }
        viewer.tell(&desks.tally);
        between()?;
    }
    Ok(())
}
