//! The parts of a node by themselves. `sim --cluster` tests them together.

use super::entry::{self, Draft, Entry, VoterChange};
use super::file::{Point, RaftFile, State, Survivor};
use super::group::{Change, review};
use super::link::{Common, Kind, Link, RaftCounters};
use super::voter::Voter;
use super::*;
use raft::eraftpb::{Message, MessageType};
use rialto_base::limits::Limits;
use rialto_base::types::{Nanos, Seq, hex};
use rialto_net::{AnyPort, MemoryNetwork, Port};
use rialto_store::{MemoryStorage, Storage};
use std::net::SocketAddrV4;
use std::path::Path;
use std::sync::Arc;

const FILE: &str = "/memory/raft";

fn place(seq: u64) -> Place {
    Place { day: day_number("2026-12-23"), log: 7, seq: Seq(seq), state: DayState::Open }
}

/// The entry with the one command after `after`.
fn commands(after: u64) -> Vec<u8> {
    let mut draft = Draft::new(place(after), Nanos(0));
    draft.push((3, 2), Nanos(0x0102), |out| out.copy_from_slice(b"ab"));
    draft.take(<[u8]>::to_vec).unwrap()
}

fn group(voters: &[u8]) -> Group {
    Group::default().next(9, Voters::of(voters.iter().copied()), place(0))
}

fn decode(bytes: &[u8]) -> Option<(Message, u64)> {
    message::decode(bytes, &mut message::EntryPool::default())
}

#[test]
fn days_are_ordered_as_their_names() {
    let names = ["2026-12-23", "2026-12-23-B", "2026-12-23-Z", "2026-12-24"];
    assert!(names.map(day_number).is_sorted_by(|a, b| a < b));
    assert_eq!(names.map(|name| day_name(day_number(name))), names);
}

/// Nodes of two releases talk to each other during an upgrade.
#[test]
fn an_append_has_the_documented_bytes() {
    let entries = vec![message::to_raft(6, 2, &commands(4))].into();
    let sent = Message {
        msg_type: MessageType::MsgAppend,
        term: 2,
        log_term: 1,
        index: 5,
        commit: 4,
        entries,
        ..Message::default()
    };
    let mut out = [0; link::BODY_BYTES_MAX];
    let len = message::encode(&sent, 0xAA, &mut out);
    let head = "0000aa00000000000000020000000000000001000000000000000500000000000000\
                040000000000000000000000000000000000000000000000";
    let entry =
        "0200000000000000220043414a51000700000004000000000000000102010000000000000100030002006162";
    assert_eq!(hex(&out[..len]), format!("{head}{entry}"));
    assert_eq!(decode(&out[..len]), Some((sent, 0xAA)));
    assert!((0..len).filter(|cut| decode(&out[..*cut]).is_some()).eq([message::MessageHead::SIZE]));
}

#[test]
fn full_appends_are_padded_to_one_size_and_short_ones_are_not() {
    let padded = |size| {
        let mut draft = Draft::new(place(0), Nanos(0));
        draft.push((3, size), Nanos(0), |out| out.fill(0));
        let entries = vec![message::to_raft(1, 1, &draft.take(<[u8]>::to_vec).unwrap())].into();
        let sent =
            Message { msg_type: MessageType::MsgAppend, term: 1, entries, ..Message::default() };
        let mut out = [0xFF; link::BODY_BYTES_MAX];
        let len = message::encode(&sent, 1, &mut out);
        let len = message::pad(&mut out, len);
        assert_eq!(decode(&out[..len]), Some((sent, 1)));
        len
    };
    assert_eq!([70, 1_100, 1_180, GENESIS_BYTES_MAX].map(padded), [170, 1_284, 1_284, 1_284]);
}

