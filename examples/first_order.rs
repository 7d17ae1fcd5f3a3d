//! One order a day, however often this program is started. docs/connect.md shows it.
//!
//!     cargo run --release --example first_order

use rialto_client::{Error, Order, blocking::Broker};
use std::time::Duration;

fn main() -> Result<(), Error> {
    let broker = Broker::connect("127.0.0.1:9001", "ALFA02", &"02".repeat(32))?;
    let id = "first-1".parse()?;
    // The login has brought the day's reports. If one has this id, an earlier start has sent the order.
    while let Some(update) = broker.next_report(Duration::ZERO)? {
        if update.summary().id == id {
            println!("earlier: {}", update.report);
            return Ok(());
        }
    }
    let order = broker.enter(&Order::buy("ALPH".parse()?, 20).limit("10.05".parse()?).id(id))?;
    println!("bought {}", broker.wait(&order, Duration::from_secs(5))?.order.executed.0);
    Ok(())
}
