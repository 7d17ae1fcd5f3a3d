//! Tests of the configuration reader.

use super::*;
use rialto_base::testing::MustReplace;
use rialto_base::types::text::date_days;
use rialto_exchange::genesis::Genesis;
use std::collections::{BTreeMap, BTreeSet};

const GOOD: &str = r#"
[venue]
name = "RIALTO"
test_keys = true
[gateway]
listen = "127.0.0.1:9001"
[feed]
a = "239.192.0.1:9101"
b = "239.192.0.2:9102"
repair = "127.0.0.1:9103"
[[symbol]]
name = "ALPH"
tick = "0.01"
[[firm]]
name = "ALFA"
[[account]]
name = "A001"
firm = "ALFA"
cash = "1000000.00"
positions = { ALPH = 500 }
[[session]]
user = "ALFA01"
firm = "ALFA"
account = "A001"
allow = ["127.0.0.1", "10.0.0.0/8"]
key = "0101010101010101010101010101010101010101010101010101010101010101"
"#;

fn faults(text: &str) -> Vec<String> {
    match Config::parse(Path::new("dir/x.toml"), text) {
        Ok(_) => Vec::new(),
        Err(e) => e.to_string().lines().map(str::to_string).collect(),
    }
}

#[test]
fn a_session_for_the_services_has_a_derived_key() {
    let key = |name: &str, byte: &str| format!("{name} = \"{}\"\n", byte.repeat(32));
    let text = |gateway: &str, session: &str| {
        GOOD.must_replace("[gateway]\n", &format!("[gateway]\n{gateway}"))
            .must_replace(&key("key", "01"), session)
    };
    let (theirs, flag, path) =
        (key("services_key", "0c"), "services = true\n", Path::new("x.toml"));
    let config = Config::parse(path, &text(&theirs, flag)).unwrap();
    let session = &config.sessions[0];
    assert_eq!((config.services_key, session.services), (Some([12; 32]), true));
    assert_eq!(
        session.key,
        rialto_base::wire::session::services_key(&[12; 32], &session.spec.user)
    );
    for (gateway, session, fault) in [
        ("".into(), flag.into(), "session[0].services = true: needs gateway.services_key"),
        (theirs.clone(), key("key", "01") + flag, "session[0].key: cannot be combined"),
        (theirs.clone(), "services = false".into(), "session[0].key: is missing"),
        (theirs.clone(), key("key", "0c"), "session[0].key: must differ"),
        (key("key", "0c") + &theirs, flag.into(), "gateway.services_key: must differ"),
        (key("services_key", "c"), flag.into(), "gateway.services_key: must be 64 hex digits"),
    ] {
        let told = faults(&text(&gateway, &session));
        assert!(told.len() == 1 && told[0].contains(fault), "{fault}: {told:?}");
    }

    let alone = || serve::values_of(path, &format!("[gateway]\n{theirs}")).unwrap();
    assert_eq!(serve::exchange_part(path, alone()).unwrap().services_key, Some([12; 32]));
    let told = Config::of_values(path, alone()).err().unwrap().to_string();
    assert!(told.contains("gateway.listen: is missing"), "{told}");
}

#[test]
fn a_file_as_editors_save_it() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("x.toml");
    let load = |bytes: &[u8]| {
        std::fs::write(&path, bytes).unwrap();
        Config::load(&path).err().map(|error| error.to_string())
    };
    assert_eq!(load(format!("\u{feff}{}", GOOD.replace('\n', "\r\n")).as_bytes()), None);
    let latin = [&b"# one\n# B\xf6rse\n"[..], GOOD.as_bytes()].concat();
    let utf_16: Vec<u8> =
        "\u{feff}[venue]\n".encode_utf16().flat_map(|unit| unit.to_le_bytes()).collect();
    for (bytes, line) in [(latin, "line 2"), (utf_16, "line 1")] {
        let told = load(&bytes).unwrap();
        assert!(told.contains(line) && told.contains("Save the file as UTF-8"), "{told}");
    }
}

#[test]
fn a_fault_names_the_included_file_that_has_its_key() {
    use std::os::unix::fs::PermissionsExt;
    let home = tempfile::tempdir().unwrap();
    let (path, secrets) = (home.path().join("x.toml"), home.path().join("secrets.toml"));
    std::fs::write(&secrets, "[gateway]\nkey = 'short'\n[[session]]\nuser = 'LATE'").unwrap();
    std::fs::set_permissions(&secrets, std::fs::Permissions::from_mode(0o600)).unwrap();
    let text = format!("include = ['secrets.toml']\n{GOOD}")
        .must_replace("test_keys = true", "test_keys = true\ncolour = 1");
    let told = Config::parse(&path, &text).err().unwrap().to_string();
    let is_named = |key: &str| {
        let line = told.lines().find(|line| line.contains(key)).expect(&told);
        line.contains(&format!("in {}: ", secrets.display()))
    };
    assert_eq!(["gateway.key", "].key", "venue.colour"].map(is_named), [true, true, false]);
}

