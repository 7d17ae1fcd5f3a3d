//! The hub: makes each message once, and gives it to all who lack it.

use super::channel::{Channel, Known, Request};
use super::messages::{self, News};
use super::outbox::Outbox;
use crate::web::http::Problem;
use crate::web::market::MarketData;
use axum::extract::ws::Utf8Bytes;
use axum::http::StatusCode;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

/// Pause between two rounds of messages.
const TICK: Duration = Duration::from_millis(100);
/// How long it waits after a panic: the same clients may cause the next one.
const AFTER_PANIC: Duration = Duration::from_secs(5);
/// Channels of a connection at most.
const SUBSCRIPTIONS_MAX: usize = 200;

/// What a client knows of its channels; `None` = nothing yet.
type Subscriptions = BTreeMap<Channel, Subscription>;

#[derive(Clone, Default, Debug)]
struct Subscription {
    known: Option<Known>,
    /// Round of the last message; `None` = there was none since it was subscribed.
    told: Option<u64>,
}

impl Subscription {
    /// All are due at the same rounds, so that they share messages; who was not ready then, at the next one.
    fn is_due(&self, channel: Channel, round: u64) -> bool {
        self.told.is_none_or(|told| round / channel.period() > told / channel.period())
    }
}

/// One connection.
pub struct Client {
    /// What it is to be sent.
    pub outbox: Arc<Outbox>,
    subscriptions: Mutex<Subscriptions>,
}

impl Client {
    fn subscriptions(&self) -> MutexGuard<'_, Subscriptions> {
        self.subscriptions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What it has subscribed.
    pub fn channels(&self) -> Vec<Channel> {
        self.subscriptions().keys().copied().collect()
    }

    /// Carries out a request; the first message comes with the hub's next round.
    pub fn take(&self, request: Request) -> Result<(), Problem> {
        let mut subscriptions = self.subscriptions();
        match request {
            Request::Unsubscribe(channel) => {
                subscriptions.remove(&channel);
            }
            Request::Subscribe(channel, known) => {
                if subscriptions.len() >= SUBSCRIPTIONS_MAX && !subscriptions.contains_key(&channel)
                {
                    let detail = format!("a connection has at most {SUBSCRIPTIONS_MAX} channels");
                    let status = StatusCode::TOO_MANY_REQUESTS;
                    return Err(Problem::new(status, "too_many_channels", detail));
                }
                subscriptions.insert(channel, Subscription { known, told: None });
            }
        }
        Ok(())
    }
}

/// All clients of a listener.
#[derive(Default)]
pub struct Hub {
    clients: Mutex<Vec<Weak<Client>>>,
}

/// What one round makes: the same for all who know the same.
type Made = BTreeMap<(Channel, bool, Option<Known>), Option<(Known, Vec<Utf8Bytes>)>>;

impl Hub {
    /// Starts its task, which ends with the runtime.
    pub fn start(data: MarketData) -> Arc<Hub> {
        let hub = Arc::new(Hub::default());
        let of_task = hub.clone();
        tokio::spawn(async move {
            let mut ticks = interval(TICK);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let (mut day, mut number) = (None, 0u64);
            loop {
                ticks.tick().await;
                let round = AssertUnwindSafe(|| of_task.round(&data, &mut day, number));
                if catch_unwind(round).is_err() {
                    tracing::error!("the streams stopped (error above): they continue in 5 s");
                    tokio::time::sleep(AFTER_PANIC).await;
                }
                number += 1;
            }
        });
        hub
    }

    /// A new client without channels. It is forgotten when the last copy is dropped.
    pub fn connect(&self, outbox: Arc<Outbox>) -> Arc<Client> {
        let client = Arc::new(Client { outbox, subscriptions: Mutex::default() });
        self.clients().push(Arc::downgrade(&client));
        client
    }

