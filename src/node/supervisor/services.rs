//! Hears whether the services beside a cluster's node run, and which API keys they have.
//!
//! They may have another user and another file, and lack the cluster's key. So `status.json` names a port on loopback and a
//! token. The process that takes orders answers each new status with that token and a digest of its keys, as text.

use crate::cluster::Shared;
use rialto_control::status::cluster::Pulse;
use std::net::{Ipv4Addr, UdpSocket};

/// Services that have missed so many looks in a row have stopped. That is longer than their restart.
const MISSED_MAX: u32 = 25;
/// Datagrams that one look reads at most: any user of the host can send some.
const DATAGRAMS_MAX: usize = 256;

/// The port on which the services of this host report, and their last report.
pub(super) struct Services {
    socket: UdpSocket,
    pub pulse: Pulse,
    /// The last digest, and the looks since it came.
    heard: Option<(u64, u32)>,
}

impl Services {
    /// Opens the port, which the sandbox would not permit.
    pub fn open() -> anyhow::Result<Services> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.set_nonblocking(true)?;
        let pulse =
            Pulse { to: socket.local_addr()?, token: format!("{:016x}", getrandom::u64()?) };
        Ok(Services { socket, pulse, heard: None })
    }

    /// Tells `node` what has come. Call it once for each status.
    pub fn look(&mut self, node: &Shared) {
        let mut bytes = [0; 64];
        for _ in 0..DATAGRAMS_MAX {
            let Ok(len) = self.socket.recv(&mut bytes) else { break };
            let text = String::from_utf8_lossy(&bytes[..len]);
            let digest =
                text.strip_prefix(&self.pulse.token).and_then(|rest| rest.trim().parse().ok());
            self.heard = digest.map(|digest| (digest, 0)).or(self.heard);
        }
        if let Some((digest, missed)) = &mut self.heard {
            *missed = missed.saturating_add(1);
            node.set_services((*missed <= MISSED_MAX).then_some(*digest));
        }
    }
}
