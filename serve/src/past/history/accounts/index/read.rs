//! Reads one holder's rows from an index. All functions block.

use super::{Head, Holder, Lookup, MAGIC, Names, Part, Place, Section, checksum};
use crate::common::digests::Checked;
use crate::live::records::accounts::{Execution, Order, OrderKey};
use anyhow::{Context, ensure};
use axum::body::Bytes;
use rialto_base::types::*;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Where an index is.
pub enum Source {
    /// Among the day's files.
    File(Checked),
    /// Made from the Parquet file.
    Memory(Bytes),
}

impl Source {
    fn len(&self) -> u64 {
        match self {
            Source::File(file) => file.about().len(),
            Source::Memory(bytes) => bytes.len() as u64,
        }
    }

    fn bytes(&self, place: &Place) -> anyhow::Result<Bytes> {
        Ok(match self {
            Source::File(file) => file.bytes(place.clone())?,
            Source::Memory(bytes) => bytes.slice(place.start as usize..place.end as usize),
        })
    }

    fn value<T: DeserializeOwned>(&self, place: &Place) -> anyhow::Result<T> {
        Ok(postcard::from_bytes_exact(&self.bytes(place)?)?)
    }

    fn rows<T: DeserializeOwned>(&self, part: &Part) -> anyhow::Result<Vec<T>> {
        let plain = zstd::decode_all(&*self.bytes(&part.rows)?)?;
        let (mut rows, mut rest) = (Vec::new(), &plain[..]);
        while !rest.is_empty() {
            let (row, behind) = postcard::take_from_bytes(rest)?;
            rows.push(row);
            rest = behind;
        }
        Ok(rows)
    }
}

/// An index whose head has been read.
pub struct Stored {
    source: Source,
    head: Head,
}

impl Stored {
    /// `None` = a release with another layout has written it.
    pub fn open(source: Source) -> anyhow::Result<Option<Stored>> {
        let end = source.len().checked_sub(16).context("the index is cut")?;
        let last = source.bytes(&(end..end + 16))?;
        let Some(start) = last.strip_suffix(&MAGIC) else { return Ok(None) };
        let head = source.value(&(u64::from_le_bytes(start.try_into()?)..end))?;
        Ok(Some(Stored { source, head }))
    }

    /// Of all rows; `None` = there are none.
    pub fn times(&self) -> Option<&RangeInclusive<Nanos>> {
        self.head.times.as_ref()
    }

    /// The rows of `holder`. `services`: the users of the services' sessions. Reads each of its sections, and its busted executions.
    pub fn of(self, holder: Holder, services: &[User]) -> anyhow::Result<Index> {
        let Stored { source, head: Head { users, sections, .. } } = self;
        let last = sections.binary_search_by_key(&holder, |(holder, _)| *holder);
        let mut next = last.ok().map(|at| sections[at].1.clone());
        let (mut all, mut numbers) = (Section::default(), BTreeSet::new());
        while let Some(place) = next {
            let section: Section = source.value(&place)?;
            next = section.previous;
            ensure!(
                next.as_ref().is_none_or(|next| next.end <= place.start),
                "the index has a loop"
            );
            all.orders.extend(section.orders);
            all.executions.extend(section.executions);
            numbers.extend(section.busted);
        }
        let mut busted = BTreeMap::new();
        for (part, matches) in &all.executions {
            if numbers.range(matches.clone()).next().is_some() {
                let mut rows = source.rows::<Execution>(part)?;
                rows.retain(|row| numbers.contains(&row.match_number));
                busted
                    .extend(rows.iter().map(|row| ((row.chain, row.seq), (row.price, row.shares))));
            }
        }
        let slots = (0..).map(SessionSlot).zip(users);
        let services = slots.filter(|(_, user)| services.contains(user)).map(|(slot, _)| slot);
        let (orders, executions) = (all.orders, all.executions);
        Ok(Index { source, orders, executions, busted, services: services.collect() })
    }
}

