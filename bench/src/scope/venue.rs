//! Scope "core" on the [real venue](crate::real), and scope "plain": the same market and orders without its rules.
//!
//! The reference book knows no rules. So one untimed run of the exchange says what the stream comes to with them, and
//! whether it meets each rule. The preset pins that outcome, and a test compares the exchange with its model.

use std::path::Path;

use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::command::*;
use rialto_exchange::event::{CanceledBy, Event, EventBody, EventSink};
use rialto_exchange::genesis::Genesis;

use super::TICK;
use super::core::{Core, MIDNIGHT, SESSIONS_MAX};
use crate::measure::Engine;
use crate::real::{self, Mix, Rules, Unusual};
use crate::stream::digest::Outcome;
use crate::stream::reference::Plan;
use crate::stream::{Action, Kind};

/// Time between two commands: near the average of a day, so that orders expire and bands move during a stream.
const STEP_NS: u64 = 24_414;
/// One command in so many is a Tick: every 100 ms, as from the venue's timer.
const TICK_COMMANDS: u64 = 4_096;
/// A stop price lies this far beyond the last match.
const STOP_DISTANCE: u32 = 5 * TICK;
/// Life of a good-till order: about that of the other orders, so that some expire.
const GOOD_TILL_SECONDS: u32 = 2;

/// The exchange with the real venue's market, and with its rules if `RULES`.
pub struct Venue<const RULES: bool>(pub(super) Core);

/// The day's values, made from a configuration as `rialto run` makes them.
fn genesis(rules: Rules) -> Genesis {
    let keys = real::venue_keys(rules);
    // Nothing opens these addresses.
    let mut text = format!(
        "[venue]\n{keys}[capacity]\norders_max = 100000\n[gateway]\nlisten = \"127.0.0.1:1\"\n\
         [feed]\na = \"239.0.0.1:2\"\nb = \"239.0.0.2:3\"\nrepair = \"127.0.0.1:4\"\n{}",
        real::tables(rules, "200.00")
    );
    for n in 0..SESSIONS_MAX {
        let (firm, account, key) = (real::firm(n), real::account(n), n + 1);
        text += &format!(
            "[[session]]\nuser = \"U{n}\"\nfirm = \"{firm}\"\naccount = \"{account}\"\n\
             key = \"{key:064x}\"\nallow = [\"127.0.0.1\"]\n"
        );
    }
    let config = Config::parse(Path::new("real.toml"), &text).unwrap_or_else(|e| panic!("{e}"));
    config.genesis(MIDNIGHT, b'A', 0x1234_5678_9ABC_DEF1)
}

/// Gives `command` the number after `seq` and its time. A Tick comes before it if one is due.
#[inline(always)]
pub(super) fn stamp(
    seq: &mut u64,
    command: &Command<'_>,
    mut apply: impl FnMut(Seq, Nanos, &Command<'_>),
) {
    *seq += 1;
    if seq.is_multiple_of(TICK_COMMANDS) {
        apply(Seq(*seq), MIDNIGHT.plus(*seq * STEP_NS), &Command::Tick);
        *seq += 1;
    }
    apply(Seq(*seq), MIDNIGHT.plus(*seq * STEP_NS), command);
}

/// The commands of `core`, in which each new order names its owner's account.
fn plain_commands(plan: &Plan) -> Vec<Command<'static>> {
    let mut commands = Core::translate(plan);
    for (command, step) in commands.iter_mut().zip(&plan.stream.steps) {
        if let Command::Message(_, MessageBody::Enter(order)) = command {
            order.account = Alpha::new(&real::account(step.owner)).expect("a short name");
            order.flags |= FLAG_ACCOUNT;
        }
    }
    commands
}

/// How often the timed commands have met each rule.
#[derive(Default)]
pub struct Met {
    orders: u64,
    unusual: u64,
    refused: u64,
    pauses: u64,
    fees: u64,
    rebates: u64,
    hidden_fills: u64,
    new_peaks: u64,
    triggered_stops: u64,
    expired: u64,
    prevented: u64,
}

