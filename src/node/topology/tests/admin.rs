//! The admin port of a whole venue, with its real client: acts, lists, restarts, a failover, and requests that are not taken.

mod busts;
mod keys;
mod measures;
mod staff;

use super::cluster::trading_cluster;
use super::*;
use rialto_base::random::SplitMix64;
use rialto_base::types::units::MS;
use rialto_control::admin::wire::{ANSWER, Datagram, Head, Topic, Wish};
use rialto_control::admin::{Answer, Client, Denial, Error, Match, NoMatch, Sweep, Transport};
use rialto_control::admin::{Channel, KeyFile};
use rialto_exchange::act::{
    Allow, Bounds, Deed, Limit, Outcome, Refusal, SERVICES_KEY_NUMBER, Standing, Target, Why,
};
use rialto_exchange::command::Phase;
use rialto_exchange::event::EventBody;
use rialto_net::Port;
use rialto_replay::guard::signature::SecretKey;
use std::cell::{RefCell, RefMut};
use std::collections::VecDeque;
use std::rc::Rc;

const ANNA: (&str, u8) = ("ANNA", 0x0a);
const BERT: (&str, u8) = ("BERT", 0x0b);
const RISK: (&str, u8) = ("RISK", 0x0d);

/// RISK is the risk officer of ALFA, and FAR may come from another network only.
/// One operator alone makes a new key.
fn with_admin() -> Settings {
    settings()
        .set("admin.listen", ADMIN)
        .set("admin.two_people_keys", false)
        .operator("RISK", [0x0d; 32])
        .set("operator[RISK].firm", "ALFA")
        .operator("FAR", [0x0e; 32])
        .set("operator[FAR].allow", vec!["10.9.0.0/16"])
}

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

fn halt() -> Deed {
    Deed::Halt { target: Target::Symbol(name("ALPH")), code: Alpha::BLANK }
}

fn approve(request: Seq) -> Deed {
    Deed::Approve { request, standing: Standing::NONE }
}

fn deposit() -> Deed {
    Deed::Deposit { account: name("A001"), symbol: Alpha::BLANK, amount: 5, id: name("T1") }
}

/// A client's port. Time passes while the client waits.
struct Link {
    world: Rc<RefCell<World>>,
    port: MemoryPort,
    clock: ManualClock,
    inbox: VecDeque<(Vec<u8>, SocketAddrV4)>,
    /// The answers to acts are lost.
    loses: bool,
}

impl Transport for Link {
    fn clock(&self) -> &dyn Clock {
        &self.clock
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) -> std::io::Result<()> {
        self.port.send(to, |out| {
            out[..bytes.len()].copy_from_slice(bytes);
            bytes.len()
        });
        self.port.flush();
        Ok(())
    }

    fn receive(&mut self, _: u64) -> std::io::Result<Option<(Vec<u8>, SocketAddrV4)>> {
        if self.inbox.is_empty() {
            self.world.borrow_mut().run(MS);
            assert_eq!(self.world.borrow().died, None);
            self.clock.advance(MS);
            while self.port.receive(|bytes, from| self.inbox.push_back((bytes.to_vec(), from))) > 0
            {
            }
        }
        Ok(self.inbox.pop_front().filter(|(bytes, _)| !self.loses || bytes[2] != Topic::Act as u8))
    }
}

impl Link {
    /// Sends datagrams at once; all that comes back within some milliseconds.
    fn answers(&mut self, datagrams: &[Vec<u8>]) -> Vec<Vec<u8>> {
        datagrams.iter().for_each(|bytes| self.send(ADMIN, bytes).unwrap());
        let (mut answers, end) = (Vec::new(), self.clock.now().plus(3 * MS));
        while self.clock.now() < end || !self.inbox.is_empty() {
            answers.extend(self.receive(0).unwrap().map(|(bytes, _)| bytes));
        }
        answers
    }
}

struct Bench(Rc<RefCell<World>>, std::cell::Cell<u16>);

impl Bench {
    fn new(world: World) -> Bench {
        Bench(Rc::new(RefCell::new(world)), 6_000.into())
    }

