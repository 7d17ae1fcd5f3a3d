//! All codecs of the two ports behind one function, for tests with mutants. A node does not use it.

use super::cipher::{Cipher, Envelope, TAG_BYTES};
use super::entry::Entry;
use super::fetch::{Answer, Ask};
use super::link::{Form, Head, Kind, put};
use super::message;
use super::notice::{Death, FeedPosition};
use super::report::{Instruction, Report};

pub use super::link::BODY_BYTES_MAX;

/// Decodes the head and body of a decrypted datagram, and encodes it again into `out`, which holds the longest one. Gives `found` the name
/// of each part. Returns the length in `out`; `None` if a node would count the datagram as malformed.
pub fn recode(bytes: &[u8], out: &mut [u8], mut found: impl FnMut(&'static str)) -> Option<usize> {
    let (head, body) = Head::split(Form::Encrypted, bytes)?;
    head.put(out);
    let out = &mut out[Head::SIZE..];
    let (name, len) = match head.kind {
        Kind::Raft => {
            let (message, file) = message::decode(body, &mut message::EntryPool::default())?;
            for entry in &message.entries {
                found(entry_name(&Entry::decode(message::bytes_of(entry))?));
            }
            let len = message::encode(&message, file, out);
            (RAFT[usize::from(out[0])], len)
        }
        Kind::Answer => {
            let answer = Answer::decode(body)?;
            let name = match answer {
                Answer::Records(..) => "answer: records",
                Answer::Day(_) => "answer: day",
                Answer::End(..) => "answer: end",
                Answer::Void(..) => "answer: void",
                Answer::Foreign(_) => "answer: foreign",
                Answer::Unavailable(_) => "answer: unavailable",
            };
            (name, answer.encode(out))
        }
        Kind::Ask => ("ask", put(Ask::get(body)?, out)),
        Kind::Report => ("report", put(Report::get(body)?, out)),
        Kind::Query => ("query", 0),
        Kind::Instruction => ("instruction", put(Instruction::get(body)?, out)),
        Kind::Notice => ("notice", put(Death::get(body)?, out)),
        Kind::FeedPosition => ("feed position", put(FeedPosition::get(body)?, out)),
    };
    found(name);
    Some(Head::SIZE + len)
}

/// In the order of the types' numbers.
const RAFT: [&str; message::TYPES.len()] = [
    "append",
    "append response",
    "heartbeat",
    "heartbeat response",
    "pre-vote",
    "pre-vote response",
    "vote",
    "vote response",
    "snapshot",
    "timeout now",
];

/// Also reads what a node reads of an entry when it applies it.
fn entry_name(entry: &Entry<'_>) -> &'static str {
    if let Entry::Commands(batch) | Entry::Genesis(batch) = entry {
        assert_eq!(batch.commands(1).count(), usize::from(batch.head.count));
    }
    std::hint::black_box(entry.place());
    match entry {
        Entry::Empty => "entry: empty",
        Entry::Commands(_) => "entry: commands",
        Entry::Genesis(_) => "entry: genesis",
        Entry::Open(_) => "entry: open",
        Entry::Close(_) => "entry: close",
        Entry::Voters(_) => "entry: voters",
    }
}

/// Encrypts and decrypts datagrams as a port does.
pub struct Keyring(Cipher);

impl Keyring {
    /// With this `cluster.key`. No other sender may have the same `salt`.
    pub fn new(key: &[u8; 32], salt: u128) -> Keyring {
        Keyring(Cipher::new(&[*key; 2], salt))
    }

    /// The datagram with this head and body.
    pub fn encrypt(&mut self, text: &[u8]) -> Vec<u8> {
        let mut datagram = [&[0; Envelope::SIZE], text, &[0; TAG_BYTES]].concat();
        self.0.seal(&mut datagram, text.len());
        datagram
    }

    /// Head and body; `None` unless the datagram is encrypted with the key.
    pub fn decrypt(&mut self, datagram: &[u8]) -> Option<Vec<u8>> {
        self.0.open(datagram, &mut vec![0; datagram.len()]).map(Vec::from)
    }
}
