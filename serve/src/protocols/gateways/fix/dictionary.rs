//! Every message and field that the venue knows, and the check of a client's message against them.
//!
//! A test makes the dictionaries for QuickFIX of these tables, and finds each tag in `docs/fix.md`.

#[cfg(test)]
mod tests;

use super::Version;
use super::descriptions::describes;
use super::message::{BODY_BYTES_MAX, Date, Message, Time, number};

/// Tag, name, type and values of each field, by tag. Names and types are spelled as QuickFIX has them.
#[rustfmt::skip]
const FIELDS: &[(u32, &str, &str, &str)] = &[
    (1, "Account", "STRING", ""),
    (6, "AvgPx", "PRICE", ""),
    (7, "BeginSeqNo", "SEQNUM", ""),
    (8, "BeginString", "STRING", ""),
    (9, "BodyLength", "LENGTH", ""),
    (10, "CheckSum", "STRING", ""),
    (11, "ClOrdID", "STRING", ""),
    (12, "Commission", "AMT", ""),
    (13, "CommType", "CHAR", "3=ABSOLUTE"),
    (14, "CumQty", "QTY", ""),
    (16, "EndSeqNo", "SEQNUM", ""),
    (17, "ExecID", "STRING", ""),
    (18, "ExecInst", "STRING", "6=PARTICIPATE_DONT_INITIATE"),
    (19, "ExecRefID", "STRING", ""),
    (20, "ExecTransType", "CHAR", "0=NEW 1=CANCEL 3=STATUS"),
    (21, "HandlInst", "CHAR", "1=AUTOMATED_PRIVATE 2=AUTOMATED_PUBLIC 3=MANUAL"),
    (31, "LastPx", "PRICE", ""),
    (32, "LastShares", "QTY", ""),
    (34, "MsgSeqNum", "SEQNUM", ""),
    (35, "MsgType", "STRING", ""),
    (36, "NewSeqNo", "SEQNUM", ""),
    (37, "OrderID", "STRING", ""),
    (38, "OrderQty", "QTY", ""),
    (39, "OrdStatus", "CHAR", "0=NEW 1=PARTIALLY_FILLED 2=FILLED 4=CANCELED 5=REPLACED 8=REJECTED C=EXPIRED"),
    (40, "OrdType", "CHAR", "1=MARKET 2=LIMIT 3=STOP 4=STOP_LIMIT 5=MARKET_ON_CLOSE B=LIMIT_ON_CLOSE"),
    (41, "OrigClOrdID", "STRING", ""),
    (43, "PossDupFlag", "BOOLEAN", ""),
    (44, "Price", "PRICE", ""),
    (45, "RefSeqNum", "SEQNUM", ""),
    (47, "Rule80A", "CHAR", "A=AGENCY P=PRINCIPAL R=RISKLESS"),
    (49, "SenderCompID", "STRING", ""),
    (50, "SenderSubID", "STRING", ""),
    (52, "SendingTime", "UTCTIMESTAMP", ""),
    (54, "Side", "CHAR", "1=BUY 2=SELL 3=BUY_MINUS 4=SELL_PLUS 5=SELL_SHORT 6=SELL_SHORT_EXEMPT 7=UNDISCLOSED 8=CROSS 9=CROSS_SHORT"),
    (55, "Symbol", "STRING", ""),
    (56, "TargetCompID", "STRING", ""),
    (57, "TargetSubID", "STRING", ""),
    (58, "Text", "STRING", ""),
    (59, "TimeInForce", "CHAR", "0=DAY 1=GOOD_TILL_CANCEL 2=AT_THE_OPENING 3=IMMEDIATE_OR_CANCEL 4=FILL_OR_KILL 6=GOOD_TILL_DATE 7=AT_THE_CLOSE"),
    (60, "TransactTime", "UTCTIMESTAMP", ""),
    (95, "RawDataLength", "LENGTH", ""),
    (96, "RawData", "DATA", ""),
    (97, "PossResend", "BOOLEAN", ""),
    (98, "EncryptMethod", "INT", "0=NONE"),
    (99, "StopPx", "PRICE", ""),
    (102, "CxlRejReason", "INT", "0=TOO_LATE_TO_CANCEL 1=UNKNOWN_ORDER 2=EXCHANGE_OPTION 6=DUPLICATE_CLORDID"),
    (103, "OrdRejReason", "INT", "0=EXCHANGE_OPTION 1=UNKNOWN_SYMBOL 2=EXCHANGE_CLOSED 3=ORDER_EXCEEDS_LIMIT 5=UNKNOWN_ORDER 6=DUPLICATE_ORDER 8=STALE_ORDER 99=OTHER"),
    (108, "HeartBtInt", "INT", ""),
    (110, "MinQty", "QTY", ""),
    (111, "MaxFloor", "QTY", ""),
    (112, "TestReqID", "STRING", ""),
    (114, "LocateReqd", "BOOLEAN", ""),
    (115, "OnBehalfOfCompID", "STRING", ""),
    (116, "OnBehalfOfSubID", "STRING", ""),
    (122, "OrigSendingTime", "UTCTIMESTAMP", ""),
    (123, "GapFillFlag", "BOOLEAN", ""),
    (126, "ExpireTime", "UTCTIMESTAMP", ""),
    (128, "DeliverToCompID", "STRING", ""),
    (129, "DeliverToSubID", "STRING", ""),
    (141, "ResetSeqNumFlag", "BOOLEAN", ""),
    (142, "SenderLocationID", "STRING", ""),
    (143, "TargetLocationID", "STRING", ""),
    (144, "OnBehalfOfLocationID", "STRING", ""),
    (145, "DeliverToLocationID", "STRING", ""),
    (150, "ExecType", "CHAR", "0=NEW 1=PARTIAL_FILL 2=FILL 4=CANCELED 5=REPLACED 8=REJECTED C=EXPIRED D=RESTATED F=TRADE H=TRADE_CANCEL I=ORDER_STATUS"),
    (151, "LeavesQty", "QTY", ""),
    (167, "SecurityType", "STRING", "CS=COMMON_STOCK"),
    (263, "SubscriptionRequestType", "CHAR", "0=SNAPSHOT 1=SUBSCRIBE 2=UNSUBSCRIBE"),
    (324, "SecurityStatusReqID", "STRING", ""),
    (325, "UnsolicitedIndicator", "BOOLEAN", ""),
    (326, "SecurityTradingStatus", "INT", "2=TRADING_HALT 5=PRICE_INDICATION 17=READY_TO_TRADE 18=NOT_AVAILABLE_FOR_TRADING"),
    (335, "TradSesReqID", "STRING", ""),
    (336, "TradingSessionID", "STRING", ""),
    (340, "TradSesStatus", "INT", "1=HALTED 2=OPEN 3=CLOSED 4=PRE_OPEN"),
    (369, "LastMsgSeqNumProcessed", "SEQNUM", ""),
    (371, "RefTagID", "INT", ""),
    (372, "RefMsgType", "STRING", ""),
    (373, "SessionRejectReason", "INT", ""),
    (378, "ExecRestatementReason", "INT", "1=GT_RENEWAL 4=EXCHANGE_OPTION 5=PARTIAL_DECLINE_OF_ORDERQTY 99=OTHER"),
    (379, "BusinessRejectRefID", "STRING", ""),
    (380, "BusinessRejectReason", "INT", "0=OTHER 2=UNKNOWN_SECURITY 3=UNSUPPORTED_MESSAGE_TYPE"),
    (383, "MaxMessageSize", "LENGTH", ""),
    (386, "NoTradingSessions", "NUMINGROUP", ""),
    (432, "ExpireDate", "LOCALMKTDATE", ""),
    (434, "CxlRejResponseTo", "CHAR", "1=CANCEL 2=REPLACE"),
    (464, "TestMessageIndicator", "BOOLEAN", ""),
    (528, "OrderCapacity", "CHAR", "A=AGENCY P=PRINCIPAL R=RISKLESS_PRINCIPAL"),
    (530, "MassCancelRequestType", "CHAR", "1=ORDERS_OF_A_SECURITY 2=UNDERLYING 3=PRODUCT 4=CFICODE 5=SECURITYTYPE 6=TRADING_SESSION 7=ALL_ORDERS"),
    (531, "MassCancelResponse", "CHAR", "0=REJECTED 1=ORDERS_OF_A_SECURITY 7=ALL_ORDERS"),
    (532, "MassCancelRejectReason", "CHAR", "0=OTHER 1=UNKNOWN_SECURITY"),
    (533, "TotalAffectedOrders", "INT", ""),
    (553, "Username", "STRING", ""),
    (554, "Password", "STRING", ""),
    (584, "MassStatusReqID", "STRING", ""),
    (585, "MassStatusReqType", "INT", "1=ORDERS_OF_A_SECURITY 7=ALL_ORDERS"),
    (789, "NextExpectedMsgSeqNum", "SEQNUM", ""),
    (790, "OrdStatusReqID", "STRING", ""),
    (851, "LastLiquidityInd", "INT", "1=ADDED 2=REMOVED"),
    (911, "TotNumReports", "INT", ""),
    (912, "LastRptRequested", "BOOLEAN", ""),
    (2362, "SelfMatchPreventionID", "STRING", ""),
    (2964, "SelfMatchPreventionInstruction", "INT", "0=NONE 1=CANCEL_INCOMING 2=CANCEL_RESTING 3=CANCEL_BOTH 4=DECREMENT"),
    (9001, "CancelOnDisconnect", "BOOLEAN", ""),
];

