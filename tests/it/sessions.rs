//! What acts change while the gateway and the feed run: sessions, keys, blocks, rates and symbols.

use crate::counting::calls;
use crate::venue::client::*;
use crate::venue::{GATEWAY_KEY, GROUP_A, Options, Venue, genesis, key, user};
use rialto::agent::Agent;
use rialto::exchange::act::{Act, Allow, Deed, Limit, Record, SERVICES_KEY_NUMBER, Target, Why};
use rialto::exchange::command::Command;
use rialto::exchange::event::{Acted, EventBody};
use rialto::exchange::genesis::{Genesis, Room};
use rialto::net::Port;
use rialto::store::FileStorage;
use rialto::subscriber::BookMirror;
use rialto::types::*;
use rialto::wire::mold;
use rialto::wire::session::{Block, FLAG_PACKET_MAC, RefusedCode, services_key};
use rialto_base::types::units::MS;
use rialto_path::gateway::derived_key;
use rialto_replay::shadow::Shadow;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

/// Slot of the first session that is added.
const ADDED: usize = 4;

/// A day with spare places.
pub fn with_room(sessions: usize) -> Genesis {
    let mut genesis = genesis(sessions);
    genesis.admin.room = Room { symbols: 1, accounts: 1, sessions: 2, acts: 64 };
    genesis
}

fn venue() -> Venue {
    Venue::with(Options { genesis: with_room, ..Options::default() })
}

/// Puts an act into the command log; no agent runs yet.
fn sequence(venue: &mut Venue, deed: Deed) {
    let (id, by) = (venue.clock.advance(1_000).0, Alpha::new("anna").unwrap());
    let act =
        Act { id, by, member: Alpha::BLANK, lapse_seconds: 0, deed: deed.pack(), why: Why::NONE };
    venue.append(&Command::Act(&act.bytes()));
}

/// Performs an act, which must take effect. Returns the allocator calls of the order path, with those of the network.
#[track_caller]
pub fn act(venue: &mut Venue, deed: Deed) -> u64 {
    sequence(venue, deed);
    let before = calls();
    while venue.cycle() > 0 {}
    let allocated = calls() - before;
    let record = venue.engine.exchange().acts().records().last().unwrap();
    assert!(record.is_done(), "{deed}: {:?}", record.acted.outcome());
    allocated
}

/// Fills the pool of the network in memory, which else allocates for a datagram.
fn warm_network(venue: &Venue) {
    let address = SocketAddrV4::new(Ipv4Addr::new(10, 0, 3, 1), 1);
    let mut port = venue.network.bind(address).unwrap();
    for _ in 0..16 {
        port.send(address, |_| 1);
    }
    port.flush();
    while port.receive(|_, _| {}) > 0 {}
}

/// The key that the last act about a key has given to this session.
fn present_key(venue: &Venue, slot: usize) -> [u8; 32] {
    derived_key(&GATEWAY_KEY, &user(slot), venue.engine.exchange().roster().sessions[slot].key)
}

fn add_session(slot: usize, key: u64) -> Deed {
    let (firm, account) = (Alpha(*b"F01 "), Alpha(*b"A01 "));
    let allow = Allow::new([([10, 0, 1, 0], 24)]).unwrap();
    Deed::AddSession { user: user(slot), firm, account, rate: 1_000, burst: 600, allow, key }
}

fn refusal(client: &mut RawClient, venue: &mut Venue) -> Option<RefusedCode> {
    client.take();
    match client.try_login(venue) {
        Some(Block::Refused(refused)) => Some(refused.code),
        Some(Block::Accepted(_)) => None,
        other => panic!("{other:?}"),
    }
}

/// The client got K and then J 'S' without any time passing, and its token is dead.
#[track_caller]
fn check_is_out(client: &mut RawClient, venue: &mut Venue) {
    let got = client.take();
    let [.., Received::Own(Block::Applied(k)), Received::Own(Block::Refused(j))] = &got[..] else {
        panic!("{got:?}");
    };
    assert_eq!((k.applied + 1, j.code), (client.next, RefusedCode::NoSession));
    assert_eq!(j.client_nonce, [client.nonce; 16]);
    let sequenced = venue.ingress.counters().messages.get();
    client.send(&[&buy(1_000, 1_000)]);
    venue.settle();
    assert_eq!(venue.ingress.counters().messages.get(), sequenced);
    client.take();
}

