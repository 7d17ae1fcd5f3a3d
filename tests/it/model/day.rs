//! Draws the Genesis of a day: few symbols, accounts and sessions, so that everything collides.

use rialto::exchange::act::{Act, Deed, Record, ShortTest};
use rialto::exchange::command::Command;
use rialto::exchange::genesis::*;
use rialto::exchange::ticks::TickRange;
use rialto::types::*;
use rialto_oracle::Naive;
use rialto_sim::{Dice, deeds};

use super::source::Source;

/// What a day puts to the test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Nothing runs out.
    Ample,
    /// Everything runs out.
    Scarce,
    /// A wide band over few price pages.
    Wide,
    /// Many resting orders of few sessions.
    Crowded,
}

impl Kind {
    /// Name of the test that runs such days.
    pub fn test(self) -> &'static str {
        match self {
            Kind::Ample => "ample_days",
            Kind::Scarce => "scarce_days",
            Kind::Wide => "wide_days",
            Kind::Crowded => "crowded_days",
        }
    }
}

fn name<const N: usize>(prefix: &str, number: usize) -> Alpha<N> {
    Alpha::new(&format!("{prefix}{number}")).expect("a short name")
}

/// Two ticks for some symbols, five times as large from somewhere in the band on.
fn ranges(locate: Locate, spec: &SymbolSpec, source: &mut impl Source) -> Vec<TickRange> {
    if source.below(3) > 0 {
        return Vec::new();
    }
    // The ends of the band are multiples of the larger one, or below the border.
    let large = 5 * spec.tick;
    let first = spec.price_min.0 / large + 1;
    let border = large * (first + source.below(u64::from(spec.price_max.0 / large - first)) as u32);
    let range = |from, tick| TickRange { locate, from: Price(from), tick };
    vec![range(0, spec.tick), range(border, large)]
}

/// Room for acts, a band around a reference price, and what acts of earlier days have left.
fn administer(genesis: &mut Genesis, source: &mut impl Source) {
    let [symbols, accounts, sessions] = [0; 3].map(|_| source.pick(&[2, 1, 0]));
    let acts = source.pick(&[400, 400, 400, 40]);
    genesis.admin.room = Room { symbols, accounts, sessions, acts };
    let mut dice = Dice::new(source.below(1 << 16), "earlier days");
    let SymbolSpec { tick, price_min, price_max, .. } = genesis.symbols[0];
    if dice.percent(40) {
        let (locate, price) = (Locate(1), Price(price_min.0.midpoint(price_max.0)));
        genesis.references.push(Reference { locate, price, configured: price });
        let (price_min, price_max) = (Price(tick), Price(2 * price_max.0));
        genesis.admin.bands.push(Band { locate, percent: 100_000, price_min, price_max });
    }
    // What stands is what an exchange has really done.
    let mut before = Naive::new(genesis).expect("a consistent genesis");
    let mut apply = |seq, command: &Command<'_>| {
        before.apply(Seq(seq), genesis.midnight, command, &mut Vec::new());
    };
    apply(1, &Command::Genesis(&genesis.encode()));
    let names = deeds::Names::of(genesis);
    for id in 0..dice.pick(&[0, 5, 30]) {
        let (by, member, why) = Default::default();
        let deed = names.deed(&mut dice).pack();
        apply(2 + id, &Command::Act(&Act { id, by, member, lapse_seconds: 0, deed, why }.bytes()));
    }
    for record in before.acts().iter().filter(|record| record.is_done()) {
        genesis.admin.transfers.extend(record.deed.transfer_marks());
        if !record.deed.needs_second() {
            genesis.admin.standing.push(*record);
        }
    }
}

