//! The closed `Deed` of 0.3.0.

#[cfg(doc)]
use crate::act::SERVICES_KEY_NUMBER;
use crate::act::{
    self, Allow, Bounds, FirmName, Limit, Packed, Party, Prevention, ShortTest, Standing, Target,
    TransferId,
};
use crate::day::closing::Setting;
use rialto_base::types::*;

/// What an act asks for, as far as rialto 0.3.0 knows it. [`open::Deed`](act::Deed) has all deeds and fields.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deed {
    /// Refuses new orders and replaces. Cancels still work, and resting orders stay.
    Halt {
        /// A symbol or the market.
        target: Target,
        /// ITCH reason for the feed; may be blank.
        code: Alpha<4>,
    },
    /// Ends a halt.
    Resume {
        /// A symbol or the market. A symbol that is halted itself stays halted when the market resumes.
        target: Target,
    },
    /// Closes the market for the rest of the day, whatever its hours say.
    Close {},
    /// Adds a firm.
    AddFirm {
        /// Its name.
        firm: FirmName,
        /// Its limits.
        bounds: Bounds,
        /// For its orders that ask for none.
        prevention: Prevention,
    },
    /// Adds an account without cash and shares.
    AddAccount {
        /// Its name.
        account: AccountName,
        /// Its firm.
        firm: FirmName,
        /// Its limits.
        bounds: Bounds,
        /// False: it cannot trade before `Verify`.
        verified: bool,
    },
    /// Adds a session.
    AddSession {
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
    },
    /// Adds a symbol with one tick. Prices are in 1/10,000.
    AddSymbol {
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
        /// How far market orders trade from the best opposite price.
        protection: u32,
        /// [`Limit::Band`].
        band: u32,
        /// [`Limit::Reference`].
        reference: Price,
    },
    /// Marks an account as verified, or as not verified. The record says by whom and when.
    Verify {
        /// The account.
        account: AccountName,
        /// False: it cannot trade.
        verified: bool,
    },
    /// Adds cash or shares to an account.
    Deposit {
        /// The account.
        account: AccountName,
        /// Of the shares; blank for cash.
        symbol: Symbol,
        /// Shares, or cash in 1/10,000.
        amount: u64,
        /// A second transfer with this id changes nothing.
        id: TransferId,
    },
    /// Takes free cash or free shares from an account.
    Withdraw {
        /// The account.
        account: AccountName,
        /// Of the shares; blank for cash.
        symbol: Symbol,
        /// Shares, or cash in 1/10,000.
        amount: u64,
        /// A second transfer with this id changes nothing.
        id: TransferId,
    },
    /// The kill switch: ends the sessions of a firm, and refuses its logins.
    Block {
        /// The firm.
        firm: FirmName,
        /// Its orders are canceled, too.
        cancel: bool,
        /// The firm stops itself.
        own: bool,
    },
    /// Lets a firm log in again.
    Unblock {
        /// The firm.
        firm: FirmName,
        /// It ends only the firm's own block.
        own: bool,
    },
    /// Cancels the orders that rest now.
    Cancel {
        /// Whose, or of which symbol.
        target: Target,
    },
    /// Replaces the key of a session, and ends its login.
    NewKey {
        /// The session.
        user: User,
        /// The number from which gateways derive the key: the time of the act, so that none is used twice. From core
        /// version 4 on it is combined with what the sender wrote (`acts.md`, Keys). Send 0.
        key: u64,
    },
    /// Ends the login of a session. It may log in again.
    Disconnect {
        /// The session.
        user: User,
    },
    /// Sets a limit. Resting orders stay.
    SetLimit {
        /// Whose.
        target: Target,
        /// Which.
        limit: Limit,
        /// In the limit's unit; 0 removes it.
        value: u64,
        /// The member's own limit, which applies beside the venue's.
        own: bool,
    },
    /// Forbids or allows a symbol. Resting orders stay.
    Restrict {
        /// A firm or an account.
        target: Target,
        /// The symbol.
        symbol: Symbol,
        /// True forbids it.
        on: bool,
        /// The member's own restriction, which applies beside the venue's.
        own: bool,
    },
    /// Sets the self-match prevention of a firm's orders that ask for none.
    SetPrevention {
        /// The firm.
        firm: FirmName,
        /// The default.
        prevention: Prevention,
    },
    /// From the next day on, `old` shares are `new` shares. It replaces an earlier split of the day.
    Split {
        /// The symbol.
        symbol: Symbol,
        /// 1 to 10,000.
        new: u32,
        /// 1 to 10,000.
        old: u32,
    },
    /// Who holds the symbol at the close gets cash on the next day. It replaces an earlier dividend of the day.
    Dividend {
        /// The symbol.
        symbol: Symbol,
        /// For each share before any split, in 1/10,000.
        per_share: Price,
    },
    /// The second person agrees.
    Approve {
        /// Number of the request.
        request: Seq,
    },
    /// Any operator ends a request.
    Decline {
        /// Number of the request.
        request: Seq,
    },
    /// Asks for limits and their use. It changes nothing and has no record.
    Show {
        /// Whose.
        target: Target,
    },
    /// Begins a call that lasts until `Uncross`, or until the closing call.
    Call {
        /// The symbol.
        symbol: Symbol,
    },
    /// Ends a symbol's call with its auction.
    Uncross {
        /// The symbol.
        symbol: Symbol,
    },
    /// Halts the market as if its index had reached a level.
    Breaker {
        /// 1 to 3.
        level: u8,
    },
    /// Takes a match of this day back.
    Bust {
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
    },
}