#[test]
fn hours_of_a_day() {
    let hours = |keys: &str| {
        let text = GOOD.must_replace("test_keys = true", &format!("test_keys = true\n{keys}"));
        Config::parse(Path::new("x.toml"), &text).map(|c| c.day).map_err(|e| e.to_string())
    };
    let end = |keys| hours(keys).unwrap().end;
    assert_eq!(end(""), DayEnd::Never);
    assert_eq!(end("end = \"17:00\""), DayEnd::At(61_200));
    assert_eq!(end("open = \"09:30\"\nclose = \"16:00\""), DayEnd::At(61_200));
    assert_eq!(end("open = \"09:30\"\nclose = \"23:30\""), DayEnd::At(86_399));
    assert_eq!(end("trial_day_seconds = 5"), DayEnd::After(5));
    let day = hours("begin = \"07:00\"\nend = \"17:00\"\nlinger_seconds = 5").unwrap();
    assert_eq!((day.begin, day.linger_ns), (25_200, 5_000_000_000));
    for (keys, why) in [
        ("open = \"09:30\"\nclose = \"16:00\"\nend = \"15:59\"", "venue.end: must not be earlier"),
        (
            "open = \"09:30\"\nclose = \"16:00\"\nbegin = \"10:00\"",
            "venue.begin: must not be later",
        ),
        ("begin = \"07:00\"\nend = \"07:00\"", "venue.end: must not be the same time"),
        ("trial_day_seconds = 5\nend = \"17:00\"", "venue.trial_day_seconds = 5: needs open"),
        ("end = \"25:00\"", "must be a time of day"),
    ] {
        let told = hours(keys).unwrap_err();
        assert!(told.contains(why), "{keys}: {told}");
    }
}

/// A configuration with these keys in `[venue]`.
fn with(keys: &str) -> Result<Config, String> {
    let text = GOOD.must_replace("test_keys = true", &format!("test_keys = true\n{keys}"));
    Config::parse(Path::new("x.toml"), &text).map_err(|e| e.to_string())
}

/// Beginning, opening, close and end of a date in hours since 2026-01-01 UTC.
fn times(config: &Config, date: &str) -> Option<[f64; 4]> {
    let times = config.day_times(date_days(date).unwrap())?;
    let (opens, closes) = times.market.unwrap();
    let hours = |at: Nanos| (at.0 / 1_000_000_000 - 1_767_225_600) as f64 / 3_600.0;
    Some([times.begins, opens, closes, times.ends.unwrap()].map(hours))
}

#[test]
fn hours_in_a_named_zone_on_both_sides_of_a_change_of_clocks() {
    let day = "begin = \"08:00\"\nopen = \"09:30\"\nclose = \"16:00\"\nend = \"17:00\"\n";
    let config = with(&format!("{day}zone = \"America/New_York\"")).unwrap();
    let ahead =
        |form| with(&format!("zone_offset_minutes = {form}")).map(|c| c.zone_offset_minutes);
    assert_eq!(["\"-300\"", "-3e2", "60.0"].map(ahead), [Ok(-300), Ok(-300), Ok(60)]);
    assert!(["-841.0", "0.5", "\"--1\"", "true"].map(ahead).iter().all(Result::is_err));
    let offset = |minutes| with(&format!("{day}zone_offset_minutes = {minutes}")).unwrap();
    for (date, minutes) in
        [("2026-03-06", -300), ("2026-03-09", -240), ("2026-10-30", -240), ("2026-11-02", -300)]
    {
        assert_eq!(times(&config, date), times(&offset(minutes), date), "{date}");
    }
    let midnight = config.midnight(date_days("2026-03-09").unwrap());
    assert_eq!(config.trading_day(Nanos(midnight.0 - 1)).0 + 1, config.trading_day(midnight).0);
    let both = with("zone = \"Europe/Paris\"\nzone_offset_minutes = 60").err().unwrap();
    assert!(both.contains("cannot be combined with venue.zone_offset_minutes"), "{both}");
    let wrong = with("zone = \"Europe/Pariss\"").err().unwrap();
    assert!(wrong.contains("venue.zone = \"Europe/Pariss\": must be the name"), "{wrong}");
}

#[test]
fn a_day_that_passes_midnight_has_the_date_of_its_close() {
    let config = with("open = \"18:00\"\nclose = \"17:00\"").unwrap();
    assert_eq!(config.day.end, DayEnd::At(63_000));
    assert_eq!(times(&config, "2026-01-03"), Some([41.5, 42.0, 65.0, 65.5]));
    // Its times count from the midnight before its beginning, also when it is first started behind the next one.
    let days = date_days("2026-01-03").unwrap();
    let genesis = config.genesis_of(days, config.midnight(days).plus(1), b'A', 1);
    assert_eq!((genesis.midnight, genesis.day_of_year), (config.midnight(days - 1), 3));
    // A market that is always open, from one evening to the next.
    let day = with("begin = \"17:05\"\nend = \"17:00\"").unwrap().day_times(days).unwrap();
    assert_eq!(day.ends.unwrap().since(day.begins), 86_100_000_000_000);
    for (keys, why) in [
        ("open = \"09:30\"\nclose = \"09:30\"", "must not be the same time"),
        ("open = \"18:00\"\nclose = \"17:00\"\nend = \"16:00\"", "venue.end: must be between"),
        ("open = \"18:00\"\nclose = \"17:00\"\nbegin = \"16:00\"", "venue.begin: must be between"),
    ] {
        let told = with(keys).err().unwrap();
        assert!(told.contains(why), "{keys}: {told}");
    }
}

