//! Each check of oversight finds the fault that core version 3 had, and the same fault as a planted bug.

use super::cases::{meeting_rules, step};
use super::*;
use crate::day::genesis::CORE_VERSION;
use crate::oversight::{Breach, Oversight};
use rialto_base::planted::Bug::{self, *};

/// Steps as in `docs/rules.md`; `300*` repeats one. So many orders need several steps, and a command can come between them.
const FAULTS: [(Breach, Bug, &str); 8] = [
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

/// The first breach that these steps cause.
fn first_breach(core_version: u16, steps: &str) -> Option<Breach> {
    let mut genesis = Genesis { core_version, ..meeting_rules() };
    genesis.accounts[0].positions[0].1 = 10_005;
    let (mut case, mut urn, mut events) = (Case::open(&genesis), 0, Vec::new());
    for word in steps.split(' ') {
        let (count, word) =
            word.split_once('*').map_or((1, word), |(n, word)| (n.parse().unwrap(), word));
        for left in (0..count).rev() {
            case.is_unchecked = left > 0;
            step(&mut case, &mut urn, word, &mut events);
        }
    }
    let mut oversight = Oversight::new(&genesis);
    let command = |(time, events): &(Nanos, Vec<Event>)| {
        events.iter().try_for_each(|event| oversight.on_event(event, *time))?;
        oversight.end_command()
    };
    case.history.iter().try_for_each(command).err()
}

#[test]
fn finds_the_faults_of_core_version_3_and_none_in_the_present_rules() {
    let found = FAULTS
        .map(|(_, _, steps)| [3, 4, CORE_VERSION].map(|version| first_breach(version, steps)));
    assert_eq!(found, FAULTS.map(|(breach, ..)| [Some(breach), None, None]));
}

#[cfg(feature = "planted-bugs")]
#[test]
fn finds_each_planted_bug() {
    for (breach, bug, steps) in FAULTS {
        rialto_base::planted::plant(Some(bug));
        assert_eq!(first_breach(CORE_VERSION, steps), Some(breach), "{bug:?}");
    }
}
