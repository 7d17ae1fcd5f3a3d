//! The client of the admin port, for a program that has an operator's key.
//!
//! Every call blocks. It first asks for the leader and the day, and then sends its request for that day only. So an act is
//! never repeated on the next day. Must not know how results are shown.

use super::bust::Match;
use super::channel::{Channel, VenueKey};
use super::key_file::KeyFile;
use super::last_release::LastRelease;
use super::line::{Caller, Error, Failure, Line, Socket, Transport, new_channel};
use super::rows::{
    self, AccountRow, FirmRow, MeasureRow, NumberRow, OutstandingRow, Row, SessionRow, SymbolRow,
    Venue,
};
use super::wire::{Head, Sequel, Settled, Topic, Wish};
use crate::config::Config;
use rialto_base::types::*;
use rialto_exchange::act::{
    Deed, MatchRange, Operator, Outcome, Record, Refusal, Standing, Target, Why,
};
use rialto_exchange::event::Shown;
use rialto_exchange::genesis::SymbolSpec;
use rialto_replay::guard::signature::SecretKey;
use std::net::SocketAddrV4;
use std::time::Duration;

/// Time between two questions whether a mass cancel or an auction is finished.
const SWEEP_POLL_NS: u64 = 20_000_000;

/// What became of an act.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    /// Its record. `record.acted.outcome()` says whether it is done, waits for a second person, or was refused.
    pub record: Record,
    /// The mass cancel that it began.
    pub sweep: Sweep,
    /// The result of its auction, or what a bust lacks.
    pub sequel: Sequel,
    /// The session's key, if this act made `NewKey`, `RotateKey` or `AddSession` take effect, at most 5 minutes ago, and no later act
    /// has replaced the key.
    pub key: Option<[u8; 32]>,
}

impl Answer {
    /// The range that this act takes back, with its progress.
    pub fn range(&self) -> Option<MatchRange> {
        let Deed::BustRange { range, .. } = self.record.deed else { return None };
        self.record.is_done().then_some(range)
    }

    /// What has followed from the act, as sentences; `None` if there is nothing to say.
    pub fn outcome_text(&self) -> Option<String> {
        let sentences = [self.range().map(|range| range.progress()), self.sequel.text()];
        sentences.into_iter().flatten().reduce(|first, second| format!("{first} {second}"))
    }

    fn goes_on(&self) -> bool {
        let unwinds = self.range().is_some_and(|range| range.is_under_way());
        self.sweep == Sweep::Running || self.sequel == Sequel::Awaited || unwinds
    }
}

impl std::fmt::Debug for Answer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The key stays out of every log and panic message.
        let mut answer = f.debug_struct("Answer");
        answer.field("record", &self.record).field("sweep", &self.sweep);
        answer.field("sequel", &self.sequel).finish_non_exhaustive()
    }
}

/// The mass cancel of an act.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sweep {
    /// The act cancels no orders.
    None,
    /// It was not finished when the client's timeout ended. The venue goes on with it.
    Running,
    /// It is finished, and has canceled so many orders.
    Canceled(u32),
    /// The port has no count: the act is older than the venue's last start, or the day has ended before its last order.
    Unknown,
}

/// An id for a new act. Err: the host gives no random numbers.
pub fn new_id() -> Result<u64, Error> {
    getrandom::u64().map_err(|error| Error::Io(std::io::Error::other(error.to_string())))
}

/// One operator's client. A risk officer gets the own firm's rows only. Lists take one round trip for each 1,234 bytes of
/// rows, and are never cut.
pub struct Client<T = Socket> {
    line: Line<T>,
    operator: Operator,
    key: KeyFile,
    /// Made for the first request.
    channel: Option<Channel>,
}

impl Client {
    /// A client of the venue with this configuration: of its [`Config::admin_addresses`], or else of the address in its
    /// `status.json`. Sends nothing yet. Err: the host gives no socket.
    pub fn of(
        config: &Config,
        operator: Operator,
        key: impl Into<KeyFile>,
    ) -> Result<Client, Error> {
        let mut key = key.into();
        key.venue = key.venue.or_else(|| VenueKey::of(config, operator));
        Ok(Client { line: Line::of(Socket::open()?, config), operator, key, channel: None })
    }

    /// A client of the venue at `addresses`: one for each node. Sends nothing yet. Err: the host gives no socket.
    pub fn new(
        addresses: Vec<SocketAddrV4>,
        operator: Operator,
        key: impl Into<KeyFile>,
    ) -> Result<Client, Error> {
        Ok(Client::over(Socket::open()?, addresses, operator, key))
    }
}

