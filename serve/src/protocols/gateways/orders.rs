//! The orders of one session, or of one firm for a drop copy, and their reports in a spool.
//!
//! Consumes the events of these sessions. The same log always gives the same reports with the same numbers, on any host.
//! Only open orders are in memory, where the tracker changes them. One that has ended is read from its last report.

mod follow;

use super::report::{Kind, Order, Report, alias};
use super::spool::{self, Spool};
use crate::disk::saved::{decode, encode};
use rialto_base::types::*;
use rialto_replay::tracker;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

/// An order as the exchange names it.
type Key = (SessionSlot, Urn);

/// An order that has open shares.
#[derive(Clone, Serialize, Deserialize)]
struct Open {
    tracked: tracker::Order,
    /// Its figures, with the ids of FIX.
    shown: Order,
}

/// What the spools do not say, for the next start.
#[derive(Default, Serialize, Deserialize)]
pub struct Saved {
    /// Records of the spools.
    pub reports: u64,
    lasting: u64,
    open: Vec<Open>,
    mass_cancels: BTreeMap<Urn, String>,
}

impl Saved {
    /// Of a login that has only a spool of so many reports.
    pub fn of_reports(reports: u64) -> Saved {
        Saved { reports, ..Saved::default() }
    }
}

/// The files of a login.
pub struct Files {
    /// Today's, without an extension.
    pub today: PathBuf,
    /// The same of the last earlier day that has any.
    pub before: Option<PathBuf>,
}

/// See the module's head.
pub struct Orders {
    is_drop_copy: bool,
    reports: Spool,
    /// Each state of the orders that may last several days, if `notes_lasting`. The next day finds them there.
    lasting: Spool,
    /// It has an order that began before release 0.4, and so may lack an identity in the next day's log.
    notes_lasting: bool,
    /// Such orders of the day before, by their reference; read when the first of them comes.
    carried: Option<BTreeMap<OrderRef, Order>>,
    before: Option<PathBuf>,
    index: Index,
    open: BTreeMap<Key, Box<Open>>,
    /// The client's ids of the mass cancels that run.
    mass_cancels: BTreeMap<Urn, String>,
}

/// Finds orders. It follows from the reports.
#[derive(Default)]
struct Index {
    /// By [`Order::chain`]: the order's name now, and the number of its last report.
    chains: Vec<(Key, u32)>,
    /// Chains by every name that they had in a report.
    keys: BTreeMap<Key, u32>,
    /// By every id of a request.
    requests: BTreeMap<RequestKey, Answer>,
    /// Chains by the venue's id.
    ids: BTreeMap<(u64, u64), u32>,
    /// The last chain that comes from the day before. Such orders are a day's first.
    last_carried: Option<u32>,
}

/// Where the answer to a request is.
#[derive(Clone, Copy)]
struct Answer {
    /// The number of its report.
    report: u32,
    /// `None` for a mass cancel.
    chain: Option<u32>,
}

/// The alias of a client's id as numbers, which compare faster than bytes.
type RequestKey = (u64, u64);

fn request_key(client_id: &str) -> RequestKey {
    let number = |bytes: &[u8]| bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    let alias = alias(client_id);
    (number(&alias.0[..8]), number(&alias.0[8..]))
}

/// The day and the reference in a venue's id. Other texts may have the same key.
fn id_key(id: &str) -> Option<(u64, u64)> {
    let (day, reference) = id.split_once('-')?;
    Some((u64::from_str_radix(day, 36).ok()?, reference.parse().ok()?))
}

impl Index {
    fn answer(&self, client_id: &str) -> Option<Answer> {
        self.requests.get(&request_key(client_id)).copied()
    }

