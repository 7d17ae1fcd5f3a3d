//! What becomes of a client's application message: an OUCH message for the exchange, or an answer of the gateway's own.
//!
//! Every request carries its ClOrdID to the exchange, whose log then has it whatever the outcome is. That is how a request is
//! known when it comes again.

use super::dictionary::not_offered;
use super::history::History;
use super::message::{Body, Message};
use super::repeat::{Recalled, age, checksum, recall, waited};
use super::reports::{self, Cause};
use super::status::Subscriptions;
use super::terms::{self, Scope};
use super::{Host, Version, descriptions};
use crate::config::Login;
use crate::live::upstream::Decision as Admitted;
use crate::protocols::gateways::Io;
use crate::protocols::gateways::report::{ENDING_REPLACE, Order, Terms, alias};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, REQUEST_BYTES_MAX, Request};
use rialto_client::broker::RejectWords;
use std::collections::{BTreeSet, VecDeque};
use std::io;

/// Ids of refused requests that a connection remembers.
const REFUSED_MAX: usize = 10_000;
/// Orders of a list that are written before other logins get a turn.
const ORDERS_PER_TURN: usize = 100;

/// The outcome of [`Desk::take`].
pub enum Decision {
    /// It is on its way to the exchange, or the exchange has had it.
    Forwarded,
    /// Perhaps none.
    Answers(Vec<Body>),
    /// A piece of a list. The message has to be offered again for the next one.
    Piece(Vec<Body>),
    /// The refusal of a request that cannot be sent in time.
    Throttled(Body),
    /// Nothing was done. The message has to be offered again.
    Waits,
}

/// Why the gateway refuses a request.
pub struct Refusal {
    pub cause: Cause,
    pub why: String,
}

impl<T: Into<String>> From<T> for Refusal {
    fn from(why: T) -> Refusal {
        Refusal { cause: Cause::Other, why: why.into() }
    }
}

impl Refusal {
    pub fn of(cause: Cause, why: impl Into<String>) -> Refusal {
        Refusal { cause, why: why.into() }
    }
}

/// A request that is on its way to the exchange.
struct Unanswered {
    /// Its client sequence there, and its MsgSeqNum.
    sequence: u64,
    number: u64,
    id: ClOrdId,
    /// Of the order that it changes.
    chain: Option<u32>,
    /// Of a new order.
    entered: Option<(Urn, Terms)>,
}

/// A message that has passed the dictionary, and what the session knows of it.
pub struct Asked<'a> {
    pub message: &'a Message<'a>,
    pub number: u64,
    /// The gateway may answer it now.
    pub is_settled: bool,
    /// A gateway may have refused it before.
    pub is_doubtful: bool,
}

/// What a request becomes.
struct Ouch {
    request: Request,
    /// Of a new order.
    terms: Option<Terms>,
    /// It gets the note [`ENDING_REPLACE`].
    is_ending_replace: bool,
}

impl Ouch {
    fn new(request: Request) -> Ouch {
        Ouch { request, terms: None, is_ending_replace: false }
    }
}

/// The requests of one connection.
pub struct Desk {
    version: Version,
    pub login: Login,
    pub host: Host,
    unanswered: VecDeque<Unanswered>,
    /// With the [`checksum`] of each.
    refused: BTreeSet<(ClOrdId, u32)>,
    pub status: Subscriptions,
    /// The orders for an OrderMassStatusRequest, as they were when it came, and how many of them are sent.
    list: Option<(Vec<Order>, usize)>,
}

impl Desk {
    pub fn new(version: Version, login: Login, host: Host) -> Desk {
        let (unanswered, refused, status) = Default::default();
        Desk { version, login, host, unanswered, refused, status, list: None }
    }

    /// `applied`: the client sequence that the log has reached.
    pub fn forget_answered(&mut self, applied: u64) {
        let answered = self.unanswered.partition_point(|request| request.sequence <= applied);
        self.unanswered.drain(..answered);
    }

    /// True while a list of orders is being sent. Later reports wait, or the list would undo them.
    pub fn is_listing(&self) -> bool {
        self.list.is_some()
    }

    /// Its MsgSeqNum.
    pub fn oldest_unanswered(&self) -> Option<u64> {
        self.unanswered.front().map(|request| request.number)
    }

