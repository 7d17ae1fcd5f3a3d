//! Deeds: everything that an act can ask for, and its 80 bytes in a log.
//!
//! The bytes are the deed's number, then its fields in their order, then zeros. Deeds name things by name, so they mean
//! the same on the next day.

use super::busts::{MatchRange, Standing};
use super::short_test::ShortTest;
use super::values::*;
use crate::layout::{Field, Value};
use crate::rules::Rules;
use rialto_base::types::*;

/// A deed as it stands in a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Packed(pub [u8; Packed::BYTES]);

macro_rules! deeds {
    ($($(#[$meta:meta])* $number:literal $name:ident { $($(#[$about:meta])* $field:ident: $ty:ty,)* })*) => {
        /// What an act asks for. `own` is true in the deeds of a member's risk officer. The exchange sets it and `key`,
        /// whatever the sender wrote; [`SERVICES_KEY_NUMBER`] in `AddSession` stays, and `NewKey` has its own rule.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[non_exhaustive]
        pub enum Deed {
            $( $(#[$meta])* $name { $( $(#[$about])* $field: $ty, )* }, )*
        }

        $( const _: () = assert!(0 $(+ <$ty as Field>::SIZE)* < Packed::BYTES); )*

        impl Deed {
            /// Its bytes.
            pub fn pack(&self) -> Packed {
                let mut bytes = [0; Packed::BYTES];
                match *self { $( Deed::$name { $($field,)* } => {
                    bytes[0] = $number;
                    let _at = 1;
                    $(
                        $field.put(&mut bytes[_at..]);
                        let _at = _at + <$ty as Field>::SIZE;
                    )*
                } )* }
                Packed(bytes)
            }
        }

        impl Packed {
            /// Bytes of every deed.
            pub const BYTES: usize = 80;

            /// The first byte of each kind of deed, and its name.
            pub const KINDS: &'static [(u8, &'static str)] = &[$(($number, stringify!($name))),*];

            /// The deed; `None` for bytes that [`Deed::pack`] does not make.
            #[inline(never)]
            pub fn open(&self) -> Option<Deed> {
                let deed = match self.0[0] {
                    $( $number => {
                        let _at = 1;
                        $(
                            let $field = <$ty as Field>::get(&self.0[_at..])?;
                            let _at = _at + <$ty as Field>::SIZE;
                        )*
                        Deed::$name { $($field,)* }
                    } )*
                    _ => return None,
                };
                (deed.pack() == *self).then_some(deed)
            }
        }
    };
}

deeds! {
    /// Refuses new orders and replaces. Cancels still work, and resting orders stay.
    1 Halt {
        /// A symbol or the market.
        target: Target,
        /// ITCH reason for the feed; may be blank.
        code: Alpha<4>,
    }
    /// Ends a halt.
    2 Resume {
        /// A symbol or the market. A symbol that is halted itself stays halted when the market resumes.
        target: Target,
    }
    /// Closes the market for the rest of the day, whatever its hours say.
    3 Close {}
    /// Adds a firm.
    4 AddFirm {
        /// Its name.
        firm: FirmName,
        /// Its limits.
        bounds: Bounds,
        /// For its orders that ask for none.
        prevention: Prevention,
    }
    /// Adds an account without cash and shares.
    5 AddAccount {
        /// Its name.
        account: AccountName,
        /// Its firm.
        firm: FirmName,
        /// Its limits.
        bounds: Bounds,
        /// False: it cannot trade before `Verify`.
        verified: bool,
        /// What people call it; [`Alpha::NONE`] = it has only its name.
        number: AccountNumber,
    }
    /// Adds a session.
    6 AddSession {
        /// Its user.
        user: User,
        /// Its firm.
        firm: FirmName,
        /// Its default account.
        account: AccountName,
        /// Messages per second, at least 1.
        rate: u32,
        /// Messages at once, at least 1.
        burst: u32,
        /// Sources that may log in.
        allow: Allow,
        /// As in `NewKey`, or [`SERVICES_KEY_NUMBER`].
        key: u64,
    }
    /// Adds a symbol with one tick. Prices are in 1/10,000.
    7 AddSymbol {
        /// Its name.
        symbol: Symbol,
        /// Price step.
        tick: u32,
        /// Order quantities are multiples of this.
        lot: u32,
        /// Lowest limit price that any band may have.
        price_min: Price,
        /// Highest limit price that any band may have.
        price_max: Price,
        /// How far market orders trade from the best opposite price, or `SymbolSpec::DEFAULT_PROTECTION`.
        protection: u32,
        /// [`Limit::Band`].
        band: u32,
        /// [`Limit::Reference`].
        reference: Price,
    }
    /// Marks an account as verified, or as not verified. The record says by whom and when.
    8 Verify {
        /// The account.
        account: AccountName,
        /// False: it cannot trade.
        verified: bool,
    }
    /// Adds cash or shares to an account.
    9 Deposit {
        /// The account.
        account: AccountName,
        /// Of the shares; blank for cash.
        symbol: Symbol,
        /// Shares, or cash in 1/10,000.
        amount: u64,
        /// A second transfer with this id changes nothing.
        id: TransferId,
    }
    /// Takes free cash or free shares from an account.
    10 Withdraw {
        /// The account.
        account: AccountName,
        /// Of the shares; blank for cash.
        symbol: Symbol,
        /// Shares, or cash in 1/10,000.
        amount: u64,
        /// A second transfer with this id changes nothing.
        id: TransferId,
    }
    /// The kill switch: ends the sessions of a firm, and refuses its logins.
    11 Block {
        /// The firm.
        firm: FirmName,
        /// Its orders are canceled, too.
        cancel: bool,
        /// The firm stops itself.
        own: bool,
    }
    /// Lets a firm log in again.
    12 Unblock {
        /// The firm.
        firm: FirmName,
        /// It ends only the firm's own block.
        own: bool,
    }
    /// Cancels the orders that rest now.
    13 Cancel {
        /// Whose, or of which symbol.
        target: Target,
    }
    /// Replaces the key of a session, and ends its login.
    14 NewKey {
        /// The session.
        user: User,
        /// The number from which gateways derive the key: the time of the act, so that none is used twice. From core
        /// version 4 on it is combined with what the sender wrote (`acts.md`, Keys). Send 0.
        key: u64,
    }
    /// Ends the login of a session. It may log in again.
    15 Disconnect {
        /// The session.
        user: User,
    }
    /// Sets a limit. Resting orders stay.
    16 SetLimit {
        /// Whose.
        target: Target,
        /// Which.
        limit: Limit,
        /// In the limit's unit; 0 removes it.
        value: u64,
        /// The member's own limit, which applies beside the venue's.
        own: bool,
    }
    /// Forbids or allows a symbol. Resting orders stay.
    17 Restrict {
        /// A firm or an account.
        target: Target,
        /// The symbol.
        symbol: Symbol,
        /// True forbids it.
        on: bool,
        /// The member's own restriction, which applies beside the venue's.
        own: bool,
    }
    /// Sets the self-match prevention of a firm's orders that ask for none.
    18 SetPrevention {
        /// The firm.
        firm: FirmName,
        /// The default.
        prevention: Prevention,
    }
    /// From the next day on, `old` shares are `new` shares. It replaces an earlier split of the day.
    19 Split {
        /// The symbol.
        symbol: Symbol,
        /// 1 to 10,000.
        new: u32,
        /// 1 to 10,000.
        old: u32,
    }
    /// Who holds the symbol at the close gets cash on the next day. It replaces an earlier dividend of the day.
    20 Dividend {
        /// The symbol.
        symbol: Symbol,
        /// For each share before any split, in 1/10,000.
        per_share: Price,
    }
    /// The second person agrees.
    21 Approve {
        /// Number of the request.
        request: Seq,
        /// For a bust: newer than that of the request. [`Standing::NONE`] keeps that one.
        standing: Standing,
    }
    /// Any operator ends a request.
    22 Decline {
        /// Number of the request.
        request: Seq,
    }
    /// Asks for limits and their use. It changes nothing and has no record.
    23 Show {
        /// Whose.
        target: Target,
    }
    /// Begins a call that lasts until `Uncross`, or until the closing call.
    24 Call {
        /// The symbol.
        symbol: Symbol,
    }
    /// Ends a symbol's call with its auction.
    25 Uncross {
        /// The symbol.
        symbol: Symbol,
    }
    /// Halts the market as if its index had reached a level.
    26 Breaker {
        /// 1 to 3.
        level: u8,
    }
    /// Takes a match of this day back.
    27 Bust {
        /// Its number.
        number: MatchNumber,
        /// Its symbol.
        symbol: Symbol,
        /// Its price.
        price: Price,
        /// Its shares.
        quantity: Quantity,
        /// Who bought.
        buyer: Party,
        /// Who sold.
        seller: Party,
        /// The price of record if this match has the present one.
        standing: Standing,
    }
    /// Takes the end off a symbol's call, or begins one without an end. It lasts until `Uncross`, also over night.
    28 Hold {
        /// The symbol.
        symbol: Symbol,
    }
    /// Sets the price of record. The exchange also says this deed after each bust, without a record.
    29 Price {
        /// The symbol.
        symbol: Symbol,
        /// In 1/10,000. After a bust 0 = the symbol has none.
        price: Price,
        /// After a bust: the match that has this price. 0 = an operator has set it. Send 0.
        source: MatchNumber,
    }
    /// Takes back several matches of one symbol. The admin port then sends a `BustPart` for each.
    30 BustRange {
        /// Which, and how far the exchange has come.
        range: MatchRange,
        /// What stands before its first match.
        standing: Standing,
    }
    /// The next match of the `BustRange` that is under way. It has no operator and no record. Its act's id is the number of
    /// the match before, and the exchange ignores it unless that is the last one that it has taken.
    31 BustPart {
        /// Its number.
        number: MatchNumber,
        /// Its price.
        price: Price,
        /// Its shares.
        quantity: Quantity,
        /// Who bought.
        buyer: Party,
        /// Who sold.
        seller: Party,
        /// As in `Bust`.
        standing: Standing,
    }
    /// Starts or ends the price test for short sales. The exchange also says this deed on the feed, without a record.
    32 ShortTest {
        /// The symbol.
        symbol: Symbol,
        /// An act cannot ask for `Continues`.
        test: ShortTest,
        /// Of the symbol, on the feed. Send 0.
        locate: Locate,
    }
    /// From the next day on the symbol has another name. It replaces an earlier `Rename` or `Delist` of the day.
    33 Rename {
        /// The symbol.
        symbol: Symbol,
        /// Its new name; its present one changes nothing.
        to: Symbol,
    }
    /// From the next day on the symbol does not exist, and nobody has shares of it. It replaces an earlier `Rename` or `Delist`
    /// of the day.
    34 Delist {
        /// The symbol.
        symbol: Symbol,
        /// Cash for each share that is held at the close, in 1/10,000.
        per_share: Price,
    }
    /// Tells the feed a price of record that its trades do not show: after a repair or a self-match. Only the exchange says
    /// this deed, without a record. As an act it is unreadable.
    35 PriceOfRecord {
        /// The symbol.
        symbol: Symbol,
        /// In 1/10,000; 0 = the symbol has none.
        price: Price,
        /// Of the symbol.
        locate: Locate,
        /// The feed says it with a cross type of the standard. From core version 7 on.
        is_standard: bool,
    }
    /// Tells the feed when a symbol with a timetable has its next auction. Only the exchange says this deed, without a record.
    /// As an act it is unreadable.
    36 NextAuction {
        /// The symbol.
        symbol: Symbol,
        /// The time of the timetable, without the random part; 0 = the day has no further auction, or the symbol is held.
        at: Nanos,
        /// The same in seconds since the midnight of the feed's timestamps.
        seconds: u32,
        /// Of the symbol.
        locate: Locate,
    }
    /// Ends the rights of an operator or a risk officer for good, and that person's requests.
    37 Revoke {
        /// The person.
        operator: Operator,
    }
    /// Replaces the key of a session with an overlap: its login goes on, and the old key works until the day ends.
    38 RotateKey {
        /// The session.
        user: User,
        /// As in `NewKey`.
        key: u64,
    }
}

layout! {
    /// One side of a match, as its Executed says.
    pub struct Party: 22 {
        /// What it paid, in 1/10,000; below 0 = rebate.
        0 fee: i64,
        /// Client's reference of the order.
        8 urn: Urn,
        /// Account.
        12 account: AccountName,
        /// Session.
        16 user: User,
    }
}

nested!(Party);

/// That of `Bust`.
const LAST_NUMBER_OF_VERSION_3: u8 = 27;

/// In place of the number of a key: the session's key comes from `gateway.services_key`. No act has this time.
pub const SERVICES_KEY_NUMBER: u64 = u64::MAX;

impl Deed {
    /// Sets the number of the key that the deed makes, if it makes one.
    pub fn set_key(&mut self, number: u64) {
        match self {
            Deed::AddSession { key: SERVICES_KEY_NUMBER, .. } => {}
            Deed::NewKey { key, .. }
            | Deed::RotateKey { key, .. }
            | Deed::AddSession { key, .. } => *key = number,
            _ => {}
        }
    }

    /// True when it adds a session for the services.
    pub fn adds_services_session(&self) -> bool {
        matches!(self, Deed::AddSession { key: SERVICES_KEY_NUMBER, .. })
    }

    /// True for what moves money or cannot be undone. What stops trading at once never waits.
    pub fn needs_second(&self) -> bool {
        use Deed::*;
        matches!(
            self,
            Close {}
                | AddFirm { .. }
                | AddAccount { .. }
                | AddSession { .. }
                | AddSymbol { .. }
                | Deposit { .. }
                | Withdraw { .. }
                | Split { .. }
                | Dividend { .. }
                | Rename { .. }
                | Delist { .. }
                | Bust { .. }
                | BustRange { .. }
                | Price { .. }
        )
    }

    /// True for what stops something: the last places of the journal are kept for these.
    pub fn stops(&self) -> bool {
        use Deed::*;
        matches!(
            self,
            Halt { .. }
                | Block { .. }
                | Cancel { .. }
                | NewKey { .. }
                | Disconnect { .. }
                | Breaker { .. }
                | Hold { .. }
        )
    }

    /// True when core version 3 has a deed of this kind, perhaps with fewer fields.
    pub(crate) fn has_kind_of_version_3(&self) -> bool {
        self.pack().0[0] <= LAST_NUMBER_OF_VERSION_3
    }

    /// True when core version 3 has all of it. A day of that version takes no other deed.
    pub fn fits_version_3(&self) -> bool {
        match *self {
            Deed::AddAccount { number, .. } => number == AccountNumber::NONE,
            Deed::Approve { standing, .. } | Deed::Bust { standing, .. } => {
                standing == Standing::NONE
            }
            _ => self.has_kind_of_version_3(),
        }
    }

    /// True when a day with these rules has this deed.
    pub fn fits(&self, rules: Rules) -> bool {
        match self {
            Deed::Revoke { .. } | Deed::RotateKey { .. } => {
                rules.revokes_operators_and_rotates_keys()
            }
            _ => rules.price_of_record() || self.fits_version_3(),
        }
    }

    /// True when a day with these rules reads it as an act.
    pub(crate) fn is_act(&self, rules: Rules) -> bool {
        !matches!(self, Deed::PriceOfRecord { .. } | Deed::NextAuction { .. }) && self.fits(rules)
    }

    /// The deed without the values that the exchange sets, whatever the sender wrote.
    pub fn as_asked(mut self) -> Deed {
        self.set_key(0);
        match &mut self {
            Deed::Block { own, .. }
            | Deed::Unblock { own, .. }
            | Deed::SetLimit { own, .. }
            | Deed::Restrict { own, .. } => *own = false,
            Deed::Price { source, .. } => *source = MatchNumber(0),
            Deed::ShortTest { locate, .. } => *locate = Locate(0),
            Deed::BustRange { range, .. } => *range = range.unbegun(),
            _ => {}
        }
        self
    }

    /// Gives a deed that outlasts its day other names. False if it is about a symbol that gets none.
    pub fn rename(
        &mut self,
        symbol_of: impl Fn(Symbol) -> Option<Symbol>,
        account_of: impl Fn(AccountName) -> AccountName,
    ) -> bool {
        let (target, symbol) = match self {
            Deed::Halt { target, .. } | Deed::SetLimit { target, .. } => (Some(target), None),
            Deed::Restrict { target, symbol, .. } => (Some(target), Some(symbol)),
            Deed::AddSymbol { symbol, .. }
            | Deed::Split { symbol, .. }
            | Deed::Dividend { symbol, .. }
            | Deed::Hold { symbol } => (None, Some(symbol)),
            Deed::Verify { account, .. } => {
                *account = account_of(*account);
                (None, None)
            }
            _ => (None, None),
        };
        let symbol = match target {
            Some(Target::Symbol(symbol)) => Some(symbol),
            Some(Target::Account(account)) => {
                *account = account_of(*account);
                symbol
            }
            _ => symbol,
        };
        symbol.is_none_or(|symbol| symbol_of(*symbol).map(|new| *symbol = new).is_some())
    }
}

impl Bounds {
    /// The deeds that give `target` those of these limits that are set, as the venue's.
    pub fn set_limits(self, target: Target) -> impl Iterator<Item = Deed> {
        let set = Limit::OF_MEMBERS.into_iter().zip(self.0).filter(|&(_, value)| value != 0);
        set.map(move |(limit, value)| Deed::SetLimit { target, limit, value, own: false })
    }
}

impl Field for Packed {
    const SIZE: usize = Packed::BYTES;
    #[inline(always)]
    fn put(self, out: &mut [u8]) {
        self.0.put(out);
    }
    #[inline(always)]
    fn get(bytes: &[u8]) -> Option<Self> {
        Field::get(bytes).map(Packed)
    }
    fn value(self) -> Value {
        self.open().map_or_else(|| self.0.value(), |deed| Value::Text(deed.to_string()))
    }
}