#[test]
fn a_calendar_closes_dates_and_shortens_others() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("X.csv");
    let rows =
        "date,open,close\n2026-01-02,09:30,16:00\n2026-01-05,09:30,13:00\n2026-01-06,09:30,16:00\n";
    std::fs::write(&file, rows).unwrap();
    let calendar = format!("calendar = {file:?}\n");
    let config = with(&calendar).unwrap();
    assert_eq!(config.schedule, Schedule::Daily { open: 34_200, close: 57_600 });
    assert_eq!(times(&config, "2026-01-02"), Some([24.0, 33.5, 40.0, 41.0]));
    assert_eq!(times(&config, "2026-01-03"), None);
    assert_eq!(times(&config, "2026-01-05"), Some([96.0, 105.5, 109.0, 113.0]));
    let note = |date| config.calendar_note(config.midnight(date_days(date).unwrap()));
    assert_eq!(note("2025-12-07"), None);
    assert!(note("2025-12-08").unwrap().contains("ends in 29 days"));
    assert!(note("2026-01-07").unwrap().contains("has ended"));
    let early = with(&format!("{calendar}begin = \"09:31\"")).err().unwrap();
    assert!(early.contains("venue.begin: must not be later"), "{early}");
    let missing = with("calendar = \"none.csv\"").err().unwrap();
    assert!(missing.contains("venue.calendar: ./none.csv: No such file"), "{missing}");
    // A day that closes later than the others end has its end at the close.
    std::fs::write(&file, format!("{rows}2026-01-07,09:30,18:30\n")).unwrap();
    let late = times(&with(&calendar).unwrap(), "2026-01-07");
    assert_eq!(late, Some([144.0, 153.5, 162.5, 162.5]));
}

#[test]
fn a_capture_is_there_when_it_has_a_directory() {
    let capture = |keys: &str| {
        Config::parse(Path::new("dir/x.toml"), &format!("{GOOD}{keys}"))
            .map(|c| c.capture)
            .map_err(|e| e.to_string())
    };
    assert_eq!(capture("").unwrap(), None);
    let plain = capture("[capture]\ndirectory = \"pcap\"").unwrap().unwrap();
    assert_eq!(plain, CaptureConfig::new(PathBuf::from("dir/pcap")));
    assert!(!plain.on);
    let keys = "directory = \"/pcap\"\nfile_mib = 1\nfiles_max = 2\nring_mib = 3";
    let full = capture(&format!("[capture]\n{keys}")).unwrap().unwrap();
    assert_eq!((full.file_bytes_max, full.files_max, full.ring_bytes), (1 << 20, 2, 3 << 20));
    for (keys, why) in [
        ("files_max = 3", "capture.directory: is missing"),
        ("directory = \"\"", "capture.directory = \"\": must name a directory"),
        ("directory = \"d\"\nfiles_max = 0", "capture.files_max = 0: must be"),
        ("directory = \"d\"\non = true", "capture.on: is not a key here"),
    ] {
        let error = capture(&format!("[capture]\n{keys}")).unwrap_err();
        assert!(error.contains(why), "{keys}: {error}");
    }
}

#[test]
fn the_host_of_a_venue() {
    let thread = "[[thread]]\nagents = [\"ingress\", \"sequencer\", \"engine\", \"publisher\", \
                  \"egress\", \"timer\", \"resender\", \"retransmitter\"]\ncpu = 2\n[[thread]]\nagents = \
                  [\"archiver\"]\n";
    let host = |keys: &str| {
        let text = format!("{GOOD}\n{thread}\n[host]\n{keys}");
        Config::parse(Path::new("dir/x.toml"), &text).map(|c| c.host).map_err(|e| e.to_string())
    };
    let plain = host("").unwrap();
    assert_eq!(plain.state, Path::new("/run/rialto/configure.json"));
    assert_eq!((plain.housekeeping, plain.huge_pages), (None, 0));
    let all = host("state = \"s.json\"\nhousekeeping = \"0-1,8\"\nhuge_pages = 64").unwrap();
    assert_eq!(all.state, Path::new("dir/s.json"));
    assert_eq!((all.housekeeping, all.huge_pages), (Some(vec![0, 1, 8]), 64));
    for (keys, why) in [
        ("state = \"s/\"", "host.state = \"s/\": must name a file"),
        ("housekeeping = \"3-1\"", "host.housekeeping = \"3-1\": must be a list of CPUs"),
        ("housekeeping = \"0-2\"", "host.housekeeping: must not name CPU 2"),
        ("huge_pages = -1", "host.huge_pages = -1: must be a whole number"),
        ("card_cpus = \"auto\"", "\"auto\" works with host.layout"),
        ("card_cpus = \"1\"\nhousekeeping = \"0-1\"", "host.card_cpus: has CPU 1, which"),
    ] {
        let error = host(keys).unwrap_err();
        assert!(error.contains(why), "{keys}: {error}");
    }
}

