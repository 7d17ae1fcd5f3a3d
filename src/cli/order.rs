//! `rialto order`: one broker, by hand. Logs in, does one thing, prints every report in words,
//! logs off. `list` looks without a login where it can.

mod cancel_all;
mod details;
mod kind;
mod list;
mod output;
mod requests;
mod session;
mod single;

use anyhow::Context;
use clap::{Args, Subcommand, ValueEnum};
use output::Output;
use rialto_base::types::*;
use rialto_base::wire::ouch::SelfMatch;
use rialto_base::wire::session::RefusedCode;
use rialto_client::broker::{BrokerConfig, OrderFilter, StartAt, refusal_text};
use rialto_client::{Lifetime, Sheet};
use rialto_control::config::Config;
use rialto_node::text::with_causes;
use session::Session;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// The exchange refused what was asked for.
const REFUSED: u8 = 3;
/// Arguments or configuration do not say who logs in where.
const WRONG: u8 = 2;
/// Variable of the environment with the key of `--user`.
const KEY_VARIABLE: &str = "RIALTO_SESSION_KEY";

/// Sends one order, cancel or replace, and prints every report as text
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto order buy ALPH 100 10.05
  rialto order sell ALPH 40 10.05 --user BRVO01
  rialto order buy ALPH 500 market
  rialto order sell ALPH 10 9.99 --tif fok --user BRVO01
  rialto order buy ALPH 100 10.04 --post-only --self newest
  rialto order sell ALPH 5000 10.10 --peak 200 --good-till 15:30
  rialto order sell ALPH 100 market --stop 9.50 --tif gtc
  rialto order buy ALPH 100 market --tif close
  rialto order list
  rialto order replace 1 50 10.06
  rialto order cancel 1
  rialto order cancel all --symbol ALPH --side buy
  rialto order disable --account A001
  rialto order buy ALPH 100 10.05 --sheet ALFA.toml --account 10000002
  rialto order list --gateway 10.1.0.5:9001 --user ALFA01 --key-file alfa01.key

While a symbol is in a call, a market order is entered as one for the auction of that call. Reports
have no field for fees: an execution shows its fee only on the exchange's host, from the day's logs.

A user can have one login only. If a program is logged in as the same user, this command is refused,
and sends nothing. --take-over ends that program's login, and the exchange then no longer cancels its
orders on disconnect. On the exchange's host `list` needs no login: it reads the day's logs.

Exit code 0: accepted by the exchange. 1: no answer, or the answer could not be printed.
2: wrong arguments or configuration. 3: order or login refused, or the order is not open.")]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    /// Configuration file with the user's key and the gateway's address, or those of a cluster's
    /// members
    #[arg(long, global = true, default_value = "rialto.toml", value_name = "FILE")]
    config: PathBuf,
    /// A member's sheet from `rialto init`, instead of the configuration
    #[arg(long, global = true, value_name = "FILE", conflicts_with_all = ["user", "gateway"])]
    sheet: Option<PathBuf>,
    /// User to log in as [default: the first one in the configuration]
    #[arg(long, global = true, value_parser = parse_user)]
    user: Option<User>,
    /// Gateway address, instead of the configuration's; needs --user and its key. If given
    /// several times, the addresses are tried in turn
    #[arg(long, global = true, value_name = "IP:PORT", requires = "user", value_parser = rialto_control::config::parse_address)]
    gateway: Vec<SocketAddrV4>,
    /// File with the user's key (64 hex digits), instead of the configuration's: for a session that an
    /// operator has added or given a new key. Without it, $RIALTO_SESSION_KEY can hold the key of --user
    #[arg(long, global = true, value_name = "FILE", requires = "user")]
    key_file: Option<PathBuf>,
    /// Sign every packet with the packet MAC; `--mac=false` turns that off
    #[arg(long, global = true, value_name = "BOOL", default_value_t = true, default_missing_value = "true", num_args = 0..=1, require_equals = true, action = clap::ArgAction::Set)]
    mac: bool,
    /// Give up after this time without an answer
    #[arg(long, global = true, value_name = "MS", default_value_t = 3_000)]
    timeout_ms: u64,
    /// Log in even if another program is logged in as this user. That ends its login, and its orders stay
    #[arg(long, global = true)]
    take_over: bool,
    /// Print each line as a JSON object
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Prevention {
    /// They trade
    None,
    /// The rest of this order is canceled
    Newest,
    /// The resting order is canceled
    Oldest,
    /// Both are canceled
    Both,
    /// Both lose the shares of the smaller one
    Decrement,
}

