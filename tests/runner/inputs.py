"""Which files of the source a suite depends on: tests/builds.md, "The files of a suite".

A suite depends on every file, except for three kinds: the files of other suites, pages, and Rust. Of these it depends on
those that its code names. The names are read from the code at each run, because a list in the table would go stale.
Where a name could mean several files, all of them count.
"""

import ast
import fnmatch
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from cache.mirror import Source

from .suite import Suite

TABLE = "tests/runner/table.py"
SUITES_OWN = (
    "tests/suites/",
    "tests/page/",
    "tests/booted/",
    "tests/docs.py",
    "tests/sim.py",
    "tests/seeds.txt",
)
"""A file whose path begins like this belongs to the suites that name it. If none does, all suites depend on it."""
RUNNER = ("tests/runner/", "tests/cache/", "tests/cached", "tests/run", "tests/step")
"""These files name all suites, and read none for a suite that imports them. Their names are not followed."""
KNOWN_COMMAND = re.compile(r"\b(cargo|pytest|python3|RIALTO_PROGRAMS)\b")
"""Any other command, such as that of the linters, may read all files."""
WORD = re.compile(r"[\w.*/@-]+")


@dataclass
class Mentions:
    """What some code says, outside its comments."""

    files: set[str] = field(default_factory=set)
    words: set[str] = field(default_factory=set)
    """The words of a shell script, or those in the strings of Python and Rust."""
    has_any_path: bool = False
    """It makes a path in the repository that its text does not show."""

    def reads_source(self) -> bool:
        return self.has_any_path or "cargo" in self.words


@dataclass(frozen=True)
class Inputs:
    files: list[str]
    """Paths from the root, sorted."""
    reads_source: bool
    """It compiles, or may read any page or Rust file."""
    words: set[str]
    """Among them are the variables of the environment that its code or the programs read."""


def without_comments(text: str, start: str) -> str:
    return re.sub(rf"(?m)^[ \t]*{start}.*", "", text)


def is_repository(node: ast.AST) -> bool:
    if isinstance(node, ast.Name):
        return node.id == "REPOSITORY" and isinstance(node.ctx, ast.Load)
    return isinstance(node, ast.Attribute) and node.attr == "REPOSITORY"


def start_of_path(node: ast.expr) -> str:
    """How the path `REPOSITORY / node` begins; empty if the text does not show it."""
    if isinstance(node, ast.JoinedStr) and node.values:
        node = node.values[0]
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return "" if node.value.startswith(".") else node.value
    return "target" if "CARGO_TARGET_DIR" in ast.unparse(node) else ""


