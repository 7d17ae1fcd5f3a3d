"""Writes the program that uses every documented item. It has one check in each line, and is never run."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from .library import Item, Library, Unsupported, tagged
from .syntax import Generics, Syntax, angled

HEAD = """\
#![allow(unused, irrefutable_let_patterns, mismatched_lifetime_syntaxes, drop_bounds)]
#![deny(deprecated)]
use std::marker::PhantomData as Type;
"""
# The compiler and derive macros implement these for their own use. They are unstable, or hidden by their crate.
INTERNAL_TRAITS = {
    *("core::Freeze", "core::StructuralPartialEq", "core::TrivialClone", "core::UnsafeUnpin"),
    *("zerocopy::Field", "zerocopy::HasField", "zerocopy::HasTag", "zerocopy::ProjectField"),
}
INTERNAL_TYPES = {"zerocopy::KnownLayout::MaybeUninit"}

Checks = Iterator[str]


class Program:
    """`substitutes` has the source of checks that cannot be generated, by the end of the item's path."""

    def __init__(self, library: Library, substitutes: Mapping[str, str] | None = None) -> None:
        self.library = library
        self._substitutes = substitutes or {}
        self.checks: dict[str, str] = {}
        """The source of each check, and the item that it is about."""
        self._unsupported: list[str] = []
        for item, paths in library.documented.items():
            for path in paths:
                self._add(path, of_item(Syntax(library, item.crate), item, path))
        for impl in library.impls():
            if is_documented(library, impl):
                self._add_impl(impl)
        if self._unsupported:
            raise Unsupported("\n".join(self._unsupported))

    def add_hidden_paths(self) -> None:
        """Also demands that each hidden item keeps its paths, whatever its type. Early releases documented most of them."""
        for item, paths in self.library.hidden.items():
            for path in paths:
                self._add(path, [f"use {path}::{{self as _}};" if item.kind == "module" else f"use {path} as _;"])

    def source(self) -> str:
        return HEAD + "".join(f"const _: () = {{ {check} }}; // {subject}\n" for check, subject in self.checks.items())

    def _add(self, subject: str, checks: Iterable[str]) -> None:
        try:
            self.checks |= dict.fromkeys(checks, subject)
        except Unsupported as error:
            for name, check in self._substitutes.items():
                if subject.endswith(f"::{name}"):
                    self.checks[" ".join(check.split())] = subject
                    return
            self._unsupported.append(f"{subject}: {error}")

    def _add_impl(self, impl: Item) -> None:
        header = Syntax(self.library, impl.crate, elided="'header")
        this = header.type(impl.inner["for"])
        syntax = Syntax(self.library, impl.crate, this)
        generics = Generics(("'header",))
        if impl.inner["generics"]["params"]:  # without any, the predicates are only assertions of a derive macro
            generics += syntax.generics(impl.inner["generics"])
        if impl.inner["trait"]:
            subject = f"impl {header.path(impl.inner['trait'])} for {this}"
            self._add(subject, of_trait_impl(replace(header, this=this), impl, generics))
            return
        for member in self.library.children(impl, impl.inner["items"]):
            if member.is_public and not member.is_hidden:
                self._add(f"{this}::{member.name}", of_member(syntax, member, f"<{this}>", generics))


def is_documented(library: Library, impl: Item) -> bool:
    """Whether an impl promises something. The copy of a blanket impl on a type follows from the original."""
    if impl.is_hidden or impl.inner["is_negative"] or impl.inner["blanket_impl"]:
        return False
    if impl.inner["trait"] and library.origin(impl.crate, impl.inner["trait"]["id"]) in INTERNAL_TRAITS:
        return False
    mentioned = list(library.mentions(impl.crate, [impl.inner["for"], impl.inner["trait"]]))
    return bool(mentioned) and all(item in library.documented for item in mentioned)


