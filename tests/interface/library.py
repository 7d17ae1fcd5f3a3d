"""The items of a workspace's crates, and the paths by which a user can name them.

The input is rustdoc's JSON, which the crate `rustdoc-types` describes. This was written for its format 57.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

Json = Any

# rustdoc names a foreign item by the module that defines it, which is often private. Most items are public in the
# top-level module above that one. These are the exceptions; a missing one shows as an error of rustc.
PUBLIC_MODULES = {
    "std::os::fd": "std::os::fd",
    "std::os::unix::net": "std::os::unix::net",
    "std::sync::atomic": "std::sync::atomic",
    "std::sync::mpsc": "std::sync::mpsc",
    "libc": "libc",
    "toml::table": "toml",
}
NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro", "proc_macro": "macro"}


class Unsupported(Exception):
    """The release has something for which no check can be written yet."""


def tagged(value: Json) -> tuple[str, Json]:
    """The variant and the content of one of rustdoc's enums."""
    if isinstance(value, str):
        return value, None
    ((tag, content),) = value.items()
    return tag, content


@dataclass(frozen=True)
class Item:
    crate: str
    id: int
    json: Json = field(compare=False, repr=False)

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return tagged(self.json["inner"])[0]

    @property
    def inner(self) -> Json:
        return tagged(self.json["inner"])[1]

    @property
    def is_public(self) -> bool:
        return bool(self.json["visibility"] == "public")

    @property
    def is_hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.json["attrs"]

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.json["attrs"]

    @property
    def is_packed(self) -> bool:
        return any(tag == "repr" and content["packed"] for tag, content in map(tagged, self.json["attrs"]))


@dataclass(frozen=True)
class Export:
    """A public name in a module. For what comes from outside the workspace, `item` is the `use`."""

    name: str
    item: Item
    is_hidden: bool

    @property
    def key(self) -> tuple[str, str]:
        return self.name, NAMESPACES.get(self.item.kind, "type")


class Library:
    """`roots` are the crates on which the user depends. `packages` has Cargo's metadata of foreign crates."""

    def __init__(self, crates: dict[str, Json], roots: list[str], packages: dict[str, Json]) -> None:
        self.crates = crates
        self.packages = packages
        self.named_packages: dict[str, str] = {}
        """The versions of the foreign packages that `path` has named so far."""
        self.documented: dict[Item, list[str]] = {}
        self.hidden: dict[Item, list[str]] = {}
        # An id is valid in one crate's file only. Between files, an item is known by its kind and place of definition.
        self._definitions = {
            (summary["kind"], *summary["path"]): self.item(name, int(id))
            for name, crate in crates.items()
            for id, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and id in crate["index"]
        }
        for root in roots:
            self._visit(self.item(root, crates[root]["root"]), root, is_hidden=False, parents=())

    def item(self, crate: str, id: int) -> Item:
        return Item(crate, id, self.crates[crate]["index"][str(id)])

    def children(self, parent: Item, ids: list[int]) -> list[Item]:
        return [self.item(parent.crate, id) for id in ids]

    def impls(self) -> Iterator[Item]:
        for name, crate in self.crates.items():
            yield from (self.item(name, item["id"]) for item in crate["index"].values() if "impl" in item["inner"])

    def resolve(self, crate: str, id: int) -> Item | None:
        """The item that `crate` refers to, or None if it is defined outside the workspace."""
        if self.crates[crate]["index"].get(str(id), {}).get("crate_id") == 0:
            return self.item(crate, id)
        summary = self.crates[crate]["paths"][str(id)]
        if summary["path"][0] not in self.crates:
            return None
        return self._definitions[summary["kind"], *summary["path"]]

    def origin(self, crate: str, id: int) -> str:
        """An item's crate and name, such as `core::Clone`."""
        path = self.crates[crate]["paths"][str(id)]["path"]
        return f"{path[0]}::{path[-1]}"

    def path(self, crate: str, id: int) -> str:
        """A path for use in a signature. It is a hidden one only if the item has no other."""
        if item := self.resolve(crate, id):
            if paths := self.documented.get(item) or self.hidden.get(item):
                return paths[0]
            raise Unsupported(f"{item.name} of {item.crate} has no public path")
        origin, *modules, name = self.crates[crate]["paths"][str(id)]["path"]
        if origin in ("core", "alloc", "std"):
            origin = "std"
        else:
            self.named_packages[self.packages[origin]["name"]] = self.packages[origin]["version"].partition("+")[0]
        for defining, public in PUBLIC_MODULES.items():
            if "::".join([origin, *modules, name]).startswith(f"{defining}::"):
                return f"{public}::{name}"
        return "::".join([origin, *modules[:1], name])

    def mentions(self, crate: str, json: Json) -> Iterator[Item]:
        """The workspace's types and traits in a part of a signature."""
        if isinstance(json, dict):
            if "id" in json and (item := self.resolve(crate, json["id"])):
                yield item
            json = list(json.values())
        if isinstance(json, list):
            for part in json:
                yield from self.mentions(crate, part)

    def _visit(self, item: Item, path: str, is_hidden: bool, parents: tuple[Item, ...]) -> None:
        (self.hidden if is_hidden else self.documented).setdefault(item, []).append(path)
        if item.kind == "module" and item not in parents:
            for export in self._exports(item, importers=()):
                self._visit(export.item, f"{path}::{export.name}", is_hidden or export.is_hidden, (*parents, item))

    def _exports(self, module: Item, importers: tuple[Item, ...]) -> list[Export]:
        """What `use module::*` imports. `importers` ends a circle of globs."""
        if module in importers:
            return []
        if module.kind == "enum":
            return [Export(it.name, it, it.is_hidden) for it in self.children(module, module.inner["variants"])]
        named: list[Export] = []
        globbed: list[Export] = []
        for child in self.children(module, module.inner["items"]):
            if not child.is_public:
                continue
            if child.kind != "use":
                named.append(Export(child.name, child, child.is_hidden))
                continue
            target = self.resolve(child.crate, child.inner["id"])
            if not child.inner["is_glob"]:
                target = target or child
                named.append(Export(child.inner["name"], target, child.is_hidden or target.is_hidden))
            elif target:
                exports = self._exports(target, (*importers, module))
                globbed += (replace(it, is_hidden=it.is_hidden or child.is_hidden) for it in exports)
            else:
                raise Unsupported(f"the glob {child.inner['source']}::* leaves the workspace")
        shadowing = {export.key for export in named}
        return named + [export for export in globbed if export.key not in shadowing]