fn parse_group(text: &str) -> Result<SelfMatchGroup, &'static str> {
    SelfMatchGroup::named(text)
        .ok_or("must be 1 or 2 characters of printable ASCII, without blanks")
}

impl From<Prevention> for SelfMatch {
    fn from(prevention: Prevention) -> SelfMatch {
        match prevention {
            Prevention::None => SelfMatch::None,
            Prevention::Newest => SelfMatch::Newest,
            Prevention::Oldest => SelfMatch::Oldest,
            Prevention::Both => SelfMatch::Both,
            Prevention::Decrement => SelfMatch::Decrement,
        }
    }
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
    /// Time in force; for a market order without --stop, day means ioc, except during a call
    #[arg(long, value_parser = kind::tif_parser(), default_value = "day")]
    tif: Lifetime,
    #[command(flatten)]
    kind: kind::Kind,
    /// Account, by its number or its letters [default: the session's]
    #[arg(long, value_parser = parse_account)]
    account: Option<AccountNumber>,
    /// Text of up to 14 characters that the reports repeat
    #[arg(long, value_name = "TEXT", default_value = "", value_parser = parse_id)]
    id: ClOrdId,
    /// The order must rest: the exchange cancels it if it would trade at once
    #[arg(long)]
    post_only: bool,
    /// What happens if the order meets a resting order of its own group [default: the firm's setting,
    /// or none]
    #[arg(long = "self", value_enum, value_name = "MODE")]
    prevention: Option<Prevention>,
    /// Its group for self-match prevention, 1 or 2 characters. Orders of one account are always one group
    #[arg(long = "group", value_name = "NAME", value_parser = parse_group)]
    self_match_group: Option<SelfMatchGroup>,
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
        /// With `all`: cancel only orders of this side
        #[arg(long, value_parser = parse_side, value_name = "buy|sell")]
        side: Option<Side>,
        /// With `all`: cancel only orders of this account
        #[arg(long, value_parser = parse_named_account)]
        account: Option<AccountNumber>,
    },
    /// Makes the exchange reject new orders and replaces until `enable` or the end of the day; open
    /// orders stay
    Disable(Whose),
    /// Undoes `disable`
    Enable(Whose),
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
    List,
}

#[derive(Args, Debug)]
struct Whose {
    /// For this account, in all sessions of the firm [default: for this session, all accounts]
    #[arg(long, value_parser = parse_named_account)]
    account: Option<AccountNumber>,
}

/// What to cancel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Which {
    One(Urn),
    All,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    if let Some(wrong) = contradiction(&a.verb) {
        eprintln!("rialto: {wrong}");
        return Ok(ExitCode::from(WRONG));
    }
    let output = Output { json: a.json };
    let login = login(&a).and_then(|login| Ok((login.account(&a.verb)?, login)));
    let (account, Login { user, key, gateways, config, numbers }) = match login {
        Ok(login) => login,
        Err(error) => {
            eprintln!("rialto: {}", with_causes(&error));
            return Ok(ExitCode::from(WRONG));
        }
    };
    if let (Verb::Cancel { symbol: Some(symbol), .. }, Some(config)) = (&a.verb, &config)
        && !config.symbols.iter().any(|known| known.symbol == *symbol)
        && list::lacks_symbol(config, *symbol)
    {
        eprintln!("rialto: --symbol {symbol}: {} has no such symbol", a.config.display());
        return Ok(ExitCode::from(WRONG));
    }
    if matches!(a.verb, Verb::List)
        && !a.take_over
        && let Some(config) = &config
        && let Some((own, logged)) = list::from_logs(config, user)
    {
        if let Some(cluster) = &config.cluster {
            eprintln!("from the logs of node {}, which can be behind the leader's", cluster.node);
        }
        list::print(&own, &logged, &numbers, output);
        return Ok(ExitCode::SUCCESS);
    }
    let tail = || config.as_ref().and_then(details::Tail::open);
    let settings = BrokerConfig {
        packet_mac: a.mac,
        cancel_on_disconnect: false,
        keep_unsettled: true,
        ..BrokerConfig::new(user, key, gateways)
    };
    let log_in = |start_at, so_far| {
        log_in(&a, BrokerConfig { start_at, ..settings.clone() }, tail(), so_far)
    };
    let mut so_far = "Nothing was sent";
    // To read the day's reports can take seconds. A cancel leaves first, and they are read only if it has no effect.
    if let Verb::Cancel { which, keep: 0, symbol, side, .. } = a.verb {
        let Some(mut session) = log_in(StartAt::Live, so_far)? else { return Ok(REFUSED.into()) };
        let code = match which {
            Which::One(urn) => session.cancel_at_once(urn),
            Which::All => session.mass_cancel(OrderFilter { account, symbol, side }),
        };
        session.log_off();
        if let Some(code) = code? {
            return Ok(code);
        }
        so_far = "Nothing was canceled";
    }
    let start_at = match a.verb {
        Verb::Buy(_) | Verb::Sell(_) | Verb::Disable(_) | Verb::Enable(_) => StartAt::Live,
        Verb::Cancel { .. } | Verb::Replace { .. } | Verb::List => StartAt::Rebuild,
    };
    let Some(mut session) = log_in(start_at, so_far)? else { return Ok(REFUSED.into()) };
    let code = match a.verb {
        Verb::Buy(order) => session.enter(Side::Buy, &order, account),
        Verb::Sell(order) => session.enter(Side::Sell, &order, account),
        Verb::Cancel { which: Which::One(urn), keep, .. } => session.cancel(urn, keep),
        Verb::Cancel { which: Which::All, symbol, side, .. } => {
            session.cancel_each(OrderFilter { account, symbol, side })
        }
        Verb::Disable(_) => session.switch_entry(account, false),
        Verb::Enable(_) => session.switch_entry(account, true),
        Verb::Replace { urn, quantity, price, follow } => {
            session.replace(Urn(urn), quantity, price, follow)
        }
        Verb::List => {
            session.broker.session(|session| {
                list::print(session.orders(), &list::Logged::default(), &numbers, output)
            });
            Ok(ExitCode::SUCCESS)
        }
    };
    session.log_off();
    code
}

