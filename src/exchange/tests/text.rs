//! Commands and events as short text, so that a case is a table of lines.
//!
//! Commands: `S O urn side quantity symbol price`, `S U old new quantity price`, `S X urn quantity`,
//! `S Q`, `S F`, `S Y symbol price`, `S C urn`, `S D urn`, `S E urn`, `S ? letter urn` (`-` = none), all with `key=value` behind; `login S`, `logoff S next`,
//! `down S`, `phase NAME`, `mode NAME`, `state SYMBOL LETTER`, `tick`, `continue`, `end`. S is the session. Prices
//! are in 1/10,000; `market` is 0x7FFFFFFF.
//!
//! Events: `s` session, `r` report, `f` feed, `a` applied, then the body.

use rialto_base::types::*;
use rialto_exchange::act::Prevention;
use rialto_exchange::command::*;
use rialto_exchange::event::*;

struct Words<'a>(Vec<&'a str>);

impl Words<'_> {
    fn at(&self, index: usize) -> &str {
        self.0.iter().filter(|word| !word.contains('=')).nth(index).expect("a word is missing")
    }

    fn number(&self, index: usize) -> u64 {
        match self.at(index) {
            "market" => Price::MARKET.0 as u64,
            word => word.parse().expect("a number"),
        }
    }

    fn key(&self, key: &str) -> Option<&str> {
        self.0.iter().find_map(|word| word.strip_prefix(key)?.strip_prefix('='))
    }

    fn letter(&self, key: &str, default: u8) -> u8 {
        self.key(key).map_or(default, |value| value.as_bytes()[0])
    }

    fn value(&self, key: &str, default: u64) -> u64 {
        self.key(key).map_or(default, |value| value.parse().expect("a number"))
    }

    fn name<const N: usize>(&self, key: &str) -> Alpha<N> {
        Alpha::new(self.key(key).unwrap_or("")).expect("a name")
    }
}

/// A command from its text; `clients` counts client sequences and generations.
pub fn parse(line: &str, clients: &mut [(u64, u32)]) -> Command<'static> {
    let words = Words(line.split_whitespace().collect());
    let session = |index| SessionSlot(words.number(index) as u16);
    let client = |index| clients.get(session(index).0 as usize).copied().unwrap_or((1, 1));
    let generation = |index| words.value("gen", client(index).1 as u64) as u32;
    match words.at(0) {
        "tick" => Command::Tick,
        "continue" => Command::Continue,
        "end" => Command::EndOfDay,
        "phase" => Command::Phase(match words.at(1) {
            "open" => Phase::Open,
            "closed" => Phase::Closed,
            "opening" => Phase::OpeningCall,
            "closing" => Phase::ClosingCall,
            _ => Phase::PreOpen,
        }),
        "mode" => Command::Mode(match words.at(1) {
            "cancels" => Mode::CancelOnly,
            "halt" => Mode::Halt,
            _ => Mode::Normal,
        }),
        "state" => Command::SymbolState(SymbolState {
            locate: Locate(words.number(1) as u16),
            state: words.at(2).as_bytes()[0],
            zero: 0,
            reason: Alpha::BLANK,
        }),
        "login" => {
            let login = Login {
                flags: words.value("flags", 0) as u8,
                received: Nanos(0),
                ..Login::plain(session(1), generation(1), Nanos(words.value("time", 0)))
            };
            if let Some(client) = clients.get_mut(login.session.0 as usize) {
                client.1 = login.generation;
            }
            Command::Login(login)
        }
        "logoff" => Command::Logoff(Logoff {
            session: session(1),
            zero: [0; 2],
            generation: generation(1),
            client_next: words.number(2),
            received: Nanos(0),
        }),
        "down" => Command::SessionDown(SessionDown {
            session: session(1),
            zero: [0; 2],
            generation: generation(1),
        }),
        _ => {
            let head = MessageHead {
                session: session(0),
                verdict: words.value("verdict", 0) as u8,
                body: 0,
                generation: generation(0),
                client_seq: words.value("seq", client(0).0),
                received: Nanos(0),
            };
            if let Some(client) = clients.get_mut(head.session.0 as usize) {
                client.0 = client.0.max(head.client_seq.saturating_add(1));
            }
            let [peak, stop, until] =
                ["peak", "stop", "until"].map(|key| words.value(key, 0) as u32);
            let conditions = Conditions { peak: Quantity(peak), stop: Price(stop), until };
            match parse_body(&words) {
                MessageBody::Enter(m) if conditions != Conditions::NONE => {
                    Command::Message(head, MessageBody::EnterWith(m, conditions))
                }
                body => Command::Message(head, body),
            }
        }
    }
}

