//! The parts of the configuration that both worlds draw alike.

use super::{Feature, Features};
use crate::{Dice, GATEWAY_KEY, SERVICES_KEY, key};
use rialto_base::types::hex;
use rialto_control::config::Config;
use rialto_exchange::genesis::SymbolSpec;
use std::fmt::Write;
use std::net::SocketAddrV4;

/// The private key of the seals.
pub(crate) const AUDIT_KEY: [u8; 32] = [0xAD; 32];

/// Begins the name of a symbol that nobody trades.
const IDLE: &str = "IDLE";

/// The tables `[storage]`, `[audit]` and `[gateway]`. `require_mac`: every broker that uses the library has a packet MAC.
pub(super) fn tables(
    seed: u64,
    features: Features,
    listen: SocketAddrV4,
    require_mac: bool,
) -> String {
    let mut dice = Dice::new(seed, "keys");
    let seal = dice.pick(&["", "", "seal = 2\n"]);
    // The lowest one is above the 60 ms that the observers allow a venue without faults.
    let wait_max_ms = dice.pick(&[100, 100, 200, 1_000]);
    let mut text = String::new();
    let _ = writeln!(text, "[storage]\npack = {}", features.has(Feature::Pack));
    let _ = write!(
        text,
        "[audit]\nkey = \"{}\"\n{seal}[gateway]\nlisten = \"{listen}\"\nkey = \"{}\"\nservices_key = \"{}\"\n",
        hex(&AUDIT_KEY),
        hex(&GATEWAY_KEY),
        hex(&SERVICES_KEY),
    );
    let wait_max_ms = if features.has(Feature::WaitMax) { wait_max_ms } else { 0 };
    let _ = writeln!(text, "wait_max_ms = {wait_max_ms}");
    if require_mac {
        text += "require_mac = true\n";
    }
    text
}

/// True if the venue of `seed` has `capacity.fair_use`.
pub(crate) fn has_fair_use(seed: u64) -> bool {
    Dice::new(seed, "fair use").percent(60)
}

/// The line of `[capacity]` for that key.
pub(super) fn fair_use(seed: u64) -> &'static str {
    if has_fair_use(seed) { "" } else { "fair_use = false\n" }
}

/// The line of `[[session]]` that gives session `slot` its key. The first one is sometimes a session of the services.
pub(super) fn session_key(seed: u64, slot: usize) -> String {
    match slot == 0 && Dice::new(seed, "services").percent(30) {
        true => "services = true".into(),
        false => format!("key = \"{}\"", hex(&key(slot))),
    }
}

/// With the feature `many-symbols`, so many `[[symbol]]` that the next one is in the exchange's second group of 64.
pub(super) fn idle_symbols(features: Features) -> String {
    let count = if features.has(Feature::ManySymbols) { 64 } else { 0 };
    let table = |n| format!("[[symbol]]\nname = \"{IDLE}{n}\"\ntick = \"1\"\nprice_max = \"20\"\n");
    (0..count).map(table).collect()
}

/// The symbols of `config` that brokers and operators use.
pub(crate) fn traded_symbols(config: &Config) -> Vec<SymbolSpec> {
    config.symbols.iter().copied().filter(|spec| !spec.symbol.text().starts_with(IDLE)).collect()
}
