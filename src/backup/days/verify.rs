//! Is a stored day what it was when it ended?
//!
//! Executes its commands again under its own rules. Every record of both logs is read, so a damaged one is found; the
//! events, the closing balances and the state hash must come out the same.

use super::chain::has_seal;
use super::found::{FoundDay, State};
use anyhow::{Context, bail, ensure};
use rialto_base::types::text::grouped;
use rialto_base::types::{AccountSlot, Seq};
use rialto_exchange::Exchange;
use rialto_exchange::act::Deed;
use rialto_exchange::closing::Closing;
use rialto_node::day::{IDENTITIES_FILE, identities_bytes};
use rialto_replay::replay::{Until, replay, stored_genesis};
use rialto_replay::tracker::Carryover;
use rialto_store::{DayView, LogIndex, data_dir};
use std::io::ErrorKind;

/// Says what was compared, or what differs. Cost: reads the whole day; memory as the exchange itself.
pub fn verify(day: &FoundDay) -> anyhow::Result<String> {
    let view = DayView::open(&day.dir)?;
    let progress = |seq: Seq| eprintln!("{}: {} commands", day.name, grouped(seq.0));
    let identities = std::fs::read(day.dir.join(IDENTITIES_FILE)).ok();
    let mut carryover = Carryover::new(&day.name, &stored_genesis(&view)?);
    let follow = |_, event: &_| identities.iter().for_each(|_| carryover.take(event));
    let done = replay(&view, Until::End, true, follow, progress)?;
    conserved(&done.exchange)?;
    let counts =
        format!("{} commands and {} events agree", grouped(done.seq.0), grouped(done.verified));
    if !day.state.is_over() {
        return Ok(format!("{counts} so far; the day has not ended"));
    }
    // A given up day may lack events that were lost with the memory. It is sealed after they were made again.
    if day.state == State::Ended || has_seal(day) {
        ensure!(
            done.verified == done.events,
            "the event log lacks {} of {} events",
            grouped(done.events - done.verified),
            grouped(done.events)
        );
        let mut events = view.log(LogIndex::Event).reader()?;
        events.seek_seq(Seq(done.events + 1))?;
        if let Some(record) = events.next()? {
            bail!("the event log has event {}, which no command makes", record.seq.0);
        }
    }
    if let Some(expected) = day.state_hash {
        let hash = done.exchange.state_hash();
        ensure!(
            hash == expected,
            "the state hash at the end is {hash:016x}, but the file `ended` says {expected:016x}"
        );
    }
    ensure!(
        identities
            .filter(|_| day.state == State::Ended)
            .is_none_or(|noted| noted == identities_bytes(&carryover.identities())),
        "the file `{IDENTITIES_FILE}` has other orders than the logs. It can be removed"
    );
    let path = day.dir.join(data_dir::CLOSING);
    let balances = match std::fs::read(&path) {
        Ok(bytes) => {
            let closing = Closing::decode(&bytes).context("the file `closing` is damaged")?;
            let made = Closing::of(&done.exchange, done.seq);
            ensure!(
                (&closing.accounts, &closing.symbols) == (&made.accounts, &made.symbols),
                "the file `closing` has other balances than the logs"
            );
            ensure!(
                (&closing.acts, &closing.actions, &closing.adjustments, &closing.transfers)
                    == (&made.acts, &made.actions, &made.adjustments, &made.transfers),
                "the file `closing` has other acts than the logs"
            );
            ensure!(
                (&closing.orders, &closing.volumes) == (&made.orders, &made.volumes),
                "the file `closing` has other open orders or volumes than the logs"
            );
            ensure!(
                (&closing.references, &closing.openings) == (&made.references, &made.openings),
                "the file `closing` has other reference prices or opening values than the logs"
            );
            ensure!(
                (&closing.register, &closing.next_names) == (&made.register, &made.next_names),
                "the file `closing` has other account numbers or symbols' names than the logs"
            );
            // The venue may note a later command: those after the day's end change nothing.
            ensure!(
                Closing { command: made.command, ..closing } == made,
                "the file `closing` has another end of the day than the logs"
            );
            "closing balances"
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let is_due =
                done.exchange.rules().at_least(2) && (day.state == State::Ended || has_seal(day));
            ensure!(!is_due, "the file `closing` is missing");
            "no closing balances there"
        }
        Err(error) => return Err(error).context("the file `closing` cannot be read"),
    };
    Ok(match day.state_hash {
        Some(hash) => format!("good: {counts}, {balances}, state hash {hash:016x}"),
        None if day.state == State::Ended => {
            format!("good: {counts}, {balances}; note: its file `ended` is missing")
        }
        None => format!("good: {counts}, {balances}; the day was given up"),
    })
}

/// Err unless all accounts together have what they began with, plus deposits, less withdrawals.
pub fn conserved(exchange: &Exchange) -> anyhow::Result<()> {
    let roster = exchange.roster();
    // What the accounts have more than that: cash first, then shares by locate.
    let mut surplus = vec![0i128; 1 + roster.symbols.len()];
    for account in
        (0..roster.accounts.len()).filter_map(|slot| exchange.account(AccountSlot(slot as u16)))
    {
        surplus[0] += i128::from(account.cash_free.0 + account.cash_held.0);
        for position in account.positions {
            surplus[usize::from(position.locate.0)] += i128::from(position.free + position.held);
        }
    }
    for account in &exchange.genesis().accounts {
        surplus[0] -= i128::from(account.cash.0);
        for &(locate, shares) in &account.positions {
            surplus[usize::from(locate.0)] -= i128::from(shares);
        }
    }
    for record in exchange.acts().records().iter().filter(|record| record.is_done()) {
        let (symbol, added) = match record.deed {
            Deed::Deposit { symbol, amount, .. } => (symbol, i128::from(amount)),
            Deed::Withdraw { symbol, amount, .. } => (symbol, -i128::from(amount)),
            _ => continue,
        };
        surplus[roster.locate(symbol).map_or(0, |locate| locate.0.into())] -= added;
    }
    let Some(at) = surplus.iter().position(|&surplus| surplus != 0) else { return Ok(()) };
    let what = match at {
        0 => "cash, in 1/10,000".into(),
        locate => format!("shares of {}", roster.symbols[locate - 1].spec.symbol),
    };
    bail!("the accounts differ from opening balances and transfers by {} ({what})", surplus[at])
}
