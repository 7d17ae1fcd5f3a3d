//! Trades on a venue and watches it in three ways at once: REST, stream and multicast. At the end the books that REST
//! and the stream told must equal, at the same events, the books that the multicast's orders give; and candles must
//! equal the sums over the trades.
//!
//! ```text
//! cargo run -p rialto-serve --example witness -- rialto.toml 127.0.0.1:8080 10
//! ```
//!
//! Arguments: the venue's configuration (all its sessions are used), the public address of rialto-serve, seconds, and
//! if wanted orders a second (2,000), and the longest time that an answer may take, ms. Exchange and rialto-serve may
//! be killed and started again meanwhile: `tests/run market` does so. `market_load` has the high rate.

mod books;
mod feed;
mod rest;
mod stream;
mod trader;

use books::{Sample, Samples};
use rialto_control::config::Config;
use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use trader::{Trader, now};

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("witness: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [config, server, seconds, more @ ..] = arguments.as_slice() else {
        anyhow::bail!(
            "arguments: CONFIGURATION ADDRESS SECONDS [ORDERS_PER_SECOND [LONGEST_ANSWER_MS]]"
        );
    };
    let rate = more.first().map_or(Ok(2_000), |rate| rate.parse())?;
    let longest_ms: Option<u64> = more.get(1).map(|ms| ms.parse()).transpose()?;
    let config = Config::load(Path::new(config))?;
    let (server, seconds): (SocketAddr, u64) = (server.parse()?, seconds.parse()?);
    let names: Vec<String> = config.symbols.iter().map(|spec| spec.symbol.text()).collect();
    let stop = AtomicBool::new(false);
    std::thread::scope(|threads| -> anyhow::Result<()> {
        let feed = threads.spawn(|| feed::record(&config, &stop));
        let streamed = threads.spawn(|| stream::watch(server, &names, &stop));
        let asked = threads.spawn(|| rest::ask(server, &names, &stop));
        let end = End(&stop);
        let mut trader = Trader::new(&config)?;
        let traded = trader.trade(rate, seconds);
        // The last answers of all, at rest.
        let rest = now();
        trader.wait(|| now() - rest > 500_000_000);
        drop(end);
        let join = "a thread of the witness panicked";
        let (streamed, resumed) = streamed.join().expect(join)?;
        let asked = asked.join().expect(join)?;
        let messages = feed.join().expect(join)?;
        let traded = traded?;
        println!(
            "{} orders, 99% of the new ones answered within {} us; {} messages on the feed",
            traded.sent,
            traded.wait_us(990),
            messages.len()
        );
        println!(
            "REST: {}; 99% of the answers within {} us, all within {} us",
            asked.samples.told(),
            asked.p99_us,
            asked.longest_us
        );
        if longest_ms.is_some_and(|most| asked.longest_us > most * 1_000) {
            anyhow::bail!("an answer took longer than that");
        }
        println!("stream: {}; {resumed} times connected", streamed.told());
        let samples: Samples = asked.samples.0.into_iter().chain(streamed.0).collect();
        let compared = books::compare(&config, &messages, samples)?;
        println!("{compared} books equal those of the multicast at the same events");
        let candles = rest::check_candles(server, &names)?;
        println!("{candles} candles equal the sums over the trades");
        Ok(())
    })
}

/// Ends the threads, also when the main one fails.
struct End<'a>(&'a AtomicBool);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}

impl FromIterator<Sample> for Samples {
    fn from_iter<I: IntoIterator<Item = Sample>>(samples: I) -> Samples {
        Samples(samples.into_iter().collect())
    }
}
