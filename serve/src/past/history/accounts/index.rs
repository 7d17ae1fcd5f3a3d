//! Where an account's rows are in the file of one day.
//!
//! An order's rows can lie in many row groups. The index has what a group's own rows do not say, so that a page reads
//! only the groups in which its orders begin. It is made by one pass over the account's rows, which may take several
//! requests.

use super::super::Parquet;
use super::owner::{Called, Owner};
use super::rows::{self, Open};
use crate::live::records::accounts::*;
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The account's rows in one row group.
#[derive(Clone, Debug)]
pub(super) struct Part {
    group: usize,
    /// What the day calls the account.
    name: Called,
    /// Their number.
    pub rows: usize,
    pub seqs: RangeInclusive<Seq>,
    pub times: RangeInclusive<Nanos>,
    /// Symbols of its orders.
    pub ordered: BTreeSet<Symbol>,
    /// Symbols of its executions.
    pub traded: BTreeSet<Symbol>,
    /// Lowest and highest reference of the orders that begin here.
    urns: BTreeMap<SessionSlot, (Urn, Urn)>,
    /// Checksums of their whole client order ids.
    named: BTreeSet<u32>,
    /// Orders of earlier groups that change here, as they were before.
    carried: Open,
    /// Orders that begin here and end later, as they end.
    ended_later: Vec<Order>,
    /// Number of its last match, or of an earlier one if it has none.
    last_match: u64,
    /// Numbers of its matches that were busted.
    busted: BTreeSet<u64>,
}

impl Part {
    /// False when the order does not begin here.
    pub fn may_have(&self, key: OrderKey) -> bool {
        self.urns.get(&key.session).is_some_and(|(low, high)| (*low..=*high).contains(&key.urn))
    }

    /// False when no order with this client order id begins here.
    pub fn may_have_client(&self, id: &LongText) -> bool {
        self.named.contains(&crc32c::crc32c(&id.0))
    }

    /// As [`Index::read`], but the orders lack their busts.
    fn read(&self, file: &Parquet, owner: &Owner) -> anyhow::Result<(Vec<Order>, Vec<Execution>)> {
        let (mut open, mut orders, mut executions) =
            (self.carried.clone(), BTreeMap::new(), Vec::new());
        for row in rows::read(file, self.group, (owner, self.name))? {
            executions.extend(row.apply(&mut open, |order| {
                orders.insert(order.created_seq, *order);
            }));
        }
        executions
            .iter_mut()
            .for_each(|row: &mut Execution| row.busted = self.busted.contains(&row.match_number.0));
        orders.extend(self.ended_later.iter().map(|order| (order.created_seq, *order)));
        Ok((orders.split_off(self.seqs.start()).into_values().collect(), executions))
    }
}

/// See the module's head.
#[derive(Clone, Debug, Default)]
pub(super) struct Index {
    /// What the day calls the account; `None` = it did not exist.
    name: Option<Called>,
    /// Oldest first.
    pub parts: Vec<Part>,
    /// Row groups that were read.
    groups: usize,
    /// After them.
    open: Open,
    /// The chains that were carried into the day: each with its reference of the day before, and its newest order.
    continued: BTreeMap<OrderRef, (OrderRef, Order)>,
    /// The executions that were busted, by chain and number.
    busted: BTreeMap<(OrderRef, Seq), Execution>,
    /// Orders and parts that it holds: a measure of its memory.
    weight: usize,
}

impl Index {
    /// Before the first row group, for the account that the day calls `name`.
    pub fn new(name: Option<Called>) -> Index {
        Index { name, ..Index::default() }
    }

    pub fn is_complete(&self, file: &Parquet) -> bool {
        self.name.is_none() || self.groups == file.groups()
    }

    pub fn weight(&self) -> usize {
        1 + self.weight + self.open.len() + self.continued.len() + self.busted.len()
    }

    /// The orders that begin in `part`, as they ended, and its executions. Both oldest first. Reads one row group.
    pub fn read(
        &self,
        part: &Part,
        file: &Parquet,
        owner: &Owner,
    ) -> anyhow::Result<(Vec<Order>, Vec<Execution>)> {
        let (mut orders, executions) = part.read(file, owner)?;
        orders.iter_mut().for_each(|order| self.add_busts(order));
        Ok((orders, executions))
    }

