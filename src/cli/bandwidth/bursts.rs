//! The bursts of a day: which messages belong to its opening, its close, a mass cancel or one command.
//!
//! Consumes events with their messages; produces the traffic of each burst, packed as if no other message came between its
//! own. Must not know logs or clocks.

use super::line::{Message, Packer, Packing, Traffic};
use rialto_base::types::{CancelReason, Locate, Nanos, Seq, SessionSlot};
use rialto_exchange::event::{Canceled, CanceledBy, Event, EventBody};
use std::collections::BTreeMap;

/// What [`Bursts`] has found. A burst that the day does not have has no messages.
#[derive(Clone, Copy, Debug)]
pub struct BurstFigures {
    /// The first command: directory, states and carried orders.
    pub beginning: Traffic,
    /// Their executions, cross trades, and the states that follow.
    pub opening_auctions: Traffic,
    pub closing_auctions: Traffic,
    /// The expiry of open orders, and the last two system events.
    pub end: Traffic,
    pub largest_mass_cancel: Traffic,
    pub largest_command: Traffic,
}

/// Who has asked for a cancel that may be part of a mass cancel.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Owner {
    Request(SessionSlot),
    Disconnect(SessionSlot),
    /// Operators and risk officers.
    Act,
}

/// Why an order was canceled, as far as bursts differ by it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Cause {
    Of(Owner),
    EndOfDay,
    Other,
}

impl Cause {
    fn of(canceled: &Canceled, session: SessionSlot) -> Cause {
        let is_by = |by: CanceledBy| canceled.by == by as u8;
        // Days of core version 1 have only the reason.
        let has_only = |reason: CancelReason| canceled.by == 0 && canceled.reason == reason as u8;
        if is_by(CanceledBy::Client) {
            Cause::Of(Owner::Request(session))
        } else if is_by(CanceledBy::Disconnect) || has_only(CancelReason::System) {
            Cause::Of(Owner::Disconnect(session))
        } else if is_by(CanceledBy::Operator) || is_by(CanceledBy::Officer) {
            Cause::Of(Owner::Act)
        } else if is_by(CanceledBy::EndOfDay) || has_only(CancelReason::Closed) {
            Cause::EndOfDay
        } else {
            Cause::Other
        }
    }
}

/// See the module's head.
pub struct Bursts {
    /// The command that is being read, and its messages.
    command: Seq,
    of_command: Packer,
    beginning: Traffic,
    largest_command: Traffic,
    opening_auctions: Packer,
    closing_auctions: Packer,
    /// The cross of each symbol whose auction has ended, until its new state follows.
    crossed: BTreeMap<Locate, u8>,
    end: Packer,
    /// Of the last Canceled. The Withdrawn of an iceberg follows that event, and has no cause of its own.
    cause: Cause,
    mass_cancels: MassCancels,
}

impl Bursts {
    pub fn new(packing: Packing) -> Bursts {
        Bursts {
            command: Seq(0),
            of_command: Packer::new(packing),
            beginning: Traffic::default(),
            largest_command: Traffic::default(),
            opening_auctions: Packer::new(packing),
            closing_auctions: Packer::new(packing),
            crossed: BTreeMap::new(),
            end: Packer::new(packing),
            cause: Cause::Other,
            mass_cancels: MassCancels::new(packing),
        }
    }

    /// The next event of the log, with its message if it has one.
    pub fn take(&mut self, event: &Event, message: Option<Message>) {
        if event.head.command != self.command {
            self.end_command();
            self.command = event.head.command;
        }
        self.follow_cancels(event);
        let Some(message) = message else { return };
        self.of_command.push(message);
        match (&event.body, self.cause) {
            (EventBody::Executed(e), _) => self.in_auction(e.liquidity, message),
            (EventBody::Traded(e), _) => self.in_auction(e.liquidity, message),
            (EventBody::Crossed(e), _) => {
                self.crossed.insert(e.locate, e.cross);
                self.in_auction(e.cross, message);
            }
            (EventBody::TradingAction(e), _) => {
                if let Some(cross) = self.crossed.remove(&e.locate) {
                    self.in_auction(cross, message);
                }
            }
            (EventBody::System(e), _) if matches!(e.code, b'E' | b'C') => self.end.push(message),
            (_, Cause::EndOfDay) => self.end.push(message),
            (_, Cause::Of(_)) => self.mass_cancels.step.messages.push(message),
            (_, Cause::Other) => {}
        }
    }

