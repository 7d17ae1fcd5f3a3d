use super::Config;
use crate::config as open;
use crate::practice::EXAMPLE;
use rialto_base::testing::MustReplace;
use rialto_base::types::Nanos;
use rialto_exchange::compat::act::Deed;
use rialto_net::xdp::PathWish;

fn example() -> open::Config {
    open::Config::parse("rialto.toml".as_ref(), EXAMPLE).unwrap()
}

#[test]
fn a_copy_of_the_view_keeps_the_keys_that_it_has_no_field_for() {
    let mut config = example();
    config.cluster_second_key = Some([171; 32]);
    config.pack = true;
    config.two_people_keys = true;
    config.routes.line_paths[1] = Some(PathWish::Auto);
    config.routes.raft_path = Some(PathWish::AfXdp);
    config.doubts.push("a doubt".into());
    config.is_partial = true;

    let view = Config { keep_days: 9, ..Config::from(config.clone()).clone() };
    assert_eq!(view.later().second_key, Some([171; 32]));
    let back: &open::Config = &view;
    assert_eq!((back.keep_days, back.cluster_second_key), (9, Some([171; 32])));
    assert!(back.pack && back.two_people_keys && back.is_partial());
    assert_eq!((back.routes, back.doubts()), (config.routes, config.doubts()));
    assert!(!format!("{:?}", view.trading).contains("171"), "a secret is printed");
}

#[test]
fn each_use_sees_the_fields_as_they_are_now() {
    let mut view = Config::from(example());
    // By its own method, and as a function of rialto sees it.
    let genesis = |view: &Config| {
        let genesis = view.genesis(Nanos(1 << 60), b'A', 1);
        assert_eq!(genesis, open::Config::genesis(view, Nanos(1 << 60), b'A', 1));
        genesis
    };
    let first = genesis(&view);

    view.accounts[0].cash.0 += 1;
    assert_eq!(genesis(&view).accounts[0].cash.0, first.accounts[0].cash.0 + 1);
    view.trading.rules.icebergs ^= true;
    assert_ne!(genesis(&view).trading.icebergs, first.trading.icebergs);
    view.standing.push(Deed::short_test_percent(100_000));
    assert_eq!(
        genesis(&view).admin.standing_records().len(),
        first.admin.standing_records().len() + 1
    );

    // The tiers of another view bring its later keys, and the configurations that were made from it.
    let mut packing = example();
    packing.pack = true;
    let other = Config::from(packing);
    assert!(other.pack);
    view.trading.tiers = other.trading.tiers;
    assert!(view.pack);
    assert_eq!(genesis(&view).accounts[0].cash.0, first.accounts[0].cash.0 + 1);
}

#[test]
fn an_unchanged_view_is_converted_once() {
    let view = Config::from(example());
    assert!(std::ptr::eq::<open::Config>(&*view, &*view));
    assert_eq!(view.trading, view.trading.clone());
}

#[test]
fn times_and_addresses_need_no_lists() {
    let text = EXAMPLE.must_replace(
        "open = \"immediate\"",
        "open = \"09:30\"\nclose = \"16:00\"\nzone_offset_minutes = -300",
    );
    let config = open::Config::parse("rialto.toml".as_ref(), &text).unwrap();
    let (view, now, date) = (Config::from(config.clone()), Nanos(1 << 60), 20_000);
    macro_rules! same {
        ($($method:ident($($argument:expr),*)),*) => {$(
            assert_eq!(view.$method($($argument),*), config.$method($($argument),*), stringify!($method));
        )*};
    }
    same!(
        trading_day(now),
        midnight(date),
        utc_offset_minutes(now),
        day_times(date),
        open_day_times(date)
    );
    same!(dates(date), date_at(now), calendar_warnings(now), calendar_note(now), hours_file());
    same!(admin_addresses(), gateways(), repair_servers(), lines(), two_people_warning());
}