/// Writes both conversions. `and` names a field that only the open deed has, and its value in a released one.
macro_rules! conversions {
    ($($name:ident { $($field:ident),* } $(and $added:ident = $none:expr)?;)*) => {
        impl From<Deed> for act::Deed {
            fn from(deed: Deed) -> act::Deed {
                match deed {
                    $( Deed::$name { $($field,)* } => act::Deed::$name { $($field,)* $($added: $none,)? }, )*
                }
            }
        }

        impl act::Deed {
            /// The same without the fields that 0.3.0 lacks; `None` for a deed that it does not know.
            pub fn released(&self) -> Option<Deed> {
                match *self {
                    $( act::Deed::$name { $($field,)* .. } => Some(Deed::$name { $($field,)* }), )*
                    _ => None,
                }
            }
        }
    };
}

conversions! {
    Halt { target, code };
    Resume { target };
    Close {};
    AddFirm { firm, bounds, prevention };
    AddAccount { account, firm, bounds, verified } and number = AccountNumber::NONE;
    AddSession { user, firm, account, rate, burst, allow, key };
    AddSymbol { symbol, tick, lot, price_min, price_max, protection, band, reference };
    Verify { account, verified };
    Deposit { account, symbol, amount, id };
    Withdraw { account, symbol, amount, id };
    Block { firm, cancel, own };
    Unblock { firm, own };
    Cancel { target };
    NewKey { user, key };
    Disconnect { user };
    SetLimit { target, limit, value, own };
    Restrict { target, symbol, on, own };
    SetPrevention { firm, prevention };
    Split { symbol, new, old };
    Dividend { symbol, per_share };
    Approve { request } and standing = Standing::NONE;
    Decline { request };
    Show { target };
    Call { symbol };
    Uncross { symbol };
    Breaker { level };
    Bust { number, symbol, price, quantity, buyer, seller } and standing = Standing::NONE;
}

impl Deed {
    fn open(&self) -> act::Deed {
        (*self).into()
    }

    /// For an open deed whose variant 0.3.0 has.
    fn of(deed: act::Deed) -> Deed {
        deed.released().expect("0.3.0 has this deed")
    }

