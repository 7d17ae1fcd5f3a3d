//! The client in Rust that test_kit.py commands.

use rialto_client::clock::{Clock, SystemClock};
use rialto_client::net::UdpPort;
use rialto_client::types::*;
use rialto_client::wire::ouch::SelfMatch;
use rialto_client::{Error, Event, Feed, Lifetime, Order, Session, settings};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

struct Driver {
    session: Session<UdpPort>,
    feed: Option<Feed<UdpPort>>,
    clock: SystemClock,
}

impl Driver {
    /// Polls once. Returns the letter of a report about `urn`, if it is one of `letters`.
    fn poll(&mut self, urn: Urn, letters: &[u8]) -> Option<u8> {
        let (now, mut found) = (self.clock.now(), None);
        self.session.poll(now, |event| {
            if let Event::Report(update) = event {
                let (letter, _, of) = update.report.head();
                found = found.or((of == urn && letters.contains(&letter)).then_some(letter));
            }
        });
        self.feed.iter_mut().for_each(|feed| _ = feed.poll(now, |_| {}));
        found
    }

    fn answer(&mut self, urn: Urn, letters: &[u8]) -> u8 {
        self.session.flush(self.clock.now());
        std::iter::repeat_with(|| self.poll(urn, letters)).flatten().next().unwrap()
    }

    fn obey(&mut self, words: &[&str]) -> Result<String, Error> {
        let number = |at: usize| words[at].parse::<u32>().unwrap();
        let symbol = Symbol::new(words[1]).unwrap();
        let mut said = Vec::new();
        match words[0] {
            "order" => {
                let (side, until, flags) = (words[2].as_bytes()[0], number(6), number(9));
                let mut order = Order::new(Side::of_order(side).unwrap(), symbol, number(3))
                    .limit(Price(number(4)));
                order = order.hidden(flags & 1 != 0).post_only(flags & 2 != 0);
                order = order.origin(Origin {
                    client_id: LongText::new("a long id").unwrap(),
                    key: LongText::new("kit").unwrap(),
                });
                order = ShortMark::from_letter(side).map_or(order, |mark| order.short(mark));
                order = SelfMatch::from_letter(number(10) as u8)
                    .map_or(order, |mode| order.self_match(mode).self_match_group(Alpha(*b"KT")));
                order = if number(7) > 0 { order.peak(number(7)) } else { order };
                order = if number(8) > 0 { order.stop(Price(number(8))) } else { order };
                let date = gregorian::days_of_number(until.into());
                use Lifetime::*;
                let lasting = date.map_or(TillCanceled, |days| Date(days as u32));
                let all = [Day, Immediate, FillOrKill, Seconds(until), lasting, OnOpen, OnClose];
                order = if number(5) > 0 { order.lifetime(all[number(5) as usize]) } else { order };
                let urn = self.session.enter(&order)?.urn;
                said.push(if self.answer(urn, b"AJ") == b'A' { urn.0 } else { 0 }.to_string());
            }
            "replace" => {
                let urn = self.session.replace(Urn(number(1)), number(2), Price(number(3)))?.urn;
                self.answer(urn, b"U");
            }
            "cancel" => {
                _ = self
                    .session
                    .cancel(Urn(number(1)), 0)
                    .map(|_| self.answer(Urn(number(1)), b"C"))?
            }
            "chase" => {
                let urn = self.session.enter(&Order::buy(symbol, 100).limit(Price(10_0000)))?.urn;
                let mut first = None;
                while first.is_none() {
                    self.session.poll(self.clock.now(), |event| {
                        if let Event::Report(update) = event {
                            first = first
                                .or(update.order.filter(|it| it.urn == urn && it.executed.0 > 0));
                        }
                    });
                }
                let seen = first.unwrap();
                let sent =
                    self.session.replace_from(urn, seen.executed, seen.open.0, Price(10_0100))?;
                self.answer(sent.urn, b"U");
            }
            "symbols" => {
                if let Ok(it) = self.feed.as_ref().unwrap().symbol(self.clock.now(), symbol) {
                    said.push(format!("{} {}", it.round_lot, char::from(it.state)));
                }
            }
            "allowance" => {
                let broker = &self.session;
                let told = broker.allowance().unwrap();
                let limits = [told.rate, told.burst, told.wait_max_ms, told.is_limited.into()];
                said.push(broker.free().to_string());
                said.extend(limits.map(|limit| limit.to_string()));
            }
            "opening" => self.session.set_opening(symbol, number(2).into()),
            "state" => {
                said.push(self.session.shares(symbol).to_string());
                let letter = |side: Side| char::from(side.letter());
                said.extend(self.session.orders().live().map(|it| {
                    format!("{}:{}:{}#{}", letter(it.side), it.open.0, it.price.0, it.urn.0)
                }));
                for side in [Side::Buy, Side::Sell] {
                    let levels = self
                        .feed
                        .as_ref()
                        .unwrap()
                        .levels(self.clock.now(), symbol, side)
                        .into_iter()
                        .flatten();
                    said.extend(
                        levels.map(|it| {
                            format!("book{}:{}:{}", letter(side), it.quantity, it.price.0)
                        }),
                    );
                }
            }
            _ => {
                let (order, mut due) = (
                    Order::buy(symbol, 1).limit(Price(100)).lifetime(Lifetime::Immediate),
                    self.clock.now(),
                );
                for _ in 0..number(2) {
                    due = due.plus(number(3).into());
                    while self.clock.now() < due {
                        self.poll(Urn(0), b"");
                    }
                    let urn = self.session.enter(&order)?.urn;
                    self.answer(urn, b"A");
                    said.push(self.clock.now().since(due).to_string());
                }
            }
        }
        Ok(said.join(" "))
    }
}

fn main() -> Result<(), Error> {
    let it: Vec<String> = std::env::args().collect();
    let feed = (it.len() > 4)
        .then(|| Feed::join(&settings::feed(&it[4], &it[5], &it[6], None)?, None))
        .transpose()?;
    let mut driver = Driver {
        session: Session::open(rialto_client::broker::BrokerConfig {
            cancel_on_disconnect: false,
            keep_unsettled: true,
            ..settings::session(&it[1], &it[2], &it[3])?
        })?,
        feed,
        clock: SystemClock::new(),
    };
    let (sender, lines) = channel();
    std::thread::spawn(move || {
        std::io::stdin().lines().try_for_each(|line| sender.send(line.unwrap()))
    });
    while driver.session.ready().is_err() {
        driver.poll(Urn(0), b"");
    }
    println!("ready");
    loop {
        match lines.recv_timeout(Duration::from_millis(2)) {
            Ok(line) => println!("{}", driver.obey(&line.split(' ').collect::<Vec<_>>())?),
            Err(RecvTimeoutError::Timeout) => _ = driver.poll(Urn(0), b""),
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}
