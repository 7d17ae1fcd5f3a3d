//! Everything at once: program, sockets on several queues, and the ladder of modes.

use std::fmt;
use std::time::Duration;

use crate::device::Interface;
use crate::error::{Error, Result};
use crate::neighbour::{LinkState, Neighbours};
use crate::packet;
use crate::program::{Attach, Filter, Link, Program};
use crate::socket::{BusyPoll, Copying, Socket, SocketConfig};
use crate::umem::{HugePages, Pages, Umem, UmemConfig};

/// A rung of the ladder, fastest first on a real NIC.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Mode {
    /// Driver's hook, and the NIC writes into our memory.
    NativeZeroCopy,
    /// Driver's hook, the kernel copies.
    NativeCopy,
    /// Generic hook, the kernel copies: every interface.
    Generic,
}

impl Mode {
    /// All of them, in the order in which they are tried.
    pub const LADDER: [Mode; 3] = [Mode::NativeZeroCopy, Mode::NativeCopy, Mode::Generic];

    fn attach(self) -> Attach {
        match self {
            Mode::NativeZeroCopy | Mode::NativeCopy => Attach::Native,
            Mode::Generic => Attach::Generic,
        }
    }

    fn copying(self) -> Copying {
        match self {
            Mode::NativeZeroCopy => Copying::ZeroCopy,
            Mode::NativeCopy | Mode::Generic => Copying::Copy,
        }
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Mode::NativeZeroCopy => "native-zero-copy",
            Mode::NativeCopy => "native-copy",
            Mode::Generic => "generic",
        })
    }
}

/// A rung that was tried and not taken.
#[derive(Debug)]
pub struct Refusal {
    /// The rung.
    pub mode: Mode,
    /// Why not.
    pub reason: Error,
}

/// What [`open`] opens.
#[derive(Clone, Debug)]
pub struct Config {
    /// Name of the interface.
    pub interface: String,
    /// Queues to put a socket on. A datagram that arrives on another queue stays with the kernel,
    /// so name every queue that may get one (or steer: `ethtool -N`).
    pub queues: Vec<u32>,
    /// What is taken from the kernel's path.
    pub filter: Filter,
    /// Rungs that may be used, tried in this order. A real NIC: [`Mode::LADDER`].
    pub modes: Vec<Mode>,
    /// Bytes of a chunk, 2048 or 4096. Some cards need 4096 for zero-copy: [`Interface::receive_max`].
    pub frame_size: u32,
    /// Frames that each socket receives with.
    pub receive_frames: u32,
    /// Frames that each socket transmits with.
    pub transmit_frames: u32,
    /// Pages of the UMEM.
    pub huge_pages: HugePages,
    /// One UMEM for all sockets: a frame received on one queue may be transmitted on another.
    pub share_umem: bool,
    /// See [`SocketConfig::need_wakeup`].
    pub need_wakeup: bool,
    /// Preferred busy polling.
    pub busy_poll: Option<BusyPoll>,
    /// How long each queue may take to transmit a probe frame ([`crate::packet::probe`]) before the
    /// mode counts as refused. None: no probe.
    pub probe: Option<Duration>,
}

/// A wait for a link that goes when the program comes: some drivers (ixgbe, i40e) set it up anew, which
/// takes up to 30 s.
#[derive(Clone, Copy, Debug)]
pub struct LinkWait {
    /// How long at most. Then the start goes on without a link.
    pub longest: Duration,
    /// Hears the interface's name and `longest` when a wait begins.
    pub tell: fn(&str, Duration),
}

impl Config {
    /// Queue 0 of `interface`, the whole ladder, 2048 frames of 2048 bytes each way, huge pages if
    /// there are any, need_wakeup.
    pub fn new(interface: &str, filter: Filter) -> Config {
        Config {
            interface: interface.to_owned(),
            queues: vec![0],
            filter,
            modes: Mode::LADDER.to_vec(),
            frame_size: 2048,
            receive_frames: 2048,
            transmit_frames: 2048,
            huge_pages: HugePages::Prefer,
            share_umem: false,
            need_wakeup: true,
            busy_poll: None,
            probe: None,
        }
    }
}

/// Sockets that receive. Dropping `link` stops that (frames go to the kernel again).
#[derive(Debug)]
pub struct Opened {
    /// The rung that works.
    pub mode: Mode,
    /// Rungs above it, and why each was refused.
    pub refused: Vec<Refusal>,
    /// The interface as it was found.
    pub interface: Interface,
    /// Pages of the UMEM.
    pub pages: Pages,
    /// One socket per queue, in the order of [`Config::queues`].
    pub sockets: Vec<Socket>,
    /// The program and its map.
    pub program: Program,
    /// Holds the program on the interface.
    pub link: Link,
}