    /// Its bytes.
    pub fn pack(&self) -> Packed {
        self.open().pack()
    }

    /// Sets the number of the key that the deed makes, if it makes one.
    pub fn set_key(&mut self, number: u64) {
        let mut deed = self.open();
        deed.set_key(number);
        *self = Deed::of(deed);
    }

    /// True when it adds a session for the services.
    pub fn adds_services_session(&self) -> bool {
        self.open().adds_services_session()
    }

    /// True for what moves money or cannot be undone.
    pub fn needs_second(&self) -> bool {
        self.open().needs_second()
    }

    /// True for what stops something.
    pub fn stops(&self) -> bool {
        self.open().stops()
    }

    /// The standing deed for `venue.short_test_percent`, in 1/10,000 %.
    pub fn short_test_percent(percent: u32) -> Deed {
        Deed::of(act::Deed::short_test_percent(percent))
    }

    /// The standing deed with which a symbol begins a day in the state `test`.
    pub fn standing_short_test(symbol: Symbol, test: ShortTest) -> Deed {
        Deed::of(act::Deed::standing_short_test(symbol, test))
    }

    /// The arguments of a [`Deed::standing_short_test`] that is not `Off`; `None` for any other deed.
    pub fn as_short_test(&self) -> Option<(Symbol, ShortTest)> {
        self.open().as_short_test()
    }

    /// [`act::Deed::rename`].
    #[doc(hidden)]
    pub fn rename(
        &mut self,
        symbol_of: impl Fn(Symbol) -> Option<Symbol>,
        account_of: impl Fn(AccountName) -> AccountName,
    ) -> bool {
        let mut deed = self.open();
        let stays = deed.rename(symbol_of, account_of);
        *self = Deed::of(deed);
        stays
    }
}

impl std::fmt::Display for Deed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.open().fmt(f)
    }
}

/// Sums over the id of a deposit or a withdrawal, and over the whole deed; `None` for other deeds. Genesis has these
/// of earlier days.
pub fn transfer_marks(deed: &Deed) -> Option<[u64; 2]> {
    deed.open().transfer_marks()
}

impl Packed {
    /// [`Packed::open`] as a released deed; also `None` for a deed that 0.3.0 does not know.
    pub fn deed(&self) -> Option<Deed> {
        self.open()?.released()
    }
}

impl Bounds {
    /// [`Bounds::set_limits`] as released deeds.
    pub fn deeds(self, target: Target) -> impl Iterator<Item = Deed> {
        self.set_limits(target).map(Deed::of)
    }
}

impl Setting {
    /// [`Setting::set_by`] for a released deed.
    pub fn of(deed: &Deed) -> Option<(Setting, u64)> {
        Setting::set_by(&deed.open())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each number, with zeros and with one other byte at each place.
    #[test]
    fn the_view_has_exactly_the_deeds_that_core_version_3_takes() {
        let mut kinds = std::collections::BTreeSet::new();
        for number in 0..=u8::MAX {
            for first in [0, 1, b'M', b'N', b'S'] {
                for at in 2..Packed::BYTES {
                    for byte in [0, 1] {
                        let mut bytes = [0; Packed::BYTES];
                        bytes[at] = byte;
                        bytes[..2].copy_from_slice(&[number, first]);
                        let Some(deed) = Packed(bytes).open() else { continue };
                        let view = deed.released();
                        assert_eq!(deed.has_released_kind(), view.is_some(), "{deed:?}");
                        assert_eq!(
                            deed.is_released(),
                            view.map(act::Deed::from) == Some(deed),
                            "{deed:?}"
                        );
                        kinds.insert((number, deed.is_released()));
                    }
                }
            }
        }
        for kind in
            [(5, true), (5, false), (21, true), (21, false), (27, true), (27, false), (28, false)]
        {
            assert!(kinds.contains(&kind), "{kind:?} was not tried");
        }
    }
}
