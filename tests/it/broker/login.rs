//! Logins, refusals and reconnects, and how a session and a day end.

use super::*;
use rialto::client::Event;
use rialto_base::types::units::MS;

#[test]
fn silence_then_login_then_everything_above_the_applied_mark_goes_out_again() {
    let mut bench = Bench::bound(BrokerConfig { dead_time_ms: 1_000, ..config() });
    // The first is applied, but nobody says so; the second never arrives.
    bench.fake.sends_reports = false;
    bench.fake.sends_applied = false;
    bench.fake.heartbeats = false;
    bench.fake.answers_replay = false;
    bench.enter();
    bench.step();
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(1_100);
    assert!(bench.has(is_gone(Gone::Silence)));
    assert_eq!(bench.broker.state(), State::LoggingIn);
    bench.enter();
    bench.fake.loses_inbound = false;
    bench.fake.sends_reports = true;
    bench.fake.sends_applied = true;
    bench.fake.heartbeats = true;
    bench.fake.answers_replay = true;
    bench.fake.received.clear();
    bench.run(1_500);
    assert!(bench.has(is_logged_in));
    let sent = sequences(&bench);
    assert_eq!(sent.iter().map(|s| (s.1, s.2)).collect::<Vec<_>>(), [(2, 2)]);
    assert_eq!(bench.delivered(), [2, 3, 4]);
    assert_eq!(bench.settled().iter().map(|s| s.0).collect::<Vec<_>>(), [1, 2, 3]);
    assert_eq!(bench.fake.done.iter().map(|d| d.sequence).collect::<Vec<_>>(), [1, 2, 3]);
}

#[test]
fn unsettled_messages_can_be_taken_back_at_a_reconnect() {
    let mut bench =
        Bench::bound(BrokerConfig { dead_time_ms: 1_000, keep_unsettled: false, ..config() });
    bench.fake.loses_inbound = true;
    bench.fake.heartbeats = false;
    bench.enter();
    bench.run(1_500);
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::NotReady(_))));
    bench.fake.loses_inbound = false;
    bench.fake.heartbeats = true;
    bench.run(1_500);
    assert_eq!(bench.settled(), [(1, SettledBy::Withdrawn)]);
    assert_eq!(bench.enter().sequence, 1, "the number is free: it was never applied");
    bench.step();
    assert_eq!(bench.settled()[1..], [(1, SettledBy::Report)]);
}

#[test]
fn a_dead_gateway_is_left_before_the_session_dies() {
    let mut bench = Bench::bound(config());
    bench.network.set_cut(address(GATEWAYS[0]), true);
    bench.run(4_500);
    assert_eq!(bench.broker.gateway(), address(GATEWAYS[1]));
    bench.enter();
    bench.run(300);
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    assert!(!bench.has(|e| matches!(e, Event::Disconnected(_))));
}

#[test]
fn a_silent_gateway_at_login_is_passed_over() {
    let mut bench = Bench::new(config());
    bench.network.set_cut(address(GATEWAYS[0]), true);
    bench.run_until(300, |b| b.broker.is_bound());
    assert_eq!(bench.broker.gateway(), address(GATEWAYS[1]));
}

#[test]
fn a_lost_accept_is_sent_again_for_the_same_login() {
    let mut bench = Bench::new(config());
    let poll = |b: &mut Bench| b.broker.poll(b.now, |_| {});
    poll(&mut bench);
    bench.fake.pump(bench.now);
    poll(&mut bench); // the signed L is on its way
    bench.network.set_loss(1_000_000);
    bench.fake.pump(bench.now);
    bench.network.set_loss(0);
    assert!(bench.fake.is_bound());
    poll(&mut bench);
    assert!(!bench.broker.is_bound());
    bench.run_until(100, |b| b.broker.is_bound());
    assert_eq!(bench.fake.generation, 1, "one login, answered twice");
    assert_eq!(bench.broker.counters().logins, 1);
}

#[test]
fn a_login_committed_between_two_attempts_is_taken() {
    for packet_mac in [false, true] {
        let mut bench = Bench::new(BrokerConfig { packet_mac, ..config() });
        let poll = |b: &mut Bench| b.broker.poll(b.now, |_| {});
        poll(&mut bench);
        bench.fake.pump(bench.now);
        poll(&mut bench); // the signed L is on its way
        let signed = bench.now;
        while bench.now.since(signed) < 3_530 * MS {
            bench.now = bench.now.plus(MS / 10);
            poll(&mut bench);
        }
        // Committed now, in the pause after the attempt was given up; its A is lost.
        bench.network.set_loss(1_000_000);
        bench.fake.pump(bench.now);
        bench.network.set_loss(0);
        assert!(bench.fake.is_bound());
        bench.run(2_000);
        assert_eq!(bench.fake.generation, 1, "one login");
        assert!(bench.broker.is_caught_up());
        bench.enter();
        bench.run(1);
        assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    }
}