#[track_caller]
fn check_trades(client: &mut RawClient, venue: &mut Venue) {
    client.take();
    client.send(&[&buy(client.next as u32, 1_000)]);
    venue.settle();
    assert_eq!(client.letters(), "A");
}

/// The shadow writes a snapshot of all that has happened.
fn snapshot(venue: &mut Venue) {
    let (mut shadow, refused) =
        Shadow::open(Arc::new(FileStorage), &venue.day_dir(), u64::MAX / 2).unwrap();
    assert!(refused.is_empty(), "{refused:?}");
    while shadow.duty_cycle(venue.now()) > 0 {}
    shadow.want_snapshot();
    for _ in 0..1_000 {
        venue.run(MS);
        while shadow.duty_cycle(venue.now()) > 0 {}
        assert!(shadow.fault().is_none(), "{:?}", shadow.fault());
        if shadow.counters().snapshots.get() > 0 {
            return;
        }
    }
    panic!("no snapshot");
}

#[test]
fn a_derived_key_is_the_hmac_of_the_page() {
    // Computed with Python's `hmac`.
    let key = derived_key(&GATEWAY_KEY, &user(4), 0x0102_0304_0506_0708);
    assert_eq!(key[..8], 0xc210e2e7b36c5583_u64.to_be_bytes());
    let key = services_key(&[0x55; 32], &User::new("ALFAFX").unwrap());
    assert_eq!(key[..8], 0x8e5250903b3457b0_u64.to_be_bytes());
}

#[test]
fn the_services_key_opens_the_sessions_that_were_added_for_it_and_no_others() {
    const KEY: [u8; 32] = [0x66; 32];
    let options = Options { genesis: with_room, services_key: Some(KEY), ..Options::default() };
    let mut venue = Venue::with(options);
    assert_eq!(act(&mut venue, add_session(ADDED, SERVICES_KEY_NUMBER)), 0);
    act(&mut venue, add_session(ADDED + 1, 0));
    let mut clients = [ADDED, ADDED + 1, 0].map(|slot| venue.client(slot));
    for (client, slot) in clients.iter_mut().zip([ADDED, ADDED + 1, 0]) {
        client.key = services_key(&KEY, &user(slot));
    }
    let mut opened = |venue: &mut Venue| {
        venue.run(MS);
        clients.each_mut().map(|client| refusal(client, venue).is_none())
    };
    assert_eq!(opened(&mut venue), [true, false, false]);
    snapshot(&mut venue);
    let mut venue = venue.restart_with(|options| options.services_key = None);
    assert_eq!(opened(&mut venue), [false; 3]);
    let mut venue = venue.restart_with(|options| options.services_key = Some(KEY));
    assert_eq!(opened(&mut venue), [true, false, false]);
    // Whatever number the sender names.
    act(&mut venue, Deed::NewKey { user: user(ADDED), key: SERVICES_KEY_NUMBER });
    assert_eq!(opened(&mut venue), [false; 3]);
}

#[test]
fn an_added_session_logs_in_from_its_networks_and_trades() {
    let mut venue = venue();
    let mut client = venue.client(ADDED);
    assert_eq!(refusal(&mut client, &mut venue), Some(RefusedCode::NotAuthorised));
    act(&mut venue, add_session(ADDED, 0));
    client.key = [0; 32];
    assert_eq!(refusal(&mut client, &mut venue), Some(RefusedCode::NotAuthorised));
    client.key = present_key(&venue, ADDED);
    let mut stranger = venue.client_at(ADDED, SocketAddrV4::new(Ipv4Addr::new(10, 0, 2, 1), 5_000));
    stranger.key = client.key;
    assert_eq!(refusal(&mut stranger, &mut venue), Some(RefusedCode::NotAuthorised));
    assert_eq!(client.login(&mut venue).downstream, venue.genesis.downstream_name_of(user(ADDED)));
    check_trades(&mut client, &mut venue);
    client.request(1, 2);
    venue.settle();
    assert_eq!(client.letters(), "SA");
    assert_eq!((venue.board.users(), venue.board.sessions()), (5, 6));
}

#[test]
fn a_session_of_an_earlier_days_act_needs_no_configuration() {
    let genesis = |sessions| {
        let mut genesis = with_room(sessions);
        let deed = add_session(1, 77);
        genesis.admin.standing.push(Record::new(Acted::NONE, deed, Why::NONE));
        genesis
    };
    let mut venue = Venue::with(Options { genesis, closed: Some(1), ..Options::default() });
    let mut client = venue.client(1);
    assert_eq!(refusal(&mut client, &mut venue), Some(RefusedCode::NotAuthorised));
    client.key = derived_key(&GATEWAY_KEY, &user(1), 77);
    client.login(&mut venue);
    check_trades(&mut client, &mut venue);
}

