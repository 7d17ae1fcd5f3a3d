//! A session and a feed on the caller's thread, with one queue of their events.

use crate::events::Item;
use crate::*;
use ::rialto_client::agent::{Agent, Parking};
use ::rialto_client::broker::Sent;
use ::rialto_client::clock::SystemClock;
use ::rialto_client::net::xdp::{ClientPorts, Errand};
use ::rialto_client::net::{AnyPort, Port, UdpPort, facing};
use ::rialto_client::settings::Tuning;
use ::rialto_client::subscriber::{FeedHandler, FeedOptions};
use ::rialto_client::wire::ouch::SelfMatch;
use ::rialto_client::wire::session::RefusedCode;
use ::rialto_client::{Event, Feed, Lifetime, Order, Session, Sheet, settings};
use std::collections::VecDeque;

/// Events for which memory is reserved. One poll can bring more, during a replay or a repair.
const EVENTS: usize = 8_192;
/// While so many events wait, the feed is not read. What its sockets drop meanwhile comes by repair.
const FEED_BACKLOG: usize = 1_024;
/// While events wait, the network is polled once in this time, and not for each of them.
const BACKLOG_POLL_NS: u64 = 100_000;
/// Longest sleep, and the time between two duty cycles of AF_XDP's errand.
const MILLISECOND: u64 = 1_000_000;
/// How long a logoff is waited for.
const LOGOFF_NS: u64 = 1_000_000_000;

/// A session, a feed, or both.
pub struct rialto_client {
    session: Option<Session<AnyPort>>,
    feed: Option<Feed<AnyPort>>,
    /// With the time of its next duty cycle.
    errand: Option<(Errand, Nanos)>,
    pub(crate) clock: SystemClock,
    pub(crate) fds: Vec<c_int>,
    parking: Parking,
    events: VecDeque<Item>,
    polled: Nanos,
    pub(crate) last: Option<Item>,
    /// `rialto_get_orders` was called since the last poll, so the caller has seen what the waiting events do.
    pub(crate) has_listed_orders: bool,
    pub(crate) has_panicked: bool,
    /// Those of the sheet.
    pub(crate) accounts: AccountNumbers,
}

impl rialto_client {
    pub(crate) unsafe fn open(given: &rialto_config) -> Result<rialto_client, Error> {
        // SAFETY: each text is NULL, or ends with NUL.
        let (optional, text) =
            (|it, what| unsafe { optional(it, what) }, |it, what| unsafe { text(it, what) });
        if given.flags & !(RIALTO_CANCEL_ON_DISCONNECT | RIALTO_PACKET_MAC | RIALTO_DROP_UNSETTLED)
            != 0
        {
            return Err(invalid("flags: one is not known"));
        }
        let (mut config, mut addresses, interface) =
            (None, None, optional(given.interface_address, "interface_address")?);
        let sheet = optional(given.sheet, "sheet")?.map(Sheet::read).transpose()?;
        let setting = |it: *const c_char, what| match &sheet {
            Some(sheet) if it.is_null() => sheet.value(what),
            _ => text(it, what),
        };
        if [given.gateways, given.user, given.key, given.sheet].iter().any(|it| !it.is_null())
            || given.flags != 0
            || given.tuning() != Tuning::default()
        {
            let it = config.insert(settings::session(
                setting(given.gateways, "gateways")?,
                setting(given.user, "user")?,
                setting(given.key, "key")?,
            )?);
            it.cancel_on_disconnect = given.flags & RIALTO_CANCEL_ON_DISCONNECT != 0;
            it.keep_unsettled = given.flags & RIALTO_DROP_UNSETTLED == 0;
            given.tuning().apply(it)?;
        }
        if [
            given.feed_a,
            given.feed_b,
            given.repair,
            given.snapshots,
            given.interface_a,
            given.interface_b,
            given.sheet,
            given.sources,
        ]
        .iter()
        .any(|it| !it.is_null())
        {
            addresses = Some(settings::feed(
                setting(given.feed_a, "feed_a")?,
                setting(given.feed_b, "feed_b")?,
                setting(given.repair, "repair")?,
                interface,
            )?);
        }
        let snapshots =
            optional(given.snapshots, "snapshots")?.map(settings::snapshots).transpose()?;
        let own = match (interface, &config, &addresses) {
            (_, None, None) => return Err(invalid("config: set gateways, feed_a, or both")),
            (Some(own), ..) => {
                own.parse().map_err(|_| invalid("interface_address: must be an IPv4 address"))?
            }
            (_, Some(config), _) => facing(config.gateways[0])?,
            (_, _, Some(feed)) => feed.interface,
        };
        let path = optional(given.path, "path")?
            .unwrap_or("udp")
            .parse()
            .map_err(|why| invalid(format!("path: {why}")))?;
        let apart = [
            settings::own_address("interface_a", optional(given.interface_a, "interface_a")?)?,
            settings::own_address("interface_b", optional(given.interface_b, "interface_b")?)?,
        ];
        let named = match (optional(given.sources, "sources")?, &sheet) {
            (None, Some(sheet)) => sheet.sources()?,
            (list, _) => settings::sources(list.unwrap_or(""))?,
        };
        let lines = || {
            let groups = addresses.iter().flat_map(|feed| [feed.group_a, feed.group_b]);
            groups.zip(addresses.iter().flat_map(|feed| feed.sources(apart, &named))).zip(apart)
        };
        let groups: Vec<_> = lines().filter(|line| line.1.is_none()).map(|line| line.0).collect();
        let ports = ClientPorts::open_sources(
            path,
            own,
            usize::from(config.is_some()) + usize::from(addresses.is_some()),
            &groups,
        );
        let ClientPorts { mut unicast, mut groups, errand, .. } =
            ports.map_err(std::io::Error::other)?;
        for (at, ((group, sources), own)) in lines().enumerate() {
            if let Some(own) = own {
                groups.insert(at, AnyPort::Udp(UdpPort::join_sources(group, own, &sources)?));
            }
        }
        let fds: Vec<_> = unicast.iter().chain(&groups).filter_map(Port::poll_fd).collect();
        // The session gets the last port, which receives for the feed too. So it is polled first.
        let session = config
            .map(|config| Session::new(config, unicast.remove(unicast.len() - 1)))
            .transpose()?;
        let feed = addresses.map(|feed| {
            let handler = FeedHandler::new(
                groups.remove(0),
                groups.remove(0),
                unicast.remove(0),
                feed.repair,
                FeedOptions::default(),
            );
            Feed::new(handler, snapshots)
        });
        let (errand, parking, events) = (
            errand.map(|errand| (errand, Nanos(0))),
            Parking::new(&fds),
            VecDeque::with_capacity(EVENTS),
        );
        Ok(rialto_client {
            session,
            feed,
            errand,
            clock: SystemClock::new(),
            fds,
            parking,
            events,
            polled: Nanos(0),
            last: None,
            has_listed_orders: false,
            has_panicked: false,
            accounts: sheet.map(|sheet| sheet.accounts).unwrap_or_default(),
        })
    }

