//! What the files of a new venue say: example tables, the configuration of each node, and the secrets.

use super::Arguments;
use super::groups::Groups;
use rialto_base::types::hex;
use rialto_control::admin::{KeyFile, VenueKey};
use rialto_control::config::serve::{CERTIFICATE_FILE, KEY_FILE};
use rialto_control::config::{Config, Currency, VOTERS_MAX};
use rialto_exchange::act::FirmName;
use std::collections::{BTreeMap, BTreeSet};

pub const SYMBOLS: &str =
    "symbol,name,reference\nALPH,Alpha Industries,10.00\nBETA,Beta Shipping,25.00\n";
pub const ACCOUNTS: &str = "account,firm,cash\n10000001,ALFA,1000000.00\n10000002,ALFA,250000.00\n20000001,BRVO,1000000.00\n";
pub const HOLDINGS: &str = "account,symbol,shares\n10000001,ALPH,50000\n10000002,BETA,2000\n20000001,ALPH,50000\n20000001,BETA,20000\n";

/// `rialto.toml` of the node with this index in `a.nodes`.
pub fn configuration(
    a: &Arguments,
    index: usize,
    accounts: usize,
    ignored: &BTreeSet<String>,
    Groups([line_a, line_b]): Groups,
    currency: Currency,
) -> String {
    let (ip, name, zone) = (a.nodes[index], &a.name, &a.zone);
    let local = if ip.is_loopback() { ip } else { [127, 0, 0, 1].into() };
    let (hours, calls) = match &a.hours {
        Some((open, close)) => (format!("open = {open:?}\nclose = {close:?}"), "opening_seconds = 300\nclosing_seconds = 300\n"),
        None => ("end = \"23:59:59\"          # open all day. For hours: open = \"09:30\" and close = \"16:00\" in its place".into(), ""),
    };
    let orders_max = (100 * accounts).clamp(200_000, 2_000_000);
    let (acts_max, lasting_max) =
        ((5 * accounts).clamp(10_000, 50_000), (orders_max / 10).min(100_000));
    let (ignored, cluster) = (Vec::from_iter(ignored), cluster(a, index));
    let decimal_sign = a
        .dialect
        .decimal_sign
        .map_or(String::new(), |sign| format!("decimal_sign = {:?}\n", sign.name()));
    let tls = match a.is_on_network() {
        true => format!("tls_certificate = {CERTIFICATE_FILE:?}\ntls_key = {KEY_FILE:?}\n"),
        false => String::new(),
    };
    format!(
        r#"# Start it with:  rialto run --config rialto.toml
# FIX, pages and reports:  rialto serve --config rialto.toml
# docs/configuration.md describes every key.
include = ["secrets.toml"]

[tables]
symbols = "symbols.csv"
firms = "firms.csv"
accounts = "accounts.csv"
holdings = "holdings.csv"
ignore = {ignored:?}
{decimal_sign}
[venue]
name = {name:?}
zone = {zone:?}
durability = "disk"       # acknowledged orders survive a power cut
{hours}
# calendar = "days.csv"   # date,open,close. Without it, every day is a trading day

[capacity]
orders_max = {orders_max}
acts_max = {acts_max}
segment_mib = 16
hot_segments_max = 32

[gateway]
listen = "{ip}:9001"

[feed]
interface = "{ip}"
a = "{line_a}"
b = "{line_b}"
repair = "{ip}:9103"

[admin]
listen = "{ip}:9152"

[orders]
icebergs = true
hidden = true
stops = true
good_till = true
lasting_max = {lasting_max}

[auctions]
{calls}reopening_seconds = 300
{cluster}
[serve.settlement]
currency = "{currency}"          # of all cash and prices

[serve]
public = "{ip}:8080"
trade = "{ip}:8081"
operate = "{local}:8082"
fix = "{ip}:9012"
{tls}"#
    )
}

fn cluster(a: &Arguments, index: usize) -> String {
    if a.nodes.len() == 1 {
        return String::new();
    }
    let voters = Vec::from_iter(1..=a.nodes.len().min(VOTERS_MAX));
    let members = String::from_iter((1..).zip(&a.nodes).map(|(id, ip)| {
        format!(
            "  {{ id = {id}, raft = \"{ip}:9150\", peer = \"{ip}:9151\", gateway = \"{ip}:9001\", repair = \"{ip}:9103\", \
             admin = \"{ip}:9152\" }},\n"
        )
    }));
    format!("\n[cluster]\nnode = {}\nvoters = {voters:?}\nmember = [\n{members}]\n", index + 1)
}

/// The networks in a cell of the column `allow`.
fn networks_of(cell: &str) -> impl Iterator<Item = &str> {
    cell.split([' ', ',', ';']).filter(|network| !network.is_empty())
}

