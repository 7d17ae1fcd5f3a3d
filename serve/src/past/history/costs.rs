//! What the shares of an account have cost when a day begins.
//!
//! The store writes a small file for each day: what its purchases have made of each average price. The files of all
//! earlier days, oldest first, give the averages of the morning. Shares whose purchase is in no file count at the first
//! price that the files have for their symbol. A split changes the averages after its day, and
//! they follow a company's new ticker.

use super::{actions, unreadable};
use crate::common::values::Day;
use crate::live::records::accounts::{Average, Basis, Holding, Move};
use crate::live::records::companies::Companies;
use crate::web::http::Problem;
use anyhow::Context;
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_exchange::roster::Roster;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Name of the file, among a day's private ones.
pub const FILE: &str = "costs.json";

/// Average prices of one account.
#[derive(Debug, Default)]
pub struct Averages {
    /// By symbol.
    pub known: BTreeMap<String, Average>,
    /// Shares of the other symbols may have been bought on a day that this host lacks. Otherwise they count at their first price.
    pub has_gap: bool,
}

#[derive(Default, Serialize, Deserialize)]
struct Written {
    /// By symbol, in 1/10,000: the reference price, or else that of the first trade that is not busted.
    prices: BTreeMap<String, u32>,
    /// Every account of the day, with the symbols that it has traded or transferred.
    accounts: BTreeMap<String, BTreeMap<String, Basis>>,
    /// See [`next_names`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    next_names: BTreeMap<String, String>,
}

/// Makes the file of one day from its events.
pub struct CostsOfDay {
    genesis: Genesis,
    /// After the last event.
    pub roster: Roster,
    prices: BTreeMap<Locate, Price>,
    /// Of the newest trade.
    last: BTreeMap<Locate, Price>,
    traded: BTreeMap<(AccountSlot, Locate), Holding>,
}

impl CostsOfDay {
    /// Before the day's first event.
    pub fn new(stored: &StoredGenesis) -> CostsOfDay {
        let genesis = stored.genesis();
        let prices = genesis.references.iter().map(|known| (known.locate, known.price)).collect();
        CostsOfDay {
            genesis: genesis.clone(),
            roster: Roster::of(stored.genesis()),
            prices,
            last: BTreeMap::new(),
            traded: BTreeMap::new(),
        }
    }

    /// Takes the next event. `busted`: the matches that are busted on this day, also later.
    /// O(log positions).
    pub fn take(&mut self, event: &Event, busted: &BTreeSet<u64>) {
        match &event.body {
            EventBody::Executed(e) => {
                self.last.insert(e.locate, e.price);
                if !busted.contains(&e.match_number.0) {
                    self.prices.entry(e.locate).or_insert(e.price);
                    self.position(e.account, e.locate).apply(Move::of(e.side, e.price, e.quantity));
                }
            }
            EventBody::Enacted(e) => {
                if let Some(deed) = e.deed.open() {
                    self.enact(deed);
                    self.roster.apply(&deed);
                }
            }
            _ => {}
        }
    }

    fn enact(&mut self, deed: Deed) -> Option<()> {
        let roster = &self.roster;
        match deed {
            Deed::AddSymbol { reference, .. } if reference.0 > 0 => {
                self.prices.insert(Locate(roster.symbols.len() as u16 + 1), reference);
            }
            Deed::Deposit { account, symbol, amount, .. } => {
                let locate = roster.locate(symbol)?;
                let (shares, price) = (amount.cast_signed(), self.last.get(&locate).copied());
                self.position(roster.account(account)?, locate).apply(Move { shares, price });
            }
            Deed::Withdraw { account, symbol, amount, .. } => {
                let leaving = Move { shares: amount.cast_signed().wrapping_neg(), price: None };
                self.position(roster.account(account)?, roster.locate(symbol)?).apply(leaving);
            }
            _ => {}
        }
        Some(())
    }

    fn position(&mut self, account: AccountSlot, locate: Locate) -> &mut Holding {
        self.traded.entry((account, locate)).or_insert_with(|| {
            let account = self.genesis.accounts.get(usize::from(account.0));
            let mut morning = account.into_iter().flat_map(|account| &account.positions);
            let morning = morning.find(|(of, _)| *of == locate);
            Holding::of(morning.map_or(0, |(_, shares)| *shares))
        })
    }

    /// Writes the file into `dir`, and returns when the disk has it.
    pub fn write(self, dir: &Path) -> anyhow::Result<()> {
        let roster = &self.roster;
        let name = |locate: Locate| {
            Some(roster.symbols.get(usize::from(locate.0).checked_sub(1)?)?.spec.symbol.text())
        };
        let prices = self.prices.iter().filter_map(|(at, price)| Some((name(*at)?, price.0)));
        let accounts = (0..).map(AccountSlot).zip(&roster.accounts).map(|(slot, spec)| {
            let own = self.traded.range((slot, Locate(0))..=(slot, Locate(u16::MAX)));
            let own = own.filter_map(|((_, locate), of)| Some((name(*locate)?, of.basis)));
            (spec.name.text(), own.collect())
        });
        let renamed =
            roster.symbols.iter().filter(|listing| listing.next_name != listing.spec.symbol);
        let next_names =
            renamed.map(|listing| (listing.spec.symbol.text(), listing.next_name.text())).collect();
        let written =
            Written { prices: prices.collect(), accounts: accounts.collect(), next_names };
        let mut file = std::fs::File::create(dir.join(FILE))?;
        file.write_all(&serde_json::to_vec(&written)?)?;
        Ok(file.sync_all()?)
    }
}

