//! One login for one day: its reports, its client while it has one, and that client's session with the exchange.
//!
//! Decides when a client is let in, and what follows when it goes. Must not know what a message says.

use super::connection::Connection;
use super::exits::Framing;
use super::orders::{self, Files, Orders};
use super::reports::Reports;
use super::spool::Spool;
use super::uplink::{LOST, Uplink, Window};
use super::venue::Venue;
use super::{Arrival, Blame, Connected, End, Hello, Io, Refusal, Shared, fix, locked, soup};
use crate::config::{Login, Protocol};
use crate::live::events::Entry;
use crate::live::hours::next_opening;
use crate::live::notes;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_base::wire::drop_copy::CAUGHT_UP;
use rialto_base::wire::session::{FLAG_CANCEL_ON_DISCONNECT, services_key};
use rialto_base::wire::soup::Packet;
use rialto_exchange::event::{EndedBy, Event, EventBody};
use serde::{Deserialize, Serialize};
use std::io;

/// When a seat without a socket needs its next turn.
pub const NEVER: Nanos = Nanos(u64::MAX);
/// How long a new client waits for the one before it to go, and for all else.
const OCCUPIED_NS: u64 = SECOND;
const LOGIN_NS: u64 = 5 * SECOND;
/// How long a login waits for reports that another host has sent already. The rest of [`LOGIN_NS`] is for the exchange's answer.
const LAG_NS: u64 = 3 * SECOND;
/// How long it is tried to log off. It is longer than a failover takes.
const LEAVING_NS: u64 = 10 * SECOND;

/// What the thread gives a seat for a turn.
pub struct Context<'a> {
    pub now: Nanos,
    /// The time of day.
    pub wall: Nanos,
    /// Since when the thread has run without a long pause.
    pub awake_since: Nanos,
    pub venue: &'a Venue,
    pub shared: &'a Shared,
    pub registry: &'a Registry,
    /// The log was read to its end since the day was opened.
    pub is_caught_up: bool,
    /// It was also read to its end since the thread's last turn.
    pub has_read_all: bool,
    /// Why no client may stay.
    pub dismissal: Option<&'a str>,
    /// Takes the connections that are done with.
    pub closing: &'a mut Vec<Connection>,
}

enum Session {
    Soup(soup::Session),
    Fix(Box<fix::Session>),
}

impl Session {
    fn framing(&self) -> Framing {
        match self {
            Session::Soup(_) => soup::framing,
            Session::Fix(_) => fix::framing,
        }
    }
}

struct Client {
    pass: Connected,
    connection: Connection,
    session: Session,
    /// A drop copy over SoupBinTCP that has not been told yet that it has caught up.
    awaits_mark: bool,
}

/// The uplink of a client that has gone.
struct Leaving {
    since: Nanos,
    /// Its orders are still to be canceled.
    cancels: bool,
}

/// What the log says of the session's last login, from whichever host.
#[derive(Clone, Copy, PartialEq, Default, Serialize, Deserialize)]
enum Binding {
    /// There was none, or its orders need no cancel.
    #[default]
    Settled,
    Live,
    /// It has ended, and nobody has asked the exchange to cancel.
    Abandoned,
}

/// What the files do not say, for the next start.
#[derive(Default, Serialize, Deserialize)]
pub struct Saved {
    reports: orders::Saved,
    noted: Option<fix::Noted>,
    binding: Binding,
    asks_for_cancel: bool,
}

/// See the module's head.
pub struct Seat {
    pub login: Login,
    pub reports: Reports,
    binding: Binding,
    /// The log says that the last FIX Logon, on whichever host, has asked for cancel on disconnect.
    asks_for_cancel: bool,
    /// Since when the client of an abandoned session could have returned to this host.
    awaited_since: Option<Nanos>,
    /// Its sockets have this token and the next.
    token: usize,
    client: Option<Client>,
    /// The next client, and since when it waits.
    next: Option<(Arrival, Nanos)>,
    uplink: Option<Uplink>,
    leaving: Option<Leaving>,
}

