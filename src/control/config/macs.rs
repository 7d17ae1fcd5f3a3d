//! Which sessions must use the packet MAC: `require_mac` in `[gateway]` and in each `[[session]]`.

use rialto_base::types::User;
use std::collections::BTreeMap;

/// The sessions whose logins are refused without the packet MAC.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct RequiredMacs {
    /// `gateway.require_mac`: for each session without a key of its own, also for one that an act adds.
    pub by_default: bool,
    /// The sessions that differ from that.
    pub(super) exceptions: BTreeMap<User, bool>,
}

impl RequiredMacs {
    /// Whether the session of `user` needs it. O(log sessions).
    pub fn of(&self, user: &User) -> bool {
        self.exceptions.get(user).copied().unwrap_or(self.by_default)
    }
}
