//! Books as somebody told them, and the judgement over them.

use anyhow::{Context, bail};
use rialto_base::types::*;
use rialto_client::subscriber::BookMirror;
use rialto_control::config::Config;
use rialto_exchange::event::Event;
use rialto_store::{Followed, Follower, LogIndex, Start, UpTo, files};
use serde_json::Value;
use std::collections::BTreeMap;

/// Price in 1/10,000, shares and orders, best first.
pub type Rows = Vec<(u32, u64, u32)>;

/// A book as it was told.
pub struct Sample {
    pub day: String,
    pub seq: u64,
    pub symbol: String,
    pub sides: [Rows; 2],
}

#[derive(Default)]
pub struct Samples(pub Vec<Sample>);

impl Samples {
    pub fn told(&self) -> String {
        format!("{} books", self.0.len())
    }
}

/// `[["10.05", 100, 1], ...]`.
pub fn rows(value: &Value) -> anyhow::Result<Rows> {
    let row = |row: &Value| {
        let price = rialto_base::types::parse_price(row[0].as_str()?)?;
        Some((price.0, row[1].as_u64()?, row[2].as_u64()? as u32))
    };
    let rows = value.as_array().context("levels are a list")?;
    rows.iter().map(|one| row(one).with_context(|| format!("not a level: {one}"))).collect()
}

/// Applies the feed's messages and compares each sample at its event; returns how many there were.
pub fn compare(
    config: &Config,
    messages: &[Vec<u8>],
    mut samples: Samples,
) -> anyhow::Result<usize> {
    let numbers = feed_numbers(config)?;
    let samples = &mut samples.0;
    let number = |sample: &Sample| -> anyhow::Result<u64> {
        let day = numbers.get(&sample.day).with_context(|| format!("no day {}", sample.day))?;
        let index = usize::try_from(sample.seq)?;
        day.get(index).copied().with_context(|| format!("no event {}", sample.seq))
    };
    let mut order = Vec::new();
    for (index, sample) in samples.iter().enumerate() {
        order.push((number(sample)?, index));
    }
    order.sort_unstable();
    let mut mirror = BookMirror::new(10_000);
    let mut applied = 0;
    let mut filled = 0;
    for (feed, index) in order {
        let until = usize::try_from(feed)?;
        if until > messages.len() {
            bail!("message {feed} did not come by multicast: there are {}", messages.len());
        }
        for message in &messages[applied..until] {
            mirror.apply(message, false, &mut ())?;
        }
        applied = applied.max(until);
        let sample = &samples[index];
        let symbol = Symbol::new(&sample.symbol).context("a symbol's name")?;
        let locate = mirror.locate(symbol).context("a symbol of the feed")?;
        for (side, told) in [Side::Buy, Side::Sell].into_iter().zip(&sample.sides) {
            let own = mirror.levels(locate, side);
            let own: Rows = own.map(|top| (top.price.0, top.quantity, top.orders)).collect();
            filled += usize::from(!own.is_empty());
            if own != *told {
                bail!(
                    "{} {side:?} after event {}: told {told:?}, by multicast {own:?}",
                    sample.symbol,
                    sample.seq
                );
            }
        }
    }
    if filled < 10 {
        bail!("hardly any book had orders: this proves nothing");
    }
    Ok(samples.len())
}

/// By day and event: the feed's last message until then.
fn feed_numbers(config: &Config) -> anyhow::Result<BTreeMap<String, Vec<u64>>> {
    let mut follower =
        Follower::new(files(), &config.data, LogIndex::Event, UpTo::Committed, Start::Oldest);
    let mut numbers: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    let mut day = String::new();
    while let Some(next) = follower.next()? {
        match next {
            Followed::Begins { day: name, .. } => {
                day = name.into();
                numbers.insert(day.clone(), vec![0]);
            }
            Followed::Record(record) => {
                let event = Event::decode(record.kind, record.payload).context("an event")?;
                let of_day = numbers.entry(day.clone()).or_default();
                let last = of_day.last().copied().unwrap_or_default();
                of_day.push(last.max(event.head.feed));
            }
            _ => {}
        }
    }
    Ok(numbers)
}
