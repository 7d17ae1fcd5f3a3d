//! Settings: sizes of a seed's venue, and its configuration as text.

use super::trading::{NO_PAUSES, PLAIN_MARKET_KEYS, plain_text};
use super::{
    Feature, Features, NetworkFaults, Night, ORDERS_MIN, Plan, REFERENCE, Reduction, Speed,
    firm_keys, keys, limits, market_keys, timetable, trading_text,
};
use crate::{ADMIN, Dice, GATEWAY, GROUP_A, GROUP_B, REPAIR, user};
use rialto_base::types::units::{DAY, MS};
use rialto_base::types::{hex, parse_price};
use rialto_client::broker::Decimal;
use rialto_control::config::{AgentName, Durability};
use std::fmt::Write;
use std::net::SocketAddrV4;

/// 2025-01-02 00:00 UTC. A run is on this day or one of the next, up to 2029-01-01: a leap day, and years
/// that end, among them.
const FIRST_DAY: u64 = 1_735_776_000_000_000_000;
const DAYS: u64 = 1_460;

/// A run begins so long after midnight, 09:30, or 3 s before.
const START: u64 = 34_200_000_000_000;

/// Lines of `[capacity]` in a plan with acts.
pub(crate) const ROOM_FOR_ACTS: &str =
    "spare_symbols = 1\nspare_accounts = 2\nspare_sessions = 1\nacts_max = 4000\n";

/// Who may act and void commands, and the bytes of their keys.
const OPERATORS: [(&str, u8); 2] = [("ANNA", 0xA0), ("BERT", 0xB0)];

pub(super) fn draw(seed: u64, features: Features) -> Plan {
    let mut dice = Dice::new(seed, "settings");
    let on = |feature| features.has(feature);
    // Each line draws the same number of times whatever is on.
    let (small_orders, orders_max) = (dice.between(40, 200), dice.between(2_000, 5_000));
    let (few_pages, pages) = (dice.between(4, 6), dice.between(8, 32));
    let (small_kib, kib) = (dice.pick(&[8u64, 12, 16, 32]), dice.pick(&[64u64, 128, 256]));
    let (few_segments, segments) = (dice.between(6, 12), dice.between(6, 16));
    let (slow, fast) = (dice.between(100, 400), dice.between(1_000, 20_000));
    let small = |small, usual, feature| if on(feature) { small } else { usual };
    let burst = on(Feature::Burst);
    let fast = if on(Feature::Overload) { 20_000 } else { fast };
    let rate = if burst { (slow, slow / 4) } else { (fast, fast) };
    // A minute ends while everybody logs in and trades.
    let late = Dice::new(seed, "start").percent(50);
    let day = FIRST_DAY + Dice::new(seed, "calendar").between(0, DAYS) * DAY;
    let night = (on(Feature::Roll) && on(Feature::Night)).then(|| Night::draw(seed, day));
    Plan {
        seed,
        reduction: Reduction::default(),
        cluster: None,
        features,
        limits: limits::draw(seed, features),
        speed: Speed::draw(seed, features),
        night,
        durability: if on(Feature::Disk) { Durability::Disk } else { Durability::Memory },
        // The third member may be one without the library.
        brokers: dice.between(2, 5).max(small(3, 2, Feature::Overload)) as usize,
        subscribers: dice.between(1, 3) as usize,
        hostile: on(Feature::Hostile) as usize,
        symbols: dice.between(1, 4) as usize,
        orders_max: small(small_orders, orders_max, Feature::SmallTables) as u32,
        price_pages_max: small(few_pages, pages, Feature::SmallTables) as u32,
        segment_bytes: small(small_kib, kib, Feature::SmallSegments) << 10,
        hot_segments_max: small(few_segments, segments, Feature::SmallSegments) as usize,
        // As few as there may be: older ones come out of the log.
        reports_kept: Dice::new(seed, "reports").pick(&[512, 4_096]),
        rate: (rate.0 as u32, rate.1 as u32),
        orders: dice.between(ORDERS_MIN, 1_500),
        start: night.map_or(day + START - if late { 3_000 * MS } else { 0 }, |night| night.start),
        run_ns: dice.between(6_000, 15_000) * MS,
        idle_ns: dice.between(MS / 4, MS),
        busy_ns_min: 1_000,
        threads: match threads(&mut dice, on(Feature::SpreadThreads)) {
            threads if on(Feature::Overload) => with_engine_first(threads),
            threads => threads,
        },
        network: NetworkFaults::default(),
        incidents: Vec::new(),
    }
}

