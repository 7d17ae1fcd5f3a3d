//! The duty off the order path: asks the kernel for what ports and the other two duties need to know.
//!
//! Consumes the kernel's answers; produces Ethernet addresses, the state of the link, counts, and marks for the ports
//! whose ordinary sockets have something. Must not touch a frame, nor share a thread with the order path.

use super::beside::{Beside, tell_ready};
use super::counters::{BypassCounters, CardCounters, LINK_GONE, NicCounters};
use super::neighbours::pack;
use super::nic::NicShared;
use super::overflow::OverflowLosses;
use af_xdp::{
    CardLosses, Copying, LinkState, Neighbours, ProgramCounts, Statistics, can_be_polled,
};
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Time between two looks at the kernel's neighbour table.
const REFRESH_NS: u64 = 100_000_000;

/// What has time: who has which Ethernet address, whether something came through the kernel, whether
/// there is a link, and what the kernel lost. Each costs system calls, which the duties must not make.
pub struct Errand {
    pub(super) shared: Arc<NicShared>,
    pub(super) neighbours: Neighbours,
    /// The cards that receive for the interface, each with its own counts at the last look.
    pub(super) cards: Vec<(Neighbours, Option<CardLosses>)>,
    pub(super) counts: Option<ProgramCounts>,
    pub(super) busy_poll: bool,
    /// Frames that were not accounted for at the last look.
    pub(super) vanished: u64,
    pub(super) kernel: Vec<Beside>,
    pub(super) overflow_losses: OverflowLosses,
    /// Readable when something has come to one of them that was not told yet.
    pub(super) arrivals: OwnedFd,
    /// The queues' sockets once more, to be asked for statistics.
    pub(super) sockets: Vec<OwnedFd>,
    pub(super) copying: Copying,
    pub(super) counters: Arc<NicCounters>,
    pub(super) card: Arc<CardCounters>,
    pub(super) next_refresh: Nanos,
}

impl Errand {
    /// What the card has lost, updated every 100 ms.
    pub fn card_counters(&self) -> Arc<CardCounters> {
        self.card.clone()
    }

    /// Which datagrams did not take the way past the kernel. The counts of frames are updated every 100 ms.
    pub fn bypass_counters(&self) -> Arc<BypassCounters> {
        self.shared.bypass.clone()
    }

    fn count_losses(&mut self) {
        for (card, last) in &mut self.cards {
            let Some(now) = card.link().ok().and(card.card_losses()) else { continue };
            // Some drivers count from 0 again after a reset.
            if let Some(before) = last.replace(now) {
                self.card.frames_missed.add(now.missed.saturating_sub(before.missed));
                self.card.frames_damaged.add(now.damaged.saturating_sub(before.damaged));
            }
        }
    }

    /// Compares what the program has redirected with what the sockets have received or lost.
    fn check_program(&mut self) {
        let Some(counts) = &self.counts else { return };
        let bypass = &self.shared.bypass;
        bypass.frames_redirected.set(counts.redirected());
        bypass.frames_overflowed.set(counts.overflowed());
        bypass.frames_on_other_queues.set(counts.without_socket());
        // Read before the losses, which only rise.
        let undelivered = self.shared.undelivered.load(Ordering::Relaxed);
        let statistics = self.sockets.iter().filter_map(|fd| Statistics::read(fd.as_fd()).ok());
        let lost: u64 = statistics.map(|socket| socket.rx_dropped + socket.rx_ring_full).sum();
        // A frame counts when it is missing at two looks: the CPU of the driver may have stood still at one.
        let vanished = undelivered.saturating_sub(lost);
        bypass.frames_vanished.raise(vanished.min(self.vanished));
        self.vanished = vanished;
    }

    /// The kernel knows whether it can poll a socket only after a frame. So one that has had none says no.
    fn check_polling(&self) {
        let is_unpolled = |fd: &OwnedFd| can_be_polled(fd.as_fd()).is_ok_and(|can| !can);
        if self.busy_poll
            && self.counters.frames_received.get() > 0
            && self.sockets.iter().all(is_unpolled)
        {
            self.shared.bypass.queues_not_polled.set(self.sockets.len() as u64);
        }
    }
}

impl Agent for Errand {
    fn name(&self) -> &'static str {
        "nic_errand"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if now >= self.next_refresh {
            self.next_refresh = now.plus(REFRESH_NS);
            self.shared.table.refresh(&mut self.neighbours, false);
            // Where the kernel does not say, it is not down.
            self.counters.link_down.set(match self.neighbours.link() {
                Ok(LinkState::Up) | Err(_) => 0,
                Ok(LinkState::Down) => 1,
                Ok(LinkState::Gone) => LINK_GONE,
            });
            self.count_losses();
            self.check_program();
            self.check_polling();
            let cards = self.cards.iter().map(|(card, _)| card).zip(&self.shared.card_macs);
            for (asked, known) in cards.chain([(&self.neighbours, &self.shared.own_mac)]) {
                if let Some(mac) = asked.own_mac() {
                    known.store(pack(mac), Ordering::Relaxed);
                }
            }
        } else if self.shared.table.has_wanted() {
            self.shared.table.refresh(&mut self.neighbours, true);
        }
        tell_ready(self.arrivals.as_fd(), &self.kernel);
        self.shared.looked.store(now.0, Ordering::Relaxed);
        0
    }

    fn housekeeping(&mut self, _now: Nanos) {
        let told = self.sockets.iter().filter_map(|fd| Statistics::read(fd.as_fd()).ok());
        let in_queues: u64 = told.map(|s| s.lost(self.copying)).sum();
        let drops = self.kernel.iter().map(Beside::drops).sum();
        let overflowed = self.counts.as_ref().map_or(0, ProgramCounts::overflowed);
        let in_sockets = self.overflow_losses.look(drops, overflowed);
        self.counters.kernel_lost.set(in_queues + in_sockets);
    }
}
