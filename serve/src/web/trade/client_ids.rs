//! Client order ids: what clients call their orders, and what the exchange's log has room for.
//!
//! Inside, an id is the first 14 characters of base64url(SHA-256(account, 0x00, id)): 84 bits. It stands in the event
//! log, so the log itself says which ids are used. From core version 3 on the log has the text too, up to 64 bytes. Any
//! other text is kept in a file of the day, so that lists show it after a restart; without the file they show null, and
//! nothing else changes.

use crate::web::http::Problem;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rialto_base::types::*;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Characters of a client order id at most.
pub const CLIENT_ID_MAX: usize = 64;

/// The file has the ids of all firms.
pub const MODE: u32 = 0o600;

/// What the exchange calls the order that `account` calls `id`.
pub fn inner_id(account: AccountName, id: &str) -> ClOrdId {
    hashed(account, 0, id)
}

/// The id of a change that its client gave none: the same change of the same order has the same.
pub fn change_id(account: AccountName, change: &str) -> ClOrdId {
    hashed(account, 1, change)
}

fn hashed(account: AccountName, kind: u8, id: &str) -> ClOrdId {
    let mut hash = Sha256::new();
    hash.update(account.text());
    hash.update([kind]);
    hash.update(id);
    let text = URL_SAFE_NO_PAD.encode(hash.finalize());
    ClOrdId::new(&text[..14]).unwrap_or_default()
}

/// True when a client may use this text.
pub fn is_client_id(text: &str) -> bool {
    (1..=CLIENT_ID_MAX).contains(&text.chars().count()) && !text.chars().any(char::is_control)
}

/// The id for an order that its client gave none, in a request with this signature. That covers the time and the body, so only a
/// copy of the request has the same id.
#[derive(Clone, Debug)]
pub struct SignedId(pub String);

impl SignedId {
    /// It shows nothing of the signature: other keys of the account see the id.
    pub fn of(signature: &str) -> SignedId {
        SignedId(hex(&Sha256::digest(signature)[..8]))
    }
}

/// An id for an order that its client gave none, in a request without a signature. Nothing tells a repeat of it from a new order.
pub fn random_id() -> Result<String, Problem> {
    let random = getrandom::u64().map(|id| format!("{id:016x}"));
    random.map_err(|_| Problem::bad_request("give the order a client order id"))
}

/// The texts of the day's ids.
pub struct ClientIds {
    path: PathBuf,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    day: String,
    texts: BTreeMap<ClOrdId, Arc<str>>,
    file: Option<File>,
    /// Of whole lines in the file.
    bytes: u64,
}

impl State {
    /// Adds a line. A full disk may take half of it: that is cut off, so that the next one does not continue it.
    fn append(&mut self, line: &str) -> io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        let written = file.write_all(line.as_bytes());
        match written {
            Ok(()) => self.bytes += line.len() as u64,
            Err(_) => file.set_len(self.bytes)?,
        }
        written
    }
}

impl ClientIds {
    /// In the directory `data`, which exists. A file that others can read is made private.
    pub fn new(data: &Path) -> ClientIds {
        let path = data.join("client-order-ids");
        if let Err(error) = std::fs::set_permissions(&path, Permissions::from_mode(MODE))
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!("{}: cannot be made private: {error}", path.display());
        }
        ClientIds { path, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the id of an order that is sent. Written at once and not synced: it survives this process.
    pub fn note(&self, day: &str, inner: ClOrdId, text: &str) -> io::Result<()> {
        let mut state = self.state();
        if state.day != day || state.file.is_none() {
            *state = open(&self.path, day)?;
        }
        if state.texts.contains_key(&inner) {
            return Ok(());
        }
        state.texts.insert(inner, text.into());
        state.append(&format!("{inner} {text}\n"))
    }

    /// The client's text, if it is known.
    pub fn text(&self, day: &str, inner: ClOrdId) -> Option<Arc<str>> {
        let mut state = self.state();
        if state.day.is_empty()
            && let Ok(new) = open(&self.path, day)
        {
            *state = new;
        }
        state.texts.get(&inner).filter(|_| state.day == day).cloned()
    }
}

/// Reads what the file has of `day`; a file of another day begins anew.
fn open(path: &Path, day: &str) -> io::Result<State> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    // The last line may be torn.
    let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let content = String::from_utf8_lossy(&bytes[..whole]);
    let lines = content.split_once('\n').filter(|(first, _)| *first == day).map(|(_, rest)| rest);
    let mut texts = BTreeMap::new();
    for line in lines.unwrap_or_default().lines() {
        if let Some((inner, text)) = line.split_once(' ')
            && let Some(inner) = ClOrdId::new(inner)
        {
            texts.insert(inner, text.into());
        }
    }
    let bytes = if lines.is_some() { whole as u64 } else { 0 };
    let file = File::options().create(true).append(true).mode(MODE).open(path)?;
    file.set_len(bytes)?;
    let mut state = State { day: day.into(), texts, file: Some(file), bytes };
    if lines.is_none() {
        state.append(&format!("{day}\n"))?;
    }
    Ok(state)
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: AccountName = Alpha(*b"A001");
    const B: AccountName = Alpha(*b"B001");

