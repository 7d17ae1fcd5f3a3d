//! Acts: the decision about each one, and what a deed does to sessions, money, books and the feed.
//!
//! Consumes act commands; changes roster, journal and the tables that orders read, and emits what happened. The checks
//! stand in `acts.md`, in this order. Each act is O(1), O(symbols) or O(sessions), plus one step of a mass cancel.

use super::bust::Bust;
use super::{controls, range, repair};
use crate::act::*;
use crate::auction::{breakers, calls, timetable};
use crate::command::{Mode, Phase};
use crate::event::*;
use crate::orders::order_manager::short_test;
use crate::orders::pause;
use crate::orders::precedence;
use crate::orders::sweep;
use crate::roster::Place;
use crate::state::State;
use crate::state::market::{Call, HELD, LAPSED, NO_END, Stage};
use crate::state::output::Output;
use crate::state::session::Sessions;
use crate::state::sweep_queue::Owner;
use crate::steps::{mass, symbols};
use rialto_base::planted::{self, Bug};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

/// Applies one act.
#[cold]
#[inline(never)]
pub(crate) fn act<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, act: &Act) {
    let looked = |verdict: Result<(), Refusal>| {
        let refusal = verdict.err().map_or(0, |refusal| refusal as u8);
        Looked { id: act.id, by: act.by, refusal, zero: [0; 7] }
    };
    let Some(sent) = act.deed.open().filter(|deed| deed.is_act(out.rules)) else {
        return out.note(looked(Err(Refusal::Unreadable)));
    };
    let mut deed = match sent {
        Deed::BustPart { .. } if act.by.is_blank() => return range::part(state, out, act.id, sent),
        Deed::NewKey { .. } | Deed::RotateKey { .. } if out.rules.revokes_keys() => sent,
        _ => sent.as_asked(),
    };
    if let Deed::Show { target } = deed {
        let place = permits(state, act, &deed).and_then(|()| state.market.roster.place(target));
        let verdict = place.map(|place| controls::show(state, out, place));
        return out.note(looked(verdict));
    }
    if state.journal.by_id(act.by, act.id).is_some() {
        return;
    }
    if let Deed::Block { own, .. }
    | Deed::Unblock { own, .. }
    | Deed::SetLimit { own, .. }
    | Deed::Restrict { own, .. } = &mut deed
    {
        *own = !act.member.is_blank();
    }
    let (number, time) = (out.command(), out.time());
    let acted = Acted { number, time, id: act.id, by: act.by, member: act.member, ..Acted::NONE };
    let mut record = Record { acted, deed, why: act.why };
    let outcome = decide(state, out, act, &mut record).unwrap_or_else(Outcome::Refused);
    record.acted = record.acted.with(outcome);

    for text in record.why.0.into_iter().take_while(|part| !part.is_empty()) {
        out.note(ActReason { text });
    }
    if record.is_done() {
        let sent = record.deed.new_key().map_or(0, |(_, key)| key);
        record.deed.set_key(time.0 ^ sent);
        out.note(Enacted { deed: record.deed.pack() });
    } else {
        out.note(Proposed { deed: record.deed.pack() });
    }
    out.note(record.acted);
    if outcome == Outcome::Refused(Refusal::Lacks)
        && let Some(lacking) =
            Bust::of(state, &record.deed).and_then(|bust| bust.reversal().lacking(state))
    {
        out.note(Lacking { act: number, ..lacking });
    }
    state.journal.push(record);
    if record.is_done() {
        follow(state, out.sessions, &record.deed);
        perform(state, out, &record);
    }
}

fn permits(state: &State, act: &Act, deed: &Deed) -> Result<(), Refusal> {
    if state.journal.is_revoked(act.by) {
        return Err(Refusal::Revoked);
    }
    if act.member.is_blank() {
        return Ok(());
    }
    let roster = &state.market.roster;
    roster.permits(act.member, deed)?;
    let ends_prevention = matches!(deed, Deed::SetPrevention { prevention: Prevention::None, .. });
    let is_binding = roster.firm(act.member).is_some_and(|firm| state.wallet.is_binding(firm));
    if ends_prevention && is_binding { Err(Refusal::NotAllowed) } else { Ok(()) }
}

/// True when the journal's reserve takes an act: an operator stops what runs, or lets something go on.
fn fits_reserve(state: &State, act: &Act, deed: &Deed) -> bool {
    let (journal, roster) = (&state.journal, &state.market.roster);
    let is_stopped = match *deed {
        _ if !act.member.is_blank() => return false,
        Deed::Resume { .. } | Deed::Unblock { .. } => return journal.has_reserve(false),
        Deed::Halt { target, .. } => match roster.place(target) {
            Ok(Place::Symbol(locate)) => roster.listing(locate).halt.is_some(),
            _ => roster.halt.is_some(),
        },
        Deed::Block { firm, .. } => {
            roster.firm(firm).is_some_and(|at| roster.firms[usize::from(at)].blocks[0])
        }
        _ => return false,
    };
    !is_stopped && roster.judge(deed).is_ok() && journal.has_reserve(true)
}