def function(generics: Generics, arguments: str, body: str = "", result: str = "()") -> str:
    return f"fn check{generics.declaration}({arguments}) -> {result} {generics.where} {{ {body} }}"


def has_type(generics: Generics, arguments: str, expression: str, type: str) -> str:
    """The value passes through a tuple, because there Rust does not coerce it to another type."""
    if type == "!":
        return function(generics, arguments, expression, type)
    return function(generics, arguments, f"let it = ({expression},); it", f"({type},)")


def same_type(generics: Generics, one: str, other: str) -> str:
    return function(generics, f"it: Type<{one}>", "it", f"Type<{other}>")


def implements(generics: Generics, type: str, bound: str) -> str:
    return same_type(generics, type, f"impl ?Sized + {bound}")


def of_item(syntax: Syntax, item: Item, path: str) -> Checks:
    match item.kind:
        case "module":
            yield f"use {path}::{{self as _}};"
        case "macro" | "proc_macro" | "variant" | "use":
            yield f"use {path} as _;"
        case "function":
            yield from of_function(syntax, item, path, Generics())
        case "constant":
            yield of_constant(syntax, item, path, Generics())
        case "static":
            type = replace(syntax, elided="'static").type(item.inner["type"])
            if item.inner["is_mutable"]:
                yield has_type(Generics(), "", f"&raw mut {path}", f"*mut {type}")
            else:
                yield has_type(Generics(), "", f"&{path}", f"&'static {type}")
        case "struct" | "enum" | "type_alias":
            yield from of_type(syntax, item, path)
        case "trait":
            yield from of_trait(syntax, item, path)
        case _:
            raise Unsupported(f"an item of the kind {item.kind}")


def of_constant(syntax: Syntax, item: Item, path: str, generics: Generics) -> str:
    return has_type(generics, "", f"const {{ {path} }}", replace(syntax, elided="'static").type(item.inner["type"]))


def of_function(syntax: Syntax, item: Item, path: str, outer: Generics) -> Checks:
    """A function with the released signature, which calls the real one."""
    header, signature = item.inner["header"], item.inner["sig"]
    own = syntax.generics(item.inner["generics"])
    generics = outer + own
    types = [syntax.type(type) for _, type in signature["inputs"]]
    receiver = dict(signature["inputs"]).get("self")
    if receiver and "borrowed_ref" in receiver:
        # The result borrows from `self`. Outside a method that needs a named lifetime.
        syntax = replace(syntax, elided=receiver["borrowed_ref"]["lifetime"] or "'receiver")
        generics += Generics(("'receiver",))
        types[0] = syntax.type(receiver)
    names = [f"a{index}" for index in range(len(types))]
    arguments = ", ".join(f"{name}: {type}" for name, type in zip(names, types, strict=True))
    explicit = angled(name for name in own.names if not name.startswith("'"))
    turbofish = explicit and f"::{explicit}"
    calls = [f"{path}{turbofish}({', '.join(names)})"]
    if receiver:
        calls.append(f"a0.{item.name}{turbofish}({', '.join(names[1:])})")
    qualifiers = "const " * header["is_const"] + "async " * header["is_async"]
    for call in calls:
        expression = (f"unsafe {{ {call} }}" if header["is_unsafe"] else call) + ".await" * header["is_async"]
        yield qualifiers + has_type(generics, arguments, expression, syntax.type(signature["output"]))


def of_member(syntax: Syntax, member: Item, owner: str, generics: Generics) -> Checks:
    path = f"{owner}::{member.name}"
    match member.kind:
        case "function":
            yield from of_function(syntax, member, path, generics)
        case "assoc_const":
            yield of_constant(syntax, member, path, generics)
        case "assoc_type":
            yield function(generics, f"_: Type<{path}>")
            for bound in map(syntax.bound, member.inner["bounds"]):
                if bound != "?Sized":
                    yield implements(generics, path, bound)
        case _:
            raise Unsupported(f"a member of the kind {member.kind}")


