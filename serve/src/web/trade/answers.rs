//! The answers about orders and accounts, as JSON.

use super::client_ids::ClientIds;
use super::lasting::Lasting;
use super::reasons;
use crate::common::values::{Day, Money, Time};
use crate::config::Capacity;
use crate::live::records::Records;
use crate::live::records::accounts::*;
use crate::live::records::companies::{Companies, Company};
use crate::past::history::accounts::Cursor;
use crate::web::market::answers::side_text;
use rialto_base::types::text::date_text;
use rialto_base::types::*;
use rialto_client::broker::Decimal;
use rialto_exchange::act::Prevention;
use rialto_exchange::roster::Roster;
use serde::{Serialize, Serializer};
use std::sync::Arc;
use utoipa::ToSchema;

/// What turns records into answers: names of the day. Copied under the records' lock, used outside of it.
#[derive(Clone)]
pub struct Names<'a> {
    ids: &'a ClientIds,
    lasting: &'a Lasting,
    /// Has the users of the services' sessions.
    watch: Arc<Watch>,
    /// Name of the day.
    pub day: Arc<str>,
    /// The same day.
    pub today: Day,
    code: DayCode,
    /// The next day's log will have the identities of this day's orders.
    has_identities: bool,
    /// `None` for a past day.
    roster: Option<Arc<Roster>>,
    /// Of all days.
    pub companies: Arc<Companies>,
}

impl<'a> Names<'a> {
    /// Of the records' day.
    pub fn new(
        records: &Records,
        (ids, lasting): (&'a ClientIds, &'a Lasting),
        watch: Arc<Watch>,
    ) -> Names<'a> {
        let (day, roster) = (records.day().clone(), Some(records.roster().clone()));
        Names {
            ids,
            lasting,
            watch,
            day,
            today: records.today(),
            code: records.accounts.day(),
            has_identities: records.genesis().core_version >= 4,
            roster,
            companies: records.companies().clone(),
        }
    }

    /// The company that had `symbol` on this day; `None` if a refused order has named none.
    pub fn company(&self, symbol: Symbol) -> Option<&Arc<Company>> {
        self.companies.on(self.today, symbol)
    }

    /// Those of `day`, which may be a past one.
    pub fn on(&self, day: Day) -> Names<'a> {
        if day == self.today {
            return self.clone();
        }
        let name = day.to_string();
        Names {
            code: DayCode::of_name(&name),
            day: name.into(),
            today: day,
            roster: None,
            ..self.clone()
        }
    }

    /// An order's id.
    pub fn id(&self, key: OrderKey) -> String {
        OrderId { day: self.code, key }.to_string()
    }

    /// An execution's id, which is also the cursor behind it.
    pub fn execution_id(&self, execution: &Execution) -> String {
        Cursor { day: self.today, seq: execution.seq }.to_string()
    }

    /// The same as a UUID of version 8, which differs from those of all orders.
    pub fn execution_uuid(&self, execution: &Execution) -> String {
        let DayCode { date, incarnation } = self.code;
        format!("{date:08}-{incarnation:04x}-8003-8000-{:012x}", execution.seq.0)
    }

    /// What the client calls an order. If it lasts several days, [`Lasting`] may note its id and this text for the next ones.
    pub fn client_text(&self, order: &Order) -> Option<String> {
        let text = || self.text_of(order.key, order.cl_ord_id, &order.client_id);
        if order.last_date.is_some() && self.is_service(order.key.session) {
            let is_logged =
                self.has_identities && order.first.is_some() && !order.client_id.is_empty();
            self.lasting.note(self.code, order, text().as_deref().unwrap_or_default(), is_logged);
        }
        text()
    }

    /// False on a past day.
    fn is_service(&self, session: SessionSlot) -> bool {
        let session = self.roster.as_ref().and_then(|day| day.sessions.get(usize::from(session.0)));
        session.is_some_and(|session| self.watch.services.contains(&session.spec.user))
    }

    /// Other programs' ids are shown as they stand in the log. Where a service's order has only a digest there, this
    /// host may know the text until the day ends.
    fn text_of(&self, key: OrderKey, id: ClOrdId, whole: &LongText) -> Option<String> {
        if !whole.is_empty() {
            return Some(whole.as_str().into());
        }
        if self.is_service(key.session) {
            let text = self.ids.text(&self.day, id).map(|text| text.to_string());
            return text.or_else(|| self.lasting.text(OrderId { day: self.code, key }));
        }
        (!id.is_blank()).then(|| id.text())
    }
}