    pub(crate) fn session(&mut self) -> Result<&mut Session<AnyPort>, Error> {
        self.session.as_mut().ok_or_else(|| invalid("this client has no session"))
    }

    pub(crate) fn feed(&self) -> Result<&Feed<AnyPort>, Error> {
        self.feed.as_ref().ok_or_else(|| invalid("this client has no feed"))
    }

    /// Fails in a forked child of the process that polls it.
    #[inline]
    pub(crate) fn owned(&self) -> Result<(), Error> {
        self.session.as_ref().map_or(Ok(()), Session::owned)?;
        self.feed.as_ref().map_or(Ok(()), Feed::owned)
    }

    /// The executed shares of an open order that a caller knows of who asks for `open` shares. O(waiting events).
    pub(crate) fn seen(&self, urn: Urn, open: u32) -> Quantity {
        let order = self.session.as_ref().and_then(|session| session.orders().get(urn));
        let Some(order) = order else { return Quantity(0) };
        let waiting = self.events.iter().map(|item| item.executed(order.first_urn));
        let waiting = waiting.fold(0, u32::saturating_add);
        let is_of_event = open == order.open.0.saturating_add(waiting);
        match self.has_listed_orders && !is_of_event {
            true => order.executed,
            false => Quantity(order.executed.0.saturating_sub(waiting)),
        }
    }

    pub(crate) fn send(
        &mut self,
        at_once: bool,
        verb: impl FnOnce(&mut Session<AnyPort>) -> Result<Sent, Error>,
    ) -> Result<Sent, Error> {
        let now = self.clock.now();
        self.session()?.broker_mut().note_time(now);
        let sent = verb(self.session()?)?;
        if at_once {
            self.session()?.flush(now);
        }
        Ok(sent)
    }

    fn poll(&mut self, now: Nanos) -> usize {
        self.polled = now;
        let rialto_client { session, feed, errand, clock, events, .. } = self;
        let mut work = session.as_mut().map_or(0, |session| {
            session.poll(now, |event| {
                if matches!(event, Event::LoginRefused(RefusedCode::Time)) {
                    clock.catch_up();
                }
                events.extend(Item::of(event));
            })
        });
        work += feed
            .as_mut()
            .filter(|_| events.len() < FEED_BACKLOG)
            .map_or(0, |feed| feed.poll(now, |event| events.push_back(Item::Feed(event))));
        // Not before an event, unless events have kept it waiting for long.
        if let Some((errand, due)) = errand
            && now >= due.plus(if events.is_empty() { 0 } else { 10 * MILLISECOND })
        {
            errand.duty_cycle(now);
            *due = now.plus(MILLISECOND);
        }
        work
    }

