//! What an act asks for, as commands and events carry it. Programs name these types through `act`.

mod busts;
mod deed;
mod short_test;
mod values;

pub use busts::{MatchRange, Standing};
pub use deed::{Deed, Packed, Party, SERVICES_KEY_NUMBER};
pub use short_test::ShortTest;
pub use values::*;

layout! {
    /// The payload of an act's command.
    pub struct Act: 240 {
        /// Drawn at random by the sender. A second act of this operator with this id is ignored.
        0 id: u64,
        /// Who signed it.
        8 by: Operator,
        /// The firm whose risk officer that is; blank for an operator of the venue.
        24 member: FirmName,
        /// How long the deed waits for a second person if it needs one, s. 0 = the venue asks for none.
        28 lapse_seconds: u32,
        /// What is asked for.
        32 deed: Packed,
        /// The reason.
        112 why: Why,
    }
}

impl Act {
    /// The payload, for `Command::Act`.
    pub fn bytes(&self) -> [u8; Act::SIZE] {
        let mut bytes = [0; Act::SIZE];
        self.put(&mut bytes);
        bytes
    }
}
