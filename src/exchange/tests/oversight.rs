//! Each check of oversight finds the fault that an older core version had, and the same fault as a planted bug.

use super::cases::{grouping, meeting_rules, repairing, step, with_timetable};
use super::*;
use rialto_base::planted::Bug::{self, *};
use rialto_exchange::closing::Closing;
use rialto_exchange::genesis::CORE_VERSION;
use rialto_oracle::oversight::{Breach, Oversight};

/// Steps as in `docs/rules.md`; `300*` repeats one. So many orders need several steps, and a command can come between them.
const FAULTS_OF_3: [(Breach, Bug, &str); 8] = [
    (
        Breach::Hours,
        AuctionInHalt,
        "900*B10@9.00/post opening B10@10.00 S10@10.00 open wait=1 closed wait=5",
    ),
    (Breach::Band, MatchOutsideBand, "B10@10.20 top=10.10 S10@10.00"),
    (
        Breach::Halt,
        AuctionInHalt,
        "900*B10@9.00/post opening B10@10.00 S10@10.00 open wait=1 halt wait=5",
    ),
    (Breach::Expired, ExpiredOrderTrades, "S10@10.00/until=5 away=9 B10@10.00"),
    (
        Breach::NoCall,
        AuctionWithoutCall,
        "opening B10@10.00 S10@10.00 wait=1 away=30 open away=0 wait=11",
    ),
    (Breach::BustedPrice, BustKeepsPrice, "S10@10.00 B10@10.00 S10@9.60 B10@9.60 bust"),
    (Breach::AheadOfStop, OrderBeforeStop, "B6000@9.90 300*S10@M/stop=9.90 S10@9.90 S10@9.90"),
    (Breach::Unsellable, OddLotStays, "S15@10.00"),
];

/// The same for the rules of core version 5. A price test without its reference takes two days, so the simulator finds that bug.
const FAULTS_OF_4: [(Breach, Bug, &str); 16] = [
    (Breach::Unrepaired, RepairKeepsCollars, "S10@10.00 B10@10.00 price=9.80"),
    (Breach::Unrepaired, RepairKeepsCollars, "S10@10.00 B10@10.00 S10@9.60 B10@9.60 bust"),
    // Each of these three leaves the price of record as it was, so the feed is right.
    (
        Breach::Unrepaired,
        RepairKeepsCollars,
        "call S10@9.00 B10@9.00 uncross call S10@10.00 B10@10.00 uncross bust=1",
    ),
    (
        Breach::Unrepaired,
        RepairKeepsCollars,
        "test=on call S10@7.50 B10@7.50 uncross wait=901 S10@10.00 B10@10.00 uncross bust=1",
    ),
    (
        Breach::Unrepaired,
        RepairKeepsCollars,
        "S10@10.00 B10@10.00 S10@8.00 B10@8.00/other reference=12 wait=11",
    ),
    (Breach::Uncollared, CloseWithoutCollars, "hold B10@10.00 S10@10.00 close wait=1"),
    (Breach::Uncollared, CloseWithoutCollars, "B10@0.50/other S10@0.50 close wait=1"),
    (Breach::RangeSum, RangeByMatch, "S10@10.00 B10@10.00/other B10@10.10 S10@10.10/other range=2"),
    (
        Breach::ShortSale,
        TestAfterOrder,
        "call S10@9.10 B10@9.10 uncross B10@9.00 B10@8.90 T20@8.90",
    ),
    (
        Breach::ShortSale,
        TestAfterOrder,
        "call S10@9.10 B10@9.10 uncross B10@9.00 B10@8.00/other T20@8.00",
    ),
    (Breach::SelfMatch, SelfMatchSetsPrice, "prevent opening B10@9.60 S10@9.60 open wait=1"),
    (Breach::SelfMatch, SelfMatchSetsPrice, "prevent B10@5.00 S10@5.00/self-match=none"),
    (Breach::LongStep, StepCountsStops, "900*T10@11.00/hidden test=on"),
    (Breach::LongStep, StepCountsStops, "matches_max=10 S500@10.00/peak=10 B110@10.00/fok"),
    (
        Breach::LongStep,
        StepCountsStops,
        "matches_max=10 20*S500@10.10/peak=10 90*B100@M/stop=10.10 B10@10.10",
    ),
    (Breach::RestsOutside, StopOutsideBand, "S10@9.10/stop=9.80 bottom=9.45 B10@9.80 S10@9.80"),
];

