//! Lists of an account over all days: today's rows from the records, older ones from the files of past days.

use super::Trading;
use super::answers::Names;
use super::keys::Caller;
use super::past_ids::CLIENT_ID_DAYS;
use super::refusals::{PAST_DAY, past_day};
use crate::common::values::{Day, Time};
use crate::config::Role;
use crate::live::records::accounts::*;
use crate::past::history::accounts::{Cursor, Gathered, More, Owner, Query, Row, too_many_rows};
use crate::past::history::lacking::Lacking;
use crate::past::history::not_ready;
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::types::*;

/// Pages of the records that a request looks through at most. One page looks at 10,000 rows, or ends when it is full.
const PAGES_MAX: usize = 50;
/// Rows of such a page at most: the records are locked while it is copied.
const PAGE: usize = 1_000;

/// A list of today's records.
pub trait Source: Copy {
    type Row: Row;

    /// Behind the event `filter.before`, in either order.
    fn page(self, account: &Account, filter: &Filter, newest_first: bool) -> Page<Self::Row>;

    /// What it lacks.
    fn gaps(self, account: &Account) -> Option<&Gaps>;

    /// False when past days have no such rows.
    fn has_past(self) -> bool;
}

impl Source for Which {
    type Row = Order;

    fn page(self, account: &Account, filter: &Filter, newest_first: bool) -> Page<Order> {
        match newest_first {
            true => account.orders(self, filter),
            false => account.orders_after(self, filter.before, filter),
        }
    }

    fn gaps(self, account: &Account) -> Option<&Gaps> {
        (self != Which::Open).then_some(&account.order_gaps)
    }

    fn has_past(self) -> bool {
        self != Which::Open
    }
}

/// The list of executions.
#[derive(Clone, Copy)]
pub struct Executed;

impl Source for Executed {
    type Row = Execution;

    fn page(self, account: &Account, filter: &Filter, newest_first: bool) -> Page<Execution> {
        match newest_first {
            true => account.executions(filter),
            false => account.executions_after(filter.before, filter),
        }
    }

    fn gaps(self, account: &Account) -> Option<&Gaps> {
        Some(&account.execution_gaps)
    }

    fn has_past(self) -> bool {
        true
    }
}

/// A page of a list.
pub struct Listed<'a, T> {
    /// Of today.
    names: Names<'a>,
    pub page: Gathered<T>,
    /// The page may lack rows of today before this time: memory has dropped them.
    dropped_before: Option<Time>,
    /// The page reaches into days that this host lacks.
    lacking: Option<Lacking>,
}

impl<'a, T> Listed<'a, T> {
    /// Each row as an answer.
    pub fn answers<A>(&self, answer: impl Fn(&Names<'a>, &T) -> A) -> Vec<A> {
        let mut answers = Vec::with_capacity(self.page.rows.len());
        for rows in self.page.rows.chunk_by(|one, other| one.0 == other.0) {
            let names = self.names.on(rows[0].0);
            answers.extend(rows.iter().map(|(_, row)| answer(&names, row)));
        }
        answers
    }

    /// The page may lack rows before this time.
    pub fn incomplete_before(&self) -> Option<Time> {
        self.dropped_before.or(self.lacking.map(|lacking| Time(lacking.before)))
    }

    /// Refuses a page that may lack rows between its first and its last one. For clients whose answers cannot say so.
    pub fn without_gap(self) -> Result<Self, Problem> {
        if let Some(lacking) = self.lacking.filter(|lacking| !lacking.were_removed) {
            return Err(lacking.refusal());
        }
        let Some(time) = self.dropped_before else { return Ok(self) };
        let detail = format!(
            "your account has so many rows today that some before {time} are missing until the day has ended: ask for \
             the time from then on, or for earlier days"
        );
        Err(Problem::new(StatusCode::BAD_REQUEST, "rows_not_kept", detail))
    }

    /// Also refuses a page that is short although its list goes on. For clients that take it for the last one.
    pub fn whole(self) -> Result<Self, Problem> {
        match self.page.more {
            Some(More::Short(why)) => Err(why),
            _ => self.without_gap(),
        }
    }
}

impl<T: Row> Listed<'_, T> {
    /// Gives the rows of past days their company's present or last ticker, for clients that know no other one.
    pub fn use_present_tickers(&mut self) {
        for (day, row) in &mut self.page.rows {
            if let Some(company) = self.names.companies.on(*day, row.symbol()) {
                row.set_symbol(company.last_ticker());
            }
        }
    }
}