impl Seat {
    /// The seat of this index, as it was when `saved` was taken; `None` if the files lack something of that. `night`: what a FIX
    /// login has of earlier days, unless its files say that.
    pub fn open(
        index: usize,
        login: Login,
        (files, night): (Files, fix::Before),
        Saved { reports: saved, noted, binding, asks_for_cancel }: Saved,
        venue: &Venue,
    ) -> Option<Seat> {
        let reports = if login.protocol == Protocol::Fix {
            let history =
                fix::History::open((files, night), login.is_drop_copy, (saved, noted), venue);
            Reports::Fix(history?.into())
        } else if login.is_drop_copy {
            Reports::Copies(Orders::open(files, true, saved)?.into())
        } else {
            let spool = Spool::open(files.today.with_extension("reports"), saved.reports, |_| {});
            (spool.last() == saved.reports).then(|| Reports::Ouch(spool.into()))?
        };
        Some(Seat {
            reports,
            binding,
            asks_for_cancel,
            awaited_since: None,
            login,
            token: 2 * index,
            client: None,
            next: None,
            uplink: None,
            leaving: None,
        })
    }

    /// What [`Seat::open`] needs, after a flush of the reports.
    pub fn saved(&self) -> Saved {
        let noted = if let Reports::Fix(history) = &self.reports { history.noted } else { None };
        Saved {
            reports: self.reports.saved(),
            noted,
            binding: self.binding,
            asks_for_cancel: self.asks_for_cancel,
        }
    }

    /// True while it has a socket.
    fn is_used(&self) -> bool {
        self.client.is_some() || self.next.is_some() || self.uplink.is_some()
    }

    /// True when its client has got all reports, or there is none.
    pub fn is_delivered(&self) -> bool {
        // Over SoupBinTCP it leaves by itself, after End of Session.
        self.client.is_none() || matches!(&self.reports, Reports::Fix(history) if history.is_sent())
    }

    /// The kernel has news of its socket with this token.
    pub fn wake(&mut self, token: usize, has_hung_up: bool) {
        match (&mut self.client, &mut self.uplink) {
            (Some(client), _) if token == self.token => client.connection.wake(has_hung_up),
            (_, Some(uplink)) => uplink.wakes += 1,
            _ => {}
        }
    }

    /// Takes the next event of `session`, which is its own or one of a drop copy's firm. After an error a report is missing.
    pub fn take(
        &mut self,
        session: SessionSlot,
        entry: &Entry,
        event: &Event,
        venue: &Venue,
    ) -> io::Result<()> {
        if self.login.session == Some(venue.user(session)) {
            self.uplink.iter_mut().for_each(|uplink| uplink.take(event));
            if matches!(event.body, EventBody::LoggedIn(_)) && self.uplink.is_none() {
                self.awaited_since = None;
            }
            self.binding = match (&event.body, self.binding) {
                (EventBody::LoggedIn(m), _) if m.flags & FLAG_CANCEL_ON_DISCONNECT == 0 => {
                    Binding::Live
                }
                (EventBody::SessionEnded(m), Binding::Live) if m.by != EndedBy::Block as u8 => {
                    Binding::Abandoned
                }
                (EventBody::LoggedIn(_) | EventBody::SessionEnded(_), _) => Binding::Settled,
                (_, binding) => binding,
            };
            if let Reports::Fix(history) = &mut self.reports
                && let Some(note) = notes::read(event).and_then(|(_, words)| fix::Note::of(words))
            {
                history.take_note(entry.time, note);
                self.asks_for_cancel = note.asks_for_cancel;
            }
        }
        self.reports.take(entry, event, venue)
    }

    /// Takes a client whose password is right. Gives it back if another one waits already.
    pub fn arrive(&mut self, arrival: Arrival, now: Nanos) -> Option<Arrival> {
        if self.next.is_some() {
            return Some(arrival);
        }
        self.next = Some((arrival, now));
        None
    }

    /// Does a bounded amount of work with its clients. Returns when it needs the next turn, if nothing comes for it before.
    pub fn turn(&mut self, c: &mut Context<'_>) -> Nanos {
        let served = self.serve(c).unwrap_or_else(|end| self.dismiss(end, c));
        let awaits = self.await_return(c);
        self.leave(c);
        let has_more = self.admit(c) | self.uplink.as_mut().is_some_and(Uplink::poll) | served;
        let is_waiting = self.next.is_some()
            || self.uplink.as_ref().is_some_and(Uplink::is_busy)
            || self.client.as_ref().is_some_and(|client| !client.connection.input.is_empty());
        match (has_more, is_waiting, self.is_used() || awaits) {
            (true, ..) => c.now,
            (_, true, _) => c.now.plus(2 * MS),
            (.., true) => c.now.plus(20 * MS),
            _ => NEVER,
        }
    }

