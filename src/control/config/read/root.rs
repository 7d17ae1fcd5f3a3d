//! A whole file -> [`Config`]: its tables in three groups, and the faults that need several of them.
//!
//! The groups are how the venue is reached, where its threads run, and what its market has. Faults are told in that order.

use super::*;

/// The tables of a file. An `Option` is `None` if the file lacks the table, and that makes a difference.
struct Tables {
    venue: Table,
    capacity: Table,
    access: AccessTables,
    capture: Table,
    snapshot: Table,
    storage: Table,
    audit: Table,
    observe: Table,
    threads: Vec<Table>,
    host: Table,
    market: MarketTables,
    operators: Vec<Table>,
    admin: Option<Table>,
}

struct AccessTables {
    gateway: Option<Table>,
    feed: Option<Table>,
    cluster: Option<Table>,
    network: Table,
}

struct MarketTables {
    symbols: Option<Vec<Table>>,
    firms: Vec<Table>,
    accounts: Option<Vec<Table>>,
    sessions: Vec<Table>,
    orders: Table,
    auctions: Option<Table>,
    breakers: Option<Table>,
    fees: Option<Table>,
}

impl Tables {
    fn of(file: Table, purpose: Purpose, faults: &mut Faults) -> Tables {
        let [reads_gateway, reads_feed, reads_symbols, reads_accounts] =
            ["gateway", "feed", "symbol", "account"]
                .map(|key| purpose == Purpose::Exchange || file.contains_key(key));
        let [has_cluster, has_admin, has_auctions, has_breakers, has_fees] =
            ["cluster", "admin", "auctions", "breakers", "fees"].map(|key| file.contains_key(key));
        let mut root = Section::new("", file);
        let tables = Tables {
            venue: root.table("venue"),
            capacity: root.table("capacity"),
            access: AccessTables {
                gateway: reads_gateway.then_some(root.table("gateway")),
                feed: reads_feed.then_some(root.table("feed")),
                cluster: has_cluster.then_some(root.table("cluster")),
                network: root.table("network"),
            },
            admin: has_admin.then_some(root.table("admin")),
            capture: root.table("capture"),
            snapshot: root.table("snapshot"),
            storage: root.table("storage"),
            audit: root.table("audit"),
            threads: root.tables("thread"),
            host: root.table("host"),
            market: MarketTables {
                symbols: reads_symbols.then_some(root.tables("symbol")),
                firms: root.tables("firm"),
                accounts: reads_accounts.then_some(root.tables("account")),
                sessions: root.tables("session"),
                orders: root.table("orders"),
                auctions: has_auctions.then_some(root.table("auctions")),
                breakers: has_breakers.then_some(root.table("breakers")),
                fees: has_fees.then_some(root.table("fees")),
            },
            operators: root.tables("operator"),
            observe: root.table("observe"),
        };
        // Of the program rialto-serve, which checks it: `rialto serve --check`.
        root.table("serve");
        // `lists` has taken its keys. A build without that module knows none.
        Section::new("tables", root.table("tables")).finish(faults);
        root.finish(faults);
        tables
    }
}

/// How the venue is reached. An `Option` is `None` after a fault, unless the file may lack it.
struct Access {
    gateway: Option<GatewayConfig>,
    /// The outer `None`: the file has none.
    services_key: Option<Option<[u8; 32]>>,
    rules: GatewayRules,
    feed: Option<FeedConfig>,
    /// The file has `[feed]`, or must have it.
    has_feed: bool,
    link: LinkConfig,
    routes: Routes,
    cluster: Option<ClusterConfig>,
    cluster_second_key: Option<[u8; 32]>,
    network: Option<NetworkConfig>,
    reads_all_queues: bool,
}

