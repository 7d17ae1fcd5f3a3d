//! The origin of an order: its tag on the wire, and its way through the gateway into the event log.

use crate::venue::client::{buy, cancel, replace};
use crate::venue::{Options, Venue, genesis};
use rialto::exchange::event::{Event, EventBody};
use rialto::exchange::genesis::Genesis;
use rialto::types::{LongText, Origin};
use rialto::wire::ouch::{self, Malformed, REQUEST_BYTES_MAX, Request, RequestError};

fn origin(client_id: &str, key: &str) -> Origin {
    Origin { client_id: LongText::new(client_id).unwrap(), key: LongText::new(key).unwrap() }
}

fn with(block: &[u8], origin: &Origin) -> Vec<u8> {
    Request::decode(block).unwrap().with_origin(*origin).to_bytes()
}

fn named(block: &[u8], id: &str) -> Vec<u8> {
    with(block, &origin(id, ""))
}

/// A replace with tag 204 behind its other tags.
fn kept(block: &[u8]) -> Vec<u8> {
    let tags = [&block[40..], b"\x02\xCCY"].concat();
    [&block[..38], &(tags.len() as u16).to_be_bytes(), &tags].concat()
}

/// An order with these tags.
fn order(urn: u32, tags: &[u8]) -> Vec<u8> {
    [&buy(urn, 1_000)[..45], &(tags.len() as u16).to_be_bytes(), tags].concat()
}

fn origin_of(block: &[u8]) -> Option<Origin> {
    Request::decode(block).ok()?.origin().copied()
}

#[test]
fn the_tag_has_the_bytes_of_the_page() {
    let (said, tag) = (origin("é1", "k"), b"\x06\xC9\x03\xC3\xA91k".as_slice());
    let firm = b"\x05\x02ACC1".as_slice();
    assert_eq!(with(&order(1, firm), &said), order(1, &[firm, tag].concat()));
    assert_eq!(with(&replace(1, 2, 9), &said)[38..], [b"\0\x07", tag].concat());
    assert_eq!(with(&cancel(1), &said), [&cancel(1), &b"\0\x07"[..], tag].concat());
    assert_eq!(with(b"Q", &said), b"Q");
    for tags in [[firm, tag], [tag, firm]] {
        assert_eq!(
            Request::decode(&order(1, &tags.concat())),
            Request::decode(&with(&order(1, firm), &said))
        );
    }
}

#[test]
fn the_longest_message_fills_its_buffer() {
    let longest = origin(&"i".repeat(64), &"k".repeat(64));
    let tags = b"\x05\x02ACC1\x05\x03\0\0\0\x01\x02\x0cP\x02\x1dW\x03\x1eG1\x05\x05\0\0\0\x01\x09\xca\0\0\0\0\0\0\0\x01\x05\x0f\0\0\0\x01";
    let mut plain = order(1, tags);
    plain[26] = b'6';
    let block = with(&plain, &longest);
    assert_eq!((block.len(), origin_of(&block)), (REQUEST_BYTES_MAX, Some(longest)));
    (0..block.len()).for_each(|cut| assert_eq!(origin_of(&block[..cut]), None, "{cut} bytes"));
}

#[test]
fn a_tag_that_is_not_valid_is_no_origin() {
    let long_id = [&[67, 201, 65][..], &[b'i'; 65]].concat();
    let long_key = [&[67, 201, 0][..], &[b'k'; 65]].concat();
    let cut_character = b"\x04\xC9\x01\xC3\xA9";
    for tag in
        [b"\x01\xC9", &b"\x03\xC9\x02a"[..], b"\x03\xC9\x01\n", cut_character, &long_id, &long_key]
    {
        assert_eq!(Request::decode(&order(1, tag)), Err(RequestError::TagValue(201)), "{tag:?}");
        assert_eq!(Malformed::of(&order(1, tag)).origin, None, "{tag:?}");
    }
}

/// The events that these blocks make in a day of this Genesis.
fn events_of(genesis: fn(usize) -> Genesis, blocks: &[Vec<u8>]) -> Vec<Event> {
    let mut venue = Venue::with(Options { genesis, ..Options::default() });
    let mut client = venue.client(0);
    client.login(&mut venue);
    let before = venue.events().len();
    client.send(&blocks.iter().map(Vec::as_slice).collect::<Vec<_>>());
    venue.settle();
    venue.events()[before..].iter().map(|(_, event)| *event).collect()
}

