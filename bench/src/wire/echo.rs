//! Echoes on the kernel's sockets: servers that send back what they get.

use std::io::{Read, Write};
use std::net::{SocketAddrV4, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};

use rialto_net::{Port, UdpPort};

/// Asks again and again, never waits; the venue's own way through the kernel.
pub fn spinning(at: SocketAddrV4, stop: &AtomicBool, ready: impl FnOnce()) -> Result<(), String> {
    let failed = |e: std::io::Error| format!("echo at {at}: {e}");
    let mut from_clients = UdpPort::bind(at).map_err(failed)?;
    let mut to_clients = from_clients.try_clone().map_err(failed)?;
    ready();
    while !stop.load(Ordering::Relaxed) {
        from_clients.receive(|bytes, from| {
            to_clients.send(from, |out| {
                out[..bytes.len()].copy_from_slice(bytes);
                bytes.len()
            });
        });
        to_clients.flush();
    }
    Ok(())
}

/// The echo of `gateways`: waits in the kernel for the bytes of one connection, until that ends.
pub fn stream(mut connection: TcpStream) -> std::io::Result<()> {
    connection.set_nodelay(true)?;
    let mut buffer = [0; 2048];
    loop {
        match connection.read(&mut buffer)? {
            0 => return Ok(()),
            length => connection.write_all(&buffer[..length])?,
        }
    }
}