    fn scope<'a>(&self, io: &Io<'a>) -> Scope<'a> {
        Scope { venue: io.venue, firm: self.login.firm }
    }

    /// An error if an order cannot be read.
    pub fn take(
        &mut self,
        asked: &Asked<'_>,
        history: &mut History,
        io: &mut Io<'_>,
    ) -> io::Result<Decision> {
        let (message, version) = (asked.message, self.version);
        let reject =
            |code: u8, why: &str| reports::business_reject(message, asked.number, code, why);
        Ok(Decision::Answers(match message.kind() {
            "D" | "F" | "G" | "q" if !self.login.is_drop_copy => {
                return self.take_change(asked, history, io);
            }
            _ if !asked.is_settled => return Ok(Decision::Waits),
            _ if is_routed(message) => vec![reject(0, NOT_ROUTED)],
            "e" | "g" => self
                .status
                .take(message, io.venue, version)
                .unwrap_or_else(|(code, why)| vec![reject(code, why)]),
            _ if self.login.is_drop_copy => {
                vec![reject(3, "a drop copy takes only requests for trading status")]
            }
            "H" => {
                let order = history.find(message.get(11), message.get(37))?;
                let order = order
                    .filter(|order| terms::check_names(message, order, self.scope(io)).is_ok());
                vec![reports::status(message, order.as_ref(), io, version)]
            }
            "AF" => {
                let begin = |scope| open_orders(message, history, scope).map(|orders| (orders, 0));
                let scope = self.scope(io);
                match self.list.take().map_or_else(|| begin(scope), Ok) {
                    Ok((orders, sent)) => return Ok(self.continue_list(orders, sent, message, io)),
                    Err(refusal) => vec![reject(0, &refusal.why)],
                }
            }
            _ => vec![reject(3, "the venue does not take this type of message")],
        }))
    }

    /// The piece of a list of `orders` that follows those that are `sent`.
    fn continue_list(
        &mut self,
        orders: Vec<Order>,
        sent: usize,
        message: &Message<'_>,
        io: &Io<'_>,
    ) -> Decision {
        let end = orders.len().min(sent + ORDERS_PER_TURN);
        let answers = reports::mass_status(message, &orders, sent..end, io, self.version);
        if end == orders.len() {
            return Decision::Answers(answers);
        }
        self.list = Some((orders, end));
        Decision::Piece(answers)
    }

    fn take_change(
        &mut self,
        asked: &Asked<'_>,
        history: &mut History,
        io: &mut Io<'_>,
    ) -> io::Result<Decision> {
        let &Asked { message, number, is_settled, .. } = asked;
        let (client_id, kind) = (message.get(11).unwrap_or_default(), message.kind());
        let (id, is_known) = (alias(client_id), history.today.knows(client_id));
        let (named, is_change) = (message.get(41), matches!(kind, "F" | "G"));
        // A cancel need not wait for the answer to its order, whose URN is known.
        let under_way = named.filter(|_| is_change).map(alias);
        let under_way = self.unanswered.iter().find(|other| Some(other.id) == under_way);
        let mut order = match under_way.map(|other| other.entered) {
            None if is_change => history.find(named, message.get(37))?,
            None if is_known => history.today.find(client_id)?,
            None => None,
            Some(Some((urn, terms))) if kind == "F" && !is_known => {
                Some(Order { urn, terms, leaves: 1, ..Order::default() })
            }
            Some(_) => return Ok(Decision::Waits),
        };
        let account = || terms::named_account(message, self.scope(io));
        let is_repeat = match recall(message, account, history, io.wall, io.venue.changes.began)? {
            Recalled::Never => false,
            Recalled::Repeat(known) => {
                order = known;
                true
            }
            Recalled::Unsure(_) if !is_settled => return Ok(Decision::Waits),
            Recalled::Unsure(why) => {
                return Ok(Decision::Answers(vec![reports::business_reject(
                    message, number, 0, why,
                )]));
            }
        };
        let chain = order.as_ref().and_then(|order| order.chain);
        let is_in_the_way =
            |other: &Unanswered| other.id == id || chain.is_some() && other.chain == chain;
        if self.unanswered.iter().any(is_in_the_way) {
            return Ok(Decision::Waits);
        } else if message.flag(43) && is_repeat {
            return Ok(Decision::Forwarded);
        } else if message.flag(97)
            && !is_known
            && !is_repeat
            && self.refused.contains(&(id, checksum(message)))
        {
            return Ok(Decision::Answers(Vec::new()));
        }
        let mut is_throttled = false;
        let refusal = match is_known || is_repeat {
            true => Refusal::of(
                Cause::Repeated,
                "this ClOrdID was used today, or its order continues from the day before",
            ),
            false => match self
                .check(asked, io)
                .and_then(|()| check_unthrottled(message, history, io.wall))
                .and_then(|()| self.translate(message, order.as_ref(), history, io))
            {
                Ok(ouch) => match io.decide(ouch.request.letter()) {
                    None | Some(Admitted::Wait) => return Ok(Decision::Waits),
                    Some(Admitted::Send) => {
                        let sequence = forward(&ouch, client_id, io);
                        let entered = ouch.terms.map(|terms| (Urn(io.window.next_urn), terms));
                        io.window.next_urn =
                            io.window.next_urn.wrapping_add(ouch.request.urn().is_some().into());
                        self.unanswered.push_back(Unanswered {
                            sequence,
                            number,
                            id,
                            chain,
                            entered,
                        });
                        return Ok(Decision::Forwarded);
                    }
                    Some(Admitted::Refuse(cause)) => {
                        is_throttled = true;
                        history.throttled_at = Some(io.wall);
                        Refusal::of(
                            Cause::of(cause.reason()),
                            RejectWords(cause.reason()).to_string(),
                        )
                    }
                },
                Err(refusal) => refusal,
            },
        };
        if !is_settled {
            return Ok(Decision::Waits);
        } else if is_repeat {
            // The status has the order's newest ClOrdID, and the client waits for an answer that names this one.
            let status = |order: &Order| {
                let earlier = Some(client_id).filter(|id| **id != order.client_id[..]);
                reports::status(message, Some(order), io, self.version).with_some(41, earlier)
            };
            return Ok(Decision::Answers(order.iter().map(status).collect()));
        }
        if self.refused.len() >= REFUSED_MAX {
            self.refused.clear();
        }
        self.refused.insert((id, checksum(message)));
        let answer = reports::refusal(message, order.as_ref(), &refusal, io, self.version);
        Ok(if is_throttled { Decision::Throttled(answer) } else { Decision::Answers(vec![answer]) })
    }

    /// What every D, F, G and q must meet.
    fn check(
        &self,
        &Asked { message, is_doubtful, .. }: &Asked<'_>,
        io: &Io<'_>,
    ) -> Result<(), Refusal> {
        let client_id = message.get(11).unwrap_or_default();
        let is_printable = client_id.bytes().all(|byte| (0x20..0x7f).contains(&byte));
        let (age, may_trade) =
            (age(message, 122).unwrap_or(0), matches!(message.kind(), "D" | "G"));
        match self.login.order_age_seconds {
            _ if !is_printable
                || client_id.len() > LongText::BYTES_MAX
                || client_id.ends_with(' ') =>
            {
                Err("ClOrdID must have 1 to 64 printable ASCII characters, and no blank at its end"
                    .into())
            }
            _ if is_routed(message) => Err(NOT_ROUTED.into()),
            _ if age > io.wall.since(io.venue.changes.began) => {
                Err("it was first sent before this trading day began".into())
            }
            _ if io.venue.is_over => Err(Refusal::of(Cause::Closed, "the trading day has ended")),
            _ if may_trade && is_doubtful => {
                Err("it was first sent before this gateway took over, and is stale".into())
            }
            Some(seconds) if may_trade && waited(message) > seconds * SECOND => Err(Refusal::of(
                Cause::Stale,
                format!("it was first sent more than {seconds} s ago, and is stale"),
            )),
            _ if io.window.next_urn == 0 => {
                Err("the session has sent as many requests as a day allows".into())
            }
            _ if message.kind() == "F" => Ok(()),
            _ => check_offered(message),
        }
    }

    /// `order`: the one that an F or a G names.
    fn translate(
        &self,
        message: &Message<'_>,
        order: Option<&Order>,
        history: &History,
        io: &Io<'_>,
    ) -> Result<Ouch, Refusal> {
        let (urn, cl_ord_id) =
            (Urn(io.window.next_urn), alias(message.get(11).unwrap_or_default()));
        match (message.kind(), order) {
            ("D", _) => {
                let (order, terms) = terms::new_order(message, self.scope(io), io.wall)?;
                descriptions::check(message, terms.symbol, &self.host, io)?;
                if self.host.next_opening.is_some_and(|opens| terms.expires > opens) {
                    return Err(EXPIRES_TOO_LATE.into());
                }
                let ouch = Ouch::new(order.id(cl_ord_id).request(urn));
                Ok(Ouch { terms: Some(terms), ..ouch })
            }
            ("q", _) => {
                let request =
                    ouch::MassCancel { urn, ..terms::mass_cancel(message, self.scope(io))? };
                Ok(Ouch::new(Request::MassCancel(request)))
            }
            (_, None) => Err(Refusal::of(
                Cause::Unknown,
                "no order of today or of the day before has this OrigClOrdID or OrderID",
            )),
            (_, Some(order)) if order.leaves == 0 => {
                Err(Refusal::of(Cause::TooLate, "the order has ended"))
            }
            ("F", Some(order)) => {
                terms::check_names(message, order, self.scope(io)).map(|()| cancel(order, 0))
            }
            (_, Some(order)) => {
                descriptions::check(message, order.terms.symbol, &self.host, io)?;
                let wanted = terms::changed(message, order, self.scope(io))?;
                let version = io.venue.genesis.core_version;
                let total = history.today.quantity_for(order, wanted.quantity, version);
                Ok(replace(order, &wanted, total.0, urn, cl_ord_id))
            }
        }
    }
}