def of_type(syntax: Syntax, item: Item, path: str) -> Checks:
    library = syntax.library
    generics = syntax.generics(item.inner["generics"])
    syntax = replace(syntax, this=path + angled(generics.names))
    # Impls are checked by the first path only. This extends them to the others.
    yield same_type(generics, syntax.this, library.documented[item][0] + angled(generics.names))
    yield from of_defaults(syntax, item, path, generics)
    if item.kind == "struct":
        yield from of_fields(syntax, item, path, generics)
    elif item.kind == "enum":
        yield from of_variants(syntax, item, path, generics)
    else:
        tag, aliased = tagged(item.inner["type"])
        target = library.resolve(item.crate, aliased["id"]) if tag == "resolved_path" else None
        if target and target not in library.documented:
            raise Unsupported(f"the members of {target.name} are documented only through this alias")
        yield same_type(generics, syntax.this, syntax.type(item.inner["type"]))


def of_defaults(syntax: Syntax, item: Item, path: str, generics: Generics) -> Checks:
    """Parameters with a default can still be left out, with the same meaning."""
    kinds = [tagged(parameter["kind"]) for parameter in item.inner["generics"]["params"]]
    defaults = [
        syntax.type(it["default"]) if tag == "type" else it["default"] for tag, it in kinds if it.get("default")
    ]
    if defaults:
        required = generics.names[: -len(defaults)]
        yield same_type(generics, path + angled(required), path + angled(required + defaults))


def of_fields(syntax: Syntax, item: Item, path: str, generics: Generics) -> Checks:
    """The fields of a struct or a variant. If users can name them all, a pattern without `..` does so."""
    shape, content = tagged(item.inner["kind"])
    fields = syntax.library.children(item, content["fields"] if isinstance(content, dict) else content or [])
    visible = [it for it in fields if (it.is_public or item.kind == "variant") and not it.is_hidden]
    argument = f"it: &'value {syntax.this}"
    generics += Generics(("'value",))
    if visible != fields or not item.is_exhaustive:
        pattern = "{ .. }"
    elif content is None:
        pattern = ""
    elif shape == "tuple":
        pattern = f"({'_, ' * len(fields)})"
    else:
        pattern = f"{{ {', '.join(f'{field.name}: _' for field in fields)} }}"
    yield function(generics, argument, f"if let {path} {pattern} = it {{}}")
    for field in visible:
        type = syntax.type(field.inner)
        if item.is_packed:
            yield has_type(generics, argument, f"&raw const it.{field.name}", f"*const {type}")
        else:
            borrow = f"match it {{ {path} {{ {field.name}: field, .. }} => field, _ => loop {{}} }}"
            yield has_type(generics, argument, borrow, f"&'value {type}")


def of_variants(syntax: Syntax, item: Item, path: str, generics: Generics) -> Checks:
    variants = syntax.library.children(item, item.inner["variants"])
    visible = [variant for variant in variants if not variant.is_hidden]
    yield f"use {path}::*;"  # fails for an alias
    for variant in visible:
        yield from of_fields(syntax, variant, f"{path}::{variant.name}", generics)
    if item.is_exhaustive and visible == variants:
        arms = " ".join(f"{path}::{variant.name} {{ .. }} => {{}}" for variant in variants)
        yield function(generics, f"it: {syntax.this}", f"match it {{ {arms} }}")
    if all(variant.inner["kind"] == "plain" and variant.is_exhaustive for variant in variants):
        value = -1
        for variant in variants:
            explicit = variant.inner["discriminant"]
            value = int(explicit["value"]) if explicit else value + 1
            # An open enum may get variants with fields, or between others, unless it states its numbers.
            if variant in visible and (explicit or item.is_exhaustive):
                yield f"assert!({path}::{variant.name} as i128 == {value});"


