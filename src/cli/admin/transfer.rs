//! Guards of deposits and withdrawals: against a repeat without an id, and against a mistyped number of shares.
//!
//! A transfer without `--id` gets an id that is a digest of its terms. The exchange makes one transfer for an id, also after a night
//! or a failover, so the same command again cannot pay twice.

use super::Console;
use anyhow::bail;
use rialto_base::types::text::grouped;
use rialto_base::types::{Alpha, Seq};
use rialto_control::admin::{Client, ShareTransfer};
use rialto_exchange::act::{Deed, Outcome, Record};
use sha2::{Digest, Sha256};

const NEEDS_ID: &str = "If this is another transfer, give it an --id of its own.";

/// `deed` with the id that is made of its other terms; `None` unless it is a transfer.
fn derived(mut deed: Deed) -> Option<Deed> {
    let withdraws = matches!(deed, Deed::Withdraw { .. });
    let (Deed::Deposit { account, symbol, amount, id }
    | Deed::Withdraw { account, symbol, amount, id }) = &mut deed
    else {
        return None;
    };
    let digest = Sha256::new()
        .chain_update([u8::from(withdraws)])
        .chain_update(account.0)
        .chain_update(symbol.0)
        .chain_update(amount.to_le_bytes())
        .finalize();
    *id = Alpha::new(&format!("{:016x}", u64::from_be_bytes(*digest.first_chunk()?)))?;
    Some(deed)
}

/// A transfer that was given no id. Err: an equal one was made today or waits for its approval, with any id.
pub fn with_derived_id(deed: Deed, console: &mut Console) -> anyhow::Result<Deed> {
    let deed = derived(deed).expect("it is a transfer");
    let today = console.client.history(Seq(0), usize::MAX)?;
    // With `--act-id` the exchange answers as it did the first time.
    if today.iter().any(|record| record.acted.id == console.id) {
        return Ok(deed);
    }
    let mut earlier = today.into_iter().filter(Record::is_done).chain(console.client.requests()?);
    if let Some(equal) = earlier.find(|record| derived(record.deed) == Some(deed)) {
        let state = if equal.is_done() { "has made" } else { "waits for the approval of" };
        let terms = console.with_numbers(equal.deed.to_string());
        bail!(
            "nothing was sent: act {} {state} an equal transfer: {terms}\n{NEEDS_ID}",
            equal.acted.number.0
        );
    }
    Ok(deed)
}

/// True if the exchange has taken a transfer without an id for a repeat. The operator may have meant a second one.
pub fn needs_id(record: &Record) -> bool {
    record.acted.outcome() == Outcome::Repeated && derived(record.deed) == Some(record.deed)
}

/// What an operator should know about a transfer, as a sentence. It is a warning if the shares outstanding double.
pub fn note(client: &mut Client, record: &Record) -> Option<String> {
    if needs_id(record) {
        return Some(NEEDS_ID.into());
    }
    let transfer = ShareTransfer::of(record.deed)
        .filter(|_| matches!(record.acted.outcome(), Outcome::Done | Outcome::Requested))?;
    let symbol = transfer.symbol;
    let now = match client.outstanding(symbol) {
        Ok(now) => now,
        Err(error) => {
            return Some(format!("The shares outstanding of {symbol} are not known: {error}"));
        }
    };
    let (verb, before, after) = match record.is_done() {
        true => ("went", transfer.before(now), now),
        false => ("would go", now, transfer.after(now)),
    };
    let warning = if before > 0 && after / 2 >= before { "Warning: the" } else { "The" };
    Some(format!(
        "{warning} shares outstanding of {symbol} {verb} from {} to {}.",
        grouped(before),
        grouped(after)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_transfers_get_the_same_id() {
        let id_of = |withdraws: bool, account: &str, symbol: &str, amount: u64, id: &str| {
            let (account, symbol) = (Alpha::new(account).unwrap(), Alpha::new(symbol).unwrap());
            let id = Alpha::new(id).unwrap();
            let deed = match withdraws {
                true => Deed::Withdraw { account, symbol, amount, id },
                false => Deed::Deposit { account, symbol, amount, id },
            };
            match derived(deed) {
                Some(Deed::Deposit { id, .. } | Deed::Withdraw { id, .. }) => id,
                other => panic!("{other:?}"),
            }
        };
        let first = id_of(false, "A001", "ALPH", 5, "-");
        assert_eq!(first, id_of(false, "A001", "ALPH", 5, "wire-1"));
        for other in [
            id_of(true, "A001", "ALPH", 5, "-"),
            id_of(false, "A002", "ALPH", 5, "-"),
            id_of(false, "A001", "", 5, "-"),
            id_of(false, "A001", "ALPH", 6, "-"),
        ] {
            assert_ne!(first, other);
        }
    }
}
