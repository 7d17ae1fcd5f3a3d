//! `rialto order`: one broker, by hand. Logs in, does one thing, prints every report in words,
//! logs off. `list` looks without a login where it can.

mod cancel_all;
mod list;
mod session;

use super::practice;
use super::text::with_causes;
use anyhow::Context;
use clap::{Args, Subcommand, ValueEnum};
use rialto::broker::{Broker, BrokerConfig, StartAt, refusal_text};
use rialto::config::Config;
use rialto::net::UdpPort;
use rialto::types::*;
use rialto::wire::session::RefusedCode;
use session::Session;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// The exchange refused what was asked for.
const REFUSED: u8 = 3;
/// Arguments or configuration do not say who logs in where.
const WRONG: u8 = 2;

/// Sends one order, cancel or replace, and prints every report as text
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto order buy ALPH 100 10.05
  rialto order sell ALPH 40 10.05 --user BRVO01
  rialto order buy ALPH 500 market
  rialto order sell ALPH 10 9.99 --tif fok --user BRVO01
  rialto order list
  rialto order replace 1 50 10.06
  rialto order cancel 1
  rialto order cancel all --symbol ALPH
  rialto order list --gateway 10.1.0.5:9001 --user ALFA01 --key-file alfa01.key

A user can have one login only. If a program is logged in as the same user, this command ends its
login, and the exchange no longer cancels that program's orders on disconnect. `list` does not end
it: on the exchange's host it reads the day's logs; elsewhere it logs in only if no program is
logged in, or with --take-over.

Exit code 0: accepted by the exchange. 1: no answer. 2: wrong arguments or configuration.
3: order or login refused, or the order is not open.")]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    /// Configuration file with the user's key and the gateway's address, or those of a cluster's
    /// members
    #[arg(long, global = true, default_value = "rialto.toml", value_name = "FILE")]
    config: PathBuf,
    /// User to log in as [default: the first one in the configuration]
    #[arg(long, global = true, value_parser = parse_user)]
    user: Option<User>,
    /// Gateway address, instead of the configuration's; needs --user and --key-file. If given
    /// several times, the addresses are tried in turn
    #[arg(long, global = true, value_name = "IP:PORT", requires = "key_file", value_parser = rialto::config::parse_address)]
    gateway: Vec<SocketAddrV4>,
    /// File with the user's key (64 hex digits), instead of the configuration's
    #[arg(long, global = true, value_name = "FILE", requires = "user")]
    key_file: Option<PathBuf>,
    /// Give up after this time without an answer
    #[arg(long, global = true, value_name = "MS", default_value_t = 3_000)]
    timeout_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Lifetime {
    /// Stays open until it is filled or canceled, or the day ends
    Day,
    /// Trades what it can at once; the rest is canceled
    Ioc,
    /// Trades all shares at once, or none
    Fok,
}

#[derive(Args, Debug)]
struct OrderArguments {
    /// Symbol, such as ALPH
    #[arg(value_parser = parse_symbol)]
    symbol: Symbol,
    /// Shares
    #[arg(value_parser = whole, allow_negative_numbers = true)]
    quantity: u32,
    /// Limit price, such as 10.05, or the word market
    #[arg(value_parser = parse_price, allow_negative_numbers = true)]
    price: Price,
    /// Time in force; market orders are always ioc
    #[arg(long, value_enum, default_value = "day")]
    tif: Lifetime,
    /// Account [default: the session's]
    #[arg(long, value_parser = parse_account)]
    account: Option<AccountName>,
    /// Text of up to 14 characters that the reports repeat
    #[arg(long, value_name = "TEXT", default_value = "", value_parser = parse_id)]
    id: ClOrdId,
    /// Keep running and print reports until the order is no longer open
    #[arg(long)]
    follow: bool,
}

