//! A child process that runs `rialto run` or `rialto-serve`, as an operator would.

use crate::LoadError;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::{MINUTE, SECOND};
use rialto_control::status::Status;
use rialto_store::data_dir;
use rustix::process::{Pid, Signal, kill_process};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

/// The longest start, stop, or wait for a status.
const TIMEOUT_NS: u64 = MINUTE;
/// Between two looks at a process that is waited for.
const LOOK: Duration = Duration::from_millis(5);

/// The running child. Dropping it kills the process.
pub struct Process {
    /// What messages call it, such as "the exchange".
    name: &'static str,
    command: Command,
    child: Child,
    lines: Receiver<String>,
    /// The directory of its day, once it is ready.
    pub day: PathBuf,
    /// The line with which it said that it is ready.
    pub ready: String,
    /// The lines that it printed before that.
    pub printed: Vec<String>,
}

impl Process {
    /// Starts `command`, and does not wait.
    pub fn spawn(name: &'static str, mut command: Command) -> io::Result<Process> {
        let (child, lines) = spawn(&mut command)?;
        let (day, ready, printed) = Default::default();
        Ok(Process { name, command, child, lines, day, ready, printed })
    }

    /// Starts a node for each of `commands`, and then waits until all are ready: a cluster's first start needs all of them.
    pub fn start_nodes<E: From<LoadError>>(
        commands: impl IntoIterator<Item = Command>,
        mut between: impl FnMut() -> Result<(), E>,
    ) -> Result<Vec<Process>, E> {
        let nodes = commands.into_iter().map(|command| Process::spawn("the exchange", command));
        let nodes = nodes.collect::<io::Result<Vec<_>>>();
        let mut nodes = nodes.map_err(|e| LoadError(format!("cannot start the exchange: {e}")))?;
        nodes.iter_mut().try_for_each(|node| node.wait_ready(&mut between))?;
        Ok(nodes)
    }

    /// Waits until it is ready, or its next day is. An error of `between` ends the wait.
    pub fn wait_ready<E: From<LoadError>>(
        &mut self,
        between: impl FnMut() -> Result<(), E>,
    ) -> Result<(), E> {
        self.wait_ready_for(TIMEOUT_NS, between)
    }

    /// As [`Process::wait_ready`], for a venue that has more to do than to start.
    pub fn wait_ready_for<E: From<LoadError>>(
        &mut self,
        limit_ns: u64,
        mut between: impl FnMut() -> Result<(), E>,
    ) -> Result<(), E> {
        let clock = SystemClock::new();
        let deadline = clock.now().plus(limit_ns);
        while clock.now() < deadline {
            match self.lines.recv_timeout(10 * LOOK) {
                Ok(line) if line.starts_with("ready") => {
                    self.ready = line;
                    return Ok(());
                }
                Ok(line) => {
                    if let Some(day) = line.strip_prefix("day ") {
                        self.day = day.into();
                    }
                    self.printed.push(line);
                }
                Err(RecvTimeoutError::Timeout) => between()?,
                Err(RecvTimeoutError::Disconnected) => {
                    let status = self.child.wait().map_err(|error| self.failed(error))?;
                    let why = format!("ended before it was ready: {status}; see the reason above");
                    return Err(self.fault(why).into());
                }
            }
        }
        Err(self.fault(format!("is not ready after {} s", limit_ns / SECOND)).into())
    }

    /// The way that its datagrams take, from the line "ready: orders on ADDRESS (PATH), ...".
    pub fn path(&self) -> &str {
        let rest = self.ready.split_once('(').map_or("", |(_, rest)| rest);
        rest.split_once(')').map_or("unknown", |(path, _)| path)
    }

    /// The name of its day.
    pub fn day_name(&self) -> String {
        self.day.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Its process id. An exchange serves each day from a child, whose id is in the status.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The `status.json` of its day.
    pub fn status_file(&self) -> PathBuf {
        self.day.join(data_dir::STATUS)
    }

    /// What it has said about itself last.
    pub fn status(&self) -> Result<Status, LoadError> {
        read_status(&self.status_file())
    }

    /// Err if it has ended by itself.
    pub fn check(&mut self) -> Result<(), LoadError> {
        match self.child.try_wait().map_err(|error| self.failed(error))? {
            None => Ok(()),
            Some(status) => {
                Err(self.fault(format!("ended by itself: {status}; see the reason above")))
            }
        }
    }

    /// Sends SIGTERM, and waits for its end. Err: it does not end in good order.
    pub fn stop(&mut self) -> Result<(), LoadError> {
        let (clock, mut is_told) = (SystemClock::new(), false);
        let deadline = clock.now().plus(TIMEOUT_NS);
        while clock.now() < deadline {
            match self.child.try_wait().map_err(|error| self.failed(error))? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => return Err(self.fault(format!("ended with {status}"))),
                None if is_told => std::thread::sleep(LOOK),
                None => {
                    let told = kill_process(Pid::from_child(&self.child), Signal::TERM);
                    told.map_err(|error| self.failed(error.into()))?;
                    is_told = true;
                }
            }
        }
        Err(self.fault("does not end"))
    }

