//! librialto: `rialto_client` for C. This file has the functions; `rialto.h` is made from it and from `types`.
//!
//! Translates values and errors, and stops every panic. Must not know a rule of the protocol.

// One contract covers all functions: the head of rialto.h states it.
#![allow(non_camel_case_types, clippy::missing_safety_doc)]

mod boundary;
mod client;
mod events;
mod types;

pub use client::rialto_client;
pub use types::*;

use ::rialto_client::broker::OrderFilter;
use ::rialto_client::types::*;
use ::rialto_client::{Error, Report};
use boundary::*;
use std::ffi::{c_char, c_int};
use std::mem::offset_of;
use std::time::Duration;

/// Why the last call of this thread failed. Valid until its next call that fails.
#[unsafe(no_mangle)]
pub extern "C" fn rialto_error() -> *const c_char {
    last_error()
}

/// Opens the sockets of a session, of the feed, or of both, and stores the client in `client`. The first poll begins the
/// login. Returns 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_open(
    config: *const rialto_config,
    client: *mut *mut rialto_client,
) -> c_int {
    // SAFETY: the caller's contract, here and in the functions below.
    guard(|| unsafe {
        let place = client.as_mut().ok_or_else(|| null("client"))?;
        *place = std::ptr::null_mut();
        let config = read(config, "config")?;
        *place = Box::into_raw(Box::new(rialto_client::open(&config)?));
        Ok(0)
    }) as c_int
}

/// Logs off, for a second at most, and frees the client, also if that fails. The exchange cancels the open orders, unless
/// `RIALTO_KEEP_ON_DISCONNECT` is set. In a forked child it only frees the child's copy. Returns 0, also for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_close(client: *mut rialto_client) -> c_int {
    // SAFETY: `rialto_open` has made the box.
    let client = (!client.is_null()).then(|| unsafe { Box::from_raw(client) });
    guard(|| match client {
        Some(client) if !client.has_panicked => client.inner.close().map(|()| 0),
        _ => Ok(0),
    }) as c_int
}

/// Receives, sends what is due, and stores the next event. Returns 1, or 0 if none comes within `timeout_us`. With a timeout
/// of 0 it never blocks. Call it at least every millisecond. Orders, positions and books can be ahead of the event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_poll(
    client: *mut rialto_client,
    event: *mut rialto_event,
    timeout_us: u32,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let size = size_field(event, "event")?;
            let timeout = Duration::from_micros(timeout_us.into());
            let Some(next) = client.inner.poll(timeout) else { return Ok(0) };
            write(event, size, rialto_event { size, ..events::event(client.last.insert(next)) });
            Ok(1)
        }) as c_int
    }
}

/// Writes the last event as a line for people, cut to `capacity` bytes with its NUL. Returns the length of the whole line.
/// Allocates.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_event_text(
    client: *mut rialto_client,
    text: *mut c_char,
    capacity: usize,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let line = client.last.map(|event| event.to_string()).unwrap_or_default();
            let cut = line.bytes().take(capacity.saturating_sub(1)).chain([0]);
            write_all(text.cast::<u8>(), 1, capacity, cut).map(|_| line.len() as i64)
        }) as c_int
    }
}

/// Sends a new order, and returns its reference. Its reports follow as events.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_enter(
    client: *mut rialto_client,
    order: *const rialto_order,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let given = read(order, "order")?;
            let order = given.order(&client.accounts)?;
            let sent = match given.flags & RIALTO_MORE {
                0 => client.send(|it| it.enter(&order)),
                _ => client.inner.enter(&order),
            };
            Ok(sent?.urn.0.into())
        })
    }
}

/// Replaces an open order by one of the same kind with `open` shares, at the back of the queue, and returns the new
/// reference. A replace that is not valid gets the report `C` with the old reference and a `reason`. In a halt it gets `J`
/// with the new reference, and the old order stays. If the old order is filled first, no report answers the replace.
/// It fails with `RIALTO_NOT_READY` while the order or an earlier replace of it has no answer.
///
/// Executions that `rialto_poll` has not delivered yet count against `open`. They do not if you have seen them in
/// `rialto_get_orders` since the last poll, unless `open` is what the order's last event said.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_replace(
    client: *mut rialto_client,
    urn: u32,
    open: u32,
    price: u32,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            Ok(client.send(|it| it.replace(Urn(urn), open, Price(price)))?.urn.0.into())
        })
    }
}

/// As `rialto_replace`, for the shares that are left. However many execute meanwhile, the order trades no more in all.
/// Fails with `RIALTO_NOT_READY` while a `rialto_cancel` that keeps shares has no answer.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_reprice(client: *mut rialto_client, urn: u32, price: u32) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            Ok(client.send(|it| it.reprice(Urn(urn), Price(price)))?.urn.0.into())
        })
    }
}