/// A fee in 1/10,000 of the currency; in JSON a text. Below 0 is a rebate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ToSchema)]
#[schema(value_type = String, example = "-0.0143")]
pub struct Fee(pub i64);

impl Serialize for Fee {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let sign = if self.0 < 0 { "-" } else { "" };
        serializer.collect_str(&format_args!("{sign}{}", Decimal(self.0.unsigned_abs())))
    }
}

/// An order as it stands.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, ToSchema)]
pub struct OrderAnswer {
    /// A UUID.
    #[schema(example = "20261223-0041-8000-8000-000100000007")]
    pub id: String,
    /// The client's; null when it gave none, or when it is not known any more.
    pub client_order_id: Option<String>,
    /// Symbol.
    pub symbol: String,
    /// `buy` or `sell`.
    pub side: Option<&'static str>,
    /// `limit`, `market`, `stop` or `stop_limit`.
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// Limit; null for a market order.
    pub price: Option<Money>,
    /// Shares wanted, executed ones included. After a change: of all orders of the chain.
    pub shares: u32,
    /// Shares executed, in all orders of the chain.
    pub executed: u32,
    /// Shares that can still trade.
    pub open: u32,
    /// Of the executions, rounded to 1/10,000.
    pub average_price: Option<Money>,
    /// `day`, `ioc`, `fok`, `gtt`, `gtc`, `on_open` or `on_close`; null when it is not known.
    pub time_in_force: Option<&'static str>,
    /// `open`, `filled`, `canceled`, `rejected` or `replaced`. On a past day also `carried`: it went on to the next day.
    pub status: &'static str,
    /// Why it ended, or lost shares.
    pub reason: Option<String>,
    /// When the exchange took it.
    pub created: Time,
    /// When it last changed.
    pub changed: Time,
    /// The order whose place it took.
    pub replaces: Option<String>,
    /// The order that took its place.
    pub replaced_by: Option<String>,
    /// In which capacity the firm acts; null when it is not known.
    pub capacity: Option<&'static str>,
    /// It was placed as post-only.
    pub post_only: bool,
    /// The self-match prevention that it asked for; null = that of its firm.
    pub self_match: Option<&'static str>,
    /// Only if it names a group for self-match prevention: that name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub self_match_group: Option<String>,
    /// A stable word for `reason`, such as `requested`, `self_match`, `post_only` or `operator`.
    pub reason_code: Option<&'static str>,
    /// Of a stop order.
    pub stop_price: Option<Money>,
    /// A trade has reached its stop price, and it has entered the market.
    pub triggered: bool,
    /// Of an iceberg: the shares that others see at a time.
    pub peak: Option<u32>,
    /// Nobody else sees it.
    pub hidden: bool,
    /// Of `gtt`: when it is canceled.
    pub expires: Option<Time>,
    /// Of `gtc`: its last trading date.
    #[schema(example = "2026-12-23")]
    pub last_date: Option<String>,
    /// It came from the day before, with the shares that were open then.
    pub carried: bool,
    /// Of its executions, in all orders of the chain.
    pub fees: Fee,
    /// `short` or `exempt` for a short sale; null for any other order.
    pub short: Option<&'static str>,
    /// The id with which it was placed, before any change or night; null when it is not known.
    pub first_id: Option<String>,
    /// The order of the day before that it continues.
    pub continues: Option<String>,
    /// Shares executed since it was placed, on all days; null when it is not known.
    pub executed_in_all: Option<u64>,
    /// Those of `executed` that were busted. They do not trade again.
    pub busted: u32,
    /// Those of `executed_in_all` that were busted; null when it is not known.
    pub busted_in_all: Option<u32>,
    /// For stock clients.
    #[serde(skip)]
    pub company: Option<Arc<Company>>,
}

/// A status in one word.
pub fn status_text(status: Status) -> &'static str {
    match status {
        Status::Open => "open",
        Status::Filled => "filled",
        Status::Canceled => "canceled",
        Status::Rejected => "rejected",
        Status::Replaced => "replaced",
        Status::Carried => "carried",
    }
}

