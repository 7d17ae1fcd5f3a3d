//! A day with fees, auctions, bands, busts and every kind of order, made by the exchange itself.

use super::acts::name;
use super::*;
use crate::live::records::accounts::{Filter, Lifetime, Order, Which};
use crate::live::records::market::{Candles, Cross, Ring};
use rialto_base::types::units::SECOND;
use rialto_exchange::act::{Deed, Limit, Party, Record, ShortTest, Standing, Target};
use rialto_exchange::event::Executed;
use rialto_exchange::fees::{Fees, Schedule};
use rialto_exchange::genesis::*;
use rialto_exchange::identity::Identities;
use rialto_replay::tracker::{Carryover, Tracker};

const ALL: Filter =
    Filter { locate: None, start: Nanos(0), end: Nanos(u64::MAX), before: None, limit: usize::MAX };

/// The last account is the venue's.
fn offer_all(genesis: &mut Genesis, of_amount: bool, carried: Vec<Carried>) {
    let schedule = |text, remove| Schedule {
        name: name(text),
        remove,
        add: -1_100,
        add_large: -1_700,
        large_shares: 20,
        hidden: 300,
        auction: 900,
    };
    genesis.accounts.push(AccountSpec { name: name("FEES"), ..genesis.accounts[0].clone() });
    genesis.openings.clear();
    genesis.admin.room = Room { acts: 1_000, ..Room::default() };
    genesis.trading = Trading {
        icebergs: true,
        hidden: true,
        stops: true,
        good_till: true,
        auctions: Some(Auctions { reopening_seconds: 20, spread_ms: 900, extensions_max: 1 }),
        fees: Some(Fees {
            account: AccountSlot(genesis.accounts.len() as u16 - 1),
            of_amount,
            schedules: vec![schedule("standard", 3_050), schedule("large", 2_500)],
            firms: vec![0, 1],
        }),
        pauses: Pauses { percent: 6_000, symbols: Vec::new(), window_seconds: 300 },
        breakers: Some(Breakers {
            percents: [70_000, 130_000, 200_000],
            halt_seconds: 30,
            ..Default::default()
        }),
        lasting: LastingOrders { orders_max: 500, days: 30, date: 20_518, carried },
        ..Trading::default()
    };
}

impl Day {
    pub(crate) fn offering_all(seed: u64, carried: Vec<Carried>) -> Day {
        let mut day =
            Day::with(seed, |genesis| offer_all(genesis, seed.is_multiple_of(2), carried));
        day.records = day.watching_all();
        day.log.iter().for_each(|(seq, time, event)| day.records.apply(*seq, *time, event));
        // Carried orders have used references.
        day.next_urn = [1_000; SESSIONS + 1];
        day.check_all();
        day
    }

    fn watching_all(&self) -> Records {
        let genesis = self.exchange.genesis().clone();
        let accounts = genesis.accounts.iter().map(|account| account.name).collect();
        let watch = Watch { accounts, services: Vec::new() };
        Records::new("2026-03-06", genesis, &BTreeMap::new()).watching(&watch)
    }

    /// From the opening call to the end of the closing auctions. The records are checked after each step.
    pub(crate) fn of_all_kinds(seed: u64, carried: Vec<Carried>) -> Day {
        let mut day = Day::offering_all(seed, carried);
        for (phase, steps, state) in [
            (Phase::OpeningCall, 250, Some(TradingState::Call)),
            (Phase::Open, 1_200, None),
            (Phase::ClosingCall, 100, Some(TradingState::Call)),
            (Phase::Closed, 0, Some(TradingState::Closed)),
        ] {
            day.apply(&Command::Phase(phase));
            for _ in 0..steps {
                day.step_of_any_kind();
                // The records end a call with Crossed, and the exchange some steps later.
                day.finish_steps();
                day.check_all();
            }
            (0..20).for_each(|_| day.tick());
            assert!(state.is_none_or(|state| day.records.state() == state), "{phase:?}");
        }
        day.check_all();
        day
    }

    fn tick(&mut self) {
        self.time += SECOND;
        self.apply(&Command::Tick);
    }

    fn step_of_any_kind(&mut self) {
        let symbol = self.below(SYMBOLS) as usize;
        let symbol = self.exchange.genesis().symbols[symbol].symbol;
        match self.below(100) {
            0..30 => self.step(),
            30..45 => self.tick(),
            45 => _ = self.act(Deed::Call { symbol }, ""),
            46..50 => _ = self.act(Deed::Uncross { symbol }, ""),
            50..53 => self.bust_any(),
            53..63 => self.replace_any(),
            _ => self.enter_any(symbol),
        }
    }