/// Cancels an order down to `keep` open shares, usually 0. Returns the message's number. With 0 it also cancels an order
/// that has no answer yet, or whose replace has none. `keep` counts as `open` does in `rialto_replace`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_cancel(client: *mut rialto_client, urn: u32, keep: u32) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| Ok(client.send(|it| it.cancel(Urn(urn), keep))?.sequence as i64))
    }
}

/// Cancels the session's open orders in `symbol`, or with NULL in all symbols. Returns the request's reference. The report
/// `X` follows the last cancel. It works before `RIALTO_READY` too, from the first report on.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_cancel_all(
    client: *mut rialto_client,
    symbol: *const c_char,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let symbol = if symbol.is_null() { None } else { Some(name(symbol, "symbol")?) };
            let filter = OrderFilter { symbol, ..OrderFilter::default() };
            Ok(client.send(|it| it.cancel_all(&filter))?.urn.0.into())
        })
    }
}

/// Asks for the cash of `account`, or with NULL of the session's own, and for its shares of `symbol`, which may be NULL.
/// Returns the message's number. The report `F` follows: see `rialto_event_balance`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_query_balance(
    client: *mut rialto_client,
    account: *const c_char,
    symbol: *const c_char,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let account = (!account.is_null())
                .then(|| boundary::account(account, &client.accounts))
                .transpose()?;
            let symbol = (!symbol.is_null()).then(|| name(symbol, "symbol")).transpose()?;
            Ok(client.send(|it| it.session_mut()?.query_balance(account, symbol))?.sequence as i64)
        })
    }
}

/// Stores the last event, which must be the report `F`. Returns 0. If the event has a `reason`, all amounts are 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_event_balance(
    client: *mut rialto_client,
    balance: *mut rialto_balance,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let size = size_field(balance, "balance")?;
            let Some(Report::Balance(answer)) = client.last_report() else {
                return Err(invalid("the last event is no report F"));
            };
            write(balance, size, events::balance(size, answer));
            Ok(0)
        }) as c_int
    }
}

/// Asks for the lot and the bands of `symbol`, and for its tick at `price`, or with 0 at its present price. Returns the
/// message's number. The report `Y` follows: see `rialto_event_symbol_info`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_query_symbol(
    client: *mut rialto_client,
    symbol: *const c_char,
    price: u32,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let symbol = name(symbol, "symbol")?;
            Ok(client.send(|it| it.session_mut()?.query_symbol(symbol, Price(price)))?.sequence
                as i64)
        })
    }
}

/// Stores the last event, which must be the report `Y`. Returns 0. If the event has a `reason`, all numbers are 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_event_symbol_info(
    client: *mut rialto_client,
    info: *mut rialto_symbol_info,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let size = size_field(info, "info")?;
            let Some(Report::SymbolInfo(answer)) = client.last_report() else {
                return Err(invalid("the last event is no report Y"));
            };
            write(info, size, events::symbol_info(size, answer));
            Ok(0)
        }) as c_int
    }
}

/// Logs in again after `RIALTO_DISPLACED`. That ends the other program's login. `RIALTO_READY` follows. Returns 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_login(client: *mut rialto_client) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            client.inner.session_mut()?.login();
            Ok(0)
        }) as c_int
    }
}

/// Returns 1 if the session takes orders, each message has its answer, and no report is missing; otherwise 0. With 1,
/// `rialto_get_orders` is complete. An engine that sends only at such moments needs no record of what is under way.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_is_settled(client: *mut rialto_client) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe { with(client, |client| Ok(client.inner.is_settled().into())) as c_int }
}

/// Stores up to `capacity` open orders, oldest first. `item_size` is `sizeof(rialto_open_order)`. Returns how many are open,
/// which can be more.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_orders(
    client: *mut rialto_client,
    orders: *mut rialto_open_order,
    item_size: usize,
    capacity: usize,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let own = client.inner.orders()?;
            let live =
                own.live().map(|order| events::open_order(order, own.instructions(order.urn)));
            let count = live.len() as i64;
            write_all(orders, item_size, capacity, live).map(|_| count)
        })
    }
}

/// Returns 0 if the position in a symbol is the exchange's figure, but for reports that are on their way. Otherwise it fails
/// with `RIALTO_NOT_READY`, and `rialto_error` says why: the session is not logged in, or reports are missing.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_check_position(
    client: *mut rialto_client,
    symbol: *const c_char,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            client.inner.session()?.check_position(name(symbol, "symbol")?).map(|()| 0)
        }) as c_int
    }
}

/// Stores the position in a symbol. Returns 0. It fails with `RIALTO_NOT_READY` between `RIALTO_REPORTS_MISSING` and
/// `RIALTO_REPORTS_COMPLETE`, and until `rialto_set_opening` if a day has ended in between. Without a login it gives the
/// last known figure: see `rialto_check_position`. While the books are current, a symbol that the day lacks gets
/// `RIALTO_INVALID`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_position(
    client: *mut rialto_client,
    symbol: *const c_char,
    position: *mut rialto_position,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let size = size_field_from(position, offset_of!(rialto_position, opening), "position")?;
            let held = client.inner.position(name(symbol, "symbol")?)?;
            let value = rialto_position {
                size,
                shares: held.shares(),
                bought: held.today.bought,
                sold: held.today.sold,
                cash: held.today.cash().clamp(i64::MIN.into(), i64::MAX.into()) as i64,
                opening: held.opening,
                is_opening_set: held.is_opening_set.into(),
            };
            write(position, size, value);
            Ok(0)
        }) as c_int
    }
}

