//! Counts instructions: this program runs itself under callgrind, which counts only inside one function.
//!
//! Each count is a pass of its own, on a fresh venue or engine and with the same orders. The child prints a line for
//! each pass, and callgrind writes a profile for each. Must not know the budget.

use std::hint::black_box;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rialto_base::agent::{Agent, Runner};
use rialto_base::types::Nanos;

use super::node::{Shape, Stage};
use super::rig::{Load, Measured, Rig};
use super::{BATCH, IDLE, SINGLE};
use crate::measure::Engine;
use crate::real::Rules;
use crate::scope::core::{Core, every_kind};
use crate::scope::matching::Matching;
use crate::scope::venue::{Venue, with_rules};
use crate::stream::generate::{Recipe, generate};
use crate::stream::preset::Preset;
use crate::stream::reference::Plan;

/// Orders of a pass: five whole scripts of each session in datagrams of 25, and a multiple of a batch.
const ORDERS: usize = 7_000;
/// Commands of a pass of `matching` or `core`.
const COMMANDS: u64 = 60_000;
/// No pass reaches the end of a segment.
const SEGMENT_BYTES: u64 = 4 << 20;
/// The whole duty cycle, beside the names of its agents.
const WHOLE: &str = "path";

/// Instructions for each order, command or idle cycle.
#[derive(Clone, PartialEq, Debug)]
pub struct Count {
    /// What was counted, and under which load: `engine/batch`.
    pub name: String,
    /// How many.
    pub instructions: f64,
}

/// Callgrind counts from the call to the return. The function itself adds about six instructions.
#[inline(never)]
#[unsafe(no_mangle)]
fn rialto_counted(work: &mut dyn FnMut() -> usize) -> usize {
    black_box(work())
}

/// Callgrind writes a profile when this returns. `units`: what the count is divided by.
#[inline(never)]
#[unsafe(no_mangle)]
fn rialto_pass_ends(name: &str, units: usize) {
    println!("{name} {units}");
}

/// Switches callgrind's instrumentation, under which the set-up of a pass takes many times as long. Does nothing
/// without valgrind, or on another processor than x86-64. Source: valgrind.h and callgrind.h, client requests.
fn instrument(is_on: bool) {
    const START: u64 = 0x4354_0004;
    const STOP: u64 = 0x4354_0005;
    let _request = [if is_on { START } else { STOP }, 0, 0, 0, 0, 0];
    #[cfg(target_arch = "x86_64")]
    // SAFETY: the rotations add up to 128 bits, so rdi keeps its value. Valgrind reads the six words, and writes rdx.
    unsafe {
        std::arch::asm!(
            "rol rdi, 3; rol rdi, 13; rol rdi, 61; rol rdi, 51; xchg rbx, rbx",
            in("rax") _request.as_ptr(),
            inout("rdx") 0u64 => _,
        );
    }
}

/// An agent whose duty cycles are counted while `is_on`.
struct Counted {
    agent: Stage,
    is_on: Arc<AtomicBool>,
}

impl Agent for Counted {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        match self.is_on.load(Ordering::Relaxed) {
            true => rialto_counted(&mut || self.agent.duty_cycle(now)),
            false => self.agent.duty_cycle(now),
        }
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.agent.housekeeping(now);
    }
}

/// All passes: what the child does. Err: an engine or the venue gave a wrong result.
pub fn passes() -> Result<(), String> {
    instrument(false);
    let plan = Plan::of(generate(&Recipe { timed: COMMANDS, ..Preset::Single.recipe() }));
    scope(Matching::SCOPE, Matching::fresh(&plan), &plan)?;
    scope(Core::SCOPE, Core::fresh(&plan), &plan)?;
    scope("core/fees", Core::with(&plan, every_kind()), &plan)?;
    let plan = Plan::of(generate(&Recipe { timed: COMMANDS, ..Preset::Venue.recipe() }));
    let (plan, _) = with_rules(&plan)?;
    scope("core/venue", Venue::<true>::fresh(&plan), &plan)?;
    let (plain, mut agents) = (Shape::plain(SEGMENT_BYTES), Vec::new());
    let mut rig = Rig::new(plain, |stage| {
        agents.push(stage.name());
        stage
    })?;
    let mut whole = |runner: &mut Runner, now| rialto_counted(&mut || runner.step(now));
    loads(&mut rig, WHOLE, &[("single", SINGLE), ("batch", BATCH), ("idle", IDLE)], &mut whole)?;
    drop(rig);
    // Its Genesis fills half of a usual segment.
    let mut rig =
        Rig::new(Shape { rules: Rules::Venue, ..Shape::plain(2 * SEGMENT_BYTES) }, |stage| stage)?;
    loads(&mut rig, WHOLE, &[("venue-single", SINGLE), ("venue-batch", BATCH)], &mut whole)?;
    drop(rig);
    let mut rig = Rig::new(Shape { wait_max_ms: Some(20), ..plain }, |stage| stage)?;
    loads(&mut rig, WHOLE, &[("limited-single", SINGLE)], &mut whole)?;
    drop(rig);
    for (measured, names) in [
        (Measured::Front, ["leader-single", "leader-batch"]),
        (Measured::Follower, ["follower-single", "follower-batch"]),
    ] {
        let mut rig = Rig::new(Shape { is_cluster: true, ..plain }, |stage| stage)?;
        let both = [(names[0], SINGLE), (names[1], BATCH)];
        loads_of(&mut rig, ("cluster", measured), &both, &mut whole)?;
    }
    for name in agents {
        let is_on = Arc::new(AtomicBool::new(false));
        let mut rig = Rig::new(plain, |agent| match agent.name() == name {
            true => Box::new(Counted { agent, is_on: is_on.clone() }),
            false => agent,
        })?;
        is_on.store(true, Ordering::Relaxed);
        loads(&mut rig, name, &[("single", SINGLE), ("batch", BATCH)], &mut Runner::step)?;
    }
    Ok(())
}

