//! Random acts and requests of sessions, for the simulated operators, the probe, and the tests against the naive model.
//!
//! Consumes dice and what a venue has; produces deeds that mostly fit it, and every way of being wrong now and then.
//! Must not know what becomes of them.

use super::Dice;
use rialto_base::types::*;
use rialto_exchange::act::*;
use rialto_exchange::command::{
    BalanceQuery, FLAG_POST_ONLY, MassCancel, MessageBody, SwitchEntry, SymbolQuery,
};
use rialto_exchange::genesis::{Genesis, SymbolSpec, TOTAL_MAX};
use rialto_oracle::Naive;
use std::collections::VecDeque;

/// The price around which simulated brokers trade: 10.00.
pub(super) const CENTRE: u32 = 100_000;
/// Names of each kind that acts add: `N0`, `N1` and so on.
const NEW_NAMES: u64 = 4;

/// What deeds can name. No list is empty.
#[derive(Clone)]
pub struct Names {
    /// Symbols.
    pub symbols: Vec<SymbolSpec>,
    /// Firms.
    pub firms: Vec<FirmName>,
    /// Accounts, each with its firm.
    pub accounts: Vec<(AccountName, FirmName)>,
    /// Users of sessions.
    pub users: Vec<User>,
}

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).expect("a short name")
}

/// One of `names`; rarely a blank, or one that only an act adds.
fn known<const N: usize>(dice: &mut Dice, names: impl Iterator<Item = Alpha<N>>) -> Alpha<N> {
    if dice.percent(4) { new_name(dice) } else { dice.pick(&Vec::from_iter(names)) }
}

fn new_name<const N: usize>(dice: &mut Dice) -> Alpha<N> {
    match dice.below(30) {
        0 => Alpha::BLANK,
        1 => Alpha(std::array::from_fn(|at| if at == 1 { b' ' } else { b'N' })),
        _ => name(&format!("N{}", dice.below(NEW_NAMES))),
    }
}

/// `usual`, or rarely one of `odd`.
fn mostly<T: Copy>(dice: &mut Dice, usual: T, odd: &[T]) -> T {
    if dice.percent(5) { dice.pick(odd) } else { usual }
}

/// A price on the tick where a symbol is likely to trade.
fn centre(spec: &SymbolSpec) -> u32 {
    let (min, max) = (spec.price_min.0, spec.price_max.0);
    let centre = if (min..=max).contains(&CENTRE) { CENTRE } else { min.midpoint(max) };
    centre / spec.tick * spec.tick
}

impl Names {
    /// Those of a day.
    pub fn of(day: &Genesis) -> Names {
        Names {
            symbols: day.symbols.clone(),
            firms: day.firms.clone(),
            accounts: day.accounts.iter().map(|a| (a.name, day.firms[a.firm as usize])).collect(),
            users: day.sessions.iter().map(|session| session.user).collect(),
        }
    }

    fn symbol(&self, dice: &mut Dice) -> Symbol {
        known(dice, self.symbols.iter().map(|spec| spec.symbol))
    }

    fn firm(&self, dice: &mut Dice) -> FirmName {
        known(dice, self.firms.iter().copied())
    }

    fn account(&self, dice: &mut Dice) -> AccountName {
        known(dice, self.accounts.iter().map(|account| account.0))
    }

    fn user(&self, dice: &mut Dice) -> User {
        known(dice, self.users.iter().copied())
    }

    /// Mostly of one of these kinds, by their letters in a log.
    pub fn target(&self, dice: &mut Dice, kinds: &[u8]) -> Target {
        let usual = dice.pick(kinds);
        match mostly(dice, usual, b"MSFAU") {
            b'M' => Target::Market,
            b'S' => Target::Symbol(self.symbol(dice)),
            b'F' => Target::Firm(self.firm(dice)),
            b'A' => Target::Account(self.account(dice)),
            _ => Target::Session(self.user(dice)),
        }
    }

