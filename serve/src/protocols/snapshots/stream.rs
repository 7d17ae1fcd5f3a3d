//! The order feed for one subscriber over SoupBinTCP, from any message on. docs/feed.md specifies it.
//!
//! Each subscriber reads the event log for itself, so the log is its only queue, and a slow one delays nobody.

use super::cursor::Cursor;
use super::desk::Desk;
use super::joiner::{HEARTBEAT, PART_BYTES, SILENCE, packet, send};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::SessionName;
use rialto_base::wire::soup::{Packet, next_text};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// A subscriber that has all messages looks for new ones so often.
const LOOK: Duration = Duration::from_millis(1);

/// Login Accepted, the messages from number `from` on, End of Session. 0, or a number that the lines have not reached, means their
/// next message. `data` is the exchange's data directory.
pub(super) async fn send_feed(
    stream: &TcpStream,
    desk: &Desk,
    data: &Arc<Path>,
    from: u64,
) -> io::Result<()> {
    let session = desk.session().ok_or(ErrorKind::NotFound)?;
    let (mut cursor, clock) = (open(data, session, from).await?, SystemClock::new());
    let mut bytes = packet(&Packet::LoginAccepted { session, sequence: cursor.next() });
    let mut sent = clock.now();
    loop {
        let is_first = !bytes.is_empty();
        let mut messages = Vec::new();
        let on_lines = cursor.read(&mut messages, PART_BYTES).inspect_err(warn)?;
        // Before the messages, so that the subscriber never takes old books for current ones.
        if is_first || cursor.next() < on_lines && !messages.is_empty() {
            bytes.extend(packet(&Packet::Debug(next_text(on_lines).as_bytes())));
        }
        bytes.append(&mut messages);
        if cursor.has_ended() {
            bytes.extend(packet(&Packet::EndOfSession));
        } else if bytes.is_empty() && u128::from(clock.now().since(sent)) >= HEARTBEAT.as_nanos() {
            // No heartbeat says that a feed is current whose venue has stopped. Its subscriber logs in again, perhaps at another node.
            if desk.session() != Some(session) || !cursor.is_running() {
                return Err(ErrorKind::NotFound.into());
            }
            bytes.extend(packet(&Packet::ServerHeartbeat));
        }
        if !bytes.is_empty() {
            timeout(SILENCE, send(stream, &bytes)).await??;
            bytes.clear();
            sent = clock.now();
        }
        if cursor.has_ended() {
            return Ok(());
        } else if cursor.is_behind() {
            tokio::task::yield_now().await;
        } else {
            sleep(LOOK).await;
        }
    }
}

/// Finding an old message reads the archive, so it has a thread of its own.
async fn open(data: &Arc<Path>, session: SessionName, from: u64) -> io::Result<Cursor> {
    let data = data.clone();
    tokio::task::spawn_blocking(move || Cursor::open(&data, session, from).inspect_err(warn))
        .await?
}

fn warn(error: &io::Error) {
    tracing::warn!("feed over TCP: {error}");
}
