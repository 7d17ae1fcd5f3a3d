//! The market of a past day, order by order, in Databento's format DBN (version 3, schema MBO).
//!
//! A file of research tools: whoever replays its records `A` and `C` has the books. The numbers of orders are those of the
//! feed; no account is named, and nothing that the feed hides.

use crate::live::records::market::Trade;
use anyhow::Context;
use dbn::encode::dbn::MetadataEncoder;
use dbn::{
    FlagSet, MappingInterval, MboMsg, Metadata, Publisher, RecordHeader, SType, Schema,
    SymbolMapping,
};
use dbn::{UNDEF_PRICE, rtype};
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_replay::tracker::Slots;
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use time::{Date, Duration, OffsetDateTime};

/// Name of the file.
pub const MBO: &str = "mbo.dbn.zst";
const DATASET: &str = "RIALTO";
/// Written here, so that a later release of `dbn` changes no file.
const VERSION: u8 = 3;
/// `EQUS.ALL.EQUS`: equities of no particular venue. The format has no number for a venue that Databento does not list, and
/// 0 is no publisher at all.
const PUBLISHER: u16 = Publisher::EqusAllEqus as u16;
/// Prices are in 1/1,000,000,000.
const PRICE_FACTOR: i64 = 100_000;
/// Of zstd: the default, 3, takes several times as long for these records.
const LEVEL: i32 = 1;

/// An order as it rests.
#[derive(Clone, Copy, Debug, Default)]
struct Resting {
    price: Price,
    /// 0 = it does not rest.
    open: Quantity,
}

/// The file.
pub struct Mbo {
    out: BufWriter<zstd::Encoder<'static, File>>,
    resting: Slots<Resting>,
    /// Records of the newest command: which of them are the last ones of their symbols is known with the next command.
    held: Vec<MboMsg>,
    command: Seq,
    /// The event of the newest trade.
    trade: Seq,
    path: PathBuf,
    /// Of the first and the last event.
    times: (Nanos, Nanos),
    /// By locate - 1.
    symbols: Vec<Symbol>,
    /// The header that is written.
    header: Vec<u8>,
}

/// What a record says.
struct Told {
    action: u8,
    side: u8,
    order_ref: u64,
    price: i64,
    shares: u32,
}

/// The first record of a symbol: its book is empty.
const CLEAR: Told = Told { action: b'R', side: b'N', order_ref: 0, price: UNDEF_PRICE, shares: 0 };

impl Mbo {
    /// Makes the file in `dir`. The day's events happened from `first` to `last`.
    pub fn create(
        dir: &Path,
        genesis: &Genesis,
        (first, last): (Nanos, Nanos),
    ) -> anyhow::Result<Mbo> {
        let path = dir.join(MBO);
        let file = File::create(&path).with_context(|| path.display().to_string())?;
        let mut out = BufWriter::with_capacity(1 << 16, encoder(file)?);
        let symbols: Vec<Symbol> = genesis.symbols.iter().map(|spec| spec.symbol).collect();
        let times = (first, last);
        let header = header(&symbols, times)?;
        out.write_all(&header)?;
        let resting = Slots::new(genesis.capacities.orders_max);
        let mut mbo = Mbo {
            out,
            resting,
            held: Vec::new(),
            command: Seq(0),
            trade: Seq(0),
            path,
            times,
            symbols,
            header,
        };
        for locate in (1..).take(genesis.symbols.len()).map(Locate) {
            mbo.put(Seq(0), first, locate, &CLEAR)?;
            mbo.end_command()?;
        }
        Ok(mbo)
    }