def of_trait_impl(syntax: Syntax, impl: Item, generics: Generics) -> Checks:
    trait = syntax.path(impl.inner["trait"])
    if impl.inner["is_synthetic"]:
        # rustdoc leaves the type's own bounds out of the impl of an auto trait.
        type = next(syntax.library.mentions(impl.crate, impl.inner["for"]))
        generics += syntax.generics(type.inner["generics"])
    yield implements(generics, syntax.this, trait)
    for member in syntax.library.children(impl, impl.inner["items"]):
        if member.kind == "assoc_type" and not member.is_hidden and f"{trait}::{member.name}" not in INTERNAL_TYPES:
            yield same_type(generics, f"<{syntax.this} as {trait}>::{member.name}", syntax.type(member.inner["type"]))


def of_trait(syntax: Syntax, item: Item, path: str) -> Checks:
    syntax = replace(syntax, this="This")
    own = syntax.generics(item.inner["generics"])
    trait = path + angled(own.names)
    members = syntax.library.children(item, item.inner["items"])
    sized = own + Generics(("This",), (f"This: {trait}",))
    unsized = sized + Generics(predicates=("This: ?Sized",))
    for other in syntax.library.documented[item]:
        yield implements(unsized, "This", other + angled(own.names))
    for bound in item.inner["bounds"]:
        yield implements(unsized, "This", f"{trait} + {syntax.bound(bound)}")
    for member in members:
        if not member.is_hidden:
            borrows = member.kind == "function" and "borrowed_ref" in dict(member.inner["sig"]["inputs"]).get(
                "self", {}
            )
            yield from of_member(syntax, member, f"<This as {trait}>", unsized if borrows else sized)
    if item.inner["is_dyn_compatible"]:
        types = tuple(member.name for member in members if member.kind == "assoc_type")
        arguments = angled([*own.names, *(f"{name} = {name}" for name in types)])
        yield function(own + Generics(types), f"_: &dyn {path}{arguments}")
    yield implementation(syntax, item, trait, [it for it in members if is_required(it)])
    yield implementation(syntax, item, trait, [it for it in members if is_required(it) or not it.is_hidden])


def is_required(member: Item) -> bool:
    default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member.kind]
    return not member.inner[default]


def implementation(syntax: Syntax, item: Item, trait: str, members: list[Item]) -> str:
    """Implements a trait for a type of which rustc knows only that it has the released supertraits."""
    syntax = replace(syntax, this="Self")
    parameters = ["Unknown"]
    predicates = [f"Self: {syntax.bound(bound)}" for bound in item.inner["bounds"]]
    definitions = []
    for member in members:
        if member.kind == "assoc_type":
            parameters.append(member.name)
            predicates += (f"{member.name}: {syntax.bound(bound)}" for bound in member.inner["bounds"])
            definitions.append(f"type {member.name} = {member.name};")
        elif member.kind == "assoc_const":
            definitions.append(f"const {member.name}: {syntax.type(member.inner['type'])} = panic!();")
        else:
            definitions.append(method(syntax, member))
    generics = syntax.generics(item.inner["generics"]) + Generics(tuple(parameters), tuple(predicates))
    this = f"Users<({''.join(f'Type<{name}>,' for name in parameters)})>"
    head = f"{'unsafe ' * item.inner['is_unsafe']}impl{generics.declaration} {trait} for {this} {generics.where}"
    return f"struct Users<T>(T); {head} {{ {' '.join(definitions)} }}"


def method(syntax: Syntax, member: Item) -> str:
    header, signature = member.inner["header"], member.inner["sig"]
    generics = syntax.generics(member.inner["generics"])
    inputs = ", ".join(f"{name if name == 'self' else '_'}: {syntax.type(type)}" for name, type in signature["inputs"])
    qualifiers = "async " * header["is_async"] + "unsafe " * header["is_unsafe"]
    result = syntax.type(signature["output"])
    return f"{qualifiers}fn {member.name}{generics.declaration}({inputs}) -> {result} {generics.where} {{ loop {{}} }}"