impl Trading {
    /// The first rows of the caller's account that `query` wants.
    pub(super) async fn list<S: Source>(
        &self,
        caller: &Caller,
        source: S,
        query: Query<S::Row>,
    ) -> Result<Listed<'_, S::Row>, Problem> {
        let names = self.read_account(caller, |records, _| self.names(records))?;
        let today = names.today;
        let has_past = source.has_past() && *query.span.days.start() < today;
        let (mut page, mut dropped_before, mut lacking) = (Gathered::new(&query), None, None);
        for is_past in [!query.newest_first, query.newest_first] {
            if page.more.is_some() {
                break;
            } else if is_past && has_past {
                let (owner, query) = (self.owner(caller)?, query.clone());
                let gathered = self.history.aside(move |history| {
                    let (mut page, days) = (page.clone(), history.past(today)?);
                    history.accounts.gather(&days, &owner, &query, &mut page)?;
                    let oldest = if query.newest_first { page.next() } else { query.behind };
                    let is_reached = |lacking: &Lacking| {
                        lacking.meets(&query.span)
                            && oldest.is_none_or(|oldest| oldest.day < lacking.first)
                    };
                    Ok((page, owner.lacking(history, today)?.filter(is_reached)))
                });
                (page, lacking) = gathered.await?;
            } else if !is_past && query.has_day(today) {
                dropped_before = self.gather(caller, (source, today), &query, &mut page)?;
            }
        }
        Ok(Listed { names, page, dropped_before, lacking })
    }

    /// Continues `page` with today's rows. Returns the time before which memory has dropped some.
    fn gather<S: Source>(
        &self,
        caller: &Caller,
        (source, today): (S, Day),
        query: &Query<S::Row>,
        page: &mut Gathered<S::Row>,
    ) -> Result<Option<Time>, Problem> {
        let of_today = |at: Option<Cursor>| at.filter(|at| at.day == today).map(|at| at.seq);
        let (start, end) = (Nanos(query.span.times.start), Nanos(query.span.times.end));
        let limit = PAGE.min(query.limit + 1);
        let mut filter = Filter { locate: None, start, end, before: of_today(query.behind), limit };
        let mut gap = None;
        for pages in 1.. {
            let (found, lacking) = self.read_account(caller, |records, account| {
                if records.today() != today {
                    return Err(not_ready(today));
                }
                // A symbol that today does not have is only in rejected orders, as number 0.
                let locate = |symbol| records.accounts.locate(symbol).unwrap_or_default();
                filter.locate = filter.locate.or_else(|| query.symbol_on(today).map(locate));
                let gap = source.gaps(account).and_then(|gaps| gaps.of(filter.locate));
                Ok((source.page(account, &filter, query.newest_first), gap))
            })??;
            gap = lacking;
            page.take(query, today, found.rows);
            let Some(seq) = found.next.filter(|_| page.more.is_none()) else { break };
            page.reached = Some(Cursor { day: today, seq });
            if pages == PAGES_MAX {
                page.stop(query, too_many_rows());
                break;
            }
            (filter.before, filter.limit) = (Some(seq), PAGE);
        }
        let oldest = of_today(if query.newest_first { page.next() } else { query.behind });
        let is_passed = |gap: &Gap| oldest.is_none_or(|oldest| oldest < gap.last_seq);
        let gap = gap.filter(|gap| is_passed(gap) && query.has_times(&(gap.first..=gap.last)));
        Ok(gap.map(|gap| Time(gap.last.plus(1))))
    }

    /// As [`Trading::find`], by any id that the order has had on an earlier day.
    pub(super) async fn find_any(&self, caller: &Caller, text: &str) -> Result<Order, Problem> {
        let found = self.find(caller, text);
        let (today, has_carried) =
            self.read(|records| (records.today(), records.accounts.has_carried(caller.account)))?;
        if !(has_carried && found.as_ref().is_err_and(|problem| problem.status == 404)) {
            return found;
        }
        match self.look_up(caller, text).await {
            Ok((names, order)) if names.today == today => Ok(order),
            Err(later) if later.status == 503 => Err(later),
            _ => found,
        }
    }

    /// What has become of `order`, which is of the past day of `names`: today's order, or else the last one of its chain.
    async fn last_state<'a>(
        &'a self,
        caller: &Caller,
        (names, order): (Names<'a>, Order),
    ) -> Result<(Names<'a>, Order), Problem> {
        let today = self.read(|records| self.names(records))?;
        if let Some(first) = order.first
            && let Some(order) = self.continuation(caller.account, first)?
        {
            return Ok((today, order));
        }
        if order.status != Status::Carried {
            return Ok((names, order));
        }
        let (owner, from, to) = (self.owner(caller)?, names.today, today.today);
        let found = self.history.aside(move |history| {
            history.accounts.last_state(&history.past(to)?, &owner, (from, order))
        });
        found.await.map(|(day, order)| (today.on(day), order))
    }

    /// As [`Trading::find`], and also an order of a past day if today has none. One that was carried is given as it is now,
    /// or as it has ended. With the names of its day.
    pub(super) async fn look_up(
        &self,
        caller: &Caller,
        text: &str,
    ) -> Result<(Names<'_>, Order), Problem> {
        let found = self.find(caller, text);
        let names = self.read(|records| self.names(records));
        match found {
            Err(problem) if problem.code == PAST_DAY => {
                self.last_state(caller, self.on_its_day(caller, text).await?).await
            }
            Err(problem) if problem.status == 404 => {
                let id = text.strip_prefix("client:").and_then(LongText::new);
                let Some(id) = id.filter(|id| !id.is_empty()) else { return Err(problem) };
                let (names, owner) = (names?, self.owner(caller)?);
                let today = names.today;
                let found = self.history.aside(move |history| {
                    let days = history.past(today)?;
                    let days = &days[days.len().saturating_sub(CLIENT_ID_DAYS)..];
                    history.accounts.order_of_client(days, &owner, &id)
                });
                match found.await {
                    Ok(Some((day, order))) => self.last_state(caller, (names.on(day), order)).await,
                    Err(later) if later.status == 503 => Err(later),
                    // It says only that today has none.
                    Ok(None) | Err(_) => Err(problem),
                }
            }
            found => found.and_then(|order| Ok((names?, order))),
        }
    }

    /// As [`Trading::look_up`], but an id names the very order that has it in a list.
    pub(super) async fn as_listed(
        &self,
        caller: &Caller,
        text: &str,
    ) -> Result<(Names<'_>, Order), Problem> {
        caller.needs(Role::Read)?;
        let today = self.read(|records| records.accounts.day())?;
        match text.parse::<OrderId>() {
            Ok(id) if id.day < today => self.on_its_day(caller, text).await,
            _ => self.look_up(caller, text).await,
        }
    }

    /// The order with this id of a past day, as that day has left it.
    async fn on_its_day(&self, caller: &Caller, text: &str) -> Result<(Names<'_>, Order), Problem> {
        let id = text.parse::<OrderId>().ok();
        let Some((id, day)) = id.and_then(|id| Some((id, Day::of(&id.day.name())?))) else {
            return Err(past_day());
        };
        let (names, owner) = (self.read(|records| self.names(records))?, self.owner(caller)?);
        let today = names.today;
        let order = self.history.aside(move |history| {
            match history.past(today)?.into_iter().find(|(known, _)| *known == day) {
                Some((_, true)) => history.accounts.order(day, &owner, id.key)?.ok_or_else(|| {
                    Problem::not_found(
                        "order_not_found",
                        "order not found: you have none of this id",
                    )
                }),
                Some((_, false)) => Err(not_ready(day)),
                None => Err(past_day()),
            }
        });
        let order = order.await?;
        Ok((names.on(day), order))
    }

    /// The caller's account, as the files of past days are asked for it.
    pub(super) fn owner(&self, caller: &Caller) -> Result<Owner, Problem> {
        self.read_account(caller, |records, account| {
            let genesis = records.genesis().clone();
            let firm =
                records.roster().firms.get(usize::from(account.firm)).map(|firm| firm.name.text());
            let (firm, services) = (firm.unwrap_or_default(), self.live.watch().services.clone());
            Owner {
                account: account.name,
                shown: records.roster().numbers.shown(account.name),
                firm,
                services,
                genesis,
            }
        })
    }
}
