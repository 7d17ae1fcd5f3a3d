//! Where results are written.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};
use serde_json::Value;

/// The flag `--json`.
#[derive(Args)]
pub struct JsonArgs {
    /// File for the results as JSON; - is standard output, and the text then goes to standard error
    #[arg(long, value_name = "FILE", value_parser = PathBufValueParser::new().try_map(Target::claim))]
    json: Option<Target>,
}

#[derive(Clone)]
enum Target {
    File(PathBuf),
    /// The standard output with which the program was started.
    Output(Arc<File>),
}

impl Target {
    /// For `-`, everything else that this process and its children print goes to standard error from now on.
    fn claim(path: PathBuf) -> io::Result<Target> {
        if path != Path::new("-") {
            return Ok(Target::File(path));
        }
        let output = io::stdout().as_fd().try_clone_to_owned()?;
        // SAFETY: no memory is passed, and both descriptors stay open.
        if unsafe { libc::dup2(libc::STDERR_FILENO, libc::STDOUT_FILENO) } < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(Target::Output(Arc::new(output.into())))
    }
}

impl JsonArgs {
    /// Writes the results if the flag was given. Err names the file and the cause.
    pub fn write(&self, results: impl Into<Value>) -> Result<(), String> {
        let Some(target) = &self.json else { return Ok(()) };
        let text = format!("{:#}\n", results.into());
        match target {
            Target::File(path) => write_file(path, &text),
            Target::Output(output) => output
                .as_ref()
                .write_all(text.as_bytes())
                .map_err(|e| format!("standard output: {e}")),
        }
    }
}

/// Creates or replaces a file. Err names the file and the cause.
pub fn write_file(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|e| format!("write {}: {e}", path.display()))
}