    fn world(&self) -> RefMut<'_, World> {
        self.0.borrow_mut()
    }

    fn link(&self) -> Link {
        let address =
            SocketAddrV4::new(Ipv4Addr::new(10, 0, 2, 1), self.1.replace(self.1.get() + 1));
        let world = self.world();
        let (port, clock) =
            (world.network.bind(address).unwrap(), ManualClock::new(world.clock.now()));
        Link { world: self.0.clone(), port, clock, inbox: VecDeque::new(), loses: false }
    }

    fn client_at(&self, link: Link, (operator, key): (&str, u8)) -> Client<Link> {
        let nodes = 1..=self.world().machines.len() as u8;
        let addresses = nodes.map(|id| SocketAddrV4::new(host(id), ADMIN.port()));
        let timeout = std::time::Duration::from_millis(400);
        Client::over(link, addresses.collect(), name(operator), [key; 32]).with_timeout(timeout)
    }

    fn client(&self, who: (&str, u8)) -> Client<Link> {
        self.client_at(self.link(), who)
    }

    fn act(&self, who: (&str, u8), id: u64, deed: Deed) -> Answer {
        self.client(who).act(id, deed, Why::new("für den Test").unwrap()).unwrap()
    }

    /// An act whose answers do not arrive.
    fn act_unheard(&self, who: (&str, u8), id: u64, deed: Deed) {
        let error =
            self.client_at(Link { loses: true, ..self.link() }, who).act(id, deed, Why::NONE);
        assert!(matches!(error, Err(Error::Unknown { id: told, .. }) if told == id), "{error:?}");
    }

    fn started() -> Bench {
        Bench::new(World::started(&with_admin()))
    }

    fn restart(&self) {
        self.world().kill();
        self.world().start().unwrap();
    }

    fn count(&self, agent: &str, counter: &str) -> u64 {
        self.world().counter(agent, counter)
    }

    /// The head of a request of ANNA for today.
    fn head(&self, topic: Topic) -> Head {
        let day = self.client(ANNA).venue().unwrap().day;
        Head { time: self.world().clock.now(), ..Head::request(topic, name(ANNA.0), day, 7) }
    }
}

/// A venue whose operator BERT was revoked today.
pub(super) fn after_revoking_bert() -> World {
    let b = Bench::started();
    assert!(b.act(ANNA, 1, Deed::Revoke { operator: name("BERT") }).record.is_done());
    Rc::into_inner(b.0).expect("no client is left").into_inner()
}

fn wish(id: u64, deed: Deed) -> Vec<u8> {
    Wish { id, deed: deed.pack(), why: Why::NONE }.bytes()
}

/// A channel to the port, for an operator whose secret key the configuration has.
fn channel(key: u8) -> Channel {
    Channel::to(KeyFile::from([key; 32]).venue_key(), [0x77; 32]).unwrap()
}

/// A request in ANNA's channel, signed with `key`.
fn signed(head: Head, body: &[u8], key: u8) -> Vec<u8> {
    channel(ANNA.1).request(&head, body, |message| SecretKey::new(&[key; 32]).sign(message))
}

fn denials(answers: &[Vec<u8>]) -> Vec<Option<Denial>> {
    let denial =
        |bytes: &Vec<u8>| Denial::from_byte(Datagram::read(bytes, ANSWER).unwrap().head.denial);
    answers.iter().map(denial).collect()
}

#[test]
fn an_act_is_done_once_and_is_on_record_after_a_restart() {
    let b = Bench::started();
    b.act_unheard(ANNA, 1, halt());
    let first = b.act(ANNA, 1, halt());
    assert_eq!((first.record.deed, first.record.acted.outcome()), (halt(), Outcome::Done));
    assert_eq!(b.count("admin", "acts"), 1);
    let unknown = b.act(ANNA, 2, Deed::Disconnect { user: name("NOBODY") });
    assert_eq!(unknown.record.acted.outcome(), Outcome::Refused(Refusal::UnknownUser));
    assert_eq!(unknown.record.why.to_string(), "für den Test");
    assert_eq!([b.count("admin", "refused"), b.count("admin", "unknown_name")], [1, 1]);

    b.restart();
    assert_eq!(b.act(ANNA, 1, halt()), first);
    let mut client = b.client(ANNA);
    assert!(matches!(client.act(1, deposit(), Why::NONE), Err(Error::IdUsed(_))));
    assert_eq!(client.history(Seq(0), 10).unwrap(), [first.record, unknown.record]);
    assert_eq!(client.halts().unwrap(), [first.record]);
    assert!(client.symbols().unwrap()[0].halted);
    b.act(BERT, 1, Deed::Resume { target: Target::Symbol(name("ALPH")) });
    assert_eq!(client.halts().unwrap(), []);
}

