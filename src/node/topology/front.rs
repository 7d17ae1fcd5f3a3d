//! The front: what serves clients and subscribers: ports, gateway, publisher, repair, timer, and the board
//! of the sessions.
//!
//! Consumes [`FrontOptions`], ports and what leads to the node ([`NodeLinks`]); produces a [`Front`], whose
//! agents are all there from the start. Behind a [`Switch`] they are silent while it is off. Must not
//! know the configuration, threads or sockets.

use super::Switch;
use super::assemble::PlacedAgent;
use crate::StartError;
use crate::day::{NodeLinks, StartTimes};
use rialto_base::clock::Clock;
use rialto_base::counters::{CounterSet, Distribution};
use rialto_base::limits::Limit;
use rialto_base::ring::{Producer, ring};
use rialto_base::types::*;
use rialto_control::config::AgentName;
use rialto_net::Port;
use rialto_net::pacing::Pace;
use rialto_path::board::{FeedStatus, SessionBoard};
use rialto_path::feed_wait::RELEASED_COUNTER;
use rialto_path::gateway::{Egress, EgressLinks, GatewayConfig, Ingress, Refusals, Resender};
use rialto_path::publisher::{Publisher, PublisherConfig, Released, Stage};
use rialto_path::retransmitter::{Retransmitter, RetransmitterConfig, Subscribers, Uses};
use rialto_path::sequencer::inbound::Commands;
use rialto_path::timer::{Schedule, Timer};
use std::sync::Arc;

/// What the agents of a front are told.
pub struct FrontOptions {
    /// Gateway and its sessions.
    pub gateway: GatewayConfig,
    /// Feed.
    pub feed: PublisherConfig,
    /// Highest rate of each line; `None` = that of its link.
    pub line_pace: Option<Pace>,
    /// Repair of the feed. Its size of packets is that of the lines too.
    pub repair: RetransmitterConfig,
    /// When the market opens and closes.
    pub schedule: Schedule,
    /// When the day ends; `None` = not by itself.
    pub ends: Option<Nanos>,
}

/// Where the datagrams of each agent come in and go out.
pub struct FrontPorts<P> {
    /// Orders.
    pub ingress: P,
    /// A second handle on the same endpoint, for reports.
    pub egress: P,
    /// A third one, for reports of long ago.
    pub resender: P,
    /// Sends lines A and B.
    pub feed: P,
    /// Repair requests and their answers.
    pub repair: P,
}

/// The agents of a front, at rest. `K`: where the gateway puts its commands.
pub struct Front<P: Port, C: Clock, K: Commands = Producer> {
    /// Datagrams -> commands.
    pub ingress: Ingress<P, K>,
    /// Events -> market data.
    pub publisher: Publisher<P>,
    /// Events -> reports.
    pub egress: Egress<P, C>,
    /// Time -> commands.
    pub timer: Timer,
    /// Reports of long ago.
    pub resender: Resender<P>,
    /// Repair of the feed.
    pub retransmitter: Retransmitter<P>,
    /// Bindings of the sessions.
    pub board: Arc<SessionBoard>,
    /// How far the feed has left.
    pub released: Released,
}