/// `None`: the login was refused, and the user has been told why, and what has happened `so_far`.
fn log_in(
    a: &Arguments,
    config: BrokerConfig,
    tail: Option<details::Tail>,
    so_far: &str,
) -> anyhow::Result<Option<Session>> {
    let (user, gateways) = (config.user, config.gateways.clone());
    let mut connection = rialto_client::Session::open(config)?;
    if !a.take_over {
        connection.give_way();
    }
    let (timeout, output) = (Duration::from_millis(a.timeout_ms), Output { json: a.json });
    let mut session = Session::start(connection, timeout, output, tail)?;
    let Some((gateway, why)) = session.log_in(&gateways)? else { return Ok(Some(session)) };
    let instead = match a.verb {
        Verb::List => {
            "On the exchange's host `list` needs no login: name the venue's configuration with --config"
        }
        _ => &format!(
            "{so_far}. Use another user of the firm. A program that was killed keeps its login for 5 s"
        ),
    };
    match why {
        RefusedCode::BoundElsewhere => eprintln!(
            "rialto: another program is logged in as {user} at {gateway}. {instead}. To end its login \
             and log in here, use --take-over"
        ),
        _ => eprintln!("rialto: login at {gateway} refused: {}", refusal_text(why)),
    }
    Ok(None)
}

/// Why these options do not go together.
fn contradiction(verb: &Verb) -> Option<&'static str> {
    Some(match verb {
        Verb::Cancel { which: Which::One(_), symbol: Some(_), .. } => {
            "--symbol works only with `cancel all`"
        }
        Verb::Cancel { which: Which::One(_), side: Some(_), .. } => {
            "--side works only with `cancel all`"
        }
        Verb::Cancel { which: Which::One(_), account: Some(_), .. } => {
            "--account works only with `cancel all`"
        }
        Verb::Cancel { which: Which::All, keep: 1.., .. } => {
            "--keep works only with the number of one order"
        }
        Verb::Buy(order) if order.kind.short || order.kind.exempt => {
            "--short and --exempt work only with `sell`"
        }
        Verb::Buy(order) | Verb::Sell(order) => return order.contradiction(),
        _ => return None,
    })
}

/// Who logs in where.
struct Login {
    user: User,
    key: [u8; 32],
    gateways: Vec<SocketAddrV4>,
    /// What says so; `None` when the options did.
    config: Option<Config>,
    /// Those of the sheet, or those with which the day on this host began.
    numbers: AccountNumbers,
}

impl Login {
    fn of_sheet(sheet: Sheet) -> anyhow::Result<Login> {
        let BrokerConfig { user, key, gateways, .. } = sheet.session()?;
        Ok(Login { user, key, gateways, config: None, numbers: sheet.accounts })
    }

    fn of_config(user: User, key: [u8; 32], config: Config) -> Login {
        let numbers = list::first_numbers(&config).unwrap_or_default();
        Login { user, key, gateways: config.gateways(), config: Some(config), numbers }
    }

