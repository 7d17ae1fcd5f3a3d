//! What a serving process says: lines on standard output and standard error, whoever reads them, or nobody.
//!
//! Consumes text; writes what the other end takes at once, and drops the rest. A write to a terminal that stands
//! still, a pipe that nobody empties or a full disk neither stops nor delays the venue, and a terminal that is
//! closed does not end it. Must not know what is said.

use std::cell::RefCell;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::mem::MaybeUninit;
use std::os::fd::{FromRawFd, RawFd};
use std::os::unix::fs::OpenOptionsExt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Where lines go.
static VOICE: OnceLock<[Stream; 2]> = OnceLock::new();
static HAS_LOST_OUTPUT: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The lines of this thread, while [`collected`] runs.
    static COLLECTED: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// One of the two.
struct Stream {
    to: To,
    /// Lines that were dropped and not told yet.
    dropped: AtomicU64,
}

enum To {
    /// A pipe or a terminal, opened once more: not to wait is a property of this opening alone, as the first one
    /// belongs to others too.
    Opened(File),
    /// A socket, such as the service manager's.
    Socket(RawFd),
    /// A file: no reader keeps it waiting.
    File(File),
    /// What cannot be opened again: it is asked before each write.
    Asked(File),
}

/// From here on this process says everything in this way, also its panics, and a terminal that is closed (SIGHUP)
/// does not end it, nor the processes that it starts. Before the sandbox.
pub fn begin() {
    VOICE.get_or_init(|| [1, 2].map(|fd| Stream { to: open(fd), dropped: AtomicU64::new(0) }));
    // SAFETY: ignoring a signal runs no code of ours, and no other thread is there yet.
    unsafe { libc::signal(libc::SIGHUP, libc::SIG_IGN) };
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        let name = thread.name().unwrap_or("without a name").to_string();
        complain(&format!("thread {name}: {panic}"));
    }));
    tracing_subscriber::fmt()
        .with_writer(|| Said(1))
        .with_ansi(colours(
            io::IsTerminal::is_terminal(&io::stderr()),
            std::env::var_os("NO_COLOR"),
        ))
        .with_target(false)
        .log_internal_errors(false)
        .init();
}

/// Whether what is written there has colours: on a terminal, unless NO_COLOR is set and not empty
/// (no-color.org).
fn colours(terminal: bool, no_color: Option<std::ffi::OsString>) -> bool {
    terminal && no_color.is_none_or(|value| value.is_empty())
}

/// `println!` through [`voice::print_line`](crate::voice::print_line).
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => { $crate::voice::print_line(format_args!($($text)*)) };
}

/// Writes a line to standard output. If the reader has gone (`rialto demo | head`), it writes nothing. After [`begin`] it never waits.
///
/// Before [`begin`], any other error is reported once, and no further line is written. The command goes on, because it may be half
/// done. See [`has_lost_output`].
pub fn print_line(line: std::fmt::Arguments<'_>) {
    let collect =
        |lines: &mut Option<String>| lines.as_mut().map(|lines| *lines += &format!("{line}\n"));
    if COLLECTED.with_borrow_mut(collect).is_some() {
        return;
    }
    if VOICE.get().is_some() {
        return Said(0).line(&line.to_string());
    }
    if !has_lost_output()
        && let Err(error) = writeln!(io::stdout(), "{line}")
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        HAS_LOST_OUTPUT.store(true, Ordering::Relaxed);
        complain(&format!(
            "rialto: cannot write to standard output: {error}. The command continues without output"
        ));
    }
}

/// Does `work`, and returns with its result what it has given to [`print_line`] on this thread. None of that is printed.
pub fn collected<T>(work: impl FnOnce() -> T) -> (T, String) {
    let before = COLLECTED.replace(Some(String::new()));
    (work(), COLLECTED.replace(before).unwrap_or_default())
}

