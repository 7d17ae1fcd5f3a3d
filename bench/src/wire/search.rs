//! `sustain --search`: the highest rates of the venue, of another program and of the bare echo, and their ratios.
//!
//! Consumes a way to try one rate; produces a rate for each server in each round. The servers take turns try by try,
//! so that a host that changes its speed does so for all. Must not know how a try is made.

use serde_json::{Value, json};

use crate::runner::Format::Whole;
use crate::runner::aim::{self, Verdict, at_least};
use crate::runner::search::{self, Search, Tried};
use crate::runner::{Record, Series, order, table};

/// Orders in a packed datagram.
const PACKED: usize = 25;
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

/// One server with one packing, over the rounds.
struct Row {
    server: Server,
    packed: usize,
    /// Orders a second; 0 if no rate held.
    rates: Series<u64>,
    /// Rounds in which the generator did not send the next higher rate on time.
    generator_limited: usize,
}

impl Row {
    fn median(&self) -> f64 {
        self.rates.median(|rate| *rate as f64)
    }

    fn record(&self) -> Record {
        Record::new(self.server.name())
            .figure("packed", "per datagram", Whole, self.packed)
            .figure("rate", "median", Whole, self.median())
            .count("rounds_limited_by_generator", self.generator_limited)
            .notes([format!("{:?}", &*self.rates)])
            .field("server", self.server.name())
            .field("rates", &*self.rates)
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
            0 => Search::from_guess(guess),
            earlier => Search::near(earlier),
        }
    }
}

/// The highest rates of all servers.
pub struct Highest(Vec<Row>);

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
        let mut all: Vec<Row> = all
            .into_iter()
            .filter(|(server, _)| against || *server != Against)
            .map(|(server, packed)| Row {
                server,
                packed,
                rates: Series::default(),
                generator_limited: 0,
            })
            .collect();
        for round in 0..rounds {
            let turns = order(all.len(), round as usize);
            let searches = turns.iter().map(|&index| all[index].search());
            let found = search::highest(searches, |turn, rate| {
                let row = &all[turns[turn]];
                try_rate(row.server, row.packed, rate)
            })?;
            for (index, search) in turns.into_iter().zip(found) {
                all[index].rates.push(search.rate().unwrap_or(0));
                all[index].generator_limited += usize::from(search.is_limited_by_generator());
            }
        }
        Ok(Highest(all))
    }

    fn row(&self, server: Server, packed: usize) -> Option<&Row> {
        self.0.iter().find(|row| (row.server, row.packed) == (server, packed))
    }

    /// Median over the rounds of the venue's rate to that of `to` in the same round; `None` if that was not searched.
    /// A round in which `to` held no rate has no ratio.
    fn ratio(&self, to: Server, packed: usize) -> Option<f64> {
        let own = &self.row(Server::Venue, packed)?.rates;
        Some(own.ratio_to(&self.row(to, packed)?.rates, |rate| *rate as f64))
    }

    /// The aims whose figures were searched.
    pub fn verdicts(&self) -> Vec<Verdict> {
        let aim = |(to, packed, limit): (Server, usize, f64)| {
            let what = format!("highest rate, {packed} per datagram, rialto / {}:", to.name());
            let mut verdict = at_least(&what, self.ratio(to, packed)?, limit);
            // The other server may be able to do more, so the true ratio may be lower.
            let other = self.row(to, packed)?;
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
        let records = Vec::from_iter(self.0.iter().map(Row::record));
        print!("\n{}", table("highest that held, orders/s", &records));
        self.verdicts().iter().for_each(|verdict| println!("{verdict}"));
    }

    /// `"search"` of the JSON.
    pub fn as_json(&self) -> Value {
        let missed = aim::missed(&self.verdicts());
        json!({
            "highest": Value::from_iter(self.0.iter().map(Row::record)),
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
        let limited: Vec<_> = found.0.iter().map(|row| row.generator_limited).collect();
        assert_eq!(limited, [0, 0, 0, 0, 3]);
        assert_eq!(tries[..5], tries[5..10], "the servers take turns");
        assert!(tries.len() <= 3 * 5 * 5, "{} tries", tries.len());
    }

    #[test]
    fn a_ratio_is_of_the_same_round_and_needs_a_rate_of_the_other() {
        let row = |server, rates: &[u64]| Row {
            server,
            packed: 1,
            rates: rates.iter().copied().collect(),
            generator_limited: 0,
        };
        let found = |echo: &[u64]| {
            Highest(vec![row(Server::Venue, &[10, 30, 80]), row(Server::Echo, echo)])
        };
        assert_eq!(found(&[20, 60, 10]).ratio(Server::Echo, 1), Some(0.5));
        assert_eq!(found(&[20, 60, 10]).ratio(Server::Against, 1), None);
        assert_eq!(found(&[0, 0, 0]).verdicts()[0].held, Some(false));
    }
}