    /// `number`: of the report in the spool, if it is there.
    fn take(&mut self, report: &Report, number: Option<u32>, is_drop_copy: bool) {
        let key = (report.order.session, report.order.urn);
        if let Some((request, number)) = report.request().zip(number).filter(|_| !is_drop_copy) {
            self.requests
                .insert(request_key(request), Answer { report: number, chain: report.order.chain });
        }
        if let Some(chain) = report.order.chain {
            match (self.chains.get_mut(chain as usize), number) {
                (Some(last), _) => *last = (key, number.unwrap_or(last.1)),
                (None, number) => self.chains.push((key, number.unwrap_or_default())),
            }
            if number.is_some() {
                self.keys.insert(key, chain);
            }
            if report.kind == Kind::Carried {
                self.last_carried = Some(chain);
            }
            if matches!(report.kind, Kind::Accepted | Kind::Carried) {
                self.ids.extend(id_key(&report.order.id).map(|id| (id, chain)));
            }
        }
    }
}

impl Orders {
    /// As they were when `saved` was taken; `None` if the files lack something of that. Cost: reads the reports.
    pub fn open(files: Files, is_drop_copy: bool, saved: Saved) -> Option<Orders> {
        let (mut index, mut count) = (Index::default(), 0);
        let reports = Spool::open(files.today.with_extension("reports"), saved.reports, |record| {
            if let Some(report) = Report::of_record(record) {
                count += 1;
                index.take(&report, Some(count), is_drop_copy);
            }
        });
        let lasting = Spool::open(files.today.with_extension("lasting"), saved.lasting, |_| {});
        if u64::from(count) != saved.reports || lasting.last() != saved.lasting {
            return None;
        }
        let mut open = BTreeMap::new();
        for mut order in saved.open {
            order.shown.terms.group = order.tracked.group;
            let key = (order.shown.session, order.shown.urn);
            if let Some(chain) = order.shown.chain {
                // A drop copy has no report of a replace.
                index.chains.get_mut(chain as usize)?.0 = key;
            }
            open.insert(key, Box::new(order));
        }
        let (before, mass_cancels) = (files.before, saved.mass_cancels);
        let notes_lasting = saved.lasting > 0;
        Some(Orders {
            is_drop_copy,
            reports,
            lasting,
            notes_lasting,
            carried: None,
            before,
            index,
            open,
            mass_cancels,
        })
    }

    /// What [`Orders::open`] needs, once the spools are flushed. O(open orders).
    pub fn saved(&self) -> Saved {
        Saved {
            reports: self.reports.last(),
            lasting: self.lasting.last(),
            open: self.open.values().map(|open| Open::clone(open)).collect(),
            mass_cancels: self.mass_cancels.clone(),
        }
    }

    /// Writes what the files lack.
    pub fn flush(&mut self) -> io::Result<()> {
        self.reports.flush().and(self.lasting.flush())
    }

    /// Puts the reports on the disk, and returns the bytes that their file then has. Waits for the disk.
    pub fn sync(&mut self) -> (u64, io::Result<()>) {
        (self.reports.bytes(), self.reports.sync())
    }

    /// The number of the last report; 0 = there is none.
    pub fn last(&self) -> u64 {
        self.reports.last()
    }

    /// The report of a number from 1 to [`Orders::last`]. An error if its file cannot be read.
    pub fn report(&mut self, number: u64) -> io::Result<Report> {
        Report::of_record(self.reports.get(number)?)
            .ok_or_else(|| io::Error::other("a report is damaged"))
    }

    /// True if the exchange has had a request with this id today.
    pub fn knows(&self, client_id: &str) -> bool {
        self.index.requests.contains_key(&request_key(client_id))
            || self.mass_cancels.values().any(|running| running == client_id)
    }

    /// The report that has answered the request with this id. A mass cancel has none while it runs.
    pub fn answer_to(&mut self, client_id: &str) -> io::Result<Option<Report>> {
        let answer = self.index.answer(client_id);
        answer.map(|answer| self.report(answer.report.into())).transpose()
    }

    /// True if an order of these reports comes from the day before.
    pub fn is_carried(&self, order: &Order) -> bool {
        order.chain <= self.index.last_carried
    }

