//! Encrypts and authenticates the datagrams of one port, with AES-128-GCM of `ring`.
//!
//! A nonce must never be used twice with one key. These are the ways in which that could happen:
//!
//! | case | why the nonce does not repeat |
//! |---|---|
//! | two ports, nodes or consoles have one `cluster.key` | each [`Cipher`] has its own random salt, and so its own keys |
//! | a process starts again, also with a wrong clock or a restored disk | it draws new salts. No salt or count is stored, or taken from a clock |
//! | a message is sent again, or to another node | [`Cipher::seal`] takes a new count at each call. A copy of its output is no second encryption |
//! | `cluster.key` changes, and changes back | the count continues |
//!
//! Consumes and produces bytes. Must not know what they say, nor who sends them. It allocates only when it is made.

use rialto_control::config::MEMBERS_MAX;
use rialto_exchange::layout;
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{self, HKDF_SHA256, Prk};
use std::collections::VecDeque;

/// Bytes of the tag, which ends a datagram.
pub(super) const TAG_BYTES: usize = 16;
/// The first byte of an encrypted datagram.
pub(super) const VERSION: u8 = 2;
/// A key encrypts 2^22 datagrams. RFC 9001, section 6.6, allows 2^23 for AES-GCM.
const EPOCH_BITS: u32 = 22;
/// Keys of other senders that a port keeps: two ports of each node, and some consoles. A key that was dropped is derived again.
const KEYS_KEPT: usize = 2 * MEMBERS_MAX + 8;

layout! {
    /// What precedes the encrypted bytes. It needs no place in the associated data: salt and count make the key and the nonce.
    pub struct Envelope: 25 {
        0 version: u8,
        /// The random bits of the sending port.
        1 salt: [u8; 16],
        /// Datagrams that this port has encrypted before.
        17 count: u64,
    }
}

impl Envelope {
    fn key_id(&self) -> KeyId {
        KeyId { salt: self.salt, epoch: self.count >> EPOCH_BITS }
    }

    fn nonce(&self) -> Nonce {
        let mut nonce = [0; NONCE_LEN];
        nonce[..8].copy_from_slice(&self.count.to_le_bytes());
        Nonce::assume_unique_for_key(nonce)
    }
}

/// What a key is derived from, beside `cluster.key`.
#[derive(Clone, Copy, PartialEq, Eq)]
struct KeyId {
    salt: [u8; 16],
    epoch: u64,
}

impl KeyId {
    #[cold]
    fn derive(&self, secret: &Prk) -> LessSafeKey {
        let info = [&self.salt[..], &self.epoch.to_le_bytes()];
        let key = secret.expand(&info, &AES_128_GCM).expect("a key is shorter than HKDF's limit");
        LessSafeKey::new(UnboundKey::from(key))
    }
}

/// See the module's head. It is not `Clone`: two of them would use the same nonces.
pub(super) struct Cipher {
    /// Extracted from `cluster.key` and from `cluster.second_key`. The first one sends, and both are accepted.
    secret: Prk,
    second_secret: Option<Prk>,
    /// Of the next datagram, and its key.
    next: Envelope,
    key: LessSafeKey,
    /// Keys that have opened a datagram, the newest first.
    known: VecDeque<(KeyId, LessSafeKey)>,
}

impl Cipher {
    /// `salt` must be fresh from the operating system's random source, and used for nothing else that encrypts.
    pub fn new(keys: &[[u8; 32]; 2], salt: u128) -> Cipher {
        let next = Envelope { version: VERSION, salt: salt.to_le_bytes(), count: 0 };
        let (secret, second_secret) = extract(keys);
        let key = next.key_id().derive(&secret);
        Cipher { secret, second_secret, next, key, known: VecDeque::with_capacity(KEYS_KEPT) }
    }

    /// From now on it sends with the first key, and accepts only these two.
    pub fn set_keys(&mut self, keys: &[[u8; 32]; 2]) {
        (self.secret, self.second_secret) = extract(keys);
        self.key = self.next.key_id().derive(&self.secret);
        self.known.clear();
    }

    /// Encrypts the `len` bytes that follow the first [`Envelope::SIZE`] of `out`, in place. Returns the datagram's length.
    pub fn seal(&mut self, out: &mut [u8], len: usize) -> usize {
        let envelope = self.next;
        self.next.count = envelope.count.checked_add(1).expect("no process sends 2^64 datagrams");
        envelope.put(out);
        let (text, rest) = out[Envelope::SIZE..].split_at_mut(len);
        let tag = self.key.seal_in_place_separate_tag(envelope.nonce(), Aad::empty(), text);
        rest[..TAG_BYTES].copy_from_slice(tag.expect("a datagram is short").as_ref());
        if self.next.count.is_multiple_of(1 << EPOCH_BITS) {
            self.key = self.next.key_id().derive(&self.secret);
        }
        Envelope::SIZE + len + TAG_BYTES
    }

