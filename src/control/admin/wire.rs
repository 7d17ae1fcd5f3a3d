//! The datagrams of the admin port: a head in clear, and a content that `channel` encrypts. `admin.md` has the tables.
//!
//! Consumes and produces bytes. Must not know who may do what.

use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Operator, Packed, Why};
use rialto_exchange::layout;

/// Version of this format.
pub const VERSION: u8 = 2;
/// [`Head::kind`] of a request.
pub const REQUEST: u8 = b'Q';
/// [`Head::kind`] of an answer.
pub const ANSWER: u8 = b'A';
/// Bytes of the cipher's nonce.
pub const NONCE_BYTES: usize = 12;
/// Bytes that encryption adds to a datagram: the client's ephemeral key, the nonce and the tag.
pub const CIPHER_BYTES: usize = 32 + NONCE_BYTES + 16;
/// Longest body. With it a datagram has 1,350 bytes, and passes a tunnel such as WireGuard in one piece.
pub const BODY_BYTES_MAX: usize = 1_350 - Head::SIZE - CIPHER_BYTES;
/// How far the time of a request may be from the venue's wall clock, ns.
pub const WINDOW_NS: u64 = 30_000_000_000;

layout! {
    /// The beginning of every datagram.
    pub struct Head: 56 {
        /// [`VERSION`].
        0 version: u8,
        /// [`REQUEST`] or [`ANSWER`].
        1 kind: u8,
        /// [`Topic`].
        2 topic: u8,
        /// In an answer: [`Denial`], or 0.
        3 denial: u8,
        /// In the answer to a `Deed::Show`: `Refusal`, or 0. With [`Denial::Role`]: the `Roles` that are missing.
        4 refusal: u8,
        /// Zero.
        5 zero: [u8; 3],
        /// Whose key signs the datagram.
        8 operator: Operator,
        /// Id of the day's command log. It is drawn at random, so it also tells venues apart.
        24 day: u64,
        /// The sender's wall clock.
        32 time: Nanos,
        /// Drawn by the client; the answer repeats it.
        40 nonce: u64,
        /// In a request: where the list goes on, 0 = at its beginning. In an answer: the cursor of the next request, 0 =
        /// the list is complete.
        48 cursor: u64,
    }
}

layout! {
    /// The body of a request with [`Topic::Act`]. The venue adds the rest of an `Act`.
    pub struct Wish: 216 {
        /// The operator's id of the act.
        0 id: u64,
        /// What is asked for.
        8 deed: Packed,
        /// The reason.
        88 why: Why,
    }
}

layout! {
    /// The body of the answer to an act, before its `Record`.
    pub struct Settled: 64 {
        /// Its mass cancel: 0 it has none, `R` running, `F` finished, `U` not known.
        0 sweep: u8,
        /// True when `key` is one.
        1 has_key: bool,
        /// Its [`Sequel`]: 0 none, `W` awaited, `U` not known, `X` auction, `L` an account lacks something.
        2 sequel: u8,
        /// Zero.
        3 zero: u8,
        /// Orders that a finished mass cancel has canceled.
        4 canceled: u32,
        /// The session's new key.
        8 key: [u8; 32],
        /// `X`: the auction's shares. `L`: what is missing.
        40 amount: u64,
        /// `L`: of the missing shares; blank for cash.
        48 symbol: Symbol,
        /// `L`: the account.
        56 account: AccountName,
        /// `X`: the auction's price.
        60 price: Price,
    }
}

/// What events behind an act's record say of it: of `Uncross`, and of a bust that is refused with `Lacks`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sequel {
    /// The act has none.
    None,
    /// The events have not come yet.
    Awaited,
    /// The act is older than the venue's last start.
    Unknown,
    /// The auction has made its matches.
    Auction {
        /// Their price; 0 without volume.
        price: Price,
        /// Their shares.
        volume: u64,
    },
    /// The bust is possible when the account has this much more.
    Lacks {
        /// The account.
        account: AccountName,
        /// Of the shares; blank for cash.
        symbol: Symbol,
        /// Shares, or cash in 1/10,000.
        amount: u64,
    },
}

