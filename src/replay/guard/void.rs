//! Voids: two operators agree that a command is not to be applied.
//!
//! Each signs a void file of his own with his key. A start that finds two good ones of different
//! operators writes the `voided` file; that one alone is what everything obeys that applies commands
//! (engine, replay, shadow), so that a day's directory goes on explaining itself without keys.

pub use super::lines::parse_hex;
use super::signature::{PublicKey, SIGNATURE_BYTES, SecretKey};
use super::{Crash, Place, lines, read_if_there};
use hmac::{Hmac, KeyInit, Mac};
use rialto_base::types::{Seq, hex};
use rialto_store::Storage;
use sha2::Sha256;
use std::io;
use std::path::{Path, PathBuf};

const HEAD: &str = "rialto void 1";
const RESOLVED_HEAD: &str = "rialto voided 1";

/// Somebody who may void commands.
#[derive(Clone, PartialEq, Eq)]
pub struct Operator {
    /// Name, 1 to 16 of A-Z and 0-9, after the first one also `-`.
    pub name: String,
    /// Key. Never printed, never logged.
    pub key: [u8; 32],
    /// `key` is the public one.
    pub is_public: bool,
}

impl std::fmt::Debug for Operator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Operator {}", self.name)
    }
}

/// True for what may be an operator's name: it becomes part of a file's name.
pub fn good_name(name: &str) -> bool {
    let good = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'-';
    (1..=16).contains(&name.len()) && !name.starts_with('-') && name.bytes().all(good)
}

/// One operator's void of one command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Void {
    /// The day's name.
    pub day: String,
    /// Random number of its command log.
    pub log_id: u64,
    /// The command.
    pub command: Seq,
    /// Its checksum.
    pub checksum: u32,
    /// Who voids it.
    pub operator: String,
    /// Over all of the above.
    proof: Proof,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Proof {
    Signature([u8; SIGNATURE_BYTES]),
    /// HMAC-SHA256 under the secret key, as releases before 0.7.0 have stored it.
    Hmac([u8; 32]),
}

impl Proof {
    /// Its key in a file, and its value.
    fn line(&self) -> (&'static str, String) {
        match self {
            Proof::Signature(signature) => ("signature", hex(signature)),
            Proof::Hmac(mac) => ("hmac", hex(mac)),
        }
    }
}

impl Void {
    /// The void of the command that `crash` tells of, signed. Panics unless `operator` has the secret key.
    pub fn sign(place: &Place, crash: &Crash, operator: &Operator) -> Void {
        assert!(!operator.is_public, "a public key cannot sign");
        let mut void = Void {
            day: place.day(),
            log_id: crash.log_id,
            command: crash.command,
            checksum: crash.checksum,
            operator: operator.name.clone(),
            proof: Proof::Signature([0; SIGNATURE_BYTES]),
        };
        void.proof = Proof::Signature(SecretKey::new(&operator.key).sign(&void.message()));
        void
    }

    /// True when `operator` has signed it.
    pub fn is_signed_by(&self, operator: &Operator) -> bool {
        let is_proven = match &self.proof {
            Proof::Signature(signature) => PublicKey::of_written(&operator.key, operator.is_public)
                .is_some_and(|key| key.verifies(&self.message(), signature)),
            // Anybody can make an HMAC under a public key.
            Proof::Hmac(mac) => {
                !operator.is_public && self.hmac(&operator.key).verify_slice(mac).is_ok()
            }
        };
        self.operator == operator.name && is_proven
    }

