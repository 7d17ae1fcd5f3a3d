//! `sustain --search`: the highest rates of the venue, of another program and of the bare echo, and their ratios.
//!
//! Consumes a way to try one rate; produces a rate for each server in each round. The servers take turns try by try,
//! so that a host that changes its speed does so for all. Must not know how a try is made.

use serde_json::{Value, json};

use super::judge::{Verdict, at_least};
use super::results::median;

/// Orders in a packed datagram.
const PACKED: usize = 25;
/// Least rate that is tried, orders a second.
const RATE_MIN: u64 = 1_000;
/// Most rate that is tried, orders a second.
const RATE_MAX: u64 = 100_000_000;
/// First step from a guess, and from the result of earlier rounds, percent.
const STEP_PERCENT: [u64; 2] = [25, 10];
/// Least multiple of the other program's rate, with [`PACKED`] orders in a datagram.
const TO_AGAINST: f64 = 2.0;
/// Least multiple of the echo's rate, with one order in a datagram.
const TO_ECHO: f64 = 0.8;

/// Who answers the orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Server {
    /// The venue that is measured.
    Venue,
    /// The program of `--against`.
    Against,
    /// Row c of `wire`.
    Echo,
}

impl Server {
    /// In text and JSON.
    pub fn name(self) -> &'static str {
        ["rialto", "against", "echo"][self as usize]
    }
}

/// What came of one rate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tried {
    /// It was sustained.
    Held,
    /// It was sent on time and not sustained.
    ServerFailed,
    /// It was not sent on time: the server may be able to sustain it.
    GeneratorFailed,
}

/// One search. It goes up or down in growing steps until one rate holds and one does not, then halves the distance
/// between them, to 5%.
struct Search {
    /// The rate to try; `None` when the search is over.
    next: Option<u64>,
    step_percent: u64,
    /// Highest rate that held, or 0.
    held: u64,
    /// Lowest rate that did not, and why.
    failed: Option<(u64, Tried)>,
}

impl Search {
    fn new(first: u64, step_percent: u64) -> Search {
        Search { next: Some(first.clamp(RATE_MIN, RATE_MAX)), step_percent, held: 0, failed: None }
    }

    /// Takes what came of `rate`, which was [`Search::next`].
    fn take(&mut self, rate: u64, tried: Tried) {
        match tried {
            Tried::Held => self.held = rate,
            why => self.failed = Some((rate, why)),
        }
        let step = 100 + self.step_percent;
        self.step_percent = (2 * self.step_percent).min(50);
        self.next = match (self.held, self.failed) {
            (low, None) => Some(low * step / 100),
            (0, Some((high, _))) => Some(high * 100 / step),
            (low, Some((high, _))) => (high - low > high / 20).then_some((low + high) / 2),
        }
        .filter(|rate| (RATE_MIN..=RATE_MAX).contains(rate));
    }
}

/// Searches the highest rate of each of `count` servers, to 5%, from `first` on and down to 1,000 a second. The servers
/// take turns try by try. `holds` gets the index of one, and a rate. The last rate that held is the highest.
pub fn highest(
    (count, first): (usize, u64),
    mut holds: impl FnMut(usize, u64) -> Result<bool, String>,
) -> Result<(), String> {
    let mut searches = Vec::from_iter((0..count).map(|_| Search::new(first, STEP_PERCENT[0])));
    while searches.iter().any(|search| search.next.is_some()) {
        for (index, search) in searches.iter_mut().enumerate() {
            if let Some(rate) = search.next {
                search.take(
                    rate,
                    if holds(index, rate)? { Tried::Held } else { Tried::ServerFailed },
                );
            }
        }
    }
    Ok(())
}

/// One server with one packing, over the rounds.
struct Series {
    server: Server,
    packed: usize,
    /// By round.
    rates: Vec<u64>,
    /// Rounds in which the generator did not send the next higher rate on time.
    generator_limited: usize,
}

