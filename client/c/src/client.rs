//! The client behind C's pointer, and its configuration and orders as those of `rialto_client`.

use crate::*;
use ::rialto_client::broker::Sent;
use ::rialto_client::net::AnyPort;
use ::rialto_client::settings::Tuning;
use ::rialto_client::wire::ouch::SelfMatch;
use ::rialto_client::{Client, ClientEvent, ClientSettings, Event, Lifetime, Order, Report, Sheet};

const FLAGS: u64 = RIALTO_CANCEL_ON_DISCONNECT
    | RIALTO_PACKET_MAC
    | RIALTO_DROP_UNSETTLED
    | RIALTO_KEEP_ON_DISCONNECT
    | RIALTO_KEEP_UNSETTLED;

/// A session, a feed, or both.
pub struct rialto_client {
    pub(crate) inner: Client<AnyPort>,
    pub(crate) last: Option<ClientEvent>,
    pub(crate) has_panicked: bool,
    /// Those of the sheet.
    pub(crate) accounts: AccountNumbers,
}

impl rialto_client {
    pub(crate) unsafe fn open(given: &rialto_config) -> Result<rialto_client, Error> {
        // SAFETY: each text is NULL, or ends with NUL.
        let text = |it, what| unsafe { optional(it, what) };
        if given.flags & !FLAGS != 0 {
            return Err(invalid("flags: one is not known"));
        }
        let sheet = text(given.sheet, "sheet")?.map(Sheet::read).transpose()?;
        let mut settings = ClientSettings::default();
        settings.sheet = sheet.as_ref();
        settings.gateways = text(given.gateways, "gateways")?;
        settings.user = text(given.user, "user")?;
        settings.key = text(given.key, "key")?;
        settings.feed_a = text(given.feed_a, "feed_a")?;
        settings.feed_b = text(given.feed_b, "feed_b")?;
        settings.repair = text(given.repair, "repair")?;
        settings.sources = text(given.sources, "sources")?;
        settings.snapshots = text(given.snapshots, "snapshots")?;
        settings.interface = text(given.interface_address, "interface_address")?;
        settings.interface_a = text(given.interface_a, "interface_a")?;
        settings.interface_b = text(given.interface_b, "interface_b")?;
        settings.path = text(given.path, "path")?;
        settings.cancel_on_disconnect = given.choice(
            [RIALTO_CANCEL_ON_DISCONNECT, RIALTO_KEEP_ON_DISCONNECT],
            "RIALTO_CANCEL_ON_DISCONNECT and RIALTO_KEEP_ON_DISCONNECT",
        )?;
        settings.keep_unsettled = given.choice(
            [RIALTO_KEEP_UNSETTLED, RIALTO_DROP_UNSETTLED],
            "RIALTO_KEEP_UNSETTLED and RIALTO_DROP_UNSETTLED",
        )?;
        settings.tuning = given.tuning();
        Ok(rialto_client {
            inner: Client::open(&settings)?,
            last: None,
            has_panicked: false,
            accounts: sheet.map(|sheet| sheet.accounts).unwrap_or_default(),
        })
    }

    /// The last event, if it is a report.
    pub(crate) fn last_report(&self) -> Option<&Report> {
        match &self.last {
            Some(ClientEvent::Session(Event::Report(update))) => Some(&update.report),
            _ => None,
        }
    }

    /// Sends the message of `verb` at once.
    pub(crate) fn send(
        &mut self,
        verb: impl FnOnce(&mut Client<AnyPort>) -> Result<Sent, Error>,
    ) -> Result<Sent, Error> {
        verb(&mut self.inner).inspect(|_| self.inner.flush())
    }
}

impl rialto_config {
    /// Which of two opposite flags is set.
    fn choice(&self, [yes, no]: [u64; 2], names: &str) -> Result<Option<bool>, Error> {
        match (self.flags & yes != 0, self.flags & no != 0) {
            (true, true) => Err(invalid(format!("flags: set only one of {names}"))),
            (false, false) => Ok(None),
            (is_yes, _) => Ok(Some(is_yes)),
        }
    }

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
                order.account(account(self.account, accounts)?)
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
                let days = gregorian::days_of_number(date.into());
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
