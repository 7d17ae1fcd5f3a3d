"""QuickFIX's acceptance scripts for an acceptor, and what docs/fix.md says about them."""

import re

import pytest
from harness import REPOSITORY
from player import SCRIPTS

EXCEPTIONS = {"21_RepeatingGroupSpecifierWithValueOfZero": "expected 35=d"}
"""The scripts that the venue does not pass, each with a part of its first difference."""


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: f"{script.parent.name}/{script.stem}")
def test_script(differences, script):
    difference = differences[script].result()
    if script.stem in EXCEPTIONS:
        assert EXCEPTIONS[script.stem] in (difference or "it passes")
    else:
        assert difference is None


def test_the_page_has_the_counts_and_every_exception():
    page = (REPOSITORY / "docs/fix.md").read_text().partition("## Conformance")[2].partition("\n## ")[0]
    for version, count in (("4.2", 58), ("4.4", 59)):
        names = {script.stem for script in SCRIPTS if script.parent.name == f"fix{version.replace('.', '')}"}
        assert len(names) == count
        assert f"{len(names - set(EXCEPTIONS))} of the {count} for FIX {version}" in " ".join(page.split())
    assert set(re.findall(r"^\| `(\w+)` \|", page, re.M)) == set(EXCEPTIONS)