    fn serve(&mut self, c: &mut Context<'_>) -> Result<bool, End> {
        let Some(Client { pass, connection, session, awaits_mark }) = &mut self.client else {
            return Ok(false);
        };
        // After its last report the exchange answers nothing. A FIX client sends such a request again, and is refused.
        let ended = self.uplink.take_if(|_| c.venue.is_over);
        if ended.is_some_and(|uplink| !uplink.window.is_idle())
            && matches!(session, Session::Fix(_))
        {
            return Err(End::gateway("the trading day has ended before an answer: log on again"));
        } else if let Some(why) = c.dismissal {
            return Err(End::gateway(why));
        } else if pass.0.is_withdrawn() {
            return Err(End::gateway("the login was changed or removed"));
        } else if connection.is_stalled(c.now) {
            return Err(End::client("the client has read nothing for 30 s"));
        } else if let Some(end) = self.uplink.as_ref().and_then(|uplink| uplink.end.clone()) {
            return Err(end);
        } else if self.uplink.as_ref().is_some_and(|uplink| uplink.window.has_lost)
            && matches!(session, Session::Fix(_))
        {
            return Err(End::gateway(LOST));
        }
        connection.receive(c.now);
        if let Some((uplink, user)) = self.uplink.as_mut().zip(self.login.session) {
            let roster = &c.venue.roster;
            uplink
                .begin_turn(roster.session(user).map(|slot| &roster.sessions[usize::from(slot.0)]));
        }
        let bytes_after_exit = connection.bytes_after_exit(session.framing());
        let mut none = Window::none();
        let window = self.uplink.as_mut().map_or(&mut none, |uplink| &mut uplink.window);
        let mut io = Io { bytes_after_exit, ..Io::new(connection, window, c) };
        let has_more = match (session, &mut self.reports) {
            (Session::Soup(session), reports) => session.turn(reports, &mut io),
            (Session::Fix(session), Reports::Fix(history)) => session.turn(history, &mut io),
            (Session::Fix(_), _) => unreachable!("a login has one protocol"),
        };
        let (left, is_limited) = (io.input.len(), io.is_limited);
        let begins_search = connection.keep_input(left, is_limited);
        self.uplink.iter_mut().for_each(Uplink::send);
        let was_full = connection.output.len() >= Io::OUTPUT_BYTES;
        // The log was read after the login, and a session that has room and nothing to do has written all its reports.
        if *awaits_mark && c.has_read_all && matches!(has_more, Ok(false)) && !was_full {
            *awaits_mark = false;
            soup::write(Packet::Debug(CAUGHT_UP), &mut connection.output);
        }
        connection.send(c.now);
        Ok(has_more?
            || begins_search
            || connection.may_receive()
            || was_full && connection.output.is_empty())
    }

    /// Always false: nothing more is to be done at once.
    fn dismiss(&mut self, end: End, c: &mut Context<'_>) -> bool {
        let Some(Client { pass, mut connection, session, .. }) = self.client.take() else {
            return false;
        };
        tracing::info!("{} from {}: disconnected: {}", self.login.name(), connection.peer, end.why);
        let is_asked = matches!(&session, Session::Fix(session) if session.asks_for_cancel());
        match (session, &mut self.reports) {
            _ if end.is_silent => {}
            (Session::Fix(mut session), Reports::Fix(history)) => {
                session.log_out(&end.why, history, c.wall, &mut connection.output);
            }
            _ => soup::write(Packet::Debug(end.why.as_bytes()), &mut connection.output),
        }
        let cancels = (pass.0.login.cancel_on_disconnect || is_asked) && end.blame == Blame::Client;
        self.leaving = self.uplink.is_some().then_some(Leaving { since: c.now, cancels });
        c.closing.push(connection);
        false
    }

