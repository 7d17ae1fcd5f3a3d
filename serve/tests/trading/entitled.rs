//! Each firm sees as much of the market as its keys are entitled to, and its use is written down.

use crate::host::{Host, order};
use crate::{Stream, text};
use rialto_serve::config::{DataLevel, Entitlement};
use serde_json::json;

fn entitled(level: DataLevel) -> Entitlement {
    Entitlement { level, delayed: false }
}

/// Status, and the code of a problem.
fn ask(host: &Host, key: &str, path: &str) -> (u16, String) {
    let (status, answer) = host.ask(key, &format!("GET {path}"), "");
    (status, answer["code"].as_str().unwrap_or_default().into())
}

/// The next snapshot of a stream: how many bids it has.
fn bids(stream: &mut Stream) -> usize {
    loop {
        let message = stream.next();
        if text(&message, "type") == "snapshot" {
            return message["bids"].as_array().unwrap().len();
        }
    }
}

#[test]
fn each_firm_sees_its_level_and_its_use_is_written_down() {
    let mut host = Host::new();
    for price in ["10.00", "9.99", "9.98"] {
        let (status, answer) = host.insist("a", "POST /v1/orders", &order(price, "buy", 1, price));
        assert_eq!(status, 201, "{answer}");
    }
    let book = "/v1/symbols/ALPH/book?depth=0";
    assert_eq!(ask(&host, "nobody", book).0, 200, "everybody sees everything: keys do not matter");

    host.stop_services();
    host.config.subscribers = entitled(DataLevel::Best);
    for key in &mut host.config.keys {
        let level = if key.id == "b" { DataLevel::Five } else { DataLevel::Levels };
        key.entitled = entitled(level);
    }
    host.start_services();
    let (status, _) = host.insist("m", &format!("GET {book}"), "");
    assert_eq!(status, 200);
    let beyond = (403, "entitlement".to_string());
    assert_eq!(ask(&host, "b", book), beyond);
    assert_eq!(ask(&host, "b", "/v1/symbols/ALPH/book?depth=5").0, 200);
    assert_eq!(ask(&host, "b", "/products/ALPH-USD/book"), (401, beyond.1), "ccxt repeats a 403");
    assert_eq!(ask(&host, "a", "/products/ALPH-USD/book").0, 200);
    assert_eq!(ask(&host, "b", "/v2/stocks/quotes/latest?symbols=ALPH").0, 200);
    assert_eq!(ask(&host, "nobody", book), (401, "bad_signature".to_string()));

    // A login shows what the key may see.
    let mut stream = Stream::open(&host, "/v1/stream");
    stream.send(&json!({ "op": "subscribe", "channel": "book", "symbol": "ALPH" }));
    assert_eq!(bids(&mut stream), 1);
    stream.log_in("a");
    assert_eq!(bids(&mut stream), 3);

    host.stop_services();
    let mut files =
        std::fs::read_dir(&host.config.data).unwrap().map(|entry| entry.unwrap().path());
    let is_use = |path: &std::path::PathBuf| path.to_string_lossy().contains("/market-data-");
    let file = files.find(is_use).unwrap();
    let used = std::fs::read_to_string(file).unwrap();
    for row in [",ALFA,L2,false,", ",BRVO,L2-5,false,", ",BRVO,L1,false,", ",,L1,false,"] {
        assert!(used.contains(row), "{row} in:\n{used}");
    }
    assert!(!used.contains(",BRVO,L2,"), "{used}");
}
