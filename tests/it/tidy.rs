//! Who may name whom: the module table of ARCHITECTURE.md as a test.
//!
//! Reads every source file, takes comments and literals out, resolves each path that starts with
//! `crate::`, `rialto::` or `super::` (also inside braces) to a top-level module, and holds it
//! against the table. A re-export across modules would be a way round the table: it is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Module -> modules that it may name. `exchange::data` stands for the exchange's [`DATA`]: what
/// is in a day's files, not what makes it. Changing a row is a change of
/// architecture: say so in the commit and in ARCHITECTURE.md.
const TABLE: &[(&str, &[&str])] = &[
    ("types", &[]),
    ("layout", &["types"]),
    ("random", &[]),
    // Its hooks may stand anywhere: see `modules_name_only_what_the_table_allows`.
    ("planted", &[]),
    // For the tests of any module.
    ("testing", &[]),
    ("clock", &["types"]),
    ("agent", &["types", "clock", "counters"]),
    ("ring", &["types", "sync"]),
    ("lane", &["sync"]),
    ("sync", &[]),
    ("counters", &["types"]),
    ("board", &["types", "exchange::data"]),
    // A socket's time of arrival is one of the wall clock, and a port tells one of the monotonic clock.
    ("net", &["types", "random", "agent", "counters", "lane", "sync", "clock"]),
    ("wire", &["types"]),
    ("table", &[]),
    ("exchange", &["types", "layout", "table"]),
    ("store", &["types", "random", "agent", "counters", "table"]),
    // Egress names the clock: it measures when a report was handed to the socket.
    (
        "gateway",
        &[
            "types",
            "random",
            "clock",
            "agent",
            "ring",
            "counters",
            "board",
            "net",
            "wire",
            "store",
            "table",
            "exchange::data",
            // Where both share a thread, ingress drives the inbound sequencer: its commands' fields
            // are written into the log's record and nowhere before.
            "sequencer",
        ],
    ),
    ("sequencer", &["types", "agent", "ring", "counters", "store", "exchange::data"]),
    // The engine drives the outbound sequencer: the sink of apply is where events get their place.
    (
        "engine",
        &[
            "types",
            "agent",
            "counters",
            "board",
            "store",
            "guard",
            "exchange",
            "sequencer",
            "applier",
        ],
    ),
    ("publisher", &["types", "agent", "counters", "net", "wire", "store", "exchange::data"]),
    (
        "retransmitter",
        &[
            "types",
            "agent",
            "counters",
            "net",
            "wire",
            "store",
            "exchange::data",
            "publisher",
            "feed_index",
        ],
    ),
    ("guard", &["types", "store"]),
    ("timer", &["types", "agent", "ring", "counters", "board", "store", "exchange::data"]),
    ("broker", &["types", "random", "agent", "clock", "net", "wire"]),
    ("subscriber", &["types", "agent", "clock", "net", "wire"]),
    ("error", &["types", "wire", "broker"]),
    ("settings", &["types", "net", "broker", "subscriber"]),
    ("sheet", &["types", "broker", "subscriber", "settings"]),
    ("session", &["types", "net", "wire", "broker"]),
    ("feed", &["types", "net", "subscriber"]),
    ("blocking", &["types", "agent", "clock", "net", "wire", "broker", "subscriber", "settings"]),
    ("flow", &["types", "random"]),
    ("load", &["types", "agent", "clock", "net", "wire", "broker", "subscriber", "flow"]),
    // A calendar is a table as those of order flow.
    ("config", &["types", "exchange::data", "guard", "net", "flow", "status", "wire"]),
    // The measured gaps need a pinned thread and a clock.
    ("host", &["types", "agent", "clock", "counters", "config", "net", "table"]),
    ("applier", &["types", "guard", "store", "exchange"]),
    ("replay", &["types", "guard", "store", "exchange", "applier"]),
    ("feed_index", &[]),
    ("snapshot", &["types", "store", "exchange", "feed_index"]),
    (
        "shadow",
        &["types", "agent", "counters", "store", "guard", "exchange", "applier", "snapshot"],
    ),
    ("chain", &["types", "agent", "store", "guard", "exchange::data"]),
    ("tracker", &["types", "exchange::data"]),
    ("status", &[]),
    ("timekeeper", &["types", "clock", "store"]),
    // Its member takes the place of the inbound sequencer. The feed's released number travels between the nodes.
    (
        "cluster",
        &[
            "types",
            "layout",
            "agent",
            "ring",
            "counters",
            "board",
            "net",
            "store",
            "guard",
            "config",
            "status",
            "timekeeper",
            "sequencer",
            "publisher",
            "exchange::data",
        ],
    ),
    // It puts commands into a ring of the sequencer, and shares the gateway's token bucket, networks and derived keys.
    (
        "admin",
        &[
            "types",
            "layout",
            "clock",
            "agent",
            "ring",
            "counters",
            "board",
            "net",
            "store",
            "config",
            "status",
            "sequencer",
            "gateway",
            "exchange::data",
        ],
    ),
    ("topology", &["*"]),
    ("sim", &["*"]),
    ("cli", &["*"]),
    ("main", &["cli"]),
];

