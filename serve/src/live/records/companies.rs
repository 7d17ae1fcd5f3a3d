//! Which company a ticker has meant on each day, so that history follows a company and not its name.
//!
//! Consumes the day's history of names, and the stored renames of days that are older than it. Produces each company's
//! tickers. What cannot be linked stays apart: it is a company without an id. Must not know files.

use crate::common::values::Day;
use rialto_base::types::Symbol;
use rialto_exchange::genesis::{CompanyId, NameHistory};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What a request writes before an id, in place of a ticker.
const ID_PREFIX: &str = "id:";

/// One company.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Company {
    /// `None` if it was delisted before ids existed, and for all companies on a day before core version 5.
    pub id: Option<CompanyId>,
    /// Each ticker from its first day on, oldest first; blank = not listed. The first one is not blank.
    pub tickers: Vec<(Day, Symbol)>,
    /// The first ticker that the history has for it, and how many companies began with that one before. No two companies
    /// with an id have the same, and it never changes.
    pub origin: (Symbol, u32),
}

impl Company {
    /// Of a ticker that is not known: it stands for itself on all days.
    pub fn unlinked(symbol: Symbol) -> Arc<Company> {
        Arc::new(Company { id: None, tickers: vec![(Day::FIRST, symbol)], origin: (symbol, 0) })
    }

    /// `None` = it was not listed on that day.
    pub fn ticker_on(&self, day: Day) -> Option<Symbol> {
        let (_, symbol) = self.tickers.iter().rfind(|(from, _)| *from <= day)?;
        (!symbol.is_blank()).then_some(*symbol)
    }

    /// The present ticker, or else the one with which it was delisted.
    pub fn last_ticker(&self) -> Symbol {
        let mut all = self.tickers.iter().map(|(_, symbol)| *symbol);
        all.rfind(|symbol| !symbol.is_blank()).unwrap_or_default()
    }
}

/// What is stored of a day that is older than the history.
pub struct OlderDay {
    /// The day.
    pub day: Day,
    /// At least the symbols that traded.
    pub symbols: Vec<Symbol>,
    /// The symbols that have another name from the next date on; blank = delisted.
    pub next_names: BTreeMap<Symbol, Symbol>,
}

/// All companies of the venue, listed or not.
#[derive(Clone, Debug, Default)]
pub struct Companies {
    /// Those of the history by id - 1, then those that only older days have.
    all: Vec<Arc<Company>>,
    /// The indexes of the companies that have had a ticker, each with the day from which it had it.
    holders: BTreeMap<Symbol, Vec<(Day, usize)>>,
    /// The highest id. `None` = the day is older than core version 5, so no company has one.
    last_id: Option<u32>,
}

impl Companies {
    /// Of the day `today`, which began with `history` and `symbols`. `older` gets the first day of the history, and returns the
    /// days before it, the newest first. O(tickers log tickers), and that for the symbols of each older day.
    pub fn new<I: IntoIterator<Item = OlderDay>>(
        history: &NameHistory,
        (today, symbols): (Day, impl IntoIterator<Item = Symbol>),
        older: impl FnOnce(Day) -> I,
    ) -> Companies {
        let day_of = |code: rialto_exchange::identity::DayCode| Day::of(&code.name());
        let mut by_id = BTreeMap::<CompanyId, Vec<(Day, Symbol)>>::new();
        for ticker in &history.tickers {
            let from = day_of(ticker.from).unwrap_or(today);
            by_id.entry(ticker.company).or_default().push((from, ticker.symbol));
        }
        let last_id = by_id.keys().last().map(|id| id.0);
        let mut origins = BTreeMap::<Symbol, u32>::new();
        let mut company = |id, tickers: Vec<(Day, Symbol)>| {
            let earlier = origins.entry(tickers[0].1).and_modify(|count| *count += 1).or_default();
            Company { id, origin: (tickers[0].1, *earlier), tickers }
        };
        let mut all = Vec::from_iter(by_id.into_iter().map(|(id, of)| company(Some(id), of)));
        if all.is_empty() {
            all.extend(symbols.into_iter().map(|symbol| company(None, vec![(today, symbol)])));
        }
        let since = history.since().and_then(day_of).unwrap_or(today);
        link_older(&mut all, since, older(since));
        let mut companies = Companies { last_id, ..Companies::default() };
        all.into_iter().for_each(|company| companies.push(company));
        companies
    }

    fn push(&mut self, company: Company) {
        for &(from, symbol) in company.tickers.iter().filter(|(_, symbol)| !symbol.is_blank()) {
            let holders = self.holders.entry(symbol).or_default();
            holders.push((from, self.all.len()));
            holders.sort_unstable();
        }
        self.all.push(Arc::new(company));
    }

    /// Lists the company that an act has added today. It gets the id that the next Genesis will have for it.
    pub fn add(&mut self, today: Day, symbol: Symbol) {
        self.last_id = self.last_id.map(|last| last + 1);
        let earlier = self.all.iter().filter(|of| of.id.is_some() && of.origin.0 == symbol);
        let origin = (symbol, earlier.count() as u32);
        let id = self.last_id.map(CompanyId);
        self.push(Company { id, tickers: vec![(today, symbol)], origin });
    }

    /// Every company once.
    pub fn all(&self) -> &[Arc<Company>] {
        &self.all
    }

    /// The company that had this ticker on that day. O(log tickers).
    pub fn on(&self, day: Day, symbol: Symbol) -> Option<&Arc<Company>> {
        self.holders_of(symbol).find(|company| company.ticker_on(day) == Some(symbol))
    }