#[test]
fn who_is_thrown_out_learns_it_at_once_and_nobody_else_notices() {
    let mut venue = venue();
    let (mut client, mut other) = (venue.client(0), venue.client(1));
    let firm = venue.genesis.firms[0];
    client.flags = FLAG_PACKET_MAC;
    other.login(&mut venue);
    let cases = [
        (Deed::Disconnect { user: user(0) }, None),
        (Deed::Block { firm, cancel: false, own: false }, Some(RefusedCode::NoSession)),
        (Deed::NewKey { user: user(0), key: 0 }, Some(RefusedCode::NotAuthorised)),
    ];
    for (deed, answer) in cases {
        client.login(&mut venue);
        check_trades(&mut client, &mut venue);
        warm_network(&venue);
        assert_eq!(act(&mut venue, deed), 0, "{deed}");
        check_is_out(&mut client, &mut venue);
        assert_eq!(refusal(&mut client, &mut venue), answer, "{deed}");
        assert!(!other.take().iter().any(|got| matches!(got, Received::Own(Block::Refused(_)))));
        check_trades(&mut other, &mut venue);
        if let Deed::Block { .. } = deed {
            act(&mut venue, Deed::Unblock { firm, own: false });
        }
    }
    client.key = present_key(&venue, 0);
    client.login(&mut venue);
    check_trades(&mut client, &mut venue);
}

#[test]
fn a_client_with_macs_that_missed_a_new_key_is_told_after_a_restart() {
    let mut venue = venue();
    let mut client = venue.client(0);
    client.flags = FLAG_PACKET_MAC;
    client.login(&mut venue);
    let mut venue = venue.restart(MS);
    act(&mut venue, Deed::NewKey { user: user(0), key: 0 });
    venue.settle();
    client.take();
    client.heartbeat();
    venue.settle();
    let got = client.take();
    let [Received::Own(Block::Refused(refused))] = &got[..] else { panic!("{got:?}") };
    assert_eq!(refused.code, RefusedCode::NoSession);
}

#[test]
fn a_login_that_an_act_overtakes_does_not_stay() {
    let firm = Alpha(*b"F00 ");
    for deed in
        [Deed::NewKey { user: user(0), key: 0 }, Deed::Block { firm, cancel: false, own: false }]
    {
        let mut venue = venue();
        let mut client = venue.client(0);
        // The login is checked, and waits in the ring.
        venue.sequencing = false;
        assert_eq!(client.try_login(&mut venue), None);
        sequence(&mut venue, deed);
        venue.sequencing = true;
        venue.run(200 * MS);
        assert_eq!(venue.ingress.counters().logins_sequenced.get(), 1);
        let got = client.take();
        let is_key = matches!(deed, Deed::NewKey { .. });
        let refused = |got: &Received| matches!(got, Received::Own(Block::Refused(j)) if j.code == RefusedCode::NotAuthorised);
        assert!(got.iter().all(refused) && got.len() == usize::from(is_key), "{got:?}");
        let (_, binding) = venue.board.binding(SessionSlot(0));
        assert!(!binding.bound && !binding.withdrawn, "{binding:?}");
        let ended = venue
            .events()
            .iter()
            .any(|(_, event)| matches!(event.body, EventBody::SessionEnded(_)));
        assert_eq!(ended, is_key);
    }
}

/// Orders that are accepted of ten that come at once.
fn accepted_of_ten(client: &mut RawClient, venue: &mut Venue) -> usize {
    let orders: Vec<_> = (0..10).map(|n| buy(client.next as u32 + n, 1_000)).collect();
    client.send(&orders.iter().map(Vec::as_slice).collect::<Vec<_>>());
    venue.settle();
    client.letters().matches('A').count()
}

fn set_limit(venue: &mut Venue, slot: usize, limit: Limit, value: u64) {
    act(venue, Deed::SetLimit { target: Target::Session(user(slot)), limit, value, own: false });
}

