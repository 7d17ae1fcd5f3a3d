//! Self-matches, breakers that a repair takes back, and ranges that are told after they are booked.

use super::acts::name;
use super::*;
use crate::live::records::accounts::Ledger;
use crate::live::records::market::{Resolution, SymbolRecords};
use rialto_exchange::act::{
    Act, Deed, Limit, MatchRange, Party, Prevention, Standing, Target, Why,
};
use rialto_exchange::genesis::{Breakers, Reference, Room};

/// An open market whose index is its first symbol, at 10.00. The second account has none of its shares.
fn day() -> Day {
    let mut day = Day::with(1, |genesis| {
        let (locate, price) = (Locate(1), Price(10_0000));
        genesis.references = vec![Reference { locate, price, configured: price }];
        genesis.admin.room = Room { acts: 100, ..Room::default() };
        genesis.accounts[1].positions.clear();
        genesis.openings.clear();
        genesis.trading.pauses = Default::default(); // a wrong price must trade before it can be corrected
        let (percents, weights) = ([70_000, 130_000, 200_000], vec![(locate, 1)]);
        genesis.trading.breakers =
            Some(Breakers { percents, halt_seconds: 30, until: Nanos(0), weights });
    });
    let genesis = day.exchange.genesis().clone();
    let watch = Watch { accounts: vec![genesis.accounts[1].name], services: Vec::new() };
    day.records = Records::new("2026-03-06", genesis, &BTreeMap::new()).watching(&watch);
    day.log.iter().for_each(|(seq, time, event)| day.records.apply(*seq, *time, event));
    day.apply(&Command::Phase(Phase::Open));
    day
}

impl Day {
    /// The sessions of these two accounts trade one share of the first symbol. Returns the buyer and the seller.
    fn cross(&mut self, accounts: [u16; 2], cents: u32) -> [Party; 2] {
        [(accounts[0], b'B'), (accounts[1], b'S')].map(|(slot, side)| {
            let genesis = self.exchange.genesis();
            let session =
                genesis.sessions.iter().position(|it| it.default_account.0 == slot).unwrap();
            let (account, user) =
                (genesis.accounts[usize::from(slot)].name, genesis.sessions[session].user);
            self.next_urn[session] += 1;
            let urn = Urn(self.next_urn[session]);
            let enter = Enter {
                urn,
                quantity: Quantity(1),
                price: u64::from(cents) * 100,
                symbol: name("ALPH"),
                account: Alpha::BLANK,
                min_quantity: Quantity(0),
                cl_ord_id: Alpha::BLANK,
                side,
                tif: b'0',
                display: b'Y',
                capacity: b'P',
                iso: b'N',
                cross: b'N',
                flags: Prevention::None.flags(),
                group: [0; 2],
                zero: 0,
            };
            self.send(session, MessageBody::Enter(enter));
            Party { fee: 0, urn, account, user }
        })
    }

    fn first_symbol(&self) -> &SymbolRecords {
        &self.records.market.symbols()[0]
    }

    fn set_price(&mut self, cents: u32) {
        self.act(
            Deed::Price { symbol: name("ALPH"), price: Price(cents * 100), source: MatchNumber(0) },
            "",
        );
    }

    fn second_ledger(&self) -> &Ledger {
        &self.records.accounts.account(self.exchange.genesis().accounts[1].name).unwrap().ledger
    }
}

impl Day {
    /// Days whose last trade that stands is not at the official close, each with that close in cents.
    pub(crate) fn with_corrected_closes() -> Vec<(Day, u32)> {
        let played = |play: fn(&mut Day)| {
            let mut day = day();
            day.act(Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Newest }, "");
            play(&mut day);
            day
        };
        let corrected = played(|day| {
            day.cross([1, 0], 950);
            day.set_price(980);
        });
        let with_itself = played(|day| {
            day.cross([1, 0], 990);
            day.cross([0, 0], 500);
        });
        let only_with_itself = played(|day| _ = day.cross([0, 0], 500));
        let traded_on = played(|day| {
            day.cross([1, 0], 950);
            day.set_price(980);
            day.cross([1, 0], 970);
        });
        let busted = played(|day| {
            day.cross([1, 0], 950);
            day.set_price(980);
            let [buyer, seller] = day.cross([0, 0], 500);
            let (number, price, quantity) = (MatchNumber(2), Price(5_0000), Quantity(1));
            let standing = Standing::NONE;
            day.act(
                Deed::Bust {
                    symbol: name("ALPH"),
                    number,
                    price,
                    quantity,
                    buyer,
                    seller,
                    standing,
                },
                "",
            );
            assert_eq!(day.first_symbol().statistics.trades, 1);
        });
        vec![
            (corrected, 980),
            (with_itself, 990),
            (only_with_itself, 1_000),
            (traded_on, 970),
            (busted, 980),
        ]
    }
}