#[test]
fn the_card_has_the_cpu_of_the_layout_unless_the_file_says_otherwise() {
    let card_cpus = |keys: &str| {
        let config = Config::parse(Path::new("x.toml"), &format!("{GOOD}\n[host]\n{keys}"));
        config.map(|config| config.locality.card_cpus).map_err(|error| error.to_string())
    };
    for (keys, cpus) in [
        ("", &[][..]),
        ("layout = \"8\"", &[3]),
        ("layout = \"8\"\nhousekeeping = \"0-3\"", &[]),
        ("layout = \"8\"\ncard_cpus = \"none\"", &[]),
        ("layout = \"8\"\ncard_cpus = \"auto\"", &[3]),
        ("layout = \"2\"\ncard_cpus = \"auto\"", &[1]),
        ("layout = \"8\"\ncard_cpus = \"1-2\"", &[1, 2]),
        ("card_cpus = \"auto\"", &[]),
    ] {
        assert_eq!(card_cpus(keys).as_deref(), Ok(cpus), "{keys}");
    }
    assert!(
        card_cpus("layout = \"8\"\ncard_cpus = \"5\"").unwrap_err().contains("a thread is pinned")
    );
    assert!(card_cpus("card_cpus = \"1\"").unwrap_err().contains("set host.layout"));
}

#[test]
fn a_session_requires_the_mac_by_its_own_key_or_by_that_of_the_gateway() {
    for (gateway, session, needs) in [
        ("", "", [false, false]),
        ("require_mac = true", "", [true, true]),
        ("require_mac = true", "require_mac = false", [false, true]),
        ("", "require_mac = true", [true, false]),
    ] {
        let text = GOOD.must_replace("[gateway]\n", &format!("[gateway]\n{gateway}\n"));
        let text = text.must_replace("[[session]]\n", &format!("[[session]]\n{session}\n"));
        let macs = Config::parse(Path::new("x.toml"), &text).unwrap().required_macs;
        assert_eq!(["ALFA01", "ADDED1"].map(|user| macs.of(&User::new(user).unwrap())), needs);
    }
}

#[test]
fn a_good_text_becomes_a_genesis() {
    let config = Config::parse(Path::new("dir/x.toml"), GOOD).unwrap();
    assert_eq!(config.data, Path::new("dir/data"));
    assert_eq!(config.accounts[0].cash, Notional(10_000_000_000));
    let genesis = config.genesis(Nanos(1_700_000_000_000_000_000), b'A', 1);
    genesis.check().unwrap();
    assert_eq!(genesis.midnight, Nanos(1_699_920_000_000_000_000));
    assert_eq!(genesis.feed_session().text(), "RIALTOA318");
}

#[test]
fn every_fault_is_told_at_once_with_file_key_value_and_mend() {
    let text = GOOD
        .must_replace("127.0.0.1:9001", "nonsense")
        .must_replace("0.01", "0.00001")
        .must_replace("firm = \"ALFA\"\ncash", "firm = \"XXXX\"\ncash")
        .must_replace("0101", "01zz")
        .must_replace("[venue]", "[venue]\ncolour = \"red\"\nopen = \"25:00\"");
    let found = faults(&text);
    for (key, part) in [
        ("gateway.listen", "\"nonsense\""),
        ("symbol[0].tick", "at most 4 decimals"),
        ("account[0].firm", "one of the firms: ALFA"),
        ("session[0].account", "only accounts with errors"),
        ("session[0].key", "not shown"),
        ("venue.colour", "is not a key"),
        ("venue.open", "25:00"),
    ] {
        assert!(
            found
                .iter()
                .any(|f| f.starts_with("dir/x.toml: ") && f.contains(key) && f.contains(part)),
            "no fault {key} with {part} in {found:#?}"
        );
    }
    assert!(!found.iter().any(|f| f.contains("01zz")), "a secret was repeated: {found:#?}");
}

#[test]
fn orders_and_repair_have_a_port_each() {
    let listen = |address: &str| {
        let keys = format!("listen = \"{address}:9103\"\npublic = \"10.0.0.1:9103\"");
        faults(&GOOD.must_replace("listen = \"127.0.0.1:9001\"", &keys))
    };
    for address in ["127.0.0.1", "0.0.0.0"] {
        let told =
            "dir/x.toml: feed.repair = 127.0.0.1:9103: needs another port than gateway.listen";
        assert_eq!(listen(address), [format!("{told}, {address}:9103")]);
    }
    assert_eq!(listen("10.0.0.1"), [""; 0]);
}

