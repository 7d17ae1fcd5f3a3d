//! `rialto demo --days N`: the exchange rolls under its own power, and what must survive a day's end
//! is held against what must not.
//!
//! Brokers and subscribers are the same processes and connections throughout. Expected cash and
//! shares come from the brokers' reports alone, from the configured opening on.

use super::desks::{DeskDay, Desks, close_files};
use super::plan::{CASH, Plan, SHARES, evidence_files, user};
use super::viewer::{Viewed, Viewer};
use crate::cli::audit::{self, Verdict};
use crate::cli::interrupt::Interrupt;
use crate::cli::witness::evidence::day_directory;
use anyhow::ensure;
use rialto_base::types::text::{grouped, money};
use rialto_base::types::*;
use rialto_client::broker::LoggedIn;
use rialto_exchange::Exchange as State;
use rialto_exchange::genesis::Genesis;
use rialto_load::Tally;
use rialto_node::say;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// One day as the outside knows it.
pub struct Day {
    /// Its directory.
    pub dir: PathBuf,
    /// The brokers.
    pub desks: Vec<DeskDay>,
    /// Messages sent on it.
    pub sent: u64,
    /// Of those, how many had no answer when it was over.
    pub unanswered: u64,
}

/// Waits until every broker has the end of the day; takes their day.
pub fn end(
    dir: PathBuf,
    desks: &mut Desks,
    before: Tally,
    viewer: &Viewer,
    limit_ns: u64,
    interrupt: &Interrupt,
) -> anyhow::Result<Day> {
    let has_ended = desks.wait(limit_ns, |desks| {
        viewer.tell(&desks.tally());
        interrupt.check().map(|()| desks.has_ended())
    })?;
    ensure!(has_ended, "not every broker received the end of the day");
    let sent = desks.tally().sent - before.sent;
    let unanswered = sent - (desks.tally().answered() - before.answered());
    close_files(desks)?;
    desks.next_day();
    Ok(Day {
        dir,
        desks: desks.observer.today.iter_mut().map(std::mem::take).collect(),
        sent,
        unanswered,
    })
}

/// Cash and shares of an account, by broker.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Holdings {
    cash: i128,
    shares: BTreeMap<Symbol, i64>,
}

/// Figures and faults of all days.
pub struct Outcome {
    /// For `--json`.
    pub json: Value,
    /// What is wrong; empty = the run is good.
    pub faults: Vec<String>,
}

