//! The rows of the tally: every counter and reason that a mutant must reach.

use super::*;

/// Every reason that there is must come up.
pub(super) fn expect_everything(tally: &mut Tally) {
    let venue = Venue::new();
    counters(&venue, &mut |name, _| tally.expect(name));
    for reason in reasons() {
        tally.expect(format!("Rejected {reason}"));
    }
    for reason in *b"UIKZT" {
        tally.expect(format!("Canceled {}", reason as char));
    }
    for code in b"ASTB" {
        tally.expect(format!("login refused {}", *code as char));
    }
    for row in ["refused", "let in", "burst"] {
        tally.expect(format!("datagrams {row}"));
    }
    tally.excuse(
        "gateway_ingress late_messages",
        "only time makes an order late, and this venue has no wait_max_ms",
    );
    let rare = "only a mutant whose one change is a small letter marks an order as late";
    tally.excuse("gateway_ingress given_up_messages", rare);
    tally.excuse("Rejected 0028 marked as late", rare);
    tally.excuse("gateway_egress allowances_sent", "this venue has no wait_max_ms");
    let alone = "the publisher runs before egress on the same thread: `fair` has them apart";
    tally.excuse("gateway_egress ahead_of_feed", alone);
    tally.excuse("gateway_egress datagrams_dropped", "the network in memory takes everything");
    tally.excuse("gateway_egress expelled", "no operator acts here: `sessions` has these cases");
    let poison = "needs a command that the exchange died of twice: the guard's own tests";
    tally.excuse("gateway_ingress halted", poison);
    tally.excuse(
        "gateway_ingress not_leader",
        "only a node of a cluster that does not lead refuses so",
    );
    let damage = "our own memory would have to be damaged";
    tally.excuse("gateway_egress undecodable", damage);
    tally.excuse("gateway_replayer read_errors", damage);
    tally.excuse("gateway_replayer broken_links", damage);
}

/// Names of all OUCH reject reasons; a new one does not compile until it is named here.
pub(super) fn reasons() -> Vec<&'static str> {
    use RejectReason::*;
    let all = [
        DestinationClosed,
        Display,
        Halted,
        Side,
        ProcessingError,
        FirmNotAuthorised,
        Other,
        Quantity,
        ReplaceNotAllowed,
        CancelsOnly,
        Symbol,
        Price,
        SharesThreshold,
        MaxNotional,
        AggregateExposure,
        VolumeLimit,
        FatFinger,
        PortRate,
    ];
    let more = ["0008 iso", "000D minimum quantity", "0014 cross", "0028 marked as late"];
    all.iter().map(|reason| reason_name(*reason)).chain(more).collect()
}

fn reason_name(reason: RejectReason) -> &'static str {
    use RejectReason::*;
    match reason {
        DestinationClosed => "0002 destination closed",
        Display => "0003 display",
        Halted => "0007 halted",
        Side => "0009 side",
        ProcessingError => "000A processing error",
        FirmNotAuthorised => "000C firm not authorised",
        Other => "000F other",
        Quantity => "0013 quantity",
        ReplaceNotAllowed => "0015 replace not allowed",
        CancelsOnly => "0022 cancels only",
        Symbol => "0017 symbol",
        Price => "001D price",
        SharesThreshold => "001E shares threshold",
        MaxNotional => "001F max notional",
        AggregateExposure => "0020 exposure",
        OrderType => "0024 order type, in days of core version 1",
        VolumeLimit => "0025 volume limit",
        FatFinger => "0026 fat finger",
        PortRate => "0029 port rate",
    }
}

pub(super) fn counters(venue: &Venue, visit: &mut dyn FnMut(String, u64)) {
    let (ingress, egress) = (venue.ingress.counters(), venue.egress.counters());
    let resender = venue.resender.counters();
    let sets: [&dyn CounterSet; 3] = [&*ingress, &*egress, &*resender];
    for set in sets {
        set.visit(&mut |name, value| visit(format!("{} {name}", set.agent()), value));
    }
}
