//! Whether a deed fits the roster: names, values, room, and what a member's risk officer may do.
//!
//! The checks and their order stand in `acts.md`. Changes nothing. O(symbols) for a symbol's new name, otherwise O(log accounts).

use super::*;
use crate::command::QUANTITY_END;
use crate::ticks::LEVELS_MAX;
use Refusal::*;

/// Both numbers of a split at most.
const SPLIT_MAX: u32 = 10_000;
/// Shares of a lot at most, as in the configuration.
const LOT_MAX: u32 = 100_000;

impl Deed {
    /// The deed for a day with these rules. One that began before core version 7 knows only a fixed protection.
    pub fn under(mut self, rules: Rules) -> Deed {
        if let Deed::AddSymbol { protection: own @ SymbolSpec::DEFAULT_PROTECTION, .. } = &mut self
            && !rules.has_default_guards()
        {
            *own = SymbolSpec::DEFAULT_PROTECTION_MAX;
        }
        self
    }
}

type Verdict = Result<(), Refusal>;

fn ensure(good: bool, otherwise: Refusal) -> Verdict {
    if good { Ok(()) } else { Err(otherwise) }
}

/// A name that people can type and the closing file can hold: printable, without blanks inside, not empty.
fn is_name<const N: usize>(name: Alpha<N>) -> bool {
    let length = name.0.iter().take_while(|byte| byte.is_ascii_graphic()).count();
    length > 0 && name.0[length..].iter().all(|&byte| byte == b' ')
}

/// The largest value of a limit.
fn most(limit: Limit) -> u64 {
    match limit {
        Limit::OrderNotional | Limit::DayShares => u64::MAX,
        Limit::Collar | Limit::Band => WHOLE.into(),
        Limit::Reference | Limit::PriceMin | Limit::PriceMax => Price::MAX.0.into(),
        _ => u32::MAX.into(),
    }
}

fn check_bounds(bounds: Bounds) -> Verdict {
    ensure(Limit::OF_MEMBERS.iter().all(|&limit| bounds.of(limit) <= most(limit)), BadValue)
}

impl Roster {
    /// Whether the risk officer of firm `member` may ask for `deed`. The answer says nothing about other firms' names.
    pub fn permits(&self, member: FirmName, deed: &(impl Copy + Into<Deed>)) -> Verdict {
        let target = match (*deed).into() {
            Deed::Block { firm, .. }
            | Deed::Unblock { firm, .. }
            | Deed::SetPrevention { firm, .. } => Target::Firm(firm),
            Deed::Cancel { target } | Deed::Show { target } | Deed::Restrict { target, .. } => {
                target
            }
            Deed::SetLimit { target, limit, .. } if Limit::OF_MEMBERS.contains(&limit) => target,
            _ => return Err(NotAllowed),
        };
        let firm = self.place(target).ok().and_then(|place| self.firm_of(place));
        ensure(firm.is_some() && firm == self.firm(member), NotAllowed)
    }

    /// Whether `deed` can be applied now, as far as the roster knows.
    pub fn judge(&self, deed: &(impl Copy + Into<Deed>)) -> Verdict {
        self.judge_deed((*deed).into())
    }

