//! [`DropCopy`]: the executions and busts of all sessions of a firm, from a SoupBinTCP gateway.
//!
//! Consumes the packets of one connection after another; produces each record once and in order, day after day. Has no thread
//! and no clock. Must not know TCP or TLS.
//!
//! A login names no session, because the gateway refuses another day's name with the same code as a passing fault. The answer
//! says which day the gateway has:
//!
//! | the gateway has | then |
//! |---|---|
//! | the reader's day | records continue. A host that lags begins earlier, and its repeats are dropped |
//! | the reader's day, with fewer records than the reader | the next host is tried: this one lags, or the bookmark is wrong |
//! | the day that the reader has left | the host lags, and the next one is tried |
//! | another day | that day begins at record 1, after a second login if the first asked for a later one |

mod config;
mod connection;
mod event;
#[cfg(test)]
mod tests;
#[cfg(feature = "tls")]
mod tls;

pub use config::{DropCopyConfig, Encryption};
pub use event::{Bookmark, Disconnect, DropCopyEvent, DropCopyRecord};

use crate::owner::Owner;
use crate::{Error, Report};
use connection::{Connection, Connector};
use rialto_base::types::units::SECOND;
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::drop_copy::{self, CAUGHT_UP};
use rialto_base::wire::soup::{self, LoginRequest, Packet};
use std::os::fd::RawFd;

/// A gateway lets a login wait for 5 s at most, and then sends a packet every second.
const SILENCE_NS: u64 = 7 * SECOND;
/// The time in which each gateway is tried once. After wrong passwords, a gateway takes one login a second.
const RETRY_NS: u64 = SECOND;
/// The pause between two looks for the next day. The gateway logs each login.
const NIGHT_RETRY_NS: u64 = 10 * SECOND;

/// A reader of a firm's drop copy, through lost connections, failovers and nights.
///
/// No method blocks. It belongs to the process that first polls it.
///
/// ```no_run
/// use rialto_client::clock::{Clock, SystemClock};
/// use rialto_client::drop_copy::{DropCopy, DropCopyConfig, DropCopyEvent};
///
/// let config = DropCopyConfig::new(vec!["127.0.0.1:9011".parse()?], "ALFADC", "practice")?;
/// let (mut copy, clock) = (DropCopy::open(config)?, SystemClock::new());
/// while !copy.is_caught_up() {
///     copy.poll(clock.now(), |event| match event {
///         DropCopyEvent::Record(record) => println!("{}: {}", record.details.user, record.report),
///         other => eprintln!("{other}"),
///     });
///     std::thread::yield_now();
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct DropCopy {
    config: DropCopyConfig,
    connector: Connector,
    owner: Owner,
    connection: Option<Connection>,
    progress: Progress,
    /// Index of the gateway that is used, or tried next.
    gateway: usize,
    connect_at: Nanos,
    /// What was told of each gateway since the last login.
    told: Vec<Option<Disconnect>>,
}

/// What the packets have said so far.
#[derive(Default)]
struct Progress {
    bookmark: Option<Bookmark>,
    /// The day before that of the bookmark.
    left: Option<SessionName>,
    /// The number of the connection's next record, once its login is accepted.
    incoming: Option<u64>,
    is_caught_up: bool,
    /// The gateway's last text on this connection.
    last_words: Option<String>,
}

/// Why a connection is given up.
enum End {
    /// The new day has to be requested from its first record.
    NewDay,
    DayIsOver,
    Fault(Disconnect),
}

impl From<Disconnect> for End {
    fn from(why: Disconnect) -> End {
        End::Fault(why)
    }
}

impl DropCopy {
    /// The first poll connects.
    ///
    /// # Errors
    /// [`Error::Invalid`] without a gateway, or if the connections cannot have the configuration's [`Encryption`].
    pub fn open(config: DropCopyConfig) -> Result<DropCopy, Error> {
        if config.gateways.is_empty() {
            return Err(Error::Invalid("gateways: must have an address".into()));
        }
        Ok(DropCopy {
            connector: Connector::new(&config)?,
            owner: Owner::default(),
            connection: None,
            progress: Progress { bookmark: config.resume, ..Progress::default() },
            gateway: 0,
            connect_at: Nanos(0),
            told: vec![None; config.gateways.len()],
            config,
        })
    }

    /// Receives, tells `on_event` what has happened, and sends what is due. Call it at least every second, and at once again
    /// while it returns more than 0: the number of packets that it has taken.
    pub fn poll(&mut self, now: Nanos, mut on_event: impl FnMut(DropCopyEvent)) -> usize {
        if !self.owner.claim() || self.connection.is_none() && now < self.connect_at {
            return 0;
        }
        let mut packets = 0;
        if let Err(end) = self.exchange(now, &mut packets, &mut on_event) {
            self.disconnect(now, end, &mut on_event);
        }
        packets
    }

    fn exchange(
        &mut self,
        now: Nanos,
        packets: &mut usize,
        on_event: &mut impl FnMut(DropCopyEvent),
    ) -> Result<(), End> {
        let connection = match &mut self.connection {
            Some(connection) => connection,
            none => {
                let mut connection =
                    self.connector.connect(self.config.gateways[self.gateway], now)?;
                connection.push(
                    now,
                    Packet::LoginRequest(LoginRequest {
                        user: self.config.user,
                        password: self.config.password,
                        session: SessionName::BLANK,
                        sequence: self.progress.bookmark.map_or(1, |bookmark| bookmark.next),
                    }),
                );
                none.insert(connection)
            }
        };
        // The packets that came before a fault count.
        let received = connection.receive(now);
        while let Some(packet) = connection.next_packet()? {
            *packets += 1;
            self.progress.take(packet, on_event)?;
        }
        received?;
        if now.since(connection.heard_at()) >= SILENCE_NS {
            return Err(Disconnect::Silent.into());
        }
        if self.progress.incoming.is_some() && now.since(connection.sent_at()) >= SECOND {
            connection.push(now, Packet::ClientHeartbeat);
        }
        Ok(connection.send()?)
    }