/// The longest value of a client, except for Text. Answers repeat values.
pub const VALUE_BYTES_MAX: usize = 128;

/// The tags that a message, or the header, must have, and those that it may have.
#[derive(Clone, Copy)]
struct Tags(&'static [u32], &'static [u32]);

impl Tags {
    fn has(self, tag: u32) -> bool {
        self.0.contains(&tag) || self.1.contains(&tag)
    }
}

const HEADER: Tags = Tags(
    &[35, 49, 56, 34, 52],
    &[43, 122, 97, 50, 57, 142, 143, 369, 115, 116, 144, 128, 129, 145],
);
/// The only repeating group: its count, and its one field.
const GROUP: (u32, u32) = (386, 336);

/// Type, name and tags of what a client may send.
#[rustfmt::skip]
const REQUESTS: &[(&str, &str, Tags)] = &[
    ("D", "NewOrderSingle", Tags(&[11, 55, 54, 40], &[38, 44, 59, 60, 21, 1, 99, 126, 432, 110, 111, 18, 2362, 2964, 47, 528, 167, 114, 58, 386])),
    ("F", "OrderCancelRequest", Tags(&[11], &[41, 55, 54, 38, 60, 37, 1, 58])),
    ("G", "OrderCancelReplaceRequest", Tags(&[11], &[41, 55, 54, 40, 38, 44, 59, 60, 21, 37, 1, 99, 126, 432, 110, 111, 18, 2362, 2964, 47, 528, 167, 114, 58])),
    ("H", "OrderStatusRequest", Tags(&[], &[11, 55, 54, 37, 1, 790])),
    ("AF", "OrderMassStatusRequest", Tags(&[584, 585], &[55, 54, 1])),
    ("q", "OrderMassCancelRequest", Tags(&[11, 530], &[55, 54, 1, 60, 58])),
    ("e", "SecurityStatusRequest", Tags(&[324, 55, 263], &[])),
    ("g", "TradingSessionStatusRequest", Tags(&[335, 263], &[336])),
    ("j", "BusinessMessageReject", Tags(&[372, 380], &[45, 379, 58])),
    ("0", "Heartbeat", Tags(&[], &[112])),
    ("1", "TestRequest", Tags(&[112], &[])),
    ("2", "ResendRequest", Tags(&[7, 16], &[])),
    ("3", "Reject", Tags(&[45], &[371, 372, 373, 58])),
    ("4", "SequenceReset", Tags(&[36], &[123])),
    ("5", "Logout", Tags(&[], &[58])),
    ("A", "Logon", Tags(&[98, 108], &[141, 95, 96, 553, 554, 383, 464, 789, 9001])),
];

