//! Valid messages, changed in ways that break readers. Whatever comes, the client gets well-formed messages and the exchange
//! only requests of OUCH. `RIALTO_LONG` makes a million of each.

use super::bytes::{MUTATIONS, Random, mutate_some};
use super::*;
use crate::protocols::gateways::reports::Reports;
use crate::protocols::gateways::spool::Spool;
use crate::protocols::gateways::uplink::Window;
use crate::protocols::gateways::{End, Io, fix, soup};
use rialto_base::types::units::SECOND;
use rialto_base::wire::ouch::{self, Request};
use rialto_base::wire::soup::Packet;
use rialto_client::broker::FORWARD_BYTES_MAX;
use std::collections::BTreeSet;

const NOW: &str = "20260306-15:00:01";
const WALL: Nanos = Nanos(1_772_809_201 * SECOND);

fn count() -> usize {
    if std::env::var_os("RIALTO_LONG").is_some_and(|long| !long.is_empty()) {
        1_000_000
    } else {
        20_000
    }
}

fn framed(body: &[u8]) -> Vec<u8> {
    let bytes = [format!("8=FIX.4.4\x019={}\x01", body.len()).as_bytes(), body].concat();
    let sum = bytes.iter().fold(0u8, |sum, byte| sum.wrapping_add(*byte));
    [&bytes, format!("10={sum:03}\x01").as_bytes()].concat()
}

fn body(number: u64, text: &str) -> Vec<u8> {
    let (kind, rest) = text.split_once('|').unwrap();
    format!("35={kind}|49=A|56=V|34={number}|52={NOW}|{rest}").replace('|', "\x01").into()
}