/// Audits every day, and checks what is carried from one to the next.
pub fn judge(plan: &Plan, days: &[Day], viewed: &Viewed, path: &str) -> anyhow::Result<Outcome> {
    let symbols: Vec<Symbol> = plan.symbols.iter().filter_map(|s| Symbol::new(s)).collect();
    let opening = Holdings {
        cash: CASH as i128 * 10_000,
        shares: symbols.iter().map(|&s| (s, SHARES as i64)).collect(),
    };
    let mut expected = vec![opening; days[0].desks.len()];
    let mut faults = Vec::new();
    let mut check = |ok: bool, what: String| {
        if !ok {
            faults.push(what);
        }
        ok
    };
    check(!viewed.has_contradiction, "the viewer received contradicting feed messages".into());
    let mut rows: Vec<Value> = Vec::new();
    for (day, n) in days.iter().zip(1..) {
        let evidence = evidence_files(&day_directory(&plan.site.dir, n));
        let verdict = audit::compare(&day.dir, &evidence, None, false)?;
        for fault in verdict.faults.lines() {
            check(false, format!("day {n}: {fault}"));
        }
        let Verdict { told, replayed, figures, .. } = verdict;
        let state = &replayed.exchange;
        let genesis = state.genesis();
        let name = &genesis.feed_session();
        let opened = check(
            opens_with(genesis, &expected),
            format!("day {n} opens with other cash or shares than the brokers calculated"),
        );
        let limits = check(
            genesis
                .accounts
                .iter()
                .all(|a| a.limits.order_quantity_max == plan.market.quantity_max),
            format!("day {n} opens with other limits"),
        );
        for (holdings, desk) in expected.iter_mut().zip(&day.desks) {
            holdings.add(desk);
        }
        let closed = check(
            ends_with(state, &expected),
            format!("day {n} ends with other cash or shares than the brokers calculated"),
        );
        let anew = check(
            day.desks.iter().enumerate().all(|(slot, d)| begins_anew(d.login.as_ref(), slot, name)),
            format!("day {n}: the numbers of a session do not start at 1"),
        );
        check(
            day.unanswered == 0,
            format!("day {n} ended, but {} messages have no answer", day.unanswered),
        );
        check(state.day_over(), format!("the log of day {n} has no end of the day"));
        let followed = check(
            told.subscribers
                .iter()
                .all(|s| s.sessions == [name.text()] && s.next == replayed.feed_next),
            format!("day {n}: a subscriber did not follow session {name} to its end"),
        );
        let moved: u64 = day.desks.iter().map(|d| shares_bought(d, &symbols)).sum();
        rows.push(json!({
            "day": day.dir.file_name().map(|n| n.to_string_lossy().into_owned()),
            "session": name.text(),
            "orders_sent": day.sent,
            "unanswered": day.unanswered,
            "shares_traded": moved,
            "expired": day.desks.iter().map(|desk| desk.expired).sum::<u64>(),
            "feed_first": told.feed_first.unwrap_or(0),
            "feed_messages": told.feed_messages,
            "opening_equal": opened,
            "closing_equal": closed,
            "limits_equal": limits,
            "numbers_anew": anew,
            "reports_equal": told.reports_equal,
            "feed_equal": told.feed_equal && followed,
            "state_hash": figures["state_hash"],
            "commands": replayed.seq.0,
        }));
    }
    let names: std::collections::BTreeSet<&str> =
        rows.iter().filter_map(|row| row["session"].as_str()).collect();
    check(names.len() == days.len(), "two days have the same session name".into());
    let cash: Vec<String> =
        expected.iter().map(|h| u64::try_from(h.cash).map_or("below 0".into(), money)).collect();
    Ok(Outcome { json: json!({ "path": path, "days": rows, "cash": cash }), faults })
}

impl Holdings {
    /// What the executions of a day moved.
    fn add(&mut self, day: &DeskDay) {
        for (&symbol, shares) in &mut self.shares {
            let position = day.own.position(symbol);
            *shares += position.net();
            self.cash += position.cash();
        }
    }
}

fn shares_bought(day: &DeskDay, symbols: &[Symbol]) -> u64 {
    symbols.iter().map(|&s| day.own.position(s).bought).sum()
}

fn opens_with(genesis: &Genesis, expected: &[Holdings]) -> bool {
    let symbol = |l: Locate| genesis.symbols[l.0 as usize - 1].symbol;
    genesis.accounts.len() == expected.len()
        && genesis.accounts.iter().zip(expected).all(|(account, expected)| {
            let shares = account.positions.iter().map(|&(l, n)| (symbol(l), n as i64)).collect();
            Holdings { cash: account.cash.0 as i128, shares } == *expected
        })
}

fn ends_with(state: &State, expected: &[Holdings]) -> bool {
    let symbol = |l: Locate| state.genesis().symbols[l.0 as usize - 1].symbol;
    (0u16..).zip(expected).all(|(slot, expected)| {
        let Some(view) = state.account(AccountSlot(slot)) else { return false };
        let held = view.cash_held.0 + view.positions.iter().map(|p| p.held).sum::<u64>();
        let shares = view.positions.iter().map(|p| (symbol(p.locate), p.free as i64)).collect();
        held == 0 && Holdings { cash: view.cash_free.0 as i128, shares } == *expected
    })
}

/// First login of a day, under that day's name, references and messages from 1, report 1 being all
/// there is.
fn begins_anew(login: Option<&LoggedIn>, slot: usize, feed: &SessionName) -> bool {
    login.is_some_and(|l| {
        let name = format!("{:<6}{}", user(slot), &feed.text()[6..]);
        (l.next_urn, l.applied, l.generation, l.next_report) == (1, 0, 1, 2)
            && l.name.text() == name
    })
}