/// Reads the files. They are read again only for another set of days.
#[derive(Debug, Default)]
pub struct Costs {
    data: PathBuf,
    known: Mutex<BTreeMap<AccountName, Known>>,
}

/// The days and today, each with whether it had the file; whether days before them are lacking; and the averages when today begins.
type Known = ((Vec<(Day, bool)>, bool), Arc<Averages>);

/// What is read of a day's public figures.
#[derive(Deserialize)]
struct Close {
    symbol: String,
    close: String,
}

impl Costs {
    /// Of the services' data directory.
    pub fn new(data: &Path) -> Costs {
        Costs { data: data.into(), known: Mutex::default() }
    }

    /// The averages after `days`, which ascend, when `today` begins. `gap`: the account may have traded before this day, on days that
    /// this host lacks. Blocks.
    pub fn after(
        &self,
        (days, gap): (Vec<Day>, Option<Day>),
        (today, companies): (Day, &Companies),
        account: AccountName,
    ) -> Result<Arc<Averages>, Problem> {
        // A day of release 0.2.0 may get its file later.
        let days = days
            .into_iter()
            .filter(|day| Some(*day) >= gap)
            .map(|day| (day, self.path(day).exists()));
        let asked = (Vec::from_iter(days.chain([(today, false)])), gap.is_some());
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, averages)) = known().get(&account).filter(|(of, _)| *of == asked) {
            return Ok(averages.clone());
        }
        let (days, mut averages) =
            (&asked.0, Averages { has_gap: gap.is_some(), ..Averages::default() });
        for ((day, _), (next, _)) in days.iter().zip(&days[1..]) {
            self.add(*day, account, &mut averages).map_err(unreadable(*day))?;
            if day.date() != next.date() {
                self.split(*day, &mut averages).map_err(unreadable(*day))?;
            }
            let follow = |(symbol, average): (String, Average)| {
                Some((companies.follow((*day, Symbol::new(&symbol)?), *next)?.text(), average))
            };
            averages.known = averages.known.into_iter().filter_map(follow).collect();
        }
        let averages = Arc::new(averages);
        known().insert(account, (asked, averages.clone()));
        Ok(averages)
    }

    fn path(&self, day: Day) -> PathBuf {
        self.data.join(format!("private/days/{day}/{FILE}"))
    }

    fn add(&self, day: Day, account: AccountName, averages: &mut Averages) -> anyhow::Result<()> {
        let Some(mut written) = read::<Written>(&self.path(day))? else {
            // Release 0.2.0 wrote no such file: all shares count at that day's last prices.
            let path = self.data.join(format!("public/days/{day}/statistics.json"));
            let closes = read::<Vec<Close>>(&path)?.unwrap_or_default().into_iter();
            averages
                .known
                .extend(closes.filter_map(|c| Some((c.symbol, parse_price(&c.close)?.into()))));
            return Ok(());
        };
        let Some(traded) = written.accounts.remove(&account.text()) else {
            *averages = Averages::default(); // the account is newer than this day
            return Ok(());
        };
        for (symbol, price) in written.prices.into_iter().filter(|_| !averages.has_gap) {
            averages.known.entry(symbol).or_insert(Price(price).into());
        }
        for (symbol, basis) in traded {
            let evening = basis.average(averages.known.get(&symbol).copied());
            averages.known.extend(evening.map(|average| (symbol, average)));
        }
        Ok(())
    }

    fn split(&self, day: Day, averages: &mut Averages) -> anyhow::Result<()> {
        for action in actions::read(&self.data, &day.to_string())? {
            if let Some(average) = averages.known.get_mut(&action.symbol.text()) {
                *average = average.split(action.new, action.old);
            }
        }
        Ok(())
    }
}

/// The symbols that have another name on the day after `day`; blank = delisted. Days before core version 5 are linked by these.
/// `data`: the services' directory.
pub fn next_names(data: &Path, day: Day) -> anyhow::Result<BTreeMap<Symbol, Symbol>> {
    #[derive(Deserialize)]
    struct Renames {
        #[serde(default)]
        next_names: BTreeMap<String, String>,
    }
    let file = read::<Renames>(&data.join(format!("private/days/{day}/{FILE}")))?;
    let names = file.into_iter().flat_map(|file| file.next_names);
    Ok(names.filter_map(|(old, new)| Symbol::new(&old).zip(Symbol::new(&new))).collect())
}

/// `None` = there is no such file.
pub(super) fn read<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    let read = || match crate::common::digests::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => anyhow::Ok(None),
        bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
    };
    read().with_context(|| path.display().to_string())
}
