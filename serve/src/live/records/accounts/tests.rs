//! The records of accounts against the exchange itself: random orders, then equal balances.

use super::*;
use rialto_base::random::SplitMix64;
use rialto_exchange::Exchange;
use rialto_exchange::command::*;
use rialto_exchange::genesis::*;

fn alpha<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

/// Two symbols; accounts A1 and B1 with a session each, and a second session `ALFA02` that a service uses.
fn genesis() -> Genesis {
    let symbol = |name| SymbolSpec {
        symbol: alpha(name),
        tick: 100,
        lot: 1,
        price_min: Price(100),
        price_max: Price(1_000_000),
        protection: 500,
    };
    let account = |name, firm| AccountSpec {
        name: alpha(name),
        firm,
        cash: Notional(4_000_000_000),
        limits: Limits { day_shares_max: 20_000, ..Limits::default() },
        positions: vec![(Locate(1), 5_000), (Locate(2), 5_000)],
    };
    let session =
        |user, firm| SessionSpec { user: alpha(user), firm, default_account: AccountSlot(firm) };
    Genesis {
        core_version: CORE_VERSION,
        midnight: Nanos(0),
        day_of_year: 1,
        incarnation: b'A',
        feed_name: alpha("RIALTO"),
        hash_seed: 1,
        capacities: Capacities { orders_max: 1_000, price_pages_max: 64 },
        symbols: vec![symbol("ALPH"), symbol("BETA")],
        firms: vec![alpha("ALFA"), alpha("BRVO")],
        accounts: vec![account("A1", 0), account("B1", 1)],
        sessions: vec![session("ALFA01", 0), session("ALFA02", 0), session("BRVO01", 1)],
        ..Genesis::empty()
    }
}

/// An exchange and the records of it.
pub(crate) struct Pair {
    exchange: Exchange,
    pub(crate) accounts: Accounts,
    pub(crate) log: Vec<(Seq, Nanos, Event)>,
    commands: u64,
    events: u64,
    /// Next client sequence and reference of each session.
    next: [(u64, u32); 3],
}

impl Pair {
    pub(crate) fn new() -> Pair {
        let genesis = genesis();
        let watch =
            Watch { accounts: vec![alpha("A1"), alpha("B1")], services: vec![alpha("ALFA02")] };
        let accounts = Accounts::new(&Arc::new(genesis.clone()), "2026-12-23", &watch);
        let exchange = Exchange::new(&genesis).unwrap();
        let mut pair =
            Pair { exchange, accounts, log: Vec::new(), commands: 0, events: 0, next: [(1, 1); 3] };
        pair.apply(&Command::Genesis(&genesis.encode()));
        pair.apply(&Command::Phase(Phase::Open));
        for session in 0..3 {
            pair.apply(&Command::Login(Login::plain(SessionSlot(session), 1, Nanos(1))));
        }
        pair
    }

    fn apply(&mut self, command: &Command<'_>) {
        self.commands += 1;
        let time = Nanos(self.commands * 1_000);
        let mut events: Vec<Event> = Vec::new();
        self.exchange.apply(Seq(self.commands), time, command, &mut events);
        for event in events {
            self.events += 1;
            self.accounts.apply(Seq(self.events), time, &event);
            self.log.push((Seq(self.events), time, event));
        }
    }

    fn send(&mut self, session: usize, body: MessageBody) {
        let head = MessageHead {
            session: SessionSlot(session as u16),
            verdict: Verdict::Ok as u8,
            body: 0,
            generation: 1,
            client_seq: self.next[session].0,
            received: Nanos(self.commands),
        };
        self.next[session].0 += 1;
        self.apply(&Command::Message(head, body));
    }

