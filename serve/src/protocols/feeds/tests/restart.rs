//! Runs that end and begin again on a real event log: whatever the next one goes on with, subscribers get the messages of
//! a run that never ended.

use super::*;
use crate::disk::saved::tests::assert_layout;
use crate::live::driver::Driver;
use crate::protocols::feeds::marks::Marks;
use crate::protocols::feeds::service::session_name;
use rialto_base::random::SplitMix64;
use rialto_store as store;
use rialto_store::{Archiver, ArchiverOptions, CommitPolicy, DaySpec, LogIndex, Writer};
use std::path::PathBuf;

/// Messages or datagrams of one feed.
type Packets = Vec<Vec<u8>>;
type Process = Driver<Feeds<MemoryPort>>;
type Change<'a> = &'a dyn Fn(&mut Rig);

/// The logs of an exchange, with events that were made before.
struct Venue {
    day: store::Day,
    events: Writer,
    archiver: Archiver,
}

impl Venue {
    /// Begins a day in the data directory of the rig.
    fn open(rig: &Rig, date: &str, day: &Day) -> Venue {
        let path = rig.data.path();
        let spec = DaySpec { data: path.into(), date: date.into(), ..DaySpec::small(path) };
        let spec = DaySpec { segment_bytes: 8 << 20, ..spec };
        let opened = store::Day::open(&spec, Nanos(1)).unwrap();
        let [mut commands, events] = LogIndex::ALL.map(|log| {
            let found = opened.log(log).recover().unwrap();
            opened.log(log).writer(&found).unwrap()
        });
        let stored = day.exchange.stored_genesis().clone();
        let genesis = Command::Genesis(stored.bytes());
        let (kind, length) = genesis.size();
        commands.append(kind, 0, Nanos(1), 1, length, |out| genesis.write(out)).unwrap();
        let archiver = opened.archiver(ArchiverOptions::AT_ONCE).unwrap();
        Venue { day: opened, events, archiver }
    }

    fn write(&mut self, events: &[(Seq, Nanos, Event)]) {
        for (seq, time, event) in events {
            let (kind, length) = (event.body.kind(), event.size());
            let written = self.events.append(kind, 0, *time, 1, length, |out| event.encode(out));
            assert_eq!(written.unwrap().seq, *seq);
        }
        for log in LogIndex::ALL {
            CommitPolicy::Memory.advance(self.day.control(), log);
        }
    }

    /// Archives what was written, and returns the archive: names of files and what they have.
    fn archive(&mut self) -> Vec<(PathBuf, Vec<u8>)> {
        self.archiver.drain().unwrap();
        let files = std::fs::read_dir(self.day.dir()).unwrap().map(|file| file.unwrap().path());
        files.map(|path| (path.clone(), std::fs::read(&path).unwrap())).collect()
    }

    /// The machine loses its memory: the archive is all that is left.
    fn lose_memory(self, archive: Vec<(PathBuf, Vec<u8>)>) {
        let (hot, dir) = (self.day.hot_dir().to_path_buf(), self.day.dir().to_path_buf());
        drop(self);
        std::fs::remove_dir_all(hot).unwrap();
        std::fs::remove_dir_all(&dir).unwrap();
        std::fs::create_dir(dir).unwrap();
        archive.iter().for_each(|(path, bytes)| std::fs::write(path, bytes).unwrap());
    }
}

/// Index of the first event behind `index` with which a command begins.
fn next_command(day: &Day, index: usize) -> usize {
    let command = |index: usize| day.log[index].2.head.command;
    (index + 1..day.log.len()).find(|&at| command(at) != command(at - 1)).unwrap()
}

impl Rig {
    /// A process with the state of the one before, if there was one.
    fn drive(&self) -> Process {
        let mut process = Driver::new("feeds", self.launch(), self.data.path(), self.data.path());
        process.resume();
        process
    }

    /// The next process.
    fn relaunch(&mut self, feeds: Process) -> Process {
        drop(feeds);
        let mut feeds = self.drive();
        feeds.read(self.now);
        feeds
    }

