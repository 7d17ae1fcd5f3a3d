//! The gateways' common key: the configured one, or the one that is kept in the data directory.
//!
//! Tokens, and the keys that acts give out, are computed from it, so it outlives a restart.
//! Gateways on several machines
//! need the same one, which then stands in the configuration. Must not know what it is for.

use super::StartError;
use crate::chain::Key;
use crate::config::Config;
use crate::gateway::Entropy;
use crate::guard::parse_hex;
use crate::store::{Storage, StoreError};
use std::io::ErrorKind;

const FILE: &str = "gateway.key";

/// The key that signs the seals. Without a configured one it is derived from `gateway`, which all nodes share.
pub(super) fn audit_key(config: &Config, gateway: &[u8; 32]) -> Key {
    config.audit.key.as_ref().map_or_else(|| Key::derived(gateway), Key::new)
}

/// The key. The first start without a configured one draws it and writes it, for its owner's eyes only.
pub(super) fn gateway_key(
    config: &Config,
    storage: &dyn Storage,
    entropy: &mut Entropy,
) -> Result<[u8; 32], StartError> {
    if let Some(key) = config.gateway.key {
        return Ok(key);
    }
    let path = config.data.join(FILE);
    match storage.read(&path) {
        Ok(bytes) => {
            let text = std::str::from_utf8(&bytes).ok().map(str::trim);
            return text.and_then(parse_hex).ok_or_else(|| {
                let why =
                    "it must contain a key of 64 hexadecimal digits. If you remove the file, the \
                     next start makes a new key, clients have to log in again, and each session whose key \
                     `rialto admin` gave out needs a new one";
                StoreError::NotALog { path, why: why.into() }.into()
            });
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(StoreError::io("read", &path, error).into()),
    }
    let mut key = [0; 32];
    for chunk in key.chunks_exact_mut(8) {
        chunk.copy_from_slice(&super::assemble::draw(entropy)?.to_le_bytes());
    }
    let text: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    storage
        .write_secretly(&path, format!("{text}\n").as_bytes())
        .map_err(|error| StoreError::io("write", &path, error))?;
    Ok(key)
}
