//! One joiner: login, the snapshot or the feed, the end.
//!
//! A joiner's memory is its place in a snapshot that others share. It has a time for all of it, so that a slow reader
//! does not keep an old snapshot in memory. Everybody is given a part in turn, so that 20 at once end at the same time.

use super::desk::Desk;
use super::desks::Desks;
use super::image::Image;
use crate::common::gate::Place;
use crate::config::SnapshotsConfig;
use rialto_base::wire::soup::{LoginRequest, NOT_AUTHORIZED, Packet, SESSION_NOT_AVAILABLE};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// A client has to log in within this time.
const LOGIN: Duration = Duration::from_secs(30);
/// The length field of a login request in SoupBinTCP 4.0. Version 4.1 adds the client's heartbeat timeout, 5 bytes.
const LOGIN_LENGTH: u8 = 47;
const LOGIN_LENGTH_4_1: u8 = 52;
/// The server sends something at least so often.
pub(super) const HEARTBEAT: Duration = Duration::from_secs(1);
/// A client that is silent for so long is gone.
pub(super) const SILENCE: Duration = Duration::from_secs(15);
/// Heartbeats behind the snapshot, until its client has logged out. Some clients drop what they have not handled yet when
/// the end of session comes.
const FAREWELL: u32 = 5;
/// Longest packet of a client: none that this service reads has more than 54 bytes.
const PACKET_BYTES_MAX: usize = 1_024;
/// Bytes that a joiner is given before it is the next one's turn.
pub(super) const PART_BYTES: usize = 64 << 10;

/// Told to a client whose login request nobody can read.
const BAD_LOGIN: &str = "this login request cannot be read: its length field must be 47 (52 in SoupBinTCP 4.1), and \
                         its 20 bytes after the session a number in digits, with blanks on the left";

/// What a port gives.
#[derive(Clone)]
pub enum Offer {
    /// The books of any feed.
    Snapshot,
    /// The order feed of the exchange with this data directory.
    Feed(Arc<Path>),
}

/// Serves a connection to its end.
pub async fn serve(
    stream: TcpStream,
    mut place: Place,
    offer: Offer,
    desks: Arc<Desks>,
    config: Arc<SnapshotsConfig>,
) {
    let _ = stream.set_nodelay(true);
    let mut client = Client { stream: &stream, buffer: [0; PACKET_BYTES_MAX], filled: 0, taken: 0 };
    let end = place.end.clone();
    let login = tokio::select! {
        biased;
        login = timeout(LOGIN, client.login()) => login,
        () = end.notified() => return,
    };
    let found = match login {
        Ok(Ok(login)) => {
            desks.find(&login, place.address, &config).and_then(|desk| match place.join() {
                _ if matches!(offer, Offer::Feed(_)) && !Arc::ptr_eq(&desk, &desks.orders) => {
                    Err((
                        SESSION_NOT_AVAILABLE,
                        "only the feed of all orders is served over TCP".into(),
                    ))
                }
                None => Ok((desk, login.sequence)),
                Some(full) => Err((SESSION_NOT_AVAILABLE, full)),
            })
        }
        _ if client.drop_login() => Err((NOT_AUTHORIZED, BAD_LOGIN.into())),
        // Silent, or no client of this protocol: nobody would understand a word.
        _ => return,
    };
    let (desk, from) = match found {
        Ok(found) => found,
        Err((reason, text)) => {
            // The text first: clients read no further than the reason.
            if send(&stream, &packet(&Packet::Debug(text.as_bytes()))).await.is_ok()
                && send(&stream, &packet(&Packet::LoginRejected(reason))).await.is_ok()
            {
                // What it sends is read, or the kernel would throw away what it was sent.
                tokio::select! {
                    _ = timeout(HEARTBEAT, client.until_it_leaves()) => {}
                    () = end.notified() => {}
                }
            }
            return;
        }
    };
    let sending = async {
        let sent = match &offer {
            Offer::Snapshot => give(&stream, &desk).await,
            Offer::Feed(data) => super::stream::send_feed(&stream, &desk, data, from).await,
        };
        if sent.is_ok() {
            sleep(HEARTBEAT).await;
        }
    };
    let limit = Duration::from_secs(config.seconds_max.into());
    let served = async {
        tokio::select! {
            () = sending => {}
            () = client.until_it_leaves() => {}
        }
    };
    if matches!(offer, Offer::Feed(_)) {
        served.await;
    } else if timeout(limit, served).await.is_err() {
        tracing::info!("snapshots: a joiner did not read its snapshot within {limit:?}");
    }
}