#[test]
fn the_price_test_outlives_a_restart_and_one_night() {
    let b = Bench::new(World::started(&with_admin().set("venue.short_test_percent", 10)));
    // What the newest day has said on the feed.
    let said = |world: &World| {
        let (mut events, mut tests) =
            (world.venue().day.log(LogIndex::Event).reader().unwrap(), vec![]);
        while let Some(record) = events.next().unwrap() {
            let event = Event::decode(record.kind, record.payload).unwrap();
            if let EventBody::Enacted(enacted) = event.body
                && let Some(Deed::ShortTest { test, .. }) = enacted.deed.open()
                && event.head.feed != 0
            {
                tests.push(test as u8);
            }
        }
        tests
    };
    assert!(b.act(ANNA, 1, Deed::short_test(name("ALPH"), true)).record.is_done());
    b.restart();
    let mut world = b.world();
    for tests in [&[0, 1][..], &[2], &[0]] {
        assert_eq!(said(&world), tests);
        world.next_day();
    }
}

#[test]
fn lists_come_in_pages() {
    let b = Bench::started();
    let limit =
        |value| Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value, own: false };
    let records: Vec<_> = (1..=11).map(|id| b.act(ANNA, id, limit(id)).record).collect();
    let (mut client, number) = (b.client(BERT), |at: usize| records[at].acted.number);
    assert_eq!(client.history(Seq(0), usize::MAX).unwrap(), records);
    assert_eq!(client.history(Seq(0), 6).unwrap(), records[5..]);
    assert_eq!(client.history(number(1), 100).unwrap(), records[2..]);
    assert_eq!(client.record(number(3)).unwrap(), Some(records[3]));
    assert_eq!(client.record(Seq(number(10).0 + 1)).unwrap(), None);
    assert_eq!(client.show(Target::Market).unwrap()[0].venue, 11);
    let refused = client.show(Target::Firm(name("NONE")));
    assert!(matches!(refused, Err(Error::Refused(Refusal::UnknownFirm))));
    assert_eq!(client.targets("A001").unwrap(), [Target::Account(name("A001"))]);

    let sessions = client.sessions().unwrap();
    let row = |at: usize| {
        (sessions[at].user, sessions[at].logged_in, sessions[at].address(), sessions[at].rate)
    };
    assert_eq!(row(1), (name("BRVO01"), true, "10.0.1.2:5000".parse().ok(), 1_000_000));
    assert!(sessions[1].since >= START && sessions[1].heard >= START);
}

#[test]
fn a_mass_cancel_is_answered_with_its_count() {
    let b = Bench::started();
    b.world().rest_orders(700);
    let cancel = Deed::Cancel { target: Target::Firm(name("ALFA")) };
    assert_eq!(b.act(RISK, 1, cancel).sweep, Sweep::Canceled(700));
    assert_eq!(b.act(ANNA, 1, halt()).sweep, Sweep::None);
    b.restart();
    assert_eq!(b.act(RISK, 1, cancel).sweep, Sweep::Unknown);
}

