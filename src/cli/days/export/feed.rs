//! A stored day's order feed on standard output, as an ITCH 5.0 file or a pcap.

use anyhow::{Context, ensure};
use rialto_backup::days::found::FoundDay;
use rialto_base::types::text::counted;
use rialto_control::config::Config;
use rialto_load::recording::{CaptureWriter, Recording, write_message};
use rialto_replay::replay::stored_genesis;
use rialto_store::DayView;
use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsFd;
use std::process::ExitCode;

/// Line A of the practice venue, for a day without a configuration.
const GROUP: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(239, 192, 0, 1), 9101);

pub(super) fn as_itch(day: &FoundDay) -> anyhow::Result<ExitCode> {
    let mut out = output()?;
    each_message(day, |message| write_message(&mut out, message))?;
    out.flush().context("the output cannot be written")?;
    Ok(ExitCode::SUCCESS)
}

/// The packets go to line A of `config`. A day does not store its addresses.
pub(super) fn as_pcap(day: &FoundDay, config: Option<&Config>) -> anyhow::Result<ExitCode> {
    let genesis = stored_genesis(&DayView::open(&day.dir)?)?;
    let (session, midnight) = (genesis.genesis().feed_session(), genesis.genesis().midnight);
    let (host, group) = config.map_or((Ipv4Addr::LOCALHOST, GROUP), |config| {
        (*config.feed.repair_address().ip(), config.feed.a)
    });
    let ends = [SocketAddrV4::new(host, group.port()), group];
    let mut out = CaptureWriter::new(output()?, session, midnight, ends)?;
    each_message(day, |message| out.write(message))?;
    out.finish(day.state_hash.is_some()).context("the output cannot be written")?;
    Ok(ExitCode::SUCCESS)
}

/// Standard output without its buffer for lines.
fn output() -> anyhow::Result<BufWriter<File>> {
    ensure!(!io::stdout().is_terminal(), "this format is binary: send it to a file with `> FILE`");
    Ok(BufWriter::with_capacity(1 << 20, io::stdout().as_fd().try_clone_to_owned()?.into()))
}

fn each_message(
    day: &FoundDay,
    mut write: impl FnMut(&[u8]) -> io::Result<()>,
) -> anyhow::Result<()> {
    let (mut recording, mut count) = (Recording::open(&day.dir, None)?, 0);
    loop {
        let mut written = Ok(());
        let has_more = recording.read(&mut |number, message: &[u8], _| {
            count = number;
            written = write(message);
        })?;
        written.context("the output cannot be written")?;
        if !has_more {
            break;
        }
    }
    eprintln!("{} of day {}", counted(count, "message"), day.name);
    if !day.state.is_over() {
        eprintln!("note: day {} has not ended, so more messages may follow", day.name);
    }
    Ok(())
}