const EXPIRES_TOO_LATE: &str =
    "an order with ExpireTime ends with this trading day: for a later one, send ExpireDate";
const NOT_ROUTED: &str = "the venue routes for nobody: leave out OnBehalfOf and DeliverTo";

fn is_routed(message: &Message<'_>) -> bool {
    [115, 116, 144, 128, 129, 145].into_iter().any(|tag| message.get(tag).is_some())
}

fn check_offered(message: &Message<'_>) -> Result<(), Refusal> {
    not_offered(message).map_or(Ok(()), |(tag, value)| {
        let value = value.chars().filter(char::is_ascii_graphic).take(20).collect::<String>();
        Err(format!("the venue does not offer {tag}={value}").into())
    })
}

/// Refuses the repeat of an order or a replace that a limit may have refused before. The limit may have room now.
fn check_unthrottled(message: &Message<'_>, history: &History, now: Nanos) -> Result<(), Refusal> {
    let is_repeat = matches!(message.kind(), "D" | "G") && (message.flag(43) || message.flag(97));
    // Its times may be in whole seconds.
    let was_sent_before = |at| now.since(at) <= waited(message) + SECOND;
    if is_repeat && history.throttled_at.is_some_and(was_sent_before) {
        let why =
            "it was first sent while the session exceeded its rate or allowance, and is stale";
        return Err(Refusal::of(Cause::Stale, why));
    }
    Ok(())
}