/// Stores how much the session may send now. Returns 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_allowance(
    client: *mut rialto_client,
    allowance: *mut rialto_allowance,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let size = size_field(allowance, "allowance")?;
            let broker = client.inner.session_mut()?;
            let told = broker.allowance();
            let value = rialto_allowance {
                size,
                orders: broker.free() as u32,
                cancels: broker.free_for_cancels() as u32,
                rate: told.map_or(0, |told| told.rate),
                burst: told.map_or(0, |told| told.burst),
                wait_max_ms: told.map_or(0, |told| told.wait_max_ms),
                is_limited: told.is_some_and(|told| told.is_limited).into(),
            };
            write(allowance, size, value);
            Ok(0)
        }) as c_int
    }
}

/// Sets the shares before today's first execution, which no report has. Each night carries the position over. Returns 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_set_opening(
    client: *mut rialto_client,
    symbol: *const c_char,
    shares: i64,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            client.inner.session_mut()?.set_opening(name(symbol, "symbol")?, shares);
            Ok(0)
        }) as c_int
    }
}

/// Stores the best `depth` price levels of the side `'B'` or `'S'`, and returns their number. `item_size` is
/// `sizeof(rialto_level)`. Fails with `RIALTO_NOT_READY` while the books are not current.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_book(
    client: *mut rialto_client,
    symbol: *const c_char,
    side: c_char,
    levels: *mut rialto_level,
    item_size: usize,
    depth: usize,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let (feed, now) = (client.inner.feed()?, client.inner.now());
            let found = feed.levels(now, name(symbol, "symbol")?, side_of_book(side)?)?;
            write_all(levels, item_size, depth, found.map(events::level))
        })
    }
}

/// As `rialto_get_book`, without the session's own orders. It also fails with `RIALTO_NOT_READY` without a login.
/// While an own order has no answer, the orders that the feed adds at its price are left out too.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_book_of_others(
    client: *mut rialto_client,
    symbol: *const c_char,
    side: c_char,
    levels: *mut rialto_level,
    item_size: usize,
    depth: usize,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let (feed, now) = (client.inner.feed()?, client.inner.now());
            let found = feed.levels_of_others(now, name(symbol, "symbol")?, side_of_book(side)?)?;
            write_all(levels, item_size, depth, found.map(events::level))
        })
    }
}

/// Stores up to `capacity` symbols of the day, each with its trading state. `item_size` is `sizeof(rialto_symbol)`. Returns how
/// many there are, which can be more. Fails with `RIALTO_NOT_READY` while the books are not current.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_symbols(
    client: *mut rialto_client,
    symbols: *mut rialto_symbol,
    item_size: usize,
    capacity: usize,
) -> i64 {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            let (feed, now) = (client.inner.feed()?, client.inner.now());
            write_all(symbols, item_size, capacity, feed.symbols(now)?.map(events::symbol))?;
            Ok(feed.symbols(now)?.count() as i64)
        })
    }
}

/// Stores up to `capacity` descriptors, for your own `epoll`, and returns how many there are: 4 at most. Poll until no event
/// is left before you wait on them.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn rialto_get_fds(
    client: *mut rialto_client,
    fds: *mut c_int,
    capacity: usize,
) -> c_int {
    // SAFETY: see `rialto_open`.
    unsafe {
        with(client, |client| {
            write_all(fds, size_of::<c_int>(), capacity, client.inner.fds().iter().copied())
                .map(|_| client.inner.fds().len() as i64)
        }) as c_int
    }
}

fn side_of_book(letter: c_char) -> Result<Side, Error> {
    Side::from_letter(letter as u8).ok_or_else(|| invalid("side: must be 'B' or 'S'"))
}

fn invalid(why: impl Into<String>) -> Error {
    Error::Invalid(why.into())
}

fn null(what: &str) -> Error {
    invalid(format!("{what}: must not be NULL"))
}

/// `UPDATE_DOCS=1 cargo test -p rialto-c` writes the header.
#[test]
fn the_header_is_that_of_the_source() {
    let here = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let config = cbindgen::Config::from_file(here.join("cbindgen.toml")).unwrap();
    let mut made = Vec::new();
    cbindgen::Builder::new()
        .with_config(config)
        .with_src(here.join("src/lib.rs"))
        .generate()
        .unwrap()
        .write(&mut made);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(here.join("rialto.h"), &made).unwrap();
    }
    assert!(
        std::fs::read(here.join("rialto.h")).unwrap() == made,
        "UPDATE_DOCS=1 cargo test -p rialto-c"
    );
}
