//! `rialto configure`: tunes the host while it runs, and gives everything back.

use super::doctor::HostArguments;
use af_xdp::{Interface, Neighbours};
use anyhow::bail;
use clap::{Args, Subcommand};
use rialto_control::config::HOST_STATE;
use rialto_host::Live;
use rialto_host::configure::{
    Change, FileKeeper, Keeper, Outcome, STAGES, Stage, boot_words, check, fini, init,
};
use rialto_host::doctor::Host;
use rialto_host::machine::Machine;
use rialto_node::say;
use rialto_node::text::with_causes;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

const EXAMPLES: &str = "Examples:
  rialto configure check                     what init would change
  rialto configure init --interface eth1
  rialto configure init --stage sysctl --stage irq-affinity
  rialto configure init --skip pause         every stage but this one
  rialto configure fini                      restores every value from before the first init
  rialto configure boot                      the kernel command line for this configuration";

/// Applies the host settings that need no reboot, stage by stage, and can restore the old values
///
/// `init` saves the old values to a file before it changes the first one, so `fini` can always
/// restore them; a second `init` does not overwrite them. A stage is applied completely or not at
/// all, except that a setting which the card refuses does not undo the card's other settings.
/// Settings that this host does not have are listed and are no error. The kernel command line
/// is not changed: `boot` prints what to add to it. A network card can lose its link for some
/// seconds when its queues or rings change; the command waits until it is back.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand, Debug)]
enum Verb {
    /// Shows what `init` would change; exit code 1 if there is something to change
    Check(Options),
    /// Saves the present values, then applies the new ones; exit code 1 if a stage could not be
    /// applied
    Init {
        #[command(flatten)]
        options: Options,
        /// Report a setting that is refused, but end with exit code 0. For a service manager, which
        /// would repeat a failed command and not restore what it has changed
        #[arg(long)]
        best_effort: bool,
    },
    /// Restores every saved value and verifies it; exit code 1 if one could not be restored
    Fini(Options),
    /// Prints what to add to the kernel command line for the CPUs and huge pages of the configuration
    Boot(HostArguments),
}

#[derive(Args, Debug)]
struct Options {
    #[command(flatten)]
    host: HostArguments,
    /// Only this stage; can be given several times
    #[arg(long, value_name = "NAME", value_parser = stage_name)]
    stage: Vec<String>,
    /// Leave this stage out; can be given several times
    #[arg(long, value_name = "NAME", value_parser = stage_name)]
    skip: Vec<String>,
    /// File with the old values, instead of the configuration's host.state
    #[arg(long, value_name = "FILE")]
    state: Option<PathBuf>,
}

fn stage_name(name: &str) -> Result<String, String> {
    if STAGES.iter().any(|stage| stage.name == name) {
        return Ok(name.to_string());
    }
    let known: Vec<&str> = STAGES.iter().map(|stage| stage.name).collect();
    Err(format!("the stages are: {}", known.join(", ")))
}

impl Options {
    fn stages(&self) -> Vec<Stage> {
        STAGES.into_iter().filter(|stage| self.has(stage.name)).collect()
    }

    fn has(&self, stage: &str) -> bool {
        let is_in = |names: &[String]| names.iter().any(|name| name == stage);
        (self.stage.is_empty() || is_in(&self.stage)) && !is_in(&self.skip)
    }
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    match a.verb {
        Verb::Check(options) => run_check(&options),
        Verb::Init { options, best_effort } => run_init(&options, best_effort),
        Verb::Fini(options) => run_fini(&options),
        Verb::Boot(host) => run_boot(&host),
    }
}

fn run_check(o: &Options) -> anyhow::Result<ExitCode> {
    let (config, needs) = o.host.needs()?;
    let (surface, machine) = (Live::host(), Machine::here(&needs.hot, &needs.data));
    let outcomes = check(&Host::new(&surface, &machine, &needs), &o.stages());
    outcomes.iter().for_each(|outcome| tell(outcome, "to change"));
    let state = o.state.as_ref().unwrap_or(&config.host.state);
    if state.exists() {
        say!("the old values are in {}: `rialto configure fini` restores them", state.display());
    }
    let open = outcomes.iter().any(|outcome| !outcome.changed.is_empty());
    Ok(ExitCode::from(u8::from(open)))
}

fn run_init(o: &Options, best_effort: bool) -> anyhow::Result<ExitCode> {
    let (config, needs) = o.host.needs()?;
    let (surface, machine) = (Live::host(), Machine::here(&needs.hot, &needs.data));
    root_only(machine.user)?;
    let state = o.state.as_ref().unwrap_or(&config.host.state);
    let keeper = FileKeeper::open(state)?;
    let cards = Card::those_that_are_up(o);
    let outcomes = init(&Host::new(&surface, &machine, &needs), &keeper, &o.stages())?;
    outcomes.iter().for_each(|outcome| tell(outcome, "changed"));
    tell_state(&keeper, state)?;
    cards.iter().for_each(Card::await_link);
    let code = verdict(&outcomes, "was not applied");
    Ok(if best_effort { ExitCode::SUCCESS } else { code })
}

