//! What happens once in a round: halts, a full book, a takeover, floods, the end of the day.

use super::*;

impl Round {
    pub(super) fn halt(&mut self, state: u8) {
        for locate in [1, 2] {
            self.venue.command(&Command::SymbolState(SymbolState {
                locate: Locate(locate),
                state,
                ..SymbolState::get(&[0; SymbolState::SIZE]).expect("zeros")
            }));
        }
    }

    /// An order meets a closed market, and the halt begins between another order and its replace. Mutants come to these
    /// answers only by chance.
    pub(super) fn close_and_halt(&mut self) {
        self.log_in_for_sure(2);
        let [early, old, new] = [0, 1, 2].map(|more| self.urns[2].saturating_add(more));
        self.urns[2] = new.saturating_add(1);
        for (phase, urn) in [(Phase::Closed, early), (Phase::Open, old)] {
            self.venue.command(&Command::Phase(phase));
            self.clients[2].send(&[&buy(urn, 500_000)]);
            self.venue.settle();
        }
        self.halt(b'H');
        self.clients[2].send(&[&replace(old, new, 500_100)]);
        self.venue.settle();
        drain(&mut self.clients[2].port);
    }

    /// More resting orders than the venue has room for.
    pub(super) fn fill_the_book(&mut self) {
        for slot in [2, MORTAL] {
            self.log_in_for_sure(slot);
            for _ in 0..2 {
                let first = self.urns[slot];
                let orders: Vec<Vec<u8>> =
                    (0..20).map(|i| buy(first.saturating_add(i), 500_000)).collect();
                let blocks: Vec<&[u8]> = orders.iter().map(|order| &order[..]).collect();
                self.clients[slot].send(&blocks);
                self.urns[slot] = first.saturating_add(20);
                self.venue.settle();
            }
            drain(&mut self.clients[slot].port);
        }
    }

    /// The sequencer stands still: rings fill, messages pile up uncommitted, asks are lost.
    pub(super) fn stall(&mut self) {
        for slot in [2, 6] {
            self.log_in_for_sure(slot);
        }
        // Replay requests one poll after the other while egress stands still.
        for _ in 0..1_200 {
            self.request(2, 1, 1);
            self.venue.ingress.duty_cycle(self.venue.now());
        }
        self.venue.settle();
        self.venue.sequencing = false;
        let empty: Vec<&[u8]> = vec![b""; 600];
        for slot in [2, 6] {
            for _ in 0..4 {
                self.clients[slot].send(&empty);
            }
        }
        self.venue.settle();
        self.venue.sequencing = true;
        self.venue.settle();
        // And what a session says twice before it is heard.
        for _ in 0..3 {
            self.log_in_for_sure(2);
            self.venue.sequencing = false;
            self.clients[2].next = self.venue.board.applied(SessionSlot(2)) + 1;
            for _ in 0..3 {
                self.clients[2].logoff();
                self.venue.ingress.duty_cycle(self.venue.now());
            }
            self.venue.sequencing = true;
            self.venue.settle();
        }
    }

    /// Logs in anew whatever stands; the bucket of logins may need a moment.
    fn log_in_for_sure(&mut self, slot: usize) {
        for _ in 0..50 {
            self.clients[slot].token = Token::BLANK;
            self.log_in(slot);
            let binding = self.venue.board.binding(SessionSlot(slot as u16)).1;
            if binding.bound && binding.token == self.clients[slot].token {
                return;
            }
            self.venue.clock.advance(150 * MS);
            self.venue.settle();
        }
        panic!("session {slot} cannot log in");
    }

    /// A replay request under the session's downstream name.
    fn request(&mut self, slot: usize, from: u64, count: u16) {
        let name = self.venue.genesis.downstream_name(SessionSlot(slot as u16));
        self.clients[slot].send_head(name.expect("one of the sessions"), from, count);
    }

