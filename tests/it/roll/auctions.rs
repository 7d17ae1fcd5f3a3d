//! Days with calls, by a clock moved by hand: their phases, their end, and starts with another configuration.

use super::market::*;
use crate::venue::world::*;
use rialto::exchange::command::Phase;
use rialto::exchange::event::EventBody;
use rialto::types::*;
use rialto_base::types::units::{HOUR, MS, SECOND};

fn with_calls(settings: Settings) -> Settings {
    settings
        .set("auctions.opening_seconds", 5)
        .set("auctions.closing_seconds", 5)
        .set("auctions.random_ms", 3_000)
}

fn phase(world: &World) -> Phase {
    world.venue().status.phase()
}

/// Two orders of AAPL that cross at `price`.
fn cross(world: &mut World, price: u32) {
    world.until(|world| world.firms.iter().all(|firm| firm.broker.is_caught_up()));
    for (firm, side) in [(0, Side::Buy), (1, Side::Sell)] {
        world.firms[firm].broker.send(&order(side, "AAPL", 10, price)).unwrap();
        world.run(10 * MS);
    }
}

/// Ends the day. Liquidity letter and price of each of its matches.
fn matches(world: &mut World) -> Vec<(char, u32)> {
    let (_, events) = replayed(&world.roll_off());
    let first = events.iter().filter_map(|event| match event.body {
        EventBody::Executed(e) if e.is_first() => Some((char::from(e.liquidity), e.price.0)),
        _ => None,
    });
    first.collect()
}

#[test]
fn a_trial_day_has_both_auctions_and_ends_after_the_second() {
    let mut world = open_market(&with_calls(without_hours().set("venue.trial_day_seconds", 20)));
    assert_eq!(phase(&world), Phase::OpeningCall);
    cross(&mut world, 50_0000);
    world.until(|world| phase(world) == Phase::Open);
    world.until(|world| phase(world) == Phase::ClosingCall);
    assert_eq!(world.now().since(MIDNIGHT.plus(9 * HOUR)) / SECOND, 15);
    cross(&mut world, 51_0000);
    // The process dies in the call, and starts again just after the day's end.
    world.kill();
    world.clock.set(MIDNIGHT.plus(9 * HOUR + 21 * SECOND));
    world.start().unwrap();
    assert_eq!(matches(&mut world), [('O', 50_0000), ('C', 51_0000)]);
    world.start().unwrap();
    assert_eq!(world.venue().genesis.references[0].price, Price(51_0000));
}

#[test]
fn a_day_keeps_what_it_began_with_when_the_table_comes_or_goes() {
    let close = MIDNIGHT.plus(16 * HOUR + HOUR / 2);
    let plain = settings().set("venue.end", "16:30");
    let timed = with_calls(plain.clone());
    for (first, second, before_close, liquidity) in
        [(&plain, &timed, Phase::Open, "A"), (&timed, &plain, Phase::ClosingCall, "CK")]
    {
        let mut world = open_market(first);
        let restart = |world: &mut World, at: Nanos| {
            world.kill();
            world.configure(second);
            world.clock.set(at);
            world.start().unwrap();
        };
        world.skip_to(Nanos(close.0 - 4 * SECOND));
        assert_eq!(phase(&world), before_close);
        cross(&mut world, 50_0000);
        restart(&mut world, Nanos(close.0 - SECOND));
        world.run(500 * MS);
        // Without the table there is no time for a call. One that has begun ends with an auction.
        assert_eq!(phase(&world), Phase::Open);
        let found = matches(&mut world);
        assert!(matches!(found[..], [(letter, 50_0000)] if liquidity.contains(letter)));
    }
}
