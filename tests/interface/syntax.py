"""Turns rustdoc's types, bounds and generics back into Rust source that is valid outside their crate."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from .library import Json, Library, Unsupported, tagged


def angled(parts: Iterable[str]) -> str:
    text = ", ".join(parts)
    return f"<{text}>" if text else ""


@dataclass(frozen=True)
class Generics:
    parameters: tuple[str, ...] = ()
    """`'a`, `T` or `const N: usize`. All bounds are in `predicates`."""
    predicates: tuple[str, ...] = ()

    def __add__(self, other: "Generics") -> "Generics":
        return Generics(
            tuple(dict.fromkeys(self.parameters + other.parameters)),
            tuple(dict.fromkeys(self.predicates + other.predicates)),
        )

    @property
    def names(self) -> list[str]:
        return [parameter.removeprefix("const ").partition(":")[0] for parameter in self.parameters]

    @property
    def declaration(self) -> str:
        return angled(sorted(self.parameters, key=lambda parameter: not parameter.startswith("'")))

    @property
    def where(self) -> str:
        return f"where {', '.join(self.predicates)}" if self.predicates else ""


@dataclass(frozen=True)
class Syntax:
    library: Library
    crate: str
    this: str = "Self"
    """What is written for `Self`."""
    elided: str = "'_"
    """What is written for an elided lifetime."""

    def lifetime(self, name: str | None) -> str:
        return self.elided if name is None or name == "'_" else name

    def type(self, json: Json) -> str:
        if json is None:
            return "()"
        tag, it = tagged(json)
        match tag:
            case "primitive":
                return "!" if it == "never" else str(it)
            case "generic":
                return self.this if it == "Self" else str(it)
            case "resolved_path":
                return self.path(it)
            case "tuple":
                return f"({''.join(f'{self.type(part)},' for part in it)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                return f"&{self.lifetime(it['lifetime'])} {'mut ' * it['is_mutable']}{self.type(it['type'])}"
            case "raw_pointer":
                return f"*{'mut' if it['is_mutable'] else 'const'} {self.type(it['type'])}"
            case "impl_trait":
                return f"(impl {' + '.join(map(self.bound, it))})"
            case "dyn_trait":
                traits = [self.binder(part) + self.path(part["trait"]) for part in it["traits"]]
                lifetimes = [self.lifetime(it["lifetime"])] if it["lifetime"] else []
                return f"(dyn {' + '.join(traits + lifetimes)})"
            case "function_pointer" if it["header"]["abi"] == "Rust":
                signature = self.call([type for _, type in it["sig"]["inputs"]], it["sig"]["output"])
                return f"{self.binder(it)}{'unsafe ' * it['header']['is_unsafe']}fn{signature}"
            case "qualified_path":
                owner = self.type(it["self_type"])
                if it["trait"] and it["trait"]["path"]:
                    owner = f"<{owner} as {self.path(it['trait'])}>"
                return f"{owner}::{it['name']}{self.arguments(it['args'])}"
        raise Unsupported(f"the type {json}")

    def path(self, json: Json) -> str:
        return self.library.path(self.crate, json["id"]) + self.arguments(json["args"])

    def call(self, inputs: list[Json], output: Json) -> str:
        """What follows `fn` or `Fn`. Its elided lifetimes are its own."""
        inner = replace(self, elided="'_")
        return f"({', '.join(map(inner.type, inputs))}) -> {inner.type(output)}"

    def arguments(self, json: Json) -> str:
        if json is None:
            return ""
        tag, it = tagged(json)
        if tag == "parenthesized":
            return self.call(it["inputs"], it["output"])
        return angled([*map(self.argument, it["args"]), *map(self.constraint, it["constraints"])])

    def argument(self, json: Json) -> str:
        tag, it = tagged(json)
        match tag:
            case "lifetime":
                return self.lifetime(it)
            case "type":
                return self.type(it)
            case "const":
                return str(it["value"] or it["expr"])
        raise Unsupported(f"the argument {json}")

    def constraint(self, json: Json) -> str:
        tag, it = tagged(json["binding"])
        if tag == "equality":
            return f"{json['name']} = {self.type(it['type'])}"
        return f"{json['name']}: {' + '.join(map(self.bound, it))}"

    def binder(self, json: Json) -> str:
        names = [parameter["name"] for parameter in json["generic_params"]]
        return f"for{angled(names)} " if names else ""

    def bound(self, json: Json) -> str:
        tag, it = tagged(json)
        match tag:
            case "trait_bound":
                return "?Sized" if it["modifier"] == "maybe" else self.binder(it) + self.path(it["trait"])
            case "outlives":
                return self.lifetime(it)
            case "use":
                return f"use<{', '.join(self.lifetime(tagged(part)[1]) for part in it)}>"
        raise Unsupported(f"the bound {json}")

    def generics(self, json: Json) -> Generics:
        parameters: list[str] = []
        predicates: list[str] = []
        for parameter in json["params"]:
            name = parameter["name"]
            tag, it = tagged(parameter["kind"])
            if tag == "const":
                parameters.append(f"const {name}: {self.type(it['type'])}")
            elif tag == "lifetime":
                parameters.append(name)
                predicates += (f"{name}: {other}" for other in it["outlives"])
            elif not it["is_synthetic"]:  # an `impl Trait` stays in its argument
                parameters.append(name)
                predicates += (f"{name}: {self.bound(bound)}" for bound in it["bounds"])
        for tag, it in map(tagged, json["where_predicates"]):
            if tag == "bound_predicate":
                predicates += (f"{self.binder(it)}{self.type(it['type'])}: {self.bound(b)}" for b in it["bounds"])
            elif tag == "lifetime_predicate":
                predicates += (f"{it['lifetime']}: {other}" for other in it["outlives"])
            else:
                raise Unsupported(f"the predicate {it}")
        return Generics(tuple(parameters), tuple(predicates))
