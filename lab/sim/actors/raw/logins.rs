//! The logins of a raw client: right ones and wrong ones, from where he is, from elsewhere, and as somebody else.
//!
//! Consumes H and A; produces L, and what an address asks for that is about to be displaced. Must not know orders.

use super::{DEPTHS, GREEDY_REQUESTS, RawClient, send};
use crate::{GATEWAY, hostile_host, user};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_base::wire::mold::Header;
use rialto_base::wire::session::{Accepted, Challenge, LOGIN_BYTES, Login, VERSION};
use rialto_net::{MemoryPort, Port};
use std::net::SocketAddrV4;

/// Messages of a chat: its reports fill more packets than one request may be answered with.
const CHAT: u32 = 4_000;
/// More failing logins at once than a host may have in a second.
const WRONG_LOGINS: usize = 14;
/// Hosts from here on are those of strangers who have a member's token and key.
const STRAY_HOSTS: usize = 100;

impl RawClient {
    /// H came: `login` has its nonce. He signs it, or something that cannot be taken, perhaps more often than a
    /// host may. `downstream`: his reports' session name when this burst came.
    pub(super) fn on_challenge(
        &mut self,
        port: &mut MemoryPort,
        login: Login,
        downstream: SessionName,
        now: Nanos,
    ) {
        self.server_nonce = Some(login.server_nonce);
        if let Some((old, until)) = &mut self.displaced {
            *until = now.plus(15 * MS);
            if self.greedy {
                let sequence = self.reports.saturating_sub(self.dice.pick(&DEPTHS)).max(1);
                let head = Header { session: downstream, sequence, count: 0xFFFE };
                for _ in 0..GREEDY_REQUESTS {
                    old.send(GATEWAY, |out| head.write(out));
                }
                old.flush();
            }
        }
        let times = if self.dice.percent(8) { WRONG_LOGINS } else { 1 };
        let wrong = times > 1 || self.dice.percent(25);
        for _ in 0..times {
            let signed = match wrong {
                false => login.signed(&self.key, GATEWAY.ip().octets(), GATEWAY.port()),
                true => self.wrong_login(&login, times > 1),
            };
            match self.greedy && self.displaced.is_some() && !wrong {
                true => self.held = Some(signed),
                false => send(port, SessionName::BLANK, 0, &[&signed]),
            }
            self.signed = (!wrong).then_some(signed);
        }
    }

    /// A came. Only the first that answers his last login says anything new.
    pub(super) fn on_accepted(&mut self, a: &Accepted, now: Nanos) {
        if a.client_nonce != self.nonce || Some(a.token) == self.token {
            return;
        }
        self.old_token = self.token.unwrap_or(Token::BLANK);
        self.token = Some(a.token);
        if self.downstream != a.downstream {
            (self.downstream, self.reports) = (a.downstream, 0);
            let chats = self.dice.percent(60) || self.always_chats;
            let wait = self.dice.between(500, 3_000) * MS;
            self.chat = if chats { CHAT } else { 0 };
            self.chat_rests = self.dice.percent(50);
            self.chat_at = if self.always_chats { now } else { now.plus(wait) };
        }
        self.left = false;
        self.next = a.applied + 1;
        self.applied = a.applied;
        self.accepted = self.login.map_or(self.accepted, |login| login.time);
        self.urn = a.next_urn.max(1);
        self.tally.logins += 1;
        self.next_login = now.plus(self.dice.between(400, 6_000) * MS);
    }