#[test]
fn a_link_drops_and_counts_what_is_not_new_and_authentic() {
    let network = MemoryNetwork::new();
    let [one, two]: [SocketAddrV4; 2] = ["10.0.0.1:1", "10.0.0.2:1"].map(|a| a.parse().unwrap());
    let link = |address, key: u8, id, number: u64| {
        Link::new(
            AnyPort::Memory(network.bind(address).unwrap()),
            &[[key; 32]; 2],
            u128::from(number) << 8 | u128::from(key),
            id,
            Arc::new(Common { numbers: number.into(), ..Common::default() }),
        )
    };
    let (mut receiver, c) = (link(two, 1, 2, 1), RaftCounters::default());
    let mut deliver = |mut sender: Link, to| {
        sender.send((to, two), Kind::Report, |_| 0);
        sender.port.flush();
        let mut taken = 0;
        receiver.receive([&c.received, &c.wrong_mac, &c.old_number, &c.malformed], |_, _, _| {
            taken += 1;
            Ok(())
        });
        [taken, c.wrong_mac.get(), c.old_number.get(), c.malformed.get()]
    };
    assert_eq!(deliver(link(one, 1, 1, 100), 2), [1, 0, 0, 0]);
    assert_eq!(deliver(link(one, 9, 1, 101), 2), [0, 1, 0, 0]);
    assert_eq!(deliver(link(one, 1, 1, 100), 2), [0, 1, 1, 0]);
    assert_eq!(deliver(link(one, 1, 1, 101), 3), [0, 1, 1, 1]);
    // After a restart with a clock that was set back.
    let restarted = link(one, 1, 1, 5);
    restarted.pass(100);
    assert_eq!(deliver(restarted, 2), [1, 1, 1, 1]);
}

#[test]
fn a_datagram_for_two_nodes_is_taken_once_by_each_and_by_no_other() {
    let network = MemoryNetwork::new();
    let address = |id| SocketAddrV4::new([10, 0, 0, id].into(), 1);
    let mut links = [0, 1, 2, 3, 4].map(|id| {
        let port = AnyPort::Memory(network.bind(address(9 + id)).unwrap());
        let common = Common { numbers: 1.into(), ..Common::default() };
        Link::new(port, &[[1; 32]; 2], id.into(), id, Arc::new(common))
    });
    links[1]
        .send_to_both([(2, address(11)), (3, address(12))], Kind::Raft, |out| link::put(7u8, out));
    links[1].port.flush();
    let mut sent = Vec::new();
    links[2].port.receive(|bytes, _| sent = bytes.to_vec());
    let counts = [0, 2, 3, 4].map(|id| {
        let (c, mut taken) = (RaftCounters::default(), Vec::<u8>::new());
        network.inject(address(10), address(9 + id), &sent);
        let counts = [&c.received, &c.wrong_mac, &c.old_number, &c.malformed];
        links[usize::from(id)].receive(counts, |_, body, _| {
            taken.extend(body);
            Ok(())
        });
        (taken, c.old_number.get(), c.malformed.get())
    });
    assert_eq!(counts, [(vec![], 0, 1), (vec![7], 0, 0), (vec![7], 1, 0), (vec![], 0, 1)]);
}

/// A file of a first voter with the entries 2 to `last` of term 1.
fn file(storage: &MemoryStorage, voters: &[u8], last: u64) -> RaftFile {
    storage.create_dir_all(Path::new("/memory")).unwrap();
    let state = State { slots: 64, ..State::default() }.founding(group(voters));
    let mut file = RaftFile::create(storage, Path::new(FILE), Err(state), false).unwrap();
    (2..=last).for_each(|index| file.append(&message::to_raft(index, 1, &commands(index - 2))));
    file.save().unwrap();
    file
}

fn survivor(storage: &MemoryStorage) -> Option<Survivor> {
    Survivor::read(storage, Path::new(FILE)).unwrap()
}

#[test]
fn a_crash_leaves_the_beginning_of_one_log() {
    let storage = MemoryStorage::new(1, Path::new("/memory"));
    let mut file = file(&storage, &[1, 2, 3], 10);
    let found = || survivor(&storage).map(|found| (found.state.last, found.state.term));
    file.append(&message::to_raft(11, 1, &commands(9)));
    assert_eq!(found(), Some((10, 1)), "an entry counts when the state is saved");
    // A new leader replaces entry 6. The old entries after it are still in the ring.
    file.append(&message::to_raft(6, 2, &[]));
    assert_eq!(found(), Some((6, 2)));
    file.state.commit = 6;
    file.save().unwrap();
    let (path, state) = (Path::new(FILE), file.state.count % 2 * 4_096 + 20);
    storage.damage(path, state, 1);
    assert_eq!(survivor(&storage).unwrap().state.commit, 1, "the other copy of the state");
    storage.damage(path, state, 1);
    storage.damage(path, 8_192 + 4 * 1_280 + 40, 1);
    assert!(found().is_none(), "a file that lacks a committed entry is lost");
}

