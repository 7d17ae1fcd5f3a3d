//! Whether a deed can be done now: the table "Deeds" of `acts.md`, each row from left to right.

use super::Naive;
use super::order::QUANTITY_END;
use super::sweep::Asker;
use rialto_base::types::*;
use rialto_exchange::act::Refusal::*;
use rialto_exchange::act::*;
use rialto_exchange::command::{Mode, Phase};
use rialto_exchange::genesis::SymbolSpec;
use rialto_exchange::genesis::TOTAL_MAX;

/// Ticks from 0 to the highest price of a book at most.
const TICKS_MAX: u32 = 1 << 25;
const LOT_MAX: u32 = 100_000;
const SPLIT_MAX: u32 = 10_000;

type Verdict = Result<(), Refusal>;

pub(super) fn refuse_if(wrong: bool, refusal: Refusal) -> Verdict {
    if wrong { Err(refusal) } else { Ok(()) }
}

fn is_name<const N: usize>(name: Alpha<N>) -> bool {
    let last = name.0.iter().rposition(|&byte| byte != b' ');
    last.is_some_and(|last| name.0[..=last].iter().all(|byte| (b'!'..=b'~').contains(byte)))
}

fn check_range(limit: Limit, value: u64) -> Verdict {
    let most = match limit {
        Limit::Collar | Limit::Band => WHOLE,
        Limit::Reference | Limit::PriceMin | Limit::PriceMax => Price::MAX.0,
        Limit::OrderNotional | Limit::DayShares => return Ok(()),
        _ => u32::MAX,
    };
    refuse_if(value > u64::from(most), BadValue)
}

fn check_bounds(bounds: Bounds) -> Verdict {
    Limit::OF_MEMBERS.into_iter().zip(bounds.0).try_for_each(|(l, value)| check_range(l, value))
}

impl Naive {
    pub(super) fn check_known(&self, target: Target) -> Verdict {
        match target {
            Target::Market => Ok(()),
            Target::Symbol(name) => refuse_if(self.locate(name).is_none(), UnknownSymbol),
            Target::Firm(name) => refuse_if(!self.today.firms.contains(&name), UnknownFirm),
            Target::Account(name) => refuse_if(self.account_slot(name).is_none(), UnknownAccount),
            Target::Session(name) => refuse_if(self.session_slot(name).is_none(), UnknownUser),
        }
    }

    /// What the risk officer of `member` may ask for; an operator of the venue has a blank there.
    pub(super) fn check_allowed(&self, member: FirmName, deed: &Deed) -> Verdict {
        let is_own = |target| self.firm_of(target) == Some(member);
        let allowed = match *deed {
            Deed::Block { firm, .. }
            | Deed::Unblock { firm, .. }
            | Deed::SetPrevention { firm, .. } => is_own(Target::Firm(firm)),
            Deed::Cancel { target } | Deed::Show { target } | Deed::Restrict { target, .. } => {
                is_own(target)
            }
            Deed::SetLimit { target, limit, .. } => {
                Limit::OF_MEMBERS.contains(&limit) && is_own(target)
            }
            _ => false,
        };
        refuse_if(!member.is_blank() && !allowed, NotAllowed)
    }

    fn check_new(&self, target: Target) -> Verdict {
        let (today, first, room) = (&self.today, &self.genesis, self.genesis.admin.room);
        let (printable, added, spare) = match target {
            Target::Market => unreachable!("no deed adds it"),
            Target::Symbol(name) => {
                (is_name(name), today.symbols.len() - first.symbols.len(), room.symbols)
            }
            Target::Firm(name) => {
                (is_name(name), today.firms.len() - first.firms.len(), room.accounts)
            }
            Target::Account(name) => {
                (is_name(name), today.accounts.len() - first.accounts.len(), room.accounts)
            }
            Target::Session(name) => {
                (is_name(name), today.sessions.len() - first.sessions.len(), room.sessions)
            }
        };
        refuse_if(!printable, BadValue)?;
        refuse_if(self.check_known(target).is_ok(), NameTaken)?;
        refuse_if(added == usize::from(spare), NoRoom)
    }

    /// The deeds that took effect today, the newest first.
    fn done(&self) -> impl Iterator<Item = Deed> {
        self.records.iter().rev().filter(|record| record.is_done()).map(|record| record.deed)
    }

