//! The exchange of a demo: a child process that runs `rialto run`, as an operator would.

use super::plan::Plan;
use crate::cli::interrupt::Interrupt;
use anyhow::{Context, bail};
use rialto_control::status::Status;
use rialto_host::wire;
use rialto_store::data_dir;
use rustix::process::{self, Pid};
use std::io::{BufRead, BufReader};
use std::os::fd::RawFd;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, SystemTime};

/// How to end it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Signal {
    /// SIGTERM: the exchange stops in good order.
    Term,
    /// SIGKILL: the exchange is killed.
    Kill,
}

/// The running child.
pub struct Exchange {
    child: Child,
    lines: Receiver<String>,
    /// Directory of the day, from the ready line.
    pub day: PathBuf,
    /// The ready line itself.
    pub ready: String,
    loss_ppm: u32,
    config: PathBuf,
    side: Option<RawFd>,
}

impl Exchange {
    /// Starts the only process of `plan` and waits until it is ready.
    pub fn start(plan: &Plan, loss_ppm: u32, interrupt: &Interrupt) -> anyhow::Result<Exchange> {
        Ok(Exchange::start_all(plan, loss_ppm, interrupt)?.swap_remove(0))
    }

    /// Starts every node of `plan`, then waits until all are ready: a cluster's first start needs all of them.
    pub fn start_all(
        plan: &Plan,
        loss_ppm: u32,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Vec<Exchange>> {
        let side = plan.wire.as_ref().map(|wire| wire.exchange.fd());
        let mut nodes = Vec::new();
        for node in &plan.nodes {
            let (child, lines) = spawn(&node.config, loss_ppm, side)?;
            let (day, ready, config) = (PathBuf::new(), String::new(), node.config.clone());
            nodes.push(Exchange { child, lines, day, ready, loss_ppm, config, side });
        }
        nodes.iter_mut().try_for_each(|node| node.wait_ready(interrupt))?;
        Ok(nodes)
    }

    /// Waits until the day, or the next one, is ready.
    pub fn wait_ready(&mut self, interrupt: &Interrupt) -> anyhow::Result<()> {
        let mut looks = 0;
        loop {
            match self.lines.recv_timeout(Duration::from_millis(100)) {
                Ok(line) => {
                    if let Some(day) = line.strip_prefix("day ") {
                        self.day = PathBuf::from(day);
                    } else if line.starts_with("ready") {
                        self.ready = line;
                        return Ok(());
                    }
                }
                Err(RecvTimeoutError::Timeout) => {
                    interrupt.check()?;
                    looks += 1;
                    if looks == 600 {
                        bail!("the exchange is not ready after 60 s");
                    }
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let status = self.child.wait()?;
                    bail!("the exchange ended before it was ready: {status}; see the reason above")
                }
            }
        }
    }

    /// The way that its datagrams take, from the ready line: "ready: orders on ADDRESS (PATH), ...".
    pub fn path(&self) -> &str {
        let rest = self.ready.split_once('(').map_or("", |(_, rest)| rest);
        rest.split_once(')').map_or("unknown", |(path, _)| path)
    }

    /// Name of the day.
    pub fn day_name(&self) -> String {
        self.day.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Ends the process and waits for its end.
    pub fn stop(&mut self, signal: Signal) -> anyhow::Result<()> {
        match signal {
            Signal::Kill => self.child.kill()?,
            Signal::Term => super::terminate(&self.child)?,
        }
        let status = self.child.wait()?;
        if signal == Signal::Term && !status.success() {
            bail!("the exchange ended with {status}");
        }
        Ok(())
    }

    /// Sends SIGKILL, also to the child process that serves the day; does not wait. That process would end by itself,
    /// but only once its parent has ended, and would answer orders until then.
    pub fn kill(&mut self) -> anyhow::Result<()> {
        let serving = self.status()?.1.pid;
        // The file may still be from the run before.
        let parent = format!("\nPPid:\t{}\n", self.child.id());
        let facts = std::fs::read_to_string(format!("/proc/{serving}/status")).unwrap_or_default();
        self.child.kill()?;
        if let Some(pid) = Pid::from_raw(serving.cast_signed()).filter(|_| facts.contains(&parent))
        {
            let _ = process::kill_process(pid, process::Signal::KILL); // it may have ended already
        }
        Ok(())
    }

    /// Waits for the end of the process and of its child: then nobody holds their output open.
    pub fn wait(&mut self) -> anyhow::Result<()> {
        self.child.wait()?;
        loop {
            match self.lines.recv_timeout(Duration::from_nanos(super::PATIENCE_NS)) {
                Ok(_) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Err(RecvTimeoutError::Timeout) => bail!("a process of the exchange does not end"),
            }
        }
    }

    /// Starts it again on the same day; does not wait.
    pub fn restart(&mut self) -> anyhow::Result<()> {
        (self.child, self.lines) = spawn(&self.config, self.loss_ppm, self.side)?;
        Ok(())
    }

    /// Error when the process has ended by itself.
    pub fn check(&mut self) -> anyhow::Result<()> {
        match self.child.try_wait()? {
            None => Ok(()),
            Some(status) => {
                bail!("the exchange ended by itself: {status}; see the reason above")
            }
        }
    }

    /// When it last spoke about itself, and what it says at least as late as that.
    pub fn status(&self) -> anyhow::Result<(SystemTime, Status)> {
        let path = self.day.join(data_dir::STATUS);
        let read = || std::io::Result::Ok((path.metadata()?.modified()?, Status::read(&path)?));
        read().with_context(|| format!("cannot read {}", path.display()))
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        // Ended already on the good path; a demo that fails must not leave a venue behind.
        let _ = self.child.kill();
        let _ = self.wait();
    }
}

/// This program, to be run with other arguments.
pub fn rialto() -> anyhow::Result<Command> {
    Ok(Command::new(std::env::current_exe().context("cannot find this program's file")?))
}

fn spawn(
    config: &PathBuf,
    loss_ppm: u32,
    side: Option<RawFd>,
) -> anyhow::Result<(Child, Receiver<String>)> {
    let mut command = rialto()?;
    if let Some(side) = side {
        wire::place(&mut command, side);
    }
    let mut child = command
        .arg("run")
        .arg("--config")
        .arg(config)
        .arg("--loss-ppm")
        .arg(loss_ppm.to_string())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot start the exchange")?;
    let out = child.stdout.take().context("the exchange's output")?;
    let (tx, rx) = channel();
    std::thread::spawn(move || {
        for line in BufReader::new(out).lines() {
            let Ok(line) = line else { break };
            if tx.send(line).is_err() {
                break;
            }
        }
    });
    Ok((child, rx))
}
