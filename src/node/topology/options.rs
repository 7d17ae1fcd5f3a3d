//! The options of a front, from the configuration and the day's Genesis. The Genesis decides what a day has, and the configuration
//! how it is reached. Must not know ports or threads.

use super::front::FrontOptions;
use crate::day::keys;
use crate::day::start::TERM;
use rialto_base::limits::Limits;
use rialto_base::types::*;
use rialto_control::config::{Config, DayTimes};
use rialto_exchange::act::Record;
use rialto_exchange::command::Phase;
use rialto_exchange::genesis::{AccountSpec, Genesis, SessionSpec};
use rialto_path::gateway::{self, Rate};
use rialto_path::publisher::PublisherConfig;
use rialto_path::retransmitter::{self, RetransmitterConfig, Subscribers};
use rialto_path::timer;

pub(super) fn front_options(
    config: &Config,
    genesis: &Genesis,
    acts: &[Record],
    key: [u8; 32],
    times: DayTimes,
    begun: Nanos,
    limits: &Limits,
) -> FrontOptions {
    let mut repair = RetransmitterConfig::new(genesis.feed_session(), genesis.midnight);
    repair.per_client = retransmitter::Rate::of_host(config.feed.repair_bytes_per_second);
    repair.all = retransmitter::Rate::of_all(config.link.repair_total_bytes_per_second);
    repair.allowed = Subscribers::new(config.subscribers([]));
    repair.packet_bytes = config.link.packet_bytes;
    repair.limits = limits.clone();
    let mut gateway = gateway_config(config, genesis, acts, key);
    gateway.limits = limits.clone();
    FrontOptions {
        gateway,
        feed: PublisherConfig {
            group_a: config.feed.a,
            group_b: config.feed.b,
            session: genesis.feed_session(),
            midnight: genesis.midnight,
            limits: limits.clone(),
        },
        line_pace: config.link.line_pace(),
        repair,
        schedule: schedule(config, genesis, times, begun),
        ends: times.ends,
    }
}

/// `acts`: those that stand in `genesis`, and those of the day so far.
fn gateway_config(
    config: &Config,
    genesis: &Genesis,
    acts: &[Record],
    key: [u8; 32],
) -> gateway::GatewayConfig {
    let mut out = gateway::GatewayConfig::of_day(config.gateway.public, key, genesis);
    out.services_key = config.services_key;
    let own = [config.gateway.listen, config.gateway.public].map(|address| *address.ip());
    out.own_host = own.into_iter().find(|ip| config.cluster.is_some() && !ip.is_unspecified());
    out.epoch = TERM;
    out.packet_bytes = config.link.packet_bytes as u16;
    out.added_need_mac = config.required_macs.by_default;
    out.wait_max_ns = config.wait_max_ms.map(|ms| ms * 1_000_000);
    if !genesis.rules().is_ok_and(|rules| rules.refuses_late_orders())
        && out.wait_max_ns.take().is_some()
    {
        tracing::warn!(
            "gateway.wait_max_ms applies from the next day on: an earlier release has begun this one"
        );
    }
    out.weights.clone_from(&config.weights);
    out.reports_kept = config.reports_kept.unwrap_or(out.reports_kept);
    let revoked = keys::revoked_sessions(config, acts);
    for (i, spec) in genesis.sessions.iter().enumerate() {
        let name = genesis.downstream_name(SessionSlot(i as u16)).unwrap_or_default();
        // Sessions are the day's (Genesis); keys and rates are the configuration's. A user that the
        // configuration no longer has is closed, and so is one that it gives to another firm. What
        // acts have set comes before all this: egress has it from the roster.
        let found = config.sessions.iter().find(|s| s.spec.user == spec.user);
        let known = found.filter(|s| is_same_firm(config, &s.spec, genesis, spec));
        if found.is_some() && known.is_none() {
            tracing::warn!(
                "user {} has another firm in the configuration than today: it cannot log in before \
                 the next day",
                spec.user.text()
            );
        }
        out.sessions.push(gateway::SessionConfig {
            user: spec.user,
            name,
            key: match revoked.contains(&spec.user) {
                // No act has this number, so nobody was told this key.
                true => gateway::derived_key(&key, &spec.user, 0),
                false => known.map_or([0; 32], |s| s.key),
            },
            allow: known.map(|s| s.allow.clone()).unwrap_or_default(),
            rate: known.map_or(Rate::default(), |s| Rate { per_second: s.rate, burst: s.burst }),
            open: known.is_some(),
            needs_mac: config.required_macs.of(&spec.user),
        });
    }
    out
}

/// False when the user of `today` has another firm in the configuration, `configured`: with the new key, that firm would
/// trade for today's one, and read its reports. A firm that has a new name still has its accounts.
fn is_same_firm(
    config: &Config,
    configured: &SessionSpec,
    genesis: &Genesis,
    today: &SessionSpec,
) -> bool {
    let firm = |firms: &[Alpha<4>], spec: &SessionSpec| firms.get(usize::from(spec.firm)).copied();
    let account = |accounts: &[AccountSpec], spec: &SessionSpec| {
        accounts.get(usize::from(spec.default_account.0)).map(|account| account.name)
    };
    firm(&config.firms, configured) == firm(&genesis.firms, today)
        || account(&config.accounts, configured) == account(&genesis.accounts, today)
}

/// The phases of the day of `genesis`, which has these `times` and was `begun` then.
pub fn schedule(
    config: &Config,
    genesis: &Genesis,
    times: DayTimes,
    begun: Nanos,
) -> timer::Schedule {
    // The day's Genesis decides: an exchange without auctions ignores the phases of calls.
    match (genesis.trading.auctions, times.market) {
        (Some(auctions), _) => timer::Schedule::Calls(config.phases(&times, begun), auctions),
        (None, None) => timer::Schedule::OpenAtOnce,
        (None, Some((opens, closes))) => {
            timer::Schedule::Times(vec![(opens, Phase::Open), (closes, Phase::Closed)])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::testing::MustReplace;
    use std::path::Path;

    #[test]
    fn a_user_that_gets_another_firm_is_closed_until_the_next_day() {
        let text = include_str!("../../../rialto.toml");
        let user = "user = \"ALFA01\"\n";
        let old = format!("{user}firm = \"ALFA\"\naccount = \"A001\"\n");
        assert!(text.contains(&old));
        let parse = |text: &str| Config::parse(Path::new("x.toml"), text).unwrap();
        let genesis = parse(text).genesis(Nanos(0), b'A', 1);
        let open = |text: &str| {
            let sessions = gateway_config(&parse(text), &genesis, &[], [0; 32]).sessions;
            sessions.iter().take(4).map(|session| session.open).collect::<Vec<_>>()
        };
        assert_eq!(open(text), [true; 4]);
        let other = format!("{user}firm = \"BRVO\"\naccount = \"B001\"\n");
        assert_eq!(open(&text.must_replace(&old, &other)), [false, true, true, true]);
        assert_eq!(
            open(&text.must_replace(user, "user = \"ALFA09\"\n")),
            [false, true, true, true]
        );
        assert_eq!(open(&text.must_replace("\"ALFA\"", "\"ALFB\"")), [true; 4], "a new name");
    }
}
