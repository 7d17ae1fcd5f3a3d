//! A client's Logon, read and checked without knowing who may log in.

use super::Version;
use super::dictionary::check;
use super::message::{Body, Frame, Header, Message, Time, frame};
use super::start::NUMBER_MAX;
use crate::config::Login;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;

/// How far a client's SendingTime may be from the time of day.
pub const LATENCY_NS_MAX: u64 = 120 * SECOND;
/// More than the longest report.
const MESSAGE_BYTES_MIN: u64 = 1_024;

/// True if the message's SendingTime is near `wall`.
pub fn is_timely(message: &Message<'_>, wall: Nanos) -> bool {
    message.time(52).is_some_and(|sent| sent.0.abs_diff(wall.0) <= LATENCY_NS_MAX)
}

/// The first message of a client, or a later one that resets the numbers.
pub struct Logon {
    pub version: Version,
    /// Its SenderCompID and TargetCompID.
    pub client: String,
    pub venue: String,
    /// Its Username, if it has one.
    pub user: Option<String>,
    pub password: String,
    pub number: u64,
    /// HeartBtInt, s.
    pub interval: u64,
    pub resets: bool,
    /// NextExpectedMsgSeqNum, at least 1.
    pub next_expected: Option<u64>,
    /// TestMessageIndicator.
    pub is_test: bool,
    /// CancelOnDisconnect, if it has that tag.
    pub cancel_on_disconnect: Option<bool>,
    /// What is wrong with it. That is told only to a client whose password is right.
    pub fault: Option<String>,
}

impl Logon {
    /// The Logon that `input` begins with, and its size; `None` while it is not whole. An error says why it is none.
    pub fn first(input: &[u8], wall: Nanos) -> Result<Option<(Logon, usize)>, String> {
        match frame(input) {
            Frame::Partial => Ok(None),
            Frame::Garbled(_) => Err("the first message is garbled, or is not FIX".into()),
            Frame::Whole(message, _) if message.is_cut => {
                Err("the first message is too long".into())
            }
            Frame::Whole(message, size) => {
                Logon::of(&message, wall).map(|logon| Some((logon, size)))
            }
        }
    }

    /// An error if it is no Logon of either version.
    pub(super) fn of(message: &Message<'_>, wall: Nanos) -> Result<Logon, String> {
        let is_it = |version: &Version| version.begin_string().as_bytes() == message.begin_string;
        let version = Version::ALL.into_iter().find(is_it);
        let version = version.ok_or("BeginString must be FIX.4.2 or FIX.4.4")?;
        if message.kind() != "A" {
            return Err("the first message is no Logon".into());
        }
        let (number, interval) =
            (message.number(34).unwrap_or(0), message.number(108).unwrap_or(0));
        let faults = [
            (
                !is_timely(message, wall),
                format!("SendingTime is more than 120 s from {}", Time(wall)),
            ),
            (number == 0, "MsgSeqNum must be at least 1".into()),
            (
                message.number(789).is_some_and(|next| !(1..=NUMBER_MAX).contains(&next)),
                format!("NextExpectedMsgSeqNum must be 1 to {NUMBER_MAX}"),
            ),
            (!(1..=300).contains(&interval), "HeartBtInt must be 1 to 300".into()),
            (
                message.number(383).is_some_and(|most| most < MESSAGE_BYTES_MIN),
                format!("MaxMessageSize must be at least {MESSAGE_BYTES_MIN}"),
            ),
        ];
        let own = faults.into_iter().find_map(|(is_wrong, why)| is_wrong.then_some(why));
        let text = |tag| message.get(tag).map(String::from);
        Ok(Logon {
            version,
            client: text(49).unwrap_or_default(),
            venue: text(56).unwrap_or_default(),
            user: text(553),
            password: text(554).or(text(96)).unwrap_or_default(),
            number,
            interval,
            resets: message.flag(141),
            next_expected: message.number(789),
            is_test: message.flag(464),
            cancel_on_disconnect: message.get(9001).map(|_| message.flag(9001)),
            fault: check(message, version).err().map(|fault| fault.text()).or(own),
        })
    }

    /// Why it is refused for this login, if it is.
    pub fn fault_for(&self, login: &Login) -> Option<&str> {
        let conflict = match self.cancel_on_disconnect {
            // The firm has arranged that protection with the operator, so one engine's settings must not remove it. If the
            // tag were ignored, the engine would count on orders that are gone.
            Some(false) if login.cancel_on_disconnect => {
                Some("CancelOnDisconnect must be Y: the operator has set it for this login")
            }
            Some(true) if login.is_drop_copy => {
                Some("CancelOnDisconnect must be N: a drop copy has no orders")
            }
            _ => None,
        };
        self.fault.as_deref().or(conflict)
    }

    /// For answers to it.
    pub(super) fn header(&self) -> Header {
        Header { version: self.version, client: self.client.clone(), venue: self.venue.clone() }
    }

    /// What its client is told of a refusal. An engine counts every Logout, and this one has no number of the session. Only
    /// in place of number 1, which is always a Logon, can it hide no report.
    pub fn refusal(&self, why: &str, wall: Nanos) -> Vec<u8> {
        let mut bytes = Vec::new();
        if self.number == 1 && !self.client.is_empty() && !self.venue.is_empty() {
            self.header().write(1, wall, None, &Body::new('5').with(58, why), &mut bytes);
        }
        bytes
    }
}
