//! One record of a log as a line for people; login tokens and nonces are left out.
//!
//! Consumes records of the command log and events; produces text. Must not know how they are read.

use crate::cli::record::{outcome_text, plain, signer, why_text};
use rialto_base::types::text::time_of_day;
use rialto_base::types::{Nanos, Origin, Seq};
use rialto_exchange::act::{Act, Limit, Refusal};
use rialto_exchange::command::{Command, KEEP_OLD, MessageBody, MessageHead, Mode};
use rialto_exchange::event::{Event, EventBody, Shown};
use rialto_exchange::genesis::Genesis;
use rialto_store::Record;
use std::io::{self, Write};

/// A command of `day`.
pub fn print_command(out: &mut impl Write, day: &Genesis, r: &Record<'_>) -> io::Result<()> {
    let at = time_of_day(r.time.since(day.midnight));
    write!(out, "{:>10}  {at}  ", r.seq.0)?;
    match Command::decode(r.kind, r.payload) {
        None => writeln!(out, "unreadable record of kind {}", r.kind)?,
        Some(Command::Genesis(bytes)) if r.seq.0 > 1 => {
            writeln!(out, "Genesis, {} more bytes", bytes.len())?
        }
        Some(Command::Genesis(_)) => writeln!(
            out,
            "Genesis version {} day {} symbols {} accounts {} sessions {}",
            day.core_version,
            day.day_of_year,
            day.symbols.len(),
            day.accounts.len(),
            day.sessions.len()
        )?,
        Some(Command::Message(head, body)) => writeln!(out, "{}", message(&head, &body))?,
        Some(Command::MessageFrom(head, body, Origin { client_id, key })) => {
            writeln!(out, "{} client_id {client_id:?} key {key:?}", message(&head, &body))?
        }
        // Token and nonces are secrets of a live session.
        Some(Command::Login(l)) => writeln!(
            out,
            "Login session {} generation {} flags {} session timeout {} ms from {}.{}.{}.{}:{} \
             token (redacted)",
            l.session.0,
            l.generation,
            l.flags,
            l.dead_time_ms,
            l.ip[0],
            l.ip[1],
            l.ip[2],
            l.ip[3],
            l.port
        )?,
        Some(Command::Logoff(c)) => writeln!(out, "{}", plain(c.fields()))?,
        Some(Command::SessionDown(c)) => writeln!(out, "{}", plain(c.fields()))?,
        Some(Command::SymbolState(c)) => writeln!(out, "{}", plain(c.fields()))?,
        Some(Command::Tick) => writeln!(out, "Tick")?,
        Some(Command::Continue) => writeln!(out, "Continue")?,
        Some(Command::EndOfDay) => writeln!(out, "EndOfDay")?,
        Some(Command::Phase(phase)) => writeln!(out, "Phase({phase:?})")?,
        Some(Command::Mode(Mode::Normal)) => writeln!(out, "Mode(Normal)")?,
        Some(Command::Mode(Mode::CancelOnly)) => writeln!(out, "Mode(CancelOnly)")?,
        Some(Command::Mode(Mode::Halt)) => writeln!(out, "Mode(Halt)")?,
        Some(Command::Act(bytes)) => {
            writeln!(out, "{}", act(bytes).unwrap_or("unreadable act".into()))?
        }
    }
    Ok(())
}

fn act(bytes: &[u8]) -> Option<String> {
    let Act { id, by, member, deed, why, .. } = Act::get(bytes)?;
    Some(format!("Act id {id:016x} by {}: {}{}", signer(by, member), deed.open()?, why_text(why)))
}

/// A message of a broker.
pub fn message(head: &MessageHead, body: &MessageBody) -> String {
    let body = match body {
        MessageBody::Enter(m) | MessageBody::EnterWith(m, _) => plain(m.fields()),
        MessageBody::Replace(m) if m.keep_old == KEEP_OLD => plain(m.fields()) + " keep_old",
        MessageBody::Replace(m) => plain(m.fields()),
        MessageBody::Cancel(m) => plain(m.fields()),
        MessageBody::Query => "Query".into(),
        MessageBody::MassCancel(m) => plain(m.fields()),
        MessageBody::SwitchEntry(m) => plain(m.fields()),
        MessageBody::BalanceQuery(m) => plain(m.fields()),
        MessageBody::SymbolQuery(m) => plain(m.fields()),
        MessageBody::Unparsed(m) => plain(m.fields()),
    };
    let MessageHead { session, generation, client_seq, verdict, .. } = head;
    format!(
        "session {} generation {generation} client {client_seq} verdict {verdict} {body}",
        session.0
    )
}

