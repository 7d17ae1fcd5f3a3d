//! Random orders through the exchange itself: whoever begins with a snapshot has the same books as whoever followed
//! the feed from its first message, at that moment and ever after.

use super::books::Books;
use super::desk::Desk;
use super::desks::Desks;
use super::image::Image;
use super::joiner;
use crate::common::gate::Gate;
use crate::config::SnapshotsConfig;
use crate::live::records::tests::Day;
use crate::live::records::tests::acts::{halt, name};
use rialto_base::types::*;
use rialto_base::wire::glimpse::EndOfSnapshot;
use rialto_base::wire::itch::FeedMessage;
use rialto_base::wire::soup::{LoginRequest, Packet};
use rialto_client::subscriber::BookMirror;
use rialto_exchange::act::Target;
use rialto_exchange::command::{Command, Phase};
use rialto_path::publisher::feed::message;
use rialto_path::retransmitter::Subscribers;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

/// Messages of a snapshot, and the number in its end.
fn read(image: &Image) -> (Vec<Vec<u8>>, u64) {
    let (mut messages, mut rest) = (Vec::new(), &image.packets[..]);
    while let Ok(Some((Packet::Sequenced(message), size))) = Packet::read(rest) {
        messages.push(message.to_vec());
        rest = &rest[size..];
    }
    assert!(rest.is_empty(), "whole packets");
    let end = EndOfSnapshot::decode(&messages.pop().unwrap()).expect("the last one is the end");
    (messages, end.next)
}

fn joined(image: &Image) -> BookMirror {
    let mut mirror = BookMirror::default();
    read(image).0.iter().for_each(|message| mirror.load(message).unwrap());
    mirror
}

#[test]
fn a_joiner_has_the_books_of_whoever_followed_from_the_start() {
    for seed in 1..=4 {
        println!("seed {seed}");
        let mut day = Day::new(seed);
        day.apply(&Command::Phase(Phase::Open));
        let genesis = day.exchange.genesis().clone();
        let (mut books, mut all) = (Books::new(&genesis), BookMirror::default());
        let mut joiners: Vec<BookMirror> = Vec::new();
        let (mut at, mut next) = (0, 1);
        for step in 0..3_000 {
            day.step();
            for (_, time, event) in &day.log[at..] {
                books.apply(*time, event);
                if let Some(message) = message(event, *time, genesis.midnight) {
                    assert_eq!(event.head.feed, next);
                    next += 1;
                    let mut bytes = vec![0; message.size()];
                    message.encode(&mut bytes);
                    for mirror in joiners.iter_mut().chain([&mut all]) {
                        mirror.apply(&bytes, false, &mut ()).unwrap();
                    }
                }
            }
            at = day.log.len();
            if step % 500 == 250 {
                let image = Image::new(&books);
                assert_eq!((image.next, read(&image).1), (next, next));
                joiners.push(joined(&image));
            }
            if step % 100 == 0 || step == 2_999 {
                let digest = all.digest();
                assert!(joiners.iter().all(|mirror| mirror.digest() == digest), "step {step}");
            }
        }
        assert_eq!((joiners.len(), joiners[5].system()), (6, all.system()));
        assert!(joiners[5].symbols().eq(all.symbols()) && all.open_orders() > 100);
    }
}

#[test]
fn a_joiner_gets_crossed_books_and_imbalances_and_nothing_hidden() {
    let day = Day::of_all_kinds(2, Vec::new());
    let genesis = day.exchange.genesis();
    let (mut books, mut all) = (Books::new(genesis), BookMirror::default());
    let mut in_call = 0;
    for (index, (_, time, event)) in day.log.iter().enumerate() {
        books.apply(*time, event);
        if let Some(message) = message(event, *time, genesis.midnight) {
            let mut bytes = vec![0; message.size()];
            message.encode(&mut bytes);
            all.apply(&bytes, false, &mut ()).unwrap();
        }
        if index % 50 == 0 || index + 1 == day.log.len() {
            let joiner = joined(&Image::new(&books));
            assert!(joiner.digest() == all.digest() && joiner.symbols().eq(all.symbols()));
            for (locate, _) in all.symbols() {
                assert_eq!(joiner.imbalance(locate), all.imbalance(locate));
                in_call += usize::from(all.imbalance(locate).is_some());
            }
        }
    }
    assert!(in_call > 0 && all.open_orders() < day.exchange.open_orders() as usize);
}

#[test]
fn a_joiner_gets_an_added_symbol_and_a_halt() {
    let mut day = Day::with_acts(1);
    day.act(halt(Target::Symbol(name("NEWC")), "T1"), "");
    let genesis = day.exchange.genesis();
    let (mut books, mut all) = (Books::new(genesis), BookMirror::default());
    for (_, time, event) in &day.log {
        books.apply(*time, event);
        if let Some(message) = message(event, *time, genesis.midnight) {
            let mut bytes = vec![0; message.size()];
            message.encode(&mut bytes);
            all.apply(&bytes, false, &mut ()).unwrap();
        }
    }
    let joiner = joined(&Image::new(&books));
    assert!(joiner.digest() == all.digest() && joiner.symbols().eq(all.symbols()));
    assert_eq!(joiner.symbols().count(), genesis.symbols.len() + 1);
}

