//! Commands of the binary: a file or a folder for each, with its arguments, its help and its work. `interrupt`,
//! `record` and `today` are shared by several commands.

mod admin;
mod audit;
mod backtest;
mod backup;
mod bandwidth;
mod capture;
mod cluster;
mod config;
mod configure;
mod days;
mod demo;
mod dialect;
mod doctor;
mod feed;
mod fill;
mod find;
mod init;
mod interrupt;
mod keeper;
mod load;
mod log;
mod man;
mod minutes;
mod order;
mod output;
mod play;
mod record;
mod rehearse;
mod replay;
mod restore;
mod run;
mod serve;
mod shadow;
mod today;
mod watcher;
mod witness;
mod void;

use clap::{Parser, Subcommand};
use rialto_host::surface::{Live, has_transparent_pages};
use std::process::ExitCode;

/// A stock exchange in one program.
///
/// Start with `rialto demo`: it runs a whole market on this machine and prints what happened.
#[derive(Parser, Debug)]
#[command(name = "rialto", version, max_term_width = 100)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    Demo(demo::Arguments),
    Init(init::Arguments),
    Run(run::Arguments),
    /// Checks a configuration and reports every error in it, or prints an example
    Config(config::Arguments),
    Cluster(cluster::Arguments),
    Admin(Box<admin::Arguments>),
    Order(order::Arguments),
    Feed(feed::Arguments),
    Play(play::Arguments),
    Load(load::Arguments),
    Backtest(backtest::Arguments),
    Rehearse(rehearse::Arguments),
    Serve(serve::Arguments),
    Replay(replay::Arguments),
    Log(log::Arguments),
    Minutes(minutes::Arguments),
    Bandwidth(bandwidth::Arguments),
    Days(days::Arguments),
    Backup(backup::Arguments),
    Restore(restore::Arguments),
    Audit(audit::Arguments),
    Shadow(shadow::Arguments),
    Void(void::Arguments),
    Doctor(doctor::Arguments),
    Configure(configure::Arguments),
    Capture(capture::Arguments),
    Completions(man::CompletionArguments),
    #[command(hide = true)]
    Man(man::ManArguments),
    #[command(hide = true)]
    Keeper(keeper::Arguments),
    #[command(hide = true)]
    Watcher(watcher::Arguments),
    #[command(hide = true)]
    Witness(witness::Arguments),
    #[command(hide = true)]
    Fill(fill::Arguments),
}

/// Runs the command asked for.
pub fn run(arguments: Arguments) -> anyhow::Result<ExitCode> {
    // The host keeps them for the venue and its shadow (`Needs::table_pages`). A replay beside them would take those that
    // the venue's next start needs.
    if matches!(arguments.command, Command::Run(_) | Command::Shadow(_)) {
        rialto_base::table::use_reserved_pages(!has_transparent_pages(&Live::host()));
    }
    match arguments.command {
        Command::Demo(a) => demo::run(a),
        Command::Init(a) => init::run(a),
        Command::Run(a) => run::run(a),
        Command::Config(a) => config::run(a),
        Command::Cluster(a) => cluster::run(a),
        Command::Admin(a) => admin::run(*a),
        Command::Order(a) => order::run(a),
        Command::Feed(a) => feed::run(a),
        Command::Play(a) => play::run(a),
        Command::Load(a) => load::run(a),
        Command::Backtest(a) => backtest::run(a),
        Command::Rehearse(a) => rehearse::run(a),
        Command::Serve(a) => serve::run(a),
        Command::Replay(a) => replay::run(a),
        Command::Log(a) => log::run(a),
        Command::Minutes(a) => minutes::run(a),
        Command::Bandwidth(a) => bandwidth::run(a),
        Command::Days(a) => days::run(a),
        Command::Backup(a) => backup::run(a),
        Command::Restore(a) => restore::run(a),
        Command::Audit(a) => audit::run(a),
        Command::Void(a) => void::run(a),
        Command::Doctor(a) => doctor::run(a),
        Command::Configure(a) => configure::run(a),
        Command::Capture(a) => capture::run(a),
        Command::Completions(a) => man::completions(a),
        Command::Man(a) => man::man(a),
        Command::Witness(a) => witness::run(a),
        Command::Shadow(a) => shadow::run(a),
        Command::Keeper(a) => keeper::run(a),
        Command::Watcher(a) => watcher::run(a),
        Command::Fill(a) => fill::run(a),
    }
}