    /// Any deed. It seldom closes the market, and its requests are unknown.
    pub fn deed(&self, dice: &mut Dice) -> Deed {
        let (own, key, on) = (dice.percent(50), dice.below(3), dice.percent(50));
        let prevention = dice.pick(Prevention::ALL);
        let (firm, account, symbol) = (self.firm(dice), self.account(dice), self.symbol(dice));
        match dice.below(64) {
            0..3 => {
                let code = dice.pick(&[*b"    ", *b"T1  ", *b"MWC1", *b"T2  ", *b" T  "]);
                Deed::Halt { target: self.target(dice, b"MSS"), code: Alpha(code) }
            }
            3..5 => Deed::Resume { target: self.target(dice, b"MSS") },
            5 if dice.percent(15) => Deed::Close {},
            5..7 => Deed::AddFirm { firm: new_name(dice), bounds: self.bounds(dice), prevention },
            7..10 => {
                let (account, bounds) = (new_name(dice), self.bounds(dice));
                Deed::AddAccount { account, firm, bounds, verified: on, number: Alpha::NONE }
            }
            10..13 => {
                let (account, of) = dice.pick(&self.accounts);
                let firm = if dice.percent(15) { firm } else { of };
                let [rate, burst] = [0; 2].map(|_| mostly(dice, 2_000, &[0]));
                let networks = mostly(dice, Some(([10, 1, 0, 0], 16)), &[None]);
                let allow = Allow::new(networks).expect("one network at most");
                Deed::AddSession { user: new_name(dice), firm, account, rate, burst, allow, key }
            }
            13..16 => self.listing(dice),
            16 => Deed::Verify { account, verified: on },
            17..27 => {
                let symbol = if on { symbol } else { Symbol::BLANK };
                let usual = dice.magnitude(1, if on { 1 << 14 } else { 1 << 34 });
                let amount = mostly(dice, usual, &[0, 1 << 50, TOTAL_MAX, u64::MAX]);
                let id = name(&format!("T{}", dice.below(200)));
                let id = mostly(dice, id, &[Alpha::BLANK]);
                match dice.percent(65) {
                    true => Deed::Deposit { account, symbol, amount, id },
                    false => Deed::Withdraw { account, symbol, amount, id },
                }
            }
            27..30 => Deed::Block { firm, cancel: on, own },
            30..32 => Deed::Unblock { firm, own },
            32..35 => Deed::Cancel { target: self.target(dice, b"MSFAU") },
            35 => Deed::NewKey { user: self.user(dice), key },
            36..38 => Deed::Disconnect { user: self.user(dice) },
            38..52 => {
                let limit = dice.pick(Limit::ALL);
                let target = self.target(
                    dice,
                    match limit {
                        Limit::Matches => b"M",
                        Limit::Rate | Limit::Burst => b"U",
                        Limit::Band | Limit::Reference | Limit::PriceMin | Limit::PriceMax => b"S",
                        _ => b"FA",
                    },
                );
                let spec = self.symbols.iter().find(|spec| Target::Symbol(spec.symbol) == target);
                let spec = spec.copied().unwrap_or(dice.pick(&self.symbols));
                Deed::SetLimit { target, limit, value: value(dice, limit, &spec), own }
            }
            52..54 => Deed::Restrict { target: self.target(dice, b"FA"), symbol, on, own },
            54..56 => Deed::SetPrevention { firm, prevention },
            56 => {
                let [new, old] = [0; 2].map(|_| dice.pick(&[1, 1, 1, 2, 2, 3, 3, 0, 10_001]));
                Deed::Split { symbol, new, old }
            }
            57 => Deed::Dividend {
                symbol,
                per_share: Price(dice.pick(&[0, 1, 250, Price::MAX.0, u32::MAX])),
            },
            58 if on => Deed::Approve { request: Seq(dice.below(100)), standing: Standing::NONE },
            58 => Deed::Decline { request: Seq(dice.below(100)) },
            _ => Deed::Show { target: self.target(dice, b"MSFFAAU") },
        }
    }

