//! The `Config` of 0.4.0.
//!
//! Two things make this view more than a copy of fields.
//!
//! - It must keep the keys for which it has no field, or a program that loads a file and starts a venue would lose them. Its only
//!   part with private fields is [`Tiers`], so they travel there.
//! - Functions all over rialto take `&Config`, and released programs pass this one. So it dereferences to the open type. That needs
//!   an open configuration which lives as long as the borrow: see [`Opened`].

use crate::config::{self as open, *};
use rialto_base::types::*;
use rialto_exchange::compat::act::Deed;
use rialto_exchange::genesis::{AccountSpec, Capacities, Opening, SealFormat, SymbolSpec, Trading};
use rialto_exchange::ticks::TickRange;
use rialto_net::xdp::PathWish;
use rialto_replay::guard::Operator;
use std::borrow::Cow;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

/// A checked configuration, with the fields that it had in 0.4.0.
///
/// It also carries the later keys of its file, in `trading.tiers`. The methods about times and addresses are O(1), and allocate.
/// The others are O(accounts + symbols).
///
/// It dereferences to the type that rialto's own functions take, so that you can pass it to them. That type is no interface.
/// Dereferencing is O(accounts + symbols). After a field was changed it makes a copy, which stays until this value is dropped.
#[derive(Clone)]
pub struct Config {
    /// File it was read from.
    pub path: PathBuf,
    /// Six characters of the feed's session name.
    pub name: Alpha<6>,
    /// Incarnation of the session names: `A`, or a later letter after memory was lost.
    pub incarnation: u8,
    /// Directory of the day directories.
    pub data: PathBuf,
    /// Hot tier.
    pub hot: HotTier,
    /// Whether the hot tier may be an ordinary directory.
    pub degraded_allowed: bool,
    /// Its keys are public.
    pub test_keys: bool,
    /// Days for which `rialto days remove` keeps an ended day; 0 = for ever.
    pub keep_days: u32,
    /// Durability level.
    pub durability: Durability,
    /// Minutes that local time is ahead of UTC where `zone` names none.
    pub zone_offset_minutes: i32,
    /// The venue's time zone.
    pub zone: Option<Zone>,
    /// Which dates are trading days; `None` = all.
    pub calendar: Option<Arc<Calendar>>,
    /// Market hours; where a calendar has a date, its hours count.
    pub schedule: Schedule,
    /// Hours of the trading day.
    pub day: DayHours,
    /// Sizes of the exchange's tables.
    pub capacities: Capacities,
    /// Places for what acts add, as the file says; [`Config::room`] fills in the defaults.
    pub spare: Spare,
    /// Bytes of a log segment.
    pub segment_bytes: u64,
    /// Segments of each log kept in the hot tier.
    pub hot_segments_max: usize,
    /// Recent reports of each session that egress keeps in memory; the file does not say it. `None` = as
    /// many as the gateway finds right.
    pub reports_kept: Option<usize>,
    /// Orders per day that `config check` sizes for.
    pub orders_per_day: u64,
    /// Gateway.
    pub gateway: GatewayConfig,
    /// `gateway.services_key`: the keys of sessions for the services are derived from it. Never printed, never logged.
    pub services_key: Option<[u8; 32]>,
    /// Feed.
    pub feed: FeedConfig,
    /// The cluster of this node; `None` = one machine.
    pub cluster: Option<ClusterConfig>,
    /// Seconds from one snapshot of the day to the next; 0 = none are made.
    pub snapshot_every_seconds: u64,
    /// The audit chain.
    pub audit: AuditConfig,
    /// Threads.
    pub threads: Vec<ThreadConfig>,
    /// What is measured.
    pub observe: ObserveConfig,
    /// Host.
    pub host: HostConfig,
    /// The way that datagrams take.
    pub network: NetworkConfig,
    /// Capture; `None` = there is none, and it cannot be switched on.
    pub capture: Option<CaptureConfig>,
    /// Symbols; locate = index + 1. The prices of one with a band are its outermost ones.
    pub symbols: Vec<SymbolSpec>,
    /// Ticks by price range, by locate and price.
    pub tick_ranges: Vec<TickRange>,
    /// Reference prices and the price bands around them, by locate.
    pub bands: Vec<BandConfig>,
    /// Order types, auctions, breakers and fees.
    pub trading: TradingConfig,
    /// Firms.
    pub firms: Vec<Alpha<4>>,
    /// Accounts.
    pub accounts: Vec<AccountSpec>,
    /// What the file says that each account opens with, by account.
    pub openings: Vec<Opening>,
    /// Limits and marks of venue, firms and accounts that the lists above have no field for.
    pub standing: Vec<Deed>,
    /// Sessions; slot = index.
    pub sessions: Vec<SessionConfig>,
    /// The admin port; `None` = there is none.
    pub admin: Option<AdminConfig>,
    /// Who may void a command that kills the exchange: the operators of the venue.
    pub operators: Vec<Operator>,
    /// Share of received datagrams to drop, in 1/1,000,000 (test aid).
    pub loss_ppm: u32,
}