    /// Of each symbol but `own`: its name today, and on the next day.
    fn other_names(&self, own: Symbol) -> impl Iterator<Item = [Symbol; 2]> {
        let others =
            self.today.symbols.iter().map(|spec| spec.symbol).filter(move |name| *name != own);
        others.map(|name| {
            let next =
                self.done().chain(self.waiting.iter().copied()).find_map(|deed| match deed {
                    Deed::Rename { symbol, to } if symbol == name => Some(to),
                    Deed::Delist { symbol, .. } if symbol == name => Some(Symbol::BLANK),
                    _ => None,
                });
            [name, next.unwrap_or(name)]
        })
    }

    /// Row 9 of an act: names, values and spare places.
    pub(super) fn check_deed(&self, deed: &Deed) -> Verdict {
        let is_halted = |target| {
            self.controls.halts.contains_key(&target)
                || (target == Target::Market && self.breaker.halts)
        };
        let check_haltable = |target| {
            self.check_known(target)?;
            refuse_if(!matches!(target, Target::Market | Target::Symbol(_)), WrongTarget)
        };
        match *deed {
            Deed::Halt { target, code } => {
                check_haltable(target)?;
                refuse_if(!code.is_blank() && !is_name(code), BadValue)
            }
            Deed::Resume { target } => {
                check_haltable(target)?;
                refuse_if(!is_halted(target) && is_halted(Target::Market), MarketHalted)?;
                refuse_if(!is_halted(target), NotHalted)
            }
            Deed::AddFirm { firm, bounds, .. } => {
                self.check_new(Target::Firm(firm))?;
                check_bounds(bounds)
            }
            Deed::AddAccount { account, firm, bounds, number, .. } => {
                self.check_new(Target::Account(account))?;
                if number != Alpha::NONE {
                    refuse_if(!is_name(number) || number.text().len() < 5, BadValue)?;
                    let has_it =
                        |deed| matches!(deed, Deed::AddAccount { number: of, .. } if of == number);
                    refuse_if(self.done().any(has_it), NameTaken)?;
                }
                self.check_known(Target::Firm(firm))?;
                check_bounds(bounds)
            }
            Deed::AddSession { user, firm, account, rate, burst, allow, .. } => {
                self.check_new(Target::Session(user))?;
                self.check_known(Target::Firm(firm))?;
                self.check_known(Target::Account(account))?;
                refuse_if(self.firm_of(Target::Account(account)) != Some(firm), OtherFirm)?;
                refuse_if(rate == 0 || burst == 0 || allow.networks().count() == 0, BadValue)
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
                self.check_new(Target::Symbol(symbol))?;
                refuse_if(self.other_names(symbol).any(|[_, next]| next == symbol), NameTaken)?;
                let (min, max) = (price_min.0, price_max.0);
                let is_default =
                    protection == SymbolSpec::DEFAULT_PROTECTION && self.rules.has_default_guards();
                let prices = [tick, min, max, if is_default { 0 } else { protection }, reference.0];
                refuse_if(prices.iter().any(|&price| price > Price::MAX.0), BadValue)?;
                refuse_if(
                    band > WHOLE || [tick, min, lot].contains(&0) || lot > LOT_MAX,
                    BadValue,
                )?;
                let off_tick = !min.is_multiple_of(tick) || !max.is_multiple_of(tick);
                refuse_if(off_tick || min > max || max / tick > TICKS_MAX, OffTick)?;
                refuse_if(band != 0 && reference.0 == 0, NoReference)
            }
            Deed::Verify { account, .. } => self.check_known(Target::Account(account)),
            Deed::Deposit { account, symbol, amount, id }
            | Deed::Withdraw { account, symbol, amount, id } => {
                self.check_known(Target::Account(account))?;
                if !symbol.is_blank() {
                    self.check_known(Target::Symbol(symbol))?;
                }
                refuse_if(amount == 0 || id.is_blank(), BadValue)
            }
            Deed::Block { firm, .. } | Deed::SetPrevention { firm, .. } => {
                self.check_known(Target::Firm(firm))
            }
            Deed::Unblock { firm, own } => {
                self.check_known(Target::Firm(firm))?;
                refuse_if(!self.controls.is_blocked(firm), NotBlocked)?;
                refuse_if(own && self.controls.blocks.contains(&(firm, false)), BlockedByVenue)
            }
            Deed::Cancel { target } | Deed::Show { target } => self.check_known(target),
            Deed::NewKey { user, .. } | Deed::Disconnect { user } => {
                self.check_known(Target::Session(user))
            }
            Deed::RotateKey { user, .. } => {
                self.check_known(Target::Session(user))?;
                refuse_if(self.has_two_keys(user), Overlaps)
            }
            Deed::Revoke { operator } => {
                refuse_if(!is_name(operator), BadValue)?;
                self.check_not_revoked(operator)
            }
            Deed::SetLimit { target, limit, value, own } => {
                self.check_known(target)?;
                self.check_limit(target, limit, value, own)
            }
            Deed::Restrict { target, symbol, .. } => {
                self.check_known(target)?;
                refuse_if(!matches!(target, Target::Firm(_) | Target::Account(_)), WrongTarget)?;
                self.check_known(Target::Symbol(symbol))
            }
            Deed::Split { symbol, new, old } => {
                self.check_known(Target::Symbol(symbol))?;
                refuse_if(new.min(old) == 0 || new.max(old) > SPLIT_MAX, BadValue)
            }
            Deed::Dividend { symbol, per_share } => {
                self.check_known(Target::Symbol(symbol))?;
                refuse_if(per_share > Price::MAX, BadValue)
            }
            Deed::Call { symbol } | Deed::Uncross { symbol } => {
                self.check_known(Target::Symbol(symbol))
            }
            Deed::Breaker { level } => refuse_if(level == 0 || level > 3, BadValue),
            Deed::ShortTest { symbol, test, .. } => {
                self.check_known(Target::Symbol(symbol))?;
                refuse_if(test == ShortTest::Continues, BadValue)
            }
            Deed::Rename { symbol, to } => {
                self.check_known(Target::Symbol(symbol))?;
                refuse_if(!is_name(to), BadValue)?;
                refuse_if(self.other_names(symbol).any(|names| names.contains(&to)), NameTaken)
            }
            Deed::Delist { symbol, per_share } => {
                self.check_known(Target::Symbol(symbol))?;
                let is_last = self.other_names(symbol).all(|[_, next]| next.is_blank());
                refuse_if(per_share > Price::MAX || is_last, BadValue)
            }
            Deed::Hold { symbol } => self.check_known(Target::Symbol(symbol)),
            Deed::Price { symbol, price: Price(price), .. } => {
                let locate = self.locate(symbol).ok_or(UnknownSymbol)?;
                let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
                refuse_if(price < lowest || price > highest, OutsideBook)?;
                refuse_if(!price.is_multiple_of(self.tick_at(locate, price)), BadValue)
            }
            Deed::BustRange { range, .. } => {
                self.check_known(Target::Symbol(range.symbol))?;
                refuse_if(range.first.0 > range.last.0 || range.count == 0, BadValue)
            }
            Deed::BustPart { .. } => Err(NoRequest),
            Deed::PriceOfRecord { .. } | Deed::NextAuction { .. } => Err(Unreadable),
            Deed::Bust { symbol, price, quantity, buyer, seller, .. } => {
                self.check_known(Target::Symbol(symbol))?;
                for party in [buyer, seller] {
                    let both = [Target::Account(party.account), Target::Session(party.user)];
                    both.into_iter().try_for_each(|target| self.check_known(target))?;
                    refuse_if(self.firm_of(both[0]) != self.firm_of(both[1]), OtherFirm)?;
                }
                refuse_if(price.0 == 0 || price > Price::MAX, BadValue)?;
                refuse_if(quantity.0 == 0 || quantity.0 >= QUANTITY_END, BadValue)?;
                let most = i128::from(Price::MAX.0) * i128::from(QUANTITY_END) / 10;
                let fees = [buyer.fee, seller.fee].map(i128::from);
                refuse_if(
                    fees.iter().any(|fee| fee.abs() > most) || fees[0] + fees[1] < 0,
                    BadValue,
                )
            }
            Deed::Close {} | Deed::Approve { .. } | Deed::Decline { .. } => Ok(()),
            _ => unreachable!("the model does not know {deed}"),
        }
    }

