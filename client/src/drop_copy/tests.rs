//! Days, lagging hosts and silence, against scripted gateways on loopback. `serve/tests/trading` has the real one, and TLS.

use super::*;
use rialto_base::clock::monotonic_ns;
use rialto_base::wire::drop_copy::MESSAGE_BYTES;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

const RECORD: Packet<'_> = Packet::Sequenced(&[0; MESSAGE_BYTES]);
const MARK: Packet<'_> = Packet::Debug(CAUGHT_UP);

fn accepted(session: &str, sequence: u64) -> Packet<'static> {
    Packet::LoginAccepted { session: session.parse().unwrap(), sequence }
}

/// A reader and its two gateways. Time moves only when a test says so.
struct Rig {
    copy: DropCopy,
    gateways: [TcpListener; 2],
    now: Nanos,
    told: Vec<String>,
}

impl Rig {
    fn new(resume: Option<Bookmark>) -> Rig {
        let gateways = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        gateways.iter().for_each(|gateway| gateway.set_nonblocking(true).unwrap());
        let addresses = gateways.iter().map(|gateway| gateway.local_addr().unwrap()).collect();
        let config = DropCopyConfig::new(addresses, "ALFADC", "secret").unwrap();
        let copy = DropCopy::open(DropCopyConfig { resume, ..config }).unwrap();
        Rig { copy, gateways, now: Nanos(1), told: Vec::new() }
    }

    fn until<T>(&mut self, mut find: impl FnMut(&Rig) -> Option<T>) -> T {
        let began = monotonic_ns();
        loop {
            self.copy.poll(self.now, |event| {
                self.told.push(match event {
                    DropCopyEvent::NewSession { session, is_complete } => {
                        format!("{session} {is_complete}")
                    }
                    DropCopyEvent::Record(record) => record.number.to_string(),
                    DropCopyEvent::Disconnected { why: Disconnect::Connection(_), .. } => {
                        "lost".into()
                    }
                    DropCopyEvent::Disconnected { why, .. } => format!("{why:?}"),
                    other => format!("{other:?}"),
                });
            });
            if let Some(found) = find(self) {
                return found;
            }
            assert!(monotonic_ns() - began < 60 * SECOND, "{:?}", self.told);
        }
    }

    fn read<const N: usize>(&mut self, mut stream: &TcpStream) -> [u8; N] {
        let mut bytes = [0; N];
        self.until(|_| stream.peek(&mut bytes).ok().filter(|count| *count == N));
        stream.read_exact(&mut bytes).unwrap();
        bytes
    }

    /// Answers the next login, which must come to this gateway and ask for the record `wanted`.
    fn answer(&mut self, gateway: usize, wanted: u64, packets: &[Packet<'_>]) -> TcpStream {
        self.now = self.now.max(self.copy.connect_at);
        let (mut stream, _) = self.until(|rig| rig.gateways[gateway].accept().ok());
        stream.set_nonblocking(true).unwrap();
        let login: [u8; 49] = self.read(&stream);
        assert_eq!(login[..], *format!("\0\x2fLALFADCsecret    {:10}{wanted:20}", "").as_bytes());
        let encode = |packet: &Packet<'_>| {
            let mut bytes = vec![0; packet.size()];
            packet.encode(&mut bytes);
            bytes
        };
        stream.write_all(&Vec::from_iter(packets.iter().flat_map(encode))).unwrap();
        stream
    }