#[test]
fn the_terms_are_those_of_the_entries_after_some_were_replaced() {
    let storage = MemoryStorage::new(1, Path::new("/memory"));
    let mut file = file(&storage, &[1, 2, 3], 4);
    let terms = |file: &RaftFile| {
        let indices = file.state.base.index..=file.state.last;
        Vec::from_iter(indices.map(|index| raft::Storage::term(file, index).unwrap()))
    };
    // Index and term of the next entry, and then the terms from index 1 on.
    for (index, term, expected) in [
        (5, 3, &[1, 1, 1, 1, 3][..]),
        (6, 3, &[1, 1, 1, 1, 3, 3]),
        (4, 2, &[1, 1, 1, 2]),
        (3, 2, &[1, 1, 2]),
        (4, 4, &[1, 1, 2, 4]),
    ] {
        file.append(&message::to_raft(index, term, &[]));
        assert_eq!(terms(&file), expected);
    }
    file.restart_at(Point { index: 9, term: 5, ..file.state.base });
    assert_eq!(terms(&file), [5]);
}

#[test]
fn the_ring_keeps_what_is_not_applied() {
    let storage = MemoryStorage::new(1, Path::new("/memory"));
    let mut file = file(&storage, &[1], 65);
    assert_eq!((file.room_after(65), file.compact(&place(0))), (0, false));
    (0..5).for_each(|_| file.applied = file.entry_after(&file.applied).1);
    assert!(file.compact(&place(0)));
    assert_eq!(
        (file.room_after(65), file.state.base),
        (5, Point { index: 6, place: place(5), ..file.applied })
    );
}

/// The day of [`place`] as the first one, with a Genesis of three records.
fn first_day() -> DayHead {
    let Place { day, log, .. } = place(0);
    DayHead { day, command_log: log.into(), genesis: Seq(3), ..DayHead::default() }
}

/// The full file of one of two voters: Genesis in the entries 2 to 4, the opening in 5, then commands. It has applied all
/// that is committed, which is up to `commit`.
fn file_of_first_day(storage: &MemoryStorage, commit: u64) -> RaftFile {
    let mut file = file(storage, &[1, 2], 1);
    file.restart_at(Point { place: Place::default(), ..file.state.base });
    let opening = entry::opening(first_day(), &[b"a", b"b", b"c"], Nanos(0));
    for (index, entry) in (2..=65).zip(opening.into_iter().chain((3..).map(commands))) {
        file.append(&message::to_raft(index, 1, &entry));
    }
    file.state.commit = commit;
    (1..commit).for_each(|_| file.applied = file.entry_after(&file.applied).1);
    file
}

#[test]
fn the_ring_keeps_the_genesis_of_a_day_that_is_not_written() {
    // The process of the day before applies the Genesis, but not the opening.
    for (applied, syncs) in [(4, false), (4, true), (5, false), (5, true)] {
        let storage = MemoryStorage::new(1, Path::new("/memory"));
        let mut file = file_of_first_day(&storage, applied);
        (file.state.commit, file.syncs) = (65, syncs);
        assert!(!file.compact(&Place::default()));
        file.save().unwrap();
        assert!(survivor(&storage).unwrap().has_everything(2, &Place::default()));
        assert!(file.compact(&place(3)));
        assert_eq!(file.state.base.index, applied);
    }
}

#[test]
fn a_voter_with_a_part_of_genesis_vouches_for_no_command_until_the_day_is_written() {
    let entries = [message::to_raft(66, 1, &[]), message::to_raft(67, 1, &commands(63))];
    for dropped in 2..=4 {
        let storage = MemoryStorage::new(1, Path::new("/memory"));
        let mut file = file_of_first_day(&storage, dropped);
        assert_eq!(file.confirmable(&entries, &Place::default()), 2);
        assert!(file.compact(&Place::default()), "a Genesis can be longer than the ring");
        assert_eq!(
            [Place::default(), place(3)].map(|end| file.confirmable(&entries, &end)),
            [1, 2]
        );
        file.save().unwrap();
        let found = survivor(&storage).unwrap();
        assert!(!found.has_everything(2, &Place::default()) && found.has_everything(2, &place(3)));
    }
}