/// One holder's share of an index.
pub struct Index {
    source: Source,
    orders: Vec<(Part, Lookup)>,
    executions: Vec<(Part, RangeInclusive<MatchNumber>)>,
    /// Price and shares of each busted execution, by chain and number.
    busted: BTreeMap<(OrderRef, Seq), (Price, Quantity)>,
    services: BTreeSet<SessionSlot>,
}

impl Index {
    /// The parts with orders, unsorted.
    pub fn order_parts(&self) -> impl Iterator<Item = &Part> {
        self.orders.iter().map(|(part, _)| part)
    }

    /// The parts with executions, unsorted.
    pub fn execution_parts(&self) -> impl Iterator<Item = &Part> {
        self.executions.iter().map(|(part, _)| part)
    }

    /// Those of one of [`Index::order_parts`], as they ended.
    pub fn orders(&self, part: &Part) -> anyhow::Result<Vec<Order>> {
        let mut orders = self.source.rows::<Order>(part)?;
        for order in &mut orders {
            order.cl_ord_id = self.shown(order.key, order.cl_ord_id);
            // An order counts all that its chain has executed until its last change.
            let own = self.busted.range((order.chain, Seq(0))..=(order.chain, order.changed_seq));
            own.for_each(|(_, &(price, shares))| order.bust(price, shares));
        }
        Ok(orders)
    }

    /// Those of one of [`Index::execution_parts`].
    pub fn executions(&self, part: &Part) -> anyhow::Result<Vec<Execution>> {
        let mut executions = self.source.rows::<Execution>(part)?;
        for execution in &mut executions {
            execution.cl_ord_id = self.shown(execution.order, execution.cl_ord_id);
            execution.busted = self.busted.contains_key(&(execution.chain, execution.seq));
        }
        Ok(executions)
    }

    /// A service sends a digest as the client order id, which means nothing to the client.
    fn shown(&self, key: OrderKey, id: ClOrdId) -> ClOrdId {
        if self.services.contains(&key.session) { ClOrdId::BLANK } else { id }
    }

    /// The order with this key.
    pub fn order(&self, key: OrderKey) -> anyhow::Result<Option<Order>> {
        for (part, _) in self.orders.iter().filter(|(_, lookup)| lookup.may_have(key)) {
            if let Some(order) = self.orders(part)?.into_iter().find(|order| order.key == key) {
                return Ok(Some(order));
            }
        }
        Ok(None)
    }

    /// The newest order with this whole client order id. O(orders that have one).
    pub fn order_of_client(&self, id: &LongText) -> anyhow::Result<Option<Order>> {
        let (wanted, mut found) = (checksum(id), Vec::new());
        for (part, lookup) in &self.orders {
            if self.names(lookup)?.clients.contains(&wanted) {
                found.extend(self.orders(part)?.into_iter().rfind(|order| order.client_id == *id));
            }
        }
        Ok(found.into_iter().max_by_key(|order| order.created_seq))
    }

    /// What the day has made of `order`, which the day before has left open. O(orders that were carried, or have a client order id).
    pub fn continuation(&self, order: &Order) -> anyhow::Result<Option<Order>> {
        for (part, lookup) in &self.orders {
            let continued = self.names(lookup)?.continued;
            if let Some((_, seq)) = continued.iter().find(|(of, _)| *of == order.reference) {
                let next = self.orders(part)?.into_iter().find(|next| next.created_seq == *seq);
                // A day between the two may have been removed.
                return Ok(next.filter(|next| match next.first {
                    Some(first) => order.first == Some(first),
                    None => next.terms.symbol == order.terms.symbol,
                }));
            }
        }
        Ok(None)
    }

    fn names(&self, lookup: &Lookup) -> anyhow::Result<Names> {
        lookup.names.as_ref().map_or(Ok(Names::default()), |place| self.source.value(place))
    }
}
