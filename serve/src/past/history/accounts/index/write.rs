//! Makes an index in one pass over a day. Its memory does not grow with the day.

use super::{Head, Holder, Lookup, MAGIC, Names, Part, Place, Section, bit, checksum};
use crate::live::records::accounts::{Execution, Order, OrderKey};
use rialto_base::types::*;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::Write;
use std::ops::{Range, RangeInclusive};
use zstd::bulk::Compressor;

/// Rows of a part at most.
const PART_ROWS: usize = 256;
/// Rows that are sorted at once: some 50 MB.
const WAITING_MAX: usize = 1 << 18;

/// A row that is not written yet.
struct Waiting<T> {
    holder: Holder,
    seq: Seq,
    time: Nanos,
    symbol: Symbol,
    /// Its place in [`Writer::encoded`].
    encoded: Range<u32>,
    about: T,
}

/// What an order can be found by.
struct Keys {
    key: OrderKey,
    client: Option<u32>,
    continues: Option<OrderRef>,
}

/// Collects the rows of all holders, and writes them in [sections](super).
pub struct Writer<W> {
    out: Output<W>,
    waiting_max: usize,
    encoded: Vec<u8>,
    orders: Vec<Waiting<Keys>>,
    executions: Vec<Waiting<MatchNumber>>,
    busted: Vec<(Holder, MatchNumber)>,
    /// Chains that were carried into the day and have been replaced since, each with its reference of the day before.
    continued: BTreeMap<OrderRef, OrderRef>,
    sections: BTreeMap<Holder, Place>,
}

impl<W: Write> Writer<W> {
    /// Writes to `out` from its first byte on.
    pub fn new(out: W) -> anyhow::Result<Writer<W>> {
        Writer::sorting(out, WAITING_MAX)
    }

    /// The same, and sorts so many rows at once.
    pub fn sorting(out: W, waiting_max: usize) -> anyhow::Result<Writer<W>> {
        let compressor = Compressor::new(1)?;
        Ok(Writer {
            out: Output { out, at: 0, compressor, plain: Vec::new(), times: None },
            waiting_max,
            encoded: Vec::new(),
            orders: Vec::new(),
            executions: Vec::new(),
            busted: Vec::new(),
            continued: BTreeMap::new(),
            sections: BTreeMap::new(),
        })
    }

    /// Takes an order that has ended, before the one that has replaced it.
    pub fn order(&mut self, holder: Holder, order: &Order) -> anyhow::Result<()> {
        let mut continues = order.earlier.or_else(|| self.continued.remove(&order.chain));
        if order.replaced_by.is_some() {
            self.continued.extend(continues.take().map(|earlier| (order.chain, earlier)));
        }
        let client = (!order.client_id.is_empty()).then(|| checksum(&order.client_id));
        let encoded = self.encode(&of_past_day(order))?;
        let (seq, time, symbol) = (order.created_seq, order.created, order.terms.symbol);
        let about = Keys { key: order.key, client, continues };
        self.orders.push(Waiting { holder, seq, time, symbol, encoded, about });
        self.make_room()
    }

    /// Takes an execution.
    pub fn execution(&mut self, holder: Holder, execution: &Execution) -> anyhow::Result<()> {
        let encoded = self.encode(&Execution { locate: Locate(0), ..*execution })?;
        let &Execution { seq, time, symbol, match_number: about, .. } = execution;
        self.executions.push(Waiting { holder, seq, time, symbol, encoded, about });
        self.make_room()
    }

    /// An operator has taken back a match of this holder.
    pub fn bust(&mut self, holder: Holder, number: MatchNumber) {
        self.busted.push((holder, number));
    }

    /// Bytes that it has written, or holds.
    pub fn bytes(&self) -> usize {
        let waiting = size_of_val(&self.orders[..]) + size_of_val(&self.executions[..]);
        self.out.at as usize + self.encoded.len() + waiting
    }

    /// Completes the index. `users`: of each session, by its slot.
    pub fn finish(mut self, users: Vec<User>) -> anyhow::Result<W> {
        self.write_sections()?;
        let (times, sections) = (self.out.times.take(), self.sections.into_iter().collect());
        let head = self.out.value(&Head { times, users, sections })?;
        self.out.write(&[head.start.to_le_bytes(), MAGIC].concat())?;
        self.out.out.flush()?;
        Ok(self.out.out)
    }

    fn encode(&mut self, row: &impl Serialize) -> anyhow::Result<Range<u32>> {
        let start = self.encoded.len().try_into()?;
        postcard::to_extend(row, &mut self.encoded)?;
        Ok(start..self.encoded.len().try_into()?)
    }