/// The outcome. Puts into `record` the request that it decides or repeats.
fn decide<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    act: &Act,
    record: &mut Record,
) -> Result<Outcome, Refusal> {
    let (journal, now) = (&state.journal, record.acted.time);
    if !journal.has_room(act.member, &record.deed) && !fits_reserve(state, act, &record.deed) {
        return Err(Refusal::JournalFull);
    }
    permits(state, act, &record.deed)?;
    let mut second = false;
    if let Deed::Approve { request, .. } | Deed::Decline { request } = record.deed {
        let mut waiting = journal.waiting(now);
        let asked =
            waiting.find(|asked| asked.acted.number == request).ok_or(Refusal::NoRequest)?;
        let declines = matches!(record.deed, Deed::Decline { .. });
        if !declines && asked.acted.by == act.by && !planted::is(Bug::OwnApproval) {
            return Err(Refusal::SamePerson);
        }
        (record.acted.asked_by, record.acted.request) = (asked.acted.by, request);
        let sent = std::mem::replace(&mut record.deed, asked.deed);
        if let Deed::Approve { standing: newer, .. } = sent
            && let Deed::Bust { standing, .. } | Deed::BustRange { standing, .. } = &mut record.deed
            && newer != Standing::NONE
        {
            *standing = newer;
        }
        if record.why.is_empty() {
            record.why = asked.why;
        }
        if declines {
            return Ok(Outcome::Declined);
        }
        second = true;
    }
    let deed = record.deed;
    match state.market.roster.judge(&deed) {
        // The roster does not know a breaker's halt.
        Err(Refusal::NotHalted) if state.market.breaker.halts => {
            if deed != (Deed::Resume { target: Target::Market }) {
                return Err(Refusal::MarketHalted);
            }
        }
        verdict => verdict?,
    }
    match journal.earlier_transfer(&deed) {
        Some((true, _)) if planted::is(Bug::TransferTwice) => {}
        Some((true, number)) if !second => {
            record.acted.request = number;
            return Ok(Outcome::Repeated);
        }
        Some(_) => return Err(Refusal::IdUsed),
        None => {}
    }
    is_possible(state, out, record)?;
    let asks_for_second = deed.new_key().is_some_and(|(_, key)| OldKeys::of(key).needs_second);
    if second || act.lapse_seconds == 0 || !(deed.needs_second() || asks_for_second) {
        return Ok(Outcome::Done);
    }
    if let Some(same) = journal.waiting(now).find(|asked| asked.deed == deed) {
        record.acted.request = same.acted.number;
        return Ok(Outcome::Repeated);
    }
    if journal.awaits_id(&deed, now) {
        return Err(Refusal::IdUsed);
    }
    if journal.waiting(now).count() >= WAITING_MAX {
        return Err(Refusal::TooManyRequests);
    }
    record.acted.lapses = now.plus(u64::from(act.lapse_seconds) * SECOND);
    Ok(Outcome::Requested)
}

