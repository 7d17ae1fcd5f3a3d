//! Starts matching engines of the crate registry: one process of `rialto-peers` for each pass.
//!
//! Consumes a stream file and what the process prints; produces times and fills. This program does not link the
//! engines, so that nobody builds them who does not ask for them.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::runner::Format::Decimals;
use crate::runner::{Record, rounded};
use crate::stream::Stream;
use crate::stream::digest::Totals;

/// An engine that `rialto-peers` knows.
pub struct Peer {
    program: PathBuf,
    name: String,
    version: String,
    /// What each pass printed.
    passes: Vec<Value>,
    /// Why there is no result. The engine does not run again after that.
    problem: Option<String>,
}

/// Builds `rialto-peers` with cargo and asks it for its engines. The first build takes about a minute.
pub fn find() -> Result<Vec<Peer>, String> {
    let cargo = std::env::var_os("CARGO").unwrap_or("cargo".into());
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../Cargo.toml");
    let mut command = Command::new(cargo);
    command.args(["run", "--quiet", "--release", "-p", "rialto-peers", "--manifest-path"]);
    let answer = ask(command.arg(manifest).args(["--", "list"]))?;
    let program = PathBuf::from(answer["program"].as_str().unwrap_or_default());
    let engines = answer["engines"].as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let peer = |engine: &Value| Peer {
        program: program.clone(),
        name: text(&engine["name"]),
        version: text(&engine["version"]),
        passes: Vec::new(),
        problem: None,
    };
    Ok(engines.iter().map(peer).collect())
}

/// Writes a stream for the processes to read. The file vanishes with the value.
pub fn stream_file(stream: &Stream) -> Result<NamedTempFile, String> {
    let failed = |e: std::io::Error| format!("write the stream for the peers: {e}");
    let mut file = NamedTempFile::with_prefix("rialto-stream-").map_err(failed)?;
    let mut buffered = std::io::BufWriter::new(file.as_file_mut());
    stream.write(&mut buffered).map_err(failed)?;
    std::io::Write::flush(&mut buffered).map_err(failed)?;
    drop(buffered);
    Ok(file)
}

impl Peer {
    /// One throughput pass in a process of its own, on the core of this thread. Returns nanoseconds per command, or
    /// `None` if the engine panicked, crashed, or took longer than `limit_ns` per command.
    pub fn pass(&mut self, stream: &Path, limit_ns: f64) -> Option<f64> {
        if self.problem.is_some() {
            return None;
        }
        let mut command = Command::new(&self.program);
        command.arg("run").arg(&self.name).arg(stream).arg(format!("--limit-ns={limit_ns:.0}"));
        match ask(&mut command) {
            Ok(answer) => {
                self.problem = answer["problem"].as_str().map(str::to_string);
                self.passes.push(answer);
            }
            Err(error) => self.problem = Some(error),
        }
        self.passes.last().filter(|_| self.problem.is_none())?["ns_per_op"].as_f64()
    }

    /// Its figures; `expected` are the fills of the reference book.
    pub fn record(&self, expected: &Totals) -> Record {
        let last = self.passes.last().unwrap_or(&Value::Null);
        let digest = format!("{:016x}", expected.digest);
        let times = || {
            self.passes
                .iter()
                .filter_map(|pass| pass["ns_per_op"].as_f64())
                .map(|ns| rounded(ns, 1))
        };
        let agree = self.problem.is_none().then(|| last["fill_digest"] == digest);
        let differs_by = if agree == Some(false) { &last["differs_by"] } else { &Value::Null };
        let fills = agree.map(|agree| match agree {
            true => "fills agree".into(),
            false => format!("fills differ: {}", differs_by.as_str().unwrap_or("unknown")),
        });
        Record::new(format!("{} {}", self.name, self.version))
            .figure("ns_per_op", "ns/op", Decimals(1), times().reduce(f64::min))
            .notes(fills.or(self.problem.clone()))
            .field("scope", self.name.as_str())
            .field("version", self.version.as_str())
            .field("peer", true)
            .field("fills", last["fills"].clone())
            .field("volume", last["volume"].clone())
            .field("notional", last["notional"].clone())
            .field("fill_digest", last["fill_digest"].clone())
            .field("fills_agree", agree)
            .field("differs_by", differs_by.clone())
            .field("problem", self.problem.clone())
            .field("passes", Value::from_iter(times().map(|ns| json!({ "ns_per_op": ns }))))
    }
}

/// Runs a command and reads the last line that it prints as JSON.
fn ask(command: &mut Command) -> Result<Value, String> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|e| format!("start {}: {e}", command.get_program().display()))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let answer = text.lines().next_back().and_then(|line| serde_json::from_str(line).ok());
    answer.ok_or_else(|| format!("no result: {}", output.status))
}
