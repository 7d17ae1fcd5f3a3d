//! How often the rules of `exchange/trading.md` were met and acts were done, in one run or in many. Both worlds print it.

use rialto_exchange::act::{Act, Deed, Packed, ShortTest};
use rialto_exchange::command::{Command, Verdict};
use rialto_exchange::event::EventBody;

/// Counts by name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Traded {
    named: [u64; NAMES.len()],
    /// By the first byte of the deed.
    acts: [u64; Packed::KINDS.len() + 1],
}

impl Default for Traded {
    fn default() -> Traded {
        Traded { named: [0; NAMES.len()], acts: [0; Packed::KINDS.len() + 1] }
    }
}

const NAMES: [&str; 25] = [
    "executions with fees",
    "opening auctions",
    "closing auctions",
    "re-opening auctions",
    "auction matches",
    "auctions interrupted",
    "pauses",
    "pauses extended",
    "breakers",
    "busts",
    "new peaks",
    "hidden matches",
    "stops entered",
    "orders timed out",
    "orders carried",
    "holds",
    "prices said",
    "matches of ranges",
    "price tests",
    "short sales canceled",
    "self-matches",
    "orders too late",
    "backups restored",
    "auctions announced",
    "orders in groups",
];

impl Traded {
    /// The auctions that a restart or a failover has interrupted, and that were completed afterwards.
    pub const INTERRUPTED: &str = "auctions interrupted";

    /// Adds to the count of this name. Panics if there is none.
    pub(super) fn add(&mut self, name: &str, count: u64) {
        self.named[NAMES.iter().position(|known| *known == name).expect("a name of the list")] +=
            count;
    }

    /// Counts a command of the log.
    pub(super) fn count_command(&mut self, command: &Command<'_>) {
        if command.message().is_some_and(|(head, _)| head.verdict == Verdict::LATE) {
            self.add("orders too late", 1);
        }
        let Command::Act(bytes) = command else { return };
        let Some(Act { deed, .. }) = Act::get(*bytes) else { return };
        // Events do not say that one of these was done. They have another deed or none, or the exchange makes the same by itself.
        if let Some(
            Deed::Approve { .. }
            | Deed::Decline { .. }
            | Deed::Show { .. }
            | Deed::BustPart { .. }
            | Deed::ShortTest { .. },
        ) = deed.open()
        {
            self.acts[usize::from(deed.0[0])] += 1;
        }
    }

    /// Counts an event of the log.
    pub(super) fn count(&mut self, body: &EventBody) {
        if let EventBody::Enacted(m) = body
            && !matches!(m.deed.open(), Some(Deed::ShortTest { .. }))
        {
            self.acts[usize::from(m.deed.0[0])] += 1;
        }
        if let EventBody::Executed(m) = body {
            self.add("executions with fees", u64::from(m.fee != 0));
            self.add("self-matches", u64::from(m.is_self_match() && m.is_first()));
        }
        let name = match body {
            EventBody::Crossed(m) if m.cross == b'O' => "opening auctions",
            EventBody::Crossed(m) if m.cross == b'C' => "closing auctions",
            EventBody::Crossed(_) => "re-opening auctions",
            EventBody::Executed(m) if m.in_auction() && m.is_first() => "auction matches",
            EventBody::Executed(m) if m.liquidity == b'J' => "hidden matches",
            EventBody::TradingAction(m) if m.reason.0 == *b"LUDP" => "pauses",
            EventBody::Collars(m) if m.extension > 0 => "pauses extended",
            EventBody::BreakerReached(_) => "breakers",
            EventBody::Broken(m) if m.side == rialto_base::types::Side::Buy => "busts",
            EventBody::Restated(m) if m.reason == b'R' => "new peaks",
            EventBody::Restated(_) => "stops entered",
            EventBody::Canceled(m) if m.reason == b'T' && m.by == TERMS => "orders timed out",
            EventBody::Conditioned(m) if m.earlier.0 != 0 => "orders carried",
            EventBody::Conditioned(m) if m.group().is_some() => "orders in groups",
            EventBody::Canceled(m) if m.reason == b'D' => "short sales canceled",
            EventBody::Looked(m) if m.by.is_blank() && m.refusal == 0 => "matches of ranges",
            EventBody::Enacted(m) => match m.deed.open() {
                Some(Deed::Hold { .. }) => "holds",
                Some(Deed::PriceOfRecord { .. }) => "prices said",
                Some(Deed::NextAuction { .. }) => "auctions announced",
                Some(Deed::ShortTest { test: ShortTest::Started, locate, .. }) if locate.0 > 0 => {
                    "price tests"
                }
                _ => return,
            },
            _ => return,
        };
        self.add(name, 1);
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Traded) {
        self.named.iter_mut().zip(other.named).for_each(|(sum, count)| *sum += count);
        self.acts.iter_mut().zip(other.acts).for_each(|(sum, count)| *sum += count);
    }

    /// How many acts were done whose deed begins with the byte `kind`, one of [`Packed::KINDS`].
    pub fn acts(&self, kind: u8) -> u64 {
        self.acts[usize::from(kind)]
    }

    /// Each name with its count.
    pub fn list(&self) -> impl Iterator<Item = (&'static str, u64)> {
        NAMES.into_iter().zip(self.named)
    }
}

const TERMS: u8 = rialto_exchange::event::CanceledBy::Terms as u8;
