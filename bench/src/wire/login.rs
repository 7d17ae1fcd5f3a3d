//! Sessions of the venue, logged in by hand over the client's port.
//!
//! Consumes a port; produces [`Seat`]s. Source: session.md, Login.

use rialto_base::clock::Clock;
use rialto_base::types::{SessionName, User};
use rialto_base::wire::mold::{HEADER_BYTES, Header, LENGTH_BYTES, PacketBuilder};
use rialto_base::wire::session::{
    Accepted, Block, FLAG_PACKET_MAC, Login, PacketKeys, VERSION, packet_keys,
};
use rialto_net::Port;
use std::net::SocketAddrV4;

use super::flow::Flow;
use super::seat::Seat;
use crate::launch::{key, user};

/// Repeat an L after this long.
const REPEAT_NS: u64 = 20_000_000;
/// Repeats until it is given up.
const REPEATS: usize = 1_000;
/// Dead time asked for: the longest.
const DEAD_TIME_MS: u16 = 15_000;

/// Logs `sessions` in, with the packet MAC. `errand` is called while it waits.
pub fn seats<P: Port>(
    port: &mut P,
    gateway: SocketAddrV4,
    clock: &impl Clock,
    sessions: u32,
    mut errand: impl FnMut(),
) -> Result<Vec<Seat>, String> {
    let mut seats = Vec::new();
    for session in 0..sessions {
        let (accepted, keys) = log_in(port, gateway, clock, session, &mut errand)?;
        let flow = Flow::new(session, accepted.next_urn);
        seats.push(Seat {
            token: accepted.token,
            sequence: accepted.applied + 1,
            flow,
            keys: Some(keys),
        });
    }
    Ok(seats)
}

fn log_in<P: Port>(
    port: &mut P,
    gateway: SocketAddrV4,
    clock: &impl Clock,
    session: u32,
    errand: &mut impl FnMut(),
) -> Result<(Accepted, PacketKeys), String> {
    let user = user(session);
    let mut client_nonce = [0; 16];
    client_nonce[..8].copy_from_slice(&clock.now().0.to_le_bytes());
    client_nonce[8..12].copy_from_slice(&session.to_le_bytes());
    let mut login = Login {
        version: VERSION,
        flags: FLAG_PACKET_MAC,
        user: User::new(&user).unwrap_or_default(),
        wanted: SessionName::BLANK,
        next_report: 0,
        dead_time_ms: DEAD_TIME_MS,
        time: clock.now(),
        client_nonce,
        server_nonce: [0; 16],
        hmac: [0; 32],
    };
    for _ in 0..REPEATS {
        let block = login.signed(&key(&user), gateway.ip().octets(), gateway.port());
        port.send(gateway, |out| {
            let mut packet = PacketBuilder::new(out, SessionName::BLANK, 0);
            packet.push_bytes(&block);
            packet.finish()
        });
        port.flush();
        let sent = clock.now();
        let mut accepted = None;
        let mut challenged = false;
        while clock.now().since(sent) < REPEAT_NS && accepted.is_none() && !challenged {
            errand();
            port.receive(|datagram, _| {
                let own = Header::read(datagram).is_some_and(|head| head.sequence == 0);
                let block = datagram.get(HEADER_BYTES + LENGTH_BYTES..).filter(|_| own);
                match block.and_then(Block::read) {
                    // The first one holds for a minute, and the packet keys rest on it.
                    Some(Block::Challenge(challenge)) if login.server_nonce == [0; 16] => {
                        challenged = true;
                        login.server_nonce = challenge.server_nonce;
                    }
                    Some(Block::Accepted(a)) if a.client_nonce == client_nonce => {
                        accepted = Some(a);
                    }
                    _ => {}
                }
            });
            port.flush();
        }
        if let Some(accepted) = accepted {
            return Ok((accepted, packet_keys(&key(&user), &client_nonce, &login.server_nonce)));
        }
    }
    Err(format!("session {user} cannot log in at {gateway}"))
}
