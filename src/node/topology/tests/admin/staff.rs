//! Roles, revocations, and operators of whom the venue has only the public key.

use super::*;
use rialto_base::types::units::MS;
use rialto_control::admin::VenueKey;
use rialto_control::config::Roles;
use rialto_exchange::act::Record;

const CARL: (&str, u8) = ("CARL", 0x0c);

fn revoke(who: &str) -> Deed {
    Deed::Revoke { operator: name(who) }
}

fn with_roles(may: &[&str]) -> Bench {
    Bench::new(World::started(&with_admin().set("operator[CARL].may", may.to_vec())))
}

impl Bench {
    fn try_act(&self, who: (&str, u8), id: u64, deed: Deed) -> Result<Outcome, Error> {
        self.client(who).act(id, deed, Why::NONE).map(|answer| answer.record.acted.outcome())
    }

    #[track_caller]
    fn assert_revoked(&self, who: (&str, u8)) {
        let tried = self.try_act(who, 99, halt());
        assert!(matches!(tried, Err(Error::Denied(Denial::Revoked))), "{tried:?}");
    }
}

#[test]
fn each_role_allows_its_own_acts_and_no_others() {
    let (symbol, firm) = (name("ALPH"), name("BRVO"));
    let limit = |target, limit| Deed::SetLimit { target, limit, value: 5, own: false };
    let deeds = [
        ("market", halt()),
        ("market", Deed::Cancel { target: Target::Market }),
        ("market", limit(Target::Market, Limit::Matches)),
        ("members", limit(Target::Firm(firm), Limit::OpenOrders)),
        ("members", Deed::Block { firm, cancel: true, own: false }),
        ("members", Deed::NewKey { user: name("ALFA01"), key: 0 }),
        ("cash", deposit()),
        ("cash", Deed::Dividend { symbol, per_share: Price(1) }),
        ("approve", approve(Seq(1))),
        ("approve", Deed::Decline { request: Seq(1) }),
        ("approve", revoke("BERT")),
        ("market and cash", Deed::Delist { symbol, per_share: Price(1) }),
    ];
    for role in ["view", "market", "members", "cash", "approve"] {
        let b = with_roles(&[role]);
        assert!(b.client(CARL).show(Target::Account(name("A001"))).is_ok(), "{role}");
        for (id, (needed, deed)) in (1..).zip(deeds) {
            match b.try_act(CARL, id, deed) {
                Ok(_) => assert_eq!(role, needed, "{deed}"),
                Err(Error::Role(missing)) => {
                    assert!(
                        role != needed && missing.names().iter().all(|it| needed.contains(it)),
                        "{deed}"
                    );
                }
                Err(error) => panic!("{role}, {deed}: {error}"),
            }
        }
        let allowed = deeds.iter().filter(|(needed, _)| *needed == role).count();
        assert_eq!(b.client(ANNA).history(Seq(0), 99).unwrap().len(), allowed);
    }
    assert!(matches!(with_roles(&[]).client(CARL).accounts(), Err(Error::Role(Roles::VIEW))));
}

#[test]
fn everybody_may_withdraw_an_own_request_and_give_up_the_own_rights() {
    let b = with_roles(&["cash"]);
    let request = b.act(CARL, 1, deposit()).record.acted.number;
    assert_eq!(b.try_act(CARL, 2, Deed::Decline { request }).unwrap(), Outcome::Declined);
    assert_eq!(b.try_act(CARL, 3, revoke("CARL")).unwrap(), Outcome::Done);
    b.assert_revoked(CARL);
}

#[test]
fn a_request_ends_with_its_role() {
    let b = Bench::started();
    b.act(CARL, 1, deposit());
    b.world().config.admin.as_mut().unwrap().operators[2].may = Roles::VIEW;
    b.restart();
    b.world().run(300 * MS);
    assert_eq!(b.client(BERT).requests().unwrap(), []);
    let history = b.client(BERT).history(Seq(0), 9).unwrap();
    assert_eq!(
        Vec::from_iter(history.iter().map(|it| it.acted.outcome())),
        [Outcome::Requested, Outcome::Declined]
    );
}

