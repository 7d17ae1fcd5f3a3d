//! The choice of numbers as a table. `fix/tests.rs` tries it with an engine, under faults.

use super::Doubt::*;
use super::Start::*;
use super::*;
use crate::protocols::gateways::fix::Version;

/// Tuesday, 2026-03-03.
const TODAY: u32 = 32 * 20_515 + 1;
const BEGAN: Nanos = Nanos(1_000 * SECOND);
const NOW: Nanos = Nanos(1_010 * SECOND);

/// A host of a cluster has sent 50 messages today, and has heard 20. The client has confirmed 5 of 8 reports after its message 15.
/// It comes back with its next number.
struct Case {
    logon: Logon,
    login: Login,
    host: Host,
    can_note: bool,
    stored: Option<Stored>,
    noted: Option<Noted>,
}

impl Case {
    fn new() -> Case {
        let confirmed = Mark { reported: 5, received: 15 };
        let state = SequenceState { run: 7, day: TODAY, last_sent: 50, reported: 8, confirmed };
        let counts = Counts { state, received: 20, parent: 6, boot: 1, ..Counts::default() };
        let logon = Logon {
            version: Version::Fix44,
            client: "A".into(),
            venue: "V".into(),
            user: None,
            password: String::new(),
            number: 21,
            interval: 30,
            resets: false,
            next_expected: None,
            is_test: false,
            cancel_on_disconnect: None,
            fault: None,
        };
        Case {
            logon,
            login: crate::protocols::gateways::tests::login(),
            host: Host {
                is_cluster: true,
                alone_since: None,
                boot: 1,
                currency: "USD".into(),
                next_opening: None,
            },
            can_note: true,
            stored: Some(Stored { time: NOW, counts }),
            noted: Some(Noted { time: NOW, state }),
        }
    }

    fn number(&mut self, number: u64) -> &mut Case {
        self.logon.number = number;
        self
    }

    /// The numbers began so many days ago, and were last used 30 s ago, before today began.
    fn days_old(&mut self, days: u32) -> &mut Case {
        self.file().state.day -= 32 * days;
        self.note().day -= 32 * days;
        self.stored.as_mut().unwrap().time = Nanos(980 * SECOND);
        self.noted.as_mut().unwrap().time = Nanos(980 * SECOND);
        self
    }

    fn unknown(&mut self) -> &mut Case {
        (self.stored, self.noted) = (None, None);
        self
    }

    fn complains(&mut self, text: &str) -> &mut Case {
        take_complaint(text, self.file());
        self
    }

    fn file(&mut self) -> &mut Counts {
        &mut self.stored.as_mut().unwrap().counts
    }

    fn note(&mut self) -> &mut SequenceState {
        &mut self.noted.as_mut().unwrap().state
    }

    fn choose(&self) -> (Start, Counts) {
        let facts = Facts {
            logon: &self.logon,
            login: &self.login,
            host: &self.host,
            can_note: self.can_note,
            stored: self.stored,
            noted: self.noted,
            first_position: 0,
            last_position: 8,
            kept_since: BEGAN,
            today: TODAY,
            today_began: BEGAN,
            now: NOW,
        };
        facts.choose()
    }
}

/// `expected`: our Logon's number, the client's number that we expect, its last stale one, and the next report.
#[track_caller]
fn check(what: &str, change: fn(&mut Case), start: Start, expected: [u64; 4]) {
    let mut case = Case::new();
    change(&mut case);
    let (chosen, Counts { state, received, doubtful, .. }) = case.choose();
    let numbers = [state.last_sent + 1, received + 1, doubtful, state.reported as u64 + 1];
    assert_eq!((chosen, numbers), (start, expected), "{what}");
}

#[test]
#[rustfmt::skip]
fn a_whole_file_continues() {
    let same = [51, 21, 0, 9];
    check("a reconnect", |_| {}, Continue, same);
    check("queued orders", |c| _ = c.number(30), Continue, same);
    check("lost numbers, which are refused", |c| _ = c.number(1), Continue, same);
    check("the client lacks messages", |c| c.logon.next_expected = Some(40), Continue, same);
    check("our note is under way", |c| c.note().run = 6, Continue, same);
    check("a file of release 0.3", |c| c.file().boot = 0, Continue, same);
    check("the next day", |c| _ = c.days_old(1), Continue, same);
    check("a night on one machine", |c| c.days_old(1).number(30).host.is_cluster = false, Continue, same);
    check("a night with one leader", |c| c.days_old(1).number(30).host.alone_since = Some(Nanos(1)), Continue, same);
    check("1 within the week", |c| c.days_old(2).number(1).login.is_weekly = true, Continue, same);
}

#[test]
#[rustfmt::skip]
fn numbers_begin_at_one() {
    let new = [1, 1, 0, 1];
    check("141=Y", |c| c.number(1).logon.resets = true, Reset, new);
    check("reset_on_logon", |c| c.number(1).login.reset_on_logon = true, Reset, new);
    check("a new login", |c| _ = c.unknown().number(1), Reset, new);
    check("a new login after failed attempts", |c| _ = c.unknown().number(4), Reset, new);
    check("a lower number on the next day", |c| _ = c.days_old(1).number(3), Reset, new);
    check("789=1 on the next day", |c| c.days_old(1).logon.next_expected = Some(1), Reset, new);
    check("the next week", |c| c.days_old(3).number(1).login.is_weekly = true, Reset, new);
    check("no replay", |c| c.days_old(1).number(1).login.replay_on_reset = false, Reset, [1, 1, 0, 6]);
    check("its schedule ends within our day", |c| c.number(3).file().state.day -= 32, Reset, [1, 1, 2, 1]);
}

#[test]
#[rustfmt::skip]
fn each_doubt_leads_to_a_takeover() {
    check("a new host", |c| c.stored = None, TakeOver(NoFile), [1_051, 16, 20, 6]);
    check("a new host, no notes", |c| c.unknown().can_note = false, TakeOver(NoFile), [1_009, 1, 20, 1]);
    check("a failover and back", |c| c.note().run = 8, TakeOver(ServedElsewhere), [1_051, 16, 20, 6]);
    check("a power cut", |c| c.host.boot = 2, TakeOver(Rebooted), [1_051, 16, 20, 6]);
    check("an older file", |c| c.note().last_sent = 70, TakeOver(FileIsCut), [1_071, 16, 20, 6]);
    let ahead = TakeOver(ClientIsAhead);
    check("789 is higher", |c| c.logon.next_expected = Some(60), ahead, [60, 16, 20, 6]);
    check("a named gap", |c| _ = c.complains("too low, expecting 5000"), ahead, [6_001, 16, 20, 6]);
    check("two guesses", |c| _ = c.complains("too low").complains("too low"), ahead, [3_051, 16, 20, 6]);
    let perhaps = TakeOver(PerhapsServedElsewhere);
    check("a gap after the close", |c| c.number(30).can_note = false, perhaps, [1_051, 16, 29, 6]);
    check("a reset after the close", |c| c.number(3).can_note = false, perhaps, [1_051, 1, 2, 6]);
    check("a night with a new leader", |c| c.days_old(1).number(30).host.alone_since = Some(BEGAN), perhaps, [1_053, 16, 29, 6]);
}
