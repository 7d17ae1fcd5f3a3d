//! What one duty cycle of each agent may take. `docs/monitor.md` shows the same table.
//!
//! Consumes names; produces nanoseconds. An agent that needs longer now and then delays every order behind it, so
//! overruns are counted, and each minute's distribution is kept (`minutes.csv` of the day).

/// Budget of each agent, us. On the order path a few times what a full burst of 64 datagrams takes; the rest do not
/// stand in an order's way, but may share its CPU (100 us), or wait for a disk.
pub const BUDGETS_US: &[(&str, u64)] = &[
    ("nic_receive", 30),
    ("gateway_sequencer", 50),
    ("gateway_ingress", 50),
    ("sequencer_inbound", 50),
    ("engine", 50),
    ("publisher", 50),
    ("gateway_egress", 50),
    ("timer", 20),
    ("nic_transmit", 100),
    ("line_transmit", 100),
    ("raft_receive", 30),
    ("raft_transmit", 100),
    ("gateway_replayer", 100),
    ("retransmitter", 100),
    ("preparer", 100),
    ("nic_errand", 100),
    ("other_errands", 300),
    ("admin", 10_000),
    ("archiver", 50_000),
    ("sealer", 1_000_000),
    ("marker", 1_000_000),
    ("packer", 1_000_000),
    ("carrier", 1_000_000),
    ("snapshotter", 1_000_000),
];

/// Budget of `agent`, ns: that of the order path for one that stands in no table.
pub fn budget_ns(agent: &str) -> u64 {
    let known = BUDGETS_US.iter().find(|(name, _)| *name == agent);
    known.map_or(50, |(_, us)| *us) * 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_the_same_table() {
        let manual = include_str!("../../../docs/monitor.md");
        for (agent, us) in BUDGETS_US {
            let row = manual.lines().find(|line| line.starts_with(&format!("| `{agent}` | ")));
            let row = row.unwrap_or_else(|| panic!("{agent} has no row"));
            let told: String =
                row.split('|').nth(2).unwrap_or("").chars().filter(char::is_ascii_digit).collect();
            assert_eq!(told, us.to_string(), "{row}");
        }
        assert_eq!(budget_ns("engine"), 50_000);
    }
}