#[test]
fn refusals_are_told_and_tried_again() {
    for code in [
        RefusedCode::NotAuthorised,
        RefusedCode::NoSession,
        RefusedCode::Time,
        RefusedCode::BoundElsewhere,
        RefusedCode::NotLeader,
    ] {
        let mut bench = Bench::new(config());
        bench.fake.refuses = Some(code);
        bench.run(1_000);
        assert_eq!(bench.broker.refusal().map(|(_, why)| why), Some(code));
        let is_told = bench.has(|e| *e == Event::LoginRefused(code));
        assert_eq!(is_told, code != RefusedCode::NotLeader, "every follower says that");
        // Each attempt is two datagrams.
        assert!(
            bench.broker.counters().sent <= 2 * 12,
            "backs off: {code:?} {:?}",
            bench.broker.counters()
        );
        bench.fake.refuses = None;
        bench.run_until(6_000, |b| b.broker.is_bound());
    }
}

#[test]
fn brokers_that_are_refused_together_do_not_stay_in_step() {
    let next_refusal = |seed| {
        let mut bench = Bench::new(BrokerConfig { seed: Some(seed), ..config() });
        bench.fake.refuses = Some(RefusedCode::NoSession);
        bench.run(30_000);
        bench.events.clear();
        bench.run_until(5_001, |b| !b.events.is_empty());
        bench.now
    };
    assert_ne!(next_refusal(1), next_refusal(2));
}

#[test]
fn a_wrong_key_is_refused_by_either_side() {
    let mut bench = Bench::new(BrokerConfig { key: [2; 32], ..config() });
    bench.run(300);
    let told = |e: &Event| matches!(e, Event::LoginRefused(RefusedCode::NotAuthorised));
    assert!(bench.has(told));

    let mut bench = Bench::new(config());
    bench.fake.wrong_accept_hmac = true;
    bench.run(300);
    assert!(!bench.broker.is_bound(), "an exchange without the key is not believed");
    assert!(bench.broker.counters().malformed > 0);
}

#[test]
fn dead_token_is_believed_with_our_nonce_and_doubted_without() {
    let mut bench = Bench::bound(config());
    let nonce = bench.fake.client_nonce();
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, nonce);
    bench.step();
    assert!(bench.has(is_gone(Gone::TokenDead)));
    bench.run_until(100, |b| b.broker.is_bound());

    // Forged: the exchange still answers.
    bench.events.clear();
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, [0; 16]);
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, [5; 16]);
    bench.fake.refuse(0, address(CLIENT), RefusedCode::BoundElsewhere, [0; 16]);
    bench.run(200);
    assert!(!bench.has(|e| matches!(e, Event::Disconnected(_))));
    assert!(bench.broker.is_bound());

    // True, without a nonce.
    bench.fake.kill();
    bench.enter();
    bench.run(200);
    assert!(bench.has(is_gone(Gone::TokenDead)));
    assert!(bench.broker.is_bound());
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
}

#[test]
fn displaced_stays_down_until_told() {
    let mut bench = Bench::bound(config());
    let nonce = bench.fake.client_nonce();
    bench.fake.kill();
    bench.fake.next += 5;
    bench.fake.last_urn += 5;
    bench.fake.refuse(0, address(CLIENT), RefusedCode::BoundElsewhere, nonce);
    bench.run(500);
    assert!(bench.has(is_gone(Gone::Displaced)));
    assert_eq!(bench.broker.state(), State::Stopped);
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::NotReady(_))));
    bench.broker.login();
    bench.run_until(100, |b| b.broker.is_bound());
    let sent = bench.enter();
    assert_eq!((sent.sequence, sent.urn), (6, Urn(6)), "above what the other one used");
}

#[test]
fn numbers_used_by_another_process_are_not_sent_again() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.step();
    let nonce = bench.fake.client_nonce();
    bench.fake.kill();
    bench.fake.loses_inbound = false;
    bench.fake.next = 10;
    bench.fake.last_urn = 10;
    bench.fake.refuse(0, address(CLIENT), RefusedCode::BoundElsewhere, nonce);
    bench.step();
    bench.broker.login();
    bench.run_until(100, |b| b.broker.is_bound());
    assert_eq!(bench.settled(), [(1, SettledBy::Unknown)]);
    assert_eq!(bench.enter().sequence, 10);
    bench.run(10);
    assert_eq!(bench.settled()[1..], [(10, SettledBy::Report)]);
}

#[test]
fn an_own_login_whose_answer_was_lost_leaves_what_is_above_the_applied_mark() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    bench.fake.sends_applied = false;
    bench.fake.answers_replay = false;
    bench.enter();
    bench.step(); // applied, and nobody says so
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(1);
    bench.fake.loses_inbound = false;
    let nonce = bench.fake.client_nonce();
    bench.fake.kill();
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, nonce);
    bench.step(); // the signed L is on its way
    bench.network.set_loss(1_000_000);
    let now = bench.now;
    bench.fake.pump(now);
    bench.network.set_loss(0);
    assert_eq!(bench.fake.generation, 2);
    bench.fake.kill(); // and this binding dies before its A is repeated
    bench.fake.sends_reports = true;
    bench.fake.sends_applied = true;
    bench.fake.answers_replay = true;
    bench.run(6_000);
    assert_eq!(bench.fake.generation, 3);
    assert_eq!(bench.settled(), [(1, SettledBy::Unknown), (2, SettledBy::Report)]);
    assert_eq!(bench.fake.done.len(), 2);
}

