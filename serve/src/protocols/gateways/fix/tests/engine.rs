//! A client that treats its numbers as a stock engine does, and an application that books what it is told.

use crate::protocols::gateways::fix::Version;
use crate::protocols::gateways::fix::message::{Body, Frame, Header, Message, Time, frame};
use rialto_base::types::Nanos;
use std::collections::{BTreeMap, BTreeSet};

/// What it does with its numbers.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Habit {
    Keeps,
    /// It keeps them, and its Logon has NextExpectedMsgSeqNum.
    SaysNextExpected,
    /// At each Logon, and then it sends again what has no answer.
    Resets,
    /// They begin at 1 each morning, without a word.
    Daily,
}

pub struct Engine {
    habit: Habit,
    /// To the gateway.
    pub output: Vec<u8>,
    /// `None` = not connected; false = not logged on.
    is_in: Option<bool>,
    /// By number - 1: the requests, with their time.
    sent: Vec<Option<(Body, Nanos)>>,
    expected: u64,
    early: BTreeMap<u64, Vec<u8>>,
    asked_up_to: u64,
    ids: u64,
    exec_ids: BTreeSet<String>,
    /// The first id of the day.
    today: u64,
    pub executions: BTreeSet<String>,
    pub refused: BTreeSet<String>,
    pub unanswered: BTreeMap<String, Body>,
    /// How often each rare thing has happened.
    pub seen: BTreeMap<&'static str, u64>,
}

impl Engine {
    pub fn new(habit: Habit) -> Engine {
        let (output, sent, early, exec_ids, executions, refused, unanswered, seen) =
            Default::default();
        Engine {
            habit,
            output,
            is_in: None,
            sent,
            expected: 1,
            early,
            asked_up_to: 0,
            ids: 0,
            exec_ids,
            today: 0,
            executions,
            refused,
            unanswered,
            seen,
        }
    }

    fn see(&mut self, what: &'static str) {
        *self.seen.entry(what).or_default() += 1;
    }

    fn write(&mut self, number: u64, first: Option<Nanos>, body: &Body, now: Nanos) {
        let header = Header { version: Version::Fix44, client: "V".into(), venue: "A".into() };
        header.write(number, now, first, body, &mut self.output);
    }

    fn say(&mut self, body: Body, now: Nanos) {
        self.sent.push(None);
        self.write(self.sent.len() as u64, None, &body, now);
    }

    /// Without a session it only gets a number.
    fn request(&mut self, body: Body, now: Nanos) {
        self.sent.push(Some((body.clone(), now)));
        if self.is_in == Some(true) {
            self.write(self.sent.len() as u64, None, &body, now);
        }
    }

    fn ask(&mut self, body: Body, now: Nanos) {
        if self.is_in == Some(true) || self.habit != Habit::Resets {
            self.ids += 1;
            let body = body.with(11, self.ids).with(60, Time(now));
            self.unanswered.insert(self.ids.to_string(), body.clone());
            self.request(body, now);
        }
    }

    pub fn order(&mut self, shares: u32, has_currency: bool, now: Nanos) {
        let body =
            Body::new('D').with(55, "ALPH").with(54, 1).with(40, 2).with(38, shares).with(44, 10);
        self.ask(body.with_some(15, has_currency.then_some("USD")), now);
    }

    pub fn cancel(&mut self, now: Nanos) {
        self.ask(Body::new('F').with(41, self.ids), now);
    }

    pub fn begin_day(&mut self) {
        self.today = self.ids + 1;
        if self.habit == Habit::Daily {
            (self.sent, self.expected, self.unanswered) = (Vec::new(), 1, BTreeMap::new());
        }
    }