    fn judge_deed(&self, deed: Deed) -> Verdict {
        match deed {
            Deed::Halt { target, code } => {
                ensure(
                    matches!(self.place(target)?, Place::Market | Place::Symbol(_)),
                    WrongTarget,
                )?;
                ensure(code.is_blank() || is_name(code), BadValue)
            }
            Deed::Resume { target } => match self.place(target)? {
                Place::Market => ensure(self.halt.is_some(), NotHalted),
                Place::Symbol(locate) => {
                    let otherwise = if self.halt.is_some() { MarketHalted } else { NotHalted };
                    ensure(self.listing(locate).halt.is_some(), otherwise)
                }
                _ => Err(WrongTarget),
            },
            Deed::AddFirm { firm, bounds, .. } => {
                self.judge_name(FIRMS, firm)?;
                check_bounds(bounds)
            }
            Deed::AddAccount { account, firm, bounds, number, .. } => {
                self.judge_name(ACCOUNTS, account)?;
                if number != Alpha::NONE {
                    ensure(is_name(number) && number.0[4] != b' ', BadValue)?;
                    // An account that was removed can come back, with its old letters.
                    let known = (self.numbers.name(number), self.numbers.number(account));
                    ensure(known == (None, None) || known.0 == Some(account), NameTaken)?;
                }
                self.place(Target::Firm(firm))?;
                check_bounds(bounds)
            }
            Deed::AddSession { user, firm, account, rate, burst, allow, .. } => {
                self.judge_name(SESSIONS, user)?;
                let firm = self.firm_of(self.place(Target::Firm(firm))?);
                ensure(firm == self.firm_of(self.place(Target::Account(account))?), OtherFirm)?;
                ensure(rate > 0 && burst > 0 && allow.networks().next().is_some(), BadValue)
            }
            Deed::AddSymbol {
                symbol,
                tick,
                lot,
                price_min,
                price_max,
                protection,
                band,
                reference,
            } => {
                self.judge_name(SYMBOLS, symbol)?;
                ensure(self.others(symbol).all(|other| other.next_name != symbol), NameTaken)?;
                let is_default =
                    protection == SymbolSpec::DEFAULT_PROTECTION && self.has_default_guards;
                let prices = [Price(tick), price_min, price_max, reference];
                let in_range = prices.iter().all(|&price| price <= Price::MAX)
                    && (is_default || protection <= Price::MAX.0)
                    && band <= WHOLE;
                ensure(
                    in_range && tick > 0 && price_min.0 > 0 && (1..=LOT_MAX).contains(&lot),
                    BadValue,
                )?;
                let on_tick = price_min.0.is_multiple_of(tick) && price_max.0.is_multiple_of(tick);
                ensure(
                    on_tick && price_min <= price_max && price_max.0 / tick <= LEVELS_MAX,
                    OffTick,
                )?;
                ensure(band == 0 || reference.0 > 0, NoReference)
            }
            Deed::Verify { account, .. } => self.place(Target::Account(account)).map(drop),
            Deed::Deposit { account, symbol, amount, id }
            | Deed::Withdraw { account, symbol, amount, id } => {
                self.place(Target::Account(account))?;
                ensure(symbol.is_blank() || self.locate(symbol).is_some(), UnknownSymbol)?;
                ensure(amount > 0 && !id.is_blank(), BadValue)
            }
            Deed::Block { firm, .. } | Deed::SetPrevention { firm, .. } => {
                self.place(Target::Firm(firm)).map(drop)
            }
            Deed::Unblock { firm, own } => {
                let firm = &self.firms[usize::from(self.firm(firm).ok_or(UnknownFirm)?)];
                ensure(firm.blocked(), NotBlocked)?;
                ensure(!(own && firm.blocks[0]), BlockedByVenue)
            }
            Deed::Cancel { target } | Deed::Show { target } => self.place(target).map(drop),
            Deed::NewKey { user, .. } | Deed::Disconnect { user } => {
                self.place(Target::Session(user)).map(drop)
            }
            Deed::RotateKey { user, .. } => {
                let slot = self.session(user).ok_or(UnknownUser)?;
                ensure(self.sessions[usize::from(slot.0)].old_key.is_none(), Overlaps)
            }
            Deed::Revoke { operator } => ensure(is_name(operator), BadValue),
            Deed::SetLimit { target, limit, value, own } => {
                self.judge_limit(self.place(target)?, limit, value, own)
            }
            Deed::Restrict { target, symbol, .. } => {
                ensure(self.controls(self.place(target)?).is_some(), WrongTarget)?;
                self.place(Target::Symbol(symbol)).map(drop)
            }
            Deed::Split { symbol, new, old } => {
                self.place(Target::Symbol(symbol))?;
                ensure([new, old].iter().all(|shares| (1..=SPLIT_MAX).contains(shares)), BadValue)
            }
            Deed::Dividend { symbol, per_share } => {
                self.place(Target::Symbol(symbol))?;
                ensure(per_share <= Price::MAX, BadValue)
            }
            Deed::Rename { symbol, to } => {
                self.place(Target::Symbol(symbol))?;
                ensure(is_name(to), BadValue)?;
                let has_it = |other: &Listing| other.spec.symbol == to || other.next_name == to;
                ensure(!self.others(symbol).any(has_it), NameTaken)
            }
            Deed::Delist { symbol, per_share } => {
                self.place(Target::Symbol(symbol))?;
                let one_stays = self.others(symbol).any(|other| !other.next_name.is_blank());
                ensure(per_share <= Price::MAX && one_stays, BadValue)
            }
            Deed::Price { symbol, price, .. } => {
                let listing = self.listing(self.locate(symbol).ok_or(UnknownSymbol)?);
                ensure((listing.book.0..=listing.book.1).contains(&price), OutsideBook)?;
                ensure(listing.ladder.level(price).is_some(), BadValue)
            }
            Deed::BustRange { range: MatchRange { symbol, first, last, count, .. }, .. } => {
                self.place(Target::Symbol(symbol))?;
                ensure(first.0 <= last.0 && count > 0, BadValue)
            }
            Deed::ShortTest { symbol, test, .. } => {
                self.place(Target::Symbol(symbol))?;
                ensure(test != ShortTest::Continues, BadValue)
            }
            Deed::BustPart { .. } => Err(NoRequest),
            Deed::PriceOfRecord { .. } | Deed::NextAuction { .. } => Err(Unreadable),
            Deed::Call { symbol } | Deed::Uncross { symbol } | Deed::Hold { symbol } => {
                self.place(Target::Symbol(symbol)).map(drop)
            }
            Deed::Breaker { level } => ensure((1..=3).contains(&level), BadValue),
            Deed::Bust { symbol, price, quantity, buyer, seller, .. } => {
                self.place(Target::Symbol(symbol))?;
                for Party { account, user, .. } in [buyer, seller] {
                    let firm = self.firm_of(self.place(Target::Account(account))?);
                    ensure(firm == self.firm_of(self.place(Target::Session(user))?), OtherFirm)?;
                }
                let order = (Price(1)..=Price::MAX).contains(&price)
                    && (1..QUANTITY_END).contains(&quantity.0);
                let most = Price::MAX.times(Quantity(QUANTITY_END)).0 / 10;
                let fees = buyer.fee.unsigned_abs().max(seller.fee.unsigned_abs()) <= most;
                ensure(order && fees && buyer.fee + seller.fee >= 0, BadValue)
            }
            Deed::Close {} | Deed::Approve { .. } | Deed::Decline { .. } => Ok(()),
        }
    }

