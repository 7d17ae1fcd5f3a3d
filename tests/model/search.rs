//! A model of the rules that rialto adds to Raft, checked in every order of steps. `src/node/cluster/cluster.md` says what it
//! holds, and what it leaves out.
//!
//! ```text
//! tests/run model                     all scenarios; then each rule is switched off, and must give a counterexample
//! tests/run model -- night moved      these scenarios alone
//! tests/run model -- ProgressKept     this rule switched off
//! ```
//!
//! | file | job |
//! |---|---|
//! | `scenarios.rs` | the bounds |
//! | `world.rs` | a state, and the steps |
//! | `node.rs` | a node, which calls the product's decisions |
//! | `raft.rs`, `days.rs` | its Raft and its command logs, both made for the model |
//! | `checks.rs` | what must hold |

mod checks;
mod days;
mod node;
mod raft;
mod scenarios;
mod world;

use node::Node;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::planted::{self, Bug};
use rialto_base::types::text::grouped;
use scenarios::{Begin, SCENARIOS, SWITCHED_OFF, Scenario};
use stateright::{Checker, Expectation, HasDiscoveries, Model, Path, Property};
use std::process::ExitCode;
use world::{SAVES, Step, World};

/// One scenario, with one rule switched off or none.
struct Search {
    scenario: &'static Scenario,
    bug: Option<Bug>,
    first: World,
}

impl Search {
    fn new(scenario: &'static Scenario, bug: Option<Bug>) -> Search {
        planted::plant(None);
        let mut first = World::new(scenario);
        // The way to the beginning is itself made of the model's steps.
        let way = [(Begin::Day, Step::BeginsDay(1)), (Begin::Night, Step::EndsDay(1))];
        for (reached, step) in way.into_iter().filter(|_| scenario.begin != Begin::FirstStart) {
            first = first.at_rest(scenario);
            first.left.day_ends = 1;
            assert!(first.allows(step), "node 1 leads after the first start");
            first.try_step(step, scenario);
            first = first.at_rest(scenario);
            if reached == scenario.begin || scenario.begin == Begin::QuietDay {
                break;
            }
        }
        for id in (1..=scenario.voters).filter(|_| scenario.begin == Begin::QuietDay) {
            first.change(id, Node::promise);
        }
        first.left = scenario.limits;
        for id in (1..=scenario.voters).filter(|_| scenario.limits.disk_snapshots > 0) {
            first.change(id, |node| node.state.count = SAVES[0]);
        }
        Search { scenario, bug, first }
    }

    /// Plants its bug in the calling thread, which the checker has made.
    fn planted(&self) -> &'static Scenario {
        planted::plant(self.bug);
        self.scenario
    }
}

impl Model for Search {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![self.first.clone()]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        world.steps(self.planted(), steps);
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        let mut next = world.clone();
        next.take(step, self.planted(), Some(&self.first))?;
        (next != *world).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Search>> {
        let Scenario { forces_blindly, recovers, aim, .. } = *self.scenario;
        let all = [
            (
                !forces_blindly,
                Property::always(
                    "an acknowledged command is lost only by a declared loss",
                    |_, world: &World| world.loses_nothing(),
                ),
            ),
            (
                !forces_blindly,
                Property::always(
                    "no number gets two contents in one incarnation",
                    |_, world: &World| world.has_one_content_for_each_number(),
                ),
            ),
            (
                true,
                Property::always(
                    "two leaders that reach each other do not both serve",
                    |search: &Search, world: &World| {
                        world.has_one_leader_among_those_that_meet(search.planted())
                    },
                ),
            ),
            (
                recovers,
                Property::always(
                    "without further faults the cluster recovers, or asks for force",
                    |search: &Search, world: &World| world.recovers(search.planted()),
                ),
            ),
            (
                true,
                Property::sometimes(aim.0, |search: &Search, world: &World| {
                    (search.scenario.aim.1)(world)
                }),
            ),
        ];
        all.into_iter()
            .filter(|(is_checked, _)| *is_checked)
            .map(|(_, property)| property)
            .collect()
    }
}

