use super::*;
use crate::flow::{FlowFile, FlowOp};
use rialto_base::types::*;
use rialto_base::wire::itch::{self, FeedMessage, Prefix};
use rialto_base::wire::mold::PacketBuilder;
use std::io::Write;
use std::path::PathBuf;

const SESSION: SessionName = Alpha(*b"RIALTOA005");

fn bytes(message: FeedMessage) -> Vec<u8> {
    let mut out = vec![0; message.size()];
    message.encode(&mut out);
    out
}

fn prefix(timestamp: u64) -> Prefix {
    Prefix { locate: Locate(1), tracking: 0, timestamp }
}

/// A buy of 100 shares with this reference and timestamp.
pub(crate) fn add(number: u64) -> Vec<u8> {
    bytes(FeedMessage::Add(itch::Add {
        prefix: prefix(number),
        order_ref: OrderRef(number),
        side: Side::Buy,
        quantity: Quantity(100),
        symbol: Symbol::new("ALPH").unwrap(),
        price: Price(100_000),
    }))
}

pub(crate) fn itch_file(messages: &[Vec<u8>]) -> Vec<u8> {
    let mut file = Vec::new();
    messages.iter().for_each(|message| write_message(&mut file, message).unwrap());
    file
}

pub(crate) fn saved(dir: &tempfile::TempDir, content: &[u8]) -> PathBuf {
    let path = dir.path().join("file");
    std::fs::write(&path, content).unwrap();
    path
}

/// A pcap of these datagrams, each with its destination.
pub(crate) fn pcap(datagrams: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let (mut file, mut frame, from) = (Vec::new(), Vec::new(), "10.0.0.1:9".parse().unwrap());
    CaptureWriter::new(&mut file, SESSION, Nanos(0), [from; 2]).unwrap().finish(false).unwrap();
    for (to, payload) in datagrams {
        rialto_net::capture::frame_around(&mut frame, from, to.parse().unwrap(), payload);
        let length = frame.len() as u32;
        file.extend([1, 0, length, length].map(u32::to_le_bytes).as_flattened());
        file.extend(&frame);
    }
    file
}

/// A packet with these messages of [`add`], however long.
pub(crate) fn packet(session: SessionName, numbers: std::ops::Range<u64>) -> Vec<u8> {
    let mut packet = PacketBuilder::new([0; 20], session, numbers.start).packet().to_vec();
    packet[18..].copy_from_slice(&(numbers.clone().count() as u16).to_be_bytes());
    packet.extend(itch_file(&Vec::from_iter(numbers.map(add))));
    packet
}

#[derive(Default, PartialEq, Debug)]
pub(crate) struct Heard {
    pub messages: Vec<(u64, Vec<u8>)>,
    pub lost: Vec<(u64, u64)>,
    pub end: Option<u64>,
}

impl FeedListener for Heard {
    fn on_message(&mut self, number: u64, payload: &[u8], _: bool) {
        self.messages.push((number, payload.into()));
    }

    fn on_lost(&mut self, from: u64, count: u64) {
        self.lost.push((from, count));
    }

    fn on_end(&mut self, next: u64) {
        self.end = Some(next);
    }
}

pub(crate) fn adds(numbers: impl IntoIterator<Item = u64>) -> Vec<(u64, Vec<u8>)> {
    numbers.into_iter().map(|number| (number, add(number))).collect()
}

/// What a file with this content gives, and its error without the file's name.
fn read(content: &[u8]) -> (Heard, Option<String>) {
    let dir = tempfile::tempdir().unwrap();
    let (path, mut heard) = (saved(&dir, content), Heard::default());
    let result = Recording::open(&path, None).and_then(|mut recording| {
        while recording.read(&mut heard)? {}
        Ok(())
    });
    (heard, result.err().map(|error| error.to_string().replace(path.to_str().unwrap(), "")))
}

fn gzipped(content: &[u8]) -> Vec<u8> {
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packer.write_all(content).unwrap();
    packer.finish().unwrap()
}

#[test]
fn an_itch_file_is_read_plain_gzipped_without_lengths_and_with_an_end_mark() {
    let plain = itch_file(&[add(1), add(2)]);
    let without_lengths = [&[0, 0][..], &add(1), &[0, 0], &add(2)].concat();
    for content in [gzipped(&plain), without_lengths, [&plain[..], &[0, 0]].concat(), plain] {
        assert_eq!(read(&content), (Heard { messages: adds(1..=2), ..Heard::default() }, None));
    }
}

#[test]
fn a_cut_or_damaged_itch_file_names_the_offset() {
    let whole = itch_file(&[add(1), add(2)]);
    for length in 39..whole.len() {
        let (heard, error) = read(&whole[..length]);
        assert_eq!(heard.messages, adds([1]));
        assert_eq!(error.unwrap(), ", offset 38: the file is cut in message 2");
    }
    for (at, byte, what) in
        [(39, 35, "type A has 36 bytes, not 35"), (40, 7, "ITCH 5.0 has no type 0x07 of 36 bytes")]
    {
        let mut damaged = whole.clone();
        damaged[at] = byte;
        assert_eq!(read(&damaged).1.unwrap(), format!(", offset 38: message 2 is damaged: {what}"));
    }
    let packed = gzipped(&itch_file(&Vec::from_iter((1..=9_000).map(add))));
    assert!(read(&packed[..packed.len() - 100]).1.unwrap().contains("the file is cut in message"));
    assert!(
        read(b"time_ns,op\n").1.unwrap().starts_with(" is neither an ITCH 5.0 file nor a pcap")
    );
}

