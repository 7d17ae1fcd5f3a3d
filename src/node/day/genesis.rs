//! Which Genesis a day has: the one in its log, or a new one that continues the last closed day.
//!
//! Consumes the configuration and what the last closed day left; produces the Genesis that counts. Must not
//! know agents.

use super::OpenDay;
use super::acts::ActNotes;
use super::calendar::next_day;
use super::loss::Loss;
use super::names::{self, CreatedText, DayChange};
use super::plan::{DayPlan, is_repeated};
use super::{changes, closing, identities, key_changes};
use crate::day::{Next, keys};
use crate::{CarryError, StartError};
use rialto_base::types::text::date_text;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::act::{Deed, Limit, Record, Target};
use rialto_exchange::closing::{Close, Closing, Lasting};
use rialto_exchange::genesis::{Genesis, Link, SealFormat, StoredGenesis};
use rialto_exchange::identity::DayCode;
use rialto_replay::applier::{NoExchange, read_genesis};
use rialto_replay::chain::{Seal, SealState};
use rialto_replay::replay::stored_genesis;
use rialto_store::{DayView, FoundDay, LogIndex, Storage, StoreError, newest_days};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

impl OpenDay {
    /// The Genesis that counts: the log's, else one of the configuration with what the last closed day
    /// left. True when the configuration has changes that wait for the next day.
    pub fn begin(
        &mut self,
        config: &Config,
        now: Nanos,
        hash_seed: u64,
    ) -> Result<(StoredGenesis, bool), StartError> {
        let Some((stored, _)) = &self.recovered.genesis else {
            let stored =
                make(config, &self.storage, (&self.plan, DayBefore::AsStored), now, hash_seed)?;
            self.recovered.genesis = Some((stored.clone(), Seq(0)));
            return Ok((stored, false));
        };
        let day = stored.genesis();
        key_changes::note(&*self.storage, self.recovered.day.dir(), day, config, now)?;
        Ok((stored.clone(), !changes::of_day(day, &as_of_day(config, day)).is_empty()))
    }
}

/// `config` under the names of `day`.
pub(crate) fn as_of_day<'a>(config: &'a Config, day: &Genesis) -> Cow<'a, Config> {
    let names = BTreeSet::from_iter(day.accounts.iter().map(|account| account.name));
    config.named_as(&day.register, |name| names.contains(&name))
}

/// `config` under the names of the next day, and what `left` gives to that day.
pub(super) fn as_of_next_day(config: &Config, left: Closing) -> (Cow<'_, Config>, Closing) {
    let closing = left.into_next_day();
    let names = BTreeSet::from_iter(closing.accounts.iter().map(|account| account.name));
    (config.named_as(&closing.register, |name| names.contains(&name)), closing)
}

/// What a cluster knows of the last closed day, beside its files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DayBefore {
    /// Nothing. If it was given up, its file `lost` says what becomes of its orders.
    AsStored,
    /// It was given up, and lacks no binding command. So its lasting orders are known, and go on.
    WasQuiet,
}