/// The default placement, or each agent on a thread chosen at random; the archiver has its own.
pub(crate) fn threads(dice: &mut Dice, spread: bool) -> Vec<Vec<usize>> {
    let last = AgentName::ALL.len() - 1;
    let count = dice.between(1, last as u64);
    let mut threads = vec![Vec::new(); count as usize];
    for agent in 0..last {
        threads[dice.below(count) as usize].push(agent);
    }
    for thread in &mut threads {
        dice.shuffle(thread);
    }
    if !spread {
        threads = vec![(0..6).collect(), (6..last).collect()];
    }
    threads.retain(|t| !t.is_empty());
    threads.push(vec![last]);
    threads
}

/// The same, but the engine has a thread of its own, which is the first.
pub(super) fn with_engine_first(mut threads: Vec<Vec<usize>>) -> Vec<Vec<usize>> {
    let engine = AgentName::Engine as usize;
    threads.iter_mut().for_each(|thread| thread.retain(|agent| *agent != engine));
    threads.retain(|thread| !thread.is_empty());
    threads.insert(0, vec![engine]);
    threads
}

/// The configuration as `rialto.toml` would say it. Sizes that the file cannot say (segments below
/// 1 MiB) are set afterwards by the world. `incarnation` is what the operator wrote last.
pub fn config_text(plan: &Plan, incarnation: u8) -> String {
    let mut text = String::new();
    let mut dice = Dice::new(plan.seed, "accounts");
    let mut quantities = Dice::new(plan.seed, "quantities");
    let disk = plan.durability == Durability::Disk;
    let durability = if disk { "disk" } else { "memory" };
    let trial = dice.between(3, 8);
    // Of the minute in which a market with hours opens: until then it is open.
    let mut last_second = 59;
    let open = match (plan.has(Feature::Roll), plan.has(Feature::Schedule)) {
        (true, _) => {
            // Long enough to be told the end every second; in a few, until the feed has said its own for 30 s.
            let linger = Dice::new(plan.seed, "linger")
                .pick(&[1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 5, 5, 5, 5, 35]);
            let ends =
                plan.night.map_or(format!("trial_day_seconds = {trial}"), |night| night.keys());
            format!("open = \"immediate\"\n{ends}\nlinger_seconds = {linger}")
        }
        // Two seconds after the start.
        (false, true) => {
            let (open, sooner) =
                if plan.start % DAY == START { ("09:30:02", 0) } else { ("09:29:59", 3) };
            let mut dice = Dice::new(plan.seed, "close");
            let second = dice.between(6, 14) - sooner;
            let closes_soon = dice.percent(50);
            last_second = if closes_soon { second } else { last_second };
            let close = if closes_soon { format!("09:30:{second:02}") } else { "22:00:00".into() };
            format!("open = \"{open}\"\nclose = \"{close}\"")
        }
        (false, false) => "open = \"immediate\"".into(),
    };
    // The price test must also work in a venue that has none of the other rules, on its second day.
    let is_tested = plan.has(Feature::Roll) && Dice::new(plan.seed, "price test").percent(25);
    let market = if plan.has(Feature::Trading) || is_tested {
        market_keys(plan.seed)
    } else {
        PLAIN_MARKET_KEYS.into()
    };
    let requires_mac = plan.has(Feature::PacketMac) && Dice::new(plan.seed, "macs").percent(50);
    let _ = write!(
        text,
        "[venue]\nname = \"RIALTO\"\ndata = \"/data\"\nhot = \"{}\"\ndegraded = {}\n\
         durability = \"{durability}\"\nincarnation = \"{}\"\n{open}\ntest_keys = true\n{market}\
         [capacity]\norders_max = {}\nprice_pages_max = {}\nsegment_mib = 1\n\
         hot_segments_max = {}\n{}{}{}\
         [feed]\ninterface = \"{}\"\na = \"{GROUP_A}\"\nb = \"{GROUP_B}\"\nrepair = \"{REPAIR}\"\n\
         allow = [\"10.0.0.0/8\"]\nrepair_bytes_per_second = {}\n",
        plan.hot_dir(),
        plan.has(Feature::HotOnDisk),
        incarnation as char,
        plan.orders_max,
        plan.price_pages_max,
        plan.hot_segments_max,
        keys::fair_use(plan.seed),
        if plan.has(Feature::Acts) { ROOM_FOR_ACTS } else { "" },
        keys::tables(plan.seed, plan.features, GATEWAY, requires_mac),
        GATEWAY.ip(),
        // An eighth of it at once is more than the least that the venue grants.
        Dice::new(plan.seed, "repair").magnitude(200_000, 10_000_000),
    );
    text += &admin_text(plan.seed, plan.has(Feature::Acts).then_some(ADMIN), "F00");
    for thread in &plan.threads {
        let names = thread.iter().map(|&i| format!("\"{}\"", AgentName::ALL[i].text()));
        let names: Vec<String> = names.collect();
        let _ = write!(text, "[[thread]]\nagents = [{}]\n", names.join(", "));
    }
    for symbol in 0..plan.symbols {
        let lot = dice.pick(&[1, 1, 1, 10, 100]);
        let tick = dice.pick(&["0.01", "0.01", "0.05", "0.0001"]);
        // Near enough, the end of the band is where a market order stops.
        let price_max = dice.pick(&["200.00", "200.00", "10.40", "3000.00"]);
        // A protection price off the tick is a limit as it stands.
        let mut own = Dice::new(plan.seed ^ (symbol as u64) << 32, "protection");
        let protection = match own.pick(&["1.00", "", "0.0333", "0.0007"]) {
            "" => String::new(),
            fixed => format!("protection = \"{fixed}\"\n"),
        };
        // Some have twice the tick from the middle of the market on, some a band around the last price.
        let mut own = Dice::new(plan.seed ^ (symbol as u64) << 32, "ticks");
        let ticks = match own.percent(20) {
            true => {
                let units = parse_price(tick).unwrap_or_default().0;
                let (from, above) = (Decimal(100_000), Decimal(u64::from(2 * units)));
                format!("ticks = [{{ tick = {tick} }}, {{ from = {from}, tick = {above} }}]")
            }
            false => format!("tick = \"{tick}\""),
        };
        let band = match own.percent(20) {
            true => "band_percent = 5\nreference = 10\n",
            false if symbol == 0 && plan.has(Feature::Trading) => REFERENCE,
            false => "",
        };
        let _ = write!(
            text,
            "[[symbol]]\nname = \"SYM{symbol}\"\nlot = {lot}\n{ticks}\n\
             price_max = \"{price_max}\"\n{protection}{band}"
        );
        if !plan.has(Feature::Trading) {
            text += NO_PAUSES;
        }
        if symbol == plan.symbols - 1 && plan.has(Feature::Trading) && plan.night.is_none() {
            text += &match (plan.has(Feature::Roll), plan.has(Feature::Schedule)) {
                (true, _) => timetable(plan.seed, "00:00", 1..=trial),
                (false, true) => timetable(plan.seed, "09:30", 2..=last_second),
                (false, false) => String::new(),
            };
        }
        if symbol == 0 {
            text += &keys::idle_symbols(plan.features);
        }
    }
    let houses = Houses::draw(plan);
    let mut accounts = Vec::new();
    for (slot, firm) in houses.firms[..plan.brokers].iter().enumerate() {
        // Poor ones run out of cash and shares; an overdraft of the rich is an odd size.
        let poor = dice.percent(50) && plan.has(Feature::Overdraft);
        // A few are sold out within a day, or one is left over.
        let few = Dice::new(plan.seed ^ (slot as u64) << 32, "few").pick(&[2_000, 2_000, 40, 1]);
        let (cash, shares) = if poor { ("50000.00", few) } else { ("100000000.00", 1_000_000) };
        let limits = match dice.percent(50) && plan.has(Feature::Overdraft) {
            true => {
                let day = dice.pick(&[5_000, 20_000, 100_000]);
                let quantity = quantities.pick(&[5_000, 5_000, 1, 300, 99_999, 999_999]);
                format!(
                    "order_quantity_max = {quantity}\norder_notional_max = \"100000.00\"\n\
                     day_shares_max = {day}\n"
                )
            }
            false => String::new(),
        };
        let account = format!(
            "[[account]]\nname = \"A{slot:02}\"\nfirm = \"F{firm:02}\"\ncash = \"{cash}\"\n\
             shares = {shares}\n{limits}"
        );
        accounts.push(account);
    }
    for &firm in &houses.second_accounts {
        let (cash, shares) = houses.second_opening;
        accounts.push(format!(
            "[[account]]\nname = \"B{firm:02}\"\nfirm = \"F{firm:02}\"\ncash = \"{cash}\"\n\
             shares = {shares}\n"
        ));
    }
    houses.firm_order.iter().for_each(|firm| {
        let keys = if plan.has(Feature::Trading) && *firm == 0 { firm_keys(plan.seed) } else { "" };
        let _ = write!(text, "[[firm]]\nname = \"F{firm:02}\"\n{keys}");
    });
    let mut dice = Dice::new(plan.seed, "order of accounts");
    dice.shuffle(&mut accounts);
    text.extend(accounts);
    for slot in 0..plan.brokers {
        let _ = write!(
            text,
            "[[session]]\nuser = \"{}\"\nfirm = \"F{:02}\"\naccount = \"A{:02}\"\n\
             allow = [\"10.1.0.0/16\"]\n{}\nrate = {}\nburst = {}\n",
            user(slot).text(),
            houses.firms[slot],
            houses.accounts[slot],
            keys::session_key(plan.seed, slot),
            plan.rate.0,
            plan.rate.1.max(1),
        );
        if requires_mac && plan.lacks_library(slot) {
            text += "require_mac = false\n";
        }
    }
    if plan.has(Feature::Trading) {
        let timed =
            (plan.has(Feature::Roll) || plan.has(Feature::Schedule)) && plan.night.is_none();
        text += &trading_text(plan.seed, plan.features, timed, "SYM0", "F00");
    } else {
        text += &plain_text(plan.features);
    }
    text
}