impl<T: Transport> Client<T> {
    /// As [`Client::new`], without a socket.
    pub fn over(
        transport: T,
        addresses: Vec<SocketAddrV4>,
        operator: Operator,
        key: impl Into<KeyFile>,
    ) -> Client<T> {
        Client { line: Line::new(transport, addresses), operator, key: key.into(), channel: None }
    }

    /// How long it waits for each answer, and for the end of a mass cancel or an auction; 5 s unless set.
    pub fn with_timeout(mut self, timeout: Duration) -> Client<T> {
        self.line.timeout_ns = timeout.as_nanos().min(u128::from(u64::MAX >> 2)) as u64;
        self
    }

    /// The venue and its day. It also shows whether name and key are right.
    pub fn venue(&mut self) -> Result<Venue, Error> {
        let head = Head::request(Topic::Venue, self.operator, 0, new_id()?);
        Venue::of(&self.ask(head, &[])?.1).ok_or(Error::Unreadable)
    }

    /// Performs an act, and waits for its record. A refusal by the exchange is a record, too. `id` comes from [`new_id`];
    /// after [`Error::Unknown`], call again with the same one. For `Deed::Show` use [`Client::show`].
    pub fn act(&mut self, id: u64, deed: impl Into<Deed>, why: Why) -> Result<Answer, Error> {
        let deed = deed.into();
        let day = self.venue()?.day;
        let head = Head::request(Topic::Act, self.operator, day, new_id()?);
        let body = Wish { id, deed: deed.pack(), why }.bytes();
        self.with_caller(&body, |line, caller| settle(line, caller, (id, deed), head, &body))
    }

    /// The limits of `target`, each with its present use. [`Error::Refused`]: the name is unknown, or not the firm's.
    pub fn show(&mut self, target: Target) -> Result<Vec<Shown>, Error> {
        let day = self.venue()?.day;
        let wish = Wish { id: new_id()?, deed: Deed::Show { target }.pack(), why: Why::NONE };
        self.pages((Topic::Act, day, 0), &wish.bytes(), |_| false)
    }

    /// The day's newest `most` records with a number above `after`, oldest first.
    pub fn history(&mut self, after: Seq, most: usize) -> Result<Vec<Record>, Error> {
        let (day, is_old) = (self.venue()?.day, |record: &Record| record.acted.number <= after);
        let enough = |rows: &[Record]| rows.len() >= most || rows.last().is_some_and(is_old);
        let newest = self.pages((Topic::History, day, 0), &[], enough)?;
        Ok(newest.into_iter().take(most).rev().filter(|record| !is_old(record)).collect())
    }

    /// The record of the day's act with this number.
    pub fn record(&mut self, number: Seq) -> Result<Option<Record>, Error> {
        let day = self.venue()?.day;
        let from: Vec<Record> = self.pages((Topic::History, day, number.0), &[], |_| true)?;
        Ok(from.into_iter().find(|record| record.acted.number == number))
    }

    /// The requests that wait for a second person, oldest first.
    pub fn requests(&mut self) -> Result<Vec<Record>, Error> {
        self.list(Topic::Requests)
    }

    /// The records of the halts and holds in force, also of earlier days: that of the market, then those of symbols.
    pub fn halts(&mut self) -> Result<Vec<Record>, Error> {
        self.list(Topic::Halts)
    }

    /// All symbols, by locate.
    pub fn symbols(&mut self) -> Result<Vec<SymbolRow>, Error> {
        self.list(Topic::Symbols)
    }

    /// The symbols that are held or under the price test, by locate.
    /// [`Client::record`] gives the acts, but not to a risk officer.
    pub fn measures(&mut self) -> Result<Vec<MeasureRow>, Error> {
        self.list(Topic::Measures)
    }

    /// The shares outstanding of `symbol`: what all accounts together hold. A risk officer gets no symbol.
    pub fn outstanding(&mut self, symbol: Symbol) -> Result<u64, Error> {
        let day = self.venue()?.day;
        let find = |rows: &[OutstandingRow]| {
            rows.iter().find(|row| row.symbol == symbol).map(|row| row.shares)
        };
        let rows = self.pages((Topic::Outstanding, day, 0), &[], |rows| find(rows).is_some())?;
        find(&rows).ok_or(Error::Refused(Refusal::UnknownSymbol))
    }

