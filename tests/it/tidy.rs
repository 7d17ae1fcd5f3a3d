//! Who may name whom inside a crate, and the other rules about source that no compiler checks.
//!
//! Cargo holds the order of the crates. This file reads each source file, takes comments and literals out, and resolves the
//! paths that start with `crate::`, `super::` or the name of one of rialto's crates, also inside braces.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Each module of a crate, with the modules of the same crate that it may name.
type Rows = &'static [(&'static str, &'static [&'static str])];

/// The crates that have several subjects. Changing a row is a change of architecture: say so in the commit and in
/// ARCHITECTURE.md.
const LAYERS: &[(&str, Rows)] = &[
    (
        "base",
        &[
            ("types", &[]),
            ("wire", &["types"]),
            ("clock", &["types"]),
            ("bucket", &["types", "random"]),
            ("counters", &["types"]),
            ("sync", &[]),
            ("ring", &["types", "sync"]),
            ("lane", &["sync"]),
            ("agent", &["types", "clock", "counters"]),
            ("table", &[]),
            ("random", &[]),
            ("limits", &[]),
            ("planted", &[]),
            ("testing", &[]),
        ],
    ),
    (
        "client",
        &[
            ("broker", &[]),
            ("subscriber", &[]),
            ("error", &["broker"]),
            ("settings", &["broker", "subscriber"]),
            ("sheet", &["broker", "subscriber", "settings"]),
            ("owner", &[]),
            ("session", &["broker", "owner"]),
            ("feed", &["subscriber", "owner", "session"]),
            ("drop_copy", &["owner"]),
            ("holding", &["broker"]),
            ("client", &["broker", "subscriber", "settings"]),
            ("blocking", &["broker", "subscriber", "settings", "owner"]),
        ],
    ),
    (
        "replay",
        &[
            ("guard", &[]),
            ("applier", &["guard"]),
            ("replay", &["guard", "applier"]),
            ("feed_index", &[]),
            ("snapshot", &["feed_index"]),
            ("shadow", &["guard", "applier", "snapshot"]),
            ("snapshotter", &["snapshot"]),
            ("chain", &["guard"]),
            ("tracker", &[]),
        ],
    ),
    (
        "path",
        &[
            ("board", &[]),
            ("feed_wait", &[]),
            ("publisher", &["board", "feed_wait"]),
            ("sequencer", &[]),
            // Where both share a thread, ingress drives the inbound sequencer: its commands' fields
            // are written into the log's record and nowhere before.
            ("gateway", &["board", "sequencer", "feed_wait", "publisher"]),
            // The engine drives the outbound sequencer: the sink of apply is where events get their place.
            ("engine", &["board", "sequencer"]),
            ("retransmitter", &["publisher"]),
            ("timer", &["board"]),
        ],
    ),
    (
        "control",
        &[
            ("encoding", &[]),
            ("csv_table", &["encoding"]),
            ("status", &[]),
            ("config", &["csv_table", "encoding", "status"]),
            ("practice", &["config"]),
            ("admin", &["config", "status"]),
        ],
    ),
    (
        "node",
        &[
            ("timekeeper", &[]),
            ("cluster", &["timekeeper"]),
            ("error", &[]),
            ("day", &["timekeeper", "cluster"]),
            ("topology", &["timekeeper", "cluster", "day"]),
            ("text", &[]),
            ("voice", &[]),
            ("service_dirs", &[]),
            ("disk_room", &["text", "service_dirs"]),
            (
                "supervisor",
                &["timekeeper", "cluster", "day", "topology", "text", "voice", "disk_room"],
            ),
        ],
    ),
];

/// Modules of the exchange whose values stand in a day's files, and the size of a book that a Genesis must allow for.
const DATA: &[&str] = &[
    "command",
    "event",
    "genesis",
    "closing",
    "rules",
    "ticks",
    "act",
    "roster",
    "fees",
    "identity",
    "layout",
    "places",
    "pages_needed",
];

