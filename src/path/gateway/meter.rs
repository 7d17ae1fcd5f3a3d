//! The meter: which firm has caused each public message.
//!
//! Consumes committed events, before the feed has sent them; produces the costs on the board. It runs in the resender, which reads
//! every event anyway, so no order waits for it. Must not know whether the venue is overloaded.
//!
//! | public message | who pays |
//! |---|---|
//! | of an incoming order, a replace or a triggered stop: all matches, and the new peaks of the icebergs that it meets | the firm of that order |
//! | of a canceled order, also in a mass cancel | the firm of that order |
//! | of an auction or an operator's act | nobody |

use crate::board::{PublicMessages, Shares};
use rialto_base::types::{Nanos, SessionSlot};
use rialto_exchange::event::{Accepted, Canceled, EventHead, Executed, Replaced};
use rialto_store::Record;

/// A firm's mean covers its messages of so long. That is twice the longest time for which one message can fill the feed without
/// making others late, at the default `wait_max_ms`.
const MEAN_NS: f64 = 2e9;
/// It covers at least so many messages, because one in some dozen may cause nearly all of the cost.
const MEAN_MESSAGES: f64 = 64.0;
/// But a message counts no more after about so long.
const FORGOTTEN_NS: f64 = 30e9;

/// What an event says about who acts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// An order of the event's session is incoming. It causes what follows in the command.
    Incoming,
    /// An order of the event's session is canceled.
    Canceled,
    /// A match in an auction.
    Auction,
    Other,
}

impl Role {
    fn of(record: &Record<'_>) -> Role {
        match record.kind {
            Accepted::KIND | Replaced::KIND => Role::Incoming,
            Canceled::KIND => Role::Canceled,
            Executed::KIND => match record.payload.get(EventHead::SIZE..).and_then(Executed::get) {
                Some(executed) if executed.liquidity == b'R' => Role::Incoming,
                Some(executed) if executed.in_auction() => Role::Auction,
                _ => Role::Other,
            },
            _ => Role::Other,
        }
    }
}

/// Sums over a firm's recent messages. Older ones weigh less.
#[derive(Clone, Copy)]
struct Sums {
    /// At least 1.
    messages: f64,
    /// Their public messages beyond the first of each.
    extra: f64,
    /// The time of the last message.
    time: Nanos,
}

impl Sums {
    fn add_message(&mut self, time: Nanos) {
        let ns = time.since(std::mem::replace(&mut self.time, time)) as f64;
        let kept = 1.0 - (ns / MEAN_NS).min(1.0 / MEAN_MESSAGES).max(ns / FORGOTTEN_NS).min(1.0);
        self.messages = kept * self.messages + 1.0;
        // Without the limit, the sum would become a subnormal number, and these are slow.
        self.extra = if self.extra > 1e-3 { kept * self.extra } else { 0.0 };
    }
}

/// See the module's head.
pub(super) struct Meter {
    /// In the place of each firm's first session.
    firms: Box<[Sums]>,
    public: PublicMessages,
    /// The firm of the present command's incoming order.
    payer: Option<SessionSlot>,
    /// The present command has counted as a firm's message. Notes such as an order's conditions come before the event that says whose.
    is_counted: bool,
    /// It has, and has had no public message since.
    is_next_included: bool,
}

impl Meter {
    /// Allocates.
    pub(super) fn new(sessions: usize) -> Meter {
        Meter {
            firms: vec![Sums { messages: 1.0, extra: 0.0, time: Nanos(0) }; sessions].into(),
            public: PublicMessages::default(),
            payer: None,
            is_counted: false,
            is_next_included: false,
        }
    }

    /// Takes the next event of the log, which has this `head`. O(1).
    pub(super) fn read(&mut self, record: &Record<'_>, head: &EventHead, shares: &Shares) {
        self.count(head, Role::of(record), record.time, shares);
    }