    fn clients(&self) -> MutexGuard<'_, Vec<Weak<Client>>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// One round. `day`: that of the round before, if somebody was there.
    fn round(&self, data: &MarketData, day: &mut Option<String>, number: u64) {
        let mut clients = self.clients();
        clients.retain(|client| client.strong_count() > 0);
        if clients.is_empty() {
            // A day that begins now is no news for the next client, who may have a part of it already.
            *day = None;
            return;
        }
        // Another one is first each time, so that nobody always hears before the others.
        let first = number.wrapping_mul(7_919) as usize % clients.len();
        clients.rotate_left(first);
        let all: Vec<Arc<Client>> = clients.iter().filter_map(Weak::upgrade).collect();
        drop(clients);

        let ready: Vec<&Arc<Client>> =
            all.iter().filter(|client| client.outbox.is_empty()).collect();
        let today = data.live.read(|records| records.day().to_string());
        if let Some(new_day) =
            today.as_deref().filter(|today| day.as_deref().is_some_and(|day| day != *today))
        {
            let message = messages::day(new_day);
            for client in &all {
                // One each day: it need not be dropped for a client that reads slowly.
                client.outbox.keep(message.clone());
            }
        }
        *day = today;
        let mut made = Made::new();
        for client in &ready {
            for (channel, subscription) in &*client.subscriptions() {
                if subscription.is_due(*channel, number) {
                    let first = subscription.told.is_none();
                    made.insert((*channel, first, subscription.known.clone()), None);
                }
            }
        }
        let failed = make(data, day.as_deref(), &mut made);
        for client in ready {
            let mut texts = Vec::new();
            client.subscriptions().retain(|channel, subscription| {
                if !subscription.is_due(*channel, number) {
                    return true;
                }
                if failed.contains(channel) {
                    texts.push(messages::error(&channel_failed(*channel)));
                    return false;
                }
                let key = (*channel, subscription.told.is_none(), subscription.known.clone());
                if let Some(Some((known, new))) = made.get(&key) {
                    texts.extend(new.iter().cloned());
                    *subscription = Subscription { known: Some(known.clone()), told: Some(number) };
                }
                true
            });
            if !texts.is_empty() {
                client.outbox.put(texts);
            }
        }
    }
}

/// Ends a channel that panicked, for those who had it: the next round would do the same.
fn channel_failed(channel: Channel) -> Problem {
    let of = channel.symbol().map(|symbol| format!(" of {}", symbol.text())).unwrap_or_default();
    let detail =
        format!("the channel {}{of} failed here and has ended; subscribe again", channel.name());
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "failed", detail)
}

/// Fills in the messages of the day `today`; returns the channels for which that panicked.
fn make(data: &MarketData, today: Option<&str>, made: &mut Made) -> Vec<Channel> {
    let channels: Vec<Channel> = {
        let mut channels: Vec<Channel> = made.keys().map(|(channel, ..)| *channel).collect();
        channels.dedup();
        channels
    };
    let mut wanted = made.iter_mut().peekable();
    let mut failed = Vec::new();
    for channel in channels {
        let mut of_channel = Vec::new();
        while let Some(next) = wanted.next_if(|((of, ..), _)| *of == channel) {
            of_channel.push(next);
        }
        let make_them = || make_channel(data, today, channel, of_channel);
        if catch_unwind(AssertUnwindSafe(make_them)).is_err() {
            tracing::error!("the channel {channel:?} ended (error above)");
            failed.push(channel);
        }
    }
    failed
}

/// What is wanted of a channel, and its place for the messages.
type Wanted<'a> = (&'a (Channel, bool, Option<Known>), &'a mut Option<(Known, Vec<Utf8Bytes>)>);

/// Fills in a channel's messages. All are made at the same event, so that clients who knew different things know the
/// same afterwards.
fn make_channel(data: &MarketData, today: Option<&str>, channel: Channel, wanted: Vec<Wanted<'_>>) {
    #[cfg(test)]
    tests::panic_if_asked(channel);
    if channel == Channel::Status {
        let status = data.status();
        let known = Known { day: status.day.clone().unwrap_or_default(), seq: status.seq };
        let text = messages::status(&status);
        for (_, made) in wanted {
            *made = Some((known.clone(), vec![text.clone()]));
        }
        return;
    }
    let hours = data.live.hours();
    let news = data.live.read(|records| {
        if today != Some(&**records.day()) {
            // Another day began just now. Its snapshots have to come behind the message that says so.
            return None;
        }
        let known = Known { day: records.day().to_string(), seq: records.seq().0 };
        let news: Vec<Option<News>> = wanted
            .iter()
            .map(|((_, first, known), _)| {
                messages::news((records, &hours), channel, known.as_ref(), *first)
            })
            .collect();
        Some((known, news))
    });
    let Some((known, news)) = news.flatten() else { return };
    for ((_, made), news) in wanted.into_iter().zip(news) {
        let texts = news.map(|news| news.texts(channel, &known.day, known.seq));
        *made = texts.map(|texts| (known.clone(), texts));
    }
}

#[cfg(test)]
mod tests;
