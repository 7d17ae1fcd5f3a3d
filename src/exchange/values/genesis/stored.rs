//! Genesis in the command log: the payloads of the day's first records.
//!
//! The bytes of a day are kept as they are ([`StoredGenesis`]): they name the release that wrote them, and a snapshot has their sum.

use super::codec::{PREFIX_BYTES, Reader};
use super::{CORE_VERSION, Genesis, GenesisError};
use std::sync::Arc;

/// The Genesis of a day with its bytes as they stand in the log. Whoever compares compares these. A copy
/// shares both: with 60,000 accounts they are hundreds of MB.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredGenesis(Arc<Stored>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Stored {
    bytes: Vec<u8>,
    genesis: Genesis,
}

impl StoredGenesis {
    /// Of a day that begins now. Errors when its values do not fit each other.
    pub fn new(genesis: Genesis) -> Result<StoredGenesis, GenesisError> {
        genesis.check()?;
        Ok(StoredGenesis(Arc::new(Stored { bytes: genesis.encode(), genesis })))
    }

    /// What it says.
    pub fn genesis(&self) -> &Genesis {
        &self.0.genesis
    }

    /// Its bytes, in one piece.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Its bytes as payloads of records of at most `max` bytes. A day of core version 1 has one record.
    pub fn payloads(&self, max: usize) -> impl Iterator<Item = &[u8]> {
        let max = if self.genesis().core_version > 1 { max } else { self.bytes().len() };
        self.bytes().chunks(max.max(PREFIX_BYTES))
    }
}

/// Puts a Genesis together from the records at the beginning of a command log.
#[derive(Default, Debug)]
pub struct GenesisReader {
    bytes: Vec<u8>,
}

impl GenesisReader {
    /// Takes the payload of the next record; the Genesis when that was its last one.
    pub fn push(&mut self, payload: &[u8]) -> Result<Option<StoredGenesis>, GenesisError> {
        self.bytes.extend_from_slice(payload);
        let mut prefix = Reader(&self.bytes);
        let length = match prefix.u16()? {
            0 | 1 => self.bytes.len(),
            _ => prefix.u32()? as usize,
        };
        // Of a newer release only the prefix is known: `decode` names it.
        let newer = Reader(&self.bytes).u16()? > CORE_VERSION;
        if self.bytes.len() < length && !newer {
            return Ok(None);
        }
        let genesis = Genesis::decode(&self.bytes)?;
        let bytes = std::mem::take(&mut self.bytes);
        Ok(Some(StoredGenesis(Arc::new(Stored { bytes, genesis }))))
    }
}
