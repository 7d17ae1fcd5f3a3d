"""Each language has the events, errors and settings of `rialto-client`, under the names of client/names.md."""

import builtins
import re

import pytest
import rialto
from harness import REPOSITORY

SECTIONS = {
    "Events of a session": ("session/event.rs", "enum Event"),
    "Events of a feed": ("feed.rs", "enum FeedEvent"),
    "Errors": ("error.rs", "enum Error"),
    "Settings of a session": ("broker/config.rs", "struct BrokerConfig"),
}


def text(path):
    return (REPOSITORY / path).read_text()


def names(cell):
    """A cell has names, or the reason why it has none."""
    found = re.findall(r"`(\w+)`", cell)
    assert bool(found) != cell.strip().startswith("none: "), cell
    return found


def rows(section):
    table = text("client/names.md").split(f"## {section}\n")[1].split("\n## ")[0]
    return [[names(cell) for cell in line.split("|")[1:4]] for line in table.splitlines() if line.startswith("| `")]


def in_java(name):
    if name.startswith("rialto_"):
        return name
    return re.sub(r"_([a-z])", lambda letter: letter[1].upper(), name.removeprefix("RIALTO_"))


@pytest.mark.parametrize("section", SECTIONS)
def test_the_page_has_all_that_rust_has(section):
    file, item = SECTIONS[section]
    body = text(f"client/src/{file}").split(f"pub {item} {{\n")[1].split("\n}\n")[0]
    assert sorted(row[0][0] for row in rows(section)) == sorted(re.findall(r"^    (?:pub )?(\w+)", body, re.MULTILINE))


@pytest.mark.parametrize("section", SECTIONS)
def test_c_and_java_have_each_name(section):
    header, java = text("client/c/rialto.h"), text("examples/java/Rialto.java")
    used = "".join(text(f"client/c/src/{file}.rs") for file in ("boundary", "client", "events", "lib"))
    for name in (name for row in rows(section) for name in row[1]):
        assert re.search(rf"#define {name} |\b{name}[;(]", header) and re.search(rf"\b{name}\b", used), name
        assert re.search(rf'\b{in_java(name)}( = |[("])', java), name


def test_java_has_each_constant_of_c_with_its_value():
    java = dict(re.findall(r"\b([A-Z_]+) = (-?\w+)[,;]", text("examples/java/Rialto.java")))
    constants = re.findall(r"^#define RIALTO_(\w+) (-?\w+)$", text("client/c/rialto.h"), re.MULTILINE)
    assert {name: int(value, 0) for name, value in constants} == {name: int(value, 0) for name, value in java.items()}


@pytest.mark.parametrize("section", SECTIONS)
def test_python_has_each_name(section):
    stubs, events = text("client/python/rialto.pyi"), text("client/python/src/events.rs")
    for name in (name for row in rows(section) for name in row[2]):
        if name[0].isupper():
            assert hasattr(rialto, name) or hasattr(builtins, name), name
        else:
            assert f'"{name.removeprefix("feed_")}"' in events if "Events" in section else f" {name}: " in stubs, name
