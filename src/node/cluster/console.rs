//! The operator's side of the port `peer`: asks all nodes for their reports, and gives them instructions.

use super::link::{CONSOLE, Form, Kind, Link, PeerCounters, Refusal, put};
use super::report::{Instruction, Report};
use super::settings::Settings;
use rialto_control::config::{ClusterConfig, Config};
use rialto_net::{AnyPort, Port};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// See the module's head. It never blocks, and reads no clock.
pub struct Console {
    config: ClusterConfig,
    /// See [`Console::with_second_key`].
    settings: Option<Settings>,
    link: Link,
    /// Numbers of the queries whose answers count.
    queries: Range<u64>,
    reports: BTreeMap<u8, Report>,
    /// Nodes that have given no encrypted answer since they were asked. They may run 0.6.0.
    unanswered: BTreeSet<u8>,
    counters: PeerCounters,
}

impl Console {
    /// A console at `port`. `random` must be fresh from the operating system: its sending key is derived from it. It also
    /// keeps its queries apart from those of other consoles.
    pub fn new(config: &ClusterConfig, port: AnyPort, random: u128) -> Console {
        let first_query = random as u64 >> 1;
        Console {
            config: config.clone(),
            settings: None,
            link: Link::new(port, &[config.key; 2], random, CONSOLE, Arc::default()),
            queries: first_query..first_query,
            reports: BTreeMap::new(),
            unanswered: BTreeSet::new(),
            counters: PeerCounters::default(),
        }
    }

    /// Also understands nodes that send with `cluster.second_key` of `whole`.
    pub fn with_second_key(mut self, whole: &Config) -> Console {
        self.link.set_keys(&self.settings.insert(Settings::new(whole, &self.config)).keys);
        self
    }

    /// Forgets all reports. Answers to earlier queries no longer count.
    pub fn forget(&mut self) {
        self.queries.start = self.queries.end;
        self.reports.clear();
        // A node may have started again with a clock that was set back.
        self.link.forget();
    }

    /// Asks each node for its report. Call it again if answers are missing: a node of 0.6.0 answers only a later call.
    pub fn ask(&mut self) {
        for member in &self.config.members {
            let (to, number) = ((member.id, member.peer), self.queries.end);
            self.link.send_as_console(Form::Encrypted, to, Kind::Query, number, |_| 0);
            // A query has no body, so this one tells nothing.
            if !self.unanswered.insert(member.id) {
                self.link.send_as_console(Form::Clear, to, Kind::Query, number, |_| 0);
            }
        }
        self.queries.end += 1;
        self.link.port.flush();
    }

    /// Takes the answers that have come; returns the number of datagrams.
    pub fn poll(&mut self) -> usize {
        let PeerCounters { received, wrong_mac, old_number, malformed, .. } = &self.counters;
        self.link.receive([received, wrong_mac, old_number, malformed], |head, body, _| {
            let report = Report::get(body)
                .filter(|report| head.kind == Kind::Report && report.id == head.from);
            let report = report.ok_or(Refusal::Malformed)?;
            if head.form == Form::Encrypted {
                self.unanswered.remove(&report.id);
            }
            if self.queries.contains(&report.echo) {
                self.reports.insert(
                    report.id,
                    self.settings.as_ref().map_or(report, |own| own.incoming(report)),
                );
            }
            Ok(())
        })
    }

    /// The newest report of each node that has answered, by id.
    pub fn reports(&self) -> Vec<Report> {
        self.reports.values().copied().collect()
    }

    /// Sends `instruction` once to each node of the generation `origin` that has answered. Repeat it until the reports show
    /// its effect.
    pub fn instruct(&mut self, instruction: Instruction, origin: u64) {
        self.link.origin = origin;
        for report in self.reports.values_mut().filter(|report| report.group.origin == origin) {
            if let Some(member) = self.config.member(report.id) {
                report.ticket += 1;
                // The report repeats the number of a query, so it is not a recorded one.
                self.link.send_as_console(
                    if report.encrypts() { Form::Encrypted } else { Form::Clear },
                    (member.id, member.peer),
                    Kind::Instruction,
                    report.ticket,
                    |out| put(instruction, out),
                );
            }
        }
        self.link.port.flush();
    }
}
