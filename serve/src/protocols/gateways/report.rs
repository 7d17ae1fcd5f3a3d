//! An order with all that has happened to it, and a report that needs no earlier one to be understood.
//!
//! OUCH says only what has changed. FIX and a drop copy repeat the whole order each time. Must not know either format.
//!
//! These types are the format of the spools, which a later release reads for seven days. So a report has a copy of the tracker's
//! figures, and not the tracker's order.

use crate::disk::saved::{decode, encode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rialto_base::types::*;
use rialto_replay::tracker::{self, Reason, Status};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// What no replace can change. Letters are those of OUCH; a 0 means that the order has no such condition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Terms {
    /// Blank in a request: the session's default.
    pub account: AccountName,
    pub symbol: Symbol,
    pub side: u8,
    pub capacity: u8,
    pub cross: u8,
    pub is_fill_or_kill: bool,
    pub is_hidden: bool,
    pub is_post_only: bool,
    pub self_match: u8,
    pub peak: u32,
    pub stop: u32,
    pub expires: Nanos,
    /// Days since 1970.
    pub last_date: u32,
    /// For self-match prevention. Released spools have no place for it here: see [`Report::record`].
    #[serde(skip)]
    pub group: Option<SelfMatchGroup>,
}

/// Why an order has no open shares, if they were not all executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Ended {
    Canceled,
    Expired,
    Rejected,
}

/// An order through all its replaces and days, as a report shows it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Order {
    /// The venue's id; empty for an order that was rejected.
    pub id: String,
    /// The client's id of the last request that was accepted.
    pub client_id: String,
    /// What the exchange has in place of `client_id`.
    pub alias: ClOrdId,
    /// Its index among the orders that have a report in the spool.
    pub chain: Option<u32>,
    pub session: SessionSlot,
    pub urn: Urn,
    pub reference: OrderRef,
    pub terms: Terms,
    /// The client has named `terms.last_date` itself.
    pub is_dated: bool,
    pub tif: u8,
    /// 1/10,000, or [`Price::MARKET`].
    pub price: u32,
    /// Shares, with the executed and the busted ones.
    pub quantity: u32,
    pub leaves: u32,
    /// Shares executed and not busted, and what they cost in 1/10,000.
    pub executed: u32,
    pub notional: u64,
    /// Shares of `quantity` that were executed on earlier days, also busted ones. The exchange does not count them.
    pub earlier: u32,
    pub ended: Option<Ended>,
}

impl Order {
    /// Copies all that events can change, except the client's id.
    pub fn update(&mut self, tracked: &tracker::Order) {
        let totals = tracked.totals();
        self.urn = tracked.key.urn;
        self.reference = tracked.reference;
        self.alias = tracked.cl_ord_id;
        self.tif = tracked.letters.0;
        self.price = tracked.terms.price.0;
        self.quantity = totals.quantity;
        self.leaves = tracked.open.0;
        self.executed = totals.standing();
        self.notional = totals.notional.map_or(0, |notional| notional.0);
        self.earlier = tracked.executed_before.0;
        self.ended = match (tracked.status, tracked.reason) {
            (Status::Canceled, Some(Reason::Canceled(b'T'))) => Some(Ended::Expired),
            (Status::Canceled, _) => Some(Ended::Canceled),
            (Status::Rejected, _) => Some(Ended::Rejected),
            _ => None,
        };
    }
}

/// The words in the origin of a cancel to 0 shares that stands for a replace: one to no more shares than earlier days have
/// executed. Any other replace to fewer shares is a cancel that keeps some.
pub const ENDING_REPLACE: &str = "replace";

/// One side of a match.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fill {
    pub number: MatchNumber,
    /// Of the order at the time of the match.
    pub urn: Urn,
    pub quantity: Quantity,
    pub price: Price,
    /// OUCH's letter; 0 in a bust.
    pub liquidity: u8,
    /// What the account pays, in 1/10,000.
    pub fee: i64,
}

/// Why the exchange has refused a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Why {
    /// That of OUCH; 0 = the order had ended.
    pub reason: u16,
    /// The event's closer cause, if it has one.
    pub barred: u8,
    /// For how many days the venue keeps an order at most.
    pub days_max: u32,
}

/// In place of a reason of OUCH: the order was not carried into this day.
pub const REASON_NOT_CARRIED: u8 = b'z';

/// What has happened. `previous` is the client's id before the request; a `reason` is one of OUCH.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Kind {
    Accepted,
    /// It continues from the day before.
    Carried,
    Rejected(Why),
    Executed(Fill),
    Busted(Fill),
    /// `previous` is there if the client asked for this order's cancel.
    Canceled {
        previous: Option<String>,
        reason: u8,
    },
    Replaced {
        previous: String,
        old_urn: Urn,
    },
    /// It lost some shares that its client did not cancel.
    Reduced {
        reason: u8,
    },
    Triggered,
    /// The cancel or replace `request` changed nothing.
    Refused {
        request: String,
        is_replace: bool,
        why: Why,
    },
    /// The report has no order, as with the next one.
    MassCanceled {
        request: String,
        symbol: Symbol,
        side: u8,
        count: u32,
    },
    MassRefused {
        request: String,
        symbol: Symbol,
        reason: u16,
    },
}

/// An event, and its order after it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Report {
    pub seq: Seq,
    pub time: Nanos,
    /// Of the session that it is for.
    pub user: User,
    pub kind: Kind,
    pub order: Order,
}

impl Report {
    /// As a spool has it. An order's group follows the fields that earlier releases wrote.
    pub fn record(&self) -> Vec<u8> {
        self.order.terms.group.map_or_else(|| encode(self), |group| encode(&(self, group)))
    }

    /// Reads a [`Report::record`]; `None` if it is damaged.
    pub fn of_record(record: &[u8]) -> Option<Report> {
        decode(record).or_else(|| {
            let (mut report, group): (Report, SelfMatchGroup) = decode(record)?;
            report.order.terms.group = Some(group);
            Some(report)
        })
    }

    /// True for an execution or a bust.
    pub fn is_fill(&self) -> bool {
        matches!(self.kind, Kind::Executed(_) | Kind::Busted(_))
    }

    /// The client's id of the request that it answers.
    pub fn request(&self) -> Option<&str> {
        use Kind::*;
        match &self.kind {
            Accepted | Carried | Rejected(_) | Replaced { .. } => Some(&self.order.client_id),
            Canceled { previous, .. } => previous.as_ref().map(|_| &self.order.client_id[..]),
            Refused { request, .. }
            | MassCanceled { request, .. }
            | MassRefused { request, .. } => Some(request),
            Executed(_) | Busted(_) | Reduced { .. } | Triggered => None,
        }
    }
}

/// What stands for a client's id in OUCH: the id itself if it fits, else 84 bits of its SHA-256.
pub fn alias(client_id: &str) -> ClOrdId {
    ClOrdId::new(client_id).unwrap_or_else(|| {
        let digest = URL_SAFE_NO_PAD.encode(Sha256::digest(client_id));
        ClOrdId::new(&digest[..14]).expect("base64 is printable")
    })
}