/// Tries the allowed modes in their order and opens sockets and program in the first that works.
///
/// `Err` at once when no mode can help (no such interface or queue, a capability missing, memory);
/// [`Error::NoMode`] when each was refused: the last rung, an ordinary UDP socket, is the caller's.
pub fn open(config: &Config) -> Result<Opened> {
    open_any(config, Senders::All, &mut None, None)
}

/// The same, and waits for the link where there was one before and it goes away meanwhile.
pub fn open_waiting(config: &Config, wait: LinkWait) -> Result<Opened> {
    open_keeping(config, &mut None, wait.longest, &mut |state| {
        if state == LinkState::Down {
            (wait.tell)(&config.interface, wait.longest);
        }
    })
}

/// As [`open_waiting`], for a process or a series of processes that opens the interface again and again.
///
/// `kept` holds the program on the interface between two openings, when it passes every frame to the kernel. The next
/// opening replaces that program, so the driver does not reset its card. `kept` is up to date after an error too.
///
/// `tell` hears `Down` when a wait for the carrier begins, and `Up` when the carrier is back within `longest`.
pub fn open_keeping(
    config: &Config,
    kept: &mut Option<Link>,
    longest: Duration,
    tell: &mut dyn FnMut(LinkState),
) -> Result<Opened> {
    open_any(config, Senders::All, kept, Some(Wait { longest, tell }))
}

/// As [`open_keeping`], for a caller that transmits on the first queue alone. The other sockets get only the few transmit
/// frames that a probe needs, and their queues need not be able to transmit.
pub fn open_with_one_sender(
    config: &Config,
    kept: &mut Option<Link>,
    longest: Duration,
    tell: &mut dyn FnMut(LinkState),
) -> Result<Opened> {
    open_any(config, Senders::First, kept, Some(Wait { longest, tell }))
}

/// Which sockets the caller transmits on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Senders {
    All,
    First,
}

impl Senders {
    /// Whether the caller transmits on the socket at this index of [`Config::queues`].
    fn includes(self, index: usize) -> bool {
        self == Senders::All || index == 0
    }

    fn transmit_frames(self, config: &Config, index: usize) -> u32 {
        if self.includes(index) { config.transmit_frames } else { IDLE_TRANSMIT_FRAMES }
    }
}

/// Transmit frames of each socket but the first of [`open_with_one_sender`].
pub const IDLE_TRANSMIT_FRAMES: u32 = 64;

/// A wait for the carrier.
struct Wait<'a> {
    longest: Duration,
    tell: &'a mut dyn FnMut(LinkState),
}

fn open_any(
    config: &Config,
    senders: Senders,
    kept: &mut Option<Link>,
    wait: Option<Wait>,
) -> Result<Opened> {
    let last = config.queues.iter().max();
    let Some(&last) = last else {
        return Err(Error::config("queues", "names no queue"));
    };
    if (1..config.queues.len()).any(|i| config.queues[..i].contains(&config.queues[i])) {
        return Err(Error::config("queues", "names a queue twice"));
    }
    if config.modes.is_empty() {
        return Err(Error::config("modes", "allows none"));
    }
    let program = Program::load(&config.filter, last.saturating_add(1))?;
    // Asked once: the program of a refused mode may have taken the link away, and nobody can say when a
    // link comes where there was none.
    let mut wait = match wait {
        Some(wait) if link_is_up(&config.interface)? => Some(wait),
        _ => None,
    };
    let (mut refused, mut unused) = (Vec::new(), None);
    for &mode in &config.modes {
        // Asked anew on each rung: a driver may change its queues with the program.
        let interface = Interface::named(&config.interface)?;
        let mut sending =
            config.queues.iter().enumerate().filter(|(index, _)| senders.includes(*index));
        if let Some((_, &queue)) = sending.find(|(_, queue)| **queue >= interface.queues()) {
            return Err(Error::WrongQueue {
                count: interface.queues(),
                interface: interface.name,
                queue,
            });
        }
        if mode != Mode::Generic && interface.is_bond() {
            refused.push(Refusal { mode, reason: Error::Bond { interface: interface.name } });
            continue;
        }
        // A caller that allows no other mode still gets it.
        let is_last = config.modes.last() == Some(&mode);
        if mode == Mode::NativeZeroCopy && !is_last && interface.zero_copy_is_unreliable() {
            refused.push(Refusal {
                mode,
                reason: Error::ZeroCopyUnreliable { interface: interface.name },
            });
            continue;
        }
        let opened = program.attach_keeping(&interface, mode.attach(), kept).and_then(|link| {
            Ok((
                open_mode(config, senders, &mut wait, mode, &interface, &program, &mut unused)?,
                link,
            ))
        });
        match opened {
            Ok(((sockets, pages), link)) => {
                return Ok(Opened { mode, refused, interface, pages, sockets, program, link });
            }
            Err(reason) if reason.another_mode_may_help() => refused.push(Refusal { mode, reason }),
            Err(reason) => return Err(reason),
        }
    }
    Err(Error::NoMode { refused })
}

