//! What counts for the busiest second, and for the ratio of orders to transactions.

use super::acts::name;
use super::*;
use crate::live::records::ratios::{Counts, RatioLimits};
use rialto_base::types::units::SECOND;
use rialto_exchange::act::{Deed, Prevention, Target};

/// The session whose firm is counted, and one of another firm.
const OWN: usize = 0;
const OTHER: usize = 3;

/// Something that happens in the first symbol. A number is shares, unless it has a name.
#[derive(Clone, Copy, Debug)]
enum Step {
    Buy(u32),
    Immediate(u32),
    PostOnly(u32),
    /// At a price that is refused.
    Bad(u32),
    OtherSells(u32),
    Replaces {
        urn: u32,
        shares: u32,
        price: u64,
    },
    Cancels {
        urn: u32,
        keep: u32,
    },
    /// The firm gets a default prevention.
    Prevents,
    /// The order declines that.
    SellsToItself(u32),
    OperatorCancels,
    End,
}
use Step::*;

impl Day {
    fn order_in_first(&mut self, session: usize, side: u8, shares: u32) -> Enter {
        self.next_urn[session] += 1;
        Enter {
            urn: Urn(self.next_urn[session] - 1),
            quantity: Quantity(shares),
            price: 100_000,
            symbol: self.exchange.genesis().symbols[0].symbol,
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side,
            tif: b'0',
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            flags: 0,
            group: [0; 2],
            zero: 0,
        }
    }

    fn play(&mut self, step: Step) {
        let mut buy = |shares| self.order_in_first(OWN, b'B', shares);
        let body = match step {
            Buy(shares) => MessageBody::Enter(buy(shares)),
            Immediate(shares) => MessageBody::Enter(Enter { tif: b'3', ..buy(shares) }),
            PostOnly(shares) => MessageBody::Enter(Enter { flags: FLAG_POST_ONLY, ..buy(shares) }),
            Bad(shares) => MessageBody::Enter(Enter { price: 0, ..buy(shares) }),
            Replaces { urn, shares, price } => MessageBody::Replace(Replace {
                old_urn: Urn(urn),
                urn: buy(shares).urn,
                quantity: Quantity(shares),
                tif: b'0',
                display: b'Y',
                iso: b'N',
                keep_old: 0,
                price,
                cl_ord_id: Alpha::BLANK,
                zero_tail: [0; 2],
            }),
            Cancels { urn, keep } => {
                MessageBody::Cancel(Cancel { urn: Urn(urn), quantity: Quantity(keep) })
            }
            OtherSells(shares) => {
                let sell = self.order_in_first(OTHER, b'S', shares);
                return self.send(OTHER, MessageBody::Enter(sell));
            }
            Prevents => {
                self.act(
                    Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Newest },
                    "",
                );
                return;
            }
            SellsToItself(shares) => MessageBody::Enter(Enter {
                side: b'S',
                flags: Prevention::None.flags(),
                ..buy(shares)
            }),
            OperatorCancels => {
                self.act(Deed::Cancel { target: Target::Firm(name("ALFA")) }, "");
                return self.finish_cancels();
            }
            End => {
                self.apply(&Command::EndOfDay);
                return self.finish_cancels();
            }
        };
        self.send(OWN, body);
    }

    fn finish_cancels(&mut self) {
        self.finish_steps();
        assert_eq!(self.exchange.open_orders(), 0);
    }
}

fn counts([orders, order_shares, transactions, executed_shares]: [u64; 4]) -> Counts {
    Counts { orders, order_shares, transactions, executed_shares }
}

#[test]
fn orders_count_as_the_annex_says() {
    let replace = |shares, price| Replaces { urn: 1, shares, price };
    let cases: [(&[Step], [u64; 4]); 17] = [
        (&[Buy(10), End], [1, 10, 0, 0]),
        (&[Buy(10), OperatorCancels], [1, 10, 0, 0]),
        (&[Buy(10), Cancels { urn: 1, keep: 0 }, Cancels { urn: 1, keep: 0 }], [3, 20, 0, 0]),
        (
            &[Buy(10), OtherSells(10), Cancels { urn: 1, keep: 0 }, replace(20, 99_000)],
            [3, 10, 1, 10],
        ),
        (&[Buy(10), Cancels { urn: 1, keep: 6 }, replace(20, 99_000)], [4, 40, 0, 0]),
        (&[Buy(10), replace(20, 0)], [3, 20, 0, 0]),
        (&[Buy(10), OtherSells(3), OtherSells(4)], [1, 10, 1, 7]),
        (&[Buy(10), OtherSells(3), replace(20, 100_000), OtherSells(1)], [3, 34, 2, 4]),
        (&[Immediate(10)], [2, 20, 0, 0]),
        (&[OtherSells(4), Immediate(10)], [2, 16, 1, 4]),
        (&[OtherSells(4), OtherSells(6), Immediate(10)], [1, 10, 1, 10]),
        (&[PostOnly(10)], [1, 10, 0, 0]),
        (&[OtherSells(4), PostOnly(10)], [2, 20, 0, 0]),
        (&[Bad(10)], [1, 10, 0, 0]),
        (&[Prevents, Buy(10), SellsToItself(10)], [2, 20, 0, 0]),
        (&[Prevents, SellsToItself(10), Buy(10)], [2, 20, 0, 0]),
        (&[Prevents, SellsToItself(10), Immediate(10)], [3, 30, 0, 0]),
    ];
    for (steps, expected) in cases {
        let mut day = Day::with_room(1, &[]);
        steps.iter().for_each(|step| day.play(*step));
        let firm = day.exchange.genesis().sessions[OWN].firm;
        let own = day.records.ratios.all().filter(|(pair, _)| pair.firm == firm);
        assert_eq!(Vec::from_iter(own.map(|(_, counts)| counts)), [counts(expected)], "{steps:?}");
    }
}

