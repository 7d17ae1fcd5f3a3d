//! A connection's place among the streams: at which hub, and with how many price levels, as its viewer is entitled.

use super::channel::Request;
use super::hub::{Client, Hub};
use super::{Outbox, PrivateStream};
use crate::web::entitlements::Viewer;
use crate::web::http::Problem;
use crate::web::market::MarketData;
use std::sync::Arc;

/// The hubs of a listener.
#[derive(Clone)]
pub struct Hubs {
    now: Arc<Hub>,
    delayed: Arc<Hub>,
}

impl Hubs {
    /// Starts their tasks, which end with the runtime.
    pub fn start(data: &MarketData) -> Hubs {
        let delayed = MarketData { live: data.delayed.clone(), ..data.clone() };
        Hubs { now: Hub::start(data.clone()), delayed: Hub::start(delayed) }
    }

    fn of(&self, viewer: &Viewer) -> &Hub {
        if viewer.entitled().delayed { &self.delayed } else { &self.now }
    }
}

/// The place of one connection.
pub struct Seat<'a> {
    data: &'a MarketData,
    hubs: &'a Hubs,
    /// Who opened the connection.
    opener: Viewer,
    /// Who looks now: the opener, or who has logged in since.
    viewer: Viewer,
    /// Key of the login.
    key: Option<Arc<str>>,
    client: Arc<Client>,
}

impl<'a> Seat<'a> {
    /// Connects `opener`, without channels.
    pub fn new(data: &'a MarketData, hubs: &'a Hubs, opener: Viewer) -> Seat<'a> {
        let client = hubs.of(&opener).connect(Arc::default());
        Seat { data, hubs, viewer: opener.clone(), opener, key: None, client }
    }

    /// What the client is to be sent.
    pub fn outbox(&self) -> &Arc<Outbox> {
        &self.client.outbox
    }

    /// Whose level the client has now.
    pub fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    /// Carries out a request. `private` takes those that market data does not know.
    pub fn take(
        &mut self,
        text: &str,
        private: Option<&mut (dyn PrivateStream + 'static)>,
    ) -> Result<(), Problem> {
        let value: serde_json::Value = serde_json::from_str(text)
            .map_err(|error| Problem::bad_request(format!("a message must be JSON: {error}")))?;
        let Some(request) = Request::of(&value)? else {
            let Some(private) = private else { return Err(Request::unknown(&value)) };
            let answer = private.request(&value);
            self.change_viewer(private.key());
            return answer.unwrap_or_else(|| Err(Request::unknown(&value)));
        };
        if let Some(symbol) = request.symbol() {
            self.data.read_symbol(&symbol.text(), |_, _| ()).or_else(|problem| {
                match problem.code {
                    // It may come with the first day.
                    "no_day" => Ok(()),
                    _ => Err(problem),
                }
            })?;
        }
        let seen = self.viewer.entitled().level;
        self.client.take(match request {
            Request::Unsubscribe(channel) => Request::Unsubscribe(channel.seen_at(seen)),
            Request::Subscribe(channel, known) => {
                let channel = channel.seen_at(seen);
                if let Some(level) = channel.level() {
                    self.viewer.take(level)?;
                }
                Request::Subscribe(channel, known)
            }
        })
    }

    /// After a login with `key` the channels begin anew, if it may see more or less.
    fn change_viewer(&mut self, key: Option<Arc<str>>) {
        if key == self.key {
            return;
        }
        let viewer = match &key {
            Some(key) => self.data.door.viewer(Some(&**key)),
            None => self.opener.clone(),
        };
        if viewer.entitled() != self.viewer.entitled() {
            let client = self.hubs.of(&viewer).connect(self.client.outbox.clone());
            for channel in self.client.channels() {
                let channel = channel.seen_at(viewer.entitled().level);
                // Not more than there were: none is refused.
                let _ = client.take(Request::Subscribe(channel, None));
            }
            self.client = client;
        }
        (self.viewer, self.key) = (viewer, key);
    }
}
