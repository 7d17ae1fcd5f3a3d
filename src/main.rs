//! The `rialto` binary: arguments -> role. One file per command in `cli/`.

mod cli;

use clap::Parser;
use rialto_node::text::with_causes;
use rialto_node::voice;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments = cli::Arguments::parse();
    match cli::run(arguments) {
        Ok(code) if code == ExitCode::SUCCESS && voice::has_lost_output() => ExitCode::from(1),
        Ok(code) => code,
        Err(error) => {
            voice::complain(&format!("rialto: {}", with_causes(&error)));
            ExitCode::from(1)
        }
    }
}