impl Series {
    fn median(&self) -> f64 {
        median(self.rates.iter().map(|rate| *rate as f64).collect())
    }

    /// Begins where the earlier rounds ended, so that a round needs three or four tries.
    fn search(&self) -> Search {
        let guess = match (self.server, self.packed) {
            (Server::Echo, 1) => 400_000,
            (Server::Echo, _) => 2_000_000,
            (_, 1) => 200_000,
            _ => 500_000,
        };
        match self.median() as u64 {
            0 => Search::new(guess, STEP_PERCENT[0]),
            earlier => Search::new(earlier, STEP_PERCENT[1]),
        }
    }
}

/// The highest rates of all servers.
pub struct Highest(Vec<Series>);

impl Highest {
    /// Searches in `rounds`, also for another program if `against`. `try_rate` gets server, orders in a datagram, and
    /// orders a second. Err: its first error.
    pub fn search(
        rounds: u32,
        against: bool,
        mut try_rate: impl FnMut(Server, usize, u64) -> Result<Tried, String>,
    ) -> Result<Highest, String> {
        use Server::{Against, Echo, Venue};
        // The packed echo shows what the generator can send.
        let all = [(Venue, 1), (Echo, 1), (Venue, PACKED), (Against, PACKED), (Echo, PACKED)];
        let mut all: Vec<Series> = all
            .into_iter()
            .filter(|(server, _)| against || *server != Against)
            .map(|(server, packed)| Series { server, packed, rates: vec![], generator_limited: 0 })
            .collect();
        for round in 0..rounds {
            let mut turns: Vec<_> = all.iter_mut().map(|one| (one.search(), one)).collect();
            if round % 2 == 1 {
                turns.reverse();
            }
            while turns.iter().any(|(search, _)| search.next.is_some()) {
                for (search, series) in &mut turns {
                    let Some(rate) = search.next else { continue };
                    search.take(rate, try_rate(series.server, series.packed, rate)?);
                }
            }
            for (search, series) in turns {
                series.rates.push(search.held);
                let is_generator = matches!(search.failed, Some((_, Tried::GeneratorFailed)));
                series.generator_limited += usize::from(is_generator);
            }
        }
        Ok(Highest(all))
    }

    fn series(&self, server: Server, packed: usize) -> Option<&Series> {
        self.0.iter().find(|series| (series.server, series.packed) == (server, packed))
    }

    /// Median over the rounds of the venue's rate to that of `to` in the same round; `None` if that was not searched.
    /// A round in which `to` held no rate has no ratio.
    fn ratio(&self, to: Server, packed: usize) -> Option<f64> {
        let rounds = self.series(Server::Venue, packed)?.rates.iter();
        let rounds = rounds.zip(&self.series(to, packed)?.rates).filter(|(_, other)| **other > 0);
        Some(median(rounds.map(|(own, other)| *own as f64 / *other as f64).collect()))
    }

    /// The aims whose figures were searched.
    pub fn verdicts(&self) -> Vec<Verdict> {
        let aim = |(to, packed, limit): (Server, usize, f64)| {
            let what = format!("highest rate, {packed} per datagram, rialto / {}:", to.name());
            let mut verdict = at_least(&what, self.ratio(to, packed)?, limit);
            // The other server may be able to do more, so the true ratio may be lower.
            let other = self.series(to, packed)?;
            if verdict.held == Some(true) && 2 * other.generator_limited > other.rates.len() {
                verdict.held = None;
                verdict.text += ", but the generator limited the other server";
            }
            Some(verdict)
        };
        let aims = [(Server::Against, PACKED, TO_AGAINST), (Server::Echo, 1, TO_ECHO)];
        aims.into_iter().filter_map(aim).collect()
    }