#[test]
fn a_corrected_reference_price_is_the_previous_close() {
    let mut day = day();
    let (target, limit) = (Target::Symbol(name("ALPH")), Limit::Reference);
    day.act(Deed::SetLimit { target, limit, value: 15_0000, own: false }, "");
    assert_eq!(day.first_symbol().statistics.previous_close, Some(Price(15_0000)));
}

#[test]
fn the_days_candle_closes_at_the_price_of_record() {
    for (day, cents) in Day::with_corrected_closes() {
        let candle = day.first_symbol().candles.of(Resolution::DAY).last().unwrap();
        assert_eq!(candle.close, Price(cents * 100));
    }
}

#[test]
fn a_self_match_is_a_trade_but_not_the_last_price() {
    let mut day = day();
    day.act(Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Newest }, "");
    day.cross([1, 0], 1_000);
    day.cross([0, 0], 500);
    let SymbolRecords { statistics, auctions, .. } = day.first_symbol();
    assert_eq!(
        (statistics.trades, statistics.last, auctions.last_match),
        (2, Some(Price(10_0000)), Some(Price(10_0000)))
    );
}

#[test]
fn a_level_that_is_taken_back_lowers_or_ends_the_halt_and_begins_none() {
    let state = |day: &Day| {
        (
            day.records.market.breaker_level,
            day.first_symbol().halt.as_ref().map(|halt| halt.code.text()),
        )
    };
    for has_ended in [false, true] {
        let mut day = day();
        day.cross([1, 0], 850);
        day.apply(&Command::Tick);
        day.time += u64::from(has_ended) * 40_000_000_000;
        day.apply(&Command::Tick);
        day.set_price(900);
        assert_eq!(state(&day), (1, (!has_ended).then(|| "MWC1".into())));
        day.set_price(1_000);
        assert_eq!((state(&day), day.first_symbol().state), ((0, None), TradingState::Open));
    }
}

#[test]
fn an_account_shows_no_debt_while_a_range_is_told() {
    let mut day = day();
    let sides =
        Vec::from_iter((0..140).map(|n| day.cross(if n < 70 { [1, 0] } else { [0, 1] }, 1_000)));
    let (symbol, none, standing) = (name("ALPH"), MatchNumber(0), Standing::NONE);
    let (first, last, below, above) = (MatchNumber(1), MatchNumber(140), Price(0), Price(0));
    let range = MatchRange {
        symbol,
        first,
        last,
        below,
        above,
        count: 140,
        done: 0,
        through: none,
        refusal: 0,
    };
    day.act(Deed::BustRange { range, standing }, "");
    for (id, [buyer, seller]) in (0..).zip(sides) {
        let (number, price, quantity) = (MatchNumber(id + 1), Price(10_0000), Quantity(1));
        let deed = Deed::BustPart { number, price, quantity, buyer, seller, standing }.pack();
        let act = Act {
            id,
            by: Alpha::BLANK,
            member: Alpha::BLANK,
            lapse_seconds: 0,
            deed,
            why: Why::NONE,
        };
        day.apply(&Command::Act(&act.bytes()));
    }
    let shares = |day: &Day| day.second_ledger().positions[&Locate(1)].shares();
    assert_eq!((day.first_symbol().busts.len(), shares(&day)), (64, 0));
    day.apply(&Command::Continue);
    day.apply(&Command::Continue);
    let cash = day.exchange.account(AccountSlot(1)).unwrap().cash_free;
    assert_eq!(
        (day.first_symbol().busts.len(), shares(&day), day.second_ledger().free),
        (140, 0, cash)
    );
}
