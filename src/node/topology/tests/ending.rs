//! The end of a day while a thread stands still: nobody's last message is given up.

use super::*;
use crate::day::{DayPlan, Next, next_day};
use rialto_base::types::units::{HOUR, MS};
use rialto_exchange::command::Phase;
use rialto_exchange::event::EventBody;
use rialto_replay::shadow::Shadow;
use rialto_store::{Faults, Tier};

/// A venue whose day is over while the thread of `agent` stands still.
fn over_without(agent: AgentName) -> World {
    let mut world = World::started(&settings().trial_days(3));
    world.still = Some(agent);
    world.rest_orders(10);
    world.run_until(4 * S, |w| w.over());
    world
}

fn served_at(world: &World, now: Nanos) -> bool {
    let venue = world.venue();
    venue.ending.is_served(venue.facts.ready, world.config.day.linger_ns, now)
}

/// Tomorrow's hours, written today: the day would end at once, and all orders with it.
#[test]
fn an_end_that_the_day_has_long_passed_is_refused() {
    let hours = |end: &str| settings().day_hours("09:00", end);
    let mut world = World::started(&hours("17:00"));
    world.rest_orders(10);
    world.run(S);
    world.kill();
    world.configure(&hours("09:20"));
    let refused = world.start().expect_err("it ended before it did");
    assert!(matches!(refused, StartError::EndPassed { minutes: 10, .. }), "{refused}");
    world.storage().crash();
    // An end that has passed since the last command is one that the venue was not there for.
    world.configure(&hours("09:31"));
    world.clock.advance(10 * 60 * S);
    world.start().unwrap();
    assert!(world.venue().facts.ended_late);
}

/// Half past ten in London is past midnight on Kiritimati: the venue's zone was changed during the day.
#[test]
fn a_date_that_has_passed_in_a_new_zone_only_does_not_end_the_day() {
    let moved = |settings: Settings| {
        let mut world = World::started(&settings);
        world.rest_orders(10);
        world.run(S);
        world.kill();
        world.clock.advance(HOUR);
        world.configure(&settings.set("venue.zone_offset_minutes", 840));
        world
    };
    let mut world = moved(settings());
    world.start().unwrap();
    assert!(!world.venue().facts.ended_late);
    world.kill();
    world.clock.advance(24 * HOUR);
    world.start().unwrap();
    assert!(world.venue().facts.ended_late, "the next date where it began");
    // An end that has passed in the new zone is judged like one that was changed.
    let refused = moved(settings().day_hours("09:00", "17:00")).start().expect_err("it would end");
    assert!(matches!(refused, StartError::EndPassed { minutes: 390, .. }), "{refused}");
}

/// Thursday's memory is lost, and the operator agrees to that on Saturday: nobody trades before Monday.
#[test]
fn a_day_that_is_given_up_on_a_closed_date_opens_no_market() {
    let home = tempfile::tempdir().unwrap();
    let calendar = home.path().join("X.csv");
    let rows = "date,open,close\n2025-01-02,09:00,16:00\n2025-01-06,09:00,16:00\n";
    std::fs::write(&calendar, rows).unwrap();
    let settings = settings().set("venue.calendar", calendar.to_str().unwrap());
    let mut world = World::started(&settings);
    world.lose_power();
    world.firms.clear();
    // From 09:30 to noon.
    world.clock.advance((2 * 24 * 60 + 150) * 60 * S);
    world.configure(&settings.set("venue.incarnation", "B"));
    world.start().unwrap();
    let facts = &world.venue().facts;
    assert!(facts.day.ends_with("2025-01-04-B") && facts.ended_late, "{}", facts.day.display());
    // A process that was killed before the day's end was in the log leaves the end to the next one.
    let next = next_day(&world.config, &*world.files(), world.clock.now()).unwrap();
    assert!(matches!(&next, Next::Open(plan) if plan.overdue), "{next:?}");
    world.run_until(2 * S, |w| w.over());
    assert_eq!(world.venue().status.phase(), Phase::PreOpen);
    world.close_day();
    let next = next_day(&world.config, &*world.files(), world.clock.now()).unwrap();
    assert!(matches!(&next, Next::Wait { plan, .. } if plan.name() == "2025-01-06"), "{next:?}");
}