    fn pairs(&self) -> [(&'static str, String); 5] {
        [
            ("day", self.day.clone()),
            ("log", format!("{:016x}", self.log_id)),
            ("command", self.command.0.to_string()),
            ("checksum", format!("{:08x}", self.checksum)),
            ("operator", self.operator.clone()),
        ]
    }

    fn hmac(&self, key: &[u8; 32]) -> Hmac<Sha256> {
        let mac = Hmac::<Sha256>::new_from_slice(key).expect("a key of any length will do");
        mac.chain_update(self.message())
    }

    /// What is signed.
    fn message(&self) -> Vec<u8> {
        let lines = self.pairs().map(|(key, value)| format!("\n{key} {value}"));
        (HEAD.to_string() + &lines.concat()).into_bytes()
    }

    /// Where it lies.
    pub fn path(&self, dir: &Path) -> PathBuf {
        dir.join(format!("{}{}", prefix(self.command), self.operator))
    }

    /// Writes it durably. False when the operator's void of this command is there already.
    pub fn store(&self, place: &Place) -> io::Result<bool> {
        let path = self.path(&place.dir);
        if place.storage.exists(&path) {
            return Ok(false);
        }
        let mut pairs = self.pairs().to_vec();
        pairs.push(self.proof.line());
        place.storage.write_durably(&path, &lines::write(HEAD, &pairs))?;
        Ok(true)
    }

    fn load(path: &Path, bytes: &[u8]) -> io::Result<Void> {
        let pairs = lines::read(path, HEAD, bytes)?;
        Ok(Void {
            day: pairs.text("day")?,
            log_id: pairs.hex("log")?,
            command: Seq(pairs.number("command")?),
            checksum: pairs.hex("checksum")? as u32,
            operator: pairs.text("operator")?,
            proof: match pairs.bytes("hmac") {
                Ok(mac) => Proof::Hmac(mac),
                Err(_) => Proof::Signature(pairs.bytes("signature")?),
            },
        })
    }
}

fn prefix(command: Seq) -> String {
    format!("void-{:020}-", command.0)
}

/// The void files of a command, signed well or not.
pub fn found(place: &Place, command: Seq) -> io::Result<Vec<Void>> {
    Ok(files_of(place, command)?.into_iter().map(|(_, void)| void).collect())
}

/// The same, each with the path at which it lies: somebody may have renamed it.
fn files_of(place: &Place, command: Seq) -> io::Result<Vec<(PathBuf, Void)>> {
    let prefix = prefix(command);
    let mut voids = Vec::new();
    for name in place.storage.list(&place.dir)? {
        let name = name.to_string_lossy();
        if !name.strip_prefix(&prefix).is_some_and(good_name) {
            continue;
        }
        let path = place.dir.join(&*name);
        if let Some(bytes) = read_if_there(&*place.storage, &path)? {
            let void = Void::load(&path, &bytes)?;
            voids.push((path, void));
        }
    }
    voids.sort_by(|(_, a), (_, b)| a.operator.cmp(&b.operator));
    Ok(voids)
}

/// The good voids of the command that `crash` tells of, one per operator. A bad one is set aside, so
/// that its operator can sign anew, and told.
pub(super) fn signed(
    place: &Place,
    crash: &Crash,
    operators: impl FnOnce() -> io::Result<Vec<Operator>>,
) -> io::Result<Vec<Void>> {
    let (mut good, files) = (Vec::new(), files_of(place, crash.command)?);
    let operators = if files.is_empty() { Vec::new() } else { operators()? };
    for (path, void) in files {
        let about = void.day == place.day()
            && (void.log_id, void.command) == (crash.log_id, crash.command)
            && void.checksum == crash.checksum;
        if about && operators.iter().any(|operator| void.is_signed_by(operator)) {
            good.push(void);
            continue;
        }
        place.storage.rename(&path, &path.with_extension("refused"))?;
        tracing::error!(
            "the void of command {} by {} is not signed with this operator's key in the \
             configuration, or the operator lacks the role `market` or is revoked: it is renamed to .refused",
            crash.command.0,
            void.operator
        );
    }
    good.dedup_by(|a, b| a.operator == b.operator);
    Ok(good)
}

/// Makes the command void for good.
pub(super) fn resolve(place: &Place, first: &Void, second: &Void) -> io::Result<()> {
    let mut pairs: Vec<(&str, String)> = first.pairs()[..4].to_vec();
    pairs.push(("operator1", first.operator.clone()));
    pairs.push(("proof1", first.proof.line().1));
    pairs.push(("operator2", second.operator.clone()));
    pairs.push(("proof2", second.proof.line().1));
    let path = Voids::path(&place.dir, first.command);
    place.storage.write_durably(&path, &lines::write(RESOLVED_HEAD, &pairs))
}

/// The commands of a day that are void. Whoever applies commands asks it about each.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Voids {
    /// Rising.
    commands: Vec<Seq>,
}