#[test]
fn a_match_is_found_in_every_segment() {
    const MATCHES: u64 = 5_000;
    let b = Bench::started();
    for _ in 0..MATCHES / 100 {
        let mut world = b.world();
        world.rest_orders(100);
        let buy = NewOrder::limit(Side::Buy, name("ALPH"), Quantity(1_000), Price(11_0000));
        world.firms[1].broker.send(&buy).unwrap();
        world.run(MS);
    }
    let day = b.client(ANNA).venue().unwrap().day;
    let view = b.world().view();
    let log = view.log(LogIndex::Event);
    // Both ends of each segment: the reports of a match may be in two.
    let (mut events, mut ends) = (log.reader().unwrap(), std::collections::BTreeMap::new());
    while let Some(record) = events.next().unwrap() {
        if let EventBody::Executed(e) = Event::decode(record.kind, record.payload).unwrap().body {
            let segment = record.position / log.options().segment_bytes;
            ends.entry(segment).or_insert([e.match_number; 2])[1] = e.match_number;
        }
    }
    assert!(ends.len() >= 3, "{ends:?}");
    for number in ends.into_values().flatten() {
        let deed = b.client(ANNA).bust_of(&Match::find(&view, day, number).unwrap()).unwrap();
        let Deed::Bust { number: found, buyer, seller, .. } = deed else { panic!("{deed}") };
        assert_eq!((found, buyer.user, seller.user), (number, name("BRVO01"), name("ALFA01")));
        assert_eq!([buyer.urn.0, seller.urn.0].map(u64::from), [number.0.div_ceil(100), number.0]);
    }
    for number in [0, MATCHES + 1].map(MatchNumber) {
        assert!(matches!(Match::find(&view, day, number), Err(NoMatch::Unknown(_))));
    }
    assert!(matches!(Match::find(&view, !day, MatchNumber(1)), Err(NoMatch::OtherDay)));
}

#[test]
fn a_new_key_is_told_to_its_operator_while_it_is_fresh() {
    let b = Bench::started();
    b.world().config.gateway.key = Some([5; 32]);
    b.restart();
    let (user, head) = (name("ALFA01"), b.head(Topic::Act));
    let new_key = Deed::NewKey { user, key: 0 };
    let answer = b.act(ANNA, 1, new_key);
    let Deed::NewKey { key: number, .. } = answer.record.deed else { panic!("{answer:?}") };
    let key = rialto_path::gateway::derived_key(&[5; 32], &user, number);
    assert_eq!(answer.key, Some(key));
    let sent = b.link().answers(&[signed(head, &wish(1, new_key), ANNA.1)]);
    assert!(sent.len() == 1 && !sent[0].windows(8).any(|bytes| bytes == &key[..8]));

    let second = b.act(BERT, 1, new_key);
    assert!(second.key.is_some_and(|other| other != key));
    assert_eq!(b.act(ANNA, 1, new_key).key, None, "replaced");
    assert_eq!(b.act(BERT, 1, new_key), second);
    b.world().clock.advance(301 * S);
    assert_eq!(b.act(BERT, 1, new_key), Answer { key: None, ..second });
}

#[test]
fn a_session_for_the_services_needs_their_key_and_tells_none() {
    let b = Bench::started();
    let (user, firm, account) = (name("ALFAFX"), name("ALFA"), name("A001"));
    let (allow, key) = (Allow::new([([10, 0, 0, 0], 8)]).unwrap(), SERVICES_KEY_NUMBER);
    let deed = Deed::AddSession { user, firm, account, rate: 9, burst: 9, allow, key };
    let error = b.client(ANNA).act(1, deed, Why::NONE);
    assert!(matches!(error, Err(Error::Denied(Denial::NoServicesKey))), "{error:?}");
    b.world().config.services_key = Some([6; 32]);
    b.restart();
    let request = b.act(ANNA, 1, deed).record.acted.number;
    let answer = b.act(BERT, 1, approve(request));
    assert_eq!((answer.record.is_done(), answer.record.deed, answer.key), (true, deed, None));
}

#[test]
fn a_risk_officer_sees_the_own_firm_only() {
    let b = Bench::started();
    let verify = |account| Deed::Verify { account: name(account), verified: false };
    let own = b.act(ANNA, 1, verify("A001")).record;
    b.act(ANNA, 2, verify("B001"));
    b.act(ANNA, 3, deposit());
    let refused = b.act(RISK, 1, halt()).record;
    assert_eq!(refused.acted.outcome(), Outcome::Refused(Refusal::NotAllowed));

    let mut officer = b.client(RISK);
    assert_eq!(officer.venue().unwrap().member, name("ALFA"));
    assert_eq!(officer.history(Seq(0), 10).unwrap(), [own, refused]);
    assert_eq!(officer.requests().unwrap(), []);
    assert_eq!(officer.firms().unwrap().len(), 1);
    assert_eq!(officer.targets("BRVO01").unwrap(), []);
    assert!(officer.sessions().unwrap().iter().map(|row| row.user).eq([name("ALFA01")]));
    let [account] = officer.accounts().unwrap()[..] else { panic!("not one account") };
    assert_eq!((account.verified, account.verified_by), (false, Alpha::BLANK));
    assert_eq!(account.verified_at, Nanos(0));
    assert_eq!(b.client(ANNA).requests().unwrap().len(), 1);
}

