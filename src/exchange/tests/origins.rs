//! Origins of orders: two events before the answer, and nothing else.

use super::*;

fn origin(client_id: &str, key: &str) -> Origin {
    Origin { client_id: LongText::new(client_id).unwrap(), key: LongText::new(key).unwrap() }
}

/// Applies the message of `line` with `origin`.
fn send(case: &mut Case, line: &str, origin: &Origin) -> Vec<String> {
    let Command::Message(head, body) = text::parse(line, &mut case.clients) else {
        panic!("{line}")
    };
    let mut record = [0; rialto_exchange::command::COMMAND_BYTES_MAX];
    let (kind, len) = Command::MessageFrom(head, body, origin).encode(&mut record);
    assert_eq!(Command::decode(kind, &record[..len - 1]), None, "an origin is whole");
    case.apply(&Command::decode(kind, &record[..len]).unwrap()).iter().map(text::show).collect()
}

/// Accepted, replaced, rejected, and a replace that is refused.
const LINES: [(&str, u32); 4] = [
    ("1 O 1 B 100 AAPL 20000", 1),
    ("1 U 1 2 200 20000", 2),
    ("1 O 3 B 100 NONE 20000", 3),
    ("1 U 2 4 200 0", 4),
];

#[test]
fn the_origin_comes_first_and_the_answer_is_that_of_any_order() {
    let [mut with, mut without] = [(); 2].map(|()| Case::open(&fixture::genesis()));
    for (line, urn) in LINES {
        let events = send(&mut with, line, &origin("é, \"1\"", "k"));
        let (notes, answer) = events.split_at(2);
        assert!(notes[0].ends_with(&format!(r#"ClientId 1/{urn} "é, \"1\"""#)), "{notes:?}");
        assert!(notes[1].ends_with(&format!(r#"KeyName 1/{urn} "k""#)), "{notes:?}");
        assert_eq!(answer, without.run(line));
    }
    assert_ne!(with.exchange.state_hash(), without.exchange.state_hash());
}

#[test]
fn an_empty_text_and_a_duplicate_make_no_event() {
    let mut case = Case::open(&fixture::genesis());
    assert_eq!(send(&mut case, LINES[0].0, &origin("", "k")).len(), 2);
    case.clients[1].0 -= 1;
    assert_eq!(send(&mut case, LINES[0].0, &origin("id", "k")), [""; 0]);
}

#[test]
fn older_days_have_the_same_events_and_hash_with_and_without_an_origin() {
    for core_version in [1, 2] {
        let genesis = Genesis { core_version, ..fixture::genesis() };
        let [mut with, mut without] = [(); 2].map(|()| Case::open(&genesis));
        for (line, _) in LINES {
            assert_eq!(send(&mut with, line, &origin("id", "k")), without.run(line));
        }
        assert_eq!(with.exchange.state_hash(), without.exchange.state_hash());
    }
}