#[derive(Subcommand, Debug)]
enum Verb {
    /// Buys
    Buy(OrderArguments),
    /// Sells shares that the account holds
    Sell(OrderArguments),
    /// Cancels an open order, or a part of it; `all` cancels every open order of the session
    Cancel {
        /// The order's reference, as printed when it was accepted, or the word all
        #[arg(value_parser = parse_which, allow_negative_numbers = true, value_name = "URN|all")]
        which: Which,
        /// Shares that stay open
        #[arg(long, value_name = "SHARES", default_value_t = 0)]
        keep: u32,
        /// With `all`: cancel only orders in this symbol
        #[arg(long, value_parser = parse_symbol)]
        symbol: Option<Symbol>,
    },
    /// Replaces an open order by one with another price or quantity, at the back of the queue
    Replace {
        /// The order's reference, as printed when it was accepted
        #[arg(value_parser = whole, allow_negative_numbers = true)]
        urn: u32,
        /// Shares that are open after the replace
        #[arg(value_parser = whole, allow_negative_numbers = true)]
        quantity: u32,
        /// New limit price
        #[arg(value_parser = parse_price, allow_negative_numbers = true)]
        price: Price,
        /// Keep running and print reports until the order is no longer open
        #[arg(long)]
        follow: bool,
    },
    /// Prints this session's open orders and what it traded today
    List {
        /// Log in even if another program is logged in as this user; this ends its login
        #[arg(long)]
        take_over: bool,
    },
}

/// What to cancel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Which {
    One(Urn),
    All,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    if let Verb::Cancel { which, keep, symbol } = &a.verb {
        let wrong = match which {
            Which::One(_) if symbol.is_some() => "--symbol works only with `cancel all`",
            Which::All if *keep > 0 => "--keep works only with the number of one order",
            _ => "",
        };
        if !wrong.is_empty() {
            eprintln!("rialto: {wrong}");
            return Ok(ExitCode::from(WRONG));
        }
    }
    let Login { user, key, gateways, config } = match login(&a) {
        Ok(login) => login,
        Err(error) => {
            eprintln!("rialto: {}", with_causes(&error));
            return Ok(ExitCode::from(WRONG));
        }
    };
    if let (Verb::Cancel { symbol: Some(symbol), .. }, Some(config)) = (&a.verb, &config)
        && !config.symbols.iter().any(|known| known.symbol == *symbol)
    {
        eprintln!("rialto: --symbol {symbol}: {} has no such symbol", a.config.display());
        return Ok(ExitCode::from(WRONG));
    }
    if matches!(a.verb, Verb::List { take_over: false })
        && let Some(config) = &config
        && let Some(own) = list::from_logs(config, user)
    {
        if let Some(cluster) = &config.cluster {
            eprintln!("from the logs of node {}, which can be behind the leader's", cluster.node);
        }
        list::print(&own);
        return Ok(ExitCode::SUCCESS);
    }
    // Orders need no history; everything else is about orders of before.
    let start_at = match a.verb {
        Verb::Buy(_) | Verb::Sell(_) => StartAt::Live,
        _ => StartAt::Rebuild,
    };
    let config = BrokerConfig { start_at, ..BrokerConfig::new(user, key, gateways.clone()) };
    let port = UdpPort::bind(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
    let mut broker = Broker::new(config, port)?;
    if matches!(a.verb, Verb::List { take_over: false }) {
        broker.give_way();
    }
    let mut session = Session::new(broker, a.timeout_ms);
    if let Some(why) = session.log_in(&gateways)? {
        let gateway = session.gateway();
        match (why, &a.verb) {
            (RefusedCode::BoundElsewhere, Verb::List { .. }) => eprintln!(
                "rialto: another program is logged in as {user} at {gateway}. To end its login \
                 and log in here, use --take-over. On the exchange's host `list` needs no login: \
                 name the venue's configuration with --config"
            ),
            (RefusedCode::NotAuthorised, Verb::List { take_over: false }) => eprintln!(
                "rialto: login at {gateway} refused: {}. An exchange before rialto 0.2 needs --take-over",
                refusal_text(why)
            ),
            _ => eprintln!("rialto: login at {gateway} refused: {}", refusal_text(why)),
        }
        return Ok(ExitCode::from(REFUSED));
    }
    let code = match a.verb {
        Verb::Buy(order) => session.enter(Side::Buy, &order),
        Verb::Sell(order) => session.enter(Side::Sell, &order),
        Verb::Cancel { which: Which::One(urn), keep, .. } => session.cancel(urn, keep),
        Verb::Cancel { which: Which::All, symbol, .. } => session.cancel_all(symbol),
        Verb::Replace { urn, quantity, price, follow } => {
            session.replace(Urn(urn), quantity, price, follow)
        }
        Verb::List { .. } => {
            list::print(session.own());
            Ok(ExitCode::SUCCESS)
        }
    };
    session.log_off();
    code
}