    fn check_limit(&self, target: Target, limit: Limit, value: u64, own: bool) -> Verdict {
        use Limit::*;
        let of_its_kind: &[Limit] = match target {
            Target::Market => &[Matches],
            Target::Symbol(_) => &[Band, Reference, PriceMin, PriceMax],
            Target::Firm(_) | Target::Account(_) => &Limit::OF_MEMBERS,
            Target::Session(_) => &[Rate, Burst],
        };
        refuse_if(!of_its_kind.contains(&limit), WrongTarget)?;
        check_range(limit, value)?;
        let mut earlier =
            self.genesis.admin.standing.iter().chain(&self.records).filter(|r| r.is_done());
        let adds =
            |deed| matches!(deed, Deed::AddSession { user, .. } if Target::Session(user) == target);
        refuse_if(value == 0 && earlier.any(|record| adds(record.deed)), BadValue)?;
        let of_venue = self.controls.value(target, limit, false);
        refuse_if(own && of_venue != 0 && value > of_venue, AboveVenue)?;
        let Target::Symbol(symbol) = target else { return Ok(()) };
        let (locate, price) = (self.locate(symbol).expect("it is known"), value as u32);
        if limit == Band {
            return refuse_if(value != 0 && self.of_symbol(locate, Reference) == 0, NoReference);
        }
        if value == 0 {
            return refuse_if(limit == Reference && self.of_symbol(locate, Band) != 0, NoReference);
        }
        let (lowest, highest) = self.book_prices[locate.0 as usize - 1];
        refuse_if(price < lowest || price > highest, OutsideBook)?;
        let (min, max) = self.outermost(locate);
        let off_tick = !price.is_multiple_of(self.tick_at(locate, price));
        refuse_if(limit == PriceMin && (off_tick || price > max), OffTick)?;
        refuse_if(limit == PriceMax && (off_tick || price < min), OffTick)
    }

