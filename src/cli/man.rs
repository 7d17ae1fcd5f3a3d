//! `rialto man` and `rialto completions`: what a package puts beside the binary.

use anyhow::Context;
use clap::{Args, CommandFactory};
use clap_complete::Shell;
use std::path::PathBuf;
use std::process::ExitCode;

/// Writes the manual pages, one per command, into a directory
#[derive(Args, Debug)]
pub struct ManArguments {
    /// Directory; it is created if it does not exist
    dir: PathBuf,
}

pub fn man(a: ManArguments) -> anyhow::Result<ExitCode> {
    let at = || format!("cannot write manual pages to {}", a.dir.display());
    std::fs::create_dir_all(&a.dir).with_context(at)?;
    clap_mangen::generate_to(super::Arguments::command(), &a.dir).with_context(at)?;
    Ok(ExitCode::SUCCESS)
}

/// Prints a script for your shell that completes commands and options
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto completions bash > ~/.local/share/bash-completion/completions/rialto
  rialto completions zsh > ~/.zfunc/_rialto
  rialto completions fish > ~/.config/fish/completions/rialto.fish")]
pub struct CompletionArguments {
    /// Your shell
    #[arg(value_enum)]
    shell: Shell,
}

pub fn completions(a: CompletionArguments) -> anyhow::Result<ExitCode> {
    let mut script = Vec::new();
    clap_complete::generate(a.shell, &mut super::Arguments::command(), "rialto", &mut script);
    rialto_node::say!("{}", String::from_utf8_lossy(&script).trim_end());
    Ok(ExitCode::SUCCESS)
}
