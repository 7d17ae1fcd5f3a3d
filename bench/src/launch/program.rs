//! The programs that a benchmark starts.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The binary of the package `name`: beside this one. `cargo run` builds only what it runs, so that is built here.
pub fn program(name: &str) -> Result<PathBuf, String> {
    let own = std::env::current_exe().map_err(|e| format!("find this program's file: {e}"))?;
    let program = own.with_file_name(name);
    if let Some(cargo) = std::env::var_os("CARGO") {
        let mut command = Command::new(cargo);
        command.args(["build", "--quiet", "--package", name, "--bin", name]);
        if own.parent().is_some_and(|dir| dir.ends_with("release")) {
            command.arg("--release");
        }
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../Cargo.toml");
        let built = command.arg("--manifest-path").arg(manifest).status();
        if !built.map_err(|e| format!("run cargo: {e}"))?.success() {
            return Err(format!("{name} does not build"));
        }
    }
    match program.is_file() {
        true => Ok(program),
        false => Err(format!("{} is missing: cargo build --release -p {name}", program.display())),
    }
}

/// The file that the command line has `given`, or else [`program`].
pub fn program_or(given: Option<&Path>, name: &str) -> Result<PathBuf, String> {
    match given {
        Some(path) => path.canonicalize().map_err(|e| format!("{}: {e}", path.display())),
        None => program(name),
    }
}