/// True if [`print_line`] has failed, so that the command must not end with exit code 0. Never true after [`begin`].
pub fn has_lost_output() -> bool {
    VOICE.get().is_none() && HAS_LOST_OUTPUT.load(Ordering::Relaxed)
}

/// A line for standard error, which may fail.
pub fn complain(line: &str) {
    match VOICE.get() {
        Some(_) => Said(1).line(line),
        None => _ = writeln!(io::stderr(), "{line}"),
    }
}

/// Writes to one of the streams: whole lines, and never an error.
struct Said(usize);

impl Said {
    fn line(&mut self, line: &str) {
        let _ = self.write(format!("{line}\n").as_bytes());
    }
}

impl Write for Said {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(streams) = VOICE.get() {
            streams[self.0].write(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Stream {
    fn write(&self, bytes: &[u8]) {
        let dropped = self.dropped.swap(0, Ordering::Relaxed);
        let missing = format!("({dropped} lines could not be written)\n");
        if dropped > 0 && !self.to.takes(missing.as_bytes()) || !self.to.takes(bytes) {
            self.dropped.fetch_add(dropped + 1, Ordering::Relaxed);
        }
    }
}

impl To {
    /// True when all of it was taken.
    fn takes(&self, mut bytes: &[u8]) -> bool {
        while !bytes.is_empty() {
            let written = match self {
                To::Opened(file) | To::File(file) => (&mut &*file).write(bytes),
                To::Asked(file) if !is_ready(file) => return false,
                // A pipe that is ready has room for so much (pipe(7)).
                To::Asked(file) => (&mut &*file).write(&bytes[..bytes.len().min(4_096)]),
                To::Socket(fd) => send(*fd, bytes),
            };
            match written {
                Ok(0) => return false,
                Ok(len) => bytes = &bytes[len..],
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => return false,
            }
        }
        true
    }
}

fn open(fd: RawFd) -> To {
    let mut stat = MaybeUninit::<libc::stat>::zeroed();
    // SAFETY: the kernel fills the structure that we own; zeroes are a valid value of it. Descriptors 1 and 2 are
    // this process's to its end (the runtime opens them where they were closed), and the files made of them are in
    // a static, which is never dropped.
    let (mode, file) = unsafe {
        libc::fstat(fd, stat.as_mut_ptr());
        (stat.assume_init().st_mode & libc::S_IFMT, File::from_raw_fd(fd))
    };
    match mode {
        libc::S_IFSOCK => {
            std::mem::forget(file);
            To::Socket(fd)
        }
        libc::S_IFIFO | libc::S_IFCHR => {
            let flags = libc::O_NONBLOCK | libc::O_NOCTTY | libc::O_CLOEXEC;
            let path = format!("/proc/self/fd/{fd}");
            match OpenOptions::new().write(true).custom_flags(flags).open(path) {
                Ok(again) => {
                    std::mem::forget(file);
                    To::Opened(again)
                }
                Err(_) => To::Asked(file),
            }
        }
        _ => To::File(file),
    }
}

fn is_ready(file: &File) -> bool {
    let fd = std::os::fd::AsRawFd::as_raw_fd(file);
    let mut ask = libc::pollfd { fd, events: libc::POLLOUT, revents: 0 };
    // SAFETY: one structure that we own, and no time to wait.
    unsafe { libc::poll(&mut ask, 1, 0) == 1 && ask.revents & libc::POLLOUT != 0 }
}

fn send(fd: RawFd, bytes: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the bytes are ours for the call.
    let sent = unsafe { libc::send(fd, bytes.as_ptr().cast(), bytes.len(), flags) };
    usize::try_from(sent).map_err(|_| io::Error::last_os_error())
}

#[cfg(test)]
mod tests {
    use super::colours;

    #[test]
    fn colours_are_for_terminals_whose_owner_wants_them() {
        assert!(colours(true, None) && colours(true, Some("".into())));
        assert!(!colours(true, Some("1".into())) && !colours(true, Some("0".into())));
        assert!(!colours(false, None));
    }
}
