//! The chart of `overload`: trades and latency by the offered rate, with one line for each venue.

use super::outcome::Outcome;
use super::{Curve, LOADS};
use crate::runner::Quantile::P99;
use rialto_base::types::units::MS;
use rialto_load::svg::{Anchor, Svg};

const INK: &str = "#1b1f24";
const GREY: &str = "#6b7280";
const GRID: &str = "#e7e9ec";
const COLOURS: [&str; 4] = ["#0b5cad", "#d97706", "#15803d", "#b91c1c"];
/// Width and height of a panel, and its top.
const PANEL: (f64, f64) = (400.0, 240.0);
const TOP: f64 = 96.0;

/// SVG. The axis of the load is logarithmic, and so ends a little outside [`LOADS`].
pub(super) fn draw(curves: &[Curve], wait_max_ms: u64) -> String {
    let mut svg = Svg::new(1_000.0, 400.0);
    svg.text((24.0, 36.0), "A venue under overload", (22.0, 700), INK, Anchor::Start);
    let places = [(310.0, 26.0), (650.0, 26.0), (310.0, 46.0), (650.0, 46.0)];
    for ((curve, colour), (x, y)) in curves.iter().zip(COLOURS).zip(places) {
        svg.line((x, y - 5.0), (x + 24.0, y - 5.0), colour, 3.0);
        let text = format!("{}: {:.0}/s", curve.name(), curve.capacity);
        svg.text((x + 32.0, y), &text, (13.0, 400), INK, Anchor::Start);
    }
    let trades = |curve: &Curve, outcome: &Outcome| 100.0 * curve.of_full_load(outcome);
    panel(&mut svg, 64.0, "Trades, % of those at full load", curves, trades);
    let title = format!("p99 of accepted orders, ms (wait_max_ms = {wait_max_ms})");
    panel(&mut svg, 564.0, &title, curves, |_, outcome| outcome.latency(P99) / MS as f64);
    svg.finish()
}

fn panel(
    svg: &mut Svg,
    left: f64,
    title: &str,
    curves: &[Curve],
    value: impl Fn(&Curve, &Outcome) -> f64,
) {
    let points = |curve: &Curve| {
        let point = |outcome: &Outcome| {
            (outcome.offered_per_second() / curve.capacity, value(curve, outcome))
        };
        Vec::from_iter(curve.equal.iter().map(point).filter(|point| point.1.is_finite()))
    };
    let highest = curves.iter().flat_map(points).fold(1.0, |most, point| point.1.max(most));
    let steps = (0..).flat_map(|power| [1.0, 2.0, 5.0].map(|digit| digit * 10f64.powi(power)));
    let step = { steps }.find(|step| 6.0 * step >= highest).unwrap_or(highest);
    let lines = (highest / step).ceil();
    let x = |load: f64| left + PANEL.0 * (load / 0.4).ln() / (12.0f64 / 0.4).ln();
    let y = |value: f64| TOP + PANEL.1 * (1.0 - value / (lines * step));
    svg.text((left - 40.0, TOP - 20.0), title, (15.0, 600), INK, Anchor::Start);
    for value in (0..=lines as u32).map(|line| f64::from(line) * step) {
        svg.line((left, y(value)), (left + PANEL.0, y(value)), GRID, 1.0);
        svg.text((left - 8.0, y(value) + 4.0), &value.to_string(), (12.0, 400), GREY, Anchor::End);
    }
    for load in LOADS {
        svg.text((x(load), y(0.0) + 20.0), &format!("{load} x"), (12.0, 400), GREY, Anchor::Middle);
    }
    let below = (left + PANEL.0 / 2.0, y(0.0) + 44.0);
    svg.text(below, "offered, as a multiple of the capacity", (12.0, 400), GREY, Anchor::Middle);
    for (curve, colour) in curves.iter().zip(COLOURS) {
        let line =
            Vec::from_iter(points(curve).into_iter().map(|(load, value)| (x(load), y(value))));
        svg.path(&line, colour, 2.5, "");
    }
}