#[test]
fn the_event_log_has_the_origin_before_each_kind_of_answer() {
    let tag = b"\x04\xC9\x01ck".as_slice();
    let blocks = [
        with(&buy(1, 1_000), &origin("a", "k")),
        with(&replace(1, 2, 1_100), &origin("", "l")),
        with(&buy(3, 0), &origin("b", "")),
        order(4, &[tag, b"\x02\x10Y"].concat()),
        order(5, &[tag, tag].concat()),
        order(6, b"\x03\xC9\x01\n"),
        buy(7, 1_000),
    ];
    let words = events_of(genesis, &blocks).into_iter().map(|event| match event.body {
        EventBody::ClientId(e) => format!("id{}={}", e.urn.0, e.text.as_str()),
        EventBody::KeyName(e) => format!("key{}={}", e.urn.0, e.text.as_str()),
        other => other.fields().name.into(),
    });
    assert_eq!(
        words.collect::<Vec<_>>().join(" "),
        "id1=a key1=k Accepted key2=l Replaced id3=b Rejected id4=c key4=k Rejected \
         id5=c key5=k Rejected Rejected Accepted"
    );
}

#[test]
fn an_older_day_takes_the_order_without_its_origin() {
    let plain = [buy(1, 1_000), replace(1, 2, 1_100), buy(3, 0)];
    let tagged = plain.each_ref().map(|block| with(block, &origin("a", "k")));
    let second = |sessions| Genesis { core_version: 2, ..genesis(sessions) };
    let events = events_of(second, &tagged);
    assert_eq!((events.len(), &events), (3, &events_of(second, &plain)));
}

#[test]
fn a_replace_that_keeps_its_order_has_tag_204() {
    let Ok(Request::Replace(plain)) = Request::decode(&replace(1, 2, 9)) else { panic!("refused") };
    let request = Request::Replace(ouch::Replace { keeps_old: true, ..plain });
    assert_eq!(request.to_bytes(), kept(&replace(1, 2, 9)));
    assert_eq!(Request::decode(&request.to_bytes()), Ok(request));
}

#[test]
fn the_id_of_each_kind_of_message_comes_first_whatever_becomes_of_it() {
    let reduce = [&cancel(1)[..5], &1u32.to_be_bytes()].concat();
    let all = [&b"C\0\0\0\x09"[..], &[b' '; 12]].concat();
    let blocks = [
        named(&buy(1, 1_000), "a"),
        named(&kept(&replace(1, 2, 0)), "b"),
        kept(&named(&replace(1, 3, 0), "c")),
        kept(&kept(&replace(1, 4, 1_100))),
        [&replace(1, 5, 1_100)[..38], b"\0\x03\x02\xCCN"].concat(),
        named(&reduce, "d"),
        kept(&replace(1, 6, 1_100)),
        named(&cancel(1), "e"),
        named(&all, "f"),
    ];
    let words = events_of(genesis, &blocks).into_iter().map(|event| match event.body {
        EventBody::ClientId(e) => {
            let (letter, text) = (char::from(e.letter), e.text.as_str());
            format!("{text}:{letter}/{}/{}/{}", e.urn.0, e.old_urn.0, e.quantity.0)
        }
        EventBody::Rejected(e) => format!("Rejected{}={:x}", e.urn.0, e.reason),
        other => other.fields().name.into(),
    });
    let words = words.collect::<Vec<_>>().join(" ");
    let expected = "a:O/1/0/0 Accepted b:U/2/1/0 Rejected2=1d c:U/3/1/0 Rejected3=1d Rejected4=f \
                    Rejected5=f d:X/0/1/1 Canceled Replaced e:X/0/1/0 Applied f:C/9/0/0 Canceled ";
    assert!(words.starts_with(expected), "{words}");
}

#[test]
fn an_older_day_rejects_a_replace_that_keeps_and_takes_a_cancel_with_an_origin() {
    let second = |sessions| Genesis { core_version: 2, ..genesis(sessions) };
    let blocks = [buy(1, 1_000), kept(&replace(1, 2, 1_100)), named(&cancel(1), "a")];
    let names: Vec<_> = events_of(second, &blocks).iter().map(|e| e.body.fields().name).collect();
    assert_eq!(names, ["Accepted", "Rejected", "Canceled"]);
}
