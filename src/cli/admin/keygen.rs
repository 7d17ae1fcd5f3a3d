//! Operators' key files: `keygen` makes one, `venue-key` prints what it must name, and the other commands find and read it.

use super::{Common, deeds};
use anyhow::{Context, bail, ensure};
use clap::Args;
use rialto_base::types::{hex, parse_hex};
use rialto_control::admin::{KeyFile, VenueKey};
use rialto_control::config::serve::is_published;
use rialto_control::config::{Staff, read_key_text};
use rialto_exchange::act::Operator;
use rialto_node::say;
use serde_json::json;
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Makes an operator's key file, and prints the [[operator]] for the venue's configuration
///
/// The file stays with the operator: the venue needs only the public key. If the file exists, its secret key
/// stays, and it gets the venue's key if it has none.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto admin keygen --operator ANNA --key-file anna.key --venue-key 3b6a...
  rialto admin keygen --operator ANNA --key-file anna.key        on a host with the configuration")]
pub struct Arguments {
    /// What `rialto admin venue-key` prints [default: that of the configuration]
    #[arg(long, value_name = "HEX")]
    venue_key: Option<String>,
}

pub(super) fn run(a: &Arguments, common: &Common) -> anyhow::Result<ExitCode> {
    let (Some(name), Some(path)) = (&common.operator, &common.key_file) else {
        bail!("keygen needs --operator and --key-file");
    };
    let name: Operator = deeds::name("--operator", name)?;
    let known = path.exists().then(|| read(path)).transpose()?;
    let venue = match (&a.venue_key, known.and_then(|file| file.venue)) {
        (Some(text), _) => parse_hex(text).context("--venue-key must be 64 hex digits")?,
        (None, Some(key)) => key,
        (None, None) => venue_key(&common.config)
            .context("give --venue-key, or --config with the venue's file")?,
    };
    let mut file = KeyFile { secret: [0; 32], venue: Some(venue) };
    let mut options = std::fs::File::options();
    let text = match known {
        None => {
            getrandom::fill(&mut file.secret)
                .map_err(|error| anyhow::anyhow!("the host gives no random numbers: {error}"))?;
            options.write(true).create_new(true).mode(0o600);
            Some(file.text())
        }
        Some(known) => {
            ensure!(
                known.venue.is_none_or(|key| key == venue),
                "{} names the key of another venue. To change that, remove its line `venue` first",
                path.display()
            );
            ensure!(
                !is_published(&known.secret),
                "{} has a published test key: name a new file",
                path.display()
            );
            file.secret = known.secret;
            options.append(true);
            known.venue.is_none().then(|| format!("\nvenue {}\n", hex(&venue)))
        }
    };
    if let Some(text) = text {
        let write =
            |mut out: std::fs::File| out.write_all(text.as_bytes()).and_then(|()| out.sync_all());
        options
            .open(path)
            .and_then(write)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    match common.json {
        true => say!("{:#}", json!({ "name": name.text(), "public_key": file.public_key() })),
        false => say!("[[operator]]\nname = \"{name}\"\npublic_key = \"{}\"", file.public_key()),
    }
    Ok(ExitCode::SUCCESS)
}

/// `rialto admin venue-key`.
pub(super) fn print_venue_key(common: &Common) -> anyhow::Result<ExitCode> {
    let key = hex(&venue_key(&common.config)?);
    match common.json {
        true => say!("{:#}", json!({ "venue_key": key })),
        false => say!("{key}"),
    }
    Ok(ExitCode::SUCCESS)
}

/// The public key of `admin.key`. The rest of the file may be incomplete: it may have no operator yet.
fn venue_key(config: &Path) -> anyhow::Result<[u8; 32]> {
    let key = Staff::load(config)?.0.key.with_context(|| {
        format!(
            "{} has no admin.key of 64 hex digits. Make one with `openssl rand -hex 32`",
            config.display()
        )
    })?;
    Ok(VenueKey::new(&key).public())
}

/// A key file that only its owner may read.
pub fn read(path: &Path) -> anyhow::Result<KeyFile> {
    let text = read_key_text(path)
        .with_context(|| format!("--key-file {} cannot be read", path.display()))?;
    let file = KeyFile::parse(&text)
        .map_err(|why| anyhow::anyhow!("--key-file {}: {why}", path.display()))?;
    ensure!(
        path.metadata()?.mode() & 0o077 == 0,
        "{} must not be readable by others: chmod 600 {0}",
        path.display()
    );
    Ok(file)
}

/// The key file of `name` where `rialto init` has put it: beside the configuration, or beside the directories of a cluster's nodes.
pub fn beside(config: &Path, name: Operator) -> Option<PathBuf> {
    let config = std::path::absolute(config).ok()?;
    let dirs = config.ancestors().skip(1).take(2);
    dirs.map(|dir| dir.join(format!("operators/{name}.key"))).find(|path| path.exists())
}
