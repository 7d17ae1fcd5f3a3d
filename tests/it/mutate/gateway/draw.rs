//! How a mutant is made: a valid datagram of a session, then changed.

use super::*;

impl Round {
    /// Puts a mutant into `self.bytes`; whose it is, and whether a stranger sends it.
    pub(super) fn draw(&mut self) -> (usize, bool) {
        let slot = TRADERS.len() + self.random.below(SESSIONS - TRADERS.len());
        let strange = self.random.one_in(6);
        let mut bytes = std::mem::take(&mut self.bytes);
        bytes.clear();
        let kind = self.random.below(20);
        match kind {
            0 => self.login_datagram(slot, strange, &mut bytes),
            1 if !self.kept.is_empty() => {
                let (slot, kept) = self.random.pick(&self.kept).clone();
                bytes.extend_from_slice(&kept);
                self.bytes = bytes;
                return (slot, strange);
            }
            _ => self.session_datagram(slot, kind, &mut bytes),
        }
        if bytes.is_empty() {
            // An empty datagram is none on this network.
            bytes.push(0);
        }
        bytes.truncate(rialto_net::DATAGRAM_BYTES_MAX);
        if self.kept.len() < 64 && self.random.one_in(16) {
            self.kept.push((slot, bytes.clone()));
        }
        self.bytes = bytes;
        (slot, strange)
    }

    /// A login of `slot` as from its address: mutated before it is signed, after it, or not at all.
    fn login_datagram(&mut self, slot: usize, strange: bool, bytes: &mut Vec<u8>) {
        let now = self.venue.now();
        let from = if strange { self.stranger.local() } else { self.clients[slot].port.local() };
        let minute = (now.0 / 60_000_000_000) as u32;
        let (ip, port) = (from.ip().octets(), from.port());
        let nonce = challenge_nonce(&GATEWAY_KEY, ip, port, &user(slot), minute);
        self.clients[slot].nonce = self.random.below(100) as u8;
        let client = &mut self.clients[slot];
        let server_nonce = if self.random.one_in(4) { [0; 16] } else { nonce };
        let mut login = client.login_block(now, server_nonce);
        let random = &mut self.random;
        match random.below(10) {
            0 => login.time = Nanos(*random.pick(&EXTREMES)),
            1 => login.flags = random.draw() as u8,
            2 => login.version = random.draw() as u8,
            3 => login.next_report = *random.pick(&EXTREMES),
            4 => login.dead_time_ms = random.draw() as u16,
            _ => {}
        }
        let mut block = login.signed(&key(slot), GATEWAY.ip().octets(), GATEWAY.port()).to_vec();
        if random.one_in(3) {
            let other = samples::own_bytes(random, 0);
            mutate_some(random, &mut block, &other, &mut self.made);
        }
        bytes.extend_from_slice(&samples::packet(SessionName::BLANK, 0, &[block]));
        if random.one_in(6) {
            let other = samples::own_bytes(random, 0);
            mutate_some(random, bytes, &other, &mut self.made);
        }
    }

    fn session_datagram(&mut self, slot: usize, kind: usize, bytes: &mut Vec<u8>) {
        let next = self.facts[slot].applied.saturating_add(1);
        let binding = self.facts[slot].binding;
        let token = binding.token;
        let random = &mut self.random;
        let sequence = match random.below(12) {
            0 => *random.pick(&[0, 1, next.saturating_sub(1), next + 1, next + 65_536]),
            1 => *random.pick(&[next + 65_537, next + 65_538, u64::MAX, u64::MAX - 1, 1 << 63]),
            2 => next.saturating_sub(random.below(5) as u64),
            _ => next,
        };
        let urn = self.urns[slot];
        let name = SessionName::new(&format!("FIRM{slot:02}A002")).unwrap_or_default();
        let feed = SessionName::new("RIALTOA002").unwrap_or_default();
        *bytes = match kind {
            2 => samples::head(token, sequence, 0),
            3 if random.one_in(8) => samples::head(token, sequence, 0xFFFF),
            4 => samples::head(name, 1 + random.below(600) as u64, 1 + random.below(300) as u16),
            5 => samples::packet(feed, 1, &[samples::itch_bytes(random)]),
            6 => samples::head(feed, 1 + random.below(100) as u64, 10),
            7 => {
                let block = random.below(5);
                let session = if random.one_in(2) { SessionName::BLANK } else { token };
                samples::packet(session, 0, &[samples::own_bytes(random, block)])
            }
            8 => {
                let kind = random.below(8);
                let mut report = vec![0; rialto_base::wire::ouch::REPORT_BYTES_MAX];
                let len = samples::outbound(random, kind).encode(&mut report);
                report.truncate(len);
                samples::packet(name, sequence, &[report])
            }
            _ => {
                let most = if random.one_in(8) { 16 } else { 3 };
                let count = 1 + random.below(most);
                let mut blocks = Vec::with_capacity(count);
                for i in 0..count {
                    let urn = urn.saturating_add(i as u32);
                    let mut block = samples::inbound_bytes(random, urn, &self.live[slot]);
                    if random.one_in(3) {
                        let other = samples::inbound_bytes(random, urn, &[]);
                        mutate_some(random, &mut block, &other, &mut self.made);
                    }
                    blocks.push(block);
                }
                // References near the end of numbers would end the session's day at once.
                if urn < u32::MAX - 100_000 {
                    self.urns[slot] = urn + count as u32;
                }
                samples::packet(token, sequence, &blocks)
            }
        };
        // The head and lengths; half of the time everything under them stays right.
        let late = random.one_in(2);
        if !late && random.one_in(2) {
            let other = samples::head(name, next, 3);
            mutate_some(random, bytes, &other, &mut self.made);
        }
        if binding.flags & FLAG_PACKET_MAC != 0 && !random.one_in(8) {
            let facts = &self.facts[slot];
            let keys = packet_keys(&facts.key, &binding.client_nonce, &binding.server_nonce);
            let len = bytes.len();
            bytes.resize(len + PACKET_TAG_BYTES, 0);
            seal_packet(&keys.client, bytes, len);
        }
        if late && random.one_in(3) {
            let other = samples::head(name, next, 3);
            mutate_some(random, bytes, &other, &mut self.made);
        }
    }
}
