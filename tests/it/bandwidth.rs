//! `rialto bandwidth` on a small day, against figures that follow from the layouts in `itch.md`.
//!
//! With its length, S takes 14 bytes, R 41, H 27, A 38, E 33 and D 21. A packet takes 86 bytes more on the wire.

use crate::program::rialto;
use crate::venue::Venue;
use crate::venue::client::*;
use rialto::types::*;
use rialto::wire::ouch::{MassCancel, Request};
use rialto_base::types::units::MS;
use rialto_exchange::command::Command;
use serde_json::{Value, json};
use std::process::Output;

/// | after 09:30 | messages | packets | bytes |
/// |---|---|---|---|
/// | 0 | S, R R, H H, S; then the S of the open | 1 | 264 |
/// | 1,200 ms | 100 A | 3 | 4,058 |
/// | 1,210 ms | 40 E | 1 | 1,406 |
/// | 1,400 ms | 60 D | 1 | 1,346 |
/// | 1,600 ms | 2 A | 1 | 162 |
/// | 2,500 ms | 2 D, 3 S | 1 | 170 |
fn day() -> Venue {
    let mut venue = Venue::new();
    let start = venue.now();
    let (mut maker, mut taker) = (venue.client(0), venue.client(1));
    maker.login(&mut venue);
    taker.login(&mut venue);
    let run_to = |venue: &mut Venue, ms: u64| {
        venue.settle();
        let left_ns = start.plus(ms * MS).since(venue.now());
        venue.run(left_ns);
    };
    run_to(&mut venue, 1_200);
    for urn in 1..=100 {
        maker.send(&[&sell(urn, 1_000_000)]);
        venue.settle();
    }
    run_to(&mut venue, 1_210);
    taker.send(&[&enter(1, b'B', 1_000_000, |order| order.quantity = Quantity(4_000))]);
    run_to(&mut venue, 1_400);
    let all = MassCancel {
        urn: Urn(101),
        firm: Alpha::BLANK,
        symbol: Alpha::BLANK,
        side: None,
        origin: None,
    };
    maker.send(&[&Request::MassCancel(all).to_bytes()]);
    run_to(&mut venue, 1_600);
    taker.send(&[&buy(2, 990_000), &buy(3, 990_000)]);
    run_to(&mut venue, 2_500);
    venue.command(&Command::EndOfDay);
    venue
}

#[test]
fn a_day_has_the_bytes_of_its_messages() {
    let venue = day();
    // No configuration is there, so the packet size is the default.
    let home = tempfile::tempdir().unwrap();
    let run = |options: &[&str]| -> Output {
        rialto(home.path(), &["bandwidth"]).arg(venue.day_dir()).args(options).output().unwrap()
    };
    let text = |options: &[&str]| {
        let output = run(options);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let figures = |options: &[&str]| serde_json::from_str::<Value>(&text(options)).unwrap();
    let traffic = |time: &str, duration_ns: u64, [messages, packets, bytes]: [u64; 3]| {
        json!({
            "time": time, "duration_ns": duration_ns, "messages": messages, "packets": packets, "bytes": bytes,
        })
    };
    let (start, busy) = ("09:30:00.000000000", "09:30:01.200000000");
    let peak = |packets: u64, bytes: u64, windows_per_second: u64| {
        let rate = bytes * 8 * windows_per_second;
        json!({ "time": busy, "packets": packets, "bytes": bytes, "bits_per_second": rate })
    };

    let found = figures(&["--json", "--rate", "1M"]);
    assert_eq!(found["total"], traffic(start, 2_500 * MS, [214, 8, 7_406]));
    assert_eq!(found["average_bits_per_second"], 23_699);
    let busiest = json!({
        "millisecond": peak(3, 4_058, 1_000),
        "100_ms": peak(4, 5_464, 10),
        "second": peak(6, 6_972, 1),
    });
    assert_eq!(found["busiest"], busiest);
    let bursts = json!({
        "beginning": traffic(start, 0, [6, 1, 250]),
        "opening_auctions": null,
        "closing_auctions": null,
        "end": traffic("09:30:02.500000000", 0, [4, 1, 156]),
        "largest_mass_cancel": traffic("09:30:01.400000000", 0, [60, 1, 1_346]),
        "largest_command": traffic("09:30:01.210000000", 0, [40, 1, 1_406]),
    });
    assert_eq!(found["bursts"], bursts);
    let buffer = json!({ "time": busy, "packets": 4, "bytes": 9_216, "so_rcvbuf": 4_608 });
    assert_eq!(found["buffer"], buffer);
    // A byte takes 8 us. The executions come 10 ms after the orders, and wait for them.
    assert_eq!(found["lag"]["longest_ns"], 5_464 * 8_000 - 10 * MS);

    // 12 A, 14 E or 22 D fit a packet.
    let found = figures(&["--json", "--packet-bytes", "500"]);
    assert_eq!(found["total"], traffic(start, 2_500 * MS, [214, 18, 7_406 + 10 * 86]));
    assert_eq!(found["lag"], Value::Null);
    let found = figures(&["--json", "--packet-per-command"]);
    assert_eq!(found["total"], traffic(start, 2_500 * MS, [214, 107, 7_406 + 99 * 86]));

    let printed = text(&["--rate", "1M"]);
    for part in ["7,406", "23.7 kbit/s", "32.5 Mbit/s", "9,216 bytes", "lag is 33.712 ms"] {
        assert!(printed.contains(part), "{part} is not in:\n{printed}");
    }
    for bad in [["--rate", "0"], ["--packet-bytes", "499"], ["--packet-bytes", "1401"]] {
        assert_eq!(run(&bad).status.code(), Some(2), "{bad:?}");
    }
    let missing = rialto(home.path(), &["bandwidth", "2026-01-30"]).output().unwrap();
    assert_eq!(missing.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&missing.stderr).contains("data/2026-01-30 cannot be read"));
}
