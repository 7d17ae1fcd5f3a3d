//! Rules: what each version of the core has changed, each change by its name.
//!
//! A day keeps the rules and the record layouts under which it began; its Genesis holds their version.
//! Code that a later version changed asks [`Rules`] by the name of the change, so that a day of an older
//! version gives the same events, byte for byte, and the same state hash. One version per release: until
//! the release, the newest one may still change. The table of versions stands in `exchange.md`.

use rialto_base::planted::{self, Bug};

/// Version of the rules and layouts of days that begin now.
pub const CORE_VERSION: u16 = 7;

/// The release that brought each version, from version 1 on.
const RELEASES: [&str; CORE_VERSION as usize] =
    ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"];

/// The rules of one day.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Rules(u16);

impl Rules {
    /// Of days that begin now.
    pub const NEWEST: Rules = Rules(CORE_VERSION);

    /// Of a core version; `None` when this program does not have it.
    pub fn of(core_version: u16) -> Option<Rules> {
        (1..=CORE_VERSION).contains(&core_version).then_some(Rules(core_version))
    }

    /// Their version.
    pub fn version(self) -> u16 {
        self.0
    }

    /// The release that brought them.
    pub fn release(self) -> &'static str {
        RELEASES[self.0 as usize - 1]
    }

    /// True for days of core version `version` and later ones.
    #[inline(always)]
    pub fn at_least(self, version: u16) -> bool {
        self.0 >= version
    }

    /// An order that asks not to be displayed is refused. Before, it was accepted and shown to everybody.
    #[inline(always)]
    pub fn refuse_hidden_orders(self) -> bool {
        self.at_least(2)
    }

    /// Orders that are not offered are refused, and day orders at the end of the day canceled, with the
    /// standard's own codes. Before, the former all had 0x0024, and the latter `E`, which is for orders that
    /// come after the close.
    #[inline(always)]
    pub fn standard_codes(self) -> bool {
        self.at_least(2)
    }

    /// Event records have the fields behind their first layout (`layout!`, `first`).
    #[inline(always)]
    pub fn long_records(self) -> bool {
        self.at_least(2)
    }

    /// The event log says the time once a second.
    #[inline(always)]
    pub fn clock_events(self) -> bool {
        self.at_least(2)
    }

    /// Snapshots hold the last price of each symbol and the last second that was said.
    pub fn long_snapshots(self) -> bool {
        self.at_least(2)
    }

    /// An order, a replace or a cancel may carry its origin: the client's whole id and the name of a key. Both logs keep them.
    #[inline(always)]
    pub fn long_ids(self) -> bool {
        self.at_least(3)
    }

    /// Acts of operators, mass cancel, the switch of order entry, post-only, self-match prevention and the replace that
    /// keeps the old order exist. So do the rules of `trading.md`, as far as Genesis has them.
    #[inline(always)]
    pub fn acts(self) -> bool {
        self.at_least(3)
    }

    /// A `NewKey` keeps what its sender says about the replaced keys, and the closing file revokes them for good.
    pub fn revokes_keys(self) -> bool {
        self.at_least(4)
    }

    /// An order never trades after its time, and expiry comes before an auction. Before, it traded until a step canceled it.
    pub fn expires_on_time(self) -> bool {
        self.at_least(4) && !planted::is(Bug::ExpiredOrderTrades)
    }

    /// A call is prolonged after an outage or a halt, and ends without an auction if members could not use it at the close.
    pub fn usable_calls(self) -> bool {
        self.at_least(4) && !planted::is(Bug::AuctionWithoutCall)
    }

    /// An auction that is due does not begin in a halt, or in a phase that is not its own.
    pub fn auctions_wait(self) -> bool {
        self.at_least(4) && !planted::is(Bug::AuctionInHalt)
    }

    /// Every timed call has collars. Before, only the call after a pause had.
    pub fn collars_every_call(self) -> bool {
        self.at_least(4)
    }

    /// No match is outside the day's band. Before, orders that were older than a change of the band traded there.
    pub fn keeps_band(self) -> bool {
        self.at_least(4) && !planted::is(Bug::MatchOutsideBand)
    }

    /// A bust takes its price out of the record, and an operator can set the price, hold a call and bust a range. Before, the
    /// last price stayed, and those deeds could not be read.
    pub fn price_of_record(self) -> bool {
        self.at_least(4)
    }

    /// A stop's collar counts from its trigger, its rest stays in the book, it joins a call, and it waits outside the band.
    /// Each firm has places for stops of its own.
    pub fn stops_protect(self) -> bool {
        self.at_least(4)
    }

    /// A symbol refuses orders while its triggered stops wait to enter.
    pub fn stops_first(self) -> bool {
        self.at_least(4) && !planted::is(Bug::OrderBeforeStop)
    }

    /// A reduction keeps to the lot, and an account can sell what it has below one lot.
    pub fn sells_odd_lots(self) -> bool {
        self.at_least(4) && !planted::is(Bug::OddLotStays)
    }

    /// A sell may be marked short or exempt. Before, these side letters were refused.
    pub fn short_sales(self) -> bool {
        self.at_least(4)
    }

    /// An order that meets its own firm outside the moving band is prevented. Before, it paused the symbol.
    pub fn prevents_before_pause(self) -> bool {
        self.at_least(4)
    }

    /// An order that is reduced below `large_shares` loses the rate for large orders.
    pub fn reduction_ends_rebate(self) -> bool {
        self.at_least(4)
    }

    /// A market order for an auction has no firm's collar, and without a band a buy has a limit near the last price. An
    /// Imbalance without a price has the surplus of these orders.
    pub fn market_orders_in_calls(self) -> bool {
        self.at_least(4)
    }

    /// Accepted repeats the end of an iceberg or a stop too. Before, it repeated only the peak or the stop price.
    pub fn echoes_all(self) -> bool {
        self.at_least(4)
    }

    /// A replace that asks to keep the old order is refused if post-only or the price test would cancel the new one.
    pub fn refuses_futile_replaces(self) -> bool {
        self.at_least(4)
    }

    /// A block may have the verdict [`Verdict::LATE`](crate::command::Verdict::LATE). Before, that value meant malformed.
    pub fn refuses_late_orders(self) -> bool {
        self.at_least(5)
    }

    /// A bust or an operator's price also corrects a running call's collars, the breakers' level, the price test and the feed.
    pub fn repairs_reach(self) -> bool {
        self.at_least(5) && !planted::is(Bug::RepairKeepsCollars)
    }

    /// The act `Close` ends no hold, and its auctions stay inside their collars. Before, they traded at any price.
    pub fn close_keeps_collars(self) -> bool {
        self.at_least(5) && !planted::is(Bug::CloseWithoutCollars)
    }

    /// A range of busts is judged by its sum. Before, each match was judged and taken back by itself.
    pub fn sums_ranges(self) -> bool {
        self.at_least(5) && !planted::is(Bug::RangeByMatch)
    }

    /// The price test holds from the match that starts it. Before, it began when the incoming order was done.
    pub fn tests_at_once(self) -> bool {
        self.at_least(5) && !planted::is(Bug::TestAfterOrder)
    }

    /// A match that the firm's prevention would stop sets no price, and a firm's own order begins no pause.
    pub fn knows_self_matches(self) -> bool {
        self.at_least(5) && !planted::is(Bug::SelfMatchSetsPrice)
    }

    /// A step counts the work of triggered stops and of the price test, symbols take turns, and fill or kill counts peaks.
    /// Before, a stop was one unit whatever it did, and the other work was done in one command.
    pub fn steps_count_work(self) -> bool {
        self.at_least(5) && !planted::is(Bug::StepCountsStops)
    }

    /// A triggered stop enters inside the day's band. Before, it kept a limit outside.
    pub fn stops_keep_band(self) -> bool {
        self.at_least(5) && !planted::is(Bug::StopOutsideBand)
    }

    /// A level of the breakers stays used after a repair if later prices have reached it. Before, only the prices of its first
    /// moment counted, so a bust could halt the market a second time.
    pub fn confirms_levels(self) -> bool {
        self.at_least(6) && !planted::is(Bug::BustHaltsAgain)
    }

    /// An act that sets a reference price is a repair for the breakers and the price test. Before, the index kept the price of Genesis.
    pub fn repairs_references(self) -> bool {
        self.at_least(6) && !planted::is(Bug::IndexKeepsReference)
    }

    /// A repair gives market orders for an auction a new limit. Before, they kept the one that came from the wrong price.
    pub fn repairs_limits(self) -> bool {
        self.at_least(6) && !planted::is(Bug::RepairKeepsLimits)
    }

    /// An order may name a group for self-match prevention. Before, those bytes were not read.
    pub fn has_groups(self) -> bool {
        self.at_least(6)
    }

    /// Two orders of one account begin no pause and no extension. Before, that held only for an immediate order.
    pub fn own_orders_never_pause(self) -> bool {
        self.at_least(6) && !planted::is(Bug::OwnOrdersPause)
    }

    /// A breaker halts the market in the command that reaches its level. Before, it did so at the next Tick.
    pub fn halts_at_once(self) -> bool {
        self.at_least(6) && !planted::is(Bug::BreakerWaitsForTick)
    }

    /// Only `Uncross` ends a hold. Before, the end of the day did too.
    pub fn holds_last(self) -> bool {
        self.at_least(6) && !planted::is(Bug::HoldEndsAtNight)
    }

    /// Genesis and `AddSymbol` can ask for the default moving band and the default protection, and a pause needs neither
    /// auctions nor `reopening_seconds`. Before, each symbol had fixed values.
    pub fn has_default_guards(self) -> bool {
        self.at_least(7)
    }

    /// A market order for an auction has a limit near the price of record on both sides. Before, a sell accepted any price.
    pub fn protects_auction_sells(self) -> bool {
        self.at_least(7)
    }

    /// In a day with auctions, a symbol that an act adds is held in a call. Before, it traded at once.
    pub fn holds_new_listings(self) -> bool {
        self.at_least(7)
    }

    /// Genesis and the closing file keep the splits of the index's symbols. Before, a weight stayed as it was configured.
    pub fn index_follows_splits(self) -> bool {
        self.at_least(7)
    }

    /// The acts `Revoke` and `RotateKey`. Before, their bytes were no deed.
    pub fn revokes_operators_and_rotates_keys(self) -> bool {
        self.at_least(7)
    }

    /// Accepted has a field for the order's group. Before, an iceberg or a stop with an end did not repeat its group.
    #[inline(always)]
    pub fn echoes_every_group(self) -> bool {
        self.at_least(7)
    }

    /// A session can ask for an account's balance, and for a symbol's ticks and bands. Before, these messages were malformed.
    pub fn answers_queries(self) -> bool {
        self.at_least(7)
    }

    /// The orders of a mass cancel trade no more from its command on. Before, each traded until a step reached it.
    #[inline(always)]
    pub fn cancels_at_once(self) -> bool {
        self.at_least(7) && !planted::is(Bug::SweptOrderTrades)
    }

    /// The feed has only letters of ITCH 5.0. Before, a price of record had the cross `P`, and a repair could leave the breakers' level `0`.
    pub fn has_standard_letters(self) -> bool {
        self.at_least(7)
    }

    /// The quantity of a replace or a cancel includes the shares that the prevention `decrement` has taken, as in OUCH 5.0.
    /// Before, it included only executed shares.
    pub fn counts_prevented_shares(self) -> bool {
        self.at_least(7)
    }

    /// An operator can halt and block when the day's acts are used up. Before, the journal had no reserve.
    pub fn reserves_stops(self) -> bool {
        self.at_least(7)
    }

    /// The next day has the act that holds a symbol. Before, it knew only that the symbol is held.
    pub fn carries_hold_acts(self) -> bool {
        self.at_least(7)
    }

    /// A market stop that starts the price test is tested as a market order. Before, what was left of it could rest.
    pub fn tests_stops_as_market(self) -> bool {
        self.at_least(7)
    }

    /// When a bust leaves the price test with matches of one price, a repair goes by that price. Before, the busted one counted too.
    pub fn falls_forget_busts(self) -> bool {
        self.at_least(7)
    }

    /// False when a day that has issued so many references has no further one. From version 4 on every reference fits
    /// the 63 bits that databases have for it.
    #[inline(always)]
    pub fn has_reference(self, issued: u32) -> bool {
        issued < u32::MAX >> 1 || self.has_late_reference(issued)
    }

    #[cold]
    #[inline(never)]
    fn has_late_reference(self, issued: u32) -> bool {
        issued < u32::MAX && !self.at_least(4)
    }

    /// The state hash's chain takes the words of an event one pair after the other, all with one key. Before, each
    /// word had a key of its own, and the products were combined in further steps.
    #[inline(always)]
    pub fn serial_chain(self) -> bool {
        self.at_least(3)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_reference_fits_63_bits() {
        let last = i32::MAX as u32;
        assert!(Rules(4).has_reference(last - 1) && !Rules(4).has_reference(last));
        assert!(Rules::NEWEST.has_reference(last - 1) && !Rules::NEWEST.has_reference(last));
        assert!(Rules(3).has_reference(u32::MAX - 1) && !Rules(3).has_reference(u32::MAX));
    }

    #[test]
    fn each_version_has_its_release_and_others_are_unknown() {
        assert_eq!(Rules::of(1).unwrap().release(), "0.1.0");
        // A release without new rules keeps the core version of the one before.
        assert_eq!((Rules::NEWEST.release(), env!("CARGO_PKG_VERSION")), ("0.7.0", "0.7.0"));
        assert_eq!([Rules::of(0), Rules::of(CORE_VERSION + 1)], [None, None]);
        assert!(!Rules(1).refuse_hidden_orders() && Rules::NEWEST.refuse_hidden_orders());
    }
}
