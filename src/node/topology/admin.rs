//! The admin port's place in a venue: its ring to the sequencer, its reader of the event log, and its socket.
//!
//! It is no `AgentName`: it always has a thread of its own, and an ordinary socket also beside AF_XDP. So it shares
//! nothing with orders, and `[[thread]]` tables do not name it.

use super::Switch;
use crate::StartError;
use crate::day::NodeLinks;
use rialto_base::ring::{Producer, ring};
use rialto_control::admin::{Links, RING_SLOTS, Service, State};
use rialto_control::config::Config;
use rialto_net::UdpPort;
use rialto_path::board::SessionBoard;
use rialto_path::engine::Engine;
use rialto_path::sequencer::inbound::Inbound;
use rialto_store::{Day, LogIndex, Reader, original};
use std::sync::Arc;

/// The socket, if the configuration has an admin port.
pub(super) fn bind(config: &Config) -> Result<Option<UdpPort>, StartError> {
    let bind = |address| {
        UdpPort::bind(address).map_err(|cause| StartError::Address {
            what: "admin.listen",
            address,
            cause,
        })
    };
    config.admin.as_ref().map(|admin| bind(admin.listen)).transpose()
}

/// What the port takes from the node before the front is made.
pub(super) struct Parts {
    commands: Producer,
    events: Reader,
}

impl Parts {
    /// `None` without `[admin]`: the sequencer then has no further ring.
    pub(super) fn of(
        config: &Config,
        inbound: &mut Inbound,
        links: &NodeLinks,
    ) -> Result<Option<Parts>, StartError> {
        if config.admin.is_none() {
            return Ok(None);
        }
        let (commands, to_sequencer) = ring(RING_SLOTS);
        inbound.add_ring(to_sequencer);
        let mut events = links.events.reader()?.trusted();
        events.seek(links.control.committed(LogIndex::Event).position);
        Ok(Some(Parts { commands, events }))
    }

    /// The service, which begins with the state of the recovered exchange. The engine must not have run since.
    pub(super) fn service(
        self,
        config: &Config,
        (day, engine): (&Day, &Engine),
        board: &Arc<SessionBoard>,
        switch: &Switch,
        gateway_key: [u8; 32],
    ) -> Service {
        let (exchange, status, switch) = (engine.exchange(), engine.status(), switch.clone());
        let genesis = exchange.genesis();
        let state = State::of(
            genesis,
            exchange.roster(),
            exchange.acts(),
            exchange.trading_states(),
            status.applied(),
        )
        .with_timetables(&exchange.genesis().timetables);
        // What is signed for a copy of the day must not hold for the original.
        let copy =
            original::branch_id(day.storage(), day.dir()).map_or(0, |id| (id ^ id >> 32) << 32);
        let links = Links {
            commands: self.commands,
            events: self.events,
            log: day.log(LogIndex::Event).clone(),
            board: board.clone(),
            engine: status,
            serves: Box::new(move || switch.is_on()),
            day: day.log(LogIndex::Command).options().log_id ^ copy,
            gateway_key,
        };
        Service::new(config, genesis, state, links)
    }
}
