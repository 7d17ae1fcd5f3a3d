//! Questions over HTTP, one after the other on one connection.

use crate::books::{Sample, Samples, rows};
use crate::now;
use anyhow::{Context, bail};
use serde_json::Value;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Keeps its connection open.
struct Client {
    agent: ureq::Agent,
    server: SocketAddr,
}

impl Client {
    fn new(server: SocketAddr) -> Client {
        let config = ureq::config::Config::builder().http_status_as_error(false).proxy(None);
        Client { agent: config.timeout_global(Some(Duration::from_secs(5))).build().into(), server }
    }

    /// The JSON at `path`.
    fn get(&self, path: &str) -> anyhow::Result<Value> {
        let mut answer = self.agent.get(format!("http://{}{path}", self.server)).call()?;
        let body = answer.body_mut().read_to_string()?;
        if answer.status() != 200 {
            bail!("{path}: {} {body}", answer.status());
        }
        Ok(serde_json::from_str(&body)?)
    }
}

pub struct Asked {
    pub samples: Samples,
    pub p99_us: u64,
    pub longest_us: u64,
}

/// Asks for one book after the other until `stop` is set, and for something else in between. While the server is away
/// it tries again.
pub fn ask(server: SocketAddr, names: &[String], stop: &AtomicBool) -> anyhow::Result<Asked> {
    let (mut samples, mut times) = (Samples::default(), Vec::new());
    let client = Client::new(server);
    for name in names.iter().cycle() {
        if stop.load(Ordering::Acquire) {
            break;
        }
        std::thread::sleep(Duration::from_millis(20));
        let mut timed = |path: &str| {
            let since = now();
            let answer = client.get(path);
            times.push((now() - since) / 1_000);
            answer
        };
        let other = match samples.0.len() % 4 {
            0 => "/v1/statistics".into(),
            1 => format!("/v1/symbols/{name}/trades?limit=1000"),
            2 => format!("/v1/symbols/{name}/candles?resolution=1s&limit=1000"),
            _ => "/v1/symbols".into(),
        };
        let both = timed(&other).and_then(|_| timed(&format!("/v1/symbols/{name}/book?depth=0")));
        let Ok(answer) = both else {
            // That is no answer.
            times.pop();
            continue;
        };
        samples.0.push(Sample {
            day: answer["day"].as_str().context("day")?.into(),
            seq: answer["seq"].as_u64().context("seq")?,
            symbol: name.clone(),
            sides: [rows(&answer["bids"])?, rows(&answer["asks"])?],
        });
    }
    times.sort_unstable();
    let p99_us = times.get(times.len() * 99 / 100).copied().context("no answer at all")?;
    let longest_us = times.last().copied().unwrap_or_default();
    Ok(Asked { samples, p99_us, longest_us })
}

/// Compares the candles of a second and of a minute with the trades, page by page. The market must be at rest, and the
/// server must still have all trades.
pub fn check_candles(server: SocketAddr, names: &[String]) -> anyhow::Result<usize> {
    let client = Client::new(server);
    let mut compared = 0;
    for name in names {
        let mut trades = Vec::new();
        let mut path = format!("/v1/symbols/{name}/trades?limit=1000");
        loop {
            let page = client.get(&path)?;
            trades.extend(page["trades"].as_array().context("trades")?.iter().cloned());
            let Some(next) = page["next"].as_str() else { break };
            path = format!("/v1/symbols/{name}/trades?limit=1000&cursor={next}");
        }
        trades.reverse();
        for (resolution, digits, rest) in [("1s", 19, "Z"), ("1m", 16, ":00Z")] {
            let path = format!("/v1/symbols/{name}/candles?resolution={resolution}&limit=1000");
            let answer = client.get(&path)?;
            let candles = answer["candles"].as_array().context("candles")?;
            let sums = sums(&trades, digits, rest)?;
            if candles.is_empty() || *candles != sums {
                let pairs = candles.iter().zip(&sums);
                let differs = pairs.clone().find(|(candle, sum)| candle != sum);
                bail!(
                    "{name}, {resolution}: {} candles, {} by the trades; first difference: {differs:?}",
                    candles.len(),
                    sums.len()
                );
            }
            compared += candles.len();
        }
    }
    Ok(compared)
}

/// Candles of trades, oldest first. The first `digits` of a time and `rest` are the start of its candle.
fn sums(trades: &[Value], digits: usize, rest: &str) -> anyhow::Result<Vec<Value>> {
    let start = |trade: &Value| {
        trade["time"].as_str().and_then(|time| time.get(..digits)).map(String::from)
    };
    let mut sums = Vec::new();
    for of in trades.chunk_by(|a, b| start(a) == start(b)) {
        let price = |trade: &Value| {
            let text = trade["price"].as_str().unwrap_or_default();
            (rialto_base::types::parse_price(text), text.to_string())
        };
        sums.push(serde_json::json!({
            "start": start(&of[0]).context("time")? + rest,
            "open": price(&of[0]).1,
            "high": of.iter().map(price).max().context("a trade")?.1,
            "low": of.iter().map(price).min().context("a trade")?.1,
            "close": price(&of[of.len() - 1]).1,
            "volume": of.iter().filter_map(|trade| trade["shares"].as_u64()).sum::<u64>(),
            "trades": of.len(),
        }));
    }
    Ok(sums)
}