#[test]
fn another_name_starts_anew() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.step();
    let nonce = bench.fake.client_nonce();
    bench.fake.kill();
    bench.fake.loses_inbound = false;
    let new = rialto::wire::session::stream_name(&user(), b'B', 31);
    bench.fake.name = new;
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, nonce);
    bench.run_until(100, |b| b.broker.is_caught_up());
    assert!(bench.has(|e| *e == Event::NewSession { is_complete: false }));
    assert_eq!(bench.settled(), [(1, SettledBy::Unknown)]);
    assert_eq!(bench.delivered(), [1], "numbered anew");
    assert_eq!(bench.broker.session_name(), Some(new));
}

#[test]
fn a_persisted_name_of_another_day_is_told() {
    let yesterday = SessionName::new("ALFA01A030").unwrap();
    let start_at = StartAt::Report(500);
    let mut bench = Bench::new(BrokerConfig { wanted: yesterday, start_at, ..config() });
    bench.run_until(100, |b| b.broker.is_caught_up());
    assert!(bench.has(|e| matches!(e, Event::NewSession { .. })));
    assert_eq!(bench.delivered(), [1]);
}

#[test]
fn logoff_waits_for_messages_and_is_repeated_until_answered() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.broker.logoff();
    bench.run(20);
    assert_eq!(bench.broker.state(), State::LoggingOff);
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::NotReady(_))));
    bench.fake.loses_inbound = false;
    bench.run(100);
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    assert_eq!(bench.events.last(), Some(&Event::LoggedOff));
    assert!(!bench.fake.is_bound());
    assert_eq!(bench.broker.state(), State::Stopped);
    bench.broker.login();
    bench.run_until(100, |b| b.broker.is_bound());
}

#[test]
fn a_logoff_outlives_a_reconnect() {
    let mut bench = Bench::bound(config());
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.broker.logoff();
    bench.run(20);
    let nonce = bench.fake.client_nonce();
    bench.fake.kill();
    bench.fake.refuse(0, address(CLIENT), RefusedCode::NoSession, nonce);
    bench.run(5);
    assert!(bench.has(is_gone(Gone::TokenDead)));
    assert_eq!(bench.broker.state(), State::LoggingOff);
    assert!(matches!(bench.broker.send(&order()), Err(rialto::client::Error::NotReady(_))));
    bench.fake.loses_inbound = false;
    bench.run(1_000);
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    assert_eq!(bench.events.last(), Some(&Event::LoggedOff));
    bench.broker.login();
    bench.run_until(100, |b| b.broker.is_bound());
    bench.run(100);
    assert!(bench.broker.is_bound(), "the wish is fulfilled");
}

#[test]
fn end_of_day_comes_after_its_last_report() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    bench.fake.report(Report::System(rialto::wire::ouch::SystemEvent { timestamp: 5, code: b'E' }));
    bench.step();
    let now = bench.now;
    bench.fake.send_end_of_day(now);
    bench.run(20);
    assert_eq!(bench.delivered(), [2]);
    assert_eq!(bench.events.last(), Some(&Event::EndOfDay));
    assert_eq!(bench.broker.state(), State::Stopped);
}

#[test]
fn the_last_reports_of_a_day_are_asked_for_until_the_dead_time_brings_none() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    bench.fake.answers_replay = false;
    bench.enter();
    bench.run(1); // applied, and K says so; its report is lost
    bench.fake.executed(Urn(1), 100, 1);
    bench.fake.report(Report::System(rialto::wire::ouch::SystemEvent { timestamp: 5, code: b'E' }));
    bench.step();
    let now = bench.now;
    bench.fake.send_applied(now);
    bench.fake.send_end_of_day(now);
    bench.run(2_000);
    bench.fake.answers_replay = true;
    bench.run(1_000);
    assert_eq!(bench.delivered(), [2, 3, 4]);
    assert_eq!(bench.settled(), [(1, SettledBy::Report)]);
    assert_eq!(bench.events.last(), Some(&Event::EndOfDay));
}

#[test]
fn a_day_that_ends_without_its_reports_concludes_every_message_as_unknown() {
    let mut bench = Bench::bound(config());
    bench.fake.sends_reports = false;
    bench.fake.answers_replay = false;
    bench.enter();
    bench.run(1); // applied, and K says so
    bench.fake.loses_inbound = true;
    bench.enter();
    bench.run(1);
    let now = bench.now;
    bench.fake.send_end_of_day(now);
    bench.run(8_000);
    assert_eq!(bench.settled(), [(1, SettledBy::Unknown), (2, SettledBy::Unknown)]);
    assert_eq!(bench.events.last(), Some(&Event::EndOfDay));
}