    pub(crate) fn enter(
        &mut self,
        session: usize,
        side: Side,
        shares: u32,
        price: u32,
        tif: u8,
    ) -> OrderKey {
        let urn = Urn(self.next[session].1);
        self.next[session].1 += 1;
        self.send(
            session,
            MessageBody::Enter(Enter {
                urn,
                quantity: Quantity(shares),
                price: u64::from(price),
                symbol: alpha(if urn.0.is_multiple_of(3) { "BETA" } else { "ALPH" }),
                account: AccountName::BLANK,
                min_quantity: Quantity(0),
                cl_ord_id: alpha(&format!("c{}", urn.0)),
                side: side.letter(),
                tif,
                display: b'Y',
                capacity: b'P',
                iso: b'N',
                cross: b'N',
                flags: 0,
                group: [0; 2],
                zero: 0,
            }),
        );
        OrderKey { session: SessionSlot(session as u16), urn }
    }

    pub(crate) fn replace(&mut self, old: OrderKey, total: u32, price: u32) -> OrderKey {
        let session = usize::from(old.session.0);
        let urn = Urn(self.next[session].1);
        self.next[session].1 += 1;
        self.send(
            session,
            MessageBody::Replace(Replace {
                old_urn: old.urn,
                urn,
                quantity: Quantity(total),
                tif: b'0',
                display: b'Y',
                iso: b'N',
                keep_old: 0,
                price: u64::from(price),
                cl_ord_id: ClOrdId::BLANK,
                zero_tail: [0; 2],
            }),
        );
        OrderKey { urn, ..old }
    }

    fn cancel(&mut self, key: OrderKey, total: u32) {
        let cancel = Cancel { urn: key.urn, quantity: Quantity(total) };
        self.send(usize::from(key.session.0), MessageBody::Cancel(cancel));
    }

    /// Enters, changes and cancels orders, and checks the records after each step.
    pub(crate) fn trade_at_random(&mut self, steps: usize) {
        let mut random = SplitMix64::new(7);
        let mut below = |end: u64| (random.draw() % end) as u32;
        let mut keys = Vec::new();
        for _ in 0..steps {
            let session = below(3) as usize;
            let side = if below(2) == 0 { Side::Buy } else { Side::Sell };
            let price = 10_000 + 100 * below(10);
            match below(10) {
                0..6 => keys.push(self.enter(session, side, 1 + below(300), price, b'0')),
                6 => drop(self.enter(session, side, 1 + below(300), price, b'3')),
                7 => drop(self.enter(session, side, 1 + below(300), Price::MARKET.0, b'3')),
                _ if keys.is_empty() => {}
                8 => {
                    let old = keys.swap_remove(below(keys.len() as u64) as usize);
                    keys.push(self.replace(old, below(400), price));
                }
                _ => {
                    let at = below(keys.len() as u64) as usize;
                    self.cancel(keys[at], below(3) * 50);
                }
            }
            self.check();
        }
    }

    /// Balances, positions and open orders are those of the exchange.
    fn check(&self) {
        for (slot, name) in [(0, "A1"), (1, "B1")] {
            let view = self.exchange.account(AccountSlot(slot)).unwrap();
            let account = self.accounts.account(alpha(name)).unwrap();
            let ledger = &account.ledger;
            assert_eq!((view.cash_free, view.cash_held), (ledger.free, ledger.held));
            for position in view.positions {
                let own = ledger.positions[&position.locate];
                let counted = (own.free, own.held, own.counted());
                assert_eq!((position.free, position.held, position.counted), counted);
            }
            for order in account.open_orders() {
                assert_eq!(order.shares.0, order.executed.0 + order.open.0);
            }
        }
    }
}

const A1: &str = "A1";
const B1: &str = "B1";

#[test]
fn balances_equal_those_of_the_exchange() {
    let mut pair = Pair::new();
    pair.trade_at_random(5_000);
    let account = pair.accounts.account(alpha(A1)).unwrap();
    let open = account.open_orders().count() + {
        let other = pair.accounts.account(alpha(B1)).unwrap();
        other.open_orders().count()
    };
    assert_eq!(open, pair.exchange.open_orders() as usize);
    assert!(account.executions(&ALL).rows.len() > 100);
}