    /// Sends SIGKILL, also to the child that serves the day, and does not wait. That child would end by itself, but only once
    /// its parent has ended, and would answer orders until then.
    pub fn kill(&mut self) -> Result<(), LoadError> {
        let serving = self.serving_child();
        self.child.kill().map_err(|error| self.failed(error))?;
        if let Some(pid) = serving {
            let _ = kill_process(pid, Signal::KILL); // it may have ended already
        }
        Ok(())
    }

    /// Waits for the end of the process and of its children: then nobody holds their output open.
    pub fn wait(&mut self) -> Result<(), LoadError> {
        self.child.wait().map_err(|error| self.failed(error))?;
        loop {
            match self.lines.recv_timeout(Duration::from_nanos(TIMEOUT_NS)) {
                Ok(_) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Err(RecvTimeoutError::Timeout) => {
                    return Err(self.fault("has a child that does not end"));
                }
            }
        }
    }

    /// Starts it again after a stop or a kill, and does not wait until it is ready.
    pub fn restart(&mut self) -> Result<(), LoadError> {
        let started = self.child.wait().and_then(|_| spawn(&mut self.command));
        (self.child, self.lines) = started.map_err(|error| self.failed(error))?;
        Ok(())
    }

    /// `None` also while the status is still that of the run before.
    fn serving_child(&self) -> Option<Pid> {
        let pid = self.status().ok()?.pid;
        let facts = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let is_child = facts.contains(&format!("\nPPid:\t{}\n", self.pid()));
        Pid::from_raw(pid.cast_signed()).filter(|_| is_child)
    }

    fn fault(&self, what: impl std::fmt::Display) -> LoadError {
        LoadError(format!("{} {what}", self.name))
    }

    fn failed(&self, error: io::Error) -> LoadError {
        LoadError(format!("{}: {error}", self.name))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It has ended already on the good path. A run that fails must not leave a venue behind.
        let _ = self.kill().and_then(|()| self.wait());
    }
}

/// Starts `command`, and reads its output line by line.
fn spawn(command: &mut Command) -> io::Result<(Child, Receiver<String>)> {
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let (output, (sender, lines)) = (child.stdout.take().expect("it is piped"), channel());
    std::thread::spawn(move || {
        BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    Ok((child, lines))
}

fn read_status(file: &Path) -> Result<Status, LoadError> {
    Status::read(file).map_err(|e| LoadError(format!("cannot read {}: {e}", file.display())))
}

/// A venue's status `file`, written after this call began. Err: none comes.
pub fn fresh_status(file: &Path) -> Result<Status, LoadError> {
    let written = || file.metadata().and_then(|file| file.modified()).ok();
    let clock = SystemClock::new();
    let deadline = clock.now().plus(TIMEOUT_NS);
    // Twice: the first may have been under way.
    for _ in 0..2 {
        let last = written();
        while written() == last {
            if clock.now() > deadline {
                return Err(LoadError(format!("{} stands still", file.display())));
            }
            std::thread::sleep(LOOK);
        }
    }
    read_status(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Process {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Process::spawn("the shell", command).unwrap()
    }

    fn ready(process: &mut Process) -> Result<(), String> {
        process.wait_ready(|| Ok(()))
    }

    #[test]
    fn it_tells_its_day_and_path_and_starts_again_after_a_kill() {
        let script = "echo day /data/2027-01-04; echo 'ready: orders on 127.0.0.1:1 (udp), more'; exec sleep 600";
        let mut process = shell(script);
        ready(&mut process).unwrap();
        assert_eq!((process.day_name().as_str(), process.path()), ("2027-01-04", "udp"));
        let first = process.pid();
        process.kill().and_then(|()| process.restart()).unwrap();
        ready(&mut process).unwrap();
        assert!(process.check().is_ok() && process.pid() != first);
        assert!(process.stop().unwrap_err().0.contains("ended with signal: 15"));
    }

    #[test]
    fn an_early_end_and_an_interruption_end_the_wait() {
        let told = ready(&mut shell("exit 3")).unwrap_err();
        assert!(told.starts_with("the shell ended before it was ready: exit status: 3"), "{told}");
        let interrupted = shell("exec sleep 600").wait_ready(|| Err("interrupted".to_string()));
        assert_eq!(interrupted, Err("interrupted".into()));
    }
}