    /// [`Meter::read`] for an event that is decoded.
    pub(super) fn count(&mut self, head: &EventHead, role: Role, time: Nanos, shares: &Shares) {
        let has_actor = matches!(role, Role::Incoming | Role::Canceled)
            && usize::from(head.session.0) < self.firms.len();
        let actor = has_actor.then(|| shares.firm(head.session).0);
        if head.index == 0 {
            self.payer = None;
            self.is_counted = false;
            self.is_next_included = false;
        }
        if has_actor && !self.is_counted {
            self.is_counted = true;
            self.is_next_included = true;
            self.change(actor, shares, |sums| sums.add_message(time));
        }
        if matches!(role, Role::Incoming | Role::Auction) {
            self.payer = actor;
        }
        if head.feed != 0 {
            self.public.last = head.feed;
            if !std::mem::take(&mut self.is_next_included) {
                self.public.extra += 1;
                self.change(actor.or(self.payer), shares, |sums| sums.extra += 1.0);
            }
        }
    }

    fn change(&mut self, firm: Option<SessionSlot>, shares: &Shares, how: impl FnOnce(&mut Sums)) {
        let Some(first) = firm else { return };
        let sums = &mut self.firms[usize::from(first.0)];
        how(sums);
        shares.costs().set_firm(first, 1.0 + sums.extra / sums.messages);
    }

    /// Shows how far it has read. Call it after some events.
    pub(super) fn publish(&self, shares: &Shares) {
        shares.costs().set_public_messages(self.public);
    }
}

#[cfg(test)]
mod tests {
    use super::Role::*;
    use super::*;
    use crate::board::SessionBoard;
    use rialto_base::types::Alpha;

    const NOBODY: u16 = u16::MAX;
    /// The session, the role, and whether the event is public.
    type Row = (u16, Role, bool);

    /// The extra messages of firms 0 and 1 after these commands, and all extra messages. Session 2 is of firm 0.
    fn charged(commands: &[&[Row]]) -> [u64; 3] {
        let (board, mut meter, mut feed) = (SessionBoard::new(3), Meter::new(3), 0);
        board.shares().set_firm(SessionSlot(2), SessionSlot(0), Alpha(*b"ALFA"));
        let blank = EventHead::get(&[0; EventHead::SIZE]).unwrap();
        for (index, &(slot, role, is_public)) in commands.iter().flat_map(|it| (0..).zip(*it)) {
            feed += u64::from(is_public);
            let (session, feed) = (SessionSlot(slot), if is_public { feed } else { 0 });
            let head = EventHead { session, index, feed, ..blank };
            meter.count(&head, role, Nanos(0), board.shares());
        }
        [meter.firms[0].extra as u64, meter.firms[1].extra as u64, meter.public.extra]
    }

    #[test]
    fn each_public_message_beyond_the_first_is_charged_to_the_firm_that_causes_it() {
        let peak =
            [(1, Other, false), (2, Incoming, false), (NOBODY, Other, true), (NOBODY, Other, true)];
        let sweep = [[(2, Incoming, false)].as_slice(), &peak, &peak].concat();
        let auction =
            [(0, Canceled, true), (0, Auction, true), (1, Auction, true), (NOBODY, Other, true)];
        let with_stop =
            [(0, Incoming, false), (1, Other, true), (1, Incoming, false), (0, Other, true)];
        assert_eq!(charged(&[&[(0, Incoming, true)], &[(1, Canceled, true)]]), [0, 0, 0]);
        let after_note = [(NOBODY, Other, false), (0, Incoming, false), (NOBODY, Other, true)];
        assert_eq!(charged(&[&after_note]), [0, 0, 0]);
        assert_eq!(charged(&[&sweep]), [3, 0, 3]);
        assert_eq!(charged(&[&sweep, &[(NOBODY, Other, true)], &auction]), [3, 0, 7]);
        assert_eq!(charged(&[&with_stop]), [0, 1, 1]);
        assert_eq!(
            charged(&[&[(0, Canceled, true), (1, Canceled, true), (1, Canceled, true)]]),
            [0, 2, 2]
        );
    }

    #[test]
    fn a_cost_fades_with_further_messages_and_with_time() {
        let cost_after = |messages: u64, gap_ns: u64| {
            let mut sums = Sums { messages: 10.0, extra: 1_000.0, time: Nanos(0) };
            (1..=messages).for_each(|number| sums.add_message(Nanos(number * gap_ns)));
            (1.0 + sums.extra / sums.messages).round()
        };
        let costs = [(1, 1_000), (1_000, 10_000_000), (1, 60_000_000_000)];
        assert_eq!(costs.map(|(messages, gap_ns)| cost_after(messages, gap_ns)), [92.0, 1.0, 1.0]);
    }
}
