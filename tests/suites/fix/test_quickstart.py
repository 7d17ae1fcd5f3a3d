"""The commands of the first section of docs/fix.md, as they stand there, on the practice venue."""

import os
import re
import shutil

import pytest
from engine import EXAMPLE, VERSIONS
from harness import REPOSITORY, Venue, config, program, run

SECTION = (REPOSITORY / "docs/fix.md").read_text().partition("## Your first trade")[2].partition("\n## ")[0]
COMMANDS = re.findall(r"^\$ (.*?)(?: +#.*)?\n((?:[^$`].*\n)*)", SECTION, re.M)
"""Each with the output that the page shows."""


@pytest.mark.parametrize("version", VERSIONS)
def test_the_first_trade(version):
    path = {"PATH": f"{program('rialto').parent}:{os.environ['PATH']}"}
    with Venue(config.example()) as venue:
        (node,) = venue.nodes
        node.file()
        example = shutil.copytree(EXAMPLE, node.directory / "examples/quickfix", ignore=shutil.ignore_patterns("*.txt"))
        settings = example / "initiator.cfg"
        changed = settings.read_text().replace("=FIX.4.4", f"={version}")
        settings.write_text(changed.replace("=FIX44", f"={version.replace('.', '')}"))

        directory, compared = node.directory, 0
        for command, shown in COMMANDS:
            if command in ("rialto run", "rialto serve"):
                venue.spawn(f"{node.name}/{command.split()[1]}", ["env", *command.split()], path).expect("^ready")
            elif command.startswith("cd "):
                directory /= command.removeprefix("cd ")
            elif "pip install" in command:
                assert f"\n{command.split()[-1]}\n" in (REPOSITORY / "tests/requirements.txt").read_text()
            else:
                output = run("bash", "-c", command, cwd=directory, env=path)
                if shown:
                    assert output == shown
                    compared += 1
        assert compared == 2