/// A time in force in one word.
pub fn lifetime_text(lifetime: Lifetime) -> &'static str {
    match lifetime {
        Lifetime::Immediate => "ioc",
        Lifetime::FillOrKill => "fok",
        Lifetime::Seconds(_) => "gtt",
        Lifetime::Date(_) | Lifetime::TillCanceled => "gtc",
        Lifetime::OnOpen => "on_open",
        Lifetime::OnClose => "on_close",
        _ => "day",
    }
}

impl OrderAnswer {
    /// An order in words.
    pub fn new(names: &Names<'_>, order: &Order) -> OrderAnswer {
        let id = |urn| names.id(OrderKey { urn, ..order.key });
        let (is_market, Kind { peak, stop, hidden }) =
            (order.terms.price == Price::MARKET, order.terms.kind);
        OrderAnswer {
            id: id(order.key.urn),
            client_order_id: names.client_text(order),
            symbol: order.terms.symbol.text(),
            company: names.company(order.terms.symbol).cloned(),
            side: order.terms.side.map(side_text),
            kind: match (is_market, stop.0 != 0) {
                (false, false) => "limit",
                (true, false) => "market",
                (false, true) => "stop_limit",
                (true, true) => "stop",
            },
            price: (!is_market).then(|| order.terms.price.into()),
            shares: order.shares.0,
            executed: order.executed.0,
            open: order.open.0,
            average_price: order.average_price().map(Money),
            time_in_force: order.terms.lifetime.map(lifetime_text),
            status: status_text(order.status),
            reason: reasons::of_order(order),
            created: Time(order.created),
            changed: Time(order.changed),
            replaces: order.replaces.map(id),
            replaced_by: order.replaced_by.map(id),
            capacity: Capacity::of_letter(order.capacity).map(Capacity::text),
            post_only: order.post_only(),
            self_match: order.prevention().map(Prevention::text),
            self_match_group: order.group.map(|group| group.text()),
            reason_code: reasons::code_of_order(order),
            stop_price: (stop.0 != 0).then(|| stop.into()),
            triggered: order.triggered.is_some(),
            peak: Some(peak.0).filter(|peak| *peak > 0),
            hidden,
            expires: order.expires.map(Time),
            last_date: order.last_date.map(|days| date_text(days.into())),
            carried: order.earlier.is_some(),
            fees: Fee(order.fees),
            short: order.terms.short.map(ShortMark::word),
            first_id: order.first.map(|id| id.to_string()),
            continues: order.continues.map(|id| id.to_string()),
            executed_in_all: order.executed_in_all(),
            busted: order.busted.0,
            busted_in_all: order.first.and(order.notional_before).map(|_| order.totals().busted),
        }
    }
}

/// Orders, newest first.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Orders {
    /// A page may have fewer than `limit` and yet a next one.
    pub orders: Vec<OrderAnswer>,
    /// `cursor` of the next page; null = this is the last one.
    pub next: Option<String>,
    /// Null, or: the page may lack rows before this time. Those of today can be had when the day has ended, and another host may have
    /// those of past days.
    pub incomplete_before: Option<Time>,
}

/// An execution.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, ToSchema)]
pub struct ExecutionAnswer {
    /// Match number of the day, the same as in the public trades.
    #[serde(rename = "match")]
    pub match_number: u64,
    /// The order.
    pub order_id: String,
    /// Its client order id.
    pub client_order_id: Option<String>,
    /// When.
    pub time: Time,
    /// Symbol.
    pub symbol: String,
    /// `buy` or `sell`.
    pub side: &'static str,
    /// Price.
    pub price: Money,
    /// Shares.
    pub shares: u32,
    /// `added` when the order was in the book, `removed` when it came and traded, or `auction`.
    pub liquidity: &'static str,
    /// Trading day.
    pub day: Day,
    /// Unique across days.
    #[schema(example = "2026-12-23.1042")]
    pub id: String,
    /// What the account has paid for it, besides price x shares.
    pub fee: Fee,
    /// The venue has undone it: shares, cash and fee have gone back. Its order counts the shares as `executed` and as `busted`.
    pub busted: bool,
    /// As in its order.
    pub short: Option<&'static str>,
    /// `first_id` of its order.
    pub first_order_id: Option<String>,
}