/// Symbols, firms, accounts, sessions and table sizes of one day. It has one of these core versions.
pub fn draw(kind: Kind, versions: &[u16], source: &mut impl Source) -> Genesis {
    let symbols: Vec<SymbolSpec> = (0..1 + source.below(3) as usize)
        .map(|i| {
            let tick = source.pick(&[1, 10, 25, 100]);
            let lot = source.pick(&[1, 1, 1, 10]);
            let (low, high) = match kind {
                Kind::Wide => (1 + source.below(600) as u32, 20_000),
                _ => (source.pick(&[1, 500]), 600),
            };
            SymbolSpec {
                symbol: name("S", i),
                tick,
                lot,
                price_min: Price(low * tick),
                price_max: Price(high * tick),
                protection: source.pick(&[3 * tick, 0, tick + 1, 600 * tick, u32::MAX]),
            }
        })
        .collect();

    let firms: Vec<Alpha<4>> = (0..1 + source.below(3) as usize).map(|i| name("F", i)).collect();
    let scarce_funds = kind == Kind::Scarce && source.below(2) == 0;
    let scarce_limits = kind == Kind::Scarce && source.below(2) == 0;
    const PLENTY: u64 = 1_000_000_000_000;
    let mut accounts = Vec::new();
    for firm in 0..firms.len() {
        for _ in 0..1 + source.below(2) {
            let poor = scarce_funds && source.below(4) > 0;
            let cash = if poor { source.below(12) * 30_000 + source.below(256) } else { PLENTY };
            let mut positions = Vec::new();
            for i in 0..symbols.len() {
                let poor = scarce_funds && source.below(4) > 0;
                let shares = if poor { source.below(12) * 25 } else { PLENTY };
                if shares > 0 {
                    positions.push((Locate(i as u16 + 1), shares));
                }
            }
            let mut limits = Limits::default();
            if scarce_limits {
                limits.order_quantity_max = source.pick(&[0, 0, 15, 100]);
                limits.order_notional_max = Notional(source.pick(&[0, 0, 30_000, 800_000]));
                limits.day_shares_max = source.pick(&[0, 0, 500, 3_000]);
            }
            let name = name("A", accounts.len());
            accounts.push(AccountSpec {
                name,
                firm: firm as u16,
                cash: Notional(cash),
                limits,
                positions,
            });
        }
    }

    let session_count = match kind {
        Kind::Crowded => 1 + source.below(3) as usize,
        _ => 1 + source.below(5) as usize,
    };
    let sessions = (0..session_count)
        .map(|i| {
            let slot = source.below(accounts.len() as u64) as u16;
            let firm = accounts[slot as usize].firm;
            SessionSpec { user: name("USER", i), firm, default_account: AccountSlot(slot) }
        })
        .collect();

    let (orders_max, price_pages_max) = match kind {
        Kind::Ample => (1_000, 64),
        Kind::Scarce => (source.pick(&[20, 1, 3, 8, 60]), source.pick(&[1, 2, 3, 40])),
        Kind::Wide => (300, source.pick(&[1, 5, 15, 16, 17, 18, 20, 24])),
        Kind::Crowded => (source.pick(&[600, 1_500]), 8),
    };
    let core_version = source.pick(versions);
    let tick_ranges = (1..).map(Locate).zip(&symbols).filter(|_| core_version > 1);
    let tick_ranges = tick_ranges.flat_map(|(locate, spec)| ranges(locate, spec, source)).collect();
    let mut genesis = Genesis {
        core_version,
        midnight: Nanos(1_700_000_000_000_000_000),
        day_of_year: 42,
        incarnation: b'A',
        feed_name: name("FEED", 0),
        hash_seed: source.below(u64::MAX),
        capacities: Capacities { orders_max, price_pages_max },
        symbols,
        firms,
        accounts,
        sessions,
        tick_ranges,
        ..Genesis::empty()
    };
    if genesis.rules().is_ok_and(|rules| rules.acts()) {
        administer(&mut genesis, source);
    }
    if genesis.core_version >= 4 && !genesis.references.is_empty() && source.once_in(2) {
        let test = source.pick(&[ShortTest::Off, ShortTest::Off, ShortTest::Continues]);
        let deeds = [
            Deed::short_test_percent(10_000),
            Deed::standing_short_test(genesis.symbols[0].symbol, test),
        ];
        genesis.admin.standing.extend(
            deeds[..1 + usize::from(test != ShortTest::Off)]
                .iter()
                .copied()
                .map(Record::configured),
        );
    }
    genesis.check().expect("a drawn genesis is consistent");
    genesis
}