    fn read_all(&mut self, feeds: &mut Process) {
        while feeds.read(self.now) {}
        self.pass(&mut feeds.service);
    }

    /// All packets that repair gives, by feed.
    fn repaired(&mut self, feeds: &mut Feeds<MemoryPort>, day: &Day) -> Vec<Packets> {
        let mut port = self.network.bind(SocketAddrV4::new(CLIENT, 0)).unwrap();
        let ask = |level: &LevelConfig| {
            let session = session_name(day.exchange.genesis(), level.level);
            let (mut packets, mut sequence) = (Vec::new(), 1);
            loop {
                let request = Header { session, sequence, count: 1_000 };
                port.send(level.feed.repair, |out| request.write(out));
                port.flush();
                self.now.0 += 100_000_000;
                feeds.send(self.now);
                let count = packets.len();
                port.receive(|datagram, _| packets.push(datagram.to_vec()));
                if packets.len() == count {
                    return packets;
                }
                sequence += u64::from(mold::parse(&packets[count]).unwrap().0.count);
            }
        };
        self.levels.iter().map(ask).collect()
    }
}

/// What subscribers heard of a run that never ended, and what it repairs.
fn undisturbed(day: &Day) -> (Vec<Packets>, Vec<Packets>) {
    let mut rig = Rig::new();
    let mut feeds = rig.start(day);
    feeds.caught_up(true);
    rig.apply(&mut feeds, &day.log);
    rig.pass(&mut feeds);
    let repaired = rig.repaired(&mut feeds, day);
    (rig.heard, repaired)
}

fn whole_day(seed: u64) -> Day {
    let mut day = open(seed);
    (0..4_000).for_each(|_| day.step());
    end(&mut day);
    day
}

/// A process that has sent the day's first messages, and the whole day in the log.
fn begin(rig: &mut Rig, day: &Day) -> (Venue, Process) {
    let mut venue = Venue::open(rig, "2026-03-06", day);
    let begun = next_command(day, 20);
    venue.write(&day.log[..begun]);
    let mut feeds = rig.drive();
    rig.read_all(&mut feeds);
    assert_eq!(feeds.service.resumed, Seq(0));
    venue.write(&day.log[begun..]);
    (venue, feeds)
}

#[test]
fn a_run_goes_on_where_the_one_before_ended() {
    for seed in 1..=2 {
        println!("seed {seed}");
        let day = whole_day(seed);
        let (heard, repaired) = undisturbed(&day);
        let (mut rig, mut random) = (Rig::new(), SplitMix64::new(seed));
        let (_venue, mut feeds) = begin(&mut rig, &day);
        let (mut resumed, mut is_left) = (Seq(0), true);
        while is_left {
            // A batch ends anywhere, also within a command.
            for _ in 0..=random.draw() % 8 {
                is_left = feeds.read(rig.now);
            }
            match random.draw() % 3 {
                0 => rig.pass(&mut feeds.service),
                1 => _ = feeds.service.send(rig.now),
                _ => {}
            }
            feeds.save_last();
            if random.draw() % 2 == 0 {
                // It is killed later.
                feeds.read(rig.now);
                rig.pass(&mut feeds.service);
            }
            feeds = rig.relaunch(feeds);
            assert!(
                feeds.service.resumed >= resumed,
                "{:?} behind {resumed:?}",
                feeds.service.resumed
            );
            resumed = feeds.service.resumed;
            assert_ne!(resumed, Seq(0), "the state was taken");
        }
        rig.read_all(&mut feeds);
        if seed == 1 {
            assert_layout("feeds", &feeds.service.save(true).unwrap());
        }
        assert!(rig.subscribers.iter().all(FeedHandler::finished));
        assert!(rig.heard == heard, "the same messages under the same numbers");
        let counters = rig.subscribers.iter().map(FeedHandler::counters);
        assert_eq!(counters.map(|c| c.lost + c.gaps).sum::<u64>(), 0, "nothing was missing");
        assert!(rig.repaired(&mut feeds.service, &day) == repaired, "the same repair");
    }
}