    pub fn connect(&mut self, now: Nanos) {
        if self.habit == Habit::Resets {
            (self.sent, self.expected) = (Vec::new(), 1);
        }
        (self.is_in, self.output, self.early, self.asked_up_to) =
            (Some(false), Vec::new(), BTreeMap::new(), 0);
        let logon = Body::new('A')
            .with(98, 0)
            .with(108, 2)
            .with_some(141, (self.habit == Habit::Resets).then_some('Y'));
        self.say(
            logon.with_some(789, (self.habit == Habit::SaysNextExpected).then_some(self.expected)),
            now,
        );
    }

    pub fn disconnect(&mut self) {
        self.is_in = None;
    }

    /// The last message may be cut.
    pub fn receive(&mut self, mut bytes: &[u8], now: Nanos) {
        while let (Frame::Whole(message, size), Some(_)) = (frame(bytes), self.is_in) {
            self.sort(&message, &bytes[..size], now);
            bytes = &bytes[size..];
        }
    }

    fn sort(&mut self, message: &Message<'_>, bytes: &[u8], now: Nanos) {
        let number = message.number(34).unwrap();
        match message.kind() {
            "A" if number < self.expected => {
                self.see("too low");
                // Not every engine names the number.
                let text = format!(", expecting {}", self.expected).repeat(self.ids as usize % 2);
                self.say(Body::new('5').with(58, ("MsgSeqNum too low", text)), now);
                return self.disconnect();
            }
            "A" => {
                self.is_in = Some(true);
                if let Some(next) = message.number(789) {
                    self.asked_up_to = number;
                    self.send_again(next, now);
                }
                for mut body in self.unanswered.clone().into_values().filter(|_| message.flag(141))
                {
                    body.is_repeat = true;
                    self.request(body, now);
                }
            }
            "2" => self.send_again(message.number(7).unwrap(), now),
            _ => {}
        }
        assert!(number >= self.expected || message.flag(43), "{number} is too low");
        self.early.insert(number, bytes.into());
        while let Some(bytes) = self.early.remove(&self.expected) {
            let Frame::Whole(message, _) = frame(&bytes) else { unreachable!() };
            self.expected = message.number(36).unwrap_or(self.expected + 1);
            self.handle(&message, now);
        }
        self.early.retain(|number, _| *number > self.expected);
        if !self.early.is_empty() && self.expected > self.asked_up_to {
            self.asked_up_to = number;
            self.say(Body::new('2').with(7, self.expected).with(16, 0), now);
        }
    }

    fn send_again(&mut self, first: u64, now: Nanos) {
        for number in first..=self.sent.len() as u64 {
            let gap_fill = (Body::new('4').with(123, 'Y').with(36, number + 1), now);
            let (body, time) = self.sent[number as usize - 1].clone().unwrap_or(gap_fill);
            self.write(number, Some(time), &body, now);
        }
    }

    fn handle(&mut self, message: &Message<'_>, now: Nanos) {
        assert_ne!(message.kind(), "3", "{:?}", message.fields);
        if message.kind() == "1" {
            self.say(Body::new('0').with_copies(message, &[112]), now);
        }
        let id = message.get(11).or(message.get(379)).unwrap_or_default();
        self.unanswered.remove(id);
        let exec_id = message.get(17).filter(|id| *id != "0");
        let mut is_repeat = exec_id.is_some_and(|id| !self.exec_ids.insert(id.into()));
        match message.get(150) {
            Some("8") => is_repeat |= !self.refused.insert(id.into()),
            Some("I") => _ = self.unanswered.remove(message.get(41).unwrap_or_default()),
            Some("F") => self.executions.extend(exec_id.map(String::from)),
            _ => {}
        }
        assert!(
            !is_repeat || message.flag(43) || message.flag(97),
            "not marked: {:?}",
            message.fields
        );
        let is_late = !is_repeat
            && message.get(150) == Some("F")
            && id.parse().is_ok_and(|id: u64| id < self.today);
        for (what, is_so) in [
            ("repeat", is_repeat),
            ("stale", message.get(58).is_some_and(|why| why.ends_with("stale"))),
            ("of an earlier day", is_late),
        ] {
            if is_so {
                self.see(what);
            }
        }
    }
}