    /// The ticker on `later` of the company that had `symbol` on `day`; `None` if it is not listed then.
    pub fn follow(&self, (day, symbol): (Day, Symbol), later: Day) -> Option<Symbol> {
        self.on(day, symbol)?.ticker_on(later)
    }

    /// What a request names: the company that has this ticker or had it last, or `id:7`. O(log tickers); O(companies) for an id.
    pub fn find(&self, name: &str) -> Option<&Arc<Company>> {
        self.holders_of(Symbol::new(name).unwrap_or_default()).next().or_else(|| {
            let id = CompanyId(name.strip_prefix(ID_PREFIX)?.parse().ok()?);
            self.all.iter().find(|company| company.id == Some(id))
        })
    }

    /// The company with this [`Company::origin`].
    pub fn of_origin(&self, origin: (Symbol, u32)) -> Option<&Arc<Company>> {
        self.holders_of(origin.0).find(|company| company.origin == origin)
    }

    /// The newest first.
    fn holders_of(&self, symbol: Symbol) -> impl Iterator<Item = &Arc<Company>> {
        self.holders.get(&symbol).into_iter().flatten().rev().map(|(_, at)| &self.all[*at])
    }
}

/// Continues the companies of the day `since` into the past, and adds those that had gone by then.
fn link_older(all: &mut Vec<Company>, since: Day, older: impl IntoIterator<Item = OlderDay>) {
    // The company of each ticker on the oldest day so far. It has had that ticker on all days before, until one shows otherwise.
    let mut oldest = BTreeMap::new();
    for (at, company) in all.iter_mut().enumerate().filter(|(_, of)| of.tickers[0].0 == since) {
        company.tickers[0].0 = Day::FIRST;
        oldest.insert(company.tickers[0].1, at);
    }
    let mut next = since;
    for OlderDay { day, symbols, mut next_names } in older {
        next_names.retain(|_, _| day.date() != next.date());
        let mut renamed = Vec::new();
        for (old, new) in &next_names {
            let (successor, same) = (oldest.remove(old), oldest.remove(new));
            successor.into_iter().chain(same).for_each(|at| all[at].tickers[0].0 = next);
            renamed.extend(same.map(|at| (*old, at)));
        }
        for (old, at) in renamed {
            all[at].tickers.insert(0, (Day::FIRST, old));
            oldest.insert(old, at);
        }
        for symbol in symbols.into_iter().chain(next_names.into_keys()) {
            oldest.entry(symbol).or_insert_with(|| {
                let tickers = vec![(Day::FIRST, symbol), (next, Symbol::BLANK)];
                all.push(Company { id: None, tickers, origin: (symbol, u32::MAX) });
                all.len() - 1
            });
        }
        next = day;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::identity::DayCode;

    fn symbol(text: &str) -> Symbol {
        Symbol::new(text).unwrap()
    }

    fn day(number: u32) -> Day {
        Day::of(&format!("2026-12-{number:02}")).unwrap()
    }

    /// The tickers of what `name` finds, on the first six days.
    fn past(companies: &Companies, name: &str) -> String {
        let company = companies.find(name).unwrap();
        let on = |number| company.ticker_on(day(number)).map_or("-".into(), |of| of.text());
        Vec::from_iter((1..=6).map(on)).join(" ")
    }

    #[test]
    fn an_old_ticker_finds_its_company_until_another_one_has_it() {
        let mut history = NameHistory::default();
        history.day = DayCode::of_name("2026-12-01");
        history.list_new(["A", "B"].map(symbol));
        history.day.date += 2;
        history.set_ticker(CompanyId(1), symbol("X"));
        history.set_ticker(CompanyId(2), Symbol::BLANK);
        let mut companies = Companies::new(&history, (day(5), []), |_| []);
        assert_eq!(["A", "X", "id:1"].map(|name| past(&companies, name)), ["A A X X X X"; 3]);
        assert_eq!(past(&companies, "B"), "B B - - - -");

        companies.add(day(5), symbol("A"));
        assert_eq!(["A", "id:3"].map(|name| past(&companies, name)), ["- - - - A A"; 2]);
        assert_eq!(past(&companies, "id:1"), "A A X X X X");
        assert_eq!(companies.follow((day(2), symbol("A")), day(5)), Some(symbol("X")));
        let origins = Vec::from_iter(companies.all().iter().map(|company| company.origin.1));
        assert_eq!(origins, [0, 0, 1]);
        assert!(["C", "id:4", "id:", ""].iter().all(|name| companies.find(name).is_none()));
    }

    #[test]
    fn older_days_are_linked_by_their_stored_renames() {
        let older = |number, traded: &[&str], next_names: &[(&str, &str)]| OlderDay {
            day: day(number),
            symbols: traded.iter().map(|name| symbol(name)).collect(),
            next_names: next_names.iter().map(|(old, new)| (symbol(old), symbol(new))).collect(),
        };
        let days = [
            older(4, &["A", "B"], &[]),
            older(3, &[], &[("X", "Y")]),
            older(2, &["GONE"], &[("B", "")]),
            older(1, &["A"], &[("A", "X")]),
        ];
        let today = (day(5), ["A", "B", "Y"].map(symbol));
        let companies = Companies::new(&NameHistory::default(), today, |_| days);
        assert_eq!(["Y", "X"].map(|name| past(&companies, name)), ["A X X Y Y Y"; 2]);
        assert_eq!(past(&companies, "A"), "- A A A A A");
        assert_eq!(past(&companies, "B"), "- - B B B B");
        assert_eq!(past(&companies, "GONE"), "GONE GONE - - - -");
        assert_eq!(companies.follow((day(2), symbol("B")), day(5)), None);
    }
}