#[test]
fn a_written_capture_gives_its_messages_and_its_end() {
    let (mut file, ends) =
        (Vec::new(), ["10.0.0.1:9", "239.1.1.1:9"].map(|it| it.parse().unwrap()));
    let mut writer = CaptureWriter::new(&mut file, SESSION, Nanos(1 << 60), ends).unwrap();
    // More of one timestamp than a packet holds, and more in all than the reader's buffer.
    let messages = Vec::from_iter((1..=30_000).map(|number| (number, add(number.max(100)))));
    messages.iter().for_each(|(_, message)| writer.write(message).unwrap());
    writer.finish(true).unwrap();
    let expected = (Heard { messages, lost: Vec::new(), end: Some(30_001) }, None);
    assert_eq!(read(&file), expected);
    assert_eq!(read(&gzipped(&file)), expected);
}

#[test]
fn a_capture_merges_lines_and_retransmissions_and_reports_what_none_has() {
    let (a, b, host) = ("239.1.1.1:1", "239.1.1.2:2", "10.0.0.2:3");
    let file = pcap(&[
        ("239.255.255.250:1900", b"M-SEARCH * HTTP/1.1\r\nHOST: 239.255.255.250".to_vec()),
        (host, packet(Alpha(*b"ALFA01A005"), 1..3)),
        (a, packet(SESSION, 5..7)),
        (a, packet(Alpha(*b"OTHER A005"), 7..8)),
        (a, packet(SESSION, 9..10)),
        (b, packet(SESSION, 5..8)),
        (host, packet(SESSION, 8..9)),
        (a, packet(SESSION, 12..50)),
    ]);
    let messages = adds((5..10).chain(12..50));
    assert_eq!(read(&file), (Heard { messages, lost: vec![(10, 2)], end: None }, None));
}

#[test]
fn a_cut_capture_names_the_offset_and_an_empty_one_says_so() {
    let one = pcap(&[("239.1.1.1:1", packet(SESSION, 1..2))]);
    let two = pcap(&[1..2, 2..3].map(|numbers| ("239.1.1.1:1", packet(SESSION, numbers))));
    for length in one.len() + 1..two.len() {
        let (heard, error) = read(&two[..length]);
        assert_eq!(heard.messages, adds([1]));
        assert_eq!(
            error.unwrap(),
            format!(", offset {}: the file is cut in this packet", one.len())
        );
    }
    assert_eq!(read(&pcap(&[])).1.unwrap(), " has no MoldUDP64 packet to a multicast group");
}

#[test]
fn a_feed_gives_the_orders_behind_it() {
    let (prefix, match_number) = (prefix(9), MatchNumber(1));
    let executed = |order, shares| {
        let (order_ref, quantity) = (OrderRef(order), Quantity(shares));
        bytes(FeedMessage::Executed(itch::Executed { prefix, order_ref, quantity, match_number }))
    };
    let canceled = |order, shares| {
        let (order_ref, quantity) = (OrderRef(order), Quantity(shares));
        bytes(FeedMessage::Canceled(itch::Canceled { prefix, order_ref, quantity }))
    };
    let replaced = bytes(FeedMessage::Replaced(itch::Replaced {
        prefix,
        old_ref: OrderRef(2),
        order_ref: OrderRef(3),
        quantity: Quantity(7),
        price: Price(99_000),
    }));
    let attributed = [b"F", &add(2)[1..], b"ALFA"].concat();
    let messages = [
        add(1),
        attributed,
        executed(1, 30),
        canceled(1, 20),
        canceled(1, 50),
        executed(1, 1),
        replaced,
    ];
    let dir = tempfile::tempdir().unwrap();
    let mut flow = FlowFile::open(&saved(&dir, &itch_file(&messages))).unwrap();
    let rows = Vec::from_iter(flow.by_ref().map(Result::unwrap).map(|row| {
        (row.op, row.order_id % 10_000, row.side, row.price.0, row.quantity.0, row.expect_resting)
    }));
    let expected = [
        (FlowOp::New, 1, Side::Buy, 100_000, 100, None),
        (FlowOp::New, 2, Side::Buy, 100_000, 100, None),
        (FlowOp::Immediate, 5_809, Side::Sell, 100_000, 30, Some(1)),
        (FlowOp::Reduce, 1, Side::Buy, 100_000, 20, None),
        (FlowOp::Cancel, 1, Side::Buy, 100_000, 50, None),
        (FlowOp::Cancel, 2, Side::Buy, 100_000, 100, None),
        (FlowOp::New, 3, Side::Buy, 99_000, 7, None),
    ];
    assert_eq!(rows, expected);
    assert_eq!(flow.symbols(), [Symbol::new("ALPH").unwrap()]);
}

#[test]
fn a_capture_with_a_gap_gives_no_flow() {
    let dir = tempfile::tempdir().unwrap();
    let file = pcap(&[1..2, 4..5].map(|numbers| ("239.1.1.1:1", packet(SESSION, numbers))));
    let flow = FlowFile::open(&saved(&dir, &file)).unwrap();
    let error = flow.collect::<Result<Vec<_>, _>>().unwrap_err().to_string();
    assert!(error.ends_with("the capture lacks messages 2 to 3"), "{error}");
}