/// Code that needs only the exchange's [`DATA`], although its crate can name all of the exchange.
const WITHOUT_MATCHING: &[&str] = &[
    "src/replay/chain",
    "src/replay/tracker",
    "src/path/board",
    "src/path/gateway",
    "src/path/sequencer",
    "src/path/publisher",
    "src/path/retransmitter",
    "src/path/timer",
    "src/control/admin",
    "src/control/config",
    "src/node/cluster",
    "serve/src",
];

/// Modules and files that are not on the order path and may log. All others may not: a log line allocates and waits.
const COLD: &[&str] = &[
    "src/backup",
    "src/cli",
    "src/exchange/examples",
    "src/main.rs",
    "src/control/admin/unwind.rs",
    "src/host",
    "src/node/day",
    "src/node/topology",
    "src/node/supervisor",
    "src/node/voice.rs",
    "src/node/timekeeper.rs",
    "src/backtest/progress.rs",
    "src/load/fill.rs",
    "src/load/launch",
    "src/replay/guard",
    "src/replay/shadow",
    "src/replay/shadow.rs",
    "src/replay/snapshot/saver.rs",
    "src/replay/snapshotter.rs",
    "src/replay/chain",
    "src/base/testing.rs",
    // Agents with threads of their own.
    "src/store/archiver.rs",
    "src/store/preparer.rs",
    "src/store/packer.rs",
];
/// Functions in other files that may log. This one does so only for the copy of a day, never in a venue.
const COLD_FUNCTIONS: &[(&str, &str)] = &[("src/store/reader.rs", "fn stop(")];
const LOG_WORDS: &[&str] = &["tracing", "println!", "print!", "dbg!", "stdout(", "stderr("];

