//! Packets: the datagrams that the agents of a gateway send to clients.
//!
//! Each function queues one datagram on a port. Must not decide when, or to whom.

use super::client::Client;
use super::reports::ReportMemory;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use rialto_base::wire::mold::{self, Header, PacketBuilder};
use rialto_base::wire::ouch::REPORT_BYTES_MAX;
use rialto_base::wire::session::{
    ACCEPTED_BYTES, ALLOWANCE_BYTES, APPLIED_BYTES, Allowance, Applied, PACKET_TAG_BYTES,
    REFUSED_BYTES, Refused, RefusedCode, seal_packet,
};
use rialto_net::Port;
use rialto_net::port::SENT_BYTES_MAX;
use std::net::SocketAddrV4;

const _: () = assert!(mold::PAYLOAD_BYTES_MAX + PACKET_TAG_BYTES <= SENT_BYTES_MAX);
const _: () =
    assert!(mold::HEADER_BYTES + mold::LENGTH_BYTES + REPORT_BYTES_MAX <= mold::PAYLOAD_BYTES_MIN);

/// Adds the packet MAC where it was granted.
#[inline(always)]
pub(super) fn seal(key: &Option<[u8; 16]>, out: &mut [u8], len: usize) -> usize {
    match key {
        Some(key) => seal_packet(key, out, len),
        None => len,
    }
}

/// One datagram of reports `from ..` out of memory, as many as fit and are before `end`; returns
/// the next number. `from < end`, and both within what the memory keeps.
#[inline(always)]
pub(super) fn send_reports(
    port: &mut impl Port,
    client: &Client,
    memory: &ReportMemory,
    slot: SessionSlot,
    from: u64,
    end: u64,
) -> u64 {
    let mut next = from;
    port.send(
        client.address,
        #[cfg_attr(not(debug_assertions), inline(always))]
        |out| {
            let mut packet = PacketBuilder::new(&mut *out, client.name, from);
            let mut number = from;
            while number < end {
                let (len, report) = memory.get(slot, number);
                // Any one report fits.
                let is_full = number > from && !packet.fits_within(len, client.packet_bytes.into());
                if is_full || !packet.push_first(len, report) {
                    break;
                }
                number += 1;
            }
            next = number;
            let len = packet.finish();
            seal(&client.seal, out, len)
        },
    );
    next
}

/// A head alone: heartbeat or end of session, with the next report's number.
pub(super) fn send_head(port: &mut impl Port, client: &Client, sequence: u64, count: u16) {
    port.send(client.address, |out| {
        let len = Header { session: client.name, sequence, count }.write(out);
        seal(&client.seal, out, len)
    });
}

/// K.
pub(super) fn send_applied(port: &mut impl Port, client: &Client, epoch: u32) {
    port.send(client.address, |out| {
        let mut packet = PacketBuilder::new(&mut *out, client.token, 0);
        packet.push(APPLIED_BYTES, |block| {
            let applied = client.applied + planted::is(Bug::AppliedTooFar) as u64;
            let next_report = client.next_report;
            Applied { applied, next_report, epoch }.write(block);
        });
        let len = packet.finish();
        seal(&client.seal, out, len)
    });
}

/// W.
pub(super) fn send_allowance(port: &mut impl Port, client: &Client, allowance: &Allowance) {
    port.send(client.address, |out| {
        let mut packet = PacketBuilder::new(&mut *out, client.token, 0);
        packet.push(ALLOWANCE_BYTES, |block| _ = allowance.write(block));
        let len = packet.finish();
        seal(&client.seal, out, len)
    });
}

/// The stored A; never with a packet MAC.
pub(super) fn send_accepted(port: &mut impl Port, client: &Client, epoch: u32) {
    let Some(accepted) = client.accepted(epoch) else { return };
    port.send(client.address, |out| {
        let mut packet = PacketBuilder::new(out, client.token, 0);
        packet.push(ACCEPTED_BYTES, |block| block.copy_from_slice(&accepted));
        packet.finish()
    });
}

/// J; never with a packet MAC.
pub(super) fn send_refused(
    port: &mut impl Port,
    to: SocketAddrV4,
    code: RefusedCode,
    epoch: u32,
    client_nonce: [u8; 16],
) {
    port.send(to, |out| {
        let mut packet = PacketBuilder::new(out, SessionName::BLANK, 0);
        packet.push(REFUSED_BYTES, |block| {
            Refused { code, epoch, client_nonce }.write(block);
        });
        packet.finish()
    });
}

/// Reports that fit every datagram of `bytes` without the packet MAC, however long they are.
pub(super) fn reports_per_datagram(bytes: u64) -> u64 {
    (bytes - mold::HEADER_BYTES as u64) / (mold::LENGTH_BYTES + REPORT_BYTES_MAX) as u64
}