/// SessionRejectReason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    InvalidTag = 0,
    Missing = 1,
    NotForThisType = 2,
    NoValue = 4,
    OutOfRange = 5,
    Form = 6,
    CompId = 9,
    SendingTime = 10,
    InvalidType = 11,
    Repeated = 13,
    OutOfOrder = 14,
    GroupCount = 16,
}

/// Why a message gets a Reject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    pub reason: Reason,
    pub tag: i64,
}

impl Fault {
    /// For people.
    pub fn text(self) -> String {
        let name = u32::try_from(self.tag).ok().and_then(field).map(|(_, name, ..)| *name);
        let name = name.map_or(String::new(), |name| format!(" ({name})"));
        let what = match self.reason {
            Reason::InvalidTag => "is not a tag of this version of FIX",
            Reason::Missing => "is missing",
            Reason::NotForThisType => "is not supported in this message",
            Reason::NoValue => "has no value",
            Reason::OutOfRange if self.tag == 9 => &format!("is above {BODY_BYTES_MAX}"),
            Reason::OutOfRange => "has a value that is too long, or not supported",
            Reason::Form => "has a value of the wrong form",
            Reason::CompId => "is not that of this session",
            Reason::SendingTime => "is more than 120 s off, or before OrigSendingTime",
            Reason::InvalidType => "is not a type of FIX",
            Reason::Repeated => "is there twice",
            Reason::OutOfOrder => "belongs to the header, and stands after the body",
            Reason::GroupCount => "is not the number of its group's entries",
        };
        format!("tag {}{name} {what}", self.tag)
    }
}

