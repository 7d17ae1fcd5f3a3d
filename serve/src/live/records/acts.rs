//! The acts of a day, from their events, in a form that can be saved.

use rialto_base::types::Seq;
use rialto_exchange::act::{Journal, Record, Recorder};
use rialto_exchange::event::EventBody;
use rialto_exchange::genesis::Genesis;
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;

/// See the module's head.
pub(super) struct Acts {
    recorder: Recorder,
    pub journal: Journal,
    /// Orders that an act has canceled, by its number.
    pub swept: BTreeMap<Seq, u32>,
}

/// The bytes of all records, and `swept`.
type Saved = (Vec<u8>, BTreeMap<Seq, u32>);

impl Acts {
    pub fn new(genesis: &Genesis) -> Acts {
        Acts {
            recorder: Recorder::default(),
            journal: Journal::of(genesis),
            swept: BTreeMap::new(),
        }
    }

    /// Takes the next event, of any kind. Returns the record that it completes.
    pub fn take(&mut self, event: &EventBody) -> Option<Record> {
        match event {
            EventBody::Swept(swept) => drop(self.swept.insert(swept.act, swept.count)),
            EventBody::Looked(looked) => self.journal.follow_part(looked),
            _ => {}
        }
        self.recorder.take(event).inspect(|record| self.journal.push(*record))
    }

    /// Fills new ones. `None` when the bytes are no records.
    pub fn restored(mut self, (records, swept): Saved) -> Option<Acts> {
        let (records, []) = records.as_chunks() else { return None };
        for bytes in records {
            self.journal.push(Record::read(bytes)?);
        }
        Some(Acts { swept, ..self })
    }
}

impl Serialize for Acts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let records: Vec<u8> = self.journal.records().iter().flat_map(Record::bytes).collect();
        (records, &self.swept).serialize(to)
    }
}
