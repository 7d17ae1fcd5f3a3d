//! One command of a probe: what clients, operators and the timer send, or nearly.
//!
//! Consumes the naive exchange, its resting orders and the last messages of the log; produces a command that is
//! often at the edge of a rule. Must not know what becomes of it.

use crate::Dice;
use rialto_base::types::units::HOUR;
use rialto_base::types::*;
use rialto_exchange::command::*;
use rialto_exchange::genesis::SymbolSpec;
use rialto_exchange::view::OrderView;
use rialto_oracle::Naive;

pub(super) fn login(
    session: SessionSlot,
    generation: u32,
    flags: u8,
    login_time: Nanos,
    received: Nanos,
) -> Login {
    Login { flags, received, ..Login::plain(session, generation, login_time) }
}

pub(super) fn command(
    dice: &mut Dice,
    naive: &Naive,
    orders: &[OrderView],
    recent: &[MessageBody],
    time: Nanos,
    focus: Option<SessionSlot>,
) -> Command<'static> {
    let genesis = naive.today();
    let symbols = genesis.symbols.len() as u64;
    let session = SessionSlot(dice.below(genesis.sessions.len() as u64) as u16);
    let session = focus.filter(|_| dice.percent(75)).unwrap_or(session);
    let s = naive.session(session).expect("a session of Genesis");
    // One login off in a share of the cases.
    let generation = s.generation.wrapping_add(dice.pick(&[0, 0, 0, 0, 0, 0, 0, u32::MAX, 1]));
    match dice.below(if focus.is_some() { 24 } else { 48 }) {
        0..4 => Command::SymbolState(SymbolState {
            locate: Locate(dice.between(1, symbols + 1) as u16),
            state: dice.pick(b"HHT"),
            zero: 0,
            reason: Alpha(*b"T1  "),
        }),
        4 => Command::Mode(dice.pick(&[Mode::Normal, Mode::CancelOnly, Mode::Halt])),
        5 => Command::Mode(Mode::Normal),
        6 => Command::Phase(dice.pick(&[Phase::Open, Phase::Open, Phase::Closed])),
        7 | 8 => Command::Logoff(Logoff {
            session,
            zero: [0; 2],
            generation,
            client_next: s.next_client_seq.wrapping_add(dice.pick(&[0, 1, u64::MAX])),
            received: time,
        }),
        9 => Command::SessionDown(SessionDown { session, zero: [0; 2], generation }),
        10..13 => Command::Login(login(
            session,
            s.generation.wrapping_add(dice.pick(&[1, 1, 1, 0, 2])),
            dice.below(4) as u8,
            // Later than any login of the day, or earlier.
            Nanos(time.0.wrapping_add(dice.pick(&[10_000_000_000, 0])) - dice.pick(&[0, 0, HOUR])),
            time,
        )),
        13 => Command::Continue,
        14 if dice.percent(20) => Command::EndOfDay,
        _ => {
            let head = MessageHead {
                session,
                verdict: match dice.pick(&[
                    Verdict::Ok,
                    Verdict::Ok,
                    Verdict::Ok,
                    Verdict::Throttled,
                ]) {
                    Verdict::Throttled if s.next_client_seq.is_multiple_of(2) => Verdict::LATE,
                    verdict => verdict as u8,
                },
                body: 0,
                generation,
                client_seq: s.next_client_seq.wrapping_add(dice.pick(&[
                    0,
                    0,
                    0,
                    0,
                    0,
                    0,
                    0,
                    0,
                    1,
                    2,
                    65_536,
                    65_537,
                    u64::MAX,
                ])),
                received: time,
            };
            let body = body(dice, session, s.last_urn, orders, recent);
            let body = at_the_edge(dice, naive, session, body);
            Command::Message(head, if dice.percent(10) { spoil(dice, body) } else { body })
        }
    }
}

/// A body as clients sent it lately, made to mean something now.
fn body(
    dice: &mut Dice,
    session: SessionSlot,
    last: Urn,
    orders: &[OrderView],
    recent: &[MessageBody],
) -> MessageBody {
    let fresh = Urn(last.0.saturating_add(dice.pick(&[1, 1, 1, 1, 2, 0])));
    let own: Vec<&OrderView> = orders.iter().filter(|o| o.session == session).collect();
    let order = (!own.is_empty()).then(|| dice.pick(&own));
    match (dice.pick(recent), order) {
        (MessageBody::Enter(m), _) => MessageBody::Enter(Enter { urn: fresh, ..m }),
        (MessageBody::EnterWith(m, conditions), _) => {
            MessageBody::EnterWith(Enter { urn: fresh, ..m }, conditions)
        }
        (MessageBody::Replace(m), Some(order)) => {
            MessageBody::Replace(Replace { old_urn: order.urn, urn: fresh, ..m })
        }
        (MessageBody::Cancel(m), Some(order)) => {
            let quantity = dice.pick(&[m.quantity.0, 0, order.open.0 / 2, order.open.0]);
            MessageBody::Cancel(Cancel { urn: order.urn, quantity: Quantity(quantity) })
        }
        (MessageBody::MassCancel(m), _) => MessageBody::MassCancel(MassCancel { urn: fresh, ..m }),
        (MessageBody::SwitchEntry(m), _) => {
            MessageBody::SwitchEntry(SwitchEntry { urn: fresh, ..m })
        }
        (other, _) => other,
    }
}