    /// The [`Order::chain`] that `client_id` had named today before the request `later` came. A client can name an order by an id
    /// of yesterday, and then use that id again.
    pub fn chain_before(&self, client_id: &str, later: &str) -> Option<u32> {
        let (answer, later) = (self.index.answer(client_id)?, self.index.answer(later)?);
        answer.chain.filter(|_| answer.report < later.report)
    }

    /// The order that a request with this id was about, as it is now.
    pub fn find(&mut self, client_id: &str) -> io::Result<Option<Order>> {
        let chain = self.index.answer(client_id).and_then(|answer| answer.chain);
        chain.map(|chain| self.chain(chain)).transpose()
    }

    /// The same by the venue's id.
    pub fn find_id(&mut self, id: &str) -> io::Result<Option<Order>> {
        let chain = id_key(id).and_then(|key| self.index.ids.get(&key).copied());
        Ok(chain.map(|chain| self.chain(chain)).transpose()?.filter(|order| order.id == id))
    }

    /// The orders that have open shares.
    pub fn open_orders(&self) -> impl Iterator<Item = &Order> {
        self.open.values().map(|open| &open.shown)
    }

    /// The quantity of a replace or a cancel that gives `order` the OrderQty `wanted`. The exchange counts only today's executions.
    pub fn quantity_for(&self, order: &Order, wanted: u32, core_version: u16) -> Quantity {
        let shares = Quantity(wanted.saturating_sub(order.earlier));
        let open = self.open.get(&(order.session, order.urn));
        open.map_or(shares, |open| open.tracked.quantity_for(shares, core_version))
    }

    /// An order by any name that the exchange has had for it. A drop copy forgets an order that ends without an execution.
    fn order(&mut self, key: Key) -> io::Result<Option<Order>> {
        match self.open.get(&key) {
            Some(open) => Ok(Some(open.shown.clone())),
            None => self.index.keys.get(&key).copied().map(|chain| self.chain(chain)).transpose(),
        }
    }

    fn chain(&mut self, chain: u32) -> io::Result<Order> {
        let (key, number) = self.index.chains[chain as usize];
        match self.open.get(&key) {
            Some(open) => Ok(open.shown.clone()),
            // A drop copy has no report of the cancel.
            None if self.is_drop_copy => {
                Ok(Order { leaves: 0, ..self.report(number.into())?.order })
            }
            None => Ok(self.report(number.into())?.order),
        }
    }

    /// The last state that the day before had of an order that is carried over.
    fn take_carried(&mut self, reference: OrderRef) -> Option<Order> {
        let carried = self.carried.get_or_insert_with(|| {
            let mut orders = BTreeMap::new();
            if let Some(before) = &self.before {
                spool::scan(&before.with_extension("lasting"), u64::MAX, |record| {
                    let Some((old, order)) = decode::<(OrderRef, Order)>(record) else { return };
                    orders.remove(&old);
                    orders.extend((order.leaves > 0).then_some((order.reference, order)));
                });
            }
            orders
        });
        carried.remove(&reference)
    }

    /// Stores a report. If its order is among the open ones, that becomes the report's, or leaves them.
    fn add(&mut self, mut report: Report) {
        let key = (report.order.session, report.order.urn);
        let mut number = None;
        if report.is_fill() || !self.is_drop_copy {
            if report.order.urn != Urn(0) {
                report.order.chain.get_or_insert(self.index.chains.len() as u32);
            }
            self.reports.push(&report.record());
            number = Some(self.reports.last() as u32);
        }
        if report.order.tif == b'1' && self.notes_lasting {
            let old = self.open.get(&key).map_or(&report.order, |open| &open.shown).reference;
            self.lasting.push(&encode(&(old, &report.order)));
        }
        self.index.take(&report, number, self.is_drop_copy);
        if report.order.leaves == 0 {
            self.open.remove(&key);
        } else if let Some(open) = self.open.get_mut(&key) {
            open.shown = report.order;
        }
    }
}