/// The Genesis of the new day `plan`, with what the last closed day left.
pub(crate) fn make(
    config: &Config,
    storage: &Arc<dyn Storage>,
    (plan, before): (&DayPlan, DayBefore),
    now: Nanos,
    hash_seed: u64,
) -> Result<StoredGenesis, StartError> {
    if config.is_partial() && !plan.repeats() {
        return Err(StartError::Partial);
    }
    let of = |config: &Config| config.genesis_of(plan.days, now, plan.incarnation, hash_seed);
    let mut genesis = if let Some(closed) = &plan.from {
        let (mut left, mut notes) = (closing::of_day(storage, closed, true)?, ActNotes::default());
        if plan.repeats() {
            names::put_off_actions(&mut left);
        }
        if before == DayBefore::WasQuiet {
            assert!(closed.ended.is_none(), "a day whose end has begun is never quiet");
            let (applier, _) = closing::applied(storage, closed)?;
            left.keep_orders(applier.exchange());
            tracing::warn!(
                "the voters have lost their memory while day {} took no orders. No order, trade or act is lost: day {} continues it",
                closed.date,
                plan.name()
            );
            for request in applier.exchange().acts().waiting(now) {
                let (number, by, deed) = (request.acted.number.0, request.acted.by, request.deed);
                tracing::warn!(
                    "request {number} of {by} has ended without its second person. Make it again: {deed}"
                );
            }
        } else if plan.incarnation > b'A'
            && let Some(loss) = Loss::after(config, &**storage, closed)?
        {
            loss.apply(storage, closed, &mut left, now)?;
        }
        let next = continued(config, storage, (closed, left), (&plan.name(), of), &mut notes)?;
        notes.ended.iter().for_each(|note| tracing::warn!("this act does not apply today: {note}"));
        notes.orders.iter().for_each(|note| tracing::warn!("ended without a report: {note}"));
        notes.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        next
    } else {
        names::first_day(config, DayCode::of_name(&plan.name()), of)
    };
    if let Some(created) = names::created_text(&genesis) {
        tracing::info!("for day {} the configuration creates {}", plan.name(), created.amounts);
    }
    untested(&genesis).iter().for_each(|warning| tracing::warn!("{warning}"));
    if config.audit.seals {
        genesis.link = Some(link_to(&**storage, plan.from.as_ref())?);
        genesis.seal_format = SealFormat::Two;
    }
    if let Some(closed) = &plan.from
        && !genesis.trading.lasting.carried.is_empty()
    {
        genesis.identities = identities::of_day(storage, closed);
    }
    // A day that begins again has its own timetables already.
    if !plan.repeats() {
        set_timetables(config, &mut genesis, plan.days, now);
    }
    Ok(StoredGenesis::new(genesis)?)
}

fn set_timetables(config: &Config, genesis: &mut Genesis, days: u64, now: Nanos) {
    if !config.auction_times.is_empty() {
        let timetables = as_of_day(config, genesis).timetables(days, now);
        genesis.timetables = timetables.not_before(genesis.midnight);
    }
}

/// A day of a backtest or a rehearsal.
#[derive(Clone, Copy, Debug)]
pub struct PlayedDay {
    /// Its date, days since 1970.
    pub days: u64,
    /// When it begins.
    pub begun: Nanos,
    /// [`Genesis::hash_seed`].
    pub seed: u64,
}

/// The Genesis that `config` gives to a day after `before`, or to a venue's first day, and what became of acts and orders on the
/// way. It writes nothing, and the day is outside the audit chain. Cost: as [`rehearse_after`].
pub fn played_genesis(
    config: &Config,
    storage: &Arc<dyn Storage>,
    before: Option<&FoundDay>,
    PlayedDay { days, begun, seed }: PlayedDay,
) -> Result<(Genesis, ActNotes), StartError> {
    let of = |config: &Config| config.genesis_of(days, begun, b'A', seed);
    let (name, mut notes) = (date_text(days), ActNotes::default());
    let mut genesis = match before {
        None => names::first_day(config, DayCode::of_name(&name), of),
        Some(closed) => {
            let left = closing::of_day(storage, closed, false)?;
            continued(config, storage, (closed, left), (&name, of), &mut notes)?
        }
    };
    set_timetables(config, &mut genesis, days, begun);
    Ok((genesis, notes))
}

/// A sentence if the day has a price test, and symbols in which no match can start it.
pub(super) fn untested(genesis: &Genesis) -> Option<String> {
    let is_test = |deed: Deed| {
        matches!(
            deed,
            Deed::SetLimit { target: Target::Market, limit: Limit::Band, value: 1.., .. }
        )
    };
    genesis.admin.standing.iter().find(|record| is_test(record.deed))?;
    let has_one = BTreeSet::from_iter(genesis.references.iter().map(|reference| reference.locate));
    let without = (1..).map(Locate).zip(&genesis.symbols).filter(|(at, _)| !has_one.contains(at));
    let named = changes::list("in", &Vec::from_iter(without.map(|(_, spec)| spec.symbol)))?;
    Some(format!(
        "venue.short_test_percent cannot start the price test {named} on this day: there is no last close and no reference. \
         Set `reference`, or use `rialto admin limit --symbol`"
    ))
}

