//! The file of numbers as release 0.3 wrote it: record N is message N of its day.

use super::{Body, Content, Counts, Mark, Repeats, Sent, SequenceState};
use crate::disk::saved::{decode, encode};
use crate::protocols::gateways::spool::{self, Spool};
use rialto_base::types::Nanos;
use serde::Deserialize;
use std::path::Path;

#[derive(Deserialize)]
enum FirstContent {
    Session,
    Report(u64),
    /// MsgType, all values, and each tag with the end of its value.
    Answer(char, String, Vec<(u32, usize)>),
}

/// Time; the client's last number, the last report, and the last one that may be a repeat; content.
type FirstSent = (Nanos, [u64; 3], FirstContent);

/// If there is a file at `path`, its records take the place of those in `spool`. It is removed when they are written. That
/// release asked for no confirmation, so what it has sent counts as delivered.
pub fn convert(path: &Path, day: u32, spool: &mut Spool) {
    if !path.exists() {
        return;
    }
    spool.clear();
    let mut is_whole = true;
    spool::scan(path, u64::MAX, |record| {
        let sent = decode::<FirstSent>(record).filter(|_| is_whole);
        is_whole = sent.is_some();
        let Some((time, [received, reported, old], content)) = sent else { return };
        let content = match content {
            FirstContent::Session => Content::Session,
            FirstContent::Report(number) => Content::Report(number as i64),
            FirstContent::Answer(kind, values, ends) => {
                let (mut body, mut start) = (Body::new(kind), 0);
                for (tag, end) in ends {
                    body = body.with_some(tag, values.get(std::mem::replace(&mut start, end)..end));
                }
                Content::Answer(body)
            }
        };
        let (reported, last_sent) = (reported as i64, spool.last() + 1);
        let state = SequenceState {
            run: 0,
            day,
            last_sent,
            reported,
            confirmed: Mark { reported, received },
        };
        let counts = Counts {
            state,
            received,
            repeats: Repeats { position: old as i64, time: Nanos(0) },
            ..Counts::default()
        };
        spool.push(&encode(&Sent { time, counts, content }));
    });
    if let Err(error) = spool.sync().and_then(|()| std::fs::remove_file(path)) {
        tracing::warn!("{}: cannot be converted: {error}", path.display());
    }
}

#[cfg(test)]
mod tests {
    use super::super::Numbers;
    use super::*;

    #[test]
    fn the_numbers_of_release_0_3_continue() {
        let dir = tempfile::tempdir().unwrap();
        let files = dir.path().join("fix-A");
        let mut old = Spool::open(files.with_extension("numbers"), 0, |_| {});
        let records: [&[u8]; 3] = [
            b"\x07\x01\x00\x01\x00",
            b"\x08\x02\x01\x01\x01\x01",
            b"\x09\x03\x01\x01\x02\x01j\x033no\x02\x2d\x01\x3a\x03",
        ];
        records.iter().for_each(|record| old.push(record));
        old.flush().unwrap();
        for _ in 0..2 {
            let mut numbers = Numbers::open(&files, 77);
            let Counts { state, received, repeats, .. } = numbers.counts;
            assert_eq!(
                (state.last_sent, state.reported, state.day, received, repeats.position),
                (3, 1, 77, 3, 1)
            );
            assert!(matches!(numbers.sent(2).unwrap().content, Content::Report(1)));
            let Sent { time: Nanos(9), content: Content::Answer(body), .. } =
                numbers.sent(3).unwrap()
            else {
                panic!()
            };
            assert_eq!(body, Body::new('j').with(45, 3).with(58, "no"));
        }
    }
}