#[test]
fn a_state_that_does_not_fit_is_not_taken() {
    let day = whole_day(4);
    let (heard, repaired) = undisturbed(&day);
    let damage = |rig: &mut Rig| {
        let path = rig.data.path().join("private/feeds.state");
        let mut bytes = std::fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(&path, bytes).unwrap();
    };
    let changes: [(&str, Change<'_>); 3] = [
        ("damaged", &damage),
        ("another length of the history", &|rig| rig.levels[1].repair_messages *= 2),
        ("another feed in this place", &|rig| rig.levels.swap(0, 1)),
    ];
    for (name, change) in changes {
        let mut rig = Rig::new();
        let (_venue, mut feeds) = begin(&mut rig, &day);
        (0..20).for_each(|_| _ = feeds.read(rig.now));
        rig.pass(&mut feeds.service);
        feeds.save_last();
        // Before the ports are free.
        change(&mut rig);
        drop(feeds);
        let mut feeds = rig.drive();
        rig.read_all(&mut feeds);
        assert_eq!(feeds.service.resumed, Seq(0), "{name}");
        assert!(rig.heard == heard, "{name}: the same messages");
        rig.levels.sort_by_key(|level| level.level);
        assert!(rig.repaired(&mut feeds.service, &day) == repaired, "{name}: the same repair");
    }
}

/// Such as behind a day that is over when the next one is of a newer release.
#[test]
fn a_run_without_a_place_in_the_log_ends_and_saves_nothing() {
    let rig = Rig::new();
    let mut feeds = rig.drive();
    feeds.service.begin_sessions(open(1).exchange.genesis(), false);
    feeds.save_last();
    assert!(!rig.data.path().join("private").exists());
}

/// The lines would leave out what only the log has.
#[test]
fn a_state_without_unsent_messages_is_not_taken() {
    let day = whole_day(4);
    for (sent, is_taken) in [(None, true), (Some(100), false)] {
        let mut rig = Rig::new();
        rig.levels[1].repair_messages = 2_000;
        let (_venue, mut feeds) = begin(&mut rig, &day);
        rig.read_all(&mut feeds);
        feeds.save_last();
        if let Some(sent) = sent {
            let session = session_name(day.exchange.genesis(), FeedLevel::Two);
            Marks::new(rig.data.path()).write(FeedLevel::Two, session, sent, rig.now);
        }
        let feeds = rig.relaunch(feeds);
        assert_eq!(feeds.service.resumed > Seq(0), is_taken, "{sent:?}");
    }
}

#[test]
fn a_state_with_lost_events_is_not_taken() {
    let day = whole_day(5);
    let (kept, read) =
        (next_command(&day, day.log.len() / 4), next_command(&day, day.log.len() / 2));
    let mut rig = Rig::new();
    let mut venue = Venue::open(&rig, "2026-03-06", &day);
    venue.write(&day.log[..kept]);
    let archive = venue.archive();
    venue.write(&day.log[kept..read]);
    let mut feeds = rig.drive();
    rig.read_all(&mut feeds);
    feeds.save_last();
    venue.lose_memory(archive);

    let mut feeds = rig.relaunch(feeds);
    assert_eq!(feeds.service.resumed, day.log[read - 1].0, "they may still come back");
    // The exchange gives the day up.
    let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
    let mut next = Venue::open(&rig, "2026-03-07", &day);
    next.write(&day.log[..1]);
    while feeds.read(rig.now) {}
    let mut fresh = Rig::new();
    let mut expected = fresh.start(&day);
    expected.caught_up(true);
    fresh.apply(&mut expected, &day.log[..kept]);
    expected.caught_up(true);
    fresh.pass(&mut expected);
    let mut ends = BTreeSet::new();
    while line.receive(|datagram, _| {
        if let Ok((Header { sequence, .. }, mold::Packet::EndOfSession)) = mold::parse(datagram) {
            ends.insert(sequence);
        }
    }) > 0
    {}
    assert_eq!(ends, BTreeSet::from([fresh.heard[1].len() as u64 + 1]));
}
