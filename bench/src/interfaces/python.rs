//! The Python package as a member uses it. Each script times itself, so the start of Python does not count.

use super::Result;
use super::founded::Founded;
use std::path::Path;
use std::process::Command;

/// The median of 25 orders, 20 ms apart.
pub const ORDER: &str = "
with rialto.Broker.from_sheet(sys.argv[1]) as broker:
    times = []
    for _ in range(25):
        time.sleep(0.02)
        begun = time.perf_counter_ns()
        broker.buy('S0000', 1, '50.00')
        times.append(time.perf_counter_ns() - begun)
print(sorted(times)[12])
";

pub const LOGIN: &str = "
begun = time.perf_counter_ns()
with rialto.Broker.from_sheet(sys.argv[1]):
    print(time.perf_counter_ns() - begun)
";

/// The time that `script` prints as the first firm, ns.
pub fn timed(python: &Path, venue: &Founded, script: &str) -> Result<f64> {
    let script = format!("import rialto, sys, time{script}");
    let sheet = venue.dir.join(Founded::sheet_name(0));
    let output = Command::new(python).args(["-c", &script]).arg(sheet).output();
    let output = output.map_err(|error| format!("{}: {error}", python.display()))?;
    let time = String::from_utf8_lossy(&output.stdout).trim().parse();
    time.map_err(|_| format!("Python: {}", String::from_utf8_lossy(&output.stderr)).into())
}
