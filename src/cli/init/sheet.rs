//! A member's sheet: its addresses, keys and accounts, as `rialto_client::Sheet` reads them.

use anyhow::Context;
use rialto_base::types::{Locate, Nanos, hex};
use rialto_client::broker::Decimal;
use rialto_control::config::{Config, SnapshotsConfig, Table, Value, read_key_text, serve};
use rialto_exchange::act::FirmName;
use rialto_exchange::genesis::Genesis;
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::path::Path;

/// The table `[serve]` of the configuration at `path`, unchecked.
pub fn values(path: &Path) -> anyhow::Result<Table> {
    Ok(serve::table(serve::values_of(path, &serve::read_text(path)?)?))
}

fn text<'a>(table: &'a Table, key: &str) -> Option<&'a str> {
    if let Value::String(text) = table.get(key)? { Some(text) } else { None }
}

/// The tables of a list in `[serve]`.
fn tables<'a>(serve: &'a Table, key: &str) -> impl Iterator<Item = &'a Table> + use<'a> {
    let all = if let Some(Value::Array(all)) = serve.get(key) { &all[..] } else { &[] };
    all.iter().filter_map(|one| if let Value::Table(table) = one { Some(table) } else { None })
}

/// The accounts and their numbers with which a venue of `config` will begin.
pub fn first_day(config: &Config) -> Genesis {
    Genesis { register: config.register().clone(), ..config.genesis(Nanos(0), b'A', 0) }
}

/// The sheet of `firm`, with the accounts that it has on a day. It has the firm's first session with a key, its first login
/// over FIX, the API key whose id is the firm's name, and the services' certificate. Err: it has no such session. O(accounts + symbols).
pub fn of(config: &Config, serve: &Table, day: &Genesis, firm: FirmName) -> anyhow::Result<String> {
    let sessions = || {
        config
            .sessions
            .iter()
            .filter(|session| config.firms[usize::from(session.spec.firm)] == firm)
    };
    let session = sessions().find(|session| !session.services);
    let session = session.with_context(|| {
        format!("{} has no [[session]] of {firm} with a key", config.path.display())
    })?;
    let list = |addresses: Vec<SocketAddrV4>| {
        Vec::from_iter(addresses.iter().map(SocketAddrV4::to_string)).join(",")
    };
    let repair = config
        .cluster
        .as_ref()
        .map(|cluster| cluster.members.iter().map(|member| member.repair).collect());
    let mut lines = vec![
        ("user", session.spec.user.text()),
        ("key", hex(&session.key)),
        ("gateways", list(config.gateways())),
        ("rate", session.rate.to_string()),
        ("burst", session.burst.to_string()),
        ("feed_a", config.feed.a.to_string()),
        ("feed_b", config.feed.b.to_string()),
        ("repair", list(repair.unwrap_or(vec![config.feed.repair_address()]))),
    ];
    lines.extend(crate::cli::feed::sources::of_sheet(config).map(|list| ("sources", list)));
    lines.extend(
        config.required_macs.of(&session.spec.user).then(|| ("packet_mac", "required".into())),
    );
    // A server with users is left out: no login of it belongs to one member.
    let file = Table::from_iter([("serve".into(), Value::Table(serve.clone()))]);
    if let Ok(server) = SnapshotsConfig::of_values(&config.path, file, &config.feed)
        && server.joiners_max > 0
        && server.users.is_empty()
        && let address = server.server_address(&config.feed)
        && address.ip().is_loopback() == config.feed.repair_address().ip().is_loopback()
    {
        lines.push(("snapshots", address.to_string()));
    }
    // Each node's services listen on the same port.
    let on_all_nodes = |key| {
        let own: SocketAddrV4 = text(serve, key)?.parse().ok()?;
        let reaches = |node: &SocketAddrV4| own.ip().is_loopback() == node.ip().is_loopback();
        let nodes = config
            .gateways()
            .into_iter()
            .filter(reaches)
            .map(|node| SocketAddrV4::new(*node.ip(), own.port()));
        Some(list(nodes.collect())).filter(|list| !list.is_empty())
    };
    let is_own = |user: &str| sessions().any(|session| session.spec.user.text() == user);
    let trades_by_fix = |login: &&Table| {
        text(login, "protocol") == Some("fix") && text(login, "user").is_some_and(is_own)
    };
    if let Some(login) = tables(serve, "login").find(trades_by_fix) {
        let sender = text(login, "comp_id").or(text(login, "user"));
        lines.extend(on_all_nodes("fix").map(|addresses| ("fix", addresses)));
        lines.extend(sender.map(|sender| ("fix_sender_comp_id", sender.into())));
        lines.push((
            "fix_target_comp_id",
            text(serve, "fix_comp_id").map_or(config.name.text(), String::from),
        ));
        lines.extend(text(login, "password").map(|password| ("fix_password", password.into())));
    }
    if let Some(key) = tables(serve, "key").find(|key| text(key, "id") == Some(&firm.text())) {
        lines.extend(on_all_nodes("trade").map(|addresses| ("api", addresses)));
        lines.push(("api_key", firm.text()));
        lines.extend(text(key, "secret").map(|secret| ("api_secret", secret.into())));
    }
    if let Some(file) = text(serve, "tls_certificate").and_then(|it| serve::path(&config.path, it))
    {
        lines.push(("tls_certificate", certificates(&file)?));
    }
    let mut sheet = format!(
        "# The sheet of member {firm} at {}. It has keys: keep it secret.\n# Try it:  rialto order list --sheet {firm}.toml\n",
        config.name
    );
    sheet.extend(lines.iter().map(|(key, text)| format!("{key} = {text:?}\n")));
    sheet += &ticks(day);
    sheet += "\n# Each account's number, and the letters that OUCH has for it.\n[accounts]\n";
    let own = day.accounts.iter().filter(|account| day.firms[usize::from(account.firm)] == firm);
    sheet.extend(own.map(|account| {
        format!("{:?} = {:?}\n", day.register.numbers.shown(account.name), account.name)
    }));
    Ok(sheet)
}