#[test]
fn a_part_of_genesis_is_made_whole_by_a_later_leader_but_not_by_a_later_day() {
    let opening = |head| entry::opening(head, &[b"a", b"b", b"c"], Nanos(0));
    let has_everything = |first: u64, entries: Vec<Vec<u8>>| {
        let storage = MemoryStorage::new(1, Path::new("/memory"));
        let mut file = file_of_first_day(&storage, 2);
        assert!(file.compact(&Place::default()));
        for (index, entry) in (first..).zip(entries) {
            file.append(&message::to_raft(index, 2, &entry));
        }
        file.save().unwrap();
        survivor(&storage).unwrap().has_everything(2, &Place::default())
    };
    assert!(has_everything(4, [opening(first_day()), vec![commands(3)]].concat()));
    let end = entry::closing(Place { state: DayState::Ended, ..place(4) });
    let next_day = DayHead { day: day_number("2026-12-24"), ..first_day() };
    assert!(!has_everything(7, [vec![end], opening(next_day)].concat()));
}

/// What leader 1 sends to voter 2 when it has committed the entry `index` of [`file_of_first_day`]: the next command.
fn append_after(index: u64) -> Message {
    Message {
        msg_type: MessageType::MsgAppend,
        from: 1,
        to: 2,
        term: 1,
        log_term: 1,
        index,
        commit: index,
        entries: vec![message::to_raft(index + 1, 1, &commands(index - 2))].into(),
        ..Message::default()
    }
}

/// The leader answers each answer with the same commands again.
#[test]
fn commands_that_wait_for_their_day_are_answered_once() {
    let mut file = file_of_first_day(&MemoryStorage::new(1, Path::new("/memory")), 4);
    assert!(file.compact(&Place::default()));
    let mut voter = Voter::new(2, file, &Limits::PRODUCT);
    let confirmed = [Place::default(), Place::default(), place(3)].map(|written| {
        let before = voter.raft().msgs.len();
        voter.step(append_after(65), &log::DayLog::new(written));
        voter.raft().msgs.get(before).map(|answer| answer.index)
    });
    assert_eq!(confirmed, [Some(65), None, Some(66)]);
}

#[test]
fn a_follower_takes_the_part_of_an_append_that_its_ring_has_room_for() {
    let mut file = file_of_first_day(&MemoryStorage::new(1, Path::new("/memory")), 4);
    file.append(&message::to_raft(52, 1, &commands(49))); // leaves 13 slots free
    let (mut voter, mut append) = (Voter::new(2, file, &Limits::PRODUCT), append_after(52));
    append.entries =
        (53..69).map(|index| message::to_raft(index, 1, &commands(index - 3))).collect();
    voter.step(append, &log::DayLog::new(place(3)));
    assert_eq!(voter.last().1, 64);
}

/// The file does not know yet that the day has begun, but the voter is about to confirm a command of it.
#[test]
fn genesis_stays_for_a_command_that_is_not_stored_yet() {
    let first_kept = |has_command: bool| {
        let mut file = file_of_first_day(&MemoryStorage::new(1, Path::new("/memory")), 4);
        file.append(&message::to_raft(60, 1, &commands(57))); // leaves five slots free
        let (mut voter, log) =
            (Voter::new(2, file, &Limits::PRODUCT), log::DayLog::new(Place::default()));
        if has_command {
            voter.step(append_after(60), &log);
        }
        voter.make_room(&log).unwrap();
        voter.state().base.index + 1
    };
    assert_eq!([false, true].map(first_kept), [5, 2]);
}

#[test]
fn the_next_day_needs_each_command_of_the_day_before_but_not_its_closing() {
    let storage = MemoryStorage::new(1, Path::new("/memory"));
    let mut file = file_of_first_day(&storage, 4);
    let before = |seq| Place { day: day_number("2026-12-22"), ..place(seq) };
    file.state.base.place = Place { state: DayState::Ended, ..before(9) };
    file.save().unwrap();
    let (found, entries) = (survivor(&storage).unwrap(), [message::to_raft(66, 1, &commands(63))]);
    assert_eq!([8, 9].map(|seq| file.confirmable(&entries, &before(seq))), [0, 1]);
    assert_eq!([8, 9].map(|seq| found.has_everything(2, &before(seq))), [false, true]);
}

