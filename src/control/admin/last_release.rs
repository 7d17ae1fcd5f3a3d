//! The datagrams of a node of release 0.6.0, so that an upgrade can be steered: version 1, in clear, with an HMAC under the
//! operator's secret key.
//!
//! Only clients have them. A node gets a request in this form only after it has answered a probe, which has no content, with the
//! right HMAC. A node of this release answers no probe. So nobody on the network can make a client give up encryption.

use super::wire::{ANSWER, Denial, Head, Settled, Topic, Wish};
use ring::hmac;

const VERSION: u8 = 1;
const MAC_BYTES: usize = 32;

/// An operator's secret key.
pub(super) struct LastRelease(hmac::Key);

impl LastRelease {
    pub fn new(secret: &[u8; 32]) -> LastRelease {
        LastRelease(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }

    pub fn request(&self, head: &Head, body: &[u8]) -> Vec<u8> {
        let bytes = Head { version: VERSION, ..*head }.with(body);
        [&bytes[..], hmac::sign(&self.0, &bytes).as_ref()].concat()
    }

    /// Asks a node whether it is of that release. Its nonce is the complement of that of `head`.
    pub fn probe(&self, head: &Head) -> Vec<u8> {
        let probe = Head::request(Topic::Venue, head.operator, 0, !head.nonce);
        self.request(&Head { time: head.time, ..probe }, &[])
    }

    /// Head and body of an answer with the right HMAC. `asked`: the body of its request.
    pub fn answer(&self, bytes: &[u8], asked: &[u8]) -> Option<(Head, Vec<u8>)> {
        let (covered, mac) = bytes.split_last_chunk::<MAC_BYTES>()?;
        let head =
            Head::get(covered).filter(|head| (head.version, head.kind) == (VERSION, ANSWER))?;
        hmac::verify(&self.0, covered, mac).ok()?;
        let mut body = covered[Head::SIZE..].to_vec();
        // The rows of a Show have 40 bytes each, so they never have the length of an act's answer.
        let is_of_act = body.len() == Settled::SIZE + rialto_exchange::act::Record::SIZE;
        if let (Some(wish), Some(settled)) =
            (Wish::get(asked), Settled::get(&body).filter(|_| is_of_act))
        {
            let input = [&b"rialto admin key"[..], &head.day.to_le_bytes(), &wish.id.to_le_bytes()];
            let mask = hmac::sign(&self.0, &input.concat());
            let key = std::array::from_fn(|at| settled.key[at] ^ mask.as_ref()[at]);
            Settled { key, ..settled }.put(&mut body);
        }
        Some((head, body))
    }
}

/// The head of `bytes` if they say, in either version, that the venue does not know the key. That answer cannot be authenticated.
pub(super) fn wrong_key(bytes: &[u8]) -> Option<Head> {
    Head::get(bytes).filter(|head| (head.kind, head.denial) == (ANSWER, Denial::Key as u8))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::{Client, Transport, Venue};
    use rialto_base::clock::{Clock, ManualClock};
    use rialto_base::types::{Alpha, Nanos};
    use rialto_exchange::act::{Deed, Why};
    use std::cell::RefCell;
    use std::net::SocketAddrV4;

    /// A node that answers version 1 with an HMAC under `key`, and notes all that it gets.
    struct Node<'a> {
        key: [u8; 32],
        clock: ManualClock,
        got: &'a RefCell<Vec<Vec<u8>>>,
        answer: Option<(Vec<u8>, SocketAddrV4)>,
    }

    impl Transport for Node<'_> {
        fn clock(&self) -> &dyn Clock {
            &self.clock
        }

        fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) -> std::io::Result<()> {
            self.got.borrow_mut().push(bytes.to_vec());
            if let Some(head) = Head::get(bytes).filter(|head| head.version == VERSION) {
                let denial =
                    if head.topic == Topic::Venue as u8 { 0 } else { Denial::NoRoom as u8 };
                let head = Head { kind: ANSWER, denial, ..head };
                self.answer =
                    Some((LastRelease::new(&self.key).request(&head, &[0; Venue::SIZE]), to));
            }
            Ok(())
        }

        fn receive(&mut self, wait_ns: u64) -> std::io::Result<Option<(Vec<u8>, SocketAddrV4)>> {
            self.clock.advance(wait_ns / 2 + 1);
            Ok(self.answer.take())
        }
    }

    #[test]
    fn only_a_node_that_has_the_secret_key_gets_an_act_in_clear() {
        for (key, is_reached) in [([1; 32], true), ([2; 32], false)] {
            let got = RefCell::default();
            let node = Node { key, clock: ManualClock::new(Nanos(1)), got: &got, answer: None };
            let mut client = Client::over(
                node,
                vec!["10.0.0.1:9".parse().unwrap()],
                Alpha(*b"ANNA            "),
                [1; 32],
            );
            let error = client.act(1, Deed::Close {}, Why::new("a secret").unwrap()).unwrap_err();
            assert_eq!(error.to_string() == Denial::NoRoom.to_string(), is_reached, "{error}");
            let is_clear = |bytes: &Vec<u8>| bytes.windows(8).any(|text| text == b"a secret");
            assert_eq!(got.borrow().iter().any(is_clear), is_reached);
        }
    }
}