    fn enter_any(&mut self, symbol: Symbol) {
        let session = self.below(SESSIONS as u64) as usize;
        self.next_urn[session] += 1;
        let mut enter = Enter {
            urn: Urn(self.next_urn[session] - 1),
            quantity: Quantity(5 + self.below(30) as u32),
            price: 100_000 + self.below(12) * 100,
            symbol,
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side: b"BS"[self.below(2) as usize],
            tif: b"0016"[self.below(4) as usize],
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            flags: 0,
            group: [0; 2],
            zero: 0,
        };
        if enter.side == b'S' {
            enter.side = b"SSTE"[enter.quantity.0 as usize % 4];
        }
        let mut conditions = Conditions::NONE;
        let kind = self.below(8);
        match kind {
            0 | 1 => enter.display = b'N',
            2 | 3 => conditions.peak = Quantity(2 + self.below(5) as u32),
            4 | 5 => conditions.stop = Price(100_000 + self.below(12) as u32 * 100),
            6 => {
                (enter.cross, enter.tif) =
                    (b"OHC"[self.below(3) as usize], b"03"[self.below(2) as usize])
            }
            _ => {}
        }
        if (4..7).contains(&kind) && self.below(3) == 0 {
            enter.price = Price::MARKET.0.into();
        }
        if enter.tif == GOOD_TILL_TIME {
            conditions.until = 1 + self.below(200) as u32;
        }
        self.send(session, MessageBody::EnterWith(enter, conditions));
    }

    fn replace_any(&mut self) {
        let open: Vec<Order> = self.accounts().flat_map(|of| of.open_orders().copied()).collect();
        let Some(old) = open.get(self.below(open.len() as u64 + 1) as usize) else { return };
        let session = usize::from(old.key.session.0);
        self.next_urn[session] += 1;
        let replace = Replace {
            old_urn: old.key.urn,
            urn: Urn(self.next_urn[session] - 1),
            quantity: Quantity(old.executed.0 + 1 + self.below(30) as u32),
            tif: match old.terms.lifetime {
                Some(Lifetime::Seconds(_)) => GOOD_TILL_TIME,
                Some(Lifetime::Date(_)) => GOOD_TILL_CANCELED,
                _ => b'0',
            },
            display: if old.terms.kind.hidden { b'N' } else { b'Y' },
            iso: b'N',
            keep_old: 0,
            price: 100_000 + self.below(12) * 100,
            cl_ord_id: Alpha::BLANK,
            zero_tail: [0; 2],
        };
        self.send(session, MessageBody::Replace(replace));
    }

    fn accounts(&self) -> impl Iterator<Item = &accounts::Account> {
        let names = self.exchange.genesis().accounts.iter().map(|account| account.name);
        names.map(|name| self.records.accounts.account(name).unwrap())
    }

    fn bust_any(&mut self) {
        let executed = self.log.iter().filter_map(|(.., event)| match event.body {
            EventBody::Executed(e) => Some((event.head.session, e)),
            _ => None,
        });
        let executed: Vec<_> = executed.collect();
        let at = 2 * self.below(executed.len() as u64 / 2 + 1) as usize;
        let Some(sides) = executed.get(at..at + 2) else { return };
        let genesis = self.exchange.genesis();
        let party = |side| {
            let (session, e) = sides.iter().find(|(_, e)| e.side == side).unwrap();
            let account = genesis.accounts[usize::from(e.account.0)].name;
            Party {
                fee: e.fee,
                urn: e.urn,
                account,
                user: genesis.sessions[usize::from(session.0)].user,
            }
        };
        let Executed { match_number: number, price, quantity, locate, .. } = sides[0].1;
        let symbol = genesis.symbols[usize::from(locate.0) - 1].symbol;
        let (buyer, seller) = (party(Side::Buy), party(Side::Sell));
        self.act(
            Deed::Bust { number, symbol, price, quantity, buyer, seller, standing: Standing::NONE },
            "",
        );
    }