    /// Row 11 of an act: money, room for a sweep, the login, calls, breakers and busts.
    pub(super) fn check_possible(&self, member: FirmName, deed: &Deed) -> Verdict {
        match *deed {
            Deed::Deposit { symbol, amount, .. } => {
                refuse_if(amount > TOTAL_MAX - self.total(self.locate(symbol)), TooMuch)
            }
            Deed::Withdraw { account, symbol, amount, .. } => {
                let slot = self.account_slot(account).expect("it is known");
                let free = match self.locate(symbol) {
                    None => self.cash_free(slot, None),
                    Some(locate) => self.shares_free(slot, locate, None),
                };
                refuse_if(amount > free, NotEnough)
            }
            Deed::Cancel { .. } | Deed::Block { cancel: true, .. } => {
                refuse_if(!self.may_sweep(Asker::of(member)), TooManyCancels)
            }
            Deed::Disconnect { user } => {
                let slot = self.session_slot(user).expect("it is known");
                refuse_if(!self.state_of(slot).bound, NotLoggedIn)
            }
            Deed::BustRange { range, .. } => {
                refuse_if(range.first.0 == 0 || range.last.0 > self.matches, NoMatch)?;
                refuse_if(self.range_under_way().is_some(), TooManyCancels)
            }
            Deed::Call { symbol } | Deed::Uncross { symbol } | Deed::Hold { symbol } => {
                let locate = self.locate(symbol).expect("it is known");
                let ends_call = matches!(deed, Deed::Uncross { .. }) && self.call(locate).is_some();
                refuse_if(self.genesis.trading.auctions.is_none() && !ends_call, NoAuctions)?;
                refuse_if(self.has_closed(locate) && !matches!(deed, Deed::Call { .. }), NoCall)?;
                let is_closing = self.phase == Phase::Closed
                    && self.market(locate).call.is_some_and(|call| !call.lapsed)
                    && (!self.controls.closed || self.rules.close_keeps_collars())
                    && !self.is_uncrossing(locate)
                    && self.genesis.core_version >= 4;
                if matches!(deed, Deed::Hold { .. }) {
                    refuse_if(self.phase == Phase::Closed && !is_closing, NotOpen)?;
                    return refuse_if(self.is_uncrossing(locate), NoCall);
                }
                let may_close = is_closing && matches!(deed, Deed::Uncross { .. });
                refuse_if(self.phase != Phase::Open && !may_close, NotOpen)?;
                if matches!(deed, Deed::Call { .. }) {
                    return refuse_if(self.call(locate).is_some(), InCall);
                }
                refuse_if(self.call(locate).is_none() || self.is_uncrossing(locate), NoCall)?;
                refuse_if(self.halt_of(locate).is_some() || self.mode != Mode::Normal, Halted)
            }
            Deed::Breaker { level } => {
                refuse_if(self.genesis.trading.breakers.is_none(), NoBreakers)?;
                refuse_if(level <= self.breaker.level, LevelReached)
            }
            Deed::Bust { .. } => self.check_bust(deed),
            Deed::Dividend { symbol, per_share } => {
                let locate = self.locate(symbol).expect("it is known");
                refuse_if(
                    self.last_price(locate).is_some_and(|last| last <= per_share),
                    AbovePrice,
                )?;
                let reference = self.of_symbol(locate, Limit::Reference);
                refuse_if(reference != 0 && reference <= per_share.0, AbovePrice)
            }
            _ => Ok(()),
        }
    }
}