    /// Cancels on disconnect for a gateway that could not, here or on another host, unless its client returns in time. True
    /// while it waits for that.
    fn await_return(&mut self, c: &Context<'_>) -> bool {
        // A Logon that fails does not count as its return.
        let is_back = |client: &Client| !matches!(&client.session, Session::Fix(session) if !session.has_begun());
        if self.client.as_ref().is_some_and(is_back) || c.dismissal.is_some() {
            self.awaited_since = None;
        }
        if self.binding != Binding::Abandoned || self.is_used() || c.venue.is_over {
            return false;
        }
        let pass =
            c.shared.find(self.login.protocol, |pass| pass.login.session == self.login.session);
        let login = pass.as_ref().map_or(&self.login, |pass| &pass.login);
        if !login.cancel_on_disconnect && !self.asks_for_cancel {
            return false;
        }
        // The orders of a login that was removed stay.
        let Some(pass) = pass.filter(|_| c.is_caught_up && c.dismissal.is_none()) else {
            return true;
        };
        let (since, seconds) =
            (*self.awaited_since.get_or_insert(c.now), pass.login.return_seconds);
        if c.now.since(since) >= seconds * SECOND && self.log_in(true, c).is_ok() {
            self.awaited_since = None;
            tracing::info!(
                "{}: not back after {seconds} s: canceling its orders",
                self.login.name()
            );
            self.uplink.iter_mut().for_each(Uplink::give_way);
            self.leaving = Some(Leaving { since: c.now, cancels: false });
        }
        true
    }

    /// Ends the uplink of a client that has gone, after its last messages.
    fn leave(&mut self, c: &Context<'_>) {
        let (Some(leaving), Some(uplink)) = (&mut self.leaving, &mut self.uplink) else { return };
        // Its orders are those of a client on another host by now.
        leaving.cancels &= !uplink.is_displaced();
        let is_late = c.now.since(leaving.since) > LEAVING_NS;
        let mut is_done = c.venue.is_over || is_late;
        if !leaving.cancels {
            is_done |= uplink.log_off();
        } else if !is_done && (uplink.window.is_idle() || uplink.end.is_some()) {
            leaving.cancels = false;
            is_done = self.log_in(true, c).is_err();
        }
        if is_done {
            let Some(uplink) = self.uplink.take() else { return };
            let has_failed = self.leaving.take().is_some_and(|leaving| leaving.cancels);
            if !c.venue.is_over && (has_failed || uplink.has_missed_cancel()) {
                tracing::warn!(
                    "{}: cancel on disconnect did not reach the exchange",
                    self.login.name()
                );
            }
        }
    }

    fn log_in(&mut self, cancels: bool, c: &Context<'_>) -> anyhow::Result<()> {
        let user = self.login.session.unwrap_or(self.login.user);
        let key = c.shared.services_key.map(|key| services_key(&key, &user));
        let key = key.ok_or_else(|| anyhow::anyhow!("gateway.services_key needs a restart"))?;
        let name = c.venue.genesis.downstream_name_of(user);
        let rate = locked(&c.shared.rates).get(&user).copied();
        let uplink = Uplink::new((user, name), key, &c.shared.gateways, rate, cancels)?;
        if let Some(fd) = uplink.fd() {
            c.registry.register(&mut SourceFd(&fd), Token(self.token + 1), Interest::READABLE)?;
        }
        self.uplink = Some(uplink);
        Ok(())
    }

    /// Lets the next client in, refuses it, or lets it wait. True if it is in.
    fn admit(&mut self, c: &mut Context<'_>) -> bool {
        let Some((arrival, since)) = self.next.take() else { return false };
        if self.client.is_none() && self.uplink.is_none() {
            self.login.clone_from(&arrival.pass.login);
        }
        match self.may_begin(&arrival, c.now.since(since), c) {
            Ok(false) => self.next = Some((arrival, since)),
            Ok(true) => return self.begin(arrival, c),
            Err(refusal) => {
                if self.client.is_none() && self.uplink.is_some() && self.leaving.is_none() {
                    self.leaving = Some(Leaving { since: c.now, cancels: false });
                }
                c.closing.push(arrival.refuse(&refusal, c.shared));
            }
        }
        false
    }

    /// True when a client continues today's session beyond the reports that this host has. It got them from a host that was ahead.
    fn lacks_reports_of(&self, hello: &Hello) -> bool {
        matches!(hello, Hello::Soup(login) if !login.session.is_blank() && login.sequence > self.reports.last() + 1)
    }

