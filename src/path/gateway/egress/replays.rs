//! Replays: recent reports once more, for clients that miss some (session.md 15).
//!
//! Consumes requests that ingress checked; produces datagrams from memory, within each session's rate, and requests
//! to the resender for what is older. Must not hold up live reports.

use super::Egress;
use super::table::Table;
use crate::gateway::asks::{self, Ask, ReplayAsk};
use crate::gateway::client::Replay;
use crate::gateway::packets::{self, reports_per_datagram};
use rialto_base::clock::Clock;
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;
use rialto_net::Port;

impl<P: Port, C: Clock> Egress<P, C> {
    /// Takes one request: what memory has is sent from there, older reports are the resender's.
    pub(super) fn begin_replay(&mut self, ask: ReplayAsk, now: Nanos) {
        let kept = self.table.memory.kept();
        let is_ahead = self.read > self.published();
        let packets_max = self.table.replay_packets_max;
        let Some(client) = self.table.clients.get_mut(ask.session.0 as usize) else { return };
        let known = ask.from >= 1 && ask.from < client.next_report;
        client.replay_bytes.pass(now);
        let bytes = client.replay_bytes.level();
        let datagram_bytes = u64::from(client.packet_bytes);
        let open = client.bound || client.served;
        let stale = !open || client.generation != ask.generation;
        if stale || !known || self.is_beyond_mark || bytes < datagram_bytes {
            self.counters.replay_refused.add(1);
            return;
        }
        let end = client.next_report.min(ask.from + ask.count as u64);
        if is_ahead {
            self.counters.ahead_of_feed.add(end - ask.from);
        }
        if client.next_report - ask.from <= kept && ask.from >= client.remembered_from {
            if self.limits.is_reached(Limit::ReplayRequests, client.replays.len()) {
                self.counters.replay_refused.add(1);
                return;
            }
            let next = ask.from + planted::is(Bug::ReplaySkipsOne) as u64;
            client.replays.push_back(Replay { next, end, packets: packets_max });
            if !client.replaying {
                client.replaying = true;
                self.table.replaying.push_back(ask.session);
            }
            return;
        }
        // No more than the answer can need: the rate is one of bytes, not of requests.
        let packets = (end - ask.from).div_ceil(reports_per_datagram(datagram_bytes));
        let bytes_max = bytes.min(packets.min(packets_max as u64) * datagram_bytes);
        // Nor beyond what was there when he asked: the resender may have read on, past the binding's end.
        let count = (end - ask.from) as u16;
        let handed = Ask::Replay(ReplayAsk { count, bytes_max: bytes_max as u32, ..ask });
        if asks::push(&mut self.replays, handed) {
            client.replay_bytes.take(bytes_max);
            self.counters.replay_handed_on.add(1);
        } else {
            self.limits.count(Limit::AskRingSlots);
            self.counters.replay_lost.add(1);
        }
    }

    /// Sends up to [`Limit::ReplayPackets`] packets, the sessions in turn, while the host's queue is short.
    #[inline(never)]
    pub(super) fn replay(&mut self, now: Nanos) -> usize {
        let (room, mut sent) = (self.outflow.room_in_burst(&mut self.port, now), 0);
        while sent < room && !self.replay_packets.is_reached(sent) {
            let Some(slot) = self.table.replaying.pop_front() else { break };
            let Table { clients, memory, replaying, .. } = &mut self.table;
            let client = &mut clients[slot.0 as usize];
            // A binding's end and a new login clear its requests.
            let Some(&Replay { next: from, end, packets }) = client.replays.front() else {
                client.replaying = false;
                continue;
            };
            replaying.push_back(slot);
            let oldest = client.next_report.saturating_sub(memory.kept());
            let oldest = oldest.max(client.remembered_from);
            // Beyond the rate: silence, the client asks again.
            if from < oldest || !client.replay_bytes.take(client.packet_bytes.into()) {
                client.replays.pop_front();
                continue;
            }
            let next = packets::send_reports(&mut self.port, client, memory, slot, from, end);
            self.counters.replayed_reports.add(next - from);
            self.counters.replay_packets.add(1);
            sent += 1;
            if next < end && packets > 1 {
                client.replays[0] = Replay { next, end, packets: packets - 1 };
            } else {
                client.replays.pop_front();
            }
        }
        sent
    }
}