    /// Decrypts `datagram` into `out`. `None` if it was changed, has another key, or does not fit. A datagram of an unknown
    /// sender costs a derivation for each of the cluster's keys, and changes nothing unless it is authentic.
    pub fn open<'a>(&mut self, datagram: &[u8], out: &'a mut [u8]) -> Option<&'a [u8]> {
        let envelope = Envelope::get(datagram).filter(|envelope| envelope.version == VERSION)?;
        let sealed = &datagram[Envelope::SIZE..];
        let len = sealed.len().checked_sub(TAG_BYTES)?;
        let (id, out) = (envelope.key_id(), out.get_mut(..sealed.len())?);
        // An attempt that fails overwrites its input.
        let mut opens = |key: &LessSafeKey| {
            out.copy_from_slice(sealed);
            key.open_in_place(envelope.nonce(), Aad::empty(), out).is_ok()
        };
        let known = self.known.iter().find(|(known, _)| *known == id);
        // A sender keeps its salt when it swaps its keys.
        if !known.is_some_and(|(_, key)| opens(key)) {
            self.learn(id, &mut opens)?;
        }
        Some(&out[..len])
    }

    /// Derives the key that `opens` a datagram, and keeps it.
    #[cold]
    fn learn(&mut self, id: KeyId, opens: &mut dyn FnMut(&LessSafeKey) -> bool) -> Option<()> {
        let secrets = [&self.secret].into_iter().chain(&self.second_secret);
        let key = secrets.map(|secret| id.derive(secret)).find(|key| opens(key))?;
        self.known.truncate(KEYS_KEPT - 1);
        self.known.push_front((id, key));
        Some(())
    }
}

fn extract([key, second_key]: &[[u8; 32]; 2]) -> (Prk, Option<Prk>) {
    let label = hkdf::Salt::new(HKDF_SHA256, b"rialto cluster datagram 2");
    (label.extract(key), (second_key != key).then(|| label.extract(second_key)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::hex;
    use std::collections::BTreeSet;

    const TEXT: &[u8] = b"a hidden order";
    const OLD: [u8; 32] = [1; 32];
    const NEW: [u8; 32] = [2; 32];

    fn seal(sender: &mut Cipher) -> Vec<u8> {
        let mut out = [&[0; Envelope::SIZE], TEXT, &[0; TAG_BYTES]].concat();
        assert_eq!(sender.seal(&mut out, TEXT.len()), out.len());
        out
    }

    fn opens(receiver: &mut Cipher, datagram: &[u8]) -> bool {
        receiver.open(datagram, &mut [0; 64]).inspect(|text| assert_eq!(*text, TEXT)).is_some()
    }

    /// The bytes were computed from `cluster.md`, with Python's `cryptography`.
    #[test]
    fn the_last_datagram_of_a_key_and_the_first_of_the_next_have_the_documented_bytes() {
        let mut sender = Cipher::new(&[OLD; 2], 7);
        sender.next.count = (1 << EPOCH_BITS) - 1;
        let datagrams = [seal(&mut sender), seal(&mut sender)];
        assert_eq!(
            datagrams.each_ref().map(|bytes| hex(bytes)),
            [
                "0207000000000000000000000000000000ffff3f0000000000e3c39027ae47a07af09e87d7b6c0ccf0ffd517371974d1d786fcaac98672",
                "02070000000000000000000000000000000000400000000000c23eb0f2cbb9c86fb7a3c3c6891c804d575559c4d6c328364acaf84a30ae"
            ]
        );
        let mut receiver = Cipher::new(&[OLD; 2], 8);
        assert!([0, 1, 0].iter().all(|at| opens(&mut receiver, &datagrams[*at])));
    }

    #[test]
    fn no_changed_shortened_or_lengthened_datagram_opens() {
        let (datagram, mut receiver) =
            (seal(&mut Cipher::new(&[OLD; 2], 7)), Cipher::new(&[OLD; 2], 8));
        assert!(opens(&mut receiver, &datagram));
        for bit in 0..8 * datagram.len() {
            let mut changed = datagram.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(!opens(&mut receiver, &changed), "bit {bit}");
        }
        for len in (0..200).filter(|len| *len != datagram.len()) {
            let mut changed = datagram.clone();
            changed.resize(len, 0);
            assert!(!opens(&mut receiver, &changed), "{len} bytes");
        }
        assert_eq!(receiver.known.len(), 1, "only an authentic datagram takes a place");
    }

    /// The same key and nonce would give the same bytes for the same text.
    #[test]
    fn no_nonce_repeats_after_a_restart_or_a_key_that_returns() {
        let mut seen = BTreeSet::new();
        for salt in [7, 8, 7 + (1 << 127)] {
            let mut sender = Cipher::new(&[OLD; 2], salt);
            for key in [OLD, OLD, NEW, OLD] {
                sender.set_keys(&[key; 2]);
                assert!(seen.insert(seal(&mut sender).split_off(Envelope::SIZE)));
            }
        }
    }

    #[test]
    fn the_key_changes_in_three_steps_and_then_the_old_one_opens_nothing() {
        let (mut sender, mut receiver) = (Cipher::new(&[OLD; 2], 7), Cipher::new(&[OLD; 2], 8));
        let recorded = seal(&mut sender);
        assert!(opens(&mut receiver, &recorded));
        for keys in [[OLD, NEW], [NEW, OLD], [NEW, NEW]] {
            sender.set_keys(&keys);
            assert!(opens(&mut receiver, &seal(&mut sender)), "the sender is a step ahead");
            assert!(opens(&mut sender, &seal(&mut receiver)), "the sender is a step behind");
            assert!(opens(&mut receiver, &recorded));
            receiver.set_keys(&keys);
        }
        assert!(!opens(&mut receiver, &recorded));
    }

    #[test]
    fn a_sender_is_still_understood_when_many_others_have_displaced_its_key() {
        let (mut sender, mut receiver) = (Cipher::new(&[OLD; 2], 0), Cipher::new(&[OLD; 2], 1));
        let capacity = receiver.known.capacity();
        for salt in 2..3 * KEYS_KEPT as u128 {
            assert!(opens(&mut receiver, &seal(&mut sender)));
            assert!(opens(&mut receiver, &seal(&mut Cipher::new(&[OLD; 2], salt))));
        }
        assert_eq!(receiver.known.capacity(), capacity);
    }
}