class Tree:
    """One state of the source. Making it reads the strings of all Rust files and the code of all suites: a few seconds."""

    def __init__(self, source: Source, table: Iterable[Suite]) -> None:
        self.source = source
        self.by_base_name: dict[str, list[str]] = defaultdict(list)
        for name in source:
            self.by_base_name[PurePosixPath(name).name].append(name)
        self.directories = {str(parent) for name in source for parent in PurePosixPath(name).parents}
        self.scanned: dict[str, Mentions] = {}

        code = "\n".join(self.text(name) for name in source if name.endswith(".rs"))
        strings = re.findall(r'"([^"\n]*)(?=")', without_comments(code, "//"))
        # Rust puts together the names of many configurations, and none of these is a suite's file.
        self.rust = self.in_words(re.sub(r"\B\.toml\b", "", " ".join(set(strings))))
        named = {name for suite in table for name in self.follow(self.in_row(suite)).files}
        self.owned = {name for name in named if name.startswith(SUITES_OWN) and not name.endswith((".rs", ".md"))}
        self.owned.add(TABLE)  # a suite's own row is part of its key

    def inputs(self, suite: Suite) -> Inputs:
        """`suite` need not be in the table."""
        found = self.follow(self.in_row(suite))
        words = found.words | self.rust.words
        if not KNOWN_COMMAND.search(suite.command):
            return Inputs(sorted(self.source), True, words)
        shared = self.source.keys() - self.owned
        if found.reads_source():
            return Inputs(sorted(shared | found.files | self.follow(self.rust).files), True, words)
        return Inputs(
            sorted(found.files | {name for name in shared if not name.endswith((".rs", ".md"))}), False, words
        )

    def follow(self, first: Mentions) -> Mentions:
        """`first`, and what the scripts say that it names, and so on."""
        found = Mentions(set(first.files), set(first.words), first.has_any_path)
        waiting = list(first.files)
        while waiting:
            name = waiting.pop()
            if name not in self.scanned:
                self.scanned[name] = self.in_file(name)
            more = self.scanned[name]
            waiting += more.files - found.files
            found.files |= more.files
            found.words |= more.words
            found.has_any_path |= more.has_any_path
        return found

    def text(self, name: str) -> str:
        return self.source[name].content.decode(errors="replace")

    def below(self, start: str) -> set[str]:
        return {name for name in self.source if name.startswith(start)}

    def in_row(self, suite: Suite) -> Mentions:
        return self.in_words(f"{suite.command}\n{suite.build}")

    def in_file(self, name: str) -> Mentions:
        if name.startswith(RUNNER):
            return Mentions()
        if name.endswith(".py"):
            try:
                return self.in_python(name, ast.parse(self.source[name].content))
            except (SyntaxError, ValueError):
                pass  # Python cannot run it either
        if name.endswith((".py", ".sh")) or self.source[name].content.startswith(b"#!/"):
            # The pattern in `[[ $path == tests/* ]]` opens no file.
            return self.in_words(re.sub(r" == [\w./*]+ ", " ", without_comments(self.text(name), "#")))
        return Mentions()

    def in_words(self, text: str) -> Mentions:
        words = {word.rstrip(".") for word in WORD.findall(text)}
        files = {name for word in words for name in self.files_of_word(word)}
        # `${NAME-default}` and `$NAME/file` have a variable.
        return Mentions(files, words | set(re.findall(r"\$\{?(\w+)", text)))

    def files_of_word(self, word: str) -> Iterable[str]:
        """A path or pattern from the root; otherwise a base name or its pattern, in any directory."""
        path = word.removeprefix("./").rstrip("/")
        if "/" in word and path:
            if path in self.source:
                return [path]
            if path in self.directories:
                return self.below(f"{path}/")
            if "*" in path and path[0].isalpha() and (names := fnmatch.filter(self.source, path)):
                return names
        base = path.rpartition("/")[2]
        if re.fullmatch(r"\.[a-z]+", base):  # the end of a name that is put together
            base = f"*{base}"
        if "*" in base and re.search(r"\.[a-z]+$", base):
            return [name for found in fnmatch.filter(self.by_base_name, base) for name in self.by_base_name[found]]
        return self.by_base_name.get(base, []) if "." in base else []

    def in_python(self, name: str, module: ast.Module) -> Mentions:
        nodes = list(ast.walk(module))
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        constants = [node.value for node in nodes if isinstance(node, ast.Constant) and node not in docstrings]
        found = self.in_words("\n".join(value for value in constants if isinstance(value, str)))
        for word in found.words:
            if word.startswith("test_"):  # a module may be imported by a string
                found.files.update(self.by_base_name.get(f"{word}.py", []))
        starts = {
            node.left: start_of_path(node.right)
            for node in nodes
            if isinstance(node, ast.BinOp) and is_repository(node.left)
        }
        for node in nodes:
            if isinstance(node, ast.Import | ast.ImportFrom):
                found.files.update(self.imported(name, node))
            elif isinstance(node, ast.expr) and is_repository(node):
                if start := starts.get(node):
                    found.files |= self.below(start)
                else:
                    found.has_any_path = True
        # pytest and Python load these without an import.
        unnamed = {str(up / base) for up in PurePosixPath(name).parents for base in ("conftest.py", "__init__.py")}
        found.files |= unnamed & self.source.keys()
        return found

    def imported(self, importer: str, node: ast.Import | ast.ImportFrom) -> Iterator[str]:
        """The files that an import may load. Any directory may be in Python's search path."""
        package = []
        if isinstance(node, ast.ImportFrom):
            package = list(PurePosixPath(importer).parts[: -node.level]) if node.level else []
            package += node.module.split(".") if node.module else []
        for alias in node.names:
            parts = [*package, *alias.name.split(".")]
            for count in range(1, len(parts) + 1):
                for end in (".py", "/__init__.py"):
                    path = "/".join(parts[:count]) + end
                    candidates = self.by_base_name.get(path.rpartition("/")[2], [])
                    yield from (name for name in candidates if f"/{name}".endswith(f"/{path}"))
