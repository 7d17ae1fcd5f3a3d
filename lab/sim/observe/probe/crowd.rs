//! A crowd: sessions with more orders than one command cancels, and books wider than most days have.
//!
//! Consumes a pair of exchanges; makes both do what such sessions do, end and come back. Must not know how the
//! two are compared.

use super::commands::{all_or_nothing, levels, login};
use super::{CONTINUES, Pair};
use crate::Dice;
use crate::deeds::{self, Names};
use rialto_base::types::*;
use rialto_exchange::act::{Act, Deed, Target};
use rialto_exchange::command::*;
use rialto_exchange::genesis::SymbolSpec;

/// Orders that a crowd enters at most: more than two steps of a mass action cancel.
const CROWD_MAX: u64 = 600;
/// Orders that stand in different blocks of a band, at most.
const APART_MAX: u64 = 8;
/// Levels that one word of the topmost map of pages stands for: 4,096 pages of 512.
const BLOCK_LEVELS: u32 = 4_096 * 512;
/// Flag of a login (session.md): cancel on disconnect.
const CANCEL_ON_DISCONNECT: u8 = 1;

impl Pair {
    /// The session's next login, later than any before.
    fn log_in(&mut self, session: SessionSlot, flags: u8) -> Result<(), String> {
        self.login_at = self.login_at.plus(1);
        let generation = self.naive.session(session).map_or(0, |s| s.generation) + 1;
        let login = login(session, generation, flags, self.login_at, self.time);
        self.apply(&Command::Login(login), false)
    }

    /// One to four sessions.
    pub(super) fn some_sessions(&self, dice: &mut Dice) -> Vec<SessionSlot> {
        let sessions = self.naive.genesis().sessions.len() as u16;
        let mut slots: Vec<SessionSlot> = (0..sessions).map(SessionSlot).collect();
        dice.shuffle(&mut slots);
        slots.truncate(dice.between(1, 4) as usize);
        slots
    }

    /// The session's next message: an order with a reference so much above its last.
    fn enter(&mut self, session: SessionSlot, urn_step: u32, order: Enter) -> Result<(), String> {
        let s = self.naive.session(session).expect("a session of Genesis");
        let urn = Urn(s.last_urn.0.saturating_add(urn_step));
        self.message(session, MessageBody::Enter(Enter { urn, ..order }))
    }

    /// The session's next message.
    fn message(&mut self, session: SessionSlot, body: MessageBody) -> Result<(), String> {
        let s = self.naive.session(session).expect("a session of Genesis");
        let head = MessageHead {
            session,
            verdict: Verdict::Ok as u8,
            body: 0,
            generation: s.generation,
            client_seq: s.next_client_seq,
            received: self.time,
        };
        self.apply(&Command::Message(head, body), false)
    }

    /// Symbols whose band needs more than one block of pages.
    pub(super) fn wide_symbols(&self) -> impl Iterator<Item = usize> + use<> {
        let bands = self.naive.genesis().symbols.iter().map(|spec| levels(spec) > BLOCK_LEVELS);
        let wide: Vec<bool> = bands.collect();
        wide.into_iter().enumerate().filter_map(|(at, wide)| wide.then_some(at))
    }

    /// Orders of one session stand blocks of pages apart, the best of them is canceled, and somebody
    /// wants what there is down to one of them, or a lot more, at once.
    fn trade_across_blocks(
        &mut self,
        dice: &mut Dice,
        session: SessionSlot,
        symbol: usize,
    ) -> Result<(), String> {
        let spec = self.naive.genesis().symbols[symbol];
        // Offers anywhere stay, bids only where nobody offers less.
        let (side, resting) =
            dice.pick(&[(b'S', Side::Sell), (b'S', Side::Sell), (b'B', Side::Buy)]);
        let blocks = u64::from(levels(&spec).div_ceil(BLOCK_LEVELS));
        for _ in 0..dice.between(2, APART_MAX) {
            let within = dice.pick(&[0, 0, 1, 64 * 512, BLOCK_LEVELS - 1]);
            let level = dice.below(blocks) as u32 * BLOCK_LEVELS + within;
            let price = spec.price_min.0 + level.min(levels(&spec) - 1) * spec.tick;
            self.enter(session, 1, limit(&spec, side, price))?;
        }
        let locate = Locate(symbol as u16 + 1);
        let sessions = self.naive.genesis().sessions.len() as u16;
        let taker = SessionSlot((session.0 + 1) % sessions);
        self.log_in(taker, 0)?;
        for _ in 0..dice.between(1, 3) {
            let best = self.naive.orders(locate, resting).into_iter().next();
            if let Some(best) = best.filter(|best| best.session == session && dice.percent(50)) {
                let cancel = Cancel { urn: best.urn, quantity: Quantity(0) };
                self.message(session, MessageBody::Cancel(cancel))?;
            }
            let order = limit(&spec, b' ', 0);
            let order = all_or_nothing(dice, &self.naive, (symbol, resting), order);
            self.enter(taker, 1, order)?;
        }
        Ok(())
    }

    /// Trading is open, and nothing waits for a Continue.
    fn open(&mut self) -> Result<(), String> {
        self.apply(&Command::Mode(Mode::Normal), false)?;
        self.apply(&Command::Phase(Phase::Open), false)?;
        while self.naive.continue_wanted() {
            self.apply(&Command::Continue, false)?;
        }
        Ok(())
    }

