//! Records that were saved at any place and go on there are the same as those that saw the whole day.

use super::*;
use crate::disk::saved::tests::assert_layout;
use crate::live::records::accounts::Watch;

/// All accounts that sessions of the day trade for; the first session is a service's.
fn watch(genesis: &Genesis) -> Watch {
    Watch {
        accounts: genesis.accounts.iter().map(|account| account.name).collect(),
        services: vec![genesis.sessions[0].user],
    }
}

#[test]
fn saved_and_restored_at_any_place_they_are_the_same() {
    for seed in 1..=3 {
        println!("seed {seed}");
        let mut day = Day::new(seed);
        day.apply(&Command::Phase(Phase::Open));
        (0..2_000).for_each(|_| day.step());
        let genesis = day.exchange.genesis().clone();
        let watch = watch(&genesis);
        let new = || Records::new("2026-03-06", genesis.clone(), &BTreeMap::new()).watching(&watch);
        let (mut all, mut resumed) = (new(), new());
        let mut places = 0;
        for &(seq, time, event) in &day.log {
            all.apply(seq, time, &event);
            resumed.apply(seq, time, &event);
            if day.random.draw().is_multiple_of(500) {
                let state = resumed.save();
                assert!(state == all.save(), "after event {}", seq.0);
                resumed = new().restored(&state).unwrap();
                places += 1;
            }
        }
        assert!(places > 3 && resumed.save() == all.save());
        if seed == 1 {
            assert_layout("records", &all.save());
        }
        let open = |records: &Records| -> Vec<_> {
            let accounts = watch.accounts.iter().filter_map(|name| records.accounts.account(*name));
            accounts.flat_map(|account| account.open_orders().copied()).collect()
        };
        assert!(!open(&all).is_empty() && open(&resumed) == open(&all));
    }
}

#[test]
fn a_state_of_other_accounts_or_with_missing_bytes_is_not_taken() {
    let mut day = Day::new(1);
    day.apply(&Command::Phase(Phase::Open));
    (0..100).for_each(|_| day.step());
    let genesis = day.exchange.genesis().clone();
    let all = watch(&genesis);
    let new = |watch: &Watch| {
        Records::new("2026-03-06", genesis.clone(), &BTreeMap::new()).watching(watch)
    };
    let mut records = new(&all);
    day.log.iter().for_each(|(seq, time, event)| records.apply(*seq, *time, event));
    let state = records.save();
    let restored = |watch: &Watch, state: &[u8]| new(watch).restored(state).map(|r| r.seq());
    assert_eq!(restored(&all, &state), Some(records.seq()));
    let fewer = Watch { accounts: all.accounts[1..].to_vec(), ..all.clone() };
    let others = Watch { services: vec![genesis.sessions[1].user], ..all.clone() };
    for watch in [&fewer, &others, &Watch::default()] {
        assert_eq!(restored(watch, &state), None, "{watch:?}");
    }
    assert_eq!(restored(&all, &state[..state.len() - 1]), None);
    assert_eq!(restored(&all, &[&state[..], &[0]].concat()), None);
    // With a right checksum a file may still have any bytes: no length or index in it may cause a panic here.
    for place in (0..state.len()).step_by(23) {
        let huge = [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F];
        let changed = [&state[..place], &huge, &state[place + 1..]].concat();
        restored(&all, &changed);
    }
}