#[test]
fn threads_must_place_every_agent_once() {
    let found = faults(&format!("{GOOD}\n[[thread]]\nagents = [\"ingress\", \"ingress\"]\n"));
    assert!(found.iter().any(|f| f.contains("already in the agents of another")), "{found:#?}");
    assert!(found.iter().any(|f| f.contains("agent \"engine\" is missing")), "{found:#?}");
}

#[test]
fn a_layout_beside_thread_tables_is_told_first_and_alone() {
    let layout = "[host]\nlayout = \"2\"\n";
    assert!(faults(&format!("{GOOD}{layout}")).is_empty());
    // The agents that the one table lacks are the layout's.
    let told = faults(&format!("{GOOD}{layout}[[thread]]\nagents = [\"ingress\"]\n"));
    assert_eq!(told.len(), 1, "{told:?}");
    assert!(
        told[0].contains("host.layout = \"2\": cannot be combined with [[thread]]"),
        "{told:?}"
    );
    let told = faults(&format!("{GOOD}{layout}[[thread]]\nagents = [\"nobody\"]\n"));
    assert!(told.len() == 2 && told[0].contains("host.layout"), "{told:?}");
    let shared = layout.must_replace("2", "shared");
    let told = faults(&format!("{GOOD}{shared}[[thread]]\nagents = [\"ingress\"]\n"));
    assert!(told.len() == 8 && told[0].contains("is missing: add it to the agents"), "{told:?}");
}

#[test]
fn the_shipped_example_asks_for_a_disk_that_everybody_has() {
    let config = Config::parse(Path::new("x.toml"), include_str!("../../../rialto.toml")).unwrap();
    let sizing = config.sizing();
    assert!(sizing.command_log + sizing.event_log < 4 << 30, "{sizing:?}");
}

/// The figures of the operators' guide are those of this program.
#[test]
fn the_guide_has_the_sizes_of_this_program() {
    use super::sizing::{HOLDING_BYTES, RecordBytes};
    let guide = include_str!("../../../docs/storage.md");
    let grouped =
        |n: u64| if n < 1_000 { n.to_string() } else { format!("{},{:03}", n / 1_000, n % 1_000) };
    let bytes = RecordBytes::new();
    assert_eq!(bytes.executed, bytes.canceled);
    let mut config = Config::parse(Path::new("x.toml"), GOOD).unwrap();
    config.pack = false;
    let mut wanted = vec![
        format!("| command log | {} | message", bytes.message),
        format!("| event log | {} | accepted order |", bytes.accepted),
        format!("| event log | {} | execution (two for each match), cancel |", bytes.executed),
        format!("| orders | `orders_max` x {},", Capacities::ORDER_BYTES),
        format!("| prices | {} for each page;", grouped(Capacities::PAGE_BYTES)),
        format!("| accounts | {} for each account and symbol, and {HOLDING_BYTES} more", {
            Capacities::wallet_bytes(1, 2) - Capacities::wallet_bytes(1, 1)
        }),
    ];
    let rows = [
        (1_000_000, "1,000,000"),
        (10_000_000, "10,000,000"),
        (100_000_000, "100,000,000"),
        (1_000_000_000, "1,000,000,000"),
    ];
    for (messages, text) in rows {
        config.orders_per_day = messages;
        let sizing = config.sizing();
        let day = (sizing.command_log + sizing.event_log) as f64;
        wanted.push(format!("That makes {:.0} bytes for each message", day / messages as f64));
        let gib = day / f64::from(1 << 30);
        wanted.push(match gib {
            ..1.0 => format!("| {text} | {:.0} MiB |", gib * 1_024.0),
            ..100.0 => format!("| {text} | {gib:.1} GiB |"),
            _ => format!("| {text} | {gib:.0} GiB |"),
        });
    }
    for text in wanted {
        assert!(guide.contains(&text), "docs/storage.md does not say: {text}");
    }
    // The index of an order: its share of the table and of its session's window.
    for orders in [1_000, 1_024, 1_025, 200_000, 1 << 20] {
        let capacities = Capacities { orders_max: orders, price_pages_max: 4 };
        let all = capacities.order_bytes(&[], 4) - Capacities::ORDER_BYTES;
        let index = all as f64 / f64::from(orders) - Capacities::ORDER_BYTES as f64;
        assert!((40.0..=80.0).contains(&index), "{orders} orders: {index}");
    }
}

/// GOOD with further accounts: G000, G001, ...
fn with_accounts(count: usize, keys: &str) -> String {
    let name = |i: usize| format!("{}{:03X}", char::from(b'G' + (i >> 12) as u8), i & 0xFFF);
    let accounts =
        (0..count).map(|i| format!("[[account]]\nname = {:?}\nfirm = \"ALFA\"\n{keys}\n", name(i)));
    format!("{GOOD}\n{}", accounts.collect::<String>())
}