    /// All firms.
    pub fn firms(&mut self) -> Result<Vec<FirmRow>, Error> {
        self.list(Topic::Firms)
    }

    /// All accounts.
    pub fn accounts(&mut self) -> Result<Vec<AccountRow>, Error> {
        self.list(Topic::Accounts)
    }

    /// The numbers of the accounts.
    pub fn numbers(&mut self) -> Result<AccountNumbers, Error> {
        let rows = self.list::<NumberRow>(Topic::Numbers)?;
        Ok(rows.into_iter().map(|row| (row.account, row.number)).collect())
    }

    /// After [`DayEnded`](super::Denial::DayEnded): gives a `Deed::Block` or a `Deed::Revoke` to each node for the next day. Returns those that have not stored
    /// it, and how many have. The client then knows only the last node.
    pub fn act_next_day(
        &mut self,
        deed: Deed,
        why: Why,
    ) -> Result<(Vec<(SocketAddrV4, Error)>, usize), Error> {
        let (body, nodes) = (Wish { id: 0, deed: deed.pack(), why }.bytes(), self.line.nodes()?);
        let failed = Vec::from_iter(nodes.iter().filter_map(|&node| {
            self.line.ask_only(node);
            Some((node, self.pages::<NumberRow>((Topic::NextDay, 0, 0), &body, |_| true).err()?))
        }));
        let stored = nodes.len() - failed.len();
        Ok((failed, stored))
    }

    /// All sessions: who is logged in, from where, and since when.
    pub fn sessions(&mut self) -> Result<Vec<SessionRow>, Error> {
        self.list(Topic::Sessions)
    }

    /// Everything that is called `name`: a symbol, a firm, an account, a session. Reads the lists in which it would fit.
    pub fn targets(&mut self, name: &str) -> Result<Vec<Target>, Error> {
        let mut found = Vec::new();
        if let Some(name) = Alpha::new(name) {
            let rows = self.symbols()?.into_iter();
            found.extend(rows.filter(|row| row.symbol == name).map(|_| Target::Symbol(name)));
        }
        if let Some(name) = Alpha::new(name) {
            let rows = self.firms()?.into_iter();
            found.extend(rows.filter(|row| row.firm == name).map(|_| Target::Firm(name)));
            let rows = self.accounts()?.into_iter();
            found.extend(rows.filter(|row| row.account == name).map(|_| Target::Account(name)));
        }
        if let Some(number) = AccountNumbers::parse(name) {
            found.extend(self.numbers()?.name(number).map(Target::Account));
        }
        if let Some(name) = Alpha::new(name) {
            let rows = self.sessions()?.into_iter();
            found.extend(rows.filter(|row| row.user == name).map(|_| Target::Session(name)));
        }
        Ok(found)
    }

    /// The deed that busts `found`, with the names that the port has for its numbers, and without a standing price. Only for an operator of the venue:
    /// a risk officer's lists have gaps.
    pub fn bust_of(&mut self, found: &Match) -> Result<Deed, Error> {
        let venue = self.venue()?;
        if !venue.member.is_blank() {
            return Err(Error::Refused(Refusal::NotAllowed));
        }
        let locate = found.sides[0].1.locate;
        let row: SymbolRow = self.row(Topic::Symbols, venue.day, locate.0.wrapping_sub(1))?;
        let [buyer, seller] = found.sides.map(|(session, report)| -> Result<_, Error> {
            let account: AccountRow = self.row(Topic::Accounts, venue.day, report.account.0)?;
            let session: SessionRow = self.row(Topic::Sessions, venue.day, session.0)?;
            Ok((account.account, session.user))
        });
        Ok(found.bust(row.symbol, [buyer?, seller?]))
    }

    fn row<R: Row>(&mut self, topic: Topic, day: u64, index: u16) -> Result<R, Error> {
        let page = self.pages((topic, day, index.into()), &[], |_| true)?;
        page.into_iter().next().ok_or(Error::Unreadable)
    }

    fn list<R: Row>(&mut self, topic: Topic) -> Result<Vec<R>, Error> {
        let day = self.venue()?.day;
        self.pages((topic, day, 0), &[], |_| false)
    }