impl std::fmt::Display for Met {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Met { orders, unusual, refused, pauses, fees, rebates, .. } = self;
        let Met { hidden_fills, new_peaks, triggered_stops, expired, prevented, .. } = self;
        write!(
            f,
            "{orders} orders, {unusual} unusual, {refused} refused, {expired} expired; {fees} fills with a fee, \
             {rebates} with a rebate, {hidden_fills} of hidden orders; {new_peaks} new peaks, \
             {triggered_stops} triggered stops, {prevented} prevented self-matches, {pauses} pauses"
        )
    }
}

impl Met {
    fn note(&mut self, event: &Event) {
        match &event.body {
            EventBody::Accepted(_) => self.orders += 1,
            EventBody::Rejected(_) => self.refused += 1,
            EventBody::TradingAction(_) => self.pauses += 1,
            EventBody::Executed(e) => {
                self.fees += u64::from(e.fee > 0);
                self.rebates += u64::from(e.fee < 0);
                self.hidden_fills += u64::from(e.liquidity == b'J');
            }
            EventBody::Restated(e) if e.reason == b'R' => self.new_peaks += 1,
            EventBody::Restated(_) => self.triggered_stops += 1,
            EventBody::Canceled(e) => {
                self.refused += u64::from(e.refused != 0);
                self.expired += u64::from(e.reason == b'T');
                self.prevented += u64::from(e.by == CanceledBy::Prevention as u8);
            }
            _ => {}
        }
    }

    /// True if each rule had an effect, no symbol paused, and at most one order in 1,000 was refused.
    fn is_fair(&self) -> bool {
        let kinds = [self.hidden_fills, self.new_peaks, self.triggered_stops, self.expired];
        let all_met =
            !kinds.contains(&0) && ![self.fees, self.rebates, self.prevented].contains(&0);
        all_met && self.pauses == 0 && self.refused <= self.orders / 1_000
    }
}

/// Makes the commands with unusual orders, and applies each at once: a stop price depends on the last match. Work that is
/// left gets its Continue, as from the venue's timer.
fn rehearse(plan: &Plan) -> (Vec<Command<'static>>, Core, Met) {
    let (mut commands, Venue(mut core)) = (Vec::new(), Venue::<true>::fresh(plan));
    let (mut mix, mut met, mut events) = (Mix::new(plan.stream.seed), Met::default(), Vec::new());
    let mut kinds = vec![None; plan.stream.id_max as usize + 1];
    for (index, (mut command, step)) in
        plain_commands(plan).into_iter().zip(&plan.stream.steps).enumerate()
    {
        if index == plan.stream.prefill {
            assert_eq!(commands.len(), index, "the prefill makes no match, so it leaves no work");
            core.start_timed();
            met = Met::default();
        }
        let kind = &mut kinds[step.id as usize];
        if let Action::New(new) = step.action {
            *kind = mix.next(|_| new == Kind::Limit);
            met.unusual += u64::from(kind.is_some());
        }
        if let (Some(kind), Command::Message(_, body)) = (*kind, &mut command) {
            let last = core.exchange.last_price(Locate(step.symbol + 1));
            let last = last.unwrap_or(super::price(step.price)).0;
            let stop = if step.sell { last - STOP_DISTANCE } else { last + STOP_DISTANCE };
            make_unusual(body, kind, Price(stop));
        }
        let mut next = Some(command);
        while let Some(command) = next {
            stamp(&mut core.seq, &command, |seq, time, command| {
                core.exchange.apply_dyn(seq, time, command, &mut events);
                for event in events.drain(..) {
                    met.note(&event);
                    core.tape.emit(time, &event);
                }
            });
            commands.push(command);
            next = core.exchange.continue_wanted().then_some(Command::Continue);
        }
    }
    (commands, core, met)
}

/// Gives a new order its kind. A replace must repeat the order's display and time in force.
fn make_unusual(body: &mut MessageBody, kind: Unusual, stop: Price) {
    let display = if kind == Unusual::Hidden { b'N' } else { b'Y' };
    let tif = if kind == Unusual::GoodTill { GOOD_TILL_TIME } else { b'0' };
    *body = match *body {
        MessageBody::Enter(order) => {
            let (order, none) = (Enter { display, tif, ..order }, Conditions::NONE);
            let with = |conditions| MessageBody::EnterWith(order, conditions);
            match kind {
                Unusual::Iceberg => with(Conditions { peak: real::PEAK, ..none }),
                Unusual::Hidden => MessageBody::Enter(order),
                Unusual::Stop => with(Conditions { stop, ..none }),
                Unusual::GoodTill => with(Conditions { until: GOOD_TILL_SECONDS, ..none }),
            }
        }
        MessageBody::Replace(replace) => MessageBody::Replace(Replace { display, tif, ..replace }),
        other => other,
    };
}