#[test]
fn a_snapshot_waits_until_its_day_is_written() {
    let mut log = log::DayLog::new(Place::default());
    log.begin(NewDay { head: first_day(), records: Vec::new() });
    assert!(!log.keeps(&place(3), false));
    log.new_day = None;
    assert!(log.keeps(&place(3), false));
}

#[test]
fn only_one_of_two_voters_has_everything() {
    let has_everything = |voters: &[u8], change: Option<(u8, [u8; 3])>| {
        let storage = MemoryStorage::new(1, Path::new("/memory"));
        let mut file = file(&storage, voters, 3);
        if let Some((id, ids)) = change {
            file.append(&message::to_raft(
                4,
                1,
                &entry::changing(VoterChange { origin: 9, id, ids }),
            ));
            file.save().unwrap();
        }
        survivor(&storage).unwrap().has_everything(2, &place(0))
    };
    assert!(has_everything(&[1, 2], None));
    assert!(!has_everything(&[1, 2, 3], None));
    // The leader may have committed these changes, and continued without node 2.
    assert!(!has_everything(&[1, 2], Some((3, [1, 2, 3]))));
    assert!(!has_everything(&[1, 2], Some((2, [1, 0, 0]))));
}

#[test]
fn a_voter_without_its_file_waits_for_every_other_voter() {
    let group = group(&[1, 2, 3]);
    let state = State::default().emptied(group, 77);
    let own = Report { id: 1, group, place: place(5), ..Report::default() };
    let teller = |id, term, last_term, last_index| Report {
        id,
        joined: 1,
        seen: 77,
        term,
        last_term,
        last_index,
        ..own
    };
    let (two, three) = (teller(2, 6, 4, 90), teller(3, 5, 5, 80));
    let waits = |others: &[Report]| review(&state, &own, others, (true, 3), 1).is_none();
    assert!(waits(&[two]));
    assert!(waits(&[two, Report { seen: 76, ..three }]), "a report from before the loss");
    assert!(waits(&[two, Report { joined: 0, ..three }]), "two have lost their file during a day");
    let Some(Change::Restart(told)) = review(&state, &own, &[two, three], (true, 3), 1) else {
        panic!()
    };
    assert_eq!((told.term, told.vote, told.floor_term, told.floor_index), (6, 1, 5, 80));

    // Between two days nothing can be missing: a new group begins.
    let ended = Place { state: DayState::Ended, ..place(5) };
    let others = [Report { place: ended, ..two }, Report { joined: 0, ..three }];
    let Some(Change::Restart(founded)) = review(&state, &own, &others, (true, 3), 1) else {
        panic!()
    };
    assert_eq!((founded.group.generation, founded.base.place), (2, ended));
}

#[test]
fn a_voter_that_missed_a_removal_cannot_tell_the_other_what_it_has_forgotten() {
    // Nodes 1 and 3 have committed entry 4 and the removal of node 3. Node 2 hears of that in a report.
    let mut file = file(&MemoryStorage::new(1, Path::new("/memory")), &[1, 2, 3], 3);
    assert!(!file.lacks_change_of_voters());
    file.state.group.voters = Voters { index: 5, ids: [1, 2, 0] };
    file.append(&message::to_raft(4, 1, &commands(2)));
    assert!(file.lacks_change_of_voters());

    let group = file.state.group;
    let own = Report { id: 1, group, place: place(5), ..Report::default() };
    let joins = |forgotten| {
        let two = Report { id: 2, joined: 1, seen: 77, forgotten, ..own };
        review(&State::default().emptied(group, 77), &own, &[two], (true, 3), 1).is_some()
    };
    assert_eq!([joins(1), joins(0)], [false, true]);

    let removal = VoterChange { origin: 9, id: 3, ids: [1, 2, 0] };
    file.append(&message::to_raft(5, 1, &entry::changing(removal)));
    assert!(!file.lacks_change_of_voters(), "it need not know that the entry is committed");
}