/// A run may die before the log has all of the new day's Genesis. The next one makes it again, of the same balances.
#[test]
fn a_day_behind_one_that_was_given_up_takes_over_from_that_one() {
    let mut world = World::started(&settings());
    world.lose_power();
    world.firms.clear();
    world.configure(&settings().set("venue.incarnation", "B"));
    world.start().unwrap();
    assert!(world.venue().facts.day.ends_with("2025-01-02-B"));
    let next = next_day(&world.config, &*world.files(), world.clock.now()).unwrap();
    let Next::Open(DayPlan { incarnation: b'B', from: Some(from), .. }) = &next else {
        panic!("{next:?}")
    };
    assert_eq!((from.dir.as_path(), from.ended), (Path::new(DAY), None));
}

#[test]
fn a_day_begins_again_with_its_own_symbols() {
    let mut world = World::started(&settings());
    world.lose_power();
    world.firms.clear();
    world.configure(&settings().symbol("BETA").set("venue.incarnation", "B"));
    world.config.symbols.remove(0);
    world.start().unwrap();
    let view = rialto_store::DayView::open_in(world.files(), &world.venue().facts.day).unwrap();
    world.run(10 * MS);
    let stored = rialto_replay::replay::stored_genesis(&view).unwrap();
    let symbols = Vec::from_iter(stored.genesis().symbols.iter().map(|spec| spec.symbol.text()));
    assert_eq!((stored.genesis().incarnation, symbols), (b'B', vec!["ALPH".to_string()]));
}

#[test]
fn a_day_is_served_from_when_its_end_was_told_by_all() {
    let cases: [(_, &[&str]); 3] = [
        (AgentName::Publisher, &["the feed", "repair"]),
        (AgentName::Egress, &["the sessions"]),
        (AgentName::Retransmitter, &["repair"]),
    ];
    for (agent, untold) in cases {
        let mut world = over_without(agent);
        // Longer than an ended day is served.
        world.run(3 * S);
        assert!(served_at(&world, world.clock.now()), "{agent:?}");
        assert_eq!(world.venue().ending.untold(), untold);
        world.still = None;
        world.run(20 * MS);
        assert_eq!(world.venue().ending.untold(), [""; 0], "{agent:?}");
        let last = world.events().iter().map(|event| event.head.feed).max();
        assert_eq!(Some(world.venue().released.get()), last);
        // Who missed something of it has as long as ever to ask.
        world.run(960 * MS);
        assert!(served_at(&world, world.clock.now()), "{agent:?}");
        world.run(60 * MS);
        assert!(!served_at(&world, world.clock.now()), "{agent:?}");
    }
}

#[test]
fn an_end_that_cannot_be_told_holds_the_day_up_for_a_minute() {
    let world = over_without(AgentName::Publisher);
    let over = world.venue().status.day_over().expect("the day is over");
    assert!(served_at(&world, over.plus(60 * S - 1)));
    assert!(!served_at(&world, over.plus(60 * S)));
}