const ALL: Filter =
    Filter { locate: None, start: Nanos(0), end: Nanos(u64::MAX), before: None, limit: 1_000 };

#[test]
fn an_order_tells_its_whole_life_and_only_to_its_account() {
    let mut pair = Pair::new();
    let first = pair.enter(1, Side::Buy, 100, 10_000, b'0');
    pair.enter(2, Side::Sell, 30, 10_000, b'0');
    let second = pair.replace(first, 90, 10_100);
    pair.cancel(second, 50);
    let get = |key| *pair.accounts.order(alpha(A1), key).unwrap();
    let (old, new) = (get(first), get(second));
    assert_eq!((old.status, old.executed, old.open), (Status::Replaced, Quantity(30), Quantity(0)));
    assert_eq!((old.replaced_by, new.replaces), (Some(second.urn), Some(first.urn)));
    assert_eq!((new.shares, new.executed, new.open), (Quantity(50), Quantity(30), Quantity(20)));
    assert_eq!((new.status, new.terms.shares), (Status::Open, Quantity(90)));
    assert_eq!(new.average_price(), Some(10_000));
    assert!(pair.accounts.order(alpha(B1), first).is_none());
    let found = pair.accounts.order_of_client(alpha(A1), alpha("c1")).unwrap();
    assert_eq!(found.key, first);
    assert!(pair.accounts.order_of_client(alpha(B1), alpha("c1")).is_none());
    let service = pair.accounts.service(SessionSlot(1)).unwrap();
    assert_eq!(service, ServiceSession { generation: 1, applied: 3 });
    assert_eq!(pair.accounts.service(SessionSlot(0)), None);
}

#[test]
fn a_rejected_order_is_found_with_its_reason() {
    let mut pair = Pair::new();
    let key = pair.enter(1, Side::Buy, 100, 10_050, b'0');
    let order = pair.accounts.order_of_client(alpha(A1), alpha("c1")).unwrap();
    assert_eq!((order.key, order.status), (key, Status::Rejected));
    assert_eq!(order.reason, Some(Reason::Rejected(RejectReason::Price as u16)));
    let asked = Terms { lifetime: Some(Lifetime::Day), ..order.terms };
    assert!(order.terms.may_equal(&asked));
    assert!(!order.terms.may_equal(&Terms { shares: Quantity(99), ..asked }));
}

#[test]
fn what_a_change_made_is_no_answer_to_a_new_order() {
    let mut pair = Pair::new();
    let first = pair.enter(1, Side::Buy, 100, 10_000, b'0');
    let second = pair.replace(first, 90, 10_100);
    let [old, new] = [first, second].map(|key| *pair.accounts.order(alpha(A1), key).unwrap());
    assert!(old.may_be_placed_with(&old.terms));
    assert!(!new.may_be_placed_with(&new.terms));
}

