//! The reports for settlement, in numbers.

use super::{Family, day};
use crate::past::report::{Backlog, Standing};
use std::sync::atomic::Ordering;

/// All of them: without names of accounts, which are in the reports themselves.
pub fn families(standing: &Standing) -> [Family; 4] {
    let gauge = |name, help, value: u64| Family::gauge(name, help).value(Some(value as f64));
    let (days, balances) = standing.not_reconciled();
    [
        gauge(
            "rialto_reports_waiting",
            "Days that have ended and have no report yet",
            standing.waiting(),
        ),
        gauge(
            "rialto_reports_not_reconciled",
            "Stored days whose executions do not explain the exchange's closing balances",
            days,
        ),
        gauge("rialto_report_differences", "Balances that differ in these days", balances),
        gauge(
            "rialto_report_failed",
            "1 while reports cannot be written",
            standing.health.fault().is_some().into(),
        ),
    ]
}

/// Those of the reports in PostgreSQL.
pub fn postgres(backlog: &Backlog) -> Vec<Family> {
    let help = "Days that have ended, and that PostgreSQL is not known to have completely";
    let days = Family::gauge("rialto_postgres_days_waiting", help);
    let days = days.value(Some(backlog.days.load(Ordering::Relaxed) as f64));
    let failed = day::writing(std::slice::from_ref(&backlog.health));
    [days, failed].into_iter().chain(day::working(&backlog.health)).collect()
}