    fn disconnect(&mut self, now: Nanos, end: End, on_event: &mut impl FnMut(DropCopyEvent)) {
        self.connection = None;
        self.progress.is_caught_up = false;
        let last_words = self.progress.last_words.take();
        if self.progress.incoming.take().is_some() {
            self.told.fill(None);
        }
        let why = match (end, last_words) {
            (End::NewDay, _) => return,
            (End::DayIsOver, _) => {
                self.connect_at = now.plus(NIGHT_RETRY_NS);
                return;
            }
            (End::Fault(Disconnect::Connection(_)), Some(text)) => Disconnect::Dismissed(text),
            (End::Fault(why), _) => why,
        };
        if self.told[self.gateway].as_ref() != Some(&why) {
            self.told[self.gateway] = Some(why.clone());
            on_event(DropCopyEvent::Disconnected {
                gateway: self.config.gateways[self.gateway],
                why,
            });
        }
        self.gateway = (self.gateway + 1) % self.config.gateways.len();
        self.connect_at = now.plus(RETRY_NS / self.config.gateways.len() as u64);
    }

    /// `Ok` unless this process is a forked child of the one that polls the reader.
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn owned(&self) -> Result<(), Error> {
        self.owner.check()
    }

    /// True from [`DropCopyEvent::CaughtUp`] until the connection is lost, and from [`DropCopyEvent::EndOfDay`] until the
    /// next day.
    pub fn is_caught_up(&self) -> bool {
        self.progress.is_caught_up || self.progress.bookmark.is_some_and(|it| it.has_ended)
    }

    /// The place behind the last event; `None` before the first day. Store it together with what you make of the records, and
    /// give it to the next process in [`DropCopyConfig::resume`].
    pub fn bookmark(&self) -> Option<Bookmark> {
        self.progress.bookmark
    }

    /// The descriptor to wait on for input, while there is a connection. Each poll can change it, and a login needs polls
    /// without input, so wait for 0.1 s at most.
    pub fn poll_fd(&self) -> Option<RawFd> {
        self.connection.as_ref().map(Connection::fd)
    }
}

impl Progress {
    fn take(
        &mut self,
        packet: Packet<'_>,
        on_event: &mut impl FnMut(DropCopyEvent),
    ) -> Result<(), End> {
        match (packet, &mut self.incoming, &mut self.bookmark) {
            (Packet::LoginAccepted { session, sequence }, None, _) => {
                self.on_accepted(session, sequence, on_event)?;
            }
            (Packet::LoginRejected(soup::NOT_AUTHORIZED), None, _) => {
                return Err(Disconnect::NotAuthorized.into());
            }
            (Packet::LoginRejected(_), None, _) => return Err(Disconnect::NotAvailable.into()),
            (Packet::Sequenced(message), Some(incoming), Some(bookmark)) => {
                let (block, details) = drop_copy::decode(message).ok_or(Disconnect::Malformed)?;
                let number = *incoming;
                *incoming += 1;
                if number == bookmark.next {
                    bookmark.next += 1;
                    let report = Report::decode(block);
                    on_event(DropCopyEvent::Record(DropCopyRecord { number, report, details }));
                }
            }
            (Packet::Debug(CAUGHT_UP) | Packet::EndOfSession, Some(incoming), Some(bookmark))
                if *incoming < bookmark.next =>
            {
                let (has, expected) = (*incoming - 1, bookmark.next - 1);
                return Err(Disconnect::Behind { has, expected }.into());
            }
            (Packet::Debug(CAUGHT_UP), Some(_), Some(bookmark)) => {
                if !std::mem::replace(&mut self.is_caught_up, true) && !bookmark.has_ended {
                    on_event(DropCopyEvent::CaughtUp);
                }
            }
            (Packet::EndOfSession, Some(_), Some(bookmark)) => {
                if !std::mem::replace(&mut bookmark.has_ended, true) {
                    on_event(DropCopyEvent::EndOfDay);
                }
                return Err(End::DayIsOver);
            }
            (Packet::Debug(text), ..) => self.last_words = Some(text.escape_ascii().to_string()),
            (Packet::ServerHeartbeat, ..) => {}
            _ => return Err(Disconnect::Malformed.into()),
        }
        Ok(())
    }

    /// `first`: the number of the connection's first record.
    fn on_accepted(
        &mut self,
        session: SessionName,
        first: u64,
        on_event: &mut impl FnMut(DropCopyEvent),
    ) -> Result<(), End> {
        match self.bookmark {
            _ if self.left == Some(session) => return Err(Disconnect::NotAvailable.into()),
            Some(bookmark) if bookmark.session == session => {
                if !(1..=bookmark.next).contains(&first) {
                    return Err(Disconnect::Malformed.into());
                }
            }
            before => {
                self.left = before.map(|it| it.session);
                self.bookmark = Some(Bookmark { session, next: 1, has_ended: false });
                let is_complete = before.is_none_or(|it| it.has_ended);
                on_event(DropCopyEvent::NewSession { session, is_complete });
                if first != 1 {
                    return Err(End::NewDay);
                }
            }
        }
        self.incoming = Some(first);
        Ok(())
    }
}