type Field = (u32, &'static str, &'static str, &'static str);

fn index_of(tag: u32) -> Option<usize> {
    FIELDS.binary_search_by_key(&tag, |(tag, ..)| *tag).ok()
}

fn field(tag: u32) -> Option<&'static Field> {
    index_of(tag).map(|index| &FIELDS[index])
}

/// True if the field takes every value, or lists this one.
fn is_listed((.., values): &Field, value: &str) -> bool {
    let is_it = |entry: &[u8]| {
        entry.strip_prefix(value.as_bytes()).is_some_and(|name| name.starts_with(b"="))
    };
    values.is_empty() || values.as_bytes().split(|byte| *byte == b' ').any(is_it)
}

/// True for a value that other venues offer. A request with one is refused, but its message is good.
fn is_of_others(tag: u32, value: &str) -> bool {
    match tag {
        40 | 47 | 59 | 528 | 585 | 2964 => matches!(value.as_bytes(), [b'0'..=b'9' | b'A'..=b'Z']),
        167 => ["PS", "FUT", "OPT", "MLEG", "WAR", "MF", "CORP", "CB", "MUNI", "FOR", "NONE"]
            .contains(&value),
        _ => tag == 18,
    }
}

fn body_of(kind: &str) -> Option<Tags> {
    REQUESTS.iter().find(|(own, ..)| *own == kind).map(|(.., tags)| *tags)
}

/// The first field of a checked request that asks for something which the venue does not offer.
pub fn not_offered<'a>(message: &'a Message<'_>) -> Option<(i64, &'a str)> {
    let body = body_of(message.kind())?;
    let is_offered = |tag: u32, value: &str| match body.has(tag) {
        true => {
            !is_of_others(tag, value) || field(tag).is_some_and(|field| is_listed(field, value))
        }
        false => HEADER.has(tag) || describes(tag),
    };
    let mut fields = message.fields.iter().map(|(tag, value)| (*tag, &value[..]));
    fields.find(|(tag, value)| !is_offered(*tag as u32, value))
}