    /// The next event, if one comes within `timeout_ns`.
    pub(crate) fn next(&mut self, timeout_ns: u64) -> Option<&Item> {
        self.has_listed_orders = false;
        if !self.events.is_empty() {
            let now = self.clock.now();
            if now.since(self.polled) >= BACKLOG_POLL_NS {
                self.poll(now);
            } else if let Some(session) = &mut self.session {
                session.flush(now);
            }
        }
        let mut end = None;
        while self.events.is_empty() {
            let now = self.clock.now();
            let (work, left) = (self.poll(now), end.get_or_insert(now.plus(timeout_ns)).since(now));
            if left == 0 {
                break;
            } else if work == 0 && self.events.is_empty() {
                self.parking.wait(left.min(MILLISECOND));
            }
        }
        Some(self.last.insert(self.events.pop_front()?))
    }

    pub(crate) fn close(mut self) -> Result<(), Error> {
        let logs_off = !self.has_panicked && self.owned().is_ok();
        let Some(session) = self.session.as_mut().filter(|_| logs_off) else {
            return Ok(());
        };
        session.logoff();
        let end = self.clock.now().plus(LOGOFF_NS);
        while !self.session()?.is_logged_off() {
            if self.clock.now() >= end {
                return Err(Error::Timeout("the exchange has not answered the logoff".into()));
            }
            self.events.clear();
            self.next(MILLISECOND);
        }
        Ok(())
    }
}

impl rialto_config {
    fn tuning(&self) -> Tuning {
        let given = |value: u64| (value != 0).then_some(value);
        let mut it = Tuning::default();
        it.resend_after_ns = given(self.resend_after_ns);
        it.resend_max_ns = given(self.resend_max_ns);
        it.window = given(self.window.into());
        it.repeat_previous = given(self.repeat_previous.into());
        it.dead_time_ms = given(self.dead_time_ms.into());
        it
    }
}

impl rialto_order {
    pub(crate) unsafe fn order(&self, accounts: &AccountNumbers) -> Result<Order, Error> {
        let side = Side::of_order(self.side as u8)
            .ok_or_else(|| invalid("side: must be 'B', 'S', 'T' or 'E'"))?;
        if self.flags & !(RIALTO_HIDDEN | RIALTO_POST_ONLY | RIALTO_MORE) != 0 || self.reserved != 0
        {
            return Err(invalid("order: a flag is not known, or reserved is not 0"));
        }
        // SAFETY: each text is NULL, or ends with NUL.
        let mut order = unsafe {
            let order = Order::new(side, name(self.symbol, "symbol")?, self.quantity)
                .limit(Price(self.price));
            let order = if self.account.is_null() {
                order
            } else {
                let found = accounts.find(text(self.account, "account")?);
                order.account(found.map_or_else(|| name(self.account, "account"), Ok)?)
            };
            let order = if self.self_match_group.is_null() {
                order
            } else {
                order.self_match_group(name(self.self_match_group, "self_match_group")?)
            };
            if self.id.is_null() { order } else { order.id(name(self.id, "id")?) }
        };
        order = order
            .hidden(self.flags & RIALTO_HIDDEN != 0)
            .post_only(self.flags & RIALTO_POST_ONLY != 0);
        order = ShortMark::from_letter(self.side as u8).map_or(order, |mark| order.short(mark));
        order = if self.peak == 0 { order } else { order.peak(self.peak) };
        order = if self.stop == 0 { order } else { order.stop(Price(self.stop)) };
        order = if self.capacity == 0 { order } else { order.capacity(self.capacity as u8) };
        if self.self_match != 0 {
            let mode = SelfMatch::from_letter(self.self_match as u8);
            order = order.self_match(
                mode.ok_or_else(|| invalid("self_match: must be 0, 'N', 'W', 'O', 'B' or 'D'"))?,
            );
        }
        Ok(order.lifetime(match (self.lifetime, self.until) {
            (RIALTO_DAY, 0) => return Ok(order),
            (RIALTO_IMMEDIATE, 0) => Lifetime::Immediate,
            (RIALTO_FILL_OR_KILL, 0) => Lifetime::FillOrKill,
            (RIALTO_SECONDS, seconds @ 1..) => Lifetime::Seconds(seconds),
            (RIALTO_TILL_CANCELED, 0) => Lifetime::TillCanceled,
            (RIALTO_TILL_CANCELED, date) => {
                let days = gregorian::days_of(
                    (date / 10_000).into(),
                    (date / 100 % 100).into(),
                    (date % 100).into(),
                );
                Lifetime::Date(
                    days.ok_or_else(|| invalid("until: must be a date such as 20270129"))? as u32,
                )
            }
            (RIALTO_ON_OPEN, 0) => Lifetime::OnOpen,
            (RIALTO_ON_CLOSE, 0) => Lifetime::OnClose,
            _ => return Err(invalid("lifetime: it is not known, or `until` does not go with it")),
        }))
    }
}
