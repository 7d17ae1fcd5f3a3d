//! A run over time, as SVG: answers a second above, their latency below, outages behind both.

use super::Timing;
use super::svg::{Anchor, Svg};

const WIDTH: f64 = 960.0;
const LEFT: f64 = 80.0;
const RIGHT: f64 = WIDTH - 30.0;
const PANEL: f64 = 200.0;
/// The upper edges of the two panels.
const TOPS: [f64; 2] = [70.0, 330.0];
const INK: &str = "#1f2933";
const GRID: &str = "#d9dee3";
const OUTAGE: &str = "#fbd5d0";
const FONT: (f64, u32) = (12.0, 400);
const LATENCIES: [(&str, f64, &str); 3] =
    [("p50", 0.5, "#2563eb"), ("p99", 0.99, "#d97706"), ("max", 1.0, "#9aa5b1")];

/// The whole file.
pub fn chart(title: &str, timing: &Timing) -> String {
    let (steps, step_s) = (&timing.steps, timing.step_ns as f64 / 1e9);
    let (mut svg, bottom) = (Svg::new(WIDTH, TOPS[1] + PANEL + 50.0), TOPS[1] + PANEL);
    let length_s = steps.len().max(1) as f64 * step_s;
    let x = |seconds: f64| LEFT + (RIGHT - LEFT) * seconds / length_s;
    let middle = |at: usize| x((at as f64 + 0.5) * step_s);
    svg.text((LEFT, 28.0), title, (16.0, 600), INK, Anchor::Start);
    for at in (0..steps.len()).filter(|&at| steps[at].has_outage) {
        let size = (x(step_s) - LEFT, PANEL);
        TOPS.iter().for_each(|&top| svg.rect((x(at as f64 * step_s), top), size, OUTAGE));
    }
    for seconds in ticks(length_s).into_iter().filter(|&seconds| seconds <= length_s) {
        svg.text(
            (x(seconds), bottom + 20.0),
            &format!("{} s", round(seconds)),
            FONT,
            INK,
            Anchor::Middle,
        );
    }
    let rule = |svg: &mut Svg, y: f64, label: String| {
        svg.line((LEFT, y), (RIGHT, y), GRID, 1.0);
        svg.text((LEFT - 8.0, y + 4.0), &label, FONT, INK, Anchor::End);
    };

    svg.text(
        (LEFT, TOPS[0] - 12.0),
        "Answers a second; outages in red",
        (13.0, 600),
        INK,
        Anchor::Start,
    );
    // The last step is not complete.
    let rates: Vec<f64> = steps
        .iter()
        .take(steps.len().saturating_sub(1))
        .map(|step| step.latency.len() as f64 / step_s)
        .collect();
    let rate_ticks = ticks(rates.iter().fold(1.0, |most, rate| rate.max(most)));
    let y = |rate: f64| TOPS[0] + PANEL * (1.0 - rate / rate_ticks[rate_ticks.len() - 1]);
    rate_ticks.iter().for_each(|&rate| rule(&mut svg, y(rate), round(rate).to_string()));
    let points: Vec<_> =
        rates.iter().enumerate().map(|(at, &rate)| (middle(at), y(rate))).collect();
    svg.path(&points, LATENCIES[0].2, 1.5, "");

    svg.text((LEFT, TOPS[1] - 12.0), "Time from due to answer", (13.0, 600), INK, Anchor::Start);
    let power = |ns: u64| (ns.max(1_000) as f64).log10();
    let lowest = power(timing.latency.min()).floor();
    let highest = (power(timing.latency.max()) + 0.05).ceil();
    let y = |power: f64| bottom - PANEL * (power - lowest).max(0.0) / (highest - lowest);
    for power in lowest as u32..=highest as u32 {
        let unit = (power / 3).min(3);
        let label =
            format!("{} {}", 10u64.pow(power - 3 * unit), ["ns", "us", "ms", "s"][unit as usize]);
        rule(&mut svg, y(power.into()), label);
    }
    for (place, (name, quantile, color)) in LATENCIES.into_iter().enumerate().rev() {
        let answered = steps.iter().enumerate().filter(|(_, step)| !step.latency.is_empty());
        let points: Vec<_> = answered
            .map(|(at, step)| (middle(at), y(power(step.latency.value_at_quantile(quantile)))))
            .collect();
        svg.path(&points, color, 1.5, "");
        svg.text(
            (RIGHT - 80.0 + 40.0 * place as f64, TOPS[1] - 12.0),
            name,
            (13.0, 600),
            color,
            Anchor::End,
        );
    }
    svg.finish()
}

/// Round numbers from 0 to `most` or just beyond it, about five.
fn ticks(most: f64) -> Vec<f64> {
    let power = 10f64.powf((most / 5.0).log10().floor());
    let step =
        [1.0, 2.0, 5.0].map(|factor| factor * power).into_iter().find(|step| most / step <= 6.0);
    let step = step.unwrap_or(10.0 * power);
    (0..=(most / step).ceil() as u32).map(|count| f64::from(count) * step).collect()
}

fn round(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}