/// What an OrderMassStatusRequest asks for.
fn open_orders(
    message: &Message<'_>,
    history: &History,
    scope: Scope<'_>,
) -> Result<Vec<Order>, Refusal> {
    check_offered(message)?;
    terms::has_names(message, &Terms::default(), scope)?;
    if (message.get(585) == Some("1")) != message.get(55).is_some() {
        return Err("send a Symbol with MassStatusReqType 1, and none with 7".into());
    }
    message
        .get(55)
        .and_then(Symbol::new)
        .map_or(Ok(()), |symbol| terms::check_symbol(symbol, scope))?;
    let is_named = |order: &&Order| {
        // Side 2 includes short sales, as in a mass cancel.
        let unmarked = Side::of_order(order.terms.side).map_or(0, Side::letter);
        let has_names = |side| terms::has_names(message, &Terms { side, ..order.terms }, scope);
        [order.terms.side, unmarked].into_iter().any(|side| matches!(has_names(side), Ok(true)))
    };
    Ok(history.today.open_orders().filter(is_named).cloned().collect())
}

/// `total`: its quantity as the exchange counts it.
fn cancel(order: &Order, total: u32) -> Ouch {
    let cancel =
        Request::Cancel(ouch::Cancel { urn: order.urn, quantity: Quantity(total), origin: None });
    Ouch::new(cancel)
}

fn replace(order: &Order, wanted: &Order, total: u32, urn: Urn, cl_ord_id: ClOrdId) -> Ouch {
    let only_reduces =
        (wanted.price, wanted.tif) == (order.price, order.tif) && wanted.quantity <= order.quantity;
    if only_reduces || wanted.quantity <= order.quantity - order.leaves {
        return Ouch { is_ending_replace: total == 0, ..cancel(order, total) };
    }
    let replace = Request::Replace(ouch::Replace {
        old_urn: order.urn,
        urn,
        quantity: Quantity(total),
        price: wanted.price.into(),
        tif: wanted.tif,
        display: terms::display(&order.terms),
        iso: b'N',
        cl_ord_id,
        keeps_old: true,
        origin: None,
        is_late: false,
    });
    Ouch::new(replace)
}

/// Gives the window a request with its ClOrdID. Returns its client sequence.
fn forward(ouch: &Ouch, client_id: &str, io: &mut Io<'_>) -> u64 {
    let client_id = LongText::new(client_id).expect("it was checked");
    let key = LongText::new(ENDING_REPLACE).filter(|_| ouch.is_ending_replace);
    let origin = Origin { client_id, key: key.unwrap_or_default() };
    let mut bytes = [0; REQUEST_BYTES_MAX];
    let length = ouch.request.with_origin(origin).encode(&mut bytes);
    io.forward(&bytes[..length], false)
}