    #[test]
    fn ids_belong_to_accounts() {
        // SHA-256 of "K", 0x00, "c-1": ecosystem's example, from another implementation.
        assert_eq!(inner_id(AccountName::new("K").unwrap(), "c-1").text(), "679YxxEprj71AH");
        assert_ne!(inner_id(A, "c-1"), inner_id(B, "c-1"));
        assert_ne!(inner_id(A, "c-1"), change_id(A, "c-1"));
        assert!(is_client_id("8d7e…") && is_client_id(&"x".repeat(64)));
        assert!(!is_client_id("") && !is_client_id("a\n") && !is_client_id(&"x".repeat(65)));
    }

    #[test]
    fn texts_survive_a_restart_and_end_with_the_day() {
        let dir = tempfile::tempdir().unwrap();
        let (one, two) = (inner_id(A, "one"), inner_id(A, "two 2"));
        let ids = ClientIds::new(dir.path());
        ids.note("2026-12-23", one, "one").unwrap();
        ids.note("2026-12-23", two, "two 2").unwrap();
        let path = dir.path().join("client-order-ids");
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, &bytes[..bytes.len() - 1]).unwrap();
        let ids = ClientIds::new(dir.path());
        assert_eq!(ids.text("2026-12-23", one).as_deref(), Some("one"));
        assert_eq!(ids.text("2026-12-23", two), None, "its line is torn");
        ids.note("2026-12-23", two, "two 2").unwrap();
        let ids = ClientIds::new(dir.path());
        assert_eq!(ids.text("2026-12-23", two).as_deref(), Some("two 2"));
        assert_eq!(ids.text("2026-12-24", two), None);
        ids.note("2026-12-24", two, "two 2").unwrap();
        assert_eq!(ClientIds::new(dir.path()).text("2026-12-23", one), None);
    }

    #[test]
    fn the_file_is_private_also_one_that_was_not() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("client-order-ids");
        let mode = || path.metadata().unwrap().permissions().mode() & 0o777;
        ClientIds::new(dir.path()).note("2026-12-23", inner_id(A, "one"), "one").unwrap();
        assert_eq!(mode(), 0o600);
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        ClientIds::new(dir.path());
        assert_eq!(mode(), 0o600);
    }

    #[test]
    fn half_a_line_is_no_text_after_any_start() {
        let dir = tempfile::tempdir().unwrap();
        let (day, one, second) = ("2026-12-23", inner_id(A, "one"), inner_id(A, "second"));
        let ids = ClientIds::new(dir.path());
        ids.note(day, one, "one").unwrap();
        ids.note(day, second, "second").unwrap();
        let path = dir.path().join("client-order-ids");
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, &bytes[..bytes.len() - 3]).unwrap();
        for start in 1..=3 {
            let ids = ClientIds::new(dir.path());
            assert_eq!(ids.text(day, one).as_deref(), Some("one"), "start {start}");
            assert_eq!(ids.text(day, second), None, "start {start}");
        }
    }
}
