//! The hub: makes each message once, and gives it to all who lack it.

use super::channel::{Channel, Known, Request};
use super::messages::{self, News};
use super::outbox::Outbox;
use crate::web::http::Problem;
use crate::web::market::MarketData;
use axum::extract::ws::Utf8Bytes;
use axum::http::StatusCode;
use rialto_base::types::Seq;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

/// Each tick has a round of messages. News and subscriptions cause further ones.
const TICK: Duration = Duration::from_millis(100);
/// After a round, no further one comes for so many times as long as it took. So with many clients only the ticks are left.
const REST_FACTOR: u32 = 20;
/// How long it waits after a panic: the same clients may cause the next one.
const AFTER_PANIC: Duration = Duration::from_secs(5);
/// Channels of a connection at most.
const SUBSCRIPTIONS_MAX: usize = 200;

/// What a client knows of its channels; `None` = nothing yet.
type Subscriptions = BTreeMap<Channel, Subscription>;

#[derive(Clone, Default, Debug)]
struct Subscription {
    known: Option<Known>,
    /// The first of the channel's periods that no message has used; `None` = there was none since it was subscribed.
    unused: Option<u64>,
}

impl Subscription {
    /// Each period allows one message, and a few may be sent ahead. On a busy channel all are due at the same ticks, so that they
    /// share messages; who was not ready then, at the next one.
    fn is_due(&self, channel: Channel, tick: u64) -> bool {
        self.unused.is_none_or(|unused| unused < tick / channel.period() + channel.burst())
    }

    fn note_message(&mut self, channel: Channel, tick: u64, known: Known) {
        self.unused = Some(self.unused.unwrap_or(0).max(tick / channel.period()) + 1);
        self.known = Some(known);
    }
}

/// One connection.
pub struct Client {
    /// What it is to be sent.
    pub outbox: Arc<Outbox>,
    subscriptions: Mutex<Subscriptions>,
    subscribed: Arc<Notify>,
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
                subscriptions.insert(channel, Subscription { known, unused: None });
                self.subscribed.notify_one();
            }
        }
        Ok(())
    }
}

/// All clients of a listener.
#[derive(Default)]
pub struct Hub {
    clients: Mutex<Vec<Weak<Client>>>,
    /// A client waits for the first message of a channel.
    subscribed: Arc<Notify>,
}

/// What one round makes: the same for all who know the same.
type Made = BTreeMap<(Channel, bool, Option<Known>), Option<(Known, Vec<Utf8Bytes>)>>;

impl Hub {
    /// Starts its task, which ends with the runtime.
    pub fn start(data: MarketData) -> Arc<Hub> {
        let hub = Arc::new(Hub::default());
        tokio::spawn(hub.clone().run(data));
        hub
    }

    async fn run(self: Arc<Hub>, data: MarketData) {
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut day, mut tick) = (None, 0u64);
        let (mut news, mut rested) = (None, Instant::now());
        loop {
            tokio::select! {
                biased;
                _ = ticks.tick() => tick += 1,
                () = self.await_reason(&mut news, rested) => {}
            }
            if self.clients().is_empty() {
                news = None;
            } else {
                news.get_or_insert_with(|| data.live.news()).mark_unchanged();
            }
            let began = Instant::now();
            if catch_unwind(AssertUnwindSafe(|| self.round(&data, &mut day, tick))).is_err() {
                tracing::error!("the streams stopped (error above): they continue in 5 s");
                tokio::time::sleep(AFTER_PANIC).await;
                continue;
            }
            rested = began + began.elapsed() * REST_FACTOR;
        }
    }

    /// Waits for news or a subscription, and until the hub has `rested`.
    async fn await_reason(&self, news: &mut Option<watch::Receiver<Seq>>, rested: Instant) {
        tokio::select! {
            Some(Ok(())) = async { Some(news.as_mut()?.changed().await) } => {}
            () = self.subscribed.notified() => {}
        }
        // Also a timer that has expired would wait for the next millisecond.
        if Instant::now() < rested {
            sleep_until(rested).await;
        }
    }

    /// A new client without channels. It is forgotten when the last copy is dropped.
    pub fn connect(&self, outbox: Arc<Outbox>) -> Arc<Client> {
        let subscribed = self.subscribed.clone();
        let client = Arc::new(Client { outbox, subscriptions: Mutex::default(), subscribed });
        self.clients().push(Arc::downgrade(&client));
        client
    }

    fn clients(&self) -> MutexGuard<'_, Vec<Weak<Client>>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// One round during the tick of this `number`. `day`: that of the round before, if somebody was there.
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
                    let first = subscription.unused.is_none();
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
                let key = (*channel, subscription.unused.is_none(), subscription.known.clone());
                if let Some(Some((known, new))) = made.get(&key) {
                    texts.extend(new.iter().cloned());
                    subscription.note_message(*channel, number, known.clone());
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
