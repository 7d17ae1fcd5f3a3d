//! What a host may not give: a test that cannot run says so past the harness's capture.

use crate::venue::world::Settings;
use rialto::clock::{Clock, SystemClock};
use rialto_base::testing::skipped;
use std::net::UdpSocket;
use std::sync::atomic::{AtomicU32, Ordering};

/// True when datagrams reach this host over the loopback interface; else says that it was skipped.
pub fn loopback() -> bool {
    let works = || {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.send_to(b"?", socket.local_addr()?)
    };
    match works() {
        Ok(_) => true,
        Err(e) => {
            skipped(&format!("no UDP over the loopback interface here: {e}"));
            false
        }
    }
}

/// A port of 127.0.0.1 that is free, and stays so while nobody listens there: below those that the
/// kernel hands out. Another one for each process and call.
pub fn free_port() -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let next = std::process::id() * 64 + NEXT.fetch_add(1, Ordering::Relaxed);
        let port = 20_000 + (next % 12_000) as u16;
        if UdpSocket::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

/// `venue.zone_offset_minutes` of a zone where it is noon, so that no restart finds that its day is over.
pub fn noon() -> i64 {
    let second = (SystemClock::new().now().0 / 1_000_000_000 % 86_400) as i64;
    (43_200 - second) / 60
}

/// A small venue for a process of this host, on free ports and at noon. It has no symbols or members yet.
pub fn local_venue(name: &str) -> Settings {
    let feed_port = free_port();
    Settings::small()
        .on_real_files()
        .set("venue.name", name)
        .set("venue.zone_offset_minutes", noon())
        .set("capacity.orders_max", 1_000)
        .set("capacity.hot_segments_max", 4)
        .set("gateway.listen", format!("127.0.0.1:{}", free_port()))
        .set("feed.interface", "127.0.0.1")
        .set("feed.a", format!("239.192.250.1:{feed_port}"))
        .set("feed.b", format!("239.192.250.2:{feed_port}"))
        .set("feed.repair", format!("127.0.0.1:{feed_port}"))
}
