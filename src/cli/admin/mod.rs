//! `rialto admin`: an operator, or a member's risk officer, changes and inspects a running venue.
//!
//! This file finds out who signs and where the admin port is, with the key files of `keygen`. `verbs` has the commands, `deeds`, `bust`, `limit` and `file` make deeds
//! of them, `transfer` guards deposits and withdrawals, `answer` prints what became of an act with its `notes`, and `look` prints lists.

mod answer;
mod bust;
mod deeds;
mod file;
pub(super) mod keygen;
mod limit;
mod look;
mod notes;
mod transfer;
mod verbs;

use super::cluster::Cluster;
use super::find;
use anyhow::{Context, bail, ensure};
use clap::Args;
use rialto_control::admin::form::Names;
use rialto_control::admin::{self, Client, KeyFile, VenueKey};
use rialto_control::config::{Config, parse_address};
use rialto_control::practice;
use rialto_exchange::act::{Operator, Why};
use rialto_node::say;
use rialto_node::text::with_causes;
use rialto_replay::guard::signature::SecretKey;
use serde_json::json;
use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use verbs::Verb;

/// Changes a running venue: halts, calls, busts, members, cash and shares, limits, keys
///
/// Each act is a command in the log, with the operator's name, the time and the reason. If the venue
/// asks for two people, an act that moves money or cannot be undone waits until another operator
/// approves it. In a cluster the command finds the leader.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto admin halt ALPH --why \"news pending\"
  rialto admin resume ALPH
  rialto admin call ALPH
  rialto admin uncross ALPH
  rialto admin bust 17 --why \"wrong price\"
  rialto admin bust --symbol ALPH --from 10:31:05 --to 10:31:20 --below 9.50
  rialto admin price ALPH 10.00
  rialto admin add symbol NEWC
  rialto admin deposit B001 --shares 100 --symbol NEWC
  rialto admin block ALFA
  rialto admin limit A001 --order-quantity-max 5000
  rialto admin rename ALPH ALFX
  rialto admin apply acts.csv
  rialto admin revoke CARL
  rialto admin history
  rialto admin who --address 10.1.0.5:9152 --operator ANNA --key-file anna.key

Exit code 0: done, or the request waits. 1: refused, or no answer; the message says why.
2: wrong use of the command.")]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Options of all commands", next_display_order = 100)]
struct Common {
    /// Reason for the record, at most 120 bytes. The reason of a halt is public
    #[arg(long, global = true, value_name = "TEXT")]
    why: Option<String>,
    /// Print one JSON object, also for a refusal
    #[arg(long, global = true)]
    json: bool,
    /// Configuration file with the address of the admin port and the operators
    #[arg(long, global = true, default_value = practice::DEFAULT_PATH, value_name = "FILE")]
    config: PathBuf,
    /// Who signs: the name of an [[operator]] [default: the one with the key of --key-file, or the
    /// only one; with test_keys the first one]
    #[arg(long, global = true, value_name = "NAME")]
    operator: Option<String>,
    /// The operator's key file; only its owner may have read permission [default: operators/NAME.key
    /// beside the configuration]
    #[arg(long, global = true, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Admin port, instead of the configuration's; for a cluster, one for each node. With --operator
    /// and --key-file no configuration is needed
    #[arg(long, global = true, value_name = "IP:PORT", value_delimiter = ',', value_parser = parse_address)]
    address: Vec<SocketAddrV4>,
    /// Give up after this time without an answer
    #[arg(long, global = true, value_name = "MS", default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..=3_600_000))]
    timeout_ms: u64,
    /// Repeat an act whose outcome is unknown: the id from the error message. The act happens at most once
    #[arg(long, global = true, value_name = "ID")]
    act_id: Option<u64>,
}

/// A connection to the admin port, and what all acts of one command share.
struct Console {
    client: Client,
    why: Why,
    json: bool,
    /// Of the command's first act.
    id: u64,
    /// Where the configuration would be.
    config: PathBuf,
    /// The matches of a range, for the answer as JSON.
    matches: Option<serde_json::Value>,
    /// Empty until [`Console::read_numbers`].
    names: Names,
    has_numbers: bool,
    /// The configuration, if the addresses are from there.
    venue: Option<Config>,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    perform(a.verb, &a.common).or_else(|error| {
        let (outcome, reason) = answer::failure(&error);
        match a.common.json {
            true => say!("{:#}", json!({ "outcome": outcome, "refusal": reason })),
            false => rialto_node::voice::complain(&format!("rialto: {reason}")),
        }
        Ok(ExitCode::FAILURE)
    })
}

fn perform(verb: Verb, common: &Common) -> anyhow::Result<ExitCode> {
    let only_looks = match &verb {
        Verb::Limit(arguments) => arguments.only_looks(),
        verb => matches!(verb, Verb::Look(_) | Verb::Find(_) | Verb::Keygen(_) | Verb::VenueKey),
    };
    ensure!(
        !only_looks || (common.why.is_none() && common.act_id.is_none()),
        "--why and --act-id belong to acts, and this command changes nothing"
    );
    let verb = match verb {
        Verb::Find(arguments) => return find::run(arguments, &common.config, common.json),
        Verb::Look(verbs::Look::History { day: Some(day), last }) => {
            return look::stored_history(&common.config, &day, last, common.json);
        }
        Verb::Keygen(arguments) => return keygen::run(&arguments, common),
        Verb::VenueKey => return keygen::print_venue_key(common),
        verb => verb,
    };
    let mut console = Console::open(common)?;
    let code = match verb {
        Verb::Find(_) | Verb::Keygen(_) | Verb::VenueKey => unreachable!("it needs no console"),
        Verb::Look(look) => look::run(look, &mut console),
        Verb::Limit(arguments) => limit::run(&arguments, &mut console),
        Verb::Apply(arguments) => file::run(&arguments, common.act_id, &mut console),
        Verb::Bust(bust) => bust::run(&bust, &mut console),
        Verb::Act(act) => {
            let deed = deeds::of(&act, &mut console)?;
            answer::perform(&mut console, &[deed])
        }
    }?;
    // Afterwards, so that a halt is not held up.
    if !only_looks && let Some(fault) = console.two_leaders() {
        let text =
            format!("the act has reached only one leader. Name each with --address. {fault}");
        rialto_node::voice::complain(&format!("rialto: {text}"));
        return Ok(ExitCode::FAILURE);
    }
    Ok(code)
}

