//! A venue's hours by a clock moved by hand: time zones, calendars, days over midnight and without an end, and a host
//! whose wall clock is set.

use super::market::*;
use crate::venue::world::*;
use rialto::clock::{Clock, ManualClock};
use rialto::exchange::command::Phase;
use rialto::store::{DayView, LogIndex, files};
use rialto::types::*;
use rialto_base::types::text::date_days;
use rialto_base::types::units::{HOUR, MS, SECOND};
use rialto_node::StartError;
use rialto_node::day::{Next, next_day};

/// An instant of UTC.
fn utc(date: &str, hour: u64, minute: u64) -> Nanos {
    Nanos(date_days(date).unwrap() * 24 * HOUR + hour * HOUR + minute * HOUR / 60)
}

fn phase(world: &World) -> Phase {
    world.venue().status.phase()
}

#[test]
fn new_york_opens_at_half_past_nine_on_both_sides_of_a_change_of_clocks() {
    let settings = settings().set("venue.zone", "America/New_York").market_hours("09:30", "16:00");
    for (friday, monday, winter_first) in
        [("2026-03-06", "2026-03-09", true), ("2026-10-30", "2026-11-02", false)]
    {
        // 09:30 is 14:30 UTC in winter and 13:30 in summer.
        let ahead = if winter_first { [5, 4] } else { [4, 5] };
        let mut world = world_at(&settings, utc(friday, 8 + ahead[0], 0));
        for (date, ahead) in [friday, monday].into_iter().zip(ahead) {
            let early = Nanos(utc(date, 8 + ahead, 0).0 - 1);
            let Next::Wait { until, .. } = next_day(&world.config, &*files(), early).unwrap()
            else {
                panic!("{date} begins before 08:00")
            };
            assert_eq!(until, utc(date, 8 + ahead, 0));
            world.clock.set(until);
            world.start().unwrap();
            assert_eq!(world.venue().genesis.midnight, utc(date, ahead, 0));
            for (hour, minute, before, after) in
                [(9, 30, Phase::PreOpen, Phase::Open), (16, 0, Phase::Open, Phase::Closed)]
            {
                let at = utc(date, hour + ahead, minute);
                world.skip_to(Nanos(at.0 - 50 * MS));
                assert_eq!(phase(&world), before, "{date}");
                world.run(100 * MS);
                assert_eq!(phase(&world), after, "{date}");
            }
            world.skip_to(utc(date, 17 + ahead, 0));
            assert!(world.roll_off().ends_with(date));
        }
    }
}

#[test]
fn a_calendar_says_on_which_dates_a_day_begins() {
    let home = tempfile::tempdir().unwrap();
    let rows = "date,open,close\n2026-11-25,09:30,16:00\n2026-11-27,09:30,13:00\n";
    std::fs::write(home.path().join("X.csv"), rows).unwrap();
    let config = without_hours()
        .set("venue.calendar", "X.csv")
        .set("venue.begin", "08:00")
        .config(home.path());
    let next = |date, hour| match next_day(&config, &*files(), utc(date, hour, 0)) {
        Ok(Next::Open(plan)) => Ok((plan.name(), None)),
        Ok(Next::Wait { until, plan }) => Ok((plan.name(), Some(until))),
        Err(error) => Err(error),
    };
    assert_eq!(next("2026-11-25", 8).unwrap(), ("2026-11-25".into(), None));
    // Thanksgiving.
    let friday = ("2026-11-27".to_string(), Some(utc("2026-11-27", 8, 0)));
    assert_eq!(next("2026-11-25", 20).unwrap(), friday);
    assert_eq!(next("2026-11-26", 10).unwrap(), friday);
    let over = next("2026-11-28", 9).unwrap_err();
    assert!(matches!(&over, StartError::CalendarOver { last } if last == "2026-11-27"), "{over}");
}

#[test]
fn a_day_over_midnight_is_one_day() {
    let settings = without_hours().market_hours("18:00", "17:00");
    let mut world = world_at(&settings, utc("2026-03-08", 18, 30));
    world.start().unwrap();
    let day = world.venue().facts.day.clone();
    assert!(day.ends_with("2026-03-09"), "{}", day.display());
    world.run(100 * MS);
    assert_eq!(phase(&world), Phase::Open);
    // A start behind midnight goes on with it.
    world.kill();
    world.clock.set(utc("2026-03-09", 1, 0));
    world.start().unwrap();
    assert_eq!(world.venue().facts.day, day);
    world.run(100 * MS);
    assert_eq!(phase(&world), Phase::Open);
    world.skip_to(utc("2026-03-09", 17, 30));
    assert_eq!(world.roll_off(), day);
    world.start().unwrap();
    assert!(world.venue().facts.day.ends_with("2026-03-10"));
}