    /// False: not yet.
    fn may_begin(
        &mut self,
        arrival: &Arrival,
        waited: u64,
        c: &Context<'_>,
    ) -> Result<bool, Refusal> {
        let wait =
            |limit, why| if waited < limit { Ok(false) } else { Err(Refusal::unavailable(why)) };
        let (firm, roster) = (self.login.firm, &c.venue.roster);
        let name = c.venue.genesis.downstream_name_of(self.login.user);
        if let Some(why) = c.dismissal {
            return Err(Refusal::unavailable(why));
        } else if self.client.is_some() {
            return wait(OCCUPIED_NS, "the user is connected already");
        } else if !c.is_caught_up {
            return wait(LOGIN_NS, "the gateway is still reading the log");
        } else if self.leaving.is_some() {
            return wait(LOGIN_NS, "the exchange does not answer");
        } else if let Hello::Soup(login) = &arrival.hello
            && !login.session.is_blank()
            && login.session != name
        {
            return Err(Refusal::unavailable(format!("today's session is {name}")));
        } else if waited < LAG_NS && self.lacks_reports_of(&arrival.hello) {
            return Ok(false);
        }
        let Some(user) = self.login.session else {
            let unknown = || Refusal::unauthorised(format!("the exchange has no firm {firm}"));
            return roster.firm(firm).map(|_| true).ok_or_else(unknown);
        };
        let Some(slot) = roster.session(user) else {
            return Err(Refusal::unauthorised(format!("the exchange has no session {user} today")));
        };
        let own = roster.firms[usize::from(roster.sessions[usize::from(slot.0)].spec.firm)];
        if own.name != firm {
            return Err(Refusal::unauthorised(format!(
                "the session {user} is not of the login's firm, {firm}"
            )));
        } else if c.venue.is_over || own.blocked() && self.login.is_drop_copy {
            return Ok(true);
        } else if own.blocked() {
            return Err(Refusal::unauthorised("the firm is blocked"));
        } else if c.venue.genesis.core_version < 3 {
            return Err(Refusal::unavailable("the day began before release 0.3"));
        }
        match &self.uplink {
            None => self.log_in(false, c).map(|()| false).map_err(Refusal::unavailable),
            Some(Uplink { end: Some(end), .. }) => Err(Refusal::unavailable(&end.why)),
            Some(uplink) if uplink.is_ready() => Ok(true),
            Some(_) => wait(LOGIN_NS, "the exchange does not answer"),
        }
    }

    fn begin(
        &mut self,
        Arrival { pass, hello, mut connection }: Arrival,
        c: &mut Context<'_>,
    ) -> bool {
        let interest = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) =
            c.registry.register(&mut SourceFd(&connection.fd()), Token(self.token), interest)
        {
            self.leaving =
                self.uplink.is_some().then_some(Leaving { since: c.now, cancels: false });
            c.closing.push(
                Arrival { pass, hello, connection }.refuse(&Refusal::unavailable(error), c.shared),
            );
            return false;
        }
        tracing::info!("{} from {}: logged in", self.login.name(), connection.peer);
        let session = match hello {
            Hello::Soup(login) => {
                let name = c.venue.genesis.downstream_name_of(self.login.user);
                let mut none = Window::none();
                let mut io = Io::new(&mut connection, &mut none, c);
                Session::Soup(soup::Session::begin(
                    name,
                    login.sequence,
                    self.reports.last(),
                    &mut io,
                ))
            }
            Hello::Fix(logon) => {
                let (boot, currency) = (c.shared.boot, c.shared.currency.clone());
                c.shared.hours.look();
                let host = fix::Host {
                    is_cluster: c.shared.node.is_cluster(),
                    alone_since: c.shared.node.alone_since(),
                    boot,
                    currency,
                    next_opening: next_opening(&c.shared.hours.get(), c.wall),
                };
                Session::Fix(fix::Session::new(logon, &pass.login, host, c.now).into())
            }
        };
        let awaits_mark = matches!(self.reports, Reports::Copies(_));
        self.client = Some(Client { pass: Connected::new(pass), connection, session, awaits_mark });
        true
    }
}