/// `addresses`: see [`UsedPorts::tables_of`].
fn read_access(
    tables: AccessTables,
    purpose: Purpose,
    addresses: &Table,
    mut link: LinkConfig,
    faults: &mut Faults,
) -> Access {
    let AccessTables { mut gateway, feed, cluster, network } = tables;
    let has_gateway_key = gateway.as_ref().is_some_and(|table| table.contains_key("key"));
    let services_key = gateway.as_mut().and_then(|table| table.remove_entry("services_key"));
    let services_key = services_key.map(|entry| {
        let mut s = Section::new("gateway", [entry].into());
        let key = s.secret("services_key", true);
        s.finish(faults);
        key
    });
    // A file for the services may have that key alone.
    let gateway = gateway.filter(|table| {
        purpose == Purpose::Exchange || services_key.is_none() || !table.is_empty()
    });
    let (has_gateway, has_feed, has_cluster) =
        (gateway.is_some(), feed.is_some(), cluster.is_some());
    let (gateway, rules) = match gateway {
        Some(table) => read_gateway(table, faults),
        None => (Some(EXAMPLE_GATEWAY), GatewayRules::default()),
    };
    if gateway.as_ref().and_then(|g| g.key).is_some_and(|key| services_key == Some(Some(key))) {
        let allowed = "must differ from gateway.key, which the services must not know".into();
        faults.push(Fault { key: "gateway.services_key".into(), value: None, allowed });
    }
    let (mut routes, mut cluster_second_key) = (Routes::default(), None);
    let feed = match feed {
        Some(table) => read_feed(table, &mut routes, &mut link, faults),
        None => Some(EXAMPLE_FEED),
    };
    if let (Some(gateway), Some(feed)) = (&gateway, &feed)
        && overlap(gateway.listen, feed.repair)
    {
        faults.push(Fault {
            key: "feed.repair".into(),
            value: Some(feed.repair.to_string()),
            allowed: format!("needs another port than gateway.listen, {}", gateway.listen),
        });
    }
    let cluster = cluster.and_then(|cluster| {
        let feed = feed.as_ref().filter(|_| has_feed);
        let node = Node {
            gateway: gateway.as_ref().filter(|_| has_gateway),
            has_gateway_key,
            feed,
            ports: feed.map(|feed| UsedPorts::new(addresses, feed)),
        };
        read_cluster(cluster, &node, &mut cluster_second_key, faults)
    });
    let reads_all_queues =
        network.get("queues").is_none_or(|queues| queues.as_str() == Some(ALL_QUEUES));
    let network =
        read_network(network, gateway.as_ref().zip(feed.as_ref()), &mut routes, &mut link, faults);
    if let Some(path) = routes.raft_path.filter(|_| !has_cluster) {
        let (key, value) = ("network.path_raft".into(), Some(path.text().into()));
        faults.push(Fault { key, value, allowed: "needs [cluster]".into() });
    }
    Access {
        gateway,
        services_key,
        rules,
        feed,
        has_feed,
        link,
        routes,
        cluster,
        cluster_second_key,
        network,
        reads_all_queues,
    }
}

/// `[[thread]]` and `[host]`. `busy_poll`: of `[network]`.
fn read_placement(
    base: &Path,
    threads: Vec<Table>,
    host: Table,
    busy_poll: bool,
    faults: &mut Faults,
) -> (Vec<ThreadConfig>, Option<HostConfig>, Locality) {
    // First: what else is wrong with the tables may come of it.
    let layout = Layout::chosen(&host).filter(|_| !threads.is_empty());
    if let Some(layout) = layout {
        faults.push(Fault {
            key: "host.layout".into(),
            value: Some(format!("{layout:?}")),
            allowed: "cannot be combined with [[thread]] tables: remove it or the tables".into(),
        });
    }
    let threads = read_threads(threads, layout.is_none(), faults);
    let (threads, host, locality) = read_host(base, host, threads, faults);
    let receives = |t: &&ThreadConfig| t.agents.contains(&AgentName::Ingress);
    if busy_poll && threads.iter().find(receives).is_some_and(|t| t.idle != Idle::Spin) {
        faults.push(Fault {
            key: "network.busy_poll".into(),
            value: Some("true".into()),
            allowed:
                "needs idle = \"spin\" for the thread of ingress: without it, each frame would \
                      wait for a timer of the kernel"
                    .into(),
        });
    }
    (threads, host, locality)
}

