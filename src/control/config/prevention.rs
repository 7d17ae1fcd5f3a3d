//! The keys `self_match` and `self_match_scope` of `[venue]` and `[[firm]]`.
//!
//! Consumes those keys; produces each firm's default prevention, and which firms have it by account. Must not know orders.

use super::table::Section;
use rialto_base::types::Alpha;
use rialto_exchange::act::Prevention;
use std::collections::BTreeSet;

/// What a firm has unless its own keys say otherwise. The default is what a file without the keys means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PreventionKeys {
    /// `self_match`.
    pub mode: Prevention,
    /// `self_match_scope = "account"`.
    pub by_account: bool,
    /// `self_match_scope` stands in this table, or in `[venue]`.
    has_written_scope: bool,
}

impl Default for PreventionKeys {
    fn default() -> PreventionKeys {
        PreventionKeys { mode: Prevention::Newest, by_account: true, has_written_scope: false }
    }
}

/// The venue's keys, and the firms whose scope differs from them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PreventionConfig {
    /// Of `[venue]`.
    pub venue: PreventionKeys,
    /// The firms with the other scope.
    pub other_scope: BTreeSet<Alpha<4>>,
}

impl PreventionConfig {
    /// True when the firm's prevention holds only within an account or a named group. `None`: a firm that an act adds.
    pub fn is_by_account(&self, firm: Option<Alpha<4>>) -> bool {
        self.venue.by_account != firm.is_some_and(|firm| self.other_scope.contains(&firm))
    }
}

/// `self_match`; `None` if it has a fault.
pub(super) fn read_mode(s: &mut Section, default: Prevention) -> Option<Prevention> {
    let names: Vec<String> = Prevention::ALL.iter().map(|p| format!("{:?}", p.text())).collect();
    let allowed = format!("must be one of {}", names.join(", "));
    s.text_with("self_match", Some(default), &allowed, |text| {
        Prevention::ALL.iter().copied().find(|prevention| prevention.text() == text)
    })
}

/// Both keys; `None` if one has a fault.
///
/// The default scope lets two customers of a broker trade with each other. Whoever writes a mode and no scope asks for more than
/// the default, and gets it for the whole firm.
pub(super) fn read_keys(s: &mut Section, default: PreventionKeys) -> Option<PreventionKeys> {
    let by_account = default.by_account && (default.has_written_scope || !s.has("self_match"));
    let has_written_scope = default.has_written_scope || s.has("self_match_scope");
    let mode = read_mode(s, default.mode);
    let allowed = "must be \"firm\" or \"account\"";
    let by_account = s.text_with("self_match_scope", Some(by_account), allowed, |text| {
        ["firm", "account"].contains(&text).then_some(text == "account")
    });
    Some(PreventionKeys { mode: mode?, by_account: by_account?, has_written_scope })
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use crate::config::Config;
    use rialto_base::testing::MustReplace;
    use rialto_base::types::Alpha;

    #[test]
    fn a_written_mode_without_a_scope_holds_for_the_whole_firm() {
        let (mode, scope) = ("self_match = \"oldest\"", "self_match_scope = \"account\"");
        for (of_venue, of_firm, by_account) in [
            ("", "", true),
            (mode, "", false),
            ("", mode, false),
            (scope, mode, true),
            (mode, scope, true),
            ("self_match_scope = \"firm\"", "", false),
        ] {
            let text = include_str!("../../../rialto.toml")
                .must_replace("\n[venue]\n", &format!("\n[venue]\n{of_venue}\n"))
                .must_replace("name = \"ALFA\"\n", &format!("name = \"ALFA\"\n{of_firm}\n"));
            let prevention = Config::parse("x.toml".as_ref(), &text).unwrap().prevention;
            assert_eq!(
                prevention.is_by_account(Alpha::new("ALFA")),
                by_account,
                "{of_venue}, {of_firm}"
            );
        }
    }
}