fn parse_body(words: &Words<'_>) -> MessageBody {
    match words.at(1) {
        "O" => MessageBody::Enter(
            Enter {
                urn: Urn(words.number(2) as u32),
                side: words.at(3).as_bytes()[0],
                quantity: Quantity(words.number(4) as u32),
                symbol: Symbol::new(words.at(5)).expect("a symbol"),
                price: words.number(6),
                account: words.name("account"),
                min_quantity: Quantity(words.value("min", 0) as u32),
                cl_ord_id: words.name("id"),
                tif: words.letter("tif", b'0'),
                display: words.letter("display", b'Y'),
                capacity: words.letter("capacity", b'A'),
                iso: words.letter("iso", b'N'),
                cross: words.letter("cross", b'N'),
                flags: words.key("account").map_or(0, |_| FLAG_ACCOUNT)
                    | words.key("min").map_or(0, |_| FLAG_MIN_QUANTITY)
                    | words.key("post").map_or(0, |_| FLAG_POST_ONLY)
                    | Prevention::ALL
                        .iter()
                        .find(|p| Some(p.text()) == words.key("self"))
                        .map_or(0, |p| p.flags()),
                group: [0; 2],
                zero: 0,
            }
            .with_group(words.key("group").map(|_| words.name("group"))),
        ),
        "U" => MessageBody::Replace(Replace {
            old_urn: Urn(words.number(2) as u32),
            urn: Urn(words.number(3) as u32),
            quantity: Quantity(words.number(4) as u32),
            price: words.number(5),
            tif: words.letter("tif", b'0'),
            display: words.letter("display", b'Y'),
            iso: words.letter("iso", b'N'),
            keep_old: words.key("keep").map_or(0, |_| KEEP_OLD),
            cl_ord_id: words.name("id"),
            zero_tail: [0; 2],
        }),
        "X" => MessageBody::Cancel(Cancel {
            urn: Urn(words.number(2) as u32),
            quantity: Quantity(words.number(3) as u32),
        }),
        "C" => MessageBody::MassCancel(MassCancel {
            urn: Urn(words.number(2) as u32),
            firm: words.name("account"),
            symbol: words.name("symbol"),
            side: words.letter("side", 0),
            zero: [0; 3],
        }),
        letter @ ("D" | "E") => MessageBody::SwitchEntry(SwitchEntry {
            urn: Urn(words.number(2) as u32),
            firm: words.name("account"),
            enable: (letter == "E").into(),
            zero: [0; 3],
        }),
        "Q" => MessageBody::Query,
        "F" => MessageBody::BalanceQuery(BalanceQuery {
            account: words.name("account"),
            symbol: words.name("symbol"),
        }),
        "Y" => MessageBody::SymbolQuery(SymbolQuery {
            symbol: Symbol::new(words.at(2)).expect("a symbol"),
            price: words.number(3),
        }),
        _ => MessageBody::Unparsed(Unparsed {
            letter: words.at(2).as_bytes()[0],
            has_urn: (words.at(3) != "-") as u8,
            urn: Urn(words.at(3).parse().unwrap_or(0)),
            cl_ord_id: words.name("id"),
        }),
    }
}

/// `count of references.slot`.
fn order(order_ref: OrderRef) -> String {
    format!("{}.{}", order_ref.0 >> 32, order_ref.0 as u32)
}

/// An event as text.
pub fn show(event: &Event) -> String {
    let head = &event.head;
    let mut out = String::new();
    if head.session != NO_SESSION {
        out += &format!("s{} ", head.session.0);
    }
    if head.report != 0 {
        out += &format!("r{} ", head.report);
    }
    if head.feed != 0 {
        out += &format!("f{} ", head.feed);
    }
    if head.session != NO_SESSION {
        out += &format!("a{} ", head.applied);
    }
    out + &show_body(&event.body)
}