/// One turn, in which the exchange has answered everything. Returns what the client and the exchange get.
fn turn(
    venue: &Venue,
    (step, input): (usize, &[u8]),
    mut run: impl FnMut(&mut Io<'_>) -> Result<bool, End>,
) -> (Result<bool, End>, Vec<u8>, Vec<Vec<u8>>) {
    let (mut output, mut window) = (Vec::new(), Window::none());
    window.next_urn = 1;
    let now = Nanos(step as u64 * SECOND / 100);
    let mut io = Io {
        now,
        wall: WALL,
        awake_since: Nanos(0),
        venue,
        input,
        arrivals: &Default::default(),
        bytes_after_exit: None,
        is_limited: false,
        is_closed: false,
        output: &mut output,
        window: &mut window,
    };
    (run(&mut io), output, window.queued)
}

#[test]
fn fix_answers_every_mutant_with_good_messages() {
    let ((day, venue), dir) = (random_day(3, 300), tempfile::tempdir().unwrap());
    let files =
        (Files { today: dir.path().join("login"), before: None }, fix::Before::unknown(true));
    let mut history = fix::History::open(files, false, Default::default(), &venue).unwrap();
    follow(&mut history.today, &day, 0..day.log.len());
    let live = day.exchange.open_views().into_iter().filter(|view| view.session == SESSION);
    let live =
        live.map(|view| format!("o{}", view.urn.0)).find(|id| history.today.knows(id)).unwrap();
    let samples = [
        "D|11=an id of more than 14|55=ALPH|54=1|40=2|38=100|44=10.25|59=6|432=20260310|111=10|2964=4|1=A001|".into(),
        format!("D|11=b|55=BETA|54=2|40=3|38=5.|99=.5|59=6|126={NOW}.5|18=6|47=A|386=1|336=X|"),
        "D|11=c|55=BETA|54=2|40=1|38=7|59=3|110=7|528=P|167=CS|".into(),
        format!("F|11=d|41={live}|"),
        format!("G|11=e|41={live}|38=900|44=9.99|"),
        format!("D|97=Y|11={live}|55=ALPH|54=1|40=1|"),
        format!("H|11={live}|790=x|"),
        "AF|584=m|585=1|55=ALPH|".into(),
        "D|11=k|55=ALPH|54=1|40=2|38=1|44=3.2999999999999998|15=USD|453=1|448=T|447=D|452=11|65=A|".into(),
        "q|11=f|530=1|55=ALPH|54=1|".into(),
        "e|324=g|55=GAMA|263=1|".into(),
        "g|335=h|263=0|".into(),
        "1|112=i|".into(),
        "2|7=1|16=3|".into(),
        "4|36=9|123=Y|".into(),
        "B|148=news|".into(),
        "A|98=0|108=30|141=Y|95=3|96=a|b|".into(),
    ];
    let host = fix::Host {
        is_cluster: false,
        alone_since: None,
        boot: 1,
        currency: "USD".into(),
        next_opening: None,
    };
    let (mut random, mut made) = (Random::new(4), [0; MUTATIONS.len()]);
    let (mut session, mut seen, mut last) = (None, BTreeSet::new(), 0);
    for step in 0..count() {
        let next = history.received() + 1;
        let mut input = Vec::new();
        let live = session.get_or_insert_with(|| {
            let logon = framed(&body(next, "A|98=0|108=300|"));
            input = framed(&body(next + 1, "0|"));
            let (logon, _) = fix::Logon::first(&logon, WALL).unwrap().unwrap();
            fix::Session::new(logon, &login(), host.clone(), Nanos(step as u64 * SECOND / 100))
        });
        if input.is_empty() {
            let [own, other] = [(); 2].map(|()| body(next, random.pick::<String>(&samples)));
            // Most get a right frame after the change, or they would not reach the fields' readers.
            let is_raw = random.one_in(5);
            input = if is_raw { framed(&own) } else { own };
            mutate_some(&mut random, &mut input, &other, &mut made);
            input = if is_raw { input } else { framed(&input) };
            let _ = fix::Logon::first(&input, WALL);
        }
        let (done, output, sent) = turn(&venue, (step, &input), |io| live.turn(&mut history, io));
        let text = String::from_utf8(output).unwrap();
        for message in text
            .split_inclusive("\x01")
            .collect::<Vec<_>>()
            .split_inclusive(|field| field.starts_with("10="))
        {
            let value = |tag| {
                message.iter().find_map(|field| field.strip_prefix(tag)?.strip_suffix('\x01'))
            };
            assert_eq!(
                framed(message[2..message.len() - 1].concat().as_bytes()),
                message.concat().as_bytes()
            );
            let number: u64 = value("34=").unwrap().parse().unwrap();
            if value("43=").is_none() {
                assert!(
                    number == last + 1 || number == 1 && value("35=") == Some("A"),
                    "{input:?}: {text}"
                );
                last = number;
            }
            seen.insert(format!("{}{}", value("35=").unwrap(), value("373=").unwrap_or_default()));
        }
        for message in sent {
            let request =
                Request::decode(&message).unwrap_or_else(|why| panic!("{why}: {input:?}"));
            assert!(request.origin().is_some(), "{input:?}");
            assert!(!matches!(request, Request::Replace(m) if !m.keeps_old), "{input:?}");
            seen.insert(format!("OUCH {}", char::from(message[0])));
        }
        // A gap that no mutant fills would hide all later ones.
        if done.is_err() || step % 50 == 0 {
            session = None;
        }
    }
    let wanted = "0 2 30 31 32 34 35 36 39 310 311 313 314 316 4 8 9 A f h j r";
    let wanted = wanted
        .split(' ')
        .map(String::from)
        .chain("OUXC".chars().map(|letter| format!("OUCH {letter}")));
    assert_eq!(
        wanted.filter(|answer| !seen.contains(answer)).collect::<Vec<_>>(),
        [""; 0],
        "never reached"
    );
}

#[test]
fn soup_passes_on_only_requests_of_ouch() {
    let ((_, venue), dir) = (random_day(5, 0), tempfile::tempdir().unwrap());
    let mut reports = Reports::Ouch(Spool::open(dir.path().join("a"), 0, |_| {}).into());
    let encoded = |write: &dyn Fn(&mut [u8]) -> usize| {
        let (mut message, mut packet) = ([0; 64], Vec::new());
        let length = write(&mut message);
        soup::write(Packet::Unsequenced(&message[..length]), &mut packet);
        packet
    };
    let (urn, quantity) = (Urn(1), Quantity(2));
    let samples = [
        encoded(&|out| Request::Cancel(ouch::Cancel { urn, quantity, origin: None }).encode(out)),
        encoded(&|out| {
            Request::SwitchEntry(ouch::SwitchEntry { urn, firm: Alpha::BLANK, enable: true })
                .encode(out)
        }),
        [b"\x00\x30UO", &[b'1'; 44][..], b"\x00\x00"].concat(),
        b"\x00\x02UQ\x00\x01R\x00\x03+hi".into(),
        [b"\x00\x2fL", &[b' '; 46][..]].concat(),
        b"\x00\x01O".into(),
    ];
    let (mut random, mut made, mut seen) = (Random::new(6), [0; MUTATIONS.len()], BTreeSet::new());
    for step in 0..count() {
        let (mut input, other) = (random.pick(&samples).clone(), random.pick(&samples));
        mutate_some(&mut random, &mut input, other, &mut made);
        let (done, output, sent) = turn(&venue, (step, &input), |io| {
            soup::Session::begin(SessionName::BLANK, 1, 0, io).turn(&mut reports, io)
        });
        assert!(
            matches!(Packet::read(&output), Ok(Some((Packet::LoginAccepted { .. }, size))) if size == output.len())
        );
        for message in sent {
            assert!(b"OUXMCDEQFY".contains(&message[0]) && message.len() <= FORWARD_BYTES_MAX);
            seen.insert(char::from(message[0]).to_string());
        }
        seen.extend(done.err().map(|end| end.why));
    }
    for answer in ["O", "X", "Q", "E"] {
        assert!(seen.contains(answer), "{answer}");
    }
    for why in
        ["the limit is", "not one of SoupBinTCP", "not one of OUCH", "may not send", "logged out"]
    {
        assert!(seen.iter().any(|seen| seen.contains(why)), "{why}");
    }
}