/// The certificates of a PEM file, without the private key that it may also have.
fn certificates(file: &Path) -> anyhow::Result<String> {
    let name = || format!("serve.tls_certificate = {}", file.display());
    let mut blocks = pem::parse_many(read_key_text(file).with_context(name)?).with_context(name)?;
    blocks.retain(|block| block.tag() == "CERTIFICATE");
    let form = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    Ok(pem::encode_many_config(&blocks, form))
}

/// The lines with the price steps, which the feed does not have. They are no table, because a sheet's reader takes none but
/// `[accounts]`. Tickers stand in values, because a ticker may have `=`, and a key may not.
fn ticks(day: &Genesis) -> String {
    let mut ranges = BTreeMap::<Locate, Vec<String>>::new();
    for range in &day.tick_ranges {
        let text = format!("{} from {}", Decimal(range.tick.into()), Decimal(range.from.0.into()));
        ranges.entry(range.locate).or_default().push(text);
    }
    let mut tickers = BTreeMap::<String, Vec<String>>::new();
    for (locate, spec) in (1..).map(Locate).zip(&day.symbols) {
        let steps = ranges
            .get(&locate)
            .map_or_else(|| Decimal(spec.tick.into()).to_string(), |ranges| ranges.join(", "));
        tickers.entry(steps).or_default().push(spec.symbol.text());
    }
    let mut text = String::from("\n# Each price step, and the symbols that have it.\n");
    for (steps, tickers) in tickers {
        let tickers = tickers.join(" ").replace('\\', "\\\\").replace('"', "\\u0022");
        text += &format!("\"tick {steps}\" = \"{tickers}\"\n");
    }
    text
}