    fn check_all(&mut self) {
        self.check_books();
        for account in self.accounts() {
            let (view, ledger) = (self.exchange.account(account.slot).unwrap(), &account.ledger);
            assert_eq!(
                (ledger.free, ledger.held),
                (view.cash_free, view.cash_held),
                "{}",
                account.name
            );
            for position in view.positions {
                let own = ledger.positions.get(&position.locate).copied().unwrap_or_default();
                assert_eq!(
                    (own.free, own.held, own.counted()),
                    (position.free, position.held, position.counted)
                );
            }
        }
        let open: usize = self.accounts().map(accounts::Account::open_count).sum();
        assert_eq!(open, self.exchange.open_orders() as usize);
        for (symbol, locate) in self.records.market.symbols().iter().zip((1..).map(Locate)) {
            assert_eq!(symbol.auctions.call.is_some(), self.exchange.call(locate).is_some());
            assert_eq!(symbol.letter == b'Q', self.exchange.call(locate).is_some());
            assert_eq!(symbol.auctions.last_match, self.exchange.last_price(locate));
        }
    }

    fn end(&mut self) {
        self.apply(&Command::EndOfDay);
        self.finish_steps();
    }

    pub(super) fn finish_steps(&mut self) {
        while self.exchange.continue_wanted() {
            self.apply(&Command::Continue);
        }
    }
}

#[test]
fn records_say_what_the_exchange_says_with_orders_of_all_kinds() {
    let mut carried = Vec::new();
    for seed in 1..=3 {
        println!("seed {seed}");
        let came = carried.len();
        let mut day = Day::of_all_kinds(seed, carried);
        day.check_trades();
        let orders: Vec<Order> =
            day.accounts().flat_map(|of| of.orders(Which::All, &ALL).rows).collect();
        assert_eq!(orders.iter().filter(|order| order.earlier.is_some()).count(), came);
        let traded = |is: fn(&Order) -> bool| orders.iter().any(|of| of.executed.0 > 0 && is(of));
        assert!(
            traded(|order| order.triggered.is_some()) && traded(|order| order.terms.kind.hidden)
        );
        assert!(traded(|order| order.terms.kind.peak.0 > 0) && traded(|order| order.fees < 0));
        assert!(traded(|order| order.terms.lifetime == Some(Lifetime::OnClose)));
        assert!(orders.iter().any(|order| order.expires.is_some() && order.is_expired()));

        let symbols = day.records.market.symbols();
        let busts: usize = symbols.iter().map(|symbol| symbol.busts.len()).sum();
        let executions = day.accounts().flat_map(|account| account.executions(&ALL).rows);
        assert_eq!(executions.filter(|execution| execution.busted).count(), 2 * busts);
        let venue = day.accounts().last().unwrap();
        assert!(
            busts > 10 && venue.ledger.fees < 0 && venue.ledger.fees == -day.records.tally.fees
        );
        for symbol in &symbols[..SYMBOLS as usize] {
            let of = |cross| symbol.trades.iter().find(|trade| trade.auction == Some(cross));
            assert_eq!(symbol.auctions.opening, of(Cross::Opening).map(|trade| trade.price));
            assert_eq!(symbol.auctions.closing, symbol.trades.last().map(|trade| trade.price));
        }

        let mut resumed = day.watching_all();
        for (seq, time, event) in &day.log {
            resumed.apply(*seq, *time, event);
            if matches!(event.body, EventBody::Conditioned(_)) && seq.0.is_multiple_of(200) {
                resumed = day.watching_all().restored(&resumed.save()).unwrap();
            }
        }
        assert!(resumed.save() == day.records.save());

        day.end();
        day.check_all();
        carried = day.exchange.lasting();
        assert!(carried.len() > 2);
        // One is void, and one needs more than its account has.
        (carried[0].void, carried[1].order.quantity) = (true, Quantity(2_000_000_000));
    }
}