/// The program is attached. Sockets come next, the map last: drivers set up their queues for XDP when the program
/// comes, and until a socket is in the map its frames go to the kernel. `unused`: memory of a mode that was
/// refused, for the next one.
fn open_mode(
    config: &Config,
    senders: Senders,
    wait: &mut Option<Wait>,
    mode: Mode,
    interface: &Interface,
    program: &Program,
    unused: &mut Option<Umem>,
) -> Result<(Vec<Socket>, Pages)> {
    let sockets_per_umem = if config.share_umem { config.queues.len() } else { 1 };
    let frames =
        |index| config.receive_frames.saturating_add(senders.transmit_frames(config, index));
    let umem_config = UmemConfig {
        frame_size: config.frame_size,
        frame_count: (0..sockets_per_umem).map(frames).fold(0, u32::saturating_add),
        huge_pages: config.huge_pages,
    };
    let mut sockets: Vec<Socket> = Vec::with_capacity(config.queues.len());
    for (index, &queue) in config.queues.iter().enumerate() {
        let umem = match sockets.first() {
            Some(first) if config.share_umem => first.rx.umem().clone(),
            _ => memory(&umem_config, unused)?,
        };
        let socket_config = SocketConfig {
            receive_frames: config.receive_frames,
            transmit_frames: senders.transmit_frames(config, index),
            copying: mode.copying(),
            need_wakeup: config.need_wakeup,
            busy_poll: config.busy_poll,
        };
        let socket = Socket::bind(interface, queue, &umem, &socket_config);
        sockets.push(socket.inspect_err(|_| *unused = Some(umem))?);
    }
    // The sockets of an earlier mode are gone, and so are their counts.
    program.counts().inspect(|counts| counts.reset_redirected());
    for socket in &sockets {
        program.insert(socket)?;
    }
    program.counts().inspect(|counts| counts.reset_without_socket());
    if let Some(wait) = wait {
        wait_for_link(wait, || link_is_up(&interface.name).unwrap_or(true));
    }
    if let Some(deadline) = config.probe {
        for socket in sockets.iter_mut().filter(|socket| socket.queue() < interface.transmit_queues)
        {
            socket.tx.probe(&packet::probe(interface.mac), deadline)?;
        }
    }
    let pages = sockets.iter().map(|socket| socket.rx.umem().pages());
    // The worse kind counts: a part on small pages is what the operator should hear of.
    let pages =
        if pages.clone().any(|pages| pages == Pages::Base) { Pages::Base } else { Pages::Huge };
    Ok((sockets, pages))
}

/// The memory of the mode before, if no kernel has seen its frames, else new memory. The kernel holds the pages
/// of a closed socket for some time. Where there are just enough huge pages, new memory would get
/// ordinary ones.
fn memory(config: &UmemConfig, unused: &mut Option<Umem>) -> Result<Umem> {
    match unused.take().filter(|umem| umem.free_frames() == umem.frame_count()) {
        Some(umem) => Ok(umem),
        None => Umem::new(config),
    }
}

fn link_is_up(interface: &str) -> Result<bool> {
    Neighbours::open(&Interface::named(interface)?, 0)?.link_is_up()
}

/// Returns when `is_up`, or after the longest wait. It looks every 10 ms.
fn wait_for_link(wait: &mut Wait, mut is_up: impl FnMut() -> bool) {
    if is_up() {
        return;
    }
    (wait.tell)(LinkState::Down);
    for _ in 0..wait.longest.as_millis() / 10 {
        std::thread::sleep(Duration::from_millis(10));
        if is_up() {
            return (wait.tell)(LinkState::Up);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_of_a_refused_mode_is_used_again() {
        let config = UmemConfig { frame_size: 2048, frame_count: 4, huge_pages: HugePages::Never };
        let first = Umem::new(&config).unwrap();
        let frames = first.take(2).unwrap();
        let mut unused = Some(first.clone());
        let other = memory(&config, &mut unused).unwrap();
        assert_eq!(other.free_frames(), 4, "a driver may still write into the frames of the first");
        first.put_back(frames);
        unused = Some(first.clone());
        let again = memory(&config, &mut unused).unwrap();
        assert!(unused.is_none());
        let _taken = again.take(1).unwrap();
        assert_eq!((first.free_frames(), other.free_frames()), (3, 4));
    }

    #[test]
    fn a_link_that_is_away_is_waited_for_and_told_once() {
        let told = |longest_s, looks_until_up| {
            let (mut told, mut looks) = (Vec::new(), 0);
            let longest = Duration::from_secs(longest_s);
            wait_for_link(&mut Wait { longest, tell: &mut |state| told.push(state) }, || {
                looks += 1;
                looks == looks_until_up
            });
            (looks, told)
        };
        assert_eq!(told(3_600, 1), (1, vec![]));
        assert_eq!(told(3_600, 4), (4, vec![LinkState::Down, LinkState::Up]));
        assert_eq!(told(0, 4), (1, vec![LinkState::Down]));
    }
}