    /// Takes the next event; those that change no book and are no trade leave no record.
    pub fn take(&mut self, seq: Seq, time: Nanos, event: &Event) -> anyhow::Result<()> {
        if event.head.command != self.command {
            self.end_command()?;
            self.command = event.head.command;
        }
        if let Some((locate, trade)) = Trade::of(seq, time, event) {
            let side = trade.aggressor.map_or(b'N', |side| dbn_side(side.letter()));
            let told =
                Told { side, ..told(b'T', Side::Buy, OrderRef(0), trade.price, trade.quantity) };
            self.put(seq, time, locate, &told)?;
            self.trade = seq;
        }
        match &event.body {
            _ if event.head.feed == 0 => Ok(()),
            EventBody::Directory(e) if usize::from(e.locate.0) == self.symbols.len() + 1 => {
                self.symbols.push(e.symbol);
                self.put(seq, time, e.locate, &CLEAR)
            }
            EventBody::Accepted(e) if e.on_book == 1 => {
                let order = Resting { price: e.price, open: e.quantity };
                self.add(seq, time, e.locate, (e.order_ref, e.side, order))
            }
            EventBody::Rested(e) => {
                let order = Resting { price: e.price, open: e.quantity };
                self.add(seq, time, e.locate, (e.order_ref, e.side, order))
            }
            // With the trade's number: that of the event would tell an iceberg from another order.
            EventBody::Executed(e) => {
                self.fill(self.trade, time, e.locate, (e.order_ref, e.side, e.quantity), e.price)
            }
            EventBody::Traded(e) if e.order_ref.0 != 0 => {
                self.fill(self.trade, time, e.locate, (e.order_ref, e.side, e.quantity), e.price)
            }
            EventBody::Withdrawn(e) => {
                self.reduce(seq, time, e.locate, (e.order_ref, e.side, e.decrement))
            }
            EventBody::Canceled(e) if e.was_resting == 1 => {
                self.reduce(seq, time, e.locate, (e.order_ref, e.side, e.decrement))
            }
            EventBody::Replaced(e) => {
                let old = self.resting.get(e.old_ref).copied().unwrap_or_default();
                self.reduce(seq, time, e.locate, (e.old_ref, e.side, old.open))?;
                if e.on_book == 1 {
                    let order = Resting { price: e.price, open: e.quantity };
                    self.add(seq, time, e.locate, (e.order_ref, e.side, order))?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn add(
        &mut self,
        seq: Seq,
        time: Nanos,
        locate: Locate,
        (order_ref, side, order): (OrderRef, Side, Resting),
    ) -> anyhow::Result<()> {
        self.resting.put(order_ref, order);
        let told = told(b'A', side, order_ref, order.price, order.open);
        self.put(seq, time, locate, &told)
    }

    /// Shown shares of a resting order trade at `price`.
    fn fill(
        &mut self,
        seq: Seq,
        time: Nanos,
        locate: Locate,
        (order_ref, side, shares): (OrderRef, Side, Quantity),
        price: Price,
    ) -> anyhow::Result<()> {
        self.put(seq, time, locate, &told(b'F', side, order_ref, price, shares))?;
        self.reduce(seq, time, locate, (order_ref, side, shares))
    }

    /// Takes shares off a resting order.
    fn reduce(
        &mut self,
        seq: Seq,
        time: Nanos,
        locate: Locate,
        (order_ref, side, by): (OrderRef, Side, Quantity),
    ) -> anyhow::Result<()> {
        let Some(order) = self.resting.get_mut(order_ref).filter(|_| by.0 > 0) else {
            return Ok(());
        };
        order.open.0 = order.open.0.saturating_sub(by.0);
        let told = told(b'C', side, order_ref, order.price, by);
        self.put(seq, time, locate, &told)
    }

    fn put(&mut self, seq: Seq, time: Nanos, locate: Locate, told: &Told) -> anyhow::Result<()> {
        let record = MboMsg {
            hd: RecordHeader::new::<MboMsg>(rtype::MBO, PUBLISHER, locate.0.into(), time.0),
            order_id: told.order_ref,
            price: told.price,
            size: told.shares,
            flags: FlagSet::empty(),
            channel_id: 0,
            action: told.action as _,
            side: told.side as _,
            ts_recv: time.0,
            ts_in_delta: 0,
            // The low half of the event's number.
            sequence: seq.0 as u32,
        };
        // However many orders one trades with, they are of one symbol, and one record waits.
        if let [before] = &self.held[..]
            && before.hd.instrument_id == record.hd.instrument_id
        {
            self.out.write_all(before.as_ref())?;
            self.held.clear();
        }
        self.held.push(record);
        Ok(())
    }

    fn end_command(&mut self) -> anyhow::Result<()> {
        let mut rest = &mut self.held[..];
        while let Some((record, later)) = rest.split_first_mut() {
            if later.iter().all(|other| other.hd.instrument_id != record.hd.instrument_id) {
                record.flags.set_last();
            }
            self.out.write_all((*record).as_ref())?;
            rest = later;
        }
        self.held.clear();
        Ok(())
    }

    /// Completes the file, and returns when the disk has it.
    pub fn finish(mut self) -> anyhow::Result<()> {
        self.end_command()?;
        let encoder = self.out.into_inner().map_err(std::io::IntoInnerError::into_error)?;
        let mut file = encoder.finish()?;
        let header = header(&self.symbols, self.times)?;
        if header != self.header {
            file = replace_header(&self.path, self.header.len(), &header)?;
        }
        Ok(file.sync_all()?)
    }
}

/// With a checksum, which also guards a copy of the file.
fn encoder(file: File) -> io::Result<zstd::Encoder<'static, File>> {
    let mut encoder = zstd::Encoder::new(file, LEVEL)?;
    encoder.include_checksum(true).map(|()| encoder)
}

/// The header lists all symbols, and those that acts have added are known only at the end. Copies the file once.
fn replace_header(path: &Path, old_bytes: usize, header: &[u8]) -> io::Result<File> {
    let mut old = zstd::Decoder::new(File::open(path)?)?;
    old.read_exact(&mut vec![0; old_bytes])?;
    std::fs::remove_file(path)?;
    let mut new = encoder(File::create(path)?)?;
    new.write_all(header)?;
    io::copy(&mut old, &mut new)?;
    new.finish()
}

fn told(action: u8, side: Side, order_ref: OrderRef, price: Price, shares: Quantity) -> Told {
    Told {
        action,
        side: dbn_side(side.letter()),
        order_ref: order_ref.0,
        price: i64::from(price.0) * PRICE_FACTOR,
        shares: shares.0,
    }
}

/// `B` bid, `A` ask.
fn dbn_side(letter: u8) -> u8 {
    if letter == b'B' { b'B' } else { b'A' }
}

/// Names, and which symbol has which number on these dates (UTC).
fn header(symbols: &[Symbol], (first, last): (Nanos, Nanos)) -> dbn::Result<Vec<u8>> {
    let (start_date, end_date) = (date(first.0 / DAY), date(last.0 / DAY + 1));
    let mapping = |(locate, symbol): (u32, &Symbol)| SymbolMapping {
        raw_symbol: symbol.text(),
        intervals: vec![MappingInterval { start_date, end_date, symbol: locate.to_string() }],
    };
    let metadata = Metadata::builder()
        .version(VERSION)
        .dataset(DATASET)
        .schema(Some(Schema::Mbo))
        .start(first.0)
        .end(NonZeroU64::new(last.0 + 1))
        .stype_in(Some(SType::RawSymbol))
        .stype_out(SType::InstrumentId)
        .symbols(symbols.iter().map(Symbol::text).collect())
        .mappings((1..).zip(symbols).map(mapping).collect())
        .build();
    let mut header = Vec::new();
    MetadataEncoder::new(&mut header).encode(&metadata)?;
    Ok(header)
}

fn date(days: u64) -> Date {
    OffsetDateTime::UNIX_EPOCH.date() + Duration::days(days as i64)
}
