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
use rialto_base::types::*;
use rialto_control::config::{Config, PreventionConfig};
use rialto_exchange::act::{Deed, Limit, Record, Target};
use rialto_exchange::closing::{Close, Closing, Handover, Lasting};
use rialto_exchange::genesis::{Genesis, Link, Register, SealFormat, StoredGenesis, Timetables};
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
        key_changes::note(&*self.storage, self.recovered.day.dir(), stored.genesis(), config, now)?;
        Ok((stored.clone(), !changes::of_day(stored, &as_of_day(config, stored)).is_empty()))
    }
}

/// `config` under the names of the day `stored`.
pub(crate) fn as_of_day<'a>(config: &'a Config, stored: &StoredGenesis) -> Cow<'a, Config> {
    let names = BTreeSet::from_iter(stored.genesis().accounts.iter().map(|account| account.name));
    config.named_as(stored.register(), |name| names.contains(&name))
}

/// `config` under the names of the next day, and the balances and the register that `left` gives to that day.
pub(super) fn as_of_next_day(
    config: &Config,
    left: Handover,
) -> (Cow<'_, Config>, Closing, Register) {
    let (closing, register) = left.into_next_day();
    let names = BTreeSet::from_iter(closing.accounts.iter().map(|account| account.name));
    (config.named_as(&register, |name| names.contains(&name)), closing, register)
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
    let Continued { genesis: fresh, register, market } = if let Some(closed) = &plan.from {
        let (mut left, mut notes) = (closing::of_day(storage, closed, true)?, ActNotes::default());
        if plan.repeats() {
            names::put_off_actions(&mut left);
        }
        if before == DayBefore::WasQuiet {
            assert!(closed.ended.is_none(), "a day whose end has begun is never quiet");
            let (applier, _) = closing::applied(storage, closed)?;
            left.closing.keep_orders(applier.exchange());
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
            loss.apply(storage, closed, &mut left.closing, now)?;
        }
        let next = continued(config, storage, (closed, left), (&plan.name(), of), &mut notes)?;
        notes.ended.iter().for_each(|note| tracing::warn!("this act does not apply today: {note}"));
        notes.orders.iter().for_each(|note| tracing::warn!("ended without a report: {note}"));
        notes.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        next
    } else {
        let first = of(config);
        let register = names::first_register(config, &first, DayCode::of_name(&plan.name()));
        Continued { genesis: first, register, market: Market::of(config) }
    };
    if let Some(created) = names::created_text(&fresh, &register) {
        tracing::info!("for day {} the configuration creates {}", plan.name(), created.amounts);
    }
    untested(&fresh).iter().for_each(|warning| tracing::warn!("{warning}"));
    let link = config.audit.seals.then(|| link_to(&**storage, plan.from.as_ref()));
    let closed = plan.from.as_ref().filter(|_| !fresh.trading.lasting.carried.is_empty());
    let identities = closed.map(|closed| identities::of_day(storage, closed)).unwrap_or_default();
    let stored =
        StoredGenesis::sealed_as(&fresh, identities, register, link.transpose()?, SealFormat::Two)?;
    let timetables = match market.timetables {
        Some(kept) => kept,
        None if config.auction_times.is_empty() => Timetables::default(),
        None => as_of_day(config, &stored).timetables(plan.days, now),
    };
    let stored = stored.with_binding_prevention(&market.binding).with_fair_use(config.fair_use);
    let stored = stored.with_prevention_by_account(|firm| market.prevention.is_by_account(firm));
    Ok(stored.with_timetables(from_midnight(&timetables, fresh.midnight))?)
}

/// A trial day that begins again after midnight counts its times from that midnight. Earlier auctions are over in any case.
fn from_midnight(timetables: &Timetables, midnight: Nanos) -> Timetables {
    let mut moved = Timetables::default();
    for (locate, times) in timetables.all() {
        moved.set(locate, times.iter().map(|time| midnight.max(*time)));
    }
    moved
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

/// What a new day begins with.
struct Continued {
    genesis: Genesis,
    register: Register,
    market: Market,
}

/// What the tables of a configuration say, and [`Genesis`] has no field for.
struct Market {
    /// The firms whose self-match prevention is binding.
    binding: Vec<Alpha<4>>,
    prevention: PreventionConfig,
    /// Those that a day keeps when it begins again; `None` = the configuration's.
    timetables: Option<Timetables>,
}

impl Market {
    fn of(config: &Config) -> Market {
        let (binding, prevention) = (config.binding_prevention.clone(), config.prevention.clone());
        Market { binding, prevention, timetables: None }
    }
}

/// The beginning of the day `name`, with `left`, which `closed` has left. `fresh` makes its Genesis of a
/// configuration.
fn continued(
    config: &Config,
    storage: &Arc<dyn Storage>,
    (closed, left): (&FoundDay, Handover),
    (name, fresh): (&str, impl Fn(&Config) -> Genesis),
    notes: &mut ActNotes,
) -> Result<Continued, StartError> {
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
    let (next, market) = if is_repeated(closed, name) {
        let own = DayView::open_in(storage.clone(), &day)
            .map_err(Into::into)
            .and_then(|view| stored_genesis(&view));
        let own = own.map_err(|cause| StartError::EndedDay { day: day.clone(), cause })?;
        let market = as_of_day(config, &own).with_market_of(&own);
        let has_auctions = market.trading.rules.auctions.is_some();
        let timetables =
            Some(if has_auctions { (**own.timetables()).clone() } else { Timetables::default() });
        (
            names::same_day(&market, (&own, left), days, fresh, notes),
            Market { timetables, ..Market::of(&market) },
        )
    } else {
        (names::next_day(config, left, days, fresh, notes), Market::of(config))
    };
    let (genesis, register) = next.map_err(|cause| StartError::Carry { day, cause })?;
    Ok(Continued { genesis, register, market })
}

/// `left` with what the other files of `day` add to its acts.
fn with_later_acts(
    storage: &dyn Storage,
    day: &FoundDay,
    mut left: Handover,
) -> Result<Handover, StoreError> {
    key_changes::correct(storage, &day.dir, &mut left.closing)?;
    let blocks = rialto_control::admin::night::blocks(storage, &day.dir)?;
    left.closing.acts.extend(blocks.into_iter().map(|record| Lasting { record, configured: 0 }));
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
        .genesis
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
    /// The acts that the day would begin with.
    pub standing: Vec<Record>,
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
        let first = of(config);
        let register = names::first_register(config, &first, next);
        preview.created = names::created_text(&first, &register).map(CreatedText::whole);
        preview.acts.warnings.extend(untested(&first));
        return Ok(preview);
    };
    match stored_genesis(&DayView::open_in(storage.clone(), &day.dir)?) {
        Ok(stored) => preview.rules = changes::rules::after(&stored, &as_of_day(config, &stored)),
        Err(error) => preview
            .acts
            .warnings
            .push(format!("the rules of day {} are not compared: {error}", day.date)),
    }
    let left = with_later_acts(&**storage, &day, closing::of_day(storage, &day, false)?)?;
    let days = DayChange { closed: DayCode::of_name(&day.date), next };
    match names::next_day(config, left, days, of, &mut preview.acts) {
        Ok((genesis, register)) => {
            let standing = &genesis.admin.standing;
            preview.acts.warnings.extend(keys::locked_out(config, &**storage, standing));
            preview.standing.clone_from(standing);
            preview.acts.warnings.extend(untested(&genesis));
            preview.created = names::created_text(&genesis, &register).map(CreatedText::whole);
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
