//! Which day is meant: its date and its incarnation, which together name its directory. `calendar` chooses them.

use rialto_base::types::text::{date_days, date_text};
use rialto_store::FoundDay;

/// A day to open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DayPlan {
    /// Its date, days since 1970-01-01.
    pub days: u64,
    /// Incarnation of its names.
    pub incarnation: u8,
    /// The closed day that it carries from; counts only while it is not begun.
    pub from: Option<FoundDay>,
    /// Its date has passed, or the calendar has it closed: it is opened to be ended.
    pub overdue: bool,
}

impl DayPlan {
    /// The day whose directory has this name, to open its files.
    pub(crate) fn of_name(name: &str) -> DayPlan {
        let (date, suffix) = name.split_at_checked(10).unwrap_or((name, ""));
        let days = date_days(date).unwrap_or(0);
        let incarnation = suffix.as_bytes().get(1).copied().unwrap_or(b'A');
        DayPlan { days, incarnation, from: None, overdue: false }
    }

    /// True if it begins the given-up day `from` again, on that day's own date.
    pub(crate) fn repeats(&self) -> bool {
        self.from.as_ref().is_some_and(|from| is_repeated(from, &self.name()))
    }

    /// Name of its directory.
    pub fn name(&self) -> String {
        match self.incarnation {
            b'A' => date_text(self.days),
            letter => format!("{}-{}", date_text(self.days), letter as char),
        }
    }
}

/// True if `closed` was given up, and the day `name` has its date.
pub(super) fn is_repeated(closed: &FoundDay, name: &str) -> bool {
    closed.ended.is_none() && DayPlan::of_name(&closed.date).days == DayPlan::of_name(name).days
}
