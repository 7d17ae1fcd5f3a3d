//! Own orders and executions as they happen, on the stream that also has market data.
//!
//! After a login, `orders` tells first what is open and then each order that changed, whole; `executions` the newest
//! 50, then each new one, and again each that is busted. Nothing is dropped: the outbox closes a client that does not read.

use super::Trading;
use super::access::too_many;
use super::answers::{ExecutionAnswer, Names, OrderAnswer};
use super::keys::{Caller, Credentials, revoked, timestamp_text};
use crate::config::Role;
use crate::live::records::Records;
use crate::live::records::accounts::{Account, Execution, Filter, Order};
use crate::web::http::Problem;
use crate::web::market::stream::{Outbox, PrivateStream, PrivateStreams};
use axum::http::StatusCode;
use futures_util::future::BoxFuture;
use rialto_base::clock::Clock;
use rialto_base::types::*;
use serde::Serialize;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::task::AbortHandle;

/// Executions of the first message.
const FIRST_EXECUTIONS: usize = 50;
/// Entries of a message at most.
const ENTRIES_MAX: usize = 1_000;
/// Entries that are written before other clients get a turn.
const ENTRIES_PER_TURN: usize = 100;
const CHANNELS: [&str; 2] = ["orders", "executions"];

/// Private streams of a listener.
pub struct Streams(pub Arc<Trading>);

impl PrivateStreams for Streams {
    fn connect(&self, outbox: Arc<Outbox>) -> Box<dyn PrivateStream> {
        Box::new(Client { trading: self.0.clone(), outbox, caller: None, tasks: [None, None] })
    }
}

struct Client {
    trading: Arc<Trading>,
    outbox: Arc<Outbox>,
    caller: Option<Caller>,
    /// By channel.
    tasks: [Option<AbortHandle>; 2],
}

impl Drop for Client {
    fn drop(&mut self) {
        self.stop_all();
    }
}

impl PrivateStream for Client {
    fn request(&mut self, request: &Value) -> Option<Result<(), Problem>> {
        let op = request["op"].as_str()?;
        if op == "login" {
            return Some(self.login(request));
        }
        let channel = request["channel"].as_str()?;
        let channel = CHANNELS.iter().position(|known| *known == channel)?;
        match op {
            "subscribe" => Some(self.subscribe(channel, request)),
            "unsubscribe" => {
                self.tasks[channel].take().inspect(AbortHandle::abort);
                Some(Ok(()))
            }
            _ => None,
        }
    }

    fn key(&self) -> Option<Arc<str>> {
        self.caller.as_ref().map(|caller| caller.key.clone())
    }

    fn revoked(&self) -> BoxFuture<'static, ()> {
        Box::pin(revoked(self.caller.as_ref()))
    }
}

impl Client {
    fn stop_all(&mut self) {
        for task in &mut self.tasks {
            task.take().inspect(AbortHandle::abort);
        }
    }

    fn login(&mut self, request: &Value) -> Result<(), Problem> {
        let text = |name: &str| request[name].as_str().unwrap_or_default();
        let timestamp = timestamp_text(&request["timestamp"]);
        let credentials =
            Credentials { key: text("key"), timestamp: &timestamp, signature: text("signature") };
        // Whoever was logged in before hears no more, whatever comes of this.
        self.stop_all();
        self.caller = None;
        let signed = ("GET", "/v1/stream", &b""[..]);
        let caller = self.trading.keys.check(credentials, signed, self.trading.clock.wall())?;
        caller.needs(Role::Read)?;
        let (account, role) = (caller.shown_account(), caller.role.text());
        let answer = json!({ "type": "login", "account": account, "role": role });
        self.outbox.keep(answer.to_string().into());
        self.caller = Some(caller);
        Ok(())
    }

    fn subscribe(&mut self, channel: usize, request: &Value) -> Result<(), Problem> {
        let Some(caller) = &self.caller else {
            let detail =
                "log in first: {\"op\":\"login\",\"key\":...,\"timestamp\":...,\"signature\":...}";
            return Err(Problem::new(StatusCode::UNAUTHORIZED, "not_logged_in", detail));
        };
        // Its first message can have all open orders: it counts as a request for them does.
        let allowance = self.trading.keys.count(caller, self.trading.clock.now());
        if let Some(wait) = allowance.wait {
            return Err(too_many(wait));
        }
        let known = request["day"].as_str().zip(request["after"].as_u64());
        let known = known.map(|(day, seq)| (day.into(), Seq(seq)));
        let teller = Teller {
            trading: self.trading.clone(),
            outbox: self.outbox.clone(),
            account: caller.account,
            known,
        };
        let task = tokio::spawn(teller.run(channel));
        let old = self.tasks[channel].replace(task.abort_handle());
        old.inspect(AbortHandle::abort);
        Ok(())
    }
}

/// The task of one channel.
struct Teller {
    trading: Arc<Trading>,
    outbox: Arc<Outbox>,
    account: AccountName,
    /// Day, and the event through which the client knows everything.
    known: Option<(Arc<str>, Seq)>,
}

/// What a message holds. `Some` = it is the first, and replaces what the client knows; `true` = older entries are left out.
type News<T> = (Option<bool>, Vec<T>);

