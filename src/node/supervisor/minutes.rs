//! The lines of `minutes.csv`: `recorder` writes them, and `rialto minutes` reads them.

/// First line of the file.
pub const HEAD: &str =
    "minute_utc,agent,budget_us,cycles,overruns,p50_ns,p99_ns,p999_ns,longest_ns";

/// One agent in one minute.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// UTC, as 2026-01-31T09:30Z.
    pub minute: String,
    /// Its name.
    pub agent: String,
    /// What one duty cycle may take.
    pub budget_us: u64,
    /// Duty cycles in which it had work.
    pub cycles: u64,
    /// Of these, longer than the budget.
    pub overruns: u64,
    /// p50, p99, p99.9 and the longest, ns, to 3%.
    pub took_ns: [u64; 4],
}

impl Line {
    /// The line of the file, without its end.
    pub fn csv(&self) -> String {
        let Line { minute, agent, budget_us, cycles, overruns, took_ns: [p50, p99, p999, longest] } =
            self;
        format!("{minute},{agent},{budget_us},{cycles},{overruns},{p50},{p99},{p999},{longest}")
    }

    /// `None`: the head, or half a line of a process that was killed.
    pub fn parse(text: &str) -> Option<Line> {
        let fields: Vec<&str> = text.split(',').collect();
        let [minute, agent, numbers @ ..] = &fields[..] else { return None };
        let numbers: Option<Vec<u64>> = numbers.iter().map(|number| number.parse().ok()).collect();
        let [budget_us, cycles, overruns, p50, p99, p999, longest] = numbers?[..] else {
            return None;
        };
        let took_ns = [p50, p99, p999, longest];
        Some(Line {
            minute: (*minute).into(),
            agent: (*agent).into(),
            budget_us,
            cycles,
            overruns,
            took_ns,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_as_it_was_written_and_half_of_one_is_not() {
        let line = Line {
            minute: "2026-01-31T09:30Z".into(),
            agent: "engine".into(),
            budget_us: 50,
            cycles: 1_000,
            overruns: 3,
            took_ns: [700, 2_000, 9_000, 80_000],
        };
        let text = line.csv();
        assert_eq!(text.split(',').count(), HEAD.split(',').count());
        assert_eq!(Line::parse(&text), Some(line));
        assert_eq!(Line::parse(HEAD), None);
        assert_eq!(Line::parse(&text[..text.len() - 7]), None);
    }
}
