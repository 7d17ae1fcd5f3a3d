//! What a node says of itself at its admin port, so that the operator's page of any host can show the whole cluster.

use super::Status;
use serde::{Deserialize, Serialize};

/// A part of [`Status`] that fits into one datagram.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Health {
    /// This and the next three as in [`super::cluster::Member`]; empty on one machine.
    pub role: String,
    pub lag_ms: Option<u64>,
    pub may_lead: bool,
    /// Only the first reason.
    pub why_not: Option<String>,
    /// The cluster's level and term, as this node sees them.
    pub level: String,
    pub term: u64,
    pub alarms: Vec<String>,
    /// Alarms that did not fit.
    pub alarms_left_out: usize,
}

impl Health {
    pub fn of(status: &Status) -> Health {
        let alarms = status.alarms.clone();
        let Some(node) = &status.cluster else { return Health { alarms, ..Health::default() } };
        Health {
            role: node.row.role.clone(),
            lag_ms: node.row.lag_ms,
            may_lead: node.row.may_lead,
            why_not: node.row.why_not.first().cloned(),
            level: node.level.clone(),
            term: node.term,
            alarms,
            alarms_left_out: 0,
        }
    }

    /// As JSON, without the last alarms if it would have more than `bytes_max`.
    pub fn json(mut self, bytes_max: usize) -> Vec<u8> {
        loop {
            let json = serde_json::to_vec(&self).expect("it has only texts and numbers");
            if json.len() <= bytes_max || self.alarms.pop().is_none() {
                return json;
            }
            self.alarms_left_out += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_that_do_not_fit_are_counted() {
        let alarms = Vec::from_iter((0..9).map(|n| n.to_string().repeat(100)));
        let json = Health { alarms: alarms.clone(), ..Health::default() }.json(500);
        let read: Health = serde_json::from_slice(&json).unwrap();
        assert!(json.len() <= 500);
        assert_eq!((&read.alarms[..], read.alarms_left_out), (&alarms[..3], 6));
    }
}
