//! Recorded order flow in any of its formats: the command CSV, or a feed in a [`Recording`].

use super::itch::FeedFlow;
use super::{CommandReader, FlowCommand};
use crate::recording::{Found, Recording, RecordingError};
use rialto_base::types::Symbol;
use rialto_control::csv_table::FlowFileError;
use std::path::Path;

/// The commands of a file, as a stream. It ends after the first error.
pub struct FlowFile(Format);

enum Format {
    Table(CommandReader),
    Feed(FeedFlow),
}

impl FlowFile {
    /// Opens a file, plain or gzipped, or a day's directory. Its content gives its format.
    pub fn open(path: &Path) -> Result<FlowFile, RecordingError> {
        Ok(FlowFile(match Recording::find(path, None)? {
            Found::Feed(recording) => Format::Feed(FeedFlow::new(recording)),
            Found::Text(text) => {
                let rows =
                    CommandReader::new(&path.display().to_string(), text).map_err(|mut error| {
                        if let FlowFileError::Line { what, .. } = &mut error {
                            what.push_str(". It is no ITCH file or pcap either");
                        }
                        error
                    });
                Format::Table(rows?)
            }
        }))
    }

    /// The names of [`FlowCommand::symbol`], as far as the file was read. The command CSV has none.
    pub fn symbols(&self) -> &[Symbol] {
        match &self.0 {
            Format::Table(_) => &[],
            Format::Feed(flow) => flow.symbols(),
        }
    }
}

impl Iterator for FlowFile {
    type Item = Result<FlowCommand, RecordingError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.0 {
            Format::Table(rows) => Some(rows.next()?.map_err(Into::into)),
            Format::Feed(flow) => flow.next(),
        }
    }
}