fn has_form(form: &str, value: &str) -> bool {
    let unsigned = value.strip_prefix('-').unwrap_or(value);
    match form {
        "SEQNUM" | "LENGTH" | "NUMINGROUP" => number(value).is_some(),
        "INT" => number(unsigned).is_some(),
        "PRICE" | "QTY" => {
            let (whole, decimals) = unsigned.split_once('.').unwrap_or((unsigned, ""));
            unsigned != "."
                && !unsigned.is_empty()
                && whole.bytes().chain(decimals.bytes()).all(|b| b.is_ascii_digit())
        }
        "CHAR" => value.len() == 1,
        "BOOLEAN" => matches!(value, "Y" | "N"),
        "UTCTIMESTAMP" => Time::of(value).is_some(),
        "LOCALMKTDATE" => Date::of(value).is_some(),
        _ => true,
    }
}

/// The first fault of a message. Of a type that FIX has and the venue does not take, only the header is checked. A request
/// about orders may have any other tag: see [`not_offered`]. O(fields).
pub fn check(message: &Message<'_>, version: Version) -> Result<(), Fault> {
    let kind = message.kind();
    let (body, is_about_orders) =
        (body_of(kind), matches!(kind, "D" | "F" | "G" | "H" | "q" | "AF"));
    let is_type = (1..=2).contains(&kind.len()) && kind.bytes().all(|b| b.is_ascii_alphanumeric());
    if !is_type {
        return Err(Fault { reason: Reason::InvalidType, tag: 35 });
    }
    if message.is_cut {
        return Err(Fault { reason: Reason::OutOfRange, tag: 9 });
    }
    let (mut is_in_body, mut entries, mut seen) = (false, 0, [false; FIELDS.len()]);
    for (number, value) in &message.fields {
        let fault = |reason| Err(Fault { reason, tag: *number });
        let tag = u32::try_from(*number).unwrap_or(0);
        let is_header = HEADER.has(tag);
        let own = index_of(tag).filter(|_| is_header || body.is_some_and(|body| body.has(tag)));
        let Some(index) = own else {
            // A Logon may list the types that its client knows.
            let is_free = describes(tag) || kind == "A" && matches!(tag, 384 | 372 | 385);
            is_in_body |= !is_free;
            entries += u64::from(tag == GROUP.1);
            match body {
                None => {}
                _ if tag > 0 && value.is_empty() => return fault(Reason::NoValue),
                _ if is_free || is_about_orders && tag > 0 => {}
                _ if index_of(tag).is_none() && !(1..=version.pick(446, 956)).contains(&tag) => {
                    return fault(Reason::InvalidTag);
                }
                _ => return fault(Reason::NotForThisType),
            }
            continue;
        };
        is_in_body |= !is_header;
        match &FIELDS[index] {
            _ if value.is_empty() => return fault(Reason::NoValue),
            _ if is_header && is_in_body => return fault(Reason::OutOfOrder),
            _ if value.len() > VALUE_BYTES_MAX && tag != 58 => return fault(Reason::OutOfRange),
            _ if std::mem::replace(&mut seen[index], true) => return fault(Reason::Repeated),
            (_, _, form, _) if !has_form(form, value) => return fault(Reason::Form),
            field if !is_of_others(tag, value) && !is_listed(field, value) => {
                return fault(Reason::OutOfRange);
            }
            _ => {}
        }
    }
    let mut required = HEADER.0.iter().chain(body.map_or(&[][..], |body| body.0));
    match required.find(|tag| message.get(**tag).is_none()) {
        Some(tag) => Err(Fault { reason: Reason::Missing, tag: i64::from(*tag) }),
        None if kind == "D" && message.number(GROUP.0).is_some_and(|count| count != entries) => {
            Err(Fault { reason: Reason::GroupCount, tag: GROUP.0.into() })
        }
        None => Ok(()),
    }
}
