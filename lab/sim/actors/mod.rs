//! Actors: brokers, subscribers, hostile peers and operators of a simulation.
//!
//! Built on the libraries that brokers and subscribers link against, over ports of the simulated
//! network. Everything is drawn from the seed; what they see they write down for the observers.

mod asker;
mod broker;
mod cancels;
mod flow;
mod hostile;
pub(super) mod kinds;
mod operators;
mod channels;
mod questions;
mod raw;
mod subscriber;

use super::observe::{Observers, Shared};
use super::{Actor, Cast, Stage};
use crate::{Feature, OPERATORS};
use asker::Asker;
use broker::BrokerActor;
pub(super) use cancels::Cancels;
pub(super) use channels::opened;
pub(super) use flow::instructions;
use hostile::HostilePeer;
pub(super) use operators::{FORGED, Operators, SharedOffice, outcome_of};
use raw::RawClient;
use subscriber::SubscriberActor;

/// Everybody that the plan asks for.
pub fn cast(stage: &Stage<'_>) -> Cast {
    let (seen, office) = (Shared::default(), SharedOffice::default());
    let Stage { plan, config, network } = *stage;
    let broker = |slot| BrokerActor::new(stage, slot, seen.clone(), office.clone());
    let mut actors: Vec<Box<dyn Actor>> = Vec::new();
    for slot in 0..plan.brokers {
        actors.push(match plan.lacks_library(slot) {
            true => Box::new(RawClient::new(plan, config, network, slot, office.clone())),
            false => Box::new(broker(slot)),
        });
    }
    for index in 0..plan.subscribers {
        actors.push(Box::new(SubscriberActor::new(plan, network, index, seen.clone())));
    }
    for index in 0..plan.hostile {
        actors.push(Box::new(HostilePeer::new(plan, network, index)));
    }
    if plan.has(Feature::RepairFlood) {
        actors.push(Box::new(Asker::new(plan, network)));
    }
    if plan.has(Feature::Acts) {
        let port = network.bind(OPERATORS).expect("a free port");
        actors.push(Box::new(Operators::new(plan, config, port, office.clone())));
        actors.push(Box::new(broker(plan.brokers)));
    }
    let observer = Box::new(Observers::new(plan, config, seen, office));
    Cast { actors, observer }
}
