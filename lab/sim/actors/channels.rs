//! The operators' channels to the admin port. The observers read its datagrams with them, as a packet analyser does with a key log.

use rialto_control::admin::wire::{Datagram, Head};
use rialto_control::admin::{Channel, KeyFile, VenueKey};
use rialto_control::config::Config;
use rialto_exchange::act::Operator;
use rialto_replay::guard::signature::SecretKey;
use std::cell::RefCell;
use std::collections::BTreeMap;

thread_local! {
    /// Of the seed that runs on this thread.
    static KEY_LOG: RefCell<BTreeMap<Operator, Channel>> = RefCell::default();
}

/// What one operator sends with.
pub(super) struct Keys {
    pub channel: Channel,
    pub secret: SecretKey,
}

impl Keys {
    /// Of the operator `name`, who has `secret`.
    pub fn new(config: &Config, name: Operator, secret: [u8; 32]) -> Keys {
        let venue = KeyFile { secret, venue: VenueKey::of(config, name) }.venue_key();
        let channel = Channel::to(venue, secret.map(|byte| !byte)).expect("a key of the venue");
        KEY_LOG.with_borrow_mut(|log| log.insert(name, channel.clone()));
        Keys { channel, secret: SecretKey::new(&secret) }
    }
}

/// Head and content of a datagram of this kind, if it is one of an operator's channel.
pub fn opened(bytes: &[u8], kind: u8) -> Option<(Head, Vec<u8>)> {
    let datagram = Datagram::read(bytes, kind)?;
    let content = KEY_LOG.with_borrow(|log| log.get(&datagram.head.operator)?.open(&datagram));
    Some((datagram.head, content?))
}