    /// One session enters orders for three steps of a sweep, which it asks for itself or an operator does. Between the
    /// steps it may cancel its oldest order, which is where the sweep stands.
    pub(super) fn long_sweep(&mut self, dice: &mut Dice) -> Result<(), String> {
        self.open()?;
        let session = self.some_sessions(dice)[0];
        let symbol = dice.below(self.naive.genesis().symbols.len() as u64) as u16;
        let spec = self.naive.genesis().symbols[usize::from(symbol)];
        self.log_in(session, 0)?;
        for _ in 0..CROWD_MAX {
            self.enter(session, 1, limit(&spec, b'B', spec.price_min.0))?;
        }
        if dice.percent(50) {
            let last = self.naive.session(session).expect("a session of Genesis").last_urn;
            let (urn, firm, symbol) = (Urn(last.0.saturating_add(1)), Alpha::BLANK, Alpha::BLANK);
            let all = MassCancel { urn, firm, symbol, side: 0, zero: [0; 3] };
            self.message(session, MessageBody::MassCancel(all))?;
        } else {
            self.sweep(dice, Target::Market)?;
        }
        for _ in 0..CONTINUES {
            let bids = self.naive.orders(Locate(symbol + 1), Side::Buy).into_iter();
            let oldest = bids.filter(|bid| bid.session == session).map(|bid| bid.urn).min();
            if let Some(urn) = oldest.filter(|_| dice.percent(30)) {
                self.message(session, MessageBody::Cancel(Cancel { urn, quantity: Quantity(0) }))?;
            }
            self.apply(&Command::Continue, false)?;
        }
        Ok(())
    }

    /// Somebody asks by an act to cancel the orders of `target`.
    fn sweep(&mut self, dice: &mut Dice, target: Target) -> Result<(), String> {
        let deed = Deed::Cancel { target }.pack();
        let act = Act { deed, ..deeds::act(dice, &self.naive, self.time) };
        self.apply(&Command::Act(&act.bytes()), false)
    }

    /// These sessions enter more than one command may cancel, and end or are swept, perhaps in a halt; some are back
    /// while their orders still wait to be canceled.
    pub(super) fn crowd(&mut self, dice: &mut Dice, slots: &[SessionSlot]) -> Result<(), String> {
        self.open()?;
        let genesis = self.naive.genesis().clone();
        let count = slots.len() as u64;
        // A share of them is one order each: the least that can wait.
        let each = dice.between(100, CROWD_MAX) / count;
        let each = if dice.percent(20) { 1 } else { each };
        // Far apart, references and prices fall out of the windows and pages that most stand in.
        let urn_step = dice.pick(&[1, 64, 256, 8_192u32]);
        let level_step = dice.pick(&[0, 0, 1, 64, 512, 1_024, 1_536u32]);
        // A share of them trades, and stands anywhere: near prices may take pages that far ones may not.
        let mixed = dice.percent(30);
        for &session in slots {
            self.log_in(session, CANCEL_ON_DISCONNECT)?;
            for at in 0..each {
                let spec = &genesis.symbols[at as usize % genesis.symbols.len()];
                let band = levels(spec);
                let level = (at as u32).wrapping_mul(level_step);
                let anywhere = mixed && dice.percent(30);
                let level = if anywhere { dice.below(u64::from(band)) as u32 } else { level };
                let side = if mixed && dice.percent(30) { b'S' } else { b'B' };
                let price = spec.price_min.0 + level % band * spec.tick;
                self.enter(session, urn_step, limit(spec, side, price))?;
            }
        }
        let wide: Vec<usize> = self.wide_symbols().collect();
        for symbol in wide {
            self.trade_across_blocks(dice, slots[0], symbol)?;
        }
        // Else one command cancels most of them.
        if dice.percent(75) {
            self.apply(&Command::Mode(Mode::Halt), false)?;
        }
        let swept = self.has_acts() && dice.percent(60);
        for &session in slots {
            if swept {
                let target = Names::of(self.naive.today()).target(dice, b"MMSFAU");
                self.sweep(dice, target)?;
                continue;
            }
            let generation = self.naive.session(session).map_or(0, |s| s.generation);
            let down = SessionDown { session, zero: [0; 2], generation };
            self.apply(&Command::SessionDown(down), false)?;
        }
        if dice.percent(50) {
            self.go_through_a_snapshot()?;
        }
        if dice.percent(60) {
            self.apply(&Command::Mode(Mode::Normal), false)?;
            for _ in 0..CONTINUES {
                self.apply(&Command::Continue, false)?;
            }
        } else {
            for &session in slots {
                self.log_in(session, 0)?;
            }
            if dice.percent(30) {
                self.apply(&Command::Phase(Phase::Closed), false)?;
            }
        }
        Ok(())
    }
}

/// A limit order for one lot that rests.
fn limit(spec: &SymbolSpec, side: u8, price: u32) -> Enter {
    Enter {
        urn: Urn(0),
        quantity: Quantity(spec.lot),
        price: u64::from(price),
        symbol: spec.symbol,
        account: Alpha::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: Alpha::BLANK,
        side,
        tif: b'0',
        display: b'Y',
        capacity: b'P',
        iso: b'N',
        cross: b'N',
        flags: 0,
        group: [0; 2],
        zero: 0,
    }
}