    fn make_room(&mut self) -> anyhow::Result<()> {
        if self.orders.len() + self.executions.len() >= self.waiting_max {
            self.write_sections()?;
        }
        Ok(())
    }

    /// Writes all that waits.
    fn write_sections(&mut self) -> anyhow::Result<()> {
        let mut sections = BTreeMap::<Holder, Section>::new();
        for rows in parts(&mut self.orders) {
            let part = (self.out.part(rows, &self.encoded)?, self.out.lookup(rows)?);
            sections.entry(rows[0].holder).or_default().orders.push(part);
        }
        for rows in parts(&mut self.executions) {
            let matches = rows[0].about..=rows[rows.len() - 1].about;
            let part = (self.out.part(rows, &self.encoded)?, matches);
            sections.entry(rows[0].holder).or_default().executions.push(part);
        }
        for (holder, number) in self.busted.drain(..) {
            sections.entry(holder).or_default().busted.push(number);
        }
        for (holder, section) in sections {
            let previous = self.sections.remove(&holder);
            self.sections.insert(holder, self.out.value(&Section { previous, ..section })?);
        }
        self.orders.clear();
        self.executions.clear();
        self.encoded.clear();
        Ok(())
    }
}

/// Without what no answer shows, and what means something else on another day.
fn of_past_day(order: &Order) -> Order {
    Order {
        locate: Locate(0),
        account: AccountSlot(0),
        received: Nanos(0),
        api_key: LongText::default(),
        letters: (0, 0),
        minimum: Quantity(0),
        limit: order.terms.price,
        ..*order
    }
}

/// Sorts `rows`, and gives those of each part.
fn parts<T>(rows: &mut [Waiting<T>]) -> impl Iterator<Item = &[Waiting<T>]> {
    rows.sort_unstable_by_key(|row| {
        (u32::from_ne_bytes(row.holder.account.0), u32::from_ne_bytes(row.holder.firm.0), row.seq)
    });
    rows.chunk_by(|one, other| one.holder == other.holder).flat_map(|own| own.chunks(PART_ROWS))
}

/// The smallest range that has both.
fn hull<T: Ord + Copy>(one: &RangeInclusive<T>, other: &RangeInclusive<T>) -> RangeInclusive<T> {
    *one.start().min(other.start())..=*one.end().max(other.end())
}

/// The end of the file.
struct Output<W> {
    out: W,
    /// Bytes so far.
    at: u64,
    compressor: Compressor<'static>,
    /// Room for the rows of a part.
    plain: Vec<u8>,
    /// Of all parts so far.
    times: Option<RangeInclusive<Nanos>>,
}

impl<W: Write> Output<W> {
    fn write(&mut self, bytes: &[u8]) -> anyhow::Result<Place> {
        self.out.write_all(bytes)?;
        let start = self.at;
        self.at += bytes.len() as u64;
        Ok(start..self.at)
    }

    fn value(&mut self, value: &impl Serialize) -> anyhow::Result<Place> {
        self.write(&postcard::to_vec(value)?)
    }

    fn part<T>(&mut self, rows: &[Waiting<T>], encoded: &[u8]) -> anyhow::Result<Part> {
        self.plain.clear();
        for Waiting { encoded: place, .. } in rows {
            self.plain.extend_from_slice(&encoded[place.start as usize..place.end as usize]);
        }
        let frame = self.compressor.compress(&self.plain)?;
        let (first, last) = (&rows[0], &rows[rows.len() - 1]);
        let times = first.time..=last.time;
        self.times = Some(hull(self.times.as_ref().unwrap_or(&times), &times));
        let symbols = rows.iter().fold(0, |bits, row| bits | bit(row.symbol));
        Ok(Part { rows: self.write(&frame)?, seqs: first.seq..=last.seq, times, symbols })
    }

    fn lookup(&mut self, orders: &[Waiting<Keys>]) -> anyhow::Result<Lookup> {
        let (mut urns, mut names) = (BTreeMap::new(), Names::default());
        for Waiting { seq, about: Keys { key, client, continues }, .. } in orders {
            let own = key.urn..=key.urn;
            urns.entry(key.session).and_modify(|urns| *urns = hull(urns, &own)).or_insert(own);
            names.clients.extend(client);
            names.continued.extend(continues.map(|earlier| (earlier, *seq)));
        }
        let has_names = !names.clients.is_empty() || !names.continued.is_empty();
        Ok(Lookup { urns, names: has_names.then(|| self.value(&names)).transpose()? })
    }
}
