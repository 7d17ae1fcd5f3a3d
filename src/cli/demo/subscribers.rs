//! The two subscribers of a demo: `rialto witness feed` in a process of its own, and the [`Viewer`]. Both record the feed for
//! the audit.

use super::plan::{Plan, SUBSCRIBERS};
use super::viewer::{Viewed, Viewer};
use super::{Arguments, PATIENCE_NS};
use crate::cli::interrupt::Interrupt;
use anyhow::{Context, ensure};
use rialto_base::clock::{Clock, SystemClock};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Both, while they listen.
pub struct Subscribers {
    process: Process,
    pub viewer: Viewer,
    clock: SystemClock,
}

impl Subscribers {
    /// Returns when both have joined the groups. Of several days, they end by themselves with the last one.
    pub fn start(a: &Arguments, plan: &Plan, clock: SystemClock) -> anyhow::Result<Subscribers> {
        Ok(Subscribers {
            process: Process::start(a, plan)?,
            viewer: Viewer::start(a, plan, clock)?,
            clock,
        })
    }

    /// Tells both to end when they have all messages before `next`.
    pub fn end_before(&mut self, next: u64) -> anyhow::Result<()> {
        self.viewer.end_before(next);
        let input = self.process.0.stdin.as_mut().context("the subscriber's input")?;
        writeln!(input, "{next}").context("the subscriber has ended too early")
    }

    /// Waits until both have ended, and takes what the viewer saw. The exit code of the process is not needed: the audit
    /// refuses a file that is incomplete or lacks a message.
    pub fn wait(mut self, interrupt: &Interrupt) -> anyhow::Result<Viewed> {
        let deadline = self.clock.now().plus(PATIENCE_NS);
        while self.process.0.try_wait()?.is_none() || !self.viewer.has_ended() {
            ensure!(
                self.clock.now() < deadline,
                "a subscriber did not reach the end of the feed within {} s",
                PATIENCE_NS / 1_000_000_000
            );
            interrupt.check()?;
            std::thread::sleep(Duration::from_millis(10));
        }
        self.viewer.join()
    }
}

/// The subscriber that sees nothing but the feed.
struct Process(Child);

impl Process {
    fn start(a: &Arguments, plan: &Plan) -> anyhow::Result<Process> {
        let mut command = Command::new(super::own_program()?);
        command.args(["witness", "feed", "--until-input", "--name", SUBSCRIBERS[0]]);
        command.arg("--config").arg(plan.config()).arg("--out").arg(&plan.site.dir);
        command.arg(format!("--interface={}", plan.own)).arg(format!("--loss-ppm={}", a.loss));
        command.args(a.several_days().map(|days| format!("--days={days}")));
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Process(command.spawn().context("cannot start the subscriber")?);
        let output = process.0.stdout.as_mut().context("the subscriber's output")?;
        let mut line = String::new();
        BufReader::new(output).read_line(&mut line)?;
        ensure!(line.trim() == "listening", "the subscriber did not start; see the reason above");
        Ok(process)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill(); // it has ended already on the good path
        let _ = self.0.wait();
    }
}