/// Another letter in one field, which clients' libraries do not send.
fn spoil(dice: &mut Dice, body: MessageBody) -> MessageBody {
    let letter = dice.pick(b"YNAPRO0359BSTX");
    match body {
        MessageBody::Enter(mut m) => {
            match dice.below(7) {
                0 => m.side = letter,
                1 => m.tif = letter,
                2 => m.display = letter,
                3 => m.capacity = letter,
                4 => m.iso = letter,
                5 => m.cross = letter,
                _ => m.flags ^= FLAG_MIN_QUANTITY,
            }
            MessageBody::Enter(m)
        }
        MessageBody::Replace(mut m) => {
            match dice.below(4) {
                0 => m.tif = letter,
                1 => m.display = letter,
                2 => m.iso = letter,
                _ => m.price = m.price.wrapping_add(1),
            }
            MessageBody::Replace(m)
        }
        other => other,
    }
}

/// Some new orders are for just what the account has or may, or for one share or lot more.
fn at_the_edge(
    dice: &mut Dice,
    naive: &Naive,
    session: SessionSlot,
    body: MessageBody,
) -> MessageBody {
    let genesis = naive.today();
    if let MessageBody::Replace(m) = body {
        // Of a chain as many shares as an order may have, or one more; no more than were executed.
        let quantity = dice.pick(&[m.quantity.0, m.quantity.0, 999_999, 1_000_000, 0]);
        return MessageBody::Replace(Replace { quantity: Quantity(quantity), ..m });
    }
    let MessageBody::Enter(m) = body else { return body };
    if dice.percent(8) {
        return MessageBody::Enter(fill_or_kill(dice, naive, m));
    }
    if dice.percent(3) {
        let most = u64::from(Price::MAX.0);
        let price = dice.pick(&[most, most + 1, u64::from(Price::MARKET.0) - 1]);
        return MessageBody::Enter(Enter { price, ..m });
    }
    let slot = genesis.sessions[session.0 as usize].default_account;
    let symbol = genesis.symbols.iter().position(|s| s.symbol == m.symbol);
    let (Some(symbol), Some(account)) = (symbol, naive.account(slot)) else { return body };
    if dice.percent(60) {
        return body;
    }
    let limits = &genesis.accounts[slot.0 as usize].limits;
    let spec = &genesis.symbols[symbol];
    let locate = Locate(symbol as u16 + 1);
    let position = account.positions.iter().find(|p| p.locate == locate);
    let (shares, counted) = position.map_or((0, 0), |p| (p.free, p.counted));
    // A market order is reckoned with the price that its protection lets it reach (exchange.md).
    let reach = match (m.side, naive.best(locate)) {
        (b'B', [_, Some((best, _))]) => (best.0 + spec.protection_max()).min(spec.price_max.0),
        (_, [Some((best, _)), _]) => {
            best.0.saturating_sub(spec.protection_max()).max(spec.price_min.0)
        }
        _ => spec.price_min.0,
    };
    let market = m.price == u64::from(Price::MARKET.0);
    // The notional limit to the last unit of a price.
    let notional = limits.order_notional_max.0;
    if notional > 0 && !market && dice.percent(20) {
        let quantity = dice.pick(&[1_000, 2_000, 2_500, 4_000, 5_000u32]);
        let price = notional / u64::from(quantity);
        return MessageBody::Enter(Enter { quantity: Quantity(quantity), price, ..m });
    }
    let price = if market { u64::from(reach) } else { m.price };
    let afford = |cash: u64| cash / price.max(1);
    let edge = match dice.below(5) {
        0 => limits.order_quantity_max as u64,
        1 => afford(limits.order_notional_max.0),
        2 => afford(account.cash_free.0),
        3 => limits.day_shares_max.saturating_sub(counted),
        _ => shares,
    };
    let lots = edge / spec.lot as u64 + dice.below(2);
    let quantity = (lots * spec.lot as u64).clamp(1, 1_000_000) as u32;
    MessageBody::Enter(Enter { quantity: Quantity(quantity), ..m })
}

/// Levels of a symbol's band.
pub(super) fn levels(spec: &SymbolSpec) -> u32 {
    (spec.price_max.0 - spec.price_min.0) / spec.tick + 1
}

/// All or nothing of some shares that rest on one side of one book.
fn fill_or_kill(dice: &mut Dice, naive: &Naive, m: Enter) -> Enter {
    let at = dice.below(naive.today().symbols.len() as u64) as usize;
    let resting = dice.pick(&[Side::Sell, Side::Buy]);
    all_or_nothing(dice, naive, (at, resting), m)
}

/// All or nothing of some shares that rest there, or of a lot more, as far as the last of them or anywhere.
pub(super) fn all_or_nothing(
    dice: &mut Dice,
    naive: &Naive,
    (symbol, resting): (usize, Side),
    m: Enter,
) -> Enter {
    let spec = &naive.today().symbols[symbol];
    let orders = naive.orders(Locate(symbol as u16 + 1), resting);
    if orders.is_empty() {
        return m;
    }
    let last = dice.below(orders.len() as u64) as usize;
    let shares: u64 = orders[..=last].iter().map(|order| u64::from(order.open.0)).sum();
    let quantity = shares + u64::from(spec.lot) * dice.below(2);
    let anywhere = spec.price_min.0 + dice.below(u64::from(levels(spec))) as u32 * spec.tick;
    let price = if dice.percent(30) { anywhere } else { orders[last].price.0 };
    let quantity = Quantity(quantity.min(999_999) as u32);
    Enter {
        symbol: spec.symbol,
        side: if resting == Side::Sell { b'B' } else { b'S' },
        quantity,
        min_quantity: quantity,
        flags: m.flags | FLAG_MIN_QUANTITY,
        price: u64::from(price),
        tif: b'3',
        ..m
    }
}