impl<P: Port, C: Clock + Clone, K: Commands> Front<P, C, K> {
    /// A front for the node that `links` lead to. `commands` is a ring to its sequencer, or the sequencer.
    /// On return every agent that serves at once is as far as the event log.
    pub fn open(
        options: FrontOptions,
        ports: FrontPorts<P>,
        commands: K,
        links: NodeLinks,
        switch: &Switch,
        times: &mut StartTimes<C>,
    ) -> Result<Front<P, C, K>, StartError> {
        let FrontOptions { mut gateway, feed, line_pace, repair, schedule, ends } = options;
        let NodeLinks { timer_sequencer, receipts, events, control, status, resumed, .. } = links;
        gateway.add_spare_sessions(links.sessions_max, feed.session);
        let board = SessionBoard::new(gateway.sessions.len());
        if status.halted_before().is_some() {
            board.halt();
        }
        let (ingress_egress, asks) = ring(gateway.limits.get(Limit::AskRingSlots));
        let (egress_resender, replays) = ring(gateway.limits.get(Limit::AskRingSlots));

        let mut ingress =
            Ingress::new(&gateway, ports.ingress, commands, ingress_egress, board.clone());
        ingress.follow_clock(&times.clock);
        ingress.wait_for_hours();
        let egress_links = EgressLinks {
            events: events.reader()?.trusted(),
            asks,
            replays: egress_resender,
            board: board.clone(),
            receipts,
        };
        let mut egress = Egress::new(&gateway, ports.egress, times.clock.clone(), egress_links);
        egress.follow_acts(links.roster);
        if let Some(resumed) = &resumed {
            resumed.egress(&mut egress)?;
        }
        egress.recover(times.clock.now())?;
        times.note("sessions");

        let (follower, fetcher) = (events.reader()?.trusted(), events.reader()?);
        let mut resender =
            Resender::new(&gateway, ports.resender, follower, fetcher, replays, board.clone());
        let released = Released::in_page(control.clone(), RELEASED_COUNTER);
        ingress.watch_feed(released.clone());
        let mut publisher = Publisher::new(feed, ports.feed, None, &events, released.clone())?;
        publisher.set_packet_bytes(repair.packet_bytes);
        line_pace.into_iter().for_each(|pace| publisher.set_line_pace(pace));
        if switch.is_on_from_start() {
            publisher.resume()?;
        } else {
            publisher.start_silent()?;
        }
        let mut retransmitter =
            Retransmitter::new(repair, ports.repair, &events, released.clone())?;
        if let Some(resumed) = &resumed {
            resumed.resender(&mut resender);
            resumed.retransmitter(&mut retransmitter);
        }
        let timer = Timer::new(timer_sequencer, board.clone(), status, schedule, &gateway.limits)
            .with_backpressure(control)
            .watching(publisher.status())
            .paced_by(egress.progress())
            .ends(ends);
        times.note("feed");
        Ok(Front { ingress, publisher, egress, timer, resender, retransmitter, board, released })
    }

    /// Reports wait until their public messages have reached `stage`.
    pub fn public_first(mut self, stage: Stage) -> Self {
        self.egress.stay_behind(self.publisher.tell_progress(stage));
        self.egress.watch_feed(self.released.clone());
        self
    }
}

/// A front whose agents are ready for threads, and what others may see of it.
pub(super) struct PlacedFront {
    /// In flow order.
    pub agents: Vec<PlacedAgent>,
    pub counters: Vec<Arc<dyn CounterSet>>,
    pub board: Arc<SessionBoard>,
    pub released: Released,
    /// Datagram arrived -> report handed to the port.
    pub inside: Arc<Distribution>,
    /// Datagram arrived -> ingress takes it.
    pub queue_wait: Arc<Distribution>,
    /// Logins that were refused.
    pub refusals: Arc<Refusals>,
    /// Repair by address.
    pub repairs: Arc<Uses>,
    pub subscribers: Subscribers,
    pub feed_status: Arc<FeedStatus>,
}

impl<P, C, K> Front<P, C, K>
where
    P: Port + Send + 'static,
    C: Clock + Send + 'static,
    K: Commands + Send + 'static,
{
    /// Puts the agents behind `switch`. The resender needs none: it only answers what egress hands on. Nor
    /// does the retransmitter: every node repairs the feed as far as it has left.
    pub(super) fn place(self, switch: &Switch) -> PlacedFront {
        let Front { ingress, publisher, egress, timer, resender, retransmitter, board, released } =
            self;
        let counters: Vec<Arc<dyn CounterSet>> = vec![
            ingress.counters(),
            publisher.counters(),
            egress.counters(),
            resender.counters(),
            retransmitter.counters(),
            timer.counters(),
        ];
        let (inside, queue_wait, refusals) =
            (egress.latency(), ingress.waits(), ingress.refusals());
        let (gateway_fd, repair_fd) = (ingress.poll_fd(), retransmitter.port().poll_fd());
        let (repairs, feed_status) = (retransmitter.uses(), publisher.status());
        let subscribers = retransmitter.subscribers();
        let agent = |name, agent, poll_fd| PlacedAgent { name, agent, poll_fd };
        let agents = vec![
            agent(AgentName::Ingress, switch.before(ingress), gateway_fd),
            agent(AgentName::Publisher, switch.before(publisher), None),
            agent(AgentName::Egress, switch.before(egress), None),
            agent(AgentName::Timer, switch.before(timer), None),
            agent(AgentName::Resender, Box::new(resender), None),
            agent(AgentName::Retransmitter, Box::new(retransmitter), repair_fd),
        ];
        PlacedFront {
            agents,
            counters,
            board,
            released,
            inside,
            queue_wait,
            refusals,
            repairs,
            subscribers,
            feed_status,
        }
    }
}