/// Login accepted, the snapshot, end of session.
async fn give(stream: &TcpStream, desk: &Desk) -> io::Result<()> {
    let Some(session) = desk.session() else { return Err(ErrorKind::NotFound.into()) };
    send(stream, &packet(&Packet::LoginAccepted { session, sequence: 1 })).await?;
    let mut asked = desk.ask();
    let image: Arc<Image> = loop {
        match timeout(HEARTBEAT, &mut asked).await {
            Ok(Ok(image)) if image.session == session => break image,
            // Another day has begun.
            Ok(_) => return send(stream, &packet(&Packet::EndOfSession)).await,
            Err(_) => send(stream, &packet(&Packet::ServerHeartbeat)).await?,
        }
    };
    for part in image.packets.chunks(PART_BYTES) {
        send(stream, part).await?;
        tokio::task::yield_now().await;
    }
    drop(image);
    for _ in 0..FAREWELL {
        sleep(HEARTBEAT).await;
        send(stream, &packet(&Packet::ServerHeartbeat)).await?;
    }
    send(stream, &packet(&Packet::EndOfSession)).await
}

pub(super) fn packet(packet: &Packet<'_>) -> Vec<u8> {
    let mut bytes = vec![0; packet.size()];
    packet.encode(&mut bytes);
    bytes
}

pub(super) async fn send(stream: &TcpStream, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        stream.writable().await?;
        match stream.try_write(bytes) {
            Ok(count) => bytes = &bytes[count..],
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// What a client sends.
struct Client<'a> {
    stream: &'a TcpStream,
    buffer: [u8; PACKET_BYTES_MAX],
    filled: usize,
    /// Bytes of the packet that was read last.
    taken: usize,
}

impl Client<'_> {
    /// The next packet. Every end of the stream is an error, and so is a packet that nobody can read.
    async fn next(&mut self) -> io::Result<Packet<'_>> {
        self.buffer.copy_within(self.taken..self.filled, 0);
        self.filled -= self.taken;
        self.taken = 0;
        while !self.has_packet()? {
            self.stream.readable().await?;
            match self.stream.try_read(&mut self.buffer[self.filled..]) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(count) => {
                    self.filled += count;
                    // Who sends without end would else never let others, or its own time limit, have a turn.
                    tokio::task::yield_now().await;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        match Packet::read(&self.buffer[..self.filled]) {
            Ok(Some((packet, size))) => {
                self.taken = size;
                Ok(packet)
            }
            _ => Err(ErrorKind::InvalidData.into()),
        }
    }

    /// Cuts a whole login request of version 4.1 to one of 4.0: the server sends a heartbeat each second anyway.
    fn has_packet(&mut self) -> io::Result<bool> {
        match self.buffer[..self.filled] {
            [0, LOGIN_LENGTH_4_1, b'L', ..] => {
                let [end, end_4_1] = [LOGIN_LENGTH, LOGIN_LENGTH_4_1].map(|n| usize::from(n) + 2);
                if self.filled >= end_4_1 {
                    self.buffer[1] = LOGIN_LENGTH;
                    self.buffer.copy_within(end_4_1..self.filled, end);
                    self.filled -= end_4_1 - end;
                }
            }
            [0, LOGIN_LENGTH, b'L', ..] => {}
            // Its client would wait for the whole time of a login.
            [_, _, b'L', ..] => return Err(ErrorKind::InvalidData.into()),
            _ => {}
        }
        let length = self.buffer.first_chunk().map_or(0, |length| u16::from_be_bytes(*length));
        if self.filled >= 2 && usize::from(length) > PACKET_BYTES_MAX - 2 {
            return Err(ErrorKind::InvalidData.into());
        }
        let found = Packet::read(&self.buffer[..self.filled]);
        Ok(found.map_err(|_| ErrorKind::InvalidData)?.is_some())
    }

    async fn login(&mut self) -> io::Result<LoginRequest> {
        loop {
            match self.next().await? {
                Packet::LoginRequest(login) => return Ok(login),
                Packet::Debug(_) | Packet::ClientHeartbeat => {}
                _ => return Err(ErrorKind::InvalidData.into()),
            }
        }
    }

    /// Drops a login request that cannot be read, or is not whole; false when there is none.
    fn drop_login(&mut self) -> bool {
        let is_login = self.buffer[self.taken..self.filled].get(2) == Some(&b'L');
        self.taken = self.filled;
        is_login
    }

    /// Returns when the client has logged out, closed the connection, or fallen silent.
    async fn until_it_leaves(&mut self) {
        while let Ok(Ok(packet)) = timeout(SILENCE, self.next()).await {
            if packet == Packet::Logout {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn a_client_that_sends_without_end_gives_others_a_turn() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut peer = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (stream, _) = listener.accept().unwrap();
        stream.set_nonblocking(true).unwrap();
        // Three times what is read at once.
        peer.write_all(&packet(&Packet::ClientHeartbeat).repeat(PACKET_BYTES_MAX)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let stream = TcpStream::from_std(stream).unwrap();
            stream.readable().await.unwrap();
            let buffer = [0; PACKET_BYTES_MAX];
            let mut client = Client { stream: &stream, buffer, filled: 0, taken: 0 };
            tokio::select! {
                biased;
                _ = client.login() => panic!("it sent no login"),
                () = std::future::ready(()) => {}
            }
            let left = stream.try_read(&mut [0; PACKET_BYTES_MAX]);
            assert!(left.is_ok_and(|count| count > 0), "it read on before others had a turn");
        });
    }
}