/// What a search has found.
struct Found {
    states: usize,
    has_reached_aim: bool,
    /// The rule that is broken, and the way there.
    counterexample: Option<(&'static str, Path<World, Step>)>,
}

fn found(checker: impl Checker<Search>) -> Found {
    let checker = checker.join();
    let mut discoveries = checker.discoveries();
    let properties = checker.model().properties();
    let mut rules =
        properties.iter().filter(|property| property.expectation == Expectation::Always);
    Found {
        states: checker.unique_state_count(),
        counterexample: rules.find_map(|rule| discoveries.remove_entry(rule.name)),
        has_reached_aim: discoveries.contains_key(checker.model().scenario.aim.0),
    }
}

/// Searches all states of `scenario`, or until a rule is broken. Depth first needs little memory, and breadth first finds a short
/// counterexample.
fn search(scenario: &'static Scenario, bug: Option<Bug>) -> Found {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let checker = || {
        Search::new(scenario, bug)
            .checker()
            .threads(threads)
            .finish_when(HasDiscoveries::AnyFailures)
    };
    let whole = bug.is_none().then(|| found(checker().spawn_dfs()));
    whole
        .filter(|whole| whole.counterexample.is_none())
        .unwrap_or_else(|| found(checker().spawn_bfs()))
}

/// Prints each step, and the nodes that it has changed.
fn print_counterexample(rule: &str, path: Path<World, Step>) {
    println!("  counterexample. It is not true that {rule}:");
    let (mut lines, mut number) = (Vec::new(), 0);
    for (world, step) in path.into_vec() {
        let now = Vec::from_iter(world.nodes.iter().map(|node| node.describe()));
        now.iter()
            .filter(|line| !lines.contains(*line))
            .for_each(|line| println!("{:9}{line}", ""));
        (lines, number) = (now, number + 1);
        step.iter().for_each(|step| println!("  {number:>4} {step:?}"));
    }
}

/// True if all rules hold in `scenario`, and it has reached its aim.
fn holds(scenario: &'static Scenario, states: &mut usize) -> bool {
    println!("{scenario}");
    let clock = SystemClock::new();
    let (begun, found) = (clock.now(), search(scenario, None));
    *states += found.states;
    println!(
        "  {} states, {} s",
        grouped(found.states as u64),
        clock.now().since(begun) / 1_000_000_000
    );
    if let Some((rule, path)) = found.counterexample {
        print_counterexample(rule, path);
        return false;
    }
    if !found.has_reached_aim {
        println!("  FAILED: in no state {}", scenario.aim.0);
    }
    found.has_reached_aim
}

/// True if the scenario `name` has a counterexample with `bug`.
fn is_found(bug: Bug, name: &str) -> bool {
    println!("switched off by {bug:?}, in {name}: {}", bug.text());
    let scenario =
        SCENARIOS.iter().find(|scenario| scenario.name == name).expect("a name of the table");
    let Some((rule, path)) = search(scenario, Some(bug)).counterexample else {
        println!("  FAILED: no counterexample");
        return false;
    };
    print_counterexample(rule, path);
    true
}

fn main() -> ExitCode {
    let wanted = Vec::from_iter(std::env::args().skip(1));
    let bugs = SWITCHED_OFF.iter().map(|(bug, _)| format!("{bug:?}"));
    let names = Vec::from_iter(SCENARIOS.iter().map(|scenario| scenario.name.into()).chain(bugs));
    if let Some(unknown) = wanted.iter().find(|name| !names.contains(name)) {
        eprintln!("{unknown} is no scenario and no planted bug. There are: {}", names.join(", "));
        return ExitCode::from(2);
    }
    let is_wanted = |name: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name);
    let (mut states, mut failures) = (0, 0);
    for scenario in SCENARIOS.iter().filter(|scenario| is_wanted(scenario.name)) {
        failures += usize::from(!holds(scenario, &mut states));
    }
    let violations =
        if failures == 0 { "no violation".into() } else { format!("{failures} scenarios FAILED") };
    println!("{} states in all, {violations}\n", grouped(states as u64));
    for (bug, name) in SWITCHED_OFF.iter().filter(|(bug, _)| is_wanted(&format!("{bug:?}"))) {
        failures += usize::from(!is_found(*bug, name));
    }
    ExitCode::from(u8::from(failures > 0))
}