/// An event: its number in the log, its time, and what it says.
pub fn print_event(
    out: &mut impl Write,
    midnight: Nanos,
    (seq, time, event): (Seq, Nanos, &Event),
) -> io::Result<()> {
    let at = time_of_day(time.since(midnight));
    write!(out, "            {at}  event {} of command {}", seq.0, event.head.command.0)?;
    if event.head.report != 0 {
        write!(out, " report {}/{}", event.head.session.0, event.head.report)?;
    }
    if event.head.feed != 0 {
        write!(out, " feed {}", event.head.feed)?;
    }
    match event.body {
        EventBody::LoggedIn(l) => writeln!(
            out,
            " LoggedIn session {} generation {} next report {} token (redacted)",
            event.head.session.0, l.generation, l.next_report
        )?,
        EventBody::Acted(acted) => writeln!(out, " Acted {}", outcome_text(&acted))?,
        EventBody::Shown(Shown { venue, used, symbol, limit: Shown::BALANCE, .. }) => {
            let asset =
                if symbol.is_blank() { "cash".into() } else { format!("shares of {symbol}") };
            writeln!(out, " Shown {asset} free {venue} held {used}")?
        }
        EventBody::Shown(Shown { venue, own, used, symbol, limit, .. }) => {
            let name = Limit::from_byte(limit).map_or("?", Limit::text);
            writeln!(out, " Shown {name} venue {venue} own {own} used {used} symbol {symbol:?}")?
        }
        EventBody::Looked(m) => match Refusal::from_byte(m.refusal) {
            Some(refusal) => writeln!(out, " Looked by {}: refused: {}", m.by, refusal.text())?,
            None => writeln!(out, " Looked by {}", m.by)?,
        },
        body => writeln!(out, " {}", plain(body.fields()))?,
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::{Alpha, Price};
    use rialto_exchange::act::{Deed, Why};
    use rialto_exchange::command::kind;

    /// Scripts read these lines. `lines.txt` has what 0.2.0 prints for the same records.
    #[test]
    fn each_kind_of_record_is_printed_as_released() {
        let example = include_str!("../../../rialto.toml");
        let day = rialto_control::config::Config::parse("rialto.toml".as_ref(), example).unwrap();
        let (day, seq, mut out) = (day.genesis(Nanos(1 << 60), b'A', 1), Seq(2), Vec::new());
        let time = day.midnight.plus(1);
        // Every byte differs from its neighbours, so a field that is printed under another name shows.
        let ramp = |first: u8| -> Vec<u8> { (0..128).map(|at| first.wrapping_add(at)).collect() };

        let mut command = |kind, at: usize, bytes: &[u8]| {
            let mut payload = ramp(0);
            payload[at..][..bytes.len()].copy_from_slice(bytes);
            let record =
                Record { seq, time, term: 0, kind, flags: 0, payload: &payload, position: 1 };
            print_command(&mut out, &day, &record).unwrap();
        };
        b"OUXQ?".iter().for_each(|&body| command(kind::MESSAGE, 3, &[body]));
        let market = u64::from(Price::MARKET.0).to_le_bytes();
        command(
            kind::MESSAGE,
            3,
            &[b"O".as_slice(), &[0; 28], &market, b"a, (\")  ", &[0; 32]].concat(),
        );
        for kind in [kind::PHASE, kind::MODE] {
            (0..3).for_each(|value| command(kind, 0, &[value]));
        }
        (kind::GENESIS..=kind::MODE).for_each(|kind| command(kind, 0, &[9]));

        for kind in 1..=17 {
            // Records with a side can be decoded only where its byte is `B` or `S`.
            let mut events = (0..=255).filter_map(|first| Event::decode(kind, &ramp(first)));
            for event in [events.next(), events.next_back()] {
                print_event(&mut out, day.midnight, (seq, time, &event.unwrap())).unwrap();
            }
        }
        let out = String::from_utf8(out).unwrap();
        assert_eq!(out.lines().count(), include_str!("lines.txt").lines().count());
        out.lines()
            .zip(include_str!("lines.txt").lines())
            .for_each(|(new, old)| assert_eq!(new, old));
    }

    #[test]
    fn a_balance_names_its_asset() {
        let printed = |symbol: Alpha<8>| {
            let (limit, zero, mut out) = (Shown::BALANCE, [0; 7], Vec::new());
            let shown = Shown { venue: 70, own: 0, used: 30, symbol, limit, zero };
            let head = Event::decode(1, &[0; 128]).unwrap().head;
            let event = Event { head, body: EventBody::Shown(shown) };
            print_event(&mut out, Nanos(0), (Seq(1), Nanos(0), &event)).unwrap();
            String::from_utf8(out).unwrap()
        };
        assert!(printed(Alpha::BLANK).ends_with(" Shown cash free 70 held 30\n"));
        let shares = printed(Alpha::new("ALPH").unwrap());
        assert!(shares.ends_with(" Shown shares of ALPH free 70 held 30\n"));
    }

    #[test]
    fn an_act_that_came_after_0_3_is_printed_in_words() {
        let deed = Deed::Hold { symbol: Alpha::new("ALPH").unwrap() };
        let (by, member) = (Alpha::new("ANNA").unwrap(), Alpha::BLANK);
        let held = Act { id: 1, by, member, lapse_seconds: 0, deed: deed.pack(), why: Why::NONE };
        assert_eq!(act(&held.bytes()), Some(format!("Act id 0000000000000001 by ANNA: {deed}")));
    }
}
