//! The encryption of the admin port's datagrams.
//!
//! A client draws an ephemeral X25519 key, and agrees on a secret with the venue's lasting one. HKDF-SHA256 makes a key for
//! ChaCha20-Poly1305 of it. So only the venue reads a request, and only the venue can have made an answer that opens. Who has
//! asked, the operator's signature inside the request says. Must not know what a datagram asks for.
//!
//! Several nodes, and a node after a restart, answer under the same key, and share no counter. So a nonce is an HMAC of all that
//! its datagram says. It repeats only if the whole datagram does, or with a chance of 2^-96 for each pair.

use super::wire::{Datagram, Head, NONCE_BYTES};
use crate::config::Config;
use rialto_exchange::act::Operator;
use rialto_replay::guard::signature::SIGNATURE_BYTES;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce};
use ring::{hkdf, hmac};
use x25519_dalek::{PublicKey, StaticSecret};

/// The lasting key of the admin port.
pub struct VenueKey {
    secret: StaticSecret,
    public: [u8; 32],
}

impl VenueKey {
    /// Of `admin.key`, or of the secret key of an operator that the configuration has.
    pub fn new(secret: &[u8; 32]) -> VenueKey {
        let mut bytes = [0; 32];
        let input = hkdf::Salt::new(hkdf::HKDF_SHA256, b"rialto admin venue key").extract(secret);
        input
            .expand(&[], hkdf::HKDF_SHA256)
            .and_then(|key| key.fill(&mut bytes))
            .expect("one block of SHA-256");
        let secret = StaticSecret::from(bytes);
        VenueKey { public: PublicKey::from(&secret).to_bytes(), secret }
    }

    /// The public key to which `operator` encrypts requests to the venue of `config`, unless the key file names one.
    /// `None` if it follows from the operator's secret key.
    pub fn of(config: &Config, operator: Operator) -> Option<[u8; 32]> {
        let admin = config.admin.as_ref()?;
        let is_public = admin.operator(&operator.text())?.is_public;
        admin.key.filter(|_| is_public).map(|key| VenueKey::new(&key).public)
    }

    /// What an operator's key file names.
    pub fn public(&self) -> [u8; 32] {
        self.public
    }

    /// The venue's end of a channel. `None` for a key of low order. One X25519.
    pub fn channel(&self, ephemeral: [u8; 32]) -> Option<Channel> {
        Channel::new(&self.secret, ephemeral, [ephemeral, self.public])
    }
}

/// The keys that one client shares with the venue.
#[derive(Clone)]
pub struct Channel {
    ephemeral: [u8; 32],
    key: LessSafeKey,
    nonce_key: hmac::Key,
}

impl Channel {
    /// The client's end, to the venue with this public key. `random`: 32 fresh random bytes. `None` for a key of low order.
    pub fn to(venue: [u8; 32], random: [u8; 32]) -> Option<Channel> {
        let secret = StaticSecret::from(random);
        Channel::new(&secret, venue, [PublicKey::from(&secret).to_bytes(), venue])
    }

    fn new(
        own: &StaticSecret,
        other: [u8; 32],
        [ephemeral, venue]: [[u8; 32]; 2],
    ) -> Option<Channel> {
        let shared = Some(own.diffie_hellman(&other.into())).filter(|it| it.was_contributory())?;
        let input =
            hkdf::Salt::new(hkdf::HKDF_SHA256, b"rialto admin channel").extract(shared.as_bytes());
        let key = input.expand(&[b"key", &ephemeral, &venue], &CHACHA20_POLY1305).ok()?.into();
        let nonce_key =
            input.expand(&[b"nonce", &ephemeral, &venue], hmac::HMAC_SHA256).ok()?.into();
        Some(Channel { ephemeral, key: LessSafeKey::new(key), nonce_key })
    }

    /// The client's public key, which each datagram of the channel has.
    pub fn ephemeral(&self) -> [u8; 32] {
        self.ephemeral
    }

    /// What an operator signs to ask with `head` and `body`. The signature fits no other channel.
    pub fn message(&self, head: &Head, body: &[u8]) -> Vec<u8> {
        head.with(&[&self.ephemeral, body].concat())
    }

    /// A request. `sign` gets its [`Channel::message`].
    pub fn request(
        &self,
        head: &Head,
        body: &[u8],
        sign: impl FnOnce(&[u8]) -> [u8; SIGNATURE_BYTES],
    ) -> Vec<u8> {
        self.seal(head, &[body, &sign(&self.message(head, body))].concat())
    }

    /// The datagram with this head, and `content` encrypted.
    pub fn seal(&self, head: &Head, content: &[u8]) -> Vec<u8> {
        let tag = hmac::sign(&self.nonce_key, &self.message(head, content));
        let nonce: [u8; NONCE_BYTES] = *tag.as_ref().first_chunk().expect("32 bytes");
        let (clear, mut sealed) = (head.with(&self.ephemeral), content.to_vec());
        (self.key.seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(&clear),
            &mut sealed,
        ))
        .expect("a datagram is far below the cipher's limit");
        [&clear[..], &nonce, &sealed].concat()
    }

    /// The content of a datagram; `None` unless it was sealed in this channel, and is unchanged.
    pub fn open(&self, datagram: &Datagram) -> Option<Vec<u8>> {
        let (nonce, mut sealed) =
            (Nonce::assume_unique_for_key(datagram.nonce), datagram.sealed.to_vec());
        Some(self.key.open_in_place(nonce, Aad::from(datagram.clear), &mut sealed).ok()?.to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::wire::{REQUEST, Topic};
    use rialto_base::types::Alpha;

    #[test]
    fn only_the_venue_opens_a_datagram_and_only_an_unchanged_one() {
        let [venue, other] = [1, 2].map(|byte| VenueKey::new(&[byte; 32]));
        let client = Channel::to(venue.public(), [3; 32]).unwrap();
        let head = Head::request(Topic::Act, Alpha::new("ANNA").unwrap(), 5, 6);
        let open = |venue: &VenueKey, bytes: &[u8]| {
            let datagram = Datagram::read(bytes, REQUEST)?;
            venue.channel(datagram.ephemeral)?.open(&datagram)
        };
        let sealed = client.seal(&head, b"account 10000002");
        assert!(!sealed.windows(8).any(|bytes| bytes == b"10000002"));
        assert_eq!(open(&venue, &sealed).unwrap(), b"account 10000002");
        assert_eq!(open(&other, &sealed), None);
        for at in 0..sealed.len() {
            let mut changed = sealed.clone();
            changed[at] ^= 1;
            assert_eq!(
                [open(&venue, &changed), open(&venue, &sealed[..at])],
                [None, None],
                "byte {at}"
            );
        }
        assert!(venue.channel([0; 32]).is_none() && Channel::to([0; 32], [3; 32]).is_none());
    }

    #[test]
    fn datagrams_that_differ_have_different_nonces() {
        let client = Channel::to(VenueKey::new(&[1; 32]).public(), [3; 32]).unwrap();
        let head = Head::request(Topic::Act, Alpha::new("ANNA").unwrap(), 5, 6);
        let nonce =
            |head, content| Datagram::read(&client.seal(head, content), REQUEST).unwrap().nonce;
        let later = Head { cursor: 1, ..head };
        let nonces = [nonce(&head, b"a"), nonce(&head, b"b"), nonce(&later, b"a")];
        assert_eq!(std::collections::BTreeSet::from(nonces).len(), 3);
    }
}