#[test]
fn an_accepted_loss_outlasts_a_generation_that_began_no_day() {
    let start = Place { state: DayState::Ended, ..place(5) };
    let group = Group { start, after_loss: 2, ..group(&[1]) };
    for (place, skipped) in [(start, 2), (Place { day: day_number("2026-12-24"), ..start }, 0)] {
        let own = Report { id: 1, group, place, ..Report::default() };
        let change = review(&State::default().emptied(group, 77), &own, &[], (true, 3), 1);
        let Some(Change::Restart(founded)) = change else { panic!() };
        assert_eq!(founded.group.after_loss, skipped);
    }
}

#[test]
fn a_day_that_force_has_given_up_never_passes_for_a_quiet_one() {
    let (group, end) = (group(&[1]), Place { state: DayState::GivenUp, ..place(5) });
    let was_quiet = |place, quiet| {
        let own = Report { id: 1, group, place, quiet, ..Report::default() };
        let change = review(&State::default().emptied(group, 77), &own, &[], (true, 3), 1);
        let Some(Change::Restart(founded)) = change else { panic!() };
        founded.group.follows_quiet_day(end)
    };
    assert_eq!([was_quiet(place(5), 1), was_quiet(end, 0)], [true, false]);
}

#[test]
fn a_leader_that_nobody_reaches_hands_over_also_to_a_host_with_fewer_protocols() {
    let leader = Report { protocols: 3, ..Report::default() };
    let follower = Report { protocols: 1, lacks: 2, ..Report::default() };
    let [deaf, slow] = [Report { gateway_deaf: 1, ..leader }, Report { sync_ms: 90, ..leader }];
    assert!(follower.is_better_than(&deaf) && !follower.is_better_than(&slow));
    assert!(leader.is_better_than(&follower) && !deaf.is_better_than(&follower));
}

#[test]
fn no_generation_begins_by_itself_before_the_one_that_it_follows() {
    let group = Group { start: Place { state: DayState::Ended, ..place(5) }, ..group(&[1]) };
    // The only voter has an empty disk, and has heard of the generation from a copy without any day.
    let [own, copy] = [1, 2].map(|id| Report { id, group, ..Report::default() });
    let founds =
        |copy| review(&State::default().emptied(group, 77), &own, &[copy], (true, 3), 1).is_some();
    assert!(!founds(copy));
    assert!(founds(Report { place: group.start, ..copy }));
}

#[test]
fn a_generation_that_began_by_itself_gives_way_to_a_forced_one_of_its_number() {
    let (old, ended) = (group(&[1, 2, 3]), Place { state: DayState::Ended, ..place(5) });
    let by_itself = Group { founders: [7; 24], ..old.next(10, old.voters, ended) };
    let forced = Group { after_loss: 1, ..old.next(11, Voters::of([2]), ended) };
    let hears = |(id, group), place, (other, heard)| {
        let own = Report { id, group, place, joined: 1, ..Report::default() };
        let other = Report { id: other, group: heard, ..own };
        assert!(!other.is_foreign_to(&own));
        review(&State { id: 77, ..State::default() }.founding(group), &own, &[other], (true, 3), 1)
    };
    assert!(hears((2, forced), ended, (1, by_itself)).is_none());
    let Some(Change::Restart(copy)) = hears((1, by_itself), ended, (2, forced)) else { panic!() };
    assert_eq!((copy.group, copy.joined), (forced, 0));
    let next_day = Place { day: day_number("2026-12-24"), ..place(1) };
    assert!(matches!(hears((1, by_itself), next_day, (2, forced)), Some(Change::Foreign(_))));
    assert!(forced.is_foreign_to(&Group { origin: 12, ..forced }), "two that were forced");
}

/// What node 1 does, which has the group `own` and a log that ends at `place`, when it hears `other`.
fn hears(own: Group, place: Place, other: Report) -> Option<Change> {
    let report = Report { id: 1, group: own, place, joined: 1, ..Report::default() };
    review(&State { id: 77, ..State::default() }.founding(own), &report, &[other], (true, 3), 1)
}

