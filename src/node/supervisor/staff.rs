//! Operators' rights follow an edit of the configuration at once.
//!
//! The running venue cannot read its files, so the keeper reads them, and sends a [`Staff`] as a line of JSON. Must not know what
//! an operator does.

use ipnet::Ipv4Net;
use rialto_control::config::{OperatorConfig, Roles, Staff};
use rialto_exchange::act::{FirmName, Operator};
use serde::{Deserialize, Serialize};
use std::net::Ipv4Addr;
use std::path::Path;

#[derive(Serialize, Deserialize)]
struct Line {
    key: Option<[u8; 32]>,
    operators: Vec<Person>,
}

#[derive(Serialize, Deserialize)]
struct Person {
    name: String,
    key: [u8; 32],
    is_public: bool,
    may: u8,
    firm: Option<String>,
    allow: Vec<(Ipv4Addr, u8)>,
}

/// The operators in the file at `path`, whatever else is wrong with it. Logs why somebody, or the whole edit, is not taken.
pub(super) fn read(path: &Path) -> Option<Staff> {
    let (staff, faults) = Staff::load(path)
        .inspect_err(|error| {
            tracing::warn!("all operators keep the rights that they have: {error}")
        })
        .ok()?;
    for fault in faults {
        tracing::warn!("this operator has no rights until the file is corrected: {fault}");
    }
    Some(staff)
}

pub(super) fn to_json(staff: Staff) -> serde_json::Result<String> {
    let person = |OperatorConfig { name, key, is_public, may, firm, allow }| Person {
        name: name.text(),
        key,
        is_public,
        may: may.byte(),
        firm: firm.map(|firm| firm.text()),
        allow: allow.iter().map(|network| (network.addr(), network.prefix_len())).collect(),
    };
    serde_json::to_string(&Line {
        key: staff.key,
        operators: staff.operators.into_iter().map(person).collect(),
    })
}

pub(super) fn from_json(text: &str) -> Option<Staff> {
    let Line { key, operators } = serde_json::from_str(text).ok()?;
    let network = |(address, prefix)| Ipv4Net::new(address, prefix).ok();
    let operator = |Person { name, key, is_public, may, firm, allow }| {
        let firm = firm.map_or(Some(None), |firm| FirmName::new(&firm).map(Some))?;
        Some(OperatorConfig {
            name: Operator::new(&name)?,
            key,
            is_public,
            may: Roles::from_byte(may),
            firm,
            allow: allow.into_iter().map(network).collect::<Option<_>>()?,
        })
    };
    Some(Staff { key, operators: operators.into_iter().filter_map(operator).collect() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_has_all_that_the_file_says() {
        let operator = OperatorConfig {
            name: Operator::new("ALFA-RISK").unwrap(),
            key: [1; 32],
            is_public: true,
            may: Roles::VIEW,
            firm: FirmName::new("ALFA"),
            allow: vec!["10.1.0.0/16".parse().unwrap()],
        };
        let other = OperatorConfig { firm: None, is_public: false, ..operator.clone() };
        let staff = Staff { key: Some([2; 32]), operators: vec![operator, other] };
        assert!(from_json(&to_json(staff.clone()).unwrap()) == Some(staff));
    }
}