#[test]
fn messages_come_in_the_standards_order_and_orders_by_priority() {
    let mut day = Day::new(9);
    day.apply(&Command::Phase(Phase::Open));
    (0..2_000).for_each(|_| day.step());
    let mut books = Books::new(day.exchange.genesis());
    day.log.iter().for_each(|(_, time, event)| books.apply(*time, event));
    let (messages, _) = read(&Image::new(&books));
    let letters: Vec<u8> = messages.iter().map(|message| message[0]).collect();
    let mut runs = letters.clone();
    runs.dedup();
    assert_eq!(runs, b"SRHA");
    let adds: Vec<_> = messages
        .iter()
        .filter_map(|message| match FeedMessage::decode(message) {
            Ok(FeedMessage::Add(add)) => Some(add),
            _ => None,
        })
        .collect();
    for pair in adds.windows(2) {
        let place = |add: &rialto_base::wire::itch::Add| {
            let price = i64::from(add.price.0);
            let price = if add.side == Side::Buy { -price } else { price };
            (add.prefix.locate, add.side.index(), price, add.order_ref)
        };
        assert!(place(&pair[0]) < place(&pair[1]), "{pair:?}");
    }
}

/// A client's view of a refused or accepted login: the letters of the packets, and the text for people.
fn log_in(config: SnapshotsConfig, session: Option<&str>, login: &[u8]) -> (String, String) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (desk, gate) = (Arc::new(Desk::default()), Arc::new(Gate::new(config.joiners_max, 8)));
    desk.set_session(session.map(|name| SessionName::new(name).unwrap()));
    let server = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let (stream, peer) = listener.accept().unwrap();
            stream.set_nonblocking(true).unwrap();
            let stream = tokio::net::TcpStream::from_std(stream).unwrap();
            let place = gate.enter(peer.ip());
            let desks = Arc::new(Desks::new(desk, Vec::new(), Subscribers::anybody()));
            joiner::serve(stream, place, joiner::Offer::Snapshot, desks, Arc::new(config)).await;
        });
    });
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(login).unwrap();
    let mut bytes = [0; 1_024];
    let (mut filled, mut letters, mut text) = (0, String::new(), String::new());
    while !letters.ends_with(['A', 'J']) {
        let count = stream.read(&mut bytes[filled..]).unwrap();
        if count == 0 {
            break;
        }
        filled += count;
        (letters, text) = (String::new(), String::new());
        let mut rest = &bytes[..filled];
        while let Ok(Some((packet, size))) = Packet::read(rest) {
            letters.push(char::from(rest[2]));
            if let Packet::Debug(said) = packet {
                text = String::from_utf8(said.to_vec()).unwrap();
            }
            rest = &rest[size..];
        }
    }
    drop(stream);
    server.join().unwrap();
    (letters, text)
}

#[test]
fn a_refused_login_is_told_why() {
    let config = |table: &str| {
        let text = include_str!("../../../../rialto.toml");
        let path = Path::new("x.toml");
        let feed = rialto_control::config::Config::parse(path, text).unwrap().feed;
        let text = format!("[serve.snapshots]\n{table}");
        SnapshotsConfig::parse(path, &text, &feed).unwrap_or_else(|error| panic!("{error}"))
    };
    let login = |session: &str| {
        let login = Packet::LoginRequest(LoginRequest {
            user: User::new("alfa").unwrap(),
            password: Alpha::new("right").unwrap(),
            session: SessionName::new(session).unwrap(),
            sequence: 1,
        });
        let mut bytes = vec![0; login.size()];
        login.encode(&mut bytes);
        bytes
    };
    let changed = |at: usize, byte: u8| {
        let mut bytes = login("RIALTOA326");
        bytes[at] = byte;
        bytes
    };
    let user =
        |word: &str| format!("[[serve.snapshots.user]]\nname = \"ALFA\"\npassword = \"{word}\"");
    let now = Some("RIALTOA326");
    for (config, session, login, letters, why) in [
        (config(&user("right")), now, login("RIALTOA326"), "A", ""),
        (config(&user("RIGHT")), now, login(""), "A", ""),
        (config(""), now, [changed(1, 52), b"15000".to_vec()].concat(), "A", ""),
        (config(&user("wrong")), now, login(""), "+J", "password"),
        (config(""), now, login("RIALTOA325"), "+J", "that have them: RIALTOA326"),
        (config(""), None, login(""), "+J", "try again soon"),
        (config(""), now, changed(1, 46), "+J", "length field must be 47"),
        (config(""), now, changed(1, 49), "+J", "length field must be 47"),
        (config(""), now, changed(48, b'x'), "+J", "a number in digits"),
        (config(""), now, b"GET / HTTP/1.1\r\n\r\n".to_vec(), "", ""),
    ] {
        let (told, text) = log_in(config, session, &login);
        assert_eq!(told, letters, "{text}");
        assert!(text.contains(why), "{text}");
    }
}