#[test]
fn what_no_day_can_hold_is_a_fault_of_the_file() {
    let told = faults(&with_accounts(60_000, ""));
    assert_eq!(told.len(), 2, "{told:?}"); // and the session's account is not there
    assert!(told[0].contains("account = 60001 tables: must be at most 60000"), "{told:?}");
    let symbols = (0..599).map(|i| format!("[[symbol]]\nname = \"S{i}\"\n")).collect::<String>();
    let told = faults(&(with_accounts(56_000, "") + &symbols));
    assert!(told[0].contains("accounts x symbols must be at most 33554432"), "{told:?}");
    // Each is allowed, together they are too much.
    let told = faults(&with_accounts(3, "cash = \"200000000000000\""));
    assert!(told.len() == 1 && told[0].contains("account[3].cash"), "{told:?}");
    let told = faults(&with_accounts(2, "positions = { ALPH = 4000000000000000000 }"));
    assert!(told.len() == 1 && told[0].contains("account[2].positions"), "{told:?}");
    // What passes is a day.
    let config = Config::parse(Path::new("x.toml"), &with_accounts(59_999, "shares = 7")).unwrap();
    let genesis = config.genesis(Nanos(1_700_000_000_000_000_000), b'A', 1);
    assert_eq!(genesis.check(), Ok(()));
}

#[test]
fn names_are_found_and_told_once() {
    let text =
        with_accounts(2, "positions = { ALPH = 3 }\nshares = 9").must_replace("G001", "G000");
    let told = faults(&text);
    assert!(
        told.len() == 1 && told[0].contains("account[2].name = G000: is already the name"),
        "{told:?}"
    );
    let config =
        Config::parse(Path::new("x.toml"), &text.must_replacen("G000", "G007", 1)).unwrap();
    assert_eq!(config.accounts[2].positions, [(Locate(1), 3)]);
    assert_eq!(config.sessions[0].spec.default_account, AccountSlot(0));
    let other = text.must_replacen("account = \"A001\"", "account = \"A002\"", 1);
    assert!(faults(&other).iter().any(|f| f.contains("account of the firm: A001, G000, G000")));
}

#[test]
fn paths_and_keys_as_people_write_them() {
    let home = std::env::var("HOME").unwrap_or_default();
    let with = |line: &str| GOOD.must_replacen("[venue]", &format!("[venue]\n{line}"), 1);
    let data = |line: &str| Config::parse(Path::new("/etc/x.toml"), &with(line)).unwrap().data;
    assert_eq!(data("data = \"days\""), Path::new("/etc/days"));
    if !home.is_empty() {
        assert_eq!(data("data = \"~/days\""), Path::new(&home).join("days"));
    }
    let told = faults(&with("data = \"~somebody/days\""));
    assert!(told.len() == 1 && told[0].contains("venue.data"), "{told:?}");
    // Some parsers take a sign before each pair.
    let told = faults(&GOOD.must_replace(&"01".repeat(32), &"+1".repeat(32)));
    assert!(told.len() == 1 && told[0].contains("key"), "{told:?}");
}

/// Keys of each table, as the reader names them when it finds one that it does not know.
fn keys_read() -> BTreeMap<String, BTreeSet<String>> {
    let mut found = BTreeMap::new();
    let mut note = |text: &str| {
        for fault in faults(text) {
            let Some((key, known)) =
                fault.split_once("nokey: is not a key here; the known keys are: ")
            else {
                continue;
            };
            let key = key.trim_start_matches("dir/x.toml: ").trim_end_matches('.');
            let key: String = key.chars().filter(|c| !"[0123456789]".contains(*c)).collect();
            found.insert(key, known.split(", ").map(str::to_string).collect());
        }
    };
    note(&format!("nokey = 1\n{GOOD}"));
    let root: Vec<&str> = vec![
        "venue", "capacity", "gateway", "feed", "network", "capture", "snapshot", "host",
        "observe", "admin", "orders", "auctions", "breakers", "fees", "audit", "storage", "tables",
    ];
    let mut text = GOOD.to_string();
    for table in root {
        let head = format!("[{table}]\n");
        text = match text.contains(&head) {
            true => text.must_replace(&head, &format!("{head}nokey = 1\n")),
            false => format!("{text}\n{head}nokey = 1\n"),
        };
    }
    for table in ["symbol", "firm", "account", "session", "thread", "operator"] {
        text += &format!("\n[[{table}]]\nnokey = 1\n");
    }
    text += "\n[cluster]\nnokey = 1\n[[cluster.member]]\nnokey = 1\n";
    text += "\n[[fees.schedule]]\nnokey = 1\ntiers = [{ nokey = 1 }]\n";
    text += "\n[[symbol]]\nticks = [{ nokey = 1 }]\n";
    note(&text);
    found
}

