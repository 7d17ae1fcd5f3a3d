//! The MAC of 0.6.0, whose datagrams are signed but not encrypted. `downgrade` decides who gets such datagrams.

use hmac::{Hmac, KeyInit, Mac as _};
use sha2::Sha256;
use siphasher::sip128::SipHasher24;
use subtle::ConstantTimeEq;

/// Bytes of the MAC, which ends a datagram.
pub(super) const MAC_BYTES: usize = 16;

/// The first key signs, and both are accepted.
pub(super) struct Mac([[u8; 16]; 2]);

impl Mac {
    pub fn new(keys: &[[u8; 32]; 2]) -> Mac {
        Mac(keys.map(|key| digest(&key, b"datagram")[..16].try_into().expect("16 of 32 bytes")))
    }

    /// Short digests of the two keys, by which an operator can tell them apart.
    pub fn key_digests(&self) -> [u16; 2] {
        self.0.map(|key| u128::from_le_bytes(mac(&key, &[])) as u16)
    }

    /// Appends the MAC to the first `len` bytes of `out`. Returns the datagram's length.
    pub fn sign(&self, out: &mut [u8], len: usize) -> usize {
        let mac = mac(&self.0[0], &out[..len]);
        out[len..][..MAC_BYTES].copy_from_slice(&mac);
        len + MAC_BYTES
    }

    /// The datagram without its MAC; `None` if that is wrong.
    pub fn verify<'a>(&self, datagram: &'a [u8]) -> Option<&'a [u8]> {
        let (signed, tag) = datagram.split_last_chunk::<MAC_BYTES>()?;
        self.0.iter().any(|key| mac(key, signed).ct_eq(tag).into()).then_some(signed)
    }
}

fn mac(key: &[u8; 16], bytes: &[u8]) -> [u8; MAC_BYTES] {
    SipHasher24::new_with_key(key).hash(bytes).as_bytes()
}

/// HMAC-SHA256.
pub(super) fn digest(key: &[u8; 32], bytes: &[u8]) -> [u8; 32] {
    let hmac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    hmac.chain_update(bytes).finalize().into_bytes().into()
}
