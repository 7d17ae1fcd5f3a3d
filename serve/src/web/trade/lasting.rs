//! What clients call their orders that last several days, where logs and files of past days do not say it.
//!
//! That is so for an order that was carried before release 0.4, for an id of more than 64 bytes, and with `store = false`.
//! Each such order that an answer shows is noted in a file, with its id of that day and the client's text. Without the file
//! it has no text on later days, and is found by today's id, or by the text if it was never changed.

use super::client_ids::MODE;
use crate::common::whole_file::{self, Readers, Survives};
use crate::live::records::accounts::{Accounts, DayCode, Order, OrderId, OrderKey};
use rialto_base::types::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What an order keeps from day to day: its short client order id, and its last date.
type Mark = (ClOrdId, u32);

/// See the module's head. Some 200 bytes for each open order and each day on which it was shown.
pub struct Lasting {
    path: PathBuf,
    /// Past days have files, which lead from every id of an order to its first one.
    has_files: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    by_id: BTreeMap<String, Mark>,
    /// The client's text, which may be empty, and the ids of all days, oldest first.
    orders: BTreeMap<Mark, (Arc<str>, Vec<OrderId>)>,
    by_text: BTreeSet<(Arc<str>, Mark)>,
    /// Orders that ended before this day are dropped.
    tidied: DayCode,
}

impl State {
    /// `is_carried`: it is the order that has had this mark on earlier days. Else it takes the mark from that one.
    fn add(&mut self, id: OrderId, mark: Mark, is_carried: bool, text: &str) {
        if !is_carried {
            self.remove(mark);
        }
        let (text, ids) = self.orders.entry(mark).or_insert_with(|| (text.into(), Vec::new()));
        ids.push(id);
        self.by_text.insert((text.clone(), mark));
        self.by_id.insert(id.to_string(), mark);
    }

    fn remove(&mut self, mark: Mark) {
        let Some((text, ids)) = self.orders.remove(&mark) else { return };
        self.by_text.remove(&(text, mark));
        for id in ids.iter().map(OrderId::to_string) {
            // The order that has replaced this one has taken its ids.
            if self.by_id.get(&id) == Some(&mark) {
                self.by_id.remove(&id);
            }
        }
    }

