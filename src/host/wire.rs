//! Network namespaces of this process: two that a veth pair joins, or several on a bridge.
//! For demo, benchmarks and tests; needs root and `ip` (iproute2).
//!
//! The namespaces have no names, only descriptors: they and the wire vanish with the last process
//! that is in them, however it ends.

use std::fs::File;
use std::io::{Error, Result};
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};
use std::process::Command;
use std::time::Duration;

/// Name of the interface, on both sides.
pub const INTERFACE: &str = "wire0";

/// Tries of 2 ms each until the first datagram must have passed.
const TRIES: usize = 5_000;

/// One end.
pub struct Side {
    namespace: File,
    /// Its address, of a network of 24 bits.
    pub ip: Ipv4Addr,
}

/// Both ends.
pub struct Wire {
    /// Clients' side: 10.77.0.1.
    pub clients: Side,
    /// Exchange's side: 10.77.0.2.
    pub exchange: Side,
}

impl Wire {
    /// Makes both hosts and the wire. Err says what is missing.
    pub fn new() -> Result<Wire> {
        Wire::with("")
    }

    /// The same with so many queues. A frame arrives on the queue of the number on which it left.
    pub fn with_queues(count: u32) -> Result<Wire> {
        Wire::with(&format!("numrxqueues {count} numtxqueues {count}"))
    }

    /// `options` are words of `ip link add` for both ends.
    fn with(options: &str) -> Result<Wire> {
        let (clients, exchange) = (Side::new(1)?, Side::new(2)?);
        let (mac, peer) = (clients.mac(), exchange.as_peer());
        clients.ip(&format!(
            "link add {INTERFACE} address {mac} {options} type veth {peer} {options}"
        ))?;
        bring_up(&[&clients, &exchange])?;
        Ok(Wire { clients, exchange })
    }
}

/// Hosts 10.77.0.1 and up on one switch, which passes no multicast.
pub struct Bridge {
    /// In the order of their addresses.
    pub hosts: Vec<Side>,
    _switch: Side,
}

impl Bridge {
    /// Makes `count` hosts and the switch. Err says what is missing.
    pub fn new(count: u8) -> Result<Bridge> {
        let (switch, mut hosts) = (Side::new(254)?, Vec::new());
        switch.ip("link add switch0 up type bridge")?;
        for n in 1..=count {
            let host = Side::new(n)?;
            switch
                .ip(&format!("link add port{n} up master switch0 type veth {}", host.as_peer()))?;
            switch.ip(&format!("link set port{n} type bridge_slave mcast_flood off"))?;
            hosts.push(host);
        }
        bring_up(&hosts.iter().collect::<Vec<_>>())?;
        Ok(Bridge { hosts, _switch: switch })
    }
}

/// Gives the hosts their addresses and those of each other, and waits until datagrams pass between all.
fn bring_up(hosts: &[&Side]) -> Result<()> {
    for host in hosts {
        host.ip("link set lo up")?;
        host.ip(&format!("address add {}/24 dev {INTERFACE}", host.ip))?;
        host.ip(&format!("link set {INTERFACE} up"))?;
        host.ip(&format!("route add 224.0.0.0/4 dev {INTERFACE}"))?;
    }
    let all = hosts.iter().flat_map(|here| hosts.iter().map(move |there| (here, there)));
    let mut pairs = all.filter(|(here, there)| here.ip != there.ip);
    for (here, there) in pairs.clone() {
        here.ip(&format!("neighbour replace {} lladdr {} dev {INTERFACE}", there.ip, there.mac()))?;
    }
    pairs.try_for_each(|(here, there)| here.warm_up(there))
}

impl Side {
    /// Host 10.77.0.`n`, without an interface.
    fn new(n: u8) -> Result<Side> {
        Ok(Side { namespace: namespace()?, ip: Ipv4Addr::new(10, 77, 0, n) })
    }

    fn mac(&self) -> String {
        format!("02:00:0a:4d:00:{:02x}", self.ip.octets()[3])
    }

    /// The words of `ip link add` that put the other end of a veth pair on this host.
    fn as_peer(&self) -> String {
        let namespace = format!("/proc/{}/fd/{}", std::process::id(), self.fd());
        format!("peer name {INTERFACE} address {} netns {namespace}", self.mac())
    }

    /// Waits until datagrams pass: an interface that has just come up drops in silence for a while.
    fn warm_up(&self, to: &Side) -> Result<()> {
        let receiver = to.run(|| UdpSocket::bind((to.ip, 0)))??;
        let sender = self.run(|| UdpSocket::bind((self.ip, 0)))??;
        receiver.set_read_timeout(Some(Duration::from_millis(2)))?;
        let address = receiver.local_addr()?;
        for _ in 0..TRIES {
            let _not_yet = sender.send_to(b"up", address);
            if receiver.recv(&mut [0; 8]).is_ok() {
                return Ok(());
            }
        }
        Err(Error::other("no datagram passes the veth pair"))
    }

    /// Descriptor of its namespace, open as long as this lives.
    pub fn fd(&self) -> RawFd {
        self.namespace.as_raw_fd()
    }

    /// Moves the calling thread, and those that it will start, to this host for good.
    pub fn enter(&self) -> Result<()> {
        enter(self.fd())
    }

    /// Runs `job` on a thread of this host.
    pub fn run<R: Send>(&self, job: impl FnOnce() -> R + Send) -> Result<R> {
        std::thread::scope(|scope| {
            let thread = scope.spawn(|| self.enter().map(|()| job()));
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    fn ip(&self, words: &str) -> Result<()> {
        let output = self.run(|| Command::new("ip").args(words.split_whitespace()).output())?;
        let output = output.map_err(|error| {
            Error::other(format!(
                "cannot run `ip`: {error}. Install it with apt-get install iproute2"
            ))
        })?;
        if output.status.success() {
            return Ok(());
        }
        let why = String::from_utf8_lossy(&output.stderr).trim().to_string();
        Err(Error::other(format!("ip {words}: {why}")))
    }
}

/// Has `command` run on the host whose namespace `fd` is; the descriptor must be open when it starts.
pub fn place(command: &mut Command, fd: RawFd) {
    use std::os::unix::process::CommandExt;
    // SAFETY: between fork and exec it makes one system call and touches no memory of others.
    unsafe { command.pre_exec(move || enter(fd)) };
}

/// Moves the calling thread.
fn enter(fd: RawFd) -> Result<()> {
    // SAFETY: plain integers; changes this thread only.
    match unsafe { libc::setns(fd, libc::CLONE_NEWNET) } {
        0 => Ok(()),
        _ => Err(Error::last_os_error()),
    }
}

/// A new network namespace, held by its descriptor alone.
fn namespace() -> Result<File> {
    let made = std::thread::spawn(|| {
        // SAFETY: plain integers; changes this thread only, which ends at once.
        match unsafe { libc::unshare(libc::CLONE_NEWNET) } {
            0 => File::open("/proc/thread-self/ns/net"),
            _ => {
                let error = Error::last_os_error();
                Err(Error::new(
                    error.kind(),
                    format!("cannot create a network namespace: {error}. This needs root"),
                ))
            }
        }
    });
    made.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