/// `plain` with the outcome that it has on the real venue. Err: the stream does not meet the rules as a benchmark
/// must, or its fills differ by more than a tenth from those without rules.
pub fn with_rules(plain: &Plan) -> Result<(Plan, Met), String> {
    let (_, core, met) = rehearse(plain);
    let expected = core.outcome(plain);
    let (fills, plain_fills) = (expected.fills.fills, plain.expected.fills.fills);
    match met.is_fair() && fills.abs_diff(plain_fills) <= plain_fills / 10 {
        true => Ok((Plan { expected, ..plain.clone() }, met)),
        false => Err(format!(
            "the stream is no fair load for the real venue: {fills} fills, {plain_fills} without rules; {met}"
        )),
    }
}

impl<const RULES: bool> Engine for Venue<RULES> {
    const SCOPE: &'static str = if RULES { "core" } else { "plain" };
    type Command = Command<'static>;

    fn translate(plan: &Plan) -> Vec<Self::Command> {
        if RULES { rehearse(plan).0 } else { plain_commands(plan) }
    }

    fn fresh(plan: &Plan) -> Self {
        Venue(Core::of(plan, &genesis(if RULES { Rules::Venue } else { Rules::Plain })))
    }

    #[inline(always)]
    fn apply(&mut self, command: &Self::Command) {
        let Core { exchange, tape, seq, .. } = &mut self.0;
        stamp(seq, command, |seq, time, command| exchange.apply(seq, time, command, tape));
    }

    fn start_timed(&mut self) {
        self.0.start_timed();
    }

    fn outcome(&self, plan: &Plan) -> Outcome {
        self.0.outcome(plan)
    }
}

#[cfg(test)]
mod tests {
    use rialto_oracle::Naive;

    use super::*;
    use crate::scope::core::{first_commands, time_of};
    use crate::stream::generate::{Recipe, generate};
    use crate::stream::preset::Preset;

    #[test]
    fn bursts_from_a_log_have_the_same_outcome_in_every_pass() {
        let recipe = Recipe { symbols: 3, resting: 300, timed: 3_000, ..Preset::Venue.recipe() };
        let plain = Plan::of(generate(&recipe));
        let plan = Plan { expected: rehearse(&plain).1.outcome(&plain), ..plain };
        assert!(plan.expected.fills.fills > 0);
        crate::scope::bursts::measure(&plan, 2).unwrap();
    }

    #[test]
    fn a_short_stream_meets_each_rule_and_the_model_agrees() {
        // The model is slow with many orders.
        let recipe = Recipe { symbols: 3, resting: 300, timed: 8_000, ..Preset::Venue.recipe() };
        let (commands, mut core, mut met) = rehearse(&Plan::of(generate(&recipe)));
        // The stream is too short for orders to expire, so a Tick follows a minute later.
        let (last, later, mut events) =
            (Seq(core.seq + 1), MIDNIGHT.plus(60_000_000_000), Vec::new());
        core.exchange.apply_dyn(last, later, &Command::Tick, &mut events);
        events.iter().for_each(|event| met.note(event));
        assert!(met.is_fair(), "{met}");
        assert!((40..=60).contains(&(1_000 * met.unusual / met.orders)), "{met}");

        let genesis = genesis(Rules::Venue);
        let (mut model, mut seq) = (Naive::new(&genesis).unwrap(), 0);
        for command in first_commands(&genesis) {
            seq += 1;
            model.apply(Seq(seq), time_of(Seq(seq)), &command, &mut events);
        }
        for command in &commands {
            events.clear();
            stamp(&mut seq, command, |seq, time, c| model.apply(seq, time, c, &mut events));
        }
        model.apply(last, later, &Command::Tick, &mut events);
        // The hash includes every event.
        assert_eq!(model.state_hash(), core.exchange.state_hash());
    }
}