/// What is traded, by whom, and by which rules.
struct Market {
    symbols: Symbols,
    trading: TradingConfig,
    firms: FirmTables,
    accounts: Vec<AccountSpec>,
    openings: Vec<Opening>,
    sessions: Vec<SessionConfig>,
    standing: Vec<Deed>,
    names: Names,
    doubts: Vec<String>,
}

/// The sessions add their own wishes to the packet MACs that `access` requires.
fn read_members_and_rules(
    tables: MarketTables,
    venue: Option<&Venue>,
    access: &mut Access,
    faults: &mut Faults,
) -> Market {
    let has_auctions = tables.auctions.is_some();
    let symbols = tables.symbols.map(|tables| read_symbols(tables, has_auctions, faults));
    let mut symbols = symbols.unwrap_or_default();
    let mut trading = TradingConfig::default();
    let listed = (venue.map(|venue| &venue.hours), &symbols);
    read_orders(tables.orders, &mut trading.rules, faults);
    let mut doubts = Vec::new();
    read_auctions(tables.auctions, listed, &mut trading, faults, &mut doubts);
    if let Some(breakers) = tables.breakers {
        read_breakers(breakers, listed, &mut trading, faults, &mut doubts);
    }
    let mut standing = venue.map(|venue| venue.market.clone()).unwrap_or_default();
    let defaults = venue.map(|venue| venue.prevention).unwrap_or_default();
    let mut firms = read_firms(tables.firms, (&symbols.specs, defaults), &mut standing, faults);
    let mut names = Names::default();
    names.register.companies = std::mem::take(&mut symbols.companies);
    if let Some((firm, _)) = firms.weights.first().filter(|_| access.rules.wait_max_ms.is_none()) {
        doubts.push(format!(
            "firm {firm} has a weight. That has no effect with gateway.wait_max_ms = 0"
        ));
    }
    let accounts = tables.accounts.map(|tables| {
        let by_name = Firms::new(&firms.names);
        read_accounts(
            tables,
            &symbols.specs,
            &by_name,
            &mut standing,
            &mut names,
            &mut doubts,
            faults,
        )
    });
    let (accounts, openings) = accounts.unwrap_or_default();
    let numbers = &names.register.numbers;
    let fees =
        tables.fees.and_then(|fees| read_fees(fees, (&firms.names, &accounts), numbers, faults));
    if let Some((fees, tiers)) = fees {
        trading.rules.fees = Some(fees);
        trading.tiers = tiers;
    }
    let sessions = read_sessions(
        tables.sessions,
        &mut firms.names,
        &accounts,
        numbers,
        access.services_key,
        &mut access.rules.required_macs,
        faults,
    );
    Market { symbols, trading, firms, accounts, openings, sessions, standing, names, doubts }
}

/// A warning for each risk officer whose firm is not among `firms`.
fn doubt_officers(
    operators: &[OperatorConfig],
    firms: &[Alpha<4>],
) -> impl Iterator<Item = String> {
    operators.iter().filter_map(|OperatorConfig { name, firm, .. }| {
        let firm = firm.filter(|firm| !firms.contains(firm))?;
        Some(format!(
            "operator {name} is the risk officer of {firm}, which is no firm of this file. That is right only if an act has added it"
        ))
    })
}