/// The last snapshot of the day does not wait for its time, but it does for a disk that takes none: the
/// shadow does not try without end.
#[test]
fn a_full_disk_at_the_end_of_the_day_is_asked_by_time_only() {
    let mut world = World::started(&settings().trial_days(3));
    world.rest_orders(10);
    world.run_until(4 * S, |w| w.over());
    world.run(S + 50 * MS);
    let shadow = Shadow::open(Arc::new(world.storage().process()), Path::new(DAY), 15 * S);
    let (mut shadow, _) = shadow.unwrap();
    world.storage().set_faults(Tier::Disk, Faults { limit_bytes: 0, ..Faults::default() });
    let now = world.clock.now();
    let cycles = |shadow: &mut Shadow, now| {
        for _ in 0..100 {
            shadow.duty_cycle(now);
        }
        shadow.counters().failed.get()
    };
    assert_eq!(cycles(&mut shadow, now), 1);
    assert_eq!(cycles(&mut shadow, now.plus(15 * S - 1)), 1);
    assert_eq!(cycles(&mut shadow, now.plus(15 * S)), 2);
    world.storage().set_faults(Tier::Disk, Faults::default());
    assert_eq!(cycles(&mut shadow, now.plus(30 * S)), 2);
    assert!(shadow.is_done() && shadow.counters().snapshots.get() == 1);
}

/// The nodes of a cluster must write the same file, whenever each of them was started.
#[test]
fn the_closing_balances_name_the_command_that_ended_the_day() {
    let mut world = World::started(&settings().trial_days(3).set("venue.linger_seconds", 2));
    world.rest_orders(10);
    world.run_until(4 * S, |w| w.over());
    let closing = world.venue().status.closing().cloned().unwrap();
    world.run(S);
    assert!(world.venue().status.applied() > closing.command);

    let shadow = Shadow::open(Arc::new(world.storage().process()), Path::new(DAY), 15 * S);
    let (mut shadow, _) = shadow.unwrap();
    while !shadow.is_done() {
        shadow.duty_cycle(world.clock.now());
        world.run(MS);
        assert!(world.venue().status.applied().0 < closing.command.0 + 100);
    }
    world.kill();
    world.start().unwrap();
    assert_eq!(world.venue().status.closing(), Some(&closing));

    let commands = world.venue().day.log(LogIndex::Command);
    let replayed = crate::day::closing::replayed(commands, commands.reader().unwrap(), None);
    let (applier, last) = replayed.unwrap();
    assert_eq!(rialto_exchange::closing::Closing::of(applier.exchange(), last), closing);
}

#[test]
fn a_day_with_its_last_seal_is_neither_served_nor_signed_again() {
    use rialto_store::Storage;
    let mut world = World::new(&settings());
    world.config.audit.seals = true;
    world.start().unwrap();
    world.log_in();
    world.end_day();
    let file = |world: &World, name| world.storage().look(&Path::new(DAY).join(name)).unwrap();
    let names = ["ended", "closing", "audit.seal", "command.confirmed"];
    let before = names.map(|name| file(&world, name));
    names[..2].iter().for_each(|name| world.storage().unlink(&Path::new(DAY).join(name)).unwrap());
    world.config.audit.key = Some([9; 32]);
    world.start().unwrap();
    assert!(world.venue().facts.carried_from.is_some());
    assert_eq!(names.map(|name| file(&world, name)), before);
}

/// A power cut keeps any pages of a hot tier on the disk, so the event log can be ahead of the command log.
#[test]
fn a_day_whose_events_outlived_their_commands_is_given_up() {
    let accepted = |world: &World| {
        let is_accepted = |event: &Event| matches!(event.body, EventBody::Accepted(_));
        Vec::from_iter(world.events().into_iter().filter(is_accepted).map(|e| e.head.command))
    };
    let mut world = World::started(&settings());
    world.rest_orders(10);
    world.run(S);
    let orders = accepted(&world);
    let day = world.stop_agents().day;
    let log = day.log(LogIndex::Command);
    let mut reader = log.reader().unwrap();
    reader.seek_seq(orders[4]).unwrap();
    let position = reader.next().unwrap().unwrap().position;
    drop(reader);
    log.cut(log.recover().unwrap(), position, orders[4]).unwrap();
    drop(day);
    world.lose_power();

    world.configure(&settings().set("venue.incarnation", "B"));
    world.start().unwrap();
    assert_eq!(accepted(&world), orders[..4]);
}