/// Every key that is read stands in the page, and the page has no other.
#[test]
fn the_page_has_the_keys_that_are_read() {
    let page = include_str!("../../../docs/configuration.md");
    let mut documented: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut table = String::new();
    for line in page.lines() {
        if let Some(head) = line.strip_prefix("## ") {
            table = head.trim_matches(['[', ']']).to_string();
        } else if let Some(list) = line.strip_prefix("| key of `") {
            let (list, _) = list.split_once('`').unwrap();
            table = format!("{table}.{list}");
        } else if let Some(row) = line.strip_prefix("| `") {
            let (key, _) = row.split_once('`').unwrap();
            documented.entry(table.clone()).or_default().insert(key.to_string());
        }
    }
    let mut read = keys_read();
    let mut tables = read.remove("").unwrap();
    // rialto-serve reads it, and has the same test.
    assert!(tables.remove("serve"));
    documented.retain(|table, _| !table.starts_with("serve"));
    let top = documented.keys().filter(|table| !table.contains('.'));
    assert_eq!(tables, top.cloned().collect());
    assert_eq!(read, documented);
}

/// GOOD with other keys of its symbol.
fn with_symbol(keys: &str) -> String {
    GOOD.must_replace("tick = \"0.01\"\n", &format!("{keys}\n"))
}

#[test]
fn numbers_as_programs_print_them() {
    let read = |key: &str, value: &str| {
        let text = GOOD.must_replace("cash = \"1000000.00\"", &format!("{key} = {value}"));
        Config::parse(Path::new("x.toml"), &text).map(|config| config.accounts[0].clone())
    };
    for (value, cash) in [
        ("10.100000", 101_000),
        ("\"10.100000\"", 101_000),
        ("1e6", 10_000_000_000),
        ("1_000_000", 10_000_000_000),
        ("\"1_000_000\"", 10_000_000_000),
        // As floating point this would be ...7.5 and above.
        ("123456789012347.4321", 1_234_567_890_123_474_321),
    ] {
        assert_eq!(read("cash", value).unwrap().cash, Notional(cash), "{value}");
    }
    for bad in ["\"1,000\"", "1.00001", "-1", "nan", "1979-05-27", "true", "\"\""] {
        let told = read("cash", bad).expect_err(bad).to_string();
        assert!(told.contains("account[0].cash"), "{bad}: {told}");
    }
    for whole in ["1000", "1000.0", "1e3", "\"1_000\""] {
        assert_eq!(read("day_shares_max", whole).unwrap().limits.day_shares_max, 1_000, "{whole}");
    }
    assert!(read("day_shares_max", "0.5").is_err());
}

#[test]
fn symbols_as_markets_write_them() {
    for name in ["BRK.B", "BF/B", "BAC-L", "AAC=", "7203", "ABCDEFGH"] {
        let text = GOOD.must_replace("name = \"ALPH\"", &format!("name = {name:?}"));
        let text = text.must_replace("{ ALPH = 500 }", &format!("{{ {name:?} = 500 }}"));
        let config = Config::parse(Path::new("x.toml"), &text).unwrap();
        assert_eq!(config.symbols[0].symbol.text(), name);
        assert_eq!(config.accounts[0].positions, [(Locate(1), 500)]);
    }
    let dotted = GOOD.must_replace("\"ALPH\"", "\"BRK.B\"").must_replace("ALPH =", "BRK.B =");
    let config = Config::parse(Path::new("x.toml"), &dotted).unwrap();
    assert_eq!(config.accounts[0].positions, [(Locate(1), 500)]);
    for name in ["", ".B", "brk.b", "BRK B", "ABCDEFGHI", "B\\tA", "\u{e4}"] {
        let told = faults(&GOOD.must_replace("name = \"ALPH\"", &format!("name = \"{name}\"")));
        assert!(told[0].contains("symbol[0].name"), "{name}: {told:?}");
    }
}

#[test]
fn ticks_by_price_range() {
    let parse = |keys: &str| Config::parse(Path::new("x.toml"), &with_symbol(keys));
    let penny = "ticks = [{ from = 0.0001, tick = 0.0001 }, { from = \"1.00\", tick = \"0.01\" }]";
    let config = parse(penny).unwrap();
    let spec = config.symbols[0];
    assert_eq!((spec.tick, spec.price_min, spec.price_max), (1, Price(1), Price(1_999_999_900)));
    let ranges: Vec<_> = config.tick_ranges.iter().map(|r| (r.from.0, r.tick)).collect();
    assert_eq!(ranges, [(1, 1), (10_000, 100)]);
    for (keys, why) in [
        (format!("tick = 0.01\n{penny}"), "symbol[0].tick: cannot be combined with ticks"),
        (format!("{penny}\nprice_min = \"1.005\""), "price_min: and price_max must be multiples"),
        ("ticks = [{ tick = 0.01 }, { tick = 0.05 }]".into(), "ticks[1].from: is missing"),
        ("ticks = [{ from = 1 }]".into(), "ticks[0].tick: is missing"),
        (
            "ticks = [{ tick = 0.01 }, { from = 0.12, tick = 0.05 }]".into(),
            "ticks[1].from: must be a multiple",
        ),
        (
            "ticks = [{ tick = 0.01 }, { from = 5, tick = 1 }, { from = 5, tick = 1 }]".into(),
            "ticks[2].from: must be above",
        ),
        ("ticks = 0.01".into(), "symbol[0].ticks"),
    ] {
        let told = faults(&with_symbol(&keys));
        assert!(told.iter().any(|fault| fault.contains(why)), "{keys}: {told:?}");
    }
}

