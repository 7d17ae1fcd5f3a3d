//! Where results are written.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::Value;

/// The flag `--json`.
#[derive(Args)]
pub struct JsonArgs {
    /// File for the results as JSON; - is standard output
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl JsonArgs {
    /// Writes the results if the flag was given. Err names the file and the cause.
    pub fn write(&self, results: impl Into<Value>) -> Result<(), String> {
        let Some(path) = &self.json else { return Ok(()) };
        let text = format!("{:#}\n", results.into());
        if path != Path::new("-") {
            return write_file(path, &text);
        }
        std::io::stdout().write_all(text.as_bytes()).map_err(|e| format!("standard output: {e}"))
    }
}

/// Creates or replaces a file. Err names the file and the cause.
pub fn write_file(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|e| format!("write {}: {e}", path.display()))
}