#[test]
fn modules_name_only_what_the_table_of_their_crate_allows() {
    let mut faults = Vec::new();
    let mut seen = BTreeSet::new();
    for file in sources() {
        let module = module_path(&file);
        let [layer, top, ..] = &module[..] else { continue }; // lib.rs declares only
        let Some((_, rows)) = LAYERS.iter().find(|(name, _)| name == layer) else { continue };
        let Some((_, allowed)) = rows.iter().find(|(name, _)| name == top) else {
            faults.push(format!("{}: module {top} is not in the table", file.display()));
            continue;
        };
        seen.insert(format!("{layer}::{top}"));
        for named in named_modules(&code_only(&std::fs::read_to_string(&file).unwrap()), &module) {
            let [of_layer, target, ..] = &named[..] else { continue };
            let is_module = of_layer == layer && rows.iter().any(|(name, _)| name == target);
            if is_module
                && target != top
                && target != "testing"
                && !allowed.contains(&target.as_str())
            {
                faults.push(format!("{}: {top} names {}", file.display(), named.join("::")));
            }
        }
    }
    let rows = LAYERS
        .iter()
        .flat_map(|(layer, rows)| rows.iter().map(move |(name, _)| format!("{layer}::{name}")));
    assert_eq!(seen, rows.collect(), "a row has no source");
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

/// That would be a way round the tables. The exchange has none.
#[test]
fn no_module_re_exports_from_another_one() {
    let mut faults = Vec::new();
    for file in sources()
        .into_iter()
        .filter(|file| matches!(&module_path(file)[..], [layer, _, ..] if layer != "exchange"))
    {
        for line in code_only(&std::fs::read_to_string(&file).unwrap()).lines().map(str::trim) {
            if line.starts_with("pub use crate::") || line.starts_with("pub use super::super") {
                faults.push(format!("{}: {line}", file.display()));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn code_beside_the_engine_names_only_the_data_of_the_exchange() {
    let mut faults = Vec::new();
    for place in WITHOUT_MATCHING {
        let alone = Path::new(env!("CARGO_MANIFEST_DIR")).join(place).with_extension("rs");
        for file in sources_below(place).into_iter().chain(alone.exists().then_some(alone)) {
            for named in named_modules(&product_code(&file), &module_path(&file)) {
                if let [layer, module, ..] = &named[..]
                    && layer == "exchange"
                    && !DATA.contains(&module.as_str())
                {
                    faults.push(format!("{}: names {}", file.display(), named.join("::")));
                }
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

/// The folders of the exchange, from the bottom. All else in the crate stands above them.
const EXCHANGE_LAYERS: &[&str] = &["values", "book", "state", "orders", "auction", "steps", "acts"];

/// Each module of the exchange, such as `orders::risk` with all that is below it, and the modules that it names.
fn imports_of_the_exchange() -> BTreeMap<String, BTreeSet<String>> {
    let mut files = sources_below("src/exchange");
    files.retain(|file| !file.parent().unwrap().ends_with("examples"));
    let modules = BTreeSet::from_iter(files.iter().map(|file| module_path(file)));
    let is_value = |name: &String| modules.iter().any(|path| path[1..] == ["values", name]);
    let unit = |path: &[String]| {
        let mut path = path.to_vec();
        if path.len() < 2 || path[0] != "exchange" {
            return None;
        }
        // lib.rs re-exports the modules of `values`, and `Exchange` from the module of that name.
        if is_value(&path[1]) {
            path.insert(1, "values".into());
        }
        // A command carries a deed, and the journal reads events: the modules of `act` count one by one.
        let depth = match &path[1..] {
            [layer, folder, ..] if layer == "values" && folder == "act" => 4,
            [layer, ..] if EXCHANGE_LAYERS.contains(&layer.as_str()) => 3,
            _ => 2,
        };
        path.truncate(depth);
        if path.len() > 2 && !modules.contains(&path) {
            path.pop();
        }
        Some(path[1..].join("::").to_lowercase())
    };
    let mut names = BTreeMap::<String, BTreeSet<String>>::new();
    for file in &files {
        let module = module_path(file);
        let Some(own) = unit(&module) else { continue }; // lib.rs declares only
        // A module names its own children without a root.
        let code = product_code(file);
        let children = modules.iter().filter(|child| child.split_last().unwrap().1 == module);
        let children =
            children.filter(|child| code.contains(&format!("use {}::", child.last().unwrap())));
        let named = named_modules(&code, &module).into_iter().chain(children.cloned());
        let others = named.filter_map(|path| unit(&path)).filter(|other| *other != own);
        names.entry(own.clone()).or_default().extend(others);
    }
    let unknown =
        Vec::from_iter(names.values().flatten().filter(|name| !names.contains_key(*name)));
    assert!(
        unknown.is_empty(),
        "name these by their folders, not by the re-exports of lib.rs: {unknown:?}"
    );
    let of_order_manager = &names["orders::order_manager"];
    for found in ["orders::risk", "values::event"] {
        assert!(of_order_manager.contains(found), "imports were not found");
    }
    names
}

#[test]
fn no_layer_of_the_exchange_names_one_above_it() {
    let height = |module: &str| {
        let folder = module.split("::").next().unwrap();
        EXCHANGE_LAYERS.iter().position(|layer| *layer == folder).unwrap_or(EXCHANGE_LAYERS.len())
    };
    let mut faults = Vec::new();
    for (own, others) in imports_of_the_exchange() {
        let above = others.iter().filter(|other| height(other) > height(&own));
        faults.extend(above.map(|other| format!("{own} names {other}")));
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn modules_of_the_exchange_form_no_circle() {
    assert_no_circle(imports_of_the_exchange());
}

#[test]
fn modules_of_the_day_and_of_the_supervisor_form_no_circle() {
    for folder in ["day", "supervisor"] {
        let mut names = BTreeMap::<String, BTreeSet<String>>::new();
        for file in sources_below(&format!("src/node/{folder}")) {
            let module = module_path(&file);
            let Some(own) = module.get(2) else { continue }; // mod.rs uses all of them
            let named = named_modules(&product_code(&file), &module).into_iter();
            let inside = named.filter(|path| path.starts_with(&module[..2]));
            let others =
                inside.filter_map(|path| path.get(2).cloned()).filter(|other| other != own);
            names.entry(own.clone()).or_default().extend(others);
        }
        assert!(names.values().any(|others| !others.is_empty()), "imports were not found");
        assert_no_circle(names);
    }
}

/// `names`: each module with those that it names.
fn assert_no_circle(mut names: BTreeMap<String, BTreeSet<String>>) {
    // Remove the modules that name none of the rest, and those that none of the rest names. Only circles stay.
    loop {
        let before = names.clone();
        let is_named = |own: &String| before.values().any(|others| others.contains(own));
        names.retain(|own, others| {
            others.retain(|other| before.contains_key(other));
            !others.is_empty() && is_named(own)
        });
        if names == before {
            break;
        }
    }
    assert!(names.is_empty(), "these modules name each other: {names:#?}");
}

/// What the program beside the exchange may name of its crates: the logs, the clients, and plain values.
const SERVICES: &[&str] = &[
    "base::types",
    "base::bucket",
    "base::clock",
    "base::wire",
    "net",
    "client",
    "exchange",
    "store",
    "replay::replay",
    "replay::tracker",
    "control::config",
    "control::status",
    "control::admin",
    // Rules that both share: when a report may leave, its bytes, those of every feed and its repair, and which CPUs are left for others.
    "path::feed_wait",
    "path::gateway::write_report",
    "path::publisher::Heartbeat",
    "path::publisher::feed",
    "path::retransmitter",
    "base::limits::Limits",
    "host::aside",
    // How long the end of a day waits for a held call.
    "path::timer::end_wait_ns",
    // The clock's error, as `doctor` reads it.
    "host::kernel_clock",
    // How its readings are stored. A backup merges them.
    "host::clock_sample",
    // Whether a feed has a link, as the venue asks it.
    "host::feed_link",
    // It has no code.
    "features",
];

#[test]
fn services_use_the_logs_and_the_interfaces_for_clients() {
    let mut faults = Vec::new();
    let files = sources_below("serve/src");
    assert!(files.iter().any(|file| file.ends_with("follow.rs")), "sources were not found");
    for file in files {
        for named in named_modules(&product_code(&file), &module_path(&file)) {
            let is_allowed = |depth| SERVICES.contains(&named[..depth].join("::").as_str());
            if named[0] != "serve" && !(1..=named.len()).any(is_allowed) {
                faults.push(format!("{}: names rialto_{}", file.display(), named.join("::")));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

/// They sort the modules of `serve/` by subject, and are no layers.
const SERVE_FOLDERS: &[&str] = &["common", "disk", "live", "past", "protocols", "web"];

/// Module of `serve/` -> those of its modules, or parts of them, that it may name. The services share the modules of the
/// first part and do not name each other, except where a comment gives the reason.
const SERVE: &[(&str, &[&str])] = &[
    ("values", &[]),
    ("columns", &[]),
    ("whole_file", &[]),
    ("digests", &["whole_file"]),
    ("pace", &[]),
    ("gate", &[]),
    ("guesses", &["pace"]),
    ("notes", &[]),
    ("states", &[]),
    ("upstream", &[]),
    ("config", &["records::ratios", "remote::SYSTEM_AUTHORITIES", "remote::is_this_host"]),
    ("host", &[]),
    ("home", &[]),
    ("page", &["http"]),
    ("events", &[]),
    ("progress", &[]),
    ("database", &["home", "progress"]),
    ("finished", &["whole_file", "home"]),
    ("usage", &["whole_file", "home"]),
    ("saved", &["whole_file", "database"]),
    ("records", &["notes", "saved", "states", "values"]),
    ("driver", &["events", "saved"]),
    ("subscribers", &[]),
    ("renames", &[]),
    ("node", &["renames", "subscribers", "config"]),
    ("hours", &[]),
    ("follow", &["driver", "events", "history", "hours", "node", "records", "saved", "values"]),
    ("http", &["config", "guesses::counted_as", "values"]),
    ("remote", &["http"]),
    ("history", &["whole_file", "config", "digests", "http", "records", "values"]),
    ("entitlements", &["config", "follow", "http", "usage"]),
    ("app", &["http", "page"]),
    // The services.
    ("market", &["config", "entitlements", "follow", "history", "http", "records", "values"]),
    ("snapshots", &["config", "driver", "events", "gate", "guesses", "saved"]),
    (
        "gateways",
        &[
            "whole_file",
            "config",
            "database",
            "driver",
            "events",
            "gate",
            "guesses",
            "hours",
            "http",
            "node",
            "notes",
            "pace",
            "saved",
            "states",
            "upstream",
        ],
    ),
    (
        "report",
        &[
            "whole_file",
            "columns",
            "config",
            "database",
            "digests",
            "events",
            "finished",
            "http::tls",
            "progress::Work",
            "records",
            "remote",
            "values",
        ],
    ),
    (
        "store",
        &[
            "columns",
            "config",
            "database",
            "digests",
            "entitlements",
            "events",
            "finished",
            "follow",
            "history",
            "http",
            "progress",
            "records",
            "remote",
            "values",
        ],
    ),
    (
        "trade",
        &[
            "whole_file",
            "config",
            "database::private_directory",
            "entitlements",
            "follow",
            "history",
            "hours",
            "http",
            "node",
            "notes",
            "pace",
            "records",
            "upstream",
            "values",
            // Private channels use the WebSocket of the public ones, and answers name a side with the same words.
            "market::stream",
            "market::answers",
            "report::statement",
        ],
    ),
    (
        "feeds",
        &[
            "driver",
            "events",
            "home",
            "node",
            "records",
            "saved",
            "usage",
            // Only a feed's thread can make a snapshot that matches its numbers. `snapshots` sends it to the clients.
            "snapshots::Image",
            "snapshots::Issuer",
            "snapshots::LevelDesk",
            "snapshots::Packets",
        ],
    ),
    (
        "metrics",
        &[
            "whole_file",
            "config::Regulation",
            "database",
            "follow",
            "http",
            "records",
            "values",
            // The counters that `driver`, `feeds` and `report` keep for this purpose.
            "driver::ahead_of_feed",
            "feeds::Counts",
            "report::Backlog",
            "report::Standing",
        ],
    ),
    ("operate", &["config", "follow", "http", "records", "values"]),
    ("services", &["*"]),
    ("main", &[]),
];

#[test]
fn services_do_not_name_each_other() {
    let mut faults = Vec::new();
    for file in sources_below("serve/src") {
        let mut module = module_path(&file);
        if module.get(1).is_some_and(|folder| SERVE_FOLDERS.contains(&folder.as_str())) {
            module.remove(1);
        }
        let Some(top) = module.get(1) else { continue }; // lib.rs and the folders declare only
        let row = SERVE.iter().find(|(name, _)| name == top);
        let (_, allowed) = row.unwrap_or_else(|| panic!("module {top} is not in the table"));
        let code = SERVE_FOLDERS.iter().fold(product_code(&file), |code, folder| {
            code.replace(&format!("crate::{folder}::"), "crate::")
        });
        for named in named_modules(&code.replace("rialto_serve::", ""), &module) {
            let [layer, other, ..] = &named[..] else { continue };
            let path = named[1..].join("::");
            if layer == "serve"
                && other != top
                && !["*", other, &path].iter().any(|n| allowed.contains(n))
            {
                faults.push(format!("{}: {top} names {path}", file.display()));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn hot_modules_do_not_log_or_print() {
    let mut faults = Vec::new();
    for file in [sources(), sources_below("xdp/src")].concat() {
        let name = file.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap();
        if COLD.iter().any(|cold| name.starts_with(cold)) {
            continue;
        }
        let cold = COLD_FUNCTIONS.iter().filter(|(place, _)| name == Path::new(place));
        let code = cold.fold(product_code(&file), |code, (_, start)| without_items(&code, start));
        let found = LOG_WORDS.iter().filter(|word| code.contains(**word));
        faults.extend(found.map(|word| format!("{} contains {word}", name.display())));
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

/// The test harness captures what `eprintln!` prints, so CI would not see that a test was skipped.
#[test]
fn skipped_tests_say_so_through_the_helper() {
    // The second is a program without that harness.
    let allowed = ["src/base/testing.rs", "xdp/tests/veth/main.rs", file!()];
    for file in ["src", "lab", "client", "tests", "serve", "bench", "interop", "xdp"]
        .map(sources_below)
        .concat()
    {
        let says = std::fs::read_to_string(&file).unwrap().contains("\"SKIPPED");
        let allowed = allowed.iter().any(|name| file.ends_with(name));
        assert!(allowed || !says, "{}: call rialto_base::testing::skipped", file.display());
    }
}

#[test]
fn the_exchange_is_pure() {
    let words = [
        "std::time",
        "std::fs",
        "std::net",
        "std::thread",
        "HashMap",
        "unsafe",
        " f32",
        " f64",
        "rand",
    ];
    let mut faults = Vec::new();
    for file in sources_below("src/exchange") {
        let text = code_only(&std::fs::read_to_string(&file).unwrap());
        for word in words {
            let allowed = word == "unsafe"
                && text.matches("unsafe").count() == text.matches("forbid(unsafe_code)").count();
            if text.contains(word) && !allowed {
                faults.push(format!("{} contains {word}", file.display()));
            }
        }
        // The rest of that crate has the clock, threads, random numbers and the bytes of the wire.
        for named in named_modules(&text, &module_path(&file)) {
            if named[0] == "base"
                && !["types", "table", "planted", "testing"].contains(&named[1].as_str())
            {
                faults.push(format!("{} names {}", file.display(), named.join("::")));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn the_reader_sees_paths_through_super_braces_and_comments() {
    let module = |parts: &[&str]| parts.iter().map(|s| s.to_string()).collect::<Vec<_>>();
    let text = code_only(
        "// use crate::engine::X;\nuse crate::{board::{self, Grant}, timer};\nlet s = \"crate::cli\";\nsuper::super::sequencer::open();\nuse rialto_base::wire::ouch::Enter;",
    );
    let named = named_modules(&text, &module(&["path", "gateway", "ingress"]));
    assert_eq!(
        Vec::from_iter(named.iter().map(|path| path.join("::"))),
        [
            "path::board",
            "path::board::Grant",
            "path::timer",
            "base::wire::ouch",
            "path::sequencer::open"
        ]
    );
}

#[test]
fn the_reader_goes_on_behind_code_for_tests() {
    let text =
        "a { # f(x, y); b # field: u8, c # if x { y; } d # last } e # fn t() -> R<A, B> { {} } f";
    assert_eq!(without_items(text, "#").replace(' ', ""), "a{bcd}ef");
}

pub fn sources() -> Vec<PathBuf> {
    ["src", "client/src"].map(sources_below).concat()
}

fn sources_below(root: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join(root)];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|e| e == "rs") {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

/// The crate and the modules of a file: `src/path/gateway/ingress.rs` -> [path, gateway, ingress]; `client/src/lib.rs` -> [client].
fn module_path(file: &Path) -> Vec<String> {
    let relative = file.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap().with_extension("");
    let parts = relative.iter().map(|part| part.to_string_lossy().into_owned());
    let mut parts: Vec<String> = parts.filter(|part| part != "src").collect();
    if parts.last().is_some_and(|p| p == "mod" || p == "lib") {
        parts.pop();
    }
    parts
}

/// The code of a file without comments, literals, and what only tests compile.
fn product_code(file: &Path) -> String {
    let name = file.strip_prefix(env!("CARGO_MANIFEST_DIR")).unwrap().to_str().unwrap();
    if name.ends_with("tests.rs") || name.contains("/tests/") {
        return String::new();
    }
    let code = code_only(&std::fs::read_to_string(file).unwrap());
    without_items(&without_items(&code, "#[cfg(test)]"), "#[cfg(all(test,")
}

/// Removes each item, statement or field that begins with `start`.
fn without_items(mut code: &str, start: &str) -> String {
    let mut kept = String::new();
    while let Some(at) = code.find(start) {
        kept += &code[..at];
        let mut depth = 0;
        let end = code[at..].char_indices().find_map(|(i, c)| {
            depth += i32::from("([{".contains(c)) - i32::from(")]}".contains(c));
            match depth {
                ..0 => Some(i),
                0 if c == ',' && code[at..at + i].contains("fn ") => None,
                0 if ";,}".contains(c) => Some(i + 1),
                _ => None,
            }
        });
        code = &code[at + end.expect("an item has an end")..];
    }
    kept + code
}

/// Blanks out comments, string and character literals.
fn code_only(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut out = Vec::with_capacity(bytes.len());
    let mut i = 0;
    while i < bytes.len() {
        let rest = &bytes[i..];
        if rest.starts_with(b"//") {
            i += rest.iter().position(|&b| b == b'\n').unwrap_or(rest.len());
        } else if rest.starts_with(b"/*") {
            let end = text[i..].find("*/").map_or(rest.len(), |n| n + 2);
            i += end;
        } else if rest.starts_with(b"r#\"") {
            out.extend_from_slice(b"\"\"");
            i += text[i + 3..].find("\"#").map_or(rest.len(), |n| n + 5);
        } else if rest[0] == b'"' {
            let mut j = 1;
            while j < rest.len() && rest[j] != b'"' {
                j += if rest[j] == b'\\' { 2 } else { 1 };
            }
            out.extend_from_slice(b"\"\"");
            i += (j + 1).min(rest.len());
        } else if rest.len() > 3 && rest[0] == b'\'' && (rest[2] == b'\'' || rest[1] == b'\\') {
            let skip = if rest[1] == b'\\' { 2 } else { 1 };
            let end = rest[1 + skip..].iter().position(|&b| b == b'\'').map_or(1, |n| n + 2 + skip);
            out.extend_from_slice(b"' '");
            i += end;
        } else {
            out.push(rest[0]);
            i += 1;
        }
    }
    String::from_utf8_lossy(&out).into_owned()
}

/// Every path into one of rialto's crates that `text` names: the crate without `rialto_`, and up to two more segments.
fn named_modules(text: &str, module: &[String]) -> Vec<Vec<String>> {
    let mut named = Vec::new();
    for (root, base) in [("crate::", &module[..1]), ("rialto_", &[])] {
        for (at, _) in text.match_indices(root) {
            let before = text[..at].chars().next_back();
            if before.is_some_and(|c| c.is_alphanumeric() || c == '_' || c == '$' || c == ':') {
                continue;
            }
            expand(&text[at + root.len()..], base, &mut named);
        }
    }
    for (at, _) in text.match_indices("super::") {
        if text[..at].ends_with("super::") {
            continue; // counted with its first `super`
        }
        let mut rest = &text[at..];
        let mut base = module.to_vec();
        // A file-level `super` leaves the file's module; a `mod tests` inside a file costs one
        // level more than is counted here, so that a path can only seem to stay inside.
        while let Some(next) = rest.strip_prefix("super::") {
            base.pop();
            rest = next;
        }
        expand(rest, &base, &mut named);
    }
    named.retain(|n| !n.is_empty());
    named
}

/// Reads `a::b`, `{a, b::{c}}` after a root; pushes the first three segments of each.
fn expand(rest: &str, base: &[String], named: &mut Vec<Vec<String>>) {
    let rest = rest.trim_start();
    if let Some(list) = rest.strip_prefix('{') {
        let (mut depth, mut start) = (0usize, 0usize);
        for (i, c) in list.char_indices() {
            match c {
                '{' => depth += 1,
                '}' if depth == 0 => {
                    expand(&list[start..i], base, named);
                    return;
                }
                '}' => depth -= 1,
                ',' if depth == 0 => {
                    expand(&list[start..i], base, named);
                    start = i + 1;
                }
                _ => {}
            }
        }
        return;
    }
    let word: String = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    if word.is_empty() || word == "self" {
        named.push(base.to_vec());
        return;
    }
    let mut path = base.to_vec();
    path.push(word.clone());
    if let Some(after) = rest[word.len()..].strip_prefix("::")
        && path.len() < 3
    {
        expand(after, &path, named);
        return;
    }
    named.push(path);
}