/// The checks that need more than the roster, which has found the deed's names.
fn is_possible<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    record: &Record,
) -> Result<(), Refusal> {
    let (good, otherwise) = match record.deed {
        Deed::Deposit { account, symbol, amount, .. } => {
            let (_, asset) = asset(state, account, symbol);
            (state.wallet.can_take(asset, amount), Refusal::TooMuch)
        }
        Deed::Withdraw { account, symbol, amount, .. } => {
            let (account, asset) = asset(state, account, symbol);
            (state.wallet.free_of(account, asset) >= amount, Refusal::NotEnough)
        }
        Deed::Cancel { .. } | Deed::Block { cancel: true, .. } => {
            let asker = (&owner(record), state.market.roster.firm(record.acted.member));
            (state.sweeps.has_room(asker, out.sessions, state.sharing), Refusal::TooManyCancels)
        }
        Deed::Revoke { operator } => (!state.journal.is_revoked(operator), Refusal::Revoked),
        Deed::Disconnect { user } => {
            (out.sessions.row(session(state, user)).bound, Refusal::NotLoggedIn)
        }
        Deed::Dividend { symbol, per_share } => {
            let (market, locate) = (&state.market, locate(state, symbol));
            let prices = [market.symbol(locate).last, market.roster.listing(locate).reference];
            (prices.iter().all(|&price| price.0 == 0 || per_share < price), Refusal::AbovePrice)
        }
        Deed::Call { .. } | Deed::Hold { .. } if state.trading.auctions.is_none() => {
            (false, Refusal::NoAuctions)
        }
        // A pause can be ended on any venue.
        Deed::Uncross { symbol }
            if state.trading.auctions.is_none()
                && state.call(locate(state, symbol)).stage == Stage::None =>
        {
            (false, Refusal::NoAuctions)
        }
        Deed::Hold { symbol } | Deed::Uncross { symbol }
            if state.has_closed(locate(state, symbol)) =>
        {
            (false, Refusal::NoCall)
        }
        Deed::Call { .. } if state.market.phase != Phase::Open => (false, Refusal::NotOpen),
        Deed::Uncross { symbol }
            if state.market.phase != Phase::Open && !is_closing(state, symbol) =>
        {
            (false, Refusal::NotOpen)
        }
        Deed::Hold { symbol } if state.market.phase == Phase::Closed => {
            (is_closing(state, symbol), Refusal::NotOpen)
        }
        Deed::Hold { symbol } => {
            (state.call(locate(state, symbol)).stage < Stage::Due, Refusal::NoCall)
        }
        Deed::BustRange { range, .. }
            if range.first.0 == 0 || range.last.0 > out.numbers.matches =>
        {
            (false, Refusal::NoMatch)
        }
        Deed::BustRange { .. } => {
            (state.journal.range_under_way().is_none(), Refusal::TooManyCancels)
        }
        Deed::Call { symbol } => {
            (state.call(locate(state, symbol)).stage == Stage::None, Refusal::InCall)
        }
        Deed::Uncross { symbol } => match state.market.symbol(locate(state, symbol)) {
            row if row.stage != Stage::Collecting => (false, Refusal::NoCall),
            row => (!row.halted && state.market.mode == Mode::Normal, Refusal::Halted),
        },
        Deed::Breaker { .. } if state.trading.breakers.is_none() => (false, Refusal::NoBreakers),
        Deed::Breaker { level } => (level > state.market.breaker.level, Refusal::LevelReached),
        Deed::Bust { .. } => return bust(state, &record.deed).judge(state, out.numbers.matches),
        _ => return Ok(()),
    };
    if good { Ok(()) } else { Err(otherwise) }
}

/// True while a symbol's closing call waits for its auction after the close.
fn is_closing(state: &State, symbol: Symbol) -> bool {
    let (call, market) = (state.call(locate(state, symbol)), &state.market);
    let collects = call.stage == Stage::Collecting && call.ends != LAPSED;
    collects
        && market.phase == Phase::Closed
        && (!market.roster.closed || state.rules.close_keeps_collars())
        && state.rules.price_of_record()
}

/// Changes the roster by a deed that took effect, and the tables that orders read with it. No events: a snapshot is
/// restored this way, too.
pub(crate) fn follow(state: &mut State, sessions: &mut Sessions, deed: &Deed) {
    state.market.roster.apply(deed);
    let target = match *deed {
        Deed::AddSymbol { symbol, .. } => {
            let listing = state.market.roster.symbols.last().expect("it was added");
            state.books.add(listing.spec.tick, listing.book);
            state.market.refresh(locate(state, symbol));
            return state.add_symbol();
        }
        Deed::AddAccount { account, firm, .. } => {
            state.wallet.add(state.market.roster.firm(firm).expect("the deed was judged"));
            Target::Account(account)
        }
        Deed::AddSession { firm, .. } => {
            sessions.add(&state.market.roster.sessions.last().expect("it was added").spec);
            Target::Firm(firm)
        }
        Deed::AddFirm { firm, .. } | Deed::SetPrevention { firm, .. } => Target::Firm(firm),
        Deed::Verify { account, .. } => Target::Account(account),
        Deed::SetLimit {
            target: target @ Target::Symbol(symbol), limit: Limit::Reference, ..
        } => {
            breakers::take_reference(state, locate(state, symbol));
            target
        }
        Deed::Halt { target, .. }
        | Deed::Resume { target }
        | Deed::SetLimit { target, .. }
        | Deed::Restrict { target, .. } => target,
        _ => return,
    };
    controls::refresh(state, sessions, place(state, target));
}