    fn read(&mut self, line: &str) -> Option<()> {
        let [id, inner, last, carried, text] = line.splitn(5, ' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        let mark = (ClOrdId::new(inner)?, last.parse().ok()?);
        self.add(id.parse().ok()?, mark, carried.parse().ok()?, text.strip_suffix('\t')?);
        Some(())
    }
}

/// Its first line break ends a line before it that a full disk has torn. A whole line ends with a tab, which no text has.
fn line(id: OrderId, (inner, last): Mark, is_carried: bool, text: &str) -> String {
    format!("\n{id} {inner} {last} {is_carried} {text}\t")
}

fn mark_of(order: &Order) -> Option<Mark> {
    Some((order.cl_ord_id, order.last_date?))
}

/// Today's order that came from the day before with this mark.
fn carried(accounts: &Accounts, account: AccountName, mark: Mark) -> Option<Order> {
    let order = accounts.order_of_client(account, mark.0)?;
    (order.earlier.is_some() && mark_of(order) == Some(mark)).then_some(*order)
}

/// Orders of earlier days that a client may mean.
pub struct Marks(Vec<Mark>);

impl Marks {
    /// The one that today has for `account`.
    pub fn order(&self, accounts: &Accounts, account: AccountName) -> Option<Order> {
        self.0.iter().find_map(|mark| carried(accounts, account, *mark))
    }
}

impl Lasting {
    /// Reads the file of the directory `data`, if there is one.
    pub fn new(data: &Path, has_files: bool) -> Lasting {
        let (path, mut state) = (data.join("lasting-order-ids"), State::default());
        match std::fs::read(&path) {
            Ok(bytes) => {
                for line in String::from_utf8_lossy(&bytes).lines() {
                    state.read(line);
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => tracing::warn!("{}: cannot be read: {error}", path.display()),
        }
        Lasting { path, has_files, state: Mutex::new(state) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn append(path: &Path, text: &str) -> io::Result<()> {
        File::options().create(true).append(true).mode(MODE).open(path)?.write_all(text.as_bytes())
    }

    /// Notes an order of today that a service has sent, if it lasts. `is_logged`: the next day's log will have its ids.
    /// Written at once and not synced.
    pub fn note(&self, day: DayCode, order: &Order, text: &str, is_logged: bool) {
        let Some(mark) = mark_of(order) else { return };
        let (id, is_carried) = (OrderId { day, key: order.key }, order.earlier.is_some());
        let mut state = self.state();
        let replaced =
            order.replaces.map(|urn| OrderId { day, key: OrderKey { urn, ..order.key } });
        let is_noted = |id: OrderId| state.by_id.contains_key(&id.to_string());
        let has_old_ids = replaced.is_some_and(is_noted) || state.orders.contains_key(&mark);
        if is_noted(id) || is_logged && self.has_files && !has_old_ids {
            return;
        }
        state.add(id, mark, is_carried, text);
        let mut lines = line(id, mark, is_carried, text);
        let old =
            replaced.and_then(|old| state.by_id.get(&old.to_string())).filter(|&&old| old != mark);
        for earlier in
            old.and_then(|old| state.orders.get(old)).map_or(Vec::new(), |old| old.1.clone())
        {
            state.add(earlier, mark, true, text);
            lines += &line(earlier, mark, true, text);
        }
        if let Err(error) = Lasting::append(&self.path, &lines) {
            tracing::warn!("{}: cannot be written: {error}", self.path.display());
        }
    }

    /// The client's text for an order that is noted.
    pub fn text(&self, id: OrderId) -> Option<String> {
        let state = self.state();
        let text = state.orders.get(state.by_id.get(&id.to_string())?)?.0.to_string();
        (!text.is_empty()).then_some(text)
    }

    /// The order that had this id.
    pub fn of_id(&self, id: OrderId) -> Marks {
        Marks(self.state().by_id.get(&id.to_string()).copied().into_iter().collect())
    }

    /// The orders of all accounts that had this text.
    pub fn of_text(&self, text: &str) -> Marks {
        let (state, first) = (self.state(), (Arc::from(text), (Alpha([0; 14]), 0)));
        let same = state.by_text.range(first..).take_while(|(known, _)| **known == *text);
        Marks(same.map(|(_, mark)| *mark).collect())
    }

    /// Once a day drops the orders of earlier days for which `goes_on` is false. O(orders), and writes the whole file.
    pub fn tidy(&self, today: DayCode, goes_on: impl Fn(Marks) -> bool) {
        let mut state = self.state();
        if std::mem::replace(&mut state.tidied, today) == today {
            return;
        }
        let old = state.orders.iter().filter(|(_, (_, ids))| ids.iter().all(|id| id.day != today));
        let ended = old.map(|(mark, _)| *mark).filter(|mark| !goes_on(Marks(vec![*mark])));
        let ended: Vec<Mark> = ended.collect();
        if ended.is_empty() {
            return;
        }
        ended.into_iter().for_each(|mark| state.remove(mark));
        let lines = state
            .orders
            .iter()
            .flat_map(|(mark, (text, ids))| ids.iter().map(move |id| line(*id, *mark, true, text)));
        let text: String = lines.collect();
        if let Err(error) =
            whole_file::write(&self.path, text.as_bytes(), Readers::Owner, Survives::Kill)
        {
            tracing::warn!("{}: cannot be written: {error}", self.path.display());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::accounts::{Kind, Lifetime, Terms};

    fn order(urn: u32, inner: &str, is_carried: bool) -> Order {
        let (price, shares, lifetime) = (Price(1), Quantity(1), Some(Lifetime::TillCanceled));
        let terms = Terms {
            symbol: Symbol::BLANK,
            side: None,
            price,
            shares,
            lifetime,
            kind: Kind::default(),
            short: None,
        };
        let key = OrderKey { session: SessionSlot(0), urn: Urn(urn) };
        let mut order =
            Order::new((Seq(1), Nanos(1)), OrderId { day: DayCode::default(), key }, terms);
        (order.cl_ord_id, order.last_date) = (ClOrdId::new(inner).unwrap(), Some(30_000));
        order.earlier = is_carried.then_some(OrderRef(1));
        order
    }

    #[test]
    fn the_id_of_a_replaced_order_names_the_newest_one_on_later_days() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Lasting::new(dir.path(), true);
        let [one, two] = ["2026-12-21", "2026-12-22"].map(DayCode::of_name);
        for (urn, name) in [(1, "first"), (2, "second"), (3, "third")] {
            let mut order = order(urn, name, false);
            order.replaces = (urn > 1).then(|| Urn(urn - 1));
            open().note(one, &order, "", false);
        }
        let running = open();
        running.tidy(two, |marks| marks.0[0].0.text() == "third");
        for lasting in [running, open()] {
            let first = lasting.of_id(OrderId { day: one, key: order(1, "x", false).key });
            assert_eq!(first.0[0].0.text(), "third");
        }
    }

    #[test]
    fn ids_outlive_restarts_until_their_order_ends_or_another_takes_its_name() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Lasting::new(dir.path(), true);
        let [one, two, three] = ["2026-12-21", "2026-12-22", "2026-12-23"].map(DayCode::of_name);
        let knows =
            |day, urn| !open().of_id(OrderId { day, key: order(urn, "x", false).key }).0.is_empty();
        for (urn, name) in [(1, "stays"), (2, "ends"), (3, "again")] {
            open().note(one, &order(urn, name, false), &format!("it {name}"), false);
        }
        let torn = line(
            OrderId { day: one, key: order(4, "x", false).key },
            (Alpha([b'x'; 14]), 1),
            false,
            "torn",
        );
        Lasting::append(&open().path, &torn[..torn.len() - 2]).unwrap();
        open().note(two, &order(7, "stays", true), "", false);
        open().note(two, &order(8, "again", false), "it again", false);
        assert_eq!([1, 2, 3, 4].map(|urn| knows(one, urn)), [true, true, false, false]);
        assert_eq!(open().of_text("it stays").0.len(), 1);

        open().tidy(three, |marks| marks.0[0].0.text() == "stays");
        assert_eq!(
            [knows(one, 1), knows(two, 7), knows(one, 2), knows(two, 8)],
            [true, true, false, false]
        );
        let id = OrderId { day: two, key: order(7, "x", true).key };
        assert_eq!(open().text(id).as_deref(), Some("it stays"));
    }
}
