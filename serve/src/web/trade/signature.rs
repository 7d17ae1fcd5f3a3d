//! Signatures of requests: who asks, and that nobody changed what was asked.
//!
//! base64(HMAC-SHA256(secret, timestamp + METHOD + path with query + body)), timestamp in seconds since 1970.
//! Compared in constant time. Pure: time is given by the caller.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use rialto_base::types::Nanos;
use sha2::Sha256;

/// How far a request's time may be from ours, seconds. A request that somebody recorded is worth nothing afterwards.
pub const WINDOW_SECONDS: u64 = 30;

/// What was signed.
#[derive(Clone, Copy, Debug)]
pub struct Signed<'a> {
    /// Seconds since 1970, as they stand in the header.
    pub timestamp: &'a str,
    /// `GET`, `POST`, ...
    pub method: &'a str,
    /// Path with everything behind the `?`, as it stands in the request.
    pub path: &'a str,
    /// Empty when there is none.
    pub body: &'a [u8],
}

impl Signed<'_> {
    fn mac(&self, secret: &[u8]) -> Hmac<Sha256> {
        // HMAC takes keys of every length.
        let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("a key of any length");
        for part in [self.timestamp.as_bytes(), self.method.as_bytes(), self.path.as_bytes()] {
            mac.update(part);
        }
        mac.update(self.body);
        mac
    }

    /// The signature in base64.
    pub fn signature(&self, secret: &[u8]) -> String {
        STANDARD.encode(self.mac(secret).finalize().into_bytes())
    }

    /// True when `signature` is that of `secret`. The time it takes does not depend on how much of it is right.
    pub fn is_signed(&self, secret: &[u8], signature: &str) -> bool {
        let bytes = STANDARD.decode(signature).unwrap_or_default();
        self.mac(secret).verify_slice(&bytes).is_ok()
    }

    /// Passes a timestamp within 30 s of `now`; it may have decimals. The error says what is wrong with any other.
    pub fn check_time(&self, now: Nanos) -> Result<(), String> {
        let now = now.0 / 1_000_000_000;
        let (whole, fraction) = self.timestamp.split_once('.').unwrap_or((self.timestamp, "0"));
        let is_plain = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let number = whole.parse::<u64>().ok().filter(|_| is_plain(whole) && is_plain(fraction));
        let form = format!("the timestamp must be seconds since 1970, such as {now} or {now}.25");
        let Some(number) = number else { return Err(form) };
        if number.abs_diff(now) <= WINDOW_SECONDS {
            return Ok(());
        }
        Err(match whole.len() {
            13 => format!("{form}, not milliseconds"),
            16 => format!("{form}, not microseconds"),
            19 => format!("{form}, not nanoseconds"),
            _ => format!(
                "the timestamp must be within {WINDOW_SECONDS} s of {now} (seconds since 1970); set your clock"
            ),
        })
    }
}

/// True when `text` is `secret` in base64. The time it takes does not depend on how much of it is right.
pub fn is_secret(secret: &[u8], text: &str) -> bool {
    let given = STANDARD.decode(text).unwrap_or_default();
    let signed = |body| Signed { timestamp: "", method: "", path: "", body };
    let expected = signed(secret).mac(secret).finalize().into_bytes();
    signed(&given).mac(secret).verify_slice(&expected).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &[u8] = b"0123456789abcdef";
    /// What the stock client of another exchange signed: docs/trading-api.md shows it.
    const REQUEST: Signed<'static> = Signed {
        timestamp: "1797704440",
        method: "POST",
        path: "/orders",
        body: br#"{"type":"limit","side":"buy","product_id":"ALPH-USD","client_oid":"c-1","post_only":true,"price":"10","size":"100"}"#,
    };
    const SIGNATURE: &str = "TQs5A1bQMnKS5kVgVzisv1k4czhnL45tx1UE7cGGSHo=";

    #[test]
    fn a_stock_client_signs_the_same() {
        assert_eq!(REQUEST.signature(SECRET), SIGNATURE);
        assert!(REQUEST.is_signed(SECRET, SIGNATURE));
    }

    #[test]
    fn any_change_is_noticed() {
        let changed = [
            Signed { timestamp: "1797704441", ..REQUEST },
            Signed { method: "PUT", ..REQUEST },
            Signed { path: "/orders?", ..REQUEST },
            Signed { body: b"{}", ..REQUEST },
        ];
        for request in changed {
            assert!(!request.is_signed(SECRET, SIGNATURE), "{request:?}");
        }
        assert!(!REQUEST.is_signed(b"0123456789abcdeg", SIGNATURE));
        for signature in ["", "TQs5", &SIGNATURE[..40], "not base64!", &SIGNATURE.to_lowercase()] {
            assert!(!REQUEST.is_signed(SECRET, signature), "{signature}");
        }
    }

    #[test]
    fn only_requests_of_now_are_taken() {
        let check = |timestamp, now: u64| {
            Signed { timestamp, ..REQUEST }.check_time(Nanos(now * 1_000_000_000))
        };
        for timestamp in ["1797704440", "1797704440.0", "1797704440.123456789012"] {
            assert!(
                check(timestamp, 1_797_704_410).is_ok() && check(timestamp, 1_797_704_470).is_ok()
            );
            for now in [1_797_704_409, 1_797_704_471] {
                assert!(check(timestamp, now).unwrap_err().ends_with("set your clock"));
            }
        }
        for timestamp in
            ["", "+1797704440", "1797704440.", "1797704440.5e3", "99999999999999999999999"]
        {
            assert!(check(timestamp, 1_797_704_440).unwrap_err().ends_with(".25"), "{timestamp}");
        }
        assert!(check("1797704440123", 1_797_704_440).unwrap_err().ends_with("not milliseconds"));
    }
}