#[test]
fn a_request_that_is_not_taken_changes_nothing_and_is_counted() {
    let b = Bench::started();
    for (who, ahead_ns, counter, said) in [
        (("ANNA", 0x0b), 0, "wrong_key", "no operator with this name and this key"),
        (("NOBODY", 0x0a), 0, "unknown_operator", "no operator with this name and this key"),
        (("FAR", 0x0e), 0, "wrong_address", "`allow` list"),
        (ANNA, 40 * S, "wrong_time", "40 s ahead of the venue's clock"),
    ] {
        let link = b.link();
        link.clock.advance(ahead_ns);
        let error = b.client_at(link, who).act(1, halt(), Why::NONE).unwrap_err().to_string();
        assert!(error.contains(said) && !error.contains("unknown"), "{error}");
        assert_eq!(b.count("admin", counter), 1, "{counter}");
    }
    let (head, body) = (b.head(Topic::Act), wish(1, halt()));
    let mut control = body.clone();
    control[88] = b'\n';
    for (head, body, denial) in [
        (Head { time: Nanos(head.time.0 - 31 * S), ..head }, &body[..], Denial::Time),
        (Head { day: head.day ^ 1, ..head }, &body, Denial::OtherDay),
        (Head { topic: 99, ..head }, &body, Denial::Unreadable),
        (head, &body[1..], Denial::Unreadable),
        (head, &control, Denial::Unreadable),
    ] {
        let request = signed(head, body, ANNA.1);
        let answers = b.link().answers(std::slice::from_ref(&request));
        assert_eq!(denials(&answers), [Some(denial)]);
        assert!(answers[0].len() <= request.len());
        assert_eq!(b.link().answers(&answers), [[0u8; 0]; 0], "an answer is no request");
    }
    assert_eq!([b.count("admin", "other_day"), b.count("admin", "sequenced")], [1, 0]);
}

#[test]
fn captured_datagrams_do_not_use_up_an_operators_rate() {
    let b = Bench::started();
    let (head, key, mut own) = (b.head(Topic::Act), ANNA.1, b.link());
    let captured = signed(head, &wish(1, halt()), key);
    let answer = own.answers(std::slice::from_ref(&captured));
    let body = |bytes: &[u8]| channel(key).open(&Datagram::read(bytes, ANSWER).unwrap()).unwrap();
    assert_eq!(body(&own.answers(std::slice::from_ref(&captured))[0]), body(&answer[0]));

    assert_eq!(b.link().answers(&vec![captured.clone(); 1_500]).len(), 0);
    assert_eq!(b.count("admin", "replayed"), 1_500);
    // With the operator's own address as their source, and without the key.
    assert!((190..=210).contains(&own.answers(&vec![captured; 1_500]).len()));
    let forged = signed(head, &wish(2, halt()), 0);
    assert!((190..=210).contains(&b.link().answers(&vec![forged; 1_500]).len()));
    let before = b.count("admin", "too_fast");
    assert!(b.act(ANNA, 2, halt()).record.is_done());
    assert_eq!((b.count("admin", "too_fast"), b.count("admin", "acts")), (before, 2));

    let many: Vec<_> = (10..310).map(|id| signed(head, &wish(id, halt()), key)).collect();
    let taken = denials(&own.answers(&many)).iter().filter(|denial| denial.is_none()).count();
    assert!((195..=205).contains(&taken), "{taken}");
    assert_eq!(b.count("admin", "too_fast") - before, 300 - taken as u64);
    assert!(b.act(BERT, 1, halt()).record.is_done(), "each operator has a rate");
}