    /// Answers a login and closes the connection. Returns what the reader has told.
    fn serve(&mut self, gateway: usize, wanted: u64, packets: &[Packet<'_>]) -> String {
        self.answer(gateway, wanted, packets);
        self.until(|rig| rig.copy.connection.is_none().then_some(()));
        std::mem::take(&mut self.told).join(", ")
    }
}

#[test]
fn a_host_that_lags_repeats_no_record_and_no_day() {
    let mut rig = Rig::new(None);
    assert_eq!(
        rig.serve(0, 1, &[accepted("A", 1), RECORD, RECORD, MARK, RECORD]),
        "A true, 1, 2, CaughtUp, 3, lost"
    );
    assert!(!rig.copy.is_caught_up());
    assert_eq!(rig.serve(1, 4, &[accepted("A", 2), RECORD, RECORD, RECORD]), "4, lost");
    assert_eq!(rig.serve(0, 5, &[accepted("B", 1), RECORD]), "B false, 1, lost");
    assert_eq!(rig.serve(1, 2, &[accepted("A", 2), RECORD]), "NotAvailable");
    assert_eq!(
        rig.serve(0, 2, &[accepted("B", 3), RECORD]),
        "Malformed",
        "record 2 would be missing"
    );
}

#[test]
fn a_bookmark_beyond_the_last_record_is_not_caught_up() {
    let mut rig =
        Rig::new(Some(Bookmark { session: "A".parse().unwrap(), next: 9, has_ended: false }));
    let behind = "Behind { has: 2, expected: 8 }";
    assert_eq!(rig.serve(0, 9, &[accepted("A", 3), MARK]), behind);
    assert_eq!(rig.serve(1, 9, &[accepted("A", 2), RECORD, Packet::EndOfSession]), behind);
    assert!(!rig.copy.is_caught_up());
}

#[test]
fn the_next_day_begins_with_its_first_record() {
    let mut rig =
        Rig::new(Some(Bookmark { session: "A".parse().unwrap(), next: 3, has_ended: false }));
    assert_eq!(rig.serve(0, 3, &[accepted("A", 3), RECORD, Packet::EndOfSession]), "3, EndOfDay");
    assert_eq!(rig.serve(0, 4, &[accepted("A", 4), MARK, Packet::EndOfSession]), "");
    assert!(rig.copy.is_caught_up());
    assert_eq!(rig.serve(0, 4, &[accepted("B", 4), RECORD]), "B true");
    assert!(!rig.copy.is_caught_up());
    assert_eq!(rig.serve(0, 1, &[accepted("B", 1), RECORD]), "1, lost");
    assert_eq!(
        rig.copy.bookmark(),
        Some(Bookmark { session: "B".parse().unwrap(), next: 2, has_ended: false })
    );
}

#[test]
fn each_cause_is_told_once() {
    let mut rig = Rig::new(None);
    let [wrong, busy] =
        [soup::NOT_AUTHORIZED, soup::SESSION_NOT_AVAILABLE].map(Packet::LoginRejected);
    let told =
        [(0, wrong), (1, busy), (0, wrong), (1, busy)].map(|(at, it)| rig.serve(at, 1, &[it]));
    assert_eq!(told, ["NotAuthorized", "NotAvailable", "", ""]);
    assert_eq!(
        rig.serve(0, 1, &[accepted("A", 1), Packet::Debug(b"it stops")]),
        "A true, Dismissed(\"it stops\")"
    );
    assert_eq!(rig.serve(1, 1, &[accepted("A", 1), Packet::Sequenced(b"short")]), "Malformed");
}

#[test]
fn heartbeats_are_sent_and_a_silent_gateway_is_left() {
    let mut rig = Rig::new(None);
    let stream = rig.answer(0, 1, &[accepted("A", 1), MARK]);
    rig.until(|rig| rig.copy.is_caught_up().then_some(()));
    rig.now = rig.now.plus(SECOND);
    assert_eq!(&rig.read(&stream), b"\0\x01R");
    rig.now = rig.now.plus(SILENCE_NS);
    rig.until(|rig| rig.copy.connection.is_none().then_some(()));
    assert_eq!(rig.serve(1, 1, &[]), "A true, CaughtUp, Silent, lost");
}

#[test]
fn no_password_crosses_a_network_in_clear_text_unasked() {
    // `open` connects to nothing.
    let open = |encryption| {
        let config =
            DropCopyConfig::new(vec!["192.0.2.1:9011".parse().unwrap()], "A", "b").unwrap();
        DropCopy::open(DropCopyConfig { encryption, ..config })
            .map(drop)
            .map_err(|error| error.to_string())
    };
    assert!(open(Encryption::LoopbackOnly).unwrap_err().contains("is not on loopback"));
    assert!(open(Encryption::Tls { certificate: String::new(), server_name: None }).is_err());
    assert_eq!(open(Encryption::ClearText), Ok(()));
}
