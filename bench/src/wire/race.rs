//! `race`: first come, first sequenced, also for brokers whose datagrams reach different receive queues.
//!
//! One thread makes the venue busy, and then sends an order for each of two brokers, one directly after the other.
//! Produces, for each queue, how often the earlier order on it got the lower reference number.

use af_xdp::packet::{Address, Template, UdpChecksum};
use af_xdp::{Copying, HugePages, Interface, Socket, SocketConfig, Umem, UmemConfig};
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::wire::ouch::{Accepted, Report};
use rialto_load::launch::Site;
use rialto_net::{Port, UdpPort};
use std::error::Error;
use std::net::SocketAddrV4;

use super::client::PATIENCE_NS;
use super::flow::{Flow, Message};
use super::login;
use super::presets::{LinkArgs, veth};
use super::seat::{Seat, reports};
use crate::launch::{Setting, Venue, check_interrupt};
use crate::real::Rules;
use crate::runner::Format::Percent;
use crate::runner::{Record, table};

/// Before each race, two other brokers send so many messages each.
const BUSY_MESSAGES: usize = 21;
/// The share of its races that the earlier broker must win, on each queue.
const AIM_PERCENT: u32 = 99;

#[derive(Args)]
pub struct RaceArgs {
    /// Races; the queues take turns in being the earlier one
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(2..=100_000))]
    races: u32,
    #[command(flatten)]
    link: LinkArgs,
}

/// The races in which one queue had the earlier order.
#[derive(Clone, Copy, Default)]
struct Score {
    races: u32,
    won: u32,
    /// One poll took both orders, so the venue had to choose.
    in_one_poll: u32,
}

pub fn run(args: &RaceArgs) -> Result<(), String> {
    let testbed = args.link.testbed(veth(2)?, Rules::Plain);
    let setting =
        Setting { tables: "network.queues = '0-1'".into(), ..args.link.setting(&testbed)? };
    let (scores, path) =
        Venue::during(&testbed.network, &Setting { sessions: 4, ..setting }, |venue| {
            let site = &venue.site;
            let scores = testbed.as_client(|| race(site, args.races).map_err(|e| e.to_string()))?;
            Ok((scores, venue.path().to_string()))
        })?;
    let queues = Vec::from_iter(scores.iter().enumerate().map(|(queue, score)| {
        Record::new(format!("earlier on queue {queue}"))
            .count("races", score.races)
            .count("won", score.won)
            .column("share", Percent, f64::from(score.won) / f64::from(score.races))
            .count("in_one_poll", score.in_one_poll)
    }));
    eprint!("{}", table(&path, &queues));
    args.link.json.write(Record::default().field("path", path).field("queues", queues))?;
    match scores.iter().all(|score| 100 * score.won >= AIM_PERCENT * score.races) {
        true => Ok(()),
        false => {
            Err(format!("the earlier order won less than {AIM_PERCENT}% of the races on a queue"))
        }
    }
}

fn race(site: &Site, races: u32) -> Result<[Score; 2], Box<dyn Error>> {
    let clock = SystemClock::new();
    let mut port = UdpPort::bind(SocketAddrV4::new(site.network.client_ip(), 0))?;
    let mut seats = login::seats(&mut port, site.nodes[0].gateway, &clock, 4, || {})?;
    let mut queues = Queues::open(site, port.local())?;
    let mut scores = [Score::default(); 2];
    for race in 0..races as usize {
        check_interrupt()?;
        let (early, late) = (race % 2, 1 - race % 2);
        for queue in [early, late] {
            queues.send(queue, &mut seats[2 + queue], BUSY_MESSAGES, Flow::next);
        }
        for queue in [early, late] {
            queues.send(queue, &mut seats[queue], 1, Flow::deep);
        }
        let accepted = answers(&mut port, &seats, &clock)?;
        let score = &mut scores[early];
        score.races += 1;
        score.won += u32::from(accepted[early].order_ref < accepted[late].order_ref);
        score.in_one_poll += u32::from(accepted[early].timestamp == accepted[late].timestamp);
    }
    Ok(scores)
}

/// Waits until an order of each of the first two sessions is accepted.
fn answers(
    port: &mut UdpPort,
    seats: &[Seat],
    clock: &SystemClock,
) -> Result<[Accepted; 2], &'static str> {
    let (begun, mut found) = (clock.now(), [None, None]);
    while clock.now().since(begun) < PATIENCE_NS {
        port.receive(|bytes, _| {
            let Some((session, blocks)) = reports(seats, bytes) else { return };
            let Some(found) = found.get_mut(session) else { return };
            for block in blocks {
                if let Report::Accepted(accepted) = Report::decode(block) {
                    *found = Some(accepted);
                }
            }
        });
        if let [Some(first), Some(second)] = found {
            return Ok([first, second]);
        }
    }
    Err("an order of a race was not accepted")
}

/// Sends on a chosen queue. An ordinary socket would leave that choice to the kernel's hash.
struct Queues {
    sockets: Vec<Socket>,
    headers: Template,
}

impl Queues {
    fn open(site: &Site, source: SocketAddrV4) -> Result<Queues, Box<dyn Error>> {
        let own = Interface::with_address(site.network.client_ip())?;
        let host = site.network.node_host(0).ok_or("a race needs a link")?;
        let other = host.run(|| Interface::with_address(host.ip))??;
        let config = SocketConfig {
            receive_frames: 1,
            transmit_frames: 64,
            copying: Copying::Copy,
            ..Default::default()
        };
        let memory =
            UmemConfig { frame_size: 2_048, frame_count: 128, huge_pages: HugePages::Never };
        let sockets = (0..2).map(|queue| Socket::bind(&own, queue, &Umem::new(&memory)?, &config));
        let address = Address {
            source_mac: own.mac,
            destination_mac: other.mac,
            source,
            destination: site.nodes[0].gateway,
            vlan: None,
            ttl: 64,
            traffic_class: 0,
        };
        Ok(Queues {
            sockets: sockets.collect::<Result<_, _>>()?,
            headers: Template::new(&address, UdpChecksum::Full),
        })
    }

    /// Sends one datagram with `count` messages of `seat`.
    fn send(
        &mut self,
        queue: usize,
        seat: &mut Seat,
        count: usize,
        next: fn(&mut Flow) -> Message,
    ) {
        let (tx, headers) = (&mut self.sockets[queue].tx, &self.headers);
        tx.send(|frame| {
            let length = seat.write(&mut frame[headers.payload_at()..], count, next);
            headers.finish(frame, length).unwrap_or(0)
        });
        tx.kick();
        tx.complete();
    }
}
