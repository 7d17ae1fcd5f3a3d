//! Targets, and whether they were held. Times are judged with one order in flight and at the highest packed rate; what
//! other rates do to them is told and shown.

use super::results::{BEFORE_KICK, Results};
use super::rows::Row;
use crate::runner::Quantile::{P50, P99};
use crate::runner::aim::{Verdict, at_least, at_most};

/// Most that the venue may take of a floor's p50 and p99.
const TO_FLOOR: [f64; 2] = [1.3, 1.6];
/// Least that the kernel's sockets take of AF_XDP's p50.
const KERNEL_TO_XDP: f64 = 1.5;
/// Longest residence inside until the kick begins, p50 and p99, ns.
const RESIDENCE_NS: [f64; 2] = [1_500.0, 4_000.0];
/// Most that this residence may take of the other program's, at p50.
const TO_AGAINST: f64 = 0.5;
/// Most that the venue may take of the floor's p50 with packed orders, at the highest rate.
const PACKED_TO_FLOOR: f64 = 1.4;

/// All of them. A figure that is missing is a target that was missed, but a run need not have the rows d and g.
pub fn verdicts(results: &Results) -> Vec<Verdict> {
    let ratio = |row, to, quantile| results.ratio(row, to, 0, quantile);
    let mut all = Vec::new();
    for (quantile, limit) in [P50, P99].into_iter().zip(TO_FLOOR) {
        let value = ratio(Row::VenueXdp, Row::Floor, quantile);
        all.push(at_most(&format!("{} of f / c:", quantile.name()), value, limit, ""));
    }
    if results.cell(Row::VenueKernel, 0).is_some() {
        let value = ratio(Row::VenueKernel, Row::VenueXdp, P50);
        all.push(at_least("p50 of d / f:", value, KERNEL_TO_XDP));
    }
    let inside = [
        ("p50", results.stage(BEFORE_KICK, |t| t.p50)),
        ("p99", results.stage(BEFORE_KICK, |t| t.p99)),
    ];
    for ((name, ns), limit) in inside.into_iter().zip(RESIDENCE_NS) {
        let what = format!("{name} inside, before the kick:");
        all.push(at_most(&what, ns.unwrap_or(f64::NAN), limit, " ns"));
    }
    if results.cell(Row::Against, 0).is_some() {
        let value = results.stage_against(BEFORE_KICK).map_or(f64::NAN, |(_, ratio)| ratio);
        all.push(at_most("p50 inside, before the kick, f / g:", value, TO_AGAINST, ""));
    }
    let packed = results.parts.iter().enumerate().filter(|(_, part)| part.packed > 1);
    if let Some((index, part)) = packed.max_by_key(|(_, part)| part.rate) {
        let value = results.ratio(Row::VenueXdp, Row::Floor, index, P50);
        all.push(at_most(&format!("p50 of f / c, {}:", part.name()), value, PACKED_TO_FLOOR, ""));
    }
    let parts = 0..results.parts.len();
    let lossy: Vec<String> = parts
        .filter(|part| !results.is_whole(Row::VenueXdp, *part))
        .map(|part| results.parts[part].name())
        .collect();
    let text = match lossy.is_empty() {
        true => "f answers every order at every rate".into(),
        false => format!("f answers every order; not so at {}", lossy.join(", ")),
    };
    all.push(Verdict { held: Some(lossy.is_empty()), text });
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_that_is_missing_holds_no_target() {
        let results = Results::new(&[super::super::rows::Part { rate: 0, packed: 1, ms: 1 }]);
        assert!(verdicts(&results).iter().all(|verdict| verdict.held == Some(false)));
        assert!(!verdicts(&results).iter().any(|verdict| verdict.text.contains("d / f")));
    }
}
