"""What is behind tests/step: it runs a step of .ci/run that is no suite, and keeps its verdict.

The key is that of a suite with this command and no programs.
"""

import shlex
import subprocess

from .memory import Memory
from .suite import Suite
from .table import GROUPS


def main(arguments: list[str]) -> int:
    """Returns the exit code of the command, as a shell would."""
    skips_passed = arguments[0] == "--skip-passed"
    command = arguments[skips_passed:]
    step = Suite(shlex.join(command), "", shlex.join(command), programs="")
    memory = Memory((suite for group in GROUPS.values() for suite in group), long=False, has_namespaces=False)
    if skips_passed and (earlier := memory.earlier_pass(step)):
        print(f"=== {step.name}: skipped, {earlier}")
        return 0
    memory.begin(step)
    try:
        code = subprocess.call(command)
    except KeyboardInterrupt:
        code = 130
    memory.end(step, passed=code == 0)
    return code if code >= 0 else 128 - code
