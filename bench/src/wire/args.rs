//! What `wire` and `sustain` are both told: where, how, and by which venue.

use std::path::PathBuf;

use clap::Args;
use rialto_net::xdp::PathWish;

use crate::real::Rules;
use crate::runner::JsonArgs;

use super::place::Cpus;
use super::rows::{Part, Plan};
use super::venue_program;

#[derive(Args)]
pub struct CommonArgs {
    #[command(flatten)]
    pub json: JsonArgs,
    /// CPU of the server's thread
    #[arg(long, default_value_t = 0, value_name = "N")]
    server_cpu: usize,
    /// CPU of the client's thread
    #[arg(long, default_value_t = 1, value_name = "N")]
    client_cpu: usize,
    /// SCHED_FIFO priority of both threads [default: ordinary scheduling]
    #[arg(long, value_name = "PRIORITY", value_parser = clap::value_parser!(i32).range(1..=98))]
    fifo: Option<i32>,
    /// Network path: af_xdp, af_xdp:native:copy, af_xdp:generic ...
    #[arg(long, default_value = "af_xdp", value_parser = rung)]
    path: PathWish,
    /// Sessions that share the orders, in pairs
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(2..=250))]
    sessions: u32,
    /// The venue's binary [default: the one in the directory of this program, which cargo run
    /// builds first]
    #[arg(long, value_name = "FILE")]
    venue: Option<PathBuf>,
}

/// Rounds with `--against`, as `replay` has them.
pub const AGAINST_ROUNDS: u32 = 5;

#[derive(Args)]
pub struct AgainstArgs {
    /// Program of another release to measure in turn with the venue
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
}

impl AgainstArgs {
    /// `plan` with the other program, if there is one. Err: it is not a file.
    pub fn plan(&self, plan: &Plan) -> Result<Option<Plan>, String> {
        match &self.against {
            None => Ok(None),
            Some(path) if path.is_file() => {
                Ok(Some(Plan { program: path.clone(), ..plan.clone() }))
            }
            Some(path) => Err(format!("--against: {} is not a file", path.display())),
        }
    }
}

fn rung(text: &str) -> Result<PathWish, String> {
    match text.parse::<PathWish>()? {
        wish if wish.allows_udp() => Err("must be a path with AF_XDP".into()),
        wish => Ok(wish),
    }
}

impl CommonArgs {
    /// Of these parts. Err: there is no binary of the venue.
    pub fn plan(&self, parts: Vec<Part>) -> Result<Plan, String> {
        let program = match &self.venue {
            Some(path) if path.is_file() => path.clone(),
            Some(path) => return Err(format!("--venue: {} is not a file", path.display())),
            None => venue_program()?,
        };
        let cpus = Cpus { server: self.server_cpu, client: self.client_cpu, fifo: self.fifo };
        let sessions = self.sessions & !1;
        Ok(Plan {
            program,
            path: self.path,
            cpus,
            sessions,
            parts,
            tail: None,
            echo_poll_frames: rialto_net::BURST,
            founded: None,
            rules: Rules::Plain,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sockets_are_no_rung() {
        assert_eq!(rung("af_xdp:generic"), Ok(PathWish::Generic));
        for wrong in ["udp", "auto", "xdp"] {
            assert!(rung(wrong).is_err(), "{wrong}");
        }
    }
}
