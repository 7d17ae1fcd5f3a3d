//! The place of a day in the audit chain (`docs/audit.md`). `apply` does not read it.

use rialto_base::types::Alpha;

/// The day before, in the audit chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Link {
    /// Name of that day's directory; blank if there was none.
    pub day: Alpha<12>,
    /// The digest of its seal; zeros if it had none.
    pub digest: [u8; 32],
}

impl Link {
    /// Of a venue's first day.
    pub const NONE: Link = Link { day: Alpha::BLANK, digest: [0; 32] };

    /// True if the day before had a seal.
    pub fn is_sealed(&self) -> bool {
        self.digest != [0; 32]
    }
}

/// The format of a day's seal. Genesis has it, so that all nodes of a cluster sign the same statement.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum SealFormat {
    /// One hash for each command.
    #[default]
    One = 1,
    /// One hash for each piece of many commands. From core version 5 on.
    Two = 2,
}