    /// The letters of the account that `verb` names.
    fn account(&self, verb: &Verb) -> anyhow::Result<Option<AccountName>> {
        let given = match verb {
            Verb::Buy(order) | Verb::Sell(order) => order.account,
            Verb::Cancel { account, .. }
            | Verb::Disable(Whose { account })
            | Verb::Enable(Whose { account }) => *account,
            _ => None,
        };
        let letters = |given: AccountNumber| {
            let added = || list::roster(self.config.as_ref()?)?.numbers.name(given);
            Alpha::new(&given.text()).or(self.numbers.name(given)).or_else(added).with_context(|| {
                format!("--account {given}: this number is not known here. Give the account's four letters, or use a new sheet from `rialto config sheet`")
            })
        };
        given.map(letters).transpose()
    }
}

/// From the options, a sheet or the configuration.
fn login(a: &Arguments) -> anyhow::Result<Login> {
    if let Some(path) = &a.sheet {
        return Login::of_sheet(Sheet::read(path)?);
    }
    let named = a.user.zip(given_key(a)?);
    if !a.gateway.is_empty() {
        let (user, key) = named.with_context(|| {
            format!("--gateway needs the user's key: --key-file, or {KEY_VARIABLE}")
        })?;
        return Ok(Login {
            user,
            key,
            gateways: a.gateway.clone(),
            config: None,
            numbers: AccountNumbers::default(),
        });
    }
    let config = crate::cli::today::load(&a.config).with_context(|| {
        format!(
            "no gateway and key from {}; name another file with --config, a member's sheet with --sheet, or use --gateway with \
             --user and --key-file",
            a.config.display()
        )
    })?;
    if let Some((user, key)) = named {
        return Ok(Login::of_config(user, key, config));
    }
    let users = || {
        let names: Vec<String> = config.sessions.iter().map(|s| s.spec.user.text()).collect();
        names.join(", ")
    };
    let session = match a.user {
        None => config.sessions.first().context("the configuration has no [[session]]")?,
        Some(user) => config.sessions.iter().find(|s| s.spec.user == user).with_context(|| {
            format!(
                "--user {user} is not in {}; its users are {}. For a session that an operator has \
                 added, give its key with --key-file or in {KEY_VARIABLE}",
                a.config.display(),
                users()
            )
        })?,
    };
    Ok(Login::of_config(session.spec.user, session.key, config))
}

/// The key of `--user` from its file, or else from the environment.
fn given_key(a: &Arguments) -> anyhow::Result<Option<[u8; 32]>> {
    if let Some(file) = &a.key_file {
        return read_key(file).map(Some);
    }
    let Some(text) = std::env::var_os(KEY_VARIABLE).filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    anyhow::ensure!(a.user.is_some(), "{KEY_VARIABLE} is set: say with --user whose key it is");
    let key = text.to_str().and_then(|text| parse_hex(text.trim()));
    key.map(Some).with_context(|| format!("{KEY_VARIABLE}: must hold 64 hex digits"))
}

pub(super) fn read_key(file: &Path) -> anyhow::Result<[u8; 32]> {
    let text = rialto_control::config::read_key_text(file)
        .with_context(|| format!("--key-file {} cannot be read", file.display()))?;
    parse_hex(text.trim())
        .with_context(|| format!("--key-file {}: must hold 64 hex digits", file.display()))
}

pub(super) fn parse_symbol(text: &str) -> Result<Symbol, String> {
    let symbol = Symbol::new(text).filter(|symbol| !symbol.is_blank());
    symbol.ok_or_else(|| "must be 1 to 8 characters, such as ALPH".into())
}

fn parse_account(text: &str) -> Result<AccountNumber, String> {
    Alpha::new(text)
        .ok_or_else(|| "must be 1 to 4 characters, such as A001, or a number of at most 20".into())
}

/// A blank name would mean all accounts.
fn parse_named_account(text: &str) -> Result<AccountNumber, String> {
    let account = parse_account(text).ok().filter(|account| !account.is_blank());
    account
        .ok_or_else(|| "must be 1 to 4 characters, such as A001, or a number of at most 20".into())
}

fn parse_side(text: &str) -> Result<Side, String> {
    match text {
        "buy" => Ok(Side::Buy),
        "sell" => Ok(Side::Sell),
        _ => Err("must be buy or sell".into()),
    }
}

fn parse_id(text: &str) -> Result<ClOrdId, String> {
    ClOrdId::new(text).ok_or_else(|| "must be at most 14 characters of printable ASCII".into())
}

pub(super) fn parse_user(text: &str) -> Result<User, String> {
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
    rialto_base::types::parse_price(text).ok_or_else(|| {
        "must be a price such as 10.05, at most 199999.99, or the word market".into()
    })
}