    /// Prints the rates and the aims.
    pub fn tell(&self) {
        println!("\nhighest that held, orders/s: the median, then each round");
        for series in &self.0 {
            let Series { server, packed, rates, generator_limited } = series;
            let (name, rate) = (server.name(), series.median());
            print!("  {name:<7} {packed:>2} per datagram: {rate:>8.0}  {rates:?}");
            if *generator_limited > 0 {
                let rounds = rates.len();
                print!("; the generator was the limit in {generator_limited} of {rounds} rounds");
            }
            println!();
        }
        for verdict in self.verdicts() {
            println!("{:<10} {}", verdict.word(), verdict.text);
        }
    }

    /// `"search"` of the JSON.
    pub fn as_json(&self) -> Value {
        let series = |series: &Series| {
            json!({
                "server": series.server.name(),
                "packed": series.packed,
                "rate": series.median(),
                "rates": series.rates,
                "rounds_limited_by_generator": series.generator_limited,
            })
        };
        let missed = self.verdicts().into_iter().filter(|verdict| verdict.held == Some(false));
        let missed: Vec<String> = missed.map(|verdict| verdict.text).collect();
        json!({
            "highest": self.0.iter().map(series).collect::<Vec<_>>(),
            "packed_to_against": self.ratio(Server::Against, PACKED),
            "single_to_echo": self.ratio(Server::Echo, 1),
            "within_targets": missed.is_empty(),
            "missed_targets": missed,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_rate_is_found_to_5_percent_from_above_and_below() {
        let found = |limit| {
            let mut last = [0; 2];
            let holds = |server: usize, rate| {
                let is_held = server == 0 || rate <= limit;
                last[server] = if is_held { rate } else { last[server] };
                Ok(is_held)
            };
            highest((2, 200_000), holds).unwrap();
            assert!(last[0] <= RATE_MAX);
            last[1]
        };
        for limit in [0, 1_500, 30_000, 199_999, 200_000, 215_000, 7_000_000] {
            let found = found(limit);
            assert!((limit * 95 / 100..=limit).contains(&found), "{found} of {limit}");
        }
    }

    #[test]
    fn each_aim_is_judged_and_the_generators_limit_is_told() {
        let mut tries = Vec::new();
        let found = Highest::search(3, true, |server, packed, rate| {
            tries.push((server, packed));
            let (limit, why) = match (server, packed) {
                (Server::Venue, 1) => (300_000, Tried::ServerFailed),
                (Server::Venue, _) => (900_000, Tried::ServerFailed),
                (Server::Against, _) => (400_000, Tried::ServerFailed),
                (Server::Echo, 1) => (500_000, Tried::ServerFailed),
                (Server::Echo, _) => (3_000_000, Tried::GeneratorFailed),
            };
            Ok(if rate <= limit { Tried::Held } else { why })
        })
        .unwrap();
        let held: Vec<_> = found.verdicts().iter().map(|verdict| verdict.held).collect();
        assert_eq!(held, [Some(true), Some(false)]);
        let limited: Vec<_> = found.0.iter().map(|series| series.generator_limited).collect();
        assert_eq!(limited, [0, 0, 0, 0, 3]);
        assert_eq!(tries[..5], tries[5..10], "the servers take turns");
        assert!(tries.len() <= 3 * 5 * 5, "{} tries", tries.len());
    }

    #[test]
    fn a_ratio_is_of_the_same_round_and_needs_a_rate_of_the_other() {
        let series = |server, rates: &[u64]| Series {
            server,
            packed: 1,
            rates: rates.into(),
            generator_limited: 0,
        };
        let found = |echo: &[u64]| {
            Highest(vec![series(Server::Venue, &[10, 30, 80]), series(Server::Echo, echo)])
        };
        assert_eq!(found(&[20, 60, 10]).ratio(Server::Echo, 1), Some(0.5));
        assert_eq!(found(&[20, 60, 10]).ratio(Server::Against, 1), None);
        assert_eq!(found(&[0, 0, 0]).verdicts()[0].held, Some(false));
    }
}
