//! `rialto play`: sends a recorded feed to multicast groups, for a feed handler to be tested on.

use super::feed::{parse_session, per_million};
use super::interrupt::Interrupt;
use anyhow::{Context, ensure};
use clap::Args;
use ipnet::Ipv4Net;
use rialto_base::agent::Parking;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::SessionName;
use rialto_base::types::text::{grouped, parse_time, time_of_day};
use rialto_base::types::units::{MS, SECOND, US};
use rialto_control::config::parse_address;
use rialto_load::player::{Played, Player, PlayerOptions, Start};
use rialto_load::recording::Recording;
use rialto_net::{Port, UdpPort};
use rialto_node::say;
use rialto_path::retransmitter::Subscribers;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::process::ExitCode;

const PROGRESS_NS: u64 = 5 * SECOND;

/// Sends a stored day, an ITCH file or a pcap to multicast groups, with loss and retransmission
///
/// Subscribers get what a venue would send: MoldUDP64 on two lines, heartbeats, answers to their requests, and an end of session.
/// The messages keep their bytes and their numbers. By default it uses the practice venue's addresses on loopback, and it never
/// reads a configuration. Do not give it the groups of a real venue.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto play data/2026-01-30 --speed 60          and in another terminal: rialto feed --book ALPH
  rialto play day.itch.gz --from 09:30:00 --loss 0.05
  rialto play day.pcap --interface 10.1.0.7 --group-a 239.192.7.1:9101 --group-b 239.192.7.2:9102 \\
      --allow 10.1.0.0/24

What was read is kept for retransmission in a temporary file, in TMPDIR or else /var/tmp.")]
pub struct Arguments {
    /// A stored day's directory, an ITCH 5.0 file or a pcap, plain or gzipped
    file: PathBuf,
    /// Play so many times as fast as it was recorded
    #[arg(long, value_name = "FACTOR", default_value = "1", value_parser = super::load::parse_speed)]
    speed: f64,
    /// Begin with this message number, or at this time of day. Earlier messages can be requested
    #[arg(long, value_name = "NUMBER|HH:MM:SS", default_value = "1", value_parser = parse_start)]
    from: Start,
    /// Each line leaves out this share of its packets (0.05 = every twentieth)
    #[arg(long, value_name = "SHARE", default_value_t = 0.0)]
    loss: f64,
    /// Chooses the packets that are left out
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Multicast group of line A
    #[arg(long, value_name = "GROUP:PORT", default_value = "239.192.0.1:9101", value_parser = parse_address)]
    group_a: SocketAddrV4,
    /// Multicast group of line B
    #[arg(long, value_name = "GROUP:PORT", default_value = "239.192.0.2:9102", value_parser = parse_address)]
    group_b: SocketAddrV4,
    /// This host's address from which it sends
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    interface: Ipv4Addr,
    /// Time to live of the packets: 1 keeps them in the local network
    #[arg(long, default_value_t = 1)]
    ttl: u8,
    /// Port on that address for retransmission requests
    #[arg(long, value_name = "PORT", default_value_t = 9103)]
    request_port: u16,
    /// A network that may request messages, beside this host; may be given several times
    #[arg(long, value_name = "ADDRESS/BITS")]
    allow: Vec<Ipv4Net>,
    /// Session name of 10 characters in the packets [default: a new one, such as PLAY123456]
    #[arg(long, value_parser = parse_session)]
    session: Option<SessionName>,
    /// Send only heartbeats for so long at the start, so that subscribers can join
    #[arg(long, value_name = "SECONDS", default_value_t = 1)]
    wait: u32,
    /// After the last message, end when no request has come for so long
    #[arg(long, value_name = "SECONDS", default_value_t = 3)]
    linger: u32,
}

fn parse_start(text: &str) -> Result<Start, &'static str> {
    let start = match text.contains(':') {
        true => parse_time(text).map(Start::Time),
        false => text.parse().ok().map(Start::Message),
    };
    start.ok_or("must be a message number, or a time such as 09:30:00")
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    for group in [a.group_a, a.group_b] {
        ensure!(
            group.ip().is_multicast(),
            "{group} is no multicast group: 224.0.0.0 to 239.255.255.255"
        );
    }
    let (recording, clock) = (Recording::open(&a.file, None)?, SystemClock::new());
    // A subscriber ignores a session that it has seen end.
    let new_name = SessionName::new(&format!("PLAY{:06}", clock.now().0 / MS % 1_000_000));
    let session = a.session.or(new_name).context("the name has 10 characters")?;
    let options = PlayerOptions {
        session,
        groups: [a.group_a, a.group_b],
        start: a.from,
        not_before: clock.now().plus(u64::from(a.wait) * SECOND),
        speed: a.speed,
        loss_per_million: per_million(a.loss)?,
        seed: a.seed,
        allowed: Subscribers::new(a.allow.iter().copied().chain([a.interface.into()]).collect()),
        // /tmp is memory on many hosts.
        spool: std::env::var_os("TMPDIR").map_or("/var/tmp".into(), PathBuf::from),
    };
    let requests = SocketAddrV4::new(a.interface, a.request_port);
    let repair = UdpPort::bind(requests).context(
        "--interface must be an address of this host, and no venue may use the port of --request-port",
    )?;
    let lines = UdpPort::multicast_sender(a.interface, a.ttl.into())?;
    let mut parking = Parking::new(repair.poll_fd().as_slice());
    let (mut player, interrupt) =
        (Player::new(recording, options, lines, repair)?, Interrupt::watch()?);
    say!("session {session} to {} and {}, requests at {requests}", a.group_a, a.group_b);

    let (mut last_work, mut shown) = (clock.now(), clock.now());
    while interrupt.signal().is_none() {
        let now = clock.now();
        let done = player.poll(now)?;
        if done > 0 || !player.is_over() {
            last_work = now;
        } else if now.since(last_work) > u64::from(a.linger) * SECOND + 2 * MS {
            break;
        }
        if done == 0 {
            parking.wait(100 * US);
        }
        if now.since(shown) >= PROGRESS_NS && !player.is_over() {
            shown = now;
            let Played { messages, timestamp, .. } = player.played();
            eprintln!("{:.8}  {} messages", time_of_day(timestamp), grouped(messages));
        }
    }
    let Played { messages, packets, left_out: [on_a, on_b], retransmitted, .. } = player.played();
    ensure!(
        messages > 0 || !player.is_over(),
        "{} has no message from --from on",
        a.file.display()
    );
    let [messages, packets, on_a, on_b, retransmitted] =
        [messages, packets, on_a, on_b, retransmitted].map(grouped);
    say!(
        "{messages} messages in {packets} packets; left out on A {on_a}, on B {on_b}; retransmitted {retransmitted} messages"
    );
    Ok(ExitCode::from(interrupt.signal().map_or(0, |signal| 128 + signal)))
}