#[test]
fn an_order_of_the_day_before_is_no_order_of_today() {
    let carried = Day::of_all_kinds(1, Vec::new()).exchange.lasting();
    assert!(!carried.is_empty());
    let day = Day::offering_all(2, carried);
    assert!(day.exchange.open_orders() > 0);
    assert!(day.records.ratios.all().all(|(_, counts)| counts.orders == 0));
}

#[test]
fn either_ratio_is_a_breach_and_so_are_many_orders_without_a_transaction() {
    let limits = RatioLimits { by_number: Some(10), by_volume: Some(100) };
    for (row, is_breach) in [
        ([22, 202, 2, 2], false),
        ([23, 202, 2, 2], true),
        ([22, 203, 2, 2], true),
        ([10, 999_999, 0, 0], false),
        ([11, 11, 0, 0], true),
    ] {
        assert_eq!(counts(row).breaches(limits), is_breach, "{row:?}");
        assert!(!counts(row).breaches(RatioLimits::default()));
    }
    assert_eq!(counts([22, 9, 2, 6]).by_number(), Some(10.0));
    assert_eq!(counts([22, 9, 2, 6]).by_volume(), Some(0.5));
    assert_eq!(counts([1, 1, 0, 0]).by_number(), None);
}

#[test]
fn a_note_of_a_service_is_no_message_of_the_member() {
    for (key, messages) in [("fix 1 2 3", 0), ("api-key", 1)] {
        let mut day = Day::new(1);
        day.apply(&Command::Phase(Phase::Open));
        let order = day.order_in_first(OWN, b'B', 10);
        day.send(OWN, MessageBody::Enter(order));
        day.send(OWN, MessageBody::Cancel(Cancel { urn: Urn(0), quantity: Quantity(0) }));
        let (_, time, answer) = day.log.pop().unwrap();
        let (session, text) = (answer.head.session, LongText::new(key).unwrap());
        let name = rialto_exchange::event::KeyName { urn: Urn(0), session, zero: [0; 2], text };
        let head = rialto_exchange::event::EventHead {
            session: rialto_exchange::event::NO_SESSION,
            ..answer.head
        };
        let mut records = Records::new("2026-03-06", day.exchange.genesis().clone(), &[].into());
        let events = day.log.iter().map(|(.., event)| *event);
        for (event, seq) in events.chain([Event { head, body: name.into() }, answer]).zip(1..) {
            records.apply(Seq(seq), time, &event);
        }
        let orders = records.ratios.all().map(|(_, counts)| counts.orders).sum::<u64>();
        assert_eq!([orders, records.load.inputs.messages()], [1 + messages; 2], "{key}");
    }
}

#[test]
fn each_message_counts_once_whatever_becomes_of_it() {
    let day = Day::of_all_kinds(1, Vec::new());
    let sent: u64 = day.next_block.iter().map(|next| next - 1).sum();
    assert!(sent > 100);
    assert_eq!(day.records.load.inputs.messages(), sent);
    let numbers = day.log.iter().flat_map(|(.., event)| [event.head.report, event.head.feed]);
    let outputs = numbers.filter(|number| *number != 0).count() as u64;
    assert!(outputs > sent);
    assert_eq!(day.records.load.total.messages(), sent + outputs);
}

#[test]
fn the_busiest_second_is_the_first_whole_one_with_the_most_messages() {
    let mut day = Day::with_room(1, &[]);
    assert_eq!(day.records.load.inputs.busiest(), None);
    let begin = day.time;
    for ms in [998, 999, 1_000, 1_500, 1_999, 2_000, 2_001, 2_002] {
        day.time = begin + ms * SECOND / 1_000;
        // The messages that are missing before it have not arrived.
        day.next_block[OWN] += 2;
        day.play(Cancels { urn: 7, keep: 0 });
    }
    let busiest = day.records.load.inputs.busiest().unwrap();
    assert_eq!((busiest.begins.0 - begin, busiest.messages), (SECOND, 3));
}
