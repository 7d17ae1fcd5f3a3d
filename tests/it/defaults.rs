//! There is one set of defaults: each way to get a configuration gives the same protections.

use rialto::config::{Config, Durability};
use rialto::exchange::act::{Deed, Limit, Prevention, Target};
use rialto::exchange::genesis::{Pauses, SymbolSpec};
use rialto::types::*;
use std::path::Path;
use std::process::Command;

const REQUIRED_KEYS: &str = r#"
gateway.listen = "127.0.0.1:9001"
feed = { a = "239.192.0.1:9101", b = "239.192.0.2:9102", repair = "127.0.0.1:9103" }
symbol = [{ name = "ALPH" }]
firm = [{ name = "ALFA" }]
account = [{ name = "A001", firm = "ALFA" }]
"#;

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// A shipped file, with a key of its own wherever it asks for one.
fn with_keys(text: &str) -> String {
    let parts = text.split("CHANGE: openssl rand -hex 32");
    parts
        .enumerate()
        .map(|(n, part)| if n == 0 { part.into() } else { format!("{n:064x}{part}") })
        .collect()
}

fn packaged(dir: &Path) -> Config {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/sysconfig/packaged-config.sh");
    let operator = |n| format!("[[operator]]\nname = \"OP-{n}\"\nkey = \"{n:064}\"\n");
    let write = |name, text: String| {
        std::fs::write(dir.join(name), text).unwrap();
        output(Command::new("chmod").arg("600").arg(dir.join(name)));
    };
    write("operators.toml", operator(1) + &operator(2));
    write("sessions.toml", String::new());
    let text = output(&mut Command::new(script));
    assert!(!["key = \"", "password = "].iter().any(|secret| text.contains(secret)), "{text}");
    write("rialto.toml", text);
    Config::load(&dir.join("rialto.toml")).unwrap()
}

fn founded(dir: &Path, nodes: &str, file: &str) -> Config {
    output(
        Command::new(env!("CARGO_BIN_EXE_rialto")).arg("init").arg(dir).args(["--nodes", nodes]),
    );
    Config::load(&dir.join(file)).unwrap()
}

#[track_caller]
fn assert_protected(config: &Config) {
    assert_eq!(config.unprotected(), [""; 0]);
    assert_eq!(config.durability, Durability::Disk);
    assert_eq!(config.wait_max_ms, Some(1_000));
    assert!(config.fair_use && config.pack && config.reads_all_queues);
    assert!(config.locality.has_local_memory && config.shadow_on_leader_only);
    let (target, limit) = (Target::Market, Limit::Matches);
    assert!(config.standing.contains(&Deed::SetLimit { target, limit, value: 1_000, own: false }));
    for &firm in &config.firms {
        assert!(
            config.standing.contains(&Deed::SetPrevention { firm, prevention: Prevention::Newest })
        );
        assert!(config.prevention.is_by_account(Some(firm)));
    }
    let trading = &config.trading.rules;
    assert_eq!(
        (trading.pauses.percent, &trading.pauses.symbols[..]),
        (Pauses::BY_DEFAULT, &[][..])
    );
    assert_eq!(trading.calls().unwrap().pause_ns(), 300_000_000_000);
    for symbol in &config.symbols {
        assert_eq!(symbol.protection, SymbolSpec::DEFAULT_PROTECTION);
        assert_eq!(symbol.price_max, Price(1_999_999_900));
    }
}

#[test]
fn every_configuration_that_rialto_offers_has_the_protections_of_an_empty_one() {
    let dir = tempfile::tempdir().unwrap();
    let parse = |text: &str| Config::parse(&dir.path().join("x.toml"), text).unwrap();
    assert_protected(&parse(REQUIRED_KEYS));
    assert_protected(&parse(rialto_control::practice::EXAMPLE));
    for config in [
        founded(&dir.path().join("one"), "127.0.0.1", "rialto.toml"),
        founded(&dir.path().join("three"), "127.0.0.1,127.0.0.2,127.0.0.3", "node1/rialto.toml"),
        parse(&with_keys(include_str!("../../sysconfig/appliance.toml"))),
        packaged(dir.path()),
    ] {
        assert_protected(&config);
        assert!(!config.test_keys, "it would start without its days");
        let admin = config.admin.expect("somebody can halt the market");
        assert!(admin.two_people && admin.two_people_keys);
    }
}
