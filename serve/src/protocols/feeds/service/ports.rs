//! The ports of all feeds, as soon as they can be had: another process may send the feeds now.

use crate::protocols::feeds::channel::Channel;
use rialto_control::config::{LevelConfig, LinkConfig};
use rialto_net::UdpPort;
use rialto_path::retransmitter::Subscribers;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How long it waits for addresses that another process has, or that are not there yet.
const ADDRESS_WAIT: Duration = Duration::from_secs(1);

/// Opens the ports of all feeds, as soon as they can be had; `None` when it is to stop.
pub(super) fn open(
    levels: &[LevelConfig],
    link: &LinkConfig,
    subscribers: &Subscribers,
    stop: &AtomicBool,
) -> Option<Vec<Channel<UdpPort>>> {
    let mut told = None;
    while !stop.load(Ordering::Acquire) {
        let channels: io::Result<Vec<_>> =
            levels.iter().map(|level| open_one(level, link, subscribers)).collect();
        match channels {
            Ok(channels) => {
                for channel in &channels {
                    let (level, feed) = (channel.config().level, channel.config().feed);
                    tracing::info!("feed {}: {} and {}", level.key(), feed.a, feed.b);
                }
                return Some(channels);
            }
            Err(error) => {
                if told != Some(error.kind()) {
                    let who = match error.kind() {
                        ErrorKind::AddrInUse => {
                            ". If another rialto-serve has it, that one sends the feeds, and this one waits"
                        }
                        _ => "",
                    };
                    tracing::warn!("the feeds cannot start yet: {error}{who}");
                    told = Some(error.kind());
                }
                std::thread::sleep(ADDRESS_WAIT);
            }
        }
    }
    None
}

fn open_one(
    level: &LevelConfig,
    link: &LinkConfig,
    subscribers: &Subscribers,
) -> io::Result<Channel<UdpPort>> {
    let repair = UdpPort::bind(level.feed.repair)?.watched();
    let lines = UdpPort::multicast_sender(level.feed.interface, level.feed.ttl.into())?;
    Ok(Channel::new(level.clone(), link, subscribers, lines, repair))
}
