"""tests/interface on a toy library: it finds each kind of break, and allows additions and moves between crates."""

import re

import pytest
import tomli_w
from harness import run
from interface import Program, Project, Unsupported

# Each case is a module. `«old|new»` marks what changes after the release.
BREAKS = {
    "module": "«pub|» mod m {}",
    "function": "«pub fn f() {}|»",
    "deprecated": "«|#[deprecated]» pub fn f() {}",
    "new_argument": "pub fn f(«|_: u8») {}",
    "argument_type": "pub fn f(_: «u8|u16») {}",
    "argument_lifetime": "pub fn f(_: &«|'static» str) {}",
    "result_type": "pub fn f() -> &'static «str|String» { loop {} }",
    "result_bound": "pub fn f() -> impl «Copy|Clone» {}",
    "new_bound": "pub fn f<T«|: Copy»>(_: T) {}",
    "not_const": "pub «const|» fn f() {}",
    "now_unsafe": "pub «|unsafe» fn f() {}",
    "method": "pub struct S; impl S { «pub|» fn f(&self) {} }",
    "receiver": "pub struct S; impl S { pub fn f(&«|mut» self) {} }",
    "no_receiver": "pub struct S; impl S { pub fn f(«self|_»: &Self) {} }",
    "constant_type": "pub const C: «u8|u16» = 1;",
    "static_type": "pub static C: «u8|u16» = 1;",
    "associated_constant": "pub struct S; impl S { pub const C: «u8|u16» = 1; }",
    "alias": "pub type A = «u8|u16»;",
    "default_parameter": "pub struct S<T = «u8|u16»>(T);",
    "field": "pub struct S { «pub|» a: u8, b: u8 }",
    "field_type": "pub struct S { pub a: «u8|u16» }",
    "new_field": "pub struct S { pub a: u8, «|pub b: u8» }",
    "new_private_field": "pub struct S(pub u8, «|u8»);",
    "unit_struct": "pub struct S«;|{}»",
    "packed": "«|#[repr(C, packed)]» pub struct S(pub u32);",
    "open_struct": "«|#[non_exhaustive]» pub struct S { pub a: u8 }",
    "variant": "#[non_exhaustive] pub enum E { A, «B|» }",
    "new_variant": "pub enum E { A, «|B» }",
    "variant_field_type": "pub enum E { A(«u8|u16») }",
    "new_variant_field": "pub enum E { A { a: u8, «|b: u8» } }",
    "open_enum": "«|#[non_exhaustive]» pub enum E { A }",
    "open_variant": "pub enum E { «|#[non_exhaustive]» A { a: u8 } }",
    "discriminant": "pub enum E { «A, B|B, A» }",
    "derived": "«#[derive(Clone)]|» pub struct S;",
    "impl_for_foreign_type": "pub struct S; impl From<S> for «u8|u16» { fn from(_: S) -> Self { 0 } }",
    "associated_type": "pub struct S; impl std::ops::Not for S { type Output = «u8|u16»; fn not(self) -> Self::Output { 0 } }",
    "not_send": "pub struct S(«u8|std::sync::MutexGuard<'static, u8>»);",
    "not_sync": "pub struct S<T>(T, «u8|std::sync::mpsc::Receiver<u8>»);",
    "blanket_impl": "pub trait T {} «impl<F: Fn(&u8)> T for F {}|»",
    "required_method": "pub trait T { fn f(&self)«{}|;» }",
    "provided_method": "pub trait T { «fn f(&self) {}|» }",
    "new_supertrait": "pub trait T«|: Send» {}",
    "lost_supertrait": "pub trait T«: Send|» {}",
    "associated_bound": "pub trait T { type A«|: Copy»; }",
    "not_dyn": "pub trait T { «|fn f<A>(&self) {}» }",
    "lost_macro": "#[macro_export] macro_rules! m { () => {} } «pub use m as renamed;|»",
    "glob": "mod m { «pub|» fn f() {} } pub use m::*;",
    "out_of_hidden": "#[doc(hidden)] pub mod m { pub fn f(«|_: u8») {} } pub use m::f;",
    "two_types": "pub struct S; pub mod m { pub «use super::S|struct S»; }",
    "two_traits": "pub trait T {} pub mod m { pub «use super::T;|trait T {}» }",
    "behind_feature": '«|#[cfg(feature = "more")]» pub fn f() {}',
}
ALLOWED = {
    "new_item": "«|pub fn f() {}»",
    "now_const": "pub «|const» fn f() {}",
    "growing_struct": "#[non_exhaustive] pub struct S { pub a: u8, «|pub b: u8» }",
    "private_fields": "pub struct S { a: «u8|u16», «|b: u8» }",
    "growing_enum": "#[non_exhaustive] pub enum E { A, «|B(u8)» }",
    "growing_trait": "pub trait T { «|fn f(&self) {}» }",
    "hidden": "«#[doc(hidden)] pub fn f() {}|»",
    "renamed": "pub struct «S|New»(pub u8); «|pub use New as S;»",
    "circle": "pub mod m { pub use super::*; pub enum E { A } } pub use m::{*, E::*};",
}
CASES = BREAKS | ALLOWED