/// A pass for each load.
fn loads(
    rig: &mut Rig,
    name: &str,
    loads: &[(&str, Load)],
    step: &mut dyn FnMut(&mut Runner, Nanos) -> usize,
) -> Result<(), String> {
    loads_of(rig, (name, Measured::Front), loads, step)
}

/// The same for any node.
fn loads_of(
    rig: &mut Rig,
    (name, measured): (&str, Measured),
    loads: &[(&str, Load)],
    step: &mut dyn FnMut(&mut Runner, Nanos) -> usize,
) -> Result<(), String> {
    instrument(true);
    for (load_name, load) in loads {
        rig.run(*load, ORDERS / load.units(), measured, &mut *step)?;
        rialto_pass_ends(&format!("{name}/{load_name}"), ORDERS);
    }
    instrument(false);
    Ok(())
}

/// A throughput pass of the benchmark `core`.
fn scope<E: Engine>(name: &str, mut engine: E, plan: &Plan) -> Result<(), String> {
    let commands = E::translate(plan);
    let (prefill, timed) = commands.split_at(plan.stream.prefill);
    engine.apply_all(prefill);
    engine.start_timed();
    instrument(true);
    rialto_counted(&mut || {
        engine.apply_all(timed);
        0
    });
    rialto_pass_ends(name, timed.len());
    instrument(false);
    match engine.outcome(plan) == plan.expected {
        true => Ok(()),
        false => Err(format!("{name}: fills or book are not the expected ones")),
    }
}

/// Runs [`passes`] in a child under callgrind, and returns the counts in its order. Takes some 30 s. The profiles stay
/// in `keep`, named after their counts. Err: there is no valgrind, or the child failed.
pub fn under_valgrind(keep: Option<&Path>) -> Result<Vec<Count>, String> {
    let dir = tempfile::tempdir().map_err(|e| format!("make a temporary directory: {e}"))?;
    let program = std::env::current_exe().map_err(|e| format!("find this program: {e}"))?;
    let output = Command::new("valgrind")
        .args(["--quiet", "--tool=callgrind", "--toggle-collect=rialto_counted"])
        .arg("--dump-after=rialto_pass_ends")
        .arg(format!("--callgrind-out-file={}/profile", dir.path().display()))
        .arg(program)
        .args(["path", "--counted"])
        .stderr(Stdio::inherit())
        .output()
        .map_err(|e| format!("start valgrind: {e}. Debian's package is `valgrind`"))?;
    if !output.status.success() {
        return Err(format!("the run under valgrind ended with {}", output.status));
    }
    let mut counts = Vec::new();
    for (pass, line) in String::from_utf8_lossy(&output.stdout).lines().enumerate() {
        let file = dir.path().join(format!("profile.{}", pass + 1));
        let profile = std::fs::read_to_string(&file)
            .map_err(|e| format!("callgrind wrote no profile for {line:?}: {e}"))?;
        let count = count_of(line, &profile)
            .ok_or_else(|| format!("callgrind has counted nothing for {line:?}"))?;
        if let Some(keep) = keep {
            let kept = keep.join(count.name.replace('/', "."));
            // callgrind_annotate takes the cost of a call that has not returned for the caller's own.
            let profile = profile.replace("\ncalls=0 ", "\ncalls=1 ");
            std::fs::create_dir_all(keep)
                .and_then(|()| std::fs::write(&kept, profile))
                .map_err(|e| format!("write {}: {e}", kept.display()))?;
        }
        counts.push(count);
    }
    Ok(counts)
}

/// Of a line of the child and its profile; `None` if one is not understood, or the count is 0.
fn count_of(line: &str, profile: &str) -> Option<Count> {
    let (name, units) = line.split_once(' ')?;
    let total = profile.lines().find_map(|line| line.strip_prefix("totals: "))?;
    let instructions = total.trim().parse::<f64>().ok()? / units.parse::<f64>().ok()?;
    (instructions > 0.0).then(|| Count { name: name.into(), instructions })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_without_instructions_is_no_count() {
        let count = |total| count_of("engine/batch 4", &format!("events: Ir\n\ntotals: {total}\n"));
        assert_eq!(count(10), Some(Count { name: "engine/batch".into(), instructions: 2.5 }));
        assert_eq!(count(0), None);
    }

    #[test]
    fn every_load_is_served_and_a_venue_that_does_not_work_is_noticed() {
        let plain = Shape::plain(SEGMENT_BYTES);
        for shape in
            [plain, Shape { rules: Rules::Venue, ..plain }, Shape { is_cluster: true, ..plain }]
        {
            let mut rig = Rig::new(shape, |stage| stage).unwrap();
            for load in [SINGLE, BATCH, IDLE] {
                rig.run(load, 20, Measured::Front, Runner::step).unwrap();
            }
            if shape.is_cluster {
                let stuck = rig.run(SINGLE, 3, Measured::Follower, |_, _| 0);
                assert!(stuck.unwrap_err().contains("a follower has not applied"));
            }
            let stuck = rig.run(SINGLE, 1, Measured::Front, |_, _| 0);
            assert!(stuck.unwrap_err().contains("has not served"));
        }
    }
}