/// What the configuration says about order types, auctions, breakers and fees.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TradingConfig {
    /// What every day has. Dates, times and tiers are not filled in.
    pub rules: Trading,
    /// Length of the opening call, s; 0 = there is none.
    pub opening_seconds: u32,
    /// Length of the closing call, s; 0 = there is none.
    pub closing_seconds: u32,
    /// `breakers.until`, seconds after midnight in the venue's zone.
    pub breakers_until: Option<u32>,
    /// Which rates of `rules.fees` a firm gets.
    pub tiers: Tiers,
}

/// How the rates of a firm are chosen.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tiers {
    tiers: open::Tiers,
    pub(super) rest: Rest,
    opened: Opened,
}

/// Values for which the released types have no field. Each default is what a file without the key means.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Later {
    /// `admin.two_people_keys`: one operator ends a key, and a new one needs a second person.
    pub two_people_keys: bool,
    /// `cluster.second_key`: datagrams that are signed with it are accepted too. Never printed, never logged.
    pub second_key: Option<[u8; 32]>,
    /// `storage.pack`: the venue packs archived segments that are full.
    pub pack: bool,
    /// `feed.interface_a` and `feed.interface_b`. [`Config::lines`] adds their defaults.
    pub line_interfaces: [Option<Ipv4Addr>; 2],
    /// `network.path_a` and `network.path_b`.
    pub line_paths: [Option<PathWish>; 2],
    /// `network.path_raft`. `None`: the path of the orders if Raft is on their interface, and sockets otherwise.
    pub raft_path: Option<PathWish>,
    /// `gateway.wait_max_ms`: a new order that would wait longer is refused. `None` = orders wait for any time.
    pub wait_max_ms: Option<u64>,
    /// `snapshot.shadow = "leader"`: the other nodes of a cluster write snapshots from their own engines.
    pub shadow_on_leader_only: bool,
    /// `audit.seal`: the format of the seals of days that begin.
    pub seal_format: SealFormat,
    /// `network.queues = "all"`.
    pub reads_all_queues: bool,
}

/// Shows no value, as some are secrets.
impl std::fmt::Debug for Later {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Later").finish_non_exhaustive()
    }
}

/// The values of the open configuration for which [`Config`] has no field.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Rest {
    pub later: Later,
    pub required_macs: RequiredMacs,
    pub locality: Locality,
    pub link: LinkConfig,
    pub binding_prevention: Vec<Alpha<4>>,
    pub prevention: open::PreventionConfig,
    pub auction_times: Vec<open::AuctionTimes>,
    pub weights: Vec<(Alpha<4>, u32)>,
    pub fair_use: bool,
    pub names: Names,
    pub doubts: Vec<String>,
    pub is_partial: bool,
}

impl Later {
    fn of(config: &open::Config) -> Later {
        Later {
            two_people_keys: config.two_people_keys,
            second_key: config.cluster_second_key,
            pack: config.pack,
            line_interfaces: config.routes.line_interfaces,
            line_paths: config.routes.line_paths,
            raft_path: config.routes.raft_path,
            wait_max_ms: config.wait_max_ms,
            shadow_on_leader_only: config.shadow_on_leader_only,
            seal_format: config.seal_format,
            reads_all_queues: config.reads_all_queues,
        }
    }
}