impl Teller {
    async fn run(mut self, channel: usize) {
        let mut news = self.trading.live.news();
        loop {
            news.borrow_and_update();
            match channel {
                0 => self.orders().await,
                _ => self.executions().await,
            }
            if news.changed().await.is_err() {
                return;
            }
        }
    }

    /// What is new of the account since the last message.
    fn read<T>(
        &mut self,
        look: impl FnOnce(&Account, Option<Seq>) -> News<T>,
    ) -> Option<(Arc<str>, Seq, News<T>)> {
        let known = self.known.clone();
        let found = self.trading.live.read(|records: &Records| {
            let account = records.accounts.account(self.account)?;
            let known = known.filter(|(day, _)| day == records.day()).map(|(_, seq)| seq);
            let behind = known.is_some_and(|seq| seq > records.seq());
            let news = if behind { (None, Vec::new()) } else { look(account, known) };
            Some((records.day().clone(), records.seq(), news, behind))
        });
        let (day, seq, news, behind) = found.flatten()?;
        // Records that are read again after a loss go on once they are where they were.
        if !behind {
            self.known = Some((day.clone(), seq));
        }
        Some((day, seq, news))
    }

    async fn orders(&mut self) {
        let news = self.read(|account, known| {
            match known.and_then(|seq| account.changed_after(seq).ok()) {
                Some(changed) => (None, changed),
                None => (Some(false), account.open_orders().copied().collect::<Vec<Order>>()),
            }
        });
        self.send("orders", news, OrderAnswer::new).await;
    }

    async fn executions(&mut self) {
        let newest = Filter {
            locate: None,
            start: Nanos(0),
            end: Nanos(u64::MAX),
            before: None,
            limit: FIRST_EXECUTIONS,
        };
        let news = self.read(|account, known| {
            let since = |seq| {
                let mut new = account.executed_after(seq).ok()?;
                for bust in account.busted_after(seq) {
                    new.extend(Some(account.execution_of(bust)?).filter(|old| old.seq <= seq));
                }
                Some(new)
            };
            match known.and_then(since) {
                Some(new) => (None, new),
                None => {
                    let page = account.executions(&newest);
                    (
                        Some(page.next.is_some()),
                        page.rows.into_iter().rev().collect::<Vec<Execution>>(),
                    )
                }
            }
        });
        self.send("executions", news, ExecutionAnswer::new).await;
    }

    async fn send<T, A: Serialize>(
        &self,
        channel: &str,
        news: Option<(Arc<str>, Seq, News<T>)>,
        answer: fn(&Names<'_>, &T) -> A,
    ) {
        let Some((day, Seq(seq), (first, entries))) = news else { return };
        if entries.is_empty() && first.is_none() {
            return;
        }
        let names = self.trading.live.read(|records| self.trading.names(records));
        // Another day begins just now: its first message follows.
        let Some(names) = names.filter(|names| names.day == day) else { return };
        let mut first = first;
        let mut rest = entries.as_slice();
        loop {
            let (now, later) = rest.split_at(rest.len().min(ENTRIES_MAX));
            let kind = if first.is_some() { "snapshot" } else { channel };
            // Who has only a part and comes back with its number must hear everything again.
            let seq = if later.is_empty() { seq } else { 0 };
            let more = if first == Some(true) { r#""more":true,"# } else { "" };
            let mut message = format!(
                r#"{{"type":"{kind}","channel":"{channel}","day":"{day}","seq":{seq},{more}"{channel}":["#
            );
            for (index, entry) in now.iter().enumerate() {
                if index > 0 {
                    message.push(',');
                }
                message += &serde_json::to_string(&answer(&names, entry)).expect("plain data");
                if (index + 1) % ENTRIES_PER_TURN == 0 {
                    tokio::task::yield_now().await;
                }
            }
            self.outbox.keep((message + "]}").into());
            (first, rest) = (None, later);
            if rest.is_empty() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Signed;
    use super::*;
    use crate::config::KeyConfig;

    const SECRET: &[u8] = b"0123456789abcdef";

    #[test]
    fn a_login_has_its_time_as_text_or_number() {
        let key = KeyConfig {
            id: "a".into(),
            secret: SECRET.into(),
            account: AccountName::new("A001").unwrap(),
            number: None,
            firm: Alpha::BLANK,
            role: Role::Read,
            entitled: Default::default(),
            capacity: Default::default(),
            firm_statements: false,
            gtc_lasts: false,
        };
        let dir = tempfile::tempdir().unwrap();
        let streams = Streams(Arc::new(Trading::without_day(dir.path(), &[key])));
        let now = streams.0.clock.wall().0 / 1_000_000_000;
        let timestamp = now.to_string();
        let (method, path, body) = ("GET", "/v1/stream", &b""[..]);
        let signature = Signed { timestamp: &timestamp, method, path, body }.signature(SECRET);
        let login = |timestamp: Value| {
            let mut stream = streams.connect(Arc::default());
            let request = json!({
                "op": "login", "key": "a", "timestamp": timestamp, "signature": signature,
            });
            stream.request(&request).unwrap().map_err(|problem| problem.code)
        };
        assert_eq!(login(json!(timestamp)), Ok(()));
        assert_eq!(login(json!(now)), Ok(()));
        assert_eq!(login(Value::Null), Err("bad_signature"));
    }
}
