//! An index of orders that end long after they began, in many sections.

use super::super::{Gathered, More, Query, merge};
use super::*;
use crate::common::values::Day;
use crate::live::records::accounts::{Execution, Kind, Order, OrderId, Status, Terms};
use rialto_base::random::SplitMix64;
use rialto_exchange::identity::DayCode;
use rialto_replay::tracker::Fill;
use std::sync::Arc;

const HOLDERS: [Holder; 2] = [
    Holder { account: Alpha(*b"A001"), firm: Alpha(*b"ALFA") },
    Holder { account: Alpha(*b"A001"), firm: Alpha(*b"BRVO") },
];

/// It has ended.
fn order(seq: u64) -> Order {
    let key = OrderKey { session: SessionSlot((seq % 3) as u16), urn: Urn(seq as u32) };
    let terms = Terms {
        symbol: Symbol::new("ALPH").unwrap(),
        side: Some(Side::Buy),
        price: Price(10_0000),
        shares: Quantity(7),
        lifetime: None,
        kind: Kind::default(),
        short: None,
    };
    let id = OrderId { day: DayCode::of_name("2026-12-23"), key };
    let order = Order::new((Seq(seq), Nanos(10 * seq)), id, terms);
    Order { status: Status::Canceled, reference: OrderRef(seq), chain: OrderRef(seq), ..order }
}

fn execution(order: &Order, number: u64) -> Execution {
    let (match_number, shares, leaves) = (MatchNumber(number), Quantity(2), Quantity(5));
    let fill =
        Fill { match_number, price: order.terms.price, shares, leaves, liquidity: b'A', fee: -3 };
    Execution::new(order, &fill)
}

/// The share of the first holder in an index that sorts 700 rows at once.
fn index(fill: impl FnOnce(&mut Writer<Vec<u8>>)) -> Index {
    let mut writer = Writer::sorting(Vec::new(), 700).unwrap();
    fill(&mut writer);
    let stored = Stored::open(Source::Memory(writer.finish(Vec::new()).unwrap().into()));
    stored.unwrap().unwrap().of(HOLDERS[0], &[]).unwrap()
}

/// Orders 1 to 6,000, of which the first holder has the even ones. A fifth of them live for a large part of the day.
fn long_day() -> Index {
    let (mut random, mut seqs) = (SplitMix64::new(1), Vec::from_iter(1..=6_000));
    seqs.sort_by_cached_key(|seq| seq + random.draw() % if seq % 5 == 0 { 5_000 } else { 20 });
    index(|writer| {
        seqs.iter().for_each(|seq| writer.order(HOLDERS[*seq as usize % 2], &order(*seq)).unwrap());
    })
}

#[test]
fn pages_have_each_wanted_row_once_and_in_order_however_little_a_request_may_read() {
    let (index, day) = (long_day(), Day::of("2026-12-23").unwrap());
    for (newest_first, every, budget) in
        [(true, 2, usize::MAX), (false, 2, usize::MAX), (true, 194, 1), (false, 194, 1)]
    {
        let wanted = Arc::new(move |_, order: &Order| order.created_seq.0.is_multiple_of(every));
        let mut query = Query { newest_first, wanted, ..Query::newest(97) };
        let (mut found, mut is_cut) = (Vec::new(), false);
        loop {
            let mut page = Gathered::new(&query);
            merge::gather((day, &index), &query, &mut page, &mut { budget }).unwrap();
            found.extend(page.rows.iter().map(|(_, order)| order.created_seq.0));
            is_cut |= matches!(page.more, Some(More::Short(_)));
            let Some(next) = page.next() else { break };
            assert_ne!(query.behind.replace(next), Some(next), "a request does not get on");
        }
        if newest_first {
            found.reverse();
        }
        assert_eq!(found, Vec::from_iter((every..=6_000).step_by(every as usize)));
        assert_eq!(is_cut, budget == 1);
    }
}

#[test]
fn an_order_is_found_by_its_key_only_for_its_holder() {
    let index = long_day();
    for seq in (1..=6_000).step_by(35) {
        assert_eq!(index.order(order(seq).key).unwrap(), (seq % 2 == 0).then(|| order(seq)));
    }
}

#[test]
fn a_client_order_id_finds_the_order_that_began_last() {
    let id = |text| LongText::new(text).unwrap();
    let index = index(|writer| {
        for seq in (1..=2_000).rev() {
            let client_id = if seq % 900 == 0 { id("again") } else { LongText::default() };
            writer.order(HOLDERS[0], &Order { client_id, ..order(seq) }).unwrap();
        }
    });
    let found = |text| index.order_of_client(&id(text)).unwrap().map(|order| order.created_seq.0);
    assert_eq!([found("again"), found("never")], [Some(1_800), None]);
}

#[test]
fn a_carried_order_continues_in_the_last_one_of_its_chain() {
    let before = order(50);
    let of_chain = |seq| Order { first: before.first, chain: OrderRef(1), ..order(seq) };
    let index = index(|writer| {
        let (earlier, replaced_by) = (Some(before.reference), Some(Urn(2)));
        for order in [
            Order { earlier, replaced_by, ..of_chain(1) },
            Order { replaced_by, ..of_chain(2) },
            order(3),
            of_chain(4),
        ] {
            writer.order(HOLDERS[0], &order).unwrap();
        }
    });
    assert_eq!(index.continuation(&before).unwrap(), Some(of_chain(4)));
    let of_another_day = Order { first: order(51).first, ..before };
    assert_eq!(index.continuation(&of_another_day).unwrap(), None);
}

#[test]
fn a_bust_reaches_an_execution_that_was_written_long_before() {
    let index = index(|writer| {
        for seq in 1..=2_000 {
            writer.execution(HOLDERS[0], &execution(&order(seq), seq)).unwrap();
            writer.order(HOLDERS[0], &order(seq)).unwrap();
        }
        writer.bust(HOLDERS[0], MatchNumber(5));
        writer.bust(HOLDERS[1], MatchNumber(6));
    });
    let executions = index.execution_parts().flat_map(|part| index.executions(part).unwrap());
    assert_eq!(Vec::from_iter(executions.filter(|row| row.busted).map(|row| row.seq.0)), [5]);
    let busted = [5, 6].map(|seq| index.order(order(seq).key).unwrap().unwrap().busted.0);
    assert_eq!(busted, [2, 0]);
}

/// If this fails, raise the number in [`MAGIC`].
#[test]
fn the_rows_have_the_layout_of_this_number() {
    let rows = postcard::to_vec(&(order(1), execution(&order(1), 2))).unwrap();
    assert_eq!((&MAGIC, crc32c::crc32c(&rows)), (b"orders 2", 4_107_809_741));
}