#[test]
fn an_order_keeps_its_identity_over_replaces_and_nights() {
    let (mut carried, mut identities, mut chains) =
        (Vec::new(), Identities::default(), BTreeMap::new());
    for (seed, name) in (1..).zip(["2026-03-06", "2026-03-09", "2026-03-10"]) {
        let mut day = Day::of_all_kinds(seed, carried);
        day.end();
        let stored =
            StoredGenesis::new(Genesis { identities, ..day.exchange.genesis().clone() }).unwrap();
        let (mut tracker, mut carryover) =
            (Tracker::new(name, &stored), Carryover::new(name, &stored));
        // First id and executed shares by reference, from the events alone.
        let (yesterday, mut earlier) = (std::mem::take(&mut chains), OrderRef(0));
        for (seq, time, event) in &day.log {
            carryover.take(event);
            let order = tracker.take(*seq, *time, event).unwrap().map(|change| *change.order);
            match event.body {
                EventBody::Conditioned(m) => earlier = m.earlier,
                EventBody::Accepted(m) => {
                    let own = (tracker.id(order.unwrap().key), 0);
                    chains.insert(
                        m.order_ref,
                        yesterday.get(&std::mem::take(&mut earlier)).copied().unwrap_or(own),
                    );
                }
                EventBody::Replaced(m) => _ = chains.insert(m.order_ref, chains[&m.old_ref]),
                EventBody::Executed(m) => {
                    chains.get_mut(&m.order_ref).unwrap().1 += u64::from(m.quantity.0)
                }
                _ => {}
            }
            if let Some(order) = order.filter(|order| order.reference.0 != 0) {
                assert_eq!(
                    order.first.zip(order.executed_in_all()),
                    Some(chains[&order.reference])
                );
            }
        }
        (carried, identities) = (day.exchange.lasting(), carryover.identities());
        assert_eq!(tracker.open().count(), carried.len());
        for of in carried.iter().map(|order| identities.of(order.earlier).unwrap()) {
            assert_eq!((of.first, of.executed.0.into()), chains[&of.reference]);
        }
        let mut bytes = Vec::new();
        identities.encode(&mut bytes);
        assert!(Identities::decode(&mut &bytes[..]) == Some(identities.clone()));
        assert!(Identities::decode(&mut &bytes[..bytes.len() - 1]).is_none());
    }
    assert!(chains.values().any(|(first, executed)| first.day.date < 20260310 && *executed > 0));
}

#[test]
fn accepted_repeats_the_end_of_an_iceberg_and_of_a_stop() {
    let day = Day::of_all_kinds(1, Vec::new());
    let timed = day.log.iter().filter(
        |(.., event)| matches!(event.body, EventBody::Accepted(m) if m.tif == GOOD_TILL_TIME),
    );
    let echoes = Vec::from_iter(timed.map(|(.., event)| event.echoed()));
    assert!(echoes.iter().all(|echo| (1..=200).contains(&echo.until)));
    assert!(echoes.iter().any(|echo| echo.peak.0 > 0) && echoes.iter().any(|echo| echo.stop.0 > 0));
}

#[test]
fn the_average_price_is_that_of_the_executions_that_stand() {
    let day = Day::of_all_kinds(2, Vec::new());
    for (account, spec) in day.accounts().zip(&day.exchange.genesis().accounts) {
        for (locate, position) in &account.ledger.positions {
            let morning =
                spec.positions.iter().find(|(of, _)| of == locate).map_or(0, |(_, shares)| *shares);
            let mut holding = accounts::Holding::of(morning);
            let rows = account.executions(&Filter { locate: Some(*locate), ..ALL }).rows;
            for row in rows.iter().rev().filter(|row| !row.busted) {
                holding.apply(accounts::Move::of(row.side, row.price, row.shares));
            }
            let opening = Some(Price(90_000).into());
            assert_eq!(position.basis().average(opening), holding.basis.average(opening));
        }
    }
}

#[test]
fn a_call_shows_what_its_auction_then_does() {
    let mut day = Day::offering_all(1, Vec::new());
    day.apply(&Command::Phase(Phase::OpeningCall));
    (0..60).for_each(|_| day.enter_any(name("ALPH")));
    day.tick();
    let call = day.records.market.symbols()[0].auctions.call.unwrap();
    assert!(call.cross == Some(Cross::Opening) && call.paired > 0);
    day.apply(&Command::Phase(Phase::Open));
    day.tick();
    let symbol = &day.records.market.symbols()[0];
    let trades = symbol.trades.iter().filter(|trade| trade.auction == call.cross);
    assert_eq!(trades.map(|trade| u64::from(trade.quantity.0)).sum::<u64>(), call.paired);
    assert_eq!(symbol.auctions.opening, call.price);
}

#[test]
fn a_breaker_halts_the_market_for_its_time_and_yields_to_an_operator() {
    let mut day = Day::offering_all(1, Vec::new());
    day.apply(&Command::Phase(Phase::Open));
    let halt = |day: &Day| day.records.market.halt.as_ref().map(|halt| halt.code.text());
    day.act(Deed::Breaker { level: 1 }, "");
    assert_eq!((day.records.state(), halt(&day)), (TradingState::Halted, Some("MWC1".into())));
    assert!(day.records.takes_cancels());
    (0..31).for_each(|_| day.tick());
    assert_eq!((day.records.state(), halt(&day)), (TradingState::Call, None));
    day.act(Deed::Breaker { level: 2 }, "");
    day.act(acts::halt(Target::Market, "T1"), "");
    (0..60).for_each(|_| day.tick());
    let is_halted = day.records.state() == TradingState::Halted;
    assert_eq!((halt(&day).is_some(), day.records.market.breaker_level), (is_halted, 2));
}

