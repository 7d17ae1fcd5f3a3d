//! Ports for a venue that starts soon.

use crate::LoadError;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;

/// Below the ports that the kernel hands out, so that no client takes one before its server starts.
const PORTS: Range<u16> = 11_000..20_000;

/// The first of `count` ports in a row that are free on loopback, for UDP and for TCP.
pub fn free_ports(count: u16) -> Result<u16, LoadError> {
    first_free(PORTS, count)
}

fn first_free(ports: Range<u16>, count: u16) -> Result<u16, LoadError> {
    let firsts = (ports.start..=ports.end - count).step_by(count.into());
    // At random, so that two programs that start at once take different ones.
    let skipped = getrandom::u32().unwrap_or_default() as usize % firsts.len();
    for first in firsts.clone().cycle().skip(skipped).take(firsts.len()) {
        match (first..first + count).try_for_each(bind) {
            Ok(()) => return Ok(first),
            Err(error) if error.kind() == ErrorKind::AddrInUse => {}
            Err(error) => {
                let why =
                    format!("no socket on 127.0.0.1, which needs the loopback interface: {error}");
                return Err(LoadError(why));
            }
        }
    }
    let last = ports.end - 1;
    Err(LoadError(format!("no {count} ports in a row are free from {} to {last}", ports.start)))
}

fn bind(port: u16) -> std::io::Result<()> {
    UdpSocket::bind((Ipv4Addr::LOCALHOST, port))?;
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_port_is_in_use_and_none_can_be_given_to_a_client() {
        let first = free_ports(14).unwrap();
        // Linux hands out 32768 and above, unless `ip_local_port_range` was changed.
        assert!(first + 14 <= 32_768);
        // If it cannot be bound, another program has it.
        let _held = TcpListener::bind((Ipv4Addr::LOCALHOST, first + 1));
        let told = first_free(first..first + 2, 2).unwrap_err().to_string();
        assert!(told.starts_with("no 2 ports in a row are free"), "{told}");
    }
}
