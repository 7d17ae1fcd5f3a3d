//! Echoes on the kernel's sockets: servers that send back what they get.

use std::io::{Read, Write};
use std::net::{SocketAddrV4, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use rialto_base::wire::mold::Header;
use rialto_net::{Port, UdpPort};
use rialto_store::{FileStorage, OpenMode, Storage, StorageFile};

/// What an order takes in the venue's command log.
const COMMAND_BYTES: usize = 128;
/// As a segment of `rialto init`.
const JOURNAL_BYTES: u64 = 16 << 20;

/// The plainest way to make orders durable: one write to a file whose blocks are allocated, and one sync.
pub struct Journal {
    file: Box<dyn StorageFile>,
    end: u64,
    records: Vec<u8>,
}

impl Journal {
    /// A new one in `dir`.
    pub fn create(dir: &Path) -> Result<Journal, String> {
        let path = dir.join("journal");
        let made = FileStorage.open(&path, OpenMode::Create).and_then(|file| {
            file.allocate(0, JOURNAL_BYTES)?;
            file.sync_all().map(|()| Journal { file, end: 0, records: Vec::new() })
        });
        made.map_err(|e| format!("{}: {e}", path.display()))
    }

    fn store(&mut self, orders: usize) -> std::io::Result<()> {
        self.records.resize(orders * COMMAND_BYTES, 1);
        self.file.write_all_at(&self.records, self.end)?;
        self.end += self.records.len() as u64;
        self.file.sync_data()
    }
}

/// Asks again and again, never waits; the venue's own way through the kernel. With a `journal`, the answers leave when the orders
/// of a poll are on the disk.
pub fn spinning(
    at: SocketAddrV4,
    mut journal: Option<Journal>,
    stop: &AtomicBool,
    ready: impl FnOnce(),
) -> Result<(), String> {
    let failed = |e: std::io::Error| format!("echo at {at}: {e}");
    let mut from_clients = UdpPort::bind(at).map_err(failed)?;
    let mut to_clients = from_clients.try_clone().map_err(failed)?;
    ready();
    while !stop.load(Ordering::Relaxed) {
        let mut orders = 0;
        from_clients.receive(|bytes, from| {
            orders += Header::read(bytes).map_or(0, |head| usize::from(head.count));
            to_clients.send(from, |out| {
                out[..bytes.len()].copy_from_slice(bytes);
                bytes.len()
            });
        });
        if let Some(journal) = journal.as_mut().filter(|_| orders > 0) {
            journal.store(orders).map_err(failed)?;
        }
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