pub fn show_body(body: &EventBody) -> String {
    match body {
        EventBody::System(b) => format!("System {}", b.code as char),
        EventBody::Directory(b) => format!("Directory {} {} lot {}", b.locate.0, b.symbol, b.lot),
        EventBody::TradingAction(b) => format!("Trading {} {}", b.symbol, b.state as char),
        EventBody::SessionMark(b) => format!("Mark {}", b.code as char),
        EventBody::LoggedIn(b) => format!(
            "LoggedIn {} flags {} report {} urn {}",
            b.generation, b.flags, b.next_report, b.next_urn
        ),
        EventBody::SessionEnded(b) => format!("Ended {} by {}", b.generation, b.by),
        EventBody::Applied(b) => format!("Applied {}", b.next_report),
        EventBody::Accepted(b) => format!(
            "Accepted {} urn {} {} {} {} @{} account {} {}",
            order(b.order_ref),
            b.urn.0,
            b.side.letter() as char,
            b.quantity.0,
            b.symbol,
            b.price.0,
            b.account.0,
            if b.on_book == 1 { "book" } else { "-" },
        ),
        EventBody::Executed(b) => format!(
            "Executed {} urn {} {} {} @{} leaves {} match {} {}",
            order(b.order_ref),
            b.urn.0,
            b.side.letter() as char,
            b.quantity.0,
            b.price.0,
            b.leaves.0,
            b.match_number.0,
            b.liquidity as char,
        ),
        EventBody::Rested(b) => {
            format!(
                "Rested {} {} {} @{}",
                order(b.order_ref),
                b.side.letter() as char,
                b.quantity.0,
                b.price.0
            )
        }
        EventBody::Canceled(b) => format!(
            "Canceled {} urn {} -{} leaves {} {}{}",
            order(b.order_ref),
            b.urn.0,
            b.decrement.0,
            b.leaves.0,
            b.reason as char,
            if b.was_resting == 1 { " book" } else { "" },
        ),
        EventBody::Replaced(b) => format!(
            "Replaced {} urn {} by {} urn {} {} {} @{} {}",
            order(b.old_ref),
            b.old_urn.0,
            order(b.order_ref),
            b.urn.0,
            b.side.letter() as char,
            b.quantity.0,
            b.price.0,
            if b.on_book == 1 { "book" } else { "-" },
        ),
        EventBody::Rejected(b) => {
            format!("Rejected {} {:04x} {:?}", b.urn.0, b.reason, b.cl_ord_id)
        }
        EventBody::NotApplied(b) => format!("NotApplied {} {}", b.from, b.count),
        EventBody::QueryResponse(b) => format!("Query {}", b.next_urn),
        EventBody::Balance(b) => format!(
            "Balance {} {:04x} cash {} held {} {:?} {} held {}",
            b.account, b.refused, b.cash.0, b.cash_held.0, b.symbol, b.shares, b.shares_held
        ),
        EventBody::SymbolInfo(b) => format!(
            "SymbolInfo {} {:04x} lot {} @{} tick {} {}..{} limits {}..{} trades {}..{}",
            b.symbol,
            b.refused,
            b.lot,
            b.price.0,
            b.tick.0,
            b.tick_from.0,
            b.tick_to.0,
            b.price_min.0,
            b.price_max.0,
            b.trade_min.0,
            b.trade_max.0
        ),
        EventBody::CancelRefused(b) => format!("CancelRefused {}", b.urn.0),
        EventBody::ClientId(b) => format!("ClientId {}/{} {:?}", b.session.0, b.urn.0, b.text),
        EventBody::KeyName(b) => format!("KeyName {}/{} {:?}", b.session.0, b.urn.0, b.text),
        EventBody::ActReason(b) => format!("Why {:?}", b.text),
        EventBody::Proposed(b) => format!("Proposed {}", b.deed.open().unwrap()),
        EventBody::Enacted(b) => format!("Enacted {}", b.deed.open().unwrap()),
        EventBody::Acted(b) => format!("Acted {:?}", b.outcome()),
        EventBody::Shown(b) => {
            format!("Shown {} {} {} {} {}", b.limit, b.venue, b.own, b.used, b.symbol)
        }
        EventBody::Looked(b) => format!("Looked {}", b.refusal),
        EventBody::Swept(b) => format!("Swept {}", b.count),
        EventBody::MassCanceled(b) => format!("MassCanceled {} count {}", b.urn.0, b.count),
        EventBody::EntrySwitched(b) => format!("EntrySwitched {} {}", b.urn.0, b.enable),
        EventBody::Conditioned(b) => format!("Conditioned {} limit {}", b.urn.0, b.limit.0),
        EventBody::Restated(b) => {
            let (reason, rank) = (b.reason as char, b.shown_ref.0 >> 32);
            format!("Restated {} {reason} {} rank {rank}", b.urn.0, b.quantity.0)
        }
        EventBody::Withdrawn(b) => format!("Withdrawn -{} leaves {}", b.decrement.0, b.leaves.0),
        EventBody::Traded(b) => {
            let (rank, liquidity) = (b.order_ref.0 >> 32, b.liquidity as char);
            format!("Traded rank {rank} {} @{} {liquidity}", b.quantity.0, b.price.0)
        }
        EventBody::Crossed(b) => format!("Crossed {} {} @{}", b.cross as char, b.volume, b.price.0),
        EventBody::Imbalance(b) => {
            format!("Imbalance {} @{} {} {}", b.paired, b.price.0, b.direction as char, b.surplus)
        }
        EventBody::Collars(b) => format!("Collars {} to {}", b.lower.0, b.upper.0),
        EventBody::BreakerLevels(b) => {
            format!("BreakerLevels {} {} {}", b.first, b.second, b.third)
        }
        EventBody::BreakerReached(b) => format!("BreakerReached {}", b.level),
        EventBody::Broken(b) => {
            format!("Broken {} urn {} fee {}", b.match_number.0, b.urn.0, b.fee)
        }
        EventBody::Lacking(b) => format!("Lacking {} {} {}", b.account, b.amount, b.symbol),
        EventBody::Clock(b) => format!("Clock {}", b.second.0 / 1_000_000_000),
    }
}
