//! Orders by session and rejections by reason. A session's label is its number, not its user.

use super::family::Family;
use crate::live::records::tally::{Tally, Totals};
use rialto_client::broker::reject_text;
use std::collections::BTreeMap;

/// Sessions that have a label of their own, with six series each. Later ones share the label `other`.
const SESSIONS_MAX: usize = 256;

/// The values of the label `what`, with their sums.
pub fn outcomes(totals: Totals) -> [(&'static str, u64); 5] {
    [
        ("accepted", totals.accepted),
        ("replaced", totals.replaced),
        ("canceled", totals.canceled),
        ("rejected", totals.rejected),
        ("traded", totals.trades),
    ]
}

/// O(sessions).
pub fn families(tally: &Tally) -> [Family; 3] {
    let mut sums: BTreeMap<usize, (u32, BTreeMap<&str, u64>)> = BTreeMap::new();
    for (slot, is_logged_in) in tally.logged_in().iter().enumerate() {
        let (logged_in, orders) = sums.entry(slot.min(SESSIONS_MAX)).or_default();
        *logged_in += u32::from(*is_logged_in);
        for (what, count) in outcomes(tally.details.sessions.get(slot).copied().unwrap_or_default())
        {
            *orders.entry(what).or_default() += count;
        }
    }
    let mut up = Family::gauge("rialto_session_logged_in", "1 while this session is logged in");
    let mut orders =
        Family::counter("rialto_session_orders", "What happened to the orders of each session");
    for (slot, (logged_in, counts)) in sums {
        let session = if slot < SESSIONS_MAX { slot.to_string() } else { "other".into() };
        up.put(&[("session", &session)], Some(logged_in.into()));
        for (what, count) in counts {
            orders.put(&[("session", &session), ("what", what)], Some(count as f64));
        }
    }
    let mut rejections =
        Family::counter("rialto_rejections", "Orders and replaces that were rejected, by reason");
    for (code, count) in &tally.details.rejections {
        let labels = [("code", &*code.to_string()), ("reason", reject_text(*code))];
        rejections.put(&labels, Some(*count as f64));
    }
    [up, orders, rejections]
}

#[cfg(test)]
mod tests {
    use super::super::tests::{has, written};
    use super::*;
    use crate::live::records::tests::Day;
    use rialto_base::types::*;
    use rialto_exchange::event::{Event, EventBody};

    #[test]
    fn sessions_have_a_bounded_number_of_labels() {
        let mut genesis = Day::new(1).exchange.genesis().clone();
        genesis.sessions.resize(300, genesis.sessions[0]);
        let mut tally = Tally::new(&genesis);
        let mut event = Event::decode(13, &[0; 104]).unwrap();
        let EventBody::Rejected(rejected) = &mut event.body else { panic!("{event:?}") };
        rejected.reason = RejectReason::Halted as u16;
        for slot in [1, 256, 299] {
            event.head.session = SessionSlot(slot);
            tally.apply(Nanos(1), &event);
        }
        let text = written(families(&tally).into());
        has(&text, "rialto_session_orders_total{session=\"0\",what=\"rejected\"} 0.0");
        has(&text, "rialto_session_orders_total{session=\"1\",what=\"rejected\"} 1.0");
        has(&text, "rialto_session_orders_total{session=\"other\",what=\"rejected\"} 2.0");
        has(
            &text,
            &format!("rialto_rejections_total{{code=\"7\",reason=\"{}\"}} 3.0", reject_text(7)),
        );
        assert_eq!(text.matches("\nrialto_session_logged_in{").count(), 257);
    }
}