/// The secret key of the operator CLERK.
pub(crate) const CLERK_KEY: [u8; 32] = [0xC1; 32];

/// The operators. With an admin port at `listen` also that, the risk officer of `firm`, and sometimes a clerk.
pub(crate) fn admin_text(seed: u64, listen: Option<SocketAddrV4>, firm: &str) -> String {
    let operator =
        |(name, byte)| format!("[[operator]]\nname = \"{name}\"\nkey = \"{}\"\n", hex(&[byte; 32]));
    let mut text = OPERATORS.map(operator).concat();
    if let Some(listen) = listen {
        let mut dice = Dice::new(seed, "admin");
        let two_people = dice.percent(70);
        let _ = write!(
            text,
            "{}firm = \"{firm}\"\n[admin]\nlisten = \"{listen}\"\ntwo_people = {two_people}\nrequest_seconds = {}\n",
            operator(("RISK", 0xC0)),
            dice.pick(&[1, 900]),
        );
        if two_people && !dice.percent(50) {
            text += "two_people_keys = false\n";
        }
        if dice.percent(15) {
            let (port, clerk) =
                (hex(&[0xAD; 32]), rialto_control::admin::KeyFile::from(CLERK_KEY).public_key());
            let _ = write!(
                text,
                "key = \"{port}\"\n[[operator]]\nname = \"CLERK\"\npublic_key = \"{clerk}\"\nmay = [\"cash\"]\n"
            );
        }
    }
    text
}

