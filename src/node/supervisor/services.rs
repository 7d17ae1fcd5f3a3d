//! Hears whether the services beside a cluster's node run, which API keys they have, and over which protocols they take orders.
//!
//! They may have another user and another file, and lack the cluster's key. So `status.json` names a port on loopback and a
//! token. Each process that takes orders answers each new status, as [`Pulse`] says.

use crate::cluster::Shared;
use rialto_control::status::cluster::{Protocols, Pulse};
use std::net::{Ipv4Addr, UdpSocket};

/// Services that have missed so many looks in a row have stopped. That is longer than their restart.
const MISSED_MAX: u32 = 25;
/// Datagrams that one look reads at most: any user of the host can send some.
const DATAGRAMS_MAX: usize = 256;

/// The port on which the services of this host report, and their last reports.
pub(super) struct Services {
    socket: UdpSocket,
    pub pulse: Pulse,
    heard: Heard,
}

/// Moments are counted in looks.
#[derive(Default)]
struct Heard {
    looks: u32,
    /// The last digest of the API keys, and when it came.
    keys: Option<(u64, u32)>,
    /// When each of [`Protocols::EACH`] was last named.
    protocols: [Option<u32>; Protocols::EACH.len()],
}

impl Heard {
    /// Takes what follows the token in a datagram.
    fn take(&mut self, text: &str) {
        if let Some(named) = Protocols::of_text(text) {
            let each = self.protocols.iter_mut().zip(Protocols::EACH);
            each.filter(|(_, one)| named.has(*one)).for_each(|(at, _)| *at = Some(self.looks));
        } else if let Ok(digest) = text.parse() {
            self.keys = Some((digest, self.looks));
        }
    }

    fn is_recent(&self, at: u32) -> bool {
        self.looks - at < MISSED_MAX
    }

    /// `None` while the services may still be about to report.
    fn protocols(&self) -> Option<Protocols> {
        let each = self.protocols.iter().zip(Protocols::EACH);
        let named = each.filter(|(at, _)| at.is_some_and(|at| self.is_recent(at)));
        (!self.is_recent(0)).then(|| named.map(|(_, one)| one).collect())
    }
}

impl Services {
    /// Opens the port, which the sandbox would not permit.
    pub fn open() -> anyhow::Result<Services> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.set_nonblocking(true)?;
        let pulse =
            Pulse { to: socket.local_addr()?, token: format!("{:016x}", getrandom::u64()?) };
        Ok(Services { socket, pulse, heard: Heard::default() })
    }

    /// Tells `node` what has come. Call it once for each status.
    pub fn look(&mut self, node: &Shared) {
        let (heard, mut bytes) = (&mut self.heard, [0; 64]);
        for _ in 0..DATAGRAMS_MAX {
            let Ok(len) = self.socket.recv(&mut bytes) else { break };
            if let Some(rest) =
                String::from_utf8_lossy(&bytes[..len]).strip_prefix(&self.pulse.token)
            {
                heard.take(rest.trim());
            }
        }
        if let Some((digest, at)) = heard.keys {
            node.set_services(heard.is_recent(at).then_some(digest));
        }
        node.set_protocols(heard.protocols());
        heard.looks += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is known after so many looks, at each of which these datagrams have come.
    fn after(heard: &mut Heard, looks: u32, texts: &[&str]) -> Option<Protocols> {
        for _ in 0..looks {
            heard.looks += 1;
            texts.iter().for_each(|text| heard.take(text));
        }
        heard.protocols()
    }

    #[test]
    fn a_host_has_the_protocols_that_its_processes_have_named_lately() {
        let [http, fix] = [Protocols::HTTP, Protocols::FIX];
        let (mut heard, texts) = (Heard::default(), [http.text(), fix.text()]);
        assert_eq!(after(&mut heard, MISSED_MAX - 1, &[]), None, "the day has just begun");
        assert_eq!(after(&mut heard, 1, &[]), Some(Protocols::default()));
        assert_eq!(
            after(&mut heard, 1, &["7", &texts[0], &texts[1]]),
            Some([http, fix].into_iter().collect())
        );
        assert_eq!(after(&mut heard, MISSED_MAX, &["7", &texts[0]]), Some(http));
    }
}
