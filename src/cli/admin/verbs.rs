//! The commands of `rialto admin`, with their options and their help.
//!
//! Values stay texts here, so that a wrong one is refused like any other act: with exit code 1, and as JSON if asked.

use super::limit::LimitArguments;
use crate::cli::find;
use clap::{Arg, ArgGroup, Args, Subcommand, ValueEnum};
use serde::{Serialize, Serializer};
use std::ops::Not;

#[derive(Subcommand, Debug)]
pub enum Verb {
    #[command(flatten)]
    Act(Act),
    /// Takes matches of today back: shares, cash and fees. Reads the logs on this host
    Bust(Bust),
    Limit(Box<LimitArguments>),
    Apply(super::file::Arguments),
    #[command(flatten)]
    Look(Look),
    Find(find::Arguments),
    Keygen(super::keygen::Arguments),
    /// Prints the public key of the admin port, which each operator's key file names
    VenueKey,
}

/// Serialized, an act has the fields that [`rialto_control::admin::form`] reads.
#[derive(Subcommand, Debug, Serialize)]
#[serde(tag = "act", rename_all = "snake_case")]
pub enum Act {
    /// Refuses new orders in a symbol, or in the whole market; open orders stay and can be canceled
    Halt {
        #[command(flatten)]
        #[serde(flatten)]
        scope: Scope,
        /// ITCH reason for the feed, such as T1
        #[arg(long)]
        code: Option<String>,
    },
    /// Ends the halt of a symbol, or of the whole market; also that of a breaker
    Resume(Scope),
    /// Begins a call: the symbol collects orders and matches none until `uncross`
    Call {
        /// The symbol
        symbol: String,
    },
    /// Keeps a symbol's call open until `uncross`, also its opening or closing call; begins one if it has none
    Hold {
        /// The symbol
        symbol: String,
    },
    /// Sets the price of record: the close, the next reference, and the middle of collars and moving band
    Price {
        /// The symbol
        symbol: String,
        /// A price that an order could have, such as 10.00
        #[arg(allow_negative_numbers = true)]
        price: String,
    },
    /// Starts the price test for short sales in a symbol, for today and the next trading day
    ShortTest {
        /// The symbol
        symbol: String,
        /// End it instead, for example after a bust of the match that started it
        #[arg(long)]
        #[serde(rename = "on", serialize_with = "opposite")]
        end: bool,
    },
    /// Ends a symbol's call with its auction, and prints price and volume
    Uncross {
        /// The symbol
        symbol: String,
    },
    /// Halts the market as if its index had fallen to a level of the breakers
    Breaker {
        /// 1 or 2: for breakers.halt_seconds. 3: for the rest of the day. `resume --market` ends each
        #[arg(allow_negative_numbers = true)]
        level: String,
    },
    /// Adds a firm, an account, a session or a symbol; options are the keys of the configuration
    #[command(subcommand)]
    #[serde(skip)]
    Add(Box<Add>),
    /// Marks an account as verified, so that it can trade
    Verify {
        /// The account
        account: String,
        /// Mark it as not verified
        #[arg(long)]
        #[serde(rename = "verified", serialize_with = "opposite")]
        undo: bool,
    },
    /// Adds cash or shares to an account
    Deposit(Transfer),
    /// Takes cash or shares from an account, except what its open orders hold
    Withdraw(Transfer),
    /// The kill switch: cancels a firm's orders, ends its sessions, and refuses its logins; between two days, for the next one
    Block {
        /// The firm
        firm: String,
        /// Cancel its open orders [default]
        #[arg(long, conflicts_with = "keep_orders")]
        #[serde(skip)]
        cancel: bool,
        /// Leave its open orders in the market, where they can still trade
        #[arg(long)]
        #[serde(rename = "cancel", serialize_with = "opposite")]
        keep_orders: bool,
    },
    /// Lets a blocked firm log in again
    Unblock {
        /// The firm
        firm: String,
    },
    /// Cancels the open orders of a firm, an account, a session or a symbol, and prints their number
    #[command(mut_group("Flags", |group| group.required(true)))]
    Cancel(Flags),
    /// Replaces the key of a session, ends its login, and prints the new key once
    NewKey {
        /// The session's user
        user: String,
        /// For a routine change: the login goes on, and the old key works until the day ends
        #[arg(long)]
        overlap: bool,
    },
    /// Ends the rights and the requests of an operator or a risk officer, at once and for good
    Revoke {
        /// The name of the [[operator]]
        #[arg(value_name = "NAME")]
        #[serde(rename = "operator")]
        person: String,
    },
    /// Ends the login of a session; it may log in again
    Disconnect {
        /// The session's user
        user: String,
    },
    /// Closes the market for the rest of the day; this cannot be undone
    Close,
    /// Splits a symbol from the next day on: holdings and reference price change
    Split {
        /// The symbol
        symbol: String,
        /// New shares for old ones: 2:1 doubles them, 1:10 is a reverse split, 1:1 withdraws today's split
        #[arg(value_name = "NEW:OLD")]
        #[serde(skip)]
        ratio: String,
    },
    /// Pays cash on the next day for each share that is held at the close
    Dividend {
        /// The symbol
        symbol: String,
        /// Amount for each share, such as 0.25; 0 withdraws today's dividend
        #[arg(allow_negative_numbers = true)]
        #[serde(rename = "per_share")]
        amount: String,
    },
    /// Gives a symbol another name from the next day on: holdings, price and limits follow it
    Rename {
        /// The symbol
        symbol: String,
        /// Its new name; its present one withdraws today's rename or delist
        #[arg(value_name = "NEW")]
        to: String,
    },
    /// Removes a symbol and all its shares from the next day on, and pays its holders
    Delist {
        /// The symbol
        symbol: String,
        /// Cash for each share that is held at the close, such as 12.50; 0 if the shares have no value
        #[arg(allow_negative_numbers = true, value_name = "AMOUNT")]
        per_share: String,
    },
    /// Agrees to the request of another operator, which then takes effect
    Approve {
        /// The request's number, as `requests` shows it
        #[serde(rename = "request")]
        id: String,
    },
    /// Ends a request without effect; also your own
    Decline {
        /// The request's number, as `requests` shows it
        #[serde(rename = "request")]
        id: String,
    },
}

