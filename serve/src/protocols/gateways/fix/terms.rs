//! The fields of a request as the terms of an order. What the exchange checks is left to it.

use super::message::{Date, Message};
use super::reports::Cause;
use super::requests::Refusal;
use crate::protocols::gateways::report::{Order, Terms};
use crate::protocols::gateways::venue::Venue;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Cross, GoodTill, Instructions, SelfMatch};
use rialto_client as client;
use rialto_client::broker::{NewOrder, TimeInForce};
use rialto_exchange::act::FirmName;
use rialto_exchange::roster::Place;

const MARKET: u32 = Price::MARKET.0;
const DAY: u8 = b'0';
const IMMEDIATE: u8 = b'3';

/// OUCH's letter for whether the feed shows an order.
pub fn display(terms: &Terms) -> u8 {
    if terms.is_hidden { b'N' } else { b'Y' }
}

/// The value of a tag in units of so many `decimals`, if the message has it.
fn amount(message: &Message<'_>, tag: u32, decimals: u8, most: u32) -> Result<Option<u32>, ()> {
    let units = |text: &str| {
        // The dictionary has checked the form. It allows `.5` and `5.`.
        let (whole, part) = text.split_once('.').unwrap_or((text, ""));
        // A client that counts in floating point sends 3.3 as 3.3000000000000003 or 3.2999999999999998.
        let (kept, noise) = part.split_at(part.len().min(decimals.into()));
        let is_above = noise.starts_with("000000") && noise.len() >= 7;
        let is_below = noise.starts_with("999999") && noise.len() >= 7;
        let part = if is_above || is_below { kept } else { part.trim_end_matches('0') };
        let missing = u32::from(decimals).checked_sub(part.len() as u32).ok_or(())?;
        let add = |units: u32, digit: char| units.checked_mul(10)?.checked_add(digit.to_digit(10)?);
        let units = whole.chars().chain(part.chars()).try_fold(0, add);
        units
            .and_then(|units| units.checked_mul(10u32.pow(missing))?.checked_add(is_below.into()))
            .filter(|units| *units <= most)
            .ok_or(())
    };
    message.get(tag).map(units).transpose()
}

/// The whole shares in a tag, if the message has it.
pub fn shares(message: &Message<'_>, tag: u32) -> Result<Option<u32>, Refusal> {
    amount(message, tag, 0, 999_999)
        .map_err(|()| format!("tag {tag} must be whole shares, at most 999,999").into())
}

/// A price of 0 is how some engines say that there is none.
pub fn price(message: &Message<'_>, tag: u32) -> Result<Option<u32>, Refusal> {
    let why = |()| format!("tag {tag} must be a price up to 199,999.99 with at most four decimals");
    Ok(amount(message, tag, 4, Price::MAX.0).map_err(why)?.filter(|price| *price > 0))
}

/// What a session may name: the venue's symbols, and the accounts of its own firm.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    pub venue: &'a Venue,
    pub firm: FirmName,
}

impl Scope<'_> {
    /// The letters of the firm's account that `text` names. An account of another firm is like one that does not exist.
    fn account(&self, text: &str) -> Option<AccountName> {
        let roster = &self.venue.roster;
        let is_own = |name: &AccountName| {
            let owner = roster.account(*name).and_then(|slot| roster.firm_of(Place::Account(slot)));
            // OUCH takes the firm's name for its session's default account.
            *name == self.firm || owner.is_some() && owner == roster.firm(self.firm)
        };
        roster.numbers.find(text).filter(is_own)
    }
}

/// The account that a message names. `None` if it leaves that to the session's default, or names no account of the firm.
pub fn named_account(message: &Message<'_>, scope: Scope<'_>) -> Option<AccountName> {
    scope.account(message.get(1)?).filter(|name| *name != scope.firm)
}

/// True if a D asks for all that `order` was accepted with, apart from its names and the ExpireTime. The exchange counts that
/// time from the order's arrival, so no report repeats it exactly.
pub fn asks_for(message: &Message<'_>, order: &Order) -> bool {
    let Ok(asked) = overlay(message, default_order()) else { return false };
    let Terms { account, symbol, side, expires, .. } = order.terms;
    let mut terms = Terms { account, symbol, side, expires, ..asked.terms };
    if terms.last_date == 0 && !order.is_dated {
        terms.last_date = order.terms.last_date; // the venue has chosen it
    }
    terms == order.terms
        && (asked.quantity, asked.price, asked.tif) == (order.quantity, order.price, order.tif)
}

/// What a D means where it has no tag.
fn default_order() -> Order {
    Order { tif: DAY, terms: Terms { capacity: b'P', ..Terms::default() }, ..Order::default() }
}