    /// A deed of `exchange/trading.md`. `busts`: those that would bust the last matches, the newest first.
    pub fn trading_deed(&self, dice: &mut Dice, busts: &VecDeque<Deed>) -> Deed {
        let symbol = self.symbol(dice);
        let chosen = dice.below(busts.len().max(1) as u64) as usize;
        match (dice.below(32), busts.get(chosen)) {
            (0, _) => Deed::Breaker { level: dice.below(5) as u8 },
            (1..4, _) => Deed::Uncross { symbol },
            (
                4..14,
                Some(&Deed::Bust { number, symbol, price, quantity, buyer, seller, standing }),
            ) => {
                // More than the buyer has left, or than an order can have.
                let quantity = mostly(dice, quantity, &[0, 999_999, 1_000_000].map(Quantity));
                let number = mostly(dice, number, &[0, u64::MAX].map(MatchNumber));
                let buyer = Party { fee: mostly(dice, buyer.fee, &[-1, i64::MAX]), ..buyer };
                let standing = mostly(dice, standing, &[Standing::NONE]);
                Deed::Bust { number, symbol, price, quantity, buyer, seller, standing }
            }
            (14..20, Some(_)) => range(dice, busts.range(..=chosen).rev()),
            (20..22, _) => Deed::Hold { symbol },
            (22..26, _) => {
                let spec = dice.pick(&self.symbols);
                let price = centre(&spec) + dice.below(40) as u32 * spec.tick;
                let price = Price(price.saturating_sub(20 * spec.tick));
                Deed::Price { symbol: spec.symbol, price, source: MatchNumber(0) }
            }
            (26..28, _) => Deed::short_test(symbol, dice.percent(40)),
            _ => Deed::Call { symbol },
        }
    }

    /// A deed that [`Names::deed`] has seldom or never. The first symbol keeps its name, so that brokers can go on trading.
    pub(crate) fn rare_deed(&self, dice: &mut Dice) -> Deed {
        let others = self.symbols.iter().skip(1).map(|spec| spec.symbol);
        let names = Vec::from_iter(others.chain([new_name(dice)]));
        let symbol = dice.pick(&names);
        match dice.below(16) {
            0 => Deed::Rename { symbol, to: symbol },
            1..5 => Deed::Rename { symbol, to: new_name(dice) },
            5..9 => Deed::Delist { symbol, per_share: Price(dice.pick(&[0, 1, CENTRE, u32::MAX])) },
            9..14 => Deed::Breaker { level: dice.pick(&[1, 2]) },
            _ => Deed::Close {},
        }
    }

    fn bounds(&self, dice: &mut Dice) -> Bounds {
        let value = |limit| if dice.percent(30) { value(dice, limit, &self.symbols[0]) } else { 0 };
        Bounds(Limit::OF_MEMBERS.map(value))
    }

    /// A new symbol like one that exists.
    fn listing(&self, dice: &mut Dice) -> Deed {
        let like = dice.pick(&self.symbols);
        let (tick, min, max) = (like.tick, like.price_min.0, like.price_max.0);
        let reference = dice.pick(&[0, centre(&like), centre(&like), centre(&like) + 1]);
        let band = dice.pick(&[0, 0, 0, 20_000, WHOLE]);
        Deed::AddSymbol {
            symbol: new_name(dice),
            tick: mostly(dice, tick, &[0, 1, 7]),
            lot: mostly(dice, like.lot, &[0, 100_000, 100_001]),
            price_min: Price(mostly(dice, min, &[0, min + 1, max, max + tick])),
            price_max: Price(mostly(dice, max, &[max + 1, Price::MAX.0, u32::MAX])),
            protection: mostly(
                dice,
                like.protection_max().min(Price::MAX.0),
                &[u32::MAX, SymbolSpec::DEFAULT_PROTECTION],
            ),
            band: mostly(dice, band, &[WHOLE + 1]),
            reference: Price(mostly(dice, reference, &[1, Price::MAX.0, u32::MAX])),
        }
    }

