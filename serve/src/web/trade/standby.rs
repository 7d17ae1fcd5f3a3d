//! What clients are told on a host that is not active, and on one that may not have read all orders.

use super::Trading;
use super::refusals::unknown;
use crate::config::Active;
use crate::live::records::Records;
use crate::web::http::Problem;
use axum::http::StatusCode;
use rialto_base::types::{AccountName, User};
use std::time::Duration;

impl Trading {
    /// 503 for a request to trade, unless this host is active.
    pub(super) fn must_be_active(&self) -> Result<(), Problem> {
        let Some((code, why)) = self.why_not_active() else { return Ok(()) };
        let detail = format!("Nothing was sent, because {why}");
        let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, code, detail);
        Err(Problem { leader: self.live.node.leader(), ..problem })
    }

    /// 503, unless an order that the records lack does not exist. In a cluster another host may have placed it, and
    /// this host's node may be behind by any time, even a day.
    pub(super) fn must_know_all(&self, account: AccountName) -> Result<(), Problem> {
        let node = &self.live.node;
        let why = match self.why_not_active() {
            Some((_, why)) => why,
            None if !node.is_cluster() => return Ok(()),
            None => {
                let desk = self.firms.desk(account);
                let gets_no_more = desk.is_none() || self.read(Records::is_over)?;
                if desk.is_some_and(|desk| desk.is_whole())
                    || gets_no_more && node.leader().is_some()
                {
                    return Ok(());
                }
                "this host is still reading which orders exist".into()
            }
        };
        Err(Problem { leader: node.leader(), ..unknown(&why) })
    }

    /// Waits until the other hosts can know the deadline of `account`, whose session is `user`; false after 2 s. At night there is
    /// no log to tell them.
    pub(super) async fn is_noted(&self, user: User, account: AccountName) -> bool {
        for _ in 0..400 {
            let own = self.deadlines.wall(account);
            let has_it = |records: &Records| {
                records.is_over() || records.accounts.timer(user, account).flatten() == own
            };
            if !self.live.node.is_cluster() || self.live.read(has_it) == Some(true) {
                return true;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        false
    }

    /// Code and reason.
    fn why_not_active(&self) -> Option<(&'static str, String)> {
        let node = &self.live.node;
        if node.turn().is_some() {
            return None;
        }
        let leader = match node.cluster().map(|cluster| cluster.leader) {
            Some(Some(id)) => format!(" The leader is node {id}."),
            Some(None) => " The cluster has no leader now.".into(),
            None if node.is_cluster() => " This host's node is down, or has no open day.".into(),
            None => String::new(),
        };
        Some(match node.setting() {
            Active::Never => (
                "not_active",
                format!(
                    "this host never takes orders.{leader} Use the host that the operator names"
                ),
            ),
            Active::Leader | Active::Always => (
                "not_leader",
                format!("only the leader's host takes orders.{leader} Use the leader's host"),
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::follow::Live;
    use crate::live::node::{Node, tests::FRESH, tests::view};
    use rialto_control::status::State;
    use std::sync::Arc;

    #[test]
    fn a_host_that_is_not_active_names_the_leader_and_denies_no_order() {
        let dir = tempfile::tempdir().unwrap();
        let account = AccountName::new("A001").unwrap();
        for (active, leader, code) in [
            (Active::Leader, Some(2), "not_leader"),
            (Active::Leader, None, "not_leader"),
            (Active::Never, Some(1), "not_active"),
        ] {
            let node = Arc::new(Node::new(active, true));
            node.take(State::Running, Some(view(leader, 1)), FRESH);
            let live = Arc::new(Live::default().beside(node));
            let trading = Trading { live, ..Trading::without_day(dir.path(), &[]) };
            let refused = trading.must_be_active().unwrap_err();
            assert_eq!((refused.status, refused.code, refused.leader), (503, code, leader));
            let unknown = trading.must_know_all(account).unwrap_err();
            assert_eq!((unknown.code, unknown.leader), ("outcome_unknown", leader));
        }
        let alone = Trading::without_day(dir.path(), &[]);
        assert_eq!((alone.must_be_active(), alone.must_know_all(account)), (Ok(()), Ok(())));
    }
}