    /// An order counts all that its chain has executed until its last change.
    fn add_busts(&self, order: &mut Order) {
        let own = self.busted.range((order.chain, Seq(0))..=(order.chain, order.changed_seq));
        own.for_each(|(_, execution)| order.bust(execution.price, execution.shares));
    }

    /// Takes the busts among `rows`. Such a row does not name its chain, so the parts with the executions are read again.
    fn note_busts(
        &mut self,
        rows: &[rows::Row],
        file: &Parquet,
        owner: &Owner,
    ) -> anyhow::Result<()> {
        let mut affected = BTreeSet::new();
        for number in rows.iter().filter_map(rows::Row::busts) {
            // The two sides of a match may lie in two parts.
            let first = self.parts.partition_point(|part| part.last_match < number.0);
            for (index, part) in self.parts.iter_mut().enumerate().skip(first).take(2) {
                part.busted.insert(number.0);
                affected.insert(index);
            }
        }
        for index in affected {
            let (_, executions) = self.parts[index].read(file, owner)?;
            let busted = executions.into_iter().filter(|execution| execution.busted);
            self.busted
                .extend(busted.map(|execution| ((execution.chain, execution.seq), execution)));
        }
        Ok(())
    }

    /// What the day has made of `order`, which the day before has left open. O(carried orders of the account).
    pub fn continuation(&self, order: &Order) -> Option<Order> {
        let (_, mut next) =
            *self.continued.values().find(|(earlier, _)| *earlier == order.reference)?;
        if next.is_open() {
            next.end_day();
        }
        self.add_busts(&mut next);
        // A day between the two may have been removed.
        let is_same = match next.first {
            Some(first) => order.first == Some(first),
            None => next.terms.symbol == order.terms.symbol,
        };
        is_same.then_some(next)
    }

    /// Reads the next row group.
    pub fn advance(&mut self, file: &Parquet, owner: &Owner) -> anyhow::Result<()> {
        let Some(name) = self.name else { return Ok(()) };
        let rows = rows::read(file, self.groups, (owner, name))?;
        if let Some((first, last)) = rows.first().zip(rows.last()) {
            let carried =
                rows.iter().filter_map(|row| Some((row.chain, *self.open.get(&row.chain)?)));
            let mut part = Part {
                group: self.groups,
                name,
                rows: rows.len(),
                seqs: first.at.0..=last.at.0,
                times: first.at.1..=last.at.1,
                ordered: BTreeSet::new(),
                traded: BTreeSet::new(),
                urns: BTreeMap::new(),
                named: BTreeSet::new(),
                carried: carried.collect(),
                ended_later: Vec::new(),
                last_match: self.parts.last().map_or(0, |part| part.last_match),
                busted: BTreeSet::new(),
            };
            let mut ended = Vec::new();
            for row in &rows {
                let execution = row.apply(&mut self.open, |order| {
                    let known = self.continued.get(&order.chain).map(|(earlier, _)| *earlier);
                    self.continued.extend(
                        known.or(order.earlier).map(|earlier| (order.chain, (earlier, *order))),
                    );
                    if order.created_seq == row.at.0 {
                        let OrderKey { session, urn } = order.key;
                        let urns = part.urns.entry(session).or_insert((urn, urn));
                        *urns = (urns.0.min(urn), urns.1.max(urn));
                        part.ordered.insert(order.terms.symbol);
                        part.named.insert(crc32c::crc32c(&order.client_id.0));
                    } else if order.created_seq < first.at.0 && !order.is_open() {
                        ended.push(*order);
                    }
                });
                part.traded.extend(execution.map(|execution| execution.symbol));
                part.last_match = execution.map_or(part.last_match, |of| of.match_number.0);
            }
            // Ten symbols or checksums take about as much memory as an order.
            self.weight += 2
                + part.carried.len()
                + (part.ordered.len() + part.traded.len() + part.named.len()) / 10;
            self.parts.push(part);
            ended.into_iter().for_each(|order| self.note_end(order));
            self.note_busts(&rows, file, owner)?;
        }
        self.groups += 1;
        if self.is_complete(file) {
            for mut order in std::mem::take(&mut self.open).into_values() {
                order.end_day();
                self.note_end(order);
            }
        }
        Ok(())
    }

    fn note_end(&mut self, order: Order) {
        let index = self.parts.partition_point(|part| *part.seqs.end() < order.created_seq);
        if let Some(part) = self.parts.get_mut(index) {
            part.ended_later.push(order);
            self.weight += 1;
        }
    }
}
