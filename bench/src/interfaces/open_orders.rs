//! The scene of a member with many open orders, on a quiet market: one more order over each interface, and its lists and streams.

use super::founded::{FIRMS, Founded, SOUP_PORT, SOUP_USER, symbol};
use super::timing::{once, paced, thrice};
use super::web::Api;
use super::{Result, Stage, python};
use crate::wire::gateways::{Connection, Protocol, Session, start_echo};
use rialto_base::types::*;
use rialto_base::wire::ouch::{Appendage, Enter, Request};
use rialto_client::Order;
use rialto_client::blocking::Broker;
use serde_json::{Value, json};
use std::net::{Ipv4Addr, UdpSocket};
use std::time::Duration;

const SYMBOLS: u64 = 10;
/// Round trips of each row.
const COUNT: usize = 25;
const QUIET: Duration = Duration::from_millis(20);
/// A stream of books sends ten updates a second at most.
const BOOK_QUIET: Duration = Duration::from_millis(120);
const LIST: &str = "/v1/orders?status=open&limit=1000";

/// What the floors are made of, ns.
struct Floors {
    /// An order through the library for Rust.
    order: f64,
    tcp_echo: f64,
}

pub fn measure(stage: &mut Stage, orders: u64) -> Result<()> {
    let venue = Founded::new(stage, SYMBOLS, FIRMS)?;
    let (mut run, _) = venue.run()?;
    let (mut serve, _) = venue.serve()?;
    let broker = venue.broker(0)?;
    for _ in 0..orders {
        buy(&broker, stage.draw(SYMBOLS), 5_000 + stage.draw(4_000))?;
    }
    let udp_echo = udp_echo()?;
    let echo = Connection::log_in(|| Session::new(Protocol::Echo, "ECHO", ""), start_echo(1)?)?;
    let floors = Floors {
        order: paced(COUNT, QUIET, || once(|| buy(&broker, 0, 5_000)))?,
        tcp_echo: over_tcp(echo, b'O')?,
    };
    stage.samples.note("order, Rust", floors.order, udp_echo);
    gateways(stage, &venue, &floors)?;
    web(stage, &venue, &broker, &floors)?;
    broker.close()?;

    if let Some(program) = &stage.python {
        stage.samples.note(
            "order, Python",
            python::timed(program, &venue, python::ORDER)?,
            udp_echo,
        );
    }
    let idle = venue.idle_command()? + floors.order;
    let by_hand = |words| {
        thrice(|| venue.timed(&format!("order {words} --sheet {}", Founded::sheet_name(0))))
    };
    stage.samples.note("order, rialto order", by_hand("buy S0000 1 50.00")?, idle);
    serve.stop()?;
    Ok(run.stop()?)
}

fn buy(broker: &Broker, number: u64, cents: u64) -> Result<()> {
    let price = Price((100 * cents).try_into()?);
    Ok(broker.enter(&Order::buy(symbol(number).parse()?, 1).limit(price)).map(drop)?)
}

/// The round trip of a datagram to a thread that sleeps until it comes, ns.
fn udp_echo() -> Result<f64> {
    let [client, server] = [(); 2].map(|()| UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)));
    let (client, server) = (client?, server?);
    client.connect(server.local_addr()?)?;
    std::thread::spawn(move || {
        let mut datagram = [0; 100];
        (0..COUNT).try_for_each(|_| {
            let (_, from) = server.recv_from(&mut datagram)?;
            server.send_to(&datagram, from).map(drop)
        })
    });
    paced(COUNT, QUIET, || {
        once(|| Ok(client.send(&[0; 100]).and(client.recv(&mut [0; 100])).map(drop)?))
    })
}

/// The round trip of an order, up to the report with the letter `answer`, ns.
fn over_tcp(mut connection: Connection, answer: u8) -> Result<f64> {
    let (mut urn, mut block) = (0, [0; 256]);
    paced(COUNT, QUIET, || {
        urn += 1;
        let order = Enter {
            urn: Urn(urn),
            side: b'B',
            quantity: Quantity(1),
            symbol: symbol(0).parse()?,
            price: 50_0000,
            tif: b'0',
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            cl_ord_id: ClOrdId::BLANK,
            appendage: Appendage::default(),
            origin: None,
            is_late: false,
        };
        let length = Request::Enter(order).encode(&mut block);
        once(|| Ok(connection.round_trip(&block[..length], answer)?))
    })
}

fn gateways(stage: &mut Stage, venue: &Founded, floors: &Floors) -> Result<()> {
    let sheet = venue.sheet(0)?;
    let (user, password) = (sheet.value("fix_sender_comp_id")?, sheet.value("fix_password")?);
    let fix = Connection::log_in(
        || Session::new(Protocol::Fix, user, password),
        sheet.value("fix")?.parse()?,
    )?;
    stage.samples.note("order, FIX", over_tcp(fix, b'A')?, floors.order + floors.tcp_echo);
    let soup = Connection::log_in(
        || Session::new(Protocol::Soup, SOUP_USER, ""),
        venue.address(SOUP_PORT),
    )?;
    stage.samples.note("order, SoupBinTCP", over_tcp(soup, b'A')?, floors.order + floors.tcp_echo);
    Ok(())
}

fn web(stage: &mut Stage, venue: &Founded, broker: &Broker, floors: &Floors) -> Result<()> {
    let api = Api::new(&venue.sheet(0)?)?;
    api.await_answer(LIST)?;
    let least = paced(COUNT, QUIET, || api.timed("/v1/limits"))?;
    let order = paced(COUNT, QUIET, || {
        let id = stage.random.draw().to_string();
        let order = json!({ "client_order_id": id, "symbol": symbol(0), "side": "buy", "shares": 1, "price": "50.00" });
        once(|| api.ask("POST", "/v1/orders", &order.to_string()).map(drop))
    })?;
    stage.samples.note("order, HTTP", order, floors.order + least);

    let (list, page) =
        (paced(5, QUIET, || api.timed(LIST))?, api.ask("GET", LIST, "")?.parse::<Value>()?);
    let as_text = paced(5, QUIET, || once(|| Ok(serde_json::to_vec(&page).map(drop)?)))?;
    stage.samples.note("a page of orders, HTTP", list, least + as_text);

    let first_message = paced(5, QUIET, || {
        let mut stream = api.stream()?;
        once(|| {
            stream
                .send(&json!({ "op": "subscribe", "channel": "orders" }))
                .and_then(|()| stream.await_text("S000"))
        })
    })?;
    stage.samples.note("first orders, WebSocket", first_message, list);

    let (mut stream, mut cents) = (api.stream()?, 9_000);
    stream.send(&json!({ "op": "subscribe", "channel": "book", "symbol": symbol(0) }))?;
    let seen = paced(9, BOOK_QUIET, || {
        cents += 1;
        let price = format!("\"{}.{:02}\"", cents / 100, cents % 100);
        once(|| buy(broker, 0, cents).and_then(|()| stream.await_text(&price)))
    })?;
    stage.samples.note("order until its level, WebSocket", seen, floors.order + floors.tcp_echo);
    Ok(())
}