#[test]
fn no_series_of_generations_overtakes_a_forced_one() {
    let (old, ended) = (group(&[1, 2, 3]), Place { state: DayState::Ended, ..place(5) });
    let by_itself =
        |group: Group, origin| Group { founders: [7; 24], ..group.next(origin, old.voters, ended) };
    let (third, forced) = (by_itself(by_itself(old, 10), 11), old.forced(12, 1, ended));
    assert_eq!((third.number(), forced.number(), forced.forces()), (3, 2, 1));
    let of = |group| Report { id: 2, group, place: ended, ..Report::default() };
    assert!(hears(forced, ended, of(third)).is_none());
    assert!(
        matches!(hears(third, ended, of(forced)), Some(Change::Restart(copy)) if copy.group == forced)
    );
}

#[test]
fn a_founder_votes_at_once_only_the_first_time_that_it_joins() {
    let (old, ended) = (group(&[1, 2, 3]), Place { state: DayState::Ended, ..place(5) });
    let mut founded = old.next(10, old.voters, ended);
    founded.founders[..8].copy_from_slice(&77u64.to_le_bytes());
    let two = Report { id: 2, group: founded, place: ended, ..Report::default() };
    assert!(matches!(hears(old, ended, two), Some(Change::Restart(first)) if first.joined != 0));
    let again = hears(old, ended, Report { remembered: 9, ..two });
    assert!(matches!(again, Some(Change::WentBack(lost)) if lost.joined == 0 && lost.id != 77));
}

#[test]
fn a_node_that_missed_a_force_joins_only_a_generation_that_has_its_log() {
    let old = group(&[1, 2, 3]);
    // The generation that accepted the loss is over.
    let later = old.forced(12, 2, place(3)).forced(13, 2, place(7));
    let two = Report { id: 2, group: later, place: place(7), ..Report::default() };
    assert!(matches!(hears(old, place(7), two), Some(Change::Restart(_))));
    assert!(matches!(hears(old, Place { log: 99, ..place(5) }, two), Some(Change::Foreign(_))));
    assert!(hears(old, place(9), two).is_none(), "node 2 may not have applied its entries yet");
    assert!(matches!(
        hears(old, place(9), Report { place: place(9), ..two }),
        Some(Change::Restart(_))
    ));
    assert!(matches!(
        hears(old, place(9), Report { level: Level::Full, ..two }),
        Some(Change::Foreign(_))
    ));
}

#[test]
fn a_generation_does_not_begin_with_what_a_force_gave_up() {
    let ended = |day| Place { day, state: DayState::Ended, ..place(5) };
    let (kept, given_up) = (ended(place(5).day), ended(place(5).day + 0x100));
    let forced = Group { after_loss: 1, ..group(&[2]).forced(12, 1, kept) };
    let state = State::default().emptied(forced, 7);
    let own = Report { id: 1, group: forced, place: kept, ..Report::default() };
    let old_copy = Report { id: 3, group: group(&[2]), place: given_up, ..Report::default() };
    let Some(Change::Restart(next)) = rules::review(&state, &own, &[old_copy], (true, 3), 13)
    else {
        panic!("the only voter begins a generation");
    };
    assert_eq!((next.group.start, next.group.after_loss), (kept, 1));
}

#[test]
fn of_two_foreign_leaders_exactly_one_stops() {
    let old = group(&[1, 2]);
    let leader = |id, group| Report { id, group, level: Level::NoSpare, ..Report::default() };
    let [one, two] = [1, 2].map(|id| leader(id, old.forced(10 + u64::from(id), id, place(5))));
    let new_cluster = leader(3, Group::default().next(99, Voters::of([3]), Place::default()));
    let first = leader(1, Group::default().next(1, Voters::of([1, 2]), Place::default()));
    for (loser, winner) in [(one, two), (new_cluster, one), (new_cluster, first)] {
        assert_eq!(rules::rival(&loser, true, &winner), Some(Stop::SecondLeader(winner.id)));
        assert_eq!(rules::rival(&winner, true, &loser), None);
    }
    assert_eq!(
        rules::rival(&Report { venue: 5, ..new_cluster }, true, &one),
        None,
        "another venue"
    );
}

#[test]
fn a_voter_stops_only_if_its_leader_would() {
    let forced = |id| group(&[1, 2]).forced(10 + u64::from(id), id, place(5));
    let with_three = |id| Group { voters: Voters { index: 4, ids: [id, 3, 0] }, ..forced(id) };
    let leader = |id, group| Report { id, group, level: Level::NoSpare, ..Report::default() };
    let three = Report { id: 3, group: with_three(1), ..Report::default() };
    assert_eq!(rules::rival(&three, false, &leader(2, forced(2))), None);
    assert_eq!(rules::rival(&three, false, &leader(2, with_three(2))), Some(Stop::Rival(2)));
}

