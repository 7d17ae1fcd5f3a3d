//! The file `audit.seal` of a day: a signed statement about its commands. Format: `docs/audit.md`.

use super::keys::is_signed;
use super::{Key, Progress, PublicKey};
use rialto_base::types::{Alpha, Seq, hex, parse_hex};
use rialto_exchange::genesis::{Link, SealFormat};
use rialto_store::{Storage, StoreError, data_dir};
use sha2::{Digest, Sha256};
use std::io::ErrorKind;
use std::path::Path;

/// Its name in the day's directory.
pub const SEAL_FILE: &str = data_dir::AUDIT_SEAL;

/// The first line, before the number of the format.
const HEAD: &str = "rialto seal ";
/// Stands for an empty value.
const NONE: &str = "-";

/// Whether a seal is the last one of its day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SealState {
    /// More commands may follow.
    Open,
    /// The day has ended.
    Ended,
    /// The day was given up after a loss.
    GivenUp,
}

impl SealState {
    /// As the file says it.
    pub fn text(self) -> &'static str {
        match self {
            SealState::Open => "open",
            SealState::Ended => "ended",
            SealState::GivenUp => "given up",
        }
    }
}

/// What is signed. Every node of a cluster makes the same one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    /// Name of the day's directory.
    pub day: String,
    /// Whether it is the last one.
    pub state: SealState,
    /// The commands.
    pub progress: Progress,
    /// Those that are void, rising.
    pub voids: Vec<Seq>,
    /// As the day's Genesis says; [`Link::NONE`] if that has none.
    pub previous: Link,
}

impl Statement {
    fn text(&self) -> String {
        let or_none = |text: String| if text.is_empty() { NONE.into() } else { text };
        let voids: Vec<String> = self.voids.iter().map(|seq| seq.0.to_string()).collect();
        let Progress { format, hash, whole, .. } = self.progress;
        let hashes = match format {
            SealFormat::One => hex(&hash),
            _ => format!("{} {}", hex(&hash), hex(&whole)),
        };
        format!(
            "{HEAD}{}\nday {}\nstate {}\ncommands {}\nhash {}\nvoid {}\nprevious {} {}\n",
            format as u8,
            self.day,
            self.state.text(),
            self.progress.commands,
            hashes,
            or_none(voids.join(" ")),
            or_none(self.previous.day.text()),
            hex(&self.previous.digest)
        )
    }

    /// SHA-256 of its text, by which the next day names it. It does not depend on the key.
    pub fn digest(&self) -> [u8; 32] {
        Sha256::digest(self.text()).into()
    }
}

/// A statement with its signature.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Seal {
    /// What it says.
    pub statement: Statement,
    /// Who has signed it. Anybody can make a key: compare this one with a key that you trust.
    pub key: PublicKey,
    signature: [u8; 64],
}

impl Seal {
    pub(super) fn new(statement: Statement, key: &Key) -> Seal {
        let signature = key.sign(statement.text().as_bytes());
        Seal { statement, key: key.public(), signature }
    }

    pub(super) fn text(&self) -> String {
        let (key, signature) = (hex(&self.key), hex(&self.signature));
        format!("{}key {key}\nsignature {signature}\n", self.statement.text())
    }

    /// The seal of the day in `dir`; `None` if it has none. Err: it cannot be read, or its signature is not that of
    /// its key.
    pub fn read(storage: &dyn Storage, dir: &Path) -> Result<Option<Seal>, StoreError> {
        let path = dir.join(SEAL_FILE);
        let text = match storage.read(&path) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(StoreError::io("read", &path, error)),
        };
        let why = match Seal::parse(&text).filter(|seal| seal.text() == text) {
            Some(seal)
                if is_signed(&seal.key, seal.statement.text().as_bytes(), &seal.signature) =>
            {
                return Ok(Some(seal));
            }
            Some(_) => "its signature is wrong: the file was changed",
            None => "it does not have the format of a seal",
        };
        Err(StoreError::NotALog { path, why: why.into() })
    }

    fn parse(text: &str) -> Option<Seal> {
        let mut lines = text.lines();
        let format = if lines.next()?.strip_prefix(HEAD)? == "2" {
            SealFormat::Two
        } else {
            SealFormat::One
        };
        let mut value = || Some(lines.next()?.split_once(' ')?.1);
        let (day, state) = (value()?.into(), value()?);
        let states = [SealState::Open, SealState::Ended, SealState::GivenUp];
        let state = states.into_iter().find(|known| known.text() == state)?;
        let (commands, hashes) = (value()?.parse().ok()?, value()?);
        let (hash, whole) = hashes.split_once(' ').unwrap_or((hashes, hashes));
        let progress =
            Progress { format, commands, hash: parse_hex(hash)?, whole: parse_hex(whole)? };
        let voids = value()?.split(' ').filter(|word| *word != NONE);
        let voids = voids.map(|word| word.parse().ok().map(Seq)).collect::<Option<_>>()?;
        let (before, digest) = value()?.split_once(' ')?;
        let before = if before == NONE { Alpha::BLANK } else { Alpha::new(before)? };
        let previous = Link { day: before, digest: parse_hex(digest)? };
        let statement = Statement { day, state, progress, voids, previous };
        Some(Seal { statement, key: parse_hex(value()?)?, signature: parse_hex(value()?)? })
    }
}