/// The same for core version 6, each with its venue.
#[allow(clippy::type_complexity)]
const FAULTS_OF_5: [(Breach, Bug, fn() -> Genesis, &str); 13] = [
    (
        Breach::WrongHalt,
        BustHaltsAgain,
        repairing,
        "call S10@8.00 B10@8.00 uncross wait=912 S10@7.90 B10@7.90 bust=1",
    ),
    (Breach::WrongHalt, IndexKeepsReference, repairing, "reference=5 S10@5.00 B10@5.00 wait=1"),
    (
        Breach::Unrepaired,
        IndexKeepsReference,
        repairing,
        "call S10@5.00 B10@5.00 uncross wait=1 reference=5",
    ),
    (
        Breach::StaleLimit,
        RepairKeepsLimits,
        repairing,
        "S10@9.60 B10@9.60 B10@M/close price=12.00 continue closed wait=1",
    ),
    (
        Breach::StaleLimit,
        RepairKeepsLimits,
        repairing,
        "reference=1 B10@M/close reference=10 continue closed wait=1",
    ),
    (Breach::WrongGroup, PreventionIgnoresGroups, grouping, "S10@10.00 B10@10.00/second"),
    (
        Breach::WrongGroup,
        PreventionIgnoresGroups,
        grouping,
        "S10@10.00/group=A B10@10.00/second/group=B/self-match=oldest",
    ),
    (
        Breach::SelfMatch,
        PreventionIgnoresGroups,
        grouping,
        "call S10@10.00 B10@10.00/second uncross",
    ),
    (Breach::SelfMatch, OwnOrdersPause, repairing, "B10@5.00 S10@5.00"),
    (Breach::SelfMatch, OwnOrdersPause, repairing, "opening B10@5.00 S10@5.00 open wait=1"),
    (Breach::LateHalt, BreakerWaitsForTick, repairing, "price=8.10 B20@8.00 S10@8.00 S10@8.00"),
    (
        Breach::LateHalt,
        BreakerWaitsForTick,
        repairing,
        "price=8.10 B20@8.00 S10@M/stop=8.00 S10@8.00",
    ),
    (Breach::OffTimetable, AuctionEndsTimetable, with_timetable, "wait=21"),
];

/// Runs the steps on `day`, and lets oversight of `promised` watch them.
fn watch(day: &Genesis, promised: &Genesis, steps: &str) -> (Case, Result<Oversight, Breach>) {
    let (mut case, mut urn, mut events) = (Case::open(day), 0, Vec::new());
    for word in steps.split(' ') {
        case.is_unchecked = word.len() > 7 && word.starts_with("wait=");
        step(&mut case, &mut urn, word, &mut events);
    }
    let mut oversight = Oversight::new(promised);
    let found = case.history.iter().try_for_each(|(time, events)| {
        events.iter().try_for_each(|event| oversight.on_event(event, *time))?;
        oversight.end_command()
    });
    (case, found.map(|()| oversight))
}

fn of_version_5(day: &Genesis) -> Genesis {
    let (prevention_by_account, timetables) = Default::default();
    Genesis { core_version: 5, prevention_by_account, timetables, ..day.clone() }
}

#[test]
fn finds_the_faults_of_core_version_5_and_none_in_the_present_rules() {
    for (breach, _, venue, steps) in FAULTS_OF_5 {
        let found = |day| watch(&day, &venue(), steps).1.err();
        assert_eq!([of_version_5(&venue()), venue()].map(found), [Some(breach), None], "{steps}");
    }
}

/// What oversight says of the closing file of `day`, and of the day that begins with it.
fn over_night(day: &Genesis) -> [Result<(), Breach>; 2] {
    let (mut case, watched) = watch(day, &repairing(), "S10@10.00 B10@10.00 price=9.80 hold");
    let watched = watched.unwrap();
    case.run("end");
    let left = Closing::decode(&Closing::of(&case.exchange, Seq(0)).encode()).unwrap();
    let (symbol, close) = left.symbols[0];
    let next = Genesis { register: left.into_next_day().register, ..repairing() };
    [watched.check_close(symbol, close), Oversight::new(&next).follows(&watched)]
}

#[test]
fn finds_that_core_version_5_ends_a_hold_at_night() {
    assert_eq!(over_night(&of_version_5(&repairing())), [Ok(()), Err(Breach::HoldLost)]);
    assert_eq!(over_night(&repairing()), [Ok(()), Ok(())]);
}