def modules(changed=()):
    """The source of all cases. Those that are not `changed` are as in the release."""
    lines = []
    for name, case in CASES.items():
        source = re.sub(r"«(.*?)\|(.*?)»", r"\2" if name in changed else r"\1", case)
        lines.append(f"pub mod {name} {{ {source} }}\n")
    return "".join(lines)


def workspace(directory, source, crates=("toy",)):
    """The last crate has the source, and each other one re-exports the next."""
    for name, below in zip(crates, [*crates[1:], None], strict=True):
        manifest = {
            "package": {"name": name, "edition": "2024"},
            "features": {"default": ["more"], "more": []},
            "dependencies": {below: {"path": f"../{below}"}} if below else {},
        }
        (directory / name / "src").mkdir(parents=True)
        (directory / name / "Cargo.toml").write_text(tomli_w.dumps(manifest))
        (directory / name / "src/lib.rs").write_text(f"pub use {below}::*;" if below else source)
    (directory / "Cargo.toml").write_text(tomli_w.dumps({"workspace": {"members": crates, "resolver": "3"}}))
    run("cargo", "generate-lockfile", "--offline", cwd=directory)
    return directory


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    directory = tmp_path_factory.mktemp("user")
    return Project(directory, directory / "target", {"toy": {"default-features": False}})


@pytest.fixture(scope="module")
def program(project, tmp_path_factory):
    """Of a release whose items are all behind two re-exports."""
    return Program(project.read(workspace(tmp_path_factory.mktemp("release"), modules(), ("toy", "middle", "bottom"))))


@pytest.mark.parametrize("crates", [("toy",), ("toy", "other")])
def test_additions_and_moves_are_allowed(crates, project, program, tmp_path):
    breaks = project.breaks(program, workspace(tmp_path, modules(ALLOWED), crates))
    assert not breaks, "".join(breaks)


@pytest.mark.parametrize("name", BREAKS)
def test_a_break_is_found(name, project, program, tmp_path):
    breaks = project.breaks(program, workspace(tmp_path, modules([name])))
    assert breaks and all(f"toy::{name}::" in error for error in breaks), "".join(breaks)


def test_a_lost_feature_is_found(project, tmp_path):
    tree = workspace(tmp_path / "tree", "")
    project = Project(tmp_path / "user", project.target, {"toy": {"features": ["more"]}})
    program = Program(project.read(tree))
    manifest = tree / "toy/Cargo.toml"
    manifest.write_text(manifest.read_text().replace("more", "other"))
    assert "`more`" in "".join(project.breaks(program, tree))


def test_an_item_without_a_check_is_an_error(project, tmp_path):
    with pytest.raises(Unsupported, match="toy::U"):
        Program(project.read(workspace(tmp_path, "pub union U { pub a: u8 }")))
