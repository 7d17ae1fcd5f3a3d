//! Compares what a node has logged and sent with the ledger, and follows up the end of its process.

use super::faults::Loss;
use super::ledger::{Cursor, Ledger, UNREADABLE};
use super::{Checked, Cluster, Machine, World, ensure};
use crate::observe::fairness::UNCOUNTED;
use crate::observe::public::Public;
use crate::plan::cluster::host;
use crate::world::node::End;
use rialto_base::clock::Clock;
use rialto_base::types::units::MS;
use rialto_node::cluster::Stop;
use rialto_store::all_days;
use std::path::Path;

/// One life of a node's process that has a day.
pub(super) struct Watch {
    pub cursor: Cursor,
    /// The turn in which the front serves.
    turn: Option<u32>,
    /// Reports that egress has counted as ahead of the feed, less those that were seen to be.
    counted_ahead: u64,
}

impl World<'_, Cluster> {
    /// Call it after each step of the machine `index`.
    pub(super) fn watch(&mut self, index: usize, has_worked: bool) -> Checked {
        let (machine, member) = (&mut self.machines[index], &mut self.cast.members[index]);
        let end = machine.as_node().end.take();
        if let (None, Some(exchange)) = (&member.watch, &machine.exchange) {
            let cursor = machine.cursor(&exchange.facts.day)?;
            member.watch = Some(Watch { cursor, turn: None, counted_ahead: 0 });
        }
        // A process that has left its day in good order has sent nothing since the last look, and its hot tier may be gone.
        member.watch.take_if(|_| matches!(end, Some(End::Left | End::Refuses(_))));
        self.network.swap_taps(&mut self.cast.taps);
        let has_news = has_worked || end.is_some() || !self.cast.taps.is_empty();
        if self.is_fenced(index) {
            self.cast.taps.each(|sent, _, to, datagram| {
                if sent && to.ip().is_multicast() {
                    self.cast.ledger.on_fenced_feed(datagram);
                }
            });
        } else if has_news {
            self.compare_logs(index)?;
            self.compare_datagrams(index)?;
            self.check_notices(index)?;
        }
        let Some(end) = end else { return Ok(()) };
        self.cast.members[index].watch = None;
        match end {
            End::Crashed => self.crash(index),
            End::Refuses(Stop::Foreign { .. }) if self.is_fenced(index) => {
                self.replace(index, "has lost commands and stops")
            }
            // A service manager starts it again.
            End::Refuses(Stop::Disk(_)) if self.machines[index].host.is_troubled() => {}
            End::Refuses(why) => return Err(("a node stops", why.to_string())),
            End::RefusesForce(text) => self.withdraw_force(index, text)?,
            End::Left => {
                let down_ns = self.cast.dice.magnitude(MS, 50 * MS);
                self.take_down(index, "ends", Loss::Nothing, down_ns);
            }
        }
        Ok(())
    }

    fn compare_logs(&mut self, index: usize) -> Checked {
        let (cast, id) = (&mut self.cast, index as u8 + 1);
        let member = &mut cast.members[index];
        let Some(watch) = &mut member.watch else { return Ok(()) };
        cast.ledger.follow(&mut watch.cursor)?;
        let Some(exchange) = &self.machines[index].exchange else { return Ok(()) };
        let (engine, shared) = (exchange.status(), exchange.shared.as_ref().expect("of a node"));
        cast.ledger.on_hash(&watch.cursor, engine.state_hash())?;
        if std::mem::replace(&mut watch.turn, shared.serving_turn()) != watch.turn
            && let Some(term) = shared.serving_term()
        {
            cast.ledger.on_serving(&watch.cursor, term, engine.applied(), exchange.clock.now())?;
            cast.counts.add("failovers", u64::from(cast.leader != id));
            cast.leader = id;
            self.chronicle.note(self.now, || format!("node {id} serves in term {term}"));
        }

        // Failovers are the most dangerous while something is half done.
        let is_busy = engine.continue_wanted() || engine.day_ended();
        let becomes_busy = !std::mem::replace(&mut member.is_busy, is_busy) && is_busy;
        let auction_runs = cast.ledger.public().is_some_and(Public::auction_runs);
        let auction_begins =
            !std::mem::replace(&mut cast.auction_runs, auction_runs) && auction_runs;
        if !cast.plan.ambushes || self.healing_since.is_some() {
            return Ok(());
        }
        if auction_begins {
            cast.agenda.push((self.now, cast.episodes.sudden_outage(cast.leader)));
        }
        if becomes_busy && id == cast.leader && cast.dice.percent(50) {
            let choice = cast.dice.draw();
            self.begin_episode(choice);
        }
        Ok(())
    }

    fn compare_datagrams(&mut self, index: usize) -> Checked {
        let (machine, cast) = (&mut self.machines[index], &mut self.cast);
        let admin = machine.config.admin.as_ref().map(|admin| admin.listen);
        let (mut result, mut early) = (Ok(()), 0);
        cast.taps.each(|sent, from, to, datagram| {
            let is_for_clients = to.ip().octets()[..3] != host(1).octets()[..3];
            if sent && is_for_clients && result.is_ok() {
                early += cast.ledger.early_reports(datagram, to.ip().is_multicast());
                result = cast.ledger.on_sent(datagram);
            } else if sent && Some(from) == admin && result.is_ok() {
                result = cast.ledger.on_answer(datagram);
            }
        });
        result?;
        // A crash may come between a report and its count.
        let (Some(exchange), Some(watch)) = (&mut machine.exchange, &mut cast.members[index].watch)
        else {
            return Ok(());
        };
        if early > 0 {
            cast.counts.add("reports ahead of the feed", early);
            let counted = watch.counted_ahead + exchange.ahead_of_feed.take();
            ensure!(early <= counted, UNCOUNTED, "{early} reports, {counted} counted");
            watch.counted_ahead = counted - early;
        }
        let published = exchange.control().published();
        published.map_or(Ok(()), |mark| cast.ledger.check_mark(&watch.cursor, mark))
    }
}

impl Machine<'_> {
    fn cursor(&self, dir: &Path) -> Checked<Cursor> {
        Cursor::new(dir, &self.host.view(dir).map_err(|error| (UNREADABLE, error.to_string()))?)
    }

    /// Compares the days that the node has ended with the ledger, from its disk.
    pub(super) fn check_days(&self, ledger: &mut Ledger) -> Checked {
        let days = all_days(self.host.outside(), &self.config.data)
            .map_err(|e| (UNREADABLE, e.to_string()))?;
        let has: Vec<&String> = days.iter().map(|day| &day.date).collect();
        // An empty node begins with the newest day.
        let expected: Vec<&String> =
            ledger.days().skip_while(|day| Some(day) != has.first()).collect();
        ensure!(expected.starts_with(&has), "a node has other days", "{has:?} of {expected:?}");
        for day in &days {
            if let Some(hash) = day.ended {
                ledger.check_ended(self.cursor(&day.dir)?, hash)?;
            }
            if Some(day) != days.last() {
                ledger.check_closing(&day.date, self.host.look(&day.dir.join("closing")))?;
            }
        }
        Ok(())
    }
}
