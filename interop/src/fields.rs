//! The common form in which decoders are compared: names and values as text, in wire order.

use rialto_client::types::Alpha;
use rialto_client::wire::itch::{FeedMessage, Prefix};

/// Names and values of one message, in the order of the wire.
pub type Fields = Vec<(&'static str, String)>;

/// A letter as text.
pub fn letter(byte: u8) -> String {
    char::from(byte).to_string()
}

/// A text field with its blanks.
pub fn text<const N: usize>(value: &Alpha<N>) -> String {
    value.0.iter().map(|&byte| char::from(byte)).collect()
}

/// Type letter and prefix of an ITCH message.
pub fn prefix(kind: char, locate: u16, tracking: u16, timestamp: u64) -> Fields {
    vec![
        ("type", kind.to_string()),
        ("locate", locate.to_string()),
        ("tracking", tracking.to_string()),
        ("timestamp", timestamp.to_string()),
    ]
}

fn head(kind: char, p: &Prefix) -> Fields {
    prefix(kind, p.locate.0, p.tracking, p.timestamp)
}

/// Names of the fields behind the prefix, for the messages that change no book.
const NOTICES: [(char, &[&str]); 9] = [
    ('P', &["order_ref", "side", "quantity", "symbol", "price", "match_number"]),
    ('Q', &["shares", "symbol", "price", "match_number", "cross"]),
    ('B', &["match_number"]),
    (
        'I',
        &[
            "paired",
            "surplus",
            "direction",
            "symbol",
            "far",
            "near",
            "reference",
            "cross",
            "variation",
        ],
    ),
    ('J', &["symbol", "reference", "upper", "lower", "extension"]),
    ('V', &["level1", "level2", "level3"]),
    ('W', &["level"]),
    ('Y', &["symbol", "action"]),
    ('K', &["symbol", "seconds", "qualifier", "price"]),
];

/// Adds the values of a message that changes no book, in the order of the wire, to its `head`.
pub fn notice(mut head: Fields, values: &[&dyn ToString]) -> Fields {
    let known = NOTICES.iter().find(|(kind, _)| head[0].1 == kind.to_string());
    let names = known.map_or(&[][..], |(_, names)| names);
    assert_eq!(names.len(), values.len(), "{head:?}");
    head.extend(names.iter().zip(values).map(|(name, value)| (*name, value.to_string())));
    head
}

/// An ITCH message as our own decoder reads it.
pub fn of_itch(message: &FeedMessage) -> Fields {
    let of = |kind, values: &[&dyn ToString]| notice(head(kind, message.prefix()), values);
    match message {
        FeedMessage::System(m) => {
            let mut fields = head('S', &m.prefix);
            fields.push(("code", letter(m.code)));
            fields
        }
        FeedMessage::Directory(m) => {
            let mut fields = head('R', &m.prefix);
            fields.extend([
                ("symbol", text(&m.symbol)),
                ("market_category", letter(m.market_category)),
                ("financial_status", letter(m.financial_status)),
                ("round_lot", m.round_lot.to_string()),
                ("round_lots_only", letter(m.round_lots_only)),
                ("issue_class", letter(m.issue_class)),
                ("issue_sub_type", text(&m.issue_sub_type)),
                ("authenticity", letter(m.authenticity)),
                ("short_sale_threshold", letter(m.short_sale_threshold)),
                ("ipo", letter(m.ipo)),
                ("luld_tier", letter(m.luld_tier)),
                ("etp", letter(m.etp)),
                ("etp_leverage", m.etp_leverage.to_string()),
                ("inverse", letter(m.inverse)),
            ]);
            fields
        }
        FeedMessage::TradingAction(m) => {
            let mut fields = head('H', &m.prefix);
            fields.extend([
                ("symbol", text(&m.symbol)),
                ("state", letter(m.state)),
                ("reason", text(&m.reason)),
            ]);
            fields
        }
        FeedMessage::Add(m) => {
            let mut fields = head('A', &m.prefix);
            fields.extend([
                ("order_ref", m.order_ref.0.to_string()),
                ("side", letter(m.side.letter())),
                ("quantity", m.quantity.0.to_string()),
                ("symbol", text(&m.symbol)),
                ("price", m.price.0.to_string()),
            ]);
            fields
        }
        FeedMessage::Executed(m) => {
            let mut fields = head('E', &m.prefix);
            fields.extend([
                ("order_ref", m.order_ref.0.to_string()),
                ("quantity", m.quantity.0.to_string()),
                ("match_number", m.match_number.0.to_string()),
            ]);
            fields
        }
        FeedMessage::ExecutedAt(m) => {
            let mut fields = head('C', &m.prefix);
            fields.extend([
                ("order_ref", m.order_ref.0.to_string()),
                ("quantity", m.quantity.0.to_string()),
                ("match_number", m.match_number.0.to_string()),
                ("printable", letter(m.printable)),
                ("price", m.price.0.to_string()),
            ]);
            fields
        }
        FeedMessage::Canceled(m) => {
            let mut fields = head('X', &m.prefix);
            fields.extend([
                ("order_ref", m.order_ref.0.to_string()),
                ("quantity", m.quantity.0.to_string()),
            ]);
            fields
        }
        FeedMessage::Deleted(m) => {
            let mut fields = head('D', &m.prefix);
            fields.push(("order_ref", m.order_ref.0.to_string()));
            fields
        }
        FeedMessage::Replaced(m) => {
            let mut fields = head('U', &m.prefix);
            fields.extend([
                ("old_ref", m.old_ref.0.to_string()),
                ("order_ref", m.order_ref.0.to_string()),
                ("quantity", m.quantity.0.to_string()),
                ("price", m.price.0.to_string()),
            ]);
            fields
        }
        FeedMessage::HiddenTrade(m) => of(
            'P',
            &[
                &m.order_ref.0,
                &letter(m.side.letter()),
                &m.quantity.0,
                &text(&m.symbol),
                &m.price.0,
                &m.match_number.0,
            ],
        ),
        FeedMessage::CrossTrade(m) => {
            of('Q', &[&m.shares, &text(&m.symbol), &m.price.0, &m.match_number.0, &letter(m.cross)])
        }
        FeedMessage::BrokenTrade(m) => of('B', &[&m.match_number.0]),
        FeedMessage::Imbalance(m) => of(
            'I',
            &[
                &m.paired,
                &m.surplus,
                &letter(m.direction),
                &text(&m.symbol),
                &m.far_price.0,
                &m.near_price.0,
                &m.reference_price.0,
                &letter(m.cross),
                &letter(m.variation),
            ],
        ),
        FeedMessage::Collars(m) => {
            of('J', &[&text(&m.symbol), &m.reference.0, &m.upper.0, &m.lower.0, &m.extension])
        }
        FeedMessage::BreakerLevels(m) => of('V', &[&m.levels[0], &m.levels[1], &m.levels[2]]),
        FeedMessage::BreakerReached(m) => of('W', &[&letter(m.level)]),
        FeedMessage::ShortTest(m) => of('Y', &[&text(&m.symbol), &letter(m.action)]),
        FeedMessage::NextAuction(m) => {
            of('K', &[&text(&m.symbol), &m.seconds, &letter(m.qualifier), &m.price.0])
        }
        other => vec![("not compared", format!("{other:?}"))],
    }
}

/// The first field in which two decoders differ, as text.
pub fn difference(ours: &Fields, theirs: &Fields) -> Option<String> {
    if ours == theirs {
        return None;
    }
    for (a, b) in ours.iter().zip(theirs) {
        if a != b {
            return Some(format!("{} = {:?} here, {} = {:?} there", a.0, a.1, b.0, b.1));
        }
    }
    Some(format!("{} fields here, {} there", ours.len(), theirs.len()))
}
