"""Finds the changes of Rust libraries that keep a user's program from compiling.

It writes a program that uses every documented item of a release, and compiles that against another tree. Only the
release is read through rustdoc. In the other tree rustc resolves the paths, so items may move between crates.

`library` finds the items, `program` writes their uses with the help of `syntax`, and `cargo` runs the tools.
An item that this package cannot use raises `Unsupported`.

Not checked: behaviour, values of constants, layouts in memory, rules of macros, auto traits of an `impl Trait` result.
"""

from .cargo import Project
from .library import Unsupported
from .program import Program

__all__ = ["Program", "Project", "Unsupported"]