/// The link of the day after `closed`. A seal that is missing or wrong does not stop trading: the link records it.
fn link_to(storage: &dyn Storage, closed: Option<&FoundDay>) -> Result<Link, StoreError> {
    let Some(closed) = closed else { return Ok(Link::NONE) };
    let day = Alpha::new(&closed.date).unwrap_or_default();
    match Seal::read(storage, &closed.dir) {
        Ok(Some(seal)) if seal.statement.state != SealState::Open => {
            return Ok(Link { day, digest: seal.statement.digest() });
        }
        Ok(_) => tracing::warn!("day {day} is not sealed: the audit chain begins after it"),
        Err(error @ StoreError::Io { .. }) => return Err(error),
        Err(error) => tracing::error!("{error}. The audit chain begins again after day {day}"),
    }
    Ok(Link { day, ..Link::NONE })
}

/// The Genesis of the day `name`, with `left`, which `closed` has left. `fresh` makes one of a
/// configuration.
fn continued(
    config: &Config,
    storage: &Arc<dyn Storage>,
    (closed, left): (&FoundDay, Closing),
    (name, fresh): (&str, impl Fn(&Config) -> Genesis),
    notes: &mut ActNotes,
) -> Result<Genesis, StartError> {
    let day = closed.dir.clone();
    match closed.ended {
        Some(_) if left.close != Close::Over => {
            return Err(StartError::Carry { day, cause: CarryError::NotOver });
        }
        Some(noted) if noted != left.state_hash => {
            let replayed = left.state_hash;
            return Err(StartError::EndedElsewhere { day, replayed, noted });
        }
        _ => {}
    }
    let days = DayChange { closed: DayCode::of_name(&closed.date), next: DayCode::of_name(name) };
    let left = with_later_acts(&**storage, closed, left)?;
    let next = if is_repeated(closed, name) {
        let own = DayView::open_in(storage.clone(), &day)
            .map_err(Into::into)
            .and_then(|view| stored_genesis(&view));
        let own = own.map_err(|cause| StartError::EndedDay { day: day.clone(), cause })?;
        let market = as_of_day(config, own.genesis()).with_market_of(own.genesis());
        names::same_day(&market, (own.genesis(), left), days, fresh, notes)
    } else {
        names::next_day(config, left, days, fresh, notes)
    };
    next.map_err(|cause| StartError::Carry { day, cause })
}

/// `left` with what the other files of `day` add to its acts.
fn with_later_acts(
    storage: &dyn Storage,
    day: &FoundDay,
    mut left: Closing,
) -> Result<Closing, StoreError> {
    key_changes::correct(storage, &day.dir, &mut left)?;
    let blocks = rialto_control::admin::night::blocks(storage, &day.dir)?;
    left.acts.extend(blocks.into_iter().map(|record| Lasting { record, configured: 0 }));
    Ok(left)
}

/// Refuses a new day whose Genesis could not be made, before anything of it is written. Where the closed day has no
/// closing balances yet, it is judged later, when they are made.
pub(crate) fn accept(
    config: &Config,
    storage: &Arc<dyn Storage>,
    plan: &DayPlan,
    now: Nanos,
) -> Result<(), StartError> {
    if config.is_partial() && !plan.repeats() {
        return Err(StartError::Partial);
    }
    let of = |config: &Config| config.genesis_of(plan.days, now, plan.incarnation, 0);
    let Some(closed) = &plan.from else { return Ok(of(config).check()?) };
    let Some(left) = closing::read(&**storage, &closed.dir)? else { return Ok(()) };
    Ok(continued(config, storage, (closed, left), (&plan.name(), of), &mut ActNotes::default())?
        .check()?)
}

/// What carrying from the last closed day into a day that begins `now` would say: for whoever wants to
/// know hours before.
pub fn rehearse(config: &Config, storage: &Arc<dyn Storage>, now: Nanos) -> Result<(), StartError> {
    let (Next::Open(plan) | Next::Wait { plan, .. }) = next_day(config, &**storage, now)?;
    let Some(closed) = &plan.from else { return Ok(()) };
    rehearse_after(config, storage, closed, (plan.days, now))
}