/// Who logs in where.
struct Login {
    user: User,
    key: [u8; 32],
    gateways: Vec<SocketAddrV4>,
    /// What says so; `None` when the options did.
    config: Option<Config>,
}

/// From the options or the configuration.
fn login(a: &Arguments) -> anyhow::Result<Login> {
    if let (Some(file), Some(user), false) = (&a.key_file, a.user, a.gateway.is_empty()) {
        return Ok(Login { user, key: read_key(file)?, gateways: a.gateway.clone(), config: None });
    }
    let config = practice::load(&a.config).with_context(|| {
        format!(
            "no gateway and key from {}; name another file with --config, or use --gateway with \
             --user and --key-file",
            a.config.display()
        )
    })?;
    let users = || {
        let names: Vec<String> = config.sessions.iter().map(|s| s.spec.user.text()).collect();
        names.join(", ")
    };
    let session = match a.user {
        None => config.sessions.first().context("the configuration has no [[session]]")?,
        Some(user) => config.sessions.iter().find(|s| s.spec.user == user).with_context(|| {
            format!("--user {user} is not in {}; its users are {}", a.config.display(), users())
        })?,
    };
    let key = a.key_file.as_deref().map_or(Ok(session.key), read_key)?;
    Ok(Login { user: session.spec.user, key, gateways: config.gateways(), config: Some(config) })
}

fn read_key(file: &Path) -> anyhow::Result<[u8; 32]> {
    let text = std::fs::read_to_string(file)
        .with_context(|| format!("--key-file {} cannot be read", file.display()))?;
    parse_hex(text.trim())
        .with_context(|| format!("--key-file {}: must hold 64 hex digits", file.display()))
}

fn parse_symbol(text: &str) -> Result<Symbol, String> {
    let symbol = Symbol::new(text).filter(|symbol| !symbol.is_blank());
    symbol.ok_or_else(|| "must be 1 to 8 characters, such as ALPH".into())
}

fn parse_account(text: &str) -> Result<AccountName, String> {
    AccountName::new(text).ok_or_else(|| "must be 1 to 4 characters, such as A001".into())
}

fn parse_id(text: &str) -> Result<ClOrdId, String> {
    ClOrdId::new(text).ok_or_else(|| "must be at most 14 characters of printable ASCII".into())
}

fn parse_user(text: &str) -> Result<User, String> {
    let user = User::new(text).filter(|user| !user.is_blank());
    user.ok_or_else(|| "must be 1 to 6 characters of A-Z and 0-9, such as ALFA01".into())
}

/// A whole number, as clap tells it otherwise in the words of a programmer.
fn whole(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| "must be a whole number, such as 100".to_string())
}

fn parse_which(text: &str) -> Result<Which, String> {
    match text.parse() {
        Ok(urn) => Ok(Which::One(Urn(urn))),
        Err(_) if text.eq_ignore_ascii_case("all") => Ok(Which::All),
        Err(_) => Err("must be the number of an order, such as 7, or the word all".into()),
    }
}

fn parse_price(text: &str) -> Result<Price, String> {
    if text.eq_ignore_ascii_case("market") {
        return Ok(Price::MARKET);
    }
    rialto::types::parse_price(text).ok_or_else(|| {
        "must be a price such as 10.05, at most 199999.99, or the word market".into()
    })
}