    /// A query for a balance or about a symbol.
    pub fn query(&self, dice: &mut Dice) -> MessageBody {
        let (account, symbol) = (self.account(dice), self.symbol(dice));
        if dice.percent(50) {
            let account = dice.pick(&[Alpha::BLANK, account]);
            let symbol = dice.pick(&[Symbol::BLANK, symbol, symbol]);
            return MessageBody::BalanceQuery(BalanceQuery { account, symbol });
        }
        let near = dice.below(300_000);
        let price = dice.pick(&[0, 0, near, near, near / 100 * 100, u64::MAX]);
        MessageBody::SymbolQuery(SymbolQuery { symbol, price })
    }

    /// A mass cancel or a switch of order entry, which mostly enables.
    pub fn request(&self, dice: &mut Dice, urn: Urn) -> MessageBody {
        let (account, firm) = (self.account(dice), self.firm(dice));
        let firm = dice.pick(&[Alpha::BLANK, Alpha::BLANK, account, account, firm]);
        let zero = [0; 3];
        if dice.percent(65) {
            let enable = u8::from(dice.percent(85));
            return MessageBody::SwitchEntry(SwitchEntry { urn, firm, enable, zero });
        }
        let symbol = if dice.percent(50) { self.symbol(dice) } else { Symbol::BLANK };
        let side = dice.pick(&[0, 0, b'B', b'S']);
        let side = mostly(dice, side, b"T");
        MessageBody::MassCancel(MassCancel { urn, firm, symbol, side, zero })
    }
}

/// The bust of the first of `busts`, and of the later ones of its symbol; sometimes only of those at or below its price.
fn range<'a>(dice: &mut Dice, mut busts: impl Iterator<Item = &'a Deed>) -> Deed {
    let Some(&Deed::Bust { number: first, symbol, price, standing, .. }) = busts.next() else {
        unreachable!("one bust was chosen")
    };
    let (below, above) = (Price(dice.pick(&[0, price.0 + 1])), Price(0));
    let mut range = MatchRange {
        symbol,
        first,
        last: first,
        below,
        above,
        count: 1,
        done: 0,
        through: first,
        refusal: 0,
    };
    for bust in busts {
        if let Deed::Bust { number, symbol: of, price, .. } = *bust
            && of == symbol
            && range.has_price(price)
        {
            (range.last, range.count) = (number, range.count + 1);
        }
    }
    Deed::BustRange { range, standing }
}

/// A value of a limit that some orders in this symbol reach; 0; or one at the end of its range.
fn value(dice: &mut Dice, limit: Limit, spec: &SymbolSpec) -> u64 {
    let (centre, tick) = (u64::from(centre(spec)), u64::from(spec.tick));
    let away = dice.magnitude(1, 64) * tick + u64::from(dice.percent(10));
    let usual = match limit {
        _ if dice.percent(25) => 0,
        Limit::OrderQuantity => dice.between(5, 20) * u64::from(spec.lot),
        Limit::OrderNotional => dice.between(5, 20) * u64::from(spec.lot) * centre,
        Limit::DayShares => dice.magnitude(100, 20_000),
        Limit::OpenOrders => dice.magnitude(2, 200),
        Limit::Collar | Limit::Band => dice.magnitude(2_000, 200_000),
        Limit::Rate | Limit::Burst => dice.magnitude(50, 5_000),
        Limit::Reference => (centre + away).saturating_sub(8 * tick),
        Limit::PriceMin => centre.saturating_sub(away),
        Limit::PriceMax => centre + away,
        Limit::Matches | Limit::Restricted => dice.between(1, 4),
    };
    let (whole, highest) = (u64::from(WHOLE), u64::from(Price::MAX.0));
    mostly(dice, usual, &[1, whole, whole + 1, highest, highest + 1, 1 << 32, u64::MAX])
}

/// Flags of an order that asks for post-only, a prevention, both or neither; rarely bits that mean nothing.
pub fn flags(dice: &mut Dice) -> u8 {
    let prevention = dice.pick(Prevention::ALL).flags();
    let prevention = mostly(dice, prevention, &[6 << 3, 7 << 3]);
    dice.pick(&[0, 0, 0, FLAG_POST_ONLY]) | dice.pick(&[0, prevention, prevention])
}

