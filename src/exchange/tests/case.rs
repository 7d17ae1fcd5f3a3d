//! An exchange that tests drive with lines of text. The library's unit tests use it too.

#[path = "text.rs"]
pub mod text;

use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::command::Command;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;

/// One exchange under test.
pub struct Case {
    pub exchange: Exchange,
    pub seq: u64,
    /// Time beyond 1 ns for each command.
    pub passed: u64,
    /// Next client sequence and generation by session.
    pub clients: Vec<(u64, u32)>,
    /// Time and events of each command.
    pub history: Vec<(Nanos, Vec<Event>)>,
    /// Kind and bytes of each command.
    pub commands: Vec<(u16, Vec<u8>)>,
    /// The state is not checked after a command: for long repetitions.
    pub is_unchecked: bool,
}

impl Case {
    /// After Genesis; nobody logged in, market not open.
    pub fn start(genesis: &Genesis) -> Case {
        let exchange = Exchange::new(genesis).unwrap();
        let clients = vec![(1, 0); genesis.sessions.len()];
        let (history, commands, is_unchecked) = (Vec::new(), Vec::new(), false);
        let mut case =
            Case { exchange, seq: 0, passed: 0, clients, history, commands, is_unchecked };
        case.apply(&Command::Genesis(&genesis.encode()));
        case
    }

    /// Market open, every session logged in, with cancel on disconnect, under generation 1.
    pub fn open(genesis: &Genesis) -> Case {
        let mut case = Case::start(genesis);
        for slot in 0..genesis.sessions.len() {
            case.run(&format!("login {slot} gen=1 time=1 flags=1"));
        }
        case.run("phase open");
        case
    }

    /// Applies one command and checks the whole state.
    pub fn apply(&mut self, command: &Command<'_>) -> Vec<Event> {
        self.seq += 1;
        let mut events: Vec<Event> = Vec::new();
        let time = Nanos(1_000 + self.seq + self.passed);
        self.exchange.apply(Seq(self.seq), time, command, &mut events);
        self.history.push((time, events.clone()));
        let (kind, len) = command.size();
        let mut bytes = vec![0; len];
        command.write(&mut bytes);
        self.commands.push((kind, bytes));
        if !self.is_unchecked {
            self.exchange.check();
        }
        for (index, event) in (0u32..).zip(&events) {
            assert_eq!((event.head.command, event.head.index), (Seq(self.seq), index));
            assert_eq!(event.head.previous, 0);
            assert!(
                event.head.echo == [0; 2]
                    || event.echoed().until != 0
                    || event.echoed_group().is_some()
            );
        }
        events
    }

    /// Applies a replace that is refused; the reason in the record of the cancel that it causes.
    #[track_caller]
    pub fn refused(&mut self, line: &str) -> u16 {
        let command = text::parse(line, &mut self.clients);
        match self.apply(&command)[..] {
            [Event { body: EventBody::Canceled(canceled), .. }] => canceled.refused,
            ref events => panic!("{line}: {events:?}"),
        }
    }

    /// Applies one command given as text; its events as text.
    pub fn run(&mut self, line: &str) -> Vec<String> {
        let command = text::parse(line, &mut self.clients);
        self.apply(&command).iter().map(text::show).collect()
    }
}