/// Modules of the exchange whose values stand in a day's files.
const DATA: &[&str] = &[
    "command", "event", "genesis", "closing", "rules", "ticks", "act", "roster", "fees", "identity",
];

/// Modules and files that are not on the order path and may log. All others may not: a log line allocates and waits.
const COLD: &[&str] = &[
    "src/cli",
    "src/main.rs",
    "src/host",
    "src/topology",
    "src/sim",
    "src/guard",
    "src/shadow",
    "src/shadow.rs",
    "src/chain",
    "src/timekeeper.rs",
    "client/src/testing.rs",
    // Agents with threads of their own.
    "src/store/archiver.rs",
    "src/store/preparer.rs",
    "src/store/packer.rs",
];
/// Functions in other files that may log. This one does so only for the copy of a day, never in a venue.
const COLD_FUNCTIONS: &[(&str, &str)] = &[("src/store/reader.rs", "fn stop(")];
const LOG_WORDS: &[&str] = &["tracing", "println!", "print!", "dbg!", "stdout(", "stderr("];

#[test]
fn modules_name_only_what_the_table_allows() {
    let table: BTreeMap<&str, BTreeSet<&str>> =
        TABLE.iter().map(|(m, allowed)| (*m, allowed.iter().copied().collect())).collect();
    let mut faults = Vec::new();
    let mut seen = BTreeSet::new();
    for file in sources() {
        let text = code_only(&std::fs::read_to_string(&file).unwrap());
        let module = module_path(&file);
        let Some(top) = module.first().cloned() else { continue }; // lib.rs declares only
        seen.insert(top.clone());
        let Some(allowed) = table.get(top.as_str()) else {
            faults.push(format!("{}: module {top} is not in the table", file.display()));
            continue;
        };
        for named in named_modules(&text, &module) {
            let target = &named[0];
            // The tests of the rules show that oversight finds their faults.
            let is_oversight = named.starts_with(&["sim".into(), "oversight".into()]);
            let anywhere = target == "testing"
                || (target == "planted" && top != "types")
                || (is_oversight && module.contains(&"tests".into()));
            if anywhere
                || *target == top
                || !table.contains_key(target.as_str())
                || allowed.contains("*")
            {
                continue;
            }
            let data =
                target == "exchange" && named.get(1).is_some_and(|m| DATA.contains(&m.as_str()));
            if allowed.contains(target.as_str()) || (data && allowed.contains("exchange::data")) {
                continue;
            }
            faults.push(format!("{}: {top} names {}", file.display(), named.join("::")));
        }
        for line in text.lines() {
            let line = line.trim();
            if line.starts_with("pub use crate::") || line.starts_with("pub use super::super") {
                faults.push(format!("{}: re-export across modules: {line}", file.display()));
            }
        }
    }
    assert!(seen.contains("types") && seen.contains("exchange"), "sources were not found");
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn modules_of_the_exchange_form_no_circle() {
    let mut names = BTreeMap::<String, BTreeSet<String>>::new();
    for file in sources_below("src/exchange") {
        let module = module_path(&file);
        let Some(own) = module.get(1) else { continue }; // mod.rs declares only
        for named in named_modules(&product_code(&file), &module) {
            let other = named.get(1).filter(|_| named[0] == "exchange");
            // mod.rs re-exports `Exchange` and `Naive` from the modules of these names.
            let other = other.map(|name| name.to_lowercase()).filter(|other| other != own);
            names.entry(own.clone()).or_default().extend(other);
        }
    }
    assert!(names["order_manager"].contains("risk"), "imports were not found");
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

/// What the program beside the exchange may name of this one: the logs, `broker`, `subscriber`, and plain values.
const SERVICES: &[&str] = &[
    "types",
    "clock",
    "config",
    "store",
    "replay",
    "tracker",
    "client",
    "broker",
    "subscriber",
    "net",
    "wire",
    "status",
    "admin",
];
/// Rules that they share with the exchange: a report's bytes, those of every feed and its repair, and which CPUs are left for others.
const SHARED_RULES: &[&str] = &[
    "gateway::write_report",
    "host::aside",
    "publisher::Heartbeat",
    "publisher::feed",
    "retransmitter::Admission",
    "retransmitter::Budget",
    "retransmitter::Rate",
];

#[test]
fn services_use_the_logs_and_the_interfaces_for_clients() {
    let mut faults = Vec::new();
    let files = sources_below("serve/src");
    assert!(files.iter().any(|file| file.ends_with("follow.rs")), "sources were not found");
    for file in files {
        let live = product_code(&file);
        // Its own modules are no matter here.
        let live = live.replace("crate::", "").replace("super::", "");
        for named in named_modules(&live, &[]) {
            let data = named[0] == "exchange"
                && named.get(1).is_some_and(|module| DATA.contains(&module.as_str()));
            let rule = SHARED_RULES.contains(&named.join("::").as_str());
            if !data && !rule && !SERVICES.contains(&named[0].as_str()) {
                faults.push(format!("{}: names rialto::{}", file.display(), named.join("::")));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

/// Module of `serve/` -> those of its modules, or parts of them, that it may name. The services share the modules of the
/// first part and do not name each other, except where a comment gives the reason.
const SERVE: &[(&str, &[&str])] = &[
    ("values", &[]),
    ("columns", &[]),
    ("digests", &[]),
    ("pace", &[]),
    ("gate", &[]),
    ("notes", &[]),
    ("config", &["remote::SYSTEM_AUTHORITIES"]),
    ("host", &[]),
    ("home", &[]),
    ("page", &["http"]),
    ("events", &[]),
    ("progress", &[]),
    ("database", &["home", "progress"]),
    ("finished", &["home"]),
    ("usage", &["home"]),
    ("saved", &["database"]),
    ("records", &["notes", "saved", "values"]),
    ("driver", &["events", "saved"]),
    ("node", &["config"]),
    ("follow", &["driver", "events", "history", "node", "records", "saved"]),
    ("http", &["config", "values"]),
    ("remote", &["http"]),
    ("history", &["config", "digests", "http", "records", "values"]),
    ("entitlements", &["config", "follow", "http", "usage"]),
    ("app", &["http", "page"]),
    // The services.
    ("market", &["config", "entitlements", "follow", "history", "http", "records", "values"]),
    ("snapshots", &["config", "driver", "events", "gate", "saved"]),
    (
        "gateways",
        &[
            "config", "database", "driver", "events", "gate", "http", "node", "notes", "pace",
            "saved",
        ],
    ),
    (
        "report",
        &[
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
            "config",
            "entitlements",
            "follow",
            "history",
            "http",
            "node",
            "notes",
            "pace",
            "records",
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
            "database",
            "follow",
            "http",
            "records",
            "values",
            // The counters that `feeds` and `report` keep for this purpose.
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
        let module = module_path(&file);
        let Some(top) = module.first() else { continue }; // lib.rs declares only
        let row = SERVE.iter().find(|(name, _)| name == top);
        let (_, allowed) = row.unwrap_or_else(|| panic!("module {top} is not in the table"));
        for named in named_modules(&product_code(&file).replace("rialto::", ""), &module) {
            let path = named.join("::");
            if named[0] != *top && !["*", &named[0], &path].iter().any(|n| allowed.contains(n)) {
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
    let allowed = ["client/src/testing.rs", "xdp/tests/veth/main.rs", file!()];
    for file in
        ["src", "client", "tests", "serve", "bench", "interop", "xdp"].map(sources_below).concat()
    {
        let says = std::fs::read_to_string(&file).unwrap().contains("\"SKIPPED");
        let allowed = allowed.iter().any(|name| file.ends_with(name));
        assert!(allowed || !says, "{}: call rialto::testing::skipped", file.display());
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
    for file in sources() {
        if module_path(&file).first().is_none_or(|top| top != "exchange") {
            continue;
        }
        let text = code_only(&std::fs::read_to_string(&file).unwrap());
        for word in words {
            let allowed = word == "unsafe"
                && text.matches("unsafe").count() == text.matches("forbid(unsafe_code)").count();
            if text.contains(word) && !allowed {
                faults.push(format!("{} contains {word}", file.display()));
            }
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
}

#[test]
fn the_reader_sees_paths_through_super_braces_and_comments() {
    let module = |parts: &[&str]| parts.iter().map(|s| s.to_string()).collect::<Vec<_>>();
    let text = code_only(
        "// use crate::topology::X;\nuse crate::{net::{self, Port}, wire::ouch};\nlet s = \"crate::cli\";\nsuper::super::store::open();",
    );
    let named: Vec<String> = named_modules(&text, &module(&["gateway", "ingress"]))
        .into_iter()
        .map(|n| n[0].clone())
        .collect();
    assert_eq!(named, ["net", "net", "wire", "store"]);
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

/// `src/gateway/ingress.rs` -> [gateway, ingress]; `src/lib.rs` -> [].
fn module_path(file: &Path) -> Vec<String> {
    let src = file.ancestors().find(|dir| dir.ends_with("src")).unwrap();
    let relative = file.strip_prefix(src).unwrap().with_extension("");
    let mut parts: Vec<String> =
        relative.iter().map(|p| p.to_string_lossy().into_owned()).collect();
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

/// Every crate-rooted path named in `text`, as its first segments.
fn named_modules(text: &str, module: &[String]) -> Vec<Vec<String>> {
    let mut named = Vec::new();
    for root in ["crate::", "rialto::"] {
        for (at, _) in text.match_indices(root) {
            let before = text[..at].chars().next_back();
            if before.is_some_and(|c| c.is_alphanumeric() || c == '_' || c == '$' || c == ':') {
                continue;
            }
            expand(&text[at + root.len()..], &[], &mut named);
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

/// Reads `a::b`, `{a, b::{c}}` after a root; pushes the first two segments of each.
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
        && path.len() < 2
    {
        expand(after, &path, named);
        return;
    }
    named.push(path);
}