    pub fn finish(mut self) -> BurstFigures {
        self.end_command();
        BurstFigures {
            beginning: self.beginning,
            opening_auctions: self.opening_auctions.take(),
            closing_auctions: self.closing_auctions.take(),
            end: self.end.take(),
            largest_mass_cancel: self.mass_cancels.finish(),
            largest_command: self.largest_command,
        }
    }

    fn follow_cancels(&mut self, event: &Event) {
        let session = event.head.session;
        if !matches!(event.body, EventBody::Withdrawn(_)) {
            self.cause = Cause::Other;
        }
        match &event.body {
            EventBody::Canceled(e) => {
                self.cause = Cause::of(e, session);
                if let Cause::Of(owner) = self.cause {
                    self.mass_cancels.on_cancel(owner, e.received != Nanos(0));
                }
            }
            EventBody::MassCanceled(_) => self.mass_cancels.on_end(Owner::Request(session)),
            EventBody::Swept(_) => self.mass_cancels.on_end(Owner::Act),
            // A cancel on disconnect has no last event, but its session can enter no order before it is complete.
            EventBody::Accepted(_) => self.mass_cancels.on_end(Owner::Disconnect(session)),
            _ => {}
        }
    }

    /// `letter`: a liquidity flag or a cross. Both use `O` and `C` for these auctions.
    fn in_auction(&mut self, letter: u8, message: Message) {
        match letter {
            b'O' => self.opening_auctions.push(message),
            b'C' => self.closing_auctions.push(message),
            _ => {}
        }
    }

    fn end_command(&mut self) {
        self.mass_cancels.end_step();
        let traffic = self.of_command.take();
        if self.beginning.messages == 0 {
            self.beginning = traffic;
        } else {
            self.largest_command.keep_larger(traffic);
        }
    }
}

/// The cancels of one owner in one command.
#[derive(Default)]
struct Step {
    owner: Option<Owner>,
    /// Hidden ones too.
    orders: u32,
    /// The command is a broker's message.
    has_request: bool,
    /// At most as many as a command cancels.
    messages: Vec<Message>,
}

/// Joins the steps of each mass cancel, and keeps the largest one.
///
/// An event does not name its mass cancel. So mass cancels of one [`Owner`] that overlap are not separated exactly, and a
/// first step with one order is taken for an ordinary cancel, unless it is also the last step.
struct MassCancels {
    packing: Packing,
    step: Step,
    open: BTreeMap<Owner, Packer>,
    largest: Traffic,
}

impl MassCancels {
    fn new(packing: Packing) -> MassCancels {
        let (step, largest) = (Step::default(), Traffic::default());
        MassCancels { packing, step, open: BTreeMap::new(), largest }
    }

    fn on_cancel(&mut self, owner: Owner, has_request: bool) {
        if self.step.owner != Some(owner) {
            self.end_step();
        }
        self.step.owner = Some(owner);
        self.step.orders += 1;
        self.step.has_request = has_request;
    }

    fn on_end(&mut self, owner: Owner) {
        if self.step.owner == Some(owner) {
            self.add_step(owner);
        }
        if let Some(mut packer) = self.open.remove(&owner) {
            self.largest.keep_larger(packer.take());
        }
    }

    /// Adds the step to its mass cancel, or drops it if it is an ordinary cancel.
    fn end_step(&mut self) {
        let Step { owner, orders, has_request, .. } = self.step;
        if let Some(owner) = owner
            && (orders > 1 || (!has_request && self.open.contains_key(&owner)))
        {
            self.add_step(owner);
        }
        self.step.owner = None;
        self.step.orders = 0;
        self.step.messages.clear();
    }

    fn add_step(&mut self, owner: Owner) {
        let packer = self.open.entry(owner).or_insert_with(|| Packer::new(self.packing));
        self.step.messages.drain(..).for_each(|message| packer.push(message));
        self.step.owner = None;
        self.step.orders = 0;
    }

