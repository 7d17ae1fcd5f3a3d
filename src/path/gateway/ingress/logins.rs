//! Logins: which become commands, and the answers H and J.
//!
//! Consumes own blocks of clients that have no token yet; produces login commands, answers that are sent after the
//! burst, and a note of each refusal for the operator. Must not know the sessions' messages.

use super::{FLIGHT_NS, Ingress, IngressState};
use crate::gateway::asks::Ask;
use crate::gateway::packets;
use crate::gateway::refusals::{Refusal, Why};
use crate::gateway::session_auth::{LoginVerdict, dead_time_granted};
use crate::sequencer::Commands;
use rialto_base::types::*;
use rialto_base::wire::mold::{self, Header, Packet, PacketBuilder};
use rialto_base::wire::session::{
    CHALLENGE_BYTES, Challenge, FLAG_GIVE_WAY, LOGIN_BYTES, Login, Nonce, RefusedCode,
};
use rialto_exchange::command::{self, Command};
use rialto_net::{BURST, Port};
use std::net::SocketAddrV4;

/// H or J, sent after the burst: the port is borrowed while it is received.
#[derive(Clone, Copy)]
pub(super) enum Reply {
    Challenge(SocketAddrV4, Nonce),
    Refused(SocketAddrV4, RefusedCode, Nonce),
}

/// The L of a datagram of own blocks, as it was sent and as it is read; `None` if it holds anything else.
pub(super) fn login_in<'a>(
    header: &Header,
    bytes: &'a [u8],
) -> Option<(&'a [u8; LOGIN_BYTES], Login)> {
    let block = match mold::parse_behind(header, bytes) {
        Ok(Packet::Messages(mut blocks)) if blocks.len() == 1 => blocks.next()?,
        _ => return None,
    };
    let block = block.try_into().ok()?;
    Some((block, Login::read(block)?))
}

impl<P: Port, C: Commands> Ingress<P, C> {
    #[inline(never)]
    pub(super) fn send_replies(&mut self, epoch: u32) {
        for reply in self.state.replies.drain(..) {
            match reply {
                Reply::Challenge(to, server_nonce) => self.port.send(to, |out| {
                    let mut packet = PacketBuilder::new(out, SessionName::BLANK, 0);
                    packet.push(CHALLENGE_BYTES, |block| {
                        Challenge { server_nonce }.write(block);
                    });
                    packet.finish()
                }),
                Reply::Refused(to, code, client_nonce) => {
                    packets::send_refused(&mut self.port, to, code, epoch, client_nonce);
                }
            }
        }
        self.port.flush();
    }
}

impl<C: Commands> IngressState<C> {
    pub(super) fn on_own_block(
        &mut self,
        header: &Header,
        bytes: &[u8],
        from: SocketAddrV4,
        now: Nanos,
    ) {
        match login_in(header, bytes) {
            Some((block, login)) => {
                let verdict = self.judge(block, &login, from, now);
                self.answer(verdict, &login, from, now);
            }
            None => self.counters.malformed_datagrams.add(1),
        }
    }

    /// What the committed binding of its user makes of an L.
    pub(super) fn judge(
        &mut self,
        block: &[u8; LOGIN_BYTES],
        login: &Login,
        from: SocketAddrV4,
        now: Nanos,
    ) -> LoginVerdict {
        self.counters.logins_received.add(1);
        self.learn_users();
        let found = self.auth.slot_of(&login.user).map(|slot| {
            self.refresh(slot);
            (slot, self.sessions[slot.0 as usize].binding)
        });
        let day_over = self.board.day_over();
        self.auth.wall_ahead = self.board.wall_ahead();
        self.auth.host_ahead = self.auth.wall_ahead.saturating_add(self.board.clock_doubt());
        self.auth.judge_of(block, login, from, found, day_over, now)
    }

    pub(super) fn answer(
        &mut self,
        verdict: LoginVerdict,
        login: &Login,
        from: SocketAddrV4,
        now: Nanos,
    ) {
        match verdict {
            LoginVerdict::Again(slot) => self.ask(Ask::Accepted(slot)),
            LoginVerdict::Challenge(nonce) => {
                self.counters.challenges.add(1);
                self.reply(Reply::Challenge(from, nonce));
            }
            LoginVerdict::Refuse(why) => {
                // Nothing is wrong with a login that gives way: no operator has to hear of it.
                if why != Why::Bound {
                    self.refusals.note(Refusal { user: login.user, from, why });
                }
                self.refuse(from, why.code(), login.client_nonce);
            }
            LoginVerdict::Silence => self.counters.silences.add(1),
            LoginVerdict::Valid(_) | LoginVerdict::OldKey(_) if self.board.halted() => {
                self.counters.halted.add(1)
            }
            LoginVerdict::Valid(slot) | LoginVerdict::OldKey(slot) => {
                let terms = self.auth.credentials.of(slot);
                let old = terms.old.filter(|_| matches!(verdict, LoginVerdict::OldKey(_)));
                self.push_login(slot, login, old.map_or(terms.mark, |(_, mark)| mark), from, now);
            }
        }
    }

    /// `mark`: of the credentials that the login has passed.
    fn push_login(
        &mut self,
        slot: SessionSlot,
        login: &Login,
        mark: [u8; 4],
        from: SocketAddrV4,
        now: Nanos,
    ) {
        let session = &mut self.sessions[slot.0 as usize];
        let Some(generation) = session.binding.generation.checked_add(1) else { return };
        let under_way = session
            .login_pushed
            .is_some_and(|(g, at)| g == generation && now.since(at) < FLIGHT_NS);
        session.logins.pass(now);
        if under_way || !session.logins.take(1) {
            self.counters.silences.add(1);
            return;
        }
        let nonces = [&login.client_nonce, &login.server_nonce];
        let token =
            self.tokens_in_log.then(|| self.auth.credentials.token(slot, generation, nonces));
        // Days of core version 1 have tokens in their logs, and no marks.
        let credentials = match &token {
            None => mark,
            Some(_) => [0; 4],
        };
        let command = Command::Login(command::Login {
            session: slot,
            flags: login.flags & !FLAG_GIVE_WAY,
            version: login.version,
            generation,
            token: token.unwrap_or(Token::BLANK),
            dead_time_ms: dead_time_granted(login.dead_time_ms),
            client_nonce: login.client_nonce,
            server_nonce: login.server_nonce,
            ip: from.ip().octets(),
            port: from.port(),
            credentials,
            zero: [0; 2],
            login_time: self.auth.time_of(login, now, session.binding.login_time).unwrap_or(now),
            received: now,
        });
        if self.commands.put(&command, now) {
            self.sessions[slot.0 as usize].login_pushed = Some((generation, now));
            self.counters.logins_sequenced.add(1);
        } else {
            self.counters.no_room.add(1);
        }
    }

    pub(super) fn refuse(&mut self, to: SocketAddrV4, code: RefusedCode, nonce: Nonce) {
        self.counters.refusals.add(1);
        self.reply(Reply::Refused(to, code, nonce));
    }

    fn reply(&mut self, reply: Reply) {
        if self.replies.len() < BURST {
            self.replies.push(reply);
        }
    }
}