/// Who trades for whom: firms of one session or several, which may share an account, and firms of two
/// accounts. Firms and accounts stand in the configuration in an order of their own, so that none has the
/// number of its session.
struct Houses {
    /// Firm of each session, and of the account that bears its number.
    firms: Vec<usize>,
    /// Each session's own account.
    accounts: Vec<usize>,
    /// Firms in the order of the configuration.
    firm_order: Vec<usize>,
    /// Firms with a second account.
    second_accounts: Vec<usize>,
    /// Cash and shares of those.
    second_opening: (&'static str, u64),
}

impl Houses {
    fn draw(plan: &Plan) -> Houses {
        let mut dice = Dice::new(plan.seed, "houses");
        let (mut firms, mut accounts): (Vec<usize>, Vec<usize>) = Default::default();
        for slot in 0..plan.brokers {
            let other = dice.below(slot.max(1) as u64) as usize;
            let joins = slot > 0 && dice.percent(25);
            firms.push(if joins { firms[other] } else { slot });
            accounts.push(if joins && dice.percent(50) { accounts[other] } else { slot });
        }
        let mut firm_order: Vec<usize> = firms.clone();
        firm_order.sort();
        firm_order.dedup();
        let second_accounts = firm_order.iter().copied().filter(|_| dice.percent(40)).collect();
        dice.shuffle(&mut firm_order);
        let poor = dice.percent(50) && plan.has(Feature::Overdraft);
        let second_opening = if poor { ("50000.00", 40) } else { ("100000000.00", 1_000_000) };
        Houses { firms, accounts, firm_order, second_accounts, second_opening }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::Config;
    use std::path::Path;

    #[test]
    fn every_seed_has_a_configuration_without_faults() {
        for seed in 0..300 {
            let plan = Plan::draw(seed, Reduction::default());
            let text = config_text(&plan, b'A');
            if let Err(error) = Config::parse(Path::new("/sim/rialto.toml"), &text) {
                panic!("seed {seed}: {error}");
            }
        }
    }
}