    fn finish(mut self) -> Traffic {
        for packer in self.open.values_mut() {
            self.largest.keep_larger(packer.take());
        }
        self.largest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_exchange::event::{
        Accepted, Crossed, EventHead, Executed, MassCanceled, Swept, System, TradingAction,
        Withdrawn,
    };

    /// A record of the event log whose fields are all 0, except for its side.
    macro_rules! blank {
        ($name:ident) => {
            $name::get(&[0; $name::SIZE]).unwrap()
        };
        ($name:ident, side at $offset:literal) => {{
            let mut bytes = [0; $name::SIZE];
            bytes[$offset] = b'B';
            $name::get(&bytes).unwrap()
        }};
    }

    /// An event of a session, and whether it has a message.
    #[derive(Clone, Copy)]
    struct Row {
        session: u16,
        body: EventBody,
        is_public: bool,
    }

    fn public(body: impl Into<EventBody>) -> Row {
        Row { session: 0, body: body.into(), is_public: true }
    }

    fn private(body: impl Into<EventBody>) -> Row {
        Row { is_public: false, ..public(body) }
    }

    fn canceled(by: CanceledBy) -> Canceled {
        Canceled { by: by as u8, ..blank!(Canceled, side at 24) }
    }

    /// Each command has a time of its own.
    fn find(commands: &[&[Row]]) -> BurstFigures {
        let mut bursts = Bursts::new(Packing { packet_bytes: 1_400, per_command: false });
        for (rows, number) in commands.iter().zip(1..) {
            for row in *rows {
                let (command, session) = (Seq(number), SessionSlot(row.session));
                let head = EventHead { command, session, ..blank!(EventHead) };
                let message = Message { time: Nanos(number), command, size_bytes: 19 };
                bursts.take(&Event { head, body: row.body }, row.is_public.then_some(message));
            }
        }
        bursts.finish()
    }

    #[test]
    fn the_steps_of_a_mass_cancel_are_joined() {
        let check = |commands: &[&[Row]], messages, packets| {
            let found = find(commands).largest_mass_cancel;
            assert_eq!((found.messages, found.packets), (messages, packets));
        };
        let asked = public(Canceled { received: Nanos(1), ..canceled(CanceledBy::Client) });
        let later = public(canceled(CanceledBy::Client));
        let done = private(blank!(MassCanceled));
        check(&[&[asked], &[asked]], 0, 0);
        check(&[&[asked, done]], 1, 1);
        // An ordinary cancel and another session's mass cancel come between the steps.
        let other = [asked, asked, done].map(|row| Row { session: 1, ..row });
        check(&[&[asked; 3], &[asked], &other, &[later], &[later, later, done]], 6, 3);
        check(&[&[asked, asked, done], &[asked, asked, asked, done]], 3, 1);

        let operator = public(canceled(CanceledBy::Operator));
        let iceberg = private(canceled(CanceledBy::Operator));
        let peak = public(blank!(Withdrawn, side at 18));
        let swept = private(blank!(Swept));
        check(&[&[operator, iceberg, peak], &[operator, swept], &[operator, swept]], 3, 2);

        let lost = public(canceled(CanceledBy::Disconnect));
        let order = public(blank!(Accepted, side at 46));
        check(&[&[lost; 2], &[lost], &[order], &[lost; 2]], 3, 2);
        let of_version_1 = public(Canceled { by: 0, reason: b'Z', ..canceled(CanceledBy::Client) });
        check(&[&[of_version_1; 4]], 4, 1);
    }

    #[test]
    fn the_opening_and_the_close_have_their_own_messages() {
        let system = |code| public(System { code, zero: [0; 7] });
        let state = public(blank!(TradingAction));
        let executed = |liquidity| public(Executed { liquidity, ..blank!(Executed, side at 36) });
        let crossed = |cross| public(Crossed { cross, ..blank!(Crossed) });
        let expired = public(canceled(CanceledBy::EndOfDay));
        let of_version_1 = public(Canceled { by: 0, reason: b'E', ..canceled(CanceledBy::Client) });
        let found = find(&[
            &[system(b'O'), state, state, state, state, state, system(b'S')],
            &[executed(b'O'), executed(b'O')],
            &[crossed(b'O'), state],
            &[executed(b'A')],
            &[state],
            &[executed(b'K'), crossed(b'H'), state],
            &[executed(b'C'), crossed(b'C'), state],
            &[expired, of_version_1, system(b'M'), system(b'E'), system(b'C')],
        ]);
        let BurstFigures { beginning, opening_auctions, closing_auctions, end, .. } = found;
        let bursts = [beginning, opening_auctions, closing_auctions, end, found.largest_command];
        assert_eq!(bursts.map(|burst| burst.messages), [7, 4, 3, 4, 5]);
        assert_eq!(opening_auctions.bytes, 4 * 21 + 2 * 86);
        assert_eq!(found.largest_mass_cancel, Traffic::default());
    }
}