#[test]
fn pages_and_changes_tell_everything_once() {
    let mut pair = Pair::new();
    let keys: Vec<OrderKey> = (0..25).map(|_| pair.enter(1, Side::Buy, 10, 10_000, b'0')).collect();
    let seen = Seq(pair.events);
    pair.cancel(keys[3], 0);
    pair.enter(2, Side::Sell, 10, 10_000, b'0');
    let account = pair.accounts.account(alpha(A1)).unwrap();
    let (mut before, mut urns, mut pages) = (None, Vec::new(), 0);
    loop {
        let page = account.orders(Which::All, &Filter { before, limit: 10, ..ALL });
        urns.extend(page.rows.iter().map(|order| order.key.urn));
        pages += 1;
        before = page.next;
        if before.is_none() {
            break;
        }
    }
    let newest_first: Vec<Urn> = keys.iter().rev().map(|key| key.urn).collect();
    assert_eq!((urns, pages), (newest_first, 3));
    let (mut after, mut urns) = (None, Vec::new());
    loop {
        let page = account.orders_after(Which::All, after, &Filter { limit: 10, ..ALL });
        urns.extend(page.rows.iter().map(|order| order.key.urn));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    let oldest_first: Vec<Urn> = keys.iter().map(|key| key.urn).collect();
    assert_eq!(urns, oldest_first);
    let oldest = |which| account.orders_after(which, None, &Filter { limit: 1, ..ALL }).rows[0].key;
    assert_eq!((oldest(Which::Done), oldest(Which::Open)), (keys[0], keys[1]));
    let done = account.orders(Which::Done, &ALL);
    let open = account.orders(Which::Open, &ALL);
    assert_eq!((done.rows.len(), open.rows.len()), (2, 23));
    let changed: Vec<Urn> =
        account.changed_after(seen).unwrap().iter().map(|order| order.key.urn).collect();
    assert_eq!(changed, [keys[3].urn, keys[0].urn]);
    assert_eq!(account.executed_after(seen).unwrap().len(), 1);
    assert_eq!(account.changed_after(Seq(pair.events)).unwrap(), []);
}

#[test]
fn executions_are_listed_in_either_direction() {
    let mut pair = Pair::new();
    for _ in 0..25 {
        pair.enter(1, Side::Buy, 10, 10_000, b'0');
        pair.enter(2, Side::Sell, 10, 10_000, b'0');
    }
    let account = pair.accounts.account(alpha(A1)).unwrap();
    let newest_first = account.executions(&ALL).rows;
    assert_eq!(newest_first.len(), 25);
    let (mut after, mut oldest_first) = (None, Vec::new());
    loop {
        let page = account.executions_after(after, &Filter { limit: 10, ..ALL });
        oldest_first.extend(page.rows);
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert!(oldest_first.iter().eq(newest_first.iter().rev()));
    let time = newest_first[10].time;
    let from = account.executions_after(None, &Filter { start: time, ..ALL }).rows;
    let until = account.executions_after(None, &Filter { end: time, ..ALL }).rows;
    assert_eq!((from[0], from.len(), until.len()), (newest_first[10], 11, 14));
}

#[test]
fn what_other_programs_entered_is_forgotten_when_it_is_old() {
    let mut pair = Pair::new();
    let mut last = pair.enter(0, Side::Buy, 10, 10_000, b'3');
    let first = last;
    let service = pair.enter(1, Side::Buy, 10, 10_000, b'3');
    for _ in 0..DONE_OF_OTHERS_KEPT {
        last = pair.enter(0, Side::Buy, 10, 10_000, b'3');
    }
    let found = |key| pair.accounts.order(alpha(A1), key).is_some();
    assert_eq!((found(first), found(service), found(last)), (false, true, true));
    let account = pair.accounts.account(alpha(A1)).unwrap();
    assert_eq!(account.changed_after(Seq(1)), Err(TooLate));
    let oldest = account.orders_after(Which::All, None, &ALL).rows[0];
    assert!(account.order_gaps.of(None).unwrap().last_seq < oldest.created_seq);
    assert_eq!(
        (account.order_gaps.of(Some(Locate(2))), account.execution_gaps.of(None)),
        (None, None)
    );
}

#[test]
fn each_execution_has_the_position_after_it() {
    let mut pair = Pair::new();
    // The third order of a session is one of another symbol.
    for (session, shares) in [(0, 10), (0, 10), (1, 80)] {
        pair.enter(session, Side::Sell, shares, 10_000, b'0');
    }
    pair.enter(2, Side::Buy, 100, 10_000, b'0');
    let executions = pair.accounts.account(alpha(B1)).unwrap().executed_after(Seq(0)).unwrap();
    let positions: Vec<_> = executions.iter().filter_map(|row| row.position).collect();
    assert_eq!(positions, [5_010, 5_020, 5_100]);
}