    fn others(&self, symbol: Symbol) -> impl Iterator<Item = &Listing> {
        self.symbols.iter().filter(move |listing| listing.spec.symbol != symbol)
    }

    fn judge_name<const N: usize>(&self, list: usize, name: Alpha<N>) -> Verdict {
        ensure(is_name(name), BadValue)?;
        ensure(self.names[list].get(key(name)).is_none(), NameTaken)?;
        ensure(self.has_room(list), NoRoom)
    }

    fn judge_limit(&self, place: Place, limit: Limit, value: u64, own: bool) -> Verdict {
        use Limit::*;
        let applies = match place {
            Place::Market => limit == Matches,
            Place::Symbol(_) => matches!(limit, Band | Reference | PriceMin | PriceMax),
            Place::Firm(_) | Place::Account(_) => Limit::OF_MEMBERS.contains(&limit),
            Place::Session(_) => matches!(limit, Rate | Burst),
        };
        ensure(applies, WrongTarget)?;
        ensure(value <= most(limit), BadValue)?;
        if let Place::Session(slot) = place {
            // An added session has no configured value to go back to.
            return ensure(
                value > 0 || self.sessions[usize::from(slot.0)].allow.is_none(),
                BadValue,
            );
        }
        if let Some(controls) = self.controls(place) {
            let venue = controls.venue.of(limit);
            return ensure(!own || venue == 0 || value <= venue, AboveVenue);
        }
        let Place::Symbol(locate) = place else { return Ok(()) };
        let (listing, price) = (self.listing(locate), Price(value as u32));
        match limit {
            Band => ensure(value == 0 || listing.reference.0 > 0, NoReference),
            Reference if value == 0 => ensure(listing.band == 0, NoReference),
            _ if value == 0 => Ok(()),
            _ if !(listing.book.0..=listing.book.1).contains(&price) => Err(OutsideBook),
            Reference => Ok(()),
            _ => {
                let (lowest, highest) = listing.outermost;
                let in_order = if limit == PriceMin { price <= highest } else { lowest <= price };
                ensure(in_order && listing.ladder.level(price).is_some(), OffTick)
            }
        }
    }
}
