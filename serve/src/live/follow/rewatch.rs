//! Records for more accounts than the day was begun with: an API key has come for another one.
//!
//! The day is read a second time, a little after each batch of the first reader. When both readers are at the same event,
//! the new records take the place of the old ones. So the accounts that were there before trade on meanwhile.

use super::Following;
use super::live::apply;
use crate::live::events::{self, Item};
use crate::live::records::Records;
use crate::live::records::accounts::Watch;
use rialto_base::types::*;
use rialto_store::{Follower, Start, UpTo};
use std::sync::Arc;

/// Events of one step: four batches of the first reader, so that it is overtaken at any rate that the thread can follow.
const STEP: usize = 1_024;
/// Pause after an error of the log.
const AGAIN_NS: u64 = 5_000_000_000;

/// Whose records the day has.
pub(super) struct Watched {
    watch: Arc<Watch>,
    /// For whom the day is being read again, and how far that is.
    second: Option<(Arc<Watch>, Follower, Records)>,
    again: Nanos,
}

impl Watched {
    pub(super) fn new(watch: Arc<Watch>) -> Watched {
        Watched { watch, second: None, again: Nanos(0) }
    }
}

impl Following {
    /// Does one step, if more accounts are wanted. True when the next one can follow at once.
    pub(super) fn rewatch(&mut self, now: Nanos) -> bool {
        let wanted = self.live.watch();
        let is_due =
            |watched: &mut Watched| !Arc::ptr_eq(&watched.watch, &wanted) && watched.again <= now;
        let Some(mut watched) = self.watched.take_if(is_due) else { return false };
        let has_more = self.step(&mut watched, wanted).unwrap_or_else(|error| {
            tracing::warn!("the day cannot be read for a new API key, trying again: {error}");
            watched.again = now.plus(AGAIN_NS);
            false
        });
        self.watched = Some(watched);
        has_more
    }

    fn step(&mut self, watched: &mut Watched, wanted: Arc<Watch>) -> anyhow::Result<bool> {
        self.flush();
        let begun = watched.second.take().filter(|(watch, ..)| Arc::ptr_eq(watch, &wanted));
        let second = begun.or_else(|| self.begin_second(wanted));
        let (Some((watch, mut follower, mut records)), Some(end)) =
            (second, self.read(Records::seq))
        else {
            return Ok(false);
        };
        let mut steps = 0;
        while records.seq() < end && steps < STEP {
            match events::next(&mut follower)? {
                Some(Item::Event(entry)) => apply(&mut records, &[entry]),
                Some(Item::Begins { day, .. }) if *day == **records.day() => {}
                Some(_) => anyhow::bail!("its log has changed"),
                None => break,
            }
            steps += 1;
        }
        if records.seq() < end {
            watched.second = Some((watch, follower, records));
            return Ok(steps == STEP);
        }
        watched.watch = watch;
        match &mut self.unseen {
            Some(unseen) => *unseen = records,
            None => self.live.set(records),
        }
        tracing::info!("reload: the day has been read for the new API keys");
        Ok(false)
    }

    fn begin_second(&self, watch: Arc<Watch>) -> Option<(Arc<Watch>, Follower, Records)> {
        let (day, records) = self.read(|records| {
            let symbols = records.market.symbols().iter();
            let closes = symbols
                .filter_map(|symbol| Some((symbol.spec.symbol, symbol.statistics.previous_close?)));
            let new = Records::new(records.day(), (**records.genesis()).clone(), &closes.collect());
            (records.day().to_string(), new.linked(records.companies().clone()))
        })?;
        let records = records.watching(&watch);
        Some((watch, events::follower(&self.data, UpTo::Committed, Start::Day(day)), records))
    }
}