fn run_fini(o: &Options) -> anyhow::Result<ExitCode> {
    // A configuration that has a fault by now must not keep the old values from coming back.
    let state = match (&o.state, o.host.needs()) {
        (Some(state), _) => state.clone(),
        (None, Ok((config, _))) => config.host.state,
        (None, Err(error)) if Path::new(HOST_STATE).exists() => {
            eprintln!(
                "rialto: {}\nthe old values are taken from {HOST_STATE}",
                with_causes(&error)
            );
            HOST_STATE.into()
        }
        (None, Err(error)) => {
            return Err(error
                .context("the file with the old values is not known; name it with --state FILE"));
        }
    };
    root_only(Machine::here(Path::new("/"), Path::new("/")).user)?;
    if !state.exists() {
        say!("nothing to restore: {} does not exist", state.display());
        return Ok(ExitCode::SUCCESS);
    }
    let keeper = FileKeeper::open(&state)?;
    let cards = Card::those_that_are_up(o);
    let outcomes = fini(&Live::host(), &keeper, |stage| o.has(stage))?;
    if outcomes.is_empty() {
        say!(
            "nothing to restore: the host was rebooted after the values in {} were saved",
            state.display()
        );
    }
    outcomes.iter().for_each(|outcome| tell(outcome, "restored"));
    tell_state(&keeper, &state)?;
    cards.iter().for_each(Card::await_link);
    Ok(verdict(&outcomes, "was not restored"))
}

fn run_boot(host: &HostArguments) -> anyhow::Result<ExitCode> {
    let (_, needs) = host.needs()?;
    let (surface, machine) = (Live::host(), Machine::here(&needs.hot, &needs.data));
    let words = boot_words(&Host::new(&surface, &machine, &needs)).map_err(anyhow::Error::msg)?;
    say!("{}", words.join(" "));
    Ok(ExitCode::SUCCESS)
}

/// A card of the venue as it was before a change. The next command finds the card by its address, which a network manager
/// removes while the link is down.
struct Card {
    name: String,
    address: Ipv4Addr,
}

impl Card {
    const WAIT_S: u32 = 60;

    fn those_that_are_up(o: &Options) -> Vec<Card> {
        let Ok((_, needs)) = o.host.needs() else { return Vec::new() };
        let addresses = [&needs].into_iter().chain(&needs.others).map(|needs| needs.listen);
        let card =
            |address| Some(Card { name: Interface::with_address(address).ok()?.name, address });
        addresses.filter_map(card).filter(Card::is_up).collect()
    }

    fn is_up(&self) -> bool {
        Interface::named(&self.name).is_ok_and(|interface| {
            let has_link = Neighbours::open(&interface, 0).and_then(|mut n| n.link_is_up());
            interface.addresses.iter().any(|own| own.ip == self.address) && has_link.unwrap_or(true)
        })
    }

    fn await_link(&self) {
        let Card { name, address } = self;
        if self.is_up() {
            return;
        }
        say!("the link of {name} went down with the change; waiting up to {} s", Card::WAIT_S);
        let is_back = (0..Card::WAIT_S * 10).any(|_| {
            std::thread::sleep(Duration::from_millis(100));
            self.is_up()
        });
        match is_back {
            true => say!("the link of {name} is back"),
            false => {
                eprintln!("rialto: {name} has no link or not {address} yet (`ip -br address`)")
            }
        }
    }
}

fn root_only(user: u32) -> anyhow::Result<()> {
    if user != 0 {
        bail!("only root can change the host's settings: use sudo or rialto-configure.service");
    }
    Ok(())
}

fn tell_state(keeper: &FileKeeper, state: &Path) -> anyhow::Result<()> {
    match keeper.load()? {
        Some(record) => say!("{} old values in {}", record.entries.len(), state.display()),
        None => say!("there are no old values to restore"),
    }
    Ok(())
}

fn tell(outcome: &Outcome, word: &str) {
    say!(
        "{}: {} {word}, {} as wanted, {} not available here",
        outcome.stage,
        outcome.changed.len(),
        outcome.kept,
        outcome.unavailable.len()
    );
    for Change { key, from, to } in &outcome.changed {
        say!("  {key}: {from} -> {to}");
    }
    for (what, why) in &outcome.unavailable {
        match why.starts_with(what.as_str()) {
            true => say!("  not available: {why}"),
            false => say!("  not available: {what}: {why}"),
        }
    }
}

fn verdict(outcomes: &[Outcome], what: &str) -> ExitCode {
    let mut code = ExitCode::SUCCESS;
    for outcome in outcomes.iter().filter(|outcome| !outcome.faults.is_empty()) {
        code = ExitCode::from(1);
        for fault in &outcome.faults {
            eprintln!("rialto: stage {} {what}: {fault}", outcome.stage);
        }
    }
    code
}
