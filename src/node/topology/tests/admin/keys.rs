//! Keys that acts replace, and operators who leave.

use super::*;
use rialto_base::types::units::MS;

fn new_key() -> Deed {
    Deed::NewKey { user: name("ALFA01"), key: 0 }
}

impl World {
    /// Whether a new program of `user` gets in with `key`.
    fn logs_in(&mut self, user: &str, key: [u8; 32]) -> bool {
        self.firms.clear();
        let mut firm =
            Firm::new(&self.network, 9, BrokerConfig::relay(name(user), key, vec![GATEWAY]));
        for _ in 0..20 {
            self.run(MS);
            firm.poll(self.now());
        }
        firm.broker.is_bound()
    }
}

#[test]
fn a_replaced_key_never_works_again() {
    let b = Bench::started();
    let (first, at_noon, fresh) = ([1; 32], [7; 32], [8; 32]);
    b.world().config.sessions[0].key = at_noon;
    b.restart();
    let [given, last] = [1, 2].map(|id| b.act(ANNA, id, new_key()).key.unwrap());
    let mut world = b.world();
    for dead in [at_noon, first, given] {
        world.config.sessions[0].key = dead;
        world.next_day();
        assert!(!world.logs_in("ALFA01", dead) && world.logs_in("ALFA01", last));
    }
    // A new key in the file ends the act. Then an old file comes back, on that day and on a later one.
    world.config.sessions[0].key = fresh;
    world.next_day();
    assert!(world.logs_in("ALFA01", fresh));
    world.config.sessions[0].key = at_noon;
    world.kill();
    world.start().unwrap();
    assert!(!world.logs_in("ALFA01", at_noon));
    for user in ["ALFA09", "ALFA01"] {
        world.config.sessions[0].spec.user = name(user);
        world.next_day();
        assert!(!world.logs_in(user, at_noon) && world.logs_in("BRVO01", [2; 32]));
    }
}

#[test]
fn a_replaced_key_opens_no_other_session_on_the_same_day() {
    let b = Bench::started();
    let [given, last] = [1, 2].map(|id| b.act(ANNA, id, new_key()).key.unwrap());
    for (key, works) in [([1; 32], false), (given, false), ([8; 32], true)] {
        b.world().config.sessions[1].key = key;
        b.restart();
        assert_eq!(b.world().logs_in("BRVO01", key), works);
    }
    assert!(b.world().logs_in("ALFA01", last));
}

#[test]
fn one_person_ends_a_key_and_a_new_one_needs_two() {
    let b = Bench::new(World::started(&with_admin().set("admin.two_people_keys", true)));
    let asked = b.act(ANNA, 1, new_key());
    assert_eq!((asked.record.acted.outcome(), asked.key), (Outcome::Requested, None));
    assert!(!b.world().logs_in("ALFA01", [1; 32]));
    assert_eq!(b.act(ANNA, !1, new_key()).key, None, "the act that has ended the key");
    let approve = approve(asked.record.acted.number);
    assert_eq!(b.act(ANNA, 2, approve).key, None);
    b.restart();
    let key = b.act(BERT, 1, approve).key.unwrap();
    b.world().next_day();
    assert!(b.world().logs_in("ALFA01", key));
}

fn rotate_key() -> Deed {
    Deed::RotateKey { user: name("ALFA01"), key: 0 }
}

#[test]
fn both_keys_of_an_overlap_work_until_the_day_ends() {
    let b = Bench::started();
    b.world().rest_orders(1);
    let (old, new) = ([1; 32], b.act(ANNA, 1, rotate_key()).key.unwrap());
    for restarts in [false, true] {
        if restarts {
            b.restart();
        }
        let mut world = b.world();
        let reports = world.firms[0].reports.len();
        world.firms[0].broker.send(&order(Side::Buy, 9_0000)).unwrap();
        world.run(2_000 * MS);
        assert!(world.firms[0].reports.len() > reports, "the login goes on");
    }
    assert_eq!(b.count("gateway_ingress", "logins_sequenced"), 0, "since the restart");
    let again = b.act(ANNA, 2, rotate_key()).record.acted.outcome();
    assert_eq!(again, Outcome::Refused(Refusal::Overlaps));
    let mut world = b.world();
    assert!(world.logs_in("ALFA01", new) && world.logs_in("ALFA01", old));
    for _ in 0..2 {
        world.next_day();
        assert!(!world.logs_in("ALFA01", old) && world.logs_in("ALFA01", new));
    }
}

#[test]
fn a_new_key_without_an_overlap_ends_both() {
    let b = Bench::started();
    let keys = [
        [1; 32],
        b.act(ANNA, 1, rotate_key()).key.unwrap(),
        b.act(ANNA, 2, new_key()).key.unwrap(),
    ];
    assert_eq!(keys.map(|key| b.world().logs_in("ALFA01", key)), [false, false, true]);
}

#[test]
fn a_declined_overlap_leaves_the_old_key() {
    let b = Bench::new(World::started(&with_admin().set("admin.two_people_keys", true)));
    let asked = b.act(ANNA, 1, rotate_key());
    assert_eq!((asked.record.acted.outcome(), asked.key), (Outcome::Requested, None));
    b.act(BERT, 1, Deed::Decline { request: asked.record.acted.number });
    b.world().next_day();
    assert!(b.world().logs_in("ALFA01", [1; 32]));
    let request = b.act(ANNA, 1, rotate_key()).record.acted.number;
    let key = b.act(BERT, 1, approve(request)).key.unwrap();
    assert!(b.world().logs_in("ALFA01", key));
}

#[test]
fn another_common_key_is_reported_until_the_sessions_have_new_keys() {
    let b = Bench::started();
    let warnings = || {
        let world = b.world();
        crate::day::act_notes(&world.config, &world.files()).unwrap().warnings
    };
    b.act(ANNA, 1, new_key());
    assert_eq!(warnings(), [""; 0]);
    b.world().config.gateway.key = Some([5; 32]);
    for _ in 0..2 {
        assert!(warnings()[0].contains("do not work: ALFA01."));
        b.world().next_day();
    }
    b.act(ANNA, 1, new_key());
    assert_eq!(warnings(), [""; 0]);
}

#[test]
fn a_request_ends_with_its_operator() {
    let b = Bench::started();
    let request = b.act(ANNA, 1, deposit()).record.acted.number;
    b.world().config.admin.as_mut().unwrap().operators.retain(|o| o.name != name("ANNA"));
    b.restart();
    let outcome = b.act(BERT, 1, super::approve(request)).record.acted.outcome();
    assert_eq!(outcome, Outcome::Refused(Refusal::NoRequest));
}
