//! The scene of a long day: late starts and logins while it is open, then its records, its pages and the tools for stored days.

use super::founded::{FIRMS, Founded, PUBLIC_PORT};
use super::samples::Cost;
use super::timing::{once, paced, thrice};
use super::web::Api;
use super::{Result, Stage, python};
use crate::host::own_memory;
use crate::launch::check_interrupt;
use crate::records;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::units::SECOND;
use rialto_control::config::Config;
use rialto_load::fill::Filler;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const SYMBOLS: u64 = 100;
/// Longer than the scene takes.
const DAY_SECONDS: u64 = 7_200;
/// Each row's first request for the past day is the sample, and the same one while that day was open is its floor.
const PAGES: [(&str, &str); 3] = [
    ("past executions, HTTP", "/v1/executions?limit=1000"),
    ("past orders, HTTP", "/v1/orders?limit=1000"),
    ("past orders of one symbol, HTTP", "/v1/orders?limit=1000&symbol=S0007"),
];
const TRADES: &str = "/v1/symbols/S0000/trades?limit=1000";

pub fn measure(stage: &mut Stage, commands: u64) -> Result<()> {
    let venue = Founded::new(stage, SYMBOLS, 100 * FIRMS)?;
    let last_for = |seconds: u64| {
        venue.edit("venue", |venue| {
            venue.remove("end");
            venue.extend(toml::toml! { trial_day_seconds = (seconds as i64) linger_seconds = 1 });
        })
    };
    last_for(DAY_SECONDS)?;
    let clock = SystemClock::new();
    let begun = clock.now();
    let mut filler =
        Filler::open(&Config::load(&venue.dir.join("rialto.toml"))?, clock, stage.random.draw())?;
    let day = filler.dir().to_path_buf();
    let name = day.file_name().unwrap_or_default().to_string_lossy();
    filler.fill_to(commands)?;
    filler.end()?;
    let reading = records::reading(&day)?.as_nanos() as f64;

    let (mut run, _) = venue.run()?;
    let open_pages = first_start(stage, &venue, reading)?;
    let late = logins(stage, &venue)?;
    run.stop()?;

    last_for(clock.now().since(begun) / SECOND + 2)?;
    let (mut run, _) = venue.run()?;
    last_for(DAY_SECONDS)?;
    run.wait_ready(check_interrupt)?;
    for ((row, cost), (_, on_new_day)) in late.into_iter().zip(logins(stage, &venue)?) {
        stage.samples.note(row, cost, on_new_day.ns);
    }
    for (row, service) in
        [("the day's report, serve", "report"), ("the day's files, serve", "store")]
    {
        let (time, memory) = records::service(&stage.serve, &venue.dir, service, &name)?;
        stage.samples.note(row, Cost { ns: time.as_nanos() as f64, memory }, reading);
    }
    past_pages(stage, &venue, &name, open_pages)?;
    run.stop()?;
    tools(stage, &venue, &day, reading)
}

/// The first firm at the listeners for trading and for the public.
fn clients(venue: &Founded) -> Result<[Api; 2]> {
    let sheet = venue.sheet(0)?;
    Ok([Api::new(&sheet)?, Api::new(&sheet)?.at(venue.address(PUBLIC_PORT))])
}

/// Returns the times of [`PAGES`] and of [`TRADES`] on the open day, ns.
fn first_start(stage: &mut Stage, venue: &Founded, reading: f64) -> Result<Vec<f64>> {
    let [trade, public] = clients(venue)?;
    let (mut serve, listens) = venue.serve()?;
    let ns = listens + once(|| trade.await_answer(PAGES[0].1))?;
    stage.samples.note("first start, serve", Cost { ns, memory: own_memory(serve.pid()) }, reading);
    let pages = PAGES.iter().map(|(_, path)| (&trade, *path)).chain([(&public, TRADES)]);
    let times = pages.map(|(api, path)| paced(5, Duration::ZERO, || api.timed(path))).collect();
    serve.stop()?;
    times
}

/// What the first firm's user waits for when it comes back.
fn logins(stage: &Stage, venue: &Founded) -> Result<Vec<(&'static str, Cost)>> {
    let by_hand = |words| venue.timed(&format!("order {words} --sheet {}", Founded::sheet_name(0)));
    let cancel_all =
        thrice(|| by_hand("buy S0000 1 90.00 --take-over").and_then(|_| by_hand("cancel all")))?;
    let login = thrice(|| {
        let mut broker = None;
        let ns = once(|| venue.broker(0).map(|ready| broker = Some(ready)))?;
        broker.map(|broker| broker.close()).transpose()?;
        Ok(ns.into())
    })?;
    let mut rows = vec![("late cancel all, rialto order", cancel_all), ("late login, Rust", login)];
    if let Some(program) = &stage.python {
        rows.push((
            "late login, Python",
            thrice(|| Ok(python::timed(program, venue, python::LOGIN)?.into()))?,
        ));
    }
    Ok(rows)
}

fn past_pages(stage: &mut Stage, venue: &Founded, day: &str, floors: Vec<f64>) -> Result<()> {
    let [trade, public] = clients(venue)?;
    let (mut serve, _) = venue.serve()?;
    trade.await_answer(PAGES[0].1)?;
    public.await_answer(TRADES)?;
    let pages =
        PAGES.iter().map(|page| (&trade, *page)).chain([(&public, ("past trades, HTTP", TRADES))]);
    for ((api, (row, path)), floor) in pages.zip(floors) {
        stage.samples.note(row, api.timed(&format!("{path}&day={day}"))?, floor);
    }
    Ok(serve.stop()?)
}

/// The floor of a tool is a process that reads the day's events, and that of a backup is a copy on the disk.
fn tools(stage: &mut Stage, venue: &Founded, day: &Path, reading: f64) -> Result<()> {
    let name = day.file_name().unwrap_or_default().to_string_lossy();
    let floor = venue.idle_command()? + reading;
    for (row, words) in [
        ("all commands as text, log", format!("log data/{name}")),
        ("trades as CSV, log", format!("log data/{name} --trades --csv")),
        ("a day again, replay --verify", format!("replay data/{name} --verify")),
        ("seal and replay, days verify", format!("days verify {name}")),
        (
            "a firm's orders, days export",
            format!("days export --firm F000 --from {name} --to {name}"),
        ),
        ("the feed as a file, days export", format!("days export {name} --format itch")),
        ("the feed's books, feed --file", format!("feed --file data/{name} --quiet")),
        ("a day without an engine, backtest", format!("backtest data/{name}")),
        ("a day twice, rehearse", format!("rehearse {name}")),
        ("the feed's peaks, bandwidth", format!("bandwidth {name}")),
        ("one order, admin find", format!("admin find F00001:{} --day {name}", 1 + stage.draw(9))),
    ] {
        stage.samples.note(row, thrice(|| venue.timed(&words))?, floor);
    }
    let mut copy = Command::new("sh");
    copy.args(["-c", "cp -r data copy && sync --file-system copy"]).current_dir(&venue.dir);
    let copy = super::timing::command(&mut copy)?.ns;
    stage.samples.note("all days, backup", venue.timed("backup --to ../backup")?, copy);
    Ok(())
}