impl Voids {
    /// Nothing is void.
    pub fn none() -> Voids {
        Voids::default()
    }

    /// The file in the day's directory `dir` that makes `command` void.
    pub fn path(dir: &Path, command: Seq) -> PathBuf {
        dir.join(format!("voided-{:020}", command.0))
    }

    /// What a day's directory says of the command log `log_id`.
    pub fn load(storage: &dyn Storage, dir: &Path, log_id: u64) -> io::Result<Voids> {
        let mut voids = Voids::none();
        for name in storage.list(dir)? {
            let name = name.to_string_lossy();
            let Some(number) = name.strip_prefix("voided-") else { continue };
            if number.len() != 20 || !number.bytes().all(|b| b.is_ascii_digit()) {
                continue;
            }
            let path = dir.join(&*name);
            let pairs = lines::read(&path, RESOLVED_HEAD, &storage.read(&path)?)?;
            let command = pairs.number("command")?;
            if pairs.hex("log")? != log_id || number.parse() != Ok(command) {
                let why = format!("{}: belongs to another log or command", path.display());
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
            voids.add(Seq(command));
        }
        Ok(voids)
    }

    /// True when this command is applied as void.
    #[inline]
    pub fn contains(&self, command: Seq) -> bool {
        !self.commands.is_empty() && self.commands.binary_search(&command).is_ok()
    }

    /// All of them, rising.
    pub fn commands(&self) -> &[Seq] {
        &self.commands
    }

    pub(super) fn add(&mut self, command: Seq) {
        if let Err(at) = self.commands.binary_search(&command) {
            self.commands.insert(at, command);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_store::files;

    #[test]
    fn a_public_key_checks_a_void_and_cannot_make_one() {
        let home = tempfile::tempdir().unwrap();
        let place = Place { storage: files(), dir: home.path().into(), log_id: 7 };
        let crash =
            Crash { log_id: 7, command: Seq(5), checksum: 1, deaths: 2, why: String::new() };
        let secret = Operator { name: "ANNA".into(), key: [1; 32], is_public: false };
        let key = SecretKey::new(&secret.key).public().bytes();
        let public = Operator { key, is_public: true, ..secret.clone() };
        let stored = |void: &Void| {
            assert!(void.store(&place).unwrap());
            let read = found(&place, crash.command).unwrap().remove(0);
            std::fs::remove_file(void.path(home.path())).unwrap();
            [&secret, &public].map(|operator| read.is_signed_by(operator))
        };
        let void = Void::sign(&place, &crash, &secret);
        let with_hmac = |key| Void {
            proof: Proof::Hmac(void.hmac(key).finalize().into_bytes().into()),
            ..void.clone()
        };
        assert_eq!(stored(&void), [true, true]);
        assert_eq!(stored(&Void { checksum: 2, ..void.clone() }), [false, false]);
        assert_eq!(stored(&with_hmac(&secret.key)), [true, false], "of an earlier release");
        assert_eq!(stored(&with_hmac(&key)), [false, false]);
        assert_eq!(
            stored(&Void::sign(&place, &crash, &Operator { key, ..secret.clone() })),
            [false, false]
        );
    }

    #[test]
    fn a_refused_void_that_somebody_renamed_is_set_aside() {
        let home = tempfile::tempdir().unwrap();
        let place = Place { storage: files(), dir: home.path().into(), log_id: 7 };
        let (command, why) = (Seq(5), String::new());
        let crash = Crash { log_id: 7, command, checksum: 1, deaths: 2, why };
        let anna = Operator { name: "ANNA".into(), key: [1; 32], is_public: false };
        let void = Void::sign(&place, &crash, &anna);
        assert!(void.store(&place).unwrap());
        let renamed = home.path().join(format!("{}BERT", prefix(command)));
        std::fs::rename(void.path(home.path()), &renamed).unwrap();
        assert!(signed(&place, &crash, || Ok(Vec::new())).unwrap().is_empty());
        assert!(!renamed.exists() && renamed.with_extension("refused").exists());
    }
}