/// Puts the symbol, the side and the account that a message has into `terms`.
fn put_names(message: &Message<'_>, terms: &mut Terms, scope: Scope<'_>) -> Result<(), Refusal> {
    if let Some(symbol) = message.get(55) {
        terms.symbol = Symbol::new(symbol).ok_or(Refusal::of(Cause::Symbol, "unknown symbol"))?;
    }
    if let Some(account) = message.get(1) {
        terms.account = scope.account(account).ok_or("Account is not an account of your firm")?;
    }
    terms.side = match message.get(54) {
        None => terms.side,
        Some("1") => b'B',
        Some("2") => b'S',
        Some("5") => ShortMark::Short.letter(),
        Some("6") => ShortMark::Exempt.letter(),
        Some(_) => return Err("Side must be 1, 2, 5 or 6".into()),
    };
    Ok(())
}

/// True if `terms` have the symbol, the side and the account that a message names. An error if it names one that cannot be.
/// An order that comes from the day before also has the ticker of that day.
pub fn has_names(message: &Message<'_>, terms: &Terms, scope: Scope<'_>) -> Result<bool, Refusal> {
    let mut named = *terms;
    put_names(message, &mut named, scope)?;
    if scope.venue.renamed.get(&named.symbol) == Some(&terms.symbol) {
        named.symbol = terms.symbol;
    }
    Ok(named == *terms)
}

/// An error if a request says something of an order's names that is not so.
pub fn check_names(message: &Message<'_>, order: &Order, scope: Scope<'_>) -> Result<(), Refusal> {
    match has_names(message, &order.terms, scope)?
        && message.get(37).is_none_or(|id| id == order.id)
    {
        true => Ok(()),
        false => Err("OrderID, Symbol, Side or Account is not that of the order".into()),
    }
}

/// `order` with all that a D or a G says.
fn overlay(message: &Message<'_>, mut order: Order) -> Result<Order, Refusal> {
    if message.get(114) == Some("Y") {
        return Err("LocateReqd must be N: the venue finds no shares to borrow".into());
    }
    order.quantity = shares(message, 38)?.unwrap_or(order.quantity);
    put_type(message, &mut order)?;
    put_time_in_force(message, &mut order)?;
    let terms = &mut order.terms;
    if let Some(peak) = shares(message, 111)? {
        (terms.peak, terms.is_hidden) = (peak, peak == 0);
    }
    match shares(message, 110)? {
        None | Some(0) => {}
        Some(least) if least == order.quantity && order.tif == IMMEDIATE => {
            terms.is_fill_or_kill = true
        }
        Some(_) => return Err("MinQty must be the whole quantity of an immediate order".into()),
    }
    terms.is_post_only |= message.get(18).is_some();
    terms.self_match =
        message.number(2964).map_or(terms.self_match, |value| b"NWOBD"[value as usize]);
    if let Some(name) = message.get(2362) {
        let why =
            "SelfMatchPreventionID must be 1 or 2 characters of printable ASCII, without blanks";
        terms.group = Some(SelfMatchGroup::named(name).ok_or(why)?);
    }
    terms.capacity = match (message.get(47), message.get(528)) {
        (Some(one), Some(other)) if one != other => {
            return Err("Rule80A and OrderCapacity differ".into());
        }
        (one, other) => one.or(other).map_or(terms.capacity, |letter| letter.as_bytes()[0]),
    };
    Ok(order)
}

fn put_type(message: &Message<'_>, order: &mut Order) -> Result<(), Refusal> {
    let (limit, stop, kind) = (price(message, 44)?, price(message, 99)?, message.get(40));
    let is_market = kind.map_or(order.price == MARKET, |kind| matches!(kind, "1" | "3" | "5"));
    let is_stop = kind.map_or(order.terms.stop != 0, |kind| matches!(kind, "3" | "4"));
    order.price = match (is_market, limit, order.price) {
        (true, None, _) => MARKET,
        (true, Some(_), _) => return Err("this OrdType has no Price".into()),
        (false, None, 0 | MARKET) => return Err("this OrdType needs a Price above 0".into()),
        (false, limit, old) => limit.unwrap_or(old),
    };
    order.terms.stop = match (is_stop, stop, order.terms.stop) {
        (false, None, _) => 0,
        (false, Some(_), _) => return Err("this OrdType has no StopPx".into()),
        (true, None, 0) => return Err("this OrdType needs a StopPx above 0".into()),
        (true, stop, old) => stop.unwrap_or(old),
    };
    if matches!(kind, Some("5" | "B")) {
        order.terms.cross = b'C';
    }
    Ok(())
}