#[test]
fn a_preview_has_the_revocations_of_today_also_if_the_next_day_cannot_begin() {
    let b = Bench::started();
    b.act(ANNA, 1, revoke("CARL"));
    let world = b.world();
    let mut config = world.config.clone();
    config.accounts[0].name = name("NEW1");
    let preview = crate::day::preview(&config, &world.files()).unwrap();
    assert!(preview.faults[0].contains("is not in the configuration"), "{:?}", preview.faults);
    assert_eq!(Vec::from_iter(preview.in_force.iter().filter_map(Record::revoked)), [name("CARL")]);
}

#[test]
fn a_revocation_ends_requests_and_outlives_restarts_and_nights() {
    let b = Bench::started();
    let request = b.act(CARL, 1, deposit()).record.acted.number;
    assert!(matches!(
        b.try_act(ANNA, 1, revoke("KARL")),
        Err(Error::Denied(Denial::NoSuchOperator))
    ));
    assert_eq!(b.try_act(RISK, 1, revoke("CARL")).unwrap(), Outcome::Refused(Refusal::NotAllowed));
    assert_eq!(b.try_act(ANNA, 1, revoke("CARL")).unwrap(), Outcome::Done);
    b.assert_revoked(CARL);
    b.restart();
    b.assert_revoked(CARL);
    assert_eq!(b.try_act(BERT, 1, approve(request)).unwrap(), Outcome::Refused(Refusal::NoRequest));
    // Also over a day on which the file does not have him.
    let carl = b.world().config.admin.as_mut().unwrap().operators.remove(2);
    b.world().next_day();
    b.world().config.admin.as_mut().unwrap().operators.push(carl);
    b.world().next_day();
    b.assert_revoked(CARL);
    assert_eq!(b.try_act(ANNA, 1, revoke("CARL")).unwrap(), Outcome::Refused(Refusal::Revoked));
}

#[test]
fn a_revocation_outlives_the_leader() {
    let b = Bench::new(trading_cluster(with_admin()));
    b.act(CARL, 1, deposit());
    b.act(ANNA, 1, revoke("CARL"));
    b.world().machines[0].node.stopped = Some(crate::cluster::Stop::Voided);
    b.world().machines[0].kill();
    b.world().promote(2);
    b.assert_revoked(CARL);
    assert_eq!(b.client(BERT).requests().unwrap(), []);
}

#[test]
fn what_the_venue_has_does_not_let_anybody_act() {
    let (port, anna) = ([0x55; 32], KeyFile::from([0x66; 32]));
    let settings = with_admin().set("admin.key", "55".repeat(32));
    let b = Bench::new(World::started(&settings));
    let public = SecretKey::new(&anna.secret).public().bytes();
    {
        let mut world = b.world();
        let operator = &mut world.config.admin.as_mut().unwrap().operators[0];
        (operator.key, operator.is_public) = (public, true);
    }
    b.restart();
    let venue = Some(VenueKey::new(&port).public());
    let halts =
        |key| Client::over(b.link(), vec![ADMIN], name("ANNA"), key).act(1, halt(), Why::NONE);
    let of_other_venue = KeyFile { venue: Some(VenueKey::new(&[0x56; 32]).public()), ..anna };
    for wrong in [
        KeyFile { secret: public, venue },
        KeyFile { secret: port, venue },
        public.into(),
        anna,
        of_other_venue,
    ] {
        assert!(matches!(halts(wrong), Err(Error::Denied(Denial::Key))));
    }
    assert!(halts(KeyFile { venue, ..anna }).unwrap().record.is_done());
    assert!(b.act(BERT, 1, halt()).record.is_done(), "a written secret key works beside it");
}

#[test]
fn no_datagram_shows_a_name_of_the_market() {
    let b = Bench::started();
    let requests = [
        signed(b.head(Topic::Act), &wish(1, deposit()), ANNA.1),
        signed(b.head(Topic::Accounts), &[], ANNA.1),
    ];
    let answers = b.link().answers(&requests);
    assert_eq!(denials(&answers), [None, None]);
    let has_account = |bytes: &[u8]| bytes.windows(4).any(|name| name == b"A001");
    assert!(!requests.iter().chain(&answers).any(|bytes| has_account(bytes)));
    let opened =
        |bytes: &[u8]| channel(ANNA.1).open(&Datagram::read(bytes, ANSWER).unwrap()).unwrap();
    assert!(answers.iter().all(|bytes| has_account(&opened(bytes))));
}