#[test]
fn rate_and_burst_change_at_once_and_return_to_the_configured_ones() {
    let mut venue = venue();
    let mut client = venue.client(0);
    client.login(&mut venue);
    set_limit(&mut venue, 0, Limit::Burst, 6);
    set_limit(&mut venue, 0, Limit::Rate, 10);
    assert_eq!(accepted_of_ten(&mut client, &mut venue), 6);
    venue.clock.advance(400 * MS);
    assert_eq!(accepted_of_ten(&mut client, &mut venue), 4);
    set_limit(&mut venue, 0, Limit::Burst, 0);
    assert_eq!(accepted_of_ten(&mut client, &mut venue), 10);
}

#[test]
fn a_start_has_all_acts_wherever_its_snapshot_is() {
    for snapshot_after in [None, Some(0), Some(1), Some(2)] {
        let mut venue = venue();
        let step = |venue: &mut Venue, step| {
            if snapshot_after == Some(step) {
                snapshot(venue);
            }
        };
        let [mut rekeyed, mut blocked, mut added] = [0, 2, ADDED].map(|slot| venue.client(slot));
        added.flags = FLAG_PACKET_MAC;
        rekeyed.login(&mut venue);
        step(&mut venue, 0);
        act(&mut venue, add_session(ADDED, 0));
        added.key = present_key(&venue, ADDED);
        added.login(&mut venue);
        check_trades(&mut added, &mut venue);
        step(&mut venue, 1);
        act(&mut venue, Deed::NewKey { user: user(0), key: 0 });
        act(&mut venue, Deed::Block { firm: Alpha(*b"F02 "), cancel: true, own: false });
        set_limit(&mut venue, ADDED, Limit::Burst, 3);
        rekeyed.take();
        rekeyed.key = present_key(&venue, 0);
        rekeyed.login(&mut venue);
        step(&mut venue, 2);

        let mut venue = venue.restart(MS);
        venue.settle();
        added.take();
        // Its name must be known before its token has come.
        added.request(1, 2);
        venue.settle();
        assert_eq!(added.letters(), "SA", "{snapshot_after:?}");
        let from_the_log = venue.resender.counters().reports.get() > 0;
        // A start brings its snapshot to the log's end, and reports from before that place are not in memory.
        assert_eq!(from_the_log, snapshot_after.is_some(), "{snapshot_after:?}");
        assert_eq!(accepted_of_ten(&mut added, &mut venue), 3);
        check_trades(&mut rekeyed, &mut venue);
        assert_eq!(refusal(&mut blocked, &mut venue), Some(RefusedCode::NoSession));
        rekeyed.key = key(0);
        assert_eq!(refusal(&mut rekeyed, &mut venue), Some(RefusedCode::NotAuthorised));
        assert_eq!(act(&mut venue, add_session(ADDED + 1, 0)), 0);
    }
}

#[test]
fn an_added_symbol_reaches_the_mirror_by_repair_and_live() {
    let mut venue = venue();
    let mut client = venue.client(0);
    client.login(&mut venue);
    let mut line = venue.network.join(GROUP_A, Ipv4Addr::new(10, 0, 9, 9)).unwrap();
    let symbol = Symbol::new("NEWC").unwrap();
    let (price_min, price_max, reference) = (Price(100), Price(100_000), Price(0));
    act(
        &mut venue,
        Deed::AddSymbol {
            symbol,
            tick: 100,
            lot: 1,
            price_min,
            price_max,
            protection: 500,
            band: 0,
            reference,
        },
    );
    client.send(&[&enter(1, b'B', 1_000, |order| order.symbol = symbol)]);
    venue.settle();
    let mut repair =
        venue.network.bind(SocketAddrV4::new(Ipv4Addr::new(10, 0, 2, 2), 6_000)).unwrap();
    let request = mold::Header { session: venue.genesis.feed_session(), sequence: 1, count: 100 };
    repair.send(crate::venue::REPAIR, |out| request.write(out));
    repair.flush();
    venue.settle();
    for port in [&mut line, &mut repair] {
        let mut mirror = BookMirror::new(16);
        let mut apply = |datagram: &[u8], _| {
            let Ok((_, mold::Packet::Messages(blocks))) = mold::parse(datagram) else { return };
            blocks.for_each(|message| mirror.apply(message, true, &mut ()).unwrap());
        };
        while port.receive(&mut apply) > 0 {}
        let (locate, listed) = mirror.symbols().last().unwrap();
        assert_eq!((locate, listed.symbol, listed.state), (Locate(3), symbol, b'T'));
        assert_eq!(mirror.bbo(locate).unwrap().bid.map(|top| top.price), Some(Price(1_000)));
    }
}