/// The first breach that these steps cause in the venue of `genesis`.
fn first_breach(
    mut genesis: Genesis,
    steps: &str,
    oversee: fn(&Genesis) -> Oversight,
) -> Option<Breach> {
    genesis.accounts[0].positions[0].1 = 10_005;
    let (mut case, mut urn, mut events) = (Case::open(&genesis), 0, Vec::new());
    for word in steps.split(' ') {
        let (count, word) =
            word.split_once('*').map_or((1, word), |(n, word)| (n.parse().unwrap(), word));
        for left in (0..count).rev() {
            case.is_unchecked = left > 0 || word.len() > 7 && word.starts_with("wait=");
            step(&mut case, &mut urn, word, &mut events);
        }
    }
    let mut oversight = oversee(&genesis);
    let command = |(time, events): &(Nanos, Vec<Event>)| {
        events.iter().try_for_each(|event| oversight.on_event(event, *time))?;
        oversight.end_command()
    };
    case.history.iter().try_for_each(command).err()
}

#[test]
fn finds_the_faults_of_core_version_3_and_none_in_later_ones() {
    let found = |steps, core_version| {
        first_breach(Genesis { core_version, ..meeting_rules() }, steps, Oversight::new)
    };
    let found =
        FAULTS_OF_3.map(|(_, _, steps)| [3, 4, CORE_VERSION].map(|version| found(steps, version)));
    assert_eq!(found, FAULTS_OF_3.map(|(breach, ..)| [Some(breach), None, None]));
}

/// 10,003 shares are free, but the replace also frees the 5 of the old order. So its odd part must be 5 or 8.
#[test]
fn a_refused_replace_is_not_taken_for_a_holding_that_cannot_be_sold() {
    let mut genesis = meeting_rules();
    genesis.accounts[0].positions[0].1 = 10_005;
    genesis.accounts[2].positions = vec![(Locate(1), 3)];
    let steps = "S5@10.00 B10@9.90 S3@9.90/other replace=1:3@10.00";
    let (case, watched) = watch(&genesis, &genesis, steps);
    let mut events = case.history.iter().flat_map(|(_, events)| events);
    assert!(events.any(|event| matches!(event.body, EventBody::Rejected(m) if m.urn.0 == 4)));
    assert_eq!(watched.err(), None);
}

#[test]
fn finds_the_faults_of_core_version_4_and_none_in_the_present_rules() {
    for (breach, _, steps) in FAULTS_OF_4 {
        let found = |core_version| {
            first_breach(Genesis { core_version, ..repairing() }, steps, Oversight::strict)
        };
        assert_eq!([4, 5, CORE_VERSION].map(found), [Some(breach), None, None], "{steps}");
    }
}

/// The auction has the price of record by chance. The pause comes at 9.50, the end of the band around 10.00.
#[test]
fn an_auction_of_self_matches_leaves_the_band_where_it_was() {
    let steps =
        "S10@10.40 B10@10.40 prevent call S10@10.40 B10@10.40 uncross B10@9.20/other S10@9.20";
    assert_eq!(first_breach(repairing(), steps, Oversight::new), None);
}

/// The re-opening auction needs several steps. The halt, the close and the halt's end come between two of them.
#[test]
fn a_halt_that_ends_before_a_running_auction_does_leaves_the_closing_call_usable() {
    let steps = "B10@10.00/close S10@10.00/close call 300*B10@10.00 S3000@10.00";
    let steps = format!("{steps} uncross halt closed resume wait=11");
    assert_eq!(first_breach(meeting_rules(), &steps, Oversight::new), None);
}

#[cfg(feature = "planted-bugs")]
#[test]
fn finds_each_planted_bug() {
    // Since version 5 no order is taken while stops are queued. These are queued in one step, and enter in several.
    const FEWER_STOPS: &str = "B6000@9.90 50*S10@M/stop=9.90 S10@9.90 S10@9.90";
    let mut missed = Vec::new();
    for (faults, genesis) in [(&FAULTS_OF_3[..], meeting_rules()), (&FAULTS_OF_4[..], repairing())]
    {
        for &(breach, bug, steps) in faults {
            let steps = if breach == Breach::AheadOfStop { FEWER_STOPS } else { steps };
            rialto_base::planted::plant(Some(bug));
            let found = first_breach(genesis.clone(), steps, Oversight::new);
            missed.extend((found != Some(breach)).then_some((bug, steps, found)));
        }
    }
    for (breach, bug, venue, steps) in FAULTS_OF_5 {
        rialto_base::planted::plant(Some(bug));
        let found = watch(&venue(), &venue(), steps).1.err();
        missed.extend((found != Some(breach)).then_some((bug, steps, found)));
    }
    assert!(missed.is_empty(), "{missed:#?}");
    rialto_base::planted::plant(Some(CloseIgnoresOperator));
    assert_eq!(over_night(&repairing()), [Err(Breach::OtherClose), Ok(())]);
    rialto_base::planted::plant(Some(HoldEndsAtNight));
    assert_eq!(over_night(&repairing()), [Ok(()), Err(Breach::HoldLost)]);
}