fn put_time_in_force(message: &Message<'_>, order: &mut Order) -> Result<(), Refusal> {
    let (terms, date) = (&mut order.terms, message.get(432).and_then(Date::of));
    // A TimeInForce says all of how long the order lives. Only an OrdType on close adds to it.
    if message.get(59).is_some() {
        terms.cross = if matches!(message.get(40), Some("5" | "B")) { b'C' } else { 0 };
        terms.last_date = if order.is_dated { 0 } else { terms.last_date };
    }
    order.tif = match (message.get(59), message.time(126), date) {
        (None, None, None) => order.tif,
        (Some("2"), None, None) if terms.cross == b'C' => {
            return Err("an order on close is not one on open".into());
        }
        (Some(auction @ ("2" | "7")), None, None) => {
            terms.cross = if auction == "2" { b'O' } else { b'C' };
            DAY
        }
        (Some("4"), None, None) => {
            terms.is_fill_or_kill = true;
            IMMEDIATE
        }
        (Some(tif @ ("0" | "1" | "3")), None, None) => tif.as_bytes()[0],
        (Some("1" | "6"), None, Some(date @ 1..)) => {
            terms.last_date = date as u32;
            b'1'
        }
        (Some("6"), Some(expires), None) => {
            // The exchange has rounded the time that the order was entered with.
            if expires.0.abs_diff(terms.expires.0) > 2 * SECOND {
                terms.expires = expires;
            }
            b'6'
        }
        _ => return Err("TimeInForce 6 needs ExpireTime or ExpireDate, and these need it".into()),
    };
    if order.price == MARKET && order.tif == DAY && terms.stop == 0 && terms.cross == 0 {
        order.tif = IMMEDIATE;
    }
    Ok(())
}

/// An error if the venue does not list it.
pub fn check_symbol(symbol: Symbol, scope: Scope<'_>) -> Result<(), Refusal> {
    scope.venue.roster.locate(symbol).map(drop).ok_or(Refusal::of(Cause::Symbol, "unknown symbol"))
}

/// What a D asks for, without its URN and ClOrdID. `wall`: the time of day.
pub fn new_order(
    message: &Message<'_>,
    scope: Scope<'_>,
    wall: Nanos,
) -> Result<(client::Order, Terms), Refusal> {
    let mut order = default_order();
    put_names(message, &mut order.terms, scope)?;
    check_symbol(order.terms.symbol, scope)?;
    let Order { terms, tif, price, quantity, .. } = overlay(message, order)?;
    if quantity == 0 {
        return Err("OrderQty must be at least 1".into());
    }
    let mut instructions =
        Instructions::new(terms.is_post_only, SelfMatch::from_letter(terms.self_match));
    instructions.cross =
        [Cross::Open, Cross::Close].into_iter().find(|cross| *cross as u8 == terms.cross);
    instructions.group = terms.group;
    instructions.peak = (terms.peak != 0).then_some(Quantity(terms.peak));
    instructions.stop = (terms.stop != 0).then_some(Price(terms.stop));
    let until = match (tif, terms.expires.since(wall).div_ceil(SECOND)) {
        (b'6', seconds @ 1..86_400) => seconds as u32,
        (b'6', _) => return Err("ExpireTime must be within the next 24 hours".into()),
        _ => terms.last_date,
    };
    instructions.good_till = GoodTill::new(tif, until);
    (instructions.hidden, instructions.short) =
        (terms.is_hidden, ShortMark::from_letter(terms.side));
    let (side, quantity) =
        (Side::of_order(terms.side).ok_or("Side is missing")?, Quantity(quantity));
    let order = NewOrder {
        tif: if tif == IMMEDIATE { TimeInForce::Immediate } else { TimeInForce::Day },
        account: (!terms.account.is_blank()).then_some(terms.account),
        min_quantity: terms.is_fill_or_kill.then_some(quantity),
        capacity: terms.capacity,
        ..NewOrder::limit(side, terms.symbol, quantity, Price(price))
    };
    Ok((client::Order::of_parts(order, instructions), terms))
}

/// `order` as a G wants it.
pub fn changed(message: &Message<'_>, order: &Order, scope: Scope<'_>) -> Result<Order, Refusal> {
    check_names(message, order, scope)?;
    let wanted = overlay(message, order.clone())?;
    let is_plain = |tif| matches!(tif, DAY | IMMEDIATE);
    match wanted.terms == order.terms
        && (wanted.tif == order.tif || is_plain(wanted.tif) && is_plain(order.tif))
    {
        true => Ok(wanted),
        false => {
            Err("a replace changes only quantity, price, and day or immediate: cancel the order"
                .into())
        }
    }
}

/// What a q asks for, without its URN.
pub fn mass_cancel(message: &Message<'_>, scope: Scope<'_>) -> Result<ouch::MassCancel, Refusal> {
    let mut terms = Terms::default();
    put_names(message, &mut terms, scope)?;
    match (message.get(530), message.get(55)) {
        (Some("1"), Some(_)) => check_symbol(terms.symbol, scope)?,
        (Some("7"), None) => {}
        _ => return Err("MassCancelRequestType 1 needs a Symbol, and 7 has none".into()),
    }
    if ShortMark::from_letter(terms.side).is_some() {
        return Err("a mass cancel takes Side 1 or 2; 2 includes short sales".into());
    }
    let side = (terms.side != 0).then_some(terms.side);
    Ok(ouch::MassCancel {
        urn: Urn(0),
        firm: terms.account,
        symbol: terms.symbol,
        side,
        origin: None,
    })
}