impl ExecutionAnswer {
    /// An execution in words.
    pub fn new(names: &Names<'_>, execution: &Execution) -> ExecutionAnswer {
        ExecutionAnswer {
            match_number: execution.match_number.0,
            order_id: names.id(execution.order),
            client_order_id: names.text_of(
                execution.order,
                execution.cl_ord_id,
                &execution.client_id,
            ),
            time: Time(execution.time),
            symbol: execution.symbol.text(),
            side: side_text(execution.side),
            price: execution.price.into(),
            shares: execution.shares.0,
            liquidity: match execution.liquidity {
                b'O' | b'K' | b'C' => "auction",
                _ if execution.added => "added",
                _ => "removed",
            },
            day: names.today,
            id: names.execution_id(execution),
            fee: Fee(execution.fee),
            busted: execution.busted,
            short: execution.short.map(ShortMark::word),
            first_order_id: execution.first.map(|id| id.to_string()),
        }
    }
}

/// Executions, newest first.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Executions {
    /// A page may have fewer than `limit` and yet a next one.
    pub executions: Vec<ExecutionAnswer>,
    /// `cursor` of the next page; null = this is the last one.
    pub next: Option<String>,
    /// Null, or: the page may lack rows before this time. Those of today can be had when the day has ended, and another host may have
    /// those of past days.
    pub incomplete_before: Option<Time>,
}

/// Shares of the account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Positions {
    /// Symbols with shares, or with trades today.
    pub positions: Vec<PositionAnswer>,
}

/// Shares of one symbol.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PositionAnswer {
    /// Symbol.
    pub symbol: String,
    /// Shares that the account has.
    pub shares: u64,
    /// Those that no open order holds.
    pub available: u64,
    /// Bought today. As for the limit of the day, busted shares count here and in `sold`.
    pub bought: u64,
    /// Sold today.
    pub sold: u64,
    /// Moving average of the prices at which the shares were bought; null without shares, or when it is not known.
    pub average_price: Option<Money>,
    /// What the shares have cost at that average.
    pub cost: Option<Money>,
    /// The last price, or else the previous close; null when there is neither.
    pub price: Option<Money>,
    /// What the shares are worth at that price.
    pub value: Option<Money>,
    /// `value` less `cost`.
    #[schema(example = "-12.50")]
    pub profit: Option<String>,
    /// Those of `bought` that were busted.
    pub bought_busted: u64,
    /// Those of `sold` that were busted.
    pub sold_busted: u64,
}

/// Cash of the account.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct Balances {
    /// All of it.
    pub cash: Money,
    /// What no open order holds.
    pub available: Money,
    /// What open buy orders may cost, with their fees.
    pub held: Money,
    /// Cash that operators have added today; it is part of `cash`.
    pub deposited: Money,
    /// Cash that operators have taken today.
    pub withdrawn: Money,
    /// Fees less rebates of today; `cash` is what is left after them.
    pub fees: Fee,
}

/// What the exchange allows the account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct LimitsAnswer {
    /// The account's own limits.
    #[serde(flatten)]
    pub account: Limits,
    /// Those of its firm, for all accounts together.
    pub firm: Limits,
    /// What counts against the account's `day_shares` by now.
    pub symbols: Vec<DayShares>,
    /// The firm's self-match prevention, for orders that name none: `none`, `newest`, `oldest`, `both` or `decrement`.
    pub self_match: &'static str,
    /// What the venue offers today besides limit and market orders: `iceberg`, `hidden`, `stop`, `gtt`, `gtc`, `on_open`,
    /// `on_close`.
    pub order_kinds: Vec<&'static str>,
}

/// The limits that apply now; null = no limit.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = TradingLimits)]
pub struct Limits {
    /// Shares of an order.
    pub order_shares: Option<u32>,
    /// Price x shares of an order.
    pub order_value: Option<Money>,
    /// Shares of a symbol and day, executed and open ones together.
    pub day_shares: Option<u64>,
    /// Orders that rest at the same time.
    pub open_orders: Option<u64>,
    /// How far a limit price may be from the last price, in percent.
    #[schema(example = "5.00")]
    pub collar_percent: Option<String>,
    /// Symbols that may not be traded.
    pub restricted: Vec<String>,
}

/// Shares that count against the limit of a day.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DayShares {
    /// Symbol.
    pub symbol: String,
    /// Executed and open shares.
    pub used: u64,
}

/// Whose key it is.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AccountAnswer {
    /// Account.
    pub account: String,
    /// Its firm.
    pub firm: Option<String>,
    /// `market`, `read` or `trade`.
    pub role: &'static str,
    /// Name of the API key.
    pub key: String,
}

/// When open orders are canceled.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct CancelAfter {
    /// Null = they are not.
    pub at: Option<Time>,
}
