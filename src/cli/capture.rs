//! `rialto capture`: switches the capture of a running venue, or tells how it stands.

use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use rialto_base::types::text::{counted, grouped};
use rialto_control::status::{State, Status};
use rialto_host::doctor::size;
use rialto_net::capture::Switch;
use rialto_node::say;
use rialto_store::{FileStorage, data_dir, newest_days};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Switches the packet capture of a running venue on or off, or shows its state
///
/// The venue must have been started with `--pcap` or with a directory in `[capture]`. The files
/// contain all orders and logins: protect them accordingly.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto capture on --config rialto.toml
  rialto capture status --config rialto.toml
  tshark -r DIR/rialto-000001-*.pcapng")]
pub struct Arguments {
    /// What to do
    verb: Verb,
    /// Configuration file of the venue
    #[arg(long, default_value = "rialto.toml")]
    config: PathBuf,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Verb {
    On,
    Off,
    Status,
}

/// The venue looks for requests every 100 ms, and writes its status every 200 ms.
const STEP: Duration = Duration::from_millis(50);
const STEPS: u32 = 40;
/// A status older than this is that of a venue that was killed, or whose disk is full.
const STALE: Duration = Duration::from_secs(3);

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = crate::cli::today::load(&a.config)?;
    let data = &config.data;
    match a.verb {
        Verb::Status => tell(data),
        Verb::On => switch(data, true),
        Verb::Off => switch(data, false),
    }
}

fn switch(data: &Path, on: bool) -> anyhow::Result<ExitCode> {
    if let Some(why) = Standing::read(data)?.refusal() {
        bail!("{}: {why}", data.display());
    }
    let switch = Switch::new(data.into());
    switch.ask(on).with_context(|| format!("cannot write the request to {}", data.display()))?;
    if !within(|| !switch.waits()) && switch.withdraw() {
        match Standing::read(data)? {
            now if now.is_stale() => bail!("{}: {}", data.display(), now.stale()),
            now => bail!(
                "{}: {}",
                data.display(),
                now.refusal().unwrap_or(
                    "the venue does not answer: it was killed, or the disk of its capture does \
                     not respond"
                )
            ),
        }
    }
    // Whoever asks for the status next is told what was done here.
    let told = within(|| Standing::read(data).is_ok_and(|now| now.is_on() == Some(on)));
    let but = if told { "" } else { ", but status.json does not show it yet" };
    say!("the capture is {}{but}", word(on));
    Ok(ExitCode::SUCCESS)
}

/// Waits until `done`; false when a venue that gets on would have done it by now.
fn within(done: impl Fn() -> bool) -> bool {
    for _ in 0..STEPS {
        if done() {
            return true;
        }
        std::thread::sleep(STEP);
    }
    done()
}

fn word(on: bool) -> &'static str {
    if on { "on" } else { "off" }
}

/// What the newest day's status file says, and how old it is.
struct Standing {
    status: Status,
    age: Duration,
}

impl Standing {
    fn read(data: &Path) -> anyhow::Result<Standing> {
        let (newest, _) = newest_days(&FileStorage, data)?;
        let day = newest.with_context(|| format!("{}: no venue has run", data.display()))?;
        let path = day.dir.join(data_dir::STATUS);
        let at =
            || format!("cannot read {}: the venue has not been ready on this day", path.display());
        let written =
            std::fs::metadata(&path).and_then(|found| found.modified()).with_context(at)?;
        let status = Status::read(&path).with_context(|| path.display().to_string())?;
        // A clock that was set back: as good as new.
        Ok(Standing { status, age: written.elapsed().unwrap_or_default() })
    }

    /// True when the venue has written its last status.
    fn has_ended(&self) -> bool {
        matches!(self.status.state, State::Stopped | State::Ended | State::Died)
    }

    /// True when the venue says it runs but has not said so for a while.
    fn is_stale(&self) -> bool {
        self.age > STALE && !self.has_ended()
    }

    fn stale(&self) -> String {
        let seconds = self.age.as_secs();
        format!(
            "no venue is running here, or its disk is full: it has not updated status.json for \
             {seconds} s"
        )
    }

    /// Whether it captures; `None` = it cannot.
    fn is_on(&self) -> Option<bool> {
        self.status.capture.as_ref().map(|capture| capture.on)
    }

    /// Why a request would be in vain, where that is known beforehand.
    fn refusal(&self) -> Option<&'static str> {
        if self.has_ended() {
            return Some("no venue is running here");
        }
        (!self.is_stale() && self.is_on().is_none()).then_some(
            "the venue was started without capture: start it again with --pcap DIR, or with a \
             directory in [capture]",
        )
    }
}

fn tell(data: &Path) -> anyhow::Result<ExitCode> {
    let now = Standing::read(data)?;
    let (state, status) = (now.status.state, &now.status);
    if now.is_stale() {
        say!("{}", now.stale());
    }
    let Some(on) = now.is_on() else {
        say!("the venue ({state}) was started without capture");
        return Ok(ExitCode::from(1));
    };
    let counter = |name: &str| status.counter("capture", name);
    say!("the venue is {state}, its capture {}", word(on));
    say!("  {:>12}  frames written", grouped(counter("frames_written")));
    say!(
        "  {:>12}  in {}",
        size(counter("bytes_written")),
        counted(counter("files_opened"), "file")
    );
    say!(
        "  {:>12}  frames missing: the buffer in memory was full",
        grouped(counter("frames_dropped"))
    );
    say!("  {:>12}  frames missing: the disk refused them", grouped(counter("frames_unwritten")));
    if let Some(error) = status.capture.as_ref().and_then(|capture| capture.error) {
        let why = std::io::Error::from_raw_os_error(error);
        say!("  the disk refuses frames now: {why}");
    }
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::status::Capture;

    #[test]
    fn what_a_request_would_meet_is_known_beforehand() {
        let status: Status =
            serde_json::from_str(include_str!("../control/status/last_release.json")).unwrap();
        let captures = Some(Capture { on: false, error: None });
        for (state, capture, seconds, refusal) in [
            (State::Running, &captures, 0, None),
            (State::Over, &captures, 0, None),
            (State::Running, &None, 0, Some("without capture")),
            // What a venue that was killed could do says nothing of the next one.
            (State::Running, &None, 60, None),
            (State::Stopped, &captures, 0, Some("no venue is running")),
            (State::Ended, &None, 60, Some("no venue is running")),
            (State::Died, &None, 60, Some("no venue is running")),
        ] {
            let status = Status { state, capture: capture.clone(), ..status.clone() };
            let standing = Standing { status, age: Duration::from_secs(seconds) };
            let found = standing.refusal();
            assert_eq!(found.is_some(), refusal.is_some(), "{state} {capture:?}: {found:?}");
            assert!(found.unwrap_or("").contains(refusal.unwrap_or("")), "{found:?}");
            assert_eq!(standing.is_stale(), state == State::Running && seconds > 3);
        }
    }
}