/// All secrets of a new venue.
pub struct Keys {
    /// The text of `secrets.toml`.
    pub secrets: String,
    /// In the order of `--operators`.
    pub operators: Vec<KeyFile>,
    /// The firms that have an account, and so sessions.
    pub members: Vec<FirmName>,
}

impl Keys {
    /// For the firms of `market`. `networks`: where some of them log in from.
    pub fn draw(
        a: &Arguments,
        market: &Config,
        networks: &BTreeMap<String, String>,
    ) -> anyhow::Result<Keys> {
        let mut secrets = format!(
            "# The venue's secrets. They are the same on all nodes.\n\n[gateway]\nkey = {:?}\nservices_key = {:?}\n\n[audit]\nkey = {:?}\n",
            key()?,
            key()?,
            key()?
        );
        if a.nodes.len() > 1 {
            secrets += &format!("\n[cluster]\nkey = {:?}\n", key()?);
        }
        let (admin, mut operators) = (random()?, Vec::new());
        secrets += &format!("\n[admin]\nkey = {:?}\n", hex(&admin));
        for name in &a.operators {
            let file = KeyFile { secret: random()?, venue: Some(VenueKey::new(&admin).public()) };
            secrets +=
                &format!("\n[[operator]]\nname = {name:?}\npublic_key = {:?}\n", file.public_key());
            operators.push(file);
        }
        // The services connect from their own host, which may be that of any node.
        let others = a.nodes.iter().map(|ip| ip.to_string()).filter(|ip| ip != "127.0.0.1");
        let hosts = Vec::from_iter(others.chain(["127.0.0.1".into()]));
        let anywhere = if a.nodes[0].is_loopback() { "127.0.0.0/8" } else { "0.0.0.0/0" };
        let first_accounts = BTreeMap::from_iter(
            market.accounts.iter().rev().map(|account| (account.firm, account.name)),
        );
        let mut members = Vec::new();
        for (index, account) in first_accounts {
            let firm = market.firms[usize::from(index)];
            let account = market.register().numbers.shown(account);
            let allow = networks.get(&firm.text()).map_or(anywhere, String::as_str);
            let allow = Vec::from_iter(networks_of(allow));
            // 64 hex digits are also base64, of 48 bytes.
            let (key, password, secret) = (key()?, key()?[..32].to_string(), key()?);
            let session = |user| {
                format!(
                    "[[session]]\nuser = \"{firm}{user}\"\nfirm = {firm:?}\naccount = {account:?}"
                )
            };
            let [udp, fix, http] = ["01", "FX", "WB"].map(session);
            secrets += &format!(
                "\n# {firm}: over UDP, over FIX, and over HTTP\n\
                 {udp}\nallow = {allow:?}\nkey = {key:?}\n\n\
                 {fix}\nallow = {hosts:?}\nservices = true\n\n\
                 [[serve.login]]\nuser = \"{firm}FX\"\nprotocol = \"fix\"\nallow = {allow:?}\npassword = {password:?}\n\n\
                 {http}\nallow = {hosts:?}\nservices = true\n\n\
                 [[serve.firm]]\nuser = \"{firm}WB\"\n\n\
                 [[serve.key]]\nid = {firm:?}\nfirm = {firm:?}\naccount = {account:?}\nrole = \"trade\"\nfirm_statements = true\nsecret = {secret:?}\n"
            );
            members.push(firm);
        }
        Ok(Keys { secrets, operators, members })
    }
}

/// 32 random bytes as hex digits.
fn key() -> anyhow::Result<String> {
    Ok(hex(&random()?))
}

fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes)
        .map_err(|error| anyhow::anyhow!("the host gives no random numbers: {error}"))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_simulator_sets_every_key_of_a_new_venue() {
        let market = include_str!("../../../rialto.toml");
        let market = Config::parse("rialto.toml".as_ref(), market).unwrap();
        for hours in [None, Some(("09:30".into(), "16:00".into()))] {
            let arguments = Arguments {
                dir: "venue".into(),
                symbols: None,
                accounts: None,
                holdings: None,
                firms: None,
                currency: None,
                dialect: Default::default(),
                nodes: (1..=3).map(|last| [10, 0, 0, last].into()).collect(),
                groups: None,
                name: "RIALTO".into(),
                zone: "UTC".into(),
                hours,
                operators: vec!["ANNA".into()],
            };
            let secrets = Keys::draw(&arguments, &market, &BTreeMap::new()).unwrap().secrets;
            for text in [
                configuration(&arguments, 0, 3, &BTreeSet::new(), Groups::draw(0), Currency::USD),
                secrets,
            ] {
                assert_eq!(rialto_sim::Coverage::unknown_keys(&text), [""; 0]);
            }
        }
    }
}
