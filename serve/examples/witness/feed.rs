//! The multicast, message by message.

use crate::now;
use anyhow::bail;
use rialto_base::types::Nanos;
use rialto_client::subscriber::{FeedAddresses, FeedHandler, FeedListener, FeedOptions};
use rialto_control::config::Config;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[derive(Default)]
struct Recorder {
    messages: Vec<Vec<u8>>,
    lost: u64,
}

impl FeedListener for Recorder {
    fn on_message(&mut self, _sequence: u64, payload: &[u8], _end_of_packet: bool) {
        self.messages.push(payload.to_vec());
    }

    fn on_lost(&mut self, _from: u64, count: u64) {
        self.lost += count;
    }
}

/// All messages of the day from the first one on, until `stop` is set and none is missing.
pub fn record(config: &Config, stop: &AtomicBool) -> anyhow::Result<Vec<Vec<u8>>> {
    let feed = &config.feed;
    let addresses =
        FeedAddresses::new([feed.a, feed.b], feed.interface, vec![feed.repair_address()]);
    // An exchange that was killed is away for longer than the usual patience.
    let options = FeedOptions { give_up_ns: 60_000_000_000, ..FeedOptions::default() };
    let mut handler = FeedHandler::join(&addresses, options)?;
    let mut recorder = Recorder::default();
    while !stop.load(Ordering::Acquire) || handler.behind() > 0 {
        if handler.poll(Nanos(now()), &mut recorder) == 0 {
            std::thread::sleep(Duration::from_millis(1));
        }
        if recorder.lost > 0 {
            bail!("{} messages of the feed are lost", recorder.lost);
        }
    }
    Ok(recorder.messages)
}
