//! Whether an act that an earlier run of a file has done still holds.

use rialto_base::types::Symbol;
use rialto_exchange::act::{Deed, Record};
use rialto_exchange::closing::Setting;
use std::collections::BTreeMap;

/// What becomes of such an act's row.
#[derive(PartialEq, Eq, Debug)]
pub enum Earlier {
    /// It is skipped.
    Holds,
    /// It is sent again: there may be new orders or a new login, and a repeat does no other harm.
    IsRepeated,
    /// The command fails. With the reason, as the end of a sentence.
    Undone(String),
}

/// What a deed sets. A later deed with the same subject replaces it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Setting(Setting),
    NextName(Symbol),
    Price(Symbol),
    ShortTest(Symbol),
}

impl Subject {
    fn of(deed: Deed) -> Option<Subject> {
        match deed {
            Deed::Rename { symbol, .. } | Deed::Delist { symbol, .. } => {
                Some(Subject::NextName(symbol))
            }
            Deed::Price { symbol, .. } => Some(Subject::Price(symbol)),
            Deed::ShortTest { symbol, .. } => Some(Subject::ShortTest(symbol)),
            Deed::Hold { .. } | Deed::Uncross { .. } => None, // calls also begin without an act
            _ => Setting::set_by(&deed).map(|(setting, _)| Subject::Setting(setting)),
        }
    }
}

/// The newest act of the day about each subject.
pub struct Today(BTreeMap<Subject, Record>);

impl Today {
    /// `records`: all of the day, oldest first.
    pub fn new(records: Vec<Record>) -> Today {
        let mut newest = BTreeMap::new();
        let done = records.into_iter().filter(Record::is_done);
        newest.extend(done.filter_map(|record| Some((Subject::of(record.deed)?, record))));
        Today(newest)
    }

    /// `later_rows`: the deeds below it in the file. One of them may replace it. O(log acts), and O(rows) if something has.
    pub fn judge(&self, deed: Deed, mut later_rows: impl Iterator<Item = Deed>) -> Earlier {
        let Some(subject) = Subject::of(deed) else {
            return match deed {
                Deed::Deposit { .. } | Deed::Withdraw { .. } | Deed::Close {} => Earlier::Holds,
                Deed::Cancel { .. } | Deed::Disconnect { .. } => Earlier::IsRepeated,
                _ => Earlier::Undone("it may not hold any more".into()),
            };
        };
        match self.0.get(&subject).filter(|newest| newest.deed.as_asked() != deed.as_asked()) {
            Some(newest)
                if !later_rows.any(|later| Subject::of(later).as_ref() == Some(&subject)) =>
            {
                let Record { acted, deed, .. } = newest;
                Earlier::Undone(format!(
                    "act {} of {} has changed that: {deed}",
                    acted.number.0, acted.by
                ))
            }
            _ => Earlier::Holds,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Alpha, Price};
    use rialto_exchange::act::{Outcome, Target};

    fn judge(today: &[Deed], file: &[Deed]) -> Earlier {
        let done = |deed: &Deed| {
            let mut record = Record::configured(*deed);
            record.acted = record.acted.with(Outcome::Done);
            record
        };
        Today::new(today.iter().map(done).collect()).judge(file[0], file[1..].iter().copied())
    }

    #[test]
    fn an_act_holds_until_another_one_about_its_subject_follows() {
        let (firm, symbol) = (Alpha(*b"ALFA"), Symbol::new("ALPH").unwrap());
        let [right, wrong] =
            [2_500, 25_000].map(|cash| Deed::Dividend { symbol, per_share: Price(cash) });
        for (deed, other) in [
            (Deed::Block { firm, cancel: true, own: false }, Deed::Unblock { firm, own: false }),
            (right, wrong),
            (
                Deed::Rename { symbol, to: Symbol::new("ALFX").unwrap() },
                Deed::Delist { symbol, per_share: Price(0) },
            ),
        ] {
            assert_eq!(judge(&[deed], &[deed]), Earlier::Holds);
            assert!(
                matches!(judge(&[deed, other], &[deed]), Earlier::Undone(why) if why.ends_with(&other.to_string()))
            );
            assert_eq!(judge(&[deed, other, deed], &[deed]), Earlier::Holds);
            assert_eq!(
                judge(&[deed, other], &[deed, other]),
                Earlier::Holds,
                "the file replaces it itself"
            );
        }
        let cancel = Deed::Cancel { target: Target::Firm(firm) };
        assert_eq!(judge(&[cancel], &[cancel]), Earlier::IsRepeated);
    }
}
