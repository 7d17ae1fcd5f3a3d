//! The hash over a day's commands, in both formats of `docs/audit.md`.
//!
//! Commands are hashed in pieces, and each piece begins with the hash of the one before. A piece of seal 1 is one command, and
//! costs two or three blocks of SHA-256. One of seal 2 has [`PIECE_COMMANDS`], and a command costs half as many.

use rialto_base::limits::Limit;
use rialto_exchange::genesis::SealFormat;
use rialto_store::{HEADER_BYTES, Record};
use ring::digest::{Context, SHA256};

/// Commands in a piece of seal 2.
const PIECE_COMMANDS: u64 = Limit::SealPiece.product() as u64;
/// Bytes that are gathered for one call of the hash function.
const GATHERED_BYTES: usize = 16 << 10;

/// The hash over the first commands of a day. The default is that of seal 1 over none.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// How it is made.
    pub format: SealFormat,
    /// How many commands.
    pub commands: u64,
    /// The hash of the last piece, which may be incomplete.
    pub hash: [u8; 32],
    /// The hash of the last complete piece, from which a sealer continues. With seal 1 it equals `hash`.
    pub whole: [u8; 32],
}

impl Progress {
    /// Over no command.
    pub fn none(format: SealFormat) -> Progress {
        Progress { format, ..Progress::default() }
    }

    fn piece_commands(&self) -> u64 {
        if self.format == SealFormat::One { 1 } else { PIECE_COMMANDS }
    }
}

/// Takes the commands of a day in their order.
pub struct Hasher {
    /// Up to the last complete piece.
    pieces: Progress,
    commands: u64,
    /// Of the piece that is being made: what is hashed, and what follows that.
    context: Context,
    gathered: Vec<u8>,
}

impl Hasher {
    /// Continues behind the last complete piece of `progress`. So it may need some of those commands again.
    pub fn behind(progress: Progress) -> Hasher {
        let commands = progress.commands - progress.commands % progress.piece_commands();
        let pieces = Progress { commands, hash: progress.whole, ..progress };
        Hasher { pieces, commands, context: Context::new(&SHA256), gathered: pieces.whole.into() }
    }

    /// How many commands it has.
    pub fn commands(&self) -> u64 {
        self.commands
    }

    /// True if its last command has completed a piece of seal 2.
    pub(super) fn is_at_end_of_piece(&self) -> bool {
        self.pieces.format != SealFormat::One && self.commands == self.pieces.commands
    }

    /// Takes the next command: the bytes of its record that the record's checksum covers. Seal 2 puts the record's length
    /// before them. O(its length).
    pub fn add(&mut self, record: &Record<'_>) {
        let bytes = &mut self.gathered;
        if self.pieces.format != SealFormat::One {
            bytes.extend(((HEADER_BYTES + record.payload.len()) as u32).to_le_bytes());
        }
        bytes.extend(record.seq.0.to_le_bytes());
        bytes.extend(record.time.0.to_le_bytes());
        bytes.extend(record.term.to_le_bytes());
        bytes.extend(record.kind.to_le_bytes());
        bytes.extend(record.flags.to_le_bytes());
        bytes.extend_from_slice(record.payload);
        self.commands += 1;
        if self.commands - self.pieces.commands == self.pieces.piece_commands() {
            let hash = finish(std::mem::replace(&mut self.context, Context::new(&SHA256)), bytes);
            self.pieces = Progress { commands: self.commands, hash, whole: hash, ..self.pieces };
            bytes.clear();
            bytes.extend(hash);
        } else if bytes.len() >= GATHERED_BYTES {
            self.context.update(bytes);
            bytes.clear();
        }
    }

    /// The hash over all that it has. Hashes up to 16 KiB.
    pub fn progress(&self) -> Progress {
        if self.commands == self.pieces.commands {
            return self.pieces;
        }
        Progress {
            commands: self.commands,
            hash: finish(self.context.clone(), &self.gathered),
            ..self.pieces
        }
    }
}

fn finish(mut context: Context, rest: &[u8]) -> [u8; 32] {
    context.update(rest);
    context.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Nanos, Seq};
    use sha2::{Digest, Sha256};

    const PAYLOAD: [u8; 50] = [7; 50];

    fn hashed(from: Progress, through: u64) -> Progress {
        let mut hasher = Hasher::behind(from);
        for seq in hasher.commands() + 1..=through {
            let payload = &PAYLOAD[..seq as usize % 50];
            hasher.add(&Record {
                seq: Seq(seq),
                time: Nanos(9),
                term: 1,
                kind: 2,
                flags: 0,
                payload,
                position: 0,
            });
        }
        hasher.progress()
    }

    /// As docs/audit.md words it, with another SHA-256.
    fn expected(format: SealFormat, commands: u64) -> [u8; 32] {
        let command = |seq: u64| {
            let (payload, rest) = (&PAYLOAD[..seq as usize % 50], [1, 0, 0, 0, 2, 0, 0, 0]);
            let length = (32 + payload.len() as u32).to_le_bytes();
            let length = if format == SealFormat::One { &[][..] } else { &length };
            [length, &seq.to_le_bytes(), &9u64.to_le_bytes(), &rest, payload].concat()
        };
        let commands = Vec::from_iter((1..=commands).map(command));
        let pieces = commands.chunks(if format == SealFormat::One { 1 } else { 1_024 });
        pieces.fold([0; 32], |hash, piece| {
            Sha256::digest([&hash[..], &piece.concat()].concat()).into()
        })
    }

    #[test]
    fn the_hash_does_not_depend_on_where_a_sealer_has_stopped() {
        for format in [SealFormat::One, SealFormat::Two] {
            for commands in [0, 1, 1_023, 1_024, 1_025, 2_500] {
                let whole = hashed(Progress::none(format), commands);
                assert_eq!((whole.commands, whole.hash), (commands, expected(format, commands)));
                for stop in [0, 700, 1_024, 2_049].into_iter().filter(|stop| *stop <= commands) {
                    assert_eq!(hashed(hashed(Progress::none(format), stop), commands), whole);
                }
            }
        }
    }
}