    /// A login that cannot be taken: of another version, with a flag that is none, signed with another
    /// key; unless it must be one that fails, also of another time, no later than the last one, or under
    /// the name of a user whom the nonce was not made for.
    fn wrong_login(&mut self, login: &Login, fails: bool) -> [u8; LOGIN_BYTES] {
        let (mut login, mut key) = (*login, self.key);
        match self.dice.below(if fails { 3 } else { 7 }) {
            0 => login.version = VERSION + 1,
            1 => login.flags |= 8,
            2 => key[0] ^= 1,
            3 if self.dice.percent(50) => {
                login.time = login.time.plus(self.dice.between(5_200, 6_000) * MS);
            }
            3 => {
                let off_ns = self.dice.between(5_001, 6_000) * MS;
                login.time = Nanos(login.time.0.saturating_sub(off_ns));
            }
            4 => login.time = self.accepted,
            5 => login.time = Nanos(self.accepted.0.saturating_sub(self.dice.below(MS))),
            _ => login.user = user(self.dice.below(self.sessions as u64) as usize),
        }
        login.signed(&key, GATEWAY.ip().octets(), GATEWAY.port())
    }

    /// Logs in from elsewhere; what he was goes on asking for reports.
    fn move_on(&mut self, now: Nanos) {
        let port = self.next_port();
        self.displaced = self.port.replace(port).map(|port| (port, now.plus(30 * MS)));
        self.greedy = self.dice.percent(50);
        self.server_nonce = None;
    }

    pub(super) fn begin_login(&mut self, now: Nanos) {
        if self.token.is_some() && self.dice.percent(40) {
            self.move_on(now);
        }
        self.signed = None;
        // Some nonces were used before.
        if !self.dice.percent(10) {
            let drawn = self.dice.draw().to_be_bytes();
            let bytes = drawn.iter().chain(&[7; 8]);
            bytes.zip(&mut self.nonce).for_each(|(byte, place)| *place = *byte);
        }
        let login = Login {
            flags: self.dice.below(2) as u8,
            dead_time_ms: self.dice.pick(&[0, 1, 1_500]),
            client_nonce: self.nonce,
            ..self.blank_login(now)
        };
        self.login = Some(login);
        self.next_login = now.plus(200 * MS);
        let known = self.server_nonce.filter(|_| self.dice.percent(30));
        let block = match known {
            None => login.bytes(),
            Some(server_nonce) => {
                let (ip, port) = (GATEWAY.ip().octets(), GATEWAY.port());
                Login { server_nonce, ..login }.signed(&self.key, ip, port)
            }
        };
        if let Some(port) = &mut self.port {
            send(port, SessionName::BLANK, 0, &[&block]);
        }
    }

    /// Somebody at a host that may not log in has his token, and his key.
    pub(super) fn pretend(&mut self, now: Nanos) {
        let Some(session) = self.token else { return };
        let address = SocketAddrV4::new(hostile_host(STRAY_HOSTS + self.slot), 5_000);
        let mut port = match self.stray.take() {
            Some(port) => port,
            None => self.network.bind(address).expect("nobody else is at this host"),
        };
        let mut server_nonce = [0; 16];
        port.receive(|bytes, _| {
            let challenge = bytes.get(22..).and_then(Challenge::read);
            server_nonce = challenge.map_or(server_nonce, |h| h.server_nonce);
        });
        if server_nonce != [0; 16] || self.dice.percent(10) {
            let client_nonce = [self.dice.draw() as u8; 16];
            let login = Login { client_nonce, server_nonce, ..self.blank_login(now) };
            let signed = login.signed(&self.key, GATEWAY.ip().octets(), GATEWAY.port());
            send(&mut port, SessionName::BLANK, 0, &[&signed]);
        }
        let sequence = self.next;
        port.send(GATEWAY, |out| Header { session, sequence, count: 0 }.write(out));
        port.flush();
        self.stray = Some(port);
    }

    fn blank_login(&self, now: Nanos) -> Login {
        Login {
            version: VERSION,
            flags: 0,
            user: self.user,
            wanted: SessionName::BLANK,
            next_report: 0,
            dead_time_ms: 0,
            time: now,
            client_nonce: [0; 16],
            server_nonce: [0; 16],
            hmac: [0; 32],
        }
    }
}