    /// Another host logs in as session 2, with the right key: J 'B' to the old one.
    pub(super) fn takeover(&mut self) {
        self.log_in_for_sure(2);
        drain(&mut self.clients[2].port);
        let address = SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 99), 5_000);
        let mut other = self.venue.client_at(2, address);
        other.nonce = self.clients[2].nonce.wrapping_add(1);
        self.venue.clock.advance(200 * MS);
        assert!(matches!(other.try_login(&mut self.venue), Some(Block::Accepted(_))));
        self.read_refusals(2);
        // An old login again, with an old time; then a wrong key until it is silenced.
        self.clients[2].nonce = self.clients[2].nonce.wrapping_sub(9);
        let back = self.venue.now();
        let login = self.clients[2].login_block(Nanos(back.0 - 4_000_000_000), [0; 16]);
        self.clients[2].send_own(&login.bytes());
        self.venue.settle();
        for _ in 0..12 {
            let mut thief = self.venue.client_at(
                2,
                SocketAddrV4::new(Ipv4Addr::new(10, 0, 1, 98), 5_000 + self.random.below(9) as u16),
            );
            thief.key = [0xEE; 32];
            if let Some(Block::Refused(refused)) = thief.try_login(&mut self.venue) {
                self.tally.add(&format!("login refused {}", refused.code as u8 as char), 1);
            }
        }
    }

    /// Requests for old reports by the hundred, the resender standing still, and a login between.
    pub(super) fn replay_flood(&mut self) {
        self.log_in_for_sure(2);
        // More reports than egress keeps.
        for _ in 0..3 {
            let queries: Vec<&[u8]> = vec![b"Q"; 300];
            self.clients[2].send(&queries);
            self.venue.settle();
        }
        drain(&mut self.clients[2].port);
        self.venue.clock.advance(100 * MS);
        for request in 0..ASK_SLOTS as u64 + 40 {
            self.request(2, 1 + request % 70, 1);
            self.venue.cycle();
            // The rate of replays gives back what the request took.
            self.venue.clock.advance(MS / 5);
        }
        self.log_in_for_sure(2);
        self.venue.settle();
        self.venue.clock.advance(100 * MS);
        for from in 0..40 {
            let next = self.venue.board.next_report(SessionSlot(2));
            self.request(2, next - 1 - from, 30);
        }
        self.venue.settle();
        drain(&mut self.clients[2].port);
    }

    /// Sixteen seconds in which session 5 says nothing.
    pub(super) fn fall_silent(&mut self) {
        self.log_in_for_sure(MORTAL);
        for step in 0..330 {
            self.venue.clock.advance(50 * MS);
            self.venue.settle();
            if step % 20 == 0 {
                for slot in (0..SESSIONS).filter(|slot| *slot != MORTAL) {
                    self.clients[slot].heartbeat();
                    if !TRADERS.contains(&slot) {
                        drain(&mut self.clients[slot].port);
                    }
                }
            }
        }
        let binding = self.venue.board.binding(SessionSlot(MORTAL as u16)).1;
        assert!(!binding.bound, "silent for longer than its dead time");
        drain(&mut self.clients[MORTAL].port);
        self.clients[MORTAL].heartbeat();
        self.venue.settle();
        self.read_refusals(MORTAL);
    }

    pub(super) fn end_day(&mut self) {
        self.trade();
        self.fill_the_book();
        self.venue.command(&Command::EndOfDay);
        self.venue.clock.advance(20 * MS);
        self.venue.settle();
        self.day_over = true;
        // From here on nobody is bound.
        self.sent = self.answered;
    }

    /// J in a client's inbox, counted; the rest is not read.
    pub(super) fn read_refusals(&mut self, slot: usize) {
        let tally = &mut self.tally;
        loop {
            let count = self.clients[slot].port.receive(|datagram, _| {
                let j = datagram.get(22..).and_then(Block::read);
                let own = datagram.len() == 46 && datagram[..18] == *b"          \0\0\0\0\0\0\0\0";
                if let (true, Some(Block::Refused(refused))) = (own, j) {
                    tally.add(&format!("login refused {}", refused.code as u8 as char), 1);
                }
            });
            if count == 0 {
                return;
            }
        }
    }
}