/// The same for a day that follows `last`, has the date `days`, and begins `now`. `last` may lie anywhere, and need not be closed.
/// Cost: if it is open, its commands behind the last snapshot are applied, with the memory of an exchange.
pub fn rehearse_after(
    config: &Config,
    storage: &Arc<dyn Storage>,
    last: &FoundDay,
    (days, now): (u64, Nanos),
) -> Result<(), StartError> {
    let closed = DayPlan::of_name(&last.date);
    let incarnation = if closed.days == days { (closed.incarnation + 1).min(b'Z') } else { b'A' };
    let of = |config: &Config| config.genesis_of(days, now, incarnation, 0);
    let (left, name) =
        (closing::of_day(storage, last, false)?, DayPlan { days, incarnation, ..closed }.name());
    continued(config, storage, (last, left), (&name, of), &mut ActNotes::default()).map(drop)
}

/// What a configuration would make of the next day.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Preview {
    /// How the acts that are in force differ from the configuration, and which of them the next day keeps.
    pub acts: ActNotes,
    /// The acts that are in force now, whether or not the next day keeps them.
    pub in_force: Vec<Record>,
    /// The rules of the market that would differ from those of the newest day, each with both values.
    pub rules: Vec<String>,
    /// The cash and shares that the configuration would create, in words; `None` = none, or the day could not begin.
    pub created: Option<String>,
    /// Why the day could not begin as things stand now, a sentence each.
    pub faults: Vec<String>,
}

/// Reads the newest day. If that is open, its commands behind the last snapshot are applied, with the memory of an exchange.
pub fn preview(config: &Config, storage: &Arc<dyn Storage>) -> Result<Preview, StartError> {
    let mut preview = Preview::default();
    let of = |config: &Config| config.genesis_of(0, Nanos(0), b'A', 0);
    // The date is not known. Any later one gives the same result.
    let next = DayCode { date: u32::MAX, incarnation: b'A' };
    let (newest, before) = newest_days(&**storage, &config.data)?;
    let day = match newest {
        Some(day) if !has_begun(storage, &day)? => before,
        newest => newest,
    };
    let Some(day) = day else {
        let first = names::first_day(config, next, of);
        preview.created = names::created_text(&first).map(CreatedText::whole);
        preview.acts.warnings.extend(untested(&first));
        return Ok(preview);
    };
    match stored_genesis(&DayView::open_in(storage.clone(), &day.dir)?) {
        Ok(stored) => {
            let today = stored.genesis();
            preview.rules = changes::rules::after(today, &as_of_day(config, today));
        }
        Err(error) => preview
            .acts
            .warnings
            .push(format!("the rules of day {} are not compared: {error}", day.date)),
    }
    let left = with_later_acts(&**storage, &day, closing::of_day(storage, &day, false)?)?;
    preview.in_force = left.acts.iter().map(|act| act.record).collect();
    let days = DayChange { closed: DayCode::of_name(&day.date), next };
    match names::next_day(config, left, days, of, &mut preview.acts) {
        Ok(genesis) => {
            let standing = &genesis.admin.standing;
            preview.acts.warnings.extend(keys::locked_out(config, &**storage, standing));
            preview.acts.warnings.extend(untested(&genesis));
            preview.created = names::created_text(&genesis).map(CreatedText::whole);
        }
        Err(CarryError::NoPlace(faults)) => preview.faults = faults,
        Err(cause) => return Err(StartError::Carry { day: day.dir, cause }),
    }
    Ok(preview)
}

/// False if the log of `day` has no Genesis yet.
fn has_begun(storage: &Arc<dyn Storage>, day: &FoundDay) -> Result<bool, StartError> {
    if closing::is_written(&**storage, &day.dir) {
        return Ok(true);
    }
    let view = DayView::open_in(storage.clone(), &day.dir)?;
    match read_genesis(&mut view.log(LogIndex::Command).reader()?) {
        Ok(_) => Ok(true),
        Err(NoExchange::NotBegun) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// [`Preview::acts`], at the cost of [`preview`].
pub fn act_notes(config: &Config, storage: &Arc<dyn Storage>) -> Result<ActNotes, StartError> {
    Ok(preview(config, storage)?.acts)
}
