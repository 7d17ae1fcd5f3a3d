//! The alarm about a table that all firms share: a line before the first firm is refused, and one when it is.

use rialto_base::types::text::grouped;
use rialto_base::types::{Alpha, Symbol};
use rialto_exchange::places::{Fill, SharedTable};
use std::collections::BTreeMap;

/// From this [`Fill::percent`] on, a table is worth a warning. The alert `RialtoTableFilling` has the same value.
const FILLING_PERCENT: u8 = 75;
/// Below this, it is calm again. So a table that stays near a threshold gives no further line.
const CALM_PERCENT: u8 = 50;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Stage {
    #[default]
    Calm,
    Filling,
    Refusing,
}

/// For each table, the worst that was told of each firm and symbol since the table was calm.
#[derive(Default)]
pub(super) struct TableAlarms([BTreeMap<(Alpha<4>, Symbol), Stage>; SharedTable::ALL.len()]);

impl TableAlarms {
    /// The line that is due for one table.
    pub(super) fn look(&mut self, table: SharedTable, fill: Fill) -> Option<String> {
        let told = &mut self.0[table as usize];
        let stage = match fill.percent {
            100.. => Stage::Refusing,
            FILLING_PERCENT.. => Stage::Filling,
            CALM_PERCENT.. => return None,
            _ => {
                told.clear();
                return None;
            }
        };
        let told = told.entry((fill.firm, fill.symbol)).or_default();
        if stage <= *told {
            return None;
        }
        *told = stage;
        let Fill { used, places, firm, held, symbol, .. } = fill;
        let (name, key) = match table {
            SharedTable::Orders => ("open orders".into(), Some("capacity.orders_max")),
            SharedTable::Lasting => ("lasting orders".into(), Some("orders.lasting_max")),
            SharedTable::Stops => (format!("stops in {symbol}"), None),
            SharedTable::Pages => {
                (format!("price pages of {symbol}"), Some("capacity.price_pages_max"))
            }
            SharedTable::MassCancels => ("waiting mass cancels".into(), None),
        };
        let state = match stage {
            Stage::Refusing if used >= places => "is full, and all firms are refused".into(),
            Stage::Refusing => format!("has no place for {firm}, which has its share"),
            _ => "is filling up".into(),
        };
        let otherwise =
            key.map(|key| format!(". Otherwise raise {key} for the next day")).unwrap_or_default();
        let [used, places, held] = [used, places, held].map(|count| grouped(count.into()));
        Some(format!(
            "the table of {name} {state}: {used} of {places} places are used, {held} by {firm}. If that firm's program \
             is faulty, use `rialto admin block {firm}`{otherwise}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_told_before_and_at_the_first_refusal_and_again_only_after_it_was_calm() {
        let mut alarms = TableAlarms::default();
        let mut look = |percent: u8, used| {
            let fill = Fill {
                used,
                places: 2_000,
                firm: Alpha(*b"ALFA"),
                held: 1_001,
                percent,
                ..Fill::default()
            };
            alarms.look(SharedTable::Orders, fill).unwrap_or_default()
        };
        assert_eq!(look(74, 1_100), "");
        let filling = "the table of open orders is filling up: 1,200 of 2,000 places are used, 1,001 by ALFA.";
        assert!(look(75, 1_200).starts_with(filling));
        assert!(look(100, 1_300).contains("has no place for ALFA, which has its share:"));
        assert_eq!([99, 100, 50, 100, 49].map(|percent| look(percent, 1_300)), [""; 5]);
        assert!(look(100, 2_000).contains("is full, and all firms are refused"));
    }

    #[test]
    fn another_firm_at_the_top_is_told_once() {
        let mut alarms = TableAlarms::default();
        let told = [b"ALFA", b"BRVO", b"ALFA", b"BRVO"].map(|firm| {
            let fill = Fill { places: 64, firm: Alpha(*firm), percent: 100, ..Fill::default() };
            alarms.look(SharedTable::Pages, fill).is_some()
        });
        assert_eq!(told, [true, true, false, false]);
    }
}