fn opposite<S: Serializer>(flag: &bool, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_bool(!flag)
}

#[derive(Subcommand, Debug)]
pub enum Look {
    /// Lists the requests that wait for a second person
    Requests,
    /// Lists the day's acts: who did what, when and why
    History {
        /// Only the newest N
        #[arg(long, value_name = "N")]
        last: Option<usize>,
        /// Read this day (name or directory) from the logs on this host; the venue need not run
        #[arg(long)]
        day: Option<String>,
    },
    /// Lists the sessions: who is logged in, from where, since when
    Who,
    /// Lists symbols, firms, accounts, or halts and calls, as they are now
    List {
        /// What to list
        #[arg(value_enum)]
        what: Listed,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Listed {
    Symbols,
    Firms,
    Accounts,
    Halts,
}

#[derive(Args, Debug, Serialize)]
#[group(required = true, multiple = false)]
pub struct Scope {
    /// The symbol
    pub symbol: Option<String>,
    /// The whole market
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub market: bool,
}

/// One match by its number, or those of a symbol by time and price.
#[derive(Args, Debug, Serialize)]
#[serde(tag = "act", rename = "bust")]
pub struct Bust {
    /// The match number, as reports and the feed have it
    #[arg(value_name = "MATCH", allow_negative_numbers = true, required_unless_present = "symbol")]
    #[arg(conflicts_with_all = ["symbol", "from", "to", "below", "above", "dry_run"])]
    pub number: Option<String>,
    /// Instead of one match: those of this symbol from --from to --to, as one act
    #[arg(long, requires_all = ["from", "to"])]
    pub symbol: Option<String>,
    /// The venue's time, such as 10:31:05 or 10:31:05.250, or RFC 3339
    #[arg(long, value_name = "TIME")]
    pub from: Option<String>,
    /// The same; 10:31:05 includes its whole second, and 10:31 its whole minute
    #[arg(long, value_name = "TIME")]
    pub to: Option<String>,
    /// Only matches below this price
    #[arg(long, value_name = "PRICE")]
    pub below: Option<String>,
    /// Only matches above this price; with --below, those of either
    #[arg(long, value_name = "PRICE")]
    pub above: Option<String>,
    /// With --symbol: show the matches, and change nothing
    #[arg(long)]
    #[serde(skip)]
    pub dry_run: bool,
}

/// At most one name, with its kind.
#[derive(Args, Debug, Serialize)]
#[group(multiple = false)]
pub struct Flags {
    /// A firm, with all its accounts
    #[arg(long)]
    pub firm: Option<String>,
    /// An account
    #[arg(long)]
    pub account: Option<String>,
    /// A session
    #[arg(long)]
    pub user: Option<String>,
    /// A symbol
    #[arg(long)]
    pub symbol: Option<String>,
    /// The whole market
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub market: bool,
}

#[derive(Args, Debug, Serialize)]
#[command(allow_negative_numbers = true, group = ArgGroup::new("what").required(true))]
pub struct Transfer {
    /// The account
    pub account: String,
    /// Amount of cash, such as 100.00
    #[arg(long, value_name = "AMOUNT", group = "what", conflicts_with = "symbol")]
    #[serde(skip)]
    pub cash: Option<String>,
    /// Number of shares
    #[arg(long, value_name = "N", group = "what", requires = "symbol")]
    #[serde(skip)]
    pub shares: Option<String>,
    /// Symbol of the shares
    #[arg(long)]
    pub symbol: Option<String>,
    /// Your reference, at most 48 characters. A second transfer with it changes nothing. Without it,
    /// a transfer that equals an earlier one is refused
    #[arg(long, value_name = "TEXT")]
    pub id: Option<String>,
}

/// An option that is named after a key of the configuration also takes the key's own spelling: `--price_max`.
pub fn with_key_alias(option: Arg) -> Arg {
    let key = option.get_id().clone();
    if key.as_str().contains('_') { option.alias(clap::builder::Str::from(key)) } else { option }
}

#[derive(Subcommand, Debug)]
pub enum Add {
    /// Adds a firm
    Firm(NewFirm),
    /// Adds an account, without cash and shares
    Account(NewAccount),
    /// Adds a session, and prints its key once
    Session(NewSession),
    /// Adds a symbol, of which nobody has shares yet
    Symbol(NewSymbol),
}

#[derive(Args, Debug, Serialize)]
pub struct MemberLimits {
    /// Firm or account: shares of an order
    #[arg(long, value_name = "SHARES")]
    order_quantity_max: Option<String>,
    /// Firm or account: price x shares of an order
    #[arg(long, value_name = "AMOUNT")]
    order_notional_max: Option<String>,
    /// Firm or account: shares of one symbol that are executed today or open
    #[arg(long, value_name = "SHARES")]
    day_shares_max: Option<String>,
    /// Firm or account: open orders
    #[arg(long, value_name = "ORDERS")]
    open_orders_max: Option<String>,
    /// Firm or account: distance of a limit price from the price of record
    #[arg(long, value_name = "PERCENT")]
    collar_percent: Option<String>,
}

#[derive(Args, Debug, Serialize)]
pub struct SessionLimits {
    /// Session: messages per second
    #[arg(long, value_name = "N")]
    rate: Option<String>,
    /// Session: messages at once
    #[arg(long, value_name = "N")]
    burst: Option<String>,
}

#[derive(Args, Debug, Serialize)]
pub struct SymbolLimits {
    /// Symbol: the middle of the band
    #[arg(long, value_name = "PRICE")]
    reference: Option<String>,
    /// Symbol: distance of a limit price from the reference price
    #[arg(long, value_name = "PERCENT")]
    band_percent: Option<String>,
    /// Symbol: lowest limit price
    #[arg(long, value_name = "PRICE")]
    price_min: Option<String>,
    /// Symbol: highest limit price
    #[arg(long, value_name = "PRICE")]
    price_max: Option<String>,
}

// The hidden options are keys that no act can set. `config::added` says what to do instead.

#[derive(Args, Debug, Serialize)]
#[command(mut_args = with_key_alias, allow_negative_numbers = true)]
pub struct NewFirm {
    /// 1 to 4 characters of A-Z and 0-9
    pub name: String,
    #[command(flatten)]
    #[serde(flatten)]
    limits: MemberLimits,
    /// Self-match prevention of orders that ask for none: none (default), newest, oldest, both, decrement
    #[arg(long, value_name = "MODE")]
    self_match: Option<String>,
    #[arg(long, hide = true)]
    restricted: Option<String>,
}

#[derive(Args, Debug, Serialize)]
#[command(mut_args = with_key_alias, allow_negative_numbers = true)]
pub struct NewAccount {
    /// 1 to 4 characters of A-Z and 0-9, or its number of up to 20
    pub name: String,
    /// Its firm (required)
    #[arg(long)]
    firm: Option<String>,
    #[command(flatten)]
    #[serde(flatten)]
    limits: MemberLimits,
    /// It cannot trade before `rialto admin verify`
    #[arg(long)]
    #[serde(skip)]
    pub unverified: bool,
    #[arg(long, hide = true, conflicts_with = "unverified")]
    verified: Option<bool>,
    #[arg(long, hide = true)]
    cash: Option<String>,
    #[arg(long, hide = true)]
    shares: Option<String>,
    #[arg(long, hide = true)]
    positions: Option<String>,
    #[arg(long, hide = true)]
    restricted: Option<String>,
}

#[derive(Args, Debug, Serialize)]
#[command(allow_negative_numbers = true)]
pub struct NewSession {
    /// 1 to 6 characters of A-Z and 0-9
    pub user: String,
    /// Its firm (required)
    #[arg(long)]
    firm: Option<String>,
    /// Its default account (required)
    #[arg(long)]
    account: Option<String>,
    /// Sources that may log in, at most 8: 10.0.0.7,10.1.0.0/16 (required)
    #[arg(long, value_name = "NETWORKS", value_delimiter = ',')]
    allow: Option<Vec<String>>,
    #[command(flatten)]
    #[serde(flatten)]
    limits: SessionLimits,
    /// For a gateway of `rialto serve`, which derives the key from gateway.services_key; no key is shown
    #[arg(long)]
    services: bool,
    #[arg(long, hide = true)]
    key: Option<String>,
}

#[derive(Args, Debug, Serialize)]
#[command(mut_args = with_key_alias, allow_negative_numbers = true)]
pub struct NewSymbol {
    /// 1 to 8 characters, such as BRK.B
    pub name: String,
    /// Price step [default: 0.01]
    #[arg(long, value_name = "PRICE")]
    tick: Option<String>,
    /// Order quantities are multiples of this [default: 1]
    #[arg(long, value_name = "SHARES")]
    lot: Option<String>,
    /// How far market orders trade from the best price [default: 5.00]
    #[arg(long, value_name = "PRICE")]
    protection: Option<String>,
    #[command(flatten)]
    #[serde(flatten)]
    limits: SymbolLimits,
    #[arg(long, hide = true)]
    ticks: Option<String>,
}
