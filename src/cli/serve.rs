//! `rialto serve`: starts the program `rialto-serve` in the place of this one, as git and cargo do with theirs.

use anyhow::Context;
use clap::Args;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

/// Shows the market over HTTP and WebSocket: a page for people, an API for programs
#[derive(Args, Debug)]
#[command(disable_help_flag = true)]
pub struct Arguments {
    /// Arguments of rialto-serve; --help lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGUMENT")]
    arguments: Vec<OsString>,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    // Returns only when it cannot be started.
    let error = Command::new(program()).args(a.arguments).exec();
    if error.kind() == ErrorKind::NotFound {
        anyhow::bail!(MISSING);
    }
    Err(error).context("rialto-serve cannot be started")
}

/// What to do when the program is not there.
pub(super) const MISSING: &str = "the program rialto-serve is not installed. Get it in the way that you got rialto:\n  \
    in a checkout    cargo build --release -p rialto-serve\n  \
    cargo install    cargo install --locked --git URL rialto-serve   (or: --path serve)\n  \
    Debian package   apt install ./rialto-serve_*.deb";

/// The program beside this one, else the first one in PATH.
pub(super) fn program() -> PathBuf {
    let beside = std::env::current_exe().ok().map(|own| own.with_file_name("rialto-serve"));
    beside.filter(|path| path.is_file()).unwrap_or("rialto-serve".into())
}