/// What a deed does beyond [`follow`].
fn perform<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, record: &Record) {
    match record.deed {
        Deed::Halt { target: Target::Symbol(symbol), .. }
        | Deed::Resume { target: Target::Symbol(symbol) } => {
            let action = calls::follow_halt(state, out, locate(state, symbol), true);
            out.public(action);
        }
        Deed::Halt { .. } => calls::follow_market_halt(state, out),
        Deed::Resume { .. } => {
            state.market.breaker.halts = false;
            calls::follow_market_halt(state, out);
        }
        Deed::Close {} => {
            state.market.phase = Phase::Closed;
            mass::say_closed(state, out);
            calls::follow_phase(state, out);
        }
        Deed::AddSymbol { symbol, lot, .. } => {
            let locate = locate(state, symbol);
            out.public(Directory { locate, zero: [0; 2], lot, symbol });
            pause::set_call(state, out, locate, calls::of_new_listing(state, out, locate));
        }
        Deed::SetLimit { target: Target::Symbol(symbol), limit: Limit::Reference, .. } => {
            repair::follow_reference(state, out, locate(state, symbol));
        }
        Deed::Call { symbol } => {
            pause::set_call(state, out, locate(state, symbol), Call::open(b'H'));
            symbols::step(state, out, locate(state, symbol));
        }
        Deed::Hold { symbol } => match locate(state, symbol) {
            locate if state.call(locate).stage != Stage::None => {
                state.call_mut(locate).ends = HELD;
                timetable::say_next(state, out, locate);
            }
            locate => {
                let cross = if state.market.phase == Phase::PreOpen { b'O' } else { b'H' };
                pause::set_call(state, out, locate, Call::until(cross, HELD));
                symbols::step(state, out, locate);
            }
        },
        Deed::Price { symbol, price, source } => {
            repair::set_price(state, out, locate(state, symbol), (source, price));
        }
        Deed::Uncross { symbol } => {
            let locate = locate(state, symbol);
            if state.has_timetable(locate) {
                state.call_mut(locate).cross = timetable::cross_at(state, locate, out.time());
            }
            let call = state.call_mut(locate);
            (call.ends, call.passed) = (NO_END, Price(0));
            precedence::make_due(state, out.sessions, locate);
            symbols::step(state, out, locate);
        }
        Deed::ShortTest { symbol, test, .. } => {
            short_test::set(state, out, locate(state, symbol), test);
            if state.rules.steps_count_work() {
                symbols::step(state, out, locate(state, symbol));
            }
        }
        Deed::Breaker { level } => breakers::reach(state, out, level, false),
        Deed::Bust { .. } => bust(state, &record.deed).perform(state, out),
        Deed::AddSession { user, .. } => {
            out.report(session(state, user), false, SessionMark { code: b'S', zero: [0; 7] });
        }
        Deed::Deposit { account, symbol, amount, .. } => {
            let (account, asset) = asset(state, account, symbol);
            state.wallet.transfer(account, asset, amount as i64);
        }
        Deed::Withdraw { account, symbol, amount, .. } => {
            let (account, asset) = asset(state, account, symbol);
            state.wallet.transfer(account, asset, -(amount as i64));
        }
        Deed::Block { firm, cancel, .. } => {
            let place = place(state, Target::Firm(firm));
            for slot in (0..out.sessions.count()).map(SessionSlot) {
                let of_firm = Place::Firm(out.sessions.row(slot).firm) == place;
                if of_firm && !planted::is(Bug::BlockKeepsLogins) {
                    throw_out(out, slot, EndedBy::Block);
                }
            }
            if cancel {
                sweep::of_act(state, out, owner(record), place);
            }
        }
        Deed::Cancel { target } => sweep::of_act(state, out, owner(record), place(state, target)),
        Deed::NewKey { user, .. } => throw_out(out, session(state, user), EndedBy::NewKey),
        Deed::Disconnect { user } => throw_out(out, session(state, user), EndedBy::Operator),
        _ => {}
    }
}

/// Ends a session's login, if it has one. Its cancel on disconnect waits for a Continue: a firm may have thousands.
fn throw_out<S: EventSink>(out: &mut Output<'_, S>, slot: SessionSlot, by: EndedBy) {
    let session = out.sessions.row_mut(slot);
    if !std::mem::take(&mut session.bound) {
        return;
    }
    let generation = session.generation;
    if session.cancel_on_disconnect && session.open_orders > 0 && !session.entry_closed {
        out.sessions.wait(slot);
    }
    out.notice(slot, SessionEnded { generation, by: by as u8, zero: [0; 3] });
}

fn owner(record: &Record) -> Owner {
    Owner::Act { number: record.acted.number, member: record.acted.member }
}

// Names in a deed that `Roster::judge` has passed.

fn place(state: &State, target: Target) -> Place {
    state.market.roster.place(target).expect("the deed was judged")
}

fn locate(state: &State, symbol: Symbol) -> Locate {
    state.market.roster.locate(symbol).expect("the deed was judged")
}

fn bust(state: &State, deed: &Deed) -> Bust {
    Bust::of(state, deed).expect("the deed was judged")
}

fn session(state: &State, user: User) -> SessionSlot {
    state.market.roster.session(user).expect("the deed was judged")
}

/// Account and symbol of a transfer; no symbol for cash.
fn asset(state: &State, account: AccountName, symbol: Symbol) -> (AccountSlot, Option<Locate>) {
    let roster = &state.market.roster;
    let locate = roster.locate(symbol).filter(|_| !symbol.is_blank());
    (roster.account(account).expect("the deed was judged"), locate)
}