impl Settled {
    /// One that says `sequel`, and nothing else.
    pub fn after(sequel: Sequel) -> Settled {
        let none = Settled {
            sweep: 0,
            has_key: false,
            sequel: 0,
            zero: 0,
            canceled: 0,
            key: [0; 32],
            amount: 0,
            symbol: Alpha::BLANK,
            account: Alpha::BLANK,
            price: Price(0),
        };
        match sequel {
            Sequel::None => none,
            Sequel::Awaited => Settled { sequel: b'W', ..none },
            Sequel::Unknown => Settled { sequel: b'U', ..none },
            Sequel::Auction { price, volume: amount } => {
                Settled { sequel: b'X', price, amount, ..none }
            }
            Sequel::Lacks { account, symbol, amount } => {
                Settled { sequel: b'L', account, symbol, amount, ..none }
            }
        }
    }

    /// Reads what [`Settled::after`] has written.
    pub fn sequel(&self) -> Sequel {
        let Settled { amount, symbol, account, price, .. } = *self;
        match self.sequel {
            0 => Sequel::None,
            b'W' => Sequel::Awaited,
            b'X' => Sequel::Auction { price, volume: amount },
            b'L' => Sequel::Lacks { account, symbol, amount },
            _ => Sequel::Unknown,
        }
    }
}

impl Sequel {
    /// As a sentence, for the command line and the page; `None` if there is nothing to say.
    pub fn text(self) -> Option<String> {
        let money = |units| Limit::Reference.value_text(units);
        Some(match self {
            Sequel::None => return None,
            Sequel::Awaited => "The result has not come yet.".into(),
            Sequel::Unknown => {
                "The venue has started again since. The result is in the event log.".into()
            }
            Sequel::Auction { volume: 0, .. } => "The auction had no match.".into(),
            Sequel::Auction { price, volume } => {
                format!("The auction matched {volume} at {}.", money(price.0.into()))
            }
            Sequel::Lacks { account, symbol, amount } => {
                let what = match symbol.is_blank() {
                    true => format!("{} in cash", money(amount)),
                    false => format!("{amount} {symbol}"),
                };
                format!("Account {account} lacks {what}. Deposit that, and ask for the bust again.")
            }
        })
    }
}

/// What a request asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topic {
    /// The day and its state, and the roles of who asks. It needs no [`Head::day`].
    Venue = 1,
    /// An act.
    Act,
    /// The day's records, newest first.
    History,
    /// The requests that wait, oldest first.
    Requests,
    /// The records of the halts in force.
    Halts,
    /// Symbols.
    Symbols,
    /// Firms.
    Firms,
    /// Accounts.
    Accounts,
    /// Sessions.
    Sessions,
    /// The accounts that have a number.
    Numbers,
    /// A block or a revocation for the next day, while no day is open. It needs no [`Head::day`].
    NextDay,
    /// The symbols that are held, or under the price test for short sales.
    Measures,
    /// The shares outstanding of each symbol.
    Outstanding,
    /// This node's role and alarms. Every node answers, and it needs no [`Head::day`].
    Health,
}

impl Topic {
    /// From its byte.
    pub fn from_byte(byte: u8) -> Option<Topic> {
        use Topic::*;
        let all = [
            Venue,
            Act,
            History,
            Requests,
            Halts,
            Symbols,
            Firms,
            Accounts,
            Sessions,
            Numbers,
            NextDay,
            Measures,
            Outstanding,
            Health,
        ];
        all.into_iter().find(|topic| *topic as u8 == byte)
    }
}

/// Why the port did not take a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Denial {
    /// The only answer that is not authenticated. It does not tell strangers which names exist.
    #[error(
        "the venue has no operator with this name and this key, or the key file does not name this venue's key"
    )]
    Key = 1,
    /// The source is not in the operator's `allow` list.
    #[error("this host's address is not in the `allow` list of the operator")]
    Address,
    /// [`Head::time`] is outside [`WINDOW_NS`].
    #[error("the time of the request is more than 30 s from the venue's clock")]
    Time,
    /// [`Head::day`] is not the venue's.
    #[error("the request is for another trading day or another venue")]
    OtherDay,
    /// This node of a cluster does not serve.
    #[error("no node that answered is the leader: see `rialto cluster status`")]
    NotLeader,
    /// The operator's rate is used up.
    #[error("too many requests: an operator may send 100 acts and 2,000 datagrams a second")]
    TooFast,
    /// The day has core version 1 or 2, or the deed is of a later version than the day.
    #[error("this day was begun by an older release: this act is possible from the next day on")]
    OldDay,
    /// The day's Genesis has no room for acts.
    #[error("this day was begun without [admin]: acts are possible from the next day on")]
    NoRoom,
    /// The engine stands before a command that crashed it.
    #[error(
        "the venue is halted before a command that crashed it, and applies nothing: see `rialto void`"
    )]
    Halted,
    /// Signed, but of an unknown topic or with a body that does not fit it.
    #[error("the venue cannot read the request: it may run an older release")]
    Unreadable,
    /// The exchange takes no act after the end of its day.
    #[error(
        "the day has ended: acts are possible again when the next one has begun. `rialto admin block` and `revoke` work now"
    )]
    DayEnded,
    /// The act adds a session for the services.
    #[error("a session for the services needs gateway.services_key in the venue's configuration")]
    NoServicesKey,
    /// An act for the next day could not be written.
    #[error("the venue cannot write the file `night` in the last day's directory: check its disk")]
    NotStored,
    /// An act has revoked the operator.
    #[error("this operator's rights have been revoked")]
    Revoked,
    /// The operator lacks the roles in [`Head::refusal`].
    #[error("the operator lacks a role")]
    Role,
    /// A `Deed::Revoke` names nobody whom the venue knows.
    #[error("the venue has no operator with the name that you want to revoke")]
    NoSuchOperator,
}

