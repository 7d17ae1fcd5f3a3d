//! A session on a host that is not active: it sends nothing, not even a login, which would take the session from the
//! active host. Each turn begins as a new process does: it logs in, and reads the records up to that login.

use super::cancels::AGAIN_NS;
use super::{Message, Session};
use crate::live::records::Records;
use rialto_base::types::Nanos;
use rialto_net::Port;

impl<P: Port> Session<P> {
    /// Follows the node's turns. False while this host is not active.
    pub fn follow_node(&mut self, now: Nanos) -> bool {
        let turn = self.live.node.turn();
        if std::mem::replace(&mut self.active, turn) != turn {
            self.close();
            self.upstream.reset();
            (self.back, self.active_since) = (None, now);
            // What was sent may still arrive, until the next login of any host.
            let sent = std::mem::take(&mut self.sent).into_values().map(|sent| sent.message);
            self.unknown.extend(sent);
            self.drop_cancels();
        }
        if turn.is_none() {
            self.drop_cancels();
            self.adopt_timers(now, false);
            self.drop_deadlines(now);
        }
        turn.is_some()
    }

    /// A cancel must not be sent in a later turn. Whoever waits for one is told that its outcome is unknown.
    fn drop_cancels(&mut self) {
        self.sweeps.clear();
        self.later.clear();
        self.unknown.retain(|message| matches!(message, Message::Order(_)));
    }

    /// A deadline that passes while another node leads is that host's to carry out, and must not cancel the orders of
    /// days later. If it is still due when this host opens, the day's log says so. This waits for the disk, as no heartbeat is due.
    fn drop_deadlines(&mut self, now: Nanos) {
        if now < self.again
            || !self.live.node.follows()
            || self.live.read(Records::is_over) == Some(true)
        {
            return;
        }
        for &account in &self.accounts {
            let Some(due) = self.deadlines.passed(account) else { continue };
            match self.deadlines.done(account, due) {
                Ok(()) => {}
                Err(error) => {
                    tracing::error!("automatic cancel: its file cannot be written: {error}");
                    self.again = now.plus(AGAIN_NS);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::*;
    use crate::config::Active;
    use crate::live::node::{Node, tests::FRESH, tests::view};
    use crate::live::upstream;
    use rialto_control::status::State;
    use rialto_net::MemoryNetwork;
    use std::net::{Ipv4Addr, SocketAddrV4};
    use tokio::sync::oneshot;

    #[test]
    fn only_the_leaders_host_logs_in_and_nothing_waits_for_a_later_turn() {
        let node = Arc::new(Node::new(Active::Leader, true));
        let leads = |leader| node.take(State::Running, Some(view(leader, 1)), FRESH);
        let live = Arc::new(Live::default().beside(node.clone()));
        let (user, account) = (User::new("ALFA").unwrap(), AccountName::new("A001").unwrap());
        let (desk, asks) = Desk::new(user, live.clone());
        let (network, address) =
            (MemoryNetwork::new(), |port| SocketAddrV4::new(Ipv4Addr::LOCALHOST, port));
        let mut gateway = network.bind(address(1)).unwrap();
        let config = upstream::config(user, [1; 32], &[address(1)]);
        let broker =
            rialto_client::Session::new(config, network.bind(address(2)).unwrap()).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let deadlines = Arc::new(Deadlines::open(dir.path()).unwrap());
        deadlines.set(account, Some(0)).unwrap();
        let (desk, link) = ((Arc::new(desk), asks), Upstream::new(broker));
        let mut session = Session::new(desk, live, link, deadlines.clone(), vec![account]);

        leads(None);
        session.turn();
        assert_eq!(gateway.receive(|_, _| {}), 0);
        assert_eq!(deadlines.accounts(), [account], "this node may lead next");
        leads(Some(1));
        session.turn();
        assert_eq!(gateway.receive(|_, _| {}), 1, "a login");

        let (done, mut concluded) = oneshot::channel();
        session.begin_sweep(vec![(Urn(7), Quantity(0))], Done::One(done));
        session.sent.insert(1, Sent { message: Message::Order(ClOrdId::BLANK), applied: false });
        leads(Some(2));
        session.turn();
        assert_eq!(gateway.receive(|_, _| {}), 0);
        assert_eq!(concluded.try_recv(), Err(oneshot::error::TryRecvError::Closed));
        assert_eq!((session.sent.len(), session.unknown.len()), (0, 1), "the order may arrive");
        assert!(deadlines.accounts().is_empty());
    }
}
