//! Bursts: how fast a server empties a full receive queue.
//!
//! The server is [held](Hold) while single orders arrive, so its queue has all of them when it may read. Produces the time from
//! then until the kernel's stamp of the last answer.

use std::time::Duration;

use rialto_base::types::Nanos;

use super::client::{Client, PATIENCE_NS};
use super::hold::Hold;
use super::outcome::Outcome;
use super::stamps::{Answer, Stamped};
use crate::launch::check_interrupt;

/// The kernel may put a frame into the server's queue a moment after the call that sent it.
const ARRIVAL: Duration = Duration::from_micros(200);
/// The client leaves its socket alone for so long after a burst: reading it would slow the server down.
const QUIET: Duration = Duration::from_millis(5);

/// Sends `count` bursts of so many `orders` to the server on `cpu`. The outcome has one latency for each burst. Err: an order was
/// dropped or refused, or was overtaken in a server that `sequences`.
pub fn offer(
    client: &mut Client<Stamped>,
    (cpu, sequences): (usize, bool),
    orders: usize,
    count: usize,
) -> Result<Outcome, String> {
    let releases = Hold::on(cpu, |hold| {
        let burst = |_| {
            check_interrupt()?;
            let released = hold.during(|| {
                client.send_singly(orders);
                std::thread::sleep(ARRIVAL);
            });
            std::thread::sleep(QUIET);
            match client.await_answers(PATIENCE_NS).lost() {
                0 => Ok(released),
                lost => Err(format!("{lost} of {orders} orders were dropped or refused")),
            }
        };
        (0..count).map(burst).collect::<Result<Vec<_>, _>>()
    })?;
    let answers: Option<Vec<_>> = client.port().answers(orders * count).collect();
    let answers = answers.ok_or("an order has no answer")?;
    let mut outcome = Outcome { sent: answers.len() as u64, ..Outcome::new() };
    for (burst, released) in answers.chunks(orders).zip(releases) {
        if sequences && !is_in_order(burst) {
            return Err(format!("in a burst of {orders}, an order was overtaken"));
        }
        let ns = drain_ns(burst, released)?;
        outcome.latency.saturating_record(ns.max(1));
        outcome.elapsed_ns += ns;
    }
    Ok(outcome)
}

/// True if the venue has sequenced the orders of `answers` in this order.
fn is_in_order(answers: &[Answer]) -> bool {
    // The orders of one poll have one time. Among them, only new orders show their place.
    let references = answers.iter().map(|answer| answer.order_ref).filter(|number| *number != 0);
    answers.is_sorted_by_key(|answer| answer.sequenced) && references.is_sorted()
}

/// The time from `released` until the last of `answers`. Err: the server was not held.
fn drain_ns(answers: &[Answer], released: Nanos) -> Result<u64, String> {
    if answers.iter().any(|answer| answer.came < released) {
        return Err("the server answered while it was held: it does not run on its CPU".into());
    }
    Ok(answers.iter().map(|answer| answer.came.since(released)).max().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each answer as its arrival, the venue's time, and the order's number.
    fn answers<const N: usize>(answers: [[u64; 3]; N]) -> [Answer; N] {
        answers.map(|[came, sequenced, order_ref]| Answer {
            came: Nanos(came),
            is_stamped: true,
            sequenced,
            order_ref,
        })
    }

    #[test]
    fn the_last_answer_counts_and_an_overtaken_order_is_found() {
        let burst = answers([[130, 7, 1], [150, 7, 0], [140, 8, 2]]);
        assert!(is_in_order(&burst));
        assert_eq!(drain_ns(&burst, Nanos(100)), Ok(50));
        assert!(drain_ns(&burst, Nanos(131)).unwrap_err().contains("held"));
        assert!(!is_in_order(&answers([[130, 7, 2], [130, 7, 1]])));
        assert!(!is_in_order(&answers([[130, 8, 0], [130, 7, 1]])));
    }
}
