//! The brokers of a demo: the driver of `rialto load`, and the evidence that they keep for the audit.

use super::PATIENCE_NS;
use super::expect::ExpectedFill;
use super::plan::{BROKERS, Plan, key, user};
use super::viewer::Viewer;
use crate::cli::interrupt::Interrupt;
use crate::cli::witness::evidence::{EvidenceWriter, Witness};
use crate::cli::witness::records;
use anyhow::{Context, ensure};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Report, Request};
use rialto_client::broker::{BrokerConfig, LoggedIn, OwnOrders, Sent};
use rialto_client::{Event, Update};
use rialto_load::flow::{FlowCommand, FlowOp};
use rialto_load::{Driver, Message, Observer, Pace};
use rialto_net::{AnyPort, LossyPort, UdpPort};
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::path::Path;

/// All brokers of a demo.
pub type Desks = Driver<Evidence>;

/// What a broker knows of a day.
#[derive(Default)]
pub struct DeskDay {
    /// First login to it.
    pub login: Option<LoggedIn>,
    /// Orders that expired.
    pub expired: u64,
    /// What its executions moved.
    pub own: OwnOrders,
}

/// A recorded row's number, and its index in [`Evidence::expected`].
type Row = (u64, Option<usize>);

/// What the brokers write down.
pub struct Evidence {
    /// By broker.
    pub today: Vec<DeskDay>,
    /// Of recorded orders: the immediate rows in order, with the matches that reports told.
    pub expected: Vec<ExpectedFill>,
    /// Of recorded orders: the exchange's reference by the row's number.
    pub references: BTreeMap<u64, u64>,
    /// Of recorded orders, by broker and URN.
    rows: Option<BTreeMap<(usize, Urn), Row>>,
    /// There are several days, so what each one moves is worked out.
    has_days: bool,
    /// By broker: all that it sent and received today.
    files: Vec<EvidenceWriter>,
    /// The first error of such a file.
    written: std::io::Result<()>,
    clock: SystemClock,
}

/// Binds a socket for each broker. Nothing is sent yet.
pub fn driver<O: Observer>(
    plan: &Plan,
    clock: SystemClock,
    loss_ppm: u32,
    observer: O,
) -> anyhow::Result<Driver<O>> {
    let session = |index| {
        let port = UdpPort::bind(SocketAddrV4::new(plan.own, 0))?;
        let port = match loss_ppm {
            0 => AnyPort::Udp(port),
            ppm => AnyPort::Lossy(LossyPort::new(port, 1_000 + index as u64, ppm)),
        };
        let name = User::new(&user(index)).context("user name")?;
        let config = BrokerConfig::relay(name, key(index), plan.site.gateways());
        anyhow::Ok((BrokerConfig { resend_max_ns: plan.resend_max_ns, ..config }, port))
    };
    let sessions = (0..BROKERS).map(session).collect::<Result<_, _>>()?;
    let symbols = plan.symbols.iter().filter_map(|name| Symbol::new(name)).collect();
    let mut driver = Driver::new(sessions, symbols, clock, observer)?;
    driver.shares_cpu = plan.is_cluster();
    Ok(driver)
}

/// The same with evidence, which needs [`open_files`] for each day. `is_recorded`: rows say which resting order they must hit.
pub fn open(
    plan: &Plan,
    clock: SystemClock,
    loss_ppm: u32,
    is_recorded: bool,
) -> anyhow::Result<Desks> {
    let evidence = Evidence {
        today: (0..BROKERS).map(|_| DeskDay::default()).collect(),
        expected: Vec::new(),
        references: BTreeMap::new(),
        rows: is_recorded.then(BTreeMap::new),
        has_days: plan.day_seconds > 0,
        files: Vec::new(),
        written: Ok(()),
        clock,
    };
    driver(plan, clock, loss_ppm, evidence)
}

/// Polls until every broker is logged in.
pub fn log_in<O: Observer>(desks: &mut Driver<O>, interrupt: &Interrupt) -> anyhow::Result<()> {
    desks.log_in(PATIENCE_NS, || interrupt.check())
}

/// Sends `flow`, and shows the counts. `between` is called all the time: it may end the exchange, and its error ends the
/// flow.
pub fn send(
    desks: &mut Desks,
    (flow, pace): (impl Iterator<Item = FlowCommand>, Pace),
    viewer: &Viewer,
    between: &mut dyn FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    desks.send_all(flow, pace, |desks| {
        let is_silent = desks.timing().silent_ns() > PATIENCE_NS;
        ensure!(!is_silent, "no order was answered for {} s", PATIENCE_NS / 1_000_000_000);
        viewer.tell(&desks.tally());
        between().map(|()| true)
    })
}

/// Creates the evidence files of a day in `dir`. Call it before that day's logins.
pub fn open_files(desks: &mut Desks, dir: &Path) -> anyhow::Result<()> {
    let create = |index| EvidenceWriter::create(dir, Witness::Broker, &user(index));
    desks.observer.files = (0..BROKERS).map(create).collect::<anyhow::Result<_>>()?;
    Ok(())
}

/// Completes the day's evidence files.
pub fn close_files(desks: &mut Desks) -> anyhow::Result<()> {
    let (files, now) = (std::mem::take(&mut desks.observer.files), desks.now());
    let mut written = std::mem::replace(&mut desks.observer.written, Ok(()));
    for (file, broker) in files.into_iter().zip(desks.brokers()) {
        written = written.and(records::finish(file, broker, broker.counters().duplicates, now));
    }
    written.context("cannot write a broker's evidence file")
}

impl Observer for Evidence {
    fn on_sent(&mut self, seat: usize, row: &FlowCommand, sent: Sent, message: &Message) {
        if let (Some(file), Ok(())) = (self.files.get_mut(seat), &self.written) {
            let message = match message {
                Message::Enter(order) => records::enter(order, sent.urn),
                Message::Cancel(cancel) => Request::Cancel(*cancel),
            };
            self.written = records::message(file, sent, &message, self.clock.now());
        }
        if let (Some(rows), Message::Enter(_)) = (&mut self.rows, message) {
            let resting = row.expect_resting.filter(|_| row.op == FlowOp::Immediate);
            rows.insert((seat, sent.urn), (row.order_id, resting.map(|_| self.expected.len())));
            let quantity = row.quantity.0;
            self.expected.extend(resting.map(|resting| ExpectedFill {
                resting,
                quantity,
                matches: Vec::new(),
            }));
        }
    }

    fn on_event(&mut self, seat: usize, event: &Event, now: Nanos) {
        let today = &mut self.today[seat];
        // A new day has a new name. Only a change within the day is a fault for the audit.
        if today.login.is_none() && matches!(event, Event::NewSession { .. }) {
            return;
        }
        if let (Some(file), Ok(())) = (self.files.get_mut(seat), &self.written) {
            self.written = records::event(file, event, now);
        }
        let report = match event {
            Event::Report(Update { report, .. }) => report,
            Event::LoggedIn(login) => {
                today.login.get_or_insert(*login);
                return;
            }
            _ => return,
        };
        if self.has_days {
            today.own.apply(report);
        }
        let row = |urn| self.rows.as_ref()?.get(&(seat, urn)).copied();
        match report {
            Report::Accepted(m) => {
                self.references.extend(row(m.urn).map(|(id, _)| (id, m.order_ref.0)))
            }
            Report::Executed(m) => {
                if let Some((_, Some(at))) = row(m.urn) {
                    self.expected[at].matches.push(m.match_number.0);
                }
            }
            Report::Canceled(m) => today.expired += u64::from(matches!(m.reason, b'T' | b'E')),
            _ => {}
        }
    }
}
