//! The Ed25519 key that signs seals, and the list of public keys that a venue has used.

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use rialto_base::types::{hex, parse_hex};
use rialto_store::{Storage, StoreError, data_dir};
use sha2::{Digest, Sha256};
use std::io::ErrorKind;
use std::path::Path;

/// In the data directory: each public key that has signed there, one on a line.
pub const PUBLIC_KEYS_FILE: &str = data_dir::PUBLIC_KEYS;

/// An Ed25519 public key (RFC 8032, 5.1.5).
pub type PublicKey = [u8; 32];

/// The private key. Never printed, never logged.
pub struct Key(SigningKey);

impl Key {
    /// From the 32 bytes that RFC 8032 calls the private key.
    pub fn new(secret: &[u8; 32]) -> Key {
        Key(SigningKey::from_bytes(secret))
    }

    /// Derived from a key that has another purpose. Nothing that this key signs reveals the other one.
    pub fn derived(other: &[u8; 32]) -> Key {
        Key::new(
            &Sha256::new_with_prefix("rialto audit key 1").chain_update(other).finalize().into(),
        )
    }

    /// Its public half.
    pub fn public(&self) -> PublicKey {
        self.0.verifying_key().to_bytes()
    }

    /// The same message always gets the same signature.
    pub(super) fn sign(&self, message: &[u8]) -> [u8; 64] {
        self.0.sign(message).to_bytes()
    }

    /// Adds the public half to [`PUBLIC_KEYS_FILE`] in `data`, unless it is there.
    pub(super) fn publish(&self, storage: &dyn Storage, data: &Path) -> Result<(), StoreError> {
        let (path, line) = (data.join(PUBLIC_KEYS_FILE), hex(&self.public()));
        let known = match storage.read(&path) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            Err(error) => return Err(StoreError::io("read", &path, error)),
        };
        if known.lines().any(|known| known.trim() == line) {
            return Ok(());
        }
        let text = format!("{}\n{line}\n", known.trim_end());
        storage
            .write_durably(&path, text.trim_start().as_bytes())
            .map_err(|error| StoreError::io("write", &path, error))
    }
}

pub(super) fn is_signed(key: &PublicKey, message: &[u8], signature: &[u8; 64]) -> bool {
    let signature = Signature::from_bytes(signature);
    VerifyingKey::from_bytes(key).is_ok_and(|key| key.verify_strict(message, &signature).is_ok())
}

/// The keys of a file like [`PUBLIC_KEYS_FILE`]; `#` begins a comment. Err: the number of a line that is no key.
pub fn parse_public_keys(text: &str) -> Result<Vec<PublicKey>, usize> {
    let lines = text.trim_start_matches('\u{feff}').lines();
    let lines = lines.map(|line| line.split_once('#').map_or(line, |(key, _)| key).trim());
    let keys = (1..).zip(lines).filter(|(_, line)| !line.is_empty());
    keys.map(|(number, line)| parse_hex(line).ok_or(number)).collect()
}