/// Hold and price test of the first symbol. They are the same in the exchange, and in records that were saved and restored.
fn measures(day: &Day) -> (bool, ShortTest) {
    let restored = day.watching_all().restored(&day.records.save()).unwrap();
    let symbol = &day.records.market.symbols()[0];
    let again = &restored.market.symbols()[0];
    assert_eq!((again.held, again.short_test), (symbol.held, symbol.short_test));
    for roster in [day.exchange.roster(), day.records.roster(), restored.roster()] {
        assert_eq!(roster.symbols[0].short_test, symbol.short_test);
    }
    (symbol.held, symbol.short_test)
}

#[test]
fn a_hold_lasts_until_uncross() {
    let mut day = Day::offering_all(1, Vec::new());
    day.apply(&Command::Phase(Phase::Open));
    let symbol = day.exchange.genesis().symbols[0].symbol;
    let target = Target::Symbol(symbol);
    for (deed, held) in [
        (Deed::Call { symbol }, false),
        (Deed::Hold { symbol }, true),
        (acts::halt(target, ""), true),
        (Deed::Resume { target }, true),
        (Deed::Uncross { symbol }, false),
        (Deed::Hold { symbol }, true),
    ] {
        let before = day.records.seq();
        assert!(day.act(deed, "").is_done(), "{deed}");
        assert_eq!(measures(&day).0, held, "{deed}");
        assert!(day.records.market.symbols()[0].stated > before, "{deed}");
    }
    day.apply(&Command::Phase(Phase::Closed));
    (0..20).for_each(|_| day.tick());
    assert!(measures(&day).0);
    day.apply(&Command::EndOfDay);
    while !day.records.is_over() {
        day.apply(&Command::Continue);
    }
    assert!(measures(&day).0);
}

#[test]
fn the_price_test_is_followed_with_and_without_an_act() {
    let symbol = name("ALPH");
    let standing = [
        Deed::short_test_percent(100_000),
        Deed::standing_short_test(symbol, ShortTest::Continues),
    ];
    let mut day = Day::with(1, |genesis| {
        offer_all(genesis, false, Vec::new());
        genesis.admin.standing.extend(standing.map(Record::configured));
    });
    day.records = day.watching_all();
    assert_eq!(measures(&day).1, ShortTest::Continues);
    day.log.iter().for_each(|(seq, time, event)| day.records.apply(*seq, *time, event));
    day.apply(&Command::Phase(Phase::Open));
    day.act(Deed::short_test(symbol, false), "");
    assert_eq!(measures(&day).1, ShortTest::Off);

    // The day's orders are near 10.00.
    let (target, limit) = (Target::Symbol(symbol), Limit::Reference);
    assert!(day.act(Deed::SetLimit { target, limit, value: 12_0000, own: false }, "").is_done());
    for _ in 0..20 {
        (0..50).for_each(|_| day.step());
        day.act(Deed::Uncross { symbol }, "");
    }
    assert_eq!(measures(&day).1, ShortTest::Started);
}

#[test]
fn a_bust_of_a_trade_that_memory_has_dropped_corrects_the_sums() {
    let day = Day::of_all_kinds(1, Vec::new());
    let mut short = day.watching_all();
    let midnight = day.exchange.genesis().midnight;
    let symbol = short.market.symbol_mut(Locate(1)).unwrap();
    (symbol.trades, symbol.candles) = (Ring::new(3), Candles::new(midnight, |kept| kept.min(4)));
    day.log.iter().for_each(|(seq, time, event)| short.apply(*seq, *time, event));
    let [short, whole] = [&short, &day.records].map(|records| &records.market.symbols()[0]);
    assert!(short.has_dropped_trades() && !whole.has_dropped_trades() && whole.busts.len() > 2);
    let sums = |of: &market::Candle| (of.start, of.trades, of.volume, of.turnover);
    for resolution in Resolution::all() {
        let [short, whole] =
            [short, whole].map(|of| of.candles.of(resolution).iter().rev().map(sums));
        assert!(short.zip(whole).all(|(short, whole)| short == whole), "{}", resolution.name());
    }
    assert_eq!(short.statistics.turnover, whole.statistics.turnover);
}
