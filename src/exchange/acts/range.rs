//! Ranges of busts: several matches of one symbol go back together.
//!
//! The admin port sends the matches one by one, so that orders come between them. They are *gathered* first, and change nothing.
//! With the last one the sum of each account is judged and *booked*, in one command. Steps then *tell* each bust. In days
//! without `Rules::sums_ranges` each match is a bust by itself. The rules stand in `trading.md`.

use super::bust::{Bust, Reversal};
use crate::act::{Deed, MatchRange, Refusal};
use crate::event::*;
use crate::state::State;
use crate::state::output::Output;
use crate::state::unwinding::Part;
use crate::steps::mass::STEP_ORDERS;
use rialto_base::types::*;

/// Busts that one command tells. Each has at least four events.
const STEP_BUSTS: u32 = STEP_ORDERS / 4;

/// Takes the next match of the range that is under way, or stops the range there. `after`: the id of the part's act.
pub(crate) fn part<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    after: u64,
    sent: Deed,
) {
    let Deed::BustPart { number, price, quantity, buyer, seller, standing } = sent else { return };
    let Some((act, range, _)) = state.journal.range_under_way() else { return };
    let is_next =
        after == state.journal.gathered().0 && (after + 1..=range.last.0).contains(&number.0);
    if !is_next || state.unwinding.is_booked {
        return;
    }
    let part = Part { number, price, quantity, buyer, seller, standing, was_busted: false };
    let bust = match bust_of(state, &range, &part) {
        Ok(bust) => bust,
        Err(refusal) => return stop(state, out, number, refusal),
    };
    let is_approved = range.has_price(price) && range.done + state.unwinding.counted < range.count;
    let approval = if is_approved { Ok(()) } else { Err(Refusal::BadValue) };
    if !out.rules.sums_ranges() {
        let verdict = bust.judge(state, out.numbers.matches).and(approval);
        let looked = follow(state, number, verdict);
        match verdict {
            Ok(()) => bust.perform(state, out),
            Err(refusal) => say_lacking(state, out, act, refusal, bust.reversal()),
        }
        return out.note(looked);
    }
    match bust.judge_match(state, out.numbers.matches).and(approval) {
        Ok(()) => gather(state, part, &bust),
        Err(Refusal::Busted) => gather(state, Part { was_busted: true, ..part }, &bust),
        Err(refusal) => return stop(state, out, number, refusal),
    }
    out.note(Proposed { deed: sent.pack() });
    if number == range.last || state.unwinding.parts.len() == state.unwinding.parts_max {
        book(state, out, act, number);
    }
}

/// The bust of one match of `range`; Err if the roster does not know its names, or a value is out of range.
fn bust_of(state: &State, range: &MatchRange, part: &Part) -> Result<Bust, Refusal> {
    let Part { number, price, quantity, buyer, seller, standing, .. } = *part;
    let deed =
        Deed::Bust { number, symbol: range.symbol, price, quantity, buyer, seller, standing };
    state.market.roster.judge(&deed).map(|()| Bust::of(state, &deed).expect("it was judged"))
}

fn gather(state: &mut State, part: Part, bust: &Bust) {
    if !part.was_busted && !state.unwinding.is_booked {
        state.unwinding.count(bust.reversal().0);
    }
    state.unwinding.parts.push_back(part);
    state.journal.gather(part.number);
}

/// Gathers a part of a snapshot again. False if it does not fit the range that is under way.
pub(crate) fn restore(state: &mut State, part: Part, is_booked: bool) -> bool {
    let Some((_, range, _)) = state.journal.range_under_way() else { return false };
    let room = state.unwinding.parts_max - usize::from(!is_booked);
    let fits = state.journal.gathered().0 < part.number.0
        && part.number.0 <= range.last.0
        && state.unwinding.parts.len() < room;
    state.unwinding.is_booked = is_booked;
    fits && bust_of(state, &range, &part).map(|bust| gather(state, part, &bust)).is_ok()
}

/// Judges the sums of the gathered matches, of which `last` is the last. O(their accounts), and the cancels that a bust can make.
fn book<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, act: Seq, last: MatchNumber) {
    let sums = state.unwinding.take_sums();
    let verdict = Reversal(&sums).judge(state);
    match verdict {
        Ok(()) => Reversal(&sums).book(state, out),
        Err(refusal) => say_lacking(state, out, act, refusal, Reversal(&sums)),
    }
    state.unwinding.reuse(sums);
    state.unwinding.is_booked = verdict.is_ok();
    match verdict {
        Ok(()) => tell(state, out),
        Err(refusal) => stop(state, out, last, refusal),
    }
}

/// One step of a range that is booked, if there is one.
pub(crate) fn tell<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    for _ in 0..STEP_BUSTS {
        if !state.unwinding.is_booked {
            return;
        }
        let (_, range, _) = state.journal.range_under_way().expect("its matches are booked");
        let part = state.unwinding.parts.pop_front().expect("one is left to tell");
        state.unwinding.is_booked = !state.unwinding.parts.is_empty();
        let looked =
            follow(state, part.number, if part.was_busted { Err(Refusal::Busted) } else { Ok(()) });
        if !part.was_busted {
            bust_of(state, &range, &part).expect("it was judged").tell(state, out);
        }
        out.note(looked);
    }
}

/// Ends the range at the match `number`. What is gathered stays as it was traded.
fn stop<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    number: MatchNumber,
    refusal: Refusal,
) {
    let sums = state.unwinding.take_sums();
    state.unwinding.reuse(sums);
    state.unwinding.parts.clear();
    out.note(follow(state, number, Err(refusal)));
}

/// Notes the answer to a match in the record of its range, and returns that answer.
fn follow(state: &mut State, number: MatchNumber, verdict: Result<(), Refusal>) -> Looked {
    let refusal = verdict.err().map_or(0, |refusal| refusal as u8);
    let looked = Looked { id: number.0, by: Alpha::BLANK, refusal, zero: [0; 7] };
    state.journal.follow_part(&looked);
    looked
}

fn say_lacking<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    act: Seq,
    refusal: Refusal,
    reversal: Reversal<'_>,
) {
    if let Some(lacking) = reversal.lacking(state).filter(|_| refusal == Refusal::Lacks) {
        out.note(Lacking { act, ..lacking });
    }
}