#[test]
fn a_price_band_is_made_around_the_last_price() {
    let keys = "band_percent = 10\nreference = \"20.00\"";
    let config = Config::parse(Path::new("x.toml"), &with_symbol(keys)).unwrap();
    let mut genesis = config.genesis(Nanos(0), b'A', 1);
    let band = |genesis: &Genesis| [genesis.symbols[0].price_min.0, genesis.symbols[0].price_max.0];
    assert_eq!(band(&genesis), [180_000, 220_000]);
    config.set_bands(&mut genesis, |_, _| Some(Price(50_000_000)));
    assert_eq!(band(&genesis), [45_000_000, 55_000_000]);
    assert_eq!(genesis.references[0].price, Price(50_000_000));
    assert_eq!(genesis.references[0].configured, Price(200_000));
    assert_eq!(genesis.check(), Ok(()));
    for (keys, why) in [
        ("band_percent = 10", "symbol[0].reference: is missing"),
        ("band_percent = 1001\nreference = 1", "symbol[0].band_percent = 1001: must be"),
    ] {
        let told = faults(&with_symbol(keys));
        assert!(told[0].contains(why), "{keys}: {told:?}");
    }
}

#[test]
fn controls_become_standing_deeds() {
    let genesis = |text: &str| {
        Config::parse(Path::new("x.toml"), text).unwrap().genesis(Nanos(0), b'A', 1).admin
    };
    assert_eq!(genesis(&with_symbol("band_percent = 5\nreference = 9")), genesis(GOOD));
    let text = GOOD
        .must_replace("test_keys = true", "matches_max = 7")
        .must_replace(
            "name = \"ALFA\"",
            "name = \"ALFA\"\norder_notional_max = 1.5\nself_match = \"oldest\"",
        )
        .must_replace(
            "name = \"A001\"",
            "name = \"A001\"\ncollar_percent = 2.5\nrestricted = [\"ALPH\"]\nverified = false",
        );
    let deeds: Vec<String> = genesis(&text).standing.iter().map(|r| r.deed.to_string()).collect();
    let expected = [
        "Set matches_max of the market to 7",
        "Set order_notional_max of firm ALFA to 1.50",
        "Set self_match of firm ALFA to oldest",
        "Set collar_percent of account A001 to 2.5%",
        "Restrict ALPH for account A001",
        "Mark account A001 as not verified",
    ];
    assert_eq!(deeds, expected);
    for (old, new, told) in [
        ("2.5", "101", "account[0].collar_percent = 101: must be a percentage"),
        ("[\"ALPH\"]", "[\"NONE\"]", "account[0].restricted = \"NONE\": must be a list of symbols"),
        (
            "self_match = \"oldest\"",
            "self_match = \"none\"\nself_match_binding = true",
            "firm[0].self_match_binding = true: needs a self_match",
        ),
        ("oldest", "all", "firm[0].self_match = \"all\": must be one of \"none\", \"newest\""),
    ] {
        let faults = faults(&text.must_replace(old, new));
        assert!(faults[0].contains(told), "{faults:?}");
    }
}

#[test]
fn an_admin_port_gets_room_that_fits() {
    use rialto_exchange::genesis::{Room, SESSIONS_MAX};
    let operator = format!("[[operator]]\nname = \"ANNA\"\nkey = \"{}\"\n", "07".repeat(32));
    let text = with_symbol("band_percent = 500\nreference = 9")
        + "[admin]\nlisten = \"127.0.0.1:9004\"\ntwo_people = false\n"
        + &operator;
    let mut config = Config::parse(Path::new("x.toml"), &text).unwrap();
    let admin = config.genesis(Nanos(0), b'A', 1).admin;
    assert_eq!(admin.room, Room { symbols: 16, accounts: 16, sessions: 16, acts: 10_000 });
    assert_eq!((admin.bands.len(), admin.sessions.len()), (1, 1));
    let (with, without) = (config.sizing(), Config { admin: None, ..config.clone() }.sizing());
    assert!(with.tables > without.tables + (16 << 17) && with.accounts > without.accounts);

    config.sessions = vec![config.sessions[0].clone(); SESSIONS_MAX - 3];
    config.symbols = vec![config.symbols[0]; 8_190];
    config.accounts = vec![config.accounts[0].clone(); 4_094];
    assert_eq!(config.room(), Room { symbols: 2, accounts: 2, sessions: 3, acts: 10_000 });
    let told = faults(&format!("{text}[capacity]\nspare_sessions = 3844\n"));
    assert!(told[0].contains("spare_sessions are more than 3844"), "{told:?}");
}
