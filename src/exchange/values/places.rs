//! The tables that all firms share, and who gets a place in them. `exchange.md` has the rules under *Fair use*.
//!
//! Plain values. `orders::room` applies the rule to an order, and [`Census`](crate::Census) counts the places.

use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Stops that wait in one symbol, at most: one match may trigger them all.
pub(crate) const STOPS_MAX: u32 = 10_000;

/// A table of fixed size in which the orders or requests of all firms take places.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SharedTable {
    /// Open orders of the venue: `capacity.orders_max`.
    Orders,
    /// Orders that last several days: `orders.lasting_max`.
    Lasting,
    /// Stops that wait in one symbol.
    Stops,
    /// Price pages of one symbol: `capacity.price_pages_max`.
    Pages,
    /// Mass cancels of members that wait for their next step.
    MassCancels,
}

impl SharedTable {
    /// In the order of their numbers.
    pub const ALL: [SharedTable; 5] = {
        use SharedTable::*;
        [Orders, Lasting, Stops, Pages, MassCancels]
    };

    /// Its name in `status.json` and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            SharedTable::Orders => "orders",
            SharedTable::Lasting => "lasting_orders",
            SharedTable::Stops => "stops",
            SharedTable::Pages => "price_pages",
            SharedTable::MassCancels => "mass_cancels",
        }
    }
}

/// How a day gives out the places of its shared tables.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sharing {
    /// Whoever asks gets a place, until the table is full.
    FirstCome,
    /// `capacity.fair_use`: a firm gets no place while it holds more than are free.
    Fair,
}

impl Sharing {
    pub(crate) fn of(has_fair_use: bool) -> Sharing {
        if has_fair_use { Sharing::Fair } else { Sharing::FirstCome }
    }

    pub(crate) fn is_fair(self) -> bool {
        self == Sharing::Fair
    }

    /// True when a firm gets one more place, while all firms have `used` of the `places`. `held` counts those of that firm, and
    /// is called only when more than half are used.
    pub(crate) fn grants(self, used: u32, places: u32, held: impl FnOnce() -> u32) -> bool {
        let free = places.saturating_sub(used);
        let is_open = !self.is_fair() || used <= free || planted::is(Bug::FirmTakesAll);
        free > 0 && (is_open || held() <= free)
    }

    /// While fewer of the `places` are used, every firm gets one.
    pub(crate) fn open_below(self, places: u32) -> u32 {
        if self.is_fair() { places.min(places / 2 + 1) } else { places }
    }

    /// What a firm is told that gets no place in `table`.
    pub(crate) fn reason(self, table: SharedTable) -> RejectCode {
        match table {
            _ if !self.is_fair() => RejectReason::ProcessingError.into(),
            SharedTable::Orders => RejectCode::ORDERS_FULL,
            SharedTable::Lasting => RejectCode::LASTING_FULL,
            SharedTable::Stops => RejectCode::STOPS_FULL,
            SharedTable::Pages => RejectCode::PAGES_FULL,
            SharedTable::MassCancels => RejectCode::MASS_CANCELS_FULL,
        }
    }
}

/// How full a shared table is, and whose it is. All 0 and blank for a table that the day does not have, or that cannot run out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Fill {
    /// Places that all firms hold.
    pub used: u32,
    /// All places.
    pub places: u32,
    /// The firm that holds the most; blank if none holds any.
    pub firm: Alpha<4>,
    /// Places of that firm.
    pub held: u32,
    /// Where each symbol has its own table: the symbol whose table is fullest. Else blank.
    pub symbol: Symbol,
    /// How near that firm is to being refused: 100 = it gets no place.
    pub percent: u8,
}

impl Fill {
    /// `firm` holds the most places: `held` of them.
    pub(crate) fn new(
        sharing: Sharing,
        used: u32,
        places: u32,
        (firm, held): (Alpha<4>, u32),
    ) -> Fill {
        let counted = u64::from(used) + if sharing.is_fair() { held.into() } else { 0 };
        let percent = match places {
            0 => 0,
            _ if !sharing.grants(used, places, || held) => 100,
            _ => (counted * 100 / u64::from(places)).min(99) as u8,
        };
        Fill { used, places, firm, held, symbol: Symbol::BLANK, percent }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What each of four firms gets of `places`, if one after the other takes all that it can.
    fn taken(sharing: Sharing, places: u32) -> [u32; 4] {
        let mut used = 0;
        [(); 4].map(|()| {
            let mut held = 0;
            while sharing.grants(used, places, || held) {
                (used, held) = (used + 1, held + 1);
            }
            held
        })
    }

    #[test]
    fn each_greedy_firm_leaves_half_of_what_it_found() {
        assert_eq!(taken(Sharing::Fair, 1_000), [501, 250, 125, 63]);
        assert_eq!(taken(Sharing::Fair, 1), [1, 0, 0, 0]);
        assert_eq!(taken(Sharing::FirstCome, 1_000), [1_000, 0, 0, 0]);
    }

    #[test]
    fn the_first_refusal_comes_where_the_open_part_ends_and_is_100_percent() {
        for sharing in [Sharing::Fair, Sharing::FirstCome] {
            for places in 1..300 {
                let most = taken(sharing, places)[0];
                assert_eq!(sharing.open_below(places), most);
                let percent = |held| Fill::new(sharing, held, places, (Alpha::BLANK, held)).percent;
                assert!(percent(most - 1) < 100 && percent(most) == 100, "{places}");
            }
        }
    }
}