/// Writes the conversions and the comparison from the fields that both types have alike. The lists grow with the venue.
/// A new field of the open type does not compile until [`Rest`] has it.
macro_rules! conversions {
    (values: $($value:ident),*; lists: $($list:ident),*;) => {
        conversions!($($value,)* $($list),*);

        #[allow(clippy::clone_on_copy)]
        impl Config {
            /// The open configuration without its lists and trading rules, for methods that read none of them. O(1).
            pub(super) fn without_lists(&self) -> open::Config {
                let rest = Rest { later: self.trading.tiers.rest.later, ..Rest::default() };
                let trading = TradingConfig { tiers: Tiers { rest, ..Tiers::default() }, ..TradingConfig::default() };
                Config { $($value: self.$value.clone(),)* $($list: Vec::new(),)* trading, standing: Vec::new() }.into()
            }
        }
    };
    ($($field:ident),*) => {
        impl From<open::Config> for Config {
            fn from(config: open::Config) -> Config {
                let rest = Rest {
                    later: Later::of(&config),
                    required_macs: config.required_macs,
                    locality: config.locality,
                    link: config.link,
                    binding_prevention: config.binding_prevention,
                    prevention: config.prevention,
                    auction_times: config.auction_times,
                    weights: config.weights,
                    fair_use: config.fair_use,
                    names: config.names,
                    doubts: config.doubts,
                    is_partial: config.is_partial,
                };
                let open::TradingConfig { rules, opening_seconds, closing_seconds, breakers_until, tiers } = config.trading;
                let tiers = Tiers { tiers, rest, opened: Opened::default() };
                let released = |deed: &_| rialto_exchange::act::Deed::released(deed).expect("a standing deed is one of 0.3.0");
                Config {
                    $($field: config.$field,)*
                    trading: TradingConfig { rules, opening_seconds, closing_seconds, breakers_until, tiers },
                    standing: config.standing.iter().map(released).collect(),
                }
            }
        }

        impl From<Config> for open::Config {
            fn from(view: Config) -> open::Config {
                let TradingConfig { rules, opening_seconds, closing_seconds, breakers_until, tiers } = view.trading;
                let Tiers { tiers, rest: Rest { later, required_macs, locality, link, binding_prevention, prevention, auction_times, weights, fair_use, names, doubts, is_partial }, .. } =
                    tiers;
                let Later {
                    two_people_keys, second_key, pack, line_interfaces, line_paths, raft_path, wait_max_ms, shadow_on_leader_only,
                    seal_format, reads_all_queues,
                } = later;
                open::Config {
                    $($field: view.$field,)*
                    trading: open::TradingConfig { rules, opening_seconds, closing_seconds, breakers_until, tiers },
                    standing: view.standing.into_iter().map(Into::into).collect(),
                    two_people_keys,
                    cluster_second_key: second_key,
                    pack,
                    wait_max_ms,
                    shadow_on_leader_only,
                    seal_format,
                    reads_all_queues,
                    required_macs,
                    locality,
                    link,
                    binding_prevention,
                    prevention,
                    auction_times,
                    weights,
                    fair_use,
                    routes: Routes { line_interfaces, line_paths, raft_path },
                    names,
                    doubts,
                    is_partial,
                }
            }
        }

        impl Config {
            /// True when converting this view gives `config`. Allocates nothing.
            fn shows(&self, config: &open::Config) -> bool {
                let (own, other) = (&self.trading, &config.trading);
                let Rest { later, required_macs, locality, link, binding_prevention, prevention, auction_times, weights, fair_use, names, doubts, is_partial } = &own.tiers.rest;
                $(self.$field == config.$field &&)*
                    own.rules == other.rules
                    && own.opening_seconds == other.opening_seconds
                    && own.closing_seconds == other.closing_seconds
                    && own.breakers_until == other.breakers_until
                    && own.tiers.tiers == other.tiers
                    && self.standing.iter().map(Deed::pack).eq(config.standing.iter().map(|deed| deed.pack()))
                    && *later == Later::of(config)
                    && (binding_prevention, weights, fair_use) == (&config.binding_prevention, &config.weights, &config.fair_use)
                    && (prevention, auction_times) == (&config.prevention, &config.auction_times)
                    && (required_macs, locality, link) == (&config.required_macs, &config.locality, &config.link)
                    && (names, doubts, is_partial) == (&config.names, &config.doubts, &config.is_partial)
            }
        }
    };
}

conversions! {
    values: path, name, incarnation, data, hot, degraded_allowed, test_keys, keep_days, durability, zone_offset_minutes,
        zone, calendar, schedule, day, capacities, spare, segment_bytes, hot_segments_max, reports_kept, orders_per_day,
        gateway, services_key, feed, cluster, snapshot_every_seconds, audit, threads, observe, host, network, capture,
        admin, operators, loss_ppm;
    lists: symbols, tick_ranges, bands, firms, accounts, openings, sessions;
}

/// The open configurations that were made from one view, oldest first.
///
/// A program may change a public field between two uses, and the view does not learn of it. A shared reference cannot replace the
/// stale configuration, so a new one is added. They are freed with the view. They are no part of its value: a clone has none.
#[derive(Default)]
struct Opened(OnceLock<Box<(open::Config, Opened)>>);

impl Opened {
    /// The configuration in this place and the places behind it. `view` fills the place if it is empty.
    fn get_or_open(&self, view: &Config) -> &(open::Config, Opened) {
        self.0.get_or_init(|| Box::new((view.clone().into(), Opened::default())))
    }
}

impl Config {
    /// The open configuration for one call. It keeps at most one copy, so a loop of changes and calls takes no further memory.
    pub(super) fn current(&self) -> Cow<'_, open::Config> {
        let (first, _) = self.trading.tiers.opened.get_or_open(self);
        if self.shows(first) { Cow::Borrowed(first) } else { Cow::Owned(self.clone().into()) }
    }
}

impl std::ops::Deref for Config {
    type Target = open::Config;

    fn deref(&self) -> &open::Config {
        let mut opened = &self.trading.tiers.opened;
        loop {
            let (config, later) = opened.get_or_open(self);
            if self.shows(config) {
                return config;
            }
            opened = later;
        }
    }
}

/// One after the other: the usual way would need a frame of the stack for each.
impl Drop for Opened {
    fn drop(&mut self) {
        let mut next = self.0.take();
        while let Some(mut place) = next {
            next = place.1.0.take();
        }
    }
}

impl Clone for Opened {
    fn clone(&self) -> Opened {
        Opened::default()
    }
}

impl PartialEq for Opened {
    fn eq(&self, _: &Opened) -> bool {
        true
    }
}

impl Eq for Opened {}

impl std::fmt::Debug for Opened {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Opened").finish_non_exhaustive()
    }
}