#[test]
fn a_late_answer_about_the_day_before_gives_no_hash_for_the_next_one() {
    let ended = Place { state: DayState::Ended, ..place(32) };
    let mut fetcher = fetch::Fetcher::new(&Limits::PRODUCT);
    fetcher.take(fetch::Answer::End(ended, 7), 1, &mut log::DayLog::new(ended), Nanos(0));
    assert_eq!(fetcher.end_hash, None);
}

#[test]
fn a_hash_of_the_day_before_is_not_compared_with_one_of_today() {
    let engine = rialto_path::board::EngineStatus::default();
    let mut hashes = hashes::Hashes::default();
    let mut compare = |place: Place, own_tick: u64, (tick, tick_hash): (u64, u64)| {
        let report =
            |id, tick| Report { id, place, tick: Seq(tick), tick_hash, ..Report::default() };
        hashes.compare(&engine, &report(1, own_tick), &[report(2, tick), report(3, tick)], Nanos(0))
    };
    // The new day's engine runs, and all three still report the end of the day before.
    assert_eq!(compare(Place { state: DayState::Ended, ..place(18) }, 0, (18, 0xAA)), None);
    let today = Place { day: day_number("2026-12-24"), ..place(18) };
    engine.note_tick(Seq(18), 0xBB);
    assert_eq!(compare(today, 18, (18, 0xBB)), None);
    engine.note_tick(Seq(19), 0xBB);
    assert_eq!(compare(today, 19, (19, 0xCC)), Some(Stop::Diverged { command: Seq(19), from: 2 }));
}

#[test]
fn a_batch_is_full_before_it_outgrows_a_datagram() {
    let (mut draft, size) =
        (Draft::new(place(0), Nanos(9)), rialto_exchange::command::PLAIN_COMMAND_BYTES_MAX);
    while draft.has_room() {
        draft.push((1, size), Nanos(8), |out| out.fill(1));
    }
    let bytes = draft.take(<[u8]>::to_vec).unwrap();
    let Some(Entry::Commands(batch)) = Entry::decode(&bytes) else { panic!() };
    assert!(
        batch
            .commands(3)
            .map(|(seq, stamp, _)| (seq.0, stamp.time.0))
            .eq((1..=14).map(|seq| (seq, 9)))
    );
    assert_eq!((draft.end(), draft.take(<[u8]>::len)), (place(14), None));
}

#[test]
fn a_note_of_divergence_refuses_a_start_even_if_it_cannot_be_read() {
    let (data, storage) = (tempfile::tempdir().unwrap(), rialto_store::files());
    let refusal = || home::refuse_diverged(&*storage, data.path()).err().map(|e| e.to_string());
    assert_eq!(refusal(), None);
    home::note_diverged(&*storage, data.path(), "its state differs").unwrap();
    assert!(refusal().unwrap().contains("its state differs"));
    let note = data.path().join("diverged");
    std::fs::remove_file(&note).unwrap();
    std::fs::create_dir(&note).unwrap();
    assert!(refusal().unwrap().contains("diverged"));
}

#[test]
fn the_time_is_the_majoritys_then_the_agreed_one_then_the_first_after_the_log() {
    let at = |seconds: i64| {
        let ns = seconds * 1_000_000_000;
        clocks::Clocks { host: ns, trusted: ns, ..Default::default() }
    };
    let agreed = |seconds| clocks::Clocks { is_agreed: true, ..at(seconds) };
    for (voters, last, time) in [
        (vec![agreed(10), at(900), at(904)], Some(0), Some(900)),
        (vec![at(10), agreed(900)], Some(0), Some(900)),
        (vec![at(900), at(60), at(-10)], Some(0), Some(60)),
        (vec![clocks::Clocks { host: 0, ..at(900) }, at(60)], Some(0), Some(0)),
        (vec![at(10), at(900)], None, None),
        (vec![at(10)], Some(0), None),
    ] {
        assert_eq!(
            clocks::cluster_time(&voters, last),
            time.map(|time| at(time).host),
            "{voters:?}"
        );
    }
}