impl Denial {
    /// From its byte.
    pub fn from_byte(byte: u8) -> Option<Denial> {
        use Denial::*;
        let all = [
            Key,
            Address,
            Time,
            OtherDay,
            NotLeader,
            TooFast,
            OldDay,
            NoRoom,
            Halted,
            Unreadable,
            DayEnded,
            NoServicesKey,
            NotStored,
            Revoked,
            Role,
            NoSuchOperator,
        ];
        all.into_iter().find(|denial| *denial as u8 == byte)
    }

    /// True when the same request may succeed a moment later.
    pub fn is_passing(self) -> bool {
        matches!(self, Denial::NotLeader | Denial::TooFast)
    }
}

impl Head {
    /// The head of a request for the beginning of a list, without a time yet.
    pub fn request(topic: Topic, operator: Operator, day: u64, nonce: u64) -> Head {
        Head {
            version: VERSION,
            kind: REQUEST,
            topic: topic as u8,
            denial: 0,
            refusal: 0,
            zero: [0; 3],
            operator,
            day,
            time: Nanos(0),
            nonce,
            cursor: 0,
        }
    }

    /// The bytes of this head, and then `body`.
    pub fn with(&self, body: &[u8]) -> Vec<u8> {
        let mut bytes = vec![0; Head::SIZE];
        self.put(&mut bytes);
        bytes.extend_from_slice(body);
        bytes
    }
}

impl Wish {
    /// Its bytes.
    pub fn bytes(&self) -> Vec<u8> {
        let mut bytes = vec![0; Wish::SIZE];
        self.put(&mut bytes);
        bytes
    }

    /// Reads a body, and its deed; `None` unless deed and reason are as this release writes them.
    pub fn read(body: &[u8]) -> Option<(Wish, Deed)> {
        let wish = Wish::get(body).filter(|_| body.len() == Wish::SIZE)?;
        let is_text = Why::new(&wish.why.to_string()) == Some(wish.why);
        Some((
            wish,
            wish.deed.open().filter(|deed| is_text && !matches!(deed, Deed::BustPart { .. }))?,
        ))
    }
}

/// A datagram in its parts. Nothing of it is checked yet: `Channel::open` does that.
pub struct Datagram<'a> {
    /// The head.
    pub head: Head,
    /// The client's public key, which names the channel.
    pub ephemeral: [u8; 32],
    pub(super) nonce: [u8; NONCE_BYTES],
    /// Head and ephemeral key.
    pub(super) clear: &'a [u8],
    /// The encrypted content and its tag.
    pub(super) sealed: &'a [u8],
}

impl<'a> Datagram<'a> {
    /// `None` unless `bytes` are a datagram of this version and this kind.
    pub fn read(bytes: &'a [u8], kind: u8) -> Option<Datagram<'a>> {
        let head = Head::get(bytes).filter(|head| (head.version, head.kind) == (VERSION, kind))?;
        let rest = Some(&bytes[Head::SIZE..]).filter(|rest| rest.len() >= CIPHER_BYTES)?;
        let (&ephemeral, rest) = rest.split_first_chunk()?;
        let (&nonce, sealed) = rest.split_first_chunk()?;
        Some(Datagram {
            head,
            ephemeral,
            nonce,
            clear: &bytes[..Head::SIZE + ephemeral.len()],
            sealed,
        })
    }
}