pub(super) fn read_root(
    path: &Path,
    file: Table,
    purpose: Purpose,
    faults: &mut Faults,
) -> Option<Config> {
    // Not a copy of all: a file can have a million accounts.
    let addresses = UsedPorts::tables_of(&file);
    let currency = serve::currency_of(&file);
    let link =
        LinkConfig { login_networks: subscribers::login_networks(&file), ..LinkConfig::default() };
    let tables = Tables::of(file, purpose, faults);

    let base = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let venue = read_venue(base, tables.venue, faults);
    let capacity = read_capacity(tables.capacity, faults);
    let mut access = read_access(tables.access, purpose, &addresses, link, faults);
    let capture = read_capture(base, tables.capture, faults);
    let (snapshot_every_seconds, shadow_on_leader_only) = read_snapshot(tables.snapshot, faults);
    let pack = read_storage(tables.storage, faults);
    let audit = read_audit(tables.audit, faults);
    let observe = read_observe(tables.observe, faults);
    let busy_poll = access.network.as_ref().is_some_and(|network| network.busy_poll);
    let (threads, host, locality) =
        read_placement(base, tables.threads, tables.host, busy_poll, faults);
    let market = read_members_and_rules(tables.market, venue.as_ref(), &mut access, faults);
    let Market { symbols, firms, mut doubts, .. } = market;

    let signers = read_operators(tables.operators, faults);
    doubts.extend(doubt_officers(&signers, &firms.names));
    let operators = of_venue(&signers);
    let beside = (purpose == Purpose::Exchange).then(|| {
        let feed = access.feed.as_ref().filter(|_| access.has_feed);
        let ports = feed.map(|feed| UsedPorts::new(&addresses, feed));
        Beside { cluster: access.cluster.as_ref(), ports }
    });
    let admin = read_admin(tables.admin, signers, beside, faults);
    let (venue, capacity) = (venue?, capacity?);
    if matches!(venue.hours.day.end, DayEnd::After(_)) && !venue.test_keys {
        let doubt = "venue.trial_day_seconds uses up future dates. Set it only with a data directory that you will remove";
        doubts.push(doubt.into());
    }
    let price_pages_max = symbols.price_pages(capacity.tables.price_pages_max);
    Some(Config {
        path: path.to_path_buf(),
        name: venue.name,
        currency,
        incarnation: venue.incarnation,
        data: venue.data,
        hot: venue.hot,
        degraded_allowed: venue.degraded_allowed,
        test_keys: venue.test_keys,
        keep_days: venue.keep_days,
        durability: venue.durability,
        zone_offset_minutes: venue.hours.zone_offset_minutes,
        zone: venue.hours.zone,
        calendar: venue.hours.calendar,
        schedule: venue.hours.schedule,
        day: venue.hours.day,
        capacities: Capacities { price_pages_max, ..capacity.tables },
        fair_use: capacity.fair_use,
        spare: capacity.spare,
        segment_bytes: capacity.segment_bytes,
        hot_segments_max: capacity.hot_segments_max,
        pack,
        reports_kept: None,
        orders_per_day: capacity.orders_per_day,
        gateway: access.gateway?,
        services_key: access.services_key.flatten(),
        wait_max_ms: access.rules.wait_max_ms,
        required_macs: access.rules.required_macs,
        feed: access.feed?,
        link: access.link,
        cluster: access.cluster,
        cluster_second_key: access.cluster_second_key,
        network: access.network?,
        reads_all_queues: access.reads_all_queues,
        locality,
        routes: access.routes,
        snapshot_every_seconds: snapshot_every_seconds?,
        shadow_on_leader_only: shadow_on_leader_only?,
        audit,
        threads,
        observe,
        host: host?,
        capture,
        symbols: symbols.specs,
        tick_ranges: symbols.ranges,
        bands: symbols.bands,
        auction_times: symbols.timetables.into_iter().map(|(_, times)| times).collect(),
        trading: market.trading,
        firms: firms.names,
        binding_prevention: firms.binding,
        prevention: firms.prevention,
        weights: firms.weights,
        accounts: market.accounts,
        openings: market.openings,
        standing: market.standing,
        sessions: market.sessions,
        admin,
        operators,
        loss_ppm: 0,
        names: market.names,
        doubts,
        is_partial: false,
    })
}