/// A reason of one or two parts, or none.
pub fn why(dice: &mut Dice) -> Why {
    Why::new(&"é!".repeat(dice.pick(&[0, 1, 21, 22, 40]))).expect("120 bytes at most")
}

/// An act that fits the state of `naive`. Many decide a request, repeat an earlier act, or let trading continue.
pub fn act(dice: &mut Dice, naive: &Naive, now: Nanos) -> Act {
    let names = Names::of(naive.today());
    let earlier = (!naive.acts().is_empty()).then(|| dice.pick(naive.acts()));
    let requests = Vec::from_iter(naive.waiting(now).map(|request| request.acted.number));
    let remedies = naive.lifting_deeds();
    let mut deed = match (dice.below(100), earlier) {
        (0..25, _) if !remedies.is_empty() => dice.pick(&remedies),
        (25..38, _) if !requests.is_empty() => {
            Deed::Approve { request: dice.pick(&requests), standing: Standing::NONE }
        }
        (38..40, _) if !requests.is_empty() => Deed::Decline { request: dice.pick(&requests) },
        (40..42, Some(earlier)) => {
            Deed::Approve { request: earlier.acted.number, standing: Standing::NONE }
        }
        (42..50, Some(earlier)) => earlier.deed,
        (50..53, _) => at_the_edge(dice, naive),
        _ => names.deed(dice),
    };
    // Not in `Names::deed`: a simulated venue has no services.
    if let Deed::AddSession { key: key @ 2, .. } | Deed::NewKey { key: key @ 2, .. } = &mut deed {
        *key = SERVICES_KEY_NUMBER;
    }
    let is_own = matches!(
        deed,
        Deed::Unblock { own: true, .. }
            | Deed::Restrict { own: true, .. }
            | Deed::SetLimit { own: true, limit: Limit::OpenOrders | Limit::OrderQuantity, .. }
    );
    let mut act = Act {
        id: dice.draw(),
        by: name(dice.pick(&["ANNA", "BERT", "CARL"])),
        member: if is_own || dice.percent(15) { names.firm(dice) } else { Alpha::BLANK },
        lapse_seconds: dice.pick(&[0, 0, 0, 1, 2, u32::MAX]),
        deed: deed.pack(),
        why: why(dice),
    };
    // A fourth operator, so that a revocation does not silence the others.
    match (act.id % 64, deed) {
        (0, _) => {
            act.deed =
                Deed::Revoke { operator: name(if act.id & 64 == 0 { "DORA" } else { "" }) }.pack()
        }
        (1..6, _) => act.by = name("DORA"),
        (6..40, Deed::NewKey { user, key }) => act.deed = Deed::RotateKey { user, key }.pack(),
        (6..40, Deed::Disconnect { user }) => {
            act.deed = Deed::RotateKey { user, key: act.id << 63 }.pack()
        }
        _ => {}
    }
    match (dice.below(50), earlier) {
        (0..3, Some(earlier)) => act.id = earlier.acted.id,
        (3, _) => act.deed.0[dice.below(16) as usize] ^= 1 << dice.below(8),
        _ => {}
    }
    act
}

/// Withdraws all that is free, or one unit more.
fn at_the_edge(dice: &mut Dice, naive: &Naive) -> Deed {
    let today = naive.today();
    let slot = dice.below(today.accounts.len() as u64) as usize;
    let view = naive.account(AccountSlot(slot as u16)).expect("an account of today");
    let (symbol, free) = match view.positions.get(dice.below(3) as usize) {
        Some(position) => (today.symbols[position.locate.0 as usize - 1].symbol, position.free),
        None => (Symbol::BLANK, view.cash_free.0),
    };
    let (account, amount) = (today.accounts[slot].name, free + u64::from(dice.percent(80)));
    Deed::Withdraw { account, symbol, amount, id: name(&format!("E{}", dice.below(1_000))) }
}