impl Console {
    fn open(common: &Common) -> anyhow::Result<Console> {
        let why = Why::new(common.why.as_deref().unwrap_or_default()).with_context(|| {
            format!(
                "--why must be one line of at most {} bytes, without control characters",
                Why::BYTES_MAX
            )
        })?;
        let (client, venue) = connect(common)?;
        let client = client.with_timeout(Duration::from_millis(common.timeout_ms));
        let id = common.act_id.map_or_else(admin::new_id, Ok)?;
        Ok(Console {
            client,
            why,
            json: common.json,
            id,
            config: common.config.clone(),
            matches: None,
            names: Names {
                prevention: venue.as_ref().map(|venue| venue.prevention.venue.mode),
                ..Names::default()
            },
            has_numbers: false,
            venue,
        })
    }

    /// What to tell the operator if the venue is a cluster in which two leaders serve. Takes 400 ms if a node does not answer.
    fn two_leaders(&self) -> Option<String> {
        let mut cluster = Cluster::open(self.venue.as_ref()?, &self.config).ok()?;
        let reports = cluster.look();
        cluster.view(&reports).two_leaders()
    }

    /// Asks the port for the accounts' numbers, once.
    fn read_numbers(&mut self) -> Result<(), admin::Error> {
        if !self.has_numbers {
            (self.names.numbers, self.has_numbers) = (self.client.numbers()?, true);
        }
        Ok(())
    }

    /// The same, and for the names that a new account's letters must differ from.
    fn read_names(&mut self) -> Result<(), admin::Error> {
        self.names.taken.extend(self.client.accounts()?.iter().map(|row| row.account));
        self.names.taken.extend(self.client.firms()?.iter().map(|row| row.firm));
        self.read_numbers()
    }

    /// `text` with the accounts' numbers. It keeps their letters if the port does not answer.
    fn with_numbers(&mut self, text: String) -> String {
        match text.contains("ccount ") && self.read_numbers().is_ok() {
            true => self.names.numbers.in_text(&text),
            false => text,
        }
    }
}

/// The client, and the configuration if its addresses are from there.
fn connect(common: &Common) -> anyhow::Result<(Client, Option<Config>)> {
    let key = common.key_file.as_deref().map(keygen::read).transpose()?;
    let name: Option<Operator> =
        common.operator.as_deref().map(|name| deeds::name("--operator", name)).transpose()?;
    if let (Some(name), Some(key), false) = (name, key, common.address.is_empty()) {
        return Ok((Client::new(common.address.clone(), name, key)?, None));
    }
    let config = crate::cli::today::load_for_acts(&common.config).map_err(|error| {
        let error = with_causes(&error.into());
        anyhow::anyhow!(
            "{error}\nWithout the configuration, give --address, --operator and --key-file"
        )
    })?;
    let (name, key) = signer(&config, name, key)?;
    Ok(match common.address.is_empty() {
        true => (Client::of(&config, name, key)?, Some(config)),
        false => (Client::new(common.address.clone(), name, key)?, None),
    })
}

/// Name and key of who signs. The record has the name, so only a venue of test keys has a default among several.
fn signer(
    config: &Config,
    name: Option<Operator>,
    key: Option<KeyFile>,
) -> anyhow::Result<(Operator, KeyFile)> {
    let path = config.path.display();
    let Some(admin) = &config.admin else {
        bail!(
            "{path} has no [admin], so the venue takes no acts. `rialto config example` shows the table"
        );
    };
    let mut fitting = admin.operators.iter().filter(|operator| match (name, key) {
        (Some(name), _) => operator.name == name,
        (None, Some(key)) => operator.public_key() == Some(SecretKey::new(&key.secret).public()),
        (None, None) => operator.firm.is_none(),
    });
    let names =
        Vec::from_iter(admin.operators.iter().map(|operator| operator.name.text())).join(", ");
    match (fitting.next(), fitting.next(), name) {
        (Some(operator), other, _) if other.is_none() || config.test_keys => {
            let (name, written) =
                (operator.name, (!operator.is_public).then(|| operator.key.into()));
            let key = match key.or(written) {
                Some(key) => key,
                None => keygen::read(&keygen::beside(&config.path, name).with_context(|| {
                    format!("{path} has only the public key of {name}: give your key file with --key-file")
                })?)?,
            };
            Ok((name, KeyFile { venue: key.venue.or(VenueKey::of(config, name)), ..key }))
        }
        (None, _, Some(name)) => {
            bail!("--operator {name} is not in {path}; its operators are {names}")
        }
        (None, _, None) if key.is_some() => {
            bail!("--key-file has the key of no operator in {path}")
        }
        _ => bail!("say who you are with --operator; the operators in {path} are {names}"),
    }
}