#[test]
fn a_day_without_an_end_ends_before_the_times_of_the_feed_run_out() {
    let mut world =
        world_at(&without_hours().set("venue.linger_seconds", 1), utc("2026-03-05", 23, 50));
    world.start().unwrap();
    for date in ["2026-03-06", "2026-03-07"] {
        world.skip_to(utc(date, 23, 59));
        assert!(!world.over(), "{date}");
    }
    world.skip_to(utc("2026-03-08", 0, 0));
    assert!(world.roll_off().ends_with("2026-03-05"));
    world.start().unwrap();
    assert!(world.venue().facts.day.ends_with("2026-03-08"));
}

/// Time of the last command in the log.
fn last_time(world: &World) -> Nanos {
    let view = DayView::open(&world.venue().facts.day).unwrap();
    let mut reader = view.log(LogIndex::Command).reader().unwrap();
    let mut last = Nanos(0);
    while let Some(record) = reader.next().unwrap() {
        assert!(record.time >= last, "time goes back");
        last = record.time;
    }
    last
}

/// Whether a broker gets in whose clock is the wall clock, within ten seconds.
fn logs_in(world: &mut World) -> bool {
    let mut firm = world.firm(0, |_| {});
    for _ in 0..1_000 {
        world.run(10 * MS);
        firm.poll(world.clock.wall());
        if firm.broker.is_caught_up() {
            return true;
        }
    }
    false
}

#[test]
fn a_clock_that_was_set_past_the_end_has_to_stay_there() {
    let mut world = world_at(&settings(), MIDNIGHT.plus(10 * HOUR));
    world.start().unwrap();
    let over = |world: &World| world.venue().status.day_ended();
    for step in [8, -8, 8] {
        world.clock.step_wall(step * HOUR as i64);
        world.venue().supervisor.follow_clock(&world.clock);
        world.run(2 * SECOND);
        assert_eq!(phase(&world), Phase::Open, "it is 10 o'clock, whatever somebody has typed");
        assert!(logs_in(&mut world));
    }
    world.skip_to(world.now().plus(300 * SECOND));
    world.venue().supervisor.follow_clock(&world.clock);
    world.run(SECOND);
    assert!(over(&world));
}

#[test]
fn a_clock_that_was_an_hour_ahead_is_corrected_while_the_venue_runs() {
    let mut world = world_at(&settings(), MIDNIGHT.plus(10 * HOUR));
    world.start().unwrap();
    assert!(logs_in(&mut world));
    world.clock.step_wall(-(HOUR as i64));
    // As `rialto run` does it, five times a second.
    world.venue().supervisor.follow_clock(&world.clock);
    // An operator confirms the new time.
    rialto_node::timekeeper::Timekeeper::confirm(
        &rialto::store::FileStorage,
        &world.config.data,
        world.clock.wall(),
    )
    .unwrap();
    assert_eq!(world.venue().supervisor.follow_clock(&world.clock), Some(-(HOUR as i64)));
    assert!(logs_in(&mut world), "by the right time, without a restart");
    // The next process has the right time from the start. The log goes on behind what is there.
    let last = last_time(&world);
    world.kill();
    world.clock = ManualClock::new(world.clock.wall());
    world.start().unwrap();
    let ahead = world.venue().facts.clock_ahead_ns;
    assert!((HOUR - SECOND..=HOUR).contains(&ahead), "{ahead}");
    assert!(world.venue().facts.recovery_ns < SECOND);
    world.clock = world.clock.clone().ahead_by(ahead);
    assert!(logs_in(&mut world));
    assert!(last_time(&world) > last.plus(MS), "time stands still");
    // Market hours are the wall clock's: it is 9 o'clock, and closes at 16:30 by the right time.
    assert_eq!(phase(&world), Phase::Open);
    let close = MIDNIGHT.plus(16 * HOUR + HOUR / 2);
    world.skip_to(close.plus(ahead - SECOND));
    assert_eq!(phase(&world), Phase::Open);
    world.run(2 * SECOND);
    assert_eq!(phase(&world), Phase::Closed);
}