#[test]
fn signed_mutants_are_answered_and_crash_nothing() {
    let (b, mut random) = (Bench::started(), SplitMix64::new(1));
    let (head, mut link) = (b.head(Topic::Act), b.link());
    let firm = Deed::AddFirm {
        firm: name("NEW"),
        bounds: Bounds::default(),
        prevention: rialto_exchange::act::Prevention::None,
    };
    let deeds = [halt(), deposit(), firm, Deed::Show { target: Target::Firm(name("ALFA")) }];
    let mut seen = std::collections::BTreeSet::new();
    for round in 0..40 {
        let mutant = |_| {
            let topic = 1 + (random.draw() % 12) as u8;
            let (topic, body) = match topic {
                2 | 10.. => (2, wish(random.draw(), deeds[round % 4])),
                topic => (topic, Vec::new()),
            };
            let cursor = random.draw() >> (random.draw() % 64);
            let mut bytes = Head { topic, cursor, nonce: random.draw(), ..head }.with(&body);
            let at = (random.draw() % bytes.len() as u64) as usize;
            bytes[at] ^= 1 << (random.draw() % 8);
            signed(Head::get(&bytes).unwrap_or(head), &bytes[Head::SIZE..], ANNA.1)
        };
        let answers = link.answers(&(0..20).map(mutant).collect::<Vec<_>>());
        seen.extend(denials(&answers).into_iter().map(|denial| denial.map_or(0, |d| d as u8)));
    }
    use Denial::*;
    assert!(
        [0, Key as u8, Time as u8, OtherDay as u8, Unreadable as u8]
            .iter()
            .all(|d| seen.contains(d))
    );
    assert!(b.count("admin", "acts") > 0 && b.count("admin", "malformed") > 0);
}

#[test]
fn a_market_that_was_closed_early_gets_no_further_phase() {
    let b = Bench::started();
    let request = b.act(ANNA, 1, Deed::Close {}).record.acted.number;
    assert!(b.act(BERT, 1, approve(request)).record.is_done());
    for pushed in [1, 0] {
        b.world().run(300 * MS);
        assert_eq!(b.world().venue().status.phase(), Phase::Closed);
        assert_eq!(b.count("timer", "phases"), pushed);
        assert!(b.client(ANNA).venue().unwrap().closed);
        b.restart();
    }
}

#[test]
fn a_day_that_takes_no_acts_says_why() {
    let denial = |b: &Bench, id| match b.client(ANNA).act(id, halt(), Why::NONE) {
        Err(Error::Denied(denial)) => denial,
        other => panic!("{other:?}"),
    };
    let b = Bench::new(World::started(&settings()));
    assert!(b.world().admin.is_none());
    b.world().configure(&with_admin());
    b.restart();
    assert_eq!(denial(&b, 1), Denial::NoRoom);
    assert_eq!(b.client(ANNA).sessions().unwrap().len(), 2);

    let ending = with_admin().set("venue.end", "09:31");
    let b = Bench::new(World::started(&ending));
    let done = b.act(ANNA, 1, halt());
    b.world().clock.advance(60 * S);
    b.world().run_until(S, |world| world.venue().status.day_ended());
    assert_eq!(denial(&b, 2), Denial::DayEnded);
    assert_eq!(b.act(ANNA, 1, halt()), done);
}

#[test]
fn a_request_and_its_repeat_outlive_the_leader() {
    let b = Bench::new(trading_cluster(with_admin()));
    b.act_unheard(ANNA, 1, deposit());
    {
        let mut cluster = b.world();
        cluster.machines[0].node.stopped = Some(crate::cluster::Stop::Voided);
        cluster.machines[0].kill();
    }
    let error = b.client(ANNA).act(1, deposit(), Why::NONE);
    assert!(matches!(error, Err(Error::Denied(Denial::NotLeader))), "{error:?}");
    b.world().promote(2);

    let request = b.act(ANNA, 1, deposit()).record;
    assert_eq!(request.acted.outcome(), Outcome::Requested);
    assert_eq!(request.acted.lapses, request.acted.time.plus(900 * S));
    let mut client = b.client(BERT);
    assert_eq!(client.requests().unwrap(), [request]);
    let approval = b.act(BERT, 1, approve(request.acted.number)).record;
    assert!(approval.is_done() && approval.deed == deposit());
    assert_eq!(client.history(Seq(0), 10).unwrap(), [request, approval]);
    assert_eq!(client.accounts().unwrap().len(), 62);
}