    /// The rows from `cursor` on, until the list ends or they are `enough`.
    fn pages<R: Row>(
        &mut self,
        (topic, day, mut cursor): (Topic, u64, u64),
        body: &[u8],
        enough: impl Fn(&[R]) -> bool,
    ) -> Result<Vec<R>, Error> {
        let mut all = Vec::new();
        loop {
            let head = Head { cursor, ..Head::request(topic, self.operator, day, new_id()?) };
            let (head, page) = self.ask(head, body)?;
            if head.refusal != 0 {
                return Err(
                    Refusal::from_byte(head.refusal).map_or(Error::Unreadable, Error::Refused)
                );
            }
            all.extend(rows::read(&page).ok_or(Error::Unreadable)?);
            cursor = head.cursor;
            if cursor == 0 || enough(&all) {
                return Ok(all);
            }
        }
    }

    fn ask(&mut self, head: Head, body: &[u8]) -> Result<(Head, Vec<u8>), Error> {
        self.with_caller(body, |line, caller| {
            line.call(caller, head, body).map_err(|failure| failure.error)
        })
    }

    /// Runs `call` with a caller who signs requests with this body.
    fn with_caller<R>(
        &mut self,
        body: &[u8],
        call: impl FnOnce(&mut Line<T>, &Caller) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let channel = match &mut self.channel {
            Some(channel) => &*channel,
            none => none.insert(new_channel(self.key.venue_key())?),
        };
        let (key, old) = (SecretKey::new(&self.key.secret), LastRelease::new(&self.key.secret));
        let request = |head: &Head| channel.request(head, body, |message| key.sign(message));
        call(&mut self.line, &Caller { channel, request: &request, last_release: Some(&old) })
    }
}

/// Sends an act until it has its record, and its mass cancel and its sequel are complete.
pub(super) fn settle<T: Transport>(
    line: &mut Line<T>,
    caller: &Caller,
    (id, deed): (u64, Deed),
    head: Head,
    body: &[u8],
) -> Result<Answer, Error> {
    let unknown = |why| Error::Unknown { id, why: Box::new(why) };
    let ask = |line: &mut Line<T>| match line.call(caller, head, body) {
        Ok((_, body)) => answer(&body).ok_or_else(|| unknown(Error::Unreadable)),
        Err(Failure { error, is_certain: true }) => Err(error),
        Err(Failure { error, .. }) => Err(unknown(error)),
    };
    let mut answer = ask(line)?;
    if !is_record_of(deed, &answer.record) {
        return Err(Error::IdUsed(Box::new(answer.record)));
    }
    let deadline = line.now().plus(line.timeout_ns);
    while answer.goes_on() && line.now() < deadline {
        line.pause(SWEEP_POLL_NS);
        // The act is done, whatever happens to this question.
        answer = ask(line).unwrap_or(answer);
    }
    Ok(answer)
}

fn answer(body: &[u8]) -> Option<Answer> {
    let (settled, record) = (Settled::of(body)?, Record::of(body.get(Settled::SIZE..)?)?);
    let sweep = match settled.sweep {
        0 => Sweep::None,
        b'R' => Sweep::Running,
        b'F' => Sweep::Canceled(settled.canceled),
        _ => Sweep::Unknown,
    };
    Some(Answer {
        record,
        sweep,
        sequel: settled.sequel(),
        key: settled.has_key.then_some(settled.key),
    })
}

/// False when `record` is that of another deed with the same id.
fn is_record_of(asked: Deed, record: &Record) -> bool {
    let decides = !record.acted.asked_by.is_blank();
    let is_declined = record.acted.outcome() == Outcome::Declined;
    match asked {
        Deed::Approve { request, .. } if decides => request == record.acted.request && !is_declined,
        Deed::Decline { request } if decides => request == record.acted.request && is_declined,
        _ => is_recorded_as(asked, record.deed),
    }
}

/// True if `recorded` is what the port and the exchange make of the deed `asked`.
pub fn is_recorded_as(asked: Deed, recorded: Deed) -> bool {
    let plain = |mut deed: Deed| {
        match &mut deed {
            // A repeated command may find another price that stands.
            Deed::Bust { standing, .. } | Deed::BustRange { standing, .. } => {
                *standing = Standing::NONE;
            }
            // See `Deed::under`.
            Deed::AddSymbol { protection: own @ SymbolSpec::DEFAULT_PROTECTION, .. } => {
                *own = SymbolSpec::DEFAULT_PROTECTION_MAX;
            }
            _ => {}
        }
        deed.as_asked()
    };
    plain(asked) == plain(recorded)
}