impl Outcome {
    /// In words, for somebody who sees it for the first time.
    pub fn print(&self) {
        let n = |v: &Value| grouped(v.as_u64().unwrap_or(0));
        let is = |v: &Value, good: &'static str, bad: &'static str| {
            if *v == true { good } else { bad }
        };
        say!("");
        for row in self.json["days"].as_array().into_iter().flatten() {
            let text = |key: &str| row[key].as_str().unwrap_or("").to_string();
            say!("Day {}, session {}:", text("day"), text("session"));
            say!(
                "  opens with cash and shares {} the brokers' own sums, and the limits {}",
                is(&row["opening_equal"], "equal to", "DIFFERENT FROM"),
                is(&row["limits_equal"], "configured", "CHANGED")
            );
            say!(
                "  references, messages, reports and logins {}; the feed from message {}",
                is(&row["numbers_anew"], "start at 1", "DO NOT START AT 1"),
                row["feed_first"]
            );
            say!(
                "  {} messages sent, {} shares traded; {} orders expired at the end, and their \
                 cash and shares are free again",
                n(&row["orders_sent"]),
                n(&row["shares_traded"]),
                n(&row["expired"])
            );
            say!(
                "  ends with cash and shares {} the brokers' sums; reports {}; {} feed messages {} at both subscribers",
                is(&row["closing_equal"], "equal to", "DIFFERENT FROM"),
                is(&row["reports_equal"], "as in the log", "DIFFERENT FROM THE LOG"),
                n(&row["feed_messages"]),
                is(&row["feed_equal"], "whole", "INCOMPLETE")
            );
            say!("  {} commands replayed; state hash {}", n(&row["commands"]), text("state_hash"));
        }
        let cash = self.json["cash"].as_array().into_iter().flatten();
        let cash: Vec<&str> = cash.filter_map(Value::as_str).collect();
        say!("Cash at the last day's end: {}", cash.join(", "));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::Config;
    use std::path::Path;

    fn genesis() -> Genesis {
        let text = include_str!("../../../rialto.toml");
        let config = Config::parse(Path::new("rialto.toml"), text).unwrap();
        config.genesis(Nanos(1), b'A', 1)
    }

    fn holdings(genesis: &Genesis) -> Vec<Holdings> {
        let symbols: Vec<Symbol> = genesis.symbols.iter().map(|s| s.symbol).collect();
        let of = |a: &rialto_exchange::genesis::AccountSpec| Holdings {
            cash: a.cash.0 as i128,
            shares: a
                .positions
                .iter()
                .map(|&(l, n)| (symbols[l.0 as usize - 1], n as i64))
                .collect(),
        };
        genesis.accounts.iter().map(of).collect()
    }

    #[test]
    fn one_unit_of_cash_or_one_share_is_a_fault() {
        let genesis = genesis();
        let right = holdings(&genesis);
        assert!(opens_with(&genesis, &right));
        let mut wrong = right.clone();
        wrong[1].cash -= 1;
        assert!(!opens_with(&genesis, &wrong));
        let mut wrong = right.clone();
        *wrong[0].shares.values_mut().next().unwrap() += 1;
        assert!(!opens_with(&genesis, &wrong));
        assert!(!opens_with(&genesis, &right[1..]));
        // An exchange that was only built is as it opens.
        let state = State::new(&genesis).unwrap();
        assert!(ends_with(&state, &right));
        assert!(!ends_with(&state, &wrong));
    }

    #[test]
    fn a_number_that_goes_on_is_a_fault() {
        let feed = SessionName::new("RIALTOA007").unwrap();
        let login = LoggedIn {
            gateway: "127.0.0.1:1".parse().unwrap(),
            name: SessionName::new("BRK002A007").unwrap(),
            next_report: 2,
            applied: 0,
            next_urn: 1,
            dead_time_ms: 5_000,
            cancel_on_disconnect: false,
            packet_mac: false,
            epoch: 1,
            generation: 1,
        };
        assert!(begins_anew(Some(&login), 1, &feed));
        assert!(!begins_anew(None, 1, &feed));
        assert!(!begins_anew(Some(&login), 0, &feed));
        for wrong in [
            LoggedIn { next_report: 3, ..login },
            LoggedIn { applied: 1, ..login },
            LoggedIn { next_urn: 2, ..login },
            LoggedIn { generation: 2, ..login },
            LoggedIn { name: SessionName::new("BRK002A006").unwrap(), ..login },
        ] {
            assert!(!begins_anew(Some(&wrong), 1, &feed), "{wrong:?}");
        }
    }
}
